"""Proves total order: ABCASTs are delivered in the same order everywhere, also during a flush.

The proof is about `spec/Abcast.tla`, with any destination lists:

- before a flush, all processes deliver ABCASTs in the order of their numbers (TotalOrder);
- members that continue into the next view together deliver the ABCASTs of a view in the same order (WeakTotalOrder);
- all processes, also those that crash or are excluded, deliver uniform ABCASTs in the same order (StrongTotalOrder).

Each destination proposes a number greater than all that it has seen, and the sender chooses one that is at least as
great as every proposal. A message is delivered after all messages that have, or may get, a smaller number. While
ABCASTs of a process have no numbers, it multicasts only to their destinations. So a message with a number never waits
for one without, and the numbers agree with causal order.

After a flush, the continuing members may know the number of a message, but not that of one of its causes, which must be
delivered first. `last` is the last message without a known number among a message and its causes. Messages are ordered
by `last`, and those with the same `last` by their numbers.

The proof leaves out the network, and a sender knows each proposal at once. It assumes two effects of a complete flush
(`confirm`). The continuing members know the same numbers, as `flush` proves for messages. If they know the number of a
message, they also know the numbers that its causes had when it began, except for causes that are also for all
continuing destinations of the message. TLC checks both on small instances in `MCProveAbcast`. It also checks there that
a process has delivered all messages for it in its causal past, which `causal_order` proves. One assumption cannot be
written in first-order logic: among finitely many messages, there is a first and a last one.

Spec: `spec/Abcast.tla`, `spec/proofs/PRAbcast.tla`. Paper: Birman and Joseph 1987, section 3.1.
"""

from z3 import And, Implies, Not, Or

from vsync.prove.language import Invariant, Proof, exists, forall, total_order
from vsync.prove.total_order_actions import (
    LESS,
    RELATIONS,
    TIE,
    ZERO,
    C,
    M,
    N,
    P,
    begins_ahead,
    begins_ahead_at_once,
    by_clock,
    by_number,
    comes_first,
    confirm,
    crash,
    deliver,
    deliver_at_once,
    deliver_rest,
    deliverable,
    final_place,
    ignores_pending,
    in_flush,
    lacks_nothing,
    less,
    loses_numbers,
    multicast,
    multicast_at_once,
    note,
    notes_early,
    numbered,
    order,
    place_before,
    propose,
    proposes_anything,
    receive,
    receive_order,
    release,
    same,
    takes_first_proposal,
    tie,
    waiting,
    zero,
)

# --------------------------------------------------------------------------------------------------- invariants

