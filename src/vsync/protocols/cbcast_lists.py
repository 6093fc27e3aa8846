"""CBCAST to destination lists: causal order also across overlapping lists, and so across groups.

Each multicast goes to some members of the view. It names its direct predecessors, and for each of them the destinations
that may not have delivered it yet. A member's *context* is the set of such entries that its next multicast will name. A
destination delivers a message when it has delivered those of its predecessors that were sent to it.

For example, A multicasts x to B and C. B delivers x, and multicasts m to C and D. Then m names x for C, so C delivers x
first, while D waits for nothing. If A crashed before x reached C, D would deliver m and C never could. So a multicast
also piggybacks the unstable messages that its destinations may lack, and no message survives without its causes.

A message is *stable* when all its destinations are known to have delivered it. An *epoch* is the part of a view between
two GBCASTs; without ``gbcast``, each view has only one.

A member names and carries only messages that it holds because they are not stable, so both are bounded. It begins no
further multicast while ``UNSTABLE_MAX`` of its own, or ``UNSTABLE_BYTES_MAX``, are not known to be stable.

In a small view, each member tells all others what it has delivered. In a large one, it tells only the sender, and the
news that a message is stable follows the routes that its copies took. So a member does no work for a message that it
never held.

The decisions here scan the held messages, as their formulas do. Sites run the same class with an index for those
scans: ``vsync.site.indexed_multicast``.

From ``flush`` come ``received``, the messages that the member holds, and ``current``, the number of its installed view.
It is ``blocked`` from when it is told of a view until it installs that view, and ``may_install()`` says that the flush
is complete.

After an input, ``take_due_actions`` takes every action that has become enabled. This is the life of a message m in a
small view. ``begin_multicast`` stamps m with the sender's ``context``, and sends it. A destination holds m until
``ready`` lists it, and then ``complete`` advances ``time`` and updates the ``context`` there. On a timer,
``acknowledge`` sends ``time`` to the others, who keep it in ``heard``. Once that shows m to be ``stable``, ``forget``
drops it.

Spec: CbcastLists (over Flush).
Paper: Birman and Joseph 1987, sections 3.1, 3.2 and 3.4; Prakash, Raynal, Singhal 1997.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Iterable
from operator import attrgetter
from typing import Any

from attrs import frozen
from msgspec.structs import replace

from vsync.actions import action
from vsync.effects import CompleteFlush, Deliver, InstallView, ProcessEffect, RecordMulticast, SetTimer
from vsync.errors import InputError
from vsync.messages import (
    Content,
    Data,
    Delivered,
    Flush,
    Message,
    Packet,
    Predecessor,
    Primitive,
    Ready,
    Stability,
    Stamp,
)
from vsync.protocols.flush import FlushMachine
from vsync.types import Address, MessageId, View
from vsync.wire.sizes import weight

Predecessors = frozenset[Predecessor]

ACKNOWLEDGE = "acknowledge"  # the name of the only timer
ACKNOWLEDGE_MS = (10, 40)  # the least and the greatest delay between a delivery and its acknowledgement
ACKNOWLEDGE_SITES = 8  # a view with more members is large.  Spec: CbcastLists!Few
KINDS = ("cbcast",)

#: How many unstable multicasts of its own a member may have, and how many bytes. This bounds what each member holds of
#: every other one, however slow a member is, and so what a flush has to carry.
UNSTABLE_MAX = 64
UNSTABLE_BYTES_MAX = 1 << 21

_ACKNOWLEDGE_LATER = SetTimer(timer=ACKNOWLEDGE, min_ms=ACKNOWLEDGE_MS[0], max_ms=ACKNOWLEDGE_MS[1])
_ID = attrgetter("id")


@frozen(kw_only=True)
class Request:
    """A multicast that waits to begin."""

    payload: Content  # what the destinations deliver
    to: frozenset[Address] | None  # the destinations; None for the whole view
    kind: Primitive  # the order in which it is delivered


def in_order(messages: Iterable[Message]) -> list[Message]:
    """The messages, sorted by identifier."""
    return sorted(messages, key=_ID)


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
    """What a message says about itself and its causes to whoever delivers it.  Spec: CbcastLists!ToldBy."""
    return [*covered(m.stamp.after, m.to), predecessor(m)]


def merged(one: Iterable[Predecessor], other: Iterable[Predecessor]) -> Predecessors:
    """Both contexts, without the destinations that either of them knows as covered.  Spec: CbcastLists!Merged."""
    both: dict[MessageId, Predecessor] = {}
    for x in (*one, *other):
        y = both.get(x.id, x)
        # The intersection is enough: a destination that is missing from one entry has delivered the message, or waits
        # for it through another entry.
        both[x.id] = Predecessor(id=x.id, to=x.to & y.to, number=max(x.number, y.number))
    return frozenset(x for x in both.values() if x.to)


class CbcastListsMachine(FlushMachine):
    """One member of the views, which multicasts to destination lists in causal order.

    The inputs are ``multicast``, ``flush``, ``packet_received``, ``told`` and ``timer_fired``. Each returns its
    effects, to be carried out in order. The TLA+ variables are attributes of the same names.

    Args:
        who: The address of the member.
        recording: Whether each action adds a record of itself to its effects.
    """

    kinds: tuple[str, ...] = KINDS  # the kinds of multicast that `multicast` accepts

    __slots__ = (
        "closing", "context", "epoch", "flush_tickets", "heard", "large", "lent", "outgoing", "reached", "sent", "time",
        "timer_set",
    )  # fmt: skip

    def __init__(self, who: Address, *, recording: bool = True) -> None:
        super().__init__(who, recording=recording)
        self.time: dict[Address, int] = {}  # by sender: the number of its last multicast that was delivered here
        self.context: Predecessors = frozenset()  # what the next multicast of this member must wait for, and where
        # What this member knows of the `time` of each other member. Its own entry is what it has acknowledged.
        self.heard: dict[Address, dict[Address, int]] = {}
        # In a large view: the messages of which each member got a copy from this one, and must be told when they are
        # stable. No entry is empty.
        self.lent: dict[Address, set[MessageId]] = {}
        self.epoch = 0  # how many epochs of the installed view are over
        self.closing = False  # whether it is closing the epoch for a GBCAST, and so begins no multicast
        self.large = False  # whether the view has more than ACKNOWLEDGE_SITES members.  Spec: CbcastLists!Large
        # The rest are not variables of the specification.
        self.reached: set[Address] = set()  # in a large view: the destinations of its multicasts in this epoch
        self.sent = 0  # how many multicasts it has begun, over all views
        self.outgoing: deque[Request] = deque()  # the multicasts that may not begin yet, oldest first
        # The waiting calls of `flush`, oldest first: (ticket, number of the last multicast before the call).
        self.flush_tickets: deque[tuple[int, int]] = deque()
        self.timer_set = False  # whether the timer for an acknowledgement is running

    # -- Inputs ---------------------------------------------------------------------------------

    def multicast(
        self, payload: Content, to: Iterable[Address] | None = None, kind: Primitive = "cbcast"
    ) -> list[ProcessEffect]:
        """Multicast without waiting for the delivery.

        Args:
            payload: The content.
            to: The destinations, or None for the whole view. Those that are no members when the multicast begins are
                left out.
            kind: One of ``kinds``.

        Returns:
            The effects.

        Raises:
            InputError: This machine has no such kind of multicast.
        """
        if kind not in self.kinds:
            raise InputError(f"unknown kind of multicast {kind!r}: use one of {', '.join(self.kinds)}")
        wanted = None if to is None else frozenset(to)
        # This shortcut only saves the trip through the queue. It needs an empty queue, or the message would overtake
        # earlier ones of the same sender.
        if not self.outgoing and self.current and self.may_begin_now(kind, members := self._destinations(wanted)):
            return self.begin_request(kind, members, payload) + self.take_due_actions()
        self.outgoing.append(Request(payload=payload, to=wanted, kind=kind))
        return self.take_due_actions()

    def flush(self, ticket: int) -> list[ProcessEffect]:
        """Ask for a ``CompleteFlush`` with this ticket when all multicasts so far are delivered everywhere."""
        self.flush_tickets.append((ticket, self.sent + len(self.outgoing)))
        return self.take_due_actions()

    def told(self, view: View, continuing: tuple[Address, ...]) -> list[ProcessEffect]:
        """Take the next view that was agreed on; ``continuing`` are its members that were in the view before."""
        return self.forward(view, continuing) + self.take_due_actions()

    def packet_received(self, q: Address, packet: Packet) -> list[ProcessEffect]:
        """Take a packet from q. Raises ``RemoteProtocolError`` for one that no correct member sends."""
        self.check(q, packet)
        return self.take(q, packet)

    def take(self, q: Address, packet: Packet) -> list[ProcessEffect]:
        """Take a packet that has passed ``check``."""
        # Without this, a late message of a failed sender could arrive after this member has sent its Flush, and it
        # alone would deliver that message.
        if self.from_excluded(q, packet):
            return self.discard(q)
        return self.handle(q, packet) + self.take_due_actions()

    def timer_fired(self, timer: str) -> list[ProcessEffect]:
        """React to a timer that has fired; a stale one is ignored."""
        if timer != ACKNOWLEDGE or not self.timer_set:
            return []
        self.timer_set = False
        effects: list[ProcessEffect] = []
        if self.may_acknowledge() and self.large:
            for q in sorted(self.to_tell()):
                effects += self.tell_stability(q, self.recalled(q))
        elif self.may_acknowledge():
            effects += self.acknowledge()
        return effects + self.take_due_actions()

    # -- Decisions ------------------------------------------------------------------------------

    def has_delivered(self, id: MessageId) -> bool:
        """Whether this member, a destination of the message, has delivered it.  Spec: CbcastLists!HasDelivered."""
        # One number for each sender is enough, because a sender's messages are delivered in the order of their numbers.
        return self.time.get(id.sender, 0) >= id.number

    def delivered_at(self, q: Address, id: MessageId) -> bool:
        """Whether q, a destination of the message, is known to have delivered it.  Spec: CbcastLists!Stable."""
        delivered = self.time if q == self.who else self.heard.get(q)
        return delivered is not None and delivered.get(id.sender, 0) >= id.number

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

    @property
    def frozen(self) -> bool:
        """Whether no multicast may begin now.  Spec: CbcastLists!Frozen."""
        return self.blocked or self.closing

    def cbcasts(self) -> Iterable[Message]:
        """The CBCASTs that this member holds; those that it has delivered may be left out."""
        return [m for m in self.received.values() if m.stamp.kind == "cbcast"]

    def ready(self) -> list[Message]:
        """The CBCASTs that may be delivered now.  Spec: CbcastLists!Ready."""
        return in_order([m for m in self.cbcasts() if self.present(m) and self.deliverable(m)])

    def stable(self, m: Message) -> bool:
        """Whether the message is known to be delivered at all its destinations.  Spec: CbcastLists!Stable."""
        return m.view == self.current and all(self.delivered_at(q, m.id) for q in m.to)

    def names_pending(self, m: Message) -> bool:
        """Whether the message names one that this member has yet to deliver.  Spec: CbcastLists!NamesPending."""
        named = [self.received[x.id] for x in m.stamp.after if x.id in self.received]
        return any(self.who in y.to and not self.has_delivered(y.id) for y in named)

    def names_number(self, m: Message) -> bool:
        """Whether m has the number of an unstable message that is held without it.  Spec: CbcastLists!NamesNumber."""
        named = [self.received[x.id] for x in m.stamp.after if x.number and x.id in self.received]
        return any(not y.stamp.number and not self.stable(y) for y in named)

    def forgettable(self) -> set[MessageId]:
        """The messages that need not be held any longer.  Spec: CbcastLists!Forget."""
        stable = filter(self.stable, self.received.values())
        # A stable message is kept while it may be the only source here for the ABCAST number of a message that it
        # names. This member needs that number to order the other message, and its Flush must pass the number on.
        return {m.id for m in stable if not self.names_pending(m) and not self.names_number(m)}

    def pending(self, context: Iterable[Predecessor]) -> Predecessors:
        """Remove this member from the entries whose message it has delivered.  Spec: CbcastLists!Pending."""
        left = [replace(y, to=y.to - {self.who}) if self.has_delivered(y.id) else y for y in context]
        return frozenset(x for x in left if x.to)

    def unforgotten(self, context: Iterable[Predecessor]) -> Predecessors:
        """Remove the entries whose message is no longer held. It is stable, so nobody has to wait for it.

        Spec: CbcastLists!Unforgotten.
        """
        return frozenset(x for x in context if x.id in self.received)

    def context_after_multicast(self, m: Message) -> Predecessors:
        """The context when this member has multicast m.  Spec: CbcastLists!Begin."""
        return self.pending(behind(self.context, m))

    def context_after_delivery(self, m: Message) -> Predecessors:
        """The context when this member has delivered m.  Spec: CbcastLists!Complete."""
        return self.pending(self.unforgotten(merged(self.context, told_by(m))))

    def settled(self) -> bool:
        """Whether this member waits for none of its own multicasts.  Spec: CbcastLists!Settled."""
        for x in self.context:
            if self.who in x.to:
                return False
        return True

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

    def may_begin(self, kind: str, to: frozenset[Address]) -> bool:
        """Whether this member's earlier multicasts allow one of this kind.  Spec: CbcastLists!Multicast."""
        # A sender delivers its own CBCAST at once. It must not do so while an earlier ABCAST of its own still waits for
        # delivery here, or it would deliver the two in the wrong order.
        return kind != "cbcast" or self.who not in to or self.settled()

    def carried(self, to: frozenset[Address]) -> tuple[Message, ...]:
        """The messages that a multicast to these destinations carries.  Spec: CbcastLists!Carried."""
        unstable = [m for m in self.received.values() if m.view == self.current and not self.stable(m)]
        # If every unstable message is addressed to all these destinations, each of them waits for the same causes, and
        # nothing needs to be carried. Otherwise all are carried, even undelivered ones: a copy that arrived without its
        # own cause could block one survivor forever.
        return tuple(in_order(unstable)) if any(not to <= m.to for m in unstable) else ()

    def lending(self, m: Message, carried: Iterable[Message]) -> list[tuple[MessageId, Address]]:
        """Return a pair (message, member) for each copy that goes out with m, and whose stability must be reported.

        Spec: CbcastLists!Lending.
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
        # There is news for the senders of messages that were delivered since the last report, and for the members that
        # got a copy of a message that has since been forgotten here.
        unacknowledged = {q for q, _ in self.time.items() - self.heard[self.who].items() if q != self.who}
        return unacknowledged | {q for q, ids in self.lent.items() if not ids <= self.received.keys()}

    def may_acknowledge(self) -> bool:
        """Whether there is something new to tell the other members.  Spec: CbcastLists!Acknowledgements."""
        if self.blocked:
            return False
        return bool(self.to_tell()) if self.large else self.heard[self.who] != self.time

    # -- Actions --------------------------------------------------------------------------------

    @action("CbcastLists!Multicast")
    def begin_multicast(self, n: int, to: frozenset[Address], payload: Content) -> list[ProcessEffect]:
        """Multicast the n-th message of this member to these destinations."""
        assert self.may_begin("cbcast", to)
        return self.begin(n, to, payload, self.stamp("cbcast", 0), at_once=self.who in to)

    @action("CbcastLists!Deliver")
    def deliver(self, m: Message) -> list[ProcessEffect]:
        """Deliver a message that has nothing left to wait for."""
        assert m.stamp.kind == "cbcast"
        assert self.present(m)
        return self.complete(m)

    @action("CbcastLists!Install")
    def install(self) -> list[ProcessEffect]:
        """Install the next view, when all that can be delivered in this one has been delivered."""
        return self.enter()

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

    @action("CbcastLists!Forget")
    def forget(self) -> list[ProcessEffect]:
        """Forget the stable messages."""
        stable = self.forgettable()
        assert stable
        self.drop(stable)
        self.context = frozenset([x for x in self.context if x.id not in stable])
        self.forget_numbers(stable)
        return []

    # -- Parts of actions, also of those above --------------------------------------------------

    def stamp(self, kind: Primitive, clock: int) -> Stamp:
        """The ordering information of a multicast that begins now.  Spec: CbcastLists!Stamp."""
        return Stamp(kind=kind, after=self.context, clock=clock, epoch=self.epoch)

    def begin(
        self, n: int, to: frozenset[Address], payload: Content, stamp: Stamp, *, at_once: bool
    ) -> list[ProcessEffect]:
        """Multicast a message, and deliver it here if ``at_once`` says so.  Spec: CbcastLists!Begin."""
        assert not self.frozen
        assert to <= self._members[self.current]
        m = Message(id=MessageId(self.who, n), view=self.current, payload=payload, to=to, stamp=stamp)
        carried = self.carried(to)
        self.sent = n
        self.store(m)
        effects: list[ProcessEffect] = [RecordMulticast(message=m)]
        if at_once:
            self.count_delivery(m)
            effects.append(Deliver(message=m))
        self.context = self.context_after_multicast(m)
        if self.large:
            self.reached |= to
            for id, q in self.lending(m, carried):
                self.lent.setdefault(q, set()).add(id)
        return effects + self.send(tuple(sorted(to)), Data(view=self.current, message=m, carried=carried))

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

    def hear(self, q: Address, time: Iterable[tuple[Address, int]]) -> None:
        """Note that q has delivered each sender's messages up to the given number.  Spec: CbcastLists!Latest."""
        heard = self.heard.setdefault(q, {})
        for sender, number in time:
            # The news may have come by another route first, and a late acknowledgement must not lower the count.
            if number > heard.get(sender, 0):
                heard[sender] = number

    def enter(self) -> list[ProcessEffect]:
        """Install the next view, with nothing to wait for.  Spec: CbcastLists!Install."""
        assert not self.ready()
        before = self.view
        view = self.advance()
        self.begin_epoch(0)
        self.forget_departed(before, view)
        # Nobody keeps messages of the old view, so its deliveries need no acknowledgement.
        self.heard[self.who] = dict(self.time)
        self.large = len(view.members) > ACKNOWLEDGE_SITES
        return [InstallView(view=view)]

    def begin_epoch(self, epoch: int) -> None:
        """Reset what lasts for one epoch only."""
        self.context = frozenset()
        self.lent, self.reached = {}, set()
        self.epoch = epoch
        self.closing = False

    def forget_departed(self, before: View | None, view: View) -> None:
        """Forget how much was delivered of the members that are gone.  Spec: CbcastLists!Departed."""
        for q in set(before.members if before else ()) - set(view.members):
            self.heard.pop(q, None)
            for numbers in (self.time, *self.heard.values()):
                numbers.pop(q, None)

    def forget_numbers(self, ids: Collection[MessageId] | None = None) -> None:
        """Do nothing. ``AbcastMachine`` overrides this to forget the numbers of these messages.

        Spec: Abcast!ForgetNumbers.
        """

    # -- Choosing the next action ---------------------------------------------------------------

    def handle(self, q: Address, packet: Packet) -> list[ProcessEffect]:
        """Take the action that receives this packet."""
        match packet:
            case Data():
                return self.receive(q, packet.message, packet.carried)
            case Delivered():
                return self.receive_acknowledgement(q, packet.view, packet.time)
            case Stability():
                return self.receive_stability(q, packet.view, packet.number, packet.stable)
            case Flush():
                return self.receive_flush(q, packet.view, packet.unstable)
            case Ready():
                return self.receive_ready(q, packet.view)
            case _:
                raise InputError(f"{type(self).__name__} has no action for {packet}: give it to the protocol it is of")

    def take_due_actions(self) -> list[ProcessEffect]:
        """Take actions until none is enabled. Then return from calls of ``flush``, and plan an acknowledgement."""
        effects: list[ProcessEffect] = []
        while (taken := self.next_action()) is not None:
            effects += taken
        if self.flush_tickets:
            effects += self.complete_flushes()
        if not self.timer_set and self.may_acknowledge():
            self.timer_set = True
            effects.append(_ACKNOWLEDGE_LATER)
        return effects

    def next_action(self) -> list[ProcessEffect] | None:
        """Take one enabled action and return its effects; return None if there is none."""
        # Messages come first: installing a view drops the messages of the old one, delivered or not.
        if (taken := self.act_on_messages()) is not None:
            return taken
        if (taken := self.act_on_flush()) is not None:
            return taken
        return self.act_on_requests()

    def act_on_messages(self) -> list[ProcessEffect] | None:
        """Take one enabled action on the held messages, if there is one. The protocols above add theirs."""
        ready = self.ready()
        if ready:
            return self.deliver(ready[0])
        return None

    def act_on_flush(self) -> list[ProcessEffect] | None:
        """Take a step of the flush, or else forget what is stable, if that is enabled."""
        # Both tests of `blocked` only save work: a member that is not blocked awaits no view.
        if self.blocked and (k := self.to_confirm()) is not None:
            return self.confirm(k)
        if self.blocked and self.may_install():
            return self.install()
        return self.forget() if self.forgettable() else None

    def act_on_requests(self) -> list[ProcessEffect] | None:
        """Begin the multicast that has waited longest, if it may begin."""
        if not self.may_begin_next():
            return None
        request = self.outgoing.popleft()
        return self.begin_request(request.kind, self._destinations(request.to), request.payload)

    def may_begin_next(self) -> bool:
        """Whether a multicast is waiting, and the first one may begin."""
        if not self.outgoing or not self.current:
            return False
        return self.may_begin_now(self.outgoing[0].kind, self._destinations(self.outgoing[0].to))

    def may_begin_now(self, kind: str, to: frozenset[Address]) -> bool:
        """Whether a multicast of this kind to these members may begin, if none waits before it."""
        return not self.frozen and not self.held_back() and self.may_begin(kind, to)

    def begin_request(self, kind: Primitive, to: frozenset[Address], payload: Content) -> list[ProcessEffect]:
        """Take the action that begins a multicast of this kind."""
        return self.begin_multicast(self.sent + 1, to, payload)

    def complete_flushes(self) -> list[ProcessEffect]:
        """Complete the calls of ``flush`` whose multicasts are stable.  Spec: CbcastLists!Flushed.

        The formula is about all multicasts of the member. A call waits only for those before it, until they are
        forgotten: as stable, or with the end of their view or epoch.
        """
        effects: list[ProcessEffect] = []
        while self.current and self.flush_tickets:
            ticket, number = self.flush_tickets[0]
            # The call waits while an earlier multicast is still queued, or is still held because a destination may lack
            # it. Otherwise the caller could act on a message that a crash then loses.
            if self.sent < number or any(id.number <= number for id in self.own()):
                break
            self.flush_tickets.popleft()
            effects.append(CompleteFlush(ticket=ticket))
        return effects

    def snapshot(self) -> dict[str, Any]:
        """The variables of the member under their TLA+ names; ``lent`` only in a large view."""
        lent = sorted((id, q) for q, ids in self.lent.items() for id in ids)
        return super().snapshot() | {
            **({"lent": [[str(id), str(q)] for id, q in lent]} if self.large else {}),
            "time": {str(q): n for q, n in sorted(self.time.items())},
            "context": [_as_json(x) for x in sorted(self.context, key=_ID)],
            "heard": {str(q): {str(r): n for r, n in sorted(t.items())} for q, t in sorted(self.heard.items())},
            "epoch": self.epoch,
            "closing": self.closing,
        }

    def _destinations(self, to: frozenset[Address] | None) -> frozenset[Address]:
        """Return those of these addresses that are members of the view, or all members for None."""
        members = self._members[self.current]
        if to is None:
            return members
        return to if to <= members else to & members  # the test only saves building a new set


def _as_json(x: Predecessor) -> dict[str, Any]:
    return {"id": str(x.id), "to": sorted(str(q) for q in x.to), "number": x.number}
