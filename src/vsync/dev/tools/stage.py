"""What the trials of the tools have in common: a script at the last node, while the other nodes serve and crash."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from typing import Any, Final, TypeVar

from vsync.node import Node
from vsync.node.running import Main
from vsync.testing import Cluster, simulate

SECONDS_MAX: Final = 120
MOMENT_SECONDS: Final = 0.01

T = TypeVar("T")
Strike = Callable[[Cluster, Sequence[int], int, float], Awaitable[None]]


class Broken(AssertionError):
    """A tool or an application has not kept its word."""


def demand(holds: object, otherwise: str) -> None:
    """Raise ``Broken`` unless something holds."""
    if not holds:
        raise Broken(otherwise)


async def until(is_so: Callable[[], object]) -> None:
    """Look again and again; the run has an end."""
    while not is_so():
        await asyncio.sleep(MOMENT_SECONDS)


async def has_members(node: Node, name: str, number: int) -> None:
    """Wait until a group has so many members."""
    while len(await node.lookup(name)) != number:
        await asyncio.sleep(MOMENT_SECONDS)


async def crash_some(cluster: Cluster, numbers: Sequence[int], times: int, apart: float) -> None:
    """So many times, after up to so many seconds, one or more of these nodes crash, and start again."""
    for _ in range(times):
        await asyncio.sleep(apart * cluster.chance.random())
        victims = cluster.chance.sample(numbers, cluster.chance.choice((1, 1, 2, len(numbers))))
        cluster.crash(*victims)
        await asyncio.sleep(0.05 * cluster.chance.random())
        cluster.start(*victims)


async def cut_some(cluster: Cluster, numbers: Sequence[int], times: int, apart: float) -> None:
    """The same, but one is cut off, often until it is excluded. It does not know, and goes on meanwhile."""
    for _ in range(times):
        await asyncio.sleep(apart * cluster.chance.random())
        cluster.cut(cluster.chance.choice(numbers))
        await asyncio.sleep(cluster.chance.uniform(0.5, 3))
        cluster.heal()
    await asyncio.sleep(1)  # the excluded ones learn of it


def played(
    seed: int, servers: int, serve: Main[Any], script: Callable[[Node, Cluster], Awaitable[T]], **more: Any
) -> T:
    """Run a script at one node more than there are servers, and return its result. All guarantees are judged."""
    results: list[T] = []

    async def main(node: Node) -> None:
        if node.number <= servers:
            await serve(node)

    async def direct(cluster: Cluster) -> None:
        await cluster.ready()
        results.append(await script(cluster.nodes[servers + 1], cluster))
        cluster.crash(*cluster.numbers)

    simulate(main, nodes=servers + 1, seed=seed, faults=direct, seconds=SECONDS_MAX, directories=True, **more)
    return results[0]
