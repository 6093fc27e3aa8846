"""What a process is told comes to it in one order, also while it waits for the state of another group.

Spec: StateTransfer (``buffered``), Groups!Kill, Groups!ReturnFlush.
"""

from __future__ import annotations

from typing import Any

import pytest

from support.drivers import settle
from vsync.effects import ForProcess, OpenBulk, Reconfigure
from vsync.messages import StateBlock
from vsync.protocols.state_transfer import Limits
from vsync.sim.environment import moves
from vsync.sim.world import Line, World
from vsync.site.flush_calls import FlushCalls
from vsync.site.layers import Layers
from vsync.types import Address, Group, Kind, Unknown

ONE, TWO, THREE, FOUR = (Address.of_site(number) for number in (1, 2, 3, 4))
P, Q, R = ONE.process(1), TWO.process(1), THREE.process(1)
G = Address(1, 1, 1, Kind.GROUP)
MONITOR = 1


class Run:
    """Two members of g, of which q also joins h: its state goes through a slow channel, until ``give_state``."""

    def __init__(self) -> None:
        self.told: dict[str, list[Any]] = {}
        self.safe: list[str] = []
        self.world = World(recording=False, on_line=self._see, limits=Limits(bulk_bytes_min=0))
        self.world.make(moves.Bootstrap(sites=(ONE, TWO, THREE)))
        for process in (P, Q, R):
            self.world.make(moves.StartProcess(process=process))
        for process, name, with_state in ((P, "g", False), (Q, "g", False), (R, "h", False), (Q, "h", True)):
            self.world.make(moves.JoinGroup(process=process, name=name, with_state=with_state))
            settle(self.world)
        for site in (ONE, TWO):
            self.world.sites[site].monitors.monitor_group(MONITOR, G)
            self.world.monitor(site, MONITOR, lambda notice, site=site: self._note(site, type(notice.event).__name__))
        self.told.clear()

    def _see(self, line: Line) -> None:
        if line["event"] == "safe":
            self.safe.append(line["message"])
        elif line["event"] != "state":
            self._note(Address.parse(line["process"]).at, line.get("label", line["event"]))

    def _note(self, site: Address, what: str) -> None:
        self.told.setdefault(str(site), []).append(what)

    def give_state(self) -> None:
        """Let the state of h arrive, at all who wait for it."""
        while self.world.bulk:
            process, group = next(iter(self.world.bulk))
            self.world.make(moves.ArriveBlock(process=process, group=group))
            settle(self.world)


@pytest.fixture
def run() -> Run:
    return Run()


def test_a_waiting_member_is_told_the_same_in_the_same_order(run: Run) -> None:
    """Messages, configuration, views and monitors come to a member that waits as they come to one that does not."""
    joins = THREE.process(2)
    run.world.make(moves.StartProcess(process=joins))
    run.world.make(moves.Multicast(process=P, to=(G,), payload="m"))
    settle(run.world)
    run.world.make(moves.ConfigureGroup(process=P, group=G, key="colour", value="red"))
    settle(run.world)
    run.world.make(moves.JoinGroup(process=joins, name="g"))
    settle(run.world)
    run.world.make(moves.Multicast(process=joins, to=(G,), payload="n"))
    settle(run.world)
    assert str(TWO) not in run.told
    run.give_state()
    order = ["deliver", "is configured", "ProcessJoined", "install", "deliver"]
    assert [what for what in run.told[str(ONE)] if what != "multicast"] == order
    assert run.told[str(TWO)][1:] == order, "after the view of h"


def test_a_kill_comes_after_what_was_before_it(run: Run) -> None:
    """A member that waits is killed when it has been told what came before the kill, and is told nothing after it."""
    run.world.make(moves.Multicast(process=P, to=(G,), payload="m"))
    run.world.make(moves.KillGroup(process=P, group=G))
    settle(run.world)
    run.world.make(moves.Multicast(process=R, to=(Q,), payload="late"))
    settle(run.world)
    assert str(TWO) not in run.told
    assert Q in run.world.processes()
    run.give_state()
    assert run.told[str(TWO)] == ["install", "deliver", "is killed", "crash", "ProcessFailed", "ProcessFailed"]
    assert G not in run.world.sites[THREE].groups.directory
    assert not run.world.sites[ONE].groups.waits_for()


def test_flush_returns_after_the_delivery_to_a_waiting_member(run: Run) -> None:
    """A call of flush waits for a process that waits itself."""
    run.world.make(moves.Multicast(process=P, to=(G,), payload="m"))
    run.world.make(moves.CallFlush(process=P, ticket=7))
    settle(run.world)
    assert (P, 7) not in run.world.flushed
    run.give_state()
    assert (P, 7) in run.world.flushed


