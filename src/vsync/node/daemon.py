"""The daemon: one site for all processes of a host. Each connection to its Unix socket is a process.

The kernel closes the connection of a process that dies, so the site learns of the crash at once and reliably. A member
that hangs is excluded after ``unread_seconds_max``, when it has stopped reporting or the kernel shows it as stopped.

Spec: Groups (ProcessFails).
Paper: Birman and Joseph 1987, sections 2.1 and 4.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Self

from vsync.node.host.environment import moved_since, overridden
from vsync.node.net.network import Network
from vsync.node.net.unix import UnixConnection, UnixNetwork
from vsync.node.server.client_connection import AboutCache, ClientConnection
from vsync.node.server.embedded import Embedded
from vsync.node.values.settings import Settings


class Daemon:
    """A node that serves the processes of its host on a Unix socket: ``async with Daemon(settings)``.

    ``vsync node`` runs one.

    Args:
        settings: The settings of the node, including ``socket``.
        network: Internal. Replaces the network between nodes.
        local: Internal. Replaces the Unix sockets.

    Raises:
        InputError: On entering the block, if the address, the socket or the data directory cannot be used.
    """

    def __init__(self, settings: Settings, network: Network | None = None, local: Network | None = None) -> None:
        self._settings = overridden(settings, {})  # expands ~ in paths, as for a Node
        self._networks = network, local
        self._assemble(self._settings)
        self._clients: dict[ClientConnection, None] = {}
        self._stop_listening: Callable[[], object] | None = None

    def _assemble(self, settings: Settings) -> None:
        """Create the site and the other parts whose paths depend on the working directory."""
        network, local = self._networks
        self.site = Embedded(settings, network)
        self._local = local or UnixNetwork(settings.processes_max)
        self._about = AboutCache(self.site)

    async def __aenter__(self) -> Self:
        if moved := moved_since(self.site.settings, self._settings):
            self._assemble(moved)
        await self.site.open()
        try:
            self._stop_listening = await self._local.listen(self._settings.socket, self._accept)
        except BaseException:
            await self.site.close()
            raise
        self.site.supervisor.start(self._tick_every_second())
        return self

    async def __aexit__(self, *_: object) -> None:
        try:
            await self.site.close()
        finally:
            self.abort()

    def abort(self) -> None:
        """Stop at once without telling anybody. To the other nodes, this is a crash."""
        if stop := self._stop_listening:
            self._stop_listening = None
            stop()
        self.site.abort()
        for client in self._clients:
            client.connection.close()

    def _accept(self) -> UnixConnection:
        client = ClientConnection(self.site, self._about)
        self._clients[client] = None
        client.connection.closed.add_done_callback(lambda _: self._clients.pop(client))
        return client.connection

    async def _tick_every_second(self) -> None:
        while True:
            await asyncio.sleep(1)
            for client in self._clients:
                client.tick()
