"""What the log of each process may lack. The guarantees, custom ones too, and the notes of a report all ask `Lacks`.

The header or a mark may declare a gap, and the end of a file may show that it ends early (`vsync.traces.ends`). Three
kinds are detected without that:

- A log *ends early*, or is missing: its process is a member of a later view than it has installed, and has not crashed.
- A log *begins late*: it has messages before its first view, and other logs show the process in an earlier view. If it
  has no view at all, they show the process in two views.
- All logs begin late: the first recorded view is not view 1, and begins with a message that has no multicast. That
  does not follow if both may be in lines that are known to be missing, or if missing logs explain the whole trace.

A minimised trace lacks most events on purpose, so only what its header declares counts.
"""

from __future__ import annotations

import enum
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import partial
from math import inf
from typing import Final

from vsync.traces.compact import NOBODY, CompactTrace
from vsync.traces.ends import EarlyEnd
from vsync.traces.format import DEFAULT_GROUP, Header, Installed, Left, Multicasted
from vsync.traces.joined import ENDING_EARLY
from vsync.traces.rotated import LATE_STARTS, has_parts, logs_with_gaps, may_lack_logs
from vsync.traces.spans import Span, by_view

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
    """What the logs of a trace may lack, process by process. Adds a gap to each log that begins late.

    Args:
        compact: The trace, with the gaps of `note_declared`.
        header: Its header.
        groups: The spans of each group.
        ends: Those of the logs that end early.
        complete: Whether the header or the caller says that the logs are complete.
        numbered: Whether the system numbered its views itself.
        unpromised: The guarantees that the system does not give.

    Attributes:
        by_process: The processes whose logs may lack something, each with the reasons.
        of_strangers: The same for every process of which the trace has no event. A cut log may have had any of them.
        complete: Whether the logs are said to be complete, and nothing contradicts that.
    """

    def __init__(
        self,
        compact: CompactTrace,
        header: Header,
        groups: Collection[list[Span]],
        ends: Sequence[EarlyEnd],
        *,
        complete: bool,
        numbered: bool,
        unpromised: Collection[str] = (),
    ) -> None:
        self._compact, self._records = compact, header.records or ()
        self.by_process: dict[str, Lack] = {}
        self.of_strangers = Lack.NOTHING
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
        lacks_more = partial(self._has_unexplained_delivery, groups, unpromised)
        for spans in groups:
            self._add(Lack.GAP, _note_late_starts(compact, header, spans, ends, lacks_more, numbered=numbered))

    def inherit(self, whole: Lacks) -> None:
        """Adds what is known of the whole trace, of which this is a part. The part may lack the views that show it."""
        for process, lack in whole.by_process.items():
            self._add(lack, [process])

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
        if self._compact.sender[m] != NOBODY:
            return False
        sender = self._compact.reported_sender[m]
        if not sender:
            return bool(self.by_process) or self.has_lost_lines
        return sender in self.by_process or (sender not in self._compact.logs and bool(self.of_strangers))

    def excused(self) -> list[int]:
        """Returns the messages whose multicasts may be in a missing part of a log."""
        senders = self._compact.sender
        return [*filter(self.is_excused, range(len(senders)))] if NOBODY in senders else []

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
        # If all recorded multicasts go to groups, the default one among them, the system is taken to have no lists;
        # otherwise the messages of a member whose log is missing could never count as lost. But lines that are declared
        # lost may be just those with the lists.
        used = {compact.routes[route] for route, by in zip(compact.route, compact.sender, strict=True) if by != NOBODY}
        uses_default_group = any(route.group == DEFAULT_GROUP for route in used)
        if uses_default_group and not self.has_lost_lines and not any(route.to for route in used):
            return set()
        return {m for m in self.excused() if compact.routes[compact.route[m]].group == DEFAULT_GROUP}

    def _has_unexplained_delivery(self, groups: Iterable[list[Span]], unpromised: Collection[str]) -> bool:
        """Says whether a delivery, in any group or in none, lacks a multicast or a view that the trace should have."""
        compact = self._compact
        has_multicasts = compact.kinds[Multicasted.kind] or Multicasted.kind in self._records
        if has_multicasts and "DeliveryIntegrity" not in unpromised:
            unsent = (m for m, sender in enumerate(compact.sender) if sender == NOBODY)
            if not all(map(self.is_excused, unsent)):
                return True
        with_views = (each for each in groups if Installed.kind in self._records or any(span.first for span in each))
        before_views = (span for spans in with_views for span in spans if not span.first and not span.log.gaps)
        return "InitialViewEvent" not in unpromised and any(span.delivered for span in before_views)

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


