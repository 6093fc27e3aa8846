"""The rules for the steps of one member that all multicast protocols share: views, the flush, and waiting calls.

Spec: Flush.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Collection, Iterable
from typing import Any, NamedTuple

from attrs import Factory, define, frozen

from vsync.effects import CompleteFlush, Deliver, InstallView, ProcessEffect, RecordMulticast, Send, SetTimer
from vsync.messages import Data, Flush, Message, Packet, Ready
from vsync.protocols.cbcast_lists import ACKNOWLEDGE_SITES, UNSTABLE_BYTES_MAX, UNSTABLE_MAX
from vsync.types import Address, MessageId, View
from vsync_dev.machines.broken import Broken


@frozen(kw_only=True)
class Limits:
    """The protocols' limits. A short run reaches them only if they are lowered."""

    few: int = ACKNOWLEDGE_SITES  # a view with more members is large
    unstable_max: int = UNSTABLE_MAX
    unstable_bytes_max: int = UNSTABLE_BYTES_MAX


@define
class Shared:
    """What the checkers of a run have in common."""

    limits: Limits
    situations: set[str]  # the hard cases that the run has reached
    views: dict[int, View] = Factory(dict)
    members: dict[Address, FlushRules] = Factory(dict)
    multicasts: dict[MessageId, Message] = Factory(dict)


class Request(NamedTuple):
    """A multicast that the application has asked for."""

    payload: str
    to: Collection[Address] | None
    kind: str


def by_id(messages: Iterable[Message]) -> tuple[Message, ...]:
    """The messages in the order in which packets list them."""
    return tuple(sorted(messages, key=lambda m: m.id))


