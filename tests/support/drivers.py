"""Drivers of a world: in rounds, in which all that is in flight arrives; or in time, with a delay for each packet."""

from __future__ import annotations

import heapq

from vsync.sim.environment import moves
from vsync.sim.environment.moves import Move
from vsync.sim.world import Sent, TimerSet, World
from vsync.types import Address

DELAY_MS = 5


def settle(world: World, rounds: int | None = None, *, without: Address | None = None) -> bool:
    """Let everything arrive, or else all timers go off, until nothing is left (False) or for so many rounds (True).

    What is for the site ``without`` stays in flight.
    """
    while rounds is None or rounds:
        arriving = [channel for channel in world.network.arriving() if channel[1] != without]
        timers = [] if arriving else sorted(timer for timer in world.timers if timer[0] != without)
        if not arriving and not timers:
            return False
        for source, destination in arriving:
            world.make(moves.Arrive(source=source, destination=destination))
        for owner, timer in timers:
            world.make(moves.Fire(owner=owner, timer=timer))
        rounds = None if rounds is None else rounds - 1
    return True


class Timed:
    """A world in time: packets arrive after ``delay_ms``, and timers go off at their earliest."""

    def __init__(self, world: World) -> None:
        self.world = world
        self.now_ms, self.number = 0, 0
        self.coming: list[tuple[int, int, Move]] = []

    def delay_ms(self, source: Address, destination: Address) -> int:
        """How long a packet is in flight."""
        return DELAY_MS

    def make(self, move: Move) -> None:
        """Make a move, and plan the arrivals and timers that follow from it."""
        for news in self.world.make(move, at_ms=self.now_ms):
            match news:
                case Sent(source=source, destination=destination):
                    after_ms = self.delay_ms(source, destination)
                    self.plan(after_ms, moves.Arrive(source=source, destination=destination))
                case TimerSet(owner=owner, timer=timer):
                    self.plan(timer.min_ms, moves.Fire(owner=owner, timer=timer.timer))

    def plan(self, after_ms: int, move: Move) -> None:
        """Make a move after this time."""
        self.number += 1
        heapq.heappush(self.coming, (self.now_ms + after_ms, self.number, move))

    def run(self, ms: int) -> None:
        """Let this time pass."""
        end_ms = self.now_ms + ms
        while self.coming and self.coming[0][0] <= end_ms:
            self.now_ms, _, move = heapq.heappop(self.coming)
            self.take(move)
        self.now_ms = end_ms

    def take(self, move: Move) -> None:
        """Make a planned move when it is due."""
        self.make(move)
