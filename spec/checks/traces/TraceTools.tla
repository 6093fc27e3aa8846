----------------------------- MODULE TraceTools ------------------------------
(****************************************************************************)
(* Checks the recorded steps of the tools, with their answers; and two      *)
(* decisions of nodes, which are single steps too.                          *)
(*                                                                          *)
(* A member that joins begins with the state of another one. So each step   *)
(* is recorded with the variables before it, and is checked by itself: it   *)
(* has to be an action of its module from those to the variables after it.  *)
(* Sets are recorded as sequences. TraceClaims has the semaphores.          *)
(*                                                                          *)
(* CoordinatorCohort speaks of all processes at once. Here its variables    *)
(* are what one process knows, and its decisions are checked: to act or to  *)
(* wait, and to end a call.                                                 *)
(*                                                                          *)
(* Python: src/vsync/modelcheck/validation/recorded/tools.py,               *)
(* src/vsync_dev/tools/steps.py                                             *)
(****************************************************************************)
EXTENDS TraceClaims, RecordedTraces, TLC

CONSTANT Telling   \* whether each accepted step is printed

VARIABLE trace     \* the number of the trace that is checked

T == INSTANCE Transactions WITH held <- Set(state.held), waiting <- state.waiting
M(x) == INSTANCE Migration WITH
    view <- x.view, places <- x.places, successors <- Set(x.successors),
    migrating <- {}, holder <- {}, heir <- {}, owner <- {}, inherited <- FALSE
C(a) == INSTANCE CoordinatorCohort WITH
    Member <- Set(a.members), Line <- a.line, Caller <- 0,
    events <- [i \in DOMAIN state.events |->
                [kind |-> state.events[i][1], by |-> state.events[i][2], to |-> {a.p}]],
    read <- [p \in {a.p} |-> Len(state.events)], crashed <- {}, acting <- {},
    stopping <- {}, needs <- {}, leaving <- {}, draining <- {}
Memory == [state.applied EXCEPT !.results = Set(@)]
W == INSTANCE SessionWrites WITH
    Window <- 3, Commits <- Nat, isOver <- FALSE, outcomes <- state.outcomes,
    attempts <- Set(state.attempts), answers <- Set(state.answers), forced <- FALSE, logged <- 0,
    applied <- Memory
(* One node, whose view is the latest while it has a lease.                 *)
F(block) == INSTANCE Watermarks WITH
    Node <- {1}, Durable <- {1}, Block <- block,
    views <- IF state.leased THEN <<{1}>> ELSE <<{1}, {}>>, admitted <- <<1>>, installed <- <<1>>,
    value <- <<state.value>>, stored <- <<state.value>>, issued <- state.issued,
    service <- <<[state.service EXCEPT !.confirmed = Set(@)]>>
Y(a) == INSTANCE GivingWay WITH
    Node <- 1..a.nodes, broken <- {Set(pair) : pair \in Set(a.broken)}, fit <- Set(a.fit),
    view <- Set(a.view), choice <- [n \in DOMAIN state.choice |-> Set(state.choice[n])]
R == INSTANCE Replacement WITH
    Node <- Nat, Founders <- {}, counted <- {}, vacant <- 0,
    voters <- Set(state.voters), removed <- Set(state.removed),
    served <- Set(state.served), copies <- Set(state.copies)

