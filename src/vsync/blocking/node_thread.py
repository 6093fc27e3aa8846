"""The thread of a blocking node: its event loop, and the calls that other threads hand to it."""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import contextvars
from collections import deque
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, Final

from vsync.blocking.threads import Outcome, start_thread, wait_for_any
from vsync.node import Node
from vsync.node.host.forks import leak_on_fork
from vsync.node.host.tasks import start_task
from vsync.node.values.events import Excluded, T
from vsync.node.values.settings import Settings

Work = Callable[[Node], Awaitable[T]]
CLOSED: Final = "the node was closed during the call, so its outcome is unknown"


class Call(Outcome[T]):
    """The outcome of work in the node's thread."""

    def __init__(self, thread: NodeThread) -> None:
        super().__init__(ends_at_fork=True)
        self.task: asyncio.Task[T] | None = None
        self.ended_because = ""
        self._thread = thread

    def cancel(self) -> None:
        """Cancel the work unless it is done, from any thread."""
        if not self.is_done:
            self._thread.soon(lambda: self.task and self.task.cancel())


class NodeThread:
    """The thread in which a blocking node runs its event loop. Any thread may call the public methods.

    The first call opens the asyncio node. If opening fails, the next call tries again.
    """

    def __init__(self, settings: Settings) -> None:
        self.ended = Outcome[None]()  # Fails when the thread has ended, with the error that all unfinished calls get.
        # Set while the node closes, if its last multicasts may be lost. ``Node.close`` raises this error.
        self.loss: Excluded | None = None
        self._settings = settings
        self._join: Callable[[float | None], object] = lambda timeout: None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._inbox = deque[Callable[[], object]]()
        self._calls: dict[Call[Any], None] = {}
        self._opening: asyncio.Task[Node] | None = None
        self._is_stopping = asyncio.Event()
        # If a forked child collected this object, the tasks' clean-up would act on the parent's resources.
        leak_on_fork(self)

    @property
    def is_current(self) -> bool:
        """Whether the caller runs in this thread."""
        try:
            return asyncio.get_running_loop() is self._loop
        except RuntimeError:
            return False

    def start(self) -> None:
        """Start the thread. If that is impossible, its calls fail."""
        try:
            self._join = start_thread("vsync node", self._run, self.stop)
        except RuntimeError as error:
            self._end(error)

    def submit(self, work: Work[T]) -> Call[T]:
        """Start a call. It sees the context variables of the caller."""
        self._calls[call := Call[T](self)] = None
        self.soon(partial(self._begin, call, work, contextvars.copy_context()))
        if error := self.ended.error:
            call.fail(error)
        return call

    def soon(self, function: Callable[[], object]) -> None:
        """Schedule a function in the event loop, after all that were scheduled before.

        It never runs if the thread has ended.
        """
        self._inbox.append(function)
        if loop := self._loop:
            with contextlib.suppress(RuntimeError):
                loop.call_soon_threadsafe(self._empty_inbox)

    def stop(self) -> None:
        """Begin to close the node."""
        self.soon(self._is_stopping.set)

    def join(self, timeout: float | None) -> None:
        """Wait until the thread has ended."""
        if wait_for_any([self.ended], timeout):
            self._join(timeout)

    # -- In the thread --------------------------------------------------------------------------

    def _run(self) -> None:
        reason: Exception = Excluded(CLOSED)
        try:
            with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
                loop = self._loop = runner.get_loop()
                serving = loop.create_task(self._serve())
                while not serving.done():
                    try:
                        loop.run_until_complete(serving)
                    except SystemExit:
                        self._end_calls(
                            "code in the node's thread has called sys.exit(); call stop() of the service instead"
                        )
        except Exception as error:
            reason = error
            if self._loop:  # else the calls report it
                raise
        finally:
            self._end(reason)

    def _end(self, reason: Exception) -> None:
        self.ended.fail(reason)
        for call in self._calls.copy():
            call.fail(reason)

    def _empty_inbox(self) -> None:
        while self._inbox:
            self._inbox.popleft()()

    def _begin(self, call: Call[T], work: Work[T], context: contextvars.Context) -> None:
        if not self._is_stopping.is_set():
            call.task = start_task(self._work(work), context=context)
            call.task.add_done_callback(partial(self._report, call))

    async def _work(self, work: Work[T]) -> T:
        if self._opening is None or (self._opening.done() and self._opening.exception()):
            opening = Node(self._settings).__aenter__()
            self._opening = start_task(opening, context=contextvars.Context())  # it outlasts this caller
        return await work(await asyncio.shield(self._opening))

    def _report(self, call: Call[T], task: asyncio.Task[T]) -> None:
        del self._calls[call]
        if task.cancelled():
            call.fail(Excluded(call.ended_because) if call.ended_because else concurrent.futures.CancelledError())
        elif (error := task.exception()) is not None:
            call.fail(error)
        else:
            call.set(task.result())
        if (node := self._opened()) and node._process:
            node._process.flush_soon()

    def _end_calls(self, reason: str) -> list[asyncio.Task[Any]]:
        tasks = {call: call.task for call in self._calls.copy() if call.task}
        for call, task in tasks.items():
            call.ended_because = reason
            task.cancel()
        return list(tasks.values())

    def _opened(self) -> Node | None:
        opening = self._opening
        is_open = opening and opening.done() and not opening.cancelled() and not opening.exception()
        return opening.result() if opening and is_open else None

    async def _serve(self) -> None:
        self._empty_inbox()
        await self._is_stopping.wait()
        await asyncio.sleep(0)  # calls that were submitted before have begun by now
        await asyncio.gather(*self._end_calls(CLOSED), return_exceptions=True)
        if node := self._opened():
            if node._unreported_loss():  # record the loss now, in case ``close`` times out below
                self.loss = Excluded("the last multicasts may be lost, because they have not arrived in time")
            try:
                await node.__aexit__(None)
                self.loss = None
            except Excluded as error:
                self.loss = error


async def awaited(outcome: Outcome[T]) -> T:
    """Wait, without blocking the event loop, until another thread has set ``outcome``, and return its result."""
    loop, is_done = asyncio.get_running_loop(), asyncio.Event()

    def wake() -> None:
        with contextlib.suppress(RuntimeError):  # the loop has been closed
            loop.call_soon_threadsafe(is_done.set)

    outcome.wakers[wake] = None
    if not outcome.is_done:
        await is_done.wait()
    return outcome.result()
