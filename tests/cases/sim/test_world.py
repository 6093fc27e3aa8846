"""The world drives sites as nodes do, and tells an impossible move from a fault of a site."""

from __future__ import annotations

from typing import Any

import pytest

from vsync.sim.environment import moves
from vsync.sim.environment.moves import ImpossibleMove, Move, move_as_json, move_from_json
from vsync.sim.initial_world import world_of
from vsync.sim.seeded.agenda import FixedAgenda
from vsync.sim.world import Line, World
from vsync.site import Site
from vsync.types import Address

ONE, TWO, ABSENT = (Address.of_site(number) for number in (1, 2, 9))
P, Q = ONE.process(1), TWO.process(1)


def started(lines: list[Line], *, latency_ms: int = 1, **configuration: Any) -> FixedAgenda:
    """Two sites with one process each, after the first view has settled."""
    agenda = FixedAgenda(world_of(configuration, on_line=lines.append), latency_ms=latency_ms)
    for move in moves.Bootstrap(sites=(ONE, TWO)), moves.StartProcess(process=P), moves.StartProcess(process=Q):
        agenda.make(move)
    agenda.run_until(1000)
    lines.clear()
    return agenda


@pytest.mark.parametrize(("more", "packets"), [(True, 1), (False, 3)])
def test_multicasts_that_announce_more_share_a_packet(more: bool, packets: int) -> None:
    """Either way they are all delivered, in order."""
    lines: list[Line] = []
    agenda = started(lines)
    for number in (1, 2, 3):
        agenda.make(moves.Multicast(process=P, to=(Q,), payload=f"m{number}", more=more and number < 3))
    assert agenda.world.network.waiting(ONE, TWO) == packets
    agenda.run_until_done()
    assert [line["message"] for line in lines if line.get("event") == "deliver"] == [f"{P}:{n}" for n in (1, 2, 3)]


@pytest.mark.parametrize("more", [True, False])
def test_a_trace_records_more_only_if_it_is_set(more: bool) -> None:
    """So the multicasts of older traces are read, and written again, unchanged."""
    move = moves.Multicast(process=P, to=(Q,), payload="m", more=more)
    assert ("more" in move_as_json(move)) == more
    assert move_from_json(move_as_json(move)) == move


def test_links_are_wide_unless_the_header_is_older_than_that_setting() -> None:
    """A message of 9 kB is one datagram on a node, and several in a trace of version 0.1.0."""

    def datagrams(**configuration: Any) -> int:
        agenda = started([], links=True, **configuration)
        return len([each for each in agenda.world.make(large, at_ms=agenda.now_ms) if getattr(each, "datagram", None)])

    large = moves.Multicast(process=P, to=(Q,), payload="x" * 9000)
    assert datagrams(wide_links=True) == 1
    assert datagrams() > 1


def test_a_fixed_agenda_has_a_constant_latency() -> None:
    """The message arrives exactly that much later."""
    lines: list[Line] = []
    agenda = started(lines, latency_ms=7)
    agenda.make(moves.Multicast(process=P, to=(Q,), payload="m"))
    agenda.run_until_done()
    assert next(line["at_ms"] for line in lines if line.get("move") == "arrive") == 1007


@pytest.mark.parametrize(
    "move",
    [
        moves.Arrive(source=ONE, destination=TWO),
        moves.ArriveDatagram(source=ONE, destination=TWO, datagram=1),
        moves.DuplicateDatagram(source=ONE, destination=TWO, datagram=1),
        moves.ArriveBlock(process=P, group=Q),
        moves.BreakBulk(process=P, group=Q, kept=True),
        moves.Heal(source=ONE, destination=TWO),
        moves.Pause(site=ABSENT),
        moves.Resume(site=ONE),
        moves.StartProcess(process=P),
        moves.StartProcess(process=ABSENT.process(1)),
        moves.CallFlush(process=ABSENT.process(1), ticket=1),
        moves.CrashSite(site=ABSENT),
        moves.CrashDuring(site=ABSENT, effects=1),
        moves.CrashProcess(process=ABSENT.process(1)),
        moves.Suspect(site=ABSENT, suspected=ONE),
    ],
    ids=moves.move_name,
)
def test_an_impossible_move_is_rejected_without_an_event(move: Move) -> None:
    """A replay relies on this to skip the move."""
    lines: list[Line] = []
    world = started(lines).world
    with pytest.raises(ImpossibleMove):
        world.make(move)
    assert lines == [move_as_json(move)]


def test_a_key_error_inside_a_site_is_not_blamed_on_the_move(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise the replay of an old trace would skip the move, and hide the bug."""
    world = World()
    world.make(moves.Bootstrap(sites=(ONE, TWO)))
    monkeypatch.setattr(Site, "suspect", lambda *arguments: {}["bug"])
    with pytest.raises(KeyError):
        world.make(moves.Suspect(site=ONE, suspected=TWO))
