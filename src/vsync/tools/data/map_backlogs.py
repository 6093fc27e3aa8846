"""Retains the changes that have left a map's history while a watch still has to read them. This does no I/O.

The history has a fixed length. A bulk load can replace all of it before a watch has had its turn to read. That can
happen even if the watch was waiting for the next change, or if the load concerns only other keys. So a member records
each prefix that readers ask for. When the history drops a change under such a prefix, the change moves to that prefix's
*backlog*. It stays there until the readers have moved past it, or have stopped asking. A prefix without changes costs
nothing, so its watches never get ``Compacted``.

Backlogs are cleaned up at regular intervals, called *periods*. They are not replicated: each member has them only for
the watches that read from it.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Iterator
from itertools import islice
from typing import TYPE_CHECKING, Final

from vsync.tools.data.hosted import ROW_BYTES

if TYPE_CHECKING:
    from vsync.tools.data.map_data import Row

BACKLOG_BYTES_MAX: Final = 1 << 25
"""The limit for all backlogs of a map together, so that slow readers cannot fill the memory of a member."""


class Backlog:
    """The changes under one key prefix that a map's history has dropped, but that a watch may still need.

    The backlog has every such change whose revision is greater than ``start``.
    """

    def __init__(self, start: int, asked: int) -> None:
        self.rows: deque[Row] = deque()
        self.size = 0
        self.start = start
        self.needed_after = asked  # the earliest revision that was asked for in this period or the last
        self.asked: int | None = asked  # the earliest revision that was asked for in this period

    def note(self, revision: int) -> None:
        """Record that a reader still needs the changes after ``revision``, so that the next cleanup keeps them."""
        self.asked = revision if self.asked is None else min(self.asked, revision)
        self.needed_after = min(self.needed_after, revision)

    def since(self, prefix: str, revision: int) -> Iterator[Row]:
        """Iterate over the retained changes that come after ``revision`` and whose keys start with ``prefix``.

        ``prefix`` is the backlog's own prefix, or a longer one.
        """
        first = bisect_right(self.rows, revision, key=lambda row: row.revision)
        return (row for row in islice(self.rows, first, None) if row.key.startswith(prefix))


class Backlogs:
    """The old changes that one replica of a map retains for slow watches.

    These changes have left the map's history. There is one backlog for each key prefix that readers ask for.
    """

    def __init__(self) -> None:
        self.size = 0
        self._by_prefix: dict[str, Backlog] = {}
        self._lengths: list[int] = []  # the distinct lengths of the prefixes, the longest first

    def note(self, prefix: str, revision: int, dropped: int) -> None:
        """Record that a reader needs the changes under ``prefix`` after ``revision``, creating a backlog if needed.

        ``dropped`` is the last revision that the map's history has already dropped.
        """
        if revision < dropped and (covering := self.covering(prefix, revision)):
            covering.note(revision)  # it may be the backlog of a shorter prefix, which nobody asks for any more
        if prefix in self._by_prefix:
            self._by_prefix[prefix].note(revision)
        else:
            self._by_prefix[prefix] = Backlog(dropped, revision)
            self._lengths = sorted({*self._lengths, len(prefix)}, reverse=True)

    def covering(self, prefix: str, revision: int) -> Backlog | None:
        """Return a backlog that has all dropped changes under ``prefix`` after ``revision``, or None if there is none.

        If several backlogs qualify, the one with the longest prefix is returned.
        """
        return next((backlog for backlog in self._matching(prefix) if backlog.start <= revision), None)

    def offer(self, row: Row) -> None:
        """Retain a change that the map's history is dropping, if a reader may still need it.

        The change is added to the backlog of each prefix that matches its key.
        """
        if not self._by_prefix:
            return
        weight = _weight(row)
        for backlog in self._matching(row.key):
            if row.revision > backlog.needed_after:
                backlog.rows.append(row)
                backlog.size += weight
                self.size += weight
            else:
                backlog.start = row.revision
        if self.size > BACKLOG_BYTES_MAX:
            self._shrink()

    def end_period(self, revision: int, is_awaited: Callable[[str], bool]) -> None:
        """Do the periodic cleanup: discard the changes and backlogs that no reader has asked for since the last call.

        ``is_awaited`` says whether a watch is waiting on a prefix right now. Such a watch counts as asking for all
        changes after ``revision``, the map's current revision.
        """
        for prefix, backlog in list(self._by_prefix.items()):
            if backlog.asked is not None:
                backlog.needed_after = backlog.asked
                while backlog.rows and backlog.rows[0].revision <= backlog.needed_after:
                    self._drop_oldest(backlog)
            elif not is_awaited(prefix):
                self.size -= self._by_prefix.pop(prefix).size
            backlog.asked = revision if is_awaited(prefix) else None
        self._lengths = sorted(set(map(len, self._by_prefix)), reverse=True)

    def _matching(self, key: str) -> Iterator[Backlog]:
        for length in self._lengths:
            if length <= len(key) and (backlog := self._by_prefix.get(key[:length])):
                yield backlog

    def _shrink(self) -> None:
        """Drop the oldest changes of the largest backlogs, until the total size is back within the limit.

        This shrinks to 7/8 of the limit, so that it need not run again soon.
        """
        for backlog in sorted(self._by_prefix.values(), key=lambda each: each.size, reverse=True):
            while backlog.size and self.size > BACKLOG_BYTES_MAX * 7 // 8:
                self._drop_oldest(backlog)

    def _drop_oldest(self, backlog: Backlog) -> None:
        row = backlog.rows.popleft()
        backlog.start = row.revision
        backlog.size -= _weight(row)
        self.size -= _weight(row)


def _weight(row: Row) -> int:
    """Return how many bytes a change counts towards the limit on the size of backlogs.

    A deletion counts as 0, since it takes less memory than the deleted key did. So the deletion of a whole map always
    fits, however large the map is.
    """
    return 0 if row.value is None else row.size + ROW_BYTES
