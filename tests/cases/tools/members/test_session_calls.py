"""Calls in a session's block: they wait through a failure, and each write takes effect exactly once."""

import asyncio
import contextlib
from collections.abc import Callable

import pytest

import vsync
from support.node_clusters import Live, cluster_test, until
from support.services import logged_services, services, serving
from vsync import tools
from vsync.node.values.bodies import encoded
from vsync.testing import simulate
from vsync.tools.members import results, session_calls
from vsync.tools.members.results import ResultMemory
from vsync.tools.members.space_alarm import Report, SpaceAlarm
from vsync.tools.rpc import group_watches

one_node = cluster_test(1, worlds=("virtual",), seconds=60)
one_logged_node = cluster_test(1, worlds=("virtual",), remember=True, seconds=60)
AFTER_UPDATE: list[Callable[[], object]] = []
"""The next update of a ``Total`` at any member calls these, before its reply can leave."""


class Total:
    """A sum. An amount of 0 raises, after it has added 100."""

    def __init__(self) -> None:
        self.value = 0

    def update(self, amount: int) -> int:
        self.value += amount or 100
        while AFTER_UPDATE:
            AFTER_UPDATE.pop()()
        return self.value + 0 // amount

    def read(self, query: None) -> int:
        return self.value


def build(client: tools.Client) -> tools.Item:
    return tools.Replicated(client, "t", Total) if isinstance(client, tools.Service) else tools.Item(client, "t")


def logged(service: tools.Service) -> tools.Item:
    tools.Recovery(service)
    return build(service)


def memory(service: tools.Service) -> dict[str, list[int]]:
    """The numbers of the remembered writes, by session."""
    return {name: list(each) for name, each in service._member.share(ResultMemory).data.outcomes.items()}


def exclude(node: vsync.Node) -> None:
    node._process.line.fail("excluded")


async def member(live: Live, make=build, **named) -> tools.Service:
    """A further member at the first node."""
    service = serving(await live.nodes[1].spawn().__aenter__(), make, **named)
    await until(lambda: service.is_open)
    await asyncio.sleep(0.1)
    return service


@pytest.mark.guarantee("AtMostOnceInv")
@one_node
async def test_a_write_whose_reply_is_lost_is_applied_once(live: Live) -> None:
    (a,), client = await services(live, build, 1)
    async with tools.Session(client.node):
        for _ in range(2):
            AFTER_UPDATE.append(lambda: exclude(client.node))
            await build(client).update(1)
    assert a.tool.data.value == 2


@pytest.mark.guarantee("FirstResultInv")
@one_node
async def test_concurrent_writes_return_their_first_results_and_errors(live: Live) -> None:
    """There are more of them than the members remember at a time."""
    for module in (results, session_calls):
        live.patch.setattr(module, "WINDOW", 3)
    (a,), client = await services(live, build, 1)
    async with tools.Session(client.node):
        AFTER_UPDATE.append(lambda: exclude(client.node))
        writes = [build(client).update(amount) for amount in (1, 0, 1, 1, 1, 1)]
        first, error, *rest = await asyncio.gather(*writes, return_exceptions=True)
    assert (first, rest, a.tool.data.value) == (1, [102, 103, 104, 105], 105)
    with pytest.raises(ZeroDivisionError) as raised:  # its words differ between versions of Python
        _ = 1 // 0
    assert str(error) == f"'update t' of 's' at {a.me}: {raised.value!r}"


@pytest.mark.guarantee("BoundedMemoryInv")
@one_node
async def test_members_remember_only_what_may_be_repeated_and_nothing_after_the_session(live: Live) -> None:
    """A session ends by its block, or by its timeout. A cancelled write holds nothing up."""
    (a,), client = await services(live, build, 1)
    async with tools.Session(client.node):
        await asyncio.gather(*(build(client).update(1) for _ in range(3)))
        assert list(memory(a).values()) == [[1, 2, 3]]
        AFTER_UPDATE.append((cancelled := asyncio.create_task(build(client).update(1))).cancel)
        await asyncio.wait([cancelled])
        await build(client).update(1)
        assert list(memory(a).values()) == [[5]]
    assert memory(a) == {}
    with contextlib.suppress(tools.LockLost):
        async with client.node.spawn() as node, tools.Session(node, timeout=1):
            await build(tools.Client(node, "s")).update(1)
            node.abort()
    assert memory(a)
    await asyncio.sleep(1.5)
    assert memory(a) == {}


