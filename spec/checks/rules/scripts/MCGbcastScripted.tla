-------------------------- MODULE MCGbcastScripted ---------------------------
(****************************************************************************)
(* Runs of Gbcast that would violate a guarantee if one guard were weaker.  *)
(* See Scripted.                                                            *)
(****************************************************************************)
EXTENDS MCGbcast, Scripted

LargeInSome(p) == script \in {"LeavesOutContact", "SettlesEarly", "TakesFromExcluded", "SettlesUnasked",
                               "SettlesUntaken", "AnnouncesInFlush"}

Cast(p, to, kind) ==
    CASE kind = "gbcast" -> MulticastAlone(p, NextCount(p), to)
      [] kind = "cbcast" -> MulticastAtOnce(p, NextCount(p), to) /\ UNCHANGED closure
      [] OTHER           -> MulticastInOrder(p, NextCount(p), to, kind) /\ UNCHANGED closure

InFlush(action) == action /\ UNCHANGED <<ordering, numbering, closure>>

(* p takes the next packet from q.                                          *)
Hear(p, q) ==
    \/ InFlush(Receive(p, q) \/ ReceiveFlush(p, q) \/ ReceiveReady(p, q))
    \/ /\ ReceiveProposal(p, q) \/ ReceiveOrder(p, q) \/ ReceiveNoted(p, q) \/ ReceiveRelease(p, q)
       /\ UNCHANGED closure
    \/ ReceiveAcknowledgement(p, q) /\ UNCHANGED <<numbering, closure>>
    \/ ReceiveClose(p, q) \/ ReceiveSettle(p, q)
    \/ ReceiveHandover(p, q) \/ ReceiveTaken(p, q) \/ ReceiveAllSettled(p, q)

DeliverAny(p, m) == DeliverAtOnce(p, m) \/ DeliverInOrder(p, m)

Do(x) ==
    CASE x[1] = "Close" -> Close(x[2])
      [] x[1] = "Settle" -> Settle(x[2])
      [] x[1] = "End" -> End(x[2])
      [] x[1] = "InstallNext" -> InstallNext(x[2])
      [] x[1] = "Hear" -> Hear(x[2], x[3])
      [] x[1] = "HandOver" -> HandOver(x[2], x[3])
      [] x[1] = "Cast" -> Cast(x[2], x[3], x[4])
      [] x[1] = "Agree" -> InFlush(Agree(View(2, x[2])))
      [] x[1] = "Crash" -> InFlush(Crash(x[2]))
      [] x[1] = "Acknowledge" -> Acknowledge(x[2]) /\ UNCHANGED <<numbering, closure>>
      [] x[1] = "Forget" -> ForgetNumbers(x[2]) /\ UNCHANGED closure
      [] x[1] = "Forward" -> InFlush(Forward(x[2]))
      [] x[1] = "Confirm" -> InFlush(Confirm(x[2], 2))
      [] x[1] = "Propose" -> \E m \in received[x[2]] : m.id = x[3] /\ Propose(x[2], m) /\ UNCHANGED closure
      [] x[1] = "Note" -> \E m \in received[x[2]] : m.id = x[3] /\ Note(x[2], m) /\ UNCHANGED closure
      [] x[1] = "Order" -> \E m \in received[x[2]] : Order(x[2], m) /\ UNCHANGED closure
      [] x[1] = "Release" -> \E m \in received[x[2]] : Release(x[2], m) /\ UNCHANGED closure
      [] x[1] = "Deliver" -> \E m \in received[x[2]] : DeliverAny(x[2], m) /\ UNCHANGED closure
      [] x[1] = "DeliverRest" -> \E m \in received[x[2]] : DeliverRest(x[2], m)

Exchange(p, q) ==
    <<<<"Hear", p, q>>, <<"Hear", q, p>>>>
Flushes(p, q) ==
    <<<<"Agree", <<p, q>>>>, <<"Forward", p>>, <<"Forward", q>>>> \o Exchange(p, q)
    \o <<<<"Confirm", p>>, <<"Confirm", q>>>> \o Exchange(p, q)
Installs(p, q) ==
    <<<<"InstallNext", p>>, <<"InstallNext", q>>>>
