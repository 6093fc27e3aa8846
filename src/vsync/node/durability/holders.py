"""The holders of a logged service: the nodes among which its quorums are counted.

A node becomes a holder with its first member, or because the first start has waited for it. It counts as long as it is
a listed voter. A service that names its ``nodes`` counts only those, and also the non-voters among them.

Spec: DurabilityDecisions (Who holds a log).
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Any

from attrs import frozen

from vsync.node.durability.marks import KnownHolders, Mark


@frozen
class Listing:
    """The list of nodes, as it concerns one service. Nodes are named by their addresses."""

    listed: frozenset[str]  # all nodes of the list
    named: frozenset[str] = frozenset()  # the only nodes that may have a member; empty means any
    learners: frozenset[str] = frozenset()  # the nodes that get a vote once they have their states
    non_voters: frozenset[str] = frozenset()  # the nodes that never vote
    version: int = 0  # how often the list has changed
    era: int = 0  # that of the cluster's last forced quorum
    strict: bool = True  # whether an update needs half of the holders; False with ``prefer_availability``

    @property
    def possible(self) -> frozenset[str]:
        """The listed nodes that may have a member."""
        return self.listed & self.named if self.named else self.listed

    @property
    def countable(self) -> frozenset[str]:
        """The nodes that count in a quorum, if they are holders."""
        # A learner may have no log yet. If it counted, "half of the holders" could be fewer disks than it promises.
        return self.possible - self.learners - (self.non_voters - self.named)

    def expected(self, present: Collection[str]) -> frozenset[str]:
        """Return the nodes that a first start waits for."""
        # An absent node without a vote is not waited for. If it has a log, the watermark shows that.
        optional = (self.learners | self.non_voters).difference(present, self.named)
        return self.possible - optional

    def counted(self, mark: Mark) -> frozenset[str]:
        """The holders of a log that count now. Those without a vote count only if there are no others."""
        holders = self.possible.intersection(mark.holders)
        return (holders & self.countable) or holders

    def has_half(self, mark: Mark) -> bool:
        """Whether the view of a mark has enough holders to acknowledge an update."""
        # With fewer, a majority of the holders could restart the service without any log that has the update.
        return not self.strict or is_half(mark.nodes, self.counted(mark))

    def holders_in_view(self, mark: Mark, nodes: Iterable[str]) -> tuple[str, ...]:
        """The holders in a new view. A node stays a holder after its member has failed, because it keeps its log."""
        # If a failed member stopped counting, the holders could shrink to one node, and so to one disk.
        return tuple(sorted(self.listed.intersection((*mark.holders, *nodes))))

    def known_after_cover(self, earlier: KnownHolders, mark: Mark) -> KnownHolders:
        """The known holders after the view of a mark is covered. Those of another era or list say nothing now."""
        kept = earlier.nodes if (earlier.era, earlier.version) == (mark.era, self.version) else ()
        return KnownHolders(mark.era, self.version, tuple(sorted({*kept, *mark.nodes})))

    def as_json(self) -> dict[str, Any]:
        """The list as the specification has it."""
        roles = {"listed": self.listed, "named": self.named, "learners": self.learners, "nonVoters": self.non_voters}
        others = {"version": self.version, "era": self.era, "strict": self.strict}
        return {name: sorted(nodes) for name, nodes in roles.items()} | others


def is_half(nodes: Collection[str], holders: Collection[str]) -> bool:
    """Whether these nodes include at least half of the holders, and so meet every majority of them."""
    return 2 * sum(holder in nodes for holder in holders) >= len(holders)


def is_majority(nodes: Collection[str], holders: Collection[str]) -> bool:
    """Whether these nodes include more than half of the holders, and so meet every half of them."""
    return 2 * sum(holder in nodes for holder in holders) > len(holders)
