"""What a transaction that has deadlocked passes on to the next attempt.

The next transaction of the same task is the retry. An attempt may also have a task of its own, as under
``asyncio.wait_for``. So a task that ends leaves its retry to the next task that runs the same function. If that is in
fact a first attempt, it only gets a priority and some write locks that it did not need.

Spec: Transactions (KeepsOldest).
"""

from __future__ import annotations

import asyncio
import heapq
from typing import Any, Final, NamedTuple

Task = asyncio.Task[Any]

LEFT_MAX: Final = 1000
"""How many retries of ended tasks are kept for one function. An application need not retry."""


class Retry(NamedTuple):
    """The ``age`` of a transaction, and the stores and keys that its attempts have read and then tried to write."""

    age: int = 0
    upgrades: frozenset[tuple[str, str]] = frozenset()


class Retries:
    """The retries that are due in one store, for one session."""

    def __init__(self) -> None:
        self._of_task: dict[Task, Retry] = {}
        self._of_function: dict[object, list[Retry]] = {}  # heaps

    def leave(self, task: Task, retry: Retry) -> None:
        """Keep a retry for the next transaction of this task."""
        self._of_task[task] = retry
        task.add_done_callback(self._pass_on)

    def take(self, task: Task) -> Retry:
        """Return the retry that a new transaction of this task is; an empty one if it is a first attempt."""
        if task in self._of_task:
            task.remove_done_callback(self._pass_on)
            return self._of_task.pop(task)
        left = self._of_function.get(_function_of(task))
        return heapq.heappop(left) if left else Retry()

    def _pass_on(self, task: Task) -> None:
        retry, left = self._of_task.pop(task, None), self._of_function.setdefault(_function_of(task), [])
        if retry and len(left) < LEFT_MAX:
            heapq.heappush(left, retry)


def _function_of(task: Task) -> object:
    return getattr(task.get_coro(), "cr_code", None)
