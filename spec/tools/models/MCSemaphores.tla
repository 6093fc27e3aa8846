---------------------------- MODULE MCSemaphores -----------------------------
(****************************************************************************)
(* Bounds for model checking Semaphores: three owners and three semaphores. *)
(* The first owner may fail, and may have taken the first semaphore in such *)
(* a way that its failure does not free it.                                 *)
(****************************************************************************)
EXTENDS Semaphores, TLC

Single == <<1, 1, 1>>
Counting == <<2, 1>>
Pair == <<1, 1>>

Next ==
    \/ \E o \in Owner, s \in Name : P(o, s, TRUE) \/ V(o, s)
    \/ P(1, 1, FALSE) \/ Fail({1})

Spec == SemaphoresInit /\ [][Next]_vars

(* The steps of a model in which the first owner's task may await each of   *)
(* the other owners, and no owner fails.                                    *)
NextAwaiting ==
    \/ \E o \in Owner, s \in Name : P(o, s, TRUE) \/ V(o, s)
    \/ \E o \in Owner \ {1} : (\A s \in Name : 1 \notin Waiters(lines, s)) /\ Await(o, {1})

SpecAwaiting == SemaphoresInit /\ [][NextAwaiting]_vars

SometimesBlockedTwiceInv == Cardinality(Awaited(lines, 1)) < 2
SometimesAllToldInv == told # Owner
SometimesAbandonedInv == Holders(lines, 1) \cap failed = {}
=============================================================================
