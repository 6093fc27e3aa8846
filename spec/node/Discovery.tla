------------------------------ MODULE Discovery ------------------------------
(****************************************************************************)
(* How nodes without persistent state become sites. SiteViews and Link      *)
(* assume that there is a single set of initial sites, and that no          *)
(* incarnation occurs twice. This module provides both, without stable      *)
(* storage.                                                                 *)
(*                                                                          *)
(* Each start of a node is an attempt (`life` in the formulas), with a      *)
(* random name. A system is one run of the cluster, and is named by the     *)
(* attempts that have founded it. An attempt becomes at most one site, in   *)
(* one of two ways:                                                         *)
(*                                                                          *)
(* Bootstrapping. A node that has heard that all nodes are searching        *)
(* proposes a system of their attempts. Each node that is still searching   *)
(* pledges itself to that system: it promises to join no other. When all    *)
(* have done so, they start. So no site was running anywhere when the       *)
(* system was proposed.                                                     *)
(*                                                                          *)
(* Joining. The oldest site of view k grants the incarnation k + 1 to one   *)
(* attempt of a node. A view has only one oldest site, which belongs to one *)
(* attempt, so nobody else gets this incarnation.                           *)
(*                                                                          *)
(* What a node hears may be arbitrarily stale. A node that waits too long   *)
(* starts a new attempt.                                                    *)
(*                                                                          *)
(* If the operator declares the cluster new, more than half of the nodes    *)
(* may bootstrap it, in their first attempts.                               *)
(*                                                                          *)
(* Python: src/vsync/node/lifecycle/discovery.py                            *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
    Node,          \* the nodes of the cluster
    New            \* whether the nodes are told, at their first start, that the cluster is new

VARIABLES
    life,          \* for each node, the number of its current attempt to become a site
    system,        \* for each node, the system that it is pledged to or has joined, as the set of its founding
                   \* attempts
    incarnation,   \* for each node, the incarnation of its site in that system; 0 until the site starts
    pledges,       \* all pledges that were made: <<attempt, system>>
    grants,        \* all grants that were made: <<attempt, system, incarnation>>
    oldest         \* the oldest site of each view: <<attempt, system, view>>

vars == <<life, system, incarnation, pledges, grants, oldest>>

Life(n) == <<n, life[n]>>
Seeks(n) == system[n] = {}
Runs(n) == incarnation[n] > 0

(* All attempts that any node has made so far. Messages may be arbitrarily  *)
(* stale, so another node may believe that any of them is still searching   *)
(* for a system.                                                            *)
Lives == UNION {{n} \X (1..life[n]) : n \in Node}

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* True if the attempts S may bootstrap a cluster. An attempt is one start  *)
(* of a node, and those in S belong to different nodes. S needs an attempt  *)
(* of every node. If the cluster is declared new, the first attempts of a   *)
(* majority are enough.                                                     *)
Enough(S) ==
    \/ Cardinality(S) = Cardinality(Node)
    \/ New /\ 2 * Cardinality({x \in S : x[2] = 1}) > Cardinality(Node)

AllPledged(S) == \A x \in S : <<x, S>> \in pledges

(* The oldest site of view k of system S may grant an incarnation to node   *)
(* m, because it has granted none to m in this view.                        *)
MayGrant(m, S, k) == \A g \in grants : ~ (g[1][1] = m /\ g[2] = S /\ g[3] = k + 1)

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
DiscoveryInit ==
    /\ life = [n \in Node |-> 1]
    /\ system = [n \in Node |-> {}]
    /\ incarnation = [n \in Node |-> 0]
    /\ pledges = {} /\ grants = {} /\ oldest = {}

(* n pledges itself to the system of the attempts S. The system may have    *)
(* been proposed by n or by another node.                                   *)
Pledge(n, S) ==
    /\ Seeks(n)
    /\ Life(n) \in S
    /\ Cardinality({x[1] : x \in S}) = Cardinality(S)
    /\ Enough(S)
    /\ system' = [system EXCEPT ![n] = S]
    /\ pledges' = pledges \cup {<<Life(n), S>>}
    /\ UNCHANGED <<life, incarnation, grants, oldest>>

(* n starts the first site of the system that it is pledged to.             *)
Found(n) ==
    /\ ~ Seeks(n) /\ ~ Runs(n)
    /\ AllPledged(system[n])
    /\ incarnation' = [incarnation EXCEPT ![n] = 1]
    /\ UNCHANGED <<life, system, pledges, grants, oldest>>

(* n grants an incarnation to the attempt x.                                *)
Grant(n, x) ==
    \E view \in oldest :
        /\ view[1] = Life(n)
        /\ x[1] # n
        /\ MayGrant(x[1], system[n], view[3])
        /\ grants' = grants \cup {<<x, system[n], view[3] + 1>>}
        /\ UNCHANGED <<life, system, incarnation, pledges, oldest>>

(* n becomes the site that it was granted.                                  *)
Join(n) ==
    \E g \in grants :
        /\ Seeks(n) /\ g[1] = Life(n)
        /\ system' = [system EXCEPT ![n] = g[2]]
        /\ incarnation' = [incarnation EXCEPT ![n] = g[3]]
        /\ UNCHANGED <<life, pledges, grants, oldest>>

(* n becomes the oldest site of the next view, as SiteViews decides.        *)
Lead(n) ==
    /\ Runs(n)
    /\ oldest' = oldest \cup
            {<<Life(n), system[n], Cardinality({v \in oldest : v[2] = system[n]}) + 1>>}
    /\ UNCHANGED <<life, system, incarnation, pledges, grants>>

(* n crashes, is excluded or gives up, and starts again.                    *)
Restart(n) ==
    /\ life' = [life EXCEPT ![n] = @ + 1]
    /\ system' = [system EXCEPT ![n] = {}]
    /\ incarnation' = [incarnation EXCEPT ![n] = 0]
    /\ UNCHANGED <<pledges, grants, oldest>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* One System. All sites that run belong to the same system.                *)
OneSystemInv == \A n, m \in Node : Runs(n) /\ Runs(m) => system[n] = system[m]

(* One Attempt. An incarnation of a node is granted to only one attempt.    *)
OneLifeInv ==
    \A g, h \in grants : g[1][1] = h[1][1] /\ g[2] = h[2] /\ g[3] = h[3] => g = h

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
DiscoveryNext ==
    \E n \in Node :
        \/ Found(n) \/ Join(n) \/ Lead(n) \/ Restart(n) \/ \E x \in Lives : Grant(n, x)
        \/ \E S \in SUBSET Lives : Pledge(n, S)

DiscoverySpec == DiscoveryInit /\ [][DiscoveryNext]_vars

THEOREM DiscoverySpec => [](OneSystemInv /\ OneLifeInv)
=============================================================================
