"""Checks the guarantees at the end of the logs: finds what is legal only if a process that looks alive has failed.

Several guarantees ask nothing of a process until it installs its next view, because it may fail before that. Suppose
that p delivers the ABCASTs a and b in this order, q delivers b and then a, and both logs end there. No event has
violated a guarantee: if q now crashes, its order does not count. But p and q can never legally install another view
together, and without this package the trace would pass.

A *conflict* is such a state: the logs end in it, and the surviving processes cannot all continue from it without
violating a guarantee. If the logs are known to be complete, a conflict is a violation. Otherwise a crash may be missing
from the logs, so the guarantee is undecided. The exception is a conflict that not even a crash would excuse, such as a
skipped message. A message that is merely in flight is no conflict.

The package uses these further terms:

- A *span* is the part of one process's log that lies in one view of one group (`vsync.traces.spans`). A span is *open*
  if the log ends in it and the process has not crashed.
- A *survivor* is a process that has an open span, and that no later view has excluded.
- A process is *ahead* of a survivor if it has gone on from the survivor's last view to a view that includes the
  survivor.
- A process *lacks* a message if it has not delivered that message. The message is *due* if the process is a survivor
  that has to deliver it before continuing, for example because another survivor has delivered it.

Begin with `end`, which works out who survives and which messages are due. `find_conflicts` below then applies three
sets of rules:

- `views`: a survivor cannot follow the others into a later view, or the others form a second primary component.
- `total_order`: the survivors cannot deliver the ABCASTs and GBCASTs that are due in one order.
- `causality`: a process has delivered a message, and still lacks one that precedes it in FIFO or causal order.

The rules work on the arrays of `vsync.traces.compact`, in which messages are numbers. For a long trace, the prefilter
applies the rules to find suspicious messages. The `TraceChecker` applies them to the events that it has seen, and gives
the verdict. `observed` translates those events into arrays, and each conflict into a violation.

Spec: Survivors. Paper: 2.4, 3.1.
"""

from collections.abc import Iterator

from vsync.check.survivors import causality, total_order, views
from vsync.check.survivors.end import Conflict, End


def find_conflicts(end: End) -> Iterator[Conflict]:
    """Yields the conflicts at the end of the logs, at most one for each pair of a guarantee and a group.

    A guarantee that applies across all groups has at most one conflict in all.
    """
    found = set[tuple[str, str]]()
    for rules in (views.conflicts, total_order.conflicts, causality.conflicts):
        for conflict in rules(end):
            if (key := (conflict.group, conflict.guarantee)) not in found:
                found.add(key)
                yield conflict
