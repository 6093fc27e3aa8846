"""Notes which packets sites receive, so that a replay can name them.

A recorded input is often a datagram. That may hold several packets, a fragment of one, or a copy of one that came
before. Only the link knows, so the packets are noted where it hands them to its site.
"""

from __future__ import annotations

from vsync.effects import SiteEffect
from vsync.messages import Payload
from vsync.site import Site
from vsync.types import Address


class Arrivals:
    """The packets that the watched sites have received."""

    def __init__(self) -> None:
        self._packets: list[Payload] = []

    def watch(self, site: Site) -> None:
        """Note each packet that this site receives from now on. Watching it twice changes nothing."""
        if "received" in vars(site):
            return
        received = site.received

        def noting(source: Address, payload: Payload, now_ms: int = 0) -> list[SiteEffect]:
            self._packets.append(payload)
            return received(source, payload, now_ms)

        site.received = noting  # type: ignore[method-assign]

    def taken(self) -> list[Payload]:
        """Return the packets that have arrived since the last call."""
        packets, self._packets = self._packets, []
        return packets
