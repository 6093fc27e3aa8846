"""Tracks whether the liveness guarantees apply: which nodes the faults have hit, and whether a majority was left.

These conditions, the *premises*, concern only hosts, processes and the network. They do not depend on how the protocols
react to the faults.

Spec: the premises of the temporal properties. Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from vsync.protocols.failure_detector import Pace
from vsync.protocols.link import TIMEOUT_MS_MAX

VIEW_SECONDS: Final = (Pace().cap_ms + TIMEOUT_MS_MAX) // 1000
"""The time for a new view after a failure: the longest timeout of a failure detector, then that of a link."""
RECOVERY_SECONDS: Final = 2 * VIEW_SECONDS
"""The time to recover after the last fault: for a view, and for another one if its coordinator has failed."""


class Premises:
    """What has happened to each node, by its number, since all ``members`` were last seen in one view.

    - ``voters``: the members that had a vote then. Each of the others may have got one since, or not;
    - ``failed``: the nodes that were down, partitioned from the majority, or too slow;
    - ``link_ends``: both ends of a link that was cut. One of them may be excluded, and counts as failed from then on;
    - ``partitioned``: all that lost the connection with any other node;
    - ``app_faults``: those whose application was crashed, paused or blocked at its daemon;
    - ``has_lost_votes``: whether a node has crashed that has no data directory, or has lost it;
    - ``was_ever_slow``: whether a node or link was late at any time of the run, which lengthens the timeouts.
    """

    def __init__(self, members: Iterable[int]) -> None:
        self.was_ever_slow = False
        self.reset(members)

    def reset(self, members: Iterable[int], *, without_vote: Iterable[int] = ()) -> None:
        """Note that these nodes work in one view, and that no fault affects them any more."""
        self.members = set(members)
        self.voters = self.members.difference(without_vote)
        self.failed: set[int] = set()
        self.link_ends: set[int] = set()
        self.partitioned: set[int] = set()
        self.app_faults: set[int] = set()
        self.has_lost_votes = False

    def slow(self, nodes: Iterable[int]) -> None:
        """Note that these nodes run, but are late or silent."""
        self.failed.update(nodes)
        self.was_ever_slow = True

    def excluded(self, node: int) -> None:
        """Record that a node was excluded. If one of its links was cut, the node counts as failed from now on.

        A healthy node does not count as failed, because its exclusion is a bug.
        """
        if node in self.link_ends:
            self.failed.add(node)

    @property
    def has_majority(self) -> bool:
        """Whether more than half of the voters of each possible view have never failed."""
        return 2 * len(self.failed) < len(self.voters | self.failed)

    @property
    def must_recover(self) -> bool:
        """Whether the cluster has to recover without an operator once all nodes run and reach each other."""
        return self.has_majority or not self.has_lost_votes

    def is_healthy(self, node: int) -> bool:
        """Whether a node was never down, partitioned from the majority, or too slow."""
        is_hit = node in self.failed or node in self.link_ends or (node in self.partitioned and not self.has_majority)
        return node in self.members and not is_hit
