"""Sites with links, in virtual time: what the searches over datagrams and over streams have in common.

Sites send bursts of messages, exchange heartbeats, crash, restart and forget each other. A subclass says what the
network does with a datagram. Each rule ends with some ``Work``, so that the links are busy after every fault.

What is delivered is compared with what was sent. In the end, when the network is good, all of it has arrived.

Spec: Link (SequenceInv, BoundedInv, PrefixInv, DeliveryProp, RoomProp).
"""

from __future__ import annotations

import heapq
from collections import Counter, defaultdict
from collections.abc import Callable
from functools import partial
from itertools import count, permutations, product
from typing import Any, ClassVar, Literal, NamedTuple

from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from vsync.effects import DeliverPayload, EndLink, LinkEffect, ResumeSending, SendDatagram, SetTimer
from vsync.errors import LocalProtocolError
from vsync.protocols.link import Links
from vsync.types import Address
from vsync.wire.link_format import FRAGMENT_BYTES_MAX, WIDE_BYTES_MAX, Fragment, datagram
from vsync_dev.machines.expecting import expect_refusal
from vsync_dev.machines.link.checked_links import MESSAGE_BYTES_MAX, CheckedLinks
from vsync_dev.machines.link.step_rules import FRAGMENTS_MAX, LIGHT
from vsync_dev.machines.state_machine import Search

Pair = tuple[Address, Address]
Channel = tuple[int, int]
"""From the node of one number to that of another, whichever incarnations run there."""

Size = Literal["small", "empty", "light", "heavy", "one fragment", "two fragments", "three fragments"]


class Work(NamedTuple):
    """Messages to send, as far as the link accepts them, and how long to wait afterwards."""

    channel: Channel
    messages: int
    size: Size
    wait_ms: int


#: Most traffic is between the first two nodes, so that a short run takes their link far.
_CHANNELS = ((1, 2), (1, 2), (1, 2), (1, 2), (2, 1), (2, 1), (1, 3), (3, 1))
_SIZES: tuple[Size, ...] = ("small",) * 5 + ("empty", "light", "heavy", "one fragment", "two fragments")
_SIZES += ("three fragments",)
CHANNELS = st.sampled_from(_CHANNELS)
WORK = st.sampled_from([*map(Work._make, product(_CHANNELS, (0, 1, 1, 2, 5, 12), _SIZES, (0, 3, 15, 60, 300, 1500)))])

STRANGER = 9  # the number of a node that follows no protocol


