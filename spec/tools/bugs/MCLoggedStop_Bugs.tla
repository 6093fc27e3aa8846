-------------------------- MODULE MCLoggedStop_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of LoggedStop. Each is put in place of a definition.        *)
(****************************************************************************)
EXTENDS MCLoggedStop

(* A member leaves as soon as its own work is over.                         *)
LeavesAtOnce(p) == TRUE
=============================================================================
