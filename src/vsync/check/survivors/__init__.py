"""The guarantees at the end of the logs: finds what is legal only if a process that looks alive has failed.

Several guarantees ask nothing of a process until it installs its next view, because it may fail before that. Suppose
that p delivers the ABCASTs a and b in this order, q delivers b and then a, and both logs end there. No event has
violated a guarantee: if q now crashes, its order does not count. But p and q can never legally install another view
together, and without this package the trace would pass.

A *conflict* is such a state: the logs end in it, and the surviving processes cannot all continue from it without
violating a guarantee. In complete logs, it is a violation. Otherwise a crash may be missing from them, and the
guarantee is undecided, unless even a crash would violate it, as after a skipped message. A message that is merely in
flight is no conflict.

Begin with `end`, which works out who survives and which messages are *due*, that is, which ones each survivor has yet
to deliver. `find_conflicts` below then applies three sets of rules:

- `views`: a survivor cannot follow the others into a later view, or they form a second primary component.
- `total_order`: the survivors cannot deliver the ABCASTs and GBCASTs that are due in one order.
- `causality`: a process has delivered a message, and still lacks one that precedes it in FIFO or causal order.

The rules work on the arrays of `vsync.traces.compact`. For a long trace the prefilter applies them to find suspects.
The `TraceChecker` applies them to the events that it has seen, and decides: `observed` translates those events into
arrays, and each conflict into a violation.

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
