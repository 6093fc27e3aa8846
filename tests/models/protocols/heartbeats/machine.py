"""Whole sites run over links, with real timeouts, in views on both sides of the size from which heartbeats are relayed.

They send each other messages, crash, and lose some of their channels.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import cast

from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from models.protocols.heartbeats.guarantees import PATIENCE_MS, PERIOD_MS, Guarantees
from models.protocols.heartbeats.step_rules import StepRules
from models.runs.driven import DrivenSites
from models.search.state_machine import Search
from vsync.messages import Vouch
from vsync.protocols.failure_detector import Pace
from vsync.protocols.heartbeats import FEW, TURN_PERIODS, Heartbeats
from vsync.types import Address

PLACES = st.sampled_from((1, 0, 0, 2, 3, -1))  # a place counts round the running sites; the oldest matters most
SOURCES = st.sampled_from((1, 0, 2, 3, -1, None, None))  # None stands for all
WAITS_MS = st.sampled_from((30, 250, 450, 900))


class HeartbeatsSearch(Search):
    """The rules are messages and faults. In the end the sites are idle, and meet a last partition or crash."""

    protocols = ("Heartbeats",)
    hard_situations = (
        "a busy link makes progress",
        "a vouch covers a stalled peer",
        "a sign for a peer that is stalled",
        "a sign for a peer that was just sent a datagram",
        "an outage ends after a site has long waited for an answer",
    )
    steps = 5
    runs = 40
    runs_in_verify = 20
    long_runs = 200

    def __init__(self) -> None:
        super().__init__()
        self.sites = DrivenSites(0, pace=Pace())
        self.guarantees = Guarantees(self.only, self.sites)
        self.founders: tuple[Address, ...] = ()
        self.last_cut: tuple[int | None, int] | None = None

    @initialize(
        sites=st.sampled_from((3, FEW + 1, FEW + 1, FEW + 2, 4, 2, FEW, 3)),
        latency_ms=st.sampled_from((5, 5, 45, 100)),
        last_cut=st.none() | st.tuples(SOURCES, PLACES),
    )
    def bootstrap(self, sites: int, latency_ms: int, last_cut: tuple[int | None, int] | None = None) -> None:
        """The sites start, each with one process."""
        self.history.add("{} sites start, {} ms apart", sites, latency_ms)
        self.founders, self.last_cut = tuple(map(Address.of_site, range(1, sites + 1))), last_cut
        self.sites.latency_ms = latency_ms
        self.sites.bootstrap(self.founders)
        for who, linked in self.sites.linked.items():
            if self.checks_steps and linked.heartbeats:
                linked.heartbeats = cast(Heartbeats, StepRules(linked.heartbeats, self.sites, who, self.situations))
            self.sites.ask(who, lambda site: site.start(site.who.process(1)))
        if sites <= 3:  # few sites are cheap enough for a long time with one link that is always busy, and idle others
            self.send(0, 1, messages=28, apart_ms=90)

    @rule(source=PLACES, to=PLACES, messages=st.sampled_from((1, 12, 30)), apart_ms=st.sampled_from((0, 8, 15)))
    def send(self, source: int, to: int, messages: int, apart_ms: int) -> None:
        """A process sends messages to one at another site.  Spec: Heartbeats!Wait."""
        p, q = self.at(source), self.at(to)
        self.history.add("at {} ms, {} sends {} {} messages, {} ms apart", self.sites.now_ms, p, q, messages, apart_ms)
        for _ in range(messages):
            if p in self.sites.linked:
                self.attempt(lambda: self.sites.ask(p, lambda site: site.multicast(p.process(1), [q.process(1)], "m")))
                self.wait(apart_ms)

    @rule(place=PLACES, ms=WAITS_MS)
    def crash(self, place: int, ms: int) -> None:
        """A site crashes, if a majority is left.  Spec: Heartbeats!Crash."""
        if 2 * (len(self.sites.linked) - 1) > len(self.founders):
            self.history.add("at {} ms, {} crashes", self.sites.now_ms, site := self.at(place))
            del self.sites.linked[site]
            self.guarantees.crashed_ms[site] = self.sites.now_ms
        self.wait(ms)

    @rule(source=SOURCES, to=PLACES, messages=st.sampled_from((1, 0, 10)), ms=WAITS_MS, heals=st.booleans())
    def cut(self, source: int | None, to: int, messages: int, ms: int, heals: bool) -> None:
        """The channels to a site fail, from one other or from all, while it sends something.  Spec: Heartbeats!Cut."""
        self.cut_channels(source, to)
        self.send(to, source or 0, messages, apart_ms=0)
        self.wait(PERIOD_MS + ms)
        self.attempt(lambda: self.meet_strays(self.at(to)))
        if heals:
            self.heal()

    def at_rest(self) -> None:
        guarantees = self.guarantees
        self.heal()
        self.wait_until("CompleteInv", guarantees.are_crashed_excluded, "a view still has a crashed site")
        for linked in self.sites.linked.values():
            assert linked.heartbeats
            for suspect in self.founders:  # as if each were reported as failed
                linked.heartbeats.doubt([suspect])
        self.wait(PERIOD_MS)
        self.wait_until("Cheap", guarantees.is_cheap, "idle sites still send over five datagrams each in a period")
        if self.last_cut and len(self.sites.linked) > 2:
            self.cut_channels(*self.last_cut)
            self.wait_until("NoCutHiddenProp", guarantees.is_cut_noticed, "the last partition has led to no suspicion")
        elif len(self.sites.linked) > FEW:
            self.crash(0, ms=9 * PERIOD_MS)

    # -- The environment ------------------------------------------------------------------------

    def at(self, place: int) -> Address:
        running = [*self.sites.linked] or self.founders
        return running[place % len(running)]

    def wait(self, ms: int) -> None:
        """Let time pass, and check the silences at the end of each period."""
        end_ms = self.sites.now_ms + ms
        while not self.over and (left_ms := end_ms - self.sites.now_ms):
            self.attempt(lambda: self.sites.run(min(left_ms, PERIOD_MS - self.sites.now_ms % PERIOD_MS)))
            if self.sites.now_ms % PERIOD_MS == 0:
                self.attempt(self.guarantees.check_silences)

    def wait_until(self, guarantee: str, holds: Callable[[], bool], otherwise: str) -> None:
        """Demand that something comes to hold before each site has probed each other, and three timeouts are over."""
        bound_ms = TURN_PERIODS * len(self.founders) * PERIOD_MS + 3 * Pace().cap_ms
        for _ in range(0, bound_ms, PERIOD_MS):
            if self.over or holds():
                return
            self.wait(PERIOD_MS)
        self.demand(guarantee, False, "after {} ms, {}", bound_ms, otherwise)

    def cut_channels(self, source: int | None, to: int) -> None:
        sources = {*self.sites.linked} if source is None else {self.at(source)}
        if sources := sources - {self.at(to)}:
            self.history.add("from {} ms on, nothing from {} reaches {}", self.sites.now_ms, sources, self.at(to))
        self.sites.cut.update((each, self.at(to)) for each in sources)

    def heal(self) -> None:
        self.history.add("from {} ms on, all channels work", self.sites.now_ms)
        if any(self.has_waited_long(who, other) for other, who in self.sites.cut):
            self.situations.add("an outage ends after a site has long waited for an answer")
        self.guarantees.note_heal()
        self.sites.cut.clear()

    def has_waited_long(self, who: Address, other: Address) -> bool:
        """Whether the link has had time to back off, so that only heartbeats can end the silence soon."""
        since_ms = self.guarantees.waits_ms.get((who, other), self.sites.now_ms)
        return self.sites.now_ms - since_ms > 2 * PATIENCE_MS and self.guarantees.watches(other, who)

    def meet_strays(self, who: Address) -> None:
        """Ask a site about vouches of other views and other senders, and about a peer that has restarted."""
        linked = self.sites.linked.get(who)
        if linked and (heartbeats := linked.heartbeats):
            view = linked.site.views.current
            oldest, youngest = view.sites[0], view.sites[-1]
            for source, number in ((oldest, view.id + 1), (oldest, view.id - 1), (youngest, view.id)):
                heartbeats.believed(source, Vouch(view=number, but=()), view)
            heartbeats.believed(oldest, Vouch(view=view.id, but=()), None)
            heartbeats.sign(Address.of_site(youngest.site, youngest.incarnation + 1), None)
