"""A member's part in a backup: it takes a checkpoint, and hands it out piece by piece.

The checkpoint is stored in an anonymous temporary file. So a slow backup holds up neither the service nor its log, and
a crash leaves nothing behind. The file borrows the disk space that is reserved for the log's next checkpoint
(``log_space``).

Spec: Recovery (CopyLog).
"""

from __future__ import annotations

import asyncio
import contextlib
import tempfile
from collections.abc import AsyncIterator, Callable, Iterator
from pathlib import Path
from typing import IO, Final

from msgspec import Struct

from vsync.node import Refused
from vsync.node.client.inputs import is_replay, sampled
from vsync.node.storage.disk_space import disk_space
from vsync.node.storage.headroom import has_room_to_stage
from vsync.tools.durability.log_writer import LogWriter
from vsync.tools.logs.backup_format import Begin, Chunk, Complete, RecordWriter
from vsync.tools.members.rollout import RECOVERY
from vsync.tools.rpc.access import check_credentials, passes_filters
from vsync.tools.rpc.envelopes import ENTRIES, OWN
from vsync.tools.rpc.replies import ALL
from vsync.tools.rpc.request import Request
from vsync.types import Address

BEGIN, FETCH = OWN + "begin backup", OWN + "fetch backup"
PIECE_BYTES: Final = 1 << 18
CHECKPOINTS_MAX: Final = 2
"""How many checkpoints a member keeps for backups in progress. A further one evicts the oldest, whose backup fails."""
IDLE_SECONDS: Final = 30


class Order(Struct, frozen=True):
    """A backup's request to one ``member``: either to take a checkpoint, or to send the piece of it at ``offset``.

    The first request must have the ``credentials`` that the service requires of a joiner.
    """

    member: Address
    credentials: str = ""
    offset: int = 0


class Taken(Struct, frozen=True):
    """A member's reply that it has taken a checkpoint for a backup: the size in bytes, and the number of updates."""

    size: int
    updates: int


class BackupSource:
    """Takes checkpoints of one member's state for backups, and sends them to the caller in pieces.

    The checkpoints are stored in temporary files in ``directory``.
    """

    def __init__(self, writer: LogWriter, directory: Path) -> None:
        self._service = writer.service
        self._writer = writer
        self.directory = directory
        self._space = writer.checkpoints.space
        self._is_serving = False
        self._waiting: dict[Address, tuple[IO[bytes], asyncio.TimerHandle]] = {}  # by caller, least recently used first
        self._service.entry(self._begin, name=BEGIN, seconds=None)
        self._service.entry(self._fetch, name=FETCH)
        self._service._member.rollout.guard(RECOVERY, BEGIN, FETCH)

    @contextlib.contextmanager
    def serving(self) -> Iterator[None]:
        """Accept backup requests during the ``with`` block.

        Enter it only once the member has the state of its group.
        """
        self._is_serving = True
        try:
            yield
        finally:
            self._is_serving = False
            for caller in list(self._waiting):
                self._drop(caller)

    async def _begin(self, request: Request[Order]) -> Taken | None:
        if request.body.member != self._service.me:
            return None
        self._check(request)
        await self._service._member.caught_up()
        with contextlib.ExitStack() as opened:
            directory = None if is_replay() else self.directory  # a replay leaves the data directory alone
            file = opened.enter_context(tempfile.TemporaryFile(dir=directory))
            opened.callback(self._space.take_back, file)
            await self._space.lend(file)
            updates = await self._write_checkpoint(file)
            opened.pop_all()
        self._drop(request.sender)
        self._keep(request.sender, file)
        while len(self._waiting) > CHECKPOINTS_MAX:
            self._drop(next(iter(self._waiting)))
        return Taken(file.tell(), updates)

    def _check(self, request: Request[Order]) -> None:
        """Raise ``Refused`` unless the sender of ``request`` may take a backup, and this member has finished joining.

        The sender must have the credentials to join the service, and its request must pass the service's access
        filters.
        """
        service = self._service
        if not self._is_serving:
            raise Refused("this member is still joining")
        is_admitted = service._member.is_admitted(request.sender)
        check_credentials(service.credentials, request.body.credentials, is_admitted=is_admitted)
        if not passes_filters(service._member.entries.filters, request):
            raise Refused("a filter of the service refused the request")

    async def _write_checkpoint(self, file: IO[bytes]) -> int:
        """Write a consistent checkpoint of all items to ``file``, and return how many updates it includes.

        The service handles no events while an item is being saved, unless the item returns a ``Snapshot``.
        """
        service, records, taken = self._service, RecordWriter(file), []
        snapshots: dict[str, AsyncIterator[bytes]] = {}

        async def write(name: str, chunks: AsyncIterator[bytes], note_progress: Callable[[], None]) -> None:
            async for chunk in chunks:
                records.write(Chunk(name, chunk))
                if file.tell() > self._space.backups[file] + PIECE_BYTES:
                    self._check_room(file)
                note_progress()

        async def take(note_progress: Callable[[], None]) -> None:
            taken.append((self._writer.mark, service._member.doubts.settlement()))
            records.write(Begin(service.name, self._writer.with_tools(self._writer.mark)))
            for name, item in service._member.states.replicas_in_use.items():
                chunks, is_snapshot = await item.checkpoint()
                if is_snapshot:
                    snapshots[name] = chunks
                else:
                    await write(name, chunks, note_progress)

        await service._member.process.between_events(service.name, take)
        service._member.waiters.wake()
        for name, chunks in snapshots.items():
            await write(name, chunks, lambda: None)
        records.write(Complete())
        ((mark, settled),) = taken
        await settled()
        # Once all members have answered, they have these updates in this order, also the non-uniform ones.
        await service._member.caller.ask(service._member.watch, ENTRIES, None, "cbcast", ALL)
        return mark.updates

    def _check_room(self, file: IO[bytes]) -> None:
        """Raise ``Refused`` if the backup's temporary ``file`` is about to fill the disk.

        A full disk would make the member fail, so the backup fails first.
        """
        self._space.note_backup(file, size := file.tell())
        if not sampled("backup has room", lambda: has_room_to_stage(*disk_space(self.directory), size), True):
            raise Refused(f"the disk of {self.directory} has no room for a copy of the data: free or enlarge it")

    def _fetch(self, request: Request[Order]) -> bytes | None:
        """Return the requested piece of the caller's checkpoint.

        An empty piece signals the end, and frees the checkpoint.
        """
        if request.body.member != self._service.me:
            return None
        if request.sender not in self._waiting:
            raise Refused("its checkpoint has expired, or other backups have replaced it")
        file, timer = self._waiting.pop(request.sender)
        timer.cancel()
        self._keep(request.sender, file)
        file.seek(request.body.offset)
        if not (piece := file.read(PIECE_BYTES)):
            self._drop(request.sender)
        return piece

    def _keep(self, caller: Address, file: IO[bytes]) -> None:
        self._waiting[caller] = file, asyncio.get_running_loop().call_later(IDLE_SECONDS, self._drop, caller)

    def _drop(self, caller: Address) -> None:
        if caller in self._waiting:
            file, timer = self._waiting.pop(caller)
            self._space.take_back(file)
            timer.cancel()
            with contextlib.suppress(OSError):
                file.close()
