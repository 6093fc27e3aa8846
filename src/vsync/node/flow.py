"""Flow control: only those who send to a slow reader have to wait.

A group or a process is *congested* while it has a reader that is far behind. Each node announces its congested
destinations, and the others hold back new multicasts to those. The site goes on acknowledging what arrives, so nothing
else is held up. What was in flight at that moment is bounded by the windows of the senders.

A node of a release without this cannot be told. While one is in the view, a site with a slow reader also stops
acknowledging deliveries, which slows down everything that is sent to it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

from vsync.node.driver import Driver
from vsync.node.peers import Peers
from vsync.types import Address

POLL_SECONDS: Final = 0.01


class FlowControl:
    """``local`` has the congested destinations of one site of this system, ``congested`` those of all its view."""

    def __init__(self, driver: Driver, system: str, peers: Peers, announce: Callable[[], None]) -> None:
        self.local: tuple[Address, ...] = ()
        self.congested: frozenset[Address] = frozenset()
        self._driver = driver
        self._system = system
        self._peers = peers
        self._announce = announce
        self._check: asyncio.Handle | None = None
        self._loop = asyncio.get_running_loop()

    def check_soon(self) -> None:
        """Look at the readers of this site in the next turn of the loop, and then until none is behind."""
        self._check = self._check or self._loop.call_soon(self._check_readers)

    def update(self) -> None:
        """Tell the processes if the congested destinations have changed."""
        view = self._driver.site.views.view
        hellos = [self._peers.said_by(site, self._system) for site in view.sites] if view else []
        congested = frozenset(self.local).union(*(hello.congested for hello in hellos if hello))
        if congested != self.congested:
            self.congested = congested
            for client in list(self._driver.clients.values()):
                client.congestion_changed()

    def withholds_acknowledgements(self) -> bool:
        """Whether a reader here is behind, and a node in the view can be slowed down in no other way."""
        return bool(self.local) and self._peers.any_is_old(self._driver.site.views.current.sites)

    def _check_readers(self) -> None:
        local = tuple(sorted({each for client in self._driver.clients.values() for each in client.congested()}))
        self._check = self._loop.call_later(POLL_SECONDS, self._check_readers) if local else None
        if local != self.local:
            self.local = local
            self._announce()
            self.update()
