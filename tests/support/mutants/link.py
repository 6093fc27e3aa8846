"""Mutants of the links between sites; several are bugs of real systems.

Spec: the planted bugs of Link.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from types import SimpleNamespace
from typing import Any

from msgspec.structs import replace

import vsync.wire.link_format
from vsync.effects import LinkEffect, ResumeSending, SendDatagram
from vsync.protocols.link import LinkMachine, Links, links
from vsync.sim.mutants.planting import Planting, mutant
from vsync.site.linked_site import LinkedSite
from vsync.types import Address
from vsync.wire.link_format import LinkPacket


@mutant("Link", "link", "DeliveryIntegrity")
def takes_what_was_for_another(plant: Planting) -> None:
    """Datagrams for an earlier incarnation are accepted (JGroups, pull request 515)."""
    plant.setattr(links, "meant", lambda who, packet: packet.to.site == who.site)


@mutant("Link", "link", "OldIncarnationInv")
def listens_to_the_old(plant: Planting) -> None:
    """Datagrams from an earlier incarnation are accepted although a newer one is known."""
    plant.setattr(links, "fresh", lambda oldest, packet: True)


@mutant("Link", "link", "NoDuplication")
def forgets_that_it_forgot(plant: Planting) -> None:
    """A closed link leaves no record, so its old datagrams are accepted again (Akka, pull request 23617)."""

    def forget_end(self: Links, q: Address) -> list[LinkEffect]:
        self._drop(q.site)
        return []

    plant.setattr(Links, "forget_end", forget_end)


@mutant("Link", "link", "SequenceInv")
def acknowledges_the_highest(plant: Planting) -> None:
    """The highest received number is acknowledged despite gaps (Lidgren, issue 62)."""
    datagram = LinkMachine._datagram

    def highest(self: LinkMachine, number: int) -> SendDatagram:
        taken, self.taken = self.taken, max((self.taken, *self.early))
        try:
            return datagram(self, number)
        finally:
            self.taken = taken

    plant.setattr(LinkMachine, "_datagram", highest)


@mutant("Link", "link", "Settling")
def acknowledges_news_only(plant: Planting) -> None:
    """A duplicate fragment is not acknowledged again (nim-eth, pull request 462)."""
    receive = LinkMachine.receive

    def news_only(self: LinkMachine, q: Address, packet: LinkPacket) -> list[LinkEffect]:
        owing, taken = self.owing, self.taken
        effects = receive(self, q, packet)
        if packet.number <= taken:
            self.owing = owing
        return effects

    plant.setattr(LinkMachine, "receive", news_only)


@mutant("Link", "link", "DeliveryProp")
def loses_the_timer(plant: Planting) -> None:
    """After a partial acknowledgement, the timer is not set again (quicly, pull request 112)."""
    advanced = LinkMachine._on_new_acknowledgement

    def forgetful(self: LinkMachine) -> list[LinkEffect]:
        effects = advanced(self)
        self.deadlines.pop("retransmit", None)
        return effects

    plant.setattr(LinkMachine, "_on_new_acknowledgement", forgetful)


@mutant("Link", "link", "DeliveryProp")
def never_sends_again(plant: Planting) -> None:
    """There is no retransmission timer."""
    set_timer = LinkMachine._set_timer
    plant.setattr(LinkMachine, "_set_timer", lambda self, kind: set_timer(self, kind) if kind == "acknowledge" else [])


@mutant("Link", "link", "DeliveryIntegrity")
def mixes_fragments(plant: Planting) -> None:
    """Fragments are reassembled in the order of arrival (RFC 4963; lcm, pull request 342)."""
    receive = LinkMachine.receive

    def hasty(self: LinkMachine, q: Address, packet: LinkPacket) -> list[LinkEffect]:
        if packet.number > self.taken:
            packet = replace(packet, number=self.taken + 1)
        return receive(self, q, packet)

    plant.setattr(LinkMachine, "receive", hasty)


@mutant("Link", "link", "NoDuplication")
def numbers_go_round(plant: Planting) -> None:
    """Sequence numbers wrap around after one more than the window."""
    receive = LinkMachine.receive

    def round_and_round(self: LinkMachine, q: Address, packet: LinkPacket) -> list[LinkEffect]:
        around = self.window + 1
        places = (
            n for n in range(self.taken + 1, self.taken + self.window + 1) if n % around == packet.number % around
        )
        number = next(places, packet.number) if packet.fragment else 0
        return receive(self, q, replace(packet, number=number))

    plant.setattr(LinkMachine, "receive", round_and_round)


@mutant("Link", "link", "BoundedMemoryInv")
def is_never_full(plant: Planting) -> None:
    """There is no backpressure."""
    plant.setattr(LinkMachine, "may_send", lambda self: True)


@mutant("Link", "link", "BoundedInv")
def ignores_the_window(plant: Planting) -> None:
    """The whole queue is sent at once, beyond the window."""
    plant.setattr(LinkMachine, "may_transmit", lambda self: self.sent - self.acknowledged < len(self.queue))


@mutant("Link", "link", "RoomProp")
def never_resumes(plant: Planting) -> None:
    """A sender that had to wait is not told when there is room again."""
    received = LinkMachine.packet_received

    def silent(self: LinkMachine, packet: LinkPacket, now_ms: int) -> list[LinkEffect]:
        return [effect for effect in received(self, packet, now_ms) if not isinstance(effect, ResumeSending)]

    plant.setattr(LinkMachine, "packet_received", silent)


@mutant("Link", "link", "DeliveryIntegrity")
def takes_the_damaged(plant: Planting) -> None:
    """The CRC is not checked."""
    plant.setattr(vsync.wire.link_format, "zlib", SimpleNamespace(crc32=lambda data, start=0: 0))


@mutant("Link", "link", "PrefixInv")
def delivers_as_it_comes(plant: Planting) -> None:
    """A missing fragment is skipped as soon as a later one arrives."""
    receive = LinkMachine.receive

    def impatient(self: LinkMachine, q: Address, packet: LinkPacket) -> list[LinkEffect]:
        effects = receive(self, q, packet)
        if self.early:
            self.taken = min(self.early) - 1
        return effects

    plant.setattr(LinkMachine, "receive", impatient)


@mutant("Link", "link", "BoundedInv")
def keeps_old_links(plant: Planting) -> None:
    """The link with an old incarnation is kept beside the link with the new one."""
    plant.setattr(Links, "_drop", lambda self, site: [])


@mutant("Link", "", "Settling")
def never_forgets_an_end(plant: Planting) -> None:
    """A link is kept although a view has excluded its other end."""
    plant.setattr(LinkedSite, "_forget", lambda self, view, now_ms, out: None)


@mutant("Link", "", "Settling")
def overtakes_what_waits(plant: Planting) -> None:
    """A packet for a full link goes to the front of the queue instead of its end."""

    def send(self: LinkedSite, to: Address, data: bytes, *, about_views: bool) -> None:
        self.waiting.setdefault(to, deque()).appendleft((data, about_views))

    plant.setattr(LinkedSite, "_enqueue", send)


@mutant("Link", "", "Settling")
def hands_out_twice(plant: Planting) -> None:
    """Each packet that a link delivers is handed to the site twice."""
    linked = LinkedSite._linked

    def twice(self: LinkedSite, effects: Iterable[LinkEffect], now_ms: int) -> list[Any]:
        return linked(self, [each for effect in effects for each in (effect, effect)], now_ms)

    plant.setattr(LinkedSite, "_linked", twice)
