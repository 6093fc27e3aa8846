---------------------------- MODULE SystemService ----------------------------
(****************************************************************************)
(* The system refines GroupService: views, multicasts of members and of     *)
(* clients with their order, stability, and the states of joiners.          *)
(*                                                                          *)
(* After each step that may show something to a process, the state of the   *)
(* service catches up, as GroupServiceMapping describes.                    *)
(****************************************************************************)
EXTENDS System

VARIABLES
    shown,         \* the state of GroupService
    isBehind       \* whether it has to catch up

serviceVars == <<shown, isBehind>>

HostedBy(S) == {p \in Process : SiteOf[p] \in S}

(* The states that joiners have got, except those that were started again   *)
(* after all holders were lost.                                             *)
JoinersStates ==
    UNION {{[process |-> m[1], group |-> m[2], view |-> x[1],
             updates |-> {id \in Groups!Messages("multicast") : UpdateOf(id) \in x[2]}] :
                x \in {x \in StatesOf(m) : x[1] = events[m][1].view.id}} :
           m \in {m \in Membership \ Range(Founders) : origin[m] <= 1}}

Facts ==
    [stopped     |-> failedProcesses \cup HostedBy(crashed),
     excluded    |-> HostedBy(SiteService!Dropped),
     epoch       |-> [p \in Process |-> EpochOf(SiteOf[p])],
     directories |-> {[epoch  |-> EpochOf(s), views |-> directory[s], hosted |-> HostedBy(Members(siteView[s])),
                       failed |-> Groups!Gone(agreedAt[s][applied[s]].changes, Groups!NoGroup)] :
                         s \in {s \in Site : Groups!Knows(s)}},
     kind        |-> IF \E s \in Site : Due(s, "multicast") THEN effects[1].kind ELSE "",
     states      |-> JoinersStates]

AsService == INSTANCE GroupServiceMapping WITH
    Group <- Range(GroupList), facts <- Facts,
    FirstDirectory <- [processes |-> HostedBy(Range(FirstSites)), views |-> Standing]

ServiceInit == shown = AsService!Initially(EpochOf(FirstSites[1])) /\ isBehind = FALSE

(* Nothing happens; the model only notes the last events for its check.     *)
Copy == isBehind /\ AsService!CatchUp /\ isBehind' = FALSE /\ UNCHANGED vars

(* This step of the system.                                                 *)
Observed(action) ==
    /\ ~ isBehind
    /\ action
    /\ isBehind' = ~ UNCHANGED <<log, applied, crashed, failedProcesses, agreedViews, complete>>
    /\ UNCHANGED shown

ObservedSpec == Init /\ ServiceInit /\ [][Copy \/ Observed(Next)]_<<vars, serviceVars>>

ServiceProp == AsService!Refines

THEOREM ObservedSpec => ServiceProp /\ SiteServiceProp

(* The formulas of VSProperties, on these histories of the processes.       *)
Seeing(h) == INSTANCE VSProperties WITH history <- h

(* The guarantees about views and their messages hold in every group, also  *)
(* for clients and for members that come back.                              *)
Guarantees ==
    /\ Groups!DeliveryIntegrity /\ Groups!NoDuplication /\ Groups!SameMembershipInv
    /\ \A g \in Groups!Group : \A h \in {Groups!InGroupOnly(g)} :
        /\ Seeing(h)!SelfInclusion       /\ Seeing(h)!LocalMonotonicity
        /\ Seeing(h)!RankAgreement       /\ Seeing(h)!PrimaryComponentMembership
        /\ Seeing(h)!SendingViewDelivery /\ Seeing(h)!SameViewDelivery
        /\ Seeing(h)!VirtualSynchrony    /\ Seeing(h)!Atomicity
        /\ Seeing(h)!CleanFailure        /\ Seeing(h)!SafeIndication

(* They depend on the logs alone, so it is enough to check them where a log *)
(* has just grown.                                                          *)
GuaranteesInv == (\E p \in Process : shown.copied[p] < Len(log[p])) => Guarantees
=============================================================================
