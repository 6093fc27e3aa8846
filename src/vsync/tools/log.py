"""The log of one member: a checkpoint of its items, the updates since, and the last view. It is a SQLite file.

SQLite does not notice damage inside a value, so each record has a checksum, and the ``Mark`` counts them.

The log is the table ``records``. Its successor is built in the table ``staged``, in short transactions, and takes its
place in one. The old log becomes ``retired``, and is deleted in short transactions too. A reader ignores these two
tables. So no step takes time that grows with the state, and appends go on between the steps.

Spec: Recovery (logged).
Paper: Birman and Joseph 1987, section 3.6.
"""

from __future__ import annotations

import asyncio
import contextlib
import sqlite3
import zlib
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping
from concurrent.futures import Executor, ThreadPoolExecutor
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Final, TypeVar

from msgspec import Struct, field

from vsync.node.bodies import UNREADABLE, decoder_of, encoded
from vsync.node.database import Database, StorageError

FORMAT: Final = "log of a vsync service"
VERSION: Final = 1
COLUMNS: Final = "(number INTEGER PRIMARY KEY, data BLOB, checksum INTEGER)"
TABLES: Final = (f"CREATE TABLE records {COLUMNS}",)
ALL_RECORDS: Final = "SELECT data, checksum FROM records ORDER BY number"
PART_BYTES: Final = 1 << 19
"""About how much of a checkpoint is written at a time."""
RECORD_BYTES: Final = 64
ROWS_MAX: Final = 128
"""The rows of one statement. After each statement, the thread has to wait for the interpreter's lock."""
DELETE_SOME: Final = f"""
    DELETE FROM retired WHERE number <= (
        SELECT max(number) FROM (
            SELECT number, sum(size) OVER (ORDER BY number) - size AS earlier
            FROM (SELECT number, length(data) AS size FROM retired ORDER BY number LIMIT 4096)
        ) WHERE earlier < {4 * PART_BYTES})"""
SPARE_PAGES: Final = 512
SPARE_FACTOR: Final = 3
"""Free pages go back to the file system when there are more than ``SPARE_PAGES``, and than this many for each page in
use. Fewer would be needed again by the next checkpoint."""

T = TypeVar("T")
Record = tuple[str, str, bytes]
Change = tuple[str, bytes]


class Mark(Struct, frozen=True, omit_defaults=True):
    """A log's position: the starts of the group, its view, its updates; and the nodes of that view, oldest first.

    ``starter`` names the process that has made this start. ``restarts`` has the marks of the logs from which the group
    was last restarted, oldest first. An empty log says whether its member ``has_joined``; if not, it may replace one
    that was lost. One of the ``restarts`` has ``sufficed`` if the watermark showed it to have all acknowledged updates.
    """

    starts: int = 0
    view: int = 0
    updates: int = 0
    nodes: tuple[str, ...] = ()
    has_joined: bool = False
    starter: str = ""
    restarts: tuple[Mark, ...] = ()
    sufficed: bool = False

    @property
    def reach(self) -> tuple[int, int, int]:
        """What is compared to tell which of two logs goes farther."""
        return self.starts, self.view, self.updates


class Batch(Struct):
    """The content of a log, or what is added to it: a ``checkpoint``, the chunks by item, and ``changes`` after it."""

    mark: Mark = Mark()
    checkpoint: dict[str, list[bytes]] | None = None
    changes: list[tuple[str, bytes]] = field(default_factory=list)


