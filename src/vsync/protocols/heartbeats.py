"""Heartbeats over links: as few as the failure detectors need.

Once per *period*, a failure detector asks for a heartbeat to each other site. Among 50 sites, that would be 2,450
packets per period. So ``sign`` chooses the cheapest sign of life that will do for each peer:

- *Nothing*, if the link has just carried a datagram anyway.
- A *beat*: the link repeats an acknowledgement or unacknowledged data. It needs no answer.
- A *vouch*. In a large view, each site exchanges heartbeats only with the oldest one. That site tells all others whom
  it has heard recently, and they count those sites as heard.
- A *probe*: a packet that the peer's link must acknowledge.

For example, the oldest site A vouches for B and C, which therefore send each other nothing. If A crashes, B hears no
more of C, and would suspect it wrongly. So B probes each site that was neither heard nor vouched for ``lately``.

Only an answer shows that the peer hears *this* site. So to detect one-way partitions, each site also probes the others
in turn, and any site that is reported to it as failed (``doubt``). A peer is *stalled* if it has left data
unacknowledged for a whole period.

The detector has an entry in ``records`` for each other site of the view. A link's ``queue`` is its unacknowledged data.
``vsync.site.link_heartbeats`` sends what is chosen here.

Spec: Heartbeats.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, Literal

from vsync.messages import Vouch
from vsync.protocols.failure_detector import FailureDetectorMachine
from vsync.protocols.link import LinkMachine, Links
from vsync.types import Address, SiteView

FEW = 8
"""In a view with more sites, the oldest site relays the heartbeats."""

BUSY: Final = 4
"""A link is busy if it has sent a datagram in the last quarter of a period."""

TURN_PERIODS: Final = 10
"""Once in this many periods, a site probes the next site in turn."""

VOUCHES_MAX: Final = 8
"""Up to this many fragments may be queued for a stalled peer that still gets vouches: its latency may be high."""

Sign = Literal["nothing", "beat", "probe", "vouch"]
"""What a peer gets in one period: nothing, a bare heartbeat, one that it must acknowledge, or a vouch."""


class Heartbeats:
    """Decides which heartbeats one site sends, and which vouches it believes."""

    def __init__(self, detector: FailureDetectorMachine, links: Links) -> None:
        self.detector = detector  # read for the view and the silences, and told who does not answer
        self.links = links  # read for what each peer has acknowledged
        self.stalled: set[Address] = set()  # the peers that have left data unacknowledged for a whole period
        self.doubted: set[Address] = set()  # the sites to probe in the next period
        self._periods = 0  # how many periods have passed
        # For each peer with unacknowledged data: how much it had acknowledged when the last period ended.
        self._acknowledged: dict[Address, int] = {}

    def period_over(self) -> None:
        """Note who has not answered in this period, and tell the detector.  Spec: Heartbeats!Round."""
        before = self._acknowledged
        self._acknowledged = {peer: link.acknowledged for peer, link in self.links.linked.items() if link.queue}
        # A busy link always has something in flight, so only a peer that has made no progress counts.
        self.stalled = {peer for peer, number in self._acknowledged.items() if before.get(peer) == number}
        self.detector.unanswered(self.stalled)
        self._periods += 1
        view = self.detector.view
        if self._periods % TURN_PERIODS == 0 and len(view) > 1:
            # The distance to the probed site goes round from 1 to n - 1, so each other site has its turn.
            ahead = 1 + self._periods // TURN_PERIODS % (len(view) - 1)
            self.doubt([view[(view.index(self.detector.who) + ahead) % len(view)]])

    def doubt(self, sites: Iterable[Address]) -> None:
        """Probe these sites in the next period, to find out whether they hear this one.  Spec: Heartbeats!Doubt."""
        self.doubted = self.detector.records.keys() & {*self.doubted, *sites}

    def sign(self, to: Address, link: LinkMachine | None) -> Sign:
        """Decide what the peer ``to`` gets in the current period, over this link.  Spec: Heartbeats!Sign."""
        detector = self.detector
        if to not in detector.records:  # a site outside the view, which no vouch covers
            return "beat"
        is_doubted = to in self.doubted
        self.doubted.discard(to)
        is_large = len(detector.view) > FEW
        oldest = detector.view[0]
        queued = len(link.queue) if link else 0
        # Vouches go through the link. Without a bound they would pile up for a peer that does not answer.
        if is_large and detector.who == oldest and (to not in self.stalled or queued < VOUCHES_MAX):
            return "vouch"
        # The data that it has not acknowledged already serves as a probe.
        if to in self.stalled:
            return "beat"
        if not queued:
            # Without this probe, all sites of a large view would seem to have failed when the oldest one crashes.
            if is_doubted or not self.lately(to):
                return "probe"
            # The oldest site vouches for this one.
            if is_large and to != oldest:
                return "nothing"
        # `spoke_ms` is when the link last sent something. If that was just now, the peer has its sign of life.
        is_busy = link is not None and BUSY * (detector.now_ms - link.spoke_ms) < detector.pace.period_ms
        return "nothing" if is_busy else "beat"

    def lately(self, site: Address) -> bool:
        """Whether the site was heard or vouched for in the last two periods.  Spec: Heartbeats!Lately."""
        return self.detector.silence(site) <= self.detector.apart  # `apart` is two periods

    def vouched(self, view: SiteView) -> Vouch:
        """Return the oldest site's vouch, which names the sites that it has *not* heard recently.

        Spec: Heartbeats!Vouched.
        """
        return Vouch(view=view.id, but=tuple([site for site in self.detector.watched if not self.lately(site)]))

    def believed(self, source: Address, vouch: Vouch, view: SiteView | None) -> list[Address]:
        """The sites that count as heard when this vouch arrives.  Spec: Heartbeats!Hears, Believes."""
        # A vouch stands for all sites of its view that it does not name. In another view it could cover a site that its
        # sender does not even watch.
        if view is None or (view.id, view.sites[0]) != (vouch.view, source):
            return []
        # If a vouch counted for a stalled peer, it would hide a partition between that peer and this site.
        unheard = {source, *vouch.but, *self.stalled}
        return [site for site in self.detector.watched if site not in unheard]
