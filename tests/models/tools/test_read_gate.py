"""The gate of one member's reads, while the test plays its barriers.

Spec: Reads (IsEverywhere, Barrier).
"""

import asyncio
from types import SimpleNamespace

import pytest

from support.scripted_member import failing, scripted
from vsync import Refused
from vsync.node.values.bodies import BODY_BYTES_MAX
from vsync.tools.members import read_gate
from vsync.tools.rpc.replies import Unanswered

nothing_undone = pytest.mark.guarantee("NothingUndoneInv")


def gate_of(world, monkeypatch) -> read_gate.ReadGate:
    """Each replica has a change that is not known to be logged."""
    monkeypatch.setattr(read_gate, "caught_up_everywhere", lambda caller, watch: world.call("barrier"))
    world.member.applied = 1
    for item in world.items.values():
        item.changed_at = item.changes = item.changed_by = 1
    return read_gate.ReadGate(world.member)


def answer(gate, route, body=None) -> None:
    request = SimpleNamespace(_post=gate._member.doubts.post)
    gate.hold(request, gate._member.applied)
    request._post(route, body)


@nothing_undone
@pytest.mark.parametrize("step", ["doubts", "barrier"])
@pytest.mark.parametrize("read", [list, lambda: 1 / 0], ids=["result", "error"])
@scripted
async def test_a_read_shows_nothing_before_it_is_durable(world, monkeypatch, step, read):
    world.hold(step)
    task = asyncio.create_task(gate_of(world, monkeypatch).read(world.items["x"], read))
    await world.settle()
    assert not task.done()
    task.cancel()


@nothing_undone
@scripted
async def test_a_state_that_no_update_has_made_is_not_shown_before_the_next_barrier(world, monkeypatch):
    await (gate := gate_of(world, monkeypatch)).barrier()
    gate.replicas_replaced()
    assert not any(gate.is_durable(item.changed_at) for item in world.items.values())


@nothing_undone
@scripted
async def test_an_answer_waits_for_a_barrier_that_begins_after_it(world, monkeypatch):
    gate = gate_of(world, monkeypatch)
    world.hold("barrier")
    answer(gate, "first")
    await world.settle()
    assert not world.calls["post"]
    world.member.applied += 1
    answer(gate, "second")
    await world.settle()
    world.answers["barrier"] = asyncio.Event().wait
    await world.release("barrier")
    assert ("second", None) not in world.calls["post"]
    assert not gate.is_durable(2)


@scripted
async def test_answers_share_a_barrier_and_need_none_if_nothing_has_changed_or_nothing_is_logged(world, monkeypatch):
    gate = gate_of(world, monkeypatch)
    for routes in ("ab", "cd"):
        world.member.applied += 1
        for route in routes:
            answer(gate, route)
        await world.settle()
    answer(gate, "e")
    await gate.read(world.items["x"], list)
    world.member.is_logged = False
    gate.replicas_replaced()
    await gate.read(world.items["x"], list)
    assert ([route for route, _ in world.calls["post"]], len(world.calls["barrier"])) == ([*"abcde"], 2)
    assert (world.items["x"].changes, world.items["x"].changed_by) == (2, None)


@scripted
async def test_the_answers_of_a_member_that_has_left_are_dropped(world, monkeypatch):
    gate = gate_of(world, monkeypatch)
    gate._close()
    world.answers["barrier"] = failing(Unanswered(""))
    for route in ("failed", "waits", "queued"):
        answer(gate, route)
        await world.settle()
        if route == "failed":
            world.hold("barrier")
    gate._close()
    answer(gate, "after the next join")
    await world.release("barrier")
    assert world.calls["post"] == [("after the next join", None)]


@scripted
async def test_an_answer_that_is_too_large_is_refused_at_once(world, monkeypatch):
    gate, overhead = gate_of(world, monkeypatch), 5
    answer(gate, "fits", bytes(BODY_BYTES_MAX - overhead))
    with pytest.raises(Refused):
        answer(gate, "too large", bytes(BODY_BYTES_MAX - overhead + 1))
