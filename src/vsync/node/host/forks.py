"""Keeps a forked child from holding on to a node's sockets, files and signal handlers.

A child has a copy of each descriptor, and a socket stays open until its last copy is closed. An idle worker of a
process pool would therefore keep a dead node's connections open, its port in use and its data directory locked. And a
child that closes a SQLite file writes back and deletes the write-ahead log that its parent still uses. A child also
inherits signal handlers that pass each signal to the parent's event loop, so that terminating the child would stop the
parent.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
import socket
import weakref
from collections.abc import Callable, Iterator
from typing import Final

_DESCRIPTORS: Final[weakref.WeakSet[socket.socket | PrivateDescriptor]] = weakref.WeakSet()
_LEAKED: Final[weakref.WeakSet[object]] = weakref.WeakSet()
_SIGNALS: Final[set[signal.Signals]] = set()


class PrivateDescriptor:
    """A file descriptor for a file or directory, which a forked child does not keep open."""

    forks = 0

    def __init__(self, path: os.PathLike[str], flags: int) -> None:
        self._number = -1
        _DESCRIPTORS.add(self)
        while self._number < 0:
            before = PrivateDescriptor.forks
            self._number = os.open(path, flags)
            # Another thread has forked meanwhile, and its child kept this descriptor; open a new one.
            if PrivateDescriptor.forks != before:
                self.close()

    def fileno(self) -> int:
        """Return the descriptor, or -1 once it is closed."""
        return self._number

    def close(self) -> None:
        """Close the descriptor."""
        number, self._number = self._number, -1
        if number >= 0:
            os.close(number)


def close_on_fork(end: socket.socket) -> socket.socket:
    """Register a socket so that forked children do not keep it open, and return the socket."""
    _DESCRIPTORS.add(end)
    return end


@contextlib.contextmanager
def on_signals(handler: Callable[[], object], *numbers: signal.Signals) -> Iterator[None]:
    """Call ``handler`` in the running event loop when one of these signals arrives.

    A child that is forked during the ``with`` block gets the default handlers back. This does nothing outside the main
    thread, or on Windows.
    """
    loop = asyncio.get_running_loop()
    with contextlib.suppress(NotImplementedError, RuntimeError, ValueError):
        for number in numbers:
            loop.add_signal_handler(number, handler)
            _SIGNALS.add(number)
    try:
        yield
    finally:
        _SIGNALS.difference_update(numbers)


def leak_on_fork(owner: object) -> None:
    """Prevent forked children from ever freeing this object, even at exit.

    Freeing the object would close the files that it owns, which the parent still uses.
    """
    _LEAKED.add(owner)


def _count_fork() -> None:
    PrivateDescriptor.forks += 1


def _after_fork() -> None:
    """Release the node's descriptors and signal handlers in a newly forked child.

    The descriptors are redirected to the null device rather than closed. Otherwise a stale socket object in the child
    could later close a descriptor whose number has been reused.
    """
    if descriptors := [end.fileno() for end in _DESCRIPTORS if end.fileno() >= 0]:
        null = os.open(os.devnull, os.O_RDWR)
        for descriptor in descriptors:
            os.dup2(null, descriptor, inheritable=False)
        os.close(null)
    for owner in _LEAKED:
        import ctypes

        ctypes.pythonapi.Py_IncRef(ctypes.py_object(owner))
    if _SIGNALS:
        signal.set_wakeup_fd(-1)
    for number in _SIGNALS:
        signal.signal(number, signal.SIG_DFL)
    _SIGNALS.clear()
    _DESCRIPTORS.clear()
    _LEAKED.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_count_fork, after_in_parent=_count_fork, after_in_child=_after_fork)
