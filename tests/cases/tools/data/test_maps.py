"""Maps and counters, at members and at clients."""

import asyncio
import dataclasses

import pytest

import vsync
from support.node_clusters import Live, as_in_run, cluster_test, until
from support.services import VIRTUAL, logged_services, services, serving
from vsync import tools
from vsync.testing import Cluster, simulate
from vsync.tools.data import hosted
from vsync.tools.data.map_data import Put


def build(service: tools.Service) -> tools.Map:
    return tools.Map(service, "m", int, history=20)


def logged(service: tools.Service) -> tools.Map:
    tools.Recovery(service, log_bytes=200)
    return build(service)


async def stop(*members: tools.Service) -> None:
    for member in members:
        member.task.cancel()
    await asyncio.wait([member.task for member in members])


@cluster_test(worlds=VIRTUAL)
async def test_compare_and_set_by_value_by_absence_and_by_revision(live: Live) -> None:
    """Members and clients have the same calls. What is invalid changes nothing."""
    (a, _), client = await services(live, build, 2)
    for key, map in (("member", a.tool), ("client", tools.Map(client, "m", int))):
        swaps = [(1, 2), (None, None), (None, 0), (None, 5), (None, None), (0, 1), (0, 2)]
        assert [await map.compare_and_set(key, *swap) for swap in swaps] == [0, 1, 1, 0, 0, 1, 0]
        record = await map.record(key)
        assert await map.put(key, 1) == record.revision + 1
        assert not await map.compare_and_set(key, record, 3)
        assert await map.compare_and_set(key, await map.record(key), None)
        assert (await map.get(key), await map.delete(key)) == (None, False)
        for wrong in (("k", "text"), ("k", None), (5, 5), ("k" * 1025, 5)):
            with pytest.raises(vsync.Refused):
                await map.put(*wrong)
        with pytest.raises(vsync.Refused, match="ttl"):
            await map.put("k", 1, ttl=0)
    with pytest.raises(tools.EntryFailed, match="malformed"):
        await tools.Item(client, "map m").update(Put("k", b"\xc1", None, "", 0, 0))
    with pytest.raises(tools.EntryFailed, match="malformed"):
        await tools.Item(client, "map m").update(Put("k", b"\1", None, "", float("nan"), 0))
    with pytest.raises(vsync.Refused, match="limit"):
        await tools.Map(client, "m").put("k", bytes(1 << 19))
    assert await a.tool.scan() == {}


@cluster_test(worlds=("virtual",))
async def test_a_scan_in_pages_shows_one_revision(live: Live) -> None:
    """Keys are changed, added and deleted between its pages."""
    live.patch.setattr(hosted, "PAGE_BYTES", 100)
    (a,), client = await services(live, build, 1)
    states, state = {}, {}

    async def write(steps: range) -> None:
        for step in steps:
            key = f"p/{step * 7 % 12:02}"
            if step > 11 and step % 5 == 0 and state.pop(key, None) is not None:
                await a.tool.delete(key)
            else:
                state[key] = step
                await a.tool.put(key, step)
            states[a.tool._hosted.data.revision] = sorted(state.items())
            await asyncio.sleep(0.02)

    for other in ("p", "p0"):
        await a.tool.put(other, 0)
    await write(range(12))
    writing = asyncio.create_task(write(range(12, 40)))
    scans = [await tools.Map(client, "m", int).scan("p/", linearizable=each) for each in (True, False, True)]
    await writing
    assert [list(each.items()) for each in scans] == [states[each.revision] for each in scans]
    assert len({each.revision for each in scans}) == 3


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_a_watch_continues_without_a_gap_through_a_total_failure(live: Live) -> None:
    """Changes of other keys do not push an idle watch out of the history; a watch from too far back is told."""
    members, client = await logged_services(live, build)
    map, seen = tools.Map(client, "m", int), []
    first = await map.put("p/a", 1)

    async def follow() -> None:
        async for record in map.watch("p/", after=first - 1):
            seen.append(record)

    following = asyncio.create_task(follow())
    await until(lambda: seen)
    for number in range(25):
        await members[0].tool.put("other", number)
    await map.delete("p/a")
    await until(lambda: len(seen) == 2)
    await stop(*members)
    members = [serving(each.node, logged) for each in members]
    await until(lambda: all(len(each.members) == 3 for each in members))
    local = asyncio.create_task(anext(members[1].tool.watch("p/")))
    await asyncio.sleep(0.5)
    await map.put("p/b", 2)
    await until(lambda: len(seen) == 3)
    assert seen == [("p/a", 1, 1), ("p/a", None, 27), ("p/b", 2, 28)]
    assert await local == seen[-1]
    following.cancel()
    for after in (1, 99):
        with pytest.raises(tools.Compacted, match="revision 28"):
            await anext(map.watch(after=after))


