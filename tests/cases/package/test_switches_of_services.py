"""Journals of 0.8.0 replay although a member now answers, joins and drains otherwise, each thanks to a switch.

To record them again, run this file with that release.
"""

import asyncio
import contextlib
import sys
import tarfile
import tempfile
from pathlib import Path

import pytest

import vsync
from support.paths import DATA
from vsync import tools
from vsync.testing import Diverged, replay, simulate

ARCHIVE = DATA / "0.8.0/switches/services-0.8.0.tar.xz"


async def refuses_an_action(node):
    service = tools.Service(node, "s")

    @tools.coordinated(service)
    def pay(request: tools.Request[int]):
        return request.body

    async with service:
        with contextlib.suppress(tools.EntryFailed):
            await service.call("pay", "no number")
        return await service.call("pay", 5)


async def cannot_send_a_result(node):
    await asyncio.sleep(node.number)
    service = tools.Service(node, "s")
    service.entry(lambda request: object(), name="take", requires="abcast", quorum=1, updates=True)
    try:
        async with service:
            await asyncio.sleep(3 - node.number)
            if node.number == 2:
                await service.send("take")
                with contextlib.suppress(tools.CallFailed):
                    await service.call("take")
            await asyncio.sleep(1)
    except vsync.Excluded:
        return "excluded"


async def sends_just_before_it_stops(node):
    service, steps = tools.Service(node, "s"), []

    @service.entry
    async def credit(request):
        await asyncio.sleep(1)
        steps.append("credit")

    async with service:
        await service.send("credit")
        service.stop()
        await service.serve()
    return steps


async def drains_for_two_minutes(node):
    service = tools.Service(node, "s")
    service.entry(lambda request: asyncio.sleep(120, "done"), name="report", seconds=None)
    async with service:
        call = asyncio.create_task(service.call("report"))
        await asyncio.sleep(1)
        service.stop()
        await service.serve()
        return await call


async def joins_with_an_updating_entry(node):
    await asyncio.sleep(node.number)
    service = tools.Service(node, "s")
    service.entry(lambda request: request.body, name="add", requires="abcast", updates=True)
    async with service:
        if node.number == 1:
            await service.serve()
        async with node.spawn() as other:
            return await service.call("add", 2) + await tools.Client(other, "s").call("add", 3)


#: For each program: the switch that it needs, the number of nodes, the one whose journal is kept, and its result.
CASES = {
    refuses_an_action: ("FORMER_MEMBER_ANSWERS_AND_COHORTS_MISS_REFUSALS", 1, 1, 5),
    cannot_send_a_result: ("UNSENT_RESULT_FAILS_ITS_UPDATE", 2, 1, "excluded"),
    sends_just_before_it_stops: ("DRAIN_DOES_NOT_WAIT_FOR_CALLS_AND_ANSWERS", 1, 1, []),
    drains_for_two_minutes: (None, 1, 1, "done"),
    joins_with_an_updating_entry: ("JOINER_DOES_NOT_COMPARE_ITS_ENTRIES", 2, 2, 5),
}


@pytest.mark.parametrize("main", CASES)
def test_a_journal_replays_as_recorded_only_with_its_switch(main, tmp_path, monkeypatch, caplog):
    from vsync.node.client.old_steps import OldStep  # the release that records the journals lacks it

    switch, _, _, result = CASES[main]
    with tarfile.open(ARCHIVE) as archive:
        (tmp_path / "journal").write_bytes(archive.extractfile(f"{main.__name__}.journal").read())
    assert replay(main, tmp_path / "journal") == result
    assert "differs from the journal" not in caplog.text
    if switch:
        monkeypatch.setattr(OldStep[switch], "changed_in", "0.8.0")  # as if 0.8.0 had not taken it
        with contextlib.suppress(Diverged):
            assert replay(main, tmp_path / "journal") != result or "differs from the journal" in caplog.text


if __name__ == "__main__":
    if vsync.__version__ != "0.8.0":
        sys.exit(f"this is vsync {vsync.__version__}: run this file with 0.8.0")
    with tarfile.open(ARCHIVE, "w:xz") as archive:
        for main, (switch, nodes, number, result) in CASES.items():
            with tempfile.TemporaryDirectory() as folder:
                run = simulate(main, nodes=nodes, journal=Path(folder, "n.journal"), seconds=5 if switch else 125)
                assert run.results[number] == result, (main.__name__, run.results)
                journal = sorted(Path(folder).iterdir(), key=lambda path: path.stem)[number - 1]
                archive.add(journal, f"{main.__name__}.journal")
