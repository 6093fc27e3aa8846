"""The prefilter scans a whole compact trace, and picks out the few messages that may violate a guarantee: the suspects.

The `TraceChecker` keeps about a kilobyte for each event, which is too much for a long trace. The prefilter works on
arrays of integers instead (`vsync.traces.compact`), and reports no violation itself. Leaving out all events of a
message never creates a violation. So the checker gets only the events of the suspects, with all installs, leaves and
crashes, and whatever it finds there is true of the whole trace. The prefilter must merely miss nothing, and the tests
compare it with the checker for that.

Begin with `find_suspects` below, which runs the scans and collects their findings in a `Suspects` (`suspects`):

- `messages` finds invented and duplicated messages, wrong senders, and failures that are seen in different orders.
- `causal_order` finds deliveries that break FIFO or causal order, without vector clocks.
- `total_order` finds ABCASTs that are delivered in contradictory orders.
- `view_delivery` finds, view by view, the messages that a process lacks or has delivered in the wrong view.

Last come the conflicts at the end of the logs (`vsync.check.survivors`). Separately, `membership` recognizes views that
are obviously correct; if there are no suspects either, the checker need not run at all.

Missing nothing includes the messages that only connect the evidence. Suppose that p multicasts a; q delivers it and
multicasts b; r delivers b and multicasts c; and s delivers c before a. Given only a and c, the checker would see no
reason why s had to deliver a first. So the whole chain is suspected, b included.

A message is an integer here, usually called `m`. A *span* is the part of one process's log that lies in one view. A
*case* is a situation in which a guarantee could have been violated. The scans count the cases, because a guarantee
without any is reported as not checked.

The prefilter knows only the guarantees in `COVERED`. If any other is to be checked, the checker gets the whole trace.
`vsync.check.file_check` decides which path a trace takes.

Spec: VSProperties, VSGroups. Paper: 2.4, 3.1.
"""

import copy
from typing import Final

from vsync.check.excerpts import whole_spans
from vsync.check.normalized import NormalizedTrace
from vsync.check.prefilter.causal_order import Causes
from vsync.check.prefilter.messages import scan_messages
from vsync.check.prefilter.suspects import Suspects
from vsync.check.prefilter.total_order import TotalOrder
from vsync.check.prefilter.view_delivery import ViewDelivery
from vsync.check.survivors import find_conflicts
from vsync.check.survivors.end import End, Name
from vsync.traces.format import Crashed
from vsync.traces.spans import Span

COVERED: Final = frozenset({
    "SelfInclusion", "LocalMonotonicity", "InitialViewEvent", "PrimaryComponentMembership", "AgreementOnSuccessors",
    "RankAgreement", "RankByAge", "StateAtJoin", "TransitionalSet", "FailureOrder", "CleanFailureAcrossGroups",
    "DeliveryIntegrity", "NoDuplication", "SenderIntegrity", "SendingViewDelivery", "SameViewDelivery", "CleanFailure",
    "VirtualSynchrony", "Atomicity", "UniformAgreement", "SafeIndication",
    "FIFO", "ReliableFIFO", "Causal", "CausalAcrossPrimitives", "ReliableCausal",
    "WeakTotalOrder", "ABCASTOrder", "StrongTotalOrder", "ReliableTotalOrder", "GBCASTOrder",
})  # fmt: skip
"""The guarantees that the prefilter supports: it notices their violations, and counts how often they are exercised."""


def find_suspects(normalized: NormalizedTrace) -> Suspects:
    """Scans a whole trace, and returns the messages that may be involved in a violation.

    The result also counts how often each guarantee about messages is exercised.
    """
    found = Suspects(normalized.excluded)
    causes, order = Causes(normalized, found), TotalOrder(normalized, found)
    scan_messages(normalized, found)
    causes.scan()
    order.scan()
    views = ViewDelivery(normalized, found, causes, order)
    for group, spans in normalized.groups.items():
        views.scan(group, spans)
    del views
    _scan_excerpts(normalized, found, causes, order)
    del causes
    _scan_end(normalized, found, order)
    return found


def _scan_excerpts(normalized: NormalizedTrace, found: Suspects, causes: Causes, order: TotalOrder) -> None:
    """Records in `found.excerpts` the groups whose views without gaps may contain a violation.

    A gap in one log can hide a violation among the other logs, so such views are checked again in an excerpt. This
    quick scan saves that extra check for each group of a correct trace.
    """
    excerpts = whole_spans(normalized)
    if not excerpts:
        return
    aside = Suspects({*normalized.excluded, "WeakTotalOrder"})  # no gap takes a message out of that order
    order = copy.copy(order)
    order.found = aside
    views = ViewDelivery(normalized, aside, causes, order, are_whole=True)
    for group, spans in excerpts.items():
        views.scan(group, [span if span.end else _crashed(span, normalized.compact.last_line + 1) for span in spans])
    suspected = {group for group, _ in aside.times}
    found.excerpts = {group: spans for group, spans in excerpts.items() if group in suspected}


def _crashed(span: Span, line: int) -> Span:
    """Returns a copy of an unfinished `span` that ends with a crash on `line`.

    The scan looks for skipped messages only in spans that have an end.
    """
    ended = copy.copy(span)
    ended.end = Crashed(line=line, process=span.log.name)
    return ended


def _scan_end(normalized: NormalizedTrace, found: Suspects, order: TotalOrder) -> None:
    """Adds to `found` the messages that show a conflict at the end of the logs.

    There is such a conflict if the processes that still look alive could not all continue without violating a
    guarantee.
    """
    compact = normalized.compact
    end = End(compact.logs.values(), normalized.groups, order.primitives, normalized.ending, in_order=compact.in_order)
    end.finder, end.disputes, end.is_ordered = order.finder, order.disputes, order.is_one_order
    for conflict in find_conflicts(end):
        if found.asks(conflict.guarantee):
            messages = [word.message for word in conflict.sentence if isinstance(word, Name)]
            found.add_conflict(messages, conflict.group)
