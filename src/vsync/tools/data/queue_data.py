"""The replicated data of a ``Queue``: its jobs, and the claims of workers. It does no I/O.

A worker claims the next job under a ticket of its own. If there is none, the claim waits in line, and is *offered* one
later; the worker then repeats its ``Take``. Only a ``Take`` starts an attempt, so a worker that fails while it waits
uses up none. All changes of workers are idempotent, and can be repeated after a restart of the service.

``Put``, ``Take``, ``Settle``, ``Reap`` and ``Discard`` do what they did in release 8f337303. Only the others make
delays, remembered keys and uncounted attempts. Without those, a checkpoint has the format of that release.

Spec: Ownership (Take, Settle, Reap).
"""

from __future__ import annotations

import hashlib
import heapq
from collections import Counter, OrderedDict
from collections.abc import AsyncIterator, Callable
from copy import copy
from itertools import chain
from typing import Any, Literal, assert_never

from msgspec import Raw, Struct
from msgspec.structs import astuple, replace

from vsync.node.values.bodies import decoder_of, encoded
from vsync.node.values.eras import first_count
from vsync.tools.data.hosted import Signals, chunks_of, page_of
from vsync.tools.data.lifetimes import Lifetimes
from vsync.tools.members.replica import Snapshot
from vsync.types import COUNT_BITS

FIRST_FORMAT, FORMAT = "vsync queue 1", "vsync queue 2"
JOB, KEY = "job ", "key "
"""The prefixes of the two kinds of lifetimes. The version of each is the id of a job, or its place."""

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


class Delayed(Struct, frozen=True, array_like=True, gc=False):
    """A job that becomes ready after so many seconds."""

    job: Stored
    seconds: float


class Remembered(Struct, frozen=True, array_like=True, gc=False):
    """A recent put with a key. For so many seconds, another with this key and the same body is a retry of it."""

    key: str
    id: int
    digest: bytes
    seconds: float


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
    """End the claims of a session that is over."""

    owner: str


class Discard(Struct, array_like=True, tag=4):
    """Forget a job that has used up its attempts."""

    id: int


class TimedPut(Put, tag=5):
    """Like ``Put``, but delay the job, and remember its key, for so many seconds each."""

    delay: float
    remember: float


class GiveBack(Struct, array_like=True, gc=False, tag=6):
    """End a claim. Its job keeps its place, and the attempt does not count."""

    ticket: str


class Fail(Struct, array_like=True, gc=False, tag=7):
    """End a claim whose attempt has failed, and delay the next attempt by so many seconds."""

    ticket: str
    delay: float


class Retry(Struct, array_like=True, tag=8):
    """Queue a job again that has used up its attempts."""

    id: int


class Expire(Struct, array_like=True, tag=9):
    """End the delays, and forget the keys, that still have these versions."""

    keys: list[tuple[str, int]]


class TakeInSession(Take, tag=10):
    """Like ``Take``, but once the claim has a job, it belongs to this session."""

    session: str


Change = Put | Take | Settle | Reap | Discard | TimedPut | GiveBack | Fail | Retry | Expire | TakeInSession


