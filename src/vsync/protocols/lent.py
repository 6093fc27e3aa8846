"""Lent: whom a member of a large view has given copies of messages, and has to tell when these are stable.

Spec: ``lent`` of CbcastLists.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from vsync.messages import Message
from vsync.types import Address, MessageId


class Lent:
    """``holders`` says who has got each message that is still held; ``recalled``, what each has yet to be told.

    ``reached`` are the destinations of all multicasts of this member in the epoch.
    """

    def __init__(self, who: Address) -> None:
        self.who = who
        self.holders: dict[MessageId, set[Address]] = {}
        self.recalled: dict[Address, set[MessageId]] = {}
        self.reached: set[Address] = set()

    def lend(self, m: Message, carried: Iterable[Message]) -> None:
        """Note who gets a copy of what with this multicast.  Spec: CbcastLists!Lending."""
        others = m.to - {self.who}
        self.holders[m.id] = set(others)
        self.reached |= others
        for x in carried:
            if new := others - x.to - {x.id.sender}:
                self.holders.setdefault(x.id, set()).update(new)

    def forgotten(self, ids: Iterable[MessageId]) -> None:
        """Note that these messages are stable, and are not held any more."""
        for id in ids:
            for q in self.holders.pop(id, ()):
                self.recalled.setdefault(q, set()).add(id)

    def recall(self, q: Address, held: Collection[MessageId]) -> tuple[MessageId, ...]:
        """Take out what q is told now. A message of which another copy has come waits until that is forgotten.

        Spec: CbcastLists!Recalled.
        """
        ids = sorted(self.recalled.pop(q, ()))
        for id in ids:
            if id in held:
                self.holders.setdefault(id, set()).add(q)
        return tuple([id for id in ids if id not in held])

    def pairs(self) -> set[tuple[MessageId, Address]]:
        """The pairs of a message and a member that has yet to be told that it is stable."""
        held = {(id, q) for id, holders in self.holders.items() for q in holders}
        return held | {(id, q) for q, ids in self.recalled.items() for id in ids}

    def as_json(self) -> list[list[str]]:
        """The same, as they appear in a trace."""
        return [[str(id), str(q)] for id, q in sorted(self.pairs())]
