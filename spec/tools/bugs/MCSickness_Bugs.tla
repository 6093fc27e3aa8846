--------------------------- MODULE MCSickness_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Sickness. Each is a definition that is wrong on purpose. *)
(* A model in models.toml puts it in place of the right definition, and TLC *)
(* must then find a violation.                                              *)
(****************************************************************************)
EXTENDS MCSickness

(* Planted bug: a member confirms to others that it is healthy while it is  *)
(* itself asking to leave.                                                  *)
VouchesWhileAsking(q) == TRUE

(* Planted bug: a member confirms that it is healthy as soon as its disk is *)
(* fast again, although it has just had slow writes.                        *)
ForgetsBurst(q) == q \notin slow

(* Planted bug: a slow member leaves when one other member has confirmed    *)
(* that it is healthy, instead of a majority.                               *)
TrustsOne(S) == S # {}

(* Planted bug: a slow member waits for a confirmation of health from every *)
(* node with a log, even its own.                                           *)
WaitsForAll(S) == S = Holder

(* Planted bug: a node or member waits out its probation although it is     *)
(* needed.                                                                  *)
IsNeverNeeded(p) == FALSE

(* Planted bug: the wait before a return (the probation) does not grow with *)
(* repeated departures.                                                     *)
StaysShort(s) == Min(Earned(strikes[s]), 1)

(* Planted bug: only members wait before they return. A node returns at     *)
(* once.                                                                    *)
NodeReturnsAtOnce(s) == s = Node(s[1]) \/ IsNeeded(s[1]) \/ (s[1] \notin Behind /\ well[s] >= Probation(s))

(* Planted bug: the departures of a member also lengthen the wait of its    *)
(* node before a return.                                                    *)
BlamesTheNode(s) == Earned(strikes[s] + (IF s = Node(s[1]) THEN strikes[Member(s[1])] ELSE 0))

(* Planted bug: the time that was waited before one return also counts for  *)
(* the next return.                                                         *)
KeepsWellTime(n) == n

(* Planted bug: an old record loses the cause that the status shows, but    *)
(* its departures still delay a return.                                     *)
KeepsStrikes(n) == n
=============================================================================
