------------------------- MODULE MCSiteViewsScripted -------------------------
(****************************************************************************)
(* Runs of SiteViews that would violate a guarantee if one guard were       *)
(* weaker. See Scripted.                                                    *)
(****************************************************************************)
EXTENDS SiteViews, Scripted

(* All sites have persistent state. Site 7 is a later incarnation of site   *)
(* 6, and process 8 is on site 3. An operator acts in one script only, and  *)
(* in one only site 1 votes.                                                *)
Three          == <<1, 2, 3>>
OnThird        == [p \in {8} |-> 3]
Always(s)      == TRUE
SixthBefore(t) == IF t = 7 THEN {6} ELSE {}
Evicted        == IF script = "OverrulesTheLiving" THEN crashed ELSE {}
Voting(view)   == IF script = "WitnessCommitsTwice" THEN Sites(view) \cap {1} ELSE Sites(view)

OneSiteAMachineInv == \A v \in decided : \A t \in Sites(v) : Earlier(t) \cap Sites(v) = {}

Do(x) ==
    CASE x[1] = "TakeOver" -> TakeOver(x[2])
      [] x[1] = "Reconsider" -> Reconsider(x[2])
      [] x[1] = "Commit" -> Commit(x[2])
      [] x[1] = "Crash" -> Crash(x[2])
      [] x[1] = "Forget" -> Forget(x[2])
      [] x[1] = "Overrule" -> Overrule(x[2])
      [] x[1] = "Suspect" -> Suspect(x[2], x[3])
      [] x[1] = "Trust" -> Trust(x[2], x[3])
      [] x[1] = "Respond" -> Respond(x[2], x[3])
      [] x[1] = "ReceiveResponse" -> ReceiveResponse(x[2], x[3])
      [] x[1] = "Acknowledge" -> Acknowledge(x[2], x[3])
      [] x[1] = "ReceiveAcknowledgement" -> ReceiveAcknowledgement(x[2], x[3])
      [] x[1] = "Refuse" -> Refuse(x[2], x[3])
      [] x[1] = "ReceiveRefusal" -> ReceiveRefusal(x[2], x[3])
      [] x[1] = "ReceiveReport" -> ReceiveReport(x[2], x[3])
      [] x[1] = "Install" -> Install(x[2], x[3])
      [] x[1] = "Cease" -> Cease(x[2], x[3])
      [] x[1] = "Lose" -> Lose(x[2], x[3])
      [] x[1] = "Dismiss" -> Dismiss(x[2], x[3])
      [] x[1] = "Summon" -> Summon(x[2], x[3])
      [] x[1] = "Testify" -> Testify(x[2], x[3])
      [] x[1] = "Propose" -> \E view \in Proposals(x[2]) : Propose(x[2], view)
      [] x[1] = "Join" -> Ask(x[2], Join(x[3]))
      [] x[1] = "Start" -> Ask(x[2], Start(x[3]))

Usurps(s, Q) ==
    <<<<"Suspect", s, Q>>, <<"TakeOver", s>>>>
Polls(s, q) ==
    <<<<"Respond", q, s>>, <<"ReceiveResponse", s, q>>>>
GetsVote(s, q) ==
    <<<<"Acknowledge", q, s>>, <<"ReceiveAcknowledgement", s, q>>>>
Decides(s, q) ==
    <<<<"Propose", s>>>> \o GetsVote(s, q) \o <<<<"Commit", s>>>>
SecondView ==
    Decides(1, 2) \o <<<<"Install", 1, 1>>, <<"Install", 2, 1>>>>
ThirdDecidesWith(q) ==
    Usurps(3, {1, 2}) \o <<<<"Trust", 3, {q}>>>> \o Polls(3, q) \o Decides(3, q)

(* 1 answers a rival before it installs what it has committed.              *)
AnswersAfterCommit ==
    <<<<"Join", 1, 4>>>> \o Decides(1, 3) \o Usurps(2, {1}) \o Polls(2, 1) \o Decides(2, 3)

