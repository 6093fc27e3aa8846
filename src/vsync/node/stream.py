"""A stream: events that wait for the application, in their order, until it reads them with ``async for``.

Spec: none.
Paper: none.
"""

from __future__ import annotations

import asyncio
from collections import deque
from typing import Any, Final, Generic, Self, TypeVar

import msgspec

from vsync.messages import ProcessMessage
from vsync.node.bodies import decoder_of
from vsync.node.events import Excluded, Message, Unreadable

EVENT_BYTES: Final = 256
"""About how much memory an event takes besides its content."""
TURN_SECONDS: Final = 0.01
"""How long a task that always finds something to do keeps the loop from the site."""

E = TypeVar("E")


class Stream(Generic[E]):
    """Events for one reader. Messages are decoded as ``messages`` when they are read."""

    def __init__(self, messages: Any = Any) -> None:
        self.unread_bytes = 0
        self.unread_seconds = 0  # set to 0 by each event that is read, for an owner who counts it up
        self._reader = self._opener = asyncio.current_task()
        self.is_over = False
        self._failure = ""
        self._decode = decoder_of(messages)
        self._items: deque[Any] = deque()
        self._come = asyncio.Event()
        self._time = asyncio.get_running_loop().time
        self._turn_ends = 0.0

    @property
    def behind(self) -> int:
        """How many events have not been read."""
        return len(self._items)

    @property
    def reader(self) -> object:
        """The task that reads; if that has ended, the one that has opened the stream."""
        return self._opener if self._reader is None or self._reader.done() else self._reader

    def expect(self, messages: Any) -> None:
        """Decode messages as this type from now on."""
        self._decode = decoder_of(messages)

    def put(self, item: Any, size: int = 0) -> None:
        """Add something; a message comes with the weight of its payload."""
        if not self._items:
            self._come.set()
        self._items.append(item)
        self.unread_bytes += EVENT_BYTES + size

    def end(self, failure: str = "") -> None:
        """Let the stream end behind its events; or, with a failure, at once."""
        self.is_over, self._failure = True, failure
        self._come.set()
        if failure:
            self._items.clear()
            self.unread_bytes = 0

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> E:
        """The next event. If this is cancelled, none is lost.  Errors: ``Excluded``."""
        while True:
            if not self._items or self._time() > self._turn_ends:
                await self._wait()
            item = self._items.popleft()
            self.unread_seconds = 0
            if type(item) is not ProcessMessage:
                self.unread_bytes -= EVENT_BYTES
                if (event := self._reached(item)) is not None:
                    return event
                continue
            payload: Any = item.payload
            self.unread_bytes -= EVENT_BYTES + payload.weight
            try:
                message: Any = Message(self._decode(payload.only), item.id.sender)
            except (msgspec.DecodeError, TypeError, ValueError, RecursionError) as error:
                message = Unreadable(str(error), item.id.sender)
            return message  # type: ignore[no-any-return]

    async def _wait(self) -> None:
        """Let others run, at least until there is an event."""
        self._reader = asyncio.current_task()
        if self._items:
            await asyncio.sleep(0)
        while not self._items:
            if self.is_over:
                raise Excluded(self._failure) if self._failure else StopAsyncIteration
            self._come.clear()
            await self._come.wait()
        self._turn_ends = self._time() + TURN_SECONDS

    def _reached(self, item: Any) -> E | None:
        """The event for something other than a message that the reader has come to; None if it is not for him."""
        event: E = item
        return event
