"""Files are synced everywhere but in a simulation."""

import asyncio
import contextlib
import os

import pytest

from vsync.node.storage.atomic import new_directory
from vsync.node.storage.database import Database
from vsync.testing.virtual_loop import VirtualLoop

OFF, FULL = 0, 2


@pytest.mark.parametrize(("new_loop", "mode"), [(None, FULL), (asyncio.new_event_loop, FULL), (VirtualLoop, OFF)])
def test_a_database_syncs_unless_time_is_virtual(tmp_path, monkeypatch, new_loop, mode):
    def check():
        with contextlib.closing(Database(tmp_path / "file.sqlite", "test", 1)) as file, file.statement() as sql:
            assert sql.execute("PRAGMA synchronous").fetchall() == [(mode,)]
            assert sql.execute("PRAGMA auto_vacuum").fetchall() == [(2,)]

    async def check_in_loop():
        check()

    synced = []
    monkeypatch.setattr(os, "fsync", synced.append)
    if new_loop:
        with asyncio.Runner(loop_factory=new_loop) as runner:
            runner.run(check_in_loop())
    else:
        check()
    assert bool(synced) == (mode == FULL)


@pytest.mark.skipif(os.name == "nt", reason="Windows cannot sync a directory")
@pytest.mark.parametrize("maker", ["database", "restore"])
def test_each_new_directory_is_synced_into_its_parent(tmp_path, monkeypatch, maker):
    """Otherwise a power failure could take it away, with all that was synced in it."""
    synced, directory = set(), tmp_path / "a" / "b" / "c"
    monkeypatch.setattr(os, "fsync", lambda descriptor: synced.add(os.fstat(descriptor).st_ino))
    if maker == "database":
        Database(directory / "file.sqlite", "test", 1).close()
    else:
        with new_directory(directory):
            pass
    assert synced >= {each.stat().st_ino for each in directory.parents[:3]}
