"""The last updates of a log. A joiner compares and fetches these in order to reuse its own old log.

Updates are numbered from 0, in the order in which the group has applied them.
"""

from __future__ import annotations

from collections.abc import Iterable

from msgspec import Struct, field

from vsync.node.durability.marks import Mark

Change = tuple[str, bytes]
"""The name of an item, and one of its stored changes."""


class Tail(Struct):
    """A run of consecutive updates from near the end of a log.

    ``first`` is the number of updates that the group had applied before them. ``mark`` is the position of the whole
    log.
    """

    mark: Mark = Mark()
    first: int = 0
    changes: list[Change] = field(default_factory=list)

    @classmethod
    def read(cls, mark: Mark, backwards: Iterable[Change], first: int, earlier_bytes: int) -> Tail:
        """Build a ``Tail`` from ``backwards``, which yields a log's changes from the newest to the oldest.

        The result has the updates from number ``first`` on, and about ``earlier_bytes`` of earlier ones, as far as the
        log has them. ``mark`` is the log's position.
        """
        changes: list[Change] = []
        for change in backwards:
            if mark.updates - len(changes) <= first:
                if earlier_bytes <= 0:
                    break
                earlier_bytes -= _size(change)
            changes.append(change)
        return cls(mark, mark.updates - len(changes), changes[::-1])

    @property
    def end(self) -> int:
        """The number of updates that the group had applied after the last change in this tail."""
        return self.first + len(self.changes)

    def between(self, first: int, end: int) -> list[Change]:
        """Return the updates numbered from ``first`` up to, but excluding, ``end``. This tail must contain them all."""
        return self.changes[first - self.first : end - self.first]

    def page(self, size: int) -> Tail:
        """Return a tail with as many of the leading changes as fit into ``size`` bytes, but with at least one."""
        for count, change in enumerate(self.changes):
            size -= _size(change)
            if size < 0 and count:
                return Tail(self.mark, self.first, self.changes[:count])
        return self


def _size(change: Change) -> int:
    return len(change[0].encode()) + len(change[1]) + 16
