"""Discovery: how one life of a node comes to be a site. It does no I/O.

Nodes tell each other who they are (``Hello``). If all of them seek a system, the first one proposes one with their
lives; they pledge themselves to it, and begin when all have. If a system runs, its oldest site grants an incarnation to
who seeks: the number of the next view. So nodes need no storage, and still there is one system, in which no incarnation
occurs twice.

Spec: Discovery.
Paper: Birman and Joseph 1987, section 2.1 (recovery).
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from vsync.node import frames
from vsync.node.frames import Hello
from vsync.protocols.site_views import majority
from vsync.types import SITE_MAX, Address, SiteView

Heard = Mapping[int, Hello]
"""What the other nodes have said last, by their numbers, as far as they are connected."""


class DiscoveryMachine:
    """One life of a node.

    Arguments: the digest of the ``cluster``, and how many ``nodes`` it has; the ``number`` of this one; the random name
    of this ``life``; whether the node knows that it has never been a site (``new``).
    """

    def __init__(self, cluster: str, nodes: int, number: int, life: str, *, new: bool) -> None:
        self.cluster = cluster
        self.nodes = nodes
        self.number = number
        self.life = life
        self.new = new
        self.system = ""
        self.incarnation = 0
        self.grants: dict[int, tuple[str, int]] = {}  # those of the founding, and those that it has made since
        self.sites: tuple[Address, ...] = ()  # the view in which it has got its grant, or made the last one

    @property
    def site(self) -> Address | None:
        """The site that this life is, once it has begun."""
        return Address.of_site(self.number, self.incarnation) if self.incarnation else None

    @property
    def founding(self) -> SiteView | None:
        """The first view, if the site is a founder. It has all nodes: those that are absent count as failed."""
        sites = tuple(map(Address.of_site, range(1, self.nodes + 1)))
        return SiteView(id=1, sites=sites) if self.incarnation == 1 else None

    def hello(self) -> Hello:
        """What this node tells the others."""
        return Hello(
            versions=frames.VERSIONS,
            cluster=self.cluster,
            number=self.number,
            life=self.life,
            new=self.new,
            system=self.system,
            incarnation=self.incarnation,
            grants=dict(self.grants),
            sites=tuple((site.site, site.incarnation) for site in self.sites),
        )

    # -- Decisions ------------------------------------------------------------------------------

    def enough(self, seeking: Heard) -> bool:
        """Whether this node and these are enough to found a system.  Spec: Discovery!Enough."""
        new = self.new + sum(hello.new for hello in seeking.values())
        return len(seeking) + 1 == self.nodes or 2 * new > self.nodes

    def all_pledged(self, heard: Heard) -> bool:
        """Whether all founders have pledged themselves; a site that runs shows that.  Spec: Discovery!AllPledged."""
        pledged = {number: hello for number, hello in heard.items() if hello.system == self.system}
        return any(hello.incarnation for hello in pledged.values()) or self.grants.keys() <= {self.number, *pledged}

    def may_grant(self, hello: Hello, view: SiteView) -> bool:
        """Whether a node seeks, and has got nothing in this life or this view.  Spec: Discovery!MayGrant."""
        life, incarnation = self.grants.get(hello.number, ("", 0))
        return not hello.system and life != hello.life and incarnation <= view.id < SITE_MAX

    def given_up(self, heard: Heard, view: SiteView) -> list[Address]:
        """The sites granted in this view whose nodes seek again. The caller asks for their joins, for a next view."""
        granted = {number: life for number, (life, incarnation) in self.grants.items() if incarnation == view.id + 1}
        again = [n for n, hello in heard.items() if not hello.system and granted.get(n, hello.life) != hello.life]
        return [Address.of_site(number, view.id + 1) for number in again]

    # -- Actions --------------------------------------------------------------------------------

    def seek(self, heard: Heard) -> None:
        """Take the steps towards a site that are possible now.  Spec: Discovery!Pledge, Found, Join."""
        for hello in heard.values():
            life, incarnation = hello.grants.get(self.number, ("", 0))
            if not self.system and life == self.life:
                self.system = hello.system
                if incarnation == 1:
                    self.grants = dict(hello.grants)
                else:
                    self.incarnation = incarnation
                    self.sites = tuple(Address.of_site(*site) for site in hello.sites)
        is_first = all(not hello.system and number > self.number for number, hello in heard.items())
        if not self.system and is_first and self.enough(heard):
            self.system = self.life
            self.grants = {self.number: (self.life, 1)} | {number: (hello.life, 1) for number, hello in heard.items()}
        if self.system and not self.incarnation and self.all_pledged(heard):
            self.incarnation = 1

    def grant(self, heard: Heard, view: SiteView, suspects: Collection[Address] = ()) -> list[Address]:
        """As the oldest site of this view, give those who seek their sites, and return these.

        They ask for their joins themselves: so no view counts on a site that has not begun, and has left no witness.
        Nobody gets a site while no majority is left to admit it: it would have given up long before it is in a view.
        Nor does a node that lacks a connection with a member: it would hold up all until it is excluded again.
        Spec: Discovery!Grant.
        """
        seeking = [hello for hello in heard.values() if view.sites[0] == self.site and self.may_grant(hello, view)]
        numbers = {hello.number for hello in seeking}
        staying = [site for site in view.sites if site not in suspects and site.site not in numbers]
        if not majority(staying, view.sites):
            return []
        seeking = [hello for hello in seeking if not any(site.site in hello.unreached for site in staying)]
        for hello in seeking:
            self.grants[hello.number] = hello.life, view.id + 1
            self.sites = view.sites
        return [Address.of_site(hello.number, view.id + 1) for hello in seeking]
