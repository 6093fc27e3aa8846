------------------------------- MODULE MCAbcast -------------------------------
(****************************************************************************)
(* Bounds for model checking Abcast, over the environment of Flush.         *)
(* Any multicast may go to any of the lists.                                *)
(****************************************************************************)
EXTENDS Abcast, FlushEnvironment, ListProperties

CONSTANTS
    p1, p2, p3, p4,    \* processes
    Lists,             \* the destination lists
    Kinds,             \* the kinds of multicasts
    Acknowledging      \* whether members tell what they have delivered

Pair    == <<p1, p2>>
Trio    == <<p1, p2, p3>>
Quartet == <<p1, p2, p3, p4>>

all == <<vars, ordering, numbering, lists>>

Reaction(p) == AbcastReact(p) \/ (Acknowledging /\ Acknowledgements(p) /\ UNCHANGED numbering)

Init ==
    /\ AbcastInit
    /\ lists = {}

(* p multicasts to some list, in some kind of order.                        *)
MulticastSome(p) ==
    \E n \in NextNumber(p) : \E list \in Lists : \E kind \in Kinds :
        \E to \in {list \cap Members(CurrentView(p))} :
            /\ to # {}
            /\ IF kind = "cbcast" THEN MulticastAtOnce(p, n, to)
                                  ELSE MulticastInOrder(p, n, to, kind)
            /\ lists' = lists \cup {[id |-> <<p, n>>, to |-> to]}

(* Or p makes the next of these multicasts, which begin one after the       *)
(* other.                                                                   *)
Begun(from, to, kind) == [from |-> from, to |-> to, kind |-> kind]

MulticastNext(p, script) ==
    \E i \in {Cardinality(Happened("multicast")) + 1} \cap DOMAIN script :
        /\ script[i].from = p
        /\ \E n \in {Cardinality(Places(p, "multicast")) + 1}, to \in {script[i].to} :
            /\ IF script[i].kind = "cbcast" THEN MulticastAtOnce(p, n, to)
                                           ELSE MulticastInOrder(p, n, to, script[i].kind)
            /\ lists' = lists \cup {[id |-> <<p, n>>, to |-> to]}

(* A script that fixes the multicasts of a model. The process p makes the   *)
(* next of them. p1 sends an ABCAST to p2 and a CBCAST to p3, and then p3   *)
(* sends an ABCAST to p2. So p2 may get the message of p3 before one of its *)
(* causes.                                                                  *)
Answered(p) ==
    MulticastNext(p, <<Begun(p1, {p2}, "abcast"), Begun(p1, {p3}, "cbcast"), Begun(p3, {p2}, "abcast")>>)

(* The second message of p3 may have been caused by its first, which goes   *)
(* to one member less; p1 and p2 get another one, too.                      *)
Crossed(p) ==
    MulticastNext(p, <<Begun(p1, {p1, p2}, "abcast"), Begun(p3, {p2}, "abcast"), Begun(p3, {p1, p2}, "abcast")>>)

(* A script that fixes the multicasts of a model. The process p makes the   *)
(* next of them. First p1 and then p2 sends a uniform ABCAST to p1, p2 and  *)
(* p3.                                                                      *)
TwoUniforms(p) ==
    MulticastNext(p, <<Begun(p1, {p1, p2, p3}, "uniform"), Begun(p2, {p1, p2, p3}, "uniform")>>)

(* A script that fixes the multicasts of a model. The process p makes the   *)
(* next of them. First p1 and then p2 sends one multicast to both of them.  *)
OneFromEach(p) == \E kind \in Kinds : MulticastNext(p, <<Begun(p1, {p1, p2}, kind), Begun(p2, {p1, p2}, kind)>>)

(* A script that fixes the multicasts of a model. The process p makes the   *)
(* next of them. First p1 and then p2 sends one ABCAST to p2 and p3, which  *)
(* survive a crash of p1.                                                   *)
ToTheYounger(p) == MulticastNext(p, <<Begun(p1, {p2, p3}, "abcast"), Begun(p2, {p2, p3}, "abcast")>>)