INVARIANTS = (
    Invariant(
        "ClockGoesOn",
        "a clock that shows a number has shown all smaller ones",
        lambda s: And(
            forall(P, N, N)(lambda p, n, k: Implies(And(s.clock(p, n), less(k, n)), s.clock(p, k))),
            forall(C, N, N)(lambda c, n, k: Implies(And(s.upto(c, n), less(k, n)), s.upto(c, k))),
            forall(P)(lambda p: s.clock(p, zero)),
        ),
    ),
    Invariant(
        "OnlyWhatWasSent",
        "all relations are about messages that were multicast",
        lambda s: And(
            forall(M, P)(lambda m, p: Implies(s.to(m, p), exists(P)(lambda q: s.sent(q, m)))),
            forall(M, N)(lambda m, n: Implies(s.number(m, n), exists(P)(lambda q: s.sent(q, m)))),
            forall(M, N)(lambda m, n: Implies(s.stamped(m, n), exists(P)(lambda q: s.sent(q, m)))),
            forall(P, M)(lambda p, m: Implies(s.seen(p, m), exists(P)(lambda q: s.sent(q, m)))),
            forall(P, M)(lambda p, m: Implies(s.received(p, m), exists(P)(lambda q: s.sent(q, m)))),
            forall(M, M)(lambda m, x: Implies(s.past(m, x), exists(P)(lambda q: s.sent(q, m)))),
            forall(M, M)(lambda m, x: Implies(s.past(m, x), exists(P)(lambda q: s.sent(q, x)))),
            forall(C, M)(lambda c, m: Implies(s.told(c, m), exists(P)(lambda q: s.sent(q, m)))),
            forall(C, M)(lambda c, m: Implies(s.told(c, m), s.upto(c, zero))),
            forall(C, P)(lambda c, p: Implies(s.meant(c, p), s.upto(c, zero))),
            forall(P, M, N)(lambda p, m, n: Implies(s.proposed(p, m, n), s.to(m, p))),
            forall(P, M)(lambda p, m: Implies(s.known(p, m), numbered(s, m))),
            forall(M)(lambda m: Implies(Or(s.kept(m), s.released(m)), numbered(s, m))),
        ),
    ),
    Invariant(
        "OneSender",
        "a message has one sender, which has received it; the earlier of its messages comes first",
        lambda s: And(
            forall(P, P, M)(lambda p, q, m: Implies(And(s.sent(p, m), s.sent(q, m)), p == q)),
            forall(P, M)(lambda p, m: Implies(s.sent(p, m), And(s.seen(p, m), s.received(p, m)))),
            forall(P, M, M)(lambda p, m, x: Implies(And(s.sent(p, m), s.sent(p, x), s.past(m, x)), tie(x, m))),
        ),
    ),
    Invariant(
        "OneNumber",
        "a message has one number, and one proposal of each destination, whose clock has reached it",
        lambda s: And(
            forall(M, N, N)(lambda m, n, k: Implies(And(s.number(m, n), s.number(m, k)), n == k)),
            forall(P, M, N, N)(lambda p, m, n, k: Implies(And(s.proposed(p, m, n), s.proposed(p, m, k)), n == k)),
            forall(P, M, N)(lambda p, m, n: Implies(s.proposed(p, m, n), s.clock(p, n))),
        ),
    ),
    Invariant(
        "NumberOfAllProposals",
        "the number of a message is at least as great as the proposals of its destinations, which all have made one",
        lambda s: And(
            forall(P, M, N, N)(lambda p, m, n, k: Implies(And(s.number(m, n), s.proposed(p, m, k)), Not(less(n, k)))),
            forall(P, M, N)(
                lambda p, m, n: Implies(And(s.number(m, n), s.to(m, p)), exists(N)(lambda k: s.proposed(p, m, k)))
            ),
        ),
    ),
    Invariant(
        "SenderKnows",
        "a sender knows the number of its message, and its clock has reached it; its earlier messages have numbers",
        lambda s: And(
            forall(P, M, N)(
                lambda p, m, n: Implies(And(s.sent(p, m), s.number(m, n)), And(s.known(p, m), s.clock(p, n)))
            ),
            forall(P, M, M, N)(
                lambda p, m, x, n: Implies(
                    And(s.sent(p, m), s.sent(p, x), tie(x, m), s.number(m, n)),
                    exists(N)(lambda k: And(s.number(x, k), Not(less(n, k)))),
                )
            ),
        ),
        because=("OneSender",),
    ),
    Invariant(
        "OneStamp",
        "a message carries the clock of its sender, which is greater than the clocks of its causes",
        lambda s: And(
            forall(P, M)(lambda p, m: Implies(s.sent(p, m), exists(N)(lambda n: s.stamped(m, n)))),
            forall(M, N, N)(lambda m, n, k: Implies(And(s.stamped(m, n), s.stamped(m, k)), n == k)),
            forall(P, M, N)(
                lambda p, m, n: Implies(And(s.seen(p, m), s.stamped(m, n), Not(s.staying(p))), s.clock(p, n))
            ),
            forall(C, M, N)(lambda c, m, n: Implies(And(s.told(c, m), s.stamped(m, n)), s.upto(c, n))),
            forall(M, M, N, N)(
                lambda m, x, n, k: Implies(And(s.past(m, x), s.stamped(m, n), s.stamped(x, k)), less(k, n))
            ),
            forall(M, N, N)(lambda m, n, k: Implies(And(s.number(m, n), s.stamped(m, k)), Not(less(n, k)))),
        ),
    ),
    Invariant(
        "SeenWithCauses",
        "a process that has seen a message has seen its causes; it has delivered or sent those for itself",
        lambda s: And(
            forall(P, M, M)(lambda p, m, x: Implies(And(s.seen(p, m), s.past(m, x)), s.seen(p, x))),
            forall(C, M, M)(lambda c, m, x: Implies(And(s.told(c, m), s.past(m, x)), s.told(c, x))),
            forall(M, M, M)(lambda m, x, y: Implies(And(s.past(m, x), s.past(x, y)), s.past(m, y))),
            forall(P, M)(lambda p, m: Implies(And(s.seen(p, m), s.to(m, p)), Or(s.delivered(p, m), s.sent(p, m)))),
        ),
    ),
    Invariant(
        "HeardWithNumber",
        "until a message has its number, only its sender and processes among its destinations hear of it",
        lambda s: And(
            forall(P, M)(
                lambda p, m: Implies(
                    And(s.seen(p, m), Not(s.sent(p, m)), Not(s.staying(p))),
                    exists(N)(lambda n: And(s.number(m, n), s.clock(p, n))),
                )
            ),
            forall(C, M)(
                lambda c, m: Or(
                    Not(s.told(c, m)),
                    exists(N)(lambda n: And(s.number(m, n), s.upto(c, n))),
                    forall(P)(lambda q: Implies(s.meant(c, q), s.to(m, q))),
                )
            ),
        ),
        because=("NumbersAgree",),
    ),
    Invariant(
        "BegunInTurn",
        "a cause had its number when the message began, or has the same sender and is for all its destinations",
        lambda s: And(
            forall(M, M)(lambda m, x: Implies(s.carries(m, x), s.past(m, x))),
            forall(M, M, P)(lambda m, x, p: Implies(And(s.past(m, x), Not(s.carries(m, x)), s.to(m, p)), s.to(x, p))),
            forall(P, M, M)(
                lambda p, m, x: Implies(And(s.past(m, x), Not(s.carries(m, x)), s.sent(p, m)), s.sent(p, x))
            ),
            forall(M, M, N)(
                lambda m, x, n: Implies(
                    And(s.carries(m, x), s.stamped(m, n)), exists(N)(lambda k: And(s.number(x, k), less(k, n)))
                )
            ),
        ),
        because=("ClockGoesOn", "OnlyWhatWasSent", "SenderKnows", "HeardWithNumber"),
    ),
    Invariant(
        "NumbersAgree",
        "the causes of a message with a number have numbers, too, and earlier places",
        lambda s: forall(M, M, N)(
            lambda m, x, n: Implies(
                And(s.number(m, n), s.past(m, x)),
                exists(N)(lambda k: And(s.number(x, k), place_before(k, x, n, m))),
            )
        ),
        because=("OneSender", "SenderKnows", "OneStamp", "BegunInTurn"),
    ),
    Invariant(
        "CausesDelivered",
        "a process that has delivered a message has delivered all causes of it that are for the process",
        lambda s: forall(P, M, M)(
            lambda p, m, x: Implies(And(s.delivered(p, m), s.past(m, x), s.to(x, p)), s.delivered(p, x))
        ),
    ),
    Invariant(
        "DeliveredByNumber",
        "only destinations deliver a message; before a flush, their clocks must have reached its number",
        lambda s: And(
            forall(P, M)(lambda p, m: Implies(s.delivered(p, m), s.to(m, p))),
            forall(P, M)(
                lambda p, m: Implies(
                    And(s.delivered(p, m), Not(s.staying(p))),
                    And(s.known(p, m), exists(N)(lambda n: And(s.number(m, n), s.clock(p, n)))),
                )
            ),
        ),
    ),
    Invariant(
        "ProposedBehind",
        "each undelivered message has a proposal, or a number, behind all messages that the process has delivered",
        lambda s: forall(P, M, N, M, N)(
            lambda p, m, n, x, k: Implies(
                And(Not(s.staying(p)), s.delivered(p, m), s.number(m, n), s.proposed(p, x, k), Not(s.delivered(p, x))),
                Or(
                    place_before(n, m, k, x),
                    exists(N)(lambda j: And(s.number(x, j), place_before(n, m, j, x))),
                ),
            )
        ),
        because=("ClockGoesOn", "OnlyWhatWasSent", "OneNumber", "DeliveredByNumber", "NumberOfAllProposals"),
    ),
    Invariant(
        "NoGap",
        "a process that has delivered a message has delivered all messages for it with an earlier place",
        lambda s: forall(P, M, N, M, N)(
            lambda p, m, n, x, k: Implies(
                And(
                    Not(s.staying(p)),
                    s.delivered(p, m),
                    s.number(m, n),
                    s.number(x, k),
                    s.to(x, p),
                    place_before(k, x, n, m),
                ),
                s.delivered(p, x),
            )
        ),
        because=("ProposedBehind", "OneNumber", "NumberOfAllProposals", "OnlyWhatWasSent", "DeliveredByNumber"),
    ),
    Invariant(
        "ByPlace",
        "messages are delivered in the order of their places",
        lambda s: And(
            forall(P, M, M)(
                lambda p, m, x: Implies(s.first(p, m, x), And(s.delivered(p, m), s.delivered(p, x), m != x))
            ),
            forall(P, M, M)(lambda p, m, x: Implies(And(Not(s.staying(p)), s.first(p, m, x)), by_number(s, m, x))),
        ),
    ),
    Invariant(
        "Noted",
        "a process that has noted a message knows the numbers of the message and of its causes for the process",
        lambda s: And(
            forall(P, M)(lambda p, m: Implies(s.noted(p, m), s.known(p, m))),
            forall(P, M, M)(
                lambda p, m, x: Implies(And(s.noted(p, m), s.to(m, p), s.past(m, x), s.to(x, p)), s.known(p, x))
            ),
            forall(M, P)(lambda m, p: Implies(And(s.released(m), s.to(m, p)), s.noted(p, m))),
            forall(P, M)(lambda p, m: Implies(And(s.delivered(p, m), s.uniform(m), Not(s.staying(p))), s.released(m))),
        ),
    ),
    Invariant(
        "Kept",
        "all continuing members know the same numbers of the messages for them",
        lambda s: And(
            forall(P, M)(lambda p, m: Implies(And(s.staying(p), s.to(m, p)), same(s.known(p, m), s.kept(m)))),
            forall(P, M, M)(
                lambda p, m, x: Implies(
                    And(s.staying(p), s.to(m, p), s.kept(m), s.past(m, x), Not(s.kept(x))), s.to(x, p)
                )
            ),
        ),
        because=("BegunInTurn",),
    ),
    Invariant(
        "OneLast",
        "among a message and its causes, one is the last without a known number, if there are any",
        lambda s: And(
            forall(M, M)(lambda m, u: Implies(s.last(m, u), And(Not(s.kept(u)), Or(u == m, s.past(m, u))))),
            forall(P, M)(lambda p, m: Implies(And(s.sent(p, m), Not(s.kept(m))), s.last(m, m))),
            forall(M, M, M)(
                lambda m, u, x: Implies(
                    And(s.last(m, u), Or(x == m, s.past(m, x)), Not(s.kept(x))), Or(x == u, by_clock(s, x, u))
                )
            ),
            forall(M, M)(lambda m, x: Implies(And(s.past(m, x), Not(s.kept(x))), exists(M)(lambda u: s.last(m, u)))),
        ),
    ),
    Invariant(
        "RestBehind",
        "messages that a continuing member has yet to deliver, with all causes received, follow those it has delivered",
        lambda s: forall(P, M, M)(
            lambda p, m, x: Implies(
                And(s.staying(p), s.delivered(p, m), waiting(s, p, x), lacks_nothing(s, p, x)), in_flush(s, m, x)
            )
        ),
        because=("DeliveredByNumber",),
        also=(
            *("OnlyWhatWasSent", "OneLast", "NoGap", "Kept", "LastDelivered", "DeliveredByNumber", "OneNumber"),
            *("BegunInTurn", "CausesDelivered"),
        ),
    ),
    Invariant(
        "InOrderOfFlush",
        "continuing members deliver messages in the order of the flush",
        lambda s: forall(P, M, M)(lambda p, m, x: Implies(And(s.staying(p), s.first(p, m, x)), in_flush(s, m, x))),
        because=("ByPlace", "LastDelivered", "Kept", "DeliveredByNumber", "OneLast", "RestBehind"),
        also=("OnlyWhatWasSent", "OneNumber", "CausesDelivered", "BegunInTurn"),
    ),
)

