"""A simulation is repeatable, and each fault of a ``Cluster`` does what it says."""

import asyncio
import gc
import os
import subprocess
import sys
from pathlib import Path

import pytest

from support import effort
from vsync import tools
from vsync.errors import InputError
from vsync.testing import simulate

REPEATED = f"""
import asyncio, hashlib
from vsync.testing import crashes, simulate

async def member(node, name):
    async with node.join(name) as group:
        async for _ in group:
            pass

async def main(node):
    while True:
        try:
            async with asyncio.timeout(1), asyncio.TaskGroup() as tasks:
                for name in "abcd":
                    tasks.create_task(member(node, name))
        except TimeoutError:
            pass

for daemons in (False, True) * 2:
    run = simulate(main, seed=7, seconds={effort.runs(4, 12)}, daemons=daemons, faults=crashes(1, cuts=True))
    print(hashlib.sha256(b"".join(run.traces)).hexdigest())
"""


@pytest.mark.long
def test_a_seed_gives_one_run_with_task_groups_and_any_hash_seed():
    """The traces are the same within a process, and in processes with different hashes of strings."""
    outputs = [
        subprocess.run(
            [sys.executable, "-c", REPEATED], env=os.environ | {"PYTHONHASHSEED": seed}, capture_output=True, check=True
        ).stdout.split()
        for seed in ("1", "2")
    ]
    assert outputs[0] == outputs[1] == outputs[0][:2] * 2


def members_after(fault, seconds: float = 8, **options) -> list[int]:
    """The nodes in the latest view of a group, so long after a fault. All must be back when it has ended."""
    views, seen = {}, []

    async def main(node) -> None:
        async with node.join("g") as group:
            async for event in group:
                views[event.number] = sorted(member.site for member in event.members)

    async def faults(cluster) -> None:
        await asyncio.sleep(1)
        fault(cluster)
        await asyncio.sleep(seconds)
        seen.extend(views[max(views)])
        cluster.heal()
        cluster.resume(*cluster.numbers)
        cluster.start(*cluster.numbers)
        await asyncio.sleep(8)
        assert views[max(views)] == list(cluster.numbers)
        cluster.crash(*cluster.numbers)

    simulate(main, faults=faults, **{"seconds": 60} | options)
    return seen


@pytest.mark.parametrize(
    ("fault", "options", "left"),
    effort.one_in(
        3,
        [
            (lambda cluster: cluster.pause(2), {}, [1, 3]),
            (lambda cluster: cluster.cut(2, direction="in"), {}, [1, 3]),
            (lambda cluster: cluster.cut(2, direction="out"), {}, [1, 3]),
            (lambda cluster: cluster.cut_link(2, 3), {}, [1, 2]),
            (lambda cluster: cluster.partition([1, 2], [1, 3]), {}, [1, 2]),
            (lambda cluster: cluster.partition([1], [4], reject=True), {"nodes": 5}, [2, 3, 5]),
            (lambda cluster: cluster.crash(2, only="application"), {"daemons": True}, [1, 3]),
            (lambda cluster: cluster.crash(2, only="daemon"), {"daemons": True}, [1, 3]),
            (lambda cluster: cluster.crash(2, power=False), {"daemons": True}, [1, 3]),
            (lambda cluster: cluster.pause(2, only="daemon"), {"daemons": True}, [1, 3]),
            (lambda cluster: cluster.pause(2, only="application"), {"daemons": True}, [1, 2, 3]),
        ],
    ),
)
def test_a_fault_removes_its_victims_until_it_ends(fault, options, left):
    """Each fault hits the nodes that it names, and the cluster recovers from it."""
    assert members_after(fault, **options) == left


def test_an_embedded_node_has_no_parts():
    """The error says how to get them."""
    with pytest.raises(InputError, match="daemons=True"):
        members_after(lambda cluster: cluster.pause(1, only="daemon"))


def test_a_crash_cancels_tasks_outside_of_task_groups():
    """No task survives its process."""
    tasks = []

    async def main(node) -> None:
        tasks.append(asyncio.create_task(asyncio.sleep(1000)))

    async def faults(cluster) -> None:
        await asyncio.sleep(1)
        cluster.crash(1)
        await asyncio.sleep(0.01)
        assert [task.cancelled() for task in tasks].count(True) == 1

    simulate(main, faults=faults, seconds=60)


