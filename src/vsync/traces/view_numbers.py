"""Gives each view a unique number, where the system does not.

Both sides of a partition may use the same number. Such views are distinguished by their members.

Views without numbers are matched by their members. The difficulty is that the same members may come together more than
once. If all these processes have installed that set of members equally often, the n-th install at one process matches
the n-th at another. Otherwise two installs are of the same view in either of two cases:

- The same message belongs to both.
- Both directly follow the same view, and both processes install that set of members equally often from there on.

Paper: Moser, Amir, Melliar-Smith, Agarwal, Extended Virtual Synchrony, 1994.
"""

from __future__ import annotations

import io
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Sequence
from contextlib import suppress
from graphlib import CycleError, TopologicalSorter
from itertools import chain, pairwise
from math import inf

import attrs

from vsync.errors import InputError
from vsync.traces.compact import CompactTrace
from vsync.traces.format import Header, Installed, ServiceEvent, TraceReader, View
from vsync.traces.spans import Span, spans_of
from vsync.traces.writer import encoded, event_fields, header_fields


class Renumbered(int):
    """A unique view number for the checkers, which prints as the original number from the log (`shown`)."""

    shown: int

    def __str__(self) -> str:
        return str(self.shown)


def number_views(compact: CompactTrace, *, partitionable: bool, queues: bool = True) -> bool:
    """Gives the views of `compact` unique numbers, in place, and returns whether any view had no number at all.

    `partitionable` says that two different views may have the same number. `queues` says that the system may defer a
    multicast to a later view, so that multicasts cannot be used to match views.

    Raises InputError if only some views of a group have a number.
    """
    groups: dict[str, list[Installed]] = defaultdict(list)
    for change in (change for log in compact.logs.values() for change in log.changes if isinstance(change, Installed)):
        groups[change.group].append(change)
    numbers: dict[int, int] = {}  # by line
    unnumbered = [group for group, installs in groups.items() if not all(each.view.id for each in installs)]
    for group, installs in groups.items():
        if group in unnumbered and any(each.view.id for each in installs):
            line = min(each.line for each in installs if not each.view.id)
            raise InputError(f'line {line}: the view has no "id", but other views of the group have one: add it')
        if partitionable and group not in unnumbered:
            numbers |= _disambiguated(installs)
    if unnumbered:
        _set_numbers(compact, {each.line: 1 for group in unnumbered for each in groups[group]})
        spans = spans_of(compact, compact.route)
        for group in unnumbered:
            numbers |= _inferred(spans[group], sent_too=not queues)
    if numbers:
        renumbered = {
            (e.process, e.group, e.view.id): numbers.get(e.line) for installs in groups.values() for e in installs
        }
        compact.states = [
            attrs.evolve(e, view=renumbered.get((e.process, e.group, e.view)) or e.view) for e in compact.states
        ]
        _set_numbers(compact, numbers)
    return bool(unnumbered)


def with_view_numbers(events: Sequence[ServiceEvent]) -> list[ServiceEvent] | None:
    """Returns a copy of `events` in which unnumbered views have inferred numbers, as they would when read from a file.

    Returns None if every group already has numbered views.
    """
    installs = [event for event in events if isinstance(event, Installed)]
    if {each.group for each in installs} == {each.group for each in installs if each.view.id}:
        return None
    lines = [encoded(header_fields(Header()))]
    for event in events:  # a payload or a label need not be JSON, and identifies no view
        lines.append(encoded(event_fields(event) | {"payload": None, "label": None}))
    compact = CompactTrace(TraceReader(io.BytesIO(b"".join(lines)), "the events"))
    number_views(compact, partitionable=False, queues=False)
    views = {
        each.line: each.view for log in compact.logs.values() for each in log.changes if isinstance(each, Installed)
    }
    return [
        attrs.evolve(event, view=views[line]) if isinstance(event, Installed) else event
        for line, event in enumerate(events, start=2)
    ]


def _set_numbers(compact: CompactTrace, numbers: dict[int, int]) -> None:
    for log in compact.logs.values():
        for place, change in enumerate(log.changes):
            if isinstance(change, Installed) and change.line in numbers:
                log.changes[place] = attrs.evolve(
                    change, view=View(id=numbers[change.line], members=change.view.members)
                )


def _disambiguated(installs: list[Installed]) -> dict[int, int]:
    """Assigns distinct numbers to different views that share a number, and returns the new number for each install's
    line.

    The result is empty if no number is shared, and does not depend on how the logs are interleaved. `installs` must
    list one process after the other.

    If a process installs two views with the same number in a row, the second gets the lower number, so that
    LocalMonotonicity reports it.
    """
    keys = {each.line: (each.view.id, tuple(sorted({*each.view.members}))) for each in installs}
    views = sorted({*keys.values()})
    if len(views) == len({number for number, _ in views}):
        return {}
    sorter = TopologicalSorter[tuple[int, tuple[str, ...]]](dict.fromkeys(views, ()))
    successive = {(keys[a.line], keys[b.line]) for a, b in pairwise(installs) if a.process == b.process}
    for first, second in sorted(successive):
        if first[0] == second[0] and first != second:
            sorter.add(first, second)
    with suppress(CycleError):  # every order violates LocalMonotonicity then
        views = sorted(sorter.static_order(), key=lambda view: view[0])
    numbers, extra = {}, 0
    for before, view in pairwise([(0, ()), *views]):
        extra += before[0] == view[0]
        numbers[view] = number = Renumbered(view[0] + extra)
        number.shown = view[0]
    return {line: numbers[key] for line, key in keys.items()}