def _note_late_starts(
    compact: CompactTrace,
    header: Header,
    spans: list[Span],
    ends: Collection[EarlyEnd],
    lacks_more: Callable[[], bool],
    *,
    numbered: bool,
) -> list[str]:
    """Adds a gap at the beginning of each log that begins late, going by one group; returns their processes.

    `lacks_more` says whether the trace lacks events that the missing logs do not explain.
    """
    views = by_view(spans)
    outside = [span for span in views.pop(0, ()) if not span.first and not isinstance(span.end, Left)]
    numbers = [*views]
    member_of: dict[str, list[int]] = defaultdict(list)
    if outside:
        for number, own in views.items():
            for name in own[0].view.members:
                member_of[name].append(number)
    late = []
    for span in outside:
        its_views = member_of[span.log.name]
        # The view at which its log seems to begin: the first that it installs, or else the last that names it.
        shown = span.next.view.id if span.next else max(its_views, default=0)
        if numbered:
            has_earlier_view = min(its_views, default=shown) < shown
        else:  # inferred numbers also order views that no log orders
            has_earlier_view = not _from_view_on(views, shown).issuperset(its_views)
        if shown and (has_earlier_view or shown == numbers[0] > 1):
            late.append(span)
    if numbers and numbers[0] > 1:
        first = views[numbers[0]]
        # The earlier views and the multicast may also be in what rotation has removed, or be those of a member whose
        # log ends before all of them.
        lacks_member = not {*first[0].view.members} <= {span.log.name for span in spans}
        unsent = (m for span in first for m in span.delivered[:1] if compact.sender[m] == NOBODY)
        senders = {compact.reported_sender[m] for m in unsent}
        are_removed = may_lack_logs(header) and senders.isdisjoint((None, *compact.logs))
        is_explained = LATE_STARTS in header.configuration or are_removed or (lacks_member and ends)
        if senders and not is_explained and (not _lack_only_missing_logs(compact, first) or lacks_more()):
            late += first
    for span in late:
        if 0 not in span.log.gaps:
            span.log.gaps.insert(0, 0)
    return [span.log.name for span in late]


def _lack_only_missing_logs(compact: CompactTrace, spans: list[Span]) -> bool:
    """Says whether each message that these spans deliver has its multicast, or is of a member without a log."""
    unsent = (m for span in spans for m in span.delivered if compact.sender[m] == NOBODY)
    return {compact.reported_sender[m] for m in unsent} <= members_without_log(compact)


def _from_view_on(views: dict[int, list[Span]], first: int) -> set[int]:
    """Returns the numbers of a view and of those to which processes have moved from there."""
    reached = {first}
    for number, spans in views.items():
        if number in reached:
            reached.update(span.next.view.id for span in spans if span.next)
    return reached


def _behind_their_views(compact: CompactTrace, spans: list[Span]) -> Iterator[str]:
    """Yields the members of a group whose logs are missing, or end before one of their views."""
    # By process: the view in which its log ends. One that has left the group is behind no view.
    reached = {span.log.name: span.view.id or inf for span in spans}
    for view in {span.view for span in spans}:
        for name in view.members:
            if reached.get(name, 0) < view.id and not (name in compact.logs and compact.logs[name].has_crashed):
                yield name
