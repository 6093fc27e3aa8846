------------------------------ MODULE PRAbcast -------------------------------
(****************************************************************************)
(* The transition system of src/vsync/prove/total_order.py, which proves    *)
(* the same order of ABCASTs everywhere (WeakTotalOrder and                 *)
(* StrongTotalOrder) within a view of Abcast, through the flush that ends   *)
(* it: common destinations that continue together deliver two ABCASTs in    *)
(* the same order, and all common destinations do so with uniform ones;     *)
(* for any number of processes, messages and destination lists. It leaves   *)
(* out: net, and who knows which proposals (the sender orders when all are  *)
(* made). It assumes that after a flush all continuing members know the     *)
(* same messages, as `flush` proves, and the same numbers; causal order,    *)
(* as `causal_order` proves; and finitely many messages, so that those      *)
(* that wait have a first and a last. Written by `vsync dev prove --write`  *)
(* from that module; MCProveAbcast shows that Abcast refines it.            *)
(****************************************************************************)
CONSTANTS
    ProcessSort,
    MessageSort,
    NumberSort,
    CbcastSort,
    zero,             \* the number from which all clocks start
    before(_, _),     \* the first number is smaller
    tie_before(_, _)  \* with the same number, the first message comes first

VARIABLES
    crashed,   \* the process has crashed
    sent,      \* it has multicast the message
    uniform,   \* the message is a uniform one
    to,        \* the process is a destination of the message
    stamped,   \* the clock of the sender when it multicast the message
    seen,      \* the message is in the causal past of the process
    past,      \* the second message is in the causal past of the first
    carries,   \* the second message is a cause of the first, and had its number when the first began
    told,      \* the message is in the causal past of the CBCAST
    meant,     \* the process is a destination of the CBCAST
    upto,      \* the clock of the sender of the CBCAST showed this number or a greater one
    received,  \* it has received the message
    clock,     \* its clock shows this number or a greater one
    proposed,  \* it has proposed this number for the message
    number,    \* the sender has given this number to the message
    known,     \* it knows the number of the message
    noted,     \* it has told the sender of a uniform message that it knows the number and has delivered the causes
    released,  \* all destinations of a uniform message have noted its number
    delivered, \* it has delivered the message
    first,     \* it has delivered the first of these messages, and then the second
    staying,   \* it is a continuing member, and the flush is complete
    kept,      \* the continuing members know the number of the message
    last       \* the second message is the last without a known number among the first and its causes

variables == <<crashed, sent, uniform, to, stamped, seen, past, carries, told, meant, upto, received, clock, proposed, number, known, noted, released, delivered, first, staying, kept, last>>

(* The axioms about the constant relations.                                 *)
Axioms ==
    /\ \* numbers are in order
       ((\A i \in NumberSort : ~ (before(i, i))) /\ (\A i \in NumberSort, j \in NumberSort, k \in NumberSort : ((before(i, j) /\ before(j, k)) => before(i, k))) /\ (\A i \in NumberSort, j \in NumberSort : (before(i, j) \/ before(j, i) \/ i = j)))
    /\ \* zero is the smallest number
       (\A n \in NumberSort : (n = zero \/ before(zero, n)))
    /\ \* messages of the same number are in order
       ((\A i \in MessageSort : ~ (tie_before(i, i))) /\ (\A i \in MessageSort, j \in MessageSort, k \in MessageSort : ((tie_before(i, j) /\ tie_before(j, k)) => tie_before(i, k))) /\ (\A i \in MessageSort, j \in MessageSort : (tie_before(i, j) \/ tie_before(j, i) \/ i = j)))

Init ==
    /\ crashed = {}
    /\ sent = {}
    /\ uniform = {}
    /\ to = {}
    /\ stamped = {}
    /\ seen = {}
    /\ past = {}
    /\ carries = {}
    /\ told = {}
    /\ meant = {}
    /\ upto = {}
    /\ received = {}
    /\ clock = {<<p, n>> \in ProcessSort \X {zero} : TRUE}
    /\ proposed = {}
    /\ number = {}
    /\ known = {}
    /\ noted = {}
    /\ released = {}
    /\ delivered = {}
    /\ first = {}
    /\ staying = {}
    /\ kept = {}
    /\ last = {}

