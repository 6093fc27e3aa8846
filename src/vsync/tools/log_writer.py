"""The write path of a member's log: it collects updates, writes them in batches, and then lets their replies go.

Spec: Recovery (Write).
Paper: Birman and Joseph 1987, section 3.6.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Final

from msgspec.structs import replace

from vsync.node import View
from vsync.node.client.joining import LEAVE_SECONDS
from vsync.tools.background import in_background
from vsync.tools.log import Batch, LogFile, Mark
from vsync.tools.replica import Replica
from vsync.tools.replicated import LOGGED
from vsync.tools.request import Request
from vsync.tools.service import Service
from vsync.tools.states import AttributeState

CHANGE_BYTES: Final = 32

OnWritten = Callable[[Mark], Awaitable[None]]


class LogWriter:
    """Logs the views and updates of a service. ``mark`` is the position of its replicas, and part of its state."""

    def __init__(self, service: Service, log_bytes: int) -> None:
        self.service = service
        self.mark = Mark()
        self._log_bytes = self._bytes_to_checkpoint = log_bytes
        self._batch = Batch()
        self._replies: list[Callable[[], None]] = []
        self._written: Mark | None = None
        service.states["recovery"] = AttributeState(self, "mark", Mark)
        service.on_view(self._view_changed)
        service.entry(self._logged, name=LOGGED)

    @property
    def items(self) -> dict[str, Replica]:
        """The replicas that are logged, by name."""
        return {each.name: each for each in self.service.states.values() if isinstance(each, Replica)}

    def reset(self) -> None:
        """Prepare for a join. From now on, updates are collected and their replies are held."""
        self._batch, self._replies, self._bytes_to_checkpoint, self._written = Batch(), [], -1, None
        for item in self.items.values():
            item.on_update = self._updated

    @contextlib.asynccontextmanager
    async def writing(self, file: LogFile, on_written: OnWritten) -> AsyncIterator[None]:
        """Replace the log by a checkpoint, and keep it up to date during the block.

        ``on_written`` is awaited with the mark of each write, before anything that it covers is acknowledged.
        """
        async with in_background(lambda: self._keep_writing(file, on_written)):
            await self.service.until(lambda: self._written)
            yield
            await self._write_the_rest()

    def _view_changed(self, view: View) -> None:
        nodes = tuple(map(self.service.node.address_of, self.service.group.view.members))
        self.mark = replace(self.mark, view=view.number, nodes=nodes)

    def _updated(self, item: str, change: bytes, reply: Callable[[], None]) -> None:
        self.mark = replace(self.mark, updates=self.mark.updates + 1)
        self._batch.changes.append((item, change))
        self._bytes_to_checkpoint -= CHANGE_BYTES + len(change)
        self._replies.append(reply)

    def _logged(self, request: Request[str | None]) -> None:
        members = self.service.group.view.members
        if not request.body or request.sender in members[members.index(self.service.me) + 1 :]:
            request.defer()
            self._replies.append(lambda: request._finish(True))

    async def _write_the_rest(self) -> None:
        """Wait until the log has the updates for which nobody has waited; not for long, since that needs a majority."""
        try:
            async with asyncio.timeout(LEAVE_SECONDS):
                await self.service._member.drained()
                updates = self.mark.updates
                await self.service.until(lambda: self._written and self._written.updates >= updates)
        except TimeoutError:
            self.service._member.log.warning("the last updates may not be logged", group=self.service.name)

    async def _keep_writing(self, file: LogFile, on_written: OnWritten) -> None:
        """Write the pending updates as one batch, after a flush; then reply.  Spec: Recovery!Write."""
        service = self.service
        while True:
            await service.until(lambda: self._replies or self.mark != self._written)
            batch, replies = (
                await self._write_checkpoint(file) if self._bytes_to_checkpoint < 0 else await self._write_batch(file)
            )
            self._written = batch.mark
            service._member.waiters.wake()
            await on_written(batch.mark)
            for reply in replies:
                reply()

    async def _write_batch(self, file: LogFile) -> tuple[Batch, list[Callable[[], None]]]:
        batch, replies = self._take_batch()
        if batch.mark != self._written:
            await self.service._member.doubts.settled()
            await self.service.group.flush()
            file.append(batch.mark, batch.changes)
        return batch, replies

    async def _write_checkpoint(self, file: LogFile) -> tuple[Batch, list[Callable[[], None]]]:
        """The service gets no events while the chunks are taken."""
        service, taken = self.service, []

        async def take_chunks(note_progress: Callable[[], None]) -> None:
            async def chunks_of(item: Replica) -> AsyncIterator[bytes]:
                async for chunk in item.save_chunks():
                    note_progress()
                    yield chunk

            taken.append((self._take_batch(), service._member.doubts.settlement()))
            size = await write(self.mark, {name: chunks_of(item) for name, item in self.items.items()})
            self._bytes_to_checkpoint = max(self._log_bytes, size)

        async with file.rewriting() as write:
            await service._member.process.between_events(service.name, take_chunks)
            service._member.waiters.wake()
            ((batch, settled),) = taken
            await settled()
            await service.group.flush()
        return batch

    def _take_batch(self) -> tuple[Batch, list[Callable[[], None]]]:
        batch, replies = replace(self._batch, mark=self.mark), self._replies
        self._batch, self._replies = Batch(), []
        return batch, replies