@cluster_test(worlds=("virtual",))
async def test_a_watch_is_told_when_the_state_is_lost_or_its_service_ends(live: Live) -> None:
    """Even if the new map has passed its revision."""
    (a,), client = await services(live, build, 1)
    await a.tool.put("k", 1)
    changes = tools.Map(client, "m").watch(after=0)
    await anext(changes)
    local = asyncio.create_task(anext(a.tool.watch()))
    await asyncio.sleep(0.1)
    await stop(a)
    with pytest.raises(vsync.Refused, match="not a member"):
        await local
    a = serving(a.node, build)
    await until(lambda: a.members)
    for value in range(3):
        await a.tool.put("k", value)
    with pytest.raises(tools.Compacted, match="lost"):
        await anext(changes)


@cluster_test(worlds=VIRTUAL)
async def test_keys_end_with_their_owner_or_after_their_time(live: Live) -> None:
    """A later put replaces both. A member that joins later takes over from the oldest."""
    (a,), client = await services(live, build, 1)
    map, now = tools.Map(client, "m", int), asyncio.get_running_loop().time
    async with live.nodes[2].spawn() as other:
        for key in ("owned", "adopted"):
            await tools.Map(tools.Client(as_in_run(other), "s"), "m").put(key, 1, ephemeral=True)
        as_in_run(client.node)
        await map.put("adopted", 2, ephemeral=True)
        for key, ttl in (("renewed", 1), ("renewed", None), ("timed", 2)):
            started, revision = now(), await map.put(key, 3, ttl=ttl)
        b = serving(await live.nodes[2].spawn().__aenter__(), build)
        await until(lambda: b.members)
        await stop(a)
        changes = map.watch(after=revision)
        assert await anext(changes) == ("timed", None, revision + 1)
        assert 2 <= now() - started < 2.5
    assert await anext(changes) == ("owned", None, revision + 2)
    live.crash(3)
    assert await anext(b.tool.watch(after=revision + 2)) == ("adopted", None, revision + 3)
    assert await b.tool.scan() == {"renewed": 3}


@cluster_test(worlds=("virtual",))
async def test_a_counter_gives_each_value_once(live: Live) -> None:
    """It refuses to overflow, and a joiner gets it."""
    (a, b), client = await services(live, lambda service: tools.Counter(service, "c"), 2)
    counter = tools.Counter(client, "c")
    assert sorted(await asyncio.gather(*(each.add() for each in (a.tool, b.tool, counter) * 2))) == [1, 2, 3, 4, 5, 6]
    assert [await counter.compare_and_set(*swap) for swap in ((5, 9), (6, 0), (0, 2**63 - 1))] == [False, True, True]
    for amount in (1, 0.5, 2**63):
        with pytest.raises(vsync.Refused):
            await counter.add(amount)
    c = serving(client.node, lambda service: tools.Counter(service, "c"))
    await until(lambda: c.members)
    assert await c.tool.get(linearizable=False) == await counter.get() == 2**63 - 1


