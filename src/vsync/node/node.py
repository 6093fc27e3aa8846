"""A node: a site inside the application's own process, and the calls with which the application begins.

Spec: VirtualSynchrony, MulticastService.
Paper: Birman and Joseph 1987, section 3.2.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Iterable
from pathlib import Path
from typing import Any, Final, Self

from vsync.effects import ProcessEvent, SiteEvent
from vsync.errors import InputError
from vsync.node.events import Excluded, Message, Refused, State, Unreadable
from vsync.node.group import Group
from vsync.node.lives import Lives
from vsync.node.membership import IS_LEAVING, Membership
from vsync.node.network import Network
from vsync.node.process import Process
from vsync.node.settings import Settings, settings_of
from vsync.node.status import Meter, Scrape
from vsync.node.stream import Stream
from vsync.types import Address

AGAIN_SECONDS: Final = 0.2
"""How long a joiner waits that was turned away by a member which is about to leave."""
LEAVE_SECONDS: Final = 5
"""How long the end of a block waits for the others. The process goes on leaving after that."""
LINGER_SECONDS: Final = 1
"""How long a node that closes waits until the others have what it has sent."""

To = str | Address | Iterable[str | Address]
"""Groups, by their names, and processes."""


class Node:
    """A node of a cluster: ``async with Node(address=..., cluster=[...]) as node``.

    Arguments: the fields of ``Settings``, and ``config``, a file with them; or ready ``settings``, and another
    ``network`` than the real one. Calls wait until the node has found its cluster.
    Errors: ``InputError`` for wrong settings, or if the node cannot listen.
    """

    def __init__(self, settings: Settings | None = None, network: Network | None = None, /, **given: Any) -> None:
        self.settings = settings or settings_of(given)
        self.address = self.settings.address
        self.number = self.settings.number
        self._lives = Lives(self.settings, network or Network(self.settings.keys), self.status)
        self._meter = Meter(self._lives)
        self._process: Process | None = None
        self._lost = ""  # why multicasts may be lost, if the application has not been told
        self._listening = contextlib.ExitStack()

    async def __aenter__(self) -> Self:
        settings, lives = self.settings, self._lives
        if settings.trace and not Path(settings.trace).parent.is_dir():
            raise InputError(f"{settings.trace}: expected a file in a folder that exists: make the folder")
        with contextlib.ExitStack() as listening:
            if settings.metrics:
                listening.callback(await Network().listen(settings.metrics, lambda: Scrape(self.status)))
            listening.callback(await lives.network.listen(settings.listen or settings.address, lives.peers.accept))
            self._listening = listening.pop_all()
        lives.open()
        lives.start(self._count_seconds())
        return self

    async def __aexit__(self, error: type[BaseException] | None, *_: object) -> None:
        try:
            if error is None:
                await self._finish()
            with contextlib.suppress(TimeoutError, Excluded):
                async with asyncio.timeout(LINGER_SECONDS):
                    if driver := self._lives.driver:
                        await driver.until(lambda: not driver.has_to_send())
        finally:
            self.abort()
            await self._lives.closed()

    def abort(self) -> None:
        """Stop at once, and tell nobody: for the others, this node has crashed."""
        self._listening.close()
        self._lives.close()

    # -- Groups ---------------------------------------------------------------------------------

    @contextlib.asynccontextmanager
    async def join(
        self, name: str, *, state: State | None = None, messages: Any = Any, credentials: str = "", create: bool = True
    ) -> AsyncIterator[Group]:
        """Be a member of a group while the block lasts. If this is cancelled, the process leaves again by itself.

        Arguments: ``state`` is loaded with that of the group before the block begins, and saved for later members;
        ``messages`` is the type of their bodies; with ``create``, the group is founded if there is none, and then asks
        for these ``credentials``.
        Errors: ``Refused``, ``StateLost``, ``Excluded``; whatever ``state.load`` raises.
        """
        while True:
            process, membership = await self._ask_to_join(name, state, messages, credentials, create)
            try:
                await process.until(membership.is_answered)
                if membership.address is None or membership.refusal:
                    raise Refused(f"cannot join {name!r}: {membership.refusal}")
                if membership.given != (IS_LEAVING,):
                    membership.load(may_found=create)
                    yield Group(process, membership, membership.address)
                    return
            finally:
                await self._abandon(process, membership)
            await asyncio.sleep(AGAIN_SECONDS)

    async def lookup(self, name: str) -> tuple[Address, ...]:
        """The members of a group as the site knows them now, oldest first; none if there is no such group."""
        group = (await self._lives.ready()).site.lookup(name)
        return group.view.members if group else ()

    @contextlib.asynccontextmanager
    async def monitor(self, name: str | None = None) -> AsyncIterator[AsyncIterator[SiteEvent | ProcessEvent]]:
        """Be told who joins, leaves or fails while the block lasts: in a group, or without a name, among the sites."""
        process = await self._running()
        monitors, ticket = process.site.monitors, next(process.tickets)
        if name is None:
            monitors.monitor_sites(ticket, owner=process.address)
        else:
            monitors.monitor_group(ticket, _named(process, name), owner=process.address)
        process.monitors[ticket] = Stream()
        try:
            yield process.monitors[ticket]
        finally:
            process.monitors.pop(ticket).end()
            if not process.ended:
                monitors.cancel(ticket)

    # -- Multicasts of clients, and to single processes -----------------------------------------

    async def cbcast(self, to: To, body: object) -> None:
        """Multicast to groups and processes, as ``Group.cbcast`` does; the sender need not be a member."""
        await self._multicast(to, body, "cbcast")

    async def abcast(self, to: To, body: object, *, uniform: bool = False) -> None:
        """The same for ``Group.abcast``."""
        await self._multicast(to, body, "uniform" if uniform else "abcast")

    async def gbcast(self, to: To, body: object) -> None:
        """The same for ``Group.gbcast``."""
        await self._multicast(to, body, "gbcast")

    async def flush(self) -> None:
        """Wait until all that was multicast has reached its destinations.  Errors: ``Excluded`` if it may not."""
        await (await self._sending()).flush()

    async def receive(self, messages: Any = Any) -> Message | Unreadable:
        """The next message that was sent to this process itself, not to one of its groups."""
        inbox = (await self._running()).inbox
        inbox.expect(messages)
        return await anext(inbox)

    # -- The node -------------------------------------------------------------------------------

    async def ready(self) -> None:
        """Wait until the node is in a view of its cluster."""
        await self._running()

    async def begin_anew(self) -> None:
        """Wait until the node is ready, and forget that earlier multicasts may be lost: the application knows."""
        await self._running()
        self._lost = ""

    async def stay_while_needed(self) -> None:
        """Tell the other nodes that this one is done, and wait while those that are not need it for their majority."""
        await self._lives.stay_while_needed()

    def address_of(self, who: Address) -> str:
        """The address of the node at which a process or a site is."""
        return self.settings.nodes[who.site]

    def status(self) -> dict[str, Any]:
        """How the node is: what ``vsync status --json`` shows."""
        return self._meter.status(self._process)

    # -- Helpers --------------------------------------------------------------------------------

    async def _running(self) -> Process:
        """The process; a new one if it has failed."""
        driver = await self._lives.ready()
        if self._process is None or self._process.ended:
            self._lives.counts = self._meter.counts(before := self._process)
            if before and before.flushed < before.multicasts:
                self._lost = before.ended
            self._process = Process(driver, self.settings)
        return self._process

    async def _sending(self) -> Process:
        """The process, for a call that comes after earlier multicasts.  Errors: ``Excluded``, once, if any is lost."""
        process = await self._running()
        lost, self._lost = self._lost, ""
        if lost:
            raise Excluded(f"earlier multicasts may be lost, for {lost}")
        return process

    async def _finish(self) -> None:
        """Wait until the multicasts have arrived, as long as they can."""
        if (process := self._process) and process.flushed < process.multicasts:
            with contextlib.suppress(Excluded):
                await process.flush(patient=False)
            if process.flushed < process.multicasts:
                self._lives.log.warning("the last multicasts may be lost", reason=process.ended or "no majority")

    async def _ask_to_join(
        self, name: str, state: State | None, messages: Any, credentials: str, create: bool
    ) -> tuple[Process, Membership]:
        if state is not None and not all(callable(getattr(state, method, None)) for method in ("save", "load")):
            raise Refused(f"expected a state with the methods save() and load(data); {type(state).__name__} came")
        process = await self._running()
        await process.until(lambda: name not in process.memberships or not process.memberships[name].is_abandoned)
        if name in process.memberships:
            raise Refused(f"cannot join {name!r}: this node is a member already")
        membership = Membership(name, state, messages, process.driver)
        process.join(membership, credentials, create=create)
        return process, membership

    async def _abandon(self, process: Process, membership: Membership) -> None:
        """Leave a group; wait for that if the process was a member, and a majority is there to agree."""
        membership.is_abandoned = True
        if process.ended:
            return
        self._lives.start(process.abandon(membership))
        if membership.view:
            with contextlib.suppress(TimeoutError, Excluded):
                async with asyncio.timeout(LEAVE_SECONDS):
                    await process.until(lambda: membership.is_over or not process.driver.has_majority)

    async def _multicast(self, to: To, body: object, kind: str) -> None:
        process = await self._sending()
        listed = [to] if isinstance(to, str | Address) else to
        addresses = [_named(process, each) if isinstance(each, str) else each for each in listed]
        await process.multicast(tuple(dict.fromkeys(addresses)), body, kind)

    async def _count_seconds(self) -> None:
        """Patience is counted in seconds in which this loop has run: a node that was stopped blames nobody for that."""
        while True:
            await asyncio.sleep(1)
            self._lives.second_over()
            self._meter.second_over(self._process)
            if self._process:
                self._process.second_over()


def _named(process: Process, name: str) -> Address:
    if not (group := process.site.groups.lookup(name)):
        raise Refused(f"expected the name of a group, but there is no group {name!r}: somebody has to join it first")
    return group.address
