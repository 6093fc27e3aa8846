"""A session deals with each service by itself, and a call that is given up leaves nothing of it behind."""

import asyncio
import contextlib
from collections.abc import Iterator
from types import SimpleNamespace

import attrs
import pytest

import vsync
from support.node_clusters import Live, cluster_test, until
from support.services import services, serving
from vsync import tools
from vsync.tools.members import presence, results, sessions
from vsync.tools.members.session_expiry import SessionExpiry

one_node = cluster_test(1, worlds=("virtual",), seconds=30)


def build(client: tools.Client) -> SimpleNamespace:
    keys, jobs = tools.Map(client, "m", int), tools.Queue(client, "q", int)
    return SimpleNamespace(keys=keys, jobs=jobs, locks=tools.Semaphores(client))


async def start(live: Live) -> tuple[tools.Service, vsync.Node, SimpleNamespace]:
    """Return a member of s, the node of a client, and its tools."""
    (member,), client = await services(live, build, 1)
    return member, client.node, build(client)


async def second_service(node: vsync.Node) -> tuple[tools.Service, SimpleNamespace]:
    build(service := tools.Service(await node.spawn().__aenter__(), "t"))
    return service, build(tools.Client(node, "t"))


@contextlib.contextmanager
def unanswered(member: tools.Service, entry: str) -> Iterator[None]:
    entries = member._member.entries._entries
    before = entries[entry]
    entries[entry] = attrs.evolve(before, handler=tools.Request.defer)
    yield
    entries[entry] = before


async def be_away(node: vsync.Node, seconds: float) -> None:
    async with node._starting:  # the next process has to wait
        node._process.line.fail("excluded")
        await asyncio.sleep(seconds)


async def work(jobs: tools.Queue, session: tools.Session | None = None, seconds: float = 0) -> int:
    async with jobs.take(session=session) as job:
        await asyncio.sleep(seconds)
        return job.body


@one_node
async def test_a_lock_outlasts_an_exclusion_while_another_service_does_not_answer(live: Live) -> None:
    """The session has written to that one, and had a lock there. It answers neither a question nor the renewal."""
    member, node, slow = await start(live)
    service, healthy = await second_service(node)
    async with service, tools.Session(node, timeout=2) as session, healthy.locks.hold("a", session=session):
        async with slow.locks.hold("b", session=session):
            await slow.keys.put("k", 1)
        with unanswered(member, presence.RENEW):
            serving(await node.spawn().__aenter__(), build)
            await asyncio.sleep(3)
            await be_away(node, 0.2)
            async with asyncio.timeout(0.5):
                await healthy.keys.put("k", 1)
            await asyncio.sleep(3)


@one_node
async def test_a_release_does_not_wait_for_the_work_at_an_absent_service(live: Live) -> None:
    member, node, absent = await start(live)
    service, healthy = await second_service(node)
    async with service:
        async with tools.Session(node) as session:
            await healthy.keys.put("k", 1, ephemeral=session)
            taking = asyncio.create_task(work(absent.jobs, session))
            await asyncio.sleep(0.1)
            member.node.abort()
            taking.cancel()
            writing = asyncio.create_task(absent.keys.put("k", 1))
            await asyncio.sleep(0.1)
        assert await healthy.keys.get("k") is None
        assert writing.cancel()


@one_node
async def test_a_session_whose_first_write_was_given_up_is_renewed_and_released(live: Live) -> None:
    member, node, client = await start(live)
    memory = member._member.share(results.ResultMemory)
    async with tools.Session(node, timeout=1):
        writing = asyncio.create_task(client.keys.put("k", 1))
        with live.patch.context() as patch:
            patch.setattr(member._member.replies, "add", lambda *_: None)
            await until(lambda: memory.data.floors)
        assert writing.cancel()
        await be_away(node, 0.2)
        await asyncio.sleep(2)
        assert memory.data.floors
    assert not memory.data.floors


@one_node
async def test_members_stop_timing_a_session_that_takes_something_without_a_renewal(live: Live) -> None:
    """A holder of release 0.7.0 does so after it has given up its first write."""
    member, node, client = await start(live)
    async with tools.Session(node, timeout=1) as session:
        await client.keys.put("k", 1)
        session._keeper.remove_holding("s", results.RESULTS)
        await be_away(node, 0.2)
        async with client.locks.hold("a", session=session):
            assert not list(member._member.share(SessionExpiry)._absences.in_order)


@one_node
async def test_a_default_session_that_has_expired_unnoticed_is_replaced(live: Live) -> None:
    live.patch.setattr(sessions, "TIMEOUT_SECONDS", 1)
    _, node, client = await start(live)
    async with tools.Session(node, timeout=9):
        for number in range(2):
            await client.jobs.put(number)
        await work(client.jobs)
        await be_away(node, 2)
        assert await work(client.jobs) == 1


@one_node
async def test_the_end_of_a_job_learns_of_the_loss_of_its_session(live: Live) -> None:
    _, node, client = await start(live)
    await client.jobs.put(1)
    async with contextlib.AsyncExitStack() as away:
        with contextlib.suppress(tools.LockLost):
            async with tools.Session(node, timeout=1) as session:
                working = asyncio.create_task(work(client.jobs, session, 0.5))
                await asyncio.sleep(0.2)
                await away.enter_async_context(node._starting)
                node._process.line.fail("excluded")
                await asyncio.sleep(2)
        with pytest.raises(tools.LockLost):
            await asyncio.wait_for(working, 0.1)


@one_node
async def test_the_end_of_a_job_stops_waiting_for_members_when_its_closed_session_ends(live: Live) -> None:
    member, node, client = await start(live)
    await client.jobs.put(1)
    async with tools.Session(node, timeout=1) as session:
        working = asyncio.create_task(work(client.jobs, session, 0.5))
        await asyncio.sleep(0.2)
        member.node.abort()
        await asyncio.sleep(0.5)
    with pytest.raises(vsync.Excluded, match="closed"):
        await asyncio.wait_for(working, 1)


@one_node
async def test_the_first_lock_of_a_rejoining_member_waits_for_its_service(live: Live) -> None:
    (node,) = await live.start()
    locks = tools.Semaphores(service := tools.Service(await node.spawn().__aenter__(), "s", rejoin=True))
    async with service, tools.Session(node) as session:
        away = asyncio.create_task(be_away(service.node, 1))
        await asyncio.sleep(0.2)
        async with locks.hold("a", session=session):
            assert away.done()
