------------------------- MODULE MCRecoveryDrop_Bugs -------------------------
(****************************************************************************)
(* Planted bugs of MCRecoveryDrop. Each is a definition that is wrong on    *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCRecoveryDrop

(* Planted bug: a joiner deletes its old log as soon as it has the state of *)
(* the group, before the watermark has passed that log.                     *)
DropsAnyLog(n) == TRUE
=============================================================================
