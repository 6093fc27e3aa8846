"""The rules for the steps of a member that multicasts to lists: contexts, piggybacking and stability.

Spec: CbcastLists.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from typing import Any

from vsync.effects import Deliver, ProcessEffect, Send
from vsync.messages import Data, Delivered, Message, Packet, Predecessor, Stability
from vsync.types import Address, MessageId, View
from vsync_dev.machines.flush.step_rules import FlushRules, Request, Shared, by_id


class ListRules(FlushRules):
    """Checks the steps of a member with CBCAST to lists."""

    def __init__(self, who: Address, machine: Any, shared: Shared) -> None:
        super().__init__(who, machine, shared)
        self.epoch = 0
        self.is_closing = False
        # (q, sender): the last message of the sender that q is known to have delivered. q may be this member.
        self.heard: defaultdict[tuple[Address, Address], int] = defaultdict(int)
        self.is_heard_to_compare = False  # whether the input may have changed it; the comparison takes long
        self.unreported: set[Address] = set()  # the senders of the deliveries that it has not acknowledged
        self.context: dict[MessageId, frozenset[Address]] = {}  # where its next multicast must wait for which message
        self.numbers: dict[MessageId, int] = {}  # the ABCAST numbers that it has learnt for those messages
        self.lent: set[tuple[MessageId, Address]] = set()  # in a large view: whom it must tell that a copy is stable

    @property
    def is_large(self) -> bool:
        return len(self.members) > self.shared.limits.few

    @property
    def is_frozen(self) -> bool:
        return self.is_closing or self.is_blocked

    def is_present(self, m: Message) -> bool:
        return m.view == self.current and m.stamp.epoch == self.epoch

    def destinations(self, m: Message) -> Collection[Address]:
        return m.to

    # -- Delivery -------------------------------------------------------------------------------

    def awaits(self, m: Message) -> bool:
        """Whether the message is for this member, which has not got past it among its sender's messages."""
        return self.who in m.to and self.heard[self.who, m.id.sender] < m.id.number

    def has_causes(self, m: Message) -> bool:
        return all(x.id in self.delivered for x in m.stamp.after if self.who in x.to)

    def may_deliver(self, m: Message) -> bool:
        if m.stamp.kind != "cbcast" or not self.awaits(m) or not self.is_present(m):
            return False
        has_causes = self.has_causes(m)
        self.reach("a message waits for a cause", not has_causes)
        return has_causes

    def count_delivery(self, m: Message) -> None:
        """From now on, m and its causes are causes of this member's multicasts. At m's destinations, m covers them."""
        super().count_delivery(m)
        self.heard[self.who, m.id.sender] = m.id.number
        self.unreported.add(m.id.sender)
        for x in m.stamp.after:
            self.depend_on(x.id, x.to - m.to, x.number)
        self.depend_on(m.id, m.to - {self.who}, m.stamp.number)

    def depend_on(self, id: MessageId, to: frozenset[Address], number: int) -> None:
        to &= self.context.pop(id, to)
        number = max(number, self.numbers.pop(id, 0))
        if to and id in self.held:
            self.context[id], self.numbers[id] = to, number

    def predecessors(self) -> frozenset[Predecessor]:
        return frozenset(Predecessor(id=id, to=to, number=self.numbers[id]) for id, to in self.context.items())

    # -- Multicasts -----------------------------------------------------------------------------

    def members_among(self, request: Request) -> frozenset[Address]:
        return frozenset(q for q in self.members if request.to is None or q in request.to)

    def may_begin_next(self) -> bool:
        if not self.waiting or self.is_frozen:
            return False
        limits = self.shared.limits
        own = [len(str(m.payload)) for m in self.held.values() if m.id.sender == self.who]
        if len(own) >= limits.unstable_max or sum(own) >= limits.unstable_bytes_max:
            self.reach("a multicast waits until earlier ones are stable")
            return False
        return self.may_follow(self.waiting[0].kind, self.members_among(self.waiting[0]))

    def may_follow(self, kind: str, to: frozenset[Address]) -> bool:
        """Whether this member's earlier multicasts allow one of this kind to these members."""
        return True

    def check_multicast(self, m: Message, request: Request) -> None:
        stamp, to = m.stamp, self.members_among(request)
        actual = (m.id, m.view, m.payload, m.to, stamp.kind, stamp.epoch, stamp.number)
        asked = (MessageId(self.who, self.sent), self.current, request.payload, to, request.kind, self.epoch, 0)
        self.require_equal("the new message", actual, asked)
        self.require_equal("the set of predecessors", stamp.after, self.predecessors())
        self.expect_packets(m)

    def expect_packets(self, m: Message) -> None:
        """Say how a new message must be sent."""
        unstable = by_id(x for x in self.held.values() if x.view == self.current and not self.is_stable(x))
        covering = [m.to <= x.to for x in unstable]
        carried = () if all(covering) else unstable
        self.reach("only some unstable messages cover a new list", carried and any(covering))
        if m.stamp.kind == "cbcast" and self.who in m.to:
            self.expected.append(Deliver(message=m))
        self.expected.append(self.send_to(m.to, Data(view=self.current, message=m, carried=carried)))
        self.held[m.id] = m
        for id, to in [*self.context.items()]:
            self.depend_on(id, to - m.to, 0)
        self.depend_on(m.id, m.to, 0)
        if self.is_large:
            for q in m.to - {self.who}:
                self.lent.add((m.id, q))
                self.lent.update((x.id, q) for x in carried if q not in x.to and q != x.id.sender)

    # -- Stability ------------------------------------------------------------------------------

    def receive(self, q: Address, packet: Packet) -> None:
        if not isinstance(packet, Delivered | Stability):
            super().receive(q, packet)
            return
        self.is_heard_to_compare = True
        if packet.view < self.current:
            return
        if isinstance(packet, Delivered):
            self.reach("an acknowledgement of a later view arrives", packet.view > self.current)
            for sender, number in packet.time:
                self.hear(q, sender, number)
        else:
            self.hear(q, self.who, packet.number)
            for id in filter(self.held.__contains__, packet.stable):
                self.reach("a piggybacked copy is recalled", id.sender != q)
                for destination in self.held[id].to - {self.who}:
                    self.hear(destination, id.sender, id.number)

    def hear(self, q: Address, sender: Address, number: int) -> None:
        self.heard[q, sender] = max(self.heard[q, sender], number)

    def is_stable(self, m: Message) -> bool:
        heard, sender, number = self.heard, m.id.sender, m.id.number
        for q in m.to:
            if heard[q, sender] < number:
                return False
        return m.view == self.current

    def is_needed(self, m: Message) -> bool:
        """Whether a stable message must stay, since it may be the only source of the number of one that it names."""
        for x in m.stamp.after:
            if (named := self.held.get(x.id)) is None:
                continue
            if self.awaits(named):
                self.reach("a stable message names one that is not delivered")
                return True
            if x.number and not named.stamp.number and not self.is_stable(named):
                self.reach("a stable message alone has the number of another")
                return True
        return False

    def forget(self) -> None:
        for m in [m for m in self.held.values() if self.is_stable(m) and not self.is_needed(m)]:
            self.drop(m.id)

    def drop(self, id: MessageId) -> None:
        del self.held[id]
        self.context.pop(id, None)
        self.numbers.pop(id, None)

    def last_deliveries(self) -> dict[Address, int]:
        return {q: self.heard[self.who, q] for q in self.members if self.heard[self.who, q]}

    def acknowledgements(self) -> list[Send]:
        if self.is_blocked:
            return []
        if not self.is_large:
            packet = Delivered(view=self.current, time=tuple(sorted(self.last_deliveries().items())))
            return [self.send_to(self.members, packet)] if self.unreported else []
        news: dict[Address, list[MessageId]] = {q: [] for q in self.unreported - {self.who}}
        for id, q in self.lent:
            if id not in self.held:
                news.setdefault(q, []).append(id)
        return [
            self.send_to((q,), Stability(view=self.current, number=self.heard[self.who, q], stable=tuple(sorted(ids))))
            for q, ids in sorted(news.items())
        ]

    def record(self, effect: ProcessEffect) -> None:
        super().record(effect)
        if isinstance(effect, Send) and isinstance(effect.packet, Delivered):
            self.unreported.clear()
        elif isinstance(effect, Send) and isinstance(effect.packet, Stability):
            self.unreported.discard(effect.to[0])
            self.lent -= {(id, effect.to[0]) for id in effect.packet.stable}

    # -- Views and epochs -----------------------------------------------------------------------

    def check_view(self, view: View) -> None:
        self.note_lost_causes()
        super().check_view(view)
        self.is_heard_to_compare = True
        self.begin_epoch(0)

    def note_lost_causes(self) -> None:
        is_lost = any(self.awaits(m) and self.is_present(m) and not self.has_causes(m) for m in self.held.values())
        self.reach("a message is dropped because its cause is lost", is_lost)

    def begin_epoch(self, epoch: int) -> None:
        self.epoch, self.is_closing = epoch, False
        self.unreported, self.context, self.numbers, self.lent = set(), {}, {}, set()

    def check_variables(self) -> None:
        super().check_variables()
        machine = self.machine
        self.require_equal("time", machine.time, self.last_deliveries())
        self.require_equal("context", machine.context, self.predecessors())
        if self.is_heard_to_compare:
            self.is_heard_to_compare = False
            pairs = [(q, sender) for q in self.members if q != self.who for sender in self.members]
            heard = {(q, sender): machine.heard.get(q, {}).get(sender, 0) for q, sender in pairs}
            self.require_equal("heard", heard, {pair: self.heard[pair] for pair in pairs})
        if machine.lent or self.lent:
            self.require_equal("lent", {(id, q) for q, ids in machine.lent.items() for id in ids}, self.lent)

    def check_end(self, owed: Collection[Message]) -> None:
        super().check_end(owed)
        kept = ("received", "context", "lent", "proposals", "noted", "released", "awaited", "closes", "settles")
        for name in kept:
            self.require(not getattr(self.machine, name, ()), f"nothing is left in {name} at the end")
        named = set(self.machine.heard).union(*self.machine.heard.values())
        self.require(named <= set(self.members), "members that have gone are forgotten")
