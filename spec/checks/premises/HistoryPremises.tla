--------------------------- MODULE HistoryPremises ---------------------------
(* The premises of the guarantees about views and multicasts: the           *)
(* situations in which they have something to say. premises.toml says which *)
(* guarantee needs which. Each is a formula about h, which maps a process   *)
(* to its history as in VSProperties.                                       *)
EXTENDS Naturals, Sequences

Items(s)           == {s[i] : i \in DOMAIN s}
Events(h, p, kind) == {e \in Items(h[p]) : e.event = kind}
All(h, kind)       == UNION {Events(h, p, kind) : p \in DOMAIN h}
Got(h, p, e)       == \E d \in Events(h, p, "deliver") : d.message = e.message
Two(h, P(_))       == \E p \in DOMAIN h : P(p) /\ \E q \in DOMAIN h \ {p} : P(q)

(* p has installed the view of the event e, and a later one.                *)
Passed(h, p, e) == \E a, b \in Events(h, p, "install") : a.view.id = e.view.id /\ b.view.id > e.view.id
(* Or it has ended that view in another way.                                *)
Ended(h, p, e) == Passed(h, p, e) \/ \E x \in Items(h[p]) : x.event \in {"crash", "leave"} /\ x.view = e.view

(* Two processes have delivered the same two multicasts, which satisfy R.   *)
SharedPair(h, R(_, _, _)) == \E a, b \in All(h, "multicast") :
    a.message # b.message /\ Two(h, LAMBDA p : R(p, a, b) /\ Got(h, p, a) /\ Got(h, p, b))
AreAbcasts(a, b) == {a.primitive, b.primitive} \subseteq {"abcast", "uniform"}
(* A process has delivered a multicast of another, b, and its cause a.      *)
CauseAndEffect(h, R(_, _, _, _)) ==
    \E q \in DOMAIN h : \E b \in Events(h, q, "multicast") : b.past # {} /\
        \E a \in All(h, "multicast"), p \in DOMAIN h \ {q} :
            a.message \in b.past /\ Got(h, p, a) /\ Got(h, p, b) /\ R(p, q, a, b)
-----------------------------------------------------------------------------
(* A process, or two, went from one view to a later one.                    *)
ViewChange(h)      == \E p \in DOMAIN h : \E a, b \in Events(h, p, "install") : a.view.id < b.view.id
JointViewChange(h) == ViewChange(h) /\ \E e \in All(h, "install") : Two(h, LAMBDA p : Passed(h, p, e))
(* Two processes installed the same view, and not the first.                *)
SharedView(h) == \E e \in All(h, "install") :
    e.view.id > 1 /\ Two(h, LAMBDA p : \E f \in Events(h, p, "install") : f.view.id = e.view.id)

(* A message was delivered, by one process or by two.                       *)
Delivery(h)       == \E p \in DOMAIN h : \E i \in DOMAIN h[p] : h[p][i].event = "deliver"
SharedDelivery(h) == \E e \in All(h, "deliver") : Two(h, LAMBDA p : Got(h, p, e))
(* A process delivered a message, and changed its view before or after.     *)
DeliveryAndViewChange(h) == \E p \in DOMAIN h :
    Events(h, p, "deliver") # {} /\ \E a, b \in Events(h, p, "install") : a.view.id < b.view.id
(* Two processes delivered a message, and installed a later view.           *)
MovedTogether(h) == \E e \in All(h, "deliver") : Two(h, LAMBDA p : Got(h, p, e) /\ Passed(h, p, e))
(* A sender that is among the destinations left the view of its multicast.  *)
SenderMovedOn(h) == \E p \in DOMAIN h : \E e \in Events(h, p, "multicast") :
    Got(h, p, e) /\ (Passed(h, p, e) \/ \E x \in Events(h, p, "leave") : x.view = e.view)
(* A view without the sender of an earlier multicast was installed.         *)
SenderDropped(h) == \E p \in DOMAIN h : \E e \in Events(h, p, "multicast") : \E f \in All(h, "install") :
    0 < e.view.id /\ e.view.id < f.view.id /\ p \notin Items(f.view.members)
(* A process was told that a message is stable, and one ended its view.     *)
SafeAndEnded(h) == \E s \in All(h, "safe"), p \in DOMAIN h :
    \E e \in Events(h, p, "deliver") : e.message = s.message /\ Ended(h, p, e)

(* A cause and its effect were delivered; they may have one sender. The     *)
(* reliable orders speak only of a process that has then ended their view.  *)
CausalPair(h)      == CauseAndEffect(h, LAMBDA p, q, a, b : TRUE)
CausalPairEnded(h) == CauseAndEffect(h, LAMBDA p, q, a, b : a.view = b.view /\ Ended(h, p, b))
FifoPairEnded(h)   == CauseAndEffect(h, LAMBDA p, q, a, b : a.view = b.view /\ Ended(h, p, b) /\ a \in Items(h[q]))

(* Two processes delivered the same two messages of these kinds.            *)
AbcastPair(h)        == SharedPair(h, LAMBDA p, a, b : AreAbcasts(a, b))
AbcastPairMovedOn(h) == SharedPair(h, LAMBDA p, a, b : AreAbcasts(a, b) /\ a.view = b.view /\ Passed(h, p, a))
UniformPair(h)       == SharedPair(h, LAMBDA p, a, b : a.primitive = "uniform" /\ b.primitive = "uniform")
GbcastPair(h)        == SharedPair(h, LAMBDA p, a, b : a.primitive = "gbcast" /\ a.view = b.view)
(* Or three have delivered two each, which is enough for a cycle.           *)
Ring(h, R(_, _, _)) ==
    \E S \in {{p \in DOMAIN h : \E a, b \in Events(h, p, "deliver") : a # b /\ R(p, a, b)}} :
        \E p, q \in S : p # q /\ S # {p, q}
UniformPairOrRing(h) == UniformPair(h) \/ Ring(h, LAMBDA p, a, b : {a.primitive, b.primitive} = {"uniform"})
AbcastPairOrRingMovedOn(h) ==
    AbcastPairMovedOn(h) \/ Ring(h, LAMBDA p, a, b : AreAbcasts(a, b) /\ a.view = b.view /\ Passed(h, p, a))
(* Two ABCASTs were delivered by two while no view had changed.             *)
SteadyAbcastPair(h)  == ~ ViewChange(h) /\ AbcastPair(h)
(* A process delivered a uniform ABCAST, and another destination moved on.  *)
UniformMovedOn(h) == \E p \in DOMAIN h : \E e \in Events(h, p, "deliver") :
    e.primitive = "uniform" /\ \E q \in DOMAIN h \ {p} : Got(h, q, e) /\ Passed(h, q, e)
(* A process delivered two messages.                                        *)
TwoDeliveries(h) == \E p \in DOMAIN h : \E a, b \in Events(h, p, "deliver") : a.message # b.message
=============================================================================
