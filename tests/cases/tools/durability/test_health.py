"""How one member measures its disk, leaves and returns, while the test plays the disk and the others.

Spec: Sickness.
"""

import asyncio
import errno

import pytest
from msgspec.structs import replace

from support.scripted_member import NODES, A, B, C, Request, failing, replies, scripted
from vsync import Excluded, Refused
from vsync.node.durability.marks import Mark
from vsync.node.storage.database import DiskFullError
from vsync.node.values.sick_members import Hang, SickMember, Standing, Vouch
from vsync.testing import block
from vsync.tools.durability import health
from vsync.tools.durability.health import SICK, STANDING, VOUCH
from vsync.tools.rpc.replies import CallFailed
from vsync.types import Address

FULL = OSError(errno.ENOSPC, "full")


def shown(node: str, cause: str) -> str:
    return SickMember("s", node, cause).group


async def write_slowly(world, seconds: float, times: int) -> None:
    world.disk.seconds = seconds
    for _ in range(times):
        world.update(b"")
        await world.settle(seconds)


# -- Leaving ------------------------------------------------------------------------------------


@scripted
async def test_a_slow_member_asks_the_other_holders_and_says_why_it_leaves(world):
    """It asks again if they do not answer in time."""
    await world.start()
    world.hold(VOUCH)
    await write_slowly(world, 0.2, 8)
    assert (world.calls[VOUCH], world.among, world.calls["exclude"]) == ([(0.2,)], [B, C], [])
    del world._held[VOUCH]
    world.answers[VOUCH] = lambda seconds: replies({B: True, C: True})
    await write_slowly(world, 0.2, 12)
    reasons = [(warning["reason"],) for warning in world.warnings("leaves")]
    assert (world.calls[SICK], world.calls["exclude"]) == ([("slow_disk",)], reasons)
    assert "far longer than at the other members" in str(reasons)


@pytest.mark.parametrize("vouching", [{}, {B: True}, {B: True, C: True}], ids=["0", "1", "2"])
@scripted
async def test_a_slow_member_that_stays_only_because_it_is_needed_shows_that_until_it_recovers(world, vouching):
    await world.start()
    world.answers[VOUCH] = lambda seconds: replies(vouching)
    await write_slowly(world, 0.2, 8)
    assert world.shown == [SickMember("s", "a", "slow_disk").lagging_group] * (len(vouching) == 1)
    world.calls.clear()
    await write_slowly(world, 0.01, 1)
    await world.settle(1)
    assert (world.shown, world.calls["show"]) == ([], [])


@scripted
async def test_a_slow_member_that_has_nothing_to_write_is_soon_no_longer_named(world):
    """Its disk may have been repaired, and nobody waits for it. So it does not ask the others, either."""
    await world.start()
    world.answers[VOUCH] = lambda seconds: replies({B: True})
    await write_slowly(world, 0.3, 6)
    await world.settle(5)
    world.calls.clear()
    await world.settle(1)
    assert (len(world.shown), world.calls[VOUCH]) == (1, [])
    await world.settle(4)
    assert world.shown == []


@scripted
async def test_a_slow_member_asks_again_if_its_last_membership_has_ended_while_it_was_asking(world):
    await world.start()
    world.hold(VOUCH)
    await write_slowly(world, 0.2, 8)
    world.disk.seconds = 0
    await world.stop()
    await world.settle(1)
    await world.start()
    await write_slowly(world, 0.2, 8)
    assert len(world.calls[VOUCH]) == 2


@pytest.mark.parametrize(("prefers_availability", "needed"), [(False, 2), (True, 1)])
@scripted
async def test_a_member_whose_disk_hangs_leaves_only_if_enough_vouch_for_an_update(world, prefers_availability, needed):
    """It waits for no more answers than that. While it is only slow, it needs a majority."""
    world.status["prefer_availability"] = prefers_availability
    await world.start()
    world.answers[VOUCH] = lambda seconds: replies({B: True})
    world.hold("disk")
    world.update(b"")
    await world.settle(9)
    assert world.wants == 2
    await world.settle(2)
    assert (world.wants, bool(world.calls["exclude"])) == (needed, prefers_availability)


