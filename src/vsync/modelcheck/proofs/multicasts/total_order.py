"""Proves total order across views: all processes deliver ABCASTs in one order, as far as they continue.

After a flush, a member delivers its remaining ABCASTs. Among those that wait for no other message, it takes first the
ones with known numbers, and then the others in the order of their senders' clocks. It is not obvious that the members
agree, because they have different messages, and a message with a number may wait for one without.

The ghost relation `prior` is the order on which they do agree. For each ABCAST, consider the ABCAST itself and its
causes, and take the latest of these whose number has not survived the flush. `prior` sorts by that message first, and
then by number. The whole order is by epoch, and then by `prior`.

When all members have settled an epoch, `prior` is simply the order by number and then by clock. A flush may have
allowed a member to end the epoch before that. Such a member already knew the numbers of all ABCASTs addressed to it, so
its order does not change (`PlainIfInformed`).

Spec: `spec/multicast/Abcast.tla`. Paper: Birman and Joseph 1987, section 3.1.
"""

from collections.abc import Callable, Sequence

from z3 import And, Not, Or

from vsync.modelcheck.proofs.chain import assume, link, replacing
from vsync.modelcheck.proofs.language import Formula, Invariant, State, Term, exists, forall, given
from vsync.modelcheck.proofs.multicasts import causal_order, flush, numbering, same_numbers, virtual_synchrony
from vsync.modelcheck.proofs.multicasts.causal_order import BASICS
from vsync.modelcheck.proofs.multicasts.order_actions import (
    all_noted,
    deliver_rest,
    has_least_final_place,
    note,
    release,
)
from vsync.modelcheck.proofs.multicasts.state import (
    M,
    by_clock,
    by_number,
    cause,
    causes_delivered,
    deliverable,
    earlier,
    epoch,
    plainly_before,
    rivals,
    waiting,
)
from vsync.modelcheck.proofs.multicasts.system import SYSTEM
from vsync.modelcheck.proofs.sorts import P

CLOSING = ("PriorWhenClosed", "KeptWhenClosed")


def in_order(s: State, m: Term, x: Term) -> Formula:
    """m comes before x in the total order of all ABCASTs, which sorts by epoch and then by the epoch's final order."""
    return Or(earlier(epoch(m), epoch(x)), And(epoch(m) == epoch(x), s.prior(m, x)))


def placed(s: State, m: Term) -> Formula:
    """The sequence number alone decides the position of the ABCAST m in the total order.

    This is so if m is uniform and its sender has released it for delivery. It is also so if the numbers of m and of all
    ABCASTs that cause m have survived the end of the epoch.
    """
    causes_kept = forall(M)(lambda u: given(cause(s, m, u), s.ordered(u))(s.kept(u)))
    return Or(s.released(m), And(s.kept(m), causes_kept))


def in_uniform_order(s: State, m: Term, x: Term) -> Formula:
    """m comes before x in the total order of the uniform ABCASTs.

    The order is by epoch. Within an epoch, the messages whose number alone decides their position (see `placed`) come
    first, by number. The others follow in the epoch's final order `prior`.

    `prior` alone would not do, because it may misplace a message that only crashed processes have delivered.
    """
    in_view = Or(And(placed(s, m), by_number(m, x)), And(Not(placed(s, x)), Or(placed(s, m), s.prior(m, x))))
    return Or(earlier(epoch(m), epoch(x)), And(epoch(m) == epoch(x), in_view))


def is_order(s: State, precedes: Callable[[State, Term, Term], Formula]) -> Formula:
    """The relation `precedes` is a strict partial order of the ABCASTs."""
    return And(
        forall(M)(lambda m: Not(precedes(s, m, m))),
        forall(M, M, M)(
            lambda m, x, y: given(s.ordered(m), s.ordered(x), s.ordered(y), precedes(s, m, x), precedes(s, x, y))(
                precedes(s, m, y)
            )
        ),
    )


