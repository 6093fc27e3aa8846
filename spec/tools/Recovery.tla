------------------------------ MODULE Recovery -------------------------------
(****************************************************************************)
(* Logs, and the restart of a group after all its members have failed.      *)
(*                                                                          *)
(* Each member logs views and updates, in their order and at its own pace.  *)
(* A joiner writes nothing until an older member has logged a view with it. *)
(* An update is acknowledged when all members of some view have logged it.  *)
(*                                                                          *)
(* Each logged view therefore leads to the members that may have logged the *)
(* next. If all members of the latest view that anybody shows are back,     *)
(* nobody has a later one: they were the last to fail. The one with the     *)
(* longest log restarts the group; of several, the oldest.                  *)
(*                                                                          *)
(* That argument fails if a log is lost, or replaced by an older copy. So   *)
(* two watermarks are kept outside the logs, at all nodes (see Watermarks). *)
(* One is raised to each view that is logged, before anything is            *)
(* acknowledged in it; a log that does not reach it is behind, and only an  *)
(* operator restarts from it. The other numbers the restarts, so that no    *)
(* two get the same number, even if the first has left no trace in any log  *)
(* that is back.                                                            *)
(*                                                                          *)
(* Conversely, a log that reaches the watermark has every acknowledged      *)
(* update. So the group need not wait for members whose nodes are down.     *)
(*                                                                          *)
(* The state of the group lists the logs that it was restarted from. By     *)
(* that list a joiner sees whether its own log has updates that the group   *)
(* lacks. If so, it writes nothing and fails, unless the group was          *)
(* restarted by the watermark: then those updates were never acknowledged.  *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 3.6 and 3.8; Skeen, Determining *)
(* the Last Process to Fail, 1985. Both assume that logs are never lost.    *)
(* Python: src/vsync/tools/durability/recovery.py, log_writer.py,           *)
(* src/vsync/tools/logs/log.py                                              *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANT Node      \* the nodes that may have a member: numbers

VARIABLES
    history,       \* the states of the group so far: seen by no node
    logged,        \* for each node, the position of the state in its log; 0 if none
    joined,        \* the position at which its member has joined; 0 if none runs
    watermark,     \* the latest <<starts, view>> to which a raise is complete
    started,       \* the second watermark: the number of the latest restart
    acknowledged,  \* the updates whose callers have their answer: seen by no node
    damaged        \* the nodes whose logs are lost or outdated: seen by no node

marks == <<watermark, started>>
vars  == <<history, logged, joined, marks, acknowledged, damaged>>

(* A state has the number of its restart; its view, counted from that       *)
(* restart; the members, oldest first; the updates; and for each restart so *)
(* far, the starts and the number of updates of the log that it came from.  *)
Empty == [starts |-> 0, view |-> 0, members |-> <<>>, updates |-> {}, sources |-> {}]

Now        == history[Len(history)]
Log(n)     == IF logged[n] = 0 THEN Empty ELSE history[logged[n]]
Members(s) == {s.members[i] : i \in DOMAIN s.members}
Rank(s, n) == CHOOSE i \in DOMAIN s.members : s.members[i] = n
Count(s)   == Cardinality(s.updates)
ViewOf(s)  == <<s.starts, s.view>>
Max(a, b)  == IF a < b THEN b ELSE a
Before(v, w) == v[1] < w[1] \/ (v[1] = w[1] /\ v[2] < w[2])

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* The watermark has reached the view of this state.                        *)
Covered(s) == ~ Before(watermark, ViewOf(s))

(* n has restarted the group, or somebody has logged a view with it.        *)
MayWrite(n) == history[joined[n]].members = <<n>> \/ \E m \in Node : logged[m] >= joined[n]

(* All members of the state at this position have logged it.                *)
AllLogged(i) == \A n \in Members(history[i]) : logged[n] >= i

(* Those of these nodes whose logs go farthest.                             *)
Shorter(s, t) ==
    Before(ViewOf(s), ViewOf(t)) \/ (ViewOf(s) = ViewOf(t) /\ Count(s) < Count(t))
Farthest(Q) == {n \in Q : \A m \in Q : ~ Shorter(Log(n), Log(m))}

