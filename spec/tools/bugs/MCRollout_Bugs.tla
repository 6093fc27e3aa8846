--------------------------- MODULE MCRollout_Bugs ----------------------------
(****************************************************************************)
(* Planted bugs of Rollout. Each is a definition that is wrong on purpose.  *)
(* A model in models.toml puts it in place of the right definition, and TLC *)
(* must then find a violation.                                              *)
(****************************************************************************)
EXTENDS MCRollout

(* Planted bug: a new tool accepts updates as soon as one member has it.    *)
UsedAtOnce(p) == tool[p] # "absent"

(* Planted bug: the GBCAST that enables the tool also counts in a later     *)
(* view, which may have a member without the tool.                          *)
CountsInAnyView(n) == TRUE

(* Planted bug: the GBCAST that enables the tool counts only in the view    *)
(* after the one in which it was sent.                                      *)
CountsInNextView(n) == n + 1 = number

(* Planted bug: a member without the tool may join after the tool was       *)
(* enabled.                                                                 *)
AnybodyJoins(hasIt) == TRUE

(* Planted bug: a restart enables every tool that the restarting member     *)
(* has.                                                                     *)
RestartEnables(lobby, said) == TRUE

(* Planted bug: a member that is alone enables its new tools, although an   *)
(* update needs more members.                                               *)
OneIsEnough(S) == TRUE
=============================================================================
