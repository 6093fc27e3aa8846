"""A stream: events that wait for the application, in their order, until it reads them with ``async for``.

Each item has its place among all that came to the process. Streams that share an ``Order`` are read in that order, each
by a task of its own.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections import deque
from collections.abc import Callable
from itertools import repeat
from operator import attrgetter
from typing import Any, Final, Generic, Self, TypeVar

from vsync.node.bodies import EVENT_BYTES, UNREADABLE, bodies_in, count_of, decoder_of
from vsync.node.calls import Messages
from vsync.node.events import Excluded, Message, Unreadable

TURN_SECONDS: Final = 0.01
"""How long a task that always finds something to do keeps the loop from the site."""

E = TypeVar("E")
S = TypeVar("S", bound="Stream[Any]")


def clock() -> Callable[[], float]:
    """The time of the loop; it is asked for each message, so that of a real loop without a call in between."""
    loop = asyncio.get_running_loop()
    return time.monotonic if type(loop).time is asyncio.BaseEventLoop.time else loop.time


class Order:
    """Streams whose readers take turns: an event is handed out when all earlier ones of all of them are handled."""

    def __init__(self) -> None:
        self.streams: list[Stream[Any]] = []

    def add(self, stream: Stream[Any]) -> None:
        """Let a stream take its turns."""
        self.streams.append(stream)
        stream.order = self

    def remove(self, stream: Stream[Any]) -> None:
        """Wait for a stream no more."""
        if stream.order is self:
            self.streams.remove(stream)
            stream.order = None
            self.advance()

    def is_next(self, stream: Stream[Any]) -> bool:
        """Whether it is the turn of this stream."""
        return len(self.streams) == 1 or first_of(self.streams) is stream

    def advance(self) -> None:
        """Wake the reader whose turn it is."""
        if self.streams and (first := first_of(self.streams)).place < math.inf:
            first.wake()


def first_of(streams: list[S]) -> S:
    """The stream that has the earliest item."""
    return min(streams, key=attrgetter("place"))


class Stream(Generic[E]):
    """Events for one reader. A parcel is decoded, with bodies of the type ``messages``, when the reader comes to it."""

    def __init__(self, messages: Any = Any) -> None:
        self.unread_bytes = 0
        self.is_over = False
        self._failure = ""
        self.order: Order | None = None
        self._items: deque[tuple[Any, int, int, int]] = deque()  # each with its events, their bytes, and its place
        self._place = 0  # of the item that the reader is at, if it is at one
        self._busy: asyncio.Future[None] | None = None  # work for that item, which has to end before the next event
        self._opened: list[Any] = []  # what is left of a parcel, the next event last
        self.came = self._taken = 0  # how many events were put, and taken out of the items
        self._read_before = self._idle_seconds = 0
        self._loop = asyncio.get_running_loop()
        self._waiting: list[asyncio.Future[None]] = []  # one for each task that waits for an event
        self._time = clock()
        self._turn_ends = 0.0
        self.expect(messages)

    @property
    def behind(self) -> int:
        """How many events have not been read."""
        return self.came - self._taken + len(self._opened)

    @property
    def reader(self) -> object:
        """The task that reads; if that has ended, the one that has opened the stream."""
        return self._opener if self._reader is None or self._reader.done() else self._reader

    @property
    def place(self) -> float:
        """The place of the first item that is not handled; infinite if there is none."""
        return self._place or (self._items[0][3] if self._items else math.inf)

    def expect(self, messages: Any) -> None:
        """Open the stream for this task, and decode bodies as this type from now on."""
        self._reader = self._opener = asyncio.current_task()
        self._decode, self._decode_all = decoder_of(messages), decoder_of(list[messages])

    def put(self, item: Any, place: int) -> None:
        """Add a batch of messages or another event; ``place`` is its position in the delivery order of the process."""
        count, size = 1, EVENT_BYTES
        if type(item) is Messages:
            count = count_of(item.bodies)
            size = count * EVENT_BYTES + len(item.bodies)
        self._items.append((item, count, size, place))
        self.came += count
        self.unread_bytes += size
        if self._waiting:
            self.wake()

    def second_over(self, *, holds_up: bool) -> int:
        """For how many seconds in a row the stream has held others up, and nothing was read."""
        before, self._read_before = self._read_before, self.came - self.behind
        self._idle_seconds = self._idle_seconds + 1 if holds_up and before == self._read_before else 0
        return self._idle_seconds

    def end(self, failure: str = "") -> None:
        """Let the stream end behind its events; or, with a failure, at once."""
        self.is_over, self._failure = True, self._failure or failure
        self.wake()
        if failure:
            self._items.clear()
            self._opened.clear()
            self.unread_bytes, self._taken, self._busy, self._place = 0, self.came, None, 0

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> E:
        """The next event. If this is cancelled, none is lost.  Errors: ``Excluded``."""
        if not self._opened or self._time() > self._turn_ends:
            await self._open()
        event: E = self._opened.pop()
        return event

    async def _open(self) -> None:
        """Wait until there is an event; let others run if they have had to wait."""
        if (self._opened or self._items) and self._time() > self._turn_ends:
            self._reader = asyncio.current_task()
            await asyncio.sleep(0)
            self._turn_ends = self._time() + TURN_SECONDS
        while not self._opened:
            if self._busy:
                await self._finish_work(self._busy)
                continue
            self._place = 0
            if self._items and (self.order is None or self.order.is_next(self)):
                self._take(*self._items.popleft())
                continue
            if self.order:
                self.order.advance()
            if self.is_over and not self._items:
                raise Excluded(self._failure) if self._failure else StopAsyncIteration
            else:
                self._reader = asyncio.current_task(self._loop)
                self._waiting.append(woken := self._loop.create_future())
                try:
                    await woken
                finally:
                    self._waiting.remove(woken)
                self._turn_ends = self._time() + TURN_SECONDS

    async def next_if_ready(self) -> E | None:
        """Go one step, for a reader of several streams: return the next event, or None if that step gave none."""
        self._reader = asyncio.current_task(self._loop)
        if self._busy:
            await self._finish_work(self._busy)
        elif not self._opened:
            self._take(*self._items.popleft())
        event: E | None = self._opened.pop() if self._opened else None
        if not self._opened and not self._busy:
            self._place = 0
        return event

    async def _finish_work(self, work: asyncio.Future[None]) -> None:
        """Wait for the work on an item, and raise its error. A reader that is cancelled leaves it running."""
        self._reader = asyncio.current_task(self._loop)
        await asyncio.wait([work])
        if self._busy is work:
            self._busy = None
            if not work.cancelled():
                work.result()

    def wake(self) -> None:
        """Let the readers look again."""
        for woken in self._waiting:
            if not woken.done():
                woken.set_result(None)

    def _take(self, item: Any, count: int, size: int, place: int) -> None:
        self._place = place
        self._taken += count
        self.unread_bytes -= size
        if type(item) is not Messages:
            if (event := self._reached(item)) is not None:
                self._opened.append(event)
            return
        try:
            self._opened = list(map(Message, self._decode_all(item.bodies), repeat(item.sender)))
        except UNREADABLE:
            self._opened = [self._message(data, item) for data in bodies_in(item.bodies)]
        self._opened.reverse()

    def _message(self, data: bytes, parcel: Messages) -> Message | Unreadable:
        try:
            return Message(self._decode(data), parcel.sender)
        except UNREADABLE as error:
            return Unreadable(str(error), parcel.sender)

    def _reached(self, item: Any) -> E | None:
        """The event for something other than a parcel that the reader has come to; None if it is not for him."""
        event: E = item
        return event
