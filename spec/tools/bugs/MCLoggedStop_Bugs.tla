-------------------------- MODULE MCLoggedStop_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of LoggedStop. Each is a definition that is wrong on        *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCLoggedStop

(* Planted bug: a stopping member p of a logged service leaves as soon as   *)
(* its own work is over. The right rule is that p stays while other         *)
(* stopping members need its log for a quorum. With the bug, those members  *)
(* may be unable to finish their work.                                      *)
LeavesAtOnce(p) == TRUE
=============================================================================
