--------------------------- MODULE MCLifecycleEras ---------------------------
(****************************************************************************)
(* Runs of six nodes, of which 1, 2 and 3 are forced to continue. 3 misses  *)
(* that, and goes on with the evicted nodes before it hears of the new era. *)
(*                                                                          *)
(* If it kept its votes then, its record would seem to be the latest. It    *)
(* would hide that the view of the new era has shrunk to 1, and the others  *)
(* would restart the cluster beside 1. See Scripted.                        *)
(****************************************************************************)
EXTENDS MCLifecycleScripted

(* Each of the nodes in this sequence takes the step.                       *)
Each(name, nodes)       == [k \in DOMAIN nodes |-> <<name, nodes[k]>>]
EachInstalls(nodes, id) == [k \in DOMAIN nodes |-> <<"Install", nodes[k], id>>]
AllFound(nodes)         == Each("Found", nodes) \o EachInstalls(nodes, 1)

NewEra == Forced(1, {1, 2, 3}, {4, 5, 6})

ThreeAreForced ==
    <<<<"Invite", 1, Node>>>> \o Each("Pledge", <<2, 3, 4, 5, 6>>) \o AllFound(<<1, 2, 3, 4, 5, 6>>)
    \o <<<<"Force", 1, {1, 2, 3}>>, <<"Install", 2, 2>>>>

(* 3 restarts the earlier era, and so reaches a greater generation.         *)
RestartsEarlierEra ==
    Each("Restart", <<3, 4, 5, 6>>) \o <<<<"Invite", 3, 3..6>>>> \o Each("Pledge", <<4, 5, 6>>) \o AllFound(<<3>>)

(* 3 continues the earlier era, and so reaches a view with a greater        *)
(* number.                                                                  *)
ContinuesEarlierEra ==
    <<<<"Propose", 3, 3..6, FirstList>>>> \o Each("Accept", <<4, 5, 6>>) \o <<<<"Commit", 3>>>> \o EachInstalls(<<4, 5>>, 2)
    \o <<<<"Propose", 3, {3, 4}, FirstList>>>> \o Each("Accept", <<4, 5>>) \o <<<<"Commit", 3>>, <<"Install", 4, 3>>>>
    \o Agrees(3, 4, {3}, FirstList)

(* 4 and 5 join the new era, whose view then shrinks to 1.                  *)
ShrinksToFirst ==
    Each("Restart", <<4, 5>>) \o <<<<"Forget", 4, 1>>, <<"Forget", 5, 1>>>> \o Admits(4) \o Admits(5)
    \o Decides(1, {1, 2, 4, 5}, NewEra) \o EachInstalls(<<2, 4, 5>>, 3) \o Decides(1, {1}, NewEra)

RestartsBesideFirst ==
    Each("Restart", <<2, 4, 5>>) \o <<<<"Invite", 2, 2..5>>>> \o Each("Pledge", <<3, 4, 5>>) \o AllFound(<<2, 3>>)

ComesBack(steps) == ThreeAreForced \o steps \o ShrinksToFirst \o RestartsBesideFirst

Stops  == <<<<"Restart", 3>>>>
Learns == <<<<"Learn", 3, 1>>>>
Drops  == <<<<"Forget", 3, 1>>>>

EraScripts ==
    [RestartsAndLearns   |-> ComesBack(RestartsEarlierEra \o Stops \o Learns),
     RestartsAndForgets  |-> ComesBack(RestartsEarlierEra \o Stops \o Drops),
     ContinuesAndLearns  |-> ComesBack(ContinuesEarlierEra \o Stops \o Learns),
     ContinuesAndForgets |-> ComesBack(ContinuesEarlierEra \o Stops \o Drops),
     LearnsAndContinues  |-> ComesBack(Learns \o ContinuesEarlierEra \o Stops),
     LearnsWhileRunning  |-> ComesBack(ContinuesEarlierEra \o Learns \o Stops)]

SometimesShrunkInv == \A n \in Acting : EraOf(n) > 0 => Voters(disk[n].view) # {n}

(****************************************************************************)
(* Planted bugs                                                             *)
(****************************************************************************)
IsEvicted(n, list) == list.era > disk[n].list.era /\ n \notin list.voters

SitesKeepVotes(n, e) ==
    \/ e.list.era = disk[n].list.era
    \/ Seeks(n) /\ ~ IsOverruled(n, e.list)
    \/ Runs(n) /\ SystemOf(n) = e.system /\ n \in e.list.voters
=============================================================================
