"""Whether the state machines conform to the schedules of a model, and which mutants the schedules find.

Spec: `spec/checks/paths/Paths*.tla`.
"""

from __future__ import annotations

import sys
import types
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from attrs import frozen

from vsync.sim.mutants import abcast, cbcast_lists, flush, gbcast, site_views  # noqa: F401 (they register mutants)
from vsync.sim.mutants.planting import MUTANTS, Mutant
from vsync_dev.paths.graph import Graph, Walk, cover
from vsync_dev.paths.harness import Difference, follow
from vsync_dev.paths.models import PathModel

TOO_SMALL = "no schedule within these bounds takes the steps that would show it"

#: Mutants that no schedule can find, with the reason.
UNSEEN = {
    "flush_returns_unsafe": "the primitive flush is a call, and no action of the specification",
    "confirms_before_it_has_all": TOO_SMALL,
    "forgets_what_was_found": TOO_SMALL,
    "accepts_what_is_old": TOO_SMALL,
}


@frozen(kw_only=True)
class Schedules:
    """The chosen schedules of a model, and the graph that they cover; ``all`` is the number of existing schedules."""

    model: PathModel
    graph: Graph
    walks: tuple[Walk, ...]
    all: int

    @property
    def covered(self) -> int:
        """The number of different steps of the graph that the schedules take."""
        taken = set()
        for walk in self.walks:
            at = walk.start
            for step, after in walk.steps:
                taken.add((at, step))
                at = after
        return len(taken)

    @property
    def steps(self) -> int:
        """The total number of steps in the schedules."""
        return sum(len(walk.steps) for walk in self.walks)


@frozen(kw_only=True)
class Divergence:
    """The first schedule, counted from 1, on which specification and state machines differ, and where."""

    model: str
    schedule: int
    difference: Difference

    def __str__(self) -> str:
        return f"schedule {self.schedule} of {self.model}, {self.difference}"


def schedules_of(model: PathModel, limit: int | None = None) -> Schedules:
    """Returns schedules that cover the state graph of a model: all, or ``limit`` of them, evenly spread."""
    graph = model.graph()
    walks = tuple(cover(graph))
    chosen = walks if limit is None or limit >= len(walks) else evenly(walks, limit)
    return Schedules(model=model, graph=graph, walks=chosen, all=len(walks))


def evenly(walks: tuple[Walk, ...], limit: int) -> tuple[Walk, ...]:
    """Returns ``limit`` of the walks, evenly spread over their list."""
    return tuple(walks[n * len(walks) // limit] for n in range(limit))


def first_difference(schedules: Schedules, on_schedule: Callable[[int], None] = lambda _: None) -> Divergence | None:
    """Runs the schedules until one differs, and returns the difference.

    State machines are deterministic. So steps that a schedule shares with the beginning of an earlier one are not
    compared again.
    """
    prefixes: _Prefixes = {}
    for number, walk in enumerate(schedules.walks, start=1):
        shared = _shared(walk, prefixes)
        if (difference := follow(schedules.graph, walk, schedules.model.harness, shared)) is not None:
            return Divergence(model=schedules.model.name, schedule=number, difference=difference)
        on_schedule(number)
    return None


_Prefixes = dict[Any, "_Prefixes"]  # a tree: for each next step, the steps that may follow it


def _shared(walk: Walk, prefixes: _Prefixes) -> int:
    """Returns how many first steps this walk shares with an earlier one, and adds the walk to the tree."""
    shared, at = 0, prefixes.setdefault(walk.start, {})
    for number, (step, _) in enumerate(walk.steps, start=1):
        if step in at:
            shared = number
        at = at.setdefault(step, {})
    return shared


def killed_by(mutant: Mutant, all_schedules: Iterable[Schedules]) -> Divergence | None:
    """Returns the first difference that the mutant causes in these schedules; None if there is none."""
    for schedules in all_schedules:
        with mutant.applied():
            if (found := first_difference(schedules)) is not None:
                return found
    return None


def mutants_of(models: Iterable[PathModel]) -> dict[str, tuple[Mutant, tuple[PathModel, ...]]]:
    """Returns the mutants of the state machines of these models, each with its models."""
    chosen = tuple(models)
    owners = {model.name: _owners(model.machine) for model in chosen}
    breaks: dict[str, tuple[Mutant, tuple[PathModel, ...]]] = {}
    for mutant in MUTANTS.values():
        before = {name: list(_contents(owners[name])) for name in owners}
        with mutant.applied():
            touched = tuple(m for m in chosen if before[m.name] != list(_contents(owners[m.name])))
        if touched:
            breaks[mutant.name] = (mutant, touched)
    return breaks


def _owners(machine: type) -> tuple[type | types.ModuleType, ...]:
    """The classes of a state machine and their modules, which a mutant may change."""
    classes = [cls for cls in machine.__mro__ if cls is not object]
    return (*classes, *(sys.modules[cls.__module__] for cls in classes))


def _contents(owners: Iterable[type | types.ModuleType]) -> Iterator[tuple[str, int]]:
    for owner in owners:
        yield from ((f"{owner.__name__}.{name}", id(value)) for name, value in vars(owner).items())
