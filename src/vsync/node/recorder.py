"""The recorder: writes what the processes of a site are told, as a trace that ``vsync check --merge`` judges.

Lines reach the operating system before the datagrams that follow from them. So the log of a node that is killed lacks
nothing of which others know. The contents of messages are not recorded.

Spec: the events of VSProperties.
Paper: none.
"""

from __future__ import annotations

from itertools import count
from pathlib import Path
from typing import Any, BinaryIO

from vsync.effects import Deliver, InstallView, Leave, RecordMulticast, ToProcess
from vsync.messages import ProcessMessage
from vsync.node.log import Log
from vsync.traces.format import PROMISED, Header
from vsync.traces.writer import encoded, header_fields
from vsync.types import Address, View


def new_file(path: Path) -> BinaryIO:
    """Open the first of ``n1.jsonl``, ``n1.2.jsonl``, ``n1.3.jsonl``, ... that does not exist, unbuffered."""
    for number in count(1):
        try:
            return (path.with_stem(f"{path.stem}.{number}") if number > 1 else path).open("xb", buffering=0)
        except FileExistsError:
            continue
    raise AssertionError("there is no last number")


class Recorder:
    """The trace of one site of this system. If the file cannot be written, the log says so, and the trace ends."""

    def __init__(self, path: Path, system: str, log: Log) -> None:
        self.path = path
        self.log = log
        self.has_failed = False
        self._file: BinaryIO | None = None
        self._lines = [encoded(header_fields(Header(source="vsync node", run=system, promises=PROMISED)))]
        self._views: dict[tuple[Address, Address], View] = {}  # by process and group

    def told(self, process: Address, effect: ToProcess) -> None:
        """Record what a process is told."""
        match effect:
            case Deliver(message=ProcessMessage() as m):
                self._event("deliver", process, message=str(m.id), sender=str(m.id.sender), **self._group(process, m))
            case RecordMulticast(message=ProcessMessage() as m):
                where: dict[str, Any] = self._group(process, m) or {"to": list(map(str, m.to))}
                self._event("multicast", process, message=str(m.id), primitive=m.kind, **where)
            case InstallView(view=view, group=Address() as group):
                self._views[process, group] = view
                self._event("install", process, group=str(group), view=view.as_json())
            case Leave(group=group):
                del self._views[process, group]
                self._event("leave", process, group=str(group))

    def crashed(self, process: Address, leaving: list[Address]) -> None:
        """Record the end of a process, which had asked to leave these groups."""
        self._views = {key: view for key, view in self._views.items() if key[0] != process}
        self._event("crash", process, **({"leaving": list(map(str, leaving))} if leaving else {}))

    def write(self) -> None:
        """Hand the recorded lines to the operating system."""
        data = b"".join(self._lines)
        self._lines.clear()
        try:
            while data and not self.has_failed:
                self._file = self._file or new_file(self.path)
                data = data[self._file.write(data) :]
        except OSError as error:
            self.has_failed = True
            self.log.error("the trace ends here; the node goes on", file=self.path, reason=error.strerror)

    def close(self) -> None:
        """Write the rest."""
        self.write()
        if self._file:
            self._file.close()

    def _group(self, process: Address, m: ProcessMessage) -> dict[str, Any]:
        """The group of a message that a member sends to it alone."""
        view = self._views.get((process, m.to[0])) if len(m.to) == 1 else None
        return {"group": str(m.to[0])} if view and m.id.sender in view.members else {}

    def _event(self, event: str, process: Address, **fields: Any) -> None:
        self._lines.append(encoded({"event": event, "process": str(process), **fields}))
