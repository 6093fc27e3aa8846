"""Records the events of a process of any group communication system written in Python, one call for each event.

The format is specified in docs/reference/trace-format.md.
"""

from __future__ import annotations

import io
import json
import threading
from collections.abc import Iterable
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Self

from vsync.errors import InputError
from vsync.traces.ends import end_mark
from vsync.traces.format import GAP, Header, TraceReader
from vsync.traces.writer import encoded, header_fields

Name = str | int
"""The name of a process or a message. An integer stands for its decimal digits."""


class Recorder:
    """Writes the log of one process to a new file, for `vsync check`.

    Each line is flushed at once, so a crash of the process loses none. Threads may share a recorder. Use it as a
    context manager, or call `close`, which writes an end marker. Without that marker, the checker assumes that the log
    may end early. Every recording method takes further fields of its event as keywords, such as `group="orders"`, and
    raises `InputError` if the trace format does not allow the event.

    Args:
        path: The file to create. Missing directories are created.
        process: The name of the process; by default the file name without its suffix.
        **header: Further fields of the header, such as `profile="partitionable"`.

    Raises:
        InputError: If the file exists already or cannot be created.
    """

    def __init__(self, path: Path | str, process: Name | None = None, **header: Any) -> None:
        self.process = Path(path).stem if process is None else process
        first = encoded(header_fields(Header(**{"marks_end": True, **header})))
        self._reader = TraceReader(io.BytesIO(first), str(path))
        # A signal handler may record in the midst of another call. A plain lock would hang, and a buffered file raise.
        self._lock, self._lines = threading.RLock(), 1
        self._unwritten = b""
        self._owes_end_mark = bool(self._reader.header.marks_end)
        try:
            Path(path).parent.mkdir(parents=True, exist_ok=True)
            self._file = open(path, "xb", buffering=0)  # noqa: SIM115
        except OSError as problem:
            raise InputError(
                f"{path}: cannot create the log ({problem.strerror}): use a new name for each start of a process"
            ) from problem
        self._append(first)

    def install(self, view: int | None, members: Iterable[Name], **fields: Any) -> None:
        """Records that the process installs a view.

        Args:
            view: The number of the view, from 1; None if the system does not number its views.
            members: The members, oldest first.
            **fields: Further fields of the event.
        """
        listed = members if isinstance(members, str) else list(members)
        self._write("install", view={"members": listed} | ({} if view is None else {"id": view}), **fields)

    def multicast(self, message: Name, **fields: Any) -> None:
        """Records that the process is about to multicast a message.

        Args:
            message: A name that no other message has.
            **fields: Further fields of the event. Pass `primitive="abcast"` if the message is totally ordered.
        """
        self._write("multicast", message=message, **fields)

    def deliver(self, message: Name, sender: Name | None = None, **fields: Any) -> None:
        """Records that a message is delivered to the application.

        Args:
            message: The name of the message.
            sender: The sender that the system reports, if any.
            **fields: Further fields of the event.
        """
        self._write("deliver", message=message, sender=sender, **fields)

    def safe(self, message: Name, **fields: Any) -> None:
        """Records that the system reports a message as stable: all members have it.

        Args:
            message: The name of the message.
            **fields: Further fields of the event.
        """
        self._write("safe", message=message, **fields)

    def state(self, view: int, state: str, **fields: Any) -> None:
        """Records the application's state at the beginning of a view.

        Args:
            view: The number of the view.
            state: The state or a digest of it. It is only compared with that of other members.
            **fields: Further fields of the event.
        """
        self._write("state", view=view, state=state, **fields)

    def leave(self, **fields: Any) -> None:
        """Records that the process has left the group. `fields` are further fields of the event."""
        self._write("leave", **fields)

    def crash(self, **fields: Any) -> None:
        """Records that the process has failed. No event may follow. `fields` are further fields of the event."""
        self._write("crash", **fields)
        # A process that fails may not get as far as `close`. No line may name it after its crash.
        if fields.get("process") in (None, self.process):  # a supervisor's log goes on
            self._mark_end(f"log of {self.process}")

    def mark(self, label: object, **fields: Any) -> None:
        """Records a note for people or custom guarantees.

        Args:
            label: Any JSON value.
            **fields: Further fields of the event.
        """
        self._write("mark", label=label, **fields)

    def gap(self) -> None:
        """Records that events of the process are missing here, so that their absence is not reported as a violation."""
        self.mark(GAP)

    def close(self) -> None:
        """Writes the end marker, which shows that the log is complete, and closes the file."""
        try:
            with self._lock:
                self._mark_end(self.process)
                self._append(b"")  # write what is still buffered after a full disk
        finally:
            self._file.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()

    def _mark_end(self, process: Name) -> None:
        with self._lock:
            if self._owes_end_mark:
                self._owes_end_mark = False
                self._append(encoded(end_mark(process)))

    def _append(self, line: bytes) -> None:
        """Appends a line to the file.

        If the disk is full, the unwritten rest is buffered and retried by the next call, so that the log has no hole.
        """
        rest, self._unwritten = self._unwritten + line, b""
        try:
            while rest:
                rest = rest[self._file.write(rest) :]
        except OSError as problem:
            if problem.errno:  # otherwise it comes from a signal handler, and the line may have been written
                self._unwritten = rest
            raise

    def _write(self, event: str, **given: Any) -> None:
        fields = {"event": event, "process": self.process, "time": datetime.now(UTC).isoformat(timespec="milliseconds")}
        fields |= {key: value for key, value in given.items() if value is not None}
        try:
            line = encoded(fields)
        except (TypeError, ValueError) as problem:
            raise InputError(f"a field of the event {event} is not JSON ({problem}): pass a string") from None
        with self._lock:
            self._reader.event(self._lines + 1, json.loads(line))
            self._append(line)
            self._lines += 1
