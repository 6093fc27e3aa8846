---------------------------- MODULE SessionWrites ----------------------------
(* Each write of a session to a service takes effect exactly once and       *)
(* returns its first result, although the session's process (the holder)    *)
(* sends the write again after every failure. Each sending is an attempt.   *)
(* Ownership says how long the session lasts. With the attempts hidden,     *)
(* this module refines Store (see MCSessionWritesStore). In Store, a caller *)
(* that repeats an update makes a second call, whereas here all attempts    *)
(* belong to one call.                                                      *)
(*                                                                          *)
(* The holder numbers its writes. The members store the result of each      *)
(* write together with the data, so that a log has both or neither. They    *)
(* answer a second attempt with the stored result. An attempt also carries  *)
(* the floor, which is the lowest number for which the holder still waits.  *)
(* The members forget the results below the floor. They forget all results  *)
(* when the session ends, or when a new era begins.                         *)
(*                                                                          *)
(* A write whose result may have been forgotten may also have been applied, *)
(* so the members refuse it. A holder whose write is refused has lost its   *)
(* session. If a service without a log starts again, that counts as an era  *)
(* in which no write is left.                                               *)
(*                                                                          *)
(* Attempts can be lost, or overtake each other. So the members serve a     *)
(* write only after the previous write, unless the holder no longer waits   *)
(* for the previous one. They turn away an attempt that comes too early,    *)
(* and the holder sends it again.                                           *)
(*                                                                          *)
(* The commit of a transaction must not be sent again once its locks are    *)
(* gone. The holder withdraws it instead, with an attempt that only asks    *)
(* for the result. If there is no result, the members record that the write *)
(* is withdrawn, because an earlier attempt may still arrive.               *)
(*                                                                          *)
(* The data is a counter, because its results reveal the order of the       *)
(* writes. A read needs no rule: each attempt is a call of Store, and the   *)
(* result of the last attempt is returned.                                  *)
(*                                                                          *)
(* Python: src/vsync/tools/members/session_calls.py and results.py          *)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS
    Window,        \* how far the number of a write may be ahead of the floor, the oldest write that still waits
    Commits        \* the numbers of the writes that may be withdrawn

VARIABLES
    isOver,        \* whether the session is closed or lost, as its holder sees it
    outcomes,      \* for each write, by number: Pending, Unknown, Withdrawn, or its result
    attempts,      \* the attempts in flight, each with its number, a floor, and whether it withdraws
    answers,       \* the answers in flight to the holder: the number of a write, and a result, Withdrawn or
                   \* Refused
    applied,       \* the state of the members: see State
    logged,        \* the state in the members' logs
    forced         \* whether an operator has ever begun a new era, which may give up data

holder  == <<isOver, outcomes>>
members == <<applied, logged, forced>>
vars    == <<holder, attempts, answers, members>>

Pending   == 0
Unknown   == -1
Refused   == -2
Withdrawn == -3

\* The state of the members. `writes` is the data: the numbers of the writes that have taken effect, in order. The
\* other fields are what the members remember of the session: whether it is open, the number below which results
\* are forgotten (the floor), and the pairs of a write's number and its result.
State == [writes : Seq(Nat), isOpen : BOOLEAN, floor : Nat, results : SUBSET (Nat \X (Nat \cup {Withdrawn}))]

SessionWritesTypeOK ==
    /\ isOver \in BOOLEAN /\ outcomes \in Seq(Nat \cup {Unknown, Withdrawn}) /\ forced \in BOOLEAN
    /\ attempts \subseteq [number : Nat, floor : Nat, withdraws : BOOLEAN]
    /\ answers \subseteq [number : Nat, result : Nat \cup {Refused, Withdrawn}]
    /\ applied \in State /\ logged \in State

(* Decisions                                                                *)
Waiting         == {n \in DOMAIN outcomes : outcomes[n] = Pending}
Floor           == CHOOSE n \in Waiting : \A m \in Waiting : n <= m
FitsWindow(n)   == n < Floor + Window
IsKnown(n)      == applied.isOpen /\ n >= applied.floor
IsRemembered(n) == \E r \in applied.results : r[1] = n
IsInOrder(m)    == m.number = m.floor \/ IsRemembered(m.number - 1)
Kept(rs, floor) == {r \in rs : r[1] >= floor}
IsDurable       == applied = logged
Forgotten(s)    == [writes |-> s.writes, isOpen |-> FALSE, floor |-> 0, results |-> {}]
AfterEra(s)     == Forgotten(s)
Stored(s)       == s
Abandoned       == [n \in DOMAIN outcomes |-> IF n \in Waiting THEN Unknown ELSE outcomes[n]]

(* Actions                                                                  *)

(* The holder has opened the session, and the members have logged that.     *)
SessionWritesInit ==
    /\ isOver = FALSE /\ outcomes = <<>> /\ attempts = {} /\ answers = {} /\ forced = FALSE
    /\ applied = [writes |-> <<>>, isOpen |-> TRUE, floor |-> 1, results |-> {}] /\ logged = applied

(* The application makes write n. It need not wait for the earlier ones.    *)
Call(n) ==
    /\ ~ isOver /\ n = Len(outcomes) + 1 /\ outcomes' = Append(outcomes, Pending)
    /\ UNCHANGED <<isOver, attempts, answers, members>>

Attempt(n, withdraws) ==
    /\ n \in Waiting /\ FitsWindow(n)
    /\ attempts' = attempts \cup {[number |-> n, floor |-> Floor, withdraws |-> withdraws]}
    /\ UNCHANGED <<holder, answers, members>>

(* The holder sends write n, for the first time or again. The holder cannot *)
(* know what has become of an earlier attempt.                              *)
Send(n) == Attempt(n, FALSE)

(* The holder withdraws write n, unless that has been applied. The attempt  *)
(* only asks for the result of the write. If the members have none, they    *)
(* record that the write must never take effect.                            *)
Withdraw(n) == n \in Commits /\ Attempt(n, TRUE)

ResultOf(m) ==
    IF IsRemembered(m.number) THEN (CHOOSE r \in applied.results : r[1] = m.number)[2]
    ELSE IF m.withdraws THEN Withdrawn ELSE Len(applied.writes) + 1

ToRemember(m) == {<<m.number, ResultOf(m)>>}

After(m) ==
    [applied EXCEPT !.writes  = IF IsRemembered(m.number) \/ m.withdraws THEN @ ELSE Append(@, m.number),
                    !.floor   = IF m.floor > @ THEN m.floor ELSE @,
                    !.results = Kept(@ \cup ToRemember(m), m.floor)]

(* The members deliver the attempt m. They apply the write if it is new,    *)
(* and answer with the stored result if they have served it before. They    *)
(* refuse the write if they may have forgotten its result.                  *)
Deliver(m) ==
    /\ m \in attempts /\ (IsKnown(m.number) => IsInOrder(m)) /\ attempts' = attempts \ {m}
    /\ applied' = IF IsKnown(m.number) THEN After(m) ELSE applied
    /\ answers' = answers \cup {[number |-> m.number,
                                 result |-> IF IsKnown(m.number) THEN ResultOf(m) ELSE Refused]}
    /\ UNCHANGED <<holder, logged, forced>>

