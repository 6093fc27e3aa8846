"""The one place where vsync starts its tasks. Each begins only after the code that has started it.

So that code may first note the task somewhere, or finish a change that the task will look at. With a task factory such
as ``asyncio.eager_task_factory``, ``create_task`` would take the first step at once. The factory cannot be bypassed,
since programs trace their tasks with one, and journals and simulations have to learn of each task from the loop.
"""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine, Generator
from typing import Any, TypeVar

T = TypeVar("T")


def start_task(work: Coroutine[Any, Any, T], **options: Any) -> asyncio.Task[T]:
    """Do what ``asyncio.create_task`` does with the default factory, in the same steps, whichever factory is set."""
    if asyncio.get_running_loop().get_task_factory() is None:
        return asyncio.create_task(work, **options)
    held = _Held(work)
    task = asyncio.create_task(held, **options)
    held.is_held = False
    return task


class _Held(Coroutine[Any, Any, T], Generator[Any, Any, T]):
    """Stands for a coroutine. While it ``is_held``, a step only yields to the event loop, as ``sleep(0)`` does.

    An ``async def`` around the coroutine would leave that unawaited if the task is cancelled before its first step.
    """

    def __init__(self, work: Coroutine[Any, Any, T]) -> None:
        self.is_held = True
        self._work = work

    def send(self, value: Any, /) -> Any:
        return None if self.is_held else self._work.send(value)

    def throw(self, *error: Any) -> Any:
        return self._work.throw(*error)

    def close(self) -> None:
        self._work.close()

    def __await__(self) -> Generator[Any, Any, T]:
        return self

    def __getattr__(self, name: str) -> Any:
        """Show the coroutine's name and frames to whoever inspects the task."""
        return getattr(self._work, name)
