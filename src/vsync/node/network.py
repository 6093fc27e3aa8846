"""Connections that carry frames, and the network that makes them: TCP, with TLS if there is a key.

All that a node needs of the world outside its event loop is a ``Network``. The simulator has another one.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import secrets
import socket
import sys
import time
from collections.abc import Callable, Sequence
from typing import Final, cast

from vsync.errors import InputError, RemoteProtocolError
from vsync.node.frames import BYTES_MAX, Frame, Ping, decoded, frame_at, framed
from vsync.node.keys import context_of
from vsync.node.settings import split

DIAL_SECONDS: Final = 3.0
PROBE_SECONDS: Final = 1.25  # TCP sends a lost SYN again after a second
UNSENT_BYTES_MAX: Final = 1 << 20
SPACE_BYTES_MIN, SPACE_BYTES_MAX = 1 << 14, 1 << 20

#: Options of TCP on Linux, if the kernel has them: THIN_LINEAR_TIMEOUTS, RTO_MIN_US, DELACK_MAX_US. Without them,
#: it waits 200 ms after a loss, and doubles that: three losses in a row look like a failure.
QUICK_AFTER_LOSS: Final = {16: 1, 45: 20_000, 46: 10_000}

#: Keepalives that end a connection three seconds after its other host has fallen silent. macOS has its own first name.
KEEPALIVE: Final = {"TCP_KEEPIDLE": 1, "TCP_KEEPALIVE": 1, "TCP_KEEPINTVL": 1, "TCP_KEEPCNT": 2}


class Clock:
    """A logical clock: what a node does has a greater number than all that it has heard of (Lamport 1978).

    It begins with the time, and keeps up with that, so that it also grows from one start of a node to the next.
    """

    def __init__(self, microseconds: Callable[[], int]) -> None:
        self.microseconds = microseconds
        self.number = 0

    def tick(self, heard: int = 0) -> int:
        """The next number."""
        self.number = max(self.number + 1, heard + 1, self.microseconds())
        return self.number


class Connection(asyncio.BufferedProtocol):
    """One end of a connection. ``on_frame`` gets what comes; if it raises ``RemoteProtocolError``, the connection ends.

    ``closed`` is done when it has ended, with the reason; ``room`` is set while little waits to be sent. ``silent`` is
    set to 0 whenever something comes, for an owner who counts it up.
    """

    def __init__(self, on_frame: Callable[[Connection, Frame], None], clock: Clock | None = None) -> None:
        self.on_frame = on_frame
        self.clock = clock
        self.decode = decoded
        self.bytes_max = BYTES_MAX
        self.closed: asyncio.Future[str] = asyncio.get_running_loop().create_future()
        self.room = asyncio.Event()
        self.silent = 0
        self._transport: asyncio.Transport | None = None
        self._buffer = bytearray()
        self._space = memoryview(bytearray(SPACE_BYTES_MIN))  # else asyncio would allocate 256 kB for each read

    def send(self, frame: Frame) -> None:
        """Send a frame, if the connection is open."""
        if self._transport and not self._transport.is_closing():
            self._transport.write(framed(Ping(self.clock.tick())) + framed(frame) if self.clock else framed(frame))

    def close(self, reason: str = "") -> None:
        """End the connection at once; what has not been sent is lost."""
        if not self.closed.done():
            self.closed.set_result(reason)
        self.room.set()
        if transport := self._transport:
            self._transport = None
            transport.abort()

    async def ended(self) -> str:
        """Wait for the end of the connection, and return the reason."""
        return await asyncio.shield(self.closed)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._transport.set_write_buffer_limits(UNSENT_BYTES_MAX)
        if sys.platform == "linux" and (end := transport.get_extra_info("socket")):
            for option, value in QUICK_AFTER_LOSS.items():
                with contextlib.suppress(OSError):
                    end.setsockopt(socket.IPPROTO_TCP, option, value)
        self.room.set()
        if self.closed.done():
            self.close()

    def get_buffer(self, sizehint: int) -> memoryview:
        return self._space

    def buffer_updated(self, nbytes: int) -> None:
        self.data_received(self._space[:nbytes])
        if nbytes == len(self._space) < SPACE_BYTES_MAX:
            self._space = memoryview(bytearray(4 * nbytes))

    def data_received(self, data: bytes | memoryview) -> None:
        """Take bytes that have come."""
        self.silent = 0
        if self._buffer:
            self._buffer += data
            del self._buffer[: self._hand_over(self._buffer)]
        elif (end := self._hand_over(data)) < len(data):
            self._buffer += data[end:]

    def _hand_over(self, data: bytes | bytearray | memoryview) -> int:
        """Hand over the frames that are complete; return where they end."""
        end = 0
        try:
            while end < len(data) and self._transport:
                frame, end = frame_at(data, end, self.decode, self.bytes_max)
                if frame is None:
                    break
                if self.clock and type(frame) is Ping:
                    self.clock.tick(frame.clock)
                self.on_frame(self, frame)
        except RemoteProtocolError as error:
            self.close(str(error))
        return end

    def connection_lost(self, exc: Exception | None) -> None:
        self._transport = None
        self.close()

    def pause_writing(self) -> None:
        self.room.clear()

    def resume_writing(self) -> None:
        self.room.set()


class Network:
    """The real network, for a node with these keys."""

    def __init__(self, keys: Sequence[str] = ()) -> None:
        self.clock: Clock | None = None  # for all connections, if the node records its steps
        self._listening = context_of(keys, listening=True)
        self._dialling = context_of(keys, listening=False)

    async def listen(self, address: str, accept: Callable[[], asyncio.BaseProtocol]) -> Callable[[], object]:
        """Accept connections until the returned function is called.  Errors: ``InputError`` if that is impossible."""
        try:
            server = await asyncio.get_running_loop().create_server(accept, *split(address), ssl=self._listening)
        except (OSError, UnicodeError) as error:
            raise InputError(
                f"expected to listen at {address}, but: {in_words(error)}: "
                "take a free port and an address of this machine; a node with this address may run already"
            ) from None
        return server.close

    async def dial(self, address: str, connection: Connection) -> None:
        """Connect to a node.  Errors: ``ConnectionRefusedError`` if nobody listens there; else ``OSError``."""
        async with asyncio.timeout(DIAL_SECONDS):
            await asyncio.get_running_loop().create_connection(lambda: connection, *split(address), ssl=self._dialling)

    async def probe(self, address: str, connection: Connection) -> None:
        """Open a bare TCP connection, which lasts while a process listens there, even one that does not run.

        Errors: ``OSError`` if the host cannot be reached, or nobody listens.
        """
        async with asyncio.timeout(PROBE_SECONDS):
            transport, _ = await asyncio.get_running_loop().create_connection(lambda: connection, *split(address))
        end = transport.get_extra_info("socket")
        end.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for name, value in KEEPALIVE.items():
            if hasattr(socket, name):
                end.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)

    def microseconds(self) -> int:
        """The time of this machine."""
        return time.time_ns() // 1000

    def name(self) -> str:
        """A name that nobody has had before."""
        return secrets.token_hex(16)


def in_words(error: Exception) -> str:
    """Why there is no connection."""
    if type(error).__module__ == "ssl" or isinstance(error, ConnectionResetError):
        return "it has another key, or none"
    if isinstance(error, TimeoutError):
        return "it does not answer"
    if isinstance(error, OSError) and error.errno:
        return os.strerror(error.errno).lower() if error.errno > 0 else "the name does not resolve"
    return str(error)
