"""A recorded run as a *schedule*: a list of steps that still makes sense when some of them are left out.

A move says "the next packet from A to B arrives". Leave out one multicast, and each later arrival on that channel means
another packet, so the race that the run has found is gone. A step therefore says "what A has sent to B up to step 17
arrives". Packets that are no longer sent are not missed, and all others keep their timing.

Paper: Scott and others, "Minimizing Faulty Executions of Distributed Systems" (DEMi), NSDI 2016. That matches messages
by their contents. Ours have clocks and counters all over, so they are matched by the step that has sent them.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from random import Random
from typing import Any, Final

from attrs import evolve, frozen

from models.system.environment import Environment
from vsync.sim.environment import moves
from vsync.sim.environment.network import Channel
from vsync.sim.world import Pending, Sent
from vsync.types import Address, Kind

Stamp = tuple[int, float]
"""Names a packet: the number of the step that has sent it, and how many that step had sent on the channel before."""

_OF_A_DATAGRAM: Final = (moves.ArriveDatagram, moves.LoseDatagram, moves.DuplicateDatagram, moves.DamageDatagram)
_REACTIONS: Final = (
    moves.Arrive,
    moves.ArriveDatagram,
    moves.ArriveBlock,
    moves.Fire,
    moves.HandOverState,
    moves.Trust,
)


@frozen(kw_only=True, eq=False)
class Step:
    """A move, with what identifies its packets. Without a move, the system settles."""

    number: int
    at_ms: int
    move: moves.Move | None
    packet: Stamp = (0, 0)
    is_last: bool = False  # whether that packet was the last of its step and channel
    first_lost: tuple[tuple[Address, Stamp], ...] = ()  # in a crash, by destination
    has_cause: bool = False  # whether its timer was set, or its suspect had stopped

    @property
    def is_external(self) -> bool:
        """Whether it is a call or a fault, and not a reaction to one."""
        return not (self.move is None or self.has_cause or isinstance(self.move, _REACTIONS))


class TooLong(BaseException):
    """The run has more moves than it may. An Exception would pass for a failure."""


class Player(Environment):
    """Makes a run from a schedule, and records it as a new one, in ``steps``."""

    def __init__(self, configuration: Mapping[str, Any], names: Mapping[Address, str], moves_max: float) -> None:
        super().__init__(configuration, Random(0), only=None)
        self.steps: list[Step] = []
        self._names = names  # of the groups, by the addresses that they have in the schedule
        self._moves_max = moves_max
        self._given, self._recorded = _Stamps(), _Stamps()  # by the numbers of the old steps, and of the new ones
        self._number = 0  # of the old step that is being played

    def play(self, steps: Sequence[Step]) -> None:
        """Take these steps, as far as they still apply."""
        delay_ms = 0  # settling may take longer than it did
        for step in steps:
            delay_ms = max(delay_ms, self.now_ms - step.at_ms)
            self.now_ms, self._number = step.at_ms + delay_ms, step.number
            if step.move is None:
                self.settle()
            elif move := self._readdressed(step.move):
                for each in self._moves_for(step, move):
                    self.make_again(each)

    def settle(self) -> bool:
        try:
            return super().settle()
        finally:
            self.steps.append(Step(number=len(self.steps), at_ms=self.now_ms, move=None))

    def address_for(self, old: Address) -> Address | None:
        """Return what an address of the schedule means now. Another process may have created a group."""
        world = self.world
        if old.kind is not Kind.GROUP:
            return old if old in world.sites or old in world.seen.running or old in world.gone else None
        named = [group for group, name in world.seen.names.items() if name == self._names.get(old)]
        return old if old in named else next(reversed(named), None)

    def _carry_out(self, move: moves.Move) -> list[Pending]:
        if len(self.run.made) > self._moves_max:
            raise TooLong
        self.steps.append(step := self._step_for(move))
        pending = super()._carry_out(move)
        self._given.update(move, pending, self._number)
        self._recorded.update(move, pending, step.number)
        return pending

    def _step_for(self, move: moves.Move) -> Step:
        stamps = self._recorded
        step = Step(number=len(self.steps), at_ms=self.now_ms, move=move, has_cause=self._has_cause(move))
        if isinstance(move, moves.CrashSite):
            return evolve(step, first_lost=tuple((to, stamps.packets[move.site, to][-n]) for to, n in move.lost))
        if isinstance(move, (moves.Arrive, *_OF_A_DATAGRAM)):
            channel = move.source, move.destination
            number, place = (
                stamps.packets[channel][0] if isinstance(move, moves.Arrive) else stamps.datagrams[move.datagram]
            )
            return evolve(step, packet=(number, place), is_last=place + 1 == stamps.sent[number, channel])
        return step

    def _has_cause(self, move: moves.Move) -> bool:
        if isinstance(move, moves.Fire):
            return (move.owner, move.timer) in self._due_ms
        return isinstance(move, moves.Suspect) and move.suspected in self.world.gone

    def _readdressed(self, move: moves.Move) -> moves.Move | None:
        """Return a move without the sites, processes and groups that do not exist now; None if it needs one."""
        if isinstance(move, moves.StartProcess):
            return move if move.process.at in self.world.sites else None
        if isinstance(move, moves.Bootstrap):
            return move
        changes: dict[str, Any] = {}
        for name in move.__slots__:  # type: ignore[union-attr]
            value = getattr(move, name)
            if isinstance(value, Address) and not isinstance(move, moves.StartSite):
                changes[name] = self.address_for(value)
            elif isinstance(value, tuple) and value and isinstance(value[0], Address):
                changes[name] = tuple(dict.fromkeys(filter(None, map(self.address_for, value))))
        return evolve(move, **changes) if all(changes.values()) else None

    def _moves_for(self, step: Step, move: moves.Move) -> Iterator[moves.Move]:
        world = self.world
        if isinstance(move, (moves.Arrive, *_OF_A_DATAGRAM)):
            channel = move.source, move.destination
            latest = (step.packet[0], math.inf) if step.is_last else step.packet
            if world.links and not isinstance(move, moves.Arrive):
                due = [n for n, each in world.datagrams.in_flight.items() if (each.source, each.destination) == channel]
                due = [n for n in due if self._given.datagrams[n] <= latest]
                same = [n for n in due if self._given.datagrams[n] >= step.packet]
                yield from (evolve(move, datagram=n) for n in same or due[:1])
            elif not step.is_external and channel not in world.cut:
                while world.network.waiting(*channel) and self._given.packets[channel][0] <= latest:
                    yield moves.Arrive(source=move.source, destination=move.destination)
        elif isinstance(move, moves.CrashSite) and move.site in world.sites:
            lost = [
                (to, sum(each >= first for each in self._given.packets[move.site, to])) for to, first in step.first_lost
            ]
            yield evolve(move, lost=tuple((to, count) for to, count in lost if count and to in world.sites))
        elif isinstance(move, moves.Multicast):
            yield evolve(move, cached=tuple(each for each in move.cached if each[0] in move.to))
        elif self._is_allowed(move) and (self._has_cause(move) or not step.has_cause):
            yield move

    def _is_allowed(self, move: moves.Move) -> bool:
        """Whether the model could make this move now. With any other, correct code might fail too."""
        world = self.world
        match move:
            case moves.CrashSite(site=site) | moves.CrashDuring(site=site):
                return site in world.sites
            case moves.StartSite(site=site):
                return all(other.site != site.site for other in world.sites)
            case moves.ArriveBlock() | moves.BreakBulk():
                return (move.process, move.group) in world.bulk
            case moves.HandOverState(process=p, group=group) | moves.WithholdState(process=p, group=group):
                is_owed = any((asked.process, asked.group) == (p, group) for asked, _ in world.owed_states)
                return is_owed and (isinstance(move, moves.HandOverState) or (p, group) not in world.member_views)
            case moves.Heal():
                return (move.source, move.destination) in world.cut
            case moves.Monitor(owner=owner, of=of):
                host = world.sites.get(owner.at)
                if owner in world.gone or not (host and host.has_directory()):
                    return False
                return not of or of[0].kind is Kind.SITE or of[0] in world.seen.directory_now(owner.at)
            case moves.CancelMonitor():
                return (move.site, move.ticket) in world.notifications.monitors
            case moves.CountOn():
                return world.sites.keys() == {move.site} and world.witnesses.keys() >= set(move.witnesses)
            case moves.ChangeNodes(site=site):
                view = self.views().get(site)
                return view is not None and (view.sites, view.nodes.version if view.nodes else 0) == (
                    move.sites,
                    move.version - 1,
                )
            case moves.Trust(site=site):
                return site in world.sites and move.suspected in world.sites[site].suspected()
            case moves.Suspect() | moves.Restrict() | moves.Reply():
                return moves.acting_site(move) in self.views()
        return True


class _Stamps:
    """The stamps of the packets in each channel, and of the datagrams by their numbers."""

    def __init__(self) -> None:
        self.packets: dict[Channel, list[Stamp]] = defaultdict(list)
        self.datagrams: dict[int, Stamp] = {}
        self.sent: Counter[tuple[int, Channel]] = Counter()

    def update(self, move: moves.Move, pending: Sequence[Pending], number: int) -> None:
        if isinstance(move, moves.Arrive):
            del self.packets[move.source, move.destination][0]
        for each in pending:
            if isinstance(each, Sent):
                channel = each.source, each.destination
                stamp = number, self.sent[number, channel]
                self.sent[number, channel] += 1
                if each.datagram is None:
                    self.packets[channel].append(stamp)
                else:
                    self.datagrams[each.datagram] = stamp
