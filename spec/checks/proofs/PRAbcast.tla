------------------------------ MODULE PRAbcast -------------------------------
(****************************************************************************)
(* The transition system `total_order` of src/vsync/modelcheck/proofs,      *)
(* which proves total order (VSProperties!WeakTotalOrder): there is one     *)
(* order of the ABCASTs of all views, in which each process has delivered   *)
(* those of the views that it has left; and all processes, even crashed or  *)
(* excluded ones, deliver the uniform ABCASTs in one order; what one of     *)
(* them delivers, all do that continue. It is a projection of               *)
(* PRMulticasts. It leaves out: the packets that note and release a         *)
(* uniform message (it may be delivered once it is released). Written by    *)
(* `vsync dev prove --write`.                                               *)
(****************************************************************************)
CONSTANTS
    ProcessSort,
    ViewSort,
    MessageSort,
    NumberSort,
    view_one,             \* the number of the first view
    zero,                 \* the number from which all clocks start
    before(_, _),         \* the first of the two view numbers is smaller
    number_before(_, _),  \* the first number is smaller
    tie_before(_, _),     \* with equal numbers or clocks, the first message comes first
    member(_, _),         \* the process is a member of the view
    senior(_, _),         \* the process is a member of some earlier view
    listed(_, _, _),      \* the view, as the first process is told of it, has the second
    to(_, _),             \* the process is a destination of the message
    ordered(_),           \* the message is an ABCAST
    uniform(_),           \* the message is a uniform ABCAST
    past(_, _),           \* the second message is in the causal past of the first
    after(_, _, _),       \* the first message has to wait for the second at the process
    along(_, _),          \* the packet of the first message has the second: itself, or piggybacked
    along_numbered(_, _), \* that packet has a copy of the second message with its number
    tells(_, _),          \* that packet has the number of the second message, in a copy or in `after`
    view(_),              \* the view in which the message is multicast
    sender(_),            \* the process that multicasts it
    stamp(_),             \* the clock of its sender then
    number(_),            \* the number that its sender gives it
    proposal(_, _)        \* the number that the process proposes for it

VARIABLES
    crashed,        \* the process has crashed
    known,          \* it has been told of this view, or of a later one
    at,             \* this is its current view
    left,           \* it has installed a later view
    sent,           \* the message has been multicast
    received,       \* the process holds the message
    carried,        \* its Flush for this view carried the message
    flushes,        \* it has had Flush for this view from the second process, which may be itself
    confirmed,      \* it has sent Ready for this view
    readies,        \* it has had Ready for this view from the second process, which may be itself
    delivered,      \* it has delivered the message
    got,            \* it holds the message, or has held it
    had,            \* it got the message before it was told of this view
    complete,       \* all members that continue into this view have sent Ready
    staying,        \* it is a member of this view, and continues into a complete later one
    settled,        \* it had got the message when the flush of its view was complete
    first,          \* it has delivered the first message, and later the second
    seen,           \* the message is in the causal past of the process
    context,        \* the next multicast of the first process has to wait for the message at the second
    able,           \* the message and its causes for the process are settled there
    clock,          \* its clock shows this number, or a greater one
    proposed,       \* it has proposed a number for the message
    numbered,       \* the sender has given the message its number
    copy,           \* the process holds a copy of the message with its number
    knows,          \* it knows the number of the message, from a copy or from the `after` of another
    learned,        \* it knows the number, or has known it
    carried_copy,   \* its Flush for this view carried a copy of the message with its number
    carried_number, \* its Flush for this view carried the number of the message
    noted,          \* it has noted the number of the uniform message
    released,       \* the sender has released the uniform message
    early,          \* the process has delivered the ABCAST by its number, outside a flush
    kept,           \* the number of the message survives the flush of its view
    prior           \* the first ABCAST comes before the second in the final order of their view

variables == <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, context, able, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number, noted, released, early, kept, prior>>

(* The axioms about the constant relations.                                 *)
Axioms ==
    /\ \* view numbers are in order
       ((\A i \in ViewSort : ~ (before(i, i))) /\ (\A i \in ViewSort, j \in ViewSort, k \in ViewSort : ((before(i, j) /\ before(j, k)) => before(i, k))) /\ (\A i \in ViewSort, j \in ViewSort : (before(i, j) \/ before(j, i) \/ i = j)))
    /\ \* one view number is the first
       (\A k \in ViewSort : (k = view_one \/ before(view_one, k)))
    /\ \* numbers are in order
       ((\A i \in NumberSort : ~ (number_before(i, i))) /\ (\A i \in NumberSort, j \in NumberSort, k \in NumberSort : ((number_before(i, j) /\ number_before(j, k)) => number_before(i, k))) /\ (\A i \in NumberSort, j \in NumberSort : (number_before(i, j) \/ number_before(j, i) \/ i = j)))
    /\ \* zero is the smallest number
       (\A n \in NumberSort : ~ (number_before(n, zero)))
    /\ \* messages with equal numbers are in order
       ((\A i \in MessageSort : ~ (tie_before(i, i))) /\ (\A i \in MessageSort, j \in MessageSort, k \in MessageSort : ((tie_before(i, j) /\ tie_before(j, k)) => tie_before(i, k))) /\ (\A i \in MessageSort, j \in MessageSort : (tie_before(i, j) \/ tie_before(j, i) \/ i = j)))

(* all processes are told of the same members for a view (proved by site_views) *)
SameViewsInv ==
    (\A p \in ProcessSort, k \in ViewSort, q \in ProcessSort : (listed(p, k, q) <=> member(k, q)))

(* a member of a view is senior in all later ones (proved by site_views) *)
SeniorityInv ==
    (\A j \in ViewSort, k \in ViewSort, p \in ProcessSort : (((member(j, p) \/ senior(j, p)) /\ before(j, k)) => senior(k, p)))

(* a process that a view has excluded is in no later view (proved by site_views) *)
NobodyReturnsInv ==
    (\A j \in ViewSort, k \in ViewSort, p \in ProcessSort : ((senior(j, p) /\ before(j, k) /\ member(k, p)) => member(j, p)))

(* nobody is senior in the first view (proved by site_views) *)
NobodyBeforeInv ==
    (\A p \in ProcessSort : ~ (senior(view_one, p)))

(* a process is told of views in order while it is a member, and installs them in order (proved by flush) *)
ToldInOrderInv ==
    ((\A p \in ProcessSort, j \in ViewSort, k \in ViewSort : ((<<p, k>> \in known /\ before(j, k)) => <<p, j>> \in known)) /\ (\A p \in ProcessSort, k \in ViewSort : ((<<p, k>> \in known /\ senior(k, p)) => member(k, p))) /\ (\A p \in ProcessSort, k \in ViewSort : (<<p, k>> \in at => (member(k, p) /\ <<p, k>> \in known))) /\ (\A p \in ProcessSort, j \in ViewSort, k \in ViewSort : (<<p, k>> \in at => (<<p, j>> \in left <=> before(j, k)))) /\ (\A p \in ProcessSort, j \in ViewSort, k \in ViewSort : ((<<p, k>> \in left /\ before(j, k)) => <<p, j>> \in left)))

(* a message is multicast by a member of its view to members of it, and only then can a process get it (proved by flush) *)
SentInViewInv ==
    ((\A m \in MessageSort : (m \in sent => (member(view(m), sender(m)) /\ <<sender(m), view(m)>> \in known))) /\ (\A m \in MessageSort, p \in ProcessSort : ((m \in sent /\ to(m, p)) => member(view(m), p))) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in got => m \in sent)))

