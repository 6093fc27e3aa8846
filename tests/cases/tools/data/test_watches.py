"""A watch shows only states that the map had, and one that keeps up is never compacted."""

import asyncio
from random import Random

import pytest

import vsync
from support import effort
from support.node_clusters import Live, cluster_test, until
from support.services import services, serving
from vsync import tools
from vsync.tools.data import hosted, map_backlogs
from vsync.tools.data.hosted import Signals
from vsync.tools.data.map_data import DeletePrefix, MapData, Put, Since, Transact

one_node = cluster_test(1, worlds=("virtual",), seconds=300)


def build(service: tools.Client) -> tools.Map:
    return tools.Map(service, "m", int, history=8)


def following(changes: tools.Watch, count: int) -> asyncio.Task:
    async def read() -> list[tools.Record]:
        return [await anext(changes) for _ in range(count)]

    return asyncio.create_task(read())


def marked(records: list[tools.Record]) -> str:
    """The keys, with a full stop after each transaction."""
    return " ".join(record.key + "." * record.ends_transaction for record in records)


@one_node
async def test_the_last_change_of_a_transaction_under_the_prefix_is_marked(live: Live) -> None:
    """Wherever a page ends, and whatever has made several changes at once. A joiner knows that too."""
    (old,), client = await services(live, lambda service: tools.Map(service, "m", int), 1)
    map = build(client)
    await map.transact({}, {"a1": 1, "b1": 1, "a2": 1, "b2": 1, "absent": None})
    await map.put("a3", 1)
    await map.delete_prefix("a")
    async with tools.Session(client.node) as session:
        await map.transact({}, {"a4": 1, "a5": 1}, ephemeral=session)
    joiner = serving(await client.node.spawn().__aenter__(), lambda service: tools.Map(service, "m", int))
    await until(lambda: joiner.is_open)
    old.stop()
    for reader, page_bytes in ((map, 1), (joiner.tool, 100), (map, 10_000)):
        live.patch.setattr(hosted, "PAGE_BYTES", page_bytes)
        assert marked(await following(reader.watch("a", after=0), 10)) == "a1 a2. a3. a1 a2 a3. a4 a5. a4 a5."
    changes = map.watch(after=0)
    assert marked(await following(changes, 3)) == "a1 b1 a2"
    assert marked(await following(map.watch(after=changes.revision), 2)) == "b2. a3."


@one_node
async def test_a_watch_that_keeps_up_is_not_compacted(live: Live) -> None:
    """Not by a burst, nor by large transactions in a row; at a member and a client; and however long it has waited."""
    (a,), client = await services(live, build, 1)
    keys = [f"{prefix}/{number}" for prefix in "ab" for number in range(20)]
    for map, start in ((a.tool, 0), (build(client), 82)):
        busy, quiet = following(map.watch(), 81), following(map.watch("quiet"), 1)
        await asyncio.sleep(95)
        await asyncio.gather(*(a.tool.put(key, 1) for key in keys), *(a.tool.delete_prefix(each) for each in "ab"))
        await a.tool.put("quiet", 1)
        assert [record.revision - start for record in await busy] == list(range(1, 82))
        assert await quiet == [("quiet", 1, start + 81)]
        await a.tool.delete("quiet")


@one_node
async def test_a_watch_after_a_scan_gets_a_burst_until_it_has_been_away_for_a_minute(live: Live) -> None:
    """Then the member forgets it. Anybody can still read the last transaction, which exceeds the history."""
    (a,), client = await services(live, build, 1)
    map = build(client)
    scan = await map.scan("a")
    for number in range(20):
        await map.put(f"a{number}", 1)
    await asyncio.sleep(25)
    assert await anext(map.watch("a19", after=scan.revision)) == ("a19", 1, 20)
    await map.delete_prefix("a")
    await map.put("a", 1)
    await asyncio.sleep(61)
    assert a.tool._hosted.data.history.backlogs.size == 0
    with pytest.raises(tools.Compacted):
        await anext(map.watch("a", after=scan.revision))
    assert len(await following(map.watch(after=20), 21)) == 21


@pytest.mark.parametrize("seed", effort.seeds(3, 10))
def test_a_reader_gets_all_changes_or_is_told_and_backlogs_are_bounded(seed: int, monkeypatch) -> None:
    """Random readers of nested prefixes, against a list of all changes. One without changes is never compacted."""
    monkeypatch.setattr(map_backlogs, "BACKLOG_BYTES_MAX", 3000)
    chance, data, changes = Random(seed), MapData(Signals(), 4, None), []
    cursors, served, compacted = dict.fromkeys(["", "a", "ab", "b"], 0), 0, 0
    data.read(Since("quiet", 0))
    data.history.backlogs.end_period(0, lambda prefix: False)  # its reader has yet to begin waiting
    for _ in range(300):
        for _ in range(chance.choice((1, 1, 5, 30))):
            keys = ["".join(chance.choices("ab", k=chance.randint(1, 3))) for _ in range(3)]
            before, revision = dict(data.rows), data.revision
            put, several = Put(keys[0], b"\1", None, "", 0, 0), Transact([], dict.fromkeys(keys, b"\1"), "", 0, 0)
            data.update(chance.choice([put, put, several, DeletePrefix(keys[0])]))
            written = sorted((row.revision, key) for key, row in data.rows.items() if row.revision > revision)
            changes += [key for _, key in written] + sorted(before.keys() - data.rows.keys())
        assert data.history.backlogs.size <= 3000
        if chance.random() < 0.1:
            data.history.backlogs.end_period(data.revision, lambda prefix: prefix == "quiet")
        cursor = cursors[prefix := chance.choice(list(cursors))]
        page = data.read(Since(prefix, cursor))
        if page.rows is None:
            compacted += 1
            data.read(Since(prefix, None))
        else:
            expected = [(n, key) for n, key in enumerate(changes, 1) if n > cursor and key.startswith(prefix)]
            assert [(row.revision, row.key) for row in page.rows] == expected
            served += data.revision - cursor > len(data.history.rows)
        cursors[prefix] = page.revision
    assert (served > 0, compacted > 0, data.read(Since("quiet", 0)).rows) == (True, True, [])


