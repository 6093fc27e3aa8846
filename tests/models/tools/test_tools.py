"""Semaphores, replicated data, transactions, boards, news, monitors, clocks and launchers, on nodes."""

from __future__ import annotations

import asyncio
import contextlib
import os
import sys

import pytest

import vsync
from models.tools.test_rpc import VIRTUAL, services, serving
from support.node_clusters import Live, story, until
from vsync import tools
from vsync.tools import Service


class Words(list):
    """Data without a checkpoint."""

    def update(self, word: str) -> int:
        self.append(word)
        return len(self) // len(word)

    def read(self, place: int) -> str:
        return self[place]


@story()
async def test_a_deadlock_of_three_is_told_to_each(live: Live) -> None:
    """A fourth task, which merely waits behind them, gets its turn."""
    members, _ = await services(live, tools.Semaphores)
    together = asyncio.Barrier(4)

    async def dine(doors: tools.Semaphores, first: str, second: str) -> int:
        async with doors.hold(first):
            await together.wait()
            return await doors.acquire(second)

    meals = [dine(members[k % 3].tool, *names) for k, names in enumerate(("da", "ab", "bc", "ca"))]
    assert list(map(type, await asyncio.gather(*meals, return_exceptions=True))) == [int, *[tools.Deadlock] * 3]


@story(worlds=VIRTUAL)
async def test_each_p_says_what_a_failure_does_and_a_joiner_knows(live: Live) -> None:
    """A P that is cancelled holds nothing; a V without a P is refused."""
    (a, b), client = await services(live, tools.Semaphores, 2)
    token = await a.tool.acquire("freed")
    await a.tool.acquire("kept", free_on_failure=False)
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(b.tool.acquire("freed"), 1)
    with pytest.raises(vsync.Refused, match="has not acquired"):
        b.tool.release("freed")
    with pytest.raises(vsync.Refused, match="permits=1"):
        await b.tool.acquire("freed", permits=2)
    c = serving(client.node, tools.Semaphores)
    await until(lambda: c.is_open)
    freed, kept = (asyncio.create_task(c.tool.acquire(name)) for name in ("freed", "kept"))
    await asyncio.sleep(1)
    assert not freed.done()
    a.node.abort()
    assert await freed > token
    for waiting in (kept, b.tool.acquire("kept")):
        with pytest.raises(tools.Abandoned):
            await waiting
    b.tool.free("kept")
    await b.tool.acquire("kept")


@story(5)
async def test_five_ask_for_one_lock_and_holders_are_killed(live: Live) -> None:
    """One holds it at a time, and no grant is lost."""
    members, _ = await services(live, tools.Semaphores, 5)
    inside, tokens = [], []

    async def work(member: Service) -> bool:
        with contextlib.suppress(vsync.Excluded):
            for _ in range(10):
                async with member.tool.hold("lock") as token:
                    inside.append(member), tokens.append(token)
                    await asyncio.sleep(0.005)
                    assert inside == [member]
                    inside.clear()
                    if len(tokens) in (7, 20):
                        live.crash(member.me.site)
            return True
        return False

    assert sum(await asyncio.gather(*map(work, members))) == 3
    assert tokens == sorted(set(tokens))


@story()
async def test_replicated_data_by_each_multicast(live: Live) -> None:
    """No read misses an earlier update. A joiner gets items and configuration, also after an update has raised."""
    kinds = ("cbcast", "abcast", "gbcast")

    def build(service: Service) -> dict:
        service.mode = tools.Configuration(service, "mode", tuple[int, int], (0, 0))
        return {kind: tools.Replicated(service, kind, Words, updates=kind, reads=kind) for kind in kinds}

    (a, b), client = await services(live, build, 2)
    for kind in kinds:
        await b.tool[kind].send("x")
        assert await b.tool[kind].read(0) == "x"
        await b.group.flush()
        assert await tools.Item(client, kind).update("y") == 2
        assert await tools.Item(client, kind).read(1) == "y"
        with pytest.raises(tools.EntryFailed, match="ZeroDivision"):
            await a.tool[kind].update("")
    await a.mode.set((1, 2))
    with pytest.raises(vsync.Refused, match="type"):
        await a.mode.set("fast")
    with pytest.raises(vsync.Refused, match="the same tools"):
        await serving(client.node, tools.Semaphores).task
    c = serving(client.node, build)
    await until(lambda: c.is_open)
    assert [c.mode.value, *[await c.tool[kind].current() for kind in kinds]] == [(1, 2), *[["x", "y", ""]] * 3]


@story(worlds=VIRTUAL)
async def test_transactions_nest_and_isolate(live: Live) -> None:
    """A child aborts alone; two at once lose no update; others see nothing before the commit, or after a failure."""
    (a, b), _ = await services(live, lambda service: tools.Store(service, "t", int), 2)

    async def add(block, amount: int) -> int:
        async with block as transaction:
            before = await transaction.get("x", for_update=True) or 0
            await transaction.put("x", before + amount)
            return before // (amount != 100)

    async with a.tool.transaction() as outer:
        await asyncio.gather(*(add(outer.nested(), amount) for amount in (1, 100, 2)), return_exceptions=True)
        other = asyncio.create_task(add(b.tool.transaction(), 10))
        await asyncio.sleep(1)
        assert (await outer.get("x"), other.done()) == (3, False)
    assert await other == 3
    with pytest.raises(vsync.Refused, match="has ended"):
        await outer.get("x")
    with contextlib.suppress(vsync.Excluded):
        async with a.tool.transaction() as outer:
            await outer.put("x", 0)
            (await a.node.process()).line.fail("killed")
    assert await add(b.tool.transaction(), 0) == 13


