"""Files and directories that appear whole or not at all, even if the process is killed or the power fails."""

from __future__ import annotations

import contextlib
import glob
import os
import shutil
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from vsync.node.storage.database import StorageError


@contextlib.contextmanager
def replacing(path: Path) -> Iterator[Path]:
    """Yield a path at which the block makes a file or a directory, and syncs the files. Then rename it to ``path``.

    The work is done in a hidden directory beside ``path``. One that a killed process has left is removed. Raises
    ``StorageError`` for an ``OSError``, also for one of the block.
    """
    prefix = f".{path.name}.partial-"
    try:
        for left in path.parent.glob(glob.escape(prefix) + "*"):
            with contextlib.suppress(OSError):  # renamed first, so that a writer that still runs fails as a whole
                shutil.rmtree(left.rename(left.with_name(left.name + "x")))
        with tempfile.TemporaryDirectory(prefix=prefix, dir=path.parent, ignore_cleanup_errors=True) as folder:
            yield (partial := Path(folder, path.name))
            if partial.is_dir():
                _sync(partial)
            partial.replace(path)
        _sync(path.parent)
    except OSError as error:
        advice = "check that its directory exists, the permissions there, and the free space"
        raise StorageError(f"cannot write {path} ({error.strerror or error}): {advice}") from None


def _sync(directory: Path) -> None:
    if sys.platform != "win32":  # it cannot open a directory
        descriptor = os.open(directory, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
