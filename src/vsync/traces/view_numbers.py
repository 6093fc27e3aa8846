"""Gives each view a number of its own, where the system does not.

Both sides of a partition may use one number; then the members tell the views apart. Views without numbers are matched
by their members. If the same members come together more than once, the n-th time at one process is the n-th at another,
provided that both have seen equally many. Otherwise two installs are of one view only if a message is delivered after
both. So two views are never taken for one by mere guessing.

Spec: none. Paper: Moser, Amir, Melliar-Smith, Agarwal, Extended Virtual Synchrony, 1994.
"""

from __future__ import annotations

from collections import defaultdict
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise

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


def number_views(ledger: Ledger, *, may_part: bool) -> bool:
    """Numbers the views of a ledger anew, as far as needed; returns whether some had no number.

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
            numbers |= _inferred([stay for stay in stays[group] if stay.view.id])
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


def _inferred(stays: list[Stay]) -> dict[int, int]:
    alike: dict[frozenset[str], dict[str, list[Stay]]] = defaultdict(lambda: defaultdict(list))
    for stay in stays:
        alike[frozenset(stay.view.members)][stay.log.name].append(stay)
    same: dict[int, int] = {}  # by the line of an install: that of the first install of the same view
    for logs in alike.values():
        if len({*map(len, logs.values())}) == 1 and not any(own[0].log.gaps for own in logs.values()):
            same |= {stay.first: view[0].first for view in zip(*logs.values(), strict=True) for stay in view}
            continue
        delivered_in: dict[int, int] = {}
        for own in logs.values():
            taken = set[int]()
            for stay in own:
                gap = next((gap for gap in stay.log.gaps if stay.first < gap < stay.last), None)
                got = stay.got if gap is None else {*stay.got}.intersection(stay.log.got.between(stay.first, gap))
                shared = (delivered_in[m] for m in got if m in delivered_in and delivered_in[m] not in taken)
                same[stay.first] = view = next(shared, stay.first)
                taken.add(view)
                delivered_in |= dict.fromkeys(got, view)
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