(* only a destination delivers a message, after it has got it and installed its view (proved by flush) *)
DeliveredInViewInv ==
    (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in delivered => (to(m, p) /\ <<p, m>> \in got /\ (<<p, view(m)>> \in at \/ <<p, view(m)>> \in left))))

(* the messages that a process holds, has sent or had before a view are among those that it has got (proved by flush) *)
MessagesTracedInv ==
    ((\A p \in ProcessSort, x \in MessageSort : (<<p, x>> \in received => (<<p, x>> \in got /\ ~ (<<p, view(x)>> \in left)))) /\ (\A p \in ProcessSort, k \in ViewSort, x \in MessageSort : (<<p, k, x>> \in had => <<p, x>> \in got)) /\ (\A p \in ProcessSort, k \in ViewSort, x \in MessageSort : ((<<p, x>> \in got /\ ~ (<<p, k>> \in known)) => <<p, k, x>> \in had)) /\ (\A m \in MessageSort, x \in MessageSort : ((m \in sent /\ along(m, x)) => (<<sender(m), x>> \in got /\ view(x) = view(m)))) /\ (\A p \in ProcessSort, k \in ViewSort, x \in MessageSort : (<<p, k, x>> \in carried => (<<p, x>> \in got /\ <<p, p, k>> \in flushes /\ before(view(x), k)))))

(* a process keeps the messages that it has got until they are stable or it leaves their view (proved by flush) *)
MessagesRetainedInv ==
    (\A p \in ProcessSort, x \in MessageSort : (<<p, x>> \in got => (<<p, x>> \in received \/ <<p, view(x)>> \in left \/ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)))))

(* continuing members exchange Flush when told of a view, and send Ready when they have it from all (proved by flush) *)
MarksInv ==
    ((\A p \in ProcessSort, q \in ProcessSort, k \in ViewSort : (<<p, q, k>> \in flushes => (<<q, k>> \in known /\ (member(k, q) /\ senior(k, q)) /\ (member(k, p) /\ senior(k, p))))) /\ (\A p \in ProcessSort, k \in ViewSort : (<<p, k>> \in confirmed => (<<p, k>> \in known /\ (member(k, p) /\ senior(k, p))))) /\ (\A p \in ProcessSort, q \in ProcessSort, k \in ViewSort : ((<<p, k>> \in confirmed /\ (member(k, q) /\ senior(k, q))) => <<p, q, k>> \in flushes)) /\ (\A p \in ProcessSort, q \in ProcessSort, k \in ViewSort : (<<p, q, k>> \in readies => <<q, k>> \in confirmed)))

(* a view is complete if and only if all continuing members have sent Ready (proved by flush) *)
CompleteInv ==
    (\A k \in ViewSort : ((\A q \in ProcessSort : ((member(k, q) /\ senior(k, q)) => <<q, k>> \in confirmed)) <=> k \in complete))

(* a member of a view that is also a member of a later, complete one is staying (proved by flush) *)
StayingIfCompleteInv ==
    (\A p \in ProcessSort, j \in ViewSort, k \in ViewSort : ((k \in complete /\ before(j, k) /\ member(j, p) /\ member(k, p)) => <<p, j>> \in staying))

(* a staying member has been told of a later view (proved by flush) *)
StayingIsBlockedInv ==
    (\A p \in ProcessSort, j \in ViewSort : (<<p, j>> \in staying => (\E k \in ViewSort : (before(j, k) /\ <<p, k>> \in known))))

(* a staying member gets no further message for itself of that view (proved by flush) *)
NothingNewInv ==
    ((\A p \in ProcessSort, x \in MessageSort : ((<<p, view(x)>> \in staying /\ to(x, p) /\ <<p, x>> \in got) => <<p, x>> \in settled)) /\ (\A p \in ProcessSort, x \in MessageSort : (<<p, x>> \in settled => (<<p, view(x)>> \in staying /\ <<p, x>> \in got))))

(* a member leaves a view only when it is staying (proved by flush) *)
LeftWhenStayingInv ==
    (\A p \in ProcessSort, j \in ViewSort : ((<<p, j>> \in left /\ member(j, p)) => <<p, j>> \in staying))

(* a causal past includes that of each message in it, has no cycle, and has no message of a later view (proved by causal_order) *)
PastInv ==
    ((\A m \in MessageSort, x \in MessageSort : ((m \in sent /\ past(m, x)) => (x \in sent /\ x # m /\ ~ (before(view(m), view(x)))))) /\ (\A m \in MessageSort, x \in MessageSort, y \in MessageSort : ((m \in sent /\ past(m, x) /\ past(x, y)) => past(m, y))) /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in seen /\ past(m, x)) => <<p, x>> \in seen)))

(* processes and messages wait only for causes of their view, and only at the destinations of these (proved by causal_order) *)
WaitsForItsPastInv ==
    ((\A p \in ProcessSort, y \in MessageSort, q \in ProcessSort : (<<p, y, q>> \in context => (<<p, y>> \in seen /\ to(y, q) /\ <<p, view(y)>> \in at))) /\ (\A m \in MessageSort, y \in MessageSort, q \in ProcessSort : ((m \in sent /\ after(m, y, q)) => ((past(m, y) /\ view(y) = view(m)) /\ to(y, q)))))

(* a process delivers a message once, and neither before a cause of it nor before a message of an earlier view (proved by causal_order) *)
InOrderInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : (<<p, m, x>> \in first => (<<p, m>> \in delivered /\ <<p, x>> \in delivered /\ m # x /\ ~ (past(m, x)) /\ ~ (before(view(x), view(m))))))

(* a process that has delivered what a message waits for has delivered all its causes for the process (proved by causal_order) *)
WaitsSufficeInv ==
    (\A p \in ProcessSort, m \in MessageSort : ((m \in sent /\ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))) => (\A x \in MessageSort : (((past(m, x) /\ view(x) = view(m)) /\ to(x, p)) => <<p, x>> \in delivered))))

(* a member is able to deliver only messages for it that are settled, with their causes for it (proved by virtual_synchrony) *)
AbleInv ==
    ((\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in able => (to(m, p) /\ <<p, m>> \in settled))) /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in able /\ (past(m, x) /\ view(x) = view(m)) /\ to(x, p)) => <<p, x>> \in able)))

(* a staying member is able to deliver a message for it that it has got with all its causes for it (proved by virtual_synchrony) *)
AbleIfAllGotInv ==
    (\A p \in ProcessSort, m \in MessageSort : ((<<p, view(m)>> \in staying /\ to(m, p) /\ <<p, m>> \in got /\ (\A x \in MessageSort : (((past(m, x) /\ view(x) = view(m)) /\ to(x, p)) => <<p, x>> \in got))) => <<p, m>> \in able))

(* an undelivered message that a member is able to deliver is, or has as a cause, one that waits for nothing (proved by virtual_synchrony) *)
SomethingIsNextInv ==
    (\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in able /\ ~ (<<p, m>> \in delivered)) => (\E x \in MessageSort : ((x = m \/ (past(m, x) /\ view(x) = view(m))) /\ <<p, x>> \in able /\ ~ (<<p, x>> \in delivered) /\ (\A x1 \in MessageSort : (((past(x, x1) /\ view(x1) = view(x)) /\ to(x1, p)) => <<p, x1>> \in delivered))))))

(* a member that has left a view has delivered all of it that it was able to (proved by virtual_synchrony) *)
DrainedInv ==
    (\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in able /\ <<p, view(m)>> \in left) => <<p, m>> \in delivered))

