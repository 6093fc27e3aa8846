"""The node's end of the connection with a process: at a daemon's socket, or through a tunnel.

Spec: Groups (ProcessFails).
Paper: Birman and Joseph 1987, sections 2.1 and 4.
"""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Collection
from typing import TYPE_CHECKING, Final

from msgspec.structs import astuple

from vsync.errors import RemoteProtocolError, VsyncError
from vsync.node.net.unix import UnixConnection
from vsync.node.server.hangs import HangWatch
from vsync.node.server.process_proxy import ProcessProxy
from vsync.node.server.timeouts import Timeouts
from vsync.node.site.transfers import PIECE_BYTES, WINDOW
from vsync.node.values import calls
from vsync.node.values.frames import framed
from vsync.node.values.releases import too_old
from vsync.node.values.settings import unread_ticks_max
from vsync.types import Address

if TYPE_CHECKING:
    from vsync.node.server.embedded import Embedded

WAITING_BYTES_MAX: Final = 1 << 23
"""A connection is not read while about this many bytes of its calls are queued."""
CALL_BYTES: Final = 256
ADDRESS_BYTES: Final = 64
POLL_SECONDS: Final = 0.01
ABOUT_SECONDS: Final = 0.5
ABOUT_BYTES_MAX: Final = 1 << 26
UNSENT_BYTES_MAX: Final = 2 * WINDOW * PIECE_BYTES
"""The size of the send buffer for a process that streams states.

It exceeds the window of a state transfer, so that a transfer causes no backpressure.
"""


class AboutCache:
    """Caches the daemon's encoded status report, which can be long, and which every process requests once a second."""

    def __init__(self, site: Embedded) -> None:
        self._site = site
        self._key: object = None
        self._data = b""

    def framed(self) -> bytes:
        """Return the daemon's status report (``About``) as an encoded frame.

        Its counters may be up to ``ABOUT_SECONDS`` old. Its view, groups, processes and readiness are current.
        """
        driver, period = self._site.supervisor.driver, asyncio.get_running_loop().time() // ABOUT_SECONDS
        key = driver and driver.is_active and (driver, driver.site.directory_revision(), len(driver.clients), period)
        version = self._site.supervisor.roster.listed.version
        if not key or (key, version) != self._key:
            self._key, self._data = (key, version), framed(self._site.about())
        return self._data