Bids(p, id) ==
    <<<<"Hear", p, id[1]>>, <<"Propose", p, id>>, <<"Hear", id[1], p>>>>
Notes(p, id) ==
    <<<<"Hear", p, id[1]>>, <<"Note", p, id>>, <<"Hear", id[1], p>>>>
Double(action, p) ==
    <<<<action, p>>, <<action, p>>>>
FirstCloses ==
    <<<<"Cast", 1, Process, "gbcast">>, <<"Hear", 2, 1>>, <<"Hear", 3, 1>>>>

(* A second proposal lets a later ABCAST overtake the first at 2.           *)
ProposesTwice ==
    <<<<"Cast", 1, {2, 3}, "abcast">>>> \o Bids(2, <<1, 1>>) \o Bids(3, <<1, 1>>)
    \o <<<<"Order", 1>>, <<"Cast", 3, {2, 3}, "abcast">>>> \o Bids(2, <<3, 1>>) \o <<<<"Order", 3>>,
    <<"Hear", 2, 3>>, <<"Hear", 3, 1>>>> \o Double("Deliver", 3) \o <<<<"Propose", 2, <<1, 1>>>>,
    <<"Deliver", 2>>, <<"Hear", 2, 1>>, <<"Deliver", 2>>, <<"Hear", 1, 2>>>> \o Flushes(2, 3)
    \o Installs(2, 3)

(* 2 numbers its ABCAST after the flush, so 1 orders it without a number.   *)
OrdersAfterFlush ==
    <<<<"Cast", 1, {1, 2}, "abcast">>, <<"Cast", 2, {1, 2}, "abcast">>, <<"Hear", 2, 1>>>>
    \o Bids(1, <<2, 1>>) \o Flushes(1, 2) \o <<<<"Order", 2>>>> \o Double("Deliver", 1)
    \o Double("Deliver", 2) \o Installs(1, 2)

(* A numbered ABCAST waits at 2 for one whose number is lost, and is        *)
(* overtaken there.                                                         *)
BeginsAhead ==
    <<<<"Cast", 1, {1}, "cbcast">>, <<"Cast", 1, {2}, "abcast">>, <<"Cast", 1, {2, 3}, "abcast">>>>
    \o Bids(2, <<1, 2>>) \o Bids(2, <<1, 3>>) \o Bids(3, <<1, 3>>) \o Double("Order", 1)
    \o <<<<"Hear", 3, 1>>, <<"Cast", 2, {2, 3}, "abcast">>>> \o Bids(3, <<2, 1>>)
    \o <<<<"Order", 2>>, <<"Hear", 3, 2>>>> \o Double("Deliver", 3) \o Flushes(2, 3)
    \o <<<<"Deliver", 2>>>> \o Double("Deliver", 2) \o Installs(2, 3)

(* 2 notes a uniform ABCAST whose number it never learns.                   *)
NotesEarly ==
    <<<<"Cast", 1, {1, 2}, "uniform">>>> \o Bids(2, <<1, 1>>) \o <<<<"Note", 2, <<1, 1>>>>,
    <<"Hear", 1, 2>>, <<"Order", 1>>, <<"Release", 1>>, <<"Cast", 3, {1, 2}, "uniform">>>>
    \o Bids(1, <<3, 1>>) \o Bids(2, <<3, 1>>) \o <<<<"Order", 3>>>> \o Notes(1, <<3, 1>>)
    \o Notes(2, <<3, 1>>) \o <<<<"Release", 3>>, <<"Hear", 1, 3>>, <<"Hear", 2, 3>>>>
    \o Double("Deliver", 1) \o Flushes(2, 3) \o Double("Deliver", 2)

(* A message whose cause is lost hides the ABCAST of the survivor.          *)
HiddenByOrphan ==
    <<<<"Cast", 1, {2, 3}, "cbcast">>, <<"Hear", 2, 1>>, <<"Deliver", 2>>,
    <<"Cast", 2, {3}, "abcast">>, <<"Hear", 3, 2>>, <<"Cast", 3, {3}, "abcast">>,
    <<"Agree", <<3>>>>, <<"Forward", 3>>, <<"Confirm", 3>>, <<"InstallNext", 3>>>>