(* first phase: p multicasts m to these processes; if it is one of them, it proposes n itself *)
MulticastInOrder ==
    /\ UNCHANGED <<crashed, told, meant, upto, number, known, noted, released, delivered, first, staying, kept>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ ~ (p \in staying)
        /\ \E m \in MessageSort :
            /\ (\A q \in ProcessSort : ~ (<<q, m>> \in sent))
            /\ (\A x \in MessageSort : (<<p, x>> \in sent => tie_before(x, m)))
            /\ sent' = sent \cup {<<p, m>>}
            /\ past' = past \cup {<<m0, m1>> \in {m} \X MessageSort : <<p, m1>> \in seen}
            /\ carries' = carries \cup {<<m0, m1>> \in {m} \X MessageSort : (<<p, m1>> \in seen /\ (\E n \in NumberSort : <<m1, n>> \in number))}
            /\ last' = last \cup {<<m, m>>}
            /\ seen' = seen \cup {<<p, m>>}
            /\ received' = received \cup {<<p, m>>}
            /\ \E n \in NumberSort :
                /\ ~ (<<p, n>> \in clock)
                /\ stamped' = stamped \cup {<<m, n>>}
                /\ clock' = clock \cup {<<p0, n1>> \in {p} \X NumberSort : ~ (before(n, n1))}
                /\ \E dest \in SUBSET ProcessSort :
                    /\ (\A x \in MessageSort, q \in ProcessSort : ((<<p, x>> \in sent /\ ~ (\E n1 \in NumberSort : <<x, n1>> \in number) /\ q \in dest) => <<x, q>> \in to))
                    /\ to' = to \cup {<<m0, p1>> \in {m} \X ProcessSort : p1 \in dest}
                    /\ proposed' = proposed \cup {<<p0, m1, n2>> \in {p} \X {m} \X {n} : p \in dest}
                    /\ \E kind \in SUBSET MessageSort :
                        /\ uniform' = uniform \cup {m0 \in {m} : m \in kind}

(* p multicasts a CBCAST to these processes, with its clock *)
MulticastAtOnce ==
    /\ UNCHANGED <<crashed, sent, uniform, to, stamped, seen, past, carries, received, clock, proposed, number, known, noted, released, delivered, first, staying, kept, last>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ ~ (p \in staying)
        /\ \E c \in CbcastSort :
            /\ (\A n \in NumberSort : ~ (<<c, n>> \in upto))
            /\ told' = told \cup {<<c0, m>> \in {c} \X MessageSort : <<p, m>> \in seen}
            /\ upto' = upto \cup {<<c0, n>> \in {c} \X NumberSort : <<p, n>> \in clock}
            /\ \E dest \in SUBSET ProcessSort :
                /\ (\A x \in MessageSort, q \in ProcessSort : ((<<p, x>> \in sent /\ ~ (\E n \in NumberSort : <<x, n>> \in number) /\ q \in dest) => <<x, q>> \in to))
                /\ meant' = meant \cup {<<c0, p1>> \in {c} \X ProcessSort : p1 \in dest}

(* p receives messages, some with their numbers: from their senders, along with others, or in a flush *)
Receive ==
    /\ UNCHANGED <<crashed, sent, uniform, to, stamped, seen, past, carries, told, meant, upto, clock, proposed, number, noted, released, delivered, first, staying, kept, last>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ ~ (p \in staying)
        /\ \E came \in SUBSET MessageSort :
            /\ (\A m \in MessageSort : (m \in came => (\E q \in ProcessSort : <<q, m>> \in sent)))
            /\ received' = received \cup {<<p0, m>> \in {p} \X MessageSort : m \in came}
            /\ \E numbered \in SUBSET MessageSort :
                /\ (\A m \in MessageSort : (m \in numbered => (\E n \in NumberSort : <<m, n>> \in number)))
                /\ known' = known \cup {<<p0, m>> \in {p} \X MessageSort : m \in numbered}

(* p proposes n, greater than all that it has seen, for a message that it has received *)
Propose ==
    /\ UNCHANGED <<crashed, sent, uniform, to, stamped, seen, past, carries, told, meant, upto, received, number, known, noted, released, delivered, first, staying, kept, last>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ ~ (p \in staying)
        /\ \E m \in MessageSort :
            /\ ~ (<<p, m>> \in sent)
            /\ (<<p, m>> \in received /\ <<m, p>> \in to /\ ~ (<<p, m>> \in delivered))
            /\ (\A k \in NumberSort : ~ (<<p, m, k>> \in proposed))
            /\ \E n \in NumberSort :
                /\ ~ (<<p, n>> \in clock)
                /\ clock' = clock \cup {<<p0, n1>> \in {p} \X NumberSort : ~ (before(n, n1))}
                /\ proposed' = proposed \cup {<<p, m, n>>}

