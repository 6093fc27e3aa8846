"""How a driver gives commands to its member processes: one line of JSON for each command, and one for its answer.

A command is a list: its name, then its arguments. The driver calls `ask`. A member calls `listen` as it starts, and
`obey` once it is ready.

Members may run under another release of vsync (see `other_release`), so this module imports only what all have.
"""

from __future__ import annotations

import asyncio
import functools
import json
import os
import threading
from collections.abc import Awaitable, Callable, Collection, Mapping
from typing import TYPE_CHECKING, Any, NoReturn

from vsync.errors import EngineError

if TYPE_CHECKING:
    from vsync.testing.local import LocalCluster

Handlers = Mapping[str, Callable[..., Awaitable[object]]]
"""The function that carries out each command, by the command's name. It returns the answer."""


# -- At the driver ----------------------------------------------------------------------------------


async def ask(
    cluster: LocalCluster, numbers: Collection[int], *command: object, timeout_seconds: float | None = None
) -> list[Any]:
    """Give these processes a command, and return their answers in the same order.

    Raises EngineError if a process fails, or if the answers take longer than ``timeout_seconds``.
    """
    line = json.dumps(command)
    for number in numbers:
        stdin = cluster.processes[number].stdin
        assert stdin is not None
        stdin.write(f"{line}\n".encode())
    try:
        async with asyncio.timeout(timeout_seconds):
            return await answers_of(cluster, numbers)
    except TimeoutError:
        raise EngineError(f"no answer to {line} within {timeout_seconds} s") from None


async def answers_of(cluster: LocalCluster, numbers: Collection[int]) -> list[Any]:
    """Return the next value that each of these processes prints. No other process may print meanwhile."""
    lines = dict([await cluster.line() for _ in numbers])
    return [json.loads(lines[number]) for number in numbers]


# -- At a member ------------------------------------------------------------------------------------


def end_with_the_parent(on_line: Callable[[str], object] = lambda line: None) -> None:
    """End this process when its standard input ends. Until then, a thread passes each line to `on_line`."""

    def wait() -> None:
        with open(0, "rb", buffering=0, closefd=False) as lines:
            for line in lines:
                on_line(line.decode())
        os._exit(0)

    threading.Thread(target=wait, daemon=True).start()


# A member's `main` runs again after an exclusion. Without the cache, a second thread would take some of the lines.
@functools.cache
def listen() -> asyncio.Queue[str]:
    """Start to collect the lines of the standard input, and end the process when it ends. Return their queue."""
    loop, lines = asyncio.get_running_loop(), asyncio.Queue[str]()
    end_with_the_parent(lambda line: loop.call_soon_threadsafe(lines.put_nowait, line))
    return lines


async def obey(handlers: Handlers) -> NoReturn:
    """Carry out one command after the other, and print the answer to each."""
    lines = listen()
    while True:
        name, *arguments = json.loads(await lines.get())
        print(json.dumps(await handlers[name](*arguments)))
