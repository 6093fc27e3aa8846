"""Telling the interruption of a block from a cancellation of its task, before Python 3.13.

``background`` interrupts a block by cancelling its task, and sees by ``Task.cancelling`` whether somebody else has done
so too. But before 3.13, a ``TaskGroup`` whose child fails can leave that count raised for ever. So an interruption
carries the count as its message. If it finds the task dealing with no other cancellation, all those are over.
"""

from __future__ import annotations

import asyncio
import sys
from typing import Any, NamedTuple

from vsync.node.host.waiters import first_cancellation


class _Interruption(NamedTuple):
    earlier_cancellations: int


def interrupt(task: asyncio.Task[Any]) -> None:
    """Cancel a task, in a way that ``cancellations_over`` recognizes."""
    task.cancel(_message_for(task) if sys.version_info < (3, 13) else None)


def cancellations_over(error: BaseException) -> int:
    """Return how many of its cancellations a task is known to have left behind when it got this error."""
    first = first_cancellation(error)
    message = first.args[0] if first.args else None
    return message.earlier_cancellations if isinstance(message, _Interruption) else 0


def _message_for(task: asyncio.Task[Any]) -> object:
    """A cancellation that has yet to be raised, in the task or in one that it awaits, has to keep its message."""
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
