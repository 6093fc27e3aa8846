"""Helpers for the scripts of the tools' workloads: assertions, waiting, and partitions."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from typing import Final

from vsync.node import Node
from vsync.testing import Cluster
from vsync.testing.node_faults import PARTITION, Outages

POLL_SECONDS: Final = 0.01

InjectFaults = Callable[[Cluster, Sequence[int], int, float], Awaitable[None]]
"""`crash_nodes` or `partition_nodes`."""


def require(condition: object, failure: str) -> None:
    """Raise AssertionError unless the condition holds, also under `python -O`."""
    if not condition:
        raise AssertionError(failure)


async def wait_until(condition: Callable[[], object]) -> None:
    """Poll until the condition holds. The run's time limit ends an endless wait."""
    while not condition():
        await asyncio.sleep(POLL_SECONDS)


async def wait_for_members(node: Node, name: str, count: int) -> None:
    """Wait until a group has this many members."""
    while len(await node.lookup(name)) != count:
        await asyncio.sleep(POLL_SECONDS)


async def partition_nodes(cluster: Cluster, numbers: Sequence[int], times: int, max_interval: float) -> None:
    """Partition one of these nodes from the rest, so many times, often until it is excluded without knowing it."""
    await Outages(numbers, [PARTITION], [(0, max_interval)], [(0.5, 3)]).inject(cluster, times)
    await asyncio.sleep(1)  # the excluded nodes learn of it
