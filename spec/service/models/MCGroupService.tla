--------------------------- MODULE MCGroupService ----------------------------
(****************************************************************************)
(* GroupService implies all formulas by which `vsync check` checks a trace. *)
(*                                                                          *)
(* This model bounds GroupService, and records the log of each process. The *)
(* formulas are applied to the logs as TraceService applies them to a       *)
(* trace: some to each group, some to all groups together, and those of     *)
(* Survivors to the ends of the logs.                                       *)
(****************************************************************************)
EXTENDS GroupService, TLC

CONSTANTS
    p1, p2, p3, p4,    \* processes
    g, h,              \* groups
    Calls,             \* pairs <<p, addresses>>: what may be multicast
    UsedKinds,         \* the kinds of multicasts
    Suspects,          \* the processes that may be excluded
    Flushing,          \* whether senders ask what is stable
    MaxDirectories,    \* how many directories are agreed on at most
    MaxMulticasts      \* how many messages are multicast at most

VARIABLE log           \* the events that each process has seen: see VSGroups

(* p1 and p2 are in g; p2 and p3 are in h, if there is such a group.        *)
Standing == [processes |-> Process, views |-> [x \in Group |-> View(1, IF x = g THEN <<p1, p2>> ELSE <<p2, p3>>)]]

MemberToG == {<<p1, {g}>>}
ClientToG == {<<p3, {g}>>}
AnyCall   == Process \X {{g}, {h}, {g, h}, {g, p3}}

Last == directories[Len(directories)]

(* The last directory without the processes `gone`, and with these members  *)
(* of x.                                                                    *)
Changed(gone, x, members) ==
    LET next(v, list) == IF list = v.members THEN v ELSE View(v.id + 1, list)
    IN  [processes |-> Last.processes \ gone,
         views |-> [y \in Group |-> next(Last.views[y], IF y = x THEN members ELSE Without(Last.views[y].members, gone))]]

(* The directories that are tried; Agree decides which of them may follow.  *)
(* One process fails, joins at either end of a group, or leaves it.         *)
Failures == {Changed({p}, g, Without(Last.views[g].members, S)) : p \in Suspects, S \in {{}} \cup {{q} : q \in Suspects}}
Joins    == UNION {{Changed({}, x, <<p>> \o Last.views[x].members), Changed({}, x, Last.views[x].members \o <<p>>)} :
                      p \in Process, x \in Group}
Leaves   == {Changed({}, x, Without(Last.views[x].members, {p})) : p \in Process, x \in Group}
AnyChange == Failures \cup Joins \cup Leaves
Tried     == AnyChange

(* In its place: a process joins, and then all leave.                       *)
JoinThenEnd == IF Len(directories) = 1 THEN Joins ELSE {Changed({}, g, <<>>)}

(* Or: p3 joins g, and is removed again. Meanwhile p2 multicasts to both    *)
(* groups, and p3 gets that as a member of h.                               *)
JoinThenLeave == IF Len(directories) = 1 THEN {Changed({}, g, <<p1, p2, p3>>)} ELSE {Changed({}, g, <<p1, p2>>)}
MemberToBoth  == {<<p2, {g, h}>>}

(* p3 and p4 watch p1 and p2 fail, each in a group of its own, and          *)
(* multicast in between. The groups may try to remove them in opposite      *)
(* orders.                                                                  *)
Watched(k, P, inG, inH) == [processes |-> P, views |-> g :> View(k, inG \o <<p3>>) @@ h :> View(k, inH \o <<p4>>)]
BothWatched == Watched(1, Process, <<p1, p2>>, <<p1, p2>>)
TwoFailures ==
    IF Len(directories) = 2 THEN {Watched(3, {p3, p4}, <<>>, <<>>)}
    ELSE {Watched(2, {p2, p3, p4}, <<p2>>, <<p2>>), Watched(2, {p3, p4}, <<p2>>, <<p1>>)}
ToNobody == {<<p3, {}>>, <<p4, {}>>}

(* Or only p3 watches p1 fail, while p4 joins. When p2 fails, the group may *)
(* try to list p1 again, and then removes it a second time.                 *)
OneWatched == [processes |-> Process, views |-> g :> View(1, <<p1, p2, p3>>)]
FailsTwice ==
    CASE Len(directories) = 1 -> {Changed({p1}, g, <<p2, p3, p4>>)}
      [] Len(directories) = 2 -> {Changed({p2}, g, <<p3, p4>>), Changed({p2}, g, <<p3, p4, p1>>)}
      [] OTHER                -> {Changed({}, g, <<p3, p4>>)}

