"""The workloads of `vsync dev tools` by name, and one run of one of them."""

from __future__ import annotations

import contextlib
import json
import logging
from collections import Counter
from collections.abc import Callable, Collection
from functools import partial
from typing import Final

from attrs import frozen

from vsync.learn.examples.nodes import STEPS
from vsync.modelcheck.validation.protocol import check_protocol_with_tlc
from vsync.testing.campaign.node_logs import listening
from vsync_dev.tools import applications, live, steps, workloads
from vsync_dev.tools.scripting import partition_nodes

SIMULATED: Final[dict[str, Callable[[int], Counter[str]]]] = {
    "cohorts": workloads.cohorts,
    "semaphores": workloads.semaphores,
    "bank": workloads.bank,
    "migration": workloads.migration,
    "fab": applications.fab,
    "cohorts-cut": partial(workloads.cohorts, inject=partition_nodes),
    "bank-cut": partial(workloads.bank, inject=partition_nodes),
    "fab-cut": partial(applications.fab, inject=partition_nodes),
    **{f"twenty{step}": partial(applications.twenty, step) for step in STEPS},
}
LIVE: Final = {f"live{step}": partial(live.twenty, step) for step in STEPS}
"""Twenty questions on real processes."""


@frozen(kw_only=True)
class WorkloadRun:
    """One run: counts of what happened, why it failed (or ""), and the distinct steps of the tools, if recorded."""

    name: str
    seed: int
    counts: Counter[str]
    failure: str
    steps: set[str]


def run_workload(name_and_seed: tuple[str, int], *, record_steps: bool = False) -> WorkloadRun:
    """Run a workload with a seed. It fails if it raises, if a node logs an error, or if an entry raises."""
    name, seed = name_and_seed
    errors: list[str] = []
    counts = Counter[str]()

    def collect(record: logging.LogRecord) -> None:
        entry_has_raised = {"entry", "traceback"} <= set(getattr(record, "fields", ()))
        if record.levelno >= logging.ERROR or entry_has_raised:
            errors.append(record.getMessage())

    recording = steps.recorded() if record_steps else contextlib.nullcontext(set[str]())
    with listening(collect, logging.WARNING), recording as taken:
        try:
            counts = (SIMULATED | LIVE)[name](seed)
        except Exception as error:
            errors.append(repr(error))
    return WorkloadRun(name=name, seed=seed, counts=counts, failure="".join(errors[:1]), steps=taken)


def forbidden(taken: Collection[str]) -> list[str]:
    """Return those of these steps that the specification does not allow."""
    verdicts = check_protocol_with_tlc([json.loads(step)] for step in taken)
    return [step for step, verdict in zip(taken, verdicts, strict=True) if not (verdict.accepted and verdict.steps)]
