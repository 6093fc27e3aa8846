--------------------------- MODULE TraceStateTransfer ---------------------------
(****************************************************************************)
(* Checks recorded protocol events of StateTransfer, many traces in one     *)
(* run: is each recorded step a step of the specification, taken with those *)
(* arguments, and has it left the variables of its process as recorded?     *)
(*                                                                          *)
(* The specification is of one group: the steps of each group of a run are  *)
(* a trace of their own here.  A process that waits for its state in one    *)
(* group has what comes in its other groups wait too.  Each group by itself *)
(* sees nothing of that: a process hears the events of the group in their   *)
(* order, and when it sends what it took at a view is up to it.  A process  *)
(* that leaves and joins again is another one here.                         *)
(*                                                                          *)
(* The order of events is read from the trace: the views, reduced to the    *)
(* members that share the state, and after each view as many updates as the *)
(* members that continued into the next one heard. Members may hear the     *)
(* updates of a view in different orders; the n-th update here is the n-th  *)
(* of each. That they are the same updates is checked by the guarantee      *)
(* VirtualSynchrony, on service events. Updates that only crashed members   *)
(* heard come at the end of their view and are lost. As in System, each     *)
(* process runs StateTransfer on the events that it is told of. It is given *)
(* them one at a time (Offer), and keeps only those that it still needs, so *)
(* that a step of a long run costs no more than one of a short run. No      *)
(* definition of StateTransfer is replaced.                                 *)
(*                                                                          *)
(* The network is the specification's own, also between processes of one    *)
(* site.  Two things are otherwise in a run.  Blocks in a bulk channel do   *)
(* not wait for what was sent before in another (Overtake).  And all blocks *)
(* for such a channel are sent in one step, which is written down as one    *)
(* step for each.                                                           *)
(*                                                                          *)
(* When a process crashes alone, its site continues to act for it: it is    *)
(* told of views, but not of updates, and takes no snapshots                *)
(* (`stopped`).  What it has not handed over is lost, but for that it waits *)
(* until the view without the process.  Whose sites have failed is not      *)
(* followed here: members may be told so of anybody.                        *)
(*                                                                          *)
(* Applications split a state as they like. The number of blocks is         *)
(* recorded (`snapshots`), and the state is split into as many here. The    *)
(* contents of the blocks are not recorded, nor is `state`, which only the  *)
(* application has. TraceContents compares that on nodes, and the guarantee *)
(* StateAtJoin in the simulator. Of `buffered`, the views and the number of *)
(* updates between them are compared.                                       *)
(*                                                                          *)
(* Python: src/vsync/modelcheck/validation/recorded/state_transfer.py       *)
(* generates the module RecordedTraces from the traces.                     *)
(****************************************************************************)
EXTENDS VSTypes, RecordedTraces, TLC

CONSTANT
    Telling        \* whether to report where each trace stops, and why

VARIABLES
    trace,         \* the number of the trace that is checked
    line,          \* how many of its steps have been checked
    events         \* for each process, the views at its join, and its latest events

(* The other variables of StateTransfer.                                    *)
VARIABLES
    crashed, heard, complete, state, origin, buffered, blocks, total, donor, sources,
    snapshots, pending, asked, net, foundings

unsent == <<heard, complete, state, origin, buffered, blocks, total, donor, sources,
            snapshots, pending, asked, foundings>>

Process   == RecordedProcesses
NoProcess == 0

(* A sequence without its i-th element.                                     *)
Removed(list, i) == SubSeq(list, 1, i - 1) \o SubSeq(list, i + 1, Len(list))

(* Into how many blocks the process of a line splits its state at view k.   *)
(* The line has the first recorded number for each of its snapshots.        *)
Total(totals, k) == IF k \in DOMAIN totals THEN totals[k] ELSE 1

(* A state in n blocks, with all that is left over in the last.             *)
Split(whole, n) ==
    [i \in 1..n |-> IF i = n THEN SubSeq(whole, n, Len(whole))
                    ELSE IF i \in DOMAIN whole THEN <<whole[i]>>
                    ELSE <<>>]

(* StateTransfer, as process p sees it. Each group has its own creator      *)
(* (TraceInit), and each step that sends a block gives its window.          *)
Transfer(p, recorded) == INSTANCE StateTransfer WITH
    Founders <- <<>>, Initial <- <<>>, Window <- 1000000, Guarantee <- "fifo",
    Cut <- LAMBDA q, s : Split(s.state, Total(recorded, s.view)),
    events <- events[p], failed <- Process \ {p}

TraceInit ==
    /\ trace \in DOMAIN Traces
    /\ line = 0
    /\ events    = [p \in Process |-> <<>>]
    /\ crashed   = {}
    /\ heard     = [p \in Process |-> 0]
    /\ complete  = [p \in Process |-> p \in Traces[trace].founders]
    /\ state     = [p \in Process |-> <<>>]
    /\ origin    = [p \in Process |-> 0]
    /\ buffered  = [p \in Process |-> <<>>]
    /\ blocks    = [p \in Process |-> <<>>]
    /\ total     = [p \in Process |-> 0]
    /\ donor     = [p \in Process |-> NoProcess]
    /\ sources   = [p \in Process |-> <<>>]
    /\ snapshots = [p \in Process |-> {}]
    /\ pending   = [p \in Process |-> {}]
    /\ asked     = [p \in Process |-> {}]
    /\ net       = [p \in Process |-> [q \in Process |-> <<>>]]
    /\ foundings = {[view |-> 0, from |-> 1, base |-> <<>>]}

(****************************************************************************)
(* The recorded step, by its name and arguments.                            *)
(****************************************************************************)

(* What has arrived.                                                        *)
Came(e) == net[e.q][e.p][1]

(* The event that the step is about, after it.                              *)
Told(e) == events[e.p][heard'[e.p]]

(* A block may come through a channel of its own, and so before what was    *)
(* sent earlier by another.                                                 *)
Overtake(e) ==
    /\ \/ UNCHANGED net
       \/ \E q \in Process : \E i \in DOMAIN net[q][e.p] :
            /\ i > 1
            /\ net[q][e.p][i].type = "block"
            /\ net[q][e.p][i].number = e.block[2]
            /\ net' = [net EXCEPT ![q][e.p] = <<@[i]>> \o Removed(@, i)]
    /\ UNCHANGED <<crashed, unsent>>

(* The step of process p; T are the recorded totals.                        *)
Step(e, p, T) ==
    CASE e.action = "StateTransfer!HearUpdate" -> Transfer(p, T)!HearUpdate(p)
      [] e.action = "StateTransfer!HearView" ->
            /\ Transfer(p, T)!HearView(p)
            /\ Told(e).view = e.view
            /\ Transfer(p, T)!Newcomers(heard'[p]) \ {p} = e.newcomers
      [] e.action = "StateTransfer!HearEnd"  -> Transfer(p, T)!HearEnd(p) /\ Told(e).view = e.view
      [] e.action = "StateTransfer!HearFailure" -> Transfer(p, T)!HearFailure(p, e.q)
      [] e.action = "StateTransfer!Ask"      -> Transfer(p, T)!Ask(p)
      [] e.action = "StateTransfer!ReceiveAsk" ->
            Transfer(p, T)!ReceiveAsk(p, e.q) /\ Came(e).view = e.k /\ Came(e).number = e.number
      [] e.action = "StateTransfer!SendBlock" ->
            /\ e.window > 0 =>
                \A r \in asked[p] : r.joiner = e.q => Transfer(p, T)!NextBlock(r) <= r.next + e.window
            /\ Transfer(p, T)!SendBlock(p, e.q)
      [] e.action = "StateTransfer!ReceiveBlock" ->
            \E q \in Process :
                /\ Transfer(p, T)!ReceiveBlock(p, q)
                /\ e.block = <<net[q][p][1].view, net[q][p][1].number,
                               net[q][p][1].total, net[q][p][1].origin>>
      [] e.action = "StateTransfer!ReceiveAcknowledgement" ->
            Transfer(p, T)!ReceiveAcknowledgement(p, e.q) /\ Came(e).number = e.number
      [] e.action = "StateTransfer!Complete" -> Transfer(p, T)!Complete(p)
      [] e.action = "StateTransfer!Found"    -> Transfer(p, T)!Found(p)
      [] e.action = "StateTransfer!ReceiveDone" -> Transfer(p, T)!ReceiveDone(p, e.q)
      [] e.action = "StateTransfer!Decline"  -> Transfer(p, T)!Decline(p, e.q)
      [] e.action = "StateTransfer!ReceiveDeclined" -> Transfer(p, T)!ReceiveDeclined(p, e.q)
      [] e.action = "StateTransfer!Forfeit"  -> Transfer(p, T)!Forfeit(p, e.k)
      [] e.action = "StateTransfer!Break"    -> Transfer(p, T)!Break(p, e.kept)
      [] e.action = "overtake"               -> Overtake(e)
      [] e.action = "crash"                  -> Transfer(p, T)!Crash(p)

(****************************************************************************)
(* The variables whose values after the step differ from the recorded ones. *)
(****************************************************************************)
Counts(e) == \A x \in e.cuts : x[2] = Total(e.totals, x[1])

(* Packets go to sites, and one may serve several members there. Those to   *)
(* sites that are `down` are not compared.                                  *)
SitesReached(p) ==
    {Traces[trace].homes[q - BeforeSites] : q \in {r \in Process : Len(net'[p][r]) > Len(net[p][r])}}

Differing(e) ==
    IF ~ e.shown THEN {}
    ELSE {x \in {<<"complete",  complete'[e.p] = e.complete>>,
                 <<"recipients", "recipients" \in DOMAIN e => SitesReached(e.p) \ e.down = e.recipients \ e.down>>,
                 <<"origin",    origin'[e.p]   = e.origin>>,
                 <<"buffered",  [n \in DOMAIN buffered'[e.p] |-> events[e.p][buffered'[e.p][n]].view.id]
                                    = e.buffered>>,
                 <<"blocks",    Len(blocks'[e.p]) = e.blocks>>,
                 <<"total",     total'[e.p]    = e.total>>,
                 <<"donor",     donor'[e.p]    = e.donor>>,
                 <<"sources",   sources'[e.p]  = e.sources>>,
                 <<"snapshots", {s.view : s \in snapshots'[e.p]} = e.snapshots /\ Counts(e)>>,
                 <<"pending",   pending'[e.p]  = e.pending>>,
                 <<"asked",     asked'[e.p]    = e.asked>>} : ~ x[2]}

CheckLine ==
    /\ line < Len(Traces[trace].lines)
    /\ UNCHANGED <<trace, events>>
    /\ \E e \in {Traces[trace].lines[line + 1]} :
        /\ \E p \in {e.p}, T \in {e.totals} : Step(e, p, T)
        /\ \E wrong \in {Differing(e)} :
            \/ /\ wrong = {}
               /\ line' = line + 1
               /\ Telling => PrintT(<<"passed", trace, line'>>)
            \/ /\ wrong # {}
               /\ Telling
               /\ PrintT(<<"differs", trace, line + 1, {x[1] : x \in wrong}>>)
               /\ FALSE

(* What the process of line e has to be given before it can take that step. *)
(* A line that hears a view has the next `views` of the group, and how many *)
(* `updates` the others have heard before them. The updates of a view are   *)
(* numbered from 1.                                                         *)
Lacking(e) ==
    LET i      == heard[e.p]
        count  == events[e.p][i].update
        update == <<[view |-> NoView, update |-> count + 1]>>
    IN  CASE i < Len(events[e.p]) -> <<>>
          [] i = Len(events[e.p]) /\ "views" \in DOMAIN e ->
                IF i > 0 /\ ~ e.stopped /\ count < e.updates THEN update ELSE e.views
          [] i = Len(events[e.p]) /\ i > 0 /\ e.action = "StateTransfer!HearUpdate" -> update
          [] OTHER -> <<>>

(* The events that p still needs: the view before its join, that of its     *)
(* join, and its current one. While it waits for its state, it needs all.   *)
Needed(p) ==
    LET views == SelectSeq(events[p], LAMBDA x : x.update = 0)
    IN  IF buffered[p] # <<>> THEN events[p]
        ELSE IF Len(views) > 3 THEN <<views[1], views[2], views[Len(views)]>> ELSE views

(* p is given these events. The updates that it has applied are also        *)
(* dropped from its state, since no step depends on them.                   *)
Offer(p, new) ==
    /\ events' = [events EXCEPT ![p] = Needed(p) \o new]
    /\ heard'  = [heard EXCEPT ![p] = Len(Needed(p))]
    /\ state'  = [state EXCEPT ![p] = <<>>]
    /\ UNCHANGED <<trace, line, crashed, net, complete, origin, buffered, blocks, total>>
    /\ UNCHANGED <<donor, sources, snapshots, pending, asked, foundings>>

(* The processes that the next piece of a long trace can do without, unless *)
(* it mentions them. Only a block is received without naming its sender.    *)
Ended == {q \in Process : \A p \in Process : \A packet \in Range(net[q][p]) : packet.type # "block"}

Accept ==
    /\ line = Len(Traces[trace].lines)
    /\ PrintT(<<"accepted", trace>>)
    /\ line' = line + 1
    /\ UNCHANGED <<trace, events, crashed, net, unsent>>

TraceNext ==
    IF line >= Lengths[trace] THEN Accept ELSE
    \E e \in {Traces[trace].lines[line + 1]} : \E new \in {Lacking(e)} :
        IF new = <<>> THEN CheckLine ELSE Offer(e.p, new)

TraceSpec == TraceInit /\ [][TraceNext]_<<trace, line, events, crashed, net, unsent>>
=============================================================================
