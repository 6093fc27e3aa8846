"""Clusters for the demos: some server nodes, and one more node on which a client script runs."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import tempfile
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from typing import Any, Final, TypeVar

from vsync.node import Node
from vsync.node.running import Main
from vsync.node.values.settings import Settings
from vsync.testing import Cluster, simulate
from vsync.testing.local import LocalCluster
from vsync.testing.node_faults import KILL, Outages
from vsync.tools.rpc.background import in_background

EXAMPLE: Final = ("-m", "vsync.learn.examples.nodes")
"""The arguments of Python that start one node of the larger examples."""
TIMEOUT_SECONDS: Final = 120

T = TypeVar("T")


def simulated_cluster(
    seed: int, servers: int, serve: Main[Any], script: Callable[[Node, Cluster], Awaitable[T]], **settings: Any
) -> T:
    """Run `serve` on simulated nodes and `script` on one more, check all guarantees, and return the script's result."""
    results: list[T] = []

    async def main(node: Node) -> None:
        if node.number <= servers:
            await serve(node)

    async def direct(cluster: Cluster) -> None:
        await cluster.ready()
        results.append(await script(cluster.nodes[servers + 1], cluster))
        cluster.crash(*cluster.numbers)

    simulate(main, nodes=servers + 1, seed=seed, faults=direct, seconds=TIMEOUT_SECONDS, directories=True, **settings)
    return results[0]


@contextlib.contextmanager
def without_warnings() -> Iterator[None]:
    """Silence the warnings about failed nodes, which are the point of the demos."""
    before = logging.root.manager.disable
    logging.disable(max(before, logging.WARNING))
    try:
        yield
    finally:
        logging.disable(before)


async def crash_nodes(cluster: Cluster, numbers: Sequence[int], times: int, max_interval: float) -> None:
    """Crash and restart one or more of these nodes repeatedly, at random intervals."""
    await Outages(numbers, [KILL], [(0, max_interval)], [(0, 0.05)], (1, 1, 2, len(numbers))).inject(cluster, times)


@contextlib.asynccontextmanager
async def real_cluster(servers: int, *arguments: str) -> AsyncIterator[tuple[Node, LocalCluster]]:
    """Run `python ARGUMENTS` as server nodes with data directories, and one more node in this process."""
    with tempfile.TemporaryDirectory(prefix="vsync-tools-") as scratch:
        async with LocalCluster(arguments, servers + 1, directory=scratch + "/{number}") as cluster:
            await cluster.start(*range(1, servers + 1))
            nodes = tuple(cluster.addresses.values())
            async with Node(Settings(address=nodes[-1], cluster=nodes, directory=scratch)) as node:
                async with asyncio.timeout(TIMEOUT_SECONDS), in_background(cluster.line):
                    await node.ready()
                yield node, cluster
