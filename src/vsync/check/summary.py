"""A trace in short: one row for each view."""

from collections import defaultdict
from collections.abc import Iterator

import attrs

from vsync.check.examination import Examination
from vsync.check.results import Status
from vsync.traces.stays import Stay, by_view


@attrs.frozen(kw_only=True)
class ViewSummary:
    """A view, the line of its first install, and what has happened in it.

    ``deliveries`` has each process that has installed it. ``violations`` are those of guarantees about views.
    """

    group: str
    view: int
    line: int
    members: tuple[str, ...]
    multicasts: int
    deliveries: dict[str, int]
    violations: dict[str, int]


def summary_of(examination: Examination) -> Iterator[ViewSummary]:
    """The views of each group, in order."""
    broken = {
        (each.group, each.guarantee) for each in examination.check_result.findings if each.status is Status.VIOLATED
    }
    for group, stays in examination.stays.items():
        for number, own in by_view([stay for stay in stays if stay.view.id]).items():
            found = examination.suspects.in_views[group, number].items() if broken else ()
            sides: dict[frozenset[str], list[Stay]] = defaultdict(list)
            for stay in own:
                sides[frozenset(stay.view.members)].append(stay)
            for side in sides.values():
                yield ViewSummary(
                    group=group,
                    view=int(str(number)),
                    line=min(stay.first for stay in side),
                    members=side[0].view.members,
                    multicasts=sum(len(stay.sent) + stay.queued for stay in side),
                    deliveries={stay.log.name: len(stay.got) for stay in side},
                    violations={name: times for name, times in found if (group, name) in broken},
                )
