"""Planted bugs, one for each half of the promise. ``killer`` is a part of the message of the check that finds it."""

from __future__ import annotations

from vsync.sim.mutants.planting import Mutant, Planting, mutant
from vsync.tools.members.results import ResultsData
from vsync.tools.members.sessions import SessionKeeper

MUTANTS: dict[str, Mutant] = {}


@mutant("SessionWrites", "exactly_once", "applied twice", MUTANTS)
def no_memory_of_results(plant: Planting) -> None:
    """The members remember no result, so they apply a repeated write again."""
    plant.setattr(ResultsData, "remembered", lambda self, write: None)


@mutant("Ownership", "exactly_once", "was not disturbed for long", MUTANTS)
def sessions_end_with_the_lease(plant: Planting) -> None:
    """A holder gives up its session as soon as its node has no lease. Then no write is ever repeated."""
    plant.setattr(SessionKeeper, "_is_overdue", lambda self: True)
