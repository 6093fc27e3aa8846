----------------------------- MODULE Heartbeats ------------------------------
(****************************************************************************)
(* Heartbeats in a large view: the oldest site relays them, so that their   *)
(* number grows with the number of sites and not with its square.           *)
(*                                                                          *)
(* Each site exchanges heartbeats with the oldest one, which coordinates    *)
(* the views and therefore needs first-hand information. The oldest site    *)
(* vouches to all for the sites that it has heard recently, and that counts *)
(* as their heartbeat. A site that has neither heard another nor got a      *)
(* vouch for it for a while probes it, and is answered. So only the cost    *)
(* depends on the oldest site.                                              *)
(*                                                                          *)
(* Two sites may be partitioned from each other although both reach the     *)
(* oldest. That matters as soon as one waits for an answer from the other.  *)
(* It then ignores vouches for that site, and its detector notices the      *)
(* silence.                                                                 *)
(*                                                                          *)
(* Time passes in rounds of one heartbeat, and a packet takes one round. A  *)
(* channel is a connection: while it fails, its packets wait, and           *)
(* afterwards they all arrive. To FailureDetector, all this is a network on *)
(* which heartbeats take longer; AccurateInv and CompleteInv say how much   *)
(* longer.                                                                  *)
(*                                                                          *)
(* Python: src/vsync/protocols/heartbeats.py,                               *)
(* src/vsync/site/link_heartbeats.py, linked_site.py                        *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
    Site,          \* the sites of the view
    Oldest,        \* the site that relays the heartbeats
    Patience,      \* for how many rounds a site counts as heard recently
    VouchesMax,    \* with so many packets unanswered, a stalled site gets no vouch
    Horizon        \* longer times than this are all alike

ASSUME Oldest \in Site /\ Patience \in Nat /\ VouchesMax > 2 /\ Horizon > 2 * Patience + 6

VARIABLES
    silence,       \* for how many rounds s has heard nothing of t
    queued,        \* how many packets of s await the answer of t
    taken,         \* how many of these t has answered
    waiting,       \* the pairs <<s, t>> of which s has waited for t all through the last round
    stalled,       \* those for which that held when the last round began
    doubted,       \* those of which s wants to know whether t hears it
    busy,          \* those of which s has only just sent t data
    net,           \* the packets in flight
    down,          \* for how many rounds a site has been down; 0 if it runs
    cut            \* the channels <<s, t>> that carry nothing now

answering == <<taken, waiting, stalled>>
vars == <<silence, queued, answering, doubted, busy, net, down, cut>>

Pairs == {c \in Site \X Site : c[1] # c[2]}
Running == {s \in Site : down[s] = 0}

Packet(type, c, sites) == [type |-> type, from |-> c[1], to |-> c[2], sites |-> sites]

HeartbeatsTypeOK ==
    /\ silence \in [Pairs -> 0..Horizon]
    /\ down \in [Site -> 0..Horizon]
    /\ \A c \in Pairs : taken[c] \in 0..queued[c]
    /\ waiting \cup stalled \cup doubted \cup busy \cup cut \subseteq Pairs

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)
Lately(s, t) == silence[s, t] <= Patience

(* The sites for which the oldest vouches.                                  *)
Vouched == {t \in Site \ {Oldest} : Lately(Oldest, t)}

(* s believes a vouch of the oldest site for t.                             *)
Believes(s, t) == <<s, t>> \notin waiting

(* s needs an answer of t.                                                  *)
Probes(s, t) == <<s, t>> \in doubted \/ ~ Lately(s, t)

(* What s sends t in a round. A probe and a vouch are answered, and a beat  *)
(* is not. A packet that awaits its answer already serves as a probe.       *)
Sign(s, t) ==
    LET c == <<s, t>>
    IN  IF s = Oldest /\ (c \notin waiting \/ queued[c] < VouchesMax) THEN "vouch"
        ELSE IF c \in waiting THEN "beat"
        ELSE IF queued[c] = 0 /\ Probes(s, t) THEN "probe"
        ELSE IF (queued[c] = 0 /\ t # Oldest) \/ c \in busy THEN "nothing"
        ELSE "beat"

IsAnswered(type) == type \in {"data", "probe", "vouch"}

Between  == {x \in net : x.to \in Running}
Arriving == {x \in Between : <<x.from, x.to>> \notin cut}
Delayed  == {x \in Between : <<x.from, x.to>> \in cut /\ x.from \in Running}

Hears(s, t) ==
    \E x \in Arriving : x.to = s /\ (x.from = t \/ (t \in x.sites /\ Believes(s, t)))

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
HeartbeatsInit ==
    /\ silence = [c \in Pairs |-> 0] /\ queued = silence /\ taken = silence
    /\ down = [s \in Site |-> 0]
    /\ waiting = {} /\ stalled = {} /\ doubted = {} /\ busy = {} /\ net = {} /\ cut = {}

Longer(rounds) == IF rounds < Horizon THEN rounds + 1 ELSE Horizon

(* A round passes: all sites that run send their signs, take what arrives,  *)
(* and answer it. An answer covers all that has arrived.                    *)
Round ==
    LET sending  == {c \in Pairs : c[1] \in Running}
        with(x)  == {c \in sending : Sign(c[1], c[2]) = x}
        owing    == {<<x.to, x.from>> : x \in {y \in Arriving : IsAnswered(y.type)}}
        answered == {<<x.to, x.from>> : x \in {y \in Arriving : y.type = "answer"}}
        left(c)  == IF c \in answered THEN queued[c] - taken[c] ELSE queued[c]
    IN  /\ net' = Delayed
                  \cup {Packet("beat", c, {}) : c \in with("beat")}
                  \cup {Packet("vouch", c, Vouched) : c \in with("vouch")}
                  \cup {Packet("probe", c, {}) : c \in with("probe")}
                  \cup {Packet("answer", c, {}) : c \in owing}
        /\ queued' = [c \in Pairs |->
                IF c \notin sending THEN 0 ELSE IF IsAnswered(Sign(c[1], c[2])) THEN left(c) + 1 ELSE left(c)]
        /\ taken' = [c \in Pairs |->
                IF c \notin sending THEN 0
                ELSE IF <<c[2], c[1]>> \in owing THEN left(c)
                ELSE IF c \in answered THEN 0 ELSE taken[c]]
        /\ waiting' = {c \in sending \ answered : queued[c] > 0}
        /\ stalled' = waiting \cap sending
        /\ doubted' = {} /\ busy' = {}
        /\ silence' = [c \in Pairs |->
                IF c \notin sending \/ Hears(c[1], c[2]) THEN 0 ELSE Longer(silence[c])]
        /\ down' = [s \in Site |-> IF s \in Running THEN 0 ELSE Longer(down[s])]
        /\ UNCHANGED cut

