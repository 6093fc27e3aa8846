"""Makes the disk of a real process slow, hung or full, without root. A file says which, so a driver can change that.

The fault is injected around each commit of SQLite, in the thread that makes it. So a slow disk holds up the thread of a
log, and blocks the event loop while the node stores a vote, as a real one does.
"""

from __future__ import annotations

import contextlib
import math
import shutil
import sqlite3
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final

from vsync.files.whole_files import write_whole
from vsync.node.storage import database, disk_space
from vsync.node.storage.disk_space import DiskSpace, SimulatedDisk
from vsync.testing.virtual_disk import disk_full_error

FULL, HEALTHY = "full", "0"
HUNG: Final = str(math.inf)
"""The states of a disk, besides the seconds that a write takes."""
POLL_SECONDS: Final = 0.02


def set_disk(directory: Path, state: str) -> None:
    """Set the state of the disk with this data directory, for all processes that have called ``install``."""
    write_whole(Path(f"{directory}.disk"), state)


def install(directory: Path) -> None:
    """Let the disk of this process follow ``set_disk``. It takes the place of a simulated one."""
    disk: SimulatedDisk = _FaultyDisk(directory)
    for module in (database, disk_space):
        vars(module)["simulated_disk"] = lambda: disk


class _FaultyDisk:
    def __init__(self, directory: Path) -> None:
        self._directory = directory

    def space(self) -> DiskSpace:
        usage = shutil.disk_usage(self._directory)
        return DiskSpace(usage.total, 0 if self._state() == FULL else usage.free)

    def close_files_of_dead(self) -> None:
        """The operating system does that for real processes."""

    def opened(self, close: Callable[[], object]) -> None:
        """Nobody else has to close the file."""

    def check_room(self, database: Path, size: int) -> None:
        self._write()

    @contextlib.contextmanager
    def committing(self, database: Path, sql: sqlite3.Connection) -> Iterator[None]:
        changes = sql.total_changes
        yield
        if sql.total_changes != changes:
            self._write()

    def _write(self) -> None:
        began = time.monotonic()
        while (state := self._state()) != FULL:
            if (left := began + float(state) - time.monotonic()) <= 0:
                return
            time.sleep(min(left, POLL_SECONDS))
        raise disk_full_error()

    def _state(self) -> str:
        try:
            return Path(f"{self._directory}.disk").read_text()
        except FileNotFoundError:
            return HEALTHY
