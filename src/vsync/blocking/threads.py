"""How the application's threads and the node's thread wait for each other, also across a fork and under gevent.

The primitives of ``threading`` are unsuitable, for two reasons. First, they have locks, which a signal handler or a
forked child may find taken for ever. Second, gevent replaces threads with greenlets, and these primitives with versions
that work only among the greenlets of one thread. An event loop in a greenlet would count as running in all other
greenlets, and Django would then refuse each query there.

So the node's thread is always a thread of the operating system. It communicates with other threads only through
``Outcome``, a future without a lock.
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
"""The longest single sleep. In a wait without a timeout, gevent could conclude that nothing can wake the greenlet."""
EXIT_SECONDS: Final = 10

_forks = 0
# The threads started under gevent. Maps the outcome that marks a thread's end to the function that stops the thread.
_with_hubs: dict[Outcome[None], Callable[[], object]] = {}


def this_process() -> tuple[int, int]:
    """Return a value that identifies this operating-system process: its pid, and the number of forks that led to it.

    Both are needed, because a pid can be reused, and a fork in C code does not run the hook that counts forks.
    """
    return os.getpid(), _forks


def this_thread() -> object:
    """Return the running thread; under gevent, the greenlet."""
    return sys.modules["gevent"].getcurrent() if _gevent_patches() else threading.current_thread()


class Outcome(Generic[T]):
    """A future without a lock. Any thread or signal handler may set its result or error, and the first one counts.

    Pass ``ends_at_fork`` if the node's thread is to set the outcome. A forked child lacks that thread, so in the child
    the outcome counts as failed.
    """

    def __init__(self, *, ends_at_fork: bool = False) -> None:
        self._process = this_process() if ends_at_fork else None
        self._given: list[tuple[Any, BaseException | None]] = []
        self.wakers: dict[Callable[[], object], None] = {}  # called when it is done, by the thread that sets it

    @property
    def is_inherited(self) -> bool:
        """Whether the outcome was created with ``ends_at_fork`` in a process from which this one was forked."""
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
    """The event ``lost``, which signals that a lock, job or session has been lost.

    In a forked child, the event is always set, because nothing would notify the child of a loss.
    """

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
    """Wait until one of ``outcomes`` is done, and return True. Return False if the timeout passes first.

    Under gevent, other greenlets run meanwhile.
    """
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
    """At exit, stop the node threads that were started under gevent, and wait for them.

    The interpreter kills a thread that wakes during shutdown, and inside a greenlet this crashes the process.
    """
    for ended, stop in _with_hubs.copy().items():
        if not ended.is_done:
            stop()
            wait_for_any([ended], EXIT_SECONDS)


def _sleeper() -> tuple[Callable[[float], object], Callable[[], object]]:
    """Return a pair of functions: one sleeps for some seconds, and the other wakes the sleeper from any thread.

    If the wake-up comes first, the sleep returns at once.
    """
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
