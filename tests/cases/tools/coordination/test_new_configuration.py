"""A configuration that is added to a running service node by node."""

import asyncio
from collections import Counter

from vsync import tools
from vsync.testing import simulate
from vsync.tools.members.rollout import Rollout


def firsts_after_adding(firsts, *, is_logged: bool = False) -> list[list]:
    """Restart three members with a configuration for each of ``firsts(number)``, and return the values at each."""
    starts, settings = Counter(), {}

    async def main(node) -> None:
        starts[node.number] += 1
        service = tools.Service(node, "shop")
        if is_logged:
            tools.Recovery(service)
        if starts[node.number] > 1:
            named = enumerate(firsts(node.number))
            settings[node.number] = [tools.Configuration(service, str(name), str, first) for name, first in named]
        await service.serve()

    async def faults(cluster) -> None:
        for number in (1, 2, 3):
            await asyncio.sleep(2)
            await cluster.stop(number)
            cluster.start(number)
        await asyncio.sleep(2)
        cluster.crash(1, 2, 3)

    simulate(main, faults=faults, directories=is_logged)
    return [[each.value for each in own] for own in settings.values()]


def test_its_first_value_is_that_of_the_oldest_member() -> None:
    assert firsts_after_adding(lambda number: [f"salt {number}", f"key {number}"]) == [["salt 1", "key 1"]] * 3


def test_values_that_are_too_large_for_one_multicast_together_end_no_member() -> None:
    firsts = ["x" * 250_000] * 5
    assert firsts_after_adding(lambda number: firsts) == [firsts] * 3


def test_a_logged_service_sends_no_value_where_older_members_expect_an_era(monkeypatch) -> None:
    """They would write a checkpoint for it, and be excluded if their disk has no room for that."""
    sent, prepare = {}, Rollout._prepare

    async def noting(rollout, name: str):
        sent[name] = await prepare(rollout, name)
        return sent[name]

    monkeypatch.setattr(Rollout, "_prepare", noting)
    assert firsts_after_adding(lambda number: ["salt"], is_logged=True) == [["salt"]] * 3
    assert sent == {"configuration 0": None}
