------------------------------- MODULE Boundary -------------------------------
(****************************************************************************)
(* The boundary between a site and its processes: what a process asks for,  *)
(* and what it is told.                                                     *)
(*                                                                          *)
(* SystemGroups lets a site send any multicast for a process, and only      *)
(* writes the events of that process into `log`. So a site that sends a     *)
(* uniform ABCAST as a plain one, or keeps a delivery to itself, takes      *)
(* nothing but allowed steps. This module rules that out with two queues    *)
(* for each process. A multicast waits in `asked` until Groups sends        *)
(* exactly that multicast. An event of Groups waits in `due` until the      *)
(* process is told exactly that event.                                      *)
(*                                                                          *)
(* These requests take no step of Groups:                                   *)
(*   - A call that the site rejects with an error never enters, and is not  *)
(*     recorded.                                                            *)
(*   - A multicast whose destinations are at no site comes back to its      *)
(*     process (LackDestinations).                                          *)
(*   - What is still queued when its process stops is dropped (EndProcess). *)
(*   - A direct reply bypasses the protocols.                               *)
(*                                                                          *)
(* TraceContents compares those replies, the contents of deliveries, and    *)
(* what a node hands to the process. Left out of both: the calls that       *)
(* change the members of groups, of which only the resulting views are      *)
(* compared; refusals and monitors; and all that happens inside the         *)
(* process. So a batch of the outbox is one message here.                   *)
(*                                                                          *)
(* Python: src/vsync/traces/calls.py records the calls, and                 *)
(* src/vsync/modelcheck/validation/recorded/boundary.py writes the lines.   *)
(****************************************************************************)
EXTENDS SystemGroups

VARIABLE
    boundary       \* for each process, a record with the fields of Unstarted

Unstarted ==
    [recorded |-> FALSE,  \* whether its calls are recorded; before 0.6.0 they were not
     stopped  |-> FALSE,  \* whether it has crashed, or has been told that it is killed
     asked    |-> <<>>,   \* the multicasts that it has asked for, and that are not sent
     sent     |-> 0,      \* how many of its multicasts are sent
     flushes  |-> <<>>,   \* its open calls of flush, each made after `n` multicasts
     unasked  |-> {},     \* <<t, n>>: its n-th is the first to reach site t since t was asked
     askable  |-> {},     \* the sites of its multicasts that no finished flush has covered
     due      |-> <<>>,   \* the events that it has still to be told
     held     |-> {},     \* those of them that wait for its welcome to a group
     awaited  |-> {}]     \* the groups whose state it waits for

BoundaryInit == boundary = [p \in Process |-> Unstarted]

(****************************************************************************)
(* Events                                                                   *)
(****************************************************************************)

(* All events have the same fields, so that TLC can compare any two. A      *)
(* `group` is given for views only.                                         *)
Notice(event, group, what) == [event |-> event, group |-> group, what |-> what]

WasSent(id, kind, to) == Notice("multicast", 0, [message |-> id, kind |-> kind, to |-> to])
Delivery(id, sender)  == Notice("deliver", 0, [message |-> id, sender |-> sender])
NewView(g, view)      == Notice("install", g, view)
HasLeft(g)            == Notice("leave", g, [left |-> g])
Configured(g, k, digest) == Notice("is configured", 0, [of |-> g, view |-> k, digest |-> digest])
FlushDone(ticket)     == Notice("flush returns", 0, [ticket |-> ticket])

(* The deliveries and views among these entries of a log.                   *)
NoticesIn(entries) ==
    LET isTold(x) == x.entry.event \in {"deliver", "install", "leave"}
        notice(x) ==
            CASE x.entry.event = "deliver" -> Delivery(x.entry.message, x.entry.message[1])
              [] x.entry.event = "install" -> NewView(x.group, x.entry.view)
              [] x.entry.event = "leave"   -> HasLeft(x.group)
    IN  CHOOSE all \in {[i \in DOMAIN told |-> notice(told[i])] : told \in {SelectSeq(entries, isTold)}} : TRUE

(****************************************************************************)
(* Steps of a process                                                       *)
(****************************************************************************)

(* p starts, and all its calls will be recorded.                            *)
StartProcess(p) ==
    /\ ~ boundary[p].recorded /\ boundary[p].sent = 0
    /\ boundary' = [boundary EXCEPT ![p].recorded = TRUE]

(* p asks for a multicast. The request has its `kind`, its destinations     *)
(* `to`, and a checksum of its `body`.                                      *)
CallMulticast(p, request) ==
    /\ boundary[p].recorded /\ ~ boundary[p].stopped
    /\ boundary' = [boundary EXCEPT ![p].asked = Append(@, request)]

(* p calls flush, which covers all multicasts that it has asked for.        *)
CallFlush(p, ticket) ==
    /\ boundary[p].recorded /\ ~ boundary[p].stopped
    /\ boundary' = [boundary EXCEPT ![p].flushes =
            Append(@, [ticket |-> ticket, n |-> boundary[p].sent + Len(boundary[p].asked)])]

(* The other sites of the view of s.                                        *)
OtherSites(s) == Members(siteView[s]) \ {s}

