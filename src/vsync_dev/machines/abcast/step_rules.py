"""The rules for the steps of a member with ABCAST: proposals, numbers, releases, and the order of deliveries.

Spec: Abcast.
"""

from __future__ import annotations

from collections import defaultdict
from typing import Any

from msgspec.structs import replace

from vsync.effects import Send
from vsync.messages import Message, NumberGiven, NumberNoted, NumberProposed, Packet, Released
from vsync.types import Address, MessageId
from vsync_dev.machines.cbcast_lists.step_rules import ListRules
from vsync_dev.machines.flush.step_rules import Request, Shared
from vsync_dev.machines.multicast.list_guarantees import ORDERED


def with_number(m: Message, number: int) -> Message:
    return replace(m, stamp=replace(m.stamp, number=number))


class OrderRules(ListRules):
    """Checks the steps of a member with CBCAST and ABCAST. A number may be any that is large enough."""

    def __init__(self, who: Address, machine: Any, shared: Shared) -> None:
        super().__init__(who, machine, shared)
        self.floor = 0  # the greatest clock or number that it has seen
        self.proposals: dict[MessageId, dict[Address, int]] = {}
        self.noted: defaultdict[MessageId, set[Address]] = defaultdict(set)
        self.released: set[MessageId] = set()

    def receive(self, q: Address, packet: Packet) -> None:
        if isinstance(packet, NumberGiven):
            self.floor = max(self.floor, packet.number)
            if packet.id in self.held:
                self.held[packet.id] = with_number(self.held[packet.id], packet.number)
        elif not isinstance(packet, NumberProposed | NumberNoted | Released):
            super().receive(q, packet)
        elif packet.view != self.current:
            return
        elif isinstance(packet, NumberProposed):
            self.proposals.setdefault(packet.id, {})[q] = packet.number
        elif isinstance(packet, NumberNoted):
            self.noted[packet.id].add(q)
        else:
            self.released.add(packet.id)

    # -- The order ------------------------------------------------------------------------------

    def abcasts(self) -> list[Message]:
        return [m for m in self.held.values() if m.stamp.kind in ORDERED and self.is_present(m)]

    def number(self, m: Message) -> int:
        """The number of a held message, from its own stamp or from a message that names it; 0 if it is unknown."""
        if m.stamp.number:
            return m.stamp.number
        for later in self.held.values():
            for x in later.stamp.after:
                if x.number and x.id == m.id:
                    self.reach("a number is known only from a later message")
                    return x.number
        return 0

    def place(self, m: Message, number: int, clock: int) -> tuple[bool, int, int, int]:
        """Messages with a number come first, then the others by ``clock``. The older sender wins a tie."""
        return not number, number or clock, self.members.index(m.id.sender), m.id.number

    def next_by_number(self) -> Message | None:
        """The first of the queue, in which a message without a number stands at this member's proposal."""

        def own_place(m: Message) -> tuple[bool, int, int, int]:
            return self.place(m, self.number(m) or self.proposals.get(m.id, {}).get(self.who, 0), 0)

        m = min(filter(self.awaits, self.abcasts()), key=own_place, default=None)
        if m is None or not m.stamp.number or not self.has_causes(m):
            return None
        return m if m.stamp.kind == "abcast" or m.id in self.released else None

    def next_of_rest(self) -> Message | None:
        """The first ABCAST of a complete view or epoch whose causes were not lost."""
        rest = [m for m in self.abcasts() if self.awaits(m) and self.has_causes(m)]
        self.reach("the rest has messages with and without a number", len({not self.number(m) for m in rest}) > 1)
        return min(rest, key=lambda m: self.place(m, self.number(m), m.stamp.clock), default=None)

    def is_complete(self) -> bool:
        """Whether all remaining members have the same messages of the epoch."""
        return bool(self.current) and self.is_flushed()

    def next_in_order(self) -> Message | None:
        if not self.is_frozen:
            return self.next_by_number()
        return self.next_of_rest() if self.is_complete() and not super().has_more_to_deliver() else None

    def has_more_to_deliver(self) -> bool:
        return super().has_more_to_deliver() or self.next_in_order() is not None

    def check_delivery(self, m: Message) -> None:
        if m.stamp.kind not in ORDERED:
            super().check_delivery(m)
            return
        due = self.next_in_order()
        self.require_equal("the next ABCAST to deliver", m, due and with_number(due, self.number(due)))
        self.count_delivery(m)

    def count_delivery(self, m: Message) -> None:
        super().count_delivery(m)
        self.floor = max(self.floor, m.stamp.clock, m.stamp.number)

    # -- The three phases -----------------------------------------------------------------------

    def unordered(self) -> list[Message]:
        """This member's own ABCASTs that have no number yet."""
        return [m for m in self.abcasts() if m.id.sender == self.who and not m.stamp.number]

    def may_follow(self, kind: str, to: frozenset[Address]) -> bool:
        if (
            kind == "cbcast"
            and self.who in to
            and any(m.id.sender == self.who for m in filter(self.awaits, self.abcasts()))
        ):
            return False
        return all(to <= m.to for m in self.unordered())

    def check_multicast(self, m: Message, request: Request) -> None:
        super().check_multicast(m, request)
        is_ordered = request.kind in ORDERED
        self.require(m.stamp.clock >= self.floor + is_ordered, "a message's clock is ahead of all that its sender saw")
        self.floor = m.stamp.clock
        if is_ordered and self.who in m.to:
            self.proposals[m.id] = {self.who: m.stamp.clock}

    def due_for(self, m: Message) -> type[Packet] | None:
        """The kind of packet that this member must send next about an ABCAST of the epoch, unless it is frozen."""
        proposers = self.proposals.get(m.id, {})
        is_to_release = m.stamp.kind == "uniform" and m.stamp.number and m.id not in self.released
        if m.id.sender != self.who:
            if not self.awaits(m):
                return None
            if is_to_release and self.who not in self.noted[m.id] and self.has_causes(m):
                return NumberNoted
            return None if self.who in proposers or self.number(m) else NumberProposed
        if not m.stamp.number:
            is_oldest = all(m.id <= x.id for x in self.unordered())
            return NumberGiven if is_oldest and m.to <= proposers.keys() else None
        has_causes = self.who not in m.to or self.has_causes(m)
        return Released if is_to_release and has_causes and self.noted[m.id] >= m.to - {self.who} else None

    def check_send(self, send: Send) -> None:
        packet = send.packet
        if not isinstance(packet, NumberProposed | NumberGiven | NumberNoted | Released):
            super().check_send(send)
            return
        self.require(not self.is_frozen, "a member adds nothing to what its Flush or Close has told")
        self.require(packet.id in {m.id for m in self.abcasts()}, "only ABCASTs of the epoch get a number")
        m = self.held[packet.id]
        self.require_equal(f"the packet that is due for {m.id}", type(packet), self.due_for(m))
        to = m.to if m.id.sender == self.who else {m.id.sender}
        self.require_sent(send, to, replace(packet, view=self.current))
        if isinstance(packet, NumberProposed):
            self.require(packet.number > self.floor, "a proposal is greater than all numbers that the member has seen")
            self.require(packet.number >= m.stamp.clock, "a proposal is no less than the message's clock")
            self.floor = self.proposals.setdefault(m.id, {})[self.who] = packet.number
        elif isinstance(packet, NumberGiven):
            least = max([self.floor, *self.proposals.get(m.id, {}).values()])
            self.require(packet.number >= least, "a number is no less than any proposal, or than its sender's clock")
            self.floor, self.held[m.id] = packet.number, with_number(m, packet.number)
        elif isinstance(packet, NumberNoted):
            self.noted[m.id].add(self.who)
        else:
            self.released.add(m.id)

    # -- After each input -----------------------------------------------------------------------

    def drop(self, id: MessageId) -> None:
        super().drop(id)
        self.proposals.pop(id, None)
        self.noted.pop(id, None)
        self.released.discard(id)

    def begin_epoch(self, epoch: int) -> None:
        super().begin_epoch(epoch)
        self.proposals, self.noted, self.released = {}, defaultdict(set), set()

    def check_variables(self) -> None:
        super().check_variables()
        self.require(self.machine.clock >= self.floor, "its clock is no less than any number that it has seen")
        self.require_equal("proposals", self.machine.proposals, self.proposals)
        if self.machine.noted or self.noted:
            self.require_equal("noted", self.machine.noted, {(id, q) for id, each in self.noted.items() for q in each})
        self.require_equal("released", self.machine.released, self.released)

    def check_nothing_is_due(self) -> None:
        super().check_nothing_is_due()
        if not self.is_frozen:
            self.require(not any(map(self.due_for, self.abcasts())), "each phase of an ABCAST follows at once")
