------------------------ MODULE MCSessionWrites_Bugs -------------------------
(* Planted bugs of SessionWrites. Each is a definition that is wrong on     *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
EXTENDS MCSessionWrites

(* Planted bug: the members apply write number n of a session again when it *)
(* is repeated. The right rule is that they remember the write's result,    *)
(* and return that instead.                                                 *)
RemembersNothing(n) == FALSE

(* Planted bug: the members forget the result of the oldest write for which *)
(* the session's holder still waits. The right rule is that of the results  *)
(* rs, they keep all from write number `floor` on, which is the oldest that *)
(* is still awaited. With the bug, a repeated write can be applied twice.   *)
ForgetsEarly(rs, floor) == {r \in rs : r[1] > floor}

(* Planted bug: the session's holder tells the members that it waits only   *)
(* for its last write, as if the earlier writes had returned. The right     *)
(* rule reports the oldest write that has not returned. With the bug, the   *)
(* members discard results that are still needed.                           *)
SkipsWaiting == CHOOSE n \in Waiting : \A m \in Waiting : m <= n

(* Planted bug: the members apply a write although they may have forgotten  *)
(* its earlier result. The right rule is that they refuse write number n if *)
(* its session has ended, or its result may have been discarded. With the   *)
(* bug, a repeated write can be applied twice.                              *)
AcceptsForgotten(n) == TRUE

(* Planted bug: the log has the data, but not the remembered results of the *)
(* writes. The right rule is that the log has both, so that the results     *)
(* survive a restart of the service. With the bug, a repeated write can be  *)
(* applied twice.                                                           *)
LogsOnlyData(s) == [s EXCEPT !.results = {}]

(* Planted bug: a result is returned before it is logged. The right rule is *)
(* that a write returns only when the log has it. With the bug, a restart   *)
(* of the service can undo a write whose result the caller has seen.        *)
ReturnsUnlogged == TRUE

(* Planted bug: a session and the remembered results of its writes survive  *)
(* into a new era, in which the service may have lost acknowledged writes.  *)
(* The right rule ends the session, so that its holder learns of the loss.  *)
(* s is the service's state.                                                *)
SurvivesEra(s) == s

(* Planted bug: the members serve the writes in the order in which they     *)
(* arrive, and not in the order of their calls. The right rule serves write *)
(* m of a session only after the session's previous write, unless that one  *)
(* is no longer awaited.                                                    *)
ServesAnyOrder(m) == TRUE

(* Planted bug: the members do not remember that a caller has withdrawn a   *)
(* write with message m. The right rule remembers the withdrawal like a     *)
(* result. With the bug, a late copy of the write can still be applied.     *)
ForgetsWithdrawal(m) == IF m.withdraws THEN {} ELSE {<<m.number, ResultOf(m)>>}

(* Planted bug: the members never forget the result of a write. The right   *)
(* rule is that of the results rs, they discard those before write number   *)
(* `floor`, which nobody awaits any more. With the bug, their memory grows  *)
(* without bound.                                                           *)
KeepsAll(rs, floor) == rs
=============================================================================
