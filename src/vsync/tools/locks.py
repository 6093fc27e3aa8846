"""The locks of nested transactions, as each member computes them. This does no I/O.

A transaction is a path: its process, its number, and those of its subtransactions. It may have a lock that only its
ancestors hold. When it commits, its parent inherits its locks; those of the outermost are released (Moss 1981).

Spec: Transactions.
Paper: Birman and Joseph 1987, section 3.11.
"""

from __future__ import annotations

from collections.abc import Callable, Collection

from msgspec import Struct, field

from vsync.tools.semaphores import behind
from vsync.types import Address

Path = tuple[int, ...]


class Lock(Struct, frozen=True, array_like=True):
    """A lock, or the request with this ``number`` for one."""

    process: Address
    path: Path
    key: str
    writes: bool
    number: int = 0

    def is_within(self, process: Address, path: Path) -> bool:
        """Whether it belongs to this transaction, or to a descendant."""
        return self.process == process and self.path[: len(path)] == path


Outcomes = list[tuple[Lock, bool]]


class LocksMachine(Struct):
    """Each input returns the requests that it grants, and those that it refuses to end a deadlock."""

    held: list[Lock] = field(default_factory=list)
    waiting: list[Lock] = field(default_factory=list)

    def ask(self, lock: Lock) -> Outcomes:
        """Ask for a lock."""
        self.waiting.append(lock)
        return self._settle()

    def end(self, process: Address, path: Path, *, commits: bool) -> Outcomes:
        """End a transaction."""
        if commits and len(path) > 1:
            own = [each for each in self.held if (each.process, each.path) == (process, path)]
            self.held = list(dict.fromkeys([*self.held, *(Lock(process, path[:-1], x.key, x.writes) for x in own)]))
        return self._keep(lambda lock: not lock.is_within(process, path))

    def fail(self, members: Collection[Address]) -> Outcomes:
        """Abort the transactions of all other processes."""
        return self._keep(lambda lock: lock.process in members)

    def blockers(self, lock: Lock) -> list[Lock]:
        """What a request waits for: locks; and earlier requests, unless its top-level transaction holds the key."""
        others = [each for each in self.held if each.key == lock.key]
        if not any(each.is_within(lock.process, lock.path[:1]) for each in others):
            others += [each for each in self.waiting[: self.waiting.index(lock)] if each.key == lock.key]
        return [each for each in others if (each.writes or lock.writes) and not lock.is_within(each.process, each.path)]

    def victim(self) -> Lock | None:
        """The youngest request that waits for itself."""
        waits = {
            lock: [each for other in self.blockers(lock) for each in self._before(lock, other)] for lock in self.waiting
        }
        return next((lock for lock in reversed(self.waiting) if lock in behind(waits, lock)), None)

    def _before(self, lock: Lock, other: Lock) -> list[Lock]:
        """The requests that have to be granted before another lock ends, or passes to an ancestor of this one."""
        paths = (other.path[: depth + 1] for depth in range(len(other.path)))
        branch = next(path for path in paths if not lock.is_within(other.process, path))
        return [each for each in self.waiting if each.is_within(other.process, branch)]

    def _keep(self, stays: Callable[[Lock], bool]) -> Outcomes:
        self.held, self.waiting = list(filter(stays, self.held)), list(filter(stays, self.waiting))
        return self._settle()

    def _settle(self) -> Outcomes:
        outcomes: Outcomes = []
        while True:
            free = next((lock for lock in self.waiting if not self.blockers(lock)), None)
            if not (lock := free or self.victim()):
                return outcomes
            self.waiting.remove(lock)
            self.held += [free] if free else []
            outcomes.append((lock, bool(free)))
