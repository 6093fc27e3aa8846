"""How the application's threads and the node's thread wait for each other, also across a fork and under gevent.

The primitives of ``threading`` do not do for that. They have locks, which a signal handler or a forked child may find
taken for good. And gevent replaces them by ones for the greenlets of a single thread, and threads by greenlets: an
event loop in a greenlet would count as running in all others, where Django then refuses each query. So the node's
thread is always one of the operating system, and all that it shares with others is an ``Outcome``, which has no lock.
"""

from __future__ import annotations

import _thread
import atexit
import contextlib
import math
import os
import sys
import threading
import time
from collections.abc import Callable, Collection
from functools import partial
from typing import Any, Final, Generic

from vsync.node.values.events import Excluded, T

FORKED: Final = "this was begun before a fork, and stays with the parent process: begin it again in the child"
SLEEP_SECONDS_MAX: Final = 3600
"""A wait without a timeout would let gevent conclude that nothing can wake the greenlet."""
EXIT_SECONDS: Final = 10

_forks = 0
_with_hubs: dict[Outcome[None], Callable[[], object]] = {}  # the end of each thread under gevent, and what stops it


def this_process() -> tuple[int, int]:
    """Return what tells this process from its ancestors. A pid can repeat, and a fork in C runs no hook of Python."""
    return os.getpid(), _forks


def this_thread() -> object:
    """Return the running thread; under gevent, the greenlet."""
    return sys.modules["gevent"].getcurrent() if _gevent_patches() else threading.current_thread()


class Outcome(Generic[T]):
    """A result or an error, which any thread or signal handler may set. The first one counts.

    One that ``ends_at_fork`` is for the node's thread to set. A forked child lacks that thread, so there it has failed.
    """

    def __init__(self, *, ends_at_fork: bool = False) -> None:
        self._process = this_process() if ends_at_fork else None
        self._given: list[tuple[Any, BaseException | None]] = []
        self.wakers: dict[Callable[[], object], None] = {}  # called when it is done, by the thread that sets it

    @property
    def is_inherited(self) -> bool:
        """Whether it ``ends_at_fork``, and this is a forked child."""
        return self._process is not None and self._process != this_process()

    @property
    def is_done(self) -> bool:
        """Whether it has a result or an error."""
        return bool(self._given) or self.is_inherited

    @property
    def error(self) -> BaseException | None:
        """Its error, if it has one."""
        return self._given[0][1] if self._given else Excluded(FORKED) if self.is_inherited else None

    def result(self) -> T:
        """Return the result, or raise the error. It must be done."""
        if (error := self.error) is not None:
            raise error
        result: T = self._given[0][0]
        return result

    def set(self, result: T) -> None:
        """Give it a result, unless it is done."""
        self._give(result, None)

    def fail(self, error: BaseException) -> None:
        """Give it an error, unless it is done."""
        self._give(None, error)

    def _give(self, result: object, error: BaseException | None) -> None:
        if not self._given:
            self._given.append((result, error))
            for wake in self.wakers.copy():
                wake()


class Flag(threading.Event):
    """The event ``lost`` of a block. In a forked child it is set, since nothing would tell the child of a loss."""

    def __init__(self) -> None:
        super().__init__()
        self.outcome = Outcome[None](ends_at_fork=True)

    def __repr__(self) -> str:
        return f"<Flag: {'set' if self.is_set() else 'unset'}>"

    def is_set(self) -> bool:
        return self.outcome.is_done

    def set(self) -> None:
        self.outcome.set(None)

    def clear(self) -> None:
        if self.is_set():
            self.outcome = Outcome(ends_at_fork=True)

    def wait(self, timeout: float | None = None) -> bool:
        return wait_for_any([self.outcome], timeout)


def wait_for_any(outcomes: Collection[Outcome[Any]], timeout: float | None) -> bool:
    """Wait until one of these is done, and return whether one is. Under gevent, other greenlets run meanwhile."""
    deadline = time.monotonic() + (math.inf if timeout is None else timeout)
    sleep, wake = _sleeper()
    try:
        for each in outcomes:
            each.wakers[wake] = None
        while not any(each.is_done for each in outcomes):
            if (left := deadline - time.monotonic()) <= 0:
                return False
            sleep(min(left, SLEEP_SECONDS_MAX))
        return True
    finally:
        for each in outcomes:
            each.wakers.pop(wake, None)


def start_thread(name: str, run: Callable[[], object], stop: Callable[[], object]) -> Callable[[float | None], object]:
    """Start a daemon thread of the operating system, and return a function that joins it within a timeout."""
    if not (monkey := _gevent_patches()):
        (thread := threading.Thread(target=run, name=name, daemon=True)).start()
        return thread.join
    ended = Outcome[None](ends_at_fork=True)

    def run_with_own_hub() -> None:
        _with_hubs[ended] = stop
        try:
            run()
        finally:
            sys.modules["gevent"].get_hub().destroy(destroy_loop=True)
            del _with_hubs[ended]
            ended.set(None)

    # The first hub imports gevent's loop. A thread that waits for that import needs a hub to wait, and can deadlock.
    sys.modules["gevent"].get_hub()
    monkey.get_original("_thread", "start_new_thread")(run_with_own_hub, ())
    return partial(wait_for_any, [ended])


@atexit.register
def _end_threads_with_hubs() -> None:
    """The interpreter kills a thread that wakes while it shuts down. Inside a greenlet, that crashes the process."""
    for ended, stop in _with_hubs.copy().items():
        if not ended.is_done:
            stop()
            wait_for_any([ended], EXIT_SECONDS)


def _sleeper() -> tuple[Callable[[float], object], Callable[[], object]]:
    """Return a function that sleeps for some seconds, and one with which any thread ends that sleep, or prevents it."""
    if _gevent_patches():
        import gevent.event

        event, hub = gevent.event.Event(), gevent.get_hub()
        return event.wait, partial(hub.loop.run_callback_threadsafe, event.set)
    (lock := _thread.allocate_lock()).acquire()

    def wake() -> None:
        with contextlib.suppress(RuntimeError):  # another has released it
            lock.release()

    return partial(lock.acquire, True), wake


def _gevent_patches() -> Any:
    """Return the module ``gevent.monkey`` if it has patched the standard library."""
    monkey = sys.modules.get("gevent.monkey")
    return monkey if monkey and (monkey.is_module_patched("socket") or monkey.is_module_patched("threading")) else None


def _count_fork() -> None:
    global _forks
    _forks += 1


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_count_fork)
