"""The locks of nested transactions on the stores of one service, as each member computes them. This does no I/O.

A transaction is a path: its number, and those of its subtransactions. The outermost one and its descendants are a
*family*. A transaction may have a lock that only its ancestors hold. When it commits, its parent inherits its locks;
those of the outermost are released (Moss 1981). A scan locks a prefix, and so also the keys that do not exist yet.

Each key has a queue, and an input looks only at the queues that it touches. Two facts allow that. If the first request
of a queue has to wait, so have all later ones, except those whose family has another lock or request there (``kin``).
And no deadlock outlasts an input, so a new one includes a request of a family that this input has changed.

Spec: Transactions.
Paper: Birman and Joseph 1987, section 3.11.
"""

from __future__ import annotations

import heapq
import math
from collections import Counter, OrderedDict, defaultdict
from collections.abc import Collection, Iterable, Iterator
from itertools import chain, islice
from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from vsync.tools.wait_graph import behind
from vsync.types import Address

Path = tuple[int, ...]
FamilyId = tuple[Address, str, int]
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
        return self.process, self.home, self.path[0]

    def descends_from(self, other: Lock) -> bool:
        """Whether its transaction is that of the other lock, or a descendant.  Spec: Transactions!Within."""
        return self.path[: len(other.path)] == other.path and (self.process, self.home) == (other.process, other.home)


Locks = OrderedDict[Lock, None]
Outcomes = list[tuple[Lock, bool]]


class _Side:
    """The locks, or the requests, of one queue, oldest first."""

    __slots__ = ("all", "families", "writers")

    def __init__(self) -> None:
        self.all, self.writers = Locks(), Locks()
        self.families: dict[FamilyId, int] = {}

    def add(self, lock: Lock) -> None:
        self.all[lock] = None
        self.families[lock.family] = self.families.get(lock.family, 0) + 1
        if lock.writes:
            self.writers[lock] = None

    def remove(self, lock: Lock) -> None:
        del self.all[lock]
        self.writers.pop(lock, None)
        if count := self.families.pop(family := lock.family) - 1:
            self.families[family] = count

    def against(self, lock: Lock) -> Locks:
        """Spec: Transactions!Conflict."""
        return self.all if lock.writes else self.writers


class _Queue:
    __slots__ = ("held", "is_prefix", "key", "kin", "waiting")

    def __init__(self, key: str, is_prefix: bool) -> None:
        self.key, self.is_prefix = key, is_prefix
        self.held, self.waiting = _Side(), _Side()
        self.kin: dict[Lock, None] = {}


class _Store:
    def __init__(self) -> None:
        self.keys: dict[str, _Queue] = {}
        self.prefixes: dict[str, _Queue] = {}
        self.prefix_lengths = Counter[int]()


class _Family:
    __slots__ = ("held", "waiting")

    def __init__(self) -> None:
        self.held: dict[Path, dict[Lock, None]] = {}
        self.waiting: dict[Lock, None] = {}

    def locks(self) -> Iterator[Lock]:
        return chain.from_iterable(self.held.values())


