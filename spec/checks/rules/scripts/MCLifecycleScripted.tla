------------------------- MODULE MCLifecycleScripted -------------------------
(****************************************************************************)
(* Runs of Lifecycle that would violate a guarantee if one guard were       *)
(* weaker. See Scripted.                                                    *)
(****************************************************************************)
EXTENDS Lifecycle, Scripted

WithFourth == List(0, 1, FirstVoters, {}, {4})

(* The lists of the era in which 1 has forced a quorum alone.               *)
Forced(version, voters, learners) == List(1, version, voters, learners, {})

Do(x) ==
    CASE x[1] = "Found" -> Found(x[2])
      [] x[1] = "Restart" -> Restart(x[2])
      [] x[1] = "LoseDisk" -> LoseDisk(x[2])
      [] x[1] = "Cease" -> Cease(x[2])
      [] x[1] = "Acquire" -> Acquire(x[2])
      [] x[1] = "Expire" -> \E lease \in leases : Expire(lease)
      [] x[1] = "Guard" -> Guard(x[2])
      [] x[1] = "Confirm" -> Confirm(x[2], disk[x[3]])
      [] x[1] = "Bind" -> Bind(x[2])
      [] x[1] = "Raise" -> Raise(disk[x[2]].view)
      [] x[1] = "Force" -> Force(x[2], x[3])
      [] x[1] = "Forget" -> Forget(x[2], disk[x[3]])
      [] x[1] = "Testify" -> Testify(x[2], disk[x[3]].view)
      [] x[1] = "TestifyToAny" -> \E view \in Views : Testify(x[2], view)
      [] x[1] = "Invite" -> x[3] \subseteq Seekers /\ Invite(x[2], Records(x[3]), NewName)
      [] x[1] = "Grant" -> Seeks(x[3]) /\ Grant(x[2], x[3], disk[x[3]])
      [] x[1] = "Pledge" -> \E offer \in offers[x[2]] : Pledge(x[2], offer)
      [] x[1] = "Join" -> \E offer \in offers[x[2]] : Join(x[2], offer)
      [] x[1] = "Accept" -> \E ballot \in ballots : Accept(x[2], ballot)
      [] x[1] = "Commit" -> \E ballot \in ballots : Commit(x[2], ballot)
      [] x[1] = "Propose" -> Propose(x[2], {s \in Candidates(disk[x[2]].view) : s[1] \in x[3]}, x[4])
      [] x[1] = "Install" -> \E e \in decided : e.view.id = x[3] /\ Install(x[2], e.view, e.marks)
      [] x[1] = "Learn" -> Learn(x[2], disk[x[3]])

Starts(n) ==
    <<<<"Found", n>>, <<"Install", n, 1>>>>
AllStart ==
    <<<<"Invite", 1, FirstVoters>>, <<"Pledge", 2>>, <<"Pledge", 3>>>> \o Starts(1) \o Starts(2)
    \o Starts(3)
RestartWithoutFirst ==
    <<<<"Restart", 2>>, <<"Restart", 3>>, <<"Invite", 2, {2, 3}>>, <<"Pledge", 3>>>> \o Starts(2)
    \o Starts(3)
Agrees(n, m, Q, list) ==
    <<<<"Propose", n, Q, list>>, <<"Accept", m>>, <<"Commit", n>>>>
Decides(n, Q, list) ==
    Agrees(n, 2, Q, list)
Alone(Q, list) ==
    <<<<"Propose", 1, Q, list>>, <<"Commit", 1>>>>
Admits(m) ==
    <<<<"Grant", 1, m>>, <<"Join", m>>>>
Promotes ==
    Alone(FirstVoters, Forced(1, {1}, {2, 3})) \o Alone(FirstVoters, Forced(2, FirstVoters, {}))

(* 2 installs the first view again, and so forgets that 1 may be alone.     *)
FoundsTwice ==
    AllStart \o Decides(1, {1}, FirstList) \o Starts(2) \o RestartWithoutFirst

(* 2 revives the old system by the vote of a site whose disk is lost.       *)
VotesForLostSite ==
    AllStart \o RestartWithoutFirst \o Decides(3, {3}, FirstList) \o <<<<"LoseDisk", 2>>,
    <<"Grant", 1, 2>>, <<"Join", 2>>>> \o Decides(1, {1}, FirstList)

