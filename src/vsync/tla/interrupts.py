"""Makes sure that Ctrl-C ends a test.

Python raises `KeyboardInterrupt` in whatever code runs next. If that is a callback of the garbage collector or of a
weak reference, Python prints "Exception ignored", and the test would go on. So we remember the interrupt, and raise it
again.
"""

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Final

_interrupts: Final[list[KeyboardInterrupt]] = []
"""The interrupts that were raised within the blocks of `keeping_interrupts` that are still open."""


@contextmanager
def keeping_interrupts() -> Iterator[None]:
    """End the block with `KeyboardInterrupt` if Ctrl-C has raised one in it, even if that was swallowed.

    Blocks may be nested. An inner block does not even begin if the outer one has been interrupted.
    """
    previous = signal.getsignal(signal.SIGINT)
    if threading.current_thread() is not threading.main_thread() or not callable(previous):
        yield
        return

    def remember(number: int, frame: FrameType | None) -> None:
        try:
            previous(number, frame)
        except KeyboardInterrupt as interrupt:
            _interrupts.append(interrupt)
            raise

    _raise_interrupt()
    signal.signal(signal.SIGINT, remember)
    try:
        yield
    finally:
        if signal.getsignal(signal.SIGINT) is remember:  # the code under test may have set a handler of its own
            signal.signal(signal.SIGINT, previous)
        _raise_interrupt()


def _raise_interrupt() -> None:
    if _interrupts:
        first = _interrupts[0]
        _interrupts.clear()
        raise first
