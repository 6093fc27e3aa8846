"""Starts all tasks of vsync, and ensures that no task runs before the code that started it has yielded.

That code can therefore store the task somewhere first, or finish a change that the task will look at. With a task
factory such as ``asyncio.eager_task_factory``, ``create_task`` would run the task's first step at once. The factory
cannot be bypassed, since programs use factories to trace their tasks, and journals and simulations have to learn of
each task from the loop.
"""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine, Generator
from typing import Any, TypeVar

T = TypeVar("T")


def start_task(work: Coroutine[Any, Any, T], **options: Any) -> asyncio.Task[T]:
    """Create a task that begins in a later iteration of the event loop, even if the loop has an eager task factory.

    The task is scheduled exactly as ``asyncio.create_task`` would schedule it with the default factory.
    """
    if asyncio.get_running_loop().get_task_factory() is None:
        return asyncio.create_task(work, **options)
    held = _Held(work)
    task = asyncio.create_task(held, **options)
    held.is_held = False
    return task


class _Held(Coroutine[Any, Any, T], Generator[Any, Any, T]):
    """Wraps a coroutine so that an eager task factory cannot start it early.

    While ``is_held`` is true, a step only yields to the event loop, as ``sleep(0)`` does. An ``async def`` wrapper
    would not do: it would leave the coroutine unawaited if the task were cancelled before its first step.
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
