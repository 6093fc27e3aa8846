"""The inputs of a failure detector: views, packets, reports, and the heartbeat timer.

Once per period, the timer fires. The detector then suspects the sites that have been silent for too long, and sends a
heartbeat to each other site. Each packet from a site, heartbeat or not, is passed to ``heard``. The results are the
effects ``Suspect`` and ``Trust``.

The site itself may be paused, for example while its virtual machine is migrated. Suppose that it wakes up after a
minute. By the clock, all other sites have been silent for a minute, and it would suspect them all. But its own timer is
a minute late too, which shows that it was paused. So that time does not count as silence (``_advance_clock``).

The rules are in the base classes. ``silences`` decides which silent sites are ``due`` for suspicion, and handles each
packet (``_attend``). ``partitions`` decides whom to *blame*: that is to suspect a site that is heard, because it does
not receive, or because it cannot reach another.

From them come these variables:

- ``watched`` are the other sites of the ``view``, and ``records`` has three times for each: ``heard_ms``, its last
  packet; ``since_ms``, the start of its running timeout; and ``back_ms``, its return from a long silence.
- ``unheard`` has the sites that each site reports not to hear, and ``told_ms`` says when it reported that.
- ``mute`` counts for how many periods a site has been heard, but has acknowledged nothing.
- ``apart`` is two periods. A shorter gap between packets is normal, and no silence.

Spec: FailureDetector (Watch, Beat, Tick).
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from vsync.actions import action
from vsync.effects import FailureDetectorEffect, SendToSite, SetTimer
from vsync.errors import LocalProtocolError
from vsync.messages import Heartbeat
from vsync.protocols.failure_detector.partitions import Partitions
from vsync.protocols.failure_detector.records import Pace
from vsync.types import Address

BEAT = "heartbeat"  # the name of the only timer


class FailureDetectorMachine(Partitions):
    """The part of a site that suspects other sites.

    It has no clock. Each input takes a monotonic time in milliseconds, raises ``LocalProtocolError`` if that goes
    backwards, and returns the effects that the caller must carry out, in order. The attributes have the names of the
    TLA+ variables; those about one watched site are in its ``Record``.

    Args:
        who: The address of the site.
        pace: The heartbeat interval and the bounds of the timeouts.
        recording: Whether each action also returns an ``ActionTaken`` for the trace.
    """

    def __init__(self, who: Address, pace: Pace | None = None, *, recording: bool = False) -> None:
        super().__init__(who, pace, recording=recording)
        self.due_ms: int | None = None  # when the timer is due; None before the first view

    # -- Inputs ---------------------------------------------------------------------------------

    def watch(
        self, sites: tuple[Address, ...], now_ms: int, *, non_voters: Iterable[Address] = ()
    ) -> list[FailureDetectorEffect]:
        """Watch the sites of a new view, of which the ``non_voters`` do not count for its majority.

        Raises:
            LocalProtocolError: If this site is not among them.
        """
        if self.who not in sites:
            raise LocalProtocolError(f"{self.who} cannot watch {sites}, because it is not one of them")
        self._advance_clock(now_ms)
        self.non_voters = frozenset(non_voters)
        effects = self._watch(sites)
        # The timer is set with the first view, and from then on sets itself again.
        return effects if self.due_ms is not None else [*effects, self._set_timer()]

    def heard(self, site: Address, now_ms: int) -> list[FailureDetectorEffect]:
        """Note that a packet has arrived from a site: a heartbeat, or any other packet."""
        if now_ms != self.now_ms:  # the test only saves work
            self._advance_clock(now_ms)
        return self._attend(site)

    def doubt(self, sites: Iterable[Address], now_ms: int) -> list[FailureDetectorEffect]:
        """Suspect sites without waiting for their timeouts, until they are heard from.

        A site passes all that its agreement on views considers gone, such as a site whose node has restarted. Those
        that are suspected already are skipped.
        """
        if now_ms != self.now_ms:
            self._advance_clock(now_ms)
        if not sites or not (doubted := set(sites) - self.suspected):
            return []
        watched = tuple([site for site in self.watched if site in doubted])
        return self._doubt(watched) if watched else []

    def told(self, site: Address, unheard: tuple[Address, ...], now_ms: int) -> list[FailureDetectorEffect]:
        """Learn which sites another site does not hear."""
        self._advance_clock(now_ms)
        # A report from outside the view is ignored, so that an excluded site cannot get others blamed.
        if site in self.records:
            self.unheard[site], self.told_ms[site] = unheard, now_ms
        return self._update_blame()

    def unanswered(self, sites: Collection[Address]) -> None:
        """Note, before each heartbeat, which sites have left data unacknowledged since the last one.

        This is the only sign of a one-way partition in which a site can send but not receive.
        """
        if not sites and not self.mute:
            return
        # A site that is not heard either is left to its timeout. One that answers again starts from 0.
        heard = [site for site in sites if site in self.records and self.silence(site) <= self.apart]
        self.mute = {site: self.mute.get(site, 0) + 1 for site in heard}

    def timer_fired(self, timer: str, now_ms: int) -> list[FailureDetectorEffect]:
        """Send heartbeats, and suspect the sites that are overdue; a stale timer is ignored."""
        if timer != BEAT or self.due_ms is None or now_ms < self.due_ms:
            return []
        self._advance_clock(now_ms)
        due = self.due()
        effects = self._suspect(due) if due else []
        effects += self._update_blame()
        effects += self._report_unheard()
        return effects + self._beat()

    # -- Actions --------------------------------------------------------------------------------

    @action("FailureDetector!Watch")
    def _watch(self, Q: tuple[Address, ...]) -> list[FailureDetectorEffect]:
        """Watch these sites: keep the records of those already watched, and create new ones for the others."""
        self.view = Q
        # All that is known of sites outside the new view is dropped. The others keep their timeouts and suspicions.
        self.suspected &= set(self.watched)
        self.blamed &= set(self.watched)
        self.unheard = {
            site: tuple(other for other in sites if other in Q) for site, sites in self.unheard.items() if site in Q
        }
        self.told_ms = {site: told_ms for site, told_ms in self.told_ms.items() if site in Q}
        self.mute = {site: beats for site, beats in self.mute.items() if site in Q}
        self.records = {site: self.records.get(site) or self._new_record() for site in self.watched}
        return []

    @action("FailureDetector!Beat")
    def _beat(self) -> list[FailureDetectorEffect]:
        """Send a heartbeat to each site of the view, and set the timer for the next."""
        beats = [SendToSite(to=site, payload=Heartbeat()) for site in self.watched]
        return [*beats, self._set_timer()]

    # -- Time -----------------------------------------------------------------------------------

    def _advance_clock(self, now_ms: int) -> None:
        """Advance the time; a pause of this site does not count as silence of others.

        Spec: FailureDetector!Tick, as seen by this site.
        """
        if now_ms < self.now_ms:
            raise LocalProtocolError(f"time went backwards, from {self.now_ms} ms to {now_ms} ms")
        slept_ms = self.slept_ms(now_ms)
        self.now_ms = now_ms
        # All times move forward by the pause. Otherwise a site that was suspended would wake up and suspect everyone.
        if slept_ms:
            assert self.due_ms is not None
            self.due_ms += slept_ms  # so that the delay is counted only once
            self.told_ms = {site: told_ms + slept_ms for site, told_ms in self.told_ms.items()}
            for record in self.records.values():
                record.heard_ms += slept_ms
                record.since_ms += slept_ms
                record.back_ms += slept_ms

    def slept_ms(self, now_ms: int) -> int:
        """How long this site itself was paused: how late its timer is.  Spec: FailureDetector!Measures."""
        if self.due_ms is None or now_ms <= self.due_ms:
            return 0
        # The time before the latest input has been accounted for already.
        late = now_ms - max(self.due_ms, self.now_ms)
        return late if late > self.pace.slack_ms else 0  # every timer is a little late, and that is no pause

    def _set_timer(self) -> SetTimer:
        """Return the timer for the next heartbeat, and note when it is due."""
        period = self.pace.period_ms
        self.due_ms = self.now_ms + period
        return SetTimer(timer=BEAT, min_ms=period, max_ms=period)
