-------------------------- MODULE MCGroupsScripted ---------------------------
(****************************************************************************)
(* Runs of Groups that would violate a guarantee of MCGroupsRandom, or get  *)
(* stuck, if one guard or update were missing. Process a is on site s1, b   *)
(* and c are on s2, and d is on s3, which has yet to join. Group g has the  *)
(* members a and b, and h has yet to be created.                            *)
(*                                                                          *)
(* Unlike in Scripted, each script has to come to its end, where all must   *)
(* be settled and served; otherwise TLC reports a deadlock. A step under    *)
(* Try is skipped if the protocol refuses it, as it should.                 *)
(****************************************************************************)
EXTENDS MCGroupsRandom, Scripted

VARIABLE taken     \* how many steps the sites have taken by themselves since the last step of the script

(* Sites that take more steps than this in a row never settle.              *)
TakenMax == 30

Do(x) ==
    CASE x[1] = "create"    -> Call("create", x[2], x[3])
      [] x[1] = "leave"     -> Call("leave", x[2], x[3])
      [] x[1] = "configure" -> Call("configure", x[2], x[3])
      [] x[1] = "join"      -> Calling("join", x[2], x[3], "good") /\ AskToJoin(SiteOf[x[2]], x[2], x[3], "good")
      [] x[1] = "enrol"     -> Calling("enrol", x[2], x[3], x[4]) /\ Enrol(SiteOf[x[2]], x[2], x[4], x[3])
      [] x[1] = "kill"      -> Calling("kill", x[2], x[3], x[4]) /\ AskToKill(SiteOf[x[2]], x[2], x[3], x[4])
      [] x[1] = "flush"     -> Calling("flush", x[2], g, x[3]) /\ ReturnFlush(SiteOf[x[2]], x[2], x[3])
      [] x[1] = "multicast" -> /\ Calling("multicast", x[2], IF g \in x[3] THEN g ELSE h, x[3])
                               /\ Multicast(SiteOf[x[2]], <<<<x[2], Count(x[2]) + 1>>>>, x[3])
      [] x[1] = "batch"     -> Alone(Multicast(SiteOf[x[2][1]], NextIds(x[2]), x[3]))
      [] x[1] = "agree"     -> Alone(AgreeOnChanges(x[2], Len(proposed[x[2]])))
      [] x[1] = "agree on first" -> Alone(AgreeOnChanges(x[2], 1))
      [] x[1] = "apply"     -> Alone(\E i \in NextElement(x[2]) :
                                        ApplyChanges(x[2], agreed[i].changes) \/ ApplySites(x[2], agreed[i].view))
      [] x[1] = "receive"   -> Alone(\E m \in inflight :
                                        Deliver(x[2], m) \/ ReceiveRequest(x[2], m) \/ ReceiveWelcome(x[2], m))
      [] x[1] = "receive kill" -> Alone(\E m \in inflight : Kill(x[2], m))
      [] x[1] = "stop"      -> Alone(Stop(SiteOf[x[2]], x[2]))
      [] x[1] = "tell"      -> Alone(TellDirectory(x[2]))
      [] x[1] = "welcome"   -> Alone(Welcome(x[2], MayWelcome(x[2])))
      [] x[1] = "ask again" -> Alone(AskAgain(SiteOf[x[2]], x[2], x[3]))
      [] x[1] = "admit"     -> Alone(AgreeOnSites({}, <<x[2]>>))
      [] x[1] = "remove"    -> Alone(Removal)
      [] x[1] = "drop"      -> Alone(AgreeOnSites(x[2], <<>>))
      [] x[1] = "fail"      -> Alone(ProcessFails(SiteOf[x[2]], x[2]))
      [] x[1] = "crash"     -> Alone(Crash(x[2]))
      [] x[1] = "exclude"   -> Alone(Exclude({x[2]}))
      [] x[1] = "lose"      -> Alone(\E m \in inflight : Lose(m))

