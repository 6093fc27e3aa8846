"""The queue does not guess: what a put has done, how a job has ended, and how long a delay has lasted."""

import asyncio
import contextlib
import dataclasses
import pickle

import pytest

import vsync
from cases.tools.data.test_queues import build, fail, finish
from support.node_clusters import Live, cluster_test, until
from support.services import services, serving
from vsync import tools
from vsync.testing import Cluster, simulate

one_node = cluster_test(1, worlds=("virtual",), seconds=120)


class TimeLimit(BaseException):
    """Like ``gevent.Timeout``."""


async def raising(queue: tools.Queue, error: BaseException) -> tuple[str, int]:
    with contextlib.suppress(type(error)):
        async with queue.take(backoff=0, count_interruptions=True) as job:
            raise error
    return job.body, job.attempt


@one_node
async def test_a_failed_job_keeps_the_error_of_its_last_attempt(live: Live) -> None:
    """Whatever its class and its text. A joiner has it too, and a retry drops it."""
    (old,), client = await services(live, build, 1)
    queue = build(client)
    id = await queue.put("twice", attempts=2)
    for error in (KeyError("first"), ValueError("last")):
        await raising(queue, error)
    for error in (TimeLimit(), OSError("\udc80" + "x" * 2000), ExceptionGroup("", [KeyError(1), vsync.Excluded("a")])):
        await queue.put("once", attempts=1)
        await raising(queue, error)
    joiner = serving(await client.node.spawn().__aenter__(), build)
    await until(lambda: joiner.is_open)
    old.stop()
    last, limit, long, group = (job.error for job in await joiner.tool.failed())
    assert (last, limit.endswith("TimeLimit"), long) == ("ValueError: last", True, "OSError: ?" + "x" * 990)
    assert group.startswith("KeyError: 1\n")
    await queue.retry(id)
    assert (await finish(queue)).error == ""


@one_node
async def test_a_job_is_given_back_only_five_times(live: Live) -> None:
    """If interruptions count, it then fails like any other, and lets the next one pass. A retry gives it five more."""
    _, client = await services(live, build, 1)
    queue = build(client)
    id = await queue.put("exits", attempts=2)
    await queue.put("good")
    assert [await raising(queue, SystemExit()) for _ in range(6)] == [("exits", 1)] * 6
    assert (await finish(queue)).body == "good"
    assert await raising(queue, asyncio.CancelledError()) == ("exits", 2)
    assert "given back 5 times" in (await queue.failed())[0].error
    await queue.retry(id)
    assert [await raising(queue, vsync.Excluded("")) for _ in range(7)] == [("exits", 1)] * 6 + [("exits", 2)]


@one_node
async def test_a_job_that_crashes_each_worker_loses_its_place(live: Live) -> None:
    """Although it has no limit of attempts. One that has is set aside with the reason."""
    _, client = await services(live, build, 1)
    queue, taken = build(client), []

    async def crash() -> None:
        with contextlib.suppress(vsync.Excluded):
            async with (
                client.node.spawn() as node,
                tools.Session(node, timeout=0.1) as session,
                build(tools.Client(node, "s")).take(session=session) as job,
            ):
                taken.append(job.body)
                node.abort()
                await asyncio.sleep(1)
        await asyncio.sleep(0.5)

    await queue.put("poison")
    await queue.put("next", attempts=1)
    for _ in range(7):
        await crash()
    assert taken == ["poison"] * 6 + ["next"]
    assert "crash" in (await queue.failed())[0].error


@one_node
async def test_a_put_with_a_key_says_whether_it_has_added_the_job(live: Live) -> None:
    """Its result is still an id, which can be stored and passed on."""
    (a,), client = await services(live, lambda service: (build(service), tools.Map(service, "m", int)), 1)
    queue = build(client)
    first, while_queued = await queue.put("job", key="k", remember=300), await queue.put("other", key="k")
    await finish(queue)
    while_remembered = await queue.put("job", key="k", remember=300)
    changed = await queue.put("other", key="k", remember=300)
    assert [each.added for each in (first, while_queued, while_remembered, changed)] == [True, False, False, True]
    assert first == while_queued == while_remembered != changed
    assert (type(await queue.put("plain")), (await queue.put("plain", key="")).added) == (int, True)
    await a.tool[1].put("id", changed)
    assert (await a.tool[1].get("id"), pickle.loads(pickle.dumps(changed)).added) == (changed, True)


@one_node
async def test_only_a_waiting_job_can_be_cancelled(live: Live) -> None:
    """One that is ready, delayed, or waits for its next attempt. Its key is free at once, even for the same job."""
    _, client = await services(live, build, 1)
    queue = build(client)
    failed, backing_off = await queue.put("failed", attempts=1), await queue.put("backs off")
    await fail(queue)
    await fail(queue)
    taken, ready = await queue.put("taken"), await queue.put("ready", key="r", remember=300)
    delayed = await queue.put("delayed", key="d", delay=1, remember=300)
    async with queue.take():
        ids = (backing_off, ready, delayed, delayed, failed, taken, 999)
        assert [await queue.cancel(id) for id in ids] == [True] * 3 + [False] * 4
    await asyncio.sleep(2)
    assert await queue.counts() == (0, 0, 1)
    assert [(await queue.put(body, key=body[0], remember=300)).added for body in ("ready", "delayed")] == [True, True]
    with pytest.raises(vsync.Refused, match=r"job\.id"):
        await queue.cancel("r")