(* 1 shuts down at that point, and its witness answers the rival.           *)
CeasesAfterCommit ==
    <<<<"Join", 1, 4>>, <<"Suspect", 1, {2}>>>> \o Decides(1, 3) \o <<<<"Install", 3, 1>>,
    <<"Install", 4, 1>>>> \o Usurps(3, {1}) \o Polls(3, 4) \o Decides(3, 4) \o <<<<"Cease", 1, 3>>>>
    \o Usurps(2, {1}) \o <<<<"Summon", 2, 1>>, <<"Testify", 1, 2>>, <<"ReceiveResponse", 2, 1>>,
    <<"Propose", 2>>, <<"Summon", 2, 1>>, <<"Testify", 1, 2>>, <<"ReceiveAcknowledgement", 2, 1>>,
    <<"Commit", 2>>>>

(* The witness 3 takes view 2 from a packet, and then installs view 3.      *)
WitnessInstalls ==
    <<<<"Crash", 3>>, <<"Join", 1, 4>>>> \o SecondView \o <<<<"Join", 1, 5>>, <<"Propose", 1>>,
    <<"Summon", 1, 3>>, <<"Testify", 3, 1>>, <<"ReceiveAcknowledgement", 1, 3>>>> \o GetsVote(1, 2)
    \o <<<<"Commit", 1>>, <<"Install", 1, 1>>, <<"Join", 1, 6>>, <<"Propose", 1>>,
    <<"Summon", 1, 3>>, <<"Install", 3, 1>>>>

(* The witness of the only voter commits a view, which it does not install, *)
(* and then another one.                                                    *)
WitnessCommitsTwice ==
    <<<<"Crash", 1>>, <<"Suspect", 1, {2}>>, <<"Propose", 1>>, <<"Commit", 1>>,
    <<"Trust", 1, {2}>>, <<"Reconsider", 1>>, <<"Propose", 1>>, <<"Commit", 1>>>>

(* An excluded site joins again.                                            *)
JoinsTwice ==
    <<<<"Suspect", 1, {3}>>>> \o SecondView \o <<<<"Join", 1, 3>>>> \o Decides(1, 2)

(* The request of an incarnation arrives after the next one has joined.     *)
EarlierJoins ==
    <<<<"Crash", 6>>, <<"Join", 1, 7>>>> \o SecondView \o <<<<"Install", 7, 1>>, <<"Join", 1, 6>>,
    <<"Propose", 1>>>> \o GetsVote(1, 2) \o GetsVote(1, 7) \o <<<<"Commit", 1>>>>

(* 1 forgets view 2, which 3 lacks.                                         *)
ForgetsEarly ==
    <<<<"Join", 1, 4>>>> \o SecondView \o <<<<"Install", 4, 1>>, <<"Join", 1, 5>>,
    <<"Propose", 1>>>> \o GetsVote(1, 2) \o GetsVote(1, 4) \o <<<<"Commit", 1>>,
    <<"Install", 1, 1>>, <<"Forget", 1>>, <<"Forget", 1>>, <<"Join", 1, 6>>, <<"Propose", 1>>,
    <<"Install", 3, 1>>>>

(* The start of a process stays wanted when its site is excluded.           *)
StartsOnExcluded ==
    <<<<"Start", 3, 8>>, <<"ReceiveReport", 1, 3>>, <<"Suspect", 1, {3}>>>> \o SecondView
    \o Decides(1, 2)

(* The correct run, for comparison.                                         *)
StartsOnMember ==
    <<<<"Start", 3, 8>>, <<"ReceiveReport", 1, 3>>>> \o SecondView

