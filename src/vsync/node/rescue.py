"""Rescue: a site that has lost its majority goes on, with the votes of witnesses, or because an operator says so.

Each node tells the others which of its ended sites it remembers. Witnesses have no links: a question and its answer are
frames, and the question is repeated until the answer has come.

Spec: SiteViews (Summon, Testify, Overrule).
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from functools import partial
from typing import Final

from vsync.actions import ActionTaken
from vsync.effects import SendToSite
from vsync.errors import RemoteProtocolError
from vsync.messages import Refusal, ViewsMessage
from vsync.node.driver import EXCLUDED, Driver
from vsync.node.frames import Remembered, Summons, Testimony
from vsync.node.memory import Memory
from vsync.node.peers import Peers
from vsync.protocols.site_views import whom
from vsync.protocols.witness import WITNESSES, WRITTEN_OFF, WitnessMachine
from vsync.types import Address
from vsync.wire.codec import decode, encode

AGAIN_SECONDS: Final = 0.1
YIELD_SECONDS: Final = 0.5
"""How long a site that was outbid asks nothing, for each site that is older: else two could outbid each other."""
ORDER_SECONDS: Final = 10
"""How long the word of an operator holds."""


def remembered(memory: Memory, running: Address | None) -> Remembered | None:
    """What a node tells of its ended sites."""
    ended = {k: votes for k, votes in memory.kept.votes.items() if not running or k != running.incarnation}
    last = max((votes.known[-1] for votes in ended.values() if votes.known), default=None)
    sites = tuple(Address.of_site(memory.kept.number, k) for k in ended)
    return Remembered(memory.kept.system, sites, last) if ended else None


def testify(memory: Memory, summons: Summons, record: Callable[[ActionTaken], None]) -> Testimony:
    """Let a witness answer.  Errors: ``RemoteProtocolError``; ``StorageError`` if its vote cannot be stored."""
    witness = WitnessMachine(summons.witness, memory.kept.votes[summons.witness.incarnation])
    step, answer = witness.summoned(summons.site, decode(summons.data))
    assert isinstance(step, ActionTaken)
    assert isinstance(answer, SendToSite)
    record(step)
    memory.keep_witness(summons.witness.incarnation, witness.votes)
    return Testimony(summons.system, summons.site, summons.witness, encode(answer.payload))


class Rescue:
    """The rescue of one site of this system."""

    def __init__(self, driver: Driver, system: str, peers: Peers) -> None:
        self.driver = driver
        self.site = driver.site
        self.system = system
        self.peers = peers
        self._written_off: frozenset[Address] = frozenset()
        self._order_ends = self._yields_until = 0.0
        self._loop = asyncio.get_running_loop()
        self._again: asyncio.TimerHandle | None = None

    def write_off(self, sites: Collection[Address]) -> str:
        """Go on without these sites; return why not, if the operator has seen something else than is so now."""
        views = self.site.views
        if not views.known or not set(sites).intersection(views.current.sites):
            return ""  # another node that was told has done it
        if self.driver.has_majority or set(views.suspects) != set(sites):
            return "it does not miss these nodes and no others"
        left = {site.site for site in views.current.sites if site not in sites}
        joining = {*whom(views.wanted, "join"), *(views.accepted.view.sites if views.accepted else ())}
        lost = {*sites, *(site for site in joining if site.site not in left)}  # the next view may still have them
        self._written_off, self._order_ends = frozenset(lost), self._loop.time() + ORDER_SECONDS
        self.go_on()
        return ""

    def testified(self, testimony: Testimony) -> None:
        """Take an answer.  Errors: ``RemoteProtocolError``."""
        if not isinstance(answer := decode(testimony.data), ViewsMessage):
            raise RemoteProtocolError(f"expected the answer of a witness; {type(answer).__name__} came")
        views = self.site.views
        if (testimony.system, testimony.site) == (self.system, self.site.who) and testimony.witness in views.witnesses:
            if isinstance(answer, Refusal) and views.known:
                self._yields_until = self._loop.time() + YIELD_SECONDS * views.current.sites.index(self.site.who)
            before = views.view, views.promised, views.accepted
            self.driver.step(lambda: self.driver.do(self.site.testified(testimony.witness, answer)))
            if before != (views.view, views.promised, views.accepted):
                self.go_on()

    def go_on(self) -> None:
        """Do what can be done, and again in a moment if there is something to count on."""
        if self._again:
            self._again.cancel()
        if self._loop.time() > self._order_ends:
            self._written_off = frozenset()
        told = [hello.remembered for hello in self.peers.heard.values()]
        memories = [each for each in told if each and each.system == self.system]
        views = self.site.views
        if views.known and not self.driver.ended and (memories or self._written_off or views.written_off):
            self._again = self._loop.call_later(AGAIN_SECONDS, self.go_on)
            self.driver.step(partial(self._count_on, memories))
            self._summon()

    def _count_on(self, memories: list[Remembered]) -> None:
        driver, site, view = self.driver, self.site, self.site.views.current
        witnesses = frozenset(each for memory in memories for each in memory.sites if each in view.sites)
        for each in sorted(witnesses):
            driver.do(site.suspect(each, driver.now_ms()))
        if driver.has_majority:
            driver.do(site.count_on(()))
        elif any(each.view and each.view.id > view.id and site.who not in each.view.sites for each in memories):
            driver.end(EXCLUDED)
        else:
            self._note(WITNESSES, witnesses - site.views.witnesses)
            self._note(WRITTEN_OFF, self._written_off - site.views.written_off)
            driver.do(site.count_on(witnesses, self._written_off))

    def _summon(self) -> None:
        """Ask the witnesses, when the site has stored what it asks."""
        effects = [] if self.driver.ended or self._loop.time() < self._yields_until else self.site.views.summon()
        self.driver.step(lambda: self.driver.do([each for each in effects if isinstance(each, ActionTaken)]))
        for each in effects:
            if isinstance(each, SendToSite):
                self.peers.send(each.to.site, Summons(self.system, self.site.who, each.to, encode(each.payload)))

    def _note(self, label: str, sites: frozenset[Address]) -> None:
        if sites:
            self.driver.host.log.warning(label, sites=sites)
            if self.driver.recorder:
                self.driver.recorder.marked(self.site.who, label, sorted(sites))
