"""Access control for joins and requests."""

import asyncio

import pytest

import vsync
from support.node_clusters import Live, cluster_test, until
from support.services import VIRTUAL, services, serving
from vsync import tools
from vsync.tools import EntryFailed, Service
from vsync.types import Address


@cluster_test(worlds=VIRTUAL)
async def test_routines_decide_who_joins_and_who_is_heard(live: Live) -> None:
    """The oldest member fails while it checks, and the next one does it. Nobody gets past the check."""

    def build(service: Service) -> None:
        def admits(process: Address, credentials: str) -> bool:
            if credentials == "late" and service.me.site == 1:
                service.node.abort()
            return credentials != "wrong"

        tools.check_joins(service, admits)
        tools.check_senders(service, lambda request: request.body == "please")
        service.entry(lambda request: str(request.sender), name="who")

    (_, b), client = await services(live, build, 2)
    for attempt in (serving(client.node, build, credentials="wrong").task, client.node.join("s").__aenter__()):
        with pytest.raises(vsync.WrongCredentials):
            await attempt
    with pytest.raises(EntryFailed, match="not trusted"):
        await client.call("who")
    assert await client.call("who", "please") == str(await client.node.ready())
    c = serving(client.node, build, credentials="late")
    await until(lambda: c.is_open)
    assert (await c.ask("who")).members == (b.me, c.me)


@cluster_test(worlds=("virtual",))
async def test_filters_see_replies_direct_messages_and_news(live: Live) -> None:
    """What one refuses, or raises at, is dropped. After its block, everything arrives again."""
    (a, b), client = await services(live, lambda service: service.entry(lambda request: request.rank, name="rank"), 2)
    node, seen = client.node, []

    def check(arrival: tools.Arrival) -> bool:
        seen.append((arrival.kind, arrival.about))
        return arrival.sender != a.me and arrival.body + 1

    async with tools.filtering(node, check), tools.News(node, "n").subscribe() as postings:
        with pytest.raises(tools.EntryFailed, match="filter") as failure:
            await client.ask("rank")
        assert failure.value.replies == [(1, b.me)]
        for member, body in ((a, 1), (b, "raises"), (b, 2)):
            await member.node.cbcast(await node.ready(), body)
            await tools.News(member.node, "n").post(body)
            await member.node.flush()
        assert (await node.receive()).body == (await anext(postings)).body == 2
    assert set(seen) == {("reply", "rank"), ("message", ""), ("news", "n")}
    assert (await client.ask("rank")).bodies == [0, 1]


@cluster_test(1, worlds=("virtual",), seconds=20)
async def test_a_filter_does_not_see_the_replies_of_the_tools(live: Live) -> None:
    """So it cannot break them."""

    def build(of: tools.Client) -> list:
        named = [tool(of, "x") for tool in (tools.Map, tools.Counter, tools.Queue, tools.Board)]
        return [*named, tools.Configuration(of, "x", int, 0), tools.Sensors(tools.Clock(of), keep=1)]

    _, client = await services(live, build, 1)
    map, counter, queue, board, configuration, sensors = build(client)
    async with tools.filtering(client.node, lambda arrival: False):
        change = asyncio.ensure_future(anext(map.watch(after=0)))
        await asyncio.gather(map.get("k"), counter.get(), queue.counts(), board.read(), configuration.get())
        await sensors.between(0)
        await asyncio.sleep(0.1)
        await asyncio.gather(map.put("k", 1), change)
