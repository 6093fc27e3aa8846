"""Saves and loads the state of a group, and implements the donor's and the joiner's end of a state transfer.

Chunks of any size are split and packed into pieces of about ``PIECE_BYTES``. Both ends yield to the event loop after
each piece, and hold no more of the state than the stream's window and one chunk.

Spec: StateStream.
Paper: Birman and Joseph 1987, section 3.8.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import io
import math
from collections import deque
from collections.abc import (
    AsyncGenerator,
    AsyncIterable,
    AsyncIterator,
    Awaitable,
    Callable,
    Coroutine,
    Iterable,
    Iterator,
)
from functools import partial
from typing import Any, Final, Protocol, TypeVar

from vsync.errors import Refused, VsyncError
from vsync.node.client.stream import YIELD_AFTER_SECONDS, clock
from vsync.node.host.waiters import Waiters, time_limit
from vsync.node.site.transfers import PIECE_BYTES
from vsync.node.values import calls
from vsync.node.values.bodies import decoder_of, encoded
from vsync.node.values.events import State
from vsync.traces.calls import StateDigest
from vsync.types import Address

CHUNK_BYTES: Final = 32
"""The overhead in bytes that is counted for each chunk when a piece is filled."""
PACKED: Final = b"\xc1vsync chunks, version 1\n"
"""The prefix of a state that is sent whole, but consists of an array of chunks.

This form is used if ``save`` is not a generator function but returns an iterator. A joiner cannot detect that without
calling its own ``save``, so the data has to say that ``load`` expects chunks.
"""

T = TypeVar("T")
Chunks = AsyncGenerator[bytes, None]
Confirm = Callable[[], Awaitable[object]]


class StateRecorder(Protocol):
    """Records the digests of states, for the setting ``steps``."""

    def saved(self, group: str, view: int, joiner: Address, digest: StateDigest) -> None: ...

    def loaded(self, group: str, digest: StateDigest) -> None: ...


def _recorder_of(line: calls.Line) -> StateRecorder | None:
    """Return the object that records digests of this process's states for the setting ``steps``, or None.

    Only the connection to an embedded site can have a recorder. A daemon itself records the states that pass its
    socket.
    """
    return getattr(line, "hand_over", None)


class TransferFailed(VsyncError):
    """The stream of a state has ended early. The joiner has to join again."""


class Transferable:
    """Adapts an application's ``State``, so that it can be saved and loaded either as one byte string or in chunks.

    Attributes:
        has_chunks: Whether the application's ``save`` is a generator, which yields chunks.
        is_partial: Whether a load has begun and not finished.
        takes_turns: Whether the group's events are handled in one order with those of the process's other such groups.
    """

    takes_turns = False
    # Called with a digest of the bytes that the application's ``load`` gets.
    on_load: Callable[[StateDigest], None] | None = None

    def __init__(self, state: State, name: str) -> None:
        self.has_chunks = inspect.isgeneratorfunction(state.save) or inspect.isasyncgenfunction(state.save)
        self.is_partial = False
        # Whether all chunks are collected before the application's ``load`` is called.
        self.collects_chunks = self.has_chunks and not inspect.iscoroutinefunction(state.load)
        self._state = state
        self._name = name

    async def save_whole(self) -> bytes:
        """Return the state as bytes, joining any chunks. Raise ``TypeError`` if ``save`` returns something else."""
        if self.has_chunks:
            return await concatenated(self.save_chunks())
        saved, source = await resolved(self._state.save()), f"save() of the state of {self._name!r}"
        if isinstance(saved, Iterator | AsyncIterator):
            return PACKED + encoded([as_bytes(chunk, source) async for chunk in paced(saved)])
        return as_bytes(saved, source)

    async def save_chunks(self) -> Chunks:
        """Yield the state as chunks. It must not change until the last one has been taken."""
        if not self.has_chunks:
            yield await self.save_whole()
            return
        async with contextlib.aclosing(paced(self._state.save())) as chunks:  # type: ignore[arg-type]
            async for chunk in chunks:
                yield as_bytes(chunk, f"save() of the state of {self._name!r}")

    def chunks_for(self, joiner: Address) -> Chunks:
        """Return the chunks of the state to send to a joiner. A subclass may omit data that the joiner already has."""
        return self.save_chunks()

    def refusal_for(self, joiner: Address) -> bytes | None:
        """Return None if this joiner may have the state, and otherwise the bytes to send to it instead."""
        return None

    async def load_whole(self, data: bytes) -> None:
        """Load a state that was sent as one byte string.

        If the application's ``load`` expects chunks, it gets the string as a single chunk. A string that begins with
        ``PACKED`` is split into the chunks that it encodes.
        """
        if self.on_load:
            self.on_load(StateDigest(data, has_borders=False))
        if data.startswith(PACKED):
            await feed_chunks(self._state.load, paced(decoder_of(list[bytes])(data.removeprefix(PACKED))))
        elif self.has_chunks:
            await self.load_chunks(paced([data]))
        else:
            await resolved(self._state.load(data))

    async def load_chunks(self, chunks: AsyncIterator[bytes]) -> None:
        """Load a state that was sent in chunks.

        If the application's ``load`` expects bytes, the chunks are concatenated.
        """
        await (
            feed_chunks(self._state.load, chunks) if self.has_chunks else self.load_whole(await concatenated(chunks))
        )

    def confirmation(self) -> Confirm:
        """Return an async function that waits until the state, as it is now, is known to be valid.

        A donor awaits that function before it sends the last piece of the state. By default it returns at once.
        """
        return partial(resolved, None)


def transferable(state: State, name: str) -> Transferable:
    """Return the adapter for a group's state. Raise ``Refused`` if the object lacks ``save`` or ``load``."""
    if isinstance(own := getattr(state, "transferable", None), Transferable):
        return own
    if not all(callable(getattr(state, method, None)) for method in ("save", "load")):
        raise Refused(f"a {type(state).__name__} cannot be a state: give it the methods save() and load(data)")
    if isinstance(state, type) and inspect.isfunction(inspect.getattr_static(state, "save")):
        raise Refused(f"the state of {name!r} is the class {state.__name__}: pass an instance, {state.__name__}()")
    return Transferable(state, name)


