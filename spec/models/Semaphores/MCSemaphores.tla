---------------------------- MODULE MCSemaphores -----------------------------
(****************************************************************************)
(* Three owners and three semaphores. The first owner may fail, and may     *)
(* keep the first semaphore then.                                           *)
(****************************************************************************)
EXTENDS Semaphores, TLC

Single == <<1, 1, 1>>
Counting == <<2, 1>>

Next ==
    \/ \E o \in Owner, s \in Name : P(o, s, TRUE) \/ V(o, s)
    \/ P(1, 1, FALSE) \/ Fail({1})

Spec == SemaphoresInit /\ [][Next]_vars

SometimesAllToldInv == told # Owner
SometimesAbandonedInv == Holders(lines, 1) \cap failed = {}
=============================================================================