@one_node
async def test_an_edit_keeps_the_owner_and_the_lifetime_of_a_key(live: Live) -> None:
    """An edit asks for that, and expects a record, even one that the application has made."""
    (a,), client = await services(live, build, 1)
    operator, owned = a.tool, ("edited", "made", "in a transaction", "released", "by value", "put")
    async with tools.Session(client.node) as session:
        await build(client).transact({}, dict.fromkeys(owned, 1), ephemeral=session)
        await operator.transact({}, {"timed": 1, "timed too": 1}, ttl=2)
        records = {key: await operator.record(key) for key in await operator.scan()}
        assert (bool(records["put"].owner), records["put"].ttl, records["timed"].ttl) == (True, None, 2)
        for record in (records["edited"], records["timed"], tools.Record(*records["made"])):
            with pytest.raises(vsync.Refused, match="would make it permanent"):
                await operator.compare_and_set(record.key, record, 2)
            with pytest.raises(vsync.Refused, match="would make it permanent"):
                await build(client).transact({record.key: record}, {record.key: 2})
        assert await operator.compare_and_set("edited", records["edited"], 2, keep_lifetime=True)
        assert await operator.compare_and_set("timed", records["timed"], 2, keep_lifetime=True)
        assert await operator.compare_and_set("made", tools.Record(*records["made"]), 2, keep_lifetime=True)
        both = {key: records[key] for key in ("in a transaction", "timed too")}
        assert await operator.transact(both, dict.fromkeys([*both, "new"], 2), keep_lifetime=True)
        assert await operator.compare_and_set("released", records["released"], 2, ephemeral=False)
        with pytest.raises(vsync.Refused, match="needs the record of 'by value'"):
            await operator.compare_and_set("by value", 1, 2, keep_lifetime=True)
        with pytest.raises(vsync.Refused, match="contradicts"):
            await operator.transact({"put": records["put"]}, {"put": 2}, ttl=1, keep_lifetime=True)
        assert await operator.compare_and_set("by value", 1, 2)
        await operator.put("put", 2)
        assert (edited := await operator.record("edited")).owner == records["edited"].owner
    assert not await operator.compare_and_set("edited", edited, 3, keep_lifetime=True)
    assert list(await operator.scan()) == ["by value", "new", "put", "released", "timed", "timed too"]
    await asyncio.sleep(3)
    assert list(await operator.scan()) == ["by value", "new", "put", "released"]


@one_node
async def test_a_watch_that_is_polled_with_a_timeout_is_not_compacted_by_other_keys(live: Live) -> None:
    """Nor does it keep their changes in memory, in the backlog of an earlier scan."""
    (member,), _ = await services(live, build, 1)
    map = member.tool
    changes = map.watch("a/", after=(await map.scan()).revision)
    for _ in range(10):
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(anext(changes), 0.1)
        await map.transact({}, dict.fromkeys("bcdefghijk", 1))
        await asyncio.sleep(11)
    await map.put("a/1", 1)
    assert (await anext(changes)).key == "a/1"
    assert map._hosted.data.history.backlogs.size == 0


@cluster_test(3, worlds=("virtual",))
async def test_a_watch_that_rides_out_an_exclusion_does_not_fail_the_next_call(live: Live) -> None:
    """The node is partitioned right after the barrier of a read. The application has lost no multicast."""
    (member,), client = await services(live, build, 1)
    values = build(client)
    await member.tool.put("k", 1)
    changes = values.watch(after=0)
    await anext(changes)
    live.cut(3)
    reader = following(changes, 1)
    await member.tool.put("k", 2)
    await asyncio.sleep(5)
    live.cuts.clear()
    await reader
    assert await values.get("k") == 2


@pytest.mark.parametrize("is_member", [True, False])
@one_node
async def test_a_reader_that_needs_minutes_for_a_page_is_not_compacted(live: Live, is_member: bool) -> None:
    """The changes that come meanwhile leave the history, and only its backlog has them."""
    (member,), client = await services(live, build, 1)
    map = member.tool if is_member else build(client)
    await map.transact({}, dict.fromkeys("abcdefg", 1))
    changes = map.watch(after=0)
    await anext(changes)
    for value in range(20):
        await map.put("later", value)
    for _ in "bcdefg":
        await asyncio.sleep(20)
        await anext(changes)
    assert (await anext(changes))[:2] == ("later", 0)
