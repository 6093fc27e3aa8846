"""An event loop in virtual time: when nothing is left to do, its clock jumps to the next timer.

Libraries for this keep real sockets, or have sockets without delays and cuts. Here nodes get a network of the
simulator's own (``virtual_network``), so the loop needs no I/O at all, and a run depends on nothing but its seed.

Spec: none.
Paper: none.
"""

from __future__ import annotations

import asyncio
from typing import Any, Final

from vsync.errors import InputError

TURN_SECONDS: Final = 1e-5
"""How long a turn of the loop takes: so time passes even if a task never waits for it."""


class VirtualLoop(asyncio.BaseEventLoop):
    """A loop for tasks, timers and futures; it has no sockets, threads or subprocesses."""

    def __init__(self) -> None:
        super().__init__()
        self._now = 0.0
        self._selector = self  # the base class waits by calling its ``select``

    def time(self) -> float:
        return self._now

    def select(self, timeout: float | None) -> list[Any]:
        """Let the time pass for which the loop would wait."""
        if timeout is None:
            raise RuntimeError("all tasks wait for each other, and no timer is set")
        self._now += max(timeout, TURN_SECONDS)
        return []

    def run_in_executor(self, *arguments: Any) -> Any:  # type: ignore[override]
        raise InputError("expected no threads in a simulation, for a run could not be repeated: call it directly")

    def _process_events(self, events: list[Any]) -> None:
        pass

    def _write_to_self(self) -> None:
        pass
