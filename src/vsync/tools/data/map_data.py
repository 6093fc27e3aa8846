"""The replicated data of a ``Map``: values by key, their owners and lifetimes, and the recent changes. It does no I/O.

Each change of a key gets the next revision. The data knows only how long a key may live. Members measure that time on
their own clocks, and the oldest member expires the key with an update. So the key ends at the same revision everywhere.

All changes that one update makes are a *transaction*: no reader sees the map between them. A row also records where its
transaction ends, and how much of a long lifetime has passed (see ``countdown``). Neither affects the outcome of an
update. Both are optional fields at the end of the row, which the checkpoints of releases up to 0.3.0 lack.

Spec: Ownership (Reap).
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from itertools import chain
from typing import Final, assert_never

from msgspec import Raw, Struct
from msgspec.structs import replace
from sortedcontainers import SortedDict

from vsync.node.values.bodies import decoder_of, encoded
from vsync.node.values.eras import first_count
from vsync.tools.data.countdown import Countdown
from vsync.tools.data.hosted import ROW_BYTES, Signals, chunks_of, page_of
from vsync.tools.data.lifetimes import Lifetimes
from vsync.tools.data.map_history import HISTORY_BYTES_MAX, History
from vsync.tools.data.prefixes import keys_with
from vsync.tools.data.values import are_equal
from vsync.tools.members.replica import Snapshot

FORMAT: Final = "vsync map 1"
TURNOVER_MAX: Final = 0.25
"""The fraction of the history that may be replaced before all idle watches are woken to advance their cursors.

If a watch's member fails, its cursor is then still recent enough for another member to continue the watch.
"""
RENEWAL_SECONDS: Final = 60
"""After a restart of the service, a key has this long to be renewed, or its whole lifetime if that is shorter."""


class Row(Struct, frozen=True, array_like=True, gc=False):
    """The state of one key of a map after a change. A ``value`` of None means that the key was deleted."""

    key: str
    value: bytes | None
    revision: int
    owner: str = ""
    ttl: float = 0.0  # never an int, which a joiner would load as a float, and then save as other bytes
    following: int | None = None  # how many further changes its transaction has made; an old checkpoint does not say
    passed_ms: int | None = None  # only in a checkpoint: how much of a long ``ttl`` has passed

    @property
    def size(self) -> int:
        """The total size of the key and the value, in bytes."""
        return len(self.key.encode()) + len(self.value or b"")


class Put(Struct, array_like=True, gc=False, tag=0):
    """An update that sets one key of a map, or deletes the key if ``value`` is None.

    ``expected`` makes the update conditional. Bytes are the value that the key must have, and an int is the revision
    that it must have, with 0 for an absent key. With None, there is no such condition.
    """

    key: str
    value: bytes | None
    expected: bytes | int | None
    owner: str
    ttl: float
    # The nonce of a map's first change becomes its epoch, which distinguishes it from an earlier map that was lost.
    nonce: float
    # A value that the key must also have. A revision alone is not enough: a map that lost its state reuses revisions.
    present: bytes | None = None


class Expire(Struct, array_like=True, tag=1):
    """An update that deletes the keys whose ``ttl`` is over, unless they have changed since the given revisions.

    With ``elapsed_ms``, it records that so much time has passed, so that lifetimes can continue after a restart.
    """

    keys: list[tuple[str, int]]
    elapsed_ms: int | None = None


class Reap(Struct, array_like=True, tag=2):
    """An update that deletes the ephemeral keys of a session that has ended. ``owner`` is the session's name."""

    owner: str


class Trim(Struct, array_like=True, tag=3):
    """An update that drops old changes from the map's history, if the history is too large.

    No change after ``revision`` is dropped.
    """

    revision: int


class Condition(Struct, frozen=True, array_like=True, gc=False):
    """A precondition of a transaction: the key must have this revision and this value.

    The revision 0 means that the key must be absent. A field that is None is not checked.
    """

    key: str
    revision: int | None
    value: bytes | None


class Transact(Struct, array_like=True, tag=4):
    """An update that atomically sets several keys, if all ``conditions`` hold. A value of None deletes its key."""

    conditions: list[Condition]
    values: dict[str, bytes | None]
    owner: str
    ttl: float
    nonce: float


class DeletePrefix(Struct, array_like=True, tag=5):
    """Delete the keys with a prefix."""

    prefix: str


class EditingTransact(Transact, tag=6):
    """A ``Transact`` in which the keys listed in ``edited`` keep their owners and the lengths of their lifetimes."""

    edited: list[str]


Change = Put | Expire | Reap | Trim | Transact | DeletePrefix | EditingTransact


class Get(Struct, array_like=True, gc=False, tag=0):
    """Read one key."""

    key: str