(* p1 crashes when it has delivered two messages. This step scripts the     *)
(* only crash of a model.                                                   *)
CrashOfFirst == crashed = {} /\ Cardinality(Places(p1, "deliver")) = 2 /\ Crash(p1)

(* p3 crashes when its second message has a number, and the other one of p1 *)
(* has none by then.                                                        *)
CrashOfOrderer ==
    /\ crashed = {} /\ Number(p3, <<p3, 2>>) > 0
    /\ Crash(p3)

(* p2 has heard of the first message, which is not for it, and makes a      *)
(* multicast that waits for it.  p3 knows the number of this one, and not   *)
(* that of the first; nor does p4, whose multicast comes last.              *)
Heard(p) ==
    MulticastNext(p, <<Begun(p1, {p1, p3}, "abcast"),  Begun(p1, {p2}, "cbcast"),
                       Begun(p2, {p1, p3}, "uniform"), Begun(p4, {p1, p3}, "uniform")>>)

(* When p1 has delivered all of them, p2 and then p1 crash.                 *)
CrashOfHearers ==
    /\ Cardinality(Places(p1, "deliver")) = 3
    /\ \E p \in {p1, p2} : (p = p1 => p2 \in crashed) /\ Crash(p)

NumberNotHeard ==
    LET begun == Cardinality(Happened("multicast"))
    IN  /\ Number(p3, <<p1, 1>>) = 0
        /\ begun < 3 => Places(p1, "deliver") = {}
        /\ begun > 2 => Places(p2, "deliver") # {}
        /\ begun > 3 => Number(p3, <<p2, 1>>) > 0 /\ Number(p1, <<p2, 1>>) > 0
        /\ Len(views) > 1 => crashed = {p1, p2} /\ p1 \in Members(views[2]) /\ net[p1][p3] = <<>>
        /\ \A p \in Process : known[p] > 1 => Len(views) = 3

FirstUnordered == \A p \in Process : Number(p, <<p1, 1>>) = 0

Next ==
    \/ /\ \/ Environment /\ UNCHANGED <<ordering, numbering>>
          \/ \E p \in Process : Reaction(p)
       /\ UNCHANGED lists
    \/ \E p \in Process : MulticastSome(p)

Spec == Init /\ [][Next]_all

(* A message with a number never waits for one without.                     *)
CausesNumberedInv ==
    \A p \in Process : \A m \in Queue(p) : Number(p, m.id) > 0 =>
        \A x \in Queue(p) : x.id \in {y.id : y \in m.time.after} => Number(p, x.id) > 0

(* The theorem of Abcast, for TLC.                                          *)
Service == INSTANCE ServiceMapping
ServiceProp == Service!Refines

(* The behaviors of this model are among those that the theorem is about.   *)
WithinSpecProp == AbcastSpec /\ lists = {} /\ [][lists' = WithHeld(lists, received')]_all

(* p knows numbers only of messages that it holds, so that knowledge is     *)
(* bounded as they are.                                                     *)
NumbersHeldInv ==
    \A p \in Process : \A held \in {{m.id : m \in received[p]}} :
        /\ {x.id : x \in proposals[p]} \subseteq held
        /\ {x[1] : x \in noted[p]} \subseteq held
        /\ released[p] \subseteq held

(* A message that is considered stable has been delivered by all its        *)
(* destinations that have not crashed.                                      *)
StabilityInv ==
    \A p \in Process \ crashed : \A m \in received[p] : Stable(p, m) =>
        \A q \in m.to : \E i \in Places(q, "deliver") : history[q][i].message = m.id

NothingStuckInv == DeliveredAtRest(LAMBDA p : Reaction(p) /\ UNCHANGED lists, lists)
=============================================================================