(* 2 has been in the era of a forced quorum, but joins a system of the era  *)
(* before it, and so takes that generation.                                 *)
JoinsEarlierEra ==
    AllStart \o RestartWithoutFirst \o Decides(3, {3}, FirstList)
    \o <<<<"Force", 1, {1}>>, <<"Restart", 2>>, <<"Forget", 2, 1>>>> \o Admits(2) \o Alone({1, 2}, Forced(1, {1}, {2, 3}))
    \o <<<<"Install", 2, 3>>, <<"Restart", 2>>, <<"Grant", 3, 2>>, <<"Join", 2>>>>

(* A witness takes a view without its list, and restarts by the older one.  *)
TestifiesWithoutList ==
    AllStart \o Decides(1, {1}, FirstList) \o <<<<"Restart", 2>>, <<"Restart", 3>>,
    <<"Grant", 1, 2>>, <<"Grant", 1, 3>>, <<"Join", 2>>, <<"Join", 3>>,
    <<"Propose", 1, FirstVoters, WithFourth>>, <<"Commit", 1>>, <<"Restart", 2>>,
    <<"Testify", 2, 1>>>> \o RestartWithoutFirst

(* 1 and 2 go back to the list of 3, and the cluster restarts with it.      *)
AdoptsOlderList ==
    AllStart \o Decides(1, FirstVoters, WithFourth) \o <<<<"Install", 2, 2>>, <<"Learn", 4, 1>>,
    <<"Restart", 1>>, <<"Restart", 2>>, <<"Restart", 3>>, <<"Learn", 1, 3>>, <<"Learn", 2, 3>>>>
    \o AllStart

(* 2 accepts in a view, and forgets that when it installs the view.         *)
AcceptsBeforeInstalling ==
    AllStart \o Decides(1, {1, 3}, FirstList) \o <<<<"Restart", 2>>, <<"Install", 3, 2>>>> \o Admits(2)
    \o Agrees(1, 3, FirstVoters, FirstList) \o Decides(1, {1}, FirstList) \o <<<<"Install", 2, 3>>>>
    \o RestartWithoutFirst

(* 2 is alone in the earlier era, with this list. 3 joins a later system    *)
(* without its list, and so brings that generation into the era of 2.       *)
JoinsLaterEra(list, learning) ==
    AllStart \o Agrees(2, 3, {2}, list)
    \o <<<<"Force", 1, {1}>>, <<"Restart", 1>>, <<"Invite", 1, {1}>>>> \o Starts(1)
    \o <<<<"Restart", 3>>>> \o learning \o Admits(3)

(* By these steps, 1 takes a view of the earlier era, and so forgets that 2 *)
(* may be alone.                                                            *)
Repeats(id) == Agrees(2, 3, FirstVoters, FirstList) \o <<<<"Install", 3, id>>>>
ReturnsToEarlierEra(steps) ==
    AllStart \o Repeats(2) \o Repeats(3) \o Repeats(4) \o Agrees(2, 3, {1, 2}, FirstList)
    \o <<<<"Force", 1, {1}>>, <<"Restart", 2>>, <<"Restart", 3>>, <<"Forget", 2, 1>>, <<"Forget", 3, 1>>>>
    \o Admits(2) \o Admits(3) \o Promotes \o <<<<"Install", 2, 4>>, <<"Install", 3, 4>>>>
    \o Agrees(2, 1, {2}, Forced(2, FirstVoters, {}))
    \o steps \o <<<<"Restart", 3>>, <<"Invite", 1, {1, 3}>>, <<"Pledge", 3>>>> \o Starts(1) \o Starts(3)

(* The record of 3, from the earlier era, hides that 2 may be alone.        *)
InvitesEarlierEra ==
    AllStart \o RestartWithoutFirst \o <<<<"Force", 1, {1}>>>> \o Alone({1}, Forced(2, {1}, {2, 3, 4}))
    \o <<<<"Restart", 2>>, <<"Forget", 2, 1>>, <<"Forget", 4, 1>>>> \o Admits(2) \o Admits(4)
    \o Alone({1, 2, 4}, Forced(2, {1}, {2, 3, 4})) \o Alone({1, 2, 4}, Forced(3, {1, 2, 4}, {3}))
    \o <<<<"Install", 2, 5>>, <<"Install", 4, 5>>>> \o Agrees(2, 1, {2}, Forced(3, {1, 2, 4}, {3}))
    \o <<<<"Restart", 1>>, <<"Restart", 3>>, <<"Restart", 4>>, <<"Invite", 1, {1, 3, 4}>>, <<"Pledge", 3>>,
         <<"Pledge", 4>>>> \o Starts(1) \o Starts(4)

