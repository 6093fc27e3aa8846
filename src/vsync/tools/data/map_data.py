"""The replicated data of a ``Map``: values by key, their owners and lifetimes, and the recent changes. It does no I/O.

Each change of a key has the next revision. The data knows only how long a key may live. Members measure that time on
their own clocks, and the oldest ends the key by an update, so it ends at the same revision everywhere.

Spec: Ownership (Reap).
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from itertools import chain, takewhile
from typing import Any, Final, assert_never

from msgspec import Raw, Struct
from sortedcontainers import SortedDict

from vsync.node.values.bodies import decoder_of, encoded
from vsync.node.values.eras import first_count
from vsync.tools.data.hosted import ROW_BYTES, Signals, chunks_of, page_of
from vsync.tools.data.lifetimes import Lifetimes
from vsync.tools.data.map_history import HISTORY_BYTES_MAX, History
from vsync.tools.data.values import are_equal
from vsync.tools.members.replica import Snapshot

FORMAT: Final = "vsync map 1"
TURNOVER_MAX: Final = 0.25
"""Quiet watches move on after so much of the history, so that another member can continue them if theirs fails."""


class Row(Struct, frozen=True, array_like=True, gc=False):
    """A key as a change has left it. A ``value`` of None is a deletion."""

    key: str
    value: bytes | None
    revision: int
    owner: str = ""
    ttl: float = 0

    @property
    def size(self) -> int:
        """The bytes of its key and value."""
        return len(self.key.encode()) + len(self.value or b"")


class Put(Struct, array_like=True, gc=False, tag=0):
    """Set or delete a key, if it has the ``expected`` value or revision (0 if absent). None expects nothing."""

    key: str
    value: bytes | None
    expected: bytes | int | None
    owner: str
    ttl: float
    nonce: float  # that of the first change tells this map from an earlier one whose state was lost
    present: bytes | None = None  # the value that it must have, besides a revision, which a later map gives again


class Expire(Struct, array_like=True, tag=1):
    """Delete the keys that still have these revisions."""

    keys: list[tuple[str, int]]


class Reap(Struct, array_like=True, tag=2):
    """Delete the keys of an owner."""

    owner: str


class Trim(Struct, array_like=True, tag=3):
    """Note that the changes up to this revision are old."""

    revision: int


class Condition(Struct, frozen=True, array_like=True, gc=False):
    """A key must have this revision (0 if absent), and this value. None expects nothing."""

    key: str
    revision: int | None
    value: bytes | None


class Transact(Struct, array_like=True, tag=4):
    """Set or delete several keys as ``Put`` does, if all conditions hold."""

    conditions: list[Condition]
    values: dict[str, bytes | None]
    owner: str
    ttl: float
    nonce: float


class DeletePrefix(Struct, array_like=True, tag=5):
    """Delete the keys with a prefix."""

    prefix: str


class Get(Struct, array_like=True, gc=False, tag=0):
    """Read one key."""

    key: str


class Scan(Struct, array_like=True, tag=1):
    """Read the keys with a prefix, after a key if one is given."""

    prefix: str
    after: str | None


class Since(Struct, array_like=True, tag=2):
    """Read the changes of the keys with a prefix after a revision. None only asks for the revision."""

    prefix: str
    revision: int | None


class Page(Struct, array_like=True):
    """The answer to a query, and the map's revision. ``rows`` is None if the history lacks the changes."""

    rows: list[Row] | None
    is_last: bool
    revision: int
    epoch: float | None

    @property
    def reached(self) -> int:
        """The revision up to which a page of changes has all of them."""
        return self.revision if self.is_last or not self.rows else self.rows[-1].revision