(* what a staying member has delivered in its view, each destination delivers before it leaves that view (proved by virtual_synchrony) *)
StayingIsFollowedInv ==
    (\A p \in ProcessSort, q \in ProcessSort, m \in MessageSort : ((<<p, m>> \in delivered /\ <<p, view(m)>> \in staying /\ <<p, view(m)>> \in at /\ to(m, q) /\ <<q, view(m)>> \in left) => <<q, m>> \in delivered))

(* two processes that have left a view have delivered the same messages of it, among those addressed to both (proved by virtual_synchrony) *)
VirtualSynchronyInv ==
    (\A p \in ProcessSort, q \in ProcessSort, m \in MessageSort : ((<<p, m>> \in delivered /\ <<p, view(m)>> \in left /\ to(m, q) /\ <<q, view(m)>> \in left) => <<q, m>> \in delivered))

(* the number of an ABCAST is at least its stamp and the proposal of each destination, and its sender knows it (proved by numbering) *)
NumbersInv ==
    (\A m \in MessageSort : (m \in numbered => (m \in sent /\ ordered(m) /\ (\A q \in ProcessSort : (to(m, q) => (<<q, m>> \in proposed /\ ~ (number_before(number(m), proposal(q, m)))))) /\ ~ (number_before(number(m), stamp(m))) /\ <<sender(m), number(m)>> \in clock /\ <<sender(m), m>> \in learned)))

(* a number is known or sent only after the sender of its message has given it (proved by numbering) *)
OnlyGivenNumbersInv ==
    ((\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in copy => (<<p, m>> \in knows /\ <<p, m>> \in received))) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in knows => <<p, m>> \in learned)) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in learned => m \in numbered)) /\ (\A m \in MessageSort, x \in MessageSort : ((m \in sent /\ tells(m, x)) => x \in numbered)) /\ (\A m \in MessageSort, x \in MessageSort : ((m \in sent /\ along_numbered(m, x)) => (tells(m, x) /\ along(m, x)))) /\ (\A p \in ProcessSort, k \in ViewSort, x \in MessageSort : (<<p, k, x>> \in carried_number => x \in numbered)) /\ (\A p \in ProcessSort, k \in ViewSort, x \in MessageSort : (<<p, k, x>> \in carried_copy => (<<p, k, x>> \in carried_number /\ <<p, k, x>> \in carried))))

(* a clock has reached the stamps of all seen messages, so an ABCAST has a greater stamp than its causes (proved by numbering) *)
StampsInv ==
    ((\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in seen => <<p, stamp(m)>> \in clock)) /\ (\A m \in MessageSort, x \in MessageSort : ((m \in sent /\ past(m, x)) => (~ (number_before(stamp(m), stamp(x))) /\ (ordered(m) => number_before(stamp(x), stamp(m)))))))

(* an ABCAST is delivered by its number, which the clock has then reached, or by a staying member (proved by numbering) *)
EarlyInv ==
    ((\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in early => (<<p, m>> \in delivered /\ <<p, m>> \in learned /\ <<p, number(m)>> \in clock))) /\ (\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in delivered /\ ordered(m)) => (<<p, m>> \in early \/ <<p, view(m)>> \in staying))))

(* the ABCASTs that precede one with a number have numbers, too, and earlier places (proved by numbering) *)
NumbersAgreeInv ==
    (\A m \in MessageSort, x \in MessageSort : ((m \in numbered /\ (past(m, x) /\ view(x) = view(m)) /\ ordered(x)) => (x \in numbered /\ (number_before(number(x), number(m)) \/ (number(x) = number(m) /\ tie_before(x, m))))))

(* before an ABCAST that it delivers by number, a process delivers only such ABCASTs with earlier places (proved by numbering) *)
EarlyFirstInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m, x>> \in first /\ (ordered(m) /\ ordered(x) /\ view(m) = view(x)) /\ <<p, x>> \in early) => (<<p, m>> \in early /\ (number_before(number(m), number(x)) \/ (number(m) = number(x) /\ tie_before(m, x))))))

(* a process that has delivered an ABCAST by number has done so with all for it that have earlier places (proved by numbering) *)
NoGapInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in early /\ x \in numbered /\ to(x, p) /\ view(x) = view(m) /\ ~ (<<p, x>> \in early)) => (number_before(number(m), number(x)) \/ (number(m) = number(x) /\ tie_before(m, x)))))

(* a staying member knows only numbers that are kept (proved by same_numbers) *)
KnownIsKeptInv ==
    (\A p \in ProcessSort, x \in MessageSort : ((<<p, view(x)>> \in staying /\ <<p, x>> \in learned) => x \in kept))

(* of a message that it has yet to deliver, a staying member knows the number if and only if that is kept (proved by same_numbers) *)
SameNumbersInv ==
    (\A p \in ProcessSort, x \in MessageSort : ((<<p, view(x)>> \in staying /\ <<p, view(x)>> \in at /\ to(x, p) /\ ~ (<<p, x>> \in delivered)) => (<<p, x>> \in knows <=> x \in kept)))

(* if a kept ABCAST is for a staying member, so are all earlier ABCASTs of its view that are not kept (proved by same_numbers) *)
OnlyOwnCausesUnnumberedInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, view(m)>> \in staying /\ m \in kept /\ to(m, p) /\ (past(m, x) /\ view(x) = view(m)) /\ ordered(x) /\ ~ (x \in kept)) => to(x, p)))

Assumed ==
    /\ SameViewsInv
    /\ SeniorityInv
    /\ NobodyReturnsInv
    /\ NobodyBeforeInv
    /\ ToldInOrderInv
    /\ SentInViewInv
    /\ DeliveredInViewInv
    /\ MessagesTracedInv
    /\ MessagesRetainedInv
    /\ MarksInv
    /\ CompleteInv
    /\ StayingIfCompleteInv
    /\ StayingIsBlockedInv
    /\ NothingNewInv
    /\ LeftWhenStayingInv
    /\ PastInv
    /\ WaitsForItsPastInv
    /\ InOrderInv
    /\ WaitsSufficeInv
    /\ AbleInv
    /\ AbleIfAllGotInv
    /\ SomethingIsNextInv
    /\ DrainedInv
    /\ StayingIsFollowedInv
    /\ VirtualSynchronyInv
    /\ NumbersInv
    /\ OnlyGivenNumbersInv
    /\ StampsInv
    /\ EarlyInv
    /\ NumbersAgreeInv
    /\ EarlyFirstInv
    /\ NoGapInv
    /\ KnownIsKeptInv
    /\ SameNumbersInv
    /\ OnlyOwnCausesUnnumberedInv

Init ==
    /\ crashed = {}
    /\ known = {e \in ProcessSort \X {view_one} : member(view_one, e[1])}
    /\ at = {e \in ProcessSort \X {view_one} : member(view_one, e[1])}
    /\ left = {}
    /\ sent = {}
    /\ received = {}
    /\ carried = {}
    /\ flushes = {}
    /\ confirmed = {}
    /\ readies = {}
    /\ delivered = {}
    /\ got = {}
    /\ had = {}
    /\ complete = {e \in ViewSort : (\A p \in ProcessSort : ~ (member(e, p) /\ senior(e, p)))}
    /\ staying = {}
    /\ settled = {}
    /\ first = {}
    /\ seen = {}
    /\ context = {}
    /\ able = {}
    /\ clock = {e \in ProcessSort \X {zero} : TRUE}
    /\ proposed = {}
    /\ numbered = {}
    /\ copy = {}
    /\ knows = {}
    /\ learned = {}
    /\ carried_copy = {}
    /\ carried_number = {}
    /\ noted = {}
    /\ released = {}
    /\ early = {}
    /\ kept = {}
    /\ prior = {}

