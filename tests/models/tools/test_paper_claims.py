"""Claims of Birman and Joseph 1987, each in one short run, as an application sees them."""

import asyncio

from support.node_clusters import Live, cluster_test, until
from support.services import services, serving
from vsync import Message, tools
from vsync.testing import simulate


def test_a_failure_is_clean_even_if_the_suspicion_is_wrong() -> None:
    """Sections 2.2 and 3.7. Node 3 is only partitioned, and keeps multicasting, but it has to come back as another."""
    seen, sites, lives = {1: [], 2: []}, {1: [], 2: []}, []

    async def main(node):
        if node.number == 3:
            await asyncio.sleep(0.5)
            async with node.join("g") as group:
                lives.append(group.me)
                while True:
                    await group.cbcast("still here")
                    await asyncio.sleep(0.2)
        note = sites[node.number].append
        async with node.join("g") as group, tools.watching(node, failed=note, joined=note):
            async for event in group:
                seen[node.number].append(event.sender if isinstance(event, Message) else event.members)

    async def partition(cluster):
        await asyncio.sleep(1.5)
        cluster.cut(3)
        await asyncio.sleep(4)
        cluster.heal()
        await asyncio.sleep(4)
        cluster.crash(1, 2, 3)

    simulate(main, faults=partition, seconds=10)
    old, new = lives
    assert sites[1] == sites[2] == [old.at, new.at] != [old.at] * 2
    assert seen[1].count(old) == seen[2].count(old) > 0
    for events in seen.values():
        later = events[events.index(old) :]
        failure = next(each for each in later if isinstance(each, tuple))
        assert old not in (*failure, *later[later.index(failure) :])


@cluster_test()
async def test_ranks_go_by_age_and_all_members_monitor_the_same_views(live: Live) -> None:
    """Section 3.2. The oldest member fails, and a new one at its node ranks last."""

    def build(service):
        views = []
        service.on_view(lambda view: views.append(view.members))
        return views

    (a, b, c), _ = await services(live, build)
    first = (a.me, b.me, c.me)
    a.node.abort()
    await until(lambda: b.rank == 0)
    async with a.node.spawn() as node:
        d = serving(node, build)
        await until(lambda: d.tool and len(b.members) == len(c.members) == 3)
        assert b.tool[-3:] == c.tool == [first, first[1:], (b.me, c.me, d.me)]
        assert (b.rank, c.rank, d.rank) == (0, 1, 2)


@cluster_test()
async def test_all_members_have_the_same_configuration_at_each_request(live: Live) -> None:
    """Section 3.3. The requests are CBCASTs, and are in flight while the value changes."""

    def build(service):
        mode = tools.Configuration(service, "mode", int, 0)
        service.entry(lambda request: mode.value, name="mode")
        return mode

    async def ask_after(ms):
        await asyncio.sleep(ms / 1000)
        return tuple((await client.ask("mode")).bodies)

    (a, _, _), client = await services(live, build)
    before = await ask_after(0)
    _, *during = await asyncio.gather(a.tool.set(1), *map(ask_after, range(30)))
    assert {before, *during, await ask_after(0)} == {(0, 0, 0), (1, 1, 1)}


@cluster_test()
async def test_each_message_gets_a_task_at_its_entry(live: Live) -> None:
    """Section 4.1. Neither request can end before the other has begun."""
    both = asyncio.Barrier(2)

    async def meet(request):
        return await both.wait()

    _, client = await services(live, lambda service: service.entry(meet), 1)
    assert sorted(await asyncio.gather(client.call("meet"), client.call("meet"))) == [0, 1]


@cluster_test()
async def test_addresses_of_processes_and_groups_have_eight_bytes_and_are_interchangeable(live: Live) -> None:
    """Section 4.1."""
    one, two, _ = await live.start()
    async with one.join("g") as group:
        await anext(group)
        for address, receive in ((group.address, lambda: anext(group)), (await one.ready(), one.receive)):
            assert 0 < address < 1 << 64
            await two.cbcast(address, "hello")
            assert (await receive()).body == "hello"
