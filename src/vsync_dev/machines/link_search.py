"""Links deliver every message once and in order, over a network that loses, duplicates and damages datagrams.

The links of three sites over a network of datagrams that loses, duplicates, reorders, delays, truncates and
corrupts; sites crash and restart, and suspect each other.  What is delivered is compared with what
was sent, and in the end, when the network is good, all of it has arrived.

Spec: Link (SequenceInv, BoundedInv, PrefixInv, DeliveryProp, RoomProp).
Mutants: ``vsync_dev.mutants.link``; MCLink_Bugs.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable
from typing import Any

from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from vsync.actions import ActionTaken
from vsync.effects import DeliverPayload, EndLink, LinkEffect, ResumeSending, SendDatagram, SetTimer
from vsync.protocols.link import Links
from vsync.types import Address
from vsync_dev.machines.state_machine import Search
from vsync_dev.machines.strategies import one_of, some

WINDOW = 3
QUEUE_MAX = 5
SITES = (1, 2, 3)

#: Sizes of messages: most have one fragment, some have none to speak of, a few have two or three.
SIZES = st.sampled_from((16, 16, 0, 4096, 4097, 9000))

Pair = tuple[Address, Address]


class LinkSearch(Search):
    """Running sites, the datagrams in flight, and the messages sent and delivered."""

    def __init__(self) -> None:
        super().__init__()
        self.sites: dict[Address, Links] = {}
        self.incarnations: Counter[int] = Counter()
        self.now_ms = 0
        self.in_flight: list[tuple[int, bytes]] = []
        self.ever: list[tuple[int, bytes]] = []
        self.timers: dict[tuple[Address, str], int] = {}
        self.sent: dict[Pair, list[bytes]] = defaultdict(list)
        self.delivered: dict[Pair, list[bytes]] = defaultdict(list)
        self.full: set[Pair] = set()
        #: The pairs of which one has forgotten the other, or known a newer one.
        self.parted: set[Pair] = set()
        #: The newest incarnation that an end has delivered from, or the one after that which it forgot.
        self.newest: dict[tuple[Address, int], int] = {}

    # -- Steps ----------------------------------------------------------------------------------

    def step(self, site: Address, take: Callable[[], list[LinkEffect]]) -> None:
        """Let a site take a step, carry out its effects, and check the size of its buffers."""

        def taken() -> None:
            for effect in take():
                self.carry_out(site, effect)
            self.bounded(site)
            self.in_sequence(site)

        self.attempt(taken)

    def carry_out(self, site: Address, effect: LinkEffect) -> None:
        match effect:
            case SendDatagram(to=to, data=data):
                self.in_flight.append((to.site, data))
                self.ever.append((to.site, data))
            case DeliverPayload(source=source, payload=payload):
                self.deliver(site, source, payload)
            case ResumeSending(to=to):
                self.demand("RoomProp", (site, to) in self.full, f"{site} may send to {to}, but was not full")
                self.full.discard((site, to))
            case EndLink(peer=peer):
                self.parted.add((site, peer))
            case SetTimer(timer=timer, min_ms=delay_ms):
                self.timers[site, timer] = self.now_ms + delay_ms
            case ActionTaken():
                pass

    def deliver(self, site: Address, source: Address, payload: bytes) -> None:
        """Check that a delivered message is the next one that was sent between these two incarnations."""
        sent, before = self.sent[source, site], self.delivered[site, source]
        what = f"{site} delivers {payload[:16]!r} ({len(payload)} bytes) from {source}"
        self.demand("DeliveryIntegrity", payload in sent, f"{what}, which was not sent to it")
        self.demand("NoDuplication", payload not in before, f"{what} twice")
        self.demand("PrefixInv", sent[len(before) : len(before) + 1] == [payload], f"{what} out of order")
        newest = self.newest.get((site, source.site), 1)
        old = source.incarnation < newest
        self.demand("OldIncarnationInv", not old, f"{what}, but has heard of incarnation {newest}")
        self.newest[site, source.site] = source.incarnation
        before.append(payload)

    def bounded(self, site: Address) -> None:
        """Check that the buffers of a site have at most the window, the queue and one message."""
        for peer, link in self.sites[site].linked.items():
            what = f"{site} to {peer}: "
            self.demand("BoundedInv", len(link.queue) < QUEUE_MAX + 3, f"{what}a queue of {len(link.queue)}")
            self.demand("BoundedInv", len(link.early) < WINDOW, f"{what}{len(link.early)} early")
            self.demand("BoundedInv", len(link.partial) < 3, f"{what}{len(link.partial)} in part")
            in_flight = link.sent - link.acknowledged
            self.demand("BoundedInv", in_flight <= WINDOW, f"{what}{in_flight} in flight")
        known = Counter(peer.site for peer in self.sites[site].linked)
        self.demand("BoundedInv", max(known.values(), default=0) <= 1, f"{site} has links to old ends: {known}")

    def in_sequence(self, site: Address) -> None:
        """Check that only received fragments are acknowledged, and only sent ones received."""
        for peer, link in self.sites[site].linked.items():
            there = self.sites[peer].linked.get(site) if peer in self.sites else None
            if there is not None and not {(site, peer), (peer, site)} & self.parted:
                counts = (link.acknowledged, there.taken, link.sent)
                self.demand("SequenceInv", counts == tuple(sorted(counts)), f"{site} to {peer}: {counts}")
                counts = (there.acknowledged, link.taken, there.sent)
                self.demand("SequenceInv", counts == tuple(sorted(counts)), f"{peer} to {site}: {counts}")

    # -- Queries --------------------------------------------------------------------------------

    def pairs(self) -> list[Pair]:
        """The pairs of running sites."""
        return [(p, q) for p in sorted(self.sites) for q in sorted(self.sites) if p != q]

    def may_send(self) -> list[Pair]:
        return [(p, q) for p, q in self.pairs() if self.sites[p].may_send(q)]

    # -- Rules ----------------------------------------------------------------------------------

    @initialize(sites=st.sampled_from((2, 2, 3)))
    def begin_all(self, sites: int) -> None:
        """Start the sites."""
        for site in SITES[:sites]:
            self.begin_site(site)

    def begin_site(self, site: int) -> None:
        self.incarnations[site] += 1
        who = Address(site, self.incarnations[site])
        self.sites[who] = Links(who, window=WINDOW, queue_max=QUEUE_MAX, recording=False)

    @rule(data=st.data(), sizes=st.lists(SIZES, min_size=1, max_size=5))
    @precondition(some(may_send))
    def send(self, data: Any, sizes: list[int]) -> None:
        """A site sends messages to another, while the link is not full.  Spec: Link!Accept."""
        p, q = one_of(data, self.may_send(), "pair")
        for size in sizes:
            if (p, q) in self.may_send():
                text = f"{p}>{q}:{len(self.sent[p, q])}.".encode()
                payload = text + bytes(max(size - len(text), 0))
                if (p, q) not in self.parted:
                    self.sent[p, q].append(payload)
                self.step(p, lambda payload=payload: self.sites[p].send(q, payload, self.now_ms))  # type: ignore[misc]
                if not self.sites[p].may_send(q):
                    self.full.add((p, q))

    @rule(data=st.data())
    @precondition(lambda self: self.in_flight)
    def arrive(self, data: Any) -> None:
        """Some datagrams arrive, in any order.  Spec: Link!Receive, Link!Discard."""
        for place in data.draw(st.lists(st.integers(0, 7), min_size=1, max_size=4), label="places"):
            if self.in_flight:
                self.take(*self.in_flight.pop(place % len(self.in_flight)))

    @rule(datagrams=st.integers(1, 12))
    @precondition(lambda self: self.in_flight)
    def arrive_in_order(self, datagrams: int) -> None:
        """The oldest datagrams arrive, in order."""
        for _ in range(min(datagrams, len(self.in_flight))):
            self.take(*self.in_flight.pop(0))

    def take(self, site: int, datagram: bytes) -> None:
        """A datagram arrives at the present incarnation of a site."""
        who = Address(site, self.incarnations[site])
        if who in self.sites:
            self.step(who, lambda: self.sites[who].datagram_received(datagram, self.now_ms))

    @rule(data=st.data())
    @precondition(lambda self: self.in_flight)
    def lose(self, data: Any) -> None:
        """Some datagrams are lost.  Spec: Link!Fault."""
        for place in data.draw(st.lists(st.integers(0, 7), min_size=1, max_size=6), label="places"):
            if self.in_flight:
                self.in_flight.pop(place % len(self.in_flight))

    @rule(data=st.data())
    @precondition(lambda self: self.ever)
    def repeat(self, data: Any) -> None:
        """A datagram that was sent before arrives again.  Spec: Link!Fault."""
        self.in_flight.append(self.ever[data.draw(st.integers(0, len(self.ever) - 1), label="repeated")])

    @rule(data=st.data(), short=st.booleans())
    @precondition(lambda self: self.in_flight)
    def damage(self, data: Any, short: bool) -> None:
        """A datagram is truncated, or some of its bits are flipped."""
        i = data.draw(st.integers(0, len(self.in_flight) - 1), label="damaged")
        site, datagram = self.in_flight[i]
        if not datagram:
            return
        place = data.draw(st.integers(0, len(datagram) - 1), label="at")
        bits = data.draw(st.integers(1, 255), label="bits")
        broken = datagram[:place] + bytes([datagram[place] ^ bits]) + datagram[place + 1 :]
        self.in_flight[i] = site, datagram[:place] if short else broken

    @rule(ms=st.sampled_from((1, 5, 20, 30, 100, 1000, 3000)))
    def wait(self, ms: int) -> None:
        """Let time pass, and let the timers that are due fire in order."""
        self.fire_until(self.now_ms + ms)

    def fire_until(self, time_ms: int) -> None:
        while due := [(at_ms, str(key[0]), key) for key, at_ms in self.timers.items() if at_ms <= time_ms]:
            at_ms, _, key = min(due)
            self.now_ms = max(self.now_ms, at_ms)
            self.fire(key)
        self.now_ms = max(self.now_ms, time_ms)

    def fire(self, key: tuple[Address, str]) -> None:
        del self.timers[key]
        site, timer = key
        if site in self.sites:
            self.step(site, lambda: self.sites[site].timer_fired(timer, self.now_ms))

    @rule(data=st.data())
    @precondition(lambda self: self.sites)
    def crash(self, data: Any) -> None:
        """A site crashes, and perhaps starts again at once.  Spec: Link!Crash, Link!Begin."""
        site = one_of(data, self.sites, "site")
        del self.sites[site]
        if data.draw(st.booleans(), label="begins again"):
            self.begin_site(site.site)

    @rule(data=st.data())
    @precondition(lambda self: len(self.sites) < len(self.incarnations))
    def begin(self, data: Any) -> None:
        """A crashed site starts again.  Spec: Link!Begin."""
        down = set(self.incarnations) - {site.site for site in self.sites}
        self.begin_site(one_of(data, down, "site"))

    @rule()
    @precondition(lambda self: self.in_flight)
    def lose_all(self) -> None:
        """All datagrams in flight are lost."""
        self.in_flight.clear()

    @rule(data=st.data())
    @precondition(some(pairs))
    def suspect(self, data: Any) -> None:
        """A site forgets another one that still runs.  Spec: Link!Forget."""
        p, q = one_of(data, self.pairs(), "pair")
        self.forget(p, q)

    def forget(self, p: Address, q: Address) -> None:
        self.parted.add((p, q))
        self.newest[p, q.site] = max(self.newest.get((p, q.site), 1), q.incarnation + 1)
        self.step(p, lambda: self.sites[p].forget(q))

    # -- The end --------------------------------------------------------------------------------

    def calm_round(self) -> bool:
        """Let all datagrams arrive, or else the next timer fire; forget crashed sites."""
        for p in sorted(self.sites):
            for q in sorted(self.sites[p].linked):
                if q not in self.sites or (q, p) in self.parted:
                    self.forget(p, q)
        if self.in_flight:
            for _ in range(len(self.in_flight)):
                self.take(*self.in_flight.pop(0))
            self.now_ms += 1
            return True
        if not self.timers:
            return False
        self.fire_until(min(self.timers.values()))
        return True

    def at_rest(self) -> None:
        for p, q in self.pairs():
            if not {(p, q), (q, p)} & self.parted:
                lacking = len(self.sent[p, q]) - len(self.delivered[q, p])
                self.demand("DeliveryProp", lacking == 0, f"{lacking} messages from {p} have not come to {q}")
                self.demand("RoomProp", (p, q) not in self.full, f"{p} still may not send to {q}")
