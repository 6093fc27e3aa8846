"""The data of the model's programs: the bodies of their messages, and their replicated states."""

from __future__ import annotations

import asyncio
from collections import Counter
from random import Random

import msgspec

NOISE = Random(0).randbytes(5_000_000)  # unlike zeros, this shows pieces that are out of order


class Body(msgspec.Struct, array_like=True):
    """The type of all messages. Its error has the number, so that an `Unreadable` can be traced to its multicast."""

    number: int
    is_readable: bool
    padding: bytes

    def __post_init__(self):
        if not self.is_readable:
            raise (ValueError, AssertionError, KeyError)[self.number % 3](self.number)  # msgspec knows only the first


def body_of(number, is_readable, size):
    """Return a body whose encoding has this size, or the least possible."""
    overhead = len(msgspec.msgpack.encode((number, is_readable, NOISE[:size]))) - size
    return number, is_readable, NOISE[: max(0, size - overhead)]


class StateError(Exception):
    """An error of the application's own `save` or `load`."""


class Replica:
    """A state that counts the messages of its group. It calls ``disturb`` in the middle of `save` and `load`."""

    is_partial = False  # whether a load was interrupted
    chunk_seconds = 0.01

    def __init__(self, origin, size, disturb):
        self.origin, self.size, self.disturb, self.counts = origin, size, disturb, Counter()

    def save(self):
        self.disturb("save")
        return self._encoded(NOISE[: self.size])

    def load(self, data):
        self.disturb("load")
        self.origin, counts, padding = msgspec.msgpack.decode(data)
        self.counts = Counter(counts)
        assert NOISE.startswith(padding), "load() gets other bytes than save() has returned"

    def _encoded(self, padding):
        return msgspec.msgpack.encode((self.origin, dict(self.counts), padding))


class SlowReplica(Replica):
    """The same slowly, so that much can happen during a transfer."""

    async def save(self):
        self.disturb("save")
        await asyncio.sleep(0.02)
        return self._encoded(NOISE[: self.size])

    async def load(self, data):
        await asyncio.sleep(0.02)
        super().load(data)


class ChunkedReplica(Replica):
    def save(self):
        buffer = bytearray(NOISE[: self.size])
        yield from (buffer, b"")
        self.disturb("save")
        buffer[:] = self._encoded(b"")  # a chunk is valid only until the next is taken
        yield buffer

    def load(self, chunks):
        assert chunks[:-1] == [NOISE[: self.size], b""], (
            f"load() gets other chunks than save() has yielded, of {[*map(len, chunks)]} bytes"
        )
        super().load(chunks[-1])


class StreamedReplica(ChunkedReplica):
    async def save(self):
        for chunk in (NOISE[: self.size], b""):
            await asyncio.sleep(self.chunk_seconds)
            yield chunk
        self.disturb("save")
        await asyncio.sleep(self.chunk_seconds)
        yield self._encoded(b"")

    async def load(self, chunks):
        self.is_partial = True
        await asyncio.sleep(0.02)
        super().load([chunk async for chunk in chunks])
        self.is_partial = False


REPLICAS = {"plain": Replica, "slow": SlowReplica, "chunked": ChunkedReplica, "streamed": StreamedReplica}
