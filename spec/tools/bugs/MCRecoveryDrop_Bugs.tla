------------------------- MODULE MCRecoveryDrop_Bugs -------------------------
(****************************************************************************)
(* A planted bug of MCRecoveryDrop, put in place of a definition.           *)
(****************************************************************************)
EXTENDS MCRecoveryDrop

(* A joiner drops its log as soon as it has the state of the group.         *)
DropsAnyLog(n) == TRUE
=============================================================================
