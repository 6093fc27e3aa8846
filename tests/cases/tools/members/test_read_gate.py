"""The gate of one member's reads, while the test plays its barriers and the answers to its markers.

Spec: Reads (IsEverywhere, Barrier).
"""

import asyncio
from types import SimpleNamespace

import pytest

from support.scripted_member import A, B, failing, replies, scripted
from vsync import Refused
from vsync.node.values.bodies import BODY_BYTES_MAX
from vsync.tools.members import read_gate
from vsync.tools.rpc.replies import Unanswered

nothing_undone = pytest.mark.guarantee("NothingUndoneInv")


def gate_of(world, monkeypatch) -> read_gate.ReadGate:
    """Each replica has a change that is not known to be logged."""
    monkeypatch.setattr(read_gate, "caught_up_everywhere", lambda caller, watch: world.call("barrier"))
    world.member.dispatcher.applied = 1
    for item in world.items.values():
        item.changed_at = item.changes = item.changed_by = 1
    return read_gate.ReadGate(world.member)


def answer(gate, route, body=None) -> None:
    request = SimpleNamespace(_post=gate._member.doubts.post)
    gate.hold(request, gate._member.dispatcher.applied)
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
    world.member.dispatcher.applied += 1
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
        world.member.dispatcher.applied += 1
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


# -- Standstills --------------------------------------------------------------------------------


def now() -> float:
    return asyncio.get_running_loop().time()


def standstills_of(world) -> read_gate.Standstills:
    """The markers that it sends are in ``world.markers``, and have the numbers from 1. Nobody answers by itself."""
    member, new_future, world.markers = world.member, asyncio.get_running_loop().create_future, []

    def ask(watch, entry: str, body, kind: str) -> SimpleNamespace:
        call = SimpleNamespace(kind=kind, waiting=[new_future()], is_over=False, replies=replies({A: True}))
        call.single = lambda index, returns: call
        world.markers.append(call)
        watch.last_request = len(world.markers)
        return call

    member.watch, member.caller.batches = SimpleNamespace(), SimpleNamespace(ask=ask)
    member.process.settings = SimpleNamespace(unread_seconds_max=8)
    member.status.check_open = lambda: world.note("check open")
    member.doubts.are_none, member.replies.sent = lambda: True, new_future
    for item in world.items.values():
        item.changed_at = item.changes = 1
    return read_gate.Standstills(member)


async def attempt(world, standstills, item: str = "x", updates: str = "abcast", barrier_seconds: float = 0):
    task = asyncio.create_task(standstills.attempt(world.items[item], updates, barrier_seconds))
    await world.settle()
    return task


@pytest.mark.parametrize(
    "case", ["logged", *(pytest.param(each, marks=nothing_undone) for each in ("late", "replaced", "failed", "error"))]
)
@scripted
async def test_a_standstill_makes_a_replica_durable_only_if_all_have_logged_its_marker(world, case):
    await attempt(world, standstills := standstills_of(world))
    standstills.marker_delivered(1, A)
    standing, (marker,) = asyncio.create_task(standstills.stand_still()), world.markers
    await world.settle()
    world.items["x"].changes += case == "replaced"
    marker.replies = replies({A: True}, failed=[B] * (case == "failed"), errors={B: "full"} if case == "error" else {})
    if case != "late":
        marker.is_over = True
        marker.waiting[0].set_result(None)
    await standing
    assert (world.items["x"].changed_at == 0) == (case == "logged")


@scripted
async def test_the_readers_of_one_replica_share_a_marker_that_is_ordered_after_its_updates(world):
    standstills = standstills_of(world)
    for item, updates in 2 * [("x", "abcast"), ("y", "cbcast")]:
        await attempt(world, standstills, item, updates)
    assert [each.kind for each in world.markers] == ["abcast", "gbcast"]


@pytest.mark.parametrize(
    ("sender", "barrier_seconds", "is_in_doubt", "seconds"),
    [(A, 0.1, False, 0.42), (A, 3600, False, 2), (B, 0.1, False, 0.25), (A, 0.1, True, 0), (B, 0.1, True, 0)],
)
@scripted
async def test_a_member_stands_still_briefly_and_not_in_doubt(world, sender, barrier_seconds, is_in_doubt, seconds):
    """The marker of another member ends no attempt, although it has the same number."""
    reading = await attempt(world, standstills := standstills_of(world), barrier_seconds=barrier_seconds)
    world.member.doubts.are_none, began = lambda: not is_in_doubt, now()
    standstills.marker_delivered(1, sender)
    await standstills.stand_still()
    assert (now() - began, reading.done()) == (pytest.approx(seconds, abs=0.01), sender == A)


@scripted
async def test_a_member_that_has_left_sends_no_marker_and_forgets_those_of_its_last_membership(world):
    standstills = standstills_of(world)
    for item in "xy":
        await attempt(world, standstills, item)
    standstills.marker_delivered(1, A)
    standstills._close()
    world.answers["check open"] = failing(Refused("not a member"))
    refused = await attempt(world, standstills, "y")
    assert (refused.done() and type(refused.exception()), standstills.is_due, len(world.markers)) == (Refused, False, 2)
    await attempt(world, standstills, "y")
    assert len(world.markers) == 3
