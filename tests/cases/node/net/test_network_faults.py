"""Situations that have broken other systems, on nodes: over real sockets, and in virtual time."""

from __future__ import annotations

import asyncio
from random import Random

import pytest

import vsync
from support.node_clusters import VIRTUAL, Live, Log, Member, cluster_test, until
from vsync import testing
from vsync.effects import SiteFailed, SiteRecovered
from vsync.node.net.network import Connection

CUT = ("virtual", "real firewalls")


async def all_have(members: list[Member], messages: int) -> list:
    """The log of these members, which must be the same at all."""
    await until(lambda: all(len(each.log) >= messages for each in members))
    assert all(each.log == members[0].log for each in members)
    assert len(members[0].log) == messages
    return members[0].log


async def send(member: Member, bodies, pause: float = 0) -> None:
    for body in bodies:
        await member.group.abcast(body)
        if pause:
            await asyncio.sleep(pause)


@pytest.mark.long
@cluster_test(7)
async def test_members_come_and_go_while_all_multicast_in_each_view(live: Live) -> None:
    """Those who stay have the same messages in each view; none arrives before the view that it names."""
    chance = Random(1)

    async def react(group, event) -> None:
        if isinstance(event, vsync.View):
            for _ in range(chance.randint(0, 25)):
                await group.abcast(event.number)
        else:
            assert event.body <= group.view.number

    steady = await live.members(5, react=react)
    for _ in range(10):
        visitors = [Member(live.nodes[number], react=react) for number in (6, 7)]
        for visitor in visitors:
            await asyncio.sleep(0.1 * chance.random())
            visitor.task.cancel()
        await asyncio.wait([visitor.task for visitor in visitors])
    await steady[0].group.abcast(0)
    await until(lambda: all(0 in each.log for each in steady))
    seen = [[getattr(event, "members", event) for event in each.events] for each in steady]
    first, last = seen[-1][0], vsync.Message(0, steady[0].group.me)
    assert len({tuple(events[events.index(first) : events.index(last)]) for events in seen}) == 1


@cluster_test()
async def test_a_reply_arrives_while_a_message_handler_waits_for_it(live: Live) -> None:
    """The other member answers from within its own handler, to the sender alone."""
    a, b = await live.members(2)
    replies = []

    async def answer(group, event) -> None:
        await live.nodes[1].cbcast(event.sender, "reply")

    async def wait(group, event) -> None:
        replies.append(await live.nodes[2].receive(str))

    a.react, b.react = answer, wait
    await b.group.abcast("question")
    await until(lambda: replies)
    assert replies == [vsync.Message("reply", a.group.me)]


@cluster_test()
async def test_a_hundred_flushes_in_a_row(live: Live) -> None:
    """Each ends when all have the message before it."""
    members = await live.members()
    for number in range(100):
        await members[0].group.cbcast(number)
        await members[0].group.flush()
        assert [live.supervisor(node).counts["deliveries"] for node in (1, 2, 3)] == [number + 1] * 3
        if not live.sockets:  # from a daemon, it may still be on its way to the process
            assert all(len(each.log) + each.group.behind == number + 1 for each in members)


@cluster_test()
async def test_a_member_crashes_in_its_flush(live: Live) -> None:
    """The others come to one view."""
    a, b, c = await live.members()
    await b.group.cbcast(1)
    flushing = asyncio.create_task(b.group.flush())
    await asyncio.sleep(0.001)
    live.crash(2)
    await until(lambda: a.size == c.size == 2)
    await asyncio.gather(flushing, return_exceptions=True)
    assert a.log == c.log


@cluster_test()
async def test_the_last_of_three_blocks_and_says_so(live: Live) -> None:
    """The other two return without data directories and cause no split brain. When it restarts too, all bootstrap."""
    *_, c = await live.members()
    live.crash(1, 2)
    await c.group.cbcast(1)
    one, _ = await live.start(1, 2)
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(c.group.flush(), 2)
    assert "more than half of its view" in live.nodes[3].status()["waits_for"]
    assert live.addresses[2] in one.status()["waits_for"]
    live.crash(3)
    await live.start(3)
    await one.ready()


