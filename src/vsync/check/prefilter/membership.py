"""The prefilter for the guarantees about views and their members.

The views of a group are *orderly* if all processes agree on each view and its state, and the members install the views
one by one, without skipping any. The membership guarantees then hold, and it is enough to count how often each is
exercised. Anything else is left to the checker. As in the checker, an install after a gap counts neither as a move from
another view nor as a fresh join.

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
    """The summary of a group whose views are obviously correct, so that the checker need not look at them.

    `line` is the line of its first event, and `kinds` are the kinds of its membership events. `cases` says how often
    each membership guarantee is exercised.
    """

    line: float
    kinds: tuple[str, ...]
    cases: dict[str, int]


def orderly_groups(normalized: NormalizedTrace) -> dict[str, OrderlyGroup] | None:
    """Returns a summary of each group, provided that the views of all groups are obviously correct.

    Otherwise the result is None, and the checker has to run. The groups are in the order of the file. A group is
    included only if it has an install, a leave or a reported state.
    """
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
        if has_two_states or not _are_orderly(views, after_gaps) or not _view_numbers_increase(spans):
            return None
        if lines := [*(span.first for span in spans if span.first), *(event.line for event in stated)]:
            kinds = tuple(kind for kind, events in ((Installed.kind, views), (Stated.kind, stated)) if events)
            cases = _cases(views, after_gaps) | {"StateAtJoin": len(stated) - len(different)}
            groups[group] = OrderlyGroup(min(lines), kinds, cases)
    return dict(sorted(groups.items(), key=lambda group: group[1].line))


def _after_gaps(spans: list[Span], gaps_before: Mapping[float, int]) -> set[float]:
    """Returns the lines of the installs and leaves that directly follow a gap.

    Such an event is the first view change of its process in this group since the gap, so the previous view of the
    process is unknown.
    """
    lines = set[float]()
    previous = None
    for span in spans if gaps_before else ():
        before = gaps_before.get(previous.first, 0) if previous and previous.log is span.log else 0
        if gaps_before.get(span.first, 0) != before:
            lines.add(span.first)
        previous = span
    return lines


def _view_numbers_increase(spans: list[Span]) -> bool:
    """Says whether each process installs views in increasing order."""
    pairs = pairwise([span for span in spans if span.view.id])
    return all(one.log is not other.log or one.view.id < other.view.id for one, other in pairs)


def _are_orderly(views: dict[int, list[Span]], after_gaps: Collection[float]) -> bool:
    """Returns whether the views of one group are obviously correct.

    All processes must agree on the members of each view, and each process that moves on must install the very next
    view. `after_gaps` has the lines of the installs that follow a gap, which may skip views.
    """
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
    return all(
        _is_orderly_change(own, views[number + 1], after_gaps) for number, own in views.items() if number + 1 in views
    )


def _is_orderly_change(before: list[Span], after: list[Span], after_gaps: Collection[float]) -> bool:
    """Returns whether the change from one view to the next is obviously correct.

    `before` and `after` are the spans of the two views. Some member must have survived the change, or still be able to.
    No member of the old view may enter the new view as a newcomer, and the members must stay ordered by age.
    """
    old, new = before[0].view.members, after[0].view.members
    moved = {span.log.name for span in before if type(span.end) is Installed and span.last not in after_gaps}
    entered = {span.log.name for span in after if span.first not in after_gaps} - moved
    if after_gaps:  # a member of both views may have moved in its gap, unless it has left before that
        left = {span.log.name for span in before if type(span.end) is Left}
        moved |= {span.log.name for span in after if span.first in after_gaps}.intersection(old) - left
    continues = bool(moved) or any(span.end is None and span.log.name in new for span in before)
    return continues and entered.isdisjoint(old) and ordered_by_age(old, new)


def _cases(views: dict[int, list[Span]], after_gaps: Collection[float]) -> dict[str, int]:
    """Returns how often each membership guarantee is exercised in the `views` of one group.

    The counts are those that the checker would find, which compares each install with the earlier installs.
    """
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
