"""Distinguishes a program that floods the network from a run that the search has made too long.

The search stretches faults so that they outlast the program's slowest timer. A correct program that also has a fast
timer may retransmit for all that time, until the run exceeds its limits. Such a run is played again with short faults,
and a true flood then recurs.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from vsync.conform.moves import Commit, Move, Scenario, Until
from vsync.conform.results import RunResult
from vsync.conform.run import TOO_BUSY

SHORT_FAULT_MS: Final = 1_000
"""Any program must get through faults of this length within the limits of a run."""


def is_too_busy(run: RunResult) -> bool:
    """Return whether a run has failed by exceeding the limit on its steps or bytes."""
    return run.failure is not None and TOO_BUSY in run.failure.sentence


def overlong_fault_ms(run: RunResult) -> int:
    """Return the length of a run's longest fault or wait, if long faults may be why the run exceeded its limits.

    Return 0 if the run stayed within its limits on steps and bytes, or if long faults do not explain the excess.
    """
    long = [made for made in run.made if _length_ms(made.move) > SHORT_FAULT_MS]
    if not (long and is_too_busy(run)):
        return 0
    # Packets that were held back arrive when their fault ends, and are then answered.
    calm_ms = max(made.at_ms + _length_ms(made.move) for made in long) + SHORT_FAULT_MS
    middle_step = run.steps[len(run.steps) // 2]
    if middle_step.at_ms > calm_ms:  # most steps came after the faults, as in a livelock
        return 0
    return max(_length_ms(made.move) for made in long)


def with_short_faults(scenario: Scenario) -> Scenario:
    """Return the scenario with the duration `ms` of every move limited to `SHORT_FAULT_MS`.

    This includes `Until`, which acts as a plain wait if its step never comes.
    """
    moves = (
        replace(move, ms=SHORT_FAULT_MS) if getattr(move, "ms", 0) > SHORT_FAULT_MS else move for move in scenario.moves
    )
    return replace(scenario, moves=tuple(moves))


def _length_ms(move: Move) -> int:
    """Return the duration of a fault or a wait.

    For `Until` and `Commit`, whose `ms` is only an upper limit, return 0.
    """
    return 0 if isinstance(move, Until | Commit) else getattr(move, "ms", 0)
