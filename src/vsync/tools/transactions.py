"""Transactions: nested, with two-phase locking, on a replicated table that ``Recovery`` makes durable.

A transaction buffers its writes. Its commit is one update of the table; its locks are released after that.

Spec: Transactions.
Paper: Birman and Joseph 1987, section 3.11.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import ChainMap
from collections.abc import AsyncIterator, Callable
from itertools import count
from typing import TYPE_CHECKING, Generic

from vsync.compat import keep_old_names
from vsync.node import Excluded, Refused
from vsync.node.bodies import decoder_of
from vsync.node.events import T
from vsync.tools.boards import replicated_table, stored
from vsync.tools.client import ANY
from vsync.tools.locks import Lock, LocksMachine, Outcomes, Path
from vsync.tools.replicated import LOGGED
from vsync.tools.request import Request
from vsync.tools.semaphores import Deadlock
from vsync.tools.service import Service
from vsync.tools.states import AttributeState

if TYPE_CHECKING:
    from typing_extensions import TypeForm


class Store(Generic[T]):
    """A replicated key-value store with nested transactions, for the members of a service.

    Committed transactions are strictly serializable, by two-phase locking, and durable if the service has
    ``Recovery``. A transaction covers one store, and so does deadlock detection.

    Args:
        service: The service, which must not have joined yet.
        name: The name of the store, unique within the service.
        values: The type ``T`` of the values. Every member checks it.

    Raises:
        Refused: The name is taken, or the service has joined.
    """

    def __init__(self, service: Service, name: str, values: TypeForm[T] = ANY) -> None:
        self.service = service
        self._decode: Callable[[bytes], T] = decoder_of(values)
        self._table = replicated_table(service, name, self._decode)
        self._locks = LocksMachine()
        self._granted: dict[int, bool | None] = {}
        self._running: dict[Transaction[T], object] = {}  # of this member, with their tasks
        service.filter(
            lambda request: request.entry != f"update {name}" or request.sender in service.group.view.members
        )
        self._numbers = count(1)
        self._send_lock = service._member.add_member_entry(f"lock {name}", self._lock_requested)
        self._send_end = service._member.add_member_entry(f"end {name}", self._end_requested)
        service.states[f"locks {name}"] = AttributeState(self, "_locks", LocksMachine)
        service.on_view(lambda view: self._record_outcomes(self._locks.fail(service.group.view.members)))

    @contextlib.asynccontextmanager
    async def transaction(self, parent: Transaction[T] | None = None) -> AsyncIterator[Transaction[T]]:
        """Run a transaction in an ``async with`` block. It commits at the end, and aborts if the block raises.

        Several may run at once in different tasks. If a commit is cancelled or raises, its outcome is unknown.

        Args:
            parent: The transaction of which this is a child; the same as ``parent.nested()``.

        Yields:
            The transaction.

        Raises:
            Refused: The service is not a member, the parent is not active, or this task already has a transaction.
            Excluded: This member has failed, and can no longer commit.
        """
        self.service._member.check_open()
        if parent and parent not in self._running:
            raise Refused("the parent is not an active transaction of this store")
        if parent is None and asyncio.current_task() in self._running.values():
            raise Refused("this task already has a transaction, and a second one could deadlock with it: use nested()")
        path = (*parent._path, next(self._numbers)) if parent else (next(self._numbers),)
        transaction, commits = Transaction(self, path, parent), False
        self._running[transaction] = asyncio.current_task()
        try:
            yield transaction
            transaction._check_usable()
            transaction._has_ended, writes = True, transaction._writes.maps[0]
            if parent:
                parent._writes.update(writes)
            elif writes or LOGGED in self.service._member.entries.required:  # what it has read may not be logged yet
                await self.service._member.process.wait_for_capacity((self.service.group.address,))
                self.service._member.check_open()  # else its locks are gone
                await self._table.update(dict(writes))
            commits = True
        finally:
            transaction._has_ended = True
            del self._running[transaction]
            with contextlib.suppress(Refused, Excluded):
                self._send_end((path, commits))

    async def snapshot(self) -> dict[str, T]:
        """Read all committed values from this member's replica, without locks or multicasts.

        The read is sequentially consistent, and has each transaction entirely or not at all.

        Returns:
            The values by key.

        Raises:
            Refused: The service is not a member.
            Excluded: This member has failed.
        """
        return {key: self._decode(data) for key, data in (await self._table.current()).values.items()}

    async def _lock(self, transaction: Transaction[T], key: str, *, writes: bool) -> None:
        """Wait for a lock, or raise ``Deadlock``."""
        transaction._check_usable()
        number = self._send_lock((transaction._path, key, writes))
        self._granted[number] = None
        try:
            await self.service.until(lambda: self._granted[number] is not None or not transaction.is_active)
        finally:
            is_granted = self._granted.pop(number)
        await self.service._member.doubts.settled()
        transaction._check_usable()
        if not is_granted:
            raise Deadlock(f"waiting for {key!r} would deadlock: let the transaction abort, and retry it")

    def _lock_requested(self, request: Request[tuple[Path, str, bool]]) -> None:
        self._record_outcomes(self._locks.ask(Lock(request.sender, *request.body, request._ask.number)))

    def _end_requested(self, request: Request[tuple[Path, bool]]) -> None:
        self._record_outcomes(self._locks.end(request.sender, request.body[0], commits=request.body[1]))

    def _record_outcomes(self, outcomes: Outcomes) -> None:
        for lock, is_granted in outcomes:
            if lock.process == self.service.me and lock.number in self._granted:
                self._granted[lock.number] = is_granted


class Transaction(Generic[T]):
    """A transaction of a ``Store``. It sees what is committed, and what it and its ancestors have written.

    ``Store.transaction`` and ``nested`` make transactions.
    """

    def __init__(self, store: Store[T], path: Path, parent: Transaction[T] | None) -> None:
        self._path = path
        self._writes: ChainMap[str, bytes | None] = parent._writes.new_child() if parent else ChainMap()
        self._has_ended = False
        self._store, self._parent = store, parent

    @property
    def is_active(self) -> bool:
        """Whether neither its block has ended, nor that of an ancestor."""
        return not self._has_ended and (self._parent is None or self._parent.is_active)

    def _check_usable(self) -> None:
        """Raise ``Refused`` unless it is active and no child is; ``Excluded`` if its service is excluded."""
        self._store.service._member.check_open()
        if not self.is_active:
            raise Refused("the transaction is not active: its block has ended, or that of its parent")
        if any(each._path[:-1] == self._path for each in self._store._running):
            raise Refused("the transaction has an active child: use the child, or wait for its end")

    def nested(self) -> contextlib.AbstractAsyncContextManager[Transaction[T]]:
        """Run a child transaction in an ``async with`` block. It can abort alone; children may run concurrently.

        Returns:
            A context manager, as from ``Store.transaction``. On commit, the parent inherits its writes and locks.
        """
        return self._store.transaction(self)

    async def get(self, key: str, *, for_update: bool = False) -> T | None:
        """Lock a key and read its value.

        Args:
            key: The key.
            for_update: Take the write lock at once. Without it, two transactions that read a key and then write it
                deadlock.

        Returns:
            The value, or None if the key has none.

        Raises:
            Deadlock: Waiting for the lock would deadlock. Let the outermost block end, and retry.
            Refused: The transaction has ended or has an active child.
            Excluded: This member has failed.
        """
        stored(key, None, self._store._decode)
        await self._store._lock(self, key, writes=bool(for_update))
        data = self._writes.get(key, self._store._table.data.values.get(key))
        return None if data is None else self._store._decode(data)

    async def put(self, key: str, value: T | None) -> None:
        """Lock a key and write its value. Others see it after the outermost transaction has committed.

        Args:
            key: The key.
            value: The new value; None deletes the key.

        Raises:
            Deadlock: Waiting for the lock would deadlock. Let the outermost block end, and retry.
            Refused: The transaction has ended or has an active child, or the value has another type.
            Excluded: This member has failed.
        """
        data = stored(key, value, self._store._decode)
        await self._store._lock(self, key, writes=True)
        self._writes[key] = data


keep_old_names(__name__)
