---------------------------- MODULE MCSemaphores -----------------------------
(****************************************************************************)
(* Bounds for model checking Semaphores: three owners and three semaphores. *)
(* The first owner may fail, and may have taken the first semaphore in such *)
(* a way that its failure does not free it.                                 *)
(*                                                                          *)
(* An owner is a task that takes (P) and releases (V) semaphores.           *)
(****************************************************************************)
EXTENDS Semaphores, TLC

Single == <<1, 1, 1>>
Counting == <<2, 1>>
Pair == <<1, 1>>

Next ==
    \/ \E o \in Owner, s \in Name : P(o, s, TRUE) \/ V(o, s)
    \/ P(1, 1, FALSE) \/ Fail({1})

Spec == SemaphoresInit /\ [][Next]_vars

(* The steps of a model in which a task can wait for another task, as well  *)
(* as for a semaphore. The tasks (owners) take and release semaphores, and  *)
(* none fails. Task 1 may also begin to await another task that is waiting  *)
(* for a semaphore, unless task 1 is itself waiting for one.                *)
NextAwaiting ==
    \/ \E o \in Owner, s \in Name : P(o, s, TRUE) \/ V(o, s)
    \/ \E o \in Owner \ {1} : (\A s \in Name : 1 \notin Waiters(lines, s)) /\ Await(o, {1})

SpecAwaiting == SemaphoresInit /\ [][NextAwaiting]_vars

SometimesBlockedTwiceInv == Cardinality(Awaited(lines, 1)) < 2
SometimesAllToldInv == told # Owner
SometimesAbandonedInv == Holders(lines, 1) \cap failed = {}
=============================================================================
