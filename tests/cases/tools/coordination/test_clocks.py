"""The synchronised clock, and sensors."""

import asyncio
import contextlib

import pytest

import vsync
from support.effort import one_in, sample
from support.node_clusters import Live, cluster_test, until
from support.services import services, serving
from vsync import tools
from vsync.testing import Cluster, simulate
from vsync.tools import Service


@cluster_test(worlds=("virtual",))
async def test_clocks_agree_and_sensors_are_reported_alike(live: Live) -> None:
    """The machines are hours apart, and drift. The time continues when the oldest member fails."""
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


@cluster_test(worlds=("virtual",))
async def test_scheduled_actions_survive_their_members_and_readings_are_kept(live: Live) -> None:
    """A client schedules and records, on the time of the members. An action that raises stops no other."""
    now, ran = asyncio.get_running_loop().time, []

    def build(service: Service) -> None:
        def act(what: str) -> None:
            ran.append((what, round(now())))
            assert what != "raises"

        clock = tools.Clock(service, local=lambda: 1000 + now())
        tools.Scheduler(clock, "s", act)
        tools.Sensors(clock, keep=5)

    (a,), client = await services(live, build, 1)
    clock = tools.Clock(client)
    scheduler, sensors = tools.Scheduler(clock, "s"), tools.Sensors(clock)
    for key, when, every in (("late", 1005, 0), ("raises", 1001, 0), ("cancelled", 1002, 0), ("repeats", 1003, 3)):
        await scheduler.set(key, when, key, every=every)
    assert [await scheduler.cancel("cancelled"), await scheduler.cancel("cancelled")] == [True, False]
    with pytest.raises(vsync.Refused, match="finite"):
        await scheduler.set("never", float("nan"))
    await sensors.record("heat", 1)
    await clock.sleep_until(1002.2)
    await sensors.record("heat", 2)
    b = serving(live.nodes[2], build)
    await until(lambda: b.members)
    a.task.cancel()
    await clock.sleep_until(1004)
    assert [each.value for each in await sensors.between(0)] == [1, 2]
    assert [each.value for each in await sensors.between(0, 1002)] == [1]
    await clock.sleep_until(1006.5)
    assert ran == [("raises", 1), ("repeats", 3), ("late", 5), ("repeats", 6)]
    assert (await scheduler.pending(), [each.value for each in await sensors.between(0)]) == ({"repeats": 1009}, [2])


@cluster_test(1, worlds=("virtual",), seconds=20)
async def test_a_client_lists_more_actions_than_fit_into_a_message(live: Live) -> None:
    """The earliest comes first."""
    (a,), client = await services(live, lambda service: tools.Scheduler(tools.Clock(service), "x", lambda _: None), 1)
    actions = [(letter * 100_000, 1000 + index) for index, letter in enumerate("lkjihgfedcba")]
    for action in actions:
        await a.tool.set(*action)
    assert list((await tools.Scheduler(tools.Clock(client), "x").pending()).items()) == actions


@cluster_test(1, worlds=("virtual",), seconds=20)
async def test_a_clock_that_the_oldest_member_lacks_is_refused(live: Live) -> None:
    """Also if the client has learnt the entries from a member that has one."""
    _, client = await services(live, id, 1)
    upgraded = serving(client.node, tools.Clock)
    await until(lambda: upgraded.is_open)
    with pytest.raises(vsync.Refused, match="no working clock"):
        await tools.Sensors(tools.Clock(client)).record("heat", 1)


@pytest.mark.parametrize("logged", [False, True])
@pytest.mark.parametrize("cleanup", one_in(2, ["calls", "raises", "is slow"]))
def test_the_cleanup_of_an_action_does_not_keep_its_member(cleanup: str, logged: bool) -> None:
    """The block ends after the cleanup, and the next member runs the action again."""
    begun, cleaned = [], []

    async def main(node: vsync.Node) -> list[int]:
        async def action(argument: None) -> None:
            begun.append(node.number)
            try:
                await asyncio.sleep(100 if len(begun) == 1 else 0)
            finally:
                with contextlib.suppress(vsync.Refused, tools.CallFailed):
                    await (flags.delete("busy") if cleanup == "calls" else asyncio.sleep(3 * (cleanup == "is slow")))
                cleaned.append(node.number)
                if cleanup == "raises":
                    raise OSError("the cleanup has failed")

        service = Service(node, "jobs")
        flags, scheduler = tools.Map(service, "flags"), tools.Scheduler(tools.Clock(service), "jobs", action)
        if logged:
            tools.Recovery(service)
        async with service:
            if service.rank:
                await service.serve()
            await scheduler.set("job", 0)
            await asyncio.sleep(2)
        return cleaned.copy()

    results = simulate(main, directories=logged, seconds=10).results
    assert begun[0] in results[begun[0]]
    assert len(set(begun)) == 2