(* the sender of m multicasts it, as a CBCAST or as an ABCAST *)
Begin ==
    /\ UNCHANGED <<crashed, known, at, left, carried, flushes, confirmed, readies, complete, staying, settled, able, numbered, copy, knows, learned, carried_copy, carried_number, noted, released, early, kept, prior>>
    /\ \E m \in MessageSort :
        /\ ~ (sender(m) \in crashed)
        /\ ~ (m \in sent)
        /\ (<<sender(m), view(m)>> \in at /\ (\A i \in ViewSort : (before(view(m), i) => ~ (<<sender(m), i>> \in known))))
        /\ (\A q \in ProcessSort : (to(m, q) => member(view(m), q)))
        /\ along(m, m)
        /\ (\A x \in MessageSort : ((along(m, x) /\ x # m) => (<<sender(m), x>> \in received /\ view(x) = view(m))))
        /\ ((\A x \in MessageSort : ((<<sender(m), x>> \in received /\ view(x) = view(m) /\ ~ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered))) => along(m, x))) \/ (\A x \in MessageSort : ((along(m, x) => x = m) /\ ((<<sender(m), x>> \in received /\ view(x) = view(m) /\ ~ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered))) => (\A d \in ProcessSort : (to(m, d) => to(x, d)))))))
        /\ (\A x \in MessageSort : (past(m, x) <=> <<sender(m), x>> \in seen))
        /\ (\A x \in MessageSort, q \in ProcessSort : (after(m, x, q) <=> <<sender(m), x, q>> \in context))
        /\ ((~ (ordered(m)) /\ to(m, sender(m))) => (\A x \in MessageSort : ~ (<<sender(m), x, sender(m)>> \in context)))
        /\ (\A x \in MessageSort : (along_numbered(m, x) <=> (along(m, x) /\ <<sender(m), x>> \in copy)))
        /\ (\A x \in MessageSort : (along_numbered(m, x) => tells(m, x)))
        /\ (\A x \in MessageSort : (tells(m, x) => (<<sender(m), x>> \in learned /\ view(x) = view(m))))
        /\ (\A x \in MessageSort : (((x \in sent /\ sender(x) = sender(m) /\ view(x) = view(m)) /\ ordered(x) /\ ~ (x \in numbered)) => (\A d \in ProcessSort : (to(m, d) => to(x, d)))))
        /\ (\A x \in MessageSort : ((x \in sent /\ sender(x) = sender(m) /\ view(x) = view(m)) => tie_before(x, m)))
        /\ (\A n \in NumberSort : (<<sender(m), n>> \in clock => ~ (number_before(stamp(m), n))))
        /\ (ordered(m) => ~ (<<sender(m), stamp(m)>> \in clock))
        /\ ((ordered(m) /\ to(m, sender(m))) => proposal(sender(m), m) = stamp(m))
        /\ sent' = sent \cup {m}
        /\ received' = received \cup {<<sender(m), m>>}
        /\ got' = got \cup {<<sender(m), m>>}
        /\ had' = had \cup {e \in {sender(m)} \X ViewSort \X {m} : ~ (<<sender(m), e[2]>> \in known)}
        /\ seen' = seen \cup {<<sender(m), m>>}
        /\ delivered' = delivered \cup {e \in {sender(m)} \X {m} : (~ (ordered(m)) /\ to(m, sender(m)))}
        /\ first' = first \cup {e \in {sender(m)} \X MessageSort \X {m} : (~ (ordered(m)) /\ to(m, sender(m)) /\ <<sender(m), e[2]>> \in delivered)}
        /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : ((e[1] # sender(m) /\ <<e[1], e[2], e[3]>> \in context) \/ (e[1] = sender(m) /\ ((<<sender(m), e[2], e[3]>> \in context /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3]) /\ (e[3] # sender(m) \/ ordered(m))))))}
        /\ clock' = clock \cup {e \in {sender(m)} \X NumberSort : ~ (number_before(stamp(m), e[2]))}
        /\ proposed' = proposed \cup {e \in {sender(m)} \X {m} : (ordered(m) /\ to(m, sender(m)))}

(* p receives m from its sender, with the messages that it piggybacks *)
Receive ==
    /\ UNCHANGED <<crashed, known, at, left, sent, carried, flushes, confirmed, readies, delivered, complete, staying, settled, first, seen, context, able, clock, proposed, numbered, carried_copy, carried_number, noted, released, early, kept, prior>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ m \in sent
            /\ to(m, p)
            /\ (\A i \in ViewSort : ((<<p, i>> \in known /\ ~ (before(i, view(m)))) => listed(p, i, sender(m))))
            /\ ~ (<<p, view(m)>> \in left)
            /\ received' = received \cup {e \in {p} \X MessageSort : along(m, e[2])}
            /\ got' = got \cup {e \in {p} \X MessageSort : along(m, e[2])}
            /\ had' = had \cup {e \in {p} \X ViewSort \X MessageSort : (along(m, e[3]) /\ ~ (<<p, e[2]>> \in known))}
            /\ copy' = copy \cup {e \in {p} \X MessageSort : along_numbered(m, e[2])}
            /\ knows' = knows \cup {e \in {p} \X MessageSort : tells(m, e[2])}
            /\ learned' = learned \cup {e \in {p} \X MessageSort : tells(m, e[2])}

(* p proposes a number for m that is greater than all that it has seen *)
Propose ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, context, able, numbered, copy, knows, learned, carried_copy, carried_number, noted, released, early, kept, prior>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ (<<p, view(m)>> \in at /\ (\A i \in ViewSort : (before(view(m), i) => ~ (<<p, i>> \in known))))
            /\ ordered(m)
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ ~ (<<p, m>> \in proposed)
            /\ ~ (<<p, proposal(p, m)>> \in clock)
            /\ proposed' = proposed \cup {<<p, m>>}
            /\ clock' = clock \cup {e \in {p} \X NumberSort : ~ (number_before(proposal(p, m), e[2]))}

(* the sender of m gives it its number *)
Order ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, context, able, proposed, carried_copy, carried_number, noted, released, early, kept, prior>>
    /\ \E m \in MessageSort :
        /\ ~ (sender(m) \in crashed)
        /\ (<<sender(m), view(m)>> \in at /\ (\A i \in ViewSort : (before(view(m), i) => ~ (<<sender(m), i>> \in known))))
        /\ <<sender(m), m>> \in received
        /\ ordered(m)
        /\ ~ (m \in numbered)
        /\ (\A q \in ProcessSort : (to(m, q) => (<<q, m>> \in proposed /\ ~ (number_before(number(m), proposal(q, m))))))
        /\ (\A x \in MessageSort : (((x \in sent /\ sender(x) = sender(m) /\ view(x) = view(m)) /\ ordered(x) /\ tie_before(x, m)) => x \in numbered))
        /\ (\A n \in NumberSort : (<<sender(m), n>> \in clock => ~ (number_before(number(m), n))))
        /\ numbered' = numbered \cup {m}
        /\ copy' = copy \cup {<<sender(m), m>>}
        /\ knows' = knows \cup {<<sender(m), m>>}
        /\ learned' = learned \cup {<<sender(m), m>>}
        /\ clock' = clock \cup {e \in {sender(m)} \X NumberSort : ~ (number_before(number(m), e[2]))}

(* p receives Flush for view k from q, with what it carries *)
ReceiveFlush ==
    /\ UNCHANGED <<crashed, known, at, left, sent, carried, confirmed, readies, delivered, complete, staying, settled, first, seen, context, able, clock, proposed, numbered, carried_copy, carried_number, noted, released, early, kept, prior>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E q \in ProcessSort :
            /\ \E k \in ViewSort :
                /\ <<q, q, k>> \in flushes
                /\ (member(k, p) /\ senior(k, p))
                /\ (\A i \in ViewSort : ((<<p, i>> \in known /\ ~ (before(i, k))) => listed(p, i, q)))
                /\ flushes' = flushes \cup {<<p, q, k>>}
                /\ received' = received \cup {e \in {p} \X MessageSort : (<<q, k, e[2]>> \in carried /\ ~ (<<p, view(e[2])>> \in left))}
                /\ got' = got \cup {e \in {p} \X MessageSort : (<<q, k, e[2]>> \in carried /\ ~ (<<p, view(e[2])>> \in left))}
                /\ had' = had \cup {e \in {p} \X ViewSort \X MessageSort : (<<q, k, e[3]>> \in carried /\ ~ (<<p, view(e[3])>> \in left) /\ ~ (<<p, e[2]>> \in known))}
                /\ copy' = copy \cup {e \in {p} \X MessageSort : (<<q, k, e[2]>> \in carried_copy /\ ~ (<<p, view(e[2])>> \in left))}
                /\ knows' = knows \cup {e \in {p} \X MessageSort : (<<q, k, e[2]>> \in carried_number /\ ~ (<<p, view(e[2])>> \in left))}
                /\ learned' = learned \cup {e \in {p} \X MessageSort : (<<q, k, e[2]>> \in carried_number /\ ~ (<<p, view(e[2])>> \in left))}

(* p receives the number of m from its sender *)
ReceiveOrder ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, context, able, proposed, numbered, carried_copy, carried_number, noted, released, early, kept, prior>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ m \in numbered
            /\ to(m, p)
            /\ (\A i \in ViewSort : ((<<p, i>> \in known /\ ~ (before(i, view(m)))) => listed(p, i, sender(m))))
            /\ copy' = copy \cup {e \in {p} \X {m} : <<p, m>> \in received}
            /\ knows' = knows \cup {e \in {p} \X {m} : <<p, m>> \in received}
            /\ learned' = learned \cup {e \in {p} \X {m} : <<p, m>> \in received}
            /\ clock' = clock \cup {e \in {p} \X NumberSort : ~ (number_before(number(m), e[2]))}

(* p notes the number of the uniform message m, once m waits for nothing there *)
Note ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, context, able, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number, released, early, kept, prior>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ (<<p, view(m)>> \in at /\ (\A i \in ViewSort : (before(view(m), i) => ~ (<<p, i>> \in known))))
            /\ uniform(m)
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ <<p, m>> \in copy
            /\ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))
            /\ noted' = noted \cup {<<p, m>>}

