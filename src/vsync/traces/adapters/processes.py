"""Decides which process printed a line, where the line itself does not say.

A process announces itself when it starts. The later lines of its stream are its own, until another process announces
itself there: after a restart, or because logs were concatenated. If the lines of several processes were interleaved in
one stream instead, they cannot be told apart. That shows when the last process seems to do the same thing twice, and
such a log is refused. So is one whose next view after a gap shows that the announcement of a restart may be lost.

A name that is announced again in its log is that of a new process, such as `c (start 2)`. See `restarts`.
"""

from collections.abc import Iterable, Iterator
from typing import Final

from vsync.errors import InputError
from vsync.traces.adapters.envelopes import LogLine
from vsync.traces.adapters.lines import Fields
from vsync.traces.format import ANYWHERE, GAP

TORN: Final = "torn"
"""The label of a mark that says that the log of a process stops within a line. A trace has that in its header."""
OWN_NAME: Final = "give each start its own name"
_START: Final = " (start "


class Processes:
    """The processes of one run, and the one that is running in each stream of the current log."""

    def __init__(self) -> None:
        self.running: dict[str | None, str] = {}
        self._starts: dict[str, dict[str, str]] = {}
        """By name: the process and the origin of each start."""
        self._latest: dict[str, tuple[str, str]] = {}
        """By name: its latest process in the current log, and the origin of that one's first line."""
        self._log = 0
        self._log_of: dict[str, int] = {}
        """By name: the number of the log that has its starts."""
        self._mentions: dict[str, dict[int, str]] = {}
        """By name and number of a log: the origin of the first line there that is about it."""
        self._shared: dict[str | None, tuple[str, str, dict[object, object]]] = {}
        """For a stream in which a process follows another in one file: that file, the other, and the events since."""
        self._unconfirmed: dict[str, str] = {}
        """The origin of a gap, for each process that no view has listed since."""
        self._left_after_gap: set[tuple[str, str | None]] = set()  # process and group

    def next_log(self) -> None:
        """Forgets the streams."""
        self.running.clear()
        self._shared.clear()
        self._latest.clear()
        self._log += 1

    def start(self, name: str, line: LogLine) -> str:
        """Notes that a process announces itself, and returns it. Raises InputError if another log has its name."""
        if self._log_of.setdefault(name, self._log) != self._log:
            raise InputError(
                f"{line.origin}: the name {name} was already used at {self._starts[name][name]}, in another log: "
                f"{OWN_NAME}, or join the files from old to new, as with cat"
            )
        # The log may begin after the first start, with lines that name their process.
        starts = self._starts.setdefault(name, dict([self._latest[name]]) if name in self._latest else {})
        process = f"{name}{_START}{len(starts) + 1})" if starts else name
        starts[process] = line.origin
        self._latest[name] = process, line.origin
        self._mentions.setdefault(name, {}).setdefault(self._log, line.origin)
        before, self.running[line.stream] = self.running.get(line.stream), process
        self._shared.pop(line.stream, None)
        if (
            before
            and (other := logged_name(before)) != name
            and _file(self._starts[other][before]) == _file(line.origin)
        ):
            self._shared[line.stream] = _file(line.origin), before, {}
        return process

    def called(self, name: str, line: LogLine, *, has_run: bool) -> str:
        """Returns the process that a line means by a name. `has_run` is whether the line shows that it has started."""
        self._mentions.setdefault(name, {}).setdefault(self._log, line.origin)
        if has_run:
            self._latest.setdefault(name, (name, line.origin))
        return self._latest[name][0] if name in self._latest else name

    def restarted(self) -> dict[str, dict[str, str]]:
        """Returns the process and the origin of each start, for the names that have several.

        Raises InputError if another log speaks of one of these, since nothing shows which start it means.
        """
        restarted = {name: starts for name, starts in self._starts.items() if len(starts) > 1}
        for name in restarted:
            if len(origins := [*self._mentions[name].values()]) > 1:
                raise InputError(
                    f"{origins[0]} and {origins[1]} are in different logs, and both about {name}, which restarts. "
                    f"It is unknown which start each means: leave out the log that is not its own, or {OWN_NAME}"
                )
        return restarted

    def refuse_misattributed(self, event: Fields, line: LogLine) -> None:
        """Raises InputError if this event looks like that of another process than the running one."""
        self._refuse_interleaved(event, line)
        self._refuse_lost_restart(event, line)

    def _refuse_lost_restart(self, event: Fields, line: LogLine) -> None:
        process, kind = self.running.get(line.stream, ""), event["event"]
        if process not in self._unconfirmed:
            return
        member = process, event.get("group")
        if kind == "install" and logged_name(process) in event["view"]["members"]:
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


def logged_name(process: str) -> str:
    """Returns the name by which the logs call a process."""
    return process.partition(_START)[0]


def gap_of(process: str, line: LogLine) -> Fields:
    """Returns the mark that events of a process are missing at this line."""
    return {"event": "mark", "label": TORN if line.is_torn else GAP, "process": process, "origin": line.origin}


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
