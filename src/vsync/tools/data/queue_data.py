"""The replicated data of a ``Queue``: its jobs, and the claims of workers. It does no I/O.

A *claim* is a worker's request for one job, and its *ticket* is a unique name that the worker has chosen for it. If no
job is ready, the claim waits in line, and is *offered* one later. The worker then repeats its ``Take``. Only a ``Take``
starts an attempt, so a worker that fails while it waits uses up none. All changes of workers are idempotent, and can be
repeated after a restart of the service.

A job's *place* is a sequence number that orders the jobs of one priority. A worker may *give back* its job if it is
interrupted. Such a job keeps its place, and the attempt does not count.

Existing logs contain every kind of change that any release has sent. So a released kind keeps its exact effect, and a
new effect gets a new kind. ``Take``, ``Retry`` and ``Postpone`` are no longer sent, and stay for those logs.

The errors of attempts and the ``countdown`` of delays never affect the outcome of an update. They are optional fields
at the end of a row, which the logs of releases up to 0.3.0 lack.

Spec: Ownership (Take, Settle, Reap).
"""

from __future__ import annotations

import hashlib
from collections import OrderedDict
from collections.abc import AsyncIterator, Callable, Iterable
from copy import copy
from itertools import chain
from typing import Any, Final, Literal, assert_never

from msgspec import Raw, Struct
from msgspec.structs import astuple, replace
from sortedcontainers import SortedDict, SortedList

from vsync.node.values.bodies import decoder_of, encoded
from vsync.node.values.eras import first_count
from vsync.tools.data.countdown import Countdown
from vsync.tools.data.hosted import Signals, chunks_of, page_of
from vsync.tools.data.lifetimes import Lifetimes
from vsync.tools.members.replica import Snapshot
from vsync.types import COUNT_BITS

FORMAT: Final = "vsync queue 2"
FIRST_FORMAT: Final = "vsync queue 1"
"""Releases up to 0.12.0 have stored a queue under this name if it had only ready, claimed and failed jobs."""
JOB, KEY = "job ", "key "
"""The prefixes in the names of a queue's timers: ``JOB`` for a job's delay, and ``KEY`` for a remembered key.

The version of a delay's timer is the job's ``place``, and the version of a key's timer is the job's id.
"""

WORKER_LOST: Final = "the session of its worker has ended, as by a crash"
"""The error that is recorded for a job whose last attempt ended because the worker's session was lost."""
TOKENS_PER_RETRY: Final = 8
"""The modulus with which a job's count of uncounted attempts also encodes how often the job was given back.

``Queue.retry`` rounds the count up to a multiple of this number. So the remainder is the number of times that the job
has been given back since.
"""

Outcome = Literal["done", "failed", "unused"]


class Stored(Struct, frozen=True, array_like=True, gc=False):
    """A job as the queue stores it. Among jobs of equal priority, the smallest ``place`` is served first."""

    id: int
    body: bytes
    priority: int
    attempts_max: int
    key: str
    place: int
    attempts: int = 0


class Taken(Stored, frozen=True):
    """A job as its worker gets it, with its fencing ``token``."""

    token: int = 0

    @property
    def times_given_back(self) -> int:
        """How often the job has been returned to its old position by ``GiveBack`` since it was put or retried."""
        uncounted = self.token % (1 << COUNT_BITS) - self.attempts
        return uncounted % TOKENS_PER_RETRY


class Failed(Stored, frozen=True):
    """A job that has used up its attempts. ``error`` describes the last failure, but is empty in old logs."""

    error: str = ""


class Claim(Struct, array_like=True, gc=False):
    """A worker's request for one job. ``job`` is None while the worker waits in line.

    ``ticket`` is the claim's unique name, and ``owner`` is the session whose end cancels the claim.
    """

    ticket: str
    owner: str
    job: Stored | None = None
    is_started: bool = False


class Delayed(Struct, frozen=True, array_like=True, gc=False):
    """A job that becomes ready after a delay of ``seconds``.

    If the delay follows a failed attempt, ``error`` says why.
    """

    job: Stored
    seconds: float
    passed_ms: int | None = None  # as of the checkpoint that has this row
    error: str = ""


