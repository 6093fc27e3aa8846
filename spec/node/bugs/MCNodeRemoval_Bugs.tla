------------------------- MODULE MCNodeRemoval_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of NodeRemoval. Each is a definition that is wrong on       *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(*                                                                          *)
(* The watermark says how far a log must go for the service to restart from *)
(* it. A list is the cluster's list of nodes.                               *)
(****************************************************************************)
EXTENDS MCNodeRemoval

(* Planted bug: any node may check a removal and ask for it. So the node    *)
(* that is being removed does not know, and continues to raise the          *)
(* watermark. The right rule is that a node asks only for its own removal.  *)
(* With the bug, the only node whose log reaches the watermark can be       *)
(* removed.                                                                 *)
AnyNodeAsks(n, m) == ~ IsNeeded(n, m)

(* Planted bug: a node that has asked for its removal continues to raise    *)
(* the watermark until it has installed the new list. The right rule is     *)
(* that node n stops raising the watermark as soon as it asks. With the     *)
(* bug, the only node whose log reaches the watermark can be removed.       *)
RaisesUntilRemoved(n) == n \notin Listed(n)

(* Planted bug: the other nodes learn that a node is removed from the       *)
(* cluster before they learn that node's watermark. The right rule sends    *)
(* the watermark first. With the bug, they check the next removal against a *)
(* stale watermark, and can remove the only node with the latest log.       *)
ListOvertakes(list) == 0
=============================================================================
