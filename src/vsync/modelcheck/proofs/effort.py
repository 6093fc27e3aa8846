"""Bounds z3's work for a question by z3's own count of steps (its "rlimit").

The count does not depend on the host or its load, so neither does the answer. z3 takes one to two million steps a
second. Callers can add a bound on time; the answer then depends on the host.
"""

import time
from collections.abc import Sequence

import z3

from vsync.jobs.interrupts import deliver_deferred
from vsync.jobs.solver import check
from vsync.modelcheck.proofs.language import Formula

__all__ = ["EASY", "HARD", "QUICK", "Effort"]

QUICK = ((1, 150_000),)
"""The random seed and the step limit of one very short attempt, which decides only the easiest questions."""
EASY = ((1, 1_000_000),)
"""The random seed and the step limit of the first attempt, which is enough for nearly all questions."""
HARD = ((2, 2_000_000), (3, 4_000_000), (4, 4_000_000), (5, 4_000_000), (6, 4_000_000))
"""The random seeds and step limits of further attempts. Another seed helps more often than a higher limit."""
SMALL = 100_000_000
"""The step limit for finding a state in which each sort has a fixed, small size."""
MOST = 2**32 - 1
"""The highest bound that z3 accepts."""


class Effort:
    """Runs z3 on one question within limits, and counts z3's steps in `spent`.

    `times` multiplies each limit on steps. `timeout_seconds` adds a limit on the time of all calls together.
    """

    def __init__(self, *, times: int = 1, timeout_seconds: float | None = None) -> None:
        self.spent = 0
        self.times = times
        self._timeout_seconds = timeout_seconds
        self.renewed()

    def renewed(self) -> "Effort":
        """Restarts the time limit, and returns this object."""
        self._end = None if self._timeout_seconds is None else time.monotonic() + self._timeout_seconds
        return self

    @property
    def timed_out(self) -> bool:
        """Whether the time limit has passed, if there is one."""
        return self._end is not None and time.monotonic() >= self._end

    def decide(self, formulas: Sequence[Formula], seed: int, limit: int) -> z3.CheckSatResult:
        """Ask z3 whether the formulas can all be true, with sorts of any size, and return sat, unsat or unknown.

        `seed` is z3's random seed, and `limit` bounds its steps.
        """
        return self._check(formulas, seed, limit)[0]

    def model(self, formulas: Sequence[Formula]) -> z3.ModelRef | z3.CheckSatResult:
        """Return values that satisfy the formulas (a z3 model), or else z3's answer: unsat or unknown."""
        if self.timed_out:
            return z3.unknown
        found, solver = self._check(formulas, 1, SMALL)
        return solver.model().translate(z3.main_ctx()) if found == z3.sat else found

    def _check(self, formulas: Sequence[Formula], seed: int, limit: int) -> tuple[z3.CheckSatResult, z3.Solver]:
        deliver_deferred()
        context = z3.Context()  # a fresh one, so that the answer does not depend on what was asked before
        solver = z3.Solver(ctx=context)
        solver.set("rlimit", min(limit * self.times, MOST))
        solver.set("random_seed", seed)
        if self._end is not None:
            solver.set("timeout", max(1, int((self._end - time.monotonic()) * 1000)))
        solver.add(*(formula.translate(context) for formula in formulas))
        found = check(solver)
        self.spent += sum(value for key, value in solver.statistics() if key == "rlimit count")
        return found, solver
