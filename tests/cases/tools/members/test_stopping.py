"""The life of a membership: what a request gets while a member joins or stops.

Spec: CoordinatorCohort (Stop, Decline, BeginLeaving, Leave).
"""

import asyncio
import contextlib
import math
from collections import Counter
from random import Random

import pytest

import vsync
from support import effort
from support.node_clusters import VIRTUAL, Live, Log, cluster_test, until
from support.services import services, serving
from vsync import tools
from vsync.testing import simulate
from vsync.tools import Request, Service
from vsync.tools.locking.session_entries import HOLDER
from vsync.tools.locking.session_permits import next_holder


async def sleep(request: Request[float]) -> int:
    await asyncio.sleep(request.body)
    return request.rank


@cluster_test(worlds=VIRTUAL)
async def test_a_request_to_a_single_joiner_waits_for_its_state(live: Live) -> None:
    """The joiner's process has made no call yet."""

    class Slow(Log):
        async def load(self, data: bytes) -> None:
            await asyncio.sleep(1)

    one, two, _ = await live.start()
    first = serving(one, lambda service: service.entry(sleep), state=Slow())
    await until(lambda: first.members)
    serving(two, lambda service: service.entry(sleep), state=Slow())
    await until(lambda: len(first.members) == 2)
    assert await tools.Destinations(one, [("s", first.members[1])]).call("sleep", 0) == 1


@cluster_test(1, worlds=VIRTUAL)
async def test_an_action_that_is_sent_to_a_single_member_needs_no_reply(live: Live) -> None:
    """It has no cohorts, and its caller does not wait."""
    (member,), _ = await services(live, lambda service: tools.coordinated(service)(sleep))
    await tools.Destinations(member.node, [("s", member.me)]).send("sleep", 0)
    await asyncio.sleep(1)
    assert "an entry failed" not in live.caplog.text


@cluster_test(worlds=VIRTUAL)
async def test_a_stopping_member_declines_work_and_keeps_its_replica(live: Live) -> None:
    """No caller waits for it to leave. It gets the result of an action that it has declined."""
    copies = []

    def build(service: Service) -> tools.Map:
        service.entry(sleep)
        tools.external(service, name="act", got_reply=lambda request, result: copies.append(service.rank))(sleep)
        return tools.Map(service, "m", int)

    (a, b, c), client = await services(live, build)
    await client.send("act", 0.5)
    await asyncio.sleep(0.1)
    c.stop()
    assert await client.call("act", 0) == 0
    running = asyncio.create_task(c.call("act", 5))
    await asyncio.sleep(1)  # it is leaving
    copies.clear()
    replies = await client.ask("sleep", 0)
    assert (replies.bodies, replies.failed) == ([0, 1], [c.me])
    assert await client.call("act", 0) == 0
    await a.tool.put("k", 1)
    assert (await c.tool.get("k"), sorted(copies)) == (1, [1, 2])
    a.stop()
    b.stop()
    await asyncio.sleep(0.1)
    with pytest.raises(tools.Unanswered):
        await client.call("act", 0)
    assert await tools.Map(client, "m", int).get("k") == 1
    assert not running.done()
    assert await running == 2


@cluster_test(worlds=VIRTUAL)
async def test_an_outcome_stays_unknown_if_a_stopping_cohort_passes_it_on(live: Live) -> None:
    """The coordinator has crashed in the middle of the action."""
    (a, _, c), client = await services(live, lambda s: (s.entry(sleep), tools.external(s, name="act")(sleep)))
    await client.send("sleep", 10)
    asyncio.get_running_loop().call_later(0.2, a.stop)
    asyncio.get_running_loop().call_later(0.4, c.node.abort)
    with pytest.raises(tools.EntryFailed, match="is unknown"):
        await client.call("act", 1)


@cluster_test(worlds=VIRTUAL)
async def test_cancelling_a_stopping_member_cuts_its_action_off(live: Live) -> None:
    """It says no farewell, so the action is not repeated."""
    (*_, c), client = await services(live, lambda service: tools.external(service)(sleep))
    asyncio.get_running_loop().call_later(0.2, c.stop)
    asyncio.get_running_loop().call_later(0.4, c.task.cancel)
    with pytest.raises(tools.EntryFailed, match="is unknown"):
        await client.call("sleep", 1)


