"""The workloads of `vsync dev tools` by name, and one run of one of them."""

from __future__ import annotations

import contextlib
import json
import logging
from collections import Counter
from collections.abc import Collection
from functools import partial
from typing import Final

from attrs import frozen

from vsync.learn.examples.nodes import STEPS
from vsync.modelcheck.validation.protocol import Recorded, accepted_parts
from vsync.modelcheck.validation.recorded.tools import TRACE_TOOLS, steps_of_tools
from vsync.sim.campaign import KIND
from vsync.testing.campaign.configuration import scripted
from vsync.testing.campaign.node_logs import has_entry_raised, listening
from vsync.testing.campaign.run import run_nodes
from vsync.testing.campaign.script import Script, ScriptedRun
from vsync.testing.campaign.tool_scripts import SCRIPTS
from vsync_dev.tools import applications, live, steps

SIMULATED: Final[dict[str, tuple[Script, int]]] = {
    **{name: (script, 3) for name, script in SCRIPTS.items()},
    "fab": (applications.fab, 3),
    "fab-cut": (partial(applications.fab, strike=ScriptedRun.partition), 3),
    **{f"twenty{step}": (partial(applications.twenty, step), server.nodes) for step, server in STEPS.items()},
}
"""The scripts, each with its number of servers."""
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
    """Run a workload with a seed."""
    name, seed = name_and_seed
    with steps.recorded() if record_steps else contextlib.nullcontext(set[str]()) as taken:
        counts, failure = _run_live(name, seed) if name in LIVE else _simulate(name, seed)
    return WorkloadRun(name=name, seed=seed, counts=counts, failure=failure, steps=taken)


def _simulate(name: str, seed: int) -> tuple[Counter[str], str]:
    script, servers = SIMULATED[name]
    run = run_nodes(scripted(servers), seed, script).run
    return Counter({what: n for what, n in run.counts.items() if not what.startswith(("event ", KIND))}), run.failure


def _run_live(name: str, seed: int) -> tuple[Counter[str], str]:
    records: list[logging.LogRecord] = []
    with listening(records.append, logging.WARNING):
        try:
            counts = LIVE[name](seed)
        except Exception as error:
            return Counter(), repr(error)
    errors = (each.getMessage() for each in records if each.levelno >= logging.ERROR or has_entry_raised(each))
    return counts, next(errors, "")


def forbidden(taken: Collection[str]) -> list[str]:
    """Return those of these steps that the specification does not allow."""
    verdicts = accepted_parts([Recorded(TRACE_TOOLS, steps_of_tools([json.loads(step)])) for step in taken])
    return [step for step, is_accepted in zip(taken, verdicts, strict=True) if not is_accepted]
