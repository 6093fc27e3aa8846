"""Decides what each write to a log contains: the updates since the last write, or a checkpoint that replaces the log.

A checkpoint is *staged*: it is written beside the log in parts, between the other writes. The updates since it was
taken are staged after it, and one write then replaces the log with both. A joiner's first write is such a replacement.
Any state that the joiner has prefetched is staged before it joins.

A checkpoint that does not fit on the disk is abandoned, and the log continues to grow. If that happens to a member's
first checkpoint, the member reuses its existing log (``log_reuse``). A member that restarts a group from a large log
always reuses that log.

The ``LogWriter`` decides when to write, and with which log position. It calls ``reset`` before a join, ``add`` for each
update, and ``next_write`` if ``may_write`` allows it. ``keep_compacting`` runs in a task of its own.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable, Collection
from functools import partial
from typing import Final

from vsync.node.durability.marks import Mark
from vsync.node.storage.database import DiskFullError
from vsync.tools.durability.driver import MachineDriver
from vsync.tools.durability.log_reuse import LogReuse
from vsync.tools.durability.log_space import LogSpace
from vsync.tools.logs.log import CHUNKS, PART_BYTES, Extension, LogFile, Record, Staging, Summary, extend, records_of
from vsync.tools.members.service import Service
from vsync.tools.rpc.background import in_background
from vsync.tools.rpc.envelopes import ENTRIES
from vsync.tools.rpc.replies import ALL, CallFailed

CHANGE_BYTES: Final = 32
"""The overhead that is counted towards the size of the log for each update, in addition to the update's own bytes."""
LARGE_BYTES: Final = 1 << 21
BYTES_PER_SECOND: Final = 1 << 20
"""The average write rate of the periodic checkpoints, which are taken although the log has not grown too long."""
POSTPONEMENTS_MAX: Final = 9
COVERED_SECONDS: Final = 0.5
"""How often a member that has reused its old log checks whether a quorum has logged a later view."""


