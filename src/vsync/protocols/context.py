"""The context of a member: the messages that its next multicast has to wait for, and at which destinations.

The functions are the operators of the specification, which make a new set for each step. ``Context`` comes to the same
sets, but touches only the entries that a message names.

Spec: ``context`` of CbcastLists.
Paper: Prakash, Raynal, Singhal 1997.
"""

from __future__ import annotations

from collections.abc import Container, Iterable

from vsync.messages import Message, Predecessor
from vsync.types import Address, MessageId

Predecessors = frozenset[Predecessor]


def beyond(context: Iterable[Predecessor], to: frozenset[Address]) -> Predecessors:
    """The context without these destinations, for which a later message stands in.  Spec: CbcastLists!Beyond."""
    return frozenset(Predecessor(id=x.id, to=x.to - to, number=x.number) for x in context if not x.to <= to)


def behind(context: Iterable[Predecessor], m: Message) -> Predecessors:
    """The context after a message has been added to it.  Spec: CbcastLists!Behind."""
    return beyond(context, m.to) | {Predecessor(id=m.id, to=m.to, number=m.stamp.number)}


def merged(one: Iterable[Predecessor], other: Iterable[Predecessor]) -> Predecessors:
    """Merge two contexts, without the destinations that either of them knows as covered.  Spec: CbcastLists!Merged."""
    both: dict[MessageId, Predecessor] = {}
    for x in (*one, *other):
        y = both.get(x.id, x)
        both[x.id] = Predecessor(id=x.id, to=x.to & y.to, number=max(x.number, y.number))
    return frozenset(x for x in both.values() if x.to)


def told_by(m: Message) -> list[Predecessor]:
    """What a message says about itself and its causes to who delivers it.  Spec: CbcastLists!ToldBy."""
    causes = [Predecessor(id=x.id, to=x.to - m.to, number=x.number) for x in m.stamp.after]
    return [*causes, Predecessor(id=m.id, to=m.to, number=m.stamp.number)]


class Context:
    """The context of the member ``who``; ``named`` has its entries by their identifiers."""

    __slots__ = ("_alone", "named")

    def __init__(self, who: Address) -> None:
        self.named: dict[MessageId, Predecessor] = {}
        self._alone = frozenset({who})

    def multicast(self, m: Message, *, at_once: bool) -> None:
        """Note a multicast of this member, which may be delivered here at once.  Spec: CbcastLists!Begin."""
        named, covered = {}, m.to
        for x in self.named.values():
            if not x.to <= covered:
                named[x.id] = Predecessor(id=x.id, to=x.to - covered, number=x.number)
        if to := covered - self._alone if at_once else covered:
            named[m.id] = Predecessor(id=m.id, to=to, number=m.stamp.number)
        self.named = named

    def delivered(self, m: Message, held: Container[MessageId]) -> None:
        """Merge with what a delivered message tells of those that are still held.  Spec: CbcastLists!Complete."""
        named, covered = self.named, m.to
        for x in m.stamp.after:
            if x.to <= covered:
                named.pop(x.id, None)
            elif x.id in held:
                self._merge(x.id, x.to - covered, x.number)
        self._merge(m.id, covered - self._alone, m.stamp.number)

    def forget(self, ids: Iterable[MessageId]) -> None:
        """Name these messages no more."""
        for id in self.named.keys() & ids:
            del self.named[id]

    def _merge(self, id: MessageId, to: frozenset[Address], number: int) -> None:
        if known := self.named.pop(id, None):
            to &= known.to
            number = number or known.number
        if to:
            self.named[id] = Predecessor(id=id, to=to, number=number)