def test_an_action_that_is_set_again_while_it_runs_is_not_lost() -> None:
    """The end of the first does not remove the second, although it has the same time and argument."""
    ran = []

    async def flush(argument: None) -> None:
        ran.append(argument)
        await asyncio.sleep(1)

    async def main(node: vsync.Node) -> None:
        scheduler = tools.Scheduler(tools.Clock(service := tools.Service(node, "s")), "jobs", flush)
        async with service:
            for seconds in (0.5, 4):
                await scheduler.set("flush", 0)
                await asyncio.sleep(seconds)

    simulate(main, nodes=1)
    assert len(ran) == 2


def test_an_action_that_is_set_again_just_as_it_ends_is_not_lost() -> None:
    """The member has not seen that call when it reports the end, but the call is applied first."""
    ran, calls = [], []

    async def main(node: vsync.Node) -> dict:
        async def flush(argument: None) -> None:
            ran.append(argument)
            if len(ran) < 3:
                calls.append(asyncio.create_task(scheduler.set("flush", 0)))
                await asyncio.sleep(0)

        scheduler = tools.Scheduler(tools.Clock(service := tools.Service(node, "s")), "jobs", flush)
        async with service:
            await scheduler.set("flush", 0)
            await asyncio.sleep(2)
            return await scheduler.pending()

    assert simulate(main, nodes=1).results == {1: {}}
    assert len(ran) == 3


@pytest.mark.parametrize("logged", sample([False, True], True))
@pytest.mark.parametrize("cancels_first", sample([False, True], True))
@pytest.mark.parametrize("has_joiner", sample([False, True], True))
def test_an_action_that_is_set_again_as_it_ends_survives_its_member(logged, cancels_first, has_joiner) -> None:
    """It stays in the schedule of all members, also of one that has joined since the first `set`, and in the logs."""
    schedulers, begun, ended, calls, starts = {}, [], [], [], []

    async def main(node: vsync.Node) -> None:
        async def action(argument: str) -> None:
            if argument == "flush":
                begun.append(node.number)
                await asyncio.sleep(2)
                ended.append(node.number)
            if ended and not calls:
                calls.extend([asyncio.create_task(scheduler.cancel("flush"))] if cancels_first else [])
                calls.append(asyncio.create_task(scheduler.set("flush", 0, "flush")))
                await asyncio.sleep(0)

        starts.append(node.number)
        await asyncio.sleep(node.number / 5)
        service = Service(node, "s")
        scheduler = schedulers[node.number] = tools.Scheduler(tools.Clock(service), "jobs", action)
        if logged:
            tools.Recovery(service)
        await service.serve()

    async def faults(cluster: Cluster) -> None:
        await asyncio.sleep(2)
        if has_joiner:
            await cluster.stop(3)
        await cluster.run_at(2, schedulers[2].set("other", 0, "other"))  # the view is confirmed for it
        await cluster.run_at(2, schedulers[2].set("flush", 0, "flush"))
        if has_joiner:
            cluster.start(3)
        while not (calls and calls[-1].done()):
            await asyncio.sleep(0.1)
        await asyncio.sleep(0.5)
        assert len(begun) == 2
        stopped = cluster.numbers if logged else begun[:1]
        cluster.crash(*stopped)
        for number in stopped if logged else ():
            cluster.start(number)
        await asyncio.sleep(12)
        assert await cluster.run_at(3, schedulers[3].pending()) == {}

    simulate(main, faults=faults, directories=logged, seconds=25)
    assert len(ended) == 2
    assert len(starts) == 3 + has_joiner + 3 * logged


def test_an_action_that_is_set_twice_before_it_begins_runs_once() -> None:
    """So every member may set the same action at its start."""
    ran = []

    async def main(node: vsync.Node) -> None:
        scheduler = tools.Scheduler(tools.Clock(service := Service(node, "s")), "jobs", ran.append)
        async with service:
            await scheduler.set("flush", 3)
            await service.serve()

    simulate(main, seconds=8)
    assert len(ran) == 1


def test_an_earlier_action_passes_one_that_waits_for_the_logs() -> None:
    """All are scheduled when the disk is back, and none has begun, so they run in the order of their times."""
    ran = []

    async def main(node: vsync.Node) -> None:
        service = Service(node, "s")
        scheduler = tools.Scheduler(tools.Clock(service), "jobs", ran.append)
        tools.Recovery(service)
        async with service:
            await asyncio.sleep(3 + node.number / 10 - asyncio.get_running_loop().time())
            await scheduler.set(str(node.number), -node.number, node.number)
            await service.serve()

    async def faults(cluster: Cluster) -> None:
        await asyncio.sleep(3)
        cluster.hang_disk(3)
        await asyncio.sleep(0.5)
        cluster.repair_disk(3)

    simulate(main, faults=faults, directories=True, seconds=4)
    assert ran == [3, 2, 1]


def test_a_member_that_stays_for_the_releases_of_another_begins_no_action() -> None:
    """Its block has ended, and may have closed what the action needs."""
    ran = []

    async def main(node: vsync.Node) -> None:
        locks = tools.Semaphores(service := Service(node, "s"))
        scheduler = tools.Scheduler(tools.Clock(service), "jobs", lambda _: ran.append(node.number))
        await asyncio.sleep(node.number / 2)
        async with service, tools.Election(locks, str(node.number)).lead():
            try:
                await service.serve()
            finally:
                if node.number == 2:
                    await asyncio.sleep(0.5)
                    await scheduler.set("job", 0)
                    await asyncio.sleep(2)

    async def faults(cluster: Cluster) -> None:
        await asyncio.sleep(3)
        await cluster.stop(1, 2)

    simulate(main, faults=faults, seconds=6)
    assert ran == [2]


