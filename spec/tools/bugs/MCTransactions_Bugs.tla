------------------------- MODULE MCTransactions_Bugs -------------------------
(****************************************************************************)
(* Planted bugs of Transactions. Each is a definition that is wrong on      *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCTransactions

(* Planted bug: a subtransaction releases its locks when it commits,        *)
(* instead of passing them to its parent. The right rule keeps the locks of *)
(* subtransaction t until the outermost transaction ends, as two-phase      *)
(* locking requires.                                                        *)
InheritsNothing(t) == {}

(* Planted bug: when subtransaction t commits, its locks pass to the        *)
(* outermost transaction. The right rule passes them to the parent of t.    *)
(* The two differ when t is nested at least two levels deep.                *)
SkipsParent(t) == {[x EXCEPT !.of = <<t[1]>>] : x \in {y \in held : y.of = t /\ Len(t) > 1}}

(* Planted bug: a reader does not wait for a writer. The right rule is that *)
(* two overlapping locks x and y conflict if either is for writing. With    *)
(* the bug, transactions are not isolated from each other.                  *)
ReadersPass(x, y) == x.writes

(* Planted bug: a write does not wait for a scan. The right rule is that    *)
(* the lock of a scan and a lock on a key that the scan covers overlap,     *)
(* whichever comes first. With the bug, transactions are not isolated from  *)
(* each other.                                                              *)
AllowsPhantoms(x, y) == Same(x, y) \/ Covers(x, y)

(* Planted bug: the latest request in a deadlock is refused, whatever its   *)
(* age. The right rule is that the request of the youngest transaction is   *)
(* refused. With the bug, a transaction can be refused again and again. i   *)
(* and j are positions in the queue W of waiting requests.                  *)
IgnoresAge(W, i, j) == j <= i

(* Planted bug: when a request is withdrawn, the requests that wait behind  *)
(* it are not looked at again. The right rule grants each request that      *)
(* request i no longer blocks. With the bug, a request waits although       *)
(* nothing blocks it.                                                       *)
WakesNobody(i) == waiting' = Without(waiting, i) /\ UNCHANGED held

(* A request waits only while something blocks it. This is not a planted    *)
(* bug, but the invariant that finds WakesNobody.                           *)
NoNeedlessWaitInv == \A i \in DOMAIN waiting : InTheWay(held, waiting, i) # {}

(* Planted bug: no request is ever refused, so a deadlock lasts for ever.   *)
(* The right rule finds the cycles among the held locks H and the waiting   *)
(* requests W, and refuses a request in the cycle.                          *)
FindsNoDeadlock(H, W) == {}
=============================================================================
