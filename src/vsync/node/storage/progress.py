"""Counts the commits of a database, and copies the count to the file ``FILE-progress``, so that lost commits show.

A database that has lost the end of its write-ahead log is a valid, earlier database. Only a record outside it can tell.
That record is written after each commit, and is synced only the first time. So it is a lower bound: exact after a kill
or a clean stop, and possibly behind after a power loss, or after an older release has used the database. If it is
damaged, missing or of another database, then nothing shows that the database is complete.
"""

from __future__ import annotations

import os
import sqlite3
import struct
import zlib
from pathlib import Path
from typing import IO, Final, NamedTuple

from vsync.node.storage.file_locks import companion

PROGRESS_SUFFIX: Final = "-progress"
TABLE: Final = "CREATE TABLE progress (identity, transactions, name, version)"
"""Creates the table with one row that counts the transactions.

The row also repeats the table ``format``, so that a later format can be distinguished from a flipped bit.
"""
FIRST_ROW: Final = "INSERT INTO progress SELECT CAST(hex(randomblob(8)) AS BLOB), 0, * FROM format"
COUNT: Final = "UPDATE progress SET transactions = transactions + 1, (name, version) = (SELECT * FROM format)"
HEADER: Final = b"vsync progress 1\n"
RECORD: Final = struct.Struct(">16sqqq")


class Progress(NamedTuple):
    """Counts how far a database has come. Each commit makes this tuple greater.

    ``Database.append`` advances only ``last_row``, which saves a statement and a page.

    A commit by an older release never makes the tuple smaller. Such a release does not count ``transactions``, but it
    removes rows only by replacing their table, which SQLite counts in ``schema_version``.
    """

    identity: bytes
    transactions: int
    schema_version: int
    last_row: int

    def is_behind(self, other: Progress) -> bool:
        """Return whether this is an earlier state of the same database as ``other``."""
        return self.identity == other.identity and self < other


def progress_of(sql: sqlite3.Connection, appended: str) -> Progress:
    """Read the progress of a database. ``appended`` names the table that is appended to, if any."""
    last_row = f"(SELECT coalesce(max(rowid), 0) FROM {appended})" if appended else "0"
    query = f"SELECT identity, transactions, schema_version, {last_row} FROM progress, pragma_schema_version"
    match sql.execute(query).fetchall():
        case [(bytes(), int(), int(), int()) as row]:
            return Progress(*row)
    raise sqlite3.DatabaseError("its count of transactions is invalid")


def recorded_progress(database: Path) -> Progress | None:
    """Return the count of commits that the file ``FILE-progress`` beside a database has recorded.

    Returns None if that file is missing or damaged.
    """
    try:
        with companion(database, PROGRESS_SUFFIX).open("rb") as file:
            header, data, checksum = file.read(len(HEADER)), file.read(RECORD.size), file.read(4)
    except FileNotFoundError:
        return None
    return Progress(*RECORD.unpack(data)) if header == HEADER and checksum == zlib.crc32(data).to_bytes(4) else None


def record_progress(file: IO[bytes], progress: Progress) -> None:
    """Overwrite ``FILE-progress``, which ``file`` has open without buffering, with a new count of commits.

    The counted commits must have been synced already.
    """
    data = RECORD.pack(*progress)
    data = HEADER + data + zlib.crc32(data).to_bytes(4)
    if hasattr(os, "pwrite"):
        os.pwrite(file.fileno(), data, 0)
    else:
        file.seek(0)
        file.write(data)
