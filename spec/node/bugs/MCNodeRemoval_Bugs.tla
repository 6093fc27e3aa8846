------------------------- MODULE MCNodeRemoval_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of NodeRemoval. Each is a definition that is wrong on       *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCNodeRemoval

(* Planted bug: any node may check a removal and ask for it. So the node    *)
(* that is being removed does not know, and continues to raise the          *)
(* watermark.                                                               *)
AnyNodeAsks(n, m) == ~ IsNeeded(n, m)

(* Planted bug: a node that has asked for its removal continues to raise    *)
(* the watermark until it has installed the new list.                       *)
RaisesUntilRemoved(n) == n \notin Listed(n)

(* Planted bug: the other nodes learn the new list before the watermark of  *)
(* the node that it removes.                                                *)
ListOvertakes(list) == 0
=============================================================================
