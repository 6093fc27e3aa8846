"""State holders: while a joiner waits for a state, the members that it depends on are not excluded for being slow.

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
"""How long a last holder stays spared after nobody waits for it, since its next heartbeat may be in flight."""
NEEDED_SECONDS: Final = 2
"""How long it stays needed then: time to learn from the stream, or from the next view, that the joiner has failed."""

Start = Callable[[Coroutine[Any, Any, None]], asyncio.Task[None]]


@define
class Probe:
    """The probe of a silent site, and the time at which sparing it ``ends``."""

    task: asyncio.Task[None]
    ends: float


class Holders:
    """One site's knowledge of who holds which state. ``start`` runs a task until the node closes."""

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
        """Return whether a process must stay however slow it is: it is the youngest holder of an awaited state.

        If all holders hang, their sites exclude the older ones, and so agree on the survivor without communicating.
        It stays needed for a moment after the wait: a joiner that has crashed looks like a holder until the next view.
        """
        self._note_needed(self._transfers())
        return process in self._needed_until

    def spared(self) -> set[Address]:
        """Return the suspected sites that this one must not propose for exclusion.

        The agreement on site views then excludes the other suspected sites.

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
        """Stop sparing a silent site at an operator's request, and return whether it was spared."""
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
        """Whether the site's node has announced nothing else. One that stops cleanly outlives its site."""
        hello = self._peers.hello_of(site, self._system)
        return hello is not None and not is_witness(site, self._system, hello)

    def _review_again(self) -> None:
        self._timer = None
        if not self._driver.ended:
            self._driver.host.review()

    def _transfers(self) -> Iterator[tuple[list[Address], set[Address]]]:
        """Yield for each group whose state is awaited its holders, oldest first, and the waiting processes.

        If these disappear without the state, the group is still yielded for a while, because its holder may still be
        saving.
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
        """Stay connected while the site's process exists but is paused; a running one closes a silent connection."""
        with contextlib.suppress(OSError), contextlib.closing(Connection(lambda *_: None)) as connection:
            await self._peers.network.probe(self._peers.address_of(site.site), connection)
            await connection.ended()
        self._driver.host.review()
