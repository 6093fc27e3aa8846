"""Boards, news and monitors."""

import asyncio
from functools import partial

import pytest

from support.node_clusters import Live, cluster_test, until
from support.services import logged_services, services
from vsync import tools
from vsync.testing import simulate


@cluster_test()
async def test_boards_news_and_monitors(live: Live) -> None:
    """All subscribers have the postings in one order."""
    (a, b), client = await services(live, lambda service: tools.Board(service, "b", int), 2)
    waiting = asyncio.create_task(b.tool.wait_for("y"))
    for topic, value in (("x", 1), ("x", None), ("y", 2)):
        await a.tool.post(topic, value)
    assert (await a.tool.read(), await waiting) == ({"y": 2}, 2)
    one, two = (tools.News(live.nodes[number], "prices", int) for number in (1, 2))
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


@cluster_test(worlds=("virtual", "virtual daemons"))
async def test_a_process_subscribes_twice_and_may_post_to_nobody(live: Live) -> None:
    """Either subscription survives the other."""
    one, two, _ = await live.start()
    news, sender = tools.News(one, "n", int), tools.News(two, "n")
    await sender.post(0)
    first = await (block := news.subscribe()).__aenter__()
    async with news.subscribe() as second:
        await sender.post(1)
        assert (await anext(first)).body == 1
        await block.__aexit__(None, None, None)
        await sender.post(2)
        assert [(await anext(second)).body for _ in range(2)] == [1, 2]


@cluster_test(worlds=("virtual",))
async def test_clients_use_boards_with_several_postings_and_configurations(live: Live) -> None:
    """A client reads its own posts, and waits longer than a poll."""

    def build(service: tools.Service) -> tools.Board:
        service.mode = tools.Configuration(service, "mode", int, 0)
        return tools.Board(service, "b", int)

    (a, b), client = await services(live, build, 2)
    board = tools.Board(client, "b", int)
    waiting = asyncio.create_task(board.wait_for("x"))
    ids = [await board.add("x", value) for value in (3, 1, 3)]
    await board.add("xy", 9)
    await board.remove("x", ids[1])
    assert (await board.postings("x"), await board.read()) == ({ids[0]: 3, ids[2]: 3}, {})
    await asyncio.sleep(6)
    await a.tool.add("x", 2)
    await a.tool.post("x", 7)
    assert (await waiting, [*(await b.tool.postings("x")).values()]) == (7, [3, 3, 2])
    await tools.Configuration(client, "mode", int, 0).set(5)
    assert a.mode.value == b.mode.value == await tools.Configuration(client, "mode", int, 0).get() == 5
    with pytest.raises(tools.EntryFailed, match="malformed"):
        await client.ask("set configuration mode", b"\xc1")


@cluster_test(worlds=("virtual",))
async def test_each_first_subscriber_gets_what_any_node_posts_afterwards(live: Live) -> None:
    """No message of vsync tells the posters of the subscription."""
    nodes = await live.start()

    async def subscribe(node, subject: str) -> None:
        async with tools.News(node, subject).subscribe() as postings, asyncio.timeout(1):
            await asyncio.gather(*(tools.News(each, subject).post(node.number) for each in nodes))
            for _ in nodes:
                while (await anext(postings)).body != node.number:
                    pass

    for number in range(6):
        await asyncio.gather(*(subscribe(node, f"subject {number}") for node in nodes[: 1 + number % 3]))


@cluster_test(1, worlds=("virtual",))
async def test_the_wait_of_a_client_lasts_as_long_as_the_service_has_a_member(live: Live) -> None:
    """Also if that one has only just joined."""
    (old,), client = await services(live, lambda service: tools.Board(service, "b"), 1)
    posted, never = (asyncio.create_task(tools.Board(client, "b").wait_for(topic)) for topic in "xy")
    await asyncio.sleep(0.5)
    async with client.node.spawn() as node:
        board = tools.Board(new := tools.Service(node, "s"), "b")
        async with new:
            old.task.cancel()
            await until(lambda: len(new.members) == 1)
            await board.post("x", 1)
            assert await posted == 1
    with pytest.raises(tools.Unanswered):
        await never


@cluster_test(1, worlds=("virtual",))
async def test_the_wait_of_a_client_does_not_delay_a_stop(live: Live) -> None:
    """It still gets what the last member has posted just before."""
    (node,) = await live.start()
    board = tools.Board(service := tools.Service(node, "s"), "b")
    async with node.spawn() as other:
        async with service:
            remote = tools.Board(tools.Client(other, "s"), "b")
            posted, never = (asyncio.create_task(remote.wait_for(topic)) for topic in "xy")
            await asyncio.sleep(0.5)
            await board.post("x", 1)
            service.stop()
            async with asyncio.timeout(1):
                await service.serve()
        assert await posted == 1
        with pytest.raises(tools.Unanswered):
            await never


@pytest.mark.parametrize("is_logged", [True, False])
@cluster_test(worlds=("virtual",), remember=True)
async def test_a_change_waits_for_the_members_only_in_a_logged_service(live: Live, is_logged: bool) -> None:
    members, client = await (logged_services if is_logged else services)(
        live, lambda service: tools.Board(service, "b")
    )
    replicas = [each.tool._item.data for each in members]
    for board in (members[0].tool, tools.Board(client, "b")):
        await board.read()
        for change in (
            partial(board.post, "topic", 1),
            partial(board.add, "list", 1),
            partial(board.post, "topic", None),
        ):
            before = replicas[1].values.copy()
            await change()
            assert (replicas[1].values != before) == is_logged
            await asyncio.sleep(1)


@pytest.mark.parametrize("at", [3, 1])
def test_a_running_client_waits_once_recovery_has_been_added(at: int) -> None:
    """At node 3, it learns the entries from a member without ``Recovery``; at 1, from one where that is pending."""
    upgraded, boards = [], {}

    async def main(node) -> None:
        if node.number <= 2:
            service = tools.Service(node, "s", in_memory=True)
            boards[node.number] = tools.Board(service, "b")
            if node.number in upgraded:
                tools.Recovery(service, nodes=node.cluster[:2])
            await service.serve()
        await asyncio.Event().wait()

    async def upgrade(cluster, number: int) -> None:
        await asyncio.sleep(2)
        await cluster.stop(number)
        upgraded.append(number)
        cluster.start(number)
        await asyncio.sleep(3)

    async def faults(cluster) -> None:
        async def client() -> None:
            async with cluster.nodes[at].spawn() as node:
                board = tools.Board(tools.Client(node, "s", wait=True), "b")
                await board.post("old", 1)
                await asyncio.sleep(12)
                await board.post("new", 1)
                assert "new" in boards[2]._item.data.values

        await (upgrade(cluster, 1) if at == 1 else asyncio.sleep(1))
        posting = cluster.run_at(at, client())
        for number in {1, 2}.difference(upgraded):
            await upgrade(cluster, number)
        await posting
        cluster.crash(1, 2, 3)

    simulate(main, faults=faults, seconds=60, directories=True)
