"""The supervisor: a node finds its cluster, runs a site in it, and starts a new site whenever that one has ended.

It also detects some failures faster than a timeout would: when the port of a site refuses connections.

Spec: Discovery (Restart), MajorityRestart.
Paper: Birman and Joseph 1987, sections 2.1 and 2.2.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import Counter
from collections.abc import Callable, Coroutine, Iterator
from typing import Any, Final

from msgspec.structs import replace

from vsync.effects import OpenBulk
from vsync.errors import InputError
from vsync.messages import JoinRequest
from vsync.node.host.log import Log
from vsync.node.host.metrics import HISTOGRAMS, Histogram
from vsync.node.lifecycle import majority_restart
from vsync.node.lifecycle.discovery import DiscoveryMachine
from vsync.node.lifecycle.roster import Roster
from vsync.node.net.network import Clock, Connection, Network
from vsync.node.net.peers import REDIAL_SECONDS, Peers
from vsync.node.site import bulk, resignation
from vsync.node.site.driver import Client, Driver
from vsync.node.site.quorum_recovery import QuorumRecovery, remembered
from vsync.node.site.recorder import SiteRecorder
from vsync.node.site.site_services import SiteServices
from vsync.node.site.watermarks import Watermarks
from vsync.node.site.witnesses import Witnesses
from vsync.node.storage.database import StorageError
from vsync.node.storage.persistent_state import PersistentState
from vsync.node.supervision import readiness, restart_policy
from vsync.node.supervision.dispatch import dispatch
from vsync.node.supervision.node_changes import NodeChanges
from vsync.node.supervision.roster_keeper import RosterKeeper
from vsync.node.values.events import NOT_OPEN, Refused
from vsync.node.values.frames import (
    NODES_VERSION,
    VERSIONS,
    Frame,
    Hello,
    LeaseFrame,
    Remembered,
    Status,
    Tunnel,
)
from vsync.node.values.settings import Settings, normalized
from vsync.node.values.watermark_names import VIEW
from vsync.site import Site
from vsync.types import NUMBER_MAX, Address

JOIN_TIMEOUT_SECONDS: Final = 5
"""How long an attempt waits for the bootstrap to complete, or for its first view, before the node tries again."""


class SiteSupervisor:
    """The current site of a node, and all that survives its end. ``status`` answers status requests."""

    def __init__(self, settings: Settings, network: Network, status: Callable[[], dict[str, Any]]) -> None:
        self.settings = settings
        self.network = network
        network.clock = Clock(network.microseconds) if settings.steps else None
        self.status = status
        self.log = Log(settings.address)
        self.counts: Counter[str] = Counter()
        self.latencies = {name: Histogram() for name in HISTOGRAMS}
        self.roster = Roster(settings)
        self.discovery = self.new_attempt(new=settings.new)
        self.peers = Peers(self.roster, network, self, self.discovery.hello(), self.log)
        self.send_datagram = self.peers.send_datagram
        self.storage = PersistentState(self.roster, self.latencies["disk_seconds"])
        self.watermarks = Watermarks(self.storage, self.peers)
        self.changes = NodeChanges(self.roster, self.peers)
        self._keeper = RosterKeeper(self)
        self.witnesses = Witnesses(self.storage, self.peers, self._recorder)
        self.driver: Driver | None = None
        self.services: SiteServices | None = None
        self.recovery: QuorumRecovery | None = None
        self.accept_tunnel: Callable[[Connection, Tunnel], None] | None = None
        self.failure = ""  # why the node has shut itself down, if it has
        self._on_failure: Callable[[], None] = self.close
        self._on_removal: Callable[[], None] = self.close
        self.version_max = VERSIONS[1]  # a simulation lowers it, to have nodes without the later features
        self.is_open = False
        self._changed = asyncio.Event()
        self._tasks: dict[asyncio.Task[None], None] = {}
        self._waited_seconds = self._stranded_seconds = 0
        self._waits_for = self._stays_for = ""
        self._is_done = self._is_leaving = False
        self._address = normalized(settings.address)

    def load_state(self) -> None:
        """Read the persistent state. A node that has been a site before ignores the setting ``new``."""
        self.storage.open()
        self.watermarks.load()
        stored, discovery, roster = self.storage.stored, self.discovery, self.roster
        discovery.cluster, discovery.listed, discovery.number = roster.cluster, roster.listed, roster.number
        discovery.attempt = stored.attempt or discovery.attempt
        discovery.new &= not stored.system
        self.storage.store_attempt(self.discovery.attempt)
        self.announce()

    def open(self, on_failure: Callable[[], None], on_removal: Callable[[], None]) -> None:
        """Start dialling the other nodes. The callbacks close the node if its storage fails, or it is removed."""
        self.is_open, self._on_failure, self._on_removal = True, on_failure, on_removal
        self.witnesses.idle_since = asyncio.get_running_loop().time()
        self._keeper.open()
        self.reconsider()

    @property
    def is_removed(self) -> bool:
        """Whether the node has been removed from its cluster."""
        return self.roster.is_removed or self._keeper.is_removed

    def clients(self) -> list[Client]:
        """Return the processes of the current site."""
        return list(self.driver.clients.values()) if self.driver else []

    async def closed(self) -> None:
        """Wait until the tasks that ``close`` has cancelled have finished."""
        await asyncio.gather(*self._tasks, return_exceptions=True)

    async def resign(self) -> None:
        """End the site, and let it vote for a view without it. The node starts no other site."""
        if not self.is_open or not (services := self.services):
            self._is_leaving = True
            return
        site, system = services.driver.site, self.discovery.system
        if not self._is_leaving:
            self._is_leaving, self.witnesses.idle_since = True, asyncio.get_running_loop().time()
            services.resign(self.failure or "the node is closed")
            self.storage.keep_in_memory()
            self.store_votes(site)
            self.review()
        if view := site.agreed_view():
            await resignation.until_released(site.who, system, view, self.peers, self.settings.lease_seconds)

    def close(self) -> None:
        """End the site, and close all connections."""
        self.is_open = False
        self._changed.set()
        if self.driver:
            self.driver.end(self.failure or "the node is closed")
        self.witnesses.close()
        self.storage.close()
        self.peers.close()
        for task in self._tasks:
            task.cancel()

    def start(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Run a background task until the node is closed."""
        task = asyncio.create_task(work)
        self._tasks[task] = None
        task.add_done_callback(self._tasks.pop)
        return task

    async def ready(self) -> SiteServices:
        """Wait for a site that knows the groups and has had a lease.

        Raises ``Refused`` if the node is not open, and ``StorageError`` if it has stopped for that reason, or
        ``InputError`` because it was removed.
        """
        while self.is_open:
            driver = self.driver
            if driver and driver.processes_started == NUMBER_MAX:
                driver.end("the site has used all numbers for processes")
            if self.services and driver and not driver.ended and driver.site.has_directory() and driver.was_active:
                return self.services
            self._changed.clear()
            await self._changed.wait()
        if self._keeper.is_removed:
            raise InputError(self.failure)
        raise StorageError(self.failure) if self.failure else Refused(NOT_OPEN)

    async def stay_while_needed(self) -> None:
        """Announce that this node is done, and wait while the nodes that are not would lack a majority without it."""
        self._is_done = True
        self.reconsider()
        while self._needed_by():
            await asyncio.sleep(REDIAL_SECONDS)

    def waits_for(self) -> str:
        """Return why the node cannot work, with the remedy; empty if it can."""
        if self._is_leaving or self._keeper.is_removed:
            return "nothing: it is stopping"
        state = self.settings, self.peers, self.discovery, self.driver, self.storage.stored
        return self._keeper.waits_for() or readiness.waits_for(*state)

    def tick(self) -> None:
        """Abandon an attempt that has timed out, and log what the node waits for. Called once a second."""
        self.peers.reload_keys()
        self.peers.tick()
        if self._is_leaving or self._keeper.is_removed:
            return
        self.changes.tick(self.driver)
        if self.services:
            self.services.tick()
        is_joining = self.discovery.system and not (self.driver and self.driver.site.agreed_view())
        self._waited_seconds = self._waited_seconds + 1 if is_joining else 0
        if self._waited_seconds > JOIN_TIMEOUT_SECONDS:
            self._restart_site(f"it was not admitted to a view within {JOIN_TIMEOUT_SECONDS} s")
        self._stranded_seconds = self._stranded_seconds + 1 if restart_policy.is_stranded(self) else 0
        if self._stranded_seconds > restart_policy.patience_seconds(self.settings):
            self._restart_site("its view has no majority, so the nodes that run restart the cluster from their logs")
        self.reconsider()
        if not self.discovery.system and (number := readiness.running_node(self.peers)) is not None:
            self.peers.send(number, Status())
        before, self._waits_for = self._waits_for, self.waits_for()
        if self._waits_for and self._waits_for != before:
            self.log.warning("not ready", waits_for=self._waits_for)
        before, self._stays_for = self._stays_for, self._needed_by() if self._is_done else ""
        if self._stays_for and self._stays_for != before:
            self.log.warning("finished, but staying for the majority", of=self._stays_for)

    # -- For the peers and the driver -----------------------------------------------------------

    def reconsider(self) -> None:
        """Take the steps that new announcements of other nodes, or a new view, have made possible."""
        if not self.is_open or self._is_leaving:
            return
        if self.driver and (reason := restart_policy.reason_to_end(self, self.driver)):
            self.driver.end(reason)
        if self.driver and self.driver.ended:
            self.counts["exclusions"] += 1
            self.peers.mark_overdue()
            self._restart_site(self.driver.ended)
        if is_seeking := self.driver is None and self._keeper.may_seek:
            self._show_record()
            self.discovery.seek(self.peers.heard)
        if self.roster.is_bound or self.discovery.site:  # until then, the node may enter another cluster
            with self.storing():
                for hello in self.peers.heard.values():
                    self.watermarks.adopt(hello.watermarks, {})
        if is_seeking and self.is_open:
            self._begin_site()
        if self.driver:
            self._admit(self.driver)
        self._store_attempt()
        self.review()
        if self.recovery:
            self.recovery.advance()
        self._changed.set()

    def review(self) -> None:
        """Announce the current state of this node, and let the site act on the others' announcements."""
        if self.is_open:
            self.announce()
            if self.services:
                self.services.review()

    def announce(self) -> None:
        """Announce the current state of this node."""
        self.peers.announce(self._hello())

    def learn_from(self, hello: Hello) -> None:
        """Take the list of nodes from another node's announcement."""
        self._keeper.learn_from(hello)

    def stop_as_removed(self, reason: str) -> None:
        """Close the node cleanly, because it is no longer in the list of nodes."""
        self.failure = reason
        self.log.warning("stopping the node", reason=reason)
        self._on_removal()

    def raise_watermark(self, name: str, value: int, *, written: int = 0) -> None:
        """Store and announce a watermark, and how far its service has ``written`` its log here, if they are greater."""
        with self.storing():
            self.watermarks.adopt({name: value}, {name.removeprefix(VIEW): written})
            self.review()

    def lease_frame_received(self, frame: LeaseFrame) -> None:
        """Pass a lease frame from another node to the site."""
        if self.services:
            self.services.leases.received(frame)

    def withholds_acknowledgements(self) -> bool:
        """Return whether the site has to slow down nodes of an older release."""
        return self.services is not None and self.services.flow.withholds_acknowledgements()

    def connection_refused(self, number: int) -> None:
        """Suspect the site of this node, if there is one in the view."""
        if (driver := self.driver) and not driver.ended and (view := driver.site.agreed_view()):
            for site in view.sites:
                if site.site == number:
                    driver.do(driver.site.suspect(site, driver.now_ms()))

    def datagrams_received(self, hello: Hello, datagrams: list[bytes]) -> None:
        """Pass datagrams to the site, if they come from a site of the same system."""
        if self.driver and hello.system == self.discovery.system:
            self.driver.datagrams_received(datagrams)

    def bytes_received(self, hello: Hello) -> None:
        """Tell the site that a part of a frame has come from another one."""
        if self.driver and hello.system == self.discovery.system and hello.incarnation:
            self.driver.bytes_received(Address.of_site(hello.number, hello.incarnation))

    def reconnected(self, number: int) -> None:
        """Tell the site that there is a new connection to a node."""
        if self.driver:
            self.driver.reconnected(number)

    def serve(self, connection: Connection, frame: Frame) -> None:
        """Serve a request, an operator's command or a state transfer that arrives on a connection."""
        dispatch(self, connection, frame)

    def store_votes(self, site: Site) -> bool:
        """Store the votes of the site, and return whether that has succeeded."""
        with self.storing():
            self.storage.store_site(self.discovery.system, site.who.incarnation, site.votes())
        if (view := site.agreed_view()) and self.is_open:
            self._keeper.follow(view)
        return self.is_open

    def open_bulk(self, effect: OpenBulk) -> None:
        """Send a state, as long as both this site and the joiner's are in the view."""
        driver = self.driver
        if (address := self.peers.others.get(effect.to.site)) is None:
            return  # the joiner's node has been removed

        def is_needed() -> bool:
            return driver is not None and not driver.ended and not driver.site.is_outsider(effect.to)

        self.start(bulk.send_blocks(effect, self.discovery.system, address, self.network, is_needed))

    # -- Helpers --------------------------------------------------------------------------------

    @contextlib.contextmanager
    def storing(self) -> Iterator[None]:
        """Stop the node if the block cannot write: it must not send a vote that it has not stored."""
        try:
            yield
        except StorageError as error:
            if self.is_open:
                self.failure = str(error)
                self.log.error("stopping the node", reason=self.failure)
                self._on_failure()

    def _store_attempt(self) -> None:
        with self.storing():
            if self.discovery.system and not self.discovery.site:
                self.storage.store_pledge(self.discovery.system)
            self.storage.store_attempt("" if self.discovery.system else self.discovery.attempt)

    def _show_record(self) -> None:
        self.discovery.generation = self.storage.stored.generation
        self.discovery.record = restart_policy.offered_record(self)

    def ended_sites(self) -> Remembered | None:
        """Return the sites for which this node can testify."""
        return remembered(self.storage, None if self._is_leaving else self.discovery.site)

    def _hello(self) -> Hello:
        self._show_record()
        unreached = () if self.discovery.system else self.peers.unreached()
        hello = self.discovery.hello()
        oldest, newest = hello.versions
        hello = replace(
            hello,
            versions=(NODES_VERSION if self.roster.listed.version else oldest, min(newest, self.version_max)),
            address=self._address,
            durable=bool(self.settings.directory),
            nodes=self.roster.listed if self.roster.listed.version or self.roster.last_restore else None,
            unreached=unreached,
            done=self._is_done,
            remembered=self.ended_sites() or majority_restart.dismissal(hello, self.peers.heard.values()),
            lease_ms=self.settings.lease_ms,
            watermarks=self.watermarks.values,
            logs=self.watermarks.logs,
        )
        return self.services.extend_hello(hello) if self.services else hello

    def _recorder(self, system: str, site: Address) -> SiteRecorder | None:
        if not self.settings.trace:
            return None
        return SiteRecorder(self.settings, system, site, self.log, self.network.clock, self.discovery.first_view)

    def new_attempt(self, *, new: bool) -> DiscoveryMachine:
        """Return a new attempt to become a site."""
        roster = self.roster
        return DiscoveryMachine(roster.cluster, roster.listed, roster.number, self.network.name(), new=new)

    def _needed_by(self) -> str:
        """Return the nodes of the view that are not done, unless they are a majority on their own."""
        driver, heard = self.driver, self.peers.heard
        if not driver or driver.ended or not driver.has_majority or not (view := driver.site.agreed_view()):
            return ""
        busy = [self.peers.others[s.site] for s in view.voters if s.site in heard and not heard[s.site].done]
        return "" if 2 * len(busy) > len(view.voters) else ", ".join(busy)

    def _restart_site(self, reason: str) -> None:
        self.log.warning("rejoining the cluster", reason=reason)
        if self.driver:
            self.driver.end(reason)
            self.witnesses.idle_since = asyncio.get_running_loop().time()
        if self.services:
            self.services.holders.close()
        self.driver, self.discovery, self._waited_seconds = None, self.new_attempt(new=False), 0
        self.recovery = self.services = None
        self._keeper.follow(None)

    def _begin_site(self) -> None:
        discovery = self.discovery
        if discovery.site is None:
            return
        self.witnesses.close()
        self.roster.is_bound = True
        self.driver = driver = Driver(
            discovery.site, discovery.bootstrap_view, self, self._recorder(discovery.system, discovery.site)
        )
        self.services = SiteServices(driver, discovery.system, self)
        self.recovery = QuorumRecovery(driver, discovery.system, self.peers)
        self.store_votes(driver.site)
        self._store_attempt()
        if self.is_open:
            self.announce()  # first, because a node drops the datagrams of an unannounced site
        if discovery.bootstrap_view:
            self.log.info("bootstrapping", site=discovery.site, system=discovery.system)
            driver.do(driver.site.bootstrap(driver.now_ms()))
        else:
            self.log.info("joining", site=discovery.site, system=discovery.system)
            driver.do(driver.site.join(discovery.sites))

    def _admit(self, driver: Driver) -> None:
        if view := driver.site.agreed_view():
            self.discovery.grant(self.peers.heard_lately(), view, driver.site.suspects())
            for site in self.discovery.given_up(self.peers.heard, view):
                driver.do(driver.site.received(site, JoinRequest(), driver.now_ms()))
