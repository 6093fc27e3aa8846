"""An index of the messages that a member holds, and the updates that keep it right.

A member *holds* each message in ``received`` until it is *stable*: known to be delivered at all its destinations. After
every packet it asks whether one can be delivered, or forgotten. To save a scan of all messages, ``MessageIndex`` files
each under the questions for which it is a candidate. ``indexed_order`` and ``indexed_multicast`` read it.

For example, A multicasts the CBCAST m to B and C. At B:

1. m arrives (``store``), and enters ``cbcasts``.
2. B delivers it (``count_delivery``). C is not known to have done so, so m moves to ``awaiting_ack_from[C]``.
3. C acknowledges its deliveries (``hear``), and m moves to ``maybe_stable``.
4. The next scan finds it ``stable``, and it is forgotten (``drop``).

An ABCAST also needs a *number*, its position in the total order. Each destination *proposes* one, and the sender takes
the greatest, and puts it into ``stamp.number``, which is 0 until then. A *uniform* ABCAST has one more round after
that. A message *names* its direct causes in ``stamp.after``, each with its number if the sender knew that.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable

from vsync.messages import Message
from vsync.protocols.abcast import Place
from vsync.protocols.gbcast import GbcastMachine
from vsync.types import Address, MessageId
from vsync.wire.sizes import weight

_NOTHING: dict[Address, int] = {}  # the delivery counts of a member that has acknowledged nothing; never changed


class MessageIndex:
    """Which of the held messages each scan has to look at. A collection lacks no candidate.

    Those that are marked "or more" may keep a message for too long, so their readers check each entry.
    """

    def __init__(self) -> None:
        # To be delivered here: from the arrival of a message for this member until its delivery.
        self.cbcasts: dict[MessageId, Message] = {}  # the CBCASTs
        self.abcasts: dict[MessageId, Message] = {}  # the ABCASTs
        self.numbered: set[MessageId] = set()  # those ABCASTs whose number has arrived
        self.unplaced: set[MessageId] = set()  # those ABCASTs that `first_in_queue` has not moved to the heap yet
        self.places: list[tuple[Place, MessageId]] = []  # the others, or more, as a heap by their place in the order

        # This member's own messages: from their multicast on.
        self.own: dict[MessageId, int] = {}  # all of them with their sizes, until they are forgotten
        self.own_bytes = 0  # the sum of those sizes
        self.unordered: dict[MessageId, Message] = {}  # its ABCASTs until they have a number, or more; oldest first

        # The agreement on numbers.
        # The ABCASTs of others until this member has proposed, and uniform ones during their last round; or more.
        self.agreeing: dict[MessageId, Message] = {}
        # The messages that, on arrival, named a number which this member lacked; until they are forgotten.
        self.naming_numbers: dict[MessageId, Message] = {}

        # To be forgotten: from the delivery on, or from the arrival if it is not for this member. Each such message is
        # in one of these three.
        self.maybe_stable: set[MessageId] = set()  # until the next call of `forgettable` examines it
        # By a destination that has not acknowledged it: until that one is heard from.
        self.awaiting_ack_from: defaultdict[Address, set[MessageId]] = defaultdict(set)
        self.stable: set[MessageId] = set()  # found to be forgettable: until it is dropped

        self.common: frozenset[Address] = frozenset()  # members that are destinations of every held message


class IndexKeeping(GbcastMachine):
    """Overrides the methods by which the plain machine changes its tables, so that they also update the index.

    Those tables are ``received``, ``time`` (how much it has delivered of each sender) and ``heard`` (the same, for each
    other member).
    """

    __slots__ = ("_index",)

    def __init__(self, who: Address, *, recording: bool = True) -> None:
        super().__init__(who, recording=recording)
        self._index = MessageIndex()

    def store(self, message: Message) -> None:
        """Hold a message, in place of an earlier copy, and index it."""
        is_new = message.id not in self.received
        self.received[message.id] = message
        if is_new:
            self._add(message)
        if message.stamp.number:  # an ABCAST is stored a second time when it gets its number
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
        # The only caller, `forget`, drops all that `forgettable` has returned, and that is the whole of `stable`.
        index.stable = set()

    def keep(self, messages: Iterable[Message]) -> None:
        """Drop every held message except these, and build the index again. A GBCAST or a new view does this."""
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

    # -- Helpers --------------------------------------------------------------------------------

    def _add(self, m: Message) -> None:
        """Index a message that was not held before."""
        index, id, kind = self._index, m.id, m.stamp.kind
        is_own = id.sender == self.who
        is_pending = self.who in m.to and not self.has_delivered(id)  # it has yet to be delivered here
        if is_own:
            index.own[id] = size = weight(m.payload)
            index.own_bytes += size
        # A copy that is not for this member is held only to be passed on, so it waits for nothing but stability.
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
        # `common` starts afresh with the only held message, and then shrinks with each further one.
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
        # With its number, only a uniform ABCAST has a round left, for its destinations and for its sender.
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
