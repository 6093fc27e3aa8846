"""Programs in which 0.9.0 shows a fault: today they get the right result, and its journals still replay as recorded.

To record them again, run this file with that release.
"""

import asyncio
import contextlib
import platform
import sys
import tarfile
import tempfile
from pathlib import Path

import pytest

import vsync
from support.paths import DATA
from vsync import tools
from vsync.testing import Diverged, simulate
from vsync.testing.journals import JournalReplay

ARCHIVE = DATA / "0.9.0/switches/programs-0.9.0.tar.xz"


async def starts_a_task_at_a_signal(node):
    service = tools.Service(node, "s")
    service.on_signal("reload", lambda: asyncio.create_task(asyncio.sleep(0)))
    service.on_signal("async", lambda: asyncio.sleep(0, object()))
    failed = []
    async with service:
        for name in ("reload", "async"):
            try:
                await service.signal(name)
            except tools.EntryFailed:
                failed.append(name)
    return failed


async def backs_up_as_the_leader(node):
    if node.number > 1:
        tools.Semaphores(service := tools.Service(node, "jobs", rejoin=True))
        await service.serve()
    locks = tools.Semaphores(tools.Client(node, "jobs", wait=True))
    with contextlib.suppress(tools.LockLost):
        async with tools.Session(node, timeout=5) as session, tools.Election(locks, "cron").lead(session=session):
            await asyncio.sleep(0.1)
            async with locks.hold("backup", free_on_failure=False, session=session):
                await asyncio.sleep(60)
    try:
        async with tools.Session(node) as session, locks.hold("backup", free_on_failure=False, session=session):
            return "the lock"
    except tools.Abandoned:
        return "abandoned"


async def cut_all(cluster):
    await asyncio.sleep(2)
    cluster.cut(1)
    cluster.cut(2)
    await asyncio.sleep(6)
    cluster.heal()


async def adds_a_configuration(node):
    """A member without the setting has started the service, and leaves when the two with it have joined."""
    async with node.spawn() as old, node.spawn() as other, contextlib.AsyncExitStack() as members:
        services = [tools.Service(each, "s") for each in (node, other)]
        salts = [tools.Configuration(each, "salt", str, first) for each, first in zip(services, "ab", strict=True)]
        async with tools.Service(old, "s"):
            for service in services:
                await members.enter_async_context(service)
        await asyncio.sleep(1)
        return [salt.value for salt in salts]


async def asserts_in_a_plain_entry(node):
    def audit(request):
        raise AssertionError("overdrawn")

    (service := tools.Service(node, "s")).entry(audit)
    async with service:
        await service.send("audit")
        await asyncio.sleep(0.1)
    return "passes"


#: For each program: its old step, the options of its simulation, and the results at node 1 with 0.9.0 and today.
CASES = {
    starts_a_task_at_a_signal: ("SIGNAL_REPLIES_WITH_ITS_RESULT", {"nodes": 1}, ["reload", "async"], []),
    backs_up_as_the_leader: (
        "DEADLINE_OF_A_PERMIT_RELEASES_THOSE_INSIDE",
        {"faults": cut_all, "seconds": 14},
        "the lock",
        "abandoned",
    ),
    adds_a_configuration: (None, {"nodes": 1}, ["a", "b"], ["a", "a"]),
    asserts_in_a_plain_entry: ("ONLY_ASYNC_ENTRIES_REPORT_LOST_ASSERTIONS", {"nodes": 1}, "passes", "overdrawn"),
}


@pytest.mark.parametrize("main", CASES)
def test_the_fault_is_gone(main):
    _, options, _, expected = CASES[main]
    try:
        result = simulate(main, on_trace=len, **options).results[1]
    except AssertionError as error:
        result = str(error)
    assert result == expected


def replays_as_recorded(main, journal: Path, result) -> bool:
    replayed = JournalReplay(main, journal)
    try:
        replayed.run()
    except (AssertionError, Diverged):
        return False
    # Another Python takes other steps of its own.
    is_in_step = replayed.player.departure is None or replayed.reader.opened.python != platform.python_version()
    return replayed.result == result and not replayed.reader.difference and is_in_step


@pytest.mark.parametrize("main", CASES)
def test_a_journal_replays_as_recorded_only_with_its_switch(main, tmp_path, monkeypatch):
    from vsync.node.client.old_steps import OldStep  # the release that records the journals lacks it

    switch, _, result, _ = CASES[main]
    with tarfile.open(ARCHIVE) as archive:
        (journal := tmp_path / "journal").write_bytes(archive.extractfile(f"{main.__name__}.journal").read())
    assert replays_as_recorded(main, journal, result)
    if switch and JournalReplay(main, journal).reader.opened.python == platform.python_version():
        monkeypatch.setattr(OldStep[switch], "changed_in", "0.9.0")  # as if 0.9.0 had not taken it
        assert not replays_as_recorded(main, journal, result)


if __name__ == "__main__":
    if vsync.__version__ != "0.9.0":
        sys.exit(f"this is vsync {vsync.__version__}: run this file with 0.9.0")
    with tarfile.open(ARCHIVE, "w:xz") as archive:
        for main, (_, options, result, _) in CASES.items():
            with tempfile.TemporaryDirectory() as folder:
                run = simulate(main, journal=Path(folder, "n.journal"), **options)
                assert run.results[1] == result, (main.__name__, run.results)
                archive.add(Path(folder, "n.journal"), f"{main.__name__}.journal")
