"""What failure detectors rely on: with few heartbeats, they are as right as with heartbeats from all sites to all."""

from __future__ import annotations

import math
from typing import Any, Final

from models.runs.driven import DrivenSites
from models.search.broken import Demands
from vsync.protocols.failure_detector import Pace
from vsync.protocols.heartbeats import FEW
from vsync.types import Address

PERIOD_MS: Final = Pace().period_ms

PATIENCE_MS: Final = 3 * PERIOD_MS
"""The longest that a site may count as heard lately: the two periods that are promised, and one that has begun."""

SETTLING_MS: Final = 2 * Pace().floor_ms
"""How long a suspicion may outlast the partition that has caused it: reports of it must arrive, and be withdrawn."""


class Guarantees(Demands):
    """What must hold in each period, and what must come to hold in the end. The machine notes its faults here."""

    def __init__(self, only: str | None, sites: DrivenSites) -> None:
        super().__init__(only)
        self.sites = sites
        self.crashed_ms: dict[Address, int] = {}
        self.healed_ms: dict[frozenset[Address], int] = {}  # for each pair: when a failure of its channels last ended
        self.waits_ms: dict[tuple[Address, Address], int] = {}  # since when a site waits for an answer that cannot come
        self.datagrams = 0  # how many had been sent when the cost was last checked

    def note_heal(self) -> None:
        """The channels that are cut are about to work again."""
        self.healed_ms |= dict.fromkeys(map(frozenset, self.sites.cut), self.sites.now_ms)
        self.waits_ms.clear()

    def working_ms(self, who: Address, other: Address) -> float:
        """For how long both channels between two sites have worked."""
        if {(who, other), (other, who)} & self.sites.cut:
            return 0
        return self.sites.now_ms - self.healed_ms.get(frozenset({who, other}), -math.inf)

    def calm_ms(self) -> float:
        """For how long all channels have worked."""
        return 0 if self.sites.cut else self.sites.now_ms - max(self.healed_ms.values(), default=-math.inf)

    def check_silences(self) -> None:
        """A running site is heard of, whatever happens to the oldest. A crashed or partitioned one is not.

        A failed channel excuses a silence only until there has been time to ask again, and to be answered.
        """
        sites, now_ms, calm_ms = self.sites, self.sites.now_ms, self.calm_ms()
        answer_ms = 3 * PERIOD_MS + 2 * sites.latency_ms
        bound_ms = PATIENCE_MS + answer_ms
        waiting = [(who, other) for other, who in sites.cut if sender_of(sites, who, other)["queue"]]
        self.waits_ms = {pair: self.waits_ms.get(pair, now_ms) for pair in waiting}
        for who, linked in sites.linked.items():
            detector = detector_of(sites, who)
            for other in linked.site.views.current.sites:
                ms = detector["silence"].get(str(other), 0)
                if ms > bound_ms and self.watches(other, who) and self.working_ms(who, other) > answer_ms:
                    sentence = "{} has not heard of {} for {} ms, although both run and their channels work"
                    self.demand("AccurateInv", False, sentence, who, other, ms)
                if str(other) in detector["suspected"] and calm_ms > SETTLING_MS:
                    sentence = "{} suspects {}, last heard {} ms ago, although it runs and all channels work"
                    self.demand("AccurateInv", not self.watches(other, who), sentence, who, other, ms)
                if other in self.crashed_ms:
                    # A vouch that a failed channel has held up arrives late.
                    late_ms = min(now_ms - self.crashed_ms[other], calm_ms) - ms
                    sentence = "{} counts {} as heard {} ms after its crash, though no vouch may cover it that long"
                    self.demand("CompleteInv", late_ms <= bound_ms, sentence, who, other, late_ms)
                if (who, other) in self.waits_ms:
                    late_ms = now_ms - ms - self.waits_ms[who, other]
                    sentence = "{} counts {} as heard, although it has waited {} ms for an answer, and none can arrive"
                    self.demand("NoCutHiddenProp", late_ms <= bound_ms, sentence, who, other, late_ms)

    def watches(self, who: Address, other: Address) -> bool:
        """Whether a site runs, and has the other in its view. Only then does it owe that one any heartbeats."""
        return who in self.sites.linked and other in self.sites.site(who).views.current.sites

    def are_crashed_excluded(self) -> bool:
        """Each view comes to have just the running sites, unless these are no majority of the latest."""
        running = tuple(self.sites.linked)
        views = [self.sites.site(who).views.current for who in running]
        latest = max(views, key=lambda view: view.id).sites
        return 2 * len({*latest} & {*running}) <= len(latest) or all(view.sites == running for view in views)

    def is_cut_noticed(self) -> bool:
        """Even an idle site distrusts one that it cannot hear. If it hears nobody, another distrusts it."""
        cut = self.sites.cut
        pairs = cut if len(cut) > 1 else [(to, source) for source, to in cut]
        detectors = [(detector_of(self.sites, who), str(other)) for who, other in pairs if who in self.sites.linked]
        return not detectors or any(other in of["suspected"] or other not in of["view"] for of, other in detectors)

    def is_cheap(self) -> bool:
        """In a large and idle view, a site costs a beat, a vouch and its acknowledgement, and perhaps their repeats."""
        before, self.datagrams = self.datagrams, self.sites.datagrams
        return len(self.sites.linked) <= FEW or self.datagrams - before <= 5 * len(self.sites.linked)


def detector_of(sites: DrivenSites, who: Address) -> dict[str, Any]:
    """The variables of a site's failure detector."""
    detector = sites.site(who).detector
    assert detector is not None
    return detector.snapshot()


def sender_of(sites: DrivenSites, who: Address, peer: Address) -> Any:
    """The variables of a site's link to a peer: its unacknowledged ``queue``, ``sent`` and ``acknowledged``."""
    link = sites.linked[who].links.linked.get(peer) if who in sites.linked else None
    return link.snapshot()["sender"] if link else {"queue": [], "sent": 0, "acknowledged": 0}