(* 2 delivers a GBCAST of view 2 in view 1.                                 *)
GbcastBeforeView ==
    Flushes(1, 2) \o <<<<"InstallNext", 1>>, <<"Cast", 1, {1, 2}, "gbcast">>, <<"Hear", 2, 1>>,
    <<"End", 2>>>>

(* 1 ends the epoch before the flush has brought it a CBCAST.               *)
EndsDuringFlush ==
    <<<<"Cast", 2, {1, 2}, "cbcast">>, <<"Cast", 1, {1, 2}, "gbcast">>, <<"Hear", 2, 1>>,
    <<"Agree", <<1, 2>>>>, <<"Forward", 1>>, <<"Forward", 2>>, <<"End", 1>>, <<"End", 2>>>>

(* An ABCAST that waits at 2 for a ready CBCAST is overtaken there.         *)
RestBeforeCbcast ==
    <<<<"Cast", 3, {2}, "cbcast">>, <<"Cast", 3, {2, 3}, "abcast">>,
    <<"Cast", 1, {2, 3}, "abcast">>, <<"Cast", 1, {2, 3}, "abcast">>, <<"Hear", 2, 3>>,
    <<"Hear", 2, 3>>, <<"Hear", 2, 1>>, <<"Hear", 2, 1>>, <<"Hear", 3, 1>>, <<"Hear", 3, 1>>>>
    \o FirstCloses \o <<<<"Close", 2>>, <<"Close", 3>>>> \o Exchange(2, 3) \o <<<<"Hear", 1, 2>>,
    <<"Hear", 1, 3>>, <<"Settle", 1>>, <<"Settle", 2>>, <<"Settle", 3>>>> \o Exchange(2, 3)
    \o <<<<"Hear", 2, 1>>, <<"Hear", 3, 1>>>> \o Double("DeliverRest", 3)
    \o <<<<"DeliverRest", 3>>>> \o Double("DeliverRest", 2) \o <<<<"Deliver", 2>>,
    <<"DeliverRest", 2>>, <<"End", 2>>, <<"End", 3>>>> \o Flushes(2, 3) \o Installs(2, 3)

(* 2 hands over only to 1, while its CBCAST is on the way to 3.             *)
LeavesOutContact ==
    <<<<"Cast", 2, Process, "cbcast">>>> \o FirstCloses \o <<<<"Hear", 1, 2>>, <<"Hear", 1, 2>>,
    <<"Hear", 1, 3>>, <<"HandOver", 3, {}>>, <<"HandOver", 2, {1}>>>> \o Exchange(1, 2)
    \o <<<<"Settle", 1>>, <<"Settle", 2>>, <<"Settle", 3>>, <<"Hear", 1, 2>>, <<"Hear", 1, 3>>,
    <<"Deliver", 1>>, <<"End", 1>>, <<"Hear", 3, 1>>, <<"End", 3>>>>

(* 2 settles, and then multicasts.                                          *)
SettlesEarly ==
    <<<<"Settle", 2>>, <<"Hear", 1, 2>>, <<"Cast", 2, {2, 3}, "cbcast">>>> \o FirstCloses
    \o <<<<"Hear", 1, 2>>, <<"Hear", 1, 3>>, <<"HandOver", 3, {}>>, <<"Settle", 3>>,
    <<"Hear", 1, 3>>, <<"Settle", 1>>, <<"End", 1>>, <<"Hear", 2, 1>>, <<"Hear", 3, 1>>,
    <<"End", 2>>, <<"End", 3>>>>

(* 1 takes a GBCAST from the excluded member after the flush.               *)
TakesFromExcluded ==
    <<<<"Cast", 3, Process, "gbcast">>>> \o Flushes(1, 2) \o <<<<"Hear", 1, 3>>, <<"End", 1>>>>
    \o Installs(1, 2)

