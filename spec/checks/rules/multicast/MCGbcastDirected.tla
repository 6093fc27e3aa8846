--------------------------- MODULE MCGbcastDirected ---------------------------
(****************************************************************************)
(* Random runs that are steered into cases which those of MCGbcastRandom    *)
(* hardly reach, such as a fault while an epoch is being closed.            *)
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
