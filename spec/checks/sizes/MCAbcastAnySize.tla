--------------------------- MODULE MCAbcastAnySize ---------------------------
(****************************************************************************)
(* Abcast with N members and a joiner, in random runs. Each multicast draws *)
(* its destinations and its kind.                                           *)
(****************************************************************************)
EXTENDS MCAbcast, DrawnLists

(* p begins its multicast number n.                                         *)
OfDrawnKind(p, n, to) ==
    \E kind \in {Pick(16, ThisRun(48, <<<<"abcast">>, <<"uniform">>, <<"cbcast", "abcast", "uniform">>>>))} :
        IF kind = "cbcast" THEN MulticastAtOnce(p, n, to) ELSE MulticastInOrder(p, n, to, kind)

Work(p) ==
    /\ AbcastReact(p) \/ (AcknowledgesNow /\ Acknowledgements(p) /\ UNCHANGED numbering)
    /\ UNCHANGED lists

(* In some runs the multicasts come in pairs, each after the last has       *)
(* ended. Their numbers then often tie.                                     *)
MayCall ==
    IsSkewed /\ ThisRun(49, <<TRUE, FALSE>>) => Cardinality(lists) % 2 = 1 \/ net = Quiet(Process)

Call(p) == MayCall /\ ToDrawnList(p, OfDrawnKind)

AnySizeNext ==
    \/ \E p \in Process : Work(p) /\ Paced(p, net, net')
    \/ Speaks(Work, Call)
    \/ Disturbs(Work) /\ UNCHANGED <<ordering, numbering, lists>>

AnySizeSpec == Init /\ SlowInit /\ [][AnySizeNext]_<<all, drawn>>
=============================================================================
