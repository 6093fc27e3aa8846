"""Runs on whole nodes, for `vsync simulate --nodes` and for `vsync replay` on their traces."""

import sys
from pathlib import Path

import attrs
from rich.text import Text

from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.dev.nodes.campaign import replay_trace, run_seed
from vsync.dev.nodes.configuration import node_configuration_for
from vsync.sim.campaign import Run
from vsync.traces.format import STANDARD_STREAM, TraceReader
from vsync.traces.writer import write_whole


def simulate_nodes(seed: int, *, all_steps: bool, mutant: str, output: str) -> Run:
    """Makes the run of a seed, and writes its trace to a file or to standard output."""
    recorded = run_seed(attrs.evolve(node_configuration_for(seed), all_steps=all_steps, mutant=mutant), seed)
    if output == STANDARD_STREAM:
        sys.stdout.buffer.write(recorded.trace)
        sys.stdout.buffer.flush()
    else:
        write_whole(Path(output), recorded.trace.decode())
    return attrs.evolve(recorded.run, trace=Path(output))


def replay_nodes(reader: TraceReader, terminal: Terminal, *, step: bool) -> Outcome:
    """Repeats a run from the seed in its trace. It has no moves: `step` shows the faults and the nodes' logs."""
    recorded, difference = replay_trace(reader)
    if step:
        terminal.show(*map(Text, recorded.timeline))
    failure = "" if difference else recorded.run.failure
    if difference:
        terminal.show(Text(f"{reader.name}: the run differs in {difference}.", style="bold red"))
    elif failure:
        terminal.show(Text(f"{reader.name}: the same run again, and it fails: {failure}.", style="bold red"))
    else:
        terminal.show(Text(f"{reader.name}: the same run again, all {recorded.run.lines} lines.", style="green"))
    fields = {
        "file": reader.name,
        "moves": 0,
        "lines": recorded.run.lines - 1,
        "truncated": reader.truncated,
        "difference": attrs.asdict(difference) if difference else None,
        "failure": {"line": recorded.run.lines, "sentence": failure} if failure else None,
        **({"steps": [], "timeline": list(recorded.timeline)} if step else {}),
    }
    return Outcome(exit=Exit.VIOLATED if difference or failure else Exit.HOLDS, fields=fields)
