-------------------------------- MODULE Gbcast --------------------------------
(****************************************************************************)
(* GBCAST: a multicast that is ordered with respect to every other one. All *)
(* its destinations have delivered the same messages before it, of whatever *)
(* kind.                                                                    *)
(*                                                                          *)
(* A view is divided into epochs. A member with a GBCAST closes the epoch,  *)
(* and sends the other members everything that it holds; each member that   *)
(* hears of this does the same (Close). A member that has heard from all    *)
(* says so (Settle): it knows everything that anyone knew of the epoch,     *)
(* including its GBCASTs. A member that has heard this from all delivers    *)
(* the remaining messages, then the GBCASTs, and begins the next epoch      *)
(* (End). This is a flush without a view change. On FIFO channels and       *)
(* without failures, it would be enough to send the GBCASTs; on channels    *)
(* that reorder, it is not (MCGbcast_TellsNothing).                         *)
(*                                                                          *)
(* A GBCAST therefore has a latency of three message delays. One that       *)
(* changes the view takes five: Propose, Acknowledge, Commit (SiteViews),   *)
(* Flush and Ready (Flush).                                                 *)
(*                                                                          *)
(* That is 2n(n - 1) packets among n members. In a large view, only a       *)
(* GBCAST goes to all members. Any other member hands its messages over     *)
(* only to those to which it has sent something in the epoch (HandOver),    *)
(* and each of them acknowledges that. The member then settles, and tells   *)
(* only the oldest member, the gatherer. When all have settled, each member *)
(* has every message addressed to it, from its sender, with its number if   *)
(* it has one. The gatherer announces that as it ends the epoch. This takes *)
(* four or five message delays, and a member with nothing to hand over      *)
(* receives two packets and sends two, whatever n is. No message is relayed *)
(* by the gatherer, and on FIFO channels none arrives after the end of its  *)
(* epoch.                                                                   *)
(*                                                                          *)
(* If a member fails, the flush of the next view completes the epoch.       *)
(* Either all survivors have settled, and know the whole epoch, or nobody   *)
(* has ended it.                                                            *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, section 3.1; Birman and Joseph, Reliable *)
(* Communication in the Presence of Failures, 1987, section 3.3.            *)
(* Refines: Service. Builds on: Abcast, CbcastLists, Flush.                 *)
(* Python: src/vsync/protocols/gbcast.py                                    *)
(****************************************************************************)
EXTENDS Abcast

VARIABLES
    closes,        \* <<q, k, e>>: q has told it all of epoch e of view k
    settles,       \* <<q, k, e>>: q knows all of it, from everyone; in a large
                   \* view, the others have all that q had for them
    awaited        \* in a large view: who has yet to take what it has handed over

closure == <<closes, settles, awaited>>

ClosePacket(k, e, messages) == Packet("close", k, messages, <<e>>)
SettlePacket(k, e)          == Packet("settle", k, {}, <<e>>)

(* In a large view.                                                         *)
HandoverPacket(k, e, messages) == Packet("handover", k, messages, <<e>>)
TakenPacket(k, e)              == Packet("taken", k, {}, <<e>>)
AllSettledPacket(k, e)         == Packet("all settled", k, {}, <<e>>)

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)
Mark(p, q) == <<q, current[p], epoch[p]>>

Gatherer(view) == view.members[1]
Gathers(p) == Large(p) /\ p = Gatherer(CurrentView(p))

(* Whom p tells that it has settled.                                        *)
Listeners(p) == IF Large(p) THEN {Gatherer(CurrentView(p))} ELSE Members(CurrentView(p))

(* The members to which p must hand over: the destinations of its own       *)
(* messages, the senders of those for which it has proposed a number, and   *)
(* those still to receive a packet about a message that p has forgotten. (A *)
(* real member cannot see what is in flight. It remembers to whom it has    *)
(* multicast in the epoch.)                                                 *)
Contacts(p) ==
    {q \in Members(CurrentView(p)) \ {p} :
        \/ \E m \in received[p] : m.id[1] = p /\ Present(p, m) /\ q \in m.to
        \/ \E x \in proposals[p] : x.id[1] = q
        \/ \E i \in DOMAIN net[p][q] : net[p][q][i].type \in {"data", "order", "release"}}

(* It may hand over to others, too.                                         *)
Audiences(p) == SUBSET Process

(* Somebody is closing the epoch of p.                                      *)
ToClose(p) == \E q \in Members(CurrentView(p)) : Mark(p, q) \in closes[p]

