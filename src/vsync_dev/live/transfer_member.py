"""The program of the processes in `transfer.py`: `python transfer_member.py FORM MEGABYTES DIRECTORY`.

Every process multicasts in the group `ticks`. Its commands are the methods in ``Member.handlers``.
"""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import os
import sys
import time
from collections.abc import AsyncIterator, Iterator
from itertools import islice
from pathlib import Path
from typing import Final

from vsync.node import Group, Message, Node, View
from vsync.node.running import served
from vsync.tools import Recovery, Replicated, Service
from vsync_dev.live.commands import Handlers, obey

FORMS: Final = ("state", "item", "logged item")
"""The state of a group, a ``Replicated`` item, and such an item with ``Recovery``."""
DONOR, JOINER = 1, 2
CHUNK_BYTES: Final = 1 << 18
UPDATES_AT_ONCE: Final = 8
TICK_SECONDS: Final = 0.01


class Chunks:
    """A list of chunks, which serves as the state of a group and as the data of an item."""

    def __init__(self) -> None:
        self.chunks: list[bytes] = []

    def update(self, chunk: bytes) -> None:
        self.chunks.append(chunk)

    def save(self) -> Iterator[bytes]:
        yield from self.chunks

    async def load(self, chunks: AsyncIterator[bytes]) -> None:
        self.chunks = []
        async for chunk in chunks:
            self.chunks.append(chunk)

    checkpoint, restore = save, load

    def fingerprint(self) -> tuple[int, str]:
        """The number of bytes, and a checksum of the chunks and their boundaries."""
        digest = hashlib.sha256()
        for chunk in self.chunks:
            digest.update(len(chunk).to_bytes(8))
            digest.update(chunk)
        return sum(map(len, self.chunks)), digest.hexdigest()


class Member:
    """One process. What it has observed survives an exclusion, after which ``main`` runs again."""

    def __init__(self, form: str, megabytes: int, directory: Path) -> None:
        self._form = form
        self._chunk_count = (megabytes << 20) // CHUNK_BYTES
        self._directory = directory
        self._data = Chunks()
        self._may_tick, self._is_ticking = asyncio.Event(), asyncio.Event()
        self._may_join, self._has_state = asyncio.Event(), asyncio.Event()
        self._last_tick: dict[int, float] = {}  # by the number of the sender's node
        self._longest_pause = 0.0
        self._excluded: set[str] = set()
        self._process = ""

    async def main(self, node: Node) -> None:
        """When told to, multicast ticks and join the group with the state."""
        if self._process:
            self._excluded.add(self._process)
        self._process = str(await node.ready())
        async with node.join("ticks", messages=int) as ticks, asyncio.TaskGroup() as tasks:
            tasks.create_task(self._send_ticks(ticks, node))
            tasks.create_task(self._read_ticks(ticks, node))
            await self._may_join.wait()
            async with self._state(node) if self._form == "state" else self._item(node):
                self._has_state.set()
                await asyncio.Event().wait()

    def handlers(self) -> Handlers:
        """Return the commands by their names."""
        return {each.__name__: each for each in (self.tick, self.join, self.pause, self.excluded, self.checksum)}

    # -- Commands -------------------------------------------------------------------------------

    async def tick(self) -> None:
        """Start to multicast ticks, and wait until those of all nodes have arrived."""
        self._may_tick.set()
        await self._is_ticking.wait()

    async def join(self) -> float:
        """Join the group with the state, which the donor then fills; return the seconds that it took."""
        began = time.monotonic()
        self._may_join.set()
        await self._has_state.wait()
        return time.monotonic() - began

    async def pause(self) -> float:
        """The longest time between two ticks of one sender since the last call, including a pause that still lasts."""
        longest = max(self._longest_pause, time.monotonic() - min(self._last_tick.values()))
        self._longest_pause = 0.0
        return longest

    async def excluded(self) -> list[str]:
        """The processes that this one has seen excluded, itself included."""
        return sorted(self._excluded)

    async def checksum(self) -> tuple[int, str]:
        """The fingerprint of the state as this process holds it."""
        return await asyncio.to_thread(self._data.fingerprint)

    # -- Groups ---------------------------------------------------------------------------------

    async def _send_ticks(self, ticks: Group, node: Node) -> None:
        await self._may_tick.wait()
        while True:
            await ticks.abcast(node.number)
            await asyncio.sleep(TICK_SECONDS)

    async def _read_ticks(self, ticks: Group, node: Node) -> None:
        members: set[str] = set()
        async for event in ticks:
            if isinstance(event, View):
                before, members = members, set(map(str, event.members))
                self._excluded |= before - members
            elif isinstance(event, Message):
                now = time.monotonic()
                self._longest_pause = max(self._longest_pause, now - self._last_tick.get(event.body, now))
                self._last_tick[event.body] = now
                if len(self._last_tick) == len(node.cluster):
                    self._is_ticking.set()

    @contextlib.asynccontextmanager
    async def _state(self, node: Node) -> AsyncIterator[None]:
        async def read() -> None:
            async for _ in group:
                pass

        self._data = Chunks()
        for chunk in self._new_chunks(node):
            self._data.update(chunk)
            await asyncio.sleep(0)
        async with node.join("large", state=self._data) as group, asyncio.TaskGroup() as tasks:
            tasks.create_task(read())
            yield

    @contextlib.asynccontextmanager
    async def _item(self, node: Node) -> AsyncIterator[None]:
        service = Service(node, "large")
        item = Replicated(service, "chunks", Chunks)
        if self._form == "logged item":
            # The donor names only itself, so that it starts the service without waiting for the joiner's log.
            (directory := self._directory / str(node.number)).mkdir(exist_ok=True)
            Recovery(service, directory, nodes=node.cluster[: node.number])
        async with service:
            chunks = self._new_chunks(node)
            while batch := list(islice(chunks, UPDATES_AT_ONCE)):
                await asyncio.gather(*map(item.update, batch))
            self._data = item.data
            yield

    def _new_chunks(self, node: Node) -> Iterator[bytes]:
        """Random chunks, which cannot be compressed or shared. Only the donor makes them, and only once."""
        if node.number == DONOR and not self._has_state.is_set():
            for _ in range(self._chunk_count):
                yield os.urandom(CHUNK_BYTES)


async def _run(member: Member) -> None:
    obeying = asyncio.create_task(obey(member.handlers()))
    serving = asyncio.create_task(served(member.main, Node()))
    (ended, *_), _ = await asyncio.wait([obeying, serving], return_when=asyncio.FIRST_COMPLETED)
    if error := ended.exception():
        print(repr(error), file=sys.stderr)
    os._exit(1 if error else 0)  # the node need not leave in order, since the driver kills all the others too


if __name__ == "__main__":
    asyncio.run(_run(Member(sys.argv[1], int(sys.argv[2]), Path(sys.argv[3]))))
