"""Once a raise of a watermark is complete, no site of that view or a later one shows a smaller value.

Nodes raise watermarks, announce them over FIFO channels, install views at different times, crash, and restart the
cluster. A node asks whether a raise is complete whenever anything has changed for it.

Spec: Watermarks (CoveredInv, IsComplete).
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Mapping
from itertools import permutations
from typing import NamedTuple

from attrs import define, field
from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from vsync.protocols.watermarks import ReportComplete, StoreValues, WatermarksMachine
from vsync.types import Address, ListedNode, NodeList, SiteView
from vsync_dev.machines.expecting import expect
from vsync_dev.machines.state_machine import Search

NODES = (1, 2, 3, 4)
OLD = Address.of_site(5)  # a site of a release without watermarks

ONE_NODE = st.sampled_from(NODES)
NAMES = st.sampled_from(("a", "a", "b"))
SOME_NODES = st.sampled_from([(), (), *((node,) for node in NODES), (1, 2), (2, 3), (3, 4)])
ROUNDS = st.sampled_from((0, 1, 2, 3))


class Committed(NamedTuple):
    """A view, its system, and its place among the views of all systems."""

    place: int
    system: str
    view: SiteView


class Announcement(NamedTuple):
    """What a site tells the others. ``values`` is the machine's own table, as in a node."""

    site: Address
    installed: Committed | None
    values: Mapping[str, int]


@define
class Node:
    """A node, and what its machine must know."""

    site: Address
    machine: WatermarksMachine
    values: dict[str, int]
    logs: dict[str, int]
    installed: Committed | None = None
    heard: dict[Address, Announcement] = field(factory=dict)


