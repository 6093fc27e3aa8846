--------------------------- MODULE MCDiscoveryRandom --------------------------
(****************************************************************************)
(* Discovery in random runs, with restarts and several views.               *)
(****************************************************************************)
EXTENDS MCDiscovery

VARIABLE been  \* all sites so far, each with its attempt

(* The same steps as Next, but a node may try to pledge itself at any time. *)
Noted == been' = been \cup {[attempt |-> Life(n), site |-> <<n, system[n], incarnation[n]>>] : n \in {m \in Node : Runs(m)}}'
RandomNext ==
    \/ UNCHANGED been /\ \E n \in Node : \E S \in {T \in SUBSET Lives : Cardinality(T) <= Cardinality(Node)} :
            Pledge(n, S) /\ (pledges = {} \/ \E p \in pledges : p[2] = S \/ \A x \in S : Life(x[1]) \in S)
    \/ \E n \in Node :
        \/ Found(n) /\ Noted
        \/ Join(n) /\ Noted
        \/ UNCHANGED been /\ Cardinality(grants) < MaxGrants /\ \E x \in Lives : Grant(n, x)
        \/ UNCHANGED been /\ Cardinality(oldest) < MaxViews /\ Lead(n)
    \/ UNCHANGED been /\ Cardinality(Lives) < Cardinality(Node) + MaxRestarts /\ pledges # {} /\ \E n \in Node : Restart(n)

RandomSpec == DiscoveryInit /\ been = {} /\ [][RandomNext]_<<vars, been>>

(* What SiteViews and Link assume: no two attempts are the same site, and   *)
(* no attempt is two sites.                                                 *)
UniqueIncarnationsInv == \A a, b \in been : a.attempt = b.attempt <=> a.site = b.site
=============================================================================
