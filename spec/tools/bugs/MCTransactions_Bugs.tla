------------------------- MODULE MCTransactions_Bugs -------------------------
(****************************************************************************)
(* Planted bugs of Transactions. Each is a definition that is wrong on      *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCTransactions

(* Planted bug: a subtransaction releases its locks when it commits,        *)
(* instead of passing them to its parent.                                   *)
InheritsNothing(t) == {}

(* Planted bug: the outermost transaction inherits the locks of a           *)
(* subtransaction, instead of its parent.                                   *)
SkipsParent(t) == {[x EXCEPT !.of = <<t[1]>>] : x \in {y \in held : y.of = t /\ Len(t) > 1}}

(* Planted bug: a reader does not wait for a writer.                        *)
ReadersPass(x, y) == x.writes

(* Planted bug: a write does not wait for a scan.                           *)
AllowsPhantoms(x, y) == Same(x, y) \/ Covers(x, y)

(* Planted bug: the latest request in a deadlock is refused, whatever its   *)
(* age.                                                                     *)
IgnoresAge(W, i, j) == j <= i

(* Planted bug: when a request is withdrawn, the requests that wait behind  *)
(* it are not looked at again.                                              *)
WakesNobody(i) == waiting' = Without(waiting, i) /\ UNCHANGED held

(* A request waits only while something blocks it. This is not a planted    *)
(* bug, but the invariant that finds WakesNobody.                           *)
NoNeedlessWaitInv == \A i \in DOMAIN waiting : InTheWay(held, waiting, i) # {}

(* Planted bug: no request is ever refused, so a deadlock lasts for ever.   *)
FindsNoDeadlock(H, W) == {}
=============================================================================