@one_logged_node
async def test_a_write_is_recognized_after_a_restart_from_the_log(live: Live) -> None:
    """Its result is in the log as a change at the first restart, and in a checkpoint at the second."""
    (node,) = await live.start()
    service, item = await member(live, logged), build(tools.Client(node, "s"))
    async with tools.Session(node):
        await item.update(1)
        live.patch.setattr(service._member.replies, "send", lambda held: None)
        writing = asyncio.create_task(item.update(1))
        for _ in range(2):
            await asyncio.sleep(0.5)
            service.node.abort()
            reading = asyncio.create_task(item.read())
            await asyncio.sleep(1)
            assert not writing.done()
            service = serving(await node.spawn().__aenter__(), logged)
            live.patch.setattr(service._member.replies, "send", lambda held: None)
        live.patch.undo()
        assert (await writing, await reading, await item.update(1)) == (2, 2, 3)


@cluster_test(worlds=("virtual",), remember=True, seconds=60)
async def test_a_remembered_result_waits_until_it_is_durable(live: Live) -> None:
    """One member of three has logged the write, and is too few to acknowledge it."""
    (a, b, c), client = await logged_services(live, build)
    async with tools.Session(client.node):
        await build(client).update(1)
        b.stop(), c.stop()
        await until(lambda: len(a.members) == 1)
        AFTER_UPDATE.append(lambda: exclude(client.node))
        writes = [asyncio.create_task(build(client).update(amount)) for amount in (1, 0)]
        await asyncio.sleep(1)
        assert ([each.done() for each in writes], a.tool.data.value) == ([False, False], 102)
        serving(await live.nodes[2].spawn().__aenter__(), logged)
        result, error = await asyncio.gather(*writes, return_exceptions=True)
        assert (result, type(error)) == (2, tools.EntryFailed)


@one_node
async def test_a_joiner_recognizes_a_write_that_its_donor_has_applied(live: Live) -> None:
    (a,), client = await services(live, build, 1)
    async with tools.Session(client.node):
        await build(client).update(1)
        live.patch.setattr(a._member.replies, "send", lambda held: None)
        writing = asyncio.create_task(build(client).update(1))
        b = await member(live)
        a.node.abort()
        assert (await writing, b.tool.data.value) == (2, 2)


@pytest.mark.parametrize("call", ["update", "read", "sleep"])
@pytest.mark.parametrize("loss", ["state", "era"])
def test_a_session_is_lost_with_the_state_or_the_era_to_which_it_has_written(loss, call, tmp_path, caplog, monkeypatch):
    """No call of it sees what is left, and an idle holder is told, too."""

    async def body(live: Live) -> None:
        (a,), client = await services(live, build, 1)
        item, seen = build(client), []
        with pytest.raises(tools.LockLost, match="era"):  # noqa: PT012
            async with tools.Session(client.node):
                await item.update(1)
                if loss == "state":
                    a.node.abort()
                    a = await member(live)
                else:
                    client.node._process.era += 1
                seen.append(await {"update": item.update, "read": item.read, "sleep": asyncio.sleep}[call](2))
        assert (seen, a.tool.data.value) == ([], 0 if loss == "state" else 1)

    one_node(body)("virtual", tmp_path, caplog, monkeypatch)


@one_node
async def test_members_that_begin_an_era_refuse_the_writes_of_earlier_sessions(live: Live) -> None:
    (a,), client = await services(live, build, 1)
    with pytest.raises(tools.LockLost):  # noqa: PT012
        async with tools.Session(client.node):
            await build(client).update(1)
            a._member.states.begin_era(7)
            await build(client).update(1)
    assert a.tool.data.value == 1


