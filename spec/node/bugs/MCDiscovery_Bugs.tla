-------------------------- MODULE MCDiscovery_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Discovery. Each is put in place of a definition by a     *)
(* configuration, MCDiscovery_<Bug>.                                        *)
(****************************************************************************)
EXTENDS MCDiscovery

(* Any majority may bootstrap a system: two nodes that restart create a     *)
(* second one.                                                              *)
MajorityFounds(S) == 2 * Cardinality(S) > Cardinality(Node)

(* A node starts before all have pledged: what it has heard of them may be  *)
(* stale.                                                                   *)
BeginsAtOnce(S) == TRUE

(* A node that restarts twice in one view gets the same incarnation twice.  *)
GrantsAgain(m, S, k) == TRUE
=============================================================================
