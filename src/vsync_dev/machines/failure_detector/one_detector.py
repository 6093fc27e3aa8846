"""One failure detector among peers that fall silent, come back, stop answering and report each other.

The peers run no protocol. They do whatever is drawn, so a short run reaches combinations that real partitions cause
only rarely. Time passes in ticks of half a period, so that silences often end exactly at a limit.

Spec: FailureDetector.
"""

from __future__ import annotations

from functools import partial
from itertools import combinations, permutations

from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from vsync.errors import LocalProtocolError
from vsync.protocols.failure_detector import BEAT, FailureDetectorMachine, Pace
from vsync.types import Address
from vsync_dev.machines.expecting import expect_refusal
from vsync_dev.machines.failure_detector.step_rules import CheckedDetector
from vsync_dev.machines.state_machine import Search

PACES = (
    Pace(period_ms=100, floor_ms=400, cap_ms=1000),
    Pace(period_ms=100, floor_ms=300, cap_ms=300, slack_ms=0),
    Pace(period_ms=40, floor_ms=120, cap_ms=200, slack_ms=20),
)
INVALID_PACES = ({"period_ms": 0}, {"period_ms": 1000}, {"cap_ms": 999}, {"slack_ms": -1})
NODES = (1, 2, 3, 4, 5)  # the detector is at the first

#: A place counts round the sites of the view.
PLACES = st.integers(0, 11)
SOME_PLACES = st.sampled_from(
    [(0,), (1,), (2,), (3,), (), (0, 1, 2, 3), *combinations(range(4), 2), (0, 1, 2), (1, 2, 3)]
)
ORDERS = st.sampled_from([*permutations(NODES)])
NON_VOTERS = st.sampled_from([(), (), (), (0,), (1,), (2,), (3,), (0, 2), (1, 2), (2, 3)])
TICKS = st.sampled_from((0, 1, 3, 5, 7, 10, 14, 20, 36))