(* second phase: the sender p gives m the number n, at least as great as each proposal *)
Order ==
    /\ UNCHANGED <<crashed, sent, uniform, to, stamped, seen, past, carries, told, meant, upto, received, proposed, noted, released, delivered, first, staying, kept, last>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ ~ (p \in staying)
        /\ \E m \in MessageSort :
            /\ <<p, m>> \in sent
            /\ (\A k \in NumberSort : ~ (<<m, k>> \in number))
            /\ (\A x \in MessageSort : ((<<p, x>> \in sent /\ tie_before(x, m)) => (\E k \in NumberSort : <<x, k>> \in number)))
            /\ known' = known \cup {<<p, m>>}
            /\ \E n \in NumberSort :
                /\ (\A k \in NumberSort : (<<p, k>> \in clock => ~ (before(n, k))))
                /\ (\A q \in ProcessSort : (<<m, q>> \in to => (\E k \in NumberSort : (<<q, m, k>> \in proposed /\ ~ (before(n, k))))))
                /\ number' = number \cup {<<m, n>>}
                /\ clock' = clock \cup {<<p0, n1>> \in {p} \X NumberSort : ~ (before(n, n1))}

(* p learns the number of a message *)
ReceiveOrder ==
    /\ UNCHANGED <<crashed, sent, uniform, to, stamped, seen, past, carries, told, meant, upto, received, proposed, number, noted, released, delivered, first, staying, kept, last>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ ~ (p \in staying)
        /\ \E m \in MessageSort :
            /\ known' = known \cup {<<p, m>>}
            /\ \E n \in NumberSort :
                /\ <<m, n>> \in number
                /\ clock' = clock \cup {<<p0, n1>> \in {p} \X NumberSort : ~ (before(n, n1))}

(* p notes the number of the uniform message m, after it has delivered the causes of m *)
Note ==
    /\ UNCHANGED <<crashed, sent, uniform, to, stamped, seen, past, carries, told, meant, upto, received, clock, proposed, number, known, released, delivered, first, staying, kept, last>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ ~ (p \in staying)
        /\ \E m \in MessageSort :
            /\ m \in uniform
            /\ (<<p, m>> \in received /\ <<m, p>> \in to /\ ~ (<<p, m>> \in delivered))
            /\ <<p, m>> \in known
            /\ (\A x \in MessageSort : ((<<m, x>> \in past /\ <<x, p>> \in to) => <<p, x>> \in delivered))
            /\ noted' = noted \cup {<<p, m>>}

