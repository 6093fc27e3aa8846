"""CBCAST to destination lists: causal order also across overlapping lists, and so across groups.

Each multicast goes to some members of the view. It names its direct predecessors and where they may not have been
delivered yet. A destination delivers the message when it has delivered those that were sent to it. A multicast also
carries the messages that are not stable yet, if its destinations may lack them: so no message outlives its causes.

A member names and carries only messages that it holds because they are not stable, so both are bounded. It begins no
further multicast while ``UNSTABLE_MAX`` of its own, or ``UNSTABLE_BYTES_MAX``, are not known to be stable. A
destination may get the same carried message more than once; over links, its content comes only once
(``vsync.site.linked_site``).

In a small view, each member tells all others what it has delivered. In a large one, it tells only the sender; and that
a message is stable goes the ways that its copies went. So who never held a message does no work for it.

Spec: CbcastLists (over Flush).
Paper: Birman and Joseph 1987, sections 3.1, 3.2 and 3.4; Prakash, Raynal, Singhal 1997.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable
from operator import attrgetter
from typing import Any, ClassVar

from msgspec import Struct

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
from vsync.protocols.context import Context, Predecessors
from vsync.protocols.context import behind as behind
from vsync.protocols.context import beyond as beyond
from vsync.protocols.context import merged as merged
from vsync.protocols.flush import FlushMachine
from vsync.protocols.held import Held
from vsync.protocols.lent import Lent
from vsync.types import Address, MessageId, View
from vsync.wire.sizes import weight

Handlers = dict[type, Callable[[Any, Address, Any], list[ProcessEffect]]]
"""For each class of packets, the action that a machine takes when one comes from a member."""

ACKNOWLEDGE = "acknowledge"
ACKNOWLEDGE_MS = (10, 40)  # after a delivery
ACKNOWLEDGE_SITES = 8  # a view with more members is large.  Spec: CbcastLists!Few
KINDS = ("cbcast",)

#: How many of its own multicasts a member may have that are not stable yet, and how many bytes; it begins no further
#: one until some are. This bounds what each member holds of every other one in a view, however slow a member is, and so
#: what a flush has to carry.
UNSTABLE_MAX = 64
UNSTABLE_BYTES_MAX = 1 << 21

#: For how many lists of destinations a member keeps their order in mind.
ROUTES_MAX = 1 << 8

#: The bytes of smaller messages are not counted: UNSTABLE_MAX of them are few.
COUNTED_BYTES_MIN = 1 << 10


class Request(Struct, frozen=True, kw_only=True, gc=False):
    """A multicast that waits to begin: its content, its destinations (None for the whole view), its kind."""

    payload: Content
    to: frozenset[Address] | None
    kind: Primitive


_ACKNOWLEDGE_LATER = SetTimer(timer=ACKNOWLEDGE, min_ms=ACKNOWLEDGE_MS[0], max_ms=ACKNOWLEDGE_MS[1])
_ID = attrgetter("id")
_NOTHING: dict[Address, int] = {}


def in_order(messages: Iterable[Message]) -> list[Message]:
    """Messages in the order of their identifiers."""
    found = list(messages)
    if len(found) > 1:
        found.sort(key=_ID)
    return found


class CbcastListsMachine(FlushMachine):
    """One member of the views, which multicasts to destination lists in causal order.

    Inputs: ``multicast``, ``flush``, ``packet_received``, ``told``, ``timer_fired``. Each returns its effects, to be
    carried out in that order. The attributes bear the names of the TLA+ variables.
    """

    kinds: tuple[str, ...] = KINDS
    handlers: ClassVar[Handlers] = {
        Data: lambda self, q, packet: self.receive(q, packet.message, packet.carried),
        Flush: lambda self, q, packet: self.receive_flush(q, packet.view, packet.unstable),
        Ready: lambda self, q, packet: self.receive_ready(q, packet.view),
        Delivered: lambda self, q, packet: self.receive_acknowledgement(q, packet.view, packet.time),
        Stability: lambda self, q, packet: self.receive_stability(q, packet.view, packet.number, packet.stable),
    }

    __slots__ = (
        "_bytes", "_context", "_routes", "_stable", "closing", "epoch", "flush_tickets", "heard", "large", "lent",
        "outgoing", "sent", "time", "timer_set",
    )  # fmt: skip

    def __init__(self, who: Address, *, recording: bool = True) -> None:
        super().__init__(who, recording=recording)
        self.received: Held = Held(who)
        self.time: dict[Address, int] = {}
        self._context = Context(who)
        self.heard: dict[Address, dict[Address, int]] = {}
        self.lent = Lent(who)
        self.large = False  # Spec: CbcastLists!Large
        self.epoch = 0
        self.closing = False
        self.sent = 0  # multicasts that have begun, over all views
        self.outgoing: deque[Request] = deque()
        self.flush_tickets: deque[tuple[int, int]] = deque()  # (ticket, number of the last multicast)
        self.timer_set = False
        self._routes: dict[frozenset[Address], tuple[Address, ...]] = {}  # other destinations, in the order of the view
        self._stable: set[MessageId] = set()  # the messages that were found stable, until they are forgotten
        self._bytes: dict[MessageId, int] = {}  # how many bytes its own unstable multicasts have, if they are large

    # -- Inputs ---------------------------------------------------------------------------------

    def multicast(
        self, payload: Content, to: Iterable[Address] | None = None, kind: Primitive = "cbcast"
    ) -> list[ProcessEffect]:
        """Multicast to these members of the view, or to all of it, without waiting.

        Destinations that are no members when the multicast begins are left out.
        Errors: ``InputError`` for a kind that this machine does not have.
        """
        if kind not in self.kinds:
            raise InputError(f"expected one of the kinds {', '.join(self.kinds)}; {kind!r} came")
        wanted = None if to is None else frozenset(to)
        if not self.outgoing and self.current and self.may_begin_now(kind, members := self._destinations(wanted)):
            return self.begin_request(kind, members, payload) + self.settle()
        self.outgoing.append(Request(payload=payload, to=wanted, kind=kind))
        return self.settle()

    def flush(self, ticket: int) -> list[ProcessEffect]:
        """Ask for a ``CompleteFlush`` as soon as all multicasts so far are delivered at all their destinations."""
        self.flush_tickets.append((ticket, self.sent + len(self.outgoing)))
        return self.settle()

    def told(self, view: View, continuing: tuple[Address, ...]) -> list[ProcessEffect]:
        """Take the next view that was agreed on; ``continuing`` are the members that were in the view before."""
        return self.forward(view, continuing) + self.settle()

    def packet_received(self, q: Address, packet: Packet) -> list[ProcessEffect]:
        """Take a packet from q.

        Errors: ``RemoteProtocolError`` for a packet that no correct member sends.
        """
        self.check(q, packet)
        return self.take(q, packet)

    def take(self, q: Address, packet: Packet) -> list[ProcessEffect]:
        """Take a packet that has been checked."""
        if self.from_excluded(q, packet):
            return self.discard(q)
        return self.handlers.get(type(packet), _unknown)(self, q, packet) + self.settle()

    def timer_fired(self, timer: str) -> list[ProcessEffect]:
        """React to a timer that has fired; a stale one is ignored."""
        if timer != ACKNOWLEDGE or not self.timer_set:
            return []
        self.timer_set = False
        if not self.may_acknowledge():
            return self.settle()
        return (self._tell_each() if self.large else self.acknowledge()) + self.settle()

    # -- Decisions ------------------------------------------------------------------------------

    def present(self, m: Message) -> bool:
        """Whether the message belongs to this member's view and epoch.  Spec: CbcastLists!Present."""
        return m.view == self.current and m.stamp.epoch == self.epoch

    @property
    def context(self) -> Predecessors:
        """What the next multicast has to wait for, and where."""
        return frozenset(self._context.named.values())

    @property
    def frozen(self) -> bool:
        """Whether no multicast may begin now.  Spec: CbcastLists!Frozen."""
        return self.closing or self.blocked

    def has_delivered(self, id: MessageId) -> bool:
        """Whether this member, a destination of the message, has delivered it.  Spec: CbcastLists!HasDelivered."""
        return self.time.get(id.sender, 0) >= id.number

    def deliverable(self, m: Message) -> bool:
        """Whether everything that the message waits for here has been delivered.  Spec: CbcastLists!Deliverable."""
        who, time = self.who, self.time
        if who not in m.to or time.get(m.id.sender, 0) >= m.id.number:
            return False
        for x in m.stamp.after:
            if who in x.to and time.get(x.id.sender, 0) < x.id.number:
                return False
        return True

    def ready(self) -> list[Message]:
        """The messages that may be delivered now.  Spec: CbcastLists!Ready."""
        held = self.received.cbcasts
        return in_order([m for m in held.values() if self.present(m) and self.deliverable(m)]) if held else []

    def stable(self, m: Message) -> bool:
        """Whether the message is known to be delivered at all its destinations.  Spec: CbcastLists!Stable."""
        return m.view == self.current and self.lacking(m) is None

    def lacking(self, m: Message) -> Address | None:
        """A destination that is not known to have delivered the message, if there is one."""
        sender, number, heard = m.id.sender, m.id.number, self.heard
        for q in m.to:  # what a member has heard of itself, it has delivered
            if heard.get(q, _NOTHING).get(sender, 0) < number and (q != self.who or self.time.get(sender, 0) < number):
                return q
        return None

    def names_pending(self, m: Message) -> bool:
        """Whether the message names one that this member has yet to deliver.  Spec: CbcastLists!NamesPending."""
        held, time = self.received, self.time
        for x in m.stamp.after:
            if time.get(x.id.sender, 0) < x.id.number and x.id in held and self.who in held[x.id].to:
                return True
        return False

    def held_back(self) -> bool:
        """Whether this member must wait for one of its multicasts to become stable before it begins another.

        The specification says when ``Multicast`` may be taken, not that it must be: so this machine may wait longer.
        """
        if len(self.received.own) >= UNSTABLE_MAX:
            return True
        return sum(self._bytes.values()) >= UNSTABLE_BYTES_MAX if self._bytes else False

    def settled(self) -> bool:
        """Whether this member waits for none of its own multicasts.  Spec: CbcastLists!Settled."""
        for x in self._context.named.values():
            if self.who in x.to:
                return False
        return True

    def carried(self, to: frozenset[Address]) -> tuple[Message, ...]:
        """The messages that a multicast to these destinations carries.  Spec: CbcastLists!Carried."""
        lists = self.received.lists
        if not lists or (len(lists) == 1 and to in lists) or all([to <= others for others in lists]):
            return ()
        unstable = [m for m in self.received.values() if m.view == self.current and not self.stable(m)]
        return tuple(in_order(unstable)) if any(not to <= m.to for m in unstable) else ()

    # -- Actions --------------------------------------------------------------------------------

    @action("CbcastLists!Multicast")
    def begin_multicast(self, n: int, to: frozenset[Address], payload: Content) -> list[ProcessEffect]:
        """Multicast the n-th message of this member to these destinations."""
        return self.begin(n, to, payload, self.stamp("cbcast", 0), at_once=self.who in to)

    @action("CbcastLists!Deliver")
    def deliver(self, m: Message) -> list[ProcessEffect]:
        """Deliver a message that has nothing left to wait for."""
        return self.complete(m)

    @action("CbcastLists!Install")
    def install(self) -> list[ProcessEffect]:
        """Install the next view, when all that can be delivered in this one has been delivered."""
        return self.enter()

    @action("CbcastLists!Acknowledge")
    def acknowledge(self) -> list[ProcessEffect]:
        """Tell the other members of a small view what has been delivered here."""
        assert self.may_acknowledge()
        self.heard[self.who] = dict(self.time)
        return self.send(self.views[self.current].members, Delivered(view=self.current, time=self._time()))

    @action("CbcastLists!ReceiveAcknowledgement")
    def receive_acknowledgement(self, q: Address, k: int, time: tuple[tuple[Address, int], ...]) -> list[ProcessEffect]:
        """Learn what q has delivered, unless the view is over; q may be in the next view already."""
        if k >= self.current:
            self._hear(q, time)
        return []

    @action("CbcastLists!TellStability")
    def tell_stability(self, q: Address, stable: tuple[MessageId, ...]) -> list[ProcessEffect]:
        """Tell a member of a large view how much of its own was delivered here, and what of its copies is stable."""
        if number := self.time.get(q, 0):
            self.heard[self.who][q] = number
        return self.send((q,), Stability(view=self.current, number=number, stable=stable))

    @action("CbcastLists!ReceiveStability")
    def receive_stability(self, q: Address, k: int, number: int, stable: tuple[MessageId, ...]) -> list[ProcessEffect]:
        """Learn that, unless the view is over: the destinations of a stable message have delivered it."""
        if k >= self.current:
            self._hear(q, ((self.who, number),))
            for m in [self.received[id] for id in stable if id in self.received]:
                for destination in m.to - {self.who}:
                    self._hear(destination, ((m.id.sender, m.id.number),))
        return []

    @action("CbcastLists!Forget")
    def forget(self) -> list[ProcessEffect]:
        """Forget the stable messages."""
        stable, self._stable = self._forgettable(), set()
        self.received.forget(stable)
        self._context.forget(stable)
        for id in self._bytes.keys() & stable:
            del self._bytes[id]
        self.forget_numbers(stable)
        if self.large:
            self.lent.forgotten(stable)
        return []

    # -- For the protocols above ----------------------------------------------------------------

    def stamp(self, kind: Primitive, clock: int) -> Stamp:
        """The ordering information of a multicast that begins now.  Spec: CbcastLists!Stamp."""
        return Stamp(kind=kind, after=self.context, clock=clock, epoch=self.epoch)

    def begin(
        self, n: int, to: frozenset[Address], payload: Content, stamp: Stamp, *, at_once: bool
    ) -> list[ProcessEffect]:
        """Multicast a message, and deliver it here if ``at_once`` says so.  Spec: CbcastLists!Begin."""
        assert not self.frozen
        m = Message(id=MessageId(self.who, n), view=self.current, payload=payload, to=to, stamp=stamp)
        carried = self.carried(to)
        self.sent = n
        self.hold_own(m)
        if self.large:
            self.lent.lend(m, carried)
        effects: list[ProcessEffect] = [RecordMulticast(message=m)]
        if at_once:
            self.time[self.who] = n
            self._delivered(m)
            effects.append(Deliver(message=m))
        self._context.multicast(m, at_once=at_once)
        return effects + self.send(self._in_order(to), Data(view=self.current, message=m, carried=carried))

    def keep(self, messages: Iterable[Message]) -> None:
        """Hold these messages and no others, with nothing to wait for."""
        messages = tuple(messages)
        self.received = Held(self.who)
        self._context = Context(self.who)
        if self.large:
            self.lent = Lent(self.who)
        self._hold(messages)
        self._bytes = {id: self._bytes[id] for id in self._bytes.keys() & self.received.keys()}

    def _hold(self, messages: tuple[Message, ...]) -> None:
        for m in messages:
            if m.view >= self.current:
                self.received.hold(m.id, m)
                if self.has_delivered(m.id):
                    self.received.delivered(m.id)
                    self.received.unsure[m.id] = m

    def hold_own(self, m: Message) -> None:
        """Hold a multicast of this member until it is stable."""
        self.received.hold(m.id, m)
        if (size := weight(m.payload)) >= COUNTED_BYTES_MIN:
            self._bytes[m.id] = size

    def complete(self, m: Message) -> list[ProcessEffect]:
        """Deliver a message, and wait for it no longer.  Spec: CbcastLists!Complete."""
        self.time[m.id.sender] = m.id.number
        self._delivered(m)
        self._context.delivered(m, self.received)
        return [Deliver(message=m)]

    def enter(self) -> list[ProcessEffect]:
        """Install the next view, with nothing to wait for.  Spec: CbcastLists!Install."""
        assert not self.ready()
        before = self.view
        view = self.advance()
        self._forget_departed(before, view)
        self.heard[self.who] = dict(self.time)
        self._routes.clear()
        self.large = len(view.members) > ACKNOWLEDGE_SITES
        self.epoch = 0
        self.closing = False
        return [InstallView(view=view)]

    def forget_numbers(self, ids: Collection[MessageId]) -> None:
        """Forget what is known of the numbers of these messages; here there are none.  Spec: Abcast!ForgetNumbers."""

    def handle(self, q: Address, packet: Packet) -> list[ProcessEffect]:
        """Take the action that a packet from a member asks for."""
        return self.handlers.get(type(packet), _unknown)(self, q, packet)

    def next_action(self) -> list[ProcessEffect] | None:
        """Take one action that is due, if there is one."""
        if (taken := self.act_on_messages()) is not None:
            return taken
        if (self.known > self.current or self.received.unsure) and (taken := self.act_on_flush()) is not None:
            return taken
        return self.act_on_requests() if self.outgoing else None

    def act_on_messages(self) -> list[ProcessEffect] | None:
        """Take one action with a message that is held, if one is due: deliver the first of those that are ready."""
        first = None
        for m in self.received.cbcasts.values():
            if (first is None or m.id < first.id) and self.present(m) and self.deliverable(m):
                first = m
        return None if first is None else self.deliver(first)

    def act_on_flush(self) -> list[ProcessEffect] | None:
        """Take one action of the flush, or forget what is stable, if one is due."""
        if self.known > self.current:
            if (k := self.to_confirm()) is not None:
                return self.confirm(k)
            if self.may_install():
                return self.install()
        return self.forget() if self._forgettable() else None

    def act_on_requests(self) -> list[ProcessEffect] | None:
        """Begin the multicast that has waited longest, if it may begin."""
        if not self.may_begin_next():
            return None
        request = self.outgoing.popleft()
        return self.begin_request(request.kind, self._destinations(request.to), request.payload)

    def may_begin_next(self) -> bool:
        """Whether there is a multicast that waits, and the one that has waited longest may begin."""
        if not self.outgoing or not self.current:
            return False
        return self.may_begin_now(self.outgoing[0].kind, self._destinations(self.outgoing[0].to))

    def may_begin_now(self, kind: str, to: frozenset[Address]) -> bool:
        """Whether a multicast of this kind to these members may begin, if none waits before it."""
        return not (self.closing or self.blocked or self.held_back()) and self.may_begin(kind, to)

    def may_begin(self, kind: str, to: frozenset[Address]) -> bool:
        """Whether a multicast of this kind may begin, as far as this member's earlier multicasts are concerned."""
        return self.settled() or self.who not in to

    def begin_request(self, kind: Primitive, to: frozenset[Address], payload: Content) -> list[ProcessEffect]:
        """Begin a multicast of this kind."""
        return self.begin_multicast(self.sent + 1, to, payload)

    def settle(self) -> list[ProcessEffect]:
        """Take every action that is due, until none is left."""
        effects: list[ProcessEffect] = []
        while (taken := self.next_action()) is not None:
            effects += taken
        return self.follow_up(effects)

    def follow_up(self, effects: list[ProcessEffect]) -> list[ProcessEffect]:
        """Add what follows when no action is due: calls of ``flush`` return, and an acknowledgement is planned."""
        if self.flush_tickets:
            effects += self._complete_flushes()
        if not self.timer_set and self.may_acknowledge():
            self.timer_set = True
            effects.append(_ACKNOWLEDGE_LATER)
        return effects

    def may_acknowledge(self) -> bool:
        """Whether there is something new to tell the other members."""
        if not 0 < self.current == self.known:
            return False
        if self.large:
            return bool(self.lent.recalled or self._unacknowledged())
        return self.heard[self.who] != self.time

    def snapshot(self) -> dict[str, Any]:
        """The variables of the member under their TLA+ names; ``lent`` only in a large view."""
        return super().snapshot() | {
            **({"lent": self.lent.as_json()} if self.large else {}),
            "time": {str(q): n for q, n in sorted(self.time.items())},
            "context": [_predecessor(x) for x in sorted(self.context, key=lambda x: x.id)],
            "heard": {str(q): {str(r): n for r, n in sorted(t.items())} for q, t in sorted(self.heard.items())},
            "epoch": self.epoch,
            "closing": self.closing,
        }

    # -- Helpers --------------------------------------------------------------------------------

    def _destinations(self, to: frozenset[Address] | None) -> frozenset[Address]:
        """Those of these that are members; all members for None."""
        members = self._members[self.current]
        return members if to is None else to if to <= members else to & members

    def _delivered(self, m: Message) -> None:
        """Note that a message was delivered here, so that it may be stable."""
        held = self.received
        held.delivered(m.id)
        (held.unsure if (q := self.lacking(m)) is None else held.lacking[q])[m.id] = m

    def _forget_departed(self, before: View | None, view: View) -> None:
        """Forget how much was delivered of the members that are gone.  Spec: CbcastLists!Departed."""
        for q in set(before.members if before else ()) - set(view.members):
            self.heard.pop(q, None)
            for numbers in (self.time, *self.heard.values()):
                numbers.pop(q, None)

    def _hear(self, q: Address, time: Iterable[tuple[Address, int]]) -> None:
        """Note that q has delivered so much, if not more.  Spec: CbcastLists!Latest."""
        heard = self.heard.setdefault(q, {})
        for sender, number in time:
            if number > heard.get(sender, 0):
                heard[sender] = number
        self.received.heard_from(q)

    def _unacknowledged(self) -> set[Address]:
        """The other members of which more was delivered here than they were told."""
        return {q for q, _ in self.time.items() - self.heard[self.who].items() if q != self.who}

    def _tell_each(self) -> list[ProcessEffect]:
        """Tell each member of a large view what concerns it, if anything does."""
        effects: list[ProcessEffect] = []
        senders = self._unacknowledged()
        for q in sorted(senders | self.lent.recalled.keys()):
            if (stable := self.lent.recall(q, self.received)) or q in senders:
                effects += self.tell_stability(q, stable)
        return effects

    def _time(self) -> tuple[tuple[Address, int], ...]:
        return tuple(sorted(self.time.items()))

    def delivered_at(self, q: Address, id: MessageId) -> bool:
        """Whether q, a destination of the message, is known to have delivered it."""
        delivered = self.time if q == self.who else self.heard.get(q)
        return delivered is not None and delivered.get(id.sender, 0) >= id.number

    def _in_order(self, to: frozenset[Address]) -> tuple[Address, ...]:
        if (route := self._routes.get(to)) is None:
            if len(self._routes) >= ROUTES_MAX:
                self._routes.clear()
            route = self._routes[to] = tuple([q for q in self.views[self.current].members if q in to and q != self.who])
        return route

    def _forgettable(self) -> set[MessageId]:
        """The messages that are stable, without those that name one which is still to be delivered here.

        A message that was delivered here names none: its causes have come first.
        """
        held, stable = self.received, self._stable
        unsure, held.unsure = held.unsure, {}
        for id, m in unsure.items():
            if m.view != self.current:
                held.unsure[id] = m
            elif (q := self.lacking(m)) is not None:
                held.lacking[q][id] = m
            elif self.who in m.to or not self.names_pending(m):
                stable.add(id)
            else:
                held.unsure[id] = m
        return stable

    def _complete_flushes(self) -> list[ProcessEffect]:
        """Complete the calls of ``flush`` whose multicasts are stable.  Spec: CbcastLists!Flushed."""
        effects: list[ProcessEffect] = []
        while self.current and self.flush_tickets:
            ticket, number = self.flush_tickets[0]
            waits = self.sent < number or any(id.number <= number for id in self.received.own)
            if waits:
                break
            self.flush_tickets.popleft()
            effects.append(CompleteFlush(ticket=ticket))
        return effects


def _unknown(machine: CbcastListsMachine, q: Address, packet: object) -> list[ProcessEffect]:
    raise InputError(f"expected a packet of CbcastLists or Flush; {packet} came")


def _predecessor(x: Predecessor) -> dict[str, Any]:
    return {"id": str(x.id), "to": sorted(str(q) for q in x.to), "number": x.number}
