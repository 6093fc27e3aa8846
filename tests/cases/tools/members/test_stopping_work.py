"""A drained member finishes and answers all of its own work."""

import asyncio
import contextlib

import pytest

from support.effort import one_in
from support.node_clusters import Live, cluster_test
from support.services import services
from vsync import tools
from vsync.testing import simulate
from vsync.tools import Request, Service


def reject(request: Request) -> None:
    raise ValueError("no funds")


async def keep_rejecting(client: tools.Client) -> None:
    """The members are then in doubt nearly all the time, and hold back their answers."""
    while True:
        with contextlib.suppress(tools.CallFailed):
            await client.send("withdraw")
        await asyncio.sleep(0.001)


@pytest.mark.parametrize("declare", [Service.entry, tools.coordinated, tools.external])
@cluster_test(2, worlds=("virtual",))
async def test_it_sends_its_last_answer_although_updates_are_being_rejected(live: Live, declare) -> None:
    """Otherwise a cohort would run the action again, or the caller would lack this member's share."""

    def build(service: Service) -> None:
        service.entry(reject, name="withdraw", requires="abcast", updates=True)

        @declare(service)
        async def pay(request: Request) -> int:
            if request.rank == 1:
                service.stop()
                await asyncio.sleep(0.05)
            return request.rank

    (_, b), client = await services(live, build, 2)
    rejecting = asyncio.create_task(keep_rejecting(client))
    assert 1 in (await client.ask("pay")).bodies
    await b.task
    rejecting.cancel()


@pytest.mark.long
@cluster_test(2, worlds=("virtual",))
async def test_rejected_updates_do_not_leave_an_action_in_doubt_that_it_has_not_begun(live: Live) -> None:
    """Its farewell is not held back with the answers that decline."""

    def build(service: Service) -> None:
        service.entry(reject, name="withdraw", requires="abcast", updates=True)
        tools.external(service, name="pay")(lambda request: "paid")

    (_, b), client = await services(live, build, 2)
    rejecting = asyncio.create_task(keep_rejecting(client))
    asyncio.get_running_loop().call_later(0.02, b.stop)
    async with asyncio.TaskGroup() as calls:
        for _ in range(50):
            calls.create_task(client.call("pay"))
            await asyncio.sleep(0.002)
        await b.task
        rejecting.cancel()


@pytest.mark.parametrize("end", ["return", "sigterm"])
@pytest.mark.parametrize("how", ["send", "call", "client", "single"])
def test_it_runs_an_own_request_that_is_in_flight_at_the_stop(how: str, end: str) -> None:
    """No other member is left to do that."""
    credits = []

    async def main(node) -> None:
        service = Service(node, "s")

        @service.entry
        async def credit(request: Request) -> int:
            await asyncio.sleep(1)
            credits.append(1)
            return 1

        async with service:
            single = tools.Destinations(node, [("s", service.me)])
            caller = {"client": tools.Client(node, "s"), "single": single}.get(how, service)
            sending = asyncio.create_task((caller.call if how == "call" else caller.send)("credit"))
            await asyncio.sleep(0)
            if end == "sigterm":
                asyncio.current_task().cancel()
                with contextlib.suppress(asyncio.CancelledError):
                    await service.serve()
            service.stop()
            await service.serve()
        await sending

    simulate(main, nodes=1)
    assert credits == [1]


@pytest.mark.parametrize("seconds", [0.1, 10])
@pytest.mark.parametrize("what", one_in(2, ["call", "send", "doubt"]))
def test_what_cannot_end_in_a_partition_does_not_keep_it(what: str, seconds: float) -> None:
    """Whether it learns of the partition before it is stopped, or only while it waits."""

    async def main(node) -> None:
        service = Service(node, "s")
        service.entry(lambda request: "noted", name="note", requires="abcast")
        service.entry(reject, name="withdraw", requires="abcast", updates=True)
        async with service:
            if node.number == 1:
                await asyncio.sleep(2)
                if what == "doubt":
                    await service.send("withdraw")
                    await service.until(lambda: not service._member.doubts.are_none())
                clusters[0].cut(1)
                if what != "doubt":
                    tasks.append(asyncio.create_task(getattr(service, what)("note")))
                await asyncio.sleep(seconds)
                service.stop()
            await service.serve()
        for task in tasks:
            task.cancel()
        left.append(node.number)

    async def faults(cluster) -> None:
        clusters.append(cluster)
        await asyncio.sleep(seconds + 7)
        assert left == [1]

    clusters, tasks, left = [], [], []
    simulate(main, faults=faults, seconds=seconds + 8)


def test_two_tasks_can_wait_for_the_same_request_in_flight() -> None:
    """One has been serving in the background, and the other drains in answer to its cancellation."""

    async def main(node) -> None:
        service = Service(node, "s")
        service.entry(lambda request: notes.append(node.number), name="note", requires="abcast")
        async with service:
            serving = asyncio.create_task(service.serve())
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(2 if node.number == 1 else None):
                    try:
                        await asyncio.Event().wait()
                    finally:
                        await service.send("note")
                        service.stop()
                        await service.serve()
            await serving

    notes = []
    assert simulate(main, seconds=5).results == {1: None}
    assert sorted(notes) == [1, 2, 3]


@pytest.mark.parametrize(("limit", "seconds"), [(None, 150), (20, 20)])
def test_a_drain_waits_for_the_programs_that_its_process_launches_meanwhile(limit: int | None, seconds: int) -> None:
    """No other launcher could take them. The limit is for all programs together."""

    async def job(node, seconds: str) -> None:
        await asyncio.sleep(int(seconds))

    async def main(node) -> int:
        now = asyncio.get_running_loop().time
        async with tools.Launcher(node, {"job": job}, drain_seconds=limit) as launcher:
            start = now()
            await tools.start_program(node, "job", "5")
            launcher.stop()
            draining = asyncio.create_task(launcher.serve())
            await tools.start_program(node, "job", "150")
            await draining
        return round(now() - start)

    assert simulate(main, nodes=1, seconds=160).results == {1: seconds}


def test_a_process_that_keeps_launching_does_not_keep_its_launcher() -> None:
    """Its two workers take turns, so there is always a running program. Each one that starts also finishes."""

    async def job(node) -> None:
        steps.append("start")
        await asyncio.sleep(2)
        steps.append("end")

    async def keep_launching(node, delay: int) -> None:
        await asyncio.sleep(delay)
        with contextlib.suppress(tools.CallFailed):
            while True:
                await (await tools.start_program(node, "job")).wait()

    async def main(node) -> str:
        async with asyncio.TaskGroup() as workers, tools.Launcher(node, {"job": job}, drain_seconds=None) as launcher:
            for delay in (0, 1):
                workers.create_task(keep_launching(node, delay))
            await asyncio.sleep(3.5)
            launcher.stop()
            await launcher.serve()
        return "left"

    steps = []
    assert simulate(main, nodes=1, seconds=15).results == {1: "left"}
    assert steps.count("start") == steps.count("end")


@pytest.mark.parametrize("seconds", [50, 130])
@cluster_test(1, worlds=("virtual",), seconds=200)
async def test_a_drain_says_once_what_it_waits_for_after_a_minute(live: Live, seconds: int) -> None:
    def build(service: Service) -> None:
        service.entry(lambda request: asyncio.sleep(request.body), name="report", seconds=None)

    (member,), client = await services(live, build, 1)
    await client.send("report", seconds)
    await asyncio.sleep(0.1)
    member.stop()
    await member.task
    lines = [each.fields["entries"] for each in live.caplog.records if "still waiting for its running" in each.message]
    assert lines == [["report"]] * (seconds > 60)