@story()
async def test_boards_news_and_monitors(live: Live) -> None:
    """All subscribers have the postings in one order."""
    (a, b), client = await services(live, lambda service: tools.Board(service, "b", int), 2)
    waiting = asyncio.create_task(b.tool.wait_for("y"))
    for topic, value in (("x", 1), ("x", None), ("y", 2)):
        await a.tool.post(topic, value)
    assert (await a.tool.read(), await waiting) == ({"y": 2}, 2)
    one, two = (tools.News(live.nodes[number], "prices", int) for number in (1, 2))
    with pytest.raises(vsync.NoGroup, match="subject"):
        await one.post(1)
    async with one.subscribe() as here, two.subscribe() as there:
        await asyncio.gather(*((one, two)[k % 2].post(k) for k in range(10)))
        assert [await anext(here) for _ in range(10)] == [await anext(there) for _ in range(10)]
    seen = []
    async with (
        tools.watching(client.node, failed=seen.append, joined=seen.append),
        tools.watching(client.node, "s", failed=seen.append),
    ):
        live.crash(1)
        await live.start(1)
        await until(lambda: len(seen) == 3)
    assert set(seen) == {a.me, a.me.at, (await live.nodes[1].ready()).at}


@story(worlds=("virtual",))
async def test_clocks_agree_and_sensors_are_reported_alike(live: Live) -> None:
    """The machines are hours apart, and drift. The time goes on when the oldest member fails."""
    now = asyncio.get_running_loop().time

    def build(service: Service) -> tools.Clock:
        number, service.reports = service.node.number, {}
        clock = tools.Clock(service, local=lambda: 3600 * number + now() * (1 + number * 4e-5))
        service.sensors = tools.Sensors(clock, 2, service.reports.__setitem__)
        return clock

    async def wake(member: Service, when: float) -> float:
        await member.tool.sleep_until(when)
        await member.sensors.record("heat", when)
        return now()

    (a, b, c), _ = await services(live, build)
    assert await asyncio.gather(*(wake(each, 3605) for each in (a, b, c))) == pytest.approx([5] * 3, abs=0.005)
    await asyncio.sleep(0.5)
    live.crash(1)
    assert await asyncio.gather(wake(b, 3611), wake(c, 3611)) == pytest.approx([11] * 2, abs=0.01)
    await asyncio.sleep(2)
    assert abs(await b.tool.now() - await c.tool.now()) <= c.tool.error < 0.005
    assert c.reports.items() <= b.reports.items()
    assert {end: len(readings) for end, readings in c.reports.items() if readings} == {3606: 3, 3612: 2}


@story(worlds=("real", "real daemons"))
async def test_only_registered_programs_are_started(live: Live) -> None:
    """One that is to run always is started again. A command ends with its launcher."""
    one, two, _ = await live.start()
    runs, file = [], live.folder / "pid"

    async def frail(node: vsync.Node) -> None:
        runs.append(await node.ready())
        assert len(runs) > 2

    command = [
        sys.executable,
        "-c",
        f"import os, time; open({str(file)!r}, 'w').write(str(os.getpid())); time.sleep(60)",
    ]
    programs = {"frail": frail, "command": command, "missing": [str(live.folder / "nothing")]}
    async with tools.Launcher(one, programs, always=["frail"], limit=1), tools.Launcher(two, {}):
        for name, at in (("unknown", ""), ("command", two.address)):
            with pytest.raises(vsync.Refused, match="registered"):
                await tools.launch(two, name, at=at)
        with pytest.raises(tools.EntryFailed, match="FileNotFound"):
            await tools.launch(two, "missing")
        assert await tools.launch(two, "command") == one.address
        with pytest.raises(tools.EntryFailed, match="1 programs already"):
            await tools.launch(two, "command")
        await until(lambda: len(set(runs)) == 3 and file.exists() and file.read_text())
    with pytest.raises(ProcessLookupError):
        os.kill(int(file.read_text()), 0)


@story(worlds=("virtual",))
async def test_what_would_hang_or_get_past_a_lock_is_refused(live: Live) -> None:
    """And a semaphore can be released whose task has ended."""
    (a,), client = await services(live, lambda s: (tools.Store(s, "x"), tools.Store(s, "y"), tools.Semaphores(s)), 1)
    x, y, doors = a.tool
    async with x.transaction() as outer, outer.nested():
        for call in (x.transaction().__aenter__(), y.transaction(outer).__aenter__(), outer.get("k"), a.__aenter__()):
            with pytest.raises(vsync.Refused, match="expected"):
                await call
    with pytest.raises(tools.EntryFailed, match="filter"):
        await tools.Item(client, "x").update({})
    await asyncio.create_task(doors.acquire("door"))
    doors.release("door")
    await doors.acquire("door")


@story(worlds=("virtual",))
async def test_one_successor_takes_the_place_and_the_time(live: Live) -> None:
    """Another that wants the same place is refused."""

    def build(service: Service) -> tools.Migration:
        service.clock = tools.Clock(service, local=lambda: 1000 * service.me.site + asyncio.get_running_loop().time())
        return tools.Migration(service)

    async def succeed(node: vsync.Node) -> float:
        async with build(Service(node, "s")).replacing(a.me) as new:
            await asyncio.sleep(3)
            return await new.clock.now() // 1000

    (a,), _ = await services(live, build, 1)
    outcomes = await asyncio.gather(succeed(live.nodes[2]), succeed(live.nodes[3]), return_exceptions=True)
    assert [each for each in outcomes if not isinstance(each, vsync.Refused | tools.EntryFailed)] == [1]
