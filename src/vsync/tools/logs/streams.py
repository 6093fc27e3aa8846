"""Pipes, devices and inherited descriptors as the target or the source of a backup.

A stream cannot be read twice, rewound or replaced, and its other end may keep it waiting for ever. So the work on it is
done in a thread that a cancelled task does not wait for.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import re
import stat
import sys
import tempfile
from collections.abc import AsyncIterator
from functools import partial
from pathlib import Path
from typing import IO, Final

from vsync.node.storage.database import StorageError
from vsync.tools.logs.file_thread import FileThread

STDIN: Final = Path("/dev/stdin")
STDOUT: Final = Path("/dev/stdout")
"""The paths that stand for standard input and output. We recognize them on every platform."""
READER_SECONDS: Final = 60
"""How long a backup waits for another process to open its named pipe for reading."""
PIECE_BYTES: Final = 1 << 20


def is_stream(path: Path) -> bool:
    """Return whether ``path`` names a pipe, a character device, or a file descriptor of this process."""
    return _descriptor_of(path) is not None or (os.path.exists(path) and (path.is_fifo() or path.is_char_device()))


def open_descriptor(path: str | Path, flags: int) -> int:
    """Open ``path`` and return its file descriptor, for use as the ``opener`` of ``open``.

    Raises ``StorageError`` for a terminal, since a backup is binary. A path such as ``/dev/stdout`` is duplicated
    rather than opened again, because reopening fails for a socket, and for another user's pipe.
    """
    inherited = _descriptor_of(Path(path))
    descriptor = os.open(path, flags) if inherited is None else os.dup(inherited)
    if os.isatty(descriptor):
        os.close(descriptor)
        raise StorageError(f"{path} is a terminal, and a backup is binary data: use a pipe, or name a file")
    if sys.platform != "win32":
        os.set_blocking(descriptor, True)
    return descriptor


@contextlib.asynccontextmanager
async def spooled_to(path: Path) -> AsyncIterator[IO[bytes]]:
    """Yield a temporary file, and copy its content to the stream at ``path`` if the ``async with`` body succeeds.

    The stream is opened first, so that after a failure its reader sees the end of the stream, and does not wait
    forever. Raises ``StorageError`` if the stream or the temporary file cannot be written.
    """
    with FileThread() as thread:
        opened = contextlib.ExitStack()
        try:
            descriptor = await _open_for_writing(path, thread, opened)
            async with _spool() as spool:
                yield spool
                spool.seek(0)
                while piece := spool.read(PIECE_BYTES):
                    await thread.run(partial(_write, path, descriptor, piece))
            if stat.S_ISREG(os.fstat(descriptor).st_mode):
                await thread.run(partial(os.fsync, descriptor))
            await thread.run(opened.close)
        except OSError as error:
            raise _unwritable(path, error) from None
        finally:
            thread.run(opened.close)


async def _open_for_writing(path: Path, thread: FileThread, opened: contextlib.ExitStack) -> int:
    def open_it() -> int:
        opened.callback(os.close, descriptor := open_descriptor(path, os.O_WRONLY))
        return descriptor

    try:
        return await asyncio.wait_for(thread.run(open_it), READER_SECONDS)
    except TimeoutError:
        raise StorageError(f"no process has opened {path} within {READER_SECONDS} s: start its reader") from None


@contextlib.asynccontextmanager
async def _spool() -> AsyncIterator[IO[bytes]]:
    try:
        with tempfile.TemporaryFile() as spool:
            yield spool
    except OSError as error:
        advice = "set TMPDIR to a directory with room for the backup"
        raise StorageError(f"cannot write a temporary file ({error.strerror or error}): {advice}") from None


def _write(path: Path, descriptor: int, piece: bytes) -> None:
    try:
        while piece:
            piece = piece[os.write(descriptor, piece) :]
    except OSError as error:
        raise _unwritable(path, error) from None


def _unwritable(path: Path, error: OSError) -> StorageError:
    advice = "discard what was written; check its reader, its permissions and the free space"
    return StorageError(f"cannot write {path} ({error.strerror or error}): {advice}")


def _descriptor_of(path: Path) -> int | None:
    if named := re.fullmatch(r"/(?:dev|proc/self)/fd/([0-9]{1,9})", path.as_posix()):
        return int(named[1])
    return {STDIN: 0, STDOUT: 1}.get(path)
