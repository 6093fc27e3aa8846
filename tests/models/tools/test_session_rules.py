"""The rules of the holder of a session and of its members, at one node. These short tests kill the mutants by rule."""

import asyncio
import contextlib

import pytest

import vsync
from support.node_clusters import Live, cluster_test
from support.services import services
from vsync import tools
from vsync.tools.members import presence, sessions
from vsync.tools.members.session_expiry import SessionExpiry
from vsync.tools.members.sessions import NodeSessions, SessionKeeper

one_node = cluster_test(1, worlds=("virtual",))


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


def test_a_name_has_a_timeout_only_if_that_is_a_positive_number() -> None:
    """A client may send any name."""
    names = "a/1", "a/1~2~x", "a/1~2~inf", "a/1~2~nan", "a/1~2~-1", "a/1~2~0.5"
    assert [*map(presence.timeout_of, names)] == [0, 0, 0, 0, 0, 0.5]