async def resolved(result: Any) -> Any:
    """Return the result of a function that may be ``async``, awaiting it if necessary."""
    return await result if inspect.isawaitable(result) else result


async def feed_chunks(load: Callable[[Any], object], chunks: AsyncIterator[bytes]) -> None:
    """Pass the chunks of a state to ``load``.

    An ``async`` function gets an async iterator, and a plain function gets a list.
    """
    await resolved(load(chunks if inspect.iscoroutinefunction(load) else [chunk async for chunk in chunks]))


async def concatenated(chunks: AsyncIterator[bytes]) -> bytes:
    """Join all chunks without holding them in memory twice."""
    data = io.BytesIO(await anext(chunks, b""))  # a single chunk is not copied
    data.seek(0, io.SEEK_END)
    async for chunk in chunks:
        data.write(chunk)
    return data.getvalue()


def run_synchronously(work: Coroutine[Any, Any, T]) -> T:
    """Run a save or a load to completion without the event loop. Raise ``Refused`` if it waits for something."""
    with contextlib.closing(work):
        try:
            while work.send(None) is None:
                pass
        except StopIteration as stop:
            result: T = stop.value
            return result
    raise Refused("this state awaits something in save() or load(), so it cannot be saved or loaded synchronously")


async def paced(items: Iterable[Any] | AsyncIterable[Any]) -> AsyncGenerator[Any, None]:
    """Yield the items of a plain or an async iterable, and let the event loop run between them now and then."""
    if isinstance(items, AsyncIterable):
        async for item in items:
            yield item
        return
    time, yield_at = _time_slice()
    for item in items:
        yield item
        if time() > yield_at:
            await asyncio.sleep(0)
            yield_at = time() + YIELD_AFTER_SECONDS


def as_bytes(data: object, source: str) -> bytes:
    """Return the data as immutable bytes, or raise ``TypeError``."""
    if not isinstance(data, bytes | bytearray | memoryview):
        raise TypeError(f"{source} returned a {type(data).__name__}: it must return bytes, or yield chunks of bytes")
    return bytes(data)


def _time_slice() -> tuple[Callable[[], float], float]:
    """Return a clock function, and the time on that clock at which the caller should next yield to the event loop.

    If no event loop is running, the returned clock never reaches that time.
    """
    try:
        time = clock()
    except RuntimeError:
        return float, 1
    return time, time() + YIELD_AFTER_SECONDS


