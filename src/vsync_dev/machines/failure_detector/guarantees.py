"""What a site relies on its failure detector for. It is checked against what has really happened.

Where the specification says "eventually", the bound here is the longest timeout, so no estimator is favoured. The
module has no formula about partitions, only its header, so ``PartitionReported`` and ``PartitionEnds`` are named here.

Spec: FailureDetector (ExcludedInv, OverloadInv, OverloadProp, OwnHeartbeatProp, TogetherProp,
ExcusedProp, PatientInv, StrongCompletenessProp, EventualStrongAccuracyProp).
"""

from __future__ import annotations

from collections.abc import Callable, Set
from typing import Any

from vsync.effects import SendToSite, Suspect, Trust
from vsync.messages import Unheard
from vsync.types import Address
from vsync_dev.machines.failure_detector.observer import Observer, Pair, Step


class Guarantees:
    """What the detector has told its site and its peers."""

    def __init__(self, demand: Callable[..., None], seen: Observer, situations: set[str]) -> None:
        self.demand, self.seen, self.situations = demand, seen, situations
        self.who, self.pace = seen.who, seen.pace
        self.suspects: set[Address] = set()  # by the effects, and by the site's own doubts
        self.doubted: set[Address] = set()  # those that were doubted, and not heard since
        self.spoke_ms: dict[Address, int] = {}  # when each peer was last sent something
        self.reported: dict[Address, tuple[Address, ...]] = {}  # the last report that each peer was sent
        self.last_report: tuple[Address, ...] = ()

    def check(self, step: Step) -> None:
        self.follow_effects(step)
        self.check_timeouts(step)
        for site in step.timed_out:
            self.check_suspicion(step, site)
        self.check_trust(step)
        if step.is_timer:
            self.check_progress(step)
            self.check_reports(step)
            self.check_partitions()

    def check_view(self, snapshot: dict[str, Any]) -> None:
        peers, known = self.seen.peers, {*snapshot["timeout"], *snapshot["suspected"], *snapshot["blamed"]}
        sentence = "{} keeps records, suspicions or blame of {}, but the other sites of its view are {}"
        self.demand("ExcludedInv", known == {*map(str, peers)}, sentence, self.who, known, {*peers})

    def follow_effects(self, step: Step) -> None:
        who, peers, now_ms = self.who, self.seen.peers, self.seen.now_ms
        self.suspects = (self.suspects & peers.keys()) | step.doubted
        self.doubted = (self.doubted - {step.heard}) | step.doubted
        for site in peers.keys() - self.spoke_ms.keys():
            self.spoke_ms[site], self.reported[site] = now_ms, self.last_report  # a joiner is owed no earlier report
        for effect in step.effects:
            match effect:
                case Suspect(site=site):
                    self.suspects.add(site)
                case Trust(site=site):
                    self.suspects.discard(site)
                case SendToSite(to=site, payload=payload):
                    self.spoke_ms[site] = now_ms
                    if isinstance(payload, Unheard):
                        self.reported[site] = self.last_report = payload.sites
        suspected = step.after.suspected
        sentence = "{} suspects {}, but by its Suspect and Trust effects the site believes that it suspects {}"
        self.demand("SuspicionsRightProp", suspected == self.suspects, sentence, who, suspected, self.suspects)

    # -- Safety ---------------------------------------------------------------------------------

    def check_timeouts(self, step: Step) -> None:
        who, seen = self.who, self.seen
        for site, peer in seen.peers.items():
            counted, silence = step.after.of("silence", site), seen.silence(site)
            sentence = "{} counts {} as silent for only {} ms, but its last packet came at least {} ms ago"
            self.demand("OwnHeartbeatProp", counted >= silence, sentence, who, site, counted, silence)
            timeout = step.after.of("timeout", site)
            sentence = "{} has a timeout of {} ms for {}, but must wait longer than its earlier silence of {} ms"
            is_enough = timeout > peer.longest or timeout >= self.pace.cap_ms
            self.demand("OverloadInv", is_enough, sentence, who, timeout, site, peer.longest)

    def check_suspicion(self, step: Step, site: Address) -> None:
        who, seen, pace, suspected = self.who, self.seen, self.pace, step.before.suspected | step.after.suspected
        waited, longest = seen.waited(site), seen.peers[site].longest
        sentence = "{} suspects {} after waiting {} ms, not counting its own pauses, but the shortest timeout is {} ms"
        self.demand("PatientInv", waited >= pace.floor_ms, sentence, who, site, waited, pace.floor_ms)
        sentence = "{} suspects {} after {} ms, although that site has come back from a silence of {} ms before"
        self.demand("OverloadProp", waited > longest or waited >= pace.cap_ms, sentence, who, site, waited, longest)
        for other in seen.silent_with(site, suspected):
            # In a chain of silences, the other may have timed out too, and wait for a third that fell silent later.
            # The module allows that too. The third may get the blame for a partition afterwards, in the same input.
            awaited = seen.silent_with(other, {*step.before.suspected, *step.timed_out})
            in_chain = seen.waited(other) >= pace.floor_ms and awaited
            sentence = "{} suspects {} without {}, although both fell silent together or it hears nobody"
            self.demand("TogetherProp", in_chain and not seen.hears_nobody(), sentence, who, site, other)

    def check_trust(self, step: Step) -> None:
        who, heard, before, after = self.who, step.heard, step.before, step.after
        for site in sorted(self.seen.peers.keys() & before.suspected - after.suspected - before.blamed):
            sentence = "{} trusts {} again, which it has neither heard nor excused"
            self.demand("OwnHeartbeatProp", site == heard or site in step.excused, sentence, who, site)
        for site in step.excused:
            sentence = "{} hears {} again, but still suspects {}, which fell silent with it or later"
            self.demand("ExcusedProp", site not in after.suspected - after.blamed, sentence, who, heard, site)

    # -- Progress -------------------------------------------------------------------------------

    def is_steady(self, site: Address, since_ms: int = 0) -> bool:
        """Whether a site has been heard and has answered, since that time, for clearly longer than any timeout."""
        seen = self.seen
        if site == self.who:
            return True
        steady_for_ms = seen.now_ms - max(seen.peers[site].steady_ms, since_ms)
        return steady_for_ms >= self.pace.cap_ms + 2 * seen.apart_ms and not seen.is_silent(site)

    def check_progress(self, step: Step) -> None:
        who, seen = self.who, self.seen
        named = {site for pair in seen.pairs() for site in pair}
        for site in seen.peers:
            quiet_ms = seen.now_ms - self.spoke_ms[site]
            sentence = "{} has sent {} no heartbeat for {} ms, so that site will suspect it"
            self.demand("EventualStrongAccuracyProp", quiet_ms < self.pace.floor_ms, sentence, who, site, quiet_ms)
            if site in self.suspects:
                has_cause = site in named or site in self.doubted or not self.is_steady(site)
                sentence = "{} suspects {}, which has long been heard and has answered, and which no report names"
                self.demand("EventualStrongAccuracyProp", has_cause, sentence, who, site)
            elif seen.waited(site) >= self.pace.cap_ms:
                waits = seen.silent_with(site, step.before.suspected & step.after.suspected)
                sentence = "{} does not suspect {} after {} ms, the longest timeout, and has no other site to wait for"
                self.demand("StrongCompletenessProp", waits, sentence, who, site, self.pace.cap_ms)

    def check_reports(self, step: Step) -> None:
        """A site that hears a majority tells all others whom it has missed for long, and when it hears them again."""
        who, seen = self.who, self.seen
        if not seen.hears_majority(step.before.suspected | step.after.suspected):
            return
        missed = {site for site in seen.peers if seen.waited(site) >= self.bound_ms(2)} | self.unresponsive(4)
        if missed:
            self.situations.add("a lasting partition must be reported")
        for to in seen.peers:
            untold = missed.difference(self.reported[to])
            sentence = "{} hears a majority and has long had no packet or no answer from {}, but does not tell {}"
            self.demand("PartitionReported", not untold, sentence, who, untold, to)
            back = [site for site in self.reported[to] if site in seen.peers and self.is_steady(site)]
            sentence = "{} has long heard {} again, but does not withdraw its report to {}"
            self.demand("PartitionReported", not back, sentence, who, back, to)

    def check_partitions(self) -> None:
        """If a partition lasts, each site suspects the same side of it, and so that a majority is left if possible."""
        who, seen = self.who, self.seen
        for site in sorted(self.unresponsive(2)):
            self.situations.add("a one-way partition lasts")
            sentence = "{} does not blame {}, which is heard but has answered nothing for two timeouts"
            self.demand("PartitionEnds", site in self.suspects, sentence, who, site)
        pairs = seen.pairs()
        if not pairs or not all(map(self.lasts, pairs)):
            return
        self.situations.add("a partial partition lasts")
        due = {*map(seen.dispensable, pairs)}
        common = set(seen.view).intersection(*pairs)
        if len(due) > 1 and common and not seen.leaves_majority(due):
            self.situations.add("only the common site of several reports can go")
            due = common
        found = {site for pair in pairs for site in pair if site in self.suspects} - self.doubted
        sentence = "{} blames {} instead of {}: in the view {} (oldest first; voters {}), {} do not hear each other"
        due -= {who, *self.doubted}
        self.demand("PartitionEnds", found == due, sentence, who, found, due, seen.view, seen.voters, pairs)

    def lasts(self, pair: Pair) -> bool:
        return all(self.is_steady(site, self.seen.peers[pair[0]].report_ms) for site in pair)

    def bound_ms(self, timeouts: int) -> int:
        """So many of the longest timeouts, and the time to notice that they are over."""
        return timeouts * self.pace.cap_ms + self.seen.apart_ms

    def unresponsive(self, timeouts: int) -> set[Address]:
        """The sites that have not answered for so many timeouts, if most voters do answer."""
        mute = {site: peer.unanswered_ms for site, peer in self.seen.peers.items() if peer.unanswered_ms}
        return {site for site in mute if mute[site] >= self.bound_ms(timeouts) and self.seen.leaves_majority({*mute})}

    def at_rest(self, crashed: Set[Address]) -> None:
        """The sites that run have long been heard, have answered, and have withdrawn their reports."""
        missed, wrong = crashed - self.suspects, self.suspects - crashed
        self.demand("StrongCompletenessProp", not missed, "{} never suspects {}, which crashed", self.who, missed)
        sentence = "{} suspects {} for ever, although it is heard, answers, and has no trouble but with crashed sites"
        self.demand("EventualStrongAccuracyProp", not wrong, sentence, self.who, wrong)
