"""Stays: what each process has done in each of its views, from a ledger.

The rules by which an event belongs to a group are those of `vsync.traces.groups`.

Spec: VSGroups (Projected). Paper: 2.4.
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Sequence
from math import inf

from vsync.traces.format import NO_VIEW, Crashed, Installed, Left
from vsync.traces.ledger import Ledger, Log

_Aim = tuple[bool, tuple[str, ...]]
"""Whether a route has a list, and its groups."""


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
    routes = [*ledger.routes]
    named = [turn.group for log in ledger.logs.values() for turn in log.turns if not isinstance(turn, Crashed)]
    named += [event.group for event in ledger.states]
    named += [routes[number].group for number in sorted({*route}) if routes[number].to is None]
    groups: dict[str, list[Stay]] = {name: [] for name in named}
    shared: dict[_Aim, _Aim] = {}
    found = ((bool(to), tuple(filter(groups.__contains__, to)) if to else (group,)) for group, to, _ in routes)
    aims = [(shared.setdefault(aim, aim), each.to) for aim, each in zip(found, routes, strict=True)]
    for log in ledger.logs.values():
        _Walk(log, groups, aims, route).through()
    return groups


def by_view(stays: list[Stay]) -> dict[int, list[Stay]]:
    """The stays of a group by the numbers of their views, in order; 0 stands for no view."""
    views: dict[int, list[Stay]] = defaultdict(list)
    for stay in stays:
        views[stay.view.id].append(stay)
    return dict(sorted(views.items()))


class _Walk:
    def __init__(
        self,
        log: Log,
        groups: dict[str, list[Stay]],
        aims: list[tuple[_Aim, tuple[str, ...] | None]],
        route: Sequence[int],
    ) -> None:
        self.log, self.groups, self.aims, self.route = log, groups, aims, route
        self.now: dict[str, Stay] = {}

    def through(self) -> None:
        log, first = self.log, 0
        columns = [(kind, getattr(log, kind)) for kind in ("got", "sent", "safe") if getattr(log, kind).lines]
        for turn in (*log.turns, None):
            for kind, column in columns:
                if messages := column.between(first, turn.line if turn else inf):
                    self._share(kind, messages)
            if isinstance(turn, Crashed):
                for stay in self.now.values():
                    stay.end = turn
                return
            if turn:
                first, before, stay = turn.line, self.now.get(turn.group), self._begin(turn.group, turn)
                if before:
                    before.end, before.next = turn, stay

    def _begin(self, group: str, turn: Installed | Left | None) -> Stay:
        stay = self.now[group] = Stay(self.log, turn)
        self.groups[group].append(stay)
        return stay

    def _share(self, kind: str, messages: array[int]) -> None:
        """Gives messages to the stays that they belong to; all at once, if they have the same groups."""
        route, places, aims = self.route, dict[object, list["array[int]"]](), self.aims
        targets: dict[int, list[array[int]]] = {}
        for number in {route[m] for m in messages}:
            aim, to = aims[number]
            if aim not in places:
                places[aim] = [self._of(group, kind) for group in aim[1] if not to or self._is_in(group)]
            targets[number] = places[aim]
            if to and not places[aim] and kind != "sent" and self.log.name not in to:
                targets[number] = [self._of(group, kind) for group in aim[1]]
        if len(places) == 1 and places[aim]:
            for target in places[aim]:
                target += messages
            return
        for m in messages:
            for target in targets[route[m]]:
                target.append(m)

    def _is_in(self, group: str) -> bool:
        return group in self.now and self.now[group].view is not NO_VIEW

    def _of(self, group: str, kind: str) -> array[int]:
        stay = self.now.get(group) or self._begin(group, None)
        messages: array[int] = getattr(stay, kind)
        if isinstance(messages, tuple):
            setattr(stay, kind, messages := array("I"))
        return messages
