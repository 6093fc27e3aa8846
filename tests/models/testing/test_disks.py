"""A simulated bit flip hits data that is in use."""

import contextlib
import sqlite3
from pathlib import Path

from vsync.testing.disks import with_flipped_bit


def test_the_stale_end_of_a_write_ahead_log_is_never_hit(tmp_path: Path) -> None:
    with contextlib.closing(sqlite3.connect(tmp_path / "a", isolation_level=None)) as sql:
        sql.executescript("PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF; CREATE TABLE t (text)")
        sql.executescript("INSERT INTO t VALUES ('old');" * 20 + "PRAGMA wal_checkpoint(RESTART)")
        sql.executescript("INSERT INTO t VALUES ('new');" * 2)
        wal = (tmp_path / "a-wal").read_bytes()
    damaged = with_flipped_bit({"a-wal": wal}, 0.9)["a-wal"]
    (place,) = [index for index, (a, b) in enumerate(zip(wal, damaged, strict=True)) if a != b]
    assert (place - 32) // (24 + 4096) == 1, "the second of the two frames that were written after the checkpoint"
