"""A process freezes at a daemon, while its node runs on. It loses the sessions that have asked for that."""

import asyncio
import contextlib

import pytest

import vsync
from vsync import tools
from vsync.node.values.events import PRESENCE, TIMED_OUT
from vsync.testing import Cluster, block, simulate

FROZEN_AT = 1.5


def now() -> float:
    return asyncio.get_running_loop().time()


def build(service: tools.Client) -> tuple[tools.Map, tools.Queue, tools.Semaphores]:
    return tools.Map(service, "m", int), tools.Queue(service, "q", str), tools.Semaphores(service)


def run(holder, observer, *, frozen_seconds: float = 0, seconds: float, **settings) -> None:
    """Node 1 has the service and the ``observer``. The ``holder`` is a client at node 2, and freezes."""

    async def main(node: vsync.Node) -> None:
        if node.number == 1:
            kit = build(service := tools.Service(node, "s"))
            async with service:
                await observer(*kit)
                await asyncio.Event().wait()
        await holder(node, *build(tools.Client(node, "s", wait=True)))

    async def freeze(cluster: Cluster) -> None:
        if frozen_seconds:
            await asyncio.sleep(FROZEN_AT - now())
            cluster.pause(2, only="application")
            await asyncio.sleep(frozen_seconds)
            cluster.resume(2, only="application")

    simulate(main, nodes=2, daemons=True, faults=freeze, seconds=seconds, **settings)


@pytest.mark.parametrize("timeout", [0, 3])
def test_all_that_a_frozen_session_holds_or_is_offered_passes_on_after_its_timeout(timeout: float) -> None:
    """It holds a key, a lock and a job, and is first in line for another lock and job. Its process is not excluded."""
    passed_on, told, processes, groups = {}, [], [], []

    async def holder(node, map, queue, locks) -> None:
        processes.append(await node.ready())
        try:
            async with tools.Session(node, timeout=timeout, expire_if_frozen=True) as session:
                await map.put("k", 1, ephemeral=session)
                async with locks.hold("held", session=session), queue.take(session=session):
                    waits = locks.hold("offered", session=session), queue.take(session=session)
                    await asyncio.gather(*(each.__aenter__() for each in waits))
        except tools.LockLost as error:
            told.append(str(error))
        processes.append(await node.ready())
        await asyncio.sleep(1.5)
        name = PRESENCE + session._keeper.name
        groups.extend([await node.lookup(name), await node.lookup(TIMED_OUT + name)])

    async def observer(map, queue, locks) -> None:
        async def lock(name: str) -> None:
            async with locks.hold(name):
                passed_on[f"{name} lock"] = now()

        async def job() -> None:
            async with queue.take() as job:
                passed_on[f"{job.body} job"] = now()

        async def key() -> None:
            await anext(map.watch(after=1))
            passed_on["key"] = now()

        async with locks.hold("offered"):
            await queue.put("held")
            await asyncio.sleep(FROZEN_AT + 0.1 - now())
        await queue.put("offered")
        await asyncio.gather(lock("held"), lock("offered"), job(), job(), key())

    run(holder, observer, frozen_seconds=timeout + 2.5, seconds=FROZEN_AT + timeout + 4.5)
    assert passed_on.keys() == {"held lock", "offered lock", "held job", "offered job", "key"}
    assert all(0.95 * timeout < at - FROZEN_AT < max(timeout, 1.25) + 1.2 for at in passed_on.values()), passed_on
    assert len(told) == 1
    assert "frozen" in told[0]
    assert (processes[0], groups) == (processes[1], [(), ()])


def test_a_session_survives_pauses_that_are_each_shorter_than_its_timeout() -> None:
    """A block that pauses for longer gets LockLost, even if it ends without another await."""
    outcomes = []

    async def holder(node, map, queue, locks) -> None:
        for pauses in ([2.5] * 3, [4.5]):
            await queue.put("job")
            with contextlib.suppress(tools.LockLost):
                async with tools.Session(node, timeout=3, expire_if_frozen=True) as session:
                    async with queue.take(session=session):
                        for seconds in pauses:
                            await asyncio.sleep(0.001)
                            block(seconds)
                    outcomes.append("done")
            outcomes.append(await queue.counts())

    run(holder, lambda *kit: asyncio.sleep(0), seconds=14)
    assert outcomes == ["done", (0, 0, 0), (1, 0, 0)]


