"""Reading a SQLite file of a stopped node without changing it, and without the permission to write.

SQLite cannot do that itself. After a kill, the last commits are in the write-ahead log, and to read them it makes or
changes files beside the database. So it is given a copy.
"""

from __future__ import annotations

import contextlib
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Final

from vsync.node.storage.database import COMPANIONS, StorageError
from vsync.node.storage.file_locks import InUseError, companion, read_lock

PIECE_BYTES: Final = 1 << 20


@contextlib.contextmanager
def scratch_copy(database: Path, scratch: Path) -> Iterator[Path]:
    """Yield the path of a temporary copy of a database, made inside ``scratch``.

    The original stays locked meanwhile.

    Raises ``StorageError`` if the original is in use or unreadable, and ``OSError`` if the copy cannot be written. If
    the ``with`` body raises ``StorageError``, its message is changed to name the original instead of the copy.
    """
    with contextlib.ExitStack() as held:
        with reading(database):
            files = {"": held.enter_context(read_lock(database))}
            for suffix in COMPANIONS:
                with contextlib.suppress(FileNotFoundError):
                    files[suffix] = held.enter_context(companion(database, suffix).open("rb"))
        copy = Path(held.enter_context(tempfile.TemporaryDirectory(dir=scratch)), database.name)
        for suffix, file in files.items():
            with companion(copy, suffix).open("xb") as target:
                target.writelines(_pieces(database, file))
        try:
            yield copy
        except StorageError as error:
            raise type(error)(str(error).replace(str(copy), str(database))) from None


@contextlib.contextmanager
def reading(path: Path) -> Iterator[None]:
    """Turn an ``OSError`` in the ``with`` body into a ``StorageError`` which says that ``path`` cannot be read."""
    try:
        yield
    except InUseError:
        advice = "stop the node and its applications first, or use `vsync backup`"
        raise StorageError(f"cannot read {path}, because another process has it open: {advice}") from None
    except OSError as error:
        reason = error.strerror or error
        raise StorageError(
            f"cannot read {error.filename or path} ({reason}): check the path and its permissions"
        ) from None


def _pieces(database: Path, file: IO[bytes]) -> Iterator[bytes]:
    with reading(database):
        while piece := file.read(PIECE_BYTES):
            yield piece
