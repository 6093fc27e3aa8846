"""Membership: connects the failure detector with the agreement on the views of the sites.

The failure detector decides whom this site *suspects*, and the agreement (``views``) turns suspicions into the next
view. Neither calls the other, so this class carries what each has to know. For example, A, B and C are in a view, and C
crashes. At A:

1. The detector returns ``Suspect(C)``. ``detected`` gives that to the agreement, which proposes a view without C.
2. When a majority has accepted, the view is *agreed*. ``watch`` tells the detector to monitor only A and B from now on.

A site may also run without a detector, as in simulations that choose the suspicions themselves. Its driver then reports
them.

A site without a vote can be the coordinator, too. If it acted on its own suspicion, its broken link to a voter would
cost the cluster that voter. So it waits for a second opinion (``unconfirmed``). If the voter has crashed, the others
report that at about the same time. If not, they learn of the broken link, and exclude the site without a vote.

Spec: SystemSites.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from vsync.effects import FailureDetectorEffect, SiteViewsEffect, Suspect, Trust
from vsync.messages import Report, SiteMessage
from vsync.protocols.failure_detector import FailureDetectorMachine
from vsync.protocols.site_views import SiteViewsMachine
from vsync.protocols.site_views.definitions import whom
from vsync.types import Address, SiteView, View

PATIENCE: Final = 6
"""For how many timeouts a site without a vote waits for a second opinion. A broken link is reported within four."""


class Membership:
    """The failure detector of one site, and its part in the agreement on views."""

    def __init__(self, views: SiteViewsMachine, detector: FailureDetectorMachine | None) -> None:
        self.views = views  # agrees with the other sites on views
        self.detector = detector  # suspects silent sites; None if the driver reports suspicions itself
        self._reported_ms: dict[Address, int] = {}  # by site: when a voter has last reported that it suspects that one

    def detected(self, effects: Iterable[FailureDetectorEffect]) -> list[SiteViewsEffect]:
        """Give the detector's suspicions to the agreement, and return the other effects of both."""
        suspected, trusted = [], []
        others: list[SiteViewsEffect] = []
        for effect in effects:
            if isinstance(effect, Suspect):
                suspected.append(effect.site)
            elif isinstance(effect, Trust):
                trusted.append(effect.site)
            else:
                others.append(effect)
        # They are passed all at once. One at a time, the site could propose a view without the first suspect before it
        # learns of the second.
        if suspected or trusted:
            others += self.views.update_suspicions(suspected, trusted)
        return others

    def watch(self, view: SiteView, now_ms: int) -> list[SiteViewsEffect]:
        """Let the detector watch the sites of a view that has just been agreed."""
        if not self.detector:
            return []
        self._reported_ms = {site: ms for site, ms in self._reported_ms.items() if site in view.sites}
        non_voters = set(view.sites).difference(view.voters)  # the sites that do not count towards a majority
        return self.detected(self.detector.watch(view.sites, now_ms, non_voters=non_voters))

    def update_detector(self, now_ms: int) -> list[SiteViewsEffect]:
        """Tell the detector the time, and which sites the agreement considers gone.

        The agreement may know more than the detector: if C's node has restarted and asks to join, the old C is gone,
        although it has not timed out yet.
        """
        detector, views = self.detector, self.views
        # A site that is still joining, or has shut down, has no `known` view and so no suspects. The last test only
        # saves the call if no change is `wanted` and the time is the same.
        if detector and views.known and (views.wanted or detector.now_ms != now_ms):
            doubts = detector.doubt(views.suspects, now_ms)
            if doubts:
                return self.detected(doubts)
        return []

    def message_received(self, source: Address, message: SiteMessage) -> list[SiteViewsEffect]:
        """Give the agreement a message. A ``Report`` in it lists the changes that its sender wants."""
        effects = self.views.message_received(source, message)
        if self.detector and isinstance(message, Report) and source in message.views[-1].voters:
            self._reported_ms |= dict.fromkeys(whom(message.wanted, "fail"), self.detector.now_ms)
        # A site with a detector decides for itself whom it suspects. Otherwise one site with a bad link could have
        # healthy sites excluded. A report about another view is out of date.
        if self.detector or not isinstance(message, Report) or message.views[-1] != self.views.view:
            return effects
        # Without a detector, the site adopts the reported suspicions, except one of itself.
        who = self.views.who
        suspected = [change.who for change in message.wanted if change.change == "fail" and change.who != who]
        return effects + self.views.update_suspicions(suspected)

    def unconfirmed(self) -> set[Address]:
        """If this site has no vote, return the voters that it suspects, and should not propose to exclude yet."""
        detector = self.detector
        if not detector or self.views.who not in detector.non_voters:
            return set()
        unconfirmed = set()
        blamed_by_others = detector.blamed - detector.unresponsive()
        for voter in detector.suspected - detector.non_voters - blamed_by_others:
            timeout_ms = detector.records[voter].timeout
            trouble_ms = max(detector.silence(voter), detector.muted_ms(voter))
            # A report is never withdrawn, so one from well before the present trouble says nothing about it.
            earliest_ms = detector.now_ms - trouble_ms - timeout_ms
            is_confirmed = voter in self._reported_ms and self._reported_ms[voter] >= earliest_ms
            # The wait has an end, because sites that hear no majority report no broken links.
            if not is_confirmed and trouble_ms < PATIENCE * timeout_ms:
                unconfirmed.add(voter)
        return unconfirmed

    def current_and_joining(self, view: View) -> frozenset[Address]:
        """Return the sites of this installed view, and those of the latest agreed one, whose flush may be running."""
        latest = self.views.view
        return frozenset({*view.members, *(latest.sites if latest else ())})
