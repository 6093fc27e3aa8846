-------------------------- MODULE MCAbcastManyRuns ---------------------------
(****************************************************************************)
(* The steps of MCAbcast, arranged so that a random run is cheap.           *)
(****************************************************************************)
EXTENDS MCAbcast, ChosenMulticasts

(* p begins its multicast number n.                                         *)
MulticastOfKind(p, n, to, kind) ==
    IF kind = "cbcast" THEN MulticastAtOnce(p, n, to) ELSE MulticastInOrder(p, n, to, kind)

ManyRunsNext ==
    \/ Environment /\ UNCHANGED <<ordering, numbering, lists, chosen>>
    \/ \E p \in Process : Reaction(p) /\ UNCHANGED <<lists, chosen>>
    \/ \E p \in Process, list \in Lists, kind \in Kinds : Choose(p, list, kind) /\ UNCHANGED all
    \/ BeginChosen(MulticastOfKind)

ManyRunsSpec == Init /\ chosen = {} /\ [][ManyRunsNext]_<<all, chosen>>
=============================================================================
