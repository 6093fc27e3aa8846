"""Blocking calls of services, and of their replicated items."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager, nullcontext
from typing import TYPE_CHECKING, Any

from vsync import node as asynchronous
from vsync import tools
from vsync.blocking.node import Node
from vsync.errors import Refused
from vsync.messages import Primitive
from vsync.node.values.events import T
from vsync.tools.rpc.client import ANY

if TYPE_CHECKING:
    from typing_extensions import TypeForm

Guard = Callable[[], AbstractAsyncContextManager[None]]
Handle = Callable[[asynchronous.Node], Awaitable[tuple[T, Guard]]]
"""A function that takes the asyncio node, and returns the asyncio tool for one call, together with a ``Guard``.

The call must run inside the guard's context manager, which reports the end of a member as ``Excluded``.
"""


class Client:
    """Calls the entries of a service, like ``vsync.tools.Client``.

    Each call may also raise the errors of ``Node.run``.

    Args:
        node: A blocking node.
        name: The name of the service.
        wait: A call waits until the service has a member, within its timeout, instead of raising ``Unanswered``.
    """

    def __init__(self, node: Node, name: str, *, wait: bool = False) -> None:
        self._wait = wait
        self._node = checked(node, Node)
        self._name = name
        self._latest: tools.Client | None = None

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

    def _client_at(self, node: asynchronous.Node) -> tools.Client:
        """Return the asyncio client for ``node``, and create it on first use.

        All calls through one node share that client, because it remembers whether it has reached the service.
        """
        client = self._latest
        if client is None or client.node is not node:
            client = self._latest = tools.Client(node, self._name, wait=self._wait)
        return client

    def _run(self, work: Callable[[tools.Client], Awaitable[T]]) -> T:
        return self._node.run(lambda node: work(self._client_at(node)))

    def _handle(self, make: Callable[[tools.Client], T]) -> Handle[T]:
        """Return a function that provides the asyncio tool for a call, such as a ``Map``, by calling ``make``.

        Each call gets a new tool, because the node may have been closed and reopened since the last call.
        """

        async def at(node: asynchronous.Node) -> tuple[T, Guard]:
            return make(self._client_at(node)), nullcontext

        return at


class Item:
    """A handle on a replicated item, like ``vsync.tools.Item``.

    Each call may also raise the errors of ``Node.run``.

    Args:
        client: A blocking client of the service.
        name: The name of the item.
    """

    def __init__(self, client: Client, name: str) -> None:
        self._client = checked(client, Client)
        self._name = name

    def update(self, change: object, *, returns: TypeForm[T] = ANY) -> T:
        """Apply a change at all members, at most once, and return the result. See ``vsync.tools.Item.update``."""
        return self._run(lambda item: item.update(change, returns=returns))

    def read(self, query: object = None, *, returns: TypeForm[T] = ANY, linearizable: bool = False) -> T:
        """Query the data at one member, and return the result. See ``vsync.tools.Item.read``."""
        return self._run(lambda item: item.read(query, returns=returns, linearizable=linearizable))

    def _run(self, work: Callable[[tools.Item[Any]], Awaitable[T]]) -> T:
        return self._client._run(lambda client: work(tools.Item(client, self._name)))


def checked(given: T, kind: type[T]) -> T:
    """Return ``given`` if it is an instance of ``kind``, a class of ``vsync.blocking``. Otherwise raise ``Refused``."""
    if not isinstance(given, kind):
        found = f"{type(given).__module__}.{type(given).__name__}"
        raise Refused(f"this handle cannot use a {found}: pass a vsync.blocking.{kind.__name__}")
    return given
