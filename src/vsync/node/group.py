"""A group, as a member sees it: one stream of views and messages, and the calls of a member.

Spec: VirtualSynchrony, MulticastService.
Paper: Birman and Joseph 1987, sections 3.1 to 3.4.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping
from types import MappingProxyType

from vsync.node.events import Event, Refused, View
from vsync.node.membership import Membership
from vsync.node.process import Process
from vsync.types import Address


class Group:
    """What ``Node.join`` gives. ``async for event in group`` reads its events; the first is a view.

    ``name`` and ``address`` are those of the group, ``me`` is the address of this member. A multicast returns when the
    site has taken the message; it waits only while receivers are behind, and if it is cancelled, nothing is sent.
    Errors: each call raises ``Excluded`` if the member has failed, and ``Refused`` for what cannot be sent.
    """

    def __init__(self, process: Process, membership: Membership, address: Address) -> None:
        self.name = membership.name
        self.address = address
        self.me = process.address
        self._process = process
        self._membership = membership
        self._to = (address,)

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
    def behind(self) -> int:
        """How many events have not been read."""
        return self._membership.behind

    async def cbcast(self, body: object) -> None:
        """Multicast in causal order."""
        await self._process.multicast(self._to, body, "cbcast")

    async def abcast(self, body: object, *, uniform: bool = False) -> None:
        """Multicast in one order for all; a ``uniform`` message is delivered nowhere unless all survivors get it."""
        await self._process.multicast(self._to, body, "uniform" if uniform else "abcast")

    async def gbcast(self, body: object) -> None:
        """Multicast in one order with all other multicasts."""
        await self._process.multicast(self._to, body, "gbcast")

    async def flush(self) -> None:
        """Wait until all that this application has multicast is in the streams of all its destinations."""
        await self._process.flush()

    async def configure(self, key: str, value: str) -> None:
        """Set a part of the configuration, and wait until that is in the stream. Cancelled, it is set, too."""
        self._must_be_member()
        self._process.call(self._process.site.configure, self.address, key, value)
        await self._process.flush()

    async def kill(self) -> None:
        """Let all members fail, this one too: it gets ``Excluded`` as they do."""
        self._must_be_member()
        self._process.call(self._process.site.kill_group, self.address)
        await self._process.until(lambda: False)

    async def leave(self) -> None:
        """Leave the group before the block ends. The stream ends behind the last event for this member."""
        await self._process.leave(self._membership)

    def _must_be_member(self) -> None:
        if self._membership.is_leaving:
            raise Refused(f"expected a member of {self.name!r}, but this one has left: join again")
