"""Monitors: streams that report the joins, leaves and failures in a group, or among the sites.

Paper: Birman and Joseph 1987, sections 3.2 and 3.7.
"""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator
from typing import Any, Self

from vsync.effects import ProcessEvent, ProcessJoined
from vsync.node.client.process import Process
from vsync.node.client.stream import Stream
from vsync.node.values import calls
from vsync.types import Address


class Monitor:
    """An async iterator over the joins, leaves and failures in a group, or among the sites.

    ``first`` holds the members at the moment when monitoring began. Iteration ends when the group's last member is
    gone, because a later group of the same name is a different group.
    """

    def __init__(self, events: Stream[Any], first: tuple[Address, ...]) -> None:
        self.first = first
        self.stream = events
        self._size = len(first)

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Any:
        if not self._size:
            raise StopAsyncIteration
        event = await anext(self.stream)
        if isinstance(event, ProcessEvent):
            self._size += 1 if isinstance(event, ProcessJoined) else -1
        return event


@contextlib.asynccontextmanager
async def monitored(process: Process, name: str | None) -> AsyncIterator[Monitor]:
    """Yield a ``Monitor`` of the named group for the duration of an ``async with`` block.

    If ``name`` is None, the sites are monitored. Raises ``Refused`` or ``Excluded``.
    """
    id = process.send(calls.Monitor(name))
    process.monitors[id] = Stream()
    try:
        yield Monitor(process.monitors[id], (await process.answer(id)).members)
    finally:
        process.monitors.pop(id).end()
        if not process.ended:
            process.send(calls.Unmonitor(id))
