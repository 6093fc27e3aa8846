"""Random runs of whole sites that are steered into two situations which undirected runs almost never reach.

Each function makes one run, and returns it. Packets arrive in a random order, but
only those that the current phase allows, and the phases end in the middle of the protocols.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from itertools import count
from random import Random

from vsync.check.live import LiveChecker
from vsync.sim.environment import moves
from vsync.sim.environment.network import Channel
from vsync.sim.observations import kind_of
from vsync.sim.world import Line, World
from vsync.traces.format import PROMISED, Header
from vsync.types import Address

LINES_MAX = 5000


class DirectedRun:
    """Sites whose failure detectors and channels are under the control of the search."""

    def __init__(self, sites: int, chance: Random) -> None:
        self.chance = chance
        self.lines: list[Line] = []
        self.checker = LiveChecker(Header(source="directed search", promises=PROMISED))
        self.world = World(on_line=self._line)
        self.founders = tuple(Address.of_site(number) for number in range(1, sites + 1))
        self.world.make(moves.Bootstrap(sites=self.founders))

    def _line(self, line: Line) -> None:
        self.lines.append(line)
        self.checker.observe(line)
        assert len(self.lines) < LINES_MAX, "the run does not end"

    def violated(self) -> list[str]:
        """The guarantees that the run has violated so far."""
        return [violation.guarantee for violation in self.checker.result().violations]

    def arrive(self, allowed: Callable[[Channel], bool] = lambda _: True, until: Callable[[], bool] = bool) -> None:
        """Let the packets of the allowed channels arrive in a random order, until none is left or `until` holds."""
        while not until() and (channels := [*filter(allowed, self.world.network.arriving())]):
            source, destination = self.chance.choice(channels)
            self.world.make(moves.Arrive(source=source, destination=destination))

    def after(self, packets: int) -> Callable[[], bool]:
        """A condition for `arrive` that holds after this many packets."""
        arrived = count()
        return lambda: next(arrived) >= packets

    def detect(self, site: Address, suspects: Iterable[Address]) -> None:
        """Make a site suspect exactly these sites of its view."""
        suspects = set(suspects)
        for other in sorted({*self.world.sites, *self.world.gone}):
            machine = self.world.sites.get(site)
            view = machine and machine.agreed_view()
            if view and other in view.sites and other != site and (other in suspects) != (other in machine.suspected()):
                self.world.make((moves.Suspect if other in suspects else moves.Trust)(site=site, suspected=other))

    def crash(self, site: Address) -> None:
        """Crash a site, and lose all that it has in flight."""
        waiting = self.world.network.waiting
        lost = tuple((to, waiting(site, to)) for to in sorted(self.world.sites) if waiting(site, to))
        self.world.make(moves.CrashSite(site=site, lost=lost))

    def settle(self) -> None:
        """Let every site suspect exactly the sites that have stopped, and all packets arrive."""
        while True:
            for site in self.world.operational():
                self.detect(site, self.world.gone)
            if not self.world.network.arriving():
                return
            self.arrive(until=self.after(10))  # without a detector of its own, a site believes what others report


def competing_proposals(chance: Random) -> DirectedRun:
    """Coordinators take turns, each with another majority, and each is cut off somewhere in its attempt.

    One that gets as far as a commit is cut off before anybody hears of it. So a later coordinator finds different
    proposals for one view, of which one may be installed already.
    """
    run = DirectedRun(chance.choice((3, 4, 5, 5)), chance)
    world, sites = run.world, run.founders
    majority = len(sites) // 2 + 1

    def undecided() -> list[Address]:
        return [site for site in sites if site in world.sites and world.sites[site].agreed_view().id == 1]

    for _ in range(chance.randint(3, 6)):
        if len(before := undecided()) < majority:
            break
        side = set(chance.sample(before, majority))
        leader = chance.choice(sorted(side)[: chance.randint(1, majority)])
        outside = [site for site in sites if site not in side]
        suspects = chance.sample(outside, chance.randint(1, len(outside)))
        run.detect(leader, [*suspects, *(site for site in sites if site < leader)])  # so that it takes over
        run.detect(leader, suspects)
        enough = run.after(chance.choice((0, 1, 2, 4, 6, 50, 50, 50)))
        run.arrive(side.issuperset, lambda before=before, enough=enough: enough() or undecided() != before)
    run.settle()
    return run


def early_messages(chance: Random) -> DirectedRun:
    """A site joins, and a slow channel keeps one site in the old view while another multicasts in the new one.

    Then that sender crashes, or is excluded wrongly, when its messages have reached that site and few others.
    So a third view comes while sites hold messages of a view that they have not installed.
    """
    run = DirectedRun(4, chance)
    world, founders = run.world, run.founders
    for site in founders:
        world.make(moves.StartProcess(process=site.process(1)))
        world.make(moves.JoinGroup(process=site.process(1), name="g"))
        run.arrive()
    (group,) = world.groups()
    sender, *others = chance.sample(founders, len(founders))
    slow = tuple(chance.sample(others, 2))
    joiner = Address.of_site(len(founders) + 1)

    world.make(moves.StartSite(site=joiner, contacts=(chance.choice(founders),)))
    run.arrive(lambda channel: channel != slow or kind_of(world.network.channels[slow][0]) != "Ready")
    for number in range(chance.randint(1, 2)):
        kind = chance.choice(("cbcast", "abcast", "uniform", "gbcast"))
        world.make(moves.Multicast(process=sender.process(1), to=(group,), payload=f"m{number}", kind=kind))
    reached = {slow[1], *chance.sample(others, chance.randint(0, 1))}
    run.arrive(lambda channel: channel[0] == sender and channel[1] in reached)
    if chance.random() < 0.5:
        run.crash(sender)
    for site in (*others, joiner):
        run.detect(site, {sender})
    run.arrive(lambda channel: channel != slow and sender not in channel)
    run.arrive(lambda channel: sender not in channel)
    run.settle()
    return run
