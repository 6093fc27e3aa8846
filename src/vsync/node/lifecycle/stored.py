"""The state that a node stores across restarts. It is immutable: each step of the lifecycle returns a new value.

``vsync.node.storage.persistent_state`` writes it. The file of an earlier release lacks the fields that came
later, so each default is the cautious one.

Spec: Lifecycle (disk), SiteViews (Remembers, Stopped).
"""

from __future__ import annotations

from collections.abc import Iterable

import msgspec
from msgspec.structs import replace

from vsync.node.lifecycle.majority_restart import generation_of
from vsync.node.values.frames import Record, Remembered
from vsync.protocols.site_views import Votes
from vsync.types import Address, NodeList, SiteView


class StoredState(msgspec.Struct, frozen=True):
    """The persistent state of a node.

    Attributes:
        cluster: The name of the node's cluster.
        number: The number of the node. With ``cluster``, it says whose state this is.
        attempt: The attempt that is seeking. The next start continues it, since a view may count on its grant.
        system: The last system in which the node has been a site.
        votes: The votes of the node's sites in that system, by incarnation.
        watermarks: The greatest known value of each watermark.
        logs: The positions that the node's own logs have reached.
        counts: It has forgotten no vote that matters, and so counts in a restart by a majority.
        sealed: It has pledged itself to another system, so it no longer votes on behalf of its ended sites.
        nodes: The latest list of nodes that it knows.
        added: The version of the list that added this node.
        founders: The length of the cluster's first list.
        position: The number of its last view in the system. Unlike the votes, it survives an exclusion.
        last_list: The list of that view, if it has one, or a later one that another node has confirmed.
        guarded: All sites of that view need half of the listed voters for a lease.
        promised: The latest generation to which it has pledged itself since that view.
        proposed: The lists that it has accepted or pledged itself to since that view.
        lease_ms: The longest lease that it may have granted.
        is_non_voter: Its last entry was that of a non-voter, so it asks for a new one if ``nodes`` has none.
        listed_at: The address in that entry, by which the cluster can tell whether it was removed.
        checksum: Used only in the file.
    """

    cluster: str
    number: int
    attempt: str = msgspec.field(default="", name="life")
    system: str = ""
    votes: dict[int, Votes] = msgspec.field(default_factory=dict)
    watermarks: dict[str, int] = msgspec.field(default_factory=dict)
    counts: bool = False
    sealed: bool = False
    nodes: NodeList | None = None
    added: int = 0
    founders: int = 0
    logs: dict[str, int] = msgspec.field(default_factory=dict)
    position: int = 0
    last_list: NodeList | None = None
    guarded: bool = False
    promised: int = 0
    proposed: tuple[NodeList, ...] = ()
    lease_ms: int = 0
    is_non_voter: bool = False
    listed_at: str = ""
    checksum: bytes = b""

    @property
    def generation(self) -> int:
        """The generation of the last run of the cluster that the node was in, or 0 if the node has lost votes."""
        return generation_of(self.system) if self.counts else 0

    @property
    def latest_list(self) -> NodeList | None:
        """The latest list of nodes in the stored state, or None if there is none.

        The votes are searched too, because an older release may have stored a view's list only there.
        """
        lists = [self.nodes, *(votes.known[-1].nodes for votes in self.votes.values() if votes.known)]
        return max(filter(None, lists), default=None)

    @property
    def accepted(self) -> tuple[SiteView, ...]:
        """The proposed views that the node's sites have accepted in the latest view that they know."""
        last = _last_view(self.votes.values())
        latest = [votes for votes in self.votes.values() if votes.known[-1:] == (last,)]
        return tuple(votes.accepted.view for votes in latest if votes.accepted)

    def has_accepted_era(self, era: int) -> bool:
        """Return whether the node's last vote was for the view that begins ``era``.  Spec: Lifecycle!IsOverruled."""
        return any(view.nodes and view.nodes.era == era for view in self.accepted)

    def record(self) -> Record | None:
        """Return the summary of the stored votes that the node announces for a restart of the cluster.

        Returns None if the node may have lost votes.
        """
        # A node that has forgotten votes cannot tell which views it has helped to decide, so it proves nothing.
        if not self.counts:
            return None
        sites = tuple(Address.of_site(self.number, incarnation) for incarnation in self.votes)
        promises = self.position, self.guarded, self.proposed, self.last_list
        return Record(self.system, sites, _last_view(self.votes.values()), self.accepted, self.founders, *promises)

    def remembered(self, running: Address | None) -> Remembered | None:
        """Return the announcement of the node's ended sites whose votes are stored, or None if there are none.

        ``running`` is the node's current site, if any, which is left out.
        """
        ended = {k: votes for k, votes in self.votes.items() if not running or k != running.incarnation}
        # Sealed votes are no witnesses: they could help the old system to a majority while the new one starts.
        sites = tuple(Address.of_site(self.number, k) for k in ended if not self.sealed)
        return Remembered(self.system, sites, _last_view(ended.values())) if ended else None

    def pledged(self, system: str, founding: NodeList | None) -> StoredState:
        """Return the state after the node has committed itself to bootstrapping ``system``, a new run of the cluster.

        The old votes become *sealed*: the node no longer votes on behalf of its ended sites.
        """
        generation = generation_of(system)
        # After a pledge to an earlier generation, the node's record would wrongly look later than that system, so it
        # stops counting.
        counts, promised = self.counts and generation >= self.generation, max(self.promised, generation)
        return replace(self._proposing(founding), attempt="", counts=counts, sealed=True, promised=promised)

    def joined(self, system: str, incarnation: int) -> StoredState:
        """Return the state after the node has accepted an incarnation to join with. The new site has no view yet."""
        if system == self.system:
            # Sealed votes stay sealed until the next view. Otherwise a node could undo its pledge by joining, and
            # testify for the old system beside the new one.
            votes = self.votes | {incarnation: Votes()}
            return replace(self, attempt="", votes=votes, sealed=self.sealed and bool(self.votes))
        # The votes of the former system are dropped. Unless the new one is later, they may still have mattered.
        counts = self.counts and generation_of(system) > self.generation
        return replace(
            self, attempt="", system=system, votes={incarnation: Votes()}, counts=counts, sealed=False, position=0
        )

    def installed(self, system: str, incarnation: int, votes: Votes) -> StoredState:
        """Return the state after the node's site has installed a view.

        The view supersedes all votes and promises of the node's earlier sites, so these are dropped.
        """
        settled = replace(self, attempt="", votes={}, counts=True, sealed=False, promised=0, proposed=())
        view = votes.known[-1]
        return replace(settled, system=system, position=view.id, last_list=view.nodes).voted(incarnation, votes)

    def voted(self, incarnation: int, votes: Votes) -> StoredState:
        """Return the state with new votes for the node's site ``incarnation``, which may be running or have ended."""
        proposing = self._proposing(votes.accepted.view.nodes if votes.accepted else None)
        return replace(proposing, votes=self.votes | {incarnation: votes})

    def excluded(self, incarnation: int) -> StoredState:
        """Return the state without the votes of a site that has learned of its exclusion.

        The node will then not vote on behalf of that site.
        """
        return replace(self, votes={k: votes for k, votes in self.votes.items() if k != incarnation})

    def forgotten(self) -> StoredState:
        """Return the state without any votes or promises, for use when they belong to an earlier era."""
        return replace(self, votes={}, counts=False, promised=0, proposed=())

    def _proposing(self, listed: NodeList | None) -> StoredState:
        """Return the state with ``listed`` added to the proposed lists of nodes.

        The state is unchanged unless ``listed`` is later than the stored list.
        """
        # A missing node may have installed that list, so a restart needs a majority of it too.
        if not listed or listed in self.proposed or listed.version <= (self.nodes.version if self.nodes else 0):
            return self
        return replace(self, proposed=(*self.proposed, listed))


def _last_view(votes: Iterable[Votes]) -> SiteView | None:
    """Return the latest view that any of these votes know."""
    return max((each.known[-1] for each in votes if each.known), default=None)
