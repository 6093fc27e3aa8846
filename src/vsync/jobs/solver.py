"""Runs z3 so that Ctrl-C stops it at once.

Two things get in the way. While z3 solves, it catches Ctrl-C itself and answers "unknown", as if the question were too
hard. And Python ignores exceptions raised in `__del__`, which z3's objects run all the time, so a KeyboardInterrupt can
get lost there. Therefore code that uses z3 runs inside `vsync.jobs.interrupts.deferred_signals`. z3 solves in a second
thread, while the main thread waits and handles signals.
"""

from concurrent.futures import ThreadPoolExecutor, wait
from typing import TYPE_CHECKING

from vsync.jobs.interrupts import deferred_signals, deliver_deferred

if TYPE_CHECKING:
    import z3

__all__ = ["check"]

POLL_SECONDS = 0.05
"""How often the main thread checks for signals."""


def check(solver: "z3.Solver") -> "z3.CheckSatResult":
    """Returns z3's answer: whether the formulas of the solver can be satisfied.

    The solver needs its own context, `z3.Solver(ctx=z3.Context())`, because two threads must not share one.
    """
    solver.set("ctrl_c", False)
    with deferred_signals(), ThreadPoolExecutor(max_workers=1) as thread:
        answer = thread.submit(solver.check)
        try:
            while wait([answer], POLL_SECONDS).not_done:
                deliver_deferred()
            deliver_deferred()
        except BaseException:
            while wait([answer], POLL_SECONDS).not_done:
                solver.ctx.interrupt()  # repeated, because z3 ignores it before it has begun
            raise
        return answer.result()
