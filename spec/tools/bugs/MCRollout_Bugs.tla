--------------------------- MODULE MCRollout_Bugs ----------------------------
(****************************************************************************)
(* Planted bugs of Rollout. Each is put in place of a definition by a       *)
(* configuration, <Model>_<Bug>, with the bounds of a model that holds.     *)
(****************************************************************************)
EXTENDS MCRollout

(* A tool is used as soon as a member has it.                               *)
UsedAtOnce(p) == tool[p] # "absent"

(* The GBCAST counts in a later view, too.                                  *)
CountsInAnyView(n) == TRUE

(* The GBCAST counts only in the view after the one in which it was sent.   *)
CountsInNextView(n) == n + 1 = number

(* A member without the tool may join after it was enabled.                 *)
AnybodyJoins(hasIt) == TRUE

(* A restart enables every tool that the restarting member has.             *)
RestartEnables(lobby, said) == TRUE

(* A member that is alone enables its tools.                                *)
OneIsEnough(S) == TRUE
=============================================================================
