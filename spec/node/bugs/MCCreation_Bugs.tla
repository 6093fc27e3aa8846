--------------------------- MODULE MCCreation_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Creation. Each definition here is wrong on purpose. A    *)
(* model in models.toml puts it in place of a definition of Creation, and   *)
(* TLC must then find a violation.                                          *)
(****************************************************************************)
EXTENDS MCCreation

(* Planted bug: empty nodes create a cluster without an operator's          *)
(* permission. The right rule is that the nodes Q need a permission if all  *)
(* of them have empty disks. With the bug, nodes that have lost their disks *)
(* can create a second cluster.                                             *)
NeedsNoPermission(Q) == TRUE
=============================================================================
