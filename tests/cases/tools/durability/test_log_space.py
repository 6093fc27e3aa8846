"""What one member does as its disk fills, while the test plays the disk, the log and the group.

Spec: SpaceAlarm (Report, Compact).
"""

import asyncio
import contextlib
from types import SimpleNamespace

import pytest

from support.scripted_member import GROUP, NODES, A, B, C, Request, World, failing, replies
from support.virtual_time import virtual_within
from vsync.node.durability.holders import Listing
from vsync.node.storage.database import DiskFullError
from vsync.node.storage.headroom import Budget
from vsync.node.values.events import NO_SPACE_FOR
from vsync.node.values.sick_members import SickMember
from vsync.tools.durability import log_space
from vsync.tools.durability.log_space import HAS_ROOM, REPORT, LogSpace

MIB = 1 << 20


def budget(headroom_mib: float, claimed_mib: int = 24) -> Budget:
    """The reserve of this disk has 16 MiB, and a step 1 MiB."""
    return Budget(size=64 * MIB, free=int((16 + headroom_mib) * MIB), claimed=claimed_mib * MIB)


AMPLE, TIGHT, LOW, FULL, CROWDED = budget(48), budget(24), budget(6), budget(-1), budget(-1, 1)


@contextlib.asynccontextmanager
async def watching(directory, patch):
    """The log has ``world.size``: at first 10 MiB, and no free pages."""

    async def size():
        world.note("size")
        return world.size

    world = World(directory, patch)
    world.budget, world.size = AMPLE, (10 * MIB, 0)
    patch.setattr(log_space, "publish_claim", lambda path, claim, create: world.note("publish", claim, create))
    driver = SimpleNamespace(listing=lambda: Listing(frozenset(NODES)), machine=SimpleNamespace(replica=GROUP))
    world.space = LogSpace(world.member, driver, lambda: world.note("compact"))
    world.space.reset(SimpleNamespace(path=world.path, size=size))
    world.answers[REPORT] = lambda report: world.entries[REPORT](Request(report, A))
    world.install(A, B, C)
    world.task = asyncio.create_task(world.space.keep_watching())
    yield world
    if world.task and world.task.done():
        world.task.result()


watched = virtual_within(watching)


async def begin(world, change_bytes: int = 0) -> None:
    world.space.compaction_begins()
    world.space.begin(10 * MIB, change_bytes)
    world.space.compaction_ends(is_compacted=not change_bytes)
    await world.settle()


async def look(world, at: Budget | None = None, added: int = 0) -> None:
    world.budget = at or world.budget
    world.space.added += added
    world.space.wake()
    await world.settle()


def claim(world) -> float:
    return world.calls["measure"][-1][0] / MIB


def alarms(world) -> list[bool]:
    return [report.is_full for (report,) in world.calls[REPORT]]


# -- Measuring ----------------------------------------------------------------------------------


@watched
async def test_the_disk_is_measured_from_the_first_write_on_and_more_often_when_it_is_tight(world):
    await world.settle(20)
    assert not await world.entries[HAS_ROOM](Request())
    assert not world.calls["measure"]
    world.space.begin(7 * MIB, 0)
    await world.settle(10.5)
    assert (len(world.calls["measure"]), claim(world), world.calls["size"]) == (3, 14, [])
    await look(world, TIGHT)
    await world.settle(3)
    assert (len(world.calls["measure"]), world.warnings(), world.calls["info"]) == (7, [], [])


@watched
async def test_the_claim_is_the_log_and_its_next_checkpoint_less_what_backups_have_borrowed(world):
    space = world.space
    await begin(world, change_bytes=MIB)
    assert claim(world) == 10 + 11
    await look(world, added=MIB)
    assert claim(world) == 11 + 13
    space.compaction_begins()
    space.compaction_ends(is_compacted=False, failed_bytes=20 * MIB)
    await world.settle()
    assert (claim(world), space.is_tight) == (11 + 20, True)
    space.note_backup("file", 5 * MIB)
    await world.settle()
    assert claim(world) == 11 + 15
    space.note_backup("file", 50 * MIB)
    await world.settle()
    assert claim(world) == 11
    space.backups.clear()
    space.written, world.size = space.added, (8 * MIB, 0)
    space.compaction_ends(is_compacted=True)
    await look(world)
    assert (claim(world), space.is_tight) == (8 + 8, False)


