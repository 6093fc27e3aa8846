"""Ordeals: faults of several steps, which chance alone seldom puts together.

Each befalls a system that has recovered, with whatever the stormy phase has left in it. Victims and times are drawn.

Spec: the environment of SiteViews, FailureDetector and StateTransfer.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from itertools import permutations

from vsync.protocols.failure_detector import Pace
from vsync.sim import moves
from vsync.sim.network import Channel
from vsync.sim.nodes.faults import AWAY_MS
from vsync.sim.nodes.premises import RECOVERY_MS, VIEW_MS
from vsync.sim.nodes.progress import Progress
from vsync.sim.nodes.storm import NodeStorm
from vsync.types import Address

#: In this time a crashed site is out of the view, if no site or link was ever slow.
PROMPT_MS = 3000


class Ordeals:
    """The ordeals of one run. ``go_on`` lets so many milliseconds pass."""

    def __init__(self, storm: NodeStorm, progress: Progress, go_on: Callable[[int], None]) -> None:
        self.storm, self.progress, self.go_on = storm, progress, go_on
        self.agenda, self.world, self.chance, self.fates = storm.agenda, storm.world, storm.chance, storm.fates

    def undergo(self, name: str) -> None:
        """Carry out one of ``ORDEALS``, after time for a new view, if there are enough sites. No cut outlasts it."""
        while self.agenda.now_ms <= self.storm.node_faults.loops_ms:  # a crash loop can outlast the stormy phase
            self.go_on(VIEW_MS)
        if self.fates.rushed or len(self.world.sites) < (4 if name.startswith("upgrade") else 3):
            return
        if self.fates.troubled or len(self.fates.machines) > self.storm.nodes.sites:
            self.go_on(VIEW_MS)
        self.agenda.counts[name] += 1
        getattr(self, name)(self.chance.sample(sorted(self.world.sites), len(self.world.sites)))
        self.storm.node_faults.end()

    def upgrade(self, sites: list[Address]) -> None:
        """Cut a site off, and restart all other machines in turn: nobody is left who knew that site."""
        left, *others = sites
        self._cut_from_machines(left, others)
        self.fates.fails([left.site], self.agenda.now_ms)
        self._restart_in_turn(others)

    def upgrade_during_a_join(self, sites: list[Address]) -> None:
        """The same befalls a site that asks to join."""
        left, *others = sites
        self._cut_from_machines(Address.of_site(left.site, left.incarnation + 1), others)
        self.agenda.make(moves.CrashSite(site=left))
        self.go_on(max(AWAY_MS))
        self.fates.fails([left.site], self.agenda.now_ms)
        self._restart_in_turn(others)

    def lasting_cut(self, sites: list[Address]) -> None:
        """Two sites do not hear each other, or one does not hear the other, until one of them has gone."""
        one, other = sites[:2]
        self.fates.estranged.update((one.site, other.site))
        self.fates.fails([other.site], self.agenda.now_ms)  # or the first: one of the two has to go
        self._cut([(one, other), (other, one)][: self.chance.randint(1, 2)])
        self._one_goes({one, other}, f"the link from {one} to {other} was cut", RECOVERY_MS + 1000 * len(sites))

    def deafness(self, sites: list[Address]) -> None:
        """A site hears nobody, and all hear it, until it has gone. It misses one site a moment before the others."""
        deaf, *others = sites
        self.fates.fails([deaf.site], self.agenda.now_ms)
        self._cut([(others[0], deaf)])
        self.go_on(self.chance.randint(0, Pace().floor_ms // 2))
        self._cut((other, deaf) for other in others)
        self._one_goes({deaf}, f"{deaf} went deaf", RECOVERY_MS + 1000 * len(sites))

    def crash_after_an_outage(self, sites: list[Address]) -> None:
        """The whole network is away for long. Afterwards a site crashes, and its machine stays away."""
        network = self.storm.nodes
        was_quick = not (self.fates.troubled or network.loss or network.corruption)
        self._outage(sites, (), self.chance.randint(1000, 9000))
        self.go_on(VIEW_MS)
        if sites[0] in self.world.sites:
            self._crash_for_good(sites[0])
            self._one_goes({sites[0]}, f"{sites[0]} crashed", PROMPT_MS if was_quick else RECOVERY_MS)

    def failing_switch(self, sites: list[Address]) -> None:
        """One port of a switch fails a moment before all others. In the outage, all crash but a bare majority."""
        first, *others = sites
        self._cut((first, other) for other in others)
        if self.chance.random() < 0.3:
            self._cut((other, first) for other in others)
        pace, is_lossy = Pace(), self.storm.nodes.loss or self.storm.nodes.corruption
        at_the_last_moment = pace.floor_ms - 3 * pace.period_ms // 2  # its time-out ends just after the outage begins
        self.go_on(self.chance.randint(0, pace.floor_ms // 2) if is_lossy else at_the_last_moment)
        self._outage(sites, others[: len(others) // 2], self.chance.randint(500, self.chance.choice((1000, 5000))))

    def crash_of_a_donor(self, sites: list[Address]) -> None:
        """A process joins a group that has a state of many blocks. The donor's site crashes when some have come."""

        def join(site: Address) -> Address:
            process = self.storm.start_process(site, member=False)
            self.agenda.make(moves.JoinGroup(process=process, name="ordeal", with_state=True))
            return process

        elders = [join(site) for site in sites[1:]]
        self.go_on(3000)
        for process, group in self.agenda.memberships():
            for number in range(self.chance.randint(3, 15) if process in elders else 0):
                self.agenda.make(moves.Multicast(process=process, to=(group,), payload=f"s{number}"))
        joiner = join(sites[0])

        def strike() -> None:
            site = self.world.sites.get(joiner.at)
            for member in site.transfers.members.values() if site else ():
                if member.who == joiner and member.waits and member.blocks and member.donor:
                    self.agenda.watchers.remove(strike)
                    self.agenda.make(moves.Cut(source=member.donor.at, destination=joiner.at))
                    self.agenda.make(moves.CrashSite(site=member.donor.at))
                    return

        self.agenda.watchers.append(strike)
        self.go_on(3000)

    def _cut(self, channels: Iterable[Channel]) -> None:
        for source, destination in channels:
            if (source, destination) not in self.world.cut:
                self.agenda.make(moves.Cut(source=source, destination=destination))

    def _cut_from_machines(self, left: Address, others: list[Address]) -> None:
        ends = [Address.of_site(site.site, site.incarnation + later) for site in others for later in (0, 1)]
        self._cut(channel for end in ends for channel in ((left, end), (end, left)))

    def _restart_in_turn(self, sites: list[Address]) -> None:
        self.go_on(VIEW_MS)
        for site in sites:
            if site in self.world.sites:
                self.agenda.make(moves.CrashSite(site=site))
                self.go_on(VIEW_MS + max(AWAY_MS))

    def _crash_for_good(self, site: Address) -> None:
        self.storm.scrapped.add(site.site)
        self.agenda.make(moves.CrashSite(site=site))

    def _outage(self, sites: list[Address], crashing: Iterable[Address], lasts_ms: int) -> None:
        self._cut(permutations(sites, 2))
        self.fates.holds_up(self.agenda.now_ms)
        for site in crashing:
            self._crash_for_good(site)
        self.go_on(lasts_ms)
        self.storm.node_faults.end()
        self.fates.holds_up(self.agenda.now_ms)

    def _one_goes(self, suspects: Collection[Address], since: str, within_ms: int) -> None:
        """Wait until the view lacks one of these sites."""
        ends_ms = self.agenda.now_ms + within_ms
        while (stay := all(str(site) in self.progress.view[1] for site in suspects)) and self.agenda.now_ms < ends_ms:
            self.go_on(100)
        self.progress.excluded_in_time(f"{within_ms // 1000} s after {since}, nobody is excluded" if stay else "")
