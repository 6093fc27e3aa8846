"""The members of a logged service stop together, and each needs the others' logs to finish its work.

Spec: LoggedStop.
"""

import asyncio
import contextlib

import pytest

import vsync
from support.effort import one_in
from vsync import tools
from vsync.testing import simulate


@pytest.mark.parametrize(("how", "apart"), one_in(3, [("stop", 0), ("rejoin", 0.2), ("cancel", 0.2)]))
def test_logged_updates_work_while_all_members_stop(how: str, apart: float) -> None:
    """Only the member that stops last has work: an action, and then the rest of its block."""
    counts, left = [], []

    async def member(node: vsync.Node) -> None:
        service = tools.Service(node, "s", rejoin=how == "rejoin")
        counter = tools.Counter(service, "c")
        tools.Recovery(service)

        @service.entry(quorum=2)
        async def share(request: tools.Request) -> int:
            return 1

        @tools.coordinated(service)
        async def pay(request: tools.Request) -> None:
            await asyncio.sleep(3)
            await service.ask("share")
            counts.append(await counter.add())

        async with service:
            await service.until(lambda: len(service.members) == 3)
            stop = asyncio.current_task().cancel if how == "cancel" else service.stop
            asyncio.get_running_loop().call_later(1 + apart * node.number, stop)
            if node.number == 3:
                await service.send("pay")
            try:
                await service.serve()
            finally:
                service.stop()
                await asyncio.wait_for(service.serve(), 20)
                if node.number == 3:
                    await asyncio.sleep(2)
                    counts.append(await counter.add())

    async def main(node: vsync.Node) -> None:
        await asyncio.wait([asyncio.create_task(member(node))])
        left.append(node.number)

    simulate(main, directories=True, seconds=9)
    assert (counts, sorted(left)) == ([1, 2], [1, 2, 3])


