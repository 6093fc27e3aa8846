"""Buffers are bounded: a process that multicasts faster than a slow site receives has to wait.

Spec: CbcastLists!Multicast, CbcastLists!Stable, CbcastLists!Forget.
"""

from __future__ import annotations

import pytest

from support.drivers import settle
from vsync.effects import ProcessEffect, Send
from vsync.errors import LocalProtocolError
from vsync.protocols.cbcast_lists import ACKNOWLEDGE, UNSTABLE_MAX, CbcastListsMachine
from vsync.protocols.groups.request_queue import REQUESTS_BYTES_MIN, REQUESTS_MAX
from vsync.sim.campaign import checked_run
from vsync.sim.configuration import Configuration
from vsync.sim.environment import moves
from vsync.sim.world import Line, World
from vsync.site.batching import BATCH_MESSAGES_MAX
from vsync.types import Address, View

FAST, OTHER, SLOW = (Address.of_site(number) for number in (1, 2, 3))


class Run:
    """Three sites with one member each; packets to the slow site arrive when the test says so."""

    def __init__(self) -> None:
        self.delivered: dict[str, list[str]] = {}
        self.most_held = 0
        self.world = World(recording=False, on_line=self.see)
        self.world.make(moves.Bootstrap(sites=(FAST, OTHER, SLOW)))
        for site in (FAST, OTHER, SLOW):
            self.world.make(moves.StartProcess(process=site.process(1)))
            self.world.make(moves.JoinGroup(process=site.process(1), name="all"))
            self.run_until_idle()
        (self.group,) = self.world.groups()

    def see(self, line: Line) -> None:
        if line["event"] == "deliver":
            self.delivered.setdefault(line["process"], []).append(line["message"])

    def multicast(self, number: int, size: int = 1) -> None:
        payload = f"m{number}".ljust(size)
        self.world.make(moves.Multicast(process=FAST.process(1), to=(self.group,), payload=payload))

    def run_until_idle(self, *, without: Address | None = None) -> None:
        """Run until nothing is left, except for one site."""
        while settle(self.world, 1, without=without):
            self.most_held = max(self.most_held, *(len(s.multicasts.received) for s in self.world.sites.values()))


def test_a_slow_member_holds_back_the_sender_and_its_recovery_releases_it() -> None:
    """No site ever holds more messages than the limit, and at the end everything is delivered in order."""
    run = Run()
    many = 5 * UNSTABLE_MAX
    assert run.world.sites[FAST].may_multicast
    for number in range(many):
        run.multicast(number)
        run.run_until_idle(without=SLOW)
    assert not run.world.sites[FAST].may_multicast
    assert len(run.delivered[str(OTHER.process(1))]) == UNSTABLE_MAX
    assert len(run.world.sites[FAST].groups.requests) == many - UNSTABLE_MAX
    run.run_until_idle()
    assert run.most_held == UNSTABLE_MAX
    assert run.world.sites[FAST].may_multicast
    assert all(not site.multicasts.received for site in run.world.sites.values())
    assert len(run.delivered[str(SLOW.process(1))]) == many
    assert run.delivered[str(SLOW.process(1))] == run.delivered[str(FAST.process(1))]


def test_the_exclusion_of_a_slow_member_lets_the_sender_continue() -> None:
    """Multicasts stop waiting for a slow site when a view excludes it."""
    run = Run()
    for number in range(2 * UNSTABLE_MAX):
        run.multicast(number)
        run.run_until_idle(without=SLOW)
    assert not run.world.sites[FAST].may_multicast
    for site in (FAST, OTHER):
        run.world.make(moves.Suspect(site=site, suspected=SLOW))
    run.run_until_idle(without=SLOW)
    assert run.world.sites[FAST].may_multicast
    assert len(run.delivered[str(OTHER.process(1))]) == 2 * UNSTABLE_MAX


def test_what_waits_is_bounded_too() -> None:
    """If too many requests wait, a further multicast is refused with a remedy, and nothing else changes."""
    run = Run()
    waiting = run.world.sites[FAST].groups.requests
    for number in range(UNSTABLE_MAX * BATCH_MESSAGES_MAX + REQUESTS_MAX):
        if not waiting.has_room(FAST.process(1)):
            break
        run.multicast(number, size=REQUESTS_BYTES_MIN // REQUESTS_MAX)
    with pytest.raises(LocalProtocolError, match="multicast again when earlier multicasts are stable"):
        run.multicast(0)
    assert len(waiting) == REQUESTS_MAX
    run.run_until_idle()
    assert len(run.delivered[str(SLOW.process(1))]) == number


def test_small_messages_may_wait_as_long_as_they_are_few_bytes() -> None:
    """A process may have many small multicasts in flight, which are batched."""
    run = Run()
    many = 10 * REQUESTS_MAX
    for number in range(many):
        run.multicast(number)
    run.run_until_idle()
    assert run.most_held == UNSTABLE_MAX
    assert len(run.delivered[str(SLOW.process(1))]) == many


def test_a_member_names_nothing_that_it_has_forgotten() -> None:
    """A member that only receives does not name messages that it has forgotten as stable."""
    sites = (FAST, OTHER, SLOW)
    fast, other, slow = (CbcastListsMachine(site, recording=False) for site in sites)

    def arrives(effects: list[ProcessEffect], source: Address, *at: CbcastListsMachine) -> None:
        for effect in effects:
            if isinstance(effect, Send):
                for machine in at:
                    machine.packet_received(source, effect.packet)

    for machine in (fast, other, slow):
        machine.told(View(id=1, members=sites), ())
    arrives(fast.multicast("first"), FAST, other, slow)
    arrives(fast.timer_fired(ACKNOWLEDGE), FAST, slow)
    arrives(other.timer_fired(ACKNOWLEDGE), OTHER, slow)
    assert not slow.received, "all have delivered the first, and one of them knows it"
    arrives(other.multicast("second", to=(OTHER, SLOW)), OTHER, slow)
    assert {x.id for x in slow.context} == set(slow.received), "it names what it holds, and nothing else"


def test_what_waits_goes_to_those_who_are_members_when_it_begins() -> None:
    """Every guarantee holds if members come and go while many multicasts wait."""
    busy = Configuration(
        sites=3, processes=3, clients=0, groups=1, multicasts=500, abcasts=0, uniform=0, gbcasts=0, joins=6, leaves=3,
        delays=6, process_crashes=0, site_crashes=0, wrong_suspicions=0, storm_ms=120, recoveries=0, migrations=0,
        with_state=0,
    )  # fmt: skip
    assert not checked_run(busy, 2, recording=False).failure
