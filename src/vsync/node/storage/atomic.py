"""Files and directories that appear whole or not at all, even if the process is killed or the power fails.

What is new is made under another name, and renamed. An existing directory cannot be replaced like that: it may be a
mount point, or lie in a directory of another user, and its owner and mode are the operator's choice. So it is filled in
place, and has the entry ``RESTORING`` until it is complete. No ``Database`` opens beside that entry.
"""

from __future__ import annotations

import contextlib
import errno
import glob
import os
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

from vsync.files.folders import OF_THE_VOLUME
from vsync.node.storage.database import RESTORING, StorageError, make_directories, sync_directory
from vsync.node.storage.file_locks import InUseError, directory_lock


@contextlib.contextmanager
def replacing(path: Path) -> Iterator[Path]:
    """Yield a path at which the block makes a file or a directory, and syncs the files. Then rename it to ``path``.

    The work is done in a hidden directory beside ``path``. One that a killed process has left is removed. A symbolic
    link is followed. Raises ``StorageError`` for an ``OSError``, also for one of the block.
    """
    with _failures(path):
        path = Path(os.path.realpath(path))
        with _workspace(path.parent, f".{path.name}.partial-") as folder:
            yield (partial := folder / path.name)
            if partial.is_dir():
                sync_directory(partial)
            partial.replace(path)
        sync_directory(path.parent)


@contextlib.contextmanager
def new_directory(path: Path) -> Iterator[Path]:
    """Yield an empty directory in which the block makes files, and syncs them. Then they are the content of ``path``.

    That must be absent or empty. Raises ``StorageError`` for an ``OSError``, also for one of the block.
    """
    with _failures(path):
        if not (real := Path(os.path.realpath(path))).exists():
            with _parents_of(real), replacing(path) as partial:
                partial.mkdir(mode=0o700)
                yield partial
        elif real.is_dir():
            with directory_lock(real), _filling(real) as partial:
                yield partial
        else:
            raise StorageError(f"{path} exists and is not an empty directory: name a new one")


@contextlib.contextmanager
def _parents_of(path: Path) -> Iterator[None]:
    """Make the missing directories above a path, and remove them again if the block leaves them empty."""
    missing = [each for each in path.parents if not each.exists()]
    try:
        with contextlib.suppress(FileExistsError):  # if that is a file, the next step says so
            make_directories(path.parent)
        yield
    finally:
        for each in missing:
            with contextlib.suppress(OSError):
                each.rmdir()


@contextlib.contextmanager
def _filling(directory: Path) -> Iterator[Path]:
    marker, moved = directory / RESTORING, []
    _check_empty(directory, was_killed=marker.exists())
    marker.mkdir(mode=0o700, exist_ok=True)
    try:
        sync_directory(directory)
        with _workspace(marker, "partial-") as folder:
            yield folder
            _check_empty(directory, was_killed=False)  # a node may have started just before the marker was made
            for file in sorted(folder.iterdir()):
                moved.append(directory / file.name)
                file.rename(moved[-1])
        sync_directory(directory)
    except BaseException:
        with contextlib.suppress(OSError):  # the marker stays unless the files are gone
            for file in moved:
                file.unlink(missing_ok=True)
            sync_directory(directory)
            marker.rmdir()
        raise
    shutil.rmtree(marker)
    sync_directory(directory)


def _check_empty(directory: Path, *, was_killed: bool) -> None:
    """Hidden entries, such as ``.snapshot``, do not count, unless they are of a service whose name begins with a dot.

    Files beside the marker are not deleted unasked: an older release ignores the marker, and may have used them.
    """
    names = sorted(each.name for each in directory.iterdir() if each.name not in OF_THE_VOLUME)
    if not (names := [name for name in names if not name.startswith(".") or ".sqlite" in name]):
        return
    if was_killed:
        raise StorageError(
            f"{directory} has the files of a restore that was killed: delete these, and restore again: "
            + ", ".join(names)
        )
    raise StorageError(f"{directory} is not an empty directory (it has {names[0]}): name a new one")


@contextlib.contextmanager
def _workspace(parent: Path, prefix: str) -> Iterator[Path]:
    for left in parent.glob(glob.escape(prefix) + "*"):
        with contextlib.suppress(OSError):  # renamed first, so that a writer that still runs fails as a whole
            shutil.rmtree(left.rename(left.with_name(left.name + "x")))
    with tempfile.TemporaryDirectory(prefix=prefix, dir=parent, ignore_cleanup_errors=True) as folder:
        try:
            yield Path(folder)
        except StorageError as error:  # it would name a file that is gone
            raise type(error)(str(error).replace(folder, str(parent))) from None


@contextlib.contextmanager
def _failures(path: Path) -> Iterator[None]:
    try:
        yield
    except InUseError:
        raise StorageError(f"another restore is writing to {path}: wait until it has finished") from None
    except OSError as error:
        advice = "check that its directory exists, the permissions there, and the free space"
        if error.errno == errno.EBUSY:
            advice = "a file that is a mount point cannot be replaced; mount its directory instead"
        raise StorageError(f"cannot write {path} ({error.strerror or error}): {advice}") from None
