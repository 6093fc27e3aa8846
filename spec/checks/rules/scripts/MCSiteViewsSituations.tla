------------------------ MODULE MCSiteViewsSituations ------------------------
(****************************************************************************)
(* The view becomes accurate, after situations that random runs hardly      *)
(* reach. See Situations. After the script, the failure detectors are       *)
(* right.                                                                   *)
(*                                                                          *)
(* There are four founders and the joiner 5. Process 8 is on site 3, and    *)
(* process 9 on site 1.                                                     *)
(****************************************************************************)
EXTENDS MCSiteViewsScripted, SiteViewsNodes, Situations

CONSTANTS s1, s2, s3, s4, s5

Four      == <<s1, s2, s3, s4>>
Hosts     == [p \in {8, 9} |-> IF p = 8 THEN s3 ELSE s1]
Everybody == Site

RemembersInSome(s) ==
    script \in {"NeedsWitness", "WitnessIsBehind", "WitnessesMissView", "RepeatsForWitness", "OnlyVoterCrashes"}

EvictedInSome == IF script = "Evicted" THEN crashed ELSE {}

OnlyVoter(s) == NodeList(1, Site, {s})

Act(x) ==
    CASE x[1] = "Relist"     -> Ask(x[2], Relist(OnlyVoter(x[3])))
      [] x[1] = "MayDiscard" -> Discard(x[2], x[3]) \/ UNCHANGED vars
      [] OTHER               -> Do(x)

Loses(s, unreached)   == [i \in DOMAIN unreached |-> <<"Lose", s, unreached[i]>>]
Crashes(s, unreached) == <<<<"Crash", s>>>> \o Loses(s, unreached)
PollsTwo(s, q, r)     == Polls(s, q) \o Polls(s, r)
DecidesWith(s, q, r)  == <<<<"Propose", s>>>> \o GetsVote(s, q) \o GetsVote(s, r) \o <<<<"Commit", s>>>>

(* Only a refusal tells 1 of the ballot of 2, which has crashed.            *)
Refused ==
    <<<<"Join", s1, s5>>, <<"Propose", s1>>>> \o Usurps(s2, {s1}) \o <<<<"Respond", s3, s2>>>> \o Crashes(s2, <<s1>>)

(* 1 waits for 2, which gives up its ballot for that of 3. It learns of     *)
(* that from 3, or by a refusal.                                            *)
TwoRivals == Usurps(s2, {s1}) \o <<<<"Respond", s1, s2>>, <<"Trust", s2, {s1}>>>> \o Usurps(s3, {s1, s2})
GivesUp   == TwoRivals \o <<<<"Respond", s2, s3>>>> \o Crashes(s3, <<s1>>)
IsRefused == TwoRivals \o <<<<"Respond", s4, s3>>>> \o Crashes(s3, <<s1, s2>>)

(* q decides a view without 4, and then 3 and 4 crash. The rival of q has   *)
(* only the reply of q, and must not be held up by it.                      *)
DecidesAndLosesTwo(q) ==
    PollsTwo(q, s3, s4) \o <<<<"Propose", q>>, <<"MayDiscard", q, s3>>, <<"MayDiscard", q, s4>>>>
    \o GetsVote(q, s3) \o GetsVote(q, s4) \o <<<<"Commit", q>>>> \o Crashes(s3, <<>>) \o Crashes(s4, <<>>)

OneResponse ==
    Usurps(s2, {s1}) \o Polls(s2, s1) \o Usurps(s1, {s2}) \o <<<<"Trust", s1, {s2}>>, <<"Suspect", s1, {s4}>>>>
    \o DecidesAndLosesTwo(s1)

OneAcknowledgement ==
    <<<<"Suspect", s1, {s4}>>, <<"Propose", s1>>>> \o GetsVote(s1, s2) \o Usurps(s2, {s1}) \o DecidesAndLosesTwo(s2)

(* 1 trusts a site again that its proposal excludes.                        *)
TrustsAgain == <<<<"Start", s1, 9>>, <<"Suspect", s1, {s4}>>, <<"Propose", s1>>, <<"Trust", s1, {s4}>>>>

