"""When one member takes a checkpoint, and what it does without room for one, while the test plays its group.

Spec: Recovery (Write).
"""

import asyncio
import contextlib
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from support.scripted_member import GROUP, NODES, A, B, C, Request, failing, replies, scripted
from vsync import Excluded, Refused
from vsync.node.durability.marks import Content, Mark, position, restarted
from vsync.node.storage.headroom import Budget
from vsync.node.values.watermark_names import VIEW
from vsync.tools.durability import checkpoints, health, log_reuse
from vsync.tools.durability.log_reuse import FETCH, continuation, is_superseded, source_for
from vsync.tools.logs import log
from vsync.tools.logs.log import CHANGES, CHUNKS, Batch
from vsync.tools.logs.log_copies import write_log
from vsync.tools.logs.log_tail import Tail
from vsync.tools.rpc.envelopes import ENTRIES
from vsync.tools.rpc.replies import Unanswered

durable = pytest.mark.guarantee("DurableInv")
LATEST = replace(GROUP, nodes=NODES)
BEHIND = replace(LATEST, view=3, updates=1)


@pytest.fixture(autouse=True)
def _with_small_parts_and_no_rule_for_slow_disks(monkeypatch):
    monkeypatch.setattr(log, "PART_BYTES", 40)
    monkeypatch.setattr(health, "TICK_SECONDS", 10_000)


def taken(world) -> int:
    return len(world.calls["between events"])


def has_all(world) -> bool:
    return all(world.logged(name) == item.data for name, item in world.items.items())


def of(world) -> checkpoints.Checkpoints:
    return world.recovery._writer.checkpoints


def begin_era(world) -> None:
    """It changes the data in a way that no update describes."""
    world.answers["begin era"] = lambda era: world.items["x"].data.append(b"era")
    world.entries["era"](Request(90))


async def check_under_load(world, updates: int = 12) -> None:
    """The log always has a beginning of each item's data, with all that was acknowledged."""
    world.disk.seconds = 0.004
    for number in range(updates):
        if not world.is_paused:
            world.update(b"update %d" % number, "xxy"[number % 3])
        await asyncio.sleep(0.005)
        if world.replied:
            logged = {name: world.logged(name) for name in world.items}
            assert all(item.data[: len(logged[name])] == logged[name] for name, item in world.items.items())
            assert set(world.replied) <= {*logged["x"], *logged["y"]}
    await world.settle(0.5)
    assert b"update %d" % (updates - 1) not in world.replied or has_all(world)


# -- When a checkpoint is taken -----------------------------------------------------------------


@durable
@pytest.mark.parametrize("is_snapshot", [False, True])
@scripted
async def test_each_update_is_logged_once_wherever_it_falls_in_a_checkpoint(world, is_snapshot):
    world.items["y"].is_snapshot = is_snapshot
    await world.start(log_bytes=1)
    await check_under_load(world, 20)


@scripted
async def test_a_checkpoint_is_taken_when_the_log_exceeds_its_limit_and_the_last_checkpoint(world):
    """An update counts 32 bytes besides its own. Only the items that are no snapshots pause the service."""
    await world.start(log_bytes=100)
    assert (world.calls["chunks of x"], world.calls["chunks of y"]) == ([(False,)], [(True,)])
    counts = []
    for size in (68, 500, 200, 0, 400, 0):
        world.update(bytes(size))
        await world.settle()
        counts.append(taken(world))
    assert (counts, has_all(world), len(world.replied)) == ([1, 2, 2, 2, 3, 3], True, 6)
    assert not of(world).space._is_compacting
    assert of(world).space.added == of(world).space.written == 6 * 32 + 1168


@scripted
async def test_a_checkpoint_that_is_asked_for_is_a_later_one_and_frees_the_old_log(world, monkeypatch):
    monkeypatch.setattr(log, "SPARE_PAGES", 0)
    await world.start()
    world.hold("chunks of x")
    task = asyncio.create_task(of(world).compact())
    world.calls.clear()
    await world.settle()
    assert (task.done(), of(world).space._is_compacting, len(world.calls["wake"])) == (False, True, 1)
    await world.release("chunks of x")
    assert (task.done(), of(world)._file._has_retired) == (True, False)


