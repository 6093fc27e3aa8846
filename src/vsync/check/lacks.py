"""Records which logs may lack events, and why. All checks and the notes of a report get this from `Lacks`.

The header or a line in a log may declare a gap, and the end of a file may show that it ends early
(`vsync.traces.ends`). The other logs can also show a loss. Suppose that they have a view with p as a member, but p has
neither installed that view nor crashed. Then p's log ends early, or is missing. `vsync.check.cut_logs` finds the logs
that only *may* begin late or end early.

A minimised trace lacks most events on purpose, so only what its header declares counts.
"""

from __future__ import annotations

import enum
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import cached_property
from math import inf
from typing import Final

from vsync.traces.compact import NOBODY, CompactTrace
from vsync.traces.ends import EarlyEnd
from vsync.traces.format import DEFAULT_GROUP, Header, Installed, Multicasted
from vsync.traces.rotated import ENDING_EARLY, has_parts, logs_with_gaps, may_lack_logs
from vsync.traces.spans import Span

MINIMISED: Final = "minimised"
"""The key in a header's configuration that marks a trace from `vsync explain --minimise`.

Its value is the violated guarantee.
"""


class Lack(enum.Flag):
    """The reasons for which the log of a process may lack events. The value is false if the log is whole."""

    NOTHING = 0
    DECLARED = enum.auto()
    """The header says that the log may be missing, begin late or end early."""
    GAP = enum.auto()
    """The log has a gap, or begins late."""
    END = enum.auto()
    """The file with the log ends early."""
    LOG = enum.auto()
    """The whole log may be missing, or other logs show its process in a view that this log does not reach."""