@pytest.mark.parametrize(("nodes", "seconds"), [(5, 0), (3, 3)])
def test_a_member_stays_only_if_it_is_needed_and_not_for_ever(
    nodes: int, seconds: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Two members stop, and the block of one never ends."""
    monkeypatch.setattr("vsync.tools.members.departure.SECONDS", 3)
    stays = []

    async def main(node: vsync.Node) -> None:
        service, clock = tools.Service(node, "s"), asyncio.get_running_loop().time
        tools.Recovery(service)
        async with service:
            await service.until(lambda: len(service.members) == nodes)
            if node.number <= 2:
                service.stop()
            await service.serve()
            await asyncio.sleep(1 if node.number == 1 else 1000)
            began = clock()
        stays.append(round(clock() - began))

    simulate(main, nodes=nodes, directories=True, seconds=seconds + 5)
    assert stays == [seconds]


def test_one_task_can_end_its_members_one_after_the_other() -> None:
    """The second one is needed, but the third is not stopped until that has left."""
    members, left = [], []

    async def end(service: tools.Service) -> None:
        service.stop()
        await service.serve()

    async def main(node: vsync.Node) -> None:
        members.append(tools.Service(node, "s"))
        tools.Recovery(members[-1])
        if len(members) == 3:
            async with contextlib.AsyncExitStack() as blocks:
                await asyncio.gather(*(each.__aenter__() for each in members))
                for each in members:
                    blocks.push_async_exit(each)
                    blocks.push_async_callback(end, each)
            left.append(True)
        await asyncio.sleep(100)

    simulate(main, directories=True, seconds=8)
    assert left


def with_three_members(program) -> None:
    """Run one program that has a logged member, with a counter, at each node. It has to end within ten seconds."""
    counters, ended = {}, []

    async def main(node: vsync.Node) -> None:
        service = tools.Service(node, "s")
        counters[service] = tools.Counter(service, "c")
        tools.Recovery(service)
        if len(counters) == 3:
            ended.append(await program(counters))
        await asyncio.sleep(100)

    simulate(main, directories=True, seconds=10)
    assert ended


@pytest.mark.parametrize("drains_first", [True, False])
def test_one_task_can_stop_all_members_and_then_end_their_blocks(drains_first: bool) -> None:
    """A client keeps the last one busy with logged updates, and none is cut off."""
    begun, ended = [], []

    async def program(counters: dict) -> None:
        *_, last = counters

        async def pay(request: tools.Request) -> None:
            begun.append(request.id)
            await asyncio.sleep(1)
            await counters[last].add()
            ended.append(request.id)

        async def load() -> None:
            async with last.node.spawn() as process:
                while last.is_open:
                    await tools.Client(process, "s").send("pay")
                    await asyncio.sleep(0.3)

        for each in counters:
            tools.coordinated(each, participants=lambda request: [last.me])(pay)
        await asyncio.gather(*(each.__aenter__() for each in counters))
        loading = asyncio.create_task(load())
        await asyncio.sleep(1)
        for each in counters:
            each.stop()
        if drains_first:
            await asyncio.gather(*(each.serve() for each in counters))
        for each in counters:
            if not drains_first:
                await each.serve()
            await each.__aexit__(None, None, None)
        loading.cancel()

    with_three_members(program)
    assert begun == ended != []


@pytest.mark.parametrize("serves", [True, False])
def test_a_block_can_stop_all_members(serves: bool) -> None:
    """It then makes an update after its own drain, or else waits for the others to leave."""

    async def program(counters: dict) -> None:
        own, *others = counters
        serving = asyncio.gather(*(each.serve() for each in others))
        async with own:
            await asyncio.sleep(1)
            for each in counters:
                each.stop()
            if serves:
                await own.serve()
                await asyncio.sleep(2)
            await (counters[own].add() if serves else serving)
        await serving

    with_three_members(program)


def test_a_wait_that_expires_does_not_cancel_a_draining_block_again() -> None:
    """The entry begins during the drain, and never ends."""

    async def main(node: vsync.Node) -> str:
        service = tools.Service(node, "s")

        @service.entry(seconds=None)
        async def work(request: tools.Request[int]) -> None:
            await asyncio.sleep(request.body)
            await service.send("work", 1000)

        async with service:
            await service.send("work", 2)
            asyncio.get_running_loop().call_later(1, asyncio.current_task().cancel)
            with contextlib.suppress(asyncio.CancelledError):
                await service.serve()
            service.stop()
            await service.serve()
            return "drained"

    assert "drained" in str(simulate(main, nodes=1, seconds=70).results)


def test_a_member_that_waits_for_its_turn_serves_the_calls_that_its_running_task_needs() -> None:
    """They come from another process, as when the task calls a service that calls back."""
    rates = []

    async def program(counters: dict) -> None:
        *_, last = counters

        async def rate(request: tools.Request) -> int:
            return 1

        async def pay(request: tools.Request) -> None:
            await asyncio.sleep(2)
            async with last.node.spawn() as process:
                rates.append(await tools.Client(process, "s").call("rate"))

        for each in counters:
            each.entry(rate)
            tools.coordinated(each, participants=lambda request: [last.me])(pay)
        await asyncio.gather(*(each.__aenter__() for each in counters))
        await last.send("pay")
        await asyncio.sleep(0.5)
        for each in counters:
            each.stop()
        for each in counters:
            await each.serve()
            await each.__aexit__(None, None, None)

    with_three_members(program)
    assert rates == [1]


def test_a_member_that_waits_for_its_turn_serves_the_calls_that_its_scheduled_action_needs() -> None:
    rates = []

    async def program(counters: dict) -> None:
        async def rate(request: tools.Request) -> int:
            return 1

        async def pay(_: None) -> None:
            await asyncio.sleep(2)
            async with oldest.node.spawn() as process:
                rates.append(await tools.Client(process, "s").call("rate"))

        for each in counters:
            each.entry(rate)
            scheduler = tools.Scheduler(tools.Clock(each), "jobs", pay)
        await asyncio.gather(*(each.__aenter__() for each in counters))
        oldest, *others = sorted(counters, key=lambda each: each.rank)
        await scheduler.set("pay", 0)
        await asyncio.sleep(0.5)
        for each in counters:
            each.stop()
        for each in (*others, oldest):
            await each.serve()
            await each.__aexit__(None, None, None)

    with_three_members(program)
    assert rates == [1]
