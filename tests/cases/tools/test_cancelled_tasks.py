"""The time limits of vsync also work in a task that has been cancelled before, and has continued."""

import asyncio
import contextlib

import pytest

import vsync
from support.effort import one_in
from vsync import tools
from vsync.node.client import joining
from vsync.node.host.waiters import time_limit
from vsync.testing import simulate
from vsync.tools.durability import log_writer
from vsync.tools.locking import lowering, process_permits
from vsync.tools.rpc.background import in_background


async def partition(cluster):
    """Cut node 3 off until its sessions have expired."""
    await asyncio.sleep(2)
    cluster.cut(3)
    await asyncio.sleep(14)
    cluster.heal()


async def survive_a_cancellation():
    """Like a task that cleans up after SIGTERM, or before Python 3.13 one whose ``TaskGroup`` has failed."""
    asyncio.current_task().cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await asyncio.sleep(0)


@pytest.mark.parametrize("step", [joining, lowering, log_writer])
def test_the_code_after_a_service_runs_although_a_step_of_leaving_times_out(step, monkeypatch):
    async def main(node):
        service = tools.Service(node, "shop")
        locks, board = tools.Semaphores(service), tools.Board(service, "board")
        tools.Recovery(service)
        async with service:
            async with tools.Session(node) as session, locks.hold("door", session=session):
                pass
            await survive_a_cancellation()
            await board.post("news", 1)
        return "continued"

    monkeypatch.setattr(step, "LEAVE_SECONDS", 0)
    if step is log_writer:  # waiting for the other step would give the log time to catch up
        monkeypatch.setattr(lowering, "LEAVE_SECONDS", 0)
    assert simulate(main, nodes=1, directories=True).results == {1: "continued"}


def test_the_code_after_a_session_runs_although_its_release_times_out():
    async def main(node):
        async with tools.Session(node):
            adding = asyncio.create_task(tools.Counter(tools.Client(node, "absent", wait=True), "visits").add())
            await survive_a_cancellation()
        return adding.cancel()

    assert simulate(main, nodes=1, seconds=5).results == {1: True}


def test_a_long_wait_for_a_lock_continues():
    async def main(node):
        service = tools.Service(node, "shop")
        locks = tools.Semaphores(service)
        async with service:
            await locks.acquire("door", detached=True)
            asyncio.get_running_loop().call_later(process_permits.WARN_AFTER_SECONDS + 1, locks.release, "door")
            await survive_a_cancellation()
            async with locks.hold("door"):
                return "granted"

    assert simulate(main, nodes=1, seconds=15).results == {1: "granted"}


def test_a_call_learns_that_its_session_is_lost():
    async def main(node):
        async def read():
            await survive_a_cancellation()
            with pytest.raises(tools.LockLost):
                await tools.Counter(tools.Client(node, "absent", wait=True), "visits").get()
            return "told"

        with contextlib.suppress(tools.LockLost):
            async with tools.Session(node, timeout=0):
                reading = asyncio.create_task(read())
                await asyncio.Event().wait()
        return await reading

    async def partition(cluster):
        await asyncio.sleep(1)
        cluster.cut(3)

    assert simulate(main, faults=partition, seconds=3).results == {3: "told"}


async def survive_a_task_group():
    async def fail():
        raise ValueError

    with contextlib.suppress(ExceptionGroup):
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(fail())


@pytest.mark.parametrize("loses", ["its membership", "a key"])
def test_main_is_restarted_although_a_task_group_has_failed_in_it(loses):
    async def main(node):
        starts.append(node.number)
        if node.number == 3 and loses == "a key":
            await tools.Map(tools.Client(node, "shop", wait=True), "tills").put("3", 1, ephemeral=True)
            await survive_a_task_group()
            await asyncio.Event().wait()
        tools.Map(service := tools.Service(node, "shop"), "tills")
        async with service:
            await survive_a_task_group()
            await asyncio.Event().wait()

    starts = []
    simulate(main, faults=partition, seconds=20)
    assert starts.count(3) == 2


@pytest.mark.parametrize("loses", ["its membership", "a key"])
@pytest.mark.parametrize(("error", "runs"), one_in(2, [(OSError, 2), (TimeoutError, 2), (asyncio.CancelledError, 1)]))
@pytest.mark.parametrize("has_stack", [False, True])
def test_main_is_restarted_while_it_handles_any_error_but_a_cancellation(loses, error, runs, has_stack):
    async def fail():
        await survive_a_task_group()
        if error is asyncio.CancelledError:
            asyncio.current_task().cancel()
        async with time_limit(0 if error is TimeoutError else None):
            await asyncio.sleep(0.1)
        raise OSError

    async def back_off():
        if starts.count(3) > 1:
            return
        if has_stack:
            async with contextlib.AsyncExitStack() as stack:
                stack.push_async_callback(asyncio.sleep, 60)
                await fail()
        try:
            await fail()
        finally:
            await asyncio.sleep(60)

    async def main(node):
        starts.append(node.number)
        if node.number == 3 and loses == "a key":
            await tools.Map(tools.Client(node, "shop", wait=True), "tills").put("3", 1, ephemeral=True)
            await back_off()
        tools.Map(service := tools.Service(node, "shop"), "tills")
        async with service:
            await (back_off() if node.number == 3 else asyncio.Event().wait())

    starts = []
    simulate(main, faults=partition, seconds=20)
    assert starts.count(3) == runs


