"""Transactions on nodes."""

import asyncio
import contextlib

import pytest

import vsync
from support.node_clusters import Live, cluster_test
from support.services import VIRTUAL, services
from vsync import tools


@cluster_test(worlds=VIRTUAL)
async def test_transactions_nest_and_isolate(live: Live) -> None:
    """A child aborts alone; two at once lose no update; others see nothing before the commit, or after a failure."""
    (a, b), _ = await services(live, lambda service: tools.Store(service, "t", int), 2)

    async def add(block, amount: int) -> int:
        async with block as transaction:
            before = await transaction.get("x", for_update=True) or 0
            await transaction.put("x", before + amount)
            return before // (amount != 100)

    async with a.tool.transaction() as outer:
        await asyncio.gather(*(add(outer.nested(), amount) for amount in (1, 100, 2)), return_exceptions=True)
        other = asyncio.create_task(add(b.tool.transaction(), 10))
        await asyncio.sleep(1)
        assert (await outer.get("x"), other.done()) == (3, False)
        assert await a.tool.snapshot() == await b.tool.snapshot() == {}
    assert await other == 3
    assert await a.tool.snapshot() == {"x": 13}
    with pytest.raises(vsync.Refused, match="has ended"):
        await outer.get("x")
    with contextlib.suppress(vsync.Excluded):
        async with a.tool.transaction() as outer:
            await outer.put("x", 0)
            (await a.node._sending_process()).line.fail("killed")
    assert await add(b.tool.transaction(), 0) == 13


@cluster_test(worlds=("virtual",))
async def test_a_request_that_is_given_up_blocks_no_reader_behind_it(live: Live) -> None:
    """That holds although its transaction stays open."""
    (a, b), client = await services(live, lambda service: tools.Store(service, "t", int), 2)
    async with a.tool.transaction() as reader, b.tool.transaction() as writer:
        await reader.get("x")
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(writer.put("x", 1), 1)
        assert await asyncio.wait_for(tools.Store(client, "t", int).snapshot(), 1) == {}


@cluster_test(worlds=("virtual",))
async def test_what_would_hang_or_get_past_a_lock_is_refused(live: Live) -> None:
    """And a semaphore can be released whose task has ended."""
    (a,), client = await services(live, lambda s: (tools.Store(s, "x"), tools.Store(s, "y"), tools.Semaphores(s)), 1)
    x, y, doors = a.tool
    async with x.transaction() as outer, outer.nested():
        for call, message in (
            (x.transaction().__aenter__(), "already has a transaction"),
            (y.transaction(outer).__aenter__(), "not an active transaction of this store"),
            (outer.get("k"), "has an active child"),
            (a.__aenter__(), "has joined 's' before"),
        ):
            with pytest.raises(vsync.Refused, match=message):
                await call
    with pytest.raises(tools.EntryFailed, match="in a transaction"):
        await tools.Item(client, "x").update({})
    await asyncio.create_task(doors.acquire("door"))
    doors.release("door")
    await doors.acquire("door")