(* Only 3 is evicted, but 1 and 2 overrule each other.                      *)
OverrulesTheLiving ==
    <<<<"Crash", 3>>, <<"Suspect", 1, {2, 3}>>, <<"Propose", 1>>, <<"Overrule", 1>>,
    <<"Commit", 1>>, <<"Install", 1, 1>>>> \o Usurps(2, {1, 3}) \o <<<<"Overrule", 2>>,
    <<"Propose", 2>>, <<"Overrule", 2>>, <<"Commit", 2>>, <<"Install", 2, 2>>>>

(* A late refusal takes 1 back from ballot 3 to ballot 2.                   *)
OldRefusal ==
    <<<<"Join", 1, 4>>, <<"Propose", 1>>>> \o Usurps(2, {1}) \o <<<<"Refuse", 2, 1>>>>
    \o Polls(2, 1) \o <<<<"Propose", 2>>>> \o ThirdDecidesWith(1) \o <<<<"ReceiveRefusal", 1, 2>>>>
    \o GetsVote(2, 1) \o <<<<"Commit", 2>>>>

(* A late interrogation does the same.                                      *)
OldInterrogation ==
    Usurps(2, {1}) \o Polls(2, 3) \o <<<<"Propose", 2>>>> \o ThirdDecidesWith(1)
    \o <<<<"Respond", 1, 2>>>> \o GetsVote(2, 1) \o <<<<"Commit", 2>>>>

(* 2 counts a late response as an acknowledgement.                          *)
ResponseAsVote ==
    Usurps(2, {1}) \o <<<<"Respond", 1, 2>>>> \o Polls(2, 3) \o <<<<"Propose", 2>>,
    <<"ReceiveResponse", 2, 1>>, <<"Commit", 2>>>> \o ThirdDecidesWith(1)

(* A response to ballot 2 counts for ballot 5, and hides ballot 3.          *)
OldResponse ==
    Usurps(2, {1}) \o <<<<"Respond", 1, 2>>>> \o ThirdDecidesWith(1) \o <<<<"Respond", 2, 3>>>>
    \o Usurps(2, {3}) \o <<<<"Trust", 2, {3}>>, <<"ReceiveResponse", 2, 1>>>> \o Decides(2, 1)

(* An acknowledgement of ballot 1 counts for ballot 4, and hides ballot 2.  *)
OldAcknowledgement ==
    <<<<"Join", 1, 4>>, <<"Propose", 1>>, <<"Acknowledge", 3, 1>>>> \o Usurps(2, {1}) \o Polls(2, 1)
    \o Decides(2, 3) \o Usurps(1, {2}) \o <<<<"ReceiveAcknowledgement", 1, 3>>>> \o Decides(1, 3)

(* 2 repeats what 1 has committed, and 3 takes that for void.               *)
VoidsRepeated ==
    <<<<"Join", 1, 4>>>> \o Decides(1, 3) \o Usurps(2, {1}) \o Polls(2, 3) \o <<<<"Propose", 2>>>>
    \o ThirdDecidesWith(2)

(* A correct run, in which 3 may install two views from one Commit.         *)
TwoViewsBehind ==
    <<<<"Start", 1, 8>>>> \o SecondView \o <<<<"Join", 1, 4>>>> \o Decides(1, 2) \o <<<<"Install", 3, 1>>, <<"Install", 3, 1>>>>

(* 1 has excluded 3 and forgotten view 2. Site 2 takes view 3 from it, and  *)
(* must still have view 2 to show to 3.                                     *)
DecidesWithJoiners ==
    <<<<"Propose", 1>>>> \o GetsVote(1, 4) \o GetsVote(1, 5)
    \o <<<<"Commit", 1>>, <<"Install", 1, 1>>, <<"Install", 4, 1>>, <<"Install", 5, 1>>>>
ShowsForgottenView ==
    <<<<"Join", 1, 4>>, <<"Join", 1, 5>>>> \o SecondView
    \o <<<<"Install", 4, 1>>, <<"Install", 5, 1>>, <<"Start", 1, 8>>>>
    \o DecidesWithJoiners \o <<<<"Suspect", 1, {3}>>>> \o DecidesWithJoiners
    \o <<<<"Forget", 1>>, <<"Forget", 1>>, <<"Join", 1, 6>>, <<"Propose", 1>>, <<"Install", 2, 1>>>>
    \o Usurps(2, {1}) \o <<<<"Install", 3, 2>>>>

