--------------------------- MODULE MCGbcastRandom ----------------------------
(****************************************************************************)
(* Flush and all kinds of multicast together, in random runs at bounds that *)
(* TLC cannot explore in full.                                              *)
(*                                                                          *)
(* Besides the guarantees, it checks the rules on which they rest, and what *)
(* they do not mention: that a crashed process does nothing, that nothing   *)
(* is sent twice, and that in the end all is delivered and forgotten. A     *)
(* wrong step breaks such a rule at once, but a guarantee only in rare      *)
(* runs. `vsync dev mutants --by-rule` relies on that.                      *)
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
(* Rules                                                                    *)
(****************************************************************************)
Variables(p) ==
    <<known[p], current[p], received[p], flushes[p], readies[p], history[p],
      time[p], context[p], heard[p], lent[p], epoch[p], closing[p],
      clock[p], proposals[p], noted[p], released[p], closes[p], settles[p], awaited[p]>>

(* The types of the packets that p sends in this step.                      *)
Sends(p) == {net'[p][q][Len(net'[p][q])].type : q \in {r \in Process : Len(net'[p][r]) > Len(net[p][r])}}

(* A crashed process takes no step.                                         *)
FailStopProp == [][\A p \in crashed : UNCHANGED Variables(p) /\ Sends(p) = {}]_all

(* A process that has told the others all that it knows adds nothing to it. *)
FrozenProp ==
    [][\A p \in Process :
        /\ Frozen(p) => /\ Sends(p) \cap {"data", "proposal", "order", "noted", "release", "close", "handover"} = {}
                        /\ Places(p, "multicast")' = Places(p, "multicast")
        /\ Blocked(p) => Sends(p) \cap {"acknowledgement", "stability", "settle"} = {}]_all

(* A packet is sent once, to another member of its view. The packets that   *)
(* all members send to all occur in small views only, and the others in     *)
(* large ones only.                                                         *)
EconomyInv ==
    \A p, q \in Process : \A i \in DOMAIN net[p][q] : \E x \in {net[p][q][i]} :
        /\ \A j \in 1..(i - 1) : net[p][q][j].type = x.type => net[p][q][j] # x
        /\ q \in Members(views[x.view]) \ {p}
        /\ IF Cardinality(Members(views[x.view])) > Few
           THEN x.type \notin {"acknowledgement", "close"} /\ (x.type = "settle" => q = Gatherer(views[x.view]))
           ELSE x.type \notin {"stability", "handover", "all settled"}
        /\ x.type \in {"flush", "ready"} => p \in Continuing(x.view)

(* A process names only messages that it holds, and where they are awaited. *)
(* It keeps no mark of a flush that is over, no number of a message that it *)
(* has forgotten, and no count for a member that is gone.                   *)
TidyInv ==
    \A p \in Process :
        /\ \A x \in context[p] : x.to # {} /\ \E m \in received[p] : m.id = x.id
        /\ \A x \in flushes[p] \cup readies[p] : x[2] > current[p]
        /\ {x.id : x \in proposals[p]} \cup {x[1] : x \in noted[p]} \cup released[p]
                \subseteq {m.id : m \in received[p]}
        /\ \A q \in Process : time[p][q] > 0 \/ heard[p][q] # Nothing =>
                \E k \in DOMAIN views : k >= current[p] /\ q \in Members(views[k])

(* Of an epoch that it has left, a process keeps neither messages, numbers  *)
(* nor marks. It keeps all that has come early.                             *)
Before(k, e, p) == k < current'[p] \/ (k = current'[p] /\ e < epoch'[p])
NewEpochProp ==
    [][\A p \in Process : <<current[p], epoch[p]>>' # <<current[p], epoch[p]>> =>
        /\ {context'[p], lent'[p], proposals'[p], noted'[p], released'[p], awaited'[p]} = {{}}
        /\ received'[p] = {m \in received[p] : ~ Before(m.view, m.time.epoch, p)}
        /\ \A marks \in {<<closes[p], closes'[p]>>, <<settles[p], settles'[p]>>} : \A x \in marks[1] :
                x[2] >= current[p] => (x \in marks[2] <=> ~ Before(x[2], x[3], p))]_all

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

(* The three phases. A destination proposes once, and the number is no less *)
(* than any proposal. Until then the sender multicasts only to the same     *)
(* destinations. A number is noted when the predecessors are delivered.     *)
Pends(q, m) == q \in m.to /\ Present(q, m) /\ ~ HasDelivered(time[q], m.id)
PhasesInv ==
    \A p \in Process :
        /\ \A x, y \in proposals[p] : x.id = y.id /\ x.by = y.by => x = y
        /\ \A m \in received[p] :
            /\ (\E x \in proposals[p] : x.id = m.id) => Ordered(m)
            /\ <<m.id, p>> \in noted[p] =>
                /\ m.time.kind = "uniform" /\ m.id[1] # p
                /\ \A x \in m.time.after : p \in x.to => HasDelivered(time[p], x.id)
            /\ m.id[1] = p /\ Ordered(m) /\ Present(p, m) =>
                IF Number(p, m.id) > 0
                THEN /\ clock[p] >= Number(p, m.id)
                     /\ \A q \in m.to : Pends(q, m) =>
                            \E x \in proposals[q] : x.id = m.id /\ x.by = q /\ x.number <= Number(p, m.id)
                ELSE \A x \in received[p] : x.id[1] = p /\ x.id[2] > m.id[2] /\ x.time.kind # "gbcast" =>
                        x.to \subseteq m.to /\ x.time.number = 0

(* Outside a flush, a process has delivered nothing that is not released,   *)
(* nor anything that a message in its queue may yet precede.                *)
InOrderInv ==
    \A p \in Process : ~ Frozen(p) => \A m \in received[p] :
        Ordered(m) /\ p \in m.to /\ Present(p, m) /\ ~ Pends(p, m) =>
            /\ m.time.kind = "uniform" => m.id \in released[p]
            /\ \A x \in Queue(p) :
                Max({Number(p, x.id), Proposed(p, x.id, p)}) \notin 1..(m.time.number - 1)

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

(* When only a fault or a new multicast can change anything, the last view  *)
(* is installed, all is delivered, and the members keep nothing. Random     *)
(* runs cannot check ListLiveness, so this takes its place.                 *)
AtRestInv ==
    ~ ENABLED <<Outside(Notice) \/ \E p \in Process : Inside(p)>>_all =>
        /\ net = Quiet(Process)
        /\ \A p \in Members(LastView) :
            /\ p \notin crashed /\ current[p] = Len(views) /\ ~ closing[p]
            /\ {received[p], context[p], lent[p], proposals[p], noted[p], released[p], awaited[p]} = {{}}
            /\ \A i \in Places(p, "multicast") \cup Places(p, "deliver") : \E m \in {history[p][i].message} :
                    \A q \in For(m) \cap Members(LastView) : HasGot(q, m)

(* A uniform ABCAST gets through its three phases.                          *)
SometimesReleasedInv == \A p \in Process : released[p] = {}

(* A GBCAST ends an epoch, and is followed by another multicast.            *)
SometimesSecondEpochInv == \A p \in Process : \A m \in received[p] : m.time.epoch = 0
=============================================================================
