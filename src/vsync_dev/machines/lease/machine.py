"""No site holds a lease once a view without it is committed.

Sites with drifting clocks and leases of different lengths renew them over channels that delay or lose everything. The
agreement on views is modelled: a view is committed when a majority of the voters of the last one has accepted it, and
each site learns of that later, or never.

Spec: Lease (ExclusionInv).
"""

from __future__ import annotations

import heapq
from collections.abc import Callable
from functools import partial
from itertools import count

from attrs import define, field
from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from vsync.protocols.lease import LeaseEffect, LeaseMachine, Request, SendGrant, SendRequest
from vsync.types import Address, ListedNode, NodeList, SiteView
from vsync_dev.machines.lease.step_rules import DRIFT_PERCENT, LeaseRules, voters_of
from vsync_dev.machines.state_machine import Search

NODES = (1, 2, 3, 4, 5)
STRANGER = Address.of_site(9)
LEASE_MS = 800  # the usual length
ROUND_MS = 300  # each site renews its lease and reviews its votes this often
NEVER = 10**9

#: A place counts round the sites of the latest view.
PLACES = st.integers(0, 11)
SOME_NODES = st.sampled_from([(), (), (), *((node,) for node in NODES), (1, 2), (2, 3), (1, 4), (3, 5), (2, 3, 4)])
DELAYS_MS = st.sampled_from((1, 100, 450, 1000, NEVER))
WAITS_MS = st.sampled_from((0, 1, 150, 300, 600, 900))

Input = Callable[[LeaseMachine | LeaseRules], list[LeaseEffect]]


@define
class Member:
    """A running site."""

    machine: LeaseMachine
    rules: LeaseRules
    is_fast: bool
    unwanted: set[Address] = field(factory=set)
    accepted: set[SiteView] = field(factory=set)  # in the view that it has installed


