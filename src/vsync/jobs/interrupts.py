"""Handles Ctrl-C, SIGTERM and SIGHUP, so that an interrupted command leaves no process and no file behind.

Python turns Ctrl-C into an exception, which may come between any two steps of the main thread. It may even come while
another process is being started, before the id of that process is known. `deferred_signals` makes such steps atomic.
"""

import contextlib
import math
import signal
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from types import FrameType

__all__ = [
    "Terminated",
    "cause_of",
    "deferred_signals",
    "deliver_deferred",
    "exit_on_signals",
    "interrupt_on_signals",
    "stop_on_ctrl_c",
]

REPEAT_SECONDS = 2.0
"""A signal that is repeated within this time counts once. `timeout` and other wrappers send theirs twice."""

_Handler = Callable[[int, FrameType | None], object]

_TERMINATING = [getattr(signal, name) for name in ("SIGTERM", "SIGHUP") if hasattr(signal, name)]


class Terminated(KeyboardInterrupt):
    """SIGTERM or SIGHUP has ended a command.

    This is a subclass of KeyboardInterrupt, so code that reports its results after Ctrl-C handles these signals too.
    """

    def __init__(self, number: int) -> None:
        super().__init__(number)
        self.number = number


def cause_of(interrupt: KeyboardInterrupt) -> str:
    """Returns what a message calls the signal: "Ctrl-C", "SIGTERM" or "SIGHUP"."""
    return signal.Signals(interrupt.number).name if isinstance(interrupt, Terminated) else "Ctrl-C"


def exit_on_signals() -> contextlib.AbstractContextManager[None]:
    """Turns SIGTERM and SIGHUP into SystemExit inside the block, so that the usual clean-up runs.

    Does nothing outside the main thread, or for a signal that the application handles itself.
    """
    return _handled_by(_exit)


def interrupt_on_signals() -> contextlib.AbstractContextManager[None]:
    """Turns SIGTERM and SIGHUP into the exception `Terminated` inside the block, so that the usual clean-up runs.

    Commands use this in place of `exit_on_signals`. A command may run its user's program, and would mistake a
    SystemExit for a failure of that program.
    """
    raised_at = -math.inf

    def interrupt(number: int, _: FrameType | None) -> None:
        nonlocal raised_at
        if time.monotonic() >= raised_at + REPEAT_SECONDS:
            raised_at = time.monotonic()
            raise Terminated(number)

    return _handled_by(interrupt)


@contextlib.contextmanager
def _handled_by(handler: _Handler) -> Iterator[None]:
    taken = [number for number in _TERMINATING if _in_main_thread() and signal.getsignal(number) is signal.SIG_DFL]
    for number in taken:
        signal.signal(number, handler)
    try:
        yield
    finally:
        for number in taken:
            signal.signal(number, signal.SIG_DFL)


@contextlib.contextmanager
def deferred_signals() -> Iterator[None]:
    """Delays Ctrl-C, SIGTERM and SIGHUP until the end of the block, or until `deliver_deferred` is called.

    If several signals arrive, only the last one takes effect. Processes started in the block do not inherit the delay.
    This does nothing inside another such block, or outside the main thread, which alone handles signals.
    """
    if _blocks or not _in_main_thread():
        yield
        return
    before = {number: signal.getsignal(number) for number in (signal.SIGINT, *_TERMINATING)}
    block = _Block(handlers={number: handler for number, handler in before.items() if callable(handler)})
    keep = block.keep
    try:
        _blocks.append(block)
        for number in block.handlers:
            signal.signal(number, keep)
        yield
    finally:
        for number, handler in block.handlers.items():
            if signal.getsignal(number) is keep:  # a handler that has run meanwhile may have changed it
                signal.signal(number, handler)
        _blocks.clear()
        block.deliver_deferred()


def deliver_deferred() -> None:
    """Handles a signal that `deferred_signals` has delayed, here and now."""
    if _in_main_thread():
        for block in _blocks:
            block.deliver_deferred()


@contextlib.contextmanager
def stop_on_ctrl_c() -> Iterator[threading.Event]:
    """Gives an event that the first Ctrl-C sets, instead of its usual effect. The next Ctrl-C has that effect again.

    Code that works in pieces can check the event between them, and end with the results so far. Outside the main
    thread, which alone handles signals, the event is never set.
    """
    stop = threading.Event()
    if not _in_main_thread() or not callable(before := signal.getsignal(signal.SIGINT)):
        yield stop
        return

    def note(number: int, frame: FrameType | None) -> None:
        signal.signal(signal.SIGINT, before)
        stop.set()

    signal.signal(signal.SIGINT, note)
    try:
        yield stop
    finally:
        signal.signal(signal.SIGINT, before)


class _Block:
    """The signals that a block has delayed, and their handlers."""

    def __init__(self, handlers: Mapping[int, _Handler]) -> None:
        self.handlers = handlers
        self._pending: list[tuple[int, FrameType | None]] = []

    def keep(self, number: int, frame: FrameType | None) -> None:
        self._pending.append((number, frame))

    def deliver_deferred(self) -> None:
        if self._pending:
            number, frame = self._pending[-1]
            self._pending.clear()
            self.handlers[number](number, frame)


_blocks: list[_Block] = []
"""The `deferred_signals` block that the main thread is in, if any."""


def _in_main_thread() -> bool:
    return threading.current_thread() is threading.main_thread()


def _exit(number: int, _: FrameType | None) -> None:
    raise SystemExit(128 + number)
