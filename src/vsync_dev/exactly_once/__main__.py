"""The command. It exits with 1 if the promise is broken, also by a mutant, and prints what the runs have exercised."""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import gc
import sys
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from vsync.cli.options import positive
from vsync.errors import EngineError
from vsync_dev.exactly_once.experiment import Experiment
from vsync_dev.exactly_once.machine import ExactlyOnceSearch
from vsync_dev.exactly_once.mutants import MUTANTS
from vsync_dev.machines.long_search import LongSearch

REPORT_PARTITIONS: Final = 10


def _simulate(given: argparse.Namespace) -> bool:
    search = LongSearch(ExactlyOnceSearch, steps=1 + given.faults)
    with MUTANTS[given.mutant].applied() if given.mutant else contextlib.nullcontext():
        holds = search.report(given.seed, given.runs, shrinks=given.shrinks, is_verbose=given.verbose)
    _print_counts(ExactlyOnceSearch.totals)
    return holds


def _run_processes(given: argparse.Namespace) -> bool:
    def show_progress(done: int) -> None:
        if done % REPORT_PARTITIONS == 0 or done == given.partitions:
            print(f"after {done} partitions, the sum is exact", flush=True)

    with tempfile.TemporaryDirectory(prefix="vsync-exactly-once-") as folder:
        experiment = Experiment(Path(folder), given.seed, given.mutant or "")
        try:
            asyncio.run(experiment.run(given.partitions, show_progress))
        except (AssertionError, EngineError) as error:
            print(f"the run fails: {error}")
            return False
        finally:
            _print_counts(experiment.ledger.counts)
    return True


def _print_counts(counts: Mapping[str, int]) -> None:
    for name, count in sorted(counts.items()):
        print(f"{count:9,}  {name}")


def main(arguments: list[str] | None = None) -> int:
    """Make the runs, and return the exit code."""
    description = "Add to a counter in sessions under faults, and check that the sum is exact."
    parser = argparse.ArgumentParser(prog="python -m vsync_dev.exactly_once", description=description)
    kinds = parser.add_subparsers(required=True, metavar="KIND")
    simulated = kinds.add_parser("simulated", help="random runs of simulated nodes")
    simulated.add_argument("--runs", type=positive, default=200, help="how many runs to make (default: 200)")
    simulated.add_argument("--faults", type=positive, default=3, help="how many faults a run has (default: 3)")
    simulated.add_argument("--seed", type=int, default=0, help="the number of the first run")
    simulated.add_argument("--no-shrink", dest="shrinks", action="store_false", help="print failing runs as they are")
    simulated.add_argument("--verbose", action="store_true", help="also print the program of each run that holds")
    simulated.set_defaults(run=_simulate)
    real = kinds.add_parser("real", help="one run of four real processes on this host")
    real.add_argument("--partitions", type=positive, default=100, help="how many partitions to make (default: 100)")
    real.add_argument("--seed", type=int, default=0, help="the seed for the faults")
    real.set_defaults(run=_run_processes)
    for kind in (simulated, real):
        kind.add_argument("--mutant", choices=MUTANTS, help="plant this bug, with which the command must fail")
    given = parser.parse_args(arguments)
    return int(not given.run(given))


if __name__ == "__main__":
    gc.set_threshold(50_000)
    sys.exit(main())
