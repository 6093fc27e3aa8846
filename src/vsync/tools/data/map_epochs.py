"""Which map a revision belongs to. One whose state was lost gives the same revisions again, in another *epoch*."""

from __future__ import annotations

import math
from collections import OrderedDict
from typing import Final

LOST: Final = -math.inf
"""An epoch that no map has."""
REPEATED_MAX: Final = 10_000


class Epochs:
    """What one handle knows of the revisions that it has returned.

    A revision that a lost map had reached counts as one of that map, unless the handle has lately returned it again for
    the same keys. So a doubt costs a scan, and never a change.
    """

    def __init__(self) -> None:
        self._epoch: float | None = None
        self._reached = self._lost = 0  # the greatest revision of this epoch, and of the earlier ones
        self._repeated = OrderedDict[tuple[str, int], None]()  # prefixes or keys, and revisions

    def note_epoch(self, epoch: float | None) -> None:
        """Note the epoch of a reply. A map has none before its first change."""
        if epoch is not None and epoch != self._epoch:
            if self._epoch is not None:
                self._lost, self._reached = max(self._lost, self._reached), 0
                self._repeated.clear()
            self._epoch = epoch

    def note_revision(self, prefix: str, revision: int, epoch: float | None = None) -> None:
        """Note that a revision is returned for a prefix or key. It is of the latest epoch unless one is given."""
        if epoch is not None and epoch != self._epoch:
            self._lost = max(self._lost, revision)
            return
        self._reached = max(self._reached, revision)
        if 0 < revision <= self._lost:
            self._repeated[prefix, revision] = None
            self._repeated.move_to_end((prefix, revision))
            if len(self._repeated) > REPEATED_MAX:
                self._repeated.popitem(last=False)

    def epoch_of(self, prefix: str, revision: int) -> float | None:
        """The epoch that a watch of a prefix after this revision continues; None if any will do, or it is unknown."""
        if 0 < revision <= self._lost:
            is_repeated = any((prefix[:length], revision) in self._repeated for length in range(len(prefix) + 1))
            return self._epoch if is_repeated else LOST
        return self._epoch if 0 < revision <= self._reached else None