(* the sender releases the uniform message m, which all destinations have noted *)
Release ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, context, able, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number, early, kept, prior>>
    /\ \E m \in MessageSort :
        /\ ~ (sender(m) \in crashed)
        /\ (<<sender(m), view(m)>> \in at /\ (\A i \in ViewSort : (before(view(m), i) => ~ (<<sender(m), i>> \in known))))
        /\ uniform(m)
        /\ <<sender(m), m>> \in copy
        /\ (to(m, sender(m)) => (\A x \in MessageSort : (after(m, x, sender(m)) => <<sender(m), x>> \in delivered)))
        /\ (\A q \in ProcessSort : ((to(m, q) /\ q # sender(m)) => <<q, m>> \in noted))
        /\ released' = released \cup {m}
        /\ noted' = noted \cup {e \in {sender(m)} \X {m} : to(m, sender(m))}

(* p delivers the CBCAST m, which waits for nothing there *)
DeliverAtOnce ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, got, had, complete, staying, settled, able, proposed, numbered, copy, knows, learned, carried_copy, carried_number, noted, released, early, kept, prior>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))
            /\ ~ (ordered(m))
            /\ delivered' = delivered \cup {<<p, m>>}
            /\ first' = first \cup {e \in {p} \X MessageSort \X {m} : <<p, e[2]>> \in delivered}
            /\ seen' = seen \cup {e \in {p} \X MessageSort : (e[2] = m \/ past(m, e[2]))}
            /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : ((e[1] # p /\ <<e[1], e[2], e[3]>> \in context) \/ (e[1] = p /\ (((<<p, e[2], e[3]>> \in context /\ ((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3])))) \/ (<<p, e[2], e[3]>> \in context /\ ~ (e[2] = m \/ (\E r \in ProcessSort : after(m, e[2], r)))) \/ (((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3]))) /\ (\A r \in ProcessSort : ~ (<<p, e[2], r>> \in context)))) /\ <<p, e[2]>> \in received /\ ~ (e[3] = p /\ (e[2] = m \/ <<p, e[2]>> \in delivered)))))}
            /\ clock' = clock \cup {e \in {p} \X NumberSort : (~ (number_before(stamp(m), e[2])) \/ (<<p, m>> \in knows /\ ~ (number_before(number(m), e[2]))))}

(* outside a flush, p delivers the ABCAST m, which has the least place *)
NextByNumber ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, got, had, complete, staying, settled, able, proposed, numbered, copy, knows, learned, carried_copy, carried_number, noted, released, kept, prior>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))
            /\ (<<p, view(m)>> \in at /\ (\A i \in ViewSort : (before(view(m), i) => ~ (<<p, i>> \in known))))
            /\ ordered(m)
            /\ <<p, m>> \in copy
            /\ (uniform(m) => m \in released)
            /\ (\A x \in MessageSort : (((<<p, x>> \in received /\ <<p, view(x)>> \in at /\ to(x, p) /\ ~ (<<p, x>> \in delivered)) /\ ordered(x) /\ x # m) => ((<<p, x>> \in knows => (number_before(number(m), number(x)) \/ (number(m) = number(x) /\ tie_before(m, x)))) /\ ((~ (<<p, x>> \in knows) /\ <<p, x>> \in proposed) => (number_before(number(m), proposal(p, x)) \/ (number(m) = proposal(p, x) /\ tie_before(m, x)))))))
            /\ delivered' = delivered \cup {<<p, m>>}
            /\ first' = first \cup {e \in {p} \X MessageSort \X {m} : <<p, e[2]>> \in delivered}
            /\ seen' = seen \cup {e \in {p} \X MessageSort : (e[2] = m \/ past(m, e[2]))}
            /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : ((e[1] # p /\ <<e[1], e[2], e[3]>> \in context) \/ (e[1] = p /\ (((<<p, e[2], e[3]>> \in context /\ ((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3])))) \/ (<<p, e[2], e[3]>> \in context /\ ~ (e[2] = m \/ (\E r \in ProcessSort : after(m, e[2], r)))) \/ (((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3]))) /\ (\A r \in ProcessSort : ~ (<<p, e[2], r>> \in context)))) /\ <<p, e[2]>> \in received /\ ~ (e[3] = p /\ (e[2] = m \/ <<p, e[2]>> \in delivered)))))}
            /\ clock' = clock \cup {e \in {p} \X NumberSort : (~ (number_before(stamp(m), e[2])) \/ (<<p, m>> \in knows /\ ~ (number_before(number(m), e[2]))))}
            /\ early' = early \cup {<<p, m>>}

(* the flush of view k is complete, and p delivers the remaining ABCAST m *)
NextOfRest ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, got, had, complete, staying, settled, able, proposed, numbered, copy, knows, learned, carried_copy, carried_number, noted, released, early, kept, prior>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))
            /\ ordered(m)
            /\ (\A x \in MessageSort : (((<<p, x>> \in received /\ <<p, view(x)>> \in at /\ to(x, p) /\ ~ (<<p, x>> \in delivered)) /\ (\A x1 \in MessageSort : (after(x, x1, p) => <<p, x1>> \in delivered)) /\ x # m) => ((ordered(m) /\ ordered(x) /\ view(m) = view(x)) /\ (<<p, x>> \in knows => (<<p, m>> \in knows /\ (number_before(number(m), number(x)) \/ (number(m) = number(x) /\ tie_before(m, x))))) /\ (~ (<<p, m>> \in knows) => (number_before(stamp(m), stamp(x)) \/ (stamp(m) = stamp(x) /\ tie_before(m, x)))))))
            /\ delivered' = delivered \cup {<<p, m>>}
            /\ first' = first \cup {e \in {p} \X MessageSort \X {m} : <<p, e[2]>> \in delivered}
            /\ seen' = seen \cup {e \in {p} \X MessageSort : (e[2] = m \/ past(m, e[2]))}
            /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : ((e[1] # p /\ <<e[1], e[2], e[3]>> \in context) \/ (e[1] = p /\ (((<<p, e[2], e[3]>> \in context /\ ((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3])))) \/ (<<p, e[2], e[3]>> \in context /\ ~ (e[2] = m \/ (\E r \in ProcessSort : after(m, e[2], r)))) \/ (((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3]))) /\ (\A r \in ProcessSort : ~ (<<p, e[2], r>> \in context)))) /\ <<p, e[2]>> \in received /\ ~ (e[3] = p /\ (e[2] = m \/ <<p, e[2]>> \in delivered)))))}
            /\ clock' = clock \cup {e \in {p} \X NumberSort : (~ (number_before(stamp(m), e[2])) \/ (<<p, m>> \in knows /\ ~ (number_before(number(m), e[2]))))}
            /\ \E k \in ViewSort :
                /\ (<<p, k>> \in known /\ member(k, p) /\ ~ (<<p, k>> \in at) /\ ~ (<<p, k>> \in left))
                /\ (\A q \in ProcessSort : ((listed(p, k, q) /\ senior(k, q)) => <<p, q, k>> \in readies))

(* p forgets the messages `gone`, and with them the numbers of the messages `lost` *)
Forget ==
    /\ UNCHANGED <<crashed, known, at, left, sent, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, able, clock, proposed, numbered, learned, carried_copy, carried_number, noted, released, early, kept, prior>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E gone \in SUBSET MessageSort :
            /\ (\A x \in MessageSort : (x \in gone => (<<p, x>> \in received /\ <<p, view(x)>> \in at /\ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)))))
            /\ received' = {e \in ProcessSort \X MessageSort : (<<e[1], e[2]>> \in received /\ ~ (e[1] = p /\ e[2] \in gone))}
            /\ copy' = {e \in ProcessSort \X MessageSort : (<<e[1], e[2]>> \in copy /\ ~ (e[1] = p /\ e[2] \in gone))}
            /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : (<<e[1], e[2], e[3]>> \in context /\ ~ (e[1] = p /\ e[2] \in gone))}
            /\ \E lost \in SUBSET MessageSort :
                /\ (\A x \in MessageSort : ((x \in lost /\ <<p, x>> \in copy) => x \in gone))
                /\ (\A x \in MessageSort : ((x \in lost /\ <<p, x>> \in received) => (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered))))
                /\ knows' = {e \in ProcessSort \X MessageSort : (<<e[1], e[2]>> \in knows /\ ~ (e[1] = p /\ e[2] \in lost))}

(* p stops, at any point *)
Crash ==
    /\ UNCHANGED <<known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, context, able, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number, noted, released, early, kept, prior>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ crashed' = crashed \cup {p}

(* p is told of the next view, and forwards all that it holds of earlier views *)
Forward ==
    /\ UNCHANGED <<crashed, at, left, sent, received, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, context, able, clock, proposed, numbered, copy, knows, learned, noted, released, early, kept, prior>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E k \in ViewSort :
            /\ member(k, p)
            /\ ~ (<<p, k>> \in known)
            /\ (\A i \in ViewSort : ((before(i, k) /\ member(i, p)) => <<p, i>> \in known))
            /\ known' = known \cup {e \in {p} \X ViewSort : ~ (before(k, e[2]))}
            /\ flushes' = flushes \cup {e \in {p} \X {p} \X {k} : senior(k, p)}
            /\ carried' = carried \cup {e \in {p} \X {k} \X MessageSort : (senior(k, p) /\ before(view(e[3]), k) /\ <<p, e[3]>> \in received)}
            /\ carried_copy' = carried_copy \cup {e \in {p} \X {k} \X MessageSort : (senior(k, p) /\ before(view(e[3]), k) /\ <<p, e[3]>> \in copy)}
            /\ carried_number' = carried_number \cup {e \in {p} \X {k} \X MessageSort : (senior(k, p) /\ before(view(e[3]), k) /\ <<p, e[3]>> \in knows)}

(* p has Flush for view k from all continuing members, and sends Ready *)
Confirm ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, delivered, got, had, first, seen, context, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number, noted, released, early>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E k \in ViewSort :
            /\ <<p, k>> \in known
            /\ (member(k, p) /\ senior(k, p))
            /\ (\A q \in ProcessSort : ((listed(p, k, q) /\ senior(k, q)) => <<p, q, k>> \in flushes))
            /\ confirmed' = confirmed \cup {<<p, k>>}
            /\ readies' = readies \cup {<<p, p, k>>}
            /\ \E completes \in {{e \in {k} : (\A q \in ProcessSort : (((member(k, q) /\ senior(k, q)) /\ q # p) => <<q, k>> \in confirmed))}} :
                /\ complete' = complete \cup {e \in ViewSort : e \in completes}
                /\ \E stays \in {{e \in ProcessSort \X ViewSort : (k \in completes /\ before(e[2], k) /\ member(e[2], e[1]) /\ member(k, e[1]) /\ ~ (<<e[1], e[2]>> \in staying))}} :
                    /\ staying' = staying \cup {e \in ProcessSort \X ViewSort : <<e[1], e[2]>> \in stays}
                    /\ settled' = settled \cup {e \in ProcessSort \X MessageSort : (<<e[1], view(e[2])>> \in stays /\ <<e[1], e[2]>> \in got)}
                    /\ able' = able \cup {e \in ProcessSort \X MessageSort : (<<e[1], view(e[2])>> \in stays /\ to(e[2], e[1]) /\ <<e[1], e[2]>> \in got /\ (\A x \in MessageSort : (((past(e[2], x) /\ view(x) = view(e[2])) /\ to(x, e[1])) => <<e[1], x>> \in got)))}
                    /\ \E closes \in {{e \in ViewSort : ((\E q \in ProcessSort : <<q, e>> \in stays) /\ (\A q \in ProcessSort : ~ (<<q, e>> \in staying)))}} :
                        /\ \E keeps \in {{e \in MessageSort : (e \in numbered /\ ((\A d \in ProcessSort : (to(e, d) => <<d, e>> \in delivered)) \/ (\E q \in ProcessSort : ((<<q, k>> \in known \/ ~ (senior(k, q))) /\ <<q, e>> \in learned))))}} :
                            /\ kept' = kept \cup {e \in MessageSort : (view(e) \in closes /\ e \in keeps)}
                            /\ \E held_by \in {{e \in MessageSort \X MessageSort : (ordered(e[2]) /\ ~ (e[2] \in keeps) /\ (e[2] = e[1] \/ (e[1] \in keeps /\ (past(e[1], e[2]) /\ view(e[2]) = view(e[1])))))}} :
                                /\ \E sooner \in {{e \in MessageSort \X MessageSort : (\E u \in MessageSort : (<<e[2], u>> \in held_by /\ (\A w \in MessageSort : (<<e[1], w>> \in held_by => (number_before(stamp(w), stamp(u)) \/ (stamp(w) = stamp(u) /\ tie_before(w, u)))))))}} :
                                    /\ prior' = prior \cup {e \in MessageSort \X MessageSort : (view(e[1]) \in closes /\ view(e[2]) = view(e[1]) /\ (<<e[1], e[2]>> \in sooner \/ (~ (<<e[2], e[1]>> \in sooner) /\ e[2] \in keeps /\ (~ (e[1] \in keeps) \/ (number_before(number(e[1]), number(e[2])) \/ (number(e[1]) = number(e[2]) /\ tie_before(e[1], e[2])))))))}

(* p receives Ready for view k from q *)
ReceiveReady ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, delivered, got, had, complete, staying, settled, first, seen, context, able, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number, noted, released, early, kept, prior>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E q \in ProcessSort :
            /\ \E k \in ViewSort :
                /\ <<q, k>> \in confirmed
                /\ member(k, p)
                /\ (\A i \in ViewSort : ((<<p, i>> \in known /\ ~ (before(i, k))) => listed(p, i, q)))
                /\ readies' = readies \cup {<<p, q, k>>}

(* p has Ready for some view k from all continuing members, has delivered what it can, and installs its next view j *)
Advance ==
    /\ UNCHANGED <<crashed, known, sent, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, able, clock, proposed, numbered, learned, carried_copy, carried_number, noted, released, early, kept, prior>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ (\A m \in MessageSort : ((<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered)) => ~ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))))
        /\ \E j \in ViewSort :
            /\ (<<p, j>> \in known /\ member(j, p) /\ ~ (<<p, j>> \in at) /\ ~ (<<p, j>> \in left))
            /\ (\A i \in ViewSort : ((before(i, j) /\ member(i, p)) => (<<p, i>> \in at \/ <<p, i>> \in left)))
            /\ at' = {e \in ProcessSort \X ViewSort : ((e[1] = p /\ e[2] = j) \/ (e[1] # p /\ <<e[1], e[2]>> \in at))}
            /\ left' = left \cup {e \in {p} \X ViewSort : before(e[2], j)}
            /\ received' = {e \in ProcessSort \X MessageSort : (<<e[1], e[2]>> \in received /\ ~ (e[1] = p /\ before(view(e[2]), j)))}
            /\ copy' = {e \in ProcessSort \X MessageSort : (<<e[1], e[2]>> \in copy /\ ~ (e[1] = p /\ before(view(e[2]), j)))}
            /\ knows' = {e \in ProcessSort \X MessageSort : (<<e[1], e[2]>> \in knows /\ ~ (e[1] = p /\ before(view(e[2]), j)))}
            /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : (<<e[1], e[2], e[3]>> \in context /\ ~ (e[1] = p /\ before(view(e[2]), j)))}
            /\ \E k \in ViewSort :
                /\ (<<p, k>> \in known /\ member(k, p) /\ ~ (<<p, k>> \in at) /\ ~ (<<p, k>> \in left))
                /\ (\A q \in ProcessSort : ((listed(p, k, q) /\ senior(k, q)) => <<p, q, k>> \in readies))

Next ==
    /\ Assumed
    /\ \/ Begin
       \/ Receive
       \/ Propose
       \/ Order
       \/ ReceiveFlush
       \/ ReceiveOrder
       \/ Note
       \/ Release
       \/ DeliverAtOnce
       \/ NextByNumber
       \/ NextOfRest
       \/ Forget
       \/ Crash
       \/ Forward
       \/ Confirm
       \/ ReceiveReady
       \/ Advance
    /\ Assumed'

Spec == Init /\ [][Next]_variables

(* only the messages of a view with a staying member have a final order *)
PriorWhenClosedInv ==
    (\A m \in MessageSort, x \in MessageSort : (<<m, x>> \in prior => (view(m) = view(x) /\ (\E p \in ProcessSort : <<p, view(m)>> \in staying))))

(* only the messages of such a view are kept *)
KeptWhenClosedInv ==
    (\A x \in MessageSort : (x \in kept => (x \in numbered /\ (\E p \in ProcessSort : <<p, view(x)>> \in staying))))

(* the final order of a view has no cycle *)
PriorIsOrderInv ==
    ((\A m \in MessageSort : ~ (<<m, m>> \in prior)) /\ (\A m \in MessageSort, x \in MessageSort, y \in MessageSort : ((<<m, x>> \in prior /\ <<x, y>> \in prior /\ ordered(m) /\ ordered(x) /\ ordered(y)) => <<m, y>> \in prior)))

(* an ABCAST without a kept number comes after all with earlier clocks *)
PriorByClockInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, view(m)>> \in staying /\ (ordered(m) /\ ordered(x) /\ view(m) = view(x)) /\ ~ (x \in kept) /\ (number_before(stamp(m), stamp(x)) \/ (stamp(m) = stamp(x) /\ tie_before(m, x)))) => <<m, x>> \in prior))

(* an ABCAST with a kept number comes after its causes *)
PriorByCauseInv ==
    (\A m \in MessageSort, x \in MessageSort : ((x \in kept /\ (past(x, m) /\ view(m) = view(x)) /\ ordered(m)) => <<m, x>> \in prior))

(* an ABCAST with a kept number comes before one with a later or no number, if all its causes without one do *)
PriorByNumberInv ==
    (\A m \in MessageSort, x \in MessageSort : ((m \in kept /\ (ordered(m) /\ ordered(x) /\ view(m) = view(x)) /\ (~ (x \in kept) \/ (number_before(number(m), number(x)) \/ (number(m) = number(x) /\ tie_before(m, x)))) /\ ~ (<<m, x>> \in prior)) => (\E u \in MessageSort : ((past(m, u) /\ view(u) = view(m)) /\ ordered(u) /\ ~ (u \in kept) /\ ~ (<<u, x>> \in prior)))))

(* what a member is still able to deliver comes after what it has delivered in the flush *)
RestBehindInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in delivered /\ ~ (<<p, m>> \in early) /\ (ordered(m) /\ ordered(x) /\ view(m) = view(x)) /\ <<p, x>> \in able /\ ~ (<<p, x>> \in delivered)) => <<m, x>> \in prior))

