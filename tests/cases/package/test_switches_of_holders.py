"""Journals of 0.8.0 replay, although locks, queues, maps and schedulers have since changed these steps.

To record them again, run this file with that release, and the name of the archive as its argument.
"""

import asyncio
import contextlib
import sys
import tarfile
import tempfile

import pytest

from support.paths import DATA
from vsync import tools
from vsync.testing import replay, simulate


async def failing_job(node):
    queue = tools.Queue(service := tools.Service(node, "s"), "q", str)
    numbers = tools.Counter(service, "c")
    async with service:
        await service.until(lambda: len(service.members) == 2)
        await queue.put("job", attempts=1)
        with contextlib.suppress(KeyError):
            async with queue.take():
                raise KeyError
        await numbers.add()
        await asyncio.sleep(1)
        return await numbers.get()


async def slow_watch(node):
    keys = tools.Map(service := tools.Service(node, "s"), "m", int)
    async with service:
        await service.until(lambda: len(service.members) == 2)
        if node.number == 1:
            await keys.transact({}, dict.fromkeys("abcd", 1))
            changes = tools.Map(tools.Client(node, "s"), "m", int).watch(after=0)
            for _ in "abc":
                await keys.put("last", (await anext(changes)).revision)
                await asyncio.sleep(6)
            return await keys.get("last")
        await service.serve()


async def ephemeral_key(node):
    if node.number == 2:
        for seconds in (1.5, 60):
            tools.Map(service := tools.Service(node, "s"), "m", int)
            tools.Recovery(service, nodes=[node.address])
            async with service:
                await asyncio.sleep(seconds)
    keys = tools.Map(tools.Client(node, "s", wait=True), "m", int)
    await keys.put("key", 1, ephemeral=True)
    await asyncio.sleep(4)
    return await keys.get("key")


async def failing_actions(node):
    ran = []

    def act(name: str) -> None:
        ran.append(name)
        raise KeyError

    if node.number == 2:
        return None
    scheduler = tools.Scheduler(tools.Clock(service := tools.Service(node, "s")), "jobs", act)
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(15), service:
            for second, name in enumerate("abc", 1):
                await scheduler.set(name, second, name)
            raise tools.LockLost("the lease is lost")
    return ran


async def lost_session(node):
    locks = tools.Semaphores(service := tools.Service(node, "s"))
    async with service:
        await service.until(lambda: len(service.members) == 2)
        if node.number == 2:
            await service.serve()
        with contextlib.suppress(tools.LockLost):
            async with tools.Session(node) as session, locks.hold("door", free_on_failure=False):
                session._keeper.end("a service has lost its state")
                await asyncio.sleep(1)
        async with locks.hold("door", free_on_failure=False):
            return "held"


async def stopping_launcher(node):
    async with tools.Launcher(node, {"job": lambda node: asyncio.sleep(1)}) as launcher:
        await launcher.until(lambda: len(launcher.members) == 2)
        if node.number == 2:
            await asyncio.sleep(0.5)
            await tools.launch(node, "job")
        else:
            launcher.stop()
        await asyncio.sleep(2)
        return "done"


RESULTS = {
    failing_job: 2,
    slow_watch: 3,
    ephemeral_key: 1,
    failing_actions: ["a", "b"],
    lost_session: "held",
    stopping_launcher: "done",
}


@pytest.mark.parametrize("main", RESULTS, ids=lambda main: main.__name__)
def test_a_journal_of_0_8_0_replays_with_its_result(main, tmp_path):
    with tarfile.open(DATA / "0.8.0/switches/holders-0.8.0.tar.xz") as archive:
        (tmp_path / "journal").write_bytes(archive.extractfile(main.__name__).read())
    assert replay(main, tmp_path / "journal") == RESULTS[main]


if __name__ == "__main__":
    with tarfile.open(sys.argv[1], "w:xz") as archive:
        for main, result in RESULTS.items():
            with tempfile.TemporaryDirectory() as folder:
                first = f"{folder}/node.journal"
                assert simulate(main, nodes=2, seconds=20, directories=True, journal=first).results[1] == result
                archive.add(first, main.__name__)
