"""The work queue."""

import asyncio
import contextlib
import itertools

import pytest

import vsync
from support.node_clusters import Live, cluster_test, until
from support.services import VIRTUAL, logged_services, services, serving
from vsync import tools
from vsync.testing import simulate


def build(service: tools.Service) -> tools.Queue:
    return tools.Queue(service, "q", str)


async def finish(queue: tools.Queue) -> tools.Job:
    async with queue.take() as job:
        return job


def working(queue: tools.Queue, events: list, gate: asyncio.Event | None = None) -> asyncio.Task:
    async def work() -> None:
        async with queue.take() as job:
            events.append(job)
            try:
                await (gate or asyncio.Event()).wait()
            finally:
                events.append("stopped")

    return asyncio.create_task(work())


@cluster_test(worlds=VIRTUAL)
async def test_jobs_come_by_priority_and_order_and_failed_ones_go_to_the_back(live: Live) -> None:
    """A key keeps a job from being added twice. One that has used up its attempts is set aside."""
    (a, _), client = await services(live, build, 2)
    queue = tools.Queue(client, "q", str)
    bad, plain = await queue.put("bad", attempts=2), await queue.put("plain", key="k")
    assert await a.tool.put("again", key="k") == plain
    await queue.put("urgent", priority=1)
    seen = []
    for worker in (queue, a.tool) * 2:
        try:
            async with worker.take() as job:
                seen.append((job.body, job.attempt))
                assert job.body != "bad"
        except AssertionError:
            await asyncio.sleep(0.1)
    assert seen == [("urgent", 1), ("bad", 1), ("plain", 1), ("bad", 2)]
    assert (await queue.counts(), await queue.failed()) == ((0, 0, 1), [("bad", bad, 2)])
    assert [await queue.discard(bad), await queue.discard(bad)] == [True, False]
    assert await queue.put("later", key="k") > plain
    for wrong in ({"job": 5}, {"job": "", "attempts": 0}, {"job": "", "key": 1}):
        with pytest.raises(vsync.Refused):
            await queue.put(**wrong)
    with pytest.raises(vsync.Refused, match="unknown entry"):
        await finish(tools.Queue(client, "other"))


@cluster_test(worlds=VIRTUAL)
async def test_a_job_is_handed_on_after_its_worker_has_stopped(live: Live) -> None:
    """Workers that are cancelled or fail while they wait use up no attempt."""
    (a, b), client = await services(live, build, 2)
    events, other = [], await client.node.spawn().__aenter__()
    waiting = []
    for queue in (a.tool, tools.Queue(client, "q"), tools.Queue(tools.Client(other, "s"), "q"), b.tool):
        waiting.append(working(queue, events))
        await asyncio.sleep(0.2)
    waiting[0].cancel()
    await asyncio.sleep(6)  # longer than a poll
    id = await b.tool.put("job")
    await until(lambda: events)
    live.cut(3)
    await until(lambda: len(events) == 3)
    assert events == [("job", id, 1), "stopped", ("job", id, 2)]
    with pytest.raises(tools.LockLost, match="job"):
        await waiting[1]
    for task in waiting:
        task.cancel()
    await asyncio.gather(*waiting, return_exceptions=True)
    other.abort()
    assert (await finish(a.tool), await a.tool.counts()) == (("job", id, 2), (0, 0, 0))


