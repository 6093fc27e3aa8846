"""Failure detector: suspect a site that is silent for longer than an adaptive timeout.

The sites of a view send each other heartbeats, and any other packet counts as one too. The timeout for a site depends
on the intervals between its packets so far:

- Jacobson's estimator gives the mean interval plus four mean deviations, so the timeout grows when a site becomes
  slower or less regular, *before* the site is late.
- The timeout is always a quarter longer than the longest silence after which the site was heard again. A site that is
  overloaded now and then is therefore suspected once for each degree of slowness, and not repeatedly.
- Timeouts have a minimum and a maximum. A silence shorter than the minimum goes unnoticed, and a site that is silent
  for longer than the maximum is always suspected.

Silences that begin together are evaluated together, because the network or this site itself may have failed:

- None of these sites is suspected before each of them has been heard or has timed out. The silent ones are then
  suspected in one step, so that no proposed view excludes one of them and keeps another.
- While no site is heard, all silences count as one, because the last heartbeats of a site may have been lost.
- When one of the sites is heard again, the others are excused: they are trusted, and their timeouts restart.
- If all sites were silent, none of them was slow, and no timeout grows.

In a partial partition, two sites cannot reach each other while the others reach both, and nothing that needs all sites
makes progress. A site that hears a majority, but has missed another site for two timeouts, therefore tells all sites
(``Unheard``). They suspect the younger of the two for as long as that lasts; or the older, if only the younger votes,
since the majority may need it. In a one-way partition, a site can send but not receive, and cannot report that. It is
suspected when it has acknowledged nothing for two timeouts (``unanswered``).

Silence is measured only in time during which this site was running. If its own timer fires late, the site was paused,
and it does not count the pause as silence of the others.

The next packet from a suspected site withdraws the suspicion, even one that another site reported (``doubt``).

The crash of a single process needs no timeout, because its site notices it for certain.

For example, ``watch`` gives site B an entry in ``records``, and each packet from B restarts its timeout (``heard``). If
B falls silent, ``timer_fired`` finds it ``overdue``, and then ``due``, and adds it to ``suspected``. If B was only
slow, its next packet leads to ``_trust``, and ``_end_silence`` adapts its timeout to that silence.

Spec: FailureDetector.
Paper: Birman and Joseph 1987, sections 2.1 and 2.2; Jacobson 1988, Congestion Avoidance and Control.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Any

from attrs import define, frozen

from vsync.actions import action
from vsync.effects import FailureDetectorEffect, SendToSite, SetTimer, Suspect, Trust
from vsync.errors import LocalProtocolError
from vsync.messages import Heartbeat, Unheard
from vsync.types import Address

BEAT = "heartbeat"  # the name of the only timer


@frozen(kw_only=True)
class Pace:
    """The heartbeat interval and the bounds of the timeouts, in milliseconds.

    Args:
        period_ms: The time between two heartbeats.
        floor_ms: The shortest timeout.
        cap_ms: The longest timeout.
        slack_ms: If a timer fires more than this much too late, the site itself was paused.

    Raises:
        LocalProtocolError: Unless ``0 < period_ms < floor_ms <= cap_ms`` and ``0 <= slack_ms``.
    """

    period_ms: int = 100
    floor_ms: int = 1000
    cap_ms: int = 10_000
    slack_ms: int = 50

    def __attrs_post_init__(self) -> None:
        if not 0 < self.period_ms < self.floor_ms <= self.cap_ms or self.slack_ms < 0:
            raise LocalProtocolError(f"invalid {self}: it needs 0 < period < floor <= cap and 0 <= slack")


@define(kw_only=True)
class Estimator:
    """The mean interval between the packets of a site, and its mean deviation.

    By Jacobson's smoothing, each interval moves the mean by an eighth of the difference, and the mean deviation by a
    quarter of its difference. The values are kept in eighths and quarters of a millisecond: this avoids rounding, so
    the same intervals give the same estimate everywhere.
    """

    eighths: int  # eight times the mean interval, in milliseconds
    quarters: int  # four times its mean deviation, in milliseconds

    @classmethod
    def beginning(cls, interval_ms: int) -> Estimator:
        """Return a new estimator, which starts from the expected interval, with half of it as the deviation."""
        return cls(eighths=8 * interval_ms, quarters=2 * interval_ms)

    def learn(self, interval_ms: int) -> None:
        """Take one more interval into account."""
        error = interval_ms - self.eighths // 8
        self.eighths += error
        self.quarters += abs(error) - self.quarters // 4

    @property
    def estimate_ms(self) -> int:
        """The mean interval plus four mean deviations."""
        return self.eighths // 8 + self.quarters


@define(kw_only=True)
class Record:
    """What a detector knows of one site. All times are in milliseconds.

    Attributes:
        heard_ms: When the site was last heard.
        since_ms: When its timeout started: when it was last heard, or when its silence was excused.
        back_ms: When it was first heard, or heard again after a silence of at least the shortest timeout.
        estimator: The estimate of the interval between its packets.
        longest: The longest silence after which it was heard again.
        timeout: After how long a silence it is suspected.
        withdrawn: How often this detector has suspected it wrongly.
    """

    heard_ms: int
    since_ms: int
    back_ms: int
    estimator: Estimator
    longest: int = 0
    timeout: int
    withdrawn: int = 0


class FailureDetectorMachine:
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
        self.who = who  # the address of this site
        self.pace = pace or Pace()  # the heartbeat interval and the bounds of the timeouts
        # Silences that begin within so many milliseconds count as one; a shorter gap is no silence at all.
        self.apart = 2 * self.pace.period_ms
        self.recording = recording  # whether each action adds a record of itself to its effects
        self.view: tuple[Address, ...] = ()  # the sites of its view, oldest first, including this one
        self.non_voters: frozenset[Address] = frozenset()  # those of them that do not count towards a majority
        self.suspected: set[Address] = set()  # the sites that it suspects
        self.blamed: set[Address] = set()  # those of them that it suspects because of a partial or one-way partition
        self.unheard: dict[Address, tuple[Address, ...]] = {}  # whom each site last reported as unheard
        self.told_ms: dict[Address, int] = {}  # when each other site reported that
        self.mute: dict[Address, int] = {}  # for how many heartbeats a site has been heard, and has answered nothing
        self.records: dict[Address, Record] = {}  # what it knows of each other site of the view
        self.now_ms = 0  # the time of the latest input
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
        """Adopt the suspicions that another site has reported."""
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

    # -- Decisions ------------------------------------------------------------------------------

    @property
    def watched(self) -> tuple[Address, ...]:
        """The sites of the view, without this one.  Spec: FailureDetector!Watched."""
        return tuple(filter(self.who.__ne__, self.view))

    def silence(self, site: Address) -> int:
        """How long nothing has arrived from a site, not counting pauses of this site."""
        return self.now_ms - self.records[site].heard_ms

    def waited(self, site: Address) -> int:
        """How long the current timeout of a site has lasted."""
        return self.now_ms - self.records[site].since_ms

    def overdue(self, site: Address) -> bool:
        """Whether a site that is not suspected yet has been silent for its timeout.  Spec: FailureDetector!Overdue."""
        return site not in self.suspected and self.waited(site) >= self.records[site].timeout

    def silent_with(self, site: Address) -> tuple[Address, ...]:
        """The other unsuspected sites that fell silent with this one.  Spec: FailureDetector!SilentWith."""
        return tuple(
            other
            for other in self.watched
            if other not in self.suspected
            and other != site
            and abs(self._capped(other) - self._capped(site)) <= self.apart
        )

    def hears_nobody(self) -> bool:
        """Whether all watched sites have missed a heartbeat.  Spec: FailureDetector!HearsNobody."""
        return all(self.silence(site) > self.apart for site in self.records)

    def due(self) -> tuple[Address, ...]:
        """Return the sites that must be suspected now.  Spec: FailureDetector!Due."""
        late = tuple(filter(self.overdue, self.records))
        # A site that hears nobody is probably cut off itself. If it suspected only the one that it has missed longest,
        # the others could later receive and complete its proposal to exclude that healthy site.
        if late and self.hears_nobody() and len(late) + len(self.suspected) < len(self.records):
            return ()
        if not late:
            return ()
        # Each waits for those that fell silent with it, so that no proposal excludes one of them and keeps another.
        return tuple(site for site in late if all(other in late for other in self.silent_with(site)))

    def excused_by(self, site: Address) -> tuple[Address, ...]:
        """The sites that are excused when this one is heard.  Spec: FailureDetector!Excused."""
        silence = self._capped(site)
        # That was only the gap between two heartbeats. If it excused others, every heartbeat could restart the timeout
        # of a crashed site.
        if silence <= self.apart:
            return ()
        # The network may just have come back, and the heartbeats of the others may be a moment behind.
        return tuple(
            other
            for other in self.watched
            if other != site and self.apart < self._capped(other) <= silence + self.apart
        )

    def all_silent_with(self, site: Address) -> bool:
        """Whether all other watched sites were silent with this one.  Spec: FailureDetector!AllSilentWith."""
        # With a single peer there is no telling an outage from a slow site, so its timeout must adapt.
        return 1 < len(self.records) == 1 + len(self.excused_by(site))

    def trusted_by(self, site: Address) -> tuple[Address, ...]:
        """The sites that are trusted again when this one is heard.  Spec: FailureDetector!Trusted."""
        # A blamed site is heard all along, so a packet from it proves nothing.
        return tuple(other for other in (site, *self.excused_by(site)) if other in self.suspected - self.blamed)

    def missed(self) -> tuple[Address, ...]:
        """The sites that this one has not heard for two timeouts. Without a majority, it reports nothing new."""
        # A site in a minority is probably the one that is cut off, and its report would get healthy sites blamed.
        if 2 * (len(self.view) - len(self.suspected)) <= len(self.view):
            return self.unheard.get(self.who, ())
        return tuple([site for site, of in self.records.items() if self.now_ms - of.since_ms >= 2 * of.timeout])

    def to_blame(self) -> tuple[Address, ...]:
        """The sites to exclude: the unresponsive ones, and one of two that cannot reach each other."""
        # The pairs (reporter, unheard site).
        told = [(site, other) for site in self.told_ms for other in self.unheard[site] if other in self.view]
        blamed = {max(pair, key=self.dispensability) for pair in told if self.confirmed(*pair)} | self.unresponsive()
        return tuple(site for site in self.watched if site in blamed)

    def dispensability(self, site: Address) -> tuple[bool, int]:
        """Return the sort key by which one of two sites is excluded: a non-voter before a voter, then the younger."""
        return site in self.non_voters, self.view.index(site)

    def unresponsive(self) -> set[Address]:
        """Return the sites that are heard, but have answered nothing for two timeouts."""
        mute = {site for site in self.mute if self.muted_ms(site) >= 2 * self.records[site].timeout}
        # If that is half of the voters or more, it is more likely that this site's own packets are lost.
        return mute if 2 * len(mute - self.non_voters) < len(self.view) - len(self.non_voters) else set()

    def confirmed(self, site: Address, other: Address) -> bool:
        """Whether a site's report that it does not hear the other can be believed.

        This site must have heard both some time after the report. Otherwise the report may be stale, or one of the two
        may have crashed or be unresponsive. It must also have heard both for a while, because when a site comes back,
        the others withdraw their reports only a moment later.
        """
        floor_ms = self.pace.floor_ms
        return all(
            self.records[each].heard_ms - self.told_ms[site] >= self.apart
            and self.now_ms - self.records[each].back_ms >= floor_ms
            and self.silence(each) < floor_ms
            and self.muted_ms(each) < floor_ms
            for each in (site, other)
            if each != self.who
        )

    def muted_ms(self, site: Address) -> int:
        """For how long a site has been heard, and has answered nothing."""
        return self.mute.get(site, 0) * self.pace.period_ms

    def heard_as(self, site: Address) -> Address | None:
        """The watched site that a packet from this site shows to be alive, if any.  Spec: FailureDetector!HeardAs."""
        # Only that very incarnation counts. A packet of its successor must not keep a crashed site trusted.
        return site if site in self.records else None

    def least(self, broken: int) -> int:
        """The shortest timeout for a site that was heard again after such a silence.  Spec: FailureDetector!Least."""
        # A quarter more than the silence, so that the same silence never leads to a second wrong suspicion.
        longer, pace = broken + broken // 4 + 1, self.pace
        return pace.floor_ms if longer < pace.floor_ms else min(longer, pace.cap_ms)

    def timeout_for(self, record: Record) -> int:
        """The timeout that follows from a site's record.  Spec: one of FailureDetector!TimeOuts."""
        least, estimate_ms = self.least(record.longest), record.estimator.estimate_ms
        return least if estimate_ms <= least else min(estimate_ms, self.pace.cap_ms)

    def slept_ms(self, now_ms: int) -> int:
        """How long this site itself was paused: how late its timer is.  Spec: FailureDetector!Measures."""
        if self.due_ms is None or now_ms <= self.due_ms:
            return 0
        # The time before the latest input has been accounted for already.
        late = now_ms - max(self.due_ms, self.now_ms)
        return late if late > self.pace.slack_ms else 0

    # -- Actions --------------------------------------------------------------------------------

    @action("FailureDetector!Watch")
    def _watch(self, Q: tuple[Address, ...]) -> list[FailureDetectorEffect]:
        """Watch these sites: keep the records of those already watched, and create new ones for the others."""
        self.view = Q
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

    @action("FailureDetector!Hear")
    def _hear(self, t: Address) -> list[FailureDetectorEffect]:
        """Hear from a site, with no suspicion to withdraw."""
        self._end_silence(t)
        return []

    @action("FailureDetector!Trust")
    def _trust(self, t: Address) -> list[FailureDetectorEffect]:
        """Hear from a site: withdraw the suspicions of it and of those that are excused."""
        record = self.records[t]
        if t in self.suspected and self.waited(t) >= record.timeout and not self.all_silent_with(t):
            record.withdrawn += 1  # this site's own suspicion was wrong
        trusted = self.trusted_by(t)
        self._end_silence(t)
        self.suspected.difference_update(trusted)
        return [Trust(site=site) for site in trusted]

    @action("FailureDetector!Discard")
    def _discard(self, t: Address) -> list[FailureDetectorEffect]:
        """Ignore a packet from a site that is not in the view."""
        return []

    @action("FailureDetector!Suspect")
    def _suspect(self, Q: tuple[Address, ...]) -> list[FailureDetectorEffect]:
        """Suspect the sites that have been silent for their timeouts."""
        self.suspected.update(Q)
        return [Suspect(site=site) for site in Q]

    @action("FailureDetector!Doubt")
    def _doubt(self, Q: tuple[Address, ...]) -> list[FailureDetectorEffect]:
        """Suspect the sites that another site has reported, until they are heard from."""
        self.suspected.update(Q)
        return []

    @action("FailureDetector!Blame")
    def _blame(self, Q: tuple[Address, ...]) -> list[FailureDetectorEffect]:
        """Suspect the sites Q because of a partial partition, and trust those that are no longer blamed."""
        released = [t for t in self.watched if t in self.blamed and t not in Q]
        # A site that is no longer blamed stays suspected if it has timed out meanwhile, or its crash would be missed.
        trusted = [t for t in released if self.waited(t) < self.records[t].timeout]
        new = [t for t in Q if t not in self.suspected]
        self.blamed = set(Q)
        self.suspected = (self.suspected - set(trusted)) | self.blamed
        return [*(Trust(site=t) for t in trusted), *(Suspect(site=t) for t in new)]

    # -- Helpers --------------------------------------------------------------------------------

    def _update_blame(self) -> list[FailureDetectorEffect]:
        """Take the action Blame if the set of sites to blame has changed."""
        if not (self.told_ms or self.mute or self.blamed):
            return []
        blamed = self.to_blame()
        return self._blame(blamed) if set(blamed) != self.blamed else []

    def _report_unheard(self) -> list[FailureDetectorEffect]:
        """Tell all sites whom this one does not hear, if that has changed."""
        missed = self.missed()
        if missed == self.unheard.get(self.who, ()):
            return []
        self.unheard[self.who] = missed
        return [SendToSite(to=site, payload=Unheard(sites=missed)) for site in self.watched]

    def _attend(self, site: Address) -> list[FailureDetectorEffect]:
        """React to a packet from a site.  Spec: FailureDetector!Attend."""
        alive = self.heard_as(site)
        if alive is None:
            return self._discard(site)
        return self._trust(alive) if self.suspected and self.trusted_by(alive) else self._hear(alive)

    def _capped(self, site: Address) -> int:
        """Return the silence of a site, counting all silences beyond the longest timeout as equal."""
        return min(self.silence(site), self.pace.cap_ms + 1)

    def _end_silence(self, site: Address) -> None:
        """Adapt the timeout of a site that was heard from, and excuse others.  Spec: FailureDetector!Broken."""
        record, now_ms = self.records[site], self.now_ms
        silence_ms, interval_ms = now_ms - record.heard_ms, now_ms - record.since_ms
        excused = self.excused_by(site) if silence_ms > self.apart else ()  # the test only saves work
        # An outage says nothing about this peer's speed. If it raised the timeout, later crashes would be found slowly.
        if not excused or not self.all_silent_with(site):
            if interval_ms > record.longest:
                record.longest = interval_ms
            record.estimator.learn(interval_ms)
            record.timeout = self.timeout_for(record)
        for other in excused:
            self.records[other].since_ms = now_ms
        if silence_ms >= self.pace.floor_ms:
            record.back_ms = now_ms
        record.heard_ms = record.since_ms = now_ms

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

    def _set_timer(self) -> SetTimer:
        """Return the timer for the next heartbeat, and note when it is due."""
        period = self.pace.period_ms
        self.due_ms = self.now_ms + period
        return SetTimer(timer=BEAT, min_ms=period, max_ms=period)

    def _new_record(self) -> Record:
        """Return the record of a site that has just entered the view, which counts as heard now."""
        estimator = Estimator.beginning(self.pace.period_ms)
        now_ms, timeout = self.now_ms, self.least(0)
        return Record(heard_ms=now_ms, since_ms=now_ms, back_ms=now_ms, estimator=estimator, timeout=timeout)

    def snapshot(self) -> dict[str, Any]:
        """The variables of the site under their TLA+ names."""
        watched = sorted(self.records)
        return {
            "view": [str(site) for site in self.view],
            "suspected": sorted(str(site) for site in self.suspected),
            "blamed": sorted(str(site) for site in self.blamed),
            "silence": {str(site): self.silence(site) for site in watched},
            "waited": {str(site): self.waited(site) for site in watched},
            "longest": {str(site): self.records[site].longest for site in watched},
            "timeout": {str(site): self.records[site].timeout for site in watched},
            "withdrawn": {str(site): self.records[site].withdrawn for site in watched},
        }
