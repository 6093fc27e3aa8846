"""What goes on between the rules of the system's model: packets arrive, timers fire, and failures are noticed.

A run has hundreds of packets. If each arrival were a rule, forty rules would not complete one view change. So time
passes in *rounds*, in which each channel may carry some packets. The channels differ much in speed, because most races
need one that lags behind. These choices come from one seed, which Hypothesis draws.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from random import Random
from typing import Any, Final

from models.search.broken import Broken
from models.system.recording import Run, WatchedWorld
from vsync.protocols.failure_detector import BEAT
from vsync.protocols.site_views import JOIN
from vsync.sim.environment import moves
from vsync.sim.environment.network import Channel
from vsync.sim.initial_world import world_of
from vsync.sim.quiescence import links_are_busy
from vsync.sim.world import Pending, TimerSet
from vsync.site.linked_site import of_link
from vsync.types import Address, SiteView

SPEEDS: Final = (1, 1, 0.7, 0.4, 0.05)
"""The chances that a channel carries packets in a round."""
ROUND_MS: Final = 4
PATIENCE_MS: Final = 60_000
"""How long a system without further faults may take for anything. The longest timeout is ten seconds."""
ROUNDS_MAX: Final = 20_000


class Environment:
    """A world with this configuration, and its clock. ``only`` is as for ``WatchedWorld``."""

    def __init__(self, configuration: Mapping[str, Any], chance: Random, only: str | None) -> None:
        world = world_of(configuration, kind=partial(WatchedWorld, only))
        assert isinstance(world, WatchedWorld)
        self.world, self.chance = world, chance
        self.run = Run(configuration=configuration, situations=world.situations.reached)
        self.now_ms = 0
        self.speeds: dict[object, float] = defaultdict(lambda: chance.choice(SPEEDS))  # of channels and of donors
        self.held: dict[Channel, tuple[type, ...]] = {}  # reliable channels that stop before such a packet
        self._due_ms: dict[tuple[Address, str], list[int]] = defaultdict(list)  # of the timers
        self._incarnations: Counter[int] = Counter()
        self._processes: Counter[Address] = Counter()

    def make(self, move: moves.Move) -> None:
        """Make a move, unless its site or its process has stopped since the move was chosen."""
        gone = self.world.gone
        if gone and (moves.acting_site(move) in gone or getattr(move, "process", None) in gone):
            return
        self.run.made.append((self.now_ms, move))
        for pending in self._carry_out(move):
            if isinstance(pending, TimerSet):
                timer = pending.timer
                self._due_ms[pending.owner, timer.timer].append(
                    self.now_ms + self.chance.randint(timer.min_ms, timer.max_ms)
                )

    def make_again(self, move: moves.Move) -> None:
        """Make a recorded move, so that the run can go on from it."""
        if isinstance(move, moves.Fire) and (move.owner, move.timer) in self._due_ms:
            self._take_timer(move.owner, move.timer)
        elif isinstance(move, moves.StartProcess):
            self._processes[move.process.at] = move.process.number
        self.make(move)

    def repeat(self, made: Sequence[tuple[int, moves.Move]], rests: Collection[int]) -> None:
        """Make the moves of a run again, and check the system wherever it was at rest."""
        for count, (at_ms, move) in enumerate(made, 1):
            self.now_ms = at_ms
            self.make_again(move)
            if count in rests:
                self.settle()

    def _carry_out(self, move: moves.Move) -> list[Pending]:
        return self.world.make(move, at_ms=self.now_ms)

    # -- Sites and processes --------------------------------------------------------------------

    def next_site(self, node: int) -> Address:
        """Return the address of a node's next incarnation."""
        self._incarnations[node] += 1
        return Address(node, self._incarnations[node])

    def start_process(self, site: Address) -> Address:
        """Start a process, in no group."""
        self._processes[site] += 1
        process = site.process(self._processes[site])
        self.make(moves.StartProcess(process=process))
        return process

    def crash(self, site: Address) -> None:
        """Crash a site. Of its last packets, each destination loses all, some or none."""
        lost = []
        for source, to in self.world.network.arriving():
            packets = self.world.network.waiting(source, to)
            if source == site and (count := self.chance.choice((packets, self.chance.randint(0, packets)))):
                lost.append((to, count))
        if site in self.world.sites:
            self.make(moves.CrashSite(site=site, lost=tuple(lost)))
        for number, datagram in list(self.world.datagrams.in_flight.items()):
            if datagram.source == site and self.chance.random() < 0.5:
                self.make(moves.LoseDatagram(source=site, destination=datagram.destination, datagram=number))

    def views(self) -> dict[Address, SiteView]:
        """The agreed view of each running site that has one."""
        return {who: view for who, site in self.world.sites.items() if (view := site.agreed_view())}

    def keeps_majority(self, without: Address | None = None) -> bool:
        """Whether most voters of the latest view run, and of each view that is proposed to follow it."""
        sites, views = self.world.sites, list(self.views().values())
        latest = max((view.id for view in views), default=0)
        views += [proposal.view for site in sites.values() if (proposal := site.accepted_proposal())]
        running = sites.keys() - {without}
        return bool(views) and all(2 * len(running & set(v.voters)) > len(v.voters) for v in views if v.id >= latest)

    # -- Packets and timers ---------------------------------------------------------------------

    def channels(self) -> list[Channel]:
        """The channels in which something can arrive."""
        world = self.world
        datagrams = {(each.source, each.destination) for each in world.datagrams.in_flight.values()}
        return sorted((datagrams | world.network.channels.keys()) - world.cut)

    def arrive(self, channel: Channel, count: int = 1) -> None:
        """Let the next packets of a channel arrive, as far as there are any."""
        source, to = channel
        for _ in range(count):
            packets = self.world.network.channels.get(channel)
            if packets and not isinstance(packets[0], self.held.get(channel, ())):
                self.make(moves.Arrive(source=source, destination=to))
            for number, datagram in self.world.datagrams.in_flight.items():
                if (datagram.source, datagram.destination) == channel:
                    self.make(moves.ArriveDatagram(source=source, destination=to, datagram=number))
                    break

    def hurry(self) -> None:
        """Make all channels fast, until their speeds are drawn again."""
        self.speeds.update({(p, q): 1 for p in self.world.sites for q in self.world.sites})

    def stall_transfer(self, joiner: Address, group: Address) -> None:
        """Hold up the bulk channels to a joiner, and the late states of a group, until speeds are drawn again."""
        self.speeds[joiner] = 0
        self.speeds.update({(p, group): 0 for p in self.world.processes()})

    def flow(self, rounds: int, until: Callable[[], object] = bool) -> None:
        """Let some rounds pass, with faults of datagrams and bulk channels. Stop as soon as a condition holds."""
        for _ in range(rounds):
            if self.world.datagrams.in_flight and self.chance.random() < 0.3:
                self._disturb_a_datagram()
            if self.world.bulk and self.chance.random() < 0.2:
                process, group = self.chance.choice(sorted(self.world.bulk))
                self.make(moves.BreakBulk(process=process, group=group, kept=self.chance.random() < 0.5))
            self._round(lambda what: not until() and self.chance.random() < self.speeds[what])
            if until():
                return
            self._advance(self.now_ms + ROUND_MS)

    def _disturb_a_datagram(self) -> None:
        """A datagram overtakes the others, or is lost, duplicated or damaged."""
        number, datagram = self.chance.choice(list(self.world.datagrams.in_flight.items()))
        damage = partial(moves.DamageDatagram, left=len(datagram.data), bit=self.chance.randrange(1 << 16))
        fates: list[Callable[..., moves.Move]] = [
            moves.ArriveDatagram,
            moves.LoseDatagram,
            moves.DuplicateDatagram,
            damage,
        ]
        self.make(self.chance.choice(fates)(source=datagram.source, destination=datagram.destination, datagram=number))

    def _round(self, is_due: Callable[[object], bool]) -> None:
        """Give a turn to each channel, each state in transit, and the driver of each site."""
        world, channels = self.world, self.channels()
        self.chance.shuffle(channels)
        for channel in channels:
            if is_due(channel):
                self.arrive(channel, self.chance.choice((1, 2, 4)))
        for process, group in sorted(world.bulk):
            for _ in range(self.chance.randint(1, 3) if is_due(process) else 0):
                if (process, group) in world.bulk:
                    self.make(moves.ArriveBlock(process=process, group=group))
        for process, group in sorted({(asked.process, asked.group) for asked, _ in world.owed_states}):
            if is_due((process, group)):
                withholds = (process, group) not in world.member_views and self.chance.random() < 0.5
                self.make((moves.WithholdState if withholds else moves.HandOverState)(process=process, group=group))
        for move in self._of_drivers():
            if is_due(move):
                self.make(move)

    def _of_drivers(self) -> list[moves.Move]:
        """What the drivers have to tell their sites: whom they cannot hear, and that leases have expired."""
        due: list[moves.Move] = []
        for who, view in self.views().items():
            site = self.world.sites[who]
            for other in () if self.world.pace else view.sites:
                if other not in self.world.sites or (other, who) in self.world.cut:
                    if other not in site.suspected():
                        due.append(moves.Suspect(site=who, suspected=other))
                elif other in site.suspected():
                    due.append(moves.Trust(site=who, suspected=other))
            if site.excludable() not in (None, frozenset(view.sites)):
                due.append(moves.Restrict(site=who, excludable=view.sites))
        return due

    def _advance(self, to_ms: int) -> None:
        """Move the clock, and fire the timers that are due."""
        self.now_ms = to_ms
        for (owner, timer), times in list(self._due_ms.items()):
            if min(times) <= to_ms:
                self._take_timer(owner, timer)
                self.make(moves.Fire(owner=owner, timer=timer))

    def _take_timer(self, owner: Address, timer: str) -> None:
        times = self._due_ms[owner, timer]
        times.remove(min(times))
        if not times:
            del self._due_ms[owner, timer]

    # -- Progress -------------------------------------------------------------------------------

    def wait_until(self, condition: Callable[[], object], failure: str) -> None:
        """Let everything arrive without delay, and time pass, until a condition holds while nothing is in flight."""
        deadline_ms = self.now_ms + PATIENCE_MS
        for _ in range(ROUNDS_MAX):
            before = len(self.run.made)
            self._round(lambda _: True)
            if len(self.run.made) > before:
                continue
            if condition():
                return
            if not self._due_ms or self.now_ms > deadline_ms:
                break
            self._advance(max(self.now_ms + ROUND_MS, min(map(min, self._due_ms.values()))))
        raise Broken("Settling", f"{failure}; the sites are in {self.views()}")

    def cut(self, side: Collection[Address], others: Collection[Address], *, both_ways: bool) -> None:
        """Cut the channels from some sites to others, or those back, or both."""
        what = "link" if len(side) == len(others) == 1 else "site" if len(side) == 1 else "halves"
        self.world.counts[f"cut {what} {'both ways' if both_ways else 'one way'}"] += 1
        there = [(p, q) for p in sorted(side) for q in sorted(others)]
        back = [(q, p) for p, q in there]
        for source, to in there + back if both_ways else self.chance.choice((there, back)):
            self.make(moves.Cut(source=source, destination=to))

    def heal(self) -> None:
        """End all partitions."""
        for source, to in sorted(self.world.cut):
            self.make(moves.Heal(source=source, destination=to))

    def settle(self) -> bool:
        """End all faults, and wait. If a majority is left, check that all is done, and return True."""
        self.heal()
        self.held.clear()
        self.wait_until(self._is_at_rest, "the system does not come to rest")
        if not self.keeps_majority():
            return False
        self.world.at_rest()
        self.run.rests.append(len(self.run.made))
        return True

    def _is_at_rest(self) -> bool:
        """Whether no timer can bring anything about. Those of heartbeats, links and joiners may run forever."""
        world, views = self.world, self.views()
        timers = [timer for owner, timer in self._due_ms if owner not in world.gone]
        if links_are_busy(world) or any(timer not in (BEAT, JOIN) and not of_link(timer) for timer in timers):
            return False
        if not self.keeps_majority():
            return True
        latest = max(views.values(), key=lambda view: view.id)
        for who, site in list(world.sites.items()):
            # A site whose contacts are all gone cannot find the system. Its node would start again.
            if who not in latest.sites and views.keys().isdisjoint(site.contacts):
                self.crash(who)
        is_agreed = set(latest.sites) == world.sites.keys() and set(self.views().values()) == {latest}
        return is_agreed and not any(site.suspects() for site in world.sites.values())
