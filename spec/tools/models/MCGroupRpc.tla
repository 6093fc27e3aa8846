----------------------------- MODULE MCGroupRpc ------------------------------
(****************************************************************************)
(* Bounds for model checking GroupRpc: the quorums, and who may fail.       *)
(****************************************************************************)
EXTENDS GroupRpc

CONSTANTS Quorums, Fragile

Spec == GroupRpcInit /\ quorum \in Quorums /\ [][Proceeds \/ \E m \in Fragile : Fail(m)]_vars

SometimesDespiteFailureInv == ~ (outcome = "returns" /\ wants = 2 /\ With("gone") # {})
SometimesQuorumInv         == ~ (outcome = "returns" /\ wants = Quorum /\ With("awaited") # {})
=============================================================================