INVARIANTS = (
    Invariant(
        "PriorWhenClosed",
        "only the messages of an epoch with a staying member have a final order",
        lambda s: forall(M, M)(
            lambda m, x: given(s.prior(m, x))(epoch(m) == epoch(x), exists(P)(lambda p: s.staying(p, epoch(m))))
        ),
        because=("EpochsInOrder",),
    ),
    Invariant(
        "KeptWhenClosed",
        "only the messages of such an epoch are kept",
        lambda s: forall(M)(lambda x: given(s.kept(x))(s.numbered(x), exists(P)(lambda p: s.staying(p, epoch(x))))),
        because=("EpochsInOrder",),
    ),
    Invariant(
        "PriorIsOrder",
        "the final order of an epoch has no cycle",
        lambda s: And(
            forall(M)(lambda m: Not(s.prior(m, m))),
            forall(M, M, M)(
                lambda m, x, y: given(s.prior(m, x), s.prior(x, y), s.ordered(m), s.ordered(x), s.ordered(y))(
                    s.prior(m, y)
                )
            ),
        ),
        because=CLOSING,
    ),
    Invariant(
        "PriorByClock",
        "an ABCAST without a kept number comes after all with earlier clocks",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(s.staying(p, epoch(m)), rivals(s, m, x), Not(s.kept(x)), by_clock(m, x))(
                s.prior(m, x)
            )
        ),
        because=(*CLOSING, "Numbers", "Stamps"),
    ),
    Invariant(
        "PriorByCause",
        "an ABCAST with a kept number comes after its causes",
        lambda s: forall(M, M)(lambda m, x: given(s.kept(x), cause(s, x, m), s.ordered(m))(s.prior(m, x))),
        because=(*CLOSING, "Numbers", "NumbersAgree", "Past"),
    ),
    Invariant(
        "PriorByNumber",
        "an ABCAST with a kept number comes before one with a later or no number, if all its causes without one do",
        lambda s: forall(M, M)(
            lambda m, x: given(s.kept(m), rivals(s, m, x), Or(Not(s.kept(x)), by_number(m, x)), Not(s.prior(m, x)))(
                exists(M)(lambda u: And(cause(s, m, u), s.ordered(u), Not(s.kept(u)), Not(s.prior(u, x))))
            )
        ),
        because=CLOSING,
    ),
    Invariant(
        "RestBehind",
        "what a member is still able to deliver comes after what it has delivered since it is staying",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(
                s.delivered(p, m), Not(s.early(p, m)), rivals(s, m, x), s.able(p, x), Not(s.delivered(p, x))
            )(s.prior(m, x))
        ),
        because=("Early",),
        also=("PlainIfInformed", "NumbersEverywhere", "Able", "DeliveredInView"),
    ),
    Invariant(
        "RestInOrder",
        "what a staying member delivers comes after all that it has delivered of the epoch",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(s.first(p, m, x), rivals(s, m, x), Not(s.early(p, x)))(s.prior(m, x))
        ),
        because=("RestBehind", "EarlyIsPrior", "Early", "InOrder"),
        also=("PlainIfInformed", "NumbersEverywhere", "DeliveredInView"),
    ),
    Invariant(
        "Noted",
        "a uniform message is delivered early only when all destinations know its number and have delivered its causes",
        lambda s: And(
            forall(P, M)(
                lambda p, m: given(s.noted(p, m))(
                    s.learned(p, m),
                    s.got(p, m),
                    causes_delivered(s, p, m),
                    forall(M)(lambda x: given(cause(s, m, x), s.ordered(x), s.to(x, p))(s.early(p, x))),
                )
            ),
            forall(P, M)(lambda p, m: given(s.released(m), s.to(m, p))(s.noted(p, m))),
            forall(P, M)(lambda p, m: given(s.early(p, m), s.uniform(m))(s.released(m))),
        ),
        because=("SentInView", "MessagesTraced", "OnlyGivenNumbers", "WaitsSuffice", "Early", "StayingIsBlocked"),
    ),
)

