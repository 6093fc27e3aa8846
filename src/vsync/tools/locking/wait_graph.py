"""Who waits for whom: among the holders of locks, and among the tasks of one event loop.

Deadlocks are detected in ``claims`` for semaphores, and in ``deadlocks`` for transactions.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Hashable, Iterable, Iterator
from functools import partial
from typing import Any, TypeVar

H = TypeVar("H", bound=Hashable)


def behind(waits_for: Callable[[H], Iterable[H]], one: H) -> set[H]:
    """All for whom one waits, directly or through others.  Spec: Semaphores!Behind."""
    found, new = set[H](), {one}
    while new := {other for each in new for other in waits_for(each)} - found:
        found |= new
    return found


def tasks_awaiting(task: asyncio.Future[Any], *, or_another: bool = False) -> list[asyncio.Task[Any]]:
    """The tasks that cannot continue before this one ends (``or_another`` one does), the nearest first.

    They await it directly, or through ``gather``, ``wait_for``, ``wait``, ``shield`` or the end of a ``TaskGroup``.
    Before Python 3.14, asyncio has no public way to tell. So this follows the callbacks of futures, and finds nobody
    where it does not know them.
    """
    futures, seen = [task], {task}
    for future in futures:
        for each in _completed_by(future, or_another):
            if each not in seen:
                seen.add(each)
                futures.append(each)
    return [each for each in futures[1:] if isinstance(each, asyncio.Task)]


def _completed_by(future: asyncio.Future[Any], or_another: bool) -> Iterator[asyncio.Future[Any]]:
    for callback, _ in getattr(future, "_callbacks", None) or ():
        owner, targets = getattr(callback, "__self__", None), list[object]()
        function = callback.func if isinstance(callback, partial) else callback
        if isinstance(owner, asyncio.Task):
            targets = [owner]
        elif isinstance(owner, asyncio.TaskGroup):
            targets = [getattr(owner, "_on_completed_fut", None)]
        elif getattr(function, "__module__", "") == "asyncio.tasks":
            targets = [*getattr(callback, "args", ())]
            for cell in getattr(function, "__closure__", None) or ():
                with contextlib.suppress(ValueError):  # an empty cell
                    targets.append(cell.cell_contents)
        if or_another or not any(each is asyncio.FIRST_COMPLETED for each in targets):
            yield from (each for each in targets if isinstance(each, asyncio.Future) and not each.done())
