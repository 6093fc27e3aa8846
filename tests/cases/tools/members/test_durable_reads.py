"""With logs, nothing that is awaited shows an update before it is durable.  Spec: Reads."""

import asyncio
import contextlib
import itertools
from types import SimpleNamespace

import pytest

from vsync import tools
from vsync.testing import simulate
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.envelopes import LOGGED


class Account:
    """An update withdraws. Updates and reads of an empty account raise."""

    def __init__(self):
        self.balance = 5

    def update(self, amount: int) -> int:
        if amount > self.balance:
            raise ValueError("no funds")
        self.balance -= amount
        return self.balance

    def read(self, must_have_funds: bool | None) -> int:
        if must_have_funds and not self.balance:
            raise ValueError("no funds")
        return self.balance


def handles(of, ran=None):
    """The tools of a member, or those of a client."""
    is_member = isinstance(of, tools.Service)
    return SimpleNamespace(
        plain=tools.Replicated(of, "plain", Account) if is_member else tools.Item(of, "plain"),
        ordered=tools.Replicated(of, "ordered", Account, reads="abcast") if is_member else tools.Item(of, "ordered"),
        map=tools.Map(of, "map", int),
        counter=tools.Counter(of, "counter"),
        board=tools.Board(of, "board", int),
        setting=tools.Configuration(of, "setting", int, 0),
        store=tools.Store(of, "store", int),
        scheduler=tools.Scheduler(tools.Clock(of), "schedule", ran.append if is_member else None),
    )


def run(scenario):
    """Run a scenario with the tools of three members, and those of a client at node 3."""
    members, ran = {}, []

    async def main(node):
        service = tools.Service(node, "service")
        members[node.number] = handles(service, ran)
        tools.Recovery(service)
        await service.serve()

    async def faults(cluster):
        await asyncio.sleep(2)
        async with cluster.nodes[3].spawn() as node:
            await scenario(cluster, members, handles(tools.Client(node, "service")), ran)
        cluster.crash(1, 2, 3)

    simulate(main, faults=faults, seconds=60, directories=True)


async def error_of(call):
    with pytest.raises((ValueError, tools.EntryFailed), match="no funds"):
        await call
    return "no funds"


async def in_transaction(store, read):
    """Return what a transaction reads, without waiting for its commit."""
    with contextlib.suppress(InterruptedError):
        async with store.transaction() as transaction:
            found = await read(transaction)
            raise InterruptedError
    return found


async def commit(store):
    async with store.transaction() as transaction:
        await transaction.put("key", 1)


READS = {
    "plain read": (lambda at: at.plain.read(), 0),
    "ordered read": (lambda at: at.ordered.read(), 0),
    "error of a read": (lambda at: error_of(at.plain.read(True)), "no funds"),
    "error of a linearizable read": (lambda at: error_of(at.plain.read(True, linearizable=True)), "no funds"),
    "error of an update": (lambda at: error_of(at.plain.update(1)), "no funds"),
    "map.get": (lambda at: at.map.get("key", linearizable=False), 1),
    "map.scan": (lambda at: at.map.scan(linearizable=False), {"key": 1}),
    "map.watch": (lambda at: anext(at.map.watch(after=0)), ("key", 1, 1)),
    "counter.get": (lambda at: at.counter.get(linearizable=False), 1),
    "board.read": (lambda at: at.board.read(), {"topic": 1}),
    "board.wait_for": (lambda at: at.board.wait_for("topic"), 1),
    "configuration.get": (lambda at: at.setting.get(), 1),
    "store.snapshot": (lambda at: at.store.snapshot(), {"key": 1}),
    "transaction.get": (lambda at: in_transaction(at.store, lambda transaction: transaction.get("key")), 1),
    "transaction.scan": (lambda at: in_transaction(at.store, lambda transaction: transaction.scan()), {"key": 1}),
}


@pytest.mark.parametrize("hung", [(1,), (1, 2, 3)])
def test_a_read_shows_an_update_only_when_the_logs_of_all_members_have_it(hung):
    """Each writer gives up while disks hang. Readers at a member and at a client wait until those disks are gone."""

    async def scenario(cluster, members, client, ran):
        writer = members[2]
        await client.store.snapshot()  # a client attaches before its first transaction
        for number in hung:
            cluster.hang_disk(number)
        writes = [
            writer.plain.update(5),
            writer.ordered.update(5),
            writer.map.put("key", 1),
            writer.counter.add(),
            writer.board.post("topic", 1),
            writer.setting.set(1),
            commit(writer.store),
            writer.scheduler.set("action", 0, "argument"),
        ]
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(asyncio.gather(*writes), 0.1)
        assert members[3].plain.data.balance == 0
        reads = {
            (name, where): asyncio.ensure_future(read(at))
            for name, (read, _) in READS.items()
            for where, at in (("member", members[3]), ("client", client))
        }
        current = asyncio.ensure_future(members[3].plain.current())
        await asyncio.sleep(0.1)
        assert [key for key, task in reads.items() if task.done()] == []
        assert not current.done()
        assert ran == []
        if hung == (1,):
            cluster.crash(1)
            await asyncio.sleep(5)
            assert {key: task.result() for key, task in reads.items()} == {key: READS[key[0]][1] for key in reads}
            assert (current.result().balance, ran) == (0, ["argument"])
        for task in (current, *reads.values()):
            task.cancel()

    run(scenario)


