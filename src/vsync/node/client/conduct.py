"""What a program has done, as far as that decides whether ``vsync.run`` may call its ``main`` again.

A member, a leader, a worker or the owner of an ephemeral key has lost its role by an exclusion, and is written to get
it back. A client that only reads can repeat its reads. But a client whose whole program is one payment would pay twice.
A lock is no such role: that client may well take one around its payment.

A program that waits in ``take`` is a worker, and one that has given up without a job is not. By the time that ``main``
ends, all its waits have ended too. So what decides is whether one was waiting at the moment of the loss.
"""

from __future__ import annotations

import contextlib
import itertools
from collections.abc import Iterator

MOMENTS = itertools.count(1)
"""Tells whether a process has started before or after a loss."""


class Conduct:
    """That of one node. What a spawned process does counts for the node that has spawned it, too.

    Attributes:
        restart: The argument of ``vsync.run``. Unless it is None, nothing else counts.
    """

    def __init__(self, spawner: Conduct | None = None) -> None:
        self.restart: bool | None = None
        self._spawner = spawner
        self._has_written = False
        self._has_belonged = False
        self._waited_at = 0  # the moment of the last loss at which a ``take`` was waiting
        self._takes = 0  # how many are running

    def why_not_restart(self) -> str:
        """Return the reason why ``main`` may not be called again; nothing if it may."""
        if self.restart is not None:
            return "" if self.restart else "restart=False was passed"
        self._has_belonged |= bool(self._waited_at)  # its next start is a worker even before it gets to its ``take``
        if self._has_belonged or not self._has_written:
            return ""
        return "it would repeat a write or the call of an entry. If that is harmless, pass restart=True to vsync.run"

    def note_write(self) -> None:
        """Note a write, a multicast, or the call of an entry."""
        self._has_written = True
        if self._spawner:
            self._spawner.note_write()

    def note_belonging(self) -> None:
        """Note that the program is a leader, owns an ephemeral key, has got a job, or has begun to join a group."""
        self._has_belonged = True
        if self._spawner:
            self._spawner.note_belonging()

    def note_loss(self, started_at: int) -> None:
        """Note that the process which has started at this moment is excluded, or has lost a session or a lock.

        A loss of a later process shows that ``main`` has survived this one, which then no longer counts.
        """
        if self._takes:
            self._waited_at = next(MOMENTS)
        elif self._waited_at < started_at:
            self._waited_at = 0
        if self._spawner:
            self._spawner.note_loss(started_at)

    @contextlib.contextmanager
    def taking(self) -> Iterator[None]:
        """Count a ``take`` during the block."""
        self._takes += 1
        try:
            with self._spawner.taking() if self._spawner else contextlib.nullcontext():
                yield
        finally:
            self._takes -= 1
