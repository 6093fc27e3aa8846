-------------------------- MODULE MCNodeListRestart --------------------------
(****************************************************************************)
(* Bounds for model checking NodeListRestart: the first list, those that    *)
(* may follow, and how many views and systems there are.                    *)
(****************************************************************************)
EXTENDS NodeListRestart

CONSTANTS
    n1, n2, n3, n4,
    First,         \* the first list
    Later,         \* the lists that may be proposed
    Shrinks,       \* the sites of the second view, if the behavior begins there
    MaxViews, MaxSystems

(* One node gets a learner, which is then promoted; or either is removed.   *)
Alone    == List(0, {n1}, {})
Handover == {List(1, {n1}, {n2}), List(2, {n1, n2}, {}), List(2, {n2}, {})}

(* The third voter is exchanged for a learner, so that two majorities are   *)
(* disjoint; or the first is removed.                                       *)
Three    == List(0, {n1, n2, n3}, {n4})
Exchange == {List(1, {n1, n2, n4}, {n3})}
Voting   == List(0, {n1, n2, n3}, {})
Removals == {List(1, {n1, n2}, {}), List(1, {n2, n3}, {})}

(* Of two voters, the first is removed, or is replaced by a third node.     *)
Pair      == List(0, {n1, n2}, {})
Successor == {List(1, {n2}, {}), List(1, {n1, n2}, {n3}), List(2, {n2, n3}, {})}

Init ==
    IF Shrinks = {} THEN NodeListRestartInit(First)
    ELSE /\ systems = <<[System(View(Listed(First), First)) EXCEPT !.views = Append(@, View(Shrinks, First))]>>
         /\ running = Shrinks
         /\ disk = [n \in Node |-> Disk(1, IF n \in Shrinks THEN 2 ELSE 1, First)]

ViewsMade == LET Sum[s \in 0..Len(systems)] ==
                    IF s = 0 THEN 0
                    ELSE Sum[s - 1] + Len(systems[s].views) - 1 + Cardinality(systems[s].proposal)
             IN  Sum[Len(systems)]

Next ==
    \/ Len(systems) < MaxSystems /\ \E Q \in SUBSET Node : Bootstrap(Q)
    \/ \E n \in Node : Crash(n) \/ Forget(n) \/ \E m \in Node : Learn(n, m)
    \/ \E s \in DOMAIN systems :
        \/ Commit(s)
        \/ \E n \in Node : Accept(n, s) \/ Install(n, s)
        \/ /\ ViewsMade < MaxViews
           /\ \E n \in Node, list \in Later \cup {Latest(s).list} :
                \E sites \in IF Cardinality(Node) > 2 THEN {Latest(s).sites} ELSE SUBSET Node :
                    Propose(n, s, View(sites, list))

Spec == Init /\ [][Next]_vars

(* Reachability: a system acts that was bootstrapped with a changed list.   *)
SometimesRestartsInv == ~ \E s \in DOMAIN systems \ {1} : CanAct(s) /\ systems[s].views[1].list.version > 0
=============================================================================
