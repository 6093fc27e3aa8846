"""One failure detector among peers that fall silent, come back, crash, stop answering and report each other.

The peers run no protocol. They do whatever is drawn, so a short run reaches combinations that real delays and
partitions cause only rarely. Time passes in *ticks* of half a period, so that silences often end exactly at a limit.
Each rule ends by letting some ticks pass. The system's model runs several detectors together.

Spec: FailureDetector.
Mutants: ``support.mutants.failure_detector``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from itertools import combinations, permutations
from typing import Final

from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from models.protocols.failure_detector.guarantees import PATIENCE, Guarantees
from models.protocols.failure_detector.observer import Observer, Step, Variables
from models.protocols.failure_detector.step_rules import DetectorRules
from models.search.state_machine import Search
from vsync.effects import FailureDetectorEffect, SendToSite, SetTimer, Suspect, Trust
from vsync.messages import Unheard
from vsync.protocols.failure_detector import BEAT, FailureDetectorMachine, Pace
from vsync.types import Address

PACES: Final = (
    Pace(period_ms=100, floor_ms=400, cap_ms=1000, slack_ms=50),
    Pace(period_ms=100, floor_ms=500, cap_ms=500, slack_ms=0),
    Pace(period_ms=40, floor_ms=120, cap_ms=240, slack_ms=20),
)
NODES: Final = (1, 2, 3, 4, 5)  # the detector is at the first

Places = tuple[int, ...]
"""A place counts round the peers, so that each rule can be applied to each view."""

PLACE: Final = st.integers(0, 11)
PLACES: Final = st.sampled_from([places for size in (1, 0, 2, 3, 4) for places in combinations(range(4), size)])
NON_VOTERS: Final = st.sampled_from([(), (), (), (0,), (1,), (2,), (3,), (0, 2), (1, 2), (2, 3)])
TICKS: Final = st.sampled_from((0, 1, 3, 5, 7, 10, 14, 20, 36))


class FailureDetectorSearch(Search):
    """A detector, and what its peers do at present."""

    protocols = ("FailureDetector",)
    steps = 20
    runs = 200
    runs_in_verify = 75
    long_runs = 800
    hard_situations = (
        "a late site waits for another",
        "an outage ends",
        "only some sites are excused",
        "a silent site is reported",
        "a site that does not answer is reported",
        "a one-way partition lasts",
        "a partial partition lasts",
        "one site is partitioned from half of the voters",
    )

    def __init__(self) -> None:
        super().__init__()
        self.who = Address.of_site(1)
        self.now_ms = self.ticks = self.timer_ms = 0
        self.incarnations = dict.fromkeys(NODES, 1)
        self.gone: list[Address] = []  # the sites that have left the view
        self.crashed: set[Address] = set()
        self.silent_until: dict[Address, int] = {}  # in ticks
        self.every: dict[Address, int] = {}  # how many ticks lie between two packets of a site, if not two
        self.deaf: set[Address] = set()  # the sites that acknowledge nothing
        self.variables = Variables()  # of the detector, after its last step
        self.timer_first = False  # whether the timer fires before the packets of the same tick arrive
        self.pauses_every = 0  # after how many ticks an overloaded site is paused again
        self.create(PACES[0])

    def create(self, pace: Pace) -> None:
        self.pace = pace
        self.detector = FailureDetectorMachine(self.who, pace)
        self.seen = Observer(self.who, pace, self.detector.apart)
        self.guarantees = Guarantees(self.demand, self.seen, self.situations)
        self.step_rules = DetectorRules(self.seen, self.situations)

    def at(self, places: Iterable[int]) -> list[Address]:
        peers = [*self.seen.peers]
        return sorted({peers[place % len(peers)] for place in places})

    def tell(self, sentence: str, *values: object) -> None:
        self.history.add("{} ms: " + sentence, self.now_ms, *values)

    # -- Inputs ---------------------------------------------------------------------------------

    def watch(self, view: list[Address], non_voters: Places) -> None:
        without_vote = [view[place] for place in non_voters if place < len(view)]
        self.tell("{} installs the view {}, with the non-voters {}", self.who, view, without_vote)
        self.seen.read_clock(self.now_ms)
        self.seen.watch(tuple(view), without_vote)
        self.give(Step(), lambda: self.detector.watch(tuple(view), self.now_ms, non_voters=without_vote))

    def hear(self, site: Address) -> None:
        seen = self.seen
        seen.read_clock(self.now_ms)
        if site not in seen.peers:
            self.tell("{} gets a packet from {}, which is not in the view", self.who, site)
        elif seen.is_silent(site):
            self.tell("{} hears {} after a silence of {} ms", self.who, site, seen.now_ms - seen.peers[site].heard_ms)
        is_routine = site in seen.peers and not seen.is_silent(site) and site not in self.variables.suspected
        self.give(seen.hear(site), lambda: self.detector.heard(site, self.now_ms), is_routine=is_routine)

    def hear_report(self, site: Address, unheard: Sequence[Address]) -> None:
        self.tell("{} reports that it does not hear {}", site, unheard)
        self.seen.read_clock(self.now_ms)
        self.seen.report(site, tuple(unheard))
        self.give(Step(), lambda: self.detector.told(site, tuple(unheard), self.now_ms))

    def sleep(self, ms: int) -> None:
        self.tell("{} is paused for {} ms", self.who, ms)
        self.now_ms += ms

    def fire_if_due(self) -> None:
        if self.now_ms >= self.timer_ms:
            self.seen.unanswered(self.deaf)
            self.attempt(lambda: self.detector.unanswered(self.deaf))
            self.seen.read_clock(self.now_ms)
            self.give(Step(is_timer=True), lambda: self.detector.timer_fired(BEAT, self.now_ms))

    def give(self, step: Step, call: Callable[[], list[FailureDetectorEffect]], *, is_routine: bool = False) -> None:
        """Give the detector an input, and check the step. A routine packet without effects is checked with the next."""

        def take() -> None:
            step.effects = call()
            if is_routine and not step.effects:
                return
            for effect in step.effects:
                self.carry_out(effect)
            snapshot = self.detector.snapshot()
            self.guarantees.check_view(snapshot)
            suspected, blamed = ({*map(Address.parse, snapshot[name])} for name in ("suspected", "blamed"))
            step.before, step.after = self.variables, Variables(suspected, blamed, snapshot)
            self.variables = step.after
            if self.checks_steps:
                self.step_rules.check(step)
            self.guarantees.check(step)

        self.attempt(take)

    def carry_out(self, effect: FailureDetectorEffect) -> None:
        match effect:
            case SetTimer(min_ms=delay_ms):
                self.timer_ms, self.seen.timer_ms = self.now_ms + delay_ms, self.seen.now_ms + delay_ms
            case Suspect(site=site) | Trust(site=site):
                self.tell("{} {} {}", self.who, "suspects" if isinstance(effect, Suspect) else "trusts", site)
            case SendToSite(to=to, payload=Unheard(sites=sites)) if to == min(self.seen.peers):
                self.tell("{} reports that it does not hear {}", self.who, sites)

    # -- Rules ----------------------------------------------------------------------------------

    @initialize(
        pace=st.sampled_from(PACES),
        order=st.sampled_from([*permutations(NODES)]),
        sites=st.sampled_from((4, 3, 5, 4, 5, 2)),
        non_voters=NON_VOTERS,
        timer_first=st.booleans(),
    )
    def begin(self, pace: Pace, order: tuple[int, ...], sites: int, non_voters: Places, timer_first: bool) -> None:
        """The site installs its first view, in which the order of age is not that of the addresses."""
        self.create(pace)
        self.now_ms, self.timer_first = 5000, timer_first
        self.watch([Address.of_site(node) for node in order if node <= sites], non_voters)

    @rule(ticks=TICKS)
    def wait(self, ticks: int) -> None:
        """Time passes, in which packets arrive and the timer fires.  Spec: FailureDetector!Tick."""
        for _ in range(ticks):
            self.ticks += 1
            self.now_ms += self.pace.period_ms // 2
            if self.pauses_every and self.ticks % self.pauses_every == 0:
                self.sleep(self.pace.cap_ms)
            if self.timer_first:
                self.fire_if_due()
            for site in self.seen.peers:
                is_silent = site in self.crashed or self.ticks < self.silent_until.get(site, 0)
                if not is_silent and (self.ticks + site.site) % self.every.get(site, 2) == 0:
                    self.hear(site)
            self.fire_if_due()

    @rule(places=PLACES, length=st.sampled_from((5, 7, 9, 12, 18, 30, 60)), ticks=TICKS)
    def fall_silent(self, places: Places, length: int, ticks: int) -> None:
        """Some sites fall silent together, for so many ticks."""
        self.tell("{} fall silent", self.at(places))
        self.silent_until |= dict.fromkeys(self.at(places), self.ticks + length)
        self.wait(ticks)

    @rule(first=PLACE, then=PLACES, apart=st.integers(1, 6), length=st.sampled_from((3, 6, 10, 24)), ticks=TICKS)
    def fall_silent_in_turn(self, first: int, then: Places, apart: int, length: int, ticks: int) -> None:
        """One site falls silent, and some ticks later these others, or else all. They come back together."""
        self.fall_silent((first,), apart + length, ticks=apart)
        self.fall_silent(then if len(then) > 1 else (0, 1, 2, 3), length, ticks)

    @rule(place=PLACE, every=st.sampled_from((1, 2, 3, 4, 5, 7, 10)), ticks=TICKS)
    def change_the_rhythm(self, place: int, every: int, ticks: int) -> None:
        """The packets of a site come more often, or less."""
        self.every |= dict.fromkeys(self.at([place]), every)
        self.wait(ticks)

    @rule(place=PLACE, ticks=TICKS)
    def crash(self, place: int, ticks: int) -> None:
        """A site falls silent for ever, unless another already has.  Spec: FailureDetector!Crash."""
        if not self.crashed:
            self.crashed = {*self.at([place])}
            self.tell("{} crashes", *self.crashed)
        self.wait(ticks)

    @rule()
    def let_the_faults_last(self) -> None:
        """Time passes until the detector has done what it owes about partitions, or it has taken too long."""
        for _ in range(PATIENCE * self.pace.cap_ms // self.pace.period_ms + 1):
            if not self.guarantees.owed:
                return
            self.wait(2)

    @rule(places=PLACES, ticks=TICKS)
    def stop_answering(self, places: Places, ticks: int) -> None:
        """From now on, these sites acknowledge nothing, and the others do."""
        self.deaf = {*self.at(places)}
        self.tell("the sites that do not answer are now {}", self.at(places))
        self.wait(ticks)

    @rule(place=PLACE, unheard=PLACES, is_mutual=st.booleans(), lasts=st.booleans(), ticks=TICKS)
    def partition(self, place: int, unheard: Places, is_mutual: bool, lasts: bool, ticks: int) -> None:
        """A site reports that it does not hear some others, which may include this one. They may say the same of it.

        A partition that lasts is the only fault for so long that the detector must act on it.
        """
        if lasts:
            self.heal()
        (site,), view = self.at([place]), self.seen.view
        others = sorted({view[each % len(view)] for each in unheard} - {site})
        self.hear_report(site, others)
        for other in others if is_mutual else ():
            if other != self.who:
                self.hear_report(other, [site])
        self.wait(2 * (self.pace.cap_ms // self.pace.period_ms + 6) if lasts else ticks)
        if lasts:
            self.let_the_faults_last()

    @rule(places=PLACES, after_ms=st.sampled_from((0, 1)), ticks=TICKS)
    def doubt(self, places: Places, after_ms: int, ticks: int) -> None:
        """The agreement on views considers some sites gone, and those that have left.  Spec: FailureDetector!Doubt."""
        self.now_ms += after_ms
        sites = self.at(places)
        self.tell("{} is told to doubt {}", self.who, sites + self.gone)
        self.seen.read_clock(self.now_ms)
        self.give(Step(doubted={*sites}), lambda: self.detector.doubt(sites + self.gone, self.now_ms))
        self.wait(ticks)

    @rule(halves=st.sampled_from((1, 2, 3, 20)), more_ms=st.integers(0, 1), every=st.integers(0, 4), ticks=TICKS)
    def pause(self, halves: int, more_ms: int, every: int, ticks: int) -> None:
        """The site is paused for so many half periods, and perhaps again and again.  Spec: FailureDetector!Pause."""
        self.sleep(halves * self.pace.period_ms // 2 + more_ms)
        self.pauses_every = every
        self.wait(ticks)

    @rule(leaver=st.none() | PLACE, joins=st.booleans(), non_voters=NON_VOTERS, ticks=TICKS)
    def change_the_view(self, leaver: int | None, joins: bool, non_voters: Places, ticks: int) -> None:
        """A crashed site and another may leave, and a new incarnation join.  Spec: FailureDetector!Watch."""
        if leaver is not None:
            self.gone, self.crashed = sorted({*self.at([leaver]), *self.crashed}), set()
        view = [site for site in self.seen.view if site not in self.gone]
        for node in [node for node in NODES if all(site.site != node for site in view)][: joins or len(view) < 3]:
            self.incarnations[node] += 1
            view.append(Address.of_site(node, self.incarnations[node]))
        self.now_ms += 1
        self.watch(view, non_voters)
        self.wait(ticks)

    @rule(place=PLACE, ticks=TICKS)
    def hear_outsiders(self, place: int, ticks: int) -> None:
        """Packets and reports come from sites that have left and from a peer's successor, and a report about them."""
        (peer,) = self.at([place])
        outsiders = [*self.gone, Address.of_site(peer.site, 99)]
        for site in outsiders:
            self.hear(site)
            self.hear_report(site, [peer])
        self.hear_report(peer, outsiders)
        self.wait(ticks)

    @rule(ticks=TICKS)
    def misuse(self, ticks: int) -> None:
        """The detector gets a stale timer, and inputs that it must refuse."""
        if self.checks_steps:
            self.attempt(lambda: self.step_rules.check_invalid_inputs(self.detector))
        self.wait(ticks)

    # -- The end --------------------------------------------------------------------------------

    def heal(self) -> None:
        """End all faults but crashes."""
        self.tell("all sites that run are heard and answer from now on")
        self.silent_until, self.every, self.deaf = {}, {}, set()
        for site, peer in self.seen.peers.items():
            if peer.report and site not in self.crashed:
                self.hear_report(site, [])

    def calm_down(self) -> None:
        """The first packets may excuse a crashed site. From then on, it has its timeout, until the next timer."""
        if self.seen.view:
            self.heal()
            self.pauses_every = 0
            self.wait(2 * (self.pace.cap_ms // self.pace.period_ms + 3))

    def at_rest(self) -> None:
        self.guarantees.at_rest(self.crashed)
