"""A daemon: one site for all processes of a machine. Each connection to its Unix socket is a process.

The system closes the connection of a process that dies. So the site knows of that at once, and for certain. A process
that hangs is excluded after ``unread_seconds_max``: it has stopped reporting, or the system shows it as stopped.

Spec: Groups (ProcessFails).
Paper: Birman and Joseph 1987, sections 2.1 and 4.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from typing import Final, Self

from vsync.errors import RemoteProtocolError, VsyncError
from vsync.node import calls
from vsync.node.attendant import ProcessProxy
from vsync.node.embedded import Embedded
from vsync.node.network import Network
from vsync.node.settings import Settings
from vsync.node.transfers import PIECE_BYTES, WINDOW
from vsync.node.unix import UnixConnection, UnixNetwork
from vsync.types import Address

WAITING_BYTES_MAX: Final = 1 << 23
"""A connection is not read while calls of about so many bytes wait."""
CALL_BYTES: Final = 256
LOOK_SECONDS: Final = 0.01
UNSENT_BYTES_MAX: Final = 2 * WINDOW * PIECE_BYTES
"""The connection of a process that streams states counts as full from so many bytes, so that they slow down nobody."""


class Daemon:
    """``async with Daemon(settings)`` serves ``settings.socket``.  Errors: ``InputError`` if it cannot."""

    def __init__(self, settings: Settings, network: Network | None = None, local: Network | None = None) -> None:
        self.site = Embedded(settings, network)
        self._local = local or UnixNetwork()
        self._guests: dict[Guest, None] = {}
        self._stop_listening: Callable[[], object] | None = None

    async def __aenter__(self) -> Self:
        await self.site.open()
        try:
            self._stop_listening = await self._local.listen(self.site.settings.socket, self._accept)
        except BaseException:
            await self.site.close()
            raise
        self.site.lives.start(self._count_seconds())
        return self

    async def __aexit__(self, *_: object) -> None:
        try:
            await self.site.close()
        finally:
            self.abort()

    def abort(self) -> None:
        """Stop at once."""
        if stop := self._stop_listening:
            self._stop_listening = None
            stop()
        self.site.abort()
        for guest in self._guests:
            guest.connection.close()

    def _accept(self) -> UnixConnection:
        guest = Guest(self.site)
        self._guests[guest] = None
        guest.connection.closed.add_done_callback(lambda _: self._guests.pop(guest))
        return guest.connection

    async def _count_seconds(self) -> None:
        while True:
            await asyncio.sleep(1)
            for guest in self._guests:
                guest.second_over()


class Guest:
    """One connection, and the ``NoticeListener`` of its process."""

    def __init__(self, site: Embedded) -> None:
        self.site = site
        self.connection = UnixConnection(self._received, calls.Call)
        self.connection.last_word = calls.Excluded
        self.connection.closed.add_done_callback(self._closed)
        self._attendant: ProcessProxy | None = None
        self._starting: asyncio.Task[None] | None = None
        self._reading = calls.Reading(0, behind=False)
        self._waiting_bytes = self._written = self._idle_seconds = self._full_seconds = 0
        self._is_paused = self._reports = False

    def told(self, notice: calls.Notice) -> None:
        """Pass a notice on. A call without an id is not refused, but ends the process: nobody misses a gap."""
        if type(notice) is calls.Excluded or (type(notice) is calls.Refusal and not notice.id):
            if self._attendant:
                self._attendant.calls.clear()
            self.connection.close(notice.reason)
            return
        if type(notice) is calls.Ready:
            self.connection.send_soon(self.site.about())
        self.connection.send_soon(notice)

    def congested(self) -> Collection[Address]:
        """Those that the process names; all its destinations if it is behind and names none, or leaves no room."""
        if self.connection.room.is_set() and (not self._reading.behind or self._reading.congested is not None):
            named = self._reading.congested if self._reading.behind else ()
            return set(named).intersection(self._attendant.destinations()) if named and self._attendant else ()
        return self._attendant.destinations() if self._attendant else ()

    def unread(self) -> int:
        """As the process has said last."""
        return self._reading.unread

    def second_over(self) -> None:
        """Exclude a process that has hung, or has held up others, for too long."""
        if not (attendant := self._attendant):
            return
        before, self._written = self._written, self.connection.written()
        has_read = before != self._written
        self._full_seconds = 0 if has_read or self.connection.room.is_set() else self._full_seconds + 1
        is_due = self._reading.behind or attendant.seats.owes_a_state() or self._may_hang(attendant)
        self._idle_seconds = self._idle_seconds + 1 if is_due else 0
        if (seconds := max(self._full_seconds, self._idle_seconds - 1)) >= self.site.settings.unread_seconds_max:
            attendant.fail_unless_needed(f"it has not read or answered for {seconds} s, and others had to wait")
        if self._is_paused and not attendant.has_ended:
            self.told(self.site.about())  # only writing shows now whether it has died

    def _may_hang(self, attendant: ProcessProxy) -> bool:
        """Whether this is a member from which a report is due, or which the system shows as stopped."""
        is_report_due = self._reports and not self._is_paused
        return bool(attendant.seats.addresses()) and (is_report_due or self.connection.is_peer_stopped())

    def _received(self, connection: object, call: calls.Call) -> None:
        if self._starting is None:
            if not isinstance(call, calls.Open) or not 1 <= call.version <= calls.VERSION:
                raise RemoteProtocolError(f"the first call must be open, with a version up to {calls.VERSION}: {call}")
            self.connection.allow_states()
            if call.version > 1:
                self._reports = True
                self.connection.allow_unsent(UNSENT_BYTES_MAX)
            self.told(self.site.about())
            self._starting = self.site.lives.start(self._start(call.version))
        elif type(call) is calls.Status:
            self.told(self.site.about())
        elif type(call) is calls.Reading:
            self._reading, self._idle_seconds, self._reports = call, 0, True
            if self._attendant and (call.behind or not self.connection.room.is_set()):
                self._attendant.duties.flow.check_soon()
        elif self._attendant is None or type(call) is calls.Open:
            raise RemoteProtocolError(f"expected open once, and other calls after ready; {type(call).__name__} came")
        else:
            self._take(self._attendant, call)

    def _take(self, attendant: ProcessProxy, call: calls.Call) -> None:
        attendant.take(call)
        if type(call) is calls.State or type(call) is calls.Give:
            self._idle_seconds = 0
        self._waiting_bytes += _size_of(call)
        if self._waiting_bytes > WAITING_BYTES_MAX and not self._is_paused:
            self._look_at(attendant)

    def _look_at(self, attendant: ProcessProxy) -> None:
        self._waiting_bytes = sum(map(_size_of, attendant.calls))
        self._is_paused = 2 * self._waiting_bytes > WAITING_BYTES_MAX
        self.connection.pause(self._is_paused)
        if self._is_paused:
            asyncio.get_running_loop().call_later(LOOK_SECONDS, self._look_at, attendant)

    async def _start(self, version: int) -> None:
        try:
            self._attendant = await self.site.start(self, version)
        except VsyncError as error:
            self.connection.close(str(error))

    def _closed(self, closed: asyncio.Future[str]) -> None:
        if self._starting:
            self._starting.cancel()
        if self._attendant:
            self._attendant.fail(
                closed.result() or ("it has hung up while it was behind" if self._reading.behind else "")
            )


def _size_of(call: calls.Call) -> int:
    return CALL_BYTES + (len(call.bodies) if type(call) is calls.Multicast else 0)
