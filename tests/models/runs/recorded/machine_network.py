"""FIFO channels and timers for bare state machines, outside any site: without a clock, and without random numbers.

The caller makes the moves, and says what arrives before the next one. So a run is the same each time, and contains what
its recipe is about.

Spec: Network, with the guarantee "fifo".
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from models.runs.recorded.draft import Line
from vsync.actions import ActionTaken
from vsync.effects import ProcessEffect, Send, SendToSite, SetTimer, SiteViewsEffect
from vsync.sim.environment.network import Network
from vsync.sim.world import action_line
from vsync.types import Address

ROUNDS_MAX: Final = 300

Effect = ProcessEffect | SiteViewsEffect


class MachineNetwork:
    """The channels and timers of a run; ``lines`` is the trace so far. A subclass has the state machines."""

    def __init__(self) -> None:
        self.lines: list[Line] = []
        self.network = Network()
        self.timers: set[tuple[Address, str]] = set()

    # -- Methods of a subclass ------------------------------------------------------------------

    def runs(self, who: Address) -> bool:
        """Whether a site or process runs."""
        raise NotImplementedError

    def received(self, who: Address, source: Address, packet: Any) -> Iterable[Effect]:
        """Give a packet to a machine, and return the effects."""
        raise NotImplementedError

    def fired(self, who: Address, timer: str) -> Iterable[Effect]:
        """Tell a machine of its timer, and return the effects."""
        raise NotImplementedError

    def observe(self, who: Address, effect: Effect) -> None:
        """Carry out an effect that is not about channels and timers."""
        raise NotImplementedError

    # -- Moves ----------------------------------------------------------------------------------

    def arrive(self, source: Address, destination: Address) -> None:
        """Let the next packet of a channel arrive."""
        packet = self.network.take(source, destination)
        self.carry_out(destination, self.received(destination, source, packet))

    def fire(self, who: Address, timer: str) -> None:
        """Let a timer fire, unless it is gone."""
        if (who, timer) in self.timers:
            self.timers.remove((who, timer))
            self.carry_out(who, self.fired(who, timer))

    def arrive_except(self, source: Address, destination: Address) -> None:
        """Let all packets arrive, and those that follow from them, except in this channel."""
        while channels := [channel for channel in self.network.arriving() if channel != (source, destination)]:
            self.arrive(*channels[0])

    def lose(self, source: Address, destination: Address) -> None:
        """Lose the packets in flight from a crashed sender."""
        self.network.shorten(source, destination, self.network.waiting(source, destination))

    def settle(self) -> None:
        """Let packets arrive, one per channel in turn, and timers fire when there are none, until nothing is left."""
        for _ in range(ROUNDS_MAX):
            if not self.next_round():
                return
        raise AssertionError(f"the run has not settled after {ROUNDS_MAX} rounds")

    def next_round(self) -> bool:
        """Do the next round of ``settle``; return whether there was anything to do."""
        if channels := self.network.arriving():
            for source, destination in channels:
                if self.network.waiting(source, destination):
                    self.arrive(source, destination)
            return True
        timers = sorted(self.timers)
        for who, timer in timers:
            self.fire(who, timer)
        return bool(timers)

    # -- Effects --------------------------------------------------------------------------------

    def carry_out(self, who: Address, effects: Iterable[Effect]) -> None:
        """Carry out the effects of a step."""
        for effect in effects:
            match effect:
                case ActionTaken():
                    self.lines.append(action_line(effect))
                case Send(to=to, packet=packet):
                    for destination in filter(self.runs, to):
                        self.network.send(who, destination, packet)
                case SendToSite(to=to, payload=payload):
                    if self.runs(to):
                        self.network.send(who, to, payload)
                case SetTimer(timer=timer):
                    self.timers.add((who, timer))
                case _:
                    self.observe(who, effect)

    def disconnect(self, who: Address) -> None:
        """Drop the timers of a site or process that is gone, and the packets in flight to it."""
        self.network.drop_to(who)
        self.timers = {timer for timer in self.timers if timer[0] != who}

    def event(self, event: str, process: Address, **fields: Any) -> None:
        """Record a service event."""
        self.lines.append({"event": event, "process": str(process)} | fields)

    def step(self, action: str, who: Address) -> None:
        """Record a step of the environment."""
        whose = "process" if who.number else "site"
        self.lines.append({"action": action, whose: str(who), "arguments": {}, "variables": {}})
