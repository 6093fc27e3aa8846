"""Proves that the members that may end an epoch know the same numbers of the ABCASTs addressed to them.

The flush carries numbers as it carries messages, so the argument in `exchange` applies again, provided that no process
forgets the number of an unstable message.

The relation `kept` records the numbers that survive an epoch. It is set when the first flush that includes a member of
the epoch's view becomes complete. A flush for an earlier view may become complete later. It then lets further members
end the epoch, although they have since been excluded. These excluded members know the same numbers, because the
remaining members received their Flush packets before they began to ignore them (`HeardIsKept`).

When all members have settled an epoch, every destination has every number, and all numbers are kept.

Spec: `spec/multicast/Abcast.tla`.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.chain import assume, link, replacing
from vsync.modelcheck.proofs.language import Formula, Invariant, State, Term, exists, forall, given
from vsync.modelcheck.proofs.multicasts import causal_order, flush, numbering
from vsync.modelcheck.proofs.multicasts.causal_order import BASICS
from vsync.modelcheck.proofs.multicasts.exchange import VIEWS, exchange, handover
from vsync.modelcheck.proofs.multicasts.flush_actions import forget, keeps_numbers, listens_to_sender, only_acknowledged
from vsync.modelcheck.proofs.multicasts.order_actions import receive_order
from vsync.modelcheck.proofs.multicasts.state import (
    E,
    M,
    active,
    cause,
    epoch,
    inside,
    sender,
    stable,
    view,
    view_of,
    within,
)
from vsync.modelcheck.proofs.multicasts.system import SYSTEM
from vsync.modelcheck.proofs.sorts import P, V, before

NUMBERS = ("Numbers", "Proposals", "OnlyGivenNumbers")

EXCHANGE, ALIKE = exchange(
    "Numbers",
    held="knows",
    got="learned",
    had="had_number",
    packet="tells",
    carried="carried_number",
    handed="handed_number",
    because=("Numbers", "SentInView", "MessagesTraced"),
)


def _with_numbers(s: State, m: Term, x: Term, present: Formula) -> Formula:
    """If the ABCAST x is a cause of message m in the same epoch, then x and its number accompany m whenever necessary.

    `present` is the formula that x accompanies m with its number. This is unnecessary if x is stable, or if every
    destination of m is also a destination of x.

    Nothing is required if m is a GBCAST, which may be multicast before its sender's ABCASTs have their numbers.
    """
    return given(Not(s.gbcast(m)), cause(s, m, x), s.ordered(x))(Or(present, stable(s, x), within(s, m, x)))


def _dispensable(s: State, x: Term) -> Formula:
    """No flush has to carry message x, because x is stable, or all members have settled its epoch."""
    return Or(stable(s, x), s.all_settled(epoch(x)))


def _spread(s: State, k: Term, x: Term) -> Formula:
    """The flush for view k is complete, and every member of k that was in the earlier view of message x has got x."""
    have_it = forall(P)(lambda q: given(s.member(k, q), s.member(view(x), q))(s.got(q, x)))
    return And(s.complete(k), before(view(x), k), have_it)


INVARIANTS = (
    Invariant(
        "NumberSentWithMessage",
        "a packet has a number only with its message, unless that is stable or settled, or the receiver has it",
        lambda s: And(
            forall(M, M)(
                lambda m, x: given(s.sent(m), s.tells(m, x))(Or(s.along(m, x), _dispensable(s, x), within(s, m, x)))
            ),
            forall(P, E, M)(lambda p, e, x: given(s.handed_number(p, e, x))(Or(s.handed(p, e, x), _dispensable(s, x)))),
        ),
        because=("OnlyGivenNumbers", "ToldInOrder", "NumberWithMessage", "MessagesRetained", "EndedWhenComplete"),
    ),
    Invariant(
        "NumberFlushedWithMessage",
        "the same holds for a Flush, unless an earlier one has brought the message to all members",
        lambda s: forall(P, V, M)(
            lambda p, k, x: given(s.carried_number(p, k, x))(
                Or(
                    s.carried(p, k, x),
                    _dispensable(s, x),
                    exists(V)(lambda i: And(Not(before(k, i)), _spread(s, i, x))),
                )
            )
        ),
        because=(
            "OnlyGivenNumbers",
            "ToldInOrder",
            "NumberWithMessage",
            "MessagesRetained",
            "EndedWhenComplete",
            "MessagesAlike",
        ),
    ),
    Invariant(
        "NumberWithMessage",
        "a process that knows such a number has got the message, or is a joiner and all members have got it",
        lambda s: forall(P, M)(
            lambda p, x: given(s.learned(p, x), Not(s.got(p, x)), Not(_dispensable(s, x)))(
                Not(s.member(view(x), p)), exists(V)(lambda i: And(inside(s, p, i), _spread(s, i, x)))
            )
        ),
        because=("Marks", "Complete", *NUMBERS, "MessagesTraced", "NumberSentWithMessage", "NumberFlushedWithMessage"),
    ),
    Invariant(
        "NumbersRetained",
        "a process keeps the number of an unstable message in its epoch; once all have settled, if it is for it",
        lambda s: forall(P, M)(
            lambda p, x: given(s.learned(p, x), Or(s.to(x, p), Not(s.all_settled(epoch(x)))))(
                Or(s.knows(p, x), s.ended(p, epoch(x)), stable(s, x))
            )
        ),
        because=(*NUMBERS, "ToldInOrder", "MessagesRetained", "NumberWithMessage"),
    ),
    *EXCHANGE,
    Invariant(
        "OwnCopy",
        "in its epoch, an unstable ABCAST is held with its number by its sender, and by all who delivered it early",
        lambda s: forall(P, M)(
            lambda p, x: given(Or(And(s.numbered(x), p == sender(x)), s.early(p, x)), s.during(p, epoch(x)))(
                Or(s.copy(p, x), stable(s, x))
            )
        ),
        because=(*BASICS, "Numbers", "Seen", "Early"),
    ),
    Invariant(
        "OwnNumber",
        "in an open epoch, a sender holds its ABCAST with the number until each destination has learned that",
        lambda s: forall(P, M)(
            lambda q, x: given(s.numbered(x), s.to(x, q), active(s, sender(x), epoch(x)))(
                Or(s.copy(sender(x), x), s.learned(q, x))
            )
        ),
        because=("ToldInOrder", "EpochsInOrder", "Numbers", "Seen", "Early", "InTime", "Settles", "AllSettled"),
    ),
    *handover(
        "Numbers",
        made="numbered",
        got="learned",
        handed="handed_number",
        holds=("Numbers", "OwnNumber", "OnlyGivenNumbers"),
        late=("Numbers", "StayingIfComplete", "KnownIsKept", "StayingKnowsKept"),
    ),
    Invariant(
        "SettledIsKept",
        "when all have settled an epoch, all its numbers are kept",
        lambda s: forall(M)(lambda x: given(s.all_settled(epoch(x)), s.numbered(x))(s.kept(x))),
        because=("EpochsInOrder", "Settles", "AllSettled"),
    ),
    Invariant(
        "SentWithNumbers",
        "with a message, a packet has the number of each unstable cause that does not go wherever the message goes",
        lambda s: And(
            forall(M, M, M)(
                lambda m, y, x: given(s.sent(m), s.along(m, y))(_with_numbers(s, y, x, s.along_numbered(m, x)))
            ),
            forall(P, V, M, M)(
                lambda p, k, y, x: given(s.carried(p, k, y))(_with_numbers(s, y, x, s.carried_copy(p, k, x)))
            ),
            forall(P, E, M, M)(
                lambda p, e, y, x: given(s.handed(p, e, y))(_with_numbers(s, y, x, s.handed_copy(p, e, x)))
            ),
        ),
        because=("HeldWithNumbers", "SeenWithNumber", "OwnCopy", "OnlyGivenNumbers", "StayingIsBlocked", "Seen"),
    ),
    Invariant(
        "HeldWithNumbers",
        "with a message, a process holds the number of each unstable cause that does not go wherever the message goes",
        lambda s: forall(P, M, M)(lambda p, m, x: given(s.received(p, m))(_with_numbers(s, m, x, s.copy(p, x)))),
        because=("SentWithNumbers", "SeenWithNumber", "OwnCopy", "StayingIsBlocked", "Seen"),
    ),
    Invariant(
        "SeenWithNumber",
        "until it is staying, a process holds the number of each unstable ABCAST of another seen in its epoch",
        lambda s: forall(P, M)(
            lambda p, x: given(s.seen(p, x), s.ordered(x), s.during(p, epoch(x)), Not(s.staying(p, epoch(x))))(
                Or(sender(x) == p, s.copy(p, x), stable(s, x))
            )
        ),
        because=("Past", *BASICS, "Seen", "HeldWithNumbers", "OwnCopy", "Early", "WaitsSuffice"),
    ),
    Invariant(
        "Closer",
        "one complete view closes an epoch, at most; numbers are kept only once a member is staying",
        lambda s: And(
            forall(E, V)(lambda e, k: given(s.closer(e, k))(s.complete(k), before(view_of(e), k))),
            forall(E, V)(
                lambda e, k: given(s.closer(e, k))(exists(P)(lambda z: And(s.member(view_of(e), z), s.member(k, z))))
            ),
            forall(E, V, V)(lambda e, k, i: given(s.closer(e, k), s.closer(e, i))(k == i)),
            forall(M)(lambda x: given(s.kept(x))(s.numbered(x), exists(P)(lambda z: s.staying(z, epoch(x))))),
        ),
        because=(
            "EpochsInOrder",
            "StayingIfComplete",
        ),
    ),
    Invariant(
        "ClosedIfStaying",
        "an epoch with a staying member is closed by a view, unless all have settled it",
        lambda s: forall(P, E)(
            lambda p, e: given(s.staying(p, e), Not(s.all_settled(e)))(exists(V)(lambda k: s.closer(e, k)))
        ),
    ),
    Invariant(
        "InsideIsKept",
        "a process that was told of the closing view knows only numbers that are kept",
        lambda s: forall(P, V, M)(
            lambda p, k, x: given(s.closer(epoch(x), k), inside(s, p, k), s.learned(p, x))(s.kept(x))
        ),
        because=("Closes", *VIEWS, "Closer", "SentInView", "Numbers", "OnlyGivenNumbers", "NumbersTraced"),
    ),
    Invariant(
        "HeardIsKept",
        "if a member of the closing view has the Flush of a process, the numbers that this process had are kept",
        lambda s: forall(P, P, V, V, M)(
            lambda z, y, k, i, x: given(
                *(s.closer(epoch(x), k), s.member(view(x), z), s.member(k, z)),
                *(s.flushes(z, y, i), before(view(x), i), s.had_number(y, i, x)),
            )(s.kept(x))
        ),
        because=(
            "SettledIsKept",
            *VIEWS,
            "Closer",
            "InsideIsKept",
            "NumbersHeard",
            "NumbersTraced",
            "OnlyGivenNumbers",
        ),
    ),
    Invariant(
        "KeptIsKnown",
        "a member of the closing view knows each kept number, unless all destinations of its message know it",
        lambda s: forall(P, P, V, M)(
            lambda z, d, k, x: given(
                s.kept(x), s.closer(epoch(x), k), s.member(view(x), z), s.member(k, z), s.to(x, d)
            )(Or(s.learned(z, x), s.learned(d, x)))
        ),
        because=(
            "NumbersEverywhere",
            "Closer",
            "StayingIfComplete",
            "Early",
            "Numbers",
            "NumbersFromEachOther",
            "NumbersHeard",
            "Marks",
        ),
    ),
    Invariant(
        "StayingKnowsKept",
        "a staying destination knows each kept number",
        lambda s: forall(P, M)(lambda p, x: given(s.kept(x), s.staying(p, epoch(x)), s.to(x, p))(s.learned(p, x))),
        because=(
            "NumbersEverywhere",
            "Closer",
            "ClosedIfStaying",
            "KeptIsKnown",
            "Early",
            "Numbers",
            "NumbersFromEachOther",
            "NumbersHeard",
            *VIEWS,
        ),
    ),
    Invariant(
        "CausesOfKept",
        "a destination of a kept ABCAST knows the number of each earlier ABCAST that is neither kept nor for it",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(s.kept(m), s.to(m, p), cause(s, m, x), s.ordered(x), Not(s.kept(x)))(
                Or(s.to(x, p), s.learned(p, x))
            )
        ),
        because=(*NUMBERS, "NumbersAgree", "GotWithNumbers"),
    ),
    Invariant(
        "GotWithNumbers",
        "with a message, a process has learned the number of each unstable cause that does not go wherever that goes",
        lambda s: forall(P, M, M)(lambda p, m, x: given(s.got(p, m))(_with_numbers(s, m, x, s.learned(p, x)))),
        because=("HeldWithNumbers", "OnlyGivenNumbers"),
    ),
)

LEMMAS = (
    ALIKE,
    Invariant(
        "KnownIsKept",
        "a staying member knows only numbers that are kept",
        lambda s: forall(P, M)(lambda p, x: given(s.staying(p, epoch(x)), s.learned(p, x))(s.kept(x))),
        because=(
            "SettledIsKept",
            "OnlyGivenNumbers",
            *(*VIEWS, "StayingOnlyIfComplete", "Closer", "ClosedIfStaying", "InsideIsKept", "HeardIsKept"),
            "NumbersFromEachOther",
        ),
    ),
)

GUARANTEES = (
    Invariant(
        "SameNumbers",
        "of a message that it has yet to deliver, a staying member knows the number if and only if that is kept",
        lambda s: forall(P, M)(
            lambda p, x: given(s.staying(p, epoch(x)), s.during(p, epoch(x)), s.to(x, p), Not(s.delivered(p, x)))(
                s.knows(p, x) == s.kept(x)
            )
        ),
        because=("EpochsInOrder", "KnownIsKept", "StayingKnowsKept", "NumbersTraced", "NumbersRetained"),
    ),
    Invariant(
        "OnlyOwnCausesUnnumbered",
        "if a kept ABCAST is for a staying member, so are all earlier ABCASTs of its epoch that are not kept",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(
                s.staying(p, epoch(m)), s.kept(m), s.to(m, p), cause(s, m, x), s.ordered(x), Not(s.kept(x))
            )(s.to(x, p))
        ),
        because=("CausesOfKept", "KnownIsKept"),
    ),
)

PROOF = link(
    SYSTEM,
    f"{numbering.USES} had_number closer kept",
    name="same_numbers",
    title="the same numbers of ABCASTs after a flush",
    module="SameNumbers",
    proves=(
        "that members that may end an epoch know the same numbers of the ABCASTs that they have yet to deliver, "
        "whether they learned them from the sender, from piggybacked copies or from messages that wait for them"
    ),
    abstracts=(
        "which numbers the `after` of a message has (any that its sender has learned); acknowledgements (a process "
        "that was told of no later view does not learn of deliveries by one that was)"
    ),
    assumes=[
        *assume(flush.PROOF, *BASICS, "MessagesRetained", "Marks", "Complete", "EndedWhenComplete"),
        *assume(flush.PROOF, "Closes", "Settles", "AllSettled", "MessagesAlike"),
        *assume(flush.PROOF, "StayingIfComplete", "StayingOnlyIfComplete", "StayingIsBlocked"),
        *assume(causal_order.PROOF, "Seen", "Past", "WaitsSuffice"),
        *assume(numbering.PROOF, *NUMBERS, "Early", "InTime", "NumbersAgree"),
    ],
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    small=((2, 2, 1, 1, 2), (3, 2, 2, 2, 3)),
    planted={
        "ForgetsNumberOfOthers": replacing(
            forget,
            "p keeps a source only for the numbers of messages that it has yet to deliver itself",
            keeps_numbers,
            lambda s, p, gone, lost: forall(M)(lambda x: given(lost(x), s.received(p, x), s.to(x, p))(stable(s, x))),
        ),
        "HearsOfFlush": replacing(forget, "an excluded sender forgets what a flush has delivered", only_acknowledged),
        "NumberFromExcluded": replacing(receive_order, "p accepts a number from an excluded sender", listens_to_sender),
    },
)
