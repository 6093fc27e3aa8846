"""Nodes crash, start and are partitioned at random, slowly enough for majorities to restart the cluster in between.

Spec: Lifecycle (NoSplitBrainInv), Recovery (DurableInv).
"""

import asyncio
import contextlib
import itertools

import pytest

from support import effort
from support.node_clusters import until
from vsync import tools
from vsync.testing import simulate


class Numbers(set):
    def update(self, number: int) -> None:
        self.add(number)


@pytest.mark.parametrize("seed", effort.seeds(1, 6))
def test_one_system_acts_and_no_acknowledged_update_is_lost(seed: int) -> None:
    """In the end all nodes run, and the service works without an operator."""
    numbers, acknowledged, latest = itertools.count(), set(), {}

    async def main(node) -> None:
        item = tools.Replicated(service := tools.Service(node, "s"), "numbers", Numbers)
        tools.Recovery(service)
        async with service:
            while True:
                before = set(acknowledged)
                with contextlib.suppress(tools.CallFailed):
                    await item.update(number := next(numbers))
                    assert before <= item.data
                    acknowledged.add(number)
                    latest[node.number] = number
                await asyncio.sleep(0.7)

    async def watch(cluster, seconds: float) -> None:
        for _ in range(round(seconds / 0.05)):
            await asyncio.sleep(0.05)
            supervisors = [site.supervisor for site in cluster.sites.values()]
            leased = [each for each in supervisors if each.services and each.services.lease_seconds()]
            assert len({each.discovery.system for each in leased}) <= 1

    async def faults(cluster) -> None:
        chance, everybody = cluster.chance, list(cluster.numbers)
        await until(lambda: len(latest) == len(everybody))
        for _ in range(6):
            some = chance.sample(everybody, chance.randint(1, len(everybody)))
            cluster.heal()
            cluster.crash(*[each for each in some if each in cluster.sites], power=chance.random() < 0.5)
            if chance.random() < 0.4:
                cluster.cut(*chance.sample(everybody, len(everybody) // 2))
            await watch(cluster, chance.choice((0.05, 0.05, 1.5)))
            if down := [each for each in everybody if each not in cluster.sites]:
                cluster.start(*chance.sample(down, chance.randint(max(1, len(down) - 1), len(down))))
            await watch(cluster, chance.choice((1, chance.uniform(4.8, 6.2), 8, 12)))
        cluster.heal()
        if down := [each for each in everybody if each not in cluster.sites]:
            cluster.start(*down)
        last = next(numbers)
        await until(lambda: min(latest.values()) > last, seconds=40)
        cluster.crash(*everybody)

    simulate(main, nodes=(3, 3, 4, 5)[seed % 4], seed=seed, faults=faults, directories=True, seconds=200)
