"""Links deliver every message once and in order, over a network that loses, duplicates and damages datagrams.

This is the network: it loses, duplicates, reorders, delays, truncates and corrupts. The sites and the oracles are in
``vsync_dev.machines.link.linked_sites``.

Spec: Link (Fault).
Mutants: ``vsync_dev.mutants.link``; MCLink_Bugs.
"""

from __future__ import annotations

from functools import partial
from typing import Literal

from hypothesis import strategies as st
from hypothesis.stateful import rule

from vsync_dev.machines.link.linked_sites import CHANNELS, WORK, Channel, LinkedSites, Work

Fault = Literal["lose", "delay", "duplicate", "truncate", "corrupt"]
FAULTS: tuple[Fault, ...] = ("lose", "lose", "lose", "delay", "delay", "duplicate", "truncate", "corrupt")


class LinkSearch(LinkedSites):
    """Links over datagrams."""

    stream = False
    runs = 110
    runs_in_verify = 45
    long_runs = 440

    def __init__(self) -> None:
        super().__init__()
        self.datagrams: list[tuple[Channel, bytes]] = []  # all datagrams that were sent
        self.faults: dict[int, Fault] = {}  # what happens to future datagrams, by their place in the history
        self.down_until_ms: dict[Channel, int] = {}

    def transmit(self, channel: Channel, data: bytes) -> None:
        fault = self.faults.pop(len(self.datagrams), None)
        self.datagrams.append((channel, data))
        if fault == "lose" or self.now_ms < self.down_until_ms.get(channel, 0):
            return
        if fault == "truncate":
            data = data[:-1]
        elif fault == "corrupt":
            data = data[:-1] + bytes([data[-1] ^ 1])
        if fault != "delay":
            self.plan(self.latency_ms, partial(self.arrive, channel[1], data))
        if fault in ("delay", "duplicate"):
            self.plan(2 * self.latency_ms + 10, partial(self.arrive, channel[1], data))

    def heal(self) -> None:
        self.faults.clear()
        self.down_until_ms.clear()

    @rule(fault=st.sampled_from(FAULTS), places=st.lists(st.integers(0, 9), min_size=1, max_size=4), work=WORK)
    def disturb(self, fault: Fault, places: list[int], work: Work) -> None:
        """Some of the next datagrams meet a fault.  Spec: Link!Fault."""
        self.faults |= {len(self.datagrams) + place: fault for place in places}
        self.work(work)

    @rule(channel=CHANNELS, ms=st.sampled_from((10, 200, 3000, 40_000)), work=WORK)
    def cut(self, channel: Channel, ms: int, work: Work) -> None:
        """A channel loses everything for a while, most of which passes."""
        self.down_until_ms[channel] = self.now_ms + ms
        self.work(work)
        self.advance(ms * 9 // 10)

    @rule(latency_ms=st.sampled_from((1, 5, 60, 700)), work=WORK)
    def change_the_latency(self, latency_ms: int, work: Work) -> None:
        """The network becomes slower, or so much faster that new datagrams overtake old ones."""
        self.latency_ms = latency_ms
        self.work(work)

    @rule(channel=CHANNELS, percent=st.sampled_from((0, 0, 30, 60, 90)), datagrams=st.integers(1, 6), work=WORK)
    def replay(self, channel: Channel, percent: int, datagrams: int, work: Work) -> None:
        """Some datagrams of a channel arrive again, from the start of the run or from later.  Spec: Link!Fault."""
        earlier = [data for each, data in self.datagrams if each == channel]
        for data in earlier[len(earlier) * percent // 100 :][:datagrams]:
            self.arrive(channel[1], data)
        self.work(work)
