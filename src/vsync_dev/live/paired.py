"""A paired comparison of two releases on real nodes.

The speed of a shared host can drift severalfold within a minute, so two figures can be compared only if they were taken
within the same second. Both clusters therefore run at the same time, and take turns at short bursts while the other is
idle. Each pair of bursts gives a ratio; the result is the median of these ratios, with a confidence interval.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
from collections import defaultdict
from collections.abc import Sequence
from statistics import median
from typing import Any, Final

from attrs import evolve, frozen

from vsync.testing.local import LocalCluster
from vsync_dev.live.commands import answers_of, ask
from vsync_dev.live.speed import System, percentiles

PAIRS_PER_ROUND: Final = 4
"""An even number, so that each release goes first equally often."""
BURST_MESSAGES: Final = 101
"""How many messages a burst sends one at a time, to measure latency."""
QUIET_SECONDS: Final = 0.02
"""The pause before a burst, so that the acknowledgements of the previous one do not count against it."""
CONFIDENCE: Final = 0.95

Pair = tuple[float, float]
"""A figure of this release, and the same figure of the other one."""


@frozen(kw_only=True)
class Ratio:
    """The median of the ratios of some pairs, and its confidence interval, which is None with fewer than six pairs."""

    median: float
    interval: tuple[float, float] | None
    pairs: int

    @classmethod
    def of(cls, pairs: Sequence[Pair]) -> Ratio:
        """Take the interval from order statistics (the sign test), which assumes nothing about the distribution."""
        ratios, count = sorted(this / other for this, other in pairs), len(pairs)
        outside, tail = 0, 0.0  # how many ratios lie beyond each end, plus one; the probability of a miss on one side
        while 2 * (tail := tail + math.comb(count, outside) / 2**count) <= 1 - CONFIDENCE:
            outside += 1
        interval = (ratios[outside - 1], ratios[-outside]) if outside else None
        return cls(median=median(ratios), interval=interval, pairs=count)

    def __str__(self) -> str:
        return f"{self.median:.2f}" + (" ({:.2f} to {:.2f})".format(*self.interval) if self.interval else "")


async def measure_pairs(
    this: System, other: System, kind: str, sizes: Sequence[int], burst_seconds: float
) -> dict[tuple[int, str], list[Pair]]:
    """Start a cluster of each system, and return pairs of figures by message size and name of the figure."""
    pairs: dict[tuple[int, str], list[Pair]] = defaultdict(list)
    seconds = 16 * len(sizes) * PAIRS_PER_ROUND * burst_seconds
    async with contextlib.AsyncExitStack() as running:
        clusters = []
        for port, system in enumerate((this, other), start=this.port):
            cluster, _ = await running.enter_async_context(evolve(system, port=port).running(seconds, "bursts", kind))
            await answers_of(cluster, cluster.addresses)
            await _flood(cluster, 3, sizes[0], burst_seconds)  # warms it up
            clusters.append(cluster)
        for size in sizes:
            for number in range(PAIRS_PER_ROUND):
                for senders in (1, 3, 0):
                    step = -1 if number % 2 else 1
                    bursts = [await _burst(each, senders, size, burst_seconds) for each in clusters[::step]]
                    ours, theirs = bursts[::step]
                    for figure in ours:
                        pairs[size, figure].append((ours[figure], theirs[figure]))
    return pairs


async def _burst(cluster: LocalCluster, senders: int, size: int, seconds: float) -> dict[str, float]:
    """Measure the throughput with so many senders; with none, the latency."""
    if senders:
        return {"one_sends" if senders == 1 else "all_send": await _flood(cluster, senders, size, seconds)}
    p50, p99 = percentiles(await ask_when_quiet(cluster, "latency", size, BURST_MESSAGES))
    return {"p50_seconds": p50, "p99_seconds": p99}


async def _flood(cluster: LocalCluster, senders: int, size: int, seconds: float) -> float:
    """Messages per second, from the first multicast until the slowest member has read the last one."""
    answers = await ask_when_quiet(cluster, "flood", size, senders, seconds)
    began = min(began for _, began, _ in answers)
    return min(float(read / (ended - began)) for read, _, ended in answers)


async def ask_when_quiet(cluster: LocalCluster, *command: object) -> list[Any]:
    """Give all members a command of `bursts` after a pause, and return their answers."""
    await asyncio.sleep(QUIET_SECONDS)
    return await ask(cluster, cluster.addresses, *command)
