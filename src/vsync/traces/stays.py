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
    numbers: dict[_Aim, int] = {}
    found = ((bool(to), tuple(filter(groups.__contains__, to)) if to else (group,)) for group, to, _ in routes)
    of_routes = [numbers.setdefault(aim, len(numbers)) for aim in found]
    aims, aim_of = [*numbers], array("I", map(of_routes.__getitem__, route))
    for log in ledger.logs.values():
        _Walk(log, groups, aims, aim_of, lambda m: routes[route[m]].to or ()).through()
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
        aims: list[_Aim],
        aim_of: Sequence[int],
        list_of: Callable[[int], tuple[str, ...]],
    ) -> None:
        self.log, self.groups, self.aims, self.aim_of, self.list_of = log, groups, aims, aim_of, list_of
        self.now: dict[str, Stay] = {}

    def through(self) -> None:
        log, done = self.log, {"got": 0, "sent": 0, "safe": 0}
        columns = [(kind, getattr(log, kind)) for kind in done if getattr(log, kind).lines]
        for turn in (*log.turns, None):
            for kind, column in columns:
                begin, lines = done[kind], column.lines
                if begin < len(lines) and (turn is None or lines[begin] < turn.line):
                    done[kind] = end = bisect_left(lines, turn.line, begin) if turn else len(lines)
                    self._share(kind, column.messages[begin:end])
            if isinstance(turn, Crashed):
                for stay in self.now.values():
                    stay.end = turn
                return
            if turn:
                before, stay = self.now.get(turn.group), self._begin(turn.group, turn)
                if before:
                    before.end, before.next = turn, stay

    def _begin(self, group: str, turn: Installed | Left | None) -> Stay:
        stay = self.now[group] = Stay(self.log, turn)
        self.groups[group].append(stay)
        return stay

    def _share(self, kind: str, messages: array[int]) -> None:
        """Gives messages to the stays that they belong to; all at once, if they have the same groups."""
        aim_of, now = self.aim_of, self.now
        targets: dict[int, list[array[int]] | None] = {}  # None: the process is in none of the groups of a list
        for number in {aim_of[m] for m in messages}:
            is_listed, groups = self.aims[number]
            own: list[array[int]] = []
            for group in groups:
                if not is_listed or (group in now and now[group].view is not NO_VIEW):
                    own.append(self._of(group, kind))
            targets[number] = None if groups and not own and kind != "sent" else own
        if len(targets) == 1 and own:
            for target in own:
                target += messages
            return
        for m in messages:
            if (found := targets[aim_of[m]]) is None:
                is_named = self.log.name in self.list_of(m)
                found = [] if is_named else [self._of(group, kind) for group in self.aims[aim_of[m]][1]]
            for target in found:
                target.append(m)

    def _of(self, group: str, kind: str) -> array[int]:
        stay = self.now.get(group) or self._begin(group, None)
        messages: array[int] = getattr(stay, kind)
        if isinstance(messages, tuple):
            setattr(stay, kind, messages := array("I"))
        return messages
