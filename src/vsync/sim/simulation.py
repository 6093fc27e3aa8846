"""A simulation: one run of a system in a random environment and in virtual time.

In the *stormy phase*, processes multicast, join and leave, and all kinds of faults happen (`vsync.sim.faults`). In the
*calm phase*, cuts are healed, crashed sites are suspected and working sites are trusted, until the system has settled.
With links, datagrams are lost in both phases.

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

from vsync.compat import keep_old_names
from vsync.sim import moves, rest
from vsync.sim.agenda import Agenda
from vsync.sim.configuration import Configuration
from vsync.sim.fault_phase import Storm
from vsync.sim.faults import Faults
from vsync.sim.initial_world import world_of
from vsync.sim.world import Line
from vsync.types import Address


@frozen(kw_only=True)
class Outcome:
    """The end of a run.

    ``settled``: the surviving sites are in one view, and everything is delivered.
    ``blocked``: the majority of the last view is lost, so the system must wait.
    ``unsettled``: the reason, if it is neither settled nor blocked.
    ``counts``: the numbers of moves and events by name.
    """

    blocked: bool
    settled: bool
    unsettled: str
    counts: dict[str, int]
    virtual_ms: int


class Simulation:
    """One seeded run.

    Arguments: the configuration; the seed; ``recording`` and ``on_line`` as for ``World``.
    """

    #: The interval of failure detection, and the greatest length of the calm phase.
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
        self.storm = Storm(self.agenda, self.faults)
        self.detections: set[tuple[Address, Address]] = set()  # scheduled changes of suspicions

    def run(self) -> Outcome:
        """Make the run, and return how it ended."""
        self.storm.found()
        self.storm.plan()
        storm_ends = self.configuration.storm_ms
        ends = storm_ends + (self.CALM_MS_MAX_WITH_LINKS if self.configuration.links else self.CALM_MS_MAX)
        while self.agenda.now_ms < ends:
            calm = self.agenda.now_ms >= storm_ends
            if calm:
                self.faults.end()
            if self.configuration.detector:
                if calm and rest.all_detected(self.world):
                    break
            else:
                self._detect(calm)
                if calm and self._at_rest():
                    break
            self.agenda.go_on(until_ms=self.agenda.now_ms + self.DETECT_MS)
            self.storm.leave_behind()
        return self._outcome()

    def _detect(self, calm: bool) -> None:
        """Let sites suspect crashed sites after a short time, and in the calm phase trust working ones."""
        world = self.world
        is_all_heard = not world.paused and not world.cut
        for site in self.agenda.operational():
            state = world.sites[site].views
            if is_all_heard and not state.wanted and all(map(world.sites.__contains__, state.current.sites)):
                continue
            suspects = state.suspects
            for other in state.current.sites:
                works, suspected = self._heard(site, other), other in suspects
                if works == suspected and (calm or not works) and (site, other) not in self.detections:
                    self.detections.add((site, other))
                    after = self.agenda.chance.randint(1, 2 * self.DETECT_MS)
                    self.agenda.at(self.agenda.now_ms + after, partial(self._detected, site, other))

    def _detected(self, site: Address, other: Address) -> None:
        self.detections.discard((site, other))
        if site not in self.agenda.operational():
            return
        if self._heard(site, other):
            self.faults.trust(site, other)
        else:
            self.agenda.make(moves.Suspect(site=site, suspected=other))

    def _heard(self, site: Address, other: Address) -> bool:
        """Whether another site works, is not paused, and is not cut off from this one."""
        return other in self.world.sites and other not in self.world.paused and (other, site) not in self.world.cut

    def _at_rest(self) -> bool:
        """Whether nothing is under way, and either no events are left or the majority is lost."""
        waits = rest.blocked(self.world) or self.agenda.is_done
        return waits and not self.world.network.arriving() and not rest.under_way_over_links(self.world)

    def _outcome(self) -> Outcome:
        self.counts.update({f"crash amid {what}": times for what, times in self.world.struck.items()})
        reason = rest.unsettled(self.world)
        blocked = bool(reason) and rest.blocked(self.world)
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
            elif "action" in line:
                self.counts["action " + line["action"]] += 1
            if on_line is not None:
                on_line(line)

        return counted


keep_old_names(__name__)
