"""Finds the logs that do not show their own start or end, and so may have been cut there.

Suppose that rotation has removed the beginning of b's log, which now starts with view 6. The log of a shows that b was
a member of view 5. Taken literally, b enters view 6 as a newcomer, which is a violation. But a correct run leaves the
same logs. So a violation counts only if it remains when each such log gets a gap there (`vsync.check.file_check`).

A log shows its start if, in each group, it begins with view 1 or with the view that first admits its process. That
of a client has no view, so it counts as showing its start if the logs of all members do. A log shows its end by a crash
or an end mark (`vsync.traces.ends`).
"""

from collections import defaultdict
from collections.abc import Collection
from typing import Final

from vsync.check.lacks import MINIMISED
from vsync.check.wording import logs_of
from vsync.traces.compact import NOBODY, CompactTrace, Log
from vsync.traces.ends import without_marks
from vsync.traces.format import Crashed, Header, Installed, Left

OF_WHOLE_RUNS: Final = (
    "vsync simulate",
    "vsync scenario",
    "vsync learn",
    "vsync.testing",
    "TLC",
    "Apalache",
)
"""The sources that see a whole run, and write all of it into one file, such as simulators and model checkers."""
BEGINS_LATE: Final = "cut at the start"
ENDS_EARLY: Final = "cut at the end"


def may_be_cut(header: Header) -> bool:
    """Says whether the logs of a trace may lack a beginning or an end that its header does not mention."""
    writer = header.source.partition(", ")[0]  # that of a counterexample goes on with its model
    return writer not in OF_WHOLE_RUNS and MINIMISED not in header.configuration


def without_start(compact: CompactTrace) -> set[str]:
    """Returns the processes whose logs do not show their start. The views must have the numbers of the file."""
    views = _Views(compact)
    late = {log.name for log in compact.logs.values() if not views.show_start_of(log)}
    clients = {log.name for log in compact.logs.values() if views.is_client(log)}
    if late == clients and len(clients) < len(compact.logs):
        late.clear()
    has_late_logs = bool(late)  # then all that a sender has logged may be gone, too
    for m, sender in enumerate(compact.sender):
        name = compact.reported_sender[m] if sender == NOBODY else None
        if not name or not (name in compact.logs or has_late_logs):
            continue
        if not views.is_in_first(name, compact.routes[compact.route[m]].group):
            late.add(name)  # it may have multicast that message as a client, before its first view
    return late


def without_end(compact: CompactTrace, header: Header, *, has_origins: bool) -> set[str]:
    """Returns the processes whose logs do not show their end, unless they lack a promised mark, which is known anyway.

    `has_origins` says that the events were taken from other logs, as by an import.
    """
    running = {log.name for log in compact.logs.values() if not log.has_crashed}
    if (listed := without_marks(header)) is not None:
        return running.intersection(listed)
    return set() if header.marks_end and not has_origins else running


def cut_words(processes: Collection[str], where: str) -> str:
    """Returns the words that follow "unless" if a violation is explained by logs that begin late, or end early."""
    return f"the {logs_of(processes)} {'are' if len(processes) > 1 else 'is'} {where}"


class _Views:
    """What all logs together show of the views of each group."""

    def __init__(self, compact: CompactTrace) -> None:
        self._compact = compact
        self._admitted: dict[str, dict[str, int]] = defaultdict(dict)
        """By process and group: the number of the first view that has it as a member."""
        numbers: dict[str, set[int]] = defaultdict(set)
        changes = (change for log in compact.logs.values() for change in log.changes)
        for group, view in {(each.group, each.view) for each in changes if isinstance(each, Installed)}:
            numbers[group].add(view.id)
            for name in view.members:
                self._admitted[name][group] = min(view.id, self._admitted[name].get(group, view.id))
        self._first_missing = {group: min({*range(1, len(own) + 2)} - own) for group, own in numbers.items()}
        """By group: the lowest number of a view that no log has."""

    def is_in_first(self, process: str, group: str) -> bool:
        """Says whether a process is a member of view 1 of a group."""
        return self._admitted.get(process, {}).get(group) == 1

    def is_client(self, log: Log) -> bool:
        """Says whether nothing suggests that a process has been a member, or has multicast before its log begins."""
        has_changes = any(not isinstance(change, Crashed) for change in log.changes)
        lacks_multicast = any(self._compact.sender[m] == NOBODY for m in log.safe.messages)
        return not (has_changes or lacks_multicast or self._groups_of(log))

    def show_start_of(self, log: Log) -> bool:
        """Says whether the trace has each view up to the first ones of this log, and none of them has its process."""
        firsts: dict[str, Installed | Left] = {}
        for change in log.changes:
            if not isinstance(change, Crashed):
                firsts.setdefault(change.group, change)
        admitted = self._admitted.get(log.name, {})
        for group, first in firsts.items():
            if not isinstance(first, Installed) or not 0 < first.view.id < self._first_missing[group]:
                return False
            if admitted.get(group, first.view.id) < first.view.id:
                return False
        return bool(firsts) and firsts.keys() >= self._groups_of(log)

    def _groups_of(self, log: Log) -> set[str]:
        """Returns the groups whose views have a process as a member, or whose messages it multicasts or delivers."""
        compact = self._compact
        routes = {compact.route[m] for column in (log.sent, log.delivered) for m in column.messages}
        used = {compact.routes[route].group for route in routes if compact.routes[route].to is None}
        return used.intersection(self._first_missing).union(self._admitted.get(log.name, ()))
