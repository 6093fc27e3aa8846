"""Leases on whole nodes: what an application sees in a partition."""

import asyncio
import contextlib

import pytest

import vsync
from support import effort
from support.node_clusters import Live, Log, Member, cluster_test, until
from vsync import tools
from vsync.testing import block, simulate


def holders_under(fault, **options):
    """Node 1 takes a lock, then the fault strikes. Return who began and ended holding, in order."""
    events = []

    async def main(node):
        locks = tools.Semaphores(service := tools.Service(node, "jobs"))
        async with service:
            await asyncio.sleep(node.number / 10)
            if node.number < 3 and len(events) < 2:
                async with locks.hold("job"):
                    events.append(f"{node.number} holds")
                    try:
                        await asyncio.sleep(60)
                    finally:
                        events.append(f"{node.number} stops")
            await service.serve()

    async def faults(cluster):
        await asyncio.sleep(1)
        fault(cluster)
        await asyncio.sleep(8)
        seen.extend(events)

    seen = []
    simulate(main, faults=faults, seconds=10, **options)
    return seen


@pytest.mark.parametrize("daemons", [False, True])
@pytest.mark.parametrize(
    "fault",
    [
        lambda cluster: cluster.cut(1),
        lambda cluster: cluster.cut(1, direction="in"),
        lambda cluster: cluster.cut(1, direction="out"),
        lambda cluster: cluster.cut(1, reject=True),
    ],
)
def test_a_holder_stops_before_the_next_one_begins(fault, daemons):
    """Also behind a firewall that refuses connections, as long as that is not trusted."""
    assert holders_under(fault, daemons=daemons, trust_refusals=False) == ["1 holds", "1 stops", "2 holds"]


def test_a_holder_is_told_although_its_daemon_is_frozen():
    """It counts the lease on its own clock."""
    seen = holders_under(lambda cluster: cluster.pause(1, only="daemon"), daemons=True)
    assert seen == ["1 holds", "1 stops", "2 holds"]


@pytest.mark.parametrize("daemons", [False, True])
def test_has_majority_follows_the_clock(daemons):
    """Nobody could tell the process of the end: its loop was blocked, or its daemon is frozen."""

    async def main(node):
        if node.number == 1:
            await asyncio.sleep(0.5)
            assert node.status()["ready"]
            await asyncio.sleep(4) if daemons else block(4)
            return node.has_majority, node.status()["has_majority"]

    async def freeze(cluster):
        await asyncio.sleep(1)
        if daemons:
            cluster.pause(1, only="daemon")

    assert simulate(main, faults=freeze, daemons=daemons, seconds=6).results[1] == (False, False)


@pytest.mark.parametrize("daemons", [False, True])
@pytest.mark.parametrize("seed", effort.seeds(1, 5))
@pytest.mark.parametrize("fault", ["outage", "two restart"])
def test_a_lost_lock_that_nobody_catches_loses_no_state(fault, seed, daemons):
    """Each member holds a lock, so each block ends, although nobody is excluded."""
    logs, starts = {}, []

    async def main(node):
        starts.append(node.number)
        log = Log(["precious"] if len(starts) <= 3 else [])
        locks = tools.Semaphores(service := tools.Service(node, "s", state=log, in_memory=True))
        async with service, asyncio.TaskGroup() as tasks, locks.hold(node.address):
            logs[node.number] = log
            await tasks.create_task(service.serve())

    async def faults(cluster):
        await asyncio.sleep(1)
        if fault == "outage":
            cluster.partition([1], [2], [3])
        else:
            cluster.crash(2, 3)
        await asyncio.sleep(1.5)
        cluster.heal()
        cluster.start(2, 3)
        logs.clear()

    simulate(main, seed=seed, faults=faults, daemons=daemons, directories=True, seconds=8)
    assert logs == {number: ["precious"] for number in (1, 2, 3)}
    assert starts.count(1) > 1


def test_a_holder_may_block_its_loop_at_a_daemon_that_keeps_its_lease():
    """It could not renew meanwhile, but has lost nothing."""

    async def main(node):
        locks = tools.Semaphores(service := tools.Service(node, "jobs"))
        async with service:
            with contextlib.suppress(tools.LockLost):
                async with locks.hold("job"):
                    for seconds in (0.45, 0.7, 2):
                        block(seconds)
                        await asyncio.sleep(0.3)
                return "kept"

    assert set(simulate(main, daemons=True).results.values()) == {"kept"}


def test_a_block_that_outlasts_the_lease_without_an_await_raises():
    """Its process was excluded meanwhile, and it has not heard of that yet."""
    outcomes = []

    async def main(node):
        locks = tools.Semaphores(service := tools.Service(node, "jobs"))
        async with service:
            await asyncio.sleep(1)
            if node.number == 1 and not outcomes:
                outcomes.append("began")
                async with locks.hold("job"):
                    block(3)
                outcomes.append("ended well")
            await service.serve()

    async def partition(cluster):
        await asyncio.sleep(2)
        cluster.cut(1)

    simulate(main, faults=partition, seconds=8)
    assert outcomes == ["began"]


