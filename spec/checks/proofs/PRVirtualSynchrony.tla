------------------------- MODULE PRVirtualSynchrony --------------------------
(****************************************************************************)
(* The transition system `virtual_synchrony` of                             *)
(* src/vsync/modelcheck/proofs, which proves virtual synchrony              *)
(* (ListProperties!VirtualSynchronyInv): processes that leave a view have   *)
(* delivered the same messages of it among those addressed to both,         *)
(* including all that one of them multicast; and a destination skips no     *)
(* cause of what it delivers, even one of an earlier view. It is a          *)
(* projection of PRMulticasts. It leaves out: nothing beyond `flush` and    *)
(* `causal_order`. Written by `vsync dev prove --write`.                    *)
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
    crashed,   \* the process has crashed
    known,     \* it has been told of this view, or of a later one
    at,        \* this is its current view
    left,      \* it has installed a later view
    sent,      \* the message has been multicast
    received,  \* the process holds the message
    carried,   \* its Flush for this view carried the message
    flushes,   \* it has had Flush for this view from the second process, which may be itself
    confirmed, \* it has sent Ready for this view
    readies,   \* it has had Ready for this view from the second process, which may be itself
    delivered, \* it has delivered the message
    got,       \* it holds the message, or has held it
    had,       \* it got the message before it was told of this view
    complete,  \* all members that continue into this view have sent Ready
    staying,   \* it is a member of this view, and continues into a complete later one
    settled,   \* it had got the message when the flush of its view was complete
    seen,      \* the message is in the causal past of the process
    context,   \* the next multicast of the first process has to wait for the message at the second
    able,      \* the message and its causes for the process are settled there
    sealed     \* it had seen the message when it left the view of the message

variables == <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, seen, context, able, sealed>>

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

(* a staying member gets no further message for itself of that view (proved by flush) *)
NothingNewInv ==
    ((\A p \in ProcessSort, x \in MessageSort : ((<<p, view(x)>> \in staying /\ to(x, p) /\ <<p, x>> \in got) => <<p, x>> \in settled)) /\ (\A p \in ProcessSort, x \in MessageSort : (<<p, x>> \in settled => (<<p, view(x)>> \in staying /\ <<p, x>> \in got))))

(* only such a member is staying (proved by flush) *)
StayingOnlyIfCompleteInv ==
    (\A p \in ProcessSort, j \in ViewSort : (<<p, j>> \in staying => (member(j, p) /\ (\E k \in ViewSort : (k \in complete /\ before(j, k) /\ member(k, p))))))

(* a member leaves a view only when it is staying (proved by flush) *)
LeftWhenStayingInv ==
    (\A p \in ProcessSort, j \in ViewSort : ((<<p, j>> \in left /\ member(j, p)) => <<p, j>> \in staying))

(* if one member that stays beyond a view has got a message of it, so has every other, unless it is stable (proved by flush) *)
SameMessagesInv ==
    (\A p \in ProcessSort, q \in ProcessSort, x \in MessageSort : ((<<p, view(x)>> \in staying /\ <<q, view(x)>> \in staying /\ <<p, x>> \in got) => (<<q, x>> \in got \/ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)))))

(* a process has seen what it has multicast or delivered, and only messages of views that it has installed (proved by causal_order) *)
SeenInv ==
    ((\A m \in MessageSort : (m \in sent => <<sender(m), m>> \in seen)) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in delivered => <<p, m>> \in seen)) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in seen => (m \in sent /\ (<<p, view(m)>> \in at \/ <<p, view(m)>> \in left)))))

