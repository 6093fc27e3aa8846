"""The file of a log, without a service: its records, its successor, its free pages and its copies."""

import asyncio
import contextlib
import os
import shutil
import sqlite3
import zlib

import pytest

from support.scripted_member import failing
from support.virtual_time import virtual_within
from vsync.node.client.state import paced
from vsync.node.durability.marks import Mark
from vsync.node.storage import headroom
from vsync.node.storage.database import DamagedError, DiskFullError, StorageError
from vsync.node.storage.disk_space import DiskSpace
from vsync.node.values.bodies import encoded
from vsync.tools.logs import log
from vsync.tools.logs.log import CHANGES, CHUNKS, Batch, Extension, LogFile, Staging, Summary
from vsync.tools.logs.log_copies import damaged_logs_in, has_room_for_copy, log_path, logs_in, write_log
from vsync.tools.logs.log_tail import Tail

MIB = 1 << 20
OLD = Batch(Mark(1, 1, 3), {"a": [b"A", b"AA"], "b": [b"B"]}, [("a", b"1"), ("a", b"2"), ("b", b"3")])
LATER = Mark(1, 2, 4)


@contextlib.asynccontextmanager
async def old_log(folder, monkeypatch):
    async with LogFile.opened(folder / "log") as file:
        file.replace(OLD)
        yield file


with_log = virtual_within(old_log)


def sql(file: LogFile, statement: str, *values) -> list:
    return file._database._connection.execute(statement, values).fetchall()


def leftovers(file: LogFile) -> set[str]:
    return {name for (name,) in sql(file, "SELECT name FROM sqlite_master")} & {"staged", "retired"}


def after_a_crash(file: LogFile) -> Batch:
    """What another process would read from the files as they are now."""
    copy = file.path.parent / "crashed"
    shutil.rmtree(copy, ignore_errors=True)
    copy.mkdir()
    for each in file.path.parent.glob("log*"):
        shutil.copy(each, copy)
    with contextlib.closing(LogFile(copy / "log")) as other:
        return other.read()


def reopen(file: LogFile, meanwhile=lambda: None) -> None:
    file.close()
    meanwhile()
    file._open()
    file.mark()


def as_version_1(file: LogFile) -> None:
    """Each record has one chunk or change, and one announces each item."""
    rows = [("item", "a", b""), ("chunk", "a", b"A"), ("change", "a", b"1")]
    with file._database.transaction() as transaction:
        transaction.execute("DELETE FROM records")
        for number, data in enumerate(map(encoded, [(Mark(1, 1, 1), 3), *rows])):
            transaction.execute("INSERT INTO records VALUES (?, ?, ?)", (number, data, zlib.crc32(data, number)))
        transaction.execute("UPDATE format SET version = 1")
    reopen(file, lambda: os.remove(f"{file.path}-progress"))


# -- Records ------------------------------------------------------------------------------------


@pytest.mark.guarantee("DurableInv")
@pytest.mark.parametrize("count", [0, 1, 2 * log.ROWS_MAX])
@with_log
async def test_what_was_appended_is_there_after_a_crash(file, count):
    changes = [("a", b"%d" % number) for number in range(count)]
    for _ in range(2):
        file.append(LATER, [(CHANGES, item, [change]) for item, change in changes])
    assert after_a_crash(file) == Batch(LATER, OLD.checkpoint, OLD.changes + 2 * changes)


@pytest.mark.guarantee("DurableInv")
@pytest.mark.parametrize("changes", [[], [(CHANGES, "a", [b"4"])]])
@with_log
async def test_a_log_that_has_lost_its_last_write_is_damaged_even_if_that_was_only_a_mark(file, changes):
    size = os.path.getsize(wal := f"{file.path}-wal")
    file.append(LATER, changes)
    os.truncate(wal, size)
    with pytest.raises(DamagedError):
        after_a_crash(file)


@with_log
async def test_no_statement_has_more_values_than_sqlite_may_allow(file):
    file._database._connection.setlimit(sqlite3.SQLITE_LIMIT_VARIABLE_NUMBER, 3 * log.ROWS_MAX)
    file.append(LATER, [(CHANGES, "a", [b""])] * log.ROWS_MAX)
    assert len(file.read().changes) == 3 + log.ROWS_MAX


