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
(* heard come at the end of their view and are lost; all other members skip *)
(* them.                                                                    *)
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
(* application has. They are tracked here, so that a member that hears an   *)
(* extra update, or misses one, soon fails a step. Whether the              *)
(* application's state is right is checked only by the guarantee            *)
(* StateAtJoin, on service events. Of `buffered`, the views and the number  *)
(* of updates between them are compared.                                    *)
(*                                                                          *)
(* Python: src/vsync/engines/recorded/state_transfer.py generates the       *)
(* module RecordedTraces from the traces.                                   *)
(****************************************************************************)
EXTENDS StateTransfer, RecordedTraces, TLC

CONSTANT
    Telling        \* whether to report where each trace stops, and why

VARIABLES
    trace,         \* the number of the trace that is checked
    line           \* how many of its steps have been checked

(* Each group has its own creator: TraceInit. Each step that sends a block  *)
(* gives its window.                                                        *)
NoFounders == <<>>
NoUpdates  == <<>>
Nobody     == 0
WithoutEnd == 1000000

(****************************************************************************)
(* In place of definitions of the specification                             *)
(****************************************************************************)

(* The event that p is told of next. It may skip lost ones, and its site    *)
(* skips all updates if p has left or crashed.                              *)
ToHearOfKept(p) ==
    LET ends == Left(p) \/ Traces[trace].lines[line + 1].stopped
        passed(i) == i \in Traces[trace].lost \/ (ends /\ events[i].view = NoView)
    IN  IF heard[p] = 0 THEN {i \in DOMAIN events : p \in Newcomers(i)}
        ELSE {i \in DOMAIN events : i > heard[p] /\ \A j \in (heard[p] + 1)..(i - 1) : passed(j)}

(* Into how many blocks p splits its state at view k.                       *)
Total(p, k) ==
    LET recorded == {x \in Traces[trace].totals : x[1] = p /\ x[2] = k}
    IN  IF recorded = {} THEN 1 ELSE (CHOOSE x \in recorded : TRUE)[3]

(* A state in that many blocks, all that is left over in the last.          *)
CutAsRecorded(p, s) ==
    LET n == Total(p, s.view)
    IN  [i \in 1..n |-> IF i = n THEN SubSeq(s.state, n, Len(s.state))
                        ELSE IF i \in DOMAIN s.state THEN <<s.state[i]>>
                        ELSE <<>>]

TraceInit ==
    /\ trace \in DOMAIN Traces
    /\ line = 0
    /\ events    = Traces[trace].events
    /\ crashed   = {}
    /\ failed    = Process
    /\ heard     = [p \in Process |-> 0]
    /\ complete  = [p \in Process |-> events[1].view.id = 1 /\ p \in Members(events[1].view)]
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
    /\ net       = Quiet(Process)
    /\ foundings = {[view |-> 0, from |-> 1, base |-> <<>>]}

(****************************************************************************)
(* The recorded step, by its name and arguments.                            *)
(****************************************************************************)

(* What has arrived.                                                        *)
Came(e) == net[e.q][e.p][1]

(* The event that the step is about, after it.                              *)
Told(e) == events[heard'[e.p]]

(* A block may come through a channel of its own, and so before what was    *)
(* sent earlier by another.                                                 *)
Overtake(e) ==
    /\ \/ UNCHANGED net
       \/ \E q \in Process : \E i \in DOMAIN net[q][e.p] :
            /\ i > 1
            /\ net[q][e.p][i].type = "block"
            /\ net[q][e.p][i].number = e.block[2]
            /\ net' = [net EXCEPT ![q][e.p] = <<@[i]>> \o Removed(@, i)]
    /\ UNCHANGED <<service, heard, joining, serving, foundings>>

Step(e) ==
    CASE e.action = "StateTransfer!HearUpdate" -> HearUpdate(e.p)
      [] e.action = "StateTransfer!HearView" ->
            /\ HearView(e.p)
            /\ Told(e).view = e.view
            /\ Newcomers(heard'[e.p]) \ {e.p} = e.newcomers
      [] e.action = "StateTransfer!HearEnd"  -> HearEnd(e.p) /\ Told(e).view = e.view
      [] e.action = "StateTransfer!HearFailure" -> HearFailure(e.p, e.q)
      [] e.action = "StateTransfer!Ask"      -> Ask(e.p)
      [] e.action = "StateTransfer!ReceiveAsk" ->
            ReceiveAsk(e.p, e.q) /\ Came(e).view = e.k /\ Came(e).number = e.number
      [] e.action = "StateTransfer!SendBlock" ->
            /\ e.window > 0 =>
                \A r \in asked[e.p] : r.joiner = e.q => NextBlock(r) <= r.next + e.window
            /\ SendBlock(e.p, e.q)
      [] e.action = "StateTransfer!ReceiveBlock" ->
            \E q \in Process :
                /\ ReceiveBlock(e.p, q)
                /\ e.block = <<net[q][e.p][1].view, net[q][e.p][1].number,
                               net[q][e.p][1].total, net[q][e.p][1].origin>>
      [] e.action = "StateTransfer!ReceiveAcknowledgement" ->
            ReceiveAcknowledgement(e.p, e.q) /\ Came(e).number = e.number
      [] e.action = "StateTransfer!Complete" -> Complete(e.p)
      [] e.action = "StateTransfer!Found"    -> Found(e.p)
      [] e.action = "StateTransfer!ReceiveDone" -> ReceiveDone(e.p, e.q)
      [] e.action = "StateTransfer!Decline"  -> Decline(e.p, e.q)
      [] e.action = "StateTransfer!ReceiveDeclined" -> ReceiveDeclined(e.p, e.q)
      [] e.action = "StateTransfer!Forfeit"  -> Forfeit(e.p, e.k)
      [] e.action = "StateTransfer!Break"    -> Break(e.p, e.kept)
      [] e.action = "overtake"               -> Overtake(e)
      [] e.action = "crash"                  -> Crash(e.p)

(****************************************************************************)
(* The variables whose values after the step differ from the recorded ones. *)
(****************************************************************************)
Counts(e) == \A x \in e.cuts : x[2] = Total(e.p, x[1])

Differing(e) ==
    IF ~ e.shown THEN {}
    ELSE {x \in {<<"complete",  complete'[e.p] = e.complete>>,
                 <<"origin",    origin'[e.p]   = e.origin>>,
                 <<"buffered",  [n \in DOMAIN buffered'[e.p] |-> events[buffered'[e.p][n]].view.id]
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
    /\ \E e \in {Traces[trace].lines[line + 1]} :
        /\ Step(e)
        /\ \E wrong \in {Differing(e)} :
            \/ /\ wrong = {}
               /\ line' = line + 1
               /\ Telling => PrintT(<<"passed", trace, line'>>)
            \/ /\ wrong # {}
               /\ Telling
               /\ PrintT(<<"differs", trace, line + 1, {x[1] : x \in wrong}>>)
               /\ FALSE
    /\ UNCHANGED trace

Accept ==
    /\ line = Len(Traces[trace].lines)
    /\ PrintT(<<"accepted", trace>>)
    /\ line' = line + 1
    /\ UNCHANGED <<trace, vars>>

TraceSpec == TraceInit /\ [][CheckLine \/ Accept]_<<trace, line, vars>>
=============================================================================
