"""The log of one member: a checkpoint of its items, the updates since, and the last view. It is a SQLite file.

SQLite does not notice damage inside a value, so each record has a checksum, and the ``Mark`` counts them.

Reading, and writing a large checkpoint, take time that grows with the state. So a thread does that.

Spec: Recovery (logged).
Paper: Birman and Joseph 1987, section 3.6.
"""

from __future__ import annotations

import asyncio
import contextlib
import sqlite3
import zlib
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import Final, TypeVar

from msgspec import Struct, field

from vsync.node.bodies import UNREADABLE, decoder_of, encoded
from vsync.node.database import Database, StorageError

FORMAT: Final = "log of a vsync service"
VERSION: Final = 1
TABLES: Final = ("CREATE TABLE records (number INTEGER PRIMARY KEY, data BLOB, checksum INTEGER)",)
ALL_RECORDS: Final = "SELECT data, checksum FROM records ORDER BY number"
PART_BYTES: Final = 1 << 20
"""About how much of a checkpoint is written at a time. Less than that is not worth a thread."""
RECORD_BYTES: Final = 64

T = TypeVar("T")
Record = tuple[str, str, bytes]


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

    Each method raises ``StorageError`` if the file fails.
    """

    def __init__(self, path: Path) -> None:
        self._database = Database(path, FORMAT, VERSION, *TABLES)
        self._records = 0
        self._mark = Mark()
        self.close = self._database.close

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

    def append(self, mark: Mark, changes: list[tuple[str, bytes]]) -> None:
        """Add changes, each with its item, and set the mark: all of it, or nothing."""
        with self._database.transaction() as sql:
            count = _append(sql, self._records, [("change", *each) for each in changes])
            _set_mark(sql, mark, count)
        self._records = count

    @contextlib.asynccontextmanager
    async def rewriting(self) -> AsyncIterator[Callable[[Mark, Mapping[str, AsyncIterator[bytes]]], Awaitable[int]]]:
        """Replace the log by a checkpoint when the block ends; if it raises, the log stays as it was.

        The block gets a function that writes the mark and the chunks of each item, and returns their size in bytes.
        """
        count = size = 0

        async def write(mark: Mark, items: Mapping[str, AsyncIterator[bytes]]) -> int:
            nonlocal count, size
            records: list[Record] = [("item", item, b"") for item in items]
            written = 0
            for item, chunks in items.items():
                async for chunk in chunks:
                    records.append(("chunk", item, chunk))
                    size += len(chunk)
                    if size - written + RECORD_BYTES * len(records) > PART_BYTES:
                        count = await off_loop(partial(_append, sql, count, records))
                        records, written = [], size
            count = _append(sql, count, records)
            _set_mark(sql, mark, count)
            return size

        def commit() -> None:
            sql.execute("DELETE FROM records WHERE number > ?", (count,))
            transaction.close()

        with contextlib.ExitStack() as transaction:
            sql = transaction.enter_context(self._database.transaction())
            yield write
            if max(size, RECORD_BYTES * max(count, self._records)) > PART_BYTES:
                await off_loop(commit)
            else:
                commit()
        self._records = count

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
            advice = "move the file away, and this node gets the state of the others"
            raise StorageError(f"{self._database.path}: the log is damaged ({error}): {advice}") from None


async def off_loop(work: Callable[[], T]) -> T:
    """Do blocking work in a thread; in virtual time, directly. If this is cancelled, the work still ends first."""
    loop = asyncio.get_running_loop()
    if getattr(loop, "is_virtual", False):
        return work()
    running = loop.run_in_executor(None, work)
    try:
        return await asyncio.shield(running)
    finally:
        while not running.done():
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.wait([running])


def _append(sql: sqlite3.Connection, before: int, records: list[Record]) -> int:
    """Write records after the first ``before`` ones; return the new total."""
    _put(sql, list(enumerate(map(encoded, records), before + 1)))
    return before + len(records)


def _set_mark(sql: sqlite3.Connection, mark: Mark, count: int) -> None:
    _put(sql, [(0, encoded((mark, count)))])


def _put(sql: sqlite3.Connection, rows: list[tuple[int, bytes]]) -> None:
    sql.executemany("REPLACE INTO records VALUES (?, ?, ?)", [(n, data, zlib.crc32(data, n)) for n, data in rows])