Try(x) == <<"try", x>>

(* The sites S react until they have nothing to do, but agree on nothing.   *)
React(S) == <<"react", S>>

(* The survivors react, remove the others and agree, until nothing is left. *)
Settle == <<"settle">>

(* The first of these sites that has a step of this kind takes it. One      *)
(* order of the sites keeps the model small.                                *)
FirstOf(S, Step(_), otherwise) ==
    IF s1 \in S /\ ENABLED Step(s1) THEN Step(s1)
    ELSE IF s2 \in S /\ ENABLED Step(s2) THEN Step(s2)
    ELSE IF s3 \in S /\ ENABLED Step(s3) THEN Step(s3)
    ELSE otherwise

Works(step) == Alone(step) /\ taken < TakenMax /\ taken' = taken + 1 /\ UNCHANGED played
Advances    == played' = played + 1 /\ taken' = 0
Skips       == UNCHANGED mcVars /\ Advances

Reacts(s) == Works(GroupsReact(s))

(* The sites agree on a GBCAST with all the changes that s has proposed.    *)
Agrees(s) == Works(AgreeOnChanges(s, Len(proposed[s])))

Follow(x) ==
    CASE x[1] = "try"    -> IF ENABLED Do(x[2]) THEN Do(x[2]) /\ Advances ELSE Skips
      [] x[1] = "react"  -> taken < TakenMax /\ FirstOf(x[2], Reacts, Skips)
      [] x[1] = "settle" -> /\ taken < TakenMax
                            /\ IF ENABLED Removal THEN Works(Removal)
                               ELSE FirstOf(Survivors, Reacts, FirstOf(Survivors, Agrees, Skips))
      [] OTHER           -> Do(x) /\ Advances

(****************************************************************************)
(* Calls                                                                    *)
(****************************************************************************)

(* No call begins before the last has ended, also if another process of the *)
(* site has one pending. Only members configure.                            *)
CallsWait ==
    <<<<"configure", b, g>>, Try(<<"create", b, h>>), Try(<<"enrol", b, g, c>>), Try(<<"kill", b, g, "bad">>),
      Try(<<"configure", b, g>>), Try(<<"multicast", b, {g}>>), Try(<<"configure", c, g>>), <<"create", c, h>>,
      Try(<<"configure", b, g>>), Settle>>

(* Two joins are agreed on together, and with them an enrolment of one of   *)
(* the joiners. A leave concerns one group.                                 *)
ChangesTogether ==
    <<<<"create", a, h>>, Settle, <<"join", b, h>>, <<"join", c, h>>, Try(<<"configure", b, g>>), React({s1}),
      <<"enrol", a, g, c>>, Settle, <<"leave", b, h>>, Settle>>

(* A flush reports only the messages that it was called for.                *)
Flushes ==
    <<<<"multicast", a, {g, c}>>, <<"multicast", b, {g}>>, Settle, <<"multicast", a, {g}>>, <<"flush", a, 1>>,
      Settle>>

(* A kill needs a member or credentials, and a failed process makes no      *)
(* call.                                                                    *)
ClientKills == <<<<"kill", c, g, "good">>, Settle>>
MemberKills == <<<<"kill", b, g, "bad">>, Settle, Try(<<"create", b, h>>), Settle>>

(* A process is added after it has failed, and is removed again.            *)
FailedIsAdded == <<<<"enrol", a, g, c>>, <<"fail", c>>, <<"agree", s1>>, Settle>>

(* A group is not created for a process that has failed, or it would stay a *)
(* member for ever.                                                         *)
CreatorFails == <<<<"create", c, h>>, <<"fail", c>>, Settle>>

(* An enrolment that s1 has begun ends with the view that removes s1.       *)
EnrolmentOfRemoved ==
    <<<<"enrol", a, g, c>>, <<"crash", s1>>, <<"remove">>, <<"apply", s2>>, Try(<<"agree", s1>>), Settle>>