class LogFile:
    """Record 0 has the mark, and the number of the others. Each of those is a chunk or a change of an item.

    Each method raises ``StorageError`` if the file fails. The plain methods block: call them through ``in_thread``.
    """

    def __init__(self, path: Path) -> None:
        self._database = Database(path, FORMAT, VERSION, *TABLES)
        self._records = 0
        self._mark = Mark()
        self._has_retired = False
        self._thread = ThreadPoolExecutor(1, "vsync log")  # its own, so that the application's work cannot delay it

    def close(self) -> None:
        """Release the file."""
        self._thread.shutdown(wait=False)
        self._database.close()

    def in_thread(self, work: Callable[[], T]) -> Awaitable[T]:
        """Do work on this file, after that which was begun before."""
        return off_loop(work, self._thread)

    def mark(self) -> Mark:
        """How far the log goes, after a check of all its records."""
        for _ in self._read():
            pass
        return self._mark

    def read(self) -> Batch:
        """Return the whole content as one batch."""
        chunks: dict[str, list[bytes]] = {}
        changes = []
        for what, item, data in self._read():
            if what == "change":
                changes.append((item, data))
            else:
                chunks.setdefault(item, []).extend([data] if what == "chunk" else [])
        return Batch(self._mark, chunks if self._mark != Mark() else None, changes)

    def append(self, mark: Mark, changes: list[Change]) -> None:
        """Add changes, each with its item, and set the mark: all of it, or nothing."""
        count = self._records + len(changes)
        values = _head(mark, count) + _rows(self._records, [("change", item, change) for item, change in changes])
        with self._database.statement() if len(changes) < ROWS_MAX else self._database.transaction() as sql:
            _put(sql, "records", values)
        self._records = count

    @contextlib.asynccontextmanager
    async def rewriting(self) -> AsyncIterator[Callable[[Mark, Mapping[str, AsyncIterator[bytes]]], Awaitable[int]]]:
        """Replace the log by a checkpoint when the block ends; if it raises, the log stays as it was.

        The block gets a function that writes the mark and the chunks of each item, and returns their size in bytes.
        """
        staging, marks = Staging(self), []

        async def write(mark: Mark, items: Mapping[str, AsyncIterator[bytes]]) -> int:
            marks.append(mark)
            for item, chunks in items.items():
                await staging.add_item(item, chunks)
            return staging.size

        yield write
        await staging.commit(marks[-1], [])
        await self.reclaim()

    async def reclaim(self) -> None:
        """Delete the log that was replaced, and shrink the file if most of it is then free."""
        while self._has_retired:
            await self.in_thread(self._delete_some)
        used, free = await self.in_thread(self._pages)
        if free > max(SPARE_PAGES, SPARE_FACTOR * used):
            for _ in range(0, free, SPARE_PAGES):
                await self.in_thread(self._free_some)
            await self.in_thread(partial(self._execute, "PRAGMA wal_checkpoint(TRUNCATE)"))

    def _stage(self, before: int, records: list[Record], mark: Mark | None) -> None:
        """Stage records after the first ``before`` ones. With a mark, they are the last, and become the log."""
        with self._database.transaction() as sql:
            if not before:
                for leftover in ("staged", "retired"):  # of a crash
                    sql.execute(f"DROP TABLE IF EXISTS {leftover}")
                sql.execute(f"CREATE TABLE staged {COLUMNS}")
            _put(sql, "staged", _rows(before, records))
            if mark is None:
                return
            _put(sql, "staged", _head(mark, before + len(records)))
            is_small = _count(sql, "page_count") <= SPARE_PAGES
            sql.execute("DROP TABLE records" if is_small else "ALTER TABLE records RENAME TO retired")
            sql.execute("ALTER TABLE staged RENAME TO records")
        self._records, self._has_retired = before + len(records), not is_small

    def _delete_some(self) -> None:
        with self._database.transaction() as sql:
            sql.execute(DELETE_SOME)
            if not sql.execute("SELECT 1 FROM retired LIMIT 1").fetchall():
                sql.execute("DROP TABLE retired")
                self._has_retired = False

    def _pages(self) -> tuple[int, int]:
        with self._database.statement() as sql:
            free = _count(sql, "freelist_count")
            return _count(sql, "page_count") - free, free

    def _free_some(self) -> None:
        """The file of an older release cannot shrink in steps until it has been rebuilt once."""
        with self._database.statement() as sql:
            sql.executescript(f"PRAGMA incremental_vacuum({SPARE_PAGES})" if _count(sql, "auto_vacuum") else "VACUUM")

    def _execute(self, statement: str) -> None:
        with self._database.statement() as sql:
            sql.executescript(statement)

    def _read(self) -> Iterator[Record]:
        self._mark, self._records, place = Mark(), 0, 0
        try:
            with self._database.transaction() as sql:
                for place, (data, checksum) in enumerate(sql.execute(ALL_RECORDS)):
                    if zlib.crc32(data, place) != checksum:
                        raise ValueError("a checksum is wrong")
                    if place:
                        yield decoder_of(Record)(data)
                    else:
                        self._mark, self._records = decoder_of(tuple[Mark, int])(data)
            if self._records != place:
                raise ValueError("records are missing")
        except StorageError:
            raise
        except UNREADABLE as error:
            advice = "keep the file under another name; this node then gets the state of the others"
            raise StorageError(f"{self._database.path}: the log is damaged ({error}): {advice}") from None


