----------------------------- MODULE PRNumbering -----------------------------
(****************************************************************************)
(* The transition system `numbering` of src/vsync/modelcheck/proofs, which  *)
(* proves that until a flush is complete, each process delivers ABCASTs in  *)
(* the order of their numbers, and that the numbers agree with causal       *)
(* order; for any number of processes, messages, destination lists and      *)
(* views. It is a projection of PRMulticasts. It leaves out: the packets    *)
(* with proposals (a sender may give a number once all destinations have    *)
(* proposed one). Written by `vsync dev prove --write`.                     *)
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
    clock,          \* its clock shows this number, or a greater one
    proposed,       \* it has proposed a number for the message
    numbered,       \* the sender has given the message its number
    copy,           \* the process holds a copy of the message with its number
    knows,          \* it knows the number of the message, from a copy or from the `after` of another
    learned,        \* it knows the number, or has known it
    carried_copy,   \* its Flush for this view carried a copy of the message with its number
    carried_number, \* its Flush for this view carried the number of the message
    early           \* the process has delivered the ABCAST by its number, outside a flush

variables == <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number, early>>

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

(* a process has seen what it has multicast or delivered, and only messages of views that it has installed (proved by causal_order) *)
SeenInv ==
    ((\A m \in MessageSort : (m \in sent => <<sender(m), m>> \in seen)) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in delivered => <<p, m>> \in seen)) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in seen => (m \in sent /\ (<<p, view(m)>> \in at \/ <<p, view(m)>> \in left)))))

