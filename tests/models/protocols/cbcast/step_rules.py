"""The step rules of Cbcast: vector timestamps and acknowledgements.

Spec: Cbcast.
"""

from __future__ import annotations

from operator import le
from typing import Any

from models.protocols.flush.step_rules import FlushRules
from models.search.step_rules import require, require_equal
from vsync.messages import Acknowledgement, Data, Message, Packet
from vsync.protocols.cbcast import ACKNOWLEDGE, ACKNOWLEDGE_MS
from vsync.types import Address, View


class CbcastRules(FlushRules):
    """Checks the steps of a member that multicasts to one group."""

    module, timer, delay_ms_max = "Cbcast", ACKNOWLEDGE, ACKNOWLEDGE_MS[1]

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.time: tuple[int, ...] = ()  # by rank: how many messages of the view it has delivered
        self.heard: dict[tuple[int, Address], tuple[int, ...]] = {}  # by view and member: its last acknowledgement
        self.early: set[int] = set()  # the views of which an acknowledgement has come too early, and may be lost
        self.unaware: set[Address] = set()  # the members that it has not told of its latest delivery

    def learn(self, q: Address, packet: Packet) -> None:
        super().learn(q, packet)
        if isinstance(packet, Acknowledgement):
            self.heard[packet.view, q] = packet.time
            if self.tickets and packet.view == self.current and self.overtakes(q, packet):
                self.reach("an acknowledgement for a waiting flush overtakes a held message of its sender")
            if packet.view > self.current:
                self.reach("an acknowledgement of a later view arrives")
                self.early.add(packet.view)

    def overtakes(self, q: Address, acknowledgement: Acknowledgement) -> bool:
        """Whether a message of q waits here that counts fewer of this member's multicasts than q has now."""
        rank = self.members.index(self.who)
        earlier = [m for m in self.held.values() if m.view == self.current and m.id.sender == q]
        return any(m.time[rank] < acknowledgement.time[rank] and not all(map(le, m.time, self.time)) for m in earlier)

    def is_stale(self, packet: Packet) -> bool:
        return packet.view < self.current if isinstance(packet, Acknowledgement) else super().is_stale(packet)

    def counting(self, sender: Address) -> tuple[int, ...]:
        """Its vector with one more message of this sender."""
        return tuple(count + (q == sender) for q, count in zip(self.members, self.time, strict=True))

    def is_next(self, m: Message) -> bool:
        rank = self.members.index(m.id.sender)
        if m.time[rank] != self.time[rank] + 1:
            return False
        has_causes = all(map(le, m.time, self.counting(m.id.sender)))
        self.reach("a message waits for a cause", not has_causes)
        return has_causes

    def deliverables(self) -> list[Message]:
        return [m for m in self.held.values() if m.view == self.current and self.is_next(m)]

    def unconfirmed(self, m: Message) -> list[Address]:
        rank = self.members.index(m.id.sender)
        times = {q: self.time if q == self.who else self.heard.get((self.current, q)) for q in self.members}
        return [q for q, time in times.items() if not time or time[rank] < m.time[rank]]

    def must_forget(self, m: Message) -> bool:
        return self.may_forget(m) and (m.id.sender == self.who or self.current not in self.early)

    def check_multicast(self, m: Message) -> None:
        sentence = "{} gives {} another vector than that of its deliveries, with this message counted"
        require_equal("Cbcast!Multicast", m.time, self.counting(self.who), sentence, self.who, m.id)
        self.must_send("Cbcast!Multicast", self.members, Data(view=self.current, message=m))

    def check_delivery(self, m: Message) -> None:
        sentence = "{} delivers {} with the vector {} when it has delivered {} of {}: again, or before a cause"
        require("Cbcast!Deliverable", self.is_next(m), sentence, self.who, m.id, m.time, self.time, self.members)
        self.time = self.counting(m.id.sender)
        self.unaware = set(self.members) - {self.who}

    def check_send(self, to: tuple[Address, ...], packet: Packet) -> None:
        """An acknowledgement may be sent at any time, if it is true."""
        if not isinstance(packet, Acknowledgement):
            super().check_send(to, packet)
            return
        is_true = packet.view == self.current and all(map(le, packet.time, self.time))
        sentence = "{} sends {}, but has delivered {} in {}"
        require("Cbcast!Acknowledge", is_true, sentence, self.who, packet, self.time, self.where)
        self.is_timed = False
        if packet.time == self.time:
            self.unaware.difference_update(to)

    def check_install(self, view: View) -> None:
        super().check_install(view)
        self.time, self.unaware = (0,) * len(view.members), set()

    def check_variables(self) -> None:
        super().check_variables()
        sentence = "the vector of {} does not count its deliveries in {}"
        require_equal(self.action, tuple(self.after["time"]), self.time, sentence, self.who, self.where)

    def check_nothing_is_due_in_the_view(self) -> None:
        super().check_nothing_is_due_in_the_view()
        sentence = "{} has not acknowledged its deliveries {} to {}, and has no timer to do so"
        require("Cbcast!Acknowledge", not self.unaware, sentence, self.who, self.time, self.unaware)
