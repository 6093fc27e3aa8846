------------------------- MODULE MCRecoveryDrop_Bugs -------------------------
(****************************************************************************)
(* Planted bugs of MCRecoveryDrop. Each is a definition that is wrong on    *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCRecoveryDrop

(* Planted bug: the joiner at node n deletes its old log as soon as it has  *)
(* the group's state. The right rule waits until the watermark, which says  *)
(* how far a log must go for a restart, has passed the old log. With the    *)
(* bug, acknowledged updates can be left on fewer than half of the nodes.   *)
DropsAnyLog(n) == TRUE
=============================================================================