LEMMAS = (
    Invariant(
        "OnlyLast",
        "the last message without a known number is unique, and its own last; clocks order messages",
        lambda s: And(
            forall(P, P, M, M)(
                lambda p, q, u, v: Implies(
                    And(s.sent(p, u), s.sent(q, v), by_clock(s, u, v)), Or(u == v, Not(by_clock(s, v, u)))
                )
            ),
            forall(M, M, M)(lambda m, u, v: Implies(And(s.last(m, u), s.last(m, v)), u == v)),
            forall(M, M)(lambda m, u: Implies(s.last(m, u), s.last(u, u))),
            forall(M, M)(lambda m, u: Implies(And(s.last(m, u), Not(s.kept(m))), u == m)),
        ),
        because=("OneLast", "OneStamp", "OnlyWhatWasSent"),
    ),
    Invariant(
        "CausesFirst",
        "in the order of the flush, a cause comes before its message",
        lambda s: forall(M, M)(lambda m, x: Implies(s.past(m, x), in_flush(s, x, m))),
        because=("OneLast", "NumbersAgree", "SeenWithCauses", "OneStamp", "OneNumber", "OnlyWhatWasSent"),
    ),
    Invariant(
        "LastDelivered",
        "a continuing member with a delivered message of known number has delivered its last cause without one",
        lambda s: forall(P, M, M)(
            lambda p, m, u: Implies(And(s.staying(p), s.delivered(p, m), s.kept(m), s.last(m, u)), s.delivered(p, u))
        ),
        because=("OneLast", "Kept", "CausesDelivered", "DeliveredByNumber", "BegunInTurn", "OnlyWhatWasSent"),
    ),
    Invariant(
        "OneOrder",
        "in the order of the flush, no two messages come before each other",
        lambda s: forall(P, P, M, M)(
            lambda p, q, m, x: Implies(And(s.sent(p, m), s.sent(q, x), in_flush(s, m, x)), Not(in_flush(s, x, m)))
        ),
        because=("OnlyLast", "OneLast", "OneNumber", "OnlyWhatWasSent"),
    ),
    Invariant(
        "FirstIsNext",
        "the first waiting message of which a continuing member has all causes can be delivered",
        lambda s: forall(P, M)(lambda p, m: Implies(And(s.staying(p), comes_first(s, p, m)), deliverable(s, p, m))),
        because=("CausesFirst", "OneOrder", "SeenWithCauses", "OnlyWhatWasSent"),
    ),
    Invariant(
        "PlacedBefore",
        "if places and the order of the flush differ, the message with the earlier place has a later, unnumbered cause",
        lambda s: forall(P, P, M, M)(
            lambda p, q, m, x: Implies(
                And(s.sent(p, m), s.sent(q, x), m != x, final_place(s, m, x), in_flush(s, x, m)),
                exists(M)(
                    lambda u: And(
                        s.kept(m),
                        s.last(m, u),
                        forall(M)(
                            lambda v: Implies(s.last(x, v), Or(And(u == x, v == x), And(v != u, by_clock(s, v, u))))
                        ),
                    )
                ),
            )
        ),
        because=("OnlyLast", "OneLast", "OneStamp", "OneNumber", "OnlyWhatWasSent"),
    ),
    Invariant(
        "LastFirst",
        "if a continuing member may deliver a message of known number, it has delivered its last cause without one",
        lambda s: forall(P, M, M)(
            lambda p, m, u: Implies(
                And(s.staying(p), s.to(m, p), s.kept(m), deliverable(s, p, m), s.last(m, u)), s.delivered(p, u)
            )
        ),
        because=("OneLast", "Kept"),
    ),
    Invariant(
        "RestLater",
        "a waiting message is, or has as a cause, an unnumbered one no earlier than each delivered unnumbered one",
        lambda s: forall(P, M, M)(
            lambda p, u, x: Implies(
                And(s.staying(p), s.delivered(p, u), Not(s.kept(u)), waiting(s, p, x), lacks_nothing(s, p, x)),
                exists(M)(lambda v: And(s.last(x, v), Or(u == v, Not(by_clock(s, v, u))))),
            )
        ),
        because=("RestBehind", "OnlyLast", "OneLast", "OnlyWhatWasSent", "DeliveredByNumber"),
    ),
    Invariant(
        "NothingBetween",
        "of two messages that a continuing member may deliver, the one with the earlier place comes first",
        lambda s: forall(P, M, M)(
            lambda p, m, x: Implies(
                And(
                    *(s.staying(p), m != x, waiting(s, p, m), deliverable(s, p, m)),
                    *(waiting(s, p, x), lacks_nothing(s, p, x), final_place(s, m, x)),
                ),
                Not(in_flush(s, x, m)),
            )
        ),
        because=("OnlyLast", "RestLater", "OneLast", "Kept", "OnlyWhatWasSent"),
    ),
)

