"""A history of operations, in memory or in a file that the processes of one host share.

An operation is recorded twice: before it starts and after it ends. The order of these records is the real-time order
that the checkers use. It is exact even where clocks are not: many events of a simulation have the same virtual time,
and processes that share a file append to it one after the other. Times are kept for reports.

So a file that ends early is still a correct history: the operations that it leaves open have an unknown outcome. Each
writer still appends an end marker when it closes the file, so that a report can warn if the run may have been longer.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
import os
import tempfile
import threading
import time
from collections.abc import Hashable, Iterator
from contextvars import ContextVar
from pathlib import Path
from typing import Any, Final, Literal, Self
from weakref import WeakKeyDictionary, ref

import msgspec
from attrs import define, field
from msgspec.structs import replace

from vsync.check.histories.progress import PERIOD, note
from vsync.check.histories.values import as_json, from_types, hashable, is_json, recorded, shorten, with_types
from vsync.errors import InputError, Refused
from vsync.traces.decoding import is_cut, unreadable
from vsync.traces.files import MARK, limited_lines, opened
from vsync.traces.limits import FLATTEN_IT, LINE_BYTES_MAX, TOO_DEEP, is_too_deep

FORMAT: Final = "vsync-history"
VERSION: Final = 1

_RECORDING: Final = threading.RLock()
"""The lock that is held while a record gets its position and is written.

A fork waits for this lock, so that the child process does not inherit it in the locked state.
"""
if hasattr(os, "register_at_fork"):
    os.register_at_fork(
        before=_RECORDING.acquire, after_in_parent=_RECORDING.release, after_in_child=_RECORDING.release
    )

Outcome = Literal["ok", "failed", "unknown"]
"""Whether an operation took effect, certainly did not, or may have."""


@define(kw_only=True, eq=False)
class Operation:
    """One call of a client. ``History.invoke`` makes it; end it with ``ok`` or ``fail``, or use it in a ``with`` block.

    Attributes:
        process: The client.
        action: What it asked for, such as ``"write"``.
        key: The object that it acts on, if any.
        argument: A copy of the argument.
        result: A copy of the result.
        outcome: ``"ok"`` if it took effect, ``"failed"`` if it certainly did not, and otherwise ``"unknown"``: then it
            may take effect at any time after its start, or never.
        invoked: The position of its start in the history.
        completed: The position of its end; infinite while the outcome is unknown.
        start: The event loop's time at its start.
        end: The time at its end; infinite while the outcome is unknown.
    """

    process: str
    action: str
    key: Any
    argument: Any
    result: Any = None
    outcome: Outcome = "unknown"
    invoked: int
    completed: float = math.inf
    start: float
    end: float = math.inf
    _history: History = field(repr=False)
    # The operation's id in the file, which stays the same after a fork.
    _id: tuple[int, int] = field(default=(0, 0), init=False, repr=False)

    def ok(self, result: Any = None) -> None:
        """Record that the operation took effect.

        Args:
            result: What it returned.

        Raises:
            RuntimeError: The operation has already ended.
        """
        self._history._complete(self, "ok", result)

    def fail(self) -> None:
        """Record that the operation had no effect and never will.

        Raises:
            RuntimeError: The operation has already ended.
        """
        self._history._complete(self, "failed", None)

    def precedes(self, other: Operation) -> bool:
        """Return whether this operation had ended before the ``other`` one started."""
        return self.completed < other.invoked

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        """Record a normal end as ``ok``, and ``Refused`` as failed. Any other exception leaves the outcome unknown."""
        if self.outcome == "unknown" and error is None:
            self.ok()
        elif self.outcome == "unknown" and isinstance(error, Refused):
            self.fail()
        _SIMULATIONS.pop(self, None)

    def __str__(self) -> str:
        target = "" if self.key is None else f"{self.key}."
        argument = "" if self.argument is None else shorten(self.argument)
        call = f"{self.process}: {target}{self.action}({argument})"
        if self.outcome == "unknown":
            ending, times = "has an unknown outcome", f"from {self.start:.3f} s"
        else:
            ending = f"-> {shorten(self.result)}" if self.outcome == "ok" else "failed"
            times = f"{self.start:.3f} s to {self.end:.3f} s"
        return f"{call} {ending}" if math.isnan(self.start) else f"{call} {ending} [{times}]"  # a log has no times


@define(kw_only=True, eq=False)
class Substep(Operation):
    """One step of a call that is not atomic, such as one dequeue of a call that drains a queue.

    Every step has the start and the end of the whole call.

    Attributes:
        follows: The number of steps, directly before this one in the history, that must take effect first.
    """

    follows: int


_SIMULATIONS: Final[WeakKeyDictionary[Operation, ref[asyncio.AbstractEventLoop]]] = WeakKeyDictionary()
"""The event loop of each operation that is in flight in a simulation.