def test_an_action_that_fails_after_the_end_of_its_block_is_left_to_the_next_member() -> None:
    """The member stays for the releases of another, and its block has closed what the running action needs."""
    outcomes = []

    async def main(node: vsync.Node) -> None:
        locks, is_open = tools.Semaphores(service := Service(node, "s")), True

        async def act(_: None) -> None:
            await asyncio.sleep(0.5)
            outcomes.append(is_open)
            if not is_open:
                raise OSError("the database is closed")

        scheduler = tools.Scheduler(tools.Clock(service), "jobs", act)
        await asyncio.sleep(node.number / 2)
        async with service, tools.Election(locks, str(node.number)).lead():
            if node.number == 1:
                await scheduler.set("job", 2.8)
            try:
                await service.serve()
            finally:
                if node.number == 2:
                    await asyncio.sleep(0.8)
                is_open = False

    async def faults(cluster: Cluster) -> None:
        await asyncio.sleep(3)
        await cluster.stop(1, 2)

    simulate(main, nodes=5, faults=faults, seconds=8)
    assert outcomes == [False, True]


def test_a_stopped_member_begins_no_action_while_it_deletes_its_keys() -> None:
    ran, is_almost_due = [], asyncio.Event()

    async def main(node: vsync.Node) -> None:
        hosts = tools.Map(service := Service(node, "s"), "hosts")
        scheduler = tools.Scheduler(clock := tools.Clock(service), "jobs", lambda _: ran.append(node.number))
        await asyncio.sleep(node.number / 2)
        async with service:
            if node.number == 1:
                await hosts.put("me", 1, ephemeral=True)
                await scheduler.set("job", 3)
                await clock.sleep_until(3 - 0.001)
                is_almost_due.set()
            await service.serve()

    async def faults(cluster: Cluster) -> None:
        await is_almost_due.wait()
        await cluster.stop(1)

    simulate(main, faults=faults, seconds=6)
    assert ran == [2]


def test_a_member_that_stays_as_the_last_holder_of_the_schedule_runs_its_actions() -> None:
    """No other member may ever come, so it waits for one only after the first action that fails."""
    ran = []

    def act(what: str) -> None:
        ran.append(what)
        if what == "report":
            raise ValueError("there is no data")

    async def main(node: vsync.Node) -> None:
        scheduler = tools.Scheduler(clock := tools.Clock(service := Service(node, "s")), "jobs", act)
        async with service:
            await scheduler.set("failing job", await clock.now() + 0.5, "report")
            await scheduler.set("another", await clock.now() + 0.75, "report")
            await scheduler.set("job", await clock.now() + 1, "backup")
            raise tools.LockLost("the lease is lost")

    simulate(main, nodes=1, seconds=13)
    assert ran == ["report", "report", "backup"]


def test_an_action_that_fails_after_a_lost_lock_has_ended_its_block_is_left_to_the_next_member() -> None:
    """An outage ends the blocks of all members. The oldest stays until the others are back."""
    succeeded, is_set = [], asyncio.Event()

    async def main(node: vsync.Node) -> None:
        locks, is_open = tools.Semaphores(service := Service(node, "s")), True

        def act(second: float) -> None:
            if not is_open:
                raise OSError("the database is closed")
            succeeded.append(second)

        scheduler = tools.Scheduler(tools.Clock(service), "jobs", act)
        await asyncio.sleep(node.number / 4)
        async with service, locks.hold(f"shard {node.number}"):
            if not is_set.is_set():
                is_set.set()
                for second in (5, 5.5, 6):
                    await scheduler.set(f"job {second}", second, second)
            try:
                await service.serve()
            finally:
                is_open = False

    async def outage(cluster: Cluster) -> None:
        await asyncio.sleep(4)
        for number in (1, 2, 3):
            cluster.cut(number)
        await asyncio.sleep(2.5)
        cluster.heal()

    simulate(main, faults=outage, seconds=12)
    assert succeeded == [5, 5.5, 6]


@cluster_test(1, worlds=("virtual",))
async def test_an_action_of_another_type_waits_for_a_member_that_can_run_it(live: Live) -> None:
    """It holds up no other."""
    ran = []

    def by_name(user: str) -> None:
        ran.append(user)

    (old,), client = await services(live, lambda service: tools.Scheduler(tools.Clock(service), "x", by_name), 1)
    scheduler = tools.Scheduler(tools.Clock(client), "x")
    await scheduler.set("first", 0, 17)
    await scheduler.set("second", 1, "Ann")
    await asyncio.sleep(3)
    assert await scheduler.pending() == {"first": 0}
    new = serving(client.node, lambda service: tools.Scheduler(tools.Clock(service), "x", ran.append))
    await until(lambda: new.is_open)
    old.stop()
    await asyncio.sleep(3)
    assert ran == ["Ann", 17]
