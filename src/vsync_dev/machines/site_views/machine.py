"""Site views: the sites agree on one sequence of views, whatever crashes and suspicions there are.

The state machines alone, over FIFO channels. This module is their environment: the faults, the calls, and the drivers,
which correct suspicions, let leases expire, summon witnesses and restart nodes. So a run continues after any fault. The
checks of each step are in `membership.decided_views`.

Spec: SiteViews, SiteViewsNodes.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator
from itertools import count

from hypothesis import strategies as st
from hypothesis.stateful import initialize

from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import (
    Accepted,
    Change,
    Commitment,
    Dismissal,
    Interrogation,
    JoinRequest,
    Proposal,
    Refusal,
    Report,
    Response,
    SiteMessage,
    ViewProposal,
)
from vsync.types import Address, ListedNode, NodeList, SiteView
from vsync_dev.machines.site_views.guarantees import DecidedViews
from vsync_dev.machines.site_views.step_rules import is_majority, owner, voters
from vsync_dev.machines.state_machine import Channels
from vsync_dev.machines.stepping import SPEEDS, STOPS, Step, move

NODES = range(1, 7)
VOTERS = ((*NODES,), (1, 2, 3), (2, 3, 4, 5), (1, 3), (2, 4), (1,), (3,), (6,))


def node_list(version: int, voting: Collection[int]) -> NodeList:
    """A list of all nodes, in which these vote."""
    nodes = [ListedNode(number=n, address="", machine="", role="voter" if n in voting else "learner") for n in NODES]
    return NodeList(version=version, nodes=tuple(nodes))


class SiteViewsSearch(DecidedViews):
    """Sites that suspect each other, crash, restart and join, while their processes and the list of nodes change."""

    protocols = ("SiteViews", "SiteViewsNodes")
    steps = 30
    runs, runs_in_verify, long_runs = 150, 55, 600
    hard_situations = (
        "a coordinator completes another's proposal",
        "a proposal waits for a lease",
        "a witness votes",
        "a view is decided without evicted sites",
        "the list of nodes changes",
        "a joiner gives up",
        "a joiner was added and excluded unheard",
        "a request to join comes after its site is forgotten",
    )

    def __init__(self) -> None:
        super().__init__()
        self.summonses: Channels[SiteMessage] = Channels()  # the requests to witnesses
        self.incarnations: Counter[int] = Counter()
        self.processes: list[Address] = []
        self.ended: set[Address] = set()
        self.numbers = count(1)
        self.size = 0
        self.isolated: Address | None = None  # a site that is partitioned from all others
        self.heals_at = 0  # the partition lasts at least until this view
        self.has_leases = self.has_disks = False

    @initialize(
        sites=st.sampled_from((3, 4, 5, 3, 4, 5, 2, 1)),
        voting=st.sampled_from((*[None] * 8, *VOTERS)),
        leases=st.sampled_from((False, True, True)),
        disks=st.booleans(),
        speeds=SPEEDS,
        stop=STOPS,
    )
    def bootstrap(
        self, sites: int, voting: tuple[int, ...] | None, leases: bool, disks: bool, speeds: bytes, stop: int
    ) -> None:
        """The first sites install view 1. With ``disks``, a site that crashes leaves a witness."""
        self.size, self.has_leases, self.has_disks = sites, leases, disks
        self.set_speeds(speeds, stop)
        founders = tuple(Address(node, 2) for node in NODES[:sites])  # the first incarnation is for `leftover_speaks`
        view = SiteView(id=1, sites=founders, nodes=node_list(0, voting) if voting and voting[0] <= sites else None)
        for site in view.sites:
            self.incarnations[site.site] = site.incarnation
            self.start_site(site, view)
            if leases:
                self.attempt(lambda site=site: self.step(site, "restrict", (), ()))  # type: ignore[misc]

    def members(self) -> list[Address]:
        """The running sites that have a view."""
        return [site for site in self.sites if site in self.installed]

    # -- The steps of the network and of the drivers --------------------------------------------

    def enabled(self) -> Iterator[Step]:
        for ends, packets in self.channels.packets.items():
            if packets and self.isolated not in ends:
                yield self.arrive, *ends
        if self.isolated and (self.is_calm or len(self.decided) >= self.heals_at):
            yield (self.heal,)
        for ends, packets in self.summonses.packets.items():
            if packets:
                yield self.testify, *ends
        members, last = self.members(), self.last
        for site in members:
            yield from self.steps_of_driver(site)
        for q in self.sites.keys() - {*last.sites, self.isolated}:
            nodes = [each.site for each in (self.installed[q].sites if q in self.installed else self.sites[q].contacts)]
            for site in members:
                machine = self.sites[site]
                is_silent = machine.dismissed.get(q.site) == q or any(c.who == q for c in machine.wanted)
                hears = site.site in nodes or site == members[0]
                if hears and q not in self.installed[site].sites and not is_silent:
                    yield self.overhear, site, q
        if members and len(self.sites) < self.size and not self.is_calm:
            yield (self.start_node,)
        is_busy = any(self.sites[site].wanted for site in members if site != self.isolated)
        if len(self.decided) < self.heals_at and not is_busy and not self.is_calm:
            yield (self.start_process,)

    def steps_of_driver(self, site: Address) -> Iterator[Step]:
        machine, view = self.sites[site], self.installed[site]
        stopped = self.stopped.intersection(view.sites)
        if self.unreachable(site) != set(machine.suspected):
            yield self.detect, site
        if machine.known[0].id < view.id - 1 and self.everywhere(view) > machine.known[0].id + 1:
            yield self.forget, site
        if machine.excludable is not None:
            unwanted = machine.unwanted()
            if unwanted - machine.excludable or unwanted & machine.spared or machine.may_resume():
                yield self.expire, site
        if machine.voters_min and machine.accepted and machine.accepted.view.nodes != view.nodes:
            yield self.lower_voters_min, site
        if not stopped:
            return
        witnesses, evicted = self.helpers(view)
        if not (witnesses <= machine.witnesses and evicted <= machine.evicted):
            yield self.count_on, site
        silent = machine.witnesses - machine.replies if machine.replies else ()
        if silent and not any(
            self.summonses.packets.get((site, w)) or self.channels.packets.get((w, site)) for w in silent
        ):
            yield self.summon, site

    def unreachable(self, site: Address) -> set[Address]:
        """The sites of its view that a site should suspect."""
        others = {*self.installed[site].sites} - {site}
        return others if site == self.isolated else others & {*self.stopped, self.isolated}

    def everywhere(self, view: SiteView) -> int:
        """The last view that all running sites of this one have."""
        return min(self.installed[s].id if s in self.installed else 0 for s in view.sites if s in self.sites)

    def helpers(self, view: SiteView) -> tuple[set[Address], set[Address]]:
        """The witnesses in a view, and the sites that an operator evicts: only if they have decided no later view."""
        witnesses = self.witnesses.keys() & view.sites
        is_stuck = view == self.last and not is_majority({*self.sites, *witnesses}, view)
        return witnesses, self.stopped.intersection(view.sites) - witnesses if is_stuck else set()

    def detect(self, site: Address) -> None:
        """A failure detector corrects one of its verdicts, or gives them all.  Spec: SiteViews!Suspect, Trust."""
        unreachable = self.unreachable(site)
        wrong = sorted(unreachable.symmetric_difference(self.sites[site].suspected))
        told = [self.pick(wrong)] if self.one_in(2) else self.installed[site].sites
        dead, alive = [s for s in told if s in unreachable], [s for s in told if s not in unreachable]
        self.step(site, "update_suspicions", dead, alive)

    def heal(self) -> None:
        """The partition may end. If the site was excluded meanwhile, its links may have been closed."""
        if self.is_calm or self.one_in(5):
            was_member = any(self.isolated in view.sites for view in self.decided.values())
            if was_member and self.isolated not in self.last.sites and not self.one_in(3):
                for (_, to), packets in self.channels.packets.items():
                    while to == self.isolated and packets and not isinstance(packets[0], Dismissal):
                        packets.popleft()
            self.isolated, self.heals_at = None, 0

    def forget(self, site: Address) -> None:
        """The protocols above have installed a view that all remaining sites know.  Spec: SiteViews!Forget."""
        self.step(site, "view_installed", self.everywhere(self.installed[site]))

    def expire(self, site: Address) -> None:
        """The lease of an unwanted site runs out, or the driver spares none any more."""
        machine = self.sites[site]
        excludable = machine.excludable or frozenset()
        if machine.postponed:
            self.situations.add("a proposal waits for a lease")
        if leased := sorted(machine.unwanted() - excludable):
            self.step(site, "restrict", excludable | {self.pick(leased)}, machine.spared)
        else:
            self.step(site, "restrict", excludable, ())

    def lower_voters_min(self, site: Address) -> None:
        self.step(site, "require_voters", self.sites[site].voters_min - 1)

    def count_on(self, site: Address) -> None:
        witnesses, evicted = self.helpers(self.installed[site])
        self.evicted |= evicted
        self.step(site, "count_on", witnesses, evicted)

    def summon(self, site: Address) -> None:
        """Spec: SiteViews!Summon."""
        for request in self.call(site, "summon"):
            assert isinstance(request.payload, SiteMessage)
            self.summonses.send(site, request.to, request.payload)

    def testify(self, site: Address, witness: Address) -> None:
        """A request reaches a witness, perhaps before earlier ones, and perhaps twice.  Spec: SiteViews!Testify."""
        self.situations.add("a witness votes")
        requests = self.summonses.packets[site, witness]
        request = self.pick(requests)
        if not self.one_in(4):
            requests.remove(request)
        self.step(witness, "summoned", site, request)

    def overhear(self, site: Address, q: Address) -> None:
        """A heartbeat or a request of an outsider reaches a site.  Spec: SiteViews!Dismiss."""
        self.step(site, "heard", q)

    def start_node(self) -> None:
        """A new node starts, or one whose site has stopped, and asks some members to add it."""
        members, running = self.members(), {site.site for site in self.sites}
        if members and (free := [node for node in NODES if node not in running]):
            node = self.pick(free[:2])
            self.incarnations[node] += 1
            site = Address(node, self.incarnations[node])
            self.start_site(site, None)
            if self.has_leases:
                self.step(site, "restrict", (), ())
            self.step(site, "join", (self.pick(members),) if self.one_in(2) else tuple(members))

    def arrive(self, q: Address, site: Address) -> None:
        message = self.channels.packets[q, site][0]
        if isinstance(message, JoinRequest) and any(q in view.sites for view in self.models[site].forgotten):
            self.situations.add("a request to join comes after its site is forgotten")
        super().arrive(q, site)
        if site not in self.sites and site not in self.installed:
            past = isinstance(message, Dismissal) and message.past and not any(site in v.sites for v in message.views)
            self.situations.add("a joiner was added and excluded unheard" if past else "a joiner gives up")

    # -- Rules: faults --------------------------------------------------------------------------

    @move(whom=st.sampled_from(("one", "the older ones", "the leader")), sites=st.integers(1, 3))
    def suspect(self, whom: str, sites: int) -> None:
        """Some sites suspect others, rightly or wrongly. Who suspects all older ones takes over."""
        for _ in range(sites):
            if members := self.members():
                site = self.pick(members)
                view = self.installed[site]
                others = {
                    "one": [self.pick(view.sites)],
                    "the older ones": view.sites[: view.sites.index(site)],
                    "the leader": [owner(view, self.sites[site].promised)],
                }[whom]
                self.step(site, "update_suspicions", [s for s in others if s != site], ())

    @move(joiner=st.booleans(), views=st.sampled_from((0, 3, 4)))
    def partition(self, joiner: bool, views: int) -> None:
        """A member is partitioned from all others for some views, or a joiner whose request has just arrived."""
        if self.isolated and len(self.decided) < self.heals_at:
            return
        if joiner:
            self.start_node()
            self.proceed(until=lambda: not self.channels.waiting([*self.models][-1]))
        if self.sites:
            self.isolated = [*self.sites][-1] if joiner else self.pick([*self.sites])
            self.heals_at = len(self.decided) + views

    @move(excludes=st.booleans())
    def partition_leader(self, excludes: bool) -> None:
        """The coordinator is partitioned in the middle of a vote. Any other partition ends."""
        if len(self.decided) >= self.heals_at and (sites := self.start_vote(excludes=excludes)):
            self.isolated = owner(self.installed[sites[0]], self.sites[sites[0]].promised)
            for site in self.members() if self.has_leases and self.one_in(2) else ():
                self.step(site, "restrict", (), self.installed[site].sites)

    def start_vote(self, *, excludes: bool) -> list[Address]:
        """Cause a proposal unless there is one, and return the sites that have accepted, as soon as there are two."""

        def have_accepted() -> list[Address]:
            return [site for site, machine in self.sites.items() if machine.accepted]

        if not have_accepted() and excludes and self.sites and not self.isolated:
            self.isolated = self.pick([*self.sites][:3])
        elif not have_accepted():
            self.start_process()
        self.proceed(until=lambda: len(have_accepted()) > 1)
        return have_accepted()

    @move(excludes=st.booleans())
    def take_over(self, excludes: bool) -> None:
        """A site suspects all older ones, in the middle of a vote."""
        self.start_vote(excludes=excludes)
        members = self.members()
        if members := [site for site in members if self.sites[site].accepted and self.one_in(2)] or members:
            site = self.pick(members)
            sites = self.installed[site].sites
            self.step(site, "update_suspicions", sites[: sites.index(site)], ())

    @move(whom=st.sampled_from(("any", "a leader", "the first with a view")))
    def crash(self, whom: str) -> None:
        """A site crashes, and its last packets are lost.  Spec: SiteViews!Crash, Lose."""
        if whom == "the first with a view":
            decided = len(self.decided)
            self.proceed(until=lambda: len(self.decided) > decided)
        members = self.members()
        sites = {
            "any": [*self.sites],
            "a leader": [site for site in members if self.sites[site].replies],
            "the first with a view": [site for site in members if self.installed[site] == self.last],
        }[whom]
        if len(members) > 1:
            site = self.pick(sites or members)
            self.note(" ", site, "crashes")
            self.stop_site(site, leaves_witness=self.has_disks)
            self.lose_last_packets(self.channels, site)

    @move(speeds=SPEEDS, stop=STOPS)
    def change_speeds(self, speeds: bytes, stop: int) -> None:
        """What was slow may now be fast."""
        self.set_speeds(speeds, stop)

    @move()
    def speak_late(self) -> None:
        """Any site that has ever run is heard by another, and repeats its request to join if it had asked that one."""
        if self.sites:
            site = self.pick([*self.sites])
            q = self.pick([*self.models])
            self.step(site, "heard", q)
            self.step(site, "timer_fired", self.pick(("join", "other")))
            askers = [q for q, model in self.models.items() if site in model.contacts and not model.has_ceased]
            if askers:
                self.channels.send(self.pick(askers), site, JoinRequest())

    @move(shares_nodes=st.booleans())
    def leftover_speaks(self, shares_nodes: bool) -> None:
        """A site of an earlier system with the same name dismisses a member. That must not shut it down."""
        if members := self.members():
            site, q = self.pick(members), Address(NODES.stop, 1)
            view = self.installed[site]
            older = self.pick(view.sites)
            shared = [Address(older.site, older.incarnation - 1), *(s for s in view.sites if s not in (site, older))]
            foreign = SiteView(id=view.id + self.pick((1, 5)), sites=(q, *(shared if shares_nodes else ())))
            self.step(site, "message_received", q, Dismissal(views=(foreign,), past=False))

    @move()
    def send_invalid_message(self) -> None:
        """A message that no correct site sends is refused, and changes nothing. So is a wrong call."""
        if not (members := self.members()):
            return
        site, stranger = self.pick(members), Address(NODES.stop, 1)
        machine, view = self.sites[site], self.installed[site]
        q, ballot, views = self.pick(view.sites), self.pick(range(1, 8)), (view,)
        later = tuple(SiteView(id=view.id + k, sites=view.sites) for k in (1, 2))
        requests: list[SiteMessage] = [
            Interrogation(views=views, ballot=ballot),
            ViewProposal(views=views, proposal=Proposal(ballot=ballot, view=later[0])),
        ]
        answers: list[SiteMessage] = [
            Accepted(views=views, ballot=ballot),
            Response(views=views, ballot=ballot, proposal=None),
        ]
        others = [Report(views=views, wanted=()), Refusal(views=views, ballot=ballot), Commitment(views=later[:1])]
        invalid = [(stranger, each) for each in (*requests, *answers, *others, Commitment(views=later))]
        invalid += [(q, each) for each in requests if owner(view, ballot) != q]
        invalid += [(q, each) for each in answers if owner(view, ballot) != site]
        for sender, message in [*invalid, (q, Commitment(views=later[1:]))]:
            self.must_refuse(RemoteProtocolError, machine.message_received, sender, message)
        self.must_refuse(LocalProtocolError, machine.suspect, site)
        self.must_refuse(LocalProtocolError, machine.ask, Change(change="fail", who=q))
        self.must_refuse(LocalProtocolError, machine.join, (q,))
        self.compare_variables(site, machine)
        for who, witness in self.witnesses.items():
            self.must_refuse(RemoteProtocolError, witness.summoned, q, answers[0])
            if who not in view.sites or owner(view, ballot) != q:
                self.must_refuse(RemoteProtocolError, witness.summoned, q, self.pick(requests))

    # -- Rules: calls ---------------------------------------------------------------------------

    @move()
    def join(self) -> None:
        """One node more starts."""
        self.start_node()

    @move(calls=st.integers(1, 4))
    def start_or_stop(self, calls: int) -> None:
        """Processes start and stop. A call for one that has stopped comes too late.  Spec: SiteViews!Ask."""
        for _ in range(calls):
            members = self.members()
            known = [x for x in self.processes if x.at in members]
            running = [x for x in known if x not in self.ended]
            what = self.pick(("start", "stop", "start", "stop", "repeat"))
            if what == "stop" and running:
                self.ended.add(process := self.pick(running))
                self.step(process.at, "ask", Change(change="stop", who=process))
            elif what == "repeat" and known:
                process = self.pick(known)
                has_ended = process in self.ended and self.one_in(2)
                self.step(process.at, "ask", Change(change="stop" if has_ended else "start", who=process))
            else:
                self.start_process()

    def start_process(self) -> None:
        if members := self.members():
            self.processes.append(process := self.pick(members).process(next(self.numbers)))
            self.step(process.at, "ask", Change(change="start", who=process))

    @move(voting=st.sampled_from(VOTERS), voters_min=st.integers(0, 4))
    def change_nodes(self, voting: tuple[int, ...], voters_min: int) -> None:
        """An operator says which nodes vote, perhaps on the basis of another list.  Spec: SiteViewsNodes!Relist."""
        for site in self.members():
            self.step(site, "require_voters", voters_min)
        if members := self.members():
            site = self.pick(members)
            listed = self.installed[site].nodes
            version = (listed.version if listed else 0) + self.pick((1, 1, 1, 1, 0, 2))
            self.step(site, "ask", Change(change="relist", who=site, nodes=node_list(version, voting)))

    @move()
    def drive(self) -> None:
        """A driver grants leases again and spares a site, or repeats its requests to the witnesses."""
        for site in self.members():
            if self.has_leases and self.one_in(2):
                sites = self.installed[site].sites
                self.step(site, "restrict", [s for s in sites if self.one_in(2)], [self.pick(sites)])
            else:
                self.summon(site)

    # -- The end --------------------------------------------------------------------------------

    def at_rest(self) -> None:
        """If a running site has the last view, and a voter of it runs, that view is accurate and has all changes."""
        last, members = self.last, self.members()
        if not any(self.installed[s] == last for s in members) or voters(last.sites, last.nodes) <= self.stopped:
            return
        views = {site: self.installed[site].id for site in members}
        are_together = views == dict.fromkeys(last.sites, last.id)
        self.require(are_together, "all members end in the last view", views, last, guarantee="Settling")
        waiting = [s for s in self.sites if s not in members and set(self.sites[s].contacts) & set(members)]
        self.require(not waiting, "a joiner is added if a contact runs", waiting, last, guarantee="Settling")
        wanted = [c for site in members for c in self.sites[site].wanted]
        self.require(not wanted, "no change is left", wanted, guarantee="Settling")
        running = {x for x in self.processes if x.at in last.sites} - self.ended
        self.require(set(last.members) == running, "the group has the running processes", last, guarantee="Settling")