GUARANTEES = (
    Invariant(
        "TotalOrder",
        "before a flush is complete, no two processes deliver two messages in different orders",
        lambda s: forall(P, P, M, M)(
            lambda p, q, m, x: Not(And(s.first(p, m, x), s.first(q, x, m), Not(s.staying(p)), Not(s.staying(q))))
        ),
        because=("ByPlace", "DeliveredByNumber", "OneNumber"),
    ),
    Invariant(
        "WeakTotalOrder",
        "continuing members deliver messages in the same order",
        lambda s: forall(P, P, M, M)(
            lambda p, q, m, x: Not(And(s.first(p, m, x), s.first(q, x, m), s.staying(p), s.staying(q)))
        ),
        because=(
            *("InOrderOfFlush", "ByPlace", "OneOrder", "OneLast"),
            *("DeliveredByNumber", "OnlyWhatWasSent", "OneStamp"),
        ),
    ),
    Invariant(
        "StrongTotalOrder",
        "no two processes deliver two uniform messages in different orders, even if they crash or are excluded",
        lambda s: forall(P, P, M, M)(
            lambda p, q, m, x: Not(And(s.first(p, m, x), s.first(q, x, m), s.uniform(m), s.uniform(x)))
        ),
        because=("InOrderOfFlush", "ByPlace", "OneLast", "OneNumber", "OneStamp", "OnlyWhatWasSent"),
        also=("Noted", "Kept", "DeliveredByNumber"),
    ),
)

