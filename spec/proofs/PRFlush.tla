------------------------------- MODULE PRFlush -------------------------------
(****************************************************************************)
(* The transition system of src/vsync/prove/flush.py, which proves virtual  *)
(* synchrony (VSProperties!VirtualSynchrony) of Flush: members that go      *)
(* from one view to the next together have delivered the same messages in   *)
(* it; for any number of processes, messages and overlapping view changes,  *)
(* and any wrong suspicions. It leaves out: net (a packet that was sent     *)
(* may arrive at any time, and any number of times); the order of members;  *)
(* histories, except for what was delivered and installed. Site views are   *)
(* those of Agree, in which no process returns. Written by `vsync dev       *)
(* prove --write` from that module; MCProveFlush shows that Flush refines   *)
(* it.                                                                      *)
(****************************************************************************)
CONSTANTS
    ProcessSort,
    ViewSort,
    MessageSort,
    first,        \* the first view
    before(_, _), \* the first of the two views comes before the second
    founder(_)    \* the process is a member of the first view

VARIABLES
    agreed,     \* the sites have agreed on this view
    member,     \* the process is a member of this view
    continuing, \* the process is a member of this view and of the one before: Continuing
    crashed,    \* the process has crashed
    known,      \* the process was told of this view, or of a later one
    current,    \* it has installed this view, or a later one
    sent,       \* it has multicast the message, in this view
    handed,     \* it has multicast or piggybacked the message
    received,   \* it holds the message, which is of its current view or a later one
    delivered,  \* it has delivered the message
    carried,    \* its Flush for this view carried the message
    flushes,    \* it has Flush for this view from the second process, which may be itself
    confirmed,  \* it has sent Ready for this view
    readies,    \* it has Ready for this view from the second process, which may be itself
    complete,   \* all continuing members have sent Ready for this view
    settled     \* some view between the two is complete

variables == <<agreed, member, continuing, crashed, known, current, sent, handed, received, delivered, carried, flushes, confirmed, readies, complete, settled>>

(* The axioms about the constant relations.                                 *)
Axioms ==
    /\ \* views are in order
       ((\A i \in ViewSort : ~ (before(i, i))) /\ (\A i \in ViewSort, j \in ViewSort, k \in ViewSort : ((before(i, j) /\ before(j, k)) => before(i, k))) /\ (\A i \in ViewSort, j \in ViewSort : (before(i, j) \/ before(j, i) \/ i = j)))
    /\ \* one view is the first
       (\A k \in ViewSort : (k = first \/ before(first, k)))

Init ==
    /\ agreed = {first}
    /\ member = {<<v, p>> \in {first} \X ProcessSort : founder(p)}
    /\ continuing = {}
    /\ crashed = {}
    /\ known = {<<p, v>> \in ProcessSort \X {first} : founder(p)}
    /\ current = {<<p, v>> \in ProcessSort \X {first} : founder(p)}
    /\ sent = {}
    /\ handed = {}
    /\ received = {}
    /\ delivered = {}
    /\ carried = {}
    /\ flushes = {}
    /\ confirmed = {}
    /\ readies = {}
    /\ complete = {}
    /\ settled = {}

(* the sites agree on the next view, to which no excluded process returns *)
Agree ==
    /\ UNCHANGED <<crashed, known, current, sent, handed, received, delivered, carried, flushes, confirmed, readies, complete, settled>>
    /\ \E j \in ViewSort :
        /\ j \in agreed
        /\ \E k \in ViewSort :
            /\ ~ (k \in agreed)
            /\ before(j, k)
            /\ (\A i \in ViewSort : (before(i, k) => (i \in agreed /\ ~ (before(j, i)))))
            /\ agreed' = agreed \cup {k}
            /\ \E new \in SUBSET ProcessSort :
                /\ (\A q \in ProcessSort, i \in ViewSort : ((<<i, q>> \in member /\ q \in new) => <<j, q>> \in member))
                /\ (\E q \in ProcessSort : (<<j, q>> \in member /\ q \in new))
                /\ member' = member \cup {<<v, p>> \in {k} \X ProcessSort : p \in new}
                /\ continuing' = continuing \cup {<<v, p>> \in {k} \X ProcessSort : (p \in new /\ <<j, p>> \in member)}

(* p stops, at any point *)
Crash ==
    /\ UNCHANGED <<agreed, member, continuing, known, current, sent, handed, received, delivered, carried, flushes, confirmed, readies, complete, settled>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ crashed' = crashed \cup {p}