(* a causal past includes that of each message in it, has no cycle, and has no message of a later view (proved by causal_order) *)
PastInv ==
    ((\A m \in MessageSort, x \in MessageSort : ((m \in sent /\ past(m, x)) => (x \in sent /\ x # m /\ ~ (before(view(m), view(x)))))) /\ (\A m \in MessageSort, x \in MessageSort, y \in MessageSort : ((m \in sent /\ past(m, x) /\ past(x, y)) => past(m, y))) /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in seen /\ past(m, x)) => <<p, x>> \in seen)))

(* a process delivers a message once, and neither before a cause of it nor before a message of an earlier view (proved by causal_order) *)
InOrderInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : (<<p, m, x>> \in first => (<<p, m>> \in delivered /\ <<p, x>> \in delivered /\ m # x /\ ~ (past(m, x)) /\ ~ (before(view(x), view(m))))))

(* a process that has delivered what a message waits for has delivered all its causes for the process (proved by causal_order) *)
WaitsSufficeInv ==
    (\A p \in ProcessSort, m \in MessageSort : ((m \in sent /\ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))) => (\A x \in MessageSort : (((past(m, x) /\ view(x) = view(m)) /\ to(x, p)) => <<p, x>> \in delivered))))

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
    /\ SeenInv
    /\ PastInv
    /\ InOrderInv
    /\ WaitsSufficeInv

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
    /\ clock = {e \in ProcessSort \X {zero} : TRUE}
    /\ proposed = {}
    /\ numbered = {}
    /\ copy = {}
    /\ knows = {}
    /\ learned = {}
    /\ carried_copy = {}
    /\ carried_number = {}
    /\ early = {}

(* the sender of m multicasts it, as a CBCAST or as an ABCAST *)
Begin ==
    /\ UNCHANGED <<crashed, known, at, left, carried, flushes, confirmed, readies, complete, staying, settled, numbered, copy, knows, learned, carried_copy, carried_number, early>>
    /\ \E m \in MessageSort :
        /\ ~ (sender(m) \in crashed)
        /\ ~ (m \in sent)
        /\ (<<sender(m), view(m)>> \in at /\ (\A i \in ViewSort : (before(view(m), i) => ~ (<<sender(m), i>> \in known))))
        /\ (\A q \in ProcessSort : (to(m, q) => member(view(m), q)))
        /\ along(m, m)
        /\ (\A x \in MessageSort : ((along(m, x) /\ x # m) => (<<sender(m), x>> \in received /\ view(x) = view(m))))
        /\ ((\A x \in MessageSort : ((<<sender(m), x>> \in received /\ view(x) = view(m) /\ ~ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered))) => along(m, x))) \/ (\A x \in MessageSort : ((along(m, x) => x = m) /\ ((<<sender(m), x>> \in received /\ view(x) = view(m) /\ ~ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered))) => (\A d \in ProcessSort : (to(m, d) => to(x, d)))))))
        /\ (\A x \in MessageSort : (past(m, x) <=> <<sender(m), x>> \in seen))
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
        /\ clock' = clock \cup {e \in {sender(m)} \X NumberSort : ~ (number_before(stamp(m), e[2]))}
        /\ proposed' = proposed \cup {e \in {sender(m)} \X {m} : (ordered(m) /\ to(m, sender(m)))}

(* p receives m from its sender, with the messages that it piggybacks *)
Receive ==
    /\ UNCHANGED <<crashed, known, at, left, sent, carried, flushes, confirmed, readies, delivered, complete, staying, settled, first, seen, clock, proposed, numbered, carried_copy, carried_number, early>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, numbered, copy, knows, learned, carried_copy, carried_number, early>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, proposed, carried_copy, carried_number, early>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, carried, confirmed, readies, delivered, complete, staying, settled, first, seen, clock, proposed, numbered, carried_copy, carried_number, early>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, proposed, numbered, carried_copy, carried_number, early>>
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

(* p delivers the CBCAST m, which waits for nothing there *)
DeliverAtOnce ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, got, had, complete, staying, settled, proposed, numbered, copy, knows, learned, carried_copy, carried_number, early>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))
            /\ ~ (ordered(m))
            /\ delivered' = delivered \cup {<<p, m>>}
            /\ first' = first \cup {e \in {p} \X MessageSort \X {m} : <<p, e[2]>> \in delivered}
            /\ seen' = seen \cup {e \in {p} \X MessageSort : (e[2] = m \/ past(m, e[2]))}
            /\ clock' = clock \cup {e \in {p} \X NumberSort : (~ (number_before(stamp(m), e[2])) \/ (<<p, m>> \in knows /\ ~ (number_before(number(m), e[2]))))}

(* outside a flush, p delivers the ABCAST m, which has the least place *)
NextByNumber ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, got, had, complete, staying, settled, proposed, numbered, copy, knows, learned, carried_copy, carried_number>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))
            /\ (<<p, view(m)>> \in at /\ (\A i \in ViewSort : (before(view(m), i) => ~ (<<p, i>> \in known))))
            /\ ordered(m)
            /\ <<p, m>> \in copy
            /\ (\A x \in MessageSort : (((<<p, x>> \in received /\ <<p, view(x)>> \in at /\ to(x, p) /\ ~ (<<p, x>> \in delivered)) /\ ordered(x) /\ x # m) => ((<<p, x>> \in knows => (number_before(number(m), number(x)) \/ (number(m) = number(x) /\ tie_before(m, x)))) /\ ((~ (<<p, x>> \in knows) /\ <<p, x>> \in proposed) => (number_before(number(m), proposal(p, x)) \/ (number(m) = proposal(p, x) /\ tie_before(m, x)))))))
            /\ delivered' = delivered \cup {<<p, m>>}
            /\ first' = first \cup {e \in {p} \X MessageSort \X {m} : <<p, e[2]>> \in delivered}
            /\ seen' = seen \cup {e \in {p} \X MessageSort : (e[2] = m \/ past(m, e[2]))}
            /\ clock' = clock \cup {e \in {p} \X NumberSort : (~ (number_before(stamp(m), e[2])) \/ (<<p, m>> \in knows /\ ~ (number_before(number(m), e[2]))))}
            /\ early' = early \cup {<<p, m>>}

(* the flush of view k is complete, and p delivers the remaining ABCAST m *)
NextOfRest ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, got, had, complete, staying, settled, proposed, numbered, copy, knows, learned, carried_copy, carried_number, early>>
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
            /\ clock' = clock \cup {e \in {p} \X NumberSort : (~ (number_before(stamp(m), e[2])) \/ (<<p, m>> \in knows /\ ~ (number_before(number(m), e[2]))))}
            /\ \E k \in ViewSort :
                /\ (<<p, k>> \in known /\ member(k, p) /\ ~ (<<p, k>> \in at) /\ ~ (<<p, k>> \in left))
                /\ (\A q \in ProcessSort : ((listed(p, k, q) /\ senior(k, q)) => <<p, q, k>> \in readies))

(* p forgets the messages `gone`, and with them the numbers of the messages `lost` *)
Forget ==
    /\ UNCHANGED <<crashed, known, at, left, sent, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, clock, proposed, numbered, learned, carried_copy, carried_number, early>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E gone \in SUBSET MessageSort :
            /\ (\A x \in MessageSort : (x \in gone => (<<p, x>> \in received /\ <<p, view(x)>> \in at /\ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)))))
            /\ received' = {e \in ProcessSort \X MessageSort : (<<e[1], e[2]>> \in received /\ ~ (e[1] = p /\ e[2] \in gone))}
            /\ copy' = {e \in ProcessSort \X MessageSort : (<<e[1], e[2]>> \in copy /\ ~ (e[1] = p /\ e[2] \in gone))}
            /\ \E lost \in SUBSET MessageSort :
                /\ (\A x \in MessageSort : ((x \in lost /\ <<p, x>> \in copy) => x \in gone))
                /\ (\A x \in MessageSort : ((x \in lost /\ <<p, x>> \in received) => (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered))))
                /\ knows' = {e \in ProcessSort \X MessageSort : (<<e[1], e[2]>> \in knows /\ ~ (e[1] = p /\ e[2] \in lost))}