PROOF = Proof(
    name="total_order",
    title="the order of ABCASTs by two-phase priorities",
    module="Abcast",
    proves=(
        "the same order of ABCASTs everywhere (WeakTotalOrder and StrongTotalOrder) within a view of Abcast, through "
        "the flush that ends it: common destinations that continue together deliver two ABCASTs in the same order, and "
        "all common destinations do so with uniform ones; for any number of processes, messages and destination lists"
    ),
    abstracts=(
        "net, and who knows which proposals (the sender orders when all are made). It assumes that after a flush all "
        "continuing members know the same messages, as `flush` proves, and the same numbers; causal order, as "
        "`causal_order` proves; and finitely many messages, so that those that wait have a first and a last"
    ),
    sorts=(P, M, N, C),
    relations=RELATIONS,
    constants=(ZERO,),
    axioms={
        "numbers are in order": total_order(N, LESS),
        "zero is the smallest number": forall(N)(lambda n: Or(n == zero, less(zero, n))),
        "messages of the same number are in order": total_order(M, TIE),
    },
    initially={"clock": lambda p, n: n == zero},
    actions=(
        multicast,
        multicast_at_once,
        receive,
        propose,
        order,
        receive_order,
        note,
        release,
        deliver,
        deliver_at_once,
        crash,
        confirm,
        deliver_rest,
    ),
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    planted={
        "IgnoresPending": ignores_pending,
        "TakesFirstProposal": takes_first_proposal,
        "ProposesAnything": proposes_anything,
        "BeginsAhead": begins_ahead,
        "BeginsAheadAtOnce": begins_ahead_at_once,
        "NotesEarly": notes_early,
        "LosesNumbers": loses_numbers,
    },
)
