"""Stable storage: a SQLite file that one process owns, that records its format, and that survives a power loss.

The disk is not trusted. A file opens with all that was committed, or raises ``DamagedError`` (see ``integrity``), or
sets ``may_be_short``, because the record that would reveal lost commits is gone (see ``progress``).
"""

from __future__ import annotations

import asyncio
import contextlib
import errno
import os
import sqlite3
import stat
import sys
from collections.abc import Iterator, Sequence
from itertools import count
from pathlib import Path
from typing import Final

from vsync.errors import InputError
from vsync.node.host.forks import leak_on_fork
from vsync.node.storage import integrity, progress
from vsync.node.storage.disk_space import DiskSpace, disk_space, simulated_disk
from vsync.node.storage.file_locks import InUseError, companion, create_like, private, write_lock
from vsync.node.storage.headroom import wal_limit_of
from vsync.node.storage.progress import PROGRESS_SUFFIX, Progress, progress_of, record_progress, recorded_progress

DAMAGED: Final = 'keep the file, and see "Repair a disk" in docs/operations/recovery.md'
RESTORING: Final = ".restoring"
"""A data directory has this entry while a restore fills it, and after one was killed."""
COMPANIONS: Final = (PROGRESS_SUFFIX, "-wal", "-journal")
"""The suffixes of the files that are copied, moved and deleted with a database."""
PRAGMAS: Final = (
    "locking_mode = EXCLUSIVE",
    "synchronous = {sync}",
    "auto_vacuum = INCREMENTAL",  # before the first write, so that the file can shrink in steps
    "journal_mode = WAL",
    "fullfsync = ON",
    "secure_delete = FAST",  # some builds would write each page that is freed
    "temp_store = MEMORY",  # a large transaction would write to /tmp, which may be read-only
)
PROBE_BYTES: Final = 1 << 20


class StorageError(InputError):
    """A data directory or a log could not be read or written. What was stored before is intact."""


class DamagedError(StorageError):
    """A file has lost some of the data that was committed to it, or may have."""


class DiskFullError(StorageError):
    """A write has failed for lack of space, on the disk or in a quota."""


