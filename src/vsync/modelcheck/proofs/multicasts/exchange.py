"""Builds the invariants which show that all members hold the same items at the end of an epoch.

The flush carries two kinds of items, called `things` here: messages, and the numbers of ABCASTs. The argument is the
same for both. A process that was told of view k accepts items only from members of k. So each item of an earlier view
that the process has was held by some continuing member, before that member was told of k (`FromEachOther`). That
member's Flush carried the item, unless the item was stable, or everybody had it from an earlier flush (`Carried`). And
a member sends Ready only when it has all those Flush packets (`Heard`).

A flush need not carry the items of an epoch that all members have settled, because each destination has them from their
sender. A sender adds nothing to an epoch after its Close, and that packet has all that a destination lacks (`Handed`,
`Taken`). In a small view, the destination settles only when it has the packet. In a large view, the sender settles only
when the packet has arrived (`Everywhere`).

Spec: `spec/multicast/Flush.tla`, `spec/multicast/Gbcast.tla`.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.language import Formula, Invariant, State, Term, exists, forall, given
from vsync.modelcheck.proofs.multicasts.state import E, M, continuing, epoch, inside, sender, stable, view, view_of
from vsync.modelcheck.proofs.sorts import P, V, before

VIEWS = ("ToldInOrder", "Marks", "Complete")
"""The names of the invariants of `flush` that are about views alone.

