"""A log needs no directory but its own, and takes each kind of lack of space for a full disk."""

import contextlib
import errno
import os

import apsw
import pytest

from support.hooked_sqlite import hooked
from vsync.node.durability.marks import Mark
from vsync.node.storage.database import DiskFullError, StorageError
from vsync.tools.logs.log import Batch, LogFile


def test_a_large_log_is_replaced_without_a_temporary_file(tmp_path):
    """The hooked SQLite fails if it is asked for one."""
    large = Batch(Mark(1, 1, 0), {"item": [bytes(100_000)] * 200})
    with hooked(lambda step: None), contextlib.closing(LogFile(tmp_path / "log")) as file:
        for _ in range(3):
            file.replace(large)
        assert file.read() == large


@pytest.mark.parametrize("step", ["before xWrite", "before xSync"])
@pytest.mark.parametrize(
    ("number", "expected"), [(errno.EDQUOT, DiskFullError), (errno.ENOSPC, DiskFullError), (errno.EIO, StorageError)]
)
def test_an_io_error_of_sqlite_is_a_full_disk_if_space_is_lacking(tmp_path, monkeypatch, step, number, expected):
    """SQLite has the same error for a quota as for a broken disk."""
    failing_steps = []

    def fail_in_sqlite(each):
        if each in failing_steps:
            raise apsw.exception_for(apsw.SQLITE_IOERR_WRITE)

    def fail(descriptor):
        raise OSError(number, os.strerror(number))

    with hooked(fail_in_sqlite), contextlib.closing(LogFile(tmp_path / "log")) as file:
        files = set(tmp_path.iterdir())
        failing_steps.append(step)
        monkeypatch.setattr(os, "fsync", fail)
        with pytest.raises(StorageError) as raised:
            file.replace(Batch(Mark(1, 1, 0), {"item": [b"data"]}))
        failing_steps.clear()
        assert (raised.type, set(tmp_path.iterdir())) == (expected, files)
