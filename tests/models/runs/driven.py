"""Linked sites in virtual time, over a network with a constant latency.

A small driver for measurements and tests: what runs on each site is what would run on a node. Without a ``pace``, no
site suspects another by itself; whoever drives the sites says when one has failed.
"""

from __future__ import annotations

import heapq
from collections import Counter
from collections.abc import Callable, Iterable
from itertools import count
from typing import Any

from vsync.effects import Cease, ForProcess, SendDatagram, SetTimerFor, SiteEffect, ToProcess
from vsync.site import Site
from vsync.site.linked_site import LinkedEffect, LinkedSite
from vsync.types import Address, SiteView

LATENCY_MS = 5


class DrivenSites:
    """Some sites, numbered from 1, that bootstrap a system together; ``options`` are passed to ``Site``.

    ``told`` lists the effects for processes, until the caller clears it. ``bytes`` counts the bytes sent from one site
    to another, ``sent_ms`` says when the last were sent, and ``datagrams`` counts all datagrams. Nothing passes from
    the first to the second site of a pair in ``cut``. A datagram reaches the host of its destination, whichever
    incarnation runs there.
    """

    def __init__(self, number: int = 3, **options: Any) -> None:
        self.options = options
        self.now_ms = 0
        self.order = count()
        self.due: list[tuple[int, int, Address, str | bytes]] = []
        self.bytes: Counter[tuple[Address, Address]] = Counter()
        self.sent_ms: dict[tuple[Address, Address], int] = {}
        self.datagrams = 0
        self.cut: set[tuple[Address, Address]] = set()
        self.told: list[tuple[Address, ToProcess]] = []
        self.linked: dict[Address, LinkedSite] = {}
        self.latency_ms = LATENCY_MS
        self.bootstrap(tuple(map(Address.of_site, range(1, number + 1))))

    def bootstrap(self, sites: tuple[Address, ...]) -> None:
        """Start sites that bootstrap a system together."""
        initial = SiteView(id=1, sites=sites)
        for who in initial.sites:
            self._new(who, initial)
        for who in initial.sites:
            self.ask(who, lambda site: site.bootstrap(self.now_ms))

    def site(self, who: Address) -> Site:
        """The site where this process lives."""
        return self.linked[who.at].site

    def ask(self, who: Address, call: Callable[[Site], Iterable[SiteEffect]]) -> None:
        """Ask a site for something, for itself or for one of its processes."""
        linked = self.linked[who.at]
        self._carry_out(who.at, linked.outgoing(call(linked.site), self.now_ms))

    def fail(self, who: Address) -> None:
        """Let a site crash; all others suspect it at once."""
        del self.linked[who]
        for other in list(self.linked):
            self.ask(other, lambda site: site.suspect(who, self.now_ms))

    def begin(self, who: Address, contacts: tuple[Address, ...] = ()) -> None:
        """Start a site that was not there before, or a new incarnation of one that was; it asks these sites, or all."""
        contacts = contacts or tuple(self.linked)
        self._new(who)
        self.ask(who, lambda site: site.join(contacts))

    def run(self, for_ms: int = 10_000) -> None:
        """Let datagrams arrive and timers fire for some time."""
        end_ms = self.now_ms + for_ms
        while self.due and self.due[0][0] <= end_ms:
            self.now_ms, _, who, what = heapq.heappop(self.due)
            if (linked := self.linked.get(who)) is None:
                continue
            if isinstance(what, str):
                self._carry_out(who, linked.timer_fired(what, self.now_ms))
            else:
                self._carry_out(who, linked.datagram_received(what, self.now_ms))
        self.now_ms = end_ms

    # -- Helpers --------------------------------------------------------------------------------

    def _new(self, who: Address, initial: SiteView | None = None) -> None:
        self.linked[who] = LinkedSite(Site(who, initial, recording=False, **self.options), recording=False)

    def _carry_out(self, who: Address, effects: Iterable[LinkedEffect]) -> None:
        for effect in effects:
            match effect:
                case SendDatagram(to=to, data=data):
                    self.bytes[who, to] += len(data)
                    self.sent_ms[who, to] = self.now_ms
                    self.datagrams += 1
                    there = to if to in self.linked else next((s for s in self.linked if s.site == to.site), to)
                    if (who, there) not in self.cut:
                        self._at(self.latency_ms, there, data)
                case SetTimerFor(timer=timer):
                    self._at(timer.min_ms, who, timer.timer)
                case ForProcess(process=process, effect=for_process):
                    self.told.append((process, for_process))
                case Cease():
                    self.linked.pop(who, None)

    def _at(self, in_ms: int, who: Address, what: str | bytes) -> None:
        heapq.heappush(self.due, (self.now_ms + in_ms, next(self.order), who, what))
