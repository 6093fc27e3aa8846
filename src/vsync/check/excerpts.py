"""Builds excerpts of a trace, so that a gap in one log does not hide a violation among the other logs.

Suppose that c's log begins within view 6, and c delivers m before its first logged install. The view of m is then
treated as unknown, for all processes. But the logs of a and b have all of view 6, and no line that c has lost can be a
delivery by a or b. So the views with such messages are checked once more, in an *excerpt*. That is a copy of the trace
in which each log keeps only those of these views that it has recorded without a gap. A violation in the excerpt is a
violation whatever the gaps hide.

A log may have events before its first view. An excerpt keeps such an event only if no lost view can explain it. This is
the case if other logs show its message in a view that lacks the process, or that the process installs only later.

The excerpt also includes a view in which a process crashes, if a gap keeps that crash from counting in the whole trace.
In the excerpt, the gap may be harmless. Otherwise the log ends before the crash, where a skipped message is still
detected.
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
    """Returns, by group, the parts of the logs that are to be checked again in an excerpt.

    Each part is a span: the events of one process in one view. The spans have no gaps themselves, but their views are
    affected by a gap elsewhere. Groups that need no excerpt are left out.
    """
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
    """Yields the events before the first view of a log that no lost view can explain, as spans.

    Suppose that p's log has a gap, and delivers m before its first install. Normally, a lost install could explain that
    delivery. But it cannot if the gapless spans in `whole` deliver m in a view that lacks p, or that p installs only
    later.
    """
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
    """Returns a copy of `span` without its events from line `last` onwards.

    Unless `messages` is None, the copy also lacks the events about all other messages.
    """
    part = copy.copy(span)
    for kind in ("delivered", "sent", "safe"):
        kept = {*getattr(span.log, kind).between(span.first, last)}
        if messages is not None:
            kept &= messages
        setattr(part, kind, array("I", (m for m in getattr(span, kind) if m in kept)))
    return part


def _whole(spans: list[Span], restates_views: bool) -> Iterator[Span]:
    """Yields the spans that lie in a view and have no gap.

    If the last span of a log has a gap, the part before the gap is yielded. `restates_views` says that a log may repeat
    its current view, as after a rotation. A span whose install follows a gap is then skipped, since its beginning may
    be lost.
    """
    since: dict[Log, int] = {}  # by log: the line of its previous install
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
    """Splits `spans` into two lists, which have alternate views: for example views 5 and 7, and views 6 and 8.

    A span is the part of one process's log that lies in one view. The caller checks each list separately, so that a
    log's gap in one view cannot hide a violation in that view among the other logs.

    Suppose that A's log is complete in view 5, but has a gap in view 6. A check of view 5 needs A's install of view 6,
    which ends view 5. A check of view 6 must leave out that install, or A's gap would hide the messages of view 6. So
    the two views cannot be checked together.
    """
    numbers = sorted({span.view.id for span in spans} - {0})
    for half in filter(None, ({*numbers[::2]}, {*numbers[1::2]})):
        yield [span for span in spans if span.view.id in half]


def excerpt(
    compact: CompactTrace, spans: Sequence[Span], *, left_out: Collection[int], uncounted: Container[str] = ()
) -> CompactTrace:
    """Returns a copy of a trace that has only the given `spans` of one group.

    Wherever other spans are left out, the copy has a gap. The copy also lacks the messages in `left_out`, and the
    crashes of the processes in `uncounted`.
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
    """Appends to `log` the install that begins `span`, and the install, leave or crash that ends it.

    A gap is appended in place of whatever follows, until another span is added. A crash is appended only with
    `has_crash`.
    """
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
