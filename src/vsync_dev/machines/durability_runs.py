"""Many runs of ``DurabilitySearch``: ``python -m vsync_dev.machines.durability_runs --runs 3000``.

The runs come in batches, each with a seed of its own. The seed also chooses from two to five nodes, embedded or at
daemons. A batch ends with its first failure, which is printed as a program.
"""

from __future__ import annotations

import argparse
import sys
import traceback
from itertools import count
from typing import Final

import hypothesis

from vsync_dev.machines.durability import DurabilitySearch

BATCH_RUNS: Final = 25


def run_batch(seed: int, runs: int = BATCH_RUNS) -> int:
    """Return how many runs were checked to their end, or raise the error of one that fails."""
    checked = count()

    class Search(DurabilitySearch):
        nodes, daemons = 2 + seed % 4, seed % 8 >= 4

        def at_end(self) -> None:
            super().at_end()
            next(checked)

    settings = hypothesis.settings(max_examples=runs, stateful_step_count=12, database=None, derandomize=False)
    hypothesis.seed(seed)(Search).search(settings)
    return next(checked)


def main() -> int:
    """Make the runs, and return the exit code."""
    parser = argparse.ArgumentParser(description="Search for a run in which the promise of durability is broken.")
    parser.add_argument("--runs", type=int, default=8 * BATCH_RUNS, help="how many runs to make")
    parser.add_argument("--seed", type=int, default=0, help="the seed of the first batch")
    arguments, held, failed = parser.parse_args(), 0, 0
    for seed, done in enumerate(range(0, arguments.runs, BATCH_RUNS), arguments.seed):
        try:
            held += run_batch(seed, min(BATCH_RUNS, arguments.runs - done))
        except Exception:
            failed += 1
            traceback.print_exc(limit=-4, chain=False, file=sys.stdout)
        print(f"after seed {seed}: {held} runs hold, {failed} fail", flush=True)
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
