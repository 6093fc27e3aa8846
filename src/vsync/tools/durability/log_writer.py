"""The write path of a member's log: it collects updates, writes them in batches, and then lets their replies go.

One write is in flight at a time, in the thread of the log. Meanwhile the member orders and applies further updates, and
these form the next batch. So a single update waits for one sync and no timer, and batches grow with the load.

A checkpoint is staged beside the log, in parts, between those writes. The updates since it was taken are staged after
it, and one write then replaces the log with both. A joiner's first write is such a replacement; what it
has prefetched is staged before it joins.

Spec: Recovery (Write).
Paper: Birman and Joseph 1987, section 3.6.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import deque
from collections.abc import AsyncIterator, Callable
from functools import partial
from typing import Final

from msgspec.structs import replace

from vsync.node import View
from vsync.node.client.joining import LEAVE_SECONDS
from vsync.tools.logs.log import CHANGES, LogFile, Record, Staging, extend, parts_of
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

CHANGE_BYTES: Final = 32
"""What an update counts towards the size of the log besides its own bytes."""
LARGE_BYTES: Final = 1 << 21
BYTES_PER_SECOND: Final = 1 << 20
"""How much is written on average for checkpoints that the size of the log does not call for."""
POSTPONEMENTS_MAX: Final = 9
UNIFORM: Final = ("abcast", "uniform")
OLDER, WRITTEN = "older", "written"
"""With these bodies, ``LOGGED`` is answered after the write, even in an uncovered view: by older members, or all."""


class LogWriter:
    """Logs the views and updates of a service."""

    def __init__(self, service: Service, log_bytes: int) -> None:
        self.service = service
        self.mark = Mark()
        self._member = service._member
        self._log_bytes = log_bytes
        self._prefetched: Staging | None = None  # the beginning of a joiner's first checkpoint
        self._clear()
        service.states[RECOVERY] = AttributeState(self, "mark", Mark)
        self._member.has_log, self._member.reply_when_logged = True, self._reply_when_logged
        service.on_view(self._view_changed)
        service.entry(self._logged, name=LOGGED)

    def _clear(self) -> None:
        self._changes: list[Record] = []  # for the next write
        self._tail: list[Record] | None = None  # those after the checkpoint in progress that are not staged yet
        self._staged: Staging | None = None  # a checkpoint that the next write puts in the place of the log
        self._prefetched = None
        self.written: Mark | None = None
        self._needs_flush = True
        self._taken = self._replaced = self._outdated = 0  # checkpoints; the last of an earlier era
        self._covered = 0  # the position up to which replies may go
        self._uncovered: deque[tuple[int, Held]] = deque()  # the replies that are logged, each with its position
        self._awaiting: list[Request[str | None]] = []  # the requests that wait only for the next write
        self._logged_bytes = self._checkpoint_bytes = self._snapshot_bytes = 0
        self._has_work, self._is_long, self._is_replaced = asyncio.Event(), asyncio.Event(), asyncio.Event()

    @property
    def mark(self) -> Mark:
        """The position of the replicas. It is part of the state of the service."""
        return replace(self._mark, updates=self._updates)

    @mark.setter
    def mark(self, mark: Mark) -> None:
        self._mark, self._updates = mark, mark.updates

    def reset(self, file: LogFile) -> None:
        """Prepare for a join. From now on, updates are collected and their replies are held."""

        def begin_staging() -> None:
            self._prefetched = Staging(file)
            self._member.prefetch.on_record = self._prefetched.add

        self._clear()
        self._member.replies.take()
        self._member.prefetch.on_begin = begin_staging
        for item in self._member.replicas.values():
            item.on_update = self._updated

    @contextlib.asynccontextmanager
    async def writing(self, file: LogFile) -> AsyncIterator[None]:
        """Replace the log by a checkpoint, and keep it up to date during the block.

        If other members have no log yet, nothing is written until they have.
        """
        async with in_background(partial(self._keep_writing, file), partial(self._keep_compacting, file)):
            await self.service.until(lambda: self.written or not self._member.is_logged)
            yield
            if self._member.is_logged:
                await self._write_the_rest()

    async def compact(self) -> None:
        """Wait until a checkpoint that is taken after this call has replaced the log."""
        taken = self._taken
        self._is_long.set()
        await self.service.until(lambda: self._replaced > taken)

    def cover(self, covered: int) -> None:
        """Let the replies go that are logged up to this position, now and from now on."""
        self._covered = covered
        while self._uncovered and self._uncovered[0][0] <= covered:
            self._member.replies.send(self._uncovered.popleft()[1])

    def begin_era(self, era: int) -> None:
        """Continue in a new era. No update says what that does to the data, so the next write is a checkpoint."""
        self.mark = replace(restarted(self.mark, era, "a forced quorum", sufficed=True), era=era)
        self._member.begin_era(era)
        self._outdated, self._prefetched = self._taken, None
        self._is_long.set()

    # -- Events ---------------------------------------------------------------------------------

    def _view_changed(self, view: View) -> None:
        nodes = tuple(map(self.service.node.address_of, self.service.group.view.members))
        holders = tuple(sorted({*nodes, *self._mark.holders}.intersection(self.service.node.cluster)))
        self._mark, self._needs_flush = replace(self._mark, view=view.number, nodes=nodes, holders=holders), True
        self._has_work.set()

    def _updated(self, item: str, changes: list[bytes], ask: Ask, sender: Address) -> None:
        if not self._member.is_logged:
            self._prefetched = None
            return
        extend(self._changes, item, changes)
        if self._tail is not None:
            extend(self._tail, item, changes)
        self._updates += len(changes)
        self._logged_bytes += CHANGE_BYTES * len(changes) + sum(map(len, changes))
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

    async def _keep_writing(self, file: LogFile) -> None:
        """Spec: Recovery!Write."""
        while True:
            await self._has_work.wait()
            self._has_work.clear()
            if self._staged and self._taken == self._outdated:
                self._staged = None
                self._is_replaced.set()
            if self._staged or self._replaced > self._outdated:
                mark, replies, awaiting, self._awaiting = self.mark, self._member.replies.take(), self._awaiting, []
                if self._staged or mark != self.written:
                    await self._write(file, mark)
                self._uncovered.append((position(mark), replies))
                self.cover(self._covered)
                for request in awaiting:
                    request._finish(request.body == OLDER or WRITTEN)
                self._member.process.outbox.send(at_once=True)

    async def _write(self, file: LogFile, mark: Mark) -> None:
        """Write the updates so far, when they are sure to be those of the group.

        A uniform update is, once it is delivered. An own CBCAST is delivered at once, and needs a flush.
        """
        changes, self._changes = self._changes, []
        staged, self._staged = self._staged, None
        needs_flush, self._needs_flush = self._needs_flush, False
        if staged:
            changes, self._tail = self._tail or [], None
        await self._member.doubts.settled()
        if needs_flush:
            await self.service.group.flush()
        if staged:
            await staged.commit(mark, changes)
        else:
            await file.run("append log", partial(file.append, mark, changes), None)
        self.written, self._replaced = mark, self._taken if staged else self._replaced
        self._member.waiters.wake()
        if staged:
            self._is_replaced.set()
        if self._tail is None and self._logged_bytes > max(self._log_bytes, self._checkpoint_bytes):
            self._is_long.set()

    async def _write_the_rest(self) -> None:
        """Wait until the log has the updates for which nobody has waited; not for long, since that needs a majority."""
        try:
            async with asyncio.timeout(LEAVE_SECONDS):
                await self._member.drained()
                updates = self._updates
                await self.service.until(lambda: self.written and self.written.updates >= updates)
        except TimeoutError:
            self._member.log.warning("the last updates may not be logged", group=self.service.name)

    # -- Checkpoints ----------------------------------------------------------------------------

    async def _keep_compacting(self, file: LogFile) -> None:
        await self.service.until(lambda: self._member.is_logged)
        while True:
            self._staged = await self._stage_checkpoint(file)
            self._has_work.set()
            await self._is_replaced.wait()
            self._is_replaced.clear()
            await file.reclaim()
            await self._until_due()

    async def _until_due(self) -> None:
        """Deletions are small, so a large state that has changed gets a checkpoint now and then: it may be gone.

        One that pauses the service waits for an interval without updates, though not for ever.
        """
        size = self._checkpoint_bytes
        seconds = max(60, size / BYTES_PER_SECOND) if size > LARGE_BYTES else None
        postponements = 0 if self._snapshot_bytes > size / 2 else POSTPONEMENTS_MAX
        while not self._is_long.is_set():
            before = self._logged_bytes
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(seconds):
                    await self._is_long.wait()
            if self._logged_bytes > before and postponements:
                postponements -= 1
            elif self._logged_bytes:
                return

    def _take_prefetched(self) -> tuple[Staging | None, dict[str, list[bytes]]]:
        """Return the staged copies if all have become replicas, and the changes that each has got at the join."""
        staging, self._prefetched, replicas = self._prefetched, None, self._member.replicas
        rests = {name: each.copy.rest for name, each in replicas.items() if each.copy and each.copy.rest is not None}
        self._member.prefetch.on_record = None
        return (staging, rests) if staging and rests.keys() == self._member.prefetch.fetched else (None, {})

    async def _stage_checkpoint(self, file: LogFile) -> Staging:
        """The service gets no events while chunks are taken, unless they are those of a ``Snapshot``."""
        snapshots: dict[str, AsyncIterator[bytes]] = {}
        prefetched, rests = self._take_prefetched()
        staging = prefetched or Staging(file)

        async def take(note_progress: Callable[[], None]) -> None:
            self._tail, self._logged_bytes, self._taken = [], 0, self._taken + 1
            self._is_long.clear()
            for name, rest in rests.items():
                self._tail += [(CHANGES, name, some) for some in parts_of(rest)]
            self._tail += [(what, name, some.copy()) for what, name, some in self._changes if name in rests]
            for name, item in self._member.replicas.items():
                if name in rests:
                    continue
                chunks, is_snapshot = await item.checkpoint()
                if is_snapshot:
                    snapshots[name] = chunks
                else:
                    await staging.add_item(name, chunks, note_progress)

        before = staging.size
        await self._member.process.between_events(self.service.name, take)
        paused_bytes = staging.size
        self._member.waiters.wake()
        for name, chunks in snapshots.items():
            await staging.add_item(name, chunks)
        self._checkpoint_bytes, self._snapshot_bytes = staging.size, staging.size - (paused_bytes - before)
        for _ in range(2):  # the second round has what came during the first; the rest goes with the commit
            tail, self._tail = self._tail or [], []
            await staging.add(tail)
        return staging