@one_node
async def test_every_data_tool_works_through_exclusions(live: Live) -> None:
    """The holder is excluded during each call, and each write is applied once."""

    def all_tools(client: tools.Client) -> tuple:
        kinds = tools.Map, tools.Queue, tools.Counter, tools.Board
        return *(kind(client, "x") for kind in kinds), tools.Configuration(client, "x", int, 0), tools.Clock(client)

    _, client = await services(live, all_tools, 1)
    map, queue, counter, board, setting, clock = all_tools(client)

    async def interrupted(call):
        """Fail the process ever later in the call, until one failure comes too late."""
        task = asyncio.ensure_future(call)
        for steps in (1, 2, 4, 7, 11, 16, 24, 40, 80):
            await client.node.ready()
            for _ in range(steps):
                await asyncio.sleep(0)
            if task.done():
                break
            exclude(client.node)
        return await task

    async with tools.Session(client.node) as session:
        assert await interrupted(map.put("k", 1, ephemeral=session)) == 1
        assert await interrupted(map.compare_and_set("k", 1, 2))
        assert await interrupted(map.transact({"k": 2}, {"k": 3, "l": 4}))
        assert await interrupted(map.scan()) == {"k": 3, "l": 4}
        assert await interrupted(map.delete_prefix("")) == 2
        assert await interrupted(queue.put("job")) == 1
        assert await interrupted(queue.counts()) == (1, 0, 0)
        assert await interrupted(counter.add(5)) == await interrupted(counter.get()) == 5
        posting = await interrupted(board.add("topic", "text"))
        assert await interrupted(board.postings("topic")) == {posting: "text"}
        await interrupted(setting.set(7))
        assert (setting.value, await interrupted(setting.get())) == (7, 7)
        assert await interrupted(clock.now()) > 0


@one_node
async def test_a_refusal_is_an_outcome_and_a_full_disk_refuses_no_repetition(live: Live) -> None:
    """A session can begin and delete during the alarm. Filters see the write itself."""
    seen = []

    def with_filter(service: tools.Service) -> tuple:
        service.filter(lambda request: seen.append((request.entry, request.body)))
        return build(service), tools.Map(service, "m")

    (a,), client = await services(live, with_filter, 1)
    raise_alarm = lambda: a._member.share(SpaceAlarm).deliver(a.me, Report("a", True))  # noqa: E731
    await tools.Map(client, "m").put("k", 1)
    async with tools.Session(client.node):
        AFTER_UPDATE.extend([raise_alarm, lambda: exclude(client.node)])
        assert await build(client).update(5) == 5
        assert seen[1:] == [("update t", 5)]
        for write in (build(client).update, build(client).send):
            with pytest.raises(tools.NoSpace):
                await write(1)
    async with tools.Session(client.node):
        assert await tools.Map(client, "m").delete("k")


@one_node
async def test_a_session_is_lost_if_its_service_restarts_without_the_item(live: Live) -> None:
    """Such a member lacks the entries of sessions. Beside it, one that has them can never confirm the view."""
    (a,), client = await services(live, build, 1)
    async with asyncio.timeout(3 * session_calls.CHECK_SECONDS):
        with pytest.raises(tools.LockLost, match="has lost its state"):  # noqa: PT012
            async with tools.Session(client.node):
                await build(client).update(1)
                a.stop()
                await a.task
                await member(live, lambda service: None)
                await member(live)
                await asyncio.Event().wait()


@one_node
async def test_only_calls_of_the_block_belong_to_its_session(live: Live) -> None:
    """A write that outlasts the block ends first. A service that the session has never reached is not waited for."""
    (a,), client = await services(live, build, 1)
    item, is_closed = build(client), asyncio.Event()

    async def later() -> int:
        await is_closed.wait()
        return await item.update(1)

    async with tools.Session(client.node):
        with pytest.raises(tools.Unanswered):
            await build(tools.Client(client.node, "misspelt")).update(1)
        with pytest.raises(vsync.Refused, match="unknown entry"):
            await tools.Item(client, "misspelt").update(1)
        tasks = asyncio.gather(item.update(1), item.read(linearizable=True), later())
        await asyncio.sleep(0)
    is_closed.set()
    first, _, last = await tasks
    assert (first, last, memory(a)) == (1, 2, {})


