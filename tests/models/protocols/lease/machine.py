"""Sites with drifting clocks renew their leases over channels that delay or lose packets, and vote each other out.

The agreement on views is only modelled, and is as quick as can be: a view without a site is committed as soon as a
majority of the voters has that site as excludable. Each site learns of the view later, or never.
"""

from __future__ import annotations

import heapq
from collections.abc import Callable
from itertools import count
from typing import Any

from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from models.protocols.lease.guarantees import Guarantees
from models.protocols.lease.sites import NO_VIEW, Site
from models.protocols.lease.step_rules import StepRules
from models.search.state_machine import Search
from vsync.protocols.lease import Request, SendGrant, SendRequest
from vsync.types import Address, ListedNode, NodeList, SiteView

NODES = (1, 2, 3, 4, 5)
TURN_MS = 300  # each site renews its lease and reviews its votes this often
LONGEST_LEASE_MS = 1400
NEVER = 10**6

#: The inputs of a site, each with its sentence for a report.
INPUTS = {
    "view_installed": "{0} installs a view whose sites take leases of {2} ms",
    "renew": "{} renews its lease",
    "request_received": "{} gets {}",
    "grant_received": "{} gets the grant of {} for {}",
    "site_ended": "{} learns that {} has ended",
    "review": "{} reviews whom it may vote out",
}

Nodes = tuple[int, ...]
PLACES = st.integers(0, 11)  # a place counts round the sites of the latest view
SOME_NODES = st.sampled_from([(), (), (), *((node,) for node in NODES), (1, 2), (2, 3), (1, 4), (3, 5), (2, 3, 4)])
LEASES_MS = st.sampled_from((700, 700, 400, LONGEST_LEASE_MS))
VOTERS_MIN = st.sampled_from((0, 0, 1, 2, 3))
DELAYS_MS = st.sampled_from((1, 100, 450, 1000, NEVER))
SUSPICIONS_MS = st.sampled_from((400, 1100, 1700, NEVER))
WAITS_MS = st.sampled_from((0, 1, 150, 300, 900, 1500))