@pytest.mark.parametrize("nodes", [1, 3])
def test_own_calls_work_while_all_stop_and_do_not_prevent_that(nodes: int) -> None:
    """Each action calls another one, and each member keeps asking for more."""
    begun, ended = [], []

    async def main(node: vsync.Node) -> int:
        service = Service(node, "s")

        @tools.external(service)
        async def count(request: Request[int]) -> int:
            begun.append(request.id)
            await asyncio.sleep(0.2)
            result = request.body and 1 + await asyncio.create_task(service.call("count", request.body - 1))
            ended.append(request.id)
            return result

        async def keep_asking() -> None:
            while service.is_open:
                await service.send("count", 1)
                await asyncio.sleep(0.15)

        async with asyncio.TaskGroup() as tasks, service:
            await service.until(lambda: len(service.members) == nodes)
            tasks.create_task(keep_asking())
            asyncio.get_running_loop().call_later(0.5, service.stop)
            await service.serve()
            return await service.call("count", 2)

    assert list(simulate(main, nodes=nodes, seconds=10).results.values()) == [2] * nodes
    assert sorted(begun) == sorted(set(ended))


@cluster_test(worlds=VIRTUAL)
async def test_a_stopping_member_finishes_its_scheduled_action(live: Live) -> None:
    """It leaves the next one to another member."""
    steps = []

    def build(service: Service) -> tools.Scheduler:
        async def act(name: str) -> None:
            service.stop()
            await asyncio.sleep(1)
            steps.append((name, service.me.site))

        return tools.Scheduler(tools.Clock(service), "jobs", act)

    (_, b, c), _ = await services(live, build)
    for name in "xy":
        await c.tool.set(name, 0, name)
    await b.task
    assert (steps, await c.tool.pending()) == ([("x", 1), ("y", 2)], {})


@cluster_test(1, worlds=VIRTUAL)
async def test_a_replaced_member_runs_scheduled_actions_until_its_block_ends(live: Live) -> None:
    """Its last entry waits for one, and so does the rest of its block."""
    (node,), rung = await live.start(), asyncio.Queue()

    def build(service: Service) -> tuple[tools.Migration, tools.Scheduler]:
        service.entry(wait)
        return tools.Migration(service), tools.Scheduler(tools.Clock(service), "jobs", rung.put_nowait)

    async def wait(request: Request) -> str:
        await old.until(lambda: old.me not in old.members)
        await scheduler.set("k", 0, "entry")
        return await rung.get()

    old = Service(node, "s")
    _, scheduler = build(old)
    async with old, node.spawn() as process, asyncio.timeout(10):
        call = asyncio.create_task(old.call("wait"))
        await asyncio.sleep(1)
        async with build(Service(process, "s"))[0].replacing(old.me):
            await old.serve()
            await scheduler.set("k", 0, "block")
            assert (await call, await rung.get()) == ("entry", "block")


@pytest.mark.parametrize("end", ["return", "error", "sigterm"])
def test_a_stop_under_a_steady_schedule_ends_and_cuts_off_nothing(end: str) -> None:
    """The actions ask their own member for work, so that it always has some."""
    steps = Counter()

    async def main(node: vsync.Node) -> None:
        service = Service(node, "s")
        service.entry(sleep)

        @service.entry
        async def work(request: Request) -> None:
            await asyncio.sleep(1)
            steps["worked"] += 1

        async def act(argument: None) -> None:
            steps["begun"] += 1
            await service.send("work")
            await service.call("sleep", 0.3)
            steps["ended"] += 1

        scheduler = tools.Scheduler(tools.Clock(service), "jobs", act)
        with contextlib.suppress(asyncio.CancelledError, KeyError):
            async with service:
                await scheduler.set("k", 0, every=0.001)
                stop = asyncio.current_task().cancel if end == "sigterm" else service.stop
                asyncio.get_running_loop().call_later(1, stop)
                try:
                    await service.serve()
                except asyncio.CancelledError:
                    service.stop()
                    await asyncio.wait_for(service.serve(), 20)
                    raise
                if end == "error":
                    raise KeyError

    assert simulate(main, nodes=1, seconds=15).results == {1: None}
    assert steps["begun"] == steps["ended"] == steps["worked"] > 2


