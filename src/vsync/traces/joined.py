"""Joins the logs of several nodes, each a file with its own header, into one trace.

Line n of the trace is line n of the concatenated files. Lines without an event, such as the further headers, are blank.
The logs that end early are listed in the header, so the trace gets the same verdict wherever it is checked later.
"""

import contextlib
import json
import shutil
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, BinaryIO

import attrs
import msgspec
from msgspec.structs import replace

from vsync.errors import InputError
from vsync.traces.compact import processes_of_gap
from vsync.traces.ends import ORIGIN, WITHOUT_MARKS, EarlyEnd, end_mark, end_of, listed_ends, listing
from vsync.traces.format import (
    ANYWHERE,
    FORMAT,
    GAP,
    NEXT_PART,
    Crashed,
    Header,
    Marked,
    NoHeader,
    ServiceEvent,
    TraceReader,
    open_trace,
)
from vsync.traces.headers import JOINED, common_header
from vsync.traces.rotated import (
    ENDING_EARLY,
    LATE_STARTS,
    REMOVES,
    RESTATED,
    Continuity,
    LateStart,
    as_declared,
    in_order,
    is_rotated,
    late_starts,
    may_lack_logs,
    part_of,
)
from vsync.traces.writer import encoded, header_fields


@attrs.frozen(kw_only=True)
class Joined:
    """The result of `join`.

    `first_lines` gives, for each input file, the line of the joined trace at which it begins.
    """

    first_lines: dict[str, int]


def join(files: Sequence[tuple[str, Path]], target: Path, *, origins: bool = False, marks_end: bool = False) -> Joined:
    """Writes the logs of several nodes as one trace.

    Args:
        files: The logs, each as its name for error messages and its path. Each is read once, so it may be a pipe.
        target: The file to write.
        origins: Whether each event gets a field with its original file and line.
        marks_end: Whether the trace gets an end marker of its own.

    Returns:
        Where each log begins.

    Raises:
        InputError: If a file is not a valid trace, or the headers do not fit together.
    """
    first_lines: dict[str, int] = {}
    headless: list[NoHeader] = []
    with tempfile.TemporaryFile() as body, target.open("wb") as trace:
        joiner = _Joiner(body, origins=origins)
        for name, path in in_order(files):
            try:
                with _opened(name, path) as reader:
                    first_lines[name] = joiner.written + 1
                    joiner.add(name, reader)
            except NoHeader as error:
                headless.append(error)
                joiner.ends.append(EarlyEnd(log=name, processes=(), lost=f"{name} is cut off in its header"))
        if not first_lines:
            raise headless[0]
        joiner.add_gaps_of_others()
        trace.write(encoded(header_fields(attrs.evolve(joiner.header(), marks_end=marks_end or None))))
        body.seek(1)
        shutil.copyfileobj(body, trace)
        if marks_end:
            trace.write(encoded(end_mark()))
    return Joined(first_lines=first_lines)


@attrs.define
class _Log:
    """What has been learnt about one log while joining. A rotated log consists of several files (parts)."""

    running: dict[str, bool] = attrs.field(factory=dict)
    """For each process of the log: True unless its last event is a crash."""
    writers: set[str] = attrs.field(factory=set)
    """The processes that write this log themselves.

    Crashes and `mark` events do not count, as a supervisor may log those.
    """
    with_gaps: set[str] = attrs.field(factory=set)
    clock: int = 0
    end: EarlyEnd | None = None
    """How the log's latest part ends early, or None if that part is complete."""
    promises_a_part: bool = False
    has_mark: bool = True
    """Whether the log's end can be verified: its header promises an end marker or completeness, and no event is
    imported.
    """


