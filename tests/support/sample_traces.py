"""The good and bad traces of the tree, and simulated runs, for tests of the checkers."""

import io
from functools import lru_cache
from pathlib import Path

import attrs

from vsync.files.locate import traces_directory
from vsync.sim.campaign import configuration_for
from vsync.traces.format import Header, Moved, ServiceEvent, Stepped, TraceReader, open_trace
from vsync.traces.merge import merge
from vsync.traces.writer import TraceWriter, encoded, header_fields
from vsync_dev.bench.long_trace import events_of_run

GOOD = [path for part in ("good", "scenarios") for path in sorted((traces_directory() / part).rglob("*.jsonl"))]


BAD = [path for part in ("bad", "foreign") for path in sorted((traces_directory() / part).rglob("*.jsonl"))]


def named(path: Path) -> str:
    return f"{path.parent.name}/{path.stem}"


def read(path: Path) -> list[ServiceEvent]:
    with open_trace(path) as reader:
        return list(merge(reader))


@lru_cache
def run_of(seed: int) -> tuple[ServiceEvent, ...]:
    """The service events of a run of the implementation, in a configuration drawn from the seed."""
    configuration = attrs.evolve(configuration_for(seed), links=False, detector=False)
    reader = TraceReader(io.BytesIO(encoded(header_fields(Header()))), "a run")
    events = (reader.event(line, fields) for line, fields in enumerate(events_of_run(configuration, seed), start=2))
    return tuple(event for event in events if event is not None and not isinstance(event, Stepped | Moved))


def written(events, folder: str, **header) -> Path:
    with TraceWriter(path := Path(folder) / "trace.jsonl", Header(**header)) as writer:
        for event in events:
            writer.write(event)
    return path
