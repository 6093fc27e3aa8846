"""Simulated disks take time, hang, and fill up."""

import asyncio
import contextlib

import pytest

from vsync import InputError
from vsync.node.durability.marks import Mark
from vsync.node.storage.database import DiskFullError
from vsync.node.storage.disk_space import disk_space
from vsync.testing import simulate
from vsync.tools.logs.log import CHANGES, LogFile


def on_one_node(faults):
    async def main(node):
        await asyncio.Event().wait()

    async def run(cluster):
        await cluster.ready()
        await faults(cluster, cluster.directory(1) / "test.log.sqlite")
        cluster.crash(1)

    simulate(main, nodes=1, faults=run, seconds=60, directories=True)


async def append(file, updates, size=1):
    await file.run("append", lambda: file.append(Mark(updates=updates), [(CHANGES, "item", [bytes(size)])]), None)


def test_a_write_takes_the_latency_of_its_disk():
    """A repair also ends the write that hangs."""

    async def faults(cluster, path):
        loop = asyncio.get_running_loop()

        async def seconds_of_write(file):
            began = loop.time()
            await append(file, 1)
            return loop.time() - began

        async def write():
            async with LogFile.opened(path) as file:
                assert await seconds_of_write(file) == pytest.approx(0.001, abs=1e-4)
                cluster.slow_disk(1, 2)
                assert await seconds_of_write(file) == pytest.approx(2, abs=1e-4)
                cluster.hang_disk(1)
                loop.call_later(30, cluster.repair_disk, 1)
                assert await seconds_of_write(file) == pytest.approx(30, abs=1e-4)

        await cluster.run_at(1, write())

    on_one_node(faults)


@pytest.mark.parametrize(("seconds", "updates"), [(0.4, 0), (0.6, 1)])
def test_a_crash_loses_a_write_in_its_first_half(seconds, updates):
    """In the second half, it is on the disk although nobody has been told."""

    async def faults(cluster, path):
        async def write():
            async with LogFile.opened(path) as file:
                cluster.slow_disk(1, 1)
                await append(file, 1)

        cluster.run_at(1, write())
        await asyncio.sleep(seconds)
        cluster.crash(1)
        await asyncio.sleep(0.01)
        with contextlib.closing(LogFile(path)) as file:
            assert file.mark().updates == updates

    on_one_node(faults)


def test_a_write_that_does_not_fit_fails_and_changes_nothing():
    """Reads still work, and so do writes once there is room."""

    async def faults(cluster, path):
        async def write():
            async with LogFile.opened(path) as file:
                cluster.limit_disk(1, 1 << 20)
                free = disk_space(path).free
                await append(file, 1, 1 << 19)
                assert disk_space(path).size == 1 << 20
                assert disk_space(path).free < free - (1 << 19)
                with pytest.raises(DiskFullError, match="disk is full"):
                    await append(file, 2, 1 << 19)
                cluster.fill_disk(1)
                assert disk_space(path).free == 0
                with pytest.raises(DiskFullError):
                    await append(file, 2)
                with pytest.raises(DiskFullError):
                    await file.run("mark", lambda: file.append(Mark(updates=2), []), None)
                assert (await file.run("read", file.mark, None)).updates == 1
                cluster.repair_disk(1)
                await append(file, 2)

        await cluster.run_at(1, write())

    on_one_node(faults)


@pytest.mark.parametrize(
    ("fault", "arguments", "words"),
    [
        ("slow_disk", (1, float("inf")), "use hang_disk"),
        ("slow_disk", (2, 1), "there is no node 2"),
        ("limit_disk", (1, 0), "give a positive size"),
        ("fill_disk", (1, -1), "give 0 or more"),
    ],
)
def test_an_impossible_disk_is_refused(fault, arguments, words):
    """The error says what to do."""

    async def faults(cluster, path):
        with pytest.raises(InputError, match=words):
            getattr(cluster, fault)(*arguments)

    on_one_node(faults)
