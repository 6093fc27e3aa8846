------------------------------- MODULE PRFlush -------------------------------
(****************************************************************************)
(* The transition system `flush` of src/vsync/modelcheck/proofs, which      *)
(* proves that members that complete a flush have got the same messages of  *)
(* the old views, except for stable ones; for any number of processes,      *)
(* messages, destination lists, joiners and overlapping view changes, and   *)
(* any wrong suspicions. It is a projection of PRMulticasts. It leaves      *)
(* out: the network (a packet that was sent may arrive at any time, and     *)
(* any number of times); acknowledgements (a process may forget a message   *)
(* once all its destinations have delivered it). Written by `vsync dev      *)
(* prove --write`.                                                          *)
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
    settled    \* it had got the message when the flush of its view was complete

variables == <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled>>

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
    /\ got = {}
    /\ had = {}
    /\ complete = {e \in ViewSort : (\A p \in ProcessSort : ~ (member(e, p) /\ senior(e, p)))}
    /\ staying = {}
    /\ settled = {}

(* the sender of m multicasts it, as a CBCAST or as an ABCAST *)
Begin ==
    /\ UNCHANGED <<crashed, known, at, left, carried, flushes, confirmed, readies, complete, staying, settled>>
    /\ \E m \in MessageSort :
        /\ ~ (sender(m) \in crashed)
        /\ ~ (m \in sent)
        /\ (<<sender(m), view(m)>> \in at /\ (\A i \in ViewSort : (before(view(m), i) => ~ (<<sender(m), i>> \in known))))
        /\ (\A q \in ProcessSort : (to(m, q) => member(view(m), q)))
        /\ along(m, m)
        /\ (\A x \in MessageSort : ((along(m, x) /\ x # m) => (<<sender(m), x>> \in received /\ view(x) = view(m))))
        /\ ((\A x \in MessageSort : ((<<sender(m), x>> \in received /\ view(x) = view(m) /\ ~ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered))) => along(m, x))) \/ (\A x \in MessageSort : ((along(m, x) => x = m) /\ ((<<sender(m), x>> \in received /\ view(x) = view(m) /\ ~ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered))) => (\A d \in ProcessSort : (to(m, d) => to(x, d)))))))
        /\ sent' = sent \cup {m}
        /\ received' = received \cup {<<sender(m), m>>}
        /\ got' = got \cup {<<sender(m), m>>}
        /\ had' = had \cup {e \in {sender(m)} \X ViewSort \X {m} : ~ (<<sender(m), e[2]>> \in known)}
        /\ delivered' = delivered \cup {e \in {sender(m)} \X {m} : (~ (ordered(m)) /\ to(m, sender(m)))}

(* p receives m from its sender, with the messages that it piggybacks *)
Receive ==
    /\ UNCHANGED <<crashed, known, at, left, sent, carried, flushes, confirmed, readies, delivered, complete, staying, settled>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, carried, confirmed, readies, delivered, complete, staying, settled>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, got, had, complete, staying, settled>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ ~ (ordered(m))
            /\ delivered' = delivered \cup {<<p, m>>}

(* outside a flush, p delivers the ABCAST m, which has the least place *)
NextByNumber ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, got, had, complete, staying, settled>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ (<<p, view(m)>> \in at /\ (\A i \in ViewSort : (before(view(m), i) => ~ (<<p, i>> \in known))))
            /\ ordered(m)
            /\ delivered' = delivered \cup {<<p, m>>}

(* the flush of view k is complete, and p delivers the remaining ABCAST m *)
NextOfRest ==
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, readies, got, had, complete, staying, settled>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ (<<p, m>> \in received /\ <<p, view(m)>> \in at /\ to(m, p) /\ ~ (<<p, m>> \in delivered))
            /\ ordered(m)
            /\ delivered' = delivered \cup {<<p, m>>}
            /\ \E k \in ViewSort :
                /\ (<<p, k>> \in known /\ member(k, p) /\ ~ (<<p, k>> \in at) /\ ~ (<<p, k>> \in left))
                /\ (\A q \in ProcessSort : ((listed(p, k, q) /\ senior(k, q)) => <<p, q, k>> \in readies))

(* p forgets the messages `gone`, and with them the numbers of the messages `lost` *)
Forget ==
    /\ UNCHANGED <<crashed, known, at, left, sent, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E gone \in SUBSET MessageSort :
            /\ (\A x \in MessageSort : (x \in gone => (<<p, x>> \in received /\ <<p, view(x)>> \in at /\ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)))))
            /\ received' = {e \in ProcessSort \X MessageSort : (<<e[1], e[2]>> \in received /\ ~ (e[1] = p /\ e[2] \in gone))}
            /\ \E lost \in SUBSET MessageSort :
                /\ (\A x \in MessageSort : ((x \in lost /\ <<p, x>> \in received) => (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered))))

