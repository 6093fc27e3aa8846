----------------------- MODULE MCWatermarksSituations ------------------------
(****************************************************************************)
(* Node 3 joins node 1, begins a service, and issues tokens, also after     *)
(* exclusions and restarts. See Situations.                                 *)
(****************************************************************************)
EXTENDS MCWatermarksScripted, Situations

Situation ==
    [Joins            |-> <<>>,
     JoinsLater       |-> <<<<"Commit", 1, {1}>>>>,
     OtherRestarts    |-> <<<<"Restart", {2}>>>>,
     ClusterRestarts  |-> <<<<"Restart", Node>>, <<"Bootstrap", {1, 3}>>>>,
     JoinsNextCluster |-> <<<<"Restart", Node>>, <<"Bootstrap", {1}>>>>]

Up     == {1, 3}
Tokens == 2

Step ==
    \/ Latest # Up /\ Commit(1, Up)
    \/ \E n, m \in Up : Install(n, m) \/ Hear(n, m) \/ Confirm(n, m)
    \/ Begin(3) \/ Complete(3)
    \/ service[3].next <= Tokens /\ (Raise(3) \/ Issue(3))

SituationsSpec ==
    /\ WatermarksInit(Founders) /\ ChooseScript(Situation)
    /\ [][FollowScript(Situation, Do) \/ Continues(Situation, Step, vars)]_<<vars, script, played>>

(* Progress. In the end the service has issued all tokens that it was asked *)
(* for.                                                                     *)
TokensIssuedInv == IsAtRest(Situation, Step, vars) => issued = Tokens

(* Quiescence. That takes a bounded number of steps.                        *)
QuiescenceInv == played < 20
=============================================================================
