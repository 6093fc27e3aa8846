"""When one member writes its updates and lets their replies go, while the test plays its group.

Spec: Durability (BeginWrite, EndWrite, Raise, Cover, Acknowledge).
"""

import asyncio

import pytest
from msgspec.structs import replace

from support.scripted_member import GROUP, A, B, C, Request, failing, replies, scripted
from vsync.node.client.joining import LEAVE_SECONDS
from vsync.node.durability.marks import Mark, position
from vsync.node.values.events import TOO_FEW
from vsync.node.values.watermark_names import STARTS, VIEW
from vsync.tools.members.rollout import RECOVERY
from vsync.tools.rpc.envelopes import LOGGED, OLDER, WRITTEN
from vsync.tools.rpc.replies import Unanswered

durable = pytest.mark.guarantee("DurableInv")
STEPS = ["flush", "doubts", "disk", LOGGED, "raise"]
"""What a reply in a new view waits for."""


def covered(world) -> int:
    """The view that the watermark has."""
    return world.watermarks[VIEW + "s"] - position(Mark(1))


async def update_in_a_new_view(world, *members) -> None:
    world.install(*members)
    world.update(b"3")
    await world.settle()


@durable
@pytest.mark.parametrize("step", STEPS)
@scripted
async def test_no_reply_goes_before_the_update_is_logged_in_a_covered_view(world, step):
    await world.start()
    world.hold(step)
    await update_in_a_new_view(world, B, A)
    assert not world.replied


@scripted
async def test_no_reply_goes_before_the_log_says_that_its_view_is_covered(world):
    """After a power failure, only that shows that a restart from an older copy of a disk has lost the update."""
    await world.start()
    world.hold("raise")
    await update_in_a_new_view(world, B, A)
    world.disk.seconds = 0.1
    world.update(b"4")  # its write begins before the view is covered, and ends afterwards
    await world.settle()
    await world.release("raise")
    await world.settle(0.1)
    assert (world.logged()[-1], world.replied) == (b"4", [])
    await world.settle(0.1)
    assert world.replied == [b"3", b"4"]


@durable
@scripted
async def test_the_log_and_the_watermark_have_what_was_acknowledged(world):
    await world.start()
    await update_in_a_new_view(world, B, A)
    world.update(b"4")
    await world.settle()
    assert set(world.replied) <= set(world.logged())
    assert not world.replied or covered(world) == 6


@pytest.mark.parametrize("step", ["disk", "raise"])
@scripted
async def test_the_replies_go_at_once_when_the_last_step_ends_and_each_action_is_recorded(world, step):
    await world.start()
    assert world.is_serving
    world.calls.clear()
    world.hold(step)
    await update_in_a_new_view(world, B, A)
    await world.release(step)
    assert (world.replied, world.log().mark.covered) == ([b"3"], position(Mark(1, 6)))
    assert world.calls["send"]
    actions = {step.name.removeprefix("Durability!") for (step,) in world.calls["step"]}
    assert actions == {"Install", "Apply", "BeginWrite", "EndWrite", "Raise", "Cover", "Acknowledge"}
    assert len(world.calls[LOGGED]) == 1


@durable
@scripted
async def test_no_reply_goes_while_fewer_than_half_of_the_holders_have_a_member(world):
    await world.start()
    await update_in_a_new_view(world, A)
    assert not world.replied


@durable
@scripted
async def test_no_reply_goes_once_a_new_list_has_made_the_view_too_small(world):
    world.status["nodes"] = [{"address": "a", "role": "voter"}, *({"address": n, "role": "learner"} for n in "bc")]
    world.first_view = (A,)
    await world.start()
    world.relist(nodes=[])
    world.update(b"3")
    await world.settle()
    assert not world.replied


@scripted
async def test_the_listing_has_the_role_of_each_node_and_a_new_one_is_covered_again(world):
    await world.start()
    world.relist(
        nodes=[{"address": n, "role": r} for n, r in zip("abc", ("voter", "learner", "non-voter"), strict=True)]
    )
    listing = world.recovery._driver.listing()
    assert (listing.learners, listing.non_voters) == ({"b"}, {"c"})
    world.update(b"3")
    await world.settle()
    assert world.replied == [b"3"]
    await world.stop()
    assert not world.member.process.on_list


