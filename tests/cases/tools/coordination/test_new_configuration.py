"""A configuration that is added to a logged service node by node."""

import asyncio
from collections import Counter

import pytest

from vsync import tools
from vsync.testing import simulate


@pytest.mark.parametrize("first_back", [1, 2, 3])
def test_its_first_value_is_that_of_the_oldest_member_whichever_log_restarts_the_service(first_back: int) -> None:
    """The log of each member had that member's own value while the setting was pending."""
    starts, salts = Counter(), {}

    async def main(node) -> None:
        starts[node.number] += 1
        service = tools.Service(node, "shop")
        tools.Recovery(service)
        if starts[node.number] > 1:
            salts[node.number] = tools.Configuration(service, "salt", str, f"{node.number}, {starts[node.number]}")
        await service.serve()

    async def faults(cluster) -> None:
        for number in (1, 2, 3):
            await asyncio.sleep(2)
            await cluster.stop(number)
            cluster.start(number)
        await asyncio.sleep(2)
        assert {salt.value for salt in salts.values()} == {"1, 2"}
        cluster.crash(1, 2, 3, power=False)
        cluster.start(first_back, first_back % 3 + 1)
        await asyncio.sleep(8)
        assert await cluster.run_at(first_back, salts[first_back].get()) == "1, 2"
        cluster.crash(1, 2, 3)

    simulate(main, faults=faults, directories=True)
