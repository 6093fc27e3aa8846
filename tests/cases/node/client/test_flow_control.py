"""A process that is slow, or hangs, blocks only those who send to it."""

import asyncio
import contextlib

import pytest

import vsync
from support.effort import one_in
from support.node_clusters import Live, Log, Member, cluster_test, until
from vsync import tools
from vsync.errors import InputError
from vsync.node.client.attached import SocketLine
from vsync.node.operations.operator_commands import evict
from vsync.testing import simulate
from vsync.types import Address


@cluster_test(worlds=("virtual", "virtual daemons"), trace="", unread_bytes_max=100_000)
async def test_backpressure_is_per_destination(live: Live):
    """The same two processes share both groups. Only the multicasts to the one that is not read wait."""
    one, two, _ = await live.start()
    logs = [Member(one, "logs"), Member(two, "logs", react=lambda group, event: is_reading.wait())]
    orders = [Member(one, "orders"), Member(two, "orders")]
    (is_reading := asyncio.Event()).set()
    await until(lambda: all(each.size == 2 for each in (*logs, *orders)))
    is_reading.clear()

    async def flood():
        for _ in range(1000):
            await logs[0].group.abcast("x" * 10_000)

    flooding = asyncio.create_task(flood())
    await asyncio.sleep(3)
    assert 10 < len(logs[0].log) < 400
    for number in range(200):
        await orders[0].group.abcast("y" * 20_000 if number else "", uniform=True)
    await until(lambda: len(orders[1].log) == 200, seconds=2)
    assert not flooding.done()
    is_reading.set()
    await until(lambda: len(logs[1].log) == 1000)


@pytest.mark.parametrize("method", one_in(2, ["restore", "checkpoint"]))
@pytest.mark.parametrize("size", one_in(2, [10, 10_000_000]))
def test_a_service_that_hangs_does_not_stop_the_others_of_its_process_for_ever(method, size):
    """They take turns with it, so its process is excluded, or loads again."""
    hangs, updated = [method], []

    async def main(node):
        async def hang(name):
            if node.number == 3 and name in hangs:
                hangs.clear()
                await asyncio.Event().wait()

        class Data:
            def update(self, change):
                pass

            async def checkpoint(self):
                await hang("checkpoint" if b.is_open else "")
                return [bytes(size)]

            async def restore(self, chunks):
                await hang("restore")

        a, b = tools.Service(node, "a", in_memory=True), tools.Service(node, "b")
        item = tools.Replicated(a, "item", lambda: type("Plain", (), {"update": Data.update})())
        tools.Replicated(b, "item", Data)
        tools.Recovery(b)
        async with a:
            if node.number == 1:
                asyncio.create_task(update_later(item))  # noqa: RUF006
            async with b:
                await b.serve()

    async def update_later(item):
        await until(lambda: not hangs)
        await item.update(1)
        updated.append(asyncio.get_running_loop().time())

    simulate(main, directories=True, unread_seconds_max=3, seconds=10)
    assert 3 < updated[0] < 8


def test_a_stopped_member_at_a_daemon_is_excluded_in_time():
    """It has nothing to read, so only its silence shows it. Its lock passes on."""
    took = []

    async def main(node):
        locks = tools.Semaphores(service := tools.Service(node, "jobs"))
        async with service:
            await asyncio.sleep(node.number / 10)
            async with locks.hold("job"):
                took.append(asyncio.get_running_loop().time())
                await service.serve()

    async def faults(cluster):
        await asyncio.sleep(1)
        cluster.pause(1, only="application")
        await asyncio.sleep(8)

    simulate(main, faults=faults, daemons=True, unread_seconds_max=4, seconds=10)
    assert len(took) == 2
    assert 1 + 3 < took[1] < 1 + 7


@cluster_test(worlds=("virtual", "virtual daemons"))
async def test_an_operator_evicts_a_process_through_any_node(live: Live):
    """Its node stays, and a wrong address changes nothing."""
    a, b, _ = await live.members()
    network = live.plug("an operator")
    for wrong, message in (("2.1", "not a process"), ("2.1.9", "no process 2.1.9"), ("2.7.1", "no site 2.7")):
        with pytest.raises(InputError, match=message):
            await evict(live.addresses[0], Address.parse(wrong), network)
    assert await evict(live.addresses[0], b.group.me, network) == (live.addresses[1], False)
    with pytest.raises(vsync.Excluded, match="evicted"):
        await b.task
    await until(lambda: a.size == 2)
    assert live.supervisor(1).status()["view"] == 1


@cluster_test(size=1, worlds=("virtual daemons",), unread_seconds_max=1)
async def test_a_short_limit_does_not_exclude_a_process_between_two_reports(live: Live):
    """It reports once a second, and the daemon checks once a second. So a little delay puts two checks in between."""
    report = SocketLine._tick
    live.patch.setattr(SocketLine, "_tick", lambda line: asyncio.get_running_loop().call_later(0.1, report, line))
    (member,) = await live.members()
    await asyncio.sleep(20)
    assert not member.task.done()


@cluster_test(size=1, worlds=("virtual", "virtual daemons"), trace="", unread_bytes_max=1000, unread_seconds_max=1)
async def test_a_short_limit_does_not_exclude_a_reader_that_blocks_others_for_a_moment(live: Live):
    """It is busy for long, but its queue is full only for the last 0.3 s. Some check falls into such a moment."""
    (member,) = await live.members(react=lambda _, event: asyncio.sleep(2 * (getattr(event, "body", "") == "work")))
    for _ in range(10):
        await member.group.cbcast("work")
        await asyncio.sleep(1.7)
        await member.group.cbcast("x" * 10_000)
        await asyncio.sleep(0.4)
    assert len(member.log) == 20


@cluster_test(size=1, worlds=("virtual", "virtual daemons"), trace="", unread_seconds_max=3)
async def test_a_donor_is_not_excluded_for_a_joiner_that_has_given_up(live: Live):
    """The only copy of the state would be lost."""
    (node,) = await live.start()
    async with node.join("g", state=Log([7])) as group, node.spawn() as joiner:
        for patience in (1, 6):
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(joiner.join("g", state=Log()).__aenter__(), patience)
            await asyncio.sleep(10)
            await group.flush()


@cluster_test(size=1, worlds=("virtual",), trace="", unread_seconds_max=5)
async def test_a_donor_that_is_stuck_gives_way_to_a_joiner_that_keeps_retrying(live: Live):
    """No single attempt lasts for ``unread_seconds_max``."""
    (node,) = await live.start()
    async with node.join("g", state=Log([7])) as stuck, node.spawn() as healthy, node.spawn() as joiner:
        Member(healthy, "g")
        while len(stuck.view.members) < 2:
            await anext(stuck)
        copy = Log()
        for _ in range(4):
            await asyncio.sleep(2)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(2), joiner.join("g", state=copy):
                    break
        assert copy == [7]


@cluster_test(size=1, worlds=("virtual",), trace="", unread_bytes_max=1000, unread_seconds_max=2)
async def test_the_unread_events_of_a_group_that_was_left_exclude_nobody(live: Live):
    (node,) = await live.start()
    async with node.join("g") as group:
        await group.cbcast("x" * 2000)
        await group.leave()
        await asyncio.sleep(5)
        assert [event async for event in group][-1].body == "x" * 2000
