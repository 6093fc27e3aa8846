"""The blocking node: a thread with an event loop, to which other threads hand their calls."""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import math
import os
import threading
import time
import weakref
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AbstractAsyncContextManager
from functools import partial
from typing import Any, Final, Generic, Self, Unpack

from vsync import node as asynchronous
from vsync.errors import InputError
from vsync.node.host.environment import SettingsArguments, settings_of
from vsync.node.values.events import Excluded, Refused, T
from vsync.node.values.settings import Settings

Read = Callable[[], Awaitable[T]]
Begin = Callable[[asynchronous.Node], Awaitable[Read[T]]]
_NODES: Final[weakref.WeakSet[Node]] = weakref.WeakSet()


class Node:
    """A process of the cluster that any thread may use. It is also a context manager, which closes it.

    Use it with a daemon. An embedded node works too, but only in one process, and it is excluded if other threads keep
    the interpreter busy for long.

    Args:
        timeout: How many seconds a call may take before it raises ``TimeoutError``; None for no limit.
        **settings: The fields of ``Settings``, and ``config``. Those that are not passed come from the environment.

    Raises:
        InputError: The settings are invalid.
    """

    def __init__(self, *, timeout: float | None = 30, **settings: Unpack[SettingsArguments]) -> None:
        self._settings = settings_of(settings)
        self._timeout = _finite(timeout)
        self._thread: _NodeThread | None = None
        self._inherited: list[_NodeThread | None] = []  # never freed, since their tasks would clean up for the parent
        self._lock = threading.Lock()
        self._leaders: set[tuple[str, threading.Thread]] = set()  # each with its election
        _NODES.add(self)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def run(self, work: Callable[[asynchronous.Node], Awaitable[T]]) -> T:
        """Run ``await work(node)`` in the node's thread, and wait for it. This gives access to the whole asyncio API.

        Args:
            work: An async function, which must not block.

        Returns:
            Its result.

        Raises:
            TimeoutError: It took longer than ``timeout``, and was cancelled. What it had sent may still take effect.
            InputError: There is no daemon, or the embedded node cannot start. The next call tries again.
            Excluded: The process has failed, or the node was closed, during the call. The next call starts a new one.
            Refused: ``work`` itself has made a blocking call.
            Exception: Whatever ``work`` raises.
        """
        return self._result(self._submit(work))

    def status(self) -> dict[str, Any]:
        """Return the fields that ``vsync status --json`` prints. Raises like ``run``."""

        async def status_of(node: asynchronous.Node) -> dict[str, Any]:
            return node.status()

        return self.run(status_of)

    def close(self) -> None:
        """End the calls in progress, wait until earlier multicasts have arrived, and disconnect until the next call."""
        with self._lock:
            thread, self._thread = self._thread, None
        if thread:
            thread.stop(self._timeout)

    def _submit(self, work: Callable[[asynchronous.Node], Awaitable[T]]) -> concurrent.futures.Future[T]:
        with self._lock:
            if threading.current_thread() is self._thread:
                raise Refused("a blocking call would stop the node's own thread: await the node that you were given")
            if self._thread is None:
                self._thread = _NodeThread(self._settings)
            return self._thread.submit(work)

    def _result(self, future: concurrent.futures.Future[T]) -> T:
        try:
            if not concurrent.futures.wait([future], self._timeout).done:
                raise TimeoutError(f"no answer within {self._timeout} s, so the outcome is unknown: see `vsync status`")
            return future.result()
        finally:
            future.cancel()

    @contextlib.contextmanager
    def _holding(
        self,
        block: Callable[[asynchronous.Node], AbstractAsyncContextManager[T]],
        timeout: float | None,
        *stops: concurrent.futures.Future[Any],
    ) -> Iterator[tuple[T, threading.Event]]:
        """Keep an ``async with`` block open during this one. The event is set if that is interrupted.

        The node's thread decides whether the timeout comes before the grant, so no grant is lost to it. If one of the
        ``stops`` is done before, its error is raised.
        """
        begun, entered, finished = (concurrent.futures.Future[Any]() for _ in range(3))
        lost, timeout = threading.Event(), _finite(timeout)
        deadline = None if timeout is None else time.monotonic() + timeout
        finished.set_running_or_notify_cancel()  # so that an interruption cannot cancel it

        async def hold(node: asynchronous.Node) -> None:
            if begun.set_running_or_notify_cancel():
                async with asyncio.timeout_at(deadline) as limit, block(node) as value:
                    limit.reschedule(None)
                    entered.set_result(value)
                    try:
                        await asyncio.wrap_future(finished)
                    except asyncio.CancelledError:
                        lost.set()
                        raise

        holding = self._submit(hold)
        try:
            done = concurrent.futures.wait([entered, holding, *stops], timeout, concurrent.futures.FIRST_COMPLETED).done
            for stop in done.intersection(stops):
                stop.result()
            if done or not begun.cancel():
                concurrent.futures.wait([entered, holding], None, concurrent.futures.FIRST_COMPLETED)
            if holding.done() and not isinstance(holding.exception(), TimeoutError):
                holding.result()
            if not entered.done():
                raise TimeoutError(f"nothing was granted within {timeout} s")
            try:
                yield entered.result(), lost
            except Exception:
                finished.set_exception(Refused("the block of the thread has raised"))
                concurrent.futures.wait([holding], self._timeout)  # so that the thread's next call comes after that
                raise
            finished.set_result(None)
            self._result(holding)
        finally:
            holding.cancel()

    def _following(self, begin: Begin[T], timeout: float | None) -> Iterator[T]:
        """Iterate over the results of the function that ``begin`` returns."""
        return _Following(self, begin, timeout)

    def _forget_parent(self) -> None:
        self._inherited.append(self._thread)
        self._thread, self._lock, self._leaders = None, threading.Lock(), set()


