"""Long searches with a state machine on whole nodes, which can be continued where they have stopped.

Each run has a number, which determines all its choices. Hypothesis's own choices would often repeat the beginning of
an earlier run, which is too expensive here.
"""

from __future__ import annotations

import sys
import traceback
from typing import Any, Final, NamedTuple

import hypothesis
from attrs import frozen

from models.search.numbered_runs import BACKEND, NumberedRuns
from vsync.testing.nodes_machine import NodesMachine

REPORT_RUNS: Final = 50


class Outcome(NamedTuple):
    """How many runs were checked to their end, the number of the next run, and the error of the last one, if any."""

    held: int
    next_run: int
    error: Exception | None

    @property
    def steps(self) -> list[str]:
        """The program of the error."""
        lines = (line.strip() for note in getattr(self.error, "__notes__", ()) for line in note.splitlines())
        return [line for line in lines if line.startswith("state.")]


@frozen
class LongSearch:
    """The runs of a machine. Each has so many ``steps``, with the one that chooses the cluster."""

    machine: type[NodesMachine]
    steps: int

    def until_failure(self, first: int, runs: int, *, shrinks: bool = True, is_verbose: bool = False) -> Outcome:
        """Make runs from the number ``first`` on, until so many have held or one has failed."""
        begun, held = {first}, []

        def teardown(state: Any) -> None:
            """Replays, dropped runs and the simplest run, with which Hypothesis begins, are not counted."""
            counts = NumberedRuns.number not in begun and sys.exception() is None
            begun.add(NumberedRuns.number)
            self.machine.teardown(state)
            if counts:
                held.append(NumberedRuns.number)
                if is_verbose and state._machine_search:
                    program = "; ".join(state._machine_search.steps())
                    print(f"run {NumberedRuns.number - 1} holds: {program}", flush=True)

        counting: type[NodesMachine] = type(self.machine.__name__, (self.machine,), {"teardown": teardown})
        NumberedRuns.number = first
        phases = [hypothesis.Phase.generate, hypothesis.Phase.shrink] if shrinks else [hypothesis.Phase.generate]
        settings = hypothesis.settings(
            backend=BACKEND, max_examples=runs + 1, stateful_step_count=self.steps, database=None, phases=phases
        )
        try:
            counting.search(settings)
        except Exception as error:
            return Outcome(len(held), NumberedRuns.number, error)
        return Outcome(len(held), NumberedRuns.number, None)

    def report(self, first: int, runs: int, *, shrinks: bool, is_verbose: bool) -> bool:
        """Make so many runs, print each failure as a program, and return whether there is none."""
        held = failed = 0
        while (left := runs - held - failed) > 0:
            outcome = self.until_failure(first, min(left, REPORT_RUNS), shrinks=shrinks, is_verbose=is_verbose)
            if outcome.error:
                print(f"run {outcome.next_run - 1} fails:")
                traceback.print_exception(outcome.error, limit=-4, chain=False, file=sys.stdout)
            held, failed, first = held + outcome.held, failed + bool(outcome.error), outcome.next_run
            print(f"up to run {first - 1}: {held} runs hold, {failed} fail", flush=True)
        return not failed
