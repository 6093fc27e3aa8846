"""CBCAST to destination lists: causal order also across overlapping lists, and so across groups.

A vector timestamp (``vsync.protocols.cbcast``) works if every member gets every message. Here each multicast goes to
only some members of the view, and a member must not wait for a message that it will never get.

For example, A multicasts x to B and C. B delivers x, and multicasts m to C and D. Then C must deliver x before m, while
D must not wait for x. So a message names its direct causes, its *predecessors*, and for each of them the destinations
that have to wait for it. Here m says "x, at C".

Now suppose that A crashes before x has reached C. D would deliver m, and C never could. So a multicast also piggybacks
the messages that its destinations may lack, and no message survives without its causes. For that, a member holds each
message until it is *stable*: known to be delivered at all its destinations.

The modules, each of which builds on those above it:

- ``context``: pure functions that compute which predecessors the next multicast names.
- ``delivery``: when a message may be delivered. Begin here.
- ``stability``: acknowledgements, what is piggybacked, and when a message is forgotten.
- ``machine``: the inputs, the actions that multicast and deliver, and the choice of the next action.

The decisions here scan the held messages, as their formulas do. Sites run the same class with an index for those scans:
``vsync.site.indexed_multicast``.

This package is internal.

Spec: CbcastLists (over Flush).
Paper: Birman and Joseph 1987, sections 3.1, 3.2 and 3.4; Prakash, Raynal, Singhal 1997.
"""

from vsync.protocols.cbcast_lists.context import Predecessors, behind, beyond, covered, merged, predecessor, told_by
from vsync.protocols.cbcast_lists.delivery import in_order
from vsync.protocols.cbcast_lists.machine import (
    ACKNOWLEDGE,
    ACKNOWLEDGE_MS,
    ACKNOWLEDGE_SITES,
    KINDS,
    CbcastListsMachine,
    Request,
)
from vsync.protocols.cbcast_lists.stability import UNSTABLE_BYTES_MAX, UNSTABLE_MAX

__all__ = [
    "ACKNOWLEDGE", "ACKNOWLEDGE_MS", "ACKNOWLEDGE_SITES", "KINDS", "UNSTABLE_BYTES_MAX", "UNSTABLE_MAX",
    "CbcastListsMachine", "Predecessors", "Request", "behind", "beyond", "covered", "in_order", "merged", "predecessor",
    "told_by",
]  # fmt: skip
