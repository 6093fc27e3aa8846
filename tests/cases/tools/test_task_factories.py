"""A program's task factory changes nothing for vsync. Tests of other modules run here again, with eager tasks."""

import ast
import asyncio
from pathlib import Path

import pytest

import vsync
from cases.tools.coordination.test_launcher import *  # noqa: F403
from cases.tools.members.test_cohorts import *  # noqa: F403
from cases.tools.members.test_read_gate import *  # noqa: F403
from cases.tools.members.test_session_services import *  # noqa: F403
from cases.tools.rpc.test_entries import *  # noqa: F403
from cases.tools.rpc.test_entries import call_once
from cases.tools.test_callback_errors import *  # noqa: F403
from vsync.node.host.tasks import start_task
from vsync.testing.virtual_loop import PROCESS, VirtualLoop


def imitated_eager(loop, coroutine, **options):
    """For Python 3.11: take the first step of a task before returning it."""
    starter = asyncio.current_task(loop)
    task = asyncio.Task(coroutine, loop=loop, **options)
    if starter:
        asyncio.tasks._leave_task(loop, starter)
    loop._ready.pop()._run()
    if starter:
        asyncio.tasks._enter_task(loop, starter)
    return task


eager = getattr(asyncio, "eager_task_factory", imitated_eager)


def lazy(loop, coroutine):
    return asyncio.Task(coroutine, loop=loop)


def tracing(loop, coroutine):
    async def traced():
        return await coroutine

    return eager(loop, traced())


@pytest.fixture(autouse=True)
def _each_simulated_process_has_eager_tasks(monkeypatch) -> None:
    monkeypatch.setattr(VirtualLoop, "get_task_factory", lambda loop: eager if PROCESS.get() else None)


def test_an_async_entry_that_never_waits_is_answered() -> None:
    """An eager task would have ended before it is listed."""

    async def price(request) -> int:
        assert asyncio.get_running_loop().get_task_factory() is eager
        return 7

    assert call_once(lambda service: service.entry(price, name="e")) == 7


@pytest.mark.parametrize("factory", [None, lazy, eager, tracing])
def test_a_task_takes_the_same_steps_with_each_factory(factory, recwarn) -> None:
    """It begins in its turn among the callbacks, and never if it is cancelled before."""
    steps = []

    async def work(name: str) -> str:
        steps.append(name)
        await asyncio.sleep(0)
        return name

    async def main() -> None:
        loop = asyncio.get_running_loop()
        loop.set_task_factory(factory)
        loop.call_soon(steps.append, "before")
        task, cancelled = start_task(work("task")), start_task(work("cancelled"))
        cancelled.cancel()
        loop.call_soon(steps.append, "after")
        assert await task == "task"
        assert cancelled.cancelled()
        loop.set_task_factory(None)

    asyncio.run(main())
    assert steps == ["before", "task", "after"]
    assert not [each for each in recwarn if "work" in str(each.message)]  # "was never awaited"


def test_the_node_and_the_tools_start_their_tasks_in_one_place() -> None:
    """The others are the hooks of a journal, and the first task of a thread whose loop does not run yet."""
    source = Path(vsync.__file__).parent
    starters = {
        file.name
        for package in ("node", "tools", "blocking")
        for file in (source / package).rglob("*.py")
        for call in ast.walk(ast.parse(file.read_text("utf-8")))
        if isinstance(call, ast.Call) and getattr(call.func, "attr", "") in ("create_task", "ensure_future", "Task")
    }
    assert starters == {"tasks.py", "inputs.py", "node_thread.py"}