class ClientConnection:
    """The daemon's end of the connection with one process.

    It passes the process's calls to the site, and the site's notices to the process.
    """

    def __init__(self, site: Embedded, about: AboutCache) -> None:
        self.site = site
        self._about = about
        self._owed_states = self._unread_about_bytes = 0
        self.connection = UnixConnection(self._received, calls.Call)
        self.connection.closing_frame = calls.Excluded
        self.connection.closed.add_done_callback(self._closed)
        self._proxy: ProcessProxy | None = None
        self._timeouts: Timeouts | None = None
        self._starting: asyncio.Task[None] | None = None
        self._reading = calls.Reading(0, behind=False)
        self._waiting_bytes = self._written = self._idle_seconds = self._full_seconds = 0
        self._is_paused = self._sends_reports = False
        self._hang = HangWatch(site)

    def notify(self, notice: calls.Notice) -> None:
        """Send a notice to the process.

        If the site has refused a call without an id, the process is ended instead. It awaits no answer to such a call,
        and would otherwise continue without noticing the gap.
        """
        if type(notice) is calls.Excluded or (type(notice) is calls.Refusal and not notice.id):
            if self._proxy:
                self._proxy.calls.clear()
            self.connection.close(notice.reason)
            return
        if type(notice) is calls.Ready:
            self.connection.send_soon(self.site.about())
        elif type(notice) is calls.Save and not (notice.joiners and self._proxy and self._proxy.version > 1):
            self._owed_states += 1
            self.connection.allow_states()
        self.connection.send_soon(notice)

    def congested(self) -> Collection[Address]:
        """Return the destinations whose senders have to wait because this process reads too slowly.

        Normally these are the destinations that the process has reported. If the process is behind but names none, or
        if its socket is full, they are the process itself and all its groups.
        """
        if self.connection.writable.is_set() and (not self._reading.behind or self._reading.congested is not None):
            named = self._reading.congested if self._reading.behind else ()
            return set(named).intersection(self._proxy.destinations()) if named and self._proxy else ()
        return self._proxy.destinations() if self._proxy else ()

    def unread(self) -> int:
        """Return the number of unread events that the process last reported."""
        return self._reading.unread

    def tick(self) -> None:
        """Exclude a process that has hung, or has blocked others, for too long. Called once a second."""
        if not (proxy := self._proxy):
            return
        before, self._written = self._written, self.connection.written()
        has_read = before != self._written
        self._full_seconds = 0 if has_read or self.connection.writable.is_set() else self._full_seconds + 1
        may_hang = self._may_hang(proxy)
        self._hang.tick(proxy, is_report_due=may_hang)
        if self._timeouts:
            silent_seconds = self._hang.silent_seconds()
            frozen_seconds = silent_seconds if silent_seconds >= self.site.settings.failure_seconds else 0
            self._timeouts.tick(frozen_seconds, has_log=bool(frozen_seconds and self._hang.logged_services_of(proxy)))
        is_due = self._reading.behind or proxy.memberships.owes_a_state() or may_hang
        self._idle_seconds = self._idle_seconds + 1 if is_due else 0
        if (seconds := max(self._full_seconds, self._idle_seconds - 1)) >= unread_ticks_max(self.site.settings):
            proxy.fail_unless_needed(f"it has not read or answered for {seconds} s, and others had to wait")
        if self._is_paused and not proxy.has_ended:
            self._send_about()  # while reading is paused, only a write reveals that it has died

    def _may_hang(self, proxy: ProcessProxy) -> bool:
        """Return whether silence from this process should count as a hang.

        The process must be a member of a group. It must also be expected to send heartbeats, or be shown by the kernel
        as stopped.
        """
        is_report_due = self._sends_reports and not self._is_paused
        return bool(proxy.memberships.addresses()) and (is_report_due or self.connection.is_peer_stopped())

    def _received(self, connection: object, call: calls.Call) -> None:
        self._hang.heard()
        if self._timeouts:
            self._timeouts.heard()
        if self._starting is None:
            if not isinstance(call, calls.Open) or not 1 <= call.version <= calls.VERSION:
                raise RemoteProtocolError(f"the first call must be open, with a version up to {calls.VERSION}: {call}")
            if call.release and (problem := too_old(call.release)):
                raise RemoteProtocolError(f"the application {problem}: upgrade its vsync")
            if call.version > 1:
                self._sends_reports = True
                self.connection.allow_unsent(UNSENT_BYTES_MAX)
            self._send_about()
            self._starting = self.site.supervisor.start(self._start(call.version))
        elif type(call) is calls.Status:
            self._send_about()
        elif type(call) is calls.Reading:
            self._reading, self._idle_seconds, self._sends_reports = call, 0, True
            if self._proxy and (call.behind or not self.connection.writable.is_set()):
                self._proxy.services.flow.check_soon()
        elif self._proxy is None or type(call) is calls.Open:
            raise RemoteProtocolError(
                f"unexpected {type(call).__name__} call: send open once, and other calls only after ready"
            )
        else:
            self._take(self._proxy, call)

    def _send_about(self) -> None:
        """Send the daemon's status report to the process, or exclude the process if too many reports are unread.

        A short request gets a long answer here, so a process that asked without reading could otherwise fill the
        daemon's memory.
        """
        data = self._about.framed()
        self._unread_about_bytes = min(self._unread_about_bytes, self.connection.unwritten()) + len(data)
        if self._unread_about_bytes > ABOUT_BYTES_MAX:
            reason = f"it has left {ABOUT_BYTES_MAX} bytes of answers to status unread"
            self.connection.close(reason)
        else:
            self.connection.send_framed(data)

    def _take(self, proxy: ProcessProxy, call: calls.Call) -> None:
        proxy.submit(call)
        if type(call) is calls.State or type(call) is calls.Give:
            self._idle_seconds = 0
        if type(call) is calls.State and self._owed_states:
            self._owed_states -= 1
            self.connection.allow_states(self._owed_states > 0)
        self._waiting_bytes += _size_of(call)
        if self._waiting_bytes > WAITING_BYTES_MAX and not self._is_paused:
            self._apply_backpressure(proxy)

    def _apply_backpressure(self, proxy: ProcessProxy) -> None:
        self._waiting_bytes = sum(map(_size_of, proxy.calls))
        self._is_paused = 2 * self._waiting_bytes > WAITING_BYTES_MAX
        self.connection.pause(self._is_paused)
        if self._is_paused:
            asyncio.get_running_loop().call_later(POLL_SECONDS, self._apply_backpressure, proxy)

    async def _start(self, version: int) -> None:
        try:
            self._proxy = await self.site.start(self, version)
            self._proxy.pid = self.connection.peer_pid()
            self._timeouts = Timeouts(self._proxy)
        except VsyncError as error:
            self.connection.close(str(error))

    def _closed(self, closed: asyncio.Future[str]) -> None:
        if self._starting:
            self._starting.cancel()
        if self._proxy:
            self._proxy.fail(closed.result() or ("it disconnected while it was behind" if self._reading.behind else ""))


def _size_of(call: calls.Call) -> int:
    """Return about how much memory a call takes in the queue. States and their pieces are never queued."""
    if type(call) is calls.Multicast:
        return CALL_BYTES + len(call.bodies) + ADDRESS_BYTES * len(call.to)
    return CALL_BYTES + sum(sys.getsizeof(field) for field in astuple(call) if type(field) is str)
