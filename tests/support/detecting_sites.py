"""Sites that work as nodes do: each with its own failure detector, over a network that may fail.

Nothing here knows the whole: a site learns of others only by what arrives, and by its own timers.
"""

from __future__ import annotations

from collections.abc import Iterable

from support.drivers import DELAY_MS, Timed
from vsync.protocols.failure_detector import Pace
from vsync.sim.environment import moves
from vsync.sim.environment.moves import Move
from vsync.sim.environment.network import Channel
from vsync.sim.world import World
from vsync.types import Address


class Nodes(Timed):
    """Some hosts, each with one site, and the time.

    While a channel is down, what was sent waits, as a link sends it again until it arrives.
    """

    def __init__(self, hosts: int) -> None:
        super().__init__(World(recording=False, pace=Pace()))
        self.down: set[Channel] = set()
        self.held: list[Move] = []  # what has not arrived, because a channel is down
        self.incarnations = dict.fromkeys(range(1, hosts + 1), 1)
        self.make(moves.Bootstrap(sites=tuple(self.site(machine) for machine in self.incarnations)))

    def site(self, machine: int) -> Address:
        """The present site of a machine."""
        return Address.of_site(machine, self.incarnations[machine])

    def take(self, move: Move) -> None:
        """Make a planned move; a packet waits while its channel is down."""
        if not isinstance(move, moves.Arrive):
            self.make(move)
        elif self.world.network.waiting(move.source, move.destination):
            if (move.source, move.destination) in self.down:
                self.held.append(move)
            else:
                self.make(move)

    def cut(self, channels: Iterable[Channel]) -> None:
        """Let nothing pass these channels until ``heal``."""
        self.down.update(channels)

    def isolate(self, hosts: Iterable[int]) -> None:
        """Let nothing pass to or from these hosts."""
        sites, all_sites = {self.site(machine) for machine in hosts}, list(self.world.sites)
        self.cut((p, q) for p in all_sites for q in all_sites if p != q and {p, q} & sites)

    def heal(self) -> None:
        """Let everything pass again."""
        self.down.clear()
        for move in self.held:
            self.plan(DELAY_MS, move)
        self.held.clear()

    def crash(self, machine: int) -> None:
        """Crash a machine."""
        self.make(moves.CrashSite(site=self.site(machine), lost=()))

    def restart(self, machine: int) -> None:
        """Start a machine again, as a new incarnation that asks all others to let it join."""
        contacts = tuple(site for site in self.world.operational() if site.site != machine)
        self.incarnations[machine] += 1
        self.make(moves.StartSite(site=self.site(machine), contacts=contacts))

    def views(self) -> dict[int, tuple[int, ...]]:
        """The hosts in the view of each machine that works."""
        return {
            site.site: tuple(other.site for other in state.views.view.sites) if state.views.view else ()
            for site, state in sorted(self.world.sites.items())
        }
