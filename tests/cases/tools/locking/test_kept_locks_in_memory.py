"""In a service without a log, a partition leaves a lock taken only if its holder has really not released it."""

import asyncio
import contextlib

import pytest

import vsync
from vsync import tools
from vsync.testing import simulate

CUT_AT, HEALED_AT = 3, 7
"""Node 3 is partitioned between these times."""


async def sleep_until(seconds, began):
    await asyncio.sleep(began + seconds - asyncio.get_running_loop().time())


def is_free_afterwards(use, *, is_member, is_contended=False):
    """Let node 3 use the lock "x" around its partition, and return whether node 2 can take it long afterwards.

    If the lock is contended, node 2 holds it at first, and releases it before the others have noticed the partition.
    """
    outcome = []

    async def main(node):
        began = asyncio.get_running_loop().time()
        if node.number == 1:
            service = tools.Service(node, "s")
            tools.Semaphores(service)
            await service.serve()
        await asyncio.sleep(node.number / 2)
        handle = tools.Service(node, "s") if is_member and node.number == 3 else tools.Client(node, "s")
        locks = tools.Semaphores(handle)
        if node.number == 3:
            with contextlib.suppress(vsync.Excluded):
                async with handle if is_member else contextlib.nullcontext():
                    await use(node, locks, began)
        else:
            if is_contended:
                await locks.acquire("x")
                await sleep_until(CUT_AT + 0.3, began)
                locks.release("x")
            await sleep_until(13, began)
            try:
                async with locks.hold("x"):
                    outcome.append(True)
            except tools.Abandoned:
                outcome.append(False)
        await asyncio.Event().wait()

    simulate(main, faults=partition, seconds=14)
    (is_free,) = outcome
    return is_free


async def partition(cluster):
    await asyncio.sleep(CUT_AT)
    cluster.cut(3)
    await asyncio.sleep(HEALED_AT - CUT_AT)
    cluster.heal()


async def by_acquire(node, locks, began):
    await locks.acquire("x")
    pytest.fail("the token has arrived")


async def by_hold(node, locks, began):
    async with locks.hold("x", free_on_failure=False):
        pytest.fail("the token has arrived")


async def in_a_session(node, locks, began):
    async with tools.Session(node, timeout=2) as session, locks.hold("x", free_on_failure=False, session=session):
        pytest.fail("the token has arrived")


@pytest.mark.parametrize("is_member", [False, True])
@pytest.mark.parametrize("wait", [by_acquire, by_hold, in_a_session])
def test_a_grant_to_a_partitioned_waiter_is_given_back(wait, is_member):
    assert is_free_afterwards(wait, is_member=is_member, is_contended=True)


@pytest.mark.parametrize(
    ("is_member", "seconds"), [(False, CUT_AT + 0.3), (True, CUT_AT + 0.3), (False, HEALED_AT + 3)]
)
def test_a_release_during_or_after_a_partition_takes_effect(is_member, seconds):
    async def use(node, locks, began):
        await locks.acquire("x")
        await sleep_until(seconds, began)
        locks.release("x")
        await asyncio.Event().wait()

    assert is_free_afterwards(use, is_member=is_member)


def test_the_lock_of_a_partitioned_holder_that_does_not_release_it_stays_taken():
    async def use(node, locks, began):
        await locks.acquire("x")
        await sleep_until(HEALED_AT + 3, began)
        with pytest.raises(vsync.Excluded):
            locks.held()

    assert not is_free_afterwards(use, is_member=False)


def test_an_heir_repeats_the_release_of_an_inherited_lock():
    members, outcome = {}, []

    async def main(node):
        began = asyncio.get_running_loop().time()
        await asyncio.sleep(node.number / 2)
        service = members[node.number] = tools.Service(node, "s")
        locks, migration = tools.Semaphores(service), tools.Migration(service)
        with contextlib.suppress(vsync.Excluded):
            async with migration.replacing(members[2].me) if node.number == 3 else service:
                if node.number == 1:
                    await sleep_until(13, began)
                    async with locks.hold("x"):
                        outcome.append("free")
                elif node.number == 2:
                    await locks.acquire("x")
                else:
                    await sleep_until(CUT_AT + 0.3, began)
                    locks.release("x")
                await service.serve()
        await asyncio.Event().wait()

    simulate(main, faults=partition, seconds=14)
    assert outcome == ["free"]


def test_an_heir_repeats_its_release_while_a_logged_service_is_down():
    """The heir has never asked for a lock, but must not take the service for one that has lost its locks."""
    members, outcome = {}, []

    def build(node):
        service = members[node.number] = tools.Service(node, "s")
        tools.Recovery(service)
        return service, tools.Semaphores(service), tools.Migration(service)

    async def main(node):
        began = asyncio.get_running_loop().time()
        service, locks, _ = build(node)
        async with service:  # the first start needs all nodes
            await sleep_until(1, began)
            if node.number == 1:
                await sleep_until(HEALED_AT - 2, began)
            elif node.number == 2:
                await locks.acquire("x")
                await service.serve()
        if node.number == 3:
            service, locks, migration = build(node)
            with contextlib.suppress(vsync.Excluded):
                async with migration.replacing(members[2].me):
                    await sleep_until(CUT_AT + 0.3, began)
                    locks.release("x")
                    await service.serve()
        await sleep_until(HEALED_AT + 4, began)
        service, locks, _ = build(node)
        async with service:
            if node.number == 1:
                await asyncio.sleep(2)
                async with locks.hold("x"):
                    outcome.append("free")
            await service.serve()

    simulate(main, faults=partition, directories=True, seconds=15)
    assert outcome == ["free"]


def test_a_client_is_told_that_its_lock_was_lost_with_the_last_member():
    async def main(node):
        if node.number == 1:
            service = tools.Service(node, "s")
            tools.Semaphores(service)
            async with service:
                await asyncio.sleep(2)
        if node.number == 3:
            locks = tools.Semaphores(tools.Client(node, "s", wait=True))
            await locks.acquire("x")
            await asyncio.sleep(3)
            with pytest.raises(tools.Unanswered, match="lost its locks"):
                locks.release("x")

    simulate(main)


@pytest.mark.parametrize("has_released", [False, True], ids=["it waits", "it has released"])
def test_a_node_neither_waits_nor_warns_when_the_last_member_has_left(has_released, caplog):
    """There is nothing left to release, so the node must not keep trying until it closes."""

    async def main(node):
        service = tools.Service(node, "s")
        locks = tools.Semaphores(service)
        async with service:
            await locks.acquire("x", detached=True)
            if has_released:
                locks.release("x")
            else:
                waiter = asyncio.create_task(locks.acquire("x"))
                await asyncio.sleep(0.1)
        if not has_released:
            with pytest.raises(vsync.Refused):
                await waiter

    simulate(main, nodes=1)
    assert "may stay taken" not in caplog.text
