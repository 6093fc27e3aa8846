"""Heartbeats over links: as few as the failure detectors need.

A detector asks for a heartbeat to each site of its view, once in a period. This module decides what is sent for it.

- Every datagram shows that its sender runs. So a busy link needs no heartbeat, and on an idle one it is a mere
  acknowledgement, which nobody answers. If data is unacknowledged, its oldest fragment is sent again instead.
- In a large view, heartbeats are gathered. Each site exchanges them with the oldest one, which vouches for the others.
- A site that was not heard of lately, in either way, gets a probe: a packet, which its link answers. So nothing depends
  on the oldest site, or on whether the other one has the same view.
- A site takes nobody's word for another from which it awaits an answer: the two may not reach each other.

Spec: Heartbeats.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from typing import Final, Literal

from vsync.messages import Vouch
from vsync.protocols.failure_detector import FailureDetectorMachine
from vsync.protocols.link import LinkMachine, Links
from vsync.types import Address, SiteView

FEW = 8
"""In a view with more sites, heartbeats are gathered."""

BUSY: Final = 4
"""A link is busy if it has sent a datagram in the last quarter of a period."""

Sign = Literal["nothing", "beat", "probe", "vouch"]


class Heartbeats:
    """The heartbeats of one site. ``stalled`` are the peers that have acknowledged nothing for a period, but should."""

    def __init__(self, detector: FailureDetectorMachine, links: Links) -> None:
        self.detector = detector
        self.links = links
        self.stalled: set[Address] = set()
        self._acknowledged: dict[Address, int] = {}  # how much each peer had acknowledged a period ago

    def period_over(self) -> None:
        """Note who has not answered in this period, and tell the detector."""
        before = self._acknowledged
        self._acknowledged = {peer: link.acknowledged for peer, link in self.links.linked.items() if link.queue}
        self.stalled = {peer for peer, number in self._acknowledged.items() if before.get(peer) == number}
        self.detector.unanswered(self.stalled)

    def sign(self, to: Address, link: LinkMachine | None) -> Sign:
        """What this site gets in the present period, over this link.  Spec: Heartbeats!Round."""
        detector = self.detector
        if to in self.stalled or to not in detector.records:
            return "beat"
        is_large, oldest = len(detector.view) > FEW, detector.view[0]
        if is_large and detector.who == oldest:
            return "vouch"
        if link is None or not link.queue:
            if not self.lately(to):
                return "probe"
            if is_large and to != oldest:
                return "nothing"
        is_busy = link is not None and BUSY * (detector.now_ms - link.spoke_ms) < detector.pace.period_ms
        return "nothing" if is_busy else "beat"

    def lately(self, site: Address) -> bool:
        """Whether the site was heard of in the last two periods.  Spec: Heartbeats!Lately."""
        return self.detector.silence(site) <= self.detector.apart

    def vouched(self, view: SiteView) -> Vouch:
        """What the oldest site tells the others.  Spec: Heartbeats!Vouched."""
        return Vouch(view=view.id, but=tuple([site for site in self.detector.watched if not self.lately(site)]))

    def believed(self, source: Address, vouch: Vouch, view: SiteView | None) -> list[Address]:
        """The sites that count as heard when this has come.  Spec: Heartbeats!Hears, Believes."""
        if view is None or (view.id, view.sites[0]) != (vouch.view, source):
            return []
        unheard = {source, *vouch.but, *self.stalled}
        return [site for site in self.detector.watched if site not in unheard]