@one_node
async def test_all_tasks_of_a_lost_session_are_told(live: Live) -> None:
    """Their calls end, although the service never answers; and no later one is sent."""
    (a,), client = await services(live, build, 1)

    async def write_twice() -> None:
        for _ in range(2):
            with pytest.raises(tools.LockLost):
                await build(client).update(1)

    with contextlib.suppress(tools.LockLost):
        async with tools.Session(client.node) as session:
            await build(client).update(1)
            live.patch.setattr(a._member.replies, "send", lambda held: None)
            writing = asyncio.create_task(write_twice())
            await asyncio.sleep(0.1)
            session._keeper.end("it is lost")
            await asyncio.sleep(1)
    await writing
    assert a.tool.data.value == 2


@cluster_test(2, worlds=("virtual",))
async def test_members_refuse_what_is_malformed_or_for_a_session_of_another_node(live: Live) -> None:
    (a,), client = await services(live, build, 1)
    async with tools.Session(client.node) as session:
        await build(client).update(1)
        name, other = session._keeper.name, tools.Client(live.nodes[1], "s")
        for sender, entry, body, by, reason in (
            (other, results.WRITE, (name, 1, 1, "update t", 1), "abcast", "not a session of the node"),
            (other, results.FORGET, name, "abcast", "not a session of the node"),
            (client, results.WRITE, (name, 2, 1, "update t", 1), "cbcast", "totally ordered"),
            (client, results.WRITE, (name, 1 + results.WINDOW, 1, "update t", 1), "abcast", "malformed"),
            (client, results.WRITE, (name, 2, 3, "update t", 1), "abcast", "malformed"),
            (client, results.WRITE, (name, 2, 1, results.WRITE, 1), "abcast", "malformed"),
            (client, results.WRITE, (name, 0, 0, "update t", 1), "abcast", "do not remember"),
        ):
            with pytest.raises(tools.EntryFailed, match=reason):
                await sender.ask(entry, body, by=by)
        assert await build(client).update(1) == a.tool.data.value == 2


@cluster_test(worlds=("virtual",), seconds=30)
async def test_a_session_that_is_closed_during_a_partition_is_released_when_its_node_is_back(live: Live) -> None:
    """The end of its block does not wait for that."""

    def make(client: tools.Client) -> tuple:
        return tools.Map(client, "m"), tools.Semaphores(client)

    (a,), client = await services(live, make, 1)
    map, locks = make(client)
    async with tools.Session(client.node, timeout=100) as session, locks.hold("door", session=session):
        await map.put("k", 1, ephemeral=session)
        live.cut(3)
        await asyncio.sleep(2)
    assert await a.tool[0].get("k") == 1
    live.cuts.clear()
    async with asyncio.timeout(2):
        async with a.tool[1].hold("door"):
            await asyncio.sleep(0.1)
    assert (await a.tool[0].get("k"), memory(a)) == (None, {})


def test_the_memory_refuses_what_it_has_forgotten_and_is_restored_whole() -> None:
    """A late attempt does not lower the floor. A checkpoint of another format is not guessed at."""
    data, copy, result = results.ResultsData(), results.ResultsData(), results.Outcome(b"result")

    def knows(memory: results.ResultsData) -> list[tuple[str, int, bool]]:
        writes = [results.Write(session, number, 1, "", None) for session in "abc" for number in (1, 2, 3, 4)]
        return [(each.session, each.number, bool(memory.remembered(each))) for each in filter(memory.is_known, writes)]

    for session, floor in (("a", 1), ("b", 1), ("b", 4), ("c", 1)):
        data.update(results.Open(session, floor))
    data.update(results.Forget("c"))
    for session, number, floor in (("a", 1, 1), ("a", 3, 2), ("a", 2, 1), ("c", 1, 1)):
        data.update(results.Remember(session, number, floor, result))
    copy.restore(data.checkpoint())
    assert knows(data) == knows(copy) == [("a", 2, True), ("a", 3, True), ("a", 4, False), ("b", 4, False)]
    data.update(results.Forget(None))
    copy.begin_era(1)
    assert [(each.floors, each.outcomes, each.is_used) for each in (data, copy)] == 2 * [({}, {}, True)]
    with pytest.raises(ValueError, match="upgrade it"):
        copy.restore([encoded("vsync results 2")])


