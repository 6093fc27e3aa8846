"""The replicated data of a ``Queue``: its jobs, and the claims of workers. It does no I/O.

A worker claims the next job under a ticket of its own. If there is none, the claim waits in line, and is *offered* one
later; the worker then repeats its ``Take``. Only a ``Take`` starts an attempt, so a worker that fails while it waits
uses up none. All changes of workers are idempotent, and can be repeated after a restart of the service.

Spec: Ownership (Take, Settle, Reap).
"""

from __future__ import annotations

import heapq
from collections import Counter, OrderedDict
from collections.abc import AsyncIterator
from copy import copy
from itertools import chain
from typing import Final, Literal, assert_never

from msgspec import Raw, Struct
from msgspec.structs import astuple, replace

from vsync.node.values.bodies import decoder_of, encoded
from vsync.node.values.eras import first_count
from vsync.tools.data.hosted import Signals, chunks_of, page_of
from vsync.tools.members.replica import Snapshot
from vsync.types import COUNT_BITS

FORMAT: Final = "vsync queue 1"

Outcome = Literal["done", "failed", "unused"]


class Stored(Struct, frozen=True, array_like=True, gc=False):
    """A job. Among those of its priority, the one with the smallest ``place`` comes first."""

    id: int
    body: bytes
    priority: int
    attempts_max: int
    key: str
    place: int
    attempts: int = 0


class Taken(Stored, frozen=True):
    """A job as its worker gets it. The fencing ``token`` is 0 if a member of an older release has answered."""

    token: int = 0


class Claim(Struct, array_like=True, gc=False):
    """A worker's wish for one job. It waits while ``job`` is None."""

    ticket: str
    owner: str
    job: Stored | None = None
    is_started: bool = False


class Put(Struct, array_like=True, gc=False, tag=0):
    """Add a job, unless one with this key is in the queue. An ``attempts_max`` of 0 is no limit."""

    body: bytes
    priority: int
    attempts_max: int
    key: str


class Take(Struct, array_like=True, gc=False, tag=1):
    """Make a claim, or start the job that it was offered."""

    ticket: str
    owner: str


class Settle(Struct, array_like=True, gc=False, tag=2):
    """End a claim."""

    ticket: str
    outcome: Outcome


class Reap(Struct, array_like=True, tag=3):
    """End the claims of a process that is gone."""

    owner: str


class Discard(Struct, array_like=True, tag=4):
    """Forget a job that has used up its attempts."""

    id: int


