"""Partitions without root: each connection between two nodes passes through a proxy on the loopback interface.

A node's event loop (``ProxiedLoop``) connects to the proxy instead of the peer, and names both ends. The proxy answers
when it has connected, so a node still sees what it would see on a network: a refusal if the peer's process is gone,
and silence if there is a partition. Bytes wait during a partition and continue afterwards, as they do with TCP.
"""

from __future__ import annotations

import asyncio
import contextlib
import errno
import os
import socket
import threading
from collections.abc import Iterable
from random import Random
from typing import Any, Final, Self

from vsync.testing.local import LocalCluster

LOOPBACK: Final = "127.0.0.1"
CONNECTED, REFUSED = b"+", b"-"
POLL_SECONDS: Final = 0.01
RETRANSMISSION_SECONDS: Final = 0.02
"""How long the first loss of a packet delays its bytes. Each further loss doubles that."""


class Proxies:
    """The proxies between so many nodes, numbered from 1, while the block lasts. They run in a thread of their own."""

    def __init__(self, count: int) -> None:
        self.numbers = range(1, count + 1)
        self._ports: dict[int, int] = {}  # the numbers of the nodes, by their ports
        self._loss_percent: dict[tuple[int, int], int] = {}  # by sender and receiver
        self._chance = Random(0)
        self._is_open = False

    def __enter__(self) -> Self:
        self._listener = socket.create_server((LOOPBACK, 0))
        self._thread = threading.Thread(target=lambda: asyncio.run(self._serve()), daemon=True)
        self._is_open = True
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._is_open = False
        self._thread.join()

    def place(self, cluster: LocalCluster) -> None:
        """Tell each node of a cluster to connect through the proxies, before it starts."""
        self._ports = {int(address.rpartition(":")[2]): number for number, address in cluster.addresses.items()}
        for number in cluster.addresses:
            cluster.commands[number] += [f"--proxy={self._listener.getsockname()[1]},{number}"]

    def lose(self, number: int, senders: Iterable[int], percent: int = 100) -> None:
        """Let a node lose packets that come from these others, until it is healed. No sender is told."""
        self._loss_percent |= {(sender, number): percent for sender in senders}

    def heal(self) -> None:
        """Let all packets pass again."""
        self._loss_percent = {}

    async def _serve(self) -> None:
        server = await asyncio.start_server(self._connect, sock=self._listener)
        while self._is_open:
            await asyncio.sleep(10 * POLL_SECONDS)
        server.close()

    async def _connect(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError, ValueError, KeyError, asyncio.CancelledError), contextlib.closing(writer):
            source, port = map(int, (await reader.readline()).split())
            target = self._ports[port]  # only the nodes of the cluster can be reached
            await self._cross(source, target)
            await self._cross(target, source)
            if reader.at_eof():  # the node has given up meanwhile
                return
            try:
                far_reader, far_writer = await asyncio.open_connection(LOOPBACK, port)
            except ConnectionRefusedError:
                writer.write(REFUSED)
                return
            writer.write(CONNECTED)
            await asyncio.gather(
                self._forward(reader, far_writer, source, target), self._forward(far_reader, writer, target, source)
            )

    async def _forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, *link: int) -> None:
        with contextlib.closing(writer):
            with contextlib.suppress(OSError):
                while data := await reader.read(1 << 16):
                    await self._cross(*link)
                    writer.write(data)
                    await writer.drain()
            await self._cross(*link)  # the end of a connection has to cross, too

    async def _cross(self, sender: int, receiver: int) -> None:
        """Wait until a packet has crossed a link."""
        pause = RETRANSMISSION_SECONDS
        while self._chance.randrange(100) < (percent := self._loss_percent.get((sender, receiver), 0)):
            await asyncio.sleep(POLL_SECONDS if percent == 100 else pause)
            pause = pause if percent == 100 else 2 * pause


class ProxiedLoop(asyncio.SelectorEventLoop):
    """The event loop of the node with this number. It makes all TCP connections through the proxy at this port."""

    def __init__(self, port: int, number: int) -> None:
        super().__init__()
        self._port = port
        self._number = number

    async def sock_connect(self, sock: socket.socket, address: Any) -> None:
        await super().sock_connect(sock, (LOOPBACK, self._port))
        await self.sock_sendall(sock, f"{self._number} {address[1]}\n".encode())
        if (answer := await self.sock_recv(sock, 1)) != CONNECTED:
            code = errno.ECONNREFUSED if answer == REFUSED else errno.EHOSTUNREACH
            raise OSError(code, os.strerror(code))
