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
Call(p) == ToDrawnList(p, OfDrawnKind)

AnySizeNext ==
    \/ \E p \in Process : Work(p) /\ Paced(p, net, net')
    \/ Speaks(Work, Call)
    \/ Disturbs(Work) /\ UNCHANGED <<ordering, numbering, lists>>

AnySizeSpec == Init /\ SlowInit /\ [][AnySizeNext]_<<all, drawn>>
=============================================================================
