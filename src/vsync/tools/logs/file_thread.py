"""Runs blocking file operations outside the event loop.

In a simulation, the simulated disk runs them, with no thread.
"""

from __future__ import annotations

import asyncio
import contextlib
import threading
import time
from collections.abc import Callable
from functools import partial
from queue import SimpleQueue
from typing import Any, Self, TypeVar

T = TypeVar("T")
Sample = tuple[int, tuple[float, ...] | None]
"""The result of ``FileThread.take_sample``.

The duration is wrapped in a tuple because journals (recordings for replay) store samples, and those of release 0.4.0
have a second duration there.
"""


class FileThread:
    """A dedicated thread that runs blocking file operations in order, for the duration of a ``with`` block.

    The application's own use of threads cannot delay it. Each logged update waits for a hand-off to such a thread and
    back. That takes half the processor time that an executor would need, with its two futures and their locks and
    callbacks for each operation.
    """

    def __init__(self) -> None:
        self._loop: Any = asyncio.get_running_loop()
        self._is_direct = getattr(self._loop, "is_virtual", False)
        self._begun = self._ended = 0
        self.last_seconds = 0.0  # how long the last work has taken, without its wait for earlier work
        self._unsampled_seconds: float | None = None  # ``last_seconds``, until ``take_sample`` has returned it
        self._queue: SimpleQueue[tuple[Callable[[], Any], asyncio.Future[Any]] | None] = SimpleQueue()

    def __enter__(self) -> Self:
        if not self._is_direct:
            threading.Thread(target=self._work, name="vsync files", daemon=True).start()
        return self

    def __exit__(self, *error: object) -> None:
        self._queue.put(None)

    def take_sample(self) -> Sample:
        """Report the thread's progress, so that a periodic check can detect a slow or hung disk.

        The result is a pair. Its first element is the sequence number of the running operation, or 0 if the thread is
        idle. That number stays the same while the disk hangs. The second is a 1-tuple with the duration of the last
        operation, or None if no operation has ended since the previous call.
        """
        seconds, self._unsampled_seconds = self._unsampled_seconds, None
        current = self._ended + 1 if self._begun > self._ended else 0
        return current, None if seconds is None else (seconds,)

    def run(self, work: Callable[[], T]) -> asyncio.Future[T]:
        """Queue ``work`` behind all earlier work, and return a future for its result.

        Cancelling the future does not stop the work.
        """
        done: asyncio.Future[T] = self._loop.create_future()
        if not self._is_direct:
            self._begun += 1
            self._queue.put((work, done))
        elif disk := self._loop.disk():
            self._begun += 1
            disk.submit(self, partial(self._simulate, work, done), done)
        else:
            done.set_result(work())
        return done

    async def finish(self, work: Callable[[], T]) -> T:
        """Run ``work`` in the thread, and return its result.

        A cancellation takes effect only after the work has ended.
        """
        done = self.run(work)
        try:
            return await asyncio.shield(done)
        finally:
            while not done.done():
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.wait([done])

    def _work(self) -> None:
        while job := self._queue.get():
            began = time.perf_counter()
            outcome = self._outcome_of(job[0])
            self._note_latency(time.perf_counter() - began)
            with contextlib.suppress(RuntimeError):  # the loop is closed
                self._loop.call_soon_threadsafe(_report, job[1], *outcome)
            del job, outcome  # they may hold a whole log

    def _simulate(self, work: Callable[[], object], done: asyncio.Future[Any], seconds: float) -> None:
        self._note_latency(seconds)
        _report(done, *self._outcome_of(work))

    def _note_latency(self, seconds: float) -> None:
        self.last_seconds = self._unsampled_seconds = seconds

    def _outcome_of(self, work: Callable[[], object]) -> tuple[object, BaseException | None]:
        try:
            return work(), None
        except BaseException as error:
            return None, error
        finally:
            self._ended += 1


async def off_loop(work: Callable[[], T]) -> T:
    """Run the blocking function ``work`` in a new thread, and return its result.

    A cancellation takes effect only after the work has ended.
    """
    with FileThread() as thread:
        return await thread.finish(work)


def _report(done: asyncio.Future[Any], result: object, error: BaseException | None) -> None:
    if done.cancelled():
        return
    if error:
        done.set_exception(error)
    else:
        done.set_result(result)
