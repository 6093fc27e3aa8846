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
(* Time passes in rounds of one heartbeat, and a packet takes one round. To *)
(* FailureDetector, all this is a network on which heartbeats take longer;  *)
(* AccurateInv and CompleteInv say how much longer.                         *)
(*                                                                          *)
(* Python: src/vsync/protocols/heartbeats.py                                *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
    Site,          \* the sites of the view
    Oldest,        \* the site that relays the heartbeats
    Patience,      \* for how many rounds a site counts as heard recently
    Horizon        \* longer times than this are all alike

ASSUME Oldest \in Site /\ Patience \in Nat /\ Horizon > 2 * Patience + 3

VARIABLES
    silence,       \* for how many rounds s has heard nothing of t
    stalled,       \* the pairs <<s, t>> of which s waits for an answer of t
    net,           \* the packets that were sent in the last round
    down,          \* for how many rounds a site has been down; 0 if it runs
    cut            \* the channels <<s, t>> that lose everything now

vars == <<silence, stalled, net, down, cut>>

Pairs == {c \in Site \X Site : c[1] # c[2]}
Running == {s \in Site : down[s] = 0}

Packet(type, c, sites) == [type |-> type, from |-> c[1], to |-> c[2], sites |-> sites]

HeartbeatsTypeOK ==
    /\ silence \in [Pairs -> 0..Horizon]
    /\ down \in [Site -> 0..Horizon]
    /\ stalled \subseteq Pairs /\ cut \subseteq Pairs

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)
Lately(s, t) == silence[s, t] <= Patience

(* The sites for which the oldest vouches.                                  *)
Vouched == {t \in Site \ {Oldest} : Lately(Oldest, t)}

(* s believes a vouch of the oldest site for t.                             *)
Believes(s, t) == <<s, t>> \notin stalled

(* s sends t something that t answers.                                      *)
Probes(s, t) == <<s, t>> \in stalled \/ ~ Lately(s, t)

Arriving == {x \in net : x.to \in Running /\ <<x.from, x.to>> \notin cut}

Hears(s, t) ==
    \E x \in Arriving : x.to = s /\ (x.from = t \/ (t \in x.sites /\ Believes(s, t)))

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
HeartbeatsInit ==
    /\ silence = [c \in Pairs |-> 0]
    /\ down = [s \in Site |-> 0]
    /\ stalled = {} /\ net = {} /\ cut = {}

Longer(rounds) == IF rounds < Horizon THEN rounds + 1 ELSE Horizon

(* A round passes: all sites that run take what arrives, and send.          *)
Round ==
    LET sending == {c \in Pairs : c[1] \in Running}
        probing == {c \in sending : Probes(c[1], c[2])}
        back(type) == {<<x.to, x.from>> : x \in {y \in Arriving : y.type = type}}
    IN  /\ net' = {Packet("beat", c, {}) : c \in {d \in sending : d[2] = Oldest}}
                  \cup {Packet("vouch", c, Vouched) : c \in {d \in sending : d[1] = Oldest}}
                  \cup {Packet("probe", c, {}) : c \in probing}
                  \cup {Packet("answer", c, {}) : c \in back("probe")}
        /\ stalled' = probing \ back("answer")
        /\ silence' = [c \in Pairs |->
                IF c \notin sending \/ Hears(c[1], c[2]) THEN 0 ELSE Longer(silence[c])]
        /\ down' = [s \in Site |-> IF s \in Running THEN 0 ELSE Longer(down[s])]
        /\ UNCHANGED cut

(* Of the sites c, the first begins to wait for an answer of the second.    *)
Wait(c)  == stalled' = stalled \cup {c} /\ UNCHANGED <<silence, net, down, cut>>

(* s crashes.                                                               *)
Crash(s) == s \in Running /\ down' = [down EXCEPT ![s] = 1] /\ UNCHANGED <<silence, stalled, net, cut>>

(* The channels that fail from now on are C.                                *)
Cut(C)   == cut' = C /\ UNCHANGED <<silence, stalled, net, down>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* Accurate. Two sites that run, and whose own channels always worked, hear *)
(* of each other, whatever happens to the oldest.                           *)
Accurate(s, t) == {s, t} \subseteq Running => silence[s, t] <= Patience + 3

(* Complete. Soon after a crash, nobody hears of the site any more.         *)
CompleteInv ==
    \A c \in Pairs : c[1] \in Running => silence[c] >= down[c[2]] - (Patience + 4)

(* No Partition Is Hidden. While s waits for t and nothing arrives from it, *)
(* the silence grows.                                                       *)
NoCutHiddenProp ==
    [][Round => \A c \in stalled :
        c[1] \in Running /\ <<c[2], c[1]>> \in cut => silence'[c] = Longer(silence[c])]_vars

(* Cheap. A round takes two packets for each site, as long as all is well.  *)
Cheap == Cardinality(net) <= 2 * (Cardinality(Site) - 1)

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
HeartbeatsNext ==
    \/ Round \/ \E s \in Site : Crash(s)
    \/ \E c \in Pairs : Wait(c) \/ Cut(cut \cup {c}) \/ Cut(cut \ {c})

HeartbeatsSpec == HeartbeatsInit /\ [][HeartbeatsNext]_vars

THEOREM HeartbeatsSpec => []CompleteInv /\ NoCutHiddenProp
=============================================================================
