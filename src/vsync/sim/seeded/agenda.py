"""The agenda: a queue of events in virtual time, which drives a world.

The agenda makes each move, and schedules the consequences: packets arrive after a random latency, in the order of their
channel; datagrams may be lost, duplicated, reordered or damaged; timers fire at a random time between their limits.

A site can be paused or slow. Packets and timers for a paused site wait until it resumes, and its processes do nothing.
A slow site takes them one at a time, at fixed intervals.

`FixedAgenda` draws nothing: it serves measurements and sample runs, which need constant latencies.

Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable
from functools import lru_cache, partial
from heapq import heappop, heappush
from operator import call
from random import Random
from typing import Any, TypeVar

from attrs import define, field

from vsync.effects import SetTimer
from vsync.sim.configuration import Configuration
from vsync.sim.environment import moves
from vsync.sim.environment.moves import Move
from vsync.sim.environment.network import Channel
from vsync.sim.world import BulkOpened, Pending, Sent, TimerSet, World
from vsync.site.linked_site import LINK
from vsync.types import Address
from vsync.wire.link_format import DATAGRAM_BYTES_MAX

T = TypeVar("T")

#: An event: its time, its number, a function with its argument, the site that takes it, whether it is of a link.
_Entry = tuple[int, int, Callable[[Any], None], Any, Address | None, bool]
COUNTED = {kind: f"move {name}" for name, kind in moves.MOVES.items()}
#: What is due within one latency of the end of its delay arrives when it is due, but never more than this early.
_EARLY_MS_MAX = 20


@define
class Backlog:
    """The events that wait for a paused or slow site. It takes one every ``step_ms``, or none if that is None."""

    step_ms: int | None
    waiting: deque[Callable[[], None]] = field(factory=deque)


class Agenda:
    """The scheduled events of a world.

    Args:
        world: The world to drive.
        configuration: The latency of the network, and the fault rates of its datagrams.
        chance: The random generator.
        counts: Counts the moves by name.
    """

    def __init__(self, world: World, configuration: Configuration, chance: Random, counts: Counter[str]) -> None:
        self.world = world
        self.configuration = configuration
        self.chance = chance
        self.counts = counts
        self.now_ms = 0
        self.entries: list[_Entry] = []
        self.sequence = 0
        self.link_entries = 0  # how many entries are datagrams or timers of links
        self.arrival_ms: dict[Channel, int] = {}  # the arrival time of the last packet sent
        self.held_until_ms: dict[Channel, int] = {}  # the end of the latest delay
        self.clogged: dict[Channel, int] = {}  # the additional latency
        self.backlogs: dict[Address, Backlog] = {}  # of paused and slow sites
        self.watchers: list[Callable[[], None]] = []  # called after each event

    @property
    def is_done(self) -> bool:
        """Whether no events are left, except those of links, which never end."""
        return len(self.entries) == self.link_entries

    def processes(self) -> list[Address]:
        """Return the processes whose sites are not paused."""
        processes, paused = self.world.processes(), self.world.paused
        return [process for process in processes if process.at not in paused] if paused else processes

    def memberships(self) -> list[tuple[Address, Address]]:
        """Return the memberships, as pairs of process and group, of processes whose sites are not paused."""
        return [key for key in self.world.memberships() if key[0].at not in self.world.paused]

    def operational(self) -> list[Address]:
        """Return the sites that are in a view and not paused."""
        sites, paused = self.world.operational(), self.world.paused
        return [site for site in sites if site not in paused] if paused else sites

    def choose(self, options: list[T]) -> T | None:
        """Choose one of the options at random; None if there are none."""
        return self.chance.choice(options) if options else None

    def at(self, time_ms: int, what: Callable[[], None], *, site: Address | None = None) -> None:
        """Schedule an event.

        Args:
            time_ms: When it happens.
            what: The function to call.
            site: The site that handles the event. The event is deferred while that site is paused or slow.
        """
        self._push(time_ms, call, what, site, of_link=False)

    def _push(self, time_ms: int, what: Callable[[T], None], about: T, site: Address | None, of_link: bool) -> None:
        self.sequence += 1
        self.link_entries += of_link
        heappush(self.entries, (time_ms, self.sequence, what, about, site, of_link))

    # -- Random choices -------------------------------------------------------------------------

    def _latency_ms(self) -> int:
        return self._between(1, self.configuration.latency_ms_max)

    def _timer_ms(self, timer: SetTimer) -> int:
        return self._between(timer.min_ms, timer.max_ms)

    def _bulk_breaks(self) -> bool:
        return self.chance.random() < 0.5

    def _between(self, least: int, most: int) -> int:
        """Draw a number, as ``randint`` does, but without its checks: there is one for each packet and timer."""
        bits = (most - least + 1).bit_length()
        while (drawn := least + self.chance.getrandbits(bits)) > most:
            pass
        return drawn

    # -- Paused and slow sites ------------------------------------------------------------------

    def throttle(self, site: Address, step_ms: int | None) -> None:
        """Make a site slow, so that it takes one event every ``step_ms``; or pause it, if that is None."""
        self.backlogs[site] = Backlog(step_ms)

    def unthrottle(self, site: Address) -> None:
        """Let a site handle its backlog, and run at full speed again."""
        waiting = self.backlogs.pop(site).waiting
        while waiting:
            waiting.popleft()()

    def _defer(self, site: Address, what: Callable[[], None]) -> None:
        backlog = self.backlogs[site]
        backlog.waiting.append(what)
        if len(backlog.waiting) == 1:
            self._take_next(site, backlog)

    def _take_next(self, site: Address, backlog: Backlog) -> None:
        """Let a slow site take its next event when its interval is over."""

        def take() -> None:
            if self.backlogs.get(site) is backlog:
                backlog.waiting.popleft()()
                if backlog.waiting:
                    self._take_next(site, backlog)

        if backlog.step_ms is not None:
            self.at(self.now_ms + backlog.step_ms, take)

    # -- Moves and their consequences -----------------------------------------------------------

    def run_until(self, until_ms: int) -> None:
        """Carry out the events up to this time, in order."""
        entries = self.entries
        while entries and entries[0][0] <= until_ms:
            time_ms, _, what, about, site, of_link = heappop(entries)
            if time_ms > self.now_ms:
                self.now_ms = time_ms
            self.link_entries -= of_link
            if self.backlogs and site is not None and site in self.backlogs:
                self._defer(site, partial(what, about))
            else:
                what(about)
            if self.watchers:
                for watcher in tuple(self.watchers):
                    watcher()
        self.now_ms = until_ms

    def run_until_done(self) -> None:
        """Carry out events until ``is_done``. With failure detectors that never happens."""
        while not self.is_done:
            self.run_until(self.entries[0][0])

    def make(self, move: Move) -> None:
        """Make a move, and schedule its consequences."""
        self.counts[COUNTED[type(move)]] += 1
        if pending := self.world.make(move, at_ms=self.now_ms):
            self._schedule(pending)

    def _schedule(self, consequences: list[Pending]) -> None:
        """Schedule the consequences of a move."""
        for pending in consequences:
            if type(pending) is Sent:
                self.schedule_arrival(pending.source, pending.destination, pending.datagram)
            elif type(pending) is TimerSet:
                timer, owner = pending.timer, pending.owner
                due_ms = self.now_ms + self._timer_ms(timer)
                self._push(due_ms, self._fire, (owner, timer.timer), owner, timer.timer.startswith(LINK))
            elif type(pending) is BulkOpened:
                self._schedule_blocks(pending)

    def hold(self, channel: Channel, delay_ms: int) -> None:
        """Delay the packets in flight in a channel, and those behind them."""
        until_ms = max(self.arrival_ms.get(channel, 0), self.now_ms + delay_ms)
        self.arrival_ms[channel] = self.held_until_ms[channel] = until_ms

    def schedule_arrival(self, source: Address, destination: Address, datagram: int | None = None) -> None:
        """Schedule the arrival of one more packet, or of this datagram, after those before it in the channel.

        A datagram may overtake them; then it delays no others.
        """
        channel = source, destination
        arrival_ms = self.now_ms + self._latency_ms() + (self.clogged.get(channel, 0) if self.clogged else 0)
        if datagram is None or not (percent := self.configuration.reordering) or self.chance.random() * 100 >= percent:
            if (earliest_ms := self.arrival_ms.get(channel, 0)) > arrival_ms:
                arrival_ms = earliest_ms
            else:
                self.arrival_ms[channel] = arrival_ms
        self.sequence += 1
        if datagram is None:
            heappush(self.entries, (arrival_ms, self.sequence, self._arrive, channel, destination, False))
        else:
            self.link_entries += 1
            heappush(self.entries, (arrival_ms, self.sequence, self._datagram, datagram, destination, True))

    def _datagram(self, number: int) -> None:
        """Let a datagram arrive, or lose, duplicate or corrupt it."""
        datagram = self.world.datagrams.in_flight.get(number)
        if datagram is None:
            return  # lost by a crash or a cut
        source, to, network = datagram.source, datagram.destination, self.configuration
        if self.held_until_ms and self._is_held((source, to)):
            self._push(self.held_until_ms[source, to], self._datagram, number, to, True)
            return
        draw = self.chance.random
        if network.loss and draw() * 100 < network.loss:
            self.make(moves.LoseDatagram(source=source, destination=to, datagram=number))
            return
        if network.duplication and draw() * 100 < network.duplication:
            self.make(moves.DuplicateDatagram(source=source, destination=to, datagram=number))
        if network.corruption and draw() * 100 < network.corruption:
            length = len(datagram.data)
            left = length if draw() < 0.5 else self.chance.randint(0, length)
            bit = self.chance.randint(0, 8 * DATAGRAM_BYTES_MAX)
            self.make(moves.DamageDatagram(source=source, destination=to, datagram=number, left=left, bit=bit))
        self.make(moves.ArriveDatagram(source=source, destination=to, datagram=number))

    def _arrive(self, channel: Channel) -> None:
        world = self.world
        if channel not in world.network.channels or (world.cut and channel in world.cut):
            return  # lost by a crash, or held back until the cut is healed
        if self.held_until_ms and self._is_held(channel):
            self._push(self.held_until_ms[channel], self._arrive, channel, channel[1], False)
        else:
            self.make(_arrival(channel))

    def _is_held(self, channel: Channel) -> bool:
        """Return whether a packet or datagram that is due now has to wait for the end of a delay."""
        early_ms = min(self.configuration.latency_ms_max, _EARLY_MS_MAX)
        return self.held_until_ms.get(channel, 0) > self.now_ms + early_ms

    def _schedule_blocks(self, opened: BulkOpened) -> None:
        """Schedule the arrival of the blocks of a state, in order; sometimes the channel breaks first."""
        time_ms = self.now_ms
        arrive = partial(self._arrive_block, moves.ArriveBlock(process=opened.process, group=opened.group))
        for _ in range(opened.blocks):
            time_ms += self._latency_ms()
            self.at(time_ms, arrive, site=opened.process.at)
        if self._bulk_breaks():
            breaks = moves.BreakBulk(process=opened.process, group=opened.group, kept=self.chance.random() < 0.5)
            breaks_ms = self.chance.randint(self.now_ms, time_ms)
            self.at(breaks_ms, partial(self._arrive_block, breaks), site=opened.process.at)

    def _arrive_block(self, move: moves.ArriveBlock | moves.BreakBulk) -> None:
        if (move.process, move.group) in self.world.bulk:
            self.make(move)

    def _fire(self, timer: tuple[Address, str]) -> None:
        if timer in self.world.timers:
            self.make(_firing(timer))


class FixedAgenda(Agenda):
    """An agenda without randomness: every packet takes the same time, and the only faults are the caller's moves.

    Args:
        world: The world to drive.
        latency_ms: The latency of every packet, datagram and block of state.
        late_timers: Whether timers fire at their latest time, instead of their earliest.
    """

    def __init__(self, world: World, *, latency_ms: int = 1, late_timers: bool = False) -> None:
        network = Configuration(latency_ms_max=latency_ms, loss=0, duplication=0, reordering=0, corruption=0)
        super().__init__(world, network, Random(0), Counter())
        self.late_timers = late_timers

    def _latency_ms(self) -> int:
        return self.configuration.latency_ms_max

    def _timer_ms(self, timer: SetTimer) -> int:
        return timer.max_ms if self.late_timers else timer.min_ms

    def _bulk_breaks(self) -> bool:
        return False


@lru_cache(maxsize=1 << 10)  # the same few moves are made again and again
def _arrival(channel: Channel) -> moves.Arrive:
    return moves.Arrive(source=channel[0], destination=channel[1])


@lru_cache(maxsize=1 << 12)
def _firing(timer: tuple[Address, str]) -> moves.Fire:
    return moves.Fire(owner=timer[0], timer=timer[1])
