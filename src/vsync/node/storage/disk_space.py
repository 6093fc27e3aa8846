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
    """The bytes of a disk, and how many of them this process may still write."""

    size: int
    free: int


class SimulatedDisk(Protocol):
    """What the files of a node need from ``vsync.testing.virtual_disk``."""

    def space(self) -> DiskSpace:
        """Return its size and its free space."""

    def close_files_of_dead(self) -> None:
        """Close the files that killed processes still have open, since the running one is about to open a file."""

    def opened(self, close: Callable[[], object]) -> None:
        """Note that the running process has a file open."""

    def check_room(self, database: Path, size: int) -> None:
        """Raise SQLite's error for a full disk, unless a database can commit so many more bytes."""

    def committing(self, database: Path, sql: sqlite3.Connection) -> AbstractContextManager[None]:
        """Enclose the statements of a transaction. The block raises that error at its end if they do not fit."""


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