(* 3 and 4 are new, and the voters of a list that others have decided.      *)
NewInLaterList ==
    <<<<"Invite", 1, {1, 2}>>, <<"Pledge", 2>>>> \o Starts(1) \o Starts(2)
    \o Decides(1, FirstVoters, List(0, 1, {3, 4}, {1, 2}, {}))
    \o <<<<"Learn", 3, 1>>, <<"Learn", 4, 1>>, <<"Invite", 3, {3, 4}>>, <<"Pledge", 4>>>> \o Starts(3) \o Starts(4)

(* Only the non-voter 4 keeps its disk, so generation 1 comes again.        *)
AllVotersForget ==
    AllStart \o Decides(1, FirstVoters, WithFourth) \o <<<<"Install", 2, 2>>, <<"Learn", 4, 1>>>> \o Admits(4)
    \o Decides(1, Node, WithFourth) \o <<<<"Install", 4, 3>>, <<"Restart", 4>>, <<"LoseDisk", 1>>, <<"LoseDisk", 2>>,
         <<"LoseDisk", 3>>, <<"Learn", 1, 4>>, <<"Learn", 2, 4>>, <<"Learn", 3, 4>>>> \o AllStart

AllBind  == [n \in 1..3 |-> <<"Bind", n>>]
AllGuard == AllBind \o [n \in 1..3 |-> <<"Guard", n>>]

Restarts(n, m) ==
    <<<<"Restart", n>>, <<"Restart", m>>, <<"Invite", n, {n, m}>>, <<"Pledge", m>>>> \o Starts(n) \o Starts(m)

OnlyVoter(n)   == List(0, 1, {n}, FirstVoters \ {n}, {})
Moved(version) == List(0, version, FirstVoters, {}, {})

(* 1 is alone in the last view, and the others restart the cluster, after   *)
(* these steps of 2.                                                        *)
RestartsBesideOne(steps) ==
    AllStart \o Decides(1, {1}, FirstList) \o steps \o RestartWithoutFirst

(* 2 has proposed a list in which only 1 votes, and restarts the cluster by *)
(* the old list.                                                            *)
ForgetsProposedList(guarding) ==
    AllStart \o guarding \o <<<<"Propose", 2, FirstVoters, OnlyVoter(1)>>, <<"Accept", 1>>, <<"Commit", 1>>>>
    \o RestartWithoutFirst

(* 1 is bound and alone, and makes itself the only voter.                   *)
RelistsAlone ==
    AllStart \o AllGuard \o Decides(1, {1}, FirstList) \o Alone({1}, OnlyVoter(1)) \o RestartWithoutFirst

(* 2 has pledged itself to a new system, and still votes in the old one.    *)
VotesAfterPledge ==
    AllStart \o <<<<"Restart", 2>>, <<"Restart", 3>>, <<"Invite", 2, {2, 3}>>, <<"Pledge", 3>>>>
    \o Decides(1, {1}, FirstList) \o Starts(2) \o Starts(3)

(* 2 has promised a later generation, and revives the old system all the    *)
(* same.                                                                    *)
JoinsAfterPledge ==
    AllStart \o AllGuard \o Decides(1, {1}, FirstList)
    \o <<<<"Restart", 2>>, <<"Restart", 3>>, <<"Invite", 2, {2, 3}>>, <<"Pledge", 3>>, <<"Restart", 2>>>> \o Starts(3)
    \o Admits(2) \o Alone({1, 2}, FirstList) \o <<<<"Install", 2, 3>>>>

(* 2 drops its vote for a later system in which 3 is alone, and still       *)
(* counts.                                                                  *)
CountsAfterGoingBack ==
    AllStart \o Decides(1, {1, 2}, FirstList) \o <<<<"Install", 2, 2>>>> \o RestartWithoutFirst
    \o Decides(3, {3}, FirstList) \o <<<<"Restart", 2>>>> \o Admits(2) \o Restarts(1, 2)

(* Only 2 and 3 have the watermark.                                         *)
RaisedWithoutFirst ==
    AllStart \o AllGuard \o Agrees(2, 3, {2, 3}, FirstList) \o <<<<"Install", 3, 2>>, <<"Raise", 2>>>>

