"""The end of a simulation or a replay ends every task, and blames no correct program for what that interrupts."""

import asyncio
import contextlib
import sys

import pytest

from vsync.testing import replay, simulate


def simulate_and_replay(main, folder) -> None:
    simulate(main, nodes=1, seconds=1, journal=folder / "journal", on_trace=len)
    replay(main, folder / "journal")


async def stubborn(work) -> None:
    while True:
        try:
            await work()
        except BaseException:
            continue


async def waiting(group) -> None:
    await asyncio.sleep(0.3)


async def sending(group) -> None:
    await group.abcast("beat")  # at a dead node, this raises without waiting
    await asyncio.sleep(0.3)


async def nested(group) -> None:
    while True:
        with contextlib.suppress(BaseException):
            await sending(group)


@pytest.mark.parametrize("around", [lambda work: work, asyncio.gather])
@pytest.mark.parametrize("work", [waiting, sending, nested])
def test_a_loop_that_swallows_every_cancellation_ends(work, around, tmp_path) -> None:
    """A debugger or a coverage tool has its trace function back afterwards."""

    async def main(node) -> None:
        async with node.join("g") as group:
            await around(stubborn(lambda: work(group)))

    trace = sys.gettrace()
    simulate_and_replay(main, tmp_path)
    assert sys.gettrace() is trace


def test_a_loop_may_end_itself_when_it_is_cancelled(tmp_path) -> None:
    """The code after it still runs."""
    ended = []

    async def main(node) -> None:
        is_running = True
        while is_running:
            try:
                await asyncio.sleep(0.3)
            except asyncio.CancelledError:
                is_running = False
        ended.append(node.number)

    simulate_and_replay(main, tmp_path)
    assert ended == [1, 1]


class Transaction:
    async def __aenter__(self) -> None:
        pass

    async def __aexit__(self, kind, error, traceback) -> bool:
        await asyncio.sleep(5)
        return kind is KeyError


def test_an_exception_that_its_block_may_suppress_is_no_failure(tmp_path) -> None:
    """The run ends during the rollback."""

    async def main(node) -> None:
        async with Transaction():
            raise KeyError("roll back")

    simulate_and_replay(main, tmp_path)


def test_closing_a_generator_is_no_failure(tmp_path) -> None:
    """The run ends while ``GeneratorExit`` is leaving a block."""

    async def rows():
        async with contextlib.AsyncExitStack() as stack:
            stack.push_async_callback(asyncio.sleep, 5)
            yield 1

    async def main(node) -> None:
        async with contextlib.aclosing(rows()) as each:
            await anext(each)

    simulate_and_replay(main, tmp_path)


def test_a_callback_that_fails_only_after_the_end_is_no_failure(tmp_path) -> None:
    """The recorded process has never run it."""

    def check(task) -> None:
        assert not task.cancelled()

    async def main(node) -> None:
        worker = asyncio.create_task(asyncio.sleep(100))
        worker.add_done_callback(check)
        await worker

    simulate_and_replay(main, tmp_path)


def test_the_exception_of_a_task_gets_no_attribute(tmp_path) -> None:
    """An application may send or store its fields."""

    async def fail() -> None:
        raise KeyError

    async def main(node) -> None:
        (error,) = await asyncio.gather(fail(), return_exceptions=True)
        assert not vars(error)

    simulate_and_replay(main, tmp_path)


def test_a_coverage_tool_sees_no_return_without_its_call(tmp_path) -> None:
    """It keeps a stack of files, and would count the rest of the test for another file."""
    depth = 0

    def trace(frame, event, argument):
        nonlocal depth
        depth += (event == "call") - (event == "return")
        frame.f_trace_lines = frame.f_code.co_filename == __file__  # for speed
        return trace

    earlier = sys.gettrace()
    sys.settrace(trace)
    try:
        simulate_and_replay(lambda node: stubborn(lambda: waiting(None)), tmp_path)
    finally:
        sys.settrace(earlier)
    assert depth == 0
