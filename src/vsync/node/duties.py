"""What a node does for its present site beside the multicast protocols: leases, flow control, states and watermarks.

All of these rest on what the nodes announce in their ``Hello``, and end with the site.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any, Protocol

from msgspec.structs import replace

from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.node import calls
from vsync.node.driver import Driver
from vsync.node.flow import FlowControl
from vsync.node.frames import Fetch, Frame, Hello
from vsync.node.holders import Holders
from vsync.node.leases import Leases
from vsync.node.network import Connection
from vsync.node.notices import Notices
from vsync.node.peers import Peers
from vsync.node.settings import Settings
from vsync.node.transfers import Key, Pipe, Upload
from vsync.node.watermarks import Watermarks
from vsync.types import Address


class Owner(Protocol):
    """The node."""

    settings: Settings
    peers: Peers
    watermarks: Watermarks

    def start(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]: ...

    def review(self) -> None: ...

    def raise_watermark(self, name: str, value: int) -> None: ...


class Duties:
    """The duties for the site of a driver in this system."""

    def __init__(self, driver: Driver, system: str, owner: Owner) -> None:
        self.driver = driver
        self.system = system
        self.settings = owner.settings
        self.start = owner.start
        self.leases = Leases(driver, system, owner.peers, owner.settings)
        self.holders = Holders(driver, system, owner.peers, owner.settings, owner.start)
        self.flow = FlowControl(driver, system, owner.peers, owner.review)
        self.uploads: dict[Key, Upload] = {}
        self._owner = owner
        self._views = driver.site.views
        self._raising: list[tuple[calls.Advance, Notices]] = []

    def described(self, hello: Hello) -> Hello:
        """The node's ``Hello``, with what it says of the site."""
        view = self._views.view
        return replace(hello, view=view.id if view else 0, congested=self.flow.local, awaiting=self.holders.awaiting())

    def review(self) -> None:
        """Act on the present votes and suspicions of the site, and on what the other nodes have announced."""
        if self.driver.ended or not self._views.known:
            return
        for site in sorted((spared := self.holders.spared()) - self._views.spared):
            event = "a silent node is spared for a state transfer; see `vsync evict`"
            self.driver.host.log.warning(event, peer=self.settings.nodes[site.site])
        self.leases.review(spared)
        self.flow.update()
        for call, notices in [each for each in self._raising if self._is_complete(each[0])]:
            self._raising.remove((call, notices))
            value = self._owner.watermarks.values.get(call.name, 0)
            notices.say(calls.Watermark(call.id, value, self._owner.peers.network.microseconds()))

    def second_over(self) -> None:
        """End the streams that are stuck, and look at the readers."""
        for upload in list(self.uploads.values()):
            upload.second_over(self.settings.unread_seconds_max)
        self.flow.check_soon()

    def resign(self, reason: str) -> None:
        """End the site, and tell the others that they need not wait for its lease to run out."""
        self.driver.end(reason)
        self.leases.give_back()

    # -- For the processes ----------------------------------------------------------------------

    def lease_seconds(self) -> float:
        """For how long the site is certain to stay; 0 if it has no lease."""
        if not self.driver.check_activity():
            return 0
        return min((self.driver.lease_ends_ms - self.driver.now_ms()) / 1000, self.settings.lease_seconds)

    def raise_watermark(self, call: calls.Advance, notices: Notices) -> None:
        """Raise a watermark, and answer when all sites have it.  Errors: ``LocalProtocolError`` past a limit."""
        if refusal := self._owner.watermarks.refusal(call.name, call.value):
            raise LocalProtocolError(refusal)
        self._raising.append((call, notices))
        self._owner.raise_watermark(call.name, call.value)

    def forget_raises(self, notices: Notices) -> None:
        """Answer no more raises of a process that has ended."""
        self._raising = [each for each in self._raising if each[1] is not notices]

    # -- For state streams ----------------------------------------------------------------------

    def may_stream(self) -> bool:
        """Whether all nodes of the view know state streams."""
        return not self._owner.peers.any_is_old(self._views.current.sites)

    def is_in_view(self, site: Address) -> bool:
        """Whether this site runs, and has not excluded the other."""
        return not self.driver.ended and not self._views.is_outsider(site)

    async def connect(self, site: Address, on_frame: Callable[[Connection, Frame], None]) -> Connection:
        """Open a connection to the node of a site, which may be this one.  Errors: ``OSError``."""
        if site == self._views.who:
            return Pipe.between(on_frame, self.fetched)
        network = self._owner.peers.network
        await network.dial(self.settings.nodes[site.site], connection := Connection(on_frame, network.clock))
        return connection

    def fetched(self, connection: Connection, frame: Frame) -> None:
        """Serve the first frame of a joiner.  Errors: ``RemoteProtocolError`` if there is no state for it."""
        if not isinstance(frame, Fetch) or frame.system != self.system:
            raise RemoteProtocolError("a state was fetched from another run of the cluster")
        if not (upload := self.uploads.get((frame.group, frame.view, frame.donor, frame.joiner))):
            raise RemoteProtocolError(f"there is no state of {frame.group!r} for {frame.joiner} any more")
        upload.attach(connection, frame)

    def _is_complete(self, call: calls.Advance) -> bool:
        views, watermarks = self._views, self._owner.watermarks
        return not call.value or watermarks.is_complete(call.name, call.value, self.system, views.current, views.who)
