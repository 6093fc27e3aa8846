"""Both ends of a backup, with one member whose group the test plays. ``test_backups`` has whole clusters."""

import asyncio
import contextlib
import os
import stat
import sys
from types import SimpleNamespace

import pytest

from support.scripted_member import A, B, C, Request, failing, replies, scripted
from vsync import Excluded, Refused, StorageError, tools
from vsync.errors import InputError
from vsync.node.values.events import NO_SPACE_FOR
from vsync.node.values.watermark_names import DOUBTED, TOKENS, VIEW
from vsync.tools.durability import backup_source, backups, health
from vsync.tools.durability.backup_source import BEGIN, FETCH, Order
from vsync.tools.logs.backup_format import HEADER, BackupReader
from vsync.tools.members.protection import ADMIT
from vsync.tools.rpc.envelopes import ENTRIES
from vsync.tools.rpc.replies import Unanswered


@pytest.fixture(autouse=True)
def _with_small_pieces_and_no_rule_for_slow_disks(monkeypatch):
    monkeypatch.setattr(backup_source, "PIECE_BYTES", 50)
    monkeypatch.setattr(health, "TICK_SECONDS", 10_000)
    monkeypatch.setattr(os, "fsync", lambda descriptor: None)


class Operator(contextlib.AbstractAsyncContextManager):
    """The process that makes a backup at node 1. The member answers for each of the ``members`` and each service."""

    number, address = 1, "a"

    def __init__(self, world, monkeypatch) -> None:
        self.world, self.path = world, world.path.with_name("backup")
        self.members, self.groups, self.has_majority = [B, A], ["s"], True
        world.answers[ADMIT] = lambda credentials: "of the group"
        self.watches = world.member.caller.watches
        world.member.process.confirm = lambda: world.call("confirm")
        self._sending_process = world.node._sending_process
        monkeypatch.setattr(backups, "Caller", SimpleNamespace(of=lambda process: self))

    async def __aexit__(self, *error) -> None:
        pass

    def spawn(self):
        return self

    def status(self) -> dict:
        known = {"watermarks": self.world.watermarks, "groups": self.groups}
        return known | {"has_majority": self.has_majority, "waits_for": "a majority"}

    async def lookup(self, name: str) -> list:
        return self.members

    async def ask(self, watch, entry: str, body, kind, wants, returns, among=(A,)):
        if (answer := await self.world.call(entry, body)) is None:
            answer = self.world.entries[entry](Request(Order(A, body.credentials, body.offset), C))
        return replies({among[0]: await answer if asyncio.iscoroutine(answer) else answer})

    async def back_up(self, **options):
        return await tools.backup(self, self.path, **options)

    def content(self) -> dict:
        return {name: batch.checkpoint for name, batch in BackupReader(self.path).services()}


async def operator_of(world, monkeypatch) -> Operator:
    await world.start()
    world.items["z"] = type(world.items["x"])(world, "z", is_snapshot=True)
    return Operator(world, monkeypatch)


WHOLE = {"x": [b"head", b"1", b"2"], "y": [b"head"], "z": [b"head"]}


# -- The process that collects it ---------------------------------------------------------------


@pytest.mark.guarantee("DurableInv")
@pytest.mark.parametrize("trouble", ["none", "failure", "short"])
@scripted
async def test_a_backup_has_all_of_each_service_even_if_a_first_attempt_breaks_off(world, monkeypatch, trouble):
    def fetch(order):
        if order.offset and order.member == A and trouble != "none":
            return b"" if trouble == "short" else failing(Unanswered("gone"))()

    operator = await operator_of(world, monkeypatch)
    world.watermarks[VIEW + "t"] = 1
    world.answers[FETCH] = fetch
    await operator.back_up()
    assert [each.checkpoint for _, each in _services(operator.path)] == [WHOLE, WHOLE]


def _services(path) -> list:
    """The member calls each of them "s", so the list of names at the end is left out."""
    found = []
    with contextlib.suppress(StorageError):
        for each in BackupReader(path).services():
            found.append(each)
    return found


@scripted
async def test_a_service_that_starts_during_a_backup_is_copied_too(world, monkeypatch):
    operator = await operator_of(world, monkeypatch)
    world.answers[BEGIN] = lambda order: world.watermarks.update({VIEW + "t": 1, VIEW + "u": 1})
    assert (await operator.back_up()).services.keys() == {"s", "t", "u"}