class Lacks:
    """Records, for each process of a trace, whether its log may lack events, and why.

    Args:
        compact: The trace, to which `note_declared` has added the gaps that the header declares.
        header: The header of the trace.
        groups: The spans of each group.
        ends: The descriptions of the logs that end early.
        complete: Whether the header or the caller says that the logs are complete.

    Attributes:
        by_process: The processes whose logs may lack something, each with the reasons.
        of_strangers: The reasons that apply to every process without events in the trace. A truncated file may have had
            events of any such process.
        complete: Whether the logs are said to be complete, and nothing contradicts that.
        never_multicast: The messages whose multicasts cannot be among the lost lines (`vsync.check.lost_multicasts`).
        absent_senders: The processes that are not members and have no log, but are named as senders.
    """

    def __init__(
        self,
        compact: CompactTrace,
        header: Header,
        groups: Collection[list[Span]],
        ends: Sequence[EarlyEnd],
        *,
        complete: bool,
    ) -> None:
        self._compact, self._records = compact, header.records or ()
        self.by_process: dict[str, Lack] = {}
        self.of_strangers = Lack.NOTHING
        self.never_multicast: set[int] = set()
        self.absent_senders: Collection[str] = ()
        is_minimised = MINIMISED in header.configuration
        if header.incomplete is True:
            self._add(Lack.DECLARED, {*compact.logs, *compact.with_gaps})
            # A part of a rotated log describes only its own node. It does not declare other nodes' logs missing.
            self.of_strangers = Lack.END if has_parts(header) else Lack.DECLARED
        else:
            self._add(Lack.DECLARED, header.incomplete or ())
        if ends or (ENDING_EARLY in header.configuration and not is_minimised):
            self.of_strangers |= Lack.END
        for end in ends:
            running = (log.name for log in compact.logs.values() if not log.has_crashed)
            self._add(Lack.END, running if end.processes is None else end.processes)
        self._add(Lack.GAP, compact.with_gaps)
        # The header of a minimised trace says `complete` only if the whole trace was.
        self.complete = complete and not (ends if is_minimised else self.has_lost_lines)
        if is_minimised:
            return
        self._add(Lack.LOG, members_without_log(compact))  # `complete` speaks only for the logs that are there
        if may_lack_logs(header):
            self.of_strangers |= Lack.LOG
        if self.complete:
            return
        for spans in groups:
            self._add(Lack.LOG, _behind_their_views(compact, spans))

    def inherit(self, whole: Lacks) -> None:
        """Copies what `whole` knows about missing events into this object, which describes a shortened copy of that
        trace.

        The shortened copy may lack the views from which the losses were inferred.
        """
        for process, lack in whole.by_process.items():
            self._add(lack, [process])
        self.never_multicast = whole.never_multicast

    def add_absent_senders(self, processes: Collection[str]) -> None:
        """Notes that the logs of these senders are missing."""
        self.absent_senders = processes
        self._add(Lack.LOG, processes)

    def of(self, process: str) -> Lack:
        """Returns why the log of a process may lack events."""
        own = self.by_process.get(process, Lack.NOTHING)
        return own if process in self._compact.logs else own | self.of_strangers

    @property
    def has_lost_lines(self) -> bool:
        """Whether lines are known to be missing from some log, according to the header, a recorded gap or a file that
        ends early.
        """
        return any(lack & ~Lack.LOG for lack in (self.of_strangers, *self.by_process.values()))

    def cut_before_crashes(self) -> dict[str, list[float]]:
        """Returns, by process, the position just before its crash, if its log may have lost lines there.

        A supervisor may log the crash of a process. So a log that is known to end early may lack lines although it has
        a crash.
        """
        crashed = (log for log in self._compact.logs.values() if log.has_crashed and Lack.END in self.of(log.name))
        return {log.name: [log.changes[-1].line - 0.5] for log in crashed}

    def is_excused(self, m: int) -> bool:
        """Returns whether no log has the multicast of message `m`, but the multicast may be in a missing part of a log.

        Delivering such a message is not a violation.
        """
        if self._compact.sender[m] != NOBODY or m in self.never_multicast:
            return False
        sender = self._compact.reported_sender[m]
        if not sender:
            return bool(self.by_process) or self.has_lost_lines
        return sender in self.by_process or (sender not in self._compact.logs and bool(self.of_strangers))

    def excused(self) -> list[int]:
        """Returns the messages whose multicasts may be in a missing part of a log."""
        return [*filter(self.is_excused, self.missing)]

    @cached_property
    def missing(self) -> list[int]:
        """The messages whose multicasts no log has."""
        senders = self._compact.sender
        return [m for m, sender in enumerate(senders) if sender == NOBODY] if NOBODY in senders else []

    def senders_of(self, messages: Iterable[int]) -> set[str]:
        """Returns the senders of `messages`, as the deliveries report them.

        Deliveries that name no sender are ignored.
        """
        return {*filter(None, map(self._compact.reported_sender.__getitem__, messages))}

    def records_multicasts(self) -> bool | None:
        """Returns whether the traced system logs its multicasts, and not only its deliveries.

        The result is None if the trace does not show which is the case.
        """
        compact = self._compact
        if compact.kinds[Multicasted.kind]:
            return True
        if self._records:
            return Multicasted.kind in self._records
        senders = compact.reported_sender
        named = {log: {senders[m] for m in log.delivered.messages} for log in compact.logs.values()}
        if any(log.name in names and not log.gaps for log, names in named.items()):
            return False  # a sender has delivered its own message without logging a multicast
        # If only other processes have sent anything, all multicasts may be in the missing parts.
        return all(names.isdisjoint((None, log.name)) for log, names in named.items()) or None

    def may_go_to_lists(self) -> set[int]:
        """Returns the messages whose multicasts may be lost, and may have gone to a list of destinations instead of a
        group.

        Only the multicast event has that list. The delivery of such a message looks like a delivery in the default
        group.
        """
        compact, records = self._compact, self.records_multicasts()
        if records is False or (records is None and not self.has_lost_lines):
            return set()
        return {m for m in self.excused() if compact.routes[compact.route[m]].group == DEFAULT_GROUP}

    def _add(self, lack: Lack, processes: Iterable[str]) -> None:
        for process in processes:
            self.by_process[process] = self.by_process.get(process, Lack.NOTHING) | lack


def note_declared(compact: CompactTrace, header: Header) -> None:
    """Adds a gap at the beginning of each log that the header declares incomplete.

    A log that is declared to lack only its end gets no gap. A minimised trace is left unchanged.
    """
    if MINIMISED in header.configuration:  # its events say themselves how gaps affect them
        return
    names = logs_with_gaps(header) if header.incomplete is True else header.incomplete or ()
    for name in compact.logs if names is None else names:
        if name in compact.logs:
            compact.logs[name].gaps.insert(0, 0)


def members_without_log(compact: CompactTrace) -> frozenset[str]:
    """Returns the processes that are members of some view, but have no events in the trace."""
    views = {change.view for log in compact.logs.values() for change in log.changes if isinstance(change, Installed)}
    return frozenset(name for view in views for name in view.members).difference(compact.logs)


def _behind_their_views(compact: CompactTrace, spans: list[Span]) -> Iterator[str]:
    """Yields each member of a group's views whose log is missing, or ends before one of those views.

    A process that has crashed or has left the group is not yielded.
    """
    # By process: the view in which its log ends. One that has left the group is behind no view.
    reached = {span.log.name: span.view.id or inf for span in spans}
    for view in {span.view for span in spans}:
        for name in view.members:
            if reached.get(name, 0) < view.id and not (name in compact.logs and compact.logs[name].has_crashed):
                yield name