(* Each request has an `id`, and the locks from before the step have 0. A   *)
(* request that has not ended is granted if it holds now, and is refused if *)
(* it neither holds nor waits.                                              *)
Answers(a, requests, Ends(_)) ==
    Lists(a.answers, {<<x.id, x \in Set(state'.held)>> :
                        x \in {y \in Set(requests) \ Set(state'.waiting) : ~ Ends(y)}})

EndsBranch(a) == Answers(a, state.waiting, LAMBDA x : T!Within(x.of, a.t))

(* A request that no longer waits has the position 0.                       *)
Withdraws(a) ==
    /\ IF a.i = 0 THEN state' = state ELSE T!Withdraw(a.i)
    /\ Answers(a, state.waiting, LAMBDA x : x.id = a.i)

(* An announcement is refused only if Migration does not allow it.          *)
Announces(a) ==
    IF a.does THEN M(state)!Announce(a.old, a.new)
    ELSE \E b \in {state}, kept \in {SelectSeq(state.successors, LAMBDA c : c \notin M(state)!Replaced(a.old, a.new))} :
        /\ state' = state
        /\ ~ M(Changing(b, [b EXCEPT !.successors = Append(kept, <<a.old, a.new>>)]))!Announce(a.old, a.new)

(* A cohort stands by until it acts or sees the reply. It watches those     *)
(* before it that are not gone.                                             *)
StandBy(a) ==
    /\ a.does = (~ a.acts /\ C(a)!Seen(a.p, "reply") = {})
    /\ a.does => a.left = SelectSeq(a.line, LAMBDA q : q \notin {a.p} \cup C(a)!Gone(a.p))

(* A joiner has the state of its donor.                                     *)
Transfer == state' = state

(* SessionWrites begins with an open session. A repeated opening only       *)
(* raises the floor.                                                        *)
OpenSession(floor) ==
    Memory' = [Memory EXCEPT !.isOpen = TRUE, !.floor = IF floor > @ THEN floor ELSE @,
                             !.results = W!Kept(@, floor)]
CheckSession(answer) == answer = Memory.isOpen /\ state' = state

(* The choices are those on which the nodes have come to rest. A node       *)
(* outside does not know that the view serves, and chooses in vain.         *)
Chooses(a) == \A n \in DOMAIN state.choice : Y(a)!Choose(n) \/ (Y(a)!Serves /\ n \notin Set(a.view))

(* A node that reaches none of the majority is not told, but excluded.      *)
GivesWay(a) ==
    Lists(a.due, {n \in DOMAIN state.choice :
                    Y(a)!IsInTheWay(n) /\ \E m \in UNION Y(a)!Agreed : Y(a)!AreLinked({m, n})})

Allowed(action, a) ==
    CASE action = "Semaphores!P"        -> Asks(a)
      [] action = "Semaphores!V"        -> Releases(a)
      [] action = "Semaphores!Await"    -> Blocks(a)
      [] action = "Semaphores!Fail"     -> Fails(a)
      [] action = "TraceClaims!Bequeaths" -> Bequeaths(a)
      [] action = "TraceClaims!Begins"  -> Begins(a)
      [] action = "TraceTools!Transfer" -> Transfer
      [] action = "GracePeriod!Claim"   -> Claims(a)
      [] action = "GracePeriod!Open"    -> Opens(a)
      [] action = "GracePeriod!Cover"   -> G(state)!Cover(a.p)
      [] action = "GracePeriod!Trust"   -> a.does = G(state)!Trust(a.p)
      [] action = "GracePeriod!Start"   -> G(state)!Start
      [] action = "GracePeriod!Lower"   -> G(state)!Lower
      [] action = "GracePeriod!BeginLowering" ->
            IF state.phase = "open" THEN G(state)!BeginLowering ELSE state' = state
      [] action = "GracePeriod!EndLowering" ->
            IF state.planned = G(state)!NoMark THEN G(state)!EndLowering ELSE state' = state
      [] action = "GracePeriod!MayConfirm" -> a.does = G(state)!MayConfirm
      [] action = "Watermarks!Begin"    -> F(1)!Begin(1)
      [] action = "Watermarks!Raise"    -> a.block > 0 /\ F(a.block)!Raise(1)
      [] action = "Watermarks!Issue"    -> F(1)!Issue(1) /\ F(1)!FencingInv
      [] action = "SessionWrites!Call"  -> W!Call(a.n)
      [] action = "SessionWrites!Send"  -> IF W!FitsWindow(a.n) THEN W!Send(a.n) ELSE state' = state
      [] action = "SessionWrites!Deliver"  -> W!Deliver(state.attempts[1])
      [] action = "SessionWrites!TurnAway" -> W!TurnAway(state.attempts[1])
      [] action = "SessionWrites!Forget"   -> Memory' = W!Forgotten(Memory)
      [] action = "SessionWrites!BeginEra" -> Memory' = W!AfterEra(Memory)
      [] action = "TraceTools!OpenSession" -> OpenSession(a.floor)
      [] action = "TraceTools!CheckSession" -> CheckSession(a.does)
      [] action = "GivingWay!Choose"    -> Chooses(a)
      [] action = "GivingWay!GiveWay"   -> GivesWay(a)
      [] action = "Replacement!MustKeep" -> a.does = R!MustKeep
      [] action = "Transactions!Ask"    -> T!Ask(a.x) /\ Answers(a, Append(state.waiting, a.x), LAMBDA x : FALSE)
      [] action = "Transactions!Commit" -> T!Commit(a.t) /\ T!ParentInherits(a.t) /\ EndsBranch(a)
      [] action = "Transactions!Abort"  -> T!Abort(a.t) /\ EndsBranch(a)
      [] action = "Transactions!Withdraw" -> Withdraws(a)
      [] action = "Transactions!Fail"   ->
            T!Fail(Set(a.names)) /\ Answers(a, state.waiting, LAMBDA x : x.of[1] \in Set(a.names))
      [] action = "Migration!Announce"  -> Announces(a)
      [] action = "Migration!HandOver"  -> M(state)!HandOver(a.old)
      [] action = "Migration!Withdraw"  -> M(state)!Withdraw(a.new)
      [] action = "Migration!Install"   -> M(state)!Install(a.v) /\ a.answer = state'.places
      [] action = "TraceTools!StandBy"  -> StandBy(a)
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
