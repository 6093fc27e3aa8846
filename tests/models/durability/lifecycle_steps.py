"""Validates the steps of nodes in random runs: ``PYTHONPATH=tests python -m models.durability.lifecycle_steps``.

The runs are those of ``DurabilitySearch``, in batches with a seed each. TLC replays the steps of the nodes' lifecycles,
and of the members of the logged service. The trace of a run that it rejects is kept, for ``vsync check --spec``.

``Lifecycle`` assumes that a node's votes are kept or lost, and never put back to an older copy. So in a run that rolls
back a whole data directory, only the steps of the members are checked.

Spec: TraceLifecycle, TraceDurability.
"""

from __future__ import annotations

import argparse
import shutil
import sys
import tempfile
from collections import Counter
from collections.abc import Collection, Mapping
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any, ClassVar, Final
from unittest.mock import patch

import hypothesis
from msgspec.structs import replace

from models.durability.machine import DurabilitySearch
from vsync.modelcheck.validation.node_steps import as_one_run
from vsync.modelcheck.validation.protocol import check_protocol_with_tlc
from vsync.node.site.recorder import NODE_STEPS
from vsync.node.site.recording import SiteRecorder
from vsync.testing import node_faults
from vsync.testing.cluster import joined_by_run
from vsync.traces.format import open_trace

BATCH_RUNS: Final = 25
MODULES: Final = ("Lifecycle", "Durability")


class RecordedSearch(DurabilitySearch):
    """The search for a loss of durability, with the steps of its nodes recorded."""

    node_settings: ClassVar[Mapping[str, Any]] = {"steps": True}
    has_rolled_back_votes = False

    def _roll_back(self, fault: node_faults.LoseDisk) -> None:
        self.has_rolled_back_votes |= fault.files == "*"
        super()._roll_back(fault)

    def trace(self) -> Path:
        """Return the trace with the nodes' steps so far. It is deleted at the end of the run."""
        (joined,) = joined_by_run(sorted(self.cluster.directory(1).parent.glob(f"*{NODE_STEPS}")))
        return joined


def without_site_steps() -> AbstractContextManager[object]:
    """Let the recorders of sites leave out the steps that would take most of the time."""

    def recorder(settings: Any, *others: Any) -> SiteRecorder:
        return SiteRecorder(replace(settings, steps=False), *others)

    return patch("vsync.node.supervision.supervisor.SiteRecorder", recorder)


def lifecycle_steps(trace: Path) -> list[dict[str, Any]]:
    """Return the lifecycle's steps in a trace, in their order."""
    return steps_in(trace, ["Lifecycle"])


def steps_in(trace: Path, modules: Collection[str]) -> list[dict[str, Any]]:
    """Return the steps of these modules in a trace, in their order."""
    with open_trace(trace) as reader:
        own = [each for each in reader.objects() if each[1].get("action", "").partition("!")[0] in modules]
    return [dict(line) for _, line in as_one_run(own)]


def record_batch(seed: int, runs: int, folder: Path) -> dict[Path, set[str]]:
    """Make random runs, and write their traces into the folder. Return each with the modules that apply to it."""
    traces: dict[Path, set[str]] = {}

    class Search(RecordedSearch):
        def at_end(self) -> None:
            super().at_end()
            trace = shutil.copyfile(self.trace(), folder / f"{seed}-{len(traces)}.jsonl")
            traces[trace] = {"Durability"} if self.has_rolled_back_votes else set(MODULES)

    phases = [hypothesis.Phase.generate]
    settings = hypothesis.settings(max_examples=runs, stateful_step_count=12, database=None, phases=phases)
    with without_site_steps():
        hypothesis.seed(seed)(Search).search(settings)
    return traces


def main() -> int:
    """Make and check the runs, and return the exit code."""
    parser = argparse.ArgumentParser(description="Have TLC validate the steps of nodes in random runs.")
    parser.add_argument("--runs", type=int, default=2 * BATCH_RUNS, help="how many runs to make")
    parser.add_argument("--seed", type=int, default=0, help="the seed of the first batch")
    parser.add_argument("--module", choices=MODULES, help="check only the steps of this module")
    arguments, accepted, rejected, taken = parser.parse_args(), 0, 0, Counter[str]()
    folder = Path(tempfile.mkdtemp(prefix="vsync-lifecycle-"))
    for seed, done in enumerate(range(0, arguments.runs, BATCH_RUNS), arguments.seed):
        traces = record_batch(seed, min(BATCH_RUNS, arguments.runs - done), folder)
        if arguments.module:
            traces = {trace: {arguments.module} for trace, modules in traces.items() if arguments.module in modules}
        runs = [steps_in(trace, modules) for trace, modules in traces.items()]
        taken.update(line["action"] for run in runs for line in run)
        for trace, result in zip(traces, check_protocol_with_tlc(runs, explain=True), strict=True):
            if result.accepted and result.steps:
                accepted += 1
                trace.unlink()
            else:
                rejected += 1
                print(f"{trace}:", "\n".join(result.told()) or "no step was checked")
        print(f"after seed {seed}: {accepted} runs are accepted, {rejected} rejected", flush=True)
    print(f"{taken.total()} steps:", ", ".join(f"{count} {name}" for name, count in taken.most_common()))
    if not rejected:
        folder.rmdir()
    return int(rejected > 0)


if __name__ == "__main__":
    sys.exit(main())
