"""A trivial protocol over Flush, and its rules: it delivers what it holds in any order, and all of it in its view.

Spec: Flush (DeliverHeld, Advance); Cbcast!Forget.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

from vsync.effects import Deliver, InstallView, ProcessEffect, RecordMulticast, SetTimer
from vsync.messages import Data, Flush, Message, Packet, Ready
from vsync.protocols.flush import FlushMachine
from vsync.types import Address, MessageId, View
from vsync_dev.machines.flush.step_rules import FlushRules, Request, by_id


class AnyOrder:
    """One process. Each action that the real protocols take at once waits for a timer, so a run can delay it.

    ``has_delivered(q, id)`` stands in for acknowledgements.
    """

    def __init__(self, below: FlushMachine, has_delivered: Callable[[Address, MessageId], bool]) -> None:
        self.below, self.has_delivered = below, has_delivered
        self.outgoing: deque[str] = deque()
        self.sent = 0
        self.delivered: set[MessageId] = set()
        self.timers: set[str] = set()

    def multicast(self, payload: str) -> list[ProcessEffect]:
        self.outgoing.append(payload)
        return self._go_on()

    def told(self, view: View, continuing: tuple[Address, ...]) -> list[ProcessEffect]:
        return self.below.forward(view, continuing) + self._go_on()

    def packet_received(self, q: Address, packet: Packet) -> list[ProcessEffect]:
        self.below.check(q, packet)
        if self.below.from_excluded(q, packet):
            effects = self.below.discard(q)
        elif isinstance(packet, Data):
            effects = self.below.receive(q, packet.message, packet.carried)
        elif isinstance(packet, Flush):
            effects = self.below.receive_flush(q, packet.view, packet.unstable)
        else:
            assert isinstance(packet, Ready)
            effects = self.below.receive_ready(q, packet.view)
        return effects + self._go_on()

    def timer_fired(self, timer: str) -> list[ProcessEffect]:
        self.timers.discard(timer)
        effects: list[ProcessEffect] = []
        if timer == "deliver":
            effects += map(self._deliver, self._undelivered()[-1:])
        elif timer == "confirm" and (k := self.below.to_confirm()) is not None:
            effects += self.below.confirm(k)
        elif timer == "advance" and self.below.may_install():
            effects += map(self._deliver, self._undelivered())
            effects.append(InstallView(view=self.below.advance()))
        return effects + self._go_on()

    def _undelivered(self) -> list[Message]:
        return [m for m in self.below.held(self.below.current) if m.id not in self.delivered]

    def _deliver(self, m: Message) -> Deliver:
        self.delivered.add(m.id)
        return Deliver(message=m)

    def _begin(self, view: View, payload: str) -> list[ProcessEffect]:
        """Multicast a message. Every third one piggybacks all that is held, as the protocols for lists may do."""
        self.sent += 1
        below = self.below
        m = Message(id=MessageId(below.who, self.sent), view=view.id, payload=payload)
        if self.sent % 3:
            sends = below.disseminate(m)
        else:
            sends = below.send(view.members, Data(view=view.id, message=m, carried=tuple(below.held(view.id))))
            below.store(m)
        return [RecordMulticast(message=m), self._deliver(m), *sends]

    def _forget(self, view: View) -> None:
        others = [q for q in view.members if q != self.below.who]
        mine = [m.id for m in self.below.held(view.id) if m.id in self.delivered]
        self.below.drop([id for id in mine if all(self.has_delivered(q, id) for q in others)])

    def _go_on(self) -> list[ProcessEffect]:
        """Begin the waiting multicasts, forget what all have delivered, and set a timer for each enabled action."""
        effects: list[ProcessEffect] = []
        if (view := self.below.view) is not None:
            self._forget(view)
            while self.outgoing and not self.below.blocked:
                effects += self._begin(view, self.outgoing.popleft())
                self._forget(view)
        enabled = {
            "deliver": bool(self._undelivered()),
            "confirm": self.below.to_confirm() is not None,
            "advance": self.below.may_install(),
        }
        for timer, is_enabled in enabled.items():
            if is_enabled and timer not in self.timers:
                self.timers.add(timer)
                effects.append(SetTimer(timer=timer, min_ms=1, max_ms=1))
        return effects


class AnyOrderRules(FlushRules):
    """The rules of Flush, where an action that is due need only have its timer."""

    def is_stable(self, m: Message) -> bool:
        return all(m.id in self.shared.members[q].delivered for q in self.members)

    def check_multicast(self, m: Message, request: Request) -> None:
        carried = () if self.sent % 3 else by_id(x for x in self.held.values() if x.view == self.current)
        data = Data(view=self.current, message=m, carried=carried)
        self.expected += [Deliver(message=m), self.send_to(self.members, data)]

    def check_nothing_is_due(self) -> None:
        may_confirm = any(map(self.may_confirm, self.awaited_views()))
        self.require("deliver" in self.timers or not self.has_more_to_deliver(), "a held message can be delivered")
        self.require("confirm" in self.timers or not may_confirm, "Ready can be sent when all have sent Flush")
        self.require("advance" in self.timers or not self.is_flushed(), "a view can be installed when all are ready")
        self.require(not self.may_begin_next(), "a multicast waits only during a view change")
