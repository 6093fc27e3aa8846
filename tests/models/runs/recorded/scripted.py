"""Runs of whole sites without randomness: each packet takes a millisecond, and each timer fires as early as it may.

So a run has only those faults that its recipe makes.

See `vsync.sim.environment.moves`.
"""

from __future__ import annotations

from typing import Any, Final

from models.runs.recorded.draft import Line, actor
from vsync.errors import InputError
from vsync.sim.environment import moves
from vsync.sim.initial_world import world_of
from vsync.sim.seeded.agenda import FixedAgenda
from vsync.types import Address

MS_MAX: Final = 10_000
"""How long `ScriptedRun.until` waits."""


class ScriptedRun:
    """A run in virtual time; ``lines`` is the trace so far.

    It begins with so many sites, and with a configuration as in the header of a trace.
    """

    def __init__(self, sites: int, configuration: dict[str, Any]) -> None:
        self.lines: list[Line] = []
        self.world = world_of(configuration, on_line=self.lines.append)
        self.agenda = FixedAgenda(self.world)
        self.make(moves.Bootstrap(sites=tuple(Address.of_site(number) for number in range(1, sites + 1))))

    def make(self, move: moves.Move) -> None:
        """Make a move now."""
        self.agenda.make(move)

    def run_until(self, until_ms: int) -> None:
        """Run up to this virtual time."""
        self.agenda.run_until(until_ms)

    def settle(self) -> None:
        """Run until nothing is left to happen; for runs without links and failure detectors."""
        self.agenda.run_until_done()

    def until(self, action: str, by: Address) -> None:
        """Run until a site or process takes a step with this action. Raises InputError if it takes none."""
        begin = len(self.lines)
        for _ in range(MS_MAX):
            self.run_until(self.agenda.now_ms + 1)
            if any(line.get("action") == action and actor(line) == str(by) for line in self.lines[begin:]):
                return
        raise InputError(f"{by} never takes the step {action}: change the moves before it")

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
        """Partition one site from another, in one direction."""
        self.make(moves.Cut(source=source, destination=destination))

    def heal(self, source: Address, destination: Address) -> None:
        """End a one-way partition; the delayed packets arrive."""
        self.make(moves.Heal(source=source, destination=destination))
        for _ in range(self.world.network.waiting(source, destination)):
            self.agenda.schedule_arrival(source, destination)

    def pause(self, site: Address) -> None:
        """Pause a site."""
        self.make(moves.Pause(site=site))
        self.agenda.throttle(site, None)

    def resume(self, site: Address) -> None:
        """Resume a paused site; it handles all that has arrived meanwhile."""
        self.make(moves.Resume(site=site))
        self.agenda.unthrottle(site)
