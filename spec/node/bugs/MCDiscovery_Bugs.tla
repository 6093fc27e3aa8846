-------------------------- MODULE MCDiscovery_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Discovery. Each is a definition that is wrong on         *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(*                                                                          *)
(* A system is one run of the cluster, which its founders begin with a      *)
(* bootstrap. A pledge is a founder's promise to take part.                 *)
(****************************************************************************)
EXTENDS MCDiscovery

(* Planted bug: any majority may bootstrap a system. So two nodes that      *)
(* restart create a second system beside the running one. The right rule    *)
(* needs all nodes, or in a new cluster a majority of nodes that start for  *)
(* the first time.                                                          *)
MajorityFounds(S) == 2 * Cardinality(S) > Cardinality(Node)

(* Planted bug: a node starts its site before all founders have pledged     *)
(* themselves, although what it has heard of them may be stale. The right   *)
(* rule is that the node waits until each founder in S has promised to take *)
(* part in this bootstrap. With the bug, two systems can run at once.       *)
BeginsAtOnce(S) == TRUE

(* Planted bug: a node that restarts twice in one view gets the same        *)
(* incarnation twice. The right rule grants node m at most one incarnation  *)
(* in view k of system S.                                                   *)
GrantsAgain(m, S, k) == TRUE
=============================================================================
