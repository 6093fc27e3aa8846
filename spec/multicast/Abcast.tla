-------------------------------- MODULE Abcast --------------------------------
(****************************************************************************)
(* ABCAST: multicasts that are delivered in the same order everywhere, even *)
(* if they go to different destination lists that overlap.                  *)
(*                                                                          *)
(* There are two phases. Each destination proposes a sequence number        *)
(* greater than any that it has seen. The sender picks the greatest and     *)
(* announces it. A destination delivers in the order of the numbers, and a  *)
(* message without a final number blocks those behind the number proposed   *)
(* for it.                                                                  *)
(*                                                                          *)
(* A uniform ABCAST has a third phase: it is delivered only when its sender *)
(* has heard that all destinations know its number and have delivered its   *)
(* predecessors. So if any process delivers it, even one that then crashes  *)
(* or is excluded, all do, in the same order.                               *)
(*                                                                          *)
(* If the sender fails at any point, the flush of the next view completes   *)
(* its multicast. A message carries its number, and so does each message    *)
(* that waits for it, so after the flush all survivors know every number    *)
(* that any of them knew. They deliver the numbered messages by number, and *)
(* then the others, which no survivor has delivered, by their senders'      *)
(* clocks.                                                                  *)
(*                                                                          *)
(* ABCAST respects causality as CBCAST does, also between the two kinds, so *)
(* the order of the numbers must agree with causal order. Two things ensure *)
(* that: the clocks, and the rule that a process multicasts only to the     *)
(* destinations of its own ABCASTs until those have their numbers. No other *)
(* process then learns of a message that depends on an unnumbered one, and  *)
(* a numbered message never waits for an unnumbered one.                    *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, section 3.1; Birman and Joseph, Reliable *)
(* Communication in the Presence of Failures, 1987 (Skeen's two-phase       *)
(* protocol); Lamport 1978 for the clocks.                                  *)
(* Refines: Service. Builds on: CbcastLists, Flush.                         *)
(* Python: src/vsync/protocols/abcast.py                                    *)
(****************************************************************************)
EXTENDS CbcastLists

VARIABLES
    clock,         \* no less than any number that the process has seen
    proposals,     \* for a message of its own: who proposes which number for
                   \* it; for another: which number it has proposed itself
    noted,         \* for its own uniform messages: who has noted the number;
                   \* for others: which of them it has noted itself
    released       \* the uniform messages that it may deliver

numbering == <<clock, proposals, noted, released>>

Proposal(id, by, number) == [id |-> id, by |-> by, number |-> number]

(* A packet about the number of one message.                                *)
About(type, k, id, number) == Packet(type, k, {}, <<id, number>>)

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)
Ordered(m) == m.time.kind \in {"abcast", "uniform"}

(* The number of a message as far as p knows it: 0 if it has none.          *)
Number(p, id) ==
    Max({0} \cup {m.time.number : m \in {x \in received[p] : x.id = id}}
            \cup {y.number : y \in UNION {{z \in x.time.after : z.id = id} :
                                            x \in received[p]}})

(* The number that q proposes for it, as far as p knows, or 0.              *)
Proposed(p, id, q) ==
    Max({0} \cup {x.number : x \in {y \in proposals[p] : y.id = id /\ y.by = q}})

(* The messages that p still has to deliver in order. (A flush may have     *)
(* brought an unnumbered copy of a message that p holds with its number.)   *)
Queue(p) ==
    {m \in received[p] :
        /\ Present(p, m)
        /\ Ordered(m)
        /\ p \in m.to
        /\ ~ HasDelivered(time[p], m.id)
        /\ \A x \in received[p] : x.id = m.id => x.time.number <= m.time.number}

(* The position in the total order of a message with this number.           *)
Place(p, phase, number, m) ==
    <<phase, number, Rank(CurrentView(p), m.id[1]), m.id[2]>>

Precedes(a, b) ==
    \E i \in DOMAIN a : a[i] < b[i] /\ \A j \in DOMAIN a : j < i => a[j] = b[j]

(* Outside a flush, a message is ordered by its number or by p's proposal.  *)
(* One for which p has proposed nothing will get a number greater than any  *)
(* that p knows.                                                            *)
OwnPlace(p, m) ==
    IF Number(p, m.id) > 0          THEN Place(p, 1, Number(p, m.id), m)
    ELSE IF Proposed(p, m.id, p) > 0 THEN Place(p, 1, Proposed(p, m.id, p), m)
    ELSE Place(p, 2, 0, m)

(* After a complete flush, the messages with a number come first.           *)
FinalPlace(p, m) ==
    IF Number(p, m.id) > 0 THEN Place(p, 1, Number(p, m.id), m)
                           ELSE Place(p, 2, m.time.clock, m)

(* The message that p may deliver in order now. p must hold it with its     *)
(* number, so that its flush will report the number. (Knowing the number    *)
(* from a message that waits for it is not enough, because that message may *)
(* be forgotten first.)                                                     *)
NextByNumber(p) ==
    {m \in Queue(p) :
        /\ m.time.number > 0
        /\ m.time.kind = "uniform" => m.id \in released[p]
        /\ Deliverable(p, m, time[p])
        /\ \A x \in Queue(p) : x.id # m.id => Precedes(OwnPlace(p, m), OwnPlace(p, x))}

NextOfRest(p) ==
    {m \in Queue(p) :
        /\ Deliverable(p, m, time[p])
        /\ \A x \in Queue(p) : x.id # m.id /\ Deliverable(p, x, time[p]) =>
                Precedes(FinalPlace(p, m), FinalPlace(p, x))}

ReadyInOrder(p) ==
    IF ~ Frozen(p) THEN NextByNumber(p)
    ELSE IF Blocked(p) /\ MayInstall(p) /\ Ready(p) = {} THEN NextOfRest(p) ELSE {}

(* p may multicast to these destinations: each of them is also a            *)
(* destination of all of p's ABCASTs that have no number yet.               *)
MayBegin(p, to) ==
    \A m \in received[p] :
        m.id[1] = p /\ Ordered(m) /\ Present(p, m) /\ Number(p, m.id) = 0 => to \subseteq m.to

(* The sender knows the proposals of all destinations, and has ordered what *)
(* it multicast before.                                                     *)
MayOrder(p, m) ==
    /\ m \in received[p]
    /\ m.id[1] = p
    /\ Present(p, m)
    /\ Ordered(m)
    /\ Number(p, m.id) = 0
    /\ \A q \in m.to : Proposed(p, m.id, q) > 0
    /\ \A x \in received[p] :
            x.id[1] = p /\ Ordered(x) /\ Present(p, x) /\ x.id[2] < m.id[2]
                => Number(p, x.id) > 0

(* p knows the number of a uniform message, and can no longer miss any of   *)
(* its predecessors.                                                        *)
MayNote(p, m) ==
    /\ m \in Queue(p)
    /\ m.id[1] # p
    /\ m.time.kind = "uniform"
    /\ m.time.number > 0
    /\ Deliverable(p, m, time[p])
    /\ <<m.id, p>> \notin noted[p]

(* p needs the number of a message only while it holds the message.         *)
Matters(id, held) == id \in held

(* All destinations have noted the number of a uniform message.             *)
MayRelease(p, m) ==
    /\ m \in received[p]
    /\ m.id[1] = p
    /\ Present(p, m)
    /\ m.time.kind = "uniform"
    /\ m.time.number > 0
    /\ \A q \in m.to : IF q = p THEN Deliverable(p, m, time[p]) ELSE <<m.id, q>> \in noted[p]

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
AbcastInit ==
    /\ CbcastInit
    /\ clock     = [p \in Process |-> 0]
    /\ proposals = [p \in Process |-> {}]
    /\ noted     = [p \in Process |-> {}]
    /\ released  = [p \in Process |-> {}]

(* The n-th multicast of p, in total order: the first phase.  p is asked    *)
(* like the others if it is a destination.                                  *)
MulticastInOrder(p, n, to, kind) ==
    /\ ~ Frozen(p)
    /\ MayBegin(p, to)
    /\ \E m \in {Message(<<p, n>>, current[p], to, Stamp(p, kind, clock[p] + 1))} :
        /\ Begin(p, m, FALSE)
        /\ clock' = [clock EXCEPT ![p] = @ + 1]
        /\ proposals' = IF p \in to
                        THEN [proposals EXCEPT ![p] = @ \cup {Proposal(m.id, p, clock[p] + 1)}]
                        ELSE proposals
    /\ UNCHANGED <<noted, released>>

(* p multicasts a CBCAST. A CBCAST carries the sender's clock too.          *)
MulticastAtOnce(p, n, to) ==
    /\ ~ Frozen(p)
    /\ MayBegin(p, to)
    /\ p \in to => Settled(p)
    /\ Begin(p, Message(<<p, n>>, current[p], to, Stamp(p, "cbcast", clock[p])), p \in to)
    /\ UNCHANGED numbering

(* p proposes the number `number` for m.                                    *)
Propose(p, m) ==
    /\ p \notin crashed
    /\ ~ Frozen(p)
    /\ m \in Queue(p)
    /\ m.id[1] # p
    /\ Number(p, m.id) = 0
    /\ Proposed(p, m.id, p) = 0
    /\ \E number \in {Max({clock[p], m.time.clock}) + 1} :
        /\ clock' = [clock EXCEPT ![p] = number]
        /\ proposals' = [proposals EXCEPT ![p] = @ \cup {Proposal(m.id, p, number)}]
        /\ SendTo(p, {m.id[1]}, About("proposal", current[p], m.id, number))
    /\ UNCHANGED <<world, flushing, history, ordering, noted, released>>

(* p receives the number that q proposes.                                   *)
ReceiveProposal(p, q) ==
    \E i \in DOMAIN net[q][p] :
        /\ Arrives(p, q, i, "proposal")
        /\ \E x \in {net[q][p][i]} :
            proposals' = IF x.view = current[p]
                         THEN [proposals EXCEPT ![p] = @ \cup {Proposal(x.time[1], q, x.time[2])}]
                         ELSE proposals
        /\ UNCHANGED <<world, flushing, history, ordering, clock, noted, released>>

(* What p holds when it knows the number of a message.                      *)
Numbered(p, id, number) ==
    {IF m.id = id THEN [m EXCEPT !.time.number = number] ELSE m : m \in received[p]}

(* p gives the message m the final number `number`: the second phase.       *)
Order(p, m) ==
    /\ p \notin crashed
    /\ ~ Frozen(p)
    /\ MayOrder(p, m)
    /\ \E number \in {Max({clock[p], m.time.clock} \cup {Proposed(p, m.id, q) : q \in m.to})} :
        /\ received' = [received EXCEPT ![p] = Numbered(p, m.id, number)]
        /\ clock' = [clock EXCEPT ![p] = number]
        /\ SendTo(p, m.to, About("order", current[p], m.id, number))
    /\ UNCHANGED <<world, known, current, flushes, readies, history, ordering>>
    /\ UNCHANGED <<proposals, noted, released>>

(* p learns the number of a message.                                        *)
ReceiveOrder(p, q) ==
    \E i \in DOMAIN net[q][p] :
        /\ Arrives(p, q, i, "order")
        /\ \E x \in {net[q][p][i]} :
            /\ received' = [received EXCEPT ![p] = Numbered(p, x.time[1], x.time[2])]
            /\ clock' = [clock EXCEPT ![p] = Max({@, x.time[2]})]
        /\ UNCHANGED <<world, known, current, flushes, readies, history, ordering>>
        /\ UNCHANGED <<proposals, noted, released>>

(* p says that it has noted the number of the uniform message m.            *)
Note(p, m) ==
    /\ p \notin crashed
    /\ ~ Frozen(p)
    /\ MayNote(p, m)
    /\ noted' = [noted EXCEPT ![p] = @ \cup {<<m.id, p>>}]
    /\ SendTo(p, {m.id[1]}, About("noted", current[p], m.id, m.time.number))
    /\ UNCHANGED <<world, flushing, history, ordering, clock, proposals, released>>

(* p hears that q has noted a number.                                       *)
ReceiveNoted(p, q) ==
    \E i \in DOMAIN net[q][p] :
        /\ Arrives(p, q, i, "noted")
        /\ noted' = IF net[q][p][i].view = current[p]
                    THEN [noted EXCEPT ![p] = @ \cup {<<net[q][p][i].time[1], q>>}]
                    ELSE noted
        /\ UNCHANGED <<world, flushing, history, ordering, clock, proposals, released>>

(* p releases its uniform message m for delivery: the third phase.          *)
Release(p, m) ==
    /\ p \notin crashed
    /\ ~ Frozen(p)
    /\ MayRelease(p, m)
    /\ m.id \notin released[p]
    /\ released' = [released EXCEPT ![p] = @ \cup {m.id}]
    /\ SendTo(p, m.to, About("release", current[p], m.id, m.time.number))
    /\ UNCHANGED <<world, flushing, history, ordering, clock, proposals, noted>>

(* p hears from q that a message is released.                               *)
ReceiveRelease(p, q) ==
    \E i \in DOMAIN net[q][p] :
        /\ Arrives(p, q, i, "release")
        /\ released' = IF net[q][p][i].view = current[p]
                       THEN [released EXCEPT ![p] = @ \cup {net[q][p][i].time[1]}]
                       ELSE released
        /\ UNCHANGED <<world, flushing, history, ordering, clock, proposals, noted>>

(* The clock of p when it has delivered m.                                  *)
After(p, m) == [clock EXCEPT ![p] = Max({@, m.time.clock, Number(p, m.id)})]

(* p delivers m, which waits for no number.                                 *)
DeliverAtOnce(p, m) ==
    /\ Deliver(p, m)
    /\ clock' = After(p, m)
    /\ UNCHANGED <<proposals, noted, released>>

(* p delivers m, whose turn has come.                                       *)
DeliverInOrder(p, m) ==
    /\ m \in ReadyInOrder(p)
    /\ \E x \in {[m EXCEPT !.time.number = Number(p, m.id)]} : Complete(p, x)
    /\ clock' = After(p, m)
    /\ UNCHANGED <<proposals, noted, released>>

(* p installs the next view when all that can be delivered has been.        *)
InstallInOrder(p) ==
    /\ ReadyInOrder(p) = {}
    /\ Install(p)
    /\ proposals' = [proposals EXCEPT ![p] = {}]
    /\ noted'     = [noted EXCEPT ![p] = {}]
    /\ released'  = [released EXCEPT ![p] = {}]
    /\ UNCHANGED clock

(* p forgets the numbers of the messages that it no longer holds.           *)
ForgetNumbers(p) ==
    /\ Forget(p)
    /\ \E held \in {{m.id : m \in received'[p]}} :
        /\ proposals' = [proposals EXCEPT ![p] = {x \in @ : Matters(x.id, held)}]
        /\ noted'     = [noted EXCEPT ![p] = {x \in @ : Matters(x[1], held)}]
        /\ released'  = [released EXCEPT ![p] = {id \in @ : Matters(id, held)}]
    /\ UNCHANGED clock

(* The other actions of the lower layers leave the numbers unchanged.       *)
Below(p) ==
    \/ ForgetNumbers(p)
    \/ /\ \/ FlushReact(p)
          \/ \E q \in Process : ReceiveAcknowledgement(p, q) \/ ReceiveStability(p, q)
       /\ UNCHANGED numbering

AbcastReact(p) ==
    \/ Below(p)
    \/ \E m \in received[p] :
        \/ Propose(p, m)       \/ Order(p, m)          \/ Note(p, m)  \/ Release(p, m)
        \/ DeliverAtOnce(p, m) \/ DeliverInOrder(p, m)
    \/ InstallInOrder(p)
    \/ \E q \in Process :
        \/ ReceiveProposal(p, q) \/ ReceiveOrder(p, q)
        \/ ReceiveNoted(p, q)    \/ ReceiveRelease(p, q)

(****************************************************************************)
(* Who may send what                                                        *)
(****************************************************************************)

(* q may send p this packet about the number of a message: destinations     *)
(* propose a number to the sender and note the final one; the sender        *)
(* assigns the number and releases the message.                             *)
GenuineNumber(p, q, packet) ==
    CASE packet.type \in {"proposal", "noted"} ->
            /\ packet.time[1][1] = p
            /\ \A m \in received[p] : m.id = packet.time[1] => q \in m.to
      [] packet.type \in {"order", "release"} -> packet.time[1][1] = q
      [] OTHER -> TRUE

(* Genuine Senders, including the packets about numbers.                    *)
GenuineNumberInv ==
    \A p, q \in Process : \A i \in DOMAIN net[q][p] : GenuineNumber(p, q, net[q][p][i])

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
AbcastNext ==
    \/ FlushOutside /\ UNCHANGED <<ordering, numbering>>
    \/ \E p \in Process :
        \/ AbcastReact(p)
        \/ Acknowledgements(p) /\ UNCHANGED numbering
        \/ \E to \in AnyDestinations(p) :
            \/ MulticastAtOnce(p, NextCount(p), to)
            \/ \E kind \in Abcasts : MulticastInOrder(p, NextCount(p), to, kind)

AbcastSpec == AbcastInit /\ [][AbcastNext]_<<vars, ordering, numbering>>

THEOREM ASSUME VARIABLE lists, Guarantee = "fifo"
        PROVE  AbcastSpec /\ Addressing(lists) => AsService(lists)!Refines
=============================================================================
