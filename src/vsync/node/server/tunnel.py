"""Tunnels: an operator's command runs a process at a node, over a connection to the node's port.

``Tunnel`` frames carry the bytes that a process and a daemon would exchange on a Unix socket. Whoever can connect has
the key of the cluster, and could just as well act as one of its nodes.

Spec: Groups (ProcessFails).
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any, Final

from vsync.errors import RemoteProtocolError
from vsync.node.net.network import Connection, Network
from vsync.node.server.client_connection import AboutCache, ClientConnection
from vsync.node.values.frames import Frame, Ping, Tunnel

if TYPE_CHECKING:
    from vsync.node.server.embedded import Embedded

PIECE_BYTES: Final = 1 << 20


class _Transport(asyncio.Transport):
    """An asyncio transport that carries the bytes of the ``inner`` connection in frames of the ``outer`` connection.

    Closing either connection closes both.
    """

    def __init__(self, outer: Connection, inner: Connection) -> None:
        super().__init__()
        assert outer._transport
        self._outer, self._inner, self._below = outer, inner, outer._transport
        self.get_write_buffer_size = self._below.get_write_buffer_size  # type: ignore[method-assign]
        self.pause_reading = self._below.pause_reading  # type: ignore[method-assign]
        self.resume_reading = self._below.resume_reading  # type: ignore[method-assign]
        outer.on_frame = self._received
        outer.closed.add_done_callback(lambda closed: inner.close(closed.result()))
        inner.writable = outer.writable
        inner.connection_made(self)

    def write(self, data: Any) -> None:
        for start in range(0, len(data), PIECE_BYTES):
            self._outer.send(Tunnel(bytes(data[start : start + PIECE_BYTES])))

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        self._below.set_write_buffer_limits(high, low)

    def is_closing(self) -> bool:
        return self._outer.closed.done()

    def abort(self) -> None:
        self._outer.close()

    def _received(self, outer: Connection, frame: Frame) -> None:
        if isinstance(frame, Tunnel):
            self._inner.data_received(frame.data)
        elif not isinstance(frame, Ping):
            raise RemoteProtocolError(f"unexpected {type(frame).__name__} frame in a tunnel")


def accept(site: Embedded, outer: Connection, first: Tunnel) -> None:
    """Serve an operator's command as a process of this node, over a TCP connection whose first frame was ``first``."""

    async def tick_every_second() -> None:
        while not (await asyncio.wait([outer.closed], timeout=1))[0]:
            client.tick()

    client = ClientConnection(site, AboutCache(site))
    _Transport(outer, client.connection)
    site.supervisor.start(tick_every_second())
    outer.on_frame(outer, first)


class TunnelNetwork(Network):
    """A network that lets a process attach to a remote node over TCP, as if that node were its local daemon.

    ``outer`` makes the TCP connections.
    """

    def __init__(self, outer: Network) -> None:
        super().__init__()
        self._outer = outer

    async def dial(self, address: str, connection: Connection) -> None:
        """Connect to the node at this address, or raise ``OSError``."""
        await self._outer.dial(address, outer := Connection(lambda outer, frame: None))
        if outer.closed.done():
            raise ConnectionResetError("it closed the connection")
        _Transport(outer, connection)