@pytest.mark.guarantee("DurableInv")
@pytest.mark.parametrize(
    "damage",
    [
        "UPDATE records SET checksum = checksum + 1 WHERE number = 0",
        "UPDATE records SET checksum = checksum + 1 WHERE number = 2",
        "DELETE FROM records WHERE number = 4",
        "UPDATE records SET number = -1 WHERE number = 0",
        "DELETE FROM records WHERE number = 2",
    ],
)
@with_log
async def test_a_record_that_is_changed_missing_or_out_of_place_is_damage(file, damage):
    sql(file, damage)
    with pytest.raises(DamagedError):
        file.mark()


@with_log
async def test_an_item_counts_as_changed_unless_all_its_records_are_of_a_checkpoint(file):
    chunks = {"saved": [b"checkpoint"], "updated": [b"checkpoint"], "history": [b"changes", b"1"]}
    file.replace(Batch(OLD.mark, chunks, [("updated", b"1")]))
    file.append(LATER, [(CHUNKS, "saved", [b"more"])])
    assert file.summarize().changed == ("updated", "history")


@with_log
async def test_the_summary_and_the_tail_describe_the_log_until_it_is_dropped(file):
    """Each chunk and change counts 16 bytes besides its own."""
    assert file.mark() == OLD.mark
    assert file.summary == Summary(OLD.mark, ("a", "b"), 3 * 16 + 4, 3 * 16 + 3, ("a", "b"))
    assert file.tail(0, 0) == file.tail(2, 19) == Tail(OLD.mark, 0, OLD.changes)
    assert file.tail(2, 18) == file.tail(1, 0) == Tail(OLD.mark, 1, OLD.changes[1:])
    file.append(LATER, [(CHUNKS, "c", [bytes(50_000)]), (CHANGES, "c", [b"4"])])
    assert file.tail(0, 0) == Tail(LATER, 3, [("c", b"4")])
    await file.drop()
    assert (file.summary, file.tail(0, 0), (await file.size())[1]) == (Summary(), Tail(), 0)
    assert after_a_crash(file) == Batch()
    file.append(LATER, [(CHANGES, "a", [b"4"])])
    sql(file, "DELETE FROM records")
    assert file.read() == Batch()


def test_a_page_of_a_tail_has_what_fits_and_at_least_one_change():
    tail = Tail(OLD.mark, 5, OLD.changes)
    assert [tail.page(size).end for size in (0, 35, 36, 53, 54)] == [6, 6, 7, 7, 8]


def test_changes_share_a_record_if_they_are_of_one_item_and_it_has_room():
    records, first = [], [b"1"]
    log.extend(records, "b", [])
    assert records == [(CHANGES, "b", [])]
    records[0] = (CHUNKS, "a", [])
    for item, changes in (("a", first), ("a", [b"2"]), ("b", [b""] * log.CHANGES_MAX), ("b", [b"3"])):
        log.extend(records, item, changes)
    assert [(item, len(changes)) for _, item, changes in records] == [("a", 0), ("a", 2), ("b", 256), ("b", 1)]
    assert first == [b"1"]
    assert list(map(len, log.parts_of([b"1234"] * 7, 40))) == [3, 3, 1]


@pytest.mark.guarantee("DurableInv")
@with_log
async def test_a_log_is_replaced_whole_however_many_records_it_takes(file, monkeypatch):
    monkeypatch.setattr(log.parts_of, "__defaults__", (1,))
    file.replace(OLD)
    assert after_a_crash(file) == OLD


@with_log
async def test_a_probe_writes_but_changes_nothing(file):
    before = os.path.getsize(f"{file.path}-wal")
    file.probe()
    assert os.path.getsize(f"{file.path}-wal") > before
    assert file.read() == OLD


@with_log
async def test_a_log_is_closed_after_its_block_and_not_if_it_has_failed_to_open(file):
    with pytest.raises(StorageError, match="another process has it open"):
        await LogFile.opened(file.path).__aenter__()
    for _ in range(2):
        async with LogFile.opened(file.path.with_name("other")) as other:
            assert other.read() == Batch()


