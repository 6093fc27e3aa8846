"""Mutants of CBCAST to destination lists.

Spec: the planted bugs of CbcastLists.
Paper: Birman and Joseph 1987, section 3.1.
"""

from __future__ import annotations

from collections.abc import Iterable

from vsync.effects import CompleteFlush, Deliver, ProcessEffect
from vsync.messages import Message
from vsync.protocols.abcast import AbcastMachine
from vsync.protocols.cbcast_lists import CbcastListsMachine
from vsync.sim.mutants.planting import Planting, mutant
from vsync.site.indexed_multicast import IndexedMulticast
from vsync.types import Address


@mutant("CbcastLists", "lists", "Causal")
def waits_for_no_predecessor(plant: Planting) -> None:
    """A message is delivered on arrival, without waiting for its predecessors."""

    def deliverable(self: CbcastListsMachine, m: Message) -> bool:
        return self.who in m.to and not self.has_delivered(m.id)

    plant.setattr(CbcastListsMachine, "deliverable", deliverable)


@mutant("CbcastLists", "ordering", "FlushIsSafe")
def flush_returns_unsafe(plant: Planting) -> None:
    """The primitive flush does not wait for multicasts to lists."""

    def complete(self: CbcastListsMachine) -> list[ProcessEffect]:
        tickets = [ticket for ticket, _ in self.flush_tickets]
        self.flush_tickets.clear()
        return [CompleteFlush(ticket=ticket) for ticket in tickets]

    plant.setattr(CbcastListsMachine, "complete_flushes", complete)


@mutant("CbcastLists", "ordering", "Causal")
def overtakes_abcasts(plant: Planting) -> None:
    """A CBCAST does not wait for the ABCASTs that may have caused it."""
    deliverable = CbcastListsMachine.deliverable

    def broken(self: CbcastListsMachine, m: Message) -> bool:
        if m.stamp.kind != "cbcast":
            return deliverable(self, m)
        ordered = {x.id for x in self.received.values() if x.stamp.kind in ("abcast", "uniform")}
        waits = (x for x in m.stamp.after if self.who in x.to and x.id not in ordered)
        return self.who in m.to and not self.has_delivered(m.id) and all(self.has_delivered(x.id) for x in waits)

    plant.setattr(CbcastListsMachine, "deliverable", broken)


@mutant("CbcastLists", "ordering", "Causal")
def ignores_epochs(plant: Planting) -> None:
    """A message of the next epoch is delivered in this one."""
    plant.setattr(CbcastListsMachine, "present", lambda self, m: m.view == self.current)


@mutant("CbcastLists", "", "Causal")
def carries_nothing(plant: Planting) -> None:
    """A multicast does not carry the earlier messages that its destinations may lack."""
    plant.setattr(CbcastListsMachine, "carried", lambda self, to: ())


@mutant("CbcastLists", "ordering", "StabilityInv")
def takes_one_for_all(plant: Planting) -> None:
    """A message counts as stable once one other destination has delivered it."""
    unacknowledged_by = IndexedMulticast.unacknowledged_by

    def broken(self: IndexedMulticast, m: Message) -> Address | None:
        return None if any(self.delivered_at(q, m.id) for q in m.to - {self.who}) else unacknowledged_by(self, m)

    plant.setattr(IndexedMulticast, "unacknowledged_by", broken)


@mutant("CbcastLists", "lists", "Causal")
def knows_only_its_own_causes(plant: Planting) -> None:
    """Messages that the sender has delivered do not count as causes of its next multicast."""

    def complete(self: CbcastListsMachine, m: Message) -> list[ProcessEffect]:
        self.count_delivery(m)
        return [Deliver(message=m)]

    plant.setattr(CbcastListsMachine, "complete", complete)


@mutant("CbcastLists", "ordering", "NoDuplication")
def delivers_again(plant: Planting) -> None:
    """A message that another one carries is delivered again."""
    hold = AbcastMachine.hold

    def broken(self: AbcastMachine, arrived: Iterable[Message]) -> None:
        messages = list(arrived)
        for m in messages[:-1]:
            if m.view == self.current and m.id.sender != self.who and self.time.get(m.id.sender) == m.id.number:
                self.time[m.id.sender] -= 1
        hold(self, messages)

    plant.setattr(AbcastMachine, "hold", broken)


@mutant("CbcastLists", "ordering", "Settling")
def never_acknowledges(plant: Planting) -> None:
    """Sites do not acknowledge deliveries, so nothing becomes stable."""
    plant.setattr(CbcastListsMachine, "may_acknowledge", lambda self: False)
