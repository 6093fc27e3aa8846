"""Mutants of ABCAST.

Spec: the planted bugs of Abcast.
Paper: Birman and Joseph 1987, section 3.1.
"""

from __future__ import annotations

from vsync.effects import ProcessEffect
from vsync.messages import Message
from vsync.protocols.abcast import AbcastMachine, Place
from vsync.protocols.cbcast_lists import CbcastListsMachine
from vsync.sim.mutants.planting import Planting, mutant
from vsync.site.indexed_multicast import IndexedMulticast
from vsync.types import Address


@mutant("Abcast", "ordering", "WeakTotalOrder")
def ignores_what_is_pending(plant: Planting) -> None:
    """A message without a number does not delay later ones."""

    place = AbcastMachine.place

    def last(self: AbcastMachine, phase: int, number: int, m: Message) -> Place:
        return place(self, 2, 0, m) if phase == 1 and not self.number(m.id) else place(self, phase, number, m)

    plant.setattr(AbcastMachine, "place", last)


@mutant("Abcast", "ordering", "WeakTotalOrder")
def orders_by_the_first_proposal(plant: Planting) -> None:
    """The sender fixes the number after one proposal, without waiting for the others."""

    def may_order(self: AbcastMachine, m: Message) -> bool:
        return self.unordered()[:1] == [m] and bool(self.proposals.get(m.id))

    plant.setattr(AbcastMachine, "may_order", may_order)


@mutant("Abcast", "ordering", "WeakTotalOrder")
def delivers_what_has_a_number(plant: Planting) -> None:
    """A message with a number is delivered, although an earlier one may still get a lower number."""

    def next_by_number(self: AbcastMachine) -> Message | None:
        return next((m for m in self.queue() if m.stamp.number and self.deliverable(m)), None)

    plant.setattr(AbcastMachine, "next_by_number", next_by_number)


@mutant("Abcast", "", "StrongTotalOrder")
def releases_at_once(plant: Planting) -> None:
    """A uniform ABCAST is delivered once it has its number, before all destinations know the number."""

    def next_by_number(self: AbcastMachine) -> Message | None:
        first = min(self.queue(), key=self.own_place, default=None)
        return first if first is not None and first.stamp.number and self.deliverable(first) else None

    plant.setattr(AbcastMachine, "next_by_number", next_by_number)


@mutant("Abcast", "", "UniformAgreement")
def keeps_its_own_to_itself(plant: Planting) -> None:
    """A sender delivers its uniform ABCAST to itself at once, before anybody else has it."""
    next_by_number = AbcastMachine.next_by_number

    def broken(self: AbcastMachine) -> Message | None:
        mine = (m for m in self.queue() if m.id.sender == self.who and m.stamp.kind == "uniform")
        return next(filter(self.deliverable, mine), None) or next_by_number(self)

    plant.setattr(AbcastMachine, "next_by_number", broken)
    plant.setattr(IndexedMulticast, "next_action", AbcastMachine.next_action)  # also when no message has a number


@mutant("Abcast", "", "Atomicity")
def loses_what_has_no_number(plant: Planting) -> None:
    """When a flush is complete, all drop the ABCASTs without a number, even their senders."""
    next_of_rest = AbcastMachine.next_of_rest

    def numbered(self: AbcastMachine) -> Message | None:
        m = next_of_rest(self)
        return m if m is not None and self.number(m.id) else None

    plant.setattr(AbcastMachine, "next_of_rest", numbered)


@mutant("Abcast", "", "WeakTotalOrder")
def begins_ahead(plant: Planting) -> None:
    """A process multicasts to other destinations while an ABCAST of its own has no number yet."""

    def may_begin(self: AbcastMachine, kind: str, to: frozenset[Address]) -> bool:
        return kind != "cbcast" or CbcastListsMachine.may_begin(self, kind, to)

    plant.setattr(AbcastMachine, "may_begin", may_begin)


@mutant("Abcast", "", "WeakTotalOrder")
def forgets_numbers_in_a_flush(plant: Planting) -> None:
    """Messages that a flush completes are ordered as if none had a number."""
    plant.setattr(AbcastMachine, "final_place", lambda self, m: self.place(2, m.stamp.clock, m))


@mutant("Abcast", "", "WeakTotalOrder")
def proposes_what_is_taken(plant: Planting) -> None:
    """A proposed number may be lower than numbers that the process has seen."""
    propose = AbcastMachine.propose

    def low(self: AbcastMachine, m: Message) -> list[ProcessEffect]:
        clock, self.clock = self.clock, 0
        try:
            return propose(self, m)
        finally:
            self.clock = max(self.clock, clock)

    plant.setattr(AbcastMachine, "propose", low)


@mutant("Abcast", "ordering", "Settling")
def never_proposes(plant: Planting) -> None:
    """Destinations propose no numbers, so the sender waits forever."""
    plant.setattr(AbcastMachine, "may_propose", lambda self, m: False)


@mutant("Abcast", "ordering", "Settling")
def never_releases(plant: Planting) -> None:
    """The sender of a uniform ABCAST does not announce that all destinations know the number."""
    plant.setattr(AbcastMachine, "may_release", lambda self, m: False)


@mutant("Abcast", "", "GenuineNumberInv")
def anyone_gives_the_number(plant: Planting) -> None:
    """Any destination may make its proposed number final, not only the sender."""
    may_order, act_on_numbers = AbcastMachine.may_order, AbcastMachine.act_on_numbers

    def broken(self: AbcastMachine) -> list[ProcessEffect] | None:
        for m in self.queue():
            if m.id.sender != self.who and self.proposed(m.id, self.who) and not self.number(m.id):
                return self.order(m)
        return act_on_numbers(self)

    def anyone(self: AbcastMachine, m: Message) -> bool:
        return may_order(self, m) if m.id.sender == self.who else not self.number(m.id)

    plant.setattr(AbcastMachine, "may_order", anyone)
    plant.setattr(AbcastMachine, "act_on_numbers", broken)
