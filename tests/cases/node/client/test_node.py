"""The calls of an application on a node, state transfer at joins, and slow readers."""

from __future__ import annotations

import asyncio
import contextlib

import msgspec
import pytest

import vsync
from support.node_clusters import EMBEDDED, Live, Log, Member, cluster_test, until
from vsync.effects import ProcessFailed, ProcessJoined, ProcessLeft
from vsync.node.running import served
from vsync.types import Address

BOTH_WAYS = ("virtual", "virtual daemons")


class Sold(msgspec.Struct):
    car: int


@cluster_test()
async def test_messages_have_their_type_and_a_wrong_one_stops_nobody(live: Live) -> None:
    """A client that is no member sends all kinds."""
    one, two, _ = await live.start()
    async with one.join("g", messages=Sold) as group:
        assert await anext(group) == vsync.View((group.me,), 0, 1)
        while not await two.lookup("g"):
            await asyncio.sleep(0.01)
        await two.cbcast("g", "no car")
        await two.abcast(["g"], Sold(1), uniform=True)
        await two.gbcast(["g", group.me], Sold(2))
        await two.flush()
        wrong, *right = [await anext(group) for _ in range(3)]
        assert "Expected `object`, got `str`" in wrong.reason
        assert [each.body for each in (*right, await one.receive(Sold))] == [Sold(1), Sold(2), Sold(2)]
        assert one.address_of(wrong.sender) == two.address


@cluster_test()
async def test_wrong_calls_are_refused_with_their_cause(live: Live) -> None:
    """And the next call works."""
    one, two, _ = await live.start()
    async with one.join("g", credentials="secret") as group:
        for call, cause in [
            (two.join("g").__aenter__, "wrong credentials"),
            (two.join("h", create=False).__aenter__, "no such group"),
            (two.join("g", credentials="secret", state=Log()).__aenter__, "creator keeps no state"),
            (one.join("g").__aenter__, "member already"),
            (one.join(5).__aenter__, "Expected `str`"),
            (one.join("h", state={}).__aenter__, "save"),
            (lambda: group.abcast(object()), "cannot be sent"),
            (lambda: group.abcast(bytes(2 << 20)), "at most 1048512 bytes"),
            (lambda: group.configure("key", 5), "Expected `str`"),
            (lambda: one.cbcast("nowhere", 1), "no group 'nowhere'"),
            (lambda: one.cbcast([5], 1), "Expected `Address`"),
        ]:
            with pytest.raises(vsync.Refused, match=cause):
                await call()
        await group.abcast(b"on")
        await group.leave()
        assert [event async for event in group if isinstance(event, vsync.Message)] == [vsync.Message(b"on", group.me)]
        with pytest.raises(vsync.Refused, match="has left"):
            await group.configure("key", "value")


@cluster_test()
async def test_a_joiner_has_the_configuration_of_its_first_view(live: Live) -> None:
    """A key that is set while it waits for its state arrives as an event, and not earlier."""
    one, two, _ = await live.start()
    seen = []

    async def react(group, event) -> None:
        seen.append((type(event), dict(group.configuration)))

    async with one.join("g", state=Log()) as group:
        await group.configure("mode", "old")
        joiner = Member(two, react=react)
        await until(lambda: group.behind == 4)
        await group.configure("mode", "new")
        while await anext(group) != vsync.Configured("mode", "new"):
            pass
        await until(lambda: len(joiner.events) == 2)
        assert seen == [(vsync.View, {"mode": "old"}), (vsync.Configured, {"mode": "new"})]


@cluster_test()
async def test_a_monitor_reports_joins_leaves_and_failures(live: Live) -> None:
    """The last member is killed with its group, and can join again."""
    (a,) = await live.members(1)
    await until(lambda: live.nodes[3].status()["groups"])
    async with live.nodes[3].monitor("g") as events:
        async with live.nodes[2].join("g"):
            pass
        with pytest.raises(vsync.Excluded, match="'g' was killed"):
            await a.group.kill()
        assert [type(await anext(events)) for _ in range(3)] == [ProcessJoined, ProcessLeft, ProcessFailed]
    again = Member(live.nodes[1])
    await until(lambda: again.size == 1)


@cluster_test()
async def test_a_large_state_arrives_although_its_connection_breaks(live: Live) -> None:
    """The joiner joins again, and gets it from the start."""
    one, two, _ = await live.start()
    a = Member(one, log=Log(["x" * 10_000_000]))
    await until(lambda: a.size)
    b, services = Member(two), live.supervisor(1).services
    while not any(upload._sent for upload in services.uploads.values()):
        await asyncio.sleep(0)
    live.supervisor(1).peers.close()
    await until(lambda: b.size)
    assert b.log == a.log
    assert [len(view.members) for view in a.events] == [1, 2, 1, 2]


