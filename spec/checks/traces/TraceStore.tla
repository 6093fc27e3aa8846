----------------------------- MODULE TraceStore ------------------------------
(****************************************************************************)
(* Checks client histories against Store. A history says when calls were    *)
(* made and what they returned, but not when updates took effect. So TLC    *)
(* searches for a behavior of Store with these calls, replies and watches,  *)
(* in this order. A call with an unknown outcome is one without a reply.    *)
(*                                                                          *)
(* Clients see no crashes and no disks, and no step here is Store!Force. So *)
(* a history in which a restart has undone something is rejected.           *)
(*                                                                          *)
(* Each step is an action of Store, which decides every result. The         *)
(* variables of this module only shorten the search. It needs one worker,   *)
(* and prints how many events of each trace it has got past.                *)
(*                                                                          *)
(* Python: src/vsync/modelcheck/validation/histories.py                     *)
(****************************************************************************)
EXTENDS Store, RecordedTraces, Integers, TLC

CONSTANT StatesMax  \* the search of a trace gives up after so many states

VARIABLES
    trace,          \* which of the traces this is: the history of one key
    position,       \* the number of its next event
    contents,       \* the data of each version in the history
    waiting,        \* the updates that may still take effect, and the reads that no version explains yet
    answers,        \* the pairs <<c, i>> such that the running call c can return version i
    changes         \* for each client, the versions that explain its first watch events

(* A trace has three sequences. Its calls have an op; a kind of Store;      *)
(* whether they have returned; and if so, a result. Its events are          *)
(* <<"call", c>>, <<"reply", c>>, and <<"watch", p, k>>, which shows client *)
(* p the k-th of its values in watched.                                     *)
Recorded(c) == Traces[trace].calls[c]
Watched(p)  == Traces[trace].watched[p]
Events      == Traces[trace].events
Event       == Events[position]

(* Linearizable calls do not depend on their client, so one makes them all. *)
Caller == 1

(****************************************************************************)
(* The data types: a register, a counter, a key of a map, a queue, a lock.  *)
(* A value is a pair of its type and its content. An op is a pair of an     *)
(* action and a value.                                                      *)
(****************************************************************************)
None       == <<"none", 0>>
Boolean(b) == <<"boolean", b>>
Text(s)    == <<"text", s>>

Sum(a, b) == IF a[1] = "integer" THEN <<a[1], a[2] + b[2]>> ELSE <<a[1], a[2] \o b[2]>>

(* The data after an op, and its result.                                    *)
Outcome(old, op) ==
    LET action == op[1]
        given  == op[2]
    IN  CASE action \in {"read", "get"}  -> <<old, old>>
          [] action \in {"write", "put"} -> <<given, None>>
          [] action = "swap"       -> <<given, old>>
          [] action = "cas"        -> IF old = given[2][1] THEN <<given[2][2], Boolean(TRUE)>> ELSE <<old, Boolean(FALSE)>>
          [] action = "add"        -> <<Sum(old, given), Sum(old, given)>>
          [] action = "delete"     -> <<None, None>>
          [] action = "append"     -> IF old = None THEN <<given, None>> ELSE <<Sum(old, given), None>>
          [] action = "setdefault" -> IF old = None THEN <<given, given>> ELSE <<old, old>>
          [] action = "enqueue"    -> <<<<"list", Append(old[2], given)>>, None>>
          [] action = "dequeue"    -> IF old[2] = <<>> THEN <<old, None>> ELSE <<<<"list", Tail(old[2])>>, Head(old[2])>>
          [] action = "acquire"    -> <<Boolean(TRUE), IF old[2] THEN Text("already held") ELSE None>>
          [] action = "release"    -> <<Boolean(FALSE), IF old[2] THEN None ELSE Text("not held")>>

DataAfter(old, op) == Outcome(old, op)[1]
ResultOf(old, op)  == Outcome(old, op)[2]

(* This stands in for Store!Data, which would apply all updates again for   *)
(* each reply. Without eras, all versions begin with the same updates.      *)
DataOf(version, k) == contents[k + 1]
LatestData         == contents[Len(contents)]

(* For the same reason, this stands in for Store!Effective.                 *)
InLatest == Range(Latest)

(****************************************************************************)
(* The steps                                                                *)
(****************************************************************************)
IsRead(c)       == Recorded(c).kind # "update"
Explains(d, c)  == Recorded(c).returned /\ ResultOf(d, Recorded(c).op) = Recorded(c).result

TraceInit ==
    /\ Init /\ trace \in DOMAIN Traces /\ position = 1 /\ contents = <<Initial>>
    /\ waiting = {} /\ answers = {} /\ changes = [p \in DOMAIN Traces[trace].watched |-> <<>>]

