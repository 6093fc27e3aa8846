"""Monitors of groups, and conditions that tasks wait for."""

import asyncio

import pytest

import vsync
from support.node_clusters import Live, cluster_test, until
from support.services import VIRTUAL, services, serving
from vsync import tools
from vsync.testing import Cluster, simulate


@cluster_test(worlds=VIRTUAL)
async def test_watching_begins_with_the_present_members_and_survives_the_group(live: Live) -> None:
    """A group of that name may also begin later. A plain monitor ends with its group."""
    (a, b), client = await services(live, lambda service: None, 2)
    node, seen, later = client.node, [], []
    async with (
        tools.watching(node, "s", joined=seen.append, left=seen.append, present=True),
        tools.watching(node, "t", joined=later.append, present=True),
        node.monitor("s") as events,
    ):
        for each in (a, b):
            each.stop()
            await each.task
        assert [event.process async for event in events] == [a.me, b.me]
        c = serving(b.node, lambda service: None)
        async with a.node.join("t"):
            await until(lambda: len(seen) == 5 and later)
    assert (seen, later) == ([a.me, b.me, a.me, b.me, c.me], [a.me])
    with pytest.raises(vsync.Refused, match="no group"):
        await tools.watching(node, "u").__aenter__()


@cluster_test(worlds=("virtual",))
async def test_a_condition_raises_in_the_task_that_waits(live: Live) -> None:
    """The member and other waiters continue, also if the condition raises only once."""
    (a,), _ = await services(live, lambda service: tools.Board(service, "b", int), 1)
    divisors = iter([1, 0, 1, 1, 1])
    waiting = asyncio.gather(a.until(lambda: 0 / next(divisors)), a.tool.wait_for("x"), return_exceptions=True)
    await asyncio.sleep(0.1)
    await a.tool.post("x", 7)
    error, value = await waiting
    assert (type(error), value, a.is_open) == (ZeroDivisionError, 7, True)
    with pytest.raises(vsync.Refused, match="async"):
        await a.until(a.caught_up)


@cluster_test(1, worlds=("virtual",), seconds=20)
async def test_a_name_that_no_group_can_have_is_refused(live: Live) -> None:
    """Even if the group need not exist yet."""
    with pytest.raises(vsync.Refused):
        await tools.watching(*await live.start(), 5, present=True).__aenter__()


def test_an_added_node_joins_once_and_recovers_afterwards() -> None:
    """Also one that does not vote, and so never changes its role."""
    events = []

    async def main(node: vsync.Node) -> None:
        if node.number == 1:
            async with node.monitor() as changes:
                async for change in changes:
                    events.append((type(change).__name__, change.site.site))

    async def grow(cluster: Cluster) -> None:
        await asyncio.sleep(0.5)
        for voting in (True, False):
            number = await cluster.add(voting=voting)
            await asyncio.sleep(1)
            cluster.crash(number)
            cluster.start(number)
            await asyncio.sleep(2)

    simulate(main, nodes=2, faults=grow, directories=True, seconds=8)
    assert events == [(kind, number) for number in (3, 4) for kind in ("SiteJoined", "SiteFailed", "SiteRecovered")]
