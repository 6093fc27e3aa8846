"""State holders: while a joiner waits for a state, those on whom it depends are not excluded for being slow.

A plain ``save()`` or ``load()`` blocks the event loop, and an embedded node falls silent with it. To a failure detector
that looks like a crash, but the kernel of its host still accepts connections. So a silent site is *spared* while a bare
TCP connection to its port stays open: without a limit if only it has the state, and for ``unread_seconds_max`` if it is
the donor or the joiner. A site that is dead or partitioned fails that test, and is excluded as usual.

Spec: StateStream (SlowHolderInv).
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Coroutine, Iterator
from typing import Any, Final

from attrs import define

from vsync.node.driver import Driver
from vsync.node.network import Connection
from vsync.node.peers import Peers
from vsync.node.settings import Settings
from vsync.types import Address, Group

OVERDUE_MS: Final = 300
"""After this silence a site is probed, so that the answer is there soon after it is suspected."""
LOOK_SECONDS: Final = 0.1
GRACE_SECONDS: Final = 1
"""How long a last holder stays spared when nobody waits for it any more: its next heartbeat may be on its way."""

Start = Callable[[Coroutine[Any, Any, None]], asyncio.Task[None]]


@define
class Probe:
    """The connection to a silent site, and the time when that ``ends`` being spared."""

    task: asyncio.Task[None]
    ends: float


class Holders:
    """What one site of this system knows of who has which state. ``start`` runs work until the node closes."""

    def __init__(self, driver: Driver, system: str, peers: Peers, settings: Settings, start: Start) -> None:
        self._driver = driver
        self._site = driver.site
        self._system = system
        self._peers = peers
        self._settings = settings
        self._start = start
        self._probes: dict[Address, Probe] = {}
        self._awaited: dict[str, tuple[float, set[Address]]] = {}  # by group: when who has last waited for its state
        self._timer: asyncio.TimerHandle | None = None
        self._loop = asyncio.get_running_loop()

    def awaiting(self) -> tuple[tuple[str, Address], ...]:
        """The processes of this site that wait for a state, each with the name of the group."""
        return tuple((name, client.address) for client in self._driver.clients.values() for name in client.awaited())

    def is_needed(self, process: Address) -> bool:
        """Whether a process must stay however slow it is: it is the youngest holder of a state that a joiner awaits.

        If all holders hang, their sites exclude the older ones, and agree without a word on the one that is left.
        """
        return any(waiting and holders[-1:] == [process] for _, holders, waiting in self._transfers())

    def spared(self) -> set[Address]:
        """The suspected sites that this one is not to propose for exclusion."""
        views, detector, now = self._site.views, self._site.detector, self._loop.time()
        assert detector is not None
        overdue = {site for site in detector.records if detector.silence(site) > OVERDUE_MS}
        gone, silent = overdue.union(views.suspects), overdue.union(views.suspected) - detector.blamed
        silent = {site for site in silent if self._peers.said_by(site, self._system)}
        last, busy = set[Address](), set[Address]()
        for group, holders, waiting in self._transfers():
            if gone.issuperset(each.at for each in holders):
                last.update(each.at for each in holders)
            if waiting:
                busy.update(each.at for each in (*holders[:1], *group.sharing.intersection(waiting)))
        for site in self._probes.keys() - silent:
            self._probes.pop(site).task.cancel()
        for site in sorted((silent & (last | busy)) - self._probes.keys()):
            self._probes[site] = Probe(self._start(self._probe(site)), now + self._settings.unread_seconds_max)
        for site in last.intersection(self._probes):
            self._probes[site].ends = max(self._probes[site].ends, now + GRACE_SECONDS)
        if self._awaited and not self._timer:
            self._timer = self._loop.call_later(LOOK_SECONDS, self._look_again)
        alive = {site for site, probe in self._probes.items() if not probe.task.done() and now < probe.ends}
        return alive.intersection(views.suspected)

    def give_up(self, site: Address) -> bool:
        """Spare a silent site no longer, on an operator's word; return whether it was spared."""
        if probe := self._probes.get(site):
            probe.task.cancel()
        return probe is not None

    def close(self) -> None:
        """End all probes."""
        for probe in self._probes.values():
            probe.task.cancel()

    def _look_again(self) -> None:
        self._timer = None
        if not self._driver.ended:
            self._driver.host.review()

    def _transfers(self) -> Iterator[tuple[Group, list[Address], set[Address]]]:
        """Each group whose state is awaited, with its holders, oldest first, and the processes that wait.

        If these vanish without it, the group stays among them for a while: its holder may still be saving.
        """
        view, now = self._site.views.view, self._loop.time()
        hellos = [self._peers.said_by(site, self._system) for site in view.sites] if view else []
        waiting: dict[str, set[Address]] = {}
        for name, process in (*self.awaiting(), *(each for hello in hellos if hello for each in hello.awaiting)):
            waiting.setdefault(name, set()).add(process)
        self._awaited |= {name: (now, processes) for name, processes in waiting.items()}
        for name, (awaited_at, waited) in list(self._awaited.items()):
            group, lacking = self._site.groups.lookup(name), waiting.get(name, set())
            holders = [p for p in group.view.members if p in group.sharing and p not in lacking] if group else []
            if group and holders and not waited <= {*holders} and now - awaited_at <= self._settings.unread_seconds_max:
                yield group, holders, lacking
            else:
                del self._awaited[name]

    async def _probe(self, site: Address) -> None:
        """Last as long as the process of a site exists and does not run; one that runs hangs up on a silent caller."""
        address = self._settings.nodes[site.site]
        with contextlib.suppress(OSError), contextlib.closing(Connection(lambda *_: None)) as connection:
            await self._peers.network.probe(address, connection)
            await connection.ended()
        self._driver.host.review()
