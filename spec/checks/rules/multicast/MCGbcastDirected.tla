--------------------------- MODULE MCGbcastDirected ---------------------------
(****************************************************************************)
(* Random runs that are steered into cases which those of MCGbcastRandom    *)
(* hardly reach, such as a fault while an epoch is being closed, and the    *)
(* rules for these cases.                                                   *)
(*                                                                          *)
(* A configuration steers by replacing three definitions: which multicast   *)
(* may come next, when a fault may strike, and which channel is slow.       *)
(****************************************************************************)
EXTENDS MCGbcastRandom

One == 1

Begun == Cardinality(lists)
Nth(n, p, kind, to, script) == Begun = n - 1 /\ <<p, kind, to>> \in script
Got(p) == Cardinality(Places(p, "deliver"))
Holds(p, id) == \E m \in received[p] : m.id = id

MayTalk(p, kind, to) == TRUE
MayFail == Begun = MaxMulticasts /\ crashed = {} /\ Len(views) = 1
Open(q, p) == TRUE

(* Each multicast follows a delivery, so that it has causes.                *)
Paced(p, kind, to) == Begun <= Got(p) + 1

(* A GBCAST is followed by a view change, and the others come in the next   *)
(* view, which some member may not have installed yet.                      *)
AcrossViews(p, kind, to) == current[p] = IF Begun = 0 THEN 1 ELSE 2
AfterOne == Begun = 1

(* A GBCAST closes the epoch at any point of a uniform ABCAST and a CBCAST. *)
Interrupted(p, kind, to) ==
    \/ Nth(1, p, kind, to, {<<p1, "uniform", {p1, p2}>>})
    \/ Nth(2, p, kind, to, {<<p2, "cbcast", {p1, p2}>>, <<p2, "cbcast", {p2}>>})
    \/ Nth(3, p, kind, to, {<<p1, "gbcast", {p1, p2}>>}) /\ proposals[p2] # {}

(* An ABCAST reaches p3 without its cause, and both senders crash. p3 has   *)
(* an ABCAST of its own, which comes later in the order.                    *)
Orphan(p, kind, to) ==
    \/ Nth(1, p, kind, to, {<<p1, "cbcast", {p2, p3}>>})
    \/ Nth(2, p, kind, to, {<<p2, "abcast", {p2, p3}>>}) /\ Got(p2) = 1
    \/ Nth(3, p, kind, to, {<<p3, "abcast", {p1, p3}>>}) /\ proposals[p3] # {}
AfterAll == Begun = MaxMulticasts /\ p3 \notin crashed'
OrphanOpen(q, p) == ~ (q = p1 /\ p = p3 /\ known[p3] = 1) /\ ~ (q = p3 /\ p = p2 /\ known[p2] = 1)

(* p3 gets a copy of an ABCAST that is not for it, and learns its number    *)
(* only from a message that is stable before the copy is.                   *)
Bystander(p, kind, to) ==
    \/ Nth(1, p, kind, to, {<<p1, "abcast", {p1, p2}>>})
    \/ Nth(2, p, kind, to, {<<p2, "cbcast", {p3}>>}) /\ proposals[p2] # {} /\ Number(p2, <<p1, 1>>) = 0
    \/ Nth(3, p, kind, to, {<<p1, "cbcast", {p3}>>}) /\ \E m \in received[p1] : Stable(p1, m)
BystanderOpen(q, p) ==
    /\ q = p2 /\ p = p1 => Begun > 1
    /\ q = p2 /\ p = p3 /\ Head(net[q][p]).type # "data" => Got(p3) = 2

(* A copy overtakes a message, which its sender then forgets while it is    *)
(* still in flight. Then the epoch is closed.                               *)
Overtaken(p, kind, to) ==
    \/ Nth(1, p, kind, to, {<<p1, "cbcast", {p2, p3}>>})
    \/ Nth(2, p, kind, to, {<<p2, "cbcast", {p1, p3}>>}) /\ Got(p2) = 1
    \/ Nth(3, p, kind, to, {<<p2, "gbcast", {p1, p2, p3}>>}) /\ ~ Holds(p1, <<p1, 1>>)
