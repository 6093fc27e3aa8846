"""The loop in virtual time, and its processes."""

import asyncio
import signal
import time
import types

import pytest

from support.virtual_time import now, virtual
from vsync.testing import block
from vsync.testing.virtual_loop import VirtualLoop, VirtualProcess


def test_virtual_time_does_not_depend_on_the_clock_of_the_host(monkeypatch):
    """asyncio fires timers early by the resolution of the real clock; the virtual loop does not."""
    monkeypatch.setattr(time, "get_clock_info", lambda name: types.SimpleNamespace(resolution=0.015625))
    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        runner.run(asyncio.sleep(0.01))
        assert runner.get_loop().time() == pytest.approx(0.01, abs=1e-4)


async def tick(times: list) -> None:
    for _ in range(3):
        await asyncio.sleep(1)
        times.append(round(now()))


@virtual
async def test_a_blocked_process_alone_loses_time():
    """The caller sees the later time at once; its other tasks wait until then; other processes do not."""

    async def slow() -> None:
        block(5)
        after.append(round(now()))

    after, own, others = [], [], []
    process = VirtualProcess()
    tasks = [process.run(asyncio.create_task, each) for each in (tick(own), slow())]
    await asyncio.gather(*tasks, VirtualProcess().run(asyncio.create_task, tick(others)))
    assert (after, own, others) == ([5], [5, 6, 7], [1, 2, 3])


@virtual
async def test_a_paused_process_runs_nothing_and_can_be_killed():
    """Its overdue timers fire when it is resumed. A kill cancels its tasks, also while it is paused."""
    times, process = [], VirtualProcess()
    task = process.run(asyncio.create_task, tick(times))
    await asyncio.sleep(1.2)
    process.pause()
    await asyncio.sleep(8)
    process.resume()
    await asyncio.sleep(0.1)
    process.pause()
    process.kill()
    await asyncio.wait([task])
    assert (times, task.cancelled()) == ([1, 9], True)


@virtual
async def test_a_signal_handler_is_refused_with_a_remedy():
    """The error has the type that portable programs catch."""
    with pytest.raises(NotImplementedError, match="a simulation has no signals"):
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, print)
