"""The guarantees at the end of the logs: finds what is legal only if a process that looks alive has failed.

Several guarantees ask nothing of a process until it installs its next view, because it may fail before that. A
*conflict* is a state in which the logs end, and from which the surviving processes cannot all continue without
violating one. In complete logs, it is a violation. Otherwise a crash may be missing from them, and the guarantee is
undecided. A message that is merely in flight is no conflict.

The rules work on the arrays of `vsync.traces.compact`. For a long trace the prefilter applies them to find suspects;
the `TraceChecker` applies them to the events that it has seen, and decides.

Spec: Survivors. Paper: 2.4, 3.1.
"""

from collections.abc import Iterator

from vsync.check.survivors import causality, total_order, views
from vsync.check.survivors.end import Conflict, End


def find_conflicts(end: End) -> Iterator[Conflict]:
    """Yields at most one conflict for each guarantee in each group, and in all groups together."""
    found = set[tuple[str, str]]()
    for rules in (views.conflicts, total_order.conflicts, causality.conflicts):
        for conflict in rules(end):
            if (key := (conflict.group, conflict.guarantee)) not in found:
                found.add(key)
                yield conflict