OvertakenOpen(q, p) == q = p1 /\ p = p3 => closing[p1]

(* A GBCAST that is not for p2 is stable, and p2 forgets it, before p2 has  *)
(* heard that all have settled.                                             *)
Forgotten(p, kind, to) ==
    \/ Nth(1, p, kind, to, {<<p1, "gbcast", {p1}>>})
    \/ Nth(2, p, kind, to, {<<p1, "cbcast", {p1}>>, <<p1, "cbcast", {p1, p2}>>})
HasForgotten == closing[p2] /\ ~ Holds(p2, <<p1, 1>>)
ForgottenFails == HasForgotten /\ crashed = {} /\ Len(views) = 1
ForgottenOpen(q, p) == q = p3 /\ p = p2 /\ Head(net[q][p]).type = "settle" => HasForgotten \/ known[p2] > 1

(* The steps of Inside. Each channel is a disjunct, so that it can be slow. *)
Takes(p, q) ==
    /\ net[q][p] # <<>> /\ Open(q, p)
    /\ Inside(p)
    /\ Len(net'[q][p]) < Len(net[q][p])
Acts(p) == Inside(p) /\ \A q \in Process : Len(net'[q][p]) = Len(net[q][p])

Talks(p) ==
    /\ MulticastSome(p)
    /\ \E x \in lists' \ lists : \E m \in received'[p] : m.id = x.id /\ MayTalk(p, m.time.kind, x.to)

DirectedNext ==
    \/ Outside((AgreeOnNext /\ MayFail) \/ Notice)
    \/ Outside(CrashSome /\ MayFail)
    \/ Outside(\E p, q \in Process : Lose(p, q))
    \/ \E p \in Process : Acts(p) \/ Talks(p) \/ \E q \in Process \ {p} : Takes(p, q)

DirectedSpec == Init /\ [][DirectedNext]_all

(****************************************************************************)
(* Rules                                                                    *)
(****************************************************************************)

(* The packets that p takes in this step, each with its sender.             *)
Gets(p) ==
    {<<q, Head(net[q][p])>> :
        q \in {r \in Process : p \notin crashed' /\ net[r][p] # <<>> /\ net'[r][p] = Tail(net[r][p]) /\ r \notin crashed}}

(* A process learns of another's message, and of its number, only from a    *)
(* packet. It keeps what is not of a past epoch, unless its sender is       *)
(* excluded: then it keeps nothing. It notes what a destination reports.    *)
ArrivalsProp ==
    [][\A p \in Process :
        /\ (\E m \in received'[p] \ received[p] : m.id[1] # p) => \E q \in Process : net'[q][p] # net[q][p]
        /\ \A x \in Gets(p) :
            IF x[2].view <= known[p] /\ x[1] \notin Members(views[known[p]])
            THEN UNCHANGED Variables(p)
            ELSE /\ \A m \in x[2].messages : Before(m.view, m.time.epoch, p) \/ m \in received'[p]
                 /\ x[2].type = "stability" /\ x[2].view = current[p] => heard'[p][x[1]][p] >= x[2].time[1]]_all

(* Each destination of a multicast gets a copy of each unstable message     *)
(* that is not addressed to it. A process does not forget the number of a   *)
(* message that it holds as unstable.                                       *)
CopiesProp ==
    [][\A p \in Process :
        /\ \A q \in Process : Len(net'[p][q]) > Len(net[p][q]) => \E x \in {net'[p][q][Len(net'[p][q])]} :
                x.type = "data" => \A m \in received[p] : q \in m.to \/ Stable(p, m) \/ m \in x.messages
        /\ \A m \in received[p] \cap received'[p] :
                Ordered(m) /\ ~ Stable(p, m) /\ Number(p, m.id) > 0 => Number(p, m.id)' > 0]_all

(* What a process has heard of another's deliveries is true, and it keeps   *)
(* that for as long as both are members.                                    *)
HeardInv ==
    \A p, q, s \in Process : current[p] = current[q] => heard[p][q][s] <= time[q][s]
HeardProp ==
    [][\A p \in Process : \A q, s \in Members(CurrentView(p))' : heard'[p][q][s] >= heard[p][q][s]]_all

(* The rest of an epoch is delivered only when all know all of it, and      *)
(* CBCASTs go first. Each epoch ends for a GBCAST, and a view begins with   *)
(* an open one. The gatherer says only what it knows. A member hands over   *)
(* to all that have yet to get a packet of it about a message.              *)
AllKnow(p) == (\A q \in Members(CurrentView(p)) : Mark(p, q) \in settles[p]) \/ MayInstall(p)
EpochsProp ==
    [][\A p \in Process :
        /\ Frozen(p) /\ epoch'[p] = epoch[p] /\ Len(history'[p]) > Len(history[p]) =>
                (history'[p][Len(history'[p])].primitive \in Abcasts => AllKnow(p) /\ Ready(p) = {})
        /\ epoch'[p] > epoch[p] =>
                /\ AllKnow(p)
                /\ epoch'[p] <= Cardinality({e \in Happened("multicast") :
                                    At(e).primitive = "gbcast" /\ At(e).view.id = current[p]})
        /\ current'[p] # current[p] => epoch'[p] = 0 /\ ~ closing'[p]
        /\ "all settled" \in Sends(p) => \A q \in Members(CurrentView(p)) : Mark(p, q) \in settles[p]
        /\ Large(p) /\ closing'[p] /\ ~ closing[p] => \A q \in Process : \A x \in Range(net[p][q]) :
                x.view = current[p] /\ x.type \in {"data", "proposal", "order", "release"} => q \in awaited'[p]]_all

(* Nothing waits without a reason. A sender numbers its oldest unnumbered   *)
(* ABCAST when it has all proposals. A numbered ABCAST that is alone in the *)
(* queue is delivered when its causes are. After a flush, so is any ABCAST. *)
PromptInv ==
    \A p \in Process \ crashed : \A m \in received[p] : Ordered(m) /\ Present(p, m) =>
        IF ~ Frozen(p)
        THEN /\ /\ m.id[1] = p /\ Number(p, m.id) = 0 /\ \A q \in m.to : \E x \in proposals[p] : x.id = m.id /\ x.by = q
                /\ \A x \in received[p] : x.id[1] = p /\ x.id[2] < m.id[2] /\ Ordered(x) => x.time.number > 0
                => ENABLED Order(p, m)
             /\ /\ m.time.kind = "abcast" /\ m.time.number > 0 /\ Deliverable(p, m, time[p])
                /\ \A x \in received[p] : Ordered(x) /\ Pends(p, x) => x.id = m.id
                => ENABLED DeliverInOrder(p, m)
        ELSE MayInstall(p) /\ Ready(p) = {} /\ Deliverable(p, m, time[p]) =>
                \E x \in received[p] : ENABLED DeliverInOrder(p, x)

(* An epoch ends when all have settled and nothing is left to deliver.      *)
EndsInv ==
    \A p \in Process \ crashed :
        /\ current[p] > 0 /\ \A q \in Members(CurrentView(p)) : Mark(p, q) \in settles[p]
        /\ \A m \in received[p] : Pends(p, m) => m.time.kind = "gbcast"
        => ENABLED End(p)

(* What the configurations steer to.                                        *)
SometimesFaultWhileClosingInv == \A p \in Process : ~ (closing[p] /\ (p \in crashed \/ Blocked(p)))
SometimesCrashesHoldingInv == \A p \in crashed : received[p] = {}
SometimesInterruptedInv == \A p \in Process : closing[p] => proposals[p] = {}
SometimesEarlyMarkInv == \A p \in Process : \A x \in closes[p] : x[2] <= current[p] \/ current[p] = 0
SometimesNamesNumberInv == \A p \in Process : \A m \in received[p] : \A x \in m.time.after : x.number = 0
SometimesOrphanInv == ~ (MayInstall(p3) /\ Holds(p3, <<p2, 1>>) /\ ~ Holds(p3, <<p1, 1>>) /\ Got(p3) = 0)
SometimesBystanderInv == \A m \in received[p3] : ~ (Stable(p3, m) /\ NamesNumber(p3, m))
SometimesOvertakenInv == Begun < 3
SometimesForgottenInv == ~ HasForgotten
=============================================================================