@pytest.mark.parametrize(
    ("item", "size", "updates", "minutes"),
    [("x", 100, 1, 1), ("y", 100, 1, 2), ("y", 100, 99, 10), ("x", 100, 0, None), ("x", 10, 1, None)],
)
@scripted
async def test_a_large_state_that_has_changed_gets_a_checkpoint_now_and_then(
    world, monkeypatch, item, size, updates, minutes
):
    """One that pauses the service waits for a quiet minute, though not for ever. Without ``size`` it has 10 bytes."""
    monkeypatch.setattr(checkpoints, "LARGE_BYTES", 20)
    monkeypatch.setattr("vsync.tools.durability.log_space.AMPLE_SECONDS", 10_000)
    world.items["y"].data = [bytes(size)] * (item == "y")
    world.hold("call")
    await world.start()
    world.items["x"].data += [bytes(size)] * (item == "x")
    await world.release("call")
    for minute in range(1, 12):
        if minute <= updates:
            world.update(b"")
        await world.settle(60)
        assert taken(world) == 1 + (minute == minutes)
        if minute == minutes:
            break


@durable
@pytest.mark.parametrize("step", ["nothing", "chunks of x"])
@scripted
async def test_no_log_has_an_era_without_what_that_has_done_to_the_data(world, step):
    await world.start(log_bytes=1)
    world.hold(step)
    world.update(bytes(100))
    await world.settle()
    begin_era(world)
    world.hold("between events")
    world.update(b"3")
    await world.release(step)
    assert not world.log().mark.era or has_all(world)


@scripted
async def test_a_checkpoint_of_an_earlier_era_is_taken_again(world):
    world.hold("chunks of x")
    await world.start()
    begin_era(world)
    await world.release("chunks of x")
    assert (world.log().mark.era, taken(world), has_all(world)) == (90, 2, True)


@pytest.mark.parametrize(("item", "seconds"), [("x", 0), ("y", 2)])
@scripted
async def test_the_pause_of_a_checkpoint_is_the_time_for_the_items_that_have_no_snapshot(world, item, seconds):
    world.hold(f"chunks of {item}")
    await world.start()
    await world.settle(2)
    await world.release(f"chunks of {item}")
    assert round(of(world).pause_seconds) == seconds


@scripted
async def test_a_member_looks_at_its_disk_before_it_serves_and_when_its_log_has_grown(world):
    world.budget = Budget(size=1 << 20, free=1 << 20)
    world.answers["measure"] = lambda claim: world.answers.pop("measure") and setattr(world, "early", world.is_serving)
    await world.start()
    assert (world.early, of(world).space._is_compacting) == (False, False)
    world.calls.clear()
    for size, looks in ((65_536 - 32, 0), (0, 1)):
        world.update(bytes(size))
        await world.settle()
        assert len(world.calls["measure"]) == looks


@durable
@scripted
async def test_a_member_that_joins_again_appends_nothing_to_its_old_log(world):
    await world.start()
    world.update(b"given up")
    await world.stop()
    world.hold("between events")
    before = world.log().mark
    await world.start()
    assert world.log().mark == before


@scripted
async def test_nothing_is_collected_or_staged_in_a_group_without_logs(world):
    world.member.is_logged = False
    await world.start()
    world.update(b"3")
    assert (taken(world), of(world).space.added) == (0, 0)


@scripted
async def test_updates_during_a_checkpoint_are_measured_against_that_one(world):
    await world.start(log_bytes=100)
    world.hold("chunks of x")
    for size in (1000, 200):
        world.update(bytes(size))
        await world.settle()
    await world.release("chunks of x")
    assert taken(world) == 2


