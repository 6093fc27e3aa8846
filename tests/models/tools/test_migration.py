"""A successor takes over the rank of a member."""

import asyncio

import pytest

import vsync
from support.node_clusters import Live, Log, cluster_test, until
from support.services import VIRTUAL, services
from vsync import tools
from vsync.tools import Service
from vsync.tools.coordination.migration import Roster
from vsync.types import Address


@cluster_test(worlds=VIRTUAL)
async def test_a_process_migrates_in_one_event(live: Live) -> None:
    """Each request gets one reply of each rank, with the state. If the old one fails midway, the new has its place."""

    def build(service: Service) -> tools.Migration:
        service.states["log"] = log = Log()
        service.entry(lambda request: log.append(1) or (request.rank, len(log)), name="count")
        service.on_view(lambda view: sizes.append(len(view.members)))
        return tools.Migration(service)

    async def count() -> None:
        for number in range(1, 40):
            assert sorted((await client.ask("count")).bodies) == [[0, number], [1, number]]

    sizes = []
    (a, b), client = await services(live, build, 2)
    sizes.clear()
    counting = asyncio.create_task(count())
    async with client.node.spawn() as other, build(Service(other, "s")).replacing(a.me) as new:
        await asyncio.gather(a.task, counting)
        assert b.members == (new.me, b.me)
        newer = Service(client.node, "s")
        newer.on_view(lambda view: b.node.abort())
        async with build(newer).replacing(b.me):
            await until(lambda: new.members == (new.me, newer.me))
            assert set(sizes) == {2}


@cluster_test(worlds=("virtual",))
async def test_one_successor_takes_the_place_and_the_time(live: Live) -> None:
    """Another that wants the same place is refused."""

    def build(service: Service) -> tools.Migration:
        service.clock = tools.Clock(service, local=lambda: 1000 * service.me.site + asyncio.get_running_loop().time())
        return tools.Migration(service)

    async def succeed(node: vsync.Node) -> float:
        async with build(Service(node, "s")).replacing(a.me) as new:
            await asyncio.sleep(3)
            return await new.clock.now() // 1000

    (a,), _ = await services(live, build, 1)
    outcomes = await asyncio.gather(succeed(live.nodes[2]), succeed(live.nodes[3]), return_exceptions=True)
    assert [each for each in outcomes if not isinstance(each, vsync.Refused | tools.EntryFailed)] == [1]


def test_a_process_succeeds_one_member_only() -> None:
    """It has given up its first migration. Spec: Migration (OnePlaceInv)."""
    one, two, new = (Address.of_site(number).process(1) for number in (1, 2, 3))
    roster = Roster()
    roster.ranked((one, two))
    roster.announce(one, new)
    roster.announce(two, new)
    assert roster.ranked((new,)) == (new,)


@cluster_test(worlds=VIRTUAL)
async def test_a_deferred_request_migrates(live: Live) -> None:
    """Also twice, and from a task that defers late. Its caller is told if the successor fails instead."""

    def build(service: Service) -> tools.Migration:
        service.waiting, migration = [], tools.Migration(service)

        @service.entry
        async def wait(request: tools.Request[float]) -> None:
            await asyncio.sleep(request.body)
            park(request)

        @migration.resumes("wait")
        def park(request: tools.Request[float]) -> None:
            service.waiting.append(request)
            request.defer()

        return migration

    (a,), client = await services(live, build, 1)
    calls = [asyncio.create_task(client.ask("wait", seconds)) for seconds in (0, 1, 0.01)]
    await asyncio.sleep(0.1)
    other = await client.node.spawn().__aenter__()
    async with build(Service(live.nodes[2], "s")).replacing(a.me) as b:
        await a.task
        await until(lambda: len(b.waiting) == 3)
        c = await (successor := build(Service(other, "s")).replacing(b.me)).__aenter__()
        await b.serve()
    await until(lambda: len(c.waiting) == 3)
    for request in c.waiting:
        if request.body != 0.01:
            request.reply(request.body)
    assert await asyncio.gather(*calls[:2]) == [[(0, a.me)], [(1, a.me)]]
    await successor.__aexit__(None, None, None)
    with pytest.raises(tools.Unanswered):
        await calls[2]
