"""The search for deadlocks among transactions. This does no I/O.

The nodes of the wait-for graph are *branches*: transactions together with their descendants. There is an edge from one
branch to another if a request in the first waits for the second to end. All such requests share that edge, so a search
does not grow with the number of keys. The edges of a request are computed when a search needs them, and cached until
its queues change. No result depends on what is cached.

A search follows the edges forwards and backwards by turns, and ends as soon as either direction shows that there is no
cycle. So a long queue costs nothing for its last request, which nobody waits for, or for its first, which waits for
nobody in the queue.

Spec: Transactions (WaitsFor, Deadlocked, Yields).
Paper: Birman and Joseph 1987, section 3.11.
"""

from __future__ import annotations

import math
from bisect import bisect_left, insort
from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import chain, islice
from typing import Final

from vsync.tools.locking.lock_table import BranchId, FamilyId, K, Lock, LockQueue, LockTable
from vsync.tools.locking.wait_graph import behind

BACKWARD_STEPS: Final = 8
"""How many steps the search for a deadlock takes backwards for each step forwards.

A step forwards costs more, since it may have to compute edges of the wait-for graph.
"""

Suspect = Lock | FamilyId
"""A place at which to search for a deadlock: one waiting request, or all requests within one outermost transaction."""


class Deadlocks:
    """Finds deadlocks among the transactions in a ``LockTable``, and chooses the request to refuse.

    It caches the edges of the wait-for graph, so call ``forget`` or ``remove`` after each change of the table.
    """

    def __init__(self, table: LockTable) -> None:
        self._table = table
        self._edges: dict[BranchId, dict[BranchId, list[Lock]]] = {}  # each edge's requests, by ``_youth``
        self._known: dict[Lock, tuple[set[BranchId], LockQueue]] = {}  # the requests whose edges are cached
        self._known_in: dict[LockQueue, set[Lock]] = {}
        self._unknown: dict[FamilyId, set[Lock]] = {}

    def victim(self, suspects: Iterable[Suspect]) -> Lock | None:
        """Return the lock request to refuse in order to break a deadlock, or None if there is no deadlock.

        Only deadlocks that include one of the ``suspects`` (requests or outermost transactions) are found. Of the
        requests in those deadlocks, the youngest is chosen.
        """
        return max((lock for each in suspects for lock in self._victims_near(each)), key=_youth, default=None)

    def forget(self, requests: Iterable[Lock] = (), queues: Iterable[LockQueue] = ()) -> None:
        """Invalidate the cached wait-for edges of ``requests``, and of all requests in ``queues``.

        The next search for a deadlock computes those edges again. Call this for requests that are new, or that may now
        wait for other transactions than before.
        """
        for lock in [*requests, *(x for each in queues for x in self._known_in.get(each, ()))]:
            self._unlink(lock)
            self._unknown.setdefault(lock.family, set()).add(lock)

    def remove(self, lock: Lock) -> None:
        """Remove the request ``lock`` from the wait-for graph, because it no longer waits."""
        self._unlink(lock)
        _discard(self._unknown, lock.family, lock)

    # -- Searches -------------------------------------------------------------------------------

    def _victims_near(self, suspect: Suspect) -> list[Lock]:
        """Return the lock requests that could be refused to break the deadlocks that include ``suspect``.

        ``suspect`` is a request or an outermost transaction. A deadlock is a cycle in the wait-for graph, and several
        requests can cause the same edge. The result has the youngest request of each edge on such a cycle, and is empty
        if there is no cycle.
        """
        family = suspect.family if isinstance(suspect, Lock) else suspect
        if not (branch := self._table.branches.get(family)) or not branch.waiting:
            return []
        if isinstance(suspect, Lock):
            if suspect not in branch.waiting:
                return []
            if self._is_second_upgrade(suspect):
                return [suspect]
        sources: defaultdict[BranchId, list[BranchId]] = defaultdict(list)
        backward, may_be_cyclic = self._search_backward(family), False
        for _ in self._search_forward(suspect, sources):
            if not may_be_cyclic:
                may_be_cyclic = any(steps := list(islice(backward, BACKWARD_STEPS)))
                if not may_be_cyclic and len(steps) < BACKWARD_STEPS:
                    return []
        victims: list[Lock] = []
        for own in [id for id in sources if _family_of(id) == family]:
            if own in (before := behind(sources.__getitem__, own)):
                cycle = before & behind(lambda id: self._edges.get(id, ()), own)
                victims += (locks[-1] for id in cycle for to, locks in self._edges[id].items() if to in cycle)
        return victims

    def _is_second_upgrade(self, lock: Lock) -> bool:
        """Return whether the newest request, ``lock``, can be refused as a deadlock without a full search.

        Suppose that two transactions have read a key, and both now wait to write that key. This is the most common
        deadlock, and the general search would visit all readers of the key to find it. The result is True if ``lock``
        is the second of two such writes.

        ``lock`` must also have the lowest priority of all requests, so that the general search would choose the same
        victim.
        """
        queue = self._table.queue(lock)
        is_youngest = not lock.age and lock.store == max(self._table.requests_in)
        is_upgrade = lock.writes and lock.family in queue.holders
        return (
            is_youngest
            and is_upgrade
            and any(x.writes and x.family != lock.family and x.family in queue.holders for x in queue.kin)
        )

    def _search_forward(self, suspect: Suspect, sources: defaultdict[BranchId, list[BranchId]]) -> Iterator[None]:
        """Visit the transactions that ``suspect`` waits for, directly or indirectly, and record the edges between them.

        If a visited transaction A waits for a transaction B, then A is appended to ``sources[B]``. This generator
        yields before each step, so that the caller can stop early.
        """
        yield
        new = list(self._waits_for(suspect)) if isinstance(suspect, Lock) else [suspect]
        seen = set(new)
        while new:
            if not self._table.branches[id := new.pop()].waiting:
                continue
            for lock in self._unknown.pop(_family_of(id), ()):
                self._link(lock)
            for to in self._edges.get(id, ()):
                yield
                sources[to].append(id)
                if to not in seen:
                    seen.add(to)
                    new.append(to)

    def _search_backward(self, start: FamilyId) -> Iterator[bool]:
        """Visit the outermost transactions that may be waiting for the transaction ``start``, directly or indirectly.

        This generator yields a bool after each step. True means that the step has led back to ``start``, so there may
        be a deadlock.
        """
        new, seen = [start], {start}
        while new:
            family = self._table.branches[new.pop()]
            for lock in chain(family.held, family.waiting):
                after = lock.order if lock in family.waiting else 0
                for queue in self._table.overlapping(lock):
                    yield False
                    for other in reversed(queue.waiting if lock.writes else queue.waiting_writes):
                        if other.order <= after:
                            break
                        if not (is_own := other.descends_from(lock)) and other.family not in seen:
                            seen.add(other.family)
                            new.append(other.family)
                        yield not is_own and other.family == start

    # -- Edges ----------------------------------------------------------------------------------

    def _waits_for(self, lock: Lock) -> set[BranchId]:
        """Return the transactions that have to end before the request ``lock`` can be granted.

        Suppose that a child transaction holds a conflicting lock. When the child commits, its parent inherits the lock,
        so the request has to wait for the parent too. The result therefore has the child's outermost ancestor that does
        not also enclose the requesting transaction. The same applies to a conflicting earlier request.

        Spec: Transactions!Branch.
        """
        own, table = lock.branches, self._table
        others = (other for queue in table.overlapping(lock) for other in table.in_the_way(lock, queue))
        return {next(id for id in other.branches if id not in own) for other in others}

    def _link(self, lock: Lock) -> None:
        targets, queue = self._known[lock] = self._waits_for(lock), self._table.queue(lock)
        self._known_in.setdefault(queue, set()).add(lock)
        for id in lock.branches:
            for to in targets:
                insort(self._edges.setdefault(id, {}).setdefault(to, []), lock, key=_youth)

    def _unlink(self, lock: Lock) -> None:
        if lock not in self._known:
            return
        targets, queue = self._known.pop(lock)
        _discard(self._known_in, queue, lock)
        for id in lock.branches:
            edges = self._edges[id]
            for to in targets:
                del edges[to][bisect_left(edges[to], _youth(lock), key=_youth)]
                if not edges[to]:
                    del edges[to]
            if not edges:
                del self._edges[id]


def _youth(lock: Lock) -> tuple[float, str, int]:
    """Return the sort key that chooses the victim of a deadlock: the request with the greatest key is refused.

    A first attempt of a transaction is refused before any retry. Among retries, the victim is the one whose first
    refused request came latest. Ties are broken by the name of the store, and then by the order of the requests.

    Spec: Transactions!Yields.
    """
    return lock.age or math.inf, lock.store, lock.order


def _family_of(id: BranchId) -> FamilyId:
    return id[0], id[1], id[2][:1]


def _discard(index: dict[K, set[Lock]], key: K, lock: Lock) -> None:
    if key in index:
        index[key].discard(lock)
        if not index[key]:
            del index[key]