(* p multicasts m in its view, with others that it holds, and delivers it to itself at once *)
Disseminate ==
    /\ UNCHANGED <<agreed, member, continuing, crashed, known, current, carried, flushes, confirmed, readies, complete, settled>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E m \in MessageSort :
            /\ (\A q \in ProcessSort, i \in ViewSort : ~ (<<q, m, i>> \in sent))
            /\ received' = received \cup {<<p, m>>}
            /\ delivered' = delivered \cup {<<p, m>>}
            /\ \E k \in ViewSort :
                /\ (<<p, k>> \in current /\ (\A i \in ViewSort : (before(k, i) => ~ (<<p, i>> \in current))))
                /\ <<k, p>> \in member
                /\ (\A i \in ViewSort : (before(k, i) => ~ (<<p, i>> \in known)))
                /\ sent' = sent \cup {<<p, m, k>>}
                /\ \E along \in SUBSET MessageSort :
                    /\ (\A x \in MessageSort : (x \in along => (<<p, x>> \in received /\ (\E r \in ProcessSort : <<r, x, k>> \in sent))))
                    /\ handed' = handed \cup {<<p0, m1>> \in {p} \X MessageSort : (m1 = m \/ m1 \in along)}

(* p gets m with a multicast of q, unless it was told that q is excluded *)
Receive ==
    /\ UNCHANGED <<agreed, member, continuing, crashed, known, current, sent, handed, delivered, carried, flushes, confirmed, readies, complete, settled>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E q \in ProcessSort :
            /\ \E m \in MessageSort :
                /\ <<q, m>> \in handed
                /\ \E k \in ViewSort :
                    /\ (\E r \in ProcessSort : <<r, m, k>> \in sent)
                    /\ <<k, p>> \in member
                    /\ (\A i \in ViewSort : ((<<p, i>> \in known /\ ~ (before(i, k))) => <<i, q>> \in member))
                    /\ received' = received \cup {<<p0, m1>> \in {p} \X {m} : ~ (\E i \in ViewSort : (before(k, i) /\ <<p, i>> \in current))}

(* p is told of the next view, and forwards the messages that it holds to the continuing members *)
Forward ==
    /\ UNCHANGED <<agreed, member, continuing, crashed, current, sent, handed, received, delivered, confirmed, readies, complete, settled>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E k \in ViewSort :
            /\ k \in agreed
            /\ <<k, p>> \in member
            /\ ~ (<<p, k>> \in known)
            /\ (\A i \in ViewSort : ((before(i, k) /\ <<i, p>> \in member) => <<p, i>> \in known))
            /\ known' = known \cup {<<p0, v>> \in {p} \X ViewSort : ~ (before(k, v))}
            /\ flushes' = flushes \cup {<<p0, p1, v>> \in {p} \X {p} \X {k} : <<k, p>> \in continuing}
            /\ carried' = carried \cup {<<p0, v, m>> \in {p} \X {k} \X MessageSort : (<<k, p>> \in continuing /\ <<p, m>> \in received /\ (\E r \in ProcessSort, j \in ViewSort : (<<r, m, j>> \in sent /\ before(j, k))))}

(* p receives Flush for view k from q, with the messages that it carries *)
ReceiveFlush ==
    /\ UNCHANGED <<agreed, member, continuing, crashed, known, current, sent, handed, delivered, carried, confirmed, readies, complete, settled>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E q \in ProcessSort :
            /\ \E k \in ViewSort :
                /\ <<q, k>> \in known
                /\ <<k, q>> \in continuing
                /\ <<k, p>> \in continuing
                /\ (\A i \in ViewSort : ((<<p, i>> \in known /\ ~ (before(i, k))) => <<i, q>> \in member))
                /\ received' = received \cup {<<p0, m>> \in {p} \X MessageSort : (<<q, k, m>> \in carried /\ (\E r \in ProcessSort, j \in ViewSort : (<<r, m, j>> \in sent /\ ~ (\E i \in ViewSort : (before(j, i) /\ <<p, i>> \in current)))))}
                /\ flushes' = flushes \cup {<<p0, p1, v>> \in {p} \X {q} \X {k} : ~ (<<p, k>> \in current)}

