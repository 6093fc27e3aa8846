"""Which calls belong to a session, and that they end, with the holder's block, before the members end the session."""

import asyncio
import contextlib
from functools import partial

import pytest

import vsync
from support.node_clusters import VIRTUAL, Live, cluster_test, until
from support.services import services, serving
from support.virtual_time import now
from vsync import tools
from vsync.testing import Cluster, simulate

TIMEOUT = 4
one_node = cluster_test(1, worlds=VIRTUAL, seconds=20)


def counter(client: tools.Client) -> tools.Counter:
    return tools.Counter(client, "c")


class Total:
    """A sum, whose ``read`` raises the built-in error for a timeout."""

    def __init__(self) -> None:
        self.value = 0

    def update(self, amount: int) -> None:
        self.value += amount

    def read(self, query: None) -> None:
        raise TimeoutError("of the application")


@pytest.mark.guarantee("OneWorkerInv")
def test_an_answer_of_the_daemon_that_is_read_late_does_not_extend_a_session() -> None:
    """The daemon confirms its lease, and hangs. The holder is paused, and reads that when half the timeout is over."""
    events = {}

    async def main(node: vsync.Node) -> None:
        if node.number == 1:
            queue = tools.Queue(service := tools.Service(node, "s"), "q", str)
            async with service:
                await queue.put("job")
                await asyncio.sleep(1.5 - now())
                async with queue.take():
                    events["passed on"] = now()
        elif node.number == 3:
            queue = tools.Queue(tools.Client(node, "s", wait=True), "q", str)
            with contextlib.suppress(tools.LockLost):
                async with tools.Session(node, timeout=TIMEOUT) as session, queue.take(session=session):
                    events["held"] = now()
                    await asyncio.sleep(3 * TIMEOUT)
            events["told"] = now()

    async def faults(cluster: Cluster) -> None:
        await asyncio.sleep(1.5 - now())
        cluster.pause(3, only="daemon")
        await asyncio.sleep(0.3)  # the holder asks for the lease meanwhile
        cluster.pause(3, only="application")
        cluster.resume(3, only="daemon")
        await asyncio.sleep(0.01)
        cluster.pause(3, only="daemon")
        await asyncio.sleep(TIMEOUT * 0.75)
        cluster.resume(3, only="application")

    simulate(main, daemons=True, faults=faults, seconds=4 * TIMEOUT)
    assert list(events) == ["held", "told", "passed on"]


@cluster_test(worlds=VIRTUAL, seconds=20)
async def test_each_waiting_task_is_told_of_the_deadline_and_its_later_calls_have_no_effect(live: Live) -> None:
    """Their node is partitioned for longer than the timeout. They go on when it is back."""
    (member,), client = await services(live, counter, 1)
    errors, is_back = [], asyncio.Event()

    async def add_twice() -> None:
        for _ in range(2):
            try:
                await counter(client).add()
            except tools.LockLost as error:
                errors.append(str(error))
            await is_back.wait()

    with contextlib.suppress(tools.LockLost):
        async with tools.Session(client.node, timeout=1):
            await counter(client).add()
            live.cut(3)
            tasks = asyncio.gather(add_twice(), add_twice())
            await asyncio.sleep(3)
    await asyncio.sleep(0.1)
    assert len(errors) == 2
    live.cuts.clear()
    await client.node.ready()
    is_back.set()
    await tasks
    assert (len(errors), await member.tool.get()) == (4, 1)
    assert all("majority" in error for error in errors)


@one_node
async def test_a_timeout_of_the_application_is_not_taken_for_the_loss_of_the_session(live: Live) -> None:
    (member,), _ = await services(live, lambda service: tools.Replicated(service, "t", Total), 1)
    async with tools.Session(member.node):
        (error,) = await asyncio.gather(member.tool.read(), return_exceptions=True)
    assert repr(error) == "TimeoutError('of the application')"


