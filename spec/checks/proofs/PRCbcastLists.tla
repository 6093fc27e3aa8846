---------------------------- MODULE PRCbcastLists ----------------------------
(****************************************************************************)
(* The transition system `causal_order` of src/vsync/modelcheck/proofs,     *)
(* which proves causal order (VSProperties!CausalAcrossPrimitives): no      *)
(* process delivers a message before one in its causal past; for any        *)
(* number of processes, messages, destination lists and views, and for      *)
(* CBCAST and ABCAST together. It is a projection of PRMulticasts. It       *)
(* leaves out: the counters in `time` (only whether each message is         *)
(* delivered). Written by `vsync dev prove --write`.                        *)
(****************************************************************************)
CONSTANTS
    ProcessSort,
    ViewSort,
    MessageSort,
    view_one,        \* the number of the first view
    before(_, _),    \* the first of the two view numbers is smaller
    member(_, _),    \* the process is a member of the view
    senior(_, _),    \* the process is a member of some earlier view
    listed(_, _, _), \* the view, as the first process is told of it, has the second
    to(_, _),        \* the process is a destination of the message
    ordered(_),      \* the message is an ABCAST
    past(_, _),      \* the second message is in the causal past of the first
    after(_, _, _),  \* the first message has to wait for the second at the process
    along(_, _),     \* the packet of the first message has the second: itself, or piggybacked
    view(_),         \* the view in which the message is multicast
    sender(_)        \* the process that multicasts it

VARIABLES
    known,     \* it has been told of this view, or of a later one
    at,        \* this is its current view
    left,      \* it has installed a later view
    sent,      \* the message has been multicast
    received,  \* the process holds the message
    carried,   \* its Flush for this view carried the message
    flushes,   \* it has had Flush for this view from the second process, which may be itself
    delivered, \* it has delivered the message
    got,       \* it holds the message, or has held it
    had,       \* it got the message before it was told of this view
    first,     \* it has delivered the first message, and later the second
    seen,      \* the message is in the causal past of the process
    context    \* the next multicast of the first process has to wait for the message at the second

variables == <<known, at, left, sent, received, carried, flushes, delivered, got, had, first, seen, context>>

(* The axioms about the constant relations.                                 *)
Axioms ==
    /\ \* view numbers are in order
       ((\A i \in ViewSort : ~ (before(i, i))) /\ (\A i \in ViewSort, j \in ViewSort, k \in ViewSort : ((before(i, j) /\ before(j, k)) => before(i, k))) /\ (\A i \in ViewSort, j \in ViewSort : (before(i, j) \/ before(j, i) \/ i = j)))
    /\ \* one view number is the first
       (\A k \in ViewSort : (k = view_one \/ before(view_one, k)))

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

Init ==
    /\ known = {e \in ProcessSort \X {view_one} : member(view_one, e[1])}
    /\ at = {e \in ProcessSort \X {view_one} : member(view_one, e[1])}
    /\ left = {}
    /\ sent = {}
    /\ received = {}
    /\ carried = {}
    /\ flushes = {}
    /\ delivered = {}
    /\ got = {}
    /\ had = {}
    /\ first = {}
    /\ seen = {}
    /\ context = {}

