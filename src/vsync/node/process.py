"""The process: the application as the site knows it. Its calls go to the site, and what it is told goes to streams.

All groups of an application share one process, so its calls keep their order across them. When the process fails, it
fails in all of them, and the node starts another one for the next call.

Spec: Groups, the actions of processes.
Paper: Birman and Joseph 1987, sections 3.1 to 3.4 and 3.7.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from itertools import count
from typing import Any, Final

from vsync import effects
from vsync.effects import SiteEffect
from vsync.errors import LocalProtocolError
from vsync.messages import ProcessMessage
from vsync.node.bodies import encoded
from vsync.node.driver import Driver
from vsync.node.events import Configured, Excluded, Message, Refused, Unreadable, View
from vsync.node.membership import IS_LEAVING, Membership
from vsync.node.settings import Settings
from vsync.node.stream import EVENT_BYTES, TURN_SECONDS, Stream
from vsync.symbol_table import SymbolTable
from vsync.types import Address
from vsync.wire.sizes import weight

ROOM_IN_CALLS: Final = 4
"""How many times as much may be unread while the reader itself waits in a call."""


class Process:
    """A process at the site of this driver. ``ended`` says why it has ended, if it has."""

    def __init__(self, driver: Driver, settings: Settings) -> None:
        driver.started += 1
        self.driver = driver
        self.site = driver.site
        self.settings = settings
        self.address = self.site.who.process(driver.started)
        self.ended = ""
        self.is_joining = False
        self.memberships: dict[str, Membership] = {}
        self.inbox: Stream[Message | Unreadable] = Stream()
        self.monitors: dict[int, Stream[effects.SiteEvent | effects.ProcessEvent]] = {}
        self.tickets = count(1)
        self.multicasts = self.deliveries = 0
        self.flushed = 0  # how many of the multicasts are known to have arrived
        self._streams: dict[Address, Stream[Any]] = {self.address: self.inbox}  # by destination
        self._calling: list[object] = []  # the tasks that wait in a call
        self._flushing: set[int] = set()
        self._time = asyncio.get_running_loop().time
        self._turn_ends = 0.0
        driver.client = self
        driver.do(self.site.start(self.address))

    # -- Calls ----------------------------------------------------------------------------------

    def call(self, method: Callable[..., list[SiteEffect]], *arguments: Any, **named: Any) -> None:
        """Call the site for this process.  Errors: ``Excluded``; ``Refused`` for wrong arguments."""
        if self.ended:
            raise Excluded(self.ended)
        try:
            following = method(self.address, *arguments, **named)
        except LocalProtocolError as error:
            raise Refused(str(error)) from None
        self.driver.do(following)

    async def until(self, is_so: Callable[[], object]) -> None:
        """Wait until something is so.  Errors: ``Excluded`` if the process has ended."""
        task = asyncio.current_task()
        self._calling.append(task)
        try:
            await self.driver.until(lambda: self.ended or is_so())
        finally:
            self._calling.remove(task)
        if self.ended:
            raise Excluded(self.ended)

    async def multicast(self, to: tuple[Address, ...], body: object, kind: str) -> None:
        """Hand a message to the site, as soon as it has room. If this is cancelled, nothing is sent."""
        if self.ended or self._time() > self._turn_ends or self.site.groups.requests.is_full(self.address):
            await self._make_room()
        try:
            following = self.site.multicast(self.address, to, SymbolTable.of_bytes(encoded(body)), kind, more=True)
        except (LocalProtocolError, TypeError, ValueError, OverflowError, RecursionError) as error:
            raise Refused(f"this message cannot be sent: {error}") from None
        self.multicasts += 1
        if following:
            self.driver.do(following)
            if len(following) > 1:
                self._turn_ends = 0  # a multicast has begun: let it go out

    async def flush(self, *, patient: bool = True) -> None:
        """Wait until all destinations have got the multicasts so far; unless ``patient``, or the majority is lost."""
        ticket, multicasts = next(self.tickets), self.multicasts
        self._flushing.add(ticket)
        self.call(self.site.flush, ticket)
        await self.until(lambda: ticket not in self._flushing or (not patient and not self.driver.has_majority))
        if ticket not in self._flushing:
            self.flushed = max(self.flushed, multicasts)

    def join(self, membership: Membership, credentials: str, *, create: bool) -> None:
        """Ask to join a group; the membership gets a view or a refusal."""
        self.memberships[membership.name], self.is_joining = membership, True
        try:
            with_state = membership.state is not None
            self.call(self.site.join_group, membership.name, credentials, create=create, with_state=with_state)
        except Refused:
            del self.memberships[membership.name]
            raise

    async def leave(self, membership: Membership) -> None:
        """Leave a group, when the join is over."""
        await self.until(membership.is_answered)
        if not membership.is_leaving and not membership.is_over:
            membership.is_leaving = True
            self.call(self.site.leave_group, membership.address)
        await self.until(lambda: membership.is_over)

    async def abandon(self, membership: Membership) -> None:
        """Leave a group whose events nobody reads any more; joiners get their states from others."""
        try:
            await self.leave(membership)
            if membership.owed:
                self.call(self.site.state_withheld, membership.address)
            del self.memberships[membership.name]
        except Excluded:
            pass  # it is out of the group all the same

    def fail(self, reason: str) -> None:
        """Crash this process; its site goes on."""
        if not self.ended:
            self.driver.host.log.warning("the process is excluded", process=self.address, reason=reason)
            self.driver.host.counts["exclusions"] += 1
            self.driver.do(self.site.process_crashed(self.address))
            self.end(reason)

    def second_over(self) -> None:
        """Crash the process if others have waited for too long that it reads."""
        if not self.ended and self.address in self.site.transfers.waiting():
            self._while_it_waits()
        for stream in self._read():
            holds_up = self._is_full(stream) or (isinstance(stream, Membership) and stream.owed)
            stream.unread_seconds = stream.unread_seconds + 1 if holds_up else 0
            if stream.unread_seconds > self.settings.unread_seconds_max:
                which = repr(stream.name) if isinstance(stream, Membership) else "its inbox or a monitor"
                self.fail(f"it has read no event of {which} for {stream.unread_seconds - 1} s, and others had to wait")

    # -- For the driver -------------------------------------------------------------------------

    def told(self, effect: effects.ToProcess | effects.TakeState | effects.GiveState | effects.StateLost) -> None:
        """Take what the site tells the process."""
        if type(effect) is effects.Deliver:
            message = effect.message
            assert type(message) is ProcessMessage
            self.deliveries += 1
            for to in message.to:
                if stream := self._streams.get(to):
                    stream.put(message, message.payload.weight)
        elif type(effect) is not effects.RecordMulticast:
            self._told_rarely(effect)

    def note_configurations(self) -> None:
        """Note each group as it is when the site adds the process: that is told of it later, with all changes since."""
        joining = [each for each in self.memberships.values() if not each.is_answered()]
        self.is_joining = bool(joining)
        for membership in joining:
            group = self.site.groups.lookup(membership.name)
            if group and group.address != membership.address and self.address in group.view.members:
                membership.address, membership.configuration = group.address, dict(group.configuration)

    def is_behind(self) -> bool:
        """Whether so much is unread that the senders have to wait.

        A reader that waits in a call of its own gets more room: else two members that answer each other could both
        wait for the other to read.
        """
        return any(self._is_full(each, ROOM_IN_CALLS if each.reader in self._calling else 1) for each in self._read())

    def end(self, reason: str) -> None:
        """Note that the process has ended: so do all its streams and calls."""
        self.ended, self.driver.client = reason, None
        within = [each for each in self.memberships.values() if not each.is_over]
        if self.driver.recorder:
            self.driver.recorder.crashed(self.address, [m.address for m in within if m.is_leaving and m.address])
        streams: list[Stream[Any]] = [*within, self.inbox, *self.monitors.values()]
        for stream in streams:
            stream.end(reason)

    # -- Helpers --------------------------------------------------------------------------------

    def _told_rarely(self, effect: object) -> None:
        match effect:
            case effects.InstallView(view=view, group=Address() as group):
                membership, event = self._in(group), View(view.members, view.rank(self.address), view.id)
                self._streams[group], membership.view = membership, membership.view or event
                membership.put(event)
            case effects.Reconfigure(group=group, key=key, value=value):
                self._in(group).put(Configured(key, value))
            case effects.TakeState(group=group):
                self._in(group).asked_for_state(effect)
            case effects.GiveState(group=group, blocks=blocks, origin=origin):
                self._in(group).given, self._in(group).origin = blocks, origin
            case effects.StateLost(group=group, origin=origin):
                self._in(group).origin = origin
            case effects.Leave(group=group):
                self._streams.pop(group).end()
            case effects.Refuse(name=name, reason=reason):
                self.memberships[name].refusal = reason
                self.memberships[name].end()
            case effects.CompleteFlush(ticket=ticket):
                self._flushing.discard(ticket)
            case effects.Notify(ticket=ticket, event=happened) if ticket in self.monitors:
                self.monitors[ticket].put(happened)
            case effects.Kill(group=group):
                self.end(f"the group {self._in(group).name!r} was killed")
            case effects.LackDestinations(to=to):
                self.driver.host.log.warning("a message goes to nobody", to=to)

    def _while_it_waits(self) -> None:
        """A process that waits for a state cannot leave, so it turns joiners away; and only so much may wait for it."""
        for membership in self.memberships.values():
            for asked in list(membership.owed) if membership.is_abandoned else ():
                membership.give(asked, IS_LEAVING)
        told = [getattr(each, "effect", None) for each in self.site.transfers.inboxes[self.address].waiting]
        size = sum(EVENT_BYTES + weight(each.message.payload) for each in told if isinstance(each, effects.Deliver))
        if size > ROOM_IN_CALLS * self.settings.unread_bytes_max:
            self.fail(f"{size} bytes of messages came while it waited for a state: raise unread_bytes_max")

    def _in(self, group: Address) -> Membership:
        return next(each for each in self.memberships.values() if each.address == group)

    def _read(self) -> list[Stream[Any]]:
        """The streams that the application has to read."""
        return [self.inbox, *self.monitors.values(), *(m for m in self.memberships.values() if not m.is_abandoned)]

    def _is_full(self, stream: Stream[Any], times: int = 1) -> bool:
        return stream.unread_bytes > times * self.settings.unread_bytes_max

    async def _make_room(self) -> None:
        await asyncio.sleep(0)
        task, requests = asyncio.current_task(), self.site.groups.requests

        def has_room() -> bool:
            return not requests.is_full(self.address) and not self.is_behind()

        await self.until(lambda: has_room() or self._waits_for_itself(task))
        if self._waits_for_itself(task):
            raise Refused(
                f"expected the application to read its events, but {ROOM_IN_CALLS * self.settings.unread_bytes_max} "
                "bytes are unread, and the task that would read them multicasts: let another task do one of the two"
            )
        self._turn_ends = self._time() + TURN_SECONDS

    def _waits_for_itself(self, task: object) -> bool:
        """Whether this task would have to read, for the senders to go on."""
        return any(self._is_full(each, ROOM_IN_CALLS) and each.reader is task for each in self._read())