(* p stops, at any point *)
Crash ==
    /\ UNCHANGED <<known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number, early>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ crashed' = crashed \cup {p}

(* p is told of the next view, and forwards all that it holds of earlier views *)
Forward ==
    /\ UNCHANGED <<crashed, at, left, sent, received, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, clock, proposed, numbered, copy, knows, learned, early>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, delivered, got, had, first, seen, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number, early>>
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

(* p receives Ready for view k from q *)
ReceiveReady ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, delivered, got, had, complete, staying, settled, first, seen, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number, early>>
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
    /\ UNCHANGED <<crashed, known, sent, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, first, seen, clock, proposed, numbered, learned, carried_copy, carried_number, early>>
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

(* a clock that shows a number has shown all smaller ones *)
ClockAdvancesInv ==
    (\A p \in ProcessSort, n \in NumberSort, k \in NumberSort : ((<<p, n>> \in clock /\ number_before(k, n)) => <<p, k>> \in clock))

(* a process proposes a number only for an ABCAST to it that it has got, and its clock has reached that number *)
ProposalsInv ==
    (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in proposed => (ordered(m) /\ to(m, p) /\ <<p, m>> \in got /\ <<p, proposal(p, m)>> \in clock)))

(* the number of an ABCAST is at least its stamp and the proposal of each destination, and its sender knows it *)
NumbersInv ==
    (\A m \in MessageSort : (m \in numbered => (m \in sent /\ ordered(m) /\ (\A q \in ProcessSort : (to(m, q) => (<<q, m>> \in proposed /\ ~ (number_before(number(m), proposal(q, m)))))) /\ ~ (number_before(number(m), stamp(m))) /\ <<sender(m), number(m)>> \in clock /\ <<sender(m), m>> \in learned)))

(* a number is known or sent only after the sender of its message has given it *)
OnlyGivenNumbersInv ==
    ((\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in copy => (<<p, m>> \in knows /\ <<p, m>> \in received))) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in knows => <<p, m>> \in learned)) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in learned => m \in numbered)) /\ (\A m \in MessageSort, x \in MessageSort : ((m \in sent /\ tells(m, x)) => x \in numbered)) /\ (\A m \in MessageSort, x \in MessageSort : ((m \in sent /\ along_numbered(m, x)) => (tells(m, x) /\ along(m, x)))) /\ (\A p \in ProcessSort, k \in ViewSort, x \in MessageSort : (<<p, k, x>> \in carried_number => x \in numbered)) /\ (\A p \in ProcessSort, k \in ViewSort, x \in MessageSort : (<<p, k, x>> \in carried_copy => (<<p, k, x>> \in carried_number /\ <<p, k, x>> \in carried))))