@scripted
async def test_a_joiner_with_room_replaces_even_a_large_log_and_serves_after_its_alarm(world, monkeypatch):
    """The room for each part is checked, also for the last."""
    monkeypatch.setattr(checkpoints, "LARGE_BYTES", 1)
    world.has_log(BEHIND, b"1")
    world.budget = Budget(size=1 << 20, free=1 << 17, claimed=1 << 19)
    world.answers["space alarm"] = lambda report: world.entries["space alarm"](Request(report, A))
    world.hold("drained")
    await world.settle(100)
    await world.start()
    assert not world.is_serving
    await world.release("drained")
    assert (world.is_serving, world.calls[FETCH], world.warnings("deleted"), len(world.calls["stage"])) == (
        True,
        [],
        [],
        2,
    )
    assert (of(world).space._change_bytes, round(of(world).space._began)) == (0, 100)


# -- What a joiner has prefetched ---------------------------------------------------------------


def prefetch(world, fetched="xy") -> None:
    """The joiner gets "x" without its last update, and "y", before it joins."""

    async def join(create):
        world.member.states.prefetch.on_begin()
        await world.member.states.prefetch.on_record(
            [(CHUNKS, name, [b"head"]) for name in fetched] + [(CHANGES, "x", [b"1"])]
        )
        world.member.states.prefetch.fetched = set(fetched)
        for name, rest in (("x", [b"2", b"2b"]), ("y", [b"y"])):
            world.items[name].copy = SimpleNamespace(rest=rest if name in fetched else None)

    async def admit(*question):
        world.items["x"].data.append(b"2b")
        world.items["y"].data.append(b"y")
        world.update(b"3")
        world.update(b"y2", "y")

    world.answers.update({"join": join, "call": admit})


@durable
@pytest.mark.parametrize("case", ["used", "one item", "not taken over", "no room", "era"])
@scripted
async def test_a_joiner_logs_the_state_of_the_group_whatever_becomes_of_what_it_has_prefetched(world, case):
    prefetch(world, "x" if case == "one item" else "xy")
    world.fits = case != "no room"
    world.hold("call")
    await world.start()
    world.fits = True
    if case == "not taken over":
        world.items["x"].copy = None
    if case == "era":
        begin_era(world)
    await world.release("call")
    assert not world.is_serving or has_all(world)


@pytest.mark.parametrize("fetched", ["x", "xy"])
@scripted
async def test_a_joiner_takes_no_checkpoint_of_what_it_has_prefetched(world, fetched):
    prefetch(world, fetched)
    await world.start()
    assert (world.is_serving, world.calls["chunks of x"], world.member.states.prefetch.on_record) == (True, [], None)
    assert bool(world.calls["chunks of y"]) == (fetched == "x")
    assert not of(world)._file.tail(0, 0).changes  # its changes are not in the order of the group


@durable
@scripted
async def test_what_was_prefetched_is_not_used_after_updates_that_were_not_collected(world):
    """The group gets its logs only after them."""
    prefetch(world)
    world.hold("call")
    await world.start()
    world.member.is_logged = False
    world.update(b"unlogged")
    world.member.is_logged = True
    await world.release("call")
    assert not world.is_serving or has_all(world)


def has_staged(world) -> bool:
    return bool(of(world)._file._database._connection.execute("PRAGMA table_info(staged)").fetchall())


@scripted
async def test_a_joiner_stages_nothing_more_and_frees_the_room_once_a_prefetched_part_does_not_fit(world):
    async def join(create):
        world.member.states.prefetch.on_begin()
        for world.fits in (True, False, True):
            await world.member.states.prefetch.on_record([(CHUNKS, "x", [bytes(100)])])
        await asyncio.Event().wait()

    world.answers["join"] = join
    await world.start()
    assert (len(world.calls["stage"]), world.task.done()) == (2, False)
    assert not has_staged(world)


# -- Without room -------------------------------------------------------------------------------


@scripted
async def test_a_checkpoint_that_does_not_fit_is_given_up_and_the_log_goes_on_unless_an_era_has_begun(world):
    await world.start(log_bytes=100)
    world.update(bytes(100))
    world.fits = False
    await world.settle()
    world.update(b"3")
    await world.settle()
    assert (has_all(world), len(world.log().changes), len(world.replied), taken(world)) == (True, 2, 2, 2)
    assert of(world).space._failed_bytes
    world.update(bytes(100))
    await world.settle()
    assert taken(world) == 3
    begin_era(world)
    await world.settle(3)
    assert "no room for a checkpoint of 's'" in str(world.error())


