------------------------ MODULE MCLoggedCluster_Bugs -------------------------
(****************************************************************************)
(* Planted bugs between Lifecycle and Recovery. Each is put in place of a   *)
(* definition.                                                              *)
(****************************************************************************)
EXTENDS MCLoggedCluster

(* A raise is complete when the raiser's own node has stored it.            *)
StoresAlone(n) == {n}
=============================================================================
