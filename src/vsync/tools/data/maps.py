"""A replicated map with compare-and-set, prefix scans, watches, and keys that end with their owner or after a time.

A watch keeps nothing at the members. It reads the changes after its revision from the map's history, and waits when
there are none. So it continues without a gap when members fail, or restart from their logs.

Spec: Ownership.
"""

from __future__ import annotations

import asyncio
import math
from collections import deque
from collections.abc import AsyncIterator, Callable
from typing import TYPE_CHECKING, Any, Final, Generic, NamedTuple, Self

from vsync.errors import VsyncError
from vsync.node import Refused
from vsync.node.values.bodies import decoder_of
from vsync.node.values.events import T
from vsync.tools.data.hosted import Hosted, Signals, check_encoded, checked_value, decoded
from vsync.tools.data.map_data import Get, MapData, Page, Put, Reap, Row, Scan, Since
from vsync.tools.data.map_epochs import Epochs
from vsync.tools.data.map_upkeep import Due, Upkeep
from vsync.tools.members.presence import presence_of
from vsync.tools.rpc.background import RETRY_SECONDS
from vsync.tools.rpc.client import ANY, Client
from vsync.tools.rpc.replies import Unanswered

if TYPE_CHECKING:
    from typing_extensions import TypeForm

KEY_CHARACTERS_MAX: Final = 1024


class Compacted(VsyncError):
    """A map no longer has the changes that a watch or a long scan needs. Scan it again, and watch from there."""


class Record(NamedTuple, Generic[T]):
    """A key of a ``Map``, as a change has left it.

    Attributes:
        key: The key.
        value: Its value. In a watch, None says that the key was deleted or has ended.
        revision: The number of that change among all changes of the map.
    """

    key: str
    value: T
    revision: int


class ScanResult(dict[str, T]):
    """The result of ``Map.scan``: a ``dict`` of the values at one moment, sorted by key.

    Attributes:
        revision: The revision of the map at that moment. A watch after it misses no change.
    """

    revision: int = 0