@cluster_test(worlds=("virtual",), remember=True)
async def test_workers_continue_while_the_service_restarts_from_its_logs(live: Live) -> None:
    """One finishes its job meanwhile, one gives it back, one ends, and one waits."""

    def logged(service: tools.Service) -> tools.Queue:
        tools.Recovery(service, log_bytes=100)
        return build(service)

    members, client = await logged_services(live, build)
    queue, gate, events, tasks = tools.Queue(client, "q", str), asyncio.Event(), [], []
    async with client.node.spawn() as other:
        for name, worker in (("done", queue), ("back", queue), ("orphan", tools.Queue(tools.Client(other, "s"), "q"))):
            await queue.put(name)
            tasks.append(working(worker, events, gate if name == "done" else None))
            await until(lambda: len(events) == len(tasks))
        waiting = asyncio.create_task(finish(queue))
        await asyncio.sleep(0.2)
        for member in members:
            member.task.cancel()
        await asyncio.sleep(0.5)
    gate.set()
    tasks[1].cancel()
    await asyncio.sleep(0.5)
    assert not tasks[0].done()
    members = [serving(each.node, logged) for each in members]
    await tasks[0]
    assert {await waiting, await finish(queue)} == {("back", 2, 1), ("orphan", 3, 2)}
    assert await queue.counts() == (0, 0, 0)
    with pytest.raises(vsync.Excluded):
        await tasks[2]


@cluster_test(worlds=("virtual",))
async def test_an_urgent_job_that_keeps_failing_starves_no_other(live: Live) -> None:
    """The next call of the worker sees that its block has raised."""
    (_, _), client = await services(live, build, 2)
    queue = tools.Queue(client, "q", str)
    await queue.put("poison", priority=1, attempts=2)
    await queue.put("good")
    seen = []
    for _ in range(3):
        with contextlib.suppress(AssertionError):
            async with queue.take() as job:
                seen.append(job.body)
                assert job.body == "good"
    assert (seen, await queue.failed()) == (["poison", "good", "poison"], [job])
    with pytest.raises(vsync.Refused, match=r"job\.id"):
        await queue.discard(job)
    await queue.put("text")
    with pytest.raises(vsync.Refused, match="another type"):
        await finish(tools.Queue(client, "q", int))
    assert await queue.counts() == (1, 0, 1)


@cluster_test(1, worlds=("virtual",), seconds=20)
async def test_a_job_of_another_type_blocks_no_other(live: Live) -> None:
    """It has failed an attempt."""
    (a,), client = await services(live, lambda service: tools.Queue(service, "q"), 1)
    await a.tool.put("text", attempts=1)
    await a.tool.put(5)
    queue = tools.Queue(client, "q", int)
    with pytest.raises(vsync.Refused, match="another type"):
        await finish(queue)
    assert (await finish(queue), await a.tool.failed()) == ((5, 2, 1), [("text", 1, 1)])
    assert await queue.failed() == [("text", 1, 1)]


async def fail(queue: tools.Queue, **options) -> tools.Job:
    with contextlib.suppress(ConnectionError):
        async with queue.take(**options) as job:
            raise ConnectionError
    return job


@cluster_test(1, worlds=("virtual",), seconds=60)
async def test_delays_double_and_pass_to_a_joiner(live: Live) -> None:
    """So do a remembered key, and the tokens of attempts that do not count."""
    (old,), client = await services(live, build, 1)
    queue, now = tools.Queue(client, "q", str), asyncio.get_running_loop().time
    id, times = await queue.put("mail", attempts=3, key="k", delay=1.5, remember=20), [now()]
    for _ in range(3):
        job = await fail(queue)
        times.append(now())
    assert [round((b - a) * 2) / 2 for a, b in itertools.pairwise(times)] == [1.5, 1, 2]
    assert (job.key, await queue.put("other", key="k", remember=15, delay=3)) == ("k", id + 7)
    assert [await queue.retry(id), await queue.retry(id)] == [True, False]
    joiner = serving(await client.node.spawn().__aenter__(), build)
    await until(lambda: joiner.is_open)
    old.stop()
    assert (again := await finish(queue), again.token > job.token) == (("mail", id, 1), True)
    assert (await queue.put("third", key="k"), (await finish(queue)).body) == (id + 7, "other")
    assert await queue.put("other", key="k", remember=15) == id + 7
    await asyncio.sleep(15)
    assert await queue.put("other", key="k", remember=15) > id + 7
    for wrong in (queue.put("", delay=-1), queue.put("", key="k", remember=None), fail(queue, backoff=float("nan"))):
        with pytest.raises(vsync.Refused, match="seconds"):
            await wrong


