"""Stable storage: a SQLite file that one process has, that names its format, and that outlives a loss of power."""

from __future__ import annotations

import contextlib
import sqlite3
from collections.abc import Iterator
from pathlib import Path

from vsync.errors import InputError


class StorageError(InputError):
    """Something could not be read or stored. What was stored before is still there."""


class Database:
    """The file at this path, with this format and version; if it is new, with the tables of these statements.

    Errors: ``StorageError`` if it is in use, is damaged, or is something else.
    """

    def __init__(self, path: Path, format: str, version: int, *tables: str) -> None:
        self.path = path
        self.format = format
        with self._failures(), contextlib.ExitStack() as opened:
            path.parent.mkdir(parents=True, exist_ok=True)
            self._connection = sqlite3.connect(path, timeout=0, isolation_level=None, check_same_thread=False)
            opened.callback(self.close)
            for pragma in ("locking_mode = EXCLUSIVE", "journal_mode = WAL", "synchronous = FULL", "fullfsync = ON"):
                self._connection.execute(f"PRAGMA {pragma}")
            with self.transaction() as sql:
                if not sql.execute("SELECT 1 FROM sqlite_master").fetchone():
                    for table in ("CREATE TABLE format (name, version)", *tables):
                        sql.execute(table)
                    sql.execute("INSERT INTO format VALUES (?, ?)", (format, version))
                if (found := sql.execute("SELECT * FROM format").fetchone()) != (format, version):
                    raise StorageError(f"{path}: expected a {format} of version {version}; {found} came: upgrade vsync")
            opened.pop_all()

    @contextlib.contextmanager
    def transaction(self) -> Iterator[sqlite3.Connection]:
        """All that the block does is on the disk when it has ended, or nothing is.  Errors: ``StorageError``."""
        with self._failures(), self._connection:
            self._connection.execute("BEGIN IMMEDIATE")
            yield self._connection

    def close(self) -> None:
        """Let others have the file. If it cannot be tidied up, nothing is lost."""
        with contextlib.suppress(sqlite3.Error):
            self._connection.close()

    @contextlib.contextmanager
    def _failures(self) -> Iterator[None]:
        try:
            yield
        except (sqlite3.Error, OSError) as error:
            if getattr(error, "sqlite_errorcode", 0) == sqlite3.SQLITE_BUSY:
                advice = "give each process its own"
            elif isinstance(error, sqlite3.OperationalError | OSError):
                advice = "check the path, its rights, and the free space"
            else:
                advice = "move the file away, to begin without what it has"
            raise StorageError(f"{self.path}: expected to use this {self.format}, but: {error}: {advice}") from None
