"""The rules of a failure detector: whom it suspects, trusts and reports at each input.

They use a clock that stands still while the site is paused.

Spec: FailureDetector.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence

from vsync.effects import FailureDetectorEffect, SendToSite, SetTimer, Suspect, Trust
from vsync.messages import Heartbeat, Unheard
from vsync.protocols.failure_detector import BEAT, FailureDetectorMachine, Pace
from vsync.types import Address
from vsync_dev.machines.expecting import expect, require
from vsync_dev.machines.link.step_rules import SmoothedDelay

Effects = list[FailureDetectorEffect]


class Peer:
    """What has been heard of one site. The times are those of the clock without pauses."""

    def __init__(self, now: int, pace: Pace) -> None:
        self.heard = self.since = self.back = now
        self.timeout, self.longest, self.intervals = pace.floor_ms, 0, SmoothedDelay(pace.period_ms)
        self.unanswered_ms = self.wrongly_suspected = 0
        self.report: tuple[Address, ...] = ()  # whom it does not hear
        self.reported = now

    def adapt(self, interval_ms: int, pace: Pace) -> None:
        """The timeout exceeds the longest interval by a quarter, and covers the estimate, within its bounds."""
        self.intervals.add(interval_ms)
        self.longest = max(self.longest, interval_ms)
        self.timeout = min(max(pace.floor_ms, self.longest * 5 // 4 + 1, self.intervals.bound_ms), pace.cap_ms)


class DetectorRules:
    """What a detector must know. Each input returns the effects that are due."""

    def __init__(self, who: Address, pace: Pace, situations: set[str]) -> None:
        self.who, self.pace, self.situations = who, pace, situations
        self.together = 2 * pace.period_ms  # silences that begin within this time count as one
        self.now = self.clock_ms = 0  # the time without pauses; the real time of the last input
        self.timer: int | None = None  # when it is due
        self.view: tuple[Address, ...] = ()
        self.voters: set[Address] = set()
        self.peers: dict[Address, Peer] = {}
        self.suspected: set[Address] = set()
        self.blamed: set[Address] = set()
        self.missed: tuple[Address, ...] = ()  # whom it has last reported

    # -- Inputs ---------------------------------------------------------------------------------

    def read_clock(self, real_ms: int) -> None:
        """A timer that is later than the slack shows a pause."""
        passed, self.clock_ms = real_ms - self.clock_ms, real_ms
        late = 0 if self.timer is None else self.now + passed - max(self.timer, self.now)
        if late > self.pace.slack_ms:
            self.situations.add("a pause")
            passed -= late
        self.now += passed

    def is_timer_due(self, real_ms: int) -> bool:
        return self.timer is not None and self.now + real_ms - self.clock_ms >= self.timer

    def watch(self, view: tuple[Address, ...], non_voters: Iterable[Address]) -> Effects:
        self.view, self.voters = view, set(view).difference(non_voters)
        self.peers = {site: self.peers.get(site) or Peer(self.now, self.pace) for site in view if site != self.who}
        self.suspected, self.blamed = self.suspected & {*view}, self.blamed & {*view}
        self.missed = tuple(site for site in self.missed if site in view)
        for peer in self.peers.values():
            peer.report = tuple(site for site in peer.report if site in view)
        return self.set_timer() if self.timer is None else []

    def doubt(self, sites: Iterable[Address]) -> Effects:
        self.suspected |= self.peers.keys() & sites
        return []

    def told(self, site: Address, unheard: tuple[Address, ...]) -> Effects:
        if site in self.peers:
            self.peers[site].report, self.peers[site].reported = unheard, self.now
        return self.blame()

    def heard(self, site: Address) -> Effects:
        """The sites that were silent with this one, or fell silent later, are excused. If all were, none was slow."""
        peer = self.peers.get(site)
        if peer is None:
            return []
        silence = self.silence(site)
        others = [other for other in self.peers if other != site] if silence > self.together else []
        excused = [other for other in others if self.together < self.silence(other) <= silence + self.together]
        trusted = [each for each in (site, *excused) if each in self.suspected and each not in self.blamed]
        if excused:
            self.situations.add("an outage ends" if excused == others else "only some sites are excused")
        if not excused or excused != others:
            peer.wrongly_suspected += bool(trusted) and site in self.suspected and self.is_late(site)
            peer.adapt(self.now - peer.since, self.pace)
        peer.back = self.now if silence >= self.pace.floor_ms else peer.back
        peer.heard = self.now
        for each in (site, *excused):
            self.peers[each].since = self.now
        self.suspected.difference_update(trusted)
        return [Trust(site=each) for each in trusted]

    def unanswered(self, sites: Collection[Address]) -> None:
        for site, peer in self.peers.items():
            is_deaf = site in sites and self.silence(site) <= self.together
            peer.unanswered_ms = peer.unanswered_ms + self.pace.period_ms if is_deaf else 0

    def beat(self) -> Effects:
        return [*self.suspect(), *self.blame(), *self.report_missed(), *self.to_all(Heartbeat()), *self.set_timer()]

    # -- Rules ----------------------------------------------------------------------------------

    def silence(self, site: Address) -> int:
        return min(self.now - self.peers[site].heard, self.pace.cap_ms + 1)

    def is_late(self, site: Address, timeouts: int = 1) -> bool:
        return self.now - self.peers[site].since >= timeouts * self.peers[site].timeout

    def to_all(self, payload: Heartbeat | Unheard) -> Effects:
        return [SendToSite(to=site, payload=payload) for site in self.peers]

    def set_timer(self) -> Effects:
        period_ms = self.pace.period_ms
        self.timer = self.now + period_ms
        return [SetTimer(timer=BEAT, min_ms=period_ms, max_ms=period_ms)]

    def suspect(self) -> Effects:
        """A late site is suspected with those that fell silent with it; with all, while nobody is heard."""
        trusted = [site for site in self.peers if site not in self.suspected]
        late = [site for site in trusted if self.is_late(site)]
        if not late:
            return []
        hears_nobody = all(self.silence(site) > self.together for site in self.peers)
        awaited = [self.silence(site) for site in trusted if site not in late]
        due = [
            site
            for site in late
            if not any(hears_nobody or abs(self.silence(site) - silence) <= self.together for silence in awaited)
        ]
        if due != late:
            self.situations.add("a late site waits for another")
        self.suspected.update(due)
        return [Suspect(site=site) for site in due]

    def deaf_for(self, timeouts: int) -> set[Address]:
        """The sites that have not answered for so long, if those that do not answer are a minority of the voters."""
        deaf = {site: peer for site, peer in self.peers.items() if peer.unanswered_ms >= 2 * peer.timeout}
        if 2 * len(self.voters & deaf.keys()) >= len(self.voters):
            self.situations.add("most voters do not answer")
            return set()
        return {site for site, peer in deaf.items() if peer.unanswered_ms >= timeouts * peer.timeout}

    def blame(self) -> Effects:
        """Blame one of two sound sites that do not hear each other, and a minority that never answers."""
        pairs = [
            (site, other)
            for site, peer in self.peers.items()
            for other in peer.report
            if other in self.view and self.is_sound(site, peer.reported) and self.is_sound(other, peer.reported)
        ]
        blamed = (self.to_exclude(pairs) | self.deaf_for(timeouts=2)) - {self.who}
        released = [site for site in self.peers if site in self.blamed and site not in blamed]
        trusted = [site for site in released if not self.is_late(site)]
        if trusted != released:
            self.situations.add("a site that is no longer blamed has timed out")
        new = [site for site in self.peers if site in blamed and site not in self.suspected]
        self.blamed, self.suspected = blamed, (self.suspected - {*trusted}) | blamed
        return [*(Trust(site=site) for site in trusted), *(Suspect(site=site) for site in new)]

    def to_exclude(self, pairs: Sequence[tuple[Address, Address]]) -> set[Address]:
        """Of each pair, the only non-voter or else the younger; or their common site, if no majority would be left."""
        chosen = set()
        for pair in pairs:
            older, younger = (site for site in self.view if site in pair)
            if older not in self.voters and younger in self.voters:
                self.situations.add("an older non-voter is blamed")
                chosen.add(older)
            else:
                chosen.add(younger)
        if len(chosen) < 2:
            return chosen
        common = {site for site in self.view if all(site in pair for pair in pairs)}
        if common and 2 * len(self.voters - chosen) <= len(self.voters):
            self.situations.add("the common site of several reports is blamed")
            return common
        return chosen

    def is_sound(self, site: Address, reported: int) -> bool:
        """Whether a site was heard after a report, has been back for a while, is not silent, and answers."""
        if site == self.who:
            return True
        peer, floor_ms = self.peers[site], self.pace.floor_ms
        is_alive = max(self.silence(site), peer.unanswered_ms) < floor_ms
        return is_alive and peer.heard >= reported + self.together and self.now >= peer.back + floor_ms

    def report_missed(self) -> Effects:
        """A site that trusts a majority reports whom it has missed for two timeouts, or found deaf for four."""
        deaf = self.deaf_for(timeouts=4)
        missed = tuple(site for site in self.peers if self.is_late(site, timeouts=2) or site in deaf)
        has_majority = any(2 * len(self.suspected & sites) < len(sites) for sites in ({*self.view}, self.voters))
        if not has_majority or missed == self.missed:
            return []
        if deaf:
            self.situations.add("a site is reported for not answering")
        if 2 * len(self.suspected) >= len(self.view):
            self.situations.add("a report with a majority of the voters alone")
        self.missed = missed
        return self.to_all(Unheard(sites=missed))


class CheckedDetector(FailureDetectorMachine):
    """A failure detector that checks each of its steps."""

    def __init__(self, who: Address, pace: Pace, situations: set[str]) -> None:
        super().__init__(who, pace)
        self.rules = DetectorRules(who, pace, situations)

    def watch(self, sites: tuple[Address, ...], now_ms: int, *, non_voters: Iterable[Address] = ()) -> Effects:
        non_voters = tuple(non_voters)
        self.rules.read_clock(now_ms)
        effects = super().watch(sites, now_ms, non_voters=non_voters)
        self.check("a view", effects, self.rules.watch(sites, non_voters))
        expect(self.who, "the sites that have a record", self.records.keys(), self.rules.peers.keys())
        known = {*self.unheard, *self.told_ms, *self.mute}
        require(self.who, "the sites that have left the view are forgotten", known <= {*sites})
        return effects

    def heard(self, site: Address, now_ms: int) -> Effects:
        self.rules.read_clock(now_ms)
        effects = self.check("a packet", super().heard(site, now_ms), self.rules.heard(site))
        if peer := self.rules.peers.get(site):
            expect(self.who, "a timeout", self.records[site].timeout, peer.timeout)
            expect(self.who, "the number of wrong suspicions", self.records[site].withdrawn, peer.wrongly_suspected)
        return effects

    def doubt(self, sites: Iterable[Address], now_ms: int) -> Effects:
        sites = tuple(sites)
        self.rules.read_clock(now_ms)
        return self.check("a doubt", super().doubt(sites, now_ms), self.rules.doubt(sites))

    def told(self, site: Address, unheard: tuple[Address, ...], now_ms: int) -> Effects:
        self.rules.read_clock(now_ms)
        return self.check("a report", super().told(site, unheard, now_ms), self.rules.told(site, unheard))

    def unanswered(self, sites: Collection[Address]) -> None:
        super().unanswered(sites)
        self.rules.unanswered(sites)

    def timer_fired(self, timer: str, now_ms: int) -> Effects:
        rules = self.rules
        if timer != BEAT or not rules.is_timer_due(now_ms):
            return self.check("a stale timer", super().timer_fired(timer, now_ms), [])
        rules.read_clock(now_ms)
        effects = self.check("the timer", super().timer_fired(timer, now_ms), rules.beat())
        for site, peer in rules.peers.items():
            found = self.silence(site), self.waited(site), self.muted_ms(site)
            due = rules.now - peer.heard, rules.now - peer.since, peer.unanswered_ms
            expect(self.who, "how long a site is silent, waited for, and without an answer", found, due)
            expect(self.who, "how long a site is back", now_ms - self.records[site].back_ms, rules.now - peer.back)
            if peer.report:
                expect(self.who, "the age of a report", now_ms - self.told_ms[site], rules.now - peer.reported)
        return effects

    def check(self, what: str, effects: Effects, due: Effects) -> Effects:
        if (effects, self.suspected, self.blamed) != (due, self.rules.suspected, self.rules.blamed):
            expect(self.who, f"the effects of {what}", effects, due)
            expect(self.who, f"the suspected sites after {what}", self.suspected, self.rules.suspected)
            expect(self.who, f"the blamed sites after {what}", self.blamed, self.rules.blamed)
        return effects
