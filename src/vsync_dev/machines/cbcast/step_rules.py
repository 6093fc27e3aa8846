"""The rules for the steps of a process that multicasts to one group, with vector times.

Spec: Cbcast.
"""

from __future__ import annotations

from collections import Counter
from typing import Any

from vsync.effects import Deliver, ProcessEffect, Send
from vsync.messages import Acknowledgement, Data, Message, Packet
from vsync.types import Address, MessageId, View
from vsync_dev.machines.flush.step_rules import FlushRules, Request, Shared


class CbcastRules(FlushRules):
    """It decides by sets of messages. A vector is only what the packets must show for such a set."""

    def __init__(self, who: Address, machine: Any, shared: Shared) -> None:
        super().__init__(who, machine, shared)
        self.seen: frozenset[MessageId] = frozenset()  # what it has delivered in this view
        self.heard: dict[Address, frozenset[MessageId]] = {}  # what each member, this one too, has acknowledged
        self.causes: dict[MessageId, frozenset[MessageId]] = {}  # of its own messages
        self.reports: dict[Packet, frozenset[MessageId]] = {}  # what each of its own acknowledgements stands for

    def peer(self, q: Address) -> CbcastRules:
        peer = self.shared.members[q]
        assert isinstance(peer, CbcastRules)
        return peer

    def vector(self, ids: frozenset[MessageId]) -> tuple[int, ...]:
        counts = Counter(id.sender for id in ids)
        return tuple(counts[q] for q in self.members)

    def receive(self, q: Address, packet: Packet) -> None:
        if not isinstance(packet, Acknowledgement):
            super().receive(q, packet)
        elif packet.view == self.current:
            self.heard[q] = self.peer(q).reports[packet]
        else:
            self.reach("an acknowledgement of a later view arrives", packet.view > self.current)

    def may_deliver(self, m: Message) -> bool:
        if not super().may_deliver(m):
            return False
        has_causes = self.peer(m.id.sender).causes[m.id] <= self.seen
        self.reach("a message waits for a cause", not has_causes)
        return has_causes

    def is_stable(self, m: Message) -> bool:
        return m.id in self.seen and all(m.id in self.heard.get(q, ()) for q in self.members if q != self.who)

    def acknowledgements(self) -> list[Send]:
        if self.is_blocked or self.seen == self.heard.get(self.who, frozenset()):
            return []
        return [self.send_to(self.members, Acknowledgement(view=self.current, time=self.vector(self.seen)))]

    def record(self, effect: ProcessEffect) -> None:
        super().record(effect)
        if isinstance(effect, Send) and isinstance(effect.packet, Acknowledgement):
            self.heard[self.who] = self.reports[effect.packet] = self.seen

    def count_delivery(self, m: Message) -> None:
        super().count_delivery(m)
        self.seen |= {m.id}

    def check_multicast(self, m: Message, request: Request) -> None:
        id = MessageId(self.who, self.sent)
        time = self.vector(self.seen | {id})
        self.require_equal("the new message", m, Message(id=id, view=self.current, time=time, payload=request.payload))
        self.causes[id] = self.seen
        self.expected += [Deliver(message=m), self.send_to(self.members, Data(view=self.current, message=m))]

    def check_view(self, view: View) -> None:
        super().check_view(view)
        self.seen, self.heard = frozenset(), {}

    def check_variables(self) -> None:
        super().check_variables()
        self.require_equal("time", self.machine.time, self.vector(self.seen))
        self.require_equal("heard", self.machine.heard, {q: self.vector(ids) for q, ids in self.heard.items()})
