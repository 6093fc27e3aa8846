"""The model of the whole system: Hypothesis calls whole sites, crashes them, and partitions them.

Bugs of these protocols need several things at once: a sender crashes halfway *while* a member joins. Rules that are
drawn one by one on an idle system almost never get there. So this model follows four principles.

- **Begin busy.** A run starts with overlapping groups, and its processes keep multicasting between the rules.
- **Leave work unfinished.** After a rule, only a little time passes (``meanwhile``).
- **Aim the faults.** A rule such as ``crash_halfway`` starts an operation, and strikes in the middle of it.
- **Vary the mix.** Each run has its own network, load and kinds of multicast, and Hypothesis turns some rules off in
  each (swarm testing). A run without GBCASTs builds up long causal chains, which every GBCAST would cut.

The rules say what may happen. What must hold is in the oracles, which see every move: see `models.system`.
Most choices come from one seed, so a failing run is shrunk by its moves, and not by Hypothesis. For a model in the
usual style, see tests/models/api.

Spec: System.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from random import Random
from typing import Any, Final

from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from models.system.environment import Environment
from models.system.experiments import EXPERIMENTS, conduct
from models.system.recording import Experiment
from models.system.strategies import some
from models.system.workload import NODES, SECRET, Workload
from vsync.messages import Ready, Settled
from vsync.sim.environment import crash_points, moves
from vsync.sim.environment.wrong_calls import WRONG_CALLS
from vsync.types import Address

Rule = Callable[..., None]

NAMES: Final = ("one", "two", "three")
STEPS: Final = 25
"""How many rules a run has, with its beginning."""
MOVES_MAX: Final = 800
"""After so many moves a run only settles. That keeps it cheap enough for TLC."""

#: The kinds of multicast of a run.
MIXES: Final = (
    ("cbcast",),
    ("abcast",),
    ("cbcast", "abcast"),
    ("abcast", "uniform"),
    ("cbcast", "abcast", "uniform"),
    ("cbcast", "cbcast", "abcast", "abcast", "uniform", "uniform", "gbcast"),
    ("cbcast", "abcast", "uniform", "gbcast"),
)

#: Most runs have reliable channels, and are told whom to suspect. Links and failure detectors take many more moves.
NETWORKS: Final[tuple[dict[str, int], ...]] = (
    *[{}] * 8,
    {"links": True, "link_window": 2},
    {"links": True, "all_steps": True},
    {"detector": True, "all_steps": True},
    {"detector": True, "links": True, "wide_links": True, "all_steps": True},
)

#: Whether states go through bulk channels, are handed over late, have a large block, and are split differently.
TRANSFERS: Final = st.fixed_dictionaries(
    {
        "bulk_bytes_min": st.sampled_from((1 << 20, 1)),
        "late_states": st.booleans(),
        "state_bytes": st.sampled_from((0, 0, 0, 20_000)),
        "own_cuts": st.booleans(),
    }
)

#: With these, three sites are a large view, and a few messages fill a batch, a window or a cache.
_LARGE_VIEWS: Final = {"ACKNOWLEDGE_SITES": 2}
_SMALL_BUFFERS: Final = {
    "UNSTABLE_MAX": 4,
    "BATCH_MESSAGES_MAX": 3,
    "REACHED_MAX": 2,
    "NOTED_MAX": 1,
    "PART_BYTES": 200,
}
THRESHOLDS: Final[tuple[dict[str, int], ...]] = (
    {},
    {},
    {},
    _LARGE_VIEWS,
    _SMALL_BUFFERS,
    _SMALL_BUFFERS | {"ACKNOWLEDGE_SITES": 3},
)

ROUNDS: Final = st.integers(0, 6)


def busy_rule(**strategies: Any) -> Callable[[Rule], Rule]:
    """Like Hypothesis's ``rule``, but the system keeps working afterwards."""

    def decorate(function: Rule) -> Rule:
        @wraps(function)
        def step(self: SystemSearch, **arguments: Any) -> None:
            self.rules_called += 1
            if len(self.environment.run.made) < MOVES_MAX:
                self.attempt(lambda: function(self, **arguments))
                self.attempt(self.meanwhile)

        as_rule: Callable[[Rule], Rule] = rule(**strategies)
        return as_rule(step)

    return decorate


