--------------------------- MODULE MCAbcast_Reached ---------------------------
(****************************************************************************)
(* States that must be reached: each formula says that something never      *)
(* happens, and must be violated.                                           *)
(****************************************************************************)
EXTENDS MCAbcast

(* A message that has its number waits for one that has none yet. TLC is    *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesHeldUpInv ==
    ~ \E p \in Process : \E m, x \in Queue(p) :
        /\ Number(p, m.id) > 0 /\ Number(p, x.id) = 0
        /\ Precedes(OwnPlace(p, x), OwnPlace(p, m))

(* The sender has crashed, and the others deliver what it had not numbered. *)
(* TLC is meant to violate this formula, which shows that the model reaches *)
(* this case.                                                               *)
SometimesCompletedInv ==
    ~ \E p \in Process \ crashed : \E m \in ReadyInOrder(p) :
        Blocked(p) /\ m.id[1] \in crashed /\ Number(p, m.id) = 0

(* A uniform message is released. TLC is meant to violate this formula,     *)
(* which shows that the model reaches this case.                            *)
SometimesReleasedInv == \A p \in Process : released[p] = {}

(* Two processes continue together and have delivered two ABCASTs, of one   *)
(* sender or of two.                                                        *)
GoneWith(pairs(_)) ==
    \E p, q \in Process : p # q /\
        \E s \in Transitions(p), t \in Transitions(q) :
            /\ history[p][s[2]].view = history[q][t[2]].view
            /\ \E c \in Successive(p, s[1], s[2], Abcasts) :
                pairs(c) /\ {c[1], c[2]} \subseteq DeliveredBetween(q, t[1], t[2])
SometimesInOrderInv == ~ GoneWith(LAMBDA c : TRUE)
SometimesInOrderOfTwoInv == ~ GoneWith(LAMBDA c : c[1][1] # c[2][1])

(* Two members have delivered two ABCASTs, of different senders. TLC is     *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesBothInv ==
    ~ \E p, q \in Process : p # q /\
        \E c \in Successive(p, 0, Len(history[p]) + 1, Abcasts) :
            c[1][1] # c[2][1] /\ {c[1], c[2]} \subseteq DeliveredBetween(q, 0, Len(history[q]) + 1)

(* A process that has crashed or was excluded has delivered two uniform     *)
(* ABCASTs. TLC is meant to violate this formula, which shows that the      *)
(* model reaches this case.                                                 *)
SometimesUniformsOfTheGoneInv ==
    ~ \E p \in Process :
        /\ p \in crashed \/ p \notin Members(LastView)
        /\ Successive(p, 0, Len(history[p]) + 1, {"uniform"}) # {}

(* A process that has crashed or was excluded has delivered a uniform       *)
(* ABCAST. TLC is meant to violate this formula, which shows that the model *)
(* reaches this case.                                                       *)
SometimesUniformOfTheGoneInv ==
    ~ \E p \in Process :
        /\ p \in crashed \/ p \notin Members(LastView)
        /\ PlacesOf(p, {"uniform"}) # {}

(* p3 knows the number of a message that waits for one without, as far as   *)
(* p3 knows. TLC is meant to violate this formula, which shows that the     *)
(* model reaches this case.                                                 *)
SometimesAheadInv ==
    ~ \E m, x \in Queue(p3) :
        Number(p3, m.id) > 0 /\ Number(p3, x.id) = 0 /\ x.id \in {y.id : y \in m.time.after}

(* Why Service!UniformOrder leaves out causes. p1 multicasts a to p2 and    *)
(* then b to itself, and p3 multicasts c to both. p1 delivers b and then c, *)
(* and crashes before p2 has heard the number of a. So the flush has p2     *)
(* deliver c, which has a number, before a. But a is a cause of b.          *)
AroundACause(p) ==
    MulticastNext(p, <<Begun(p1, {p2}, "uniform"), Begun(p1, {p1}, "uniform"), Begun(p3, {p1, p2}, "uniform")>>)

CauseUnnumbered == Number(p2, <<p1, 1>>) = 0

SometimesUniformAgainstCauseInv ==
    LET a == <<p1, 1>>  b == <<p1, 2>>  c == <<p3, 1>>
        order(p) == DeliveryOrder(p, 0, Len(history[p]) + 1, Abcasts)
    IN  ~ (<<b, c>> \in order(p1) /\ <<c, a>> \in order(p2))

(* Two members deliver two ABCASTs in opposite orders, which only an        *)
(* exclusion allows. TLC is meant to violate this formula, which shows that *)
(* the model reaches this case.                                             *)
SometimesOppositeInv ==
    \A p, q \in Process : \A c \in DeliveryOrder(p, 0, Len(history[p]) + 1, Abcasts) :
        <<c[2], c[1]>> \notin DeliveryOrder(q, 0, Len(history[q]) + 1, Abcasts)
=============================================================================