(* third phase: all destinations of the uniform message m have noted its number *)
Release ==
    /\ UNCHANGED <<crashed, sent, uniform, to, stamped, seen, past, carries, told, meant, upto, received, clock, proposed, number, known, delivered, first, staying, kept, last>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ ~ (p \in staying)
        /\ \E m \in MessageSort :
            /\ <<p, m>> \in sent
            /\ m \in uniform
            /\ <<p, m>> \in known
            /\ (<<m, p>> \in to => (\A x \in MessageSort : ((<<m, x>> \in past /\ <<x, p>> \in to) => <<p, x>> \in delivered)))
            /\ (\A q \in ProcessSort : ((<<m, q>> \in to /\ q # p) => <<q, m>> \in noted))
            /\ noted' = noted \cup {<<p, m>>}
            /\ released' = released \cup {m}

(* p delivers the message with the earliest place *)
DeliverInOrder ==
    /\ UNCHANGED <<crashed, sent, uniform, to, stamped, past, carries, told, meant, upto, received, proposed, number, known, noted, released, staying, kept, last>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ ~ (p \in staying)
        /\ \E m \in MessageSort :
            /\ (<<p, m>> \in received /\ <<m, p>> \in to /\ ~ (<<p, m>> \in delivered))
            /\ <<p, m>> \in known
            /\ (m \in uniform => m \in released)
            /\ (\A x \in MessageSort : ((<<m, x>> \in past /\ <<x, p>> \in to) => <<p, x>> \in delivered))
            /\ delivered' = delivered \cup {<<p, m>>}
            /\ first' = first \cup {<<p0, m1, m2>> \in {p} \X MessageSort \X {m} : <<p, m1>> \in delivered}
            /\ seen' = seen \cup {<<p0, m1>> \in {p} \X MessageSort : (m1 = m \/ <<m, m1>> \in past)}
            /\ \E n \in NumberSort :
                /\ <<m, n>> \in number
                /\ (\A x \in MessageSort, k \in NumberSort : ((<<p, x, k>> \in proposed /\ x # m /\ ~ (<<p, x>> \in delivered)) => ((before(n, k) \/ (n = k /\ tie_before(m, x))) \/ (\E j \in NumberSort : (<<x, j>> \in number /\ (before(n, j) \/ (n = j /\ tie_before(m, x))))))))
                /\ clock' = clock \cup {<<p0, n1>> \in {p} \X NumberSort : ~ (before(n, n1))}

(* p delivers a CBCAST, after all causes of it that are for p *)
DeliverAtOnce ==
    /\ UNCHANGED <<crashed, sent, uniform, to, stamped, past, carries, told, meant, upto, received, proposed, number, known, noted, released, delivered, first, staying, kept, last>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ \E c \in CbcastSort :
            /\ <<c, p>> \in meant
            /\ (\A m \in MessageSort : ((<<c, m>> \in told /\ <<m, p>> \in to) => <<p, m>> \in delivered))
            /\ clock' = clock \cup {<<p0, n>> \in {p} \X NumberSort : <<c, n>> \in upto}
            /\ seen' = seen \cup {<<p0, m>> \in {p} \X MessageSort : <<c, m>> \in told}

(* p stops, at any point *)
Crash ==
    /\ UNCHANGED <<sent, uniform, to, stamped, seen, past, carries, told, meant, upto, received, clock, proposed, number, known, noted, released, delivered, first, staying, kept, last>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ crashed' = crashed \cup {p}

(* the flush is complete: the continuing members know the same numbers of the messages for them *)
Confirm ==
    /\ UNCHANGED <<crashed, sent, uniform, to, stamped, seen, past, carries, told, meant, upto, received, clock, proposed, number, known, noted, released, delivered, first>>
    /\ \E going \in SUBSET ProcessSort :
        /\ (\A p \in ProcessSort : ~ (p \in staying))
        /\ staying' = {p \in ProcessSort : p \in going}
        /\ \E numbers \in SUBSET MessageSort :
            /\ (\A m \in MessageSort : (m \in numbers => (\E n \in NumberSort : <<m, n>> \in number)))
            /\ (\A p \in ProcessSort, m \in MessageSort : ((p \in going /\ <<m, p>> \in to) => ((<<p, m>> \in known => m \in numbers) /\ (m \in numbers => <<p, m>> \in known))))
            /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((p \in going /\ <<m, p>> \in to /\ m \in numbers /\ <<m, x>> \in carries /\ ~ (x \in numbers)) => <<x, p>> \in to))
            /\ (\A m \in MessageSort, x \in MessageSort : ((m \in numbers /\ <<m, x>> \in past /\ ~ (x \in numbers)) => (\E u \in MessageSort : ((~ (u \in numbers) /\ (u = m \/ <<m, u>> \in past)) /\ (\A x1 \in MessageSort : ((~ (x1 \in numbers) /\ (x1 = m \/ <<m, x1>> \in past)) => (x1 = u \/ (\A n \in NumberSort, k \in NumberSort : ((<<x1, n>> \in stamped /\ <<u, k>> \in stamped) => (before(n, k) \/ (n = k /\ tie_before(x1, u))))))))))))
            /\ kept' = {m \in MessageSort : m \in numbers}
            /\ last' = {<<m, m1>> \in MessageSort \X MessageSort : ((m \in numbers /\ ((~ (m1 \in numbers) /\ (m1 = m \/ <<m, m1>> \in past)) /\ (\A x \in MessageSort : ((~ (x \in numbers) /\ (x = m \/ <<m, x>> \in past)) => (x = m1 \/ (\A n \in NumberSort, k \in NumberSort : ((<<x, n>> \in stamped /\ <<m1, k>> \in stamped) => (before(n, k) \/ (n = k /\ tie_before(x, m1)))))))))) \/ (~ (m \in numbers) /\ m1 = m /\ (\E q \in ProcessSort : <<q, m>> \in sent)))}

(* the continuing member p delivers a remaining message, those with a known number first *)
NextOfRest ==
    /\ UNCHANGED <<crashed, sent, uniform, to, stamped, past, carries, told, meant, upto, received, proposed, number, known, noted, released, staying, kept, last>>
    /\ \E p \in ProcessSort :
        /\ ~ (p \in crashed)
        /\ p \in staying
        /\ \E m \in MessageSort :
            /\ ((<<p, m>> \in received /\ <<m, p>> \in to /\ ~ (<<p, m>> \in delivered)) /\ (\A x \in MessageSort : ((<<m, x>> \in past /\ <<x, p>> \in to) => <<p, x>> \in delivered)) /\ (\A x \in MessageSort : ((x # m /\ (<<p, x>> \in received /\ <<x, p>> \in to /\ ~ (<<p, x>> \in delivered)) /\ (\A x1 \in MessageSort : ((<<x, x1>> \in past /\ <<x1, p>> \in to) => <<p, x1>> \in delivered))) => ((m \in kept /\ ~ (x \in kept)) \/ (m \in kept /\ x \in kept /\ (\A n \in NumberSort, k \in NumberSort : ((<<m, n>> \in number /\ <<x, k>> \in number) => (before(n, k) \/ (n = k /\ tie_before(m, x)))))) \/ (~ (m \in kept) /\ ~ (x \in kept) /\ (\A n \in NumberSort, k \in NumberSort : ((<<m, n>> \in stamped /\ <<x, k>> \in stamped) => (before(n, k) \/ (n = k /\ tie_before(m, x))))))))))
            /\ delivered' = delivered \cup {<<p, m>>}
            /\ first' = first \cup {<<p0, m1, m2>> \in {p} \X MessageSort \X {m} : <<p, m1>> \in delivered}
            /\ seen' = seen \cup {<<p0, m1>> \in {p} \X MessageSort : (m1 = m \/ <<m, m1>> \in past)}
            /\ \E n \in NumberSort :
                /\ clock' = clock \cup {<<p0, n1>> \in {p} \X NumberSort : ~ (before(n, n1))}
                /\ \E x \in MessageSort :
                    /\ ((<<p, x>> \in received /\ <<x, p>> \in to /\ ~ (<<p, x>> \in delivered)) /\ (\A x1 \in MessageSort : ((<<x, x1>> \in past /\ <<x1, p>> \in to) => (<<p, x1>> \in delivered \/ <<p, x1>> \in received))) /\ (\A x1 \in MessageSort : ((x1 # x /\ (<<p, x1>> \in received /\ <<x1, p>> \in to /\ ~ (<<p, x1>> \in delivered)) /\ (\A x2 \in MessageSort : ((<<x1, x2>> \in past /\ <<x2, p>> \in to) => (<<p, x2>> \in delivered \/ <<p, x2>> \in received)))) => ((\A u \in MessageSort, v \in MessageSort : ((<<x, u>> \in last /\ <<x1, v>> \in last) => (u = v \/ (\A n1 \in NumberSort, k \in NumberSort : ((<<u, n1>> \in stamped /\ <<v, k>> \in stamped) => (before(n1, k) \/ (n1 = k /\ tie_before(u, v)))))))) /\ (\A u \in MessageSort : (<<x, u>> \in last => (\E v \in MessageSort : <<x1, v>> \in last))) /\ ((\E v \in MessageSort : (<<x1, v>> \in last /\ ~ (<<x, v>> \in last))) \/ (~ (x \in kept) /\ x1 \in kept) \/ (x \in kept /\ x1 \in kept /\ (\A n1 \in NumberSort, k \in NumberSort : ((<<x, n1>> \in number /\ <<x1, k>> \in number) => (before(n1, k) \/ (n1 = k /\ tie_before(x, x1)))))))))))

Next ==
    \/ MulticastInOrder
    \/ MulticastAtOnce
    \/ Receive
    \/ Propose
    \/ Order
    \/ ReceiveOrder
    \/ Note
    \/ Release
    \/ DeliverInOrder
    \/ DeliverAtOnce
    \/ Crash
    \/ Confirm
    \/ NextOfRest

Spec == Init /\ [][Next]_variables

(* a clock that shows a number has shown all smaller ones *)
ClockGoesOnInv ==
    ((\A p \in ProcessSort, n \in NumberSort, k \in NumberSort : ((<<p, n>> \in clock /\ before(k, n)) => <<p, k>> \in clock)) /\ (\A c \in CbcastSort, n \in NumberSort, k \in NumberSort : ((<<c, n>> \in upto /\ before(k, n)) => <<c, k>> \in upto)) /\ (\A p \in ProcessSort : <<p, zero>> \in clock))

(* all relations are about messages that were multicast *)
OnlyWhatWasSentInv ==
    ((\A m \in MessageSort, p \in ProcessSort : (<<m, p>> \in to => (\E q \in ProcessSort : <<q, m>> \in sent))) /\ (\A m \in MessageSort, n \in NumberSort : (<<m, n>> \in number => (\E q \in ProcessSort : <<q, m>> \in sent))) /\ (\A m \in MessageSort, n \in NumberSort : (<<m, n>> \in stamped => (\E q \in ProcessSort : <<q, m>> \in sent))) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in seen => (\E q \in ProcessSort : <<q, m>> \in sent))) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in received => (\E q \in ProcessSort : <<q, m>> \in sent))) /\ (\A m \in MessageSort, x \in MessageSort : (<<m, x>> \in past => (\E q \in ProcessSort : <<q, m>> \in sent))) /\ (\A m \in MessageSort, x \in MessageSort : (<<m, x>> \in past => (\E q \in ProcessSort : <<q, x>> \in sent))) /\ (\A c \in CbcastSort, m \in MessageSort : (<<c, m>> \in told => (\E q \in ProcessSort : <<q, m>> \in sent))) /\ (\A c \in CbcastSort, m \in MessageSort : (<<c, m>> \in told => <<c, zero>> \in upto)) /\ (\A c \in CbcastSort, p \in ProcessSort : (<<c, p>> \in meant => <<c, zero>> \in upto)) /\ (\A p \in ProcessSort, m \in MessageSort, n \in NumberSort : (<<p, m, n>> \in proposed => <<m, p>> \in to)) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in known => (\E n \in NumberSort : <<m, n>> \in number))) /\ (\A m \in MessageSort : ((m \in kept \/ m \in released) => (\E n \in NumberSort : <<m, n>> \in number))))

(* a message has one sender, which has received it; the earlier of its messages comes first *)
OneSenderInv ==
    ((\A p \in ProcessSort, q \in ProcessSort, m \in MessageSort : ((<<p, m>> \in sent /\ <<q, m>> \in sent) => p = q)) /\ (\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in sent => (<<p, m>> \in seen /\ <<p, m>> \in received))) /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in sent /\ <<p, x>> \in sent /\ <<m, x>> \in past) => tie_before(x, m))))

(* a message has one number, and one proposal of each destination, whose clock has reached it *)
OneNumberInv ==
    ((\A m \in MessageSort, n \in NumberSort, k \in NumberSort : ((<<m, n>> \in number /\ <<m, k>> \in number) => n = k)) /\ (\A p \in ProcessSort, m \in MessageSort, n \in NumberSort, k \in NumberSort : ((<<p, m, n>> \in proposed /\ <<p, m, k>> \in proposed) => n = k)) /\ (\A p \in ProcessSort, m \in MessageSort, n \in NumberSort : (<<p, m, n>> \in proposed => <<p, n>> \in clock)))

(* the number of a message is at least as great as the proposals of its destinations, which all have made one *)
NumberOfAllProposalsInv ==
    ((\A p \in ProcessSort, m \in MessageSort, n \in NumberSort, k \in NumberSort : ((<<m, n>> \in number /\ <<p, m, k>> \in proposed) => ~ (before(n, k)))) /\ (\A p \in ProcessSort, m \in MessageSort, n \in NumberSort : ((<<m, n>> \in number /\ <<m, p>> \in to) => (\E k \in NumberSort : <<p, m, k>> \in proposed))))

(* a sender knows the number of its message, and its clock has reached it; its earlier messages have numbers *)
SenderKnowsInv ==
    ((\A p \in ProcessSort, m \in MessageSort, n \in NumberSort : ((<<p, m>> \in sent /\ <<m, n>> \in number) => (<<p, m>> \in known /\ <<p, n>> \in clock))) /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort, n \in NumberSort : ((<<p, m>> \in sent /\ <<p, x>> \in sent /\ tie_before(x, m) /\ <<m, n>> \in number) => (\E k \in NumberSort : (<<x, k>> \in number /\ ~ (before(n, k)))))))

(* a message carries the clock of its sender, which is greater than the clocks of its causes *)
OneStampInv ==
    ((\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in sent => (\E n \in NumberSort : <<m, n>> \in stamped))) /\ (\A m \in MessageSort, n \in NumberSort, k \in NumberSort : ((<<m, n>> \in stamped /\ <<m, k>> \in stamped) => n = k)) /\ (\A p \in ProcessSort, m \in MessageSort, n \in NumberSort : ((<<p, m>> \in seen /\ <<m, n>> \in stamped /\ ~ (p \in staying)) => <<p, n>> \in clock)) /\ (\A c \in CbcastSort, m \in MessageSort, n \in NumberSort : ((<<c, m>> \in told /\ <<m, n>> \in stamped) => <<c, n>> \in upto)) /\ (\A m \in MessageSort, x \in MessageSort, n \in NumberSort, k \in NumberSort : ((<<m, x>> \in past /\ <<m, n>> \in stamped /\ <<x, k>> \in stamped) => before(k, n))) /\ (\A m \in MessageSort, n \in NumberSort, k \in NumberSort : ((<<m, n>> \in number /\ <<m, k>> \in stamped) => ~ (before(n, k)))))

(* a process that has seen a message has seen its causes; it has delivered or sent those for itself *)
SeenWithCausesInv ==
    ((\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in seen /\ <<m, x>> \in past) => <<p, x>> \in seen)) /\ (\A c \in CbcastSort, m \in MessageSort, x \in MessageSort : ((<<c, m>> \in told /\ <<m, x>> \in past) => <<c, x>> \in told)) /\ (\A m \in MessageSort, x \in MessageSort, y \in MessageSort : ((<<m, x>> \in past /\ <<x, y>> \in past) => <<m, y>> \in past)) /\ (\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in seen /\ <<m, p>> \in to) => (<<p, m>> \in delivered \/ <<p, m>> \in sent))))