(* the sender of m multicasts it, as a CBCAST or as an ABCAST *)
Begin ==
    /\ UNCHANGED <<known, at, left, carried, flushes>>
    /\ \E m \in MessageSort :
        /\ ~ (m \in sent)
        /\ (<<sender(m), view(m)>> \in at /\ (\A i \in ViewSort : (before(view(m), i) => ~ (<<sender(m), i>> \in known))))
        /\ (\A q \in ProcessSort : (to(m, q) => member(view(m), q)))
        /\ along(m, m)
        /\ (\A x \in MessageSort : ((along(m, x) /\ x # m) => (<<sender(m), x>> \in received /\ view(x) = view(m))))
        /\ ((\A x \in MessageSort : ((<<sender(m), x>> \in received /\ view(x) = view(m) /\ ~ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered))) => along(m, x))) \/ (\A x \in MessageSort : ((along(m, x) => x = m) /\ ((<<sender(m), x>> \in received /\ view(x) = view(m) /\ ~ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered))) => (\A d \in ProcessSort : (to(m, d) => to(x, d)))))))
        /\ (\A x \in MessageSort : (past(m, x) <=> <<sender(m), x>> \in seen))
        /\ (\A x \in MessageSort, q \in ProcessSort : (after(m, x, q) <=> <<sender(m), x, q>> \in context))
        /\ ((~ (ordered(m)) /\ to(m, sender(m))) => (\A x \in MessageSort : ~ (<<sender(m), x, sender(m)>> \in context)))
        /\ sent' = sent \cup {m}
        /\ received' = received \cup {<<sender(m), m>>}
        /\ got' = got \cup {<<sender(m), m>>}
        /\ had' = had \cup {e \in {sender(m)} \X ViewSort \X {m} : ~ (<<sender(m), e[2]>> \in known)}
        /\ seen' = seen \cup {<<sender(m), m>>}
        /\ delivered' = delivered \cup {e \in {sender(m)} \X {m} : (~ (ordered(m)) /\ to(m, sender(m)))}
        /\ first' = first \cup {e \in {sender(m)} \X MessageSort \X {m} : (~ (ordered(m)) /\ to(m, sender(m)) /\ <<sender(m), e[2]>> \in delivered)}
        /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : ((e[1] # sender(m) /\ <<e[1], e[2], e[3]>> \in context) \/ (e[1] = sender(m) /\ ((<<sender(m), e[2], e[3]>> \in context /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3]) /\ (e[3] # sender(m) \/ ordered(m))))))}

(* p receives m from its sender, with the messages that it piggybacks *)
Receive ==
    /\ UNCHANGED <<known, at, left, sent, carried, flushes, delivered, first, seen, context>>
    /\ \E p \in ProcessSort :
        /\ \E m \in MessageSort :
            /\ m \in sent
            /\ to(m, p)
            /\ (\A i \in ViewSort : ((<<p, i>> \in known /\ ~ (before(i, view(m)))) => listed(p, i, sender(m))))
            /\ ~ (<<p, view(m)>> \in left)
            /\ received' = received \cup {e \in {p} \X MessageSort : along(m, e[2])}
            /\ got' = got \cup {e \in {p} \X MessageSort : along(m, e[2])}
            /\ had' = had \cup {e \in {p} \X ViewSort \X MessageSort : (along(m, e[3]) /\ ~ (<<p, e[2]>> \in known))}

(* p receives Flush for view k from q, with what it carries *)
ReceiveFlush ==
    /\ UNCHANGED <<known, at, left, sent, carried, delivered, first, seen, context>>
    /\ \E p \in ProcessSort :
        /\ \E q \in ProcessSort :
            /\ \E k \in ViewSort :
                /\ <<q, q, k>> \in flushes
                /\ (member(k, p) /\ senior(k, p))
                /\ (\A i \in ViewSort : ((<<p, i>> \in known /\ ~ (before(i, k))) => listed(p, i, q)))
                /\ flushes' = flushes \cup {<<p, q, k>>}
                /\ received' = received \cup {e \in {p} \X MessageSort : (<<q, k, e[2]>> \in carried /\ ~ (<<p, view(e[2])>> \in left))}
                /\ got' = got \cup {e \in {p} \X MessageSort : (<<q, k, e[2]>> \in carried /\ ~ (<<p, view(e[2])>> \in left))}
                /\ had' = had \cup {e \in {p} \X ViewSort \X MessageSort : (<<q, k, e[3]>> \in carried /\ ~ (<<p, view(e[3])>> \in left) /\ ~ (<<p, e[2]>> \in known))}

(* p delivers the CBCAST m, which waits for nothing there *)
DeliverAtOnce ==
    /\ UNCHANGED <<known, at, left, sent, received, carried, flushes, got, had>>
    /\ \E p \in ProcessSort :
        /\ \E m \in MessageSort :
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))
            /\ ~ (ordered(m))
            /\ delivered' = delivered \cup {<<p, m>>}
            /\ first' = first \cup {e \in {p} \X MessageSort \X {m} : <<p, e[2]>> \in delivered}
            /\ seen' = seen \cup {e \in {p} \X MessageSort : (e[2] = m \/ past(m, e[2]))}
            /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : ((e[1] # p /\ <<e[1], e[2], e[3]>> \in context) \/ (e[1] = p /\ (((<<p, e[2], e[3]>> \in context /\ ((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3])))) \/ (<<p, e[2], e[3]>> \in context /\ ~ (e[2] = m \/ (\E r \in ProcessSort : after(m, e[2], r)))) \/ (((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3]))) /\ (\A r \in ProcessSort : ~ (<<p, e[2], r>> \in context)))) /\ <<p, e[2]>> \in received /\ ~ (e[3] = p /\ (e[2] = m \/ <<p, e[2]>> \in delivered)))))}

(* outside a flush, p delivers the ABCAST m, which has the least place *)
NextByNumber ==
    /\ UNCHANGED <<known, at, left, sent, received, carried, flushes, got, had>>
    /\ \E p \in ProcessSort :
        /\ \E m \in MessageSort :
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))
            /\ (<<p, view(m)>> \in at /\ (\A i \in ViewSort : (before(view(m), i) => ~ (<<p, i>> \in known))))
            /\ ordered(m)
            /\ delivered' = delivered \cup {<<p, m>>}
            /\ first' = first \cup {e \in {p} \X MessageSort \X {m} : <<p, e[2]>> \in delivered}
            /\ seen' = seen \cup {e \in {p} \X MessageSort : (e[2] = m \/ past(m, e[2]))}
            /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : ((e[1] # p /\ <<e[1], e[2], e[3]>> \in context) \/ (e[1] = p /\ (((<<p, e[2], e[3]>> \in context /\ ((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3])))) \/ (<<p, e[2], e[3]>> \in context /\ ~ (e[2] = m \/ (\E r \in ProcessSort : after(m, e[2], r)))) \/ (((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3]))) /\ (\A r \in ProcessSort : ~ (<<p, e[2], r>> \in context)))) /\ <<p, e[2]>> \in received /\ ~ (e[3] = p /\ (e[2] = m \/ <<p, e[2]>> \in delivered)))))}

(* the flush of view k is complete, and p delivers the remaining ABCAST m *)
NextOfRest ==
    /\ UNCHANGED <<known, at, left, sent, received, carried, flushes, got, had>>
    /\ \E p \in ProcessSort :
        /\ \E m \in MessageSort :
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))
            /\ ordered(m)
            /\ delivered' = delivered \cup {<<p, m>>}
            /\ first' = first \cup {e \in {p} \X MessageSort \X {m} : <<p, e[2]>> \in delivered}
            /\ seen' = seen \cup {e \in {p} \X MessageSort : (e[2] = m \/ past(m, e[2]))}
            /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : ((e[1] # p /\ <<e[1], e[2], e[3]>> \in context) \/ (e[1] = p /\ (((<<p, e[2], e[3]>> \in context /\ ((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3])))) \/ (<<p, e[2], e[3]>> \in context /\ ~ (e[2] = m \/ (\E r \in ProcessSort : after(m, e[2], r)))) \/ (((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3]))) /\ (\A r \in ProcessSort : ~ (<<p, e[2], r>> \in context)))) /\ <<p, e[2]>> \in received /\ ~ (e[3] = p /\ (e[2] = m \/ <<p, e[2]>> \in delivered)))))}
            /\ \E k \in ViewSort :
                /\ (<<p, k>> \in known /\ member(k, p) /\ ~ (<<p, k>> \in at) /\ ~ (<<p, k>> \in left))

(* p forgets the messages `gone`, and with them the numbers of the messages `lost` *)
Forget ==
    /\ UNCHANGED <<known, at, left, sent, carried, flushes, delivered, got, had, first, seen>>
    /\ \E p \in ProcessSort :
        /\ \E gone \in SUBSET MessageSort :
            /\ (\A x \in MessageSort : (x \in gone => (<<p, x>> \in received /\ <<p, view(x)>> \in at /\ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)))))
            /\ received' = {e \in ProcessSort \X MessageSort : (<<e[1], e[2]>> \in received /\ ~ (e[1] = p /\ e[2] \in gone))}
            /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : (<<e[1], e[2], e[3]>> \in context /\ ~ (e[1] = p /\ e[2] \in gone))}
            /\ \E lost \in SUBSET MessageSort :
                /\ (\A x \in MessageSort : ((x \in lost /\ <<p, x>> \in received) => (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered))))