class LeaseSearch(Search):
    """Sites with leases, the committed views, and a proposal for the next. Each rule ends by letting time pass."""

    protocols = ("Lease",)
    steps = 15
    runs = 150
    runs_in_verify = 70
    long_runs = 600

    def __init__(self) -> None:
        super().__init__()
        self.now_ms = 1000
        self.members: dict[Address, Member] = {}
        self.lengths_ms: dict[Address, int] = {}  # of the leases of all sites that have ever run
        self.voters_min = 0
        self.views: list[SiteView] = []
        self.proposal: SiteView | None = None
        self.news_ms = 0  # how long it takes until the sites can learn of a committed view
        self.delays_ms: dict[tuple[int, int], int] = {}  # from node to node, if not 1
        self.grants: list[tuple[Address, Request]] = []  # all that were ever sent
        self.agenda: list[tuple[int, int, Callable[[], None]]] = []
        self.serial = count()

    # -- Steps ----------------------------------------------------------------------------------

    def clock_ms(self, member: Member) -> int:
        return self.now_ms * (100 + DRIFT_PERCENT * member.is_fast) // 100

    def step(self, site: Address, give: Input) -> None:
        """Give an input to a site if it runs, check the step, and send the packets."""
        if site in self.members:
            self.attempt(lambda: self.take_step(site, self.members[site], give))

    def take_step(self, site: Address, member: Member, give: Input) -> None:
        now_ms, unwanted = self.clock_ms(member), frozenset(member.unwanted)
        for each in (member.machine, member.rules):
            each.observe(now_ms, has_accepted=bool(member.accepted), unwanted=unwanted, voters_min=self.voters_min)
        effects = give(member.machine)
        if self.only is None:
            member.rules.check(member.machine, effects, give(member.rules))
        for effect in effects:
            if type(effect) is SendRequest:
                self.send(site, effect.to, partial(self.receive_request, effect.to, effect.request))
            elif type(effect) is SendGrant:
                self.grants.append((site, effect.request))
                self.send(site, effect.to, partial(self.receive_grant, effect.to, site, effect.request))
        self.check_exclusion(site)

    def check_exclusion(self, site: Address) -> None:
        member = self.members[site]
        if site not in self.views[-1].sites and member.machine.view is not None:
            self.situations.add("an excluded site runs")
            left_ms = member.machine.active_until_ms() - self.clock_ms(member)
            self.demand("ExclusionInv", left_ms <= 0, f"{site} is excluded, but holds a lease for {left_ms} more ms")

    def receive_request(self, site: Address, request: Request) -> None:
        self.step(site, lambda lease: lease.request_received(request))

    def receive_grant(self, site: Address, by: Address, request: Request) -> None:
        self.step(site, lambda lease: lease.grant_received(by, request))

    def send(self, source: Address, to: Address, arrive: Callable[[], None]) -> None:
        self.plan(self.delays_ms.get((source.site, to.site), 1), arrive)

    def set_delays(self, node: int, others: tuple[int, ...], outward_ms: int, inward_ms: int) -> None:
        for other in others:
            self.delays_ms |= {(node, other): outward_ms, (other, node): inward_ms}

    def plan(self, after_ms: int, event: Callable[[], None]) -> None:
        heapq.heappush(self.agenda, (self.now_ms + after_ms, next(self.serial), event))

    def start(self, node: int, lease_ms: int, *, is_fast: bool) -> Address:
        who = Address.of_site(node, 1 + sum(site.site == node for site in self.lengths_ms))
        self.lengths_ms[who] = lease_ms
        self.members[who] = Member(LeaseMachine(who, lease_ms), LeaseRules(who, lease_ms, self.situations), is_fast)
        self.plan(ROUND_MS + 20 * node, partial(self.take_turn, who))
        return who

    def take_turn(self, site: Address) -> None:
        member = self.members.get(site)
        if member and member.machine.view:
            self.step(site, lambda lease: lease.renew())
            self.review(site)
        if member:
            self.plan(ROUND_MS, partial(self.take_turn, site))

    # -- Views ----------------------------------------------------------------------------------

    def at(self, place: int) -> Address:
        sites = self.views[-1].sites
        return sites[place % len(sites)]

    def view_of(self, sites: tuple[Address, ...], non_voters: tuple[int, ...]) -> SiteView:
        """Return the next view, whose oldest site votes in any case."""
        nodes = tuple(
            ListedNode(
                number=n, address="", machine="", role="non-voter" if n in {*non_voters} - {sites[0].site} else "voter"
            )
            for n in NODES
        )
        number = len(self.views) + 1
        return SiteView(id=number, sites=sites, nodes=NodeList(version=number, nodes=nodes) if non_voters else None)

    def install(self, site: Address, view: SiteView) -> None:
        member = self.members.get(site)
        if member and (member.machine.view is None or member.machine.view.id < view.id):
            member.accepted.clear()
            member.unwanted &= {*view.sites}
            self.step(site, lambda lease: lease.view_installed(view, self.lengths_ms))

    def review(self, site: Address) -> None:
        """A site accepts the proposal if it may exclude those that it leaves out. The last vote commits it."""
        self.step(site, lambda lease: lease.review())
        member, latest, proposal = self.members[site], self.views[-1], self.proposal
        if self.only is None:
            self.attempt(lambda: member.rules.check_queries(member.machine))
        if proposal is None or member.machine.view != latest:
            return
        if member.machine.excludable.issuperset({*latest.sites} - {*proposal.sites}):
            member.accepted.add(proposal)
            voters = voters_of(latest)
            votes = sum(proposal in self.members[each].accepted for each in voters if each in self.members)
            if 2 * votes > len(voters):
                self.commit(site, proposal)

    def commit(self, coordinator: Address, view: SiteView) -> None:
        self.views.append(view)
        self.proposal = None
        for site in self.members:
            self.attempt(partial(self.check_exclusion, site))
        # The only site of a view acts without a lease, which is safe because it commits the next view itself.
        if len(self.views) == 1 or len(self.views[-2].sites) == 1:
            self.install(coordinator, view)
        for site in view.sites:
            self.plan(self.news_ms, partial(self.send, coordinator, site, partial(self.install, site, view)))

    # -- Rules ----------------------------------------------------------------------------------

    @initialize(
        sites=st.sampled_from((3, 3, 4, 5, 2, 1)),
        fast=SOME_NODES,
        short=SOME_NODES,
        non_voters=SOME_NODES,
        voters_min=st.sampled_from((0, 0, 1, 2, 3)),
    )
    def bootstrap(
        self, sites: int, fast: tuple[int, ...], short: tuple[int, ...], non_voters: tuple[int, ...], voters_min: int
    ) -> None:
        """The first sites install a view. Some have fast clocks, short leases or no vote."""
        self.voters_min = voters_min
        founders = [self.start(n, LEASE_MS // (1 + (n in short)), is_fast=n in fast) for n in NODES[:sites]]
        self.commit(founders[0], self.view_of(tuple(founders), non_voters))

    @rule(ms=WAITS_MS)
    def wait(self, ms: int) -> None:
        """Time passes, in which the sites take their turns and packets arrive.  Spec: Lease!Tick."""
        until_ms = self.now_ms + ms
        while self.agenda and self.agenda[0][0] <= until_ms and not self.over:
            self.now_ms, _, event = heapq.heappop(self.agenda)
            event()
        self.now_ms = until_ms

    @rule(place=PLACES, others=SOME_NODES, outward_ms=DELAYS_MS, inward_ms=DELAYS_MS, ms=WAITS_MS)
    def delay(self, place: int, others: tuple[int, ...], outward_ms: int, inward_ms: int, ms: int) -> None:
        """The channels between a site and some others, or all, get these delays."""
        self.set_delays(self.at(place).site, others or NODES, outward_ms, inward_ms)
        self.wait(ms)

    @rule(ms=WAITS_MS)
    def heal(self, ms: int) -> None:
        """All channels become fast, so that new packets overtake old ones. Nobody is suspected any more."""
        self.delays_ms.clear()
        self.proposal = None
        for member in self.members.values():
            member.unwanted.clear()
        self.wait(ms)

    @rule(
        place=PLACES,
        trusting=SOME_NODES,
        cut_off_ms=st.sampled_from((0, 1200, 1200, NEVER)),
        news_ms=DELAYS_MS,
        non_voters=SOME_NODES,
        ms=WAITS_MS,
    )
    def exclude(
        self, place: int, trusting: tuple[int, ...], cut_off_ms: int, news_ms: int, non_voters: tuple[int, ...], ms: int
    ) -> None:
        """All sites but the trusting ones suspect a site, which may be cut off, and a view without it is proposed."""
        suspect, self.news_ms = self.at(place), min(news_ms, 1500)
        if others := tuple(site for site in self.views[-1].sites if site != suspect):
            self.proposal = self.view_of(others, non_voters)
            for site in others:
                if site in self.members and site.site not in trusting:
                    self.members[site].unwanted.add(suspect)
            self.set_delays(suspect.site, NODES, NEVER, NEVER)
            self.plan(cut_off_ms, partial(self.set_delays, suspect.site, NODES, 1, 1))
        self.wait(3 * ROUND_MS + ms)

    @rule(place=PLACES, by=PLACES, suspects_ms=st.sampled_from((400, 1200, 1500)), ms=WAITS_MS)
    def suspect(self, place: int, by: int, suspects_ms: int, ms: int) -> None:
        """One site suspects another for a while, and then trusts it again."""
        suspect, member = self.at(place), self.members.get(self.at(by))
        if member and suspect != self.at(by):
            member.unwanted.add(suspect)
            self.wait(suspects_ms)
            member.unwanted.discard(suspect)
        self.wait(ms)

    @rule(joins=st.booleans(), lease_ms=st.sampled_from((LEASE_MS, 2000)), non_voters=SOME_NODES, ms=WAITS_MS)
    def propose(self, joins: bool, lease_ms: int, non_voters: tuple[int, ...], ms: int) -> None:
        """A view is proposed that changes who votes, and may add a site."""
        sites = self.views[-1].sites
        absent = [node for node in NODES if all(site.site != node for site in sites)]
        joiners = [self.start(node, lease_ms, is_fast=node % 2 == 0) for node in absent[:joins]]
        self.proposal = self.view_of((*sites, *joiners), non_voters)
        self.wait(ms)

    @rule(place=PLACES, unaware=SOME_NODES, ms=WAITS_MS)
    def end(self, place: int, unaware: tuple[int, ...], ms: int) -> None:
        """A site ends, and all but the unaware ones know that at once.  Spec: Lease!Release."""
        ended = self.at(place)
        self.members.pop(ended, None)
        for site in [site for site in self.members if site.site not in unaware]:
            self.step(site, lambda lease: lease.site_ended(ended))
        self.wait(ms)

    @rule(back=st.integers(1, 60), place=PLACES, ms=WAITS_MS)
    def repeat(self, back: int, place: int, ms: int) -> None:
        """An earlier request and its grant arrive again, also at another site and from a stranger."""
        if self.grants:
            by, request = self.grants[-back % len(self.grants)]
            for site in (by, self.at(place)):
                self.receive_request(site, request)
            for site in (request.site, self.at(place)):
                self.receive_grant(site, by, request)
            self.receive_grant(request.site, STRANGER, request)
        self.wait(ms)
