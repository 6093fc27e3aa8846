------------------------ MODULE MCSemaphoresDirected -------------------------
(****************************************************************************)
(* Who is told of a deadlock, where other tasks wait in a chain behind it.  *)
(* Three of four owners begin with one semaphore each, and then all ask for *)
(* more.                                                                    *)
(****************************************************************************)
EXTENDS MCSemaphores

VARIABLE asked     \* the owner and the semaphore of the last call

DirectedInit ==
    /\ lines = [s \in Name |-> <<[owner |-> s, frees |-> TRUE, blocks |-> {}]>>]
    /\ failed = {} /\ told = {} /\ asked = <<0, 0>>

DirectedNext == told = {} /\ \E o \in Owner, s \in Name : P(o, s, TRUE) /\ asked' = <<o, s>>
DirectedSpec == DirectedInit /\ [][DirectedNext]_<<vars, asked>>

(* With the new claim, the owners that hold what those of Q wait for.       *)
Ahead(Q) ==
    {lines[s][1].owner : s \in {t \in Name :
        \E o \in Q : asked' = <<o, t>> \/ \E i \in 2..Len(lines[t]) : lines[t][i].owner = o}}

(* Exactly those are told that wait for themselves. No cycle is longer than *)
(* the number of semaphores.                                                *)
CycleProp ==
    [][told' = {o \in Owner : o \in Ahead(Ahead({o})) \cup Ahead(Ahead(Ahead({o})))}]_<<vars, asked>>

(* A deadlock has ended, and two tasks still wait, one for the other.       *)
SometimesChainInv ==
    told = {} \/ \A s, t \in Name : Waiters(lines, s) = {} \/ Holders(lines, s) \cap Waiters(lines, t) = {}
=============================================================================
