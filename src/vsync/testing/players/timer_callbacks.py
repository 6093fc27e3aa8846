"""Distinguishes the timers that asyncio's functions set, such as ``sleep`` and ``wait_for``, by their callbacks.

It learns each callback by calling the function.
"""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine
from contextvars import copy_context
from typing import Any, cast

from vsync.node.client.inputs import OWNER, Callback, Inputs


class Timer(asyncio.TimerHandle):
    """A timer of a replayed application. ``function`` is its callback, unless that is a method or another object."""

    function: Callback | None = None


class _Probe:
    """A minimal stand-in for ``Inputs``, which only records the callbacks of the timers that are set."""

    def __init__(self) -> None:
        self.loop = asyncio.get_running_loop()
        self.callbacks: list[Callback] = []

    def time(self) -> float:
        return 0

    def call_at(self, when: float, callback: Callback, arguments: tuple[Any, ...], context: Any) -> asyncio.TimerHandle:
        self.callbacks.append(callback)
        return asyncio.TimerHandle(when, callback, arguments, self.loop, context)  # it never fires


def timer_callback_of(waiting: Coroutine[Any, Any, Any]) -> Callback:
    """Run a coroutine until it waits, and return the callback of its timer. Call this in a task, with ``LoopHooks``."""
    probe, context = _Probe(), copy_context()
    context.run(OWNER.set, cast(Inputs, probe))
    context.run(waiting.send, None)
    context.run(waiting.close)
    if len(probe.callbacks) != 1:
        raise RuntimeError("this Python sets its timers in an unknown way: replay with the one that wrote the journal")
    return probe.callbacks[0]
