------------------------- MODULE MCTransactions_Bugs -------------------------
(****************************************************************************)
(* Planted bugs of Transactions. Each is put in place of a definition by a  *)
(* configuration, MCTransactions_<Bug>.                                     *)
(****************************************************************************)
EXTENDS MCTransactions

(* A child frees its locks when it commits.                                 *)
InheritsNothing(t) == {}

(* The outermost transaction inherits, instead of the parent.               *)
SkipsParent(t) == {[x EXCEPT !.of = <<t[1]>>] : x \in {y \in held : y.of = t /\ Len(t) > 1}}

(* A reader does not wait for a writer.                                     *)
ReadersPass(x, y) == x.writes

(* A write does not wait for a scan.                                        *)
AllowsPhantoms(x, y) == Same(x, y) \/ Covers(x, y)

(* The latest request in a deadlock is refused, whatever its age.           *)
IgnoresAge(W, i, j) == j <= i

(* Those behind a withdrawn request are not looked at again.                *)
WakesNobody(i) == waiting' = Without(waiting, i) /\ UNCHANGED held

(* A request waits only while something is in its way.                      *)
NoNeedlessWaitInv == \A i \in DOMAIN waiting : InTheWay(held, waiting, i) # {}

(* No request is ever refused.                                              *)
FindsNoDeadlock(H, W) == {}
=============================================================================
