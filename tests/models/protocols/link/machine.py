"""Three sites send each other bursts of messages, crash and forget each other, over a network that fails.

Each rule ends with some ``Work``, so that the links are busy after every fault. Every fault ends by itself, and then
the links must finish without help. That is checked after many rules, and not only at the end, because the next message
or heartbeat would get a stalled link going again.

Spec: Link.
Mutants: ``support.mutants.link``; MCLink_Bugs.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from itertools import permutations, product
from typing import ClassVar, Final, Literal, NamedTuple

from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from models.protocols.link.guarantees import Guarantees
from models.protocols.link.sites import Channel, LinkedSites
from vsync.protocols.link import FRAGMENTS_MAX, MESSAGE_BYTES_MAX, QUEUE_MAX, WINDOW
from vsync.types import Address
from vsync.wire.link_format import FRAGMENT_BYTES_MAX, WIDE_BYTES_MAX


class Work(NamedTuple):
    """Messages to send, as far as the link accepts them, and how many milliseconds to wait afterwards."""

    channel: Channel
    messages: int
    size: tuple[int, int]  # so many full fragments, and so many more bytes
    wait: int | Literal["rest"]


#: Most traffic is between the first two nodes, so that a short run takes their link far.
_CHANNELS: Final = ((1, 2), (1, 2), (1, 2), (1, 2), (2, 1), (2, 1), (1, 3), (3, 1))
_SIZES: Final = ((0, 23),) * 6 + ((0, 0), (1, 0), (1, 1), (3, 0))
_WAITS: Final = (0, 3, 15, 60, 300, 1500, "rest", "rest")
CHANNELS: Final = st.sampled_from(_CHANNELS)
WORK: Final = st.sampled_from([*map(Work._make, product(_CHANNELS, (0, 1, 1, 2, 5, 12), _SIZES, _WAITS))])
LATENCIES: Final = st.sampled_from((5, 1, 60, 700))


class BusySites(LinkedSites):
    """The rules that do not depend on the network."""

    protocols = ("Link",)
    steps = 25

    stream: ClassVar[bool]

    @initialize(
        limits=st.sampled_from(((3, 5), (1, 2), (2, 3), (4, 2), (4, 6), (12, 16), (12, 16), (WINDOW, QUEUE_MAX))),
        wide=st.sampled_from((False, False, True)),
        latency_ms=LATENCIES,
        timers_late_ms=st.sampled_from((0, 0, 7)),
        second_starts_ms=st.sampled_from((0, 0, 0, 400, 2500)),
    )
    def begin(
        self, limits: tuple[int, int], wide: bool, latency_ms: int, timers_late_ms: int, second_starts_ms: int
    ) -> None:
        """Three sites start, whose links have this window and queue. The second may be late."""
        self.options = {"window": limits[0], "queue_max": limits[1], "wide": wide, "stream": self.stream}
        self.guarantees = Guarantees(self.demand, *limits)
        self.latency_ms, self.timers_late_ms = latency_ms, timers_late_ms
        self.start(1)
        self.start(3)
        self.plan(second_starts_ms, self.start, 2)
        self.advance(0)

    @rule(work=WORK)
    def work(self, work: Work) -> None:
        """A site sends messages to another, and time passes.  Spec: Link!Accept."""
        p, q = (self.at[node] for node in work.channel)
        fragments, more_bytes = work.size
        length = fragments * (WIDE_BYTES_MAX if self.options["wide"] else FRAGMENT_BYTES_MAX) + more_bytes
        for _ in range(work.messages):
            self.send(p, q, length)
        if work.wait == "rest":
            self.attempt(self.calm_down)
            self.attempt(self.at_rest)
        else:
            self.advance(work.wait)
            self.attempt(self.check_buffers)

    @rule(length=st.sampled_from((23,) * 3 + (5000,) * 8 + (MESSAGE_BYTES_MAX,)), work=WORK)
    def exchange(self, length: int, work: Work) -> None:
        """The other site sends a message too, so that fragments cross and carry acknowledgements."""
        self.send(self.at[work.channel[1]], self.at[work.channel[0]], length)
        self.work(work)

    @rule(reminds=st.booleans(), times=st.sampled_from((1, 3, 6)), apart_ms=st.sampled_from((2, 8, 100)), work=WORK)
    def beat(self, reminds: bool, times: int, apart_ms: int, work: Work) -> None:
        """During the work, both ends repeat their oldest fragment or their acknowledgement.  Spec: Link!Greet."""
        for number, (p, q) in product(range(times), permutations(work.channel)):
            after_ms = self.latency_ms + 1 + number * apart_ms
            self.plan(after_ms, self.remind if reminds else self.greet, self.at[p], self.at[q])
        self.work(work)

    @rule(node=st.sampled_from((2, 1, 3)), down_ms=st.sampled_from((0, 100, 2500)), is_noticed=st.booleans(), work=WORK)
    def restart(self, node: int, down_ms: int, is_noticed: bool, work: Work) -> None:
        """A site crashes, and its node starts again. The others may forget it at once.  Spec: Link!Crash."""
        crashed = self.at[node]
        if self.sites.pop(crashed, None):
            self.tell("{} crashes", crashed)
            self.step_rules.pop(crashed, None)
            self.at[node] = Address.of_site(node, crashed.incarnation + 1)
            self.plan(down_ms, self.start, node)
            for p in sorted(self.sites) if is_noticed else ():
                self.forget(p, crashed)
        self.work(work)

    @rule(channel=CHANNELS, call=st.sampled_from(("send", "greet", "remind", "forget")), work=WORK)
    def address_an_old_incarnation(self, channel: Channel, call: str, work: Work) -> None:
        """A site has not heard of a restart, or hears of it late."""
        p, q = (self.at[node] for node in channel)
        if q.incarnation > 1:
            old = Address.of_site(q.site, q.incarnation - 1)
            if call == "send":
                self.send(p, old, 23)
            else:
                {"greet": self.greet, "remind": self.remind, "forget": self.forget}[call](p, old)
        self.work(work)

    @rule(channel=st.sampled_from(((3, 1), (1, 3), (3, 2), (1, 3), (2, 1))), work=WORK)
    def suspect(self, channel: Channel, work: Work) -> None:
        """A site forgets another one that still runs.  Spec: Link!Forget."""
        self.forget(self.at[channel[0]], self.at[channel[1]])
        self.work(work)

    @rule(channel=CHANNELS, full=st.sampled_from((1, 2, 3, 5) * 2 + (FRAGMENTS_MAX,)), swaps=st.booleans(), work=WORK)
    def misuse(self, channel: Channel, full: int, swaps: bool, work: Work) -> None:
        """A site gets the inputs that it must refuse, in whatever state its link is."""
        p, q = (self.at[node] for node in channel)
        if rules := self.step_rules.get(p):
            self.tell("{} gets invalid calls for {}, and invalid datagrams from it", p, q)
            self.attempt(lambda: rules.check_refusals(q))
            self.attempt(lambda: rules.check_impossible_message(q, full, swaps))
        self.work(work)


class LinkSearch(BusySites):
    """Links over datagrams, which are lost, duplicated, reordered and damaged."""

    stream = False
    runs = 130
    runs_in_verify = 50
    long_runs = 520
    hard_situations = (
        "an early fragment",
        "a duplicate fragment",
        "a full link gets room",
        "a damaged datagram",
        "a datagram for an old incarnation",
        "a datagram from an old incarnation",
        "a link replaces that to an older incarnation",
    )

    def __init__(self) -> None:
        super().__init__()
        self.datagrams: dict[Channel, list[bytes]] = defaultdict(list)  # all that were sent
        self.fates: deque[str] = deque()  # of the next ones
        self.down_until_ms: Counter[Channel] = Counter()

    def transmit(self, channel: Channel, data: bytes) -> None:
        self.datagrams[channel].append(data)
        fate = self.fates.popleft() if self.fates else "."
        if fate == "l" or self.now_ms < self.down_until_ms[channel]:
            return
        if fate in "tc":
            data = data[:-1] if fate == "t" else data[:-1] + bytes([data[-1] ^ 1])
        if fate != "d":
            self.plan(self.latency_ms, self.arrive, channel[1], data)
        if fate in "d2":
            self.plan(2 * self.latency_ms + 10, self.arrive, channel[1], data)

    @rule(fates=st.text(".l", max_size=16) | st.text(".2dl", max_size=16) | st.text(".2cdlt", max_size=16), work=WORK)
    def disturb(self, fates: str, work: Work) -> None:
        """The next datagrams arrive (.) or are lost, delayed, duplicated (2), truncated or corrupted: a letter each."""
        self.tell("the network begins to lose, delay or damage datagrams")
        self.fates = deque(fates)
        self.work(work)

    @rule(channel=CHANNELS, ms=st.sampled_from((10, 200, 3000, 200_000)), work=WORK)
    def cut(self, channel: Channel, ms: int, work: Work) -> None:
        """A channel loses everything for a while."""
        self.tell("all from node {} to node {} is lost for {} ms", *channel, ms)
        self.down_until_ms[channel] = self.now_ms + ms
        self.work(work)

    @rule(latency_ms=LATENCIES, work=WORK)
    def change_the_latency(self, latency_ms: int, work: Work) -> None:
        """The network becomes slower, or so much faster that new datagrams overtake old ones."""
        self.latency_ms = latency_ms
        self.work(work)

    @rule(channel=CHANNELS, percent=st.sampled_from((0, 0, 30, 60, 90)), datagrams=st.integers(1, 6), work=WORK)
    def replay(self, channel: Channel, percent: int, datagrams: int, work: Work) -> None:
        """Some datagrams of a channel arrive again, from the start of the run or from later.  Spec: Link!Fault."""
        earlier = self.datagrams[channel]
        for data in earlier[len(earlier) * percent // 100 :][:datagrams]:
            self.arrive(channel[1], data)
        self.work(work)


class StreamSearch(BusySites):
    """Links over connections, which lose nothing until they break. A node drops what comes before its site starts.

    A stream link retransmits less, so it is as safe as any other. What is in question here is its progress.
    """

    stream = True
    runs = 90
    runs_in_verify = 35
    long_runs = 360
    hard_situations = ("a reconnection with fragments in flight", "an idle reconnection")

    def __init__(self) -> None:
        super().__init__()
        self.broken: set[Channel] = set()
        self.breaks: Counter[Channel] = Counter()  # how many connections each channel has lost
        self.busy_until_ms: Counter[Channel] = Counter()  # when its last datagram arrives

    def transmit(self, channel: Channel, data: bytes) -> None:
        if channel not in self.broken:
            # Each datagram takes a millisecond, so that a connection can break in the middle of a burst.
            self.busy_until_ms[channel] = max(self.busy_until_ms[channel] + 1, self.now_ms + self.latency_ms)
            self.plan(self.busy_until_ms[channel] - self.now_ms, self.read, channel, self.breaks[channel], data)

    def read(self, channel: Channel, connection: int, data: bytes) -> None:
        if connection == self.breaks[channel]:
            self.arrive(channel[1], data)

    def break_connection(self, channel: Channel, down_ms: int) -> None:
        if channel not in self.broken:
            self.tell("the connection from node {} to node {} breaks", *channel)
            self.broken.add(channel)
            self.breaks[channel] += 1
            del self.busy_until_ms[channel]
            self.plan(down_ms, self.replace_connection, channel)

    def replace_connection(self, channel: Channel) -> None:
        self.broken.remove(channel)
        self.reconnect(self.at[channel[0]], channel[1])

    @rule(
        ways=st.sampled_from(("forth", "back", "forth and back")),
        latencies=st.integers(0, 2),
        more_ms=st.sampled_from((0, 2, 25)),
        down_ms=st.sampled_from((0, 10, 200, 3000)),
        work=WORK,
    )
    def disconnect(self, ways: str, latencies: int, more_ms: int, down_ms: int, work: Work) -> None:
        """A connection breaks while the work or its acknowledgements are in flight, and is replaced after a while."""
        for way, channel in (("forth", work.channel), ("back", work.channel[::-1])):
            if way in ways:
                self.plan(latencies * self.latency_ms + more_ms, self.break_connection, channel, down_ms)
        self.work(work)

    @rule(channel=CHANNELS, ms=st.sampled_from((200, 3000)), work=WORK)
    def congest(self, channel: Channel, ms: int, work: Work) -> None:
        """A connection delays everything, for longer than a timeout."""
        self.busy_until_ms[channel] = max(self.busy_until_ms[channel], self.now_ms + ms)
        self.work(work)
