"""A limit on *abandoned* requests: those that are still in flight, although their calls were cancelled.

Suppose that a program polls with a timeout while a service has too few logs to answer. A request that has been sent
cannot be taken back, so each attempt would take memory at the caller and at all members. Therefore a call waits before
it sends, once enough abandoned requests to the same entry are unanswered. A call that is cancelled during this wait
leaves nothing behind. Waiting costs little, since whatever delays the earlier requests would delay the new one too.

This reasoning holds for updates, reads and barriers, so only they count towards the limit. An application's entry is
different: it may defer its answers until the very call that would be delayed. Apart from this limit, every call waits
while the node has no lease and has already queued many messages.

A long poll is a read that even a healthy member leaves unanswered for some seconds. So abandoned polls delay the next
poll only once the oldest of them is overdue.
"""

from __future__ import annotations

import asyncio
from collections.abc import Hashable
from typing import Final

from vsync.node.client.process import Process
from vsync.tools.rpc.group_watches import GroupWatch

ABANDONED_MAX: Final = 16
"""With so many abandoned requests to an entry in flight, the next call waits."""
OVERDUE_SECONDS: Final = 10
"""How long an abandoned long poll may stay unanswered before it counts as overdue.

This is twice the time after which a member ends a long poll, since a member that takes over starts the poll again.
"""


def _takes_long_polls(entry: str) -> bool:
    return entry.startswith(("wait ", "read board "))


class Backlog:
    """Tracks the requests of one process that are still in flight although their calls were cancelled.

    New calls wait while there are too many such requests, so that retries cannot fill the memory.
    """

    def __init__(self, process: Process) -> None:
        self.requests: dict[Hashable, tuple[GroupWatch, str]] = {}  # the group and entry of each request
        self._since: dict[tuple[GroupWatch, str], dict[Hashable, float]] = {}  # when each was abandoned, oldest first
        self._process = process
        self._waiting = 0  # how many calls are held back

    def add(self, request: Hashable, watch: GroupWatch, entry: str) -> None:
        """Record that a request is abandoned: it is still in flight, but its call no longer waits for it."""
        if request not in self.requests:
            self.requests[request] = watch, entry
            self._since.setdefault((watch, entry), {})[request] = asyncio.get_running_loop().time()

    def discard(self, request: Hashable) -> None:
        """Forget an abandoned request that is no longer in flight, and wake the calls that may now send."""
        if key := self.requests.pop(request, None):
            was_full = self._is_full(*key)
            del self._since[key][request]
            if not self._since[key]:
                del self._since[key]
            if was_full and not self._is_full(*key):
                self._process.wake(self)

    async def wait_for_room(self, watch: GroupWatch, entry: str) -> None:
        """Wait until a call may send a request to ``entry`` without adding to a pile of unanswered requests.

        The call waits while the entry has too many abandoned requests, or while the process has queued too much. Raises
        ``Excluded`` if the process ends.
        """
        if self._waiting or not self._has_room(watch, entry):
            self._waiting += 1
            try:
                await asyncio.sleep(0)  # calls that have just been woken go first
                await self._process.until(lambda: self._has_room(watch, entry), topic=self)
            finally:
                self._waiting -= 1

    def _has_room(self, watch: GroupWatch, entry: str) -> bool:
        return self._process.has_room() and not self._is_full(watch, entry)

    def _is_full(self, watch: GroupWatch, entry: str) -> bool:
        since = self._since.get((watch, entry))
        if not since or len(since) < ABANDONED_MAX:
            return False
        oldest = next(iter(since.values()))
        return not _takes_long_polls(entry) or asyncio.get_running_loop().time() - oldest > OVERDUE_SECONDS