def restarting(work, every: float, seconds: float, log_bytes: int = 1 << 20) -> None:
    """Run ``work(queue, is_first)`` at the only member, which is killed and started again all the time."""
    starts = []

    async def main(node: vsync.Node) -> None:
        queue = build(service := tools.Service(node, "s"))
        tools.Recovery(service, log_bytes=log_bytes)
        async with service:
            starts.append(1)
            await work(queue, len(starts) == 1)
            await service.serve()

    async def restart(cluster: Cluster) -> None:
        for _ in range(int(seconds // every) - 1):
            await asyncio.sleep(every)
            cluster.crash(1)
            cluster.start(1)

    simulate(main, nodes=1, faults=restart, directories=True, seconds=seconds)


def now() -> float:
    return asyncio.get_running_loop().time()


@pytest.mark.parametrize("log_bytes", [1 << 20, 1], ids=["from the changes", "from a checkpoint"])
def test_a_delay_continues_after_restarts_and_never_ends_early(log_bytes: int) -> None:
    """No run lasts as long as a delay. The later job does not inherit the time that was counted for the first."""
    put, waited, added = {}, {}, []

    async def work(queue: tools.Queue, is_first: bool) -> None:
        for body in ("early", "late") * is_first:
            put[body] = now()
            await queue.put(body, delay=10, key=body, remember=9)
            await asyncio.sleep(3.5)
        while len(waited) < 2:
            body = (await finish(queue)).body
            waited[body] = now() - put[body]
        added.append((await queue.put("early", key="early", remember=9)).added)

    restarting(work, every=6, seconds=30, log_bytes=log_bytes)
    assert [10 <= waited[body] < 20 for body in put] == [True, True]
    assert added[0]


@pytest.mark.parametrize("options", [{}, {"resume_ttl": False}])
def test_a_long_lifetime_continues_after_a_restart_by_default_but_leaves_a_minute(options) -> None:
    """Both keys have had 40 seconds when the only member stops."""
    ended = {}

    async def main(node: vsync.Node) -> None:
        for is_first in (True, False):
            async with node.spawn() as process:
                map = tools.Map(service := tools.Service(process, "s"), "m", int, **options)
                tools.Recovery(service, log_bytes=1)
                with contextlib.suppress(TimeoutError):
                    async with service, asyncio.timeout(40 if is_first else 90):
                        if is_first:
                            await map.put("long", 1, ttl=110)
                            await map.put("short", 1, ttl=61)
                        async for change in map.watch():
                            ended[change.key] = now()

    simulate(main, nodes=1, directories=True, seconds=140)
    assert 99 < ended["short"] < 102
    assert "long" not in ended if options else 110 <= ended["long"] < 125


def test_a_job_for_each_revision_misses_no_change() -> None:
    """The manual's recipe for a search index. The second change comes when the first job has read the user."""
    index = {}

    async def queue_the_changes(users, jobs):
        async for change in users.watch(after=0):
            await jobs.put(change.key, key=f"reindex {change.key} at {change.revision}")

    async def work(users, jobs):
        while True:
            async with jobs.take() as job:
                name = await users.get(job.body)
                await asyncio.sleep(1)
                index[job.body] = name

    async def main(node):
        service = tools.Service(node, "app")
        users, jobs = tools.Map(service, "users", str), tools.Queue(service, "reindex", str)
        async with service, asyncio.TaskGroup() as tasks:
            tasks.create_task(queue_the_changes(users, jobs))
            tasks.create_task(work(users, jobs))
            await users.put("17", "Ann")
            await asyncio.sleep(0.5)
            await users.put("17", "Anne")

    simulate(main, nodes=1, seconds=4)
    assert index == {"17": "Anne"}


@one_node
async def test_a_failed_job_is_listed_whatever_the_check_of_its_type_raises(live: Live) -> None:
    """Otherwise one such job would hide all others."""

    @dataclasses.dataclass
    class Order:
        amount: int

        def __post_init__(self) -> None:
            assert self.amount > 0

    _, client = await services(live, build, 1)
    await tools.Queue(client, "q").put({"amount": 0}, attempts=1)
    orders = tools.Queue(client, "q", Order)
    with pytest.raises(AssertionError):
        await finish(orders)
    assert await orders.failed() == [({"amount": 0}, 1, 1)]


@one_node
async def test_an_idle_worker_learns_that_its_session_was_closed(live: Live) -> None:
    """It does not wait for a job that it could not take, and it leaves the line."""

    async def work(queue: tools.Queue, session: tools.Session) -> None:
        async with queue.take(session=session):
            pass

    (member,), client = await services(live, build, 1)
    for queue, node in ((member.tool, member.node), (build(client), client.node)):
        async with tools.Session(node, expire_if_frozen=True) as session:
            worker = asyncio.create_task(work(queue, session))
            await until(lambda: member.tool._hosted.data.claims)
            await asyncio.sleep(1)
        with pytest.raises(vsync.Excluded, match="closed"):
            await asyncio.wait_for(worker, 10)
        await until(lambda: not member.tool._hosted.data.claims)


@pytest.mark.parametrize("error", [SystemExit(), KeyError("bad job"), asyncio.CancelledError()], ids=repr)
def test_the_end_of_a_job_is_logged_although_its_error_ends_the_last_member(error: BaseException) -> None:
    """After the restart, the job is ready or has failed, but is not taken."""

    async def main(node: vsync.Node) -> tuple[int, ...] | None:
        for is_restarted in (False, True):
            queue = tools.Queue(service := tools.Service(node, "s"), "q", str)
            tools.Recovery(service)
            with contextlib.suppress(type(error)):
                async with service:
                    if is_restarted:
                        return tuple(await queue.counts())
                    await queue.put("job", attempts=1)
                    async with queue.take():
                        raise error
        return None

    counts = simulate(main, nodes=1, directories=True, seconds=5).results[1]
    assert counts == ((0, 0, 1) if isinstance(error, Exception) else (1, 0, 0))
