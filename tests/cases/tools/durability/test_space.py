"""Data cannot outgrow its disks: the alarm, its reserve, and starts without room for a second copy of the log.

Spec: SpaceAlarm, MCRecoveryDrop.
"""

import asyncio
import contextlib
import gzip
import itertools
import shutil
import sqlite3
from types import SimpleNamespace

import pytest

from support.effort import sample
from support.node_clusters import until
from support.paths import DATA
from vsync import tools
from vsync.cli.cluster.status import _rows
from vsync.node.host.metrics import HISTOGRAMS, Histogram, open_metrics
from vsync.node.storage.disk_space import disk_space
from vsync.node.storage.headroom import reserve_of
from vsync.testing import simulate
from vsync.tools.data.hosted import Signals
from vsync.tools.data.map_data import MapData, Put
from vsync.tools.durability.log_reuse import Tail
from vsync.tools.durability.retained import load_item
from vsync.tools.logs.log import CHANGES, CHUNKS, Batch, LogFile, Mark
from vsync.tools.members.replica import Replica

MIB = 1 << 20
VALUE = bytes(32_000)
NODES = (1, 2, 3)


def run(scenario, build=lambda service: None, *, size: int = 4 * MIB, names=("kv",), **named) -> None:
    """Run a scenario on three nodes with small disks. It gets the members by node, or by service and node."""
    members = {}

    async def serve(node, name: str) -> None:
        service = tools.Service(node, name)
        service.table, service.tool = tools.Map(service, "table", bytes, history=1), build(service)
        tools.Recovery(service)
        key = node.number if len(names) == 1 else (name, node.number)
        try:
            async with service:
                members[key] = service
                await service.serve()
        finally:
            members.pop(key, None)

    async def main(node) -> None:
        await asyncio.gather(*(serve(node, name) for name in names))

    async def faults(cluster) -> None:
        async def start(*numbers: int) -> None:
            cluster.start(*numbers)
            await until(lambda: members.keys() >= set(numbers))

        async def crash(*numbers: int) -> None:
            cluster.crash(*numbers)
            await asyncio.sleep(0.5)

        for number in NODES:
            cluster.limit_disk(number, size)
        await until(lambda: len(members) == 3 * len(names))
        await scenario(SimpleNamespace(cluster=cluster, members=members, start=start, crash=crash))
        cluster.crash(*NODES)

    simulate(main, faults=faults, directories=True, seconds=120, **named)


async def fill(table, prefix: str = "") -> int:
    """Put values until the refusals last, and return how many there are."""
    for count in itertools.count():
        for seconds in (0, 3):
            await asyncio.sleep(seconds)
            with contextlib.suppress(tools.NoSpace):
                await table.put(f"{prefix}{count}", VALUE)
                break
        else:
            return count


async def resumed(table) -> None:
    """Wait until a put is taken again."""
    async with asyncio.timeout(8):
        while True:
            with contextlib.suppress(tools.NoSpace):
                await table.put("resumed", b"")
                return
            await asyncio.sleep(0.5)


def contents(world) -> list[dict]:
    return [dict(each.table._hosted.data.rows) for each in world.members.values()]


# -- The alarm ----------------------------------------------------------------------------------