@pytest.mark.parametrize(("timeout", "seconds"), [(None, 60), (5, 5)])
def test_the_wait_for_a_scheduled_action_is_limited(timeout: int | None, seconds: int, caplog) -> None:
    """A cancellation ends it earlier."""

    async def main(node: vsync.Node) -> int:
        service, now = Service(node, "s"), asyncio.get_running_loop().time

        async def act(argument: None) -> None:
            service.stop()
            await asyncio.Event().wait()

        scheduler, start = tools.Scheduler(tools.Clock(service), "jobs", act), now()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(timeout), service:
                await scheduler.set("k", 0)
                await service.serve()
                await asyncio.sleep(timeout or 0)
        return round(now() - start)

    assert simulate(main, nodes=1, seconds=70).results == {1: seconds}
    assert caplog.text.count("scheduled action is cut off") == (timeout is None)


@cluster_test(worlds=VIRTUAL)
async def test_a_stopping_member_serves_what_no_other_can_do_in_its_place(live: Live) -> None:
    """That is its share of a quorum, an action without cohorts, and the entry for which its task waits."""

    def build(service: Service) -> None:
        opened = asyncio.Event()
        service.entry(lambda request: opened.wait(), name="wait", seconds=None)
        service.entry(sleep, quorum=2)
        tools.coordinated(service, name="act", participants=lambda request: request.members[:1])(sleep)

        @service.entry
        async def release(request: Request) -> None:
            opened.set()

    (oldest, *_), client = await services(live, build)
    await client.send("wait")
    await asyncio.sleep(0.1)
    oldest.stop()
    assert (await client.ask("sleep", 0, wants=tools.QUORUM)).bodies == [0, 1]
    assert await client.call("act", 0) == 0
    await client.send("release")
    await asyncio.wait_for(oldest.task, 1)


@pytest.mark.parametrize(("begins", "seconds"), [("before", 100), ("during", 60), ("after", 60)])
def test_only_work_from_before_the_drain_is_awaited_without_limit(begins: str, seconds: int, caplog) -> None:
    """No task is waited for twice."""

    async def main(node: vsync.Node) -> int:
        service, now = Service(node, "s"), asyncio.get_running_loop().time
        tools.coordinated(service, seconds=None)(sleep)
        async with service:
            start = now()
            service.stop()
            if begins == "after":
                await service.serve()
            await service.send("sleep", 100)
            if begins == "before":
                await service.caught_up()
            if begins != "after":
                await service.serve()
        return round(now() - start)

    assert simulate(main, nodes=1, seconds=110).results == {1: seconds}
    assert caplog.text.count("no longer waits") == (begins != "before")


@cluster_test(1, worlds=VIRTUAL)
async def test_steady_own_calls_are_served_until_serve_returns(live: Live) -> None:
    """They overlap, so the member always has a task."""

    async def keep_calling(seconds: float) -> None:
        while not is_over:
            await service.call("sleep", seconds)

    service, is_over = Service(*await live.start(), "s"), False
    service.entry(sleep)
    async with asyncio.timeout(5), service, asyncio.TaskGroup() as tasks:
        for seconds in (0.07, 0.3):
            tasks.create_task(keep_calling(seconds))
        asyncio.get_running_loop().call_later(1, service.stop)
        await service.serve()
        is_over = True


@cluster_test(worlds=VIRTUAL)
async def test_load_on_an_external_action_does_not_keep_a_member(live: Live) -> None:
    """Nor does it cut off an action, whose outcome would then be unknown."""

    def build(service: Service) -> None:
        tools.external(service)(sleep)

    (*_, c), client = await services(live, build)
    asyncio.get_running_loop().call_later(1, c.stop)
    async with asyncio.timeout(5), asyncio.TaskGroup() as calls:
        while not c.task.done():
            calls.create_task(client.call("sleep", 1))
            await asyncio.sleep(0.4)


@cluster_test(worlds=VIRTUAL)
async def test_an_action_without_a_timeout_gets_the_action_that_ends_it(live: Live) -> None:
    """A cohort stands by for both."""

    def build(service: Service) -> None:
        ended = asyncio.Event()
        tools.coordinated(service, name="begin", seconds=None)(lambda request: ended.wait())
        tools.coordinated(service, name="end")(lambda request: ended.set())

    (*_, c), client = await services(live, build)
    await client.send("begin")
    await asyncio.sleep(0.1)
    c.stop()
    await client.call("end")
    await asyncio.wait_for(c.task, 1)