(* what a member delivers in the flush comes after all that it has delivered of the view *)
RestInOrderInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m, x>> \in first /\ (ordered(m) /\ ordered(x) /\ view(m) = view(x)) /\ ~ (<<p, x>> \in early)) => <<m, x>> \in prior))

(* a uniform message is delivered early only when all destinations know its number and have delivered its causes *)
NotedInv ==
    ((\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in noted => (<<p, m>> \in learned /\ <<p, m>> \in got /\ (\A x \in MessageSort : (((past(m, x) /\ view(x) = view(m)) /\ to(x, p)) => <<p, x>> \in delivered)) /\ (\A x \in MessageSort : (((past(m, x) /\ view(x) = view(m)) /\ ordered(x) /\ to(x, p)) => <<p, x>> \in early))))) /\ (\A p \in ProcessSort, m \in MessageSort : ((m \in released /\ to(m, p)) => <<p, m>> \in noted)) /\ (\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in early /\ uniform(m)) => m \in released)))

(* in the final order, an ABCAST comes after its causes *)
CausesFirstInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, view(x)>> \in staying /\ x \in sent /\ past(x, m) /\ (ordered(m) /\ ordered(x) /\ view(m) = view(x))) => <<m, x>> \in prior))

(* if a staying destination has delivered the causes of a kept ABCAST early, its number decides its place *)
NumberDecidesInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, view(m)>> \in staying /\ to(m, p) /\ <<p, m>> \in learned /\ (ordered(m) /\ ordered(x) /\ view(m) = view(x)) /\ (\A u \in MessageSort : (((past(m, u) /\ view(u) = view(m)) /\ ordered(u) /\ to(u, p)) => <<p, u>> \in early)) /\ (~ (x \in kept) \/ (number_before(number(m), number(x)) \/ (number(m) = number(x) /\ tie_before(m, x))))) => <<m, x>> \in prior))

