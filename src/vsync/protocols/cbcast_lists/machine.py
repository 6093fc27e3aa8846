"""The inputs of a member that multicasts in causal order, and the choice of its next action.

The specification says which actions are enabled, and leaves their order open. This class takes them: each input changes
the state a little, and ``take_due_actions`` then takes enabled actions until none is left. Deliveries come first, then
the steps of a view change, then new multicasts.

For example, A multicasts m to A and B:

1. At A, ``multicast`` leads to ``begin``, which stamps m with its causes, delivers it at A, and sends it. During a view
   change, the request would wait in ``outgoing`` instead.
2. At B, ``packet_received`` stores m. Once its causes are delivered there, ``ready`` lists it, and B delivers it.
3. A timer later, each acknowledges the delivery. Then m is *stable*, and both ``forget`` it.

The rules are in the base classes:

- ``vsync.protocols.flush`` changes the views. It has ``received``, the messages held, and ``current``, the number of
  the installed view. A member is ``blocked`` from when it is told of the next view until it installs it.
- ``delivery`` says what may be delivered (``ready``). A member is ``frozen`` while it is blocked, or while a GBCAST
  ends the current *epoch* of the view. Then it begins no multicast.
- ``stability`` has the acknowledgements, and says what is piggybacked (``carried``). A member is ``held_back`` while
  too many of its own multicasts are unstable. In a ``large`` view, acknowledgements go only to the sender, and each
  member notes in ``lent`` to whom it has sent copies, to tell them later that these are stable.

``AbcastMachine`` and ``GbcastMachine`` extend ``handle``, ``act_on_messages`` and ``begin_request`` with their own
actions. The call ``flush`` is not the flush of a view change: it only waits until earlier multicasts are stable.

Spec: CbcastLists (over Flush).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from operator import attrgetter
from typing import Any

from attrs import frozen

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
from vsync.protocols.cbcast_lists.stability import StabilityTracking
from vsync.types import Address, MessageId, View

ACKNOWLEDGE = "acknowledge"  # the name of the only timer
ACKNOWLEDGE_MS = (10, 40)  # the least and the greatest delay between a delivery and its acknowledgement
ACKNOWLEDGE_SITES = 8  # a view with more members is large.  Spec: CbcastLists!Few
KINDS = ("cbcast",)  # the kinds of multicast that this protocol has

_ACKNOWLEDGE_LATER = SetTimer(timer=ACKNOWLEDGE, min_ms=ACKNOWLEDGE_MS[0], max_ms=ACKNOWLEDGE_MS[1])
_ID = attrgetter("id")


@frozen(kw_only=True)
class Request:
    """A multicast that waits to begin."""

    payload: Content  # what the destinations deliver
    to: frozenset[Address] | None  # the destinations; None for the whole view
    kind: Primitive  # the order in which it is delivered


class CbcastListsMachine(StabilityTracking):
    """One member of the views, which multicasts to destination lists in causal order.

    The inputs are ``multicast``, ``flush``, ``packet_received``, ``told`` and ``timer_fired``. Each returns its
    effects, to be carried out in order. The TLA+ variables are attributes of the same names.

    Args:
        who: The address of the member.
        recording: Whether each action adds a record of itself to its effects.
    """

    kinds: tuple[str, ...] = KINDS  # the kinds of multicast that `multicast` accepts

    __slots__ = ("flush_tickets", "outgoing", "reached", "sent", "timer_set")

    def __init__(self, who: Address, *, recording: bool = True) -> None:
        super().__init__(who, recording=recording)
        # These are not variables of the specification.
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
        # In a large view, each member gets only the news that concerns it. In a small one, all get the same packet.
        if self.may_acknowledge() and self.large:
            for q in sorted(self.to_tell()):
                effects += self.tell_stability(q, self.recalled(q))
        elif self.may_acknowledge():
            effects += self.acknowledge()
        return effects + self.take_due_actions()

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

    # -- Parts of actions, which the subclasses use too -----------------------------------------

    def begin(
        self, n: int, to: frozenset[Address], payload: Content, stamp: Stamp, *, at_once: bool
    ) -> list[ProcessEffect]:
        """Multicast a message, and deliver it here if ``at_once`` says so.  Spec: CbcastLists!Begin.

        It is the n-th of this member. ``stamp`` lists its causes, which the member keeps in its ``context``.
        """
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
            # In a large view, the receivers of a copy learn from this member when they may forget it.
            for id, q in self.lending(m, carried):
                self.lent.setdefault(q, set()).add(id)
        return effects + self.send(tuple(sorted(to)), Data(view=self.current, message=m, carried=carried))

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
        self.context = frozenset()  # the old epoch is complete everywhere, so no message has to wait for it
        self.lent, self.reached = {}, set()
        self.epoch = epoch
        self.closing = False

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
