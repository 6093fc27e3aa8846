"""Golden traces: the service events that a scenario is expected to produce, stored beside its file.

A golden trace has no moves and no protocol steps, and it is compared process by process. So it stays valid when a
protocol changes in a way that no process can observe. Golden traces of earlier releases also have moves and protocol
steps; the comparison ignores them.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterable
from pathlib import Path

from vsync.sim.world import Line
from vsync.traces.format import open_trace
from vsync.traces.writer import encoded

SHOWN_MAX = 200
"""How many characters of an event a message shows."""


def golden_path(scenario_file: Path) -> Path:
    """Return the path of the golden trace of a scenario file."""
    return scenario_file.with_suffix(".jsonl")


def service_events(lines: Iterable[Line]) -> list[Line]:
    """Return the lines of a trace that are service events."""
    return [line for line in lines if "event" in line]


def golden_difference(golden: Path, lines: Iterable[Line]) -> str:
    """Describe the first service event in which a run differs from a golden trace; return "" if there is none.

    Raises:
        InputError: If the golden trace cannot be read.
    """
    actual: defaultdict[str, deque[Line]] = defaultdict(deque)
    for event in service_events(lines):
        actual[event["process"]].append(event)
    with open_trace(golden) as reader:
        for number, expected in reader.objects():
            if "event" not in expected:
                continue
            process = str(expected.get("process"))
            found = actual[process].popleft() if actual[process] else None
            if found is None or encoded(found) != encoded(expected):
                instead = _shown(found) if found else f"no further event of {process}"
                return f"line {number} of {golden.name} is {_shown(expected)}, but the run has {instead}"
    extra = next((events[0] for events in actual.values() if events), None)
    return f"the run has an event that {golden.name} lacks: {_shown(extra)}" if extra else ""


def _shown(event: Line) -> str:
    text = encoded(event).decode().strip()
    return text if len(text) <= SHOWN_MAX else f"{text[:SHOWN_MAX]}..."
