"""What the log of each process may lack. The guarantees, custom ones too, and the notes of a report all ask `Lacks`.

The header or a mark may declare a gap, and the end of a file may show that it ends early (`vsync.traces.ends`). The
other logs can show that, too: a log ends early, or is missing, if its process is a member of a later view than it has
installed, and has not crashed. `vsync.check.cut_logs` finds the logs that only *may* begin late or end early.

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
"""In the configuration of a trace from `vsync explain --minimise`: the violated guarantee."""


class Lack(enum.Flag):
    """Why the log of a process may lack events. It is false if the log is whole."""

    NOTHING = 0
    DECLARED = enum.auto()
    """The header says that it may be missing, begin late or end early."""
    GAP = enum.auto()
    """It has a gap, or begins late."""
    END = enum.auto()
    """Its file ends early."""
    LOG = enum.auto()
    """It may have no log, or other logs show the process in a view that its own does not reach."""


class Lacks:
    """What the logs of a trace may lack, process by process.

    Args:
        compact: The trace, with the gaps of `note_declared`.
        header: Its header.
        groups: The spans of each group.
        ends: Those of the logs that end early.
        complete: Whether the header or the caller says that the logs are complete.

    Attributes:
        by_process: The processes whose logs may lack something, each with the reasons.
        of_strangers: The same for every process of which the trace has no event. A cut log may have had any of them.
        complete: Whether the logs are said to be complete, and nothing contradicts that.
        never_multicast: The messages whose multicasts no lost line can be (`vsync.check.lost_multicasts`).
        absent_senders: The processes that are no members and have no log, but are named as senders.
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
            # A part of a rotated log speaks for its node, and does not declare the logs of other nodes missing.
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
        """Adds what is known of the whole trace, of which this is a part. The part may lack the views that show it."""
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
        """Whether a header, a mark or a file says that lines of a log are missing."""
        return any(lack & ~Lack.LOG for lack in (self.of_strangers, *self.by_process.values()))

    def cut_before_crashes(self) -> dict[str, list[float]]:
        """Returns where lines may be missing in the logs that end early, but whose crash a supervisor has logged."""
        crashed = (log for log in self._compact.logs.values() if log.has_crashed and Lack.END in self.of(log.name))
        return {log.name: [log.changes[-1].line - 0.5] for log in crashed}

    def is_excused(self, m: int) -> bool:
        """Says whether the multicast of a message is missing, and may be in a missing part of a log."""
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
        """Returns the senders that the receivers of these messages name."""
        return {*filter(None, map(self._compact.reported_sender.__getitem__, messages))}

    def records_multicasts(self) -> bool | None:
        """Says whether the system records multicasts, or only deliveries; None if the trace does not show that."""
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
        """Returns the excused messages that may have been addressed to a list of destinations.

        Only the multicast has the list. The delivery of such a message looks like one in the default group.
        """
        compact, records = self._compact, self.records_multicasts()
        if records is False or (records is None and not self.has_lost_lines):
            return set()
        return {m for m in self.excused() if compact.routes[compact.route[m]].group == DEFAULT_GROUP}

    def _add(self, lack: Lack, processes: Iterable[str]) -> None:
        for process in processes:
            self.by_process[process] = self.by_process.get(process, Lack.NOTHING) | lack


def note_declared(compact: CompactTrace, header: Header) -> None:
    """Adds a gap at the beginning of each log that the header declares incomplete, unless it lacks only its end."""
    if MINIMISED in header.configuration:  # it marks the messages that gaps affect
        return
    names = logs_with_gaps(header) if header.incomplete is True else header.incomplete or ()
    for name in compact.logs if names is None else names:
        if name in compact.logs:
            compact.logs[name].gaps.insert(0, 0)


def members_without_log(compact: CompactTrace) -> frozenset[str]:
    """Returns the members of views that have no events."""
    views = {change.view for log in compact.logs.values() for change in log.changes if isinstance(change, Installed)}
    return frozenset(name for view in views for name in view.members).difference(compact.logs)


def _behind_their_views(compact: CompactTrace, spans: list[Span]) -> Iterator[str]:
    """Yields the members of a group whose logs are missing, or end before one of their views."""
    # By process: the view in which its log ends. One that has left the group is behind no view.
    reached = {span.log.name: span.view.id or inf for span in spans}
    for view in {span.view for span in spans}:
        for name in view.members:
            if reached.get(name, 0) < view.id and not (name in compact.logs and compact.logs[name].has_crashed):
                yield name
