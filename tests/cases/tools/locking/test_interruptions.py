"""What a registry and a job runner need in order to work through blips and restarts without code of their own."""

import asyncio

import pytest

import vsync
from cases.tools.members.test_sessions import build, holding, interrupt
from support.node_clusters import Live, as_in_run, cluster_test, until
from support.services import VIRTUAL, services, serving
from vsync import tools
from vsync.testing import Cluster, simulate

one_node = cluster_test(1, worlds=("virtual",))


@cluster_test(worlds=VIRTUAL)
async def test_watches_and_observers_continue_after_an_exclusion(live: Live) -> None:
    """They do not use up the error about lost multicasts, and end with their node."""
    (a,), client = await services(live, build, 1)
    async with client.node.spawn() as node, tools.Election(a.node, "e").lead():
        client = tools.Client(node, "s")
        changes, leaders = build(client)[0].watch(after=0), tools.Election(node, "e").observe()
        await anext(leaders)
        change, leader = asyncio.create_task(anext(changes)), asyncio.create_task(anext(leaders))
        await asyncio.sleep(0.2)
        await asyncio.gather(interrupt(live, 2), client.send("read map m"), a.tool[0].put("k", 1))
        assert (await change, leader.done()) == (("k", 1, 1), False)
        with pytest.raises(vsync.Excluded, match="may be lost"):
            await node.flush()
        leader.cancel()
        change = asyncio.create_task(anext(changes))
    with pytest.raises(vsync.Excluded):
        await change


@one_node
async def test_a_client_can_wait_for_its_service(live: Live) -> None:
    """After a restart of all nodes, it may be there before any member."""
    (node,) = await live.start()
    with pytest.raises(tools.Unanswered):
        await build(tools.Client(node, "s"))[0].scan()
    putting = asyncio.create_task(build(tools.Client(as_in_run(node), "s", wait=True))[0].put("k", 1, ephemeral=True))
    await asyncio.sleep(1)
    serving(await node.spawn().__aenter__(), build)
    assert await putting == 1
    with pytest.raises(vsync.Refused, match="timeout"):
        tools.Client(node, "s", wait=5)


@pytest.mark.parametrize("is_logged", [False, True])
def test_an_owner_is_told_when_its_keys_are_lost_with_the_map(is_logged: bool) -> None:
    """So it registers again. A key that is put into the new map first does not hide the loss."""
    starts, events, own = [], [], {}

    async def registry(node: vsync.Node) -> dict:
        for key in "xy":
            map, _ = build(service := tools.Service(node, "s", in_memory=True))
            if is_logged:
                tools.Recovery(service)
            async with service:
                hosts, _ = build(tools.Client(node, "s"))
                await hosts.put(key, 1, ephemeral=True)
                await asyncio.sleep(12 if key == "y" else 1)
                keys = await map.scan()
        return keys

    async def main(node: vsync.Node) -> dict:
        if not starts:
            own["registry"] = asyncio.create_task(registry(as_in_run(await node.spawn().__aenter__())))
            await asyncio.sleep(0.5)
            own["holder"] = holding(node, events, 5)
        starts.append(1)
        await build(tools.Client(node, "s"))[0].put("web", len(starts), ephemeral=True)
        return await asyncio.shield(own["registry"]), len(events)

    expected = ({"k": 1, "web": 1, "x": 1, "y": 1}, 1) if is_logged else ({"web": 2, "y": 1}, 2)
    assert simulate(main, nodes=1, directories=True).results[1] == expected


@one_node
async def test_a_job_whose_block_has_ended_is_done_despite_a_cancellation(live: Live) -> None:
    """Otherwise a shutdown at that moment would have it done twice."""
    _, client = await services(live, build, 1)
    await (queue := build(client)[1]).put("job")

    async def work() -> None:
        async with queue.take():
            worker.cancel()

    await until((worker := asyncio.create_task(work())).done)
    assert (worker.cancelled(), await queue.counts()) == (True, (0, 0, 0))


@one_node
async def test_an_exclusion_in_a_task_group_gives_the_job_back(live: Live) -> None:
    """Any other error beside it is a failed attempt."""
    _, client = await services(live, build, 1)
    await (queue := build(client)[1]).put("job", attempts=1)
    for others, counts in (([], (1, 0, 0)), ([ValueError()], (0, 0, 1))):
        with pytest.raises(ExceptionGroup):
            async with queue.take():
                raise ExceptionGroup("tasks", [vsync.Excluded("a blip"), *others])
        assert await queue.counts() == counts


def test_a_hang_right_after_another_does_not_count_against_a_lifetime() -> None:
    """The first one must not pass for the usual speed of the service."""

    async def main(node: vsync.Node) -> int | None:
        map, _ = build(service := tools.Service(node, "s"))
        await asyncio.sleep(node.number / 5)
        async with service:
            await map.put("k", 1, ttl=4)
            await asyncio.sleep(13)
            return await map.get("k")

    async def hang(cluster: Cluster) -> None:
        for pause in (1, 0.3):
            await asyncio.sleep(pause)
            cluster.pause(2, only="application")
            await asyncio.sleep(5)
            cluster.resume(2)

    assert simulate(main, nodes=2, daemons=True, faults=hang, seconds=60).results[1] == 1


@cluster_test(worlds=VIRTUAL)
async def test_requests_that_the_tools_repeat_are_not_reported_as_lost(live: Live) -> None:
    """A watch, a claim and the end of a job are sent into a partition. The application's next call succeeds."""
    _, client = await services(live, build, 1)
    map, queue = build(client)

    async def work() -> None:
        async with queue.take():
            await asyncio.sleep(0.5)

    await queue.put("job")
    async with queue.take():
        await client.node.flush()
        waits = asyncio.gather(interrupt(live, 2), anext(map.watch(after=0)), work())
    await map.put("k", 1)
    await queue.put("next")
    await waits
