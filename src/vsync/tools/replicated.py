"""Replicated data: each member has a copy of an item, and applies each update to it. Members read their own copies.

Spec: Recovery (Acknowledge), if the service has a log.
Paper: Birman and Joseph 1987, section 3.6.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterable
from typing import Any, Final, Generic, Protocol, TypeVar

from vsync.messages import Primitive
from vsync.node import Refused
from vsync.node.bodies import decoder_of, encoded
from vsync.tools.client import ANY, Client, T
from vsync.tools.cohorts import coordinated
from vsync.tools.entries import Entry, type_of_first
from vsync.tools.envelopes import OWN, raw
from vsync.tools.replies import ALL, Unanswered
from vsync.tools.request import Request
from vsync.tools.service import Service, plain

LOGGED: Final = OWN + "logged"
"""The entry that replies when the member has logged all that came before."""

#: The first chunk says what the others are; the first byte of a change that is kept, how it has gone.
CHECKPOINT, CHANGES = b"checkpoint", b"changes"
APPLIED, RAISED = b"+", b"!"


class Data(Protocol):
    """A copy. It may also have ``read(query)``; and ``checkpoint()``, which gives chunks, with ``restore(chunks)``."""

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
        """
        caller, watch, kind = await self.client.way_to(entry := f"update {self.name}")
        first = replies = await caller.ask(watch, entry, change, kind, ALL, returns)
        while replies.failed and LOGGED in watch.entries:
            replies = await caller.ask(watch, LOGGED, None, "cbcast", ALL)
        if not first:
            raise Unanswered(f"{entry!r} has no result, for the members have failed; their successors have it", first)
        result: T = first[0].body
        return result

    async def send(self, change: object) -> None:
        """Update, and go on at once. No later read misses the change, here or at whoever hears from this process."""
        await self.client.send(f"update {self.name}", change)

    async def read(self, query: object = None, *, returns: type[T] = ANY) -> T:
        """Ask one member."""
        return await self.client.call(f"read {self.name}", query, returns=returns)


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
        service.add_entry(f"update {name}", Entry(routine=self._update, body=self._change), updates)
        if read := getattr(self.data, "read", None):
            self._query = decoder_of(type_of_first(plain(read)))
            coordinated(service, name=f"read {name}", requires=reads)(lambda request: self._read(request.ask.body))
        service.states[f"item {name}"] = self

    async def current(self) -> D:
        """The copy, when it has all updates that this process has made or can know of. That takes no multicast."""
        await self.service.caught_up()
        return self.data

    async def read(self, query: object = None, *, returns: type[T] = ANY) -> T:
        """Read the own copy; but if reads are ordered, ask as any client does."""
        if self._reads != "cbcast" or not hasattr(self.data, "read"):
            return await super().read(query, returns=returns)
        await self.service.caught_up()
        result: T = decoder_of(returns)(raw(self._read(raw(query))))
        return result

    def chunks(self) -> list[bytes]:
        """A checkpoint; without a routine for that, all changes so far."""
        data: Any = self.data
        if self._changes is not None:
            return [CHANGES, *self._changes]
        chunks = list(data.checkpoint())
        if not all(isinstance(chunk, bytes | bytearray | memoryview) for chunk in chunks):
            raise Refused(f"expected chunks of bytes from checkpoint() of {self.name!r}: return a list of them")
        return [CHECKPOINT, *map(bytes, chunks)]

    def restore(self, chunks: list[bytes], changes: Iterable[bytes] = ()) -> None:
        """Make the copy anew.  Errors: what its routines raise, unless a change has raised the first time, too."""
        self.data = self._new()
        data: Any = self.data
        if chunks[0] == CHECKPOINT:
            data.restore(chunks[1:])
        changes = [*(chunks[1:] if chunks[0] == CHANGES else ()), *changes]
        self._changes = None if self._changes is None else changes
        for change in changes:
            with contextlib.suppress(Exception) if change.startswith(RAISED) else contextlib.nullcontext():
                data.update(decoder_of(self._change)(change[1:]))

    def save(self) -> bytes:
        return encoded(self.chunks())

    def load(self, data: bytes) -> None:
        self.restore(decoder_of(list[bytes])(data))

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
