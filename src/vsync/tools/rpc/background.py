"""Background tasks that belong to a block: they are cancelled when it ends, and their first error ends it."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Final

from vsync.node.client.user_code import stray_cancellation_as_error

RETRY_SECONDS: Final = 0.2
"""The pause before a tool looks again for a group that does not exist."""

Work = Callable[[], Awaitable[object]]


@contextlib.asynccontextmanager
async def in_background(*works: Work) -> AsyncIterator[None]:
    """Like a ``TaskGroup`` whose tasks are cancelled at its end; but the first error is raised bare, not in a group."""
    owner, errors, is_inside = asyncio.current_task(), list[Exception](), True
    assert owner is not None

    async def run(work: Work) -> None:
        try:
            with stray_cancellation_as_error():
                await work()
        except Exception as error:
            if is_inside and not errors:
                errors.append(error)
                owner.cancel()

    tasks, cancelled_before = [asyncio.create_task(run(work)) for work in works], owner.cancelling()
    try:
        yield
    except asyncio.CancelledError:
        if not errors or owner.cancelling() > cancelled_before + 1:
            raise
    finally:
        is_inside = False
        if errors:
            owner.uncancel()
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
    if errors:
        raise errors[0]
