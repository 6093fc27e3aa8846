"""A successor takes over the rank of a member."""

import asyncio
import contextlib
import random
from types import SimpleNamespace

import pytest

import vsync
from support import effort
from support.node_clusters import Live, Log, cluster_test, until
from support.services import VIRTUAL, services, serving
from vsync import tools
from vsync.testing import simulate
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


@pytest.mark.parametrize("others", [0, 1])
@cluster_test(worlds=("virtual",))
async def test_a_successor_that_becomes_the_oldest_while_it_loads_takes_the_time(live: Live, others: int) -> None:
    """A client that asks meanwhile waits. Only if no other member is left does the time start from its own host."""
    now, is_loading = asyncio.get_running_loop().time, asyncio.Event()

    async def load(data: bytes) -> None:
        if service_has_started:
            is_loading.set()
            await asyncio.sleep(0.3)

    def build(service: Service) -> tools.Migration:
        service.states["slow"] = SimpleNamespace(save=bytes, load=load)
        service.clock = tools.Clock(service, local=lambda: 1000 * service.me.site + now())
        return tools.Migration(service)

    async def ask_when_loading() -> float:
        await is_loading.wait()
        old.node.abort()
        await asyncio.sleep(0.1)
        return await tools.Clock(client).now()

    service_has_started = False
    (old, *rest), client = await services(live, build, 1 + others)
    service_has_started, asking = True, asyncio.create_task(ask_when_loading())
    async with live.nodes[3].spawn() as node, build(Service(node, "s")).replacing(old.me) as new:
        await asyncio.sleep(3)
        times = [await asking, *[await each.clock.now() for each in (new, *rest)]]
        assert {each // 1000 for each in times} == {1 if others else 3}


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


def with_locks(service: Service) -> tools.Migration:
    service.locks = tools.Semaphores(service)
    return tools.Migration(service)


def taken(service: Service) -> list[str]:
    return sorted(service.locks._replica.machine.lines)


async def entered(node: vsync.Node, old: Service | None = None, build=with_locks) -> Service:
    """A member in a new process, which stays in the group until ``leave``, even if it has been replaced."""
    service = Service(await node.spawn().__aenter__(), "s")
    migration, has_entered, may_leave = build(service), asyncio.Event(), asyncio.Event()

    async def stay() -> None:
        with contextlib.suppress(vsync.Excluded):
            async with migration.replacing(old.me) if old else service:
                has_entered.set()
                await may_leave.wait()

    async def leave() -> None:
        may_leave.set()
        await task
        await asyncio.sleep(0.5)

    task, service.leave = asyncio.create_task(stay()), leave
    await has_entered.wait()
    return service


@pytest.mark.guarantee("LockKeptProp")
@pytest.mark.parametrize("first_leaves", ["before the second migration", "before the second member", "last"])
@cluster_test(worlds=("virtual",))
async def test_a_lock_follows_its_member_through_two_migrations(live: Live, first_leaves: str) -> None:
    """The replaced members may leave in any order."""
    nodes = await live.start()
    a = await entered(nodes[0])
    token = await a.locks.acquire("shard")
    b = await entered(nodes[1], a)
    if first_leaves == "before the second migration":
        await a.leave()
    c = await entered(nodes[2], b)
    for each in (b, a) if first_leaves == "last" else (a, b):
        assert c.locks.held() == {"shard": [token]}
        await each.leave()
    c.locks.release("shard")
    await until(lambda: not taken(c))


@cluster_test(worlds=("virtual",))
async def test_a_replaced_member_cannot_release_the_lock_of_its_heir_at_the_same_node(live: Live) -> None:
    """The members would accept that release, since it comes from the holder's node."""
    node, *_ = await live.start()
    old = await entered(node)
    token = await old.locks.acquire("shard")
    new = await entered(node, old)
    await old.leave()
    with pytest.raises(vsync.Refused):
        old.locks.release("shard")
    await asyncio.sleep(1)
    assert new.locks.held() == {"shard": [token]}


@pytest.mark.guarantee("NoOrphanProp")
@cluster_test(worlds=("virtual",))
async def test_the_lock_of_an_entry_passes_on_only_if_the_entry_has_ended(live: Live) -> None:
    """That of one which is cut off would be released by nobody, so the next in line is told that it is abandoned."""

    def build(service: Service) -> tools.Migration:
        @service.entry
        async def work(request: tools.Request[int]) -> None:
            await asyncio.create_task(service.locks.acquire(f"{request.body} s"))
            await asyncio.sleep(request.body)

        return with_locks(service)

    (old,), client = await services(live, build, 1)
    for seconds in (2, 50):
        await client.send("work", seconds)
    await until(lambda: len(taken(old)) == 2)
    new = await entered(client.node, old, build)
    await asyncio.sleep(3)
    old.node.abort()
    await until(lambda: len(new.group.view.members) == 1)
    assert list(new.locks.held()) == ["2 s"]
    with pytest.raises(tools.Abandoned):
        await new.locks.acquire("50 s")
    new.locks.free("50 s")
    await until(lambda: taken(new) == ["2 s"])


@pytest.mark.guarantee("NothingLeftInv")
@cluster_test(worlds=("virtual",))
async def test_a_replaced_process_joins_again_like_any_other(live: Live) -> None:
    """Its successor keeps its place."""
    (old,), client = await services(live, with_locks, 1)
    new = await entered(client.node, old)
    await old.task
    again = serving(old.node, with_locks)
    await asyncio.sleep(1)
    assert new.members == again.members == (new.me, old.me)


@pytest.mark.guarantee("NothingLeftInv")
@pytest.mark.parametrize("has_joined", [False, True])
@pytest.mark.parametrize("tries_again", [False, True])
@cluster_test(worlds=("virtual",))
async def test_a_migration_that_is_given_up_is_undone(live: Live, has_joined: bool, tries_again: bool) -> None:
    """The process can try again at once, or join as an ordinary member, which inherits nothing."""
    (old,), client = await services(live, with_locks, 1)
    await old.locks.acquire("shard", free_on_failure=True)

    def give_up(*_: object):
        raise TimeoutError

    migration = with_locks(Service(client.node, "s"))
    if has_joined:
        migration.service._member.hooks.warm_ups.append(give_up)
    else:
        migration.service._member.join = give_up
    with pytest.raises(TimeoutError):
        await migration.replacing(old.me).__aenter__()
    migration = with_locks(Service(client.node, "s"))
    async with migration.replacing(old.me) if tries_again else migration.service as new:
        assert new.me in new.members
        await asyncio.sleep(1)
        assert new.members == ((new.me,) if tries_again else (old.me, new.me))
        old.stop()
        await until(lambda: len(new.group.view.members) == 1)
        assert taken(new) == ["shard"] * tries_again


@cluster_test(worlds=("virtual",))
async def test_a_request_that_is_deferred_after_two_migrations_reaches_the_last_successor(live: Live) -> None:
    """The one in between passes it on."""

    def build(service: Service) -> tools.Migration:
        @service.entry
        async def wait(request: tools.Request) -> None:
            await asyncio.sleep(3)
            request.defer()

        migration = tools.Migration(service)
        migration.resumes("wait")(lambda request: "done" if service.me in service.members else request.defer())
        return migration

    (a,), client = await services(live, build, 1)
    call = asyncio.create_task(client.call("wait"))
    await asyncio.sleep(0.5)
    await entered(client.node, await entered(client.node, a, build), build)
    assert await call == "done"


@pytest.mark.parametrize("seed", effort.seeds(2, 100))
def test_each_member_migrates_twice_under_load(seed: int) -> None:
    """No action is cut off or repeated, no call hangs, and the only locks left are those that the members keep."""
    chance, members, begun, ended, calls = random.Random(seed), {}, [], [], []
    nodes, tasks, is_over = {}, [], asyncio.Event()

    async def act(service: Service, action: tuple) -> int:
        begun.append(action)
        name = f"account {chance.randrange(12)}"
        await service.locks.acquire(name)
        try:
            await asyncio.sleep(chance.uniform(0, 0.3))
        finally:
            service.locks.release(name)
        ended.append(action)
        return action[0]

    async def member(node: vsync.Node, old: Service | None, started: asyncio.Future) -> None:
        async with node.spawn() as process:
            service = Service(process, "s")
            migration = with_locks(service)
            service.entry(lambda request: act(service, (request.body, service.me)), name="at all")
            tools.coordinated(service, name="at one")(lambda request: act(service, (request.body,)))
            async with migration.replacing(old.me) if old else service:
                if not old:
                    await service.locks.acquire(f"shard {node.number}")
                started.set_result(service)
                await service.serve()

    async def load(client: tools.Client) -> None:
        while True:
            calls.append(asyncio.create_task(client.call(chance.choice(["at all", "at one"]), len(calls))))
            await asyncio.sleep(chance.uniform(0, 0.2))

    async def start(shard: int, node: vsync.Node) -> None:
        started = asyncio.Future()
        tasks.append(asyncio.create_task(member(node, members.get(shard), started)))
        members[shard] = await started

    async def main(node: vsync.Node) -> dict:
        nodes[node.number] = node
        await start(node.number, node)
        if node.number != 1:
            await is_over.wait()
            return {}
        await asyncio.sleep(1)
        loading = asyncio.create_task(load(tools.Client(node, "s")))
        for shard in chance.sample([1, 2, 3] * 2, 6):
            await asyncio.sleep(chance.choice([0, 0.1, 0.5]))
            await start(shard, nodes[chance.randint(1, 3)])
        await members[1].until(lambda: len(members[1].group.view.members) == 3)
        loading.cancel()
        assert await asyncio.gather(*calls) == list(range(len(calls)))
        await asyncio.sleep(3)
        assert taken(members[1]) == ["shard 1", "shard 2", "shard 3"]
        held = {shard: list(each.locks.held()) for shard, each in members.items()}
        for each in members.values():
            each.stop()
        await asyncio.gather(*tasks)
        is_over.set()
        return held

    assert simulate(main, seed=seed, seconds=30).results[1] == {shard: [f"shard {shard}"] for shard in (1, 2, 3)}
    assert len(set(begun)) == len(begun) == len(ended) > 0