(* p is told of the next view, and forwards all that it holds of earlier views *)
Forward ==
    /\ UNCHANGED <<at, left, sent, received, delivered, got, had, first, seen, context>>
    /\ \E p \in ProcessSort :
        /\ \E k \in ViewSort :
            /\ member(k, p)
            /\ ~ (<<p, k>> \in known)
            /\ (\A i \in ViewSort : ((before(i, k) /\ member(i, p)) => <<p, i>> \in known))
            /\ known' = known \cup {e \in {p} \X ViewSort : ~ (before(k, e[2]))}
            /\ flushes' = flushes \cup {e \in {p} \X {p} \X {k} : senior(k, p)}
            /\ carried' = carried \cup {e \in {p} \X {k} \X MessageSort : (senior(k, p) /\ before(view(e[3]), k) /\ <<p, e[3]>> \in received)}

(* p has Ready for some view k from all continuing members, has delivered what it can, and installs its next view j *)
Advance ==
    /\ UNCHANGED <<known, sent, carried, flushes, delivered, got, had, first, seen>>
    /\ \E p \in ProcessSort :
        /\ (\A m \in MessageSort : ((<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered)) => ~ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))))
        /\ \E j \in ViewSort :
            /\ (<<p, j>> \in known /\ member(j, p) /\ ~ (<<p, j>> \in at) /\ ~ (<<p, j>> \in left))
            /\ (\A i \in ViewSort : ((before(i, j) /\ member(i, p)) => (<<p, i>> \in at \/ <<p, i>> \in left)))
            /\ at' = {e \in ProcessSort \X ViewSort : ((e[1] = p /\ e[2] = j) \/ (e[1] # p /\ <<e[1], e[2]>> \in at))}
            /\ left' = left \cup {e \in {p} \X ViewSort : before(e[2], j)}
            /\ received' = {e \in ProcessSort \X MessageSort : (<<e[1], e[2]>> \in received /\ ~ (e[1] = p /\ before(view(e[2]), j)))}
            /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : (<<e[1], e[2], e[3]>> \in context /\ ~ (e[1] = p /\ before(view(e[2]), j)))}
            /\ \E k \in ViewSort :
                /\ (<<p, k>> \in known /\ member(k, p) /\ ~ (<<p, k>> \in at) /\ ~ (<<p, k>> \in left))