(* p stops, at any point *)
Crash ==
    /\ UNCHANGED <<known, at, left, sent, received, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ crashed' = crashed \cup {p}

(* p is told of the next view, and forwards all that it holds of earlier views *)
Forward ==
    /\ UNCHANGED <<crashed, at, left, sent, received, confirmed, readies, delivered, got, had, complete, staying, settled>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, delivered, got, had>>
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
    /\ UNCHANGED <<crashed, known, at, left, sent, received, carried, flushes, confirmed, delivered, got, had, complete, staying, settled>>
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
    /\ UNCHANGED <<crashed, known, sent, carried, flushes, confirmed, readies, delivered, got, had, complete, staying, settled>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E j \in ViewSort :
            /\ (<<p, j>> \in known /\ member(j, p) /\ ~ (<<p, j>> \in at) /\ ~ (<<p, j>> \in left))
            /\ (\A i \in ViewSort : ((before(i, j) /\ member(i, p)) => (<<p, i>> \in at \/ <<p, i>> \in left)))
            /\ at' = {e \in ProcessSort \X ViewSort : ((e[1] = p /\ e[2] = j) \/ (e[1] # p /\ <<e[1], e[2]>> \in at))}
            /\ left' = left \cup {e \in {p} \X ViewSort : before(e[2], j)}
            /\ received' = {e \in ProcessSort \X MessageSort : (<<e[1], e[2]>> \in received /\ ~ (e[1] = p /\ before(view(e[2]), j)))}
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

(* a process is told of views in order while it is a member, and installs them in order *)
ToldInOrderInv ==
    ((\A p \in ProcessSort, j \in ViewSort, k \in ViewSort : ((<<p, k>> \in known /\ before(j, k)) => <<p, j>> \in known)) /\ (\A p \in ProcessSort, k \in ViewSort : ((<<p, k>> \in known /\ senior(k, p)) => member(k, p))) /\ (\A p \in ProcessSort, k \in ViewSort : (<<p, k>> \in at => (member(k, p) /\ <<p, k>> \in known))) /\ (\A p \in ProcessSort, j \in ViewSort, k \in ViewSort : (<<p, k>> \in at => (<<p, j>> \in left <=> before(j, k)))) /\ (\A p \in ProcessSort, j \in ViewSort, k \in ViewSort : ((<<p, k>> \in left /\ before(j, k)) => <<p, j>> \in left)))

(* a message is multicast by a member of its view to members of it, and only then can a process get it *)
SentInViewInv ==
    ((\A m \in MessageSort : (m \in sent => (member(view(m), sender(m)) /\ <<sender(m), view(m)>> \in known))) /\ (\A m \in MessageSort, p \in ProcessSort : ((m \in sent /\ to(m, p)) => member(view(m), p))) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in got => m \in sent)))

(* only a destination delivers a message, after it has got it and installed its view *)
DeliveredInViewInv ==
    (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in delivered => (to(m, p) /\ <<p, m>> \in got /\ (<<p, view(m)>> \in at \/ <<p, view(m)>> \in left))))

(* continuing members exchange Flush when told of a view, and send Ready when they have it from all *)
MarksInv ==
    ((\A p \in ProcessSort, q \in ProcessSort, k \in ViewSort : (<<p, q, k>> \in flushes => (<<q, k>> \in known /\ (member(k, q) /\ senior(k, q)) /\ (member(k, p) /\ senior(k, p))))) /\ (\A p \in ProcessSort, k \in ViewSort : (<<p, k>> \in confirmed => (<<p, k>> \in known /\ (member(k, p) /\ senior(k, p))))) /\ (\A p \in ProcessSort, q \in ProcessSort, k \in ViewSort : ((<<p, k>> \in confirmed /\ (member(k, q) /\ senior(k, q))) => <<p, q, k>> \in flushes)) /\ (\A p \in ProcessSort, q \in ProcessSort, k \in ViewSort : (<<p, q, k>> \in readies => <<q, k>> \in confirmed)))

(* a view is complete if and only if all continuing members have sent Ready *)
CompleteInv ==
    (\A k \in ViewSort : ((\A q \in ProcessSort : ((member(k, q) /\ senior(k, q)) => <<q, k>> \in confirmed)) <=> k \in complete))

(* a process that has left a view is a member of a later, complete view, and was told of it *)
InstalledWhenCompleteInv ==
    (\A p \in ProcessSort, j \in ViewSort : (<<p, j>> \in left => (\E k \in ViewSort : (before(j, k) /\ <<p, k>> \in known /\ member(k, p) /\ k \in complete))))

(* a member of a view that is also a member of a later, complete one is staying *)
StayingIfCompleteInv ==
    (\A p \in ProcessSort, j \in ViewSort, k \in ViewSort : ((k \in complete /\ before(j, k) /\ member(j, p) /\ member(k, p)) => <<p, j>> \in staying))

