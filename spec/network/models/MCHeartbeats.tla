---------------------------- MODULE MCHeartbeats -----------------------------
(****************************************************************************)
(* Bounds for model checking Heartbeats: how often a site crashes, waits    *)
(* for another or doubts it, or a channel fails or works again.             *)
(****************************************************************************)
EXTENDS Heartbeats, TLC

CONSTANT MaxEvents

VARIABLES
    events,        \* how many of these there have been
    spoilt         \* the channels that have ever failed

all == <<vars, events, spoilt>>

Event ==
    /\ events < MaxEvents
    /\ \/ \E s \in Site : Crash(s)
       \/ \E c \in Pairs : Wait(c) \/ Doubt({c}) \/ Cut(cut \cup {c}) \/ Cut(cut \ {c})
    /\ events' = events + 1
    /\ spoilt' = spoilt \cup cut'

Init == HeartbeatsInit /\ events = 0 /\ spoilt = {}
Next == Event \/ (Round /\ UNCHANGED <<events, spoilt>>)
Spec == Init /\ [][Next]_all

Symmetry == Permutations(Site \ {Oldest})

(* Two running sites whose own channels always worked hear of each other.   *)
AccurateInv == \A c \in Pairs : {c, <<c[2], c[1]>>} \cap spoilt = {} => Accurate(c[1], c[2])
CheapInv == events = 0 => Cheap

(* Always true, but it makes TLC compute the sets of a state. In random     *)
(* runs it otherwise keeps each as a formula over the state before, so that *)
(* a step costs more the later it comes.                                    *)
ComputedInv == all = all

(* The oldest has been down for long, and the others hear each other. TLC   *)
(* is meant to violate this formula, which shows that the model reaches     *)
(* this case.                                                               *)
SometimesWithoutOldestInv == ~ (down[Oldest] = Horizon /\ \E x \in Arriving : x.type = "answer")

(* The rules of a round, for MCHeartbeatsRandom. A crashed site stays down  *)
(* and silent. Silence ends only by a packet over a working channel: from   *)
(* that site, or a vouch while no answer is awaited. A failed channel keeps *)
(* its packets. All but beats and answers is answered, and awaited until    *)
(* the answer has come. A site that awaits nothing probes if it has a       *)
(* reason; one that has waited for a round always gives a sign.             *)
Comes(x, s) == x.to = s /\ down[s] = 0 /\ <<x.from, s>> \notin cut
Came(types, t, s) == \E x \in net : x.type \in types /\ x.from = t /\ Comes(x, s)
Sent(c) == {x.type : x \in {y \in net' : <<y.from, y.to>> = c}}
RoundProp ==
    [][IF events' > events THEN \A s \in Site : down'[s] >= down[s] ELSE
        /\ \A s \in Site : down'[s] = IF down[s] \in {0, Horizon} THEN down[s] ELSE down[s] + 1
        /\ \A x \in net' : down[x.from] = 0
        /\ \A x \in net : down[x.from] + down[x.to] = 0 /\ <<x.from, x.to>> \in cut => x \in net'
        /\ doubted' = {} /\ busy' = {}
        /\ \A c \in Pairs :
            /\ silence'[c] = 0 <=> \/ down[c[1]] > 0
                                   \/ \E x \in net : Comes(x, c[1]) /\ (x.from = c[2] \/ (c[2] \in x.sites /\ c \notin waiting))
            /\ c \in waiting' <=> down[c[1]] = 0 /\ queued[c] > 0 /\ ~ Came({"answer"}, c[2], c[1])
            /\ c \in stalled' <=> down[c[1]] = 0 /\ c \in waiting
            /\ down[c[1]] + down[c[2]] = 0 =>
                /\ queued'[c] > taken'[c] <=> Sent(c) \cap {"data", "probe", "vouch"} # {}
                /\ taken'[c] > 0 <=> "answer" \in Sent(<<c[2], c[1]>>)
            /\ down[c[1]] = 0 /\ c \notin cut =>
                /\ "answer" \in Sent(c) <=> Came({"data", "probe", "vouch"}, c[2], c[1])
                /\ "vouch" \in Sent(c) <=> c[1] = Oldest /\ (c \in waiting => queued[c] < VouchesMax)
                /\ "probe" \in Sent(c) <=> c[1] # Oldest /\ queued[c] = 0 /\ (c \in doubted \/ silence[c] > Patience)
                /\ "beat" \in Sent(c) <=> /\ Sent(c) \cap {"probe", "vouch"} = {}
                                          /\ c \in waiting \/ (c \notin busy /\ (c[2] = Oldest \/ queued[c] > 0))]_all
=============================================================================
