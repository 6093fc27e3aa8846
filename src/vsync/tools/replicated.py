"""Replicated data: each member has a copy of an item, and applies each update to it. Members read their own copies.

An update completes when all members have applied it, and a member reads only under a lease. So no read is older than a
completed update. But a read can show an update that other members have still to apply, and a later read there can miss
it. A linearizable read closes that gap afterwards: it waits until all members have what it has read.

Spec: Recovery (Acknowledge), if the service has a log.
Paper: Birman and Joseph 1987, section 3.6.
"""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator, Callable, Iterable
from typing import Any, Final, Generic, Protocol, TypeVar

from vsync.messages import Primitive
from vsync.node import Refused
from vsync.node.bodies import decoder_of, encoded
from vsync.node.client.state import Chunks, Transferable, at_once, fed, paced, resolved
from vsync.node.log import Log
from vsync.tools.caller import Caller, Watch
from vsync.tools.client import ANY, Client, T
from vsync.tools.cohorts import coordinated
from vsync.tools.entries import Entry, type_of_first
from vsync.tools.envelopes import ENTRIES, OWN, raw
from vsync.tools.replies import ALL, Replies, Unanswered
from vsync.tools.request import Request
from vsync.tools.service import Service, plain

LOGGED: Final = OWN + "logged"
"""The entry that replies when the member has logged all that came before."""

#: The first chunk says what the others are; the first byte of a change that is kept, how it has gone.
CHECKPOINT, CHANGES = b"checkpoint", b"changes"
APPLIED, RAISED = b"+", b"!"


class Data(Protocol):
    """A copy. It may also have ``read(query)``; and ``checkpoint()``, which gives chunks, with ``restore(chunks)``.

    For large data, let ``checkpoint`` be a generator, and ``restore`` be ``async``: it then gets an async iterator.
    """

    def update(self, change: Any, /) -> Any: ...


D = TypeVar("D", bound=Data)


class Item:
    """The item with this name of a service, for any client."""

    def __init__(self, client: Client, name: str) -> None:
        self.client = client
        self.name = name

    async def update(self, change: object, *, returns: type[T] = ANY) -> T:
        """Wait until all members have applied a change, and logged it if they log; return the result of the oldest.

        If members fail meanwhile, the others have to log that, too: else one of those could restart the group.
        Errors: ``Refused`` if nothing was sent. After ``CallFailed`` or ``Excluded``, the outcome is unknown.
        """
        caller, watch, kind = await self.client.way_to(entry := f"update {self.name}")
        first = await caller.ask(watch, entry, change, kind, ALL, returns)
        if first.failed and LOGGED in watch.entries:
            await _caught_up_everywhere(caller, watch)
        if not first:
            raise Unanswered(f"{entry!r} has no result, for the members have failed; their successors have it", first)
        if kind != "cbcast" and _differ(first):
            results = {str(sender): repr(body)[:200] for body, sender in first}
            Log(self.client.node.address).warning("the replicas give different results", item=self.name, of=results)
        result: T = first[0].body
        return result

    async def send(self, change: object) -> None:
        """Update, and go on at once. No later read misses the change, here or at whoever hears from this process.

        Nothing confirms it: if this process fails, the change may be lost.
        """
        await self.client.send(f"update {self.name}", change)

    async def read(self, query: object = None, *, returns: type[T] = ANY, linearizable: bool = False) -> T:
        """Return what the data's ``read`` gives for a query, at one member. It has every update that had completed.

        Arguments: a ``linearizable`` read also waits until all members have applied, and logged, what it has seen.
        Without that, a later read at another member may miss an update that is still in progress, and the failure of
        all members may undo it.
        Errors: ``CallFailed``, ``Excluded``; ``Refused`` if the data has no ``read``.
        """
        if not linearizable:
            return await self._read_one(query, returns)
        caller, watch, _ = await self.client.way_to(f"read {self.name}")
        result = await self._read_one(query, returns)
        await _caught_up_everywhere(caller, watch)
        return result

    async def _read_one(self, query: object, returns: type[T]) -> T:
        return await self.client.call(f"read {self.name}", query, returns=returns)


async def _caught_up_everywhere(caller: Caller, watch: Watch) -> None:
    """Wait until all members have applied every update that this process knows of, and logged it if they log."""
    entry, body = (LOGGED, None) if LOGGED in watch.entries else (ENTRIES, True)
    while (await caller.ask(watch, entry, body, "cbcast", ALL)).failed:
        pass


def _differ(replies: Replies[Any]) -> bool:
    first = replies[0].body
    return any(each.body != first and repr(each.body) != repr(first) for each in replies)  # NaN is not equal to itself


