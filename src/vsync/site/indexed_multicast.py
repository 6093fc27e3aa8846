"""The multicast protocols as a site runs them: ``GbcastMachine``, with its scans answered from an index.

A member holds up to 64 messages of each sender, and after every packet it asks: can one be delivered, or forgotten? The
plain machine scans all of them for each such question, as the specification does. This subclass looks only at the
candidates that ``message_index`` keeps, which halves the processor time of an ABCAST.

The rule is that it changes no behaviour: it overrides no action, and each method gives the answer of the plain one.
``tests/models/site/test_indexed_multicast.py`` runs both classes in lockstep, and compares every effect and variable.
The scans of the total order are in ``indexed_order``. Those of causal order are here, and use these terms of
``vsync.protocols.cbcast_lists``:

- A message is *stable* when all its destinations are known to have delivered it. Until then the member holds it in
  ``received``, and may piggyback it on later multicasts.
- A member's *context* lists the messages that its next multicast must wait for, each with the destinations (``to``)
  that have to wait. If A multicasts x to B and C, and then y to C and D, its context is "x at B; y at C and D". C need
  not be told of x again, because y waits for x there.
- A message *names* its sender's context in ``stamp.after``. An entry for an ABCAST also has its *number* in the total
  order, if the sender knew that.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from vsync.effects import ProcessEffect
from vsync.messages import Message, Predecessor
from vsync.protocols.cbcast_lists import Predecessors
from vsync.site.indexed_order import IndexedOrder
from vsync.types import Address, MessageId


class IndexedMulticast(IndexedOrder):
    """A ``GbcastMachine`` whose work for a packet does not grow with the number of messages that it holds."""

    __slots__ = ("_only_me",)

    def __init__(self, who: Address, *, recording: bool = True) -> None:
        super().__init__(who, recording=recording)
        self._only_me = frozenset({who})  # the set of this member alone, built once

    def next_action(self) -> list[ProcessEffect] | None:
        """Take one enabled action, as the plain machine would, but look only where the index has candidates."""
        # The shortcut covers only the actions on messages. A GBCAST (`closes`, `settles`), a queued multicast or a view
        # change enables others, which it would miss.
        is_in_last_view = 0 < self.current == self.known  # it has installed the latest view that it was told of
        if self.closes or self.settles or self.outgoing or not is_in_last_view:
            return super().next_action()
        index = self._index
        if index.cbcasts and (ready := self.ready()):
            return self.deliver(ready[0])
        if index.numbered and (m := self.next_by_number()) is not None:
            return self.deliver_in_order(m)
        if (index.unordered or index.agreeing) and (taken := self.act_on_numbers()) is not None:
            return taken
        return self.forget() if index.maybe_stable and self.forgettable() else None

    def cbcasts(self) -> Iterable[Message]:
        """The CBCASTs for this member that it has not delivered. ``ready`` picks those whose causes are delivered."""
        return self._index.cbcasts.values()

    def own(self) -> Collection[MessageId]:
        """The identifiers of this member's own multicasts that it still holds."""
        return self._index.own

    def own_bytes(self) -> int:
        """The approximate size of those multicasts, in bytes."""
        return self._index.own_bytes

    def carried(self, to: frozenset[Address]) -> tuple[Message, ...]:
        """The messages that are piggybacked on a multicast to these destinations."""
        index = self._index
        # If every held message goes to all these destinations, nothing is carried, and no scan is needed.
        if not self.received or to <= index.common:
            return ()
        # `common` only shrinks as messages arrive, so it is computed again here. Some may have been forgotten since.
        index.common = frozenset.intersection(*[m.to for m in self.received.values()])
        return super().carried(to)

    def forgettable(self) -> set[MessageId]:
        """Return the messages that need not be held any longer, examining only those for which there is news."""
        index = self._index
        candidates, index.maybe_stable = index.maybe_stable, set()
        for m in filter(None, map(self.received.get, candidates)):
            if m.view != self.current:  # it has come before its view, so it is examined again next time
                index.maybe_stable.add(m.id)
            elif (q := self.unacknowledged_by(m)) is not None:
                index.awaiting_ack_from[q].add(m.id)
            # From here on m is stable, but it may be the only source here for the number of another message. Suppose
            # that m names "x, number 7", and this member holds x without its number. If m were forgotten and x's sender
            # crashed, this member could deliver x in another place than m's sender did.
            elif m.id in index.naming_numbers and self.names_number(m):
                index.maybe_stable.add(m.id)
            # For the same reason, m stays while it names a message that this member has yet to deliver. Only a
            # piggybacked copy can: if m was delivered here, its causes came first.
            elif self.who in m.to or not self.names_pending(m):
                index.stable.add(m.id)
            else:
                index.maybe_stable.add(m.id)
        return index.stable

    def context_after_multicast(self, m: Message) -> Predecessors:
        """Return the context after multicasting m, which takes the place of older entries at its own destinations."""
        context = [Predecessor(id=x.id, to=x.to - m.to, number=x.number) for x in self.context if not x.to <= m.to]
        # A sender that has delivered m at once, as it does a CBCAST, need not wait for it.
        to = m.to - self._only_me if self.has_delivered(m.id) else m.to
        if to:
            context.append(Predecessor(id=m.id, to=to, number=m.stamp.number))
        return frozenset(context)

    def context_after_delivery(self, m: Message) -> Predecessors:
        """Return the context after delivering m. Only the entries of m and of the messages that it names change."""
        context = {x.id: x for x in self.context}
        for x in m.stamp.after:
            # If m goes wherever x does, it is enough to wait for m.
            if x.to <= m.to:
                context.pop(x.id, None)
            elif x.id in self.received:  # otherwise x is stable, and nobody has to wait for it
                _merge(context, x.id, x.to - m.to, x.number)
        _merge(context, m.id, m.to - self._only_me, m.stamp.number)
        return frozenset(context.values())


def _merge(context: dict[MessageId, Predecessor], id: MessageId, to: frozenset[Address], number: int) -> None:
    """Merge one entry into a context, as ``cbcast_lists.context.merged`` does for all."""
    if known := context.pop(id, None):
        # A destination that is missing from either entry has delivered the message, or waits for it through another.
        to, number = to & known.to, number or known.number
    if to:
        context[id] = Predecessor(id=id, to=to, number=number)
