"""Decides which process printed a line, where the line itself does not say.

A process announces its name when it starts. The later lines of its stream (the output of one container or process)
belong to that process, until another process announces itself there. That happens after a restart, or if logs were
concatenated.

Two kinds of log are refused. If the lines of several processes are interleaved in one stream, they cannot be told
apart; the symptom is that the last process seems to do the same thing twice. And if a process is no longer a member
after a gap, the announcement of a restart may have been lost in that gap.

A name that is announced a second time in its log denotes a new process, such as `c (start 2)`. See `restarts`.
"""

from collections.abc import Iterable, Iterator
from typing import Final

from vsync.errors import InputError
from vsync.traces.adapters.envelopes import LogLine
from vsync.traces.adapters.lines import Fields
from vsync.traces.format import ANYWHERE, GAP

TORN: Final = "torn"
"""The label of a temporary `mark` event, which says that a process's log ends in the middle of a line.

The finished trace records that fact in its header instead.
"""
OWN_NAME: Final = "give the process a new name each time it starts"
_START: Final = " (start "


class Processes:
    """Tracks the processes of one run during an import.

    `running` gives the current process of each stream in this log.
    """

    def __init__(self) -> None:
        self.running: dict[str | None, str] = {}
        self._starts: dict[str, dict[str, str]] = {}
        """By announced name: its incarnations, each with the origin of its announcement."""
        self._latest: dict[str, tuple[str, str]] = {}
        """By name: its latest incarnation in the current log, and the origin of that incarnation's first line."""
        self._log = 0
        self._log_of: dict[str, int] = {}
        """By name: the number of the log in which that name is announced."""
        self._mentions: dict[str, dict[int, str]] = {}
        """By name and number of a log: the origin of the first line in that log that mentions the name."""
        self._shared: dict[str | None, tuple[str, str, dict[object, object]]] = {}
        """The streams whose lines may be interleaved, because process B has started in the same file as process A.

        Each stream maps to that file, to A, and to the events that B has logged so far.
        """
        self._unconfirmed: dict[str, str] = {}
        """For each process that has installed no view with itself since a gap: the origin of that gap."""
        self._left_after_gap: set[tuple[str, str | None]] = set()  # process and group

    def next_log(self) -> None:
        """Prepares for the next log, by forgetting which process is running in each stream of the previous log."""
        self.running.clear()
        self._shared.clear()
        self._latest.clear()
        self._log += 1

    def start(self, name: str, line: LogLine) -> str:
        """Records that a process announces itself as `name` on `line`, and returns its unique name in the trace.

        A repeated name gets a suffix, as in `c (start 2)`. Raises InputError if another log has announced the same
        name.
        """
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
        """Returns the unique name of the process that `line` calls `name`: its latest incarnation in the current log.

        `has_run` says whether the line proves that the process has started.
        """
        self._mentions.setdefault(name, {}).setdefault(self._log, line.origin)
        if has_run:
            self._latest.setdefault(name, (name, line.origin))
        return self._latest[name][0] if name in self._latest else name

    def restarted(self) -> dict[str, dict[str, str]]:
        """Returns, for each name that was announced more than once, its incarnations and the origins of their
        announcements.

        Raises InputError if a second log has lines about such a name, because nothing shows which incarnation they
        refer to.
        """
        restarted = {name: starts for name, starts in self._starts.items() if len(starts) > 1}
        for name in restarted:
            if len(origins := [*self._mentions[name].values()]) > 1:
                raise InputError(
                    f"{origins[0]} and {origins[1]} are in different logs, and both about {name}, which restarts. "
                    f"It is unknown which incarnation each line means: leave out the log that {name} did not write, "
                    f"or {OWN_NAME}"
                )
        return restarted

    def refuse_misattributed(self, event: Fields, line: LogLine) -> None:
        """Raises InputError if `event` seems to come from another process than the one running in the stream of
        `line`.
        """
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
        """Raises InputError if the lines of two processes seem to be interleaved in one stream.

        The symptom is that the running process repeats an event, in a file to which another process has also written.
        """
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
        """Records that lines are missing at `line`, and returns the running processes that may have lost events
        there.
        """
        names = [name for stream, name in self.running.items() if line.stream in (None, stream)]
        self._unconfirmed |= dict.fromkeys(names, line.origin)
        return names


def logged_name(process: str) -> str:
    """Returns the name of a process as the logs spell it, without a suffix such as " (start 2)"."""
    return process.partition(_START)[0]


def gap_of(process: str, line: LogLine) -> Fields:
    """Returns the trace event that says that events of `process` are missing at `line`."""
    return {"event": "mark", "label": TORN if line.is_torn else GAP, "process": process, "origin": line.origin}


def with_gaps_placed(events: Iterable[Fields]) -> Iterator[Fields]:
    """Yields the events of one log, and flags the gaps whose position in their process's own log is unknown.

    A log, such as a supervisor's, may report a gap for a process that writes its events elsewhere. Such gaps are
    yielded last, with the field `ANYWHERE`.
    """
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