@scripted
async def test_a_backup_asks_its_own_node_first_and_is_synced_when_complete(world, monkeypatch):
    """It reads the watermarks under a lease, before and after. A group may have one that the status lacks so far."""
    operator, synced = await operator_of(world, monkeypatch), []
    monkeypatch.setattr(os, "fsync", lambda descriptor: synced.append(os.fstat(descriptor).st_size))
    world.watermarks |= {"own": 5, VIEW + "t": 1, VIEW + "u": 1}
    status = operator.status
    operator.status = lambda: status() | {"watermarks": ["own", VIEW + "t", VIEW + "u"]}
    operator.groups = ["plain", "s", NO_SPACE_FOR + "s", "unlogged"]
    contents = await operator.back_up(without=["t", "u"])
    assert (contents.services, contents.unlogged, operator.content()) == ({"s": 2}, ["plain", "unlogged"], {"s": WHOLE})
    assert (contents.watermarks.keys(), TOKENS in contents.watermarks) == ({"own", VIEW + "s"}, False)
    assert (world.calls[BEGIN], world.calls[ADMIT], len(world.calls["confirm"])) == ([(Order(A),)], [], 2)
    assert synced == [operator.path.stat().st_size]


@scripted
async def test_a_backup_gives_up_after_five_attempts_and_says_why(world, monkeypatch):
    operator = await operator_of(world, monkeypatch)
    world.answers[BEGIN] = failing(Unanswered("busy"), 5)
    began = asyncio.get_running_loop().time()
    with pytest.raises(Refused, match="cannot be copied: busy"):
        await operator.back_up()
    assert asyncio.get_running_loop().time() - began > 0.5
    operator.members = []
    with pytest.raises(Refused, match="it has no member"):
        await operator.back_up()
    with pytest.raises(Refused, match="no logged service 'other'"):
        await operator.back_up(without="other")
    world.answers["confirm"] = failing(Excluded("gone"))
    with pytest.raises(InputError, match="its process has failed"):
        await operator.back_up()


@scripted
async def test_each_service_that_is_to_be_left_out_must_exist(world, monkeypatch):
    operator = await operator_of(world, monkeypatch)
    for known, unknown in ("tu", "ut"):
        world.watermarks |= {VIEW + known: 1, VIEW + unknown: 0}
        with pytest.raises(Refused, match=f"no logged service '{unknown}'"):
            await operator.back_up(without=["t", "u"])


@scripted
async def test_a_service_that_is_left_out_leaves_no_view_for_which_a_restored_cluster_would_wait(world, monkeypatch):
    operator = await operator_of(world, monkeypatch)
    world.watermarks |= {VIEW + "t": 1, DOUBTED + VIEW + "t": 1}
    contents = await operator.back_up(without=["t"])
    assert not [name for name in contents.watermarks if name.endswith(VIEW + "t")]


@scripted
async def test_a_backup_fails_after_ten_seconds_without_a_majority(world, monkeypatch):
    operator = await operator_of(world, monkeypatch)
    world.hold("confirm")
    task = asyncio.create_task(operator.back_up())
    for operator.has_majority, seconds in ((False, 5.5), (True, 11), (False, 9)):
        await world.settle(seconds)
    assert not task.done()
    await world.settle(1)
    assert task.done()
    assert "waits for a majority" in str(task.exception())


@pytest.mark.skipif(sys.platform != "linux", reason="makes the file of a socket")
@scripted
async def test_only_an_empty_file_or_a_backup_of_the_same_services_is_replaced(world, monkeypatch):
    operator = await operator_of(world, monkeypatch)
    operator.path.write_text("notes")
    with pytest.raises(StorageError, match="is not a backup"):
        await operator.back_up()
    with pytest.raises(StorageError, match="is a directory"):
        await tools.backup(operator, world.path.parent)
    os.mknod(special := world.path.with_name("socket"), stat.S_IFSOCK)
    with pytest.raises(StorageError, match="is not a backup"):
        await tools.backup(operator, special)
    operator.path.write_text("")
    for _ in range(2):
        await operator.back_up()
    world.watermarks.clear()
    with pytest.raises(Refused, match="has the service 's'"):
        await operator.back_up()
    with pytest.raises(Refused, match="has the service 't'"):
        backups._check_none_lost(operator.path, ["s", "t"], {"s"})
    earlier = operator.path.read_bytes()
    with open(operator.path, "ab") as file:  # a stream is neither read nor replaced
        await tools.backup(operator, f"/dev/fd/{file.fileno()}")
    assert operator.path.read_bytes().startswith(earlier + HEADER)


