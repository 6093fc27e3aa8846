"""Transactions: nested, with two-phase locks, on a replicated table that ``Recovery`` keeps on stable storage.

A transaction keeps what it writes to itself. Its commit is one update of the table; its locks end after that.

Spec: Transactions.
Paper: Birman and Joseph 1987, section 3.11.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import ChainMap
from collections.abc import AsyncIterator, Callable
from itertools import count
from typing import Generic

from vsync.node import Excluded, Refused
from vsync.node.bodies import decoder_of
from vsync.tools.boards import replicated_table, stored
from vsync.tools.client import ANY, T
from vsync.tools.locks import Lock, LocksMachine, Outcomes, Path
from vsync.tools.replicated import LOGGED
from vsync.tools.request import Request
from vsync.tools.semaphores import Deadlock
from vsync.tools.service import Kept, Service


class Store(Generic[T]):
    """The table with this name, whose values have this type."""

    def __init__(self, service: Service, name: str, values: type[T] = ANY) -> None:
        self.service = service
        self.decode: Callable[[bytes], T] = decoder_of(values)
        self.table = replicated_table(service, name, self.decode)
        self.locks = LocksMachine()
        self._granted: dict[int, bool | None] = {}
        self.running: dict[Transaction[T], object] = {}  # of this member, with their tasks
        service.filter(
            lambda request: request.entry != f"update {name}" or request.sender in service.group.view.members
        )
        self._numbers = count(1)
        self._send_lock = service.among_members(f"lock {name}", self._lock)
        self._send_end = service.among_members(f"end {name}", self._end)
        service.states[f"locks {name}"] = Kept(self, "locks", LocksMachine)
        service.on_view(lambda view: self._tell(self.locks.fail(service.group.view.members)))

    @contextlib.asynccontextmanager
    async def transaction(self, parent: Transaction[T] | None = None) -> AsyncIterator[Transaction[T]]:
        """Begin; commit at the end of the block, or abort if it raises. Several may run at once, also in one parent.

        Errors: ``Excluded`` in any task, once the service is. From a commit, it leaves the outcome unknown.
        """
        self.service.must_be_open()
        if parent and parent not in self.running:
            raise Refused("expected a parent of this store that runs; another came")
        if parent is None and asyncio.current_task() in self.running.values():
            raise Refused("expected one transaction in a task, for a second could wait for it: use nested()")
        path = (*parent.path, next(self._numbers)) if parent else (next(self._numbers),)
        transaction, commits = Transaction(self, path, parent), False
        self.running[transaction] = asyncio.current_task()
        try:
            yield transaction
            transaction.must_run()
            transaction.has_ended, writes = True, transaction.writes.maps[0]
            if parent:
                parent.writes.update(writes)
            elif writes or LOGGED in self.service.entries.required:  # what it has read may not be logged yet
                await self.service.caller.process.room((self.service.group.address,))
                self.service.must_be_open()  # else its locks are gone
                await self.table.update(writes)
            commits = True
        finally:
            transaction.has_ended = True
            del self.running[transaction]
            with contextlib.suppress(Refused, Excluded):
                self._send_end((path, commits))

    async def lock(self, transaction: Transaction[T], key: str, *, writes: bool) -> None:
        """Wait for a lock.  Errors: ``Deadlock``."""
        transaction.must_run()
        number = self._send_lock((transaction.path, key, writes))
        self._granted[number] = None
        try:
            await self.service.until(lambda: self._granted[number] is not None or not transaction.runs)
        finally:
            is_granted = self._granted.pop(number)
        await self.service.doubts.settled()
        transaction.must_run()
        if not is_granted:
            raise Deadlock(f"to wait for {key!r} is a deadlock: let the transaction abort, and begin it again")

    def _lock(self, request: Request[tuple[Path, str, bool]]) -> None:
        self._tell(self.locks.ask(Lock(request.sender, *request.body, request.ask.number)))

    def _end(self, request: Request[tuple[Path, bool]]) -> None:
        self._tell(self.locks.end(request.sender, request.body[0], commits=request.body[1]))

    def _tell(self, outcomes: Outcomes) -> None:
        for lock, is_granted in outcomes:
            if lock.process == self.service.me and lock.number in self._granted:
                self._granted[lock.number] = is_granted


class Transaction(Generic[T]):
    """It sees what is committed, and what it and its ancestors have written. Each call may raise ``Deadlock``."""

    def __init__(self, store: Store[T], path: Path, parent: Transaction[T] | None) -> None:
        self.path = path
        self.writes: ChainMap[str, bytes | None] = parent.writes.new_child() if parent else ChainMap()
        self.has_ended = False
        self._store, self._parent = store, parent

    @property
    def runs(self) -> bool:
        """Whether neither its block has ended, nor that of an ancestor."""
        return not self.has_ended and (self._parent is None or self._parent.runs)

    def must_run(self) -> None:
        """Raise ``Refused`` unless it runs, and no child does; ``Excluded`` if its service is."""
        self._store.service.must_be_open()
        if not self.runs:
            raise Refused("expected a transaction that runs, but its block has ended, or that of its parent")
        if any(each.path[:-1] == self.path for each in self._store.running):
            raise Refused("expected a transaction without a child that runs: use the child, or wait for its end")

    def nested(self) -> contextlib.AbstractAsyncContextManager[Transaction[T]]:
        """A subtransaction, which can abort alone."""
        return self._store.transaction(self)

    async def get(self, key: str, *, for_update: bool = False) -> T | None:
        """The value of a key, or None. Two that read a key and then write it deadlock, unless they say so here."""
        stored(key, None, self._store.decode)
        await self._store.lock(self, key, writes=bool(for_update))
        data = self.writes.get(key, self._store.table.data.values.get(key))
        return None if data is None else self._store.decode(data)

    async def put(self, key: str, value: T | None) -> None:
        """Set the value of a key. None takes it away."""
        data = stored(key, value, self._store.decode)
        await self._store.lock(self, key, writes=True)
        self.writes[key] = data
