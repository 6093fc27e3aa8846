"""Lists for ``vsync inspect`` who holds or awaits each lock, and the committed values of each store."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from operator import itemgetter

from vsync.tools.data.boards import Table
from vsync.tools.data.listings import Position, Row
from vsync.tools.data.replicated import Replicated
from vsync.tools.locking.claims import Claim, SemaphoresMachine
from vsync.tools.locking.lock_table import Lock
from vsync.tools.locking.locks import LocksMachine


class SemaphoresListing:
    """Lists the holders and waiters of a service's semaphores for ``vsync inspect``, by name and then by token."""

    def __init__(self, machine: SemaphoresMachine) -> None:
        self._machine = machine

    def counts(self) -> dict[str, int]:
        states = Counter(_state_of(claim) for claims in self._machine.lines.values() for claim in claims)
        counts = {state: states[state] for state in ("held", "waiting", "abandoned")}
        return counts | {"grace_period": bool(self._machine.grace_mark)}

    def rows(self, part: str, after: Position) -> Iterator[tuple[Position, Row]]:
        lines = self._machine.lines
        claims = (((name, claim.token), claim) for name in lines if name.startswith(part) for claim in lines[name])
        for position, claim in sorted((each for each in claims if each[0] > after), key=itemgetter(0)):
            row = {"name": position[0], "state": _state_of(claim), "token": claim.token, "permits": claim.permits}
            yield position, row | {"process": claim.process, "session": claim.session}


class TransactionLocksListing:
    """Lists the held and the requested locks of one store for ``vsync inspect``, by key, with the holders first."""

    def __init__(self, machine: LocksMachine, store: str) -> None:
        self._machine, self._store = machine, store

    def counts(self) -> dict[str, int]:
        states = Counter(state for state, _ in self._locks())
        return {state: states[state] for state in ("held", "waiting")}

    def rows(self, part: str, after: Position) -> Iterator[tuple[Position, Row]]:
        locks = ((_position(state, lock), lock) for state, lock in self._locks() if lock.key.startswith(part))
        for position, lock in sorted((each for each in locks if each[0] > after), key=itemgetter(0)):
            mode = "scan" if lock.is_prefix else "write" if lock.writes else "read"
            row = {"name": lock.key, "state": position[1], "store": self._store, "mode": mode}
            yield position, row | {"process": lock.process}

    def _locks(self) -> Iterator[tuple[str, Lock]]:
        for state, locks in (("held", self._machine.held), ("waiting", self._machine.waiting)):
            yield from ((state, lock) for lock in locks if lock.store == self._store)


class StoreListing:
    """Lists the committed values of one store for ``vsync inspect``. Listing them takes no locks."""

    def __init__(self, table: Replicated[Table]) -> None:
        self._table = table

    def counts(self) -> dict[str, int]:
        return {"keys": len(self._table.data.values)}

    def rows(self, part: str, after: Position) -> Iterator[tuple[Position, Row]]:
        table = self._table.data
        return (((key,), {"key": key, "value": table.values[key]}) for key in table.sorted_keys(part, *after))


def _state_of(claim: Claim) -> str:
    return "abandoned" if claim.is_abandoned else "held" if claim.holds else "waiting"


def _position(state: str, lock: Lock) -> Position:
    """Return the sort key of ``lock`` in the listing, which also marks where the next page of the listing begins.

    All locks that parents have inherited from child transactions have the same ``order``. So the lock's other fields
    are included to make the key unique.
    """
    return lock.key, state, lock.order, str((lock.process, lock.home, lock.path, lock.writes, lock.is_prefix))
