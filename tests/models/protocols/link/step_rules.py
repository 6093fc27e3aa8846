"""What a site may do with its links at each input, and what it must do in time.

The rules know what was given to the site and what came out. An end may retransmit and acknowledge whenever it likes,
and may use less than its window. So they say nothing of timers, estimators or counts of duplicates: they only check
the bounds that the code's constants promise. Examples in tests/cases/protocols/link cover that tuning.

Spec: Link.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any

from models.search.step_rules import require, require_equal, require_refusal
from vsync.effects import DeliverPayload, EndLink, LinkEffect, ResumeSending, SendDatagram
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.protocols.link import ACKNOWLEDGE_MS, FRAGMENTS_MAX, MESSAGE_BYTES_MAX, TIMEOUT_MS_MAX, TIMEOUT_MS_MIN, Links
from vsync.types import Address
from vsync.wire.link_format import FRAGMENT_BYTES_MAX, WIDE_BYTES_MAX, Fragment, LinkPacket, datagram, decode

Effects = Sequence[LinkEffect]


class EndRules:
    """The end at p of its link to q."""

    def __init__(self, site: SiteRules, q: Address) -> None:
        self.site, self.p, self.q = site, site.who, q
        self.fragments: list[Fragment] = []  # all that p has accepted; fragment n is at place n - 1
        self.sent = self.acknowledged = 0
        self.oldest_waits_ms = 0  # since when the oldest unacknowledged fragment has not been sent
        self.expired: tuple[int, int] = 0, 0  # the oldest fragment when a timer last sent it again, and when
        self.early: dict[int, bool] = {}  # the fragments behind a gap, and whether each ends a message
        self.taken = 0
        self.undelivered = 0  # how many messages are complete, but not delivered
        self.owing_ms: int | None = None  # since when p owes an acknowledgement
        self.spoke_ms = 0  # when p last sent a datagram

    def accept(self, payload: bytes) -> None:
        if self.acknowledged == len(self.fragments):
            self.oldest_waits_ms = self.site.now_ms
        size = WIDE_BYTES_MAX if self.site.options["wide"] else FRAGMENT_BYTES_MAX
        starts = range(0, len(payload) or 1, size)
        self.fragments += [Fragment(part=payload[start : start + size], last=start == starts[-1]) for start in starts]

    def receive(self, packet: LinkPacket) -> None:
        if packet.acknowledgement > self.acknowledged:
            self.acknowledged, self.oldest_waits_ms = packet.acknowledgement, self.site.now_ms
        if packet.fragment is None:
            return
        if self.owing_ms is None:
            self.owing_ms = self.site.now_ms
        if packet.number > self.taken:
            self.early[packet.number] = packet.fragment.last
        if packet.number != self.taken + 1:
            self.site.situations.add("an early fragment" if packet.number > self.taken else "a duplicate fragment")
        while self.taken + 1 in self.early:
            self.taken += 1
            self.undelivered += self.early.pop(self.taken)

    def check_effects(self, effects: Effects) -> list[int]:
        """Check what p does on this link, and return the numbers of its datagrams; 0 is a bare acknowledgement."""
        p, q, links, numbers = self.p, self.q, self.site.links, []
        for effect in effects:
            if type(effect) is SendDatagram and effect.to == q:
                packet = decode(effect.data)
                self.check_packet(packet)
                numbers.append(packet.number)
            elif type(effect) is DeliverPayload and effect.source == q:
                self.undelivered -= 1
            elif type(effect) is ResumeSending and effect.to == q:
                self.site.situations.add("a full link gets room")
                sentence = "{} returns ResumeSending, but its link to {} is still full"
                require("LinkMachine.may_send", links.may_send(q), sentence, p, q)
        if self.undelivered:
            wrong = "leaves a complete message undelivered" if self.undelivered > 0 else "delivers a message too many"
            require("Link!Assemble", False, "{} has all fragments of {} up to {}, and {}", p, q, self.taken, wrong)
        queued, queue_max = len(self.fragments) - self.acknowledged, self.site.options["queue_max"]
        accepts = links.may_send(q)
        sentence = "{} has {} unacknowledged fragments for {} and is full at {}, but may_send is {}"
        require("Link!MaySend", accepts == (queued < queue_max), sentence, p, queued, q, queue_max, accepts)
        sentence = "{} has set spoke_ms without a datagram for {}, so it will leave out a heartbeat"
        require("Heartbeats.sign", links.linked[q].spoke_ms <= self.spoke_ms, sentence, p, q)
        return numbers

    def check_packet(self, packet: LinkPacket) -> None:
        p, q, number, now_ms, options = self.p, self.q, packet.number, self.site.now_ms, self.site.options
        sentence = "{} sends {} a datagram that says it goes from {} to {}"
        require("Link!Packet", (packet.source, packet.to) == (p, q), sentence, p, q, packet.source, packet.to)
        told = packet.acknowledgement
        sentence = "{} acknowledges {} to {}, but has all fragments only up to {}"
        require("Link!Acknowledgement", told <= self.taken, sentence, p, told, q, self.taken)
        self.spoke_ms = now_ms
        if told == self.taken:
            self.owing_ms = None
        if packet.fragment is None:
            return
        if number > self.sent:
            sentence = "{} sends {} fragment {} before fragment {}"
            require("Link!Transmit", number == self.sent + 1, sentence, p, q, number, self.sent + 1)
            has_room = number <= self.acknowledged + options["window"]
            sentence = "{} sends {} fragment {}, but only {} are acknowledged and the window is {}"
            require("Link!Transmit", has_room, sentence, p, q, number, self.acknowledged, options["window"])
            self.sent = number
        found = Fragment(part=bytes(packet.fragment.part), last=packet.fragment.last)
        due = self.fragments[number - 1] if number <= len(self.fragments) else None
        sentence = "{} sends {} a fragment {} that is not what it has accepted under that number"
        require_equal("Link!FragmentPacket", found, due, sentence, p, q, number)
        if number == self.acknowledged + 1:
            self.oldest_waits_ms = now_ms

    def check_waits(self, now_ms: int) -> None:
        """Neither an acknowledgement nor the oldest fragment has waited for longer than promised."""
        p, q, oldest = self.p, self.q, self.acknowledged + 1
        if self.owing_ms is not None:
            sentence = "{} has not acknowledged {} to {} within {} ms of the fragment that it got at {} ms"
            in_time = now_ms <= self.owing_ms + ACKNOWLEDGE_MS
            require("Link!Acknowledge", in_time, sentence, p, self.taken, q, ACKNOWLEDGE_MS, self.owing_ms)
        if oldest <= len(self.fragments) and now_ms > self.oldest_waits_ms + TIMEOUT_MS_MAX:
            sentence = "{} has not sent {} the unacknowledged fragment {} since {} ms, but the longest timeout is {} ms"
            is_safe = self.site.options["stream"] and 0 < self.acknowledged < self.sent  # the connection will bring it
            source = "Link!Retransmit" if oldest <= self.sent else "Link!Transmit"
            require(source, is_safe, sentence, p, q, oldest, self.oldest_waits_ms, TIMEOUT_MS_MAX)


class SiteRules:
    """All links of a site. Each ``after_`` method gets the effects of an input, and then that input's arguments."""

    def __init__(self, who: Address, links: Links, options: Mapping[str, Any], situations: set[str]) -> None:
        self.who, self.links, self.options, self.situations = who, links, options, situations
        self.ends: dict[Address, EndRules] = {}
        self.oldest: dict[int, int] = {}  # by node: the oldest incarnation that is not ignored
        self.now_ms = 0

    def advance(self, now_ms: int, timers_late_ms: int) -> None:
        self.now_ms = now_ms
        for end in self.ends.values():
            end.check_waits(now_ms - timers_late_ms)

    # -- Inputs ---------------------------------------------------------------------------------

    def after_send(self, effects: Effects, q: Address, payload: bytes, _: int) -> None:
        if end := self.meet(effects, q):
            end.accept(payload)
        self.check(effects, q)

    def after_datagram(self, effects: Effects, data: bytes, _: int) -> None:
        heard = overheard = source = None
        try:
            packet = decode(data)
        except RemoteProtocolError:
            self.situations.add("a damaged datagram")
        else:
            source = packet.source
            overheard = source if self.is_fresh(source) and packet.to.site == self.who.site else None
            if packet.to != self.who:
                self.situations.add("a datagram for an old incarnation")
                if overheard in self.links.linked:  # a site may meet whomever it hears from
                    self.meet(effects, source)
                sentence = "{} delivers a message of {} that was meant for {}"
                is_dropped = not any(type(effect) is DeliverPayload for effect in effects)
                require("Link!Meant", is_dropped, sentence, self.who, source, packet.to)
            elif end := self.meet(effects, source):
                heard = source
                end.receive(packet)
            else:
                self.situations.add("a datagram from an old incarnation")
        self.check(effects, source)
        found = {"heard": self.links.heard, "overheard": self.links.overheard}
        sentence = "{} is wrong about whom this datagram shows to be running"
        require_equal("Links.datagram_received", found, {"heard": heard, "overheard": overheard}, sentence, self.who)

    def after_timer(self, effects: Effects, *_: object) -> None:
        q = next((effect.to for effect in effects if isinstance(effect, SendDatagram)), None)
        numbers, end = self.check(effects, q), self.ends[q] if q else None
        if end and end.acknowledged + 1 in numbers:
            oldest = end.acknowledged + 1
            (number, last_ms), end.expired = end.expired, (oldest, self.now_ms)
            sentence = "{} times out on fragment {} for {} again after {} ms, but the shortest timeout is {} ms"
            is_patient = number != oldest or self.now_ms - last_ms >= TIMEOUT_MS_MIN
            require("RoundTrip", is_patient, sentence, self.who, oldest, q, self.now_ms - last_ms, TIMEOUT_MS_MIN)

    def after_greet(self, effects: Effects, q: Address) -> None:
        self.meet(effects, q)
        is_sent = bool(self.check(effects, q))
        require("Link!Greet", is_sent or q not in self.ends, "{} is asked to greet {}, but sends nothing", self.who, q)

    def after_remind(self, effects: Effects, q: Address, _: int) -> None:
        numbers, end = self.check(effects, q), self.ends.get(q)
        if end and end.acknowledged < end.sent and not (self.options["stream"] and end.acknowledged):
            sentence = "{} is asked to remind {}, but does not retransmit fragment {}, the oldest in flight"
            require("LinkMachine.remind", end.acknowledged + 1 in numbers, sentence, self.who, q, end.acknowledged + 1)

    def after_reconnection(self, effects: Effects, node: int, _: int) -> None:
        q = next((peer for peer in self.ends if peer.site == node), None)
        numbers = self.check(effects, q)
        if q is not None:
            in_flight = range(self.ends[q].acknowledged + 1, self.ends[q].sent + 1)
            self.situations.add("a reconnection with fragments in flight" if in_flight else "an idle reconnection")
            missing = [number for number in in_flight if number not in numbers]
            sentence = "{} has a new connection to {}, but does not repeat the unacknowledged fragments {}"
            require("LinkMachine.reconnected", not missing, sentence, self.who, q, missing)
            sentence = "{} has a new connection to {}, but does not repeat its acknowledgement"
            require("LinkMachine.reconnected", numbers or not self.ends[q].taken, sentence, self.who, q)

    def after_forget(self, effects: Effects, q: Address) -> None:
        if self.is_fresh(q):
            self.close(q.site, oldest=q.incarnation + 1)
        self.check_peers("Link!Forget")
        self.check(effects)

    # -- Incarnations ---------------------------------------------------------------------------

    def is_fresh(self, q: Address) -> bool:
        return q.incarnation >= self.oldest.get(q.site, 1)

    def close(self, node: int, oldest: int) -> list[Address]:
        self.oldest[node] = oldest
        return [self.ends.pop(q).q for q in [*self.ends] if q.site == node]

    def meet(self, effects: Effects, q: Address) -> EndRules | None:
        """Return the link to q, unless q is ignored. A new link replaces that to an older incarnation."""
        if q in self.ends:
            return self.ends[q]
        if self.is_fresh(q):
            for older in self.close(q.site, oldest=q.incarnation):
                self.situations.add("a link replaces that to an older incarnation")
                sentence = "{} meets {}, but returns no EndLink for {}"
                require("Link!Meet", EndLink(peer=older) in effects, sentence, self.who, q, older)
            self.ends[q] = EndRules(self, q)
        self.check_peers("Link!Meet")
        return self.ends.get(q)

    def check_peers(self, source: str) -> None:
        snapshot = self.links.snapshot()
        found = {int(node): oldest for node, oldest in snapshot["oldest"].items()}
        sentence = "{} has links to {}, but must have them to {}"
        linked, ends = {*snapshot["linked"]}, {*map(str, self.ends)}
        require(source, linked == ends, sentence, self.who, linked, ends)
        for node, oldest in self.oldest.items():
            sentence = "{} listens to node {} from incarnation {} on, but must do so from {} on"
            require(source, found.get(node, 1) == oldest, sentence, self.who, node, found.get(node, 1), oldest)
            for number in (1, oldest + 1):
                q, due = Address.of_site(node, number), Address.of_site(node, max(number, oldest))
                require_equal("Links.latest", self.links.latest(q), due, "{} is wrong about latest({})", self.who, q)

    def check(self, effects: Effects, q: Address | None = None) -> list[int]:
        """Check each link that the input or an effect concerns, and return the numbers of the datagrams for q."""
        peers = {q}
        for effect in effects:
            if isinstance(effect, SendDatagram | DeliverPayload):
                peer = effect.to if isinstance(effect, SendDatagram) else effect.source
                sentence = "{} returns a {} for {}, with which it must have no link"
                require("Link!Fresh", peer in self.ends, sentence, self.who, type(effect), peer)
                peers.add(peer)
            elif isinstance(effect, EndLink):
                sentence = "{} returns EndLink for {}, although that link stays open"
                require("Link!Meet", effect.peer not in self.ends, sentence, self.who, effect.peer)
        numbers = {peer: end.check_effects(effects) for peer, end in self.ends.items() if peer in peers}
        return numbers.get(q, []) if q else []

    # -- Invalid inputs -------------------------------------------------------------------------

    def check_refusals(self, q: Address) -> None:
        """Give the site each kind of input that it must refuse. None may open or close a link."""
        p, links, now_ms, end = self.who, self.links, self.now_ms, self.ends.get(q)
        calls: dict[str, Callable[[], object]] = {
            "a message that is too long": partial(links.send, q, bytes(MESSAGE_BYTES_MAX + 1), now_ms),
            "a message for a process": partial(links.send, q.process(1), b"m", now_ms),
            "a message for its own node": partial(links.send, Address.of_site(p.site, p.incarnation + 1), b"m", now_ms),
        }
        if end:
            what, at_ms = ("a time that is past", -1) if links.may_send(q) else ("a message for a full link", now_ms)
            calls[what] = partial(links.send, q, b"m", at_ms)
        for what, call in calls.items():
            require_refusal("Links.send", LocalProtocolError, call, "{} accepts {}", p, what)
        for source in filter(self.is_fresh, (q, Address.of_site(q.site, q.incarnation + 1))):
            sent, taken = (end.sent, end.taken) if end and source == q else (0, 0)
            beyond, fragment = taken + self.options["window"] + 1, Fragment(part=b"m", last=True)
            for what, data in (
                (f"an acknowledgement of {sent + 1}, after sending {sent}", datagram(source, p, 0, None, sent + 1)),
                (f"fragment {beyond}, which is beyond the window", datagram(source, p, beyond, fragment, 0)),
            ):
                call = partial(links.datagram_received, data, now_ms)
                require_refusal("LinkMachine.check", RemoteProtocolError, call, "{} accepts {}", p, what)
        self.check_peers("Links.datagram_received")

    def check_impossible_message(self, q: Address, full: int, is_swapped: bool) -> None:
        """After so many full fragments, new links must refuse a last one that is empty or one too many."""
        links = Links(self.who, recording=False)
        part = b"m" if full == FRAGMENTS_MAX else b""
        fragments = [Fragment(part=bytes(FRAGMENT_BYTES_MAX), last=False)] * full + [Fragment(part=part, last=True)]
        datagrams = [datagram(q, self.who, number, each, 0) for number, each in enumerate(fragments, start=1)]
        call = partial(links.datagram_received, datagrams.pop(-2 if is_swapped else -1), 0)
        for data in datagrams:
            links.datagram_received(data, 0)
        sentence = "{} accepts a message of {} full fragments and a last one of {} bytes"
        require_refusal("LinkMachine.check", RemoteProtocolError, call, sentence, self.who, full, len(part))