class Database:
    """An open SQLite file that only this process uses, and whose commits survive a power loss.

    ``format`` and ``version`` identify the content. A new file is created with the statements ``tables``. Existing
    files with a version in ``older`` are accepted too. ``appended`` names the table that ``append`` extends.

    Raises ``DamagedError`` if the file is damaged. Raises another ``StorageError`` if the file is in use, is
    inaccessible, has another format, or belongs to an unfinished restore.
    """

    def __init__(
        self, path: Path, format: str, version: int, *tables: str, older: tuple[int, ...] = (), appended: str = ""
    ) -> None:
        self.path = path
        self._schema = integrity.Schema(format, (version, *older), tables, appended)
        self._owner = os.getpid()
        self._progress = Progress(b"", 0, 0, 0)
        leak_on_fork(self)
        if disk := simulated_disk():
            disk.close_files_of_dead()
        with _as_storage_errors(path), contextlib.ExitStack() as opened:
            check_restore_finished(path.parent)
            _create(path)
            _make_private(path)
            opened.enter_context(write_lock(path))
            try:
                integrity.check_files(path, self._schema)
                self._connection = sqlite3.connect(path, timeout=0, isolation_level=None, check_same_thread=False)
                opened.callback(self._connection.close)
                had_progress = self._prepare(self._connection)
            except integrity.OtherFormatError as found:
                raise StorageError(
                    f"{path} has the format {found}, but this release reads {(format, version)}: upgrade vsync"
                ) from None
            create_like(beside := companion(path, PROGRESS_SUFFIX), path)
            self._progress_file = opened.enter_context(beside.open("r+b", buffering=0))
            self._progress, recorded = progress_of(self._connection, appended), recorded_progress(path)
            self.may_be_short = not (recorded and recorded.identity == self._progress.identity)
            if not self.may_be_short:
                record_progress(self._progress_file, self._progress)
            elif not had_progress:
                self.take_as_complete()
            self._opened = opened.pop_all()
        if disk:
            disk.opened(self._opened.close)

    @contextlib.contextmanager
    def transaction(self) -> Iterator[sqlite3.Connection]:
        """Yield the connection, and commit the changes of the ``with`` body durably and atomically.

        Raises ``StorageError`` if that fails.
        """
        with self.statement() as sql, sql, _on_simulated_disk(self.path, sql):
            sql.execute("BEGIN IMMEDIATE")
            before = sql.total_changes
            yield sql
            if sql.total_changes != before:
                sql.execute(progress.COUNT)

    @contextlib.contextmanager
    def statement(self) -> Iterator[sqlite3.Connection]:
        """Yield the connection for statements that change no row, such as ``VACUUM``.

        Unlike in ``transaction``, each statement is committed by itself. Raises ``StorageError`` if one fails.
        """
        self._check_owner()
        with _as_storage_errors(self.path):
            yield self._connection
            self._record(progress_of(self._connection, self._schema.appended))

    def append(self, statement: str, values: Sequence[object], last_row: int) -> None:
        """Execute and commit one SQL statement that adds rows to the database's append-only table.

        That table is the one that the constructor's ``appended`` names. ``last_row`` is the rowid of its last row
        afterwards. This is faster than ``transaction``.
        """
        self._check_owner()
        with _as_storage_errors(self.path):
            if disk := simulated_disk():
                disk.check_room(self.path, sum(len(value) for value in values if isinstance(value, bytes)))
            self._connection.execute(statement, values)
            self._record(Progress(*self._progress[:3], last_row))

    def measure_disk(self) -> DiskSpace:
        """Return the size and the free space of the disk that has this database.

        The free space excludes what the file will grow by when SQLite merges its write-ahead log.

        This also recomputes the size limit of the write-ahead log. A limit that was set before the disk or a quota
        shrank could fill the disk.
        """
        with self.statement() as sql:
            size, free = disk_space(self.path)
            self._limit_wal(size)
            ((pages,),) = sql.execute("PRAGMA page_count").fetchall()
            unmerged_bytes = max(pages * integrity.PAGE_BYTES - self.path.stat().st_size, 0)
            return DiskSpace(size, free - unmerged_bytes)

    def take_as_complete(self) -> None:
        """Accept the file's content as complete, and clear ``may_be_short``.

        That flag is set if the companion file that counts the commits is missing or damaged. It stays set, even after
        reopening, until this method rewrites the companion file.
        """
        if self.may_be_short:
            with _as_storage_errors(self.path):
                record_progress(self._progress_file, self._progress)
                if not _is_simulated():
                    os.fsync(self._progress_file.fileno())
                sync_directory(companion(self.path, PROGRESS_SUFFIX).parent)
            self.may_be_short = False

    def close(self) -> None:
        """Release the file. Errors are ignored, since everything is committed."""
        if os.getpid() == self._owner:
            with contextlib.suppress(sqlite3.Error, OSError):
                self._opened.close()

    def _prepare(self, sql: sqlite3.Connection) -> bool:
        """Configure the connection, and create any missing tables.

        Returns whether the table ``progress`` existed already. It does not in a new file, or in a file of an older
        release.
        """
        sync = "OFF" if _is_simulated() else "FULL"
        for pragma in PRAGMAS:
            sql.execute(f"PRAGMA {pragma}".format(sync=sync))
        self._limit_wal(disk_space(self.path).size)
        with sql, _on_simulated_disk(self.path, sql):
            sql.execute("BEGIN IMMEDIATE")
            if not (tables := integrity.tables_of(sql)):
                for table in (integrity.FORMAT_TABLE, *self._schema.tables):
                    sql.execute(table)
                sql.execute("INSERT INTO format VALUES (?, ?)", (self._schema.format, self._schema.versions[0]))
            integrity.check_format(sql, self._schema)
            if "progress" not in tables:
                sql.execute(progress.TABLE)
                sql.execute(progress.FIRST_ROW)
        if tables and not progress_of(sql, "").transactions:  # its identity must survive the write-ahead log
            sql.executescript("PRAGMA wal_checkpoint(TRUNCATE)")
        return "progress" in tables

    def _limit_wal(self, disk_bytes: int) -> None:
        limit = wal_limit_of(disk_bytes)
        self._connection.execute(f"PRAGMA wal_autocheckpoint = {max(limit // integrity.PAGE_BYTES, 1)}").fetchall()
        self._connection.execute(f"PRAGMA journal_size_limit = {2 * limit}").fetchall()

    def _record(self, reached: Progress) -> None:
        before, self._progress = self._progress, reached
        if reached != before and not self.may_be_short:
            record_progress(self._progress_file, reached)

    def _check_owner(self) -> None:
        if os.getpid() != self._owner:
            raise StorageError(f"{self.path} belongs to the parent process: open a node of its own in a forked child")


