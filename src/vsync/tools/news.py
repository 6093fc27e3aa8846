"""News: postings by subject. The subscribers of a subject are a group, and get its postings in one order.

Spec: VirtualSynchrony, Abcast.
Paper: Birman and Joseph 1987, section 3.9.
"""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator
from typing import Any, Self

from vsync.node import Group, Message, Node, Unreadable
from vsync.node.events import NoGroup
from vsync.tools.envelopes import OWN


class News:
    """A subject, whose postings have this type."""

    def __init__(self, node: Node, subject: str, postings: Any = Any) -> None:
        self.node = node
        self.subject = subject
        self._postings = postings
        self._name = f"{OWN}news {subject}"

    async def post(self, body: object, *, ordered: bool = True) -> None:
        """Post, by ABCAST or else by CBCAST, and go on.  Errors: ``NoGroup`` if nobody subscribes."""
        try:
            await (self.node.abcast if ordered else self.node.cbcast)(self._name, body)
        except NoGroup:
            raise NoGroup(f"expected a subject with a subscriber; {self.subject!r} came") from None

    @contextlib.asynccontextmanager
    async def subscribe(self) -> AsyncIterator[AsyncIterator[Message | Unreadable]]:
        """Get all postings from now on, while the block lasts."""
        async with self.node.join(self._name, messages=self._postings) as group:
            yield _Postings(group)


class _Postings:
    """Unlike a generator, it outlives a read that is cancelled."""

    def __init__(self, group: Group) -> None:
        self._group = group

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Message | Unreadable:
        while not isinstance(event := await anext(self._group), Message | Unreadable):
            pass
        return event