(****************************************************************************)
(* The logs                                                                 *)
(****************************************************************************)
Of(logs, histories) == INSTANCE Survivors WITH log <- logs, history <- histories
Now == INSTANCE Survivors WITH history <- [p \in Process |-> [i \in DOMAIN log[p] |-> log[p][i].entry]]

Installing(entries, x, v) ==
    Now!Extended(entries, Now!Event(IF v = NoView THEN "leave" ELSE "install", v, NoMessage, {}), x, {}, Group)

About(p, event, m, past) ==
    Now!Logged(p, [Now!Event(event, NoView, m.id, past) EXCEPT !.primitive = m.kind, !.sender = {m.id[1]}],
               Now!NoGroup, m.addresses, Group)

(* The log of p after this step, if the step shows p an event.              *)
Grown(p) ==
    {Installing(log[p], x, view'[p][x]) : x \in {x \in Group : view'[p][x] # view[p][x]}}
    \cup {About(p, "multicast", m, Now!CausalPast(p)) : m \in {m \in sent' : m.from = p /\ \A y \in sent : y.id # m.id}}
    \cup {About(p, "deliver", m, {}) : m \in {m \in sent : delivered'[p] = Append(delivered[p], m.id)}}
    \cup {About(p, "safe", m, {m.id}) : m \in {m \in sent : m.from = p /\ m.id \in stable' \ stable}}

(* The rest of a step. (For "= TRUE", see MCService.)                       *)
Recorded ==
    /\ vars' # vars
    /\ Guarantees' = TRUE
    /\ log' = [p \in Process |-> IF Grown(p) = {} THEN log[p] ELSE CHOOSE entries \in Grown(p) : TRUE]

BoundedInit ==
    LET entering(entries, p, x) == IF x \in Group /\ In(p, x, 1) THEN Installing(entries, x, view[p][x]) ELSE entries
    IN  Init /\ log = [p \in Process |-> entering(entering(<<>>, p, g), p, h)]

MayMulticast == Cardinality(sent) < MaxMulticasts
MayAgree     == Len(directories) < MaxDirectories

BoundedNext ==
    \/ MayAgree /\ (\E next \in Tried \ {Last} : Agree(next)) /\ Recorded
    \/ MayAgree /\ (\E p \in Suspects : Exclude(p)) /\ Recorded
    \/ Flushing /\ ReportStable /\ Recorded
    \/ MayMulticast /\ (\E call \in Calls, kind \in UsedKinds : Multicast(call[1], call[2], kind)) /\ Recorded
    \/ \E p \in Process :
        \/ Advance(p) /\ Recorded
        \/ Deliver(p) /\ Recorded
        \/ \E x \in Group : (Install(p, x) \/ Lapse(p, x) \/ Transfer(p, x)) /\ Recorded

BoundedSpec == BoundedInit /\ [][BoundedNext]_<<vars, log>>

(****************************************************************************)
(* What follows                                                             *)
(****************************************************************************)

(* The groups that p is leaving: a directory that still has p has removed   *)
(* it from them.                                                            *)
Leaving(p) ==
    {x \in Group : \E k \in installed[p]..Len(directories) : p \in directories[k].processes /\ p \notin Listed(x, k)}

(* Any process may crash at any time. The formulas are closed under         *)
(* prefixes, so they hold for all crashes if they hold when all processes   *)
(* crash now.                                                               *)
AllCrashed ==
    [p \in Process |-> Now!Logged(p, Now!Event("crash", NoView, NoMessage, {}), Now!NoGroup, Leaving(p), Group)]

InEachGroup(Holds(_)) ==
    \A logs \in {AllCrashed}, x \in Group :
        \A y \in {[p \in Process |-> Of(logs, <<>>)!Projected(p, Len(logs[p]), x)]} : Holds(y)

For(histories) == INSTANCE VSProperties WITH history <- histories

(* The views of each group keep the guarantees about membership.            *)
MembershipInv == InEachGroup(LAMBDA y :
    /\ For(y)!SelfInclusion /\ For(y)!LocalMonotonicity /\ For(y)!InitialViewEvent
    /\ For(y)!RankAgreement /\ For(y)!RankByAge         /\ For(y)!TransitionalSet
    /\ For(y)!PrimaryComponentMembership /\ For(y)!AgreementOnSuccessors)

(* Each group keeps the guarantees about the views in which its messages    *)
(* are delivered, and by whom.                                              *)
MessagesInv == InEachGroup(LAMBDA y :
    /\ For(y)!SendingViewDelivery /\ For(y)!SameViewDelivery /\ For(y)!VirtualSynchrony
    /\ For(y)!CleanFailure        /\ For(y)!Atomicity)

OrderInv == InEachGroup(LAMBDA y :
    /\ For(y)!ReliableFIFO   /\ For(y)!ReliableCausal     /\ For(y)!UniformAgreement
    /\ For(y)!WeakTotalOrder /\ For(y)!ReliableTotalOrder /\ For(y)!GBCASTOrder)

(* In each group, all members deliver a message that is reported as stable. *)
SafeIndicationInv == InEachGroup(LAMBDA y : For(y)!SafeIndication)

(* The guarantees about order and failures also hold across groups.         *)
AcrossGroupsInv ==
    \A logs \in {AllCrashed} : \A y \in {[p \in Process |-> Of(logs, <<>>)!Whole(p, Len(logs[p]))]} :
        /\ For(y)!DeliveryIntegrity /\ For(y)!NoDuplication /\ For(y)!SenderIntegrity
        /\ For(y)!FIFO /\ For(y)!Causal /\ For(y)!CausalAcrossPrimitives
        /\ For(y)!ABCASTOrder /\ For(y)!StrongTotalOrder
        /\ Of(logs, y)!FailureOrder /\ Of(logs, y)!CleanFailureAcrossGroups

(* The states of p in x, as <<view, updates>>: at each view, what it began  *)
(* with, and what it has delivered as a member since.                       *)
StatesOf(p, x) ==
    LET installs == {i \in Now!LoggedAt(p, "install") : log[p][i].group = x}
        began(i) == IF log[p][i].entry.view.id = 1 THEN {{}}
                    ELSE {s.updates : s \in {s \in states : <<s.process, s.group, s.view>> = <<p, x, log[p][i].entry.view.id>>}}
        since(i, j) == {log[p][k].entry.message : k \in {k \in Now!LoggedAt(p, "deliver") \cap i..j : x \in log[p][k].to}}
    IN  UNION {{<<log[p][j].entry.view.id, first \cup since(i, j)>> :
                    first \in began(i), j \in {j \in installs : i <= j /\ \A k \in i..j : log[p][k].views[x] # NoView}} :
               i \in installs}

(* All who get the state of a group for one view get the same.              *)
StateAtJoinInv ==
    \A x \in Group : \A y \in {[p \in Process |-> [s \in StatesOf(p, x) |-> [event |-> "state", state |-> s]]]} :
        For(y)!StateAtJoin

(* If the logs end here, then the processes that are not excluded could all *)
(* continue.                                                                *)
AtEndInv ==
    \A end \in {Now!End(excluded, TRUE, {})} :
        /\ Now!ABCASTOrderAtEnd(end) /\ Now!StrongTotalOrderAtEnd(end)
        /\ Now!CausalAtEnd(end)      /\ Now!CausalAcrossPrimitivesAtEnd(end)
        /\ \A x \in Group :
            /\ Now!PrimaryComponentMembershipAtEnd(end, x)
            /\ Now!VirtualSynchronyAtEnd(end, x) /\ Now!AtomicityAtEnd(end, x)
            /\ Now!ReliableFIFOAtEnd(end, x)     /\ Now!ReliableCausalAtEnd(end, x)
            /\ Now!WeakTotalOrderAtEnd(end, x)   /\ Now!GBCASTOrderAtEnd(end, x)

(****************************************************************************)
(* Reachability. Each formula says that a case never occurs.                *)
(****************************************************************************)
SometimesTransferredInv == \A s \in states : s.updates = {}
SometimesStableInv      == stable = {}
SometimesLapsedInv      == \A m \in sent : \A x \in lapsed : x[3] # m.view
SometimesLostInv        == \A m \in sent : \A p \in m.to : Base!Has(p, m) => Base!Kept(m)
SometimesTwoFailuresInv == \A m \in sent : m.view = 2 => view[m.from][g].id < 3
SometimesBothInv ==
    \A a, b \in Base!Ordered : Cardinality({p \in Process : Base!First(p, a, b) /\ Base!Has(p, b)}) < 2
=============================================================================
