"""Finds the logs that may have been truncated at the start or the end, because nothing proves that they are whole.

Suppose that rotation has removed the beginning of b's log, which now starts with view 6. The log of a shows that b was
a member of view 5. Taken literally, b enters view 6 as a newcomer, which is a violation. But a correct run leaves the
same logs. So a violation counts only if it remains when each such log gets a gap there (`vsync.check.file_check`).

The start of a log is known to be whole if, in each group, the log begins with view 1 or with the view that first admits
its process. A client's log has no view, so its start counts as whole if the starts of all members' logs are whole. The
end of a log is known to be whole if the log ends with a crash or an end marker (`vsync.traces.ends`).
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
    """Returns whether the logs of a trace may have been truncated without its header saying so.

    This is false for a trace from a simulator or a model checker, which writes the whole run. It is also false for a
    minimised trace, which lacks events on purpose.
    """
    writer = header.source.partition(", ")[0]  # the source of a counterexample continues with the name of its model
    return writer not in OF_WHOLE_RUNS and MINIMISED not in header.configuration


def possibly_truncated_at_start(compact: CompactTrace) -> set[str]:
    """Returns the processes whose logs may have been truncated at the start.

    The views in `compact` must still have the numbers that the file gives them, and not inferred numbers.
    """
    views = _Views(compact)
    late = {log.name for log in compact.logs.values() if not views.prove_start_is_whole(log)}
    clients = {log.name for log in compact.logs.values() if views.is_client(log)}
    if late == clients and len(clients) < len(compact.logs):
        late.clear()
    has_late_logs = bool(late)  # if so, the whole log of a sender may be gone, too
    for m, sender in enumerate(compact.sender):
        name = compact.reported_sender[m] if sender == NOBODY else None
        if not name or not (name in compact.logs or has_late_logs):
            continue
        if not views.is_in_first(name, compact.routes[compact.route[m]].group):
            late.add(name)  # it may have multicast that message as a client, before its first view
    return late


def possibly_truncated_at_end(compact: CompactTrace, header: Header, *, has_origins: bool) -> set[str]:
    """Returns the processes whose logs may have been truncated at the end.

    A log is known to be whole if it ends with a crash or an end marker. If the header promises end markers, a missing
    marker is detected elsewhere, and the result is empty. If the header of a merged trace lists the processes whose
    logs have no end markers, only those processes are considered.

    Pass `has_origins=True` if the events were copied from other logs, as by an import. The end marker then says nothing
    about the original logs.
    """
    running = {log.name for log in compact.logs.values() if not log.has_crashed}
    if (listed := without_marks(header)) is not None:
        return running.intersection(listed)
    return set() if header.marks_end and not has_origins else running


def truncation_phrase(processes: Collection[str], where: str) -> str:
    """Returns a phrase such as "the logs of a and b are cut at the start".

    `where` is `BEGINS_LATE` or `ENDS_EARLY`. A report prints the phrase after "it is violated unless".
    """
    return f"the {logs_of(processes)} {'are' if len(processes) > 1 else 'is'} {where}"


class _Views:
    """An index of the views in all logs, for deciding whether the beginning of a log may be missing."""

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
        """Returns whether a log looks like the log of a client, which has never been a member of a group.

        This is false if the log reports a message as stable although no log has its multicast. The process may then
        have multicast that message before its log begins.
        """
        has_changes = any(not isinstance(change, Crashed) for change in log.changes)
        lacks_multicast = any(self._compact.sender[m] == NOBODY for m in log.safe.messages)
        return not (has_changes or lacks_multicast or self._groups_of(log))

    def prove_start_is_whole(self, log: Log) -> bool:
        """Returns whether the views in the trace prove that nothing is missing at the start of `log`.

        Suppose that the log begins with view 5 of a group. Its start is whole if the trace has views 1 to 4, and the
        process is a member of none of them. The same must hold in every group of the process.
        """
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
        """Returns the groups in which the process of `log` is a member of some view, or multicasts or delivers a
        message.

        Groups of which the trace has no view are left out.
        """
        compact = self._compact
        routes = {compact.route[m] for column in (log.sent, log.delivered) for m in column.messages}
        used = {compact.routes[route].group for route in routes if compact.routes[route].to is None}
        return used.intersection(self._first_missing).union(self._admitted.get(log.name, ()))
