"""Tasks that take a step one after another, in the order of their numbers."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from typing import Final

from sortedcontainers import SortedSet

WOKEN_MAX: Final = 64
"""How many tasks are woken together, so that their messages can be batched.

If one of these tasks has to wait, the tasks after it go back to sleep.
"""


class Turns:
    """Lets tasks take one step each, such as sending a request, in the order of their numbers.

    ``add`` registers the numbers. Each task calls ``wait`` before its step, and ``finish`` after it.
    """

    def __init__(self) -> None:
        self._due = SortedSet()
        self._waiting: dict[int, asyncio.Future[None]] = {}

    def __contains__(self, number: int) -> bool:
        return number in self._due

    def add(self, numbers: Iterable[int]) -> None:
        """Register steps with these numbers as pending, so that steps with greater numbers wait for them."""
        for number in numbers:
            self._due.add(number)

    async def wait(self, number: int) -> None:
        """Wait until all pending steps with smaller numbers than ``number`` have finished."""
        while self._due and self._due[0] < number:
            self._waiting[number] = woken = asyncio.get_running_loop().create_future()
            try:
                await woken
            finally:
                self._waiting.pop(number, None)

    def finish(self, number: int) -> None:
        """Record that a step has been taken or abandoned, and wake the tasks that are next in line."""
        self._due.discard(number)
        for each in self._due.islice(stop=WOKEN_MAX) if self._waiting else ():
            if not (woken := self._waiting.pop(each, None)):
                break
            if not woken.done():
                woken.set_result(None)
