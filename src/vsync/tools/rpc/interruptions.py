"""Telling the interruption of a block from a cancellation of its task, before Python 3.13.

``background`` interrupts a block by cancelling its task, and sees by ``Task.cancelling`` whether somebody else has done
so too. But before 3.13, a ``TaskGroup`` whose child fails can leave that count raised for ever. So an interruption
carries the count as its message. If it finds the task dealing with no other cancellation, all those are over.
"""

from __future__ import annotations

import asyncio
import sys
import traceback
from contextlib import AsyncExitStack
from typing import Any, NamedTuple


class _Interruption(NamedTuple):
    earlier_cancellations: int


def interrupt(task: asyncio.Task[Any]) -> None:
    """Cancel a task, in a way that ``cancellations_over`` recognizes."""
    task.cancel(_message_for(task) if sys.version_info < (3, 13) else None)


def cancellations_over(error: asyncio.CancelledError) -> int:
    """Return how many of its cancellations a task is known to have left behind when it got this error."""
    chain: list[BaseException] = [error]  # the errors that it was handling, as in a ``finally``
    while (context := _context_of(chain[-1])) is not None and context not in chain:
        chain.append(context)
    first = next(each for each in reversed(chain) if isinstance(each, asyncio.CancelledError))
    message = first.args[0] if first.args else None
    return message.earlier_cancellations if isinstance(message, _Interruption) else 0


def _context_of(error: BaseException) -> BaseException | None:
    """An exit stack catches the cancellation of a callback before that gets the error of the block as its context."""
    if error.__context__ is None:
        for frame, _ in traceback.walk_tb(error.__traceback__):
            if frame.f_code is AsyncExitStack.__aexit__.__code__:
                handled: BaseException | None = frame.f_locals.get("frame_exc")
                if handled is not None and handled is not error:
                    return handled
    return error.__context__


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
