----------------------------- MODULE TraceClaims -----------------------------
(****************************************************************************)
(* The part of TraceTools for the claims of semaphores, and their answers.  *)
(*                                                                          *)
(* A recorded claim has more fields than one of Semaphores: the `process`   *)
(* and the `request` that get its answer, its fencing `token`, its `heir`,  *)
(* and its `ticket` in a session. Each is 0 if there is none. For each      *)
(* input, this module says how it edits those. Semaphores then decides who  *)
(* holds and who is refused, and exactly those have to get an answer.       *)
(*                                                                          *)
(* An input ends single claims, where Semaphores ends all those of an       *)
(* owner. So a claim that ends, or is abandoned, is recorded with an owner  *)
(* of its own.                                                              *)
(*                                                                          *)
(* Python: src/vsync_dev/tools/claim_steps.py                               *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

VARIABLES
    place,         \* twice the number of accepted steps; one more when the next is set up
    state          \* the variables of the tool

Set(s) == {s[i] : i \in DOMAIN s}

(* The sequence s has each element of X once, and no other.                 *)
Lists(s, X) == Set(s) = X /\ Len(s) = Cardinality(X)

(* A variable that the step changes from b to c. By this we ask whether an  *)
(* action would have been possible, where the code has refused it.          *)
Changing(b, c) == IF place % 2 = 1 THEN b ELSE c

Each(L, Edit(_))  == [s \in DOMAIN L |-> [i \in DOMAIN L[s] |-> Edit(L[s][i])]]
Only(L, Stays(_)) == [s \in DOMAIN L |-> SelectSeq(L[s], Stays)]
ClaimsIn(L)       == UNION {Set(L[s]) : s \in DOMAIN L}
Plain(L)          == Each(L, LAMBDA c : [owner |-> c.owner, frees |-> c.frees, blocks |-> Set(c.blocks)])
HoldersOf(s)      == SelectSeq(state.lines[s], LAMBDA c : c.holds)
WaitersOf(s)      == SelectSeq(state.lines[s], LAMBDA c : ~ c.holds)

S(a) == INSTANCE Semaphores WITH
    Owner <- Nat, Permits <- a.permits,
    lines <- Plain(state.lines), failed <- Set(state.failed), told <- Set(state.told)

(* A worker is named by its timeout, and x has the variables.               *)
Itself(p) == p
G(x) == INSTANCE GracePeriod WITH
    Worker <- 1..3, Nobody <- 0, Timeout <- Itself,
    mark <- x.mark, planned <- x.planned, phase <- x.phase, wait <- x.wait, holder <- x.holder,
    covered <- x.covered, confirmed <- x.confirmed, trust <- x.trust

(****************************************************************************)
(* Answers                                                                  *)
(****************************************************************************)
Grant(c)        == <<c.process, c.request, "granted", c.token>>
Refusal(c, why) == <<c.process, c.request, why, 0>>

(* The answers to the claims of one queue, of which some are `left`.        *)
AnswersIn(line, left) ==
    LET why == IF \E c \in Set(line) : c.abandoned THEN "abandoned" ELSE "deadlock"
    IN  {Grant(c) : c \in {d \in Set(left) \ Set(line) : d.holds}}
            \cup {Refusal(c, why) : c \in {d \in Set(line) : \A e \in Set(left) : e.token # d.token}}

(* The input has edited the queues to L, and has its `own` answers. The     *)
(* `action` of Semaphores follows, except in a grace period.                *)
Gives(a, L, own, action) ==
    IF state'.grace THEN state'.lines = L /\ Lists(a.answers, own)
    ELSE /\ action
         /\ \A s \in DOMAIN L :
                \E left \in {SelectSeq(L[s], LAMBDA c : \E d \in Set(state'.lines[s]) : d.token = c.token)} :
                    state'.lines[s] = [i \in DOMAIN left |-> [left[i] EXCEPT !.holds = (i <= a.permits[s])]]
         /\ Lists(a.answers, own \cup UNION {AnswersIn(L[s], state'.lines[s]) : s \in DOMAIN L})

Settles(a, L, own) == Gives(a, L, own, S(a)!Settle(Plain(L)))
Refuses(a, why)    == state' = state /\ a.answers = <<Refusal(a.c, why)>>
KeepsCounters      == state'.tokens = state.tokens /\ state'.grace = state.grace

(****************************************************************************)
(* Inputs. Those about earlier claims have their tokens in `named`.         *)
(****************************************************************************)
IsNamed(a, c) == c.token \in Set(a.named)
Named(a)      == {c \in ClaimsIn(state.lines) : IsNamed(a, c)}

(* The claim a.c gets a token above all earlier ones. Unlike P, the code    *)
(* lets a task ask for what it holds, or while it counts as blocked.        *)
Asks(a) ==
    IF a.wants # a.permits[a.s] THEN Refuses(a, "invalid")
    ELSE /\ state'.tokens > state.tokens /\ state'.grace = state.grace
         /\ \E L \in {[state.lines EXCEPT ![a.s] = Append(@, [a.c EXCEPT !.token = state'.tokens])]},
               K \in {Plain(state.lines)} :
                IF a.c.owner \in S(a)!Holders(K, a.s) \/ S(a)!Awaited(K, a.c.owner) # {}
                THEN Settles(a, L, {})
                ELSE Gives(a, L, {}, S(a)!P(a.c.owner, a.s, a.c.frees))

(* A holder is told if another task `revokes` its claim.                    *)
Releases(a) ==
    /\ KeepsCounters
    /\ \E L \in {Only(state.lines, LAMBDA c : ~ IsNamed(a, c))},
          own \in {IF a.revokes THEN {Refusal(c, "released") : c \in Named(a)} ELSE {}} :
        IF Len(a.named) # 1 THEN Settles(a, L, own)
        ELSE \E s \in DOMAIN L : \E c \in Named(a) \cap Set(state.lines[s]) : Gives(a, L, own, S(a)!V(c.owner, s))

Blocks(a) ==
    /\ KeepsCounters
    /\ \E L \in {Each(state.lines, LAMBDA c : IF IsNamed(a, c) /\ ~ c.holds THEN [c EXCEPT !.blocks = a.Q] ELSE c)} :
        IF L = state.lines THEN Settles(a, L, {})
        ELSE \E c \in Named(a) : Gives(a, L, {}, S(a)!Await(c.owner, Set(a.Q)))

Bequeaths(a) ==
    state' = [state EXCEPT !.lines =
                Each(@, LAMBDA c : IF IsNamed(a, c) /\ c.holds THEN [c EXCEPT !.heir = a.heir] ELSE c)]

(* A claim passes to its heir if that is among the `members`. For           *)
(* Semaphores, its owner has not failed.                                    *)
Fails(a) ==
    LET Passes(c) == c.heir \in Set(a.members) /\ ~ c.abandoned
        Stays(c)  == ~ IsNamed(a, c) \/ Passes(c) \/ (c.holds /\ ~ c.frees)
        After(c)  == IF ~ IsNamed(a, c) THEN c
                     ELSE IF Passes(c) THEN [c EXCEPT !.process = c.heir, !.request = 0]
                     ELSE [c EXCEPT !.abandoned = TRUE, !.request = 0, !.ticket = 0]
    IN  /\ KeepsCounters
        /\ \E L \in {Each(Only(state.lines, Stays), After)}, Q \in {{c.owner : c \in {d \in Named(a) : ~ Passes(d)}}} :
            Gives(a, L, {}, S(a)!Fail(Q))

(****************************************************************************)
(* Inputs for sessions                                                      *)
(****************************************************************************)

(* Whether GracePeriod lets the claim a.c hold. It is that of worker 1, and *)
(* worker 2 stands for all others if they leave no permit. A worker sends a *)
(* token while it relies on the lock.                                       *)
MayHold(a) ==
    \E b \in {[holder  |-> IF \E c \in Set(HoldersOf(a.s)) : c.ticket = a.c.ticket THEN 1
                           ELSE IF Len(HoldersOf(a.s)) < a.permits[a.s] THEN 0 ELSE 2,
               phase   |-> IF state.grace THEN "grace" ELSE "open", trust |-> <<a.c.token>>,
               covered |-> <<0>>, confirmed |-> <<0>>, mark |-> 0, planned |-> 0, wait |-> 0]} :
        G(Changing(b, [b EXCEPT !.holder = 1]))!Claim(1)

(* The claim takes the place of the earlier one e, and is granted again.    *)
Repeats(a, e) ==
    \E c \in {[a.c EXCEPT !.token = e.token, !.holds = e.holds]} :
        \E L \in {Each(state.lines, LAMBDA d : IF d = e THEN c ELSE d)} :
            KeepsCounters /\ Settles(a, L, IF MayHold(a) THEN {Grant(c)} ELSE {})

(* The members take the word of a holder from before their start, unless    *)
(* its token could be given out twice.                                      *)
Reclaims(a) ==
    IF /\ MayHold(a) /\ a.wants = a.permits[a.s]
       /\ a.c.token <= state.tokens /\ \A c \in Set(state.lines[a.s]) : c.token # a.c.token
    THEN \E line \in {Append(HoldersOf(a.s), [a.c EXCEPT !.holds = TRUE]) \o WaitersOf(a.s)} :
            KeepsCounters /\ Settles(a, [state.lines EXCEPT ![a.s] = line], {Grant(a.c)})
    ELSE Refuses(a, "released")

Claims(a) ==
    \E earlier \in {{c \in ClaimsIn(state.lines) : c.ticket = a.c.ticket}} :
        IF \E c \in ClaimsIn(state.lines) : c.request = a.c.request THEN Refuses(a, "invalid")
        ELSE IF earlier # {} THEN \E e \in earlier : Repeats(a, e)
        ELSE IF a.c.token # 0 THEN Reclaims(a)
        ELSE /\ Asks(a)
             /\ a.wants = a.permits[a.s] =>
                    (MayHold(a) <=> Grant([a.c EXCEPT !.token = state'.tokens]) \in Set(a.answers))

(* A service that starts knows no claim of a session.                       *)
Begins(a) == state' = [state EXCEPT !.lines = Only(@, LAMBDA c : c.ticket = 0), !.grace = a.grace]

Opens(a) == ~ state'.grace /\ state'.tokens = state.tokens /\ \E L \in {state.lines} : Settles(a, L, {})
=============================================================================
