"""Splits a compact trace into spans: what each process did in each of its views.

The rules by which an event belongs to a group are those of `vsync.traces.groups`.

Spec: VSGroups (Projected). Paper: 2.4.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Sequence
from math import inf

from vsync.traces.compact import Column, CompactTrace, Log
from vsync.traces.format import NO_VIEW, Crashed, Installed, Left

_Target = tuple[bool, tuple[str, ...]]
"""The destination of a message: whether it is an explicit list, and the groups that it includes."""
_Sink = Callable[[int], object]


class Span:
    """The part of one process's log that lies in one view of a group, or between its views.

    It begins at the line `first`. `end` is the install, leave or crash that ends it, or None if the log ends first.
    `delivered`, `sent` and `safe` have the numbers of its messages.
    """

    __slots__ = ("delivered", "end", "first", "log", "next", "queued", "safe", "sent", "view")

    def __init__(self, log: Log, begin: Installed | Left | None) -> None:
        self.log = log
        self.view = begin.view if isinstance(begin, Installed) else NO_VIEW
        self.first = begin.line if begin else 0
        self.end: Installed | Left | Crashed | None = None
        self.next: Span | None = None
        self.queued = 0  # how many multicasts normalization has removed
        self.delivered: Sequence[int] = ()
        self.sent: Sequence[int] = ()
        self.safe: Sequence[int] = ()

    @property
    def last(self) -> float:
        """The line of the event that ends this span, or infinity if the log ends within the span."""
        return self.end.line if self.end else inf

    @property
    def first_gap(self) -> float | None:
        """The first line within this span at which events are missing from the log, or None if the span has no gap."""
        gaps = self.log.gaps
        place = bisect_left(gaps, self.first)
        return gaps[place] if place < len(gaps) and gaps[place] < self.last else None


def spans_of(compact: CompactTrace, route: Sequence[int]) -> dict[str, list[Span]]:
    """Splits the log of each process at its view changes, and returns the resulting spans for each group.

    `route` gives, for each message number, the index of its destination in `compact.routes`.
    """
    routes = compact.routes
    named = [change.group for log in compact.logs.values() for change in log.changes if not isinstance(change, Crashed)]
    named += [event.group for event in compact.states]
    named += [routes[number].group for number in sorted({*route}) if routes[number].to is None]
    groups: dict[str, list[Span]] = {name: [] for name in named}
    numbers: dict[_Target, int] = {}
    is_group = groups.__contains__
    of_routes = [
        numbers.setdefault(
            (True, (*filter(is_group, to),)) if (to := each.to) else (False, (each.group,)), len(numbers)
        )
        for each in routes
    ]
    targets, target_of = [*numbers], [of_routes[number] for number in route]
    for log in compact.logs.values():
        _LogSplitter(log, groups, targets, target_of, lambda m: routes[route[m]].to or ()).run()
    return groups


def by_view(spans: list[Span]) -> dict[int, list[Span]]:
    """Groups the spans of one group by view number, in ascending order. The number 0 has the spans outside any view."""
    views: dict[int, list[Span]] = defaultdict(list)
    for span in spans:
        views[span.view.id].append(span)
    return dict(sorted(views.items()))


def _no_messages() -> dict[str, array[int]]:
    return {"delivered": array("I"), "sent": array("I"), "safe": array("I")}


class _Cursor:
    """The position up to which one column of a log, such as its deliveries, has been distributed to spans.

    `sinks` caches, for each destination, the function that appends a message to the right groups. The cache is valid
    until the process joins or leaves a group.
    """

    __slots__ = ("column", "done", "kind", "line", "sinks")

    def __init__(self, kind: str, column: Column) -> None:
        self.kind, self.column, self.done = kind, column, 0
        self.line: float = column.lines[0]  # of the next message
        self.sinks: dict[int, _Sink] = {}


class _LogSplitter:
    """Splits the log of one process into spans."""

    def __init__(
        self,
        log: Log,
        groups: dict[str, list[Span]],
        targets: list[_Target],
        target_of: Sequence[int],
        list_of: Callable[[int], tuple[str, ...]],
    ) -> None:
        self.log, self.groups, self.targets, self.target_of, self.list_of = log, groups, targets, target_of, list_of
        self.now: dict[str, Span] = {}
        self.pending: dict[str, dict[str, array[int]]] = defaultdict(
            _no_messages
        )  # by group: since its last view change

    def run(self) -> None:
        log, now = self.log, self.now
        columns = [
            _Cursor(kind, column) for kind in ("delivered", "sent", "safe") if (column := getattr(log, kind)).lines
        ]
        for change in (*log.changes, None):
            line = change.line if change else inf
            for cursor in columns:
                if cursor.line < line:
                    self._distribute(cursor, line)
            if change is None or isinstance(change, Crashed):
                for group in self.pending:
                    self._assign(group)
                for span in now.values():
                    span.end = change
                return
            if change.group in self.pending:
                self._assign(change.group)
            before, span = now.get(change.group), self._begin(change.group, change)
            if before:
                before.end, before.next = change, span
            if not before or before.view is NO_VIEW or span.view is NO_VIEW:
                for cursor in columns:
                    cursor.sinks.clear()

    def _begin(self, group: str, change: Installed | Left | None) -> Span:
        span = self.now[group] = Span(self.log, change)
        self.groups[group].append(span)
        return span

    def _assign(self, group: str) -> None:
        """Moves the messages that were collected for `group` since its last view change into the group's current
        span.
        """
        for kind, batch in self.pending[group].items():
            if batch:
                setattr(self.now.get(group) or self._begin(group, None), kind, batch[:])
                del batch[:]

    def _distribute(self, cursor: _Cursor, line: float) -> None:
        """Advances `cursor` up to `line`, and adds each message that it passes to the pending messages of its
        groups.
        """
        begin, lines, target_of, sinks = cursor.done, cursor.column.lines, self.target_of, cursor.sinks
        cursor.done = end = bisect_left(lines, line, begin)
        cursor.line = lines[end] if end < len(lines) else inf
        messages = cursor.column.messages[begin:end]
        if len(self.targets) == 1 and not self.targets[0][0]:
            self.pending[self.targets[0][1][0]][cursor.kind].extend(messages)
            return
        for m in messages:
            try:
                take = sinks[target_of[m]]
            except KeyError:
                take = sinks[target_of[m]] = self._sink(cursor.kind, *self.targets[target_of[m]])
            take(m)

    def _sink(self, kind: str, is_listed: bool, groups: tuple[str, ...]) -> _Sink:
        now = self.now
        own = [group for group in groups if group in now and now[group].view is not NO_VIEW] if is_listed else groups
        if len(own) == 1:
            return self.pending[own[0]][kind].append
        if not own and (kind == "sent" or not groups):
            return id  # the message belongs to no group
        name, list_of, is_stray = self.log.name, self.list_of, not own
        pending = [self.pending[group][kind] for group in (groups if is_stray else own)]

        def take(m: int) -> None:
            for batch in () if is_stray and name in list_of(m) else pending:
                batch.append(m)

        return take
