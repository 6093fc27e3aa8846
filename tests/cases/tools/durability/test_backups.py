"""Backups of a running cluster, and clusters that are restored from them or from old data directories."""

import asyncio
import itertools
import json
import os
import shutil
import time

import pytest

from support.node_clusters import VIRTUAL, Live, cluster_test, until
from support.services import serving
from vsync import Admin, Refused, tools
from vsync.errors import InputError
from vsync.node.durability.marks import Mark
from vsync.node.values.watermark_names import DOUBTED, STARTS, TOKENS, VIEW
from vsync.testing.virtual_network import Plug
from vsync.tools.durability import backup_source, backups
from vsync.tools.durability.backups import backup_through
from vsync.tools.logs import backup_format
from vsync.tools.logs.backup_format import Begin, Chunk, Complete, End, RecordWriter

BOTH = ("virtual", "virtual daemons")


class Numbers(list):
    def update(self, number: int) -> None:
        self.append(number)

    def checkpoint(self):
        return tools.Snapshot(str(number).encode() for number in self.copy())

    def restore(self, chunks) -> None:
        self[:] = map(int, chunks)


class Sum:
    """It has no checkpoints."""

    value = 0

    def update(self, number: int) -> None:
        self.value += number


async def members(live: Live, *numbers: int, protect=lambda service: None) -> list[tools.Service]:
    """Start these nodes, or all, each with a member of a logged service; wait until the members have met."""

    def add_tools(service):
        service.sum, service.locks = tools.Replicated(service, "sum", Sum), tools.Semaphores(service)
        service.recovery = tools.Recovery(service)
        protect(service)
        return tools.Replicated(service, "numbers", Numbers)

    services = [serving(node, add_tools) for node in await live.start(*numbers)]
    await until(lambda: all(len(each.members) == len(services) for each in services))
    await asyncio.sleep(0.5)
    return services


def move(live: Live) -> None:
    """Crash all nodes. The next ones have other addresses; the old directories are ``old1`` and so on."""
    live.crash(*live.nodes)
    for number in (1, 2, 3):
        (live.folder / str(number)).rename(live.folder / f"old{number}")
    live.addresses = [f"127.0.0.1:{8001 + k}" for k in range(3)]


async def token_of(service: tools.Service) -> int:
    async with service.locks.hold("x") as token:
        return int(token)


def is_sending(service: tools.Service) -> bool:
    return bool(service.recovery._backups._waiting)


def operator(live: Live, number: int, path, **options):
    return backup_through(live.addresses[number - 1], Plug(live.wires, "an operator"), path, **options)


@cluster_test(remember=True, worlds=BOTH, trace="")
async def test_a_restored_cluster_has_what_was_acknowledged_before_the_backup(live: Live) -> None:
    """Under load, by address and by node. It has other addresses, one restored node, and no smaller watermark."""
    live.patch.setattr(backup_source, "PIECE_BYTES", 100)
    a, b, _ = await members(live)
    acknowledged = []

    async def load():
        for number in itertools.count():
            await a.tool.update(number)
            await a.sum.update(number)
            acknowledged.append(number)

    loading = asyncio.create_task(load())
    await until(lambda: len(acknowledged) > 5)
    await token_of(b)
    path = live.folder / "backup"
    for take in (lambda: operator(live, 2, path), lambda: tools.backup(live.nodes[3], path)):
        before = len(acknowledged)
        contents = await take()
        assert 2 * before <= contents.services["s"] <= 2 * len(acknowledged) + 2
    token, watermarks = await token_of(b), live.supervisor(1).watermarks.values
    loading.cancel()
    move(live)
    await tools.restore(path, live.folder / "2")
    a, *_ = await members(live)
    numbers = a.tool.data
    assert numbers == list(range(len(numbers)))
    assert len(numbers) >= before
    assert a.sum.data.value in (sum(numbers), sum(numbers[:-1]))
    assert all(live.supervisor(1).watermarks.values[name] >= value for name, value in watermarks.items())
    assert await token_of(a) > token


