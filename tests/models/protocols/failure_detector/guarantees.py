"""What a site relies on its failure detector for. It is checked against what has really happened.

Where a formula says "eventually", the bound here is the longest timeout, so no estimator is favoured.

The module has no formula about partitions, only its header, so ``PartitionReported`` and ``PartitionEnds`` are named
here. They say what must come of a partition that lasts, and leave open how soon: the detector *owes* a report or a
suspicion for as long as the cause is there, and fails only if it keeps owing it.

Spec: FailureDetector (ExcludedInv, OverloadInv, OverloadProp, OwnHeartbeatProp, TogetherProp,
ExcusedProp, PatientInv, StrongCompletenessProp, EventualStrongAccuracyProp).
"""

from __future__ import annotations

from collections.abc import Callable, Set
from typing import Any, Final

from models.protocols.failure_detector.observer import Observer, Pair, Step
from vsync.effects import SendToSite, Suspect, Trust
from vsync.messages import Unheard
from vsync.types import Address

PATIENCE: Final = 10
"""For how many of its longest timeouts a detector may owe something. A test has to give up at some point."""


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
        self.owed: dict[object, int] = {}  # what the detector owes at the latest timer, and since when
        self.owed_before: dict[object, int] = {}  # the same at the timer before

    def check(self, step: Step) -> None:
        self.follow_effects(step)
        self.check_timeouts(step)
        for site in step.timed_out:
            self.check_suspicion(site)
            self.check_together(step, site)
        self.check_trust(step)
        if step.is_timer:
            self.check_progress(step)
            self.owed_before, self.owed = self.owed, {}
            self.check_reports(step)
            self.check_one_way_partitions()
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

    def check_suspicion(self, site: Address) -> None:
        who, seen, pace = self.who, self.seen, self.pace
        waited, longest = seen.waited(site), seen.peers[site].longest
        sentence = "{} suspects {} after waiting {} ms, not counting its own pauses, but the shortest timeout is {} ms"
        self.demand("PatientInv", waited >= pace.floor_ms, sentence, who, site, waited, pace.floor_ms)
        sentence = "{} suspects {} after {} ms, although that site has come back from a silence of {} ms before"
        self.demand("OverloadProp", waited > longest or waited >= pace.cap_ms, sentence, who, site, waited, longest)

    def check_together(self, step: Step, site: Address) -> None:
        """All that fell silent with a site have timed out, and are suspected with it unless they wait for a third."""
        who, seen, before, after = self.who, self.seen, step.before, step.after
        in_time = {peer for peer in seen.peers if seen.waited(peer) < after.of("timeout", peer)}
        for other in seen.silent_with(site, before.suspected | after.blamed | step.doubted):
            sentence = "{} suspects {} before the timeout of {}, although they fell silent together or it hears nobody"
            self.demand("TogetherProp", other not in in_time, sentence, who, site, other)
            if other not in after.suspected:
                sentence = "{} hears nobody, but suspects {} without {}"
                self.demand("TogetherProp", not seen.hears_nobody(), sentence, who, site, other)
                awaited = in_time.intersection(seen.silent_with(other, before.suspected & after.suspected))
                sentence = "{} suspects {} without {}, which fell silent with it and has no other site to wait for"
                self.demand("TogetherProp", awaited, sentence, who, site, other)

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

    # -- Partitions -----------------------------------------------------------------------------

    def owes(self, guarantee: str, sentence: str, *values: object, about: object = None) -> None:
        """Note that the detector has yet to do something. It fails if that was so at every timer for too long."""
        key = sentence, about
        since_ms = self.owed[key] = self.owed_before.get(key, self.seen.now_ms)
        owed_ms = self.seen.now_ms - since_ms
        self.demand(guarantee, owed_ms < PATIENCE * self.pace.cap_ms, "for {} ms, " + sentence, owed_ms, *values)

    def check_reports(self, step: Step) -> None:
        """A site that hears a majority tells all others whom it keeps missing, and when it hears them again."""
        who, seen = self.who, self.seen
        if not seen.hears_majority(step.before.suspected | step.after.suspected):
            return
        silent = {site for site in seen.peers if seen.waited(site) >= self.pace.floor_ms}
        unresponsive = self.unresponsive()
        if silent.intersection(self.last_report):
            self.situations.add("a silent site is reported")
        if unresponsive.intersection(self.last_report):
            self.situations.add("a site that does not answer is reported")
        for to in seen.peers:
            # One cause has to last. A slow site may be silent and unresponsive by turns, and never either for long.
            for missed, what in (silent, "packet"), (unresponsive, "answer"):
                for site in sorted(missed.difference(self.reported[to])):
                    sentence = "{} hears a majority and has no {} from {}, but does not tell {}"
                    self.owes("PartitionReported", sentence, who, what, site, to, about=(what, site, to))
            back = [site for site in self.reported[to] if site in seen.peers and self.is_steady(site)]
            sentence = "{} has long heard {} again, but does not withdraw its report to {}"
            self.demand("PartitionReported", not back, sentence, who, back, to)

    def check_one_way_partitions(self) -> None:
        """A site that is heard, but keeps answering nothing, is suspected."""
        for site in sorted(self.unresponsive()):
            if site in self.suspects:
                self.situations.add("a one-way partition lasts")
            else:
                sentence = "{} does not blame {}, which is heard but answers nothing"
                self.owes("PartitionEnds", sentence, self.who, site, about=site)

    def check_partitions(self) -> None:
        """If partial partitions last, a view without the suspected sites has none, and can make progress."""
        who, seen = self.who, self.seen
        pairs = seen.pairs()
        named = {site for pair in pairs for site in pair}
        if not pairs or named & self.doubted or not all(map(self.lasts, pairs)):
            return
        self.situations.add("a partial partition lasts")
        leaving = named & self.suspects
        # A site never suspects itself. If it keeps one that does not hear it, it expects to be excluded.
        if any(who in pair and leaving.isdisjoint(pair) for pair in pairs):
            leaving.add(who)
        facts = who, leaving, seen.view, seen.voters, pairs
        choice = "{} lets {} leave the view {} (oldest first; voters {}), in which {} do not hear each other. "
        if any(leaving.isdisjoint(pair) for pair in pairs):
            self.owes("PartitionEnds", choice + "That does not end the partition", *facts)
        # The module says which of two has to go, so that all sites make the same choice. Only a majority comes first.
        agreed = {*map(seen.dispensable, pairs)}
        if (len(agreed) == 1 or seen.leaves_majority(agreed)) and leaving - {who} != agreed - {who}:
            self.owes("PartitionEnds", choice + "The other sites choose differently", *facts)
        enough = [site for site in named if all(site in pair for pair in pairs) and seen.leaves_majority({site})]
        if enough and not seen.leaves_majority(named.difference(enough)) and len(named) > 2:
            self.situations.add("one site is partitioned from half of the voters")
        if enough and not seen.leaves_majority(leaving):
            self.owes("PartitionEnds", choice + "That leaves no majority, although one site would be enough", *facts)

    def lasts(self, pair: Pair) -> bool:
        return all(self.is_steady(site, self.seen.peers[pair[0]].report_ms) for site in pair)

    def unresponsive(self) -> set[Address]:
        """The sites that are heard and do not answer, if most voters do answer."""
        mute = {site for site, peer in self.seen.peers.items() if peer.unanswered_ms}
        return mute if self.seen.leaves_majority(mute) else set()

    # -- The end --------------------------------------------------------------------------------

    def at_rest(self, crashed: Set[Address]) -> None:
        """The sites that run have long been heard, have answered, and have withdrawn their reports."""
        missed, wrong = crashed - self.suspects, self.suspects - crashed
        self.demand("StrongCompletenessProp", not missed, "{} never suspects {}, which crashed", self.who, missed)
        sentence = "{} suspects {} for ever, although it is heard, answers, and has no trouble but with crashed sites"
        self.demand("EventualStrongAccuracyProp", not wrong, sentence, self.who, wrong)
