---------------------------- MODULE PRMulticasts -----------------------------
(****************************************************************************)
(* The transition system `multicasts` of src/vsync/modelcheck/proofs,       *)
(* which proves nothing by itself: the links from `flush` on are about its  *)
(* projections. It leaves out: the network, and the counters and            *)
(* acknowledgements that tell a process what is delivered or stable.        *)
(* Written by `vsync dev prove --write`.                                    *)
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
    first,          \* it has delivered the first message, and later the second
    seen,           \* the message is in the causal past of the process
    context,        \* the next multicast of the first process has to wait for the message at the second
    clock,          \* its clock shows this number, or a greater one
    proposed,       \* it has proposed a number for the message
    numbered,       \* the sender has given the message its number
    copy,           \* the process holds a copy of the message with its number
    knows,          \* it knows the number of the message, from a copy or from the `after` of another
    learned,        \* it knows the number, or has known it
    carried_copy,   \* its Flush for this view carried a copy of the message with its number
    carried_number, \* its Flush for this view carried the number of the message
    noted,          \* it has noted the number of the uniform message
    released        \* the sender has released the uniform message

variables == <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, first, seen, context, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number, noted, released>>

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

Assumed ==
    /\ SameViewsInv
    /\ SeniorityInv
    /\ NobodyReturnsInv
    /\ NobodyBeforeInv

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
    /\ first = {}
    /\ seen = {}
    /\ context = {}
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

(* the sender of m multicasts it, as a CBCAST or as an ABCAST *)
Begin ==
    /\ UNCHANGED <<crashed, known, at, left, carried, flushes, confirmed, readies, numbered, copy, knows, learned, carried_copy, carried_number, noted, released>>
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
        /\ seen' = seen \cup {<<sender(m), m>>}
        /\ delivered' = delivered \cup {e \in {sender(m)} \X {m} : (~ (ordered(m)) /\ to(m, sender(m)))}
        /\ first' = first \cup {e \in {sender(m)} \X MessageSort \X {m} : (~ (ordered(m)) /\ to(m, sender(m)) /\ <<sender(m), e[2]>> \in delivered)}
        /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : ((e[1] # sender(m) /\ <<e[1], e[2], e[3]>> \in context) \/ (e[1] = sender(m) /\ ((<<sender(m), e[2], e[3]>> \in context /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3]) /\ (e[3] # sender(m) \/ ordered(m))))))}
        /\ clock' = clock \cup {e \in {sender(m)} \X NumberSort : ~ (number_before(stamp(m), e[2]))}
        /\ proposed' = proposed \cup {e \in {sender(m)} \X {m} : (ordered(m) /\ to(m, sender(m)))}

(* p receives m from its sender, with the messages that it piggybacks *)
Receive ==
    /\ UNCHANGED <<crashed, known, at, left, sent, carried, flushes, confirmed, readies, delivered, first, seen, context, clock, proposed, numbered, carried_copy, carried_number, noted, released>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ m \in sent
            /\ to(m, p)
            /\ (\A i \in ViewSort : ((<<p, i>> \in known /\ ~ (before(i, view(m)))) => listed(p, i, sender(m))))
            /\ ~ (<<p, view(m)>> \in left)
            /\ received' = received \cup {e \in {p} \X MessageSort : along(m, e[2])}
            /\ copy' = copy \cup {e \in {p} \X MessageSort : along_numbered(m, e[2])}
            /\ knows' = knows \cup {e \in {p} \X MessageSort : tells(m, e[2])}
            /\ learned' = learned \cup {e \in {p} \X MessageSort : tells(m, e[2])}

(* p proposes a number for m that is greater than all that it has seen *)
Propose ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, first, seen, context, numbered, copy, knows, learned, carried_copy, carried_number, noted, released>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, first, seen, context, proposed, carried_copy, carried_number, noted, released>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, carried, confirmed, readies, delivered, first, seen, context, clock, proposed, numbered, carried_copy, carried_number, noted, released>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E q \in ProcessSort :
            /\ \E k \in ViewSort :
                /\ <<q, q, k>> \in flushes
                /\ (member(k, p) /\ senior(k, p))
                /\ (\A i \in ViewSort : ((<<p, i>> \in known /\ ~ (before(i, k))) => listed(p, i, q)))
                /\ flushes' = flushes \cup {<<p, q, k>>}
                /\ received' = received \cup {e \in {p} \X MessageSort : (<<q, k, e[2]>> \in carried /\ ~ (<<p, view(e[2])>> \in left))}
                /\ copy' = copy \cup {e \in {p} \X MessageSort : (<<q, k, e[2]>> \in carried_copy /\ ~ (<<p, view(e[2])>> \in left))}
                /\ knows' = knows \cup {e \in {p} \X MessageSort : (<<q, k, e[2]>> \in carried_number /\ ~ (<<p, view(e[2])>> \in left))}
                /\ learned' = learned \cup {e \in {p} \X MessageSort : (<<q, k, e[2]>> \in carried_number /\ ~ (<<p, view(e[2])>> \in left))}

(* p receives the number of m from its sender *)
ReceiveOrder ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, first, seen, context, proposed, numbered, carried_copy, carried_number, noted, released>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, first, seen, context, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number, released>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, first, seen, context, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, proposed, numbered, copy, knows, learned, carried_copy, carried_number, noted, released>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, proposed, numbered, copy, knows, learned, carried_copy, carried_number, noted, released>>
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

(* the flush of view k is complete, and p delivers the remaining ABCAST m *)
NextOfRest ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, proposed, numbered, copy, knows, learned, carried_copy, carried_number, noted, released>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, carried, flushes, confirmed, readies, delivered, first, seen, clock, proposed, numbered, learned, carried_copy, carried_number, noted, released>>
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
    /\ UNCHANGED <<known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, first, seen, context, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number, noted, released>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ crashed' = crashed \cup {p}

(* p is told of the next view, and forwards all that it holds of earlier views *)
Forward ==
    /\ UNCHANGED <<crashed, at, left, sent, received, confirmed, readies, delivered, first, seen, context, clock, proposed, numbered, copy, knows, learned, noted, released>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, delivered, first, seen, context, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number, noted, released>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E k \in ViewSort :
            /\ <<p, k>> \in known
            /\ (member(k, p) /\ senior(k, p))
            /\ (\A q \in ProcessSort : ((listed(p, k, q) /\ senior(k, q)) => <<p, q, k>> \in flushes))
            /\ confirmed' = confirmed \cup {<<p, k>>}
            /\ readies' = readies \cup {<<p, p, k>>}

(* p receives Ready for view k from q *)
ReceiveReady ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, delivered, first, seen, context, clock, proposed, numbered, copy, knows, learned, carried_copy, carried_number, noted, released>>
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
    /\ UNCHANGED <<crashed, known, sent, carried, flushes, confirmed, readies, delivered, first, seen, clock, proposed, numbered, learned, carried_copy, carried_number, noted, released>>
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

==============================================================================
