"""The changes that have left a map's history while a watch still has to read them. This does no I/O.

The history has a fixed length. A bulk load can replace all of it before a watch has had its turn to read, even one that
was waiting for the next change, and even if the load concerns other keys only. So a member notes each prefix that it is
asked for. When the history drops a change under such a prefix, that goes to the prefix's *backlog*, until the readers
have moved past it or have stopped asking. A prefix without changes costs nothing, so its watches are never compacted.

Backlogs are not replicated: a member has them for the watches that read from it.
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
    """All changes under one prefix that the history has dropped, from the revision after ``start``."""

    def __init__(self, start: int, asked: int) -> None:
        self.rows: deque[Row] = deque()
        self.size = 0
        self.start = start
        self.needed_after = asked  # the earliest revision that was asked for in this period or the last
        self.asked: int | None = asked  # the same, in this period only

    def note(self, revision: int) -> None:
        """Note that a reader needs the changes after this revision."""
        self.asked = revision if self.asked is None else min(self.asked, revision)
        self.needed_after = min(self.needed_after, revision)

    def since(self, prefix: str, revision: int) -> Iterator[Row]:
        """The changes after a revision, under its own prefix or a longer one."""
        first = bisect_right(self.rows, revision, key=lambda row: row.revision)
        return (row for row in islice(self.rows, first, None) if row.key.startswith(prefix))


class Backlogs:
    """The backlogs of one replica, by prefix."""

    def __init__(self) -> None:
        self.size = 0
        self._by_prefix: dict[str, Backlog] = {}
        self._lengths: list[int] = []  # of these prefixes, the longest first

    def note(self, prefix: str, revision: int, dropped: int) -> None:
        """Note that a reader needs the changes after a revision. The history has ``dropped`` all up to that one."""
        if revision < dropped and (covering := self.covering(prefix, revision)):
            covering.note(revision)  # it may be that of a shorter prefix, which nobody else asks for any more
        if prefix in self._by_prefix:
            self._by_prefix[prefix].note(revision)
        else:
            self._by_prefix[prefix] = Backlog(dropped, revision)
            self._lengths = sorted({*self._lengths, len(prefix)}, reverse=True)

    def covering(self, prefix: str, revision: int) -> Backlog | None:
        """Return the narrowest backlog that has all the dropped changes of a prefix after a revision."""
        return next((backlog for backlog in self._above(prefix) if backlog.start <= revision), None)

    def offer(self, row: Row) -> None:
        """Keep a change that the history drops, if a reader may need it."""
        if not self._by_prefix:
            return
        weight = _weight(row)
        for backlog in self._above(row.key):
            if row.revision > backlog.needed_after:
                backlog.rows.append(row)
                backlog.size += weight
                self.size += weight
            else:
                backlog.start = row.revision
        if self.size > BACKLOG_BYTES_MAX:
            self._shrink()

    def end_period(self, revision: int, is_awaited: Callable[[str], bool]) -> None:
        """Forget what nobody has asked for since the last call. A watch that waits needs all after this revision."""
        for prefix, backlog in list(self._by_prefix.items()):
            if backlog.asked is not None:
                backlog.needed_after = backlog.asked
                while backlog.rows and backlog.rows[0].revision <= backlog.needed_after:
                    self._drop_oldest(backlog)
            elif not is_awaited(prefix):
                self.size -= self._by_prefix.pop(prefix).size
            backlog.asked = revision if is_awaited(prefix) else None
        self._lengths = sorted(set(map(len, self._by_prefix)), reverse=True)

    def _above(self, key: str) -> Iterator[Backlog]:
        for length in self._lengths:
            if length <= len(key) and (backlog := self._by_prefix.get(key[:length])):
                yield backlog

    def _shrink(self) -> None:
        """The largest backlogs lose their oldest changes. Spare room keeps this from being repeated soon."""
        for backlog in sorted(self._by_prefix.values(), key=lambda each: each.size, reverse=True):
            while backlog.size and self.size > BACKLOG_BYTES_MAX * 7 // 8:
                self._drop_oldest(backlog)

    def _drop_oldest(self, backlog: Backlog) -> None:
        row = backlog.rows.popleft()
        backlog.start = row.revision
        backlog.size -= _weight(row)
        self.size -= _weight(row)


def _weight(row: Row) -> int:
    """A deletion takes less memory than its key did. It is free, so that one of a whole map fits, however large."""
    return 0 if row.value is None else row.size + ROW_BYTES