class SystemSearch(Workload):
    """A system of sites, and all that applications, drivers and faults can do to it."""

    rules_called = 0  # how many rules have been drawn

    @initialize(
        data=st.data(),
        sites=st.sampled_from(
            (3, 3, 3, 4, 4, 4, 5) * 4 + (1, 2, 9)
        ),  # views of more than eight have rules of their own
        network=st.sampled_from(NETWORKS),
        transfers=TRANSFERS,
        thresholds=st.sampled_from(THRESHOLDS),
        kinds=st.sampled_from(MIXES),
        load=st.sampled_from((1, 0, 2, 3)),
        seed=st.integers(0, 2**32),
    )
    def bootstrap(
        self,
        data: st.DataObject,
        sites: int,
        network: dict[str, int],
        transfers: dict[str, int],
        thresholds: dict[str, int],
        kinds: tuple[str, ...],
        load: int,
        seed: int,
    ) -> None:
        """The system starts with one group that spans the sites, and a smaller one that overlaps it.

        Packets pile up only if narrow links, small buffers and large messages come together, so they are drawn as one.
        Such a run uses up its moves before many nodes have restarted, so all its nodes have run before.
        """
        self.rules_called = 1
        if "link_window" in network:
            thresholds = thresholds | _SMALL_BUFFERS
        configuration = {**network, **transfers, "thresholds": thresholds}
        self.begin(data, Environment(configuration, Random(seed), self.only), kinds, load)
        if self.is_congested:
            for node in NODES:
                self.environment.next_site(node)  # its first incarnation has ended
        self.attempt(lambda: self.populate(sites))

    def populate(self, count: int) -> None:
        sites = [self.environment.next_site(node) for node in range(1, count + 1)]
        self.make(moves.Bootstrap(sites=tuple(sites)))
        hosts = [*self.chance.sample(sites, min(count, 5)), self.chance.choice(sites)]
        processes = [self.environment.start_process(site) for site in hosts]
        for process in processes[:-1]:
            self.join(process, "one")
        for process in (processes[-1], self.chance.choice(processes[:-1])):
            self.join(process, "two")
        self.environment.settle()
        for process in processes * 2:
            self.set_monitor(process)
        self.chatter(3)

    # -- Rules: multicasts ----------------------------------------------------------------------

    @precondition(some(Workload.memberships))
    @busy_rule(count=st.integers(1, 8), more=st.booleans(), size=st.sampled_from((0, 0, 0, 9000)))
    def multicast(self, count: int, more: bool, size: int) -> None:
        """Two processes of a site multicast in a row, mostly alike, so that batches form. Other calls come between."""
        process, group = self.caller()
        neighbours = [p for p in self.world.sites[process.at].processes if p != process]
        neighbour = self.chance.choice(neighbours or [self.environment.start_process(process.at)])
        usual = self.chance.choice(self.kinds)
        for sender in self.chance.choices((process, neighbour), k=count):
            if self.chance.random() < 0.15:
                self.join(sender, self.chance.choice(NAMES))
            to = (group,) if self.chance.random() < 0.8 else self.destinations()
            self.send(sender, to, self.chance.choice((usual, "")), more=more, size=self.chance.choice((0, 0, size)))

    @precondition(some(Workload.memberships))
    @busy_rule(hops=st.integers(1, 3), crashes=st.booleans())
    def relay(self, hops: int, crashes: bool) -> None:
        """A multicast is slow on its way to one member, while a chain of messages that it causes goes there too."""
        first, group = self.draw(self.memberships(), "member and group")
        members, processes = self.world.member_views[first, group].members, self.world.processes()
        last = self.draw(members, "slow member")
        self.environment.hurry()
        self.environment.speeds[first.at, last.at] = 0.05
        self.send(first, self.chance.choice(((group,), (last,))))
        sender = first
        for receiver in (*self.chance.choices(processes, k=hops), last):
            self.send(sender, (receiver,))
            self.flow(2)
            sender = receiver
        if crashes:
            self.crash_one_of([first.at])

    @precondition(some(Workload.memberships))
    @busy_rule(times=st.integers(1, 3), rounds=ROUNDS, member_crashes=st.booleans())
    def call_flush(self, times: int, rounds: int, member_crashes: bool) -> None:
        """A process multicasts and flushes, without waiting for its earlier calls."""
        process, group = self.caller()
        for to in [(group,), self.destinations(), self.destinations()][:times]:
            self.send(process, to)
            self.flush(process)
        if member_crashes and self.memberships():
            self.make(moves.CrashProcess(process=self.draw(self.memberships(), "crashing member")[0]))
        self.flow(rounds)

    # -- Rules: groups --------------------------------------------------------------------------

    @precondition(some(Workload.memberships))
    @busy_rule(name=st.sampled_from(NAMES), credentials=st.sampled_from((SECRET, "wrong")), with_state=st.booleans())
    def join_group(self, name: str, credentials: str, with_state: bool) -> None:
        """A process asks to join a group, which may not exist, or have it already."""
        process = self.draw(self.world.processes(), "process")
        self.make(
            moves.JoinGroup(process=process, name=name, credentials=credentials, create=False, with_state=with_state)
        )

    @precondition(some(Workload.memberships))
    @busy_rule(joiners=st.integers(1, 3), fault=st.sampled_from(("none", "site", "crash", "leave")), rounds=ROUNDS)
    def join_under_load(self, joiners: int, fault: str, rounds: int) -> None:
        """New processes, or members of other groups, join with the state. A fault may strike during the transfer."""
        member, group = self.draw(self.memberships(), "member and group")
        elders = self.world.member_views[member, group].members
        outsiders = [p for p in self.world.processes() if p not in elders]
        for site in self.chance.choices(self.sites(), k=joiners):
            is_new = not outsiders or self.chance.random() < 0.5
            self.join(self.environment.start_process(site) if is_new else outsiders.pop(), self.world.seen.names[group])
        self.under_load(30, until=lambda: self.busy_with(crash_points.JOINER))
        self.send(member, (group,))
        self.under_load(rounds)
        if fault == "site":
            self.crash_one_of([elders[0].at, *self.busy_with(crash_points.DONOR, crash_points.JOINER)])
        elif fault in ("crash", "leave"):
            for p in elders[: self.chance.choice((1, 1, len(elders)))]:
                self.make(
                    moves.CrashProcess(process=p) if fault == "crash" else moves.LeaveGroup(process=p, group=group)
                )

    @precondition(lambda self: len(self.world.groups()) > 1)
    @busy_rule(
        changes=st.lists(st.sampled_from(("configure", "join", "leave", "crash", "kill")), min_size=1, max_size=3)
    )
    def fall_behind(self, changes: list[str]) -> None:
        """A member of one group waits long for the state of another, and its first group changes meanwhile."""
        member, group = self.draw(self.memberships(), "member and group")
        other, names = self.draw(set(self.world.groups()) - {group}, "other group"), self.world.seen.names
        peers = self.world.member_views[member, group].members
        self.environment.hurry()
        self.environment.stall_transfer(member, other)
        self.set_monitor(member)
        self.join(member, names[other])
        self.flow(12, until=lambda: member.at in self.busy_with(crash_points.JOINER))
        for change in changes:
            peer = self.chance.choice(peers)
            self.send(peer, (group,))
            self.flush(peer)
            if change == "configure":
                self.configure(peer, group, "a")
            elif change == "join":
                self.join(self.environment.start_process(peer.at), names[group])
            elif change == "crash":
                self.make(moves.CrashProcess(process=peer))
            else:
                self.make((moves.LeaveGroup if change == "leave" else moves.KillGroup)(process=peer, group=group))
            self.under_load(5)

    @precondition(lambda self: len(self.sites()) > 2)
    @busy_rule(is_early=st.booleans())
    def lose_only_donor(self, is_early: bool) -> None:
        """Two join a group of one, whose site crashes: perhaps before it welcomes them, or when one has the state."""
        donor, *joiners = map(self.environment.start_process, self.chance.sample(self.sites(), 3))
        name, view_of = f"of {donor}", self.world.seen.view_of
        self.environment.hurry()
        self.join(donor, name)
        self.flow(20, until=lambda: view_of[donor])
        for group in list(view_of[donor]):
            self.send(donor, (group,))
        for joiner in joiners:
            self.join(joiner, name)
        self.under_load(
            30, until=lambda: self.busy_with(crash_points.JOINER) if is_early else any(view_of[p] for p in joiners)
        )
        self.crash_one_of([donor.at])

    @precondition(some(Workload.memberships))
    @busy_rule(name=st.sampled_from(NAMES))
    def create_group(self, name: str) -> None:
        """One process creates a group, while another joins it or else creates it."""
        creator, rival = (self.draw(self.world.processes(), what) for what in ("creator", "rival"))
        self.make(moves.CreateGroup(process=creator, name=name, credentials=SECRET))
        self.join(rival, name)

    @precondition(some(Workload.memberships))
    @busy_rule(also=st.sampled_from(("nothing", "it joins", "it crashes", "the caller leaves")))
    def add_member(self, also: str) -> None:
        """A process adds another to a group, perhaps in a race."""
        (process, group), other = self.caller(), self.draw(self.world.processes(), "other")
        self.make(moves.AddMember(process=process, other=other, group=group))
        if also == "it joins":
            self.join(other, self.world.seen.names[group])
        elif also == "it crashes":
            self.make(moves.CrashProcess(process=other))
        elif also == "the caller leaves":
            self.make(moves.LeaveGroup(process=process, group=group))

    @precondition(lambda self: self.memberships() and not self.counts["stale addresses"])
    @busy_rule()
    def revive_failed_process(self) -> None:
        """Two members fail. A process that has joined in between, at a new site if possible, adds the first again."""
        self.counts["stale addresses"] += 1
        member, group = self.draw(self.memberships(), "member and group")
        name, start = self.world.seen.names[group], self.environment.start_process
        first, second = start(member.at), start(member.at)
        self.join(first, name)
        self.join(second, name)
        self.environment.settle()
        self.make(moves.CrashProcess(process=first))
        if self.environment.settle() and self.sites():
            late = start(self.start_node(self.stopped_nodes()[0]) if self.stopped_nodes() else self.sites()[-1])
            self.join(late, name)
            self.send(late, (group,))
            self.environment.settle()
            self.make(moves.CrashProcess(process=second))
            self.environment.settle()
            self.send(late, (group,))
            self.make(moves.AddMember(process=late, other=first, group=group))

    @precondition(some(Workload.memberships))
    @busy_rule(returns=st.booleans())
    def leave_group(self, returns: bool) -> None:
        """A process multicasts and leaves, and may join again at once."""
        process, group = self.caller()
        self.send(process, (group,))
        self.make(moves.LeaveGroup(process=process, group=group))
        if returns:
            self.join(process, self.world.seen.names[group])

    @precondition(some(Workload.memberships))
    @busy_rule(keys=st.lists(st.sampled_from("ab"), min_size=1, max_size=2))
    def configure_group(self, keys: list[str]) -> None:
        """Processes set keys of their groups' configurations, and another member may set the same key."""
        for key, (process, group) in [(key, self.caller()) for key in keys]:
            self.configure(process, group, key)
            members = [p for p, of in self.memberships() if of == group]
            if members and self.chance.random() < 0.5:
                self.configure(self.chance.choice(members), group, key)

    @precondition(lambda self: self.memberships() and not self.counts["kills"])
    @busy_rule(credentials=st.sampled_from((SECRET, "wrong")))
    def kill_group(self, credentials: str) -> None:
        """A process kills a group, as a member or with its credentials."""
        self.counts["kills"] += 1
        process, group = self.draw(self.world.processes(), "process"), self.draw(self.world.seen.names, "group")
        shown = moves.JoinGroup(process=process, name=self.world.seen.names[group], credentials=credentials)
        self.make(moves.KillGroup(process=process, group=group, digest=moves.credentials_digest(shown)))

    @precondition(some(Workload.memberships))
    @busy_rule()
    def monitor(self) -> None:
        """Each process gets another monitor, in the middle of whatever changes."""
        for process in self.world.processes():
            self.set_monitor(process)

    @precondition(lambda self: self.world.notifications.monitors)
    @busy_rule()
    def cancel_monitor(self) -> None:
        """A monitor is cancelled, perhaps while one of its notifications is queued."""
        site, ticket = self.draw(self.world.notifications.monitors, "monitor")
        self.make(moves.CancelMonitor(site=site, ticket=ticket))

    @precondition(some(Workload.memberships))
    @busy_rule(call=st.sampled_from(sorted(WRONG_CALLS)))
    def call_wrongly(self, call: str) -> None:
        """A process makes a call with an invalid argument."""
        process, group = self.caller()
        self.make(moves.CallWrongly(process=process, group=group, call=call))

    # -- Rules: packets and timers --------------------------------------------------------------

    @busy_rule(rounds=st.integers(1, 20))
    def pass_time(self, rounds: int) -> None:
        """Packets arrive, and timers fire."""
        self.under_load(rounds)

    @precondition(lambda self: self.environment.channels())
    @busy_rule(packets=st.integers(1, 12))
    def arrive(self, packets: int) -> None:
        """One channel runs ahead of all others."""
        self.environment.arrive(self.draw(self.environment.channels(), "channel"), packets)

    @precondition(lambda self: self.world.timers and not self.world.pace and not self.world.links)
    @busy_rule()
    def fire(self) -> None:
        """A timer fires early, and again when it is stale."""
        owner, timer = self.draw(self.world.timers, "timer")
        self.make(moves.Fire(owner=owner, timer=timer))

    # -- Rules: failures ------------------------------------------------------------------------

    @precondition(some(Workload.memberships))
    @busy_rule()
    def crash_process(self) -> None:
        """A process crashes, whatever it is waiting for."""
        self.make(moves.CrashProcess(process=self.draw(self.world.processes(), "process")))

    @precondition(some(Workload.memberships))
    @busy_rule(rounds=st.sampled_from((0, 0, 1, 2, 3)))
    def crash_halfway(self, rounds: int) -> None:
        """A member multicasts, and its site crashes when only some sites have the message, or its number."""
        sender, group = self.draw(self.memberships(), "member and group")
        self.send(sender, (group,))
        self.flow(30, until=lambda: not self.world.calls.multicasts_waiting(sender))
        self.chatter(self.load)
        self.flow(rounds)
        self.crash_while_sending([sender.at])

    @precondition(some(Workload.dispensable))
    @busy_rule()
    def crash_site(self) -> None:
        """Any site crashes that has something in flight."""
        self.chatter(3)
        self.crash_while_sending(self.dispensable())

    @precondition(some(Workload.dispensable))
    @busy_rule(effects=st.integers(0, 6))
    def crash_during(self, effects: int) -> None:
        """A site crashes in the middle of its next step."""
        site = self.draw(self.dispensable(), "site")
        self.make(moves.CrashDuring(site=site, effects=effects))
        self.under_load(5, until=lambda: site in self.world.gone)
        self.environment.crash(site)

    @precondition(some(Workload.sites))
    @busy_rule(in_flush=st.booleans(), rounds=st.integers(0, 3))
    def crash_in_view_change(self, in_flush: bool, rounds: int) -> None:
        """A site joins or fails. Then the coordinator crashes during the agreement, or any site during the flush."""
        if len(self.world.sites) < len(NODES):
            self.start_node(self.draw(self.stopped_nodes(), "node"))
        else:
            self.crash_one_of(self.sites())

        def involved() -> list[Address]:
            voting = [who for who, site in self.world.sites.items() if site.accepted_proposal()]
            return self.busy_with(crash_points.FLUSH) if in_flush else voting

        self.under_load(20, until=involved)
        first = involved()
        self.under_load(rounds)
        self.crash_one_of(involved() if in_flush else first)

    @precondition(lambda self: self.memberships() and len(self.sites()) > 2)
    @busy_rule(by_gbcast=st.sampled_from((False, False, True)))
    def crash_ahead(self, by_gbcast: bool) -> None:
        """One site lacks the last packet for the next view or epoch. A member multicasts there already, and crashes."""
        sender, group = self.draw(self.memberships(), "member and group")
        *others, slow = [site for site in self.sites() if site != sender.at]
        laggard, site = self.draw(others, "site behind"), self.world.sites[sender.at]
        self.environment.hurry()
        self.environment.held[slow, laggard] = (Ready, Settled)
        if by_gbcast or not self.stopped_nodes():
            self.configure(sender, group, "a")
        else:
            self.start_node(self.draw(self.stopped_nodes(), "node"))
        self.flow(25, until=lambda: laggard in self.world.situations.sites_behind(site))
        self.send(sender, (group,))
        self.environment.arrive((site.who, laggard), count=20)
        self.crash_one_of([site.who])
        self.flow(15)
        self.environment.held.clear()

    @precondition(lambda self: self.sites() and self.stopped_nodes())
    @busy_rule(name=st.sampled_from(NAMES))
    def start_site(self, name: str) -> None:
        """A node starts or restarts. A process there joins a group without waiting for the site."""
        site = self.start_node(self.draw(self.stopped_nodes(), "node"))
        self.join(self.environment.start_process(site), name)

    @precondition(lambda self: len(self.sites()) > 2 and not self.world.pace)
    @busy_rule()
    def suspect(self) -> None:
        """A site suspects a running one for a while."""
        self.world.counts["wrong suspicion"] += 1
        site = self.draw(self.sites(), "site")
        self.make(moves.Suspect(site=site, suspected=self.draw(set(self.sites()) - {site}, "suspect")))

    @precondition(lambda self: len(self.sites()) > 2 and not self.world.cut)
    @busy_rule(size=st.integers(1, 2), both_ways=st.booleans(), rounds=st.integers(1, 25))
    def partition(self, size: int, both_ways: bool, rounds: int) -> None:
        """Some sites are not heard by the others for a while, and both sides keep working."""
        side = {self.draw(self.sites(), "site") for _ in range(size)}
        self.environment.cut(side, set(self.sites()) - side, both_ways=both_ways)
        self.under_load(rounds)
        self.environment.heal()

    # -- Rules: the drivers of sites ------------------------------------------------------------

    @precondition(some(Workload.sites))
    @busy_rule(voters_min=st.integers(0, 4))
    def restrict(self, voters_min: int) -> None:
        """For a while, leases keep the sites from voting some others out."""
        for site, view in self.environment.views().items():
            excludable = tuple(other for other in view.sites if other != site and self.chance.random() < 0.5)
            self.make(moves.Restrict(site=site, excludable=excludable, spared=excludable[:1], voters_min=voters_min))

    @precondition(some(Workload.sites))
    @busy_rule(learners=st.integers(0, 2))
    def change_nodes(self, learners: int) -> None:
        """An operator changes which nodes vote."""
        site = self.draw(self.sites(), "site")
        view = self.environment.views()[site]
        voters = tuple(self.chance.sample(view.sites, max(1, len(view.sites) - learners)))
        version = view.nodes.version + 1 if view.nodes else 1
        self.make(moves.ChangeNodes(site=site, version=version, sites=view.sites, voters=voters))

    @precondition(lambda self: self.counts["experiments"] < 2)
    @busy_rule(name=st.sampled_from([each.__name__ for each in EXPERIMENTS]))
    def from_rest(self, name: str) -> None:
        """The system settles, for a promise that can be checked only if nothing else is in the way."""
        self.counts["experiments"] += 1
        if self.environment.settle() and self.memberships():
            member, group = self.draw(self.memberships(), "member and group")
            seed = self.chance.getrandbits(32)
            conduct(self.environment, Experiment(name=name, member=member, group=group, seed=seed))

    # -- The end --------------------------------------------------------------------------------

    def teardown(self) -> None:
        """The faults end. Unless the majority is lost, all that was promised must now happen."""
        if self.rules_called:
            self.attempt(self.environment.settle)