@cluster_test(10, worlds=("virtual", "real"))
async def test_gbcasts_among_ten_nodes_survive_the_crash_of_their_coordinator(live: Live) -> None:
    """The view is large before the crash of the oldest node, and after it. All have the same messages before each."""
    members = await live.members(4)
    for turn in range(6):
        for number, member in enumerate(members[1:]):
            await member.group.cbcast(f"c {turn} {number}")
            await member.group.gbcast(f"g {turn} {number}")
        if turn == 2:
            await until(lambda: len(members[1].log) > 6)
            assert live.supervisor(1).driver.site.multicasts.gathers()
            live.crash(1)
    await until(lambda: all(len(member.log) == 36 for member in members[1:]))
    before = [{m: set(each.log[:at]) for at, m in enumerate(each.log) if m[0] == "g"} for each in members[1:]]
    assert before[0] == before[1] == before[2]
    assert live.supervisor(2).driver.site.multicasts.gathers()


@pytest.mark.long
@cluster_test(10)
async def test_four_of_ten_are_killed_and_come_back_at_once(live: Live) -> None:
    """Twice. All ten are in one view."""
    members = dict(enumerate(await live.members(), 1))
    for _ in range(2):
        live.crash(1, 4, 6, 9)
        members.update({node.number: Member(node) for node in await live.start(1, 4, 6, 9)})
        await until(lambda: all(each.size == 10 for each in members.values()))
        await until(lambda: len({each.group.view.members for each in members.values()}) == 1)


@cluster_test(5, worlds=CUT)
async def test_a_view_comes_late_to_one_member(live: Live) -> None:
    """A message of the new view does not overtake it there."""
    *others, leaver = await live.members()

    async def react(group, event) -> None:
        if isinstance(event, vsync.View):
            await group.cbcast("new")

    others[0].react = react
    leaver.task.cancel()
    closing = live.supervisor(4).driver.site.multicasts
    while not any(q.site == 5 for q, _, _ in closing.closes):
        await asyncio.sleep(0)
    live.cuts.add((live.addresses[4], live.addresses[3]))
    await asyncio.sleep(0.8)
    assert (others[0].size, others[3].size) == (4, 5)
    live.cuts.clear()
    await all_have(others, 1)
    assert all(len(each.events[-2].members) == 4 for each in others)


@cluster_test()
async def test_the_coordinator_crashes_amid_ordered_messages(live: Live) -> None:
    """Some wait for their order, and more are sent during the change: each is delivered once, in order."""
    _, b, c = await live.members()
    await send(b, range(25), 0.001)
    live.crash(1)
    await send(b, range(25, 50), 0.001)
    assert await all_have([b, c], 50) == list(range(50))


@cluster_test(trace="")
async def test_many_tasks_send_as_fast_as_they_can(live: Live) -> None:
    """Each member sends 9,000 messages; all logs are equal, place by place."""
    members = await live.members()
    await asyncio.gather(*(send(members[n % 3], range(1000 * n, 1000 * n + 1000)) for n in range(27)))
    assert sorted(await all_have(members, 27_000)) == list(range(27_000))


@cluster_test()
async def test_the_last_packet_is_lost_and_nothing_follows(live: Live) -> None:
    """All connections of the sender break. Nobody is excluded for that."""
    members = await live.members()
    live.supervisor(2).peers.close()
    await members[1].group.cbcast("last")
    await all_have(members, 1)
    assert all(node.status()["view"] == 1 for node in live.nodes.values())