@cluster_test(worlds=VIRTUAL)
async def test_a_stopping_member_leaves_a_new_long_action_of_another_entry_to_the_others(live: Live) -> None:
    (*_, c), client = await services(live, lambda s: [tools.external(s, name=n, seconds=None)(sleep) for n in "xy"])
    await client.send("x", 1)
    await asyncio.sleep(0.1)
    c.stop()
    await client.send("y", 3600)
    await asyncio.wait_for(c.task, 2)


@cluster_test(worlds=VIRTUAL)
async def test_long_actions_of_two_entries_neither_keep_a_member_nor_are_cut_off(live: Live) -> None:
    """Each takes longer than the end of the block would wait."""
    (*_, c), client = await services(live, lambda s: [tools.external(s, name=n, seconds=None)(sleep) for n in "xy"])
    asyncio.get_running_loop().call_later(1, c.stop)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("vsync.tools.members.interface.life.SECONDS", 0.2)
        async with asyncio.timeout(10), asyncio.TaskGroup() as calls:
            while not c.task.done():
                for entry in "xy":
                    calls.create_task(client.call(entry, 2))
                    await asyncio.sleep(0.3)


@cluster_test(worlds=VIRTUAL)
async def test_a_leaving_member_serves_its_share_of_a_quorum_while_other_work_keeps_it(live: Live) -> None:
    """That work has begun during the drain."""
    (a, *_), client = await services(live, lambda s: (s.entry(sleep), s.entry(sleep, name="vote", quorum=2)))
    await client.send("sleep", 1)
    await asyncio.sleep(0.1)
    a.stop()
    await client.send("sleep", 3)
    await asyncio.sleep(2)
    assert (await client.ask("vote", 0, wants=tools.QUORUM)).bodies == [0, 1]
    assert (await client.ask("sleep", 0)).failed == [a.me]


@cluster_test(worlds=VIRTUAL)
async def test_a_stopping_member_waits_for_the_answer_of_a_deferred_action(live: Live) -> None:
    """So no cohort runs it again."""

    def build(service: Service) -> None:
        @tools.coordinated(service)
        def later(request: Request) -> None:
            request.defer()
            asyncio.get_running_loop().call_later(1, request.reply, request.rank)
            service.stop()

    (*_, c), client = await services(live, build)
    assert await client.call("later") == 2
    await asyncio.wait_for(c.task, 1)


@pytest.mark.parametrize(("rejoin", "has_joined"), [(False, False), (True, False), (True, True)])
def test_stop_ends_a_wait_to_join(rejoin: bool, has_joined: bool) -> None:
    """The join would never end."""

    async def main(node: vsync.Node) -> bool:
        service = Service(node, "s", rejoin=rejoin)
        async with service if has_joined else contextlib.nullcontext():
            service._member.hooks.before_joining.append(asyncio.Event().wait)
            if has_joined:
                service._member.exclude("it has diverged")
            asyncio.get_running_loop().call_later(1, service.stop)
            await service.serve()
            return service.is_open

    assert simulate(main, nodes=1, seconds=3).results == {1: False}


@cluster_test(1, worlds=VIRTUAL)
async def test_a_long_poll_is_neither_cut_short_by_a_drain_nor_delays_it(live: Live) -> None:
    """It waits for the holder of a lock."""
    service, polls = Service(*await live.start(), "s"), []
    tools.Semaphores(service)
    service._member.entries.observe(HOLDER, polls.append)
    async with asyncio.timeout(3), service:
        poll = asyncio.create_task(next_holder(service, "lock", 0, persists=True))
        service.stop()
        await asyncio.sleep(2)
        await service.serve()
        poll.cancel()
    assert len(polls) == 1


