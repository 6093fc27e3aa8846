"""The multicast protocols as a site runs them: ``GbcastMachine`` with an index of the messages that it holds.

A member holds up to 64 messages of each sender, and after every packet it asks: can one be delivered, or forgotten? The
plain machine scans all of them for each such question, as the specification does. This subclass keeps the candidates
for each answer in a ``MessageIndex``, which halves the processor time of an ABCAST.

For example, a CBCAST for this member arrives, and enters the index's ``cbcasts``, where ``ready`` looks. Once
delivered, it is filed under one destination that has not acknowledged it, and is not examined again until that one is
heard from. When all have delivered it, it is *stable*, and is dropped.

The rule is that this class changes no behaviour. It overrides no action and no guard, but only:

- *Updates*: the methods by which the plain machine changes ``received`` (the messages held), ``time`` (what it has
  delivered) and ``heard`` (what others have delivered). Here they also maintain the index.
- *Scans*: the same answers, from the index.

``tests/models/site/test_indexed_multicast.py`` runs both classes in lockstep, and compares every effect and variable.

Read ``vsync.protocols.cbcast_lists`` and ``vsync.protocols.abcast`` first. In short: a message *names* its direct
causes in ``stamp.after``. An ABCAST gets a *number*, its position in the total order, from the proposals of its
destinations. Its *place* in the queue is that number, or until then this member's proposal.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable
from heapq import heappop, heappush, heapreplace

from vsync.effects import ProcessEffect
from vsync.messages import Message, Predecessor
from vsync.protocols.abcast import Place
from vsync.protocols.cbcast_lists import Predecessors, in_order
from vsync.protocols.gbcast import GbcastMachine
from vsync.types import Address, MessageId
from vsync.wire.sizes import weight

_NOTHING: dict[Address, int] = {}  # the delivery counts of a member that has acknowledged nothing; never changed
_HAS_POSITION = 1  # the first item of a `Place` if the message has a proposal or a number


class MessageIndex:
    """Which of the held messages each scan has to look at.

    The invariant: a collection may have too many entries, but lacks none.
    """

    def __init__(self) -> None:
        self.cbcasts: dict[MessageId, Message] = {}  # the CBCASTs for this member that it has not delivered
        self.abcasts: dict[MessageId, Message] = {}  # the ABCASTs for this member that it has not delivered
        self.numbered: set[MessageId] = set()  # those of them that are held with their numbers
        # A heap of those ABCASTs by their place in the order. An entry's place is never above the message's true place,
        # so an entry at the top that is still right is the first of the queue.
        self.places: list[tuple[Place, MessageId]] = []
        self.unplaced: set[MessageId] = set()  # the ABCASTs that are not in the heap yet
        self.own: dict[MessageId, int] = {}  # this member's multicasts, with their sizes
        self.own_bytes = 0  # the sum of those sizes
        self.unordered: dict[MessageId, Message] = {}  # its ABCASTs that it holds without a number, the oldest first
        self.agreeing: dict[MessageId, Message] = {}  # ABCASTs that may need a proposal, a note or a release
        # Messages that name a predecessor's number which this member may lack.
        self.naming_numbers: dict[MessageId, Message] = {}
        self.common: frozenset[Address] = frozenset()  # a subset of the destinations of every held message
        # A held message that is not waiting for its delivery here is in one of the next three collections.
        self.maybe_stable: set[MessageId] = set()  # to be examined by the next call of `forgettable`
        # By a destination that has not acknowledged them; not examined again until it is heard from.
        self.awaiting_ack_from: defaultdict[Address, set[MessageId]] = defaultdict(set)
        self.stable: set[MessageId] = set()  # found to be forgettable, and not forgotten yet


class IndexedMulticast(GbcastMachine):
    """A ``GbcastMachine`` whose work for a packet does not grow with the number of messages that it holds."""

    __slots__ = ("_index", "_only_me")

    def __init__(self, who: Address, *, recording: bool = True) -> None:
        super().__init__(who, recording=recording)
        self._index = MessageIndex()  # kept up to date by the methods under "Updates"
        self._only_me = frozenset({who})  # the set of this member alone, built once

    # -- Updates --------------------------------------------------------------------------------

    def store(self, message: Message) -> None:
        """Hold a message, in place of an earlier copy, and index it."""
        is_new = message.id not in self.received
        self.received[message.id] = message
        if is_new:
            self._add(message)
        if message.stamp.number:
            self._add_number(message)

    def drop(self, ids: Iterable[MessageId]) -> None:
        """Forget these stable messages."""
        index = self._index
        for id in ids:
            del self.received[id]
            index.own_bytes -= index.own.pop(id, 0)
        for messages in (index.cbcasts, index.abcasts, index.unordered, index.agreeing, index.naming_numbers):
            if messages:  # most are empty, and the difference would cost a scan
                for id in messages.keys() - self.received.keys():
                    del messages[id]
        index.stable = set()

    def keep(self, messages: Iterable[Message]) -> None:
        """Drop every held message except these, and build the index again. This happens once per epoch."""
        kept = list(messages)
        self.received, self._index = {}, MessageIndex()
        for message in kept:
            self.store(message)

    def count_delivery(self, m: Message) -> None:
        """Note a delivery here. From now on, the message only waits to become stable."""
        index, id = self._index, m.id
        self.time[id.sender] = id.number
        if index.abcasts.pop(id, None):
            index.unplaced.discard(id)
            index.numbered.discard(id)
        else:
            index.cbcasts.pop(id, None)
        q = self.unacknowledged_by(m)
        if q is None:
            index.maybe_stable.add(id)
        else:
            index.awaiting_ack_from[q].add(id)

    def hear(self, q: Address, time: Iterable[tuple[Address, int]]) -> None:
        """Note what q has delivered. The messages that were filed under q may be stable now."""
        super().hear(q, time)
        self._index.maybe_stable.update(self._index.awaiting_ack_from.pop(q, ()))

    # -- Scans ----------------------------------------------------------------------------------

    def next_action(self) -> list[ProcessEffect] | None:
        """Take one enabled action, as the plain machine would, but look only where the index has candidates."""
        # The shortcut covers only the actions on messages. A GBCAST (`closes`, `settles`), a queued multicast or a view
        # change enables others, which it would miss.
        is_in_last_view = 0 < self.current == self.known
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
        """The CBCASTs for this member that it has not delivered."""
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
            if m.view != self.current:  # it has come before its view
                index.maybe_stable.add(m.id)
            elif (q := self.unacknowledged_by(m)) is not None:
                index.awaiting_ack_from[q].add(m.id)
            # It is stable, but may be the only source here for the number of another message.
            elif m.id in index.naming_numbers and self.names_number(m):
                index.maybe_stable.add(m.id)
            # A message that was delivered here names none that is pending, since its causes came first.
            elif self.who in m.to or not self.names_pending(m):
                index.stable.add(m.id)
            else:
                index.maybe_stable.add(m.id)
        return index.stable

    def number(self, id: MessageId) -> int:
        """The number of an ABCAST, from its own stamp or from that of a message that names it; 0 if it is unknown."""
        if (m := self.received.get(id)) is not None and m.stamp.number:
            return m.stamp.number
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
        # Entries are corrected only when they reach the top: delivered ones are dropped, and moved ones sink.
        while places:
            pushed, id = places[0]
            if id not in abcasts:
                heappop(places)
            elif (place := self.own_place(abcasts[id])) != pushed:
                heapreplace(places, (place, id))
            else:
                return abcasts[id]
        # All that are left have neither a proposal nor a number yet, or belong to a later epoch.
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
        # Of this member's own ABCASTs without a number, only the oldest can be ordered.
        if index.unordered and (oldest := next(filter(self._is_unordered, index.unordered.values()), None)):
            found.append(oldest)
        if len(found) > 1:
            found.sort(key=lambda m: (m.id.sender == self.who, m.id))
        return found

    def context_after_multicast(self, m: Message) -> Predecessors:
        """Compute the same context as the plain machine, in one pass."""
        context = [Predecessor(id=x.id, to=x.to - m.to, number=x.number) for x in self.context if not x.to <= m.to]
        # Of all entries, only the new one can have been delivered here.
        to = m.to - self._only_me if self.has_delivered(m.id) else m.to
        if to:
            context.append(Predecessor(id=m.id, to=to, number=m.stamp.number))
        return frozenset(context)

    def context_after_delivery(self, m: Message) -> Predecessors:
        """Compute the same context as the plain machine, changing only the entries that the message names."""
        context = {x.id: x for x in self.context}
        for x in m.stamp.after:
            # If m goes wherever x does, it is enough to wait for m.
            if x.to <= m.to:
                context.pop(x.id, None)
            elif x.id in self.received:
                _merge(context, x.id, x.to - m.to, x.number)
        _merge(context, m.id, m.to - self._only_me, m.stamp.number)
        return frozenset(context.values())

    # -- Helpers --------------------------------------------------------------------------------

    def _add(self, m: Message) -> None:
        """Index a message that was not held before."""
        index, id, kind = self._index, m.id, m.stamp.kind
        is_own = id.sender == self.who
        is_pending = self.who in m.to and not self.has_delivered(id)  # it has yet to be delivered here
        if is_own:
            index.own[id] = size = weight(m.payload)
            index.own_bytes += size
        if not is_pending:
            index.maybe_stable.add(id)
        elif kind == "cbcast":
            index.cbcasts[id] = m
        if kind in ("abcast", "uniform"):
            if is_pending:
                index.abcasts[id] = m
                index.unplaced.add(id)
            if is_own:
                index.unordered[id] = m
            elif is_pending:
                index.agreeing[id] = m
        if len(self.received) == 1:
            index.common = m.to
        elif not index.common <= m.to:
            index.common &= m.to
        for cause in m.stamp.after:
            if cause.number:
                held = self.received.get(cause.id)
                if held is None or not held.stamp.number:  # so m tells a number that this member may lack
                    index.naming_numbers[id] = m

    def _add_number(self, m: Message) -> None:
        """Index the copy of an ABCAST that has its number."""
        index, id = self._index, m.id
        if is_pending := id in index.abcasts:
            index.abcasts[id] = m
            index.numbered.add(id)
        index.unordered.pop(id, None)
        # With its number, only a uniform ABCAST has a phase left.
        if m.stamp.kind == "uniform" and (is_pending or id in index.own):
            index.agreeing[id] = m
        else:
            index.agreeing.pop(id, None)

    def unacknowledged_by(self, m: Message) -> Address | None:
        """A destination that is not known to have delivered the message; None if the message is stable."""
        sender, number = m.id.sender, m.id.number
        for q in m.to:
            delivered = self.time if q == self.who else self.heard.get(q, _NOTHING)
            if delivered.get(sender, 0) < number:
                return q
        return None

    def _is_unordered(self, m: Message) -> bool:
        """Whether an ABCAST of this epoch has no known number yet."""
        return self.present(m) and not self.number(m.id)

    def _has_step_left(self, m: Message) -> bool:
        """Whether this member has not yet proposed a number for an ABCAST, or noted or released its number."""
        if not m.stamp.number:
            return m.id not in self.proposals and m.id in self._index.abcasts
        return m.id not in self.released and (m.id, self.who) not in self.noted


def _merge(context: dict[MessageId, Predecessor], id: MessageId, to: frozenset[Address], number: int) -> None:
    """Merge one entry into a context, as ``cbcast_lists.context.merged`` does for all."""
    if known := context.pop(id, None):
        to, number = to & known.to, number or known.number
    if to:
        context[id] = Predecessor(id=id, to=to, number=number)
