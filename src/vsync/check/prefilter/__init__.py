"""The prefilter scans a whole compact trace, and picks out the few messages that may violate a guarantee: the suspects.

It reports no violation itself. Leaving out all events of a message never creates a violation. So the checker gets only
the events of the suspects, with all installs, leaves and crashes, and whatever it finds there is true of the whole
trace. The prefilter must merely miss nothing, and the tests compare it with the checker for that.

It knows only the guarantees in `COVERED`. If any other is to be checked, the checker gets the whole trace.

Spec: VSProperties, VSGroups. Paper: 2.4, 3.1.
"""

from typing import Final

from vsync.check.normalized import NormalizedTrace
from vsync.check.prefilter.causal_order import Causes
from vsync.check.prefilter.messages import scan_messages
from vsync.check.prefilter.suspects import Suspects
from vsync.check.prefilter.total_order import TotalOrder
from vsync.check.prefilter.view_delivery import ViewDelivery

COVERED: Final = frozenset({
    "SelfInclusion", "LocalMonotonicity", "InitialViewEvent", "PrimaryComponentMembership", "AgreementOnSuccessors",
    "RankAgreement", "RankByAge", "StateAtJoin", "TransitionalSet", "FailureOrder",
    "DeliveryIntegrity", "NoDuplication", "SenderIntegrity", "SendingViewDelivery", "SameViewDelivery", "CleanFailure",
    "VirtualSynchrony", "Atomicity", "UniformAgreement", "SafeIndication",
    "FIFO", "ReliableFIFO", "Causal", "CausalAcrossPrimitives", "ReliableCausal",
    "WeakTotalOrder", "ABCASTOrder", "StrongTotalOrder", "ReliableTotalOrder", "GBCASTOrder",
})  # fmt: skip
"""The guarantees whose violations the prefilter notices, and whose cases it counts."""


def find_suspects(normalized: NormalizedTrace) -> Suspects:
    """Returns the suspects of a trace, and how often each guarantee about messages is exercised."""
    found = Suspects(normalized.excluded)
    causes, order = Causes(normalized, found), TotalOrder(normalized, found)
    scan_messages(normalized, found)
    causes.scan()
    order.scan()
    views = ViewDelivery(normalized, found, causes, order)
    for group, spans in normalized.groups.items():
        views.scan(group, spans)
    return found