@scripted
async def test_an_era_that_finds_no_room_for_its_checkpoint_ends_the_member(world):
    await world.start()
    world.fits = False
    begin_era(world)
    await world.settle(3)
    assert "no room for a checkpoint of 's'" in str(world.error())


def without_room(world, mark=BEHIND, own=(b"1",), pages=((0, b"1"), (1, b"2"), (2, b""))) -> None:
    """The log is needed, since no later view was covered. The oldest member hands out its own in these pages."""
    world.has_log(mark, *own)
    world.fits, world.watermarks[VIEW + "s"] = False, position(mark)
    world.items["y"].data = []
    tails = (
        Tail(replace(LATEST, starts=world.group_mark.starts), first, [("x", bytes([each])) for each in changes])
        for first, changes in pages
    )

    def next_page(body):
        tail = next(tails, None)
        assert tail, "it has asked for more than there is"
        return replies({B: (tail, False)})

    world.answers[FETCH] = next_page
    world.answers["call"] = lambda *question: world.update(b"after the join, and long enough for a part")


@durable
@pytest.mark.parametrize("case", ["shorter", "longer", "new item"])
@scripted
async def test_a_log_that_is_continued_has_the_state_of_the_group(world, case):
    if case == "longer":
        world.group_mark = restarted(LATEST, 2, "c", sufficed=True)
        without_room(world, replace(LATEST, updates=3), (b"1", b"2", b"given up"))
    else:
        without_room(world)
    if case == "new item":
        write_log(world.path, Batch(BEHIND, {"x": [b"head"]}, [("x", b"1")]))
        world.answers["call"] = lambda *question: [world.update(bytes(40)), world.update(b"y", "y")]
    await world.start()
    assert not world.is_serving or has_all(world)
    await check_under_load(world, 3)


@pytest.mark.parametrize("has_new_item", [False, True])
@scripted
async def test_a_joiner_without_room_fetches_what_its_log_lacks_once_the_oldest_member_has_logged_the_join(
    world, has_new_item
):
    """Its tail stays in the order of the group, or else begins again."""
    without_room(world, pages=((0, b"1"), (1, b"2")))
    if has_new_item:
        write_log(world.path, Batch(BEHIND, {"x": [b"head"]}, [("x", b"1")]))
    early = [replace(LATEST, starts=0), replace(LATEST, nodes=("b",)), replace(LATEST, updates=1)]
    later = world.answers[FETCH]
    world.answers[FETCH] = lambda body: (
        replies({B: (Tail(early.pop(), 0, [("x", b"other")]), False)}) if early else later(body)
    )
    await world.start()
    assert len(world.calls[FETCH]) == 1
    await world.settle(0.7)
    assert (world.is_serving, world.warnings(), has_all(world), of(world)._reuse.is_source) == (True, [], True, False)
    assert len(of(world)._file.tail(0, 0).changes) == (0 if has_new_item else 3)


@durable
@pytest.mark.parametrize("case", ["failed", "gap", "empty page", "differs", "cbcast", "pending", "discarded", "era"])
@scripted
async def test_a_log_that_is_needed_and_cannot_be_continued_stays_as_it_is(world, case):
    pages = {"gap": ((0, b"1"), (2, b"3")), "empty page": ((0, b"1"), (1, b"")), "differs": ((0, b"02"),)}
    without_room(world, pages=pages.get(case, ((0, b"12"),)))
    if case == "failed":
        world.answers[FETCH] = failing(Unanswered(""))
    if case == "discarded":
        del world.items["y"]
    if case == "era":
        world.hold(FETCH)
    world.member.entries.required["update y"] = "cbcast" if case == "cbcast" else "abcast"
    if case == "pending":
        world.service.states["item y"] = world.items["y"]
        world.member.rollout.pending.add("item y")
    await world.start()
    if case == "era":
        begin_era(world)
        await world.release(FETCH)
    await world.settle(3)
    with contextlib.suppress(Excluded):
        if error := world.error():
            raise error
    assert world.log().mark == BEHIND