(* s1 has yet to add c, which has meanwhile been enrolled and has left. It  *)
(* is removed again, although it waits for another group, or b waits for    *)
(* this one.                                                                *)
AddedLate ==
    <<<<"join", c, g>>, React(Site), <<"enrol", b, g, c>>, <<"agree", s2>>, React(Site), <<"leave", c, g>>,
      <<"agree", s2>>, React(Site)>>
AddedWhileJoining == <<<<"create", a, h>>, Settle>> \o AddedLate \o <<<<"join", c, h>>, <<"agree", s1>>, Settle>>
AddedWhileOtherJoins ==
    AddedLate \o <<<<"leave", b, g>>, <<"agree", s2>>, React(Site), <<"join", b, g>>, <<"agree", s1>>, Settle>>

(* The site that has the request of c crashes, after h has got another.     *)
AsksNewSite ==
    <<<<"create", a, h>>, Settle, <<"join", c, h>>, <<"receive", s1>>, <<"enrol", a, h, b>>, <<"agree", s1>>,
      <<"apply", s1>>, <<"apply", s2>>, <<"welcome", s1>>, <<"crash", s1>>, <<"remove">>, Settle>>

(****************************************************************************)
(* Welcomes                                                                 *)
(****************************************************************************)

(* Process a enrols q in group x, and both sites have applied that.         *)
Enrolled(x, q) == <<<<"enrol", a, x, q>>, <<"agree", s1>>, <<"apply", s1>>, <<"apply", s2>>>>

(* A message waits for the newcomer c. So a flush does not return, and c    *)
(* makes no call.                                                           *)
NewcomerWaits ==
    Enrolled(g, c) \o
    <<<<"multicast", a, {g}>>, <<"receive", s2>>, <<"receive", s1>>, Try(<<"flush", a, 1>>),
      Try(<<"configure", c, g>>), Try(<<"multicast", c, {g}>>), Try(<<"receive", s1>>), Settle>>

(* The flush of a newcomer does not return either: that event would show it *)
(* the views from before it joined.                                         *)
NewcomerFlushes == <<<<"multicast", c, {g}>>, Settle>> \o Enrolled(g, c) \o <<Try(<<"flush", c, 1>>), Settle>>

(* The epoch ends before the welcome, which is then too late for it.        *)
WelcomeTooLate ==
    Enrolled(g, c) \o <<<<"configure", b, g>>, <<"agree", s2>>, <<"apply", s2>>, Try(<<"welcome", s1>>), Settle>>

(* The only member of h crashes before it has seen b, which stays in g.     *)
NeverWelcomed ==
    <<<<"create", a, h>>, Settle, <<"enrol", a, h, b>>, <<"agree", s1>>, <<"admit", s3>>, React({s2}),
      <<"crash", s1>>, Settle>>

(* Then the other messages that have waited for b are not lost.             *)
OthersAreKept ==
    <<<<"create", a, h>>, Settle>> \o Enrolled(g, c) \o <<Settle>> \o Enrolled(h, b) \o
    <<<<"multicast", c, {g}>>, <<"multicast", c, {b}>>, React({s2}), <<"crash", s1>>, Settle>>

(* Process b waits for its welcome to h. So it has not seen c in g, and     *)
(* cannot welcome it.                                                       *)
WaiterWelcomesNobody ==
    <<<<"create", a, h>>, Settle>> \o Enrolled(h, b) \o
    <<<<"enrol", a, g, c>>, <<"agree", s1>>, React({s2}), <<"fail", b>>, <<"crash", s1>>, Settle>>

(****************************************************************************)
(* A site joins                                                             *)
(****************************************************************************)

Admitted == <<<<"admit", s3>>, <<"apply", s1>>, <<"apply", s2>>, <<"apply", s3>>>>

(* Its process makes no call before the site knows the directory.           *)
EarlyCalls ==
    Admitted \o <<Try(<<"multicast", d, {g, a}>>), Try(<<"create", d, h>>), Try(<<"agree", s3>>), Settle,
                  <<"enrol", a, g, c>>, Settle>>

