"""Summarizes a trace with one row for each view."""

from collections import defaultdict
from collections.abc import Iterator

import attrs

from vsync.check.file_check import FileCheck
from vsync.check.statuses import Status
from vsync.traces.spans import Span, by_view


@attrs.frozen(kw_only=True)
class ViewSummary:
    """A view, the line of its first install, and what happened in it.

    `deliveries` has an entry for each process that installed it. `violations` counts those of guarantees about views.
    """

    group: str
    view: int
    line: int
    members: tuple[str, ...]
    multicasts: int
    deliveries: dict[str, int]
    violations: dict[str, int]


def summary_of(checked: FileCheck) -> Iterator[ViewSummary]:
    """Yields the views of each group, in order."""
    broken = {(each.group, each.guarantee) for each in checked.check_result.findings if each.status is Status.VIOLATED}
    for group, spans in checked.spans.items():
        for number, own in by_view([span for span in spans if span.view.id]).items():
            found = checked.suspects.in_views[group, number].items() if broken else ()
            sides: dict[frozenset[str], list[Span]] = defaultdict(list)
            for span in own:
                sides[frozenset(span.view.members)].append(span)
            for side in sides.values():
                yield ViewSummary(
                    group=group,
                    view=int(str(number)),
                    line=min(span.first for span in side),
                    members=side[0].view.members,
                    multicasts=sum(len(span.sent) + span.queued for span in side),
                    deliveries={span.log.name: len(span.delivered) for span in side},
                    violations={name: times for name, times in found if (group, name) in broken},
                )
