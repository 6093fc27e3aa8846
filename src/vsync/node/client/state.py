"""The state of a group in a process: how it is saved and loaded, and the two ends of its stream.

Chunks of any size are cut and packed into pieces of about ``PIECE_BYTES``. Both ends let the event loop run after each
piece, and hold no more of the state than the window of the stream and one chunk.

Spec: StateStream.
Paper: Birman and Joseph 1987, section 3.8.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import io
from collections import deque
from collections.abc import AsyncGenerator, AsyncIterable, AsyncIterator, Awaitable, Callable, Coroutine, Iterable
from functools import partial
from typing import Any, Final, TypeVar

from vsync.errors import VsyncError
from vsync.node import calls
from vsync.node.client.stream import TURN_SECONDS, clock
from vsync.node.events import Refused, State
from vsync.node.transfers import PIECE_BYTES
from vsync.node.waiters import Waiters
from vsync.types import Address

CHUNK_BYTES: Final = 32
"""What a chunk counts besides its bytes."""

T = TypeVar("T")
Chunks = AsyncGenerator[bytes, None]
Confirm = Callable[[], Awaitable[object]]


class TransferFailed(VsyncError):
    """The stream of a state has ended early. The joiner has to join again."""


class Transferable:
    """A state in the two forms in which it travels: whole, and, if it ``has_chunks``, as a stream of chunks.

    This one stands for an application's ``State``. ``is_partial`` is true while a load has begun and not ended.
    The groups whose states ``take_turns`` are read in one order within their process.
    """

    takes_turns = False

    def __init__(self, state: State, name: str) -> None:
        self.has_chunks = inspect.isgeneratorfunction(state.save) or inspect.isasyncgenfunction(state.save)
        self.is_partial = False
        self._state = state
        self._name = name

    async def save_whole(self) -> bytes:
        """The state as bytes; chunks are joined.  Errors: ``TypeError`` if ``save`` gives something else."""
        if self.has_chunks:
            return await joined(self.save_chunks())
        return as_bytes(await resolved(self._state.save()), f"save() of the state of {self._name!r}")

    async def save_chunks(self) -> Chunks:
        """The state as chunks. It must not change until the last one is taken."""
        if not self.has_chunks:
            yield await self.save_whole()
            return
        async with contextlib.aclosing(paced(self._state.save())) as chunks:  # type: ignore[arg-type]
            async for chunk in chunks:
                yield as_bytes(chunk, f"save() of the state of {self._name!r}")

    async def load_whole(self, data: bytes) -> None:
        """Load these bytes; a state that has chunks gets them as one."""
        await (self.load_chunks(paced([data])) if self.has_chunks else resolved(self._state.load(data)))

    async def load_chunks(self, chunks: AsyncIterator[bytes]) -> None:
        """Load these chunks; a state that has none gets them joined."""
        await (fed(self._state.load, chunks) if self.has_chunks else self.load_whole(await joined(chunks)))

    def confirmation(self) -> Confirm:
        """What waits until the state as it is now is known to be right. A joiner gets its last piece after that."""
        return partial(resolved, None)


def transferable(state: State, name: str) -> Transferable:
    """How the state of this group travels.  Errors: ``Refused`` if it is no state."""
    if isinstance(own := getattr(state, "transferable", None), Transferable):
        return own
    if not all(callable(getattr(state, method, None)) for method in ("save", "load")):
        raise Refused(f"a {type(state).__name__} cannot be a state: give it the methods save() and load(data)")
    return Transferable(state, name)


async def resolved(result: Any) -> Any:
    """The result of a routine that may be ``async``."""
    return await result if inspect.isawaitable(result) else result


async def fed(load: Callable[[Any], object], chunks: AsyncIterator[bytes]) -> None:
    """Give a routine chunks: an ``async`` one gets them as they come, a plain one as a list."""
    await resolved(load(chunks if inspect.iscoroutinefunction(load) else [chunk async for chunk in chunks]))


async def joined(chunks: AsyncIterator[bytes]) -> bytes:
    """All chunks as one, without holding them twice."""
    data = io.BytesIO(await anext(chunks, b""))  # a single chunk is not copied
    data.seek(0, io.SEEK_END)
    async for chunk in chunks:
        data.write(chunk)
    return data.getvalue()


def at_once(work: Coroutine[Any, Any, T]) -> T:
    """Run a save or a load to its end within this call.  Errors: ``Refused`` if it waits for something."""
    with contextlib.closing(work):
        try:
            while work.send(None) is None:
                pass
        except StopIteration as stop:
            result: T = stop.value
            return result
    raise Refused("this state waits in an async routine, so a plain call cannot save or load it")


async def paced(items: Iterable[Any] | AsyncIterable[Any]) -> AsyncGenerator[Any, None]:
    """The items of a plain or an async iterable. The event loop runs in between, however long they take to handle."""
    if isinstance(items, AsyncIterable):
        async for item in items:
            yield item
        return
    time, turn_ends = _timer()
    for item in items:
        yield item
        if time() > turn_ends:
            await asyncio.sleep(0)
            turn_ends = time() + TURN_SECONDS


def as_bytes(data: object, source: str) -> bytes:
    """Bytes that no later change of the state alters.  Errors: ``TypeError``."""
    if not isinstance(data, bytes | bytearray | memoryview):
        raise TypeError(f"{source} gave a {type(data).__name__}: it must return bytes, or yield chunks of bytes")
    return bytes(data)


def _timer() -> tuple[Callable[[], float], float]:
    """The clock, and the end of this turn; without an event loop, a turn that never ends."""
    try:
        time = clock()
    except RuntimeError:
        return float, 1
    return time, time() + TURN_SECONDS


class Sender:
    """The donor's end of the stream for one joiner. Once that is over, whatever is written is dropped."""

    def __init__(self, group: str, view: int, joiner: Address, line: calls.Line) -> None:
        self.is_over = self.is_waiting = False
        self._key = group, view, joiner
        self._line = line
        self._demand: calls.Demand | None = None
        self._sent = 0
        self._packed: list[bytes] = []
        self._room = PIECE_BYTES
        self._is_whole = False
        self._waiters = Waiters()

    def demanded(self, demand: calls.Demand) -> None:
        """Take the joiner's next demand."""
        self._demand, self.is_over = demand, not demand.pieces
        self._waiters.wake()

    async def wants_chunks(self) -> bool:
        """Wait for the joiner, and return whether it still waits and can load chunks."""
        await self._until(lambda: self._demand)
        return self._demand is not None and self._demand.chunks and not self.is_over

    async def write(self, chunks: Chunks, on_chunk: Callable[[], None]) -> None:
        """Send these chunks, but for the last piece."""
        time, turn_ends = _timer()
        async with contextlib.aclosing(chunks):
            async for chunk in chunks:
                on_chunk()
                if len(chunk) <= self._room:
                    self._packed.append(chunk)
                    self._room -= len(chunk) + CHUNK_BYTES
                else:
                    await self._cut(chunk)
                if self.is_over:
                    return
                if time() > turn_ends:
                    await asyncio.sleep(0)
                    turn_ends = time() + TURN_SECONDS

    async def finish(self, confirm: Confirm, whole: bytes | None = None) -> None:
        """Send the ``whole`` state, if it is given; then the last piece. Return when the joiner's node has it all."""
        if whole is not None:
            self._is_whole = True
            await self._cut(whole)
        await confirm()
        await self._send(last=True)
        await self._until(lambda: False)

    def fail(self) -> None:
        """End the stream before its last piece."""
        self._line.take(calls.Give(*self._key, None))

    async def _cut(self, chunk: bytes) -> None:
        rest = memoryview(chunk)
        while len(rest) > self._room and not self.is_over:
            room = max(self._room, 0)
            self._packed.append(bytes(rest[:room]))
            rest = rest[room:]
            await self._send(continues=True)
        if not self.is_over:
            self._packed.append(bytes(rest))
            self._room -= len(rest) + CHUNK_BYTES

    async def _send(self, *, continues: bool = False, last: bool = False) -> None:
        await self._until(lambda: self._demand and self._sent < self._demand.pieces)
        piece = calls.Piece(self._packed, continues, last, self._is_whole)
        self._packed, self._room = [], PIECE_BYTES
        if not self.is_over:
            self._sent += 1
            self._line.take(calls.Give(*self._key, piece))
            await asyncio.sleep(0)

    async def _until(self, is_so: Callable[[], object]) -> None:
        self.is_waiting = True
        try:
            await self._waiters.until(lambda: self.is_over or is_so())
        finally:
            self.is_waiting = False


