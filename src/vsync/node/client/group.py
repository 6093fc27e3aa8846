"""A group, as a member sees it: one stream of views and messages, and the calls of a member.

Spec: VirtualSynchrony, MulticastService.
Paper: Birman and Joseph 1987, sections 3.1 to 3.4.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping
from types import MappingProxyType
from typing import get_args

from vsync.messages import Primitive
from vsync.node import calls
from vsync.node.client.membership import Membership
from vsync.node.client.outbox import Route
from vsync.node.client.process import Process
from vsync.node.events import Event, Refused, View
from vsync.types import Address


class Group:
    """What ``Node.join`` gives. ``async for event in group`` reads its events; the first is a view.

    ``name`` and ``address`` are those of the group, ``me`` is the address of this member. A multicast returns when the
    node has taken the message; it waits only while receivers are behind, and if it is cancelled, nothing is sent.
    Errors: each call raises ``Excluded`` if the member has failed, and ``Refused`` for what cannot be sent.
    """

    def __init__(self, process: Process, membership: Membership) -> None:
        self.name = membership.name
        self.address = membership.address
        self.me = process.address
        self.process = process
        self._membership = membership
        self._adds = process.outbox.adds
        self._routes: dict[str, Route] = {kind: ((self.address,), kind) for kind in get_args(Primitive)}

    def __aiter__(self) -> AsyncIterator[Event]:
        return self._membership

    async def __anext__(self) -> Event:
        return await anext(self._membership)

    @property
    def view(self) -> View:
        """The view that was read last; at the beginning, the first one."""
        assert self._membership.view is not None
        return self._membership.view

    @property
    def configuration(self) -> Mapping[str, str]:
        """The configuration after the events that were read."""
        return MappingProxyType(self._membership.configuration)

    @property
    def brought_state(self) -> bool:
        """Whether no member gave this one a state: it has created the group, or all who had the state are gone."""
        return self._membership.is_anew

    @property
    def behind(self) -> int:
        """How many events have not been read."""
        return self._membership.behind

    @property
    def came(self) -> int:
        """How many events there have been, read or not."""
        return self._membership.came

    async def cbcast(self, body: object) -> None:
        """Multicast in causal order."""
        route = self._routes["cbcast"]
        if data := self._adds(route, body):
            await self.process.multicast(route, data)

    async def abcast(self, body: object, *, uniform: bool = False) -> None:
        """Multicast in one order for all; a ``uniform`` message is delivered nowhere unless all survivors get it."""
        route = self._routes["uniform" if uniform else "abcast"]
        if data := self._adds(route, body):
            await self.process.multicast(route, data)

    async def gbcast(self, body: object) -> None:
        """Multicast in one order with all other multicasts."""
        route = self._routes["gbcast"]
        if data := self._adds(route, body):
            await self.process.multicast(route, data)

    async def flush(self) -> None:
        """Wait until all that this application has multicast has reached the nodes of all its destinations."""
        await self.process.flush()

    async def configure(self, key: str, value: str) -> None:
        """Set a part of the configuration, and wait until that is in the stream. Cancelled, it is set, too."""
        self._must_be_member()
        await self.process.ask(calls.Configure(self.name, key, value))

    async def add(self, process: Address) -> None:
        """Make another process a member, without the state; it gets the group from ``Node.added``."""
        self._must_be_member()
        await self.process.ask(calls.Add(self.name, process))

    async def kill(self) -> None:
        """Let all members fail, this one too: it gets ``Excluded`` as they do."""
        self._must_be_member()
        await self.process.ask(calls.Kill(self.name))

    async def leave(self) -> None:
        """Leave the group before the block ends. The stream ends behind the last event for this member."""
        self.process.must_run()
        if not self._membership.is_over:
            self._membership.is_leaving = True
            await self.process.ask(calls.Leave(self.name, reads_on=True))

    def _must_be_member(self) -> None:
        self.process.must_run()
        if self._membership.is_leaving:
            raise Refused(f"expected a member of {self.name!r}, but this one has left: join again")