(* a causal past includes that of each message in it, has no cycle, and has no message of a later view (proved by causal_order) *)
PastInv ==
    ((\A m \in MessageSort, x \in MessageSort : ((m \in sent /\ past(m, x)) => (x \in sent /\ x # m /\ ~ (before(view(m), view(x)))))) /\ (\A m \in MessageSort, x \in MessageSort, y \in MessageSort : ((m \in sent /\ past(m, x) /\ past(x, y)) => past(m, y))) /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in seen /\ past(m, x)) => <<p, x>> \in seen)))

(* processes and messages wait only for causes of their view, and only at the destinations of these (proved by causal_order) *)
WaitsForItsPastInv ==
    ((\A p \in ProcessSort, y \in MessageSort, q \in ProcessSort : (<<p, y, q>> \in context => (<<p, y>> \in seen /\ to(y, q) /\ <<p, view(y)>> \in at))) /\ (\A m \in MessageSort, y \in MessageSort, q \in ProcessSort : ((m \in sent /\ after(m, y, q)) => ((past(m, y) /\ view(y) = view(m)) /\ to(y, q)))))

(* a process that has delivered a message has delivered all its causes for the process in the same view (proved by causal_order) *)
CausesDeliveredInv ==
    (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in delivered => (\A x \in MessageSort : (((past(m, x) /\ view(x) = view(m)) /\ to(x, p)) => <<p, x>> \in delivered))))

(* a process has got each unstable message of its view that it has seen (proved by causal_order) *)
SeenIsHeldInv ==
    (\A p \in ProcessSort, x \in MessageSort : ((<<p, x>> \in seen /\ <<p, view(x)>> \in at) => (<<p, x>> \in got \/ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)))))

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
    /\ NothingNewInv
    /\ StayingOnlyIfCompleteInv
    /\ LeftWhenStayingInv
    /\ SameMessagesInv
    /\ SeenInv
    /\ PastInv
    /\ WaitsForItsPastInv
    /\ CausesDeliveredInv
    /\ SeenIsHeldInv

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
    /\ seen = {}
    /\ context = {}
    /\ able = {}
    /\ sealed = {}

(* the sender of m multicasts it, as a CBCAST or as an ABCAST *)
Begin ==
    /\ UNCHANGED <<crashed, known, at, left, carried, flushes, confirmed, readies, complete, staying, settled, able, sealed>>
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
        /\ sent' = sent \cup {m}
        /\ received' = received \cup {<<sender(m), m>>}
        /\ got' = got \cup {<<sender(m), m>>}
        /\ had' = had \cup {e \in {sender(m)} \X ViewSort \X {m} : ~ (<<sender(m), e[2]>> \in known)}
        /\ seen' = seen \cup {<<sender(m), m>>}
        /\ delivered' = delivered \cup {e \in {sender(m)} \X {m} : (~ (ordered(m)) /\ to(m, sender(m)))}
        /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : ((e[1] # sender(m) /\ <<e[1], e[2], e[3]>> \in context) \/ (e[1] = sender(m) /\ ((<<sender(m), e[2], e[3]>> \in context /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3]) /\ (e[3] # sender(m) \/ ordered(m))))))}

(* p receives m from its sender, with the messages that it piggybacks *)
Receive ==
    /\ UNCHANGED <<crashed, known, at, left, sent, carried, flushes, confirmed, readies, delivered, complete, staying, settled, seen, context, able, sealed>>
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

(* p receives Flush for view k from q, with what it carries *)
ReceiveFlush ==
    /\ UNCHANGED <<crashed, known, at, left, sent, carried, confirmed, readies, delivered, complete, staying, settled, seen, context, able, sealed>>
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

(* p delivers the CBCAST m, which waits for nothing there *)
DeliverAtOnce ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, got, had, complete, staying, settled, able, sealed>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))
            /\ ~ (ordered(m))
            /\ delivered' = delivered \cup {<<p, m>>}
            /\ seen' = seen \cup {e \in {p} \X MessageSort : (e[2] = m \/ past(m, e[2]))}
            /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : ((e[1] # p /\ <<e[1], e[2], e[3]>> \in context) \/ (e[1] = p /\ (((<<p, e[2], e[3]>> \in context /\ ((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3])))) \/ (<<p, e[2], e[3]>> \in context /\ ~ (e[2] = m \/ (\E r \in ProcessSort : after(m, e[2], r)))) \/ (((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3]))) /\ (\A r \in ProcessSort : ~ (<<p, e[2], r>> \in context)))) /\ <<p, e[2]>> \in received /\ ~ (e[3] = p /\ (e[2] = m \/ <<p, e[2]>> \in delivered)))))}

(* outside a flush, p delivers the ABCAST m, which has the least place *)
NextByNumber ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, got, had, complete, staying, settled, able, sealed>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))
            /\ (<<p, view(m)>> \in at /\ (\A i \in ViewSort : (before(view(m), i) => ~ (<<p, i>> \in known))))
            /\ ordered(m)
            /\ delivered' = delivered \cup {<<p, m>>}
            /\ seen' = seen \cup {e \in {p} \X MessageSort : (e[2] = m \/ past(m, e[2]))}
            /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : ((e[1] # p /\ <<e[1], e[2], e[3]>> \in context) \/ (e[1] = p /\ (((<<p, e[2], e[3]>> \in context /\ ((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3])))) \/ (<<p, e[2], e[3]>> \in context /\ ~ (e[2] = m \/ (\E r \in ProcessSort : after(m, e[2], r)))) \/ (((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3]))) /\ (\A r \in ProcessSort : ~ (<<p, e[2], r>> \in context)))) /\ <<p, e[2]>> \in received /\ ~ (e[3] = p /\ (e[2] = m \/ <<p, e[2]>> \in delivered)))))}

(* the flush of view k is complete, and p delivers the remaining ABCAST m *)
NextOfRest ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, got, had, complete, staying, settled, able, sealed>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))
            /\ ordered(m)
            /\ delivered' = delivered \cup {<<p, m>>}
            /\ seen' = seen \cup {e \in {p} \X MessageSort : (e[2] = m \/ past(m, e[2]))}
            /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : ((e[1] # p /\ <<e[1], e[2], e[3]>> \in context) \/ (e[1] = p /\ (((<<p, e[2], e[3]>> \in context /\ ((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3])))) \/ (<<p, e[2], e[3]>> \in context /\ ~ (e[2] = m \/ (\E r \in ProcessSort : after(m, e[2], r)))) \/ (((after(m, e[2], e[3]) /\ ~ (to(m, e[3]))) \/ (e[2] = m /\ to(m, e[3]))) /\ (\A r \in ProcessSort : ~ (<<p, e[2], r>> \in context)))) /\ <<p, e[2]>> \in received /\ ~ (e[3] = p /\ (e[2] = m \/ <<p, e[2]>> \in delivered)))))}
            /\ \E k \in ViewSort :
                /\ (<<p, k>> \in known /\ member(k, p) /\ ~ (<<p, k>> \in at) /\ ~ (<<p, k>> \in left))
                /\ (\A q \in ProcessSort : ((listed(p, k, q) /\ senior(k, q)) => <<p, q, k>> \in readies))

(* p forgets the messages `gone`, and with them the numbers of the messages `lost` *)
Forget ==
    /\ UNCHANGED <<crashed, known, at, left, sent, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, seen, able, sealed>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E gone \in SUBSET MessageSort :
            /\ (\A x \in MessageSort : (x \in gone => (<<p, x>> \in received /\ <<p, view(x)>> \in at /\ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)))))
            /\ received' = {e \in ProcessSort \X MessageSort : (<<e[1], e[2]>> \in received /\ ~ (e[1] = p /\ e[2] \in gone))}
            /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : (<<e[1], e[2], e[3]>> \in context /\ ~ (e[1] = p /\ e[2] \in gone))}
            /\ \E lost \in SUBSET MessageSort :
                /\ (\A x \in MessageSort : ((x \in lost /\ <<p, x>> \in received) => (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered))))