@cluster_test(worlds=BOTH_WAYS, trace="", unread_bytes_max=1 << 20, unread_seconds_max=5)
async def test_a_slow_reader_slows_the_sender_and_one_that_stops_is_excluded(live: Live) -> None:
    """What waits for it is bounded, and its node stays in the cluster."""
    a, _, slow = await live.members()
    slow.react = lambda group, event: asyncio.sleep(0.05)

    async def flood() -> None:
        for _ in range(1000):
            await a.group.abcast("x" * 10_000)

    flooding = asyncio.create_task(flood())
    await asyncio.sleep(20)
    assert a.size == 3
    assert 300 < len(slow.log) < len(a.log) < len(slow.log) + 370  # 1 MiB unread, 2 MiB not stable, and two batches
    slow.react = lambda group, event: asyncio.sleep(15)
    await until(lambda: live.nodes[3].status()["slows_senders"])
    await flooding
    assert a.size == 2
    with pytest.raises(vsync.Excluded, match="read no event of 'g' for 5 s"):
        await slow.task
    assert live.nodes[3].status()["view"] == 1


@cluster_test(worlds=BOTH_WAYS, unread_seconds_max=5)
async def test_a_member_that_never_reads_keeps_no_joiner_waiting_for_ever(live: Live) -> None:
    """It is excluded, and the next one gives the state."""
    a, b = await live.members(2)
    a.react = lambda group, event: asyncio.Event().wait()
    await b.group.abcast(1)
    await until(lambda: a.log)
    c = Member(live.nodes[3])
    await until(lambda: c.size == 2)
    assert c.log == [1]


@cluster_test(worlds=BOTH_WAYS)
async def test_two_that_leave_while_they_wait_for_each_other_s_states(live: Live) -> None:
    """A process cannot leave while it waits. Both get their states from the third node."""
    one, two, three = await live.start()
    creators = [Member(one, "a", Log("a")), Member(two, "b", Log("b"))]
    await until(lambda: all(each.size for each in creators))
    others = [Member(three, name) for name in "ab"]
    await until(lambda: all(each.size == 2 for each in (*creators, *others)))
    for each in creators:
        each.react = lambda group, event: asyncio.Event().wait()
        await each.group.abcast("stop")
    joiners = [Member(two, "a"), Member(one, "b")]
    await asyncio.sleep(1)
    for each in creators:
        each.task.cancel()
    await until(lambda: all(each.size for each in joiners), seconds=10)
    assert [each.log for each in joiners] == [["a", "stop"], ["b", "stop"]]


@cluster_test(5, worlds=BOTH_WAYS)
async def test_joiners_begin_with_one_state_when_it_is_lost(live: Live) -> None:
    """It is the state of the oldest joiner. One with ``create=False`` gets an error."""
    first, *others, last = await live.start()
    async with first.join("g", state=Log()):
        joiners = [Member(node, log=Log([node.number])) for node in others]
        await asyncio.sleep(1)
        careful = asyncio.create_task(last.join("g", state=Log(), create=False).__aenter__())
        await asyncio.sleep(1)
        live.crash(1)
    await until(lambda: all(each.size for each in joiners))
    assert joiners[0].log == joiners[1].log == joiners[2].log != []
    with pytest.raises(vsync.StateLost):
        await careful


@cluster_test(worlds=BOTH_WAYS)
async def test_a_member_that_breaks_out_of_its_loop_donates_no_state(live: Live) -> None:
    """It may not have applied the event that it has read last."""
    one, two, three = await live.start()
    async with one.join("g", state=Log()) as group:
        b = Member(two)
        while len((await anext(group)).members) < 2:
            pass
        await group.abcast(1)
        await anext(group)
        c = Member(three)
        await until(lambda: group.behind)
    await until(lambda: c.size)
    assert c.log == b.log == [1]


@cluster_test(worlds=BOTH_WAYS)
async def test_a_client_learns_that_its_messages_may_be_lost(live: Live) -> None:
    """That holds even if another task has already used the node since the exclusion."""
    a, _ = await live.members(2)
    client = live.nodes[3]
    await asyncio.sleep(0.1)
    live.cut(3)
    await client.abcast("g", "first")
    await asyncio.sleep(3)
    live.wires.cut.clear()
    await asyncio.sleep(3)
    await client.ready()
    with pytest.raises(vsync.Excluded):
        await client.flush()
    await client.abcast("g", "second")
    await until(lambda: a.log == ["second"])


@cluster_test(worlds=BOTH_WAYS, trace="", unread_bytes_max=100_000)
async def test_what_waits_behind_a_state_is_bounded(live: Live) -> None:
    """Senders to the group get backpressure. The other groups of the joiner continue."""
    a, b = await live.members(2)
    async with live.nodes[3].join("h", state=Log()) as creator:
        joiner = Member(live.nodes[2], "h")
        await asyncio.sleep(1)

        async def flood() -> None:
            for _ in range(1000):
                sent.append(await live.nodes[1].cbcast("h", "x" * 10_000))

        sent = []
        flooding = asyncio.create_task(flood())
        await asyncio.sleep(3)
        assert 10 < len(sent) < 400
        await a.group.abcast(1)
        await until(lambda: b.log == [1], seconds=1)
        while len(sent) < 1000 or len(joiner.log) < 1000:
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(anext(creator), 0.1)
        await flooding
    assert live.supervisor(2).counts["exclusions"] == 0


