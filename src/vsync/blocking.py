"""A blocking, thread-safe client, for programs without asyncio, such as Flask and Django applications.

A ``Node`` here runs a ``vsync.Node`` in a thread of its own, and each call waits for that thread. It connects at its
first use in each process, so it may be created at import time, before a server forks its workers.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import os
import threading
import weakref
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, Final, Self, Unpack

from vsync import node as asynchronous
from vsync import tools
from vsync.messages import Primitive
from vsync.node.events import Excluded, Refused, T
from vsync.node.settings import Settings, SettingsArguments, settings_of
from vsync.tools.client import ANY

if TYPE_CHECKING:
    from typing_extensions import TypeForm

__all__ = ["Client", "Item", "Node"]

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
        self._timeout = timeout
        self._thread: _NodeThread | None = None
        self._inherited: list[_NodeThread | None] = []  # never freed, since their tasks would clean up for the parent
        self._lock = threading.Lock()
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
        with self._lock:
            if threading.current_thread() is self._thread:
                raise Refused("a blocking call would stop the node's own thread: await the node that you were given")
            if self._thread is None:
                self._thread = _NodeThread(self._settings)
            future = self._thread.submit(work)
        try:
            if not concurrent.futures.wait([future], self._timeout).done:
                raise TimeoutError(f"no answer within {self._timeout} s, so the outcome is unknown: see `vsync status`")
            return future.result()
        finally:
            future.cancel()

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

    def _forget_parent(self) -> None:
        self._inherited.append(self._thread)
        self._thread, self._lock = None, threading.Lock()


class Client:
    """Calls the entries of a service, like ``vsync.tools.Client``. Each call may also raise like ``Node.run``.

    Args:
        node: A blocking node.
        name: The name of the service.
    """

    def __init__(self, node: Node, name: str) -> None:
        self._node = node
        self._name = name

    def ask(
        self,
        entry: str,
        body: object = None,
        *,
        wants: tools.Wants = tools.ALL,
        by: Primitive | None = None,
        returns: TypeForm[T] = ANY,
    ) -> tools.Replies[T]:
        """Send a request to all members, and return their replies. See ``vsync.tools.Client.ask``."""
        return self._run(lambda client: client.ask(entry, body, wants=wants, by=by, returns=returns))

    def call(self, entry: str, body: object = None, *, by: Primitive | None = None, returns: TypeForm[T] = ANY) -> T:
        """Send a request to all members, and return the first reply. See ``vsync.tools.Client.call``."""
        return self._run(lambda client: client.call(entry, body, by=by, returns=returns))

    def send(self, entry: str, body: object = None, *, by: Primitive | None = None) -> None:
        """Send a request to all members without waiting for replies. See ``vsync.tools.Client.send``."""
        self._run(lambda client: client.send(entry, body, by=by))

    def _run(self, work: Callable[[tools.Client], Awaitable[T]]) -> T:
        return self._node.run(lambda node: work(tools.Client(node, self._name)))


class Item:
    """A handle on a replicated item, like ``vsync.tools.Item``. Each call may also raise like ``Node.run``.

    Args:
        client: A blocking client of the service.
        name: The name of the item.
    """

    def __init__(self, client: Client, name: str) -> None:
        self._client = client
        self._name = name

    def update(self, change: object, *, returns: TypeForm[T] = ANY) -> T:
        """Apply a change at all members, at most once, and return the result. See ``vsync.tools.Item.update``."""
        return self._run(lambda item: item.update(change, returns=returns))

    def read(self, query: object = None, *, returns: TypeForm[T] = ANY, linearizable: bool = False) -> T:
        """Query the data at one member, and return the result. See ``vsync.tools.Item.read``."""
        return self._run(lambda item: item.read(query, returns=returns, linearizable=linearizable))

    def _run(self, work: Callable[[tools.Item[Any]], Awaitable[T]]) -> T:
        return self._client._run(lambda client: work(tools.Item(client, self._name)))


class _NodeThread(threading.Thread):
    """The event loop of a blocking node. The node is opened by the first call that succeeds in that."""

    def __init__(self, settings: Settings) -> None:
        super().__init__(name="vsync node", daemon=True)
        self._settings = settings
        self._loop = asyncio.new_event_loop()
        self._opening: asyncio.Task[asynchronous.Node] | None = None
        self._calls: set[asyncio.Task[Any]] = set()
        self._is_stopping = asyncio.Event()
        self.start()

    def run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(self._serve())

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
        self._calls.add(task)
        try:
            if self._opening is None or (self._opening.done() and self._opening.exception()):
                self._opening = asyncio.create_task(asynchronous.Node(self._settings).__aenter__())
            return await work(await asyncio.shield(self._opening))
        except asyncio.CancelledError:
            if self._is_stopping.is_set():
                raise Excluded("the node was closed during the call, so its outcome is unknown") from None
            raise
        finally:
            self._calls.remove(task)

    async def _serve(self) -> None:
        await self._is_stopping.wait()
        await asyncio.sleep(0)  # calls that were submitted before have begun by now
        for task in self._calls:
            task.cancel()
        await asyncio.gather(*self._calls, return_exceptions=True)
        if self._opening and self._opening.done() and not self._opening.exception():
            await self._opening.result().__aexit__(None)


def _after_fork() -> None:
    for node in _NODES:
        node._forget_parent()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)
