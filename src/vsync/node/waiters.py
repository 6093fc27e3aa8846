"""Tasks that wait until something is so. Only those are woken for which it is."""

from __future__ import annotations

import asyncio
from collections.abc import Callable


class Waiters:
    """Call ``wake`` whenever what they wait for may have become so."""

    def __init__(self) -> None:
        self._waiting: dict[asyncio.Future[None], Callable[[], object]] = {}

    async def until(self, is_so: Callable[[], object]) -> None:
        """Return when it is so; at once, if it is."""
        while not is_so():
            woken = asyncio.get_running_loop().create_future()
            self._waiting[woken] = is_so
            try:
                await woken
            finally:
                del self._waiting[woken]

    def wake(self) -> None:
        """Look again."""
        for woken, is_so in self._waiting.items():
            if not woken.done() and is_so():
                woken.set_result(None)