An entry is removed when the operation ends, or when its ``with`` block is left.
"""


def is_in_flight(operation: Operation) -> bool:
    """Whether an operation has not ended, and belongs to a simulation that is still running."""
    loop = _SIMULATIONS[operation]() if operation in _SIMULATIONS else None
    return loop is not None and not loop.is_closed()


class SearchRun:
    """A context manager around one run of ``vsync.testing.search``, which detects a ``History`` that several runs
    share.

    ``continues_a_history`` becomes true if this run records an operation on a key for which an earlier run has recorded
    operations in the same history.
    """

    def __init__(self) -> None:
        self.continues_a_history = False

    def __enter__(self) -> Self:
        self._token = _SEARCH_RUN.set(self)
        return self

    def __exit__(self, *error: object) -> None:
        _SEARCH_RUN.reset(self._token)

    def note(self, history: History, key: Hashable) -> None:
        """Note that this run records an operation on ``key``, and check whether an earlier run has done so in
        ``history``.
        """
        first_runs = _FIRST_RUNS.setdefault(history, {})
        self.continues_a_history |= first_runs.setdefault(key, self) is not self


_SEARCH_RUN: Final[ContextVar[SearchRun | None]] = ContextVar("search run", default=None)
_FIRST_RUNS: Final[WeakKeyDictionary[History, dict[Hashable, SearchRun]]] = WeakKeyDictionary()


class _Header(msgspec.Struct, tag_field="event", tag="open", omit_defaults=True):
    """The record with which a writer opens the file. With `closes` set, it is the writer's end marker instead."""

    format: str
    version: int
    marks_end: bool = False
    closes: bool = False


class _Invoke(msgspec.Struct, tag_field="event", tag="invoke", omit_defaults=True):
    id: tuple[int, int]
    time: float
    process: str
    action: str
    key: Any
    argument: Any
    typed: dict[Literal["key", "argument"], Any] = {}


class _Complete(msgspec.Struct, tag_field="event", tag="complete", omit_defaults=True):
    id: tuple[int, int]
    time: float
    outcome: Literal["ok", "failed"]
    result: Any
    typed: dict[Literal["result"], Any] = {}


_DECODER: Final = msgspec.json.Decoder(_Header | _Invoke | _Complete)