(* 2 settles before 3 has taken its CBCAST. `takings` has the replies that  *)
(* reach 1.                                                                 *)
SettlesAfter(takings) ==
    <<<<"Cast", 2, {2, 3}, "cbcast">>>> \o FirstCloses \o takings
    \o <<<<"HandOver", 3, {}>>, <<"HandOver", 2, {3}>>, <<"Settle", 1>>, <<"Settle", 2>>, <<"Settle", 3>>,
    <<"Hear", 1, 2>>, <<"Hear", 1, 3>>, <<"End", 1>>, <<"Hear", 2, 1>>, <<"Hear", 3, 1>>,
    <<"End", 2>>, <<"End", 3>>>>

(* The gatherer ends the epoch by a flush, and tells the excluded member    *)
(* that all have settled.                                                   *)
AnnouncesInFlush ==
    <<<<"Cast", 2, {2, 3}, "cbcast">>>> \o FirstCloses \o <<<<"Hear", 1, 2>>>> \o Flushes(1, 2)
    \o <<<<"End", 1>>, <<"End", 2>>, <<"Hear", 3, 1>>, <<"End", 3>>>>

(* 2 delivers a CBCAST whose cause is for 3 alone, and has reached nobody.  *)
CauseLeftBehind ==
    <<<<"Cast", 1, {3}, "cbcast">>, <<"Cast", 1, {2, 3}, "cbcast">>, <<"Hear", 2, 1>>, <<"Deliver", 2>>>>
    \o Flushes(2, 3) \o Installs(2, 3)

(* 1 numbers its ABCAST before 3 has proposed, and 3 delivers a later one.  *)
OrdersEarly ==
    <<<<"Cast", 1, {2, 3}, "abcast">>>> \o Bids(2, <<1, 1>>) \o <<<<"Order", 1>>, <<"Cast", 3, {2, 3}, "abcast">>>>
    \o Bids(2, <<3, 1>>) \o <<<<"Order", 3>>, <<"Deliver", 3>>, <<"Hear", 3, 1>>, <<"Hear", 3, 1>>, <<"Deliver", 3>>,
    <<"Hear", 2, 1>>, <<"Hear", 2, 3>>>> \o Double("Deliver", 2) \o Flushes(2, 3) \o Installs(2, 3)

(* A numbered ABCAST overtakes one for which 2 has proposed a smaller       *)
(* number.                                                                  *)
OvertakesProposed ==
    <<<<"Cast", 1, {2, 3}, "abcast">>>> \o Bids(2, <<1, 1>>) \o Bids(3, <<1, 1>>)
    \o <<<<"Order", 1>>, <<"Cast", 3, {2, 3}, "abcast">>>> \o Bids(2, <<3, 1>>)
    \o <<<<"Order", 3>>, <<"Hear", 2, 3>>, <<"Deliver", 2>>, <<"Hear", 2, 1>>, <<"Deliver", 2>>, <<"Hear", 3, 1>>>>
    \o Double("Deliver", 3) \o Flushes(2, 3) \o Installs(2, 3)

(* 3 delivers its ABCAST before the flush has brought it an earlier one.    *)
DeliversDuringFlush ==
    <<<<"Cast", 2, {2, 3}, "abcast">>, <<"Cast", 3, {2, 3}, "abcast">>, <<"Agree", <<2, 3>>>>, <<"Forward", 2>>,
    <<"Forward", 3>>, <<"Deliver", 3>>>> \o Exchange(2, 3) \o Exchange(2, 3) \o <<<<"Confirm", 2>>, <<"Confirm", 3>>>>
    \o Exchange(2, 3) \o Double("Deliver", 2) \o <<<<"Deliver", 3>>>> \o Installs(2, 3)

(* After a flush, an ABCAST that waits at 2 for a ready CBCAST is overtaken *)
(* there.                                                                   *)
FlushedBeforeCbcast ==
    <<<<"Cast", 3, {2}, "cbcast">>, <<"Cast", 3, {2, 3}, "abcast">>,
    <<"Cast", 1, {2, 3}, "abcast">>, <<"Cast", 1, {2, 3}, "abcast">>, <<"Hear", 2, 3>>,
    <<"Hear", 2, 3>>, <<"Hear", 2, 1>>, <<"Hear", 2, 1>>>> \o Flushes(2, 3) \o Double("Deliver", 3)
    \o <<<<"Deliver", 3>>>> \o Double("Deliver", 2) \o Double("Deliver", 2) \o Installs(2, 3)