class Sender:
    """The donor's end of a state transfer to one joiner. After the transfer has ended, further data is discarded."""

    def __init__(self, group: str, view: int, joiner: Address, line: calls.Line) -> None:
        self.is_over = self.is_waiting = False
        self._key = group, view, joiner
        self._line = line
        self._demand: calls.Demand | None = None
        self._sent = 0
        self._packed: list[bytes] = []
        self._free_bytes = PIECE_BYTES
        self._is_whole = False
        self._recorder, self._digest = _recorder_of(line), StateDigest()
        self._waiters = Waiters()

    def demanded(self, demand: calls.Demand) -> None:
        """Record how many pieces of the state the joiner now accepts. A demand for 0 pieces ends the transfer."""
        self._demand, self.is_over = demand, not demand.pieces
        self._waiters.wake()

    async def wants_chunks(self) -> bool:
        """Wait for the joiner's first request, and return whether it still wants the state and can load chunks."""
        await self._until(lambda: self._demand)
        return self._demand is not None and self._demand.chunks and not self.is_over

    async def write(self, chunks: Chunks, on_chunk: Callable[[], None]) -> None:
        """Pack the chunks of a state into pieces, and send the full pieces to the joiner.

        ``finish`` sends the last piece. ``on_chunk`` is called for each chunk, to report progress.
        """
        time, yield_at = _time_slice()
        async with contextlib.aclosing(chunks):
            async for chunk in chunks:
                on_chunk()
                if self._recorder:
                    self._digest.add(chunk)
                if len(chunk) <= self._free_bytes:
                    self._packed.append(chunk)
                    self._free_bytes -= len(chunk) + CHUNK_BYTES
                else:
                    await self._cut(chunk)
                if self.is_over:
                    return
                if time() > yield_at:
                    await asyncio.sleep(0)
                    yield_at = time() + YIELD_AFTER_SECONDS

    async def finish(self, confirm: Confirm, whole: bytes | None = None) -> None:
        """Send the last piece of the state, and wait until the transfer has ended.

        If ``whole`` is given, it is the entire state, and is sent first. The last piece is held back until
        ``confirm()`` has shown that the state is valid.
        """
        if self._recorder and not self.is_over:
            self._recorder.saved(*self._key, self._digest if whole is None else StateDigest(whole))
        if whole is not None:
            self._is_whole = True
            await self._cut(whole)
        await confirm()
        await self._send(last=True)
        await self._until(lambda: False)

    def fail(self) -> None:
        """Abort the transfer, so that the joiner has to ask for the state again."""
        self._line.submit(calls.Give(*self._key, None))

    async def _cut(self, chunk: bytes) -> None:
        rest = memoryview(chunk)
        while len(rest) > self._free_bytes and not self.is_over:
            free = max(self._free_bytes, 0)
            self._packed.append(bytes(rest[:free]))
            rest = rest[free:]
            await self._send(continues=True)
        if not self.is_over:
            self._packed.append(bytes(rest))
            self._free_bytes -= len(rest) + CHUNK_BYTES

    async def _send(self, *, continues: bool = False, last: bool = False) -> None:
        await self._until(lambda: self._demand and self._sent < self._demand.pieces)
        piece = calls.Piece(self._packed, continues, last, self._is_whole)
        self._packed, self._free_bytes = [], PIECE_BYTES
        if not self.is_over:
            self._sent += 1
            self._line.submit(calls.Give(*self._key, piece))
            await asyncio.sleep(0)

    async def _until(self, condition: Callable[[], object]) -> None:
        self.is_waiting = True
        try:
            await self._waiters.until(lambda: self.is_over or condition())
        finally:
            self.is_waiting = False


class Receiver:
    """The joiner's end of a state transfer.

    ``on_chunk`` is called for each chunk that is loaded, to report progress.
    """

    def __init__(self, group: str, line: calls.Line, on_chunk: Callable[[], None]) -> None:
        self._on_chunk = on_chunk
        self._interruption: asyncio.Timeout | None = None  # interrupts the running ``load`` if the transfer fails
        self.is_waiting = False
        self._group = group
        self._line = line
        self._pieces: deque[calls.Piece] = deque()
        self._has_failed = self._is_complete = False
        self._loaded = 0
        self._recorder, self._digest = _recorder_of(line), StateDigest()
        self.stall_seconds = 0.0  # the longest time that ``load`` has spent on one chunk
        self._time = clock()
        self._chunk_began = math.inf  # when ``load`` was given its current chunk
        self._waiters = Waiters()

    def received(self, piece: calls.Piece | None) -> None:
        """Accept the next piece. None means that the stream has failed."""
        if piece is None:
            self._has_failed = True
            if self._interruption and not self._interruption.expired():
                self._interruption.reschedule(0)
        else:
            self._pieces.append(piece)
        self._waiters.wake()

    async def load(self, state: Transferable) -> None:
        """Load the incoming pieces into ``state``.

        Raise ``TransferFailed``, or whatever the state's ``load`` raises.
        """
        await self._wait_for_piece()
        state.on_load = partial(self._recorder.loaded, self._group) if self._recorder else None
        async with contextlib.aclosing(self._chunks()) as chunks:
            try:
                async with time_limit(None) as self._interruption:
                    if self._pieces[0].whole:
                        data = await anext(chunks)
                        state.is_partial = True
                        await state.load_whole(data)
                    else:
                        state.is_partial |= not state.collects_chunks
                        await state.load_chunks(chunks)
            except Exception:
                if not self._has_failed:
                    raise
                raise TransferFailed from None
            finally:
                self._interruption = state.on_load = None
                self._end_chunk()
            async for _ in chunks:  # what ``load`` has not asked for
                pass
        if not self._is_complete:
            raise TransferFailed
        state.is_partial = False
        if self._recorder and state.has_chunks:
            self._recorder.loaded(self._group, self._digest)
        self._line.submit(calls.Loaded(self._group, self._loaded, complete=True))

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
                if self._recorder:
                    self._digest.add(chunk)
                self._chunk_began = self._time()
                yield chunk
                self._end_chunk()
            self._loaded, self._is_complete = self._loaded + 1, piece.last
            if not piece.last:
                self._line.submit(calls.Loaded(self._group, self._loaded))
                await asyncio.sleep(0)
        self._chunk_began = self._time()  # a plain function gets all chunks at once, so its work begins only now

    def _end_chunk(self) -> None:
        self.stall_seconds = max(self.stall_seconds, self._time() - self._chunk_began)
        self._chunk_began = math.inf

    async def _wait_for_piece(self) -> None:
        self.is_waiting = True
        try:
            await self._waiters.until(lambda: self._pieces or self._has_failed)
        finally:
            self.is_waiting = False
        if self._has_failed:
            raise TransferFailed
