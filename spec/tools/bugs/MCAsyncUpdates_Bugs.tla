------------------------- MODULE MCAsyncUpdates_Bugs -------------------------
(****************************************************************************)
(* Planted bugs of AsyncUpdates. Each is put in place of IsInOrder.         *)
(****************************************************************************)
EXTENDS MCAsyncUpdates

(* A release does not wait for the updates before it. So the next holder    *)
(* may read a replica that lacks one.                                       *)
ReleaseOvertakes(m, x) == {y \in causes[x] : ~ (x.kind = "V" /\ y.kind = "update")} \subseteq delivered[m]

(* A message waits only for the earlier ones of its own sender. So a third  *)
(* process may apply the updates of two holders the wrong way round.        *)
OnlyFifo(m, x) == {y \in causes[x] : y.sender = x.sender} \subseteq delivered[m]
=============================================================================
