---------------------------- MODULE MCAbcast_Bugs ----------------------------
(****************************************************************************)
(* Planted bugs: what goes wrong with Abcast if one of its decisions is     *)
(* wrong.  Each is put in place of a definition by a configuration,         *)
(* MCAbcast_<Bug>, and must be found there.                                 *)
(****************************************************************************)
EXTENDS MCAbcast

(* MCAbcast_TakesFirstProposal: a planted bug. The sender p should number   *)
(* its message m only when all destinations have proposed a number, and p   *)
(* has numbered its earlier ABCASTs. Here one proposal is enough.           *)
TakesFirstProposal(p, m) ==
    /\ m \in received[p] /\ m.id[1] = p /\ m.view = current[p]
    /\ Ordered(m) /\ Number(p, m.id) = 0
    /\ \E q \in m.to : Proposed(p, m.id, q) > 0

(* MCAbcast_IgnoresPending: a planted bug. A message m that has no number   *)
(* yet should hold up messages with greater numbers than its proposal. Here *)
(* p sorts m behind all numbered messages. (JGroups, JGRP-1785: TOA         *)
(* delivers a message while one with a smaller number is pending.)          *)
IgnoresPending(p, m) ==
    IF Number(p, m.id) > 0 THEN Place(p, 1, Number(p, m.id), m) ELSE Place(p, 2, 0, m)

(* MCAbcast_LosesNumbers: a planted bug. After a flush, p should order the  *)
(* remaining messages by their numbers, where those are known. Here p       *)
(* ignores the number of m, and uses the logical clock that m bears. So the *)
(* crash of a sender breaks the order.                                      *)
LosesNumbers(p, m) == Place(p, 2, m.time.clock, m)

(* A constraint that keeps the model small. Only p1 may crash, and p1 is a  *)
(* destination of its own messages and of no others.                        *)
FirstCrashes ==
    /\ crashed \subseteq {p1}
    /\ \A x \in lists : p1 \in x.to <=> x.id[1] = p1

(* (And, so that the twins stay small: the first two processes multicast    *)
(* once each, then the next view is agreed, and only then do packets        *)
(* arrive.)                                                                 *)
AgreedFirst ==
    /\ \A x \in lists : x.id[2] = 1
    /\ crashed # {} \/ Len(views) > 1 => Cardinality(lists) = 2
    /\ Len(views) = 1 => \A p \in Process : \A m \in received[p] : m.id[1] = p

(* MCAbcast_UniformAtOnce: a planted bug. The sender p should release its   *)
(* uniform message m for delivery only when the destinations know its       *)
(* number. Here it is enough that m has a number.                           *)
UniformAtOnce(p, m) ==
    /\ m \in received[p] /\ m.id[1] = p /\ m.view = current[p]
    /\ m.time.kind = "uniform" /\ m.time.number > 0

(* A constraint that keeps the model small. Every view contains p1 and p3,  *)
(* so neither of them is ever excluded.                                     *)
SecondExcluded == \A i \in DOMAIN views : {p1, p3} \subseteq Members(views[i])

(* A constraint that keeps the model small. p2 numbers its first message    *)
(* before p1 or p3 hears of a second view, and those two never learn the    *)
(* number.                                                                  *)
SecondKeepsNumber ==
    \A p \in {p1, p3} : Number(p, <<p2, 1>>) = 0 /\ (known[p] > 1 => Number(p2, <<p2, 1>>) > 0)

