"""Leader election."""

import asyncio
import contextlib

import pytest

import vsync
from support.effort import one_in
from support.node_clusters import Live, cluster_test, until
from support.services import VIRTUAL
from vsync import tools
from vsync.testing import simulate


def candidate(node: vsync.Node, value: str, events: list) -> asyncio.Task:
    async def lead() -> None:
        async with tools.Election(node, "e", str).lead(value) as token:
            events.append((value, token))
            try:
                await asyncio.Event().wait()
            finally:
                events.append((value, None))

    return asyncio.create_task(lead())


@cluster_test(worlds=VIRTUAL)
async def test_candidates_lead_in_turn_and_stop_before_the_next_begins(live: Live) -> None:
    """Tokens grow. A second task of a process waits for the first. Observers follow, also when nobody leads."""
    one, two, three = await live.start()
    election, events, tasks = tools.Election(three, "e", str), [], []
    leaders = election.observe()
    assert (await election.leader(), await anext(leaders)) == (None, None)
    for node, value in ((one, "a"), (two, "b"), (two, "c")):
        tasks.append(candidate(node, value, events))
        await asyncio.sleep(0.2)
    assert await election.leader() == await anext(leaders) == (*events[0], await one.ready())
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(anext(leaders), 0.5)
    live.cut(1)
    assert (await anext(leaders)).value == "b"
    with pytest.raises(tools.LockLost, match="no longer lead 'e'"):
        await tasks[0]
    tasks[1].cancel()
    await until(lambda: len(events) == 5)
    assert (await anext(leaders)).value == "c"
    tasks[2].cancel()
    assert await anext(leaders) is None
    assert [value for value, _ in events] == [*"aabbcc"]
    assert events[0][1] < events[2][1] < events[4][1]
    with pytest.raises(vsync.Refused, match="another type"):
        await election.lead(5).__aenter__()


@cluster_test(worlds=("virtual",))
async def test_a_lone_leader_is_replaced_if_it_is_partitioned_while_a_candidate_joins(live: Live) -> None:
    """It is not spared as the last holder of a state."""
    one, two, _ = await live.start()
    events = []
    first = candidate(one, "a", events)
    await until(lambda: events)
    second = candidate(two, "b", events)
    while not two._process or not two._process.memberships:
        await asyncio.sleep(0.0001)
    live.cut(1)
    await until(lambda: len(events) == 3, seconds=2.5)
    second.cancel()
    await asyncio.gather(first, second, return_exceptions=True)


@cluster_test(worlds=VIRTUAL)
async def test_lock_lost_leaves_the_block_before_the_next_leader_begins(live: Live) -> None:
    """So a handler outside the block can stop the job in time. A task cannot be a candidate twice."""
    one, two, _ = await live.start()
    events = []
    first = candidate(one, "a", events)
    first.add_done_callback(lambda task: events.append((type(task.exception()), None)))
    await until(lambda: events)
    second = candidate(two, "b", events)
    await asyncio.sleep(0.2)
    live.cut(1)
    await until(lambda: len(events) == 4)
    assert [what for what, _ in events] == ["a", "a", tools.LockLost, "b"]
    second.cancel()
    async with tools.Election(two, "e").lead(5):
        with pytest.raises(vsync.Refused, match="wait for itself"):
            await tools.Election(two, "e").lead().__aenter__()
        with pytest.raises(vsync.Refused, match="another type"):
            await tools.Election(two, "e", str).leader()
    for wrong in ((two, 5), (tools.Client(two, "s"), "e")):
        with pytest.raises(vsync.Refused, match="takes a node and a str"):
            tools.Election(*wrong)


@cluster_test(1, worlds=("virtual",), seconds=20)
async def test_a_leader_need_not_publish_a_value(live: Live) -> None:
    """Whatever their type. Only one of the readers of an iterator is told of it."""
    election = tools.Election(*await live.start(), "e", str)
    async with election.lead() as token:
        leaders = election.observe()
        first, second = (asyncio.ensure_future(anext(leaders)) for _ in range(2))
        assert (await first)[:2] == (None, token)
    assert await second is None


def test_an_election_on_semaphores_gives_way_to_its_namesake() -> None:
    """It waits for one that leads, and yields to one that comes later. Another name does not count."""
    events = []

    async def lead_without_a_service(node: vsync.Node, begin: float, seconds: float) -> None:
        await asyncio.sleep(begin)
        async with node.spawn() as other, tools.Election(other, "cron").lead():
            events.append("old begins")
            await asyncio.sleep(seconds)
            events.append("old ends")

    async def lead_until_the_other_comes(locks: tools.Semaphores, tasks: asyncio.TaskGroup) -> None:
        async with tools.Election(locks, "cron").lead():
            events.append("new begins")
            tasks.create_task(lead_without_a_service(locks.service.node, 0, 7))
            await asyncio.sleep(6)

    async def main(node: vsync.Node) -> None:
        locks = tools.Semaphores(service := tools.Service(node, "s"))
        async with service, asyncio.TaskGroup() as tasks:
            tasks.create_task(lead_without_a_service(node, 0, 3))
            await asyncio.sleep(1)
            async with tools.Election(locks, "other").lead():
                events.append("another leads")
            with pytest.raises(tools.LockLost, match="without a service"):
                await lead_until_the_other_comes(locks, tasks)
            events.append("new ends")

    simulate(main, nodes=1, seconds=20)
    assert events == ["old begins", "another leads", "old ends", "new begins", "new ends", "old begins", "old ends"]


@pytest.mark.parametrize("seed", one_in(2, range(6)))
def test_candidates_of_the_two_kinds_that_begin_together_lead_in_turn(seed: int) -> None:
    """One of them sees the other, whichever is a little ahead."""
    steps = []

    async def main(node: vsync.Node) -> None:
        locks = tools.Semaphores(service := tools.Service(node, "s"))
        async with service:
            await asyncio.sleep(2 + (node.number == 2) * seed / 400 - asyncio.get_running_loop().time())
            if node.number < 3:
                async with tools.Election(locks if node.number == 1 else node, "cron").lead():
                    steps.append("begins")
                    await asyncio.sleep(1)
                    steps.append("ends")
            await service.serve()

    simulate(main, seed=seed, seconds=12)
    assert steps == ["begins", "ends"] * 2


def test_candidates_that_stand_in_both_kinds_exclude_those_of_either() -> None:
    """That is how a running program changes from one kind to the other. It works because the kinds are independent."""
    for other_kind in "node", "locks":
        steps = []

        async def main(node: vsync.Node, other_kind=other_kind, steps=steps) -> None:
            locks = tools.Semaphores(service := tools.Service(node, "s"))
            elections = {"node": tools.Election(node, "cron"), "locks": tools.Election(locks, "cron")}
            async with service:
                async with contextlib.AsyncExitStack() as leading:
                    for kind in elections if node.number == 1 else [other_kind]:
                        await leading.enter_async_context(elections[kind].lead())
                    steps.append("begins")
                    await asyncio.sleep(0.5)
                    steps.append("ends")
                await service.serve()

        simulate(main, nodes=2, seconds=2)
        assert steps == ["begins", "ends"] * 2
