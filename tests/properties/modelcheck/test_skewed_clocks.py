"""TLC's verdict on a run does not depend on the wall clocks of its hosts."""

from __future__ import annotations

import asyncio
import json
import random

import pytest

from vsync import tools
from vsync.modelcheck.validation.node_steps import as_one_run
from vsync.modelcheck.validation.protocol import check_protocol_with_tlc
from vsync.testing.simulation import Simulation
from vsync_dev.machines.lifecycle_steps import without_site_steps


async def shop(node):
    service = tools.Service(node, "shop")
    stock = tools.Map(service, "stock", int)
    tools.Recovery(service)
    async with service:
        await stock.put("apples", node.number)
        await service.serve()


def logs_of(faults, seed=1):
    """The numbered lines of the files `*.steps`, and then those of each trace."""

    async def run():
        await faults(simulation.cluster)
        simulation.cluster.crash(1, 2, 3)

    with Simulation(shop, 3, seed, (0.001, 0.005), True, False, {"steps": True}) as simulation:
        simulation.run(run)
        texts = [path.read_text() for path in (simulation.node_steps(), *simulation.traces())]
    return [[*enumerate(json.loads(line) for line in text.splitlines()[1:] if line)] for text in texts]


def in_order(lines):
    return [line for _, line in as_one_run(lines)]


async def restart_without_the_fastest(cluster):
    cluster.skew_clock(1, 60)
    cluster.start(1, 2, 3)
    await asyncio.sleep(1)
    cluster.crash(1, 2, 3)
    cluster.start(2, 3)
    await asyncio.sleep(7)
    cluster.start(1)
    await asyncio.sleep(1)


async def clock_is_set_back(cluster):
    """Node 3 is ahead, and takes steps of which nobody hears. It restarts with the right time."""
    cluster.skew_clock(3, 60)
    cluster.start(1, 2, 3)
    await asyncio.sleep(1)
    cluster.cut(3)
    await asyncio.sleep(3)
    cluster.crash(3, power=False)
    cluster.heal()
    cluster.skew_clock(3, 0)
    cluster.start(3)
    await asyncio.sleep(2)


@pytest.mark.java
def test_the_starts_of_a_node_follow_each_other() -> None:
    """Although a restart sets its logical clock back."""
    runs = [in_order(logs_of(faults)[0]) for faults in (restart_without_the_fastest, clock_is_set_back)]
    for lines in runs:
        assert lines != sorted(lines, key=lambda line: line["clock"])
    assert [(result.accepted, result.unchecked) for result in check_protocol_with_tlc(runs)] == [(True, 0)] * 2


def test_a_site_has_ended_before_its_successor_asks_to_join() -> None:
    """By their clocks, its last steps come after that."""
    lines = in_order(logs_of(clock_is_set_back)[1])
    ask = next(line for line in lines if line.get("action") == "SiteViews!Ask")
    last = [line for line in lines if line.get("site") == "3.1" and "clock" in line][-1]
    assert last["clock"] > ask["clock"]
    assert lines.index(last) < lines.index(ask)


def random_faults(seed):
    chance = random.Random(seed)

    async def faults(cluster):
        down = [1, 2, 3]
        for turn in range(4):
            if turn:
                down = chance.sample([1, 2, 3], chance.randint(1, 3))
                if chance.random() < 0.3:
                    cluster.cut(down[0])
                for number in down:
                    await asyncio.sleep(chance.choice([0, 0.01, 2]))
                    cluster.crash(number)
                cluster.heal()
            for number in chance.sample(down, len(down)):
                cluster.skew_clock(number, chance.choice([0, 0, 5, 60, 3600]))
                cluster.start(number)
                await asyncio.sleep(chance.choice([0, 0, 0.1, 7]))
            await asyncio.sleep(chance.choice([0.05, 2]))

    return faults


@pytest.mark.java
@pytest.mark.long
def test_runs_with_random_restarts_and_clocks_are_accepted() -> None:
    """Each start of a node has a new skew."""
    with without_site_steps():
        runs = [in_order(logs_of(random_faults(seed), seed)[0]) for seed in range(24)]
    assert [result for result in check_protocol_with_tlc(runs) if not result.accepted] == []
