"""Many runs of ``DurabilitySearch``: ``PYTHONPATH=tests python -m models.durability.runs --runs 3000``.

Each failure is printed as a program. With ``--mutants``, the same runs are made with each fix of
``mutants`` taken out, until one fails. With ``--procedures``, they are those of ``procedures``.
"""

from __future__ import annotations

import argparse
import gc
import sys
from collections.abc import Iterable
from typing import Final

from models.durability.long_search import LongSearch
from models.durability.machine import DurabilitySearch
from models.durability.mutants import MUTANTS, PROCEDURE
from models.durability.procedures import REACHED, ProcedureSearch

SEARCH: Final = LongSearch(DurabilitySearch, steps=8)
PROCEDURES: Final = LongSearch(ProcedureSearch, steps=3)


def find_mutants(names: Iterable[str], first: int, runs: int, *, shrinks: bool) -> bool:
    """Print a table of the examples and steps that each mutant takes, and return whether all are found."""
    print("| Mutant | Examples | Steps | Error | Program |\n|---|---|---|---|---|")
    are_found = True
    for name in names:
        search = PROCEDURES if MUTANTS[name].machine == PROCEDURE else SEARCH
        with MUTANTS[name].applied():
            outcome = search.until_failure(first, runs, shrinks=shrinks)
        examples, steps = outcome.next_run - first + 1, outcome.steps
        verdict = str(outcome.error or "NOT FOUND").splitlines()[0]
        if outcome.error and search.until_failure(outcome.next_run - 1, 1, shrinks=False).error:
            verdict, are_found = f"FAILS WITH THE FIX, TOO: {verdict}", False
        are_found &= outcome.error is not None
        print(f"| `{name}` | {examples} | {len(steps)} | {verdict} | `{'; '.join(steps)}` |", flush=True)
    return are_found


def main() -> int:
    """Make the runs, and return the exit code."""
    parser = argparse.ArgumentParser(description="Search for a run in which the promise of durability is broken.")
    parser.add_argument("--runs", type=int, default=300, help="how many runs to make")
    parser.add_argument("--seed", type=int, default=0, help="the number of the first run")
    parser.add_argument("--procedures", action="store_true", help="let the operator follow the manual's procedures")
    parser.add_argument("--mutants", nargs="*", choices=MUTANTS, metavar="NAME", help="take out these fixes, or each")
    parser.add_argument("--no-shrink", dest="shrinks", action="store_false", help="print failing runs as they are")
    parser.add_argument("--verbose", action="store_true", help="also print the program of each run that holds")
    arguments = parser.parse_args()
    gc.set_threshold(50_000)
    if arguments.mutants is None:
        search = PROCEDURES if arguments.procedures else SEARCH
        holds = search.report(arguments.seed, arguments.runs, shrinks=arguments.shrinks, is_verbose=arguments.verbose)
        for procedure, times in sorted(REACHED.items()):
            print(f"{times:5} {procedure}")
        return int(not holds)
    names = arguments.mutants or MUTANTS
    return int(not find_mutants(names, arguments.seed, arguments.runs, shrinks=arguments.shrinks))


if __name__ == "__main__":
    sys.exit(main())
