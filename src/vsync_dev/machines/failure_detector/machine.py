"""The failure detector suspects crashed sites, and suspects a slow site only until it has adapted.

The state machines alone, under a virtual clock: heartbeats are delayed, sites are paused, crash, are excluded and
come back as new incarnations.  The model knows when each packet came and when each timer fired, and nothing
of estimators. Each detector also checks its own steps. Partitions, and the reports about them, are left to
``vsync_dev.machines.failure_detector.one_detector``.

Spec: FailureDetector (ExcludedInv, OverloadProp, MistakesInv, OwnHeartbeatProp, PatientInv,
StrongCompletenessProp, EventualStrongAccuracyProp).
"""

from __future__ import annotations

import heapq
from collections import Counter
from collections.abc import Callable
from typing import Any, ClassVar

from attrs import define, field
from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from vsync.effects import FailureDetectorEffect, SendToSite, SetTimer, Suspect, Trust
from vsync.protocols.failure_detector import BEAT, FailureDetectorMachine, Pace
from vsync.types import Address
from vsync_dev.machines.failure_detector.step_rules import CheckedDetector
from vsync_dev.machines.state_machine import Search
from vsync_dev.machines.strategies import one_of, some

PACE = Pace(period_ms=100, floor_ms=400, cap_ms=1600, slack_ms=50)
#: In how many of its own heartbeats a site that runs on time can measure a silence of the floor, at least.
FLOOR_BEATS = -(-PACE.floor_ms // (PACE.period_ms + PACE.slack_ms))

Pair = tuple[Address, Address]


@define
class Heard:
    """What one site has heard from another."""

    last_ms: int
    longest_ms: int = 0
    mistakes: int = 0
    beats: int = 0  # of the watching site, since it heard from the other
    excused_ms: int = 0  # when another site that fell silent with it was heard


@define(order=True)
class Entry:
    """A future event: a packet from ``source`` arrives at ``site``, or a timer of the site fires."""

    at_ms: int
    number: int
    site: Address = field(order=False)
    source: Address | None = field(order=False, default=None)


class FailureDetectorSearch(Search):
    """Sites that watch each other, with virtual time."""

    protocols = ("FailureDetector",)
    steps = 30
    runs = 40
    runs_in_verify = 12
    long_runs = 160

    #: How long a heartbeat may take, in milliseconds.
    slowest_ms: ClassVar[int] = 1200

    def __init__(self) -> None:
        super().__init__()
        self.now_ms = 0
        self.view: tuple[Address, ...] = ()
        self.machines: dict[Address, FailureDetectorMachine] = {}
        self.agenda: list[Entry] = []
        self.entries = 0
        self.latency_ms: Counter[Pair] = Counter()
        self.last_arrival_ms: Counter[Pair] = Counter()
        self.paused_until: Counter[Address] = Counter()
        self.disturbed: set[Address] = set()  # those that were ever paused: their clocks are their own
        self.heard: dict[Pair, Heard] = {}
        self.speaking: Address | None = None  # whose packet arrives
        self.all_silent = False  # and whether all others were silent with it
        self.suspicions: dict[Pair, bool] = {}  # and whether it is the site's own
        self.incarnations: Counter[int] = Counter()

    # -- Steps ----------------------------------------------------------------------------------

    def step(self, site: Address, take: Callable[[FailureDetectorMachine], list[FailureDetectorEffect]]) -> None:
        """Let a site take a step, and carry out its effects."""
        machine = self.machines[site]

        def taken() -> None:
            for effect in take(machine):
                self.carry_out(site, effect)
            watched = {other for other in self.view if other != site}
            known = machine.suspected <= watched and machine.records.keys() == watched
            self.demand("ExcludedInv", known, f"{site} watches {sorted(machine.records)}, and should {watched}")

        self.attempt(taken)

    def carry_out(self, site: Address, effect: FailureDetectorEffect) -> None:
        match effect:
            case SendToSite(to=to):
                self.send(site, to)
            case SetTimer(min_ms=after_ms):
                self.plan(self.now_ms + after_ms, site)
            case Suspect(site=other):
                self.suspects(site, other)
            case Trust(site=other):
                own = self.suspicions.pop((site, other), None)
                self.demand("ExcludedInv", own is not None, f"{site} trusts {other}, whom it did not suspect")
                self.heard[site, other].mistakes += own is True and other == self.speaking and not self.all_silent
            case _:
                raise AssertionError(f"the model knows no {effect}")

    def suspects(self, site: Address, other: Address) -> None:
        """A site suspects another one because of its own timeout."""
        self.demand("ExcludedInv", other in self.view, f"{site} suspects {other}, which is not in the view")
        self.demand("ExcludedInv", (site, other) not in self.suspicions, f"{site} suspects {other} twice")
        self.suspicions[site, other] = True
        heard = self.heard[site, other]
        patient = heard.beats >= FLOOR_BEATS
        self.demand("PatientInv", patient, f"{site} suspects {other} after {heard.beats} beats of its own")
        if site not in self.disturbed:
            silence_ms = self.now_ms - heard.last_ms
            new = silence_ms > heard.longest_ms or silence_ms >= PACE.cap_ms
            self.demand("OverloadProp", new, f"{site} suspects {other}, silent for {silence_ms} ms: {heard}")

    def arrive(self, site: Address, source: Address) -> None:
        """A packet arrives, and only shows that its sender runs."""
        machine = self.machines[site]
        others = {other: record.heard_ms for other, record in machine.records.items() if other != source}
        before = set(self.suspicions)
        self.speaking = source
        self.all_silent = (site, source) in self.heard and self.excuse(site, source)
        asleep = self.now_ms - max(machine.due_ms or 0, machine.now_ms) > PACE.slack_ms
        self.step(site, lambda machine: machine.heard(source, self.now_ms))
        if self.over:
            return
        self.attempt(lambda: self.only_its_own(site, source, {} if asleep else others, before))
        if (site, source) in self.heard:
            heard = self.heard[site, source]
            if self.now_ms - heard.last_ms > 2 * PACE.period_ms and site not in self.disturbed:
                self.attempt(lambda fell_silent_ms=heard.last_ms: self.all_excused(site, source, fell_silent_ms))  # type: ignore[misc]
            if not self.all_silent:
                heard.longest_ms = max(heard.longest_ms, self.now_ms - max(heard.last_ms, heard.excused_ms))
            heard.last_ms, heard.beats = self.now_ms, 0
            self.attempt(lambda: self.few_mistakes(site, source, heard))

    def only_its_own(self, site: Address, source: Address, others: dict[Address, int], before: set[Pair]) -> None:
        """Check that a packet has changed only what is known of its sender."""
        records = self.machines[site].records
        touched = [other for other, heard_ms in others.items() if records[other].heard_ms != heard_ms]
        self.demand("OwnHeartbeatProp", not touched, f"a packet of {source} counts for {touched} at {site}")
        gone = before - self.suspicions.keys() - {(site, source)}
        if (site, source) in self.heard and site not in self.disturbed:
            silence_ms = self.silence_ms(site, source) + 2 * PACE.period_ms
            gone = {(s, t) for s, t in gone if self.silence_ms(s, t) > silence_ms}  # who fell silent later is excused
        excused = site in self.disturbed and (site, source) in self.heard
        self.demand("OwnHeartbeatProp", excused or not gone, f"a packet of {source} withdraws {gone}")

    def excuse(self, site: Address, source: Address) -> bool:
        """Note whom the end of a silence excuses; return whether that is everybody else."""
        broken_ms, others = self.silence_ms(site, source), [t for t in self.view if t not in (site, source)]
        shortest_ms = 2 * PACE.period_ms
        excused = [t for t in others if shortest_ms < self.silence_ms(site, t) <= broken_ms + shortest_ms]
        for t in excused if broken_ms > shortest_ms else ():
            self.heard[site, t].excused_ms = self.now_ms
        return bool(others) and excused == others and broken_ms > shortest_ms

    def silence_ms(self, site: Address, other: Address) -> int:
        """How long a site has not heard another; beyond the longest timeout, all silences are alike."""
        return min(self.now_ms - self.heard[site, other].last_ms, PACE.cap_ms + 1)

    def all_excused(self, site: Address, source: Address, fell_silent_ms: int) -> None:
        """Check that a site that breaks its silence excuses those that fell silent with it."""
        suspected = [t for s, t in self.suspicions if s == site and t != source]
        silent = [t for t in suspected if self.silence_ms(site, t) > 2 * PACE.period_ms]  # the others are only doubted
        left = [t for t in silent if abs(self.heard[site, t].last_ms - fell_silent_ms) <= 2 * PACE.period_ms]
        self.demand("ExcusedProp", not left, f"{site} hears {source}, and suspects {left}, which fell silent with it")

    def few_mistakes(self, site: Address, other: Address, heard: Heard) -> None:
        """Check that each wrong suspicion follows a silence at least a quarter longer than the last one."""
        if site in self.disturbed or heard.longest_ms * 5 // 4 >= PACE.cap_ms:
            return
        needed = PACE.floor_ms * 1.25 ** (heard.mistakes - 1) if heard.mistakes else 0
        few = heard.longest_ms >= needed
        self.demand("MistakesInv", few, f"{site} has wrongly suspected {other} too often: {heard}")

    # -- Time -----------------------------------------------------------------------------------

    def plan(self, at_ms: int, site: Address, source: Address | None = None) -> None:
        self.entries += 1
        heapq.heappush(self.agenda, Entry(at_ms, self.entries, site, source))

    def send(self, source: Address, to: Address) -> None:
        """Send a packet, which arrives after the earlier ones."""
        pair = (source, to)
        self.last_arrival_ms[pair] = max(self.last_arrival_ms[pair], self.now_ms + self.latency_ms[pair] + 1)
        self.plan(self.last_arrival_ms[pair], to, source)

    def advance(self, until_ms: int) -> None:
        """Let time pass, and carry out the events that are due; a paused site takes them when it resumes."""
        while self.agenda and self.agenda[0].at_ms <= until_ms and not self.over:
            entry = heapq.heappop(self.agenda)
            self.now_ms = max(self.now_ms, entry.at_ms)
            if entry.site not in self.machines:
                continue
            if (wakes_ms := self.paused_until[entry.site]) > self.now_ms:
                self.plan(wakes_ms, entry.site, entry.source)
            elif entry.source is not None:
                self.arrive(entry.site, entry.source)
            else:
                self.fire(entry.site)
        self.now_ms = until_ms

    def fire(self, site: Address) -> None:
        for other in self.view:
            if other != site:
                self.heard[site, other].beats += 1
        before = set(self.suspicions)
        self.step(site, lambda machine: machine.timer_fired(BEAT, self.now_ms))
        if site not in self.disturbed and not self.over:
            for _, other in sorted(self.suspicions.keys() - before):
                self.attempt(lambda other=other: self.all_together(site, other))  # type: ignore[misc]

    def all_together(self, site: Address, other: Address) -> None:
        """Check that a suspected site leaves none behind that fell silent at the same time."""
        fell_silent = self.heard[site, other].last_ms
        left = [t for t in self.view if t != site and (site, t) not in self.suspicions]
        left = [t for t in left if abs(self.heard[site, t].last_ms - fell_silent) <= 2 * PACE.period_ms]
        self.demand("TogetherProp", not left, f"{site} suspects {other}, but not {left}, which fell silent with it")

    # -- Queries --------------------------------------------------------------------------------

    def running(self) -> list[Address]:
        return sorted(self.machines)

    def awake(self) -> list[Address]:
        return sorted(site for site in self.machines if self.paused_until[site] <= self.now_ms)

    def pairs(self) -> list[Pair]:
        return [(s, t) for s in self.running() for t in self.view if s != t]

    def reportable_suspicions(self) -> list[Pair]:
        """The sites that may be told of another site's suspicion."""
        return [(s, t) for s, t in self.pairs() if s in self.awake() and (s, t) not in self.suspicions]

    # -- Rules ----------------------------------------------------------------------------------

    @initialize(sites=st.sampled_from((3, 2, 3, 4)))
    def bootstrap(self, sites: int) -> None:
        """The first sites install a view."""
        for number in range(1, sites + 1):
            self.begin(number)
        self.agree(set(self.machines))

    def begin(self, number: int) -> None:
        self.incarnations[number] += 1
        site = Address.of_site(number, self.incarnations[number])
        is_checked = self.only is None
        detector = CheckedDetector(site, PACE, self.situations) if is_checked else FailureDetectorMachine(site, PACE)
        self.machines[site] = detector

    def agree(self, sites: set[Address]) -> None:
        """All running sites of a new view install it; the others stop."""
        stay = tuple(site for site in self.view if site in sites)
        self.view = (*stay, *sorted(sites - set(stay)))
        for site in self.machines.keys() - sites:
            del self.machines[site]
        self.suspicions = {pair: own for pair, own in self.suspicions.items() if set(pair) <= sites}
        pairs = {(s, t) for s in self.view for t in self.view if s != t}
        self.heard = {pair: self.heard.get(pair) or Heard(self.now_ms) for pair in sorted(pairs)}
        for site in self.running():
            self.step(site, lambda machine: machine.watch(self.view, self.now_ms))

    @rule(ms=st.integers(1, 1500))
    def pass_time(self, ms: int) -> None:
        """Time passes.  Spec: FailureDetector!Tick."""
        self.advance(self.now_ms + ms)

    @rule(data=st.data(), part=st.integers(0, 100))
    @precondition(some(pairs))
    def slow_down(self, data: Any, part: int) -> None:
        """Change the latency of packets from one site to another."""
        site, source = one_of(data, self.pairs(), "pair")
        self.latency_ms[source, site] = self.slowest_ms * part // 100

    @rule(
        data=st.data(),
        ms=st.integers(350, 1000),
        times=st.integers(1, 4),
        both=st.booleans(),
        crashes=st.sampled_from((False, False, True)),
    )
    @precondition(some(pairs))
    def hold_back(self, data: Any, ms: int, times: int, both: bool, crashes: bool) -> None:
        """Delay packets from one site to another for a moment, several times, perhaps in both directions."""
        site, source = one_of(data, self.pairs(), "pair")
        channels = ((source, site), (site, source)) if both else ((source, site),)
        for _ in range(times):
            for channel in channels:
                self.latency_ms[channel] = ms
            self.advance(self.now_ms + PACE.period_ms)
            for channel in channels:
                del self.latency_ms[channel]
            self.advance(self.now_ms + ms + PACE.period_ms)
        if crashes:
            self.machines.pop(source, None)

    @rule(data=st.data())
    @precondition(some(pairs))
    def send_packet(self, data: Any) -> None:
        """A site sends a packet other than a heartbeat, which counts like one."""
        site, source = one_of(data, self.pairs(), "pair")
        if source in self.machines:
            self.send(source, site)

    @rule(data=st.data(), ms=st.integers(1, 3000))
    @precondition(some(awake))
    def pause(self, data: Any, ms: int) -> None:
        """A site pauses.  Spec: FailureDetector!Pause."""
        site = one_of(data, self.awake(), "site")
        self.paused_until[site] = self.now_ms + ms
        self.disturbed.add(site)
        self.advance(self.now_ms + ms)

    @rule(data=st.data())
    @precondition(some(running))
    def crash(self, data: Any) -> None:
        """A site crashes; its packets in flight still arrive.  Spec: FailureDetector!Crash."""
        del self.machines[one_of(data, self.running(), "site")]

    @rule(data=st.data())
    @precondition(some(reportable_suspicions))
    def doubt(self, data: Any) -> None:
        """A site is told that another one suspects a third.  Spec: FailureDetector!Doubt."""
        site, other = one_of(data, self.reportable_suspicions(), "pair")
        self.suspicions[site, other] = False
        self.step(site, lambda machine: machine.doubt((other,), self.now_ms))

    @rule(data=st.data(), back=st.booleans(), late_ms=st.integers(0, 500))
    @precondition(lambda self: len(self.view) > 1)
    def exclude(self, data: Any, back: bool, late_ms: int) -> None:
        """A view excludes a site, rightly or wrongly; the site may come back at once."""
        other = one_of(data, self.view, "excluded")
        if not set(self.running()) - {other}:
            return
        for site in self.running():
            self.latency_ms[other, site] = late_ms
            self.send(other, site)
            del self.latency_ms[other, site]
        self.machines.pop(other, None)
        if back:
            self.begin(other.site)
        self.agree((set(self.view) | self.machines.keys()) - {other})
        self.advance(self.now_ms + late_ms)

    # -- The end --------------------------------------------------------------------------------

    def calm_round(self) -> bool:
        """Let packets be fast and no site pause, for as long as the longest timeout."""
        if self.latency_ms or self.paused_until:
            self.latency_ms.clear()
            last_ms = max([self.now_ms, *(entry.at_ms for entry in self.agenda)])
            self.advance(max([last_ms, *self.paused_until.values()]))
            self.paused_until.clear()
        self.advance(self.now_ms + PACE.cap_ms + 2 * PACE.period_ms)
        return False

    def at_rest(self) -> None:
        """Check that exactly the crashed sites are suspected, and stay so."""
        for _ in range(2):
            for site in self.running():
                suspected = self.machines[site].suspected
                missed = {other for other in self.view if other not in self.machines} - suspected
                self.demand("StrongCompletenessProp", not missed, f"{site} trusts {missed}, which have crashed")
                wrong = suspected & self.machines.keys()
                self.demand("EventualStrongAccuracyProp", not wrong, f"{site} suspects {wrong}, which work")
                known = {other for s, other in self.suspicions if s == site}
                self.demand("ExcludedInv", known == suspected, f"{site} tells of {known}, and suspects {suspected}")
            self.advance(self.now_ms + 5 * PACE.period_ms)
