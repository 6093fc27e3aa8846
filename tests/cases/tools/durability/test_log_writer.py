"""The path of an update: no timer, batches, syncs and checkpoints beside the event loop, and a file that shrinks.

Spec: Recovery (FinishWrite, DurableInv).
"""

import asyncio
import contextlib
import gzip
import shutil
import sqlite3
import threading
from collections import Counter
from pathlib import Path

import pytest

from support.hooked_sqlite import hooked
from support.node_clusters import Live, cluster_test, until
from support.paths import DATA
from support.services import VIRTUAL, logged_services, services
from vsync import tools
from vsync.node.values.bodies import decoder_of
from vsync.testing import simulate
from vsync.tools.data.boards import Table
from vsync.tools.logs import log
from vsync.tools.logs.log import LogFile
from vsync.tools.rpc.batches import BatchCalls


class Total:
    value = 0

    def update(self, amount: int) -> int:
        if amount < 0:
            raise ValueError("negative")
        self.value += amount
        return self.value


def total_of(service: tools.Service, **named) -> tools.Replicated:
    return tools.Replicated(service, "total", Total, **named)


@pytest.mark.parametrize("kind", ["abcast", "cbcast"])
def test_a_logged_update_waits_for_no_timer(kind: str) -> None:
    """Packets and writes take next to no time here, so ten waits for the shortest timer, of 1 ms, would show."""

    async def main(node) -> float:
        total, time = total_of(service := tools.Service(node, "s"), updates=kind), asyncio.get_running_loop().time
        tools.Recovery(service)
        async with service:
            await service.until(lambda: len(service.members) == 3)
            await asyncio.sleep(2 + node.number / 10 - time())
            began = time()
            for _ in range(10):
                await total.update(1)
            took = time() - began
            await asyncio.sleep(1)
            return took

    async def faults(cluster) -> None:
        for number in cluster.numbers:
            cluster.slow_disk(number, 0)

    assert (
        max(simulate(main, faults=faults, seconds=60, directories=True, delay_seconds=(1e-6, 1e-6)).results.values())
        < 0.005
    )


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_concurrent_updates_share_writes_and_answers_but_not_their_outcomes(live: Live) -> None:
    """One that raises fails alone; a member that fails meanwhile fails none."""
    members, client = await logged_services(live, total_of)
    item, counts = tools.Item(client, "total"), Counter()
    await item.update(0)
    with pytest.MonkeyPatch.context() as patch:
        for owner, name in ((LogFile, "append"), (BatchCalls, "answered")):
            method = getattr(owner, name)
            patch.setattr(owner, name, lambda *given, name=name, call=method: counts.update([name]) or call(*given))
        assert await asyncio.gather(*(item.update(1) for _ in range(300))) == list(range(1, 301))
    assert counts == {"append": 3, "answered": 3}

    one, refused, two = await asyncio.gather(*map(item.update, (1, -1, 1)), return_exceptions=True)
    assert (one, type(refused), two) == (301, tools.EntryFailed, 302)
    with pytest.raises(tools.EntryFailed, match="another type"):
        await item.update(0, returns=str)
    changes = 0, "no number", 0
    outcomes = await asyncio.gather(*map(item.update, changes), return_exceptions=True)
    assert (outcomes[::2], type(outcomes[1])) == ([302, 302], tools.EntryFailed)
    members[0].filter(lambda request: (request.body == 2 and members[0].node.abort()) or None)
    assert await asyncio.gather(*map(item.update, (1, 2, 1))) == [303, 305, 306]


@cluster_test(worlds=("virtual",))
async def test_results_of_a_batch_may_be_large_or_impossible_to_send(live: Live) -> None:
    """Together they exceed a message. Each update is applied once, whatever becomes of its result."""

    class Sizes(list):
        def update(self, size: int) -> object:
            self.append(size)
            return bytes(size) if size else object()

    members, client = await services(live, lambda service: tools.Replicated(service, "sizes", Sizes), 2)
    sizes = [1, 600_000, 600_000, 0, 2, 2_000_000, 3]
    outcomes = await asyncio.gather(*map(tools.Item(client, "sizes").update, sizes), return_exceptions=True)
    lengths = [None if isinstance(each, tools.EntryFailed) else len(each) for each in outcomes]
    assert lengths == [1, 600_000, 600_000, None, 2, None, 3]
    assert all(each.tool.data == sizes for each in members)


@cluster_test(1, worlds=("real",), remember=True)
async def test_updates_are_ordered_and_applied_while_a_sync_lasts(live: Live) -> None:
    """None is acknowledged before its own sync has ended."""
    (member,), _ = await logged_services(live, total_of)
    may_end, append = threading.Event(), LogFile.append
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(LogFile, "append", lambda *given: may_end.wait(10) and append(*given))
        updates = []
        for count in range(1, 4):
            updates.append(asyncio.create_task(member.tool.update(1)))
            await until(lambda count=count: member.tool.data.value == count)
        assert not any(each.done() for each in updates)
        may_end.set()
        assert await asyncio.gather(*updates) == [1, 2, 3]


def table_in(path: Path, item: str = "table") -> dict[str, bytes]:
    with contextlib.closing(LogFile(path)) as file:
        batch = file.read()
    table = Table()
    table.values = dict(map(decoder_of(tuple[str, bytes]), (batch.checkpoint or {}).get(item, ())[1:]))
    for _, change in batch.changes:
        table.update(decoder_of(dict[str, bytes | None])(change[1:]))
    return table.values


def with_table(folder: Path, work, new=Table, **named):
    async def main(node):
        table = tools.Replicated(service := tools.Service(node, "s"), "table", new)
        tools.Recovery(service, folder, log_bytes=100)
        async with service:
            return await work(table)

    return simulate(main, nodes=1, **named).results[1]