@cluster_test(6, trace="")
async def test_two_join_with_the_state_while_four_update_it(live: Live) -> None:
    """Nothing is lost or doubled at a join."""
    members = await live.members(4)
    sending = asyncio.gather(*(send(each, range(100), 0.002) for each in members * 10))
    await until(lambda: len(members[0].log) > 200)
    members += [Member(live.nodes[5]), Member(live.nodes[6])]
    await sending
    await all_have(members, 4000)
    assert 1 < len(members[-1].events) < 4000


@cluster_test(4)
async def test_save_and_load_raise(live: Live) -> None:
    """A donor whose save fails gets the error, and the next member donates. A joiner whose load fails leaves."""
    a, b = await live.members(2)
    await a.group.abcast(1)
    await all_have([a, b], 1)
    broken = Log()
    a.log.save = broken.load = lambda *_: 1 / 0
    c = Member(live.nodes[3])
    await all_have([b, c], 1)
    d = Member(live.nodes[4], log=broken)
    for failed in (a, d):
        with pytest.raises(ZeroDivisionError):
            await failed.task
    await until(lambda: b.size == c.size == 2)


@cluster_test()
async def test_a_joiner_gives_up_and_asks_again(live: Live) -> None:
    """Whenever it gives up, it is in the view once."""
    a, _ = await live.members(2)
    for ms in range(0, 40, 2):
        impatient = Member(live.nodes[3])
        await asyncio.sleep(ms / 1000)
        impatient.task.cancel()
        await asyncio.wait([impatient.task])
        assert impatient.task.cancelled()
    c = Member(live.nodes[3])
    await until(lambda: c.size == 3 and a.group.view.number == c.group.view.number)


@cluster_test(10)
async def test_the_oldest_members_leave_all_at_once(live: Live) -> None:
    """Their nodes close too. Nobody waits for a timeout."""
    members = await live.members()
    began = asyncio.get_running_loop().time()

    async def close(number: int) -> None:
        await members[number - 1].group.leave()
        await live.nodes.pop(number).__aexit__(None, None, None)

    await asyncio.gather(*map(close, range(1, 5)))
    await members[4].group.gbcast("on")
    await all_have(members[4:], 1)
    assert {each.size for each in members[4:]} == {6}
    assert not live.wires or asyncio.get_running_loop().time() - began < 0.5


@cluster_test(10, worlds=CUT)
async def test_ten_nodes_are_partitioned_four_ways_and_the_network_heals(live: Live) -> None:
    """The minorities learn of their exclusion, and return with the state. What they sent meanwhile is lost."""
    members = dict(enumerate(await live.members(), 1))
    for part in ((1, 2), (5,), (9,)):
        live.cut(*part)
    await members[1].group.abcast("lost")
    await members[3].group.abcast("kept")
    await until(lambda: members[3].size == 6, seconds=3 if live.wires else 30)
    await asyncio.sleep(10 if live.wires else 1)
    live.cuts.clear()
    for number in (1, 2, 5, 9):
        with pytest.raises(vsync.Excluded, match="the other nodes have"):
            await members[number].task
        members[number] = Member(live.nodes[number])
    await until(lambda: all(each.size == 10 for each in members.values()))
    assert await all_have([*members.values()], 1) == ["kept"]


@cluster_test(worlds=CUT)
async def test_a_suspected_node_that_is_heard_again_in_time_stays(live: Live) -> None:
    """Nobody has a majority meanwhile."""
    members = await live.members()
    live.cut(1)
    live.cut(2)
    await until(lambda: all(node.status()["suspected"] for node in live.nodes.values()))
    live.cuts.clear()
    await members[2].group.abcast(1)
    await all_have(members, 1)


@pytest.mark.long
@cluster_test(5, worlds=VIRTUAL)
async def test_long_outages_of_the_network_exclude_nobody(live: Live) -> None:
    """The connections are given up meanwhile, and not all are back at the same moment."""
    members = await live.members()
    for round in range(1, 16):
        for number in live.nodes:
            live.cut(number)
        await asyncio.sleep(2 + 0.73 * round)
        live.cuts.clear()
        await members[2].group.abcast(round)
        await all_have(members, round)


