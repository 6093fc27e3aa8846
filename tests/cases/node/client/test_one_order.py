"""A process sees the events of all its groups in the order of its site."""

import asyncio

import pytest

import vsync
from support.node_clusters import Live, Log, cluster_test, until
from vsync import tools


@cluster_test()
async def test_all_groups_are_read_as_one_stream(live: Live):
    """A message to several groups reaches all of them before the next; the state is saved at its place."""
    one, two, three = await live.start()
    async with one.join("a", state=Log([7])) as a, one.join("b") as b:
        await two.ready()
        await until(lambda: len(live.supervisor(2).status()["groups"]) == 2)
        for number in range(3):
            await two.cbcast("ab"[number % 2], number)
        await two.cbcast(a.me, 3)
        for number in (4, 5):
            await two.cbcast([a.address, b.address], number)
        await two.flush()
        joining = asyncio.create_task(three.join("a", state=(copy := Log())).__aenter__())
        seen = []
        async for group, event in one.events():
            seen.append((group and group.name, event.body if isinstance(event, vsync.Message) else "view"))
            if len(a.view.members) == 2:
                break
        await joining
    views = [("a", "view"), ("b", "view")]
    assert seen == [*views, ("a", 0), ("b", 1), ("a", 2), (None, 3), ("a", 4), ("b", 4), ("a", 5), ("b", 5), views[0]]
    assert copy == [7]


@cluster_test(worlds=("virtual", "virtual daemons"))
async def test_the_stream_ends_with_its_process(live: Live):
    """It does not silently continue with the next process."""
    node, *_ = await live.start()
    events = node.events()
    async with node.join("g") as group:
        await anext(events)
        with pytest.raises(vsync.Excluded):
            await group.kill()
    await node.ready()
    with pytest.raises(vsync.Excluded):
        await anext(events)


@cluster_test(worlds=("virtual", "virtual daemons"))
async def test_services_are_dispatched_in_one_order_even_while_one_loads(live: Live):
    """An order sees exactly the price that was sent before it, at a member that joins under load, too."""

    class Price:
        value = 0

        def update(self, value: int) -> None:
            self.value = value

    class Book(Log):
        async def load(self, data):
            await asyncio.sleep(0.5)
            super().load(data)

    async def member(node):
        prices, orders = tools.Service(node, "prices"), tools.Service(node, "orders", state=(book := Book()))
        price = tools.Replicated(prices, "price", Price, updates="cbcast")
        orders.entry(lambda request: book.append([request.body, price.data.value]), name="order")
        async with prices, orders:
            books.append(book)
            await orders.serve()

    one, two, client = await live.start()
    books, tasks = [], [asyncio.create_task(member(one))]
    await until(lambda: books)
    for number in range(1, 101):
        await tools.Item(tools.Client(client, "prices"), "price").send(number)
        await tools.Client(client, "orders").send("order", number)
        await asyncio.sleep(0.02 * (number % 2))
        if number == 10:
            tasks.append(asyncio.create_task(member(two)))
    await until(lambda: [len(book) for book in books] == [100, 100])
    assert books == [[[number, number] for number in range(1, 101)]] * 2
    for task in tasks:
        task.cancel()
    await asyncio.wait(tasks)


@cluster_test(1, worlds=("virtual",))
async def test_the_stream_continues_where_other_reads_have_stopped(live: Live):
    """They change neither its order nor the type of its messages."""
    (node,) = await live.start()
    events = node.events(int)
    async with node.join("a") as a, node.join("b") as b:
        await anext(a)
        await anext(b)
        for to, body in [("b", 1), ("a", 2), (a.me, "text"), ("b", 3), (a.me, 4)]:
            await node.cbcast(to, body)
        await node.flush()
        assert [(await anext(events))[1].body for _ in range(2)] == [1, 2]
        assert (await node.receive(str)).body == "text"
        assert [(await anext(events))[1].body for _ in range(2)] == [3, 4]
