"""The sockets of a node: connecting to a host with several addresses, binding, and accepting within limits."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import os
import socket
import ssl
from collections.abc import Callable, Sequence
from typing import Final

from vsync.node.host.forks import close_on_fork
from vsync.node.host.log import Log
from vsync.node.host.tasks import start_task
from vsync.node.net.resolver import Endpoint

BACKLOG: Final = 1024
HANDSHAKE_SECONDS: Final = 4.0
HANDSHAKES_MAX: Final = 64
"""The most TLS handshakes that may be in progress at once.

Beyond that the oldest is dropped, so that clients that connect and stay silent cannot lock out the other nodes.
"""
REFUSED_MAX: Final = 16
RETRY_SECONDS: Final = 0.5

_UNUSABLE: Final = (errno.EAFNOSUPPORT, errno.EADDRNOTAVAIL, errno.ENETUNREACH)
"""The errors for an address that this host cannot use at all, such as ``::1`` without IPv6."""


def new_socket(family: socket.AddressFamily) -> socket.socket:
    """Return a non-blocking stream socket, which forked children do not keep open."""
    end = close_on_fork(socket.socket(family, socket.SOCK_STREAM, _protocol_of(family)))
    end.setblocking(False)
    return end


async def connect(endpoints: Sequence[Endpoint], seconds: float) -> socket.socket:
    """Connect to the first of these addresses that accepts. Each gets an equal share of the time.

    Raises ``ConnectionRefusedError`` if all usable addresses refuse, and otherwise the first other ``OSError``.
    """
    errors: list[OSError] = []
    for family, address in endpoints:
        with contextlib.ExitStack() as opened:
            try:
                end = opened.enter_context(new_socket(family))
                async with asyncio.timeout(seconds / len(endpoints)):
                    await asyncio.get_running_loop().sock_connect(end, address)
            except OSError as error:
                errors.append(error)
            else:
                opened.pop_all()
                return end
    raise min(errors, key=lambda error: (error.errno in _UNUSABLE, isinstance(error, ConnectionRefusedError)))


def bind(endpoints: Sequence[Endpoint]) -> list[socket.socket]:
    """Listen at each of these addresses that this host can use, and return the listening sockets.

    If ``::`` is the only address, its socket accepts IPv4 connections too.
    """
    ends, errors = [], []
    with contextlib.ExitStack() as opened:
        for family, address in endpoints:
            try:
                end = opened.enter_context(new_socket(family))
                if os.name == "posix":  # on Windows, the option lets another process take the port
                    end.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                if family == socket.AF_INET6:
                    end.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, len(endpoints) > 1)
                end.bind(address)
                end.listen(BACKLOG)
                ends.append(end)
            except OSError as error:
                if error.errno not in _UNUSABLE:
                    raise
                errors.append(error)
        if not ends:
            raise errors[0]
        opened.pop_all()
    return ends


class Acceptor:
    """Accepts connections on listening sockets, until it is closed.

    Args:
        listening: The sockets, which it owns from now on.
        accept: Returns the protocol for a new connection.
        log: Where it reports refused connections.
        connections_max: Further connections are closed at once.
        tls: Returns the TLS context for a new connection, or None.
        refusal: What it sends before it closes a connection beyond the limit.
    """

    def __init__(
        self,
        listening: Sequence[socket.socket],
        accept: Callable[[], asyncio.BaseProtocol],
        log: Log,
        connections_max: int,
        *,
        tls: Callable[[], ssl.SSLContext | None] = lambda: None,
        refusal: bytes = b"",
    ) -> None:
        self._accept, self._log, self._connections_max = accept, log, connections_max
        self._tls, self._refusal = tls, refusal
        self._loop = asyncio.get_running_loop()
        self._listening = {end: start_task(self._keep_accepting(end)) for end in listening}
        self._accepted: list[socket.socket] = []  # some may be closed by now
        self._refused: list[socket.socket] = []
        self._handshakes: dict[asyncio.Task[None], None] = {}  # the oldest first

    def close(self) -> None:
        """Free the addresses at once. Established connections stay open."""
        for end, task in self._listening.items():
            task.cancel()
            with contextlib.suppress(NotImplementedError):  # the loop of Windows has no readers
                self._loop.remove_reader(end.fileno())
            end.close()
        self._listening = {}
        while self._refused:
            self._refused.pop().close()
        for task in self._handshakes:
            task.cancel()

    async def _keep_accepting(self, listening: socket.socket) -> None:
        while True:
            try:
                end, _ = await self._loop.sock_accept(listening)
            except ConnectionAbortedError:
                continue
            except OSError as error:
                self._log.warning("cannot accept connections", reason=error.strerror)
                await asyncio.sleep(RETRY_SECONDS)
                continue
            self._take(close_on_fork(end))
            await asyncio.sleep(0)

    def _take(self, end: socket.socket) -> None:
        if len(self._accepted) >= self._connections_max:
            self._accepted = [each for each in self._accepted if each.fileno() >= 0]
        if len(self._accepted) >= self._connections_max:
            self._log.warning("too many connections", limit=self._connections_max)
            self._refuse(end)
            return
        if len(self._handshakes) >= HANDSHAKES_MAX:
            oldest = next(iter(self._handshakes))
            del self._handshakes[oldest]
            oldest.cancel()
        self._accepted.append(end)
        task = start_task(self._establish(end))
        self._handshakes[task] = None
        task.add_done_callback(lambda task: self._handshakes.pop(task, None))

    def _refuse(self, end: socket.socket) -> None:
        """Send the refusal on a connection that exceeds the limit, and stop writing to it.

        The last few refused connections are not closed yet. Otherwise the client's first write could fail, and the
        client would never read the reason.
        """
        with contextlib.suppress(OSError):
            end.send(self._refusal)
            end.shutdown(socket.SHUT_WR)
        self._refused.append(end)
        if len(self._refused) > (REFUSED_MAX if self._refusal else 0):
            self._refused.pop(0).close()

    async def _establish(self, end: socket.socket) -> None:
        tls, protocol = self._tls(), self._accept()
        try:
            seconds = HANDSHAKE_SECONDS if tls else None
            await self._loop.connect_accepted_socket(lambda: protocol, end, ssl=tls, ssl_handshake_timeout=seconds)
        except (OSError, asyncio.CancelledError):  # the other end reports a failed handshake
            protocol.connection_lost(None)


def _protocol_of(family: socket.AddressFamily) -> int:
    """Return the protocol number for a new socket: ``IPPROTO_TCP`` for IP sockets, and otherwise 0.

    asyncio disables Nagle's algorithm only for sockets that name TCP explicitly.
    """
    return socket.IPPROTO_TCP if family in (socket.AF_INET, socket.AF_INET6) else 0
