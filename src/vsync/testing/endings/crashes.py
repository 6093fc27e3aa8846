"""Ends the tasks of a killed process.

Python cannot stop a coroutine, so a kill cancels each task. A ``finally`` block then runs, and may wait. But a loop may
swallow the cancellation, or catch the error of a call that has replaced the cancellation. So a task is cancelled again
in any of these cases:

- it waits a second time at the same place, other than while handling a cancellation;
- it has made too many failed calls;
- its process has run for too long.

A task that survives too many of these cancellations is *parked*: it counts as cancelled, and never runs again.

Suppose that an exception is leaving an ``async with`` block at the kill, and the end of the block waits for the
network. A cancellation would replace the exception, and nobody would learn whether the program catches it. So the node
dies first, and the cancellations come a moment later. Meanwhile, only the tasks through which the exception propagates
may run.
"""

from __future__ import annotations

import asyncio
import ctypes
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable
from itertools import islice
from typing import Any, Final

from attrs import define, field

from vsync.node.client.journal import Recorder
from vsync.node.host.waiters import pending_cancellations
from vsync.testing.waiting_tasks import errors_leaving_blocks, is_internal, wait_of, waits_in_application

UNWINDING_ITERATIONS_MAX: Final = 100
"""How long an exception may take to leave its blocks after a kill. Calls of a dead node fail at once."""
ITERATIONS_MAX: Final = 10_000
"""In how many iterations of the loop a dead process may run before each wait is cancelled. At twice that, it stops."""
FAILED_CALLS_MAX: Final = 1000
"""How many calls at its dead node, or waits for what has failed, a task may make before each is cancelled."""
CANCELLATIONS_MAX: Final = 20
"""How many further cancellations a task may survive before it is parked."""

Task = asyncio.Task[Any]


@define
class _Counts:
    waits: dict[object, object] = field(factory=dict)  # by place: what the task first awaited there
    failed_calls: int = 0
    cancellations: int = 0
    calls_to_cancel: int = 0  # of its current step
    is_cleaning_up: bool | None = None  # whether its wait handles a cancellation; None if it has made no future


