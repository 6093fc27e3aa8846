--------------------------- MODULE MCGbcastRandom ----------------------------
(****************************************************************************)
(* Flush and all kinds of multicast together, in random runs at bounds that *)
(* TLC cannot explore in full.                                              *)
(*                                                                          *)
(* Besides the guarantees, it checks some lemmas on which they rest, and    *)
(* that in the end all is delivered and freed.                              *)
(****************************************************************************)
EXTENDS MCGbcastLarge

Three == 3

(* The same steps as Next. TLC draws a disjunct first, and then one of its  *)
(* steps, so each process and each kind of event is a disjunct here.        *)
Outside(step) == step /\ UNCHANGED <<ordering, numbering, closure, lists>>
Inside(p)     == Reaction(p) /\ UNCHANGED lists

RandomNext ==
    \/ Outside(AgreeOnNext)
    \/ Outside(CrashSome)
    \/ Outside(\E p, q \in Process : Lose(p, q))
    \/ \E p \in Process : Inside(p) \/ MulticastSome(p)

RandomSpec == Init /\ [][RandomNext]_all

(* The guarantees speak of the histories only, which few steps change.      *)
Guarantees ==
    /\ AddressedInv /\ WhateverListsInv /\ VirtualSynchronyInv /\ ReliableFIFOInv /\ ReliableCausalInv
    /\ WeakTotalOrder /\ SteadyTotalOrderInv /\ GBCASTOrderInv
GuaranteesProp == [][Guarantees']_history

(****************************************************************************)
(* Lemmas                                                                   *)
(****************************************************************************)

(* q has stopped multicasting in the epoch of p.                            *)
Stopped(q, p) ==
    current[q] > current[p] \/ (current[q] = current[p] /\ (epoch[q] > epoch[p] \/ (epoch[q] = epoch[p] /\ closing[q])))

(* An epoch is closed only for a GBCAST. A member settles only after it has *)
(* stopped; in a small view, after all have. In a large view, its handovers *)
(* have arrived by then.                                                    *)
SettledInv ==
    \A p \in Process :
        /\ closing[p] => \E e \in Happened("multicast") : At(e).primitive = "gbcast"
        /\ Mark(p, p) \in settles[p] =>
            /\ \A q \in IF Large(p) THEN {p} ELSE Members(CurrentView(p)) : Stopped(q, p)
            /\ \A q \in Process : \A x \in Range(net[p][q]) : x.type = "handover" => ~ OfEpoch(p, x)

(* A message has one number. Nobody proposes one for a message that is not  *)
(* for it. A message is released only if it is uniform, and only after its  *)
(* number has reached all its destinations.                                 *)
NumbersInv ==
    \A p \in Process :
        /\ \A m \in received[p] : m.time.number > 0 =>
            /\ Ordered(m)
            /\ \A q \in Process : Number(q, m.id) \in {0, m.time.number}
        /\ \A x \in proposals[p] : x.by \in For(x.id) /\ (x.by = p => x.number <= clock[p])
        /\ \A m \in received[p] : m.id \in released[p] =>
            /\ m.time.kind = "uniform"
            /\ \A q \in m.to : \/ Number(q, m.id) > 0
                               \/ \E i \in Places(q, "deliver") : history[q][i].message = m.id

(* q has yet to deliver m.                                                  *)
Pends(q, m) == q \in m.to /\ Present(q, m) /\ ~ HasDelivered(time[q], m.id)

(* What a process has heard of another's deliveries is true.                *)
HeardInv ==
    \A p, q, s \in Process : current[p] = current[q] => heard[p][q][s] <= time[q][s]

(* `time` is what the history says. The next multicast of p waits for       *)
(* something wherever a message that p has sent or delivered is pending,    *)
(* and at p for nothing that p has delivered.                               *)
CausesInv ==
    \A p \in Process :
        /\ \E ids \in {{history[p][i].message : i \in Places(p, "deliver")}} :
            \A q \in Members(CurrentView(p)) : time[p][q] = Max({0} \cup {id[2] : id \in {x \in ids : x[1] = q}})
        /\ \A x \in context[p] : p \in x.to => ~ HasDelivered(time[p], x.id)
        /\ \A m \in received[p] :
            Present(p, m) /\ m.time.kind # "gbcast" /\ (m.id[1] = p \/ (p \in m.to /\ ~ Pends(p, m))) =>
                \A q \in m.to : Pends(q, m) => \E x \in context[p] : q \in x.to

(* The clock of a process is no less than that of any message that it has   *)
(* delivered, except for GBCASTs.                                           *)
ClockInv ==
    \A p \in Process : \A m \in received[p] :
        Present(p, m) /\ p \in m.to /\ HasDelivered(time[p], m.id) /\ m.time.kind # "gbcast"
            => clock[p] >= m.time.clock

(****************************************************************************)
(* Progress                                                                 *)
(****************************************************************************)

(* Only a fault or a new multicast can change anything. Random runs cannot  *)
(* check ListLiveness, so the next two formulas take its place.             *)
IsIdle == ~ ENABLED <<Outside(Notice) \/ \E p \in Process : Inside(p)>>_all

(* The members of the last view have installed it, and may multicast. All   *)
(* is delivered, and a call of `flush` returns.                             *)
NothingWaitsInv ==
    IsIdle => \A p \in Members(LastView) :
        /\ p \notin crashed /\ current[p] = Len(views) /\ ~ Frozen(p) /\ Flushed(p)
        /\ \A q \in Members(LastView) : net[q][p] = <<>>
        /\ \A i \in Places(p, "multicast") \cup Places(p, "deliver") : \E m \in {history[p][i].message} :
                \A q \in For(m) \cap Members(LastView) : HasGot(q, m)

(* They keep nothing of any message, so memory does not grow with the       *)
(* number of multicasts.                                                    *)
MemoryFreedInv ==
    IsIdle => \A p \in Members(LastView) :
        /\ received[p] = {} /\ context[p] = {} /\ lent[p] = {}
        /\ proposals[p] = {} /\ noted[p] = {} /\ released[p] = {}

(* A uniform ABCAST gets through its three phases.                          *)
SometimesReleasedInv == \A p \in Process : released[p] = {}

(* A GBCAST ends an epoch, and is followed by another multicast.            *)
SometimesSecondEpochInv == \A p \in Process : \A m \in received[p] : m.time.epoch = 0
=============================================================================
