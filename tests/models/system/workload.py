"""What the rules of the system's model are made of: the choices, the calls, and the load between the rules."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection
from typing import Final, TypeVar

from hypothesis import strategies as st

from models.search.state_machine import Search
from models.system.environment import Environment
from models.system.strategies import one_of
from vsync.sim.environment import crash_points, moves
from vsync.types import Address, Kind

T = TypeVar("T")

SECRET: Final = "secret"  # the credentials of every group
NODES: Final = range(1, 6)
CONGESTING_BYTES: Final = 600  # with small buffers, a message of this size has enough parts to fill a narrow link


class Workload(Search):
    """The base class of ``SystemSearch``, without any rule.

    Hypothesis draws what a counterexample should show, such as who crashes. Details come from ``chance``, whose seed it
    has drawn, because each of its own draws costs as much as a move.
    """

    def begin(self, data: st.DataObject, environment: Environment, kinds: tuple[str, ...], load: int) -> None:
        """Begin a run with these kinds of multicast, of which at most ``load`` follow each rule."""
        self.data, self.kinds, self.load = data, kinds, load
        self.environment, self.world, self.chance = environment, environment.world, environment.chance
        self.is_congested = bool(self.world.link_options)  # its links are full after a few fragments
        self.make, self.flow = environment.make, environment.flow
        self.counts: Counter[object] = Counter()  # numbers payloads and tickets, and limits costly rules

    # -- What there is to choose from -----------------------------------------------------------

    def draw(self, options: Collection[T], what: str) -> T:
        """Let Hypothesis choose among things that exist only at run time."""
        return one_of(self.data, options, what)

    def sites(self) -> list[Address]:
        return self.world.operational()

    def memberships(self) -> list[tuple[Address, Address]]:
        return self.world.memberships()

    def dispensable(self) -> list[Address]:
        """The sites that can crash without taking the majority with them."""
        return [site for site in self.world.sites if self.environment.keeps_majority(without=site)]

    def caller(self) -> tuple[Address, Address]:
        """Draw a process and a group. Mostly it is a member; otherwise the group may even have ended."""
        if self.chance.random() < 0.8:
            return self.draw(self.memberships(), "member and group")
        return self.draw(self.world.processes(), "process"), self.draw(self.world.seen.names, "group")

    def destinations(self) -> tuple[Address, ...]:
        """One group, or any mix of groups and processes."""
        groups = self.world.groups()
        if groups and self.chance.random() < 0.5:
            return (self.chance.choice(groups),)
        addresses = [*self.world.seen.names, *self.world.processes()]
        return tuple(sorted(set(self.chance.choices(addresses, k=self.chance.randint(1, 3)))))

    def next_number(self, of: object) -> int:
        self.counts[of] += 1
        return self.counts[of]

    # -- What rules are made of -----------------------------------------------------------------

    def send(
        self, process: Address, to: tuple[Address, ...], kind: str = "", *, more: bool = False, size: int = 0
    ) -> None:
        if process in self.world.seen.running:
            groups = [each for each in to if each.kind is Kind.GROUP and self.chance.random() < 0.25]
            cached = tuple((group, self.world.look_up(process, group)) for group in groups)
            text = "again" if self.chance.random() < 0.3 else f"m{self.next_number('text')}"
            if self.is_congested:
                size = size or self.chance.choice((0, CONGESTING_BYTES))
            payload, kind = text.ljust(size, "."), kind or self.chance.choice(self.kinds)
            self.make(moves.Multicast(process=process, to=to, payload=payload, kind=kind, cached=cached, more=more))

    def join(self, process: Address, name: str) -> None:
        self.make(moves.JoinGroup(process=process, name=name, credentials=SECRET, with_state=True))

    def configure(self, process: Address, group: Address, key: str) -> None:
        self.make(moves.ConfigureGroup(process=process, group=group, key=key, value=self.chance.choice(("on", "off"))))

    def flush(self, process: Address) -> None:
        self.make(moves.CallFlush(process=process, ticket=self.next_number(process)))

    def chatter(self, calls: int) -> None:
        """Any processes multicast, and now and then flush or reply."""
        for _ in range(calls):
            if processes := self.world.processes():
                process, other = self.chance.choices(processes, k=2)
                self.send(process, self.destinations())
                if self.chance.random() < 0.15:
                    self.flush(process)
                if self.chance.random() < 0.25 and process.at in self.sites():
                    reply = moves.Reply(process=process, other=other, value=f"r{self.next_number('text')}")
                    for _ in range(self.chance.choice((1, 1, 2))):
                        self.make(reply)

    def under_load(self, rounds: int, until: Callable[[], object] = bool) -> None:
        """Some rounds pass, with a multicast in every third."""
        for _ in range(rounds):
            if not until():
                self.chatter(self.chance.random() < 1 / 3)
                self.flow(1, until)

    def meanwhile(self) -> None:
        """After each rule the load goes on, a little time passes, and what has been lost is replaced."""
        self.chatter(self.chance.randint(0, self.load))
        if self.is_congested and self.sites() and self.chance.random() < 0.5:  # few rules fit into such a run
            self.change_view()
            self.under_load(12)
        self.flow(self.chance.choice((0, 1, 2, 4, 8)))
        if self.chance.random() < 0.25:
            self.environment.speeds.clear()
        # Progress is checked in the middle of a run, too, since the next view change would free much that is stuck.
        if self.chance.random() < 0.15:
            self.environment.settle()
        if self.sites() and len(self.world.sites) < 3 and self.chance.random() < 0.5:
            self.start_node(self.chance.choice(self.stopped_nodes()))
        if self.sites() and len(self.world.processes()) < 4:
            self.join(self.environment.start_process(self.chance.choice(self.sites())), "one")

    def stopped_nodes(self) -> list[int]:
        return sorted(set(NODES) - {site.site for site in self.world.sites})

    def start_node(self, node: int) -> Address:
        site = self.environment.next_site(node)
        self.make(moves.StartSite(site=site, contacts=tuple(self.sites())))
        return site

    def change_view(self) -> None:
        """A node starts; or a site crashes, if all run."""
        if stopped := self.stopped_nodes():
            self.start_node(self.chance.choice(stopped))
        else:
            self.crash_one_of(self.sites())

    def crash_one_of(self, sites: Collection[Address]) -> None:
        if victims := set(sites).intersection(self.dispensable()):
            self.environment.crash(self.draw(victims, "crashing site"))

    def crash_while_sending(self, sites: Collection[Address]) -> None:
        """One destination gets what a site has sent. Then the site crashes, and the others may not."""
        if channels := [each for each in self.environment.channels() if each[0] in sites]:
            source, lucky = self.draw(channels, "sender and lucky receiver")
            self.environment.arrive((source, lucky), count=10)
            self.crash_one_of([source])

    def set_monitor(self, process: Address) -> None:
        """A process, or its driver, monitors a group or the sites: all members, or one."""
        site, chance = self.world.sites[process.at], self.chance
        if site.has_directory():
            group = chance.choice([None, *site.all_groups()])
            one = (chance.choice(self.world.processes() if group else self.sites()),) if chance.random() < 0.25 else ()
            owner, of = chance.choice((process, site.who)), (group.address, *one) if group else one
            self.make(moves.Monitor(owner=owner, ticket=self.next_number(site.who), of=of))

    def busy_with(self, *operations: str) -> list[Address]:
        return [who for who, site in self.world.sites.items() if crash_points.is_in_progress(site, operations)]