class Map(Generic[T]):
    """A linearizable map from strings to values of type ``T``, other than None. ``Recovery`` makes it durable.

    Each call takes effect at most once. Any call may raise ``CallFailed`` if the service has no members, and
    ``Excluded``. After these, or a cancellation, its outcome is unknown. Reading a value of another type than that of
    this handle raises ``Refused``.

    Args:
        client: A ``Service`` that has not joined yet, to keep a replica; or a ``Client`` of such a service.
        name: The name of the map, unique among those of the service.
        values: The type of the values. Every member checks it. An encoded value may have 512 KiB.
        history: How many changes this member keeps for watches; but at most 32 MiB of them, and those that are over
            five minutes old only within 2 MiB.

    Raises:
        Refused: The name is taken, the service has joined, or ``history`` is not positive.
    """

    def __init__(self, client: Client, name: str, values: TypeForm[T] = ANY, *, history: int = 10_000) -> None:
        if type(history) is not int or history < 1:
            raise Refused(f"history={history!r} is invalid: pass a number of changes, at least 1")
        self.name = name
        self._decode: Callable[[Any], T] = decoder_of(values)
        self._epochs = Epochs()
        earlier = Signals()
        self._hosted = hosted = Hosted(client, f"map {name}", lambda signals: MapData(signals, history, Due(earlier)))
        hosted.check_updates(self._check)
        hosted.reap(lambda data: data.owners, Reap)
        if service := hosted.service:
            Upkeep(service, hosted, earlier)

    async def put(self, key: str, value: T, *, ttl: float | None = None, ephemeral: bool = False) -> int:
        """Set the value of a key. That also replaces its lifetime and its owner.

        Args:
            key: The key, of at most 1,024 characters.
            value: The value.
            ttl: The key is deleted after so many seconds, and never earlier, unless it is set again.
            ephemeral: The key is deleted when this process ends or is excluded.

        Returns:
            The revision of this change.

        Raises:
            Refused: Nothing was sent: an argument is invalid, or the service has no such map.
        """
        if value is None:
            raise Refused(f"the value for {key!r} is None, which stands for an absent key: call delete()")
        self._epochs.note_revision(key, revision := await self._put(key, value, None, ttl, ephemeral))
        return revision

    async def delete(self, key: str) -> bool:
        """Delete a key.

        Args:
            key: The key.

        Returns:
            Whether it existed.
        """
        return bool(await self._put(key, None, None, None, False))

    async def compare_and_set(
        self,
        key: str,
        expected: T | Record[T] | None,
        new: T | None,
        *,
        ttl: float | None = None,
        ephemeral: bool = False,
    ) -> bool:
        """Set or delete a key, if it is as expected.

        Args:
            key: The key.
            expected: The value that it must have; None if it must be absent; or its ``Record``, if it must not have
                changed since, even to an equal value.
            new: The new value; None deletes the key.
            ttl: As for ``put``.
            ephemeral: As for ``put``.

        Returns:
            Whether the key was as expected.

        Raises:
            Refused: As for ``put``.
        """
        value, revision = (expected.value, expected.revision) if isinstance(expected, Record) else (expected, None)
        if isinstance(expected, Record) and type(revision) is not int:
            raise Refused(f"the expected record of {key!r} has the revision {revision!r}: pass one from record()")
        if value is None:
            return await self.record(key) is None if new is None else bool(await self._put(key, new, 0, ttl, ephemeral))
        data = checked_value(f"the expected value of {key!r}", value, self._decode)
        typed = self._decode(data)
        while not await self._put(key, new, revision, ttl, ephemeral, data):
            if typed == decoder_of(Any)(data):  # the members compare values without their type, and so sets as lists
                return False
            row = next(iter((await self._read(Get(key), True)).rows or ()), None)
            if not row or not row.value or self._value(key, row.value) != typed or revision not in (None, row.revision):
                return False
            data = row.value
        return True

    async def get(self, key: str, *, linearizable: bool = True) -> T | None:
        """Read the value of a key.

        Args:
            key: The key.
            linearizable: If False, the read is as consistent as a plain ``Item.read``, and local at a member.

        Returns:
            The value, or None if the key is absent.
        """
        record = await self.record(key, linearizable=linearizable)
        return record.value if record else None

    async def record(self, key: str, *, linearizable: bool = True) -> Record[T] | None:
        """Read a key with its revision, for ``compare_and_set``.

        Args:
            key: The key.
            linearizable: As for ``get``.

        Returns:
            The record, or None if the key is absent.
        """
        rows = (await self._read(Get(_checked_key(key)), linearizable)).rows
        if not rows:
            return None
        self._epochs.note_revision(key, rows[0].revision)
        return Record(key, self._value(key, rows[0].value), rows[0].revision)

    async def scan(self, prefix: str = "", *, linearizable: bool = True) -> ScanResult[T]:
        """Read all keys that begin with a prefix, as of one revision. A large result is fetched in pages.

        Args:
            prefix: The prefix.
            linearizable: As for ``get``.

        Returns:
            The values by key, with that revision.

        Raises:
            Compacted: The map has had more changes during the scan than its history keeps.
        """
        first = page = await self._read(Scan(_checked_key(prefix), None), linearizable)
        if not first.is_last and not linearizable:  # the next page must not come from a member that lags
            return await self.scan(prefix)
        rows = {row.key: row.value for row in page.rows or ()}
        while not page.is_last:
            page = self._same_map(first, await self._read(Scan(prefix, next(reversed(rows))), True))
            rows |= {row.key: row.value for row in page.rows or ()}
        revision, last = first.revision, page.revision
        while revision < last:  # the later pages may show later changes: apply them all
            page = self._same_map(first, await self._read(Since(prefix, revision), True))
            rows |= {row.key: row.value for row in page.rows or ()}
            revision = _reached(page)
        result = ScanResult[T]((key, self._value(key, rows[key])) for key in sorted(rows) if rows[key] is not None)
        result.revision = revision
        self._epochs.note_revision(prefix, revision)
        return result

    def watch(self, prefix: str = "", *, after: int | None = None) -> AsyncIterator[Record[T | None]]:
        """Follow the changes of the keys with a prefix: ``async for key, value, revision in map.watch(prefix)``.

        Each change comes once, in the order of the revisions, and only when all members have applied and logged it. A
        client's watch waits while the service has no members. Cancelling a read loses no change.

        Args:
            prefix: The prefix.
            after: Begin after this revision, as from ``scan``. By default, the watch begins at its first read.

        Returns:
            An async iterator of records, with the value None for a key that was deleted or has ended.

        Raises:
            Compacted: On reading, if the map no longer has the next change, its state was lost, or it has been
                restored or forced to continue since.
            Excluded: On reading, if this process has failed. Watch again after the last revision that you got.
        """
        if after is not None and (type(after) is not int or not 0 <= after < 1 << 63):
            raise Refused(f"after={after!r} is invalid: pass a revision, such as that of a scan")
        return _Changes(self, _checked_key(prefix), after)

    def _value(self, key: str, data: bytes | None) -> T:
        return decoded(f"the value of {key!r} in {self.name!r}", data, self._decode)

    async def _put(
        self,
        key: str,
        value: object,
        revision: int | None,
        ttl: float | None,
        owned: bool,
        present: bytes | None = None,
    ) -> int:
        if ttl is not None and (type(ttl) not in (int, float) or not 0 < ttl < math.inf):
            raise Refused(f"ttl={ttl!r} is invalid: pass a positive number of seconds")
        data = None if value is None else checked_value(f"the value for {key!r}", value, self._decode)
        change = Put(_checked_key(key), data, revision, "", ttl or 0, asyncio.get_running_loop().time(), present)
        if owned:
            change.owner = await presence_of((await self._hosted.client._caller()).process)
        return await self._hosted.item.update(change, returns=int)

    async def _read(self, query: Get | Scan | Since, linearizable: bool) -> Page:
        page = await self._hosted.item.read(query, returns=Page, linearizable=linearizable)
        self._epochs.note_epoch(page.epoch)
        return page

    def _same_map(self, earlier: Page, page: Page) -> Page:
        """Return a page that continues an earlier one, or raise ``Compacted``."""
        if earlier.epoch not in (None, page.epoch) or earlier.revision > page.revision:
            raise Compacted(f"the state of the map {self.name!r} was lost, and it has begun again: scan it")
        if page.rows is None:
            raise Compacted(
                f"the map {self.name!r} is at revision {page.revision}, and does not have the changes that were asked "
                "for: scan it again. Unless it was restored or forced to continue, give its members a larger history="
            )
        return page

    def _check(self, change: object) -> None:
        if isinstance(change, Put):
            _checked_key(change.key)
            if not 0 <= change.ttl < math.inf or math.isnan(change.nonce) or len(change.owner) > 64:
                raise Refused(f"the change of {change.key!r} is malformed")
            if change.value is not None:
                check_encoded(f"the value for {change.key!r}", change.value, self._decode)