class MapData:
    """Its ``lifetimes`` are not replicated."""

    def __init__(self, signals: Signals, history: int, lifetimes: Lifetimes) -> None:
        self.rows: dict[str, Row] = SortedDict()
        self.owners: dict[str, set[str]] = {}  # their keys
        self.revision = 0
        self.epoch: float | None = None
        self.history = History(history)
        self._turnover = 0.0  # the part of the history that is new since all watches were last woken
        self._signals, self.lifetimes = signals, lifetimes

    def update(self, change: Put | Expire | Reap | Trim | Transact | DeletePrefix) -> int:
        """Return the revision of a ``Put``, or 0 if it has changed nothing.

        For ``Transact``, return 1 if its conditions held; and for ``DeletePrefix``, the number of keys.
        """
        match change:
            case Put(key, value, expected, owner, ttl, nonce, present):
                old = self.rows.get(key)
                is_expected = is_as_expected(old, expected) and is_as_expected(old, present)
                if not is_expected or (value is None and old is None):
                    return 0
                self.epoch = nonce if self.epoch is None else self.epoch
                self._change(key, value, owner, ttl)
            case Transact(conditions, values, owner, ttl, nonce):
                if not all(holds(each, self.rows.get(each.key)) for each in conditions):
                    return 0
                for key, value in values.items():
                    self.update(Put(key, value, None, owner, ttl, nonce))
                return 1
            case DeletePrefix(prefix):
                for key in (matching := list(self._keys(prefix))):
                    self._change(key, None)
                return len(matching)
            case Expire(keys):
                for key, revision in keys:
                    if self.is_current(key, revision):
                        self._change(key, None)
            case Reap(owner):
                for key in sorted(self.owners.get(owner, ())):
                    self._change(key, None)
            case Trim(revision):
                self.history.trim(revision)
            case _:
                assert_never(change)
        return self.revision

    def adds_nothing(self, change: Put | Expire | Reap | Trim | Transact | DeletePrefix) -> bool:
        """Whether a change is taken during a space alarm: it sets no value."""
        if isinstance(change, Transact):
            return all(value is None for value in change.values.values())
        return not isinstance(change, Put) or change.value is None

    def begin_era(self, era: int) -> None:
        """Skip the revisions that lost changes may have had. No watch continues across that gap."""
        self._signals.wake_all(self.revision)
        self.revision = max(self.revision + 1, first_count(era))
        self.history = History(self.history.length_max)

    def read(self, query: Get | Scan | Since) -> Page:
        rows: list[Row] = []
        is_last = True
        match query:
            case Get(key):
                rows = [self.rows[key]] if key in self.rows else []
            case Scan(prefix, after):
                rows, is_last = page_of(map(self.rows.__getitem__, self._keys(prefix, after)), _size)
            case Since(prefix, int(revision)):
                if not self._keeps(revision):
                    return Page(None, True, self.revision, self.epoch)
                rows, is_last = page_of(self.history.since(prefix, revision), _size)
        return Page(rows, is_last, self.revision, self.epoch)

    def has_changed(self, topic: str, since: int) -> bool:
        return not self._keeps(since) or any(self.history.since(topic, since))

    def is_current(self, key: str, revision: int) -> bool:
        """Whether this is still the last change of a key that exists."""
        return key in self.rows and self.rows[key].revision == revision

    def checkpoint(self) -> Snapshot:
        rows, history = list(dict.values(self.rows)), list(self.history.rows.values())  # unsorted is much faster
        head = encoded((FORMAT, self.revision, self.epoch))
        return Snapshot(chain([head], chunks_of("rows", rows, _size), chunks_of("history", history, _size)))

    async def restore(self, chunks: AsyncIterator[bytes]) -> None:
        name, self.revision, self.epoch = decoder_of(tuple[str, int, float | None])(await anext(chunks))
        if name != FORMAT:
            raise ValueError(f"the map is stored as {name!r}, which this release cannot read: upgrade it")
        async for chunk in chunks:
            kind, rows = decoder_of(tuple[str, Raw])(chunk)
            for row in decoder_of(list[Row])(rows):
                (self._insert if kind == "rows" else self.history.add)(row)

    def _change(self, key: str, value: bytes | None, owner: str = "", ttl: float = 0) -> None:
        if (old := self.rows.get(key)) and old.owner:
            self.owners[old.owner].remove(key)
            if not self.owners[old.owner]:
                del self.owners[old.owner]
        if old and old.ttl:
            self.lifetimes.end(key)
        self.revision += 1
        row = Row(key, value, self.revision, owner, ttl)
        if value is None:
            del self.rows[key]
        else:
            self._insert(row)
        self.history.add(row)
        self._signals.changed(key, self.revision - 1)
        size = len(value or b"") + len(key) + ROW_BYTES
        self._turnover += max(1 / self.history.length_max, size / HISTORY_BYTES_MAX)
        if self._turnover >= TURNOVER_MAX:
            self._turnover = 0
            self._signals.wake_all(self.revision - 1)

    def _insert(self, row: Row) -> None:
        self.rows[row.key] = row
        if row.owner:
            self.owners.setdefault(row.owner, set()).add(row.key)
            self._signals.on_owner(row.owner)
        if row.ttl:
            self.lifetimes.begin(row.key, row.revision, row.ttl)

    def _keys(self, prefix: str, after: str | None = None) -> Iterator[str]:
        sorted_rows: Any = self.rows
        keys = sorted_rows.irange(prefix if after is None else after, inclusive=(after is None, True))
        return takewhile(lambda key: key.startswith(prefix), keys)

    def _keeps(self, revision: int) -> bool:
        return self.revision - len(self.history.rows) <= revision <= self.revision


def holds(condition: Condition, row: Row | None) -> bool:
    """Whether a condition holds for the row of its key."""
    return is_as_expected(row, condition.revision) and is_as_expected(row, condition.value)


def is_as_expected(row: Row | None, expected: bytes | int | None) -> bool:
    """Whether a key has a revision, or a value."""
    if not isinstance(expected, bytes):
        return expected in (None, row.revision if row else 0)
    return row is not None and are_equal(row.value or b"", expected)


def _size(row: Row) -> int:
    return row.size
