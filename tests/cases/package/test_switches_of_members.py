"""Journals in which 0.8.0 shows a fault still replay as they were recorded, each thanks to one switch.

To record them again, run this file with that release.
"""

import asyncio
import contextlib
import sys
import tarfile
import tempfile
from pathlib import Path
from types import SimpleNamespace

import pytest

import vsync
from support.paths import DATA
from vsync import tools
from vsync.testing import Diverged, replay, simulate

ARCHIVE = DATA / "0.8.0/switches/members-0.8.0.tar.xz"


async def gives_up_a_migration(node):
    def member():
        service = tools.Service(node, "s")
        return service, tools.Migration(service)

    if node.number == 1:
        await member()[0].serve()
    await asyncio.sleep(1)
    (old,) = await node.lookup("s")
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(0.01), member()[1].replacing(old):
            pass
    async with member()[0] as service:
        return service.me in service.members


async def succeeds_a_member_that_fails(node):
    now = asyncio.get_running_loop().time
    await asyncio.sleep({1: 0, 3: 0.5, 2: 2}[node.number])
    service = tools.Service(node, "s", state=SimpleNamespace(save=bytes, load=lambda data: asyncio.sleep(0.5)))
    clock, migration = tools.Clock(service, local=lambda: 1000 * node.number + now()), tools.Migration(service)
    if node.number == 1:
        async with service:
            return await asyncio.sleep(2.2)
    if node.number == 3:
        await service.serve()
    async with migration.replacing((await node.lookup("s"))[0]):
        return await clock.now() // 1000


async def runs_a_second_copy(node):
    """The copy has an empty directory. It comes to the lobby just before the member."""

    async def add(process, after=0, directory=""):
        await asyncio.sleep(after)
        total = tools.Counter(service := tools.Service(process, "s"), "total")
        tools.Recovery(service, directory)
        with contextlib.suppress(vsync.Refused, vsync.StorageError, TimeoutError):
            async with asyncio.timeout(1), service:
                return await total.add()

    await add(node)
    async with node.spawn() as other:
        with tempfile.TemporaryDirectory() as empty:
            return await asyncio.gather(add(node, 0, empty), add(other))


async def adds_a_check(node):
    if node.number == 1:
        await tools.Service(node, "s").serve()
    await asyncio.sleep(1)
    tools.check_joins(service := tools.Service(node, "s", credentials="sesame"), lambda process, credentials: True)
    try:
        async with service:
            return "joined"
    except vsync.WrongCredentials:
        return "refused"


async def scans_behind_a_filter(node):
    store = tools.Store(service := tools.Service(node, "s"), "t")
    service.filter(lambda request: False)
    try:
        async with service, store.transaction() as transaction:
            return await transaction.scan()
    except tools.EntryFailed:
        return "refused"


async def has_a_slow_disk_that_hangs(node):
    sales = tools.Counter(service := tools.Service(node, "s"), "sales")
    tools.Recovery(service)
    try:
        async with service:
            while node.number == 1:
                await sales.add()
                await asyncio.sleep(0.5)
            await service.serve()
    except vsync.Refused:
        return "refused"


async def slow_and_hang(cluster):
    await asyncio.sleep(1)
    cluster.slow_disk(2, 0.6)
    await asyncio.sleep(12)
    cluster.hang_disk(2)
    await asyncio.sleep(12)
    cluster.repair_disk(2)


#: For each switch: the program, the node whose journal is kept, its result, and the options of the simulation.
CASES = {
    "JOIN_DOES_NOT_WAIT_FOR_A_WITHDRAWAL": (gives_up_a_migration, 2, False, {"nodes": 2}),
    "MEMBER_TELLS_THE_TIME_BEFORE_IT_IS_CORRECTED": (succeeds_a_member_that_fails, 2, 2, {}),
    "SERVICE_RESTARTS_FROM_A_LOG_THAT_WAS_NOT_SURVEYED": (runs_a_second_copy, 1, [1, None], {"nodes": 1}),
    "EACH_BLOCK_JOINS_THE_GROUP_OF_ITS_STATUS": (
        has_a_slow_disk_that_hangs,
        2,
        "refused",
        {"faults": slow_and_hang, "seconds": 27},
    ),
    "JOINER_TRIES_ONLY_ITS_OWN_CREDENTIALS": (adds_a_check, 2, "refused", {"nodes": 2}),
    "MEMBER_DOES_NOT_REPEAT_A_REFUSED_REQUEST": (
        scans_behind_a_filter,
        1,
        "refused",
        {"nodes": 1},
    ),
}


@pytest.mark.parametrize("switch", CASES)
def test_a_journal_gives_its_result_only_with_its_switch(switch, tmp_path, monkeypatch):
    from vsync.node.client.old_steps import OldStep  # the release that records the journals lacks it

    main, _, result, _ = CASES[switch]
    with tarfile.open(ARCHIVE) as archive:
        (tmp_path / "journal").write_bytes(archive.extractfile(f"{main.__name__}.journal").read())
    assert replay(main, tmp_path / "journal") == result
    monkeypatch.setattr(OldStep[switch], "changed_in", "0.8.0")  # as if 0.8.0 had not taken it
    with contextlib.suppress(Diverged):
        assert replay(main, tmp_path / "journal") != result


if __name__ == "__main__":
    if vsync.__version__ != "0.8.0":
        sys.exit(f"this is vsync {vsync.__version__}: run this file with 0.8.0")
    with tarfile.open(ARCHIVE, "w:xz") as archive:
        for main, number, result, options in CASES.values():
            with tempfile.TemporaryDirectory() as folder:
                run = simulate(main, journal=Path(folder, "n.journal"), directories=True, **{"seconds": 5} | options)
                assert run.results[number] == result, (main.__name__, run.results)
                journal = sorted(Path(folder).iterdir(), key=lambda path: path.stem)[number - 1]
                archive.add(journal, f"{main.__name__}.journal")
