"""Contexts: the messages that a member's next multicast has to wait for, and at which destinations.

Causal order requires that a message is delivered after everything that its sender had sent or delivered. To list all
that in each message would be too much. But waiting is transitive: if m waits for x at C, then a later message that
waits for m at C need not mention x for C.

A *context* is therefore a set of ``Predecessor`` entries. Each has the ``id`` of a message, and in ``to`` the
destinations at which a later message must still wait for it directly. Each multicast carries its sender's context in
``stamp.after``. For example::

    A multicasts x to B and C.   A's context is {x at B, C}.
    A multicasts y to C and D.   y carries that context, so C delivers x first.
                                 A's context is now {x at B; y at C, D}: at C, y *covers* x.

An entry also has the ``number`` of its message in the total order, or 0. Only ``vsync.protocols.abcast`` uses that.

Spec: CbcastLists, its operators on contexts.
"""

from __future__ import annotations

from collections.abc import Iterable

from vsync.messages import Message, Predecessor
from vsync.types import Address, MessageId

Predecessors = frozenset[Predecessor]
"""A context: at most one entry for each message, and none without a destination."""


def covered(context: Iterable[Predecessor], to: frozenset[Address]) -> list[Predecessor]:
    """Remove these destinations from each entry of the context.  Spec: CbcastLists!Covered.

    A new message goes to them, and waits there for these entries. So later messages need to name only the new one.
    """
    return [Predecessor(id=y.id, to=y.to - to, number=y.number) for y in context]


def beyond(context: Iterable[Predecessor], to: frozenset[Address]) -> Predecessors:
    """Return ``covered`` without the entries that have no destination left.  Spec: CbcastLists!Beyond."""
    return frozenset(x for x in covered(context, to) if x.to)


def predecessor(m: Message) -> Predecessor:
    """The entry by which later messages wait for m.  Spec: CbcastLists!Predecessor."""
    return Predecessor(id=m.id, to=m.to, number=m.stamp.number)


def behind(context: Iterable[Predecessor], m: Message) -> Predecessors:
    """Return the context of a sender after it has multicast m.  Spec: CbcastLists!Behind."""
    return beyond(context, m.to) | {predecessor(m)}


def told_by(m: Message) -> list[Predecessor]:
    """Return the entries that a member learns by delivering m: its causes, and m.  Spec: CbcastLists!ToldBy."""
    return [*covered(m.stamp.after, m.to), predecessor(m)]


def merged(one: Iterable[Predecessor], other: Iterable[Predecessor]) -> Predecessors:
    """Both contexts, without the destinations that either of them knows as covered.  Spec: CbcastLists!Merged.

    For example, "x at B, C" and "x at C, D" merge into "x at C".
    """
    both: dict[MessageId, Predecessor] = {}
    for x in (*one, *other):
        y = both.get(x.id, x)  # the other context's entry for the same message, if there is one
        # The intersection is enough: a destination that is missing from one entry has delivered the message, or waits
        # for it through another entry.
        both[x.id] = Predecessor(id=x.id, to=x.to & y.to, number=max(x.number, y.number))
    return frozenset(x for x in both.values() if x.to)
