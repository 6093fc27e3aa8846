"""Long traces for measurements: a few simulated runs, repeated under new names.

The runs have all kinds of multicasts, joins, leaves, crashes and state transfers. They are written again and again
until there are enough events. Each repetition has new names for processes, groups and messages, and ends with a crash
of all live processes. So the trace is legal, and its parts are independent.
"""

from collections.abc import Callable, Iterator, Mapping
from itertools import chain, count, cycle, islice
from pathlib import Path
from typing import Any, Final

from vsync.sim.configuration import Configuration
from vsync.sim.simulation import Simulation
from vsync.traces.format import Crashed, Header
from vsync.traces.writer import TraceWriter

RUNS: Final = 8
"""The number of different runs."""
MULTICASTS_MAX: Final = 1000
Fields = dict[str, Any]


def write_long_trace(path: Path, events: int, *, on_run: Callable[[], object] = lambda: None) -> None:
    """Writes a legal trace with `events` service events; `on_run` is called after each simulated run."""
    with TraceWriter(path, Header(source="vsync bench")) as writer:
        for fields in islice(_repeated(_runs(events, on_run)), events):
            writer.write(fields)


def events_of_run(configuration: Configuration, seed: int, *, recording: bool = False) -> list[Fields]:
    """Returns the service events of one simulated run, as the fields of their lines."""
    events: list[Fields] = []

    def keep(line: Mapping[str, Any]) -> None:
        if "event" in line:
            events.append(dict(line))

    Simulation(configuration, seed, recording=recording, on_line=keep).run()
    return events


def _runs(events: int, on_run: Callable[[], object]) -> list[list[Fields]]:
    """Returns the simulated runs: no more and no longer than needed."""
    multicasts = max(20, min(MULTICASTS_MAX, events // 10))
    configuration = Configuration(
        sites=5,
        processes=8,
        groups=3,
        memberships=2,
        multicasts=multicasts,
        abcasts=multicasts // 4,
        uniform=multicasts // 8,
        gbcasts=multicasts // 50,
        flushes=multicasts // 50,
        joins=4,
        process_crashes=3,
        leaves=2,
        recoveries=2,
        storm_ms=30 * multicasts,
    )
    runs: list[list[Fields]] = []
    for seed in range(1, RUNS + 1):
        if sum(map(len, runs)) < events:
            runs.append(events_of_run(configuration, seed))
            on_run()
    return runs


def _repeated(runs: list[list[Fields]]) -> Iterator[Fields]:
    """Yields the events of the runs again and again, each time under new names and with crashes at the end."""
    for number, run in zip(count(1), cycle(runs), strict=False):
        names = {fields["process"]: None for fields in run}
        for fields in run:
            if fields["event"] == Crashed.kind:
                del names[fields["process"]]
        crashes = [{"event": Crashed.kind, "process": process} for process in names]
        for fields in chain(run, crashes):
            yield _renamed(fields, f"{number}/")


def _renamed(fields: Fields, prefix: str) -> Fields:
    renamed = dict(fields)
    for key in ("process", "group", "message", "sender"):
        if key in renamed:
            renamed[key] = prefix + renamed[key]
    if "to" in renamed:
        renamed["to"] = [prefix + name for name in renamed["to"]]
    if renamed["event"] == "install":
        view = renamed["view"]
        renamed["view"] = view | {"members": [prefix + name for name in view["members"]]}
    return renamed
