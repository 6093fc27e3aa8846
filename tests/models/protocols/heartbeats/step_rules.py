"""Which sign of life will do for a peer, whom the oldest site vouches for, and which vouches a site believes.

A sign that is dearer than necessary breaks no rule here. The guarantee ``Cheap`` bounds their sum.
"""

from __future__ import annotations

from collections.abc import Iterable

from models.protocols.heartbeats.guarantees import PATIENCE_MS, PERIOD_MS, detector_of, sender_of
from models.runs.driven import DrivenSites
from models.search.step_rules import require
from vsync.messages import Vouch
from vsync.protocols.heartbeats import FEW, TURN_PERIODS, VOUCHES_MAX, Heartbeats, Sign
from vsync.protocols.link import LinkMachine
from vsync.types import Address, SiteView


class StepRules:
    """Stands between a site and its ``Heartbeats``: passes each call on, and checks the answer."""

    def __init__(self, heartbeats: Heartbeats, sites: DrivenSites, who: Address, situations: set[str]) -> None:
        self.heartbeats, self.sites, self.who, self.situations = heartbeats, sites, who, situations
        self.view: tuple[Address, ...] = ()
        self.sent: dict[Address, int] = {}  # how many fragments each peer had been sent when the period began
        self.awaited: dict[Address, int] = {}  # for each peer that owed an answer then: how many it had acknowledged
        self.stuck: set[Address] = set()  # those that had made no progress in the period before
        self.doubted: set[Address] = set()
        self.unasked: dict[Address, int] = {}  # for how many periods a peer has had nothing to acknowledge
        self.silences: tuple[int, dict[str, int]] = (-1, {})  # the detector's, and when they were read

    def __getattr__(self, name: str) -> object:
        return getattr(self.heartbeats, name)

    def silence_ms(self, peer: Address) -> int:
        if self.silences[0] != self.sites.now_ms:
            self.silences = self.sites.now_ms, detector_of(self.sites, self.who)["silence"]
        return self.silences[1].get(str(peer), 0)

    def period_over(self) -> None:
        """A peer is stalled if it has left data unacknowledged for a whole period, and only then."""
        self.heartbeats.period_over()
        if self.view != (view := self.sites.site(self.who).views.current.sites):
            self.view, self.unasked = view, {}
        senders = {peer: sender_of(self.sites, self.who, peer) for peer in self.sites.linked[self.who].links.linked}
        idle = [peer for peer, of in senders.items() if of["acknowledged"] == of["sent"] == self.sent.get(peer, 0)]
        self.unasked = {peer: self.unasked.get(peer, 0) + 1 for peer in idle if peer not in self.awaited}
        self.sent = {peer: of["sent"] for peer, of in senders.items()}
        before, self.awaited = self.awaited, {peer: of["acknowledged"] for peer, of in senders.items() if of["queue"]}
        self.stuck = {peer for peer, _ in before.items() & self.awaited.items()}
        if before.keys() & self.awaited.keys() - self.stuck:
            self.situations.add("a busy link makes progress")
        found, due = self.heartbeats.stalled.intersection(view), self.stuck.intersection(view)
        sentence = "{} counts {} as stalled, but the peers that have left data unacknowledged for a whole period are {}"
        require("Heartbeats.period_over", found == due, sentence, self.who, found, due)

    def doubt(self, sites: Iterable[Address]) -> None:
        sites = tuple(sites)
        self.heartbeats.doubt(sites)
        self.doubted.update(sites)

    def sign(self, to: Address, link: LinkMachine | None) -> Sign:
        sign = self.heartbeats.sign(to, link)
        allowed, why = self.signs_for(to)
        self.situations.add(f"a sign for a peer that {why}")
        sentence = "{} chooses '{}' for {}, which {}, and so must get one of {}"
        require("Heartbeats!Round", sign in allowed, sentence, self.who, sign, to, why, allowed)
        self.doubted.discard(to)
        return sign

    def signs_for(self, to: Address) -> tuple[tuple[Sign, ...], str]:
        """The signs that will do for a peer, and why. Data that it has not acknowledged serves as a probe."""
        view = self.sites.site(self.who).views.current.sites
        relay = view[0] if len(view) > FEW else None
        if to in view:
            if to in self.stuck and (queued := len(sender_of(self.sites, self.who, to)["queue"])) >= VOUCHES_MAX:
                is_over = queued > VOUCHES_MAX
                return ("beat",) if is_over else ("beat", "probe", "vouch"), "is stalled, with many fragments queued"
            if self.who == relay:
                return ("vouch",), "relies on the oldest site of a large view"
            if to in self.stuck:
                return ("beat", "probe", "vouch"), "is stalled"
            if (why := self.reason_to_probe(to, len(view))) and not sender_of(self.sites, self.who, to)["queue"]:
                return ("probe", "vouch"), why
            if relay not in (None, to):
                return ("nothing", "beat", "probe", "vouch"), "gets vouches for this site"
        is_recent = self.sites.now_ms - self.sites.sent_ms.get((self.who, to), -PERIOD_MS) < PERIOD_MS
        if is_recent or sender_of(self.sites, self.who, to)["sent"] > self.sent.get(to, 0):  # or in this very step
            return ("nothing", "beat", "probe", "vouch"), "was just sent a datagram"
        return ("beat", "probe", "vouch"), "was sent nothing for a period"

    def reason_to_probe(self, to: Address, sites: int) -> str:
        if self.silence_ms(to) > PATIENCE_MS:
            return "was not heard lately"
        if self.unasked.get(to, 0) > TURN_PERIODS * (sites - 1) + 1:
            return "was not probed in its turn"
        return "is reported as failed" if to in self.doubted else ""

    def vouched(self, view: SiteView) -> Vouch:
        """A vouch is for the sender's view, covers those that it has just heard, and none that it has missed."""
        vouch = self.heartbeats.vouched(view)
        require("Heartbeats!Vouched", vouch.view == view.id, "{} sends {} in view {}", self.who, vouch, view.id)
        for peer in view.sites[1:]:
            ms, does = self.silence_ms(peer), "leaves out" if peer in vouch.but else "covers"
            holds = ms > PERIOD_MS if peer in vouch.but else ms <= PATIENCE_MS
            sentence = "the vouch of {} {} {}, last heard {} ms ago, but is due for just those heard lately"
            require("Heartbeats!Vouched", holds, sentence, self.who, does, peer, ms)
        return vouch

    def believed(self, source: Address, vouch: Vouch, view: SiteView | None) -> list[Address]:
        """Only the oldest site of the same view is believed, and about each site for whose answer nobody waits."""
        believed = self.heartbeats.believed(source, vouch, view)
        counts = view and (view.id, view.sites[0]) == (vouch.view, source)
        covered = {*view.sites} - {*vouch.but, source, self.who} if view and counts else set()
        found = {*believed} - {source, self.who}
        why = "it does not cover them" if counts else "only the oldest site of the same view may vouch"
        sentence = "{} in view {} counts {} as heard by {} from {}, although {}"
        facts = self.who, view and view.id, found - covered, vouch, source, why
        require("Heartbeats!Hears", found <= covered, sentence, *facts)
        for peer in sorted(covered & self.stuck | covered - found):
            self.situations.add("a vouch covers a stalled peer")
            sender = sender_of(self.sites, self.who, peer)
            if peer in found:
                sentence = "{} believes a vouch for {}, although that has left data unacknowledged for a whole period"
                require("Heartbeats!Believes", sender["acknowledged"] > self.awaited[peer], sentence, self.who, peer)
            else:
                sentence = "{} ignores the oldest site's vouch for {}, although it waits for no answer from there"
                require("Heartbeats!Believes", peer in self.stuck or sender["queue"], sentence, self.who, peer)
        return believed
