------------------------- MODULE MCAsyncUpdates_Bugs -------------------------
(****************************************************************************)
(* Planted bugs of AsyncUpdates. Each is a definition that is wrong on      *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCAsyncUpdates

(* Planted bug: a release of the semaphore is delivered without waiting for *)
(* the updates that were sent before it. So the next holder may read a      *)
(* replica that lacks an update.                                            *)
ReleaseOvertakes(m, x) == {y \in causes[x] : ~ (x.kind = "V" /\ y.kind = "update")} \subseteq delivered[m]

(* Planted bug: a message waits only for the earlier messages of its own    *)
(* sender. So a third process may apply the updates of two holders in the   *)
(* wrong order.                                                             *)
OnlyFifo(m, x) == {y \in causes[x] : y.sender = x.sender} \subseteq delivered[m]
=============================================================================