class LocksMachine:
    """Each input returns the requests that it grants, and those that it refuses to end a deadlock."""

    def __init__(self) -> None:
        self.requests = 0
        self._stores: defaultdict[str, _Store] = defaultdict(_Store)
        self._families: dict[FamilyId, _Family] = {}

    @property
    def held(self) -> list[Lock]:
        """All locks."""
        return [lock for family in self._families.values() for lock in family.locks()]

    @property
    def waiting(self) -> list[Lock]:
        """All requests that wait, oldest first."""
        return sorted((x for family in self._families.values() for x in family.waiting), key=lambda x: x.order)

    def load(self, store: str, held: Iterable[Lock], waiting: Iterable[Lock], requests: int) -> None:
        """Replace the locks and requests of a store. Those of an older release have no store, home or order."""
        for lock in [each for each in self.held + self.waiting if each.store == store]:
            self._remove(lock)
        self.requests = max(self.requests, requests)
        for locks, add in ((held, self._hold), (waiting, self._enqueue)):
            for lock in locks:
                self.requests += not lock.order
                add(lock if lock.order else replace(lock, store=store, home=store, order=self.requests))

    # -- Inputs ---------------------------------------------------------------------------------

    def ask(self, lock: Lock) -> Outcomes:
        """Spec: Transactions!Ask."""
        self.requests += 1
        self._enqueue(lock := replace(lock, order=self.requests))
        return self._settle([lock], {lock.family})

    def end(self, process: Address, path: Path, *, commits: bool, home: str = "") -> Outcomes:
        """Spec: Transactions!Commit, Abort."""
        if not path or not (family := self._families.get(id := (process, home, path[0]))):
            return []
        if commits and len(path) > 1:
            for lock in list(family.held.get(path, ())):
                if (own := replace(lock, path=path[:-1], number=0, order=INHERITED)) not in family.held.get(
                    own.path, ()
                ):
                    self._hold(own)
        ending = [lock for of, locks in family.held.items() if of[: len(path)] == path for lock in locks]
        return self._drop(ending + [lock for lock in family.waiting if lock.path[: len(path)] == path], {id})

    def fail(self, members: Collection[Address]) -> Outcomes:
        """Abort the transactions of all other processes.  Spec: Transactions!Fail."""
        failed = [family for id, family in self._families.items() if id[0] not in members]
        return self._drop([lock for family in failed for lock in (*family.locks(), *family.waiting)], set())

    # -- Decisions ------------------------------------------------------------------------------

    def _in_the_way(self, lock: Lock, queues: Iterable[_Queue]) -> Iterator[Lock]:
        """What a request waits for in these queues.  Spec: Transactions!InTheWay."""
        for queue in queues:
            yield from (each for each in queue.held.against(lock) if not lock.descends_from(each))
            if (earlier := queue.waiting.against(lock)) and not self._passes(lock, queue):
                for each in earlier:
                    if each.order >= lock.order:
                        break
                    if not lock.descends_from(each):
                        yield each

    def _passes(self, lock: Lock, queue: _Queue) -> bool:
        """Whether those in this queue may be waiting for the family of the request.  Spec: Transactions!Passes."""
        if (id := lock.family) in queue.held.families:
            return True
        if queue.is_prefix:
            own = self._families[id].locks()
            return any(x.writes and x.store == lock.store and x.key.startswith(queue.key) for x in own)
        return any(id in each.held.families for each in self._prefixes_of(lock.store, queue.key))

    def _victim(self, families: Iterable[FamilyId]) -> Lock | None:
        """The request to refuse among those that wait for themselves.  Spec: Transactions!Deadlocked, Yields."""
        graph, stuck = _WaitGraph(self), set[Lock]()
        for family in filter(None, map(self._families.get, families)):
            for lock in family.waiting if family.waiting and self._is_waited_for(family) else ():
                if lock not in stuck and lock in (far := behind(graph.waits_for, lock)):
                    waited_for_by = defaultdict(list)
                    for each in far:
                        for other in graph.waits_for(each):
                            waited_for_by[other].append(each)
                    stuck |= behind(waited_for_by.__getitem__, lock)
        return max(stuck, key=lambda lock: (lock.age or math.inf, lock.store, lock.order), default=None)

    def _is_waited_for(self, family: _Family) -> bool:
        """Whether a request may be waiting for this family. If not, it is in no deadlock."""
        if any(queue.waiting.all for lock in family.locks() for queue in self._overlapping(lock)):
            return True
        return any(
            queue.waiting.all and next(reversed(queue.waiting.all)).order > lock.order
            for lock in family.waiting
            for queue in self._overlapping(lock)
        )

    def _settle(self, candidates: list[Lock], changed: set[FamilyId]) -> Outcomes:
        """Grant those of these requests that are free, and those behind them.  Spec: Transactions!Settled."""
        outcomes: Outcomes = []
        heap: list[tuple[int, Lock]] = []
        while True:
            for lock in candidates:
                heapq.heappush(heap, (lock.order, lock))
            candidates = []
            if heap:
                _, lock = heapq.heappop(heap)
                family = self._families[lock.family]
                if lock in family.waiting and not any(self._in_the_way(lock, self._overlapping(lock))):
                    self._hold(lock)
                    self._dequeue(lock)
                    outcomes.append((lock, True))
                    changed.add(lock.family)
                    candidates = [*islice(self._queue(lock).waiting.all, 1), *family.waiting]
            elif victim := self._victim(changed):
                outcomes.append((victim, False))
                candidates = self._freed_by([victim])
            else:
                return outcomes

    def _drop(self, locks: list[Lock], changed: set[FamilyId]) -> Outcomes:
        return self._settle(self._freed_by(locks), changed)

    def _freed_by(self, locks: list[Lock]) -> list[Lock]:
        """Remove locks and requests, and return the requests that may be free now."""
        touched = dict.fromkeys(queue for lock in locks for queue in self._overlapping(lock))
        for lock in locks:
            self._remove(lock)
        return [
            lock
            for queue in touched
            for lock in (queue.waiting.all if queue.is_prefix else chain(islice(queue.waiting.all, 1), queue.kin))
        ]

    # -- Indexes --------------------------------------------------------------------------------

    def _queue(self, lock: Lock) -> _Queue:
        store = self._stores[lock.store]
        queues = store.prefixes if lock.is_prefix else store.keys
        if (queue := queues.get(lock.key)) is None:
            queue = queues[lock.key] = _Queue(lock.key, lock.is_prefix)
            if lock.is_prefix:
                store.prefix_lengths[len(lock.key)] += 1
        return queue

    def _overlapping(self, lock: Lock) -> list[_Queue]:
        """Its own queue, and then the others in which it can conflict.  Spec: Transactions!Overlap."""
        if lock.is_prefix:
            keys = self._stores[lock.store].keys
            return [self._queue(lock), *(queue for key, queue in keys.items() if key.startswith(lock.key))]
        return [self._queue(lock), *self._prefixes_of(lock.store, lock.key)]

    def _prefixes_of(self, name: str, key: str) -> list[_Queue]:
        store = self._stores[name]
        lengths = (length for length in store.prefix_lengths if length <= len(key))
        return [queue for length in lengths if (queue := store.prefixes.get(key[:length]))] if store.prefixes else []

    def _family(self, lock: Lock) -> _Family:
        return self._families.get(lock.family) or self._families.setdefault(lock.family, _Family())

    def _enqueue(self, lock: Lock) -> None:
        family, id = self._family(lock), lock.family
        family.waiting[lock] = None
        if any(id in each.held.families or id in each.waiting.families for each in self._overlapping(lock)):
            for each in family.waiting:
                self._queue(each).kin[each] = None
        self._queue(lock).waiting.add(lock)

    def _dequeue(self, lock: Lock) -> None:
        del self._families[lock.family].waiting[lock]
        (queue := self._queue(lock)).waiting.remove(lock)
        queue.kin.pop(lock, None)

    def _hold(self, lock: Lock) -> None:
        self._family(lock).held.setdefault(lock.path, {})[lock] = None
        self._queue(lock).held.add(lock)

    def _remove(self, lock: Lock) -> None:
        family, queue, store = self._families[lock.family], self._queue(lock), self._stores[lock.store]
        if lock in family.waiting:
            self._dequeue(lock)
        else:
            queue.held.remove(lock)
            del family.held[lock.path][lock]
            if not family.held[lock.path]:
                del family.held[lock.path]
        if not (family.held or family.waiting):
            del self._families[lock.family]
        if not (queue.held.all or queue.waiting.all):
            del (store.prefixes if lock.is_prefix else store.keys)[lock.key]
            if lock.is_prefix:
                store.prefix_lengths -= Counter([len(lock.key)])


