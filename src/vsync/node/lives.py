"""Lives: a node finds its cluster, runs a site there, and begins a new life whenever that site has ended.

A node also learns of failures sooner than by silence: when nobody listens at the address of a site any more.

Spec: Discovery (Restart).
Paper: Birman and Joseph 1987, sections 2.1 and 2.2.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import Any, Final

from msgspec.structs import replace

from vsync.effects import OpenBulk
from vsync.errors import RemoteProtocolError
from vsync.messages import JoinRequest
from vsync.node import bulk
from vsync.node.discovery import DiscoveryMachine
from vsync.node.driver import Driver
from vsync.node.events import Refused
from vsync.node.frames import Bulk, Frame, Hello, Status
from vsync.node.log import Log
from vsync.node.network import Connection, Network
from vsync.node.peers import REDIAL_SECONDS, Peers
from vsync.node.recorder import Recorder
from vsync.node.settings import Settings
from vsync.types import SITE_MAX

PATIENCE_SECONDS: Final = 5
"""How long a life waits for the other founders, or for its first view, before a new one tries."""


class Lives:
    """The present life of a node, and what outlasts it. ``status`` answers whoever asks how the node is."""

    def __init__(self, settings: Settings, network: Network, status: Callable[[], dict[str, Any]]) -> None:
        self.settings = settings
        self.network = network
        self.status = status
        self.log = Log(settings.address)
        self.counts: Counter[str] = Counter()
        self.discovery = self._new_life(new=settings.new)
        self.peers = Peers(settings, network, self, self.discovery.hello(), self.log)
        self.driver: Driver | None = None
        self.is_open = False
        self._changed = asyncio.Event()
        self._tasks: dict[asyncio.Task[None], None] = {}
        self._waited_seconds = 0
        self._waits_for = self._stays_for = ""
        self._is_done = False

    def open(self) -> None:
        """Begin to look for the other nodes."""
        self.is_open = True
        for number in self.peers.others:
            self.start(self.peers.keep_dialling(number))
        self.reconsider()

    async def closed(self) -> None:
        """Wait until all that ``close`` has ended is over."""
        await asyncio.gather(*self._tasks, return_exceptions=True)

    def close(self) -> None:
        """End the site, and all connections."""
        self.is_open = False
        self._changed.set()
        if self.driver:
            self.driver.end("the node is closed")
        self.peers.close()
        for task in self._tasks:
            task.cancel()

    def start(self, work: Coroutine[Any, Any, None]) -> None:
        """Do something beside all else, until the node is closed."""
        task = asyncio.create_task(work)
        self._tasks[task] = None
        task.add_done_callback(self._tasks.pop)

    async def ready(self) -> Driver:
        """Wait until there is a site that knows the groups.  Errors: ``Refused`` if the node is not open."""
        while self.is_open:
            if self.driver and not self.driver.ended and self.driver.site.groups.informed:
                return self.driver
            self._changed.clear()
            await self._changed.wait()
        raise Refused("expected a node that is open: make this call inside `async with Node(...) as node`")

    async def stay_while_needed(self) -> None:
        """Say that this node is done, and wait while those that are not would be no majority on their own."""
        self._is_done = True
        self.reconsider()
        while self._needed_by():
            await asyncio.sleep(REDIAL_SECONDS)

    def waits_for(self) -> str:
        """Why the node cannot work, in words; empty if it can."""
        if self.driver and self.driver.site.groups.informed:
            lost = "more than half of its view; if they have lost their memory, restart this node, too"
            return "" if self.driver.has_majority else lost
        if self.discovery.system:
            return "its first view"
        if running := [self.peers.others[number] for number, hello in self.peers.heard.items() if hello.system]:
            return f"admission by {', '.join(sorted(running))}; that needs a majority there, and under {SITE_MAX} views"
        absent = [address for number, address in self.peers.others.items() if number not in self.peers.heard]
        return f"{', '.join(absent) or 'the other nodes'} to found the cluster with"

    def second_over(self) -> None:
        """Give up a life that has waited for too long, and say what the node waits for."""
        self.peers.second_over()
        is_on_its_way = self.discovery.system and not (self.driver and self.driver.site.views.known)
        self._waited_seconds = self._waited_seconds + 1 if is_on_its_way else 0
        if self._waited_seconds > PATIENCE_SECONDS:
            self._begin_anew("it has got no view")
        self.reconsider()
        before, self._waits_for = self._waits_for, self.waits_for()
        if self._waits_for and self._waits_for != before:
            self.log.warning("not ready", waits_for=self._waits_for)
        before, self._stays_for = self._stays_for, self._needed_by() if self._is_done else ""
        if self._stays_for and self._stays_for != before:
            self.log.warning("done, but stays for the majority", of=self._stays_for)

    # -- For the peers and the driver -----------------------------------------------------------

    def reconsider(self) -> None:
        """Do what has become possible by what the nodes say of themselves, or by a new view."""
        if not self.is_open:
            return
        if self.driver and self.driver.ended:
            self.counts["exclusions"] += 1
            self._begin_anew(self.driver.ended)
        if self.driver is None:
            self.discovery.seek(self.peers.heard)
            self._begin_site()
        if self.driver:
            self._admit(self.driver)
        self.peers.tell(replace(self.discovery.hello(), done=self._is_done))
        self._changed.set()

    def nobody_listens(self, number: int) -> None:
        """Suspect the site of this node, if there is one in the view."""
        if (driver := self.driver) and not driver.ended and (view := driver.site.views.view):
            for site in view.sites:
                if site.site == number:
                    driver.do(driver.site.suspect(site, driver.now_ms()))

    def datagrams_received(self, hello: Hello, datagrams: list[bytes]) -> None:
        """Hand the site what a site of its own system has sent."""
        if self.driver and hello.system == self.discovery.system:
            self.driver.datagrams_received(datagrams)

    def asked(self, connection: Connection, frame: Frame) -> None:
        """Serve a connection that brings a question or a state."""
        if isinstance(frame, Status):
            connection.send(Status(self.status()))
        elif isinstance(frame, Bulk) and self.driver and frame.system == self.discovery.system:
            bulk.take(connection, frame, self.driver)
        else:
            raise RemoteProtocolError(f"expected no {type(frame).__name__} here")

    def send(self, number: int, datagrams: list[bytes]) -> None:
        """Send datagrams of the site."""
        self.peers.send(number, datagrams)

    def open_bulk(self, effect: OpenBulk) -> None:
        """Send a state, as long as this site and that of the joiner are there."""
        driver, address = self.driver, self.settings.nodes[effect.to.site]

        def is_needed() -> bool:
            return driver is not None and not driver.ended and not driver.site.views.is_outsider(effect.to)

        self.start(bulk.give(effect, self.discovery.system, address, self.network, is_needed))

    # -- Helpers --------------------------------------------------------------------------------

    def _new_life(self, *, new: bool) -> DiscoveryMachine:
        settings = self.settings
        return DiscoveryMachine(settings.digest, len(settings.cluster), settings.number, self.network.name(), new=new)

    def _needed_by(self) -> str:
        """The nodes of the view that are not done, if they are no majority of it."""
        driver, heard = self.driver, self.peers.heard
        if not driver or driver.ended or not driver.has_majority or not (view := driver.site.views.view):
            return ""
        busy = [self.peers.others[s.site] for s in view.sites if s.site in heard and not heard[s.site].done]
        return "" if 2 * len(busy) > len(view.sites) else ", ".join(busy)

    def _begin_anew(self, reason: str) -> None:
        self.log.warning("begins anew", reason=reason)
        if self.driver:
            self.driver.end(reason)
        self.driver, self.discovery, self._waited_seconds = None, self._new_life(new=False), 0

    def _begin_site(self) -> None:
        found = self.discovery
        if found.site is None:
            return
        recorder = Recorder(Path(self.settings.trace), found.system, self.log) if self.settings.trace else None
        self.driver = driver = Driver(found.site, found.founding, self, recorder)
        self.log.info("founds" if found.founding else "joins", site=found.site, system=found.system)
        driver.do(driver.site.found(driver.now_ms()) if found.founding else driver.site.join(found.sites))

    def _admit(self, driver: Driver) -> None:
        if view := driver.site.views.view:
            for site in self.discovery.grant(self.peers.heard, view):
                driver.do(driver.site.received(site, JoinRequest(), driver.now_ms()))