(* p stops, at any point *)
Crash ==
    /\ UNCHANGED <<known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, seen, context, able, sealed>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ crashed' = crashed \cup {p}

(* p is told of the next view, and forwards all that it holds of earlier views *)
Forward ==
    /\ UNCHANGED <<crashed, at, left, sent, received, confirmed, readies, delivered, got, had, complete, staying, settled, seen, context, able, sealed>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E k \in ViewSort :
            /\ member(k, p)
            /\ ~ (<<p, k>> \in known)
            /\ (\A i \in ViewSort : ((before(i, k) /\ member(i, p)) => <<p, i>> \in known))
            /\ known' = known \cup {e \in {p} \X ViewSort : ~ (before(k, e[2]))}
            /\ flushes' = flushes \cup {e \in {p} \X {p} \X {k} : senior(k, p)}
            /\ carried' = carried \cup {e \in {p} \X {k} \X MessageSort : (senior(k, p) /\ before(view(e[3]), k) /\ <<p, e[3]>> \in received)}

(* p has Flush for view k from all continuing members, and sends Ready *)
Confirm ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, delivered, got, had, seen, context, sealed>>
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

(* p receives Ready for view k from q *)
ReceiveReady ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, delivered, got, had, complete, staying, settled, seen, context, able, sealed>>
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
    /\ UNCHANGED <<crashed, known, sent, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled, seen, able>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ (\A m \in MessageSort : ((<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered)) => ~ (\A x \in MessageSort : (after(m, x, p) => <<p, x>> \in delivered))))
        /\ sealed' = sealed \cup {e \in {p} \X MessageSort : (<<p, e[2]>> \in seen /\ <<p, view(e[2])>> \in at)}
        /\ \E j \in ViewSort :
            /\ (<<p, j>> \in known /\ member(j, p) /\ ~ (<<p, j>> \in at) /\ ~ (<<p, j>> \in left))
            /\ (\A i \in ViewSort : ((before(i, j) /\ member(i, p)) => (<<p, i>> \in at \/ <<p, i>> \in left)))
            /\ at' = {e \in ProcessSort \X ViewSort : ((e[1] = p /\ e[2] = j) \/ (e[1] # p /\ <<e[1], e[2]>> \in at))}
            /\ left' = left \cup {e \in {p} \X ViewSort : before(e[2], j)}
            /\ received' = {e \in ProcessSort \X MessageSort : (<<e[1], e[2]>> \in received /\ ~ (e[1] = p /\ before(view(e[2]), j)))}
            /\ context' = {e \in ProcessSort \X MessageSort \X ProcessSort : (<<e[1], e[2], e[3]>> \in context /\ ~ (e[1] = p /\ before(view(e[2]), j)))}
            /\ \E k \in ViewSort :
                /\ (<<p, k>> \in known /\ member(k, p) /\ ~ (<<p, k>> \in at) /\ ~ (<<p, k>> \in left))
                /\ (\A q \in ProcessSort : ((listed(p, k, q) /\ senior(k, q)) => <<p, q, k>> \in readies))

