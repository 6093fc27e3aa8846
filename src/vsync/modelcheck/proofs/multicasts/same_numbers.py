"""Proves that the members that complete a flush know the same numbers of the ABCASTs addressed to them.

The flush carries numbers as it carries messages, so `exchange` applies again, provided that no process forgets the
number of an unstable message. When the first flush with a member of a view becomes complete, `kept` records the numbers
that survive. A flush for an earlier view may become complete later, and then adds staying members that have since been
excluded. They know the same numbers, because the others had their Flushes before they stopped listening to them
(`HeardIsKept`).

Spec: `spec/multicast/Abcast.tla`.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.chain import assume, link, replacing
from vsync.modelcheck.proofs.language import Formula, Invariant, State, Term, exists, forall, given
from vsync.modelcheck.proofs.multicasts import causal_order, flush, numbering
from vsync.modelcheck.proofs.multicasts.causal_order import BASICS
from vsync.modelcheck.proofs.multicasts.exchange import VIEWS, exchange
from vsync.modelcheck.proofs.multicasts.flush_actions import forget, keeps_numbers, listens_to_sender
from vsync.modelcheck.proofs.multicasts.order_actions import receive_order
from vsync.modelcheck.proofs.multicasts.state import M, cause, inside, sender, stable, view, within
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
    because=("Numbers", "SentInView", "MessagesTraced", "MessagesRetained", "NumberWithMessage"),
)


def _with_numbers(s: State, m: Term, x: Term, present: Formula) -> Formula:
    """The ABCAST x that precedes m is `present` with its number, or is stable, or goes wherever m goes."""
    return given(cause(s, m, x), s.ordered(x))(Or(present, stable(s, x), within(s, m, x)))


INVARIANTS = (
    Invariant(
        "NumberWithMessage",
        "the number of an unstable message comes only to a process that has the message, or gets it in the same packet",
        lambda s: And(
            forall(P, M)(lambda p, x: given(s.learned(p, x))(Or(s.got(p, x), stable(s, x)))),
            forall(M, M)(
                lambda m, x: given(s.sent(m), s.tells(m, x))(Or(s.along(m, x), stable(s, x), within(s, m, x)))
            ),
            forall(P, V, M)(lambda p, k, x: given(s.carried_number(p, k, x))(Or(s.carried(p, k, x), stable(s, x)))),
        ),
        because=(*NUMBERS, "ToldInOrder", "MessagesTraced", "MessagesRetained", "NumbersTraced"),
    ),
    *EXCHANGE,
    Invariant(
        "OwnCopy",
        "in its view, an unstable ABCAST is held with its number by its sender, and by all who delivered it early",
        lambda s: forall(P, M)(
            lambda p, x: given(Or(And(s.numbered(x), p == sender(x)), s.early(p, x)), s.at(p, view(x)))(
                Or(s.copy(p, x), stable(s, x))
            )
        ),
        because=(*BASICS, "Numbers", "Seen", "Early"),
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
        "outside a flush, a process holds the number of each unstable ABCAST of another that it has seen in its view",
        lambda s: forall(P, M)(
            lambda p, x: given(s.seen(p, x), s.ordered(x), s.at(p, view(x)), Not(s.staying(p, view(x))))(
                Or(sender(x) == p, s.copy(p, x), stable(s, x))
            )
        ),
        because=(*BASICS, "Seen", "HeldWithNumbers", "OwnCopy", "Early", "WaitsSuffice"),
    ),
    Invariant(
        "Closer",
        "one complete view closes a view, when the first of its members become staying; only then are numbers kept",
        lambda s: And(
            forall(V, V)(lambda j, k: given(s.closer(j, k))(s.complete(k), before(j, k))),
            forall(V, V)(lambda j, k: given(s.closer(j, k))(exists(P)(lambda z: And(s.member(j, z), s.member(k, z))))),
            forall(V, V, V)(lambda j, k, i: given(s.closer(j, k), s.closer(j, i))(k == i)),
            forall(M)(lambda x: given(s.kept(x))(s.numbered(x), exists(P)(lambda z: s.staying(z, view(x))))),
        ),
        because=("StayingIfComplete",),
    ),
    Invariant(
        "ClosedIfStaying",
        "a view with a staying member is closed",
        lambda s: forall(P, V)(lambda p, j: given(s.staying(p, j))(exists(V)(lambda k: s.closer(j, k)))),
    ),
    Invariant(
        "InsideIsKept",
        "a process that was told of the closing view knows only numbers that are kept",
        lambda s: forall(P, V, M)(
            lambda p, k, x: given(s.closer(view(x), k), inside(s, p, k), s.learned(p, x))(s.kept(x))
        ),
        because=(*VIEWS, "Closer", "SentInView", "Numbers", "OnlyGivenNumbers", "NumbersTraced"),
    ),
    Invariant(
        "HeardIsKept",
        "if a member of the closing view has the Flush of a process, the numbers that this process had are kept",
        lambda s: forall(P, P, V, V, M)(
            lambda z, y, k, i, x: given(
                *(s.closer(view(x), k), s.member(view(x), z), s.member(k, z)),
                *(s.flushes(z, y, i), before(view(x), i), s.had_number(y, i, x)),
            )(s.kept(x))
        ),
        because=(*VIEWS, "Closer", "InsideIsKept", "NumbersHeard", "NumbersTraced", "OnlyGivenNumbers"),
    ),
    Invariant(
        "KeptIsKnown",
        "a member of the closing view knows each kept number, unless all destinations of its message know it",
        lambda s: forall(P, P, V, M)(
            lambda z, d, k, x: given(s.kept(x), s.closer(view(x), k), s.member(view(x), z), s.member(k, z), s.to(x, d))(
                Or(s.learned(z, x), s.learned(d, x))
            )
        ),
        because=("Closer", "StayingIfComplete", "Early", "Numbers", "NumbersFromEachOther", "NumbersHeard", "Marks"),
    ),
    Invariant(
        "StayingKnowsKept",
        "a staying destination knows each kept number",
        lambda s: forall(P, M)(lambda p, x: given(s.kept(x), s.staying(p, view(x)), s.to(x, p))(s.learned(p, x))),
        because=(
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
        lambda s: forall(P, M)(lambda p, x: given(s.staying(p, view(x)), s.learned(p, x))(s.kept(x))),
        because=(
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
            lambda p, x: given(s.staying(p, view(x)), s.at(p, view(x)), s.to(x, p), Not(s.delivered(p, x)))(
                s.knows(p, x) == s.kept(x)
            )
        ),
        because=("ToldInOrder", "KnownIsKept", "StayingKnowsKept", "NumbersTraced", "NumbersRetained"),
    ),
    Invariant(
        "OnlyOwnCausesUnnumbered",
        "if a kept ABCAST is for a staying member, so are all earlier ABCASTs of its view that are not kept",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(
                s.staying(p, view(m)), s.kept(m), s.to(m, p), cause(s, m, x), s.ordered(x), Not(s.kept(x))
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
        "that members that complete a flush know the same numbers of the ABCASTs that they have yet to deliver, "
        "whether they learned them from the sender, from piggybacked copies or from messages that wait for them"
    ),
    abstracts="which numbers the `after` of a message has (any that its sender has learned)",
    assumes=[
        *assume(flush.PROOF, *BASICS, "MessagesRetained", "Marks", "Complete", "InstalledWhenComplete"),
        *assume(flush.PROOF, "StayingIfComplete", "StayingOnlyIfComplete", "StayingIsBlocked"),
        *assume(causal_order.PROOF, "Seen", "WaitsSuffice"),
        *assume(numbering.PROOF, *NUMBERS, "Early", "NumbersAgree"),
    ],
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    small=((2, 2, 1, 2), (3, 2, 2, 3)),
    planted={
        "ForgetsNumberOfOthers": replacing(
            forget,
            "p keeps a source only for the numbers of messages that it has yet to deliver itself",
            keeps_numbers,
            lambda s, p, gone, lost: forall(M)(lambda x: given(lost(x), s.received(p, x), s.to(x, p))(stable(s, x))),
        ),
        "NumberFromExcluded": replacing(receive_order, "p accepts a number from an excluded sender", listens_to_sender),
    },
)
