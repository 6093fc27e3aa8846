"""Mutants of GBCAST.

Spec: the planted bugs of Gbcast.
Paper: Birman and Joseph 1987, section 3.1.
"""

from __future__ import annotations

from typing import Any

from msgspec.structs import replace

from vsync.effects import Deliver, ProcessEffect
from vsync.messages import Close, Message, Packet
from vsync.protocols.gbcast import GbcastMachine
from vsync.sim.mutants.planting import Planting, mutant
from vsync.types import Address, MessageId


@mutant("Gbcast", "ordering", "GBCASTOrder")
def ends_an_epoch_early(plant: Planting) -> None:
    """A site ends an epoch once it has closed it, before the messages of the others are complete."""
    plant.setattr(GbcastMachine, "all_settled", lambda self: self.closing)


@mutant("Gbcast", "", "GBCASTOrder")
def closes_with_gbcasts_only(plant: Planting) -> None:
    """The message that closes an epoch lists only GBCASTs, not the other messages that the site holds."""
    send = GbcastMachine.send

    def send_less(self: GbcastMachine, to: tuple[Address, ...], packet: Packet) -> list[ProcessEffect]:
        if isinstance(packet, Close):
            gbcasts = tuple(m for m in packet.messages if m.stamp.kind == "gbcast")
            packet = replace(packet, messages=gbcasts)
        return send(self, to, packet)

    plant.setattr(GbcastMachine, "send", send_less)


@mutant("Gbcast", "", "WeakTotalOrder")
def gbcasts_in_any_order(plant: Planting) -> None:
    """Each site delivers its own GBCASTs of an epoch first."""
    gbcasts = GbcastMachine.gbcasts

    def broken(self: GbcastMachine) -> list[Message]:
        return sorted(gbcasts(self), key=lambda m: m.id.sender != self.who)

    plant.setattr(GbcastMachine, "gbcasts", broken)


@mutant("Gbcast", "ordering", "GBCASTOrder")
def delivers_a_gbcast_at_once(plant: Planting) -> None:
    """The sender delivers its GBCAST at once, before earlier multicasts of others."""
    begin_alone = GbcastMachine.begin_alone

    def broken(self: GbcastMachine, n: int, to: frozenset[Address], payload: Any) -> list[ProcessEffect]:
        begun = begin_alone(self, n, to, payload)
        if self.who not in to:
            return begun
        m = self.received[MessageId(self.who, n)]
        self.store(replace(m, to=m.to - {self.who}))
        return [begun[0], Deliver(message=m), *begun[1:]]

    plant.setattr(GbcastMachine, "begin_alone", broken)


@mutant("Gbcast", "ordering", "Settling")
def never_settles_an_epoch(plant: Planting) -> None:
    """A site does not announce that it has all messages of the epoch."""
    plant.setattr(GbcastMachine, "may_settle", lambda self: False)