class Staging:
    """The successor of a log: a checkpoint of ``size`` bytes, and later changes. It has no effect until ``commit``."""

    def __init__(self, file: LogFile) -> None:
        self.size = 0
        self._file = file
        self._part: list[Record] = []
        self._part_bytes = self._staged = 0

    async def add_item(
        self, item: str, chunks: AsyncIterator[bytes], note_progress: Callable[[], None] = lambda: None
    ) -> None:
        """Add the checkpoint of an item."""
        self._part.append(("item", item, b""))
        async for chunk in chunks:
            note_progress()
            self.size += len(chunk)
            if self._add(("chunk", item, chunk)):
                await self._write(None)

    async def add_changes(self, changes: list[Change]) -> None:
        """Add changes that follow the checkpoint."""
        for item, change in changes:
            if self._add(("change", item, change)):
                await self._write(None)

    async def commit(self, mark: Mark, changes: list[Change]) -> None:
        """Add the last changes, and replace the log."""
        await self.add_changes(changes)
        await self._write(mark)

    def _add(self, record: Record) -> bool:
        """Add a record to the next part, and return whether that is full."""
        self._part.append(record)
        self._part_bytes += RECORD_BYTES + len(record[2])
        return self._part_bytes > PART_BYTES

    async def _write(self, mark: Mark | None) -> None:
        part, self._part, self._part_bytes = self._part, [], 0
        await self._file.in_thread(partial(self._file._stage, self._staged, part, mark))
        self._staged += len(part)
        if mark is None:
            await asyncio.sleep(0)  # so that appends come between the parts in virtual time, too


async def off_loop(work: Callable[[], T], thread: Executor | None = None) -> T:
    """Do blocking work in a thread; in virtual time, directly. If this is cancelled, the work still ends first."""
    loop = asyncio.get_running_loop()
    if getattr(loop, "is_virtual", False):
        return work()
    running = loop.run_in_executor(thread, work)
    try:
        return await asyncio.shield(running)
    finally:
        while not running.done():
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.wait([running])


def _rows(before: int, records: list[Record]) -> list[object]:
    """The number, data and checksum of each record, in one flat list. They follow the first ``before`` ones."""
    numbers, data = range(before + 1, before + 1 + len(records)), list(map(encoded, records))
    return list(chain.from_iterable(zip(numbers, data, map(zlib.crc32, data, numbers), strict=True)))


def _head(mark: Mark, count: int) -> list[object]:
    return [0, data := encoded((mark, count)), zlib.crc32(data)]


def _put(sql: sqlite3.Connection, table: str, values: list[object]) -> None:
    for start in range(0, len(values), 3 * ROWS_MAX):
        some = values[start : start + 3 * ROWS_MAX]
        sql.execute(f"REPLACE INTO {table} VALUES {', '.join(['(?, ?, ?)'] * (len(some) // 3))}", some)


def _count(sql: sqlite3.Connection, pragma: str) -> int:
    ((count,),) = sql.execute(f"PRAGMA {pragma}").fetchall()
    return int(count)
