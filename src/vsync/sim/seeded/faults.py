"""The faults of the fault phase: one method for each kind, which chooses its victims at random.

Processes and sites crash; sites also crash in the middle of a step, a flush or a state transfer. Running sites are
suspected, paused or slow. Packets are delayed, channels are slow or cut, and sites are isolated or partitioned.
``end`` ends the faults that last.

Spec: the environment of Flush, SiteViews and Groups (Crash, Lose, Suspect).
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Final

from vsync.protocols.failure_detector import Pace
from vsync.sim.environment import moves
from vsync.sim.environment.crash_points import DONOR, FLUSH, JOINER, is_in_progress
from vsync.sim.environment.network import Channel
from vsync.sim.seeded.agenda import Agenda
from vsync.types import Address

#: For each fault, the counts of a run that belong to it. The names are keys of the JSON output.
FAULTS: Final[Mapping[str, tuple[str, ...]]] = {
    "process crashes": ("move crash_process",),
    "site crashes": ("move crash_site", "move crash_during"),
    "crashes in the middle of a flush": (f"crash amid {FLUSH}",),
    "crashes of who was giving a state": (f"crash amid {DONOR}",),
    "crashes of who was waiting for a state": (f"crash amid {JOINER}",),
    "wrong suspicions": ("wrong suspicion",),
    "pauses of a site": ("move pause",),
    "exclusions during a pause": ("excluded in a pause",),
    "overloads of a site": ("move overload",),
    "delays of what is under way": ("move delay",),
    "clogged links": ("move clog",),
    "cuts of a link, one way": ("cut link one way",),
    "cuts of a link, both ways": ("cut link both ways",),
    "cuts of a site, one way": ("cut site one way",),
    "cuts of a site, both ways": ("cut site both ways",),
    "cuts between two sides, one way": ("cut halves one way",),
    "cuts between two sides, both ways": ("cut halves both ways",),
    "broken channels of states": ("move break_bulk",),
    "lost datagrams": ("move lose_datagram",),
    "repeated datagrams": ("move duplicate_datagram",),
    "damaged datagrams": ("move damage_datagram",),
}

#: Counts the moves that crash a site which was to crash in its next step anyway.
_CRASH_AGAIN: Final = "crash already planned"


def faults_of(counts: Mapping[str, int]) -> dict[str, int]:
    """Return how often each fault happened in a run with these counts."""
    faults = {name: sum(counts.get(counted, 0) for counted in parts) for name, parts in FAULTS.items()}
    faults["site crashes"] -= counts.get(_CRASH_AGAIN, 0)
    return faults


class Faults:
    """The faults of a run; they are scheduled on the agenda."""

    def __init__(self, agenda: Agenda) -> None:
        self.agenda = agenda
        self.world = agenda.world
        self.chance = agenda.chance
        self.ended = False

    def end(self) -> None:
        """Heal all channels, and resume all sites. A site that was to crash in its next step crashes now.

        Later crashes happen between two steps.
        """
        self.ended = True
        self._heal(sorted(self.world.cut))
        self.agenda.clogged.clear()
        self.agenda.watchers.clear()
        for site in sorted(self.agenda.backlogs):
            self._resume(site)
        for site in sorted(self.world.crash_after):
            self.agenda.counts[_CRASH_AGAIN] += 1
            self.agenda.make(moves.CrashSite(site=site))

    def _victims(self) -> list[Address]:
        """Return the sites that may fail."""
        return sorted(self.world.sites)

    # -- Crashes --------------------------------------------------------------------------------

    def crash_process(self) -> None:
        """Crash a process; its site notices."""
        if process := self.agenda.choose(self.agenda.processes()):
            self.agenda.make(moves.CrashProcess(process=process))

    def crash_site(self) -> None:
        """Crash a site: at once, and lose some of its last packets; or in the middle of its next step."""
        if site := self.agenda.choose(self._victims()):
            self._crash(site)

    def crash_during(self, *operations: str) -> None:
        """Wait until a site is in the middle of one of these operations, and crash it a few steps later."""
        steps = self.chance.randint(1, 12)

        def watch() -> None:
            nonlocal steps
            busy = [site for site in self._victims() if is_in_progress(self.world.sites[site], operations)]
            steps -= bool(busy)
            if busy and not steps:
                self.agenda.watchers.remove(watch)
                self._crash(self.chance.choice(busy))

        self.agenda.watchers.append(watch)

    def _crash(self, site: Address) -> None:
        if site in self.world.crash_after:
            self.agenda.counts[_CRASH_AGAIN] += 1
        if self.chance.random() < 0.5 and not self.ended:
            self.agenda.make(moves.CrashDuring(site=site, effects=self.chance.randint(0, 6)))
            return
        lost = tuple(
            (destination, self.chance.randint(1, packets))
            for destination in sorted(self.world.sites)
            if (packets := self.world.network.waiting(site, destination)) and self.chance.random() < 0.5
        )
        self.agenda.make(moves.CrashSite(site=site, lost=lost))

    # -- Sites that seem to have failed ---------------------------------------------------------

    def suspect_wrongly(self) -> None:
        """Let a site suspect another of its view; sometimes it withdraws the suspicion."""
        site = self.agenda.choose(self.agenda.operational())
        view = self.world.sites[site].agreed_view() if site else None
        if site is None or view is None:
            return
        if suspected := self.agenda.choose([other for other in view.sites if other != site]):
            self.agenda.counts["wrong suspicion"] += suspected in self.world.sites  # it may have crashed just now
            self.agenda.make(moves.Suspect(site=site, suspected=suspected))
            if self.chance.random() < 0.5:
                after = self.chance.randint(1, 100)
                self.agenda.at(self.agenda.now_ms + after, partial(self.trust, site, suspected), site=site)

    def trust(self, site: Address, suspected: Address) -> None:
        """Let a site withdraw a suspicion, if it has it."""
        if site in self.world.sites and suspected in self.world.sites[site].suspects():
            self.agenda.make(moves.Trust(site=site, suspected=suspected))

    def pause(self) -> None:
        """Pause a site for a while; the others may exclude it in the meantime."""
        if site := self._unthrottled_site():
            self.agenda.make(moves.Pause(site=site))
            self.agenda.throttle(site, None)
            self.agenda.at(self.agenda.now_ms + self.chance.randint(50, 2000), partial(self._resume, site))

    def overload(self) -> None:
        """Make a site slow for a while: at most so slow that it just cannot keep up.

        This limit follows from the events that always come: the heartbeats of the other sites and, over links, the
        acknowledgements of its own heartbeats.
        """
        if site := self._unthrottled_site():
            others = max(1, len(self.world.sites) - 1) * (2 if self.world.links else 1)
            step_ms = self.chance.randint(1, max(1, 5 * Pace().period_ms // (4 * others)))
            lasts_ms = self.chance.randint(200, 5000)
            self.agenda.make(moves.Overload(site=site, step_ms=step_ms, lasts_ms=lasts_ms))
            self.agenda.throttle(site, step_ms)
            self.agenda.at(self.agenda.now_ms + lasts_ms, partial(self._resume, site))

    def _unthrottled_site(self) -> Address | None:
        return self.agenda.choose([site for site in self._victims() if site not in self.agenda.backlogs])

    def _resume(self, site: Address) -> None:
        if site in self.world.paused:
            views = [self.world.sites[other].agreed_view() for other in self.agenda.operational()]
            latest = max(filter(None, views), key=lambda view: view.id, default=None)
            self.agenda.counts["excluded in a pause"] += latest is not None and site not in latest.sites
            self.agenda.make(moves.Resume(site=site))
        if site in self.agenda.backlogs:
            self.agenda.unthrottle(site)

    # -- Links ----------------------------------------------------------------------------------

    def delay(self) -> None:
        """Delay the packets in flight from one site to another."""
        datagrams = self.world.datagrams.in_flight.values()
        busy = sorted({(datagram.source, datagram.destination) for datagram in datagrams})
        if channel := self.agenda.choose(self.world.network.arriving() or busy):
            delay_ms = self.chance.randint(50, 400)
            self.agenda.hold(channel, delay_ms)
            self.agenda.make(moves.Delay(source=channel[0], destination=channel[1], delay_ms=delay_ms))

    def clog(self) -> None:
        """Make the channel from one site to another slow for a while, and usually the one back as well."""
        sites = sorted(self.world.sites)
        if len(sites) < 2:
            return
        source, destination = self.chance.sample(sites, 2)
        delay_ms, lasts_ms = self.chance.randint(20, 500), self.chance.randint(200, 2000)
        both = self.chance.random() < 0.7
        for channel in [(source, destination), (destination, source)][: 1 + both]:
            clog = moves.Clog(source=channel[0], destination=channel[1], delay_ms=delay_ms, lasts_ms=lasts_ms)
            self.agenda.make(clog)
            self.agenda.clogged[channel] = delay_ms
            self.agenda.at(self.agenda.now_ms + lasts_ms, partial(self._unclog, channel))

    def _unclog(self, channel: Channel) -> None:
        self.agenda.clogged.pop(channel, None)

    def cut(self) -> None:
        """Cut the link between two sites for a while, or partition all sites; sometimes one way only."""
        sites = sorted(self.world.sites)
        if len(sites) < 2:
            return
        self.chance.shuffle(sites)
        if self.chance.random() < 0.5:
            self._partition(sites[:1], sites[1:2], "link")
        else:
            middle = self.chance.randint(1, len(sites) - 1)
            self._partition(sites[:middle], sites[middle:], "halves")

    def isolate(self) -> None:
        """Partition one site from all others for a while; sometimes one way only."""
        sites = sorted(self.world.sites)
        if len(sites) > 1:
            one = [self.chance.choice(sites)]
            others = [site for site in sites if site not in one]
            self._partition(*(one, others) if self.chance.random() < 0.5 else (others, one), "site")

    def _partition(self, one: list[Address], other: list[Address], what: str) -> None:
        channels = [(source, destination) for source in sorted(one) for destination in sorted(other)]
        both = self.chance.random() < 0.7
        if both:
            channels += [(destination, source) for source, destination in channels]
        self.agenda.counts[f"cut {what} {'both ways' if both else 'one way'}"] += 1
        for source, destination in channels:
            if (source, destination) not in self.world.cut:
                self.agenda.make(moves.Cut(source=source, destination=destination))
        self.agenda.at(self.agenda.now_ms + self._cut_ms(), partial(self._heal, channels))

    def _cut_ms(self) -> int:
        """Return how long the next cut lasts."""
        return self.chance.randint(200, 2000)

    def _heal(self, channels: list[Channel]) -> None:
        for source, destination in channels:
            if (source, destination) not in self.world.cut:
                continue  # it was cut twice, and is healed already
            self.agenda.make(moves.Heal(source=source, destination=destination))
            for _ in range(self.world.network.waiting(source, destination)):
                self.agenda.schedule_arrival(source, destination)
