"""Stability: how a member learns that all destinations have delivered a message, so that it can forget it.

If a sender crashes halfway through a multicast, the destinations that lack the message can get it only from a member
that still holds it. So members keep messages after delivering them. To bound their memory, they acknowledge their
deliveries. A message is *stable* when all its destinations are known to have delivered it, and is then forgotten. Until
then, it may be piggybacked on later multicasts (``carried``), so that no message survives a crash without its causes.

For example, A multicasts its fifth message to B and C. In a small view, B and C each tell all members "I have delivered
A's messages up to 5" (``acknowledge``). Whoever has heard that from both forgets the message.

In a *large* view, those acknowledgements would be most of the traffic. There, B and C tell only A. When A has forgotten
the message, it tells the members to which it has sent a copy (``tell_stability``). A member that has piggybacked the
message to others tells them in turn. The specification says that a member has *lent* such copies, and later *recalls*
them.

From the base classes come ``received``, the messages that the member holds; ``time``, what it has delivered of each
sender; ``current``, the number of its view; and ``blocked``, which is true during a view change. A message *names* its
direct causes in ``stamp.after``. ``stamp.number`` is its position in the total order of ABCAST, or 0.

Spec: CbcastLists (``heard``, ``lent``).
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from vsync.actions import action
from vsync.effects import ProcessEffect
from vsync.messages import Delivered, Message, Stability
from vsync.protocols.cbcast_lists.delivery import CausalDelivery, in_order
from vsync.types import Address, MessageId, View
from vsync.wire.sizes import weight

#: How many unstable multicasts of its own a member may have, and how many bytes. This bounds what each member holds of
#: every other one, however slow a member is, and so what a flush has to carry.
UNSTABLE_MAX = 64
UNSTABLE_BYTES_MAX = 1 << 21


class StabilityTracking(CausalDelivery):
    """What one member knows of the deliveries of the others."""

    __slots__ = ("heard", "large", "lent")

    def __init__(self, who: Address, *, recording: bool = True) -> None:
        super().__init__(who, recording=recording)
        # What this member knows of the `time` of each other member. Its own entry is what it has acknowledged.
        self.heard: dict[Address, dict[Address, int]] = {}
        # In a large view: the messages of which each member got a copy from this one, and must be told when they are
        # stable. No entry is empty.
        self.lent: dict[Address, set[MessageId]] = {}
        self.large = False  # whether the view has more than `machine.ACKNOWLEDGE_SITES` members

    # -- What is stable -------------------------------------------------------------------------

    def delivered_at(self, q: Address, id: MessageId) -> bool:
        """Whether q, a destination of the message, is known to have delivered it.  Spec: CbcastLists!Stable."""
        delivered = self.time if q == self.who else self.heard.get(q)
        return delivered is not None and delivered.get(id.sender, 0) >= id.number

    def stable(self, m: Message) -> bool:
        """Whether the message is known to be delivered at all its destinations.  Spec: CbcastLists!Stable."""
        # One acknowledgement is not enough. If the sender crashes, a destination that lacks the message gets it only
        # from a member that still holds it.
        return m.view == self.current and all(self.delivered_at(q, m.id) for q in m.to)

    def forgettable(self) -> set[MessageId]:
        """The messages that need not be held any longer.  Spec: CbcastLists!Forget."""
        stable = filter(self.stable, self.received.values())
        # A stable message is kept while it may be the only source here for the ABCAST number of a message that it
        # names. Suppose that B delivers x with the number 7, and multicasts m, which says "after x, number 7". If x's
        # sender crashes before it has told this member, only m has the number. This member needs it to order x as B
        # did, and its Flush must pass it on.
        return {m.id for m in stable if not self.names_pending(m) and not self.names_number(m)}

    def names_pending(self, m: Message) -> bool:
        """Whether the message names one that this member has yet to deliver.  Spec: CbcastLists!NamesPending."""
        named = [self.received[x.id] for x in m.stamp.after if x.id in self.received]
        return any(self.who in y.to and not self.has_delivered(y.id) for y in named)

    def names_number(self, m: Message) -> bool:
        """Whether m has the number of an unstable message that is held without it.  Spec: CbcastLists!NamesNumber."""
        # Each entry of `stamp.after` also tells the number of its message, if the sender of m knew that.
        named = [self.received[x.id] for x in m.stamp.after if x.number and x.id in self.received]
        return any(not y.stamp.number and not self.stable(y) for y in named)

    @action("CbcastLists!Forget")
    def forget(self) -> list[ProcessEffect]:
        """Forget the stable messages."""
        stable = self.forgettable()
        assert stable
        self.drop(stable)
        # They are delivered everywhere, so no later multicast needs to name them.
        self.context = frozenset([x for x in self.context if x.id not in stable])
        self.forget_numbers(stable)
        return []

    def forget_numbers(self, ids: Collection[MessageId] | None = None) -> None:
        """Do nothing. ``AbcastMachine`` overrides this to forget the numbers of these messages.

        Spec: Abcast!ForgetNumbers.
        """

    def forget_departed(self, before: View | None, view: View) -> None:
        """Forget how much was delivered of the members that are gone.  Spec: CbcastLists!Departed."""
        # They multicast nothing more. Without this, the tables would grow with every member that there has ever been.
        for q in set(before.members if before else ()) - set(view.members):
            self.heard.pop(q, None)
            for numbers in (self.time, *self.heard.values()):
                numbers.pop(q, None)

    def hear(self, q: Address, time: Iterable[tuple[Address, int]]) -> None:
        """Note that q has delivered each sender's messages up to the given number.  Spec: CbcastLists!Latest."""
        heard = self.heard.setdefault(q, {})
        for sender, number in time:
            # The news may have come by another route first, and a late acknowledgement must not lower the count.
            if number > heard.get(sender, 0):
                heard[sender] = number

    # -- What is not stable yet -----------------------------------------------------------------

    def carried(self, to: frozenset[Address]) -> tuple[Message, ...]:
        """The messages that a multicast to these destinations carries.  Spec: CbcastLists!Carried."""
        unstable = [m for m in self.received.values() if m.view == self.current and not self.stable(m)]
        # If every unstable message is addressed to all these destinations, they all wait for the same causes. Should a
        # crash lose one, none of them delivers the new message, so nothing needs to be carried.
        if all(to <= m.to for m in unstable):
            return ()
        # Otherwise all are carried, even undelivered ones: a copy that arrived without its own cause could block one
        # survivor forever.
        return tuple(in_order(unstable))

    def own(self) -> Collection[MessageId]:
        """Return the identifiers of this member's own multicasts that it still holds."""
        return [id for id in self.received if id.sender == self.who]

    def own_bytes(self) -> int:
        """Return the approximate size of those multicasts, in bytes."""
        return sum(weight(self.received[id].payload) for id in self.own())

    def held_back(self) -> bool:
        """Whether this member must wait for one of its multicasts to become stable before it begins another.

        The specification says when ``Multicast`` may be taken, not that it must be, so this machine may wait longer.
        """
        return len(self.own()) >= UNSTABLE_MAX or self.own_bytes() >= UNSTABLE_BYTES_MAX

    # -- Acknowledgements in a small view -------------------------------------------------------

    def may_acknowledge(self) -> bool:
        """Whether there is something new to tell the other members.  Spec: CbcastLists!Acknowledgements."""
        # A view change needs no acknowledgements: at its end, everybody forgets the messages of the old view.
        if self.blocked:
            return False
        return bool(self.to_tell()) if self.large else self.heard[self.who] != self.time

    @action("CbcastLists!Acknowledge")
    def acknowledge(self) -> list[ProcessEffect]:
        """Tell the other members of a small view what has been delivered here."""
        assert not self.large
        assert self.may_acknowledge()
        self.heard[self.who] = dict(self.time)
        packet = Delivered(view=self.current, time=tuple(sorted(self.time.items())))
        return self.send(self.views[self.current].members, packet)

    @action("CbcastLists!ReceiveAcknowledgement")
    def receive_acknowledgement(self, q: Address, k: int, time: tuple[tuple[Address, int], ...]) -> list[ProcessEffect]:
        """Learn what q has delivered, unless the view is over; q may be in the next view already."""
        # q reports each delivery only once. If a report from the next view were dropped, its messages might never
        # become stable here. Numbers continue across views, so it is true in this view as well.
        if k >= self.current:
            self.hear(q, time)
        return []

    # -- Acknowledgements in a large view -------------------------------------------------------

    def lending(self, m: Message, carried: Iterable[Message]) -> list[tuple[MessageId, Address]]:
        """Return the copies that go out with m, as pairs (message, receiver).  Spec: CbcastLists!Lending.

        This member must later tell each of these receivers that the message is stable.

        For example, B has multicast x to A and C. If A piggybacks x on m to C and D, the pairs are (m, C), (m, D) and
        (x, D).
        """
        others = m.to - {self.who}
        copies = [(m.id, q) for q in others]
        for x in carried:
            # The sender and the destinations of x learn anyway that it is stable.
            copies += [(x.id, q) for q in others - x.to - {x.id.sender}]
        return copies

    def recalled(self, q: Address) -> tuple[MessageId, ...]:
        """The messages that this member has lent to q, and has forgotten since.  Spec: CbcastLists!Recalled."""
        return tuple(sorted([id for id in self.lent.get(q, ()) if id not in self.received]))

    def to_tell(self) -> set[Address]:
        """The members of a large view for which there is news.  Spec: CbcastLists!TellStability."""
        # The senders of the messages that were delivered since the last report: their counts differ in the two tables.
        unacknowledged = {q for q, _ in self.time.items() - self.heard[self.who].items() if q != self.who}
        # Also the members that got a copy of a message that has since been forgotten here.
        return unacknowledged | {q for q, ids in self.lent.items() if not ids <= self.received.keys()}

    @action("CbcastLists!TellStability")
    def tell_stability(self, q: Address, stable: tuple[MessageId, ...]) -> list[ProcessEffect]:
        """Tell a member of a large view how many of its messages were delivered here, and which copies are stable."""
        assert self.large
        assert not self.blocked
        assert q != self.who
        assert stable == self.recalled(q)
        assert stable or self.heard[self.who].get(q, 0) != self.time.get(q, 0)
        if still_lent := self.lent.pop(q, set()).difference(stable):
            self.lent[q] = still_lent
        # This records what q has now been told, so that `to_tell` does not name it again.
        if number := self.time.get(q, 0):
            self.heard[self.who][q] = number
        return self.send((q,), Stability(view=self.current, number=number, stable=stable))

    @action("CbcastLists!ReceiveStability")
    def receive_stability(self, q: Address, k: int, number: int, stable: tuple[MessageId, ...]) -> list[ProcessEffect]:
        """Learn how many of this member's messages q has delivered, and which of the copies from q are stable."""
        if k >= self.current:
            self.hear(q, ((self.who, number),))
            # Stability is stored as deliveries by all destinations, so that a copy that arrives again is known as
            # stable.
            for m in [self.received[id] for id in stable if id in self.received]:
                for destination in m.to - {self.who}:
                    self.hear(destination, ((m.id.sender, m.id.number),))
        return []