@scripted
async def test_a_node_that_cannot_make_a_backup_says_so(world, monkeypatch):
    world.answers["status"] = lambda: {"sites": {}, "waits_for": "b"}
    monkeypatch.setattr(backups, "status_of", lambda address, network: world.call("status"))
    with pytest.raises(InputError, match="waits for b"):
        await tools.backup("127.0.0.1:7001", world.path, keys=())


@scripted
async def test_a_backup_needs_the_credentials_of_the_group_and_passes_its_filters(world, monkeypatch):
    operator = await operator_of(world, monkeypatch)
    world.service.credentials = "of the group"
    with pytest.raises(Refused, match="needs credentials"):
        await operator.back_up()
    await operator.back_up(credentials="of a joiner")
    world.member.entries.filters.append(lambda request: setattr(request, "is_answered", True) or True)
    with pytest.raises(Refused, match="a filter"):
        await operator.back_up(credentials="of a joiner")


# -- The member ---------------------------------------------------------------------------------


def begin(world, sender=C):
    return asyncio.create_task(world.entries[BEGIN](Request(Order(A), sender)))


def is_kept(world, sender=C) -> bool:
    with contextlib.suppress(Refused):
        return bool(world.entries[FETCH](Request(Order(A), sender)))
    return False


@pytest.mark.guarantee("NothingUndoneInv")
@pytest.mark.parametrize("step", ["caught up", "doubts", ENTRIES])
@scripted
async def test_a_checkpoint_is_handed_out_only_if_it_is_current_and_all_members_have_its_updates(world, step):
    await world.start()
    world.hold(step)
    task = begin(world)
    await world.settle()
    assert not task.done()
    task.cancel()


@scripted
async def test_only_the_member_that_is_asked_answers_and_only_while_it_serves(world):
    """Only the items that are no snapshots pause the service."""
    world.hold("call")
    await world.start()
    with pytest.raises(Refused, match="still joining"):
        await begin(world)
    await world.release("call")
    world.calls.clear()
    assert (await world.entries[BEGIN](Request(Order(B))), world.entries[FETCH](Request(Order(B)))) == (None, None)
    await asyncio.gather(begin(world, B), begin(world, C))
    assert (world.calls["chunks of x"], world.calls["chunks of y"]) == ([(False,)] * 2, [(True,)] * 2)
    assert (len(world.calls["progress"]), len(world.calls["wake"])) == (2, 2)
    files = list(world.recovery._backups._space.backups)
    await world.stop()
    assert [each.closed for each in files] == [True, True]
    with pytest.raises(Refused):
        await begin(world)


@scripted
async def test_two_checkpoints_are_kept_until_they_are_fetched_or_idle_for_half_a_minute(world):
    await world.start()
    lent = world.recovery._backups._space.backups
    for sender in (A, B, C, C):
        size = (await begin(world, sender)).size
        await world.settle(5)
    assert ([is_kept(world, sender) for sender in (A, B, C)], len(lent)) == ([False, True, True], 2)
    await world.settle(28)
    assert (is_kept(world, B), is_kept(world, C)) == (True, True)
    assert world.entries[FETCH](Request(Order(A, offset=size), B)) == b""
    assert len(lent) == 1
    await world.settle(31)
    assert not lent


@scripted
async def test_a_checkpoint_borrows_room_in_the_data_directory_and_stops_before_the_disk_is_full(world, monkeypatch):
    await world.start()
    world.items["x"].data = [bytes(10)] * 10
    folders, make = [], backup_source.tempfile.TemporaryFile
    monkeypatch.setattr(backup_source.tempfile, "TemporaryFile", lambda dir: folders.append(dir) or make())
    monkeypatch.setattr(backup_source, "has_room_to_stage", lambda *sizes: world.note("room") or world.fits)
    size, lent = (await begin(world)).size, world.recovery._backups._space.backups
    assert size - 100 < sum(lent.values()) <= size
    assert len(world.calls["room"]) < 10
    world.fits = False
    with pytest.raises(Refused, match="no room for a copy"):
        await begin(world, B)
    world.fits = True
    monkeypatch.setattr(backup_source, "is_replay", lambda: True)  # a replay leaves the data directory alone
    await begin(world)
    assert (len(lent), folders) == (1, [world.path.parent, world.path.parent, None])