@one_node
async def test_a_session_whose_opening_was_repeated_is_not_timed_as_absent(live: Live) -> None:
    """Its holder did not know yet that it had to renew it there. The item's own updates need no order."""
    (a,), client = await services(live, lambda service: tools.Replicated(service, "t", Total, updates="cbcast"), 1)
    async with tools.Session(client.node, timeout=1):
        live.patch.setattr(a._member.replies, "send", lambda held: None)
        writing = asyncio.create_task(build(client).update(1))
        await until(lambda: memory(a))
        live.patch.undo()
        async with client.node._starting:  # the member sees the absence before the next process starts
            exclude(client.node)
            await asyncio.sleep(0.2)
        await writing
        await asyncio.sleep(1.5)
        assert await build(client).update(1) == 2


@one_node
async def test_a_member_that_is_excluded_alone_reads_and_writes_as_a_client(live: Live) -> None:
    """Its process continues, as after it has left for a slow disk. The session is outside the block of its service."""
    await services(live, build, 1)
    b = await member(live)
    async with tools.Session(live.nodes[1]):
        assert await b.tool.update(1) == 1
        live.patch.setattr(b._member, "drained", lambda: b._member.until(lambda: False))
        reading = asyncio.create_task(b.tool.read())
        await asyncio.sleep(0.1)
        b._member.exclude("its disk is slow")
        assert (await reading, await b.tool.update(1)) == (1, 2)


async def write_in_a_session(client: tools.Client) -> None:
    async with tools.Session(client.node):
        await tools.Counter(client, "c").add()


async def take_a_job(client: tools.Client) -> None:
    async with tools.Queue(client, "q").take():
        pass


WAITS = {
    "write": (True, write_in_a_session),
    "call": (True, lambda client: client.call("entry")),
    "take": (False, take_a_job),
    "watch": (False, lambda client: anext(tools.Map(client, "m").watch())),
    "observe": (False, lambda client: anext(tools.Election(tools.Semaphores(client), "e").observe())),
}


@pytest.mark.parametrize("name", WAITS)
def test_a_call_that_waits_long_for_members_says_so_once(name, monkeypatch) -> None:
    """The name of the service may be misspelt."""
    warnings = []
    monkeypatch.setattr(group_watches, "WARN_SECONDS", 1)
    monkeypatch.setattr(group_watches.Log, "warning", lambda log, event, **fields: warnings.append(fields))

    async def main(node) -> None:
        waits, call = WAITS[name]
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(call(tools.Client(node, "s", wait=waits)), 4)

    simulate(main, nodes=1)
    assert warnings == [{"group": "s"}]


@one_node
async def test_calls_that_fail_now_and_then_are_no_wait(live: Live) -> None:
    warnings = []
    live.patch.setattr(group_watches, "WARN_SECONDS", 0.4)
    live.patch.setattr(group_watches, "WAITING_GAP_SECONDS", 0.2)
    live.patch.setattr(group_watches.Log, "warning", lambda log, event, **fields: warnings.append(fields))
    (node,) = await live.start()
    for _ in range(3):
        with pytest.raises(tools.Unanswered):
            await tools.Client(node, "s").call("entry")
        await asyncio.sleep(0.3)
    assert not warnings


@cluster_test(2, worlds=("virtual",), remember=True, seconds=60)
async def test_each_member_hears_which_process_continues_a_session(live: Live) -> None:
    """A session that has just begun shows nothing: its program may be in a crash loop."""
    members, client = await logged_services(live, build)
    heard = []
    for each in members:
        each._member.recovery._health.session_renewed = heard.append
    async with tools.Session(client.node):
        await build(client).update(1)
        assert not heard
        exclude(client.node)
        await build(client).update(1)
        assert heard == [client.node._process.address] * 2


@one_node
async def test_all_calls_of_a_new_client_wait_for_a_service_that_their_session_has_reached(live: Live) -> None:
    """Locks and elections follow the rule of reads."""
    (member,), client = await services(live, build, 1)
    async with tools.Session(client.node) as session:
        await build(client).read()
        member.stop()
        await member.task
        for call in (
            lambda new: build(new).read(),
            lambda new: tools.Semaphores(new).acquire("k"),
            lambda new: tools.Semaphores(new).hold("k", session=session).__aenter__(),
            lambda new: tools.Election(tools.Semaphores(new), "e").leader(),
        ):
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(call(tools.Client(client.node, "s")), 1)
