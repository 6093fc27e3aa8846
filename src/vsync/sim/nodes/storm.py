"""The stormy phase of a world like a node's.

The founders may start at different times. Machines that have crashed, or were excluded, come back by themselves, and
their processes join again. Processes also make several calls at once, send floods of messages, and make mistakes.

Spec: the environment of Flush, SiteViews and Groups.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from vsync.sim import moves
from vsync.sim.agenda import Agenda
from vsync.sim.moves import Move
from vsync.sim.nodes.calls import AGAIN
from vsync.sim.nodes.configuration import NodeConfiguration
from vsync.sim.nodes.faults import AWAY_MS, NodeFaults
from vsync.sim.nodes.wrong_calls import WRONG_CALLS
from vsync.sim.storm import CREDENTIALS, Storm
from vsync.sim.world import Line
from vsync.types import Address, Kind

#: The group that a process of each site joins at the end, and multicasts to.
ROLL = "roll call"


class NodeStorm(Storm):
    """The stormy phase of a run, and the roll call after it."""

    #: The share of the machines that come back when they have failed in the stormy phase.
    RETURNING = 0.8

    def __init__(self, agenda: Agenda, configuration: NodeConfiguration, faults: NodeFaults) -> None:
        super().__init__(agenda, faults)
        self.nodes = configuration
        self.node_faults = faults
        self.fates = faults.fates
        self.tireless: tuple[Address, Address] | None = None  # a member and its group
        self.scrapped: set[int] = set()  # the machines that never come back

    # -- Machines that start --------------------------------------------------------------------

    def found(self) -> None:
        """Start the founders, each at its time, with their processes.

        The system begins to work when more than half of them run. Until they start, the others count as failed.
        """
        sites = tuple(self._next_site(number) for number in range(1, self.nodes.sites + 1))
        starts = sorted(self.chance.randint(0, self.nodes.apart_ms) for _ in sites)
        order = sorted(sites, key=lambda site: (site.site in self.node_faults.frail, self.chance.random()))
        enough = len(sites) // 2 + 1
        for after, site in zip(starts, order, strict=True):
            self.agenda.at(after, partial(self._start_founder, site, sites))
        if self.nodes.apart_ms:
            late = [site.site for site in order[enough:]]
            self.agenda.at(starts[enough - 1], partial(self.fates.fails, late, starts[enough - 1]))

    def _start_founder(self, site: Address, sites: tuple[Address, ...]) -> None:
        if self.agenda.now_ms < self.node_faults.back_ms:
            self.agenda.at(self.node_faults.back_ms, partial(self._start_founder, site, sites))
            return
        self.agenda.make(moves.StartFounder(site=site, sites=sites))
        if site.site not in self.fates.running:
            self.fates.starts(site.site, self.agenda.now_ms)
        for number in range(self.nodes.processes + self.nodes.clients):
            if site == sites[number % len(sites)] and site in self.world.sites:
                self.start_process(site, member=number < self.nodes.processes)

    def start_process(self, site: Address, *, member: bool = True) -> Address:
        """Start a process; a member joins some groups."""
        process = self._next_process(site)
        self.agenda.make(moves.StartProcess(process=process))
        if member:
            self._join_groups(process, self.nodes.memberships)
        return process

    def gone(self, site: Address) -> None:
        """Let a machine come back whose site has crashed or ceased; some that fail in the storm stay away."""
        if self.chance.random() < self.RETURNING or self.agenda.now_ms >= self.nodes.storm_ms:
            away_ms = self.chance.choice(AWAY_MS)
            self.agenda.at(self.agenda.now_ms + away_ms, partial(self._come_back, site.site))

    def _come_back(self, machine: int) -> None:
        if machine in self.scrapped or any(site.site == machine for site in self.world.sites):
            return
        if self.agenda.now_ms < self.node_faults.back_ms:
            self.agenda.at(self.node_faults.back_ms, partial(self._come_back, machine))
            return
        contacts = tuple(sorted(self.world.sites))
        if not contacts:
            self.agenda.at(self.agenda.now_ms + 1000, partial(self._come_back, machine))
            return
        founders = {Address.of_site(number) for number in range(1, self.nodes.sites + 1)}
        contacts = tuple(sorted({*contacts, *(founders - self.world.gone)}))  # also those that have yet to start
        site = self._next_site(machine)
        self.agenda.make(moves.StartSite(site=site, contacts=contacts))
        self.fates.starts(machine, self.agenda.now_ms)
        self._work_again(site)

    def _work_again(self, site: Address) -> None:
        """Start a process when the site is in a view, and does not pause."""
        if site in self.agenda.operational():
            self.start_process(site)
        elif site in self.world.sites:
            self.agenda.at(self.agenda.now_ms + 200, partial(self._work_again, site))

    def _recover(self) -> None:
        """Start a new machine."""
        self._come_back(max(self.incarnations) + 1)

    # -- What happens ---------------------------------------------------------------------------

    def _planned(self) -> dict[Callable[[], None], int]:
        frail = sorted(self.node_faults.frail)
        plan = super()._planned()
        plan[partial(self.node_faults.outage, self.nodes.crashes_in_outages)] = self.nodes.outages
        plan[self.burst] = self.nodes.bursts
        plan[self.flood] = self.nodes.floods
        plan[self.mistake] = self.nodes.wrong_calls
        plan[self._begin_tirelessly] = self.nodes.tireless
        for machine in self.chance.sample(frail, min(len(frail), self.nodes.crash_loops)):
            plan[partial(self.node_faults.crash_again, machine, self.nodes.rounds)] = 1
        return plan

    def burst(self) -> None:
        """Let a process make several calls at once, in a row."""
        process = self.agenda.choose(self.agenda.processes())
        if process is None:
            return
        for _ in range(self.chance.randint(2, 6)):
            if process in self.agenda.processes() and (call := self._any_call(process)):
                self.agenda.make(call)

    def _any_call(self, process: Address) -> Move | None:
        """Some call of a process, about a group of its own or another one."""
        name = f"group {self.chance.randint(1, self.nodes.groups + 1)}"
        group = self.agenda.choose(self._groups_known_at(process.at))
        self.payloads += 1
        if group is None or self.chance.random() < 0.3:
            if self.chance.random() < 0.5:
                return moves.CreateGroup(process=process, name=name, credentials=CREDENTIALS)
            with_state = self.chance.random() < 0.5
            return moves.JoinGroup(process=process, name=name, credentials=CREDENTIALS, with_state=with_state)
        match self.chance.randrange(5):
            case 0:
                return moves.LeaveGroup(process=process, group=group)
            case 1 if other := self.agenda.choose(self.world.processes()):
                return moves.AddMember(process=process, other=other, group=group)
            case 2:
                return moves.ConfigureGroup(process=process, group=group, key="key", value=f"c{self.payloads}")
            case 3:
                self.tickets += 1
                return moves.CallFlush(process=process, ticket=self.tickets)
        kind = self.chance.choice(("cbcast", "abcast", "uniform", "gbcast"))
        return moves.Multicast(process=process, to=(group,), payload=f"m{self.payloads}", kind=kind)

    def _groups_known_at(self, site: Address) -> list[Address]:
        return sorted(self.world.sites[site].groups.directory)

    def flood(self) -> None:
        """Let a member multicast one large message, or many smaller ones, to its group."""
        if membership := self.agenda.choose(self.agenda.memberships()):
            process, group = membership
            messages = self.chance.choice((1, 1, 10, 60))
            size = self.nodes.bytes_max // messages
            kind = self.chance.choice(("cbcast", "abcast"))
            for _ in range(messages):
                self.payloads += 1
                payload = f"m{self.payloads} ".ljust(size, "x")
                self._make_if_there(moves.Multicast(process=process, to=(group,), payload=payload, kind=kind))

    def mistake(self) -> None:
        """Let a process make a wrong call."""
        process = self.agenda.choose(self.agenda.processes())
        if process is not None:
            group = self.agenda.choose(self._groups_known_at(process.at)) or Address(1, 1, 1, Kind.GROUP)
            call = self.chance.choice(sorted(WRONG_CALLS))
            self.agenda.make(moves.CallWrongly(process=process, group=group, call=call))

    def _begin_tirelessly(self) -> None:
        """Let a member configure its group, and again whenever it has seen the last change."""
        self.tireless = self.agenda.choose(self.agenda.memberships())
        self._configure_again()

    def _configure_again(self) -> None:
        if self.tireless is not None and self.tireless in self.agenda.memberships():
            process, group = self.tireless
            self.payloads += 1
            value = f"c{self.payloads}"
            self.agenda.make(moves.ConfigureGroup(process=process, group=group, key=AGAIN, value=value))

    def told(self, line: Line) -> None:
        """React to an event, as a tireless member does."""
        if self.tireless and line.get("key") == AGAIN and line["process"] == str(self.tireless[0]):
            self.agenda.at(self.agenda.now_ms, self._configure_again)

    # -- Afterwards -----------------------------------------------------------------------------

    def work_calmly(self) -> None:
        """Let a member multicast one ABCAST after the other."""
        if self.nodes.calm_abcasts and (membership := self.agenda.choose(self.agenda.memberships())):
            process, group = membership
            for number in range(self.nodes.calm_abcasts):
                self.payloads += 1
                ticks = moves.Multicast(process=process, to=(group,), payload=f"m{self.payloads}", kind="abcast")
                self.agenda.at(self.agenda.now_ms + 10 * number, partial(self._make_if_there, ticks))
            self.agenda.go_on(self.agenda.now_ms + 10 * self.nodes.calm_abcasts)

    def _make_if_there(self, call: moves.Multicast | moves.JoinGroup | moves.CallFlush) -> None:
        """Make a call, unless the process is gone: its site may crash in the middle of the call before."""
        if call.process in self.agenda.processes():
            self.agenda.make(call)

    def call_the_roll(self) -> None:
        """Let everybody make an ordinary call: members multicast, and a new process of each site joins a group."""
        for process, group in self.agenda.memberships():
            self.payloads += 1
            payload = f"m{self.payloads}"
            self._make_if_there(moves.Multicast(process=process, to=(group,), payload=payload, kind="abcast"))
        for site in self.agenda.operational():
            process = self.start_process(site, member=False)
            self._make_if_there(moves.JoinGroup(process=process, name=ROLL, credentials=CREDENTIALS))
            self.tickets += 1
            self._make_if_there(moves.CallFlush(process=process, ticket=self.tickets))
