"""Independent tasks on the workers of a Dask cluster.

The workers must have exactly the same files of vsync as this process, as another version may give another run for the
same seed. Workers may join at any time, and each is checked before a result of it is used. If a worker dies, Dask gives
its task to another one. An error is raised if several workers die of the same task, or if no worker is left.
"""

from __future__ import annotations

import hashlib
import logging
import sys
import threading
import time
from collections.abc import Callable, Generator, Iterable
from itertools import islice
from typing import TYPE_CHECKING, Any, TypeVar

from vsync.errors import EngineError, InputError
from vsync.files.locate import how_to_install, source_files
from vsync.jobs.workers import BACKLOG, WorkersLost, until

if TYPE_CHECKING:
    from distributed import Client

Argument = TypeVar("Argument")
Result = TypeVar("Result")

TIMEOUT_SECONDS = 10.0
"""The time limit for the scheduler to answer, and to find a worker."""
POLL_SECONDS = 2.0
"""How often to look for new and lost workers while no result arrives."""
WORKERS = "dask worker {} --nworkers=-1 --nthreads=1"
"""The command that starts workers: one process per core, as threads do not speed up Python code."""


def results_of(
    work: Callable[[Argument], Result],
    arguments: Iterable[Argument],
    *,
    scheduler: str,
    stop: threading.Event | None = None,
) -> Generator[Result, None, None]:
    """Yields `work(argument)` for each argument, in the order in which the results arrive.

    `work` is a function at the top of a module, or a partial of one; `scheduler` is the address of a Dask scheduler.
    After `stop` is set, no task is started, and unfinished ones are cancelled. Raises whatever `work` raises;
    InputError if Dask or the scheduler is missing; EngineError if a worker has another vsync; and WorkersLost if no
    worker is left, or if a task kills all workers that try it.
    """
    with _client(scheduler) as client:
        workers = _Workers(client, scheduler)
        waiting = until(stop, arguments)
        running = {client.submit(work, argument, pure=False) for argument in islice(waiting, workers.capacity())}
        while running:
            done = _next_done(scheduler, running)
            running -= done
            if stop is not None and stop.is_set():
                client.cancel(running)
                running = set()
            room = max(0, workers.capacity() - len(running))
            running |= {client.submit(work, argument, pure=False) for argument in islice(waiting, room)}
            yield from (_result(each, scheduler) for each in done)


def is_cancelled() -> bool:
    """Returns whether this thread runs a task of a Dask worker whose result is no longer wanted.

    Dask does not interrupt such a task, so a long one asks from time to time.
    """
    if (distributed := sys.modules.get("distributed")) is None:
        return False
    try:
        worker = distributed.get_worker()
    except ValueError:
        return False
    task = worker.state.tasks.get(worker.get_current_task())
    return task is None or task.state == "cancelled"


def fingerprint() -> str:
    """Returns a digest of the source files, which differs even between installations of the same version.

    It is the same on Windows, where lines may end with CRLF, and paths have backslashes and sort in another order.
    """
    digest = hashlib.sha256()
    for name, file in source_files().items():
        digest.update(name.encode() + b"\0" + file.read_bytes().replace(b"\r\n", b"\n") + b"\0")
    return digest.hexdigest()


def _client(scheduler: str) -> Client:
    try:
        from distributed import Client
    except ImportError as missing:
        raise InputError(f"Dask is needed for a cluster, but {how_to_install('distributed')}") from missing
    logging.getLogger("distributed.client").setLevel(logging.CRITICAL)  # its messages are raised as errors here
    try:
        return Client(scheduler, timeout=TIMEOUT_SECONDS)
    except (OSError, ValueError) as problem:
        raise InputError(
            f"no Dask scheduler answers at {scheduler} ({problem}). "
            f"Start one with: dask scheduler, and workers with: {WORKERS.format('ADDRESS')}"
        ) from problem


class _Workers:
    """The workers of a scheduler, as they come and go. Raises WorkersLost if there is none to begin with."""

    def __init__(self, client: Client, scheduler: str) -> None:
        try:
            client.wait_for_workers(1, timeout=TIMEOUT_SECONDS)
        except TimeoutError as none:
            raise _no_workers(scheduler) from none
        if not client.nthreads():
            raise _no_workers(scheduler)
        self._client = client
        self._scheduler = scheduler
        self._fingerprint = fingerprint()
        self._checked: set[str] = set()
        self._empty_since: float | None = None

    def capacity(self) -> int:
        """Returns how many tasks should be submitted at a time, after checking the workers that have joined.

        Raises EngineError if one has another vsync, and WorkersLost if there has been none for some time.
        """
        try:
            threads: dict[str, int] = self._client.nthreads()
            if new := sorted(threads.keys() - self._checked):
                self._check_versions(new)
        except OSError as lost:
            raise _scheduler_lost(self._scheduler, lost) from lost
        self._checked = set(threads)
        now = time.monotonic()
        self._empty_since = None if threads else self._empty_since or now
        if self._empty_since and now - self._empty_since > TIMEOUT_SECONDS:
            raise _no_workers(self._scheduler)
        return BACKLOG * max(1, sum(threads.values()))

    def _check_versions(self, workers: list[str]) -> None:
        fingerprints: dict[str, Any] = self._client.run(fingerprint, workers=workers, on_error="return")
        for worker, answer in sorted(fingerprints.items()):
            has_died = isinstance(answer, OSError) and worker not in self._client.nthreads()
            if answer != self._fingerprint and not has_died:
                reason = str(answer) if isinstance(answer, Exception) else "another version, or other files"
                raise EngineError(
                    f"the worker {worker} does not run the same vsync as this process ({reason}): "
                    "install the same version on all hosts, and restart the workers"
                )


def _next_done(scheduler: str, running: set[Any]) -> set[Any]:
    """Returns the tasks that are done; none if there is none after `POLL_SECONDS`."""
    from distributed import CancelledError, wait
    from distributed.comm import CommClosedError

    try:
        return set(wait(running, timeout=POLL_SECONDS, return_when="FIRST_COMPLETED").done)
    except TimeoutError:
        return set()
    except (CommClosedError, CancelledError) as lost:
        raise _scheduler_lost(scheduler, lost) from lost


def _result(done: Any, scheduler: str) -> Any:
    from distributed import CancelledError, KilledWorker
    from distributed.comm import CommClosedError

    try:
        return done.result()
    except KilledWorker as killed:
        raise WorkersLost(
            f"every worker of {scheduler} that tried one of the tasks died, most recently {killed.last_worker}: "
            "see their logs; they may have too little memory"
        ) from killed
    except (CommClosedError, CancelledError) as lost:
        raise _scheduler_lost(scheduler, lost) from lost


def _scheduler_lost(scheduler: str, problem: Exception) -> WorkersLost:
    return WorkersLost(
        f"the connection to the scheduler at {scheduler} is lost ({problem}): "
        "restart it and its workers, and run the campaign again"
    )


def _no_workers(scheduler: str) -> WorkersLost:
    return WorkersLost(f"the scheduler at {scheduler} has no workers. Start some with: {WORKERS.format(scheduler)}")