@cluster_test(remember=True, worlds=VIRTUAL, trace="")
async def test_a_backup_survives_the_failure_of_the_member_that_it_copies(live: Live) -> None:
    """It begins again at another."""
    live.patch.setattr(backup_source, "PIECE_BYTES", 10)
    a, _, c = await members(live)
    await a.tool.update(7)
    backing_up = asyncio.create_task(operator(live, 3, live.folder / "backup"))
    await until(lambda: is_sending(c))
    c.stop()
    assert (await backing_up).services == {"s": 1}
    move(live)
    await tools.restore(live.folder / "backup", live.folder / "1")
    assert [each.tool.data for each in await members(live)] == [[7]] * 3


@cluster_test(remember=True, worlds=VIRTUAL, trace="")
async def test_a_backup_that_cannot_be_complete_leaves_the_earlier_one(live: Live) -> None:
    """A service is not running, the node loses its majority, or the file is something else."""
    services = await members(live)
    await operator(live, 1, path := live.folder / "backup")
    earlier = path.read_bytes()
    (live.folder / "notes").write_text("mine")
    with pytest.raises(InputError, match="is not a backup"):
        await operator(live, 1, live.folder / "notes")
    for service in services:
        service.stop()
    await asyncio.sleep(1)
    with pytest.raises(Refused, match="'s' cannot be copied: it has no member"):
        await operator(live, 1, path)
    with pytest.raises(Refused, match="no logged service 't'"):
        await operator(live, 1, path, without=["s", "t"])
    assert (await operator(live, 1, live.folder / "other", without=["s"])).services == {}
    live.cut(1)
    await asyncio.sleep(2)
    with pytest.raises(InputError, match="waits for more than half"):
        await operator(live, 1, path)
    assert path.read_bytes() == earlier
    assert not list(live.folder.glob(".*"))
    await until(lambda: not live.supervisor(1).clients()[1:])


@cluster_test(remember=True, worlds=VIRTUAL, trace="")
async def test_a_backup_whose_node_crashes_fails_and_leaves_no_file(live: Live) -> None:
    """The command does not wait for the node to come back."""
    live.patch.setattr(backup_source, "PIECE_BYTES", 10)
    a, *_ = await members(live)
    backing_up = asyncio.create_task(operator(live, 1, live.folder / "backup"))
    await until(lambda: is_sending(a))
    live.crash(1)
    with pytest.raises(InputError, match="no backup was made"):
        await backing_up
    assert not list(live.folder.glob("*backup*"))


@cluster_test(remember=True, worlds=VIRTUAL, trace="")
async def test_a_backup_does_not_bypass_access_control(live: Live) -> None:
    """It needs the credentials of a joiner, and has to pass the filters."""
    trusted = []

    def protect(service):
        service.credentials = "sesame"
        tools.check_joins(service, lambda who, credentials: credentials == "sesame")
        tools.check_senders(service, lambda request: trusted)

    await members(live, protect=protect)
    for credentials, reason in (("", "needs credentials"), ("barley", "needs credentials"), ("sesame", "not trusted")):
        with pytest.raises(Refused, match=reason):
            await operator(live, 1, live.folder / "backup", credentials=credentials)
    trusted.append(True)
    assert (await operator(live, 1, live.folder / "backup", credentials="sesame")).services == {"s": 0}