(* The next multicast of p comes back, because it would reach no site. The  *)
(* calls of flush behind it cover one multicast fewer.                      *)
LackDestinations(p, to) ==
    LET without(call) == IF call.n > boundary[p].sent THEN [call EXCEPT !.n = @ - 1] ELSE call
    IN  /\ boundary[p].asked # <<>>
        /\ Head(boundary[p].asked).to = to
        /\ Groups!Resolved(SiteOf[p], to) = {}
        /\ boundary' = [boundary EXCEPT ![p].asked = Tail(@),
                                        ![p].flushes = [i \in DOMAIN @ |-> without(@[i])]]

(* p is told the next event that is due.                                    *)
Tell(p, told) ==
    /\ boundary[p].due # <<>>
    /\ told = Head(boundary[p].due)
    /\ told \notin boundary[p].held
    /\ boundary' = [boundary EXCEPT ![p].due = Tail(@)]

(* p is killed, and has not been told yet.                                  *)
IsKilled(p) == (Groups!IsKilled(p) \/ p \in failedProcesses) /\ ~ boundary[p].stopped

(* The killed process p has been told all events before its kill, or has    *)
(* crashed.                                                                 *)
HasToEnd(p) == boundary[p].stopped \/ (Groups!MayStop(p) /\ boundary[p].due = <<>>)

(* For a call of flush, site s asks whether the multicasts of p are         *)
(* delivered. It asks each site that one has gone to since it last asked.   *)
(* It may ask again those that an earlier call still waits for.             *)
AskDelivery(s, p, recipients) ==
    /\ SiteOf[p] = s
    /\ boundary[p].recorded /\ ~ IsKilled(p) =>
        /\ {x[1] : x \in boundary[p].unasked} \cap OtherSites(s) \subseteq recipients
        /\ recipients \subseteq boundary[p].askable \cap OtherSites(s)
    /\ boundary' = [boundary EXCEPT ![p].unasked = {}]

(* The answer goes to the site of p.                                        *)
ConfirmDelivery(p, recipients) == recipients = {SiteOf[p]} /\ UNCHANGED boundary

(* p gets the state of g, or learns that it is lost. (TraceStateTransfer    *)
(* checks when it may.)                                                     *)
GetState(p, g) == boundary' = [boundary EXCEPT ![p].awaited = @ \ {g}]

(* The events that p should have been told by now: all that are due, unless *)
(* the first waits for a welcome or a state, or its site has crashed.       *)
Overdue(p) ==
    LET due == boundary[p].due
    IN  IF \/ due = <<>> \/ SiteOf[p] \in crashed
           \/ Head(due) \in boundary[p].held
           \/ Head(due).group \in boundary[p].awaited
        THEN <<>> ELSE due

(* Site s has handled an input, and has kept no event to itself.            *)
EndInput(s) ==
    /\ \A p \in {q \in Process : boundary[q].due # <<>> /\ SiteOf[q] = s} : Overdue(p) = <<>>
    /\ UNCHANGED boundary

(* p stops. It asks for nothing more, and is told nothing more.             *)
EndProcess(p) ==
    /\ Overdue(p) = <<>>
    /\ boundary' = [boundary EXCEPT ![p] = [Unstarted EXCEPT !.stopped = TRUE]]

(* A line of a trace that is such a step.                                   *)
ProcessStep(s, e) ==
    CASE e.action = "Boundary!StartProcess"     -> StartProcess(e.p)
      [] e.action = "Boundary!CallMulticast"    -> CallMulticast(e.p, e.request)
      [] e.action = "Boundary!CallFlush"        -> CallFlush(e.p, e.ticket)
      [] e.action = "Boundary!LackDestinations" -> LackDestinations(e.p, e.to)
      [] e.action = "Boundary!AskDelivery"      -> AskDelivery(s, e.p, e.recipients)
      [] e.action = "Boundary!ConfirmDelivery"  -> ConfirmDelivery(e.p, e.recipients)
      [] e.action = "Boundary!GetState"         -> GetState(e.p, e.g)
      [] e.action = "Boundary!EndInput"         -> EndInput(s)
      [] e.action = "Boundary!EndProcess"       -> EndProcess(e.p)
      [] e.action = "Boundary!Tell"             -> Tell(e.p, e.told)

(****************************************************************************)
(* What a step of Groups does to the queues                                 *)
(****************************************************************************)

(* A batch is sent. Each multicast in it is the next that its process has   *)
(* asked for, of the same kind, to the same destinations, with the same     *)
(* body. The multicast <<p, n>> is the n-th of p.                           *)
(* The batch is for these `sites`, and a GBCAST `reaches` all others too.   *)
SendAsAsked(ids, kind, to, bodies, sites, reaches) ==
    LET after(b, mine) ==
            IF mine = <<>> \/ b.stopped THEN b ELSE
            [b EXCEPT !.asked = SubSeq(@, Len(mine) + 1, Len(@)),
                      !.sent  = @ + Len(mine),
                      !.unasked = @ \cup {<<t, b.sent + 1>> : t \in sites \ {x[1] : x \in b.unasked}},
                      !.askable = @ \cup reaches,
                      !.due   = @ \o [i \in DOMAIN mine |-> WasSent(mine[i], kind, to)]]
    IN  /\ \A i \in DOMAIN ids : \A p \in {ids[i][1]} :
            boundary[p].recorded =>
                \A place \in {ids[i][2] - boundary[p].sent} :
                    /\ place \in DOMAIN boundary[p].asked /\ i \in DOMAIN bodies
                    /\ boundary[p].asked[place].kind = kind
                    /\ boundary[p].asked[place].to = to
                    /\ boundary[p].asked[place].body = bodies[i]
        /\ boundary' = [p \in Process |-> after(boundary[p], SelectSeq(ids, LAMBDA id : id[1] = p))]

(* The oldest call of flush by p is done, for the n multicasts before it. p *)
(* is told so behind its other events; so never, if one of those is its     *)
(* kill. Those of their sites that are among `questioned` have been asked.  *)
ReturnAsCalled(p, n, ticket, questioned) ==
    IF ~ boundary[p].recorded \/ IsKilled(p) THEN UNCHANGED boundary ELSE
    /\ boundary[p].flushes # <<>>
    /\ Head(boundary[p].flushes) = [ticket |-> ticket, n |-> n]
    /\ n <= boundary[p].sent
    /\ {x \in boundary[p].unasked : x[1] \in questioned /\ x[2] <= n} = {}
    /\ boundary' = [boundary EXCEPT ![p].flushes = Tail(@), ![p].due = Append(@, FlushDone(ticket)),
                                    ![p].askable = IF n = boundary[p].sent THEN {} ELSE @]

