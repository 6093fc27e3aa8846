--------------------------- MODULE MCRollout_Bugs ----------------------------
(****************************************************************************)
(* Planted bugs of Rollout. Each is a definition that is wrong on purpose.  *)
(* A model in models.toml puts it in place of the right definition, and TLC *)
(* must then find a violation.                                              *)
(*                                                                          *)
(* A tool is a replicated object, such as a map, that a new release adds to *)
(* a running service. A GBCAST enables the tool once all members have it.   *)
(****************************************************************************)
EXTENDS MCRollout

(* Planted bug: a new tool accepts updates as soon as one member has it.    *)
(* The right rule is that member p accepts updates only after the tool is   *)
(* enabled, when all members have it. With the bug, the members' states can *)
(* differ.                                                                  *)
UsedAtOnce(p) == tool[p] # "absent"

(* Planted bug: the GBCAST that enables the tool also counts in a later     *)
(* view, which may have a member without the tool. The right rule is that   *)
(* the GBCAST counts only in view number n, in which it was sent.           *)
CountsInAnyView(n) == TRUE

(* Planted bug: the GBCAST that enables the tool counts only in the view    *)
(* after the one in which it was sent. The right rule is that it counts in  *)
(* view number n, in which it was sent. With the bug, the tool may never be *)
(* enabled.                                                                 *)
CountsInNextView(n) == n + 1 = number

(* Planted bug: a member without the tool may join after the tool was       *)
(* enabled. The right rule is that the group refuses such a joiner. With    *)
(* the bug, only some members have the enabled tool. `hasIt` says whether   *)
(* the joiner has the tool.                                                 *)
AnybodyJoins(hasIt) == TRUE

(* Planted bug: a restart enables every tool that the restarting member     *)
(* has. The right rule is that a restart of the service enables a new tool  *)
(* only if enough members take part, and all of them have the tool. With    *)
(* the bug, members of the older release can be locked out of the group.    *)
RestartEnables(lobby, said) == TRUE

(* Planted bug: a member that is alone enables its new tools, although an   *)
(* update needs more members. The right rule is that the members S that     *)
(* enable a tool must be enough for a quorum. With the bug, members of the  *)
(* older release can be locked out of the group.                            *)
OneIsEnough(S) == TRUE
=============================================================================
