"""The scans of ABCAST, answered from the index: which message is next in the total order, and which needs a step.

The rules are in ``vsync.protocols.abcast``, which scans all held messages. These overrides give the same answers from
the collections of ``message_index``. An ABCAST goes through up to three phases:

1. Each destination *proposes* a number for it.
2. The sender takes the greatest proposal as its *number*. Until then the message is *unordered*.
3. Only for a *uniform* ABCAST: each destination *notes* that it has the number, and then the sender *releases* it.

A destination delivers in the order of the *places*. A message's place is its number, or until then what this member has
proposed. So a place only grows, and a heap need not be updated when one does. For example, this member proposes 3 for x
and 4 for y, and then x gets the number 7. The heap still has x on top, at 3. ``first_in_queue`` sees that this is out
of date, puts x back at 7, and finds y.

A message may arrive before its view, or before a GBCAST that precedes it. It takes no part until it is ``present``.
"""

from __future__ import annotations

from heapq import heappop, heappush, heapreplace

from vsync.messages import Message
from vsync.protocols.cbcast_lists import in_order
from vsync.site.message_index import IndexKeeping
from vsync.types import MessageId

_HAS_POSITION = 1  # the first item of a `Place` if the message has a proposal or a number


class IndexedOrder(IndexKeeping):
    """The part of ``IndexedMulticast`` that concerns the total order."""

    __slots__ = ()

    def number(self, id: MessageId) -> int:
        """The number of an ABCAST, from its own stamp or from that of a message that names it; 0 if it is unknown."""
        if (m := self.received.get(id)) is not None and m.stamp.number:
            return m.stamp.number
        # A message names its direct causes in `stamp.after`, with their numbers. If the sender of x crashes before this
        # member has the number, a message that was sent after x may be the only source for it.
        naming = self._index.naming_numbers
        if not naming:
            return 0
        return max([y.number for x in naming.values() for y in x.stamp.after if y.id == id], default=0)

    def queue(self) -> list[Message]:
        """The ABCASTs that this member has yet to deliver."""
        return in_order(filter(self.present, self._index.abcasts.values()))

    def first_in_queue(self) -> Message | None:
        """Return the ABCAST that precedes all others in the queue, from the top of the heap."""
        index = self._index
        abcasts, places = index.abcasts, index.places
        # With one ABCAST at a time, the heap is never needed.
        if len(abcasts) == 1 and not places:
            (m,) = abcasts.values()
            return m if self.present(m) else None
        # A message enters the heap once it has a proposal or a number. From then on its place only grows.
        for id in [*index.unplaced]:
            if id not in abcasts:
                index.unplaced.remove(id)
            elif self.present(abcasts[id]):
                place = self.own_place(abcasts[id])
                if place[0] == _HAS_POSITION:
                    index.unplaced.remove(id)
                    heappush(places, (place, id))
        # Entries are corrected only when they reach the top: delivered ones are dropped, and moved ones sink. No entry
        # is above its true place, so one at the top that is still right is the first of the queue.
        while places:
            pushed, id = places[0]
            if id not in abcasts:
                heappop(places)
            elif (place := self.own_place(abcasts[id])) != pushed:
                heapreplace(places, (place, id))
            else:
                return abcasts[id]
        # All that are left have neither a proposal nor a number yet, or are not present. The plain scan decides.
        return super().first_in_queue() if abcasts else None

    def unordered(self) -> list[Message]:
        """The ABCASTs of this member that have no number yet, the oldest first."""
        unordered = self._index.unordered
        return in_order([m for m in unordered.values() if self._is_unordered(m)]) if unordered else []

    def in_agreement(self) -> list[Message]:
        """Return the ABCASTs for which this member may have a step of the three phases to take."""
        index = self._index
        found: list[Message] = []
        for m in [*index.agreeing.values()]:
            if self._has_step_left(m):
                found.append(m)
            else:
                del index.agreeing[m.id]
        # A sender numbers its ABCASTs in the order in which it sent them, so only the oldest unordered one is due.
        if index.unordered and (oldest := next(filter(self._is_unordered, index.unordered.values()), None)):
            found.append(oldest)
        # This is the plain machine's order, with own messages last. With another, the two would take different steps.
        if len(found) > 1:
            found.sort(key=lambda m: (m.id.sender == self.who, m.id))
        return found

    def _is_unordered(self, m: Message) -> bool:
        """Whether an ABCAST is present, and has no known number yet."""
        return self.present(m) and not self.number(m.id)

    def _has_step_left(self, m: Message) -> bool:
        """Whether this member has not yet proposed a number for an ABCAST, or noted or released its number."""
        if not m.stamp.number:
            return m.id not in self.proposals and m.id in self._index.abcasts
        # It is a uniform one. Its sender is done when it has released it, and a destination when it has noted it.
        return m.id not in self.released and (m.id, self.who) not in self.noted
