"""The write path of a member's log: it collects updates, writes them in batches, and then lets their replies go.

One write is in flight at a time, in the thread of the log. Meanwhile the member orders and applies further updates, and
these form the next batch. So a single update waits for one sync and no timer, and batches grow with the load.

What a write consists of, an append or a checkpoint that replaces the log, is decided in ``checkpoints``.

Spec: Recovery (Write).
Paper: Birman and Joseph 1987, section 3.6.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import deque
from collections.abc import AsyncIterator
from typing import Final

from msgspec.structs import replace

from vsync.node import View
from vsync.node.client.joining import LEAVE_SECONDS
from vsync.tools.durability.checkpoints import Checkpoints
from vsync.tools.logs.log import LogFile
from vsync.tools.logs.marks import Mark
from vsync.tools.logs.restart import position, restarted
from vsync.tools.members.reply_batch import Held
from vsync.tools.members.rollout import RECOVERY
from vsync.tools.members.service import Service
from vsync.tools.members.states import AttributeState
from vsync.tools.rpc.background import in_background
from vsync.tools.rpc.envelopes import LOGGED, Ask, raw
from vsync.tools.rpc.request import Request
from vsync.types import Address

UNIFORM: Final = ("abcast", "uniform")
OLDER, WRITTEN = "older", "written"
"""With these bodies, ``LOGGED`` is answered after the write, even in an uncovered view: by older members, or all."""


class LogWriter:
    """Logs the views and updates of a service."""

    def __init__(self, service: Service, log_bytes: int) -> None:
        self.service = service
        self.mark = Mark()
        self._member = service._member
        self.checkpoints = Checkpoints(service, log_bytes, on_staged=lambda: self._has_work.set())
        self._clear()
        service.states[RECOVERY] = AttributeState(self, "mark", Mark)
        self._member.has_log, self._member.reply_when_logged = True, self._reply_when_logged
        service.on_view(self._view_changed)
        service.entry(self._logged, name=LOGGED)

    def _clear(self) -> None:
        self.written: Mark | None = None
        self._needs_flush = True
        self._covered = 0  # the position up to which replies may go
        self._uncovered: deque[tuple[int, Held]] = deque()  # the replies that are logged, each with its position
        self._awaiting: list[Request[str | None]] = []  # the requests that wait only for the next write
        self._has_work = asyncio.Event()

    @property
    def mark(self) -> Mark:
        """The position of the replicas. It is part of the state of the service."""
        return replace(self._mark, updates=self._updates)

    @mark.setter
    def mark(self, mark: Mark) -> None:
        self._mark, self._updates = mark, mark.updates

    def reset(self, file: LogFile) -> None:
        """Prepare for a join. From now on, updates are collected and their replies are held."""
        self._clear()
        self._member.replies.take()
        self.checkpoints.reset(file)
        for item in self._member.replicas.values():
            item.on_update = self._updated

    @contextlib.asynccontextmanager
    async def writing(self) -> AsyncIterator[None]:
        """Replace the log by a checkpoint, and keep it up to date during the block.

        If other members have no log yet, nothing is written until they have.
        """
        async with in_background(self._keep_writing, self.checkpoints.keep_compacting):
            await self.service.until(lambda: self.written or not self._member.is_logged)
            yield
            if self._member.is_logged:
                await self._write_the_rest()

    def cover(self, covered: int) -> None:
        """Let the replies go that are logged up to this position, now and from now on."""
        self._covered = covered
        while self._uncovered and self._uncovered[0][0] <= covered:
            self._member.replies.send(self._uncovered.popleft()[1])

    def begin_era(self, era: int) -> None:
        """Continue in a new era. No update says what that does to the data, so the next write is a checkpoint."""
        self.mark = replace(restarted(self.mark, era, "a forced quorum", sufficed=True), era=era)
        self._member.begin_era(era)
        self.checkpoints.outdate()

    # -- Events ---------------------------------------------------------------------------------

    def _view_changed(self, view: View) -> None:
        nodes = tuple(map(self.service.node.address_of, self.service.group.view.members))
        holders = tuple(sorted({*nodes, *self._mark.holders}.intersection(self.service.node.cluster)))
        self._mark, self._needs_flush = replace(self._mark, view=view.number, nodes=nodes, holders=holders), True
        self._has_work.set()

    def _updated(self, item: str, changes: list[bytes], ask: Ask, sender: Address) -> None:
        self.checkpoints.add(item, changes)
        if not self._member.is_logged:
            return
        self._updates += len(changes)
        self._needs_flush |= ask.kind not in UNIFORM and sender == self._member.group.me
        self._has_work.set()

    def _logged(self, request: Request[str | None]) -> None:
        members = self.service.group.view.members
        if not request.body:
            self._reply_when_logged(request)
        elif request.body == WRITTEN or request.sender in members[members.index(self.service.me) + 1 :]:
            request.defer()
            request.rank = 0  # a successor that has no rank yet has a log, too
            self._awaiting.append(request)
            self._has_work.set()

    def _reply_when_logged(self, request: Request) -> None:
        request.defer()
        self._member.replies.add(request, raw(True))
        self._has_work.set()

    # -- Writes ---------------------------------------------------------------------------------

    async def _keep_writing(self) -> None:
        """Spec: Recovery!Write."""
        while True:
            await self._has_work.wait()
            self._has_work.clear()
            if self.checkpoints.may_write():
                mark, replies, awaiting, self._awaiting = self.mark, self._member.replies.take(), self._awaiting, []
                if self.checkpoints.is_staged or mark != self.written:
                    await self._write(mark)
                self._uncovered.append((position(mark), replies))
                self.cover(self._covered)
                for request in awaiting:
                    request._finish(request.body == OLDER or WRITTEN)
                self._member.process.outbox.send(at_once=True)

    async def _write(self, mark: Mark) -> None:
        """Write the updates so far, when they are sure to be those of the group.

        A uniform update is, once it is delivered. An own CBCAST is delivered at once, and needs a flush.
        """
        write = self.checkpoints.next_write()
        needs_flush, self._needs_flush = self._needs_flush, False
        await self._member.doubts.settled()
        if needs_flush:
            await self.service.group.flush()
        await write(mark)
        self.written = mark
        self._member.waiters.wake()

    async def _write_the_rest(self) -> None:
        """Wait until the log has the updates for which nobody has waited; not for long, since that needs a majority."""
        try:
            async with asyncio.timeout(LEAVE_SECONDS):
                await self._member.drained()
                updates = self._updates
                await self.service.until(lambda: self.written and self.written.updates >= updates)
        except TimeoutError:
            self._member.log.warning("the last updates may not be logged", group=self.service.name)