(* 2 has to complete a proposal that excludes it, and admits 5.             *)
FindsOwnExclusion ==
    <<<<"Join", s1, s5>>, <<"Suspect", s1, {s2}>>, <<"Propose", s1>>, <<"Acknowledge", s3, s1>>>> \o Usurps(s2, {s1})
    \o PollsTwo(s2, s3, s4)

CommitsOwnExclusion == FindsOwnExclusion \o DecidesWith(s2, s3, s4)

(* The witness of 4 has promised ballot 2 in view 1, and is asked under     *)
(* ballot 1 in view 2.                                                      *)
WitnessIsBehind ==
    Usurps(s2, {s1}) \o <<<<"Respond", s4, s2>>, <<"Crash", s4>>, <<"Trust", s2, {s1}>>>> \o PollsTwo(s2, s1, s3)
    \o DecidesWith(s2, s1, s3) \o <<<<"Install", s1, s2>>, <<"Suspect", s1, {s4}>>, <<"Propose", s1>>, <<"Summon", s1, s4>>>>

(* 2 has to repeat a proposal that excludes a site with a witness, and      *)
(* keeps a crashed one.                                                     *)
RepeatsForWitness ==
    <<<<"Crash", s4>>, <<"Suspect", s1, {s4}>>, <<"Propose", s1>>, <<"Acknowledge", s2, s1>>, <<"Crash", s1>>>>
    \o Usurps(s2, {s1}) \o Polls(s2, s3)
    \o <<<<"Summon", s2, s4>>, <<"Testify", s4, s2>>, <<"ReceiveResponse", s2, s4>>, <<"Propose", s2>>>>

(* 4 misses its exclusion, and 2 takes its report without an answer, as it  *)
(* is still in view 1.                                                      *)
ExclusionIsLost ==
    <<<<"Suspect", s1, {s4}>>>> \o DecidesWith(s1, s2, s3) \o Crashes(s1, <<s4, s4>>)
    \o <<<<"Suspect", s4, {s1}>>, <<"ReceiveReport", s2, s4>>, <<"Install", s2, s1>>, <<"Install", s3, s1>>>>

(* 2 commits its own exclusion as view 3. Only the Commit that 3 passes on  *)
(* shows that view to 4, which also lacks view 2.                           *)
LacksTwoViews ==
    <<<<"Join", s1, s5>>>> \o DecidesWith(s1, s2, s3)
    \o <<<<"Install", s1, s1>>, <<"Install", s2, s1>>, <<"Install", s3, s1>>, <<"Install", s5, s1>>,
         <<"Suspect", s1, {s2}>>, <<"Propose", s1>>>> \o GetsVote(s1, s3)
    \o Usurps(s2, {s1}) \o PollsTwo(s2, s3, s5) \o DecidesWith(s2, s3, s5)
    \o <<<<"Cease", s2, s2>>>> \o Loses(s2, <<s1, s1, s1, s4, s4, s4, s5>>)
    \o <<<<"Install", s3, s2>>, <<"Install", s4, s3>>, <<"Suspect", s4, {s2}>>, <<"ReceiveReport", s1, s4>>,
         <<"Install", s1, s3>>>>

(* The joiner is shown the view before its first.                           *)
ShownOldView ==
    <<<<"Dismiss", s2, s5>>, <<"Join", s1, s5>>>> \o DecidesWith(s1, s2, s3) \o <<<<"Install", s5, s1>>>>

(* All who knew the excluded site 4 have crashed. 5 has forgotten view 1    *)
(* when it hears from 4.                                                    *)
Stranded ==
    <<<<"Suspect", s1, {s4}>>>> \o DecidesWith(s1, s2, s3)
    \o <<<<"Install", s1, s1>>, <<"Install", s2, s1>>, <<"Install", s3, s1>>, <<"Join", s1, s5>>>> \o Decides(s1, s2)
    \o <<<<"Install", s5, s1>>>> \o Crashes(s1, <<s4, s4>>) \o Crashes(s2, <<s4>>) \o Crashes(s3, <<s4>>)
    \o <<<<"Forget", s5>>, <<"Dismiss", s5, s4>>>>

