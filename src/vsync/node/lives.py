"""Lives: a node finds its cluster, runs a site there, and begins a new life whenever that site has ended.

A node also learns of failures sooner than by silence: when nobody listens at the address of a site any more.

Spec: Discovery (Restart).
Paper: Birman and Joseph 1987, sections 2.1 and 2.2.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import Counter
from collections.abc import Callable, Coroutine, Iterator
from typing import Any, Final

from msgspec.structs import replace

from vsync.actions import ActionTaken
from vsync.effects import OpenBulk
from vsync.errors import RemoteProtocolError
from vsync.messages import JoinRequest, Propounded
from vsync.node import bulk
from vsync.node.database import StorageError
from vsync.node.discovery import DiscoveryMachine
from vsync.node.driver import Client, Driver
from vsync.node.duties import Duties
from vsync.node.events import NOT_OPEN, Refused
from vsync.node.frames import (
    Bulk,
    Datagrams,
    Evict,
    Fetch,
    Frame,
    Hello,
    LeaseFrame,
    RaiseWatermark,
    Status,
    Summons,
    Testimony,
    WriteOff,
)
from vsync.node.leases import has_ended, lease_ms_of
from vsync.node.log import Log
from vsync.node.memory import Memory
from vsync.node.network import Clock, Connection, Network
from vsync.node.peers import REDIAL_SECONDS, Peers
from vsync.node.recorder import Recorder
from vsync.node.rescue import Rescue, remembered, testify
from vsync.node.settings import Settings
from vsync.node.watermarks import Watermarks
from vsync.protocols.lease import promise_ms
from vsync.protocols.witness import votes_of
from vsync.site import Site
from vsync.types import SITE_MAX
from vsync.wire.codec import decode

PATIENCE_SECONDS: Final = 5
"""How long a life waits for the other founders, or for its first view, before a new one tries."""


class SiteSupervisor:
    """The present life of a node, and what outlasts it. ``status`` answers whoever asks how the node is."""

    def __init__(self, settings: Settings, network: Network, status: Callable[[], dict[str, Any]]) -> None:
        self.settings = settings
        self.network = network
        network.clock = Clock(network.microseconds) if settings.steps else None
        self.status = status
        self.log = Log(settings.address)
        self.counts: Counter[str] = Counter()
        self.discovery = self._new_life(new=settings.new)
        self.peers = Peers(settings, network, self, self.discovery.hello(), self.log)
        self.memory = Memory(settings)
        self.watermarks = Watermarks(self.memory, self.peers)
        self.driver: Driver | None = None
        self.duties: Duties | None = None
        self.rescue: Rescue | None = None
        self.failure = ""  # why the node has closed by itself
        self._on_failure: Callable[[], None] = self.close
        self._testimonies: Recorder | None = None
        self.is_open = False
        self._changed = asyncio.Event()
        self._tasks: dict[asyncio.Task[None], None] = {}
        self._waited_seconds = 0
        self._waits_for = self._stays_for = ""
        self._is_done = False
        self._idle_since = 0.0  # since when no site has run here that could have granted a lease

    def recall(self) -> None:
        """Read the memory. A node that has been a site is not new, whatever it is told.  Errors: ``StorageError``."""
        self.memory.open()
        self.watermarks.adopt(self.memory.kept.watermarks)
        self.discovery.life = self.memory.kept.life or self.discovery.life
        self.discovery.new &= not self.memory.kept.system
        self.memory.keep_life(self.discovery.life)
        self.peers.tell(self._hello())

    def open(self, on_failure: Callable[[], None]) -> None:
        """Begin to look for the other nodes. ``on_failure`` closes the node, if it cannot store what it must."""
        self.is_open, self._on_failure = True, on_failure
        self._idle_since = asyncio.get_running_loop().time()
        for number in self.peers.others:
            self.start(self.peers.keep_dialling(number))
        self.reconsider()

    def clients(self) -> list[Client]:
        """The processes of the present site."""
        return list(self.driver.clients.values()) if self.driver else []

    async def closed(self) -> None:
        """Wait until all that ``close`` has ended is over."""
        await asyncio.gather(*self._tasks, return_exceptions=True)

    def close(self) -> None:
        """End the site, and all connections."""
        self.is_open = False
        self._changed.set()
        if self.driver:
            self.driver.end(self.failure or "the node is closed")
        if self._testimonies:
            self._testimonies.close()
        self.memory.close()
        self.peers.close()
        for task in self._tasks:
            task.cancel()

    def start(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Do something beside all else, until the node is closed."""
        task = asyncio.create_task(work)
        self._tasks[task] = None
        task.add_done_callback(self._tasks.pop)
        return task

    async def ready(self) -> Duties:
        """Wait for a site that knows the groups and has had a lease.

        Errors: ``Refused`` unless the node is open; ``StorageError``.
        """
        while self.is_open:
            driver = self.driver
            if self.duties and driver and not driver.ended and driver.site.groups.informed and driver.was_active:
                return self.duties
            self._changed.clear()
            await self._changed.wait()
        raise StorageError(self.failure) if self.failure else Refused(NOT_OPEN)

    async def stay_while_needed(self) -> None:
        """Say that this node is done, and wait while those that are not would be no majority on their own."""
        self._is_done = True
        self.reconsider()
        while self._needed_by():
            await asyncio.sleep(REDIAL_SECONDS)

    def waits_for(self) -> str:
        """Why the node cannot work, in words; empty if it can."""
        if self.driver and self.driver.site.groups.informed:
            lost = "more than half of its view; if they are lost, or have no directories, see `vsync go-on`"
            late = "a lease from more than half of its view; if round trips are that slow, raise lease_seconds"
            return "" if self.driver.check_activity() else late if self.driver.has_majority else lost
        if self.discovery.system:
            return "its first view"
        if running := [self.peers.others[number] for number, hello in self.peers.heard.items() if hello.system]:
            needs = f"a majority there, connections with all of their view, and under {SITE_MAX} views"
            return f"admission by {', '.join(sorted(running))}; that needs {needs}"
        absent = [address for number, address in self.peers.others.items() if number not in self.peers.heard]
        return f"{', '.join(absent) or 'the other nodes'} to found the cluster with"

    def second_over(self) -> None:
        """Give up a life that has waited for too long, and say what the node waits for."""
        self.peers.second_over()
        if self.duties:
            self.duties.second_over()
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
            self.peers.doubt()
            self._begin_anew(self.driver.ended)
        with self._storing():
            for hello in self.peers.heard.values():
                self.watermarks.adopt(hello.watermarks)
        if self.driver is None and self.is_open:
            self.discovery.seek(self.peers.heard)
            self._begin_site()
        if self.driver:
            self._admit(self.driver)
        with self._storing():
            self.memory.keep_life("" if self.discovery.system else self.discovery.life)
        self.review()
        if self.rescue:
            self.rescue.go_on()
        self._changed.set()

    def review(self) -> None:
        """Tell the other nodes how this one is now, and let the site act on what they have said."""
        if self.is_open:
            self.peers.tell(self._hello())
            if self.duties:
                self.duties.review()

    def raise_watermark(self, name: str, value: int) -> None:
        """Store a watermark, if it is greater than the present one, and announce it."""
        with self._storing():
            self.watermarks.adopt({name: value})
            self.review()

    def lease_frame_received(self, frame: LeaseFrame) -> None:
        """Hand the site what another node says about leases."""
        if self.duties:
            self.duties.leases.received(frame)

    def withholds_acknowledgements(self) -> bool:
        """Whether the site has to slow down nodes of an older release."""
        return self.duties is not None and self.duties.flow.withholds_acknowledgements()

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
        """Serve a connection that brings a question, an order or a state."""
        if isinstance(frame, Status):
            connection.send(Status(self.status()))
        elif isinstance(frame, WriteOff):
            refusal = self.rescue.write_off(frame.sites) if self.rescue else "it has no site"
            connection.send(replace(frame, refusal=refusal))
        elif isinstance(frame, Testimony):
            if self.rescue:
                self.rescue.testified(frame)
        elif isinstance(frame, Summons):
            self._testify(frame)
        elif isinstance(frame, Bulk) and self.driver and frame.system == self.discovery.system:
            bulk.take(connection, frame, self.driver)
        elif isinstance(frame, Fetch) and self.duties:
            self.duties.fetched(connection, frame)
        elif isinstance(frame, Evict):
            connection.send(replace(frame, refusal=self._evict(frame)))
        elif isinstance(frame, RaiseWatermark):
            if not (refusal := self.watermarks.refusal(frame.name, frame.value)):
                self.raise_watermark(frame.name, frame.value)
            connection.send(replace(frame, refusal=refusal))
        else:
            raise RemoteProtocolError(f"expected no {type(frame).__name__} here")

    def send(self, number: int, datagrams: list[bytes]) -> None:
        """Send datagrams of the site."""
        self.peers.send(number, Datagrams(datagrams))

    def has_stored(self, site: Site) -> bool:
        """Store what the site has promised; return whether that has worked."""
        with self._storing():
            self.memory.keep_site(self.discovery.system, site.who.incarnation, votes_of(site.views))
        return self.is_open

    def open_bulk(self, effect: OpenBulk) -> None:
        """Send a state, as long as this site and that of the joiner are there."""
        driver, address = self.driver, self.settings.nodes[effect.to.site]

        def is_needed() -> bool:
            return driver is not None and not driver.ended and not driver.site.views.is_outsider(effect.to)

        self.start(bulk.give(effect, self.discovery.system, address, self.network, is_needed))

    # -- Helpers --------------------------------------------------------------------------------

    @contextlib.contextmanager
    def _storing(self) -> Iterator[None]:
        """A node that cannot store a promise must not make it: it stops."""
        try:
            yield
        except StorageError as error:
            if self.is_open:
                self.failure = str(error)
                self.log.error("the node stops", reason=self.failure)
                self._on_failure()

    def _hello(self) -> Hello:
        ended = remembered(self.memory, self.discovery.site)
        unreached = () if self.discovery.system else self.peers.unreached()
        hello = replace(
            self.discovery.hello(),
            unreached=unreached,
            done=self._is_done,
            remembered=ended,
            lease_ms=self.settings.lease_ms,
            watermarks=self.watermarks.values,
        )
        return self.duties.described(hello) if self.duties else hello

    def _evict(self, order: Evict) -> str:
        """Exclude a process of this node, or stop sparing the silent site of another; else return why not."""
        if self.duties and self.duties.holders.give_up(order.process.at):
            return ""
        client = self.driver.clients.get(order.process) if self.driver else None
        if client is None:
            return f"it has no process {order.process}"
        client.fail("an operator has evicted it")
        return ""

    def _may_testify(self, summons: Summons) -> bool:
        """Whether the leases that an earlier site of this node may have granted allow this vote.  Spec: Lease."""
        if not isinstance(message := decode(summons.data), Propounded):
            return True
        idle_ms = (asyncio.get_running_loop().time() - self._idle_since) * 1000
        return all(
            site.site == self.settings.number
            or idle_ms >= promise_ms(lease_ms_of(site, self.peers, self.settings))
            or (self.settings.trusts_refusals and has_ended(site, summons.system, self.peers))
            for site in set(message.views[-1].sites).difference(message.proposal.view.sites)
        )

    def _testify(self, summons: Summons) -> None:
        def record(step: ActionTaken) -> None:
            self._testimonies = self._testimonies or (self._recorder(summons.system) if self.settings.steps else None)
            if self._testimonies:
                self._testimonies.stepped(step)
                self._testimonies.write()

        ended = remembered(self.memory, self.discovery.site)
        if ended and ended.system == summons.system and summons.witness in ended.sites and self._may_testify(summons):
            with self._storing():
                self.peers.send(summons.site.site, testify(self.memory, summons, record))

    def _recorder(self, system: str) -> Recorder | None:
        return Recorder(self.settings, system, self.log, self.network.clock) if self.settings.trace else None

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
            self._idle_since = asyncio.get_running_loop().time()
        if self.duties:
            self.duties.holders.close()
        self.driver, self.discovery, self._waited_seconds = None, self._new_life(new=False), 0
        self.rescue = self.duties = None

    def _begin_site(self) -> None:
        found = self.discovery
        if found.site is None:
            return
        if self._testimonies:
            self._testimonies.close()
            self._testimonies = None
        self.driver = driver = Driver(found.site, found.founding, self, self._recorder(found.system))
        self.duties = Duties(driver, found.system, self)
        self.rescue = Rescue(driver, found.system, self.peers)
        self.has_stored(driver.site)
        self.log.info("founds" if found.founding else "joins", site=found.site, system=found.system)
        driver.do(driver.site.found(driver.now_ms()) if found.founding else driver.site.join(found.sites))

    def _admit(self, driver: Driver) -> None:
        if view := driver.site.views.view:
            self.discovery.grant(self.peers.heard_lately(), view, driver.site.views.suspects)
            for site in self.discovery.given_up(self.peers.heard, view):
                driver.do(driver.site.received(site, JoinRequest(), driver.now_ms()))
