"""The rate and the processor time of logged transactions at three members, beside etcd and another release of vsync.

A transaction reads and writes two keys, at the leader or the oldest member. As in `puts`, the clusters of all systems
run at the same time, and take turns at short bursts. The processor time is that of all processes of a cluster,
including etcd's client, since vsync's caller is a member.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import time
from collections.abc import Callable, Sequence
from typing import Final

import psutil
from attrs import frozen

from vsync.testing.local import LocalCluster
from vsync_dev.live.paired import QUIET_SECONDS
from vsync_dev.live.puts import BURSTS_PER_ROUND
from vsync_dev.live.table import MEMBERS, WORKLOADS, System, measured, started

WORKLOAD: Final = "transaction"
IN_FLIGHT: Final = WORKLOADS[WORKLOAD][1]


@frozen(kw_only=True)
class Burst:
    """The transactions per second in one burst, and the processor time for each of them."""

    per_second: float
    cpu_seconds: float


Samples = dict[str, dict[int, list[Burst]]]
"""By system, and by the number of transactions in flight."""


async def measure(systems: Sequence[System], seconds: float, rounds: int, note: Callable[[str], object]) -> Samples:
    """Measure each load for so many seconds in each round, in bursts. Raises ``EngineError`` if a system fails.

    The bursts of different systems with the same index were taken directly after each other.
    """
    samples: Samples = {system.name: {in_flight: [] for in_flight in IN_FLIGHT} for system in systems}
    burst_seconds = seconds / BURSTS_PER_ROUND
    for number in range(rounds):
        note(f"round {number + 1} of {rounds}")
        async with contextlib.AsyncExitStack() as running:
            turns = [(system, await running.enter_async_context(started(system.cluster))) for system in systems]
            for system, cluster in turns:
                await cluster.start()
                await _burst(system, cluster, max(IN_FLIGHT), burst_seconds)  # warms it up
            for in_flight, _ in itertools.product(IN_FLIGHT, range(BURSTS_PER_ROUND)):
                for system, cluster in turns:
                    samples[system.name][in_flight].append(await _burst(system, cluster, in_flight, burst_seconds))
                turns.reverse()
    return samples


async def _burst(system: System, cluster: LocalCluster, in_flight: int, seconds: float) -> Burst:
    """Ask all members for the leader first: each answers only when it serves, and etcd may have elected another."""
    leaders = [await measured(system, cluster, node, "leader") for node in MEMBERS]
    await asyncio.sleep(QUIET_SECONDS)
    used, began = _cpu_seconds(cluster), time.monotonic()
    per_second = await measured(system, cluster, int(leaders[-1]), WORKLOAD, in_flight, seconds)
    # The last transactions end after `seconds`, so their count follows from the time that has really passed.
    count = per_second * (time.monotonic() - began)
    return Burst(per_second=per_second, cpu_seconds=(_cpu_seconds(cluster) - used) / count)


def _cpu_seconds(cluster: LocalCluster) -> float:
    """Return the processor time that the processes of a cluster have used so far."""
    times = [psutil.Process(process.pid).cpu_times() for process in cluster.processes.values()]
    return float(sum(each.user + each.system for each in times))