@scripted
async def test_a_slow_member_does_not_ask_a_node_without_a_vote(world):
    world.status["nodes"] = [{"address": "c", "role": "non-voter"}]
    await world.start()
    await write_slowly(world, 0.2, 8)
    assert world.among == [B]


@scripted
async def test_a_slow_member_does_not_count_on_one_that_has_left_since_it_vouched(world):
    await world.start()
    world.answers[VOUCH] = lambda seconds: replies({B: True, C: True})
    world.hold(VOUCH)
    await write_slowly(world, 0.2, 8)
    world.install(B, A)
    world.answers[VOUCH] = lambda seconds: replies({B: True})
    await world.release(VOUCH)
    assert world.calls[VOUCH]
    assert not world.calls["exclude"]


@scripted
async def test_the_only_member_stays_in_spite_of_disk_seconds_max(world):
    world.node.settings.disk_seconds_max = 0.5
    await world.start()
    world.install(A)
    await write_slowly(world, 1.2, 1)
    assert not world.calls["exclude"]


@scripted
async def test_disk_seconds_max_counts_one_write_and_allows_for_a_copy(world):
    world.node.settings.disk_seconds_max = 0.5
    await world.start()
    await world.settle(1)
    await write_slowly(world, 0.3, 5)
    with world.recovery._health.copying(health.COPIED_BYTES_PER_SECOND):
        await write_slowly(world, 1.2, 1)
    assert not world.calls["exclude"]
    await write_slowly(world, 1.2, 1)
    assert "disk_seconds_max is 0.5" in str(world.calls["exclude"])


@pytest.mark.parametrize("case", ["beside others", "alone", "another disk"])
@scripted
async def test_a_member_whose_disk_is_full_leaves_if_others_go_on(world, case):
    """It pauses first, since nothing would keep one that is needed from joining again at once."""
    await world.start()
    world.answers["doubts"] = failing(DiskFullError("elsewhere" if case == "another disk" else str(world.path)))
    world.is_running, leaves = case != "alone", case == "beside others"
    world.install(*((A,) if case == "alone" else (A, B)))
    await world.settle(1.9)
    assert world.shown == [shown("a", "full_disk")] * leaves
    await world.settle(0.2)
    assert isinstance(world.error(), Excluded) == leaves
    assert world.calls[SICK] == [("full_disk",)] * leaves


# -- Vouching -----------------------------------------------------------------------------------


@pytest.mark.guarantee("AlikeStayInv")
@pytest.mark.parametrize("case", ["slow now", "hung", "full", "slow lately", "slow meanwhile"])
@scripted
async def test_a_member_does_not_vouch_unless_its_own_disk_is_far_faster(world, case):
    await world.start()
    if case == "slow lately":
        await write_slowly(world, 0.5, 1)
        await world.settle(0.5)
    world.disk.seconds = 0.3 * (case == "slow now")
    if case == "full":
        world.answers["transaction"] = failing(FULL)
    if case in ("hung", "slow meanwhile"):
        world.hold("disk")
    vouching = asyncio.create_task(world.entries[VOUCH](Request(5 if case == "slow meanwhile" else 1)))
    await world.settle(0.5)
    if case == "slow meanwhile":
        world.recovery._health._machine.may_be_leaving = True
        await world.release("disk")
    assert not await vouching


@scripted
async def test_a_member_vouches_for_members_only_and_only_while_it_is_one(world):
    """Nobody has waited for the slow work before its join. It makes no write in vain, and answers in good time."""
    world.disk.seconds = 0.3
    world.hold("join")
    await world.start()
    await world.settle(3)
    world.disk.seconds = 0
    world.hold("disk")  # so that no write ends before the first tick
    await world.release("join")
    await world.settle(0.3)
    await world.release("disk")
    await world.settle(1)
    world.calls.clear()
    questions = Request(1), Request(1, Address(2, 9)), Request(0.01)
    assert [await world.entries[VOUCH](each) for each in questions] == [True, None, None]
    assert len(world.calls["transaction"]) == 1
    world.hold("disk")
    await asyncio.wait_for(world.entries[VOUCH](Request(1)), 0.3)
    await world.release("disk")
    await world.stop()
    assert await world.entries[VOUCH](Request(1)) is None


