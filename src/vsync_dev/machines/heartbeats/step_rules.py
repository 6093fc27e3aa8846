"""The rules of heartbeats: which sign of life each peer gets in a period, and which vouches a site believes.

They read what the site's links and its failure detector know, which have rules of their own.

Spec: Heartbeats (Round, Lately, Vouched, Believes).
"""

from __future__ import annotations

from collections.abc import Iterable

from vsync.messages import Vouch
from vsync.protocols.failure_detector import FailureDetectorMachine
from vsync.protocols.heartbeats import Heartbeats, Sign
from vsync.protocols.link import LinkMachine, Links
from vsync.types import Address, SiteView
from vsync_dev.machines.expecting import expect

SMALL_VIEW_MAX = 8
VOUCHES_MAX = 8
TURN_PERIODS = 10


class CheckedHeartbeats(Heartbeats):
    """Heartbeats that check each of their decisions."""

    def __init__(self, detector: FailureDetectorMachine, links: Links, situations: set[str]) -> None:
        super().__init__(detector, links)
        self.who, self.situations = detector.who, situations
        self.period = 0
        self.awaited: set[tuple[Address, int]] = set()  # each link's oldest fragment when the last period ended
        self.stuck: set[Address] = set()  # the peers for which that was the same as a period earlier
        self.to_probe: set[Address] = set()

    @property
    def peers(self) -> list[Address]:
        return [site for site in self.detector.view if site != self.who]

    def is_recent(self, site: Address) -> bool:
        return self.detector.now_ms - self.detector.records[site].heard_ms <= 2 * self.detector.pace.period_ms

    def period_over(self) -> None:
        """A peer that is heard but acknowledges nothing is mute. Every tenth period, the next peer is to be probed."""
        awaited = {(peer, link.acknowledged + 1) for peer, link in self.links.linked.items() if link.queue}
        self.stuck = {peer for peer, _ in awaited & self.awaited}
        if {peer for peer, _ in awaited - self.awaited} & {peer for peer, _ in self.awaited}:
            self.situations.add("a busy link makes progress")
        self.awaited, self.period = awaited, self.period + 1
        heard = [site for site in self.peers if site in self.stuck and self.is_recent(site)]
        mute = {site: self.detector.mute.get(site, 0) + 1 for site in heard}
        due = self.to_probe
        if self.period % TURN_PERIODS == 0 and self.peers:
            view = self.detector.view
            after_this_one = view[view.index(self.who) + 1 :] + view[: view.index(self.who)]
            due = {*due, after_this_one[self.period // TURN_PERIODS % len(after_this_one)]} & {*self.peers}
        super().period_over()
        self.to_probe = due
        expect(self.who, "the stalled peers", self.stalled, self.stuck)
        expect(self.who, "the periods for which peers are mute", self.detector.mute, mute)
        expect(self.who, "the peers to probe", self.doubted, due)

    def doubt(self, sites: Iterable[Address]) -> None:
        sites = tuple(sites)
        super().doubt(sites)
        self.to_probe = {site for site in self.peers if site in self.to_probe or site in sites}
        expect(self.who, "the peers to probe", self.doubted, self.to_probe)

    def sign(self, to: Address, link: LinkMachine | None) -> Sign:
        due, why = self.sign_due(to, link)
        self.situations.add(why)
        self.to_probe -= {to} & {*self.peers}
        sign = super().sign(to, link)
        if sign != due:
            expect(self.who, f"the sign for {to}, which is {why}", sign, due)
        return sign

    def sign_due(self, to: Address, link: LinkMachine | None) -> tuple[Sign, str]:
        """Return the cheapest sign that will do, and what kind of peer gets it."""
        view, queued = self.detector.view, len(link.queue) if link else 0
        relay = view[0] if len(view) > SMALL_VIEW_MAX else None
        if to not in self.peers:
            return "beat", "outside the view"
        if to in self.stuck:
            if self.who != relay:
                return "beat", "stalled"
            return (
                ("vouch", "stalled with few vouches") if queued < VOUCHES_MAX else ("beat", "stalled with many vouches")
            )
        if self.who == relay:
            return "vouch", "served by the oldest site"
        if not queued and not self.is_recent(to):
            return "probe", "not heard lately"
        if not queued and to in self.to_probe:
            return "probe", "doubted"
        if not queued and relay not in (None, to):
            return "nothing", "vouched for"
        if link and self.detector.now_ms - link.spoke_ms < self.detector.pace.period_ms / 4:
            return "nothing", "on a busy link"
        return "beat", "on a quiet link"

    def vouched(self, view: SiteView) -> Vouch:
        vouch = super().vouched(view)
        unheard = tuple(site for site in self.peers if not self.is_recent(site))
        if unheard:
            self.situations.add("a vouch leaves out a site")
        expect(self.who, "the vouch", vouch, Vouch(view=view.id, but=unheard))
        return vouch

    def believed(self, source: Address, vouch: Vouch, view: SiteView | None) -> list[Address]:
        """Only the oldest site of the same view is believed, and not about a stalled peer."""
        believed, due = super().believed(source, vouch, view), []
        if view is not None and vouch.view == view.id and source == view.sites[0]:
            covered = [site for site in self.peers if site != source and site not in vouch.but]
            due = [site for site in covered if site not in self.stuck]
            if due != covered:
                self.situations.add("a vouch for a stalled peer")
        expect(self.who, "the sites that a vouch shows to be alive", believed, due)
        return believed