def test_current_shows_no_update_that_arrives_while_it_waits_and_is_not_durable():
    """Node 1 logs slowly. The third update comes while it writes the second, for which the barrier waits."""

    async def scenario(cluster, members, client, ran):
        item = members[3].plain
        cluster.slow_disk(1, 0.1)
        for _ in range(2):
            await members[2].plain.send(1)
            await asyncio.sleep(0.02)
        current, earlier = asyncio.ensure_future(item.current()), asyncio.ensure_future(item.read())
        await asyncio.sleep(0.1)
        await members[2].plain.send(1)
        assert await earlier == 3
        await asyncio.sleep(0.02)
        assert (item.data.balance, current.done()) == (2, False)
        assert (await current).balance == 2

    run(scenario)


@pytest.mark.parametrize(
    ("updates", "trouble"), [("abcast", ""), ("cbcast", ""), ("abcast", "errors"), ("abcast", "crash")]
)
def test_current_returns_the_durable_replica_itself_while_updates_keep_coming(updates, trouble):
    """Two members ask at once, again and again. Each result is compared with the shortest log."""
    items, logs, results = {}, {}, []

    async def main(node):
        service = tools.Service(node, "service")
        items[node.number] = tools.Replicated(service, "plain", Account, updates=updates)
        logs[node.number] = tools.Recovery(service)._writer
        await service.serve()

    async def keep_writing():
        for number in itertools.count():
            await items[2].send(10**6 if trouble == "errors" and number % 8 == 0 else -1)
            await asyncio.sleep(0.007)

    async def ask(number):
        for _ in range(4):
            data = await asyncio.wait_for(items[number].current(), 5)
            logged = min(log.written.updates for log in logs.values())
            results.append((data is items[number].data, logs[number].mark.updates <= logged))

    async def faults(cluster):
        await asyncio.sleep(2)
        cluster.slow_disk(1, 0.02)
        cluster.slow_disk(2, 0.03)
        cluster.run_at(2, keep_writing())
        await asyncio.sleep(0.05)
        asking = asyncio.gather(*(cluster.run_at(number, ask(number)) for number in (2, 3, 3)))
        if trouble == "crash":
            await asyncio.sleep(0.09)
            cluster.crash(1)
            del logs[1]
        await asking
        cluster.crash(*cluster.nodes)

    simulate(main, faults=faults, directories=True, seconds=30)
    assert results == [(True, True)] * 12


def test_a_read_needs_no_barrier_unless_its_item_has_an_unconfirmed_update(monkeypatch):
    requests, post = [], Caller.post

    def counted(self, watch, entry, *more, **named):
        requests.append(entry)
        return post(self, watch, entry, *more, **named)

    async def requests_for(*calls):
        requests.clear()
        await asyncio.gather(*calls)
        return requests.count(LOGGED)

    async def scenario(cluster, members, client, ran):
        item = members[3].plain
        await members[1].plain.update(1)
        assert await requests_for(item.read(), item.read(), item.read()) == 1
        assert await requests_for(item.read()) == 0
        await members[1].counter.add()
        assert await requests_for(item.read()) == 0
        await item.update(1)
        assert await requests_for(item.read()) == 0

    monkeypatch.setattr(Caller, "post", counted)
    run(scenario)


def test_a_client_s_read_that_waits_for_logs_does_not_keep_a_member_from_stopping():
    async def scenario(cluster, members, client, ran):
        await client.plain.read()
        await members[1].plain.update(1)
        cluster.hang_disk(1)
        await members[1].plain.send(1)
        await asyncio.sleep(0.05)
        read = asyncio.ensure_future(client.plain.read())
        await asyncio.sleep(0.05)
        service = members[3].plain.service
        service.stop()
        await asyncio.sleep(0.1)
        assert not service._member.entries.tasks
        assert not read.done()
        cluster.crash(1)
        read.cancel()

    run(scenario)
