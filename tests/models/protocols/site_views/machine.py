"""Site views: the sites agree on one sequence of views, whatever crashes, partitions and suspicions there are.

The rules are the faults and the calls. Agreement is at risk only if coordinators change in the middle of a vote, so
most faults are aimed at those moments.

Spec: SiteViews, SiteViewsNodes.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from functools import partial
from random import Random

from hypothesis import strategies as st
from hypothesis.stateful import initialize

from models.protocols.site_views.cluster import NODES, Cluster
from models.protocols.site_views.definitions import Packet, Short, is_majority, owner, version, was_added
from models.search.step_rules import require_refusal
from models.search.stepping import SPEEDS, STOPS, move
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
from vsync.protocols.site_views import WitnessMachine
from vsync.types import Address, ListedNode, NodeList, SiteView

VOTERS = ((*NODES,), (1, 2, 3), (2, 3, 4, 5), (1, 3), (2, 4), (1,), (3,), (6,))
STRANGER = Address(NODES.stop, 1)
SEEDS = st.integers(0, 9999)


def node_list(version: int, voting: Collection[int]) -> NodeList:
    """A list of all nodes, in which these vote."""
    nodes = [ListedNode(number=n, address="", machine="", role="voter" if n in voting else "learner") for n in NODES]
    return NodeList(version=version, nodes=tuple(nodes))


class SiteViewsSearch(Cluster):
    """Sites that suspect each other, crash, restart and join, while their processes and the list of nodes change."""

    protocols = ("SiteViews", "SiteViewsNodes")
    steps = 20
    runs, runs_in_verify, long_runs = 220, 52, 880
    hard_situations = (
        "a coordinator completes another's proposal",
        "a vote waits for a lease",
        "a witness votes",
        "a view is decided without evicted sites",
        "the list of nodes changes",
        "a joiner was added and excluded unheard",
        "a request to join comes after its site has stopped",
    )

    def __init__(self) -> None:
        super().__init__()
        self.processes: list[Address] = []
        self.ended: set[Address] = set()
        self.lists: list[tuple[int, Address, NodeList]] = []  # in which view who has asked for which list of nodes

    @initialize(
        sites=st.sampled_from((3, 4, 5, 3, 3, 5, 3, 4, 2, 1)),
        voting=st.sampled_from((*[None] * 12, *VOTERS)),
        leases=st.booleans(),
        disks=st.booleans(),
        speeds=SPEEDS,
        stop=STOPS,
    )
    def bootstrap(
        self, sites: int, voting: tuple[int, ...] | None, leases: bool, disks: bool, speeds: bytes, stop: int
    ) -> None:
        """The first sites install view 1. With ``disks``, a site that crashes leaves a witness."""
        self.size, self.has_disks = sites, disks
        self.set_speeds(speeds, stop)
        founders = tuple(Address(node, 2) for node in NODES[:sites])  # the first incarnation is for `leftover_speaks`
        view = SiteView(id=1, sites=founders, nodes=node_list(0, voting) if voting and voting[0] <= sites else None)
        self.guarantees.bootstrap(view, leases=leases)
        for site in founders:
            self.attempt(partial(self.start_site, site, view))

    def proceed_until_more(self, count: Callable[[], int]) -> None:
        before = count()
        self.proceed(until=lambda: count() > before)

    # -- Rules: faults --------------------------------------------------------------------------

    @move(rounds=st.integers(2, 5), seed=SEEDS)
    def duel(self, rounds: int, seed: int) -> None:
        """Changing majorities vote on one view. Each is broken up when its coordinator has proposed or committed."""
        self.choices.extend(Random(seed).randbytes(100 * rounds))
        self.set_partition(())
        self.proceed(until=lambda: all(self.view(site).id == len(self.guarantees.decided) for site in self.members()))
        view, leader = self.guarantees.last, None
        for _ in range(rounds):
            rivals = [site for site in self.members() if self.view(site) == view and site != leader]
            if not rivals:
                break
            others = [site for site in view.sites if site in rivals or site in self.witnesses()]
            leader = self.pick(rivals)
            quorum = {leader}
            while not is_majority(quorum, view) and not quorum.issuperset(others):
                quorum.add(self.pick([site for site in others if site not in quorum]))
            self.set_partition({*view.sites, *self.sites} - quorum)
            self.start_process(leader)
            self.take_over(leader)
            for kind in ("ViewProposal", "Accepted", "Commitment")[: self.pick((1, 3, 2, 1, 3))]:
                if leader in self.sites and self.view(leader) == view:
                    self.proceed_until_more(partial(self.sent.__getitem__, kind))
            if self.one_in(6) and leader in self.sites:
                self.crash_site(leader)
        if self.one_in(2):
            self.settle()

    def take_over(self, site: Address) -> None:
        """A site suspects all older ones, and the leader whose ballot it has promised."""
        if site in self.sites:
            view = self.view(site)
            leader = owner(view, self.guarantees.votes[site].promised)
            self.update_suspicions(site, sorted({*view.sites[: view.sites.index(site)], leader} - {site}))

    @move(takes_over=st.booleans(), sites=st.integers(1, 3))
    def suspect(self, takes_over: bool, sites: int) -> None:
        """Some sites suspect others, rightly or wrongly, perhaps in the middle of a vote."""
        if self.one_in(2):
            self.start_process()
            self.proceed_until_more(lambda: self.sent["Accepted"])
        for _ in range(sites):
            if members := self.members():
                site = self.pick(members)
                other = self.pick(self.view(site).sites)
                if takes_over or other == site:
                    self.take_over(site)
                else:
                    self.update_suspicions(site, [other])

    @move(joiner=st.booleans(), views=st.sampled_from((0, 1, 3, 4)), seed=SEEDS)
    def partition(self, joiner: bool, views: int, seed: int) -> None:
        """A member is partitioned while views pass, or a joiner whose request has just arrived."""
        self.choices.extend(Random(seed).randbytes(50 * views))
        self.set_partition(())
        if joiner:
            self.start_node()
            self.proceed(until=lambda: not self.channels.waiting([*self.started][-1]))
        if not self.sites:
            return
        site = [*self.sites][-1] if joiner else self.pick([*self.sites])
        self.set_partition([site])
        for _ in range(views):
            self.start_process()
            self.proceed(until=lambda: self.processes[-1:] == [*self.guarantees.last.members[-1:]])
        is_excluded = site not in self.guarantees.last.sites and was_added(site, self.guarantees.decided.values())
        if is_excluded and not self.one_in(3):
            # It misses the views, and has to be dismissed. That is sent only once in each view, over a reliable link.
            self.channels.drop_to(site, keep=lambda packet: isinstance(packet, Dismissal))
            self.set_partition(())

    @move(settles=st.booleans())
    def heal(self, settles: bool) -> None:
        """All partitions end."""
        if settles:
            self.settle()
        else:
            self.set_partition(())

    @move(whom=st.sampled_from(("any", "a voter", "the first with a view")))
    def crash(self, whom: str) -> None:
        """A site crashes: any, or one that has just voted or committed."""
        if whom != "any":
            self.start_process()
            self.proceed_until_more(
                lambda: self.sent["Accepted"] if whom == "a voter" else len(self.guarantees.decided)
            )
        sites = {
            "any": [*self.sites],
            "a voter": [site for site in self.sites if self.guarantees.votes[site].accepted],
            "the first with a view": [site for site in self.members() if self.view(site) == self.guarantees.last],
        }[whom]
        if sites:
            self.crash_site(self.pick(sites))

    def crash_site(self, site: Address) -> None:
        """Its last packets may be lost. The last member is spared.  Spec: SiteViews!Crash, Lose."""
        if len(self.members()) > 1:
            self.history.add("{} crashes", site)
            self.stop_site(site, leaves_witness=self.has_disks)
            self.lose_last_packets(self.channels, site)

    @move(speeds=SPEEDS, stop=STOPS)
    def change_speeds(self, speeds: bytes, stop: int) -> None:
        """What was slow may now be fast."""
        self.set_speeds(speeds, stop)

    @move()
    def speak_late(self) -> None:
        """A site hears from any that has ever run, its timer fires, and an old request to join reaches it."""
        if self.sites:
            site = self.pick([*self.sites])
            self.overhear(site, self.pick([*self.started]))
            if self.sites[site].timer:
                self.fire_timer(site)
            if askers := [q for q, contacts in self.started.items() if site in contacts]:
                self.channels.send(self.pick(askers), site, JoinRequest())

    @move(shares_nodes=st.booleans())
    def leftover_speaks(self, shares_nodes: bool) -> None:
        """A site of an earlier system with the same name dismisses a member. That must not shut it down."""
        if members := self.members():
            site = self.pick(members)
            view = self.view(site)
            older = self.pick(view.sites)
            shared = [Address(older.site, older.incarnation - 1), *(s for s in view.sites if s not in (site, older))]
            foreign = SiteView(id=view.id + self.pick((1, 5)), sites=(STRANGER, *(shared if shares_nodes else ())))
            self.history.add("{} is dismissed with {} of an earlier system", site, Short(foreign))
            self.give(site, "message_received", STRANGER, Dismissal(views=(foreign,), past=False))

    @move()
    def give_invalid_input(self) -> None:
        """A message that no correct site sends is refused, and changes nothing. So is a wrong call."""
        if not (members := self.members()):
            return
        site = self.pick(members)
        machine, view = self.sites[site].machine, self.view(site)
        q, ballot, views = self.pick(view.sites), self.pick(range(1, 8)), (view,)
        if not self.checks_steps:
            return
        later = tuple(SiteView(id=view.id + k, sites=view.sites) for k in (1, 2))
        requests: list[SiteMessage] = [
            Interrogation(views=views, ballot=ballot),
            ViewProposal(views=views, proposal=Proposal(ballot=ballot, view=later[0])),
        ]
        answers: list[SiteMessage] = [
            Accepted(views=views, ballot=ballot),
            Response(views=views, ballot=ballot, proposal=None),
        ]
        others: list[SiteMessage] = [Report(views=views, wanted=()), Refusal(views=views, ballot=ballot)]
        invalid = [(STRANGER, each) for each in requests + answers + others + [Commitment(views=later)]]
        invalid += [(STRANGER, Commitment(views=later[:1])), (q, Commitment(views=later[1:]))]
        invalid += [(q, each) for each in requests if owner(view, ballot) != q]
        invalid += [(q, each) for each in answers if owner(view, ballot) != site]
        sentence = "{} takes {} from {}, which no correct site sends in {}"
        for sender, message in invalid:
            values = str(site), Packet.of(message), sender, Short(view)
            call = partial(machine.message_received, sender, message)
            require_refusal("MessageChecks.check", RemoteProtocolError, call, sentence, *values)
        for who in sorted(self.witnesses()):
            witness = WitnessMachine(who, self.guarantees.votes[who], recording=False)
            for message in answers if who in view.sites and owner(view, ballot) == q else answers + requests:
                values = f"the witness of {who}", Packet.of(message), q, Short(view)
                call = partial(witness.summoned, q, message)
                require_refusal("WitnessMachine.summoned", RemoteProtocolError, call, sentence, *values)
        calls = {
            "suspects itself": partial(machine.suspect, site),
            "is asked for a failure": partial(machine.ask, Change(change="fail", who=q)),
            "joins as a member": partial(machine.join, (q,)),
        }
        for what, call in calls.items():
            require_refusal("SiteViewsMachine", LocalProtocolError, call, "{} {}", site, what)
        self.voters[site].check_site(machine)

    # -- Rules: calls ---------------------------------------------------------------------------

    @move()
    def join(self) -> None:
        """One node more starts."""
        self.start_node()

    @move(calls=st.integers(1, 5))
    def start_or_stop(self, calls: int) -> None:
        """Processes start and stop. A repeated call may come long after the first.  Spec: SiteViews!Ask."""
        for _ in range(calls):
            known = [x for x in self.processes if x.at in self.sites]
            running = [x for x in known if x not in self.ended]
            what = self.pick(("start", "stop", "stop", "stop all", "repeat"))
            if what.startswith("stop") and running:
                for process in running if what == "stop all" else [self.pick(running)]:
                    self.ended.add(process)
                    self.ask(process.at, Change(change="stop", who=process))
            elif what == "repeat" and known:
                process = self.pick(known)
                has_ended = process in self.ended and self.one_in(2)
                self.ask(process.at, Change(change="stop" if has_ended else "start", who=process))
            else:
                self.start_process()

    def start_process(self, site: Address | None = None) -> None:
        if members := [site] if site else [each for each in self.members() if each not in self.partitioned]:
            self.processes.append(process := self.pick(members).process(len(self.processes) + 1))
            self.ask(process.at, Change(change="start", who=process))

    def ask(self, site: Address, change: Change) -> None:
        if site in self.sites:
            self.history.add("{} is asked to {}", site, Short(change))
            self.give(site, "ask", change)

    @move(voting=st.sampled_from(VOTERS), voters_min=st.integers(0, 4))
    def change_nodes(self, voting: tuple[int, ...], voters_min: int) -> None:
        """An operator says which nodes vote, perhaps on the basis of another list.  Spec: SiteViewsNodes!Relist."""
        for site in self.members():
            self.require_voters(site, voters_min)
        if members := self.members():
            site, step = self.pick(members), self.pick((1, 1, 1, 1, 0, 2))
            nodes = node_list(version(self.view(site)) + step, voting)
            if step == 1:
                self.lists.append((self.view(site).id, site, nodes))
            self.ask(site, Change(change="relist", who=site, nodes=nodes))

    @move()
    def drive(self) -> None:
        """A driver grants leases again and spares a site, or repeats its requests to the witnesses."""
        for site in self.members():
            if self.guarantees.has_leases and self.one_in(2):
                sites = self.view(site).sites
                self.restrict(site, {s for s in sites if self.one_in(2)}, {self.pick(sites)})
            else:
                self.summon(site)

    # -- The end --------------------------------------------------------------------------------

    def settle(self) -> None:
        """Check progress in the middle of a run: a later fault might get a stuck vote going again."""
        self.calm_down()
        self.at_rest()
        self.is_calm = False

    def calm_down(self) -> None:
        for driver in self.sites.values():
            driver.retries = len(NODES)
        self.set_partition(())
        super().calm_down()

    def at_rest(self) -> None:
        """Unless the last view is lost, it is accurate and has all changes.  Spec: SiteViews!SettledInv."""
        if not self.guarantees.may_settle():
            return
        self.guarantees.check_accurate({*self.processes} - self.ended, self.lists)
        last = self.guarantees.last
        for site, driver in self.sites.items():
            if site in last.sites:
                wanted = driver.machine.snapshot()["wanted"]
                self.demand("Settling", not wanted, "{} still wants {}, but no view follows", site, wanted)
            elif site not in self.guarantees.installed:
                contacts = set(self.started[site]).intersection(last.sites)
                self.demand("Settling", not contacts, "{} is never added, although it asks {}", site, contacts)