class FlushRules:
    """Checks the steps of one member.

    For each input of the member, call the method of the same name, and then ``check`` with the member's effects. These
    must include a ``Send`` without destinations wherever the member would have sent a packet only to itself.
    """

    def __init__(self, who: Address, machine: Any, shared: Shared) -> None:
        self.who, self.machine, self.shared = who, machine, shared
        self.below = getattr(machine, "below", machine)  # the object that has the variables of Flush
        self.first = self.known = self.current = 0  # the numbers of its first, its last and its installed view
        self.members: tuple[Address, ...] = ()  # those of the installed view
        self.held: dict[MessageId, Message] = {}
        self.flushes: defaultdict[int, set[Address]] = defaultdict(set)  # by view: from whom it has Flush
        self.readies: defaultdict[int, set[Address]] = defaultdict(set)
        self.waiting: deque[Request] = deque()
        self.sent = 0
        self.delivered: set[MessageId] = set()
        self.tickets: dict[int, int] = {}  # for each waiting call of flush: how many multicasts came before it
        self.timers: set[str] = set()
        self.expected: deque[ProcessEffect] = deque()  # the effects that must come next

    # -- For the subclasses ---------------------------------------------------------------------

    def require(self, holds: object, rule: str) -> None:
        """Raise ``Broken`` unless the rule holds."""
        if not holds:
            raise Broken("AllowedStep", f"{self.who} breaks the rule that {rule}")

    def require_equal(self, what: str, actual: object, expected: object) -> None:
        """Raise ``Broken`` unless a variable or a field has the value that the rules give."""
        if actual != expected:
            raise Broken("AllowedStep", f"at {self.who}, {what} is\n    {actual}\nand should be\n    {expected}")

    def reach(self, situation: str, is_reached: object = True) -> None:
        """Note a hard case."""
        if is_reached:
            self.shared.situations.add(situation)

    def send_to(self, to: Iterable[Address], packet: Packet) -> Send:
        """The effect that sends a packet to those of these members that are not this one."""
        return Send(to=tuple(sorted(q for q in to if q != self.who)), packet=packet)

    def require_sent(self, send: Send, to: Iterable[Address], packet: Packet) -> None:
        self.require_equal("the packet with its destinations", send, self.send_to(to, packet))

    # -- Inputs ---------------------------------------------------------------------------------

    def multicast(self, payload: str, to: Collection[Address] | None = None, kind: str = "cbcast") -> None:
        self.waiting.append(Request(payload, to, kind))

    def flush(self, ticket: int) -> None:
        self.tickets[ticket] = self.sent + len(self.waiting)

    def timer_fired(self, timer: str) -> None:
        if timer in self.timers:
            self.timers.remove(timer)
            self.expected += self.acknowledgements()

    def told(self, view: View, continuing: tuple[Address, ...]) -> None:
        self.reach("a view change begins during another", self.known > self.current)
        self.first, self.known = self.first or view.id, view.id
        if self.who in continuing:
            unstable = by_id(m for m in self.held.values() if m.view < view.id)
            self.reach("a flush carries a view that is not installed", any(m.view > self.current for m in unstable))
            self.flushes[view.id].add(self.who)
            self.expected.append(self.send_to(continuing, Flush(view=view.id, unstable=unstable)))

    def packet_received(self, q: Address, packet: Packet) -> None:
        if packet.view <= self.known and q not in self.shared.views[self.known].members:
            self.reach("a packet of an excluded member arrives")
        else:
            self.receive(q, packet)

    def receive(self, q: Address, packet: Packet) -> None:
        """Learn what a packet tells."""
        if isinstance(packet, Data):
            self.hold((*packet.carried, packet.message))
        elif isinstance(packet, Flush):
            self.hold(packet.unstable)
            if packet.view > self.current:
                self.flushes[packet.view].add(q)
        elif isinstance(packet, Ready) and packet.view > self.current:
            self.readies[packet.view].add(q)

    def hold(self, messages: Iterable[Message]) -> None:
        for m in messages:
            if m.view >= self.current and (m.id not in self.held or m.stamp.number):
                self.held[m.id] = m

    # -- What is allowed ------------------------------------------------------------------------

    @property
    def is_blocked(self) -> bool:
        return not self.current or self.current < self.known

    def awaited_views(self) -> range:
        return range(max(self.first, self.current + 1), self.known + 1)

    def continuing(self, k: int) -> set[Address]:
        views = self.shared.views
        return set(views[k].members).intersection(views[k - 1].members) if k > 1 else set()

    def may_confirm(self, k: int) -> bool:
        return self.who in self.flushes[k] - self.readies[k] and self.flushes[k] >= self.continuing(k)

    def is_flushed(self) -> bool:
        return self.current < self.known and any(self.readies[k] >= self.continuing(k) for k in self.awaited_views())

    def may_begin_next(self) -> bool:
        return bool(self.waiting) and not self.is_blocked

    def may_return(self, ticket: int) -> bool:
        """Whether all multicasts before a call of flush have begun, and none is held any more."""
        count = self.tickets[ticket]
        is_held = any(id.sender == self.who and id.number <= count for id in self.held)
        return bool(self.current) and self.sent >= count and not is_held

    def may_deliver(self, m: Message) -> bool:
        return m.view == self.current and m.id not in self.delivered

    def has_more_to_deliver(self) -> bool:
        return any(map(self.may_deliver, self.held.values()))

    def is_stable(self, m: Message) -> bool:
        """Whether the member can know that all destinations have delivered a message of its view."""
        raise NotImplementedError

    def acknowledgements(self) -> list[Send]:
        """The packets by which the member would report its deliveries now."""
        return []

    def forget(self) -> None:
        """Forget what is stable. That has no effect, so it is done wherever a later step may depend on it."""
        for m in [m for m in self.held.values() if m.view == self.current and self.is_stable(m)]:
            del self.held[m.id]

    # -- Effects --------------------------------------------------------------------------------

    def check(self, effects: Iterable[ProcessEffect]) -> None:
        """Check the effects of one input, and the state that they leave."""
        for effect in effects:
            if isinstance(effect, Send):
                effect = Send(to=tuple(sorted(effect.to)), packet=effect.packet)
            if self.expected:
                self.require_equal("the next effect", effect, self.expected.popleft())
                self.record(effect)
            else:
                self.check_effect(effect)
        if self.expected:
            self.require_equal("the next effect", None, self.expected[0])
        self.forget()
        self.check_variables()
        self.check_nothing_is_due()

    def record(self, effect: ProcessEffect) -> None:
        """Take note of an effect that was expected."""
        if isinstance(effect, Deliver):
            assert isinstance(effect.message, Message)
            self.count_delivery(effect.message)

    def count_delivery(self, m: Message) -> None:
        self.require(m.id not in self.delivered, "a message is delivered once")
        self.delivered.add(m.id)

    def check_effect(self, effect: ProcessEffect) -> None:
        match effect:
            case Send():
                self.check_send(effect)
            case Deliver(message=Message() as m):
                self.require(m.id in self.held, "only a message that is held is delivered")
                self.check_delivery(m)
            case RecordMulticast(message=Message() as m):
                self.forget()
                self.require(self.may_begin_next(), "a multicast waits for a view change and for earlier multicasts")
                self.sent += 1
                self.check_multicast(m, self.waiting.popleft())
                self.held[m.id] = self.shared.multicasts[m.id] = m
            case InstallView(view=view):
                self.check_view(view)
            case SetTimer(timer=timer):
                self.require(timer not in self.timers, "a timer is set once")
                self.require(0 < effect.min_ms <= effect.max_ms, "a timer has a least and a greatest delay")
                self.timers.add(timer)
            case CompleteFlush(ticket=ticket):
                self.forget()
                self.require(ticket in self.tickets, "a call of flush returns once")
                self.require(self.may_return(ticket), "a call of flush waits until earlier multicasts are stable")
                del self.tickets[ticket]
            case _:
                self.require(False, f"the protocol has no effect such as {effect}")

    def check_send(self, send: Send) -> None:
        k = send.packet.view
        self.require(isinstance(send.packet, Ready), f"nothing calls for the packet {send.packet} now")
        self.require(self.may_confirm(k), "Ready is sent once, when all continuing members have sent Flush")
        self.require_sent(send, self.shared.views[k].members, Ready(view=k))
        self.readies[k].add(self.who)

    def check_delivery(self, m: Message) -> None:
        self.require(self.may_deliver(m), "a message is delivered once, in its view, and after its causes")
        self.require_equal("the delivered message", m, self.held[m.id])
        self.count_delivery(m)

    def check_multicast(self, m: Message, request: Request) -> None:
        """Check a new message, and say which effects must follow."""
        raise NotImplementedError

    def check_view(self, view: View) -> None:
        self.require(self.is_flushed(), "a view is installed when all continuing members have sent Ready")
        self.require(not self.has_more_to_deliver(), "the old view is delivered before the next is installed")
        self.require_equal("the next view", view, self.shared.views[self.awaited_views()[0]])
        self.reach("a later flush completes a view", self.readies[view.id] < self.continuing(view.id))
        self.current, self.members = view.id, view.members
        self.held = {id: m for id, m in self.held.items() if m.view >= view.id}
        self.flushes.pop(view.id, None)
        self.readies.pop(view.id, None)

    # -- After each input, and at the end -------------------------------------------------------

    def check_variables(self) -> None:
        below = self.below
        self.require_equal("received", below.received, self.held)
        if below.flushes or below.readies or self.flushes or self.readies:
            self.require_equal("flushes", below.flushes, {(q, k) for k, each in self.flushes.items() for q in each})
            self.require_equal("readies", below.readies, {(q, k) for k, each in self.readies.items() for q in each})

    def check_nothing_is_due(self) -> None:
        self.require(not self.has_more_to_deliver(), "a message is delivered as soon as it may be")
        if self.current < self.known:
            self.require(not any(map(self.may_confirm, self.awaited_views())), "Ready is sent as soon as it may be")
            self.require(not self.is_flushed(), "a view is installed as soon as its flush is complete")
        self.require(not self.may_begin_next(), "a multicast begins as soon as it may")
        self.require(not any(map(self.may_return, self.tickets)), "a call of flush returns as soon as it may")
        self.require(self.timers or not self.acknowledgements(), "a timer runs while there is something to acknowledge")

    def destinations(self, m: Message) -> Collection[Address]:
        return self.shared.views[m.view].members

    def check_end(self, owed: Collection[Message]) -> None:
        """Check a member of the last view, when all is at rest. All destinations must have the ``owed`` messages."""
        self.require_equal("the installed view", self.current, len(self.shared.views))
        mine = {m.id for m in owed if self.who in self.destinations(m)}
        self.require_equal("the set of deliveries", self.delivered, mine)
        for views in (self.below.views, self.below._members, self.below._continuing):
            self.require_equal("the list of views that it keeps", [*views], [self.current])
