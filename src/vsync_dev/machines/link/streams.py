"""Links deliver every message once and in order, over connections that lose nothing until they break.

This is the network: each node has a connection to each other one. The sites and the oracles are in ``linked_sites``.

Spec: Link. A stream only restricts when ``Retransmit`` is taken, so safety is that of any link; this checks progress.
"""

from __future__ import annotations

from collections import Counter
from functools import partial

from hypothesis import strategies as st
from hypothesis.stateful import rule

from vsync_dev.machines.link.linked_sites import CHANNELS, WORK, Channel, LinkedSites, Work


class StreamSearch(LinkedSites):
    """Links over connections. A node drops what arrives before its site has started."""

    stream = True
    runs = 60
    runs_in_verify = 30
    long_runs = 240

    def __init__(self) -> None:
        super().__init__()
        self.broken: set[Channel] = set()
        self.breaks: Counter[Channel] = Counter()  # how many connections each channel has lost
        self.busy_until_ms: Counter[Channel] = Counter()  # nothing that is sent now arrives earlier

    def transmit(self, channel: Channel, data: bytes) -> None:
        if channel not in self.broken:
            self.busy_until_ms[channel] = max(self.busy_until_ms[channel], self.now_ms + self.latency_ms)
            self.plan(
                self.busy_until_ms[channel] - self.now_ms, partial(self.read, channel, self.breaks[channel], data)
            )

    def read(self, channel: Channel, connection: int, data: bytes) -> None:
        if connection == self.breaks[channel]:
            self.arrive(channel[1], data)

    def reconnect(self, channel: Channel) -> None:
        if channel in self.broken:
            self.broken.remove(channel)
            self.step(channel[0], lambda links: links.reconnected(channel[1], self.now_ms))

    def heal(self) -> None:
        for channel in sorted(self.broken):
            self.reconnect(channel)

    @rule(channel=CHANNELS, both=st.booleans(), ms=st.sampled_from((0, 10, 200, 3000)), before=WORK, work=WORK)
    def disconnect(self, channel: Channel, both: bool, ms: int, before: Work, work: Work) -> None:
        """A connection breaks, perhaps with the one in the other direction, and is replaced after a while."""
        self.work(before)
        for each in (channel, (channel[1], channel[0])) if both else (channel,):
            self.broken.add(each)
            self.breaks[each] += 1
            del self.busy_until_ms[each]
            self.plan(ms, partial(self.reconnect, each))
        self.work(work)

    @rule(channel=CHANNELS, ms=st.sampled_from((200, 3000)), work=WORK)
    def congest(self, channel: Channel, ms: int, work: Work) -> None:
        """A connection delays everything, for longer than a timeout."""
        self.busy_until_ms[channel] = max(self.busy_until_ms[channel], self.now_ms + ms)
        self.work(work)
