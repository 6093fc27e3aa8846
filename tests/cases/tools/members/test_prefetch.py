"""A joiner gets large items before it joins, so updates do not wait for it."""

import asyncio
import contextlib
from types import SimpleNamespace

import pytest

import vsync
from support.effort import one_in
from support.node_clusters import Live, cluster_test, until
from support.services import VIRTUAL, logged_services, services, serving
from vsync import tools
from vsync.testing import simulate, virtual_network
from vsync.tools.durability import last_checkpoint
from vsync.tools.logs.log import LogFile
from vsync.tools.members import prefetch
from vsync.tools.rpc.envelopes import Answer, raw
from vsync.tools.rpc.pending_call import PendingCall
from vsync.tools.rpc.replies import CallMachine
from vsync.types import Address

ONE_WORLD = ("virtual",)


class Slow(list):
    """Numbers, of which each takes 10 ms to load. Negative ones raise, after they are added."""

    restores = 0
    refuses = None

    def update(self, number: int) -> None:
        if number == self.refuses:
            raise MemoryError
        self.append(number)
        assert number >= 0

    def checkpoint(self) -> tools.Snapshot:
        return tools.Snapshot(b"%d" % number for number in self.copy())

    async def restore(self, chunks) -> None:
        Slow.restores += 1
        async for chunk in chunks:
            await asyncio.sleep(0.01)
            self.append(int(chunk))


def build(service: tools.Service) -> tools.Replicated:
    tools.Counter(service, "small")
    return tools.Replicated(service, "numbers", Slow)


def logged(service: tools.Service) -> tools.Replicated:
    service.recovery = tools.Recovery(service)
    return build(service)


async def filled(live: Live, item: tools.Item) -> None:
    """With 200 numbers, which are many records of several pieces."""
    live.patch.setattr(prefetch, "RECORD_BYTES", 1000)
    live.patch.setattr(prefetch, "PIECE_BYTES_MAX", 100)
    live.patch.setattr(Slow, "restores", 0)
    await asyncio.gather(*map(item.update, range(200)))


async def longest_update(item: tools.Item, is_over) -> float:
    time, longest, number = asyncio.get_running_loop().time, 0.0, 1000
    while not is_over():
        began, number = time(), number + 1
        await item.update(number)
        longest = max(longest, time() - began)
        await asyncio.sleep(0.02)
    return longest


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_updates_do_not_wait_for_a_joiner_and_its_log_has_them_all(live: Live) -> None:
    """Loading takes two seconds. The joiner's log then restarts the group by itself."""
    (a, b, c), _ = await logged_services(live, build)
    await filled(live, a.tool)
    c.stop()
    await c.task
    c = serving(c.node, logged)
    assert await longest_update(a.tool, lambda: len(a.tool.data) > 210) < 0.2
    with pytest.raises(tools.EntryFailed):
        await a.tool.update(-1)
    assert await longest_update(a.tool, lambda: c.is_open) < 0.2
    await a.tool.update(7)
    assert (c.tool.data, Slow.restores, a.tool._replica.tails) == (a.tool.data, 1, {})
    live.patch.setattr(last_checkpoint, "_stop", lambda *_: asyncio.sleep(0))  # keep the log as the join wrote it
    for member in (a, b, c):
        await asyncio.sleep(0.1)
        member.stop()
        await member.task
    with contextlib.closing(LogFile(c.recovery.path)) as file:
        assert len(file.read().checkpoint["numbers"]) < 211
    c = serving(c.node, logged)
    await until(lambda: c.is_open)
    assert c.tool.data == a.tool.data


async def join_despite(live: Live, mishap: str) -> None:
    """The joiner gets the whole state, and logs nothing of its copy."""
    (a, b, c), _ = await logged_services(live, build)
    await filled(live, b.tool)
    c.stop()
    await c.task
    c = serving(c.node, logged)
    await asyncio.sleep(0.5)
    await b.tool.update(500)
    if mishap == "fails":
        a.node.abort()
    elif mishap == "forgets":
        a._member.states.prefetch.forget(await c.node.ready())
    elif mishap == "differs":
        live.patch.setattr(Slow, "refuses", 500)
    elif mishap == "has an old tail":
        fetching, rest_for = (
            a._member.states.prefetch._joiners[await c.node.ready()],
            a._member.states.prefetch.rest_for,
        )

        def of_an_earlier_attempt(*given):
            fetching.ticket -= 1
            return rest_for(*given)

        live.patch.setattr(a._member.states.prefetch, "rest_for", of_an_earlier_attempt)
    else:
        join = c.node.join
        live.patch.setattr(c.node, "join", lambda *given, **named: a.node.abort() or join(*given, **named))
    await until(lambda: c.is_open)
    await b.tool.update(501)
    assert (c.tool.data, Slow.restores) == ([*range(200), 500, 501], 2)
    live.patch.setattr(last_checkpoint, "_stop", lambda *_: asyncio.sleep(0))
    for member in (b, c):
        member.stop()
        await member.task
    with contextlib.closing(LogFile(c.recovery.path)) as file:
        log = file.read()
    assert len(log.checkpoint["numbers"]) - 1 + len(log.changes) == 202


