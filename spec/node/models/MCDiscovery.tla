----------------------------- MODULE MCDiscovery -----------------------------
(****************************************************************************)
(* Bounds for model checking Discovery: restarts, views and grants.         *)
(****************************************************************************)
EXTENDS Discovery, TLC

CONSTANTS MaxRestarts, MaxViews, MaxGrants

Next ==
    \E n \in Node :
        \/ Seeks(n) /\ \E S \in SUBSET Lives : Pledge(n, S)
        \/ Found(n) \/ Join(n)
        \/ Cardinality(grants) < MaxGrants /\ \E x \in Lives : Grant(n, x)
        \/ Cardinality(oldest) < MaxViews /\ Lead(n)
        \/ Cardinality(Lives) < Cardinality(Node) + MaxRestarts /\ Restart(n)

Spec == DiscoveryInit /\ [][Next]_vars
Symmetry == Permutations(Node)

SometimesJoinsInv == \A n \in Node : incarnation[n] <= 1
SometimesFoundedAnewInv ==
    ~ \E n \in Node, p \in pledges : Runs(n) /\ p[2] # system[n] /\ AllPledged(p[2])
=============================================================================