The invariants of this module follow from these and from `EndedWhenComplete`.
"""


def exchange(
    things: str, *, held: str, got: str, had: str, packet: str, carried: str, handed: str, because: tuple[str, ...]
) -> tuple[list[Invariant], Invariant]:
    """Return the invariants, and the resulting lemma, which show that a flush gives all members the same items.

    `things` names the kind of item, "Messages" or "Numbers", and is the prefix of each invariant's name. `because`
    names further invariants that the solver needs. The other arguments name the relations for that kind of item:

    - `held`: a process holds the item now.
    - `got`: a process holds the item, or has held it.
    - `had`: a process got the item before it was told of a view.
    - `packet`, `carried` and `handed`: the item is in the packet of a multicast, in a Flush, or in a Close.

    The caller must add an invariant named `things` + "Retained", which says that a process keeps what others may need.
    """
    what = things.lower()

    def of(s: State, relation: str, *elements: Term) -> Formula:
        return getattr(s, relation)(*elements)

    def has_or_needs_not(s: State, q: Term, x: Term) -> Formula:
        return Or(of(s, got, q, x), stable(s, x), s.all_settled(epoch(x)))

    def named(*names: str) -> tuple[str, ...]:
        return tuple(f"{things}{name}" for name in names)

    invariants = [
        Invariant(
            f"{things}Traced",
            f"the {what} that a process holds, has sent or had before a view are among those that it has got",
            lambda s: And(
                forall(P, M)(lambda p, x: given(of(s, held, p, x))(of(s, got, p, x), Not(s.left(p, view(x))))),
                forall(P, V, M)(lambda p, k, x: given(of(s, had, p, k, x))(of(s, got, p, x))),
                forall(P, V, M)(lambda p, k, x: given(of(s, got, p, x), Not(s.known(p, k)))(of(s, had, p, k, x))),
                forall(M, M)(
                    lambda m, x: given(s.sent(m), of(s, packet, m, x))(of(s, got, sender(m), x), view(x) == view(m))
                ),
                forall(P, V, M)(
                    lambda p, k, x: given(of(s, carried, p, k, x))(
                        of(s, got, p, x), s.flushes(p, p, k), before(view(x), k)
                    )
                ),
                forall(P, E, M)(
                    lambda p, e, x: given(of(s, handed, p, e, x))(
                        of(s, got, p, x), s.closing(p, e), view(x) == view_of(e)
                    )
                ),
            ),
            because=("ToldInOrder", "EpochsInOrder", *because),
        ),
        Invariant(
            f"{things}FromEachOther",
            f"once told of a view, a process has only earlier {what} that a continuing member had before it was told",
            lambda s: forall(P, V, M)(
                lambda p, k, x: given(of(s, got, p, x), before(view(x), k), inside(s, p, k))(
                    exists(P)(lambda y: And(continuing(s, k, y), of(s, had, y, k, x)))
                )
            ),
            because=("ToldInOrder", "Marks", "Closes", "SentInView", *named("Traced"), *because),
        ),
        Invariant(
            f"{things}Carried",
            f"a Flush carries the {what} that its sender had, unless they are stable or settled, or all have them",
            lambda s: forall(P, P, V, M)(
                lambda y, q, k, x: given(
                    *(s.flushes(y, y, k), of(s, had, y, k, x), before(view(x), k)),
                    *(s.member(k, q), s.member(view(x), q)),
                )(Or(of(s, carried, y, k, x), has_or_needs_not(s, q, x)))
            ),
            because=(*VIEWS, "EpochsInOrder", "EndedWhenComplete", *named("Traced", "Retained", "Alike")),
        ),
        Invariant(
            f"{things}Heard",
            f"a member with the Flush of another has the {what} that the other had, unless they are stable or settled",
            lambda s: forall(P, P, V, M)(
                lambda q, y, k, x: given(
                    s.flushes(q, y, k), of(s, had, y, k, x), before(view(x), k), s.member(view(x), q)
                )(has_or_needs_not(s, q, x))
            ),
            because=(*VIEWS, "EpochsInOrder", "EndedWhenComplete", *named("Traced", "Carried", "Alike")),
        ),
    ]
    lemma = Invariant(
        f"{things}Alike",
        f"members of a complete view have the earlier {what} of anyone told of it, unless they are stable or settled",
        lambda s: forall(P, P, V, M)(
            lambda p, q, k, x: given(
                *(s.complete(k), before(view(x), k), inside(s, p, k), of(s, got, p, x)),
                *(s.member(k, q), s.member(view(x), q)),
            )(has_or_needs_not(s, q, x))
        ),
        because=("Marks", "Complete", *named("FromEachOther", "Heard")),
    )
    return invariants, lemma


def handover(
    things: str, *, made: str, got: str, handed: str, holds: tuple[str, ...], late: tuple[str, ...]
) -> list[Invariant]:
    """Return the invariants which show that each destination has all items of a settled epoch.

    An epoch is settled when all members have announced that they have finished exchanging its messages.

    `things` names the kind of item, "Messages" or "Numbers". `made`, `got` and `handed` name the relations which say
    that an item exists, that a process has got the item, and that a Close packet has the item.

    `holds` and `late` name invariants that the solver needs. The invariants in `holds` show that a sender still holds
    what a destination lacks. The invariants in `late` show that a destination does not need a Close that arrives after
    the end of its epoch.
    """
    what = things.lower()

    def lacks(s: State, q: Term, x: Term) -> Formula:
        return And(getattr(s, made)(x), s.to(x, q), Not(getattr(s, got)(q, x)))

    return [
        Invariant(
            f"{things}Handed",
            f"the Close of a sender has its {what} of the epoch, and goes to each destination that lacks them",
            lambda s: forall(P, M)(
                lambda q, x: given(lacks(s, q, x), s.closing(sender(x), epoch(x)))(
                    getattr(s, handed)(sender(x), epoch(x), x), s.addressed(sender(x), epoch(x), q)
                )
            ),
            because=("SentInView", *holds),
        ),
        Invariant(
            f"{things}Taken",
            f"a destination with the Close of a sender has that sender's {what} of the epoch",
            lambda s: forall(P, M)(lambda q, x: given(s.closes(q, sender(x), epoch(x)))(Not(lacks(s, q, x)))),
            because=("Closes", "SentInView", "EndedWhenComplete", f"{things}Handed", f"{things}Everywhere", *late),
        ),
        Invariant(
            f"{things}Everywhere",
            f"when all have settled an epoch, each destination has its {what}",
            lambda s: forall(P, M)(lambda q, x: given(s.all_settled(epoch(x)))(Not(lacks(s, q, x)))),
            because=("ToldInOrder", "SentInView", "Settles", "AllSettled", f"{things}Handed", f"{things}Taken", *holds),
        ),
    ]