(* p has Flush for view k from all continuing members, and sends Ready *)
Confirm ==
    /\ UNCHANGED <<agreed, member, continuing, crashed, known, current, sent, handed, received, delivered, carried, flushes>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E k \in ViewSort :
            /\ <<p, k>> \in known
            /\ <<k, p>> \in continuing
            /\ ~ (<<p, p, k>> \in readies)
            /\ (\A q \in ProcessSort : (<<k, q>> \in continuing => <<p, q, k>> \in flushes))
            /\ confirmed' = confirmed \cup {<<p, k>>}
            /\ readies' = readies \cup {<<p, p, k>>}
            /\ complete' = complete \cup {v \in {k} : (\A q \in ProcessSort : (<<k, q>> \in continuing => (q = p \/ <<q, k>> \in confirmed)))}
            /\ settled' = settled \cup {<<v, v1>> \in ViewSort \X ViewSort : (before(v, k) /\ before(k, v1) /\ (\A q \in ProcessSort : (<<k, q>> \in continuing => (q = p \/ <<q, k>> \in confirmed))))}

(* p receives Ready for view k from q *)
ReceiveReady ==
    /\ UNCHANGED <<agreed, member, continuing, crashed, known, current, sent, handed, received, delivered, carried, flushes, confirmed, complete, settled>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E q \in ProcessSort :
            /\ \E k \in ViewSort :
                /\ <<q, k>> \in confirmed
                /\ <<k, p>> \in member
                /\ (\A i \in ViewSort : ((<<p, i>> \in known /\ ~ (before(i, k))) => <<i, q>> \in member))
                /\ readies' = readies \cup {<<p0, p1, v>> \in {p} \X {q} \X {k} : ~ (<<p, k>> \in current)}

(* p delivers a message that it holds, in the view in which it was multicast *)
DeliverHeld ==
    /\ UNCHANGED <<agreed, member, continuing, crashed, known, current, sent, handed, received, carried, flushes, confirmed, readies, complete, settled>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E q \in ProcessSort :
            /\ \E m \in MessageSort :
                /\ <<p, m>> \in received
                /\ delivered' = delivered \cup {<<p, m>>}
                /\ \E k \in ViewSort :
                    /\ <<q, m, k>> \in sent
                    /\ (<<p, k>> \in current /\ (\A i \in ViewSort : (before(k, i) => ~ (<<p, i>> \in current))))
                    /\ <<k, p>> \in member

(* p has Ready for some view k from all continuing members, and installs its next view j *)
Advance ==
    /\ UNCHANGED <<agreed, member, continuing, crashed, known, sent, handed, delivered, carried, confirmed, complete, settled>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ (\A q \in ProcessSort, m \in MessageSort, i \in ViewSort : ((<<p, m>> \in received /\ <<q, m, i>> \in sent /\ (<<p, i>> \in current /\ (\A i1 \in ViewSort : (before(i, i1) => ~ (<<p, i1>> \in current))))) => <<p, m>> \in delivered))
        /\ \E j \in ViewSort :
            /\ <<j, p>> \in member
            /\ <<p, j>> \in known
            /\ ~ (<<p, j>> \in current)
            /\ (\A i \in ViewSort : ((before(i, j) /\ <<i, p>> \in member) => <<p, i>> \in current))
            /\ current' = current \cup {<<p0, v>> \in {p} \X ViewSort : ~ (before(j, v))}
            /\ received' = {<<p0, m>> \in ProcessSort \X MessageSort : (<<p0, m>> \in received /\ (p0 # p \/ (\E q \in ProcessSort, i \in ViewSort : (<<q, m, i>> \in sent /\ ~ (before(i, j))))))}
            /\ flushes' = {<<p0, p1, v>> \in ProcessSort \X ProcessSort \X ViewSort : (<<p0, p1, v>> \in flushes /\ (p0 # p \/ before(j, v)))}
            /\ readies' = {<<p0, p1, v>> \in ProcessSort \X ProcessSort \X ViewSort : (<<p0, p1, v>> \in readies /\ (p0 # p \/ before(j, v)))}
            /\ \E k \in ViewSort :
                /\ <<p, k>> \in known
                /\ <<k, p>> \in member
                /\ ~ (<<p, k>> \in current)
                /\ (\A q \in ProcessSort : (<<k, q>> \in continuing => <<p, q, k>> \in readies))

Next ==
    \/ Agree
    \/ Crash
    \/ Disseminate
    \/ Receive
    \/ Forward
    \/ ReceiveFlush
    \/ Confirm
    \/ ReceiveReady
    \/ DeliverHeld
    \/ Advance