def test_a_job_is_given_back_before_the_only_member_leaves() -> None:
    """Its worker is a member, and is cancelled as in a deployment."""
    jobs = []

    async def run(node: vsync.Node) -> None:
        queue = build(service := tools.Service(node, "s"))
        tools.Recovery(service)
        async with service:
            for body in ("first", "second"):
                await queue.put(body, attempts=1, key=body)
            async with queue.take() as job:
                jobs.append((job.body, job.attempt, job.token))
                await asyncio.Event().wait()

    async def main(node: vsync.Node) -> None:
        for _ in range(3):
            with contextlib.suppress(TimeoutError):
                async with node.spawn() as process, asyncio.timeout(2):
                    await run(process)

    simulate(main, nodes=1, directories=True)
    assert jobs == [("first", 1, token) for token in (1, 2, 3)]


@cluster_test(1, worlds=("virtual",))
async def test_a_put_that_remembers_nothing_forgets_the_last_job_of_its_key(live: Live) -> None:

    async def runs(body: str, **options) -> bool:
        return (await queue.put(body, key="k", **options)).added and bool(await finish(queue))

    _, client = await services(live, build, 1)
    queue = build(client)
    assert await runs("a")
    assert await runs("a"), "the default is to remember nothing"
    for body, remember in ("a", 300), ("a", 0), ("a", 300), ("b", 0), ("a", 300):
        assert await runs(body, remember=remember)
    assert not await runs("a", remember=300)


@cluster_test(1, worlds=("virtual",))
async def test_jobs_whose_delays_end_together_keep_their_order(live: Live) -> None:
    """As text, 10 comes before 2."""
    (member,), _ = await services(live, build, 1)
    ids = await asyncio.gather(*(member.tool.put("job", delay=1) for _ in range(11)))
    assert [(await finish(member.tool)).id for _ in ids] == sorted(ids)


@pytest.mark.parametrize("daemons", [False, True])
@pytest.mark.parametrize("seconds", [0, 0.004, 0.008, 0.012, 0.016, 0.5])
def test_a_node_that_closes_gives_back_the_jobs_of_its_background_tasks(seconds: float, daemons: bool) -> None:
    """It closes so long after the put. No attempt is lost, whether a worker has the job, starts it, or is in line."""
    is_put = asyncio.Event()

    async def work(queue: tools.Queue) -> None:
        with contextlib.suppress(vsync.Excluded):
            while True:
                with contextlib.suppress(tools.LockLost):
                    async with queue.take():
                        await asyncio.Event().wait()

    async def main(node: vsync.Node) -> tools.JobCounts | None:
        if node.number == 2:
            async with node.spawn() as process:
                workers = [asyncio.create_task(work(build(tools.Client(process, "s")))) for _ in range(3)]
                await is_put.wait()
                await asyncio.sleep(seconds)
            await asyncio.gather(*workers)
            return await asyncio.sleep(2)
        queue = build(service := tools.Service(node, "s"))
        async with service:
            await asyncio.sleep(1)
            is_put.set()
            await queue.put("invoice", attempts=1)
            await asyncio.sleep(1.5)
            return await queue.counts()

    assert simulate(main, nodes=2, daemons=daemons).results[1] == (1, 0, 0)


@cluster_test(worlds=("virtual",))
async def test_puts_that_remember_nothing_overlap_in_a_session_and_keep_their_order(live: Live) -> None:
    """A member joins meanwhile, whose release has to be confirmed."""
    _, client = await services(live, build, 2)
    queue, puts = build(client), []
    async with tools.Session(client.node):
        await queue.put("job", key="first", remember=0)
        serving(await client.node.spawn().__aenter__(), build)
        for number in range(200):
            puts.append(asyncio.create_task(queue.put("job", key=str(number), remember=number % 2)))
            await asyncio.sleep(0.0005)
        ids = await asyncio.wait_for(asyncio.gather(*puts), 0.5)
    assert ids == sorted(ids)