def test_the_smallest_disk_stops_growth_everywhere_and_writes_resume_after_deletions(caplog, tmp_path) -> None:
    """Reads, backups, joins and restarts work meanwhile. The operator is warned first, and is told where and why."""

    async def scenario(world) -> None:
        world.cluster.limit_disk(1, 64 * MIB)
        world.cluster.limit_disk(2, 64 * MIB)
        count, small = await fill(world.members[1].table), world.members[3].node.address
        assert MIB < count * len(VALUE) < 2 * MIB
        warnings = [each for each in caplog.records if "the disk" in getattr(each, "event", "")]
        assert "filling up" in warnings[0].event
        assert float(warnings[0].fields["room_for"].split()[0]) >= 0.3
        assert "only deletions" in warnings[1].event

        status = await world.cluster.run_at(3, _status(world.members[3].node))
        assert status["ready"]
        assert status["space_alarms"] == {"kv": [small]}
        rows = dict(_rows(status))
        assert small in rows["no space"]
        assert "of 4.0 MiB are free" in rows["disk"]
        metrics = open_metrics(status, dict.fromkeys(HISTOGRAMS, Histogram()))
        assert "\nvsync_space_alarms 1.0\n" in metrics
        assert status["disk"]["headroom"] < MIB / 8
        backup = await world.cluster.run_at(3, tools.backup(world.members[3].node, tmp_path / "backup"))
        assert (list(backup.services), backup.unlogged) == (["kv"], [])

        # The new checkpoint of a restart would otherwise make just enough room to end the alarm.
        world.cluster.limit_disk(3, 4 * MIB - MIB // 4)
        for numbers in ((2,), NODES):
            await world.crash(*numbers)
            await world.start(*numbers)
            for member in world.members.values():
                with pytest.raises(tools.NoSpace, match=f"nearly full at {small}.*Delete data"):
                    await member.table.put("more", b"")
            assert len(await world.members[2].table.scan()) == count

        await world.members[2].table.delete_prefix("1")
        await resumed(world.members[1].table)
        first, *others = contents(world)
        assert others == [first, first]
        await asyncio.sleep(0.5)
        assert not world.members[1].node.status()["space_alarms"]

    run(scenario)


async def _status(node) -> dict:
    return node.status()


class Tags(set):
    def update(self, change: tuple[bool, str]) -> None:
        (self.add if change[0] else self.discard)(change[1])

    def adds_nothing(self, change: tuple[bool, str]) -> bool:
        return not change[0]


@pytest.mark.long
def test_each_tool_refuses_what_adds_data_and_takes_what_removes_it() -> None:
    """Jobs are worked off, and keys end with their lifetimes and sessions. More room ends the alarm, too."""

    def build(service) -> SimpleNamespace:
        return SimpleNamespace(
            jobs=tools.Queue(service, "jobs"),
            board=tools.Board(service, "board"),
            store=tools.Store(service, "store"),
            counter=tools.Counter(service, "counter"),
            scheduler=tools.Scheduler(tools.Clock(service), "scheduler", lambda argument: None),
            tags=tools.Replicated(service, "tags", Tags, updates="cbcast"),
        )

    async def store(store, value) -> None:
        async with store.transaction() as transaction:
            await transaction.put("key", value)

    async def scenario(world) -> None:
        table, own = world.members[1].table, world.members[1].tool
        of_client = tools.Store(tools.Client(world.members[1].node.spawn(), "kv"), "store")
        await of_client.service.node.__aenter__()
        additions = [
            lambda: table.transact({}, {"kept": b"", "absent": None}),
            lambda: own.jobs.put("job"),
            lambda: own.board.post("topic", 1),
            lambda: store(own.store, 1),
            lambda: store(of_client, 1),
            lambda: own.counter.add(),
            lambda: own.scheduler.set("action", 1e12),
            lambda: own.tags.update((True, "tag")),
        ]
        for add in additions:
            await add()
        await table.put("expires", b"", ttl=4)
        await world.members[3].table.put("owned", b"", ephemeral=True)
        for number in NODES:
            world.cluster.fill_disk(number, free=MIB * 3 // 4)
        await until(lambda: world.members[1].node.status()["space_alarms"])
        for add in additions:
            with pytest.raises(tools.NoSpace):
                await add()

        async with own.jobs.take() as job:
            assert job.body == "job"
        await own.board.post("topic", None)
        await store(own.store, None)
        await store(of_client, None)
        await own.tags.update((False, "tag"))
        assert await own.scheduler.cancel("action")
        assert await table.transact({}, {"kept": None})
        await world.crash(3)
        await asyncio.sleep(15)
        assert not await table.scan()
        assert not any(await own.jobs.counts())
        assert world.members[1].node.status()["space_alarms"]
        world.cluster.repair_disk(1)
        world.cluster.repair_disk(2)
        await resumed(table)

    run(scenario, build)


@pytest.mark.long
def test_overwrites_raise_no_alarm_on_a_disk_that_has_room_for_the_data() -> None:
    """The log alone would fill the disk, before its usual size for a checkpoint and after it."""

    async def scenario(world) -> None:
        for number in range(100):
            await world.members[1].table.put(str(number % 24), VALUE)
            await asyncio.sleep(0.02)

    run(scenario)


@pytest.mark.long
def test_a_small_service_leaves_a_large_one_on_its_disk_the_room_to_compact() -> None:
    async def scenario(world) -> None:
        large, small = (world.members[name, 1].table for name in ("large", "small"))
        for number in range(30):
            await large.put(str(number), VALUE)
            await asyncio.sleep(0.05)
        await fill(small)
        directory = world.cluster.directory(1)
        size, free = await world.cluster.run_at(1, _space(directory))
        assert free > reserve_of(size) + sum(each.stat().st_size for each in directory.glob("*.log.sqlite"))
        await large.delete_prefix("1")
        await resumed(small)

    run(scenario, names=("large", "small"))


async def _space(path):
    return disk_space(path)


def test_a_member_whose_disk_something_else_has_filled_leaves_unless_it_is_needed() -> None:
    """Its writes still succeed, but its alarm would stop a healthy majority."""

    async def scenario(world) -> None:
        world.cluster.fill_disk(2, free=MIB // 2)
        await until(lambda: 2 not in world.members)
        view = world.members[1].group.view.number
        await asyncio.sleep(8)
        await world.members[1].table.put("key", b"")
        assert world.members[1].group.view.number <= view + 1
        assert "full_disk" in str(world.members[1].node.status()["sick_members"])

        await world.crash(3)
        await until(lambda: 2 in world.members)
        with pytest.raises(tools.NoSpace):
            await world.members[1].table.put("key", b"")
        assert await world.members[1].table.delete("key")

    run(scenario)


def test_a_member_whose_disk_something_else_has_filled_leaves_although_the_others_warn(caplog) -> None:
    async def scenario(world) -> None:
        for number in range(30):
            await world.members[1].table.put(str(number), VALUE)
            await asyncio.sleep(0.05)
        await asyncio.sleep(2)
        assert caplog.text.count("the disk is filling up") == 3
        world.cluster.fill_disk(2, free=MIB // 8)
        await until(lambda: 2 not in world.members)
        await world.members[1].table.put("key", b"")

    run(scenario)


def test_nobody_leaves_when_the_data_fills_disks_of_nearly_the_same_size(caplog) -> None:
    """Something else has most of each disk, as is usual on a shared one."""

    async def scenario(world) -> None:
        for number in NODES:
            world.cluster.fill_disk(number, free=(14 + number) * MIB // 4)
        await fill(world.members[1].table)
        assert world.members[1].node.status()["space_alarms"]
        assert "the member leaves" not in caplog.text

    run(scenario, size=10 * MIB)


@pytest.mark.long
def test_the_write_ahead_log_does_not_fill_a_disk_that_has_shrunk_since_the_log_was_opened(caplog) -> None:
    """What waits in that log takes its room twice when it is merged."""

    async def scenario(world) -> None:
        for number in NODES:
            world.cluster.limit_disk(number, 12 * MIB)
        await asyncio.sleep(6)
        for attempt in range(3):
            with contextlib.suppress(tools.NoSpace):
                for number in range(200):
                    await world.members[2].table.put(f"{attempt} {number}", bytes(100_000))
            await asyncio.sleep(3)
        assert world.members[1].node.status()["space_alarms"]
        assert "the member leaves" not in caplog.text

    run(scenario, size=1024 * MIB)


# -- Starts without a second copy ---------------------------------------------------------------


async def put_values(world) -> set[str]:
    for number in range(40):
        await world.members[1].table.put(str(number), VALUE)
    return set(map(str, range(40)))


def shrink_disk(world, number: int) -> None:
    """Leave the disk of a stopped node no room for a second copy of its log, as an older release could."""
    path = world.cluster.directory(number) / "kv.log.sqlite"
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as sql:
        sql.executescript("VACUUM")
    for each in path.parent.glob("memory.sqlite"):
        with contextlib.closing(sqlite3.connect(each)) as sql:
            sql.executescript("PRAGMA wal_checkpoint(TRUNCATE)")
    world.cluster.limit_disk(number, path.stat().st_size * 7 // 4)


async def keys_in_log(directory) -> set[str]:
    """What a restart from the log in this directory would give."""
    with contextlib.closing(LogFile(directory / "kv.log.sqlite")) as file:
        batch = file.read()
    replica = Replica(None, "map table", lambda: MapData(Signals(), 1, None))
    await load_item(replica, batch.checkpoint["map table"], [change for _, change in batch.changes])
    return set(replica.data.rows)


@pytest.mark.parametrize("is_longer", sample([False, True], True), ids=["the joiner's log is shorter", "longer"])
def test_a_joiner_without_room_continues_a_log_that_is_needed(is_longer: bool, caplog) -> None:
    """The third member is gone, so neither log may be dropped. Afterwards each alone has the state of the group."""

    async def scenario(world) -> None:
        keys, late = await put_values(world), {"x", "y", "z"}
        world.cluster.hang_disk(2)
        world.cluster.hang_disk(3)
        for key in sorted(late):
            await world.members[1].table._hosted.item.send(Put(key, b"\xc4\0", None, "", 0, 0))
        await asyncio.sleep(0.1)
        await world.crash(*NODES)
        for number in NODES:
            shrink_disk(world, number)
        assert [await keys_in_log(world.cluster.directory(number)) for number in (1, 2)] == [keys | late, keys]

        if is_longer:  # 2 restarts the group in the presence of 3, which fails before it has written
            world.cluster.slow_disk(3, 0.2)
            world.cluster.start(3)
            await world.start(2)
            world.cluster.crash(3, only="application")
            await world.start(1)
        else:
            await world.start(1, 2)
            keys |= late
        assert await world.members[2].table.delete("0")
        await world.crash(*NODES)
        assert [await keys_in_log(world.cluster.directory(number)) for number in (1, 2)] == [keys - {"0"}] * 2
        assert "deleted first" not in caplog.text
        assert ("no room for it" in caplog.text) == is_longer

    run(scenario, size=64 * MIB, daemons=True)


@pytest.mark.long
def test_a_joiner_without_room_drops_its_log_only_after_the_others_have_covered_a_view(caplog, tmp_path) -> None:
    """Its log cannot be continued, because the updates of an item have no order. So at first it stays out."""

    async def scenario(world) -> None:
        keys = await put_values(world)
        await world.crash(*NODES)
        shrink_disk(world, 2)
        world.cluster.start(1, 2)
        await until(lambda: "no room for a checkpoint of 'kv'" in caplog.text)
        await asyncio.sleep(3)
        assert world.members[1].group.view.number < 10  # it pauses between its attempts
        world.cluster.pause(2)
        copy = shutil.copytree(world.cluster.directory(2), tmp_path / "copy")
        world.cluster.resume(2)
        assert await keys_in_log(copy) == keys

        await world.start(3)
        await until(lambda: 2 in world.members)
        assert "deleted first" in caplog.text
        await world.members[2].table.delete_prefix("")
        await resumed(world.members[2].table)
        await world.crash(*NODES)
        assert await keys_in_log(world.cluster.directory(2)) == {"resumed"}

    run(scenario, lambda service: tools.Replicated(service, "tags", Tags, updates="cbcast"), size=64 * MIB)


def test_a_log_is_cut_and_extended_in_one_write(tmp_path) -> None:
    """Within a record, too. Its tail ends at the last record of chunks, and counts back from the mark."""
    changes = [("a", b"1"), ("a", b"2"), ("b", b"3"), ("b", b"4"), ("a", b"5")]
    with contextlib.closing(LogFile(tmp_path / "log")) as file:
        file.replace(Batch(Mark(1, 1, 15), {"a": [b"A"], "b": [b"B"]}, changes))
        assert file.tail(0, 0) == Tail(Mark(1, 1, 15), 10, changes)
        assert file.tail(13, 1) == Tail(Mark(1, 1, 15), 12, changes[2:])
        file._extend(2, [(CHUNKS, "c", [b"C"]), (CHANGES, "c", [b"6"])], Mark(2, 1, 14))
        assert file.tail(0, 0) == Tail(Mark(2, 1, 14), 13, [("c", b"6")])
    with contextlib.closing(LogFile(tmp_path / "log")) as file:
        items = {"a": [b"A"], "b": [b"B"], "c": [b"C"]}
        assert file.read() == Batch(Mark(2, 1, 14), items, [*changes[:3], ("c", b"6")])


@pytest.mark.parametrize("release", ["0.1.0-2", "0.3.0"], ids=["v0_1_0_2", "v0_3_0"])
def test_the_log_of_an_older_release_is_continued_whole(release: str, tmp_path) -> None:
    """In the first version of the format, each record has one change."""
    packed = DATA / release / "shop.log.sqlite.gz"
    (path := tmp_path / "log").write_bytes(gzip.decompress(packed.read_bytes()))
    with contextlib.closing(LogFile(path)) as file:
        before = file.read()
        assert file.tail(0, 0).changes == before.changes != []
        item, change = before.changes[-1]
        file._extend(1, [(CHANGES, item, [change, change])], before.mark)
    with contextlib.closing(LogFile(path)) as file:
        assert file.read() == Batch(before.mark, before.checkpoint, [*before.changes, (item, change)])


@pytest.mark.long
def test_a_member_whose_checkpoint_does_not_fit_starts_over_and_ends_its_alarm() -> None:
    """It has joined with a large log. After deletions the data would fit, but not beside that log."""

    async def scenario(world) -> None:
        world.cluster.limit_disk(1, 64 * MIB)
        world.cluster.limit_disk(2, 64 * MIB)
        await world.crash(3)
        table = world.members[1].table
        for number in range(85):
            await table.put(f"{number:02}", VALUE)
        await world.start(3)
        with pytest.raises(tools.NoSpace):
            await table.put("more", VALUE)
        for number in range(20, 85):
            await table.delete(f"{number:02}")
        await resumed(table)
        await until(lambda: 3 in world.members, seconds=30)
        await resumed(table)

    run(scenario)