(* only such a member is staying *)
StayingOnlyIfCompleteInv ==
    (\A p \in ProcessSort, j \in ViewSort : (<<p, j>> \in staying => (member(j, p) /\ (\E k \in ViewSort : (k \in complete /\ before(j, k) /\ member(k, p))))))

(* the messages that a process holds, has sent or had before a view are among those that it has got *)
MessagesTracedInv ==
    ((\A p \in ProcessSort, x \in MessageSort : (<<p, x>> \in received => (<<p, x>> \in got /\ ~ (<<p, view(x)>> \in left)))) /\ (\A p \in ProcessSort, k \in ViewSort, x \in MessageSort : (<<p, k, x>> \in had => <<p, x>> \in got)) /\ (\A p \in ProcessSort, k \in ViewSort, x \in MessageSort : ((<<p, x>> \in got /\ ~ (<<p, k>> \in known)) => <<p, k, x>> \in had)) /\ (\A m \in MessageSort, x \in MessageSort : ((m \in sent /\ along(m, x)) => (<<sender(m), x>> \in got /\ view(x) = view(m)))) /\ (\A p \in ProcessSort, k \in ViewSort, x \in MessageSort : (<<p, k, x>> \in carried => (<<p, x>> \in got /\ <<p, p, k>> \in flushes /\ before(view(x), k)))))

(* a process keeps the messages that it has got until they are stable or it leaves their view *)
MessagesRetainedInv ==
    (\A p \in ProcessSort, x \in MessageSort : (<<p, x>> \in got => (<<p, x>> \in received \/ <<p, view(x)>> \in left \/ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)))))

(* once told of a view, a process has only earlier messages that a continuing member had before it was told *)
MessagesFromEachOtherInv ==
    (\A p \in ProcessSort, k \in ViewSort, x \in MessageSort : ((<<p, x>> \in got /\ before(view(x), k) /\ (<<p, k>> \in known \/ ~ (senior(k, p)))) => (\E y \in ProcessSort : ((member(k, y) /\ senior(k, y)) /\ <<y, k, x>> \in had))))

(* a Flush carries the messages that its sender had, unless they are stable or all have them already *)
MessagesCarriedInv ==
    (\A y \in ProcessSort, q \in ProcessSort, k \in ViewSort, x \in MessageSort : ((<<y, y, k>> \in flushes /\ <<y, k, x>> \in had /\ before(view(x), k) /\ member(k, q) /\ member(view(x), q)) => (<<y, k, x>> \in carried \/ (<<q, x>> \in got \/ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered))))))

(* a member with the Flush of another has the messages that the other had, unless they are stable *)
MessagesHeardInv ==
    (\A q \in ProcessSort, y \in ProcessSort, k \in ViewSort, x \in MessageSort : ((<<q, y, k>> \in flushes /\ <<y, k, x>> \in had /\ before(view(x), k) /\ member(view(x), q)) => (<<q, x>> \in got \/ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)))))

(* a staying member gets no further message for itself of that view *)
NothingNewInv ==
    ((\A p \in ProcessSort, x \in MessageSort : ((<<p, view(x)>> \in staying /\ to(x, p) /\ <<p, x>> \in got) => <<p, x>> \in settled)) /\ (\A p \in ProcessSort, x \in MessageSort : (<<p, x>> \in settled => (<<p, view(x)>> \in staying /\ <<p, x>> \in got))))

(* the continuing members of a complete view have all unstable, earlier messages of anyone who was told of it *)
MessagesAlikeInv ==
    (\A p \in ProcessSort, q \in ProcessSort, k \in ViewSort, x \in MessageSort : ((k \in complete /\ before(view(x), k) /\ (<<p, k>> \in known \/ ~ (senior(k, p))) /\ <<p, x>> \in got /\ member(k, q) /\ member(view(x), q)) => (<<q, x>> \in got \/ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)))))

(* a staying member has been told of a later view *)
StayingIsBlockedInv ==
    (\A p \in ProcessSort, j \in ViewSort : (<<p, j>> \in staying => (\E k \in ViewSort : (before(j, k) /\ <<p, k>> \in known))))

(* a member leaves a view only when it is staying *)
LeftWhenStayingInv ==
    (\A p \in ProcessSort, j \in ViewSort : ((<<p, j>> \in left /\ member(j, p)) => <<p, j>> \in staying))

(* if one member that stays beyond a view has got a message of it, so has every other, unless it is stable *)
SameMessagesInv ==
    (\A p \in ProcessSort, q \in ProcessSort, x \in MessageSort : ((<<p, view(x)>> \in staying /\ <<q, view(x)>> \in staying /\ <<p, x>> \in got) => (<<q, x>> \in got \/ (\A d \in ProcessSort : (to(x, d) => <<d, x>> \in delivered)))))

==============================================================================
