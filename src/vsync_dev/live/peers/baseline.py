"""The baseline: two-phase ordering of batched messages, and nothing else. No views, causality, failures or API.

Spec: Abcast, without failures.
"""

from __future__ import annotations

import asyncio
import os
import sys
import time
from typing import Any, Final

from msgspec.msgpack import decode, encode

from vsync.node.values.settings import split
from vsync_dev.live.commands import end_with_the_parent
from vsync_dev.live.member import PAUSE_SECONDS, WARM_UP_SECONDS

BATCH, IN_FLIGHT = 256, 4
LENGTH_BYTES: Final = 4


class Baseline:
    """A member. A packet is the name of a method, and its arguments."""

    def __init__(self, nodes: list[str], me: int) -> None:
        self.nodes, self.me = nodes, me
        self.writers: dict[int, asyncio.StreamWriter] = {}
        self.connected = asyncio.Event()
        self.clock = self.sent = self.read = 0
        self.held: dict[tuple[int, int], tuple[int, bool, float, list[bytes]]] = {}
        self.proposals: dict[int, list[int]] = {}
        self.window = asyncio.Semaphore(IN_FLIGHT)
        self.took: asyncio.Queue[float] = asyncio.Queue()

    def multicast(self, bodies: list[bytes]) -> None:
        self.sent += 1
        self.proposals[self.sent] = []
        self._send(None, "hold", self.me, self.sent, time.perf_counter(), bodies)

    def hold(self, sender: int, number: int, at: float, bodies: list[bytes]) -> None:
        self.clock += 1
        self.held[sender, number] = self.clock, False, at, bodies
        self._send(sender, "propose", number, self.clock)

    def propose(self, number: int, priority: int) -> None:
        self.proposals[number].append(priority)
        if len(self.proposals[number]) == len(self.nodes):
            self._send(None, "commit", self.me, number, max(self.proposals.pop(number)))

    def commit(self, sender: int, number: int, priority: int) -> None:
        self.clock = max(self.clock, priority)
        self.held[sender, number] = priority, True, *self.held[sender, number][2:]
        for name, (_, is_committed, at, bodies) in sorted(self.held.items(), key=lambda item: (item[1][0], item[0])):
            if not is_committed:
                break
            del self.held[name]
            for _body in bodies:
                self.read += 1
            self.took.put_nowait(time.perf_counter() - at)
            if name[0] == self.me:
                self.window.release()

    async def flood(self, kind: str, senders: str, size: str, seconds: str) -> None:
        async def send() -> None:
            while self.me < int(senders):
                await self.window.acquire()
                self.multicast([bytes(int(size)) for _ in range(BATCH)])

        sending = asyncio.create_task(send())
        await asyncio.sleep(WARM_UP_SECONDS)
        began, before = time.monotonic(), self.read
        await asyncio.sleep(float(seconds))
        print((self.read - before) / (time.monotonic() - began))
        await sending

    async def latency(self, kind: str, size: str, count: str) -> None:
        took = []
        for _ in range(int(count)):
            if self.me == 0:
                await asyncio.sleep(PAUSE_SECONDS)
                self.multicast([bytes(int(size))])
            took.append(round(await self.took.get(), 6))
        print(took)

    async def run(self, program: str, *arguments: str) -> None:
        server = await asyncio.start_server(self._listen, *split(self.nodes[self.me]), limit=1 << 20)
        for other, address in enumerate(self.nodes):
            while other != self.me and other not in self.writers:
                try:
                    _, self.writers[other] = await asyncio.open_connection(*split(address))
                except ConnectionRefusedError:
                    await asyncio.sleep(0.01)
        self.connected.set()
        await getattr(self, program)(*arguments)
        await server.serve_forever()

    async def _listen(self, reader: asyncio.StreamReader, _: asyncio.StreamWriter) -> None:
        await self.connected.wait()
        while True:
            method, *arguments = decode(
                await reader.readexactly(int.from_bytes(await reader.readexactly(LENGTH_BYTES)))
            )
            getattr(self, method)(*arguments)

    def _send(self, to: int | None, method: str, *arguments: Any) -> None:
        """Send a packet to one member; None means all."""
        packet = encode((method, *arguments))
        for other, writer in self.writers.items():
            if to in (None, other):
                writer.write(len(packet).to_bytes(LENGTH_BYTES) + packet)
        if to in (None, self.me):
            getattr(self, method)(*arguments)


if __name__ == "__main__":
    end_with_the_parent()
    cluster = os.environ["VSYNC_CLUSTER"].split(",")
    asyncio.run(Baseline(cluster, cluster.index(os.environ["VSYNC_ADDRESS"])).run(*sys.argv[1:]))
