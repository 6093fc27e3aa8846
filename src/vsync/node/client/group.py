"""A group as one member sees it: a stream of views and messages, and the calls that a member can make.

Spec: GroupService.
Paper: Birman and Joseph 1987, sections 3.1 to 3.4.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping
from types import MappingProxyType
from typing import Generic, get_args

from vsync.errors import Refused
from vsync.messages import Primitive
from vsync.node.client.exclusions import Reporting
from vsync.node.client.membership import Membership
from vsync.node.client.outbox import Route, encode_body
from vsync.node.client.process import Process
from vsync.node.values import calls
from vsync.node.values.events import Event, T, View
from vsync.types import Address


class Group(Generic[T]):
    """A membership in a process group. Get one from ``Node.join`` or ``Node.added``; do not construct it.

    ``async for event in group`` reads the group's events, beginning with a ``View``. Members that survive a view change
    together read the same messages before it. Cancelling a read loses no event, and reading raises ``Excluded`` if the
    member has failed.

    ``Group[T]`` sends and delivers bodies of type ``T``; a bare ``Group`` accepts any body. A body is anything that
    msgspec can encode, including addresses, up to just under 1 MiB.

    A multicast returns when the message is queued in this process, not when others have it. It waits only under
    backpressure from slow readers, and sends nothing if it is cancelled. Consecutive multicasts of the same kind in one
    event-loop iteration are batched.

    Attributes:
        name: The name of the group.
        address: The address of the group.
        me: The address of this member.
    """

    name: str
    address: Address
    me: Address

    def __init__(self, process: Process, membership: Membership) -> None:
        self.name = membership.name
        self.address = membership.address
        self.me = process.address
        self._process = process
        self._membership = membership
        self._reporting = membership.reporting = Reporting([process] if membership.is_plain else [])
        self._try_append = process.outbox.try_append
        self._routes: dict[str, Route] = {kind: ((self.address,), kind) for kind in get_args(Primitive)}

    def __aiter__(self) -> AsyncIterator[Event[T]]:
        return self._membership

    async def __anext__(self) -> Event[T]:
        return await anext(self._membership)

    @property
    def view(self) -> View:
        """The last view that was read; before the first read, the view in which this member joined."""
        assert self._membership.view is not None
        return self._membership.view

    @property
    def configuration(self) -> Mapping[str, str]:
        """The group's configuration, as of the last event that was read."""
        return MappingProxyType(self._membership.configuration)

    @property
    def brought_state(self) -> bool:
        """Whether this member kept its own state: it created the group, or all members that had the state are gone.

        It is also true for a member that joined without a ``state``, since no state is sent to such a member.
        """
        return self._membership.brought_state

    @property
    def behind(self) -> int:
        """The number of events that have arrived and have not been read."""
        return self._membership.behind

    # The three multicasts encode inline, because one more call for each message would cost throughput.

    async def cbcast(self, body: T) -> None:
        """Multicast in causal order: nobody delivers the message before one that its sender had sent or delivered.

        That includes ABCASTs and GBCASTs. To read several groups in this order, use ``Node.events``.

        Args:
            body: The content of the message.

        Raises:
            Refused: The body cannot be encoded, or is too large.
            Excluded: This member has failed.
        """
        route, data = self._routes["cbcast"], encode_body(body)
        if not self._try_append(route, data):
            with self._reporting:
                await self._process.multicast(route, data)

    async def abcast(self, body: T, *, uniform: bool = False) -> None:
        """Multicast in total order: all surviving members deliver ABCASTs in the same order.

        Args:
            body: The content of the message.
            uniform: Also guarantee that if any member delivers the message, even one that then crashes, all surviving
                members do. This adds latency.

        Raises:
            Refused: The body cannot be encoded, or is too large.
            Excluded: This member has failed.
        """
        route, data = self._routes["uniform" if uniform else "abcast"], encode_body(body)
        if not self._try_append(route, data):
            with self._reporting:
                await self._process.multicast(route, data)

    async def gbcast(self, body: T) -> None:
        """Multicast a message that is ordered with respect to all other multicasts, of any kind.

        Args:
            body: The content of the message.

        Raises:
            Refused: The body cannot be encoded, or is too large.
            Excluded: This member has failed.
        """
        route, data = self._routes["gbcast"], encode_body(body)
        if not self._try_append(route, data):
            with self._reporting:
                await self._process.multicast(route, data)

    async def flush(self) -> None:
        """Wait until every earlier multicast of this process, to any group, has reached its destinations' nodes.

        Raises:
            Excluded: This member has failed, so the multicasts may be lost.
        """
        with self._reporting:
            await self._process.flush()

    async def configure(self, key: str, value: str) -> None:
        """Set a key of the group's configuration, and wait until the ``Configured`` event has arrived here.

        The key is set even if the call is cancelled.

        Args:
            key: The key to set.
            value: Its new value.

        Raises:
            Refused: This member has left, or an argument is not a string.
            Excluded: This member has failed.
        """
        await self._require_member()
        with self._reporting:
            await self._process.ask(calls.Configure(self.name, key, value))

    async def add(self, process: Address) -> None:
        """Make another process a member, without a state transfer. It gets its ``Group`` from ``Node.added``.

        Args:
            process: The address of the process, as its ``Node.ready`` returns it. It needs no credentials.
                One that has failed while it was in no group may be accepted, and a later view then removes it.

        Raises:
            Refused: The process is a member already or is known to have failed, or this member has left.
            Excluded: This member has failed.
        """
        await self._require_member()
        with self._reporting:
            await self._process.ask(calls.Add(self.name, process))

    async def kill(self) -> None:
        """Make all members fail, including this one.

        Raises:
            Excluded: This is the normal outcome, as for all other members.
            Refused: This member has left.
        """
        await self._require_member()
        with self._reporting:
            await self._process.ask(calls.Kill(self.name))

    async def leave(self) -> None:
        """Leave the group before the ``async with`` block ends. Iteration stops after this member's last event.

        A member gives its state only to the joiners whose views it has read. So if it is the last one with the state,
        it should call this, and read until the events end. The process can join again once the block has ended.

        Raises:
            Excluded: This member has failed.
        """
        with self._reporting:
            await self._process.check_running()
        if not self._membership.is_over:
            self._membership.is_leaving = True
            with self._reporting:
                await self._process.ask(calls.Leave(self.name, reads_on=True))

    @property
    def _event_count(self) -> int:
        """The number of events that have arrived, read or not."""
        return self._membership.event_count

    async def _require_member(self) -> None:
        with self._reporting:
            await self._process.check_running()
        if self._membership.is_leaving:
            raise Refused(f"this process has left {self.name!r}: end that block, and join the group again")
