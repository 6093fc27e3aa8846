------------------------- MODULE MCNodeRemoval_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of NodeRemoval. Each is put in place of a definition by a   *)
(* configuration, <Model>_<Bug>, with the bounds of a model that holds.     *)
(****************************************************************************)
EXTENDS MCNodeRemoval

(* Any node checks and asks, so the removed one does not know of it.        *)
AnyNodeAsks(n, m) == ~ IsNeeded(n, m)

(* A node raises the watermark until it has installed a list without it.    *)
RaisesUntilRemoved(n) == n \notin Listed(n)

(* A list overtakes the watermark of the node that it removes.              *)
ListOvertakes(list) == 0
=============================================================================
