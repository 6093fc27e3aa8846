"""The hosts of a simulated cluster, and the faults of the network between them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from itertools import permutations
from typing import Literal

from vsync.errors import InputError
from vsync.testing.timeline import Timeline
from vsync.testing.virtual_network import Wires


class Hosts:
    """The part of ``Cluster`` that concerns the network. The first nodes run on the hosts with their numbers."""

    def __init__(self, wires: Wires, nodes: int) -> None:
        self.numbers: Sequence[int] = range(1, nodes + 1)
        self._wires = wires
        self._timeline = Timeline()
        self._hosts = {number: number for number in self.numbers}

    def cut(self, *numbers: int, direction: Literal["both", "in", "out"] = "both", reject: bool = False) -> None:
        """Partition these nodes from the others, until ``heal``.

        Args:
            *numbers: The nodes.
            direction: ``"in"`` or ``"out"`` makes a one-way partition, which drops only what goes to or from them.
            reject: A firewall refuses and resets connections instead of dropping packets. With the setting
                ``trust_refusals``, the others then take these nodes for dead.

        Raises:
            InputError: The direction is unknown.
        """
        if direction not in ("both", "in", "out"):
            raise InputError(f"unknown direction {direction!r}: pass 'both', 'in' or 'out'")
        out = [(one, other) for one in numbers for other in self.numbers if other not in numbers]
        self._cut(out * (direction != "in") + [(other, one) for one, other in out] * (direction != "out"), reject)

    def cut_link(self, source: int, destination: int, *, one_way: bool = False, reject: bool = False) -> None:
        """Cut the link between two nodes, until ``heal``.

        Args:
            source: One node.
            destination: The other.
            one_way: Drop only what goes from ``source`` to ``destination``.
            reject: As for ``cut``.
        """
        self._cut([(source, destination), (destination, source)][: 1 if one_way else 2], reject)

    def partition(self, *sides: Collection[int], reject: bool = False) -> None:
        """Let two nodes reach each other only if they share a side, until ``heal``.

        Args:
            *sides: Sets of nodes; those that are not listed form one more side. Sides may overlap: with
                ``partition([1, 2], [2, 3])``, node 2 is a bridge.
            reject: As for ``cut``.
        """
        self._require(number for side in sides for number in side)
        sides = (*sides, [number for number in self.numbers if not any(number in side for side in sides)])
        pairs = permutations(self.numbers, 2)
        self._cut([(p, q) for p, q in pairs if not any(p in side and q in side for side in sides)], reject)

    def heal(self) -> None:
        """End all partitions."""
        if self._wires.cut or self._wires.rejected:
            self._timeline.fault("the network", "heals")
        self._wires.cut.clear()
        self._wires.rejected.clear()

    def limit_bandwidth(self, *numbers: int, bytes_per_second: float | None) -> None:
        """Limit what each of these nodes sends to the others, over all its connections.

        Args:
            *numbers: The nodes.
            bytes_per_second: The limit; None removes it.

        Raises:
            InputError: The limit is not positive.
        """
        if bytes_per_second is not None and bytes_per_second <= 0:
            raise InputError(f"a bandwidth of {bytes_per_second} is not positive: to block all traffic, use cut()")
        self._require(numbers)
        limit = "no longer limited" if bytes_per_second is None else f"limited to {bytes_per_second:,.0f} bytes/s"
        self._timeline.fault(numbers, "is", limit)
        for address in map(self._address, numbers):
            if bytes_per_second is None:
                self._wires.bandwidth.pop(address, None)
            else:
                self._wires.bandwidth[address] = bytes_per_second

    def skew_clock(self, number: int, seconds: float) -> None:
        """Set the wall clock of a node's host ahead. Timers are not affected.

        Args:
            number: The node.
            seconds: How far ahead; negative for behind.
        """
        self._require([number])
        self._timeline.fault([number], "has", f"a clock skew of {seconds:+g} s")
        self._wires.skew[self._address(number)] = seconds

    def install_keys(self, *numbers: int, keys: Sequence[str]) -> None:
        """Replace the key file of these nodes' hosts. A node loads it when it starts, and within a second.

        Args:
            *numbers: The nodes. Without any, it is the file of all hosts, also of new ones and of the operator.
            keys: A name for each key. A node presents the first, and accepts all. In the beginning there are none.
        """
        self._require(numbers)
        self._timeline.fault(numbers or self.numbers, "gets", "a new key file")
        if not numbers:
            self._wires.keys.clear()
        self._wires.keys.update(dict.fromkeys([*map(self._address, numbers)] or [""], tuple(keys)))

    def _cut(self, pairs: Sequence[tuple[int, int]], reject: bool) -> None:
        self._require(number for pair in pairs for number in pair)
        self._timeline.cut(pairs)
        (self._wires.rejected if reject else self._wires.cut).update(
            (self._address(p), self._address(q)) for p, q in pairs
        )

    def _require(self, numbers: Iterable[int], *, may_be_removed: bool = True) -> None:
        """Raise ``InputError`` if one of these nodes does not exist. Otherwise a test would pass without its fault."""
        for number in numbers:
            if number not in (self._hosts if may_be_removed else self.numbers):
                raise InputError(f"there is no node {number!r}: choose from {', '.join(map(str, self.numbers))}")

    def _address(self, number: int) -> str:
        return address_of(self._hosts.get(number, number))


def address_of(host: int) -> str:
    """Return the address of the node on a host."""
    return f"127.0.0.1:{7000 + host}"
