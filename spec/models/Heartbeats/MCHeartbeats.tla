---------------------------- MODULE MCHeartbeats -----------------------------
(****************************************************************************)
(* Bounds for model checking Heartbeats: how often a site crashes, waits    *)
(* for another, or a channel fails or works again.                          *)
(****************************************************************************)
EXTENDS Heartbeats

CONSTANT MaxEvents

VARIABLES
    events,        \* how many of these there have been
    spoilt         \* the channels that have ever failed

all == <<vars, events, spoilt>>

Event ==
    /\ events < MaxEvents
    /\ \/ \E s \in Site : Crash(s)
       \/ \E c \in Pairs : Wait(c) \/ Cut(cut \cup {c}) \/ Cut(cut \ {c})
    /\ events' = events + 1
    /\ spoilt' = spoilt \cup cut'

Spec ==
    /\ HeartbeatsInit /\ events = 0 /\ spoilt = {}
    /\ [][Event \/ (Round /\ UNCHANGED <<events, spoilt>>)]_all

AccurateInv == \A c \in Pairs : {c, <<c[2], c[1]>>} \cap spoilt = {} => Accurate(c[1], c[2])
CheapInv == events = 0 => Cheap

(* The oldest has been down for long, and the others hear each other.       *)
SometimesWithoutOldestInv == ~ (down[Oldest] = Horizon /\ \E x \in Arriving : x.type = "answer")
=============================================================================
