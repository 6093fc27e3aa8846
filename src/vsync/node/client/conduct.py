"""What a program has done, as far as that decides whether ``vsync.run`` may call its ``main`` again.

A member, a leader, a worker or the owner of an ephemeral key has lost its role by an exclusion, and is written to get
it back. A client that only reads can repeat its reads. But a client whose whole program is one payment would pay twice.
A lock is no such role: that client may well take one around its payment.

A program counts as a worker only once ``take`` has given it a job. Waiting in ``take`` is not enough, because the
client that has paid may be waiting for its receipt in a queue.
"""

from __future__ import annotations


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

    def why_not_restart(self) -> str:
        """Return the reason why ``main`` may not be called again; nothing if it may."""
        if self.restart is not None:
            return "" if self.restart else "restart=False was passed"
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
