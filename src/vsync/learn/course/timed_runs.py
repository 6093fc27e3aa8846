"""Runs that lose a packet just before one of the program's own timers fires.

They catch a program that then fails to set the timer again.
"""

from __future__ import annotations

from typing import Final

from vsync.conform.moves import Crash, Drop, Move, Multicast, Scenario
from vsync.learn.course.stages import Timed


def last_packet(nodes: int, first: Multicast, last: Move, rounds: int, node: str = "n1") -> Timed:
    """Return runs in which `node` loses one of the packets that the move `last` makes it send, just before a timer
    fires.

    Each run loses a different packet. `node` is n1 or n2, and the packets are those to the other of the two.
    """
    peer = "n2" if node == "n1" else "n1"
    endings = tuple((Drop(node, peer, skip), last) for skip in range(rounds))
    return Timed(Scenario(nodes, (first,)), node, rounds, endings)


_C1, _A1 = Multicast("n1"), Multicast("n1", "abcast")
LAST_CBCAST: Final = (last_packet(2, _C1, _C1, 1), last_packet(2, _C1, Multicast("n2"), 1, "n2"))
LAST_ABCAST: Final = (*LAST_CBCAST, *(last_packet(2, _A1, _A1, 3, node) for node in ("n1", "n2")))
LAST_FLUSH: Final = (*LAST_CBCAST, last_packet(3, _C1, Crash("n3"), 4))
