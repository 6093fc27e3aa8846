-------------------------- MODULE MCLeaseSituations --------------------------
(****************************************************************************)
(* Site 1 gets a lease while it is a member, and promises only delay its    *)
(* exclusion. No time passes after the script. See Situations.              *)
(****************************************************************************)
EXTENDS MCLeaseScripted, Situations

(* 2 has promised to keep 1, and so defers its exclusion.                   *)
Deferred ==
    <<<<"Tick">>, <<"Request", 1>>, <<"Grant", 2>>, <<"Propose", 3, {2, 3}>>, <<"Defer", 2, {2, 3}>>>>

(* 2 crashes and misses a view. Then 1 crashes, and 3 needs the witness of  *)
(* 2.                                                                       *)
WitnessIsBehind ==
    <<<<"Crash", 2>>, <<"Propose", 1, Site>>, <<"Accept", 3, Site>>, <<"Commit", Site>>, <<"Install", 3>>,
    <<"Crash", 1>>, <<"Start", 2>>, <<"Tick">>>>

Situation ==
    [FirstLease      |-> <<>>,
     Crashed         |-> <<<<"Crash", 1>>, <<"Tick">>>>,
     KeepsAsking     |-> Deferred \o <<<<"Tick">>>>,
     StaysAfterAll   |-> Deferred \o <<<<"Propose", 1, {1, 2}>>, <<"Accept", 2, {1, 2}>>, <<"Commit", {1, 2}>>>>,
     WitnessIsBehind |-> WitnessIsBehind]

(* The view that site 3 wants.                                              *)
Wanted ==
    CASE script = "FirstLease"    -> Site
      [] script = "StaysAfterAll" -> {1, 2}
      [] OTHER                    -> {2, 3}

Step ==
    \/ Request(1) \/ \E m \in net : ReceiveGrant(1, m)
    \/ Latest # Wanted /\ Propose(3, Wanted)
    \/ \E s \in Site : Install(s) \/ Accept(s, Wanted) \/ Testify(s, Wanted) \/ \E m \in net : Grant(s, m)
    \/ Commit(Wanted)

SituationsSpec ==
    /\ LeaseInit(Site) /\ ChooseScript(Situation)
    /\ [][FollowScript(Situation, Do) \/ Continues(Situation, Step, vars)]_<<vars, script, played>>

(* Progress. In the end the view is committed, and 1 holds a lease if it is *)
(* a member.                                                                *)
LeaseOrViewInv == IsAtRest(Situation, Step, vars) => Latest = Wanted /\ (1 \in Wanted => Holds(1))

SometimesWitnessDecidesInv == Len(views) < 3
=============================================================================
