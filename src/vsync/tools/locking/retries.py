"""Passes the priority of a transaction that was aborted by a deadlock on to its next attempt.

The application retries a transaction by itself, so we have to recognise the retry. Normally it is the next transaction
of the same task. But each attempt may have a task of its own, as under ``asyncio.wait_for``. So if the task ends, the
next task that runs the same function counts as the retry. If that task is in fact a first attempt, no harm is done: it
only gets a priority and some write locks that it did not need.

Spec: Transactions (KeepsOldest).
"""

from __future__ import annotations

import asyncio
import heapq
from typing import Any, Final, NamedTuple

Task = asyncio.Task[Any]

LEFT_MAX: Final = 1000
"""The most ``Retry`` records of ended tasks that are saved for one coroutine function.

A limit is needed because an application may never retry its aborted transactions.
"""


class Retry(NamedTuple):
    """What the next attempt of a transaction inherits from the earlier attempts, which deadlocks have aborted.

    ``age`` is the position of the first refused request among all lock requests, or 0 for a first attempt. In a later
    deadlock, the retry with the smaller age wins.

    ``upgrades`` has the (store, key) pairs that earlier attempts have read and then tried to write. The retry locks
    those keys for writing at once.
    """

    age: int = 0
    upgrades: frozenset[tuple[str, str]] = frozenset()


class Retries:
    """Remembers the transactions of one store that deadlocks have aborted, until their next attempts begin."""

    def __init__(self) -> None:
        self._of_task: dict[Task, Retry] = {}
        self._of_function: dict[object, list[Retry]] = {}  # for tasks that have ended: a heap for each function

    def leave(self, task: Task, retry: Retry) -> None:
        """Save ``retry``, the priority of a deadlock's victim, for the next transaction of
        ``task``.
        """
        self._of_task[task] = retry
        task.add_done_callback(self._pass_on)

    def take(self, task: Task) -> Retry:
        """Remove and return the priority that a new transaction of ``task`` inherits from a deadlocked attempt.

        If there was no such attempt, the result is a ``Retry`` with the default values.
        """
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
