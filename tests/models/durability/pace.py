"""When ``DurabilitySearch`` may demand the healthy pace, and how soon. It knows only the faults that it has injected.

A *healthy majority* are more than half of the voters that run with good disks, and reach each other both ways. It has
to get back to the healthy pace whatever has happened before, which can take a restart of the cluster. In two cases
that begin in a cluster without any fault, it has less time: when one disk fails, and when one node keeps crashing.

Spec: Sickness.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from itertools import combinations, permutations
from typing import Final

from vsync.testing import node_faults
from vsync.testing.cluster import Cluster

PACE_SECONDS: Final = 0.25
"""How long a put may take at the healthy pace. It usually takes 0.02 s."""
SLOW_DISK_SECONDS: Final = 0.1
"""A disk that takes so long has failed."""
SICK_SECONDS: Final = 3
"""How long one disk that fails may hold up the others."""
CRASHES_MAX: Final = 3
"""How many crashes of a loop may hold up the others."""
LOOP_SECONDS: Final = 1.5
"""A node is in a crash loop if it has never run for longer since its first crash."""


def is_impaired(cluster: Cluster, node: int) -> bool:
    """Whether a node is paused, or its disk is slow or filled."""
    disk = cluster._disk(node)
    return cluster._is_paused(node) or disk.seconds >= SLOW_DISK_SECONDS or disk.foreign_bytes > 0


def in_healthy_majorities(cluster: Cluster, able: Collection[int], lists: Sequence[Collection[int]]) -> set[int]:
    """Return the ``able`` nodes that belong to a connected majority of each of these lists of voters."""
    found: set[int] = set()
    for size in range(1, len(able) + 1):
        for nodes in combinations(able, size):
            links = permutations(map(cluster._address, nodes), 2)
            is_majority = all(2 * len({*nodes} & {*voters}) > len(voters) for voters in lists)
            if is_majority and cluster._wires.cut.isdisjoint(links):
                found.update(nodes)
    return found


class Deadlines:
    """Follows the faults of one run, and says after which of them the healthy pace is due soon."""

    def __init__(self) -> None:
        self._was_slow = False  # timeouts grow with that, and members remember slow writes
        self._looping = self._crashes = 0  # the node that is in a crash loop, and how often it has crashed
        self._started_at = 0.0

    def after(self, fault: node_faults.Fault, now: float, *, is_calm: bool) -> float | None:
        """Return the seconds that a fault may cost, if they are few. ``is_calm``: all nodes were serving before it."""
        is_calm = is_calm and not self._was_slow
        match fault:
            case node_faults.Wait():
                return None
            case node_faults.Start(nodes) if nodes == (self._looping,):
                self._started_at = now
                return None
            case node_faults.Crash((node,), power=False) if node == self._looping and self._is_looping(now):
                # A crash counts only if the node has had the time to join.
                self._crashes += is_calm or self._crashes >= CRASHES_MAX
                return 0 if self._crashes > CRASHES_MAX else None
            case node_faults.Crash((node,), power=False) if is_calm:
                self._looping, self._crashes, self._started_at = node, 1, 0
                return None
        self._looping = 0
        is_of_disk = isinstance(fault, node_faults.SlowDisk | node_faults.HangDisk | node_faults.FillDisk)
        self._was_slow |= is_of_disk or isinstance(fault, node_faults.Pause | node_faults.Partition)
        return SICK_SECONDS if is_of_disk and is_calm else None

    def _is_looping(self, now: float) -> bool:
        return now - self._started_at < LOOP_SECONDS
