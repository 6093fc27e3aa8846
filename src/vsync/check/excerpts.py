"""Compares the logs that have all of a view, on the messages that a gap in another log affects.

Suppose that c's log begins within view 6, and delivers m before its first install. Normalization then takes m out of
its view, for all processes. But the logs of a and b have all of view 6, and no line that c has lost can be a delivery
of theirs. So the views with such messages are checked once more, in an *excerpt*: the trace as it would be if each log
had lost everything but its whole spans of those views. What is violated there is violated whatever the gaps hide.

Of the lines before the first view of a log, an excerpt keeps those that no lost view explains: other logs show their
message in a view that lacks the process, or that it installs only later.

A view in which a process crashes is in the excerpt, too, if a gap keeps that crash from counting. There the gap
may be harmless. If it is not, the log ends before the crash, where a skipped message still shows.
"""

from __future__ import annotations

import copy
from array import array
from bisect import bisect_left
from collections.abc import Collection, Container, Iterator, Sequence
from math import inf
from operator import attrgetter

from vsync.check.normalized import NormalizedTrace
from vsync.traces.compact import NOBODY, CompactTrace, Log, Route
from vsync.traces.format import Crashed
from vsync.traces.spans import Span


def whole_spans(trace: NormalizedTrace) -> dict[str, list[Span]]:
    """Returns the spans for the excerpt of each group that needs one."""
    hidden, crashed = trace.hidden, trace.ending.crashed
    if not trace.has_gaps or not hidden.keeps_view:
        return {}
    found = {}
    for group, spans in trace.recorded.items():
        whole = [*_whole(spans, hidden.restates_views)]
        # Up to their first gaps, all logs are compared anyway.
        numbers = {span.view.id for span in whole if span.log.gaps and span.log.gaps[0] < span.first}
        affected = {
            span.view.id
            for span in whole
            if (isinstance(span.end, Crashed) and span.log.name in crashed)
            or not all(map(hidden.messages.isdisjoint, (span.delivered, span.sent, span.safe)))
        }
        kept = [span for span in whole if span.view.id in affected]
        misplaced = [*_misplaced(trace, spans, kept)]
        if misplaced or not numbers.isdisjoint(affected):
            found[group] = [*misplaced, *kept]
    return found


def _misplaced(trace: NormalizedTrace, spans: list[Span], whole: list[Span]) -> Iterator[Span]:
    """Yields the spans before the first view of a log, with only the messages of views that cannot have come there."""
    if not whole or not trace.numbered or {"LocalMonotonicity", "SelfInclusion"} & trace.ending.unpromised:
        return
    routes, route = trace.compact.routes, trace.compact.route
    for span in spans:
        if span.first or not span.log.gaps:
            continue
        first = span.next.view.id if span.next and span.next.view.id else inf
        if trace.hidden.restates_views:
            first += 1
        own = {*span.delivered, *span.sent}
        elsewhere = (each for each in whole if each.view.id >= first or span.log.name not in each.view.members)
        found = {m for each in elsewhere for m in own.intersection(each.delivered) if routes[route[m]].to is None}
        if found:
            yield _only(span, found, inf)


def _only(span: Span, messages: set[int] | None, last: float) -> Span:
    """Returns a copy of a span with only its events before a line, and about these messages unless that is None."""
    part = copy.copy(span)
    for kind in ("delivered", "sent", "safe"):
        kept = {*getattr(span.log, kind).between(span.first, last)}
        if messages is not None:
            kept &= messages
        setattr(part, kind, array("I", (m for m in getattr(span, kind) if m in kept)))
    return part


def _whole(spans: list[Span], restates_views: bool) -> Iterator[Span]:
    """Yields the spans in views that have no gap. The last one of a log may have one, and then ends there."""
    since: dict[Log, int] = {}  # the line of its previous view
    for span in spans:
        if not span.view.id:
            continue
        log, gap = span.log, span.first_gap
        follows_gap = bisect_left(log.gaps, since.get(log, 0)) < bisect_left(log.gaps, span.first)
        since[log] = span.first
        if restates_views and follows_gap:  # the process may have been in this view before its line
            continue
        if gap is None:
            yield span
        elif span.next is None:
            yield _only(span, None, gap)


def in_alternate_views(spans: Sequence[Span]) -> Iterator[list[Span]]:
    """Yields the spans of every other view, and then those of the rest.

    A log that has all of views 5 and 7 also has the line of view 6 in their excerpt. If it has a gap there, that hides
    the messages of view 6 again. No log has that line in an excerpt without view 5.
    """
    numbers = sorted({span.view.id for span in spans} - {0})
    for half in filter(None, ({*numbers[::2]}, {*numbers[1::2]})):
        yield [span for span in spans if span.view.id in half]


def excerpt(
    compact: CompactTrace, spans: Sequence[Span], *, left_out: Collection[int], uncounted: Container[str] = ()
) -> CompactTrace:
    """Returns a copy of a trace with only these spans of one group, and a gap wherever that leaves out others.

    It lacks the messages that are `left_out`, and the crashes of the `uncounted` processes.
    """
    messages = {m for span in spans for m in (*span.delivered, *span.sent)}.difference(left_out)
    part = copy.copy(compact)
    part.states = []
    part.logs = {name: Log(name, log.number) for name, log in compact.logs.items()}
    part.in_order = False
    sent = set[int]()
    for log in part.logs.values():
        log.gaps.append(0)
    for span in spans:
        log = part.logs[span.log.name]
        if span.view.id:
            _add_changes(log, span, has_crash=log.name not in uncounted)
        last = (span.view.id and span.first_gap) or span.last
        log.delivered.take(span.log.delivered, span.first, last, messages.intersection(span.delivered))
        log.safe.take(span.log.safe, span.first, last, messages.intersection(span.safe))
        sent.update(span.sent)
    # Only its multicast says where a message to a list goes. Outside these spans, the sender counts as a client.
    sent = {m for m in messages if m in sent or compact.routes[compact.route[m]].to}
    for name, log in part.logs.items():
        log.sent.take(compact.logs[name].sent, 0, compact.last_line + 1, sent)
    part.sender = [NOBODY] * len(compact.sender)
    part.route = compact.route[:]
    for m in sent:
        part.sender[m] = compact.sender[m]
    for m in messages - sent:
        part.route[m] = compact.number_of(Route(compact.routes[compact.route[m]].group))
    return part


def _add_changes(log: Log, span: Span, *, has_crash: bool) -> None:
    """Adds the events that begin and end a span to a log, and a gap that stands for the spans after it."""
    if log.changes and log.changes[-1].line == span.first:
        log.gaps.pop()
    else:
        changes = span.log.changes
        log.changes.append(changes[bisect_left(changes, span.first, key=attrgetter("line"))])
    if span.first_gap is not None:
        log.gaps.append(span.first_gap)
    elif span.end and span.next:
        log.changes.append(span.end)
        log.gaps.append(span.last + 0.5)
    elif span.end and has_crash:
        log.changes.append(span.end)
