"""The bound on the requests that are in flight although their calls were given up.

A program polls with a timeout while a service has too few logs to answer. A request that has been sent cannot be taken
back, so each would take memory at the caller and at all members. Therefore a call waits before it sends, once enough
abandoned ones to the same entry are unanswered. If it is given up there, it leaves nothing. It loses little by waiting,
since what holds up the earlier ones would hold it up too.

That is true of updates, reads and barriers, and only those count. An application's entry may defer its answers until
the very call that would be held back. But any call waits while the node has no lease, and has queued enough.

A long poll is a read that even a healthy member leaves unanswered for some seconds. So abandoned polls hold back the
next one only once the oldest of them is overdue.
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
"""Twice the time after which a member ends a long poll, since a cohort that takes over begins it again."""


def _takes_long_polls(entry: str) -> bool:
    return entry.startswith(("wait ", "read board "))


class Backlog:
    """The abandoned requests of one process."""

    def __init__(self, process: Process) -> None:
        self.requests: dict[Hashable, tuple[GroupWatch, str]] = {}  # each with its group and entry
        self._since: dict[tuple[GroupWatch, str], dict[Hashable, float]] = {}  # when each was abandoned, oldest first
        self._process = process
        self._waiting = 0  # how many calls are held back

    def add(self, request: Hashable, watch: GroupWatch, entry: str) -> None:
        """Note that a call has stopped waiting for a request."""
        if request not in self.requests:
            self.requests[request] = watch, entry
            self._since.setdefault((watch, entry), {})[request] = asyncio.get_running_loop().time()

    def discard(self, request: Hashable) -> None:
        """Note that a request is no longer in flight."""
        if key := self.requests.pop(request, None):
            was_full = self._is_full(*key)
            del self._since[key][request]
            if not self._since[key]:
                del self._since[key]
            if was_full and not self._is_full(*key):
                self._process.wake(self)

    async def wait_for_room(self, watch: GroupWatch, entry: str) -> None:
        """Wait until a call may send its request. Raises ``Excluded``."""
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
