"""The log of one member: a checkpoint of its items, the updates since, and the last view. It is a SQLite file.

SQLite does not notice damage inside a value, so each record has a checksum, and the ``Mark`` counts them. A record
has many chunks or changes of one item, so a batch of updates costs about as much as one. In version 1 it had one each.

The log is the table ``records``. Its successor is built in the table ``staged``, in short transactions, and takes its
place in one. The old log becomes ``retired``, and is deleted in short transactions too. A reader ignores these two
tables. So no step takes time that grows with the state, and appends go on between the steps.

Spec: RecoveryGroup (stored).
Paper: Birman and Joseph 1987, section 3.6.
"""

from __future__ import annotations

import asyncio
import contextlib
import sqlite3
import zlib
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator
from functools import partial
from itertools import chain, groupby
from operator import itemgetter
from pathlib import Path
from typing import Final, TypeVar

from msgspec import Struct, field

from vsync.node.client.inputs import awaited, sampled
from vsync.node.durability.marks import Mark
from vsync.node.storage.database import DAMAGED, DamagedError, Database, StorageError
from vsync.node.values.bodies import UNREADABLE, decoder_of, encoded
from vsync.tools.logs.file_thread import FileThread

FORMAT: Final = "log of a vsync service"
VERSION: Final = 2
COLUMNS: Final = "(number INTEGER PRIMARY KEY, data BLOB, checksum INTEGER)"
TABLES: Final = (f"CREATE TABLE records {COLUMNS}",)
ALL_RECORDS: Final = "SELECT number, data, checksum FROM records ORDER BY number"
PART_BYTES: Final = 1 << 19
"""About how much of a checkpoint is written at a time."""
PIECE_BYTES: Final = 16
"""What a chunk or a change counts towards that besides its own bytes."""
CHANGES_MAX: Final = 256
"""A record with so many changes takes no more. Each may have 1 MB, and a record 1 GB."""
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
Record = tuple[str, str, list[bytes]]
"""Whether it has ``CHUNKS`` or ``CHANGES``, of which item, and these."""
CHUNKS, CHANGES = "chunk", "change"


class Batch(Struct):
    """The content of a log, or what is added to it: a ``checkpoint``, the chunks by item, and ``changes`` after it."""

    mark: Mark = Mark()
    checkpoint: dict[str, list[bytes]] | None = None
    changes: list[tuple[str, bytes]] = field(default_factory=list)


