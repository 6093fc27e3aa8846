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
(* This module adds state transfer, for one group. StateTransfer assumes    *)
(* that all members hear the same events in the same order. Here a member   *)
(* hears what Groups has put into its own log, where concurrent CBCASTs     *)
(* come in any order, and where a member of an excluded site may get        *)
(* messages that no survivor gets. So states are compared as sets of        *)
(* updates.                                                                 *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 2 and 3.                        *)
(* Refines: VirtualSynchrony for each group (SystemService);                *)
(* MulticastService among the sites (SystemSites).                          *)
(* Python: src/vsync/site/layers.py                                         *)
(****************************************************************************)
EXTENDS SystemGroups

CONSTANTS
    Standing,      \* the view of each group at the beginning, or NoView
    Shared,        \* the group whose members share a state, or 0 for none
    Window,        \* how many blocks of a state may be in flight to a joiner
    NoProcess      \* a value that is no process

VARIABLE
    events         \* the views and updates of that group that each process has been told of

(* The variables of StateTransfer. It calls the first three `heard`,        *)
(* `asked` and `net`.                                                       *)
VARIABLES
    eventsHeard, stateAsked, stateNet,
    complete, state, origin, buffered, blocks, total, donor, sources, snapshots, pending, foundings

transferVars == <<eventsHeard, stateAsked, stateNet, complete, state, origin, buffered, blocks, total,
                  donor, sources, snapshots, pending, foundings>>
vars         == <<siteVars, groupVars, events, transferVars>>

(* The first members of the group. They start with an empty state.          *)
Founders == IF Shared = Groups!NoGroup THEN <<>> ELSE Standing[Shared].members

(* State transfer, as process p and its site see it. For StateTransfer a    *)
(* process stands with its site: it has crashed if its site has, and has    *)
(* failed if its site is no longer in the view.                             *)
Transfer(p) == INSTANCE StateTransfer WITH
    Guarantee <- "fifo", Initial <- <<>>, events <- events[p],
    crashed <- {q \in Process : SiteOf[q] \in crashed},
    failed  <- {q \in Process : SiteOf[q] \notin Members(siteView[SiteOf[p]])},
    heard <- eventsHeard, asked <- stateAsked, net <- stateNet

(* The same at the beginning, as the first members see it.                  *)
Initially == INSTANCE StateTransfer WITH
    Guarantee <- "fifo", Initial <- <<>>,
    events <- <<[view |-> View(1, Founders), update |-> 0]>>, failed <- {},
    heard <- eventsHeard, asked <- stateAsked, net <- stateNet

(****************************************************************************)
(* What the groups tell the state transfer                                  *)
(****************************************************************************)

(* Every message to the group is an update of its state. StateTransfer      *)
(* knows updates by their numbers.                                          *)
ProcessList == CHOOSE list \in Orders(Process) : TRUE
UpdateOf(id) ==
    Cardinality(Process) * id[2] + (CHOOSE i \in DOMAIN ProcessList : ProcessList[i] = id[1])

Changed(view) == [view |-> view, update |-> 0]
Updated(id)   == [view |-> NoView, update |-> UpdateOf(id)]

(* The events among these entries of a log: views of the group, and         *)
(* messages to it that are delivered to a member.                           *)
EventsIn(entries) ==
    LET counts(x) == \/ x.entry.event = "install" /\ x.group = Shared
                     \/ x.entry.event = "deliver" /\ Shared \in x.to /\ x.views[Shared] # NoView
        list == SelectSeq(entries, counts)
    IN  [i \in DOMAIN list |->
            IF list[i].group = Shared THEN Changed(list[i].entry.view)
                                      ELSE Updated(list[i].entry.message)]

(* p has left the group, or has failed. If it joins again, that is not      *)
(* followed here.                                                           *)
HasEnded(p) ==
    \E x \in Range(log[p]) : x.entry.event = "crash" \/ (x.entry.event = "leave" /\ x.group = Shared)

(* A view of the group, as it concerns a process that has ended. Its site   *)
(* still serves the states that it has handed over, but it takes no more    *)
(* snapshots, even while the group has not removed it.                      *)
ForEnded(p, view) == View(view.id, Without(view.members, {p}))