@pytest.mark.parametrize(
    "case", ["well", "slow disk", "paused", "just woken", "long checkpoint", "other daemon", "itself", "no member"]
)
@scripted
async def test_a_member_vouches_against_a_hung_process_only_if_it_is_far_ahead_and_that_ones_daemon_asks(world, case):
    world.first_view = (B, A) if case == "no member" else (B, C, A)
    await world.settle(5)  # the time before its join is no pause
    await world.start()
    await world.settle(1)
    world.disk.seconds = 0.5 * (case == "slow disk")
    world.recovery._writer.checkpoints.pause_seconds = 0.5 * (case == "long checkpoint")
    block(0.8 * (case in ("paused", "just woken")))
    if case == "paused":
        await world.settle(1)
    hung = A if case == "itself" else C
    sender = B if case == "other daemon" else hung
    world.member.recovery.hang_reported(Hang(hung, 2), sender)
    await world.settle(1)
    assert world.calls["post to"] == [(((C,), "cbcast"), Vouch("s", NODES))] * (case == "well")


@scripted
async def test_a_member_does_not_answer_a_daemon_that_has_asked_during_its_join(world):
    """The answer would count for a later question, about a hang of another length."""
    world.hold("join")
    await world.start()
    world.member.recovery.hang_reported(Hang(C, 2), C)
    await world.release("join")
    await world.settle(1)
    assert (world.is_serving, world.calls["post to"]) == (True, [])


@scripted
async def test_a_process_that_its_daemon_has_excluded_is_shown_as_hung(world):
    await world.start()
    world.member.recovery.hang_reported(Hang(B, 2), B)
    world.member.recovery.hang_reported(Hang(C, 2, is_excluded=True), C)
    world.install(A)
    await world.settle()
    assert [each for each in world.shown if "hung" in each] == [shown("c", "hung")]


# -- Probation ----------------------------------------------------------------------------------


def standings(world, *causes: str, strikes: int = 3) -> None:
    """The first member's answer comes with a failed call, since another has not answered."""
    world.running_at = [B, C]
    answers = {each: Standing(NODES, 0.001, False, strikes, cause) for each, cause in zip((B, C), causes, strict=True)}
    world.answers[STANDING] = failing(CallFailed("", replies(answers)), then=lambda body: replies(answers))


@scripted
async def test_a_member_on_probation_says_why_once_and_is_named_until_it_joins(world):
    """The worst that one of the members knows counts."""
    standings(world, "", "slow_disk")
    world.disk.seconds = 0.2
    await world.start()
    await world.settle(3)
    world.disk.seconds = 0
    await world.settle(1.5)
    assert (world.calls["join"], world.shown) == ([], [shown("a", "slow_disk")])
    await world.settle(1.5)
    assert (world.is_serving, world.shown, [each["cause"] for each in world.warnings()]) == (True, [], ["slow_disk"])


@scripted
async def test_a_member_on_probation_is_named_only_with_its_present_cause(world):
    standings(world, "flapping", "flapping")
    world.disk.seconds = 0.2
    await world.start()
    await world.settle(3)
    assert world.shown == [shown("a", "slow_disk")]
    world.disk.seconds = 0
    await world.settle(1)
    assert world.shown == [shown("a", "flapping")]


WELL = Standing(NODES, 0.001, False, 0, "")
FLAPS = replace(WELL, strikes=3, cause="flapping")
STANDINGS = {  # what b and c answer, the time of its own write, and whether it is in after three seconds
    "the longer probation": (FLAPS, replace(FLAPS, strikes=4), 0, False),
    "more strikes without a cause": (replace(WELL, strikes=9), replace(FLAPS, strikes=4), 0, False),
    "one of them lags": (replace(FLAPS, strikes=4), replace(WELL, is_lagging=True), 0, True),
    "one of them is as slow": (WELL, replace(WELL, write_seconds=0.2), 0.2, True),
    "more holders": (replace(WELL, holders=(*NODES, "d")), WELL, 0.2, True),
}


@pytest.mark.parametrize("case", STANDINGS)
@scripted
async def test_a_member_that_wants_to_return_goes_by_all_that_the_others_answer(world, case):
    of_b, of_c, world.disk.seconds, joins = STANDINGS[case]
    world.running_at = [B, C]
    world.answers[STANDING] = lambda body: replies({B: of_b, C: of_c})
    await world.start()
    await world.settle(3)
    assert len(world.calls["join"]) == joins