@cluster_test(remember=True, worlds=VIRTUAL, trace="")
async def test_a_cluster_is_restored_from_the_directories_that_are_left(live: Live) -> None:
    """The latest log is chosen. One that is known to be behind needs consent, and a running node is refused."""
    a, _, c = await members(live)
    await a.tool.update(1)
    c.stop()
    await asyncio.sleep(1)
    await a.tool.update(2)
    with pytest.raises(InputError, match="another process has it open"):
        await tools.restore(live.folder / "1", live.folder / "new")
    move(live)
    await asyncio.sleep(0.1)
    old = {number: live.folder / f"old{number}" for number in (1, 2, 3)}
    with pytest.raises(Refused, match="acknowledged updates may be missing"):
        await tools.restore(old[3], live.folder / "1")
    assert (await tools.restore([old[3], old[2]], live.folder / "1")).services == {"s": 2}
    assert (await tools.restore(old[1], live.folder / "3")).services == {"s": 2}
    assert [each.tool.data for each in await members(live)] == [[1, 2]] * 3
    live.crash(1, 2, 3)
    await asyncio.sleep(0.1)
    for number in (1, 2, 3):
        shutil.rmtree(live.folder / str(number))
    await tools.restore(old[3], live.folder / "1", accept_loss=True)
    assert [each.tool.data for each in await members(live)] == [[1]] * 3


@cluster_test(remember=True, worlds=VIRTUAL, trace="")
async def test_a_restored_cluster_rejects_the_nodes_of_the_old_one(live: Live) -> None:
    """They have its addresses, and later logs, watermarks and lists. An empty node meets one of them first."""
    a, *_ = await members(live)
    await a.tool.update(1)
    await operator(live, 1, live.folder / "backup")
    await Admin(live.addresses[0], keys=(), network=live.plug("an operator")).add("127.0.0.1:7009", voting=False)
    for _ in range(3):
        live.crash(1, 2, 3)
        await asyncio.sleep(0.1)
        await (await members(live))[0].tool.update(-1)
    addresses = live.addresses
    move(live)
    live.addresses = addresses
    await tools.restore(live.folder / "backup", live.folder / "1")

    async def meets_the_old_node() -> None:
        (old,) = await live.start(3, directory=live.folder / "old3")
        for number in (2, 1):
            await live.start(number)
            await asyncio.sleep(2)
        assert "this node belongs to the cluster from before a restore" in old.status()["waits_for"]
        live.crash(1, 2, 3)

    for expected in ([1, 2], [1, 2, 2]):
        await meets_the_old_node()
        services = await members(live)
        await services[0].tool.update(2)
        assert [each.tool.data for each in services] == [expected] * 3
        assert all(len(node.cluster) == 3 for node in live.nodes.values())
        live.crash(1, 2, 3)
        await asyncio.sleep(0.1)
    with pytest.raises(Refused, match="old3 is from before a restore"):
        await tools.restore([live.folder / "1", live.folder / "old3"], live.folder / "mixed")


@cluster_test(1, remember=True, worlds=VIRTUAL, trace="")
async def test_a_backup_loses_no_service_in_silence(live: Live) -> None:
    """It names the groups that it leaves out, and replaces no file that has more. A retired service is forgotten."""
    await members(live)
    path = live.folder / "backup"
    async with live.nodes[1].join("plain"), tools.Session(live.nodes[1]):
        await tools.Item(tools.Client(live.nodes[1], "s"), "numbers").update(1)
        assert (await operator(live, 1, path)).unlogged == ["plain"]  # the group of a session is none of the user's
    earlier = path.read_bytes()
    await (await live.nodes[1]._running()).raise_watermark(DOUBTED + VIEW + "s", 1)  # a doubt about its view, long past
    await operator(live, 1, live.folder / "retired", without=["s"])
    live.crash(1)
    restored = await tools.restore(live.folder / "retired", live.folder / "new")
    assert not [name for name in restored.watermarks if VIEW + "s" in name], "it would wait for its log"
    await (await live.start(1, directory=live.folder / "new"))[0].ready()
    with pytest.raises(Refused, match="was not replaced, because it has the service 's'"):
        await operator(live, 1, path)
    assert path.read_bytes() == earlier