class QueueData:
    """Each job is in one place: ``ready``, ``delayed``, a claim, or ``failed``. ``lifetimes`` is not replicated."""

    revision = 0

    def __init__(self, signals: Signals, lifetimes: Lifetimes) -> None:
        self.ready: list[tuple[int, int, Stored]] = []  # a heap
        self.delayed: dict[int, Delayed] = {}
        self.claims: dict[str, Claim] = {}
        self.failed: dict[int, Stored] = {}
        self.remembered: dict[str, Remembered] = {}
        self.uncounted: dict[int, int] = {}  # by job: the attempts that have had a token, but do not count
        self.owners: dict[str, dict[str, None]] = {}  # their tickets
        self._waiting: OrderedDict[str, Claim] = OrderedDict()
        self._keys: dict[str, int] = {}  # of the jobs that are ready, delayed or claimed
        self._priorities = Counter[int]()  # of the jobs that are ready
        self._last = 0  # the last id or place
        self._signals, self.lifetimes = signals, lifetimes

    def update(self, change: Change) -> Stored | int | None:
        """Return the id for a put, the job for ``Take`` if it has one, and the id of a failed job if it was there."""
        result = None
        match change:
            case Put():
                result = self._put(change)
            case Take(ticket, owner):
                return self._take(ticket, owner, change.session if isinstance(change, TakeInSession) else "")
            case Settle(ticket, outcome):
                self._settle(ticket, outcome)
            case GiveBack(ticket):
                self._settle(ticket, "given back")
            case Fail(ticket, delay):
                self._settle(ticket, "failed", delay)
            case Reap(owner):
                for ticket in list(self.owners.get(owner, ())):
                    self._settle(ticket, None)
            case Discard(id):
                if self.failed.pop(id, None):
                    self.uncounted.pop(result := id, None)
            case Retry(id):
                if job := self.failed.pop(id, None):
                    result = id
                    self._retry(job)
            case Expire(keys):
                for key, version in keys:
                    self._expire(key, version)
            case _:
                assert_never(change)
        self._offer()
        return result

    def adds_nothing(self, change: Change) -> bool:
        """Whether a change is taken during a space alarm: all but new jobs, so that workers can empty the queue."""
        return not isinstance(change, Put)

    def begin_era(self, era: int) -> None:
        """Skip the ids that lost jobs may have had, and with them the tokens of lost attempts."""
        self._last = max(self._last, first_count(era))

    def read(self, query: int | None) -> tuple[int, int, int] | tuple[list[Stored], bool]:
        """Count the jobs; or return a page of the failed ones after an id."""
        if query is None:
            return len(self.ready) + len(self.delayed), len(self.claims) - len(self._waiting), len(self.failed)
        failed = (self.failed[id] for id in sorted(self.failed) if id > query)
        return page_of(failed, _size)

    def has_changed(self, topic: str, since: int) -> bool:
        return topic not in self._waiting

    def checkpoint(self) -> Snapshot:
        ready = chunks_of("ready", (job for _, _, job in self.ready.copy()), _size)
        claims = chunks_of("claims", list(map(copy, self.claims.values())), lambda claim: _size(claim.job))
        failed = chunks_of("failed", list(self.failed.values()), _size)
        if not (self.delayed or self.remembered or self.uncounted):
            return Snapshot(chain([encoded((FIRST_FORMAT, self._last))], ready, claims, failed))
        delayed = chunks_of("delayed", list(self.delayed.values()), lambda each: _size(each.job))
        remembered = chunks_of("remembered", list(self.remembered.values()), lambda each: len(each.key.encode()))
        uncounted = chunks_of("uncounted", list(self.uncounted.items()), lambda _: 0)
        return Snapshot(chain([encoded((FORMAT, self._last))], ready, claims, failed, delayed, remembered, uncounted))

    async def restore(self, chunks: AsyncIterator[bytes]) -> None:
        name, self._last = decoder_of(tuple[str, int])(await anext(chunks))
        if name not in (FIRST_FORMAT, FORMAT):
            raise ValueError(f"the queue is stored as {name!r}, which this release cannot read: upgrade it")
        loaders: dict[str, tuple[Any, Callable[[Any], object]]] = {
            "ready": (list[Stored], self._make_ready),
            "claims": (list[Claim], self._add_claim),
            "failed": (list[Stored], lambda job: self.failed.update({job.id: job})),
            "delayed": (list[Delayed], self._delay),
            "remembered": (list[Remembered], self._remember),
            "uncounted": (list[tuple[int, int]], lambda pair: self.uncounted.update([pair])),
        }
        async for chunk in chunks:
            kind, rows = decoder_of(tuple[str, Raw])(chunk)
            kind_of_rows, load = loaders[kind]
            for row in decoder_of(kind_of_rows)(rows):
                load(row)

    def _put(self, put: Put) -> int:
        if put.key in self._keys:
            return self._keys[put.key]
        if (earlier := self.remembered.get(put.key)) and earlier.digest == _digest(put.body):
            return earlier.id
        self._last += 1
        job = Stored(self._last, put.body, put.priority, put.attempts_max, put.key, self._last)
        delay, remember = (put.delay, put.remember) if isinstance(put, TimedPut) else (0, 0)
        if remember:
            self._remember(Remembered(put.key, job.id, _digest(put.body), remember))
        self._add(job, delay)
        return job.id

    def _take(self, ticket: str, owner: str, session: str) -> Taken | None:
        if ticket not in self.claims:
            self._add_claim(Claim(ticket, owner))
            self._offer()
        claim = self.claims[ticket]
        if claim.job and not claim.is_started:
            claim.is_started = True
            claim.job = replace(claim.job, attempts=claim.job.attempts + 1)
        if not claim.job:
            return None
        if session:
            self._disown(claim)
            claim.owner = session
            self._add_claim(claim)
        begun = claim.job.attempts + self.uncounted.get(claim.job.id, 0)
        return replace(Taken(*astuple(claim.job)), token=first_count(self._last >> COUNT_BITS) + begun)

    def _settle(self, ticket: str, outcome: Outcome | Literal["given back"] | None, delay: float = 0) -> None:
        """A job keeps its place, unless its worker has reported a failure: it might fail again, and block the rest."""
        if not (claim := self.claims.pop(ticket, None)):
            return
        if self._waiting.pop(ticket, None):
            self._signals.changed(ticket)  # a worker that was frozen has to get in line again
        self._disown(claim)
        if not (job := claim.job):
            return
        self._keys.pop(job.key, None)
        if outcome == "done":
            self.uncounted.pop(job.id, None)
            return
        if outcome == "unused":
            job = replace(job, attempts=job.attempts - claim.is_started)
        elif outcome == "given back":
            job = self._uncount(job, claim.is_started)
        elif outcome == "failed":  # one that is delayed blocks nobody, so it may keep its priority
            self._last += 1
            job = replace(job, place=self._last, priority=min([job.priority, *(() if delay else self._priorities)]))
        if 0 < job.attempts_max <= job.attempts:
            self.failed[job.id] = job
        else:
            self._add(job, delay)

    def _retry(self, job: Stored) -> None:
        self._last += 1
        key = "" if job.key in self._keys else job.key  # a later job may have it by now
        self._make_ready(replace(self._uncount(job, job.attempts), place=self._last, key=key))

    def _uncount(self, job: Stored, attempts: int) -> Stored:
        if attempts:
            self.uncounted[job.id] = self.uncounted.get(job.id, 0) + attempts
        return replace(job, attempts=job.attempts - attempts)

    def _expire(self, name: str, version: int) -> None:
        if name.startswith(KEY):
            if (remembered := self.remembered.get(name.removeprefix(KEY))) and remembered.id == version:
                del self.remembered[remembered.key]
                self.lifetimes.end(name)
        elif (delayed := self.delayed.get(int(name.removeprefix(JOB)))) and delayed.job.place == version:
            del self.delayed[delayed.job.id]
            self.lifetimes.end(name)
            self._last += 1
            self._make_ready(replace(delayed.job, place=self._last))

    def _add(self, job: Stored, delay: float) -> None:
        if delay:
            self._delay(Delayed(job, delay))
        else:
            self._make_ready(job)

    def _delay(self, delayed: Delayed) -> None:
        job = delayed.job
        self.delayed[job.id] = delayed
        self.lifetimes.begin(f"{JOB}{job.id}", job.place, delayed.seconds)
        if job.key:
            self._keys[job.key] = job.id

    def _remember(self, remembered: Remembered) -> None:
        self.remembered[remembered.key] = remembered
        self.lifetimes.begin(KEY + remembered.key, remembered.id, remembered.seconds)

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

    def _disown(self, claim: Claim) -> None:
        del self.owners[claim.owner][claim.ticket]
        if not self.owners[claim.owner]:
            del self.owners[claim.owner]

    def _add_claim(self, claim: Claim) -> None:
        self.claims[claim.ticket] = claim
        self.owners.setdefault(claim.owner, {})[claim.ticket] = None
        if claim.job is None:
            self._waiting[claim.ticket] = claim
        elif claim.job.key:
            self._keys[claim.job.key] = claim.job.id
        self._signals.on_owner(claim.owner)


def _digest(body: bytes) -> bytes:
    return hashlib.blake2b(body, digest_size=16).digest()


def _size(job: Stored | None) -> int:
    return len(job.body) + len(job.key.encode()) if job else 0
