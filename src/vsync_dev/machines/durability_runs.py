"""Many runs of ``DurabilitySearch``: ``python -m vsync_dev.machines.durability_runs --runs 3000``.

Each run has a number, which determines all its choices. Hypothesis's own choices would often repeat the beginning of
an earlier run, which is too expensive here. Each failure is printed as a program. With ``--mutants``, the same runs
are made with each fix of ``durability_mutants`` taken out, until one fails.
"""

from __future__ import annotations

import argparse
import gc
import sys
import traceback
from collections.abc import Iterable
from typing import Final, NamedTuple

import hypothesis

from vsync_dev.machines.durability import DurabilitySearch
from vsync_dev.machines.durability_mutants import MUTANTS
from vsync_dev.machines.mutant_search import BACKEND, NumberedRuns

STEPS: Final = 8
"""The length of a run, with the step that chooses the cluster."""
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


def search(first: int, runs: int, *, shrinks: bool = True, is_verbose: bool = False) -> Outcome:
    """Make runs from the number ``first`` on, until so many have held or one has failed."""
    begun, held = {first}, []

    class Search(DurabilitySearch):
        def teardown(self) -> None:
            """Replays, dropped runs and the simplest run, with which Hypothesis begins, are not counted."""
            counts = NumberedRuns.number not in begun and sys.exception() is None
            begun.add(NumberedRuns.number)
            super().teardown()
            if counts:
                held.append(NumberedRuns.number)
                if is_verbose and self._machine_search:
                    print(f"run {NumberedRuns.number - 1} holds: {'; '.join(self._machine_search.steps())}", flush=True)

    Search.__name__, NumberedRuns.number = DurabilitySearch.__name__, first
    phases = [hypothesis.Phase.generate, hypothesis.Phase.shrink] if shrinks else [hypothesis.Phase.generate]
    settings = hypothesis.settings(
        backend=BACKEND, max_examples=runs + 1, stateful_step_count=STEPS, database=None, phases=phases
    )
    try:
        Search.search(settings)
    except Exception as error:
        return Outcome(len(held), NumberedRuns.number, error)
    return Outcome(len(held), NumberedRuns.number, None)


def check_promise(first: int, runs: int, *, shrinks: bool, is_verbose: bool) -> bool:
    """Print each failure, and return whether there is none."""
    held = failed = 0
    while (left := runs - held - failed) > 0:
        outcome = search(first, min(left, REPORT_RUNS), shrinks=shrinks, is_verbose=is_verbose)
        if outcome.error:
            print(f"run {outcome.next_run - 1} fails:")
            traceback.print_exception(outcome.error, limit=-4, chain=False, file=sys.stdout)
        held, failed, first = held + outcome.held, failed + bool(outcome.error), outcome.next_run
        print(f"up to run {first - 1}: {held} runs hold, {failed} fail", flush=True)
    return not failed


def find_mutants(names: Iterable[str], first: int, runs: int, *, shrinks: bool) -> bool:
    """Print a table of the examples and steps that each mutant takes, and return whether all are found."""
    print("| Mutant | Examples | Steps | Error | Program |\n|---|---|---|---|---|")
    are_found = True
    for name in names:
        with MUTANTS[name].applied():
            outcome = search(first, runs, shrinks=shrinks)
        examples, steps = outcome.next_run - first + 1, outcome.steps
        verdict = str(outcome.error or "NOT FOUND").splitlines()[0]
        if outcome.error and search(outcome.next_run - 1, 1, shrinks=False).error:
            verdict, are_found = f"FAILS WITH THE FIX, TOO: {verdict}", False
        are_found &= outcome.error is not None
        print(f"| `{name}` | {examples} | {len(steps)} | {verdict} | `{'; '.join(steps)}` |", flush=True)
    return are_found


def main() -> int:
    """Make the runs, and return the exit code."""
    parser = argparse.ArgumentParser(description="Search for a run in which the promise of durability is broken.")
    parser.add_argument("--runs", type=int, default=300, help="how many runs to make")
    parser.add_argument("--seed", type=int, default=0, help="the number of the first run")
    parser.add_argument("--mutants", nargs="*", choices=MUTANTS, metavar="NAME", help="take out these fixes, or each")
    parser.add_argument("--no-shrink", dest="shrinks", action="store_false", help="print failing runs as they are")
    parser.add_argument("--verbose", action="store_true", help="also print the program of each run that holds")
    arguments = parser.parse_args()
    gc.set_threshold(50_000)
    if arguments.mutants is None:
        holds = check_promise(arguments.seed, arguments.runs, shrinks=arguments.shrinks, is_verbose=arguments.verbose)
        return int(not holds)
    names = arguments.mutants or MUTANTS
    return int(not find_mutants(names, arguments.seed, arguments.runs, shrinks=arguments.shrinks))


if __name__ == "__main__":
    sys.exit(main())
