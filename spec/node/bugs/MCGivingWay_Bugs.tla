-------------------------- MODULE MCGivingWay_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of GivingWay. Each is a definition that is wrong on         *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCGivingWay

(* Planted bug: no node ever leaves the view to make way for a majority     *)
(* that could serve.                                                        *)
NobodyIsInTheWay(n) == FALSE

(* Planted bug: the nodes prefer the majority that has the most nodes       *)
(* outside the view.                                                        *)
FavoursOutsiders(Q) == Cardinality(Q \ view)
=============================================================================
