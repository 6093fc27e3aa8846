------------------------ MODULE MCLoggedCluster_Bugs -------------------------
(****************************************************************************)
(* Planted bugs between Lifecycle and Recovery. Each is put in place of a   *)
(* definition.                                                              *)
(****************************************************************************)
EXTENDS MCLoggedCluster

(* Planted bug. When node n raises the watermark, all nodes of its view     *)
(* should store the new value. Here the raise is complete when n alone has  *)
(* stored it.                                                               *)
StoresAlone(n) == {n}
=============================================================================
