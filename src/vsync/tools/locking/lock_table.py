"""Indexes the locks and lock requests of nested transactions, and finds what a request has to wait for.

A transaction is identified by a *path*: the number of the outermost transaction, followed by those of the nested ones.
A transaction together with its descendants is a *branch*, and the branch of an outermost transaction is a *family*. Two
transactions with the same parent are *siblings*.

A scan locks a prefix, and so also the keys that do not exist yet. Two locks *overlap* if they have a key in common.

Spec: Transactions (InTheWay).
Paper: Birman and Joseph 1987, section 3.11.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter, OrderedDict, defaultdict
from collections.abc import Iterator
from operator import attrgetter
from typing import Final, TypeVar

from msgspec import Struct
from msgspec.structs import replace
from sortedcontainers import SortedList

from vsync.tools.data.prefixes import keys_with
from vsync.types import Address

Path = tuple[int, ...]
BranchId = tuple[Address, str, Path]
FamilyId = BranchId
K = TypeVar("K")
INHERITED: Final = -1
"""The ``order`` of a lock that a parent transaction has inherited from a committed child.

With this fixed value, the same lock from several children compares equal, so the parent holds only one copy.
"""


class Lock(Struct, frozen=True, array_like=True, gc=False):
    """A transaction's lock on a key or a prefix, or its waiting request for that lock.

    Attributes:
        process: The process that runs the transaction.
        path: Identifies the transaction and its ancestors.
        key: The key, or the prefix if ``is_prefix`` is set.
        writes: Whether it is a write lock.
        number: Identifies the request within its process.
        store: The store of the key.
        home: The store in which the outermost transaction has begun.
        age: For a retry after a deadlock, the ``order`` of the first request that was refused. Otherwise 0.
        order: The position of the request among all requests.
    """

    process: Address
    path: Path
    key: str
    writes: bool
    number: int = 0
    store: str = ""
    home: str = ""
    is_prefix: bool = False
    age: int = 0
    order: int = 0

    @property
    def family(self) -> FamilyId:
        """The id of the outermost transaction to which this lock belongs."""
        return self.process, self.home, self.path[:1]

    @property
    def branches(self) -> list[BranchId]:
        """The ids of this lock's transaction and of all its ancestors, the outermost first."""
        return [(self.process, self.home, self.path[: depth + 1]) for depth in range(len(self.path))]

    @property
    def inherited(self) -> Lock:
        """The lock that the parent transaction inherits when this lock's transaction commits."""
        return replace(self, path=self.path[:-1], number=0, order=INHERITED)

    def descends_from(self, other: Lock) -> bool:
        """Return whether this lock's transaction is the transaction of ``other``, or is nested in it.

        Spec: Transactions!Within.
        """
        return self.path[: len(other.path)] == other.path and (self.process, self.home) == (other.process, other.home)


Locks = OrderedDict[Lock, None]
order_of: Final = attrgetter("order")


class LockQueue:
    """The granted locks and the waiting requests of one key or prefix, oldest first.

    Requests are normally granted in order. The attribute ``kin`` includes each request whose outermost transaction also
    holds or awaits an overlapping lock. Some of these requests can overtake earlier ones, so they have to be examined
    even if the first request still waits.
    """

    __slots__ = (
        "held",
        "held_writes",
        "holders",
        "is_prefix",
        "key",
        "kin",
        "waiting",
        "waiting_of",
        "waiting_writes",
        "writers_below",
    )

    def __init__(self, key: str, is_prefix: bool) -> None:
        self.key, self.is_prefix = key, is_prefix
        self.held, self.held_writes = Locks(), Locks()
        self.holders: dict[FamilyId, int] = {}  # how many locks each family holds here
        self.writers_below: dict[FamilyId, int] = {}  # each family's write locks on keys with this prefix
        self.waiting: list[Lock] = []
        self.waiting_writes: list[Lock] = []
        self.waiting_of: dict[FamilyId, dict[Lock, None]] = {}
        self.kin: dict[Lock, None] = {}


class Branch:
    """The locks and requests of a transaction and its descendants."""

    __slots__ = ("held", "waiting")

    def __init__(self) -> None:
        self.held, self.waiting = Locks(), Locks()


class _Store:
    def __init__(self) -> None:
        self.keys: dict[str, LockQueue] = {}
        self.prefixes: dict[str, LockQueue] = {}
        self.prefix_lengths: dict[int, int] = {}
        self.sorted_keys: SortedList | None = None  # those of ``keys``, from a scan until there are none