Awaited(n) == IF logged[n] = 0 THEN Node ELSE Members(Log(n))
Older(n, m) ==
    IF logged[n] = 0 THEN n <= m
    ELSE m \in Members(Log(n)) => Rank(Log(n), n) <= Rank(Log(n), m)

(* n is the one to restart the group, when it has heard from these nodes.   *)
Restarts(n, Q) ==
    n \in Farthest(Q) /\ Awaited(n) \subseteq Q /\ \A m \in Farthest(Q) : Older(n, m)

Reaches(n) == ~ Before(ViewOf(Log(n)), watermark)
Known      == started > 0

(* A member with an empty log may have lost it, and then only the watermark *)
(* and the logs of all others can tell how far it went.                     *)
Unwitnessed(n, Q) == (\E m \in Members(Log(n)) : logged[m] = 0) /\ ~ (Q = Node /\ Known)

(* The log of n may lack acknowledged updates, so n waits.                  *)
MayBeBehind(n, Q) == ~ Reaches(n) \/ Unwitnessed(n, Q)

NextStarts(n) == Max(Log(n).starts, started) + 1

(* The log may be from a time without watermarks, which now become known.   *)
RaisedAtRestart(n) == IF Covered(Log(n)) THEN watermark ELSE ViewOf(Log(n))

(* This log may have updates that are not in this state of the group.       *)
IsAhead(log, state) ==
    ~ \/ log.starts = 0
      \/ log.starts = state.starts /\ Count(log) <= Count(state)
      \/ \E source \in state.sources : source[1] = log.starts /\ Count(log) <= source[2]

(* The member at n has not written yet, and never will.                     *)
Refused(n) == logged[n] < joined[n] /\ IsAhead(Log(n), history[joined[n]])

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
RecoveryInit ==
    /\ history = <<Empty>>
    /\ logged = [n \in Node |-> 0] /\ joined = [n \in Node |-> 0]
    /\ watermark = <<0, 0>> /\ started = 0
    /\ acknowledged = {} /\ damaged = {}

Enter(n, state) ==
    /\ history' = Append(history, state)
    /\ joined' = [joined EXCEPT ![n] = Len(history')]
    /\ UNCHANGED <<logged, damaged>>

(* Both watermarks are raised completely before the group exists.           *)
ReloadWith(n, sources) ==
    /\ Now.members = <<>>
    /\ started' = NextStarts(n) /\ watermark' = RaisedAtRestart(n)
    /\ Enter(n, [Log(n) EXCEPT !.starts = NextStarts(n), !.view = 1, !.members = <<n>>,
                               !.sources = @ \cup sources])

Reload(n) == ReloadWith(n, {<<Log(n).starts, Count(Log(n))>>})

MayRestart(n) == \E Q \in SUBSET Node : Restarts(n, Q) /\ ~ MayBeBehind(n, Q)

Restart(n) == MayRestart(n) /\ Reload(n) /\ UNCHANGED acknowledged

(* Assumption. The log was not put back within the view of the watermark.   *)
(* Only the log of another member could show that.                          *)
NotPutBack(n) == n \notin damaged \/ ViewOf(Log(n)) # watermark

(* The watermark shows that the log of n has every acknowledged update.     *)
Suffices(n) == Known /\ logged[n] > 0 /\ Reaches(n)

(* Whatever the absent logs have beyond it was not acknowledged. No log has *)
(* as many updates as the history has states.                               *)
Unacknowledged(n) == {<<starts, Len(history)>> : starts \in Log(n).starts..(NextStarts(n) - 1)}

RestartWithoutOthers(n) ==
    /\ Suffices(n) /\ NotPutBack(n)
    /\ ReloadWith(n, Unacknowledged(n))
    /\ UNCHANGED acknowledged

(* The operator restarts the group from any log, and gives up what it       *)
(* lacks.                                                                   *)
Force(n) == Reload(n) /\ acknowledged' = acknowledged \cap Log(n).updates

Join(n) ==
    /\ Now.members # <<>> /\ n \notin Members(Now)
    /\ Enter(n, [Now EXCEPT !.view = @ + 1, !.members = Append(@, n)])
    /\ UNCHANGED <<marks, acknowledged>>