LEMMAS = (
    Invariant(
        "CausesFirst",
        "in the final order, an ABCAST comes after its causes",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(s.staying(p, epoch(x)), s.sent(x), s.past(x, m), rivals(s, m, x))(s.prior(m, x))
        ),
        because=("PriorByClock", "PriorByCause", "Stamps"),
    ),
    Invariant(
        "PlainIfInformed",
        "for a staying member that knows all numbers for it, the final order is by number, and then by clock",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(
                *(s.staying(p, epoch(m)), rivals(s, m, x), s.to(m, p), s.to(x, p), s.prior(m, x)),
                forall(M)(lambda u: given(epoch(u) == epoch(m), s.numbered(u), s.to(u, p))(s.learned(p, u))),
            )(plainly_before(s, m, x))
        ),
        because=(
            "PriorIsOrder",
            "PriorByClock",
            "PriorByNumber",
            "KeptWhenClosed",
            "KnownIsKept",
            "OnlyOwnCausesUnnumbered",
            "NumbersAgree",
        ),
    ),
    Invariant(
        "NumberDecides",
        "if a staying destination has delivered the causes of a kept ABCAST early, its number decides its place",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(
                *(s.staying(p, epoch(m)), s.to(m, p), s.learned(p, m), rivals(s, m, x)),
                forall(M)(lambda u: given(cause(s, m, u), s.ordered(u), s.to(u, p))(s.early(p, u))),
                Or(Not(s.kept(x)), by_number(m, x)),
            )(s.prior(m, x))
        ),
        because=("PriorByNumber", "KnownIsKept", "OnlyOwnCausesUnnumbered", "Early"),
    ),
    Invariant(
        "EarlyIsPrior",
        "what a staying member has delivered early comes before its other ABCASTs, and is in the order of the numbers",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(
                *(s.staying(p, epoch(m)), s.early(p, m), rivals(s, m, x), s.to(x, p)),
                Or(Not(s.early(p, x)), by_number(m, x)),
            )(s.prior(m, x))
        ),
        because=(
            *("NumberDecides", "NoGap", "NumbersAgree", "Early", "OnlyGivenNumbers", "KeptWhenClosed"),
            "DeliveredInView",
        ),
    ),
    Invariant(
        "StayingInOrder",
        "a staying member has delivered the ABCASTs of the epoch in its final order",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(s.first(p, m, x), rivals(s, m, x), s.staying(p, epoch(m)))(s.prior(m, x))
        ),
        because=("RestInOrder", "EarlyIsPrior", "EarlyFirst", "InOrder", "DeliveredInView"),
    ),
    Invariant(
        "PlacedIsPrior",
        "at a staying destination, an ABCAST that its number places comes before all with a later or no kept number",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(
                s.staying(p, epoch(m)), s.to(m, p), rivals(s, m, x), placed(s, m), Or(Not(s.kept(x)), by_number(m, x))
            )(s.prior(m, x))
        ),
        because=("Noted", "NumberDecides", "PriorByNumber"),
    ),
    Invariant(
        "UniformInOrder",
        "each process has delivered the uniform ABCASTs of an epoch in their one order",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(s.first(p, m, x), rivals(s, m, x), s.uniform(m), s.uniform(x))(
                in_uniform_order(s, m, x)
            )
        ),
        because=(
            "PriorIsOrder",
            "PriorByCause",
            "StayingInOrder",
            "PlacedIsPrior",
            "Noted",
            "EarlyFirst",
            "Early",
            "InOrder",
            "DeliveredInView",
        ),
    ),
)


def _of_the_rest(p: Term, m: Term, k: Term) -> Sequence[Invariant]:
    """Return the facts to prove for the step in which p delivers the remaining ABCAST m at the end of an epoch."""
    return [
        Invariant(
            "InFlush",
            "p is staying, and able to deliver m",
            lambda s: And(s.staying(p, epoch(m)), s.able(p, m), causes_delivered(s, p, m)),
            because=(*BASICS, "ClosedWhenStaying", "WaitsSuffice", "AbleIfAllGot"),
        ),
        Invariant(
            "NextAreWaiting",
            "p holds the messages that it is able to deliver next",
            lambda s: forall(M)(
                lambda x: given(
                    s.able(p, x),
                    Not(s.gbcast(x)),
                    epoch(x) == epoch(m),
                    Not(s.delivered(p, x)),
                    causes_delivered(s, p, x),
                )(waiting(s, p, x), deliverable(s, p, x))
            ),
            because=("EpochsInOrder", "SentInView", "Able", "NothingNew", "MessagesRetained", "WaitsForItsPast"),
        ),
        Invariant(
            "FirstOfTheNext",
            "m comes before the other messages that p is able to deliver next",
            lambda s: forall(M)(
                lambda x: given(s.able(p, x), waiting(s, p, x), deliverable(s, p, x), x != m)(s.prior(m, x))
            ),
            because=(
                *("SameNumbers", "PriorByClock", "PriorByNumber", "OnlyOwnCausesUnnumbered", "RestBehind", "Early"),
                "KnownIsKept",
            ),
        ),
        Invariant(
            "FirstOfAll",
            "m comes before all other ABCASTs that p is still able to deliver",
            lambda s: forall(M)(
                lambda x: given(s.able(p, x), rivals(s, m, x), Not(s.delivered(p, x)), x != m)(s.prior(m, x))
            ),
            because=(
                "GbcastIsLatest",
                "SomethingIsNext",
                "CausesFirst",
                "PriorIsOrder",
                "Able",
                "NothingNew",
                "SentInView",
            ),
        ),
    ]