(* 3 loses it with its disk, and counts as soon as it begins to join.       *)
CountsBeforeView ==
    RaisedWithoutFirst \o <<<<"Acquire", 2>>, <<"LoseDisk", 3>>, <<"Grant", 2, 3>>, <<"Join", 3>>, <<"Restart", 2>>>>
    \o Restarts(1, 3)

(* 2 and 3 restart the cluster, raise the watermark, and lose their disks.  *)
(* 1 has only its own view, and after these steps a list of its own.        *)
WatermarkIsLost(steps) ==
    AllStart \o AllGuard \o Decides(1, {1}, FirstList) \o steps \o RestartWithoutFirst
    \o Agrees(2, 3, {2, 3}, FirstList) \o <<<<"Install", 3, 2>>, <<"Raise", 2>>, <<"LoseDisk", 2>>, <<"LoseDisk", 3>>,
    <<"Restart", 1>>>> \o AllStart

(* Of two voters, the one that has raised the watermark alone loses its     *)
(* disk.                                                                    *)
TwoVoters == List(0, 1, {1, 2}, {}, {})
HalfHasForgotten ==
    AllStart \o Decides(1, {1, 2}, TwoVoters) \o <<<<"Install", 2, 2>>>> \o Decides(1, {1}, TwoVoters)
    \o <<<<"Bind", 1>>, <<"Raise", 1>>, <<"LoseDisk", 1>>, <<"Learn", 1, 2>>>> \o Restarts(1, 2)

(* 3 restarts the cluster alone, while 1 holds a lease of the old list.     *)
IgnoresLease ==
    AllStart \o AllGuard \o <<<<"Restart", 3>>, <<"Acquire", 1>>>> \o Decides(1, FirstVoters, List(0, 1, {3}, {}, {1, 2}))
    \o <<<<"Learn", 3, 1>>, <<"Invite", 3, {3}>>>> \o Starts(3)

(* The same, where 3 has joined since the lease began, and has the list     *)
(* from its view.                                                           *)
JoinerIgnoresLease ==
    AllStart \o AllGuard \o Decides(1, {1, 2}, FirstList) \o <<<<"Install", 2, 2>>, <<"Restart", 3>>, <<"Acquire", 1>>>>
    \o Admits(3) \o Decides(1, FirstVoters, List(0, 1, {3}, {}, {1, 2}))
    \o <<<<"Install", 3, 3>>, <<"Restart", 3>>, <<"Invite", 3, {3}>>>> \o Starts(3)

(* 2 pledges itself to a renumbered list, which 3 installs. It then         *)
(* restarts the cluster with the first list.                                *)
ForgetsPledgedList ==
    AllStart \o <<<<"Propose", 3, FirstVoters, Moved(1)>>, <<"Restart", 2>>, <<"Restart", 3>>, <<"Invite", 3, {2, 3}>>,
    <<"Pledge", 2>>>> \o Starts(3) \o Restarts(1, 2)

(* Only 1 is guarded, and 3 has a later view. The restart is refused, but   *)
(* would be safe here, where sites stay bound.                              *)
GuardIsOutdated ==
    AllStart \o AllBind \o <<<<"Guard", 1>>>> \o Repeats(2) \o Agrees(2, 3, {2}, FirstList) \o Restarts(1, 3)

(* 1 makes itself the only node, and restarts the cluster. 3 gets a lease   *)
(* from 2, which has voted for that.                                        *)
LeaseAfterVote ==
    AllStart \o Decides(1, {1}, List(0, 1, {1}, {}, {})) \o <<<<"Restart", 1>>, <<"Invite", 1, {1}>>>> \o Starts(1)
    \o <<<<"Acquire", 3>>>>

(* 2 is behind, and grants 3 the same incarnation again. 3 installs its     *)
(* first view again, and so forgets that 1 may be alone.                    *)
JoinsBySecond == <<<<"Restart", 3>>, <<"Grant", 2, 3>>, <<"Join", 3>>>>
GrantsTwice ==
    AllStart \o Decides(1, {1, 2}, FirstList) \o <<<<"Install", 2, 2>>>> \o JoinsBySecond
    \o Decides(1, FirstVoters, FirstList) \o <<<<"Install", 3, 3>>>> \o Agrees(1, 3, {1}, FirstList) \o JoinsBySecond
    \o <<<<"Install", 3, 3>>, <<"Install", 2, 3>>>> \o RestartWithoutFirst