Spec == Init /\ [][Next]_variables

(* views are agreed on in order, and only agreed views have members *)
ViewsInOrderInv ==
    ((\A i \in ViewSort, k \in ViewSort : ((k \in agreed /\ before(i, k)) => i \in agreed)) /\ (\A k \in ViewSort, p \in ProcessSort : (<<k, p>> \in member => k \in agreed)) /\ first \in agreed /\ (\A k \in ViewSort : ((k \in agreed /\ k # first) => (\E q \in ProcessSort : <<k, q>> \in continuing))))

(* a member of two views is a member of all views between them *)
NobodyComesBackInv ==
    (\A i \in ViewSort, j \in ViewSort, k \in ViewSort, p \in ProcessSort : ((before(i, j) /\ before(j, k) /\ <<i, p>> \in member /\ <<k, p>> \in member) => <<j, p>> \in member))

(* continuing processes are the members of a view that were members of an earlier one *)
ContinuingInv ==
    ((\A k \in ViewSort, p \in ProcessSort : (<<k, p>> \in continuing => <<k, p>> \in member)) /\ (\A i \in ViewSort, k \in ViewSort, p \in ProcessSort : ((before(i, k) /\ <<i, p>> \in member /\ <<k, p>> \in member) => <<k, p>> \in continuing)))

(* each continuing process was a member of an earlier view *)
ContinuingFromBeforeInv ==
    (\A k \in ViewSort, p \in ProcessSort : (<<k, p>> \in continuing => (\E i \in ViewSort : (before(i, k) /\ <<i, p>> \in member))))

(* a process is told of views in order, and installs only views that it was told of *)
ToldInOrderInv ==
    ((\A p \in ProcessSort, i \in ViewSort, k \in ViewSort : ((<<p, k>> \in known /\ before(i, k)) => <<p, i>> \in known)) /\ (\A p \in ProcessSort, i \in ViewSort, k \in ViewSort : ((<<p, k>> \in current /\ before(i, k)) => <<p, i>> \in current)) /\ (\A p \in ProcessSort, k \in ViewSort : (<<p, k>> \in current => <<p, k>> \in known)) /\ (\A p \in ProcessSort, k \in ViewSort : (<<p, k>> \in known => k \in agreed)))

(* a message is multicast once, by a member of the view, which delivers it at once *)
OneSenderInv ==
    ((\A p \in ProcessSort, q \in ProcessSort, m \in MessageSort, j \in ViewSort, k \in ViewSort : ((<<p, m, j>> \in sent /\ <<q, m, k>> \in sent) => (p = q /\ j = k))) /\ (\A p \in ProcessSort, m \in MessageSort, k \in ViewSort : (<<p, m, k>> \in sent => (<<k, p>> \in member /\ <<p, m>> \in delivered /\ <<p, k>> \in current))))

(* with its multicasts, a process piggybacks messages of its view that it holds *)
HandedByMembersInv ==
    (\A p \in ProcessSort, q \in ProcessSort, m \in MessageSort, k \in ViewSort : ((<<p, m>> \in handed => (<<p, m>> \in received \/ <<p, m>> \in delivered)) /\ ((<<p, m>> \in handed /\ <<q, m, k>> \in sent) => (<<k, p>> \in member /\ <<p, k>> \in current))))

(* each message that is held, delivered or carried was multicast *)
OnlyWhatWasSentInv ==
    ((\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in received \/ <<p, m>> \in delivered) => (\E q \in ProcessSort, k \in ViewSort : <<q, m, k>> \in sent))) /\ (\A p \in ProcessSort, k \in ViewSort, m \in MessageSort : (<<p, k, m>> \in carried => (\E q \in ProcessSort, j \in ViewSort : (<<q, m, j>> \in sent /\ before(j, k))))))

(* a process holds no messages of earlier views, delivers none of later ones, and keeps delivered ones *)
HeldInTimeInv ==
    ((\A p \in ProcessSort, q \in ProcessSort, m \in MessageSort, k \in ViewSort : ((<<p, m>> \in delivered /\ <<q, m, k>> \in sent) => (<<p, m>> \in received \/ (\E i \in ViewSort : (before(k, i) /\ <<p, i>> \in current))))) /\ (\A p \in ProcessSort, q \in ProcessSort, m \in MessageSort, k \in ViewSort : ((<<p, m>> \in received /\ <<q, m, k>> \in sent) => ~ (\E i \in ViewSort : (before(k, i) /\ <<p, i>> \in current)))) /\ (\A p \in ProcessSort, q \in ProcessSort, m \in MessageSort, k \in ViewSort : ((<<p, m>> \in delivered /\ <<q, m, k>> \in sent) => <<p, k>> \in current)))

(* only members of a message's view deliver it *)
DeliveredByMembersInv ==
    (\A p \in ProcessSort, q \in ProcessSort, m \in MessageSort, k \in ViewSort : ((<<p, m>> \in delivered /\ <<q, m, k>> \in sent) => <<k, p>> \in member))

(* a process sends Flush only for views that it was told of, and into which it continues *)
CarriedByMembersInv ==
    ((\A p \in ProcessSort, k \in ViewSort, m \in MessageSort : (<<p, k, m>> \in carried => (<<p, k>> \in known /\ <<k, p>> \in continuing))) /\ (\A p \in ProcessSort, q \in ProcessSort, k \in ViewSort : (<<p, q, k>> \in flushes => (<<q, k>> \in known /\ <<k, q>> \in continuing))))

(* only members of views have messages; a process keeps what its Flush carried until it leaves that view *)
OnlyMembersHoldInv ==
    ((\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in received \/ <<p, m>> \in delivered) => (\E i \in ViewSort : <<i, p>> \in member))) /\ (\A p \in ProcessSort, k \in ViewSort, m \in MessageSort, r \in ProcessSort, j \in ViewSort : ((<<p, k, m>> \in carried /\ <<r, m, j>> \in sent) => ((<<p, m>> \in received \/ <<p, m>> \in delivered) \/ (\E i \in ViewSort : (before(j, i) /\ <<p, i>> \in current))))))

(* a process with another one's Flush has the messages that it carried, if it was a member of their view *)
FlushesHeardInv ==
    (\A p \in ProcessSort, q \in ProcessSort, k \in ViewSort, r \in ProcessSort, m \in MessageSort, j \in ViewSort : ((<<p, q, k>> \in flushes /\ <<q, k, m>> \in carried /\ <<r, m, j>> \in sent /\ <<j, p>> \in member /\ <<k, p>> \in continuing) => (<<p, m>> \in received \/ <<p, m>> \in delivered)))

(* a process that has sent Ready has the messages that each Flush carried, if it was a member of their view *)
ReadyMeansHeardInv ==
    ((\A p \in ProcessSort, k \in ViewSort : (<<p, k>> \in confirmed => (<<k, p>> \in continuing /\ <<p, k>> \in known))) /\ (\A p \in ProcessSort, q \in ProcessSort, k \in ViewSort : ((<<p, k>> \in confirmed /\ <<k, q>> \in continuing) => <<q, k>> \in known)) /\ (\A p \in ProcessSort, q \in ProcessSort, k \in ViewSort, r \in ProcessSort, m \in MessageSort, j \in ViewSort : ((<<p, k>> \in confirmed /\ <<q, k, m>> \in carried /\ <<r, m, j>> \in sent /\ <<j, p>> \in member) => (<<p, m>> \in received \/ <<p, m>> \in delivered))))

(* each Ready that was received was sent *)
ReadiesSentInv ==
    (\A p \in ProcessSort, q \in ProcessSort, k \in ViewSort : (<<p, q, k>> \in readies => <<q, k>> \in confirmed))

(* a view is complete if and only if all continuing members have sent Ready *)
CompleteInv ==
    ((\A k \in ViewSort : ((k \in agreed /\ k # first /\ (\A q \in ProcessSort : (<<k, q>> \in continuing => <<q, k>> \in confirmed))) => k \in complete)) /\ (\A k \in ViewSort, q \in ProcessSort : ((k \in complete /\ <<k, q>> \in continuing) => <<q, k>> \in confirmed)) /\ (\A k \in ViewSort : (k \in complete => (k \in agreed /\ k # first))))

(* two views are in `settled` if and only if there is a complete view between them *)
SettledInv ==
    ((\A j \in ViewSort, i \in ViewSort, k \in ViewSort : ((i \in complete /\ before(j, i) /\ before(i, k)) => <<j, k>> \in settled)) /\ (\A j \in ViewSort, k \in ViewSort : (<<j, k>> \in settled => (\E i \in ViewSort : (before(j, i) /\ before(i, k) /\ i \in complete)))))

(* for each view before its current one, a process was told of a later, complete view *)
InstalledWhenCompleteInv ==
    (\A p \in ProcessSort, j \in ViewSort, k \in ViewSort : ((<<p, k>> \in current /\ before(j, k)) => (\E i \in ViewSort : (before(j, i) /\ <<p, i>> \in known /\ <<i, p>> \in member /\ i \in complete))))

(* once told of a view, a process has only earlier messages that are settled or that a continuing member has *)
FromEachOtherInv ==
    (\A p \in ProcessSort, k \in ViewSort, r \in ProcessSort, m \in MessageSort, j \in ViewSort : (((<<p, m>> \in received \/ <<p, m>> \in delivered) /\ <<r, m, j>> \in sent /\ before(j, k) /\ k \in agreed /\ (<<p, k>> \in known \/ (\A i \in ViewSort : (before(i, k) => ~ (<<i, p>> \in member))))) => (<<j, k>> \in settled \/ (\E y \in ProcessSort : (<<k, y>> \in continuing /\ (<<y, k, m>> \in carried \/ (~ (<<y, k>> \in known) /\ (<<y, m>> \in received \/ <<y, m>> \in delivered))))))))

(* the same holds for the messages that a Flush for this view or a later one carries *)
CarriedFromEachOtherInv ==
    (\A p \in ProcessSort, i \in ViewSort, k \in ViewSort, r \in ProcessSort, m \in MessageSort, j \in ViewSort : ((<<p, i, m>> \in carried /\ <<r, m, j>> \in sent /\ before(j, k) /\ (k = i \/ before(k, i))) => (<<j, k>> \in settled \/ (\E y \in ProcessSort : (<<k, y>> \in continuing /\ (<<y, k, m>> \in carried \/ (~ (<<y, k>> \in known) /\ (<<y, m>> \in received \/ <<y, m>> \in delivered))))))))

(* a message that an earlier Flush of a continuing member carried is settled, or a continuing member has it *)
CarriedAgainInv ==
    (\A p \in ProcessSort, i \in ViewSort, k \in ViewSort, r \in ProcessSort, m \in MessageSort, j \in ViewSort : ((<<p, i, m>> \in carried /\ <<r, m, j>> \in sent /\ before(i, k) /\ <<k, p>> \in continuing) => (<<j, k>> \in settled \/ (\E y \in ProcessSort : (<<k, y>> \in continuing /\ (<<y, k, m>> \in carried \/ (~ (<<y, k>> \in known) /\ (<<y, m>> \in received \/ <<y, m>> \in delivered))))))))

(* all continuing members of a complete view have the earlier messages that their Flushes or later ones carried *)
CarriedAlikeInv ==
    (\A j \in ViewSort, k \in ViewSort, i \in ViewSort, p \in ProcessSort, q \in ProcessSort, r \in ProcessSort, m \in MessageSort : ((k \in complete /\ before(j, k) /\ <<r, m, j>> \in sent /\ <<p, i, m>> \in carried /\ (k = i \/ before(k, i) \/ <<k, p>> \in continuing) /\ <<k, q>> \in continuing /\ <<j, q>> \in member) => (<<q, m>> \in received \/ <<q, m>> \in delivered)))

(* all continuing members of a complete view have the same messages of earlier views in which they were members *)
AlikeInv ==
    (\A j \in ViewSort, k \in ViewSort, p \in ProcessSort, q \in ProcessSort, r \in ProcessSort, m \in MessageSort : ((k \in complete /\ before(j, k) /\ <<r, m, j>> \in sent /\ (<<p, m>> \in received \/ <<p, m>> \in delivered) /\ (<<p, k>> \in known \/ (\A i \in ViewSort : (before(i, k) => ~ (<<i, p>> \in member)))) /\ <<k, q>> \in continuing /\ <<j, q>> \in member) => (<<q, m>> \in received \/ <<q, m>> \in delivered)))

(* members that go from one view to a later one together have delivered the same messages in the first *)
VirtualSynchronyInv ==
    (\A p \in ProcessSort, q \in ProcessSort, r \in ProcessSort, m \in MessageSort, j \in ViewSort, k \in ViewSort : ((before(j, k) /\ <<r, m, j>> \in sent /\ <<j, p>> \in member /\ <<j, q>> \in member /\ <<k, p>> \in member /\ <<k, q>> \in member /\ <<p, k>> \in current /\ <<q, k>> \in current /\ <<p, m>> \in delivered) => <<q, m>> \in delivered))

==============================================================================
