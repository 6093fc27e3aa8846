"""The tasks of a process that wait under backpressure, in one queue for each list of destinations.

How many of them fit is not known before they have sent. So only the first is woken, and each one that proceeds wakes
two more. One that finds no capacity keeps its place. The work is thus proportional to the number of multicasts.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from itertools import count

from sortedcontainers import SortedDict

from vsync.types import Address

To = tuple[Address | None, ...]


class Senders:
    """A task proceeds when it ``may_send``, or is among the ``deadlocked``. Call ``wake`` when these may change."""

    def __init__(self, may_send: Callable[[To], bool], deadlocked: Callable[[], Collection[object]]) -> None:
        self.tasks: dict[object, asyncio.Future[None]] = {}
        self._may_send, self._deadlocked = may_send, deadlocked
        self._asleep: dict[To, SortedDict] = {}  # their futures, by ticket
        self._tickets = count()
        self._will_wake = False
        self._loop = asyncio.get_running_loop()

    async def wait(self, to: To) -> None:
        """Yield to the event loop, and wait until the current task may proceed."""
        task, ticket = asyncio.current_task(), next(self._tickets)
        if not self._will_wake:
            self._will_wake = True
            self._loop.call_soon(self.wake)
        try:
            while True:
                if to not in self._asleep:
                    self._asleep[to] = SortedDict()
                self._asleep[to][ticket] = self.tasks[task] = woken = self._loop.create_future()
                await woken
                if self._may_send(to) or task in self._deadlocked():
                    return
        finally:
            del self.tasks[task]
            if to in self._asleep:
                self._asleep[to].pop(ticket, None)
                self._wake_first(to, 2)

    def wake(self) -> None:
        """Wake the first task of each queue that may send, and the deadlocked ones."""
        self._will_wake = False
        if self._asleep:
            for to in list(self._asleep):
                self._wake_first(to, 1)
            for task in self._deadlocked():
                if task in self.tasks:
                    _wake(self.tasks[task])

    def _wake_first(self, to: To, how_many: int) -> None:
        queue = self._asleep[to]
        for _ in range(min(how_many, len(queue)) if self._may_send(to) else 0):
            _wake(queue.popitem(0)[1])
        if not queue:
            del self._asleep[to]


def _wake(woken: asyncio.Future[None]) -> None:
    if not woken.done():
        woken.set_result(None)
