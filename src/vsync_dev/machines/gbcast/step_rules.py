"""The rules for the steps of a member with GBCAST: closing, settling and ending an epoch.

Spec: Gbcast.
"""

from __future__ import annotations

from collections import defaultdict
from typing import Any

from vsync.effects import BeginEpoch, Deliver, ProcessEffect, Send
from vsync.messages import AllSettled, Close, Handover, Message, Packet, Settled, Taken
from vsync.types import Address
from vsync_dev.machines.abcast.step_rules import OrderRules
from vsync_dev.machines.flush.step_rules import Shared, by_id


class EpochRules(OrderRules):
    """Checks the steps of a member with all kinds of multicast."""

    def __init__(self, who: Address, machine: Any, shared: Shared) -> None:
        super().__init__(who, machine, shared)
        self.closes: defaultdict[tuple[int, int], set[Address]] = defaultdict(set)  # by view and epoch: who has closed
        self.settles: defaultdict[tuple[int, int], set[Address]] = defaultdict(set)
        self.reached: set[Address] = set()  # the destinations of its multicasts in this epoch
        self.awaited: set[Address] = set()  # who has yet to acknowledge its handover
        self.is_kept_open = False

    @property
    def now(self) -> tuple[int, int]:
        return self.current, self.epoch

    # -- Inputs ---------------------------------------------------------------------------------

    def keep_epoch_open(self, wanted: bool) -> None:
        self.is_kept_open = wanted

    def allow_close(self) -> None:
        self.is_kept_open = False

    def receive(self, q: Address, packet: Packet) -> None:
        if not isinstance(packet, Close | Handover | Taken | Settled | AllSettled):
            super().receive(q, packet)
            return
        then = packet.view, packet.epoch
        self.reach("a packet of a later epoch arrives", then > self.now)
        self.reach(
            "a packet of an earlier epoch of a later view arrives", then > self.now and packet.epoch < self.epoch
        )
        if isinstance(packet, Close | Handover):
            self.hold(m for m in packet.messages if (m.view, m.stamp.epoch) >= self.now)
            self.closes[then].add(q)
            if isinstance(packet, Handover):
                self.expected.append(self.send_to((q,), Taken(view=packet.view, epoch=packet.epoch)))
        elif isinstance(packet, Settled):
            self.settles[then].add(q)
        elif then == self.now and isinstance(packet, Taken):
            self.awaited.discard(q)
        elif then == self.now:
            self.settles[then].update(self.members)

    # -- Closing and settling -------------------------------------------------------------------

    def may_follow(self, kind: str, to: frozenset[Address]) -> bool:
        return kind == "gbcast" or super().may_follow(kind, to)

    def expect_packets(self, m: Message) -> None:
        if m.stamp.kind == "gbcast":
            self.held[m.id] = m
            self.expected.append(self.closing(set(self.members)))
        else:
            self.reached |= m.to
            super().expect_packets(m)

    def closing(self, to: set[Address]) -> Send:
        """Close the epoch, and return the packet that must tell these members."""
        self.is_closing = True
        self.closes[self.now].add(self.who)
        messages = by_id(m for m in self.held.values() if m.view == self.current)
        if not self.is_large:
            return self.send_to(to, Close(view=self.current, epoch=self.epoch, messages=messages))
        self.awaited = to - {self.who}
        return self.send_to(to, Handover(view=self.current, epoch=self.epoch, messages=messages))

    def may_close(self) -> bool:
        if not self.closes[self.now] or self.is_frozen:
            return False
        self.reach("an epoch is kept open", self.is_kept_open)
        return not self.is_kept_open and not self.may_begin_next()

    def may_settle(self) -> bool:
        if not self.is_closing or self.is_blocked or self.who in self.settles[self.now]:
            return False
        return not self.awaited if self.is_large else self.closes[self.now].issuperset(self.members)

    def check_send(self, send: Send) -> None:
        if isinstance(send.packet, Close | Handover):
            self.require(self.may_close(), "a member joins in closing an epoch after its waiting multicasts")
            contacts = self.reached | {id.sender for id in self.proposals}
            to = contacts.union(send.to).intersection(self.members) if self.is_large else set(self.members)
            self.require_equal("the packet that closes the epoch", send, self.closing(to))
        elif isinstance(send.packet, Settled):
            self.require(self.may_settle(), "a member settles once, when all have answered")
            listeners = self.members[:1] if self.is_large else self.members
            self.require_sent(send, listeners, Settled(view=self.current, epoch=self.epoch))
            self.settles[self.now].add(self.who)
        else:
            super().check_send(send)

    # -- Ending ---------------------------------------------------------------------------------

    def have_all_settled(self) -> bool:
        return bool(self.current) and self.settles[self.now].issuperset(self.members)

    def is_complete(self) -> bool:
        return self.have_all_settled() or super().is_complete()

    def gbcasts(self) -> list[Message]:
        held = [m for m in self.held.values() if m.stamp.kind == "gbcast" and self.is_present(m)]
        return sorted(held, key=lambda m: self.members.index(m.id.sender))

    def must_end(self) -> bool:
        """Whether the epoch ends as soon as its other messages are delivered."""
        if not self.is_complete():
            return False
        has_next_begun = any(m.view == self.current and m.stamp.epoch > self.epoch for m in self.held.values())
        self.reach("a message of the next epoch is held at the end", has_next_begun)
        return self.have_all_settled() or has_next_begun or bool(self.gbcasts())

    def has_more_to_deliver(self) -> bool:
        return super().has_more_to_deliver() or self.must_end()

    def check_effect(self, effect: ProcessEffect) -> None:
        match effect:
            case Deliver(message=Message(stamp=stamp)) if stamp.kind == "gbcast":
                self.check_ending(effect)
            case Send(packet=AllSettled()) | BeginEpoch():
                self.check_ending(effect)
            case _:
                super().check_effect(effect)

    def check_ending(self, first: ProcessEffect) -> None:
        """Check the first effect of the end of an epoch, and say which others must follow."""
        self.require(self.must_end(), "an epoch ends when all have settled, or with a flush if it had a GBCAST")
        self.require(not super().has_more_to_deliver(), "the other messages of an epoch come before its GBCASTs")
        self.note_lost_causes()
        self.reach("a flush ends an epoch", not self.have_all_settled())
        self.reach("an epoch has several GBCASTs", len(self.gbcasts()) > 1)
        if self.is_large and self.who == self.members[0] and self.have_all_settled():
            self.expected.append(self.send_to(self.members, AllSettled(view=self.current, epoch=self.epoch)))
        self.expected += [Deliver(message=m) for m in self.gbcasts() if self.who in m.to]
        self.expected.append(BeginEpoch(epoch=self.epoch + 1))
        self.require_equal("the first effect of the end of the epoch", first, self.expected.popleft())
        self.record(first)

    def record(self, effect: ProcessEffect) -> None:
        floor = self.floor
        super().record(effect)
        if (
            isinstance(effect, Deliver)
            and isinstance(effect.message, Message)
            and effect.message.stamp.kind == "gbcast"
        ):
            self.floor = floor  # the order of ABCASTs begins again with each epoch, so a GBCAST need not move the clock
        elif isinstance(effect, BeginEpoch):
            self.held = {id: m for id, m in self.held.items() if not self.is_present(m)}
            self.begin_epoch(effect.epoch)

    def begin_epoch(self, epoch: int) -> None:
        super().begin_epoch(epoch)
        self.reached, self.awaited = set(), set()
        for marks in (self.closes, self.settles):
            for then in [then for then in marks if then < self.now]:
                del marks[then]

    # -- After each input -----------------------------------------------------------------------

    def check_variables(self) -> None:
        super().check_variables()
        self.require_equal("awaited", self.machine.awaited, self.awaited)
        for name, marks in (("closes", self.closes), ("settles", self.settles)):
            expected = {(q, *then) for then, each in marks.items() for q in each}
            self.require_equal(name, getattr(self.machine, name), expected)

    def check_nothing_is_due(self) -> None:
        super().check_nothing_is_due()
        self.require(not self.may_close(), "a member joins in closing an epoch as soon as it may")
        self.require(not self.may_settle(), "a member settles as soon as all have answered")
