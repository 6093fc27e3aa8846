"""Connections that carry frames, and the network that makes them: TCP, with TLS if there is a key.

A ``Network`` is all that a node needs from outside its event loop. ``vsync.testing`` has a simulated one.
"""

from __future__ import annotations

import asyncio
import contextlib
import ipaddress
import os
import secrets
import socket
import ssl
import sys
import time
from collections.abc import Callable, Collection, Sequence
from typing import Final, cast

from vsync.errors import InputError, RemoteProtocolError
from vsync.node.host.allocator import keep_free_buffers
from vsync.node.host.log import Log
from vsync.node.net import sockets
from vsync.node.net.keys import Keys, peer_key_of
from vsync.node.net.resolver import Endpoint, Resolver
from vsync.node.values.frames import BYTES_MAX, Frame, FrameTooLong, Ping, decoded, frame_at, framed
from vsync.node.values.settings import Settings, is_loopback, joined, split

CONNECTIONS_MAX: Final = 256
"""How many connections a node accepts for operators and state transfers, besides one for each node in ``cluster``."""
DIAL_SECONDS: Final = 3.0
PROBE_SECONDS: Final = 1.25  # TCP sends a lost SYN again after a second
UNSENT_BYTES_MAX: Final = 1 << 20
SPACE_BYTES_MIN, SPACE_BYTES_MAX = 1 << 14, 1 << 20

#: Linux TCP options, set if the kernel has them: THIN_LINEAR_TIMEOUTS, RTO_MIN_US, DELACK_MAX_US. Without them, TCP
#: retransmits after 200 ms and doubles that each time, so three losses in a row look like a failure.
FAST_RETRANSMISSION: Final = {16: 1, 45: 20_000, 46: 10_000}

#: Keepalives that close a connection after three seconds of silence. TCP_KEEPALIVE is the macOS name of TCP_KEEPIDLE.
KEEPALIVE: Final = {"TCP_KEEPIDLE": 1, "TCP_KEEPALIVE": 1, "TCP_KEEPINTVL": 1, "TCP_KEEPCNT": 2}


class Clock:
    """A Lamport clock, which orders the recorded steps of all nodes (Lamport 1978).

    Each step of a node gets a greater number than any that the node has used or received. The clock never falls behind
    the wall clock. So it also increases across restarts of a node, unless the wall clock is set back.
    """

    def __init__(self, microseconds: Callable[[], int]) -> None:
        self.microseconds = microseconds
        self.number = 0

    def tick(self, heard: int = 0) -> int:
        """Advance the clock, and return its new value.

        ``heard`` is a value that another node has sent. The result is always greater than ``heard``.
        """
        self.number = max(self.number + 1, heard + 1, self.microseconds())
        return self.number


