"""With few heartbeats, the detectors are as right as with heartbeats from all sites to all.

Whole sites run over links, with real timeouts, in views on both sides of the size from which the oldest site relays the
heartbeats. They send each other messages, crash, and lose some of their channels.

Spec: Heartbeats (AccurateInv, CompleteInv).
"""

from __future__ import annotations

from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from vsync.messages import Vouch
from vsync.protocols.failure_detector import Pace
from vsync.protocols.heartbeats import Heartbeats
from vsync.types import Address, SiteView
from vsync_dev.driven import DrivenSites
from vsync_dev.machines.heartbeats.step_rules import CheckedHeartbeats
from vsync_dev.machines.state_machine import Search

PACE = Pace()

#: A place counts round the running sites, oldest first. Faults of the oldest matter most.
PLACES = st.sampled_from((1, 0, 0, 2, 3, -1))
MESSAGES = st.sampled_from((1, 12, 30))
WAITS_MS = st.sampled_from((30, 100, 250, 450))


class HeartbeatsSearch(Search):
    """Sites whose heartbeats check their decisions, and how long each site has not heard of the others."""

    protocols = ("Heartbeats",)
    steps = 8
    runs = 70
    runs_in_verify = 36
    long_runs = 280

    def __init__(self) -> None:
        super().__init__()
        self.sites = DrivenSites(0)
        self.founders: tuple[Address, ...] = ()
        self.crashed_ms: dict[Address, int] = {}
        self.spoilt: set[frozenset[Address]] = set()  # the pairs between which a channel has failed

    def at(self, place: int) -> Address:
        running = [*self.sites.linked] or self.founders
        return running[place % len(running)]

    def run(self, ms: int) -> None:
        """Let time pass, and check the silences in each period."""
        for start_ms in range(0, ms, PACE.period_ms):
            self.attempt(lambda: self.sites.run(min(PACE.period_ms, ms - start_ms)))  # noqa: B023
            self.attempt(self.check_silences)

    def check_silences(self) -> None:
        """A running site is heard of, whatever happens to the oldest. A crashed one is not."""
        latency_ms, linked = self.sites.latency_ms, self.sites.linked
        # A silence of over two periods is noticed within the third, and the answer to the probe may wait for 20 ms.
        silence_ms_max = 3 * PACE.period_ms + 2 * latency_ms + 20
        # The last packet reaches the oldest site, which vouches for two more periods.
        afterlife_ms_max = 2 * PACE.period_ms + 2 * latency_ms
        for who, each in linked.items():
            assert each.site.detector is not None
            for other, record in each.site.detector.records.items():
                silence_ms = self.sites.now_ms - record.heard_ms
                if silence_ms > silence_ms_max and other in linked and frozenset({who, other}) not in self.spoilt:
                    self.demand("AccurateInv", False, f"{who} has not heard of {other} for {silence_ms} ms")
                if other in self.crashed_ms and not self.spoilt:
                    ms = record.heard_ms - self.crashed_ms[other]
                    self.demand(
                        "CompleteInv", ms <= afterlife_ms_max, f"{who} hears of {other} {ms} ms after its crash"
                    )

    # -- Rules ----------------------------------------------------------------------------------

    @initialize(
        sites=st.sampled_from((3, 9, 9, 9, 10, 2, 8, 3)), latency_ms=st.sampled_from((5, 5, 45, 100)), messages=MESSAGES
    )
    def bootstrap(self, sites: int, latency_ms: int, messages: int) -> None:
        """The sites start, each with one process. The first one sends messages to the second at once."""
        self.sites = DrivenSites(sites, pace=PACE)
        self.sites.latency_ms, self.founders = latency_ms, tuple(self.sites.linked)
        for who, linked in self.sites.linked.items():
            if self.only is None:
                assert linked.site.detector is not None
                linked.heartbeats = CheckedHeartbeats(linked.site.detector, linked.links, self.situations)
            self.sites.ask(who, lambda site: site.start(site.who.process(1)))
        self.send(0, 1, messages, apart_ms=8)

    @rule(source=PLACES, to=PLACES, messages=MESSAGES, apart_ms=st.sampled_from((0, 8, 15)))
    def send(self, source: int, to: int, messages: int, apart_ms: int) -> None:
        """A process sends messages to one at another site."""
        p, q = self.at(source), self.at(to)
        for _ in range(messages):
            if p in self.sites.linked:
                self.attempt(lambda: self.sites.ask(p, lambda site: site.multicast(p.process(1), [q.process(1)], "m")))
                self.attempt(lambda: self.sites.run(apart_ms))
        self.run(PACE.period_ms)

    @rule(place=PLACES, ms=WAITS_MS)
    def crash(self, place: int, ms: int) -> None:
        """A site crashes, if a majority is left.  Spec: Heartbeats!Crash."""
        if 2 * (len(self.sites.linked) - 1) > len(self.founders):
            site = self.at(place)
            del self.sites.linked[site]
            self.crashed_ms[site] = self.sites.now_ms
        self.run(ms)

    @rule(source=PLACES, to=PLACES, messages=st.sampled_from((1, 1, 0, 10)), ms=WAITS_MS, heals=st.booleans())
    def cut(self, source: int, to: int, messages: int, ms: int, heals: bool) -> None:
        """A channel fails, for a while or for good, while a process sends over it.  Spec: Heartbeats!Cut."""
        channel = self.at(source), self.at(to)
        if channel[0] != channel[1]:
            self.sites.cut.add(channel)
            self.spoilt.add(frozenset(channel))
        self.send(source, to, messages, apart_ms=0)
        self.run(ms)
        self.meet_strays(source, ms=0)
        if heals:
            self.sites.cut.discard(channel)

    @rule(place=PLACES, ms=WAITS_MS)
    def meet_strays(self, place: int, ms: int) -> None:
        """A site is asked about vouches for all, of this view and others, and about a peer that has restarted."""
        linked = self.sites.linked.get(self.at(place))
        if linked and linked.heartbeats:
            heartbeats, view = linked.heartbeats, linked.site.views.current
            self.attempt(lambda: self.ask_about_strays(heartbeats, view))
        self.run(ms)

    def ask_about_strays(self, heartbeats: Heartbeats, view: SiteView) -> None:
        oldest, youngest = view.sites[0], view.sites[-1]
        for source, number in ((oldest, view.id), (oldest, view.id + 1), (oldest, view.id - 1), (youngest, view.id)):
            heartbeats.believed(source, Vouch(view=number, but=()), view)
        heartbeats.believed(oldest, Vouch(view=view.id, but=()), None)
        restarted = Address.of_site(youngest.site, youngest.incarnation + 1)
        heartbeats.doubt([restarted, youngest])
        heartbeats.sign(restarted, None)

    # -- The end --------------------------------------------------------------------------------

    def calm_round(self) -> bool:
        """If no channel has failed, wait until the crashed sites are excluded."""
        views = {linked.site.views.current.sites for linked in self.sites.linked.values()}
        if self.spoilt or all(self.crashed_ms.keys().isdisjoint(view) for view in views):
            return False
        self.run(PACE.period_ms)
        return True

    def at_rest(self) -> None:
        if not self.spoilt:
            running = tuple(site for site in self.founders if site not in self.crashed_ms)
            for who in running:
                view = self.sites.site(who).views.current.sites if who in self.sites.linked else ()
                self.demand("AccurateInv", view == running, f"{who} has the view {view}, but {running} are running")
