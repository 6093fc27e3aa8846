---------------------------- MODULE MCCbcastLists ----------------------------
(****************************************************************************)
(* Bounds for model checking CbcastLists, over the environment of Flush.    *)
(* Any multicast may go to any of the lists.                                *)
(****************************************************************************)
EXTENDS CbcastLists, FlushEnvironment, ListProperties

CONSTANTS
    p1, p2, p3, p4,    \* processes
    Lists,             \* the destination lists
    Acknowledging      \* whether members tell what they have delivered

Pair    == <<p1, p2>>
Trio    == <<p1, p2, p3>>
Quartet == <<p1, p2, p3, p4>>

all == <<vars, ordering, lists>>

Reaction(p) == CbcastReact(p) \/ (Acknowledging /\ Acknowledgements(p))

Init ==
    /\ CbcastInit
    /\ lists = {}

(* p multicasts to some list.                                               *)
MulticastSome(p) ==
    \E n \in NextNumber(p) : \E list \in Lists :
        \E to \in {list \cap Members(CurrentView(p))} :
            /\ to # {}
            /\ Multicast(p, n, to)
            /\ lists' = lists \cup {[id |-> <<p, n>>, to |-> to]}

(* Or these are multicast, one after the other.  p2 holds the second, which *)
(* is not for it, and has not delivered the first, when it multicasts.      *)
Relayed ==
    <<<<p1, {p2, p3}>>, <<p1, {p3, p4}>>, <<p1, {p2}>>, <<p2, {p2, p3, p4}>>>>

MulticastNext(p) ==
    \E i \in {Cardinality(Happened("multicast")) + 1} \cap DOMAIN Relayed :
        /\ Relayed[i][1] = p
        /\ \E n \in {Cardinality(Places(p, "multicast")) + 1}, to \in {Relayed[i][2]} :
            /\ Multicast(p, n, to)
            /\ lists' = lists \cup {[id |-> <<p, n>>, to |-> to]}

(* Then both crash, and what p1 sent to p3 and p4 is lost.                   *)
CrashOfTwo ==
    /\ Cardinality(Happened("multicast")) = Len(Relayed)
    /\ \E p \in {p1, p2} : (p = p2 => p1 \in crashed) /\ Crash(p)

LostWithFirst ==
    /\ Places(p2, "deliver") # {} => Cardinality(Happened("multicast")) = Len(Relayed)
    /\ Len(views) > 1 => p2 \in Members(views[2]) /\ crashed = {p1, p2}
    /\ \A q \in {p3, p4} :
        /\ received[q] # {} => crashed = {p1, p2} /\ net[p1][p3] = <<>> /\ net[p1][p4] = <<>>
        /\ received[q] = {} => Len(views) = 1 \/ current[q] > 1
        /\ known[q] > 1 => Len(views) = 3

Next ==
    \/ /\ \/ Environment /\ UNCHANGED ordering
          \/ \E p \in Process : Reaction(p)
       /\ UNCHANGED lists
    \/ \E p \in Process : MulticastSome(p)

Spec == Init /\ [][Next]_all

(* The theorem of CbcastLists, for TLC.                                     *)
Service == INSTANCE ServiceMapping
ServiceProp == Service!Refines

(* The behaviors of this model are among those that the theorem is about.   *)
WithinSpecProp == CbcastListsSpec /\ lists = {} /\ [][lists' = WithHeld(lists, received')]_all

(* The message is held by a running process, or is about to reach one.      *)
SomewhereYet(id) ==
    \E r \in Process \ crashed :
        \/ \E m \in received[r] : m.id = id
        \/ \E q \in Process : \E i \in DOMAIN net[q][r] :
                \E m \in net[q][r][i].messages : m.id = id

(* Each cause of a message that a running process has delivered is held by  *)
(* a running process, or is about to reach one, as long as a running        *)
(* destination lacks it. So no message survives its causes.                 *)
SupportedInv ==
    \A c \in OfMessages(WithinOneView(Caused)) :
        \A p \in Process \ crashed, q \in For(c[1]) \ crashed :
            (\E i \in Places(p, "deliver") : /\ history[p][i].message = c[2]
                                              /\ history[p][i].view.id = current[q])
            => \/ \E i \in Places(q, "deliver") : history[q][i].message = c[1]
               \/ SomewhereYet(c[1])

(* p makes others wait only for messages that it holds, so the ordering     *)
(* information is bounded as those are.                                     *)
NamedInv ==
    \A p \in Process \ crashed : \A x \in context[p] : \E m \in received[p] : m.id = x.id

(* p remembers delivery counts only of current and future members, so they  *)
(* are bounded, however many members have come and gone.                    *)
RememberedInv ==
    \A p \in Process \ crashed : \A q \in Process :
        time[p][q] > 0 \/ heard[p][q] # Nothing \/ (\E r \in Process : heard[p][r][q] > 0)
        => \E k \in DOMAIN views : k >= current[p] /\ q \in Members(views[k])

(* A message that is considered stable has been delivered by all its        *)
(* destinations that have not crashed.                                      *)
StabilityInv ==
    \A p \in Process \ crashed : \A m \in received[p] : Stable(p, m) =>
        \A q \in m.to : \E i \in Places(q, "deliver") : history[q][i].message = m.id

NothingStuckInv == DeliveredAtRest(LAMBDA p : Reaction(p) /\ UNCHANGED lists, lists)
=============================================================================