@scripted
async def test_strikes_without_a_cause_keep_nobody_out(world):
    standings(world, "", "", strikes=9)
    await world.start()
    assert world.is_serving


@pytest.mark.parametrize(
    ("members", "seconds", "joins"), [("silent", 0.2, False), ("silent", 0, True), ("unlogged", 0.2, True)]
)
@scripted
async def test_a_slow_member_does_not_get_in_because_the_others_are_too_busy_to_answer(world, members, seconds, joins):
    """Those without Recovery never answer, and may be just as slow."""
    world.running_at, world.disk.seconds = [B, C], seconds
    if members == "silent":
        world.hold(STANDING)
    else:
        world.answers[STANDING] = failing(CallFailed("", replies({}, errors={B: "unknown", C: "unknown"})))
    await world.start()
    await world.settle(6)
    assert (len(world.calls["join"]), world.shown) == (joins, [shown("a", "slow_disk")] * (not joins))


@pytest.mark.parametrize(
    ("cause", "has_room", "joins"), [("full_disk", False, 0), ("full_disk", True, 1), ("", False, 1)]
)
@scripted
async def test_a_node_that_has_left_for_a_full_disk_returns_only_with_room(world, monkeypatch, cause, has_room, joins):
    monkeypatch.setattr(health, "has_room_for_a_log", lambda path: has_room)
    standings(world, cause, cause, strikes=0)
    await world.start()
    await world.settle(3)
    assert len(world.calls["join"]) == joins


@pytest.mark.parametrize("step", ["opening", "probing"])
@scripted
async def test_a_node_whose_disk_hangs_before_it_joins_is_shown_after_the_time_to_read_its_log(
    world, monkeypatch, step
):
    if step == "probing":
        world.answers["check process"] = lambda: world.hold("disk")
        world.has_log(Mark(1, 1, 1))
        monkeypatch.setattr(health, "COPIED_BYTES_PER_SECOND", world.path.stat().st_size / 2)
    else:
        world.hold("disk")
    await world.start()
    await world.settle(11.5 if step == "probing" else 9.5)
    assert world.shown == []
    await world.settle(2)
    assert world.shown == [shown("a", "slow_disk")]
    await world.release("disk")
    await world.settle(13)
    assert (world.shown, world.is_serving) == ([], True)


@scripted
async def test_a_node_whose_disk_hangs_is_shown_until_its_log_is_closed(world):
    await world.start()
    world.hold("disk")
    await world.stop()
    await world.settle(9)
    assert world.shown == []
    await world.settle(2)
    assert world.shown == [shown("a", "slow_disk")]
    await world.release("disk")
    assert (world.shown, world.task.done()) == ([], True)


@scripted
async def test_a_probation_ends_with_its_process(world):
    world.answers["check process"] = failing(Excluded("paused"))
    await world.start()
    assert isinstance(world.error(), Excluded)


@scripted
async def test_a_probation_begins_again_with_the_next_process(world):
    standings(world, "flapping", "flapping")
    await world.start()
    await world.settle(1.2)
    world.answers["check process"] = failing(Excluded("paused"))
    await world.settle(0.5)
    assert isinstance(world.error(), Excluded)
    await world.start()
    await world.settle(1.5)
    assert not world.is_serving


@scripted
async def test_each_sick_node_of_the_cluster_is_reported_once_and_shown_until_it_returns(world):
    await world.start()
    for sender in (B, C):
        world.entries[SICK](Request("slow_disk", sender))
    for members, sick in (((A, C), "b"), ((A,), "bc"), ((A, C), "b")):
        world.install(*members)
        await world.settle()
        assert [each for each in world.shown if "slow_disk" in each] == [shown(node, "slow_disk") for node in sick]
    assert [each["peer"] for each in world.warnings("without a sick member")] == ["b", "c"]
    world.calls.clear()
    await world.settle(1)
    assert not world.calls["show"]
    assert world.entries[STANDING](Request(sender=B)).cause == "slow_disk"
    with pytest.raises(Refused):
        world.entries[SICK](Request("slow_disk", B))
    world.node.cluster.remove("b")
    await world.settle(0.3)
    assert not world.shown


# -- The clients at a flapping node -------------------------------------------------------------


