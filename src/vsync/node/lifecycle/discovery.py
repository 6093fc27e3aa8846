"""Discovery: how a node that starts becomes a site. This state machine does no I/O.

Each *attempt* of a node to become a site (a "life" in the specification) has a random name, which the node announces in
its ``Hello``. If no node belongs to a system, the first one proposes a system with the attempts of all; they pledge
themselves to it, and bootstrap it when all have. If a system is running, its oldest site grants each seeking node an
incarnation: the number of the next view. So nodes need no storage, and still there is only one system, in which no
incarnation occurs twice. Nodes with data directories need not wait for all (``vsync.node.lifecycle.majority_restart``).

Spec: Discovery, MajorityRestart.
Paper: Birman and Joseph 1987, section 2.1 (recovery).
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from vsync.node.lifecycle.majority_restart import founding_list, is_superseded, may_restart, records_in, system_name
from vsync.node.lifecycle.roster import numbers_of
from vsync.node.values import frames
from vsync.node.values.frames import Hello, Record
from vsync.protocols.site_views import majority
from vsync.types import SITE_MAX, Address, NodeList, SiteView

Heard = Mapping[int, Hello]
"""The last ``Hello`` of each connected node, by node number."""


class DiscoveryMachine:
    """One attempt of a node to become a site.

    Args:
        cluster: The name of the cluster.
        listed: The list of nodes. From the pledge on, it is that of the new system.
        number: The number of this node.
        attempt: The random name of this attempt.
        new: Whether the node knows that it has never been a site.
    """

    def __init__(self, cluster: str, listed: NodeList, number: int, attempt: str, *, new: bool) -> None:
        self.cluster = cluster
        self.listed = listed
        self.number = number
        self.attempt = attempt
        self.new = new
        self.system = ""
        self.incarnation = 0
        self.generation = 0  # that of the last system that the node has been in
        self.record: Record | None = None  # what the node has stored, while it is willing to restart the cluster
        self.grants: dict[int, tuple[str, int]] = {}  # those of the bootstrap, and those that it has made since
        self.sites: tuple[Address, ...] = ()  # the view in which it received its grant, or made its last one

    @property
    def site(self) -> Address | None:
        """The address of the site, once the attempt has succeeded."""
        return Address.of_site(self.number, self.incarnation) if self.incarnation else None

    @property
    def first_view(self) -> SiteView:
        """The view with which a system of this list begins. It has all ``members``; absent ones count as failed."""
        sites = tuple(map(Address.of_site, sorted(self.members)))
        return SiteView(id=1, sites=sites, nodes=self.listed if self.listed.version else None)

    @property
    def bootstrap_view(self) -> SiteView | None:
        """The first view, if this site bootstraps the system."""
        return self.first_view if self.incarnation == 1 else None

    @property
    def members(self) -> frozenset[int]:
        """The nodes that vote, or may have been promoted since this list. Non-voters take no part in a bootstrap."""
        return numbers_of(self.listed, "voter", "learner")

    def hello(self) -> Hello:
        """Return what this node announces to the others."""
        return Hello(
            versions=frames.VERSIONS,
            cluster=self.cluster,
            number=self.number,
            attempt=self.attempt,
            new=self.new,
            system=self.system,
            incarnation=self.incarnation,
            grants=dict(self.grants),
            sites=tuple((site.site, site.incarnation) for site in self.sites),
            generation=self.generation,
            record=self.record,
            founding=self.listed if self.system and self.incarnation <= 1 and self.listed.version else None,
        )

    # -- Decisions ------------------------------------------------------------------------------

    def enough(self, seeking: Heard) -> bool:
        """Whether this node and the seeking ones are enough to bootstrap a system.  Spec: Discovery!Enough."""
        new = self.new + sum(hello.new for hello in seeking.values())
        return self.members <= {self.number, *seeking} or (not self.listed.version and 2 * new > len(self.members))

    def may_restart(self, others: Heard) -> bool:
        """Whether this node and the others have the records for a restart.  Spec: MajorityRestart!MayRestart."""
        return self.record is not None and may_restart(records_in([self.hello(), *others.values()]), self.listed)

    def founders(self, heard: Heard) -> Heard | None:
        """Return the other nodes of the system that this node may propose, if any.  Spec: MajorityRestart!Invite."""
        if self.number not in (members := self.members):
            return None
        seeking = {number: hello for number, hello in heard.items() if not hello.system and number in members}
        if not any(hello.system for hello in heard.values()) and self.enough(seeking):
            others = seeking
        else:
            others = {number: hello for number, hello in seeking.items() if hello.record}
            hellos = [self.hello(), *others.values()]
            is_alive = any(each.system and not is_superseded(each.system, hellos) for each in heard.values())
            if is_alive or not self.may_restart(others):
                return None
        return others if all(number > self.number for number in others) else None

    def all_pledged(self, heard: Heard) -> bool:
        """Whether all proposed nodes have pledged, and are still enough. A running site implies that.

        Spec: Discovery!AllPledged, MajorityRestart!MayFound.
        """
        pledged = {number: hello for number, hello in heard.items() if hello.system == self.system}
        if any(hello.incarnation for hello in pledged.values()):
            return True
        return self.grants.keys() <= {self.number, *pledged} and (self.enough(pledged) or self.may_restart(pledged))

    def may_grant(self, hello: Hello, view: SiteView) -> bool:
        """Whether a node seeks, and has no grant for this attempt or in this view.  Spec: Discovery!MayGrant."""
        attempt, incarnation = self.grants.get(hello.number, ("", 0))
        knows_all = not view.nodes or (hello.nodes is not None and hello.nodes.version >= view.nodes.version)
        return not hello.system and attempt != hello.attempt and incarnation <= view.id and knows_all

    def is_orphaned(self, heard: Heard, view: SiteView) -> bool:
        """Whether this site has no vote, and the voters that it hears have all restarted. It only blocks them then."""
        hellos = [heard[site.site] for site in view.voters if site.site in heard]
        return self.site not in view.voters and bool(hellos) and all(hello.system != self.system for hello in hellos)

    def given_up(self, heard: Heard, view: SiteView) -> list[Address]:
        """Return the sites granted in this view whose nodes seek again. Joining them forces the next view."""
        granted = {
            number: attempt for number, (attempt, incarnation) in self.grants.items() if incarnation == view.id + 1
        }
        again = [n for n, hello in heard.items() if not hello.system and granted.get(n, hello.attempt) != hello.attempt]
        return [Address.of_site(number, view.id + 1) for number in again]

    # -- Actions --------------------------------------------------------------------------------

    def seek(self, heard: Heard) -> None:
        """Take the steps towards a site that are possible now.  Spec: Discovery!Pledge, Found, Join."""
        for hello in heard.values():
            attempt, incarnation = hello.grants.get(self.number, ("", 0))
            is_outdated = incarnation == 1 and (hello.founding.version if hello.founding else 0) < self.listed.version
            if not self.system and attempt == self.attempt and not is_outdated:
                self.system = hello.system
                if incarnation == 1:
                    self.listed = hello.founding or self.listed
                    self.grants = dict(hello.grants)
                else:
                    self.incarnation = incarnation
                    self.sites = tuple(Address.of_site(*site) for site in hello.sites)
        if not self.system and (others := self.founders(heard)) is not None:
            generation = max([self.generation, *(hello.generation for hello in others.values())])
            self.listed = founding_list(records_in([self.hello(), *others.values()]), self.listed)
            self.system = system_name(generation + 1, self.attempt)
            self.grants = {self.number: (self.attempt, 1)} | {
                number: (hello.attempt, 1) for number, hello in others.items()
            }
        if self.system and not self.incarnation and self.all_pledged(heard):
            self.incarnation = 1

    def grant(self, heard: Heard, view: SiteView, suspects: Collection[Address] = ()) -> list[Address]:
        """As the oldest site of the view, grant incarnations to the seeking nodes, and return the new sites.

        The new sites request their own joins, so no view counts on a site that never started and left no witness.
        Nothing is granted without a majority to admit the site, because it would time out long before it is in a view.
        Nor is it granted to a node that lacks a connection with a member, because that would block all until it is
        excluded again. Older releases cannot read an incarnation above 65,535.

        Spec: Discovery!Grant.
        """
        seeking = [hello for hello in heard.values() if view.sites[0] == self.site and self.may_grant(hello, view)]
        numbers = {hello.number for hello in seeking}
        staying = [site for site in view.sites if site not in suspects and site.site not in numbers]
        has_old_nodes = any(hello.versions[1] < frames.NODES_VERSION for hello in heard.values())
        if not majority(staying, view.voters) or (has_old_nodes and view.id >= SITE_MAX):
            return []
        seeking = [hello for hello in seeking if not any(site.site in hello.unreached for site in staying)]
        for hello in seeking:
            self.grants[hello.number] = hello.attempt, view.id + 1
            self.sites = view.sites
        return [Address.of_site(hello.number, view.id + 1) for hello in seeking]