Next ==
    /\ Assumed
    /\ \/ Begin
       \/ Receive
       \/ ReceiveFlush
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

(* a member is able to deliver only messages for it that are settled, with their causes for it *)
AbleInv ==
    ((\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in able => (to(m, p) /\ <<p, m>> \in settled))) /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in able /\ (past(m, x) /\ view(x) = view(m)) /\ to(x, p)) => <<p, x>> \in able)))

(* if a member is not able to deliver a settled message for it, then a cause for it is not settled *)
UnableInv ==
    (\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in settled /\ to(m, p) /\ ~ (<<p, m>> \in able)) => (\E x \in MessageSort : ((past(m, x) /\ view(x) = view(m)) /\ to(x, p) /\ ~ (<<p, x>> \in settled)))))

(* a member that has left a view has delivered all of it that it was able to *)
DrainedInv ==
    (\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in able /\ <<p, view(m)>> \in left) => <<p, m>> \in delivered))

(* when a member leaves a view, it has got all unstable messages of it that it has seen, with their causes *)
SealedInv ==
    ((\A p \in ProcessSort, x \in MessageSort : (<<p, x>> \in sealed => (x \in sent /\ <<p, view(x)>> \in left /\ member(view(x), p) /\ (<<p, x>> \in got \/ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)))))) /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in sealed /\ (past(m, x) /\ view(x) = view(m))) => <<p, x>> \in sealed)))

(* a message is in a causal past in a later view only through a member that had seen it when it left its view *)
SeenThroughOthersInv ==
    ((\A p \in ProcessSort, x \in MessageSort : ((<<p, x>> \in seen /\ <<p, view(x)>> \in left) => (\E r \in ProcessSort : <<r, x>> \in sealed))) /\ (\A m \in MessageSort, x \in MessageSort : ((m \in sent /\ past(m, x) /\ view(x) # view(m)) => (\E r \in ProcessSort : <<r, x>> \in sealed))))

(* an undelivered message that a member is able to deliver is, or has as a cause, one that waits for nothing *)
SomethingIsNextInv ==
    (\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in able /\ ~ (<<p, m>> \in delivered)) => (\E x \in MessageSort : ((x = m \/ (past(m, x) /\ view(x) = view(m))) /\ <<p, x>> \in able /\ ~ (<<p, x>> \in delivered) /\ (\A x1 \in MessageSort : (((past(x, x1) /\ view(x1) = view(x)) /\ to(x1, p)) => <<p, x1>> \in delivered))))))

(* a staying member is able to deliver a message for it that it has got with all its causes for it *)
AbleIfAllGotInv ==
    (\A p \in ProcessSort, m \in MessageSort : ((<<p, view(m)>> \in staying /\ to(m, p) /\ <<p, m>> \in got /\ (\A x \in MessageSort : (((past(m, x) /\ view(x) = view(m)) /\ to(x, p)) => <<p, x>> \in got))) => <<p, m>> \in able))

(* a staying destination has got each message that some member had seen when it left the view *)
SealedIsGotInv ==
    (\A r \in ProcessSort, q \in ProcessSort, x \in MessageSort : ((<<r, x>> \in sealed /\ to(x, q) /\ <<q, view(x)>> \in staying) => <<q, x>> \in got))

(* what a staying member has delivered in its view, each destination delivers before it leaves that view *)
StayingIsFollowedInv ==
    (\A p \in ProcessSort, q \in ProcessSort, m \in MessageSort : ((<<p, m>> \in delivered /\ <<p, view(m)>> \in staying /\ <<p, view(m)>> \in at /\ to(m, q) /\ <<q, view(m)>> \in left) => <<q, m>> \in delivered))

(* a destination that leaves a view has delivered all of it in the causal past of anyone who has left it *)
NothingLostInv ==
    (\A p \in ProcessSort, q \in ProcessSort, x \in MessageSort : ((<<p, x>> \in seen /\ <<p, view(x)>> \in left /\ to(x, q) /\ <<q, view(x)>> \in left) => <<q, x>> \in delivered))

(* two processes that have left a view have delivered the same messages of it, among those addressed to both *)
VirtualSynchronyInv ==
    (\A p \in ProcessSort, q \in ProcessSort, m \in MessageSort : ((<<p, m>> \in delivered /\ <<p, view(m)>> \in left /\ to(m, q) /\ <<q, view(m)>> \in left) => <<q, m>> \in delivered))

(* a process that has delivered a message has delivered all for it in its causal past, also of earlier views *)
ReliableCausalInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in delivered /\ past(m, x) /\ to(x, p)) => <<p, x>> \in delivered))

==============================================================================
