"""Short random runs of one failure detector, in which each step is checked against its rules.

All times are multiples of 50 ms, so that silences often end exactly at a limit.
"""

from __future__ import annotations

from random import Random

from vsync.protocols.failure_detector import BEAT, Pace
from vsync.types import Address
from vsync_dev.machines.failure_detector.step_rules import CheckedDetector

PACE = Pace(period_ms=100, floor_ms=400, cap_ms=1000)
SITES = tuple(map(Address.of_site, range(1, 7)))
TICKS = 120


class DetectorRun:
    """One run, in which the other sites fall silent, come back, stop answering and report each other."""

    def __init__(self, seed):
        self.chance = chance = Random(seed)
        self.who = chance.choice(SITES[:2])
        self.detector = CheckedDetector(self.who, PACE, situations=set())
        self.now_ms = 0
        self.silent, self.deaf = set(), set()

    def run(self):
        chance, detector = self.chance, self.detector
        events = (
            self.fall_silent,
            self.come_back,
            self.stop_answering,
            self.report,
            self.doubt,
            self.watch,
            self.pause,
        )
        weights = [10 ** chance.random() for _ in events]
        busy, regular = chance.choice((0.1, 0.3)), chance.choice((0.4, 0.9))
        self.watch()
        for _ in range(TICKS):
            self.now_ms += 50
            if chance.random() < busy:
                chance.choices(events, weights)[0]()
            for site in (*detector.rules.peers, SITES[-1]):
                if site not in self.silent and chance.random() < regular:
                    detector.heard(site, self.now_ms)
            if detector.rules.is_timer_due(self.now_ms) and chance.random() < 0.9:
                detector.unanswered(self.deaf)
                detector.timer_fired(BEAT, self.now_ms)

    def some(self):
        return self.chance.sample(SITES, self.chance.choice((0, 1, 1, 2, 4, 6)))

    def fall_silent(self):
        self.silent.update(self.some())

    def come_back(self):
        self.silent.difference_update(self.some() + self.some())

    def stop_answering(self):
        self.deaf = set(self.some())

    def pause(self):
        self.now_ms += self.chance.choice((50, 150, 1000))

    def watch(self):
        sites = self.chance.sample(SITES[:-1], self.chance.randint(1, 5))
        self.detector.watch(tuple(sorted({self.who, *sites})), self.now_ms)

    def doubt(self):
        self.detector.doubt(self.some(), self.now_ms)

    def report(self):
        site = self.chance.choice(SITES[1:] if self.who == SITES[0] else SITES[2:])
        self.detector.told(site, tuple(other for other in self.some()[:2] if other != site), self.now_ms)