@cluster_test(worlds=("virtual",))
async def test_compare_and_set_compares_values_as_their_type_does(live: Live) -> None:
    """Equal sets may be encoded in different orders. A handle of another type cannot read them."""
    (a,), client = await services(live, lambda service: tools.Map(service, "m", set[int]), 1)
    for by_record in (False, True):
        await tools.Map(client, "m").put("k", [3, 2, 1])
        assert not await a.tool.compare_and_set("k", {1, 2}, {4})
        assert await a.tool.compare_and_set("k", await a.tool.record("k") if by_record else {1, 2, 3}, {4})
    with pytest.raises(vsync.Refused, match="revision"):
        await a.tool.compare_and_set("k", tools.Record("k", {4}, None), {5})
    with pytest.raises(vsync.Refused, match="value of 'k' in 'm' has another type"):
        await tools.Map(client, "m", str).get("k")
    with pytest.raises(vsync.Refused, match="takes a Service or a Client"):
        tools.Map(client.node, "m")


@cluster_test(worlds=("virtual",))
async def test_a_record_or_a_scan_of_a_map_that_was_lost_is_not_taken_for_one_of_the_next(live: Live) -> None:
    """The next map gives the same revisions again."""
    (a,), client = await services(live, build, 1)
    map = tools.Map(client, "m", int)
    await map.put("k", 1)
    record, changes = await map.record("k"), map.watch(after=(await map.scan()).revision)
    await stop(a)
    a = serving(a.node, build)
    await until(lambda: a.is_open)
    assert await map.put("k", 2) == record.revision
    assert not await map.compare_and_set("k", record, 3)
    with pytest.raises(tools.Compacted, match="lost"):
        await anext(changes)


@cluster_test(worlds=("virtual",))
async def test_a_member_keeps_only_the_present_lifetime_of_a_key(live: Live) -> None:
    """Renewals and deletions leave nothing behind."""
    (a,), _ = await services(live, build, 1)
    await asyncio.gather(*(a.tool.put(key, 1, ttl=1000) for key in "abc" * 20))
    await a.tool.delete("a")
    await a.tool.put("b", 2)
    assert [key for _, _, key in a.tool._hosted.data.lifetimes.in_order] == ["c"]


@cluster_test(worlds=("virtual",))
async def test_a_quiet_watch_of_a_client_survives_the_member_at_which_it_waits(live: Live) -> None:
    """Changes of other keys have replaced the whole history meanwhile. The survivor can then stop at once."""
    members, client = await services(live, build, 2)
    changes = tools.Map(client, "m", int).watch("quiet", after=0)
    reading = asyncio.ensure_future(anext(changes))
    await asyncio.sleep(0.2)
    for number in range(30):
        await members[0].tool.put("other", number)
    members.sort(key=lambda each: len(each._member.entries.tasks))
    members.pop().node.abort()
    await members[0].tool.put("quiet", 1)
    assert (await reading).revision == 31
    reading = asyncio.ensure_future(anext(changes))
    await asyncio.sleep(0.2)
    members[0].stop()
    await asyncio.wait_for(members[0].task, 1)
    reading.cancel()


@cluster_test(1, worlds=("virtual",))
async def test_no_later_scan_makes_a_handle_forget_which_map_a_revision_is_from(live: Live) -> None:
    """Not even one of other keys that gives the same revision in the next map."""
    (a,), client = await services(live, build, 1)
    map, scans = tools.Map(client, "m", int), {}
    for key in "ab":
        await map.put(key, 1)
        scans[key] = await map.scan(key)
    await stop(a)
    a = serving(a.node, build)
    await until(lambda: a.is_open)
    await a.tool.put("a", 2)
    fresh = await map.scan("c")
    for key in "abc":
        await a.tool.put(key, 3)
    for key, scan in scans.items():
        with pytest.raises(tools.Compacted, match="lost"):
            await anext(map.watch(key, after=scan.revision))
    assert await anext(map.watch("c", after=fresh.revision)) == ("c", 3, 4)


@cluster_test(1, worlds=("virtual",))
async def test_the_readers_of_one_watch_get_different_changes(live: Live) -> None:
    """In the order in which they began to read."""
    (a,), _ = await services(live, build, 1)
    changes = a.tool.watch(after=0)
    reading = asyncio.gather(anext(changes), anext(changes))
    for value in (1, 2):
        await asyncio.sleep(0.1)
        await a.tool.put("k", value)
    assert await reading == [("k", 1, 1), ("k", 2, 2)]


