"""Runs an application on a node, as the main program.

Paper: Birman and Joseph 1987, section 2.2: who is excluded goes through recovery.
"""

from __future__ import annotations

import asyncio
import contextlib
import signal
from collections.abc import Awaitable, Callable
from typing import Any, TypeVar

from vsync.errors import InputError
from vsync.node.events import Excluded
from vsync.node.log import Log
from vsync.node.node import Node

T = TypeVar("T")
Main = Callable[[Node], Awaitable[T]]


def run(main: Main[T], **settings: Any) -> T | None:
    """Run ``main`` on a node with these settings, and return its result; again, whenever it ends with ``Excluded``.

    Ctrl-C and SIGTERM cancel it, so that it leaves its groups; the result is None then. Wrong settings end the program
    with a message.
    """

    async def until_told() -> T:
        task = asyncio.current_task()
        assert task is not None
        with contextlib.suppress(NotImplementedError, RuntimeError):  # on Windows, or in another thread
            asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, task.cancel)
        return await served(main, Node(**settings))

    try:
        return asyncio.run(until_told())
    except (KeyboardInterrupt, asyncio.CancelledError):
        return None
    except InputError as error:
        raise SystemExit(f"vsync: {error}") from None


async def served(main: Main[T], node: Node) -> T:
    """Open the node, and run ``main`` on it until that ends otherwise than by an exclusion."""
    async with node:
        while True:
            await node.begin_anew()
            try:
                result = await main(node)
                await node.stay_while_needed()
                return result
            except* Excluded as excluded:
                Log(node.address).warning("the application starts again", reason=excluded.exceptions[0])
            await asyncio.sleep(0)
