"""Claims of Birman and Joseph 1987, each in one short run, as an application sees them."""

import asyncio

import pytest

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


@cluster_test(worlds=("virtual",))
async def test_a_process_creates_looks_up_joins_and_leaves_several_groups(live: Live) -> None:
    """Section 3.2. The third node has no member, and yet finds the groups by their names."""
    one, two, three = await live.start()

    async def members(name):
        await asyncio.sleep(0.1)
        return [*await three.lookup(name)]

    assert await members("g") == []
    async with one.join("g") as first, one.join("h"):
        async with two.join("g") as second:
            assert await members("g") == [first.me, second.me]
        assert await members("g") == await members("h") == [first.me]


@cluster_test(worlds=("virtual",))
async def test_no_indirect_read_misses_an_asynchronous_update(live: Live) -> None:
    """Sections 1 and 3.4. The writer does not wait, and tells another member, which then reads at all of them."""

    class Last:
        value = 0

        def update(self, value: int) -> None:
            self.value = value

    def build(service):
        item = tools.Replicated(service, "last", Last, updates="cbcast")
        service.entry(lambda request: item.data.value, name="value")
        return item

    (a, b, c), _ = await services(live, build)
    await a.tool.send(7)
    assert c.tool.data.value == 0
    await a.node.cbcast(b.me, "written")
    await b.node.receive()
    assert (await b.ask("value")).bodies == [7, 7, 7]


@cluster_test(worlds=("virtual",))
async def test_a_semaphore_is_granted_in_fifo_order(live: Live) -> None:
    """Section 3.5. The order is that of the requests, and not that of the ranks."""
    (a, b, c), _ = await services(live, tools.Semaphores)
    holders = []

    async def take(member, after_seconds):
        await asyncio.sleep(after_seconds)
        async with member.tool.hold("s"):
            holders.append(member)
            await asyncio.sleep(0.3)

    await asyncio.gather(take(b, 0), take(c, 0.1), take(a, 0.2))
    assert holders == [b, c, a]


@cluster_test(worlds=("virtual",))
async def test_only_participants_act_and_the_caller_learns_when_all_have_failed(live: Live) -> None:
    """Section 6. The member that is not in `plist` survives, but its null reply has told the caller not to wait."""
    acted = []

    def build(service):
        @tools.coordinated(service, participants=lambda request: request.members[:2])
        def fail(request):
            acted.append(service.me)
            service.node.abort()

    (a, b, _), client = await services(live, build)
    with pytest.raises(tools.Unanswered, match="1 skipped and 2 failed"):
        await client.call("fail")
    assert sorted(acted) == [a.me, b.me]
