"""Planted bugs that the scripted workloads have to find.

For each bug, ``search`` names the script that finds it, and ``killer`` is a part of the expected failure message.

Spec: the planted bugs of CoordinatorCohort, Semaphores, Recovery, Transactions and Migration.
"""

from __future__ import annotations

from functools import partial
from typing import Any

from vsync.sim.mutants.planting import Mutant, Planting, mutant
from vsync.tools.coordination import migration
from vsync.tools.durability import recovery
from vsync.tools.locking import claims, locks
from vsync.tools.logs.log import Batch, LogFile
from vsync.tools.members import cohorts
from vsync.tools.rpc import replies

SCRIPT_MUTANTS: dict[str, Mutant] = {}
_mutant = partial(mutant, catalogue=SCRIPT_MUTANTS)


@_mutant("CoordinatorCohort", "cohorts", "out of turn")
def the_oldest_coordinates(plant: Planting) -> None:
    """The caller's site plays no part in the choice."""
    plant.setattr(cohorts, "coordinator_order", lambda participants, *_: list(participants))


@_mutant("CoordinatorCohort", "cohorts", "two results")
def ignores_the_copy(plant: Planting) -> None:
    """A cohort keeps watching a coordinator that has replied."""
    plant.setattr(cohorts._Cohort, "copied", lambda self, answer, sender: None)


@_mutant("CoordinatorCohort", "cohorts", "a participant is alive")
def gives_up_at_the_first_failure(plant: Planting) -> None:
    """A caller does not wait for the cohorts."""
    plant.setattr(replies.CallMachine, "gone", lambda self, member: self.awaited and self.awaited.clear())


@_mutant("Semaphores", "semaphores", "came first")
def last_come_first_served(plant: Planting) -> None:
    """A claim goes before those that wait."""
    p = claims.SemaphoresMachine.p

    def pushing(self: Any, name: str, claim: claims.Claim) -> claims.Outcomes:
        outcomes = p(self, name, claim)
        if claim.token in (waiting := self._lines[name].waiting):
            waiting.move_to_end(claim.token, last=False)
        return outcomes

    plant.setattr(claims.SemaphoresMachine, "p", pushing)


@_mutant("Semaphores", "semaphores", "hold")
def joiners_know_of_no_holder(plant: Planting) -> None:
    """The wait queues are not part of the state."""
    plant.setattr(claims.SemaphoresMachine, "load", lambda self, data: None)


@_mutant("Recovery", "bank", "the replicas have")
def logs_no_updates(plant: Planting) -> None:
    """Only checkpoints reach the disk."""
    append = LogFile.append
    plant.setattr(LogFile, "append", lambda self, mark, changes: append(self, mark, []))


@_mutant("Recovery", "twenty6", "is lost")
def restarts_without_the_log(plant: Planting) -> None:
    """The member that restarts the group begins with an empty state."""
    reload = recovery.Recovery._reload
    plant.setattr(recovery.Recovery, "_reload", lambda self, stored: reload(self, Batch(stored.mark)))


@_mutant("Transactions", "bank", "the replicas have")
def a_child_frees_its_locks(plant: Planting) -> None:
    """The parent inherits nothing."""
    end = locks.LocksMachine.end
    plant.setattr(
        locks.LocksMachine, "end", lambda self, *given, commits, home: end(self, *given, commits=False, home=home)
    )


@_mutant("Migration", "migration", "beside")
def a_successor_joins_as_usual(plant: Planting) -> None:
    """The announcement is forgotten."""

    def ranked(self: migration.Roster, view: Any) -> Any:
        self.view, self.places = view, list(view)
        return view

    plant.setattr(migration.Roster, "ranked", ranked)