class Scan(Struct, array_like=True, tag=1):
    """A query for one page of the keys that start with ``prefix``.

    The page begins behind the key ``after``, if given.
    """

    prefix: str
    after: str | None


class Since(Struct, array_like=True, tag=2):
    """A query for the changes under ``prefix`` after ``revision``. With None, it asks only for the current revision."""

    prefix: str
    revision: int | None


class Page(Struct, array_like=True):
    """A map's answer to a query: one page of rows, with the map's current revision.

    ``rows`` is None if the query asked for changes that the map no longer has.
    """

    rows: list[Row] | None
    is_last: bool
    revision: int
    epoch: float | None

    @property
    def reached(self) -> int:
        """The revision up to which this page of changes is complete, and after which the reader should continue."""
        return self.revision if self.is_last or not self.rows else self.rows[-1].revision


class MapData:
    """The state machine of a ``Map``, of which each member has a replica.

    The timers in ``lifetimes`` and the backlogs of the history are local to the member, and are not replicated.
    """

    def __init__(self, signals: Signals, history: int, lifetimes: Lifetimes) -> None:
        self.rows: dict[str, Row] = SortedDict()
        self.owners: dict[str, set[str]] = {}  # the ephemeral keys of each session, by the session's name
        self.revision = 0
        self.epoch: float | None = None
        self.history = History(history)
        self.countdown = Countdown()  # tracks only the lifetimes that are longer than RENEWAL_SECONDS
        self._turnover = 0.0  # the part of the history that is new since all watches were last woken
        self._signals, self.lifetimes = signals, lifetimes

    def update(self, change: Change) -> int:
        """Apply a change to the map, and return a number that depends on the kind of change.

        - ``Put`` returns its new revision, or 0 if it has changed nothing.
        - ``Transact`` returns 1 if its conditions held, and otherwise 0.
        - ``DeletePrefix`` returns the number of deleted keys.
        - Any other change returns the map's revision.
        """
        match change:
            case Put(key, value, expected, owner, ttl, nonce, present):
                old = self.rows.get(key)
                is_expected = is_as_expected(old, expected) and is_as_expected(old, present)
                if not is_expected or (value is None and old is None):
                    return 0
                self.epoch = nonce if self.epoch is None else self.epoch
                self._change(key, value, owner, ttl)
            case Transact(conditions):
                if not all(holds(each, self.rows.get(each.key)) for each in conditions):
                    return 0
                self._transact(change)
                return 1
            case DeletePrefix(prefix):
                self._delete(matching := list(self._keys(prefix)))
                return len(matching)
            case Expire(keys, elapsed_ms):
                self._delete(list(dict.fromkeys(key for key, revision in keys if self.is_current(key, revision))))
                if elapsed_ms is not None:
                    self.countdown.advance(elapsed_ms)
            case Reap(owner):
                self._delete(sorted(self.owners.get(owner, ())))
            case Trim(revision):
                self.history.trim(revision)
            case _:
                assert_never(change)
        return self.revision

    def adds_nothing(self, change: Change) -> bool:
        """Return whether ``change`` sets no value. Such a change is allowed even when a disk is nearly full."""
        if isinstance(change, Transact):
            return all(value is None for value in change.values.values())
        return not isinstance(change, Put) or change.value is None

    def only_renews(self, change: Change) -> bool:
        """Return whether ``change`` merely renews the ``ttl`` of keys.

        Such a change is allowed even when a disk is nearly full. A write is a renewal if the key already has that value
        and a ``ttl``, and will still have a ``ttl``. The change may also delete keys.
        """
        if not isinstance(change, Put | Transact):
            return False
        values = {change.key: change.value} if isinstance(change, Put) else change.values
        edited = set(change.edited) if isinstance(change, EditingTransact) else set()

        def is_renewal(key: str, value: bytes) -> bool:
            old = self.rows.get(key)
            return bool(old and old.ttl and (change.ttl or key in edited)) and is_as_expected(old, value)

        return all(value is None or is_renewal(key, value) for key, value in values.items())

    def begin_era(self, era: int) -> None:
        """Jump to the first revision of a new era.

        Updates may have been lost before the era, and their revisions must not recur. This also clears the history, so
        that no watch can continue across the gap.
        """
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
                # The scan's later pages need the changes from now on, and so may a watch that follows the scan.
                self._note_reader(prefix, self.revision)
                rows, is_last = page_of(map(self.rows.__getitem__, self._keys(prefix, after)), _size)
            case Since(prefix, None):
                self._note_reader(prefix, self.revision)
            case Since(prefix, int(revision)):
                if not self._has_changes_since(prefix, revision):
                    return Page(None, True, self.revision, self.epoch)
                self._note_reader(prefix, revision)
                rows, is_last = page_of(self.history.since(prefix, revision), _size)
        return Page(rows, is_last, self.revision, self.epoch)

    def has_changed(self, topic: str, since: int) -> bool:
        if not self._has_changes_since(topic, since):
            return True
        self._note_reader(topic, since)  # a watch that is polled with a timeout only waits, and never gets to read
        return any(self.history.since(topic, since))

    def is_current(self, key: str, revision: int) -> bool:
        """Return whether ``key`` exists, and was last changed at ``revision``."""
        return key in self.rows and self.rows[key].revision == revision

    def checkpoint(self) -> Snapshot:
        rows, history = list(dict.values(self.rows)), list(self.history.rows.values())  # unsorted is much faster
        passed_ms = {key: self.countdown.passed_ms(key) for key in self.countdown.seconds}
        saved = (replace(row, passed_ms=passed_ms[row.key]) if row.key in passed_ms else row for row in rows)
        head = encoded((FORMAT, self.revision, self.epoch))
        return Snapshot(chain([head], chunks_of("rows", saved, _size), chunks_of("history", history, _size)))

    async def restore(self, chunks: AsyncIterator[bytes]) -> None:
        name, self.revision, self.epoch = decoder_of(tuple[str, int, float | None])(await anext(chunks))
        if name != FORMAT:
            raise ValueError(f"the map is stored as {name!r}, which this release cannot read: upgrade it")
        async for chunk in chunks:
            kind, rows = decoder_of(tuple[str, Raw])(chunk)
            for row in decoder_of(list[Row])(rows):
                if kind == "rows":
                    self._insert(row)
                # An old checkpoint does not say where transactions end, so its history counts as one.
                elif row.following is None:
                    self.history.add(replace(row, following=self.revision - row.revision))
                else:
                    self.history.add(row)

    def _transact(self, change: Transact) -> None:
        edited = set(change.edited) if isinstance(change, EditingTransact) else set()
        values = {key: value for key, value in change.values.items() if value is not None or key in self.rows}
        if values and self.epoch is None:
            self.epoch = change.nonce
        for number, (key, value) in enumerate(values.items(), 1):
            owner, ttl = change.owner, change.ttl
            if key in edited and (old := self.rows.get(key)):
                owner, ttl = old.owner, old.ttl
            self._change(key, value, owner, ttl, following=len(values) - number)

    def _delete(self, keys: list[str]) -> None:
        for number, key in enumerate(keys, 1):
            self._change(key, None, following=len(keys) - number)

    def _change(self, key: str, value: bytes | None, owner: str = "", ttl: float = 0.0, *, following: int = 0) -> None:
        if (old := self.rows.get(key)) and old.owner:
            self.owners[old.owner].remove(key)
            if not self.owners[old.owner]:
                del self.owners[old.owner]
        if old and old.ttl:
            self.lifetimes.end(key)
            self.countdown.end(key)
        self.revision += 1
        row = Row(key, value, self.revision, owner, ttl, following)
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
        old = self.rows.get(row.key)
        self.rows[row.key] = row if row.passed_ms is None else replace(row, passed_ms=None)
        if row.owner:
            self.owners.setdefault(row.owner, set()).add(row.key)
            if not old or old.owner != row.owner:  # anybody may edit a key, which must not prolong its session
                self._signals.on_owner(row.owner)
        if row.ttl:
            self.lifetimes.begin(row.key, row.revision, row.ttl)
        if row.ttl > RENEWAL_SECONDS:
            self.countdown.begin(row.key, row.ttl, row.passed_ms)

    def _keys(self, prefix: str, after: str | None = None) -> Iterator[str]:
        return keys_with(self.rows, prefix, after)

    def _has_changes_since(self, prefix: str, revision: int) -> bool:
        """Return whether this replica can still supply all changes under ``prefix`` after ``revision``."""
        if revision < self.revision - len(self.history.rows):
            return self.history.backlogs.covering(prefix, revision) is not None
        return revision <= self.revision

    def _note_reader(self, prefix: str, revision: int) -> None:
        self.history.backlogs.note(prefix, revision, dropped=self.revision - len(self.history.rows))


def holds(condition: Condition, row: Row | None) -> bool:
    """Return whether a key meets ``condition``. ``row`` is the key's current row, or None if the key is absent."""
    return is_as_expected(row, condition.revision) and is_as_expected(row, condition.value)


def is_as_expected(row: Row | None, expected: bytes | int | None) -> bool:
    """Return whether a key's ``row`` matches ``expected``, which is an encoded value or a revision.

    An absent key has the row None and the revision 0. If ``expected`` is None, any row matches.
    """
    if not isinstance(expected, bytes):
        return expected in (None, row.revision if row else 0)
    return row is not None and are_equal(row.value or b"", expected)


def _size(row: Row) -> int:
    return row.size