Next ==
    /\ Assumed
    /\ \/ Begin
       \/ Receive
       \/ ReceiveFlush
       \/ DeliverAtOnce
       \/ NextByNumber
       \/ NextOfRest
       \/ Forget
       \/ Forward
       \/ Advance
    /\ Assumed'

Spec == Init /\ [][Next]_variables

(* a process has seen what it has multicast or delivered, and only messages of views that it has installed *)
SeenInv ==
    ((\A m \in MessageSort : (m \in sent => <<sender(m), m>> \in seen)) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in delivered => <<p, m>> \in seen)) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in seen => (m \in sent /\ (<<p, view(m)>> \in at \/ <<p, view(m)>> \in left)))))

(* a causal past includes that of each message in it, has no cycle, and has no message of a later view *)
PastInv ==
    ((\A m \in MessageSort, x \in MessageSort : ((m \in sent /\ past(m, x)) => (x \in sent /\ x # m /\ ~ (before(view(m), view(x)))))) /\ (\A m \in MessageSort, x \in MessageSort, y \in MessageSort : ((m \in sent /\ past(m, x) /\ past(x, y)) => past(m, y))) /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in seen /\ past(m, x)) => <<p, x>> \in seen)))

(* processes and messages wait only for causes of their view, and only at the destinations of these *)
WaitsForItsPastInv ==
    ((\A p \in ProcessSort, y \in MessageSort, q \in ProcessSort : (<<p, y, q>> \in context => (<<p, y>> \in seen /\ to(y, q) /\ <<p, view(y)>> \in at))) /\ (\A m \in MessageSort, y \in MessageSort, q \in ProcessSort : ((m \in sent /\ after(m, y, q)) => ((past(m, y) /\ view(y) = view(m)) /\ to(y, q)))))

(* a process that has delivered a message has delivered all its causes for the process in the same view *)
CausesDeliveredInv ==
    (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in delivered => (\A x \in MessageSort : (((past(m, x) /\ view(x) = view(m)) /\ to(x, p)) => <<p, x>> \in delivered))))

(* with a message, a packet has each unstable cause that does not go wherever the message goes *)
SentWithCausesInv ==
    ((\A m \in MessageSort, y \in MessageSort, x \in MessageSort : ((m \in sent /\ along(m, y)) => ((past(y, x) /\ view(x) = view(y)) => (along(m, x) \/ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)) \/ (\A d \in ProcessSort : (to(y, d) => to(x, d))))))) /\ (\A p \in ProcessSort, k \in ViewSort, y \in MessageSort, x \in MessageSort : (<<p, k, y>> \in carried => ((past(y, x) /\ view(x) = view(y)) => (<<p, k, x>> \in carried \/ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)) \/ (\A d \in ProcessSort : (to(y, d) => to(x, d))))))))

