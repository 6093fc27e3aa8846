"""A database opens with all that was committed, or raises ``DamagedError``."""

import contextlib
import os
import sqlite3
from pathlib import Path

import pytest

from support import effort
from vsync.node.durability.marks import Mark
from vsync.node.storage import database
from vsync.node.storage.database import DamagedError, Database, StorageError, set_aside, was_set_aside
from vsync.node.storage.scratch_copy import scratch_copy
from vsync.tools.logs import log
from vsync.tools.logs.log import CHANGES, Batch, LogFile
from vsync.tools.logs.log_copies import write_log

STRIDE = 53 // effort.runs(1, 4) or 1
"""Every so many bytes are damaged. From an effort of 7, each is."""
PAGE = 512
FRAME = 24 + PAGE
MARK = Mark(starts=1)


@pytest.fixture
def path(tmp_path, monkeypatch) -> Path:
    """With small pages, a small file has interior, overflow and free pages."""
    monkeypatch.setattr(database, "PRAGMAS", (f"page_size = {PAGE}", *database.PRAGMAS, "synchronous = OFF"))
    monkeypatch.setattr(os, "fsync", lambda _: None)
    return tmp_path / "a ?%#" / "log"


def files_of(path: Path) -> dict[str, bytes]:
    return {each.name: each.read_bytes() for each in path.parent.iterdir() if each.name != "log-lock"}


def put_back(path: Path, files: dict[str, bytes | None]) -> None:
    for each in path.parent.iterdir():
        each.unlink()
    for name, data in files.items():
        if data is not None:
            path.with_name(name).write_bytes(data)


def append(path: Path, *sizes: int) -> dict[str, bytes]:
    """Return the files as a kill leaves them. A size of 0 changes only the mark."""
    with contextlib.closing(LogFile(path)) as file:
        file.mark()
        for size in sizes:
            file.append(Mark(starts=1, updates=size), [(CHANGES, "item", [b"x" * size])] if size else [])
        return files_of(path)


def read(path: Path) -> Batch:
    with contextlib.closing(LogFile(path)) as file:
        return file.read()


def is_noticed(path: Path, files: dict[str, bytes | None], whole: Batch) -> bool:
    """Damage is noticed twice. If it is not, the log is whole, and can be continued."""
    put_back(path, files)
    try:
        found = read(path)
    except DamagedError:
        with pytest.raises(DamagedError):
            read(path)
        return True
    assert found == whole
    append(path, 900)
    assert read(path).changes == [*whole.changes, ("item", b"x" * 900)]
    return False


def flipped(data: bytes, place: int, bit: int = 0) -> bytes:
    return data[:place] + bytes([data[place] ^ 1 << bit]) + data[place + 1 :]


def as_older_release(path: Path, script: str) -> None:
    with contextlib.closing(sqlite3.connect(path)) as sql:
        sql.executescript(script)


@pytest.mark.parametrize("state", effort.one_in(4, ["new", "killed", "closed", "older"]))
def test_flips_and_truncations_anywhere(state: str, path) -> None:
    if state != "new":
        write_log(path.parent.mkdir() or path, Batch(MARK, {"item": [b"y" * 700]}, [("item", b"z" * 300)]))
    files = append(path, 200, 600, 0) if state == "new" else append(path, 0, 600, 200)
    whole = read(path)
    if state == "older":
        as_older_release(path, "DROP TABLE progress")
        path.with_name("log-progress").unlink()
    files = files if state in ("new", "killed") else files_of(path)
    assert not is_noticed(path, files, whole)
    for name, data in files.items():
        places = range(1, len(data), STRIDE)
        bits = [(at, bit) for at in places for bit in range(8) if bit == at % 8 or (STRIDE == 1 and name == "log")]
        damaged = [flipped(data, *each) for each in bits] + [data[:at] for at in places[::5]]
        damaged += [data[:at] for at in range(PAGE, len(data), PAGE)] + [b"", None] * (state != "older")
        noticed = [is_noticed(path, files | {name: each}, whole) for each in damaged]
        assert {"log": any(noticed), "log-wal": all(noticed), "log-progress": not any(noticed)}[name]


@pytest.mark.parametrize(
    ("near", "offset"), [(b"SQLite", 18), (b"SQLite", 47), (b"service", 0), (b"service", 7), (b"format (name", 12)]
)
def test_a_flip_in_the_header_the_format_or_the_schema_is_damage(near: bytes, offset: int, path) -> None:
    append(path, 1)
    files, whole = files_of(path), read(path)
    assert is_noticed(path, files | {"log": flipped(files["log"], files["log"].index(near) + offset)}, whole)