class LinkedSites(Search):
    """Running sites, the datagrams in flight, and the messages sent and delivered."""

    protocols = ("Link",)
    steps = 25

    stream: ClassVar[bool]

    def __init__(self) -> None:
        super().__init__()
        self.options: dict[str, Any] = {}  # of all links
        self.sites: dict[Address, Links] = {}
        self.incarnations: dict[int, int] = {}  # of each node: the one that runs, or is the next to start
        self.now_ms = 0
        self.latency_ms = self.timers_late_ms = 0
        self.agenda: list[tuple[int, int, Callable[[], None]]] = []  # arrivals and timers: when, a serial number, what
        self.serial = count()
        self.sent: dict[Pair, list[bytes]] = defaultdict(list)
        self.delivered: Counter[Pair] = Counter()  # how many of those
        self.full: set[Pair] = set()
        #: The pairs of which one has forgotten the other, or known a newer one.
        self.parted: set[Pair] = set()
        #: The newest incarnation that an end has delivered from, or the one after that which it forgot.
        self.newest: dict[tuple[Address, int], int] = {}

    def transmit(self, channel: Channel, data: bytes) -> None:
        """Give a datagram to the network."""
        raise NotImplementedError

    def heal(self) -> None:
        """End all faults of the network."""
        raise NotImplementedError

    # -- Steps ----------------------------------------------------------------------------------

    def step(self, node: int, take: Callable[[Links], list[LinkEffect]]) -> None:
        """Let the site of a node take a step if it runs, and carry out the effects."""
        site = self.site_of(node)

        def taken() -> None:
            for effect in take(self.sites[site]):
                self.carry_out(site, effect)
            self.check_buffers(site)

        if site in self.sites:
            self.attempt(taken)

    def carry_out(self, site: Address, effect: LinkEffect) -> None:
        match effect:
            case SendDatagram(to=to, data=data) if to.site != STRANGER:
                self.transmit((site.site, to.site), data)
            case DeliverPayload(source=source, payload=payload) if source.site != STRANGER:
                self.deliver(site, source, payload)
            case ResumeSending(to=to):
                self.demand("RoomProp", (site, to) in self.full, f"{site} may send to {to}, but was not full")
                self.full.discard((site, to))
            case EndLink(peer=peer):
                self.parted.add((site, peer))
            case SetTimer(timer=timer, min_ms=delay_ms):
                self.plan(delay_ms + self.timers_late_ms, partial(self.fire, site, timer))

    def deliver(self, site: Address, source: Address, payload: bytes) -> None:
        """Check that a delivered message is the next one that was sent between these two incarnations."""
        sent, place = self.sent[source, site], self.delivered[source, site]
        newest = self.newest.get((site, source.site), 1)
        if sent[place : place + 1] != [payload] or source.incarnation < newest:
            what = f"{site} delivers {payload[:16]!r} ({len(payload)} bytes) from {source}"
            self.demand("DeliveryIntegrity", payload in sent, f"{what}, which was not sent to it")
            self.demand("NoDuplication", payload not in sent[:place], f"{what} twice")
            self.demand("PrefixInv", sent[place : place + 1] == [payload], f"{what} out of order")
            self.demand("OldIncarnationInv", source.incarnation >= newest, f"{what}, but knows incarnation {newest}")
        self.newest[site, source.site] = source.incarnation
        self.delivered[source, site] += 1

    def check_buffers(self, site: Address) -> None:
        """Check that buffers are bounded, that only received fragments are acknowledged, and only sent ones taken."""
        window, linked = self.options["window"], self.sites[site].linked
        if len({peer.site for peer in linked}) < len(linked):
            self.demand("BoundedInv", False, f"{site} has links to old incarnations: {sorted(linked)}")
        for peer, link in linked.items():
            queued, in_flight, early = len(link.queue), link.sent - link.acknowledged, len(link.early)
            if queued >= self.options["queue_max"] + 4 or in_flight > window or early >= window:
                sizes = f"{queued} fragments queued, {in_flight} in flight and {early} behind a gap"
                self.demand("BoundedInv", False, f"the link from {site} to {peer} has {sizes}")
            there = self.sites[peer].linked.get(site) if peer in self.sites else None
            for sender, receiver in ((link, there), (there, link)) if there else ():
                if not sender.acknowledged <= receiver.taken <= sender.sent:
                    counts = f"{sender.sent} are sent, {receiver.taken} taken and {sender.acknowledged} acknowledged"
                    self.demand("SequenceInv", False, f"of the fragments from {sender.who} to {receiver.who}, {counts}")

    def site_of(self, node: int) -> Address:
        return Address.of_site(node, self.incarnations.get(node, 1))

    def start(self, node: int) -> None:
        who = self.site_of(node)
        if who in self.sites:
            return
        if self.only is None:
            self.sites[who] = CheckedLinks(who, self.situations, **self.options)
        else:
            self.sites[who] = Links(who, recording=False, **self.options)

    def arrive(self, node: int, data: bytes) -> None:
        self.step(node, lambda links: links.datagram_received(data, self.now_ms))

    def fire(self, site: Address, timer: str) -> None:
        if site in self.sites:
            self.step(site.site, lambda links: links.timer_fired(timer, self.now_ms))

    def forget(self, p: Address, q: Address) -> None:
        self.parted.add((p, q))
        self.newest[p, q.site] = max(self.newest.get((p, q.site), 1), q.incarnation + 1)
        self.step(p.site, lambda links: links.forget(q))

    def send(self, p: Address, q: Address, size: Size) -> None:
        """Send a message that differs from all others, and from itself at any offset, unless the link is full."""
        if p not in self.sites or not self.sites[p].may_send(q):
            return
        whole = WIDE_BYTES_MAX if self.options["wide"] else FRAGMENT_BYTES_MAX
        lengths = {"small": 23, "empty": 0, "light": LIGHT, "heavy": LIGHT + 1, "one fragment": whole}
        length = (lengths | {"two fragments": whole + 1, "three fragments": 3 * whole})[size]
        text = f"{p}>{q}:{len(self.sent[p, q])}".ljust(23, ".").encode()
        payload = (text * (length // len(text) + 1))[:length]
        self.sent[p, q].append(payload)
        self.step(p.site, lambda links: links.send(q, payload, self.now_ms))
        if not self.sites[p].may_send(q):
            self.full.add((p, q))

    # -- Time -----------------------------------------------------------------------------------

    def plan(self, after_ms: int, event: Callable[[], None]) -> None:
        heapq.heappush(self.agenda, (self.now_ms + after_ms, next(self.serial), event))

    def advance(self, ms: int) -> None:
        """Let time pass, in which datagrams arrive and timers fire."""
        until_ms = self.now_ms + ms
        while self.agenda and self.agenda[0][0] <= until_ms and not self.over:
            self.now_ms, _, event = heapq.heappop(self.agenda)
            event()
        self.now_ms = until_ms

    # -- Rules ----------------------------------------------------------------------------------

    @initialize(
        limits=st.sampled_from(((3, 5), (2, 3), (4, 6), (12, 16), (12, 16))),
        wide=st.booleans(),
        latency_ms=st.sampled_from((5, 1, 60, 700)),
        timers_late_ms=st.sampled_from((0, 0, 7)),
        second_starts_ms=st.sampled_from((0, 0, 0, 400, 2500)),
    )
    def begin(
        self, limits: tuple[int, int], wide: bool, latency_ms: int, timers_late_ms: int, second_starts_ms: int
    ) -> None:
        """Three sites start, whose links have this window and queue. The second may be late."""
        self.options = {"window": limits[0], "queue_max": limits[1], "wide": wide, "stream": self.stream}
        self.latency_ms, self.timers_late_ms = latency_ms, timers_late_ms
        self.incarnations = {1: 1, 2: 1, 3: 1}
        self.start(1)
        self.start(3)
        self.plan(second_starts_ms, partial(self.start, 2))
        self.advance(0)

    @rule(work=WORK)
    def work(self, work: Work) -> None:
        """A site sends messages to another, and time passes.  Spec: Link!Accept."""
        p, q = map(self.site_of, work.channel)
        for _ in range(work.messages):
            self.send(p, q, work.size)
        self.advance(work.wait_ms)

    @rule(reminds=st.booleans(), times=st.sampled_from((1, 3, 6)), apart_ms=st.sampled_from((2, 8, 100)), work=WORK)
    def beat(self, reminds: bool, times: int, apart_ms: int, work: Work) -> None:
        """During the work, both ends repeat their oldest fragment or their acknowledgement.  Spec: Link!Greet."""

        def send_heartbeat(node: int, to: int) -> None:
            peer = self.site_of(to)
            self.step(node, lambda links: links.remind(peer, self.now_ms) if reminds else links.greet(peer))

        for number, channel in product(range(times), permutations(work.channel)):
            self.plan(self.latency_ms + 1 + number * apart_ms, partial(send_heartbeat, *channel))
        self.work(work)

    @rule(
        node=st.sampled_from((2, 1, 3)),
        down_ms=st.sampled_from((0, 100, 2500)),
        is_noticed=st.booleans(),
        work=WORK,
    )
    def restart(self, node: int, down_ms: int, is_noticed: bool, work: Work) -> None:
        """A site crashes, and its node starts again. The others may forget it at once.  Spec: Link!Crash."""
        crashed = self.site_of(node)
        if self.sites.pop(crashed, None):
            self.incarnations[node] += 1
            self.plan(down_ms, partial(self.start, node))
            for site in sorted(self.sites) if is_noticed else ():
                self.forget(site, crashed)
        self.work(work)

    @rule(channel=CHANNELS, call=st.sampled_from(("send", "greet", "remind", "forget")), work=WORK)
    def address_an_old_incarnation(self, channel: Channel, call: str, work: Work) -> None:
        """A site has not heard of a restart, or hears of it late."""
        p, q = map(self.site_of, channel)
        if p in self.sites and q.incarnation > 1:
            old = Address.of_site(q.site, q.incarnation - 1)
            if call == "send":
                self.send(p, old, "small")
            elif call == "forget":
                self.forget(p, old)
            else:
                self.step(p.site, lambda links: links.greet(old) if call == "greet" else links.remind(old, self.now_ms))
        self.work(work)

    @rule(channel=st.sampled_from(((3, 1), (1, 3), (3, 2), (2, 1))), work=WORK)
    def suspect(self, channel: Channel, work: Work) -> None:
        """A site forgets another one that still runs.  Spec: Link!Forget."""
        p, q = map(self.site_of, channel)
        if p in self.sites:
            self.forget(p, q)
        self.work(work)

    @rule(channel=CHANNELS, work=WORK)
    def misuse(self, channel: Channel, work: Work) -> None:
        """A site gets each kind of input that it must refuse or ignore, in whatever state its link is."""
        p, q = map(self.site_of, channel)
        links = self.sites.get(p)
        if isinstance(links, CheckedLinks):
            self.attempt(lambda: self.give_invalid_inputs(links, q))
        self.work(work)

    def give_invalid_inputs(self, links: CheckedLinks, q: Address) -> None:
        p, now_ms, end = links.who, self.now_ms, links.ends.get(q)
        links.send(q, bytes(MESSAGE_BYTES_MAX + 1), now_ms)
        links.send(q.process(1), b"m", now_ms)
        links.send(Address.of_site(p.site, p.incarnation + 1), b"m", now_ms)
        links.timer_fired("heartbeat", now_ms)
        links.datagram_received(datagram(q, Address.of_site(STRANGER), 0, None, 0), now_ms)
        for source in (q, Address.of_site(q.site, q.incarnation + 1)):
            sent, taken = (end.sent, end.taken) if end and source == q else (0, 0)
            beyond, fragment = taken + self.options["window"] + 1, Fragment(part=b"m", last=True)
            links.datagram_received(datagram(source, p, 0, None, sent + 1), now_ms)
            links.datagram_received(datagram(source, p, beyond, fragment, 0), now_ms)
        if end:
            expect_refusal(p, "a time that is past", LocalProtocolError, lambda: end.link.reconnected(-1))
            for timer in sorted(end.timer_names - {name for name, _ in end.timers.values()})[-2:]:
                links.timer_fired(timer, now_ms)
            if end.is_full:
                links.send(q, b"m", now_ms)

    @rule(
        full=st.sampled_from((0, 1, 1, 1, 2, 2, 2, 3, 3, 3, 5, 5, 5, 5, FRAGMENTS_MAX - 1, FRAGMENTS_MAX)),
        last=st.lists(st.sampled_from((b"m", b"")), min_size=1, max_size=2),
        is_swapped=st.booleans(),
        work=WORK,
    )
    def hear_a_stranger(self, full: int, last: list[bytes], is_swapped: bool, work: Work) -> None:
        """A peer sends full fragments and then last ones, which may make a message too long, or a part of it empty."""
        if self.only is None:
            self.incarnations[STRANGER] = self.incarnations.get(STRANGER, 0) + 1
            parts = [Fragment(part=bytes(FRAGMENT_BYTES_MAX), last=False)] * full
            numbered = [*enumerate(parts + [Fragment(part=part, last=True) for part in last], start=1)]
            if is_swapped:
                numbered[-2:] = reversed(numbered[-2:])
            for number, fragment in numbered:
                self.arrive(1, datagram(self.site_of(STRANGER), self.site_of(1), number, fragment, 0))
        self.work(work)

    # -- The end --------------------------------------------------------------------------------

    def calm_down(self) -> None:
        """Start all nodes and heal the network. No heartbeats help the links from now on."""
        if self.options:
            self.latency_ms = min(self.latency_ms, 5)
            for node in (1, 2, 3):
                self.start(node)
            self.heal()
            super().calm_down()

    def calm_round(self) -> bool:
        """Forget the sites that have crashed, or have forgotten this one, and go on to the next event."""
        for p in sorted(self.sites):
            for q in sorted(self.sites[p].linked):
                if q not in self.sites or (q, p) in self.parted:
                    self.forget(p, q)
        if not self.agenda:
            return False
        self.advance(self.agenda[0][0] - self.now_ms + 100)
        return True

    def at_rest(self) -> None:
        for p, q in permutations(sorted(self.sites), 2):
            if not {(p, q), (q, p)} & self.parted:
                lacking = len(self.sent[p, q]) - self.delivered[p, q]
                self.demand("DeliveryProp", lacking == 0, f"{lacking} messages from {p} have not come to {q}")
                self.demand("RoomProp", (p, q) not in self.full, f"{p} still may not send to {q}")
                queued = len(link.queue) if (link := self.sites[p].linked.get(q)) else 0
                self.demand("RoomProp", not queued, f"{q} never acknowledges {queued} fragments of {p}")
