"""Transactions in a session's block: each one commits and returns, or is aborted and raises ``Interrupted``."""

import asyncio
import contextlib
import contextvars
import itertools

import pytest

import vsync
from support.node_clusters import Live, cluster_test
from support.services import services, serving
from vsync import tools
from vsync.tools.members import results

one_node = cluster_test(1, worlds=("virtual",), seconds=120)


def build(client: tools.Client) -> tools.Store:
    return tools.Store(client, "t", int)


def logged(service: tools.Service) -> tools.Store:
    tools.Recovery(service)
    return build(service)


def exclude(node: vsync.Node) -> None:
    node._process.line.fail("excluded")


async def increment(store: tools.Store) -> int:
    """Add 1 in the retry loop that every transaction needs, and return the number of attempts."""
    for attempt in itertools.count(1):
        with contextlib.suppress(tools.Deadlock):
            async with store.transaction() as outer, outer.nested() as inner:
                await inner.put("k", (await inner.get("k", for_update=True) or 0) + 1)
            return attempt


async def increment_with_ever_later_exclusions(store: tools.Store, node: vsync.Node) -> list[int]:
    """Fail the process after each number of turns of the event loop, until the failure comes too late."""
    attempts = []
    for turns in itertools.count(0, 2):
        await store.snapshot()
        task = asyncio.create_task(increment(store))
        for _ in range(turns):
            await asyncio.sleep(0)
        if task.done():
            return [*attempts, task.result()]
        exclude(node)
        attempts.append(await task)


@one_node
async def test_each_increment_of_a_client_counts_once(live: Live) -> None:
    """Some exclusions abort the transaction, and the last ones lose only the reply to its commit."""
    (a,), client = await services(live, build, 1)
    async with tools.Session(client.node):
        attempts = await increment_with_ever_later_exclusions(build(client), client.node)
    assert await a.tool.snapshot() == {"k": len(attempts)}
    assert (max(attempts), attempts[-2]) == (2, 1)


@one_node
async def test_the_requests_of_an_aborted_transaction_are_not_reported_as_lost(live: Live) -> None:
    (a,), client = await services(live, build, 1)
    async with tools.Session(client.node):
        with pytest.raises(tools.Interrupted):  # noqa: PT012
            async with build(client).transaction() as transaction:
                locking = asyncio.create_task(transaction.put("k", 100))
                await asyncio.sleep(0)
                exclude(client.node)
                await locking
    await increment(build(client))
    assert await a.tool.snapshot() == {"k": 1}


@one_node
async def test_each_increment_of_a_member_that_rejoins_counts_once(live: Live) -> None:
    (a,), client = await services(live, build, 1)
    store = build(service := tools.Service(client.node, "s", rejoin=True))
    async with service, tools.Session(client.node):
        attempts = await increment_with_ever_later_exclusions(store, client.node)
    assert await a.tool.snapshot() == {"k": len(attempts)}
    assert max(attempts) == 2


@one_node
async def test_a_commit_without_its_locks_overwrites_nothing(live: Live) -> None:
    """The client's next process has another transaction by then, so the members would accept a commit from it."""
    (a,), client = await services(live, build, 1)
    store = build(client)
    async with tools.Session(client.node):
        with pytest.raises(tools.Interrupted) as raised:  # noqa: PT012
            async with store.transaction() as transaction:
                await transaction.put("k", 100)
                send = client.node._process.post

                def lose_the_commit(route, ask) -> None:
                    if getattr(ask, "entry", "") == results.OPEN:
                        exclude(client.node)
                        others.extend(asyncio.create_task(increment(each), context=block) for each in (a.tool, store))
                    send(route, ask)

                others, block = [], contextvars.copy_context()
                live.patch.setattr(client.node._process, "post", lose_the_commit)
        await asyncio.gather(*others)
    assert isinstance(raised.value, vsync.Excluded)
    assert await a.tool.snapshot() == {"k": 2}


@cluster_test(1, worlds=("virtual",), remember=True, seconds=60)
async def test_a_restart_of_the_service_aborts_what_is_open_and_keeps_what_is_committed(live: Live) -> None:
    (node,) = await live.start()
    store = build(tools.Client(node, "s", wait=True))
    service = serving(await node.spawn().__aenter__(), logged)

    async def restart() -> tools.Service:
        service.node.abort()
        await asyncio.sleep(0.5)
        return serving(await node.spawn().__aenter__(), logged)

    async with tools.Session(node):
        with pytest.raises(tools.Interrupted) as raised:  # noqa: PT012
            async with store.transaction() as transaction:
                await transaction.put("k", 100)
                service = await restart()
        assert isinstance(raised.value, tools.Unanswered)
        await increment(store)

        send = service._member.replies.send

        def lose_the_reply_to_the_commit(held) -> None:
            if service.tool._table.data.values["k"] == b"\x01":
                send(held)

        live.patch.setattr(service._member.replies, "send", lose_the_reply_to_the_commit)
        committing = asyncio.create_task(increment(store))
        await asyncio.sleep(0.5)
        assert not committing.done()
        await restart()
        assert (await committing, await store.snapshot()) == (1, {"k": 2})


@one_node
async def test_outside_a_session_an_exclusion_is_no_reason_to_retry(live: Live) -> None:
    _, client = await services(live, build, 1)
    with pytest.raises(vsync.Excluded) as raised:  # noqa: PT012
        async with build(client).transaction() as transaction:
            exclude(client.node)
            await transaction.get("k")
    assert not isinstance(raised.value, tools.Deadlock)