(* The members turn the attempt m away, since an earlier write is missing.  *)
TurnAway(m) ==
    /\ m \in attempts /\ IsKnown(m.number) /\ ~ IsInOrder(m) /\ attempts' = attempts \ {m}
    /\ UNCHANGED <<holder, answers, members>>

(* The holder gets the answer a, and its write returns. This requires that  *)
(* the members have logged their state. Even the stored result of an        *)
(* earlier attempt has to wait for that, since the earlier attempt may not  *)
(* be in the log yet.                                                       *)
Return(a) ==
    /\ a \in answers /\ a.number \in Waiting /\ a.result # Refused /\ IsDurable
    /\ outcomes' = [outcomes EXCEPT ![a.number] = a.result] /\ answers' = answers \ {a}
    /\ UNCHANGED <<isOver, attempts, members>>

(* The holder gets the refusal a, and has lost its session.                 *)
Lose(a) ==
    /\ a \in answers /\ a.number \in Waiting /\ a.result = Refused
    /\ isOver' = TRUE /\ outcomes' = Abandoned
    /\ UNCHANGED <<attempts, answers, members>>

(* The application cancels write n. An attempt may still be in flight.      *)
Cancel(n) ==
    /\ n \in Waiting /\ outcomes' = [outcomes EXCEPT ![n] = Unknown]
    /\ UNCHANGED <<isOver, attempts, answers, members>>

(* The holder is excluded, and only the attempts in `left` still arrive.    *)
Blip(left) ==
    /\ attempts' = left /\ answers' = {}
    /\ UNCHANGED <<holder, members>>

(* The session ends at its holder: it is closed, or its timeout is over.    *)
End ==
    /\ isOver' = TRUE /\ outcomes' = Abandoned
    /\ UNCHANGED <<attempts, answers, members>>