@scripted
async def test_a_log_is_continued_after_many_updates_of_several_items(world, monkeypatch):
    """It has three that were given up, it lacks an item, and a crash has left a part of a checkpoint beside it."""
    monkeypatch.setattr(log_reuse, "COMPARED_BYTES", 1)
    own = [("x", b"1"), *[("x", b"given up")] * 3]
    theirs = [("x", b"1"), ("y", b"y"), ("x", b"2"), ("x", b"3")]
    without_room(world)
    write_log(world.path, Batch(replace(BEHIND, updates=4), {"x": [b"head"]}, own))
    world.group_mark = replace(restarted(BEHIND, 2, "c", sufficed=True), updates=4)
    world.answers[FETCH] = lambda body: replies({B: (Tail(replace(LATEST, starts=2, updates=4), 0, theirs), False)})
    world.hold("call")
    world.hold(FETCH)
    await world.start()
    world.items["x"].data.insert(2, b"3")
    world.items["y"].data.append(b"y")
    world.update(b"y2", "y")
    await world.release("call")
    of(world)._file._stage(0, [], None)
    await world.release(FETCH)
    assert (world.is_serving, has_all(world), has_staged(world)) == (True, True, False)


@scripted
async def test_an_era_does_not_wait_for_a_covered_view_after_a_restart_in_place(world, monkeypatch):
    monkeypatch.setattr(checkpoints, "LARGE_BYTES", 1)
    world.is_running, world.waiting = False, {B: BEHIND, C: BEHIND}
    world.has_log(LATEST, b"1", b"2")
    await world.start()
    begin_era(world)
    await world.settle(1)
    assert (world.log().mark.era, has_all(world)) == (90, True)


@scripted
async def test_a_log_without_room_is_dropped_once_a_later_view_is_covered(world):
    without_room(world)
    world.watermarks[VIEW + "s"] += 1
    world.answers["transaction"] = lambda: setattr(
        world, "fits", bool(world.warnings()) and not of(world)._file._records
    )
    await world.start()
    assert (len(world.warnings("deleted first")), world.calls[FETCH], has_all(world)) == (1, [], True)


@scripted
async def test_an_empty_log_is_not_dropped_for_room(world):
    world.fits, world.items["y"].data = False, [bytes(100)]
    await world.start()
    await world.settle(3)
    assert (type(world.error()), world.warnings("deleted first")) == (Excluded, [])


@pytest.mark.parametrize("is_large", [False, True])
@scripted
async def test_a_large_log_restarts_in_place_and_is_not_compacted_before_a_view_is_covered(
    world, monkeypatch, is_large
):
    """It has 74 bytes, of which 34 are changes."""
    monkeypatch.setattr(checkpoints, "LARGE_BYTES", 74 - is_large)
    world.is_running, world.waiting = False, {B: BEHIND, C: BEHIND}
    world.has_log(LATEST, b"1", b"2")
    await world.start(log_bytes=1)
    assert (world.is_serving, has_all(world), len(world.log().changes)) == (True, True, 2 * is_large)
    assert of(world)._reuse.is_source == is_large
    if is_large:
        assert of(world).space._change_bytes == 34
        assert not of(world).space._is_compacting
        world.install(A, B)
        await world.settle(1)
        assert taken(world) == 1
        world.update(b"")
        await world.settle()
        assert (taken(world), of(world)._reuse.is_source) == (2, False)


@pytest.mark.parametrize("content", [Content(unused=("y",)), Content(is_agreed=False)])
@scripted
async def test_a_large_log_is_no_source_for_joiners_if_it_has_data_that_they_never_had(world, monkeypatch, content):
    """With unused data, it is not even continued."""
    monkeypatch.setattr(checkpoints, "LARGE_BYTES", 1)
    world.is_running, world.waiting = False, {B: BEHIND, C: BEHIND}
    world.has_log(replace(LATEST, content=content), b"1", b"2")
    await world.start()
    assert (world.is_serving, of(world)._reuse.is_source) == (True, False)
    assert len(world.log().changes) == (0 if content.unused else 2)


