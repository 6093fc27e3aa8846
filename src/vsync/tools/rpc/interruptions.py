"""Distinguishes vsync's interruption of a block from other cancellations of the same task, before Python 3.13.

``background`` interrupts an ``async with`` block by cancelling its task. It uses ``Task.cancelling`` to see whether
somebody else has cancelled the task too. But before 3.13, a ``TaskGroup`` whose child fails can leave that count raised
forever.

So an interruption carries the earlier count as its cancel message. If the task is handling no other cancellation when
the interruption arrives, all earlier cancellations are finished, and can be ignored.
"""

from __future__ import annotations

import asyncio
import sys
from typing import Any, NamedTuple

from vsync.node.host.waiters import first_cancellation


class _Interruption(NamedTuple):
    earlier_cancellations: int


def interrupt(task: asyncio.Task[Any]) -> None:
    """Cancel a task in order to interrupt its ``async with`` block.

    Before Python 3.13, the cancel message records how often the task was cancelled before. ``finished_cancellations``
    reads this number.
    """
    task.cancel(_message_for(task) if sys.version_info < (3, 13) else None)


def finished_cancellations(error: BaseException) -> int:
    """Return how many earlier cancellations a task had already finished handling when it got ``error``.

    ``Task.cancelling`` may still count them, so the caller has to ignore that many. The number is known only if the
    error stems from ``interrupt``. Otherwise the result is 0.
    """
    first = first_cancellation(error)
    message = first.args[0] if first.args else None
    return message.earlier_cancellations if isinstance(message, _Interruption) else 0


def _message_for(task: asyncio.Task[Any]) -> object:
    """Return the cancel message with which to interrupt ``task``.

    Normally the message records the task's current number of cancellations. But another cancellation may be pending, in
    the task or in a task that it awaits. We then return the pending message, so that it is not overwritten.
    """
    futures: list[Any] = [task]
    seen: set[object] = set()  # tasks may wait for each other
    for future in futures:
        if future in seen or future.done():
            continue
        seen.add(future)
        if getattr(future, "_must_cancel", False):
            return future._cancel_message
        waiter = getattr(future, "_fut_waiter", None)
        futures.extend([waiter] if waiter else getattr(future, "_children", ()))
    if any(getattr(future, "_cancel_requested", False) for future in futures):
        return None  # a cancelled ``gather`` is waiting for its children
    return _Interruption(task.cancelling())