def answers_for_the_failed(patch: pytest.MonkeyPatch) -> None:
    lacks = Layers.lacks
    patch.setattr(
        Layers, "lacks", lambda self, sender, number: self.groups.failed_here.clear() or lacks(self, sender, number)
    )


def returns_in_the_old_epoch(patch: pytest.MonkeyPatch) -> None:
    right = FlushCalls.take_finished
    patch.setattr(
        FlushCalls, "take_finished", lambda self, lacks, epoch, closing: right(self, lacks, epoch, closing=False)
    )


def call_flush(run: Run) -> None:
    """Let P multicast and call flush, which does not return: Q waits, and so has not delivered the message."""
    run.world.make(moves.Multicast(process=P, to=(G,), payload="m"))
    run.world.make(moves.CallFlush(process=P, ticket=7))
    settle(run.world)
    run.told.clear()


@pytest.mark.parametrize("plant", [None, answers_for_the_failed])
def test_a_site_answers_when_its_failed_are_excluded(run, monkeypatch, plant) -> None:
    """Its members fail while another change is in flight. So the answer to a call of flush has to wait for the next."""
    if plant:
        plant(monkeypatch)
    call_flush(run)
    run.world.make(moves.ConfigureGroup(process=P, group=G, key="colour", value="red"))
    while not run.world.sites[TWO].multicasts.frozen:
        settle(run.world, rounds=1)
    run.world.make(moves.CrashProcess(process=Q))
    settle(run.world)
    told = [what for what in run.told[str(ONE)] if what in ("install", "flush returns")]
    assert told == (["flush returns", "install"] if plant else ["install", "flush returns"])


@pytest.mark.parametrize("plant", [None, returns_in_the_old_epoch])
def test_flush_returns_when_the_caller_knows_of_the_exclusion(run, monkeypatch, plant) -> None:
    """The answer comes from a site that has excluded the failed already, to one that has still to do so."""
    if plant:
        plant(monkeypatch)
    call_flush(run)
    run.world.make(moves.CrashProcess(process=Q))
    settle(run.world, rounds=2)  # all have told what they hold; now each tells that it has everything
    while arriving := [channel for channel in run.world.network.arriving() if channel != (THREE, ONE)]:
        for source, destination in arriving:
            run.world.make(moves.Arrive(source=source, destination=destination))
    assert Q not in run.world.sites[TWO].groups.directory[G].view.members
    assert Q in run.world.sites[ONE].groups.directory[G].view.members
    assert ((P, 7) in run.world.flushed) == bool(plant)
    settle(run.world)
    assert (P, 7) in run.world.flushed


def test_who_waits_knows_what_it_has_been_told(run: Run) -> None:
    """Part of what has waited may be handed over before the rest; a lookup tells just that."""
    deliveries, told = (
        run.world.sites[TWO]._layers.deliveries,
        ForProcess(process=Q, effect=Reconfigure(group=G, key="a", value="1")),
    )
    run.world.make(moves.ConfigureGroup(process=P, group=G, key="a", value="1"))
    run.world.make(moves.ConfigureGroup(process=P, group=G, key="b", value="2"))
    settle(run.world)
    deliveries.from_transfers([told])
    group = run.world.sites[TWO].lookup("g", Q)
    assert isinstance(group, Group)
    assert group.configuration == (("a", "1"),)


def test_flush_says_nothing_of_later_multicasts(run: Run) -> None:
    """When a call of flush returns, what the process has multicast since that call may still be in flight."""
    run.world.make(moves.Multicast(process=P, to=(G,), payload="m"))
    run.world.make(moves.CallFlush(process=P, ticket=7))
    run.world.make(moves.Multicast(process=P, to=(G,), payload="n"))
    settle(run.world)
    run.give_state()
    assert (P, 7) in run.world.flushed
    assert run.safe == [f"{P}:1"]


def test_flush_returns_in_its_place_at_a_waiting_process(run: Run) -> None:
    """The end of a call of flush comes after what the process had to be told before."""
    joins = TWO.process(2)
    run.world.make(moves.StartProcess(process=joins))
    run.world.make(moves.Multicast(process=joins, to=(G,), payload="m"))
    run.world.make(moves.CallFlush(process=joins, ticket=3))
    run.world.make(moves.JoinGroup(process=joins, name="h", with_state=True))
    settle(run.world)
    run.give_state()
    assert (joins, 3) in run.world.flushed


