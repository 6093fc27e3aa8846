------------------------ MODULE MCLoggedCluster_Bugs -------------------------
(****************************************************************************)
(* Planted bugs between Lifecycle and Recovery. Each is put in place of a   *)
(* definition.                                                              *)
(****************************************************************************)
EXTENDS MCLoggedCluster

(* Planted bug. Node n raises the watermark. Here the raise counts as       *)
(* complete when n alone has stored the new watermark, without any other    *)
(* node.                                                                    *)
StoresAlone(n) == {n}
=============================================================================
