"""The checks of a database before it is opened for writing. They change no file, so they fail again in the same way.

SQLite would merge what it can read of a damaged write-ahead log into the file, and delete the rest. So the files are
first examined as bytes, and then through a connection that cannot write. Damage inside a value is not found here: the
owner of the database gives each value a checksum.
"""

from __future__ import annotations

import contextlib
import os
import sqlite3
import sys
from pathlib import Path
from typing import Final, NamedTuple

from vsync.node.storage import progress
from vsync.node.storage.file_locks import companion, sqlite_read_lock
from vsync.node.storage.progress import Progress, progress_of, recorded_progress
from vsync.node.storage.wal import count_commits

FORMAT_TABLE: Final = "CREATE TABLE format (name, version)"
PAGE_BYTES: Final = 4096
WITHOUT_LOCKS: Final = "win32-none" if sys.platform == "win32" else "unix-none"


class Schema(NamedTuple):
    """Describes what a database must contain.

    ``format`` and ``versions`` are the format's name and its readable versions. ``tables`` has the statements that
    create the tables, and ``appended`` names the table that ``Database.append`` extends.
    """

    format: str
    versions: tuple[int, ...]
    tables: tuple[str, ...]
    appended: str


class OtherFormatError(Exception):
    """The file is intact, but has a format that this release cannot read. The argument is the format that was found."""


def has_remains(path: Path) -> bool:
    """Whether the files beside a database show that it has had content."""
    wal = companion(path, "-wal")
    return bool(recorded_progress(path) or (wal.exists() and wal.stat().st_size))


def lacks_its_wal(path: Path) -> bool:
    """Whether a database has only its first page, and no write-ahead log with its tables, as after a partial copy."""
    return path.is_file() and path.stat().st_size == PAGE_BYTES and not companion(path, "-wal").exists()


def check_files(path: Path, schema: Schema) -> None:
    """Check a database and its companion files for damage, without changing them.

    Damage raises exactly ``sqlite3.DatabaseError``, never a subclass. An unsupported format raises
    ``OtherFormatError``. Any other error means that the check could not be made.
    """
    with sqlite_read_lock(path) as file:
        header, size = file.read(20), os.fstat(file.fileno()).st_size
        if not has_remains(path) and (not size or companion(path, "-journal").exists()):
            return  # it is new, or SQLite will roll back its first page
        try:
            has_commits = _check_wal(path)
            if header[18:] not in (b"\1\1", b"\2\2"):  # SQLite would take other versions for a read-only file
                raise ValueError("its header is missing or invalid")
            if not has_commits and size % max(512, int.from_bytes(header[16:18])):
                raise ValueError("it ends within a page")
            # Even a read-only connection deletes a write-ahead log without commits, unless the file is immutable.
            options = f"mode=ro&vfs={WITHOUT_LOCKS}&immutable={int(not has_commits)}"
            uri = "file://" + path.absolute().as_uri().removeprefix("file:").replace("///", "/", 1)
            with contextlib.closing(sqlite3.connect(f"{uri}?{options}", uri=True)) as sql:
                sql.execute("PRAGMA locking_mode = EXCLUSIVE")
                _check_content(sql, schema, recorded_progress(path))
        except ValueError as error:
            raise sqlite3.DatabaseError(str(error)) from None
        except sqlite3.OperationalError as error:
            if getattr(error, "sqlite_errorcode", 0) == sqlite3.SQLITE_ERROR:  # such as a table that is missing
                raise sqlite3.DatabaseError(str(error)) from None
            raise


def check_format(sql: sqlite3.Connection, schema: Schema) -> None:
    """Check that the database has the format and one of the versions in ``schema``.

    Raises ``OtherFormatError`` if another format seems genuine: it is stored twice, or is a later version that no
    single flipped bit explains. Otherwise a mismatch is damage, and raises ``sqlite3.DatabaseError``.
    """
    found = sql.execute("SELECT * FROM format").fetchone()
    if found in [(schema.format, each) for each in schema.versions]:
        return
    match found:
        case (schema.format, int(version)) if version > max(schema.versions):
            if all((version ^ each).bit_count() > 1 for each in schema.versions):
                raise OtherFormatError(found)
    if "progress" in tables_of(sql) and found in sql.execute("SELECT name, version FROM progress").fetchall():
        raise OtherFormatError(found)
    raise sqlite3.DatabaseError(f"its format {found} is invalid")


def tables_of(sql: sqlite3.Connection) -> dict[str, str]:
    """Return the statement that makes each table, by its name."""
    return dict(sql.execute("""SELECT name, replace(sql, '"', '') FROM sqlite_master""").fetchall())


def _check_wal(path: Path) -> bool:
    """Check the database's write-ahead log for damage, and return whether the log has any commits.

    The log is synced first, because a killed process may not have synced its last commit, which is about to be relied
    on.
    """
    with contextlib.suppress(FileNotFoundError), companion(path, "-wal").open("r+b") as wal:
        os.fsync(wal.fileno())
        return count_commits(wal) > 0
    return False


def _check_content(sql: sqlite3.Connection, schema: Schema, recorded: Progress | None) -> None:
    ((verdict,),) = sql.execute("PRAGMA quick_check(1)").fetchall()
    if verdict != "ok":
        raise ValueError(verdict.splitlines()[-1])
    if not (tables := tables_of(sql)):
        if recorded:
            raise ValueError("all its commits are missing")
        return
    check_format(sql, schema)
    if {FORMAT_TABLE, *schema.tables} - set(tables.values()) or tables.get("progress") not in (None, progress.TABLE):
        raise ValueError("its tables are not those of its format")
    if "progress" in tables and recorded and progress_of(sql, schema.appended).is_behind(recorded):
        raise ValueError("its last commits are missing")
