"""Writes a file atomically, so that it appears under its name only when it is complete.

The content goes into a hidden file in the same folder, which is then renamed in one step. So neither a reader nor a
crash finds half of a file. `vsync.outputs` decides whether a file may be replaced.

All files are replaced this way, except those of a node's data directory. For those, `vsync.node.storage` must also make
sure that the rename survives a loss of power.
"""

import contextlib
import errno
import os
import stat
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import BinaryIO, Final

from vsync.errors import InputError

NO_ROOM: Final = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)
"""The errors of a full disk, of an exhausted quota, and of a limit on the size of files."""


def write_whole(path: Path, text: str, *, private: bool = False) -> None:
    """Writes a text file. Raises InputError if it cannot be written."""
    with whole_file(path, private=private) as partial:
        partial.write_text(text, encoding="utf-8", newline="\n")


def write_files(files: Mapping[Path, bytes | Path], *, delete: Iterable[Path] = (), private: bool = False) -> None:
    """Writes files that belong together, each from its bytes or from another file, and then deletes some.

    Missing folders are made. No file is replaced before all are written, so a full disk leaves everything as it was.
    If the files are `private`, so are those folders. Raises InputError if a file cannot be written.
    """
    with contextlib.ExitStack() as finishing:
        for path, content in files.items():
            finishing.enter_context(folders_for(path, private=private))
            partial = finishing.enter_context(whole_file(path, private=private))
            with partial.open("wb") as file:
                file.write(content.read_bytes() if isinstance(content, Path) else content)
                file.flush()
                if os.path.isfile(path):  # some file systems say only now that they are full
                    os.fsync(file.fileno())
    for path in delete:
        path.unlink(missing_ok=True)


@contextlib.contextmanager
def folders_for(path: Path, *, private: bool = False) -> Iterator[None]:
    """Makes the missing folders of a file, and removes them again if the block leaves them empty.

    Raises InputError if one cannot be made.
    """
    with contextlib.ExitStack() as finishing:
        try:
            for folder in reversed(path.parents):
                if not folder.is_dir():
                    folder.mkdir(0o700 if private else 0o777, exist_ok=True)  # another process may make it too
                    finishing.callback(_remove_if_empty, folder)
        except OSError as problem:
            raise cannot_write(path, problem) from problem
        yield


def is_private(sources: Iterable[Path], output: Path) -> bool:
    """Whether the file `output` must be private, because other users cannot read all the `sources` from which it is
    made.

    A source may be unreadable because of its own mode, or because of a folder above it. Folders that also contain
    `output` are ignored, since they protect the output too. A folder among the sources stands for its files.
    """
    around_output = Path(os.path.realpath(output)).parents
    for source in sources:
        for file in filter(os.path.isfile, source.rglob("*") if os.path.isdir(source) else [source]):
            real = Path(os.path.realpath(file))
            is_reachable = all(each.stat().st_mode & stat.S_IXOTH for each in real.parents if each not in around_output)
            if not (is_reachable and real.stat().st_mode & stat.S_IROTH):
                return True
    return False


def cannot_write(path: Path, problem: OSError, *, otherwise: str = "name another") -> InputError:
    """Returns the error for a write that has failed, with the file, the cause, and the remedy.

    If the disk is full, the remedy is to free some space. For any other cause, the remedy is the text `otherwise`.
    """
    remedy = "free some space, or name another place" if problem.errno in NO_ROOM else otherwise
    return InputError(f"{path}: cannot write the file ({problem.strerror or problem}): {remedy}")


@contextlib.contextmanager
def whole_file(path: Path, *, private: bool = False) -> Iterator[Path]:
    """Yields a temporary path to write to. If the block ends normally, its content is moved to `path`.

    An ordinary file is replaced atomically, as by `replacing`. If `path` is a device or a pipe, the content is written
    to it. Raises InputError if that fails.
    """
    try:
        if not path.name or path.is_dir():
            raise InputError(f"{path}: this is a directory: name a file in it")
        with replacing(path, private=private) if is_replaceable(path) else _copied_to_stream(path) as partial:
            yield partial
    except OSError as problem:
        raise cannot_write(path, problem) from problem


@contextlib.contextmanager
def replacing(path: Path, *, private: bool = False) -> Iterator[Path]:
    """Yields the path of an empty file, which replaces `path` if the block ends normally, and is deleted otherwise.

    Links are followed. An existing file keeps its permissions, and keeps its content until the new one is on the disk.
    A `private` file is only for its owner, whatever it was before. Raises OSError if the file cannot be written.
    """
    target = Path(os.path.realpath(path))
    old = target.stat() if target.exists() else None
    # The length of a file's name is limited.
    partial = target.with_name(f".{target.name[:50]}.{os.urandom(4).hex()}.part")
    partial.touch(0o600 if old or private else 0o666, exist_ok=False)  # the old file may be private
    try:
        yield partial
        if old:
            with partial.open("rb+") as written:
                os.fsync(written.fileno())
        if old and not private:
            _copy_permissions(target, partial)
        partial.replace(target)
    finally:
        partial.unlink(missing_ok=True)


def _copy_permissions(old: Path, new: Path) -> None:
    """Gives a new file the owner, group, mode and access control list of the old one, as far as this user may."""
    import shutil  # only here: with what it imports, it takes a megabyte

    found = old.stat()
    if (found.st_uid, found.st_gid) != (new.stat().st_uid, new.stat().st_gid):  # never on Windows
        with contextlib.suppress(OSError):
            os.chown(new, -1, found.st_gid)
            os.chown(new, found.st_uid, -1)  # only root may
    shutil.copystat(old, new)
    os.utime(new)
    if new.stat().st_gid != found.st_gid:  # the rights were meant for another group
        new.chmod(stat.S_IMODE(found.st_mode) & ~stat.S_IRWXG)


def _remove_if_empty(folder: Path) -> None:
    with contextlib.suppress(OSError):
        folder.rmdir()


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
