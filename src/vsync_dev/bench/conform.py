"""The speed of the conformance harness, in steps: inputs that a node has handled."""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Callable, Sequence
from typing import Final

import attrs

from vsync.conform.levels import Settings
from vsync.conform.moves import Scenario
from vsync.conform.processes import Processes
from vsync.conform.results import play
from vsync.conform.run import Run
from vsync.conform.search import check_program
from vsync.conform.strategies import Adversary, Draw
from vsync.conform.strategies.novelty import Knowledge
from vsync.errors import EngineError

REFERENCE: Final = (sys.executable, "-m", "vsync.conform.reference")
"""The program that is measured if no other is named."""


@attrs.frozen(kw_only=True)
class StepRate:
    """Steps, and the time that they took. The processor time is that of the harness and of all nodes together."""

    steps: int
    seconds: float
    cpu_seconds: float

    @property
    def per_second(self) -> float:
        """Steps per elapsed second."""
        return self.steps / self.seconds

    @property
    def per_cpu_second(self) -> float:
        """Steps per second of processor time. Only one process runs at a time, so an idle host reaches about this."""
        return self.steps / self.cpu_seconds


def harness_speeds(command: Sequence[str], level: str, runs: int) -> dict[str, StepRate]:
    """Measure a whole `search`, and the `playing` of as many scenarios that were drawn before and are not checked.

    Both include the start of the nodes. Raises EngineError if the program fails, since shrinking would distort them.
    """
    settings, features = Settings(level=level), list[str]()

    def search(runs: int = runs) -> int:
        report = check_program(command, settings, runs=runs)
        if report.failed and report.failed.failure:
            raise EngineError(f"the program fails the level {level}: {report.failed.failure.sentence}")
        features.extend(report.features)
        return report.steps

    def replay() -> int:
        steps = 0
        with Processes(command, settings.memory_mib) as nodes:
            for scenario in drawn:
                run = Run(nodes, settings, scenario)
                run.play()
                nodes.end_run(keep="reset" in features)
                steps += len(run.steps)
        return steps

    search(min(runs, 20))  # Hypothesis takes a while to start
    searched = _timed(search)
    drawn = _drawn(command, settings, features, runs)
    return {"playing": _timed(replay), "search": searched}


def _drawn(command: Sequence[str], settings: Settings, features: Sequence[str], count: int) -> list[Scenario]:
    from vsync.conform.batches import each_draw

    drawn, knowledge = list[Scenario](), Knowledge([])

    def play_and_keep(draw: Draw) -> None:
        adversary = Adversary(settings, features, knowledge, draw)
        result = play(nodes, settings, adversary.beginning, adversary.continue_run)
        knowledge.learn(result.steps, adversary.observed)
        drawn.append(result.scenario)

    with Processes(command, settings.memory_mib) as nodes:
        each_draw(0, count, play_and_keep)
    return drawn


def _timed(work: Callable[[], int]) -> StepRate:
    began, used = time.monotonic(), sum(os.times()[:4])
    steps = work()
    return StepRate(steps=steps, seconds=time.monotonic() - began, cpu_seconds=max(sum(os.times()[:4]) - used, 0.01))
