"""Detects revisions that date from before a map lost its state.

A map without a log begins again at revision 0 when all its members have failed, and so reuses its revisions. Each such
life of a map is an *epoch*, which is identified by the nonce of its first change. This has nothing to do with the
epochs of the multicast protocols.
"""

from __future__ import annotations

import math
from collections import OrderedDict
from typing import Final

LOST: Final = -math.inf
"""A value that matches no map's epoch. A watch that expects it raises ``Compacted``."""
REPEATED_MAX: Final = 10_000


class Epochs:
    """Tracks whether the revisions that a map's handle has returned date from before the map lost its state.

    Suppose that the map reached revision 50, lost its state, and began a new life (*epoch*) at revision 0. A watch
    after revision 20 is now ambiguous. We assume that it means the old epoch, unless this handle has recently returned
    20 again for the same keys. A wrong assumption only costs the application a new scan, and never makes it miss a
    change.
    """

    def __init__(self) -> None:
        self._epoch: float | None = None
        self._reached = self._lost = 0  # the greatest revision of this epoch, and of the earlier ones
        # The pairs of a prefix (or key) and a revision that were returned in this epoch, but that a lost epoch had too.
        self._repeated = OrderedDict[tuple[str, int], None]()

    def note_epoch(self, epoch: float | None) -> None:
        """Record the epoch in a map's reply. A new epoch means that the map has lost its state and begun again.

        ``epoch`` is None if the map has not had any change yet.
        """
        if epoch is not None and epoch != self._epoch:
            if self._epoch is not None:
                self._lost, self._reached = max(self._lost, self._reached), 0
                self._repeated.clear()
            self._epoch = epoch

    def note_revision(self, prefix: str, revision: int, epoch: float | None = None) -> None:
        """Record that the handle is returning ``revision`` to the application, for a prefix or a key.

        ``epoch`` identifies the life of the map in which the revision was made. The default is the latest one.
        """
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
        """Return the epoch to which ``revision`` belongs, so that a watch can detect that the map has lost its state.

        A map begins a new *epoch* whenever it loses its state, and then counts its revisions from 0 again. The
        application wants to watch the keys with ``prefix``, starting after ``revision``. The result is one of these:

        - The current epoch, in the normal case.
        - ``LOST``, if the revision may come from an earlier epoch.
        - None, if the revision is 0 or greater than any that this ``Map`` object has returned. Nothing is known about
          such a revision, so the watch accepts any epoch.
        """
        if 0 < revision <= self._lost:
            is_repeated = any((prefix[:length], revision) in self._repeated for length in range(len(prefix) + 1))
            return self._epoch if is_repeated else LOST
        return self._epoch if 0 < revision <= self._reached else None
