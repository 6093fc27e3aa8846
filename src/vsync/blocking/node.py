"""The blocking ``Node``, which runs calls of the asyncio API in the node's thread and waits for them with a timeout.

It can also keep an ``async with`` block or an async iterator open in that thread, on behalf of another thread.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
import threading
import time
import weakref
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AbstractAsyncContextManager
from functools import partial
from typing import Any, Generic, Self, Unpack

from vsync import node as asynchronous
from vsync.blocking.node_thread import Call, NodeThread, Work, awaited
from vsync.blocking.threads import FORKED, Flag, Outcome, this_process, wait_for_any
from vsync.errors import InputError, Refused
from vsync.node.host.environment import SettingsArguments, anchored, settings_of
from vsync.node.values.events import Excluded, T
from vsync.tools import LockLost
from vsync.tools.data.queue_outcomes import RaisedInThread, is_interruption
from vsync.tools.data.queues import GIVE_BACK_SECONDS
from vsync.tools.rpc.enclosing import ENCLOSING, inside

Read = Callable[[], Awaitable[T]]
Begin = Callable[[asynchronous.Node], Awaitable[Read[T]]]


class Node:
    """A process of the cluster that any thread may use. It is also a context manager, which closes it.

    Use it with a daemon. An embedded node works too, but only in one process, and it is excluded if other threads keep
    the interpreter busy for long. If it stops, as on a full disk, it does not start again until you call ``close``.
    A node that is garbage-collected closes itself.

    The ``timeout`` does not apply to ``hold``, ``lead``, ``take``, ``watch`` and ``observe``, since they may rightly
    wait for long. Their own ``timeout`` includes the round trip to the members, so with 0 you never get a lock or a
    job.

    Under gevent, a call blocks only its own greenlet. A forked child does not inherit the locks, jobs and sessions of
    its parent, so their ``lost`` is set there at once.

    Args:
        timeout: How many seconds a call may take before it raises ``TimeoutError``; None for no limit.
        **settings: The fields of ``Settings``, and ``config``. Those that are not passed come from the environment.

    Raises:
        InputError: The settings are invalid.
    """

    def __init__(self, *, timeout: float | None = 30, **settings: Unpack[SettingsArguments]) -> None:
        self._settings = settings_of(settings)
        self._timeout = _finite(timeout)
        self._threads: dict[object, NodeThread] = {}  # by process; a forked child has its parent's entry, too
        # The current leaders, as triples of the election's name, the operating-system process and the thread.
        self._leaders: set[tuple[str, object, object]] = set()
        weakref.finalize(self, _stop, self._threads).atexit = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object = None, error: object = None, *_: object) -> None:
        is_success = kind is None or (isinstance(error, SystemExit) and not error.code)
        with contextlib.nullcontext() if is_success else contextlib.suppress(Excluded):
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
        """End the calls in progress, wait until earlier multicasts have arrived, and disconnect until the next call.

        Raises:
            Excluded: A ``send`` may be lost: the node has lost its majority or has been excluded, or the timeout ended.
        """
        if (thread := _stop(self._threads)) and not thread.is_current:
            thread.join(self._timeout)
            if thread.loss:
                raise thread.loss

    def _submit(self, work: Work[T]) -> Call[T]:
        process = this_process()
        if (thread := self._threads.get(process)) is None:
            # Make the paths absolute, also for the node thread that follows a ``close`` or a fork.
            self._settings = anchored(self._settings)
            new = NodeThread(self._settings)
            if (thread := self._threads.setdefault(process, new)) is new:  # else another thread was faster
                new.ended.wakers[partial(_forget, self._threads, new)] = None
                new.start()
        if thread.is_current:
            raise Refused("a blocking call would stop the node's own thread: await the node that you were given")
        return thread.submit(work)

    def _result(self, call: Call[T]) -> T:
        try:
            if not wait_for_any([call], self._timeout):
                raise TimeoutError(f"no answer within {self._timeout} s, so the outcome is unknown: see `vsync status`")
            return call.result()
        finally:
            call.cancel()

    @contextlib.contextmanager
    def _holding(
        self,
        block: Callable[[asynchronous.Node], AbstractAsyncContextManager[T]],
        timeout: float | None,
        *stops: Outcome[Any],
    ) -> Iterator[tuple[T, Flag]]:
        """Enter an ``async with`` block in the node's thread, and keep it open during the caller's ``with`` block.

        ``block`` creates the async context manager. This yields its value, such as a fencing token, and the event
        ``lost``. The event is set if the async block is interrupted, and in a forked child.

        ``timeout`` limits the wait to enter. The node's thread decides whether the timeout or the grant came first, so
        a timeout never discards a lock that was granted. If one of ``stops`` fails during the wait, its error is
        raised.
        """
        is_in_time, entered, finished = Outcome[bool](), Outcome[T](), Outcome[None]()
        lost, timeout = Flag(), _finite(timeout)
        deadline = None if timeout is None else time.monotonic() + timeout
        sessions = outer_sessions = ENCLOSING.get()

        async def hold(node: asynchronous.Node) -> None:
            nonlocal sessions
            is_in_time.set(True)
            if is_in_time.result():
                async with asyncio.timeout_at(deadline) as limit, block(node) as value:
                    limit.reschedule(None)
                    sessions = ENCLOSING.get()  # ``lead`` may have opened a session of its own
                    entered.set(value)
                    try:
                        await awaited(finished)
                    except asyncio.CancelledError:
                        lost.set()
                        raise

        holding = self._submit(hold)
        try:
            if not wait_for_any([entered, holding, *stops], timeout):
                is_in_time.set(False)
            for stop in stops:
                if stop.is_done:
                    stop.result()
            if not is_in_time.is_done or is_in_time.result():
                wait_for_any([entered, holding], None)
            if holding.is_done and not isinstance(holding.error, TimeoutError):
                holding.result()
            if not entered.is_done:
                raise TimeoutError(f"nothing was granted within {timeout} s")
            try:
                with contextlib.nullcontext() if sessions is outer_sessions else inside(sessions):
                    yield entered.result(), lost
            except (SystemExit, KeyboardInterrupt):
                holding.cancel()
                wait_for_any([holding], GIVE_BACK_SECONDS)  # the node's thread ends with the interpreter
                raise
            except BaseException as error:
                # A generator that is collected or a greenlet that is killed must not wait, and is cancelled below.
                may_wait = isinstance(error, Exception) or not is_interruption(error)
                if may_wait and not holding.is_inherited:
                    finished.fail(RaisedInThread(error))
                    wait_for_any([holding], self._timeout)  # so that the thread's next call comes after that
                raise
            if holding.is_inherited:
                raise LockLost(FORKED)
            finished.set(None)
            self._result(holding)
        finally:
            holding.cancel()

    def _following(self, begin: Begin[T], timeout: float | None) -> Iterator[T]:
        """Return a blocking iterator over an asynchronous source, such as a watch.

        ``begin`` opens the source on the first read, and returns an async function that reads the next item.
        """
        return _Following(self, begin, timeout)


class _Following(Generic[T]):
    """A blocking iterator. After ``TimeoutError`` it can be read again, and has lost nothing."""

    def __init__(self, node: Node, begin: Begin[T], timeout: float | None) -> None:
        self._node, self._begin, self._timeout = node, begin, _finite(timeout)
        self._begun: dict[asynchronous.Node, Read[T]] = {}  # a read must not keep this object alive
        self._reading: Call[T] | None = None
        self._lock = threading.Lock()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        deadline = time.monotonic() + (math.inf if self._timeout is None else self._timeout)
        while True:
            with self._lock:
                reading = self._reading = self._reading or self._node._submit(partial(_read, self._begun, self._begin))
            if not wait_for_any([reading], deadline - time.monotonic()):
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
        raise Excluded("the node was closed, or the process forked, since the last read: begin again")
    return await begun[node]()


def _finite(timeout: float | None) -> float | None:
    if timeout is not None and (not isinstance(timeout, int | float) or math.isnan(timeout)):
        raise InputError(f"the timeout {timeout!r} is not a number: pass seconds, or None")
    return None if timeout is None or timeout >= threading.TIMEOUT_MAX else timeout


def _stop(threads: dict[object, NodeThread]) -> NodeThread | None:
    """Begin to close the node of this process, and return its thread."""
    if thread := threads.pop(this_process(), None):
        thread.stop()
    return thread


def _forget(threads: dict[object, NodeThread], ended: NodeThread) -> None:
    """Remove a node thread that has ended from ``threads``, so that the next call starts a new one.

    A thread may end by itself, for example if it could not start.
    """
    if threads.get(this_process()) is ended:
        threads.pop(this_process(), None)
