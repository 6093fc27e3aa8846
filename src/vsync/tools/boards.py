"""Bulletin boards: values by topic, which each member posts and reads in its own copy.

A board is replicated data.
Paper: Birman and Joseph 1987, section 3.11.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Iterable
from typing import Any, Generic

from vsync.node import Refused
from vsync.node.bodies import UNREADABLE, decoder_of, encoded
from vsync.tools.client import ANY, T
from vsync.tools.envelopes import raw
from vsync.tools.replicated import Replicated
from vsync.tools.request import Request
from vsync.tools.service import Service


class Table:
    """Encoded values by key. An update sets several at once; None takes one away."""

    def __init__(self) -> None:
        self.values: dict[str, bytes] = {}

    def update(self, change: dict[str, bytes | None]) -> None:
        for key, value in change.items():
            if value is None:
                self.values.pop(key, None)
            else:
                self.values[key] = value

    def checkpoint(self) -> Iterable[bytes]:
        return map(encoded, self.values.items())

    async def restore(self, chunks: AsyncIterator[bytes]) -> None:
        decode = decoder_of(tuple[str, bytes])
        async for chunk in chunks:
            key, value = decode(chunk)
            self.values[key] = value


def replicated_table(service: Service, name: str, decode: Callable[[bytes], Any]) -> Replicated[Table]:
    """A table of a service. Each member refuses an update with a value that its readers could not decode."""

    @service.filter
    def check(request: Request[Any]) -> None:
        for key, data in request.body.items() if request.entry == f"update {name}" else ():
            if data is not None:
                _check(key, data, decode)

    return Replicated(service, name, Table)


def stored(key: str, value: object, decode: Callable[[bytes], Any]) -> bytes | None:
    """What a table has for a value.  Errors: ``Refused`` if its readers could not decode it."""
    if not isinstance(key, str):
        raise Refused(f"expected a text as the key; {key!r} came")
    if value is None:
        return None
    _check(key, data := bytes(raw(value)), decode)
    return data


def _check(key: str, data: bytes, decode: Callable[[bytes], Any]) -> None:
    try:
        decode(data)
    except UNREADABLE as error:
        raise Refused(f"expected a value of another type for {key!r}: {error}") from None


class Board(Generic[T]):
    """The board with this name, whose values have this type. Reading takes no multicast."""

    def __init__(self, service: Service, name: str, values: type[T] = ANY) -> None:
        self._decode: Callable[[bytes], T] = decoder_of(values)
        self._item = replicated_table(service, name, self._decode)

    async def post(self, topic: str, value: T | None) -> None:
        """Replace what stands under a topic, and go on. None takes it down. If this process fails, it may be lost."""
        await self._item.send({topic: stored(topic, value, self._decode)})

    async def read(self, prefix: str = "") -> dict[str, T]:
        """The topics that begin so, in this member's copy: sequentially consistent, and only under a lease."""
        await self._item.service.caught_up()
        read = {topic: self._decode(data) for topic, data in self._item.data.values.items() if topic.startswith(prefix)}
        await self._item.service.doubts.settled()
        return read

    async def wait_for(self, topic: str) -> T:
        """The value under a topic, as soon as one stands there."""
        await self._item.service.caught_up()
        await self._item.service.until(lambda: topic in self._item.data.values)
        value = self._decode(self._item.data.values[topic])
        await self._item.service.caught_up()
        return value
