"""Tasks that wait for a condition. A task is woken only when its own condition holds."""

from __future__ import annotations

import asyncio
from collections.abc import Callable


class Waiters:
    """Call ``wake`` whenever a condition may have become true."""

    def __init__(self) -> None:
        self._waiting: dict[asyncio.Future[None], Callable[[], object]] = {}

    async def until(self, condition: Callable[[], object]) -> None:
        """Return as soon as the condition holds."""
        while not condition():
            woken = asyncio.get_running_loop().create_future()
            self._waiting[woken] = condition
            try:
                await woken
            finally:
                del self._waiting[woken]

    def wake(self) -> None:
        """Evaluate the conditions again."""
        for woken, condition in self._waiting.items():
            if not woken.done() and condition():
                woken.set_result(None)
