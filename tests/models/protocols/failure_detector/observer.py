"""What has really happened around one failure detector. It follows from the inputs, whatever the detector decides.

All times are on a clock that stands still while the site is paused.

Spec: FailureDetector (``silence``, ``waited``, ``longest``, Excused, SilentWith).
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence, Set
from typing import Any

from attrs import define, field

from vsync.effects import FailureDetectorEffect
from vsync.protocols.failure_detector import Pace
from vsync.types import Address

Pair = tuple[Address, Address]
"""A site, and one that it reports not to hear."""


@define
class Peer:
    """What has come from one site of the view."""

    heard_ms: int
    excused_ms: int  # when it was last heard or excused
    back_ms: int  # when it joined, or ended a silence of at least the shortest timeout
    steady_ms: int  # when it last ended any silence, or left data unanswered
    longest: int = 0  # the longest silence that it has ended
    unanswered_ms: int = 0  # for how long it has been heard without answering
    report: tuple[Address, ...] = ()  # whom it does not hear
    report_ms: int = 0


@define
class Variables:
    """A detector's snapshot, with addresses in place of their names."""

    suspected: Set[Address] = frozenset()
    blamed: Set[Address] = frozenset()
    snapshot: dict[str, Any] = field(factory=dict)

    def of(self, name: str, site: Address) -> int:
        """The value of a variable for one site, such as its ``timeout``."""
        return int(self.snapshot[name][str(site)])


@define
class Step:
    """An input, and what the detector has made of it."""

    is_timer: bool = False
    doubted: Set[Address] = frozenset()
    heard: Address | None = None  # the site of the view whose packet has come
    excused: Sequence[Address] = ()
    gap: int = 0  # the silence that has ended; 0 after an outage, for which no site is at fault
    effects: Sequence[FailureDetectorEffect] = ()
    before: Variables = field(factory=Variables)
    after: Variables = field(factory=Variables)

    @property
    def timed_out(self) -> list[Address]:
        """The sites that the detector begins to suspect for no other reason than their silence."""
        return sorted(self.after.suspected - self.before.suspected - self.after.blamed - self.doubted)


class Observer:
    """The view and its peers. Silences that begin at most ``apart_ms`` apart count as one."""

    def __init__(self, who: Address, pace: Pace, apart_ms: int) -> None:
        self.who, self.pace, self.apart_ms = who, pace, apart_ms
        self.now_ms = self.real_ms = 0  # the time of the last input, without and with pauses
        self.timer_ms: int | None = None  # when the timer is due
        self.view: tuple[Address, ...] = ()
        self.voters: set[Address] = set()
        self.peers: dict[Address, Peer] = {}

    # -- Inputs ---------------------------------------------------------------------------------

    def read_clock(self, real_ms: int) -> None:
        """If the timer is later than the slack allows, the site was paused for that long."""
        now_ms, self.real_ms = self.now_ms + real_ms - self.real_ms, real_ms
        awake_until_ms = now_ms if self.timer_ms is None else max(self.timer_ms, self.now_ms)
        self.now_ms = awake_until_ms if now_ms - awake_until_ms > self.pace.slack_ms else now_ms

    def watch(self, view: tuple[Address, ...], non_voters: Iterable[Address]) -> None:
        now_ms = self.now_ms
        self.view, self.voters = view, set(view).difference(non_voters)
        others = [site for site in view if site != self.who]
        self.peers = {site: self.peers.get(site) or Peer(now_ms, now_ms, now_ms, now_ms) for site in others}

    def hear(self, site: Address) -> Step:
        """A silence ends. It excuses the sites that fell silent with this one, or later."""
        if site not in self.peers:
            return Step()
        peer, silence, apart_ms = self.peers[site], self.silence(site), self.apart_ms
        others = [other for other in self.peers if other != site] if silence > apart_ms else []
        excused = [other for other in others if apart_ms < self.silence(other) <= silence + apart_ms]
        gap = 0 if excused and excused == others else self.waited(site)
        peer.longest = max(peer.longest, gap)
        if self.is_silent(site):
            peer.steady_ms = self.now_ms
        if silence >= self.pace.floor_ms:
            peer.back_ms = self.now_ms
        peer.heard_ms = peer.excused_ms = self.now_ms
        for other in excused:
            self.peers[other].excused_ms = self.now_ms
        return Step(heard=site, excused=excused, gap=gap)

    def report(self, site: Address, unheard: tuple[Address, ...]) -> None:
        if site in self.peers:
            self.peers[site].report, self.peers[site].report_ms = unheard, self.now_ms

    def unanswered(self, sites: Collection[Address]) -> None:
        for site, peer in self.peers.items():
            if site in sites and self.silence(site) <= self.apart_ms:
                peer.unanswered_ms += self.pace.period_ms
                peer.steady_ms = self.now_ms
            else:
                peer.unanswered_ms = 0

    # -- Silences -------------------------------------------------------------------------------

    def silence(self, site: Address) -> int:
        """How long a site has not been heard. Beyond the longest timeout, all silences are alike."""
        return min(self.now_ms - self.peers[site].heard_ms, self.pace.cap_ms + 1)

    def waited(self, site: Address) -> int:
        """How long it has been neither heard nor excused."""
        return self.now_ms - self.peers[site].excused_ms

    def is_silent(self, site: Address) -> bool:
        silence = self.now_ms - self.peers[site].heard_ms
        return silence > self.apart_ms or silence >= self.pace.floor_ms

    def silent_with(self, site: Address, suspected: Set[Address]) -> list[Address]:
        """The other sites that are not suspected, and fell silent with this one; all, while nobody is heard."""
        others = [other for other in self.peers if other != site and other not in suspected]
        if self.hears_nobody():
            return others
        return [other for other in others if abs(self.silence(other) - self.silence(site)) <= self.apart_ms]

    def hears_nobody(self) -> bool:
        return all(self.silence(site) > self.apart_ms for site in self.peers)

    # -- Partitions -----------------------------------------------------------------------------

    def pairs(self) -> list[Pair]:
        """What the peers' last reports say about sites of the view."""
        return [(site, other) for site, peer in self.peers.items() for other in peer.report if other in self.view]

    def dispensable(self, pair: Pair) -> Address:
        """The younger of the two, unless only that one votes."""
        older, younger = sorted(pair, key=self.view.index)
        return older if older not in self.voters and younger in self.voters else younger

    def leaves_majority(self, sites: Set[Address]) -> bool:
        """Whether most voters are not among these sites."""
        return 2 * len(self.voters & sites) < len(self.voters)

    def hears_majority(self, suspected: Set[Address]) -> bool:
        return 2 * len(suspected) < len(self.view) or self.leaves_majority(suspected)