GUARANTEES = (
    Invariant(
        "WeakTotalOrder",
        "the ABCASTs of all views have one order, in which each process has delivered those of the epochs it ended",
        lambda s: And(
            is_order(s, in_order),
            forall(P, M, M)(
                lambda p, m, x: given(s.first(p, m, x), s.ordered(m), s.ordered(x), s.ended(p, epoch(m)))(
                    in_order(s, m, x)
                )
            ),
        ),
        because=("PriorIsOrder", "StayingInOrder", "InOrder", "LeftWhenStaying", "SentInView", "DeliveredInView"),
    ),
    Invariant(
        "StrongTotalOrder",
        "the uniform ABCASTs have one order, in which all processes deliver them, even if they crash or are excluded",
        lambda s: And(
            is_order(s, in_uniform_order),
            forall(P, M, M)(
                lambda p, m, x: given(s.first(p, m, x), s.ordered(m), s.ordered(x), s.uniform(m), s.uniform(x))(
                    in_uniform_order(s, m, x)
                )
            ),
        ),
        because=("PriorIsOrder", "UniformInOrder", "InOrder"),
    ),
    Invariant(
        "UniformAgreement",
        "if any process has delivered a uniform ABCAST, each destination delivers it before it ends the epoch",
        lambda s: forall(P, P, M)(
            lambda p, q, m: given(s.delivered(p, m), s.ordered(m), s.uniform(m), s.to(m, q), s.ended(q, epoch(m)))(
                s.delivered(q, m)
            )
        ),
        because=(
            "Seen",
            *("Noted", "AbleIfAllGot", "Drained", "LeftWhenStaying", "SentInView", "DeliveredInView", "Early"),
            *("StayingIsFollowed", "NothingLost"),
        ),
    ),
)

PROOF = link(
    SYSTEM,
    f"{numbering.USES} first context able noted released kept prior",
    name="total_order",
    title="one order of ABCASTs, across views",
    module="Abcast",
    proves=(
        "total order (VSProperties!WeakTotalOrder): there is one order of the ABCASTs of all views, in which each "
        "process has delivered those of the views that it has left; and all processes, even crashed or excluded "
        "ones, deliver the uniform ABCASTs in one order; what one of them delivers, all do that continue"
    ),
    abstracts="the packets that note and release a uniform message (it may be delivered once it is released)",
    assumes=[
        *assume(flush.PROOF, *BASICS, "MessagesRetained", "ClosedWhenStaying", "StayingIsBlocked"),
        *assume(flush.PROOF, "NothingNew", "LeftWhenStaying"),
        *assume(causal_order.PROOF, "Past", "WaitsForItsPast", "InOrder", "WaitsSuffice", "GbcastIsLatest", "Seen"),
        *assume(virtual_synchrony.PROOF, "Able", "AbleIfAllGot", "SomethingIsNext", "Drained"),
        *assume(virtual_synchrony.PROOF, "StayingIsFollowed", "NothingLost"),
        *assume(
            numbering.PROOF, "Numbers", "OnlyGivenNumbers", "Stamps", "Early", "NumbersAgree", "EarlyFirst", "NoGap"
        ),
        *assume(same_numbers.PROOF, "KnownIsKept", "SameNumbers", "OnlyOwnCausesUnnumbered", "NumbersEverywhere"),
    ],
    facts={"NextOfRest": _of_the_rest},
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    small=((1, 2, 1, 2, 3), (2, 2, 2, 2, 3)),
    planted={
        "LosesNumbers": replacing(
            deliver_rest,
            "p delivers the remaining messages in the order of clocks, and ignores known numbers",
            has_least_final_place,
            lambda s, p, m, k: forall(M)(
                lambda x: given(waiting(s, p, x), deliverable(s, p, x), x != m)(rivals(s, m, x), by_clock(m, x))
            ),
        ),
        "NotesEarly": replacing(note, "p notes the number of m before it has delivered the causes of m", deliverable),
        "ReleasesAtOnce": replacing(release, "a uniform message is released before all have noted it", all_noted),
        "NumbersDiffer": "SameNumbers",
    },
)
