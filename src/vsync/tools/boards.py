"""Bulletin boards: values by topic, which each member posts, and reads in its own replica.

Paper: Birman and Joseph 1987, section 3.11.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Iterable
from typing import TYPE_CHECKING, Any, Generic

from vsync.node import Refused
from vsync.node.bodies import UNREADABLE, decoder_of, encoded
from vsync.node.events import T
from vsync.tools.client import ANY
from vsync.tools.envelopes import raw
from vsync.tools.replica import Snapshot
from vsync.tools.replicated import Replicated
from vsync.tools.service import Service

if TYPE_CHECKING:
    from typing_extensions import TypeForm


class Table:
    """The replicated data of boards and stores: encoded values by key. An update sets several; None deletes one."""

    def __init__(self) -> None:
        self.values: dict[str, bytes] = {}

    def update(self, change: dict[str, bytes | None]) -> None:
        for key, value in change.items():
            if value is None:
                self.values.pop(key, None)
            else:
                self.values[key] = value

    def checkpoint(self) -> Iterable[bytes]:
        return Snapshot(map(encoded, self.values.copy().items()))

    async def restore(self, chunks: AsyncIterator[bytes]) -> None:
        decode = decoder_of(tuple[str, bytes])
        async for chunk in chunks:
            key, value = decode(chunk)
            self.values[key] = value


def replicated_table(service: Service, name: str, decode: Callable[[bytes], Any]) -> Replicated[Table]:
    """A table of a service. Each member refuses an update with a value that its readers could not decode."""

    def check(change: dict[str, bytes | None], sender: object) -> None:
        for key, data in change.items():
            if data is not None:
                check_value(key, data, decode)

    table = Replicated(service, name, Table)
    table._replica.checks.append(check)
    return table


def stored(key: str, value: object, decode: Callable[[bytes], Any]) -> bytes | None:
    """Return the encoding of a value in a table. Raises ``Refused`` if its readers could not decode it."""
    if not isinstance(key, str):
        raise Refused(f"the key {key!r} is not a str")
    if value is None:
        return None
    check_value(key, data := bytes(raw(value)), decode)
    return data


def check_value(key: str, data: bytes, decode: Callable[[bytes], Any]) -> None:
    """Raise ``Refused`` if the readers of a table could not decode this value."""
    try:
        decode(data)
    except UNREADABLE as error:
        raise Refused(f"the value for {key!r} has another type: {error}") from None


class Board(Generic[T]):
    """A replicated map from topics to values of type ``T``, for the members of a service.

    Posts are totally ordered. Reads are local and sequentially consistent.

    Args:
        service: The service, which must not have joined yet.
        name: The name of the board, unique within the service.
        values: The type of the values. Every member checks it.

    Raises:
        Refused: The name is taken, or the service has joined.
    """

    def __init__(self, service: Service, name: str, values: TypeForm[T] = ANY) -> None:
        self._decode: Callable[[bytes], T] = decoder_of(values)
        self._item = replicated_table(service, name, self._decode)

    async def post(self, topic: str, value: T | None) -> None:
        """Set the value of a topic, without waiting for other members or a log. If this process fails, it may be lost.

        Args:
            topic: The topic.
            value: The new value; None deletes the topic.

        Raises:
            Refused: The value has another type.
            Excluded: This member has failed.
        """
        await self._item.send({topic: stored(topic, value, self._decode)})

    async def read(self, prefix: str = "") -> dict[str, T]:
        """Read this member's replica, under a lease. It has this member's own posts, and sends no multicast.

        Args:
            prefix: Read only the topics that start with this.

        Returns:
            The values by topic.

        Raises:
            Refused: The service is not a member.
            Excluded: This member has failed.
        """
        await self._item.service.caught_up()
        read = {topic: self._decode(data) for topic, data in self._item.data.values.items() if topic.startswith(prefix)}
        await self._item.service._member.doubts.settled()
        return read

    async def wait_for(self, topic: str) -> T:
        """Wait until a topic has a value.

        Args:
            topic: The topic.

        Returns:
            Its value.

        Raises:
            Refused: The service is not a member.
            Excluded: This member has failed.
        """
        await self._item.service.caught_up()
        await self._item.service.until(lambda: topic in self._item.data.values)
        value = self._decode(self._item.data.values[topic])
        await self._item.service.caught_up()
        return value