# -- Successors ---------------------------------------------------------------------------------


@pytest.mark.guarantee("DurableInv")
@pytest.mark.parametrize("part_bytes", [20, 1000])
@with_log
async def test_a_checkpoint_has_no_effect_until_it_replaces_the_log_whole(file, monkeypatch, part_bytes):
    """An earlier one was abandoned."""
    monkeypatch.setattr(log, "PART_BYTES", part_bytes)
    await Staging(file).add_item("abandoned", paced([bytes(2000)]))
    staging, chunks = Staging(file), [b"%d" % number for number in range(5)]
    await staging.add_item("c", paced(chunks))
    await staging.add([(CHANGES, "c", [b"5"]), (CHANGES, "c", [b"6"])])
    await staging.flush()
    assert after_a_crash(file) == OLD
    await staging.commit(OLD.mark, [(CHANGES, "c", [b"7"]), (CHANGES, "c", [b"8"])])
    file.append(LATER, [(CHANGES, "c", [b"9"])])
    assert after_a_crash(file) == Batch(LATER, {"c": chunks}, [("c", b"%d" % number) for number in range(5, 10)])


@with_log
async def test_a_checkpoint_is_staged_in_parts_and_other_tasks_run_between_them(file, monkeypatch):
    """A small one is written with its commit."""
    monkeypatch.setattr(log, "PART_BYTES", 40)
    staging, noted, others = Staging(file), [], []
    await staging.add([(CHANGES, "c", [b"1234", b"5678"])])
    await staging.flush()
    assert not leftovers(file)
    asyncio.get_running_loop().call_soon(others.append, True)
    await staging.add([(CHANGES, "c", [b""])])
    assert others
    await staging.add_item("d", paced([b"1234"] * 7), lambda: noted.append(True))
    assert sql(file, "SELECT count(*) FROM staged") == [(4,)]
    await staging.flush()
    assert sql(file, "SELECT count(*) FROM staged") == [(5,)]
    assert (staging.size, staging.total_bytes, len(noted)) == (28, 36, 7)


@with_log
async def test_staging_stops_before_the_disk_is_full_and_counts_on_the_pages_of_an_earlier_attempt(file, monkeypatch):
    monkeypatch.setattr(log, "PART_BYTES", 1000)
    await Staging(file).add([(CHUNKS, "c", [bytes(50_000)])])
    monkeypatch.setattr("vsync.node.storage.database.disk_space", lambda path: DiskSpace(MIB, 0))
    staging = Staging(file)
    with pytest.raises(DiskFullError):  # those pages are only in the write-ahead log, so the file has yet to grow
        await Staging(file).add([(CHUNKS, "c", [bytes(20_000)])])
    file._empty_wal()
    await staging.add([(CHUNKS, "c", [bytes(20_000)])])
    with pytest.raises(DiskFullError, match="no room for a checkpoint"):
        await staging.add([(CHUNKS, "c", [bytes(20_000)])])
    await file.drop_staged()
    assert (leftovers(file), (await file.size())[1], file.read()) == (set(), 0, OLD)


@pytest.mark.guarantee("DurableInv")
@pytest.mark.parametrize("cut", range(4))
@with_log
async def test_a_log_is_cut_and_continued_in_one_step(file, monkeypatch, cut):
    monkeypatch.setattr(log, "PART_BYTES", 1)
    extension = Extension(file, cut)
    await extension.add([(CHANGES, "b", [b"4"])] if cut < 3 else [])
    assert after_a_crash(file) == OLD
    await extension.commit(LATER, [])
    expected = Batch(LATER, OLD.checkpoint, OLD.changes[: 3 - cut] + [("b", b"4")] * (cut < 3))
    assert after_a_crash(file) == expected
    file.append(LATER, [(CHANGES, "a", [b"5"])])
    assert file.read().changes == [*expected.changes, ("a", b"5")]


