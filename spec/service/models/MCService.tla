------------------------------ MODULE MCService ------------------------------
(****************************************************************************)
(* Service implies the formulas by which `vsync check` checks a trace.      *)
(*                                                                          *)
(* This model bounds Service, and records the history of each process. The  *)
(* formulas are those of VSProperties, applied to destination lists as      *)
(* ListProperties says. MCGroupService has those about groups and states.   *)
(****************************************************************************)
EXTENDS Service

CONSTANTS
    p1, p2, p3, p4,    \* processes
    Senders,           \* those that may multicast
    Lists,             \* the destination lists
    UsedKinds,         \* the kinds of multicasts
    MaxViews,          \* how many views are agreed on at most
    MaxMulticasts      \* how many messages are multicast at most

VARIABLE history       \* the events that each process has seen

Pair == <<p1, p2>>
Trio == <<p1, p2, p3>>

Addressed == {[id |-> m.id, to |-> m.to] : m \in sent}
Now   == INSTANCE ListProperties WITH lists <- Addressed
Of(h) == INSTANCE ListProperties WITH lists <- Addressed, history <- h

(* The history of p after this step.                                        *)
Grown(p) ==
    LET new == SubSeq(delivered'[p], Len(delivered[p]) + 1, Len(delivered'[p]))
        own == {m \in sent' \ sent : m.from = p}
        kindOf(id)   == (CHOOSE m \in sent' : m.id = id).kind
        delivery(id) == Now!OfPrimitive(Now!Event("deliver", Now!CurrentView(p), id, {}), kindOf(id))
    IN  (CASE installed'[p] # installed[p] -> Now!Installed(p, Now!View(installed'[p], views[installed'[p]]))
           [] own # {} -> CHOOSE h \in {Now!MulticastedAs(p, m.id, m.kind) : m \in own} : TRUE
           [] OTHER    -> history[p])
        \o [i \in DOMAIN new |-> delivery(new[i])]

ListsOf(p) == {IF installed[p] = 0 THEN list ELSE list \cap Range(views[installed[p]]) : list \in Lists} \ {{}}

BoundedStep ==
    \/ Len(views) < MaxViews /\ Agree
    \/ \E p \in Process : Install(p) \/ Deliver(p)
    \/ /\ Cardinality(sent) < MaxMulticasts
       /\ \E p \in Senders, kind \in UsedKinds : \E to \in ListsOf(p) : Multicast(p, to, kind)

(* In its place: first each of three processes multicasts to the two        *)
(* others, and a view change keeps all or drops the first.                  *)
RingStep ==
    IF Cardinality(sent) < 3
    THEN \E p \in {Trio[Cardinality(sent) + 1]}, kind \in UsedKinds : Multicast(p, Process \ {p}, kind)
    ELSE \/ Len(views) < MaxViews /\ Agree /\ excluded' \subseteq {p1}
         \/ \E p \in Process : Install(p) \/ Deliver(p)

BoundedInit ==
    /\ Init
    /\ history = [p \in Process |->
            IF installed[p] = 0 THEN <<>> ELSE <<Now!Event("install", Now!View(1, Founders), <<>>, {})>>]

(* With "= TRUE", TLC evaluates the guarantees as one condition, and does   *)
(* not make a successor for each way in which they hold.                    *)
BoundedNext == BoundedStep /\ Guarantees' = TRUE /\ history' = [p \in Process |-> Grown(p)]

BoundedSpec == BoundedInit /\ [][BoundedNext]_<<vars, history>>

(****************************************************************************)
(* What follows                                                             *)
(****************************************************************************)

(* Some formulas ask more of a process that has crashed, and any may crash  *)
(* at any time.                                                             *)
AllCrashed == [p \in Process |-> Now!Crashed(p)]

SelfInclusion         == Now!SelfInclusion
InitialViewEvent      == Now!InitialViewEvent
OneSequenceOfViews    == Now!OneSequenceOfViews
AgreementOnSuccessors == Now!AgreementOnSuccessors
RankByAge             == Now!RankByAge
AddressedInv          == Now!AddressedInv
NoDuplication         == Now!NoDuplication
SendingViewDelivery   == Now!SendingViewDelivery
VirtualSynchronyInv   == Now!VirtualSynchronyInv
AtomicityInv          == Now!AtomicityInv
UniformAgreementInv   == Now!UniformAgreementInv

(* No process delivers a message before one that may have caused it.        *)
Causal                == Now!FIFO /\ Now!Causal /\ Now!CausalAcrossPrimitives
ReliableCausalInv     == \A h \in {AllCrashed} : Of(h)!ReliableFIFOInv /\ Of(h)!ReliableCausalInv

(* Processes that continue have delivered ABCASTs in one order.             *)
WeakTotalOrder        == Now!WeakTotalOrder /\ Now!ABCASTOrder
StrongTotalOrder      == Now!StrongTotalOrder
ReliableTotalOrderInv == Now!ReliableTotalOrderInv
GBCASTOrderInv        == Now!GBCASTOrderInv
OtherGuaranteesInv ==
    /\ Now!LocalMonotonicity /\ Now!RankAgreement    /\ Now!TransitionalSet
    /\ Now!DeliveryIntegrity /\ Now!SameViewDelivery /\ Now!CleanFailure

(* Processes that go together from one view to the next have delivered the  *)
(* same messages in the first. For messages to whole views, no projection   *)
(* is needed.                                                               *)
VirtualSynchrony == Now!VirtualSynchrony

(* Two processes in one view can still talk: the next message of p would    *)
(* not wait forever at q, for a cause of an earlier view.                   *)
NoLostCauseInv ==
    \A p, q \in Process : installed[p] = installed[q] =>
        \A e \in {Now!At(x) : x \in Now!Happened("multicast")} :
            e.view.id < installed[p] /\ q \in Now!For(e.message) /\ e.message \in Now!CausalPast(p)
                => e.message \in Range(delivered[q])

(* ServiceMapping, which the protocols use, gives the state back from these *)
(* histories.                                                               *)
Back == INSTANCE ServiceMapping WITH
    lists <- Addressed, views <- [k \in DOMAIN views |-> Now!View(k, views[k])]
MappingInv ==
    Back!Mapped = [views |-> views, excluded |-> excluded, installed |-> installed,
                   sent |-> sent, delivered |-> delivered]
ServiceProp == Back!Refines

(****************************************************************************)
(* Reachability. Each formula says that a case never occurs.                *)
(****************************************************************************)

(* Two processes deliver a message, and continue. TLC is meant to violate   *)
(* this formula, which shows that the model reaches this case.              *)
SometimesTogetherInv == \A m \in sent : Cardinality({p \in m.to : Has(p, m) /\ MovedOn(p, m)}) < 2

(* A message has been delivered, and is lost for a destination that         *)
(* continues. TLC is meant to violate this formula, which shows that the    *)
(* model reaches this case.                                                 *)
SometimesLostInv == \A m \in sent : \A p \in m.to : Has(p, m) => Kept(m)

(* Two processes deliver the same two ordered messages. TLC is meant to     *)
(* violate this formula, which shows that the model reaches this case.      *)
SometimesBothInv == \A a, b \in Ordered : Cardinality({p \in Process : First(p, a, b) /\ Has(p, b)}) < 2

(* Two processes deliver two ABCASTs in opposite orders. TLC is meant to    *)
(* violate this formula, which shows that the model reaches this case.      *)
SometimesOnlyWeakInv ==
    ~ \E a, b \in Ordered, p, q \in Process : First(p, a, b) /\ Has(p, b) /\ First(q, b, a) /\ Has(q, a)
=============================================================================
