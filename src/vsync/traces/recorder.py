"""A recorder for programs in Python: one call for each event that a process sees.

The format: traces/README.md.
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
from vsync.traces.format import GAP, Header, TraceReader
from vsync.traces.writer import encoded, header_fields

Name = str | int


class Recorder:
    """Writes the log of one process into a new file. Each line is written at once, so a crash loses none.

    Arguments: the ``process`` is named after the file, unless given; ``header`` has further fields, such as
    ``profile``. Each call takes further fields of its event, such as ``group``. Threads may share a recorder.
    Errors: ``InputError`` if the file is there already, or if the format does not allow an event.
    """

    def __init__(self, path: Path | str, process: Name | None = None, **header: Any) -> None:
        self.process = Path(path).stem if process is None else process
        first = encoded(header_fields(Header(**header)))
        self._reader = TraceReader(io.BytesIO(first), str(path))
        self._lock, self._lines = threading.Lock(), 1
        try:
            Path(path).parent.mkdir(parents=True, exist_ok=True)
            self._file = open(path, "xb")  # noqa: SIM115
        except OSError as problem:
            raise InputError(
                f"{path}: expected a new file, but: {problem.strerror}: give each start of a process a name of its own"
            ) from problem
        self._file.write(first)
        self._file.flush()

    def install(self, view: int | None, members: Iterable[Name], **fields: Any) -> None:
        """The process is told of a view: its number from 1, or None; and its members, oldest first."""
        listed = members if isinstance(members, str) else list(members)
        self._write("install", view={"members": listed} | ({} if view is None else {"id": view}), **fields)

    def multicast(self, message: Name, **fields: Any) -> None:
        """It is about to multicast a message. Give ``primitive="abcast"`` if all are to deliver in one order."""
        self._write("multicast", message=message, **fields)

    def deliver(self, message: Name, sender: Name | None = None, **fields: Any) -> None:
        """The application gets a message."""
        self._write("deliver", message=message, sender=sender, **fields)

    def safe(self, message: Name, **fields: Any) -> None:
        """It is told that all members have a message."""
        self._write("safe", message=message, **fields)

    def state(self, view: int, state: str, **fields: Any) -> None:
        """Its state, or a digest of it, when it installs this view."""
        self._write("state", view=view, state=state, **fields)

    def leave(self, **fields: Any) -> None:
        """It has left the group."""
        self._write("leave", **fields)

    def crash(self, **fields: Any) -> None:
        """It has failed for the others, and does nothing more."""
        self._write("crash", **fields)

    def mark(self, label: object, **fields: Any) -> None:
        """Anything else, for people."""
        self._write("mark", label=label, **fields)

    def gap(self) -> None:
        """Some of its events are not recorded here."""
        self.mark(GAP)

    def close(self) -> None:
        """Closes the file."""
        self._file.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()

    def _write(self, event: str, **given: Any) -> None:
        fields = {"event": event, "process": self.process, "time": datetime.now(UTC).isoformat(timespec="milliseconds")}
        fields |= {key: value for key, value in given.items() if value is not None}
        try:
            line = encoded(fields)
        except (TypeError, ValueError) as problem:
            raise InputError(f"expected values of JSON for the event {event}, but: {problem}: give texts") from None
        with self._lock:
            self._reader.event(self._lines + 1, json.loads(line))
            self._file.write(line)
            self._file.flush()
            self._lines += 1
