"""Tasks that wait for a condition. A task is woken only when its own condition holds."""

from __future__ import annotations

import asyncio
from collections.abc import Callable


class Waiters:
    """Call ``wake`` whenever a condition may have become true."""

    def __init__(self) -> None:
        self._waiting: dict[asyncio.Future[Exception | None], Callable[[], object]] = {}

    async def until(self, condition: Callable[[], object]) -> None:
        """Return as soon as the condition holds."""
        while not condition():
            woken = asyncio.get_running_loop().create_future()
            self._waiting[woken] = condition
            try:
                if error := await woken:
                    raise error
            finally:
                del self._waiting[woken]

    def wake(self) -> None:
        """Evaluate the conditions again. The error of one is raised in the task that waits for it."""
        for woken, condition in self._waiting.items():
            try:
                if not woken.done() and condition():
                    woken.set_result(None)
            except Exception as error:
                woken.set_result(error)  # `set_exception` refuses a StopIteration