(* p has begun the multicasts that were requested while it was blocked. If  *)
(* it closed the next epoch first, a member that sends GBCASTs back to back *)
(* could starve it. (Requests are not modelled in this module; MCGbcastFair *)
(* adds them.)                                                              *)
HasBegun(p) == TRUE

MaySettle(p) ==
    /\ closing[p]
    /\ ~ Blocked(p)
    /\ Mark(p, p) \notin settles[p]
    /\ IF Large(p) THEN awaited[p] = {}
       ELSE \A q \in Members(CurrentView(p)) : Mark(p, q) \in closes[p]

(* All members know all of the epoch.                                       *)
AllSettled(p) ==
    /\ current[p] > 0
    /\ \A q \in Members(CurrentView(p)) : Mark(p, q) \in settles[p]

(* What is known of the epoch is known to all who matter.                   *)
Closed(p) == AllSettled(p) \/ (Blocked(p) /\ MayInstall(p))

(* What p has still to deliver before the GBCASTs.                          *)
Rest(p) == Ready(p) \cup NextOfRest(p)

(* All is delivered that has to come before them.                           *)
NothingLeft(p) == Rest(p) = {}

Gbcasts(p) == {m \in received[p] : Present(p, m) /\ m.time.kind = "gbcast"}

(* Something of a later epoch of the view.                                  *)
Beginnings(p) ==
    {m \in received[p] : m.view = current[p] /\ m.time.epoch > epoch[p]}

(* The GBCASTs of the epoch that are for p, in the order of their senders.  *)
InTurn(p) ==
    LET mine == {m \in Gbcasts(p) : p \in m.to}
    IN  CHOOSE s \in Orders(mine) :
            \A i, j \in DOMAIN s : i < j => Precedes(Place(p, 0, 0, s[i]), Place(p, 0, 0, s[j]))

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
GbcastInit ==
    /\ AbcastInit
    /\ closes  = [p \in Process |-> {}]
    /\ settles = [p \in Process |-> {}]
    /\ awaited = [p \in Process |-> {}]

Unclosed == <<world, known, current, flushes, readies, time, context, heard, lent, epoch, numbering>>

(* p tells these members all that it holds of the view.                     *)
TellAll(p, Q, held) ==
    /\ closing' = [closing EXCEPT ![p] = TRUE]
    /\ closes' = [closes EXCEPT ![p] = @ \cup {Mark(p, p)}]
    /\ \E messages \in {{m \in held : m.view = current[p]}} :
        IF Large(p)
        THEN /\ SendTo(p, Q, HandoverPacket(current[p], epoch[p], messages))
             /\ awaited' = [awaited EXCEPT ![p] = Q \ {p}]
        ELSE /\ SendTo(p, Q, ClosePacket(current[p], epoch[p], messages))
             /\ UNCHANGED awaited

(* The n-th multicast of p is a GBCAST to the members `to`.                 *)
MulticastAlone(p, n, to) ==
    /\ p \notin crashed
    /\ ~ Frozen(p)
    /\ \E m \in {Message(<<p, n>>, current[p], to, Stamp(p, "gbcast", clock[p]))} :
        /\ received' = [received EXCEPT ![p] = @ \cup {m}]
        /\ history' = [history EXCEPT ![p] = MulticastedAs(p, m.id, "gbcast")]
        /\ TellAll(p, Members(CurrentView(p)), received[p] \cup {m})
    /\ UNCHANGED <<Unclosed, settles>>

(* p hears that its epoch is being closed, and does its part.               *)
Close(p) ==
    /\ p \notin crashed
    /\ ~ Frozen(p)
    /\ ToClose(p)
    /\ HasBegun(p)
    /\ ~ Large(p)
    /\ TellAll(p, Members(CurrentView(p)), received[p])
    /\ UNCHANGED <<Unclosed, received, history, settles>>

(* p hands what it holds over to Q. This takes the place of Close in a      *)
(* large view.                                                              *)
HandOver(p, Q) ==
    /\ p \notin crashed
    /\ ~ Frozen(p)
    /\ ToClose(p)
    /\ HasBegun(p)
    /\ Large(p)
    /\ Contacts(p) \subseteq Q /\ Q \subseteq Members(CurrentView(p)) \ {p}
    /\ TellAll(p, Q, received[p])
    /\ UNCHANGED <<Unclosed, received, history, settles>>