@cluster_test(trace="", unread_bytes_max=1 << 20)
async def test_handlers_multicast_more_than_the_window_holds(live: Live) -> None:
    """They get backpressure, and one that would deadlock is refused."""
    members = await live.members()

    async def react(group, event) -> None:
        for _ in range(event.body if isinstance(getattr(event, "body", None), int) else 0):
            await group.abcast("x" * 5000)

    for each in members:
        each.react = react
    await members[0].group.abcast(200)
    await all_have(members, 601)
    await members[0].group.abcast(10**6)
    for each in members:
        with pytest.raises(vsync.Refused, match="let another task"):
            await each.task


@cluster_test()
async def test_small_large_small(live: Live) -> None:
    """The messages of one sender keep their order."""
    members, bodies = await live.members(), ["a", "b" * 900_000, "c"]
    for body in bodies:
        await members[1].group.cbcast(body)
    assert await all_have(members, 3) == bodies


@cluster_test()
async def test_a_node_is_back_before_anybody_has_missed_it(live: Live) -> None:
    """Its failure is still reported, and then its recovery. This happens twice."""
    await live.members()
    async with live.nodes[2].monitor() as events:
        for _ in range(2):
            live.crash(3)
            (again,) = await live.start(3)
            assert [type(await anext(events)) for _ in range(2)] == [SiteFailed, SiteRecovered]
            await again.ready()


@cluster_test(5)
async def test_nodes_stop_one_by_one_and_start_again(live: Live) -> None:
    """Each view has a majority of the one before, down to two."""
    *_, last = await live.members()
    for number in (1, 2, 3):
        live.crash(number)
        await until(lambda number=number: last.size == 5 - number)
    members = [Member(node) for node in await live.start(1, 2, 3)]
    await until(lambda: all(each.size == 5 for each in (*members, last)))


@cluster_test()
async def test_a_sender_is_killed_amid_its_fragments(live: Live) -> None:
    """The survivors deliver the same messages, whole."""
    a, b, c = await live.members()
    sending = asyncio.create_task(send(b, (f"{number:10000}" for number in range(10**6))))
    await until(lambda: len(a.log) > 20)
    live.crash(2)
    await until(lambda: a.size == c.size == 2)
    assert a.log == c.log == [f"{number:10000}" for number in range(len(a.log))]
    with pytest.raises(vsync.Excluded):
        await sending


@cluster_test(worlds=("virtual",), trust_refusals=True)
async def test_a_process_that_dies_listens_for_a_moment_longer(live: Live) -> None:
    """The others reach its port once more. If they trust refusals, they see all the same at once that it is gone."""
    a, b, _ = await live.members()
    plug = live.wires.plugs[live.addresses[2]]
    live.crash(3)

    def hung_up() -> Connection:
        connection = Connection(print)
        connection.close()
        return connection

    plug.accept = hung_up
    await asyncio.sleep(0.02)
    plug.accept = None
    await until(lambda: a.size == b.size == 2, seconds=0.15)


def test_simulated_nodes_connect_only_if_each_accepts_the_key_of_the_other() -> None:
    """A node that skips a step of the rotation is excluded, and comes back when the others have taken it."""

    async def main(node: vsync.Node) -> None:
        await asyncio.Event().wait()

    async def rotate(cluster) -> None:
        for keys, own, size in (
            (["old"], ["old"], 3),
            (["old"], ["new", "old"], 2),
            (["old", "new"], ["new", "old"], 3),
        ):
            cluster.install_keys(keys=keys)
            cluster.install_keys(3, keys=own)
            await asyncio.sleep(8)
            assert len(cluster.nodes[1].status()["sites"]) == size
        cluster.crash(*cluster.numbers)

    testing.simulate(main, faults=rotate, seconds=60, directories=True)