class Connection(asyncio.BufferedProtocol):
    """One end of a connection that carries frames.

    ``on_frame`` is called with each incoming frame. It can close the connection by raising ``RemoteProtocolError``.

    Attributes:
        closed: A future that gets the reason when the connection closes.
        writable: An event that is set while the send buffer is below its limit.
        silent: The seconds of silence. The connection's owner counts them, and incoming data resets them to 0.
        on_progress: Called when data arrives that leaves a frame incomplete.
        peer_key: The fingerprint of the other end's key.
    """

    advice_on_length = "the data is not a vsync frame; check that no other program uses the port"

    def __init__(self, on_frame: Callable[[Connection, Frame], None], clock: Clock | None = None) -> None:
        self.on_frame = on_frame
        self.on_progress: Callable[[Connection], None] | None = None
        self.clock = clock
        self.decode = decoded
        self.bytes_max = BYTES_MAX
        self.closed: asyncio.Future[str] = asyncio.get_running_loop().create_future()
        self.writable = asyncio.Event()
        self.silent = 0
        self.peer_key = ""
        self._required_keys: Collection[str] | None = None
        self._transport: asyncio.Transport | None = None
        self._tcp: asyncio.BaseTransport  # the same, or the transport below TLS
        self._buffer = bytearray()
        self._space = memoryview(bytearray(SPACE_BYTES_MIN))  # reused; asyncio would allocate 256 kB for each read

    def send(self, frame: Frame) -> None:
        """Send a frame, if the connection is open."""
        if self._transport and not self._tcp.is_closing():
            self._transport.write(framed(Ping(self.clock.tick())) + framed(frame) if self.clock else framed(frame))

    def close(self, reason: str = "") -> None:
        """Close the connection at once, discarding unsent data."""
        if not self.closed.done():
            self.closed.set_result(reason)
        self.writable.set()
        if transport := self._transport:
            self._transport = None
            transport.abort()

    def require_keys(self, fingerprints: Collection[str]) -> None:
        """Close the connection unless the other end has presented a key with one of these fingerprints.

        If the TLS handshake is still running, the check is made when it ends.
        """
        self._required_keys = fingerprints
        if self._transport and self.peer_key not in fingerprints:
            self.close()

    async def ended(self) -> str:
        """Wait until the connection is closed, and return the reason."""
        return await asyncio.shield(self.closed)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self.peer_key = peer_key_of(transport)
        # On Python 3.11, a TLS transport reports a failed socket late, and asyncio logs each write until then.
        self._tcp = getattr(getattr(transport, "_ssl_protocol", None), "_transport", None) or transport
        self._transport.set_write_buffer_limits(UNSENT_BYTES_MAX)
        if sys.platform == "linux" and (end := transport.get_extra_info("socket")):
            for option, value in FAST_RETRANSMISSION.items():
                with contextlib.suppress(OSError):
                    end.setsockopt(socket.IPPROTO_TCP, option, value)
        self.writable.set()
        if self.closed.done():
            self.close()
        elif self._required_keys is not None:
            self.require_keys(self._required_keys)

    def get_buffer(self, sizehint: int) -> memoryview:
        return self._space

    def buffer_updated(self, nbytes: int) -> None:
        self.data_received(self._space[:nbytes])
        if nbytes == len(self._space) < SPACE_BYTES_MAX:
            self._space = memoryview(bytearray(4 * nbytes))
            keep_free_buffers()

    def data_received(self, data: bytes | memoryview) -> None:
        """Handle bytes that have arrived."""
        self.silent = 0
        if self._buffer:
            self._buffer += data
            del self._buffer[: self._dispatch(self._buffer)]
        elif (end := self._dispatch(data)) < len(data):
            self._buffer += data[end:]
        if self._buffer and self.on_progress:
            self.on_progress(self)

    def _dispatch(self, data: bytes | bytearray | memoryview) -> int:
        """Pass the complete frames to ``on_frame``, and return where they end."""
        end = 0
        try:
            while end < len(data) and self._transport:
                frame, end = frame_at(data, end, self.decode, self.bytes_max)
                if frame is None:
                    break
                if type(frame) is not Ping or not frame.clock:
                    self.on_frame(self, frame)
                # This ping only carries a clock, and is hidden so that a node acts the same whether or not its peers
                # record.
                elif self.clock:
                    self.clock.tick(frame.clock)
        except FrameTooLong as error:
            self.close(f"{error}: {self.advice_on_length}")
        except RemoteProtocolError as error:
            self.close(str(error))
        return end

    def connection_lost(self, exc: Exception | None) -> None:
        self._transport = None
        self.close()

    def pause_writing(self) -> None:
        self.writable.clear()

    def resume_writing(self) -> None:
        self.writable.set()