class History:
    """The operations of all clients. Iterating yields them in the order of their starts.

    Arguments and results are copied, and compared by type and content. A tuple counts as a list. A set, a dataclass, an
    enum and the like come back in the form that they have in JSON, with the name of their type. Threads may share a
    history, and so may forked processes if it has a file.

    Args:
        path: A JSON Lines file to which each record is also appended at once, so that it survives a kill. Several
            processes of one host may append to the same file; ``History.load`` reads what all of them recorded.
    """

    def __init__(self, path: str | Path | None = None) -> None:
        self._operations: list[Operation] = []
        self._position = self._names = 0
        is_new = path is not None and _create(Path(path))
        self._file = None if path is None else open(os.path.abspath(path), "ab", buffering=0)  # noqa: SIM115
        self._writer = 0
        self._pid = os.getpid()
        self._cut_lines: list[int] = []
        self._line_numbers: list[int] = []
        self._missing_end_marks = 0
        if not is_new:
            self._announce()

    @property
    def cut_lines(self) -> tuple[int, ...]:
        """The numbers of the lines that ``load`` skipped, because they were cut short."""
        return tuple(self._cut_lines)

    @property
    def ends_early(self) -> bool:
        """Whether a loaded history may lack its last records, because one of its writers did not close the file."""
        return self._missing_end_marks > 0

    def line_of(self, operation: Operation) -> int:
        """Return the number of the line at which an operation starts, in the file that ``load`` has read."""
        return self._line_numbers[operation.invoked]

    def invoke(self, process: object, action: str, argument: Any = None, *, key: Hashable = None) -> Operation:
        """Record the start of an operation. Call this before the system learns of the operation.

        Args:
            process: The name of the client.
            action: What it asks for, such as ``"write"``.
            argument: The argument of the action.
            key: The object that it acts on: a register, a lock, a group.

        Returns:
            The operation, with an unknown outcome.

        Raises:
            TypeError: The argument cannot be written as JSON.
        """
        with _RECORDING:
            self._follow_fork()
            record = _Invoke((self._writer, self._position), _now(), str(process), action, key, recorded(argument))
            self._write(record)
            if run := _SEARCH_RUN.get():
                run.note(self, _as_key(key))
            operation = self._begin(record)
            with contextlib.suppress(RuntimeError):  # no loop is running
                if getattr(loop := asyncio.get_running_loop(), "is_virtual", False):
                    _SIMULATIONS[operation] = ref(loop)
            return operation

    def record(
        self, process: object, action: str, argument: Any = None, *, key: Hashable = None, result: Any = None
    ) -> Operation:
        """Record an operation that takes no time and succeeds, such as a delivery.

        Args:
            process: The name of the client.
            action: What happened, such as ``"deliver"``.
            argument: The argument of the action.
            key: The object that it acts on.
            result: Its result.

        Returns:
            The operation.

        Raises:
            TypeError: The argument or the result cannot be written as JSON.
        """
        operation = self.invoke(process, action, argument, key=key)
        operation.ok(result)
        return operation

    def unique(self) -> str:
        """Return a short text that is unique in this history, for use as a value to write or as the name of a message.

        The text is also unique across all processes that share the history's file.
        """
        with _RECORDING:
            self._follow_fork()
            self._names += 1
            return f"{self._writer}.{self._names}" if self._writer else str(self._names)

    def close(self) -> None:
        """Write the end marker and close the file. This does nothing if the history has no file."""
        if self._file and not self._file.closed:
            with _RECORDING, self._file:
                if self._pid == os.getpid():  # a forked child that has recorded nothing must not end its parent's part
                    self._write(_Header(FORMAT, VERSION, closes=True))

    @classmethod
    def load(cls, path: str | Path) -> History:
        """Read a history from a file. A record that a kill cut short is skipped, as if the kill had come before it.

        Args:
            path: The file.

        Returns:
            The history of all processes that wrote to the file.

        Raises:
            InputError: The file is damaged, has another format or version, or has a line that is too long or too deep.
        """
        history, pending, has_header = cls(), {}, False
        for number, line in enumerate(_lines_of(path), 1):
            if number % PERIOD == 0:
                note(f"reading line {number:,}")
            if is_too_deep(line):
                raise InputError(f"{path}, line {number}: {TOO_DEEP}: {FLATTEN_IT}")
            try:
                record = _decoded(line)
            except (msgspec.DecodeError, ValueError, TypeError, RecursionError) as error:
                if not line:
                    continue
                if has_header and _is_cut_short(line):
                    history._cut_lines.append(number)
                    continue
                raise InputError(f"{path}, line {number} is not a record of a history: {error}") from None
            if isinstance(record, _Header):
                if (record.format, record.version) != (FORMAT, VERSION):
                    found = f"{path} has the format {record.format}, version {record.version}"
                    raise InputError(f"{found}, but this release reads {FORMAT}, version {VERSION}: upgrade vsync")
                has_header = True
                history._missing_end_marks += record.marks_end - record.closes
            elif not has_header:
                break
            elif isinstance(record, _Invoke):
                if record.id in pending:
                    raise InputError(f"{path}, line {number} starts an operation twice: the file is damaged")
                pending[record.id] = history._begin(record)
                history._line_numbers.append(number)
            elif record.id in pending:
                history._end(pending.pop(record.id), record)
                history._line_numbers.append(number)
            else:
                raise InputError(f"{path}, line {number} ends an operation that is not running: the file is damaged")
        if not has_header:
            raise InputError(f"{path} is not a history: its first record does not name the format {FORMAT}")
        return history

    def __iter__(self) -> Iterator[Operation]:
        return iter(self._operations)

    def __len__(self) -> int:
        return len(self._operations)

    def __bool__(self) -> bool:
        return True

    def _announce(self) -> None:
        if self._file:
            self._write(_Header(FORMAT, VERSION, marks_end=True))
            self._writer = self._file.tell()  # this offset is unique, so it serves as the writer's id

    def _follow_fork(self) -> None:
        """If this process is a forked child, register it as a new writer of the history's file.

        The child opens the file again, so that it does not share the file offset with its parent.
        """
        if self._file and self._pid != os.getpid():
            self._file.close()
            self._file, self._pid = open(self._file.name, "ab", buffering=0), os.getpid()  # noqa: SIM115
            self._announce()

    def _begin(self, record: _Invoke) -> Operation:
        operation = Operation(
            process=record.process,
            action=record.action,
            key=_as_key(record.key),
            argument=record.argument,
            invoked=self._position,
            start=record.time,
            history=self,
        )
        operation._id = record.id
        self._operations.append(operation)
        self._position += 1
        return operation

    def _complete(self, operation: Operation, outcome: Literal["ok", "failed"], result: Any) -> None:
        with _RECORDING:
            if operation.outcome != "unknown":
                raise RuntimeError(f"the operation has already ended ({operation}): call ok() or fail() only once")
            record = _Complete(operation._id, _now(), outcome, recorded(result))
            self._write(record)
            self._end(operation, record)
            _SIMULATIONS.pop(operation, None)

    def _end(self, operation: Operation, record: _Complete) -> None:
        operation.outcome, operation.result = record.outcome, record.result
        operation.completed, operation.end = self._position, record.time
        self._position += 1

    def _write(self, record: msgspec.Struct) -> None:
        # Each record begins with the line break. If a kill cuts one record short, the next process's record still gets
        # a line of its own.
        if self._file:
            line = b"\n" + _encoded(record)
            if len(line) > LINE_BYTES_MAX:
                raise ValueError(
                    f"the record is larger than the limit of {LINE_BYTES_MAX} bytes: record a digest of the value"
                )
            if is_too_deep(line):
                raise ValueError(f"{TOO_DEEP}: {FLATTEN_IT}")
            if self._file.write(line) != len(line):
                raise OSError(f"could not append a whole record to {self._file.name}: is the disk full?")


