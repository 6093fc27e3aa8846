"""Decides which process printed a line, where the line itself does not say.

A process announces itself when it starts. The later lines of its stream are its own, until another process announces
itself there: after a restart, or because logs were concatenated. If the lines of several processes were interleaved in
one stream instead, they cannot be told apart. That shows when the last process seems to do the same thing twice, and
such a log is refused. So is one whose next view after a gap shows that the announcement of a restart may be lost.
"""

from collections.abc import Iterable, Iterator

from vsync.errors import InputError
from vsync.traces.adapters.envelopes import LogLine
from vsync.traces.adapters.lines import Fields
from vsync.traces.format import ANYWHERE, GAP


class Processes:
    """The processes of one run, and the one that is running in each stream of the current log."""

    def __init__(self) -> None:
        self.running: dict[str | None, str] = {}
        self._started: dict[str, str] = {}
        """The origin of each start."""
        self._shared: dict[str | None, tuple[str, str, dict[object, object]]] = {}
        """For a stream in which a process follows another in one file: that file, the other, and the events since."""
        self._unconfirmed: dict[str, str] = {}
        """The origin of a gap, for each process that no view has listed since."""
        self._left_after_gap: set[tuple[str, str | None]] = set()  # process and group

    def next_log(self) -> None:
        """Forgets the streams."""
        self.running.clear()
        self._shared.clear()

    def start(self, name: str, line: LogLine) -> None:
        """Notes that a process announces itself. Raises InputError if its name is taken."""
        if name in self._started:
            raise InputError(
                f"{line.origin}: the name {name} was already used at {self._started[name]}: "
                "give each start its own name"
            )
        before, self._started[name] = self.running.get(line.stream), line.origin
        self.running[line.stream] = name
        self._shared.pop(line.stream, None)
        if before and _file(self._started[before]) == _file(line.origin):
            self._shared[line.stream] = _file(line.origin), before, {}

    def refuse_misattributed(self, event: Fields, line: LogLine) -> None:
        """Raises InputError if this event looks like that of another process than the running one."""
        self._refuse_interleaved(event, line)
        self._refuse_lost_restart(event, line)

    def _refuse_lost_restart(self, event: Fields, line: LogLine) -> None:
        process, kind = self.running.get(line.stream, ""), event["event"]
        if process not in self._unconfirmed:
            return
        member = process, event.get("group")
        if kind == "install" and process in event["view"]["members"]:
            del self._unconfirmed[process]
            self._left_after_gap = {each for each in self._left_after_gap if each[0] != process}
        elif kind == "leave":  # with Corosync, that is what a view without the process is taken for
            self._left_after_gap.add(member)
        elif kind == "install" or (kind == "deliver" and member in self._left_after_gap):
            raise InputError(
                f"{line.origin}: {process} is not a member here, and may have restarted in the lines that are missing "
                f"at {self._unconfirmed[process]}: add the line with its new name there, or end the log there"
            )

    def _refuse_interleaved(self, event: Fields, line: LogLine) -> None:
        """Raises InputError if this event of the running process looks like that of an earlier one in its stream."""
        if line.stream not in self._shared or event["event"] not in ("install", "multicast", "deliver"):
            return
        file, other, seen = self._shared[line.stream]
        key, what = (event["event"], event.get("group"), event.get("message")), event.get("view", True)
        if seen.get(key) == what:
            raise InputError(
                f"{line.origin}: {self.running[line.stream]} seems to repeat an event, and {other} has written to "
                f"{file}, too. If their lines are interleaved, they cannot be told apart: give each process a file "
                "of its own"
            )
        seen[key] = what

    def note_gap(self, line: LogLine) -> list[str]:
        """Notes that lines are missing, and returns the running processes that this concerns."""
        names = [name for stream, name in self.running.items() if line.stream in (None, stream)]
        self._unconfirmed |= dict.fromkeys(names, line.origin)
        return names


def gap_of(process: str, line: LogLine) -> Fields:
    """Returns the mark that events of a process are missing at this line."""
    return {"event": "mark", "label": GAP, "process": process, "origin": line.origin}


def with_gaps_placed(events: Iterable[Fields]) -> Iterator[Fields]:
    """Yields the events of one log. A gap of a process that does not write this log may be anywhere in its own."""
    writers: set[str] = set()
    waiting: dict[str, list[Fields]] = {}  # the gaps of each process that has written nothing here so far
    for event in events:
        process = event["process"]
        if event.get("label") == GAP and process not in writers:
            waiting.setdefault(process, []).append(event)
            continue
        if event["event"] != "crash":  # a supervisor may log that, too
            writers.add(process)
            yield from waiting.pop(process, ())
        yield event
    yield from (gap | {ANYWHERE: True} for gaps in waiting.values() for gap in gaps)


def _file(origin: str) -> str:
    return origin.rpartition(":")[0]
