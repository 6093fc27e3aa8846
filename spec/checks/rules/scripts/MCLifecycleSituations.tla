------------------------ MODULE MCLifecycleSituations ------------------------
(****************************************************************************)
(* The nodes that can reach each other come to act as one system, after     *)
(* crashes, partitions, lost disks and forced quorums.                      *)
(*                                                                          *)
(* As in Situations, a script leads to a situation, and does not say how    *)
(* the nodes get out of it. Here that may happen several times: the step    *)
(* <<"Run", Q>> lets the nodes Q take their steps until none is left, while *)
(* the others are down or partitioned. With a list as a third element, an   *)
(* operator also asks for that list.                                        *)
(****************************************************************************)
EXTENDS MCLifecycleScripted

Run(Q)           == <<<<"Run", Q>>>>
Relists(Q, list) == <<<<"Run", Q, list>>>>
Stop(n)          == <<<<"Restart", n>>>>
Lose(n)          == <<<<"LoseDisk", n>>>>

Three    == Run(FirstVoters)
Guarded  == Three \o AllBind \o Three
ToFirst  == Decides(1, {1}, FirstList)
StopAll  == Stop(1) \o Stop(2) \o Stop(3)

(* The voters become 1 and 4, which has no data directory.                  *)
Pair   == List(0, 2, {1, 4}, {}, {})
ToPair == Three \o Relists(FirstVoters, List(0, 1, FirstVoters, {4}, {})) \o Relists(Node, Pair) \o Run({1, 4})

Situation ==
    [FirstStart       |-> Run({1, 2}) \o Three,
     AllDisksLost     |-> Three \o Lose(1) \o Lose(2) \o Lose(3) \o Three,
     OneDiskLost      |-> Guarded \o Lose(3) \o Three,
     HalfOfDisksLost  |-> Three \o Relists(FirstVoters, TwoVoters) \o Run({1, 2}) \o Lose(1) \o Stop(2) \o Run({1, 2}),
     BehindPartition  |-> Guarded \o <<<<"Acquire", 1>>>> \o Stop(2) \o Stop(3) \o Run({2, 3}),
     ShrunkRestarts   |-> Guarded \o ToFirst \o Stop(2) \o Stop(3) \o Run({2, 3}),
     ShrunkGrows      |-> Guarded \o ToFirst \o Run({1, 2}),
     OneHasOldView    |-> Three \o ToFirst \o Stop(2) \o Run({1, 3}) \o Stop(3) \o Run({2, 3}),
     NeverStarted     |-> Three \o Stop(3) \o Three \o Stop(3) \o Restarts(1, 2) \o Stop(2) \o Run({2, 3}),
     BallotIsLeft     |-> Three \o <<<<"Propose", 1, {1, 2}, FirstList>>, <<"Accept", 2>>>> \o StopAll \o Run({1, 2}),
     ListIsProposed   |-> Three \o <<<<"Propose", 2, FirstVoters, Moved(1)>>>> \o StopAll \o Run({1, 2}),
     OldListProposed  |-> Three \o Decides(1, {1, 3}, Moved(1)) \o Stop(2) \o Relists({1, 3}, Moved(2))
                          \o Relists({1, 3}, Moved(3)) \o Stop(1) \o Run({1, 2}),
     HandedOver       |-> Guarded \o Stop(3) \o Decides(1, FirstVoters, List(0, 1, {3}, {}, {}))
                          \o <<<<"Learn", 3, 1>>, <<"Confirm", 3, 1>>>> \o Run({3}),
     WithNonVoter     |-> Three \o Relists(FirstVoters, WithFourth) \o StopAll \o Run(Node),
     OnlyForgetful    |-> ToPair \o Agrees(4, 1, {4}, Pair) \o Run({1, 4}),
     FounderIsBehind  |-> ToPair \o Stop(1) \o Lose(4) \o <<<<"Invite", 1, {1, 4}>>, <<"Pledge", 4>>>> \o Run({1, 4}),
     NeedsWitness     |-> Run({1, 2}) \o Stop(2) \o Run({1, 2}),
     WitnessIsBehind  |-> Three \o Stop(2) \o Agrees(1, 3, {1, 2}, FirstList) \o Run({1, 2}),
     NobodyVotes      |-> Three \o Decides(1, FirstVoters, List(0, 1, {}, FirstVoters, {})) \o Three,
     HopelessInvite   |-> Run({1, 2}) \o Stop(2) \o <<<<"Invite", 2, {2}>>>> \o Stop(2) \o Run({1, 2}),
     JoinerCrashes    |-> Three \o ToFirst \o Stop(2) \o Admits(2) \o Alone({1, 2}, FirstList) \o Stop(2) \o Run({1, 2}),
     NewJoinerCrashes |-> <<<<"Invite", 3, {2, 3}>>>> \o Stop(2) \o Stop(3) \o Run({1, 2}) \o ToFirst \o Admits(3)
                          \o Alone({1, 3}, FirstList) \o Stop(3) \o Run({1, 3}),
     PledgedAndJoined |-> Three \o Decides(1, {1, 2}, FirstList) \o <<<<"Install", 2, 2>>, <<"Cease", 3>>>> \o Stop(2)
                          \o <<<<"Invite", 3, {2, 3}>>>> \o Stop(2) \o Stop(3) \o Admits(3)
                          \o Decides(1, {1, 3}, FirstList) \o Stop(3) \o Run({1, 3}),
     JoinerIsAhead    |-> Three \o Repeats(2) \o Repeats(3) \o Repeats(4) \o StopAll \o Run({1, 2}) \o AllBind \o Run({1, 2})
                          \o ToFirst \o Admits(3) \o Stop(2) \o Stop(3) \o Run({2, 3}),
     Forced           |-> Three \o Relists({2, 3}, Moved(1)) \o Relists({2, 3}, Moved(2)) \o <<<<"Force", 1, {1}>>>>
                          \o Stop(2) \o Stop(3) \o Three \o Relists(FirstVoters, Forced(2, FirstVoters, {})) \o Lose(2) \o Three]