def _lines_of(path: str | Path) -> Iterator[bytes]:
    """Yield the lines of a file, which may be compressed, without their line breaks."""
    with opened(path, may_be_cut=True) as file:
        try:
            last = b""
            for line in limited_lines(file, str(path)):
                yield (last := line.removeprefix(MARK).strip())
            if is_cut(file) and not _is_cut_short(last):
                yield b"{"  # the data stops between two records, so the next one counts as cut short
        except unreadable() as problem:
            raise InputError(f"{path}: cannot read the history: {problem}") from problem


def _create(path: Path) -> bool:
    """Atomically create a history file with its header line, and return whether this call created the file.

    If several processes try at once, at most one of them succeeds.
    """
    with tempfile.TemporaryDirectory(dir=path.parent) as scratch:
        draft = Path(scratch, path.name)
        draft.write_bytes(msgspec.json.encode(_Header(FORMAT, VERSION, marks_end=True)))
        try:
            path.hardlink_to(draft)
        except OSError:  # it exists, or the file system has no links: appending a header serves as well
            return False
    return True


def _encoded(record: msgspec.Struct) -> bytes:
    """Encode a record as JSON.

    A value that plain JSON cannot represent exactly, such as bytes, is also stored with its type in the field
    ``typed``.
    """
    if isinstance(record, _Invoke | _Complete):
        fields = ("key", "argument") if isinstance(record, _Invoke) else ("result",)
        given = {name: getattr(record, name) for name in fields}
        if "key" in given:
            given["key"] = recorded(given["key"])
        typed = {name: with_types(value) for name, value in given.items() if not is_json(value)}
        record = replace(record, **{name: as_json(value) for name, value in given.items()}, typed=typed)
    return msgspec.json.encode(record)


def _decoded(line: bytes) -> _Header | _Invoke | _Complete:
    record: _Header | _Invoke | _Complete = _DECODER.decode(line)
    if isinstance(record, _Header) or not record.typed:
        return record
    return replace(record, **{name: from_types(form) for name, form in record.typed.items()})


def _is_cut_short(line: bytes) -> bool:
    """Return whether a line is an incomplete record, as a writer leaves it when it is killed while writing."""
    for ending in (b"", b"0"):  # the decoder calls a number such as `12.` malformed, even at the end of the input
        try:
            _DECODER.decode(line + ending)
        except (msgspec.DecodeError, ValueError, RecursionError) as error:
            if str(error) == "Input data was truncated":
                return line.startswith(b"{")
    return False


def _as_key(key: Any) -> Hashable:
    """Return the hashable form of an operation's key, in which True, 1 and 1.0 are three different keys."""
    return key if isinstance(key, str | int) and not isinstance(key, bool) else hashable(key)


def _now() -> float:
    try:
        return asyncio.get_running_loop().time()
    except RuntimeError:
        return time.monotonic()