def set_aside(path: Path) -> Path:
    """Rename a closed, damaged database to ``NAME.damaged``, or ``NAME.damaged-2`` and so on, and return that path.

    The main file goes first. What a crash leaves behind is therefore damaged, too, and the next call moves it to the
    same name. Nothing is overwritten. Raises ``StorageError``.
    """
    with _as_storage_errors(path), write_lock(path) if path.exists() else contextlib.nullcontext():
        left = _suffixes_at(path)
        number = next(each for each in count(1) if not _suffixes_at(_damaged_path(path, each)))
        if number > 1 and not {"", *_suffixes_at(_damaged_path(path, number - 1))}.intersection(left):
            number -= 1
        target = _damaged_path(path, number)
        for suffix in left:
            companion(path, suffix).rename(companion(target, suffix))
            sync_directory(target.parent)
        return target


def was_set_aside(path: Path) -> bool:
    """Return whether a damaged predecessor of this database, ``NAME.damaged``, still lies beside it.

    Raises ``StorageError`` if the directory cannot be read.
    """
    first = _damaged_path(path, 1)
    with _as_storage_errors(path):
        return first.parent.is_dir() and any(each.name.startswith(first.name) for each in first.parent.iterdir())


def check_restore_finished(directory: Path) -> None:
    """Raise ``StorageError`` if a data directory may have only a part of what was being restored."""
    if os.path.lexists(directory / RESTORING):
        raise StorageError(
            f"the restore into {directory} has not finished: wait for it, or run `vsync restore` again if it was killed"
        )


def make_directories(directory: Path) -> None:
    """Create a directory and any missing parents, and sync them so that they survive a power failure."""
    missing = [each for each in (directory, *directory.parents) if not each.exists()]
    directory.mkdir(parents=True, exist_ok=True)
    for each in missing:
        sync_directory(each.parent)


def sync_directory(directory: Path) -> None:
    """Make the entries of a directory durable, where that is possible.

    Windows cannot open a directory, nor can a user who may only write to it. Some file systems cannot sync one.
    """
    if sys.platform == "win32" or _is_simulated():
        return
    try:
        descriptor = os.open(directory, os.O_RDONLY)
    except PermissionError:
        return
    try:
        os.fsync(descriptor)
    except OSError as error:
        if error.errno != errno.EINVAL:
            raise
    finally:
        os.close(descriptor)


def _is_simulated() -> bool:
    """Whether this runs in virtual time. A simulated crash keeps what was written, so a sync would only take time."""
    try:
        return getattr(asyncio.get_running_loop(), "is_virtual", False)
    except RuntimeError:
        return False


def _on_simulated_disk(path: Path, sql: sqlite3.Connection) -> contextlib.AbstractContextManager[None]:
    disk = simulated_disk()
    return disk.committing(path, sql) if disk else contextlib.nullcontext()