class LogFile:
    """Record 0 has the mark, and the number of the others. Each of those has chunks or changes of an item.

    Each method raises ``StorageError`` if the file fails. The plain methods block: in an event loop, use ``opened``,
    and call them through ``run``. A journal records their results, so its replay never opens the file.
    """

    thread: FileThread

    def __init__(self, path: Path, *, opens: bool = True) -> None:
        self._path = path
        self._records = 0
        self._mark = Mark()
        self._has_retired = self._is_open = False
        if opens:
            self._open()

    def _open(self) -> None:
        self._database = Database(self._path, FORMAT, VERSION, *TABLES, older=(1,), appended="records")
        self._is_open = True

    @classmethod
    @contextlib.asynccontextmanager
    async def opened(cls, path: Path) -> AsyncIterator[LogFile]:
        """Open and close the file in its thread, since both sync. Work that was begun ends before the block does."""
        file = cls(path, opens=False)
        with FileThread() as file.thread:
            try:
                await file.run("open log", file._open, None)
                yield file
            finally:  # also if the opening was cancelled, because the thread finishes it
                await awaited("close log", partial(file.thread.finish, file.close), None)

    def run(self, name: str, work: Callable[[], T], default: T) -> Awaitable[T]:
        """Do work in the thread of the log. ``name`` and ``default`` are for a journal, as in ``inputs.awaited``."""
        return awaited(name, partial(self.thread.run, work), default)

    @property
    def may_be_short(self) -> bool:
        """Whether nothing shows that the file has its last commits. That ends when the log is replaced."""
        return sampled("log may be short", lambda: self._database.may_be_short, False)

    def close(self) -> None:
        """Release the file."""
        if self._is_open:
            self._database.close()

    def mark(self) -> Mark:
        """How far the log goes, after a check of all its records."""
        for _ in self._read():
            pass
        return self._mark

    def read(self) -> Batch:
        """Return the whole content as one batch."""
        chunks: dict[str, list[bytes]] = {}
        changes: list[tuple[str, bytes]] = []
        for what, item, pieces in self._read():
            if what == CHANGES:
                changes += [(item, change) for change in pieces]
            else:
                chunks.setdefault(item, []).extend(pieces)
        return Batch(self._mark, chunks if self._mark != Mark() else None, changes)

    def append(self, mark: Mark, changes: list[Record]) -> None:
        """Add changes, and set the mark: all of it, or nothing. A log of version 1 takes only a mark."""
        count = self._records + len(changes)
        values = _head(mark, count) + _rows(self._records, changes)
        if 0 < len(changes) < ROWS_MAX:
            self._database.append(_replace_into("records", len(changes) + 1), values, count)
        else:
            with self._database.transaction() as sql:
                _put(sql, "records", values)
        self._records = count

    def probe(self) -> None:
        """Write and sync as little as an update does, without changing the log."""
        with self._database.transaction() as sql:
            sql.execute("UPDATE format SET version = version")

    def replace(self, content: Batch) -> None:
        """Replace the log in one step."""
        records = [(CHUNKS, item, some) for item, all in (content.checkpoint or {}).items() for some in parts_of(all)]
        for item, changes in groupby(content.changes, itemgetter(0)):
            records += [(CHANGES, item, some) for some in parts_of(map(itemgetter(1), changes))]
        self._stage(0, records, content.mark)

    async def reclaim(self) -> None:
        """Delete the log that was replaced, and shrink the file if most of it is then free."""
        while sampled("log has retired", lambda: self._has_retired, False):
            await self.run("reclaim log", self._delete_some, None)
        used, free = await self.run("log pages", self._pages, (0, 0))
        if free > max(SPARE_PAGES, SPARE_FACTOR * used):
            for _ in range(0, free, SPARE_PAGES):
                await self.run("reclaim log", self._free_some, None)
            await self.run("reclaim log", partial(self._execute, "PRAGMA wal_checkpoint(TRUNCATE)"), None)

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
            sql.execute("UPDATE format SET version = ?", (VERSION,))
            is_small = _count(sql, "page_count") <= SPARE_PAGES
            sql.execute("DROP TABLE records" if is_small else "ALTER TABLE records RENAME TO retired")
            sql.execute("ALTER TABLE staged RENAME TO records")
        self._records, self._has_retired = before + len(records), not is_small
        self._database.take_as_complete()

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
                for place, (number, data, checksum) in enumerate(sql.execute(ALL_RECORDS)):
                    if number != place or zlib.crc32(data, place) != checksum:
                        raise ValueError("a checksum is wrong")
                    if place:
                        what, item, pieces = decoder_of(tuple[str, str, list[bytes] | bytes])(data)
                        yield what, item, pieces if isinstance(pieces, list) else [pieces] * (what != "item")
                    else:
                        self._mark, self._records = decoder_of(tuple[Mark, int])(data)
            if self._records != place:
                raise ValueError("records are missing")
        except StorageError:
            raise
        except UNREADABLE as error:
            raise DamagedError(f"{self._database.path}: the log is damaged ({error}): {DAMAGED}") from None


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
        pieces: list[bytes] = []
        free = PART_BYTES
        async for chunk in chunks:
            note_progress()
            pieces.append(chunk)
            if (free := free - PIECE_BYTES - len(chunk)) < 0:
                await self.add([(CHUNKS, item, pieces)])
                pieces, free = [], PART_BYTES
        await self.add([(CHUNKS, item, pieces)])

    async def add(self, records: list[Record]) -> None:
        """Add records. The changes of an item have to follow its chunks."""
        for record in records:
            self._part.append(record)
            size = sum(map(len, record[2]))
            self.size += size if record[0] == CHUNKS else 0
            self._part_bytes += PIECE_BYTES * len(record[2]) + size
            if self._part_bytes > PART_BYTES:
                await self._write(None)

    async def commit(self, mark: Mark, changes: list[Record]) -> None:
        """Add the last changes, and replace the log."""
        await self.add(changes)
        await self._write(mark)

    async def _write(self, mark: Mark | None) -> None:
        part, self._part, self._part_bytes = self._part, [], 0
        await self._file.run("stage log", partial(self._file._stage, self._staged, part, mark), None)
        self._staged += len(part)
        if mark is None:
            await asyncio.sleep(0)  # so that appends come between the parts in virtual time, too


def parts_of(pieces: Iterable[bytes], size: int = PART_BYTES) -> Iterator[list[bytes]]:
    """Group chunks or changes into lists of about this size. The last one is smaller, and may be empty."""
    part: list[bytes] = []
    free = size
    for piece in pieces:
        part.append(piece)
        if (free := free - PIECE_BYTES - len(piece)) < 0:
            yield part
            part, free = [], size
    yield part


def extend(records: list[Record], item: str, changes: list[bytes]) -> None:
    """Add changes to the last record if it is of this item, and has room; else as a new one."""
    if records and records[-1][1] == item and len(last := records[-1][2]) < CHANGES_MAX:
        last += changes
    else:
        records.append((CHANGES, item, changes.copy()))


def _rows(before: int, records: list[Record]) -> list[object]:
    """The number, data and checksum of each record, in one flat list. They follow the first ``before`` ones."""
    numbers, data = range(before + 1, before + 1 + len(records)), list(map(encoded, records))
    return list(chain.from_iterable(zip(numbers, data, map(zlib.crc32, data, numbers), strict=True)))


def _head(mark: Mark, count: int) -> list[object]:
    return [0, data := encoded((mark, count)), zlib.crc32(data)]


def _put(sql: sqlite3.Connection, table: str, values: list[object]) -> None:
    for start in range(0, len(values), 3 * ROWS_MAX):
        some = values[start : start + 3 * ROWS_MAX]
        sql.execute(_replace_into(table, len(some) // 3), some)


def _replace_into(table: str, rows: int) -> str:
    return f"REPLACE INTO {table} VALUES {', '.join(['(?, ?, ?)'] * rows)}"


def _count(sql: sqlite3.Connection, pragma: str) -> int:
    ((count,),) = sql.execute(f"PRAGMA {pragma}").fetchall()
    return int(count)
