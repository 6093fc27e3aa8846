------------------------- MODULE MCAsyncUpdates_Bugs -------------------------
(****************************************************************************)
(* Planted bugs of AsyncUpdates. Each is a definition that is wrong on      *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCAsyncUpdates

(* Planted bug: a release of the semaphore is delivered without waiting for *)
(* the updates that were sent before it. So the next holder may read a      *)
(* replica that lacks an update. The right rule is causal order: member m   *)
(* delivers message x only after all messages that precede x.               *)
ReleaseOvertakes(m, x) == {y \in causes[x] : ~ (x.kind = "V" /\ y.kind = "update")} \subseteq delivered[m]

(* Planted bug: member m delivers message x after only the earlier messages *)
(* of the same sender. The right rule is causal order, in which x waits for *)
(* all messages that precede it. With the bug, a third process may apply    *)
(* the updates of two successive holders of the semaphore in the wrong      *)
(* order.                                                                   *)
OnlyFifo(m, x) == {y \in causes[x] : y.sender = x.sender} \subseteq delivered[m]
=============================================================================