class QueueData:
    """Each job is in one place: ``ready``, a claim, or ``failed``."""

    revision = 0

    def __init__(self, signals: Signals) -> None:
        self.ready: list[tuple[int, int, Stored]] = []  # a heap
        self.claims: dict[str, Claim] = {}
        self.failed: dict[int, Stored] = {}
        self.owners: dict[str, dict[str, None]] = {}  # their tickets
        self._waiting: OrderedDict[str, Claim] = OrderedDict()
        self._keys: dict[str, int] = {}  # of the jobs that are ready or claimed
        self._priorities = Counter[int]()  # of the jobs that are ready
        self._last = 0  # the last id or place
        self._signals = signals

    def update(self, change: Put | Take | Settle | Reap | Discard) -> Stored | int | None:
        """Return the id for ``Put``, the job for ``Take`` if it has one, and for ``Discard`` the id if it was there."""
        result = None
        match change:
            case Put(body, priority, attempts_max, key):
                if key in self._keys:
                    return self._keys[key]
                result = self._last = self._last + 1
                self._make_ready(Stored(result, body, priority, attempts_max, key, result))
            case Take(ticket, owner):
                return self._take(ticket, owner)
            case Settle(ticket, outcome):
                self._settle(ticket, outcome)
            case Reap(owner):
                for ticket in list(self.owners.get(owner, ())):
                    self._settle(ticket, None)
            case Discard(id):
                result = id if self.failed.pop(id, None) else None
            case _:
                assert_never(change)
        self._offer()
        return result

    def begin_era(self, era: int) -> None:
        """Skip the ids that lost jobs may have had, and with them the tokens of lost attempts."""
        self._last = max(self._last, first_count(era))

    def read(self, query: int | None) -> tuple[int, int, int] | tuple[list[Stored], bool]:
        """Count the jobs; or return a page of the failed ones after an id."""
        if query is None:
            return len(self.ready), len(self.claims) - len(self._waiting), len(self.failed)
        failed = (self.failed[id] for id in sorted(self.failed) if id > query)
        return page_of(failed, _size)

    def has_changed(self, topic: str, since: int) -> bool:
        return topic not in self._waiting

    def checkpoint(self) -> Snapshot:
        ready = chunks_of("ready", (job for _, _, job in self.ready.copy()), _size)
        claims = chunks_of("claims", list(map(copy, self.claims.values())), lambda claim: _size(claim.job))
        failed = chunks_of("failed", list(self.failed.values()), _size)
        return Snapshot(chain([encoded((FORMAT, self._last))], ready, claims, failed))

    async def restore(self, chunks: AsyncIterator[bytes]) -> None:
        name, self._last = decoder_of(tuple[str, int])(await anext(chunks))
        if name != FORMAT:
            raise ValueError(f"the queue is stored as {name!r}, which this release cannot read: upgrade it")
        async for chunk in chunks:
            kind, rows = decoder_of(tuple[str, Raw])(chunk)
            for row in decoder_of(list[Claim] if kind == "claims" else list[Stored])(rows):
                if kind == "failed":
                    self.failed[row.id] = row
                else:
                    (self._add_claim if kind == "claims" else self._make_ready)(row)

    def _take(self, ticket: str, owner: str) -> Taken | None:
        if ticket not in self.claims:
            self._add_claim(Claim(ticket, owner))
            self._offer()
        claim = self.claims[ticket]
        if claim.job and not claim.is_started:
            claim.is_started = True
            claim.job = replace(claim.job, attempts=claim.job.attempts + 1)
        if not claim.job:
            return None
        return replace(Taken(*astuple(claim.job)), token=first_count(self._last >> COUNT_BITS) + claim.job.attempts)

    def _settle(self, ticket: str, outcome: Outcome | None) -> None:
        """A job keeps its place, unless its worker has reported a failure: it might fail again, and block the rest."""
        if not (claim := self.claims.pop(ticket, None)):
            return
        self._waiting.pop(ticket, None)
        del self.owners[claim.owner][ticket]
        if not self.owners[claim.owner]:
            del self.owners[claim.owner]
        if not (job := claim.job):
            return
        self._keys.pop(job.key, None)
        if outcome == "unused":
            job = replace(job, attempts=job.attempts - claim.is_started)
        elif outcome == "failed":
            self._last += 1
            job = replace(job, place=self._last, priority=min([job.priority, *self._priorities]))
        if outcome != "done" and 0 < job.attempts_max <= job.attempts:
            self.failed[job.id] = job
        elif outcome != "done":
            self._make_ready(job)

    def _offer(self) -> None:
        while self.ready and self._waiting:
            ticket, claim = self._waiting.popitem(last=False)
            claim.job = job = heapq.heappop(self.ready)[2]
            self._priorities[job.priority] -= 1
            if not self._priorities[job.priority]:
                del self._priorities[job.priority]
            self._signals.changed(ticket)

    def _make_ready(self, job: Stored) -> None:
        heapq.heappush(self.ready, (-job.priority, job.place, job))
        self._priorities[job.priority] += 1
        if job.key:
            self._keys[job.key] = job.id

    def _add_claim(self, claim: Claim) -> None:
        self.claims[claim.ticket] = claim
        self.owners.setdefault(claim.owner, {})[claim.ticket] = None
        if claim.job is None:
            self._waiting[claim.ticket] = claim
        elif claim.job.key:
            self._keys[claim.job.key] = claim.job.id
        self._signals.on_owner(claim.owner)


def _size(job: Stored | None) -> int:
    return len(job.body) + len(job.key.encode()) if job else 0
