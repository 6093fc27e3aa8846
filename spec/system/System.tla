------------------------------- MODULE System --------------------------------
(****************************************************************************)
(* The system: everything that a site runs, in one specification.           *)
(*                                                                          *)
(*     processes      call Create, AskToJoin, Send, ...; see `log`, `state` *)
(*         |                                                                *)
(*     StateTransfer  a joiner gets the state of its group         (here)   *)
(*         |                                                                *)
(*     Groups         groups, and multicasts to them       (SystemGroups)   *)
(*         |                                                                *)
(*     Gbcast         Flush, CBCAST, ABCAST, GBCAST         (SystemSites)   *)
(*         |                                                                *)
(*     SiteViews      agreement on the views of the sites   (SystemSites)   *)
(*                                                                          *)
(* Each layer is an instance of its module, unchanged. The modules can be   *)
(* read and checked alone, because each describes what it needs from the    *)
(* others as its environment. Here those environments are gone: a layer     *)
(* gets its inputs only from the adjacent layers of its own site, and from  *)
(* the network. What is left to the environment is what really is outside:  *)
(* the calls of processes, crashes, suspicions, and sites that ask to join. *)
(*                                                                          *)
(* What one layer assumes of another is a formula, at the end of the module *)
(* that connects the two. AssumptionsInv is all of them. SystemService      *)
(* states that the whole refines the service.                               *)
(*                                                                          *)
(* Below the system are FIFO channels, which Link provides (it refines      *)
(* Channels), and unique names for the sites, which Discovery provides      *)
(* (SystemDiscovery).                                                       *)
(*                                                                          *)
(* Above it, a node adds leases (SystemLease) and streams the states        *)
(* (SystemStream).                                                          *)
(*                                                                          *)
(* This module adds state transfer. The processes of StateTransfer are      *)
(* memberships, each a process in one group, so one instance serves all     *)
(* groups. It assumes that all members hear the same events in the same     *)
(* order. Here a member hears what Groups has put into its own log, where   *)
(* concurrent CBCASTs come in any order, and where a member of an excluded  *)
(* site may get messages that no survivor gets. So states are compared as   *)
(* sets of updates.                                                         *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 2 and 3.                        *)
(* Refines: GroupService (SystemService); Service among the sites           *)
(* (SystemSites).                                                           *)
(* Python: src/vsync/site/layers.py                                         *)
(****************************************************************************)
EXTENDS SystemGroups

CONSTANTS
    Standing,      \* the view of each group at the beginning, or NoView
    Shared,        \* the groups whose members share a state
    Window,        \* how many blocks of a state may be in flight to a joiner
    NoProcess      \* a value that is no process

VARIABLE
    events         \* the views and updates of its group that each membership has been told of

(* The variables of StateTransfer. It calls the first three `heard`,        *)
(* `asked` and `net`.                                                       *)
VARIABLES
    eventsHeard, stateAsked, stateNet,
    complete, state, origin, buffered, blocks, total, donor, sources, snapshots, pending, foundings

transferVars == <<eventsHeard, stateAsked, stateNet, complete, state, origin, buffered, blocks, total,
                  donor, sources, snapshots, pending, foundings>>
vars         == <<siteVars, groupVars, events, transferVars>>

(* A process in a group with a state. (TLC would not tabulate a function on *)
(* a product of sets, but evaluate it at each use.)                         *)
Membership == {<<p, g>> : p \in Process, g \in Shared}

Home(m) == SiteOf[m[1]]

(* A view of group g, with the memberships in place of its members.         *)
In(g, view) == View(view.id, [i \in DOMAIN view.members |-> <<view.members[i], g>>])

(* The first members of all groups. They start with an empty state, and so  *)
(* does the creator of a later group.                                       *)
Founders ==
    LET groups == Without(GroupList, Range(GroupList) \ Shared)
        upTo[i \in 0..Len(groups)] ==
            IF i = 0 THEN <<>> ELSE upTo[i - 1] \o In(groups[i], Standing[groups[i]]).members
    IN  upTo[Len(groups)]

(* A snapshot has one block for each update, and at least one.              *)
ByUpdate(m, snapshot) ==
    IF snapshot.state = <<>> THEN <<<<>>>> ELSE [i \in DOMAIN snapshot.state |-> <<snapshot.state[i]>>]

(* State transfer, as membership m and its site see it. For StateTransfer a *)
(* process stands with its site: it has crashed if its site has, and has    *)
(* failed if its site is no longer in the view.                             *)
Transfer(m) == INSTANCE StateTransfer WITH
    Process <- Membership, Guarantee <- "fifo", Initial <- <<>>, Cut <- ByUpdate, events <- events[m],
    crashed <- {n \in Membership : Home(n) \in crashed},
    failed  <- {n \in Membership : Home(n) \notin Members(siteView[Home(m)])},
    heard <- eventsHeard, asked <- stateAsked, net <- stateNet