(* A correct run, for comparison.                                           *)
Completes ==
    <<<<"Cast", 1, {1, 2}, "abcast">>, <<"Cast", 2, {1, 2}, "gbcast">>>> \o Exchange(1, 2)
    \o Flushes(1, 2) \o <<<<"Deliver", 1>>, <<"Deliver", 2>>, <<"End", 1>>, <<"End", 2>>>>
    \o Installs(1, 2)

Scripts ==
    [ProposesTwice |-> ProposesTwice,
     OrdersAfterFlush |-> OrdersAfterFlush,
     BeginsAhead |-> BeginsAhead,
     NotesEarly |-> NotesEarly,
     HiddenByOrphan |-> HiddenByOrphan,
     GbcastBeforeView |-> GbcastBeforeView,
     EndsDuringFlush |-> EndsDuringFlush,
     RestBeforeCbcast |-> RestBeforeCbcast,
     LeavesOutContact |-> LeavesOutContact,
     SettlesEarly |-> SettlesEarly,
     TakesFromExcluded |-> TakesFromExcluded,
     SettlesUnasked |-> SettlesAfter(<<>>),
     SettlesUntaken |-> SettlesAfter(<<<<"Hear", 1, 2>>, <<"Hear", 1, 3>>>>),
     AnnouncesInFlush |-> AnnouncesInFlush,
     CauseLeftBehind |-> CauseLeftBehind,
     OrdersEarly |-> OrdersEarly,
     OvertakesProposed |-> OvertakesProposed,
     DeliversDuringFlush |-> DeliversDuringFlush,
     FlushedBeforeCbcast |-> FlushedBeforeCbcast,
     Completes |-> Completes]

(* One script needs six members. A CBCAST of 5 names the number of the      *)
(* ABCAST of 6, and is piggybacked by way of 4 and 3. It reaches 1 after    *)
(* the Flush of 1, and 3 forgets it before its own. So of the survivors,    *)
(* only 1 knows the number.                                                 *)
Six         == <<1, 2, 3, 4, 5, 6>>
AllExchange == Exchange(1, 2) \o Exchange(1, 3) \o Exchange(2, 3)

ForgetsNumber ==
    <<<<"Cast", 1, {1, 2}, "abcast">>, <<"Hear", 2, 1>>, <<"Cast", 6, {1, 2, 4, 5}, "abcast">>>>
    \o Bids(1, <<6, 1>>) \o Bids(2, <<6, 1>>) \o Bids(4, <<6, 1>>) \o Bids(5, <<6, 1>>)
    \o <<<<"Order", 6>>, <<"Hear", 5, 6>>, <<"Deliver", 5>>, <<"Cast", 5, {4}, "cbcast">>, <<"Hear", 4, 5>>,
    <<"Cast", 4, {3}, "cbcast">>, <<"Hear", 3, 4>>, <<"Deliver", 3>>, <<"Cast", 3, {1}, "cbcast">>,
    <<"Hear", 4, 6>>, <<"Deliver", 4>>, <<"Deliver", 4>>, <<"Acknowledge", 4>>, <<"Hear", 3, 4>>, <<"Forget", 3>>,
    <<"Agree", <<1, 2, 3>>>>, <<"Forward", 1>>, <<"Hear", 1, 3>>, <<"Deliver", 1>>, <<"Forward", 2>>, <<"Forward", 3>>>>
    \o AllExchange \o <<<<"Confirm", 1>>, <<"Confirm", 2>>, <<"Confirm", 3>>>> \o AllExchange
    \o Double("Deliver", 1) \o Double("Deliver", 2) \o Installs(1, 2)

ScriptsOfSix == [ForgetsNumber |-> ForgetsNumber]

ScriptedSpec ==
    /\ Init /\ ChooseScript(Scripts)
    /\ [][FollowScript(Scripts, Do) /\ lists' = WithHeld(lists, received')]_<<all, script, played>>

SometimesAllSettledInv == \A p \in Process : ~ AllSettled(p)
SometimesSecondViewInv == \A p \in Process : current[p] < 2
=============================================================================