class _Changes(Generic[T]):
    """The iterator of ``Map.watch``. Unlike a generator, it survives a read that is cancelled."""

    def __init__(self, of: Map[T], prefix: str, after: int | None) -> None:
        self._map, self._prefix, self._revision = of, prefix, after
        epoch = of._epochs.epoch_of(prefix, after or 0)
        self._page = Page([], False, 0 if epoch is None else after or 0, epoch)  # the last one
        self._reading = asyncio.Lock()
        self._unread: deque[Row] = deque()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Record[T | None]:
        async with self._reading:
            while not self._unread:
                try:
                    await self._fetch()
                except Unanswered:
                    await asyncio.sleep(RETRY_SECONDS)
            row = self._unread.popleft()
        self._map._epochs.note_revision(self._prefix, row.revision, self._page.epoch)
        return Record(row.key, None if row.value is None else self._map._value(row.key, row.value), row.revision)

    async def _fetch(self) -> None:
        """Skip the changes of other keys while waiting, so that these cannot push the watch out of the history."""
        hosted, revision = self._map._hosted, self._revision
        _, group, _ = await hosted.client._resolve(f"read {hosted.name}")
        if self._page.is_last and revision is not None:
            _, revision = await hosted.wait(self._prefix, revision)
        page = await self._map._read(Since(self._prefix, revision), True)
        if not group.is_gone:  # else what was skipped may not have been logged, and its revisions may be given again
            self._page = self._map._same_map(self._page, page)
            self._revision = _reached(page)
            self._unread += page.rows or ()


def _reached(page: Page) -> int:
    """The revision up to which a page has all changes."""
    return page.revision if page.is_last or not page.rows else page.rows[-1].revision


def _checked_key(key: str) -> str:
    if not isinstance(key, str) or len(key) > KEY_CHARACTERS_MAX:
        raise Refused(f"the key {key!r:.60} is invalid: pass a str of at most {KEY_CHARACTERS_MAX} characters")
    return key
