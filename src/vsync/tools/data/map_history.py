"""The recent changes of a map, from which watches read. This does no I/O."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator
from itertools import chain
from typing import TYPE_CHECKING, Final

from sortedcontainers import SortedList

from vsync.tools.data.hosted import ROW_BYTES
from vsync.tools.data.map_backlogs import Backlogs

if TYPE_CHECKING:
    from vsync.tools.data.map_data import Row

HISTORY_BYTES_MAX: Final = 1 << 25
OLD_BYTES_MAX: Final = 1 << 21
"""The size above which the history drops its old changes, so that deleted values leave the memory and the logs."""
UNINDEXED_MAX: Final = 16
"""The number of changes up to which a watch scans them all, instead of using the index by key."""


class History:
    """The most recent changes of a map, with consecutive revisions, from which watches read.

    An index by key is built only when a read needs it, so a map without watches does not pay for one.
    """

    def __init__(self, length_max: int) -> None:
        self.rows: dict[int, Row] = {}
        self.backlogs = Backlogs()  # what has been dropped, as far as readers need it
        self.size = 0
        self.length_max = length_max
        self._last = 0
        self._index = SortedList()  # pairs of a key and a revision
        self._indexed = range(0)

    def add(self, row: Row) -> None:
        """Append the next change, and drop the oldest changes if the history has become too long or too large.

        A large transaction may exceed the limits until later changes displace it. Otherwise the transaction would push
        out its own beginning, and no watch could read it.
        """
        self.rows[row.revision], self._last = row, row.revision
        self.size += row.size + ROW_BYTES
        while len(self.rows) > self.length_max or self.size > HISTORY_BYTES_MAX:
            oldest = self.rows[self._last + 1 - len(self.rows)]
            if oldest.following and self._should_keep_transaction(oldest.revision + oldest.following):
                break
            self._drop_oldest()

    def can_trim(self, revision: int) -> bool:
        """Return whether the history is larger than ``OLD_BYTES_MAX``, and has a change up to ``revision`` to drop."""
        return self.size > OLD_BYTES_MAX and self._last - len(self.rows) < revision

    def trim(self, revision: int) -> None:
        """Drop the oldest changes until the history is no larger than ``OLD_BYTES_MAX``.

        No change after ``revision`` is dropped.
        """
        while self.can_trim(revision):
            self._drop_oldest()

    def since(self, prefix: str, revision: int) -> Iterator[Row]:
        """Iterate over the changes after ``revision`` whose keys start with ``prefix``.

        The caller must have checked that none of these changes has been discarded.
        """
        dropped = self._last - len(self.rows)
        later = range(max(revision, dropped) + 1, self._last + 1)
        rows = map(self.rows.__getitem__, self._candidate_revisions(later, prefix))
        matching = (row for row in rows if row.key.startswith(prefix))
        if revision < dropped and (backlog := self.backlogs.covering(prefix, revision)):
            return chain(backlog.since(prefix, revision), matching)
        return matching

    def _should_keep_transaction(self, end: int) -> bool:
        """Return whether to keep the oldest transaction, although the history exceeds its limits.

        ``end`` is the transaction's last revision. The newest transaction is always kept. An older one counts as a
        single change towards the limit on length, but in full towards the limit on bytes.
        """
        later = self._last - end
        return later <= 0 or (later < self.length_max and self.size <= HISTORY_BYTES_MAX)

    def _drop_oldest(self) -> None:
        row = self.rows.pop(self._last + 1 - len(self.rows))
        self.size -= row.size + ROW_BYTES
        self.backlogs.offer(row)

    def _candidate_revisions(self, revisions: range, prefix: str) -> Iterable[int]:
        """Return the ``revisions`` that may have changed a key under ``prefix``.

        This uses the index by key if that is cheaper than a scan. Otherwise it returns all ``revisions``, so the caller
        must still check each key.
        """
        if len(revisions) <= UNINDEXED_MAX or not (stem := prefix.rstrip(chr(sys.maxunicode))):
            return revisions
        self._extend_index(revisions)
        first, end = (self._index.bisect_left((key,)) for key in (prefix, stem[:-1] + chr(ord(stem[-1]) + 1)))
        if 4 * (end - first) > len(revisions):
            return revisions
        return sorted(revision for _, revision in self._index.islice(first, end) if revision in revisions)

    def _extend_index(self, wanted: range) -> None:
        if self._indexed.stop < wanted.start or len(self._index) > 2 * len(self.rows):
            self._index, self._indexed = SortedList(), range(wanted.start, wanted.start)
        missing = (*range(wanted.start, self._indexed.start), *range(self._indexed.stop, wanted.stop))
        self._index.update((self.rows[revision].key, revision) for revision in missing)
        self._indexed = range(min(wanted.start, self._indexed.start), wanted.stop)
