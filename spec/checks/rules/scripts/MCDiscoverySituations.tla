------------------------ MODULE MCDiscoverySituations ------------------------
(****************************************************************************)
(* Nodes become sites: at their first start, after a restart of all, and by *)
(* joining again and again. See Situations.                                 *)
(****************************************************************************)
EXTENDS MCDiscoveryScripted, Situations

AllRestart == <<<<"Restart", 1>>, <<"Restart", 2>>, <<"Restart", 3>>>>
FirstRejoins == Bootstrap \o <<<<"Lead", 3>>, <<"Restart", 1>>, <<"Grant", 3, 1>>, <<"Join", 1>>>>

Situation ==
    [ThirdIsDown   |-> <<>>,
     NotNewAnyMore |-> AllRestart,
     TwoRejoin     |-> Bootstrap \o <<<<"Restart", 1>>, <<"Restart", 2>>>>,
     RejoinsTwice  |-> FirstRejoins \o <<<<"Restart", 1>>>>,
     InNextSystem  |-> FirstRejoins \o AllRestart \o Bootstrap \o <<<<"Restart", 1>>>>]

Up == IF script = "ThirdIsDown" THEN {1, 2} ELSE Node

(* A grant leads to the next view, and nothing else does.                   *)
NeedsView(n) == \A v \in oldest : v[2] = system[n] => \E g \in grants : g[2] = v[2] /\ g[3] = v[3] + 1

Step ==
    \E n \in Up :
        \/ Pledge(n, {Life(m) : m \in Up}) /\ \A m \in Up : ~ Runs(m)
        \/ Found(n) \/ Join(n)
        \/ NeedsView(n) /\ Lead(n)
        \/ \E m \in Up : Seeks(m) /\ (\A g \in grants : g[1] # Life(m)) /\ Grant(n, Life(m))

SituationsSpec ==
    /\ DiscoveryInit /\ ChooseScript(Situation)
    /\ [][FollowScript(Situation, Do) \/ Continues(Situation, Step, vars)]_<<vars, script, played>>

(* Progress. In the end, every node that is up runs as a site.              *)
AllRunInv == IsAtRest(Situation, Step, vars) => \A n \in Up : Runs(n)

SometimesThirdIncarnationInv == incarnation[1] < 3
=============================================================================