(* until a message has its number, only its sender and processes among its destinations hear of it *)
HeardWithNumberInv ==
    ((\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in seen /\ ~ (<<p, m>> \in sent) /\ ~ (p \in staying)) => (\E n \in NumberSort : (<<m, n>> \in number /\ <<p, n>> \in clock)))) /\ (\A c \in CbcastSort, m \in MessageSort : (~ (<<c, m>> \in told) \/ (\E n \in NumberSort : (<<m, n>> \in number /\ <<c, n>> \in upto)) \/ (\A q \in ProcessSort : (<<c, q>> \in meant => <<m, q>> \in to)))))

(* a cause had its number when the message began, or has the same sender and is for all its destinations *)
BegunInTurnInv ==
    ((\A m \in MessageSort, x \in MessageSort : (<<m, x>> \in carries => <<m, x>> \in past)) /\ (\A m \in MessageSort, x \in MessageSort, p \in ProcessSort : ((<<m, x>> \in past /\ ~ (<<m, x>> \in carries) /\ <<m, p>> \in to) => <<x, p>> \in to)) /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<m, x>> \in past /\ ~ (<<m, x>> \in carries) /\ <<p, m>> \in sent) => <<p, x>> \in sent)) /\ (\A m \in MessageSort, x \in MessageSort, n \in NumberSort : ((<<m, x>> \in carries /\ <<m, n>> \in stamped) => (\E k \in NumberSort : (<<x, k>> \in number /\ before(k, n))))))