class Rolling:
    """Under steady load, each of three members is stopped and restarted, and then migrated twice."""

    def __init__(self, nodes: list[vsync.Node], chance: Random, in_flight_max: float = math.inf) -> None:
        self.nodes, self.chance, self.in_flight_max = nodes, chance, in_flight_max
        self.begun, self.ended = Counter(), Counter()
        self.calls, self.is_over = 0, False
        self.tasks = asyncio.TaskGroup()

    async def member(self, node: vsync.Node, old: Service | None, joined: asyncio.Future) -> None:
        async with node.spawn() as process:
            service = Service(process, "s")
            locks, migration = tools.Semaphores(service), tools.Migration(service)

            async def act(request: Request[int]) -> int:
                self.begun[request.body] += 1
                await locks.acquire(str(request.body))
                try:
                    await asyncio.sleep(self.chance.uniform(0, 0.15))
                finally:
                    locks.release(str(request.body))
                self.ended[request.body] += 1
                return request.body

            tools.coordinated(service, name="print")(act)
            tools.external(service, name="pay")(act)
            migration.resumes("pay")(act)  # a cohort has deferred nothing, so its successor must not act
            async with migration.replacing(old.me) if old else service:
                joined.set_result(service)
                await service.serve()

    async def start(self, node: vsync.Node, old: Service | None = None) -> Service:
        joined = asyncio.get_running_loop().create_future()
        task = self.tasks.create_task(self.member(node, old, joined))
        service = await joined
        service.task = task
        return service

    async def load(self) -> None:
        async with asyncio.TaskGroup() as calls:
            while not self.is_over:
                if self.calls - len(self.ended) < self.in_flight_max:
                    client = tools.Client(self.chance.choice(self.nodes), "s")
                    calls.create_task(client.call(self.chance.choice(["print", "pay"]), self.calls))
                    self.calls += 1
                await asyncio.sleep(self.chance.uniform(0, 0.04))

    async def run(self) -> None:
        async with asyncio.timeout(60), self.tasks:
            members = [await self.start(node) for node in self.nodes]
            load = self.tasks.create_task(self.load())
            for index, node in enumerate(self.nodes):
                await asyncio.sleep(0.1)
                members[index].stop()
                await members[index].task
                members[index] = await self.start(node)
            for index in (0, 0, 1, 1, 2, 2):
                await asyncio.sleep(0.1)
                old = members[index]
                members[index] = await self.start(self.chance.choice(self.nodes), old)
                await old.task
            self.is_over = True
            await load
            assert self.begun == self.ended == Counter(range(self.calls))
            locks = tools.Semaphores(tools.Client(self.nodes[0], "s"))
            await asyncio.gather(*(locks.acquire(str(number)) for number in range(self.calls)))
            for each in members:
                each.stop()


@pytest.mark.parametrize("seed", effort.seeds(1, 100))
def test_a_rolling_stop_and_migration_lose_nothing(seed: int) -> None:
    """Each call succeeds, each action runs once and to its end, and no lock is left."""

    async def roll(cluster) -> None:
        await asyncio.sleep(1)
        await Rolling(list(cluster.nodes.values()), cluster.chance).run()

    simulate(lambda node: node.ready(), faults=roll, seed=seed, seconds=70)


@cluster_test(worlds=("real",))
async def test_a_rolling_stop_and_migration_lose_nothing_on_real_nodes(live: Live) -> None:
    """The same, over sockets.

    The calls in flight are limited. On a busy host, they would otherwise come faster than the members can serve them,
    and each join would take longer than the one before.
    """
    await Rolling(await live.start(), Random(effort.seed()), in_flight_max=6).run()


@pytest.mark.parametrize("reads_a_map", [False, True])
def test_a_cohort_takes_over_from_a_coordinator_that_is_stopped_while_it_gives_its_state(reads_a_map) -> None:
    """The action must not run on in the closed service. It would answer with an error, or with a null reply."""
    begun, replies = [], []

    class Catalogue:
        """A joiner needs two seconds to load it."""

        def save(self):
            for _ in range(200):
                yield bytes(100_000)

        async def load(self, chunks):
            async for _ in chunks:
                await asyncio.sleep(0.01)

    async def main(node):
        await asyncio.sleep({1: 0, 2: 0.3, 3: 4, 4: 3.8}[node.number])
        if node.number == 4:
            replies.append(await tools.Client(node, "shop").call("order"))
            return
        service = Service(node, "shop", state=Catalogue())
        prices = tools.Map(service, "prices", int)

        @tools.coordinated(service)
        async def order(request):
            begun.append(node.number)
            await asyncio.sleep(1)
            if reads_a_map:
                await prices.get("pear")
            return node.number

        await service.serve()

    async def deploy(cluster):
        await asyncio.sleep(4.3)
        await cluster.stop(1)

    simulate(main, nodes=4, faults=deploy, seconds=10)
    assert begun == [1, 2]
    assert replies == [2]
