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
    followed       \* the groups whose events it reads

queues == <<settings, replies, released, followed>>

From(list, i) == SubSeq(list, i, Len(list))
First(S)      == {i \in S : \A j \in S : i <= j}

(****************************************************************************)
(* What the site does                                                       *)
(****************************************************************************)

(* The process asks to set a key of a group's configuration.                *)
CallConfigure(setting) == settings' = Append(settings, setting) /\ UNCHANGED <<replies, released, followed>>

(* Its site proposes just that, having refused any earlier ones. Boundary   *)
(* checks that each member is then told this setting.                       *)
Configure(setting) ==
    /\ setting \in Range(settings)
    /\ \E i \in First({j \in DOMAIN settings : settings[j] = setting}) : settings' = From(settings, i + 1)
    /\ UNCHANGED <<replies, released, followed>>

(* The site releases an event: a message, or a view or setting of a         *)
(* `group`. Only a node records how it hands them on.                       *)
Release(event) ==
    /\ released' = IF Traces[trace].isHanded THEN Append(released, event) ELSE released
    /\ UNCHANGED <<settings, followed>>

(* A multicast is delivered as it was sent.                                 *)
Deliver(event, sent) == event.digest = sent /\ Release(event) /\ UNCHANGED replies

(* Somebody replies to the process. That `mayBeLost` if the process is not  *)
(* running yet, or is outside the sender's view.                            *)
CallReply(reply) == replies' = Append(replies, reply) /\ UNCHANGED <<settings, released, followed>>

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

(* The process may miss the events of a group that it has not joined yet,   *)
(* or has given up.                                                         *)
IsOwed(event) == event.group = "" \/ event.group \in followed

(* It is handed the next event that was released, and then follows these    *)
(* groups.                                                                  *)
Hand(got, groups) ==
    /\ released # <<>>
    /\ \E i \in First({j \in DOMAIN released : released[j] = got \/ IsOwed(released[j]) \/ j = Len(released)}) :
        \E next \in {released[i]} : got = next /\ released' = From(released, i + 1)
    /\ followed' = groups
    /\ UNCHANGED <<settings, replies>>

(* With its first view, a joiner gets the configuration of the group in     *)
(* that view.                                                               *)
Join(view, got, configuration) == got = configuration /\ Hand(view, followed \cup {view.group})

(* It stops reading a group, or its join fails.                             *)
GiveUp(group) == followed' = followed \ {group} /\ UNCHANGED <<settings, replies, released>>

(* It is asked to save its state for the joiners of a view: after all       *)
(* messages before that view, and before all in it.                         *)
AskToSave(group, view) ==
    /\ \E ahead \in {SelectSeq(released, LAMBDA x : x.group = "" \/ (x.group = group /\ x.what = view))} :
        ahead # <<>> /\ ahead[1].what = view
    /\ UNCHANGED queues

(* Its node holds nothing back for it, so it has got all that it is owed.   *)
CatchUp == SelectSeq(released, IsOwed) = <<>> /\ UNCHANGED queues

(* A state has the same bytes, and the same borders between its chunks.     *)
(* Those are "" if it is loaded as plain bytes, and in traces up to 0.7.0.  *)
IsAsSaved(got, saved) ==
    /\ got.digest = saved.digest
    /\ got.borders # "" /\ saved.borders # "" => got.borders = saved.borders

(* The node of a donor gets the state that the donor has saved.             *)
SaveState(got, saved) == IsAsSaved(got, saved) /\ UNCHANGED queues

(* A joiner gets the state that its donor has saved for it. Other members   *)
(* may have other bytes for an equal state.                                 *)
LoadState(got, saved) == IsAsSaved(got, saved) /\ UNCHANGED queues

Step(e) ==
    CASE e.action = "CallConfigure" -> CallConfigure(e.setting)
      [] e.action = "Configure"     -> Configure(e.setting)
      [] e.action = "Release"       -> Release(e.got) /\ UNCHANGED replies
      [] e.action = "Deliver"       -> Deliver(e.got, e.sent)
      [] e.action = "CallReply"     -> CallReply(e.reply)
      [] e.action = "DeliverReply"  -> DeliverReply(e.got, e.sender)
      [] e.action = "Hand"          -> Hand(e.got, IF e.got.what = "leave" THEN followed \ {e.got.group} ELSE followed)
      [] e.action = "GiveUp"        -> GiveUp(e.group)
      [] e.action = "AskToSave"     -> AskToSave(e.group, e.view)
      [] e.action = "CatchUp"       -> CatchUp
      [] e.action = "Join"          -> Join(e.view, e.got, e.sent)
      [] e.action = "SaveState"     -> SaveState(e.got, e.sent)
      [] e.action = "LoadState"     -> LoadState(e.got, e.sent)

TraceInit ==
    /\ trace \in DOMAIN Traces /\ line = 0
    /\ settings = <<>> /\ replies = <<>> /\ released = <<>> /\ followed = {}

TraceNext ==
    /\ line < Lengths[trace] /\ line' = line + 1 /\ UNCHANGED trace
    /\ \E e \in {Traces[trace].lines[line + 1]} : Step(e)
    /\ Telling => PrintT(<<"passed", trace, line'>>)
    /\ line' = Lengths[trace] => PrintT(<<"accepted", trace>>)

TraceSpec == TraceInit /\ [][TraceNext]_<<trace, line, queues>>
=============================================================================