@cluster_test(1, remember=True, worlds=VIRTUAL, trace="")
async def test_a_backup_has_a_service_that_starts_for_the_first_time_meanwhile(live: Live) -> None:
    """With only its watermark, the restored cluster would wait for its log for ever."""

    async def start_t() -> None:
        total = tools.Replicated(service := tools.Service(live.nodes[1], "t"), "sum", Sum)
        tools.Recovery(service)
        async with service:
            await total.update(1)
            started.set()
            await service.serve()

    async def copy_after_a_start(*arguments) -> int:
        if not tasks:
            tasks.append(asyncio.create_task(start_t()))
        await started.wait()
        return await copy(*arguments)

    await members(live)
    copy, started, tasks = backups._copy_service, asyncio.Event(), []
    live.patch.setattr(backups, "_copy_service", copy_after_a_start)
    contents = await tools.backup(live.nodes[1], live.folder / "backup")
    tasks.pop().cancel()
    await asyncio.sleep(1)
    live.crash(1)
    await tools.restore(live.folder / "backup", live.folder / "new")
    await live.start(1, directory=live.folder / "new")
    started.clear()
    tasks.append(asyncio.create_task(start_t()))
    await asyncio.wait_for(started.wait(), 10)
    assert contents.services == {"s": 0, "t": 1}
    tasks.pop().cancel()


def written(path, clock=0, watermarks=None):
    with path.open("wb") as file:
        file.write(backup_format.HEADER)
        for name in "st":
            records = RecordWriter(file)
            for record in (Begin(name, Mark(1, 2, 3)), Chunk("x", b"checkpoint"), Chunk("x", b"1"), Complete()):
                records.write(record)
        RecordWriter(file).write(End(["s", "t"], watermarks or {}, clock))
    return path


def test_a_backup_names_its_format_and_a_later_version_is_refused(tmp_path) -> None:
    """So is a file of another kind, and a directory that is not empty."""
    header, _, rest = written(path := tmp_path / "backup").read_bytes().partition(b"\n")
    assert json.loads(header) == {"format": "vsync backup", "version": 1}
    with pytest.raises(InputError, match="not an empty directory"):
        asyncio.run(tools.restore(path, tmp_path))
    for first, message in ((header.replace(b"1", b"2"), "upgrade vsync"), (b"\xff", "is not a backup")):
        path.write_bytes(first + b"\n" + rest)
        with pytest.raises(InputError, match=message):
            asyncio.run(tools.restore(path, tmp_path / "new"))
    for source, message in ((tmp_path / "none", "cannot read"), (tmp_path, "not a data directory")):
        with pytest.raises(InputError, match=message):
            asyncio.run(tools.restore(source, tmp_path / "new"))
    assert os.listdir(tmp_path) == ["backup"]


def test_each_truncation_and_each_changed_byte_is_noticed(tmp_path) -> None:
    """The reader accepts only the intact file."""
    data = written(path := tmp_path / "backup").read_bytes()
    assert [name for name, _ in backup_format.BackupReader(path).services()] == ["s", "t"]
    for place in range(len(data)):
        for damaged in (data[:place], data[:place] + bytes([data[place] ^ 0x41]) + data[place + 1 :]):
            path.write_bytes(damaged)
            with pytest.raises(InputError, match=r"is damaged|is not a backup"):
                list(backup_format.BackupReader(path).services())


@pytest.mark.parametrize("age", [3600, -3600])
def test_restored_watermarks_do_not_go_back(tmp_path, age) -> None:
    """Tokens skip those that may have been issued since, also if the clock is behind. A log reaches its watermark."""
    then = time.time_ns() // 1000 - age * 1_000_000
    old = {TOKENS: then + 10**12, VIEW + "s": 1 << 32 | 9, STARTS + "s": 4}
    new = asyncio.run(tools.restore(written(tmp_path / "backup", then, old), tmp_path / "a")).watermarks
    assert new[TOKENS] >= old[TOKENS] + 3600 * 1_000_000
    assert (new[VIEW + "s"], new[STARTS + "s"], new[VIEW + "t"]) == (5 << 32 | 2, 5, 1 << 32 | 2)
    assert asyncio.run(tools.restore(tmp_path / "a", tmp_path / "b", min_token=1 << 60)).watermarks[TOKENS] == 1 << 60
