"""Independent tasks on the workers of a Dask cluster.

The workers must have exactly the same files of vsync as this process, as another version may give another run for the
same seed. This is checked first. If a worker dies, Dask gives its task to another one. An error is raised if several
workers die of the same task, or if no worker is left.
"""

from __future__ import annotations

import hashlib
import logging
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

from vsync.errors import EngineError, InputError
from vsync.jobs.workers import BACKLOG, until
from vsync.locate import how_to_install

if TYPE_CHECKING:
    from distributed import Client

Argument = TypeVar("Argument")
Result = TypeVar("Result")

ANSWER_SECONDS = 10.0
"""The time limit for the scheduler to answer, and to find a worker."""
LOOK_SECONDS = 2.0
"""How often to check that workers are left while no result arrives."""
WORKERS = "dask worker {} --nworkers=-1 --nthreads=1"
"""The command that starts workers: one process per core, as threads do not speed up Python code."""


def results_of(
    work: Callable[[Argument], Result],
    arguments: Iterable[Argument],
    *,
    scheduler: str,
    stop: threading.Event | None = None,
) -> Iterator[Result]:
    """Yields `work(argument)` for each argument, in the order in which the results arrive.

    `work` is a function at the top of a module, or a partial of one; `scheduler` is the address of a Dask scheduler.
    After `stop` is set, no task is started, and unfinished ones are cancelled. Raises whatever `work` raises;
    InputError if Dask or the scheduler is missing; and EngineError if no worker is left, if a worker has another vsync,
    or if a task ends all workers that try it.
    """
    with _client(scheduler) as client:
        _compare(client, scheduler)
        waiting = until(stop, arguments)
        room = BACKLOG * sum(client.nthreads().values())
        if not room:
            raise _left_alone(scheduler)
        running = {client.submit(work, argument, pure=False) for argument in islice(waiting, room)}
        while running:
            done = _next_done(client, scheduler, running)
            running -= done
            if stop is not None and stop.is_set():
                client.cancel(running)
                running = set()
            running |= {client.submit(work, argument, pure=False) for argument in islice(waiting, len(done))}
            yield from (_result(each, scheduler) for each in done)


def fingerprint() -> str:
    """Returns a digest of the source files, which differs even between installations of the same version."""
    root = Path(__file__).parents[1]
    digest = hashlib.sha256()
    for file in sorted(root.rglob("*.py")):
        digest.update(str(file.relative_to(root)).encode() + b"\0" + file.read_bytes() + b"\0")
    return digest.hexdigest()


def _client(scheduler: str) -> Client:
    try:
        from distributed import Client
    except ImportError as missing:
        raise InputError(f"expected Dask, but {how_to_install('distributed')}") from missing
    logging.getLogger("distributed.client").setLevel(logging.CRITICAL)  # its messages are raised as errors here
    try:
        return Client(scheduler, timeout=ANSWER_SECONDS)
    except (OSError, ValueError) as problem:
        raise InputError(
            f"expected a Dask scheduler at {scheduler}, but there is no answer: {problem}; "
            f"start one with: dask scheduler, and workers with: {WORKERS.format('ADDRESS')}"
        ) from problem


def _compare(client: Client, scheduler: str) -> None:
    """Raise EngineError unless there are workers, all with the same vsync as this process."""
    try:
        client.wait_for_workers(1, timeout=ANSWER_SECONDS)
    except TimeoutError as none:
        raise _left_alone(scheduler) from none
    told: dict[str, Any] = client.run(fingerprint, on_error="return")
    for worker, answer in sorted(told.items()):
        if answer != fingerprint():
            reason = str(answer) if isinstance(answer, Exception) else "another version, or other files"
            raise EngineError(
                f"expected the worker {worker} to have the same vsync as this process, came: {reason}; "
                "install the same on all machines, and restart the workers"
            )


def _next_done(client: Client, scheduler: str, running: set[Any]) -> set[Any]:
    """Wait for the next results. Raise EngineError if no worker is left."""
    from distributed import CancelledError, wait
    from distributed.comm import CommClosedError

    alone_since: float | None = None
    while True:
        try:
            done: set[Any] = wait(running, timeout=LOOK_SECONDS, return_when="FIRST_COMPLETED").done
            return done
        except TimeoutError:
            if client.nthreads():
                alone_since = None
                continue
        except (CommClosedError, CancelledError) as lost:
            raise _lost(scheduler, lost) from lost
        now = time.monotonic()
        alone_since = alone_since or now
        if now - alone_since > ANSWER_SECONDS:
            raise _left_alone(scheduler)


def _result(done: Any, scheduler: str) -> Any:
    from distributed import CancelledError, KilledWorker
    from distributed.comm import CommClosedError

    try:
        return done.result()
    except KilledWorker as killed:
        raise EngineError(
            f"expected the workers of {scheduler} to live, but every worker that tried one of the tasks died, "
            f"at last {killed.last_worker}: see their logs; there may be too little memory"
        ) from killed
    except (CommClosedError, CancelledError) as lost:
        raise _lost(scheduler, lost) from lost


def _lost(scheduler: str, problem: Exception) -> EngineError:
    return EngineError(
        f"expected the scheduler at {scheduler} to live, but the connection to it is lost ({problem}): "
        "restart it and its workers, and run the campaign again"
    )


def _left_alone(scheduler: str) -> EngineError:
    return EngineError(
        f"expected the scheduler at {scheduler} to have workers, but none is left: start some with: "
        f"{WORKERS.format(scheduler)}"
    )
