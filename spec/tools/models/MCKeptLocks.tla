----------------------------- MODULE MCKeptLocks -----------------------------
(****************************************************************************)
(* Bounds for model checking KeptLocks: the number of requests.             *)
(****************************************************************************)
EXTENDS KeptLocks

CONSTANT RequestsMax

Next == KeptLocksNext /\ requests' <= RequestsMax

Spec == KeptLocksInit /\ [][Next]_vars

SometimesOutlastsInv == ~ (~ isUp /\ \E p \in Worker : phase[p] = "working")
=============================================================================