@watched
async def test_the_file_is_measured_again_after_a_step_and_a_claim_is_published_when_it_has_changed(world):
    await begin(world)
    for added, sizes, claims in ((MIB // 12, 1, 1), (MIB - MIB // 12, 1, 2), (1, 2, 3)):
        world.space.written += added
        await look(world, added=added)
        assert (len(world.calls["size"]), len(world.calls["publish"])) == (sizes, claims)
    assert world.calls["publish"][0] == (20 * MIB, True)
    world.size = (MIB // 2, 0)
    world.space.compaction_begins()
    world.space.compaction_ends(is_compacted=True)
    await look(world)
    assert world.calls["publish"][-1] == (MIB, False)


@watched
async def test_the_next_look_comes_before_the_headroom_is_gone(world):
    """Updates that came during a look count, too. A disk that cannot be measured keeps its last budget."""
    await begin(world)
    assert world.space.look_at == 4 * MIB
    await look(world, budget(1))
    assert world.space.look_at == MIB // 4
    world.hold("disk")
    await look(world)
    assert world.space.look_at == float("inf")
    world.space.added += MIB
    world.answers["measure"] = failing(OSError())
    await world.release("disk")
    assert (len(world.calls["measure"]), world.space.look_at) == (4, MIB + MIB // 4)
    await look(world, Budget(), added=50 * MIB)
    assert world.space.look_at == float("inf")


@pytest.mark.parametrize(("disk", "looks"), [(AMPLE, 1), (TIGHT, 3)])
@watched
async def test_only_a_tight_disk_is_measured_at_once_after_a_checkpoint_or_for_a_backup(world, disk, looks):
    world.budget = disk
    await begin(world)
    world.space.compaction_begins()
    lending = asyncio.create_task(world.space.lend("file"))
    await world.settle(0.1)
    assert (lending.done(), world.space.backups) == (disk is AMPLE, {"file": 0})
    world.space.compaction_ends(is_compacted=True)
    await world.settle(0.1)
    world.space.note_backup("file", 1)
    await world.settle()
    assert (lending.done(), len(world.calls["measure"])) == (True, looks)


@watched
async def test_only_a_checkpoint_that_has_replaced_the_log_makes_up_for_its_updates(world):
    """The size of the file says nothing while one is staged."""
    world.space.added = world.space.written = MIB
    await begin(world)
    assert claim(world) == 10 + 10
    world.space.added = world.space.written = 3 * MIB
    world.space.compaction_begins()
    await look(world)
    assert len(world.calls["size"]) == 1
    world.space.compaction_ends(is_compacted=False)
    await look(world)
    assert claim(world) == 10 + 12


@watched
async def test_a_claim_that_grows_by_little_at_a_time_is_published_too(world):
    await begin(world)
    for _ in range(2):
        await look(world, added=MIB // 16)
    assert len(world.calls["publish"]) == 2


@watched
async def test_nothing_of_one_membership_is_left_in_the_next(world):
    def numbers() -> dict:
        return {name: value for name, value in vars(world.space).items() if isinstance(value, int | float | Budget)}

    fresh, world.budget = numbers(), FULL
    await world.settle(1)
    await begin(world, change_bytes=1)
    world.space.compaction_ends(is_compacted=False, failed_bytes=1)
    await look(world, added=1)
    world.space.reset(world.space._file)
    assert numbers() == fresh | {"_largest_disk": FULL.size}  # which is about the host


# -- Compacting ---------------------------------------------------------------------------------


@pytest.mark.parametrize(("disk", "limit"), [(TIGHT, 8 * MIB), (budget(1), MIB)])
@watched
async def test_a_log_is_compacted_when_its_updates_have_taken_a_third_of_the_headroom(world, disk, limit):
    world.budget = disk
    await begin(world)
    await look(world, added=limit)
    assert not world.calls["compact"]
    await look(world, added=1)
    assert len(world.calls["compact"]) == 1


@pytest.mark.parametrize("obstacle", ["checkpoint", "backup", "unknown disk", "pause"])
@watched
async def test_no_checkpoint_is_asked_for_beside_another_copy_or_sooner_than_twice_the_last_has_taken(world, obstacle):
    await world.settle(100)
    await begin(world)
    if obstacle in ("checkpoint", "pause"):
        world.space.compaction_begins()
    if obstacle == "backup":
        await world.space.lend("file")
    if obstacle == "pause":
        await world.settle(3)
        world.space.compaction_ends(is_compacted=True)
        await world.settle(5.9)
    await look(world, Budget() if obstacle == "unknown disk" else AMPLE, added=30 * MIB)
    assert not world.calls["compact"]
    await world.settle(0.2)
    await look(world)
    assert bool(world.calls["compact"]) == (obstacle == "pause")


@pytest.mark.parametrize("case", ["alarm", "backup has ended"])
@watched
async def test_a_full_disk_gets_a_checkpoint_a_second_after_each_deletion(world, case):
    world.budget = FULL
    await begin(world)
    await world.settle(3)
    assert not world.calls["compact"]
    world.space.compaction_begins()
    world.space.compaction_ends(is_compacted=True)
    await look(world, budget(1) if case == "backup has ended" else FULL, added=1)
    assert not world.calls["compact"]
    await world.settle(1.1)
    assert world.calls["compact"]


@watched
async def test_a_checkpoint_that_did_not_fit_is_tried_again_after_a_minute(world):
    await begin(world)
    await world.settle(70)
    world.space.compaction_begins()
    world.space.compaction_ends(is_compacted=False, failed_bytes=1)
    await world.settle(59)
    assert not world.calls["compact"]
    await world.settle(7)
    assert world.calls["compact"]


@pytest.mark.parametrize(("spare", "compactions"), [(2 * MIB, 0), (2 * MIB + 1, 1)])
@watched
async def test_free_pages_are_given_back_once_when_the_disk_becomes_tight(world, spare, compactions):
    world.size = (10 * MIB, spare)
    await begin(world)
    assert not world.calls["compact"]
    for _ in range(2):
        await look(world, budget(41))
    assert len(world.calls["compact"]) == compactions


# -- The warning and the alarm ------------------------------------------------------------------


@watched
async def test_the_warning_is_repeated_only_after_ten_minutes_with_room(world):
    await begin(world)
    for seconds, warnings in ((0, 1), (590, 1), (610, 2)):
        await look(world, AMPLE)
        await world.settle(seconds)
        await look(world, LOW)
        assert [each["room_for"] for each in world.warnings("filling up")] == ["3.0 MiB"] * warnings


@watched
async def test_the_alarm_is_raised_before_the_member_serves_and_ends_with_room_to_spare(world):
    """It does not end while a backup has borrowed room."""
    world.budget = FULL
    world.hold("drained")
    await begin(world)
    assert not world.space.has_looked.is_set()
    await world.release("drained")
    assert (world.space.has_looked.is_set(), alarms(world), world.shown) == (True, [True], [NO_SPACE_FOR + "s"])
    await look(world, budget(1))
    await world.space.lend("file")
    await look(world, AMPLE)
    assert (alarms(world), len(world.warnings("only deletions"))) == ([True], 1)
    world.space.backups.clear()
    world.install(A, B, C)
    await look(world)
    assert (alarms(world), world.shown, len(world.calls["info"])) == ([True, False], [], 1)


@watched
async def test_a_backup_does_not_delay_the_alarm(world):
    await begin(world)
    await world.space.lend("file")
    await look(world, FULL)
    assert alarms(world) == [True]


@pytest.mark.parametrize(
    ("disk", "room", "leaves"),
    [
        (CROWDED, {A: False, B: True, C: True}, True),
        (CROWDED, {A: False, B: True, C: False}, False),
        (FULL, {A: False, B: True, C: True}, False),
        (budget(1, 1), {A: False, B: True, C: True}, False),
    ],
)
@watched
async def test_a_member_leaves_if_something_else_has_filled_its_disk_and_most_others_have_room(
    world, disk, room, leaves
):
    world.budget, world.answers[HAS_ROOM] = disk, lambda body: replies(room)
    await begin(world)
    assert isinstance(world.error(), DiskFullError) == leaves
    assert set(world.calls[HAS_ROOM]) <= {(disk.headroom,)}


@pytest.mark.parametrize("has_room", [False, True])
@watched
async def test_a_crowded_member_that_stays_is_shown_as_sick_while_some_other_has_room(world, has_room):
    lagging = SickMember("s", "a", "full_disk").lagging_group
    world.budget, world.answers[HAS_ROOM] = CROWDED, lambda body: replies({A: False, B: has_room})
    await begin(world)
    await world.settle(2)
    assert world.calls["show"].count((lagging,)) == world.shown.count(lagging) == has_room
    await look(world, AMPLE)
    assert lagging not in world.shown


@pytest.mark.parametrize(("disk", "reason"), [(FULL, "no room for a checkpoint"), (CROWDED, "something else")])
@watched
async def test_a_member_leaves_if_its_checkpoint_has_not_fitted_and_most_others_have_room(world, disk, reason):
    world.answers[HAS_ROOM] = lambda body: replies({A: False, B: True, C: True})
    await begin(world)
    world.budget = disk
    world.space.compaction_ends(is_compacted=False, failed_bytes=MIB)
    await world.settle()
    assert reason in str(world.error())


@watched
async def test_a_member_measures_again_before_it_tells_another_that_it_has_room(world):
    await begin(world)
    assert [await world.entries[HAS_ROOM](Request(-1, sender)) for sender in (A, B)] == [False, True]
    world.budget = LOW
    assert not await world.entries[HAS_ROOM](Request(-1))


@pytest.mark.parametrize(
    ("disk", "lacking_mib", "has_room"), [(LOW, 10, True), (LOW, 9, False), (budget(1), 30, False), (Budget(), 1, True)]
)
@watched
async def test_a_member_whose_disk_is_low_has_room_only_for_one_that_is_far_worse_off(
    world, disk, lacking_mib, has_room
):
    await begin(world)
    world.budget = disk
    assert await world.entries[HAS_ROOM](Request(-lacking_mib * MIB)) == has_room


@pytest.mark.parametrize("backup", ["ends", "begins"])
@watched
async def test_a_look_during_which_a_backup_ends_or_begins_does_not_end_the_alarm(world, backup):
    world.budget = FULL
    await begin(world)
    world.space.backups.update({"file": 0} if backup == "ends" else {})
    world.hold("disk")
    await look(world, AMPLE)
    if backup == "ends":
        world.space.take_back("file")
    else:
        await world.space.lend("file")
    await world.release("disk")
    assert alarms(world) == [True]
    world.space.backups["file"] = 1
    world.space.take_back("file")
    await world.settle()
    assert alarms(world) == [True, False]


@watched
async def test_a_disk_that_has_shrunk_counts_as_filled_by_something_else(world):
    """That is all that a ZFS dataset sees of the others in its pool."""
    world.budget = Budget(size=1024 * MIB, free=1000 * MIB, claimed=24 * MIB)
    world.answers[HAS_ROOM] = lambda body: replies({A: False, B: True, C: True})
    await begin(world)
    await look(world, FULL)
    assert "something else" in str(world.error())


@pytest.mark.parametrize("is_compacting", [False, True])
@watched
async def test_a_crowded_member_counts_the_room_that_its_running_checkpoint_will_free(world, is_compacting):
    world.answers[HAS_ROOM] = lambda body: replies({A: False})
    await begin(world, change_bytes=MIB)
    if is_compacting:
        world.space.compaction_begins()
    await look(world, CROWDED)
    assert world.calls[HAS_ROOM][-1] == (CROWDED.headroom + is_compacting * MIB,)
