"""The runner of seeded tests: it makes one run per seed, here or in worker processes, and reports the failing ones.

Campaigns, the search for mutants and `vsync conform` differ only in what one run is and when it has failed.
"""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable, Collection, Generator
from functools import partial
from typing import Generic, TypeVar

from attrs import define, field

from vsync.jobs import cluster, workers

Seed = TypeVar("Seed")
Result = TypeVar("Result")


@define(kw_only=True)
class SeedReport(Generic[Seed, Result]):
    """The outcome of `run_seeds`.

    Attributes:
        finished: How many runs were finished.
        failures: The failing runs as pairs of seed and result, in the order in which the seeds were given.
        error: Why the workers were lost before all runs were finished; empty if they were not.
    """

    finished: int = 0
    failures: list[tuple[Seed, Result]] = field(factory=list)
    error: str = ""


def run_seeds(
    work: Callable[[Seed], Result],
    seeds: Collection[Seed],
    *,
    failed: Callable[[Result], object] = bool,
    max_failures: int | None = None,
    on_result: Callable[[Result], object] = lambda result: None,
    cores: int = 1,
    scheduler: str = "",
    stop: threading.Event | None = None,
) -> SeedReport[Seed, Result]:
    """Call `work(seed)` for each seed, and collect the failures.

    Args:
        work: Makes one run. With several cores or a scheduler it must be picklable.
        seeds: Numbers, or any other values that determine a run.
        failed: Whether a result is a failure. By default, every true result is one.
        max_failures: Stop after this many failures.
        on_result: Called in this process with each result, in the order of completion.
        cores: The number of worker processes. With one, this process makes the runs, in order.
        scheduler: The address of a Dask scheduler, whose workers then make the runs.
        stop: Once this event is set, no further run begins.

    Returns:
        A report on the finished runs. If the workers are lost midway, its `error` says so.

    Raises:
        EngineError: The workers were lost before any run was finished.
        Exception: Whatever `work` or `on_result` raises.
    """
    report: SeedReport[Seed, Result] = SeedReport()
    numbered_work = partial(_run_numbered, work)
    results: Generator[tuple[int, Seed, Result], None, None]
    if scheduler:
        results = cluster.results_of(numbered_work, enumerate(seeds), scheduler=scheduler, stop=stop)
    else:
        results = workers.results_of(numbered_work, enumerate(seeds), cores=min(cores, len(seeds)) or 1, stop=stop)
    failures: dict[int, tuple[Seed, Result]] = {}
    try:
        with contextlib.closing(results):
            for index, seed, result in results:
                report.finished += 1
                on_result(result)
                if failed(result):
                    failures[index] = seed, result
                    if len(failures) == max_failures:
                        break
    except workers.WorkersLost as lost:
        if not report.finished:
            raise
        report.error = str(lost)
    report.failures = [failures[index] for index in sorted(failures)]
    return report


def first_failure(
    work: Callable[[Seed], Result], seeds: Collection[Seed], failed: Callable[[Result], object] = bool
) -> tuple[Seed, Result] | None:
    """Try the seeds in order in this process; return the first one that fails with its result, or None."""
    return next(iter(run_seeds(work, seeds, failed=failed, max_failures=1).failures), None)


def _run_numbered(work: Callable[[Seed], Result], numbered: tuple[int, Seed]) -> tuple[int, Seed, Result]:
    index, seed = numbered
    return index, seed, work(seed)