(* a clock has reached the stamps of all seen messages, so an ABCAST has a greater stamp than its causes *)
StampsInv ==
    ((\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in seen => <<p, stamp(m)>> \in clock)) /\ (\A m \in MessageSort, x \in MessageSort : ((m \in sent /\ past(m, x)) => (~ (number_before(stamp(m), stamp(x))) /\ (ordered(m) => number_before(stamp(x), stamp(m)))))))

(* an ABCAST is delivered by its number, which the clock has then reached, or by a staying member *)
EarlyInv ==
    ((\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in early => (<<p, m>> \in delivered /\ <<p, m>> \in learned /\ <<p, number(m)>> \in clock))) /\ (\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in delivered /\ ordered(m)) => (<<p, m>> \in early \/ <<p, view(m)>> \in staying))))

(* outside a flush, a process sees the ABCAST of another only when its clock has reached the number *)
HeardWithNumberInv ==
    (\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in seen /\ ordered(m) /\ <<p, view(m)>> \in at /\ ~ (<<p, view(m)>> \in staying)) => (sender(m) = p \/ (m \in numbered /\ <<p, number(m)>> \in clock))))

(* an ABCAST had its number when a later message began, or has the same sender and goes wherever that goes *)
BegunInTurnInv ==
    (\A m \in MessageSort, x \in MessageSort : ((m \in sent /\ (past(m, x) /\ view(x) = view(m)) /\ ordered(x)) => ((x \in numbered /\ ~ (number_before(stamp(m), number(x))) /\ (ordered(m) => number_before(number(x), stamp(m)))) \/ (sender(x) = sender(m) /\ tie_before(x, m) /\ (\A d \in ProcessSort : (to(m, d) => to(x, d)))))))

(* the ABCASTs that precede one with a number have numbers, too, and earlier places *)
NumbersAgreeInv ==
    (\A m \in MessageSort, x \in MessageSort : ((m \in numbered /\ (past(m, x) /\ view(x) = view(m)) /\ ordered(x)) => (x \in numbered /\ (number_before(number(x), number(m)) \/ (number(x) = number(m) /\ tie_before(x, m))))))

(* an ABCAST that a process has not delivered by number has a proposal or a number behind all that it has *)
ProposedBehindInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in early /\ <<p, x>> \in proposed /\ view(x) = view(m) /\ ~ (<<p, x>> \in early)) => ((number_before(number(m), proposal(p, x)) \/ (number(m) = proposal(p, x) /\ tie_before(m, x))) \/ (x \in numbered /\ (number_before(number(m), number(x)) \/ (number(m) = number(x) /\ tie_before(m, x)))))))

(* before an ABCAST that it delivers by number, a process delivers only such ABCASTs with earlier places *)
EarlyFirstInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m, x>> \in first /\ (ordered(m) /\ ordered(x) /\ view(m) = view(x)) /\ <<p, x>> \in early) => (<<p, m>> \in early /\ (number_before(number(m), number(x)) \/ (number(m) = number(x) /\ tie_before(m, x))))))

(* a process that has delivered an ABCAST by number has done so with all for it that have earlier places *)
NoGapInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in early /\ x \in numbered /\ to(x, p) /\ view(x) = view(m) /\ ~ (<<p, x>> \in early)) => (number_before(number(m), number(x)) \/ (number(m) = number(x) /\ tie_before(m, x)))))

(* until its flush is complete, a process delivers the ABCASTs of a view in the order of their numbers *)
TotalOrderInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m, x>> \in first /\ (ordered(m) /\ ordered(x) /\ view(m) = view(x)) /\ ~ (<<p, view(m)>> \in staying)) => (number_before(number(m), number(x)) \/ (number(m) = number(x) /\ tie_before(m, x)))))

==============================================================================