(* the causes of a message with a number have numbers, too, and earlier places *)
NumbersAgreeInv ==
    (\A m \in MessageSort, x \in MessageSort, n \in NumberSort : ((<<m, n>> \in number /\ <<m, x>> \in past) => (\E k \in NumberSort : (<<x, k>> \in number /\ (before(k, n) \/ (k = n /\ tie_before(x, m)))))))

(* a process that has delivered a message has delivered all causes of it that are for the process *)
CausesDeliveredInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in delivered /\ <<m, x>> \in past /\ <<x, p>> \in to) => <<p, x>> \in delivered))

(* only destinations deliver a message; before a flush, their clocks must have reached its number *)
DeliveredByNumberInv ==
    ((\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in delivered => <<m, p>> \in to)) /\ (\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in delivered /\ ~ (p \in staying)) => (<<p, m>> \in known /\ (\E n \in NumberSort : (<<m, n>> \in number /\ <<p, n>> \in clock))))))

(* each undelivered message has a proposal, or a number, behind all messages that the process has delivered *)
ProposedBehindInv ==
    (\A p \in ProcessSort, m \in MessageSort, n \in NumberSort, x \in MessageSort, k \in NumberSort : ((~ (p \in staying) /\ <<p, m>> \in delivered /\ <<m, n>> \in number /\ <<p, x, k>> \in proposed /\ ~ (<<p, x>> \in delivered)) => ((before(n, k) \/ (n = k /\ tie_before(m, x))) \/ (\E j \in NumberSort : (<<x, j>> \in number /\ (before(n, j) \/ (n = j /\ tie_before(m, x))))))))

