"""Proves that all members deliver an epoch's ABCASTs in the order of their numbers, until the epoch is closed.

No member skips an ABCAST in that order. Each destination proposes a number greater than all that it has seen, and the
sender chooses a number that is at least as great as every proposal. A message is delivered after all messages that
have, or may get, a smaller number.

While a process has ABCASTs without a number, it multicasts only to the destinations of those ABCASTs. So a message with
a number never waits for one without, and the numbers agree with causal order.

Spec: `spec/multicast/Abcast.tla`. Paper: Birman and Joseph 1987, section 3.1.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.chain import assume, link, replacing
from vsync.modelcheck.proofs.language import Invariant, exists, forall, given
from vsync.modelcheck.proofs.multicasts import causal_order, flush
from vsync.modelcheck.proofs.multicasts.causal_order import BASICS
from vsync.modelcheck.proofs.multicasts.order_actions import (
    above_clock,
    all_proposed,
    begin,
    deliver_by_number,
    has_least_place,
    may_begin,
    order,
    propose,
)
from vsync.modelcheck.proofs.multicasts.state import (
    E,
    M,
    N,
    at_most,
    by_number,
    cause,
    epoch,
    less,
    number,
    precedes,
    proposal,
    rivals,
    sender,
    stamp,
    tie,
    waiting,
    within,
)
from vsync.modelcheck.proofs.multicasts.system import SYSTEM
from vsync.modelcheck.proofs.sorts import P, V

USES = (
    f"{flush.USES} past after seen number_before tie_before stamp number proposal uniform along_numbered tells "
    "clock proposed numbered copy knows learned carried_copy carried_number handed_copy handed_number in_time early"
)

INVARIANTS = (
    Invariant(
        "ClockAdvances",
        "a clock that shows a number has shown all smaller ones",
        lambda s: forall(P, N, N)(lambda p, n, k: given(s.clock(p, n), less(k, n))(s.clock(p, k))),
    ),
    Invariant(
        "Proposals",
        "a process proposes a number only for an ABCAST to it that it has got, and its clock has reached that number",
        lambda s: forall(P, M)(
            lambda p, m: given(s.proposed(p, m))(s.ordered(m), s.to(m, p), s.got(p, m), s.clock(p, proposal(p, m)))
        ),
        because=("MessagesTraced",),
    ),
    Invariant(
        "Numbers",
        "the number of an ABCAST is at least its stamp and the proposal of each destination, and its sender knows it",
        lambda s: forall(M)(
            lambda m: given(s.numbered(m))(
                *(s.sent(m), s.ordered(m), all_proposed(s, m), at_most(stamp(m), number(m))),
                *(s.clock(sender(m), number(m)), s.learned(sender(m), m)),
            )
        ),
        because=(*BASICS, "Seen", "Stamps"),
    ),
    Invariant(
        "OnlyGivenNumbers",
        "a number is known or sent only after the sender of its message has given it",
        lambda s: And(
            forall(P, M)(lambda p, m: given(s.copy(p, m))(s.knows(p, m), s.received(p, m))),
            forall(P, M)(lambda p, m: given(s.knows(p, m))(s.learned(p, m))),
            forall(P, M)(lambda p, m: given(s.learned(p, m))(s.numbered(m))),
            forall(M, M)(lambda m, x: given(s.sent(m), s.tells(m, x))(s.numbered(x))),
            forall(M, M)(lambda m, x: given(s.sent(m), s.along_numbered(m, x))(s.tells(m, x), s.along(m, x))),
            forall(P, V, M)(lambda p, k, x: given(s.carried_number(p, k, x))(s.numbered(x))),
            forall(P, V, M)(
                lambda p, k, x: given(s.carried_copy(p, k, x))(s.carried_number(p, k, x), s.carried(p, k, x))
            ),
            forall(P, E, M)(lambda p, e, x: given(s.handed_number(p, e, x))(s.numbered(x))),
            forall(P, E, M)(lambda p, e, x: given(s.handed_copy(p, e, x))(s.handed_number(p, e, x), s.handed(p, e, x))),
        ),
    ),
    Invariant(
        "Stamps",
        "within an epoch, a clock has reached all seen stamps, so an ABCAST has a greater stamp than its causes",
        lambda s: And(
            forall(P, M)(
                lambda p, m: given(s.seen(p, m), s.during(p, epoch(m)), Not(s.gbcast(m)))(s.clock(p, stamp(m)))
            ),
            forall(M, M)(
                lambda m, x: given(s.sent(m), cause(s, m, x))(
                    at_most(stamp(x), stamp(m)), given(s.ordered(m))(less(stamp(x), stamp(m)))
                )
            ),
        ),
        because=(
            "Seen",
            "Past",
            "GbcastIsLatest",
            "EpochsInOrder",
            "ToldInOrder",
            "ClockAdvances",
            "SentInView",
            "MessagesTraced",
        ),
    ),
    Invariant(
        "Early",
        "an ABCAST is delivered by its number, which the clock has then reached, or by a staying member",
        lambda s: And(
            forall(P, M)(lambda p, m: given(s.early(p, m))(s.delivered(p, m), s.learned(p, m), s.clock(p, number(m)))),
            forall(P, M)(
                lambda p, m: given(s.delivered(p, m), s.ordered(m))(Or(s.early(p, m), s.staying(p, epoch(m))))
            ),
        ),
        because=("OnlyGivenNumbers", "ClosedWhenStaying"),
    ),
    Invariant(
        "InTime",
        "before a view change, an ABCAST is delivered by its number, unless all have settled its epoch",
        lambda s: forall(P, M)(lambda p, m: given(s.in_time(p, m))(Or(s.early(p, m), s.all_settled(epoch(m))))),
        because=("ClosedWhenStaying", "StayingIsBlocked"),
    ),
    Invariant(
        "HeardWithNumber",
        "until it is staying, a process sees the ABCAST of another only when its clock has reached the number",
        lambda s: forall(P, M)(
            lambda p, m: given(s.seen(p, m), s.ordered(m), s.during(p, epoch(m)), Not(s.staying(p, epoch(m))))(
                Or(sender(m) == p, And(s.numbered(m), s.clock(p, number(m))))
            )
        ),
        because=("Past", *BASICS, "Seen", "Early", "OnlyGivenNumbers", "BegunInTurn", "WaitsSuffice"),
    ),
    Invariant(
        "BegunInTurn",
        "an ABCAST had its number when a later message began, or has the same sender and goes wherever that goes",
        lambda s: forall(M, M)(
            lambda m, x: given(s.sent(m), Not(s.gbcast(m)), cause(s, m, x), s.ordered(x))(
                Or(
                    And(s.numbered(x), at_most(number(x), stamp(m)), given(s.ordered(m))(less(number(x), stamp(m)))),
                    And(sender(x) == sender(m), tie(x, m), within(s, m, x)),
                )
            )
        ),
        because=("ClockAdvances", "Seen", "Numbers", "HeardWithNumber", "StayingIsBlocked"),
    ),
    Invariant(
        "NumbersAgree",
        "the ABCASTs that precede one with a number have numbers, too, and earlier places",
        lambda s: forall(M, M)(
            lambda m, x: given(s.numbered(m), cause(s, m, x), s.ordered(x))(s.numbered(x), by_number(x, m))
        ),
        because=(*BASICS, "Past", "Numbers", "BegunInTurn"),
    ),
    Invariant(
        "ProposedBehind",
        "an ABCAST that a process has not delivered by number has a proposal or a number behind all that it has",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(s.early(p, m), s.proposed(p, x), epoch(x) == epoch(m), Not(s.early(p, x)))(
                Or(precedes(number(m), m, proposal(p, x), x), And(s.numbered(x), by_number(m, x)))
            )
        ),
        because=(
            *("EpochsInOrder", "ClockAdvances", "Proposals", "Early", "OnlyGivenNumbers", "MessagesRetained"),
            "StayingIsBlocked",
        ),
    ),
    Invariant(
        "EarlyFirst",
        "before an ABCAST that it delivers by number, a process delivers only such ABCASTs with earlier places",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(s.first(p, m, x), rivals(s, m, x), s.early(p, x))(s.early(p, m), by_number(m, x))
        ),
        because=("NoGap", "Early", "OnlyGivenNumbers", "StayingIsBlocked", "InOrder", "DeliveredInView", "SentInView"),
    ),
)

LEMMAS = (
    Invariant(
        "NoGap",
        "a process that has delivered an ABCAST by number has done so with all for it that have earlier places",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(s.early(p, m), s.numbered(x), s.to(x, p), epoch(x) == epoch(m), Not(s.early(p, x)))(
                by_number(m, x)
            )
        ),
        because=("ProposedBehind", "Numbers"),
    ),
)

GUARANTEES = (
    Invariant(
        "TotalOrder",
        "until it is staying, a process delivers the ABCASTs of an epoch in the order of their numbers",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(s.first(p, m, x), rivals(s, m, x), Not(s.staying(p, epoch(m))))(by_number(m, x))
        ),
        because=("EarlyFirst", "Early", "InOrder"),
    ),
)

PROOF = link(
    SYSTEM,
    f"{USES} first",
    name="numbering",
    title="the order of ABCASTs by two-phase numbers, outside a flush",
    module="Numbering",
    proves=(
        "that until an epoch is closed, each process delivers its ABCASTs in the order of their numbers, and that the "
        "numbers agree with causal order; for any number of processes, messages, destination lists and views"
    ),
    abstracts="the packets with proposals (a sender may give a number once all destinations have proposed one)",
    assumes=[
        *assume(flush.PROOF, *BASICS, "MessagesRetained", "ClosedWhenStaying", "StayingIsBlocked"),
        *assume(causal_order.PROOF, "Seen", "Past", "InOrder", "WaitsSuffice", "GbcastIsLatest"),
    ],
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    small=((2, 1, 1, 2, 3),),
    planted={
        "IgnoresPending": replacing(
            deliver_by_number,
            "a message without a number does not delay others",
            has_least_place,
            lambda s, p, m: forall(M)(lambda x: given(waiting(s, p, x), x != m, s.knows(p, x))(by_number(m, x))),
        ),
        "TakesFirstProposal": replacing(
            order,
            "the sender does not wait for all proposals",
            all_proposed,
            lambda s, m: exists(P)(lambda q: And(s.proposed(q, m), proposal(q, m) == number(m))),
        ),
        "ProposesAnything": replacing(propose, "p proposes any number, whatever it has seen", above_clock),
        "BeginsAhead": replacing(begin, "p multicasts to others while an ABCAST of its own has no number", may_begin),
    },
)
