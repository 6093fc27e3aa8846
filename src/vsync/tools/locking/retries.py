"""What a transaction that has deadlocked passes on to the next attempt.

An attempt often has a task of its own, as under ``asyncio.wait_for``. So a task that ends leaves its retries to the one
that awaits it, and a new transaction takes the nearest retry of its own task or of those that await it.

Spec: Transactions (KeepsOldest).
"""

from __future__ import annotations

import asyncio
import heapq
from typing import Any, NamedTuple

from vsync.tools.locking.wait_graph import tasks_awaiting

Task = asyncio.Task[Any]


class Retry(NamedTuple):
    """The ``age`` of a transaction, and the stores and keys that its attempts have read and then tried to write."""

    age: int = 0
    upgrades: frozenset[tuple[str, str]] = frozenset()


class Retries:
    """The retries that are due in one store, for one session."""

    def __init__(self) -> None:
        self._due: dict[Task, list[Retry]] = {}  # heaps
        self._heirs: dict[Task, list[Task]] = {}  # a task that has ended no longer shows who awaited it

    def leave(self, task: Task, retry: Retry) -> None:
        """Keep a retry for the next transaction of this task."""
        self._keep([task, *tasks_awaiting(task, or_another=True)], retry)

    def take(self, task: Task) -> Retry:
        """Return the retry that a new transaction of this task is; an empty one if it is a first attempt."""
        if self._due:
            for each in [task] if task in self._due else tasks_awaiting(task, or_another=True):
                if due := self._due.get(each):
                    if len(due) == 1:
                        del self._due[each]
                    return heapq.heappop(due)
        return Retry()

    def _keep(self, tasks: list[Task], retry: Retry) -> None:
        if running := [each for each in tasks if not each.done()]:
            task, *heirs = running
            if task not in self._heirs:
                task.add_done_callback(self._pass_on)
            self._heirs[task] = heirs
            heapq.heappush(self._due.setdefault(task, []), retry)

    def _pass_on(self, task: Task) -> None:
        heirs = self._heirs.pop(task)
        for retry in self._due.pop(task, ()):
            self._keep(heirs, retry)
