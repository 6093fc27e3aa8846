"""The prefilter for the guarantees about views and their members.

The views of a group are *orderly* if all processes agree on them and on their states, and the members pass through them
one by one. Then these guarantees hold, and it is enough to count their cases, view by view. Anything else is left to
the checker. As there, an install after a gap is neither a move nor an entry from no view.

Spec: VSProperties, "Membership". Paper: 2.4, 3.2.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping
from itertools import pairwise
from math import inf
from typing import NamedTuple

from vsync.check.guarantees.membership import ordered_by_age
from vsync.check.normalized import NormalizedTrace
from vsync.traces.format import Installed, Left, Stated
from vsync.traces.spans import Span, by_view


class OrderlyGroup(NamedTuple):
    """A group with orderly views: its first line, the kinds of its events, and the cases of each guarantee."""

    line: float
    kinds: tuple[str, ...]
    cases: dict[str, int]


def orderly_groups(normalized: NormalizedTrace) -> dict[str, OrderlyGroup] | None:
    """Returns the groups that installs, leaves and states name, in file order; None unless all are orderly."""
    states: dict[str, list[Stated]] = defaultdict(list)
    for event in normalized.compact.states:
        states[event.group].append(event)
    groups = {}
    for group, spans in normalized.groups.items():
        views, stated = by_view(spans), states[group]
        views.pop(0, None)
        different = {(event.view, event.state) for event in stated}
        has_two_states = len(dict(different)) < len(different)  # for one view
        after_gaps = _after_gaps(spans, normalized.gaps_before)
        if has_two_states or not _are_orderly(views, after_gaps) or not _increase(spans):
            return None
        if lines := [*(span.first for span in spans if span.first), *(event.line for event in stated)]:
            kinds = tuple(kind for kind, events in ((Installed.kind, views), (Stated.kind, stated)) if events)
            cases = _cases(views, after_gaps) | {"StateAtJoin": len(stated) - len(different)}
            groups[group] = OrderlyGroup(min(lines), kinds, cases)
    return dict(sorted(groups.items(), key=lambda group: group[1].line))


def _after_gaps(spans: list[Span], gaps_before: Mapping[float, int]) -> set[float]:
    """Returns the lines of the installs and leaves that are the first of their processes in a group since a gap."""
    lines = set[float]()
    previous = None
    for span in spans if gaps_before else ():
        before = gaps_before.get(previous.first, 0) if previous and previous.log is span.log else 0
        if gaps_before.get(span.first, 0) != before:
            lines.add(span.first)
        previous = span
    return lines


def _increase(spans: list[Span]) -> bool:
    """Says whether each process installs views in increasing order."""
    pairs = pairwise([span for span in spans if span.view.id])
    return all(one.log is not other.log or one.view.id < other.view.id for one, other in pairs)


def _are_orderly(views: dict[int, list[Span]], after_gaps: Collection[float]) -> bool:
    """Says whether all agree on each view, and whoever moves on goes to the very next one."""
    for number, own in views.items():
        members = own[0].view.members
        names = {*members}
        for span in own:
            if span.view.members != members or span.log.name not in names:
                return False
            end = span.end
            is_irregular = type(end) is Installed and (end.view.id != number + 1 or end.came_with is not None)
            if is_irregular and span.last not in after_gaps:
                return False
    return all(_follows(own, views[number + 1], after_gaps) for number, own in views.items() if number + 1 in views)


def _follows(before: list[Span], after: list[Span], after_gaps: Collection[float]) -> bool:
    """Says whether a member moves from one view to the next or still may, none rejoins it, and ranks are kept."""
    old, new = before[0].view.members, after[0].view.members
    moved = {span.log.name for span in before if type(span.end) is Installed and span.last not in after_gaps}
    entered = {span.log.name for span in after if span.first not in after_gaps} - moved
    if after_gaps:  # a member of both views may have moved in its gap, unless it has left before that
        left = {span.log.name for span in before if type(span.end) is Left}
        moved |= {span.log.name for span in after if span.first in after_gaps}.intersection(old) - left
    continues = bool(moved) or any(span.end is None and span.log.name in new for span in before)
    return continues and entered.isdisjoint(old) and ordered_by_age(old, new)


def _cases(views: dict[int, list[Span]], after_gaps: Collection[float]) -> dict[str, int]:
    """Returns how often the checker would exercise each guarantee: it compares an install with those before it."""
    firsts = {number: min([span.first for span in own]) for number, own in views.items()}
    installs = further_moves = neighbours = 0
    for number, own in views.items():
        earlier, later = firsts.get(number - 1, inf), firsts.get(number + 1, inf)
        installs, moves = installs + len(own), 0
        for span in own:
            moves += type(span.end) is Installed and span.last not in after_gaps
            neighbours += (earlier < span.first) + (later < span.first)
        further_moves += max(0, moves - 1)
    return {
        "SelfInclusion": installs,
        "LocalMonotonicity": installs - len({span.log for own in views.values() for span in own}),
        "PrimaryComponentMembership": installs - len(views) + neighbours,
        "AgreementOnSuccessors": further_moves,
        "TransitionalSet": further_moves,
        "RankAgreement": installs - len(views),
        "RankByAge": neighbours,
    }
