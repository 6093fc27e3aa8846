"""Runs on whole nodes, for `vsync simulate --nodes` and for `vsync replay` on their traces."""

import sys
from collections.abc import Sequence
from pathlib import Path

import attrs
from rich.text import Text

from vsync.cli.outcome import Exit, Outcome
from vsync.cli.simulation.replay_navigation import Target, nothing_has
from vsync.cli.terminal import Terminal
from vsync.files.whole_files import write_whole
from vsync.sim.campaign import Run
from vsync.sim.replaying.replay import ReplayResult, is_from_this_version
from vsync.testing.campaign.configuration import node_configuration_for
from vsync.testing.campaign.seeds import replay_trace, run_seed
from vsync.traces.format import STANDARD_STREAM, TraceReader


def simulate_nodes(seed: int, *, all_steps: bool, mutant: str, workload: str, fault: str, output: str) -> Run:
    """Makes the run of a seed, and writes its trace to a file or to standard output."""
    drawn = node_configuration_for(seed, workload, fault)
    recorded = run_seed(attrs.evolve(drawn, all_steps=all_steps, mutant=mutant), seed)
    if output == STANDARD_STREAM:
        sys.stdout.buffer.write(recorded.trace)
        sys.stdout.buffer.flush()
    else:
        write_whole(Path(output), recorded.trace.decode())
    return attrs.evolve(recorded.run, trace=Path(output))


def replay_nodes(reader: TraceReader, terminal: Terminal, *, step: bool, only: Sequence[str] = ()) -> Outcome:
    """Repeats a run from the seed in its trace. It has no moves: `step` shows the faults and the nodes' logs."""
    recorded, difference = replay_trace(reader)
    targets = [Target(words) for words in only]
    timeline = [line for line in recorded.timeline if all(target.is_in(line) for target in targets)]
    if step:
        terminal.show(*map(Text, timeline))
        if only and not timeline:
            terminal.say(nothing_has([*only]))
    departure = None if is_from_this_version(reader.header) else difference
    failure = recorded.run.failure if departure or not difference else ""
    if departure and failure:
        result, code = ReplayResult.FAILED, Exit.VIOLATED
        text = Text(f"another version recorded it, and the run that its seed gives now fails: {failure}", "bold red")
    elif departure:
        result, code = ReplayResult.DEPARTED, Exit.NOT_CHECKED
        text = Text(f"another version recorded it, and its seed gives a different run now, from {difference}", "yellow")
    elif difference:
        result, code = ReplayResult.DIFFERS, Exit.VIOLATED
        text = Text(f"the run differs at {difference}", "bold red")
    elif failure:
        result, code = ReplayResult.FAILED, Exit.VIOLATED
        text = Text(f"the same run again, and it fails: {failure}", "bold red")
    else:
        result, code = ReplayResult.EXACT, Exit.HOLDS
        text = Text(f"the same run again, all {recorded.run.lines} lines", "green")
    terminal.show(Text.assemble(f"{reader.name}: ", text, "."))
    fields = {
        "file": reader.name,
        "result": result.value,
        "release": reader.header.release,
        "moves": 0,
        "skipped": 0,
        "departure": attrs.asdict(departure) if departure else None,
        "lines": recorded.run.lines - 1,
        "truncated": reader.truncated,
        "difference": attrs.asdict(difference) if difference else None,
        "failure": {"line": recorded.run.lines, "sentence": failure} if failure else None,
        **({"steps": [], "timeline": timeline} if step else {}),
    }
    return Outcome(exit=code, fields=fields)