class _Joiner:
    """Copies the events of several log files to the stream `body`, and collects the facts for the joined trace's
    header.
    """

    def __init__(self, body: BinaryIO, *, origins: bool) -> None:
        self.written = 0  # lines
        self.ends: list[EarlyEnd] = []
        self._body, self._origins = body, origins
        self._headers: list[Header] = []
        self._unknown_fields: set[str] = set()
        self._continuity = Continuity()
        self._logs: dict[tuple[str | None, str] | int, _Log] = {}  # by run and name if rotated, else by number
        self._crashed: set[str] = set()
        self._declared_and_empty = 0
        self._late_starts: list[LateStart] = []

    def add(self, name: str, reader: TraceReader) -> None:
        """Appends the events of one file to the joined trace.

        The file may contain several logs, each with its own header.
        """
        before = self.written
        log = self._begin(name, _refuse_joined(name, reader.header), before + 1)
        for line, fields in reader.objects():
            if fields.get("format") == FORMAT:
                self._finish(name, log, reader, is_last=False)
                reader.begin_log(fields)
                log = self._begin(name, reader.header, before + line)
                continue
            event = reader.event(line, fields)  # which refuses what is wrong, with the name of the file
            if isinstance(event, ServiceEvent):
                if not self._continuity.is_new(event, restated=RESTATED in fields):
                    continue
                log.running[event.process] = event.kind != Crashed.kind
                if not isinstance(event, (Marked, Crashed)):
                    log.writers.add(event.process)
                elif isinstance(event, Marked) and event.label == GAP:
                    log.with_gaps |= processes_of_gap(event, fields)
                    if event.process in self._crashed and event.process not in log.writers:
                        fields[ANYWHERE] = True  # it follows the crash only because of the order of the files
                elif isinstance(event, Crashed):
                    self._crashed.add(event.process)
                if ORIGIN in fields:
                    log.has_mark = False
                if self._origins:
                    fields.setdefault(ORIGIN, f"{name}:{line}")
            if type(clock := fields.get("clock")) is int:
                log.clock = clock
            self._write(before + line, fields)
        self._finish(name, log, reader, is_last=True)
        self._skip_to(before + reader.lines)
        self._unknown_fields |= reader.unknown_fields

    def add_gaps_of_others(self) -> None:
        """Writes an extra gap for each process whose gap was declared in a log that the process does not write itself.

        The position of such a gap in the process's own log is unknown, so the extra gap has the field `ANYWHERE`.
        """
        writers = {process for log in self._logs.values() for process in log.writers}
        declared = {process for log in self._logs.values() for process in log.with_gaps - log.writers}
        for process in sorted(declared & writers):
            self._write(self.written + 1, {"event": "mark", "label": GAP, "process": process, ANYWHERE: True})

    def header(self) -> Header:
        """Returns the header of the trace, once all files are added."""
        ends = [*self.ends, *(log.end for log in self._logs.values() if log.end)]
        configuration = listing(ends)
        unmarked = (log for log in self._logs.values() if not log.has_mark)
        configuration[WITHOUT_MARKS] = [process for log in unmarked for process, runs in log.running.items() if runs]
        if count := self._declared_and_empty + self._continuity.logs_lacking_parts:
            configuration[ENDING_EARLY] = count
        if any(map(may_lack_logs, self._headers)):
            configuration[REMOVES] = True
        if self._late_starts:
            configuration[LATE_STARTS] = msgspec.to_builtins(self._late_starts)
        return common_header(self._headers, self._continuity.with_gaps(), configuration, self._unknown_fields)

    def _begin(self, name: str, header: Header, line: int) -> _Log:
        """Processes the header of a log, or of a further part of a rotated log, and returns the record of that log.

        `line` is the header's line in the joined trace. If the end of the previous part is missing, a gap is written
        there.
        """
        part = part_of(header)
        if part and (header.run, part.log) not in self._logs:
            self._late_starts += late_starts(header, name)
        log = self._logs.setdefault((header.run, part.log) if part else len(self._headers), _Log())
        self._headers.append(as_declared(header, is_joined=True))
        self.ends += listed_ends(header, name)
        log.has_mark &= bool(header.marks_end or header.complete)
        end, log.end = log.end, None
        if log.promises_a_part and self._continuity.is_next(header):
            end = None
        self._continuity.begin(header, after_loss=end is not None)
        if end:  # the log continues, so whatever the part before lacks is known to be lost, and is a gap
            self.ends.append(replace(end, lost=end.lost or f"the end of {end.log} is missing"))
            if end.processes:
                gap = {"event": "mark", "label": GAP, "process": end.processes[0], "processes": end.processes}
                self._write(line, gap)
        return log

    def _finish(self, name: str, log: _Log, reader: TraceReader, *, is_last: bool) -> None:
        """Records whether the log or part that `reader` has just finished is complete.

        `is_last` says that the file ends too.
        """
        header = self._headers[-1]
        if header.incomplete is True and not is_rotated(header):  # it speaks only for its own processes
            self._headers[-1] = attrs.evolve(header, incomplete=tuple(log.running))
            self._declared_and_empty += not log.running
        if end := end_of(reader, name, is_last=is_last):
            running = tuple(process for process, runs in log.running.items() if runs)
            log.end = replace(end, processes=running, clock=log.clock)
        log.promises_a_part = reader.end_label == NEXT_PART

    def _write(self, line: int, fields: dict[str, Any]) -> None:
        self._skip_to(line - 1)
        self._body.write(json.dumps(fields, ensure_ascii=False).encode() + b"\n")
        self.written = line

    def _skip_to(self, line: int) -> None:
        self._body.write(b"\n" * (line - self.written))
        self.written = line


@contextlib.contextmanager
def _opened(name: str, path: Path) -> Iterator[TraceReader]:
    """Opens the log at `path` for reading, and makes error messages refer to it as `name`."""
    try:
        with open_trace(path) as reader:
            yield reader
    except InputError as error:
        error.args = (str(error).replace(str(path), name),)
        raise


def _refuse_joined(name: str, header: Header) -> Header:
    """Returns `header` unchanged, but raises InputError if it belongs to a joined trace and not to a single log."""
    if JOINED in header.configuration:
        raise InputError(f"{name}: this is a merged trace, not the log of a node: leave it out")
    return header
