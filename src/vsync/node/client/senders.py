"""Queues the tasks of a process that wait under backpressure. There is one queue for each list of destinations.

It is not known in advance how many of the waiting tasks will be able to send. So only the first task is woken, and each
task that proceeds wakes two more. A task that finds no capacity keeps its position in the queue. The work is thus
proportional to the number of multicasts.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from itertools import count

from sortedcontainers import SortedDict

from vsync.types import Address

To = tuple[Address | None, ...]


class Senders:
    """The queues of the tasks that wait to multicast because of backpressure.

    A task proceeds when ``may_send`` returns true for its destinations. It also proceeds if it is among the tasks that
    ``deadlocked`` returns, which would otherwise wait for ever. Call ``wake`` whenever either result may have changed.
    """

    def __init__(self, may_send: Callable[[To], bool], deadlocked: Callable[[], Collection[object]]) -> None:
        self.tasks: dict[object, asyncio.Future[None]] = {}
        self._may_send, self._deadlocked = may_send, deadlocked
        self._asleep: dict[To, SortedDict] = {}  # the futures of the waiting tasks, in order of arrival
        self._tickets = count()
        self._will_wake = False
        self._loop = asyncio.get_running_loop()

    async def wait(self, to: To) -> None:
        """Wait until backpressure allows the current task to multicast to the destinations ``to``.

        The call always yields to the event loop at least once.

        Suppose that the backpressure is caused by unread events that this very task has to read. Waiting would be a
        deadlock, so the call returns despite the backpressure.
        """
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
        """Wake the first task of each queue whose destinations have capacity, and all tasks that are deadlocked."""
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