Situation ==
    [Refused             |-> Refused,
     GivesUp             |-> GivesUp,
     IsRefused           |-> IsRefused,
     OneResponse         |-> OneResponse,
     OneAcknowledgement  |-> OneAcknowledgement,
     TrustsAgain         |-> TrustsAgain,
     FindsOwnExclusion   |-> FindsOwnExclusion \o <<<<"Propose", s2>>>>,
     CommitsOwnExclusion |-> CommitsOwnExclusion,
     JoinerIsOrphaned    |-> CommitsOwnExclusion \o <<<<"Cease", s2, s2>>, <<"Lose", s2, s5>>>>,
     ProposerCrashes     |-> <<<<"Start", s1, 9>>, <<"Propose", s1>>, <<"Acknowledge", s2, s1>>>> \o Crashes(s1, <<>>),
     CommitIsLost        |-> <<<<"Start", s1, 9>>>> \o DecidesWith(s1, s2, s3) \o Crashes(s1, <<s4>>),
     ExclusionIsLost     |-> ExclusionIsLost,
     LacksTwoViews       |-> LacksTwoViews,
     AsksWrongSite       |-> <<<<"Suspect", s3, {s1}>>, <<"Start", s3, 8>>>>,
     ShownOldView        |-> ShownOldView,
     Stranded            |-> Stranded,
     Processes           |-> <<<<"Start", s1, 9>>, <<"Propose", s1>>, <<"Start", s3, 8>>>>,
     NeedsWitness        |-> Crashes(s1, <<>>) \o Crashes(s4, <<>>),
     WitnessIsBehind     |-> WitnessIsBehind,
     WitnessesMissView   |-> <<<<"Start", s1, 9>>>> \o DecidesWith(s1, s2, s3) \o Crashes(s3, <<>>) \o Crashes(s4, <<>>),
     RepeatsForWitness   |-> RepeatsForWitness,
     Evicted             |-> Crashes(s3, <<>>) \o Crashes(s4, <<>>),
     Relisted            |-> <<<<"Relist", s1, s4>>>>,
     OnlyVoterCrashes    |-> <<<<"Relist", s1, s4>>>> \o DecidesWith(s1, s2, s3) \o Crashes(s4, <<>>),
     NewVoterCrashes     |-> <<<<"Relist", s1, s4>>, <<"Crash", s4>>, <<"Suspect", s1, {s4}>>>>]

(* Process 8 stops once it is in the group.                                 *)
HasStarted == \E v \in decided : 8 \in Members(v)

Step(s) ==
    \/ React(s) \/ Overrule(s)
    \/ /\ Working(s)
       /\ \/ Suspect(s, (Sites(Current(s)) \cap crashed) \ Suspected(s))
          \/ Trust(s, Suspected(s) \ crashed)
    \/ s = SiteOf[8] /\ HasStarted /\ Ask(s, Stop(8))
    \/ \E q \in Witnesses : net[s][q] = <<>> /\ net[q][s] = <<>> /\ Summon(s, q)
    \/ s \in Witnesses /\ \E q \in Site : Testify(s, q)

SituationsNext == FollowScript(Situation, Act) \/ \E s \in Site : Continues(Situation, Step(s), vars)
SituationsSpec == SiteViewsInit /\ ChooseScript(Situation) /\ [][SituationsNext]_<<vars, script, played>>

(* A majority of the last view can vote, and one of its voters runs.        *)
CanDecide ==
    /\ Majority((Site \ crashed) \cup Witnesses \cup WrittenOff, Voters(LastDecided))
    /\ Voters(LastDecided) \ crashed # {}

(* Progress. In the end the excluded sites have shut down, and process 8    *)
(* has left. If the sites can decide, the view is accurate.                 *)
ViewSettlesInv ==
    IsAtRest(Situation, \E s \in Site : Step(s), vars) =>
        /\ Live \subseteq Sites(LastDecided) /\ 8 \notin Members(LastDecided)
        /\ CanDecide => Precise

(* Quiescence. Coordinators do not begin ballots, or decide views, without  *)
(* end. No correct run comes near this length.                              *)
QuiescenceInv == played < 120

(* A site with a view shuts down only if it has been excluded.              *)
NoNeedlessStopProp ==
    [][IsOver(Situation) => \A s \in Live \cap crashed' : s \notin Sites(LastDecided)]_vars

SometimesThirdViewInv == Cardinality(decided) < 3
=============================================================================