class WatermarksSearch(Search):
    """Nodes, their disks, and the announcements in flight. Each rule ends with some rounds of gossip."""

    protocols = ("Watermarks",)
    steps = 15
    runs = 100
    runs_in_verify = 50
    long_runs = 400

    def __init__(self) -> None:
        super().__init__()
        self.nodes: dict[int, Node] = {}
        self.disks: dict[int, tuple[dict[str, int], dict[str, int]]] = {node: ({}, {}) for node in NODES}
        self.channels: dict[tuple[int, int], deque[Announcement]] = defaultdict(deque)
        self.slow: tuple[int, ...] = ()  # the nodes at which nothing arrives
        self.views: list[Committed] = []
        self.voters_min = 0
        self.raises: list[tuple[str, int]] = []
        self.complete: set[tuple[int, str, int]] = set()  # the place of the view, the name, the value

    # -- Steps ----------------------------------------------------------------------------------

    def start(self, number: int) -> None:
        """Start a node with what it has stored."""
        before = self.nodes.get(number)
        site = Address.of_site(number, before.site.incarnation + 1 if before else 1)
        node = Node(
            site, WatermarksMachine(Address.of_site(number)), *((before.values, before.logs) if before else ({}, {}))
        )
        self.nodes[number] = node
        expect(site, "the effects of a start", node.machine.started(*map(dict, self.disks[number])), [])
        self.check_tables(node)
        for other in self.nodes.values():
            self.announce(other)

    def offer(self, node: Node, values: Mapping[str, int], written: Mapping[str, int]) -> None:
        """The tables take the greater values, and are stored if that changes them. Earlier tables stay as they are."""
        before, tables = (node.values, node.logs), (node.machine.values, node.machine.logs)
        node.values, node.logs = _greatest(node.values, values), _greatest(node.logs, written)
        effects = node.machine.offered(values, written)
        expect(node.site, "the effects of an offer", effects, [StoreValues()] * ((node.values, node.logs) != before))
        expect(node.site, "the tables that were announced earlier", tables, before)
        self.check_tables(node)
        if effects:
            self.disks[node.site.site] = dict(node.machine.values), dict(node.machine.logs)
            self.announce(node)

    def check_tables(self, node: Node) -> None:
        expect(node.site, "the watermarks", node.machine.values, node.values)
        expect(node.site, "the positions of the logs", node.machine.logs, node.logs)

    def announce(self, node: Node) -> None:
        for number in NODES:
            self.channels[node.site.site, number].append(Announcement(node.site, node.installed, node.machine.values))

    def install(self, node: Node, committed: Committed) -> None:
        node.installed, machine = committed, node.machine
        expect(node.site, "the effects of a view", machine.view_shown(committed.system, node.site, committed.view), [])
        expect(
            node.site, "the site and its view", (machine.who, machine.system, machine.view), (node.site, *committed[1:])
        )
        self.announce(node)

    def receive(self, node: Node, announcement: Announcement) -> None:
        """A node adopts the values of an announcement, and then its view if that is newer."""
        node.heard[announcement.site] = announcement
        self.await_raises(node)
        self.offer(node, announcement.values, {})
        shown = announcement.installed
        if shown and node.site in shown.view.sites and (node.installed is None or node.installed.place < shown.place):
            self.install(node, shown)
        self.await_raises(node)

    def await_raises(self, node: Node) -> None:
        """Ask whether the latest raises are complete at a node, and check the guarantee there."""
        if node.installed is None:
            return
        place, system, view = node.installed
        expect(node.site, "the effects of the same view", node.machine.view_shown(system, node.site, view), [])
        announced = {
            site: (heard.installed.view.id, heard.values)
            for site, heard in node.heard.items()
            if heard.installed and heard.installed.system == system
        }
        for name, value in self.raises[-2:]:
            effects = node.machine.raise_awaited(name, value, announced, [OLD], self.voters_min)
            obstacles = self.obstacles(node, view, announced, name, value)
            if len(obstacles) < 2:
                self.situations.add(f"a raise waits only because {obstacles[0]}" if obstacles else "a complete raise")
            if effects:
                self.complete.add((place, name, value))
            if self.only is None and effects != [ReportComplete()] * (not obstacles):
                what = f"the effects of awaiting {name} = {value}, where {' and '.join(obstacles) or 'all have it'}"
                expect(node.site, what, effects, [ReportComplete()] * (not obstacles))
        for since, name, value in self.complete:
            if since <= place and node.machine.values.get(name, 0) < value:
                self.demand(
                    "CoveredInv", False, f"{name} was raised to {value}, but {node.site} has {node.machine.values}"
                )

    def obstacles(
        self,
        node: Node,
        view: SiteView,
        announced: Mapping[Address, tuple[int, Mapping[str, int]]],
        name: str,
        value: int,
    ) -> list[str]:
        """Why a raise is not complete."""
        found = ["the node lacks the value"] * (node.values.get(name, 0) < value)
        for site in view.sites:
            if site in (node.site, OLD):
                continue
            if site not in announced:
                found.append("a site has announced nothing")
            elif announced[site][0] != view.id:
                found.append(
                    "a site is in an earlier view" if announced[site][0] < view.id else "a site is in a later view"
                )
            elif announced[site][1].get(name, 0) < value:
                found.append("a site lacks the value")
        voters = [site for site in view.sites if site.site != NODES[-1] or view.nodes is None]
        return found + ["the view has too few voters"] * (len(voters) < self.voters_min)

    def commit(self, coordinator: Node, system: str, number: int, sites: list[Address], *, all_vote: bool) -> None:
        """Commit a view, in which the last node may have no vote."""
        listed = [ListedNode(number=n, address="", machine="", role="voter") for n in (*NODES[:-1], OLD.site)]
        nodes = None if all_vote else NodeList(version=1, nodes=tuple(listed))
        self.views.append(Committed(len(self.views), system, SiteView(id=number, sites=tuple(sites), nodes=nodes)))
        self.install(coordinator, self.views[-1])
        self.await_raises(coordinator)

    def up_to_date(self) -> list[Node]:
        """The nodes that have installed the latest view."""
        return [node for node in self.nodes.values() if node.installed == self.views[-1]]

    # -- Rules ----------------------------------------------------------------------------------

    @initialize(founders=st.sampled_from((3, 4, 2, 1)), voters_min=st.sampled_from((0, 2, 3)), has_old=st.booleans())
    def bootstrap(self, founders: int, voters_min: int, has_old: bool) -> None:
        """All nodes start, and the first ones create the cluster."""
        self.voters_min = voters_min
        for number in NODES:
            self.start(number)
        sites = [self.nodes[number].site for number in NODES[:founders]] + [OLD] * has_old
        self.commit(self.nodes[1], "system 0", 1, sites, all_vote=True)
        self.raise_watermark(1, "a", by=1, rounds=1)

    @rule(slow=SOME_NODES, rounds=ROUNDS)
    def hold_up(self, slow: tuple[int, ...], rounds: int) -> None:
        """From now on, announcements arrive at all nodes but the slow ones.  Spec: Watermarks!Hear."""
        self.slow = slow
        self.gossip(rounds)

    def gossip(self, rounds: int) -> None:
        for _ in range(rounds):
            for source, to in permutations(NODES, 2):
                channel = self.channels[source, to]
                while channel and to not in self.slow:
                    self.receive(self.nodes[to], channel.popleft())

    @rule(number=ONE_NODE, name=NAMES, by=st.sampled_from((1, 1, 5, 0, -1)), rounds=ROUNDS)
    def raise_watermark(self, number: int, name: str, by: int, rounds: int) -> None:
        """A node raises a watermark from its own value, which may be outdated.  Spec: Watermarks!Raise."""
        node = self.nodes[number]
        self.raises.append((name, max(node.values.get(name, 0) + by, 0)))
        self.await_raises(node)
        self.offer(node, dict(self.raises[-1:]), {})
        self.await_raises(node)
        self.gossip(rounds)

    @rule(number=ONE_NODE, name=NAMES, by=st.sampled_from((1, 0, -1)), raises=st.booleans(), rounds=ROUNDS)
    def write_log(self, number: int, name: str, by: int, raises: bool, rounds: int) -> None:
        """A node says how far one of its logs goes, and may raise the watermark to that."""
        node = self.nodes[number]
        written = {name: max(node.logs.get(name, 0) + by, 0)}
        self.offer(node, written if raises else {}, written)
        self.gossip(rounds)

    @rule(without=SOME_NODES, all_vote=st.booleans(), rounds=ROUNDS)
    def change_the_view(self, without: tuple[int, ...], all_vote: bool, rounds: int) -> None:
        """A site of the latest view commits one with all nodes but these.  Spec: Watermarks!Commit."""
        _, system, view = self.views[-1]
        for coordinator in [node for node in self.up_to_date() if node.site.site not in without][:1]:
            for number, node in [*self.nodes.items()]:
                if number not in without and node.installed and node.site not in view.sites:
                    self.start(number)  # an excluded site cannot come back
            sites = [node.site for number, node in self.nodes.items() if number not in without]
            self.commit(coordinator, system, view.id + 1, sites + [OLD] * (OLD in view.sites), all_vote=all_vote)
        self.gossip(rounds)

    @rule(number=ONE_NODE, rounds=ROUNDS)
    def restart(self, number: int, rounds: int) -> None:
        """A node restarts, unless it is the last one with the latest view.  Spec: Watermarks!Restart."""
        if self.up_to_date() != [self.nodes[number]]:
            self.start(number)
        self.gossip(rounds)

    @rule(without=SOME_NODES, rounds=ROUNDS)
    def restart_the_cluster(self, without: tuple[int, ...], rounds: int) -> None:
        """All nodes restart. Some begin a new system, with one that had the last view.  Spec: Watermarks!Bootstrap."""
        for first in [node.site.site for node in self.up_to_date() if node.site.site not in without][:1]:
            self.situations.add("the cluster restarts")
            for number in NODES:
                self.start(number)
            sites = [node.site for number, node in self.nodes.items() if number not in without]
            self.commit(self.nodes[first], f"system {len(self.views)}", 1, sites, all_vote=True)
        self.gossip(rounds)


def _greatest(table: dict[str, int], offered: Mapping[str, int]) -> dict[str, int]:
    """The greater value for each name. A table has no entry for 0."""
    merged = {name: max(table.get(name, 0), offered.get(name, 0)) for name in (*table, *offered)}
    return {name: value for name, value in merged.items() if value}
