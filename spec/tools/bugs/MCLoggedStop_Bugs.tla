-------------------------- MODULE MCLoggedStop_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of LoggedStop. Each is a definition that is wrong on        *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCLoggedStop

(* Planted bug: a member leaves as soon as its own work is over.            *)
LeavesAtOnce(p) == TRUE
=============================================================================