class Checkpoints:
    """Collects a member's updates for the next write to its log, and prepares checkpoints that replace the log.

    ``on_staged`` is called when a checkpoint is ready, and needs only one more write to replace the log.
    """

    _file: LogFile

    def __init__(self, service: Service, driver: MachineDriver, log_bytes: int, on_staged: Callable[[], None]) -> None:
        self._service, self._member = service, service._member
        self._log_bytes = log_bytes
        self._machine, self._on_staged = driver.machine, on_staged
        self.space = LogSpace(self._member, driver, lambda: self._is_long.set())
        self.pause_seconds = 0.0  # how long the service got no events while the last checkpoint was taken
        self._reuse = LogReuse(self._member, lambda: driver.machine.replica)
        self._clear()

    def _clear(self) -> None:
        self._changes: list[Record] = []  # for the next write
        # The updates that came after the checkpoint in progress was taken, and are not staged yet.
        self._tail: list[Record] | None = None
        self._staged: Staging | None = None  # a checkpoint that the next write puts in the place of the log
        self._prefetched: Staging | None = None  # the beginning of a joiner's first checkpoint
        self._failed_bytes = 0  # the size at which the last checkpoint was given up for lack of room; else 0
        # Checkpoints are numbered. These are the last one taken, the last one that has replaced the log, and the last
        # one that was taken before a call of ``outdate``.
        self._taken = self._replaced = self._outdated = 0
        self._logged_bytes = self._checkpoint_bytes = self._snapshot_bytes = 0
        self._is_long, self._is_replaced = asyncio.Event(), asyncio.Event()

    def reset(self, file: LogFile) -> None:
        """Discard all unwritten updates and checkpoints, and use ``file`` from now on. Call this before each join."""

        def begin_staging() -> None:
            self._prefetched, self._failed_bytes = Staging(file), 0
            self._member.states.prefetch.on_record = self._stage_prefetched

        self._clear()
        self._file = self._reuse.file = file
        self.space.reset(file)
        self._member.states.prefetch.on_begin = begin_staging

    def add(self, item: str, changes: list[bytes]) -> None:
        """Queue ``changes``, which this member has just applied to ``item``, for the next write to the log."""
        if not self._member.is_logged:
            self._prefetched = None
            return
        extend(self._changes, item, changes)
        if self._tail is not None:
            extend(self._tail, item, changes)
        size, space = CHANGE_BYTES * len(changes) + sum(map(len, changes)), self.space
        self._logged_bytes += size
        space.added += size
        if space.added > space.look_at:
            space.wake()

    def outdate(self) -> None:
        """Require the next write to be a new checkpoint, because the state has changed without an update to log.

        For example, the beginning of an era changes the state in that way.
        """
        self._outdated, self._prefetched = self._taken, None
        self._is_long.set()

    async def compact(self) -> None:
        """Request a new checkpoint, and wait until it has replaced the log."""
        taken = self._taken
        self._is_long.set()
        await self._member.until_even_if_away(lambda: self._replaced > taken)

    # -- Writes ---------------------------------------------------------------------------------

    @property
    def is_staged(self) -> bool:
        """Whether a checkpoint is ready to replace the log. If so, a write is due even if there is no new update."""
        return self._staged is not None

    def may_write(self) -> bool:
        """Return whether the log can be written now.

        The result is False while the log needs a new checkpoint that is not ready yet, as after a join. ``on_staged``
        is called when that checkpoint is ready.
        """
        if self._staged and self._taken == self._outdated:
            self._staged = None
            self._is_replaced.set()
        return self.is_staged or self._replaced > self._outdated

    def next_write(self) -> Callable[[Mark], Awaitable[None]]:
        """Take the updates collected so far, and return an async function that writes them to the log atomically.

        The function takes the log position to store with them. If a checkpoint is ready, the same write replaces the
        log with it. Updates that arrive after this call belong to the next write.
        """
        changes, self._changes = self._changes, []
        staged, self._staged = self._staged, None
        if staged:
            changes, self._tail = self._tail or [], None
        return partial(self._write, staged, changes, self.space.added)

    async def _write(self, staged: Staging | None, changes: list[Record], added: int, mark: Mark) -> None:
        if staged:
            await staged.commit(mark, changes)
            # The member begins to serve after its first write, so it must check the disk first. If it served before
            # raising a space alarm that is due, each restart would let more data in.
            await self.space.has_looked.wait()
            self._replaced = self._taken
            self._is_replaced.set()
        else:
            await self._file.run("append log", partial(self._file.append, mark, changes), None)
        self.space.written = added
        if self._tail is None and self._logged_bytes > max(self._log_bytes, self._checkpoint_bytes):
            self._is_long.set()

    # -- Checkpoints ----------------------------------------------------------------------------

    async def keep_compacting(self) -> None:
        """Replace the member's log with a checkpoint whenever one is due, until this task is cancelled.

        Before that, prepare the member's first write to its log.
        """
        await self._member.until_even_if_away(lambda: self._member.is_logged)
        async with in_background(self.space.keep_watching):
            await self._write_first()
            while True:
                await self._until_due()
                self.space.compaction_begins()
                if staging := await self._stage_checkpoint():
                    await self._replace_log(staging)
                elif self._replaced <= self._outdated:
                    raise self._no_room()
                self.space.compaction_ends(is_compacted=bool(staging), failed_bytes=self._failed_bytes)

    async def _replace_log(self, staging: Staging) -> None:
        if staging.size > PART_BYTES:
            # ``log_reuse`` cannot compare the updates inside a checkpoint, so a large one must not contain an update
            # that only this member has. Each member answers this request after it has applied those updates.
            with contextlib.suppress(CallFailed):
                await self._member.caller.ask(self._member.watch, ENTRIES, None, "cbcast", ALL)
        is_continued = isinstance(staging, Extension) and self._member.group.brought_state
        self._reuse.is_source = is_continued and self._machine.log.content.is_agreed is not False
        self._staged = staging
        self._on_staged()
        await self._is_replaced.wait()
        self._is_replaced.clear()
        await self._file.reclaim(all_pages=self.space.is_tight)

    def _no_room(self) -> DiskFullError:
        return DiskFullError(
            f"the disk of {self._file.path} has no room for a checkpoint of {self._service.name!r}: free or enlarge "
            "it. If the log is outdated, it is also enough to start more than half of the other members first"
        )

    async def _until_due(self) -> None:
        """Wait until the next checkpoint is due.

        That is normally when the log has grown too long. A large state that has changed also gets a checkpoint
        periodically, because a few small deletions may have removed most of it. If such a checkpoint would pause the
        service, it is postponed until an interval without updates, at most ``POSTPONEMENTS_MAX`` times.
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

    async def _stage_checkpoint(self) -> Staging | None:
        """Write a checkpoint of all items beside the log, ready to replace it. Return None if the disk has no room."""
        return await self._stage(Staging(self._file), (), [])

    async def _stage(self, staging: Staging, kept: Collection[str], rest: list[Record]) -> Staging | None:
        """Finish ``staging``, the replacement for the log, and return it. Return None if the disk has no room for it.

        ``kept`` names the items that ``staging`` already contains. ``rest`` has the changes that bring those items up
        to the moment at which this member joined. Every other item gets a new checkpoint.

        The service handles no events while an item is being saved, unless the item returns a ``Snapshot``.
        """
        snapshots: dict[str, AsyncIterator[bytes]] = {}

        async def take(note_progress: Callable[[], None]) -> None:
            self._logged_bytes, self._taken = 0, self._taken + 1
            self._is_long.clear()
            self._tail = rest + [(what, name, some.copy()) for what, name, some in self._changes if name in kept]
            others = {name: item for name, item in self._member.states.replicas_in_use.items() if name not in kept}
            if kept and (others or not isinstance(staging, Extension)):
                # The changes so far are not the group's updates in their order. This empty record of chunks keeps
                # ``LogFile.tail`` from returning them.
                self._tail.append((CHUNKS, next(iter(kept)), []))
            began = asyncio.get_running_loop().time()
            for name, item in others.items():
                chunks, is_snapshot = await item.checkpoint()
                if is_snapshot:
                    snapshots[name] = chunks
                else:
                    await staging.add_item(name, chunks, note_progress)
            self.pause_seconds = asyncio.get_running_loop().time() - began

        before, self._failed_bytes = staging.size, 0
        try:
            try:
                await self._member.process.between_events(self._service.name, take)
            finally:
                self._member.waiters.wake()
            paused_bytes = staging.size - before
            for name, chunks in snapshots.items():
                await staging.add_item(name, chunks)
            for _ in range(2):  # the second round has what came during the first; the rest goes with the commit
                tail, self._tail = self._tail or [], []
                await staging.add(tail)
            await staging.flush()
        except DiskFullError:
            self._tail = None
            await self._give_up(staging)
            return None
        self._checkpoint_bytes, self._snapshot_bytes = staging.size, staging.size - paused_bytes
        return staging

    async def _give_up(self, staging: Staging) -> None:
        self._failed_bytes = staging.total_bytes
        await self._file.drop_staged()

    # -- The first write ------------------------------------------------------------------------

    async def _write_first(self) -> None:
        """Make this member's old log match the state of the group that it has just joined or restarted.

        Normally a new checkpoint replaces the log. The old log is extended in place if this member has restarted the
        group from a large log. If the disk has no room for a second copy, the old log is deleted first if that is safe,
        and is otherwise extended in place.
        """
        log, staging = self._file.summary, None
        self.space.compaction_begins()
        if self._member.group.brought_state and log.chunk_bytes + log.change_bytes > LARGE_BYTES:
            staging = await self._continue(log)
        if not staging and not self._failed_bytes:
            staging = await self._stage(*self._take_prefetched())
        if not staging and log.mark.starts and await self._reuse.is_superseded(log.mark):
            event = "the disk has no room for a second log, so the outdated one is deleted first"
            self._member.log.warning(event, group=self._service.name, log=self._file.path)
            await self._file.drop()
            staging = await self._stage_checkpoint()
        elif not staging:
            staging = await self._continue(log)
        if not staging:
            raise self._no_room()
        if isinstance(staging, Extension):
            await self._write_extension(staging, log)
        else:
            self.space.begin(staging.total_bytes, 0)
            await self._replace_log(staging)
            self.space.compaction_ends(is_compacted=True)

    async def _continue(self, log: Summary) -> Staging | None:
        """Prepare to extend the old log with what it lacks of the group's state. Return None if that is impossible."""
        joined_at = self._machine.replica.updates - sum(len(changes) for _, _, changes in self._changes)
        if not (plan := await self._reuse.plan(log, joined_at)):
            return None
        await self._file.drop_staged()
        self._prefetched = self._member.states.prefetch.on_record = None
        rest = records_of(change for change in plan.changes if change[0] in log.items)
        staging = await self._stage(Extension(self._file, plan.cut), log.items, rest)
        if self._machine.replica.era != log.mark.era:  # an era has begun meanwhile, which no logged update would show
            self.outdate()
        return staging

    async def _write_extension(self, staging: Extension, log: Summary) -> None:
        """Extend the old log in place, and then wait until it may be compacted.

        The log must not be compacted before a quorum has logged a later view, because joiners that are short of disk
        space may need to fetch its last updates.
        """
        self._checkpoint_bytes += log.chunk_bytes
        self._logged_bytes += log.change_bytes
        self.space.begin(log.chunk_bytes + log.change_bytes + staging.total_bytes, log.change_bytes)
        await self._replace_log(staging)
        self.space.compaction_ends(is_compacted=False)
        while self._replaced > self._outdated and not await self._reuse.is_superseded(log.mark):
            await asyncio.sleep(COVERED_SECONDS)

    async def _stage_prefetched(self, records: list[Record]) -> None:
        if staging := self._prefetched:
            try:
                await staging.add(records)
            except DiskFullError:
                self._prefetched = None
                await self._give_up(staging)

    def _take_prefetched(self) -> tuple[Staging, Collection[str], list[Record]]:
        """Return the part of the first checkpoint that this joiner has written while it prefetched the state.

        The result is the unfinished checkpoint, the names of the items in it, and the changes that bring those items up
        to the join. If any prefetched item was not used in the end, all three are empty.
        """
        staging, self._prefetched, replicas = self._prefetched, None, self._member.states.replicas
        rests = {name: each.copy.rest for name, each in replicas.items() if each.copy and each.copy.rest is not None}
        self._member.states.prefetch.on_record = None
        if not staging or rests.keys() != self._member.states.prefetch.fetched:
            return Staging(self._file), (), []
        return staging, rests, records_of((name, change) for name, rest in rests.items() for change in rest)