(* p takes what q holds, which has come in packet x.                        *)
Gather(p, q, x) ==
    /\ received' = Holding(p, {m \in x.messages : m.view > current[p] \/ m.time.epoch >= epoch[p]})
    /\ closes' = [closes EXCEPT ![p] = @ \cup {<<q, x.view, x.time[1]>>}]
    /\ UNCHANGED <<Unclosed, closing, history, settles, awaited>>

(* p receives what q holds of an epoch.                                     *)
ReceiveClose(p, q) ==
    \E i \in DOMAIN net[q][p] :
        /\ Arrives(p, q, i, "close")
        /\ Gather(p, q, net[q][p][i])

(* p takes a handover, and says so at once, in whatever epoch it is itself. *)
ReceiveHandover(p, q) ==
    \E i \in Arriving(net, q, p) : \E x \in {net[q][p][i]} :
        /\ p \notin crashed
        /\ x.type = "handover"
        /\ ~ FromExcluded(p, q, x)
        /\ Gather(p, q, x)
        /\ net' = Send(Take(net, q, p, i), p, {q} \ crashed, <<TakenPacket(x.view, x.time[1])>>)

(* The packet is about the epoch that p is in.                              *)
OfEpoch(p, x) == x.view = current[p] /\ x.time[1] = epoch[p]

(* p hears that q has taken what was handed over.                           *)
ReceiveTaken(p, q) ==
    \E i \in DOMAIN net[q][p] :
        /\ Arrives(p, q, i, "taken")
        /\ awaited' = IF OfEpoch(p, net[q][p][i]) THEN [awaited EXCEPT ![p] = @ \ {q}] ELSE awaited
        /\ UNCHANGED <<Unclosed, closing, received, history, closes, settles>>

(* p has heard what the others hold of the epoch, and says so.              *)
Settle(p) ==
    /\ p \notin crashed
    /\ MaySettle(p)
    /\ settles' = [settles EXCEPT ![p] = @ \cup {Mark(p, p)}]
    /\ SendTo(p, Listeners(p), SettlePacket(current[p], epoch[p]))
    /\ UNCHANGED <<Unclosed, closing, received, history, closes, awaited>>

(* p hears that q has settled an epoch.                                     *)
ReceiveSettle(p, q) ==
    \E i \in DOMAIN net[q][p] :
        /\ Arrives(p, q, i, "settle")
        /\ settles' = [settles EXCEPT ![p] = @ \cup {<<q, net[q][p][i].view, net[q][p][i].time[1]>>}]
        /\ UNCHANGED <<Unclosed, closing, received, history, closes, awaited>>

(* p hears from the gatherer that all have settled.                         *)
ReceiveAllSettled(p, q) ==
    \E i \in DOMAIN net[q][p] :
        /\ Arrives(p, q, i, "all settled")
        /\ settles' = IF OfEpoch(p, net[q][p][i])
                      THEN [settles EXCEPT ![p] = @ \cup {Mark(p, r) : r \in Members(CurrentView(p))}]
                      ELSE settles
        /\ UNCHANGED <<Unclosed, closing, received, history, closes, awaited>>

(* The epoch is closed, and p delivers what is left of it in order.         *)
DeliverRest(p, m) ==
    /\ p \notin crashed
    /\ AllSettled(p)
    /\ Ready(p) = {}
    /\ m \in NextOfRest(p)
    /\ \E x \in {[m EXCEPT !.time.number = Number(p, m.id)]} : Complete(p, x)
    /\ clock' = After(p, m)
    /\ UNCHANGED <<proposals, noted, released, closure>>

