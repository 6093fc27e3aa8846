"""Makes the run of a seed on whole nodes, for a campaign, and repeats such a run from its trace for ``vsync
replay``.
"""

from __future__ import annotations

from itertools import zip_longest
from pathlib import Path
from typing import Any

import attrs
import msgspec

from vsync.errors import InputError
from vsync.files.whole_files import write_files, write_whole
from vsync.sim.campaign import Run, kept_trace
from vsync.sim.replaying.replay import Difference
from vsync.testing.campaign.configuration import NodeConfiguration, node_configuration_for
from vsync.testing.campaign.mutants import planted
from vsync.testing.campaign.run import Recorded, run_nodes
from vsync.traces.format import GROUP_NAME, TraceReader


def run_seed(configuration: NodeConfiguration, seed: int) -> Recorded:
    """Make a run with the configuration's mutant planted, and note the command that repeats it."""
    with planted(configuration.mutant):
        recorded = run_nodes(configuration, seed)
    flags = ("--all-steps",) * configuration.all_steps + ("--mutant", configuration.mutant) * bool(configuration.mutant)
    chosen: dict[str, Any] = {"all_steps": configuration.all_steps, "mutant": configuration.mutant}
    if configuration.workload != node_configuration_for(seed).workload:
        flags += ("--workload", configuration.workload)
    if configuration != attrs.evolve(node_configuration_for(seed, configuration.workload), **chosen):
        flags += ("--fault", configuration.faults[0][0]) if configuration.faults else ()
    repeat = ("vsync", "simulate", "--nodes", "--seed", str(seed), *flags)
    return attrs.evolve(recorded, run=attrs.evolve(recorded.run, repeat=repeat))


def campaign_run(
    seed: int,
    *,
    sample: Path | None,
    twice: bool,
    all_steps: bool,
    keep: Path,
    mutant: str = "",
    workload: str = "",
    fault: str = "",
) -> Run:
    """Make the run of a seed, as ``run_campaign`` asks for it. A failing one leaves its trace and its timeline."""
    configuration = attrs.evolve(node_configuration_for(seed, workload, fault), all_steps=all_steps, mutant=mutant)
    recorded = run_seed(configuration, seed)
    run = recorded.run
    if twice and not run.failure:
        again = run_seed(configuration, seed)
        is_same = (again.traces, again.timeline) == (recorded.traces, recorded.timeline)
        run = attrs.evolve(run, twice=True, error="" if is_same else "the same seed gives two different runs")
        if not is_same:  # only a campaign makes a run twice
            run = attrs.evolve(run, repeat=("vsync", "dev", "campaign", "--runs", "1", *run.repeat[2:]))
    if run.failure:
        sample = kept_trace(keep, seed)
        timeline = "".join(f"{line}\n" for line in recorded.timeline)
        write_files({sample: recorded.trace, sample.with_suffix(".log"): timeline.encode()})
    elif sample:
        write_whole(sample, recorded.trace.decode())
    return attrs.evolve(run, trace=sample)


def replay_trace(reader: TraceReader) -> tuple[Recorded, Difference | None]:
    """Make the run of a trace again from its header; return it with the first line that differs, if one does.

    Raises InputError if the header has no seed or no such configuration.
    """
    header = reader.header
    given = {
        name: header.configuration[name]
        for name in attrs.fields_dict(NodeConfiguration)
        if name in header.configuration
    }
    try:
        configuration, seed = msgspec.convert(given, NodeConfiguration), msgspec.convert(header.seed, int)
    except (msgspec.ValidationError, InputError) as error:
        raise InputError(f"{reader.name}: the header does not describe a run ({error}): record it again") from None
    recorded = run_seed(configuration, seed)
    made = (msgspec.json.decode(line) for line in recorded.trace.splitlines()[1:] if line)
    last = 1
    for numbered, came in zip_longest(reader.objects(), made):
        last, expected = numbered or (last + 1, None)
        if came and expected and GROUP_NAME not in expected:  # 0.14.0 wrote none, and the name is no part of the run
            came.pop(GROUP_NAME, None)
        if expected != came and not (expected is None and reader.truncated):
            return recorded, Difference(line=last, expected=expected, came=came)
    return recorded, None
