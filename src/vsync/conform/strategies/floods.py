"""Tells a program that floods the network from a run that the search has made too long.

Faults are stretched to outlast the program's slowest timer. A correct program with a fast timer too may retransmit all
that time, until the run exceeds its limits. Such a run is played again with short faults, where a true flood recurs.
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
    """Return the length of the longest fault or wait, if that may be why the run is too busy; otherwise 0."""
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
    """Return the same moves, with each `ms` cut to `SHORT_FAULT_MS`. An `Until` whose step never comes is a wait."""
    moves = (
        replace(move, ms=SHORT_FAULT_MS) if getattr(move, "ms", 0) > SHORT_FAULT_MS else move for move in scenario.moves
    )
    return replace(scenario, moves=tuple(moves))


def _length_ms(move: Move) -> int:
    """The `ms` of `Until` and `Commit` is only a limit."""
    return 0 if isinstance(move, Until | Commit) else getattr(move, "ms", 0)
