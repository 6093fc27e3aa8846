"""Runs of whole sites over a regular network: each packet takes a millisecond, and each timer goes off at its earliest.

So a run has only those faults that its recipe makes.

See `vsync.sim.moves`.
"""

from __future__ import annotations

from collections import Counter
from random import Random
from typing import Any, Final

from vsync.dev.recorded.draft import Line, actor
from vsync.errors import InputError
from vsync.sim import moves
from vsync.sim.agenda import Agenda
from vsync.sim.configuration import Configuration
from vsync.sim.initial_world import world_of
from vsync.types import Address

MS_MAX: Final = 10_000
"""How long `RegularRun.until` waits."""


class _Regular(Random):
    """Chooses the least of a range, and lets nothing happen that need not."""

    def getrandbits(self, k: int, /) -> int:
        return 0

    def random(self) -> float:
        return 1 - 2**-53


class RegularRun:
    """A run in virtual time; ``lines`` is the trace so far.

    Arguments: the number of founding sites, and the configuration as in the header of the trace.
    """

    def __init__(self, sites: int, configuration: dict[str, Any]) -> None:
        self.lines: list[Line] = []
        self.world = world_of(configuration, on_line=self.lines.append)
        self.agenda = Agenda(self.world, Configuration(), _Regular(), Counter())
        self.make(moves.Found(sites=tuple(Address.of_site(number) for number in range(1, sites + 1))))

    def make(self, move: moves.Move) -> None:
        """Make a move now."""
        self.agenda.make(move)

    def go_on(self, until_ms: int) -> None:
        """Let happen what is due up to this time."""
        self.agenda.go_on(until_ms)

    def settle(self) -> None:
        """Go on until nothing is left to happen; for runs without links and failure detectors."""
        while not self.agenda.is_done:
            self.go_on(self.agenda.now_ms + 1)

    def until(self, action: str, by: Address) -> None:
        """Go on until a site or process takes a step with this action.

        Errors: ``InputError`` if it takes none.
        """
        begin = len(self.lines)
        for _ in range(MS_MAX):
            self.go_on(self.agenda.now_ms + 1)
            if any(line.get("action") == action and actor(line) == str(by) for line in self.lines[begin:]):
                return
        raise InputError(f"expected a step {action} of {by}, but it takes none: change the moves before it")

    def start(self, *processes: Address) -> None:
        """Start processes, in no group."""
        for process in processes:
            self.make(moves.StartProcess(process=process))

    def multicast(self, process: Address, *to: Address, payload: str) -> None:
        """Let a process multicast a text to groups and processes."""
        self.make(moves.Multicast(process=process, to=to, payload=payload))

    def crash(self, site: Address, *lost: tuple[Address, int]) -> None:
        """Crash a site, and let the others suspect it; ``lost`` as for ``CrashSite``."""
        self.make(moves.CrashSite(site=site, lost=lost))
        for other in self.world.operational():
            self.make(moves.Suspect(site=other, suspected=site))

    def cut(self, source: Address, destination: Address) -> None:
        """Hold up everything from one site to another."""
        self.make(moves.Cut(source=source, destination=destination))

    def heal(self, source: Address, destination: Address) -> None:
        """Let everything from one site to another arrive again, also what was held up."""
        self.make(moves.Heal(source=source, destination=destination))
        for _ in range(self.world.network.waiting(source, destination)):
            self.agenda.schedule_arrival(source, destination)

    def pause(self, site: Address) -> None:
        """Pause a site."""
        self.make(moves.Pause(site=site))
        self.agenda.hold_up(site, None)

    def resume(self, site: Address) -> None:
        """Let a paused site go on, with all that has come for it."""
        self.make(moves.Resume(site=site))
        self.agenda.let_go(site)
