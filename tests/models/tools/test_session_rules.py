"""The rules of the holder of a session and of its members, at one node. These short tests kill the mutants by rule."""

import asyncio
import contextlib
from collections.abc import Awaitable

import pytest

import vsync
from support.node_clusters import Live, cluster_test
from support.services import services
from vsync import tools
from vsync.errors import VsyncError
from vsync.tools.members import presence, sessions
from vsync.tools.members.session_expiry import SessionExpiry
from vsync.tools.members.sessions import NodeSessions, SessionKeeper
from vsync.tools.rpc.background import RETRY_SECONDS
from vsync.tools.rpc.caller import Caller

one_node = cluster_test(1, worlds=("virtual",), seconds=20)


def build(service: tools.Client) -> tools.Map:
    return tools.Map(service, "m", int)


async def holder(live: Live) -> tuple[vsync.Node, SessionKeeper]:
    """A process with the key k in its default session, whose timeout is a second."""
    live.patch.setattr(sessions, "TIMEOUT_SECONDS", 1)
    node = await live.nodes[1].spawn().__aenter__()
    putting = asyncio.create_task(build(tools.Client(node, "s")).put("k", 1, ephemeral=True))
    await asyncio.sleep(0.2)
    assert putting.done()
    (session,) = NodeSessions.of(node).open.values()
    return node, session


async def guarded(session: SessionKeeper) -> asyncio.Task:
    async def work() -> None:
        with contextlib.suppress(tools.LockLost):
            async with session.guard("work"):
                await asyncio.Event().wait()

    task = asyncio.create_task(work())
    await asyncio.sleep(0.05)
    return task


@one_node
async def test_only_the_oldest_member_times_an_absence_also_after_a_renewal(live: Live) -> None:
    """It keeps nothing of a session that has expired."""
    (a,), client = await services(live, build, 1)
    async with live.nodes[1].spawn() as other:
        build(b := tools.Service(other, "s"))
        async with b:
            node, session = await holder(live)
            node._process.line.fail("excluded")
            await asyncio.sleep(0.3)
            assert not b._member.share(SessionExpiry)._watched
            for name, items in ((session.name, ["map m"]), ("unknown", [])):
                (replies,) = await asyncio.gather(client.ask(presence.RENEW, name), return_exceptions=True)
                assert replies == [(items, a.me)]
    node.abort()
    assert session.ended == "the node is closed"
    for expected in (1, None):
        await asyncio.sleep(0.7)
        assert await a.tool.get("k") == expected
    expiry = a._member.share(SessionExpiry)
    assert [*expiry._watched, *expiry._releasing, *expiry._absences.in_order] == []


@one_node
async def test_a_session_that_is_being_released_is_not_renewed(live: Live) -> None:
    """Its key is still there."""
    (a,), client = await services(live, build, 1)
    holdings = a._member.share(SessionExpiry).holdings
    holdings["map m"] = holdings["map m"]._replace(release=lambda owner: asyncio.Event().wait())
    node, session = await holder(live)
    node.abort()
    await asyncio.sleep(1.3)
    with pytest.raises(tools.EntryFailed, match="expired"):
        await client.call(presence.RENEW, session.name)


@one_node
async def test_a_session_that_ends_interrupts_its_blocks_and_leaves_its_group(live: Live) -> None:
    """A restart of the application ends that of its keys. The first reason stays."""
    await services(live, build, 1)
    node, session = await holder(live)
    work, of_node = await guarded(session), NodeSessions.of(node)
    await session.start(asyncio.sleep(0))
    of_node.restarted()
    session.end("again")
    await asyncio.sleep(0.2)
    assert (work.done(), session.ended, session._unfinished) == (True, "the application has restarted", set())
    assert not await node.lookup(presence.PRESENCE + session.name)
    node.abort()
    assert of_node.is_closed