class LeaseSearch(Search):
    """The rules are the faults. Each ends by letting time pass, in which the sites take their steps."""

    protocols = ("Lease",)
    hard_situations = (
        "an excluded site runs",
        "a grant comes too late",
        "a grant is for another site or view",
        "a lease needs more voters than a majority",
        "a site withholds a grant, as it is not in the view of the request",
        "a site withholds a grant, as it has accepted a proposal for the next view",
        "a site withholds a grant, as it wants the requester out of the view",
    )
    steps = 9
    runs = 115
    runs_in_verify = 50
    long_runs = 600

    def __init__(self) -> None:
        super().__init__()
        self.guarantees = Guarantees(self.only)
        self.step_rules: dict[Address, StepRules] = {}
        self.now_ms = 0
        self.agenda: list[tuple[int, int, Callable[..., None], tuple[Any, ...]]] = []
        self.serial = count()
        self.sites: dict[Address, Site] = {}  # all that have ever run
        self.ended_ms: dict[Address, int] = {}
        self.latest = NO_VIEW  # the latest committed view
        self.non_voters: Nodes = ()
        self.voters_min = self.voters_min_since_ms = 0
        self.delays_ms: dict[tuple[int, int], int] = {}  # from node to node, if not 1
        self.late: Nodes = ()  # the nodes that learn late of a view
        self.voters_hesitate = False  # whether they vote a site out only if that would do harm
        self.grants: list[tuple[Site, Request]] = []  # all that were ever sent

    # -- Rules ----------------------------------------------------------------------------------

    @initialize(
        leases_ms=st.lists(LEASES_MS, min_size=3, max_size=5) | st.lists(LEASES_MS, min_size=1, max_size=4),
        fast=SOME_NODES,
        non_voters=SOME_NODES,
        voters_min=VOTERS_MIN,
        late=SOME_NODES,
    )
    def bootstrap(self, leases_ms: list[int], fast: Nodes, non_voters: Nodes, voters_min: int, late: Nodes) -> None:
        """The first sites install a view. Some have fast clocks or no vote, or will learn late of each view."""
        self.non_voters, self.voters_min, self.late = non_voters, voters_min, late
        founders = [self.start(node, ms, is_fast=node in fast) for node, ms in enumerate(leases_ms, 1)]
        self.latest = self.next_view(founders)
        self.heal(ms=0)

    @rule(ms=WAITS_MS)
    def wait(self, ms: int) -> None:
        """Time passes, in which the sites take their turns and packets arrive.  Spec: Lease!Tick."""
        self.attempt(lambda: self.run_until(self.now_ms + ms))

    @rule(place=PLACES, others=SOME_NODES, outward_ms=DELAYS_MS, inward_ms=DELAYS_MS, ms=WAITS_MS)
    def delay(self, place: int, others: Nodes, outward_ms: int, inward_ms: int, ms: int) -> None:
        """The channels between a site and some others, or all, get these delays."""
        node = self.at(place).who.site
        for other in others or NODES:
            self.delays_ms |= {(node, other): outward_ms, (other, node): inward_ms}
        self.wait(ms)

    @rule(ms=WAITS_MS)
    def heal(self, ms: int) -> None:
        """All channels become fast, so that new packets overtake old ones. All learn the view, and trust each other."""
        self.delays_ms.clear()
        for who in self.latest.sites:
            self.sites[who].suspects.clear()
            self.plan(0, self.install, self.sites[who], self.latest)
        self.wait(ms)

    @rule(place=PLACES, trusting=SOME_NODES, for_ms=SUSPICIONS_MS, hesitate=st.booleans(), ms=WAITS_MS)
    def suspect(self, place: int, trusting: Nodes, for_ms: int, hesitate: bool, ms: int) -> None:
        """All sites but the trusting ones suspect a site for a while. They may hesitate to vote it out."""
        suspect, self.voters_hesitate = self.at(place).who, hesitate
        self.history.add("all but the nodes {} suspect {} for {} ms", trusting, suspect, for_ms)
        for who in self.latest.sites:
            if who != suspect and who.site not in trusting:
                self.sites[who].suspects[suspect] = self.now_ms + for_ms
        self.wait(ms)

    @rule(place=PLACES, delay_ms=DELAYS_MS, hesitate=st.booleans(), for_ms=st.sampled_from((900, 1700)), ms=WAITS_MS)
    def isolate(self, place: int, delay_ms: int, hesitate: bool, for_ms: int, ms: int) -> None:
        """A site is slow or partitioned for a while, and all suspect it."""
        self.delay(place, (), delay_ms, delay_ms, ms=0)
        self.suspect(place, (), for_ms, hesitate, ms=for_ms)
        self.delays_ms.clear()
        self.wait(ms)

    @rule(joiner_ms=st.none() | LEASES_MS, non_voters=st.none() | SOME_NODES, ms=WAITS_MS)
    def reconfigure(self, joiner_ms: int | None, non_voters: Nodes | None, ms: int) -> None:
        """A view may add a site, and changes who has no vote: these nodes, or else all that would exclude nobody."""
        lenient = tuple(who.site for who in self.latest.sites if not self.sites[who].excludable)
        self.non_voters = lenient if non_voters is None else non_voters
        absent = [node for node in NODES if all(site.site != node for site in self.latest.sites)]
        joiners = [self.start(absent[0], joiner_ms, is_fast=absent[0] % 2 == 0)] if absent and joiner_ms else []
        self.attempt(lambda: self.propose([*self.latest.sites, *joiners]))
        self.wait(ms)

    @rule(voters_min=VOTERS_MIN, ms=WAITS_MS)
    def require_voters(self, voters_min: int, ms: int) -> None:
        """From now on, a lease needs so many voters."""
        self.history.add("a lease now needs {} voters", voters_min)
        self.voters_min, self.voters_min_since_ms = voters_min, self.now_ms
        self.wait(ms)

    @rule(place=PLACES, unaware=SOME_NODES, ms=WAITS_MS)
    def crash(self, place: int, unaware: Nodes, ms: int) -> None:
        """A site ends. All but the unaware ones know that at once, and suspect it.  Spec: Lease!Crash."""
        ended = self.at(place).who
        self.history.add("{} crashes", ended)
        self.ended_ms.setdefault(ended, self.now_ms)
        for site in self.sites.values():
            if site.who.site not in unaware:
                self.plan(0, self.give, site, "site_ended", ended)
        self.suspect(place, unaware, NEVER, hesitate=False, ms=ms)

    @rule(back=st.integers(1, 60), place=PLACES, ms=WAITS_MS)
    def repeat(self, back: int, place: int, ms: int) -> None:
        """An earlier request and its grant arrive again. The grant also goes astray, and comes from an outsider."""
        if self.grants:
            grantor, request = self.grants[-back % len(self.grants)]
            self.plan(0, self.give, grantor, "request_received", request)
            for to in (request.site, self.at(place).who):
                self.send(grantor, to, "grant_received", grantor.who, request)
            self.send(grantor, request.site, "grant_received", Address.of_site(9), request)
        self.wait(ms)

    def calm_down(self) -> None:
        """Without faults, each site gets a lease. Then all suspect the youngest, and must be able to exclude it."""
        # A site votes by its latest review. Without a new one, a suspicion that has ended could still commit a view.
        for site in self.sites.values():
            if site.excludable and site.who not in self.ended_ms:
                site.suspects.clear()
                self.give(site, "review")
        self.heal(ms=2 * TURN_MS + 10)
        view = self.latest
        voters = [voter for voter in view.voters if voter not in self.ended_ms]
        if 2 * len(voters) > len(view.voters) and len(voters) >= self.voters_min:
            for who in sorted({*view.sites} - self.ended_ms.keys()):
                self.guarantees.availability(self.sites[who], voters, self.now_ms)
        if 2 * len({*voters} - {view.sites[-1]}) > len(view.voters):
            self.suspect(-1, (), NEVER, hesitate=False, ms=0)
            began_ms = self.now_ms
            while self.latest == view and self.now_ms - began_ms < 2 * LONGEST_LEASE_MS:
                self.run_until(self.now_ms + TURN_MS)
            self.guarantees.progress(view.sites[-1], self.latest, self.now_ms - began_ms)

    # -- The steps of a site --------------------------------------------------------------------

    def give(self, site: Site, name: str, *arguments: object) -> None:
        """Give a site the input of this name, check the step, and send its packets."""
        self.history.add(INPUTS[name], site.who, *arguments)
        site.observe(self.now_ms, self.voters_min)
        effects = getattr(site.machine, name)(*arguments)
        if name in ("review", "view_installed"):
            site.excludable = site.machine.excludable
        if self.checks_steps:
            getattr(self.step_rules[site.who], name)(*arguments, effects)
        for effect in effects:
            if isinstance(effect, SendRequest):
                self.send(site, effect.to, "request_received", effect.request)
            elif isinstance(effect, SendGrant):
                self.send(site, effect.to, "grant_received", site.who, effect.request)
                self.grants.append((site, effect.request))
        self.guarantees.exclusion(site, self.latest, self.now_ms)
        if name == "grant_received":
            self.try_to_exclude(site)

    def take_turn(self, site: Site) -> None:
        self.plan(TURN_MS, self.take_turn, site)
        if site.view is not NO_VIEW:
            self.review(site)
            self.give(site, "renew")
        if (since_ms := self.now_ms - site.lease_ms) >= self.voters_min_since_ms:
            recent = [who for who in self.sites if self.ended_ms.get(who, NEVER) >= since_ms]
            self.guarantees.restart(site, recent, self.now_ms)
        # The worst moment for a vote is the last of the suspect's lease, so those that suspect it review then.
        if 0 < (left_ms := site.acts_for_ms(self.now_ms)) < NEVER:
            for other in self.sites.values():
                if other.view is not NO_VIEW and site.who in other.unwanted:
                    self.plan(int(left_ms) - 1, self.review, other)

    def review(self, site: Site) -> None:
        self.give(site, "review")
        for suspect in sorted(site.excludable):
            self.try_to_exclude(self.sites[suspect])

    def install(self, site: Site, view: SiteView) -> None:
        if site.view.id < view.id:
            site.view, site.has_accepted = view, False
            # As in a node, a site assumes that no other's lease is shorter than its own.
            lengths_ms = {who: max(self.sites[who].lease_ms, site.lease_ms) for who in view.sites}
            self.give(site, "view_installed", view, lengths_ms)

    # -- Views ----------------------------------------------------------------------------------

    def try_to_exclude(self, site: Site) -> None:
        if site.who in self.latest.sites and (not self.voters_hesitate or site.acts_for_ms(self.now_ms)):
            self.propose([who for who in self.latest.sites if who != site.who])

    def propose(self, sites: list[Address]) -> None:
        """Commit a view of these sites, if a majority may vote for it.  Spec: Lease!Accept, Commit."""
        before = self.latest
        left_out = {*before.sites} - {*sites}
        running = [self.sites[voter] for voter in before.voters if voter not in self.ended_ms]
        willing = [voter for voter in running if voter.view == before and left_out <= voter.excludable]
        if 2 * len(willing) <= len(before.voters):
            return
        view = self.latest = self.next_view(sites)
        votes = [voter.who for voter in willing]
        self.history.add("the votes of {} commit view {} of {}, with the voters {}", votes, view.id, sites, view.voters)
        for voter in willing:  # from now on only its vote keeps it from granting leases to those left out
            voter.has_accepted = True
            voter.suspects = {who: ms for who, ms in voter.suspects.items() if who not in left_out}
        for who in sorted(left_out - self.ended_ms.keys()):
            self.situations.add("an excluded site runs")
            self.guarantees.exclusion(self.sites[who], view, self.now_ms)
        # The only site of a view acts without a lease, which is safe because it commits the next view itself.
        if len(before.sites) == 1:
            self.install(willing[0], view)
        for who in sites:
            delay_ms = self.delays_ms.get((votes[0].site, who.site), 1) + 1500 * (who.site in self.late)
            self.plan(delay_ms, self.install, self.sites[who], view)

    def next_view(self, sites: list[Address]) -> SiteView:
        """A view of these sites. If none of them would vote, all do."""
        number = self.latest.id + 1
        voters = [ListedNode(number=n, address="", machine="", role="voter") for n in NODES if n not in self.non_voters]
        view = SiteView(id=number, sites=tuple(sites), nodes=NodeList(version=number, nodes=tuple(voters)))
        return view if view.voters else SiteView(id=number, sites=tuple(sites))

    # -- Sites and time -------------------------------------------------------------------------

    def start(self, node: int, lease_ms: int, *, is_fast: bool) -> Address:
        who = Address.of_site(node, 1 + sum(each.site == node for each in self.sites))
        site = self.sites[who] = Site(who, lease_ms, is_fast=is_fast)
        self.step_rules[who] = StepRules(site, self.situations)
        self.plan(TURN_MS - 20 * node, self.take_turn, site)
        return who

    def at(self, place: int) -> Site:
        return self.sites[self.latest.sites[place % len(self.latest.sites)]]

    def send(self, source: Site, to: Address, name: str, *arguments: object) -> None:
        self.plan(self.delays_ms.get((source.who.site, to.site), 1), self.give, self.sites[to], name, *arguments)

    def plan(self, after_ms: int, step: Callable[..., None], site: Site, *arguments: object) -> None:
        """Let a site take a step after some time, unless it has ended by then."""
        heapq.heappush(self.agenda, (self.now_ms + after_ms, next(self.serial), step, (site, *arguments)))

    def run_until(self, end_ms: int) -> None:
        while self.agenda and self.agenda[0][0] <= end_ms:
            self.now_ms, _, step, (site, *arguments) = heapq.heappop(self.agenda)
            if site.who not in self.ended_ms:
                step(site, *arguments)
        self.now_ms = end_ms
