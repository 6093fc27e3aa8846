"""The rate of logged puts at three members on this host, beside etcd and another release of vsync.

The speed of a shared host drifts, so the clusters of all systems run at the same time, and take turns at short bursts
while the others are idle (see `paired`). Each load is measured at the *leader*, which is the oldest member in vsync,
and at a *follower*. At the end of a round a follower is killed, while the leader puts one value after another.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Sequence
from typing import Final

from vsync.testing.local import LocalCluster
from vsync_dev.live.paired import QUIET_SECONDS
from vsync_dev.live.table import MEMBERS, System, gap_at, measured, started

IN_FLIGHT: Final = (1, 32, 512)
PLACES: Final = ("leader", "follower")
BURSTS_PER_ROUND: Final = 4
"""An even number, so that of two systems each goes first equally often."""
GAP: Final = "follower killed"

Samples = dict[str, dict[str, list[float]]]
"""By system and by "PLACE IN_FLIGHT", the puts per second in each burst; for ``GAP``, the seconds in each round."""


async def measure(systems: Sequence[System], seconds: float, rounds: int, note: Callable[[str], object]) -> Samples:
    """Measure each load for so many seconds in each round, in bursts. Raises ``EngineError`` if a system fails.

    The samples of different systems with the same index were taken directly after each other.
    """
    samples: Samples = {system.name: {} for system in systems}
    for number in range(rounds):
        note(f"round {number + 1} of {rounds}")
        async with contextlib.AsyncExitStack() as running:
            contestants = []
            for system in systems:
                cluster = await running.enter_async_context(started(system.cluster))
                await cluster.start()
                contestants.append(_Contestant(system, cluster, samples[system.name]))
                await contestants[-1].warm_up(seconds / BURSTS_PER_ROUND)
            await _take_turns(contestants, seconds / BURSTS_PER_ROUND)
            for each in contestants:
                await each.kill_a_follower()
    return samples


async def _take_turns(contestants: Sequence[_Contestant], burst_seconds: float) -> None:
    for number in range(BURSTS_PER_ROUND):
        for in_flight in IN_FLIGHT:
            for place in PLACES:
                for each in reversed(contestants) if number % 2 else contestants:
                    await each.burst(place, in_flight, burst_seconds)


class _Contestant:
    """The running cluster of one system, and the samples that it has given."""

    def __init__(self, system: System, cluster: LocalCluster, samples: dict[str, list[float]]) -> None:
        self._system, self._cluster, self._samples = system, cluster, samples

    async def warm_up(self, seconds: float) -> None:
        """Wait until all members serve, and let each of them put."""
        for node in MEMBERS:
            await measured(self._system, self._cluster, node, "leader")
        for node in MEMBERS:
            await measured(self._system, self._cluster, node, "put", max(IN_FLIGHT), seconds)

    async def burst(self, place: str, in_flight: int, seconds: float) -> None:
        """Measure one load for a moment."""
        node = await self._node_of(place)
        await asyncio.sleep(QUIET_SECONDS)
        rate = await measured(self._system, self._cluster, node, "put", in_flight, seconds)
        self._samples.setdefault(f"{place} {in_flight}", []).append(rate)

    async def kill_a_follower(self) -> None:
        """Measure the longest time between two puts at the leader."""
        leader, follower = await self._node_of("leader"), await self._node_of("follower")
        self._samples.setdefault(GAP, []).append(await gap_at(self._system, self._cluster, leader, killed=follower))

    async def _node_of(self, place: str) -> int:
        """Ask each time, since a busy host may make etcd elect another leader."""
        leader = int(await measured(self._system, self._cluster, MEMBERS[0], "leader"))
        return leader if place == "leader" else leader % len(MEMBERS) + 1