@one_node
async def test_the_blocks_of_a_process_share_one_watch_of_its_lease(live: Live) -> None:
    """It lasts as long as any of them."""
    (node,) = await live.start()
    session = SessionKeeper.of_process(process := await node._running())
    first, second = await guarded(session), await guarded(session)
    first.cancel()
    await asyncio.sleep(0.05)
    process.line.fail("excluded")
    await asyncio.sleep(0.05)
    assert second.done()
    assert not second.exception()
    assert [*session._guards, *process._on_majority] == []
    session.end("unused")


def two_maps(service: tools.Client) -> list[tools.Map]:
    return [tools.Map(service, name, int) for name in "mn"]


async def with_keys(live: Live, key: str) -> vsync.Node:
    """A process that has this key in two maps, in default sessions whose timeout is a second."""
    live.patch.setattr(sessions, "TIMEOUT_SECONDS", 1)
    node = await live.nodes[1].spawn().__aenter__()
    for each in 2 * two_maps(tools.Client(node, "s")):
        await each.put(key, 1, ephemeral=True)
    return node


async def raised_by(call: Awaitable) -> type:
    (outcome,) = await asyncio.gather(call, return_exceptions=True)
    return type(outcome)


@one_node
async def test_a_node_ends_all_its_default_sessions_but_a_restart_only_those_of_keys(live: Live) -> None:
    """And not even those if the code that has put them does not restart."""
    (a,), _ = await services(live, two_maps, 1)
    of_node = NodeSessions.of(node := await with_keys(live, "k"))
    assert [await each.get("k") for each in a.tool] == [1, 1]
    await of_node.close()
    assert [await each.get("k") for each in a.tool] == [None, None]
    chosen = [await of_node.choose(None, "s", item, is_guarded=item == "job") for item in ("x", "y", "job", "x")]
    assert chosen.pop() is chosen[0]
    of_node.restarts_put_keys = False
    chosen.append(await of_node.choose(None, "s", "z", is_guarded=False))
    of_node.restarted()
    node.abort()
    assert [each.ended for each in chosen] == 2 * ["the application has restarted"] + 2 * ["the node is closed"]


@one_node
async def test_the_next_oldest_member_takes_over_all_sessions_of_all_tools(live: Live) -> None:
    """The one that leaves stops watching them."""
    (a,), _ = await services(live, two_maps, 1)
    async with live.nodes[1].spawn() as other:
        maps = two_maps(b := tools.Service(other, "s"))
        async with b:
            holders = [await with_keys(live, key) for key in "kl"]
            expiry = a._member.share(SessionExpiry)
            watching = list(expiry._watched.values())
            assert (len(watching), b._member.share(SessionExpiry)._watched) == (4, {})
            a.stop()
            await asyncio.sleep(0.2)
            assert (expiry._is_watching, {each.done() for each in watching}) == (False, {True})
            for each in holders:
                each.abort()
            await asyncio.sleep(1.3)
            assert [await each.scan() for each in maps] == [{}, {}]


@one_node
async def test_a_session_without_a_timeout_is_lost_with_its_process(live: Live) -> None:
    """Later calls say whether a session was lost or closed."""
    (a,), _ = await services(live, build, 1)
    node = await live.nodes[1].spawn().__aenter__()
    map = build(tools.Client(node, "s"))
    async with tools.Session(node, timeout=0) as closed:
        assert await node.lookup(presence.PRESENCE + closed._keeper.name)
    assert await raised_by(map.put("k", 1, ephemeral=closed)) is vsync.Excluded
    with contextlib.suppress(tools.LockLost):
        async with tools.Session(node, timeout=0) as lost:
            await map.put("k", 1, ephemeral=lost)
            node._process.line.fail("excluded")
            await asyncio.sleep(1)
    await asyncio.sleep(0.2)
    assert (await a.tool.get("k"), NodeSessions.of(node).open) == (None, {})
    keeper = SessionKeeper(await node._running(), node)
    await keeper.ready()
    node._process.line.fail("excluded again")
    await asyncio.sleep(0.2)
    assert "excluded again" in keeper.ended
    assert await raised_by(keeper.ready()) is vsync.Excluded
    assert await raised_by(lost._keeper.ready()) is tools.LockLost
    node.abort()