class _Following(Generic[T]):
    """A blocking iterator. After ``TimeoutError`` it can be read again, and has lost nothing."""

    def __init__(self, node: Node, begin: Begin[T], timeout: float | None) -> None:
        self._node, self._begin, self._timeout = node, begin, _finite(timeout)
        self._begun: dict[asynchronous.Node, Read[T]] = {}  # a read must not keep this object alive
        self._reading: concurrent.futures.Future[T] | None = None
        self._lock = threading.Lock()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        deadline = time.monotonic() + (math.inf if self._timeout is None else self._timeout)
        while True:
            with self._lock:
                reading = self._reading = self._reading or self._node._submit(partial(_read, self._begun, self._begin))
            if not concurrent.futures.wait([reading], _finite(deadline - time.monotonic())).done:
                raise TimeoutError(f"nothing has changed within {self._timeout} s")
            with self._lock:
                if self._reading is reading:  # else another thread has taken it
                    self._reading = None
                    return reading.result()

    def __del__(self) -> None:
        if self._reading:
            self._reading.cancel()


async def _read(
    begun: dict[asynchronous.Node, Read[T]],
    begin: Begin[T],
    node: asynchronous.Node,
) -> T:
    if not begun:
        begun[node] = await begin(node)
    if node not in begun:
        raise Excluded("the node was closed since the last read: begin again")
    return await begun[node]()


class _NodeThread(threading.Thread):
    """The event loop of a blocking node. The node is opened by the first call that succeeds in that."""

    def __init__(self, settings: Settings) -> None:
        super().__init__(name="vsync node", daemon=True)
        self._settings = settings
        self._loop = asyncio.new_event_loop()
        self._opening: asyncio.Task[asynchronous.Node] | None = None
        self._calls: dict[asyncio.Task[Any], str] = {}  # each with the reason why it is being ended
        self._is_stopping = asyncio.Event()
        self.start()

    def run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop):
            serving = self._loop.create_task(self._serve())
            while not serving.done():
                try:
                    self._loop.run_until_complete(serving)
                except SystemExit:
                    self._end_calls(
                        "code in the node's thread has called sys.exit(); call stop() of the service instead"
                    )

    def submit(self, work: Callable[[asynchronous.Node], Awaitable[T]]) -> concurrent.futures.Future[T]:
        """Start a call, from another thread."""
        return asyncio.run_coroutine_threadsafe(self._call(work), self._loop)

    def stop(self, timeout: float | None) -> None:
        """Close the node, from another thread."""
        self._loop.call_soon_threadsafe(self._is_stopping.set)
        self.join(timeout)

    async def _call(self, work: Callable[[asynchronous.Node], Awaitable[T]]) -> T:
        task = asyncio.current_task()
        assert task is not None
        self._calls[task] = ""
        try:
            if self._opening is None or (self._opening.done() and self._opening.exception()):
                self._opening = asyncio.create_task(asynchronous.Node(self._settings).__aenter__())
            return await work(await asyncio.shield(self._opening))
        except asyncio.CancelledError:
            if reason := self._calls[task]:
                raise Excluded(reason) from None
            raise
        finally:
            del self._calls[task]
            if (node := self._opened()) and node._process:
                node._process.flush_soon()

    def _end_calls(self, reason: str) -> None:
        for task in self._calls:
            self._calls[task] = reason
            task.cancel()

    def _opened(self) -> asynchronous.Node | None:
        opening = self._opening
        return opening.result() if opening and opening.done() and not opening.exception() else None

    async def _serve(self) -> None:
        await self._is_stopping.wait()
        await asyncio.sleep(0)  # calls that were submitted before have begun by now
        self._end_calls("the node was closed during the call, so its outcome is unknown")
        await asyncio.gather(*self._calls, return_exceptions=True)
        if node := self._opened():
            await node.__aexit__(None)


def _finite(timeout: float | None) -> float | None:
    if timeout is not None and (not isinstance(timeout, int | float) or math.isnan(timeout)):
        raise InputError(f"the timeout {timeout!r} is not a number: pass seconds, or None")
    return None if timeout is None or timeout >= threading.TIMEOUT_MAX else timeout


def _after_fork() -> None:
    for node in _NODES:
        node._forget_parent()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)
