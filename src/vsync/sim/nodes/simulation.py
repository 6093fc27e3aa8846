"""A simulation of sites that act as nodes on a network do.

Each site has only its packets, its timers and its failure detector. After the stormy phase, the faults end, and the
system gets time to recover. Then everybody makes an ordinary call. The run ends as soon as all is done, and the
guarantees of progress are judged.

Spec: none.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from functools import partial
from random import Random

from vsync.sim import rest
from vsync.sim.agenda import COUNTED, Agenda
from vsync.sim.moves import Move, acting_site
from vsync.sim.network import Channel
from vsync.sim.nodes.configuration import NodeConfiguration
from vsync.sim.nodes.faults import NodeFaults
from vsync.sim.nodes.ordeals import Ordeals
from vsync.sim.nodes.premises import RECOVERY_MS, Fates
from vsync.sim.nodes.progress import Progress, Verdict
from vsync.sim.nodes.storm import NodeStorm
from vsync.sim.simulation import Outcome, Simulation
from vsync.sim.world import Line, News, World
from vsync.types import Address, Kind

#: By how much the clocks of two sites may differ.
CLOCK_MS_MAX = 10**9


class NodeAgenda(Agenda):
    """An agenda for sites that have their own clocks and distances; ``progress`` watches all moves."""

    def __init__(
        self, world: World, configuration: NodeConfiguration, chance: Random, counts: Counter[str], progress: Progress
    ) -> None:
        super().__init__(world, configuration, chance, counts)
        self.distance_ms_max = configuration.distance_ms_max
        self.block_ms_max = configuration.block_ms_max
        self.clocks: dict[Address, int] = {}  # by how much the clock of each site is ahead
        self.distances: dict[tuple[int, int], int] = {}
        self.progress = progress

    def make(self, move: Move) -> None:
        """Make a move, and schedule its consequences."""
        before = self.progress.before(move, self.now_ms)
        self.counts[COUNTED[type(move)]] += 1
        self._schedule(self._made(move))
        self.progress.after(move, before)

    def _made(self, move: Move) -> list[News]:
        """Have the world make a move now, which is another time by the clock of the site that acts."""
        site = acting_site(move) or getattr(move, "site", None)
        if site is None:
            return self.world.make(move, at_ms=self.now_ms)
        if site not in self.clocks:
            self.clocks[site] = self.chance.randint(0, CLOCK_MS_MAX)
        return self.world.make(move, at_ms=self.now_ms, clock_ms=self.now_ms + self.clocks[site])

    def _block_ms(self) -> int:
        return self.chance.randint(1, self.block_ms_max)

    def _latency_ms(self, channel: Channel) -> int:
        latency_ms = Agenda._latency_ms(self, channel)
        if not self.distance_ms_max:
            return latency_ms
        one, other = channel[0].site, channel[1].site
        pair = (one, other) if one < other else (other, one)
        if pair not in self.distances:
            self.distances[pair] = self.chance.randint(0, self.distance_ms_max)
        return latency_ms + self.distances[pair]


class NodeSimulation(Simulation):
    """One seeded run.  Arguments: as for ``Simulation``."""

    STEP_MS = 100
    #: How long a system without a majority is watched.
    WITHOUT_MAJORITY_MS = 3000
    #: How long only heartbeats are under way before that counts as the end.
    IDLE_MS = 3000
    #: How long nothing happens before the sites are measured.
    QUIET_MS = 300
    QUIET_TIMES_MAX = 10

    def __init__(
        self,
        configuration: NodeConfiguration,
        seed: int,
        *,
        recording: bool = True,
        on_line: Callable[[Line], None] | None = None,
    ) -> None:
        def observed(line: Line) -> None:
            if on_line is not None:
                on_line(line)
            if "event" in line:
                self._observe(line)

        super().__init__(configuration, seed, recording=recording, on_line=observed)
        chance = Random(seed)
        self.fates = Fates(range(1, configuration.sites + 1))
        self.progress = Progress(self.world, self.fates)
        self.agenda = NodeAgenda(self.world, configuration, chance, self.counts, self.progress)
        self.faults = self.node_faults = NodeFaults(self.agenda, configuration, self.fates)
        self.storm: NodeStorm = NodeStorm(self.agenda, configuration, self.node_faults)
        self.verdicts: tuple[Verdict, ...] = ()

    def run(self) -> Outcome:
        """Make the run, and return how it ended."""
        self.storm.found()
        self.storm.plan()
        while self.agenda.now_ms < self.configuration.storm_ms:
            self.go_on()
        return self.finish()

    def go_on(self, ms: int = STEP_MS) -> None:
        """Let so much time pass."""
        self.agenda.go_on(self.agenda.now_ms + ms)
        self.storm.leave_behind()

    def finish(self) -> Outcome:
        """End the faults, let the system recover, call the roll, and judge the progress; return how the run ended."""
        ended_ms = self.agenda.now_ms
        self.faults.end()
        while self.agenda.now_ms < self.node_faults.back_ms:  # some machines start only after an outage
            self.go_on()
        unfinished = self._recovered()
        self.storm.tireless = None
        undergo = Ordeals(self.storm, self.progress, self.go_on).undergo
        steps: list[Callable[[], None]] = [partial(undergo, "upgrade")] * self.storm.nodes.upgrades
        steps += [self.storm.work_calmly, self.storm.call_the_roll]
        if ordeal := self.storm.nodes.ordeal:
            steps += [partial(undergo, ordeal), self.storm.call_the_roll]
        for further in steps:
            if not unfinished:
                further()
                ended_ms, unfinished = max(ended_ms, self.fates.changed_ms), self._recovered()
            if not unfinished:
                self._quieten()
                self.progress.measure()
        self.verdicts = self.progress.verdicts(unfinished, self.agenda.now_ms - ended_ms)
        self.counts.update({f"crash amid {what}": times for what, times in self.world.struck.items()})
        blocked = bool(unfinished) and not self.fates.majority_goes_on
        return Outcome(
            blocked=blocked,
            settled=not unfinished,
            unsettled="" if blocked else "; ".join(unfinished.values()),
            counts=dict(sorted(self.counts.items())),
            virtual_ms=self.agenda.now_ms,
        )

    def _recovered(self) -> dict[str, str]:
        """Let the system recover until all is done; returns what is unfinished when the time for it is over.

        That is sooner if nothing but heartbeats is under way for some time, and all failure detectors are right. It is
        later if the state of a group is still coming.
        """
        given_ms = RECOVERY_MS if self.fates.majority_goes_on else self.WITHOUT_MAJORITY_MS
        busy_ms = self.agenda.now_ms
        ends_ms = busy_ms + given_ms
        come = self._blocks()
        while (unfinished := self.progress.unfinished()) and self.agenda.now_ms < ends_ms:
            if (now_come := self._blocks()) != come:
                come, ends_ms = now_come, self.agenda.now_ms + given_ms
            if self.world.bulk or not rest.only_heartbeats(self.world):
                busy_ms = max(busy_ms, self.agenda.now_ms)
            elif self.agenda.now_ms - busy_ms >= self.IDLE_MS:
                break
            self.go_on()
        return unfinished

    def _quieten(self) -> None:
        """Give the sites time to learn that all multicasts are stable."""
        for _ in range(self.QUIET_TIMES_MAX):
            self.go_on(self.QUIET_MS)
            if not any(site.multicasts.received for site in self.world.sites.values()):
                return

    def _blocks(self) -> int:
        """How many blocks of states have come to those who wait for them."""
        return sum(
            len(member.blocks) for site in self.world.sites.values() for member in site.transfers.members.values()
        )

    def _observe(self, line: Line) -> None:
        self.progress.observe(line)
        self.storm.told(line)
        if line["event"] == "crash" and (site := Address.parse(line["process"])).kind is Kind.SITE:
            if site in self.world.ceased:
                self.fates.excluded(site.site, self.agenda.now_ms)
            else:
                self.fates.fails([site.site], self.agenda.now_ms)
            self.storm.gone(site)
