"""Logs and the recovery manager: all orders of failures, a kill at each write, a full disk, a damaged file.

Spec: Recovery.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import shutil
import sqlite3

import apsw
import pytest

import vsync
from support import effort
from support.hooked_sqlite import hooked
from support.node_clusters import Live, cluster_test, until
from support.services import serving
from vsync import tools
from vsync.testing import simulate
from vsync.tools.logs.log import LogFile


class Numbers(list):
    def update(self, number: int) -> None:
        self.append(number)

    def checkpoint(self):
        return (str(number).encode() for number in self)

    def restore(self, chunks) -> None:
        self[:] = map(int, chunks)


def logged(service: tools.Service, directory="") -> tools.Replicated:
    service.recovery = tools.Recovery(service, directory, log_bytes=1000)
    return tools.Replicated(service, "numbers", Numbers)


async def member_at(node: vsync.Node, directory="") -> tools.Service:
    return serving(await node.spawn().__aenter__(), lambda service: logged(service, directory))


def orders(left: frozenset):
    """All sequences of failures; those in one set fail together."""
    for size in range(1, len(left) + 1):
        for first in itertools.combinations(sorted(left), size):
            yield from ([first, *rest] for rest in ([], *orders(left - set(first))))


ORDERS = [*orders(frozenset(range(1, 5)))]


@pytest.mark.parametrize("order", effort.sample(ORDERS, *ORDERS[::50]), ids=str)
def test_only_one_of_the_last_to_fail_restarts_the_group(order: list) -> None:
    """Who failed first is back first, and has to wait. If a member is left, nobody restarts. Views shrink freely."""

    async def faults(cluster) -> None:
        await cluster.ready()
        members = {number: await member_at(node) for number, node in cluster.nodes.items()}
        await until(lambda: all(len(each.members) == 4 for each in members.values()))
        for place, numbers in enumerate(order):
            await tools.Item(tools.Client(cluster.nodes[1], "s"), "numbers").update(place)
            for number in numbers:
                members.pop(number).node.abort()
        is_total, failed = not members, [number for numbers in order for number in numbers]
        for number in failed:
            await asyncio.sleep(0.3)
            assert not (is_total and number == order[-1][0] and await cluster.nodes[1].lookup("s"))
            members[number] = await member_at(cluster.nodes[number])
        await until(lambda: all(len(each.members) == 4 for each in members.values()))
        assert [number in order[-1] for number in failed if members[number].recovery.has_restarted] == [True] * is_total
        assert all(each.tool.data == list(range(len(order))) for each in members.values())

    simulate(lambda node: node.ready(), nodes=4, faults=faults, seconds=60, directories=True, prefer_availability=True)


@cluster_test(remember=True, worlds=("virtual",), prefer_availability=True)
async def test_a_joiner_writes_nothing_before_an_older_member_has_logged_it(live: Live) -> None:
    """Else both could take themselves for the last one."""
    a, b, c = [await member_at(node) for node in await live.start()]
    await until(lambda: len(c.members) == 3)
    b.node.abort(), c.node.abort()
    await a.tool.update(1)
    a.group.flush = asyncio.Event().wait  # so it logs nothing more
    b = await member_at(live.nodes[2])
    await until(lambda: b.is_open)
    a.node.abort()
    await asyncio.sleep(5)
    assert not b.is_open
    await member_at(live.nodes[1])
    await until(lambda: b.is_open and b.tool.data == [1])


@cluster_test(remember=True)
async def test_all_nodes_are_killed_under_load(live: Live) -> None:
    """The state is that of the longest log, with each update that was acknowledged."""
    members, acknowledged, numbers = [await member_at(node) for node in await live.start()], [], itertools.count()

    async def update(member: tools.Service) -> None:
        with contextlib.suppress(vsync.Excluded, vsync.Refused):
            for number in numbers:
                await member.tool.update(number)
                acknowledged.append(number)

    await until(lambda: all(len(each.members) == 3 for each in members))
    updating = asyncio.gather(*map(update, members * 5))
    await until(lambda: len(acknowledged) > 100)
    live.crash(1, 2, 3)
    await asyncio.gather(updating, *(each.task for each in members), return_exceptions=True)
    longest = max((numbers_in(each.recovery.path) for each in members), key=len)
    members = [await member_at(node) for node in await live.start()]
    await until(lambda: all(len(each.members) == 3 for each in members))
    assert all(each.tool.data == longest for each in members)
    assert set(acknowledged) <= set(longest)


def numbers_in(path) -> list[int]:
    with contextlib.closing(LogFile(path)) as file:
        batch = file.read()
    changes = [vsync.node.values.bodies.decoder_of(int)(change[1:]) for _, change in batch.changes]
    numbers = [*map(int, (batch.checkpoint or {}).get("numbers", ())[1:]), *changes]
    assert len(numbers) == batch.mark.updates
    return numbers


def update_alone(folder, times: int, acknowledged: list) -> None:
    async def main(node: vsync.Node) -> None:
        item = logged(service := tools.Service(node, "s"), folder)
        async with service:
            for number in range(len(item.data), times):
                await item.update(number)
                acknowledged.append(number)

    simulate(main, nodes=1)


@pytest.mark.parametrize("updates", effort.sample([20, 200], 20))
def test_a_kill_at_every_write_of_many_updates(updates, tmp_path) -> None:
    """A kill leaves the files as they are, so a copy of them is recovered. Each update is synced before its reply."""
    acknowledged, kills, connect = [], [], sqlite3.connect
    last_files, last_found = None, None

    def kill(when: str) -> None:
        nonlocal last_files, last_found
        files = {path.name: path.read_bytes() for path in (tmp_path / "own").iterdir()}
        if files != last_files:  # most kills leave the same bytes as the one before
            shutil.rmtree(tmp_path / "copy", ignore_errors=True)
            shutil.copytree(tmp_path / "own", tmp_path / "copy")
            with pytest.MonkeyPatch.context() as patch:
                patch.setattr(sqlite3, "connect", connect)
                last_files, last_found = files, numbers_in(tmp_path / "copy" / "s.log.sqlite")
        kills.append((when, len(acknowledged), last_found))

    with hooked(kill):
        update_alone(tmp_path / "own", updates, acknowledged)
    assert len(kills) > 5 * updates
    assert all(found in (list(range(sure)), list(range(sure + 1))) for _, sure, found in kills)
    assert {sure for when, sure, found in kills if when == "after xSync" and len(found) > sure} == set(range(updates))


@pytest.mark.long
@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
def test_a_disk_that_is_full_from_any_write_on(tmp_path) -> None:
    """The member ends with the reason. When there is space, it continues with all that was acknowledged."""
    for writes in itertools.count(step=1 if effort.runs(0, 1) else 3):
        acknowledged, left = [], iter(range(writes))

        def fill(when: str, left=left, acknowledged=acknowledged) -> None:
            if len(acknowledged) < 3 and next(left, None) is None:
                raise apsw.FullError("the disk is full")

        with hooked(fill), contextlib.suppress(tools.StorageError):
            update_alone(tmp_path / str(writes), 3, acknowledged)
            break
        assert numbers_in(tmp_path / str(writes) / "s.log.sqlite")[: len(acknowledged)] == acknowledged
        update_alone(tmp_path / str(writes), 3, [])
        assert numbers_in(tmp_path / str(writes) / "s.log.sqlite") == [0, 1, 2]
    assert writes > 30


@pytest.mark.parametrize(
    "damage",
    [
        "UPDATE records SET data = x'00' WHERE number = 1",
        "DELETE FROM records WHERE number = (SELECT max(number) FROM records)",
    ],
)
def test_a_damaged_log_is_refused(damage: str, tmp_path) -> None:
    """A chunk is changed, or the last record is missing."""
    update_alone(tmp_path, 1, [])
    with contextlib.closing(sqlite3.connect(tmp_path / "s.log.sqlite", isolation_level=None)) as sql:
        sql.execute(damage)
    with pytest.raises(tools.StorageError, match=r"is damaged.* keep the file"):
        update_alone(tmp_path, 3, [])


def test_a_changed_application_reads_its_log_or_leaves_it_alone(tmp_path) -> None:
    """It has a mistake in its update, or in its checkpoint; then it has a right one. Nobody waits for the update."""

    def run(**methods) -> list:
        async def main(node: vsync.Node) -> list:
            item = tools.Replicated(service := tools.Service(node, "s"), "n", type("Data", (list,), methods))
            tools.Recovery(service, tmp_path)
            async with service:
                await item.send(7)
            return item.data

        return simulate(main, nodes=1).results[1]

    assert [run(update=Numbers.update), run(update=Numbers.update)] == [[7], [7, 7]]
    with pytest.raises(tools.StorageError, match="ZeroDivision"):
        run(update=lambda self, number: number / 0)
    with pytest.raises(vsync.Refused, match="chunks of bytes"):
        run(update=Numbers.update, checkpoint=lambda self: b"77", restore=Numbers.restore)
    assert run(update=Numbers.update, checkpoint=Numbers.checkpoint, restore=Numbers.restore) == [7, 7, 7]
