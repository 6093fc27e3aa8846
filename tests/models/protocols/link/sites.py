"""Sites with links, in virtual time. Each of their steps is told to the history, the step rules and the guarantees."""

from __future__ import annotations

import heapq
from collections.abc import Callable, Sequence
from itertools import count
from typing import Any

from models.protocols.link.guarantees import Guarantees
from models.protocols.link.step_rules import SiteRules
from models.search.state_machine import Search
from vsync.effects import DeliverPayload, EndLink, LinkEffect, ResumeSending, SendDatagram, SetTimer
from vsync.errors import RemoteProtocolError
from vsync.protocols.link import Links
from vsync.types import Address
from vsync.wire.link_format import decode

Input = Callable[..., list[LinkEffect]]
Check = Callable[..., None]
Channel = tuple[int, int]
"""From the node of one number to that of another, whichever incarnations run there."""


class LinkedSites(Search):
    """The running sites, and the arrivals and timers that are to come. A subclass is the network."""

    rounds_max = 2000

    def __init__(self) -> None:
        super().__init__()
        self.options: dict[str, Any] = {}  # of all links
        self.guarantees = Guarantees(self.demand, 0, 0)
        self.sites: dict[Address, Links] = {}
        self.step_rules: dict[Address, SiteRules] = {}  # of the same sites, if steps are checked
        self.at = {node: Address.of_site(node) for node in (1, 2, 3)}  # the incarnation that runs, or starts next
        self.now_ms = self.latency_ms = self.timers_late_ms = 0
        self.agenda: list[tuple[int, int, Callable[..., object], Sequence[object]]] = []  # when, a number, and a call
        self.serial = count()

    def transmit(self, channel: Channel, data: bytes) -> None:
        """Give a datagram to the network."""
        raise NotImplementedError

    # -- Inputs ---------------------------------------------------------------------------------

    def start(self, node: int) -> None:
        p = self.at[node]
        self.tell("{} starts", p)
        self.sites[p] = Links(p, recording=False, **self.options)
        if self.checks_steps:
            self.step_rules[p] = SiteRules(p, self.sites[p], self.options, self.situations)

    def send(self, p: Address, q: Address, length: int) -> None:
        """Send a message that differs from all others, and from itself at any offset, unless the link is full."""
        if p not in self.sites or not self.sites[p].may_send(q):
            return
        accepted = self.guarantees.accepted[p, q]
        text = f"{p}>{q}:{len(accepted)}".ljust(23, ".").encode()
        accepted.append((text * (length // len(text) + 1))[:length])
        told = "accepts message {} ({} bytes) for {}", len(accepted), length, q
        self.step(p, Links.send, SiteRules.after_send, (q, accepted[-1], self.now_ms), *told)
        if not self.sites[p].may_send(q):
            self.guarantees.waiting.add((p, q))

    def arrive(self, node: int, data: bytes) -> None:
        told = "gets {}", Words(_datagram, data)
        self.step(self.at[node], Links.datagram_received, SiteRules.after_datagram, (data, self.now_ms), *told)

    def fire(self, p: Address, timer: str) -> None:
        self.step(p, Links.timer_fired, SiteRules.after_timer, (timer, self.now_ms), "has its timer '{}' fire", timer)

    def greet(self, p: Address, q: Address) -> None:
        self.step(p, Links.greet, SiteRules.after_greet, (q,), "is asked to greet {}", q)

    def remind(self, p: Address, q: Address) -> None:
        self.step(p, Links.remind, SiteRules.after_remind, (q, self.now_ms), "is asked to remind {}", q)

    def reconnect(self, p: Address, node: int) -> None:
        self.step(p, Links.reconnected, SiteRules.after_reconnection, (node, self.now_ms), "reconnects to {}", node)

    def forget(self, p: Address, q: Address) -> None:
        if p in self.sites:
            self.guarantees.forgets(p, q)
            self.step(p, Links.forget, SiteRules.after_forget, (q,), "forgets {}", q)

    def step(self, p: Address, method: Input, check: Check, arguments: Sequence[object], *told: Any) -> None:
        """If p runs, call a method of its links, check the effects, and carry them out. ``told`` says so."""

        def take() -> None:
            if rules := self.step_rules.get(p):
                rules.advance(self.now_ms, self.timers_late_ms)
            effects: list[LinkEffect] = []  # the step is told first, since the method may raise an error
            self.tell("{} " + told[0] + "{}", p, *told[1:], Words(_outcome, effects))
            effects += method(self.sites[p], *arguments)
            if rules:
                check(rules, effects, *arguments)
            for effect in effects:
                self.carry_out(p, effect)

        if p in self.sites:
            self.attempt(take)

    def carry_out(self, p: Address, effect: LinkEffect) -> None:
        match effect:
            case SendDatagram(to=q, data=data):
                self.transmit((p.site, q.site), data)
            case DeliverPayload(source=q, payload=payload):
                self.guarantees.delivers(p, q, payload)
            case ResumeSending(to=q) if self.sites[p].may_send(q):
                self.guarantees.waiting.discard((p, q))
            case EndLink(peer=q) if q != self.at[q.site]:
                self.guarantees.forgets(p, q)
            case SetTimer(timer=timer, min_ms=min_ms, max_ms=max_ms):
                self.plan(max_ms + self.timers_late_ms if self.timers_late_ms else min_ms, self.fire, p, timer)

    def tell(self, sentence: str, *values: object) -> None:
        self.history.add("{} ms: " + sentence, self.now_ms, *values)

    def check_buffers(self) -> None:
        """A snapshot has a checksum of each fragment, so it is too slow to take after every step."""
        ends = {(p, q): link.snapshot() for p, links in self.sites.items() for q, link in links.linked.items()}
        self.guarantees.check_buffers(ends)

    # -- Time -----------------------------------------------------------------------------------

    def plan(self, after_ms: int, event: Callable[..., object], *arguments: object) -> None:
        heapq.heappush(self.agenda, (self.now_ms + after_ms, next(self.serial), event, arguments))

    def advance(self, ms: int) -> None:
        """Let time pass, in which datagrams arrive and timers fire."""
        until_ms = self.now_ms + ms
        while self.agenda and self.agenda[0][0] <= until_ms and not self.over:
            self.now_ms, _, event, arguments = heapq.heappop(self.agenda)
            event(*arguments)
        self.now_ms = until_ms

    def calm_down(self) -> None:
        for _ in range(self.rounds_max):
            if self.over or not self.calm_round():
                return
        self.at_rest()  # which says what is missing, if anything is
        self.demand("Settling", False, "the links go on sending or setting timers for ever, with nothing left to do")

    def calm_round(self) -> bool:
        """Go on to the next events. A link never gives up, so a site must forget those that will never answer."""
        for p, links in sorted(self.sites.items()):
            for q in sorted(links.linked):
                if q != self.at[q.site] or self.guarantees.has_forgotten(q, p):
                    self.forget(p, q)
        if not self.agenda:
            return False
        self.advance(self.agenda[0][0] - self.now_ms + self.latency_ms)
        return True

    def at_rest(self) -> None:
        self.guarantees.at_rest(self.sites)


class Words:
    """A value that is put into words only if a report shows it."""

    def __init__(self, describe: Callable[[Any], str], value: object) -> None:
        self.describe, self.value = describe, value

    def __str__(self) -> str:
        return self.describe(self.value)


def _datagram(data: bytes, ends: str = " ({} to {})") -> str:
    try:
        packet = decode(data)
    except RemoteProtocolError:
        return "a damaged datagram"
    fragment = f"fragment {packet.number} + " if packet.number else ""
    return f"{fragment}ack {packet.acknowledgement}{ends.format(packet.source, packet.to)}"


def _outcome(effects: list[LinkEffect]) -> str:
    sent = [_datagram(effect.data, ends="") for effect in effects if isinstance(effect, SendDatagram)]
    delivered = sum(isinstance(effect, DeliverPayload) for effect in effects)
    return f"; delivers {delivered} message(s)" * bool(delivered) + f"; sends {', '.join(sent)}" * bool(sent)
