---------------------- MODULE MCNodeListRestartDirected ----------------------
(****************************************************************************)
(* The rules of MCNodeListRestartRandom in a case that its runs hardly      *)
(* reach: the voters change twice, while a node still has its vote for the  *)
(* first change.                                                            *)
(****************************************************************************)
EXTENDS MCNodeListRestartRandom

ThereAndBack == {List(1, {n2}, {n1, n3}), List(2, {n1, n2, n3}, {})}

(* The second node proposes the lists, and the third installs no view.      *)
(* Nodes crash only when the first has the last view.                       *)
DirectedNext ==
    \/ \E list \in ThereAndBack : Propose(n2, 1, View(Node, list))
    \/ Commit(1) \/ Accept(n3, 1) \/ Install(n1, 1) \/ Install(n2, 1)
    \/ disk[n1].known = 3 /\ \E n \in Node : Crash(n)
    \/ Len(systems) < MaxSystems /\ \E Q \in SUBSET Node : Bootstrap(Q)

DirectedSpec == Init /\ [][DirectedNext]_vars
=============================================================================
