"""One bad part does not stop the rest: a job that stops its workers, a joiner that hangs, a session that is lost."""

import asyncio
import contextlib
import dataclasses

import pytest

import vsync
from cases.tools.data.test_queue_outcomes import now
from cases.tools.data.test_queues import build, finish
from cases.tools.members.test_being_in_a_session import Kit, enter
from cases.tools.test_inspect import shown
from support.node_clusters import Live, cluster_test
from support.services import services
from vsync import blocking, tools
from vsync.testing import simulate
from vsync.testing.local import free_addresses

one_node = cluster_test(1, worlds=("virtual",), seconds=120)
two_nodes = cluster_test(2, worlds=("virtual",), seconds=60)


async def interrupt(queue: tools.Queue, *, counts: bool = False) -> str:
    with contextlib.suppress(SystemExit):
        async with queue.take(backoff=0.5, count_interruptions=counts) as job:
            raise SystemExit
    return job.body


@pytest.mark.parametrize("how", ["exit", "counted exit", "crash"])
def test_an_urgent_job_that_stops_its_worker_goes_behind_the_others(how: str) -> None:
    """Even if its delay is over before the worker is back."""

    async def crash(node: vsync.Node) -> None:
        with contextlib.suppress(vsync.Excluded):
            async with (
                node.spawn() as worker,
                tools.Session(worker, timeout=0.1) as session,
                build(tools.Client(worker, "s")).take(session=session),
            ):
                worker.abort()
                await asyncio.sleep(1)
        await asyncio.sleep(0.5)

    async def main(node: vsync.Node) -> list[tuple[str, int]]:
        queue = build(service := tools.Service(node, "s"))
        async with service:
            for body, priority in (("bad", 9), ("plain", 0), ("low", -1)):
                await queue.put(body, priority=priority)
            for _ in range(6):
                await (crash(node) if how == "crash" else interrupt(queue, counts=how == "counted exit"))
            await asyncio.sleep(35 if how == "crash" else 2)
            jobs = [await finish(queue) for _ in range(3)]
            return [(job.body, job.attempt) for job in jobs]

    attempt = {"exit": 1, "counted exit": 2, "crash": 7}[how]
    assert simulate(main, nodes=1).results[1] == [("plain", 1), ("low", 1), ("bad", attempt)]


@two_nodes
async def test_inspect_shows_that_a_job_has_been_interrupted(live: Live) -> None:

    _, client = await services(live, build, 1)
    queue = build(client)
    await queue.put("bad", priority=9)
    await queue.put("plain")
    for times, state, remark in ((1, "waiting", "once, priority 9"), (5, "delayed", "5 times or more")):
        assert [await interrupt(queue) for _ in range(times)] == ["bad"] * times
        await queue.counts()
        *_, bad, plain = await shown(live, "queue", queue.name)
        assert bad.startswith(state)
        assert bad.endswith(f"interrupted {remark})")
        assert "interrupted" not in plain


@pytest.mark.parametrize("method", ["restore", "checkpoint"])
def test_a_service_serves_most_of_the_time_beside_a_joiner_that_hangs(method: str) -> None:
    updates, hangs = [], []

    async def main(node: vsync.Node) -> None:
        async def hang_in(name: str) -> None:
            if node.number == 2 and name == method:
                hangs.append(now())
                await asyncio.Event().wait()

        class Data:
            def update(self, change: int) -> None:
                pass

            async def checkpoint(self):
                if service.is_open:
                    await hang_in("checkpoint")
                yield b"data"

            async def restore(self, chunks) -> None:
                await hang_in("restore")

        item = tools.Replicated(service := tools.Service(node, "s", in_memory=True), "data", Data)
        if method == "checkpoint":
            tools.Recovery(service)
        await asyncio.sleep((node.number - 1) / 2)
        async with service:
            while node.number == 1:
                await item.update(1)
                updates.append(now())
                await asyncio.sleep(0.5)
            await service.serve()

    simulate(main, nodes=2, directories=True, unread_seconds_max=3, seconds=13)
    first, second = hangs
    assert 0.5 * sum(first < each < second for each in updates) > (second - first) / 2


def test_a_joiner_that_has_hung_does_not_pause_if_the_updates_need_it() -> None:
    """One member of three acknowledges nothing, so a pause would only prolong the outage."""
    items, hanging, outages = {}, [], []

    class Data:
        def update(self, change: int) -> None:
            pass

        async def checkpoint(self):
            yield b"data"

        async def restore(self, chunks) -> None:
            if hanging:
                await hanging.pop().wait()

    async def main(node: vsync.Node) -> None:
        service = tools.Service(node, "s")
        items[node.number] = tools.Replicated(service, "data", Data)
        tools.Recovery(service)
        await service.serve()

    async def faults(cluster) -> None:
        await asyncio.sleep(1)
        for number in (3, 2):
            await cluster.run_at(1, items[1].update(1))
            await cluster.stop(number, only="application")
        hanging.append(asyncio.Event())
        cluster.start(3)
        began = now()
        await cluster.run_at(1, items[1].update(1))
        outages.append(now() - began)
        cluster.crash(1, 2, 3)

    simulate(main, faults=faults, seconds=60, daemons=True, directories=True, unread_seconds_max=5)
    assert 4 < outages[0] < 12


