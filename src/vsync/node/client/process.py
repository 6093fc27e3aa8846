"""The process: the application as the site knows it. Its calls go to the site, and what it is told goes to streams.

All groups of an application share one process, so its calls keep their order across them. When the process fails, it
fails in all of them, and the node starts another one for the next call.

Spec: Groups, the actions of processes.
Paper: Birman and Joseph 1987, sections 3.1 to 3.4 and 3.7.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import deque
from collections.abc import Callable, Iterator
from itertools import count
from typing import TYPE_CHECKING, Any, Final, Protocol, get_args

from msgspec.structs import replace

from vsync.effects import ProcessEvent, SiteEvent
from vsync.errors import LocalProtocolError
from vsync.messages import Primitive
from vsync.node import calls
from vsync.node.bodies import BODY_BYTES_MAX, ROOM_IN_CALLS, bodies_in, parcel_of
from vsync.node.client.membership import Membership, Work
from vsync.node.client.outbox import PARCEL, Outbox, Route, encode_body, too_large
from vsync.node.client.stream import Order, Stream
from vsync.node.events import Excluded, Message, NoGroup, Refused, StateLost, Unreadable, WrongCredentials
from vsync.node.settings import Settings
from vsync.node.waiters import Waiters
from vsync.requests import checked
from vsync.types import Address

if TYPE_CHECKING:
    from vsync.node.client.group import Group

STRANDED_SECONDS: Final = 1
"""After how long without a lease a process that is ending stops waiting for one."""

_HAPPENINGS: Final = {each.__name__: each for each in get_args(SiteEvent | ProcessEvent)}


class TurnedAway(Refused):
    """The member that was to give the state of this ``lineage`` is gone. The join can be tried again."""

    lineage = ""


_REFUSALS: Final = {"no group": NoGroup, "credentials": WrongCredentials, "lost": StateLost, "again": TurnedAway}


class Tap(Protocol):
    """What tools set, to see the notices of a process in their one order, and to take their messages to it."""

    def takes(self, sender: Address, body: bytes) -> bool: ...

    def told(self, notice: calls.Notice) -> None: ...


class Process:
    """A process, once it has been started. ``ended`` says why it has ended, if it has."""

    address: Address
    system: str
    line: calls.Line
    outbox: Outbox

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.ended = ""
        self.has_majority = True
        self.tap: Tap | None = None
        self.order = Order()  # of the groups that take turns
        self.memberships: dict[str, Membership] = {}
        self.joining: dict[str, bool] = {}  # the groups that it is joining, each with whether it takes turns
        self.groups: dict[Membership, Group] = {}  # those that the application has
        self.added: deque[Membership] = deque()  # what others have added it to, until the application asks
        self.inbox: Stream[Message | Unreadable] = Stream()
        self.monitors: dict[int, Stream[SiteEvent | ProcessEvent]] = {}
        self.flushed = 0  # how many of the parcels are known to have arrived
        self._ids = count(1)
        self._places = count(1)
        self._congested: frozenset[Address] = frozenset()
        self._is_stranded = False
        self._stranding: asyncio.TimerHandle | None = None
        self._on_majority: dict[Callable[[], object], None] = {}
        self._answers: dict[int, Any] = {}  # by the ids of the calls for which somebody waits; None until one has come
        self._giving_up: dict[int, str] = {}  # such a leave also ends what the process is added to meanwhile
        self._groups: dict[Address, Membership] = {}
        self._calling: set[object] = set()  # the tasks that wait in a call
        self._waiters = Waiters()
        self._early: list[calls.Notice] | None = []  # what it is told before it has its line

    async def start(self, access: calls.Access) -> None:
        """Wait until a site has started the process."""
        self.line = await access.start(self)
        self.outbox = Outbox(self.line)
        early, self._early = self._early, None
        for notice in early or ():
            self.told(notice)

    @property
    def is_flushed(self) -> bool:
        """Whether all its multicasts are known to have arrived."""
        return self.flushed == self.outbox.parcels

    # -- Calls ----------------------------------------------------------------------------------

    def must_run(self) -> None:
        """Raise ``Excluded`` if the process has ended."""
        if self.ended:
            raise Excluded(self.ended)

    def send(self, call: calls.Call) -> int:
        """Make a call, and return its id.  Errors: ``Excluded``; ``Refused`` for wrong arguments."""
        self.must_run()
        call = replace(fitting(call), id=next(self._ids))
        self.outbox.send()
        self.line.take(call)
        return call.id

    async def answer(self, id: int, *, patient: bool = True) -> Any:
        """Wait for the answer to a call that was just made; unless ``patient``, for None if the majority is lost.

        Errors: ``Refused``, ``Excluded``.
        """
        self._answers[id] = None
        try:
            await self.until(lambda: self._answers[id] is not None or (self._is_stranded and not patient))
        finally:
            answer = self._answers.pop(id)
        if isinstance(answer, calls.Refusal):
            error = _REFUSALS.get(answer.cause, Refused)(answer.reason)
            if isinstance(error, TurnedAway):
                error.lineage = answer.lineage
            raise error
        return answer

    async def ask(self, call: calls.Call) -> calls.Done:
        """Make a call, and wait until it is done."""
        done: calls.Done = await self.answer(self.send(call))
        return done

    async def until(self, is_so: Callable[[], object]) -> None:
        """Wait until something is so.  Errors: ``Excluded`` if the process has ended."""
        task = asyncio.current_task()
        self._calling.add(task)
        try:
            await self._waiters.until(lambda: self.ended or is_so())
        finally:
            self._calling.remove(task)
        self.must_run()

    def wake(self) -> None:
        """Let those in ``until`` look again."""
        self._waiters.wake()

    async def confirm(self) -> None:
        """Wait until the site holds a lease, which shows that this process is not excluded.  Errors: ``Excluded``."""
        while True:
            await self.until(lambda: self.has_majority)
            if await self.line.has_lease() and not self.ended:
                return

    @contextlib.contextmanager
    def watching_majority(self, on_change: Callable[[], object]) -> Iterator[None]:
        """Have a function called whenever ``has_majority`` changes, and when the process ends."""
        self._on_majority[on_change] = None
        self.line.watch_lease(True)
        try:
            yield
        finally:
            del self._on_majority[on_change]
            self.line.watch_lease(bool(self._on_majority))

    async def raise_watermark(self, name: str, value: int) -> calls.Watermark:
        """Wait until all sites know a watermark to be at least this value; 0 only reads it.

        A daemon of an older release has no watermarks: there, each reads as 0.  Errors: ``Excluded``.
        """
        if self.line.version < 2:
            return calls.Watermark(0, 0, 0)
        watermark: calls.Watermark = await self.answer(self.send(calls.Advance(name, value)))
        return watermark

    async def multicast(self, route: Route, data: bytes) -> None:
        """Begin a parcel with what the outbox has not added, when there is room. Cancelled, this sends nothing."""
        if len(data) > BODY_BYTES_MAX:
            raise too_large(data)
        self.outbox.send()
        await self.room(route[0])
        self.outbox.begin(route, data, may_go_alone=True)

    async def room(self, to: tuple[Address | None, ...] = ()) -> None:
        """Wait until the process may multicast to these destinations."""
        if self.ended or not self._has_room(to) or self.outbox.has_had_its_turn():
            await self._make_room(to)

    def post(self, route: Route, body: object) -> None:
        """Multicast at once, room or not: for replies, of which there are only as many as others wait for."""
        self.must_run()
        if not self.outbox.try_append(route, data := encode_body(body)):
            if len(data) > BODY_BYTES_MAX:
                raise too_large(data)
            self.outbox.begin(route, data)

    async def flush(self, *, patient: bool = True) -> None:
        """Wait until all destinations have got the multicasts so far; unless ``patient``, or the majority is lost."""
        parcels = self.outbox.parcels
        if await self.answer(self.send(calls.Flush()), patient=patient):
            self.flushed = max(self.flushed, parcels)

    async def between_events(self, name: str, work: Work) -> None:
        """Do some work when the reader of a group has handled all that has come so far; it waits meanwhile."""
        await self.memberships[name].interject(work, next(self._places))

    def end_turns(self, name: str) -> None:
        """Let the other groups in ``order`` wait no more for the reader of this one."""
        if membership := self.memberships.get(name):
            self.order.remove(membership)

    def give_up(self, name: str) -> int:
        """Leave a group whose events nobody reads any more, or stop joining it; return the id of that call."""
        if membership := self.memberships.pop(name, None):
            self._groups.pop(membership.address, None)
            self.order.remove(membership)
            membership.is_leaving = True
            membership.abandon()
            membership.end(self.ended)
            self._waiters.wake()
        self._giving_up[id := self.send(calls.Leave(name))] = name
        return id

    def second_over(self) -> None:
        """Have the process excluded if others have waited for too long. A state that is on its way excuses it."""
        is_excused = any([each.is_progressing() for each in self.memberships.values()])
        for stream in self._read():
            holds_up = self._is_full(stream) or (isinstance(stream, Membership) and stream.is_waited_for)
            seconds = stream.second_over(holds_up=holds_up and not is_excused)
            if seconds >= self.settings.unread_seconds_max:
                which = repr(stream.name) if isinstance(stream, Membership) else "its inbox or a monitor"
                reason = f"it has read no event of {which} for {seconds} s, and others had to wait"
                if isinstance(stream, Membership) and stream.is_in_a_routine:
                    reason = f"saving or loading the state of {which} has got no farther for {seconds} s"
                if self.line.version > 1:
                    self.line.take(calls.Stalled(reason))
                else:
                    self.line.fail(reason)

    # -- For the site ---------------------------------------------------------------------------

    def told(self, notice: calls.Notice) -> None:
        """Take a notice."""
        if self._early is not None:
            self._early.append(notice)
        elif type(notice) is calls.Messages:
            if len(notice.to) == 1 and (membership := self._groups.get(notice.to[0])):
                membership.put(notice, next(self._places))
            else:
                self._distribute(notice)
        elif type(notice) is calls.Done and notice.id == PARCEL:
            self.outbox.taken()
        else:
            self._told_rarely(notice)
            if self.tap:
                self.tap.told(notice)
        self._waiters.wake()

    def congested(self) -> list[Address]:
        """The destinations of which so much is unread that their senders have to wait.

        A reader that waits in a call of its own gets more room: else two members that answer each other could both
        wait for the other to read.
        """
        streams: dict[Address, Stream[Any]] = {self.address: self.inbox, **self._groups} if self._early is None else {}
        return [
            address
            for address, each in streams.items()
            if self._is_full(each) and (each.reader not in self._calling or self._is_full(each, ROOM_IN_CALLS))
        ]

    def unread(self) -> int:
        """How many events wait."""
        return sum(each.behind for each in self._read())

    # -- Helpers --------------------------------------------------------------------------------

    def _distribute(self, notice: calls.Messages) -> None:
        """Take messages for the process itself, or for several of its groups: each reaches all before the next."""
        to = dict.fromkeys(notice.to)
        groups = [self._groups[each] for each in to if each in self._groups]
        if len(groups) == 1:
            groups.pop().put(notice, next(self._places))
        for data in bodies_in(notice.bodies) if groups or self.address in to else ():
            streams: list[Stream[Any]] = [*groups]
            if self.address in to and not (self.tap and self.tap.takes(notice.sender, data)):
                streams.append(self.inbox)
            for stream in streams:
                stream.put(replace(notice, bodies=parcel_of([data])), next(self._places))

    def _told_rarely(self, notice: calls.Notice) -> None:
        if isinstance(notice, calls.Done):
            self._giving_up.pop(notice.id, None)
        match notice:
            case calls.Done(id) | calls.Refusal(id) | calls.Watermark(id) if id in self._answers:
                self._answers[id] = notice
            case calls.Refusal(id, reason) if id == PARCEL:
                asyncio.get_running_loop().call_soon(self.line.fail, f"a multicast was refused: {reason}")
            case calls.Joined(id, name) if id in self._answers or not (id or name in self._giving_up.values()):
                self._joined(notice)
            case calls.View() | calls.Configured() | calls.Save() | calls.Left() | calls.Demand() | calls.Received():
                if membership := self.memberships.get(notice.group):
                    membership.told(notice, next(self._places))
                    if membership.is_over:
                        self._groups.pop(membership.address, None)
            case calls.Happened(monitor, what, who, view, group) if monitor in self.monitors:
                fields = {"group": group, "process": who} if group else {"site": who}
                self.monitors[monitor].put(_HAPPENINGS[what](view=view, **fields), next(self._places))
            case calls.Ready(process, system):
                self.address, self.system = process, system
            case calls.Majority(heard) if heard != self.has_majority:
                self._majority_changed(heard)
            case calls.Backpressure(congested):
                self._congested = frozenset(congested)
            case calls.Excluded(reason):
                self._end(reason)

    def _majority_changed(self, is_present: bool) -> None:
        def strand() -> None:
            self._is_stranded = True
            self._waiters.wake()

        if self._stranding:
            self._stranding.cancel()
        self.has_majority, self._is_stranded = is_present, False
        self._stranding = None if is_present else asyncio.get_running_loop().call_later(STRANDED_SECONDS, strand)
        for on_change in list(self._on_majority):
            on_change()

    def _joined(self, joined: calls.Joined) -> None:
        membership = Membership(joined, self.address, self.line)
        self.memberships[joined.group] = self._groups[joined.address] = membership
        if joined.id and self.joining.get(joined.group):
            membership.takes_turns = True
            self.order.add(membership)
        if joined.id:
            self._answers[joined.id] = membership
        else:
            self.added.append(membership)

    def _end(self, reason: str) -> None:
        self.ended = reason
        self.outbox.drop()
        for stream in self._read():
            stream.end(reason)
        for on_change in list(self._on_majority):
            on_change()

    def _read(self) -> list[Stream[Any]]:
        """The streams that the application has to read."""
        return [self.inbox, *self.monitors.values(), *self.memberships.values()]

    def _is_full(self, stream: Stream[Any], times: int = 1) -> bool:
        return stream.unread_bytes > times * self.settings.unread_bytes_max

    def _has_room(self, to: tuple[Address | None, ...]) -> bool:
        return self.outbox.has_room() and (not self._congested or self._congested.isdisjoint(to))

    async def _make_room(self, to: tuple[Address | None, ...]) -> None:
        await asyncio.sleep(0)
        task = asyncio.current_task()
        await self.until(lambda: self._has_room(to) or self._waits_for_itself(task))
        if not self._has_room(to):
            raise Refused(
                f"expected the application to read its events, but {ROOM_IN_CALLS * self.settings.unread_bytes_max} "
                "bytes are unread, and the task that would read them multicasts: let another task do one of the two"
            )

    def _waits_for_itself(self, task: object) -> bool:
        """Whether this task would have to read, for the senders to go on."""
        return any(self._is_full(each, ROOM_IN_CALLS) and each.reader is task for each in self._read())


def fitting(call: calls.Call) -> calls.Call:
    """The call, if its arguments have their types.  Errors: ``Refused``."""
    try:
        return checked(call)
    except LocalProtocolError as error:
        raise Refused(str(error)) from None


def fitting_route(to: tuple[Address, ...], kind: Primitive) -> Route:
    """The route to these addresses, each once.  Errors: ``Refused`` for anything else."""
    if not all(type(each) is Address and each.names_something for each in to):
        fitting(calls.Multicast(to, kind, b""))
    return tuple(dict.fromkeys(to)), kind