(* with a message, a process has got each unstable cause that does not go wherever the message goes *)
HeldWithCausesInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : (<<p, m>> \in got => ((past(m, x) /\ view(x) = view(m)) => (<<p, x>> \in got \/ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)) \/ (\A d \in ProcessSort : (to(m, d) => to(x, d)))))))

(* a process has got each unstable message of its view that it has seen *)
SeenIsHeldInv ==
    (\A p \in ProcessSort, x \in MessageSort : ((<<p, x>> \in seen /\ <<p, view(x)>> \in at) => (<<p, x>> \in got \/ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)))))

(* a message that a process has seen is, at each destination, delivered, in the context, or behind a later one *)
CoveredInv ==
    (\A p \in ProcessSort, y \in MessageSort, q \in ProcessSort : ((<<p, y>> \in seen /\ <<p, view(y)>> \in at /\ to(y, q) /\ ~ (<<q, y>> \in delivered)) => (<<p, y, q>> \in context \/ (\E z \in MessageSort : (<<p, z>> \in seen /\ to(z, q) /\ (past(z, y) /\ view(y) = view(z)))))))

(* a cause of a message is, at each destination, delivered, waited for, or behind a later cause *)
MessageCoveredInv ==
    (\A m \in MessageSort, y \in MessageSort, q \in ProcessSort : ((m \in sent /\ (past(m, y) /\ view(y) = view(m)) /\ to(y, q) /\ ~ (<<q, y>> \in delivered)) => (after(m, y, q) \/ (\E z \in MessageSort : ((past(m, z) /\ view(z) = view(m)) /\ to(z, q) /\ (past(z, y) /\ view(y) = view(z)))))))

(* a process delivers a message once, and neither before a cause of it nor before a message of an earlier view *)
InOrderInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : (<<p, m, x>> \in first => (<<p, m>> \in delivered /\ <<p, x>> \in delivered /\ m # x /\ ~ (past(m, x)) /\ ~ (before(view(x), view(m))))))

(* a process that has delivered what a message waits for has delivered all its causes for the process *)
WaitsSufficeInv ==
    (\A p \in ProcessSort, m \in MessageSort : ((m \in sent /\ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))) => (\A x \in MessageSort : (((past(m, x) /\ view(x) = view(m)) /\ to(x, p)) => <<p, x>> \in delivered))))

(* a process with nothing for itself in its context has delivered all that it has seen for itself in its view *)
ContextSufficesInv ==
    (\A p \in ProcessSort, y \in MessageSort : (((\A x \in MessageSort : ~ (<<p, x, p>> \in context)) /\ <<p, y>> \in seen /\ <<p, view(y)>> \in at /\ to(y, p)) => <<p, y>> \in delivered))

(* no process delivers a message before one in its causal past, whatever their views and primitives *)
CausalInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : (<<p, m, x>> \in first => ~ (past(m, x))))

==============================================================================
