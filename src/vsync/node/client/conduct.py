"""Tracks what a program has done, so that ``vsync.run`` can decide whether to call its ``main`` again.

A member, a leader, a worker or the owner of an ephemeral key loses its role in an exclusion, and is written to regain
that role. A client that only reads can repeat its reads. But a client whose whole program is one payment would pay
twice. Holding a lock does not count as a role, because such a client may well take a lock around its payment.

A program counts as a worker only once ``take`` has given it a job. Waiting in ``take`` is not enough, because the
client that has paid may be waiting for its receipt in a queue.
"""

from __future__ import annotations


class Conduct:
    """Records whether a program has written or taken a role, which decides whether ``vsync.run`` may restart it.

    Each ``Node`` has one such record. The actions of a spawned process also count for the node that spawned it.

    Attributes:
        restart: The argument of ``vsync.run``. True or False overrides the record.
    """

    def __init__(self, spawner: Conduct | None = None) -> None:
        self.restart: bool | None = None
        self._spawner = spawner
        self._has_written = False
        self._has_belonged = False

    def why_not_restart(self) -> str:
        """Return why ``main`` must not be called again after an exclusion, or an empty string if it may be."""
        if self.restart is not None:
            return "" if self.restart else "restart=False was passed"
        if self._has_belonged or not self._has_written:
            return ""
        return "it would repeat a write or the call of an entry. If that is harmless, pass restart=True to vsync.run"

    def note_write(self) -> None:
        """Record that the program has written, multicast or called a service, which a restart would repeat."""
        self._has_written = True
        if self._spawner:
            self._spawner.note_write()

    def note_belonging(self) -> None:
        """Record that the program has taken a role that it should regain after an exclusion.

        It has become a leader, created an ephemeral key, taken a job, or begun to join a group.
        """
        self._has_belonged = True
        if self._spawner:
            self._spawner.note_belonging()
