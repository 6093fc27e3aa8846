"""Finds the log files in a data directory, and writes a whole log as a new file.  Spec: RecoveryGroup (stored)."""

from __future__ import annotations

import contextlib
import os
import re
from pathlib import Path
from typing import Final
from urllib.parse import quote, unquote

from vsync.node.storage.atomic import replacing
from vsync.node.storage.database import COMPANIONS, DamagedError
from vsync.node.storage.file_locks import companion
from vsync.node.storage.headroom import measure
from vsync.node.storage.progress import PROGRESS_SUFFIX
from vsync.tools.logs.log import Batch, LogFile

SUFFIX: Final = ".log.sqlite"


def log_path(directory: str | os.PathLike[str], service: str) -> Path:
    """Return the path of a service's log."""
    return Path(directory, quote(service, safe=" ") + SUFFIX)


def logs_in(directory: Path) -> dict[str, Path]:
    """Return the logs in a directory, by the names of their services."""
    paths = sorted(directory.iterdir())  # unlike glob, this fails if the directory cannot be read
    return {unquote(path.name.removesuffix(SUFFIX)): path for path in paths if path.name.endswith(SUFFIX)}


def damaged_logs_in(directory: Path) -> dict[str, Path]:
    """Return the logs in ``directory`` that were renamed because they are damaged, by the names of their services."""
    pattern = re.compile(rf"(.*){re.escape(SUFFIX)}\.damaged(-\d+)?")
    matches = (pattern.fullmatch(path.name) for path in sorted(directory.iterdir()))
    return {unquote(match[1]): directory / match[0] for match in matches if match}


def has_room_for_copy(path: Path) -> bool:
    """Return whether the disk can hold a copy of the log at ``path``, and still fit the log's checkpoints.

    This blocks.
    """
    size = path.stat().st_size
    return not measure(path.parent, (path, 3 * size)).is_full()


def write_log(path: Path, content: Batch) -> None:
    """Atomically create a log at ``path`` with ``content``, replacing any existing log. This blocks."""
    with replacing(path) as partial:
        with contextlib.closing(LogFile(partial)) as file:
            file.replace(content)
        if partial.with_name(partial.name + "-wal").exists():  # closing has failed to merge it into the file
            raise OSError("the log is incomplete")
        if companion(path, "-wal").exists():  # SQLite would apply it to the new file
            with contextlib.suppress(DamagedError):
                LogFile(path).close()
        for suffix in COMPANIONS:
            companion(path, suffix).unlink(missing_ok=True)
        companion(partial, PROGRESS_SUFFIX).rename(companion(path, PROGRESS_SUFFIX))