@cluster_test(worlds=ONE_WORLD, remember=True)
async def test_the_whole_state_is_transferred_if_the_member_that_is_asked_fails(live: Live) -> None:
    """The copy is incomplete."""
    await join_despite(live, "fails")


@cluster_test(worlds=ONE_WORLD, remember=True)
async def test_the_whole_state_is_transferred_if_another_member_becomes_the_donor(live: Live) -> None:
    """The copy is complete, but only the first knew what it lacks."""
    await join_despite(live, "leaves at the end")


@cluster_test(worlds=ONE_WORLD, remember=True)
async def test_the_whole_state_is_transferred_if_the_snapshot_has_expired(live: Live) -> None:
    """The member refuses the next piece."""
    await join_despite(live, "forgets")


@cluster_test(worlds=ONE_WORLD, remember=True)
async def test_the_whole_state_is_transferred_if_an_update_raises_only_at_the_copy(live: Live) -> None:
    """The copy has diverged."""
    await join_despite(live, "differs")


@cluster_test(worlds=ONE_WORLD, remember=True)
async def test_the_whole_state_is_transferred_if_the_tail_has_another_ticket(live: Live) -> None:
    """The process refuses it, and joins again.  Spec: Prefetch!Join."""
    await join_despite(live, "has an old tail")


@cluster_test(worlds=ONE_WORLD)
async def test_a_copy_does_not_become_the_state_of_a_new_group(live: Live) -> None:
    """It may lack acknowledged updates."""
    (a,), client = await services(live, build, 1)
    await filled(live, a.tool)
    join = client.node.join

    @contextlib.asynccontextmanager
    async def too_late(*given, **named):
        a.node.abort()
        await asyncio.sleep(1)
        async with join(*given, **named) as group:
            yield group

    live.patch.setattr(client.node, "join", too_late)
    b = serving(client.node, build)
    await until(lambda: b.is_open)
    assert (Slow.restores, b.tool.data) == (1, [])


@cluster_test(worlds=ONE_WORLD)
async def test_only_who_may_join_gets_a_snapshot(live: Live) -> None:
    """With credentials, and with ``check_joins``."""

    def guarded(service: tools.Service) -> tools.Replicated:
        tools.check_joins(service, lambda joiner, credentials: credentials == "right")
        return build(service)

    (a,), client = await services(live, guarded, 1)
    await filled(live, a.tool)
    with pytest.raises(vsync.WrongCredentials):
        await serving(client.node, guarded, credentials="wrong").task
    assert Slow.restores == 0
    b = serving(client.node, guarded, credentials="right")
    assert await longest_update(a.tool, lambda: b.is_open) < 0.2


