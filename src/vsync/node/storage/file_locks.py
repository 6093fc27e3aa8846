"""The locks of a data directory: each SQLite file has one writer, and is only read while it has none.

SQLite's own locks are POSIX record locks, which a process loses when it closes *any* descriptor of the file, as when
the application copies its directory. So the writer also holds ``flock`` on an empty file, ``FILE-lock``. That lock
belongs to one descriptor, and ends with the process. The file only gives it a name: a copy of it, or one that a killed
process has left, locks nothing. It is not the SQLite file itself, because on NFS and BSD the two kinds of lock would
conflict there. Each file has its own, because a daemon and its applications share one directory.

SQLite's locks stay, since older releases know no others. They are the only ones on a file system without ``flock``,
and on Windows, where they belong to one handle and so cannot be lost.
"""

from __future__ import annotations

import contextlib
import errno
import os
import stat
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Final

from vsync.node.host.forks import PrivateDescriptor

try:
    import fcntl
except ImportError:
    HAS_FLOCK = False
else:
    HAS_FLOCK = True

LOCK_SUFFIX: Final = "-lock"
SQLITE_LOCK_START: Final = 1 << 30
SQLITE_LOCK_BYTES: Final = 512
"""The bytes that SQLite locks: the "lock-byte page" of its file format."""
UNSUPPORTED: Final = (errno.ENOLCK, errno.ENOSYS, errno.ENOTSUP, errno.EOPNOTSUPP, errno.EINVAL, errno.EBADF)
_WRITERS: Final[dict[tuple[int, Path, int], object]] = {}
"""The databases whose write lock this process holds.

Without ``flock``, only this table keeps the process from opening such a file again. Closing the second descriptor would
release SQLite's locks.
"""


class InUseError(OSError):
    """Another process, or another part of this one, holds the lock."""

    def __init__(self) -> None:
        super().__init__(errno.EBUSY, "it is locked")

    def __str__(self) -> str:
        return str(self.strerror)


@contextlib.contextmanager
def write_lock(database: Path) -> Iterator[None]:
    """Hold an exclusive lock on an existing SQLite file during the ``with`` body.

    Raises ``InUseError`` if the file is locked already, or another ``OSError``.
    """
    path = companion(database, LOCK_SUFFIX)
    if HAS_FLOCK:
        create_like(path, database)
    with _flock(path, os.O_RDWR, shared=False):
        status, holder = database.stat(), object()
        if _WRITERS.setdefault(key := (os.getpid(), path, status.st_ino), holder) is not holder:
            raise InUseError
        try:
            yield
        finally:
            del _WRITERS[key]


@contextlib.contextmanager
def read_lock(database: Path) -> Iterator[IO[bytes]]:
    """Yield a SQLite file, open for reading, and keep writers of all releases out. This creates and changes nothing.

    Raises ``InUseError`` or another ``OSError``.
    """
    with contextlib.ExitStack() as held:
        with contextlib.suppress(FileNotFoundError):  # first: closing the database would unlock it for this process
            held.enter_context(_flock(companion(database, LOCK_SUFFIX), os.O_RDONLY, shared=True))
        yield held.enter_context(sqlite_read_lock(database))


@contextlib.contextmanager
def sqlite_read_lock(database: Path) -> Iterator[IO[bytes]]:
    """Yield a SQLite file, open for reading, while holding SQLite's own read lock on it.

    This keeps out writers of older releases, which do not know vsync's lock file. A caller that holds the
    ``write_lock`` uses this instead of ``read_lock``.
    """
    with database.open("rb", buffering=0) as file:
        with _raising_if_in_use():
            if sys.platform == "win32":
                import msvcrt

                file.seek(SQLITE_LOCK_START)
                msvcrt.locking(file.fileno(), msvcrt.LK_NBLCK, SQLITE_LOCK_BYTES)
                file.seek(0)
            elif HAS_FLOCK:
                fcntl.lockf(file, fcntl.LOCK_SH | fcntl.LOCK_NB, SQLITE_LOCK_BYTES, SQLITE_LOCK_START)
        yield file


def directory_lock(directory: Path) -> contextlib.AbstractContextManager[None]:
    """Return a context manager that locks a directory exclusively, without creating a file in it.

    Entering it raises ``InUseError`` if the directory is locked already, or another ``OSError``.
    """
    return _flock(directory, os.O_RDONLY, shared=False)


def companion(database: Path, suffix: str) -> Path:
    """Return the path of a file that belongs to a SQLite file. Like SQLite, this follows symbolic links."""
    return Path(os.path.realpath(database) + suffix)


def private(path: str, flags: int) -> int:
    """An ``opener`` for ``open``, with which only the owner can read a new file."""
    return os.open(path, flags, 0o600)


def create_like(path: Path, database: Path) -> None:
    """Create the empty file ``path`` unless it exists, with the mode and the owner of ``database``.

    Whoever may use the database can thus use the new file, even if root has created it.
    """
    status = database.stat()
    with contextlib.suppress(FileExistsError), open(path, "xb", opener=private) as new, contextlib.suppress(OSError):
        if hasattr(os, "fchown"):
            os.fchmod(new.fileno(), stat.S_IMODE(status.st_mode))
            os.fchown(new.fileno(), status.st_uid, status.st_gid)


@contextlib.contextmanager
def _flock(path: Path, flags: int, *, shared: bool) -> Iterator[None]:
    if not HAS_FLOCK:
        yield
        return
    with contextlib.closing(PrivateDescriptor(path, flags)) as descriptor:
        with _raising_if_in_use():
            fcntl.flock(descriptor, (fcntl.LOCK_SH if shared else fcntl.LOCK_EX) | fcntl.LOCK_NB)
        try:
            yield
        finally:
            with contextlib.suppress(OSError):  # a child that has only just been forked may still have the descriptor
                fcntl.flock(descriptor, fcntl.LOCK_UN)


@contextlib.contextmanager
def _raising_if_in_use() -> Iterator[None]:
    try:
        yield
    except (BlockingIOError, PermissionError):
        raise InUseError from None
    except OSError as error:
        if error.errno not in UNSUPPORTED:
            raise