@cluster_test(worlds=BOTH_WAYS, trace="", unread_bytes_max=100_000)
async def test_a_node_that_closes_delivers_what_it_has_taken(live: Live) -> None:
    """The reader is slow, and the last messages have to wait for longer than a second."""
    slow, _ = await live.members(2)
    slow.react = lambda group, event: asyncio.sleep(0.1)
    client = live.nodes.pop(3)
    await asyncio.sleep(0.1)
    for _ in range(200):
        await client.cbcast("g", "x" * 10_000)
    await client.__aexit__(None, None, None)
    await until(lambda: len(slow.log) == 200)


@cluster_test(worlds=EMBEDDED)
async def test_scripts_that_end_one_after_the_other_all_end(live: Live) -> None:
    """The second to last stays, because the last needs it for its majority."""

    async def script(node: vsync.Node) -> int:
        await asyncio.sleep(0.5 * node.number)
        async with node.join("g") as group:
            await group.abcast(1)
            await group.flush()
        return node.number

    assert await asyncio.gather(*(served(script, live.node(number)) for number in (1, 2, 3))) == [1, 2, 3]


@cluster_test(worlds=BOTH_WAYS, trace="", unread_bytes_max=100_000)
async def test_a_reader_may_use_a_task_for_each_event(live: Live) -> None:
    """``asyncio.wait_for`` does. The reader still gets its higher limit when it multicasts, and may send addresses."""
    one, *_ = await live.start()
    async with one.join("g", messages=tuple[Address, str]) as group:
        await asyncio.create_task(anext(group))
        for _ in range(20):
            await group.abcast((group.me, "x" * 10_000))
            await asyncio.sleep(0.02)
        assert str((await anext(group)).body[0]) == str(group.me)


@cluster_test()
async def test_a_member_adds_a_process_and_a_client_kills_the_group(live: Live) -> None:
    """Adding needs no credentials, but killing from outside does."""
    one, two, three = await live.start()
    async with one.join("g", credentials="secret") as group:
        await group.configure("mode", "on")
        await group.add(await two.ready())
        with pytest.raises(vsync.Refused, match="member already"):
            await group.add(await two.ready())
        await group.abcast(Sold(1))
        async with two.added(Sold) as same:
            assert (same.name, same.view.rank, same.configuration) == ("g", 1, {"mode": "on"})
            assert [await anext(same) for _ in range(2)][1].body == Sold(1)
            with pytest.raises(vsync.Refused, match="wrong credentials"):
                await three.kill("g")
            await three.kill("g", credentials="secret")
            with pytest.raises(vsync.Excluded):
                await anext(same)


@cluster_test(machines="a,a,b")
async def test_bodies_in_one_batch_are_decoded_one_by_one(live: Live) -> None:
    """A body of the wrong type spoils no other. All nodes know the host of the sender."""
    one, two, three = await live.start()
    async with two.join("g", messages=int) as group:
        for body in (1, "two", *range(3, 40)):
            await group.cbcast(body)
        _, first, wrong, *rest = [await anext(group) for _ in range(40)]
        assert type(wrong) is vsync.Unreadable
        assert [each.body for each in (first, *rest)] == [1, *range(3, 40)]
        assert [one.machine_of(each) for each in (group.me, await three.ready())] == ["a", "b"]


@cluster_test(4, worlds=BOTH_WAYS)
async def test_the_oldest_of_concurrent_joiners_donates_its_state(live: Live) -> None:
    """The creator leaves without saving, so the oldest joiner is asked before it knows that it has joined."""
    first, *others = await live.start()
    for name in "abcd":
        async with first.join(name, state=Log()) as group:
            await asyncio.sleep(1)
            await group.gbcast(0)
            await asyncio.sleep(0.001)
            joiners = [Member(node, name) for node in others]
            await asyncio.sleep(1)
        await until(lambda joiners=joiners: all(each.size == 3 for each in joiners))


@cluster_test(worlds=BOTH_WAYS)
async def test_a_leave_does_not_wait_for_a_joiner_that_waits_for_it(live: Live) -> None:
    """The leave is behind a call that needs the joiner."""
    one, two, _ = await live.start()
    async with one.join("h") as other, two.join("h"):
        async with one.join("g", state=Log()):
            joiner = Member(two)
            await asyncio.sleep(1)
            await other.abcast(1)
            configuring = asyncio.create_task(other.configure("key", "value"))
            await asyncio.sleep(0.1)
        await until(lambda: configuring.done() and joiner.size)


@cluster_test(1)
async def test_one_node_is_a_cluster(live: Live) -> None:
    """It needs nobody."""
    (a,) = await live.members()
    await a.group.abcast(1)
    await until(lambda: a.log == [1])
