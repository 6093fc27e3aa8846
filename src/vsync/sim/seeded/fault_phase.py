"""The fault phase of a simulation: requests of processes and faults, at random times.

Processes multicast to groups and lists, call ``flush``, join, leave, and move to other sites. Crashed sites come back
as new incarnations. The faults are in `vsync.sim.seeded.faults`.

Spec: the environment of Flush, SiteViews and Groups.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial

from vsync.sim.environment import moves
from vsync.sim.environment.crash_points import DONOR, FLUSH, JOINER
from vsync.sim.seeded.agenda import Agenda
from vsync.sim.seeded.faults import Faults
from vsync.types import Address, Kind

#: The credentials of all groups in the simulation.
CREDENTIALS = "member"

#: The share of the occasions to multicast on which a process may make several multicasts in a row.
BURST_SHARE = 0.3

#: The share of the runs whose bursts mix the kinds of multicast. A site batches only those of one kind.
MIXED_SHARE = 0.3


class FaultPhase:
    """Schedules the requests of the processes, and the ``faults``, on the agenda of a run."""

    def __init__(self, agenda: Agenda, faults: Faults) -> None:
        self.agenda = agenda
        self.faults = faults
        self.world = agenda.world
        self.configuration = agenda.configuration
        self.chance = agenda.chance
        self.incarnations: Counter[int] = Counter()
        self.numbers: Counter[Address] = Counter()
        self.tickets = 0
        self.payloads = 0
        self.migrations: dict[
            tuple[Address, Address], Address
        ] = {}  # by new process and group: the old one, which leaves

    def bootstrap(self) -> None:
        """Start the sites and processes, and create the groups."""
        sites = tuple(self._next_site(number) for number in range(1, self.configuration.sites + 1))
        self.agenda.make(moves.Bootstrap(sites=sites))
        for number in range(self.configuration.processes + self.configuration.clients):
            process = self._next_process(sites[number % len(sites)])
            self.agenda.make(moves.StartProcess(process=process))
            if number < self.configuration.processes:
                self._join_groups(process, self.configuration.memberships)

    def _join_groups(self, process: Address, how_many: int) -> None:
        """Let a process join some of the groups, or create those that do not exist."""
        names = [f"group {number}" for number in range(1, self.configuration.groups + 1)]
        for name in sorted(self.chance.sample(names, min(how_many, len(names)))):
            if process in self.agenda.processes():  # it may have crashed in between
                self._make_join(process, name, CREDENTIALS)

    def _make_join(self, process: Address, name: str, credentials: str) -> None:
        with_state = self.chance.randrange(100) < self.configuration.with_state
        self.agenda.make(moves.JoinGroup(process=process, name=name, credentials=credentials, with_state=with_state))

    def plan(self) -> None:
        """Schedule all requests and faults of the phase at random times."""
        events: list[Callable[[], None]] = [partial(self._multicast, burst) for burst in self._bursts()]
        events += [what for what, times in self._planned().items() for _ in range(times)]
        for event in events:
            self.agenda.at(self.chance.randint(1, self.configuration.storm_ms), event)

    def _bursts(self) -> Iterator[list[str]]:
        """Split the multicasts of the run into bursts, and yield the kinds of the multicasts in each."""
        given = self.configuration
        counts = {
            "cbcast": given.multicasts,
            "abcast": given.abcasts,
            "uniform": given.uniform,
            "gbcast": given.gbcasts,
        }
        kinds = [kind for kind, count in counts.items() for _ in range(count)]
        if self.chance.random() < MIXED_SHARE:
            self.chance.shuffle(kinds)
        start = 0
        while start < len(kinds):
            size = self.chance.randint(1, given.burst_max) if self.chance.random() < BURST_SHARE else 1
            yield kinds[start : start + size]
            start += size

    def _planned(self) -> dict[Callable[[], None], int]:
        """Return how often each other request and each fault happens."""
        return {
            self._configure: self.configuration.configurations,
            self._flush: self.configuration.flushes,
            self.faults.crash_process: self.configuration.process_crashes,
            self.faults.crash_site: self.configuration.site_crashes,
            self.faults.suspect_wrongly: self.configuration.wrong_suspicions,
            self._join: self.configuration.joins,
            self._add: self.configuration.additions,
            self._leave: self.configuration.leaves,
            self._kill: self.configuration.kills,
            self._recover: self.configuration.recoveries,
            self.faults.delay: self.configuration.delays,
            self._migrate: self.configuration.migrations,
            self.faults.cut: self.configuration.cuts,
            self.faults.isolate: self.configuration.isolations,
            self.faults.clog: self.configuration.clogs,
            self.faults.pause: self.configuration.pauses,
            self.faults.overload: self.configuration.overloads,
            partial(self.faults.crash_during, FLUSH): self.configuration.flush_crashes,
            partial(self.faults.crash_during, DONOR, JOINER): self.configuration.transfer_crashes,
        }

    def _multicast(self, kinds: list[str]) -> None:
        """Let a process make multicasts in a row, as on a node: all but the last one announce ``more``."""
        process = self.agenda.choose(self.agenda.processes())
        if process is None:
            return
        to = self._destinations(process)
        for number, kind in enumerate(kinds, start=1):
            if number > 1 and process not in self.world.processes():
                return  # it has crashed in the middle of the burst
            if number > 1 and self.chance.random() < 0.2:
                to = self._destinations(process)
            cached = tuple((g, self.world.look_up(process, g)) for g in to if g.kind is Kind.GROUP)
            self.payloads += 1
            payload, more = f"m{self.payloads}", number < len(kinds)
            self.agenda.make(
                moves.Multicast(process=process, to=to, payload=payload, kind=kind, cached=cached, more=more)
            )

    def _destinations(self, process: Address) -> tuple[Address, ...]:
        """Choose destinations: usually a group of the process, sometimes another group, or a mixed list."""
        own = [group for member, group in self.world.memberships() if member == process]
        groups = self.world.groups()
        if own and self.chance.random() < 0.6:
            return (self.chance.choice(own),)
        if groups and self.chance.random() < 0.5:
            return (self.chance.choice(groups),)
        some = self.chance.sample(groups, min(len(groups), self.chance.randint(0, 2)))
        others = self.world.processes()
        return (*sorted(some), *sorted(self.chance.sample(others, min(len(others), self.chance.randint(1, 2)))))

    def _configure(self) -> None:
        if membership := self.agenda.choose(self.agenda.memberships()):
            process, group = membership
            self.payloads += 1
            value = f"c{self.payloads}"
            self.agenda.make(moves.ConfigureGroup(process=process, group=group, key="key", value=value))

    def _flush(self) -> None:
        if process := self.agenda.choose(self.agenda.processes()):
            self.tickets += 1
            self.agenda.make(moves.CallFlush(process=process, ticket=self.tickets))

    def _add(self) -> None:
        """Let a member add another process, which may be a member already, or be joining."""
        other = self.agenda.choose(self.world.processes())
        if other is not None and (membership := self.agenda.choose(self.agenda.memberships())):
            self.agenda.make(moves.AddMember(process=membership[0], other=other, group=membership[1]))

    def _leave(self) -> None:
        if membership := self.agenda.choose(self.agenda.memberships()):
            self.agenda.make(moves.LeaveGroup(process=membership[0], group=membership[1]))

    def _kill(self) -> None:
        if membership := self.agenda.choose(self.agenda.memberships()):
            self.agenda.make(moves.KillGroup(process=membership[0], group=membership[1]))

    def _join(self) -> None:
        """Let a new or running process join a group, sometimes with wrong credentials."""
        process = self.agenda.choose(self.agenda.processes())
        if process is None or self.chance.random() < 0.5:
            site = self.agenda.choose(self.agenda.operational())
            if site is None:
                return
            process = self._next_process(site)
            self.agenda.make(moves.StartProcess(process=process))
        name = f"group {self.chance.randint(1, self.configuration.groups)}"
        credentials = CREDENTIALS if self.chance.random() < 0.9 else "none"
        self._make_join(process, name, credentials)

    def _migrate(self) -> None:
        """Move a member to another site: a new process joins there with the state, then the old one leaves."""
        sharing = [key for key in self.world.memberships() if key in self.world.states]
        if (moving := self.agenda.choose(sharing)) is None:
            return
        site = self.agenda.choose([site for site in self.agenda.operational() if site != moving[0].at])
        groups = self.world.sites[site].all_groups() if site else []
        if site is None or (group := next((each for each in groups if each.address == moving[1]), None)) is None:
            return
        process = self._next_process(site)
        self.agenda.make(moves.StartProcess(process=process))
        joins = moves.JoinGroup(
            process=process, name=group.name, credentials=CREDENTIALS, create=False, with_state=True
        )
        self.agenda.make(joins)
        self.migrations[process, group.address] = moving[0]

    def finish_migrations(self) -> None:
        """Let each migrating member leave once its successor has joined."""
        for (process, group), old in list(self.migrations.items()):
            if (process, group) in self.world.member_views and old.at not in self.world.paused:
                del self.migrations[process, group]
                if (old, group) in self.world.member_views:
                    self.agenda.make(moves.LeaveGroup(process=old, group=group))

    def _recover(self) -> None:
        """Restart a crashed site, or a new site if none has crashed."""
        down = sorted(number for number in self.incarnations if all(site.site != number for site in self.world.sites))
        number = self.agenda.choose(down) or max(self.incarnations) + 1
        contacts = tuple(self.world.operational())
        if contacts:
            site = self._next_site(number)
            self.agenda.make(moves.StartSite(site=site, contacts=contacts))
            self.agenda.at(self.agenda.now_ms + self.chance.randint(200, 600), partial(self._start_at, site))

    def _start_at(self, site: Address) -> None:
        if site in self.agenda.operational():
            process = self._next_process(site)
            self.agenda.make(moves.StartProcess(process=process))
            self._join_groups(process, self.configuration.memberships)

    # -- New addresses --------------------------------------------------------------------------

    def _next_site(self, number: int) -> Address:
        self.incarnations[number] += 1
        return Address.of_site(number, self.incarnations[number])

    def _next_process(self, site: Address) -> Address:
        self.numbers[site] += 1
        return site.process(self.numbers[site])