@cluster_test(1, worlds=("virtual",))
async def test_a_key_ends_in_time_while_the_members_are_replaced(live: Live) -> None:
    """None of them lives as long as the key."""
    (member,), client = await services(live, build, 1)
    await member.tool.put("k", 1, ttl=2.1)
    for expected in (1, 1, 1, 1, None):
        old, member = member, serving(await client.node.spawn().__aenter__(), build)
        await asyncio.sleep(0.5)
        await stop(old)
        assert await member.tool.get("k") == expected


@cluster_test(1, worlds=("virtual",))
async def test_compare_and_set_tells_a_bool_from_a_number(live: Live) -> None:
    """At any depth."""
    (a,), _ = await services(live, lambda service: tools.Map(service, "m"), 1)
    for shape in (lambda x: x, lambda x: {"a": [x]}, lambda x: {x: 0}):
        await a.tool.put("k", shape(1))
        assert [await a.tool.compare_and_set("k", shape(each), 2) for each in (True, 1.0)] == [False, True]


@dataclasses.dataclass
class Task:
    steps: list[int] = dataclasses.field(compare=False)
    tags: set[int] = dataclasses.field(default_factory=set)


@cluster_test(1, worlds=("virtual",))
async def test_compare_and_set_looks_at_what_is_stored(live: Live) -> None:
    """Not at the class's ``==``, nor at edits of a record. A missing field has its default; an unknown one differs."""
    (a,), client = await services(live, lambda service: tools.Map(service, "m", Task), 1)
    for stored, matches in (
        ({"steps": [1, 2]}, True),
        ({"steps": [2, 1], "tags": []}, False),
        ({"steps": [1, 2], "tags": [], "worker": "b"}, False),
    ):
        for key in "ab":
            await tools.Map(client, "m").put(key, stored)
        assert await a.tool.compare_and_set("a", Task([1, 2]), Task([])) == matches
        assert await a.tool.transact({"b": Task([1, 2]), "c": None}, {"b": Task([])}) == matches
    assert not await a.tool.transact({"a": await a.tool.record("a"), "c": Task([])}, {"a": None})
    record = await a.tool.record("a")
    record.value.steps.append(3)
    assert [await a.tool.compare_and_set("a", record, record.value) for _ in "12"] == [True, False]


@dataclasses.dataclass
class User:
    id: int

    def __eq__(self, other):
        return self.id == other.id


@cluster_test(1, worlds=("virtual",))
async def test_a_mismatch_does_not_call_the_equality_of_the_class(live: Live) -> None:
    """At any depth: that method may expect an object of its own class."""
    (a,), client = await services(live, lambda service: tools.Map(service, "m", User), 1)
    assert not await a.tool.compare_and_set("k", User(2), User(3))
    assert not await tools.Map(client, "m", dict[str, list[User]]).transact({"k": {"a": [User(2)]}}, {"k": {}})


@cluster_test(1, worlds=("virtual",))
async def test_no_scan_shows_a_part_of_a_transaction(live: Live) -> None:
    """The pages of the scan, and of the changes during it, end within transactions."""
    live.patch.setattr(hosted, "PAGE_BYTES", 100)
    (a,), client = await services(live, lambda service: tools.Map(service, "m", int), 1)
    keys = [f"p/{number}" for number in range(5)]

    async def write() -> None:
        for value in range(40):
            await a.tool.transact({}, dict.fromkeys(keys, value))
            await asyncio.sleep(0.001)

    await a.tool.transact({}, dict.fromkeys([*keys, "p", "q"], -1))
    writing, map = asyncio.create_task(write()), tools.Map(client, "m", int)
    while not writing.done():
        assert len(set((await map.scan("p/")).values())) == 1
    assert (await map.delete_prefix("p/"), await map.scan()) == (5, {"p": -1, "q": -1})
    for wrong in (([], {}), ({}, {"k": "text"}), ({5: None}, {})):
        with pytest.raises(vsync.Refused):
            await map.transact(*wrong)


