"""What failure detectors rely on: with few heartbeats, they are as right as with heartbeats from all sites to all."""

from __future__ import annotations

from typing import Any, Final

from vsync.protocols.failure_detector import Pace
from vsync.protocols.heartbeats import FEW
from vsync.types import Address
from vsync_dev.driven import DrivenSites
from vsync_dev.machines.broken import Demands

PERIOD_MS: Final = Pace().period_ms

PATIENCE_MS: Final = 3 * PERIOD_MS
"""The longest that a site may count as heard lately: the two periods that are promised, and one that has begun."""


class Guarantees(Demands):
    """What must hold in each period, and what must come to hold in the end. The machine notes its faults here."""

    def __init__(self, only: str | None, sites: DrivenSites) -> None:
        super().__init__(only)
        self.sites = sites
        self.crashed_ms: dict[Address, int] = {}
        self.spoilt: set[frozenset[Address]] = set()  # the pairs between which a channel has ever failed
        self.waits_ms: dict[tuple[Address, Address], int] = {}  # since when a site waits for an answer that cannot come
        self.datagrams = 0  # how many had been sent when the cost was last checked

    def check_silences(self) -> None:
        """A running site is heard of, whatever happens to the oldest. A crashed or partitioned one is not."""
        sites, now_ms = self.sites, self.sites.now_ms
        bound_ms = PATIENCE_MS + 3 * PERIOD_MS + 2 * sites.latency_ms
        waiting = [(who, other) for other, who in sites.cut if sender_of(sites, who, other)["queue"]]
        self.waits_ms = {pair: self.waits_ms.get(pair, now_ms) for pair in waiting}
        for who, linked in sites.linked.items():
            detector = detector_of(sites, who)
            for other in linked.site.views.current.sites:
                ms = detector["silence"].get(str(other), 0)
                if ms > bound_ms and other in sites.linked and frozenset({who, other}) not in self.spoilt:
                    is_excluded = who not in sites.site(other).views.current.sites
                    sentence = "{} has not heard of {} for {} ms, although both run and their channels work"
                    self.demand("AccurateInv", is_excluded, sentence, who, other, ms)
                if str(other) in detector["suspected"] and not self.spoilt:
                    sentence = "{} suspects {}, last heard {} ms ago, although it runs and no channel has failed"
                    self.demand("AccurateInv", other in self.crashed_ms, sentence, who, other, ms)
                if other in self.crashed_ms and not self.spoilt:
                    late_ms = now_ms - ms - self.crashed_ms[other]
                    sentence = "{} counts {} as heard {} ms after its crash, though no vouch may cover it that long"
                    self.demand("CompleteInv", late_ms <= bound_ms, sentence, who, other, late_ms)
                if (who, other) in self.waits_ms:
                    late_ms = now_ms - ms - self.waits_ms[who, other]
                    sentence = "{} counts {} as heard, although it has waited {} ms for an answer, and none can arrive"
                    self.demand("NoCutHiddenProp", late_ms <= bound_ms, sentence, who, other, late_ms)

    def are_crashed_excluded(self) -> bool:
        """If no channel has failed, each view comes to have just the running sites."""
        views = {linked.site.views.current.sites for linked in self.sites.linked.values()}
        return bool(self.spoilt) or views <= {tuple(self.sites.linked)}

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
