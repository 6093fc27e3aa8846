"""Decides whether a multicast that no log has can be among the lines that its sender's log has lost.

Suppose that a delivers m from b in view 1, and b's log has all of view 1 and ends in view 2. That log may lack lines,
but only those of view 2 or later, and a message is delivered in the view of its multicast. So no loss explains m.

A lost multicast needs a *place* in the log of its sender, that is, a position at which lines may be missing. This is a
gap, or a start or an end that may be truncated. The place must come before the sender's own delivery of the message.
More is known if the deliveries name a group, and the system promises to deliver messages in the view of their
multicast:

- The place lies in that view.
- The place comes before the sender delivers an *answer*: a message that some process has multicast after delivering m.
- A process that has delivered m by the end of the view has also delivered what the sender had at that place. A process
  that has delivered an answer by then has also delivered m. Both rules follow from ReliableCausal.
- If the sender reaches the next view, it has delivered m, and so has every process that goes to that view with it.

An earlier place gives the message fewer causes, so only the earliest place is tried. A delivery that names no group may
belong to a message to a list of destinations, which a client may send at any time.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import cached_property
from math import inf
from typing import Final, NamedTuple

from vsync.check.lacks import Lack
from vsync.check.normalized import NormalizedTrace
from vsync.traces.compact import NOBODY, Log
from vsync.traces.format import DEFAULT_GROUP, Header
from vsync.traces.spans import Span, by_view

_FIX_THE_VIEW: Final = frozenset({"SendingViewDelivery", "LocalMonotonicity", "SelfInclusion"})
"""Together, these guarantees say where in the log of its sender the multicast of a message stands."""
_GO_TOGETHER: Final = frozenset({"AgreementOnSuccessors", "Atomicity", "SenderIntegrity", "VirtualSynchrony"})
"""Together, these guarantees make every survivor of a view deliver the messages of every other survivor."""
_NODE: Final = "vsync node"

FindTruncated = Callable[[], tuple[Collection[str], Collection[str]]]
"""A function that returns two sets of processes: those whose logs may lack their start, and those that may lack the
end.
"""


class _InView(NamedTuple):
    """One view of a group, with the span (the events in that view) of each process that has installed it."""

    group: str
    spans: Sequence[Span]
    following: Sequence[Span]
    """The spans of the view with the next number."""


def senders_without_log(trace: NormalizedTrace, header: Header) -> set[str]:
    """Returns the processes that deliveries name as senders, but whose logs seem to be missing from the trace.

    Processes that are already known to lack events are left out. The result is empty if the trace already allows for
    the loss of any unknown process's log.

    A vsync node writes one log for all of its processes. So if the node's log is there, none of its processes counts as
    missing.
    """
    compact, lacks = trace.compact, trace.lacks
    if lacks.of_strangers:
        return set()
    names = lacks.senders_of(lacks.missing).difference(compact.logs, lacks.by_process)
    if header.source != _NODE:
        return names
    sites = {name.rpartition(".")[0] for name in compact.logs}
    return {name for name in names if name.rpartition(".")[0] not in sites}


def impossible_multicasts(trace: NormalizedTrace, find_truncated: FindTruncated) -> set[int]:
    """Returns the messages whose missing multicasts cannot be among the lost lines.

    The senders' logs may lack lines, but not at any position where the multicast could have been. Delivering such a
    message is therefore a violation. `find_truncated` returns the processes whose logs may be truncated at the start
    and at the end.
    """
    compact = trace.compact
    knows_senders = "SenderIntegrity" not in trace.ending.unpromised
    excused = {*trace.lacks.excused()}
    impossible = excused & compact.conflicting_senders if knows_senders else set()
    places = _Places(trace, find_truncated)
    for view, messages in _by_view(trace, excused):
        by_sender: defaultdict[str | None, set[int]] = defaultdict(set)
        for m in messages:
            by_sender[compact.reported_sender[m] if knows_senders else None].add(m)
        for sender, left in by_sender.items():
            if sender:
                impossible |= places.not_sent_by(sender, left, view)
            elif view:  # otherwise any client may have sent them
                for member in view.spans[0].view.members:
                    left = places.not_sent_by(member, left, view)
                impossible |= left
        if not view:
            continue
        for span in places.ended(view):
            if lacking := places.lacking(span, messages, view):
                impossible |= _needed_by(span, lacking, view, trace)
    return impossible


def _by_view(trace: NormalizedTrace, messages: set[int]) -> Iterator[tuple[_InView | None, set[int]]]:
    """Groups `messages` by the view in which they must have been multicast, and yields each view with its messages.

    The last pair has None in place of a view, and the messages whose view is unknown.
    """
    left = {*messages}
    if trace.numbered and _FIX_THE_VIEW.isdisjoint(trace.ending.unpromised):
        routes, route = trace.compact.routes, trace.compact.route
        for group in {routes[number].group for number in {route[m] for m in left}} - {DEFAULT_GROUP}:
            views = by_view(trace.recorded[group])
            for number, spans in views.items():
                found = {m for span in spans for m in _certainly_in(span, left)} if number else set()
                # The sides of a partition may give different views the same number.
                if found and all(span.view == spans[0].view for span in spans):
                    left -= found
                    yield _InView(group, spans, views.get(number + 1, ())), found
    yield None, left


def _certainly_in(span: Span, messages: set[int]) -> set[int]:
    """Returns those `messages` that the process of `span` has certainly delivered in the span's view.

    A delivery after a gap does not count if the gap may hide the install of another view.
    """
    found = messages.intersection(span.delivered)
    has_no_view_between = span.next and span.next.view.id == span.view.id + 1
    if found and not has_no_view_between and (gap := span.first_gap) is not None:
        found.intersection_update(span.log.delivered.between(span.first, gap))
    return found


def _needed_by(span: Span, lacking: set[int], view: _InView, trace: NormalizedTrace) -> set[int]:
    """Returns the messages in `lacking` that the process of `span` would have had to deliver, had they really been
    multicast.

    The process has finished `view` without delivering the messages in `lacking`. It would have needed such a message if
    it has delivered a later message that depends on it. It would also have needed the message if it goes to the next
    view together with the sender. Each rule applies only if the system promises the guarantees from which the rule
    follows.
    """
    unpromised, compact = trace.ending.unpromised, trace.compact
    found = set() if "ReliableCausal" in unpromised else _answered(lacking, {*span.delivered}, view)
    if span.next in view.following and _GO_TOGETHER.isdisjoint(unpromised):
        assert span.next, "it is in the following view"
        to_group = {m for m in span.next.delivered if compact.routes[compact.route[m]].group == view.group}
        there = {each.log.name for each in view.following} | trace.lacks.senders_of(_certainly_in(span.next, to_group))
        found.update(m for m in lacking if compact.reported_sender[m] in there)
    return found


def _answered(messages: set[int], answers: Collection[int], view: _InView) -> set[int]:
    """Returns those `messages` that are direct causes of one of the messages in `answers`.

    A message is a direct cause if some process delivered it in `view`, and afterwards multicast the answer in the same
    view.
    """
    found = set[int]()
    for span in view.spans:
        if (last := next((m for m in reversed(span.sent) if m in answers), None)) is not None:
            sent = span.log.sent
            line = sent.lines[sent.messages.index(last, sent.before(span.first))]
            found |= messages.intersection(span.log.delivered.between(span.first, line))
    return found


class _Places:
    """Finds the positions at which each log may lack lines, and decides whether a missing multicast can have been
    there.
    """

    def __init__(self, trace: NormalizedTrace, find_truncated: FindTruncated) -> None:
        self._trace, self._find_truncated = trace, find_truncated
        self._deliveries: dict[Log, dict[int, int]] = {}

    def not_sent_by(self, process: str, messages: set[int], view: _InView | None) -> set[int]:
        """Returns those `messages` whose multicasts cannot be among the lines that the log of `process` has lost.

        `view` is the view in which the messages must have been multicast, or None if that is unknown.
        """
        if view and process not in view.spans[0].view.members:
            return messages
        log = self._trace.compact.logs.get(process)
        if log is None:
            return set()
        left = self._not_sent_at(log, self._earliest(log, view, (), ()), messages, view)
        # Finding the logs that may be truncated is slow and seldom needed, so it is done only if messages are left.
        return left and self._not_sent_at(log, self._earliest(log, view, *self._find_truncated()), left, view)

    def ended(self, view: _InView) -> Iterator[Span]:
        """Yields the spans of the processes whose logs have all their events in `view`.

        Such a log has no gap in the view, and shows that its process has moved on, left or crashed.
        """
        trace = self._trace
        for span in view.spans:
            log = span.log
            may_be_restated = trace.hidden.restates_views and log.gaps
            may_end_early = log.name in trace.ending.crashed or trace.lacks.of(log.name) & (Lack.DECLARED | Lack.END)
            if span.first_gap is None and not may_be_restated and (span.next or (span.end and not may_end_early)):
                yield span

    def lacking(self, span: Span, messages: set[int], view: _InView) -> set[int]:
        """Returns those `messages` that the process of `span` has not delivered by the end of `view`.

        If the system promises VirtualSynchrony, a message is left out if another process has delivered it and then
        installed the same next view. The missed delivery violates that guarantee by itself, so the missing multicast is
        not to blame.
        """
        found = messages.difference(span.delivered)
        if found and span.next and span.next.view.id and "VirtualSynchrony" not in self._trace.ending.unpromised:
            for other in self.ended(view):
                if other.next and other.next.view == span.next.view:
                    found.difference_update(other.delivered)
        return found

    def _earliest(self, log: Log, view: _InView | None, late: Collection[str], early: Collection[str]) -> float | None:
        """Returns the first position at which `log` may lack lines during `view`, or None if there is no such position.

        If `view` is None, the whole log is searched. The logs of the processes in `late` are assumed to be truncated at
        the start, and the logs of those in `early` at the end.
        """
        first, last = self._time_in(log, view) if view else (-1, inf)
        lack = self._trace.lacks.of(log.name)
        following = bisect_left(log.gaps, first)
        places = log.gaps[following : following + 1]
        if log.name in late:
            places.append(0)
        if log.has_crashed and lack & (Lack.DECLARED | Lack.END):  # a supervisor may have logged the crash
            places.append(log.changes[-1].line - 0.5)
        elif not log.has_crashed and (lack & ~Lack.GAP or log.name in early):
            places.append(inf)
        return min((each for each in places if first <= each <= last), default=None)

    def _not_sent_at(self, log: Log, place: float | None, messages: set[int], view: _InView | None) -> set[int]:
        """Returns those `messages` that the process of `log` cannot have multicast at the position `place` of its log.

        For example, a process cannot multicast a message that it has already delivered. If `place` is None, the log has
        lost no lines that matter, so all `messages` are returned.
        """
        if place is None:
            return messages
        if not view:
            lines = self._first_deliveries(log) if log.delivered.before(place) else {}
            return {m for m in messages if lines.get(m, inf) < place}
        own = next((span for span in view.spans if span.log is log and span.first < place), None)
        if own is None:
            return set()
        delivered = {*log.delivered.between(own.first, place)}
        found = (messages & delivered) | _answered(messages, delivered, view)
        causes = delivered.intersection(own.delivered).union({*log.sent.between(own.first, place)} & {*own.sent})
        routes, route = self._trace.compact.routes, self._trace.compact.route
        for span in self.ended(view) if "ReliableCausal" not in self._trace.ending.unpromised else ():
            if any(routes[route[m]].to is None for m in self.lacking(span, causes, view)):
                found |= messages.intersection(span.delivered)
        return found

    def _time_in(self, log: Log, view: _InView) -> tuple[float, float]:
        """Returns the first and last line between which the process of `log` may have been in `view`.

        The range starts at -1 or ends at infinity if it may extend beyond the log.
        """
        spans, number = self._in_views.get((log, view.group), []), view.spans[0].view.id
        index = bisect_left(spans, number, key=lambda span: span.view.id)
        first = spans[index - 1].first if index else -1
        if index == len(spans):
            return first, inf
        span = spans[index]
        if span.view.id > number:
            return first, span.first
        return first if self._trace.hidden.restates_views else span.first, span.last

    @cached_property
    def _in_views(self) -> dict[tuple[Log, str], list[Span]]:
        """By log and group: the spans that have a view."""
        found: defaultdict[tuple[Log, str], list[Span]] = defaultdict(list)
        for group, spans in self._trace.recorded.items():
            for span in spans:
                if span.view.id:
                    found[span.log, group].append(span)
        return found

    def _first_deliveries(self, log: Log) -> dict[int, int]:
        """Returns the line on which a process first delivers each message whose multicast is missing."""
        if log not in self._deliveries:
            sender = self._trace.compact.sender
            pairs = zip(reversed(log.delivered.messages), reversed(log.delivered.lines), strict=True)
            self._deliveries[log] = {m: line for m, line in pairs if sender[m] == NOBODY}
        return self._deliveries[log]
