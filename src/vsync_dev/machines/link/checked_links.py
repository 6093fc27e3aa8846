"""The rules for all links of a site: which incarnations it has links to, and which inputs it refuses or ignores.

Spec: Link (Meant, Fresh, Meet, Forget).
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from vsync.effects import EndLink, LinkEffect
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.protocols.link import LinkMachine, Links
from vsync.types import Address, Kind
from vsync.wire.link_format import FRAGMENT_BYTES_MAX, LinkPacket, decode
from vsync_dev.machines.expecting import expect, expect_refusal
from vsync_dev.machines.link.step_rules import FRAGMENTS_MAX, EndRules

MESSAGE_BYTES_MAX = FRAGMENTS_MAX * FRAGMENT_BYTES_MAX


class CheckedLinks(Links):
    """Links that check each of their steps. An invalid input has to be refused, and then returns no effects."""

    def __init__(self, who: Address, situations: set[str], **options: Any) -> None:
        super().__init__(who, recording=False, **options)
        self.options, self.situations = options, situations
        self.ends: dict[Address, EndRules] = {}  # the links that should be open
        self.first_alive: dict[int, int] = {}  # for each site, the first incarnation that is not known to have ended
        self.clock_ms = 0

    # -- Inputs ---------------------------------------------------------------------------------

    def send(self, to: Address, payload: bytes, now_ms: int) -> list[LinkEffect]:
        send, self.clock_ms = super().send, now_ms
        is_full = to in self.ends and self.ends[to].is_full
        expect(self.who, "whether a message is accepted", self.may_send(to), not is_full)
        if is_full or len(payload) > MESSAGE_BYTES_MAX or to.site == self.who.site or to.kind is not Kind.SITE:
            what = f"a message of {len(payload)} bytes for {to}" + ", whose link is full" * is_full
            return self.refused(what, LocalProtocolError, lambda: send(to, payload, now_ms))
        effects = send(to, payload, now_ms)
        if self.has_ended(to):
            return self.ignored("a message for an incarnation that has ended", effects)
        rest = self.opened(to, effects)
        self.ends[to].after_send(payload, now_ms, rest)
        return effects

    def datagram_received(self, data: bytes, now_ms: int) -> list[LinkEffect]:
        receive, self.clock_ms = super().datagram_received, now_ms
        try:
            packet = decode(data)
        except RemoteProtocolError:
            damaged = self.damaged
            effects = self.dropped("a damaged datagram", data, receive(data, now_ms), overheard=None)
            expect(self.who, "the number of damaged datagrams", self.damaged, damaged + 1)
            return effects
        source = packet.source
        if self.has_ended(source):
            return self.dropped("a datagram from an old incarnation", data, receive(data, now_ms), overheard=None)
        if packet.to != self.who:
            overheard = source if packet.to.site == self.who.site else None
            return self.dropped("a datagram for another incarnation", data, receive(data, now_ms), overheard)
        if self.is_invalid(packet):
            what = f"fragment {packet.number} of {source}, which acknowledges {packet.acknowledgement}"
            return self.refused(what, RemoteProtocolError, lambda: receive(data, now_ms))
        effects = receive(data, now_ms)
        expect(self.who, "who is heard, and who overheard", (self.heard, self.overheard), (source, source))
        rest = self.opened(source, effects)
        self.ends[source].after_packet(packet, now_ms, rest)
        return effects

    def timer_fired(self, timer: str, now_ms: int) -> list[LinkEffect]:
        effects, self.clock_ms = super().timer_fired(timer, now_ms), now_ms
        for end in self.ends.values():
            if timer in end.timer_names:
                end.after_timer(timer, now_ms, effects)
                return effects
        return self.ignored("a timer of a closed link", effects)

    def remind(self, to: Address, now_ms: int) -> list[LinkEffect]:
        effects, self.clock_ms = super().remind(to, now_ms), now_ms
        if to not in self.ends:
            return self.ignored("a reminder without a link", effects)
        self.ends[to].after_remind(now_ms, effects)
        return effects

    def reconnected(self, site: int, now_ms: int) -> list[LinkEffect]:
        effects, self.clock_ms = super().reconnected(site, now_ms), now_ms
        for peer, end in self.ends.items():
            if peer.site == site:
                end.after_reconnection(now_ms, effects)
                return effects
        return self.ignored("a connection without a link", effects)

    def greet(self, to: Address) -> list[LinkEffect]:
        effects = super().greet(to)
        if self.has_ended(to):
            return self.ignored("a greeting for an incarnation that has ended", effects)
        rest = self.opened(to, effects)
        self.ends[to].after_greet(self.clock_ms, rest)
        return effects

    def forget(self, peer: Address) -> list[LinkEffect]:
        effects = super().forget(peer)
        if self.has_ended(peer):
            return self.ignored("forgetting an incarnation that has ended", effects)
        self.close(peer.site, peer.incarnation + 1)
        expect(self.who, "the effects of forgetting", effects, [])
        self.check_links()
        return effects

    # -- Rules ----------------------------------------------------------------------------------

    def has_ended(self, peer: Address) -> bool:
        return peer.incarnation < self.first_alive.get(peer.site, 1)

    def is_invalid(self, packet: LinkPacket) -> bool:
        end = self.ends.get(packet.source) or self.rules_for(LinkMachine(self.who, packet.source))
        return end.is_invalid(packet)

    def rules_for(self, link: LinkMachine) -> EndRules:
        return EndRules(link, situations=self.situations, **self.options)

    def close(self, site: int, first_alive: int) -> list[Address]:
        """Note that a site's earlier incarnations have ended, and return those that had a link."""
        closed = [peer for peer in self.ends if peer.site == site]
        self.ends = {peer: end for peer, end in self.ends.items() if peer not in closed}
        self.first_alive[site] = first_alive
        return closed

    def opened(self, peer: Address, effects: list[LinkEffect]) -> list[LinkEffect]:
        """Check that a new link replaces that to an older incarnation, and return the effects of the link itself."""
        if peer in self.ends:
            return effects
        ended = [EndLink(peer=older) for older in self.close(peer.site, peer.incarnation)]
        if ended:
            self.situations.add("a link replaces that to an older incarnation")
        expect(self.who, "the links that end", effects[: len(ended)], ended)
        expect(self.who, "the open links", self.linked.keys(), {*self.ends, peer})
        self.ends[peer] = self.rules_for(self.linked[peer])
        self.check_links()
        return effects[len(ended) :]

    def dropped(self, what: str, data: bytes, effects: list[LinkEffect], overheard: Address | None) -> list[LinkEffect]:
        """Check that a datagram is dropped, and that each single link would drop it too."""
        expect(self.who, f"who is heard and overheard in {what}", (self.heard, self.overheard), (None, overheard))
        at_links = [effect for link in self.linked.values() for effect in link.datagram_received(data, self.clock_ms)]
        return self.ignored(what, effects + at_links)

    def ignored(self, what: str, effects: list[LinkEffect]) -> list[LinkEffect]:
        self.situations.add(what)
        expect(self.who, f"the effects of {what}", effects, [])
        self.check_links()
        return effects

    def refused(self, what: str, error: type[Exception], call: Callable[[], object]) -> list[LinkEffect]:
        """Check that a call raises the error, and changes nothing."""
        self.situations.add(f"a {error.__name__}")
        expect_refusal(self.who, what, error, call)
        self.check_links()
        for end in self.ends.values():
            end.check([], self.clock_ms)
        return []

    def check_links(self) -> None:
        expect(self.who, "the open links", self.linked.keys(), self.ends.keys())
        for site, first in self.first_alive.items():
            latest = [self.latest(Address.of_site(site, each)).incarnation for each in (1, first, first + 1)]
            expect(self.who, "the incarnations that stand for others", latest, [first, first, first + 1])
