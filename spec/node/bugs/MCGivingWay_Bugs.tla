-------------------------- MODULE MCGivingWay_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of GivingWay. Each is a definition that is wrong on         *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCGivingWay

(* Planted bug: no node ever leaves the view to make way for a majority     *)
(* that could serve. The right rule is that node n leaves if it has a       *)
(* broken link to a node of the majority that the nodes have agreed on.     *)
(* With the bug, that majority may never get into the view.                 *)
NobodyIsInTheWay(n) == FALSE

(* Planted bug: the nodes prefer the majority that has the most nodes       *)
(* outside the view. The right rule ranks a majority Q by its nodes with a  *)
(* working member, and then by its nodes inside the view. With the bug,     *)
(* nodes keep leaving and rejoining.                                        *)
FavoursOutsiders(Q) == Cardinality(Q \ view)
=============================================================================