class DetectorSearch(Search):
    """A detector that checks its steps, and what its peers do at present. Each rule ends by letting time pass."""

    protocols = ("FailureDetector",)
    steps = 20
    runs = 200
    runs_in_verify = 90
    long_runs = 800

    def __init__(self) -> None:
        super().__init__()
        self.who = Address.of_site(1)
        self.detector = CheckedDetector(self.who, PACES[0], self.situations)
        self.now_ms = self.ticks = 0
        self.incarnations = dict.fromkeys(NODES, 1)
        self.peers: list[Address] = []
        self.silent_until: dict[Address, int] = {}  # in ticks
        self.every: dict[Address, int] = {}  # how many ticks lie between two packets of a site, if not two
        self.deaf: set[Address] = set()

    def at(self, places: tuple[int, ...]) -> list[Address]:
        """The peers at these places."""
        return sorted({self.peers[place % len(self.peers)] for place in places}) if self.peers else []

    def site_of(self, node: int) -> Address:
        return Address.of_site(node, self.incarnations[node])

    def watch(self, view: list[Address], non_voters: tuple[int, ...]) -> None:
        self.peers = [site for site in view if site != self.who]
        self.detector.watch(tuple(view), self.now_ms, non_voters=[view[i] for i in non_voters if i < len(view)])

    # -- Rules ----------------------------------------------------------------------------------

    @initialize(
        pace=st.sampled_from(PACES), order=ORDERS, sites=st.sampled_from((4, 3, 5, 4, 2)), non_voters=NON_VOTERS
    )
    def begin(self, pace: Pace, order: tuple[int, ...], sites: int, non_voters: tuple[int, ...]) -> None:
        """The site installs its first view, in which the order of age is not that of the addresses."""
        self.detector = CheckedDetector(self.who, pace, self.situations)
        self.now_ms = 5000
        self.detector.timer_fired(BEAT, self.now_ms)
        self.watch([self.site_of(node) for node in order if node <= sites], non_voters)

    @rule(ticks=TICKS)
    def wait(self, ticks: int) -> None:
        """Time passes, in which packets arrive and the timer fires.  Spec: FailureDetector!Tick."""
        detector = self.detector
        for _ in range(ticks):
            self.ticks += 1
            self.now_ms += detector.pace.period_ms // 2
            for site in self.peers:
                if (
                    self.ticks >= self.silent_until.get(site, 0)
                    and (self.ticks + site.site) % self.every.get(site, 2) == 0
                ):
                    detector.heard(site, self.now_ms)
            if detector.rules.is_timer_due(self.now_ms):
                detector.unanswered(self.deaf)
                detector.timer_fired(BEAT, self.now_ms)

    @rule(places=SOME_PLACES, length=st.sampled_from((5, 7, 9, 12, 18, 30, 60)), ticks=TICKS)
    def fall_silent(self, places: tuple[int, ...], length: int, ticks: int) -> None:
        """Some sites fall silent together, for so many ticks."""
        self.silent_until |= dict.fromkeys(self.at(places), self.ticks + length)
        self.wait(ticks)

    @rule(first=PLACES, apart=st.integers(1, 6), length=st.sampled_from((3, 6, 10, 24)), ticks=TICKS)
    def fall_silent_in_turn(self, first: int, apart: int, length: int, ticks: int) -> None:
        """One site falls silent, and all others some ticks later. They come back together."""
        self.fall_silent((first,), apart + length, ticks=apart)
        self.fall_silent((0, 1, 2, 3), length, ticks)

    @rule(place=PLACES, every=st.sampled_from((1, 2, 3, 4, 5, 7)), ticks=TICKS)
    def change_the_rhythm(self, place: int, every: int, ticks: int) -> None:
        """The packets of a site come more often, or less."""
        self.every |= dict.fromkeys(self.at((place,)), every)
        self.wait(ticks)

    @rule(places=SOME_PLACES, ticks=TICKS)
    def stop_answering(self, places: tuple[int, ...], ticks: int) -> None:
        """From now on, these sites acknowledge nothing, and the others do."""
        self.deaf = set(self.at(places))
        self.wait(ticks)

    @rule(place=PLACES, unheard=SOME_PLACES, is_mutual=st.booleans(), ticks=TICKS)
    def report(self, place: int, unheard: tuple[int, ...], is_mutual: bool, ticks: int) -> None:
        """A site reports that it does not hear some others, which may include this one. They may say the same of it."""
        view = self.detector.view
        for reporter in self.at((place,)):
            others = sorted({view[each % len(view)] for each in unheard} - {reporter})
            self.detector.told(reporter, tuple(others), self.now_ms)
            for other in others if is_mutual else ():
                self.detector.told(other, (reporter,), self.now_ms)
        self.wait(ticks)

    @rule(places=SOME_PLACES, after_ms=st.sampled_from((0, 1)), ticks=TICKS)
    def doubt(self, places: tuple[int, ...], after_ms: int, ticks: int) -> None:
        """The agreement on views considers some sites gone, and one that has left.  Spec: FailureDetector!Doubt."""
        self.now_ms += after_ms
        self.detector.doubt([*self.at(places), Address.of_site(2, 99)], self.now_ms)
        self.wait(ticks)

    @rule(halves=st.sampled_from((1, 2, 3, 20)), extra_ms=st.sampled_from((0, 1)), ticks=TICKS)
    def pause(self, halves: int, extra_ms: int, ticks: int) -> None:
        """The site does nothing for so many half periods.  Spec: FailureDetector!Pause."""
        self.now_ms += halves * self.detector.pace.period_ms // 2 + extra_ms
        self.wait(ticks)

    @rule(leaver=st.none() | PLACES, joins=st.booleans(), non_voters=NON_VOTERS, ticks=TICKS)
    def change_the_view(self, leaver: int | None, joins: bool, non_voters: tuple[int, ...], ticks: int) -> None:
        """A site may leave, and a new incarnation join. Those outside the view send packets and reports."""
        gone = self.at(() if leaver is None else (leaver,))
        view = [site for site in self.detector.view if site not in gone]
        for node in [node for node in NODES if all(site.site != node for site in view)][: joins or len(view) < 3]:
            self.incarnations[node] += 1
            view.append(self.site_of(node))
        self.now_ms += 1
        self.watch(view, non_voters)
        for outsider in gone:
            self.detector.heard(outsider, self.now_ms)
            self.detector.told(outsider, tuple(view[-1:]), self.now_ms)
            for reporter in self.peers[:1]:
                self.detector.told(reporter, (outsider,), self.now_ms)
        self.wait(ticks)

    @rule(ticks=TICKS)
    def misuse(self, ticks: int) -> None:
        """The detector gets timers that it has not set, and inputs that it must refuse."""
        detector, who = self.detector, self.who
        unchecked = FailureDetectorMachine  # the rules must not see an input that is refused
        detector.timer_fired("another", self.now_ms + detector.pace.period_ms)
        detector.timer_fired(BEAT, self.now_ms)
        expect_refusal(who, "a view without it", LocalProtocolError, lambda: unchecked.watch(detector, (), self.now_ms))
        expect_refusal(who, "a time that is past", LocalProtocolError, lambda: unchecked.heard(detector, who, 0))
        for pace in INVALID_PACES:
            expect_refusal(who, f"the pace {pace}", LocalProtocolError, partial(Pace, **pace))
        self.wait(ticks)
