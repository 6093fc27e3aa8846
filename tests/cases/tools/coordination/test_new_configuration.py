"""A configuration that is added to a running service node by node."""

import asyncio
from collections import Counter
from functools import partial

import pytest

from support.effort import one_in
from support.node_clusters import Log, until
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

    simulate(main, faults=faults, seconds=60, directories=is_logged)
    return [[each.value for each in own] for own in settings.values()]


@pytest.mark.parametrize("is_logged", [False, True])
def test_its_first_value_is_that_of_the_oldest_member(is_logged) -> None:
    values = firsts_after_adding(lambda number: [f"salt {number}", f"key {number}"], is_logged=is_logged)
    assert values == [["salt 1", "key 1"]] * 3


def test_values_that_are_too_large_for_one_multicast_together_end_no_member() -> None:
    firsts = ["x" * 250_000] * 5
    assert firsts_after_adding(lambda number: firsts) == [firsts] * 3


def test_a_logged_service_sends_no_value_where_older_members_expect_an_era(monkeypatch) -> None:
    """They would write a checkpoint for it, and be excluded if their disk has no room for that."""
    sent, values_for = {}, Rollout._values_for

    async def noting(*arguments):
        sent.update(values := await values_for(*arguments))
        return values

    monkeypatch.setattr(Rollout, "_values_for", noting)
    assert firsts_after_adding(lambda number: ["salt"], is_logged=True) == [["salt"]] * 3
    assert sent["configuration 0"] is None


def test_what_get_has_returned_is_in_the_log_of_each_member() -> None:
    """``get`` waits until all have the setting. Then all lose power, and those with another ``first`` restart."""
    starts, read = Counter(), []

    async def main(node) -> None:
        starts[node.number] += 1
        service = tools.Service(node, "shop")
        tools.Recovery(service)
        if starts[node.number] == 1:
            await service.serve()
        salt = tools.Configuration(service, "salt", str, f"of {node.number} at start {starts[node.number]}")
        async with service:
            read.append(await salt.get())
            await service.serve()

    async def faults(cluster) -> None:
        for number in (1, 2, 3):
            await asyncio.sleep(2)
            assert not read
            await cluster.stop(number)
            cluster.start(number)
        await until(lambda: read)
        cluster.crash(1, 2, 3, power=False)
        read[1:] = []
        cluster.start(2, 3)
        await until(lambda: len(read) == 3, seconds=60)
        cluster.crash(2, 3)

    simulate(main, faults=faults, seconds=60, directories=True)
    assert read == ["of 1 at start 2"] * 3


class LoadedLater(Log):
    async def load(self, data: bytes) -> None:
        super().load(data)


@pytest.mark.parametrize("are_equal", [False, True])
@pytest.mark.parametrize("kind", one_in(2, ["configuration", "large state", "asynchronous state"]))
def test_a_first_value_that_cannot_be_sent_is_enabled_only_if_all_have_the_same(kind, are_equal, caplog) -> None:
    starts, served = Counter(), []

    async def main(node) -> None:
        starts[node.number] += 1
        if starts[node.number] == 1:
            await tools.Service(node, "s").serve()
        first = "x" if are_equal else str(node.number)
        if kind == "configuration":
            use = tools.Configuration(service := tools.Service(node, "s"), "c", str, first * 300_000).get
        else:
            state = Log([first * 600_000]) if kind == "large state" else LoadedLater([first])
            service = tools.Service(node, "s", state=state)
            service.entry(lambda request: len(state), name="count", updates=True)
            use = partial(service.call, "count")
        async with service:
            served.append(await use())
            await service.serve()

    async def faults(cluster) -> None:
        for number in (1, 2, 3):
            await asyncio.sleep(2)
            await cluster.stop(number)
            cluster.start(number)
        await asyncio.sleep(3)
        cluster.crash(1, 2, 3)

    simulate(main, faults=faults, seconds=60)
    assert len(served) == (3 if are_equal else 0)
    assert ("stays disabled" in caplog.text) != are_equal
