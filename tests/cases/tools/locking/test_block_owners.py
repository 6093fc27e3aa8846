"""A block is interrupted before the next holder begins, whichever task has entered it."""

import asyncio
import contextlib

import pytest

from support.effort import one_in
from vsync import tools
from vsync.testing import simulate


async def in_a_wrapper(entering):
    async def wrapper():
        await asyncio.gather(entering)
        await asyncio.sleep(0.1)

    await asyncio.create_task(wrapper())


async def in_a_group(entering):
    async with asyncio.TaskGroup() as group:
        group.create_task(entering)
        await asyncio.sleep(0.5)


async def until_cancelled(entering):
    """The task that has entered the block ends by its interruption, and `wait` does not pass that on."""

    async def wrapper():
        await entering
        await asyncio.Event().wait()

    await asyncio.wait([asyncio.create_task(wrapper())])


async def unawaited(entering):
    task = asyncio.create_task(entering)
    while not task.done():
        await asyncio.sleep(0.1)


WAYS = {
    "wait_for": lambda entering: asyncio.wait_for(entering, 5),
    "gather": asyncio.gather,
    "wait": lambda entering: asyncio.wait([asyncio.create_task(entering)], timeout=5),
    "wrapper": in_a_wrapper,
    "group": in_a_group,
    "until cancelled": until_cancelled,
}
BLOCKS = {
    "hold": lambda client, session: tools.Semaphores(client).hold("x"),
    "hold in a session": lambda client, session: tools.Semaphores(client).hold("x", session=session),
    "lead": lambda client, session: tools.Election(client.node, "e").lead(),
    "lead on semaphores": lambda client, session: tools.Election(tools.Semaphores(client), "e").lead(session=session),
    "take": lambda client, session: tools.Queue(client, "q").take(session=session),
}


def called_on_entry(block):
    """Let the task that enters a block also make the call."""

    @contextlib.asynccontextmanager
    async def late(*arguments):
        async with block(*arguments):
            yield

    return late


def two_holders(enter, block, *, by_main=False):
    """Node 3 enters the block, and is partitioned. Return what it and the next holder have noted."""
    events = []

    async def first(node, client):
        try:
            async with contextlib.AsyncExitStack() as stack:
                session = tools.Session(node, timeout=1)
                # Its block is that of another task, so that it does not interrupt this one.
                keeping = asyncio.create_task(keep_open(session))
                stack.callback(keeping.cancel)
                await asyncio.sleep(0.1)
                try:
                    await enter(stack.enter_async_context(block(client, session)))
                    await asyncio.Event().wait()
                finally:
                    events.append("the first stops")
        except tools.LockLost:
            events.append(f"lost, with {asyncio.current_task().cancelling()} cancellations left")

    async def keep_open(session):
        with contextlib.suppress(tools.LockLost):
            async with session:
                await asyncio.Event().wait()

    async def main(node):
        if node.number == 1:
            tools.Semaphores(service := tools.Service(node, "s"))
            jobs = tools.Queue(service, "q")
            async with service:
                await jobs.put(1)
                await service.serve()
        client = tools.Client(node, "s", wait=True)
        if node.number == 3:
            # Unless it does the work itself, nothing connects the task that has opened the node with the block.
            working = first(node, client) if by_main else asyncio.sleep(0, asyncio.create_task(first(node, client)))
            _task = await working
            await asyncio.Event().wait()
        await asyncio.sleep(1)
        async with tools.Session(node) as session, block(client, session):
            events.append("the second begins")

    async def partition(cluster):
        await asyncio.sleep(2)
        cluster.cut(3)

    simulate(main, faults=partition, seconds=8)
    return events


def check_is_interrupted(events):
    assert events[0] == "the first stops"
    assert sorted(events[1:]) == ["lost, with 0 cancellations left", "the second begins"]


@pytest.mark.parametrize("way", one_in(3, WAYS))
def test_a_block_passes_to_the_task_that_was_awaiting_its_own(way):
    check_is_interrupted(two_holders(WAYS[way], BLOCKS["hold"]))


@pytest.mark.parametrize("block", one_in(3, BLOCKS))
def test_each_kind_of_block_does(block):
    check_is_interrupted(two_holders(asyncio.gather, BLOCKS[block]))


@pytest.mark.parametrize("block", BLOCKS)
def test_without_such_a_task_it_passes_to_the_one_that_made_the_call(block, caplog):
    check_is_interrupted(two_holders(unawaited, BLOCKS[block]))
    assert "cancelling the task that opened the node" not in caplog.text


@pytest.mark.parametrize("block", BLOCKS)
def test_if_that_has_ended_too_it_passes_to_the_one_that_opened_the_node(block, caplog):
    check_is_interrupted(two_holders(unawaited, called_on_entry(BLOCKS[block]), by_main=True))
    assert "cancelling the task that opened the node" in caplog.text


def test_a_node_that_is_opened_under_wait_for_counts_as_opened_by_the_task_that_waits():
    async def main(parent):
        async with contextlib.AsyncExitStack() as stack:
            (node,) = await asyncio.gather(stack.enter_async_context(parent.spawn()))
            with contextlib.suppress(tools.LockLost):
                async with contextlib.AsyncExitStack() as leading:
                    await unawaited(leading.enter_async_context(called_on_entry(tools.Election(node, "e").lead)()))
                    node.abort()
                    await asyncio.Event().wait()
        return "interrupted"

    assert simulate(main, nodes=1).results == {1: "interrupted"}


def test_the_block_of_a_session_passes_on_too():
    async def main(node):
        with contextlib.suppress(tools.LockLost):
            async with contextlib.AsyncExitStack() as stack:
                await asyncio.gather(stack.enter_async_context(tools.Session(node, timeout=1)))
                await asyncio.Event().wait()
        return "interrupted"

    async def partition(cluster):
        await asyncio.sleep(1)
        cluster.cut(3)

    assert simulate(main, faults=partition, seconds=8).results == {3: "interrupted"}


@pytest.mark.parametrize("has_heir", [False, True])
def test_a_block_that_no_task_inherits_is_warned_of(has_heir, caplog):
    async def main(node):
        async with contextlib.AsyncExitStack() as stack:
            await (asyncio.gather if has_heir else unawaited)(stack.enter_async_context(tools.Session(node)))

    simulate(main, nodes=1)
    assert caplog.text.count("has entered a block has ended") == (not has_heir)
