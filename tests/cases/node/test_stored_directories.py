"""The data directories of every release open, so a cluster can be upgraded from any of them by stopping all nodes.

An archive has the directories of three nodes, as a kill would have left them. `printed.txt` has the output of their
program, which is in `support.old_programs`, up to that moment.
"""

import asyncio
import gzip
import tarfile
from functools import partial
from pathlib import Path

import pytest

from support.old_programs import ledger, orders, plant, shop
from support.paths import DATA
from vsync import Refused, tools
from vsync.testing import simulate
from vsync.testing.node_faults import Crash, LoseDisk, Start, Wait, inject
from vsync.testing.stepping import SteppedCluster


def unpack(folder: Path, name: str = "0.2.0/directories.tar.xz") -> None:
    """In the default archive, 0.2.0 has acknowledged updates that only node 3 has."""
    with tarfile.open(DATA / name) as archive:
        for file in filter(tarfile.TarInfo.isfile, archive):
            (path := folder / file.name).parent.mkdir(exist_ok=True)
            path.write_bytes(archive.extractfile(file).read())


def test_a_single_node_of_0_1_0_opens(tmp_path):
    """It has one sale."""
    for packed in (DATA / "0.1.0-2").glob("*.sqlite.gz"):
        (tmp_path / packed.stem).write_bytes(gzip.decompress(packed.read_bytes()))
    for expected in ((200, 8), (300, 7)):
        assert simulate(shop.sell, nodes=1, directory=tmp_path).results[1] == expected


def test_its_journal_is_listed(vsync):
    """That needs no program."""
    vsync("replay", DATA / "0.1.0-2" / "shop.journal.gz", "--step", "--bodies")
    assert "shop" in vsync.out
    assert not vsync.err


async def read_ledger(node, report):
    service = tools.Service(node, "ledger")
    counter = tools.Replicated(service, "counter", ledger.Counter)
    tools.Recovery(service)
    async with service:
        await report(await counter.update(0))


async def read_tickets(node, report):
    service = tools.Service(node, "tickets")
    counter, last = tools.Counter(service, "counter"), tools.Map(service, "last", int)
    tools.Recovery(service)
    async with service:
        assert all([await last.get(address) for address in node.cluster])
        await report(await counter.get())


async def read_plant(node, report):
    service = tools.Service(node, "plant", credentials="sesame")
    user = plant.User(service)
    total = tools.Replicated(service, "total", plant.Total)
    tools.Sensors(user.clock)
    tools.Recovery(service)
    async with service:
        tickets = await user.tickets.get()
        # Each of the three nodes may have been between drawing a ticket and these steps.
        assert tickets - 3 <= await total.update(0) <= tickets
        assert tickets - 3 <= await user.stock.get("count") <= tickets
        await report(tickets)


def values_read(read, archive: str, *faults) -> tuple[list[int], int]:
    """Return what the nodes read from these directories after the faults, and the greatest value that was printed."""
    values = []

    async def report(value):
        values.append(value)
        await asyncio.Event().wait()  # the others may need this member

    with SteppedCluster(partial(read, report=report), directories=True) as stepped:
        folder = stepped.cluster.directory(1).parent
        unpack(folder, archive)
        stepped.step(lambda cluster: inject(cluster, *faults, Wait(15)))
        lines = [line.split() for line in (folder / "printed.txt").read_text().splitlines()]
    # A line of the counter begins with "ticket", or with a number: the time, or how many members there are.
    counted = [value for what, value in lines if what == "ticket" or what[0].isdigit()]
    return values, max(int(value) for value in counted if value.isdigit())


@pytest.mark.parametrize(
    ("archive", "read"),
    [
        ("0.1.0-2/ledger-directories.tar.xz", read_ledger),
        ("0.3.0/tickets-directories.tar.xz", read_tickets),
        ("0.7.0/plant-directories.tar.xz", read_plant),
        ("0.12.0/ledger-directories.tar.xz", read_ledger),
    ],
)
def test_a_cluster_restarts_with_each_acknowledged_update(archive, read):
    """Each node may have had one more in flight."""
    values, printed = values_read(read, archive)
    assert len(values) == 3
    assert all(0 < printed <= value <= printed + 3 for value in values)


@pytest.mark.parametrize(
    ("archive", "read", "serving"), [("0.3.0/tickets", read_tickets, 2), ("0.12.0/ledger", read_ledger, 0)]
)
def test_logs_that_were_written_beside_wire_version_4_need_all_members_to_restart(archive, read, serving):
    """Those of 0.12.0 were. A member of 0.1.0 would have acknowledged updates without raising the watermark."""
    values, _ = values_read(read, f"{archive}-directories.tar.xz", Crash((3,)))
    assert len(values) == serving


@pytest.mark.parametrize(("archive", "is_restarted"), [("0.1.0-2/ledger", False), ("0.3.0/tickets", True)])
def test_votes_that_0_1_0_has_stored_do_not_count_in_a_restart_by_a_majority(archive, is_restarted):
    """Its file does not say whether the node has forgotten any."""
    with SteppedCluster(lambda node: asyncio.Event().wait(), directories=True) as stepped:
        unpack(stepped.cluster.directory(1).parent, f"{archive}-directories.tar.xz")
        stepped.step(lambda cluster: inject(cluster, Crash((3,)), Wait(15)))
        assert stepped.cluster.sites[1].status()["ready"] == is_restarted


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