class Network:
    """Listens for and dials real TCP connections, with TLS if ``keys`` names key files.

    Each listening address accepts up to ``connections_max`` connections.
    """

    def __init__(self, keys: Sequence[str] = (), connections_max: int = CONNECTIONS_MAX) -> None:
        self.clock: Clock | None = None  # for all connections, if the node records its steps
        self.keys = Keys(keys)
        self.connections_max = connections_max
        self._resolver = Resolver()

    def connection(self, on_frame: Callable[[Connection, Frame], None]) -> Connection:
        """Return the protocol for a connection to another node."""
        return Connection(on_frame, self.clock)

    async def listen(self, address: str, accept: Callable[[], asyncio.BaseProtocol]) -> Callable[[], object]:
        """Accept connections until the returned function is called. Raise ``InputError`` if that is impossible."""
        host, port = split(address, host_is_optional=True)
        try:
            endpoints = await self._resolver.resolve(host, port) if host else _all_interfaces(port)
            listening = sockets.bind(endpoints)
        except socket.gaierror:
            raise InputError(
                f"cannot listen at {address}: the name does not resolve. "
                f'Correct it, or if it is registered only after the node has started, set listen to ":{port}"'
            ) from None
        except OSError as error:
            raise InputError(
                f"cannot listen at {address}: {describe_error(error)}. "
                "Use a free port and an address of this host, and check that the node is not running already"
            ) from None
        log, bound = Log(address), [end.getsockname()[0] for end in listening]
        if not is_loopback(address) and all(ipaddress.ip_address(each).is_loopback for each in bound):
            log.warning("listening on loopback only", resolves_to=bound, remedy=f'for other hosts, listen at ":{port}"')
        return sockets.Acceptor(listening, accept, log, self.connections_max, tls=lambda: self.keys.listening).close

    async def dial(self, address: str, connection: Connection) -> None:
        """Connect to a node. Raise ``ConnectionRefusedError`` if nobody listens there, or another ``OSError``."""
        tls = self._tls_for(address)
        end = await sockets.connect(await self._resolver.resolve(*split(address)), DIAL_SECONDS)
        try:
            async with asyncio.timeout(DIAL_SECONDS):
                loop = asyncio.get_running_loop()
                await loop.create_connection(lambda: connection, sock=end, ssl=tls, server_hostname="" if tls else None)
        except (ConnectionResetError, ssl.SSLError):
            raise HandshakeFailed("If it has none, this end needs `insecure` in place of a key") from None

    async def probe(self, address: str, connection: Connection) -> None:
        """Open a TCP connection without TLS, in order to detect whether the process at an address still exists.

        The connection stays open as long as that process listens, even while the process is paused. Raises ``OSError``
        if the host cannot be reached, or if nobody listens.
        """
        end = await sockets.connect(await self._resolver.resolve(*split(address)), PROBE_SECONDS)
        end.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for name, value in KEEPALIVE.items():
            if hasattr(socket, name):
                end.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)
        await asyncio.get_running_loop().create_connection(lambda: connection, sock=end)

    async def addresses_of(self, address: str) -> list[str]:
        """Return the IP addresses for which an address stands, each with its port, or raise ``OSError``."""
        return [joined(*endpoint[:2]) for _, endpoint in await self._resolver.resolve(*split(address))]

    def may_be_dialled_late(self, settings: Settings) -> bool:
        """Return whether other nodes may be slow to dial this node after it has restarted.

        They may still be connected to the earlier process at this address, and not have noticed its end. That cannot
        happen on loopback, where the kernel closes the connections of a process that ends.
        """
        return not is_loopback(settings.address)

    def key_mismatch(self) -> str:
        """Return the words with which an error message suggests that two nodes do not share the same secret key.

        The words describe the other node: "has another key", or "requires a key and this node has none". Either would
        explain why the other node closes new connections without an answer.
        """
        return "has another key" if self.keys.fingerprints else "requires a key and this node has none"

    def microseconds(self) -> int:
        """Return the wall clock of this host."""
        return time.time_ns() // 1000

    def seconds(self) -> int:
        """Return the wall clock in seconds, for measuring long durations.

        ``microseconds`` does not serve for that, because in a simulation it only orders steps.
        """
        return int(time.time())

    def name(self) -> str:
        """Return a unique random name."""
        return secrets.token_hex(16)

    def _tls_for(self, address: str) -> ssl.SSLContext | None:
        """Return the context with which to dial this address; None for a connection without a key."""
        return self.keys.dialling


class HandshakeFailed(ConnectionResetError):
    """The other end has accepted a connection, but has not completed the TLS handshake.

    The message suggests a remedy.
    """


def describe_error(error: Exception) -> str:
    """Return a short text for an operator that says why a connection has failed.

    Common errors are recognized by their exception class, because error numbers differ between systems.
    """
    match error:
        case HandshakeFailed():
            problem = "the TLS handshake failed: it has another key or none, or it is down behind a proxy"
            return f"{problem}. {error}" if error.args else problem
        case TimeoutError():
            return "it does not answer"
        case socket.gaierror():
            return "the name does not resolve"
        case ConnectionRefusedError():
            return "connection refused"
        case OSError(errno=int(number)) if number > 0 and sys.platform != "win32":
            return os.strerror(number).lower()
        case _:
            return getattr(error, "strerror", None) or str(error)


def _all_interfaces(port: int) -> list[Endpoint]:
    return [(socket.AF_INET, ("0.0.0.0", port)), (socket.AF_INET6, ("::", port))]
