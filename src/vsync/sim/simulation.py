"""A simulation: one run of a system in a random environment and in virtual time.

In the *fault phase*, processes multicast, join and leave, and all kinds of faults happen (`vsync.sim.seeded.faults`).
In the *calm phase*, cuts are healed, crashed sites are suspected and running sites are trusted, until the system has
settled. With links, datagrams are lost in both phases.

A slow run is not a stuck one. So the calm phase is given up only after a long time without a service event, and a
network that loses too much for the system to settle in that time gets better.

One random generator, seeded with the run's seed, chooses the moves. The world itself is deterministic, so the moves in
the trace are enough to replay the run.

Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from functools import partial
from random import Random

import attrs
from attrs import frozen

from vsync.sim import quiescence
from vsync.sim.configuration import Configuration
from vsync.sim.environment import moves
from vsync.sim.initial_world import world_of
from vsync.sim.seeded.agenda import Agenda
from vsync.sim.seeded.fault_phase import FaultPhase
from vsync.sim.seeded.faults import Faults
from vsync.sim.world import Line
from vsync.types import Address

#: The calm phase is at most this many times as long as it waits for an event, because a bug may make events for ever.
_WAITS_MAX = 100

#: The percentages of lost and corrupted datagrams with which the protocols have to settle in time.
_TOLERABLE_LOSS = 20
_TOLERABLE_CORRUPTION = 5


@frozen(kw_only=True)
class Outcome:
    """How a run ended.

    Attributes:
        blocked: Whether the majority of the last view is lost, so that the remaining sites must wait.
        settled: Whether the surviving sites are in one view, and everything is delivered.
        unsettled: The reason if the run is neither settled nor blocked, which is a liveness failure; else empty.
        counts: The numbers of moves, events and actions by name, such as ``"event deliver"``.
        virtual_ms: The length of the run in virtual time.
    """

    blocked: bool
    settled: bool
    unsettled: str
    counts: dict[str, int]
    virtual_ms: int


class Simulation:
    """One seeded run of the protocols. In one version of vsync, the same arguments give the same run.

    Args:
        configuration: The size of the system, its requests and its faults.
        seed: The seed of the random generator.
        recording: Whether the trace includes moves and protocol actions, besides service events.
        on_line: Called with each line of the trace, as a JSON object.
    """

    #: The interval of failure detection, and how long the calm phase waits for the next service event.
    DETECT_MS = 100
    CALM_MS_MAX = 20_000
    CALM_MS_MAX_WITH_LINKS = 300_000

    def __init__(
        self,
        configuration: Configuration,
        seed: int,
        *,
        recording: bool = True,
        on_line: Callable[[Line], None] | None = None,
    ) -> None:
        self.configuration = configuration
        self.counts: Counter[str] = Counter()
        self.world = world_of(attrs.asdict(configuration), recording=recording, on_line=self._count(on_line))
        self.agenda = Agenda(self.world, configuration, Random(seed), self.counts)
        self.faults = Faults(self.agenda)
        self.fault_phase = FaultPhase(self.agenda, self.faults)
        self.detections: set[tuple[Address, Address]] = set()  # scheduled changes of suspicions
        self._waits_since_ms = configuration.storm_ms

    def run(self) -> Outcome:
        """Run the fault phase, and then the calm phase until the system has settled.

        Returns:
            How the run ended.

        Raises:
            AssertionError: If an assertion of a protocol fails, or there are two primary components.
        """
        self.fault_phase.bootstrap()
        self.fault_phase.plan()
        faults_end_ms = self.configuration.storm_ms
        while self._has_time_left():
            calm = self.agenda.now_ms >= faults_end_ms
            if calm:
                self.faults.end()
            if self.configuration.detector:
                if calm and quiescence.is_quiescent_with_detectors(self.world):
                    break
            else:
                self._detect(calm)
                if calm and self._is_quiescent():
                    break
            self.agenda.run_until(until_ms=self.agenda.now_ms + self.DETECT_MS)
            self.fault_phase.finish_migrations()
        return self._outcome()

    def _has_time_left(self) -> bool:
        """Return whether the run may continue. Improves a network that has been too lossy for too long."""
        agenda, network = self.agenda, self.agenda.configuration
        wait_ms = self.CALM_MS_MAX_WITH_LINKS if network.links else self.CALM_MS_MAX
        calm_ms = agenda.now_ms - network.storm_ms
        if calm_ms >= wait_ms and (network.loss > _TOLERABLE_LOSS or network.corruption > _TOLERABLE_CORRUPTION):
            loss, corruption = min(network.loss, _TOLERABLE_LOSS), min(network.corruption, _TOLERABLE_CORRUPTION)
            agenda.configuration = attrs.evolve(network, loss=loss, corruption=corruption)
            self._waits_since_ms = agenda.now_ms
        return agenda.now_ms - self._waits_since_ms < wait_ms and calm_ms < _WAITS_MAX * wait_ms

    def _detect(self, calm: bool) -> None:
        """Let sites suspect crashed sites after a short time, and in the calm phase trust running ones."""
        world = self.world
        all_reachable = not world.paused and not world.cut
        for site in self.agenda.operational():
            view, suspects = world.sites[site].agreed_view(), world.sites[site].suspects()
            assert view is not None
            if all_reachable and not suspects and all(map(world.sites.__contains__, view.sites)):
                continue
            for other in view.sites:
                works, suspected = self._is_reachable(site, other), other in suspects
                if works == suspected and (calm or not works) and (site, other) not in self.detections:
                    self.detections.add((site, other))
                    after = self.agenda.chance.randint(1, 2 * self.DETECT_MS)
                    self.agenda.at(self.agenda.now_ms + after, partial(self._detected, site, other))

    def _detected(self, site: Address, other: Address) -> None:
        self.detections.discard((site, other))
        if site not in self.agenda.operational():
            return
        if self._is_reachable(site, other):
            self.faults.trust(site, other)
        else:
            self.agenda.make(moves.Suspect(site=site, suspected=other))

    def _is_reachable(self, site: Address, other: Address) -> bool:
        """Return whether another site is running, is not paused, and is not partitioned from this one."""
        return other in self.world.sites and other not in self.world.paused and (other, site) not in self.world.cut

    def _is_quiescent(self) -> bool:
        """Return whether nothing is in flight, and either no events are left or the majority is lost."""
        waits = quiescence.blocked(self.world) or self.agenda.is_done
        return waits and not self.world.network.arriving() and not quiescence.links_are_busy(self.world)

    def _outcome(self) -> Outcome:
        self.counts.update({f"crash amid {what}": times for what, times in self.world.interrupted.items()})
        reason = quiescence.unsettled(self.world)
        blocked = bool(reason) and quiescence.blocked(self.world)
        return Outcome(
            blocked=blocked,
            settled=not reason,
            unsettled="" if blocked else reason,
            counts=dict(sorted(self.counts.items())),
            virtual_ms=self.agenda.now_ms,
        )

    def _count(self, on_line: Callable[[Line], None] | None) -> Callable[[Line], None]:
        def counted(line: Line) -> None:
            if "event" in line:
                self.counts["event " + line["event"]] += 1
                self._waits_since_ms = max(self._waits_since_ms, self.agenda.now_ms)
            elif "action" in line:
                self.counts["action " + line["action"]] += 1
            if on_line is not None:
                on_line(line)

        return counted