class Replicated(Item, Generic[D]):
    """An item that this member has a copy of: ``data``, which ``new`` makes.

    ``updates`` and ``reads`` are their multicasts. With CBCAST, updates of different senders must commute.
    """

    def __init__(
        self,
        service: Service,
        name: str,
        new: Callable[[], D],
        *,
        updates: Primitive = "abcast",
        reads: Primitive = "cbcast",
    ) -> None:
        super().__init__(service, name)
        self.service = service
        self.data = new()
        self.on_update: Callable[[str, bytes, Callable[[], None]], None] | None = None  # the log, which replies
        if hasattr(self.data, "checkpoint") != hasattr(self.data, "restore"):
            raise Refused(f"expected the data of {name!r} to have checkpoint() and restore(chunks), or neither")
        self._new = new
        self._reads = reads
        self._changes: list[bytes] | None = None if hasattr(self.data, "checkpoint") else []
        self._change = type_of_first(plain(self.data.update))
        service.add_entry(f"update {name}", Entry(routine=self._update, body=self._change, updates=True), updates)
        if read := getattr(self.data, "read", None):
            self._query = decoder_of(type_of_first(plain(read)))
            coordinated(service, name=f"read {name}", requires=reads)(lambda request: self._read(request.ask.body))
        self.transferable = _ItemState(self)
        service.states[f"item {name}"] = self

    async def current(self) -> D:
        """The copy, when it has all updates that have completed, or that this process has made or can know of.

        That takes no multicast, but waits while the node has no lease.  Errors: ``Excluded``.
        """
        await self.service.caught_up()
        await self.service.until(self.service.doubts.are_none)
        return self.data

    async def save_chunks(self) -> Chunks:
        """A checkpoint; without a routine for that, all changes so far. No update may come until it has ended."""
        data: Any = self.data
        yield CHECKPOINT if self._changes is None else CHANGES
        async for chunk in paced(await resolved(data.checkpoint()) if self._changes is None else self._changes):
            if not isinstance(chunk, bytes | bytearray | memoryview):
                raise Refused(f"expected chunks of bytes from checkpoint() of {self.name!r}: return a list of them")
            yield bytes(chunk)

    async def load_chunks(self, chunks: AsyncIterator[bytes], changes: Iterable[bytes] = ()) -> None:
        """Make a new copy from a checkpoint and later changes.

        A change that has raised is made again, for what it did until then. If it succeeds this time, its cause has
        passed; then the copy is made once more, without it.
        Errors: what the data's routines raise, unless a change has raised the first time, too.
        """
        has_checkpoint, changes = await anext(chunks) == CHECKPOINT, list(changes)
        if has_checkpoint and not changes:
            await self._replay(chunks, [])
            return
        listed = await _listed(chunks)
        changes = changes if has_checkpoint else listed + changes
        while succeeded := await self._replay(paced(listed) if has_checkpoint else None, changes):
            changes = [change for place, change in enumerate(changes) if place not in succeeded]

    def chunks(self) -> list[bytes]:
        """``save_chunks``, all at once."""
        return at_once(_listed(self.save_chunks()))

    def restore(self, chunks: list[bytes], changes: Iterable[bytes] = ()) -> None:
        """``load_chunks``, all at once."""
        at_once(self.load_chunks(paced(chunks), changes))

    def save(self) -> bytes:
        """The chunks, as bytes."""
        return at_once(self.transferable.save_whole())

    def load(self, data: bytes) -> None:
        """Make a new copy from what ``save`` has given."""
        at_once(self.transferable.load_whole(data))

    async def _read_one(self, query: object, returns: type[T]) -> T:
        """Read the own copy; but if reads are ordered, ask as any client does."""
        if self._reads != "cbcast" or not hasattr(self.data, "read"):
            return await super()._read_one(query, returns)
        await self.service.caught_up()
        result: T = decoder_of(returns)(raw(self._read(raw(query))))
        await self.service.doubts.settled()
        return result

    async def _replay(self, checkpoint: AsyncIterator[bytes] | None, changes: list[bytes]) -> set[int]:
        """Make a new copy; return the places of the changes that had raised, and have succeeded now."""
        self.data, succeeded = self._new(), set[int]()
        data: Any = self.data
        self._changes = None if self._changes is None else changes
        if checkpoint:
            await fed(data.restore, checkpoint)
        async for place, change in paced(enumerate(changes)):
            has_raised = change.startswith(RAISED)
            with contextlib.suppress(Exception) if has_raised or succeeded else contextlib.nullcontext():
                data.update(decoder_of(self._change)(change[1:]))
                succeeded.update([place] if has_raised else [])
        return succeeded

    def _read(self, query: Any) -> Any:
        data: Any = self.data
        return data.read(self._query(query))

    def _update(self, request: Request[Any]) -> None:
        change, result = encoded(request.body) if self.on_update or self._changes is not None else b"", None

        def reply() -> None:
            self.service.entries.run(lambda request: result, request, None)

        how = RAISED
        try:
            result, how = self.data.update(request.body), APPLIED
            result = raw(result) if request.wants_replies else None
        finally:
            if self._changes is not None:
                self._changes.append(how + change)
            if self.on_update:
                self.on_update(self.name, how + change, reply)
        if self.on_update:
            request.defer()
        else:
            request.finish(result)


class _ItemState(Transferable):
    """Whole, an item is the array of its chunks."""

    def __init__(self, item: Replicated[Any]) -> None:
        super().__init__(item, item.name)
        self.has_chunks = True
        self._item = item

    async def save_whole(self) -> bytes:
        return encoded(await _listed(self.save_chunks()))

    def save_chunks(self) -> Chunks:
        return self._item.save_chunks()

    async def load_whole(self, data: bytes) -> None:
        await self.load_chunks(paced(decoder_of(list[bytes])(data)))

    async def load_chunks(self, chunks: AsyncIterator[bytes]) -> None:
        await self._item.load_chunks(chunks)


async def _listed(chunks: AsyncIterator[bytes]) -> list[bytes]:
    return [chunk async for chunk in chunks]