@pytest.mark.parametrize("successor", [Staging, lambda file: Extension(file, 0)], ids=["replaced", "continued"])
@with_log
async def test_a_successor_has_the_present_version_and_is_known_to_be_complete(file, successor):
    as_version_1(file)
    assert file.read() == Batch(Mark(1, 1, 1), {"a": [b"A"]}, [("a", b"1")])
    assert file.may_be_short
    await successor(file).commit(LATER, [])
    assert (file.may_be_short, sql(file, "SELECT version FROM format")) == (False, [(2,)])


# -- Free pages ---------------------------------------------------------------------------------


def replace_large(file: LogFile, old_bytes: int, new_bytes: int = 0) -> None:
    for size in (old_bytes, new_bytes):
        file.replace(Batch(LATER, {"a": [bytes(size)]}))


@pytest.mark.parametrize(
    ("old_bytes", "new_bytes", "all_pages", "shrinks"),
    [(400_000, 0, False, True), (400_000, 200_000, False, False), (400_000, 200_000, True, True)],
)
@with_log
async def test_a_large_log_is_deleted_later_and_the_file_shrinks_if_it_is_mostly_free(
    file, monkeypatch, old_bytes, new_bytes, all_pages, shrinks
):
    monkeypatch.setattr(log, "SPARE_PAGES", 20)
    file.replace(OLD)
    assert not leftovers(file)
    replace_large(file, old_bytes, new_bytes)
    assert leftovers(file) == {"retired"}
    await file.reclaim(all_pages=all_pages)
    used, free = await file.size()
    assert not leftovers(file)
    assert (free == 0) == shrinks
    assert not shrinks or (os.path.getsize(file.path), os.path.getsize(f"{file.path}-wal")) == (used, 0)


@with_log
async def test_deleting_and_shrinking_take_short_steps(file, monkeypatch):
    monkeypatch.setattr(log, "SPARE_PAGES", 5)
    monkeypatch.setattr(log, "DELETE_SOME", log.DELETE_SOME.replace("4096", "1"))
    replace_large(file, 100_000)
    file._delete_some()
    assert leftovers(file) == {"retired"}
    await Staging(file).add([(CHUNKS, "c", [bytes(log.PART_BYTES)])])  # this drops the rest
    await file.reclaim()
    file._drop_staged()
    before = file._pages()[1]
    assert file._free_some()
    assert before - file._pages()[1] == 5


@pytest.mark.parametrize("all_pages", [False, True])
@with_log
async def test_the_write_ahead_log_is_emptied_first_if_room_is_short(file, monkeypatch, all_pages):
    sizes = []
    monkeypatch.setattr(log, "SPARE_PAGES", 1)
    monkeypatch.setattr(file, "_free_some", lambda: sizes.append(os.path.getsize(f"{file.path}-wal")))
    replace_large(file, 400_000)
    await file.reclaim(all_pages=all_pages)
    assert [size == 0 for size in sizes] == [all_pages]


@with_log
async def test_a_few_free_pages_are_kept(file):
    replace_large(file, 400_000)
    await file.reclaim()
    assert (await file.size())[1] > 390_000


@pytest.mark.parametrize("has_room", [False, True])
@with_log
async def test_the_file_of_an_older_release_is_rebuilt_only_if_two_copies_fit(file, monkeypatch, has_room):
    file._database._connection.executescript("PRAGMA auto_vacuum = NONE; VACUUM; PRAGMA auto_vacuum = INCREMENTAL")
    replace_large(file, 100_000)
    used, _ = await file.size()
    monkeypatch.setattr(log, "disk_space", lambda path: DiskSpace(MIB, 3 * used + has_room))
    await file.reclaim(all_pages=True)
    assert ((await file.size())[1] == 0) == has_room


@pytest.mark.parametrize("is_large", [False, True])
@with_log
async def test_only_a_small_file_of_an_older_release_is_rebuilt_in_memory(file, monkeypatch, is_large):
    sql, statements = file._database._connection, []
    sql.executescript("PRAGMA auto_vacuum = NONE; VACUUM; PRAGMA auto_vacuum = INCREMENTAL")
    replace_large(file, 100_000)
    used, _ = await file.size()
    monkeypatch.setattr(log, "REBUILD_MEMORY_BYTES_MAX", used - is_large)
    sql.set_trace_callback(statements.append)
    await file.reclaim(all_pages=True)
    assert ("PRAGMA temp_store = FILE" in statements[: statements.index("VACUUM")]) == is_large
    assert (await file.size())[1] == 0
    assert [sql.execute(f"PRAGMA {name}").fetchone() for name in ("temp_store", "auto_vacuum")] == [(2,), (2,)]