(* The witness 2 drops its vote for a view whose only voter is 1, without   *)
(* taking that view.                                                        *)
WithLearner == List(0, 1, FirstVoters, {4}, {})
TestifiesWithoutView ==
    AllStart \o Decides(1, FirstVoters, WithLearner) \o <<<<"Install", 2, 2>>, <<"Learn", 4, 1>>>> \o Admits(4)
    \o Decides(1, Node, WithLearner) \o <<<<"Install", 2, 3>>, <<"Install", 3, 3>>, <<"Install", 4, 3>>>>
    \o Decides(1, {1, 2}, List(0, 2, {1, 3, 4}, {2}, {}))
    \o <<<<"Restart", 2>>, <<"Learn", 2, 1>>, <<"Testify", 2, 1>>, <<"Restart", 3>>, <<"Restart", 4>>,
         <<"Invite", 2, {2, 3, 4}>>, <<"Pledge", 3>>, <<"Pledge", 4>>>> \o Starts(3) \o Starts(4)

(* 2 keeps counting in the era of 1, with the generation that it has        *)
(* reached in the earlier one.                                              *)
OverruledCounts ==
    AllStart \o RestartWithoutFirst \o <<<<"Force", 1, {1}>>, <<"Restart", 2>>, <<"Forget", 2, 1>>>>

Scripts ==
    [FoundsTwice |-> FoundsTwice,
     VotesForLostSite |-> VotesForLostSite,
     JoinsEarlierEra |-> JoinsEarlierEra,
     TestifiesWithoutList |-> TestifiesWithoutList,
     AdoptsOlderList |-> AdoptsOlderList,
     AcceptsBeforeInstalling |-> AcceptsBeforeInstalling,
     JoinsLaterEra |-> JoinsLaterEra(FirstList, <<>>),
     InstallsEarlierEra |-> ReturnsToEarlierEra(<<<<"Install", 1, 5>>, <<"Restart", 1>>>>),
     TestifiesInEarlierEra |-> ReturnsToEarlierEra(<<<<"Restart", 1>>, <<"TestifyToAny", 1>>>>),
     InvitesEarlierEra |-> InvitesEarlierEra,
     NewInLaterList |-> NewInLaterList,
     AllVotersForget |-> AllVotersForget,
     RestartsBesideOne |-> RestartsBesideOne(<<>>),
     CountsCeasedSite |-> RestartsBesideOne(<<<<"Cease", 2>>>>),
     CountsLostDisk |-> RestartsBesideOne(<<<<"LoseDisk", 2>>>>),
     PledgesTwice |-> RestartsBesideOne(<<<<"Restart", 2>>, <<"Pledge", 2>>>> \o Starts(2)),
     ForgetsProposedView |-> ForgetsProposedList(<<>>),
     ForgetsProposedList |-> ForgetsProposedList(AllGuard),
     RelistsAlone |-> RelistsAlone,
     VotesAfterPledge |-> VotesAfterPledge,
     JoinsAfterPledge |-> JoinsAfterPledge,
     CountsAfterGoingBack |-> CountsAfterGoingBack,
     FoundsWithOneRecord |-> RaisedWithoutFirst \o Restarts(1, 2),
     CountsBeforeView |-> CountsBeforeView,
     WatermarkIsLost |-> WatermarkIsLost(<<>>),
     HalfOfOneList |-> WatermarkIsLost(<<<<"Propose", 1, {1}, OnlyVoter(1)>>>>),
     HalfHasForgotten |-> HalfHasForgotten,
     IgnoresLease |-> IgnoresLease,
     JoinerIgnoresLease |-> JoinerIgnoresLease,
     LeaseWithoutGrants |-> AllStart \o RestartWithoutFirst \o <<<<"Acquire", 1>>>>,
     ForgetsPledgedList |-> ForgetsPledgedList,
     AdmittedByVersion |-> JoinsLaterEra(Moved(1), <<<<"Learn", 3, 2>>>>),
     GuardIsOutdated |-> GuardIsOutdated,
     LeaseAfterVote |-> LeaseAfterVote,
     GrantsTwice |-> GrantsTwice,
     TestifiesWithoutView |-> TestifiesWithoutView,
     OverruledCounts |-> OverruledCounts]

ScriptedSpec ==
    /\ Init /\ ChooseScript(Scripts)
    /\ [][FollowScript(Scripts, Do)]_<<vars, script, played>>

SometimesJoinsOldSystemInv == ~ (HasSite(2) /\ SystemOf(2).generation < SystemOf(3).generation)
=============================================================================