(* Further situations, in which 3 has stored a list that was proposed and   *)
(* never decided. In the first, the others decide another list of that      *)
(* version. In the second, 3 does not count, and only the non-voter 4 has   *)
(* the proposal too.                                                        *)
StaleProposal ==
    [RivalList        |-> Three \o <<<<"Propose", 3, FirstVoters, WithFourth>>>> \o Stop(3)
                          \o Decides(1, FirstVoters, Moved(1)) \o StopAll \o Three,
     UncountedWitness |-> Three \o Relists(FirstVoters, WithFourth) \o Run(Node) \o Lose(3) \o Run({1, 2, 4})
                          \o <<<<"Learn", 3, 1>>>> \o Admits(3) \o Decides(1, Node, WithFourth) \o <<<<"Install", 4, 5>>>>
                          \o StopAll \o <<<<"Propose", 4, Node, [WithFourth EXCEPT !.version = 2]>>, <<"Accept", 3>>,
                                          <<"Invite", 1, FirstVoters>>, <<"Pledge", 2>>>> \o Three]

Current   == Situation[script][played + 1]
IsRunning == played < Len(Situation[script]) /\ Current[1] = "Run"
Up        == Current[2]
First(Q)  == CHOOSE n \in Q : \A m \in Q : n <= m

(* What a node does when it hears from others, or from its timers.          *)
Reacts ==
    \/ \E lease \in leases : lease.holder \notin Up /\ Expire(lease)
    \/ \E n \in Up :
        \/ \E m \in Up : Learn(n, disk[m]) \/ Forget(n, disk[m]) \/ Confirm(n, disk[m])
        \/ \E offer \in offers[n] : Pledge(n, offer) \/ Join(n, offer)
        \/ \E ballot \in ballots : (n \notin ballot.votes /\ Accept(n, ballot)) \/ Commit(n, ballot)
        \/ \E each \in decided : Install(n, each.view, each.marks)
        \/ Found(n) \/ Cease(n) \/ Guard(n)

(* Only when that is over does one node take the initiative, so that no two *)
(* compete.                                                                 *)
Running == {n \in Up : Runs(n)}
Leads ==
    IF Running = {}
    THEN /\ Up \subseteq Seekers /\ \A m \in Up : offers[m] = {}
         /\ \E n \in {First(Up)} : Invite(n, Records(Up \cap Members(disk[n].list)), NewName)
    ELSE \E n \in {First(Running)} : \E view \in {disk[n].view} :
        IF Up \cap Seekers # {} THEN \E m \in Up \cap Seekers : Grant(n, m, disk[m])
        ELSE \E sites \in {{SiteOf(m) : m \in Up}}, list \in {IF Len(Current) = 3 THEN Current[3] ELSE view.list} :
            /\ sites \subseteq Candidates(view) /\ <<sites, list>> # <<view.sites, view.list>>
            /\ \A ballot \in ballots : ballot.view # view
            /\ Propose(n, sites, list)

CanReact == ENABLED <<Reacts>>_vars
CanLead  == ENABLED <<Leads>>_vars
IsAtRest == IsRunning /\ ~ CanReact /\ ~ CanLead

(* Each of the nodes acts and can get a lease, in a view of these nodes     *)
(* with the list that was asked for. They doubt their watermarks only if    *)
(* all disks were lost.                                                     *)
AllAct ==
    \A n \in Up :
        /\ n \in Acting /\ ENABLED (Acquire(n) /\ \E lease \in leases' : lease.holder = n)
        /\ NodesOf(disk[n].view.sites) = Up
        /\ Len(Current) = 3 => disk[n].list = Current[3]
        /\ "doubted" \in disk[n].marks => script = "AllDisksLost"

SituationsNext ==
    IF ~ IsRunning THEN FollowScript(Situation, Do)
    ELSE IF CanReact THEN Reacts /\ vars' # vars /\ UNCHANGED <<script, played>>
    ELSE IF CanLead THEN Leads /\ UNCHANGED <<script, played>>
    ELSE AllAct /\ played' = played + 1 /\ UNCHANGED <<vars, script>>

SituationsSpec == Init /\ ChooseScript(Situation) /\ [][SituationsNext]_<<vars, script, played>>

(* Progress. The nodes get there whenever they run until no step is left.   *)
AllActInv == IsAtRest => AllAct

SometimesPromotedInv == \A n \in Acting : disk[n].list # Forced(2, FirstVoters, {})
SometimesRestartedInv == \A n \in Acting : SystemOf(n).generation = 1

(****************************************************************************)
(* Planted bugs                                                             *)
(****************************************************************************)
Supersedes(offer, lists) == \A list \in lists : list = offer.list \/ Precedes(list, offer.list)

HeedsLostProposals(d, offer)      == Supersedes(offer, {d.list} \cup IF d.counts THEN d.proposed ELSE {})
HeedsUncountedProposals(d, offer) == Supersedes(offer, {d.list} \cup LaterLists(<<d>>, d.list))
=============================================================================