@contextlib.contextmanager
def _as_storage_errors(path: Path) -> Iterator[None]:
    try:
        yield
    except (sqlite3.Error, OSError, OverflowError) as error:
        if str(error).startswith("Could not decode to UTF-8"):  # the rest of that message is the application's data
            raise DamagedError(f"cannot use {path} (a value has the wrong type): it is damaged; {DAMAGED}") from None
        if getattr(error, "sqlite_errorcode", 0) == sqlite3.SQLITE_IOERR_SHORT_READ:  # older SQLite reads zeros there
            raise DamagedError(f"cannot use {path} (its end is missing): it is damaged; {DAMAGED}") from None
        if type(error) is sqlite3.DatabaseError:  # the subclasses are for other failures
            raise DamagedError(f"cannot use {path} ({error}): it is damaged; {DAMAGED}") from None
        if reason := _lack_of_space(path, error):
            raise DiskFullError(f"cannot use {path} ({reason}): check the free space of its disk") from None
        if isinstance(error, InUseError) or getattr(error, "sqlite_errorcode", 0) == sqlite3.SQLITE_BUSY:
            advice = "another process has it open; give each process its own data directory"
        elif isinstance(error, OverflowError) or getattr(error, "sqlite_errorcode", 0) == sqlite3.SQLITE_TOOBIG:
            advice = "the file is intact, but one record may have at most 1 GB; save the state in smaller chunks"
        else:
            advice = "check the path, its permissions, and the free space"
        raise StorageError(f"cannot use {path} ({error}): {advice}") from None


def _lack_of_space(path: Path, error: Exception) -> Exception | None:
    """Return the error that shows a full disk or an exceeded quota, if that is why ``error`` was raised.

    SQLite says "full" only for ENOSPC at a write. A quota, a sync that finds no space (as on NFS), and a lack of inodes
    are I/O errors to it, and it does not tell their errno. So we try a write of our own.
    """
    if isinstance(error, OSError):
        return error if error.errno in (errno.ENOSPC, errno.EDQUOT) else None
    code = getattr(error, "sqlite_errorcode", 0) & 0xFF  # without the byte that says which call has failed
    if code not in (sqlite3.SQLITE_IOERR, sqlite3.SQLITE_CANTOPEN):
        return error if code == sqlite3.SQLITE_FULL else None
    probe = companion(path, "-wal-probe")
    try:
        with open(probe, "wb", opener=private) as file:
            file.write(os.urandom(PROBE_BYTES))  # a file system that compresses would have room for zeros
            file.flush()
            os.fsync(file.fileno())
    except OSError as cause:
        return _lack_of_space(path, cause)
    finally:
        with contextlib.suppress(OSError):
            probe.unlink()
    return None


def _damaged_path(path: Path, number: int) -> Path:
    return companion(path, ".damaged" if number == 1 else f".damaged-{number}")


def _suffixes_at(path: Path) -> list[str]:
    return [suffix for suffix in ("", *COMPANIONS) if companion(path, suffix).exists()]


def _create(path: Path) -> None:
    """Make an empty file if there is none. SQLite gives its other files the mode of this one."""
    make_directories(path.parent)
    if integrity.has_remains(path) and not path.exists():
        remains = " and ".join(path.name + suffix for suffix in _suffixes_at(path))
        raise DamagedError(f"{path} is missing: put it back, or if it was removed on purpose, remove {remains} too")
    if path.is_symlink() and was_set_aside(path):  # any other dangling link may lead to a volume that is not mounted
        path = companion(path, "")
    with contextlib.suppress(FileExistsError):
        os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600))


def _make_private(path: Path) -> None:
    """Restrict the database's files to their owner if all users can read them, as an older release allowed.

    Any other mode is the operator's choice, and is left alone.
    """
    for file in (path, Path(f"{path}-wal")):
        with contextlib.suppress(OSError):
            if (mode := file.stat().st_mode) & stat.S_IROTH and stat.S_ISREG(mode):
                file.chmod(0o600)
