------------------------- MODULE MCGbcastSituations --------------------------
(****************************************************************************)
(* Multicasts and view changes come to an end, and all is delivered and     *)
(* freed, after situations that random runs hardly reach. See Situations.   *)
(* The formulas for that are those of MCGbcastRandom.                       *)
(****************************************************************************)
EXTENDS MCGbcastScripted, MCGbcastRandom, Situations

LargeSituation(p) == script \in {"LargeView", "LargeEpoch", "EarlySettle", "HandsOverToOutsider", "TellsForever"}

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

(* The epoch ends while a uniform ABCAST is noted, but not released.        *)
HasNumber  == <<<<"Cast", 1, {1, 2}, "uniform">>>> \o Bids(2, <<1, 1>>) \o <<<<"Order", 1>>>>
NotedAtEnd == Flushes(1, 2) \o Installs(1, 2) \o HasNumber \o Notes(2, <<1, 1>>) \o Gbcast(1, {1, 2})

(* 2 forgets a GBCAST that is not for it, and misses the Settle of 3. So it *)
(* installs the next view without ending the epoch.                         *)
LeavesOpenEpoch ==
    Gbcast(1, {1}) \o <<<<"Hear", 2, 1>>, <<"Hear", 3, 1>>, <<"Close", 2>>, <<"Close", 3>>>> \o Exchange(2, 3)
    \o <<<<"Hear", 1, 2>>, <<"Hear", 1, 3>>, <<"Settle", 1>>, <<"Settle", 2>>, <<"Settle", 3>>, <<"Hear", 1, 2>>,
         <<"Hear", 1, 3>>, <<"End", 1>>, <<"Cast", 1, {1}, "cbcast">>, <<"Acknowledge", 1>>, <<"Forget", 1>>,
         <<"Hear", 2, 1>>, <<"Hear", 2, 1>>, <<"Forget", 2>>, <<"Crash", 3>>>> \o Flushes(1, 2)

(* Fairness only makes a member take some step. So one that could repeat a  *)
(* step without end might never do the rest. The protocol refuses these     *)
(* repetitions.                                                             *)
StepsMax      == 100
Forever(step) == [i \in 1..StepsMax |-> step]
NotesForever  == HasNumber \o <<<<"Hear", 2, 1>>>> \o Forever(<<"Note", 2, <<1, 1>>>>)
TellsForever ==
    <<<<"Cast", 1, {2}, "cbcast">>, <<"Hear", 2, 1>>, <<"Deliver", 2>>, <<"Tell", 2, 1>>, <<"IsTold", 1, 2>>,
    <<"Forget", 1>>>> \o Forever(<<"Tell", 1, 3>>)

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
     NotedAtEnd          |-> NotedAtEnd,
     LeavesOpenEpoch     |-> LeavesOpenEpoch,
     NotesForever        |-> NotesForever,
     TellsForever        |-> TellsForever,
     HandsOverToOutsider |-> HandsOverToOutsider]

Act(x) ==
    /\ CASE x[1] = "Tell"   -> TellStability(x[2], x[3]) /\ UNCHANGED <<numbering, closure>>
         [] x[1] = "IsTold" -> ReceiveStability(x[2], x[3]) /\ UNCHANGED <<numbering, closure>>
         [] OTHER           -> Do(x)
    /\ lists' = IF x[1] = "Cast" THEN lists \cup {[id |-> <<x[2], NextCount(x[2])>>, to |-> x[3]]} ELSE lists

SituationsNext ==
    \/ FollowScript(Situation, Act)
    \/ Continues(Situation, Outside(Notice), all)
    \/ \E p \in Process : Continues(Situation, Inside(p), all)

SituationsSpec == Init /\ ChooseScript(Situation) /\ [][SituationsNext]_<<all, script, played>>

(* Quiescence. Without new multicasts and faults, the members stop sending. *)
(* No correct run comes near this length.                                   *)
QuiescenceInv == played < StepsMax

(* In the end they also keep no marks, so memory does not grow with the     *)
(* number of GBCASTs or of views.                                           *)
MarksFreedInv ==
    IsIdle => \A p \in Members(LastView) : flushes[p] = {} /\ readies[p] = {} /\ closes[p] = {} /\ settles[p] = {}
=============================================================================