@cluster_test(5, worlds=("virtual", "virtual daemons"))
async def test_a_group_on_the_minority_side_delivers_nothing(live: Live):
    """Neither a uniform ABCAST nor a flush completes there, although all its members reach each other."""
    nodes = await live.start()
    a, b = Member(nodes[3]), Member(nodes[4])
    await until(lambda: a.size == b.size == 2)
    live.cut(4, 5)
    while await nodes[0].lookup("g"):
        assert a.size == 2
        await asyncio.sleep(0.01)
    assert not nodes[3].has_majority
    await a.group.abcast(1, uniform=True)
    flush = asyncio.create_task(a.group.flush())
    await asyncio.sleep(5)
    assert (a.log, b.log, flush.done()) == ([], [], False)
    live.cuts.clear()
    with pytest.raises(vsync.Excluded):
        await flush


@cluster_test(5, worlds=("virtual", "virtual daemons"))
async def test_a_node_without_a_lease_delivers_nothing_that_reaches_it(live: Live):
    """It still hears one node of the majority."""
    nodes = await live.start()
    a, b = Member(nodes[3]), Member(nodes[4])
    await until(lambda: a.size == b.size == 2)
    live.cut(5)
    live.cuts -= {(live.addresses[3], live.addresses[4]), (live.addresses[4], live.addresses[3])}
    await until(lambda: not nodes[4].has_majority)
    await a.group.cbcast(1)
    await until(b.task.done)
    assert (a.log, b.log) == ([1], [])


@cluster_test(worlds=("virtual", "virtual daemons"))
async def test_nothing_is_lost_in_an_outage(live: Live):
    """What waited for the lease is delivered afterwards, and the application is told of both changes."""
    a, b, c = await live.members()
    async with live.nodes[1].monitor_majority() as events:
        live.cut(1)
        live.cut(2)
        assert await anext(events) == vsync.Majority(present=False)
        await asyncio.sleep(0.1)  # a process at a daemon is told a little early
        await a.group.cbcast(1)
        await asyncio.sleep(3)
        assert (a.log, live.supervisor(1).counts["multicasts"]) == ([], 0)
        live.cuts.clear()
        assert await anext(events) == vsync.Majority(present=True)
    await until(lambda: a.log == b.log == c.log == [1])


@pytest.mark.parametrize(
    ("how", "trusted", "is_quick"), [("killed", True, True), ("killed", False, False), ("closed", False, True)]
)
def test_the_others_wait_for_a_lease_only_if_it_may_still_be_held(how, trusted, is_quick):
    """A node that closes returns its lease; a refused connection ends it only if that is trusted."""

    async def faults(cluster):
        await cluster.ready()
        await asyncio.sleep(2)
        if how == "closed":
            await cluster.nodes[3].__aexit__(None)
        cluster.crash(3)
        await asyncio.sleep(0.4)
        assert (len(cluster.nodes[1].status()["sites"]) == 2) == is_quick
        await asyncio.sleep(0.7)
        assert len(cluster.nodes[1].status()["sites"]) == 2

    simulate(lambda node: node.ready(), faults=faults, seconds=60, trust_refusals=trusted)


@cluster_test(worlds=("virtual",), remember=True, trust_refusals=False)
async def test_a_witness_keeps_the_promises_of_its_site(live: Live):
    """Node 3 has its lease from node 2, which restarts before it hears that node 1 proposes a view without node 3."""
    await live.members()
    await asyncio.sleep(0.5)
    (one, two, three), first, third = live.addresses, live.supervisor(1).driver, live.supervisor(3).driver
    live.cuts |= {(one, three), (three, one)}
    await asyncio.sleep(0.8)
    live.cuts.add((one, two))
    await until(lambda: first.site.views.accepted)
    live.crash(2)
    live.cuts |= {(two, three), (three, two)}
    live.cuts.remove((one, two))
    await live.start(2)
    await until(lambda: first.site.views.is_outsider(third.site.who), seconds=5)
    assert third.now_ms() >= third.lease_ends_ms


@pytest.mark.parametrize(("fail", "repair"), [("pause", "resume"), ("crash", "start")], ids=["frozen", "restarting"])
def test_a_spawned_process_waits_for_its_daemon_like_the_first_one(fail: str, repair: str) -> None:
    """An error would end a program that has been running."""

    async def main(node: vsync.Node) -> float:
        await asyncio.sleep(2)
        async with node.spawn() as other:
            await other.ready()
            return asyncio.get_running_loop().time() - began[0]

    async def faults(cluster) -> None:
        await asyncio.sleep(1)
        began.append(asyncio.get_running_loop().time())
        getattr(cluster, fail)(1, only="daemon")
        await asyncio.sleep(12)
        getattr(cluster, repair)(1)

    began = []
    assert simulate(main, nodes=1, daemons=True, faults=faults, seconds=20).results[1] >= 12


def test_a_monitor_that_begins_at_a_frozen_daemon_reports_the_loss_once() -> None:
    """Losses and returns alternate."""

    async def main(node):
        await asyncio.sleep(4)
        async with node.monitor_majority() as events:
            return [(await anext(events)).present for _ in range(2)]

    async def freeze(cluster):
        await asyncio.sleep(1)
        cluster.pause(1, only="daemon")
        await asyncio.sleep(5)
        cluster.resume(1, only="daemon")

    assert simulate(main, nodes=1, daemons=True, faults=freeze, seconds=60).results[1] == [False, True]