(* A site view neither loses the proposals of those that stay, nor uses up  *)
(* the address of h.                                                        *)
ProposalStays == <<<<"configure", b, g>>, <<"admit", s3>>, Settle, <<"create", c, h>>, Settle>>

(* The directory comes before a welcome of its epoch, and after one of the  *)
(* epoch before.                                                            *)
DirectoryFirst ==
    Enrolled(g, c) \o Admitted \o
    <<Try(<<"welcome", s2>>), React({s3}), <<"tell", s1>>, Try(<<"receive", s1>>), Try(<<"welcome", s1>>),
      Try(<<"receive", s3>>), Settle>>
WelcomeFirst == Enrolled(g, c) \o <<<<"welcome", s1>>, <<"admit", s3>>, React({s1}), Settle>>

(* The epoch ends before the directory is sent.                             *)
DirectoryTooLate ==
    Admitted \o <<<<"configure", b, g>>, <<"agree", s2>>, <<"apply", s2>>, Try(<<"tell", s1>>), Settle>>

(* An enrolment at the new site does not arrive without the directory, even *)
(* if all sites that had it are excluded, or crash.                         *)
EnrolledAtNewSite == Admitted \o <<<<"tell", s1>>, React({s2}), <<"enrol", b, g, d>>>>
DirectoryIsKept ==
    EnrolledAtNewSite \o
    <<<<"exclude", s1>>, <<"exclude", s2>>, <<"agree", s2>>, Try(<<"apply", s3>>), React({s2}), Settle>>
DirectoryIsLost ==
    EnrolledAtNewSite \o <<<<"crash", s1>>, <<"crash", s2>>, <<"lose">>, Try(<<"agree", s2>>), Settle>>

(* When the directory starts over, the address of g is not used again.      *)
AddressIsUsed == DirectoryIsLost \o <<Try(<<"create", d, g>>), Settle>>

(* The new site begins with its first view, although there is a later one.  *)
TwoViewsWait == <<<<"admit", s3>>, React({s1}), <<"crash", s2>>, <<"remove">>, React({s3}), Settle>>

(* The epoch ends before the request of c is passed on to the new site of   *)
(* g.                                                                       *)
AsksTooLate ==
    <<<<"admit", s3>>, Settle, <<"join", c, g>>, <<"receive", s1>>, <<"receive", s2>>>> \o Enrolled(g, d) \o
    <<<<"apply", s3>>, <<"configure", b, g>>, <<"agree", s2>>, <<"apply", s3>>, Try(<<"ask again", c, g>>), Settle>>

(****************************************************************************)
(* The end of an epoch                                                      *)
(****************************************************************************)

(* A site delivers all messages of its epoch before it leaves it, and those *)
(* of the next one afterwards.                                              *)
TwoEpochs ==
    <<<<"multicast", a, {g}>>, <<"multicast", a, {a}>>, <<"enrol", b, g, c>>, <<"agree", s2>>,
      Try(<<"apply", s2>>), React({s1}), Try(<<"multicast", a, {g}>>), Settle>>

(* No survivor waits for an excluded site to deliver a message.             *)
ExcludedIsDeaf == <<<<"multicast", a, {g}>>, <<"exclude", s2>>, Settle>>

(* A change of s1 does not arrive without its earlier message, whether it   *)
(* ends the epoch or comes later, and whether s1 is excluded or crashes.    *)
CauseAndChange == <<<<"multicast", a, {g}>>, <<"configure", a, g>>>>
ChangeEndsEpoch == CauseAndChange \o <<<<"exclude", s1>>, <<"agree", s1>>, Try(<<"apply", s2>>), Settle>>
ChangeComesLater ==
    CauseAndChange \o
    <<<<"exclude", s1>>, <<"configure", b, g>>, <<"agree", s2>>, <<"apply", s2>>, Try(<<"agree", s1>>), Settle>>
