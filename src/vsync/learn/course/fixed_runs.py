"""Plays the runs of a stage that do not depend on the seed: the scripted, the aimed and the extreme ones."""

from __future__ import annotations

import contextlib
from collections.abc import Sequence
from itertools import count
from typing import Final

from vsync.conform.given_runs import first_run
from vsync.conform.processes import Processes
from vsync.conform.results import RunResult, TooLong, play
from vsync.conform.slicing import sliced
from vsync.learn.course.stages import Search

EXTREME_STEPS_MAX: Final = 20_000
SHRINK_STEPS_MAX: Final = 10_000
FEW_MOVES: Final = 10


def first_fixed_failure(command: Sequence[str], test: Search) -> tuple[RunResult, str] | None:
    """Return the first run that fails, if any, and perhaps a hint for its reader.

    An extreme run is abandoned if it exceeds the limits of the harness: a wasteful program is not a wrong one.
    """
    with Processes(command, test.settings.memory_mib) as nodes:
        for scenario in (*test.fixed, *test.aimed):
            run = first_run(nodes, test.settings, scenario)
            if run.failure:
                shrinks = test.runs and len(run.made) > FEW_MOVES
                return sliced(_shrunk(nodes, run) if shrinks else run), ""
        for extreme in test.extreme:
            with contextlib.suppress(TooLong):
                run = play(nodes, test.settings, extreme.scenario, steps_max=EXTREME_STEPS_MAX)
                if run.failure and not run.failure.is_costly:
                    return sliced(run), extreme.hint
    return None


def _shrunk(nodes: Processes, failed: RunResult) -> RunResult:
    from vsync.conform.batches import Batch

    steps = count()
    batch = Batch(
        nodes,
        failed,
        is_repeatable=True,
        on_run=lambda is_shrinking: None,
        must_stop=lambda: next(steps) > SHRINK_STEPS_MAX,
    )
    return batch.shrink(failed).failed or failed