def test_files_are_lost_or_put_back():
    """A node starts from what its directory has."""
    starts = []

    async def main(node) -> None:
        path = Path(node.settings.directory, "starts")
        path.write_text(path.read_text() + "x" if path.exists() else "x")
        starts.append(len(path.read_text()))

    async def faults(cluster) -> None:
        async def restart(change) -> None:
            cluster.crash(1)
            await change
            cluster.start(1)
            await asyncio.sleep(1)

        await asyncio.sleep(1)
        backup = cluster.backup(1)
        with pytest.raises(InputError, match="crash it first"):
            await cluster.lose_files(1)
        await restart(asyncio.sleep(0))
        await restart(cluster.lose_files(1, "other*"))
        await restart(cluster.restore(1, backup, "starts"))
        await restart(cluster.lose_files(1))

    simulate(main, nodes=1, faults=faults, seconds=60, directories=True, new=True)
    assert starts == [1, 2, 3, 2, 1]


def test_the_wall_clock_of_one_host_is_skewed():
    """The others keep theirs."""

    async def faults(cluster) -> None:
        cluster.skew_clock(1, -60)
        first, second, third = (site.supervisor.network.microseconds() for site in cluster.sites.values())
        assert first < second == third

    simulate(lambda node: node.ready(), faults=faults, seconds=60)


@pytest.mark.parametrize("in_a_task_group", [False, True])
def test_an_unmet_pytest_raises_in_main_fails_the_run(in_a_task_group: bool) -> None:
    """Its exception is no ``Exception``."""

    async def expects_in_vain() -> None:
        with pytest.raises(KeyError):
            await asyncio.sleep(0)

    async def main(node) -> None:
        if not in_a_task_group:
            await expects_in_vain()
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(expects_in_vain())

    with pytest.raises(pytest.fail.Exception):
        simulate(main, nodes=1, seconds=5)


@pytest.mark.parametrize("where", ["entry", "async entry", "update", "task", "awaited task", "timer"])
def test_pytest_fail_anywhere_in_a_process_fails_the_run(where: str) -> None:
    """The error says once at which node, and with which seed."""

    def fail(*_) -> None:
        pytest.fail("planted")

    async def fail_later(_) -> None:
        fail()

    class Data:
        def update(self, change: None) -> None:
            fail()

    async def main(node) -> None:
        service = tools.Service(node, "s")
        service.entry(fail, name="entry")
        service.entry(fail_later, name="async entry")
        item = tools.Replicated(service, "item", Data)
        async with service:
            if where == "update":
                await item.update(None)
            elif where == "timer":
                asyncio.get_running_loop().call_later(0.1, fail)
            elif where.endswith("task"):
                task = asyncio.create_task(fail_later(None))
                await (asyncio.wait([task]) if where == "task" else task)
            else:
                await service.call(where)
            await asyncio.sleep(1)

    with pytest.raises(pytest.fail.Exception, match="planted") as raised:
        simulate(main, nodes=1, seconds=5)
    notes = raised.value.__notes__[:2]
    assert [note.partition(",")[0] for note in notes] == ["at node 1", "in the simulation with seed=0"]


def test_a_run_logs_its_unretrieved_exceptions_itself_and_leaves_none_for_a_later_test(caplog) -> None:
    """Its own error is raised and not logged, and a killed process raises nothing."""
    kept = []

    async def fail(error: BaseException, seconds: float) -> None:
        try:
            await asyncio.sleep(seconds)
        finally:
            raise error

    async def main(node) -> None:
        kept.append(asyncio.create_task(fail(KeyError("in a task"), 0)))
        kept.append(future := asyncio.get_running_loop().create_future())
        future.set_exception(KeyError("in a future"))
        kept.append(asyncio.create_task(fail(KeyError("after the kill"), 100)))
        kept.append(asyncio.create_task(fail(pytest.fail.Exception("planted"), 0.1)))

    with pytest.raises(pytest.fail.Exception, match="planted"):
        simulate(main, nodes=1, faults=lambda cluster: asyncio.sleep(1), seconds=60, on_trace=len)
    assert [record.exc_info[1].args for record in caplog.records] == [("in a task",), ("in a future",)]
    caplog.clear()
    kept.clear()
    gc.collect()
    assert not caplog.records