(* The members forget a session that is over. The session's holder has      *)
(* stopped by this time (see Ownership), but its attempts may still be in   *)
(* flight.                                                                  *)
Forget ==
    /\ isOver /\ applied' = Forgotten(applied)
    /\ UNCHANGED <<holder, attempts, answers, logged, forced>>

(* The members log their state. This step is the members' write to disk,    *)
(* not one of the writes that the session's holder requests. Afterwards the *)
(* logs hold all that the members have applied.                             *)
Write ==
    /\ logged' = applied
    /\ UNCHANGED <<holder, attempts, answers, applied, forced>>

(* All members fail, and one restarts the service from its log.             *)
Restart ==
    /\ applied' = Stored(logged) /\ logged' = applied' /\ answers' = {}
    /\ UNCHANGED <<holder, attempts, forced>>

(* An era begins in which only the first k writes are left. The later       *)
(* writes are lost, as when an operator restores a backup, and the members  *)
(* forget the session.                                                      *)
BeginEra(k) ==
    /\ applied' = AfterEra([logged EXCEPT !.writes = SubSeq(@, 1, k)]) /\ logged' = applied'
    /\ forced' = TRUE /\ answers' = {}
    /\ UNCHANGED <<holder, attempts>>

(* Guarantees                                                               *)

(* At Most Once. No write takes effect twice.                               *)
AtMostOnceInv == \A i, j \in DOMAIN applied.writes : applied.writes[i] = applied.writes[j] => i = j

(* Call Order. The writes that take effect do so in the order of their      *)
(* calls. That includes one that was cancelled.                             *)
CallOrderInv == \A i, j \in DOMAIN applied.writes : i < j => applied.writes[i] <= applied.writes[j]

(* First Result. A write that has returned is in the logs, at the position  *)
(* that its result gives, unless an operator has given up data.             *)
FirstResultInv ==
    \A n \in DOMAIN outcomes :
        outcomes[n] > 0 /\ ~ forced => outcomes[n] \in DOMAIN logged.writes /\ logged.writes[outcomes[n]] = n

(* Withdrawal. A write that has returned as withdrawn never takes effect.   *)
WithdrawalInv == \A i \in DOMAIN applied.writes : outcomes[applied.writes[i]] # Withdrawn

(* Continuity. Only a new era makes the members refuse a write for which    *)
(* the holder waits.                                                        *)
ContinuityInv == \A a \in answers : a.number \in Waiting /\ a.result = Refused => forced

(* New Era. After data was given up, no write of the session takes effect.  *)
NewEraProp == [][forced => Len(applied'.writes) <= Len(applied.writes)]_vars

(* No False Success. After data was given up, no write of the session       *)
(* returns a result any more.                                               *)
NoFalseSuccessProp == [][forced => \A n \in Waiting : outcomes'[n] \in {Pending, Unknown}]_vars

(* Bounded. The members remember the results of at most Window writes.      *)
BoundedMemoryInv == Cardinality(applied.results) <= Window

(* Completion. Each write returns, unless it is cancelled or the session    *)
(* ends. That needs a time without failures.                                *)
CompletionProp == []<>(Waiting = {})

(* No write keeps waiting when its session is over.                         *)
NoWaitAfterEndInv == isOver => Waiting = {}

(* Forgetting. Once a session is over, the logs eventually retain nothing   *)
(* about it.                                                                *)
ForgettingProp == isOver ~> (~ logged.isOpen /\ logged.results = {})

(* The specification                                                        *)
Fails == Restart \/ (\E left \in SUBSET attempts : Blip(left)) \/ \E k \in 0..Len(logged.writes) : BeginEra(k)

Serves ==
    \/ Write \/ Forget \/ End \/ \E m \in attempts : Deliver(m) \/ TurnAway(m)
    \/ \E n \in Waiting : Send(n) \/ Withdraw(n) \/ Cancel(n)
    \/ \E a \in answers : Return(a) \/ Lose(a)

SessionWritesNext == Call(Len(outcomes) + 1) \/ Serves \/ Fails

SessionWritesSpec == SessionWritesInit /\ [][SessionWritesNext]_vars

THEOREM SessionWritesSpec =>
            /\ [](AtMostOnceInv /\ CallOrderInv /\ FirstResultInv /\ WithdrawalInv /\ ContinuityInv /\ BoundedMemoryInv)
            /\ NewEraProp /\ NoFalseSuccessProp
=============================================================================