def let_c_flap(world) -> None:
    """Its probation is then 2 s."""
    for _ in range(3):
        world.install(B, A, C)
        world.install(B, A)


def first_call(world, site: Address) -> Request:
    """A site is in the view, and a client there asks for the entries."""
    world.status["sites"] = {str(site): world.node.address_of(site)}
    request = Request(sender=site)
    assert world.member.recovery.delay_client(request) == request.is_deferred
    return request


@scripted
async def test_a_client_at_a_flapping_node_waits_until_that_has_stayed_up_for_its_probation(world):
    """The clients of an incarnation that has crashed get no answer. There is one warning for each incarnation."""
    await world.start()
    let_c_flap(world)
    assert not first_call(world, B).is_deferred
    crashed = first_call(world, Address(3, 5))
    await world.settle(1.5)
    first = first_call(world, Address(3, 6))
    await world.settle(1.5)
    second, third = first_call(world, Address(3, 6)), first_call(world, Address(3, 6))
    assert not first.answers
    await world.settle(0.75)
    assert (crashed.answers, first.answers, second.answers, third.answers) == ([], [{}], [{}], [{}])
    assert [each["peer"] for each in world.warnings("have to wait")] == ["c", "c"]
    crashed = first_call(world, Address(3, 7))
    world.status["sites"] = {}
    await world.settle(3)
    assert crashed.is_deferred
    assert not crashed.answers


@scripted
async def test_a_client_does_not_wait_because_the_disk_of_its_node_is_slow(world):
    await world.start()
    world.entries[SICK](Request("slow_disk", C))
    world.install(B, A)
    assert not first_call(world, C).is_deferred


@scripted
async def test_a_client_does_not_wait_once_its_node_has_a_member_again(world):
    await world.start()
    let_c_flap(world)
    request = first_call(world, Address(3, 5))
    world.install(B, A, Address(3, 5))
    assert request.answers == [{}]


@scripted
async def test_clients_do_not_wait_at_a_site_at_which_a_session_is_renewed(world):
    """Its program has not crashed. That says nothing of the node's next site."""
    await world.start()
    let_c_flap(world)
    early = first_call(world, Address(3, 5))
    world.member.recovery.session_renewed(Address(3, 5, 1))
    await world.settle(0.3)
    assert (early.answers, first_call(world, Address(3, 5)).is_deferred) == ([{}], False)
    assert first_call(world, Address(3, 6)).is_deferred
    await world.stop()
    assert not first_call(world, Address(3, 7)).is_deferred


@scripted
async def test_a_client_does_not_wait_at_a_daemon_that_has_been_up_while_its_member_was_flapping(world):
    await world.start()
    world.entries[STANDING](Request(sender=C))
    await world.settle(2.1)
    let_c_flap(world)
    assert not first_call(world, C).is_deferred


@scripted
async def test_the_clients_at_each_flapping_node_wait_only_for_that_one(world):
    await world.start()
    for _ in range(3):
        world.install(A, B, C)
        world.install(A)
    at_b, at_c = first_call(world, Address(2, 5)), first_call(world, Address(3, 5))
    world.install(A, Address(3, 5))
    assert (at_b.answers, at_c.answers) == ([], [{}])


@scripted
async def test_a_member_that_has_left_neither_delays_clients_nor_answers_those_of_its_last_membership(world):
    await world.start()
    let_c_flap(world)
    request = first_call(world, Address(3, 5))
    await world.stop()
    assert not first_call(world, Address(3, 5)).is_deferred
    world.install(B, A, Address(3, 5))  # it still reads views while it leaves
    await world.start()
    await world.settle(3)
    assert not request.answers


@scripted
async def test_a_slow_node_does_not_join_a_service_that_has_restarted_while_it_was_in_the_lobby(world):
    world.is_running, world.waiting = False, {}
    standings(world, "", "")
    await world.start()
    await world.settle(1)
    world.disk.seconds, world.is_running = 0.2, True
    await world.settle(3)
    assert (len(world.calls["lobby"]), world.calls["join"]) == (1, [])


@scripted
async def test_a_member_may_lag_for_failure_seconds(world):
    world.node.settings.failure_seconds = 3
    await world.start()
    await write_slowly(world, 0.3, 9)
    assert not world.calls[VOUCH]
    await write_slowly(world, 0.3, 3)
    assert world.calls[VOUCH]