class _WaitGraph:
    """Who waits for whom, as far as one search needs it.  Spec: Transactions!WaitsFor.

    A request behind a writer gets an edge to that writer, and none to what the writer waits for in their queue. That
    keeps the same paths, with as many edges as requests instead of their square.
    """

    def __init__(self, machine: LocksMachine) -> None:
        self._machine = machine
        self._blockers: dict[Lock, list[Lock]] = {}

    def waits_for(self, lock: Lock) -> Iterator[Lock]:
        """The requests that have to be granted before those in its way end, or pass to one of its ancestors."""
        machine = self._machine
        own, *others = machine._overlapping(lock)
        if lock not in self._blockers:
            self._sweep(own)
        for other in chain(self._blockers[lock], machine._in_the_way(lock, others)):
            depth = 1  # Spec: Transactions!Branch
            while other.family == lock.family and other.path[:depth] == lock.path[:depth]:
                depth += 1
            waiting = machine._families[other.family].waiting
            yield from (each for each in waiting if each.path[:depth] == other.path[:depth])

    def _sweep(self, queue: _Queue) -> None:
        before, writers = list(queue.held.all), list(queue.held.writers)
        for lock in queue.waiting.all:
            if lock in queue.kin:
                self._blockers[lock] = list(self._machine._in_the_way(lock, [queue]))
            else:
                self._blockers[lock] = (before if lock.writes else writers).copy()
                if lock.writes:
                    before, writers = [], []
            before.append(lock)
            writers += [lock] * lock.writes