CauseIsLost == CauseAndChange \o <<<<"crash", s1>>, <<"lose">>, Try(<<"agree", s1>>), Settle>>

(* Nor is the change agreed on while s1 is an epoch behind, even if s3 is   *)
(* not. The message may still be lost then.                                 *)
SenderIsBehind ==
    <<<<"admit", s3>>, Settle>> \o CauseAndChange \o
    <<<<"configure", b, g>>, <<"agree", s2>>, <<"apply", s3>>, Try(<<"agree", s1>>), <<"exclude", s1>>,
      <<"apply", s2>>, Settle>>

(* Group g is on three sites, and s1 is excluded. s2 leaves the epoch       *)
(* without a message of s1. Then s3 must neither wait for it nor deliver    *)
(* it, even if s2 crashes.                                                  *)
FirstExcluded == <<<<"admit", s3>>, Settle, <<"enrol", a, g, d>>, Settle, <<"exclude", s1>>>>
SecondMovesOn == <<<<"enrol", b, g, c>>, <<"agree", s2>>, <<"apply", s2>>>>
SentAfterChange ==
    FirstExcluded \o <<<<"configure", a, g>>, <<"agree", s1>>, <<"apply", s2>>, <<"multicast", a, {g}>>, Settle>>
SentBeforeCrash ==
    FirstExcluded \o <<<<"multicast", a, {g}>>>> \o SecondMovesOn \o
    <<<<"crash", s2>>, Try(<<"receive", s3>>), Settle>>
SentAfterCrash ==
    FirstExcluded \o SecondMovesOn \o <<<<"crash", s2>>, <<"multicast", a, {g}>>, Try(<<"receive", s3>>), Settle>>

(****************************************************************************)
(* Steps that the protocol refuses, although they would do no harm          *)
(****************************************************************************)

(* Calls that have nothing to do, and one of a failed process.              *)
IdleCalls ==
    <<Try(<<"create", c, g>>), Try(<<"enrol", a, g, b>>), Settle, Try(<<"leave", c, g>>), Try(<<"multicast", a, {h}>>),
      Try(<<"kill", a, h, "good">>), <<"multicast", b, {g}>>, Settle, <<"flush", b, 1>>, <<"flush", b, 1>>,
      <<"enrol", b, g, c>>, <<"fail", c>>, <<"fail", b>>, Settle, Try(<<"flush", b, 1>>)>>

(* A change is agreed on while a site is behind, and reaches one that has   *)
(* crashed or does not know the directory.                                  *)
SitesLag ==
    <<<<"create", a, h>>, <<"configure", b, g>>>> \o Admitted \o
    <<<<"agree", s1>>, <<"apply", s2>>, <<"apply", s3>>, Try(<<"agree", s2>>), <<"crash", s2>>, <<"remove">>,
      Try(<<"apply", s2>>), Settle>>

(* A site is removed although it has not failed, and is admitted a second   *)
(* time.                                                                    *)
OddViews == <<<<"multicast", b, {g}>>, Try(<<"drop", {s2, s3}>>), Settle, Try(<<"admit", s1>>), Settle>>

(****************************************************************************)
(* Careless calls                                                           *)
(****************************************************************************)

(* Two members multicast, so that they see the failures before and after    *)
(* that one after the other.                                                *)
Talk == <<<<"multicast", a, {g}>>, React(Site), <<"multicast", d, {g}>>, React(Site)>>

(* b fails, then d joins at a new site, and then c fails. If b came back, d *)
(* would see it fail after c. So p must not enrol it.                       *)
EnrolsDeparted(p) ==
    <<<<"enrol", a, g, c>>, Settle, <<"multicast", b, {a}>>, <<"fail", b>>, Settle, <<"admit", s3>>, Settle,
      <<"join", d, g>>, Settle>> \o
    Talk \o <<<<"fail", c>>, Settle>> \o Talk \o <<Try(<<"enrol", p, g, b>>), Settle>>

