"""What a forked child must not keep of a node.

A child has a copy of each descriptor, and a socket stays open until its last copy is closed. An idle worker of a
process pool would therefore keep a dead node's connections open and its port in use. And a child that closes a SQLite
file writes back and deletes the write-ahead log that its parent still uses. A child also inherits signal handlers that
pass each signal to the parent's event loop, so that terminating the child would stop the parent.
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

_SOCKETS: Final[weakref.WeakSet[socket.socket]] = weakref.WeakSet()
_LEAKED: Final[weakref.WeakSet[object]] = weakref.WeakSet()
_SIGNALS: Final[set[signal.Signals]] = set()


def close_on_fork(end: socket.socket) -> socket.socket:
    """Return the socket, which forked children will not have."""
    _SOCKETS.add(end)
    return end


@contextlib.contextmanager
def on_signals(handler: Callable[[], object], *numbers: signal.Signals) -> Iterator[None]:
    """Let the running loop handle these signals, in this process only. Only the main thread can, and not on Windows."""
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
    """Keep forked children from ever freeing this object, even when they exit: that would close what it owns."""
    _LEAKED.add(owner)


def _after_fork() -> None:
    """Point the descriptors at the null device, so that the child's stale objects cannot close a reused number."""
    if descriptors := [end.fileno() for end in _SOCKETS if end.fileno() >= 0]:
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
    _SOCKETS.clear()
    _LEAKED.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)
