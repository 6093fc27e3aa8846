"""The network between the nodes: when a packet arrives, if at all, under the faults that are in effect."""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from vsync.conform.moves import ANY, Delay, Drop, Duplicate, LinkFault, Lose, Partition, Reorder
from vsync.conform.protocol import HARNESS

LATENCY_MS: Final = 1


class Network:
    """The simulated network. Its links deliver every packet in order, unless a fault interferes.

    Args:
        is_lossy: Whether a partition loses packets. Otherwise, it holds them back.

    Attributes:
        faults_until_ms: When the last fault so far ends.
    """

    def __init__(self, *, is_lossy: bool) -> None:
        self.faults_until_ms = 0
        self._late_until_ms = 0  # when the last reordered or duplicated packet arrives
        self._is_lossy = is_lossy
        self._faults: list[LinkFault | Partition] = []
        self._met: set[int] = set()  # the indexes of the faults that have affected a packet
        self._lasting: list[tuple[int, int, Delay | Lose | Partition]] = []  # each with its index and its end
        self._for_next_packet: dict[int, Drop | Reorder | Duplicate] = {}

    def add(self, fault: LinkFault | Partition, now_ms: int) -> None:
        """Start a network fault at the time ``now_ms``."""
        if isinstance(fault, Drop | Reorder | Duplicate):
            self._for_next_packet[len(self._faults)] = fault
        else:
            self._lasting = [each for each in self._lasting if now_ms < each[1]]
            self._lasting.append((len(self._faults), now_ms + fault.ms, fault))
            self.faults_until_ms = max(self.faults_until_ms, now_ms + fault.ms)
        self._faults.append(fault)

    def heal(self, now_ms: int) -> None:
        """End all `Lose` and `Partition` faults now. Delays continue.

        This requires a network whose partitions lose packets. A packet that is held back already has its time of
        arrival, which cannot be changed.
        """
        assert self._is_lossy
        self._lasting = [each for each in self._lasting if isinstance(each[2], Delay)]
        self.faults_until_ms = max(now_ms, self._late_until_ms, *(until_ms for _, until_ms, _ in self._lasting))

    def lossy_until_ms(self, one: str, other: str) -> int:
        """Return the time until which packets between two nodes are lost in at least one direction.

        The result is 0 or a time in the past if no such fault is in effect.
        """
        ends = [0]
        for _, until_ms, fault in self._lasting:
            if self._loses(fault) and (_affects(fault, one, other) or _affects(fault, other, one)):
                ends.append(until_ms)
        return max(ends)

    def _loses(self, fault: Delay | Lose | Partition) -> bool:
        return isinstance(fault, Lose) or (isinstance(fault, Partition) and self._is_lossy)

    def effective(self) -> list[LinkFault | Partition]:
        """Return the faults that have affected a packet."""
        return [fault for index, fault in enumerate(self._faults) if index in self._met]

    def idle(self) -> list[LinkFault | Partition]:
        """Return the faults that have not affected any packet."""
        return [fault for index, fault in enumerate(self._faults) if index not in self._met]

    def arrivals(self, source: str, dest: str, now_ms: int) -> tuple[int, ...]:
        """Apply the current faults to a packet that is sent now, and return the times at which it arrives.

        A lost packet has no time, and a duplicated packet has two.
        """
        at_ms = now_ms + LATENCY_MS
        if source == dest:
            return (at_ms,)
        for index, until_ms, fault in self._lasting if now_ms < self.faults_until_ms else ():
            if now_ms < until_ms and _affects(fault, source, dest):
                self._met.add(index)
                if self._loses(fault):
                    return ()
                at_ms = max(at_ms, until_ms + LATENCY_MS)
        for index, once in self._for_next_packet.items():
            if not _affects(once, source, dest):
                continue
            if isinstance(once, Drop) and once.skip:
                self._for_next_packet[index] = replace(once, skip=once.skip - 1)
            else:
                del self._for_next_packet[index]
                self._met.add(index)
                if isinstance(once, Drop):
                    self.faults_until_ms = max(self.faults_until_ms, now_ms)
                    return ()
                self._late_until_ms = max(self._late_until_ms, at_ms + once.ms)
                self.faults_until_ms = max(self.faults_until_ms, self._late_until_ms)
                return (at_ms, at_ms + once.ms) if isinstance(once, Duplicate) else (at_ms + once.ms,)
        return (at_ms,)


def _affects(fault: LinkFault | Partition, source: str, dest: str) -> bool:
    if source == HARNESS:
        return isinstance(fault, Delay) and fault.source == HARNESS and fault.dest in (dest, ANY)
    if isinstance(fault, Partition):
        return (source in fault.side) != (dest in fault.side)
    return fault.source in (source, ANY) and fault.dest in (dest, ANY)