(* what a staying member has delivered early comes before its other ABCASTs, and is in the order of the numbers *)
EarlyIsPriorInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, view(m)>> \in staying /\ <<p, m>> \in early /\ (ordered(m) /\ ordered(x) /\ view(m) = view(x)) /\ to(x, p) /\ (~ (<<p, x>> \in early) \/ (number_before(number(m), number(x)) \/ (number(m) = number(x) /\ tie_before(m, x))))) => <<m, x>> \in prior))

(* a staying member has delivered the ABCASTs of the view in its final order *)
StayingInOrderInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m, x>> \in first /\ (ordered(m) /\ ordered(x) /\ view(m) = view(x)) /\ <<p, view(m)>> \in staying) => <<m, x>> \in prior))

(* the ABCASTs of all views have one order, in which each process has delivered those of the views it left *)
WeakTotalOrderInv ==
    (((\A m \in MessageSort : ~ (before(view(m), view(m)) \/ (view(m) = view(m) /\ <<m, m>> \in prior))) /\ (\A m \in MessageSort, x \in MessageSort, y \in MessageSort : ((ordered(m) /\ ordered(x) /\ ordered(y) /\ (before(view(m), view(x)) \/ (view(m) = view(x) /\ <<m, x>> \in prior)) /\ (before(view(x), view(y)) \/ (view(x) = view(y) /\ <<x, y>> \in prior))) => (before(view(m), view(y)) \/ (view(m) = view(y) /\ <<m, y>> \in prior))))) /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m, x>> \in first /\ ordered(m) /\ ordered(x) /\ <<p, view(m)>> \in left) => (before(view(m), view(x)) \/ (view(m) = view(x) /\ <<m, x>> \in prior)))))

