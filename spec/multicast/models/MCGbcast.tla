------------------------------- MODULE MCGbcast -------------------------------
(****************************************************************************)
(* Bounds for model checking Gbcast, over the environment of Flush.         *)
(* Any multicast may go to any of the lists.                                *)
(****************************************************************************)
EXTENDS Gbcast, FlushEnvironment, ListProperties

CONSTANTS
    p1, p2, p3, p4,    \* processes
    Lists,             \* the destination lists
    Kinds,             \* the kinds of multicasts
    Acknowledging      \* whether members tell what they have delivered

Pair    == <<p1, p2>>
Trio    == <<p1, p2, p3>>
Quartet == <<p1, p2, p3, p4>>

all == <<vars, ordering, numbering, closure, lists>>

Reaction(p) == GbcastReact(p) \/ (Acknowledging /\ Acknowledgements(p) /\ UNCHANGED <<numbering, closure>>)

Init ==
    /\ GbcastInit
    /\ lists = {}

(* p multicasts to some list, in some kind of order.                        *)
MulticastSome(p) ==
    \E n \in NextNumber(p) : \E list \in Lists : \E kind \in Kinds :
        \E to \in {list \cap Members(CurrentView(p))} :
            /\ to # {}
            /\ \/ kind = "gbcast" /\ MulticastAlone(p, n, to)
               \/ kind = "cbcast" /\ MulticastAtOnce(p, n, to) /\ UNCHANGED closure
               \/ kind \in {"abcast", "uniform"} /\ MulticastInOrder(p, n, to, kind) /\ UNCHANGED closure
            /\ lists' = lists \cup {[id |-> <<p, n>>, to |-> to]}

(* Or p1 makes a CBCAST, and p2 a GBCAST, each to all.                      *)
OneEach(p) ==
    \E n \in {1} \ {At(e).message[2] : e \in {x \in Happened("multicast") : x[1] = p}} :
        /\ \/ p = p1 /\ MulticastAtOnce(p, n, Members(CurrentView(p))) /\ UNCHANGED closure
           \/ p = p2 /\ MulticastAlone(p, n, Members(CurrentView(p)))
        /\ lists' = lists \cup {[id |-> <<p, n>>, to |-> Members(CurrentView(p))]}

(* Or p1 makes both.                                                        *)
BothOfFirst(p) ==
    /\ p = p1
    /\ \/ NextCount(p) = 1 /\ MulticastAtOnce(p, 1, Process) /\ UNCHANGED closure
       \/ NextCount(p) = 2 /\ MulticastAlone(p, 2, Process)
    /\ lists' = lists \cup {[id |-> <<p, NextCount(p)>>, to |-> Process]}

(* p3, which multicasts nothing, crashes.                                   *)
CrashOfThird == crashed = {} /\ Crash(p3)

Next ==
    \/ /\ \/ Environment /\ UNCHANGED <<ordering, numbering, closure>>
          \/ \E p \in Process : Reaction(p)
       /\ UNCHANGED lists
    \/ \E p \in Process : MulticastSome(p)

Spec == Init /\ [][Next]_all

(* The theorem of Gbcast, for TLC.                                          *)
Service == INSTANCE ServiceMapping
ServiceProp == Service!Refines

(* The behaviors of this model are among those that the theorem is about.   *)
WithinSpecProp == GbcastSpec /\ lists = {} /\ [][lists' = WithHeld(lists, received')]_all

(* A message that is considered stable has been delivered by all its        *)
(* destinations that have not crashed.                                      *)
StabilityInv ==
    \A p \in Process \ crashed : \A m \in received[p] : Stable(p, m) =>
        \A q \in m.to : \E i \in Places(q, "deliver") : history[q][i].message = m.id

NothingStuckInv == DeliveredAtRest(LAMBDA p : Reaction(p) /\ UNCHANGED lists, lists)
=============================================================================
