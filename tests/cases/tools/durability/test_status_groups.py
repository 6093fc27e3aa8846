"""A status is shown as long as any block has a reason for it."""

import asyncio

from hypothesis import given, settings
from hypothesis import strategies as st

from vsync import Excluded, tools
from vsync.testing import simulate
from vsync.tools.durability.status_groups import StatusGroups

moments = st.sampled_from([0, 0.001, 0.005, 0.02, 0.3])


@settings(max_examples=20)
@given(st.lists(st.tuples(moments, moments, moments), min_size=2, max_size=4))
def test_blocks_may_overlap_in_any_way(blocks):
    """Each begins at some time, lasts a while, and may be cancelled, also while its process joins or leaves."""

    async def block(node, showing, after, seconds, limit):
        await asyncio.sleep(after)
        async with asyncio.timeout(limit or None), showing("vsync.status"):
            await asyncio.sleep(seconds)
            assert await node.lookup("vsync.status")

    async def main(node):
        await node.ready()
        if node.number == 1:
            showing = StatusGroups(tools.Service(node, "s")._member).showing
            ends = await asyncio.gather(*(block(node, showing, *each) for each in blocks), return_exceptions=True)
            assert all(each is None or isinstance(each, TimeoutError) for each in ends), ends
            await asyncio.sleep(0.2)
            return await node.lookup("vsync.status")

    assert not simulate(main, nodes=2).results[1]


def test_a_member_comes_back_after_its_slow_disk_has_hung_as_well():
    """Its probation and its hung write both show it as sick."""
    members = set()

    async def main(node):
        sales = tools.Counter(service := tools.Service(node, "till"), "sales")
        tools.Recovery(service)
        try:
            async with service:
                members.add(node.number)
                while node.number == 1:
                    await sales.add()
                    await asyncio.sleep(0.5)
                await service.serve()
        except Excluded:
            members.discard(node.number)
            raise

    async def faults(cluster):
        await asyncio.sleep(3)
        cluster.slow_disk(3, 0.6)
        await asyncio.sleep(12)
        cluster.hang_disk(3)
        await asyncio.sleep(12)
        assert members == {1, 2}
        cluster.repair_disk(3)

    simulate(main, faults=faults, directories=True, seconds=38)
    assert members == {1, 2, 3}