@one_node
async def test_a_session_that_has_only_read_waits_for_the_next_members(live: Live) -> None:
    (member,), client = await services(live, counter, 1)
    async with tools.Session(client.node):
        await counter(client).get()
        member.node.abort()
        reading = asyncio.gather(counter(client).get(), return_exceptions=True)
        await asyncio.sleep(0.5)
        serving(await client.node.spawn().__aenter__(), counter)
        assert await reading == [0]


@cluster_test(2, worlds=VIRTUAL, seconds=20)
async def test_a_call_belongs_to_the_innermost_session_of_its_own_node(live: Live) -> None:
    """The service restarts without its state, which only the session that has written to it must mind."""
    (member,), client = await services(live, counter, 1)
    events = []
    with contextlib.suppress(tools.LockLost):
        async with tools.Session(client.node):
            async with tools.Session(live.nodes[1]):
                events += await asyncio.gather(counter(client).add(), return_exceptions=True)
            member.node.abort()
            serving(await live.nodes[1].spawn().__aenter__(), counter)
            await asyncio.sleep(0.2)
            events.append(await counter(client).get())
    assert events == [1]


@one_node
async def test_a_write_that_is_cancelled_behind_a_thousand_others_holds_up_no_later_one(live: Live) -> None:
    _, client = await services(live, counter, 1)
    add = counter(client).add
    async with tools.Session(client.node):
        await add()
        writes = [asyncio.create_task(add()) for _ in range(2100)]
        await asyncio.sleep(0)
        writes.pop(1030).cancel()
        assert max(await asyncio.gather(*writes)) == 2100


@one_node
async def test_a_session_costs_one_request_after_a_change_of_the_members_and_none_while_they_stay(live: Live) -> None:
    _, client = await services(live, counter, 1)
    item = counter(client)

    async def cost_of_reads(count: int) -> int:
        before = client.node.status()["counts"]["multicasts"]
        for _ in range(count):
            await item.get()
        return client.node.status()["counts"]["multicasts"] - before

    await item.get()
    alone = await cost_of_reads(2)
    async with tools.Session(client.node):
        await item.add()
        assert await cost_of_reads(2) == alone
        joiner = serving(await client.node.spawn().__aenter__(), counter)
        await until(lambda: joiner.is_open)
        await item.get()
        inside = await cost_of_reads(2)
    assert inside == await cost_of_reads(2)


@one_node
async def test_a_call_of_a_spawned_process_is_repeated_although_the_holder_has_not_failed(live: Live) -> None:
    _, client = await services(live, counter, 1)
    async with tools.Session(client.node), client.node.spawn() as spawned:
        item = counter(tools.Client(spawned, "s"))
        await item.add()
        adding = asyncio.gather(item.add(), return_exceptions=True)
        await asyncio.sleep(0)
        spawned._process.line.fail("excluded")
        assert await adding == [2]


@one_node
async def test_a_read_that_outlasts_its_session_stops_waiting_for_members(live: Live) -> None:
    (member,), client = await services(live, counter, 1)
    async with tools.Session(client.node):
        await counter(client).get()
        member.node.abort()
        reading = asyncio.gather(counter(client).get(), return_exceptions=True)
        await asyncio.sleep(0.2)
    assert [*map(type, await reading)] == [tools.Unanswered]


@pytest.mark.parametrize(
    ("updates", "is_logged", "expected"),
    [("cbcast", False, "uniform"), ("gbcast", False, "gbcast"), ("abcast", True, "uniform"), ("map", False, "uniform")],
)
def test_a_write_in_a_session_is_ordered_at_least_as_its_item_asks_and_is_uniform(updates, is_logged, expected) -> None:
    """Otherwise a member could show a write that is lost when it fails. Only a logged map has other means for that."""

    async def main(node: vsync.Node) -> None:
        service = tools.Service(node, "s")
        if is_logged:
            tools.Recovery(service)
        if updates == "map":
            write = partial(tools.Map(service, "m").put, "key")
        else:
            write = tools.Replicated(service, "t", Total, updates=updates).update
        async with service, tools.Session(node):
            for _ in range(20):
                await write(1)

    (trace,) = simulate(main, nodes=1, directories=is_logged).traces
    assert trace.decode().count(f'"primitive": "{expected}"') >= 20
