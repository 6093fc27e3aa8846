"""The networks between sites: a reliable FIFO channel for each ordered pair of sites, or datagrams.

When a site crashes, its last packets may be lost, and all packets in flight to it are lost. Datagrams have numbers, by
which the environment names the one that arrives or is lost. The networks choose nothing themselves.

Spec: Network, with the guarantees "fifo" and "lossy".
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

from msgspec import Struct
from msgspec.structs import replace

from vsync.messages import Payload
from vsync.sim.environment.moves import ImpossibleMove
from vsync.types import Address

Channel = tuple[Address, Address]


class Network:
    """The packets in flight, by channel (source, destination)."""

    def __init__(self) -> None:
        self.channels: dict[Channel, deque[Payload]] = {}

    def send(self, source: Address, destination: Address, payload: Payload) -> None:
        """Put a packet at the end of its channel.  Spec: Network!Send."""
        if (packets := self.channels.get((source, destination))) is None:
            packets = self.channels[source, destination] = deque()
        packets.append(payload)

    def arriving(self) -> list[Channel]:
        """Return the channels with packets in flight, sorted."""
        return sorted(channel for channel, packets in self.channels.items() if packets)

    def take(self, source: Address, destination: Address) -> Payload:
        """Remove the next packet of a channel and return it.  Spec: Network!Take."""
        if (packets := self.channels.get((source, destination))) is None:
            raise ImpossibleMove(f"no packet is in flight from {source} to {destination}")
        packet = packets.popleft()
        if not packets:
            del self.channels[source, destination]
        return packet

    def waiting(self, source: Address, destination: Address) -> int:
        """Return the number of packets in flight in a channel."""
        return len(self.channels.get((source, destination), ()))

    def drop_to(self, site: Address) -> None:
        """Lose what is in flight to a crashed site.  Spec: Network!Deafened."""
        for channel in [channel for channel in self.channels if channel[1] == site]:
            del self.channels[channel]

    def shorten(self, source: Address, destination: Address, packets: int) -> None:
        """Lose the last packets of a channel.  Spec: Network!Shortened."""
        channel = self.channels.get((source, destination), deque())
        for _ in range(min(packets, len(channel))):
            channel.pop()
        if not channel:
            self.channels.pop((source, destination), None)


class Datagram(Struct, frozen=True, kw_only=True, gc=False):
    """A datagram that is in flight."""

    source: Address
    destination: Address
    data: bytes


class DatagramNetwork:
    """The datagrams in flight, by their numbers, which count from 1."""

    def __init__(self) -> None:
        self.in_flight: dict[int, Datagram] = {}
        self.sent = 0

    def send(self, source: Address, destination: Address, data: bytes) -> int:
        """Send a datagram and return its number.  Spec: Network!Send."""
        self.sent += 1
        self.in_flight[self.sent] = Datagram(source=source, destination=destination, data=data)
        return self.sent

    def take(self, number: int) -> Datagram:
        """Remove the datagram with this number and return it.  Spec: Network!Take."""
        datagram = self._find(number)
        del self.in_flight[number]
        return datagram

    def duplicate(self, number: int) -> int:
        """Duplicate a datagram and return the number of the copy.  Spec: Network!Faulty."""
        datagram = self._find(number)
        return self.send(datagram.source, datagram.destination, datagram.data)

    def damage(self, number: int, left: int, bit: int) -> None:
        """Truncate a datagram to this many bytes, and flip one of its bits."""
        datagram = self._find(number)
        data = bytearray(datagram.data[:left])
        if data:
            place, bit = divmod(bit % (8 * len(data)), 8)
            data[place] ^= 1 << bit
        self.in_flight[number] = replace(datagram, data=bytes(data))

    def drop_to(self, site: Address) -> None:
        """Lose what is in flight to a crashed site.  Spec: Network!Deafened."""
        self._lose(lambda datagram: datagram.destination == site)

    def cut(self, source: Address, destination: Address) -> None:
        """Lose the datagrams in flight from one site to another."""
        self._lose(lambda datagram: (datagram.source, datagram.destination) == (source, destination))

    def _find(self, number: int) -> Datagram:
        if (datagram := self.in_flight.get(number)) is None:
            raise ImpossibleMove(f"datagram {number} is not in flight")
        return datagram

    def _lose(self, is_lost: Callable[[Datagram], bool]) -> None:
        for number in [number for number, datagram in self.in_flight.items() if is_lost(datagram)]:
            del self.in_flight[number]
