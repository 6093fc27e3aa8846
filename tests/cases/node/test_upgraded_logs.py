"""Release 0.2.0 acknowledged updates that only one node of three had. An upgrade keeps them."""

import asyncio
import tarfile
from functools import partial
from pathlib import Path

import pytest

from support.old_programs import orders
from support.paths import DATA
from support.previous_release import command_of_previous_release
from vsync import Refused, tools
from vsync.testing.local import PYTHON, LocalCluster
from vsync.testing.node_faults import Crash, LoseDisk, Start, Wait, inject
from vsync.testing.stepping import SteppedCluster


def unpack(folder: Path) -> None:
    with tarfile.open(DATA / "0.2.0" / "directories.tar.xz") as archive:
        for file in filter(tarfile.TarInfo.isfile, archive):
            (path := folder / file.name).parent.mkdir(exist_ok=True)
            path.write_bytes(archive.extractfile(file).read())


def test_a_directory_is_restored_only_with_its_write_ahead_logs(tmp_path: Path) -> None:
    unpack(tmp_path)
    assert asyncio.run(tools.restore(tmp_path / "3", tmp_path / "whole")).services["shop"] >= len(orders.KEYS)
    for wal in tmp_path.glob("3/*-wal"):
        wal.unlink()
    with pytest.raises(Refused, match=r"shop\.log\.sqlite-wal, which is missing"):
        asyncio.run(tools.restore(tmp_path / "3", tmp_path / "empty"))


@pytest.mark.parametrize(("late", "early"), [((), {1, 2, 3}), ((1,), {2, 3}), ((3,), set())])
def test_stopped_directories_open_whole(late: tuple[int, ...], early: set[int]) -> None:
    """A majority without the latest log waits for it. Once all have run, that disk may be lost."""
    serving = set()

    def report(node, keys: list[str]) -> None:
        assert keys == orders.KEYS
        serving.add(node.number)

    def serving_after(*faults) -> set[int]:
        stepped.step(lambda cluster: inject(cluster, *faults))
        serving.clear()
        stepped.wait(0.5)
        return serving

    with SteppedCluster(partial(orders.keep, report=report), directories=True) as stepped:
        unpack(stepped.cluster.directory(1).parent)
        assert serving_after(Crash(late), Wait(10 if late else 1)) == early
        assert early or "127.0.0.1:7003" in stepped.cluster.sites[1].status()["waits_for"]
        assert serving_after(Start(late), Wait(2)) == {1, 2, 3}
        assert serving_after(Crash((1, 2)), LoseDisk(3), Start((1, 2)), Wait(9)) == {1, 2}


@pytest.mark.sockets
def test_a_rolling_upgrade_begins_while_one_node_has_the_latest_log(tmp_path: Path) -> None:
    """The others come back with this release, and have logged all keys when that node is upgraded."""
    old = command_of_previous_release(tmp_path, orders.__file__, "0.2.0")

    async def run() -> None:
        async def keys_at(number: int) -> list[str]:
            while (line := await cluster.line())[0] != number:
                pass
            return line[1].split(", ")

        async with LocalCluster((), 3, directory=f"{tmp_path}/{{number}}") as cluster, asyncio.timeout(120):
            cluster.commands = dict.fromkeys(cluster.addresses, old)
            await cluster.start()
            for number, key in enumerate(reversed(orders.KEYS), start=1):
                while key not in await keys_at(3):
                    pass
                if number < 3:
                    (process := cluster.processes.pop(number)).terminate()
                    await process.wait()
            cluster.commands = {number: [*PYTHON, orders.__file__] for number in cluster.addresses}
            for number in cluster.addresses:
                await cluster.kill(number)
                for _ in range(3 * (number == 3)):  # skips the last lines of the old process
                    assert await keys_at(1) == orders.KEYS
                await cluster.start(number)
                assert await keys_at(number) == orders.KEYS

    asyncio.run(run())
