"""Nodes raise watermarks, announce them over FIFO channels, install views at different times, and restart.

A node asks whether the latest raises are complete whenever anything has changed for it.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Mapping
from functools import partial
from itertools import permutations
from typing import NamedTuple

from attrs import define, field
from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from models.protocols.watermarks.guarantees import Guarantees
from models.protocols.watermarks.step_rules import StepRules
from models.search.state_machine import Search
from vsync.protocols.watermarks import ReportComplete, StoreValues, WatermarksMachine
from vsync.types import Address, ListedNode, NodeList, SiteView

NODES = (1, 2, 3, 4)
OLD = Address.of_site(5)  # a site of a release without watermarks
VOTERS = (1, 2, 3)
LISTED = NodeList(version=1, nodes=tuple(ListedNode(number=n, address="", machine="", role="voter") for n in VOTERS))

Nodes = tuple[int, ...]
NAMES = st.sampled_from(("a", "a", "b"))
SOME_NODES = st.sampled_from([(), (), *((node,) for node in NODES), (1, 2), (2, 3), (3, 4)])
ROUNDS = st.integers(0, 3)


class Committed(NamedTuple):
    """A view, its system, and its place among the views of all systems."""

    place: int
    system: str
    view: SiteView


@define
class Node:
    """A node during the life of one site. It announces ``values``, which are on its disk with ``logs``."""

    site: Address
    values: dict[str, int]
    logs: dict[str, int]
    written: dict[str, int]  # how far its logs really go
    machine: WatermarksMachine
    installed: Committed | None = None
    heard: dict[Address, tuple[Committed | None, Mapping[str, int]]] = field(factory=dict)


class WatermarksSearch(Search):
    """Each rule ends with some rounds of gossip."""

    protocols = ("Watermarks",)
    hard_situations = (
        "a raise is complete",
        "a majority restarts the cluster without its last view",
        "a raise waits only because it lacks the value itself",
        "a raise waits only because a site lacks the value",
        "a raise waits only because a site has announced nothing",
        "a raise waits only because a site is in an earlier view",
        "a raise waits only because a site is in a later view",
        "a raise waits only because the view has too few voters",
    )
    steps = 15
    runs = 90
    runs_in_verify = 40
    long_runs = 400

    def __init__(self) -> None:
        super().__init__()
        self.guarantees = Guarantees(self.only)
        self.step_rules: dict[Address, StepRules] = {}
        self.nodes: dict[int, Node] = {}
        self.channels: dict[Nodes, deque[tuple[Address, Committed | None, Mapping[str, int]]]] = defaultdict(deque)
        self.slow: Nodes = ()  # the nodes at which nothing arrives
        self.latest = Committed(0, "", SiteView(id=0, sites=()))
        self.voters_min = 0
        self.raises: list[tuple[str, int]] = []

    # -- Rules ----------------------------------------------------------------------------------

    @initialize(founders=st.sampled_from((3, 4, 2, 1)), voters_min=st.sampled_from((0, 2, 2, 3)), has_old=st.booleans())
    def bootstrap(self, founders: int, voters_min: int, has_old: bool) -> None:
        """All nodes start, and the first ones create the cluster. Without a logged service it may have an old site."""
        self.voters_min = voters_min
        self.attempt(lambda: self.begin_system(NODES[:founders], [OLD] * (has_old and not voters_min)))
        self.raise_watermark(1, "a", by=1, rounds=1)

    @rule(slow=SOME_NODES, rounds=ROUNDS)
    def gossip(self, slow: Nodes, rounds: int) -> None:
        """From now on, announcements arrive at all nodes but the slow ones.  Spec: Watermarks!Hear."""
        self.slow = slow
        for source, to in [*permutations(NODES, 2)] * rounds:
            while self.channels[source, to] and to not in slow and not self.over:
                self.attempt(partial(self.receive, self.nodes[to], *self.channels[source, to].popleft()))

    @rule(number=st.sampled_from(NODES), name=NAMES, by=st.sampled_from((1, 1, 5, 0, -1)), rounds=ROUNDS)
    def raise_watermark(self, number: int, name: str, by: int, rounds: int) -> None:
        """A node raises a watermark from its own value, which may be outdated.  Spec: Watermarks!Raise."""
        node = self.nodes[number]
        self.raises.append((name, max(node.values.get(name, 0) + by, 0)))
        self.history.add("{} raises {} to {}", node.site, *self.raises[-1])
        self.attempt(lambda: self.offer(node, dict(self.raises[-1:]), {}))
        self.gossip(self.slow, rounds)

    @rule(number=st.sampled_from(NODES), name=NAMES, by=st.integers(-1, 2), raises=st.booleans(), rounds=ROUNDS)
    def write_log(self, number: int, name: str, by: int, raises: bool, rounds: int) -> None:
        """A node says how far one of its logs goes, and may raise its watermark too."""
        node = self.nodes[number]
        written = {name: max(node.written.get(name, 0) + by, 0)}
        node.written = node.written | written if by > 0 else node.written
        values = {name: node.values.get(name, 0) + 1} if raises else {}
        self.history.add("{} is offered the values {}, with its log at {}", node.site, values, written)
        self.attempt(lambda: self.offer(node, values, written))
        self.gossip(self.slow, rounds)

    @rule(without=SOME_NODES, rounds=ROUNDS)
    def change_the_view(self, without: Nodes, rounds: int) -> None:
        """A site of the latest view commits one with all nodes but these.  Spec: Watermarks!Commit."""
        if coordinators := self.up_to_date(without):
            self.attempt(lambda: self.continue_system(coordinators[0], [n for n in NODES if n not in without]))
        self.gossip(self.slow, rounds)

    @rule(number=st.sampled_from(NODES), rounds=ROUNDS)
    def restart(self, number: int, rounds: int) -> None:
        """A node restarts, unless it is the last one with the latest view.  Spec: Watermarks!Restart."""
        if self.up_to_date((number,)):
            self.attempt(lambda: self.start(number))
        self.gossip(self.slow, rounds)

    @rule(without=SOME_NODES, rounds=ROUNDS)
    def restart_the_cluster(self, without: Nodes, rounds: int) -> None:
        """All sites end, and all nodes but these begin a new system.  Spec: Watermarks!Bootstrap, Remembered."""
        is_majority = self.voters_min > 0 and 2 * len({*VOTERS} - {*without}) > len(VOTERS)
        if is_majority and not self.up_to_date(without):
            self.situations.add("a majority restarts the cluster without its last view")
        if is_majority or self.up_to_date(without):
            self.attempt(lambda: self.begin_system(tuple(n for n in NODES if n not in without), []))
        self.gossip(self.slow, rounds)

    def at_rest(self) -> None:
        """In a view of all nodes, one more raise must complete."""
        if self.nodes:
            self.change_the_view((), rounds=0)
            self.gossip((), rounds=0)
            self.raise_watermark(1, "a", by=1, rounds=len(NODES))
            for node in self.nodes.values():
                self.guarantees.progress(node.site, *self.raises[-1], is_complete=self.over or self.await_raises(node))

    # -- The steps of a node --------------------------------------------------------------------

    def start(self, number: int, *, restarts: bool = True) -> None:
        """Give a node a new site. If the node restarts for that, it has only what it has stored."""
        before = self.nodes.get(number)
        site = Address.of_site(number, before.site.incarnation + 1 if before else 1)
        values, logs, written = (before.values, before.logs, before.written) if before else ({}, {}, {})
        node = self.nodes[number] = Node(site, values, logs, written, WatermarksMachine(Address.of_site(number)))
        self.history.add("{} starts with the values {}", site, values)
        if before and not restarts:
            node.machine = before.machine
        else:
            node.machine.started(values, logs)
        if self.checks_steps:
            self.step_rules[site] = StepRules(site, node.machine, values, self.situations)
        for each in self.nodes.values():
            self.announce(each)

    def offer(self, node: Node, values: Mapping[str, int], written: Mapping[str, int]) -> None:
        """As a real node does, this one keeps and announces the machine's own tables once they are stored."""
        self.await_raises(node)
        copies = dict(node.values), dict(node.logs)
        effects = node.machine.offered(values, written)
        if self.checks_steps:
            self.step_rules[node.site].offered(values, effects)
            for table, copy in zip((node.values, node.logs), copies, strict=True):
                self.step_rules[node.site].check_kept(table, copy)
        if StoreValues() in effects:
            node.values, node.logs = node.machine.values, node.machine.logs
        self.guarantees.durability(node.site, node.logs, node.written)
        if node.values != copies[0]:
            self.announce(node)
            self.await_raises(node)

    def announce(self, node: Node) -> None:
        for number in NODES:
            self.channels[node.site.site, number].append((node.site, node.installed, node.values))

    def receive(self, node: Node, source: Address, shown: Committed | None, values: Mapping[str, int]) -> None:
        """A node adopts the values of an announcement, and then its view if that is newer."""
        self.history.add("{} hears {} from {} in view {}", node.site, values, source, shown.view.id if shown else 0)
        node.heard[source] = shown, values
        self.offer(node, values, {})
        if shown and node.site in shown.view.sites and (node.installed is None or node.installed.place < shown.place):
            self.install(node, shown)

    def install(self, node: Node, committed: Committed) -> None:
        _, system, view = node.installed = committed
        self.history.add("{} installs view {} of {}, with the voters {}", node.site, view.id, view.sites, view.voters)
        node.machine.view_shown(system, node.site, view)
        self.announce(node)
        self.await_raises(node)

    def await_raises(self, node: Node) -> bool:
        """Ask whether the latest raises are complete at a node, and return that for the last."""
        if node.installed is None:
            return False
        place, system, view = node.installed
        heard = {site: node.heard[site] for site in view.sites if site in node.heard}
        announced = {site: (of.view.id, values) for site, (of, values) in heard.items() if of and of.system == system}
        old, is_complete = {OLD} & {*view.sites}, False
        for raised in self.raises[-2:]:
            node.machine.view_shown(system, node.site, view)
            is_complete = ReportComplete() in node.machine.raise_awaited(*raised, announced, old, self.voters_min)
            if self.checks_steps:
                rules = self.step_rules[node.site]
                rules.raise_awaited(raised, view, announced, old, self.voters_min, is_complete=is_complete)
            if is_complete:
                self.guarantees.complete.setdefault((place, *raised), node.site)
        for each in self.nodes.values() if is_complete else [node]:
            if each.installed:
                self.guarantees.covered(each.site, each.installed.place, each.values)
        return is_complete

    # -- Views ----------------------------------------------------------------------------------

    def up_to_date(self, without: Nodes) -> list[Node]:
        """The nodes, other than these, that have installed the latest view."""
        return [node for number, node in self.nodes.items() if node.installed == self.latest and number not in without]

    def begin_system(self, founders: Nodes, old: list[Address]) -> None:
        """All sites end, and the odd nodes with them. The first founder hears the others, and commits a view."""
        for number in NODES:
            self.start(number, restarts=number % 2 == 1)
        first = self.nodes[founders[0]]
        for number in founders[1:]:
            self.receive(first, self.nodes[number].site, None, self.nodes[number].values)
        self.commit(first, f"system {self.latest.place}", 1, [*(self.nodes[n].site for n in founders), *old])

    def continue_system(self, coordinator: Node, numbers: list[int]) -> None:
        _, system, view = self.latest
        for number in numbers:
            if self.nodes[number].installed and self.nodes[number].site not in view.sites:
                self.start(number, restarts=False)  # an excluded site cannot come back
        self.commit(coordinator, system, view.id + 1, [*(self.nodes[n].site for n in numbers), *{OLD} & {*view.sites}])

    def commit(self, coordinator: Node, system: str, number: int, sites: list[Address]) -> None:
        self.latest = Committed(self.latest.place + 1, system, SiteView(id=number, sites=tuple(sites), nodes=LISTED))
        self.install(coordinator, self.latest)
