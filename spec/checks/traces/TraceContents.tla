---------------------------- MODULE TraceContents -----------------------------
(****************************************************************************)
(* Compares what one process has received with what was sent to it, many    *)
(* processes in one run. The protocols carry contents without reading them, *)
(* so their modules leave them out. TraceSystem checks which message is     *)
(* delivered when; it would not notice that "pay 100" has become "pay 999". *)
(*                                                                          *)
(* Contents are digests. That of a message covers its sender, primitive,    *)
(* destinations and body. A line has what the process has `got`, and what   *)
(* the sender's own step says was `sent`.                                   *)
(*                                                                          *)
(* An event passes two places. The site releases it, and on a node it then  *)
(* waits in `released` until it is handed to the process.                   *)
(*                                                                          *)
(* Python: src/vsync/traces/calls.py and src/vsync/node/server/hand_over.py *)
(* record the digests, and                                                  *)
(* src/vsync/modelcheck/validation/recorded/contents.py writes the lines.   *)
(****************************************************************************)
EXTENDS VSTypes, RecordedTraces, TLC

CONSTANT
    Telling        \* whether to report where each trace stops

VARIABLES
    trace,         \* the number of the process that is checked
    line,          \* how many of its lines have been checked
    settings,      \* the configurations that it has asked for, and that have not begun
    replies,       \* the direct replies that are on their way to it
    released,      \* the events that have left its site, and have not reached it
    abandoned      \* the groups of which it has missed an event since it joined

queues == <<settings, replies, released, abandoned>>

From(list, i) == SubSeq(list, i, Len(list))
First(S)      == {i \in S : \A j \in S : i <= j}

(****************************************************************************)
(* What the site does                                                       *)
(****************************************************************************)

(* The process asks to set a key of a group's configuration.                *)
CallConfigure(setting) == settings' = Append(settings, setting) /\ UNCHANGED <<replies, released, abandoned>>

(* Its site proposes just that, having refused any earlier ones. Boundary   *)
(* checks that each member is then told this setting.                       *)
Configure(setting) ==
    /\ setting \in Range(settings)
    /\ \E i \in First({j \in DOMAIN settings : settings[j] = setting}) : settings' = From(settings, i + 1)
    /\ UNCHANGED <<replies, released, abandoned>>

(* The site releases an event: a message, or a view or setting of a         *)
(* `group`. Only a node records how it hands them on.                       *)
Release(event) ==
    /\ released' = IF Traces[trace].isHanded THEN Append(released, event) ELSE released
    /\ UNCHANGED <<settings, abandoned>>

(* A multicast is delivered as it was sent.                                 *)
Deliver(event, sent) == event.digest = sent /\ Release(event) /\ UNCHANGED replies

(* Somebody replies to the process. That `mayBeLost` if the process is not  *)
(* running yet, or is outside the sender's view.                            *)
CallReply(reply) == replies' = Append(replies, reply) /\ UNCHANGED <<settings, released, abandoned>>

(* The replies of one sender arrive once, unchanged, and in order.          *)
DeliverReply(event, sender) ==
    \E own \in {SelectSeq(replies, LAMBDA r : r.sender = sender)} :
        /\ own # <<>>
        /\ \E i \in First({j \in DOMAIN own : ~ own[j].mayBeLost \/ own[j].digest = event.digest}) :
            /\ own[i].digest = event.digest
            /\ replies' = SelectSeq(replies, LAMBDA r : r.sender # sender) \o From(own, i + 1)
        /\ Release(event)

(****************************************************************************)
(* What the process gets                                                    *)
(****************************************************************************)

(* The process is handed the next event that was released. It never misses  *)
(* a message. It misses other events once it gives up their group, and then *)
(* gets none of that group until it `joins` again.                          *)
Hand(got, joins) ==
    LET candidates == {j \in DOMAIN released : released[j] = got \/ released[j].group = "" \/ j = Len(released)}
    IN  /\ released # <<>>
        /\ \E i \in First(candidates) : \E missed \in {abandoned \cup {released[j].group : j \in 1..(i - 1)}} :
            /\ got = released[i]
            /\ joins \/ got.group \notin missed
            /\ abandoned' = missed \ {got.group}
            /\ released' = From(released, i + 1)
        /\ UNCHANGED <<settings, replies>>

(* With its first view, a joiner gets the configuration of the group in     *)
(* that view.                                                               *)
Join(view, got, configuration) == got = configuration /\ Hand(view, TRUE)

(* The node of a donor gets the state that the donor has saved.             *)
SaveState(got, saved) == got = saved /\ UNCHANGED queues

(* A joiner gets the state that its donor has saved for it. Other members   *)
(* may have other bytes for an equal state.                                 *)
LoadState(got, saved) == got = saved /\ UNCHANGED queues

Step(e) ==
    CASE e.action = "CallConfigure" -> CallConfigure(e.setting)
      [] e.action = "Configure"     -> Configure(e.setting)
      [] e.action = "Release"       -> Release(e.got) /\ UNCHANGED replies
      [] e.action = "Deliver"       -> Deliver(e.got, e.sent)
      [] e.action = "CallReply"     -> CallReply(e.reply)
      [] e.action = "DeliverReply"  -> DeliverReply(e.got, e.sender)
      [] e.action = "Hand"          -> Hand(e.got, FALSE)
      [] e.action = "Join"          -> Join(e.view, e.got, e.sent)
      [] e.action = "SaveState"     -> SaveState(e.got, e.sent)
      [] e.action = "LoadState"     -> LoadState(e.got, e.sent)

TraceInit ==
    /\ trace \in DOMAIN Traces /\ line = 0
    /\ settings = <<>> /\ replies = <<>> /\ released = <<>> /\ abandoned = {}

TraceNext ==
    /\ line < Lengths[trace] /\ line' = line + 1 /\ UNCHANGED trace
    /\ \E e \in {Traces[trace].lines[line + 1]} : Step(e)
    /\ Telling => PrintT(<<"passed", trace, line'>>)
    /\ line' = Lengths[trace] => PrintT(<<"accepted", trace>>)

TraceSpec == TraceInit /\ [][TraceNext]_<<trace, line, queues>>
=============================================================================
