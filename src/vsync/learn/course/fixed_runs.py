"""Plays the runs of a stage that do not depend on the seed.

These come from `scripted_runs`, `vsync.conform.aimed`, `timed_runs` and `extreme_runs`.
"""

from __future__ import annotations

import math
import time
from collections.abc import Iterator, Sequence
from itertools import count
from typing import Final

import msgspec

from vsync.conform.given_runs import first_run
from vsync.conform.moves import Scenario, Wait
from vsync.conform.processes import Processes
from vsync.conform.protocol import HARNESS
from vsync.conform.results import RunResult, play
from vsync.conform.slicing import sliced
from vsync.learn.course.stages import Search

EXTREME_STEPS_MAX: Final = 20_000
SHRINK_STEPS_MAX: Final = 10_000
FEW_MOVES: Final = 10
TIMERS_MAX: Final = 4


class _PatientProcesses(Processes):
    """Lets a node that writes too much finish its step, to tell a wasteful step from an endless one."""

    was_only_wasteful = False  # in the last run

    def end_run(self, *, keep: bool, broken: str = "") -> None:
        self.was_only_wasteful = broken in self.running and self.running[broken].finishes_oversized_step()
        super().end_run(keep=keep, broken=broken)


def first_fixed_failure(
    command: Sequence[str], test: Search, shrink_until: float = math.inf
) -> tuple[RunResult, str] | None:
    """Return the first run that fails, if any, and perhaps a hint. `shrink_until` is a `time.monotonic` value.

    An extreme run is abandoned if it has more traffic than the harness allows: a wasteful program is not a wrong one.
    But one that hangs, runs out of memory or violates a guarantee fails, as in any run.
    """
    from vsync.conform.strategies.floods import is_too_busy  # the store is graded without Hypothesis

    with _PatientProcesses(command, test.settings.memory_mib) as nodes:
        for run in _ordinary_runs(nodes, test):
            if run.failure:
                shrinks = test.runs and len(run.made) > FEW_MOVES
                return sliced(_shrunk(nodes, run, shrink_until) if shrinks else run), ""
        for extreme in test.extreme:
            run = play(nodes, test.settings, extreme.scenario, busy_steps=EXTREME_STEPS_MAX)
            is_wasteful = nodes.was_only_wasteful or is_too_busy(run)
            if run.failure and not (run.failure.kind == "protocol" and is_wasteful):
                return sliced(run), extreme.hint
    return None


def _ordinary_runs(nodes: Processes, test: Search) -> Iterator[RunResult]:
    def played(scenario: Scenario) -> RunResult:
        return first_run(nodes, test.settings, scenario)

    yield from map(played, (*test.fixed, *test.aimed))
    for timed in test.timed:
        size, opening = timed.opening.nodes, timed.opening.moves
        yield (quiet := played(Scenario(size, (*opening, Wait(test.settings.patience_ms)))))
        for ms in _firing_times(quiet, timed.node, timed.lead_ms):
            for ending in timed.endings:
                yield played(Scenario(size, (*opening, Wait(ms - timed.lead_ms), *ending)))


def _firing_times(run: RunResult, node: str, after_ms: int) -> list[int]:
    """Return a few times at which timers of a node fire: the first of each timer, and then the last of each."""
    by_name: dict[str, list[int]] = {}
    for step in run.steps:
        source, body = step.source_and_body
        is_candidate = (source, step.node) == (HARNESS, node) and step.at_ms > after_ms
        if is_candidate and (fields := msgspec.json.decode(body))["type"] == "timer":
            by_name.setdefault(fields["timer"], []).append(step.at_ms)
    # A timer that still fires in the second half of the run never rests, so its last time is like any other.
    lasts = (times[-1] for times in by_name.values() if times[-1] < run.settings.patience_ms / 2)
    return [*dict.fromkeys((*(times[0] for times in by_name.values()), *lasts))][:TIMERS_MAX]


def _shrunk(nodes: Processes, failed: RunResult, until: float) -> RunResult:
    from vsync.conform.batches import Batch

    steps = count()
    batch = Batch(
        nodes,
        failed,
        is_repeatable=True,
        on_run=lambda is_shrinking: None,
        must_stop=lambda: next(steps) > SHRINK_STEPS_MAX or time.monotonic() > until,
        is_late=lambda: time.monotonic() > until,
    )
    return batch.shrink(failed).failed or failed
