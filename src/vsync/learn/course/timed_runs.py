"""Runs that lose a packet just before one of the program's own timers fires, which may then not be set again."""

from __future__ import annotations

from typing import Final

from vsync.conform.moves import Crash, Drop, Move, Multicast, Scenario
from vsync.learn.course.stages import Timed


def last_packet(nodes: int, first: Multicast, last: Move, rounds: int, node: str = "n1") -> Timed:
    """Each packet that the last move makes n1 or n2 send is lost in turn, just before a timer of that node fires."""
    peer = "n2" if node == "n1" else "n1"
    endings = tuple((Drop(node, peer, skip), last) for skip in range(rounds))
    return Timed(Scenario(nodes, (first,)), node, rounds, endings)


_C1, _A1 = Multicast("n1"), Multicast("n1", "abcast")
LAST_CBCAST: Final = (last_packet(2, _C1, _C1, 1), last_packet(2, _C1, Multicast("n2"), 1, "n2"))
LAST_ABCAST: Final = (*LAST_CBCAST, *(last_packet(2, _A1, _A1, 3, node) for node in ("n1", "n2")))
LAST_FLUSH: Final = (*LAST_CBCAST, last_packet(3, _C1, Crash("n3"), 4))
