"""The errors of the application's callbacks.

A callback that awaits a cancelled task, or takes its result, raises ``CancelledError`` although nobody has cancelled
the task that runs the callback. That is a failure like any other, and must not end that task silently.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Iterator
from typing import Final

FAILURES: Final = (Exception, asyncio.CancelledError)
"""What to catch around a plain function, during which no task can be cancelled."""


@contextlib.contextmanager
def stray_cancellation_as_error() -> Iterator[None]:
    """Raise ``RuntimeError`` in place of a ``CancelledError``, unless this task is cancelled during the block."""
    task = asyncio.current_task()
    assert task is not None
    before = task.cancelling()
    try:
        yield
    except asyncio.CancelledError as error:
        if task.cancelling() > before:
            raise
        raise RuntimeError(
            "a callback raised CancelledError, but its task was not cancelled: catch it there"
        ) from error
