--------------------------- MODULE MCSickness_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Sickness. Each is put in place of a definition by a      *)
(* configuration, <Model>_<Bug>, with the bounds of a model that holds.     *)
(****************************************************************************)
EXTENDS MCSickness

(* A member vouches while it asks.                                          *)
VouchesWhileAsking(q) == TRUE

(* A member vouches as soon as a burst has ended.                           *)
ForgetsBurst(q) == q \notin slow

(* One voucher is enough.                                                   *)
TrustsOne(S) == S # {}

(* A member waits until all holders have vouched.                           *)
WaitsForAll(S) == S = Holder

(* A node sits out its probation although it is needed.                     *)
IsNeverNeeded(p) == FALSE

(* The probation does not grow.                                             *)
StaysShort(s) == Min(Earned(strikes[s]), 1)

(* Only members have a probation.                                           *)
NodeReturnsAtOnce(s) == s = Node(s[1]) \/ IsNeeded(s[1]) \/ (s[1] \notin Behind /\ well[s] >= Probation(s))

(* A node also serves the probation of its member.                          *)
BlamesTheNode(s) == Earned(strikes[s] + (IF s = Node(s[1]) THEN strikes[Member(s[1])] ELSE 0))

(* The time of one probation also counts for the next.                      *)
KeepsWellTime(n) == n

(* The cause is forgotten, and the strikes are not.                         *)
KeepsStrikes(n) == n
=============================================================================
