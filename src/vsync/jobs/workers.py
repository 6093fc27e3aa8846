"""Independent tasks in worker processes, all of which end with their parent.

A terminal sends Ctrl-C to all processes, but workers ignore it: their parent decides. When the parent stops, waiting
tasks are cancelled, and running ones get a few seconds to finish; a long one asks `is_cancelled`. If the parent is
killed, its workers end by themselves.

Processes are spawned, not forked, because the caller may have threads. With one core, no process is started and
`multiprocessing` is not imported, so that this also works in a browser.
"""

from __future__ import annotations

import contextlib
import os
import signal
import sys
import threading
from collections.abc import Callable, Generator, Iterable, Iterator
from itertools import islice, takewhile
from typing import TYPE_CHECKING, Final, TypeVar

from vsync.errors import EngineError

if TYPE_CHECKING:
    from concurrent.futures import Future, ProcessPoolExecutor
    from multiprocessing.connection import Connection
    from multiprocessing.process import BaseProcess

Argument = TypeVar("Argument")
Result = TypeVar("Result")

GRACE_SECONDS = 5.0
"""How long a worker may continue its task after the caller has stopped."""
BACKLOG = 4
"""The number of tasks submitted per worker, so that no worker is idle."""
WINDOWS_WORKERS_MAX: Final = 61
"""The largest number of worker processes that Python supports on Windows."""
_KILLED: Final = "a worker process was killed from outside, perhaps for lack of memory: try fewer cores"
_NO_GUARD: Final = (
    "a worker process has ended while it imported {script}, as each does first: "
    'put what that script does under `if __name__ == "__main__":`'
)

_CANCELLED: Final = threading.Event()
"""Set in a worker when its parent signals through a pipe that it wants no further result.

A `multiprocessing.Event` would not do, because it has a lock that a killed worker might never release.
"""


class WorkersLost(EngineError):
    """A worker process was killed, or a cluster has lost its workers or its scheduler."""


def results_of(
    work: Callable[[Argument], Result],
    arguments: Iterable[Argument],
    *,
    cores: int,
    stop: threading.Event | None = None,
) -> Generator[Result, None, None]:
    """Yields `work(argument)` for each argument, in the order in which the results arrive.

    `work` is a function at the top of a module, or a partial of one. With one core, this process calls it for the
    arguments in order. After `stop` is set, no task is started, but the results of running ones still arrive. Raises
    whatever `work` raises, and WorkersLost if a worker is killed from outside.
    """
    waiting = until(stop, arguments)
    if cores == 1:
        yield from map(work, waiting)
        return
    from concurrent.futures import FIRST_COMPLETED, wait

    if sys.platform == "win32":
        cores = min(cores, WINDOWS_WORKERS_MAX)
    from multiprocessing import Pipe, active_children

    workers: list[BaseProcess] = []
    # Each worker writes to this pipe when it has started, and the parent writes when it stops. Nobody reads from the
    # pipe, so every process can poll it to see whether the other side has written.
    here, there = Pipe()
    with here, there, _naming_the_cause(workers, here), _pool(cores, here, there) as pool:
        with _ctrl_c_blocked():  # workers inherit the blocked signals
            running = _submit(pool, work, islice(waiting, BACKLOG * cores))
        workers += active_children()
        while running:
            done, running = wait(running, return_when=FIRST_COMPLETED)
            if stop is not None and stop.is_set():
                running = {each for each in running if not each.cancel()}
            # Finished results come first, because a pool that has lost a worker accepts no more tasks.
            yield from map(_result, sorted(done, key=_was_killed))
            running |= _submit(pool, work, islice(waiting, len(done)))


def is_cancelled() -> bool:
    """Returns whether this process is a worker whose parent wants no further result."""
    return _CANCELLED.is_set()


def until(stop: threading.Event | None, arguments: Iterable[Argument]) -> Iterator[Argument]:
    """Yields the arguments until the event is set."""
    return takewhile(lambda _: stop is None or not stop.is_set(), arguments)


def _submit(
    pool: ProcessPoolExecutor, work: Callable[[Argument], Result], arguments: Iterable[Argument]
) -> set[Future[Result]]:
    """Submits tasks. Raises WorkersLost if a worker was killed from outside."""
    from concurrent.futures.process import BrokenProcessPool

    try:
        return {pool.submit(work, argument) for argument in arguments}
    except BrokenProcessPool as broken:
        raise WorkersLost(_KILLED) from broken


def _was_killed(done: Future[Result]) -> bool:
    from concurrent.futures.process import BrokenProcessPool

    return isinstance(done.exception(), BrokenProcessPool)


def _result(done: Future[Result]) -> Result:
    """Returns the result of a task. Raises WorkersLost if its worker was killed from outside."""
    from concurrent.futures.process import BrokenProcessPool

    try:
        return done.result()
    except BrokenProcessPool as broken:
        raise WorkersLost(_KILLED) from broken


@contextlib.contextmanager
def _naming_the_cause(workers: list[BaseProcess], here: Connection) -> Iterator[None]:
    """Adds the cause to a `WorkersLost` that the block raises: which worker was killed, or that no worker could start.

    Workers that have ended by SIGTERM are ignored, because the pool ends the remaining workers that way.
    """
    try:
        yield
    except WorkersLost as error:
        killed = [each for each in workers if (each.exitcode or 0) < 0 and each.exitcode != -signal.SIGTERM]
        if len(killed) == 1:
            error.args = (f"{error} (process {killed[0].pid}, signal {-(killed[0].exitcode or 0)})",)
        elif not killed and not here.poll() and (script := getattr(sys.modules["__main__"], "__file__", None)):
            error.args = (_NO_GUARD.format(script=script),)
        raise


@contextlib.contextmanager
def _pool(cores: int, here: Connection, there: Connection) -> Iterator[ProcessPoolExecutor]:
    """Gives a pool of worker processes, and ends all of them after the block."""
    import multiprocessing
    from concurrent.futures import ProcessPoolExecutor

    before = set(multiprocessing.active_children())
    pool = ProcessPoolExecutor(cores, multiprocessing.get_context("spawn"), _initialize_worker, (there,))
    try:
        yield pool
    finally:
        here.send_bytes(b"stop")
        pool.shutdown(wait=False, cancel_futures=True)
        for worker in set(multiprocessing.active_children()) - before:
            worker.join(GRACE_SECONDS)
            if worker.is_alive():
                worker.kill()
                worker.join()


@contextlib.contextmanager
def _ctrl_c_blocked() -> Iterator[None]:
    """Delays Ctrl-C until the end of the block.

    Windows cannot delay it: there, Ctrl-C ends a worker that is not yet initialized, and with it all tasks.
    """
    if not hasattr(signal, "pthread_sigmask"):
        yield
        return
    before = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)


def _initialize_worker(parent: Connection) -> None:
    """Prepare a new worker: ignore Ctrl-C, and end with the parent."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    threading.Thread(target=_end_with_parent, daemon=True).start()
    threading.Thread(target=_note_cancellation, args=(parent,), daemon=True).start()


def _note_cancellation(parent: Connection) -> None:
    with contextlib.suppress(OSError):  # the parent has gone
        parent.send_bytes(b"begun")
        parent.poll(None)
    _CANCELLED.set()


def _end_with_parent() -> None:
    import multiprocessing

    parent = multiprocessing.parent_process()
    assert parent is not None, "only a worker waits for its parent"
    parent.join()
    os._exit(1)
