"""The nodes among which the quorums of a logged service are counted.

These nodes have a copy of the service's log. Identifiers and the specification call them ``holders``. A node becomes
one of them when it first runs a member, or because the service waited for the node when it first started. Such a node
counts in quorums as long as it is a voter in the cluster's list of nodes. If a service is restricted with ``nodes=``,
only the named nodes count, including any non-voters among them.

Spec: DurabilityDecisions (Who holds a log).
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Any

from attrs import frozen

from vsync.node.durability.marks import KnownHolders, Mark


@frozen
class Listing:
    """The cluster's list of nodes, and the settings that decide which nodes count for one logged service.

    Nodes are identified by their addresses.
    """

    listed: frozenset[str]  # all nodes of the list
    named: frozenset[str] = frozenset()  # the only nodes that may have a member; empty means any
    learners: frozenset[str] = frozenset()  # the nodes that get a vote once they have their states
    non_voters: frozenset[str] = frozenset()  # the nodes that never vote
    version: int = 0  # how often the list has changed
    era: int = 0  # the era that the cluster's last forced quorum began
    strict: bool = True  # whether an update needs half of the nodes with a log; False with ``prefer_availability``

    @property
    def possible(self) -> frozenset[str]:
        """The nodes of the cluster that are allowed to run a member of the service."""
        return self.listed & self.named if self.named else self.listed

    @property
    def countable(self) -> frozenset[str]:
        """The nodes that are eligible to count in a quorum of the service, once they have a copy of its log."""
        # A learner may have no log yet. If it counted, half of the counted nodes could be fewer disks than promised.
        return self.possible - self.learners - (self.non_voters - self.named)

    def expected(self, present: Collection[str]) -> frozenset[str]:
        """Return the nodes whose members a new service waits for before it starts for the first time.

        ``present`` has the nodes whose members are already waiting.
        """
        # An absent node without a vote is not waited for. If it has a log, the watermark shows that.
        optional = (self.learners | self.non_voters).difference(present, self.named)
        return self.possible - optional

    def counted(self, mark: Mark) -> frozenset[str]:
        """Return the nodes among which quorums are counted for the log that ``mark`` describes.

        These are the nodes that the log records as having a copy, and that may still run a member. Learners are left
        out, and so are non-voters that the service's ``nodes=`` does not name. But if that would leave no node, they
        count too.
        """
        holders = self.possible.intersection(mark.holders)
        return (holders & self.countable) or holders

    def has_half(self, mark: Mark) -> bool:
        """Return whether the view in ``mark`` has enough members to acknowledge updates.

        The view needs at least half of the nodes that have a copy of the log. With ``prefer_availability``, any view is
        enough.
        """
        # With fewer, a majority of the nodes with a log could restart the service without any log that has the update.
        return not self.strict or is_half(mark.nodes, self.counted(mark))

    def holders_in_view(self, mark: Mark, nodes: Iterable[str]) -> tuple[str, ...]:
        """Return the nodes that have a copy of the log once a new view is installed.

        The result combines the nodes that ``mark`` already records with ``nodes``, the nodes of the new view. A node
        whose member has failed is still included, because its log remains on disk. A node that was removed from the
        cluster is left out.
        """
        # If a failed member stopped counting, the quorum could shrink to one node, and so to one disk.
        return tuple(sorted(self.listed.intersection((*mark.holders, *nodes))))

    def known_after_cover(self, earlier: KnownHolders, mark: Mark) -> KnownHolders:
        """Add the nodes of a view to a log's record of the nodes that are known to have a copy of the log.

        ``earlier`` is the record so far, and ``mark`` has the view. Call this once updates may be acknowledged in that
        view. If the era or the cluster's list of nodes has changed since ``earlier`` was recorded, its nodes are
        outdated and are dropped.
        """
        kept = earlier.nodes if (earlier.era, earlier.version) == (mark.era, self.version) else ()
        return KnownHolders(mark.era, self.version, tuple(sorted({*kept, *mark.nodes})))

    def as_json(self) -> dict[str, Any]:
        """Return this object as JSON, in the form that the TLA+ specification uses."""
        roles = {"listed": self.listed, "named": self.named, "learners": self.learners, "nonVoters": self.non_voters}
        others = {"version": self.version, "era": self.era, "strict": self.strict}
        return {name: sorted(nodes) for name, nodes in roles.items()} | others


def is_half(nodes: Collection[str], holders: Collection[str]) -> bool:
    """Return whether ``nodes`` includes at least half of ``holders``, and so overlaps every majority of them."""
    return 2 * sum(holder in nodes for holder in holders) >= len(holders)


def is_majority(nodes: Collection[str], holders: Collection[str]) -> bool:
    """Return whether ``nodes`` includes more than half of ``holders``, and so overlaps every half of them."""
    return 2 * sum(holder in nodes for holder in holders) > len(holders)