(* a process that has delivered a message has delivered all messages for it with an earlier place *)
NoGapInv ==
    (\A p \in ProcessSort, m \in MessageSort, n \in NumberSort, x \in MessageSort, k \in NumberSort : ((~ (p \in staying) /\ <<p, m>> \in delivered /\ <<m, n>> \in number /\ <<x, k>> \in number /\ <<x, p>> \in to /\ (before(k, n) \/ (k = n /\ tie_before(x, m)))) => <<p, x>> \in delivered))

(* messages are delivered in the order of their places *)
ByPlaceInv ==
    ((\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : (<<p, m, x>> \in first => (<<p, m>> \in delivered /\ <<p, x>> \in delivered /\ m # x))) /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((~ (p \in staying) /\ <<p, m, x>> \in first) => (\A n \in NumberSort, k \in NumberSort : ((<<m, n>> \in number /\ <<x, k>> \in number) => (before(n, k) \/ (n = k /\ tie_before(m, x))))))))

(* a process that has noted a message knows the numbers of the message and of its causes for the process *)
NotedInv ==
    ((\A p \in ProcessSort, m \in MessageSort : (<<p, m>> \in noted => <<p, m>> \in known)) /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((<<p, m>> \in noted /\ <<m, p>> \in to /\ <<m, x>> \in past /\ <<x, p>> \in to) => <<p, x>> \in known)) /\ (\A m \in MessageSort, p \in ProcessSort : ((m \in released /\ <<m, p>> \in to) => <<p, m>> \in noted)) /\ (\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in delivered /\ m \in uniform /\ ~ (p \in staying)) => m \in released)))

(* all continuing members know the same numbers of the messages for them *)
KeptInv ==
    ((\A p \in ProcessSort, m \in MessageSort : ((p \in staying /\ <<m, p>> \in to) => ((<<p, m>> \in known => m \in kept) /\ (m \in kept => <<p, m>> \in known)))) /\ (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((p \in staying /\ <<m, p>> \in to /\ m \in kept /\ <<m, x>> \in past /\ ~ (x \in kept)) => <<x, p>> \in to)))

(* among a message and its causes, one is the last without a known number, if there are any *)
OneLastInv ==
    ((\A m \in MessageSort, u \in MessageSort : (<<m, u>> \in last => (~ (u \in kept) /\ (u = m \/ <<m, u>> \in past)))) /\ (\A p \in ProcessSort, m \in MessageSort : ((<<p, m>> \in sent /\ ~ (m \in kept)) => <<m, m>> \in last)) /\ (\A m \in MessageSort, u \in MessageSort, x \in MessageSort : ((<<m, u>> \in last /\ (x = m \/ <<m, x>> \in past) /\ ~ (x \in kept)) => (x = u \/ (\A n \in NumberSort, k \in NumberSort : ((<<x, n>> \in stamped /\ <<u, k>> \in stamped) => (before(n, k) \/ (n = k /\ tie_before(x, u)))))))) /\ (\A m \in MessageSort, x \in MessageSort : ((<<m, x>> \in past /\ ~ (x \in kept)) => (\E u \in MessageSort : <<m, u>> \in last))))

(* messages that a continuing member has yet to deliver, with all causes received, follow those it has delivered *)
RestBehindInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((p \in staying /\ <<p, m>> \in delivered /\ (<<p, x>> \in received /\ <<x, p>> \in to /\ ~ (<<p, x>> \in delivered)) /\ (\A x1 \in MessageSort : ((<<x, x1>> \in past /\ <<x1, p>> \in to) => (<<p, x1>> \in delivered \/ <<p, x1>> \in received)))) => ((\A u \in MessageSort, v \in MessageSort : ((<<m, u>> \in last /\ <<x, v>> \in last) => (u = v \/ (\A n \in NumberSort, k \in NumberSort : ((<<u, n>> \in stamped /\ <<v, k>> \in stamped) => (before(n, k) \/ (n = k /\ tie_before(u, v)))))))) /\ (\A u \in MessageSort : (<<m, u>> \in last => (\E v \in MessageSort : <<x, v>> \in last))) /\ ((\E v \in MessageSort : (<<x, v>> \in last /\ ~ (<<m, v>> \in last))) \/ (~ (m \in kept) /\ x \in kept) \/ (m \in kept /\ x \in kept /\ (\A n \in NumberSort, k \in NumberSort : ((<<m, n>> \in number /\ <<x, k>> \in number) => (before(n, k) \/ (n = k /\ tie_before(m, x))))))))))

