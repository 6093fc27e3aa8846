"""What a session promises at all its services together. Each test asserts one guarantee of `Ownership.tla` alone."""

import asyncio
import contextlib

import pytest

import vsync
from support.node_clusters import Live, cluster_test, until
from vsync import tools

SERVICES, MAPS = ("a", "b"), ("m", "n")
HELD, RELEASED = [1] * 4, [None] * 4
three_nodes = cluster_test(worlds=("virtual",), seconds=15)


class Keys:
    """Two services at the first node, each with two maps. A holder has an ephemeral key in each map."""

    def __init__(self, node: vsync.Node) -> None:
        services = [tools.Service(node, name) for name in SERVICES]
        self.maps = [tools.Map(service, name, int) for service in services for name in MAPS]
        self.serving = asyncio.gather(*(service.serve() for service in services), return_exceptions=True)
        self.is_relied_on = False

    @classmethod
    async def held(cls, live: Live, timeout: float) -> "Keys":
        """The keys, once the last node holds them."""
        nodes = await live.start()
        keys = cls(nodes[0])
        keys.holder = asyncio.create_task(keys._hold(nodes[-1], timeout))
        await until(lambda: keys.is_relied_on)
        return keys

    async def _hold(self, node: vsync.Node, timeout: float) -> None:
        with contextlib.suppress(tools.LockLost):
            async with tools.Session(node, timeout=timeout) as session:
                for service in SERVICES:
                    for name in MAPS:
                        await tools.Map(tools.Client(node, service, wait=True), name, int).put(
                            "k", 1, ephemeral=session
                        )
                self.is_relied_on = True
                try:
                    await asyncio.Event().wait()
                finally:
                    self.is_relied_on = False

    async def values(self) -> list[int | None]:
        return [await each.get("k") for each in self.maps]


@pytest.mark.guarantee("PatienceInv")
@three_nodes
async def test_a_holder_that_is_back_in_time_keeps_all_that_it_holds(live: Live) -> None:
    """It is excluded meanwhile, so its next process has to renew the session at each service."""
    keys = await Keys.held(live, timeout=4)
    before = await live.nodes[3].ready()
    live.cut(3)
    await asyncio.sleep(2)
    live.cuts.clear()
    await asyncio.sleep(5)
    assert await live.nodes[3].ready() != before
    assert (keys.is_relied_on, await keys.values()) == (True, HELD)


@pytest.mark.guarantee("OneWorkerInv")
@three_nodes
async def test_a_holder_that_stays_away_is_told_before_it_loses_anything(live: Live) -> None:
    keys = await Keys.held(live, timeout=1)
    live.cut(3)
    while (values := await keys.values()) != RELEASED:
        assert values == HELD or not keys.is_relied_on
        await asyncio.sleep(0.1)
    assert not keys.is_relied_on


@cluster_test(1, worlds=("virtual",), seconds=5)
async def test_the_end_of_a_block_releases_all_that_its_session_holds(live: Live) -> None:
    """Nobody has to wait for the timeout."""
    keys = await Keys.held(live, timeout=100)
    keys.holder.cancel()
    await asyncio.wait([keys.holder])
    assert await keys.values() == RELEASED
