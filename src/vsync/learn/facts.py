"""What lessons can ask about a run. The answers come from its trace, so no lesson can have a wrong one.

Spec: VSProperties. Paper: Lamport 1978.
"""

from __future__ import annotations

import io
from typing import Final

from vsync.errors import InputError
from vsync.learn.run import LessonRun
from vsync.learn.schedules import violated_in
from vsync.traces.format import Header, Multicasted, ServiceEvent, TraceReader
from vsync.traces.record import Record
from vsync.traces.writer import encoded, header_fields

FACTS: Final = (
    "who delivers MESSAGE", "who lacks MESSAGE", "who runs", "who is in view NUMBER", "delivered by PROCESS",
    "first at PROCESS", "given to PROCESS", "causes of MESSAGE", "concurrent with MESSAGE", "violated", "written",
)  # fmt: skip


def trace_of(run: LessonRun) -> bytes:
    """The run as a file for `vsync check`."""
    # Without a view change, the order of ABCASTs binds only in a trace that says that nothing more will happen.
    is_over = run.setting.one_order and not run.world.gone and not run.world.network.arriving()
    header = Header(source="vsync learn", configuration={"moves": run.made}, complete=is_over or None)
    return b"".join(map(encoded, [header_fields(header), *run.events]))


def record_of(run: LessonRun, *, as_checked: bool = False) -> Record:
    """Return the service events of a run as a ``Record``, for drawing.

    With ``as_checked``, return the events as the checker saw them, for explaining a violation.
    """
    trace = b"".join(map(encoded, [header_fields(Header()), *(run.checked_events if as_checked else run.events)]))
    return Record(e for e in TraceReader(io.BytesIO(trace), "the run") if isinstance(e, ServiceEvent))


def delivered_by(run: LessonRun, process: str) -> list[str]:
    """The messages that a process has delivered, in order."""
    return [e["message"] for e in run.events if e["event"] == "deliver" and e["process"] == process]


def views_of(run: LessonRun) -> dict[str, list[tuple[int, list[str]]]]:
    """The views that each process has installed: their numbers and members."""
    views: dict[str, list[tuple[int, list[str]]]] = {}
    for event in run.events:
        if event["event"] == "install":
            views.setdefault(event["process"], []).append((event["view"]["id"], [*event["view"]["members"]]))
    return views


def causes_in(run: LessonRun) -> dict[str, set[str]]:
    """For each message, those whose multicasts have happened before its own."""
    record = record_of(run)
    sent = {event.line: event.message for event in record.events if isinstance(event, Multicasted)}
    return {name: {sent[k] for k in record.cone([line]) if k in sent} - {name} for line, name in sent.items()}


def answer_to(fact: str, run: LessonRun) -> set[str]:
    """Return the processes, messages or guarantees that a fact names. Raises ``InputError`` if it is unknown."""
    views, causes = views_of(run), causes_in(run)
    match fact.split():
        case ["who", "delivers", message] if message in causes:
            return {name for name in views if message in delivered_by(run, name)}
        case ["who", "lacks", message] if message in causes:
            return {name for name in run.members() if message not in delivered_by(run, name)}
        case ["who", "runs"]:
            return {*run.members()}
        case ["who", "is", "in", "view", number] if number.isdecimal():
            return {name for name in run.members() if views[name][-1][0] == int(number)}
        case ["delivered" | "first" as which, "by" | "at", process] if process in views:
            return {*delivered_by(run, process)[: 1 if which == "first" else None]}
        case ["given", "to", process] if process in views:
            state = next((e["state"] for e in run.events if e["event"] == "state" and e["process"] == process), "")
            return {*state.strip("{}").replace(",", "").split()}
        case ["causes", "of", message] if message in causes:
            return causes[message]
        case ["concurrent", "with", message] if message in causes:
            return {other for other in causes if message not in causes[other]} - causes[message] - {message}
        case ["written"]:
            return {*run.disk.written}
        case ["violated"]:
            return {*violated_in(run)}
    raise InputError(f"{fact!r} is not a fact about this run: choose from {'; '.join(FACTS)}")
