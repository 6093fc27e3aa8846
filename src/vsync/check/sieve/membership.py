"""The sieve for the guarantees about views and their members.

The views of a group are *plain* if everybody agrees on them and on their states, and the members go through them one by
one. Then these guarantees hold, and it is enough to count their cases. That is done view by view, where the judges go
install by install. Whatever is not plain is left to the judges.

Spec: VSProperties, "Membership". Paper: 2.4, 3.2.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import pairwise
from math import inf
from typing import NamedTuple

from vsync.check.membership import ordered_by_age
from vsync.check.reading import Reading
from vsync.traces.format import Installed, Stated
from vsync.traces.stays import Stay, by_view


class Plain(NamedTuple):
    """A group with plain views: the line that names it first, the kinds of its events, and the cases by guarantee."""

    line: float
    kinds: tuple[str, ...]
    cases: dict[str, int]


def plain_groups(reading: Reading) -> dict[str, Plain] | None:
    """The groups that installs, leaves and states name, in the order of the file; None unless all are plain."""
    states: dict[str, list[Stated]] = defaultdict(list)
    for event in reading.ledger.states:
        states[event.group].append(event)
    groups = {}
    for group, stays in reading.groups.items():
        views, stated = by_view(stays), states[group]
        views.pop(0, None)
        different = {(event.view, event.state) for event in stated}
        if len(dict(different)) < len(different) or not _are_plain(views) or not _rise(stays):
            return None
        if lines := [*(stay.first for stay in stays if stay.first), *(event.line for event in stated)]:
            kinds = (Installed.kind,) * bool(views) + (Stated.kind,) * bool(stated)
            groups[group] = Plain(min(lines), kinds, _cases(views) | {"StateAtJoin": len(stated) - len(different)})
    return dict(sorted(groups.items(), key=lambda group: group[1].line))


def _rise(stays: list[Stay]) -> bool:
    """Whether each process installs views in increasing order."""
    pairs = pairwise([stay for stay in stays if stay.view.id])
    return all(one.log is not other.log or one.view.id < other.view.id for one, other in pairs)


def _are_plain(views: dict[int, list[Stay]]) -> bool:
    for number, own in views.items():
        members = own[0].view.members
        names = {*members}
        for stay in own:
            if stay.view.members != members or stay.log.name not in names:
                return False
            if type(stay.end) is Installed and (stay.end.view.id != number + 1 or stay.end.came_with is not None):
                return False
    return all(_follows(own, views[number + 1]) for number, own in views.items() if number + 1 in views)


def _follows(before: list[Stay], after: list[Stay]) -> bool:
    """Whether somebody goes from one view to the next or still may, no member enters it anew, and ranks are kept."""
    old, new = before[0].view.members, after[0].view.members
    moved = {stay.log.name for stay in before if type(stay.end) is Installed}
    entered = {stay.log.name for stay in after} - moved
    goes_on = bool(moved) or any(stay.end is None and stay.log.name in new for stay in before)
    return goes_on and entered.isdisjoint(old) and ordered_by_age(old, new)


def _cases(views: dict[int, list[Stay]]) -> dict[str, int]:
    """How often the judges put each guarantee to the test: an install is compared with those that stand before it."""
    firsts = {number: min([stay.first for stay in own]) for number, own in views.items()}
    installs = further_moves = neighbours = 0
    for number, own in views.items():
        earlier, later = firsts.get(number - 1, inf), firsts.get(number + 1, inf)
        installs, moves = installs + len(own), 0
        for stay in own:
            moves += type(stay.end) is Installed
            neighbours += (earlier < stay.first) + (later < stay.first)
        further_moves += max(0, moves - 1)
    return {
        "SelfInclusion": installs,
        "LocalMonotonicity": installs - len({stay.log for own in views.values() for stay in own}),
        "PrimaryComponentMembership": installs - len(views) + neighbours,
        "AgreementOnSuccessors": further_moves,
        "TransitionalSet": further_moves,
        "RankAgreement": installs - len(views),
        "RankByAge": neighbours,
    }