class SlowTable(Table):
    """Its checkpoints take many turns of the event loop."""

    taking = 0

    def checkpoint(self):
        def chunks(snapshot):
            self.taking += 1
            yield from snapshot
            self.taking -= 1

        return tools.Snapshot(chunks(super().checkpoint()))


@pytest.mark.long
def test_a_kill_at_every_write_of_a_checkpoint_that_overlaps_with_updates(tmp_path, monkeypatch) -> None:
    """The parts are tiny, so it is staged, swapped, deleted and freed in many steps. Each copy can be written again."""
    monkeypatch.setattr(log, "PART_BYTES", 200)
    monkeypatch.setattr(log, "SPARE_PAGES", 4)
    states, connect, overlaps, tables = [{}], sqlite3.connect, [], set()
    changes = [{f"{key}": bytes(20) for key in range(40)} | {"large": bytes(40_000)}, {"large": None}]
    changes += [{"n": bytes([number])} for number in range(8)] + [{"large": bytes(45_000)}, {"large": None}]

    async def work(table) -> None:
        for change in changes:
            states.append({key: value for key, value in (states[-1] | change).items() if value is not None})
            await table.update(change)
            del states[0]
            overlaps.append(table.data.taking)
        await asyncio.sleep(1)

    def kill(when: str) -> None:
        if when.startswith("before"):  # the files are as after the last step
            return
        shutil.rmtree(tmp_path / "copy", ignore_errors=True)
        shutil.copytree(tmp_path / "own", tmp_path / "copy")
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(sqlite3, "connect", connect)
            path = tmp_path / "copy" / "s.log.sqlite"
            assert table_in(path) in states
            with contextlib.closing(connect(path)) as sql:
                names = frozenset(name for (name,) in sql.execute("SELECT name FROM sqlite_master"))
            if names not in tables:
                tables.add(names)
                shutil.copytree(tmp_path / "copy", tmp_path / f"left {len(tables)}")

    with hooked(kill):
        with_table(tmp_path / "own", work, SlowTable)
    assert any(overlaps)
    assert {"staged", "retired"} <= set().union(*tables)
    for left in tmp_path.glob("left *"):
        expected = table_in(left / "s.log.sqlite") | {"more": b""}
        with_table(left, lambda table: table.update({"more": b""}))
        assert table_in(left / "s.log.sqlite") == expected


@pytest.mark.parametrize("is_old", [False, True], ids=["new file", "file of 0.1.0-2"])
def test_the_log_file_shrinks_with_the_state(is_old: bool, tmp_path) -> None:
    """With its write-ahead file, while the member runs."""
    if is_old:
        packed = DATA / "0.1.0-2" / "shop.log.sqlite.gz"
        (path := tmp_path / "s.log.sqlite").write_bytes(gzip.decompress(packed.read_bytes()))
        with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as sql:
            sql.execute("DELETE FROM records")

    async def work(table) -> list[int]:
        sizes = []
        for changes in ([{f"{n}": bytes(500_000)} for n in range(8)], [{f"{n}": None for n in range(8)}]):
            for change in changes + [{"other": bytes(100_000)}] * 45:
                await table.update(change)
            await asyncio.sleep(1)
            sizes.append(sum(each.stat().st_size for each in tmp_path.iterdir()))
        return sizes

    full, emptied = with_table(tmp_path, work)
    assert emptied < full / 2


class ListedTable(Table):
    def checkpoint(self):
        return list(super().checkpoint())


@pytest.mark.long
def test_the_deleted_values_of_a_map_leave_its_log(tmp_path) -> None:
    """But watches can read them for five minutes."""

    async def main(node) -> int:
        map = tools.Map(service := tools.Service(node, "s"), "m")
        tools.Recovery(service, tmp_path)
        async with service:
            for _ in range(24):
                await map.put("k", bytes(500_000))
            await map.delete("k")
            await asyncio.sleep(300)
            await anext(map.watch(after=0))
            await asyncio.sleep(400)
            return sum(each.stat().st_size for each in tmp_path.iterdir())

    assert simulate(main, nodes=1, seconds=800).results[1] < 3_000_000


@pytest.mark.parametrize(("new", "seconds"), [(Table, 70), (ListedTable, 130)])
def test_the_log_file_shrinks_after_deletions_alone(new, seconds: int, tmp_path) -> None:
    """They are too small to call for a checkpoint."""

    async def work(table) -> list[int]:
        sizes = []
        for changes in ([{f"{n}": bytes(900_000)} for n in range(8)], [{f"{n}": None for n in range(8)}]):
            for change in changes:
                await table.update(change)
            await asyncio.sleep(seconds)
            sizes.append(sum(each.stat().st_size for each in tmp_path.iterdir()))
        return sizes

    full, emptied = with_table(tmp_path, work, new, seconds=300)
    assert emptied < full / 10


@cluster_test(1, worlds=("real",), remember=True)
async def test_no_call_of_the_log_file_is_made_in_the_event_loop(live: Live) -> None:
    """From opening to closing, any of them may sync."""
    threads = {}
    for name in ("_open", "mark", "read", "append", "_stage", "_pages", "close"):

        def noted(*given, name=name, call=getattr(LogFile, name)):  # noqa: B008
            threads[name] = threading.current_thread()
            return call(*given)

        live.patch.setattr(LogFile, name, noted)
    (member,), _ = await logged_services(live, total_of)
    await member.tool.update(1)
    member.stop()
    await member.task
    assert len(threads) == 7
    assert threading.current_thread() not in threads.values()
