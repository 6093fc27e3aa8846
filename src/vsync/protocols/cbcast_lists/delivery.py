"""Causal delivery: when a member may deliver a message that it holds.

Packets of different senders arrive in any order, so a message can arrive before its cause. Suppose that A multicasts a
question x to B and C, and B multicasts its answer m to C and D. If m reaches C first, C must hold it back until it has
delivered x. D never gets x, and must deliver m at once.

So each message lists its direct causes, its *predecessors*, in ``stamp.after``, each with the destinations that have to
wait for it. The rule is ``deliverable``: a member delivers a message when it has delivered every predecessor that is
listed for it. A sender takes that list from its ``context``, which it updates whenever it multicasts or delivers. The
module ``context`` has the functions for that.

A message is delivered only in the view and the epoch in which it was multicast. An *epoch* is the part of a view
between two GBCASTs (``vsync.protocols.gbcast``). Without GBCASTs, each view has one epoch. An ABCAST
(``vsync.protocols.abcast``) obeys the same rule, but also waits for its turn in a total order, even at its sender.

From ``FlushMachine`` come ``who``, this member; ``received``, the messages that it holds; ``current``, the number of
its view; and ``blocked``, which is true during a view change. A member forgets a message when it is *stable*, that is,
known to be delivered at all its destinations.

Spec: CbcastLists (``time``, ``context``).
"""

from __future__ import annotations

from collections.abc import Iterable
from operator import attrgetter

from msgspec.structs import replace

from vsync.effects import Deliver, ProcessEffect
from vsync.messages import Message, Predecessor, Primitive, Stamp
from vsync.protocols.cbcast_lists.context import Predecessors, behind, merged, told_by
from vsync.protocols.flush import FlushMachine
from vsync.types import Address, MessageId

_ID = attrgetter("id")


def in_order(messages: Iterable[Message]) -> list[Message]:
    """The messages, sorted by identifier."""
    return sorted(messages, key=_ID)


class CausalDelivery(FlushMachine):
    """What one member has delivered, and what its next multicast depends on."""

    __slots__ = ("closing", "context", "epoch", "time")

    def __init__(self, who: Address, *, recording: bool = True) -> None:
        super().__init__(who, recording=recording)
        self.time: dict[Address, int] = {}  # by sender: the number of its last multicast that was delivered here
        self.context: Predecessors = frozenset()  # what the next multicast of this member must wait for, and where
        self.epoch = 0  # how many epochs of the installed view are over
        self.closing = False  # whether it is closing the epoch for a GBCAST, and so begins no multicast

    # -- What may be delivered ------------------------------------------------------------------

    def has_delivered(self, id: MessageId) -> bool:
        """Whether this member, a destination of the message, has delivered it.  Spec: CbcastLists!HasDelivered."""
        # One number for each sender is enough, because a sender's messages are delivered in the order of their numbers.
        return self.time.get(id.sender, 0) >= id.number

    def deliverable(self, m: Message) -> bool:
        """Whether everything that the message waits for here has been delivered.  Spec: CbcastLists!Deliverable."""
        # A member also holds piggybacked copies that are not for it, and a flush may bring a message a second time.
        if self.who not in m.to or self.has_delivered(m.id):
            return False
        for x in m.stamp.after:
            # A predecessor that is not addressed to this member is never delivered here, so to wait for it would block
            # m forever.
            if self.who in x.to and not self.has_delivered(x.id):
                return False
        return True

    def present(self, m: Message) -> bool:
        """Whether the message belongs to this member's view and epoch.  Spec: CbcastLists!Present."""
        # A message may arrive before its view or epoch has begun here. Delivered at once, it would come before a view
        # change or a GBCAST here, and after it at its sender.
        return m.view == self.current and m.stamp.epoch == self.epoch

    def cbcasts(self) -> Iterable[Message]:
        """The CBCASTs that this member holds; those that it has delivered may be left out."""
        return [m for m in self.received.values() if m.stamp.kind == "cbcast"]

    def ready(self) -> list[Message]:
        """The CBCASTs that may be delivered now.  Spec: CbcastLists!Ready."""
        return in_order([m for m in self.cbcasts() if self.present(m) and self.deliverable(m)])

    # -- What may be multicast ------------------------------------------------------------------

    @property
    def frozen(self) -> bool:
        """Whether no multicast may begin now.  Spec: CbcastLists!Frozen."""
        return self.blocked or self.closing

    def may_begin(self, kind: str, to: frozenset[Address]) -> bool:
        """Whether this member's earlier multicasts allow one of this kind.  Spec: CbcastLists!Multicast."""
        # A sender delivers its own CBCAST at once. It must not do so while an earlier ABCAST of its own still waits for
        # delivery here, or it would deliver the two in the wrong order.
        return kind != "cbcast" or self.who not in to or self.settled()

    def settled(self) -> bool:
        """Whether this member waits for none of its own multicasts.  Spec: CbcastLists!Settled."""
        # A delivery removes this member from the entry. So one that still lists it is an undelivered ABCAST of its own.
        for x in self.context:
            if self.who in x.to:
                return False
        return True

    def stamp(self, kind: Primitive, clock: int) -> Stamp:
        """The ordering information of a multicast that begins now.  Spec: CbcastLists!Stamp."""
        return Stamp(kind=kind, after=self.context, clock=clock, epoch=self.epoch)

    # -- Keeping the context up to date ---------------------------------------------------------

    def complete(self, m: Message) -> list[ProcessEffect]:
        """Deliver a message, and wait for it no longer.  Spec: CbcastLists!Complete."""
        assert m.id in self.received
        assert self.deliverable(m)
        self.count_delivery(m)
        self.context = self.context_after_delivery(m)
        return [Deliver(message=m)]

    def count_delivery(self, m: Message) -> None:
        """Advance ``time`` to a message that is being delivered."""
        self.time[m.id.sender] = m.id.number

    def context_after_multicast(self, m: Message) -> Predecessors:
        """The context when this member has multicast m.  Spec: CbcastLists!Begin."""
        # `behind` adds m, and removes m's destinations from the older entries: there it is enough to wait for m.
        return self.pending(behind(self.context, m))

    def context_after_delivery(self, m: Message) -> Predecessors:
        """The context when this member has delivered m.  Spec: CbcastLists!Complete."""
        # What this member multicasts from now on may be caused by m, and by m's causes (`told_by`).
        return self.pending(self.unforgotten(merged(self.context, told_by(m))))

    def pending(self, context: Iterable[Predecessor]) -> Predecessors:
        """Remove this member from the entries whose message it has delivered.  Spec: CbcastLists!Pending."""
        left: list[Predecessor] = []
        for entry in context:
            to = entry.to - {self.who} if self.has_delivered(entry.id) else entry.to
            if to:
                left.append(replace(entry, to=to))
        return frozenset(left)

    def unforgotten(self, context: Iterable[Predecessor]) -> Predecessors:
        """Remove the entries whose message is no longer held. It is stable, so nobody has to wait for it.

        Spec: CbcastLists!Unforgotten.
        """
        return frozenset(x for x in context if x.id in self.received)