(* Of the sites c, the first sends the second data, and begins to wait for  *)
(* its answer.                                                              *)
Wait(c) ==
    /\ c[1] \in Running
    /\ net' = net \cup {Packet("data", c, {})}
    /\ queued' = [queued EXCEPT ![c] = @ + 1] /\ busy' = busy \cup {c}
    /\ UNCHANGED <<silence, answering, doubted, down, cut>>

(* For each pair in C, the first site is to probe the second: it is that    *)
(* one's turn, or somebody has reported it as failed.                       *)
Doubt(C) == doubted' = doubted \cup C /\ UNCHANGED <<silence, queued, answering, busy, net, down, cut>>

(* s crashes.                                                               *)
Crash(s) ==
    /\ s \in Running /\ down' = [down EXCEPT ![s] = 1]
    /\ UNCHANGED <<silence, queued, answering, doubted, busy, net, cut>>

(* The channels that fail from now on are C.                                *)
Cut(C) == cut' = C /\ UNCHANGED <<silence, queued, answering, doubted, busy, net, down>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* Accurate. Two sites that run, and whose own channels always worked, hear *)
(* of each other, whatever happens to the oldest.                           *)
Accurate(s, t) == {s, t} \subseteq Running => silence[s, t] <= Patience + 3

(* Complete. Soon after a crash, nobody hears of the site any more. A vouch *)
(* that was delayed counts until a probe of that site has stalled.          *)
CompleteInv ==
    \A c \in Pairs : c[1] \in Running => silence[c] >= down[c[2]] - (2 * Patience + 6)

(* No Partition Is Hidden. While s waits for t and nothing arrives from it, *)
(* the silence grows.                                                       *)
NoCutHiddenProp ==
    [][Round => \A c \in waiting :
        c[1] \in Running /\ <<c[2], c[1]>> \in cut => silence'[c] = Longer(silence[c])]_vars

(* Cheap. As long as all is well, a round takes three packets for each      *)
(* site: its beat, a vouch, and the answer. A probe in turn adds two.       *)
Cheap == Cardinality(net) <= 3 * (Cardinality(Site) - 1)

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
HeartbeatsNext ==
    \/ Round \/ \E s \in Site : Crash(s)
    \/ \E c \in Pairs : Wait(c) \/ Doubt({c}) \/ Cut(cut \cup {c}) \/ Cut(cut \ {c})

HeartbeatsSpec == HeartbeatsInit /\ [][HeartbeatsNext]_vars

THEOREM HeartbeatsSpec => []CompleteInv /\ NoCutHiddenProp
=============================================================================
