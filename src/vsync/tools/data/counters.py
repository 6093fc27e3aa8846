"""A replicated counter."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from vsync.node import Refused
from vsync.symbol_table import INTEGER_MAX, INTEGER_MIN
from vsync.tools.data.replicated import Item, item_of_tool
from vsync.tools.rpc.client import Client


class CounterData:
    """The replicated state of a ``Counter``.

    The change ``(None, n)`` adds n. The change ``(expected, n)`` sets the counter to n if it has the expected value. An
    update returns the new value, or None if the comparison fails or the value would overflow.
    """

    def __init__(self) -> None:
        self.value = 0

    def update(self, change: tuple[int | None, int]) -> int | None:
        expected, amount = change
        value = self.value + amount if expected is None else amount
        if expected not in (None, self.value) or not INTEGER_MIN <= value <= INTEGER_MAX:
            return None
        self.value = value
        return value

    def read(self, query: None) -> int:
        return self.value

    def checkpoint(self) -> list[bytes]:
        return [b"%d" % self.value]

    def restore(self, chunks: Iterable[bytes]) -> None:
        self.value = int(b"".join(chunks))


class Counter:
    """A linearizable counter: a signed 64-bit integer that begins at 0. ``Recovery`` makes it durable.

    Each call takes effect at most once. After ``CallFailed``, ``Excluded`` or a cancellation, its outcome is unknown.
    In a ``Session``, each takes effect exactly once.

    Args:
        client: A ``Service`` that has not joined yet, to keep a replica; or a ``Client`` of such a service.
        name: The name of the counter, unique among those of the service.

    Raises:
        Refused: The name is taken, or the service has joined.
    """

    def __init__(self, client: Client, name: str) -> None:
        self.name, item = name, f"counter {name}"
        self._item: Item[Any] = item_of_tool(client, item, CounterData)

    async def add(self, amount: int = 1) -> int:
        """Add to the counter.

        Args:
            amount: The amount, which may be negative.

        Returns:
            The new value.

        Raises:
            Refused: The amount is not an integer, or the sum does not fit into 64 bits. Nothing has changed.
            CallFailed: The service has no members, or all of them failed.
            Excluded: This process has failed.
        """
        value: int | None = await self._item.update((None, _checked(amount)))
        if value is None:
            raise Refused(f"adding {amount} would overflow the counter {self.name!r}")
        return value

    async def compare_and_set(self, expected: int, new: int) -> bool:
        """Set the counter, if it has the expected value. This raises the same errors as ``add``.

        Args:
            expected: The value that it must have.
            new: The new value.

        Returns:
            Whether it was set.
        """
        return await self._item.update((_checked(expected), _checked(new))) is not None

    async def get(self, *, linearizable: bool = True) -> int:
        """Read the counter. This raises the same errors as ``add``.

        Args:
            linearizable: If False, the read is as consistent as a plain ``Item.read``, and local at a member.

        Returns:
            Its value.
        """
        return await self._item.read(returns=int, linearizable=linearizable)


def _checked(number: int) -> int:
    # A subclass of int is accepted, such as the id of a job.
    if isinstance(number, bool) or not isinstance(number, int) or not INTEGER_MIN <= number <= INTEGER_MAX:
        raise Refused(f"{number!r} is not a signed 64-bit integer, which is all that a counter takes")
    return int(number)