class DeadProcess:
    """Runs what is left of a killed process. ``tasks`` are those that have not ended.

    ``on_cancelled`` is called when they have been cancelled, and ``on_parked`` when one has been parked.
    """

    def __init__(
        self, loop: Any, tasks: Collection[Task], on_cancelled: Callable[[], object], on_parked: Callable[[], object]
    ) -> None:
        self.is_unwinding = False  # whether the cancellations have yet to come
        self._loop, self._tasks, self._on_cancelled, self._on_parked = loop, tasks, on_cancelled, on_parked
        self._counts = defaultdict[Task, _Counts](_Counts)
        self._frozen: set[Task] = set()  # while it unwinds: the tasks that only an exception may wake
        self._held: list[asyncio.Handle] = []  # their steps
        self._bearing: set[asyncio.Handle] = set()  # the callbacks that pass an exception on
        self._killed: dict[Task, object] = {}  # the tasks that the kill has cancelled, each with its place then
        self._iterations = 0
        self._last_time = -1.0
        self._is_hurried = False

    def unwind(self, bearing: Iterable[asyncio.Handle]) -> None:
        """Let the exceptions that are propagating in the killed process finish doing so, and then call ``cancel``.

        ``bearing`` has the pending callbacks that may carry such an exception.
        """
        self.is_unwinding, self._bearing = True, set(bearing)
        self._frozen = {*self._tasks}
        for task in filter(is_internal, [*self._tasks]):  # the end of a block may wait for it, or it reports the loss
            if not errors_leaving_blocks(task):
                task.cancel()
        self._after(UNWINDING_ITERATIONS_MAX, self.cancel)

    def cancel(self) -> None:
        """Cancel each task."""
        self.is_unwinding = False
        for task in [*self._tasks]:
            place, awaited = wait_of(task)
            self._killed[task], self._counts[task].waits[place] = place, awaited
            task.cancel()
        self._loop.run_first(self._held)
        self._on_cancelled()

    def cancel_again(self) -> None:
        """Cancel each task once more, when an exception that replaces the first cancellation has come out."""
        self._after(UNWINDING_ITERATIONS_MAX, lambda: [task.cancel() for task in [*self._tasks]])

    async def hurry(self) -> None:
        """Let no cleanup of the application wait any longer, because the node restarts."""
        self._is_hurried = True
        while self.is_unwinding:
            await asyncio.sleep(0)
        late = [*filter(waits_in_application, self._tasks)]
        for task in late:
            task.cancel()
        for _ in range(UNWINDING_ITERATIONS_MAX if late else 0):
            await asyncio.sleep(0)

    def run(self, handle: Any) -> None:
        """Run a callback of the process, unless it has to wait or is dropped."""
        task = _task_of(handle)
        if task is not None and task.done():  # it is parked
            return
        self._iterations += self._loop.time() != self._last_time
        self._last_time = self._loop.time()
        if self.is_unwinding:
            self._run_while_unwinding(handle, task)
        elif self._iterations > 2 * ITERATIONS_MAX:
            for each in [*self._tasks]:
                self._park(each)
        else:
            handle._run()
            if task is not None and not task.done():
                self._after_step(task)

    def wait_begins(self, task: Task, handled: BaseException | None) -> None:
        """Note that a running task makes a future or a task, while it handles this exception."""
        self._counts[task].is_cleaning_up = bool(pending_cancellations(handled))

    async def count_failed_call(self) -> None:
        """Count a call of the running task, which is about to fail. A loop around such calls would never wait."""
        task = asyncio.current_task()
        assert task is not None
        counts = self._counts[task]
        counts.failed_calls += 1
        if counts.calls_to_cancel:  # its error would replace the cancellation once more
            counts.calls_to_cancel -= 1
            raise asyncio.CancelledError
        if counts.failed_calls > FAILED_CALLS_MAX:
            await self._loop.create_future()

    def _after_step(self, task: Task) -> None:
        counts = self._counts[task]
        is_over = self._iterations > ITERATIONS_MAX or counts.failed_calls > FAILED_CALLS_MAX
        has_come_round = task in self._killed and self._has_come_round(task, counts)
        counts.is_cleaning_up, counts.calls_to_cancel = None, 0
        if is_over or has_come_round or (self._is_hurried and waits_in_application(task)):
            counts.calls_to_cancel = counts.cancellations if has_come_round else 0
            counts.cancellations += 1
            if counts.cancellations > CANCELLATIONS_MAX:
                self._park(task)
            else:
                task.cancel()

    def _has_come_round(self, task: Task, counts: _Counts) -> bool:
        place, awaited = wait_of(task)
        if counts.waits.setdefault(place, awaited) is awaited:
            return False
        if counts.is_cleaning_up is None:
            return place == self._killed[task]
        return not counts.is_cleaning_up or counts.cancellations > 1

    def _park(self, task: Task) -> None:
        park(task)
        self._on_parked()

    def _after(self, iterations: int, action: Callable[[], object]) -> None:
        if iterations:
            self._loop.call_soon(self._after, iterations - 1, action, context=self._loop.kernel)
        else:
            action()

    def _run_while_unwinding(self, handle: asyncio.Handle, task: Task | None) -> None:
        is_bearing = handle in self._bearing or bool(task and errors_leaving_blocks(task))
        if task in self._frozen and not is_bearing and not task.cancelling():
            self._held.append(handle)
            return
        ready = self._loop._ready
        before = len(ready)
        handle._run()
        if is_bearing and (task is None or (task.done() and task._exception is not None)):
            self._bearing.update(islice(ready, before, None))


def park(task: Task) -> None:
    """End a task as cancelled, without running its coroutine again. Whoever waits for the task goes on."""
    if not task.done():
        loop: Any = task.get_loop()
        for generator in loop.generators_of(task):
            loop._asyncgens.discard(generator)  # else the end of the loop would close it
        # Freeing the coroutine would run it with ``GeneratorExit``, which it may swallow too, even as Python exits.
        ctypes.pythonapi.Py_IncRef(ctypes.py_object(task.get_coro()))
        asyncio.Future.cancel(task)


def _task_of(handle: Any) -> Task | None:
    """Return the task of which this callback is a step."""
    callback = handle._callback
    if getattr(callback, "__func__", None) is Recorder._run_step:  # a journal wraps each step
        callback, _ = handle._args
    owner = getattr(callback, "__self__", None)
    return owner if isinstance(owner, asyncio.Task) else None
