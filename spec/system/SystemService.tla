---------------------------- MODULE SystemService ----------------------------
(****************************************************************************)
(* The system refines the service: what the members of each group see is a  *)
(* behavior of VirtualSynchrony.                                            *)
(*                                                                          *)
(* One step of the system may show several events to several processes, and *)
(* a step of the service shows one. So this module adds variables that no   *)
(* action of the system reads, and steps that copy the new entries of the   *)
(* logs into them one by one.                                               *)
(*                                                                          *)
(* The service has one group, which exists from the beginning, and only     *)
(* members. Therefore:                                                      *)
(*                                                                          *)
(*   - the groups that are created later, and the messages of clients, are  *)
(*     left out (GuaranteesInv covers them);                                *)
(*   - a process that leaves a group has crashed, as far as the service of  *)
(*     that group can tell, and does not come back;                         *)
(*   - a member delivers its own multicast at once. (In the system it may   *)
(*     do so later, but in the same view: Atomicity.)                       *)
(*                                                                          *)
(* The order of delivery is not compared here. Processes get their messages *)
(* in the order in which their sites do, and SiteServiceProp is about that. *)
(*                                                                          *)
(* Source: Abadi and Lamport, The Existence of Refinement Mappings, 1991.   *)
(****************************************************************************)
EXTENDS System

VARIABLES
    groupViews,    \* the views that each group has had, at any site
    shown,         \* the histories in each group, as the service has them
    copied         \* how many entries of each log are in them

serviceVars == <<groupViews, shown, copied>>

(* The guarantees, on these histories of the processes.                     *)
Seeing(h) == INSTANCE VSProperties WITH history <- h

(* The groups that exist from the beginning.                                *)
Served == {g \in Groups!Group : Standing[g] # NoView}

(* The multicasts of q as a member of g.                                    *)
SentIn(q, g) ==
    {history[q][i].message : i \in {j \in Groups!Places(q, "multicast") : Groups!Belongs(q, log[q][j], g)}}

(* The service counts the multicasts of a process in each group.            *)
Renumbered(m, g) == <<m[1], Cardinality({x \in SentIn(m[1], g) : x[2] <= m[2]})>>

(* The events of the service of g for this event of p.                      *)
Translated(p, g, e) ==
    IF Seeing(shown[g])!Places(p, "crash") # {} THEN <<>> ELSE
    CASE e.event = "install" -> <<e>>
      [] e.event \in {"leave", "crash"} ->
            <<Groups!Event("crash", Seeing(shown[g])!CurrentView(p), NoMessage, {})>>
      [] e.event = "multicast" ->
            <<Groups!Event("multicast", e.view, Renumbered(e.message, g), Seeing(shown[g])!CausalPast(p)),
              Groups!Event("deliver", e.view, Renumbered(e.message, g), {})>>
      [] e.event = "deliver" /\ e.message[1] # p /\ e.message \in SentIn(e.message[1], g) ->
            <<[e EXCEPT !.message = Renumbered(@, g)]>>
      [] OTHER -> <<>>

ServiceInit ==
    /\ groupViews = [g \in Served |-> <<Standing[g]>>]
    /\ shown      = [g \in Served |-> Groups!InGroupOnly(g)]
    /\ copied     = [p \in Process |-> Len(log[p])]

(* The processes with entries that have still to be copied.                 *)
Behind == {p \in Process : copied[p] < Len(log[p])}

(* The next entry of one of them is copied.                                 *)
Copy ==
    /\ Behind # {}
    /\ \E p \in {CHOOSE q \in Behind : TRUE} : \E x \in {log[p][copied[p] + 1]} :
        /\ shown' = [g \in Served |->
                IF Groups!Belongs(p, x, g)
                THEN [shown[g] EXCEPT ![p] = @ \o Translated(p, g, Groups!InGroup(p, x, g))]
                ELSE shown[g]]
        /\ copied' = [copied EXCEPT ![p] = @ + 1]
    /\ UNCHANGED <<vars, groupViews>>

(* This step of the system. A group has one more view when the first site   *)
(* has applied it.                                                          *)
Observed(action) ==
    /\ Behind = {}
    /\ action
    /\ groupViews' = [g \in Served |->
            LET later == {v \in {directory'[s][g] : s \in Site} : v.id > Len(groupViews[g])}
            IN  IF later = {} THEN groupViews[g] ELSE Append(groupViews[g], CHOOSE v \in later : TRUE)]
    /\ UNCHANGED <<shown, copied>>

ObservedSpec == Init /\ ServiceInit /\ [][Copy \/ Observed(Next)]_<<vars, serviceVars>>

(* The service of group g.                                                  *)
Service(g) == INSTANCE VirtualSynchrony WITH
    Founders <- Standing[g].members, Ordering <- "none",
    views <- groupViews[g], history <- shown[g],
    crashed <- {p \in Process : Seeing(shown[g])!Places(p, "crash") # {}}

(* The refinement: ObservedSpec implies Service(g)!Spec for each such       *)
(* group.                                                                   *)
ServiceStep == \A g \in Served : UNCHANGED <<groupViews[g], shown[g]>> \/ Service(g)!Next
ServiceProp == (\A g \in Served : Service(g)!Init) /\ [][ServiceStep]_serviceVars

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
GuaranteesInv == Behind # {} => Guarantees
=============================================================================
