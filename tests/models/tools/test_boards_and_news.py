"""Boards, news and monitors."""

import asyncio

import pytest

import vsync
from support.node_clusters import Live, cluster_test, until
from support.services import services
from vsync import tools


@cluster_test()
async def test_boards_news_and_monitors(live: Live) -> None:
    """All subscribers have the postings in one order."""
    (a, b), client = await services(live, lambda service: tools.Board(service, "b", int), 2)
    waiting = asyncio.create_task(b.tool.wait_for("y"))
    for topic, value in (("x", 1), ("x", None), ("y", 2)):
        await a.tool.post(topic, value)
    assert (await a.tool.read(), await waiting) == ({"y": 2}, 2)
    one, two = (tools.News(live.nodes[number], "prices", int) for number in (1, 2))
    with pytest.raises(vsync.NoGroup, match="subject"):
        await one.post(1)
    async with one.subscribe() as here, two.subscribe() as there:
        await asyncio.gather(*((one, two)[k % 2].post(k) for k in range(10)))
        assert [await anext(here) for _ in range(10)] == [await anext(there) for _ in range(10)]
    seen = []
    async with (
        tools.watching(client.node, failed=seen.append, joined=seen.append),
        tools.watching(client.node, "s", failed=seen.append),
    ):
        live.crash(1)
        await live.start(1)
        await until(lambda: len(seen) == 3)
    assert set(seen) == {a.me, a.me.at, (await live.nodes[1].ready()).at}
