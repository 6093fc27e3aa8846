"""The log of one member: a checkpoint of its items, the updates since, and the last view. It is a SQLite file.

SQLite does not notice damage inside a value, so each record has a checksum, and the ``Mark`` counts them.

Spec: Recovery (logged).
Paper: Birman and Joseph 1987, section 3.6.
"""

from __future__ import annotations

import zlib
from pathlib import Path
from typing import Final

from msgspec import Struct, field

from vsync.node.bodies import UNREADABLE, decoder_of, encoded
from vsync.node.database import Database, StorageError

FORMAT: Final = "log of a vsync service"
VERSION: Final = 1
TABLES: Final = ("CREATE TABLE records (number INTEGER PRIMARY KEY, data BLOB, checksum INTEGER)",)


class Mark(Struct, frozen=True):
    """How far a log goes: the starts of the group, its view, its updates; and the nodes of that view, oldest first."""

    starts: int = 0
    view: int = 0
    updates: int = 0
    nodes: tuple[str, ...] = ()


class Batch(Struct):
    """What is written at once. A ``checkpoint``, the chunks by item, replaces all before; ``changes`` follow it."""

    mark: Mark = Mark()
    checkpoint: dict[str, list[bytes]] | None = None
    changes: list[tuple[str, bytes]] = field(default_factory=list)


class LogFile:
    """Record 0 has the mark, and the number of the others. Each of those is a chunk or a change of an item.

    Errors: ``StorageError``.
    """

    def __init__(self, path: Path) -> None:
        self._database = Database(path, FORMAT, VERSION, *TABLES)
        self._records = 0
        self.close = self._database.close

    def read(self) -> Batch:
        """All that is there, as one batch."""
        with self._database.transaction() as sql:
            rows = sql.execute("SELECT * FROM records ORDER BY number").fetchall()
        if not rows:
            return Batch()
        try:
            if any(zlib.crc32(data, place) != checksum for place, (_, data, checksum) in enumerate(rows)):
                raise ValueError("a checksum is wrong")
            mark, self._records = decoder_of(tuple[Mark, int])(rows[0][1])
            if self._records != len(rows) - 1:
                raise ValueError("records are missing")
            records = [decoder_of(tuple[str, str, bytes])(data) for _, data, _ in rows[1:]]
        except UNREADABLE as error:
            advice = "move the file away, and this node gets the state of the others"
            raise StorageError(f"{self._database.path}: expected a whole log, but {error}: {advice}") from None
        chunks: dict[str, list[bytes]] = {item: [] for what, item, _ in records if what == "item"}
        for what, item, data in records:
            if what == "chunk":
                chunks[item].append(data)
        return Batch(mark, chunks, [(item, data) for what, item, data in records if what == "change"])

    def write(self, batch: Batch) -> None:
        """Add a batch: all of it, or nothing."""
        before, checkpoint = self._records if batch.checkpoint is None else 0, batch.checkpoint or {}
        records = [("item", item, b"") for item in checkpoint]
        records += [("chunk", item, chunk) for item, chunks in checkpoint.items() for chunk in chunks]
        records += [("change", *each) for each in batch.changes]
        rows = [(0, encoded((batch.mark, before + len(records)))), *enumerate(map(encoded, records), before + 1)]
        with self._database.transaction() as sql:
            sql.execute("DELETE FROM records WHERE number > ?", (before,))
            sql.executemany(
                "REPLACE INTO records VALUES (?, ?, ?)", [(n, data, zlib.crc32(data, n)) for n, data in rows]
            )
        self._records = before + len(records)
