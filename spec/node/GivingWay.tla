------------------------------ MODULE GivingWay ------------------------------
(****************************************************************************)
(* If a majority of healthy nodes can reach each other, they eventually     *)
(* form a view that can serve, whatever is wrong with the links of the      *)
(* other nodes.                                                             *)
(*                                                                          *)
(* All nodes of a view must reach each other. Suppose that the link between *)
(* A and C is broken, and that A is in the view, so that C stays outside.   *)
(* If the service's member at A then fails, B and C could serve, but only   *)
(* if A gives way by leaving the view.                                      *)
(*                                                                          *)
(* While the view cannot serve, each node chooses the best majority that    *)
(* contains it and whose nodes reach each other. All nodes rank the         *)
(* majorities alike, so the nodes of the best majority all choose it, and   *)
(* it is then agreed. A node that does not reach all nodes of an agreed     *)
(* majority leaves the view, and is not admitted while that majority stays  *)
(* agreed.                                                                  *)
(*                                                                          *)
(* The links and the members do not change here: the module begins after    *)
(* the last fault. A node is fit if it has a working member, or would have  *)
(* one in the view. Here a node knows whether it is fit. In the code, a     *)
(* node outside the view can only guess, so it waits longer after each      *)
(* wrong guess. A view is only a set of nodes here. Lifecycle shows that    *)
(* any node may end its site at any time, and how the others continue.      *)
(*                                                                          *)
(* Needs: Lifecycle.                                                        *)
(* Python: src/vsync/node/lifecycle/giving_way.py                           *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANT Node      \* the listed voters, which are numbers

VARIABLES
    broken,        \* the broken links: the pairs of nodes that do not reach each other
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

(* The majorities that contain node n, and whose nodes all reach each       *)
(* other. Node n hears from all nodes of such a majority, and so can know   *)
(* of it.                                                                   *)
Majorities(n) == {Q \in SUBSET Node : n \in Q /\ IsMajority(Q) /\ AreLinked(Q)}

(* How good the majority Q is. The number of its nodes with a working       *)
(* member counts most. Next comes the number of its nodes in the view, so   *)
(* that no node has to leave without a gain. Its size counts last.          *)
Rank(Q) ==
    LET base == Cardinality(Node) + 1
    IN  (Cardinality(Q \cap fit) * base + Cardinality(Q \cap view)) * base + Cardinality(Q)

(* The majority P is better than Q. Between equal ranks, we look at the     *)
(* lowest node that is in only one of them, and the majority without that   *)
(* node is better.                                                          *)
IsBetter(P, Q) == Rank(P) > Rank(Q) \/ (Rank(P) = Rank(Q) /\ \E n \in Q \ P : \A m \in P \ Q : n < m)

Best(S) == IF S = {} THEN {} ELSE CHOOSE Q \in S : \A P \in S : ~ IsBetter(P, Q)

(* The majorities that all their own nodes have chosen. Any two majorities  *)
(* share a node, so there is at most one.                                   *)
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

(* n ends its site. It gives way because it does not reach all nodes of the *)
(* agreed majority. If it reaches none of them, they exclude it as they     *)
(* would after a partition.                                                 *)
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

(* Progress. If a majority of the nodes can have working members and reach  *)
(* each other, the view eventually serves for good.                         *)
ProgressProp == <>[](CouldServe => Serves)

(* No Flapping. Nodes do not evict each other for ever, even if no view can *)
(* serve.                                                                   *)
NoFlappingProp == <>[][view' = view]_vars

THEOREM GivingWaySpec => ProgressProp /\ NoFlappingProp
=============================================================================
