"""The last updates of a log, by their counts. A joiner compares and fetches these to continue its own log."""

from __future__ import annotations

from collections.abc import Iterable

from msgspec import Struct, field

from vsync.node.durability.marks import Mark

Change = tuple[str, bytes]
"""The name of an item, and one of its stored changes."""


class Tail(Struct):
    """Consecutive ``changes`` of the log with this ``mark``. The group had applied ``first`` updates before them."""

    mark: Mark = Mark()
    first: int = 0
    changes: list[Change] = field(default_factory=list)

    @classmethod
    def read(cls, mark: Mark, backwards: Iterable[Change], first: int, earlier_bytes: int) -> Tail:
        """Take the changes from the count ``first`` on, and about so many bytes of earlier ones; or all there are."""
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
        """The count of updates after the last change."""
        return self.first + len(self.changes)

    def between(self, first: int, end: int) -> list[Change]:
        """Return the changes from one count of updates to another, which are both within this tail."""
        return self.changes[first - self.first : end - self.first]

    def page(self, size: int) -> Tail:
        """Return as many of the first changes as fit into so many bytes, and at least one."""
        for count, change in enumerate(self.changes):
            size -= _size(change)
            if size < 0 and count:
                return Tail(self.mark, self.first, self.changes[:count])
        return self


def _size(change: Change) -> int:
    return len(change[0].encode()) + len(change[1]) + 16