(* s asks the witness 3 for a promise, or for a vote.                       *)
PollsWitness(s) ==
    <<<<"Summon", s, 3>>, <<"Testify", 3, s>>, <<"ReceiveResponse", s, 3>>>>

GetsWitnessVote(s) ==
    <<<<"Summon", s, 3>>, <<"Testify", 3, s>>, <<"ReceiveAcknowledgement", s, 3>>>>

SecondDecidesWithWitness ==
    Usurps(2, {1}) \o PollsWitness(2) \o <<<<"Propose", 2>>>> \o GetsWitnessVote(2) \o <<<<"Commit", 2>>>>

FirstProposes == <<<<"Crash", 3>>, <<"Join", 1, 4>>, <<"Propose", 1>>>>

(* The witness does not tell 2 what it has accepted from 1.                 *)
WitnessForgetsVote ==
    FirstProposes \o GetsWitnessVote(1) \o <<<<"Commit", 1>>>> \o SecondDecidesWithWitness

(* It accepts from 1 after its promise to 2, at the first or the second     *)
(* request.                                                                 *)
WitnessBreaksPromise ==
    FirstProposes \o SecondDecidesWithWitness \o <<<<"Summon", 1, 3>>, <<"Testify", 3, 1>>>>
    \o GetsWitnessVote(1) \o <<<<"Commit", 1>>>>

(* It takes a late proposal of view 2 for one of view 3.                    *)
WitnessAcceptsOld ==
    FirstProposes \o <<<<"Summon", 1, 3>>>> \o GetsVote(1, 2) \o <<<<"Commit", 1>>, <<"Install", 1, 1>>,
    <<"Install", 2, 1>>, <<"Install", 4, 1>>, <<"Join", 1, 5>>, <<"Propose", 1>>, <<"Summon", 1, 3>>,
    <<"Testify", 3, 1>>, <<"Testify", 3, 1>>>> \o Usurps(2, {1}) \o Polls(2, 4) \o PollsWitness(2)
    \o <<<<"Propose", 2>>>> \o GetsVote(2, 4) \o GetsWitnessVote(2) \o <<<<"Commit", 2>>, <<"Install", 2, 2>>>>

Scripts ==
    [AnswersAfterCommit |-> AnswersAfterCommit,
     CeasesAfterCommit |-> CeasesAfterCommit,
     WitnessInstalls |-> WitnessInstalls,
     WitnessCommitsTwice |-> WitnessCommitsTwice,
     JoinsTwice |-> JoinsTwice,
     EarlierJoins |-> EarlierJoins,
     ForgetsEarly |-> ForgetsEarly,
     StartsOnExcluded |-> StartsOnExcluded,
     StartsOnMember |-> StartsOnMember,
     OverrulesTheLiving |-> OverrulesTheLiving,
     OldRefusal |-> OldRefusal,
     OldInterrogation |-> OldInterrogation,
     ResponseAsVote |-> ResponseAsVote,
     OldResponse |-> OldResponse,
     OldAcknowledgement |-> OldAcknowledgement,
     VoidsRepeated |-> VoidsRepeated,
     TwoViewsBehind |-> TwoViewsBehind,
     ShowsForgottenView |-> ShowsForgottenView,
     WitnessForgetsVote |-> WitnessForgetsVote,
     WitnessBreaksPromise |-> WitnessBreaksPromise,
     WitnessAcceptsOld |-> WitnessAcceptsOld]

ScriptedSpec ==
    /\ SiteViewsInit /\ ChooseScript(Scripts)
    /\ [][FollowScript(Scripts, Do)]_<<vars, script, played>>

SometimesFifthBallotInv == \A s \in Site : promised[s] < 5
=============================================================================
