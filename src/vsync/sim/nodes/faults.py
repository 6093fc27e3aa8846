"""The faults of a world like a node's: those of every simulation, but only some machines are their victims.

If the run is to keep a majority, fewer than half of the machines ever fail. Whatever befalls a machine is noted in its
``Fates``. Besides, the whole network may fail for a while, and a machine may crash again and again.

Spec: the environment of Flush, SiteViews and Groups (Crash, Lose, Suspect).
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial

from vsync.sim import moves
from vsync.sim.agenda import Agenda
from vsync.sim.faults import Faults
from vsync.sim.nodes.configuration import NodeConfiguration
from vsync.sim.nodes.premises import Fates
from vsync.types import Address

#: After how many milliseconds a machine comes back.
AWAY_MS = (20, 100, 500, 2000)


class NodeFaults(Faults):
    """The faults of a run, and what they do to each machine."""

    def __init__(self, agenda: Agenda, configuration: NodeConfiguration, fates: Fates) -> None:
        super().__init__(agenda)
        self.fates = fates
        self.back_ms = 0  # when the last outage of the whole network is over; nobody starts before
        self.loops_ms = 0  # when the last crash of a loop that is planned so far is due
        machines = list(range(1, configuration.sites + 1))
        self.chance.shuffle(machines)
        self.frail = frozenset(machines[: (len(machines) - 1) // 2] if configuration.steadfast else machines)

    def _victims(self) -> list[Address]:
        return [site for site in sorted(self.world.sites) if site.site in self.frail]

    # -- Sites that seem to have failed ---------------------------------------------------------

    def _free_site(self) -> Address | None:
        site = super()._free_site()
        if site:
            self.fates.fails([site.site], self.agenda.now_ms)
        return site

    def _go_on(self, site: Address) -> None:
        super()._go_on(site)
        if site in self.world.sites:
            self.fates.starts(site.site, self.agenda.now_ms)

    # -- Links ----------------------------------------------------------------------------------

    def delay(self) -> None:
        """Delay the datagrams under way from a victim to another site."""
        if sites := self._victim_and_another():
            self.fates.fails([sites[0].site], self.agenda.now_ms)
            delay_ms = self.chance.randint(50, 400)
            self.agenda.hold(sites, delay_ms)
            self.agenda.make(moves.Delay(source=sites[0], destination=sites[1], delay_ms=delay_ms))
            self.agenda.at(self.agenda.now_ms + delay_ms, partial(self._reached, sites[0]))

    def clog(self) -> None:
        """Make the channel from a victim to another site slow for a while, or the one back."""
        if sites := self._victim_and_another():
            self.fates.fails([sites[0].site], self.agenda.now_ms)
            channel = sites if self.chance.random() < 0.5 else (sites[1], sites[0])
            delay_ms, lasts_ms = self.chance.randint(20, 500), self.chance.randint(200, 2000)
            clog = moves.Clog(source=channel[0], destination=channel[1], delay_ms=delay_ms, lasts_ms=lasts_ms)
            self.agenda.make(clog)
            self.agenda.clogged[channel] = delay_ms
            self.agenda.at(self.agenda.now_ms + lasts_ms, partial(self._unclog, channel))
            self.agenda.at(self.agenda.now_ms + lasts_ms, partial(self._reached, sites[0]))

    def cut(self) -> None:
        """Cut a victim off from another site for a while."""
        if sites := self._victim_and_another():
            self._fail(sites[:1])
            self._cut_between([sites[0]], [sites[1]], "link")

    def isolate(self) -> None:
        """Cut one victim off from all others, or all victims from the rest."""
        victims = self._victims()
        if not victims:
            return
        what = self.chance.choice(("site", "halves"))
        some = [self.chance.choice(victims)] if what == "site" else victims
        if others := [site for site in sorted(self.world.sites) if site not in some]:
            majority = [] if len(some) == len(others) else max(some, others, key=len)
            self._fail(site for site in (*some, *others) if site not in majority)
            self._cut_between(some, others, what)

    def _fail(self, sites: Iterable[Address]) -> None:
        """Note that these sites cannot go on."""
        self.fates.fails([site.site for site in sites], self.agenda.now_ms)

    def _cut_between(self, one: list[Address], other: list[Address], what: str) -> None:
        """Cut some sites off from others. If it is one way only, either may be the one that hears nothing."""
        self._cut_off(*(one, other) if self.chance.random() < 0.5 else (other, one), what)

    def _cut_ms(self) -> int:
        """Some cuts last for several time-outs, so that others hear of them (``Unheard``)."""
        return self.chance.randint(200, self.chance.choice((2000, 8000)))

    def _heal(self, channels: list[tuple[Address, Address]]) -> None:
        if self.agenda.now_ms < self.back_ms and not self.ended:
            self.agenda.at(self.back_ms, partial(self._heal, channels))  # no link works again in an outage
            return
        super()._heal(channels)
        for site in sorted({site for channel in channels for site in channel}):
            if all(site not in channel for channel in self.world.cut):
                self._reached(site)

    def _reached(self, site: Address) -> None:
        if site in self.world.sites and site.site not in self.fates.running:
            self.fates.starts(site.site, self.agenda.now_ms)

    def _victim_and_another(self) -> tuple[Address, Address] | None:
        victim = self.agenda.choose(self._victims())
        other = self.agenda.choose([site for site in sorted(self.world.sites) if site != victim])
        if not victim or not other:
            return None
        self.fates.estranged.update((victim.site, other.site))
        return victim, other

    # -- Outages and crash loops ----------------------------------------------------------------

    def outage(self, crashes: int) -> None:
        """Let the whole network fail for a while; some of the victims crash meanwhile."""
        sites = sorted(self.world.sites)
        channels = [(one, other) for one in sites for other in sites if one != other]
        lasts_ms = self.chance.randint(200, 5000)
        self.back_ms = max(self.back_ms, self.agenda.now_ms + lasts_ms)
        self.agenda.counts["outage"] += 1
        for source, destination in channels:
            if (source, destination) not in self.world.cut:
                self.agenda.make(moves.Cut(source=source, destination=destination))
        self.fates.holds_up(self.agenda.now_ms)
        for _ in range(crashes):
            self.agenda.at(self.agenda.now_ms + self.chance.randint(1, lasts_ms), self.crash_site)
        self.agenda.at(self.agenda.now_ms + lasts_ms, partial(self._come_back, channels))

    def _come_back(self, channels: list[tuple[Address, Address]]) -> None:
        self._heal(channels)
        self.fates.holds_up(self.agenda.now_ms)

    def crash_again(self, machine: int, rounds: int) -> None:
        """Crash the site of a machine, which comes back, and crash it again after a while."""
        site = next((site for site in self.world.sites if site.site == machine), None)
        if site:
            self.agenda.counts["crash in a loop"] += 1
            self.agenda.make(moves.CrashSite(site=site))
        if rounds > 1:
            again = partial(self.crash_again, machine, rounds - 1)
            due_ms = self.agenda.now_ms + self.chance.randint(100, 3000)
            self.loops_ms = max(self.loops_ms, due_ms)
            self.agenda.at(due_ms, again)