(* Nor may an enrolment in h that was proposed before the failure be agreed *)
(* on after it, even if its site has crashed since.                         *)
ProposedBeforeFailure == <<<<"create", a, h>>, Settle, <<"enrol", a, h, b>>, <<"fail", b>>, <<"agree", s2>>>>
EnrolmentIsWithdrawn == ProposedBeforeFailure \o <<Settle>>
EnrolmentIsLost == ProposedBeforeFailure \o <<<<"crash", s1>>, <<"apply", s2>>, Try(<<"agree", s1>>), Settle>>

(* The joiner c fails when its addition has been proposed. It then makes no *)
(* call, but others still multicast to it.                                  *)
JoinerFails ==
    <<<<"join", c, g>>, React(Site), <<"fail", c>>, <<"agree", s2>>, Settle, Try(<<"join", c, g>>),
      <<"multicast", a, {g, c}>>, Settle>>

(* b asks to leave g, and fails. Its leave is no failure, or a would see b  *)
(* fail before d, and c in h after it.                                      *)
LeaverFails ==
    <<<<"admit", s3>>, Settle, <<"create", c, h>>, Settle, <<"enrol", a, g, d>>, <<"enrol", c, h, b>>, Settle,
      <<"enrol", c, h, d>>, Settle, <<"leave", b, g>>, <<"fail", b>>, <<"agree on first", s2>>, React(Site),
      <<"multicast", a, {g}>>, <<"fail", d>>, <<"agree", s3>>, React(Site), <<"multicast", c, {h}>>, Settle>>

(* b leaves, tries to act as a member, multicasts as a client, and is       *)
(* enrolled again.                                                          *)
ActsAfterLeave ==
    <<<<"leave", b, g>>, Try(<<"leave", b, g>>), Settle, Try(<<"leave", b, g>>), Try(<<"configure", b, g>>),
      Try(<<"enrol", b, g, c>>), <<"batch", <<b, c, b>>, {g}>>, <<"enrol", a, g, b>>, Settle>>

(* c is enrolled twice while it joins, and the group is killed twice.       *)
AllTwice ==
    <<<<"join", c, g>>, Try(<<"join", c, g>>), <<"enrol", a, g, c>>, <<"enrol", b, g, c>>, Settle,
      <<"kill", a, g, "good">>, <<"kill", b, g, "good">>, <<"receive kill", s2>>, <<"receive kill", s2>>, Settle>>

(* b is killed with g while it waits for its welcome to h. It gets the      *)
(* message before the kill, and not the one after it. If the join is        *)
(* undone, it gets the first all the same.                                  *)
KilledNewcomer ==
    <<<<"create", a, h>>, Settle, <<"leave", a, g>>, Settle>> \o Enrolled(h, b) \o
    <<<<"multicast", c, {g}>>, React({s2}), <<"kill", c, g, "good">>, React({s2}), <<"multicast", c, {g}>>, React({s2})>>
KilledIsWelcomed == KilledNewcomer \o <<Settle>>
KilledIsSpared   == KilledNewcomer \o <<<<"fail", a>>, Settle>>

(* b is killed while it asks to join h, and is added before it stops.       *)
KilledJoiner ==
    <<<<"create", a, h>>, Settle, <<"join", b, h>>, React({s1}), <<"kill", c, g, "good">>, <<"receive kill", s2>>,
      <<"agree", s1>>, <<"apply", s2>>, <<"stop", b>>, Settle>>

(* While b waits for its welcome to h, it gets a message of g, leaves g,    *)
(* and is enrolled there again. Only that last join is undone.              *)
SecondJoinUndone ==
    <<<<"create", a, h>>, Settle, <<"leave", b, g>>>> \o Enrolled(h, b) \o
    <<<<"multicast", c, {g}>>, <<"receive", s1>>, <<"receive", s2>>, <<"agree", s2>>, <<"apply", s1>>, <<"apply", s2>>>> \o
    Enrolled(g, b) \o <<<<"fail", a>>, Settle>>

