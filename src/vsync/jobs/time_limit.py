"""Time limits for code that may never end, such as a decoder or a state machine with a planted bug.

On Unix, a timer sends a signal. Windows has no such timers, so a thread watches the clock.
"""

from __future__ import annotations

import _thread
import contextlib
import signal
import threading
import time
from collections.abc import Iterator
from types import FrameType


class TimedOut(BaseException):
    """The time limit of a block is over. It is no Exception, so `except Exception` does not catch it."""


@contextlib.contextmanager
def time_limit(seconds: float, *, of_processor: bool = False, again_seconds: float = 0) -> Iterator[None]:
    """Ends the block with TimedOut after this much elapsed time, or processor time.

    With `again_seconds`, it is raised again at that interval until the block has ended. That is for a block that may
    catch it, as an event loop does. Does nothing outside the main thread, as only that can be interrupted.
    """
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    limit = _by_timer if hasattr(signal, "setitimer") else _by_thread
    with limit(seconds, of_processor, again_seconds):
        yield


def _end(number: int, frame: FrameType | None) -> None:
    raise TimedOut


@contextlib.contextmanager
def _by_timer(seconds: float, of_processor: bool, again_seconds: float) -> Iterator[None]:
    timer, number = (signal.ITIMER_VIRTUAL, signal.SIGVTALRM) if of_processor else (signal.ITIMER_REAL, signal.SIGALRM)
    before = signal.signal(number, _end)
    signal.setitimer(timer, seconds, again_seconds)
    try:
        yield
    finally:
        signal.setitimer(timer, 0)
        signal.signal(number, before)


@contextlib.contextmanager
def _by_thread(seconds: float, of_processor: bool, again_seconds: float) -> Iterator[None]:
    clock = time.process_time if of_processor else time.monotonic
    end, over = clock() + seconds, threading.Event()

    def watch() -> None:
        nonlocal end
        while not over.wait(max(0.001, end - clock())):
            if clock() >= end:
                _thread.interrupt_main(signal.SIGABRT)  # a signal that Windows has, and nothing else sends
                if not again_seconds:
                    return
                end = clock() + again_seconds

    before = signal.signal(signal.SIGABRT, _end)
    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    finally:
        over.set()
        watcher.join()
        signal.signal(signal.SIGABRT, before)