(* The entries that this step appends to the log of p.                      *)
Appended(p) == SubSeq(log'[p], Len(log[p]) + 1, Len(log'[p]))

(* Each member is told of the settings of its group, before any view that   *)
(* comes with them.                                                         *)
SettingsFor(p, settings) ==
    LET viewOf(x) == directory[SiteOf[p]][x.group]
        own       == SelectSeq(settings, LAMBDA x : ~ Groups!IsKilled(p) /\ p \in Members(viewOf(x)))
    IN  [i \in DOMAIN own |-> Configured(own[i].group, viewOf(own[i]).id, own[i].digest)]

(* These events without the `lost` ones, and without the settings in the    *)
(* views among those.                                                       *)
Undone(due, lost) ==
    LET isIn(x, y) == x.event = "is configured" /\ y.event = "install" /\ y.group = x.what.of /\ y.what.id = x.what.view
    IN  SelectSeq(due, LAMBDA x : \A y \in lost : x # y /\ ~ isIn(x, y))

(* Those of these entries that come before a kill.                          *)
BeforeKill(entries) ==
    LET kills == {i \in DOMAIN entries : entries[i].entry.event = "kill"}
    IN  IF kills = {} THEN entries ELSE SubSeq(entries, 1, Max(kills) - 1)

(* The queues b after a step that leaves the events `held` waiting for a    *)
(* welcome, and has put `logged` into the log. Those that were not held     *)
(* before are new. A held one that is in neither belongs to a join that is  *)
(* undone.                                                                  *)
Queued(b, settings, logged, held) ==
    [b EXCEPT !.due  = Undone(@ \o settings, b.held \ Range(logged \o held)) \o Without(logged \o held, b.held),
              !.held = Range(held)]

(* Any other step of the groups of s makes its deliveries and views due. It *)
(* adds the `joiners`, as pairs <<g, p>>, with the state of their groups.   *)
QueueEvents(s, joiners, settings) ==
    boundary' = [p \in Process |->
        IF SiteOf[p] # s \/ p \in failedProcesses' \/ boundary[p].stopped THEN boundary[p] ELSE
        IF Len(log'[p]) = Len(log[p]) /\ waiting'[p] = waiting[p] /\ settings = <<>> THEN boundary[p] ELSE
        CHOOSE b \in {[Queued(boundary[p], SettingsFor(p, settings), logged, held)
                            EXCEPT !.awaited = @ \cup {g \in Groups!Group : <<g, p>> \in joiners}] :
                      logged \in {NoticesIn(Appended(p))}, held \in {NoticesIn(BeforeKill(waiting'[p]))}} : TRUE]

(* The queues follow the recorded step e of the groups of s.                *)
(* Only nodes record their questions, and only since 0.7.0.                 *)
FollowGroups(s, e, recordsQuestions) ==
    CASE e.action = "Groups!Multicast"    ->
            \E sites \in {Groups!Resolved(s, e.to)} :
                SendAsAsked(e.ids, e.kind, e.to, e.bodies, sites, IF e.kind = "gbcast" THEN OtherSites(s) ELSE sites)
      [] e.action = "Groups!ReturnFlush"  ->
            ReturnAsCalled(e.p, e.n, e.ticket, IF recordsQuestions THEN OtherSites(s) ELSE {})
      [] e.action = "Groups!ApplyChanges" -> QueueEvents(s, e.withState, e.settings)
      [] OTHER                            -> QueueEvents(s, {}, <<>>)
=============================================================================