@pytest.mark.parametrize("timeout", [None, 3])
def test_by_default_a_long_job_that_blocks_the_event_loop_is_done_once(timeout) -> None:
    """The worker is a member, too, and keeps its keys and its membership."""
    outcomes = []

    async def main(node: vsync.Node) -> None:
        map, queue, _ = build(service := tools.Service(node, "s"))
        async with service:
            if node.number == 2:
                async with tools.Session(node, timeout=timeout) if timeout else contextlib.nullcontext() as session:
                    await map.put("k", 1, ephemeral=session or True)
                    await queue.put("job", key="once", remember=300)
                    async with queue.take(session=session):
                        block(12)
                    await asyncio.sleep(1)
                    outcomes.append((await queue.counts(), await map.get("k")))
            await service.serve()

    simulate(main, nodes=2, daemons=True, seconds=15)
    assert outcomes == [((0, 0, 0), 1)]


@pytest.mark.parametrize(
    ("daemons", "expires", "seconds", "is_lost"),
    [(True, False, 0.5, False), (True, True, 1.05, False), (True, True, 3, True), (False, False, 1.2, False)],
)
def test_a_freeze_loses_a_session_only_if_that_expires_by_it(daemons, expires, seconds, is_lost) -> None:
    """A session that has expired as its block ended counts as lost, not as closed."""

    async def main(node: vsync.Node) -> None:
        with contextlib.suppress(tools.LockLost):
            async with tools.Session(node, timeout=1, expire_if_frozen=expires) as session:
                await asyncio.sleep(0.2)
                block(seconds)
                if not is_lost:
                    await asyncio.sleep(0.2)
        with pytest.raises(vsync.Excluded) as raised, session.use():
            pass
        assert isinstance(raised.value, tools.LockLost) == is_lost

    simulate(main, nodes=1, daemons=daemons)


def test_a_worker_that_was_frozen_while_it_waited_gets_its_job() -> None:
    """The job that it was offered meanwhile has lost no attempt."""
    jobs = []

    async def holder(node, map, queue, locks) -> None:
        async with queue.take() as job:
            jobs.append((job.body, job.attempt))

    async def observer(map, queue, locks) -> None:
        await asyncio.sleep(FROZEN_AT + 1)
        await queue.put("job")

    run(holder, observer, frozen_seconds=12, seconds=15)
    assert jobs == [("job", 1)]


@pytest.mark.parametrize(("frozen_seconds", "expected"), [(4.5, []), (7.5, ["a", "b", "told"])])
def test_the_timeout_counts_from_the_freeze_if_the_process_is_excluded_earlier(frozen_seconds, expected) -> None:
    """Each of its two sessions. If it is back in time, they continue."""
    events = []

    async def holder(node, map, queue, locks) -> None:
        try:
            async with (
                tools.Session(node, timeout=6, expire_if_frozen=True) as first,
                tools.Session(node, timeout=6, expire_if_frozen=True) as second,
            ):
                await map.put("a", 1, ephemeral=first)
                await map.put("b", 1, ephemeral=second)
                await asyncio.Event().wait()
        except tools.LockLost:
            events.append("told")

    async def observer(map, queue, locks) -> None:
        async for change in map.watch(after=0):
            if change.value is None:
                events.append(change.key if 5.9 < now() - FROZEN_AT < 6.5 else f"at {now()}")

    run(holder, observer, frozen_seconds=frozen_seconds, seconds=10, unread_seconds_max=2)
    assert sorted(events) == expected


@pytest.mark.parametrize("frozen", [(1,), (1, 2)])
def test_a_frozen_member_loses_its_lock_after_its_timeout_but_the_state_is_never_lost(frozen: tuple) -> None:
    """The service has no log. Its oldest member holds the lock, and freezes alone, or together with the other."""
    granted, states = [], []

    async def main(node: vsync.Node) -> None:
        await asyncio.sleep(node.number / 10)
        map, _, locks = build(service := tools.Service(node, "s"))
        async with service:
            states.append(await map.get("k"))
            await map.put("k", 1)
            with contextlib.suppress(tools.LockLost):
                async with (
                    tools.Session(node, timeout=2, expire_if_frozen=True) as session,
                    locks.hold("lock", session=session),
                ):
                    granted.append(now())
                    await asyncio.Event().wait()
            await service.serve()

    async def freeze(cluster: Cluster) -> None:
        await asyncio.sleep(FROZEN_AT - now())
        cluster.pause(*frozen, only="application")
        await asyncio.sleep(5)
        cluster.resume(*frozen, only="application")

    simulate(main, nodes=2, daemons=True, faults=freeze, seconds=8)
    assert (states[:2], states.count(None)) == ([None, 1], 1)
    assert len(frozen) == 2 or 2 < granted[1] - FROZEN_AT < 4.2
