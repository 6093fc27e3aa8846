----------------------------- MODULE VSProperties -----------------------------
(****************************************************************************)
(* The guarantees of virtual synchrony, one formula each. They depend only  *)
(* on histories, so no internal state of a protocol can make them true.     *)
(*                                                                          *)
(* A history is the sequence of events that one process saw. The histories  *)
(* of two processes are ordered only by the messages between them.          *)
(*                                                                          *)
(* Each formula is closed under prefixes: once false, it stays false as the *)
(* histories grow.  So it has a first event that breaks it, and the checker *)
(* of the same name in Python points to that event.  (Delivery Integrity is *)
(* the exception: a delivery may lack its multicast for a while only.  It   *)
(* has to hold at every moment, as it does as an invariant.)                *)
(*                                                                          *)
(* These are the histories of one group.  Where a process is in several,    *)
(* VSGroups projects what it saw onto each group, and the formulas speak of *)
(* the projection; those about messages alone speak of the whole as well.   *)
(*                                                                          *)
(* How to read `\A x \in {e} : F`: let x be e in F. TLC then evaluates e    *)
(* once, whereas it evaluates a LET definition again at each use.           *)
(*                                                                          *)
(* Source: Chockler, Keidar, Vitenberg, Group Communication Specifications, *)
(* ACM Computing Surveys 33(4), 2001, whose names are used; Birman and      *)
(* Joseph 1987, sections 2.4, 3.1 and 3.2.                                  *)
(* Python: src/vsync/check/guarantees/membership.py, multicasts.py,         *)
(* no_loss.py, order.py, total_order.py                                     *)
(****************************************************************************)
EXTENDS VSTypes

CONSTANT
    \* @type: Set(PROCESS);
    Process        \* those whose histories are checked

VARIABLE
    \* @type: PROCESS -> Seq($event);
    history        \* what each process saw, in its own order

(****************************************************************************)
(* Histories.  An event is a record with these fields, all of them always:  *)
(*   event      "install", "multicast", "deliver", "crash", "leave"; or     *)
(*              "state", the state that the process has for the group is    *)
(*              recorded; "safe", it is told that a message is stable;      *)
(*              "aside", an ABCAST to another group is delivered to it; or  *)
(*              "enter", it comes to a group (only for all groups together) *)
(*   view       the view it installs, or else the view in which it happens  *)
(*   message    the identifier of the message, or NoMessage                 *)
(*   past       for a multicast: the messages that may have caused it; for  *)
(*              "safe": the message, if the process has seen it             *)
(*   primitive  "cbcast", "abcast", "uniform" (the ABCAST that is ordered   *)
(*              also for those who crash) or "gbcast": how the message was  *)
(*              multicast                                                   *)
(*   sender     for a delivery: the process that is told to be its sender,  *)
(*              as a set, for it may not be told                            *)
(*              for an install: who is told to have come with the process   *)
(*   state      for "state": <<number of a view, state of the group in it>> *)
(****************************************************************************)
(* @typeAlias: event = {
       event: Str, view: $view, message: $messageId, past: Set($messageId),
       primitive: Str, sender: Set(PROCESS), state: <<Int, Str>>
   };                                                                       *)
\* @typeAlias: place = <<PROCESS, Int>>;
\* @typeAlias: eventPairs = Set(<<$place, $place>>);
\* @typeAlias: messagePairs = Set(<<$messageId, $messageId>>);
\* @typeAlias: departure = { process: PROCESS, from: Int, place: Int, delivered: Set($messageId) };
VSPropertiesAliases == TRUE

\* @type: <<Int, Str>>;
NoState == <<>>

\* @type: (Str, $view, $messageId, Set($messageId)) => $event;
Event(event, view, message, past) ==
    [event |-> event, view |-> view, message |-> message, past |-> past,
     primitive |-> "cbcast", sender |-> {}, state |-> NoState]

(* An event of another primitive than CBCAST.                               *)
\* @type: ($event, Str) => $event;
OfPrimitive(event, primitive) == [event EXCEPT !.primitive = primitive]

