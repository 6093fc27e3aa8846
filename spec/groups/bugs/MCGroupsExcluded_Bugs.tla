------------------------ MODULE MCGroupsExcluded_Bugs ------------------------
(****************************************************************************)
(* Planted bugs that show only when an excluded site continues. Each drops  *)
(* one of the things that Groups needs from the flush.                      *)
(****************************************************************************)
EXTENDS MCGroupsExcluded

(* MCGroupsExcluded_KeepsUp: an excluded site applies the next element      *)
(* although it has delivered a message that the survivors never get.        *)
NeverDiverged(s) == FALSE

(* MCGroupsExcluded_HeardLate: a survivor delivers a message of an excluded *)
(* site after another has continued without it.                             *)
AlwaysReaches(s, m) == TRUE
=============================================================================
