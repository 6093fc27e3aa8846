--------------------------- MODULE MCCreation_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Creation. Each definition here is wrong on purpose. A    *)
(* model in models.toml puts it in place of a definition of Creation, and   *)
(* TLC must then find a violation.                                          *)
(****************************************************************************)
EXTENDS MCCreation

(* Planted bug: empty nodes create a cluster without an operator's          *)
(* permission.                                                              *)
NeedsNoPermission(Q) == TRUE
=============================================================================
