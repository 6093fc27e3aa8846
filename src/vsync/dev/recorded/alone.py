"""Runs of machines alone: without a clock, without random numbers, and over channels that are first in, first out.

The caller makes the moves, and says what arrives before the next one. So a run is the same each time, and contains what
its recipe is about.

Spec: Network, with the guarantee "fifo".
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from vsync.actions import ActionTaken
from vsync.dev.recorded.draft import Line
from vsync.effects import ProcessEffect, Send, SendToSite, SetTimer, SiteViewsEffect
from vsync.sim.network import Network
from vsync.sim.world import action_line
from vsync.types import Address

ROUNDS_MAX: Final = 300

Effect = ProcessEffect | SiteViewsEffect


class Alone:
    """The channels and timers of a run; ``lines`` is the trace so far. A derived class has the machines."""

    def __init__(self) -> None:
        self.lines: list[Line] = []
        self.network = Network()
        self.timers: set[tuple[Address, str]] = set()

    # -- What a derived class knows -------------------------------------------------------------

    def runs(self, who: Address) -> bool:
        """Whether a site or process runs."""
        raise NotImplementedError

    def received(self, who: Address, source: Address, packet: Any) -> Iterable[Effect]:
        """Give a packet to a machine, and return the effects."""
        raise NotImplementedError

    def fired(self, who: Address, timer: str) -> Iterable[Effect]:
        """Tell a machine of its timer, and return the effects."""
        raise NotImplementedError

    def seen(self, who: Address, effect: Effect) -> None:
        """Carry out an effect that is not about channels and timers."""
        raise NotImplementedError

    # -- Moves ----------------------------------------------------------------------------------

    def arrive(self, source: Address, destination: Address) -> None:
        """Let the next packet of a channel arrive."""
        packet = self.network.take(source, destination)
        self.carry_out(destination, self.received(destination, source, packet))

    def arrive_except(self, source: Address, destination: Address) -> None:
        """Let all packets arrive, and those that follow from them, except in this channel."""
        while channels := [channel for channel in self.network.arriving() if channel != (source, destination)]:
            self.arrive(*channels[0])

    def lose(self, source: Address, destination: Address) -> None:
        """Lose what is under way from one that has crashed."""
        self.network.shorten(source, destination, self.network.waiting(source, destination))

    def settle(self) -> None:
        """Let packets arrive, one of each channel in turn, and timers go off when there are none, until all is done."""
        for _ in range(ROUNDS_MAX):
            if not self.go_on():
                return
        raise AssertionError(f"the run has not settled after {ROUNDS_MAX} rounds")

    def go_on(self) -> bool:
        """Do the next round of ``settle``; return whether there was anything to do."""
        if channels := self.network.arriving():
            for source, destination in channels:
                if self.network.waiting(source, destination):
                    self.arrive(source, destination)
            return True
        timers = sorted(self.timers)
        for who, timer in timers:
            self.timers.discard((who, timer))
            self.carry_out(who, self.fired(who, timer))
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
                    self.seen(who, effect)

    def deafen(self, who: Address) -> None:
        """Lose what is under way to one that is gone, and its timers."""
        self.network.deafen(who)
        self.timers = {timer for timer in self.timers if timer[0] != who}

    def event(self, event: str, process: Address, **fields: Any) -> None:
        """Record a service event."""
        self.lines.append({"event": event, "process": str(process)} | fields)

    def step(self, action: str, who: Address) -> None:
        """Record a step of the environment."""
        whose = "process" if who.number else "site"
        self.lines.append({"action": action, whose: str(who), "arguments": {}, "variables": {}})