(* The same at the beginning, as the first members see it.                  *)
Initially == INSTANCE StateTransfer WITH
    Process <- Membership, Guarantee <- "fifo", Initial <- <<>>, Cut <- ByUpdate,
    events <- <<[view |-> View(1, Founders), update |-> 0]>>, failed <- {},
    heard <- eventsHeard, asked <- stateAsked, net <- stateNet

(****************************************************************************)
(* What the groups tell the state transfer                                  *)
(****************************************************************************)

(* Every message to a group is an update of its state. StateTransfer knows  *)
(* updates by their numbers.                                                *)
PlaceIn(list, x) == CHOOSE i \in DOMAIN list : list[i] = x
ProcessList      == CHOOSE list \in Orders(Process) : TRUE
UpdateOf(id)     == Cardinality(Process) * id[2] + PlaceIn(ProcessList, id[1])

Changed(g, view) == [view |-> In(g, view), update |-> 0]
Updated(id)      == [view |-> NoView, update |-> UpdateOf(id)]

(* This entry of a log delivers a message to g, and to a member of g.       *)
IsUpdate(g, x) == x.entry.event = "deliver" /\ g \in x.to /\ x.views[g] # NoView

(* The events of g among these entries of a log: its views and its updates. *)
EventsIn(g, entries) ==
    LET counts(x) == (x.entry.event = "install" /\ x.group = g) \/ IsUpdate(g, x)
        list == SelectSeq(entries, counts)
    IN  [i \in DOMAIN list |->
            IF list[i].group = g THEN Changed(g, list[i].entry.view) ELSE Updated(list[i].entry.message)]

(* The process has left the group, or has failed. If it joins again, that   *)
(* is not followed here.                                                    *)
HasEnded(m) ==
    \E x \in Range(log[m[1]]) : x.entry.event = "crash" \/ (x.entry.event = "leave" /\ x.group = m[2])

(* A view of a group, as it concerns a process that has ended. Its site     *)
(* still serves the states that it has handed over, but it takes no more    *)
(* snapshots, even while the group has not removed it.                      *)
ForEnded(p, view) == View(view.id, Without(view.members, {p}))