@scripted
async def test_a_member_serves_in_a_view_that_is_too_small_and_says_so_if_that_lasts(world):
    world.first_view = (A,)
    await world.start()
    assert world.is_serving
    await world.settle(0.9)
    world.install(A, B)
    await world.settle()
    world.install(A)
    await world.settle(0.9)
    assert not world.warnings()
    await world.settle(0.2)
    assert (world.warnings(), world.shown) == ([{"group": "s", "missing": ["b", "c"]}], [TOO_FEW + "s"])
    await update_in_a_new_view(world, A, B)
    assert (world.shown, world.replied) == ([], [b"3"])


@scripted
async def test_a_member_serves_only_when_its_first_view_is_covered(world):
    world.hold("raise")
    await world.start()
    assert not world.is_serving
    await world.release("raise")
    assert world.is_serving


@durable
@pytest.mark.parametrize("step", [LOGGED, "raise"])
@scripted
async def test_what_was_learnt_about_one_view_does_not_cover_the_next(world, step):
    await world.start()
    world.hold(step)
    world.install(B, C, A)
    await world.settle()
    await update_in_a_new_view(world, B, A)
    world.answers[LOGGED] = lambda body: replies({A: WRITTEN}, failed=[B])
    await world.release(step)
    assert not world.replied
    assert covered(world) < 7


@scripted
async def test_the_members_are_asked_again_after_a_pause_if_a_call_fails_in_the_same_view(world):
    await world.start()
    world.answers[LOGGED] = failing(Unanswered("no"), then=world.answers[LOGGED])
    await update_in_a_new_view(world, B, A)
    assert not world.replied
    await world.settle(0.2)
    assert world.replied == [b"3"]


# -- Eras ---------------------------------------------------------------------------------------


@pytest.mark.parametrize("when", ["at the start", "in a full view", "alone"])
@scripted
async def test_a_forced_quorum_begins_one_era_with_a_checkpoint_before_the_next_reply(world, when):
    world.status["era"] = 90 * (when == "at the start")
    await world.start()
    if when == "alone":
        world.install(A)
    if when != "at the start":
        world.relist(era=90)
    world.update(b"3")
    await world.settle()
    assert (world.calls["era"], world.replied, world.warnings()) == ([(90,)], [], [])
    for _ in range(2):
        world.entries["era"](Request(90))
    await world.settle()
    assert (world.calls["begin era"], world.log().mark.era, world.log().changes) == ([(90,)], 90, [])
    if when != "alone":
        assert (world.replied, world.watermarks[STARTS + "s"]) == ([b"3"], 90)


@pytest.mark.parametrize(("era", "failed"), [(90, [C]), (0, [])])
@scripted
async def test_no_era_begins_before_all_members_have_answered_or_without_a_forced_quorum(world, era, failed):
    world.status["era"] = era
    world.answers[LOGGED] = lambda body: replies({A: WRITTEN, B: WRITTEN}, failed=failed)
    await world.start()
    assert not world.calls["era"]


# -- Writes -------------------------------------------------------------------------------------


@pytest.mark.parametrize(("kind", "sender", "flushes"), [("cbcast", A, 1), ("cbcast", B, 0), ("abcast", A, 0)])
@scripted
async def test_only_an_own_cbcast_is_flushed_before_it_is_written(world, kind, sender, flushes):
    await world.start()
    world.calls.clear()
    world.update(b"3", kind=kind, sender=sender)
    await world.settle()
    assert len(world.calls["flush"]) == flushes


@scripted
async def test_the_log_answers_the_barrier_of_a_client_that_does_not_know_of_it(world):
    await world.start()
    world.member.recovery.reply_when_logged(barrier := Request())
    await world.settle()
    assert barrier.is_deferred
    assert world.replied == [barrier]


