"""An embedded site: it runs in this event loop, and serves processes directly. A daemon has one, too.

Paper: Birman and Joseph 1987, section 4.
"""

from __future__ import annotations

import asyncio
import contextlib
from functools import partial
from pathlib import Path
from typing import Any, Final

from vsync.errors import InputError
from vsync.node import calls
from vsync.node.attendant import ProcessProxy
from vsync.node.events import NOT_OPEN, Refused
from vsync.node.lives import SiteSupervisor
from vsync.node.network import Network
from vsync.node.settings import Settings
from vsync.node.status import Answering, Meter, scraped

LINGER_SECONDS: Final = 1
"""How long a node that closes waits until the others have what it has sent."""


class Embedded:
    """The ``Access`` to a site with these settings."""

    def __init__(self, settings: Settings, network: Network | None = None) -> None:
        self.settings = settings
        self.lives = SiteSupervisor(settings, network or Network(settings.keys), self.status)
        self._meter = Meter(self.lives)
        self._opened = contextlib.ExitStack()

    def status(self) -> dict[str, Any]:
        """How the node is."""
        return self._meter.status()

    def about(self) -> calls.About:
        """What an application may know of the node."""
        nodes = tuple(self.settings.nodes.values())
        machines = tuple(map(self.settings.machine_of, nodes))
        return calls.About(self.settings.number, nodes, machines, self.status(), calls.VERSION)

    async def open(self) -> None:
        """Listen, and look for the others.  Errors: ``InputError`` for a port, a folder or the memory."""
        settings, lives = self.settings, self.lives
        if settings.trace and not Path(settings.trace).parent.is_dir():
            raise InputError(f"{settings.trace}: expected a file in a folder that exists: make the folder")
        with contextlib.ExitStack() as opened:
            opened.callback(lives.close)
            lives.recall()
            if settings.metrics:
                opened.callback(
                    await Network().listen(settings.metrics, lambda: Answering(partial(scraped, self.status)))
                )
            opened.callback(await lives.network.listen(settings.listen or settings.address, lives.peers.accept))
            self._opened = opened.pop_all()
        lives.open(on_failure=self.abort)
        lives.start(self._count_seconds())

    async def start(self, hearer: calls.NoticeListener, version: int = calls.VERSION) -> ProcessProxy:
        """Start a process that speaks this version of the calls, when the site is ready."""
        return ProcessProxy(await self.lives.ready(), hearer, version)

    def another(self) -> calls.Access:
        """The access for a further process."""
        return SharedSiteAccess(self)

    async def stay_while_needed(self) -> None:
        """Tell the other nodes that this one is done, and wait while they need it for their majority."""
        await self.lives.stay_while_needed()

    async def close(self) -> None:
        """Send what is left, and stop."""
        try:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(LINGER_SECONDS):
                    if driver := self.lives.driver:
                        await driver.waiters.until(lambda: not driver.has_to_send())
            if self.lives.is_open and (duties := self.lives.duties):
                duties.resign("the node is closed")
        finally:
            self.abort()
            await self.lives.closed()

    def abort(self) -> None:
        """Stop at once."""
        self._opened.close()

    async def _count_seconds(self) -> None:
        """Patience is counted in seconds in which this loop has run: a node that was stopped blames nobody for that."""
        while True:
            await asyncio.sleep(1)
            self.lives.second_over()
            self._meter.second_over()
            for client in self.lives.clients():
                client.second_over()


class SharedSiteAccess:
    """The ``Access`` to a site that somebody else opens and closes."""

    def __init__(self, site: Embedded) -> None:
        self.about, self.another = site.about, site.another
        self._site = site
        self._attendant: ProcessProxy | None = None
        self._is_open = False

    async def open(self) -> None:
        """Let processes start."""
        self._is_open = True

    async def start(self, hearer: calls.NoticeListener) -> ProcessProxy:
        """Start a process, when the site is ready."""
        await self._site.lives.ready()
        if not self._is_open:
            raise Refused(NOT_OPEN)
        self._attendant = await self._site.start(hearer)
        return self._attendant

    async def stay_while_needed(self) -> None:
        """The site stays."""

    async def close(self) -> None:
        """Let the site take the last calls, and end the process."""
        await asyncio.sleep(0)
        self.abort()

    def abort(self) -> None:
        """End the process."""
        self._is_open = False
        if self._attendant:
            self._attendant.fail("")