(* The events that a step of the lower layers has for p in g: the new       *)
(* entries of its log or, when it has ended, the new view at its site.      *)
NewEvents(p, g) ==
    IF ~ HasEnded(<<p, g>>)' THEN EventsIn(g, SubSeq(log'[p], Len(log[p]) + 1, Len(log'[p])))
    ELSE IF events[<<p, g>>] # <<>> /\ directory'[SiteOf[p]][g].id > directory[SiteOf[p]][g].id
    THEN <<Changed(g, ForEnded(p, directory'[SiteOf[p]][g]))>>
    ELSE <<>>

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
Init ==
    /\ GroupsInit(Standing)
    /\ events = [m \in Membership |-> IF m \in Range(Founders) THEN <<Changed(m[2], Standing[m[2]])>> ELSE <<>>]
    /\ Initially!TransferInit

(* This step of the lower layers, whose events are passed up.               *)
Lower(action) ==
    /\ action
    /\ events' = IF Shared = {} \/ UNCHANGED <<log, directory>> THEN events
                 ELSE [m \in Membership |-> events[m] \o NewEvents(m[1], m[2])]
    /\ UNCHANGED transferVars

(* This action of StateTransfer, in which the lower layers do not take      *)
(* part.                                                                    *)
InTransfer(action) == UNCHANGED <<siteVars, groupVars, events>> /\ action

(* A site passes on views and failures in one order. So it tells m of a     *)
(* failure only when m has heard the view that the site has of its group.   *)
(* Otherwise a joiner that has been dropped could hear of its donor's crash *)
(* first. It would start a new state, although the donor has given the old  *)
(* one to the next joiner (MCSystemLagging_TwoStates).                      *)
(*                                                                          *)
(* Unlike this, the implementation tells of a failed site just before the   *)
(* view that this very failure causes. That does no harm, because no elder  *)
(* on the failed site is told of that view.                                 *)
MayHearFailure(m) == Transfer(m)!CurrentView(m).id = directory[Home(m)][m[2]].id

(* The site of m hears an event for it, serves a joiner, or gets its state. *)
Transferring(m) ==
    /\ Idle /\ events[m] # <<>>
    /\ InTransfer(Transfer(m)!React(m))
    /\ \A n \in Range(sources[m]) : Transfer(m)!HearFailure(m, n) => MayHearFailure(m)

(* A process that has ended does not hand over a state; a bulk channel      *)
(* breaks; or the last packet of a crashed site is lost.                    *)
TransferFails(m) ==
    /\ Idle /\ events[m] # <<>>
    /\ InTransfer(\/ \E x \in snapshots[m] : Transfer(m)!Forfeit(m, x.view)
                  \/ \E kept \in BOOLEAN : Transfer(m)!Break(m, kept)
                  \/ \E n \in Membership : Transfer(m)!Lose(m, n))

Next == Lower(GroupsNext) \/ \E m \in Membership : Transferring(m) \/ TransferFails(m)

Spec == Init /\ [][Next]_vars

(****************************************************************************)
(* Assumptions: what StateTransfer needs from Groups                        *)
(****************************************************************************)

(* The memberships in the group of m.                                       *)
Fellows(m) == Process \X {m[2]}

(* The positions of the views that have m as a member, among its events.    *)
ViewsOf(m) == {i \in DOMAIN events[m] : m \in Members(events[m][i].view)}

(* The updates that m was told of in the view that ends at its i-th event.  *)
UpdatesBefore(m, i) ==
    {events[m][k].update : k \in (Max({j \in ViewsOf(m) : j < i}) + 1)..(i - 1)}

(* StateTransfer assumes that members hear the same events. As far as it    *)
(* depends on that: two members hear the same view under one number, and if *)
(* both continue into it, the same updates in the view before.              *)
SameEventsInv ==
    \A m \in Membership : \A n \in Fellows(m) : \A i \in ViewsOf(m), j \in ViewsOf(n) :
        events[m][i].view.id = events[n][j].view.id =>
            /\ events[m][i] = events[n][j]
            /\ i > 1 /\ j > 1 => UpdatesBefore(m, i) = UpdatesBefore(n, j)

(* The elders of m, and those who joined with it, whose sites have failed   *)
(* as far as the site of m knows.                                           *)
FailedElders(m) == {n \in Members(events[m][1].view) : Home(n) \notin Members(siteView[Home(m)])}

(* StateTransfer assumes that views and failures are heard in one order     *)
(* (HearsInOrderStep). No site has a view that excludes it. And when m may  *)
(* hear that an elder has failed, it has heard each view that this elder is *)
(* ever told of, even if the elder's site still runs.                       *)
HearsInOrderInv ==
    \A m \in {x \in Membership : events[x] # <<>> /\ Home(x) \notin crashed} :
        /\ Home(m) \in Members(siteView[Home(m)])
        /\ \A n \in FailedElders(m) :
            MayHearFailure(m) => \A x \in Range(events[n]) : x.view.id <= Transfer(m)!CurrentView(m).id

(* All that the layers assume of each other.                                *)
AssumptionsInv ==
    /\ ViewsAgreeInv /\ ViewsSucceedInv /\ ToldBeforeForgottenInv /\ NobodyLacksInv /\ StoredFirstInv
    /\ AgreedInv /\ SameEpochInv /\ CompleteInv /\ DirectoryFirstInv /\ AcceptedInv /\ GenuineInv
    /\ SameEventsInv /\ HearsInOrderInv

(****************************************************************************)
(* The guarantee of state transfer                                          *)
(****************************************************************************)

(* For each view that m has heard as a member with its state: its number,   *)
(* and the updates that m had then. Members that leave forget their state.  *)
StatesOf(m) ==
    IF ~ complete[m] \/ eventsHeard[m] \notin 1..Len(events[m]) \/ HasEnded(m) THEN {}
    ELSE {<<events[m][i].view.id, Range(state[m]) \ {events[m][k].update : k \in i..eventsHeard[m]}>> :
            i \in {j \in ViewsOf(m) : j <= eventsHeard[m]}}

(* State at Join, across all layers. No member has an update twice, and at  *)
(* each view all members have the same updates, whether they heard them or  *)
(* got them with their state. If all who had the state were lost, a joiner  *)
(* starts a new one. An excluded member may then still have the old state,  *)
(* but only in the views before that start: no view has two states.         *)
StateAtJoinInv ==
    \A m \in Membership :
        /\ Distinct(state[m])
        /\ \A n \in Fellows(m) : \A x \in StatesOf(m), y \in StatesOf(n) :
            x[1] = y[1] =>
                /\ origin[m] = origin[n] => x = y
                /\ origin[m] # origin[n] => x[1] < Max({origin[m], origin[n]})

THEOREM Spec => [](AssumptionsInv /\ StateAtJoinInv)
=============================================================================
