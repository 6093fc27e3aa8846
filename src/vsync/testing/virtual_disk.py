"""The disk of a simulated host. Its files are real; how long work on them takes, and how much fits, is simulated.

Work that a process gives to a ``FileThread`` is done when the disk's latency has passed, so a crash can come first. A
node stores its votes without a thread: on a slow disk that blocks its process, and on a healthy one it takes no time.

The space in use is the size of the files in the data directory. A commit that does not fit into the rest is rolled
back, with the error that SQLite gives for a full disk. What it needs is estimated: the pages that it adds, and two.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
import os
import sqlite3
from bisect import bisect_left
from collections import deque
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, BinaryIO, Final, cast

from vsync.node.storage.disk_space import DiskSpace
from vsync.node.storage.wal import FRAME_HEADER, HEADER
from vsync.testing.virtual_loop import PROCESS, VirtualLoop, VirtualProcess

HEALTHY_SECONDS: Final = 0.001
"""How long a healthy disk takes for a write with its sync."""
LARGE_BYTES: Final = 1 << 40
"""The size of a disk that has not been given one."""
PAGE_BYTES: Final = 4096
COMMIT_BYTES: Final = 2 * (FRAME_HEADER.size + PAGE_BYTES)
"""Even a commit that only deletes adds pages to the write-ahead log."""

Work = Callable[[float], object]
"""It is called when the disk has done it, with the seconds that this has taken."""


class VirtualDisk:
    """The disk with the data directory ``folder``. It stays as it is when the processes of its host restart."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.size = LARGE_BYTES
        self.foreign_bytes = 0  # what something else has written
        self.seconds = HEALTHY_SECONDS
        self.refused: set[VirtualProcess] = set()  # the processes whose writes have failed while it was filled
        self._hung: set[VirtualProcess] = set()
        self._queues: dict[object, _Queue] = {}  # by thread, while it has work
        self._is_in_thread = False
        self._open: dict[VirtualProcess, list[Callable[[], object]]] = {}  # by process: what closes each file

    @property
    def is_impaired(self) -> bool:
        """Whether it is slow, or something else has filled it."""
        return self.seconds > HEALTHY_SECONDS or self.foreign_bytes > 0

    # -- Files ----------------------------------------------------------------------------------

    def opened(self, close: Callable[[], object]) -> None:
        """Note that the running process has opened a file. Closing that twice must do no harm."""
        process = PROCESS.get()
        assert process is not None
        self._open.setdefault(process, []).append(close)

    def close_files_of_dead(self) -> None:
        """Close what the killed processes still have open, other than the running one. It may need those files."""
        for process in [*self._open]:
            if process.is_killed and process is not PROCESS.get():
                self.close_files_of(process)

    def close_files_of(self, process: VirtualProcess) -> None:
        """Close the files of a killed process, as the operating system would."""
        for close in self._open.pop(process, ()):
            with contextlib.suppress(sqlite3.Error, OSError):
                close()

    # -- Time -----------------------------------------------------------------------------------

    def set_latency(self, seconds: float) -> None:
        """Let each piece of work take so long, also those that have begun."""
        self.seconds = seconds
        self._retime()

    def hang(self, process: VirtualProcess) -> None:
        """Let no work of this process end, until it is killed or ``repair`` is called."""
        self._hung.add(process)
        self._retime()

    def repair(self) -> None:
        """End hangs and slowness, and delete what something else has written."""
        self._hung.clear()
        self.foreign_bytes = 0
        self.set_latency(HEALTHY_SECONDS)

    def submit(self, thread: object, work: Work, done: asyncio.Future[Any]) -> None:
        """Do work of the running process after the earlier work of this thread. The work sets ``done``."""
        process = PROCESS.get()
        assert process is not None
        if process.is_killed:  # its cancelled tasks close their files
            self._do(work, 0)
        elif thread in self._queues:
            self._queues[thread].jobs.append((work, done))
        else:
            self._queues[thread] = _Queue(process, deque([(work, done)]))
            process.run(self._begin, thread)

    def process_killed(self, process: VirtualProcess) -> None:
        """Drop the work of a process whose tasks have been cancelled. A write that is half done reaches the disk."""
        for thread, queue in list(self._queues.items()):
            if queue.process is process:
                del self._queues[thread]
                process.run(self._abandon, queue)
        self._hung.discard(process)

    def _abandon(self, queue: _Queue) -> None:
        if queue.timer:
            queue.timer.cancel()
        is_half_done = _loop().time() - queue.began > self._latency_of(queue) / 2
        for place, (work, done) in enumerate(queue.jobs):
            # Work for which a task waits even when it is cancelled closes a file, which the next start has to open.
            if not done.cancelled() or (place == 0 and is_half_done):
                self._do(work, 0)

    def _latency_of(self, queue: _Queue) -> float:
        return math.inf if queue.process in self._hung else self.seconds

    def _begin(self, thread: object) -> None:
        self._queues[thread].began = _loop().time()
        self._set_timer(thread)

    def _retime(self) -> None:
        for thread, queue in self._queues.items():
            queue.process.run(self._set_timer, thread)

    def _set_timer(self, thread: object) -> None:
        queue = self._queues[thread]
        if queue.timer:
            queue.timer.cancel()
        queue.timer = _loop().call_at(queue.began + self._latency_of(queue), self._end, thread)

    def _end(self, thread: object) -> None:
        queue = self._queues[thread]
        work, _ = queue.jobs.popleft()
        self._do(work, _loop().time() - queue.began)
        if queue.jobs:
            self._begin(thread)
        else:
            del self._queues[thread]

    def _do(self, work: Work, seconds: float) -> None:
        self._is_in_thread = True
        try:
            work(seconds)
        finally:
            self._is_in_thread = False

    # -- Space ----------------------------------------------------------------------------------

    @property
    def is_limited(self) -> bool:
        """Whether the disk can become full, because its size was limited or something else has filled it."""
        return self.size < LARGE_BYTES or self.foreign_bytes > 0

    def space(self) -> DiskSpace:
        """Return its size and its free space."""
        files = [Path(folder, name) for folder, _, names in os.walk(self.folder) for name in names]
        used = self.foreign_bytes + sum(file.lstat().st_size for file in files)
        return DiskSpace(self.size, max(0, self.size - used))

    def check_room(self, database: Path, size: int) -> None:
        """Raise SQLite's error for a full disk, unless a database can commit so many more bytes."""
        if self.is_limited and size + COMMIT_BYTES > self._room_of(database):
            raise self._full()

    @contextlib.contextmanager
    def committing(self, database: Path, sql: sqlite3.Connection) -> Iterator[None]:
        """Enclose the statements of a transaction. The block raises that error at its end if they do not fit."""
        changes = sql.total_changes
        if self.is_limited:
            room, pages = self._room_of(database), _pages_in_use(sql)
            yield
            added_bytes = PAGE_BYTES * max(0, _pages_in_use(sql) - pages)
            if sql.total_changes != changes and added_bytes + COMMIT_BYTES > room:
                raise self._full()
        else:
            yield
        if sql.total_changes != changes and self.seconds > HEALTHY_SECONDS and not self._is_in_thread:
            _loop().block(self.seconds, is_reported=False)

    def _full(self) -> sqlite3.OperationalError:
        if self.foreign_bytes and (process := PROCESS.get()):
            self.refused.add(process)
        return disk_full_error()

    def _room_of(self, database: Path) -> int:
        """The free space, and the stale end of the database's write-ahead log, which is overwritten."""
        free = self.space().free
        try:
            with open(f"{database}-wal", "rb") as wal:
                size = os.fstat(wal.fileno()).st_size
                return free + size - min(size, end_of_current_frames(wal))
        except FileNotFoundError:
            return free