def test_a_monitor_hears_of_a_crash_although_a_member_that_waited_is_gone(run: Run) -> None:
    """A notification waits for a member that has more to hear first, and no longer when that has crashed."""
    other = TWO.process(2)
    run.world.make(moves.StartProcess(process=other))
    run.world.make(moves.JoinGroup(process=other, name="g"))
    settle(run.world)
    assert "ProcessJoined" not in run.told[str(TWO)]
    run.world.make(moves.CrashProcess(process=Q))
    settle(run.world)
    heard = [what for what in run.told[str(TWO)] if what.startswith("Process")]
    assert heard == ["ProcessJoined", "ProcessFailed"]


def test_a_process_reads_what_it_has_been_told(run: Run) -> None:
    """The configuration that a waiting process reads changes when it is told so."""
    run.world.make(moves.ConfigureGroup(process=P, group=G, key="colour", value="red"))
    settle(run.world)
    read = [run.world.sites[site].lookup("g", process) for site, process in ((ONE, P), (TWO, Q), (TWO, None))]
    assert [group.configuration for group in read if isinstance(group, Group)] == [(("colour", "red"),), (), ()]
    run.give_state()
    late = run.world.sites[TWO].lookup("g", Q)
    assert isinstance(late, Group)
    assert late.configuration == (("colour", "red"),)


def test_a_new_site_does_not_say_that_there_is_no_group() -> None:
    """A site that is in the view and has not been told the groups says so."""
    world, answers = World(recording=False), set()
    world.make(moves.Bootstrap(sites=(ONE, TWO)))
    world.make(moves.StartProcess(process=P))
    world.make(moves.CreateGroup(process=P, name="printer"))
    while arriving := world.network.arriving():
        world.make(moves.Arrive(source=arriving[0][0], destination=arriving[0][1]))
    world.make(moves.StartSite(site=FOUR, contacts=(ONE, TWO)))
    while arriving := world.network.arriving():
        answers.add(world.sites[FOUR].lookup("printer"))
        world.make(moves.Arrive(source=arriving[0][0], destination=arriving[0][1]))
    found = world.sites[FOUR].lookup("printer")
    assert isinstance(found, Group)
    assert answers - {found} == {Unknown.NOT_KNOWN_YET}
    assert world.sites[FOUR].lookup("plotter") is None


def test_credentials_are_shown_to_nobody() -> None:
    """Neither a lookup nor what a site keeps, sends or records has the credentials, or lets anybody use them."""
    lines: list[Line] = []
    world = World(on_line=lines.append)
    world.make(moves.Bootstrap(sites=(ONE, TWO)))
    for process in (P, Q):
        world.make(moves.StartProcess(process=process))
    world.make(moves.CreateGroup(process=P, name="g", credentials="sesame"))
    world.make(moves.JoinGroup(process=Q, name="g", credentials="sesame"))
    packets = []
    while arriving := world.network.arriving():
        packets.append(repr(world.network.channels[arriving[0]][0]))
        world.make(moves.Arrive(source=arriving[0][0], destination=arriving[0][1]))
    found = world.sites[TWO].lookup("g")
    assert isinstance(found, Group)
    assert not found.credentials
    assert "sesame" not in repr((packets, lines, world.sites[TWO].groups.directory))
    (kept,) = {group.credentials for group in world.sites[TWO].groups.directory.values()}
    world.make(moves.StartProcess(process=TWO.process(2)))
    world.sites[TWO].kill_group(TWO.process(2), G, kept)
    assert not world.sites[TWO].groups.killing


def test_the_monitor_of_a_process_has_its_place_and_ends_with_it(run: Run) -> None:
    """What a process monitors, sites too, comes to it in order; and when it is gone, nobody is notified."""
    heard: list[str] = []
    for ticket, owner in ((5, Q), (6, None)):
        run.world.sites[TWO].monitors.monitor_sites(ticket, owner=owner)
        run.world.monitor(TWO, ticket, lambda notice, ticket=ticket: heard.append(f"{ticket}"))
    run.world.make(moves.StartSite(site=FOUR, contacts=(ONE,)))
    settle(run.world)
    assert heard == ["6"]
    run.world.make(moves.CrashProcess(process=Q))
    settle(run.world)
    assert heard == ["6"]
    assert not run.world.sites[TWO].monitors.is_set(5)


def test_a_donor_that_answers_late_cuts_off_no_other(run: Run) -> None:
    """A bulk channel replaces an earlier one from the same site, and none from another donor."""
    blocks = [
        StateBlock(group=G, view=1, joiner=R, number=1, total=1, origin=0, data=b"", more=False, transfer=transfer)
        for transfer in (0, 1, 2)
    ]
    for site, block in zip((ONE, TWO, TWO), blocks, strict=True):
        opened = OpenBulk(to=THREE, process=R, group=G, view=1, from_block=1, blocks=(block,))
        run.world._carry_out(site, [opened])
    assert [block for _, block in run.world.bulk[R, G]] == [blocks[0], blocks[2]]
