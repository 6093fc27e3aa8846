"""A node: the calls with which an application begins. Its site is in the same process, or in a daemon.

Spec: VirtualSynchrony, MulticastService.
Paper: Birman and Joseph 1987, section 3.2.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Iterable
from functools import cached_property
from pathlib import Path
from typing import Any, Self

from msgspec.structs import replace

from vsync.effects import ProcessEvent, SiteEvent
from vsync.messages import Primitive
from vsync.node import calls
from vsync.node.client.attached import Attached
from vsync.node.client.group import Group
from vsync.node.client.joining import join, member
from vsync.node.client.journal import Journal
from vsync.node.client.merged import MergedEvents
from vsync.node.client.process import Process, fitting_route
from vsync.node.client.state import transferable
from vsync.node.client.stream import Stream
from vsync.node.embedded import Embedded
from vsync.node.events import Excluded, Majority, Message, NoGroup, State, Unreadable, no_group
from vsync.node.log import Log
from vsync.node.network import Network
from vsync.node.settings import Settings, settings_of
from vsync.types import Address

To = str | Address | Iterable[str | Address]
"""Groups, by their names, and processes."""


class Node:
    """A node of a cluster: ``async with Node(address=..., cluster=[...]) as node``; or with ``socket=...``.

    Arguments: the fields of ``Settings``, and ``config``, a file with them; or ready ``settings``, and another
    network than the real one, or another ``Access``. Calls wait until the node has found its cluster.
    Errors: ``InputError`` for wrong settings, or if the node cannot listen or finds no daemon.
    """

    def __init__(
        self, settings: Settings | None = None, through: Network | calls.Access | None = None, /, **given: Any
    ) -> None:
        self.settings = settings = settings or settings_of(given)
        if through is None or isinstance(through, Network):
            through = Attached(settings.socket, through) if settings.socket else Embedded(settings, through)
        self._access: calls.Access = Journal(Path(settings.journal), through) if settings.journal else through
        self._process: Process | None = None
        self._starting = asyncio.Lock()
        self._lost = ""  # why multicasts may be lost, if the application has not been told
        self._clock: asyncio.TimerHandle | None = None

    @property
    def number(self) -> int:
        """The number of the node among those of its cluster, from 1."""
        return self._about.number

    @property
    def address(self) -> str:
        """Where the other nodes reach this one."""
        return self._about.nodes[self.number - 1]

    @property
    def cluster(self) -> tuple[str, ...]:
        """The addresses of all nodes, in the order of their numbers."""
        return self._about.nodes

    async def __aenter__(self) -> Self:
        await self._access.open()
        self._second_over()
        return self

    async def __aexit__(self, error: type[BaseException] | None, *_: object) -> None:
        try:
            if (process := self._process) and not process.is_flushed:
                process.outbox.send()
                if error is None:
                    await self._finish(process)
            await self._access.close()
        finally:
            self.abort()

    def abort(self) -> None:
        """Stop at once, and tell nobody: for the others, this node has crashed."""
        if self._clock:
            self._clock.cancel()
        self._access.abort()

    # -- Groups ---------------------------------------------------------------------------------

    @contextlib.asynccontextmanager
    async def join(
        self, name: str, *, state: State | None = None, messages: Any = Any, credentials: str = "", create: bool = True
    ) -> AsyncIterator[Group]:
        """Be a member of a group while the block lasts. If this is cancelled, the process leaves again by itself.

        Arguments: ``state`` is loaded with that of the group before the block begins, and saved for later members
        while this one is the oldest (see ``State``);
        ``messages`` is the type of their bodies; with ``create``, the group is founded if there is none, and then asks
        for these ``credentials``.
        Errors: ``Refused``, ``StateLost``, ``Excluded``; whatever ``state.load`` raises.
        """
        kept = None if state is None else transferable(state, name)
        process = await self._running()
        call = calls.Join(name, credentials, create, kept is not None)
        membership = await join(process, call, kept, messages, Log(self.address))
        async with member(process, membership) as group:
            yield group

    @contextlib.asynccontextmanager
    async def added(self, messages: Any = Any) -> AsyncIterator[Group]:
        """Wait until a member has added this process to a group (``Group.add``), and stay while the block lasts."""
        process = await self._running()
        await process.until(lambda: process.added)
        (membership := process.added.popleft()).expect(messages)
        async with member(process, membership) as group:
            yield group

    def events(self, messages: Any = Any) -> MergedEvents:
        """Read all groups of this process as one stream: ``async for group, event in node.events()``.

        Events come in the order of the site, which keeps causal and total order across groups. A message to the process
        itself comes with None for its group, and has the type ``messages``. The groups of services and of news are left
        to their own readers. While a group that is being joined loads its state, the stream waits.
        Errors: reading raises ``Excluded`` if the process fails.
        """
        return MergedEvents(self._running, messages)

    async def kill(self, name: str, *, credentials: str = "") -> None:
        """Let all members of a group fail. Who is none of them needs its credentials."""
        await (await self._running()).ask(calls.Kill(name, credentials))

    async def lookup(self, name: str) -> tuple[Address, ...]:
        """The members of a group as the site knows them now, oldest first; none if there is no such group."""
        return (await (await self._running()).ask(calls.Lookup(name))).members

    @contextlib.asynccontextmanager
    async def monitor(self, name: str | None = None) -> AsyncIterator[AsyncIterator[SiteEvent | ProcessEvent]]:
        """Be told who joins, leaves or fails while the block lasts: in a group, or without a name, among the sites."""
        process = await self._running()
        id = process.send(calls.Monitor(name))
        process.monitors[id] = Stream()
        try:
            await process.answer(id)
            yield process.monitors[id]
        finally:
            process.monitors.pop(id).end()
            if not process.ended:
                process.send(calls.Unmonitor(id))

    @property
    def has_majority(self) -> bool:
        """Whether the node holds a lease from the majority. To act on that safely, take a lock and use its token."""
        if (process := self._process) is None or process.ended:
            return False
        process.line.check_lease()
        return process.has_majority

    @contextlib.asynccontextmanager
    async def monitor_majority(self) -> AsyncIterator[AsyncIterator[Majority]]:
        """Be told when the majority is lost and when it is back, while the block lasts.

        A loss is told before the other nodes can exclude this one; if it is lost already, that is the first event.
        Errors: reading raises ``Excluded`` if the process fails.
        """
        process, events = await self._running(), Stream[Majority]()

        def changed() -> None:
            if process.ended:
                events.end(process.ended)
            else:
                events.put(Majority(process.has_majority), place=0)

        with process.watching_majority(changed):
            if not process.has_majority:
                changed()
            try:
                yield events
            finally:
                events.end()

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
        await (await self.process()).flush()

    async def receive(self, messages: Any = Any) -> Message | Unreadable:
        """The next message that was sent to this process itself, not to one of its groups."""
        inbox = (await self._running()).inbox
        inbox.expect(messages)
        return await anext(inbox)

    # -- The node -------------------------------------------------------------------------------

    async def ready(self) -> Address:
        """Wait until the node is in a view of its cluster; return the address of the application's process."""
        return (await self._running()).address

    async def begin_anew(self) -> None:
        """Wait until the node is ready, and forget that earlier multicasts may be lost: the application knows."""
        await self._running()
        self._lost = ""

    async def stay_while_needed(self) -> None:
        """Tell the other nodes that this one is done, and wait while those that are not need it for their majority."""
        await self._access.stay_while_needed()

    def spawn(self) -> Node:
        """Another process at the same site, which joins and fails on its own: ``async with node.spawn() as other``."""
        return Node(replace(self.settings, journal=""), self._access.another())

    async def process(self) -> Process:
        """For tools: the process, to multicast.  Errors: ``Excluded``, once, if an earlier multicast may be lost."""
        process = await self._running()
        lost, self._lost = self._lost, ""
        if lost:
            raise Excluded(f"earlier multicasts may be lost, for {lost}")
        return process

    def address_of(self, who: Address) -> str:
        """The address of the node at which a process or a site is."""
        return self._about.nodes[who.site - 1]

    def machine_of(self, who: Address) -> str:
        """The name of the machine on which a process or a site is. All nodes give the same answer."""
        return self._about.machines[who.site - 1]

    def status(self) -> dict[str, Any]:
        """How the node is: what ``vsync status --json`` shows."""
        return self._access.about().status

    # -- Helpers --------------------------------------------------------------------------------

    @cached_property
    def _about(self) -> calls.About:
        return self._access.about()

    async def _running(self) -> Process:
        """The process; a new one if it has failed."""
        while (before := self._process) is None or before.ended:
            async with self._starting:
                if self._process is before:
                    process = Process(self.settings)
                    await process.start(self._access)
                    self._process = process
                    self._lost = before.ended if before and not before.is_flushed else self._lost
        return before

    async def _finish(self, process: Process) -> None:
        """Wait until the multicasts have arrived, as long as they can."""
        with contextlib.suppress(Excluded):
            await process.flush(patient=False)
        if not process.is_flushed:
            Log(self.address).warning("the last multicasts may be lost", reason=process.ended or "no majority")

    async def _multicast(self, to: To, body: object, kind: Primitive) -> None:
        process = await self.process()
        listed = [to] if isinstance(to, str) or not isinstance(to, Iterable) else to
        addresses = tuple([await _named(process, each) if isinstance(each, str) else each for each in listed])
        route = fitting_route(addresses, kind)
        if data := process.outbox.adds(route, body):
            await process.multicast(route, data)

    def _second_over(self) -> None:
        self._clock = asyncio.get_running_loop().call_later(1, self._second_over)
        if self._process:
            self._process.second_over()


async def _named(process: Process, name: str) -> Address:
    if (membership := process.memberships.get(name)) and not membership.is_over:
        return membership.address
    if not (address := (await process.ask(calls.Lookup(name))).address):
        raise NoGroup(no_group(name))
    return address
