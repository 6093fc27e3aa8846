"""Reports when an application reads an event from a stream, and when the stream's process fails.

An application may read an event long after its delivery. A stream has no hook for reads, because a hook would slow down
every real message. But all readers pop their events from a list, and this module replaces that list.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, SupportsIndex

from vsync.node.client.stream import Stream
from vsync.node.values import calls
from vsync.node.values.bodies import bodies_in

OnRead = Callable[[Any, bytes | None], None]
"""Is called with an event, and with its encoded body if it is a message."""


def watch_reads(stream: Stream[Any], on_read: OnRead) -> None:
    """Call a function just before the reader of a stream gets an event."""
    take = stream._take

    def take_and_watch(item: Any, *arguments: Any) -> None:
        take(item, *arguments)
        events = stream._decoded
        if not isinstance(events, _Events):
            stream._decoded = events = _Events(events, item)
        events.watchers.append(on_read)

    vars(stream)["_take"] = take_and_watch


def watch_failure(stream: Stream[Any], on_failure: Callable[[], None]) -> None:
    """Call a function when the process of a stream fails, whether or not anybody still reads it."""
    end = stream.end

    def watch_and_end(failure: str = "") -> None:
        if failure:
            on_failure()
        end(failure)

    vars(stream)["end"] = watch_and_end


class _Events(list[Any]):
    """The unread events of one item of a stream, the last first."""

    def __init__(self, events: list[Any], item: object) -> None:
        super().__init__(events)
        self.watchers: list[OnRead] = []
        self._bodies = [*bodies_in(item.bodies)][::-1] if isinstance(item, calls.Messages) else []

    def pop(self, index: SupportsIndex = -1) -> Any:
        event = super().pop(index)
        body = bytes(self._bodies.pop(index)) if self._bodies else None
        for on_read in self.watchers:
            on_read(event, body)
        return event
