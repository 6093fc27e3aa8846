--------------------------- MODULE MCGbcastAnySize ---------------------------
(****************************************************************************)
(* Gbcast with N members and a joiner, in random runs. Each multicast draws *)
(* its destinations and its kind.                                           *)
(****************************************************************************)
EXTENDS MCGbcastRandom, DrawnLists

Mixtures ==
    <<<<"gbcast">>, <<"gbcast", "cbcast">>, <<"gbcast", "cbcast", "cbcast">>, <<"gbcast", "abcast", "uniform">>,
      <<"gbcast", "cbcast", "abcast", "uniform">>>>

(* p begins its multicast number n.                                         *)
OfDrawnKind(p, n, to) ==
    \E kind \in {Pick(16, ThisRun(48, Mixtures))} :
        \/ kind = "gbcast" /\ MulticastAlone(p, n, to)
        \/ kind = "cbcast" /\ MulticastAtOnce(p, n, to) /\ UNCHANGED closure
        \/ kind \in Abcasts /\ MulticastInOrder(p, n, to, kind) /\ UNCHANGED closure

Work(p) ==
    /\ GbcastReact(p) \/ (AcknowledgesNow /\ Acknowledgements(p) /\ UNCHANGED <<numbering, closure>>)
    /\ UNCHANGED lists
Call(p) == ToDrawnList(p, OfDrawnKind)

AnySizeNext ==
    \/ \E p \in Process : Work(p) /\ Paced(p, net, net')
    \/ Speaks(Work, Call)
    \/ Disturbs(Work) /\ UNCHANGED <<ordering, numbering, closure, lists>>

AnySizeSpec == Init /\ SlowInit /\ [][AnySizeNext]_<<all, drawn>>

(* No joiner, member or message waits for ever.                             *)
NobodyWaitsInv == DoneAtRest(LAMBDA p : Reaction(p) /\ UNCHANGED lists, LAMBDA e : For(e.message))
=============================================================================
