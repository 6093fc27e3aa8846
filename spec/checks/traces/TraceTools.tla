----------------------------- MODULE TraceTools ------------------------------
(****************************************************************************)
(* Checks the recorded steps of the tools.                                  *)
(*                                                                          *)
(* A member that joins begins with the state of another one. So each step   *)
(* is recorded with the variables before it, and is checked by itself: it   *)
(* has to be an action of its module from those to the variables after it.  *)
(* Sets are recorded as sequences.                                          *)
(*                                                                          *)
(* CoordinatorCohort speaks of all processes at once. Here its variables    *)
(* are what one process knows, and its decisions are checked: to act or to  *)
(* wait, and to end a call.                                                 *)
(*                                                                          *)
(* Python: src/vsync/modelcheck/validation/recorded/tools.py,               *)
(* src/vsync_dev/tools/steps.py                                             *)
(****************************************************************************)
EXTENDS RecordedTraces, TLC

CONSTANT Telling   \* whether each accepted step is printed

VARIABLES
    trace,         \* the number of the trace that is checked
    place,         \* twice the number of accepted steps; one more when the next is set up
    state          \* the variables of the tool

Set(s) == {s[i] : i \in DOMAIN s}

S(a) == INSTANCE Semaphores WITH
    Owner <- Set(a.owners), Permits <- a.permits,
    lines <- [s \in DOMAIN state.lines |-> [i \in DOMAIN state.lines[s] |->
                [state.lines[s][i] EXCEPT !.blocks = Set(@)]]],
    failed <- Set(state.failed), told <- Set(state.told)
T == INSTANCE Transactions WITH held <- Set(state.held), waiting <- state.waiting
M == INSTANCE Migration WITH
    view <- state.view, places <- state.places, successors <- Set(state.successors),
    migrating <- {}, holder <- {}, heir <- {}, owner <- {}, inherited <- FALSE
C(a) == INSTANCE CoordinatorCohort WITH
    Member <- Set(a.members), Line <- a.line, Caller <- 0,
    events <- [i \in DOMAIN state.events |->
                [kind |-> state.events[i][1], by |-> state.events[i][2], to |-> {a.p}]],
    read <- [p \in {a.p} |-> Len(state.events)], crashed <- {}, acting <- {},
    stopping <- {}, draining <- {}
(* The logs are recorded in the order of how far they go.                   *)

Allowed(action, a) ==
    CASE action = "Semaphores!P"        -> S(a)!P(a.o, a.s, a.frees)
      [] action = "Semaphores!V"        -> S(a)!V(a.o, a.s)
      [] action = "Semaphores!Fail"     -> S(a)!Fail(Set(a.Q))
      [] action = "Transactions!Ask"    -> T!Ask(a.x)
      [] action = "Transactions!Commit" -> T!Commit(a.t)
      [] action = "Transactions!Abort"  -> T!Abort(a.t)
      [] action = "Transactions!Withdraw" -> T!Withdraw(a.i)
      [] action = "Transactions!Fail"   -> T!Fail(Set(a.names))
      [] action = "Migration!Announce"  -> M!Announce(a.old, a.new)
      [] action = "Migration!HandOver"  -> M!HandOver(a.old)
      [] action = "Migration!Withdraw"  -> M!Withdraw(a.new)
      [] action = "Migration!Install"   -> M!Install(a.v)
      [] action = "CoordinatorCohort!Coordinates" -> a.does = C(a)!Coordinates(a.p)
      [] action = "CoordinatorCohort!Unanswered"  -> a.does = C(a)!Unanswered
      [] OTHER -> FALSE

Position == <<trace, place>>

TraceNext ==
    /\ place < 2 * Len(Traces[trace].lines)
    /\ place' = place + 1 /\ UNCHANGED trace
    /\ \E step \in {Traces[trace].lines[(place \div 2) + 1]} :
        IF place % 2 = 0 THEN state' = step.before
        ELSE /\ state' = step.variables
             /\ Allowed(step.action, step.arguments) = TRUE
             /\ Telling => PrintT(<<"passed", trace, place' \div 2>>)
             /\ place' = 2 * Len(Traces[trace].lines) => PrintT(<<"accepted", trace>>)

TraceInit == trace \in DOMAIN Traces /\ place = 0 /\ state = <<>>

TraceSpec == TraceInit /\ [][TraceNext]_<<trace, place, state>>
=============================================================================