class Remembered(Struct, frozen=True, array_like=True, gc=False):
    """The record of a recent put with a key, which is used to detect duplicates.

    For ``seconds``, another put with the same key and the same body counts as a retry, and adds no job.
    """

    key: str
    id: int
    digest: bytes
    seconds: float
    passed_ms: int | None = None  # as of the checkpoint that has this row


class Put(Struct, array_like=True, gc=False, tag=0):
    """An update that adds a job, unless a job with the same ``key`` is in the queue.

    ``attempts_max=0`` means no limit.
    """

    body: bytes
    priority: int
    attempts_max: int
    key: str


class Take(Struct, array_like=True, gc=False, tag=1):
    """An update by which a worker asks for a job. ``ticket`` is the unique name of this request.

    If no job is ready, the request waits in line. The worker sends the same update again to start the job that it is
    offered later.
    """

    ticket: str
    owner: str


class Settle(Struct, array_like=True, gc=False, tag=2):
    """An update that ends the worker's claim named ``ticket``: its job is done, has failed, or was not used."""

    ticket: str
    outcome: Outcome


class Reap(Struct, array_like=True, tag=3):
    """An update that ends all claims on jobs by a session that has ended. ``owner`` is the session's name."""

    owner: str


class Discard(Struct, array_like=True, tag=4):
    """Forget a job that has used up its attempts."""

    id: int


class TimedPut(Put, tag=5):
    """A ``Put`` that delays its job for ``delay`` seconds, and detects duplicates of it for ``remember`` seconds."""

    delay: float
    remember: float


class GiveBack(Struct, array_like=True, gc=False, tag=6):
    """An update by which a worker returns its job. The job keeps its position, and the attempt does not count."""

    ticket: str


class Fail(Struct, array_like=True, gc=False, tag=7):
    """An update by which a worker reports a failed attempt. The job's next attempt waits for ``delay`` seconds."""

    ticket: str
    delay: float
    error: str = ""


class Retry(Struct, array_like=True, tag=8):
    """An update that puts a job back into the queue after the job has used up its attempts."""

    id: int


class Expire(Struct, array_like=True, tag=9):
    """An update that makes delayed jobs ready, and forgets remembered keys, when their timers have run out.

    ``keys`` has the name and the version of each timer. A timer that has been replaced since is ignored. With
    ``elapsed_ms``, the update records that so much time has passed, so that timers can continue after a restart.
    """

    keys: list[tuple[str, int]]
    elapsed_ms: int | None = None


class TakeInSession(Take, tag=10):
    """A ``Take`` whose claim passes from ``owner`` to ``session`` as soon as the worker gets a job."""

    session: str


class ReportingPut(TimedPut, tag=11):
    """Like ``TimedPut``, but the result also says whether the job was added."""


class Cancel(Struct, array_like=True, gc=False, tag=12):
    """An update that removes a ready or delayed job from the queue, and frees the job's key."""

    id: int


class RetryAfresh(Retry, tag=13):
    """A ``Retry`` that also resets the count of how often interrupted workers have returned the job."""


class Postpone(Struct, array_like=True, gc=False, tag=14):
    """An update by which a worker returns its job, which goes to the back of the queue after ``delay`` seconds.

    The attempt does not count.
    """

    ticket: str
    delay: float


class Demote(Struct, array_like=True, gc=False, tag=15):
    """An update by which a worker returns its job, which becomes ready again after ``delay`` seconds.

    The job goes to the back of the queue, and its priority drops to the lowest among the jobs that are ready now,
    unless its own is lower. The attempt counts as failed only if ``error`` is set. If that uses up the job's attempts,
    the job is set aside instead.
    """

    ticket: str
    delay: float
    error: str = ""


class ForgettingPut(ReportingPut, tag=16):
    """A ``ReportingPut`` that adds its job even if a finished job with the same key is still remembered."""


ChangeOfPut = Put | TimedPut | ReportingPut | ForgettingPut
ChangeOfWorker = Take | TakeInSession | Settle | GiveBack | Fail | Postpone | Demote
Change = ChangeOfPut | ChangeOfWorker | Reap | Discard | Retry | RetryAfresh | Cancel | Expire