(* continuing members deliver messages in the order of the flush *)
InOrderOfFlushInv ==
    (\A p \in ProcessSort, m \in MessageSort, x \in MessageSort : ((p \in staying /\ <<p, m, x>> \in first) => ((\A u \in MessageSort, v \in MessageSort : ((<<m, u>> \in last /\ <<x, v>> \in last) => (u = v \/ (\A n \in NumberSort, k \in NumberSort : ((<<u, n>> \in stamped /\ <<v, k>> \in stamped) => (before(n, k) \/ (n = k /\ tie_before(u, v)))))))) /\ (\A u \in MessageSort : (<<m, u>> \in last => (\E v \in MessageSort : <<x, v>> \in last))) /\ ((\E v \in MessageSort : (<<x, v>> \in last /\ ~ (<<m, v>> \in last))) \/ (~ (m \in kept) /\ x \in kept) \/ (m \in kept /\ x \in kept /\ (\A n \in NumberSort, k \in NumberSort : ((<<m, n>> \in number /\ <<x, k>> \in number) => (before(n, k) \/ (n = k /\ tie_before(m, x))))))))))

(* before a flush is complete, no two processes deliver two messages in different orders *)
TotalOrderInv ==
    (\A p \in ProcessSort, q \in ProcessSort, m \in MessageSort, x \in MessageSort : ~ (<<p, m, x>> \in first /\ <<q, x, m>> \in first /\ ~ (p \in staying) /\ ~ (q \in staying)))

(* continuing members deliver messages in the same order *)
WeakTotalOrderInv ==
    (\A p \in ProcessSort, q \in ProcessSort, m \in MessageSort, x \in MessageSort : ~ (<<p, m, x>> \in first /\ <<q, x, m>> \in first /\ p \in staying /\ q \in staying))

(* no two processes deliver two uniform messages in different orders, even if they crash or are excluded *)
StrongTotalOrderInv ==
    (\A p \in ProcessSort, q \in ProcessSort, m \in MessageSort, x \in MessageSort : ~ (<<p, m, x>> \in first /\ <<q, x, m>> \in first /\ m \in uniform /\ x \in uniform))

==============================================================================
