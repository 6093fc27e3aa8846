----------------------------- MODULE Semaphores ------------------------------
(****************************************************************************)
(* Replicated FIFO semaphores. P, V and failures come to all members in one *)
(* order, so this is the state that each of them goes through.              *)
(*                                                                          *)
(* A semaphore is a queue of claims, and the first Permits of them hold it. *)
(* A claim says whether it ends when its holder fails. If not, it is        *)
(* abandoned until somebody frees it, and any task that would wait behind   *)
(* it is notified.                                                          *)
(*                                                                          *)
(* A waiter is stuck if all holders that it waits for are stuck. Stuck      *)
(* waiters that wait for themselves, through others, are in a deadlock:     *)
(* they are notified, and stop waiting.                                     *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 2.2 and 3.5.                    *)
(* Python: src/vsync/tools/semaphores.py                                    *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS
    Owner,         \* the tasks that call P and V
    Permits        \* for each semaphore, how many may hold it

VARIABLES
    lines,         \* for each semaphore its claims, in the order in which they came
    failed,        \* the owners that have failed
    told           \* whom the last step has told of a deadlock

vars == <<lines, failed, told>>

Name == DOMAIN Permits

Holders(L, s) == {L[s][i].owner : i \in {j \in DOMAIN L[s] : j <= Permits[s]}}
Waiters(L, s) == {L[s][i].owner : i \in {j \in DOMAIN L[s] : j > Permits[s]}}
WaitsFor(L, o) == UNION {Holders(L, s) : s \in {t \in Name : o \in Waiters(L, t)}}

(* The queues without the claims at these positions.                        *)
Without(L, Goes(_, _)) ==
    [s \in Name |->
        LET stay == SelectSeq([i \in DOMAIN L[s] |-> i], LAMBDA i : ~ Goes(s, i))
        IN  [k \in DOMAIN stay |-> L[s][stay[k]]]]

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* All for whom o waits, directly or through others.                        *)
Behind(L, o) ==
    LET Far[n \in Nat] ==
            IF n = 0 THEN WaitsFor(L, o)
            ELSE UNION {{q} \cup WaitsFor(L, q) : q \in Far[n - 1]}
    IN  Far[Cardinality(Owner)]

Deadlocked(L) ==
    {o \in Owner : o \in Behind(L, o) /\ \A q \in Behind(L, o) : WaitsFor(L, q) # {}}

Queued(line, claim) == Append(line, claim)
EndsWith(s, i) == i > Permits[s] \/ lines[s][i].frees

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
SemaphoresInit == lines = [s \in Name |-> <<>>] /\ failed = {} /\ told = {}

(* Waiters that could never be served are removed.                          *)
Settle(L) ==
    \E M \in {Without(L, LAMBDA s, i : i > Permits[s] /\ Holders(L, s) \cap failed' # {})} :
        /\ told' = Deadlocked(M)
        /\ lines' = Without(M, LAMBDA s, i : i > Permits[s] /\ M[s][i].owner \in told')

P(o, s, frees) ==
    /\ o \notin failed \cup Holders(lines, s) /\ WaitsFor(lines, o) = {}
    /\ UNCHANGED failed
    /\ Settle([lines EXCEPT ![s] = Queued(@, [owner |-> o, frees |-> frees])])

(* o gives the semaphore back, or gives up waiting; or another frees it.    *)
V(o, s) ==
    /\ UNCHANGED failed
    /\ Settle(Without(lines, LAMBDA t, i : t = s /\ lines[t][i].owner = o))

Fail(Q) ==
    /\ failed' = failed \cup Q
    /\ Settle(Without(lines, LAMBDA s, i : lines[s][i].owner \in Q /\ EndsWith(s, i)))

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* FIFO. No task gets a semaphore while an earlier one is still waiting.    *)
FifoStep ==
    \A s \in Name : \A o \in Holders(lines', s) : \A i \in DOMAIN lines[s] :
        lines[s][i].owner \in Waiters(lines', s) => \E j \in 1..i : lines[s][j].owner = o
FifoProp == [][FifoStep]_vars

(* Kept. The failure of its holder frees no semaphore that was to stay      *)
(* taken.                                                                   *)
KeptStep ==
    failed' # failed =>
        \A s \in Name : \A i \in DOMAIN lines[s] :
            i <= Permits[s] /\ ~ lines[s][i].frees => lines[s][i].owner \in Holders(lines', s)
KeptProp == [][KeptStep]_vars

(* Nobody Waits in Vain: no task waits for a failed owner, or in a set of   *)
(* tasks that wait only for each other.                                     *)
NoVainWaitInv ==
    \A Q \in SUBSET Owner \ {{}} :
        \E o \in Q : WaitsFor(lines, o) = {} \/ ~ WaitsFor(lines, o) \subseteq Q \cup failed
=============================================================================
