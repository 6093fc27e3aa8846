--------------------------- MODULE MCDiscoveryRandom --------------------------
(****************************************************************************)
(* Discovery in random runs, with restarts and several views. Besides the   *)
(* guarantees, it checks the rules on which they rest, and that each step   *)
(* can be taken when it is due. `vsync dev mutants --by-rule` relies on     *)
(* that.                                                                    *)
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

Sufficient(S) ==
    /\ \A x, y \in S : x[1] = y[1] => x = y
    /\ {x[1] : x \in S} = Node \/ (New /\ 2 * Cardinality({x \in S : x[2] = 1}) > Cardinality(Node))

(* A node is in a system by its own pledge or by a grant to this attempt.   *)
(* It runs in the first case only when all have pledged.                    *)
StandingInv ==
    /\ \A n \in Node : \E x \in {<<n, life[n]>>} :
        CASE system[n] = {} -> incarnation[n] = 0 /\ \A p \in pledges : p[1] # x
          [] incarnation[n] > 1 -> <<x, system[n], incarnation[n]>> \in grants
          [] OTHER -> /\ <<x, system[n]>> \in pledges
                      /\ incarnation[n] = 1 => \A y \in system[n] : <<y, system[n]>> \in pledges
    /\ \A p \in pledges : p[1] \in p[2] /\ Sufficient(p[2])

(* An attempt has one system and one incarnation. Only a running site is    *)
(* the oldest of a view, of its own system, and it grants to other nodes.   *)
AttemptsProp ==
    [][/\ \A n \in Node : life'[n] = life[n] =>
            /\ system[n] # {} => system'[n] = system[n]
            /\ incarnation[n] > 0 => incarnation'[n] = incarnation[n]
       /\ \A v \in oldest' \ oldest :
            /\ incarnation[v[1][1]] > 0
            /\ v[3] = 1 \/ \E w \in oldest : w[2] = v[2] /\ w[3] = v[3] - 1
       /\ \A g \in grants' \ grants : \E n \in Node \ {g[1][1]} : <<Life(n), g[2], g[3] - 1>> \in oldest]_vars

AbleInv ==
    \A n \in Node : \E x \in {<<n, life[n]>>} :
        /\ system[n] = {} => \A S \in SUBSET {Life(m) : m \in Node} :
                x \in S /\ Sufficient(S) => ENABLED (Pledge(n, S) /\ system'[n] = S)
        /\ system[n] = {} /\ (\E g \in grants : g[1] = x) => ENABLED (Join(n) /\ incarnation'[n] > 1)
        /\ system[n] # {} /\ incarnation[n] = 0 /\ (\A y \in system[n] : <<y, system[n]>> \in pledges) =>
                ENABLED (Found(n) /\ incarnation'[n] = 1)
        /\ \A v \in oldest, m \in Node \ {n} :
                v[1] = x /\ (\A g \in grants : <<g[1][1], g[2], g[3]>> # <<m, v[2], v[3] + 1>>) =>
                    ENABLED (Grant(n, Life(m)) /\ <<Life(m), v[2], v[3] + 1>> \in grants')
=============================================================================
