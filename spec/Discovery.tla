------------------------------ MODULE Discovery ------------------------------
(****************************************************************************)
(* How nodes that remember nothing come to be sites. SiteViews and Link     *)
(* assume one set of founders, and that no incarnation occurs twice. This   *)
(* module provides both, without stable storage.                            *)
(*                                                                          *)
(* Each start of a node is a life, with a name that is drawn at random. A   *)
(* life becomes at most one site, in one of two ways:                       *)
(*                                                                          *)
(* Founding. A node that has heard all nodes seek proposes a system with    *)
(* these lives. Each of them pledges itself to it, if it still seeks. When  *)
(* all have, they begin. So no site ran anywhere when it was proposed.      *)
(*                                                                          *)
(* Joining. The oldest site of view k grants the incarnation k + 1 to one   *)
(* life of a node. A view has one oldest site, and that has one life: so    *)
(* nobody else gets this incarnation.                                       *)
(*                                                                          *)
(* What a node hears may be as old as it likes. A node that waits in vain   *)
(* begins a new life.                                                       *)
(*                                                                          *)
(* If the operator says that the cluster is new, more than half of the      *)
(* nodes may found it, in their first lives.                                *)
(*                                                                          *)
(* Python: src/vsync/node/discovery.py                                      *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
    Node,          \* the nodes of the cluster
    New            \* whether they are told, at their first start, that it is new

VARIABLES
    life,          \* the present life of each node
    system,        \* the system to which it is pledged: the lives that found it
    incarnation,   \* the site that it is there; 0 until it begins
    pledges,       \* all pledges that were made: <<life, system>>
    grants,        \* all grants that were made: <<life, system, incarnation>>
    oldest         \* the oldest site of each view: <<life, system, view>>

vars == <<life, system, incarnation, pledges, grants, oldest>>

Life(n) == <<n, life[n]>>
Seeks(n) == system[n] = {}
Runs(n) == incarnation[n] > 0

(* The lives that somebody may have heard seek: all so far.                 *)
Lives == UNION {{n} \X (1..life[n]) : n \in Node}

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* These lives, of different nodes, are enough to found a system.           *)
Enough(S) ==
    \/ Cardinality(S) = Cardinality(Node)
    \/ New /\ 2 * Cardinality({x \in S : x[2] = 1}) > Cardinality(Node)

AllPledged(S) == \A x \in S : <<x, S>> \in pledges

(* Nothing is granted to node m in this view so far.                        *)
MayGrant(m, S, k) == \A g \in grants : ~ (g[1][1] = m /\ g[2] = S /\ g[3] = k + 1)

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
DiscoveryInit ==
    /\ life = [n \in Node |-> 1]
    /\ system = [n \in Node |-> {}]
    /\ incarnation = [n \in Node |-> 0]
    /\ pledges = {} /\ grants = {} /\ oldest = {}

(* n pledges itself to a system that it proposes, or that another has.      *)
Pledge(n, S) ==
    /\ Seeks(n)
    /\ Life(n) \in S
    /\ Cardinality({x[1] : x \in S}) = Cardinality(S)
    /\ Enough(S)
    /\ system' = [system EXCEPT ![n] = S]
    /\ pledges' = pledges \cup {<<Life(n), S>>}
    /\ UNCHANGED <<life, incarnation, grants, oldest>>

Found(n) ==
    /\ ~ Seeks(n) /\ ~ Runs(n)
    /\ AllPledged(system[n])
    /\ incarnation' = [incarnation EXCEPT ![n] = 1]
    /\ UNCHANGED <<life, system, pledges, grants, oldest>>

Grant(n, x) ==
    \E view \in oldest :
        /\ view[1] = Life(n)
        /\ x[1] # n
        /\ MayGrant(x[1], system[n], view[3])
        /\ grants' = grants \cup {<<x, system[n], view[3] + 1>>}
        /\ UNCHANGED <<life, system, incarnation, pledges, oldest>>

Join(n) ==
    \E g \in grants :
        /\ Seeks(n) /\ g[1] = Life(n)
        /\ system' = [system EXCEPT ![n] = g[2]]
        /\ incarnation' = [incarnation EXCEPT ![n] = g[3]]
        /\ UNCHANGED <<life, pledges, grants, oldest>>

(* What SiteViews does: n is the oldest site of the next view.              *)
Lead(n) ==
    /\ Runs(n)
    /\ oldest' = oldest \cup
            {<<Life(n), system[n], Cardinality({v \in oldest : v[2] = system[n]}) + 1>>}
    /\ UNCHANGED <<life, system, incarnation, pledges, grants>>

(* n crashes, ceases or gives up, and starts again.                         *)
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

(* One Life. An incarnation of a node is granted to one life only.          *)
OneLifeInv ==
    \A g, h \in grants : g[1][1] = h[1][1] /\ g[2] = h[2] /\ g[3] = h[3] => g = h
=============================================================================
