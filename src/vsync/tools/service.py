"""A service: a member of a group that serves entries. Tools are added to it before it joins.

One task reads the events of the group. It tells the tools of each view, hands each request to its entry, and gives a
joiner the states of all tools. The services of one process take turns, in the order in which their events have come.

A service belongs to the process as which it has joined. Once that is excluded, so is each call of the service and of
its tools, although the node starts another process.

Spec: VirtualSynchrony, StateTransfer.
Paper: Birman and Joseph 1987, sections 3.2, 3.8 and 4.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager
from typing import Any, Self, TypeVar, overload

from vsync.messages import Primitive
from vsync.node import Excluded, Group, Message, Node, Refused, Unreadable, View
from vsync.node.bodies import decoder_of, encoded
from vsync.node.client.state import Transferable, at_once
from vsync.node.events import Event, State
from vsync.node.log import Log
from vsync.node.waiters import Waiters
from vsync.tools.beside import Work, beside
from vsync.tools.caller import Caller, Watch
from vsync.tools.client import SIGNAL, Client
from vsync.tools.departure import STAYS, Departure, is_lock_loss
from vsync.tools.divergence import OUTCOME, Doubts
from vsync.tools.entries import SECONDS, Entries, Entry, Routine, body_of
from vsync.tools.envelopes import ENTRIES, OWN, Answer, Ask, Envelope
from vsync.tools.request import Request
from vsync.tools.states import ServiceState
from vsync.types import Address

R = TypeVar("R", bound=Callable[..., Any])


class Service(Client):
    """``async with service`` is a member of the group of this name. It is a client of that, too.

    ``state`` is the application's own, as for ``Node.join``; change it only in entries that are plain functions.
    Errors: ``Excluded`` ends the block, and so does the error of a routine for views.
    """

    group: Group
    caller: Caller
    watch: Watch

    def __init__(self, node: Node, name: str, *, state: State | None = None, credentials: str = "") -> None:
        super().__init__(node, name)
        self.members: tuple[Address, ...] = ()
        self.credentials = credentials
        self.is_open = False
        # What tools add to, or replace.
        self.log = Log(node.address)
        self.waiters = Waiters()
        self.doubts = Doubts(self)
        self.entries = Entries(self.log, self.doubts.updated)
        self.states: dict[str, State] = {} if state is None else {"the application": state}
        self.expendable: set[str] = set()  # the states that mean nothing once all members have left
        self.is_logged = False
        self.chores: list[Work] = []  # they run while it is a member
        self.warm_ups: list[Work] = []  # a successor waits for them before it takes its place
        self.beginnings: list[Work] = []  # they run before the first event, if no member has given it a state
        self.on_copies: list[Callable[[Answer], object]] = []
        self.ranked: Callable[[tuple[Address, ...]], tuple[Address, ...]] = tuple
        self.way_in: Callable[[], AbstractAsyncContextManager[object]] = self.member
        self.door: Callable[[bool], AbstractAsyncContextManager[Group]] = self.join
        self._on_views: list[Callable[[View], object]] = []
        self._own = 0  # the number of its own last request that has come back
        self._is_stopped = False
        self._block = contextlib.AsyncExitStack()
        self._exclusion = ""  # why it is no member any more, although its process runs
        self.entry(lambda request: None if request.body else self.entries.required, name=ENTRIES)
        self.entry(self.doubts.asked, name=OUTCOME)
        self._departure = Departure(self)
        self.entry(self._departure.asked, name=STAYS)

    # -- Before it joins ------------------------------------------------------------------------

    @overload
    def entry(
        self,
        routine: R,
        *,
        name: str = ...,
        requires: Primitive | None = ...,
        quorum: int = ...,
        seconds: float | None = ...,
        updates: bool = ...,
    ) -> R: ...

    @overload
    def entry(
        self,
        *,
        name: str = ...,
        requires: Primitive | None = ...,
        quorum: int = ...,
        seconds: float | None = ...,
        updates: bool = ...,
    ) -> Callable[[R], R]: ...

    def entry(
        self,
        routine: Routine | None = None,
        *,
        name: str = "",
        requires: Primitive | None = None,
        quorum: int = 0,
        seconds: float | None = SECONDS,
        updates: bool = False,
    ) -> Any:
        """Make a routine an entry, under its own name or this one. What it returns is its reply; None a null reply.

        Arguments: ``requires`` is the only multicast that it takes; with a ``quorum``, only so many of the oldest
        members reply; its task is cancelled after so many ``seconds``. A plain routine that ``updates`` the state
        must succeed at all members or at none: a member at which it raises alone is excluded.
        """

        def add(routine: Routine) -> Routine:
            routine = plain(routine) if updates else routine
            entry = Entry(routine=routine, body=body_of(routine), seconds=seconds, quorum=quorum, updates=updates)
            self.add_entry(name or routine.__name__, entry, requires)
            return routine

        return add(routine) if routine else add

    def filter(self, routine: R) -> R:
        """Let a routine see each request first. It may change or answer it; to refuse it, raise, or return False."""
        self.entries.filters.append(plain(routine))
        return routine

    def on_view(self, routine: R) -> R:
        """Call a routine with each ``View``, in its place among the requests."""
        self._on_views.append(plain(routine))
        return routine

    def on_signal(self, name: str, routine: Callable[[], object]) -> None:
        """Call a routine when a client sends this signal."""
        self.entry(lambda request: routine(), name=SIGNAL + name, requires="abcast")

    # -- As a member ----------------------------------------------------------------------------

    async def __aenter__(self) -> Self:
        self.must_not_be_excluded()
        if hasattr(self, "group"):
            raise Refused(f"expected a new Service to join {self.name!r}; this one has the state of an earlier time")
        await self._block.enter_async_context(self.way_in())
        return self

    async def __aexit__(self, *error: Any) -> None:
        await self._block.__aexit__(*error)

    @property
    def me(self) -> Address:
        """The address of this member."""
        if not hasattr(self, "group"):
            self.must_be_open()
        return self.group.me

    @property
    def rank(self) -> int:
        """Its place among the ``members``, from 0; behind all of them, while it migrates."""
        return (*self.members, self.me).index(self.me)

    async def serve(self) -> None:
        """Be a member until ``stop`` is called, and the tasks that run by then have ended."""
        async with contextlib.nullcontext() if self.is_open else self:
            await self.until(lambda: self._is_stopped)
            if self.entries.tasks:
                await asyncio.wait(self.entries.tasks)

    def stop(self) -> None:
        """Let ``serve`` return."""
        self._is_stopped = True
        self.waiters.wake()

    async def until(self, is_so: Callable[[], object]) -> None:
        """Wait until something is so after an event.  Errors: ``Refused`` unless it is a member; ``Excluded``."""
        await self.waiters.until(lambda: not self.is_open or self._exclusion or is_so())
        self.must_be_open()

    async def caught_up(self) -> None:
        """Wait until the node holds a lease, and this member has served its own requests and all that has come.

        Its copies then have every update that had completed when this was called.  Errors: as for ``until``.
        """
        self.must_be_open()
        await self.caller.process.confirm()
        await self.drained()
        await self.doubts.settled()

    # -- For tools ------------------------------------------------------------------------------

    @property
    def transferable(self) -> Transferable:
        """The states of all tools, as they go to a joiner."""
        state = ServiceState(self) if type(self).save is Service.save else Transferable(self, self.name)
        state.takes_turns = True
        return state

    async def drained(self) -> None:
        """Wait until this member has served its own requests, and all that has come to its process."""
        own, came, group = self.watch.last, self.group.came, self.group
        await self.until(lambda: self._own >= own and group.came - group.behind >= came)

    def exclude(self, reason: str) -> None:
        """End the block of this service with ``Excluded``; the process goes on."""
        self._exclusion = reason
        self.waiters.wake()

    def must_not_be_excluded(self) -> None:
        """Raise ``Excluded`` if this service has joined, and has been excluded since."""
        if reason := self._exclusion or (hasattr(self, "caller") and self.caller.process.ended):
            raise Excluded(reason)

    def must_be_open(self) -> None:
        """Raise ``Excluded`` or ``Refused``, unless this is a member."""
        self.must_not_be_excluded()
        if not self.is_open:
            raise Refused(f"expected a member of {self.name!r}: make this call inside `async with service`")

    def add_entry(self, name: str, entry: Entry, requires: Primitive | None) -> None:
        """Add an entry.  Errors: ``Refused`` for a name in use, or when the service has joined."""
        if self.is_open:
            raise Refused(f"expected all entries and tools before {self.name!r} joins; {name!r} came afterwards")
        self.entries.add(name, entry, requires)

    def among_members(self, name: str, routine: Routine, kind: Primitive = "abcast") -> Callable[[object], int]:
        """Add an entry for members only; return the function that sends it a body, and gives the request's number."""

        def of_a_member(request: Request[Any]) -> Any:
            if request.sender not in self.group.view.members:
                raise Refused("expected a member; a client came")
            return routine(request)

        def post(body: object) -> int:
            self.must_be_open()
            return self.caller.post(self.watch, OWN + name, body, kind)

        self.add_entry(OWN + name, Entry(routine=of_a_member, body=body_of(routine)), kind)
        return post

    def join(self, create: bool) -> AbstractAsyncContextManager[Group]:
        """Join the group, with the states of the tools."""
        return self.node.join(self.name, state=self, messages=Envelope, credentials=self.credentials, create=create)

    @contextlib.asynccontextmanager
    async def member(self, *, create: bool = True) -> AsyncIterator[None]:
        """Join, and serve while the block lasts."""
        self.doubts.reset()
        async with self.door(create) as self.group:
            self.caller = Caller.of(self.group.process)
            self.watch = await self.caller.watch(self.name)
            self.watch.entries |= self.entries.required
            self._own, self.members, self.is_open = self.watch.last, (), True
            try:
                for beginning in self.beginnings if self.group.brought_state else ():
                    await beginning()
                self._take(await anext(self.group))
                async with beside(self._read, lambda: self.until(lambda: False), *self.chores):
                    try:
                        yield
                    except Exception as error:
                        if is_lock_loss(error) and not self.is_logged and self.states.keys() - self.expendable:
                            await self._departure.wait_for_another_holder()
                        raise
            finally:
                self.is_open = False
                self.group.process.end_turns(self.name)
                self.doubts.close()
                self.waiters.wake()
                await self.entries.cancel()

    def rank_anew(self) -> None:
        """Work out the members from the view of the group, and tell the tools."""
        self.members = self.ranked(self.group.view.members)
        for routine in self._on_views:
            routine(View(self.members, self.rank, self.group.view.number))

    def save(self) -> bytes:
        """The states of all tools, as bytes.  Errors: ``Refused`` if one of them has to wait for something."""
        return at_once(ServiceState(self).save_whole())

    def load(self, data: bytes) -> None:
        """Load the states of all tools from what ``save`` has given.  Errors: ``Refused`` for other tools."""
        at_once(ServiceState(self).load_whole(data))

    # -- Helpers --------------------------------------------------------------------------------

    async def _caller(self) -> Caller:
        self.must_not_be_excluded()
        return self.caller if hasattr(self, "caller") else await super()._caller()

    async def _read(self) -> None:
        async for event in self.group:
            self._take(event)
            if self.entries.has_started:
                self.entries.has_started = False
                self.group.process.outbox.expects_more = self.group.behind > 0  # so that replies travel together
                await asyncio.sleep(0)

    def _take(self, event: Event) -> None:
        match event:
            case Message(Ask() as ask, sender):
                self._own = max(self._own, ask.number) if sender == self.me else self._own
                request: Request[Any] = Request(ask, sender, self.members, self.caller.process)
                request.post = self.doubts.post
                self.entries.take(request)
            case Message(answer):
                for routine in self.on_copies:
                    routine(answer)
            case View():
                self.doubts.view_changed()
                self.rank_anew()
            case Unreadable(reason, sender):
                self.log.warning("a message is no request", group=self.name, sender=sender, reason=reason)
        self.waiters.wake()


def plain(routine: R) -> R:
    """A routine that has to be done before the next event.  Errors: ``Refused`` if it is ``async``."""
    if inspect.iscoroutinefunction(routine):
        raise Refused(f"expected a plain function, for the next event waits; {routine.__name__} is async")
    return routine


class Kept:
    """The state that is an attribute of a tool, of this type."""

    def __init__(self, owner: object, attribute: str, kind: Any) -> None:
        self._owner, self._attribute, self._decode = owner, attribute, decoder_of(kind)

    def save(self) -> bytes:
        return encoded(getattr(self._owner, self._attribute))

    def load(self, data: bytes) -> None:
        setattr(self._owner, self._attribute, self._decode(data))
