"""Single messages, flushes and restarted nodes do not wait for a timer."""

from __future__ import annotations

import asyncio

import pytest

from support import effort
from support.node_clusters import VIRTUAL, Live, cluster_test
from vsync.testing import simulate


@cluster_test(worlds=VIRTUAL)
async def test_acknowledgements_of_single_messages_are_delayed_but_sent(live: Live) -> None:
    """A large message, or one that a flush waits for, is acknowledged promptly."""
    member, *_ = await live.members()
    held, clock = live.supervisor(1).driver.site.multicasts.received, asyncio.get_running_loop().time

    async def seconds_until_stable(size: int, *, flush: bool = False) -> float:
        await asyncio.sleep(1)
        began = clock()
        await member.group.cbcast("x" * size)
        await (member.group.flush() if flush else asyncio.sleep(0.001))
        while held:
            await asyncio.sleep(0.001)
        return clock() - began

    assert 0.04 <= await seconds_until_stable(1) < 0.1
    assert await seconds_until_stable(1, flush=True) < 0.03
    assert await seconds_until_stable(100_000) < 0.03


@cluster_test(worlds=VIRTUAL)
async def test_a_flush_is_not_delayed_by_the_acknowledgement_of_other_messages(live: Live) -> None:
    """That acknowledgement may be sent between the flush request and the delivery that it asks about."""
    member, other, _ = await live.members()
    clock, took = asyncio.get_running_loop().time, []
    for pause_ms in range(0, 50, 2):
        await asyncio.sleep(0.2)
        await other.group.cbcast("other")
        await asyncio.sleep(pause_ms / 1000)
        began = clock()
        await member.group.abcast("own", uniform=True)
        await member.group.flush()
        took.append(clock() - began)
    assert max(took) < min(took) + 0.025


@cluster_test(worlds=VIRTUAL)
async def test_a_single_message_does_not_wait_for_the_end_of_the_iteration(live: Live) -> None:
    """That holds if the previous iteration had one message too. After several, the first is batched again."""
    member, *_ = await live.members()
    outbox, site = member.group._process.outbox, live.supervisor(1).driver.site

    async def iteration(bodies: int) -> tuple[int, int]:
        """How many batches the site has taken when the first call returns, and how many there are in all."""
        await asyncio.sleep(0.1)
        sent, batches = site.multicasts.sent, outbox.batches
        await member.group.cbcast("first")
        at_once = site.multicasts.sent - sent
        for _ in range(bodies - 1):
            await member.group.cbcast("further")
        return at_once, outbox.batches - batches

    await iteration(2)
    assert [await iteration(bodies) for bodies in (1, 1, 1, 5, 5, 1)] == [
        (0, 1),
        (1, 1),
        (1, 1),
        (1, 2),
        (0, 1),
        (0, 1),
    ]


@pytest.mark.parametrize("seed", effort.seeds(3, 10))
def test_a_restarted_node_is_admitted_on_its_first_request(seed: int) -> None:
    """The others drop a request that arrives before the node has announced its site; the link resends it much later."""
    joined, took = [], []

    async def main(node):
        async with node.join("group"):
            joined.append(asyncio.get_running_loop().time())
            await asyncio.Event().wait()

    async def faults(cluster):
        await asyncio.sleep(1)
        cluster.crash(3)
        await asyncio.sleep(3)
        began = asyncio.get_running_loop().time()
        cluster.start(3)
        await asyncio.sleep(2)
        took.append(joined[3] - began)
        cluster.crash(1, 2, 3)

    simulate(main, seed=seed, faults=faults, seconds=60)
    assert took[0] < 0.4
