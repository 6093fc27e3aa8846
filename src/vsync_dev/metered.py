"""Metered runs: simulations that count the messages between sites.

All packets have the same latency. Each packet has a depth: the length of the longest chain of messages between sites
that led to it since the meter was reset. So the depth of a site when it delivers a multicast is the number of message
delays before the delivery.

Paper: Birman and Joseph 1987, sections 3.1, 3.4 and 7 (the cost of the primitives).
"""

from __future__ import annotations

from collections import Counter, deque
from typing import Any

from attrs import Factory, define, frozen

from vsync.messages import Data, Payload
from vsync.sim.environment.network import Network
from vsync.sim.seeded.agenda import FixedAgenda
from vsync.sim.world import Line, World
from vsync.types import Address
from vsync.wire.codec import encode


@frozen(kw_only=True)
class Delivered:
    """A delivery to a process: its time, and the number of message delays before it."""

    process: str
    message: str
    at_ms: int
    depth: int


@define
class Meter:
    """The counts since the meter was reset.

    ``messages`` and ``bytes`` are by kind of packet. ``ordering_bytes`` is the ordering information of the multicasts
    among them. ``installs`` lists the installs of site views as pairs of time and site.
    """

    messages: Counter[str] = Factory(Counter)
    bytes: Counter[str] = Factory(Counter)
    ordering_bytes: int = 0
    carried: int = 0
    deliveries: list[Delivered] = Factory(list)
    installs: list[tuple[int, str]] = Factory(list)


class MeteredNetwork(Network):
    """A network with a meter."""

    def __init__(self, measuring_bytes: bool) -> None:
        super().__init__()
        self.measuring_bytes = measuring_bytes
        self.meter = Meter()
        self.depths: Counter[Address] = Counter()
        self.in_flight: dict[tuple[Address, Address], deque[int]] = {}
        self._measured: tuple[Payload | None, int, int] = (None, 0, 0)  # the last packet, and its two sizes

    def send(self, source: Address, destination: Address, payload: Payload) -> None:
        super().send(source, destination, payload)
        self.in_flight.setdefault((source, destination), deque()).append(self.depths[source] + 1)
        kind = type(payload).__name__
        self.meter.messages[kind] += 1
        if self.measuring_bytes:
            whole, ordering = self._measure(payload)
            self.meter.bytes[kind] += whole
            self.meter.ordering_bytes += ordering
            self.meter.carried += len(payload.carried) if isinstance(payload, Data) else 0

    def _measure(self, payload: Payload) -> tuple[int, int]:
        """The sizes of a packet and of its ordering information, computed once for all receivers."""
        if payload is not self._measured[0]:
            ordering = len(encode(payload.message.stamp)) if isinstance(payload, Data) else 0
            self._measured = (payload, len(encode(payload)), ordering)
        return self._measured[1:]

    def take(self, source: Address, destination: Address) -> Payload:
        depth = self.in_flight[source, destination].popleft()
        self.depths[destination] = max(self.depths[destination], depth)
        return super().take(source, destination)

    def drop_to(self, site: Address) -> None:
        super().drop_to(site)
        for channel in [channel for channel in self.in_flight if channel[1] == site]:
            del self.in_flight[channel]

    def shorten(self, source: Address, destination: Address, packets: int) -> None:
        super().shorten(source, destination, packets)
        kept = self.waiting(source, destination)
        depths = self.in_flight.get((source, destination), deque())
        while len(depths) > kept:
            depths.pop()


class MeteredRun(FixedAgenda):
    """A simulation whose packets all take ``latency_ms``, and whose timers fire as late as possible.

    With ``measuring_bytes`` it counts bytes, too, which is slower.
    """

    def __init__(self, *, latency_ms: int = 10, measuring_bytes: bool = True) -> None:
        world = World(recording=False, on_line=self._observe)
        super().__init__(world, latency_ms=latency_ms, late_timers=True)
        self.latency_ms = latency_ms
        self.network = world.network = MeteredNetwork(measuring_bytes)

    @property
    def meter(self) -> Meter:
        """The counts since the meter was reset."""
        return self.network.meter

    def reset_meter(self) -> None:
        """Reset all counts and depths to zero."""
        self.network.meter = Meter()
        self.network.depths.clear()

    def _observe(self, line: Line) -> None:
        event: Any = line.get("event")
        if event == "deliver":
            depth = self.network.depths[Address.parse(line["process"]).at]
            self.meter.deliveries.append(
                Delivered(process=line["process"], message=line["message"], at_ms=self.now_ms, depth=depth)
            )
        elif event == "install" and line["group"] == "sites":
            self.meter.installs.append((self.now_ms, line["process"]))
