"""The oracle of the sites: who may be excluded, by whose votes, and that no site is left with unfinished work.

Spec: SiteViews, SiteViewsNodes, Lease!MayExclude.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections import defaultdict

from models.system.leftovers import leftovers
from models.system.observed import Observed, SystemOracle
from vsync import effects
from vsync.protocols.site_views import Votes
from vsync.sim.environment import moves
from vsync.site import Site
from vsync.types import Address, SiteView


class SitesOracle(SystemOracle):
    """Checks the views of the sites against the votes that their drivers would have stored."""

    def __init__(self, seen: Observed) -> None:
        super().__init__(seen)
        self.agreed: dict[int, SiteView] = {}
        self.stored: dict[Address, tuple[object, Votes]] = {}  # by site: its `votes_version` and its `votes`
        self.voted: dict[SiteView, set[Address]] = defaultdict(set)
        self.counted_on: set[Address] = set()  # witnesses and evicted sites
        self.doubted: set[Address] = set()  # the sites that have given cause for their exclusion
        self.contacts: dict[Address, tuple[Address, ...]] = {}  # whom each joiner was told to ask
        self.was_partitioned = False  # since the system was last at rest
        self.restricted: dict[Address, moves.Restrict] = {}  # the last restriction of each site
        self.lists: list[moves.ChangeNodes] = []

    def asked(self, move: moves.Move) -> None:
        match move:
            case moves.Suspect(suspected=site):
                self.doubted.add(site)
            case moves.StartSite(site=site, contacts=contacts):
                self.contacts[site] = contacts
            case moves.Cut():
                self.was_partitioned = True
            case moves.Restrict(site=site):
                self.restricted[site] = move
            case moves.CountOn(witnesses=witnesses, evicted=evicted):
                self.counted_on.update(witnesses, evicted)
            case moves.ChangeNodes():
                self.lists.append(move)

    def stopped(self, who: Address) -> None:
        self.doubted.add(who)

    def told(self, who: Address, effect: effects.Effect) -> None:
        match effect:
            case effects.RecordSiteView(view=view) if self.seen.site_view[who].id not in (0, view.id - 1):
                self.broken("NoViewSkipped", f"{who} goes from site view {self.seen.site_view[who].id} to {view.id}")
            case effects.Cease() if who not in self.doubted and not self.was_partitioned and not self._is_stranded(who):
                self.broken("Accuracy", f"{who} shuts down without cause")

    def _is_stranded(self, who: Address) -> bool:
        """Whether a joiner has nobody left to ask. It shuts down, so that its node can start again."""
        return who in self.contacts and who not in self.stored and self.seen.sites.keys().isdisjoint(self.contacts[who])

    def stepped(self, site: Site) -> None:
        votes, view = site.votes(), site.agreed_view()
        if view is None and site.has_majority():
            self.broken("Votes", f"{site.who} has no view, but claims a majority")
        if votes is None or view is None:
            return
        version, stored = self.stored.get(site.who, (None, Votes()))
        if (votes.known[-1:], votes.promised, votes.accepted) == (stored.known[-1:], stored.promised, stored.accepted):
            return
        if version == site.votes_version():
            self.broken("Votes", f"the votes of {site.who} have changed, but its driver is not told to store them")
        self.stored[site.who] = site.votes_version(), votes
        if votes.accepted and votes.accepted != stored.accepted:
            self._votes(site.who, view, votes.accepted.view)
        for known in votes.known:
            if known.id not in self.agreed:
                self._decided(site.who, known)
            if self.agreed[known.id] != known:
                self.broken("AgreementOnViews", f"{site.who} has {known}, and others {self.agreed[known.id]}")

    def _votes(self, site: Address, view: SiteView, proposed: SiteView) -> None:
        excluded = set(view.sites) - set(proposed.sites)
        if restriction := self.restricted.get(site):
            spared = () if self.voted[proposed] else restriction.spared  # the first vote is the proposer's
            if not excluded <= set(restriction.excludable).difference(spared):
                self.broken("Votes", f"{site} votes {sorted(excluded)} out, despite {restriction}")
        self.voted[proposed].add(site)

    def _decided(self, site: Address, view: SiteView) -> None:
        self.agreed[view.id] = view
        if (before := self.agreed.get(view.id - 1)) is None:
            return
        self.voted[view].add(site)  # the only voter proposes and decides in one step, so its vote was never seen
        votes = (self.voted[view] | self.counted_on) & set(before.voters)
        if 2 * len(votes) <= len(before.voters):
            self.broken("Votes", f"{view} has only the votes of {sorted(votes)}, of {before.voters}")
        if view.nodes != before.nodes and site in self.restricted and len(votes) < self.restricted[site].voters_min:
            self.broken("Votes", f"{sorted(votes)} change the list of nodes, despite {self.restricted[site]}")
        innocent = set(before.sites) - set(view.sites) - self.doubted
        if innocent and not self.was_partitioned:
            self.broken("Accuracy", f"view {view.id} excludes {sorted(innocent)} without cause")

    def at_rest(self) -> None:
        sites, latest = self.seen.sites, self.agreed[max(self.agreed)]
        for who, site in sites.items():
            if site.installed_view().id != latest.id or set(latest.sites) != sites.keys():
                self.broken(
                    "Settling", f"{sorted(sites)} run, {latest} is agreed, and {who} is in {site.installed_view()}"
                )
            if site.processes != sorted(p for p in self.seen.running if p.at == who):
                self.broken("Settling", f"{who} takes {site.processes} for its running processes")
            if set(site.contacts) != sites.keys() - {who}:
                self.broken("Settling", f"after a restart, the node of {who} would ask {site.contacts}")
            unfinished = {
                "unstable messages": site.unstable_messages(),
                "queued requests": site.queued_requests(),
                "calls of flush": site.flushes,
                "backpressure": not site.may_multicast or any(map(site.has_full_batch, site.processes)),
                "no majority": not site.has_majority(),
                "no directory": not site.has_directory(),
                "unwanted sites": site.unwanted() or site.joining_sites(),
                "work for groups": site.groups.waits_for(),
                "joiners that wait": site.transfers.waiting(),
                **leftovers(site),
            }
            if left := {what: value for what, value in unfinished.items() if value}:
                self.broken("Settling", f"nothing is in flight, but {who} has {left}")
        version = latest.nodes.version if latest.nodes else 0
        for asked in self.lists:
            if asked.version > version and asked.site in sites and not sites.keys().isdisjoint(asked.voters):
                self.broken("Settling", f"no view has the list of {asked}")
        self.doubted, self.was_partitioned, self.lists = set(), False, []
