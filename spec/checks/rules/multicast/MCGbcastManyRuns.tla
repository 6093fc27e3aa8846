-------------------------- MODULE MCGbcastManyRuns ---------------------------
(****************************************************************************)
(* The steps of MCGbcast, arranged so that a random run is cheap.           *)
(****************************************************************************)
EXTENDS MCGbcast, ChosenMulticasts

(* p begins its multicast number n.                                         *)
MulticastOfKind(p, n, to, kind) ==
    \/ kind = "gbcast" /\ MulticastAlone(p, n, to)
    \/ kind = "cbcast" /\ MulticastAtOnce(p, n, to) /\ UNCHANGED closure
    \/ kind \in {"abcast", "uniform"} /\ MulticastInOrder(p, n, to, kind) /\ UNCHANGED closure

ManyRunsNext ==
    \/ Environment /\ UNCHANGED <<ordering, numbering, closure, lists, chosen>>
    \/ \E p \in Process : Reaction(p) /\ UNCHANGED <<lists, chosen>>
    \/ \E p \in Process, list \in Lists, kind \in Kinds : Choose(p, list, kind) /\ UNCHANGED all
    \/ BeginChosen(MulticastOfKind)

ManyRunsSpec == Init /\ chosen = {} /\ [][ManyRunsNext]_<<all, chosen>>
=============================================================================