@pytest.mark.parametrize("waits", ["itself", "for a task", "for gather", "for a group"])
@pytest.mark.parametrize("is_busy", [False, True])
def test_an_interruption_is_told_from_a_cancellation_after_a_task_group_has_failed(waits, is_busy):
    """A cancellation wins, whether it comes before, with or after the error. So does the outer of two blocks."""

    async def work():
        try:
            while True:
                await asyncio.sleep(0 if is_busy else 9)
        finally:
            for _ in range(8):
                await asyncio.sleep(0)

    async def after(steps, action):
        for _ in range(steps):
            await asyncio.sleep(0)
        action()

    async def block(cancel_at, outer_at):
        task = asyncio.current_task()
        async with (
            in_background(lambda: after(cancel_at, task.cancel), lambda: after(outer_at, {}.popitem)),
            contextlib.AsyncExitStack() as stack,
        ):
            stack.enter_context(contextlib.suppress(IndexError))
            await stack.enter_async_context(in_background(lambda: after(20, [].pop)))
            await survive_a_task_group()
            if waits == "for a group":
                async with asyncio.TaskGroup() as tasks:
                    tasks.create_task(work())
            else:
                await {"itself": lambda x: x, "for a task": asyncio.Task, "for gather": asyncio.gather}[waits](work())

    async def main():
        await asyncio.create_task(block(99, 99))
        for step in range(17, 24):
            with pytest.raises(asyncio.CancelledError):
                await asyncio.create_task(block(step, 99))
            with pytest.raises(KeyError):
                await asyncio.create_task(block(99, step))

    asyncio.run(main())


def test_a_cancellation_wins_over_an_error_during_the_cleanup_of_an_exit_stack():
    async def fail():
        await is_cleaning.wait()
        raise vsync.Excluded("it was partitioned")

    async def clean_up():
        is_cleaning.set()
        await asyncio.sleep(9)

    async def main():
        async with asyncio.timeout(0), contextlib.AsyncExitStack() as stack:
            await stack.enter_async_context(in_background(fail))
            stack.push_async_callback(clean_up)
            await asyncio.sleep(9)

    is_cleaning = asyncio.Event()
    with pytest.raises(TimeoutError):
        asyncio.run(main())


@pytest.mark.parametrize("cleanup", one_in(2, ["none", "raises", "times out"]))
@pytest.mark.parametrize("waits", ["itself", "for gather"])
def test_main_is_restarted_if_it_loses_a_key_while_it_handles_the_loss_of_a_lock(waits, cleanup):
    def work():
        if waits == "itself":
            return asyncio.sleep(99)
        return asyncio.gather(asyncio.sleep(99), asyncio.sleep(0), return_exceptions=True)  # drops the message

    async def clean_up(tills):
        if cleanup == "raises":
            await tills.put("door", 0)  # in a session that is lost
        elif cleanup == "times out":
            async with time_limit(0.1):
                await asyncio.Event().wait()

    async def main(node):
        if node.number != 3:
            tools.Map(service := tools.Service(node, "shop"), "tills")
            tools.Semaphores(service)
            await service.serve()
        events.append("start")
        await survive_a_task_group()
        locks = tools.Semaphores(client := tools.Client(node, "shop", wait=True))
        await (tills := tools.Map(client, "tills")).put("3", 1, ephemeral=True)
        try:
            async with tools.Session(node, timeout=3) as session, locks.hold("door", session=session):
                try:
                    await work()
                finally:
                    if events == ["start"]:
                        await clean_up(tills)
        except (tools.LockLost, TimeoutError):
            events.append("lock lost")
            await asyncio.Event().wait()

    events = []
    simulate(main, faults=partition, seconds=22)
    assert events == ["start", "lock lost", "start"]


def test_a_cancellation_outlasts_a_block_that_is_interrupted_during_its_cleanup():
    async def fail_after(event):
        await event.wait()
        raise KeyError

    async def main():
        is_cleaning, has_cleaned = asyncio.Event(), asyncio.Event()
        async with in_background(lambda: fail_after(has_cleaned)):
            try:
                asyncio.current_task().cancel()
                await asyncio.sleep(0)
            finally:
                is_cleaning.set()
                with contextlib.suppress(KeyError):
                    async with in_background(lambda: fail_after(is_cleaning)):
                        await asyncio.Event().wait()
                has_cleaned.set()
                await asyncio.Event().wait()

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(main())


def test_a_block_looks_up_no_attribute_of_the_error_that_its_task_is_handling():
    class ReplyError(Exception):
        def __getattr__(self, name):
            return None if name == "__notes__" else self.args[0][name]

    async def main():
        try:
            raise ReplyError({"status": 503})
        except ReplyError as error:
            async with in_background():
                return error.status

    assert asyncio.run(main()) == 503
