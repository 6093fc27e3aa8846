"""Stable storage: a SQLite file that one process owns, that records its format, and that survives a power loss."""

from __future__ import annotations

import contextlib
import os
import sqlite3
import stat
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from vsync.errors import InputError
from vsync.node.host.forks import leak_on_fork
from vsync.node.storage.file_locks import InUseError, write_lock

DAMAGED: Final = 'keep the file, and see "Damaged files" in docs/operations/backups.md'
RESTORING: Final = ".restoring"
"""A data directory has this entry while a restore fills it, and after one was killed."""
PRAGMAS: Final = (
    "locking_mode = EXCLUSIVE",
    "auto_vacuum = INCREMENTAL",  # before the first write, so that the file can shrink in steps
    "journal_mode = WAL",
    "journal_size_limit = 8000000",
    "synchronous = FULL",
    "fullfsync = ON",
    "secure_delete = FAST",  # some builds would write each page that is freed
)


class StorageError(InputError):
    """A data directory or a log could not be read or written. What was stored before is intact."""


class Database:
    """A file with this format and version. A new one gets the given tables. One of an ``older`` version opens, too.

    Raises ``StorageError`` if the file is in use, is damaged, has another format, or is of an unfinished restore.
    """

    def __init__(self, path: Path, format: str, version: int, *tables: str, older: tuple[int, ...] = ()) -> None:
        self.path = path
        self._owner = os.getpid()
        leak_on_fork(self)
        with self._failures(), contextlib.ExitStack() as opened:
            check_restore_finished(path.parent)
            path.parent.mkdir(parents=True, exist_ok=True)
            with contextlib.suppress(FileExistsError):  # SQLite gives its other files the mode of this one
                os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600))
            _make_private(path)
            opened.enter_context(write_lock(path))
            self._connection = sqlite3.connect(path, timeout=0, isolation_level=None, check_same_thread=False)
            opened.callback(self._connection.close)
            for pragma in PRAGMAS:
                self._connection.execute(f"PRAGMA {pragma}")
            with self.transaction() as sql:
                if not sql.execute("SELECT 1 FROM sqlite_master").fetchone():
                    for table in ("CREATE TABLE format (name, version)", *tables):
                        sql.execute(table)
                    sql.execute("INSERT INTO format VALUES (?, ?)", (format, version))
                found = sql.execute("SELECT * FROM format").fetchone()
                if found not in [(format, each) for each in (version, *older)]:
                    raise StorageError(
                        f"{path} has the format {found}, but this release reads {(format, version)}: upgrade vsync"
                    )
            self._opened = opened.pop_all()

    @contextlib.contextmanager
    def transaction(self) -> Iterator[sqlite3.Connection]:
        """Commit the block's changes durably and atomically, or raise ``StorageError``."""
        with self.statement(), self._connection:
            self._connection.execute("BEGIN IMMEDIATE")
            yield self._connection

    @contextlib.contextmanager
    def statement(self) -> Iterator[sqlite3.Connection]:
        """Like ``transaction``, but each statement of the block is committed by itself."""
        if os.getpid() != self._owner:
            raise StorageError(f"{self.path} belongs to the parent process: open a node of its own in a forked child")
        with self._failures():
            yield self._connection

    def close(self) -> None:
        """Release the file. Errors are ignored, since everything is committed."""
        if os.getpid() == self._owner:
            with contextlib.suppress(sqlite3.Error, OSError):
                self._opened.close()

    @contextlib.contextmanager
    def _failures(self) -> Iterator[None]:
        try:
            yield
        except (sqlite3.Error, OSError, OverflowError) as error:
            if isinstance(error, InUseError) or getattr(error, "sqlite_errorcode", 0) == sqlite3.SQLITE_BUSY:
                advice = "another process has it open; give each process its own data directory"
            elif isinstance(error, OverflowError) or getattr(error, "sqlite_errorcode", 0) == sqlite3.SQLITE_TOOBIG:
                advice = "the file is intact, but one record may have at most 1 GB; save the state in smaller chunks"
            elif isinstance(error, sqlite3.OperationalError | OSError):
                advice = "check the path, its permissions, and the free space"
            else:
                advice = f"it is damaged; {DAMAGED}"
            raise StorageError(f"cannot use {self.path} ({error}): {advice}") from None


def check_restore_finished(directory: Path) -> None:
    """Raise ``StorageError`` if a data directory may have only a part of what was being restored."""
    if os.path.lexists(directory / RESTORING):
        raise StorageError(
            f"the restore into {directory} has not finished: wait for it, or run `vsync restore` again if it was killed"
        )


def _make_private(path: Path) -> None:
    """Protect the files of an older release, which all users could read. Another mode is the operator's choice."""
    for file in (path, Path(f"{path}-wal")):
        with contextlib.suppress(OSError):
            if (mode := file.stat().st_mode) & stat.S_IROTH and stat.S_ISREG(mode):
                file.chmod(0o600)