class QueueData:
    """The state machine of a ``Queue``, of which each member has a replica.

    Each job is in exactly one of ``ready``, ``delayed``, ``claims`` and ``failed``. The timers in ``lifetimes`` are
    local to the member, and are not replicated.
    """

    revision = 0

    def __init__(self, signals: Signals, lifetimes: Lifetimes) -> None:
        self.ready: dict[int, Stored] = {}
        self.delayed: dict[int, Delayed] = SortedDict()
        self.claims: dict[str, Claim] = {}
        self.failed: dict[int, Failed] = SortedDict()
        self.remembered: dict[str, Remembered] = {}
        self.uncounted: dict[int, int] = {}  # by job: the attempts that have had a token, but do not count
        self.owners: dict[str, dict[str, None]] = {}  # the tickets of each session's claims, by the session's name
        self.countdown = Countdown()
        self._waiting: OrderedDict[str, Claim] = OrderedDict()
        self._keys: dict[str, int] = {}  # the id of the job with each key, if it is ready, delayed or claimed
        self._line = SortedList()  # the ``_position`` of each job that is ready
        self._last = 0  # the last id or place
        self._signals, self.lifetimes = signals, lifetimes

    def update(self, change: Change) -> Stored | int | tuple[int, bool] | None:
        """Apply a change to the queue, and return a result that depends on the kind of change.

        - A put returns the job's id. A ``ReportingPut`` also returns whether the job was added.
        - ``Take`` returns the worker's job, or None if the worker has to wait.
        - ``Discard``, ``Retry`` and ``Cancel`` return the job's id, or None if they found no such job.
        - Any other change returns None.
        """
        result: int | tuple[int, bool] | None = None
        match change:
            case ReportingPut():
                result = self._put(change)
            case Put():
                result, _ = self._put(change)
            case Take(ticket, owner):
                return self._take(ticket, owner, change.session if isinstance(change, TakeInSession) else "")
            case Settle(ticket, outcome):
                self._settle(ticket, outcome)
            case GiveBack(ticket):
                self._settle(ticket, "given back")
            case Fail(ticket, delay, error):
                self._settle(ticket, "failed", delay, error)
            case Postpone(ticket, delay):
                self._settle(ticket, "postponed", delay)
            case Demote(ticket, delay, error):
                self._settle(ticket, "failed" if error else "postponed", delay, error, demotes=True)
            case Reap(owner):
                for ticket in list(self.owners.get(owner, ())):
                    self._settle(ticket, None, 0, WORKER_LOST)
            case Discard(id):
                if self.failed.pop(id, None):
                    self.uncounted.pop(result := id, None)
            case Retry(id):
                if job := self.failed.pop(id, None):
                    result = id
                    self._retry(job, is_afresh=isinstance(change, RetryAfresh))
            case Cancel(id):
                result = id if self._cancel(id) else None
            case Expire(keys, elapsed_ms):
                for key, version in keys:
                    self._expire(key, version)
                if elapsed_ms is not None:
                    self.countdown.advance(elapsed_ms)
            case _:
                assert_never(change)
        self._offer()
        return result

    def adds_nothing(self, change: Change) -> bool:
        """Return whether ``change`` is allowed when a disk is nearly full.

        Everything but a new job is allowed, so that workers can empty the queue.
        """
        return not isinstance(change, Put)

    def begin_era(self, era: int) -> None:
        """Jump to the first job id of a new era, because jobs may have been lost and their ids must not recur.

        Fencing tokens are derived from the same counter, so the tokens of lost attempts do not recur either.
        """
        self._last = max(self._last, first_count(era))

    def read(self, query: int | None) -> tuple[int, int, int] | tuple[list[Failed], bool]:
        """Return the numbers of ready, taken and failed jobs, or a page of the failed jobs.

        If ``query`` is None, the result is the three numbers. Otherwise ``query`` is the job id after which the page
        begins, and the result is the page and whether it is the last.
        """
        if query is None:
            return len(self.ready) + len(self.delayed), len(self.claims) - len(self._waiting), len(self.failed)
        by_id: Any = self.failed
        return page_of((self.failed[id] for id in by_id.irange(query + 1)), _size)

    def line_after(self, position: tuple[int, ...]) -> Iterable[tuple[int, int, int]]:
        """Iterate over the sort keys of the ready jobs, in the order of service, beginning behind ``position``.

        A sort key is the tuple ``(-priority, place, id)``.
        """
        later: Iterable[tuple[int, int, int]] = self._line.irange(position, inclusive=(False, True))
        return later

    def has_changed(self, topic: str, since: int) -> bool:
        return topic not in self._waiting

    def checkpoint(self) -> Snapshot:
        ready = chunks_of("ready", list(self.ready.values()), _size)
        claims = chunks_of("claims", list(map(copy, self.claims.values())), lambda claim: _size(claim.job))
        failed = chunks_of("failed", list(self.failed.values()), _size)
        passed_ms = self.countdown.passed_ms
        delays = [replace(each, passed_ms=passed_ms(f"{JOB}{id}")) for id, each in self.delayed.items()]
        keys = [replace(each, passed_ms=passed_ms(KEY + key)) for key, each in self.remembered.items()]
        delayed = chunks_of("delayed", delays, lambda each: _size(each.job) + len(each.error.encode()))
        remembered = chunks_of("remembered", keys, lambda each: len(each.key.encode()))
        uncounted = chunks_of("uncounted", list(self.uncounted.items()), lambda _: 0)
        return Snapshot(chain([encoded((FORMAT, self._last))], ready, claims, failed, delayed, remembered, uncounted))

    async def restore(self, chunks: AsyncIterator[bytes]) -> None:
        name, self._last = decoder_of(tuple[str, int])(await anext(chunks))
        if name not in (FIRST_FORMAT, FORMAT):
            raise ValueError(f"the queue is stored as {name!r}, which this release cannot read: upgrade it")
        loaders: dict[str, tuple[Any, Callable[[Any], object]]] = {
            "ready": (list[Stored], self._make_ready),
            "claims": (list[Claim], self._add_claim),
            "failed": (list[Failed], lambda job: self.failed.update({job.id: job})),
            "delayed": (list[Delayed], self._delay),
            "remembered": (list[Remembered], self._remember),
            "uncounted": (list[tuple[int, int]], lambda pair: self.uncounted.update([pair])),
        }
        async for chunk in chunks:
            kind, rows = decoder_of(tuple[str, Raw])(chunk)
            kind_of_rows, load = loaders[kind]
            for row in decoder_of(kind_of_rows)(rows):
                load(row)

    def _put(self, put: Put) -> tuple[int, bool]:
        """Add a job unless it is a duplicate by its key.

        Return the new or earlier job's id, and whether a job was added.
        """
        if put.key in self._keys:
            return self._keys[put.key], False
        earlier = self.remembered.get(put.key)
        if earlier and isinstance(put, ForgettingPut):
            self._expire(KEY + put.key, earlier.id)
        elif earlier and earlier.digest == _digest(put.body):
            return earlier.id, False
        self._last += 1
        job = Stored(self._last, put.body, put.priority, put.attempts_max, put.key, self._last)
        delay, remember = (put.delay, put.remember) if isinstance(put, TimedPut) else (0, 0)
        if remember:
            self._remember(Remembered(put.key, job.id, _digest(put.body), remember))
        self._add(job, delay)
        return job.id, True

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

    def _settle(
        self,
        ticket: str,
        outcome: Outcome | Literal["given back", "postponed"] | None,
        delay: float = 0,
        error: str = "",
        *,
        demotes: bool = False,
    ) -> None:
        """End the worker's claim named ``ticket``, and finish or requeue its job according to ``outcome``.

        A failed or postponed job goes to the back of the queue, since it might otherwise block the other jobs by
        failing again and again. Any other unfinished job keeps its position. A job without attempts left moves to
        ``failed``. The outcome None means that the worker's session has ended.
        """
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
        elif outcome in ("failed", "postponed"):
            if outcome == "postponed" and claim.is_started:
                job = self._uncount(job, 1)
                self.uncounted[job.id] += TOKENS_PER_RETRY - 1  # so ``times_given_back`` stays as it is
            self._last += 1
            job = replace(job, place=self._last)
            if self._line and (demotes or not delay):  # else its worker takes other jobs during the delay
                _, _, last_in_line = self._line[-1]
                job = replace(job, priority=min(job.priority, self.ready[last_in_line].priority))
        if 0 < job.attempts_max <= job.attempts:
            self.failed[job.id] = replace(Failed(*astuple(job)), error=error)
        else:
            self._add(job, delay, error)

    def _retry(self, failed: Failed, *, is_afresh: bool) -> None:
        self._last += 1
        key = "" if failed.key in self._keys else failed.key  # a later job may have it by now
        job = Stored(failed.id, failed.body, failed.priority, failed.attempts_max, key, self._last, failed.attempts)
        self._make_ready(self._uncount(job, job.attempts))
        if is_afresh:
            self.uncounted[job.id] += -self.uncounted[job.id] % TOKENS_PER_RETRY

    def _cancel(self, id: int) -> bool:
        if job := self.ready.pop(id, None):
            self._line.remove(_position(job))
        elif delayed := self.delayed.pop(id, None):
            job = delayed.job
            self._end_lifetime(f"{JOB}{id}")
        else:
            return False
        self._keys.pop(job.key, None)
        self.uncounted.pop(id, None)
        self._expire(KEY + job.key, id)  # else a later put of the same job would be dropped, although this never ran
        return True

    def _uncount(self, job: Stored, attempts: int) -> Stored:
        if attempts:
            self.uncounted[job.id] = self.uncounted.get(job.id, 0) + attempts
        return replace(job, attempts=job.attempts - attempts)

    def _expire(self, name: str, version: int) -> None:
        if name.startswith(KEY):
            if (remembered := self.remembered.get(name.removeprefix(KEY))) and remembered.id == version:
                del self.remembered[remembered.key]
                self._end_lifetime(name)
        elif (delayed := self.delayed.get(int(name.removeprefix(JOB)))) and delayed.job.place == version:
            del self.delayed[delayed.job.id]
            self._end_lifetime(name)
            self._last += 1
            self._make_ready(replace(delayed.job, place=self._last))

    def _add(self, job: Stored, delay: float, error: str = "") -> None:
        if delay:
            self._delay(Delayed(job, delay, error=error))
        else:
            self._make_ready(job)

    def _delay(self, delayed: Delayed) -> None:
        job = delayed.job
        self.delayed[job.id] = delayed
        self._begin_lifetime(f"{JOB}{job.id}", job.place, delayed)
        if job.key:
            self._keys[job.key] = job.id

    def _remember(self, remembered: Remembered) -> None:
        self.remembered[remembered.key] = remembered
        self._begin_lifetime(KEY + remembered.key, remembered.id, remembered)

    def _begin_lifetime(self, name: str, version: int, of: Delayed | Remembered) -> None:
        self.lifetimes.begin(name, version, of.seconds)
        self.countdown.begin(name, of.seconds, of.passed_ms)

    def _end_lifetime(self, name: str) -> None:
        self.lifetimes.end(name)
        self.countdown.end(name)

    def _offer(self) -> None:
        while self.ready and self._waiting:
            ticket, claim = self._waiting.popitem(last=False)
            _, _, first_in_line = self._line.pop(0)
            claim.job = self.ready.pop(first_in_line)
            self._signals.changed(ticket)

    def _make_ready(self, job: Stored) -> None:
        self.ready[job.id] = job
        self._line.add(_position(job))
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


def _position(job: Stored) -> tuple[int, int, int]:
    return -job.priority, job.place, job.id


def _digest(body: bytes) -> bytes:
    return hashlib.blake2b(body, digest_size=16).digest()


def _size(job: Stored | None) -> int:
    if job is None:
        return 0
    error = job.error if isinstance(job, Failed) else ""
    return len(job.body) + len(job.key.encode()) + len(error.encode())
