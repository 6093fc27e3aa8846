------------------------ MODULE MCCbcastListsManyRuns ------------------------
(****************************************************************************)
(* The steps of MCCbcastLists, arranged so that a random run is cheap.      *)
(****************************************************************************)
EXTENDS MCCbcastLists, ChosenMulticasts

(* p begins its multicast number n.                                         *)
MulticastOfKind(p, n, to, kind) == Multicast(p, n, to)

ManyRunsNext ==
    \/ Environment /\ UNCHANGED <<ordering, lists, chosen>>
    \/ \E p \in Process : Reaction(p) /\ UNCHANGED <<lists, chosen>>
    \/ \E p \in Process, list \in Lists : Choose(p, list, "cbcast") /\ UNCHANGED all
    \/ BeginChosen(MulticastOfKind)

ManyRunsSpec == Init /\ chosen = {} /\ [][ManyRunsNext]_<<all, chosen>>
=============================================================================