(* The recorded call c is made. A read may return the latest version.       *)
RecordedCall(c) ==
    /\ Call(Caller, c, Recorded(c).kind, Recorded(c).op)
    /\ IF IsRead(c) /\ Explains(LatestData, c)
       THEN answers' = answers \cup {<<c, Len(history)>>} /\ UNCHANGED waiting
       ELSE waiting' = waiting \cup {c} /\ UNCHANGED answers

(* The call c returns what was recorded.                                    *)
RecordedReply(c) ==
    \E answer \in answers :
        /\ answer[1] = c /\ Reply(c, answer[2]) /\ replies'[c] = Recorded(c).result
        /\ answers' = answers \ {answer} /\ UNCHANGED waiting

(* Client p is shown a version with its k-th value.                         *)
RecordedWatch(p, k) ==
    /\ k \in DOMAIN changes[p]
    /\ LET i == changes[p][k] IN Watch(p, i) /\ Data(history[i], Len(history[i])) = Watched(p)[k]
    /\ UNCHANGED <<waiting, answers>>

NextEvent ==
    /\ CASE Event[1] = "call"  -> RecordedCall(Event[2])
         [] Event[1] = "reply" -> RecordedReply(Event[2])
         [] Event[1] = "watch" -> RecordedWatch(Event[2], Event[3])
    /\ position' = position + 1 /\ UNCHANGED <<contents, changes>>

(* Updates take effect as late as possible: when the next event needs that. *)
NeedsUpdate ==
    \/ Event[1] = "reply" /\ Event[2] \in waiting
    \/ Event[1] = "watch" /\ Event[3] \notin DOMAIN changes[Event[2]]

(* Equal updates without a reply are interchangeable, so the oldest goes    *)
(* first.                                                                   *)
IsFirstOfItsKind(c) ==
    Recorded(c).returned \/ \A e \in waiting : e < c /\ ~ Recorded(e).returned => Recorded(e).op # Recorded(c).op

(* The update c takes effect. The new version explains whatever it can.     *)
Update(c) ==
    /\ ~ IsRead(c) /\ IsFirstOfItsKind(c)
    /\ TakeEffect(<<c>>)
    /\ contents' = Append(contents, After(LatestData, Recorded(c).op))
    /\ LET reads == {e \in waiting : IsRead(e) /\ Explains(LatestData', e)}
           own   == IF Explains(LatestData, c) THEN {c} ELSE {}
       IN  /\ waiting' = waiting \ (reads \cup {c})
           /\ answers' = answers \cup ((reads \cup own) \X {Len(history')})
    /\ changes' = [p \in DOMAIN changes |->
            IF Len(changes[p]) < Len(Watched(p)) /\ Watched(p)[Len(changes[p]) + 1] = LatestData'
            THEN Append(changes[p], Len(history')) ELSE changes[p]]
    /\ UNCHANGED position

(****************************************************************************)
(* The search. TLC's register with the number of a trace has its progress.  *)
(****************************************************************************)

(* The events to come depend only on the situation, and on the updates      *)
(* without a reply that have not taken effect yet.                          *)
Spare     == {c \in waiting : ~ Recorded(c).returned}
Situation == <<LatestData, waiting \ Spare, {answer[1] : answer \in answers}, [p \in DOMAIN changes |-> Len(changes[p])]>>
TraceView == <<trace, position, Situation, Spare>>

ASSUME \A t \in DOMAIN Traces :
    TLCSet(t, [reached |-> 0, states |-> 0, visited |-> [i \in 1..(Len(Traces[t].events) + 1) |-> <<>>]])

(* A state is no better than one with the same situation and more updates   *)
(* to spare. Without this, each unknown outcome would double the search.    *)
IsNew(progress, situation, spare) ==
    LET visited == progress.visited[position]
    IN  \A i \in DOMAIN visited : ~ (spare \subseteq visited[i][2] /\ visited[i][1] = situation)

IsWorthSearching ==
    \E progress \in {TLCGet(trace)}, situation \in {Situation}, spare \in {Spare} :
        /\ progress.reached <= Len(Events) /\ progress.states < StatesMax
        /\ IF IsNew(progress, situation, spare) THEN TRUE ELSE FALSE
        /\ TLCSet(trace, [progress EXCEPT !.reached = IF position > @ THEN position ELSE @, !.states = @ + 1,
                                          !.visited[position] = Append(@, <<situation, spare>>)])
        /\ IF position > progress.reached THEN PrintT(<<"passed", trace, position - 1>>) ELSE TRUE
        /\ IF progress.states + 1 = StatesMax THEN PrintT(<<"gave up", trace>>) ELSE TRUE

TraceNext ==
    /\ IsWorthSearching /\ position <= Len(Events) /\ UNCHANGED <<trace, log, lost>>
    /\ IF NeedsUpdate THEN \E c \in waiting : Update(c) ELSE NextEvent

TraceSpec == TraceInit /\ [][TraceNext]_<<vars, trace, position, contents, waiting, answers, changes>>
=============================================================================
