"""The locks and requests of nested transactions, by key and by transaction, and what is in the way of a request.

A transaction is a path: its number, and those of its subtransactions. With its descendants it is a *branch*, and the
branch of an outermost one is a *family*. A scan locks a prefix, and so also the keys that do not exist yet.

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
"""The ``order`` of a lock that a parent has from a child. Such locks of one key are equal, so it keeps one."""


class Lock(Struct, frozen=True, array_like=True, gc=False):
    """A lock, or the request with this ``number`` for one. ``order`` is its position among all requests.

    ``home`` is the store in which its family has begun. A transaction that is retried after a deadlock has an ``age``:
    the ``order`` of the request that was refused first.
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
        """What it shares with the locks of all ancestors and descendants."""
        return self.process, self.home, self.path[:1]

    @property
    def branches(self) -> list[BranchId]:
        """The branches that it is in, the outermost first."""
        return [(self.process, self.home, self.path[: depth + 1]) for depth in range(len(self.path))]

    @property
    def inherited(self) -> Lock:
        """The lock that its parent has once it commits."""
        return replace(self, path=self.path[:-1], number=0, order=INHERITED)

    def descends_from(self, other: Lock) -> bool:
        """Whether its transaction is that of the other lock, or a descendant.  Spec: Transactions!Within."""
        return self.path[: len(other.path)] == other.path and (self.process, self.home) == (other.process, other.home)


Locks = OrderedDict[Lock, None]
order_of: Final = attrgetter("order")


class LockQueue:
    """The locks of one key or prefix, and its requests, oldest first.

    The ``kin`` include each request whose family has another lock or request that overlaps it.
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
        self.holders: dict[FamilyId, int] = {}  # how many locks each has
        self.writers_below: dict[FamilyId, int] = {}  # how many write locks each has on keys with this prefix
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
    """Indexes only: it grants and refuses nothing. A queue or a branch exists as long as it has a lock or a request."""

    def __init__(self) -> None:
        self.branches: dict[BranchId, Branch] = {}
        self.families_of: dict[Address, dict[FamilyId, Branch]] = {}  # the branches of the outermost transactions
        self.requests_in: dict[str, int] = {}  # how many wait in each store
        self._stores: defaultdict[str, _Store] = defaultdict(_Store)

    def families(self) -> dict[FamilyId, Branch]:
        """The branches of the outermost transactions, oldest first."""
        return {id: branch for id, branch in self.branches.items() if len(id[2]) == 1}

    def branch(self, lock: Lock) -> Branch:
        """The branch of its own transaction."""
        return self.branches[lock.process, lock.home, lock.path]

    def is_waiting(self, lock: Lock) -> bool:
        """Whether this is a request that waits."""
        return (family := self.branches.get(lock.family)) is not None and lock in family.waiting

    def queue(self, lock: Lock) -> LockQueue:
        """The queue of its key or prefix."""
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
        """Its own queue, and then the others in which it can conflict.  Spec: Transactions!Overlap."""
        if lock.is_prefix:
            store = self._stores[lock.store]
            if store.sorted_keys is None:
                store.sorted_keys = SortedList(store.keys)
            return [self.queue(lock), *(store.keys[key] for key in keys_with(store.sorted_keys, lock.key))]
        return [self.queue(lock), *self._prefixes_of(lock.store, lock.key)]

    def in_the_way(self, lock: Lock, queue: LockQueue) -> Iterator[Lock]:
        """What a request waits for in a queue, the nearest first.  Spec: Transactions!InTheWay, Conflict.

        This ends at a writer that waits for all the rest itself. So a queue has as many waits as requests, instead of
        their square.
        """
        if (earlier := queue.waiting if lock.writes else queue.waiting_writes) and not self._passes(lock, queue):
            for index in reversed(range(bisect_left(earlier, lock.order, key=order_of))):
                if not lock.descends_from(other := earlier[index]):
                    yield other
                    if other.writes and other not in queue.kin:
                        return
        yield from (x for x in (queue.held if lock.writes else queue.held_writes) if not lock.descends_from(x))

    def kin_behind(self, lock: Lock) -> list[Lock]:
        """If this is the first request for a key and has to wait, the later ones that may be free nevertheless."""
        queue = self.queue(lock)
        if lock.is_prefix or lock != queue.waiting[0]:
            return []
        if (writer := next(reversed(queue.held_writes), None)) and not self.branch(writer).waiting:
            return []  # only that branch could get past the writer
        return [each for each in queue.kin if each != lock]

    def follows_sibling(self, lock: Lock) -> bool:
        """Whether the newest request is all that its branch has, and comes right after an equal one of a sibling.

        Nobody waits for its branch then, and its ancestors wait for nothing new, so it completes no deadlock.
        """
        own, *others = self.overlapping(lock)
        branch = self.branch(lock)
        if others or len(own.waiting) < 2 or len(lock.path) < 2 or branch.held or len(branch.waiting) > 1:
            return False
        return own.waiting[-2].inherited == lock.inherited

    def goes_to_sibling(self, lock: Lock) -> bool:
        """Whether a sibling gets this write lock as soon as its holder aborts."""
        if not lock.writes or len(lock.path) < 2:
            return False
        own, *others = self.overlapping(lock)
        return not others and any(x.path != lock.path and x.inherited == lock.inherited for x in own.waiting[:1])

    def passing_by(self, lock: Lock) -> list[Lock]:
        """The requests that may pass others only because their family holds this lock."""
        id = lock.family
        if not (waiting := self.branches[id].waiting):
            return []
        queues = self.overlapping(lock)
        if lock.is_prefix or (lock.writes and any(each.writers_below.get(id) == 1 for each in queues)):
            return list(waiting)
        return [x for each in queues if each.is_prefix or each.holders[id] == 1 for x in each.waiting_of.get(id, ())]

    # -- Changes --------------------------------------------------------------------------------

    def enqueue(self, lock: Lock) -> None:
        """Add a request, which is younger than the others of its store."""
        id, queues = lock.family, self.overlapping(lock)
        own = queues[0]
        for queue in queues:
            if id in queue.holders or id in queue.waiting_of:
                own.kin[lock] = None
                if len(others := queue.waiting_of.get(id, {})) == 1:  # several are kin already
                    queue.kin |= others
        own.waiting.append(lock)
        if lock.writes:
            own.waiting_writes.append(lock)
        own.waiting_of.setdefault(id, {})[lock] = None
        _count(self.requests_in, lock.store, 1)
        for branch in self._branches_of(lock):
            branch.waiting[lock] = None

    def dequeue(self, lock: Lock) -> None:
        """Remove a request."""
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
        """Add a lock, unless it is there."""
        if lock not in (queue := self.queue(lock)).held:
            queue.held[lock] = None
            if lock.writes:
                queue.held_writes[lock] = None
            self._count_holder(lock, queue, 1)
            for branch in self._branches_of(lock):
                branch.held[lock] = None

    def release(self, lock: Lock) -> None:
        """Remove a lock."""
        del (queue := self.queue(lock)).held[lock]
        queue.held_writes.pop(lock, None)
        self._count_holder(lock, queue, -1)
        for branch in self._branches_of(lock):
            del branch.held[lock]
        self._prune(lock, queue)

    # -- Helpers --------------------------------------------------------------------------------

    def _passes(self, lock: Lock, queue: LockQueue) -> bool:
        """Whether those in this queue may be waiting for the family of the request.  Spec: Transactions!Passes."""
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
