-------------------------- MODULE MCGivingWay_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of GivingWay. A model puts each in place of a definition;   *)
(* its note says what goes wrong.                                           *)
(****************************************************************************)
EXTENDS MCGivingWay

NobodyIsInTheWay(n) == FALSE
FavoursOutsiders(Q) == Cardinality(Q \ view)
=============================================================================