Update ==
    /\ Now.members # <<>>
    /\ history' = Append(history, [Now EXCEPT !.updates = @ \cup {Len(history)}])
    /\ UNCHANGED <<logged, joined, marks, acknowledged, damaged>>

Write(n) ==
    /\ joined[n] > 0 /\ MayWrite(n) /\ ~ Refused(n)
    /\ \E i \in joined[n]..Len(history) : i > logged[n] /\ logged' = [logged EXCEPT ![n] = i]
    /\ damaged' = damaged \ {n}
    /\ UNCHANGED <<history, joined, marks, acknowledged>>

Raise(n) ==
    /\ joined[n] > 0 /\ logged[n] >= joined[n] /\ Before(watermark, ViewOf(Log(n)))
    /\ watermark' = ViewOf(Log(n))
    /\ UNCHANGED <<history, logged, joined, started, acknowledged, damaged>>

Acknowledge ==
    /\ Now.members # <<>> /\ AllLogged(Len(history)) /\ Covered(Now)
    /\ acknowledged' = acknowledged \cup Now.updates
    /\ UNCHANGED <<history, logged, joined, marks, damaged>>

Fail(Q) ==
    /\ Q # {} /\ Q \subseteq Members(Now)
    /\ history' = Append(history,
            [Now EXCEPT !.view = @ + 1, !.members = SelectSeq(@, LAMBDA n : n \notin Q)])
    /\ joined' = [n \in Node |-> IF n \in Q THEN 0 ELSE joined[n]]
    /\ UNCHANGED <<logged, marks, acknowledged, damaged>>

(****************************************************************************)
(* Faults of storage                                                        *)
(****************************************************************************)

(* Assumption. A watermark counts views, not updates. So if a log is put    *)
(* back to an earlier point within the view of the watermark, another       *)
(* member of that view has to keep its log. Nothing can detect it           *)
(* otherwise, for instance if that view has only one member.                *)
OneLogIntact ==
    \A n \in damaged : logged[n] > 0 /\ ViewOf(Log(n)) = watermark =>
        Members(Log(n)) \ damaged # {}

(* Assumption. If the watermarks are lost, then no log is put back, and     *)
(* some log is left. Otherwise the group looks like a new one.              *)
SomethingLeft == started > 0 \/ damaged = {} \/ \E n \in Node : logged[n] > 0

Damage(n, i) ==
    /\ joined[n] = 0 /\ i < logged[n]
    /\ logged' = [logged EXCEPT ![n] = i] /\ damaged' = damaged \cup {n}
    /\ UNCHANGED <<history, joined, marks, acknowledged>>
    /\ OneLogIntact' /\ SomethingLeft'

Lose(n)    == Damage(n, 0)
PutBack(n) == \E i \in DOMAIN history : n \in Members(history[i]) /\ Damage(n, i)

(* A cluster without data directories restarts.                             *)
LoseWatermarks ==
    /\ Now.members = <<>> /\ started > 0
    /\ watermark' = <<0, 0>> /\ started' = 0
    /\ UNCHANGED <<history, logged, joined, acknowledged, damaged>>
    /\ SomethingLeft'

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* Durability. The group has every update that was acknowledged, except     *)
(* those that an operator gave up by forcing a restart.                     *)
DurableInv == acknowledged \subseteq Now.updates

(* No Overwriting. A member that may write has all the updates of its log.  *)
(* (RestartWithoutOthers gives that up for unacknowledged updates.)         *)
NoOverwritingInv ==
    \A n \in Node : joined[n] > 0 /\ ~ Refused(n) => Log(n).updates \subseteq Now.updates

(* The next two hold if storage never fails and no restart is forced.       *)
(*                                                                          *)
(* One Restart. Whoever is back, the same node restarts the group; and one  *)
(* does when all are back, without an operator. (It speaks of Restart; the  *)
(* name of a group lets only one of several others succeed.)                *)
OneRestartInv == Now.members = <<>> => Cardinality({n \in Node : MayRestart(n)}) = 1

(* No joiner is refused.                                                    *)
NoRefusalInv == \A n \in Node : ~ Refused(n)
=============================================================================