(* While b waits for its welcome to h, c leaves g and joins again. The view *)
(* in which b has last seen c is no reason to welcome it.                   *)
ComesBackUnseen ==
    <<<<"create", a, h>>, Settle, <<"enrol", a, g, c>>, Settle, <<"leave", a, g>>, Settle>> \o Enrolled(h, b) \o
    <<<<"leave", c, g>>, <<"agree", s2>>, <<"apply", s1>>, <<"apply", s2>>, <<"join", c, g>>, React({s2}),
      <<"agree", s2>>, React({s2}), <<"fail", b>>, Settle>>

CarelessScripts ==
    <<EnrolsDeparted(a), EnrolsDeparted(d), EnrolmentIsWithdrawn, EnrolmentIsLost, JoinerFails, LeaverFails,
      ActsAfterLeave, AllTwice, KilledIsWelcomed, KilledIsSpared, KilledJoiner, SecondJoinUndone, ComesBackUnseen>>

Scripts ==
    <<CallsWait, ChangesTogether, Flushes, ClientKills, MemberKills, FailedIsAdded, AddedWhileJoining,
      AddedWhileOtherJoins, AsksNewSite, NewcomerWaits, WelcomeTooLate, NeverWelcomed, OthersAreKept,
      WaiterWelcomesNobody, EarlyCalls, ProposalStays, DirectoryFirst, WelcomeFirst, DirectoryTooLate, TwoViewsWait,
      AsksTooLate, TwoEpochs, ExcludedIsDeaf, ChangeEndsEpoch, ChangeComesLater, CauseIsLost, SentAfterChange,
      SentBeforeCrash, SentAfterCrash, IdleCalls, SitesLag, OddViews, CreatorFails, EnrolmentOfRemoved,
      NewcomerFlushes, SenderIsBehind, DirectoryIsKept>>

(* The refinement does not cover these, in which all groups are lost.       *)
LossScripts == <<AddressIsUsed>>

(****************************************************************************)
(* Names. Here g and h have one name, and both have yet to be created.      *)
(****************************************************************************)

(* Only the first of two creations has an effect.                           *)
TwoCreations == <<<<"create", b, g>>, <<"create", c, h>>, Settle>>

(* A creation of h comes when h is gone, and does not take the name from g. *)
LateCreation ==
    <<<<"create", b, h>>, <<"create", a, h>>, <<"agree", s1>>, React(Site), <<"leave", a, h>>, <<"agree", s1>>,
      React(Site), <<"create", c, g>>, Settle>>

(* An addition to h comes when h is gone and g has its name.                *)
LateAddition ==
    <<<<"create", a, h>>, Settle, <<"leave", a, h>>, <<"join", c, h>>, React({s1}), <<"agree on first", s1>>,
      React(Site), <<"create", b, g>>, <<"agree", s2>>, Settle>>

NameScripts == <<TwoCreations, LateCreation, LateAddition>>

(* No Late Call. Once a site view has reported the failure of a process, no *)
(* call of that process takes effect.                                       *)
NoLateCallInv ==
    \A i \in DOMAIN agreed : \A z \in Range(agreed[i].changes) :
        z.change \in {"create", "enrol", "configure"} =>
            SiteOf[z.by] \in Members(agreed[Max({j \in 1..i : agreed[j].view # NoView})].view)

scriptedVars == <<mcVars, script, played, taken>>

ScriptedNext ==
    IF played < Len(Scripts[script])
    THEN UNCHANGED script /\ \E x \in {Scripts[script][played + 1]} : Follow(x)
    ELSE (AllSettled /\ AllServed) = TRUE /\ UNCHANGED scriptedVars

ScriptedSpec == Init /\ ChooseScript(Scripts) /\ taken = 0 /\ [][ScriptedNext]_scriptedVars
=============================================================================