(* The events that a step of the lower layers has for p: the new entries of *)
(* its log or, when it has ended, the new view at its site.                 *)
NewEvents(p) ==
    IF ~ HasEnded(p)' THEN EventsIn(SubSeq(log'[p], Len(log[p]) + 1, Len(log'[p])))
    ELSE IF events[p] # <<>> /\ directory'[SiteOf[p]][Shared].id > directory[SiteOf[p]][Shared].id
    THEN <<Changed(ForEnded(p, directory'[SiteOf[p]][Shared]))>>
    ELSE <<>>

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
Init ==
    /\ GroupsInit(Standing)
    /\ events = [p \in Process |->
            IF p \in Range(Founders) THEN <<Changed(View(1, Founders))>> ELSE <<>>]
    /\ Initially!TransferInit

(* This step of the lower layers, whose events are passed up.               *)
Lower(action) ==
    /\ action
    /\ events' = IF Shared = Groups!NoGroup \/ UNCHANGED <<log, directory>> THEN events
                 ELSE [p \in Process |-> events[p] \o NewEvents(p)]
    /\ UNCHANGED transferVars

(* This action of StateTransfer, in which the lower layers do not take      *)
(* part.                                                                    *)
InTransfer(action) == UNCHANGED <<siteVars, groupVars, events>> /\ action

(* The site of p hears an event for it, serves a joiner, or gets its state. *)
Transferring(p) ==
    /\ Idle /\ events[p] # <<>>
    /\ InTransfer(Transfer(p)!React(p))

(* A process that has ended does not hand over a state; a bulk channel      *)
(* breaks; or the last packet of a crashed site is lost.                    *)
TransferFails(p) ==
    /\ Idle /\ events[p] # <<>>
    /\ InTransfer(\/ \E x \in snapshots[p] : Transfer(p)!Forfeit(p, x.view)
                  \/ \E kept \in BOOLEAN : Transfer(p)!Break(p, kept)
                  \/ \E q \in Process : Transfer(p)!Lose(p, q))

Next == Lower(GroupsNext) \/ \E p \in Process : Transferring(p) \/ TransferFails(p)

Spec == Init /\ [][Next]_vars

(****************************************************************************)
(* Assumptions: what StateTransfer needs from Groups                        *)
(****************************************************************************)

(* The positions of the views that have p as a member, among its events.    *)
ViewsOf(p) == {i \in DOMAIN events[p] : p \in Members(events[p][i].view)}

(* The updates that p was told of in the view that ends at its i-th event.  *)
UpdatesBefore(p, i) ==
    {events[p][k].update : k \in (Max({j \in ViewsOf(p) : j < i}) + 1)..(i - 1)}

(* StateTransfer assumes that members hear the same events. As far as it    *)
(* depends on that: two members hear the same view under one number, and if *)
(* both continue into it, the same updates in the view before.              *)
SameEventsInv ==
    \A p, q \in Process : \A i \in ViewsOf(p), j \in ViewsOf(q) :
        events[p][i].view.id = events[q][j].view.id =>
            /\ events[p][i] = events[q][j]
            /\ i > 1 /\ j > 1 => UpdatesBefore(p, i) = UpdatesBefore(q, j)

(* All that the layers assume of each other.                                *)
AssumptionsInv ==
    /\ ViewsAgreeInv /\ ViewsSucceedInv /\ ToldBeforeForgottenInv /\ NobodyLacksInv /\ StoredFirstInv
    /\ AgreedInv /\ SameEpochInv /\ CompleteInv /\ DirectoryFirstInv /\ AcceptedInv /\ GenuineInv
    /\ SameEventsInv

(****************************************************************************)
(* The guarantee of state transfer                                          *)
(****************************************************************************)

(* For each view that p has heard as a member with its state: its number,   *)
(* and the updates that p had then. Members that leave forget their state.  *)
StatesOf(p) ==
    IF ~ complete[p] \/ eventsHeard[p] \notin 1..Len(events[p]) \/ HasEnded(p) THEN {}
    ELSE {<<events[p][i].view.id, Range(state[p]) \ {events[p][k].update : k \in i..eventsHeard[p]}>> :
            i \in {j \in ViewsOf(p) : j <= eventsHeard[p]}}

(* State at Join, across all layers. No member has an update twice, and at  *)
(* each view all members have the same updates, whether they heard them or  *)
(* got them with their state. (The exception is a state that was started    *)
(* again, because all members that had the old one were lost.)              *)
StateAtJoinInv ==
    /\ \A p \in Process : Distinct(state[p])
    /\ \A p, q \in Process : origin[p] = origin[q] =>
        \A x \in StatesOf(p), y \in StatesOf(q) : x[1] = y[1] => x = y
=============================================================================