(* Both kinds of ABCAST.                                                    *)
Abcasts == {"abcast", "uniform"}

(* The view that p is in: NoView before its first, and when it has left.    *)
CurrentView(p) ==
    IF history[p] = <<>> THEN NoView
    ELSE LET last == history[p][Len(history[p])]
         IN  IF last.event = "leave" THEN NoView ELSE last.view

(* The events of a kind at p, as positions in its history.                  *)
Places(p, kind) == {i \in DOMAIN history[p] : history[p][i].event = kind}

(* Everything that happened, as pairs of process and position.              *)
\* @type: Str => Set(<<PROCESS, Int>>);
Happened(kind) == UNION {{p} \X Places(p, kind) : p \in Process}

\* @type: <<PROCESS, Int>> => $event;
At(e) == history[e[1]][e[2]]

(* The messages that p has multicast or delivered so far.                   *)
Seen(p) ==
    {history[p][i].message : i \in Places(p, "multicast") \cup Places(p, "deliver")}

(* The messages in S, and all that may have caused them: Lamport's "happened *)
(* before", between multicasts.                                             *)
WithCauses(S) ==
    S \cup UNION {At(e).past :
                e \in {f \in Happened("multicast") : At(f).message \in S}}

(* What may have caused a multicast that p makes now.                       *)
CausalPast(p) == UNION {WithCauses(S) : S \in {Seen(p)}}

(* The history of p, grown by one event.                                    *)
Installed(p, view) ==
    Append(history[p], Event("install", view, NoMessage, {}))
Multicasted(p, m) ==
    Append(history[p], Event("multicast", CurrentView(p), m, CausalPast(p)))
Delivered(p, m) ==
    Append(history[p], Event("deliver", CurrentView(p), m, {}))
Crashed(p) ==
    Append(history[p], Event("crash", CurrentView(p), NoMessage, {}))
Left(p) ==
    Append(history[p], Event("leave", CurrentView(p), NoMessage, {}))
MulticastedAs(p, m, primitive) ==
    Append(history[p],
        OfPrimitive(Event("multicast", CurrentView(p), m, CausalPast(p)), primitive))
DeliveredAs(p, m, primitive) ==
    Append(history[p],
        OfPrimitive(Event("deliver", CurrentView(p), m, {}), primitive))
DeliveredFrom(p, m, primitive, sender) ==
    Append(history[p],
        [OfPrimitive(Event("deliver", CurrentView(p), m, {}), primitive)
            EXCEPT !.sender = sender])
ToldSafe(p, m) ==
    Append(history[p], Event("safe", CurrentView(p), m, Seen(p) \cap {m}))
Stated(p, id, state) ==
    Append(history[p],
        [Event("state", CurrentView(p), NoMessage, {}) EXCEPT !.state = <<id, state>>])

(* The positions at which p is done with a view: it installs another,       *)
(* crashes, or leaves.                                                      *)
Ends(p) == Places(p, "install") \cup Places(p, "crash") \cup Places(p, "leave")

(* The positions between two others.                                        *)
Between(p, i, j) == (i + 1)..(j - 1)

(* The positions of two installs at p, one right after the other, of which  *)
(* the second ends the view of the first: p has not left between them.      *)
\* @type: PROCESS => Set(<<Int, Int>>);
Transitions(p) ==
    {<<i, j>> \in Places(p, "install") \X Places(p, "install") :
        /\ i < j
        /\ \A k \in Between(p, i, j) : history[p][k].event \notin {"install", "leave"}}

(* The messages that p delivered between its events i and j.                *)
DeliveredBetween(p, i, j) ==
    {history[p][k].message : k \in {k \in Places(p, "deliver") : i < k /\ k < j}}

(* The transitions of all processes: who went from which view to which, and *)
(* what it had delivered in the first.                                      *)
Moves ==
    UNION {{[process   |-> p,
             from      |-> history[p][t[1]].view,
             to        |-> history[p][t[2]].view,
             told      |-> history[p][t[2]].sender,
             delivered |-> DeliveredBetween(p, t[1], t[2])] : t \in Transitions(p)} :
           p \in Process}

(* What is equal for processes that make the same transition. The two sides *)
(* of a partition may give their views the same number; those are different *)
(* views.                                                                   *)
\* @type: ($view, $view) => <<Int, Set(PROCESS), Int, Set(PROCESS)>>;
Way(v, w) == <<v.id, Members(v), w.id, Members(w)>>

(* The views that have been installed by someone.                           *)
InstalledViews == {At(e).view : e \in Happened("install")}

(* The messages of all events of a kind; and each with the number of the    *)
(* view in which that happened.                                             *)
Messages(kind) == {At(e).message : e \in Happened(kind)}
MessagesInViews(kind) == {<<At(e).message, At(e).view.id>> : e \in Happened(kind)}

TypeOK ==
    \A p \in Process : \A i \in DOMAIN history[p] :
        /\ history[p][i].event \in
            {"install", "multicast", "deliver", "crash", "leave", "state", "safe",
             "aside", "enter"}
        /\ (history[p][i].message = NoMessage) <=>
            (history[p][i].event \in {"install", "crash", "leave", "state", "enter"})
        /\ history[p][i].primitive \in Abcasts \cup {"cbcast", "gbcast"}
        /\ (history[p][i].state = NoState) <=> (history[p][i].event # "state")

(****************************************************************************)
(* Membership                                                               *)
(****************************************************************************)

(* Self Inclusion.  A process is a member of each view that it installs.    *)
SelfInclusion ==
    \A p \in Process : \A i \in Places(p, "install") :
        p \in Members(history[p][i].view)

(* Local Monotonicity.  A process installs views in increasing order.       *)
LocalMonotonicity ==
    \A p \in Process : \A i, j \in Places(p, "install") :
        i < j => history[p][i].view.id < history[p][j].view.id

(* Initial View Event.  Every multicast and every delivery happens in some  *)
(* view.  (It holds for members; what a client that is not a member         *)
(* multicasts has no view of its own.)                                      *)
InitialViewEvent ==
    \A p \in Process : \A i \in Places(p, "multicast") \cup Places(p, "deliver") :
        history[p][i].view # NoView

(* There is one sequence of views: a number stands for one set of members,  *)
(* each view shares a member with the previous one, and no process skips a  *)
(* view that excludes it, because two components would then have existed at *)
(* once. (The total failure of a group takes the number of a view with no   *)
(* members.)                                                                *)
OneSequenceOfViews ==
    /\ \A v, w \in InstalledViews :
        /\ v.id = w.id => Members(v) = Members(w)
        /\ w.id = v.id + 1 => Members(v) \cap Members(w) # {}
    /\ \A passed \in {{<<m.process, m.from.id, m.to.id>> : m \in Moves}} :
        \A v \in InstalledViews : \A c \in passed :
            c[2] < v.id /\ v.id < c[3] => c[1] \in Members(v)

(* p, a member of view v and of the next view w, continues from v to w or   *)
(* beyond, or may still do so as far as its history goes: it has not        *)
(* crashed before that, nor left v, nor entered w as a new member.          *)
\* @type: (PROCESS, $view, $view) => Bool;
GoesOn(p, v, w) ==
    \A ends \in {Places(p, "crash")
                    \cup {i \in Places(p, "leave")   : history[p][i].view.id = v.id}
                    \cup {i \in Places(p, "install") : history[p][i].view.id >= w.id}} :
        ends = {} \/ \E t \in Transitions(p) : t[2] \in ends /\ \A i \in ends : t[2] <= i

(* Some process continues from each view to the next. (A transition that is *)
(* still in progress when a history ends is not a violation.)               *)
SomebodyGoesOn ==
    \A v, w \in InstalledViews :
        w.id = v.id + 1 =>
            \E p \in Members(v) \cap Members(w) : p \notin Process \/ GoesOn(p, v, w)

(* Primary Component Membership.  There is one sequence of views, and from  *)
(* each somebody goes to the next.  (Chockler, Keidar, Vitenberg 2001,      *)
(* section 3.  The protocols of the sites are asked for the first half: a   *)
(* site that joins may survive the others before they have installed its    *)
(* first view.  So it takes part only when one of them has told it the      *)
(* directory, and a process when one has welcomed it: Groups.)              *)
PrimaryComponentMembership == OneSequenceOfViews /\ SomebodyGoesOn

(* Which process installed which view without coming from another.          *)
Entries ==
    UNION {{<<p, history[p][i].view.id>> :
                i \in Places(p, "install") \ {t[2] : t \in Transitions(p)}} : p \in Process}

(* Agreement on Successors.  Processes that leave one view for another      *)
(* leave it for the same one; and when some go from one view to another,    *)
(* then no member of the first enters the second as if it were new.         *)
AgreementOnSuccessors ==
    /\ \A s, t \in Moves : s.from.id = t.from.id => s.to.id = t.to.id
    /\ \A entries \in {Entries} : \A m \in {<<m.from, m.to.id>> : m \in Moves} :
        \A e \in entries : e[2] = m[2] => e[1] \notin Members(m[1])

(* Rank Agreement.  All who install a view see its members in the same      *)
(* order, so that an index into the list is a rank on which all agree.      *)
(* (Birman and Joseph 1987, section 3.2.)                                   *)
RankAgreement ==
    \A v, w \in InstalledViews :
        v.id = w.id /\ Members(v) = Members(w) => v.members = w.members

(* Rank by Age. Older members come before younger ones: from one view to    *)
(* the next, those that stay keep their order, and new members come after   *)
(* them. (Birman and Joseph 1987, section 3.2.)                             *)
RankByAge ==
    \A v, w \in InstalledViews : w.id = v.id + 1 => AgeOrdered(v, w)

(* State at Join. All recorded states of the group for one view are equal:  *)
(* those that the old members had when they installed it, and those that    *)
(* the joiners were given. (Birman and Joseph 1987, section 3.2. It says    *)
(* nothing about a view for which only one state is recorded.)              *)
StateAtJoin ==
    \A e, f \in Happened("state") :
        At(e).state[1] = At(f).state[1] => At(e).state = At(f).state

(****************************************************************************)
(* Multicast                                                                *)
(****************************************************************************)

(* Delivery Integrity.  What is delivered was multicast before.             *)
DeliveryIntegrity ==
    Messages("deliver") \subseteq Messages("multicast")

(* No Duplication.  A message is multicast once, and delivered at most once *)
(* by each process: there are as many messages as events.                   *)
NoDuplication ==
    /\ Cardinality(Messages("multicast")) = Cardinality(Happened("multicast"))
    /\ \A p \in Process :
            Cardinality({history[p][i].message : i \in Places(p, "deliver")})
                = Cardinality(Places(p, "deliver"))

(* Sender Integrity. The sender that is reported with a message is the      *)
(* process that multicast it: a sender cannot be forged. (Birman and Joseph *)
(* 1987, section 4. It says nothing if no sender is reported.)              *)
SenderIntegrity ==
    \A d \in Happened("deliver"), m \in Happened("multicast") :
        At(d).message = At(m).message => At(d).sender \subseteq {m[1]}

(* Sending View Delivery.  A message is delivered in the view in which it   *)
(* was multicast.  (It holds for members; a client has no sending view.)    *)
SendingViewDelivery ==
    \A d \in MessagesInViews("deliver"), m \in MessagesInViews("multicast") :
        d[1] = m[1] => d[2] = m[2]

(* Same View Delivery. All processes that deliver a message deliver it in   *)
(* the same view.                                                           *)
SameViewDelivery ==
    Cardinality(MessagesInViews("deliver")) = Cardinality(Messages("deliver"))

(* Virtual Synchrony.  Processes that go together from one view to the next *)
(* have delivered the same messages in the first.                           *)
VirtualSynchrony ==
    \A s, t \in Moves :
        s.delivered = t.delivered \/ Way(s.from, s.to) # Way(t.from, t.to)

(* Transitional Set.  When p goes from one view to another, then each       *)
(* member of the first that goes to the second came from the first too: so  *)
(* the members that two successive views share are the transitional set,    *)
(* and no process needs to be told it.  (A lemma here; where components may *)
(* part and merge, it is a guarantee of its own.)                           *)
(* There, a process is told the set, and it has to be right. If it is not   *)
(* told, nothing is said of one that comes from a view between the two,     *)
(* without it.                                                              *)
TransitionalSet ==
    \A s, t \in Moves :
        s.to.id = t.to.id =>
            IF s.told # {} THEN (t.process \in s.told) <=> (s.from.id = t.from.id)
            ELSE \/ t.process \in Members(s.from) => s.from.id = t.from.id
                 \/ s.from.id < t.from.id /\ t.from.id < t.to.id /\ s.process \notin Members(t.from)

(* Clean Failure.  What a member multicast is not delivered in a later view *)
(* that has excluded it: once a process has been seen to fail, nothing more *)
(* is heard from it.  (Birman and Joseph 1987, section 2.4.  It says nothing *)
(* of a client, which no view ever had or excluded.)                        *)
CleanFailure ==
    \A m \in Happened("multicast"), d \in Happened("deliver") :
        /\ At(m).message = At(d).message
        /\ At(m).view # NoView
        /\ At(m).view.id < At(d).view.id
        => m[1] \in Members(At(d).view)

(* Which process continued from which view or left the group, at which      *)
(* position of its history, and what it had delivered by then. A crash is   *)
(* not a departure.                                                         *)
\* @type: Set($departure);
Departures ==
    UNION {{[process   |-> p,
             from      |-> d[1],
             place     |-> d[2],
             delivered |-> DeliveredBetween(p, 0, d[2])] :
                d \in {<<history[p][t[1]].view.id, t[2]>> : t \in Transitions(p)}
                    \cup {<<history[p][k].view.id, k>> : k \in Places(p, "leave")}} :
           p \in Process}

(* At each of these departures from a view, the process has delivered the    *)
(* message.                                                                  *)
\* @type: (Set($departure), $messageId, $view) => Bool;
AllHave(departures, message, view) ==
    \A d \in departures :
        d.from = view.id /\ d.process \in Members(view) => message \in d.delivered

(* The messages of these events, each with the view in which that happened. *)
WithViews(events) == {<<At(e).message, At(e).view>> : e \in events}

(* Atomicity. A process delivers its own multicasts of a view before it     *)
(* continues or leaves, and so, by Virtual Synchrony, do all processes that *)
(* continue with it. Only a crash can lose a message. (Birman and Joseph    *)
(* 1987, section 3.1.)                                                      *)
Atomicity ==
    \A departures \in {Departures} : \A m \in Happened("multicast") :
        At(m).view # NoView =>
            \A d \in departures :
                d.process = m[1] /\ d.from = At(m).view.id /\ m[2] < d.place
                    => At(m).message \in d.delivered

(* Uniform Agreement. If any process has delivered a uniform ABCAST, even   *)
(* one that then crashed, all members of that view deliver it before they   *)
(* continue or leave. (Chockler, Keidar, Vitenberg 2001, section 5.)        *)
UniformAgreement ==
    \A departures \in {Departures} :
        \A d \in WithViews({e \in Happened("deliver") : At(e).primitive = "uniform"}) :
            AllHave(departures, d[1], d[2])

(* The members of the view in which this message was multicast or delivered *)
(* that have crashed without it.                                            *)
CrashedWithout(message, view) ==
    {p \in Members(view) : \E k \in Places(p, "crash") : message \notin DeliveredBetween(p, 0, k)}

(* The members of the view of an event that were in all views that its      *)
(* process has installed since the given one.                               *)
\* @type: ($place, $view) => Set(PROCESS);
Remaining(e, view) ==
    LET since == {k \in Places(e[1], "install") : k < e[2] /\ history[e[1]][k].view.id > view.id}
    IN  {p \in Members(At(e).view) : \A k \in since : p \in Members(history[e[1]][k].view)}

(* Safe Indication. When a process has been told that a message is stable,  *)
(* all members of the view in which it was multicast or delivered deliver   *)
(* it before they continue. A crash excuses a member only if the process    *)
(* had installed a view without that member before it was told. A process   *)
(* that is in no view is told this only of messages that it has multicast   *)
(* or delivered. (Histories cannot show who had delivered the message at    *)
(* that moment, so the formula asks only who will. Stability concerns       *)
(* members: a process that is addressed by name, and not as a member, does  *)
(* not count.)                                                              *)
SafeIndication ==
    /\ \A s \in Happened("safe") : At(s).view = NoView => At(s).past # {}
    /\ \A s \in Happened("safe") :
        \A m \in WithViews({e \in Happened("multicast") \cup Happened("deliver") :
                                At(e).message = At(s).message}) :
            CrashedWithout(m[1], m[2]) \cap Remaining(s, m[2]) = {}
    /\ \A departures \in {Departures} : \A told \in {Messages("safe")} :
        \A m \in WithViews({e \in Happened("multicast") \cup Happened("deliver") :
                                At(e).message \in told}) :
            AllHave(departures, m[1], m[2])

(****************************************************************************)
(* Order. "Reliable" means without gaps: besides keeping the order among    *)
(* the delivered messages, no process leaves a view having skipped a        *)
(* message that precedes one that it delivered.                             *)
(*                                                                          *)
(* An order is a set of pairs of multicasts, of which the first precedes    *)
(* the second.                                                              *)
(****************************************************************************)

(* The order in which each sender multicast.                                *)
Sent ==
    {<<e, f>> \in Happened("multicast") \X Happened("multicast") :
        e[1] = f[1] /\ e[2] < f[2]}

(* The order of causality: the first may have caused the second.            *)
Caused ==
    {<<e, f>> \in Happened("multicast") \X Happened("multicast") :
        At(e).message \in At(f).past}

(* The pairs that have the same primitive: each primitive is ordered within *)
(* itself, and GBCASTs with respect to all. (Birman and Joseph 1987,        *)
(* section 3.1.)                                                            *)
\* @type: $eventPairs => $eventPairs;
OfOnePrimitive(order) ==
    {c \in order : \E kinds \in {{At(c[1]).primitive, At(c[2]).primitive}} :
        kinds = {"cbcast"} \/ kinds \subseteq Abcasts \/ "gbcast" \in kinds}

\* @type: $eventPairs => $eventPairs;
WithinOneView(order) ==
    {c \in order : At(c[1]).view.id = At(c[2]).view.id}

(* The same as pairs of messages.                                           *)
\* @type: $eventPairs => $messagePairs;
OfMessages(order) ==
    {c \in {<<At(d[1]).message, At(d[2]).message>> : d \in order} : c[1] # c[2]}

(* If a process delivers one message at i and then another at j, the second *)
(* does not precede the first.                                              *)
\* @type: $messagePairs => Bool;
DeliveredInOrder(pairs) ==
    \A p \in Process : \A i, j \in Places(p, "deliver") :
        i < j => <<history[p][j].message, history[p][i].message>> \notin pairs

(* A process that has finished a view has delivered, with each message,     *)
(* those that precede it and were multicast in the same view. This does not *)
(* apply to messages of a view that it was not in, or in which it left the  *)
(* group.                                                                   *)
\* @type: $eventPairs => Bool;
NothingSkipped(order) ==
    \A skipped \in {{<<At(c[1]).view.id, At(c[1]).message, At(c[2]).message>> :
                        c \in WithinOneView(order)}} :
    \A p \in Process : \A k \in Ends(p) :
        \A delivered \in {DeliveredBetween(p, 0, k)} :
        \A been \in {{history[p][i].view.id : i \in {i \in Places(p, "install") :
                        i < k /\ \A j \in Places(p, "leave") : j < i \/ k <= j}}} :
            \A c \in skipped : c[1] \in been /\ c[3] \in delivered => c[2] \in delivered

(* FIFO.  CBCASTs of one sender are delivered in the order in which it      *)
(* multicast them, and so are its ABCASTs.                                  *)
FIFO == \A pairs \in {OfMessages(OfOnePrimitive(Sent))} : DeliveredInOrder(pairs)

(* Reliable FIFO. A process that delivers a message also delivers what the  *)
(* sender multicast before it in the same view.                             *)
ReliableFIFO == NothingSkipped(Sent)

(* Causal.  CBCASTs are delivered in an order in which a cause comes before *)
(* what it may have caused, and so are ABCASTs.                             *)
Causal == \A pairs \in {OfMessages(OfOnePrimitive(Caused))} : DeliveredInOrder(pairs)

(* Causal Across Primitives. Causal order also holds between CBCASTs and    *)
(* ABCASTs. (Birman and Joseph let a CBCAST overtake an ABCAST, so this is  *)
(* checked only where it is promised, as it is here.)                       *)
CausalAcrossPrimitives == \A pairs \in {OfMessages(Caused)} : DeliveredInOrder(pairs)

(* Reliable Causal. A process that delivers a message also delivers its     *)
(* causes of the same view.                                                 *)
ReliableCausal == NothingSkipped(Caused)

(****************************************************************************)
(* Total order: ABCAST, its uniform variant, and GBCAST.                    *)
(****************************************************************************)

(* The deliveries of such primitives at p, as positions; to whichever       *)
(* group.                                                                   *)
PlacesOf(p, primitives) ==
    {i \in Places(p, "deliver") \cup Places(p, "aside") :
        history[p][i].primitive \in primitives}

(* The order in which p delivered their messages between its events i and   *)
(* j, as pairs of messages of which it delivered the first before the second. *)
\* @type: (PROCESS, Int, Int, Set(Str)) => $messagePairs;
DeliveryOrder(p, i, j, primitives) ==
    UNION {{<<history[p][c[1]].message, history[p][c[2]].message>> :
                c \in {c \in places \X places :
                    c[1] < c[2] /\ history[p][c[1]].message # history[p][c[2]].message}} :
           places \in {{k \in PlacesOf(p, primitives) : i < k /\ k < j}}}

(* What p delivered right after what of such primitives before its event j, *)
(* and after its event i.                                                   *)
\* @type: (PROCESS, Int, Int, Set(Str)) => $messagePairs;
Successive(p, i, j, primitives) ==
    LET asked(e) == e.event \in {"deliver", "aside"} /\ e.primitive \in primitives
    IN  UNION {{<<s[k].message, s[k + 1].message>> :
                    k \in {k \in 1..(Len(s) - 1) : s[k].message # s[k + 1].message}} :
               s \in {SelectSeq(SubSeq(history[p], i + 1, j - 1), asked)}}

(* The transitions of all processes, with the order in which they delivered *)
(* ABCASTs in the view that they went from.                                 *)
OrderedMoves ==
    UNION {{[way   |-> Way(history[p][t[1]].view, history[p][t[2]].view),
             order |-> Successive(p, t[1], t[2], Abcasts)] : t \in Transitions(p)} :
           p \in Process}

(* The order without its minimal elements.                                  *)
\* @type: Set(<<a, a>>) => Set(<<a, a>>);
Shorter(order) ==
    UNION {{c \in order : c[1] \in later} : later \in {{c[2] : c \in order}}}

(* An operator that shortens an order, applied again and again, unless      *)
(* nothing is left or nothing changes.                                      *)
Twice(Op(_), order) ==
    UNION {IF once \in {{}, order} THEN once ELSE Op(once) : once \in {Op(order)}}
Often(Op(_), order) ==
    LET twice(o) == Twice(Op, o)
        fourTimes(o) == Twice(twice, o)
        eightTimes(o) == Twice(fourTimes, o)
    IN  Twice(eightTimes, order)

(* The order has no cycle: nothing is left when it is shortened as often as *)
(* it can be long, here up to 65,536 messages.                              *)
WithoutCircle(order) ==
    LET by16(o) == Often(Shorter, o)
        by256(o) == Often(by16, o)
        by4096(o) == Often(by256, o)
    IN  Often(by4096, order) = {}

(* Weak Total Order. Processes that continue together from one view to the  *)
(* next have delivered the ABCASTs of the first view, to whichever groups,  *)
(* in one order: the union of their delivery orders has no cycle. (It says  *)
(* nothing about processes that crash, are excluded, or are in no view.)    *)
WeakTotalOrder ==
    \A moves \in {OrderedMoves} : \A ends \in {t.way : t \in moves} :
        \A order \in {UNION {t.order : t \in {t \in moves : t.way = ends}}} :
            WithoutCircle(order)

(* ABCAST Order. There is one order of all ABCASTs, to whichever groups and *)
(* processes: the union of the delivery orders of all processes, each up to *)
(* the last time that it continued from one view of a group to the next,    *)
(* has no cycle. (Weak Total Order says this of each group alone. This      *)
(* formula is about all groups together, where "enter" stands for the       *)
(* install by which a process enters a group. Birman and Joseph 1987,       *)
(* section 3.1.)                                                            *)
ABCASTOrder ==
    \A order \in {UNION {UNION {Successive(p, 0, k, Abcasts) :
                                k \in {k \in Places(p, "install") :
                                            \A j \in Places(p, "install") : j <= k}} :
                            p \in Process}} :
        WithoutCircle(order)

(* Strong Total Order. All processes, including those that crash or are     *)
(* excluded, deliver uniform ABCASTs to whichever groups in one order: the  *)
(* union of their delivery orders has no cycle.                             *)
StrongTotalOrder ==
    \A order \in {UNION {Successive(p, 0, Len(history[p]) + 1, {"uniform"}) : p \in Process}} :
        WithoutCircle(order)

(* What p delivered before its event i in the same view.                    *)
EarlierInView(p, i, primitives) ==
    {history[p][k].message :
        k \in {k \in Places(p, "deliver") :
            /\ k < i
            /\ history[p][k].view.id = history[p][i].view.id
            /\ history[p][k].primitive \in primitives}}

(* Each delivery of such a primitive, with what came before it in its view. *)
WithEarlier(primitive, primitives) ==
    UNION {{[message |-> history[p][i].message,
             view    |-> history[p][i].view.id,
             earlier |-> EarlierInView(p, i, primitives)] :
                i \in {i \in Places(p, "deliver") : history[p][i].primitive = primitive}} :
           p \in Process}

(* Reliable Total Order. There is one order of the uniform ABCASTs of a     *)
(* view, and each process delivers a prefix of it, even if it crashes.      *)
(* (This concerns the messages of one view of one group; across groups, see *)
(* Strong Total Order.)                                                     *)
ReliableTotalOrder ==
    \A deliveries \in {WithEarlier("uniform", {"uniform"})} :
        \A d, e \in deliveries :
            /\ d.view = e.view
            /\ d.message = e.message \/ Cardinality(d.earlier) = Cardinality(e.earlier)
            => d = e

(* GBCAST Order. A GBCAST has the same position among the events of its     *)
(* group everywhere: all processes that deliver it do so in the same view,  *)
(* and after the same multicasts of that view. (Birman and Joseph 1987,     *)
(* section 3.1.)                                                            *)
GBCASTOrder ==
    \A deliveries \in {WithEarlier("gbcast", Abcasts \cup {"cbcast", "gbcast"})} :
        \A d, e \in deliveries :
            d.message = e.message => d.view = e.view /\ d.earlier = e.earlier

=============================================================================
