"""Writes traces: equal events give equal bytes, and a file appears under its name only when it is complete.

The format is specified in docs/reference/trace-format.md.
"""

import contextlib
import json
import os
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from types import TracebackType
from typing import Any, BinaryIO, Self

import attrs

from vsync.errors import InputError
from vsync.traces.ends import end_mark
from vsync.traces.format import CBCAST, DEFAULT_GROUP, FORMAT, STANDARD_STREAM, Event, Header, Installed, Moved, Stepped


class TraceWriter:
    """Writes a trace; use it in a `with` statement.

    The file appears under its name when the block ends without an exception. The path "-" is standard output. Standard
    output, devices and pipes are written directly. Links are followed. If the header promises an end mark, the end of
    the block writes it.
    """

    def __init__(self, path: Path | str, header: Header) -> None:
        self._path = None if str(path) == STANDARD_STREAM else Path(path)
        self._header = header
        self._line = 0

    def __enter__(self) -> Self:
        self._partial: Path | None = None
        if self._path is None:
            self._stream: BinaryIO = sys.stdout.buffer
        else:
            target = self._target = Path(os.path.realpath(self._path))
            is_new = not (self._path.exists() or target.is_symlink())  # only a loop is still a link
            if is_new or (target.is_file() and not _descriptor_of_log(self._path)):
                self._partial = target.with_name(f".{target.name}.{os.getpid()}.part")
            try:
                self._stream = _open_to_write(self._partial or self._path)
            except OSError as problem:
                raise InputError(f"{self._path}: cannot write the trace: {problem.strerror}") from problem
        try:
            self._write(header_fields(self._header))
        except BaseException:
            self._close(keep=False)
            raise
        return self

    def write(self, event: Event | Mapping[str, Any]) -> int:
        """Writes one event, and returns its line number.

        `event` is an event, whose own line number is ignored, or the fields of one.
        """
        self._write(event if isinstance(event, Mapping) else event_fields(event))
        return self._line

    def _write(self, fields: Mapping[str, Any]) -> None:
        self._stream.write(encoded(fields))
        self._line += 1

    def __exit__(
        self, kind: type[BaseException] | None, problem: BaseException | None, where: TracebackType | None
    ) -> None:
        is_whole = False
        try:
            if kind is None and self._header.marks_end:
                self._write(end_mark())
            is_whole = kind is None
        finally:
            self._close(keep=is_whole)

    def _close(self, keep: bool) -> None:
        """Closes the stream, and gives the file its name or deletes it; deletes it also if something fails."""
        if self._path is None:
            self._stream.flush()
            return
        try:
            self._stream.close()
            if keep and self._partial is not None:
                os.replace(self._partial, self._target)
        finally:
            if self._partial is not None:
                self._partial.unlink(missing_ok=True)


def write_whole(path: Path, text: str) -> None:
    """Writes a text file that appears under its name only when it is complete.

    Raises ``InputError`` if it cannot be written.
    """
    with whole_file(path) as partial:
        partial.write_text(text, encoding="utf-8", newline="\n")


@contextlib.contextmanager
def whole_file(path: Path) -> Iterator[Path]:
    """Yields a temporary path whose content replaces that of `path` when the block ends without an exception.

    Links are followed, and devices and pipes are written to. Raises InputError if `path` cannot be written.
    """
    import shutil  # only here: with what they import, these two take more than a megabyte
    import tempfile

    special = (path.exists() and not path.is_file()) or bool(_descriptor_of_log(path))
    target = path if special else path.resolve()
    if not path.name or target.is_dir():
        raise InputError(f"{path}: this is a directory: name a file in it")
    partial = target.with_name(f".{target.name}.{os.getpid()}.part")
    if special:
        partial = Path(tempfile.gettempdir()) / partial.name
    try:
        yield partial
        if special:
            with partial.open("rb") as whole, _open_to_write(target) as place:
                shutil.copyfileobj(whole, place)
        else:
            os.replace(partial, target)
    except OSError as problem:
        raise InputError(f"{path}: cannot write the file ({problem.strerror}): name another") from problem
    finally:
        partial.unlink(missing_ok=True)


def _descriptor_of_log(path: Path) -> int | None:
    """Returns 1 or 2 if a path leads to a file that standard output or error goes to, and that has content.

    With `>> ci.log`, /dev/stdout is a link to that log. Replacing or truncating it would destroy its earlier lines.
    """
    for descriptor in (1, 2):
        with contextlib.suppress(OSError):
            found = path.stat()
            if found.st_size and os.path.samestat(found, os.fstat(descriptor)):
                return descriptor
    return None


def _open_to_write(path: Path) -> BinaryIO:
    descriptor = _descriptor_of_log(path)
    return open(os.dup(descriptor) if descriptor else path, "wb")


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