class _Matches:
    """Partitions spans into sets that are known to belong to the same view.

    A set has at most one span of each process.
    """

    def __init__(self, spans: list[Span]) -> None:
        self.views = {span: {span.log: span} for span in spans}

    def unite(self, one: Span, other: Span) -> bool:
        """Merges the sets of two spans, because they belong to the same view, and returns whether anything was merged.

        Nothing is merged if some process has a span in both sets, which includes the case that the sets are already
        one.
        """
        small, large = sorted((self.views[one], self.views[other]), key=len)
        if is_new := large.keys().isdisjoint(small):
            large |= small
            self.views |= dict.fromkeys(small.values(), large)
        return is_new

    def by_messages(self, alike: Iterable[Span], *, sent_too: bool) -> None:
        """Merges those spans in `alike` that have delivered a common message, since they must belong to the same view.

        With `sent_too`, multicasts count as well. Messages after a gap in a span do not count.
        """
        first: dict[int, Span] = {}
        for span in alike:
            log, messages = span.log, {*span.delivered, *(span.sent if sent_too else ())}
            if (gap := _next_gap(span)) < span.last:
                messages &= {*log.delivered.between(span.first, gap), *log.sent.between(span.first, gap)}
            for other in dict.fromkeys(first.setdefault(m, span) for m in sorted(messages)):
                self.unite(span, other)

    def by_succession(self, to_come: dict[Span, tuple[frozenset[str], int]]) -> None:
        """Merges spans that directly follow the same view, if they have the same members and the same number of
        recurrences.

        `to_come` gives, for each span, its view's members and how many later views of its process have those members
        again. Logs with a later gap are skipped, because their counts may be wrong.
        """
        waiting = [*{id(view): view for view in self.views.values()}.values()]
        for view in waiting:
            first: dict[tuple[frozenset[str], int], Span] = {}
            nexts = [s.next for s in view.values() if s.next and s.next.view.id and _next_gap(s) == inf]
            united = {to_come[s] for s in nexts if self.unite(s, first.setdefault(to_come[s], s))}
            waiting += [self.views[span] for key, span in first.items() if key in united]


def _next_gap(span: Span) -> float:
    place = bisect_left(span.log.gaps, span.first)
    return span.log.gaps[place] if place < len(span.log.gaps) else inf


def _maybe_missed(spans: list[Span]) -> set[frozenset[str]]:
    """Returns the member sets of the views that a process may have installed before its log begins.

    Suppose that p's log has messages before its first install, and that q's log shows p in earlier views. Then p's log
    has probably missed those views.
    """
    firsts = {
        span.log.name: frozenset(span.next.view.members)
        for span in spans
        if not span.first and span.next and span.next.view.id
    }
    seen: dict[str, list[frozenset[str]]] = defaultdict(list)
    for span in spans if firsts else ():
        seen[span.log.name].append(frozenset(span.view.members))
    return {
        members
        for name, first in firsts.items()
        for views in seen.values()
        if first in views
        for members in views[: views.index(first)]
        if name in members
    }


def _inferred(spans: list[Span], *, sent_too: bool) -> dict[int, int]:
    missed, spans = _maybe_missed(spans), [span for span in spans if span.view.id]
    alike: dict[frozenset[str], dict[str, list[Span]]] = defaultdict(lambda: defaultdict(list))
    for span in spans:
        alike[frozenset(span.view.members)][span.log.name].append(span)
    matches, to_come = _Matches(spans), dict[Span, tuple[frozenset[str], int]]()
    for members, logs in alike.items():
        to_come |= {span: (members, n) for own in logs.values() for n, span in enumerate(reversed(own))}
        may_lack_some = members in missed or any(own[0].log.gaps for own in logs.values())
        if len({*map(len, logs.values())}) == 1 and not may_lack_some:
            for first, *others in zip(*logs.values(), strict=True):
                for other in others:
                    matches.unite(other, first)
        else:
            matches.by_messages(chain(*logs.values()), sent_too=sent_too)
    matches.by_succession(to_come)
    same = {span.first: next(iter(view.values())).first for span, view in matches.views.items()}
    sorter = TopologicalSorter[int](dict.fromkeys(same.values(), ()))
    for one, other in pairwise(spans):
        if one.log is other.log:
            sorter.add(same[other.first], same[one.first])
    try:
        order = [*sorter.static_order()]
    except CycleError:
        order = sorted({*same.values()})  # LocalMonotonicity then names the views
    numbers = {view: number for number, view in enumerate(order, start=1)}
    return {line: numbers[view] for line, view in same.items()}
