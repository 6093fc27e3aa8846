"""The guarantees of SiteViews: there is one sequence of views, each fits the one before, and the last is accurate.

A view counts as decided as soon as a site installs it, or shows it in a packet.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection

from models.protocols.site_views.definitions import Short, is_majority, version, voters
from vsync.messages import ViewProposal, ViewsMessage
from vsync.protocols.site_views import Votes
from vsync.types import Address, NodeList, SiteView


class Guarantees:
    """The decided views, and what has become of each site."""

    def __init__(self, demand: Callable[..., None]) -> None:
        self.demand = demand
        self.decided: dict[int, SiteView] = {}  # by number
        self.installed: dict[Address, SiteView] = {}  # the last view of each site that has had one
        self.votes: dict[Address, Votes] = {}  # what the running sites and the witnesses have stored
        self.stopped: set[Address] = set()
        self.evicted: set[Address] = set()
        self.proposed: dict[tuple[int, int], SiteView] = {}  # by its number and the ballot
        # By the number of a view and a site: those whose promises of a lease to that site have run out in the view.
        self.released: dict[tuple[int, Address], set[Address]] = defaultdict(set)
        self.has_leases = False

    @property
    def last(self) -> SiteView:
        """The last view that was decided."""
        return self.decided[len(self.decided)]

    def bootstrap(self, view: SiteView, *, leases: bool) -> None:
        self.decided[view.id] = view
        self.installed = dict.fromkeys(view.sites, view)
        self.has_leases = leases

    # -- What a site does -----------------------------------------------------------------------

    def sends(self, site: Address, to: Address, message: ViewsMessage) -> None:
        for view in message.views:
            if self.decided.get(view.id) is not view:
                self.decides(site, view)
        first, last = message.views[0], message.views[-1]
        if to in last.sites and to not in self.stopped:
            is_enough = first.id <= self.installed[to].id + 1 if to in self.installed else to not in first.sites
            sentence = "{} sends {} the views from {} on, but that site needs an earlier one, too"
            self.demand("KeptInv", is_enough, sentence, site, to, first.id)
        if isinstance(message, ViewProposal):
            ballot, view = message.proposal.ballot, message.proposal.view
            earlier = self.proposed.setdefault((view.id, ballot), view)
            sentence = "{} proposes {} under ballot {}, which was used for {}"
            self.demand("BallotInv", view == earlier, sentence, site, Short(view), ballot, Short(earlier))

    def installs(self, site: Address, view: SiteView, previous: SiteView) -> None:
        self.decides(site, view)
        last = self.installed.get(site)
        is_next = previous == self.decided[view.id - 1] and (previous == last if last else site not in previous.sites)
        sentence = "{} has {} and installs {} after view {}, instead of the next view that contains it"
        self.demand(
            "InstalledInv", is_next and site in view.sites, sentence, site, Short(last), Short(view), previous.id
        )
        self.installed[site] = view

    def ceases(self, site: Address) -> None:
        is_out = site not in self.last.sites or site not in self.installed
        self.demand("InstalledInv", is_out, "{} shuts down, although it is in the last {}", site, Short(self.last))

    def has_acted(self, site: Address) -> None:
        """Check what a site or a witness has stored after an input."""
        if not (site in self.votes and self.votes[site].known):
            return
        view = self.votes[site].known[-1]
        is_installed = site in self.stopped or view == self.installed.get(site)
        self.demand("InstalledInv", is_installed, "{} is in view {}, but has not installed it", site, view.id)
        if view.id + 1 in self.decided:
            self.check_remembered(site, self.decided[view.id + 1])

    # -- Views ----------------------------------------------------------------------------------

    def decides(self, site: Address, view: SiteView) -> None:
        is_new = view.id not in self.decided
        agreed = self.decided.setdefault(view.id, view)
        sentence = "{} takes {} for decided, but {} was decided before"
        self.demand("AgreementInv", view == agreed, sentence, site, Short(view), Short(agreed))
        if is_new:
            self.check_successor(site, self.decided[view.id - 1], view)
            self.check_remembered(site, view)

    def check_successor(self, site: Address, v: SiteView, w: SiteView) -> None:
        def demand(guarantee: str, holds: object, fault: str, *values: object) -> None:
            self.demand(guarantee, holds, "{} commits {} after {}, " + fault, site, Short(w), Short(v), *values)

        ended = self.evicted | self.stopped.intersection(self.votes)
        demand("MajorityInv", is_majority({*w.sites, *ended}, v), "which keeps no majority of its voters")
        for old, new in ((v.sites, w.sites), (v.members, w.members)):
            stay = tuple(x for x in old if x in new)
            demand("AgeInv", stay == new[: len(stay)], "although {} must keep their order and come first", stay)
        earlier = {x for view in self.decided.values() if view is not w for x in view.sites + view.members}
        again = earlier.intersection(w.sites + w.members).difference(v.sites, v.members)
        demand("AgeInv", not again, "which brings back {}", again)
        is_distinct = len({s.site for s in w.sites}) == len(w.sites) and len({*w.members}) == len(w.members)
        demand("SiteViewsTypeOK", is_distinct, "which has a node or a member twice")
        demand("GroupInv", all(x.at in w.sites for x in w.members), "which has a member without its site")
        group = v.group + (v.members != w.members)
        demand("GroupInv", w.group == group, "with {} instead of {} as the number of the group's view", w.group, group)
        continues = not v.members or not w.members or set(v.members) & set(w.members)
        demand("GroupInv", continues, "which replaces all members without an empty view in between")
        is_based = w.nodes == v.nodes or version(w) == version(v) + 1
        demand("NoLostChangeInv", is_based, "whose list of nodes is not based on the one before")
        demand("SomeVoterInv", voters(w.sites, w.nodes), "which has no voter")
        for out in sorted({*v.sites} - {*w.sites} - self.stopped) if self.has_leases else ():
            is_over = is_majority(self.stopped.union(self.released[v.id, out]), v)
            demand("ExclusionInv", is_over, "although {} may still hold a lease", out)

    def check_remembered(self, site: Address, view: SiteView) -> None:
        """Whoever takes over and hears a majority must find a decided view."""

        def remembers(votes: Votes | None) -> bool:
            if votes is None:  # that site never votes again
                return True
            has_accepted = votes.accepted is not None and votes.accepted.view == view
            return has_accepted or (bool(votes.known) and votes.known[-1].id >= view.id)

        before = self.decided[view.id - 1]
        sites = [each for each in before.sites if remembers(self.votes.get(each))]
        sentence = "{} is committed, but after the step of {} only {} remember it, which is no majority of {}"
        self.demand("RememberedInv", is_majority(sites, before), sentence, Short(view), site, sites, Short(before))

    # -- The end --------------------------------------------------------------------------------

    def may_settle(self) -> bool:
        """Whether a running site has the last view, and one of its voters runs."""
        last = self.last
        is_known = any(view == last for site, view in self.installed.items() if site not in self.stopped)
        return is_known and not voters(last.sites, last.nodes) <= self.stopped

    def check_accurate(self, processes: Collection[Address], lists: Collection[tuple[int, Address, NodeList]]) -> None:
        """Check the last view, given the processes that have not stopped, and in which view who asked for a list."""
        last = self.last
        for site in last.sites:
            self.demand("Settling", site not in self.stopped, "{} has stopped, but stays in {}", site, Short(last))
            self.demand("Settling", self.installed.get(site) == last, "{} never installs {}", site, Short(last))
        for site, view in self.installed.items():
            is_heard = site not in self.stopped and {s.site for s in view.sites} & {s.site for s in last.sites}
            self.demand("Settling", site in last.sites or not is_heard, "{} is excluded, but never shuts down", site)
        running = {x for x in processes if x.at in last.sites}
        sentence = "the last view has the members {}, but the running processes are {}"
        self.demand("Settling", set(last.members) == running, sentence, last.members, running)
        for number, site, nodes in lists:
            is_open = site in last.sites and all(voters(v.sites, nodes) for v in [*self.decided.values()][number - 1 :])
            sentence = "{} has asked for version {} of the list of nodes, but no view gets it"
            self.demand("Settling", not is_open or version(last) >= nodes.version, sentence, site, nodes.version)