@cluster_test(1, worlds=("virtual",))
async def test_the_cursor_of_a_watch_passes_other_keys_but_no_unread_change(live: Live) -> None:
    """So a reader that polls with new watches stays within the history."""
    (a,), client = await services(live, build, 1)
    map, cursor = tools.Map(client, "m", int), 0
    for _ in range(5):
        await map.transact({}, dict.fromkeys("abcdefghij", 1))
        changes = map.watch("p/", after=cursor)
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(anext(changes), 0.2)
        cursor = changes.revision
    await a.tool.transact({}, {"p/1": 1, "p/2": 2})
    assert (cursor, await anext(changes), changes.revision) == (50, ("p/1", 1, 51), 51)


def test_a_lifetime_does_not_run_while_a_hung_member_holds_up_the_renewal() -> None:
    """The key ends when its owner stops renewing it."""
    ends = []

    async def main(node: vsync.Node) -> None:
        await asyncio.sleep(node.number / 5)
        map, now = build(service := tools.Service(node, "s")), asyncio.get_running_loop().time
        async with service:
            for _ in range(10 * (node.number == 1)):
                await map.put("k", 1, ttl=1)
                renewed = now()
                await asyncio.sleep(0.4)
            if node.number == 1:
                async for record in map.watch(after=0):
                    ends.extend([(record.revision, round(now() - renewed))] * (record.value is None))
            await service.serve()

    async def hang(cluster: Cluster) -> None:
        await asyncio.sleep(2)
        cluster.pause(2, only="application")
        await asyncio.sleep(4)
        cluster.resume(2, only="application")

    simulate(main, nodes=2, daemons=True, faults=hang, seconds=12)
    assert ends == [(11, 1)]


@cluster_test(1, worlds=("virtual",))
async def test_a_ttl_does_not_count_between_the_loading_of_its_key_and_the_join(live: Live) -> None:
    (node,) = await live.start()
    earlier, later = tools.Service(node, "earlier"), tools.Service(node, "later")
    saved, loaded = tools.Map(earlier, "m", int), tools.Map(later, "m", int)
    async with earlier:
        await saved.put("key", 1, ttl=2)
        await later._member.states.transferable.load_whole(await earlier._member.states.transferable.save_whole())
    await asyncio.sleep(3)
    async with later:
        await asyncio.sleep(1.8)
        assert await loaded.get("key") == 1
        await asyncio.sleep(0.4)
        assert await loaded.get("key") is None


@cluster_test(1, worlds=("virtual",))
async def test_keys_expire_in_a_service_that_has_loaded_a_saved_state(live: Live) -> None:
    """Both those of that state, and later ones."""
    (earlier,), client = await services(live, lambda service: tools.Map(service, "m", int), 1)
    await earlier.tool.put("saved", 1, ttl=1)
    saved = earlier.save()
    earlier.stop()
    await earlier.task
    member = serving(client.node, lambda service: (tools.Map(service, "m", int), service.load(saved))[0])
    await until(lambda: member.is_open)
    assert await member.tool.scan() == {"saved": 1}
    await member.tool.put("later", 1, ttl=1)
    await asyncio.sleep(3)
    assert await member.tool.scan() == {}


@cluster_test(1, worlds=("virtual",))
async def test_lifetimes_are_counted_down_in_a_service_that_has_loaded_a_saved_state(live: Live) -> None:
    """So that they can continue after a restart."""

    def loading(service: tools.Service):
        both = tools.Map(service, "m", int), tools.Queue(service, "q", int)
        service.load(service.save())
        return both

    (member,), _ = await services(live, loading, 1)
    keys, jobs = member.tool
    await keys.put("key", 1, ttl=3600)
    await jobs.put(1, delay=3600)
    await asyncio.sleep(5)
    for countdown in (keys._hosted.data.countdown, jobs._hosted.data.countdown):
        assert all(map(countdown.passed_ms, countdown.seconds))
        assert countdown.seconds
