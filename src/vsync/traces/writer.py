"""Writes traces: equal events give equal bytes, and a file appears under its name only when it is complete.

The format is specified in docs/reference/trace-format.md.
"""

import contextlib
import json
import sys
from collections.abc import Mapping
from pathlib import Path
from types import TracebackType
from typing import Any, BinaryIO, NoReturn, Self

import attrs

from vsync.errors import InputError
from vsync.files.whole_files import cannot_write, is_replaceable, open_stream, replacing
from vsync.traces.ends import end_mark
from vsync.traces.format import CBCAST, DEFAULT_GROUP, FORMAT, STANDARD_STREAM, Event, Header, Installed, Moved, Stepped


class TraceWriter:
    """Writes a trace; use it in a `with` statement.

    The file appears under its name when the `with` block ends without an exception. If the header promises an end
    marker, which shows that the trace is complete, the marker is written at that moment.

    The path "-" is standard output. Standard output, devices and pipes are written directly. Links are followed. With
    `private`, only the owner of the file has access to it. Raises InputError if the file cannot be written.
    """

    def __init__(self, path: Path | str, header: Header, *, private: bool = False) -> None:
        self._is_private = private
        self._path = None if str(path) == STANDARD_STREAM else Path(path)
        self._header = header
        self._line = 0

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as closing:
            try:
                self._stream = self._open(closing)
            except OSError as problem:
                raise InputError(f"{self._path}: cannot write the trace: {problem.strerror}") from problem
            self._write(header_fields(self._header))
            closing.push(self._mark_end)
            self._closing = closing.pop_all()
        return self

    def _open(self, closing: contextlib.ExitStack) -> BinaryIO:
        """Returns the stream to write to, and leaves it to `closing` to finish the file."""
        if self._path is None:
            closing.callback(sys.stdout.buffer.flush)
            return sys.stdout.buffer
        if not is_replaceable(self._path):
            return closing.enter_context(open_stream(self._path))
        partial = closing.enter_context(replacing(self._path, private=self._is_private))
        return closing.enter_context(partial.open("wb"))

    def write(self, event: Event | Mapping[str, Any]) -> int:
        """Writes one event, and returns its line number.

        `event` is an event, whose own line number is ignored, or the fields of one.
        """
        self._write(event if isinstance(event, Mapping) else event_fields(event))
        return self._line

    def _write(self, fields: Mapping[str, Any]) -> None:
        try:
            self._stream.write(encoded(fields))
        except OSError as problem:
            self._raise(problem)
        self._line += 1

    def _mark_end(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is None and self._header.marks_end:
            self._write(end_mark())

    def __exit__(
        self, kind: type[BaseException] | None, problem: BaseException | None, where: TracebackType | None
    ) -> None:
        try:
            self._closing.__exit__(kind, problem, where)
        except OSError as failure:
            self._raise(failure)

    def _raise(self, problem: OSError) -> NoReturn:
        """Raises the error of a failed write, with the name of the file.

        A broken pipe is not turned into an InputError, because it only means that the reading program has ended.
        """
        if self._path is None or isinstance(problem, BrokenPipeError):
            raise problem
        raise cannot_write(self._path, problem) from problem


def encoded(fields: Mapping[str, Any]) -> bytes:
    """Encodes `fields` as a line: keys sorted, no spaces, UTF-8, with a newline at the end."""
    text = json.dumps(fields, sort_keys=True, separators=(",", ":"), ensure_ascii=False, allow_nan=False)
    return text.encode("utf-8") + b"\n"


def header_fields(header: Header) -> dict[str, Any]:
    """Returns the JSON object of a header, without the fields that are not set."""
    fields = {"format": FORMAT, **attrs.asdict(header)}
    return {key: value for key, value in fields.items() if value is not None}


def event_fields(event: Event) -> dict[str, Any]:
    """Returns the JSON object of an event, without its line number and the fields that are not set."""
    if isinstance(event, Moved):
        return {**event.fields, "move": event.move}
    fields = attrs.asdict(event)
    del fields["line"]
    if isinstance(event, Stepped):
        return {key: value for key, value in fields.items() if value is not None}
    fields["event"] = event.kind
    if isinstance(event, Installed) and not event.view.id:
        del fields["view"]["id"]
    if fields.get("group") == DEFAULT_GROUP:
        del fields["group"]
    if fields.get("primitive") == CBCAST:
        del fields["primitive"]
    return {key: value for key, value in fields.items() if value is not None}