class _Queue:
    """The pending disk jobs of one thread. ``began`` is when the first job started, and ``timer`` ends that job."""

    def __init__(self, process: VirtualProcess, jobs: deque[tuple[Work, asyncio.Future[Any]]]) -> None:
        self.process = process
        self.jobs = jobs
        self.began = 0.0
        self.timer: asyncio.TimerHandle | None = None


def end_of_current_frames(wal: BinaryIO) -> int:
    """Return the offset at which the valid frames of an SQLite write-ahead log end.

    SQLite overwrites its log from the start, with a new salt in the frames (its file format, section 4). So the frames
    with another salt are stale.
    """
    header = wal.read(HEADER.size)
    frame_bytes, salt = FRAME_HEADER.size + int.from_bytes(header[8:12]), header[16:24]

    def is_stale(frame: int) -> bool:
        wal.seek(HEADER.size + frame * frame_bytes + 8)
        return wal.read(8) != salt

    frames = max(0, wal.seek(0, os.SEEK_END) - HEADER.size) // frame_bytes
    return HEADER.size + frame_bytes * bisect_left(range(frames), True, key=is_stale)


def disk_full_error() -> sqlite3.OperationalError:
    """Return what SQLite raises on a full disk."""
    error = sqlite3.OperationalError("database or disk is full")
    error.sqlite_errorcode, error.sqlite_errorname = sqlite3.SQLITE_FULL, "SQLITE_FULL"
    return error


def _pages_in_use(sql: sqlite3.Connection) -> int:
    ((pages,),) = sql.execute("SELECT page_count - freelist_count FROM pragma_page_count, pragma_freelist_count")
    return int(pages)


def _loop() -> VirtualLoop:
    return cast(VirtualLoop, asyncio.get_running_loop())