@scripted
async def test_a_barrier_waits_for_the_replies_before_it_and_needs_no_write_of_its_own(world):
    await world.start()
    world.calls.clear()
    world.entries[LOGGED](first := Request())
    await world.settle()
    assert (world.replied, first.is_deferred, world.calls["append"], world.calls["transaction"]) == (
        [first],
        True,
        [],
        [],
    )
    world.install(A)
    world.entries[LOGGED](second := Request())
    await world.settle()
    assert (len(world.replied), second.answers) == (1, [])


@pytest.mark.parametrize(
    ("body", "sender", "answers"), [(WRITTEN, B, [WRITTEN]), (OLDER, C, [True]), (OLDER, B, []), (OLDER, A, [])]
)
@scripted
async def test_a_member_says_that_it_has_logged_a_view_after_the_write_and_only_a_younger_one_may_rely_on_it(
    world, body, sender, answers
):
    await world.start()
    world.hold("disk")
    world.install(B, A, C)
    await world.settle()
    world.entries[LOGGED](request := Request(body, sender))
    await world.settle()
    assert not request.answers
    await world.release("disk")
    assert request.answers == answers
    world.entries[LOGGED](again := Request(body, sender))
    await world.settle()
    assert (request.answers, again.answers) == (answers, answers)
    assert not answers or (request.is_deferred, request._answers_at_any_rank) == (True, True)


@pytest.mark.parametrize("step", ["drained", "disk"])
@pytest.mark.parametrize("is_stuck", [False, True])
@scripted
async def test_a_member_that_stops_writes_its_last_updates_or_warns(world, step, is_stuck):
    await world.start()
    world.hold(step)
    world.update(b"3")
    world.update(b"4", "y")
    await world.stop()
    assert not world.calls["leave"]
    await world.settle(LEAVE_SECONDS * is_stuck)
    await world.release(step)
    assert world.calls["leave"]
    assert len(world.warnings("may not be logged")) == is_stuck
    assert is_stuck or world.log().mark.updates == GROUP.updates + 2


@scripted
async def test_a_member_writes_and_covers_nothing_in_a_group_without_logs(world):
    world.member.is_logged = False
    await world.start()
    world.update(b"3")
    await world.settle()
    assert (world.is_serving, world.recovery._machine.updates, world.calls[LOGGED]) == (True, 0, [])
    assert not world.calls["call"]
    await world.stop()
    assert (world.calls["leave"], world.log().mark) == ([()], Mark())


@durable
@scripted
async def test_the_replies_that_a_member_has_held_do_not_go_after_it_has_joined_again(world):
    """The group has gone on without that update."""
    await world.start()
    await update_in_a_new_view(world, A)
    await world.stop()
    world.group_mark = replace(GROUP, view=6, updates=5)
    await world.start()
    assert not world.replied


@scripted
async def test_a_view_is_logged_even_if_it_is_too_small_and_a_checkpoint_even_if_nothing_has_changed(world):
    await world.start()
    world.install(A)
    await world.settle()
    assert world.log().mark.nodes == ("a",)
    await asyncio.wait_for(world.recovery._writer.checkpoints.compact(), 1)
    requests = [Request(WRITTEN), Request(WRITTEN)]
    for request in requests:
        world.entries[LOGGED](request)
    await world.settle()
    assert [request.answers for request in requests] == [[WRITTEN]] * 2


@scripted
async def test_a_member_that_stops_just_after_its_group_has_got_logs_writes_its_first(world):
    world.member.is_logged = False
    await world.start()
    world.hold("chunks of x")
    world.member.is_logged = True
    world.member.rollout.starts[RECOVERY].apply(1)
    world.member.waiters.wake()
    await world.stop()
    await world.release("chunks of x")
    assert world.logged() == [b"1", b"2"]


@scripted
async def test_a_member_that_rejoins_serves_only_when_its_new_view_is_covered(world):
    await world.start()
    await world.stop()
    for forget in world.member.hooks.on_close:
        forget()
    world.hold("raise")
    await world.start()
    assert not world.is_serving
    await world.release("raise")
    assert world.is_serving