class LockTable:
    """The indexes of all locks and waiting requests, by key and by transaction.

    It makes no decision to grant or refuse.

    A ``LockQueue`` or a ``Branch`` exists only as long as it has a lock or a request.
    """

    def __init__(self) -> None:
        self.branches: dict[BranchId, Branch] = {}
        self.families_of: dict[Address, dict[FamilyId, Branch]] = {}  # the branches of the outermost transactions
        self.requests_in: dict[str, int] = {}  # how many requests wait in each store
        self._stores: defaultdict[str, _Store] = defaultdict(_Store)

    def families(self) -> dict[FamilyId, Branch]:
        """Return a map from each outermost transaction to its locks and requests, including those of its descendants.

        The oldest transaction comes first.
        """
        return {id: branch for id, branch in self.branches.items() if len(id[2]) == 1}

    def branch(self, lock: Lock) -> Branch:
        """Return all locks and requests of the transaction that owns ``lock``, and of that transaction's
        descendants.
        """
        return self.branches[lock.process, lock.home, lock.path]

    def is_waiting(self, lock: Lock) -> bool:
        """Return whether ``lock`` is a request that is still waiting."""
        return (family := self.branches.get(lock.family)) is not None and lock in family.waiting

    def queue(self, lock: Lock) -> LockQueue:
        """Return the queue of the key or prefix of ``lock``, and create it if there is none."""
        store = self._stores[lock.store]
        queues = store.prefixes if lock.is_prefix else store.keys
        if (queue := queues.get(lock.key)) is None:
            queue = queues[lock.key] = LockQueue(lock.key, lock.is_prefix)
            if lock.is_prefix:
                _count(store.prefix_lengths, len(lock.key), 1)
                queue.writers_below = Counter(x.family for each in self.overlapping(lock) for x in each.held_writes)
            elif store.sorted_keys is not None:
                store.sorted_keys.add(lock.key)
        return queue

    def overlapping(self, lock: Lock) -> list[LockQueue]:
        """Return the queues that can have locks or requests that conflict with ``lock``.

        The first is the queue of the lock's own key or prefix. For a lock on a key, the queues of the key's prefixes
        follow. For a lock on a prefix, the queues of all keys with that prefix follow.

        Spec: Transactions!Overlap.
        """
        if lock.is_prefix:
            store = self._stores[lock.store]
            if store.sorted_keys is None:
                store.sorted_keys = SortedList(store.keys)
            return [self.queue(lock), *(store.keys[key] for key in keys_with(store.sorted_keys, lock.key))]
        return [self.queue(lock), *self._prefixes_of(lock.store, lock.key)]

    def in_the_way(self, lock: Lock, queue: LockQueue) -> Iterator[Lock]:
        """Yield the earlier requests and the granted locks in ``queue`` that block the request ``lock``, nearest first.

        We stop at the first write request that itself waits for everything ahead of it. So a queue of n requests adds
        about n edges to the wait-for graph, instead of n squared.

        Spec: Transactions!InTheWay, Conflict.
        """
        if (earlier := queue.waiting if lock.writes else queue.waiting_writes) and not self._passes(lock, queue):
            for index in reversed(range(bisect_left(earlier, lock.order, key=order_of))):
                if not lock.descends_from(other := earlier[index]):
                    yield other
                    if other.writes and other not in queue.kin:
                        return
        yield from (x for x in (queue.held if lock.writes else queue.held_writes) if not lock.descends_from(x))

    def kin_behind(self, lock: Lock) -> list[Lock]:
        """Return the later requests that might overtake the waiting request ``lock`` in the queue of its key.

        When the first request for a key has to wait, the later requests normally have to wait too. The exception is a
        request whose outermost transaction already holds or awaits a lock on that key, or on a prefix of the key. The
        caller checks whether each returned request can be granted.

        The result is empty if ``lock`` is not first in its queue, or is a request for a prefix.
        """
        queue = self.queue(lock)
        if lock.is_prefix or lock != queue.waiting[0]:
            return []
        if (writer := next(reversed(queue.held_writes), None)) and not self.branch(writer).waiting:
            return []  # only the writer's own descendants could be granted, and none of them waits
        return [each for each in queue.kin if each != lock]

    def follows_sibling(self, lock: Lock) -> bool:
        """Return whether the search for deadlocks can be skipped for the newest request, ``lock``.

        Suppose that two children of one transaction request the same lock, one directly after the other. Suppose also
        that the second child has no other lock or request, and that no other queue overlaps the lock's own. Then nobody
        waits for the second child, and its ancestors wait for nothing new. So the second request cannot complete a
        deadlock, and the result for that request is True.
        """
        own, *others = self.overlapping(lock)
        branch = self.branch(lock)
        if others or len(own.waiting) < 2 or len(lock.path) < 2 or branch.held or len(branch.waiting) > 1:
            return False
        return own.waiting[-2].inherited == lock.inherited

    def goes_to_sibling(self, lock: Lock) -> bool:
        """Return whether the write lock ``lock`` would pass straight to a sibling if its transaction aborted.

        A sibling is another child of the same parent transaction. The result is True if a sibling's write request is
        first in the key's queue, and no scan overlaps the key. The caller can then let the parent hold the lock in
        between, which saves examining other requests again.
        """
        if not lock.writes or len(lock.path) < 2:
            return False
        own, *others = self.overlapping(lock)
        return not others and any(x.path != lock.path and x.inherited == lock.inherited for x in own.waiting[:1])

    def passing_by(self, lock: Lock) -> list[Lock]:
        """Return the waiting requests whose right to overtake other requests may depend on the granted lock ``lock``.

        A request may overtake earlier requests that could be waiting for a lock of its own outermost transaction. So
        when ``lock`` is granted or released, the caller has to examine the returned requests again. They all belong to
        the same outermost transaction as ``lock``.
        """
        id = lock.family
        if not (waiting := self.branches[id].waiting):
            return []
        queues = self.overlapping(lock)
        if lock.is_prefix or (lock.writes and any(each.writers_below.get(id) == 1 for each in queues)):
            return list(waiting)
        return [x for each in queues if each.is_prefix or each.holders[id] == 1 for x in each.waiting_of.get(id, ())]

    # -- Changes --------------------------------------------------------------------------------

    def enqueue(self, lock: Lock) -> None:
        """Add the waiting request ``lock`` to the indexes. The request must be newer than all others in its store."""
        id, queues = lock.family, self.overlapping(lock)
        own = queues[0]
        for queue in queues:
            if id in queue.holders or id in queue.waiting_of:
                own.kin[lock] = None
                # If there are several, they are already in ``kin``
                if len(others := queue.waiting_of.get(id, {})) == 1:
                    queue.kin |= others
        own.waiting.append(lock)
        if lock.writes:
            own.waiting_writes.append(lock)
        own.waiting_of.setdefault(id, {})[lock] = None
        _count(self.requests_in, lock.store, 1)
        for branch in self._branches_of(lock):
            branch.waiting[lock] = None

    def dequeue(self, lock: Lock) -> None:
        """Remove a waiting request from the indexes."""
        id, queue = lock.family, self.queue(lock)
        for requests in (queue.waiting, queue.waiting_writes) if lock.writes else (queue.waiting,):
            del requests[bisect_left(requests, lock.order, key=order_of)]
        del queue.waiting_of[id][lock]
        if not queue.waiting_of[id]:
            del queue.waiting_of[id]
        queue.kin.pop(lock, None)
        _count(self.requests_in, lock.store, -1)
        for branch in self._branches_of(lock):
            del branch.waiting[lock]
        self._prune(lock, queue)

    def hold(self, lock: Lock) -> None:
        """Add a granted lock to the indexes, unless they already have it."""
        if lock not in (queue := self.queue(lock)).held:
            queue.held[lock] = None
            if lock.writes:
                queue.held_writes[lock] = None
            self._count_holder(lock, queue, 1)
            for branch in self._branches_of(lock):
                branch.held[lock] = None

    def release(self, lock: Lock) -> None:
        """Remove a granted lock from the indexes."""
        del (queue := self.queue(lock)).held[lock]
        queue.held_writes.pop(lock, None)
        self._count_holder(lock, queue, -1)
        for branch in self._branches_of(lock):
            del branch.held[lock]
        self._prune(lock, queue)

    # -- Helpers --------------------------------------------------------------------------------

    def _passes(self, lock: Lock, queue: LockQueue) -> bool:
        """Return whether the request ``lock`` may overtake the earlier requests in ``queue``.

        Suppose that T holds a read lock on a key, and U waits to write that key. If T's next request for the key had to
        queue behind U, the two would deadlock. So a request may overtake if the earlier requests may be waiting for a
        lock held anywhere within its own outermost transaction.

        Spec: Transactions!Passes.
        """
        if (id := lock.family) in queue.holders or id in queue.writers_below:
            return True
        return not queue.is_prefix and any(id in each.holders for each in self._prefixes_of(lock.store, queue.key))

    def _prefixes_of(self, name: str, key: str) -> list[LockQueue]:
        if not (store := self._stores[name]).prefixes:
            return []
        lengths = (length for length in store.prefix_lengths if length <= len(key))
        return [queue for length in lengths if (queue := store.prefixes.get(key[:length]))]

    def _branches_of(self, lock: Lock) -> list[Branch]:
        if (id := lock.family) not in self.branches:
            self.branches[id] = self.families_of.setdefault(lock.process, {})[id] = Branch()
        return [self.branches.get(id) or self.branches.setdefault(id, Branch()) for id in lock.branches]

    def _count_holder(self, lock: Lock, queue: LockQueue, change: int) -> None:
        _count(queue.holders, lock.family, change)
        for above in self._prefixes_of(lock.store, lock.key) if lock.writes else ():
            _count(above.writers_below, lock.family, change)

    def _prune(self, lock: Lock, queue: LockQueue) -> None:
        for id in lock.branches:
            if not ((branch := self.branches[id]).held or branch.waiting):
                del self.branches[id]
        if (id := lock.family) not in self.branches:
            del self.families_of[lock.process][id]
            if not self.families_of[lock.process]:
                del self.families_of[lock.process]
        if not (queue.held or queue.waiting):
            store = self._stores[lock.store]
            del (store.prefixes if lock.is_prefix else store.keys)[lock.key]
            if lock.is_prefix:
                _count(store.prefix_lengths, len(lock.key), -1)
            elif not store.keys:
                store.sorted_keys = None
            elif store.sorted_keys is not None:
                store.sorted_keys.remove(lock.key)


def _count(counts: dict[K, int], key: K, change: int) -> None:
    if count := counts.get(key, 0) + change:
        counts[key] = count
    else:
        del counts[key]
