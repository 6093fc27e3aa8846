"""Summarizes a trace with one row for each view."""

from collections import defaultdict
from collections.abc import Iterator

import attrs

from vsync.check.file_check import FileCheck
from vsync.check.statuses import Status
from vsync.traces.spans import Span, by_view


@attrs.frozen(kw_only=True)
class ViewSummary:
    """One row in the summary of a trace, which counts what happened in one view.

    `line` is the line of the view's first install. `deliveries` has the number of deliveries of each process that
    installed the view. `violations` has the number of violations in this view, by guarantee; only guarantees about
    views are counted.
    """

    group: str
    view: int
    line: int
    members: tuple[str, ...]
    multicasts: int
    deliveries: dict[str, int]
    violations: dict[str, int]


def summary_of(checked: FileCheck) -> Iterator[ViewSummary]:
    """Yields a summary of each view in a checked trace, group by group.

    If views with different members have the same number, as after a partition, each gets its own summary.
    """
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
