"""Writes a file so that it appears under its name only when it is complete.

The content goes into a hidden file beside it, which then takes its name in one step. So neither a reader nor a crash
finds half of a file. All files are replaced this way, except those of a node's data directory: `vsync.node.storage`
must also know that the new name survives a loss of power.
"""

import contextlib
import os
import stat
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO

from vsync.errors import InputError


def write_whole(path: Path, text: str) -> None:
    """Writes a text file that a user has named. Raises InputError if it cannot be written."""
    with whole_file(path) as partial:
        partial.write_text(text, encoding="utf-8", newline="\n")


@contextlib.contextmanager
def whole_file(path: Path, *, private: bool = False) -> Iterator[Path]:
    """Yields a temporary path, whose content goes to a path that a user has named if the block ends normally.

    A file is replaced as by `replacing`, and a device or a pipe is written to. Raises InputError if that fails.
    """
    try:
        if not path.name or path.is_dir():
            raise InputError(f"{path}: this is a directory: name a file in it")
        with replacing(path, private=private) if is_replaceable(path) else _copied_to_stream(path) as partial:
            yield partial
    except OSError as problem:
        raise InputError(f"{path}: cannot write the file ({problem.strerror}): name another") from problem


@contextlib.contextmanager
def replacing(path: Path, *, private: bool = False) -> Iterator[Path]:
    """Yields the path of an empty file, which replaces `path` if the block ends normally, and is deleted otherwise.

    Links are followed. An existing file keeps its permissions, and keeps its content until the new one is on the disk.
    A `private` file is only for its owner, whatever it was before. Raises OSError if the file cannot be written.
    """
    target = Path(os.path.realpath(path))
    old = target.stat() if target.exists() else None
    partial = target.with_name(f".{target.name}.{os.urandom(4).hex()}.part")
    partial.touch(0o600 if old or private else 0o666, exist_ok=False)  # the old file may be private
    try:
        yield partial
        if old:
            with partial.open("rb+") as written:
                os.fsync(written.fileno())
        if old and not private:
            partial.chmod(stat.S_IMODE(old.st_mode))
        partial.replace(target)
    finally:
        partial.unlink(missing_ok=True)


def is_replaceable(path: Path) -> bool:
    """Whether a path leads to an ordinary file, or to nothing yet. Anything else needs `open_stream`."""
    if path.exists():
        return path.is_file() and not _descriptor_of_log(path)
    return not os.path.islink(os.path.realpath(path))  # only a loop is still a link


def open_stream(path: Path) -> BinaryIO:
    """Opens a device, a pipe, or the log that standard output or error goes to, for writing."""
    descriptor = _descriptor_of_log(path)
    return open(os.dup(descriptor) if descriptor else path, "wb")


@contextlib.contextmanager
def _copied_to_stream(path: Path) -> Iterator[Path]:
    """Yields a temporary path, whose content is written to a stream if the block ends normally."""
    import shutil  # only here: with what they import, these two take more than a megabyte
    import tempfile

    with tempfile.TemporaryDirectory(prefix="vsync-") as folder:
        partial = Path(folder, path.name)
        yield partial
        with partial.open("rb") as whole, open_stream(path) as stream:
            shutil.copyfileobj(whole, stream)


def _descriptor_of_log(path: Path) -> int | None:
    """Returns 1 or 2 if a path leads to a file that standard output or error goes to, and that has content.

    With `>> ci.log`, /dev/stdout is a link to that log. Replacing or truncating it would destroy its earlier lines.
    """
    for descriptor in (1, 2):
        with contextlib.suppress(OSError):
            found = path.stat()
            if found.st_size and os.path.samestat(found, os.fstat(descriptor)):
                return descriptor
    return None
