"""The places of the jobs of a `Queue`, their keys, their failures, and the line of its workers."""

from __future__ import annotations

import asyncio
import contextlib
import functools

from models.toolkit.reference import Mistake, raising
from vsync import Refused, tools

LONG_SECONDS = 10_000


async def fail_two_jobs(queue, life):
    await queue.put("a", attempts=2, priority=1, key="key", remember=0)
    jobs = [await _work(queue, life, Mistake(text)) for text in ("first", "second")]
    await queue.put("b", attempts=1)
    jobs.append(await _work(queue, life, Mistake("third")))
    await queue.put("c", priority=1, key="key", remember=0)
    return jobs[1:]


async def retry_and_discard(queue, life, jobs):
    a, b = jobs
    failed = [(*job, job.key, job.error.partition("Mistake: ")[2]) for job in await queue.failed()]
    assert failed == [("a", a.id, 2, "key", "second"), ("b", b.id, 1, "", "third")]
    assert not await queue.cancel(b.id)
    assert [await queue.discard(b.id), await queue.discard(b.id), await queue.retry(b.id)] == [True, False, False]
    await queue.put("d")
    assert await queue.retry(a.id)
    holder = await queue.put("e", key="key")
    assert await _work(queue, life) == ("c", holder, 1)
    again = await _work(queue, life, Mistake())
    assert again == ("a", a.id, 1)
    assert again.token > a.token
    assert [(await _work(queue, life, Mistake())).body for _ in range(2)] == ["d", "a"]
    assert await queue.counts() == (1, 0, 1)


async def line_up_jobs(queue, life):
    """Without a backoff, the job that fails goes behind all others. The greatest id is no longer in use."""
    for body, priority in ("e", 2), ("b", 0), ("d", -1), ("c", 0), ("a", 1):
        await queue.put(body, priority=priority)
    await _work(queue, life, Mistake())
    id = await queue.put("cancelled")
    await queue.cancel(id)
    return id


async def take_in_order(queue, life, last_id):
    assert await queue.put("f", priority=-1) > last_id
    assert [(await _work(queue, life)).body for _ in range(6)] == [*"abcdef"]
    assert await queue.counts() == (0, 0, 0)


async def use_keys(queue, life):
    ids = {"done": await queue.put("a", key="done", remember=300)}
    await _work(queue, life)
    ids["delayed"] = await queue.put("a", key="delayed", delay=LONG_SECONDS, remember=300)
    ids["ready"] = await queue.put("a", key="ready", remember=0)
    return ids


async def repeat_keys(queue, life, ids):
    for key, body in ("done", "a"), ("delayed", "b"), ("ready", "b"):
        id = await queue.put(body, key=key, remember=300)
        assert (id, id.added) == (ids[key], False), f"the key of the job that is {key} is free"
    async with queue.take(session=life.session) as job:
        assert await queue.put("b", key=job.key, remember=0) == ids["ready"]
        assert not await queue.cancel(job.id)
        assert await queue.counts() == (1, 1, 0)
    assert (await queue.put("b", key="done", remember=0.2)).added, "another job is taken for a repetition"
    await _work(queue, life)
    assert await queue.cancel(ids["delayed"])
    assert (await queue.put("a", key="delayed", remember=300)).added, "a cancelled job keeps its key"
    await asyncio.sleep(1)
    assert (await queue.put("b", key="done", remember=300)).added, "a key is remembered for too long"


async def give_back_four_times(queue, life):
    await queue.put("a", attempts=1, priority=1)
    jobs = [await _work(queue, life, GeneratorExit()) for _ in range(4)]
    await queue.put("b")
    return jobs


async def give_back_too_often(queue, life, jobs, *, count):
    jobs = jobs + [await _work(queue, life, GeneratorExit(), count_interruptions=count) for _ in range(2)]
    assert await queue.counts() == (2 - count, 0, count)
    assert (await _work(queue, life)).body == "b"
    assert await queue.retry(jobs[0].id) == count
    jobs += [await _work(queue, life, GeneratorExit(), count_interruptions=count) for _ in range(2)]
    assert {(job.body, job.attempt) for job in jobs} == {("a", 1)}
    assert [job.token for job in jobs] == sorted({job.token for job in jobs})


async def wait_for_jobs(queue, life):
    async def come(after):
        await asyncio.sleep(after)
        return (await _work(queue, life)).body

    async def supply():
        await asyncio.sleep(0.4)
        assert await queue.counts() == (0, 0, 0)
        await queue.put("b", delay=0.2, priority=1)
        await queue.put("a")

    await queue.put("no number", attempts=1)
    numbers = tools.Queue(tools.Client(life.node, life.system.tools["queue"].service), queue.name, int)
    with raising(Refused):
        await _work(numbers, life)
    (failed,) = await numbers.failed()
    await queue.discard(failed.id)
    began = life.history.now()
    assert await asyncio.gather(come(0), come(0.2), supply()) == ["a", "b", None]
    await queue.put("c")
    earliest = 0
    for backoff in 0.1, 0.2, 0.4, 0.8:
        await _work(queue, life, Mistake(), backoff=0.1)
        assert earliest <= life.history.now() < began + 4, "a job comes early, or late"
        earliest = life.history.now() + backoff


async def _work(queue, life, error=None, backoff=0, **options):
    """Take a job, and end its block with an error if one is given. `GeneratorExit` is an interruption."""
    with contextlib.suppress(Mistake, GeneratorExit):
        async with queue.take(session=life.session, backoff=backoff, **options) as job:
            if error:
                raise error
    return job


EXERCISES = (
    (fail_two_jobs, retry_and_discard),
    (line_up_jobs, take_in_order),
    (use_keys, repeat_keys),
    (give_back_four_times, functools.partial(give_back_too_often, count=False)),
    (give_back_four_times, functools.partial(give_back_too_often, count=True)),
    (None, wait_for_jobs),
)