class Receiver:
    """The joiner's end of a stream. ``on_chunk`` is called for each chunk that is loaded."""

    def __init__(self, group: str, line: calls.Line, on_chunk: Callable[[], None]) -> None:
        self._on_chunk = on_chunk
        self._interruption: asyncio.Timeout | None = None  # of a ``load`` that runs
        self.is_waiting = False
        self._group = group
        self._line = line
        self._pieces: deque[calls.Piece] = deque()
        self._has_failed = self._is_complete = False
        self._loaded = 0
        self._waiters = Waiters()

    def received(self, piece: calls.Piece | None) -> None:
        """Take the next piece; None says that the stream has failed."""
        if piece is None:
            self._has_failed = True
            if self._interruption and not self._interruption.expired():
                self._interruption.reschedule(0)
        else:
            self._pieces.append(piece)
        self._waiters.wake()

    async def load(self, state: Transferable) -> None:
        """Load the stream into a state.  Errors: ``TransferFailed``; whatever the state's ``load`` raises."""
        await self._wait_for_piece()
        async with contextlib.aclosing(self._chunks()) as chunks:
            try:
                async with asyncio.timeout(None) as self._interruption:
                    if self._pieces[0].whole:
                        data = await anext(chunks)
                        state.is_partial = True
                        await state.load_whole(data)
                    else:
                        state.is_partial = True
                        await state.load_chunks(chunks)
            except Exception:
                if not self._has_failed:
                    raise
                raise TransferFailed from None
            finally:
                self._interruption = None
            async for _ in chunks:  # what ``load`` has not asked for
                pass
        if not self._is_complete:
            raise TransferFailed
        state.is_partial = False
        self._line.take(calls.Loaded(self._group, self._loaded, complete=True))

    async def _chunks(self) -> Chunks:
        begun: io.BytesIO | None = None  # a chunk that continues in the next piece
        while not self._is_complete:
            await self._wait_for_piece()
            piece = self._pieces.popleft()
            async for number, chunk in paced(enumerate(piece.chunks, 1)):
                if (continues := piece.continues and number == len(piece.chunks)) or begun:
                    begun = begun or io.BytesIO()
                    begun.write(chunk)
                    if continues:
                        break
                    chunk, begun = begun.getvalue(), None
                self._on_chunk()
                yield chunk
            self._loaded, self._is_complete = self._loaded + 1, piece.last
            if not piece.last:
                self._line.take(calls.Loaded(self._group, self._loaded))
                await asyncio.sleep(0)

    async def _wait_for_piece(self) -> None:
        self.is_waiting = True
        try:
            await self._waiters.until(lambda: self._pieces or self._has_failed)
        finally:
            self.is_waiting = False
        if self._has_failed:
            raise TransferFailed
