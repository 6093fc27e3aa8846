"""Tasks that take a step one after another, in the order of their numbers."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from typing import Final

from sortedcontainers import SortedSet

WOKEN_MAX: Final = 64
"""So many tasks are woken together, so that what they send is batched. If one has to wait, the rest sleep again."""


class Turns:
    """The numbers whose step is due. It is the turn of the smallest."""

    def __init__(self) -> None:
        self._due = SortedSet()
        self._waiting: dict[int, asyncio.Future[None]] = {}

    def __contains__(self, number: int) -> bool:
        return number in self._due

    def add(self, numbers: Iterable[int]) -> None:
        """Make the steps with these numbers due."""
        for number in numbers:
            self._due.add(number)

    async def wait(self, number: int) -> None:
        """Wait until no smaller number is due."""
        while self._due and self._due[0] < number:
            self._waiting[number] = woken = asyncio.get_running_loop().create_future()
            try:
                await woken
            finally:
                self._waiting.pop(number, None)

    def finish(self, number: int) -> None:
        """Note that a step has been taken, or given up."""
        self._due.discard(number)
        for each in self._due.islice(stop=WOKEN_MAX) if self._waiting else ():
            if not (woken := self._waiting.pop(each, None)):
                break
            if not woken.done():
                woken.set_result(None)
