----------------------- MODULE MCGroupsScriptedService -----------------------
(****************************************************************************)
(* The scripts of MCGroupsScripted refine GroupService. Between them they   *)
(* take every action of Groups, and make the calls of a careless program.   *)
(****************************************************************************)
EXTENDS MCGroupsScripted, MCGroupsRefines

ScriptedServiceNext == (Copy /\ UNCHANGED <<script, played, taken>>) \/ Observed(ScriptedNext)

ScriptedServiceSpec ==
    RefinesInit /\ ChooseScript(Scripts) /\ taken = 0 /\ [][ScriptedServiceNext]_<<scriptedVars, shown, isBehind>>

(* MCGroupsCareless_EnrolsDeparted: a site enrols a process whose failure   *)
(* it has applied.                                                          *)
NeverDeparted(s, q) == FALSE

(* MCGroupsCareless_WelcomesByOldView: a member welcomes a process that it  *)
(* has seen only in an earlier membership, as up to release 0.6.0.          *)
HasEverSeen(q, x, p) == p \in Members(ViewsSoFar(q, Group)[x])

(* MCGroupsCareless_KeepsProposal: a site still proposes to add a process   *)
(* whose failure it has applied.                                            *)
WithdrawsNothing(s, changes) == {}
=============================================================================