(* MCAbcast_DeliversTwice: a delivered message is not recognized when it    *)
(* arrives again, as it does when the flush completes a sender's multicast. *)
(* (JGroups, JGRP-1458: SEQUENCER delivers a message twice.)                *)
DeliversTwice(p, m, delivered) ==
    /\ p \in m.to
    /\ \A x \in m.time.after : p \in x.to => HasDelivered(delivered, x.id)

StillQueued(p) ==
    {m \in received[p] :
        /\ Present(p, m)
        /\ Ordered(m)
        /\ p \in m.to
        /\ \A x \in received[p] : x.id = m.id => x.time.number <= m.time.number}

(* MCAbcast_GuessesTheView: a member that is told of the failure of a       *)
(* sender completes what it began at once, and does not wait for the flush. *)
(* (JGroups, JGRP-1452: SEQUENCER acts on a suspicion, where it should wait *)
(* for the view.)  To go wrong it needs a message of another member, which  *)
(* one delivers before the flush brings that of the failed sender.          *)
GuessesTheView(p) ==
    IF ~ Frozen(p) THEN NextByNumber(p)
    ELSE IF Blocked(p) /\ Ready(p) = {} THEN NextOfRest(p) ELSE {}

(* MCAbcast_AnyoneOrders: a planted bug. Only the sender of m should give m *)
(* its final number. Here any process p that has proposed a number for m    *)
(* may do so.                                                               *)
AnyoneOrders(p, m) ==
    /\ m \in received[p] /\ Present(p, m) /\ Ordered(m)
    /\ Number(p, m.id) = 0 /\ Proposed(p, m.id, p) > 0

(* MCAbcast_BeginsAhead: a process multicasts also to others while an       *)
(* ABCAST of its own has no number.  If then the sender of what waits for   *)
(* that one crashes, one member may know a number for the one, and none for *)
(* the other.                                                               *)
(* MCAbcastLive_BeginsAhead: what was multicast first, and comes later, has *)
(* the greater number, and the two wait for each other forever.             *)
BeginsAhead(p, to) == TRUE

(* MCAbcastService_ForwardsNothing: a flush carries no messages.          *)
ForwardsNothing(k, unstable) == Packet("flush", k, {}, <<>>)

(* MCAbcast_KeepsNumbers: a planted bug. A member that forgets a message    *)
(* should also forget what it knows of the message's number. Here it keeps  *)
(* that knowledge forever.                                                  *)
KeepsNumbers(id, held) == TRUE

(* MCAbcast_LosesTheUnnumbered: when the flush is complete, all drop the    *)
(* ABCASTs that have no number, even their surviving senders.               *)
OnlyNumbered(p) ==
    {m \in Queue(p) :
        /\ Number(p, m.id) > 0
        /\ Deliverable(p, m, time[p])
        /\ \A x \in Queue(p) : x.id # m.id /\ Number(p, x.id) > 0 /\ Deliverable(p, x, time[p]) =>
                Precedes(FinalPlace(p, m), FinalPlace(p, x))}

(* MCAbcast_KeepsItToItself: a sender delivers its uniform message to       *)
(* itself at once, before anybody else has it.                              *)
KeepsItToItself(p) == {m \in Queue(p) : m.id[1] = p /\ Deliverable(p, m, time[p])}

(* MCAbcast_NotesEarly: a destination notes the number of a uniform message *)
(* also if it may still lose something that this waits for.                 *)
NotesEarly(p, m) ==
    /\ m \in Queue(p) /\ m.id[1] # p
    /\ m.time.kind = "uniform" /\ m.time.number > 0
    /\ <<m.id, p>> \notin noted[p]

(* MCAbcast_ReleasesAtOnce: a uniform message is released before the others *)
(* have noted its number.                                                   *)
ReleasesAtOnce(p, m) ==
    /\ m \in received[p]
    /\ m.id[1] = p
    /\ Present(p, m)
    /\ m.time.kind = "uniform"
    /\ m.time.number > 0
    /\ p \in m.to => Deliverable(p, m, time[p])

(* A constraint that keeps the model small. p2 and p3 never learn the       *)
(* number of the first message of p1.                                       *)
NumberLost == \A p \in {p2, p3} : Number(p, <<p1, 1>>) = 0

(* A script that fixes the multicasts of a model. First p1 sends an ABCAST  *)
(* to p2 and p3, and then p2 sends a CBCAST to p3, which may be an answer   *)
(* to the ABCAST. The process p makes the next of these multicasts.         *)
OneOfEach(p) == MulticastNext(p, <<Begun(p1, {p2, p3}, "abcast"), Begun(p2, {p3}, "cbcast")>>)

(* MCAbcast_OvertakesAbcasts: a CBCAST does not wait for the ABCASTs that   *)
(* may have caused it.                                                      *)
OvertakesAbcasts(p, m, delivered) ==
    /\ p \in m.to
    /\ ~ HasDelivered(delivered, m.id)
    /\ \A x \in m.time.after : p \in x.to =>
            \/ HasDelivered(delivered, x.id)
            \/ m.time.kind = "cbcast" /\ \E y \in received[p] : y.id = x.id /\ Ordered(y)

(* MCAbcastEarly_ForwardsCurrentView: a planted bug. The flush of p should  *)
(* also carry messages that have arrived before p installed their view.     *)
(* Here it carries only those of p's current view.                          *)
ForwardsCurrentView(p, k) == {m \in received[p] : m.view = current[p]}

(* MCAbcastExcluded_ListensToExcluded: a member accepts packets from an     *)
(* excluded one after it has sent its flush.                                *)
ListensToExcluded(p, q, packet) == FALSE

(* MCAbcastJoin_DropsEarly: a joiner drops an ABCAST that arrives before    *)
(* its first view, so the sender waits for its proposal forever.            *)
DropsEarly(p, messages) ==
    [received EXCEPT ![p] = @ \cup {m \in messages : current[p] > 0 /\ m.view >= current[p]}]
=============================================================================