@one_node
async def test_a_block_begins_only_with_a_lease_and_in_a_session_that_lasts(live: Live) -> None:
    """It waits for the next process, and a doubt from before that does not interrupt it."""
    await services(live, build, 1)
    node, session = await holder(live)
    began = []

    async def work() -> None:
        async with session.guard("work"):
            began.append(session.is_in_doubt())
            await asyncio.Event().wait()

    node._process.line.fail("excluded")
    blocks = [asyncio.create_task(work()) for _ in range(2)]
    await asyncio.sleep(0)
    session._interrupt()
    assert not (await session.ready()).process.ended
    await asyncio.sleep(0.2)
    assert began == [False, False]
    session.end("it is over")
    assert [await raised_by(each) for each in (*blocks, work())] == 3 * [tools.LockLost]
    assert len(began) == 2
    node.abort()


@one_node
async def test_closing_finishes_work_then_interrupts_blocks_then_releases(live: Live) -> None:
    """A session that has ended releases nothing: that is left to its timeout."""
    await services(live, build, 1)
    node, session = await holder(live)
    events = []

    async def note(event: str, seconds: float = 0) -> None:
        await asyncio.sleep(seconds)
        events.append(event)

    await session.use("s", "item", lambda caller, owner: note("released"))
    session.start(note("finished", 0.1))
    with session.watching(lambda: events.append("interrupted")):
        await session.close()
    await session.close()
    assert events[:4] == ["finished", "interrupted", "released", "interrupted"]
    assert events.count("released") == 1
    node.abort()


@one_node
async def test_a_holder_keeps_looking_at_all_its_services(live: Live) -> None:
    """It notices an upgrade, and that a service has begun again without its keys. It reports that once."""
    await services(live, build, 1)
    node, session = await holder(live)
    losses = []
    session.on_loss = lambda: losses.append(session.ended)
    build(second := tools.Service(live.nodes[1], "t"))
    async with second:
        await session.use("t", "item", None)
        session._with_older_members.add("t")
        await asyncio.sleep(0.2)
        assert not session._with_older_members
        session.unlogged["t"] = "an earlier group"
        await asyncio.sleep(0.2)
        assert losses == ["all members of 't' have failed, and it had no log"]
        await session.notice_lost_state(Caller.of(session.process), "t")
    assert len(losses) == 1
    node.abort()


@one_node
async def test_only_a_confirmed_lease_extends_the_deadline(live: Live) -> None:
    await services(live, build, 1)
    node, session = await holder(live)
    live.patch.setattr(type(session.process), "confirm", lambda process: asyncio.Event().wait())
    await asyncio.sleep(1.1)
    assert session._is_overdue()
    node.abort()


@one_node
async def test_a_late_renewal_needs_all_that_is_held_at_each_service(live: Live) -> None:
    """It waits for a service without members. A renewal in time needs no answer, since nothing can have expired."""
    (node,) = await live.start()
    time = asyncio.get_running_loop().time

    async def renewal(seconds_left: float, *answers_of_second: list[str] | None) -> type:
        answers = {"first": [["item"]], "second": list(answers_of_second)}
        session = SessionKeeper(await node._running(), node, 1)
        session._holdings = {service: {"item": None} for service in answers}
        session._deadline = time() + seconds_left
        session._renew_at = lambda caller, service: asyncio.sleep(0, answers[service].pop(0))
        return await raised_by(session._renew(None))

    assert [await renewal(1, answer) for answer in (None, [])] == 2 * [type(None)]
    assert issubclass(await renewal(0, []), VsyncError)
    began = time()
    assert await renewal(0, None, ["item"]) is type(None)
    assert time() - began == pytest.approx(RETRY_SECONDS, abs=0.01)


def test_a_name_has_a_timeout_only_if_that_is_a_positive_number() -> None:
    """A client may send any name."""
    names = "a/1", "a/1~2~x", "a/1~2~inf", "a/1~2~nan", "a/1~2~-1", "a/1~2~0.5"
    assert [*map(presence.timeout_of, names)] == [0, 0, 0, 0, 0, 0.5]
