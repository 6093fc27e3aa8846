"""Has TLC replay traces that a test has recorded in the terms of a Trace module."""

from __future__ import annotations

from attrs import Factory, define

from vsync.modelcheck.validation.piece_modules import Recorded
from vsync.modelcheck.validation.pieces import Replayer
from vsync.modelcheck.validation.recorded.writing import Steps, Writer, counts, quoted, record, set_of, truth


@define
class Trace:
    """The values with which a trace starts, and its lines. Processes are numbered from 1."""

    start: dict = Factory(dict)
    lines: list[dict] = Factory(list)

    def add(self, action: str, **fields: object) -> None:
        self.lines.append({"action": action, **fields})


def rejected(module: str, traces: list[Trace], constant: str, processes: int) -> list[Trace]:
    """Return the traces that TLC rejects, each up to its forbidden line. ``constant`` names the set of processes."""
    writer = Writer(module=module, steps=lambda _: [], constants={constant: "RecordedProcesses"})
    parts = []
    for trace in traces:
        prologue = ", ".join(f"{name} |-> {_written(value)}" for name, value in trace.start.items())
        steps = [*enumerate(map(_written, trace.lines), start=1)]
        parts.append(Recorded(writer, Steps(prologue=prologue, processes=processes, steps=steps)))
    Replayer().check(parts)
    pairs = zip(traces, parts, strict=True)
    return [Trace(trace.start, trace.lines[: part.rejected[0]]) for trace, part in pairs if part.rejected]


def _written(value: object) -> str:
    match value:
        case bool():
            return truth(value)
        case str():
            return quoted(value)
        case list():
            return counts(value)
        case set():
            return set_of(map(str, sorted(value)))
        case dict():
            return record({name: _written(each) for name, each in value.items()})
    return str(value)
