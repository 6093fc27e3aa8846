------------------------------ MODULE GivingWay ------------------------------
(****************************************************************************)
(* How a majority of nodes that reach each other gets to serve, whatever    *)
(* the links of the others do.                                              *)
(*                                                                          *)
(* All nodes of a view must reach each other. So if the link between A and  *)
(* C is broken and A is in the view, C stays outside. If A's member then    *)
(* fails, B and C could serve, but only if A gives way.                     *)
(*                                                                          *)
(* While the view does not serve, each node chooses the best majority that  *)
(* it is in and whose nodes reach each other. All rank these alike, so the  *)
(* nodes of the best one agree. A node that does not reach all of an agreed *)
(* majority leaves the view, and is not admitted.                           *)
(*                                                                          *)
(* The links and the members do not change here: the module begins after    *)
(* the last fault. A node knows whether it is fit. In the code, one outside *)
(* the view can only guess, so it waits longer after each wrong guess. A    *)
(* view is only a set of nodes. Lifecycle shows that any of them may end    *)
(* its site at any time, and how the others continue.                       *)
(*                                                                          *)
(* Needs: Lifecycle.                                                        *)
(* Python: src/vsync/node/lifecycle/giving_way.py                           *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANT Node      \* the listed voters, which are numbers

VARIABLES
    broken,        \* the sets of two nodes that do not reach each other
    fit,           \* the nodes that have a working member of the service, or would have one in the view
    view,          \* the nodes of the view
    choice         \* the majority that each node announces; empty if there is none

vars == <<broken, fit, view, choice>>

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

IsMajority(Q) == 2 * Cardinality(Q) > Cardinality(Node)
AreLinked(Q)  == \A pair \in broken : ~ pair \subseteq Q
Serves        == \E Q \in SUBSET (view \cap fit) : IsMajority(Q)

(* The majorities with n whose nodes reach each other. n hears all of their *)
(* nodes, and so knows them.                                                *)
Majorities(n) == {Q \in SUBSET Node : n \in Q /\ IsMajority(Q) /\ AreLinked(Q)}

(* Fit nodes count most. Then come those in the view, so that nobody leaves *)
(* without a gain, and then all.                                            *)
Rank(Q) ==
    LET base == Cardinality(Node) + 1
    IN  (Cardinality(Q \cap fit) * base + Cardinality(Q \cap view)) * base + Cardinality(Q)

(* Of two with the same rank, the one that lacks the least of the nodes in  *)
(* which they differ.                                                       *)
IsBetter(P, Q) == Rank(P) > Rank(Q) \/ (Rank(P) = Rank(Q) /\ \E n \in Q \ P : \A m \in P \ Q : n < m)

Best(S) == IF S = {} THEN {} ELSE CHOOSE Q \in S : \A P \in S : ~ IsBetter(P, Q)

(* Two majorities share a node, so at most one is agreed.                   *)
Agreed == {Q \in {choice[n] : n \in Node} : \A n \in Q : choice[n] = Q}

IsInTheWay(n) == \E Q \in Agreed : ~ AreLinked(Q \cup {n})

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)

GivingWayInit ==
    /\ broken \in SUBSET {pair \in SUBSET Node : Cardinality(pair) = 2}
    /\ fit \in SUBSET Node
    /\ view \in {Q \in SUBSET Node : AreLinked(Q)}
    /\ choice = [n \in Node |-> {}]

(* n announces the best majority that it sees, or none if the view serves.  *)
Choose(n) ==
    /\ choice' = [choice EXCEPT ![n] = IF Serves THEN {} ELSE Best(Majorities(n))]
    /\ UNCHANGED <<broken, fit, view>>

(* n ends its site. If it reaches no node of the majority, these exclude it *)
(* as after a partition.                                                    *)
GiveWay(n) ==
    /\ IsInTheWay(n)
    /\ view' = view \ {n}
    /\ UNCHANGED <<broken, fit, choice>>

(* n joins the view, or takes part in a restart.                            *)
Admit(n) ==
    /\ AreLinked(view \cup {n}) /\ ~ IsInTheWay(n)
    /\ view' = view \cup {n}
    /\ UNCHANGED <<broken, fit, choice>>

GivingWayNext == \E n \in Node : Choose(n) \/ GiveWay(n) \/ Admit(n)

GivingWaySpec == GivingWayInit /\ [][GivingWayNext]_vars /\ WF_vars(GivingWayNext)

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

CouldServe == \E Q \in SUBSET fit : IsMajority(Q) /\ AreLinked(Q)

(* Progress. If a majority of fit nodes reach each other, the view          *)
(* eventually serves for good.                                              *)
ProgressProp == <>[](CouldServe => Serves)

(* No Flapping. Nodes do not evict each other for ever, even if no view can *)
(* serve.                                                                   *)
NoFlappingProp == <>[][view' = view]_vars

THEOREM GivingWaySpec => ProgressProp /\ NoFlappingProp
=============================================================================
