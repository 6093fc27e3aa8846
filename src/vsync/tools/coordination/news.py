"""News: postings by subject. The subscribers of a subject are a group, and by default get its postings in one order.

Spec: GroupService, Abcast.
Paper: Birman and Joseph 1987, section 3.9.
"""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator
from typing import TYPE_CHECKING, Generic, Self

from vsync.node import Group, Message, Node, Unreadable
from vsync.node.values.events import NoGroup, T
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.client import ANY
from vsync.tools.rpc.enclosing import until_next_loss
from vsync.tools.rpc.envelopes import OWN, raw

if TYPE_CHECKING:
    from typing_extensions import TypeForm


class News(Generic[T]):
    """Publish and subscribe on one subject. Any process may do either; postings are not stored.

    Args:
        node: An open node.
        subject: The subject.
        postings: The type ``T`` of the postings.
    """

    def __init__(self, node: Node, subject: str, postings: TypeForm[T] = ANY) -> None:
        self.node = node
        self.subject = subject
        self._postings = postings
        self._name = f"{OWN}news {subject}"

    async def post(self, body: T, *, ordered: bool = True) -> None:
        """Send a posting to the current subscribers, without waiting. It arrives at most once: a failure may lose it.

        Args:
            body: The posting.
            ordered: Use ABCAST, so that all subscribers get the postings in one total order. If False, use CBCAST,
                which keeps only causal order.

        Raises:
            Refused: The body cannot be encoded.
            Excluded: This process has failed.
        """
        try:
            await (self.node.abcast if ordered else self.node.cbcast)(self._name, body)
        except NoGroup:
            raw(body)  # refuse a body that cannot be encoded, even without subscribers

    @contextlib.asynccontextmanager
    async def subscribe(self) -> AsyncIterator[AsyncIterator[Message[T] | Unreadable]]:
        """Receive all postings from now on, for the duration of an ``async with`` block.

        A process may have several subscriptions to a subject. Each gets all postings, and is read at its own pace.

        Yields:
            An async iterator of ``Message``; a posting of another type comes as ``Unreadable``.

        Raises:
            Excluded: This process has failed.
        """
        async with contextlib.AsyncExitStack() as block:
            async with until_next_loss(self.node):
                caller = Caller.of(await self.node._running())
                joined = caller.share(_Subscriptions)
                if self._name in joined:  # a process can join a group only once, so spawn another process
                    node = await block.enter_async_context(self.node.spawn())
                else:
                    node = self.node
                    joined.add(self._name)
                    block.callback(joined.remove, self._name)
                group = await block.enter_async_context(node.join(self._name, messages=self._postings))
                # A node drops a posting if it knows no such group, and may yet have to deliver the GBCAST that has
                # created this one. A second GBCAST completes only when all nodes have delivered the first.
                await group.configure("subscribed", "")
            yield _Postings(self.node, group, caller, self.subject)


class _Subscriptions(set[str]):
    """The names of the news groups that one process is in, or is joining or leaving."""


class _Postings(Generic[T]):
    """The async iterator over a subscription's postings. Unlike a generator, it survives a read that is cancelled."""

    def __init__(self, node: Node, group: Group[T], caller: Caller, subject: str) -> None:
        self._node, self._group, self._caller, self._subject = node, group, caller, subject

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Message[T] | Unreadable:
        while True:
            async with until_next_loss(self._node):
                event = await anext(self._group)
            if isinstance(event, Message | Unreadable):
                body = event.body if isinstance(event, Message) else event
                if self._caller.filters.accepts("news", event.sender, body, self._subject):
                    return event
