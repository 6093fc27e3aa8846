------------------------- MODULE MCGbcastSituations --------------------------
(****************************************************************************)
(* Multicasts and view changes come to an end, and all is delivered and     *)
(* freed, after situations that random runs hardly reach. See Situations.   *)
(* The formulas for that are those of MCGbcastRandom.                       *)
(****************************************************************************)
EXTENDS MCGbcastScripted, MCGbcastRandom, Situations

LargeSituation(p) == script \in {"LargeView", "LargeEpoch", "EarlySettle", "HandsOverToOutsider"}

Gbcast(p, to) == <<<<"Cast", p, to, "gbcast">>>>

(* One multicast of each kind but GBCAST, which would complete the others.  *)
AllKinds == <<<<"Cast", 1, {1, 2}, "uniform">>, <<"Cast", 2, {2, 3}, "abcast">>, <<"Cast", 3, {1}, "cbcast">>>>

(* The clock of 3 is ahead. So the first ABCAST of 1 gets a greater number  *)
(* than 2 proposes for the second.                                          *)
ClockIsAhead ==
    [i \in 1..3 |-> <<"Cast", 3, {3}, "abcast">>]
    \o <<<<"Cast", 1, {2, 3}, "abcast">>, <<"Cast", 1, {2}, "cbcast">>, <<"Cast", 1, {2}, "abcast">>>>
    \o Bids(2, <<1, 1>>) \o <<<<"Hear", 2, 1>>>> \o Bids(2, <<1, 3>>)

(* 1 holds a copy of an ABCAST of 3, which waits at 2 behind one of 1.      *)
HoldsCopy ==
    <<<<"Cast", 1, {1}, "cbcast">>, <<"Cast", 1, {2}, "abcast">>, <<"Cast", 3, {2}, "abcast">>>>
    \o Bids(2, <<1, 2>>) \o <<<<"Hear", 2, 3>>, <<"Cast", 2, {1}, "cbcast">>, <<"Hear", 1, 2>>>>

(* 2 hears that 1 has delivered a message of view 2 before it installs the  *)
(* view.                                                                    *)
EarlyReport ==
    Flushes(1, 2) \o <<<<"InstallNext", 1>>, <<"Cast", 1, {1, 2}, "cbcast">>, <<"Acknowledge", 1>>,
    <<"Hear", 2, 1>>, <<"Hear", 2, 1>>>>

FirstEndsEpoch(to) ==
    Flushes(1, 2) \o Installs(1, 2) \o Gbcast(1, to) \o <<<<"Hear", 2, 1>>, <<"Close", 2>>, <<"Hear", 1, 2>>,
    <<"Settle", 1>>, <<"Settle", 2>>>> \o Exchange(1, 2) \o <<<<"End", 1>>>>

(* 1 closes the next epoch before 2 has ended this one.                     *)
EarlyEpoch == FirstEndsEpoch({1, 2}) \o Gbcast(1, {1, 2}) \o <<<<"Hear", 2, 1>>>>

(* 2 forgets a GBCAST that is not for it before it has ended the epoch.     *)
ForgetsGbcast ==
    FirstEndsEpoch({1}) \o <<<<"Cast", 1, {1}, "cbcast">>, <<"Acknowledge", 1>>, <<"Hear", 2, 1>>, <<"Forget", 2>>>>

(* 1 closes an epoch of view 2 while 2 is in view 1, before or after the    *)
(* end of its epoch there.                                                  *)
EarlyView(ending) ==
    Gbcast(1, {1, 2}) \o <<<<"Hear", 2, 1>>>> \o Flushes(1, 2) \o ending \o <<<<"End", 1>>, <<"InstallNext", 1>>>>
    \o Gbcast(1, {1, 2}) \o <<<<"Hear", 2, 1>>>>

(* 2 settles in view 2 while the gatherer is in view 1.                     *)
EarlySettle ==
    Gbcast(2, {1, 2}) \o <<<<"Hear", 1, 2>>, <<"Hear", 2, 1>>>> \o Flushes(1, 2) \o <<<<"End", 2>>, <<"InstallNext", 2>>>>
    \o Gbcast(2, {1, 2}) \o Exchange(1, 2) \o <<<<"Settle", 2>>, <<"Hear", 1, 2>>>>

(* The protocol refuses the last step, which would wait for a crashed       *)
(* process.                                                                 *)
HandsOverToOutsider ==
    <<<<"Crash", 3>>>> \o Flushes(1, 2) \o Installs(1, 2) \o Gbcast(1, {1, 2})
    \o <<<<"Hear", 2, 1>>, <<"HandOver", 2, {1, 3}>>>>

Situation ==
    [AllKinds            |-> AllKinds,
     LargeView           |-> AllKinds,
     ViewChange          |-> AllKinds \o <<<<"Crash", 3>>>>,
     SmallEpoch          |-> AllKinds \o Gbcast(3, Process),
     LargeEpoch          |-> AllKinds \o Gbcast(3, Process),
     UniformToOthers     |-> <<<<"Cast", 1, {2, 3}, "uniform">>>>,
     AfterEpoch          |-> FirstEndsEpoch({1, 2}) \o <<<<"End", 2>>, <<"Cast", 2, {1, 2}, "cbcast">>>>,
     TwoGbcasts          |-> Flushes(2, 1) \o Installs(1, 2) \o Gbcast(1, {1, 2}) \o Gbcast(2, {1, 2}),
     ForgetsGbcast       |-> ForgetsGbcast,
     ClockIsAhead        |-> ClockIsAhead,
     HoldsCopy           |-> HoldsCopy,
     EarlyReport         |-> EarlyReport,
     EarlyEpoch          |-> EarlyEpoch,
     EarlyViewBeforeEnd  |-> EarlyView(<<>>),
     EarlyViewAfterEnd   |-> EarlyView(<<<<"End", 2>>>>),
     EarlySettle         |-> EarlySettle,
     HandsOverToOutsider |-> HandsOverToOutsider]

Act(x) ==
    /\ Do(x)
    /\ lists' = IF x[1] = "Cast" THEN lists \cup {[id |-> <<x[2], NextCount(x[2])>>, to |-> x[3]]} ELSE lists

SituationsNext ==
    \/ FollowScript(Situation, Act)
    \/ Continues(Situation, Outside(Notice), all)
    \/ \E p \in Process : Continues(Situation, Inside(p), all)

SituationsSpec == Init /\ ChooseScript(Situation) /\ [][SituationsNext]_<<all, script, played>>

(* Quiescence. Without new multicasts and faults, the members stop sending. *)
(* No correct run comes near this length.                                   *)
QuiescenceInv == played < 100
=============================================================================
