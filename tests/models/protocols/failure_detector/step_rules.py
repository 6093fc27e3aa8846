"""Whom a failure detector may suspect, trust, blame and report at each input, and what its timer must do.

The timeouts are the detector's choice, so the rules read them from its snapshot, and check only their bounds. It may
take an enabled action at any input, and several in any order. That lasting partitions are reported and ended is
among the guarantees.

Spec: FailureDetector.
"""

from __future__ import annotations

from collections.abc import Set

from models.protocols.failure_detector.observer import Observer, Pair, Step
from models.search.step_rules import require, require_refusal
from vsync.effects import SendToSite, SetTimer
from vsync.errors import LocalProtocolError
from vsync.messages import Heartbeat, Unheard
from vsync.protocols.failure_detector import BEAT, FailureDetectorMachine
from vsync.types import Address


class DetectorRules:
    """The rules, and what the detector has sent."""

    def __init__(self, seen: Observer, situations: set[str]) -> None:
        self.seen, self.situations = seen, situations
        self.who, self.pace = seen.who, seen.pace
        self.beat_ms: dict[Address, int] = {}  # when each peer joined, or was last sent a heartbeat
        self.reported: set[Address] = set()  # the sites of its last report
        self.repeats = 0  # at how many timers in a row it has repeated that

    def check(self, step: Step) -> None:
        self.check_records(step)
        self.check_trust(step)
        self.check_suspicions(step)
        self.check_blame(step)
        self.check_heartbeats(step)
        self.check_reports(step)

    def check_invalid_inputs(self, detector: FailureDetectorMachine) -> None:
        who, seen, source = self.who, self.seen, "FailureDetectorMachine"
        if seen.now_ms < (seen.timer_ms or 0):
            effects = detector.timer_fired(BEAT, seen.real_ms)
            require(source, not effects, "{} must ignore a timer that is not due yet, but returns {}", who, effects)
        sentence = "{} accepts a view without itself"
        require_refusal(source, LocalProtocolError, lambda: detector.watch((), seen.real_ms), sentence, who)
        require_refusal(source, LocalProtocolError, lambda: detector.heard(who, 0), "{} accepts a past time", who)

    # -- Silences -------------------------------------------------------------------------------

    def check_records(self, step: Step) -> None:
        who, seen, pace, after = self.who, self.seen, self.pace, step.after
        for site, peer in seen.peers.items():
            times = {"silence": seen.now_ms - peer.heard_ms, "waited": seen.waited(site), "longest": peer.longest}
            for name, ms in times.items():
                found = after.of(name, site)
                if found != ms and min(found, ms) <= pace.cap_ms:  # beyond the cap, all times are alike
                    source = "FailureDetector!Hear" if step.heard else "FailureDetector!Pass"
                    sentence = "after {}, {} has {}[{}] = {} ms instead of {} ms"
                    after_what = "hearing a site" if step.heard else "some time"
                    require(source, False, sentence, after_what, who, name, site, found, ms)
            timeout = after.of("timeout", site)
            sentence = "{} has a timeout of {} ms for {}, outside the bounds of {} and {} ms"
            is_bounded = pace.floor_ms <= timeout <= pace.cap_ms
            require("FailureDetector!TimeOuts", is_bounded, sentence, who, timeout, site, pace.floor_ms, pace.cap_ms)

    def check_trust(self, step: Step) -> None:
        who, seen, heard, before, after = self.who, self.seen, step.heard, step.before, step.after
        if step.excused:
            self.situations.add("only some sites are excused" if step.gap else "an outage ends")
        for site in sorted(before.suspected & seen.peers.keys() - after.blamed - step.doubted):
            does = "still suspects" if site in after.suspected else "trusts"
            if site in before.blamed:
                is_late = self.is_late(step, site)
                sentence = "{} ends its blame and {} {}, whose timeout has " + ("expired" if is_late else "not expired")
                require("FailureDetector!Blame", (site in after.suspected) == is_late, sentence, who, does, site)
            else:
                is_back = site == heard or site in step.excused
                sentence = "{} {} {}, which it has " + ("heard or excused" if is_back else "neither heard nor excused")
                require("FailureDetector!Trust", (site in after.suspected) != is_back, sentence, who, does, site)

    def check_suspicions(self, step: Step) -> None:
        who, seen, before, after = self.who, self.seen, step.before, step.after
        ignored = step.doubted - after.suspected
        require("FailureDetector!Doubt", not ignored, "{} is told to doubt {}, but does not suspect it", who, ignored)
        for site in step.timed_out:
            sentence = "{} suspects {} after waiting {} ms, but its timeout is {} ms"
            values = who, site, seen.waited(site), after.of("timeout", site)
            require("FailureDetector!Suspect", self.is_late(step, site), sentence, *values)
            awaited = self.awaited(step, site, before.suspected | after.suspected)
            sentence = "{} suspects {} before the timeout of {}, although they fell silent together or it hears nobody"
            require("FailureDetector!Suspect", not awaited, sentence, who, site, awaited)
        for site in seen.peers if step.is_timer else ():
            if site not in after.suspected and self.is_late(step, site):
                self.situations.add("a late site waits for another")
                awaited = self.awaited(step, site, before.suspected & after.suspected)
                sentence = "{} does not suspect {}, whose timeout of {} ms is over, and has no other site to wait for"
                require("FailureDetector!Suspect", awaited, sentence, who, site, after.of("timeout", site))

    def is_late(self, step: Step, site: Address, timeouts: int = 1) -> bool:
        return self.seen.waited(site) >= timeouts * step.after.of("timeout", site)

    def awaited(self, step: Step, site: Address, suspected: Set[Address]) -> list[Address]:
        """The sites that fell silent with this one, and whose timeouts still run."""
        return [other for other in self.seen.silent_with(site, suspected) if not self.is_late(step, other)]

    # -- Partitions -----------------------------------------------------------------------------

    def check_blame(self, step: Step) -> None:
        """Blame needs a cause when it begins, and at each timer from then on."""
        who, seen, after = self.who, self.seen, step.after
        trusted = after.blamed - after.suspected
        require("FailureDetector!Blame", not trusted, "{} blames {}, but does not suspect it", who, trusted)
        for site in sorted(after.blamed if step.is_timer else after.blamed - step.before.blamed):
            mute = self.mute(step, timeouts=2)
            if site in mute and seen.leaves_majority(mute):
                continue
            pairs = [pair for pair in seen.pairs() if site in pair]
            sentence = "{} blames {}, which no report names, although {}"
            fact = "half of the voters or more do not answer it" if site in mute else "it is not unresponsive"
            require("Partitions.to_blame", pairs, sentence, who, site, fact)
            credible = [pair for pair in seen.pairs() if not self.doubt_about(step, pair)]
            chosen = {*map(seen.dispensable, credible)}
            may_be_common = len(chosen) > 1 and not seen.leaves_majority(chosen)
            if site in chosen or (may_be_common and {*pairs} & {*credible}):
                continue
            for pair in pairs:
                doubt = self.doubt_about(step, pair)
                sentence = "{} blames {} since {} reports not to hear {}, although {}"
                require("Partitions.confirmed", not doubt, sentence, who, site, *pair, doubt)
            sentence = "{} blames {} instead of {}: in the view {} (oldest first; voters {}), {} do not hear each other"
            require("Partitions.to_blame", False, sentence, who, site, chosen, seen.view, seen.voters, credible)

    def doubt_about(self, step: Step, pair: Pair) -> str:
        """Why a report cannot show a partition between two running sites. The detector may be more careful."""
        seen = self.seen
        for site in filter(seen.peers.__contains__, pair):
            peer = seen.peers[site]
            if peer.heard_ms <= seen.peers[pair[0]].report_ms:
                return f"{site} was not heard since that report"
            if seen.silence(site) >= step.after.of("timeout", site):
                return f"{site} is silent here too, and may have crashed"
            if seen.now_ms - peer.back_ms < min(seen.apart_ms, self.pace.floor_ms):
                return f"{site} has only just come back"
            if site in self.mute(step, timeouts=2):
                return f"{site} does not answer here either"
        return ""

    def mute(self, step: Step, timeouts: int) -> set[Address]:
        """The sites that are heard, but have answered nothing for so many of their timeouts."""
        peers = self.seen.peers.items()
        return {site for site, peer in peers if peer.unanswered_ms >= timeouts * step.after.of("timeout", site)}

    def check_reports(self, step: Step) -> None:
        who, seen = self.who, self.seen
        payloads = [effect.payload for effect in step.effects if isinstance(effect, SendToSite)]
        reports = [{*payload.sites} for payload in payloads if isinstance(payload, Unheard)]
        if step.is_timer:
            self.repeats = self.repeats + 1 if self.reported and self.reported in reports else 0
            sentence = "{} repeats its report of {} in every period, so it never gets old enough to be confirmed"
            is_brief = self.repeats * self.pace.period_ms <= self.pace.cap_ms
            require("Partitions.confirmed", is_brief, sentence, who, self.reported)
        for sites in reports:
            for site in sorted(sites & seen.peers.keys() - self.reported):
                has_majority = seen.hears_majority(step.before.suspected & step.after.suspected)
                sentence = "{} reports {} as unheard, although it suspects {} and so hears no majority"
                require("Partitions.missed", has_majority, sentence, who, site, step.after.suspected)
                # The module leaves open how much later than its blame a site reports one that does not answer.
                is_past_blame = seen.peers[site].unanswered_ms > 2 * step.after.of("timeout", site)
                is_mute = is_past_blame and seen.leaves_majority(self.mute(step, timeouts=2))
                sentence = "{} reports {}, which has been neither silent for two timeouts nor unresponsive for longer"
                require("Partitions.missed", self.is_late(step, site, timeouts=2) or is_mute, sentence, who, site)
            self.reported = sites

    # -- Heartbeats -----------------------------------------------------------------------------

    def check_heartbeats(self, step: Step) -> None:
        """A timer is always running, and it is due within a period of each peer's last heartbeat."""
        who, seen, period_ms = self.who, self.seen, self.pace.period_ms
        self.beat_ms = {site: self.beat_ms.get(site, seen.now_ms) for site in seen.peers}
        for effect in step.effects:
            if isinstance(effect, SendToSite):
                sentence = "{} sends a packet to {}, which is not another site of its view"
                require("FailureDetector!Beat", effect.to in seen.peers, sentence, who, effect.to)
                if isinstance(effect.payload, Heartbeat):
                    self.beat_ms[effect.to] = seen.now_ms
        delays_ms = [effect.max_ms for effect in step.effects if isinstance(effect, SetTimer)]
        require("FailureDetector!Beat", delays_ms or not step.is_timer, "{} sets no timer for its next heartbeat", who)
        for site, beat_ms in self.beat_ms.items() if delays_ms else ():
            gap_ms = seen.now_ms + delays_ms[-1] - beat_ms
            sentence = "{} lets {} ms pass between two heartbeats for {}, but the period is {} ms"
            require("FailureDetector!Beat", gap_ms <= period_ms, sentence, who, gap_ms, site, period_ms)
