"""A program that chooses nothing gets the behavior that loses no data and no work."""

import asyncio
import contextlib

import pytest

import vsync
from cases.tools.data.test_queues import build, finish
from vsync import tools
from vsync.testing import block, simulate


@pytest.mark.parametrize("is_transaction", [False, True])
@pytest.mark.parametrize("options", [{"ephemeral": False}, {"keep_lifetime": False}])
def test_a_confirmed_reservation_is_permanent(is_transaction, options):
    """Whether a ttl or a session has held it."""

    async def main(node):
        seats = tools.Map(service := tools.Service(node, "shop"), "seats")

        async def confirm(key, record):
            if is_transaction:
                return await seats.transact({key: record}, {key: "sold"}, **options)
            return await seats.compare_and_set(key, record, "sold", **options)

        async with service:
            async with tools.Session(node) as session:
                await seats.put("plain", "free")
                await seats.put("timed", "held", ttl=2)
                stale = await seats.record("timed")
                await seats.put("timed", "held", ttl=2)
                await seats.put("owned", "held", ephemeral=session)
                assert await confirm("plain", await seats.record("plain"))
                assert not await confirm("timed", stale)
                for key in ("timed", "owned"):
                    assert await confirm(key, await seats.record(key))
            await asyncio.sleep(3)
            return await seats.scan()

    assert simulate(main, nodes=1).results[1] == dict.fromkeys(["owned", "plain", "timed"], "sold")


class Shutdown(BaseException):
    pass


async def interrupted(queue, error):
    with contextlib.suppress(error):
        async with queue.take(backoff=0.1) as job:
            raise error
    return job


@pytest.mark.parametrize("error", [asyncio.CancelledError, Shutdown])
def test_a_job_that_is_interrupted_again_and_again_blocks_no_other_and_is_done_in_the_end(error):
    async def main(node):
        queue = build(service := tools.Service(node, "s"))
        async with service:
            await queue.put("long", attempts=1)
            await queue.put("short")
            jobs = [await interrupted(queue, error) for _ in range(6)]
            assert (await finish(queue)).body == "short"
            jobs += [await interrupted(queue, error) for _ in range(4)]
            await queue.put("later")
            assert (await finish(queue)).body == "later"
            jobs.append(await finish(queue))
            assert {(job.body, job.attempt) for job in jobs} == {("long", 1)}
            assert [job.token for job in jobs] == sorted({job.token for job in jobs})
            return await queue.counts()

    assert simulate(main, nodes=1).results[1] == (0, 0, 0)


def test_the_tools_take_the_id_of_a_job_with_a_key_as_a_number():
    async def main(node):
        queue, last = build(service := tools.Service(node, "s")), tools.Counter(service, "last")
        async with service:
            id = await queue.put("first", key="k")
            await queue.put("urgent", priority=id)
            assert await last.compare_and_set(0, id)
            return await last.add(id), (await finish(queue)).body

    assert simulate(main, nodes=1).results[1] == (2, "urgent")


@pytest.mark.parametrize("settings", [{}, {"hang_seconds_max": 3}])
def test_a_busy_member_at_a_daemon_is_excluded_only_on_request(settings):
    starts = []

    async def main(node):
        tools.Counter(service := tools.Service(node, "shop"), "visits")
        tools.Recovery(service)
        starts.append(node.number)
        async with service:
            if starts.count(3) == 1 and node.number == 3:
                block(7)
            await service.serve()

    simulate(main, daemons=True, directories=True, seconds=10, **settings)
    assert starts.count(3) == (2 if settings else 1)


def test_a_frozen_member_is_excluded_when_its_session_has_timed_out():
    """Otherwise no update could pass its key on before ``unread_seconds_max``."""
    freed = []

    async def main(node):
        keys = tools.Map(service := tools.Service(node, "shop"), "keys")
        tools.Recovery(service)
        async with service:
            if node.number == 3:
                async with tools.Session(node, timeout=4, expire_if_frozen=True) as session:
                    await keys.put("mine", 1, ephemeral=session)
                    block(20)
            elif node.number == 1:
                async for change in keys.watch(after=0):
                    if change.value is None:
                        freed.append(asyncio.get_running_loop().time())
            await service.serve()

    simulate(main, daemons=True, directories=True, seconds=14)
    assert len(freed) == 1


def test_an_observer_stays_in_a_service_that_has_only_plain_entries():
    """It is at the caller's node. No kind of call waits for it, or fails."""
    sizes = []

    async def main(node):
        if node.number == 1:
            service = tools.Service(node, "log")
            service.entry(lambda request: "heard", name="note")
            return await service.serve()
        await asyncio.sleep(1)
        async with node.join("log", create=False) as group, node.spawn() as other:
            client = tools.Client(other, "log")
            await client.send("note")
            replies = [await client.call("note"), *(await client.ask("note"))]
            replies += await tools.Destinations(other, ["log"]).ask("note")
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(1):
                    async for view in group:
                        sizes.append(len(view.members))
            return [getattr(each, "body", each) for each in replies]

    assert simulate(main, nodes=2, seconds=4).results[2] == ["heard"] * 3
    assert sizes == [2]


def test_an_observer_has_to_leave_a_service_whose_coordinator_it_could_be():
    async def main(node):
        service = tools.Service(node, "s")
        tools.coordinated(service, name="act")(lambda request: "done")
        async with service, node.spawn() as other, other.join("s") as group:
            with pytest.raises(vsync.Refused, match="is the group of a service"):
                async for _ in group:
                    pass
            return await tools.Client(other, "s").call("act")

    assert simulate(main, nodes=1, seconds=4).results[1] == "done"


def test_the_event_loop_takes_its_keywords_while_a_journal_is_written(tmp_path):
    async def main(node):
        loop, calls = asyncio.get_running_loop(), []
        loop.call_soon(callback=lambda: calls.append("soon"))
        loop.call_later(delay=0.1, callback=lambda: calls.append("later"))
        loop.call_at(when=loop.time() + 0.2, callback=lambda: calls.append("at"))
        return await loop.create_task(coro=asyncio.sleep(0.3, calls), name="named")

    assert simulate(main, nodes=1, journal=str(tmp_path / "app.journal")).results[1] == ["soon", "later", "at"]
