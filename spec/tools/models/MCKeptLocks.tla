----------------------------- MODULE MCKeptLocks -----------------------------
(****************************************************************************)
(* Bounds for model checking KeptLocks: the number of grants.               *)
(****************************************************************************)
EXTENDS KeptLocks

CONSTANT GrantsMax

Next == KeptLocksNext /\ tokens' <= GrantsMax

Spec == KeptLocksInit /\ [][Next]_vars

SometimesOutlastsInv == ~ (~ isUp /\ \E p \in Worker : phase[p] = "working")
=============================================================================