@pytest.mark.parametrize("is_large", [False, True])
@scripted
async def test_a_large_checkpoint_replaces_the_log_only_when_all_members_have_its_updates(world, monkeypatch, is_large):
    monkeypatch.setattr(checkpoints, "PART_BYTES", 10 - is_large)
    world.hold(ENTRIES)
    await world.start()
    assert world.is_serving != is_large


@scripted
async def test_only_the_member_that_is_asked_hands_out_its_log_and_only_to_a_member(world):
    await world.start()
    world.update(b"3")
    await world.settle()
    assert await world.entries[FETCH](Request((B, 0))) is None
    page = Tail(world.log().mark, 2, [("x", b"3")]), False
    assert await world.entries[FETCH](request := Request((A, 0))) == page
    assert request._answers_at_any_rank
    world.install(A, C)
    with pytest.raises(Refused):
        await world.entries[FETCH](Request((A, 0)))


# -- The rules for continuing a log -----------------------------------------------------------


def tail(view: int, first: int, letters: str) -> Tail:
    return Tail(Mark(1, view, first + len(letters)), first, [("item", each.encode()) for each in letters])


@pytest.mark.parametrize(
    ("own", "theirs", "source", "expected"),
    [
        (tail(1, 0, "ab"), tail(2, 1, "bcd"), Mark(1, 2, 4), (0, "cd")),
        (tail(1, 0, "abx"), tail(2, 0, "abcd"), Mark(1, 1, 2), (1, "cd")),  # a restart has given up x
        (tail(1, 0, "abx"), tail(2, 0, "abcd"), Mark(1, 2, 4), None),  # the others never got x
        (tail(1, 0, "ab"), tail(2, 2, "cd"), Mark(1, 1, 3), (0, "cd")),
        (tail(1, 0, "ax"), tail(2, 2, "cd"), Mark(1, 2, 4), None),  # nothing shows that they got x
        (tail(1, 0, "a"), tail(2, 2, "cd"), Mark(1, 1, 4), None),  # a checkpoint has swallowed b
        (tail(1, 3, ""), tail(2, 0, "abcd"), Mark(1, 1, 2), None),  # x is part of its own checkpoint
        (tail(1, 0, "ab"), tail(2, 0, "abc"), Mark(1, 1, 4), None),
    ],
)
def test_a_log_is_continued_only_if_it_is_a_beginning_of_the_history(own, theirs, source, expected) -> None:
    wanted = expected and log_reuse.Continuation(expected[0], tail(0, 0, expected[1]).changes)
    assert continuation(own, theirs, source, 4, is_of_source=True) == wanted
    has_compared = theirs.first < own.end
    assert continuation(own, theirs, source, 4, is_of_source=False) == (wanted if has_compared else None)


def test_a_log_of_another_start_or_era_is_not_continued_and_only_a_covered_view_supersedes_one() -> None:
    source = Mark(1, 3, 9, starter="a")
    group = Mark(3, 4, 9, starter="b", restarts=(source,))
    assert source_for(Mark(1, 3, 8, starter="a"), group) == source
    for mark in (Mark(), Mark(1, 3, 8, starter="c"), Mark(2, 3, 8, starter="a"), Mark(1, 3, 8, starter="a", era=1)):
        assert source_for(mark, group) is None
    assert source_for(Mark(3, 1, starter="b"), group) == group
    assert source_for(Mark(), restarted(Mark(), 1, "a")) is None
    assert is_superseded(Mark(1, 2), group, 3 << 32 | 4)
    assert not is_superseded(Mark(1, 2), group, 1 << 32 | 3)  # a restart may have raised it to the log of its starter
    assert not is_superseded(Mark(3, 4), group, 3 << 32 | 4)


@pytest.mark.parametrize("is_agreed", [False, True])
@pytest.mark.parametrize("view", [1, 2, 3])
def test_the_checkpoint_of_a_stop_is_continued_only_if_the_others_had_its_updates(is_agreed, view) -> None:
    own = Tail(Mark(1, 2, 2, content=Content(is_agreed=is_agreed)), 2)
    continued = continuation(own, tail(3, 2, "c"), Mark(1, view, 2), 3, is_of_source=True)
    assert bool(continued) == (is_agreed and view >= 2)
