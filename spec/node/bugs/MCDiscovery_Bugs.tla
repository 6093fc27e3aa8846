-------------------------- MODULE MCDiscovery_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Discovery. Each is a definition that is wrong on         *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCDiscovery

(* Planted bug: any majority may bootstrap a system. So two nodes that      *)
(* restart create a second system beside the running one.                   *)
MajorityFounds(S) == 2 * Cardinality(S) > Cardinality(Node)

(* Planted bug: a node starts its site before all founders have pledged     *)
(* themselves, although what it has heard of them may be stale.             *)
BeginsAtOnce(S) == TRUE

(* Planted bug: a node that restarts twice in one view gets the same        *)
(* incarnation twice.                                                       *)
GrantsAgain(m, S, k) == TRUE
=============================================================================
