"""The requests of a site's processes that have not begun yet.

A site cannot always begin a call at once, for example during a view change. The calls of one process must still be
carried out in order, but a process that has to wait must not hold up the others. So each process has its own queue, and
the site chooses among their first entries, the oldest first.

For example, p joins a group and then multicasts, and after that q multicasts. While p's join is in progress, ``firsts``
returns both multicasts. The caller skips that of p, and ``take`` removes that of q.

This queue hands out multicasts one at a time. Sites use a subclass that batches them (``vsync.site.batching``), for
which ``is_held`` and ``take_batch`` are the hooks.

Spec: Groups, the actions of processes.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from typing import Final

from vsync.requests import Multicasting, Request
from vsync.types import Address

FRAME_BYTES: Final = 1 << 5
"""How many bytes a message takes at most besides its content."""

REQUESTS_MAX: Final = 1 << 10
"""How many requests of a process may always be queued. Beyond that, it may multicast only while they are small."""
SMALL_REQUESTS_MAX: Final = 1 << 16
"""How many requests of a process may be queued if they are small. At this number its multicasts are always refused."""
REQUESTS_BYTES_MIN: Final = 1 << 24
"""The least total size, in bytes, at which the queued requests of a process no longer count as small."""


class ProcessQueue:
    """The queued requests of one process."""

    def __init__(self) -> None:
        # (arrival number, request, size in bytes), oldest first.
        self.entries: deque[tuple[int, Request, int]] = deque()
        self.bytes = 0  # the sum of their sizes


class RequestQueue:
    """The queued requests of a site's processes."""

    def __init__(self) -> None:
        self.length = 0  # how many there are in all
        self.queues: dict[Address, ProcessQueue] = {}  # by process; none is empty
        # The lowest and the highest arrival number so far. `append` counts up from 0 and `put_back` counts down, so no
        # two entries have the same number, and sorting never compares the requests themselves.
        self._first = self._last = 0

    def __len__(self) -> int:
        return self.length

    def __iter__(self) -> Iterator[Request]:
        entries = sorted(entry for queue in self.queues.values() for entry in queue.entries)  # the numbers differ
        return (request for _, request, _ in entries)

    def of(self, process: Address) -> int:
        """How many requests of this process are queued."""
        queue = self.queues.get(process)
        return len(queue.entries) if queue else 0

    def has_room(self, process: Address) -> bool:
        """Whether this process may queue another multicast."""
        queue = self.queues.get(process)
        # Without a limit, a process that multicasts faster than its destinations deliver would fill the site's memory.
        if queue is None or len(queue.entries) < REQUESTS_MAX:
            return True
        return len(queue.entries) < SMALL_REQUESTS_MAX and queue.bytes < REQUESTS_BYTES_MIN

    def append(self, request: Request) -> None:
        """Add a request behind all others."""
        queue = self.queues.get(request.process)
        if queue is None:
            queue = self.queues[request.process] = ProcessQueue()
        size = FRAME_BYTES + request.payload.weight if type(request) is Multicasting else 0
        self._last += 1
        self.length += 1
        queue.entries.append((self._last, request, size))
        queue.bytes += size

    def put_back(self, request: Request) -> None:
        """Put a request that has to begin again in front of all others, so that later calls do not overtake it."""
        self._first -= 1
        self.length += 1
        # Only joins are put back, and only multicasts count towards `bytes`, so the size is 0.
        self.queues.setdefault(request.process, ProcessQueue()).entries.appendleft((self._first, request, 0))

    def firsts(self) -> list[Request]:
        """The next request of each process, the oldest first."""
        return [request for _, request, _ in sorted([queue.entries[0] for queue in self.queues.values()])]

    def take(self, process: Address) -> Request:
        """Remove the next request of a process, and return it."""
        queue = self.queues[process]
        _, request, size = queue.entries.popleft()
        queue.bytes -= size
        self.length -= 1
        # `firsts` reads the first entry of every queue, so an empty one must go.
        if not queue.entries:
            del self.queues[process]
        return request

    def drop(self, process: Address) -> None:
        """Forget the requests of a process."""
        self.length -= self.of(process)
        self.queues.pop(process, None)

    def is_held(self, first: Request) -> bool:
        """Whether the next request of a process is held back to form a batch. Here none is."""
        return False

    def take_batch(self, first: Multicasting, is_free: Callable[[Address], bool]) -> list[Multicasting]:
        """Remove the multicasts that go into one batch with ``first``, which was just taken. Here none does."""
        return []