@pytest.mark.parametrize("joiners", one_in(2, [1, 6]))
def test_a_snapshot_crosses_the_network_once(joiners, monkeypatch):
    """Also while others write, and with more joiners than a member serves at a time."""
    size, maps, may_join, sent = 5_000_000, {}, asyncio.Event(), []
    write = virtual_network._End.write
    monkeypatch.setattr(virtual_network._End, "write", lambda end, data: sent.append(len(data)) or write(end, data))

    async def main(node):
        if node.number > 3:
            await may_join.wait()
        files = tools.Map(service := tools.Service(node, "files"), "files", history=1)
        async with service:
            maps[node.number] = files
            await service.serve()

    async def faults(cluster):
        await until(lambda: len(maps) == 3)
        for key in range(50):
            await cluster.run_at(1, maps[1].put(str(key), bytes(size // 50)))
        await asyncio.sleep(1)
        cluster.limit_bandwidth(*cluster.numbers, bytes_per_second=12.5e6)
        sent.clear()
        may_join.set()
        while len(maps) < 3 + joiners:
            await cluster.run_at(1, maps[1].put("small", 1))
            await asyncio.sleep(0.01)
        cluster.crash(*cluster.numbers)

    simulate(main, nodes=3 + joiners, faults=faults, seconds=60, delay_seconds=(0.0002, 0.001))
    assert joiners * size < sum(sent) < 1.2 * joiners * size


@cluster_test(worlds=ONE_WORLD)
async def test_a_joiner_waits_for_its_turn_and_displaces_nobody(live: Live) -> None:
    """Each loads once, and updates wait for neither."""
    (a, b, c), _ = await services(live, build, 3)
    await filled(live, a.tool)
    live.patch.setattr(prefetch, "JOINERS_MAX", 1)
    for member in (b, c):
        member.stop()
        await member.task
    b, c = serving(b.node, build), serving(c.node, build)
    assert await longest_update(a.tool, lambda: b.is_open and c.is_open) < 0.2
    assert Slow.restores == 2


@cluster_test(worlds=ONE_WORLD)
async def test_a_joiner_that_has_stopped_gives_up_its_turn(live: Live) -> None:
    (a, b, c), _ = await services(live, build, 3)
    await filled(live, a.tool)
    live.patch.setattr(prefetch, "JOINERS_MAX", 1)
    for member in (b, c):
        member.stop()
        await member.task
    b = serving(b.node, build)
    await until(lambda: Slow.restores)
    b.task.cancel()
    c = serving(c.node, build)
    await asyncio.sleep(prefetch.IDLE_SECONDS / 2)
    assert c.is_open


def test_a_direct_reply_may_overtake_the_callers_own_copy_of_the_request():
    member, caller = Address(1, 1).process(1), Address(2, 1).process(1)
    call = PendingCall(SimpleNamespace(name="files", members=(member,)), "fetch", CallMachine(1, int), None)
    call.answered(member, Answer(caller, 1, "reply", raw(7)))
    call.delivered()
    assert call.result()[0].body == 7


def copy_during(fault, **options):
    """Node 1 has a map of 2 MB, and `fault` comes while node 2 copies it. Return the keys that each `main` has seen."""
    sizes, members, may_join = [], {}, []

    async def main(node):
        while node.number == 3 or (node.number == 2 and not may_join):
            await asyncio.sleep(0.05)
        service = members[node.number] = tools.Service(node, "s")
        items = tools.Map(service, "items")
        async with service:
            for key in range(0 if may_join else 20):
                await items.put(str(key), "x" * 100_000)
            sizes.append((node.number, len(await items.scan())))
            await service.serve()

    async def faults(cluster):
        while not sizes:
            await asyncio.sleep(0.1)
        cluster.limit_bandwidth(1, bytes_per_second=1_000_000)
        may_join.append(True)
        await asyncio.sleep(1)
        assert members[2]._member.states.prefetch.fetched
        assert not members[2].is_open
        await fault(cluster, members)
        await asyncio.sleep(10)
        cluster.crash(*cluster.numbers)

    simulate(main, faults=faults, **{"seconds": 60} | options)
    return sizes


@pytest.mark.parametrize("paused", [1, 2], ids=["the last holder", "the joiner"])
def test_neither_end_of_a_prefetch_is_excluded_for_a_stall(paused):
    """A `restore` that blocks the event loop stalls the joiner, and would do so at each attempt."""

    async def stall(cluster, members):
        address = await cluster.run_at(paused, cluster.nodes[paused].ready())
        cluster.pause(paused)
        await asyncio.sleep(3)
        cluster.resume(paused)
        await asyncio.sleep(3)
        assert await cluster.run_at(paused, cluster.nodes[paused].ready()) == address

    assert copy_during(stall) == [(1, 20), (2, 20)]


def test_a_node_is_not_ready_while_it_prefetches():
    """A rolling restart would go on to the node of the donor."""

    async def look(cluster, members):
        assert cluster.nodes[2].status()["lacks_states"] == ["s"]
        await asyncio.sleep(5)
        assert cluster.nodes[2].status()["lacks_states"] == []

    copy_during(look)


@pytest.mark.parametrize("how", ["signal", "stop"])
def test_a_member_that_stops_lets_its_joiner_finish(how):
    async def stop(cluster, members):
        if how == "signal":
            await cluster.stop(1)
        members[1].stop()
        await asyncio.sleep(5)
        assert members[2].members == (members[2].me,)

    assert copy_during(stop) == [(1, 20), (2, 20)]


def test_a_member_that_stops_does_not_wait_for_a_joiner_whose_node_has_failed():
    async def stop(cluster, members):
        cluster.crash(2)
        async with asyncio.timeout(5):
            await cluster.stop(1)

    copy_during(stop)


def test_a_joiner_says_that_the_state_was_lost_while_it_prefetched(caplog):
    async def crash(cluster, members):
        cluster.crash(1)

    assert copy_during(crash) == [(1, 20), (2, 0)]
    assert "group state lost" in caplog.text
