--------------------------- MODULE MCCreation_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Creation. A model puts each in place of a definition;    *)
(* its note says what goes wrong.                                           *)
(****************************************************************************)
EXTENDS MCCreation

NeedsNoPermission(Q) == TRUE
=============================================================================