def test_a_joiner_that_has_hung_does_not_pause_for_a_group_that_is_gone() -> None:
    class Hanging:
        def save(self) -> bytes:
            return b""

        async def load(self, data: bytes) -> None:
            await asyncio.Event().wait()

    async def main(node: vsync.Node) -> float:
        await asyncio.sleep((node.number - 1) / 2)
        async with node.join("g", state=Hanging()) as group:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout_at(7):
                    async for _ in group:
                        pass
        return now()

    assert simulate(main, nodes=2, unread_seconds_max=4).results[2] < 10


@one_node
async def test_a_task_that_outlasts_a_lost_session_can_make_the_calls_that_do_not_need_it(live: Live) -> None:
    """The others keep raising, also under a lock that it has taken since."""

    def build_with_entry(service: tools.Service) -> Kit:
        service.entry(lambda request: "pong", name="ping")
        return Kit(service)

    _, client = await services(live, build_with_entry, 1)
    node, kit = client.node, Kit(client)

    async def check_tools_raise() -> None:
        for call in (
            lambda: kit.map.put("k", 1),
            lambda: kit.board.post("topic", 1),
            kit.counter.get,
            lambda: enter(kit.queue.take()),
            lambda: enter(kit.locks.hold("y", session=session)),
        ):
            with pytest.raises(tools.LockLost):
                await call()

    async def outlast() -> None:
        await asyncio.sleep(1)
        assert await client.call("ping") == await tools.Destinations(node, ["s"]).call("ping") == "pong"
        async with tools.News(node, "n").subscribe() as postings:
            await tools.News(node, "n").post("extra")
            assert (await anext(postings)).body == "extra"
        assert await kit.locks.acquire("z")
        async with kit.locks.hold("x"), tools.Election(node, "plain").lead():
            await check_tools_raise()
        async with tools.Election(kit.locks, "e").lead():  # it has a session of its own
            assert await kit.counter.add() == 1
        await check_tools_raise()

    with contextlib.suppress(tools.LockLost):
        async with tools.Session(node, timeout=0) as session:
            task = asyncio.create_task(outlast())
            node._process.line.fail("excluded")
            await asyncio.Event().wait()
    await task


@dataclasses.dataclass
class Seat:
    holder: str = ""


@two_nodes
async def test_comparisons_in_a_session_keep_their_order_and_overlap_if_they_expect_records(live: Live) -> None:
    """The first value is stored without its default, so that comparison needs a second round."""
    _, client = await services(live, lambda service: tools.Map(service, "seats"), 1)
    seats, keys = tools.Map(client, "seats", Seat), "abcdefghijklmnop"
    await tools.Map(client, "seats").transact({}, {key: {} for key in keys})
    async with tools.Session(client.node):
        assert all(await asyncio.gather(seats.compare_and_set("a", Seat(), Seat("Ann")), seats.put("b", Seat())))
        records = [await seats.record(key) for key in keys]
        assert records[0].revision < records[1].revision
        began = now()
        await seats.put("other", Seat())
        round_trip = now() - began
        assert all(await asyncio.gather(*(seats.compare_and_set(each.key, each, Seat("Bob")) for each in records)))
        assert now() - began < 5 * round_trip


@pytest.mark.sockets
def test_a_blocking_member_takes_a_lock_after_the_loss_of_its_session() -> None:
    async def fail(node: vsync.Node) -> None:
        node._process.line.fail("excluded")

    (address,) = free_addresses(1)
    service = blocking.Service(node := blocking.Node(address=address, cluster=[address]), "s")
    locks, counter, tokens = blocking.Semaphores(service), blocking.Counter(service, "c"), []
    with node, service, contextlib.suppress(tools.LockLost), blocking.Session(node, timeout=0) as session:
        node.run(fail)
        assert session.lost.wait(30)
        with locks.hold("x") as (token, _), pytest.raises(tools.LockLost):
            counter.add()
        tokens.append(token)
    assert tokens


@two_nodes
async def test_edits_of_its_key_do_not_keep_the_session_of_a_failed_holder(live: Live) -> None:
    """They come more often than its timeout."""
    (member, _), _ = await services(live, lambda service: tools.Map(service, "m", int))
    with contextlib.suppress(vsync.Excluded):
        async with member.node.spawn() as holder, tools.Session(holder, timeout=3) as session:
            await tools.Map(tools.Client(holder, "s"), "m", int).put("k", 0, ephemeral=session)
            holder.abort()
            await asyncio.sleep(1)
    edits = []
    for value in range(4):
        record = await member.tool.record("k")
        edits.append(record is not None and await member.tool.compare_and_set("k", record, value, keep_lifetime=True))
        await asyncio.sleep(2)
    assert edits == [True, True, False, False]


def test_a_joiner_with_a_filter_keeps_the_last_holder_of_a_state_from_exclusion() -> None:
    """The holder is still saving for a joiner that has given up, so it cannot answer the announcement."""

    class Slow:
        data, seconds = b"", 0

        async def save(self) -> bytes:
            seconds, self.seconds = self.seconds, 0
            await asyncio.sleep(seconds)
            return self.data

        def load(self, data: bytes) -> None:
            self.data = data

    async def main(node: vsync.Node) -> bytes:
        state = Slow()
        service = tools.Service(node, "s", state=state)
        tools.Counter(service, "c")
        service.filter(lambda request: True)
        await asyncio.sleep(2 * node.number)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(1 if node.number == 2 else None), service:
                if node.number == 1:
                    state.data, state.seconds = b"kept", 35
                    await service.serve()
        return state.data

    assert simulate(main, seconds=42).results[3] == b"kept"
