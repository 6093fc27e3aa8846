"""Golden traces: the service events that a scenario is expected to produce, stored beside its file.

A golden trace has no moves and no protocol steps, and it is compared process by process. So it stays valid when a
protocol changes in a way that no process can observe. Golden traces of earlier releases also have moves and protocol
steps; the comparison ignores them.
"""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from vsync.sim.replaying.comparison import Difference, EventComparison
from vsync.sim.world import Line
from vsync.traces.format import open_trace


def golden_path(scenario_file: Path) -> Path:
    """Return the path of the golden trace of a scenario file."""
    return scenario_file.with_suffix(".jsonl")


def service_events(lines: Iterable[Line]) -> list[Line]:
    """Return the lines of a trace that are service events, without the digests that they have among steps."""
    return [{key: value for key, value in line.items() if key != "digest"} for line in lines if "event" in line]


def golden_difference(golden: Path, lines: Iterable[Line]) -> str:
    """Describe the first service event in which a run differs from a golden trace; return "" if there is none.

    Raises:
        InputError: If the golden trace cannot be read.
    """
    difference = first_golden_difference(golden, lines)
    return f"the run differs from {golden.name} at {difference}" if difference else ""


def first_golden_difference(golden: Path, lines: Iterable[Line]) -> Difference | None:
    """Like `golden_difference`, but return the difference itself."""
    comparison = EventComparison()
    with open_trace(golden) as reader:
        for number, fields in reader.objects():
            for event in service_events([fields]):
                comparison.add_expected(number, event)
        end = reader.lines + 1
    for fields in service_events(lines):
        comparison.add_actual(end, fields)
    return comparison.first_difference()
