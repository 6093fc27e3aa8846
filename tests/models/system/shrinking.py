"""Shrinks a failing run of the system's model, by delta debugging on its schedule (`schedules`).

Hypothesis cannot do this: one seed decides most interleavings, so deleting a rule changes all that follows it. As in
DEMi, calls and faults go first, since each takes its packets with it. Arrivals and timers are left out last.
"""

from __future__ import annotations

import contextlib
import math
import time
import traceback
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from attrs import evolve, frozen

from models.search.broken import Broken
from models.system.experiments import conduct
from models.system.recording import Experiment, Run
from models.system.schedules import Player, Step, TooLong
from vsync.sim.environment import moves
from vsync.types import Address

BUDGET: Final = 200_000
"""How many moves all tries may have together."""
SECONDS_MAX: Final = 45.0
"""No try begins after this time, so the shrinking ends within a minute on a slow or busy host too."""
EXTERNAL_WEIGHT: Final = 4
"""For a reader, a call or a fault is as much work as this many arrivals."""


@frozen(kw_only=True)
class Failing:
    """A failing run, and its schedule up to its experiment."""

    run: Run
    error: Exception
    steps: Sequence[Step]
    names: Mapping[Address, str]

    @property
    def size(self) -> tuple[int, int, int]:
        external = sum(step.is_external for step in self.steps)
        return len(self.run.after_setup) + EXTERNAL_WEIGHT * external, len(self.run.configuration), len(self.steps)


class _OutOfBudget(Exception):
    pass


def shrink(run: Run, error: Exception, budget: int = BUDGET) -> tuple[Run, Exception, bool]:
    """Return a smaller run that fails in the same way, its error, and whether the shrinking has finished."""
    player = Player(run.configuration, {}, math.inf)
    made = run.made[: run.experiment.after] if run.experiment else run.made
    first = _failing(player, lambda: player.repeat(made, run.rests), lambda: run.experiment)
    if first is None or _symptom(first.error) != _symptom(error):  # as after an error in a rule's own code
        return run, error, False
    shrinker = _Shrinker(first, budget)
    with contextlib.suppress(_OutOfBudget):
        shrinker.shrink()
    return shrinker.best.run, shrinker.best.error, shrinker.budget > 0


class _Shrinker:
    def __init__(self, first: Failing, budget: int) -> None:
        self.best, self.budget = first, budget
        self.deadline = time.monotonic() + SECONDS_MAX

    def shrink(self) -> None:
        before = None
        while self.best is not before:
            before = self.best
            self._simplify_world()
            self._leave_out(lambda step: step.is_external and step.number > self._end_of_setup())
            self._simplify_world()
            self._leave_out(lambda step: step.is_external and 0 < step.number < self._end_of_setup())
            self._simplify_multicasts()
            # A failure detector is right to suspect a site whose heartbeats are left out.
            needs_heartbeats = self.best.run.configuration.get("detector") and _symptom(self.best.error) == "Accuracy"
            if self.best is before and not needs_heartbeats:
                self._leave_out(lambda step: not step.is_external and step.number > self._end_of_setup())

    def _end_of_setup(self) -> int:
        return next((step.number for step in self.best.steps if step.move is None), 0)

    def _leave_out(self, is_candidate: Callable[[Step], bool]) -> None:
        """Try without halves of these steps, then without quarters, and so on."""
        candidates = [*filter(is_candidate, self.best.steps)]
        length = len(candidates)
        while length:
            start = 0
            while chunk := set(candidates[start : start + length]):
                if self._improves([step for step in self.best.steps if step not in chunk]):
                    candidates = [*filter(is_candidate, self.best.steps)]
                else:
                    start += length
            length = min(length, len(candidates) + 1) // 2

    def _simplify_world(self) -> None:
        """Try without each option of the configuration, such as links, and without each site."""
        for key in self.best.run.configuration:
            self._improves(self.best.steps, without=key)
        for site in reversed(self._first_sites()):
            first, *rest = self.best.steps
            if others := tuple(each for each in self._first_sites() if each != site):
                self._improves([evolve(first, move=moves.Bootstrap(sites=others)), *rest])

    def _first_sites(self) -> tuple[Address, ...]:
        bootstrap = self.best.steps[0].move
        assert isinstance(bootstrap, moves.Bootstrap)
        return bootstrap.sites

    def _simplify_multicasts(self) -> None:
        """A CBCAST, or one destination, needs fewer packets."""
        steps = self.best.steps
        for step in steps:
            if isinstance(move := step.move, moves.Multicast):
                for plainer in (evolve(move, kind="cbcast"), *(evolve(move, to=(each,)) for each in move.to)):
                    changed = [evolve(step, move=plainer) if each is step else each for each in steps]
                    if plainer != move and self._improves(changed):
                        return

    def _improves(self, steps: Sequence[Step], without: str = "") -> bool:
        """Try a schedule, and keep its run if that is smaller and fails in the same way."""
        if time.monotonic() > self.deadline:
            self.budget = 0
        if self.budget <= 0:
            raise _OutOfBudget
        best = self.best
        configuration: dict[str, Any] = {key: value for key, value in best.run.configuration.items() if key != without}
        player = Player(configuration, best.names, moves_max=len(best.run.made) + 50)

        def experiment() -> Experiment | None:
            old = best.run.experiment
            return old and evolve(old, group=player.address_for(old.group) or old.group)

        found = _failing(player, lambda: player.play(steps), experiment)
        self.budget -= len(player.run.made)
        if found and _symptom(found.error) == _symptom(best.error) and found.size < best.size:
            self.best = found
        return self.best is not best


def _failing(player: Player, play: Callable[[], None], ending: Callable[[], Experiment | None]) -> Failing | None:
    """Play a run to its end, and return it if it fails."""
    steps = player.steps
    try:
        play()
        if player.settle() and (experiment := ending()):
            steps = list(steps)
            conduct(player, experiment)
    except TooLong:
        return None
    except Exception as error:
        return Failing(run=player.run, error=error, steps=steps, names=player.world.seen.names)
    return None


def _symptom(error: Exception) -> object:
    """The broken rule, or else the line that has raised the error."""
    if isinstance(error, Broken):
        return error.guarantee
    frame, line = [*traceback.walk_tb(error.__traceback__)][-1]
    return frame.f_code, line
