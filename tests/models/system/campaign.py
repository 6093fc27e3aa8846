"""Runs of the system's model as those of a campaign, which spreads them over cores. `vsync verify` makes one."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import attrs

from models.system import loop
from models.system.saved_runs import described
from models.system.situations import Situation
from vsync.check.checker import check_file
from vsync.files.shell import command
from vsync.sim import campaign
from vsync.sim.configuration import Configuration
from vsync.sim.environment.moves import move_name
from vsync.sim.seeded.faults import faults_of
from vsync.sim.simulation import Outcome

_KEYS = (*attrs.fields_dict(Configuration), "link_window", "late_states", "state_bytes", "own_cuts", "thresholds")
Drawn = attrs.make_class("Drawn", {key: attrs.field(default=None) for key in _KEYS}, frozen=True, kw_only=True)
"""What was drawn for a run's world. Its JSON keeps the keys of a seeded run, with null for those that were not."""


def make_run(seed: int, *, sample: Path | None, twice: bool, all_steps: bool, keep: Path) -> campaign.Run:
    """Make the run with this number, as ``campaign.MakeRun`` says. It is made once, and draws ``all_steps`` itself."""
    environment, error = loop.one_run(seed)
    run, world = environment.run, environment.world
    trace = keep / f"seed-{seed}.jsonl" if error else sample
    if trace:
        run.write(trace, has_failed=error is not None)
    counts = world.counts + Counter(f"move {move_name(move)}" for _, move in run.made)
    counts.update(situation.value for situation in run.situations)
    counts.update({f"crash amid {operation}": times for operation, times in world.interrupted.items()})
    settled = environment.keeps_majority()
    outcome = Outcome(blocked=not settled, settled=settled, unsettled="", counts=counts, virtual_ms=environment.now_ms)
    return campaign.Run(
        seed=seed,
        configuration=Drawn(**run.configuration),
        check_result=check_file(trace) if trace else world.checker.result(),
        outcome=None if error else outcome,
        counts=counts,
        faults=faults_of(counts),
        lines=trace.read_bytes().count(b"\n") if trace else 0,
        error=described(error) if error else "",
        trace=trace,
    )


def first_failure(report: campaign.Report, keep: Path) -> str:
    """Shrink the first failing run of a campaign, save it beside the whole one, and describe it. Empty without one."""
    for failure in report.failures:
        environment, error = loop.one_run(failure.seed)
        if error:
            path = keep / f"seed-{failure.seed}-shrunk.jsonl"
            return f"{loop.report(environment.run, error, path)}\nTo repeat the run: vsync replay {command(path)}"
    return ""


def situations(report: campaign.Report) -> dict[str, int]:
    """Return how many runs of a campaign have reached each hard situation."""
    return {situation.value: report.counts[situation.value] for situation in Situation}
