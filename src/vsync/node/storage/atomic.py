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
    """Create or replace the file or directory ``path`` atomically.

    This yields a temporary path. The ``with`` body creates and syncs the content there, which is then renamed to
    ``path``.

    The temporary path is in a hidden directory beside ``path``. Such directories of killed processes are removed. A
    symbolic link is followed. Any ``OSError``, including one from the body, becomes a ``StorageError``.
    """
    with _as_storage_errors(path):
        path = Path(os.path.realpath(path))
        with _workspace(path.parent, f".{path.name}.partial-") as folder:
            yield (partial := folder / path.name)
            if partial.is_dir():
                sync_directory(partial)
            partial.replace(path)
        sync_directory(path.parent)


@contextlib.contextmanager
def new_directory(path: Path) -> Iterator[Path]:
    """Fill the directory ``path`` atomically. It must be absent or empty.

    This yields a temporary directory. The ``with`` body creates and syncs files there, which are then moved to
    ``path``. Any ``OSError``, including one from the body, becomes a ``StorageError``.
    """
    with _as_storage_errors(path):
        if not (real := Path(os.path.realpath(path))).exists():
            with _parents_of(real), replacing(path) as partial:
                partial.mkdir(mode=0o700)
                yield partial
        elif real.is_dir():
            with directory_lock(real), _filling_in_place(real) as partial:
                yield partial
        else:
            raise StorageError(f"{path} exists and is not an empty directory: name a new one")


@contextlib.contextmanager
def _parents_of(path: Path) -> Iterator[None]:
    """Create the missing parent directories of ``path``, and remove them on exit if they are still empty."""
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
def _filling_in_place(directory: Path) -> Iterator[Path]:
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
    """Raise ``StorageError`` unless ``directory`` is empty enough to restore into.

    Hidden entries such as ``.snapshot`` are ignored, except the files of a service whose name begins with a dot.

    ``was_killed`` says that an earlier restore was killed here, and changes only the message. The files of that restore
    are not deleted automatically, because an older release may have used them since.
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
def _as_storage_errors(path: Path) -> Iterator[None]:
    try:
        yield
    except InUseError:
        raise StorageError(f"another restore is writing to {path}: wait until it has finished") from None
    except OSError as error:
        advice = "check that its directory exists, the permissions there, and the free space"
        if error.errno == errno.EBUSY:
            advice = "a file that is a mount point cannot be replaced; mount its directory instead"
        raise StorageError(f"cannot write {path} ({error.strerror or error}): {advice}") from None
