"""The size and the free space of the disk that has a path; in a simulation, of the node's simulated disk."""

from __future__ import annotations

import asyncio
import shutil
import sqlite3
from collections.abc import Callable
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any, NamedTuple, Protocol


class DiskSpace(NamedTuple):
    """The total size of a disk, and the free space that this process may use, in bytes."""

    size: int
    free: int


class SimulatedDisk(Protocol):
    """The interface through which storage code uses a simulated disk (``vsync.testing.virtual_disk``)."""

    def space(self) -> DiskSpace:
        """Return the disk's size and its free space."""

    def close_files_of_dead(self) -> None:
        """Close the files that killed simulated processes have left open. Call this before opening a file."""

    def opened(self, close: Callable[[], object]) -> None:
        """Register a file that the running process has opened. ``close`` closes it if the process is killed."""

    def check_room(self, database: Path, size: int) -> None:
        """Raise SQLite's error for a full disk, unless ``size`` more bytes fit into ``database``."""

    def committing(self, database: Path, sql: sqlite3.Connection) -> AbstractContextManager[None]:
        """Return a context manager that encloses the statements of one transaction.

        On exit, it raises SQLite's error for a full disk if the changes do not fit.
        """


def disk_space(path: Path) -> DiskSpace:
    """Return the space of the disk with this file or directory, or raise ``OSError``.

    This blocks while a real disk hangs. Code that runs as part of an application calls it through ``LogFile.run``.
    """
    if disk := simulated_disk():
        return disk.space()
    usage = shutil.disk_usage(path)
    return DiskSpace(usage.total, usage.free)


def simulated_disk() -> SimulatedDisk | None:
    """Return the disk of the simulated process that is running, if any."""
    loop: Any = asyncio._get_running_loop()
    return loop.disk() if getattr(loop, "is_virtual", False) else None
