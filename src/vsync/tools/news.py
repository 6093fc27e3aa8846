"""News: postings by subject. The subscribers of a subject are a group, and get its postings in one order.

Spec: VirtualSynchrony, Abcast.
Paper: Birman and Joseph 1987, section 3.9.
"""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator
from typing import TYPE_CHECKING, Generic, Self

from vsync.node import Group, Message, Node, Unreadable
from vsync.node.events import NoGroup, T
from vsync.tools.client import ANY
from vsync.tools.envelopes import OWN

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
        """Publish to the current subscribers, at most once and without waiting. If this process fails, it may be lost.

        Args:
            body: The posting.
            ordered: Use ABCAST, so that all subscribers get the postings in one total order. If False, use CBCAST,
                which keeps only causal order.

        Raises:
            NoGroup: Nobody subscribes to the subject.
            Refused: The body cannot be encoded.
            Excluded: This process has failed.
        """
        try:
            await (self.node.abcast if ordered else self.node.cbcast)(self._name, body)
        except NoGroup:
            raise NoGroup(f"nobody subscribes to the subject {self.subject!r}") from None

    @contextlib.asynccontextmanager
    async def subscribe(self) -> AsyncIterator[AsyncIterator[Message[T] | Unreadable]]:
        """Receive all postings from now on, for the duration of an ``async with`` block.

        Yields:
            An async iterator of ``Message``; a posting of another type comes as ``Unreadable``.

        Raises:
            Excluded: This process has failed.
        """
        async with self.node.join(self._name, messages=self._postings) as group:
            yield _Postings(group)


class _Postings(Generic[T]):
    """The postings of a subscription. Unlike a generator, it survives a read that is cancelled."""

    def __init__(self, group: Group[T]) -> None:
        self._group = group

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Message[T] | Unreadable:
        while not isinstance(event := await anext(self._group), Message | Unreadable):
            pass
        return event