def test_a_broken_commit_before_the_last_is_noticed_without_the_progress_file(path) -> None:
    append(path, 1)
    wal = (files := append(path, 600, 2, 3) | {"log-progress": None})["log-wal"]
    whole = read(path)
    *_, end, _ = (at + FRAME for at in range(32, len(wal), FRAME) if any(wal[at + 4 : at + 8]))
    for place in (*range(32), *range(32, end, STRIDE), *range(end - FRAME, end - PAGE)):
        assert is_noticed(path, files | {"log-wal": flipped(wal, place)}, whole)


@pytest.mark.parametrize("record", [None, b"", b"vsync progress 1\n" + bytes(44)])
def test_a_log_without_its_progress_file_may_be_short_until_it_is_replaced(record, path) -> None:
    put_back(path, append(path, 1, 2) | {"log-progress": record})
    for _ in range(2):
        with contextlib.closing(LogFile(path)) as file:
            assert file.may_be_short
            file.append(file.mark(), [])
    with contextlib.closing(LogFile(path)) as file:
        file.replace(Batch(MARK, {}))
    write_log(copy := path.with_name("copy"), read(path))
    for each in (path, copy):
        with contextlib.closing(LogFile(each)) as file:
            assert not file.may_be_short


def test_the_damaged_files_stay_as_they_are(path, tmp_path) -> None:
    append(path, 1)
    wal = (files := append(path, 2, 3))["log-wal"]
    for damage in ({"log": b""}, {"log": None}, *({"log-wal": each} for each in (wal[:-1], wal[:99], flipped(wal, 0)))):
        assert is_noticed(path, files | damage, Batch())
        assert files_of(path) == {name: data for name, data in (files | damage).items() if data is not None}
    put_back(path, files | {"log-wal": None})
    with pytest.raises(DamagedError, match="last commits"), scratch_copy(path, tmp_path) as copy:
        read(copy)


def test_a_torn_last_write_is_no_damage(path) -> None:
    """Any sector of it may be missing. The second time, it lies over the remains of a longer one."""
    files = append(path, 0, 1)
    whole, start = read(path), len(files["log-wal"])
    for size in (5000, 1500):
        put_back(path, files)
        wal, before = append(path, size)["log-wal"], files["log-wal"].ljust(20_000, b"\0")
        for at in reversed(range(start, start + size, 512)):
            assert not is_noticed(path, files | {"log-wal": wal[:at]}, whole)
            files["log-wal"] = wal[:at] + before[at : at + 512] + wal[at + 512 :]
            assert not is_noticed(path, files, whole)


def test_an_older_release_may_shorten_the_log_or_make_a_new_one(path) -> None:
    put_back(path, append(path, 1, 2))
    as_older_release(path, f"DROP TABLE records; {log.TABLES[0]}")
    assert read(path) == Batch()
    path.unlink()
    format = f"CREATE TABLE format (name, version); INSERT INTO format VALUES ('{log.FORMAT}', 2)"
    as_older_release(path, f"{format}; {log.TABLES[0]}")
    assert is_noticed(path, append(path, 1) | {"log-wal": None}, Batch())


def test_another_log_may_take_the_place_of_a_longer_one(path, tmp_path) -> None:
    put_back(path, append(path, 0, 1, 0, 2))
    write_log(path, content := Batch(MARK, {}))
    assert read(path) == content
    append(path, 0, 1)
    write_log(tmp_path / "other", content)
    (tmp_path / "other").replace(path)
    assert read(path) == content


def test_a_later_format_and_a_file_in_use_are_not_damaged(path) -> None:
    with contextlib.closing(Database(path, log.FORMAT, log.VERSION + 1)):
        for use in (read, set_aside):
            with pytest.raises(StorageError, match="has it open") as in_use:
                use(path)
            assert in_use.type is StorageError
    with pytest.raises(StorageError, match="upgrade") as later:
        read(path)
    assert later.type is StorageError


def test_setting_aside_survives_a_crash_and_overwrites_nothing(path, monkeypatch) -> None:
    assert not was_set_aside(path)
    kept = {}
    for name, crashes in (("log.damaged", 0), ("log.damaged-2", 1), ("log.damaged-3", 2)):
        files = {key: data for key, data in append(path, 1, 2).items() if key not in kept}
        put_back(path, kept | files)
        for _ in range(crashes):
            with monkeypatch.context() as patch, contextlib.suppress(ZeroDivisionError):
                patch.setattr(database, "sync_directory", lambda _: 1 / 0)
                set_aside(path)
            with pytest.raises(DamagedError, match="is missing"):
                read(path)
        assert set_aside(path) == path.with_name(name)
        kept |= {key.replace("log", name): data for key, data in files.items()}
        assert files_of(path) == kept
        assert was_set_aside(path)
        assert read(path) == Batch()


def test_a_linked_log_is_set_aside_and_made_again_where_it_lies(path, tmp_path) -> None:
    append(path, 1)
    (link := tmp_path / "link").symlink_to(path)
    assert set_aside(link) == path.with_name("log.damaged")
    assert read(link) == Batch()
    assert path.exists()