(* the uniform ABCASTs have one order, in which all processes deliver them, even if they crash or are excluded *)
StrongTotalOrderInv ==
    (((\A m \in MessageSort : ~ (before(view(m), view(m)) \/ (view(m) = view(m) /\ (((m \in released \/ (m \in kept /\ (\A u \in MessageSort : (((past(m, u) /\ view(u) = view(m)) /\ ordered(u)) => u \in kept)))) /\ (number_before(number(m), number(m)) \/ (number(m) = number(m) /\ tie_before(m, m)))) \/ (~ (m \in released \/ (m \in kept /\ (\A u \in MessageSort : (((past(m, u) /\ view(u) = view(m)) /\ ordered(u)) => u \in kept)))) /\ ((m \in released \/ (m \in kept /\ (\A u \in MessageSort : (((past(m, u) /\ view(u) = view(m)) /\ ordered(u)) => u \in kept)))) \/ <<m, m>> \in prior)))))) /\ (\A m \in MessageSort, x \in MessageSort, y \in MessageSort : ((ordered(m) /\ ordered(x) /\ ordered(y) /\ (before(view(m), view(x)) \/ (view(m) = view(x) /\ (((m \in released \/ (m \in kept /\ (\A u \in MessageSort : (((past(m, u) /\ view(u) = view(m)) /\ ordered(u)) => u \in kept)))) /\ (number_before(number(m), number(x)) \/ (number(m) = number(x) /\ tie_before(m, x)))) \/ (~ (x \in released \/ (x \in kept /\ (\A u \in MessageSort : (((past(x, u) /\ view(u) = view(x)) /\ ordered(u)) => u \in kept)))) /\ ((m \in released \/ (m \in kept /\ (\A u \in MessageSort : (((past(m, u) /\ view(u) = view(m)) /\ ordered(u)) => u \in kept)))) \/ <<m, x>> \in prior))))) /\ (before(view(x), view(y)) \/ (view(x) = view(y) /\ (((x \in released \/ (x \in kept /\ (\A u \in MessageSort : (((past(x, u) /\ view(u) = view(x)) /\ ordered(u)) => u \in kept)))) /\ (number_before(number(x), number(y)) \/ (number(x) = number(y) /\ tie_before(x, y)))) \/ (~ (y \in released \/ (y \in kept /\ (\A u \in MessageSort : (((past(y, u) /\ view(u) = view(y)) /\ ordered(u)) => u \in kept)))) /\ ((x \in released \/ (x \in kept /\ (\A u \in MessageSort : (((past(x, u) /\ view(u) = view(x)) /\ ordered(u)) => u \in kept)))) \/ <<x, y>> \in prior)))))) => (before(view(m), view(y)) \/ (view(m) = view(y) /\ (((m \in released \/ (m \in kept /\ (\A u \in MessageSort : (((past(m, u) /\ view(u) = view(m)) /\ ordered(u)) => u \in kept)))) /\ (number_before(number(m), number(y)) \/ (number(m) = number(y) /\ tie_before(m, y)))) \/ (~ (y \in released \/ (y \in kept /\ (\A u \in MessageSort : (((past(y, u) /\ view(u) = view(y)) /\ ordered(u)) => u \in kept)))) /\ ((m \in released \/ (m \in kept /\ (\A u \in MessageSort : (((past(m, u) /\ view(u) = view(m)) /\ ordered(u)) => u \in kept)))) \/ <<m, y>> \in prior)))))))) /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m, x>> \in first /\ ordered(m) /\ ordered(x) /\ uniform(m) /\ uniform(x)) => (before(view(m), view(x)) \/ (view(m) = view(x) /\ (((m \in released \/ (m \in kept /\ (\A u \in MessageSort : (((past(m, u) /\ view(u) = view(m)) /\ ordered(u)) => u \in kept)))) /\ (number_before(number(m), number(x)) \/ (number(m) = number(x) /\ tie_before(m, x)))) \/ (~ (x \in released \/ (x \in kept /\ (\A u \in MessageSort : (((past(x, u) /\ view(u) = view(x)) /\ ordered(u)) => u \in kept)))) /\ ((m \in released \/ (m \in kept /\ (\A u \in MessageSort : (((past(m, u) /\ view(u) = view(m)) /\ ordered(u)) => u \in kept)))) \/ <<m, x>> \in prior))))))))

(* if any process has delivered a uniform ABCAST, each destination delivers it before it leaves the view *)
UniformAgreementInv ==
    (\A p \in ProcessSort, q \in ProcessSort, m \in MessageSort : ((<<p, m>> \in delivered /\ ordered(m) /\ uniform(m) /\ to(m, q) /\ <<q, view(m)>> \in left) => <<q, m>> \in delivered))

==============================================================================
