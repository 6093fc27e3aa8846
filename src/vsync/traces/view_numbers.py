"""Gives each view a number of its own, where the system does not.

Both sides of a partition may use one number; then the members tell the views apart. Views without numbers are matched
by their members. If the same members come together more than once, the n-th time at one process is the n-th at another,
provided that both have seen equally many. Otherwise two installs are of one view if a message belongs to both; or if
they follow on one view, and both processes see equally many from there on.

Paper: Moser, Amir, Melliar-Smith, Agarwal, Extended Virtual Synchrony, 1994.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable
from graphlib import CycleError, TopologicalSorter
from itertools import chain, pairwise
from math import inf

import attrs

from vsync.errors import InputError
from vsync.traces.format import Installed, View
from vsync.traces.ledger import Ledger
from vsync.traces.stays import Stay, stays_of


class Renumbered(int):
    """The number of a view for the judges. In a sentence, it is the number that the log has."""

    shown: int

    def __str__(self) -> str:
        return str(self.shown)


def number_views(ledger: Ledger, *, may_part: bool, queues: bool = True) -> bool:
    """Numbers the views of a ledger anew, as far as needed; returns whether some had no number.

    Arguments: ``queues`` says that a multicast may wait for a later view, and so tells nothing about views.
    Errors: ``InputError`` if only some views of a group have a number.
    """
    groups: dict[str, list[Installed]] = defaultdict(list)
    for turn in (turn for log in ledger.logs.values() for turn in log.turns if isinstance(turn, Installed)):
        groups[turn.group].append(turn)
    numbers: dict[int, int] = {}  # by line
    unnumbered = [group for group, installs in groups.items() if not all(each.view.id for each in installs)]
    for group, installs in groups.items():
        if group in unnumbered and any(each.view.id for each in installs):
            line = min(each.line for each in installs if not each.view.id)
            raise InputError(f'line {line}: expected an "id", as other views of the group have, but came none: add it')
        if may_part and group not in unnumbered:
            numbers |= _told_apart(installs)
    if unnumbered:
        _give(ledger, {each.line: 1 for group in unnumbered for each in groups[group]})
        stays = stays_of(ledger, ledger.route)
        for group in unnumbered:
            numbers |= _inferred([stay for stay in stays[group] if stay.view.id], sent_too=not queues)
    if numbers:
        anew = {(e.process, e.group, e.view.id): numbers.get(e.line) for installs in groups.values() for e in installs}
        ledger.states = [attrs.evolve(e, view=anew.get((e.process, e.group, e.view)) or e.view) for e in ledger.states]
        _give(ledger, numbers)
    return bool(unnumbered)


def _give(ledger: Ledger, numbers: dict[int, int]) -> None:
    for log in ledger.logs.values():
        for place, turn in enumerate(log.turns):
            if isinstance(turn, Installed) and turn.line in numbers:
                log.turns[place] = attrs.evolve(turn, view=View(id=numbers[turn.line], members=turn.view.members))


def _told_apart(installs: list[Installed]) -> dict[int, int]:
    """Of two views with one number, the one further down in the logs comes first: so nobody may install both."""
    keys = {each.line: (each.view.id, frozenset(each.view.members)) for each in installs}
    views = sorted(dict.fromkeys(reversed(keys.values())), key=lambda view: view[0])
    if len(views) == len({number for number, _ in views}):
        return {}
    numbers, extra = {}, 0
    for before, view in pairwise([(0, frozenset[str]()), *views]):
        extra += before[0] == view[0]
        numbers[view] = number = Renumbered(view[0] + extra)
        number.shown = view[0]
    return {line: numbers[key] for line, key in keys.items()}


class _Matches:
    """Which stays are known to be in one view. No process is in a view twice."""

    def __init__(self, stays: list[Stay]) -> None:
        self.views = {stay: {stay.log: stay} for stay in stays}

    def unite(self, one: Stay, other: Stay) -> bool:
        """Takes two stays for stays in one view; returns whether that is new."""
        small, large = sorted((self.views[one], self.views[other]), key=len)
        if is_new := large.keys().isdisjoint(small):
            large |= small
            self.views |= dict.fromkeys(small.values(), large)
        return is_new

    def by_messages(self, alike: Iterable[Stay], *, sent_too: bool) -> None:
        """Unites stays that share a message before any gap."""
        first: dict[int, Stay] = {}
        for stay in alike:
            log, messages = stay.log, {*stay.got, *(stay.sent if sent_too else ())}
            if (gap := _next_gap(stay)) < stay.last:
                messages &= {*log.got.between(stay.first, gap), *log.sent.between(stay.first, gap)}
            for other in dict.fromkeys(first.setdefault(m, stay) for m in sorted(messages)):
                self.unite(stay, other)

    def by_succession(self, to_come: dict[Stay, tuple[frozenset[str], int]]) -> None:
        """Unites what follows on one view in logs without further gaps, if equally many such views are to come."""
        waiting = [*{id(view): view for view in self.views.values()}.values()]
        for view in waiting:
            first: dict[tuple[frozenset[str], int], Stay] = {}
            nexts = [s.next for s in view.values() if s.next and s.next.view.id and _next_gap(s) == inf]
            united = {to_come[s] for s in nexts if self.unite(s, first.setdefault(to_come[s], s))}
            waiting += [self.views[stay] for key, stay in first.items() if key in united]


def _next_gap(stay: Stay) -> float:
    place = bisect_left(stay.log.gaps, stay.first)
    return stay.log.gaps[place] if place < len(stay.log.gaps) else inf


def _inferred(stays: list[Stay], *, sent_too: bool) -> dict[int, int]:
    alike: dict[frozenset[str], dict[str, list[Stay]]] = defaultdict(lambda: defaultdict(list))
    for stay in stays:
        alike[frozenset(stay.view.members)][stay.log.name].append(stay)
    matches, to_come = _Matches(stays), dict[Stay, tuple[frozenset[str], int]]()
    for members, logs in alike.items():
        to_come |= {stay: (members, n) for own in logs.values() for n, stay in enumerate(reversed(own))}
        if len({*map(len, logs.values())}) == 1 and not any(own[0].log.gaps for own in logs.values()):
            for first, *others in zip(*logs.values(), strict=True):
                for other in others:
                    matches.unite(other, first)
        else:
            matches.by_messages(chain(*logs.values()), sent_too=sent_too)
    matches.by_succession(to_come)
    same = {stay.first: next(iter(view.values())).first for stay, view in matches.views.items()}
    sorter = TopologicalSorter[int](dict.fromkeys(same.values(), ()))
    for one, other in pairwise(stays):
        if one.log is other.log:
            sorter.add(same[other.first], same[one.first])
    try:
        order = [*sorter.static_order()]
    except CycleError:
        order = sorted({*same.values()})  # LocalMonotonicity then names the views
    numbers = {view: number for number, view in enumerate(order, start=1)}
    return {line: numbers[view] for line, view in same.items()}
