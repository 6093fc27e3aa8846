------------------------- MODULE MCLifecycleScripted -------------------------
(****************************************************************************)
(* Runs of Lifecycle that would violate a guarantee if one guard were       *)
(* weaker. See Scripted.                                                    *)
(****************************************************************************)
EXTENDS Lifecycle, Scripted

WithFourth == List(0, 1, FirstVoters, {}, {4})

Do(x) ==
    CASE x[1] = "Found" -> Found(x[2])
      [] x[1] = "Restart" -> Restart(x[2])
      [] x[1] = "LoseDisk" -> LoseDisk(x[2])
      [] x[1] = "Force" -> Force(x[2], x[3])
      [] x[1] = "Forget" -> Forget(x[2], disk[x[3]])
      [] x[1] = "Testify" -> Testify(x[2], disk[x[3]].view)
      [] x[1] = "Invite" -> x[3] \subseteq Seekers /\ Invite(x[2], Records(x[3]), NewName)
      [] x[1] = "Grant" -> Seeks(x[3]) /\ Grant(x[2], x[3], disk[x[3]])
      [] x[1] = "Pledge" -> \E offer \in offers[x[2]] : Pledge(x[2], offer)
      [] x[1] = "Join" -> \E offer \in offers[x[2]] : Join(x[2], offer)
      [] x[1] = "Accept" -> \E ballot \in ballots : Accept(x[2], ballot)
      [] x[1] = "Commit" -> \E ballot \in ballots : Commit(x[2], ballot)
      [] x[1] = "Propose" -> Propose(x[2], {s \in Candidates(disk[x[2]].view) : s[1] \in x[3]}, x[4])
      [] x[1] = "Install" -> \E e \in decided : e.view.id = x[3] /\ Install(x[2], e.view, e.marks)
      [] x[1] = "Learn" -> Learn(x[2], Announced(x[3]))

Starts(n) ==
    <<<<"Found", n>>, <<"Install", n, 1>>>>
AllStart ==
    <<<<"Invite", 1, FirstVoters>>, <<"Pledge", 2>>, <<"Pledge", 3>>>> \o Starts(1) \o Starts(2)
    \o Starts(3)
RestartWithoutFirst ==
    <<<<"Restart", 2>>, <<"Restart", 3>>, <<"Invite", 2, {2, 3}>>, <<"Pledge", 3>>>> \o Starts(2)
    \o Starts(3)
Decides(n, Q, list) ==
    <<<<"Propose", n, Q, list>>, <<"Accept", 2>>, <<"Commit", n>>>>

(* 2 installs the first view again, and so forgets that 1 may be alone.     *)
FoundsTwice ==
    AllStart \o Decides(1, {1}, FirstList) \o Starts(2) \o RestartWithoutFirst

(* 2 revives the old system by the vote of a site whose disk is lost.       *)
VotesForLostSite ==
    AllStart \o RestartWithoutFirst \o Decides(3, {3}, FirstList) \o <<<<"LoseDisk", 2>>,
    <<"Grant", 1, 2>>, <<"Join", 2>>>> \o Decides(1, {1}, FirstList)

(* 2 knows of a forced quorum, but joins a system of the era before it.     *)
JoinsEarlierEra ==
    AllStart \o RestartWithoutFirst \o Decides(3, {3}, FirstList) \o <<<<"Force", 1, {1}>>,
    <<"Restart", 2>>, <<"Grant", 3, 2>>, <<"Forget", 2, 1>>, <<"Join", 2>>,
    <<"Propose", 3, {2, 3}, FirstList>>, <<"Commit", 3>>, <<"Install", 2, 3>>>>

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

Scripts ==
    [FoundsTwice |-> FoundsTwice,
     VotesForLostSite |-> VotesForLostSite,
     JoinsEarlierEra |-> JoinsEarlierEra,
     TestifiesWithoutList |-> TestifiesWithoutList,
     AdoptsOlderList |-> AdoptsOlderList]

ScriptedSpec ==
    /\ Init /\ ChooseScript(Scripts)
    /\ [][FollowScript(Scripts, Do)]_<<vars, script, played>>

SometimesJoinsOldSystemInv == ~ (HasSite(2) /\ SystemOf(2).generation < SystemOf(3).generation)
=============================================================================