(* p ends its epoch. Everything of the epoch but its GBCASTs is delivered:  *)
(* p delivers those, forgets the epoch, and begins the next. The others do  *)
(* the same, so they need no acknowledgements from p. The gatherer tells    *)
(* them that all have settled.                                              *)
End(p) ==
    /\ p \notin crashed
    /\ Closed(p)
    /\ NothingLeft(p)
    /\ AllSettled(p) \/ Gbcasts(p) # {} \/ Beginnings(p) # {}
    /\ \E turn \in {InTurn(p)} :
        /\ history' = [history EXCEPT ![p] =
                @ \o [i \in DOMAIN turn |->
                    OfPrimitive(Event("deliver", CurrentView(p), turn[i].id, {}), "gbcast")]]
        /\ time' = [time EXCEPT ![p] =
                [q \in Process |-> Max({@[q]} \cup {m.id[2] : m \in {x \in Range(turn) : x.id[1] = q}})]]
    /\ heard' = [heard EXCEPT ![p][p] = time'[p]]
    /\ received' = [received EXCEPT ![p] =
            {m \in @ : ~ (m.view = current[p] /\ m.time.epoch = epoch[p])}]
    /\ context' = [context EXCEPT ![p] = {}]
    /\ lent'    = [lent EXCEPT ![p] = {}]
    /\ epoch'   = [epoch EXCEPT ![p] = @ + 1]
    /\ closing' = [closing EXCEPT ![p] = FALSE]
    /\ closes'  = [closes EXCEPT ![p] = {x \in @ : x[2] # current[p] \/ x[3] > epoch[p]}]
    /\ settles' = [settles EXCEPT ![p] = {x \in @ : x[2] # current[p] \/ x[3] > epoch[p]}]
    /\ awaited' = [awaited EXCEPT ![p] = {}]
    /\ proposals' = [proposals EXCEPT ![p] = {}]
    /\ noted'     = [noted EXCEPT ![p] = {}]
    /\ released'  = [released EXCEPT ![p] = {}]
    /\ IF Gathers(p) /\ AllSettled(p)
       THEN SendTo(p, Members(CurrentView(p)), AllSettledPacket(current[p], epoch[p]))
       ELSE UNCHANGED net
    /\ UNCHANGED <<world, known, current, flushes, readies, clock>>

(* p installs the next view when there is nothing of this one left.         *)
InstallNext(p) ==
    /\ Gbcasts(p) = {} /\ Beginnings(p) = {}
    /\ InstallInOrder(p)
    /\ closes'  = [closes EXCEPT ![p] = {x \in @ : x[2] > current[p]}]
    /\ settles' = [settles EXCEPT ![p] = {x \in @ : x[2] > current[p]}]
    /\ awaited' = [awaited EXCEPT ![p] = {}]

AbcastReactInEpoch(p) ==
    /\ \/ Below(p)
       \/ \E m \in received[p] :
            \/ Propose(p, m)       \/ Order(p, m)          \/ Note(p, m)  \/ Release(p, m)
            \/ DeliverAtOnce(p, m) \/ DeliverInOrder(p, m)
       \/ \E q \in Process :
            \/ ReceiveProposal(p, q) \/ ReceiveOrder(p, q)
            \/ ReceiveNoted(p, q)    \/ ReceiveRelease(p, q)
    /\ UNCHANGED closure

GbcastReact(p) ==
    \/ AbcastReactInEpoch(p)
    \/ Close(p) \/ Settle(p) \/ End(p) \/ InstallNext(p)
    \/ \E m \in received[p] : DeliverRest(p, m)
    \/ \E Q \in Audiences(p) : HandOver(p, Q)
    \/ \E q \in Process :
        \/ ReceiveClose(p, q)    \/ ReceiveSettle(p, q)
        \/ ReceiveHandover(p, q) \/ ReceiveTaken(p, q) \/ ReceiveAllSettled(p, q)

(****************************************************************************)
(* Who may send what                                                        *)
(****************************************************************************)

(* Only the gatherer of a view speaks for all its members.                  *)
GenuineForAll(q, packet) == packet.type = "all settled" => q = Gatherer(views[packet.view])

(* Only the gatherer of a view sends a packet that speaks for all members.  *)
GenuineForAllInv ==
    \A p, q \in Process : \A i \in DOMAIN net[q][p] : GenuineForAll(q, net[q][p][i])

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
GbcastNext ==
    \/ FlushOutside /\ UNCHANGED <<ordering, numbering, closure>>
    \/ \E p \in Process :
        \/ GbcastReact(p)
        \/ Acknowledgements(p) /\ UNCHANGED <<numbering, closure>>
        \/ \E to \in AnyDestinations(p) :
            \/ MulticastAlone(p, NextCount(p), to)
            \/ MulticastAtOnce(p, NextCount(p), to) /\ UNCHANGED closure
            \/ \E kind \in Abcasts : MulticastInOrder(p, NextCount(p), to, kind) /\ UNCHANGED closure

GbcastSpec == GbcastInit /\ [][GbcastNext]_<<vars, ordering, numbering, closure>>

THEOREM ASSUME VARIABLE lists, Guarantee = "fifo"
        PROVE  GbcastSpec /\ Addressing(lists) => AsService(lists)!Refines
=============================================================================