@pytest.mark.parametrize(
    ("name", "is_raised"),
    [("SQLITE_CANTOPEN", False), ("SQLITE_IOERR_GETTEMPPATH", False), ("SQLITE_IOERR_WRITE", True)],
)
def test_a_rebuild_may_lack_a_temporary_directory_but_reports_a_failing_disk(name, is_raised):
    class Failing(sqlite3.Connection):
        def executescript(self, script):
            if script == "VACUUM":
                error = sqlite3.OperationalError(name)
                error.sqlite_errorname = name
                raise error
            return super().executescript(script)

    with contextlib.closing(Failing(":memory:")) as sql:
        with pytest.raises(sqlite3.OperationalError, match=name) if is_raised else contextlib.nullcontext():
            log._rebuild(sql, log.REBUILD_MEMORY_BYTES_MAX + 1)
        assert sql.execute("PRAGMA temp_store").fetchone() == (2,)


# -- Copies -------------------------------------------------------------------------------------


@with_log
async def test_the_logs_of_a_directory_are_found_by_the_names_of_their_services(file):
    paths = {name: log_path(file.path.parent, name) for name in ("a/b", "c d")}
    for path in paths.values():
        write_log(path, OLD)
    assert logs_in(file.path.parent) == paths
    suffixes = {"a/b": ".damaged", "c d": ".damaged-2"}
    damaged = {name: path.rename(f"{path}{suffixes[name]}") for name, path in paths.items()}
    assert (logs_in(file.path.parent), damaged_logs_in(file.path.parent)) == ({}, damaged)


@pytest.mark.guarantee("DurableInv")
@pytest.mark.parametrize("is_damaged", [False, True])
@with_log
async def test_a_copy_takes_the_place_of_a_log_that_a_crash_has_left(file, is_damaged):
    """Nothing of the old write-ahead log is applied to it."""
    target, new = file.path.with_name("copy"), Batch(LATER, {"c": [b"C"]})
    for suffix in ("", "-wal", "-progress"):
        shutil.copy(f"{file.path}{suffix}", f"{target}{suffix}")
    if is_damaged:
        target.write_bytes(b"?" * 5000)
    write_log(target, new)
    with contextlib.closing(LogFile(target)) as copy:
        assert (copy.read(), copy.may_be_short) == (new, False)


@pytest.mark.guarantee("DurableInv")
@with_log
async def test_a_log_stays_whole_if_a_copy_fails_to_take_its_place(file, monkeypatch):
    """Its write-ahead log has to be deleted first, so that is merged into it."""
    target = file.path.with_name("copy")
    for suffix in ("", "-wal", "-progress"):
        shutil.copy(f"{file.path}{suffix}", f"{target}{suffix}")
    with monkeypatch.context() as patch, contextlib.suppress(StorageError):
        patch.setattr(type(target), "rename", failing(OSError("power failure")))
        write_log(target, Batch(LATER))
    with contextlib.closing(LogFile(target)) as old:
        assert old.read() == OLD


@with_log
async def test_a_copy_that_cannot_be_completed_is_not_made(file, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(LogFile, "close", lambda self: None)
        with pytest.raises(StorageError, match="incomplete"):
            write_log(file.path.with_name("copy"), OLD)
    with monkeypatch.context() as patch:
        patch.setattr(type(file.path), "rename", failing(OSError("no rename")))
        with pytest.raises(StorageError, match="no rename"):
            write_log(file.path.with_name("copy"), OLD)
    assert not file.path.with_name("copy").exists()


@with_log
async def test_a_copy_needs_room_beside_the_reserve(file, monkeypatch):
    for free, has_room in ((MIB, True), (MIB // 4, False)):
        monkeypatch.setattr(headroom, "disk_space", lambda path, free=free: DiskSpace(MIB, free))
        assert has_room_for_copy(file.path) == has_room
