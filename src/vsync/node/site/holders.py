"""Keeps the members that have a group's state from being excluded as slow while a joiner waits for that state.

In the names of this module, ``holders`` are the members that have the state.

A synchronous ``save()`` or ``load()`` blocks the event loop, and an embedded node falls silent with it. To a failure
detector that looks like a crash, but the kernel of its host still accepts connections. So a silent site is *spared*
while a bare TCP connection to its port stays open: without a limit if only it has the state, and for
``unread_seconds_max`` if it was the donor or the joiner when the probe began. A site that is dead or partitioned fails
that probe, and is then excluded. If its host is silent, that takes until the connection times out: ``OVERDUE_MS`` plus
``PROBE_SECONDS`` after its last sign of life, or the three seconds of TCP's keepalive if it was connected before.

Spec: StateStream (SlowHolderInv).
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Coroutine, Iterable, Iterator
from typing import Any, Final

from attrs import define

from vsync.node.net.network import Connection
from vsync.node.net.peers import Peers
from vsync.node.site.driver import Driver
from vsync.node.site.resignation import is_witness
from vsync.node.values.settings import Settings
from vsync.types import Address

OVERDUE_MS: Final = 300
"""A site is probed after this much silence, so that the result is known soon after it is suspected."""
POLL_SECONDS: Final = 0.1
GRACE_SECONDS: Final = 1
"""How long the only site with a state is still protected from exclusion after the last joiner stops waiting.

The site's next heartbeat may be in flight.
"""
NEEDED_SECONDS: Final = 2
"""How long ``Holders.is_needed`` stays true for a process after the last joiner stops waiting for its state.

This leaves time to learn from the stream, or from the next view, that the joiner has failed.
"""

Start = Callable[[Coroutine[Any, Any, None]], asyncio.Task[None]]


@define
class Probe:
    """A task that checks whether a silent site's host still accepts connections.

    ``ends`` is the time after which the site may be excluded whatever the result.
    """

    task: asyncio.Task[None]
    ends: float


class Holders:
    """Decides which silent sites and slow processes must not be excluded, because a state transfer depends on them.

    ``start`` is a function that runs a background task until the node closes.
    """

    def __init__(self, driver: Driver, system: str, peers: Peers, settings: Settings, start: Start) -> None:
        self._driver = driver
        self._site = driver.site
        self._system = system
        self._peers = peers
        self._settings = settings
        self._start = start
        self._probes: dict[Address, Probe] = {}
        self._awaited: dict[str, tuple[float, set[Address]]] = {}  # by group: when who has last waited for its state
        self._needed_until: dict[Address, float] = {}
        self._timer: asyncio.TimerHandle | None = None
        self._loop = asyncio.get_running_loop()

    def awaiting(self) -> tuple[tuple[str, Address], ...]:
        """Return the local processes that wait for a state, each with the name of the group."""
        clients = self._driver.clients_with_state.values()
        return tuple((name, client.address) for client in clients for name in client.awaited())

    def is_needed(self, process: Address) -> bool:
        """Return whether a process must not be excluded, however slow it is, because a joiner needs its state.

        This protects only the youngest member that has the state. If all such members hang, their sites exclude the
        older ones, and so agree on the survivor without communicating.

        The protection lasts a moment longer than the joiner waits, because a crashed joiner seems to have the state
        until the next view.
        """
        self._note_needed(self._transfers())
        return process in self._needed_until

    def spared(self) -> set[Address]:
        """Return the suspected sites that must not be excluded yet, since they may only be busy with a state transfer.

        This also starts and stops the probes that check whether those sites' hosts are alive. Other suspected sites are
        excluded as usual.

        Spec: StateStream!Exclude.
        """
        if not (transfers := list(self._transfers())) and not self._probes:
            return set()
        self._note_needed(transfers)
        overdue, now = self._site.silent_sites(OVERDUE_MS), self._loop.time()
        gone = overdue.union(self._site.suspects())
        silent = overdue.union(self._site.suspected()) - self._site.blamed_sites()
        silent = {site for site in silent if self._may_run(site)}
        last, busy = set[Address](), set[Address]()
        for holders, waiting in transfers:
            if gone.issuperset(each.at for each in holders):
                last.update(each.at for each in holders)
            if waiting:
                busy.update(each.at for each in (*holders[:1], *waiting))
        for site in self._probes.keys() - silent:
            self._probes.pop(site).task.cancel()
        for site in sorted((silent & (last | busy)) - self._probes.keys()):
            self._probes[site] = Probe(self._start(self._probe(site)), now + self._settings.unread_seconds_max)
        for site in last.intersection(self._probes):
            self._probes[site].ends = max(self._probes[site].ends, now + GRACE_SECONDS)
        if self._awaited and not self._timer:
            self._timer = self._loop.call_later(POLL_SECONDS, self._review_again)
        alive = {site for site, probe in self._probes.items() if not probe.task.done() and now < probe.ends}
        return alive.intersection(self._site.suspected())

    def stop_sparing(self, site: Address) -> bool:
        """Allow the exclusion of a silent site that was being waited for because of a state transfer.

        An operator asks for this. Returns whether the site was being waited for.
        """
        if probe := self._probes.get(site):
            probe.task.cancel()
        return probe is not None

    def close(self) -> None:
        """Cancel all probes."""
        for probe in self._probes.values():
            probe.task.cancel()

    def _note_needed(self, transfers: Iterable[tuple[list[Address], set[Address]]]) -> None:
        now = self._loop.time()
        self._needed_until = {process: end for process, end in self._needed_until.items() if now < end}
        self._needed_until |= {holders[-1]: now + NEEDED_SECONDS for holders, waiting in transfers if waiting}

    def _may_run(self, site: Address) -> bool:
        """Return whether ``site`` may still be running, according to its node's last announcement.

        A node that stops cleanly stays connected after its site has ended, so a connection alone proves nothing.
        """
        hello = self._peers.hello_of(site, self._system)
        return hello is not None and not is_witness(site, self._system, hello)

    def _review_again(self) -> None:
        self._timer = None
        if not self._driver.ended:
            self._driver.host.review()

    def _transfers(self) -> Iterator[tuple[list[Address], set[Address]]]:
        """Yield a pair for each state transfer: the members with the state, oldest first, and the joiners that wait.

        If the joiners disappear without the state, the pair is still yielded for a while, because the donor may still
        be saving.
        """
        view, now = self._site.agreed_view(), self._loop.time()
        hellos = [self._peers.hello_of(site, self._system) for site in view.sites] if view else []
        waiting: dict[str, set[Address]] = {}
        for name, process in (*self.awaiting(), *(each for hello in hellos if hello for each in hello.awaiting)):
            waiting.setdefault(name, set()).add(process)
        self._awaited |= {name: (now, processes) for name, processes in waiting.items()}
        for name, (awaited_at, waited) in list(self._awaited.items()):
            group, lacking = self._site.group_named(name), waiting.get(name, set())
            holders = [p for p in group.view.members if p in group.sharing and p not in lacking] if group else []
            if holders and not waited <= {*holders} and now - awaited_at <= self._settings.unread_seconds_max:
                yield holders, lacking
            else:
                del self._awaited[name]

    async def _probe(self, site: Address) -> None:
        """Hold a connection to a silent site's port, and return when the connection fails or is closed.

        The connection stays open while the site's process is paused. A running process closes a connection that sends
        nothing.
        """
        with contextlib.suppress(OSError), contextlib.closing(Connection(lambda *_: None)) as connection:
            await self._peers.network.probe(self._peers.address_of(site.site), connection)
            await connection.ended()
        self._driver.host.review()
