"""The workloads: each runs in virtual time, exercises what it checks, and reports a history that is wrong."""

import asyncio
import logging
from random import Random

import pytest

from vsync.dev.workloads import WORKLOADS
from vsync.testing import History, simulate


def run(name, seed=0, daemons=False):
    """Run a workload through a partition and a crash; return it."""
    workload = WORKLOADS[name](Random(seed), History())

    async def faults(cluster):
        await asyncio.sleep(2)
        with workload.fault("partition", 3):
            cluster.cut(3)
            await asyncio.sleep(2.5)
            cluster.heal()
        await asyncio.sleep(2)
        with workload.fault("crash", 1):
            cluster.crash(1)
            cluster.start(1)
        await workload.recovery(30)
        cluster.crash(*cluster.numbers)

    simulate(workload.main, seed=seed, faults=faults, directories=True, daemons=daemons, **workload.settings)
    return workload


@pytest.fixture(autouse=True)
def _quiet(caplog):
    caplog.set_level(logging.CRITICAL, "vsync")


@pytest.mark.parametrize("name", WORKLOADS)
def test_a_workload_recovers_from_faults(name):
    """The clients of each workload work again after a partition and a crash."""
    workload = run(name)
    assert workload.stalled() == []
    assert sum(workload.counts().get(action, 0) for action in workload.PROGRESS) > 5


def test_a_seed_gives_one_history():
    """A workload draws from its own seed only."""
    assert [*map(str, run("register", 1).history)] == [*map(str, run("register", 1).history)]
