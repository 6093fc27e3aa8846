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

(* Two running sites whose own channels always worked hear of each other.   *)
AccurateInv == \A c \in Pairs : {c, <<c[2], c[1]>>} \cap spoilt = {} => Accurate(c[1], c[2])
CheapInv == events = 0 => Cheap

(* Always true, but it makes TLC compute the sets of a state. In random     *)
(* runs it otherwise keeps each as a formula over the state before, so that *)
(* a step costs more the later it comes.                                    *)
ComputedInv == all = all

(* The oldest has been down for long, and the others hear each other.       *)
SometimesWithoutOldestInv == ~ (down[Oldest] = Horizon /\ \E x \in Arriving : x.type = "answer")

(* The rules of a round, for MCHeartbeatsRandom. A crashed site stays down  *)
(* and silent. Silence ends only by a packet over a working channel: from   *)
(* that site, or a vouch while no answer is awaited. A site probes until it *)
(* has an answer, and only a probe is answered.                             *)
Comes(x, s) == x.to = s /\ down[s] = 0 /\ <<x.from, s>> \notin cut
Came(type, t, s) == \E x \in net : x.type = type /\ x.from = t /\ Comes(x, s)
RoundProp ==
    [][IF events' > events THEN \A s \in Site : down'[s] >= down[s] ELSE
        /\ \A s \in Site : down'[s] = IF down[s] \in {0, Horizon} THEN down[s] ELSE down[s] + 1
        /\ \A x \in net' : down[x.from] = 0 /\ (x.type = "answer" => Came("probe", x.to, x.from))
        /\ \A c \in Pairs :
            /\ silence'[c] = 0 <=> \/ down[c[1]] > 0
                                   \/ \E x \in net : Comes(x, c[1]) /\ (x.from = c[2] \/ (c[2] \in x.sites /\ c \notin stalled))
            /\ Packet("probe", c, {}) \in net' <=> down[c[1]] = 0 /\ (c \in stalled \/ silence[c] > Patience)
            /\ c \in stalled' <=> Packet("probe", c, {}) \in net' /\ ~ Came("answer", c[2], c[1])]_all
=============================================================================
