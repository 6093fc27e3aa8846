"""Stays: what each process has done in each of its views, from a ledger.

The rules by which an event belongs to a group are those of `vsync.traces.groups`.

Spec: VSGroups (Projected). Paper: 2.4.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Sequence
from math import inf

from vsync.traces.format import NO_VIEW, Crashed, Installed, Left
from vsync.traces.ledger import Column, Ledger, Log

_Aim = tuple[bool, tuple[str, ...]]
"""Whether a route has a list, and its groups."""
_Taker = Callable[[int], object]


class Stay:
    """The time of a process in one view of a group, or outside all its views: from the line ``first`` to ``end``."""

    __slots__ = ("end", "first", "got", "log", "next", "queued", "safe", "sent", "view")

    def __init__(self, log: Log, begin: Installed | Left | None) -> None:
        self.log = log
        self.view = begin.view if isinstance(begin, Installed) else NO_VIEW
        self.first = begin.line if begin else 0
        self.end: Installed | Left | Crashed | None = None
        self.next: Stay | None = None
        self.queued = 0  # how many multicasts a reading has taken out
        self.got: Sequence[int] = ()
        self.sent: Sequence[int] = ()
        self.safe: Sequence[int] = ()

    @property
    def last(self) -> float:
        """The line at which it ends."""
        return self.end.line if self.end else inf


def stays_of(ledger: Ledger, route: Sequence[int]) -> dict[str, list[Stay]]:
    """The stays in each group, process by process, if the messages have these routes."""
    routes = ledger.routes
    named = [turn.group for log in ledger.logs.values() for turn in log.turns if not isinstance(turn, Crashed)]
    named += [event.group for event in ledger.states]
    named += [routes[number].group for number in sorted({*route}) if routes[number].to is None]
    groups: dict[str, list[Stay]] = {name: [] for name in named}
    numbers: dict[_Aim, int] = {}
    is_group = groups.__contains__
    of_routes = [
        numbers.setdefault(
            (True, (*filter(is_group, to),)) if (to := each.to) else (False, (each.group,)), len(numbers)
        )
        for each in routes
    ]
    aims, aim_of = [*numbers], [of_routes[number] for number in route]
    for log in ledger.logs.values():
        _Walk(log, groups, aims, aim_of, lambda m: routes[route[m]].to or ()).through()
    return groups


def by_view(stays: list[Stay]) -> dict[int, list[Stay]]:
    """The stays of a group by the numbers of their views, in order; 0 stands for no view."""
    views: dict[int, list[Stay]] = defaultdict(list)
    for stay in stays:
        views[stay.view.id].append(stay)
    return dict(sorted(views.items()))


def _heaps() -> dict[str, array[int]]:
    return {"got": array("I"), "sent": array("I"), "safe": array("I")}


class _Place:
    """How far a column is done. ``takers`` say by aim where a message goes, until the process joins or leaves."""

    __slots__ = ("column", "done", "kind", "line", "takers")

    def __init__(self, kind: str, column: Column) -> None:
        self.kind, self.column, self.done = kind, column, 0
        self.line: float = column.lines[0]  # of the next message
        self.takers: dict[int, _Taker] = {}


class _Walk:
    def __init__(
        self,
        log: Log,
        groups: dict[str, list[Stay]],
        aims: list[_Aim],
        aim_of: Sequence[int],
        list_of: Callable[[int], tuple[str, ...]],
    ) -> None:
        self.log, self.groups, self.aims, self.aim_of, self.list_of = log, groups, aims, aim_of, list_of
        self.now: dict[str, Stay] = {}
        self.heaps: dict[str, dict[str, array[int]]] = defaultdict(_heaps)  # by group: what came since its last turn

    def through(self) -> None:
        log, now = self.log, self.now
        columns = [_Place(kind, column) for kind in ("got", "sent", "safe") if (column := getattr(log, kind)).lines]
        for turn in (*log.turns, None):
            line = turn.line if turn else inf
            for place in columns:
                if place.line < line:
                    self._share(place, line)
            if turn is None or isinstance(turn, Crashed):
                for group in self.heaps:
                    self._clear(group)
                for stay in now.values():
                    stay.end = turn
                return
            if turn.group in self.heaps:
                self._clear(turn.group)
            before, stay = now.get(turn.group), self._begin(turn.group, turn)
            if before:
                before.end, before.next = turn, stay
            if not before or before.view is NO_VIEW or stay.view is NO_VIEW:
                for place in columns:
                    place.takers.clear()

    def _begin(self, group: str, turn: Installed | Left | None) -> Stay:
        stay = self.now[group] = Stay(self.log, turn)
        self.groups[group].append(stay)
        return stay

    def _clear(self, group: str) -> None:
        """Gives what is on the heaps of a group to the present stay."""
        for kind, heap in self.heaps[group].items():
            if heap:
                setattr(self.now.get(group) or self._begin(group, None), kind, heap[:])
                del heap[:]

    def _share(self, place: _Place, line: float) -> None:
        """Puts the messages before a line on the heaps of their groups; all at once, if there is just one."""
        begin, lines, aim_of, takers = place.done, place.column.lines, self.aim_of, place.takers
        place.done = end = bisect_left(lines, line, begin)
        place.line = lines[end] if end < len(lines) else inf
        messages = place.column.messages[begin:end]
        if len(self.aims) == 1 and not self.aims[0][0]:
            self.heaps[self.aims[0][1][0]][place.kind].extend(messages)
            return
        for m in messages:
            try:
                take = takers[aim_of[m]]
            except KeyError:
                take = takers[aim_of[m]] = self._taker(place.kind, *self.aims[aim_of[m]])
            take(m)

    def _taker(self, kind: str, is_listed: bool, groups: tuple[str, ...]) -> _Taker:
        now = self.now
        own = [group for group in groups if group in now and now[group].view is not NO_VIEW] if is_listed else groups
        if len(own) == 1:
            return self.heaps[own[0]][kind].append
        if not own and (kind == "sent" or not groups):
            return id  # the message belongs to no group
        name, list_of, is_stray = self.log.name, self.list_of, not own
        heaps = [self.heaps[group][kind] for group in (groups if is_stray else own)]

        def take(m: int) -> None:
            for heap in () if is_stray and name in list_of(m) else heaps:
                heap.append(m)

        return take
