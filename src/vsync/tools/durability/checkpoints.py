"""What each write of a log consists of: the updates since the last write, or a checkpoint that replaces the log.

A checkpoint is staged beside the log, in parts, between the other writes. The updates since it was taken are staged
after it, and one write then replaces the log with both. A joiner's first write is such a replacement; what it has
prefetched is staged before it joins.

The writer decides when to write, and with which mark. It calls ``reset`` before a join, ``add`` for each update, and
``next_write`` if ``may_write``. ``keep_compacting`` runs beside it.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial
from typing import Final

from vsync.node.durability.marks import Mark
from vsync.tools.logs.log import CHANGES, LogFile, Record, Staging, extend, parts_of
from vsync.tools.members.service import Service

CHANGE_BYTES: Final = 32
"""What an update counts towards the size of the log besides its own bytes."""
LARGE_BYTES: Final = 1 << 21
BYTES_PER_SECOND: Final = 1 << 20
"""How much is written on average for checkpoints that the size of the log does not call for."""
POSTPONEMENTS_MAX: Final = 9


class Checkpoints:
    """The content of a member's next write. ``on_staged`` is called when a checkpoint waits for a write."""

    _file: LogFile

    def __init__(self, service: Service, log_bytes: int, *, on_staged: Callable[[], None]) -> None:
        self._service, self._member = service, service._member
        self._log_bytes = log_bytes
        self._on_staged = on_staged
        self._clear()

    def _clear(self) -> None:
        self._changes: list[Record] = []  # for the next write
        self._tail: list[Record] | None = None  # those after the checkpoint in progress that are not staged yet
        self._staged: Staging | None = None  # a checkpoint that the next write puts in the place of the log
        self._prefetched: Staging | None = None  # the beginning of a joiner's first checkpoint
        self._taken = self._replaced = self._outdated = 0  # checkpoints; the last of an earlier era
        self._logged_bytes = self._checkpoint_bytes = self._snapshot_bytes = 0
        self._is_long, self._is_replaced = asyncio.Event(), asyncio.Event()

    def reset(self, file: LogFile) -> None:
        """Prepare for a join."""

        def begin_staging() -> None:
            self._prefetched = Staging(file)
            self._member.prefetch.on_record = self._prefetched.add

        self._clear()
        self._file = file
        self._member.prefetch.on_begin = begin_staging

    def add(self, item: str, changes: list[bytes]) -> None:
        """Note an update that the replicas have applied."""
        if not self._member.is_logged:
            self._prefetched = None
            return
        extend(self._changes, item, changes)
        if self._tail is not None:
            extend(self._tail, item, changes)
        self._logged_bytes += CHANGE_BYTES * len(changes) + sum(map(len, changes))

    def outdate(self) -> None:
        """The replicas have changed in a way that no update describes, so the next write has to be a checkpoint."""
        self._outdated, self._prefetched = self._taken, None
        self._is_long.set()

    async def compact(self) -> None:
        """Wait until a checkpoint that is taken after this call has replaced the log."""
        taken = self._taken
        self._is_long.set()
        await self._service.until(lambda: self._replaced > taken)

    # -- Writes ---------------------------------------------------------------------------------

    @property
    def is_staged(self) -> bool:
        """Whether a checkpoint waits for a write, which is then needed even if the mark has not changed."""
        return self._staged is not None

    def may_write(self) -> bool:
        """Whether a write can bring the log up to the replicas. If not, ``on_staged`` is called when one can."""
        if self._staged and self._taken == self._outdated:
            self._staged = None
            self._is_replaced.set()
        return self.is_staged or self._replaced > self._outdated

    def next_write(self) -> Callable[[Mark], Awaitable[None]]:
        """Take all updates so far. The result writes them with their mark, atomically; later ones are not included."""
        changes, self._changes = self._changes, []
        staged, self._staged = self._staged, None
        if staged:
            changes, self._tail = self._tail or [], None
        return partial(self._write, staged, changes)

    async def _write(self, staged: Staging | None, changes: list[Record], mark: Mark) -> None:
        if staged:
            await staged.commit(mark, changes)
            self._replaced = self._taken
            self._is_replaced.set()
        else:
            await self._file.run("append log", partial(self._file.append, mark, changes), None)
        if self._tail is None and self._logged_bytes > max(self._log_bytes, self._checkpoint_bytes):
            self._is_long.set()

    # -- Checkpoints ----------------------------------------------------------------------------

    async def keep_compacting(self) -> None:
        """Stage the first checkpoint, and then another whenever one is due."""
        await self._service.until(lambda: self._member.is_logged)
        while True:
            self._staged = await self._stage_checkpoint()
            self._on_staged()
            await self._is_replaced.wait()
            self._is_replaced.clear()
            await self._file.reclaim()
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

    async def _stage_checkpoint(self) -> Staging:
        """The service gets no events while chunks are taken, unless they are those of a ``Snapshot``."""
        snapshots: dict[str, AsyncIterator[bytes]] = {}
        prefetched, rests = self._take_prefetched()
        staging = prefetched or Staging(self._file)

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
        await self._member.process.between_events(self._service.name, take)
        paused_bytes = staging.size
        self._member.waiters.wake()
        for name, chunks in snapshots.items():
            await staging.add_item(name, chunks)
        self._checkpoint_bytes, self._snapshot_bytes = staging.size, staging.size - (paused_bytes - before)
        for _ in range(2):  # the second round has what came during the first; the rest goes with the commit
            tail, self._tail = self._tail or [], []
            await staging.add(tail)
        return staging
