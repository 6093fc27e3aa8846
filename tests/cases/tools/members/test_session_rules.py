"""The rules of the holder of a session and of its members, at one node. These short tests kill the mutants by rule."""

import asyncio
import contextlib
import math
from collections.abc import Awaitable, Callable
from types import SimpleNamespace

import pytest

import vsync
from support.node_clusters import Live, as_in_run, cluster_test
from support.services import services
from vsync import tools
from vsync.errors import VsyncError
from vsync.node import View
from vsync.node.client.stream import Stream
from vsync.node.values.events import PRESENCE
from vsync.tools.members import keeping, presence, sessions
from vsync.tools.members.keeping import renewal
from vsync.tools.members.keeping.guards import GuardsAround
from vsync.tools.members.keeping.keeper import SessionKeeper
from vsync.tools.members.session_expiry import SessionExpiry
from vsync.tools.members.sessions import NodeSessions
from vsync.tools.rpc.background import RETRY_SECONDS
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.enclosing import ENCLOSING
from vsync.types import Address

one_node = cluster_test(1, worlds=("virtual",), seconds=20)


def build(service: tools.Client) -> tools.Map:
    return tools.Map(service, "m", int)


async def holder(live: Live) -> tuple[vsync.Node, SessionKeeper]:
    """A process with the key k in its default session, whose timeout is a second."""
    live.patch.setattr(sessions, "TIMEOUT_SECONDS", 1)
    node = as_in_run(await live.nodes[1].spawn().__aenter__())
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
async def test_a_successor_without_a_rank_renews_a_session_if_it_is_the_oldest(live: Live) -> None:
    """So does a member with a rank. Neither needs a log for that."""
    (a,), client = await services(live, build, 1)
    _, session = await holder(live)
    for ranked in (a.me, Address(9, 1, 1)):  # the second is a predecessor that will not answer
        a._member.dispatcher.members = (ranked,)
        (outcome,) = await asyncio.gather(client.call(presence.RENEW, session.name), return_exceptions=True)
        assert outcome == ["map m"]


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
    assert (work.done(), session.ended, session._unfinished) == (True, "the application has restarted", {})
    assert not await node.lookup(PRESENCE + session.name)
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
    node = as_in_run(await live.nodes[1].spawn().__aenter__())
    for each in 2 * two_maps(tools.Client(node, "s")):
        await each.put(key, 1, ephemeral=True)
    return node


async def raised_by(call: Awaitable) -> type:
    (outcome,) = await asyncio.gather(call, return_exceptions=True)
    return type(outcome)


@one_node
async def test_a_node_ends_all_its_default_sessions_but_a_restart_only_those_of_keys(live: Live) -> None:
    (a,), _ = await services(live, two_maps, 1)
    of_node = NodeSessions.of(node := await with_keys(live, "k"))
    assert [await each.get("k") for each in a.tool] == [1, 1]
    await of_node.close()
    assert [await each.get("k") for each in a.tool] == [None, None]
    chosen = [await of_node.choose(None, "s", item, is_guarded=item == "job") for item in ("x", "y", "job", "x")]
    assert chosen.pop() is chosen[0]
    of_node.restarted()
    node.abort()
    assert [each.ended for each in chosen] == 2 * ["the application has restarted"] + ["the node is closed"]


@one_node
async def test_doubtful_keys_give_a_warning_and_restart_the_application(live: Live) -> None:
    (node,) = await live.start()
    of_node, restarts = NodeSessions.of(node), []
    node._restart_application = restarts.append
    of_node.doubt_keys("a new era")
    assert [str(error) for error in restarts] == ["its ephemeral keys may be lost: a new era"]
    assert live.caplog.text.count("keys with ephemeral=True may be lost") == 1


@one_node
async def test_a_key_needs_a_session_where_a_restart_would_not_put_it_again(live: Live) -> None:
    """At the node of a blocking service, only the member restarts."""
    _, client = await services(live, build, 1)
    NodeSessions.of(as_in_run(client.node)).restarts_put_keys = False
    with pytest.raises(vsync.Refused, match="pass ephemeral=session"):
        await build(client).put("k", 1, ephemeral=True)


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
        assert await node.lookup(PRESENCE + closed._keeper.name)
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
async def test_a_session_whose_node_is_away_for_its_timeout_is_lost_and_not_closed(live: Live) -> None:
    """Another task may still use it, and learns of the loss from its call."""
    _, client = await services(live, build, 1)
    node, map = client.node, build(client)
    async with contextlib.AsyncExitStack() as away:
        with contextlib.suppress(tools.LockLost):
            async with tools.Session(node, timeout=1) as session:
                await away.enter_async_context(node._starting)  # the next process has to wait
                node._process.line.fail("excluded")
                await asyncio.sleep(2)
        assert await raised_by(session._keeper.use("s", "item", None)) is tools.LockLost
        with session.use():
            assert await raised_by(map.put("k", 1)) is tools.LockLost


@one_node
async def test_a_program_that_nothing_restarts_is_warned_that_its_lost_keys_raise_no_error(live: Live) -> None:
    (a,), _ = await services(live, build, 1)
    node, _ = await holder(live)
    a.stop()
    await a.task
    build(again := tools.Service(live.nodes[1], "s"))
    async with again:
        await asyncio.sleep(0.3)
    assert "the ephemeral keys in the map m are lost" in live.caplog.text
    node.abort()


@one_node
async def test_the_code_in_a_block_can_tell_that_the_loss_of_the_session_interrupts_it(live: Live) -> None:
    await services(live, build, 1)
    node, session = await holder(live)
    with contextlib.suppress(tools.LockLost):
        async with session.guard("work"):
            around = GuardsAround()
            session.end("it is over")
            is_told = around.are_interrupting()
            await asyncio.Event().wait()
    node.abort()
    assert is_told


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
    """It notices that a service has begun again without its keys. It reports that once."""
    await services(live, build, 1)
    node, session = await holder(live)
    losses = []
    session.on_loss = lambda: losses.append(session.ended)
    build(second := tools.Service(live.nodes[1], "t"))
    async with second:
        await session.use("t", "item", None)
        session.unlogged.groups["t"] = "an earlier group"
        await asyncio.sleep(0.2)
        assert losses == ["all members of 't' have failed, and it had no log"]
        await session.notice_lost_state(Caller.of(session.process), "t")
    assert len(losses) == 1
    node.abort()


@one_node
async def test_only_a_confirmed_lease_extends_the_deadline(live: Live) -> None:
    await services(live, build, 1)
    node, session = await holder(live)
    await asyncio.sleep(1.1)
    assert not session._is_overdue()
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
        live.patch.setattr(keeping.keeper, "renew_at", lambda _, at, name: asyncio.sleep(0, answers[at].pop(0)))
        return await raised_by(session._renew(None, "second"))

    assert [await renewal(1, answer) for answer in (None, [])] == 2 * [type(None)]
    assert issubclass(await renewal(0, []), VsyncError)
    began = time()
    assert await renewal(0, None, ["item"]) is type(None)
    assert time() - began == pytest.approx(RETRY_SECONDS, abs=0.01)


def test_a_name_has_a_timeout_only_if_that_is_a_positive_number() -> None:
    """A client may send any name."""
    names = "a/1", "a/1~2~x", "a/1~2~inf", "a/1~2~nan", "a/1~2~-1", "a/1~2~0.5"
    assert [*map(presence.timeout_of, names)] == [0, 0, 0, 0, 0, 0.5]


def test_a_session_belongs_to_the_site_at_which_it_began() -> None:
    processes = map(Address.parse, ("2.7.9", "21.1.1"))
    assert [presence.is_at_site("system/2.1.1~1~10", each) for each in processes] == [True, False]


@one_node
async def test_code_is_inside_a_session_only_during_its_block(live: Live) -> None:
    """What the session runs in the background ends with it, and it renews only at services where it holds something."""
    (node,) = await live.start()
    async with tools.Session(node) as session:
        (block,), keeper = ENCLOSING.get(), session._keeper
        for _ in range(2):
            keeper.keep_running(asyncio.Event().wait())
        for item in "ab":
            keeper.add_holding("s", item, None)
        for item in "ab":
            assert "s" in keeper._holdings
            keeper.remove_holding("s", item)
        assert "s" not in keeper._holdings
    await asyncio.sleep(0.01)
    assert (block.session, ENCLOSING.get(), NodeSessions.of(node).open) == (keeper, (), {})
    assert not keeper._tasks._running


class Releases:
    """A session with one holding, whose release does each of these things in turn, and then succeeds."""

    def __init__(self, session: SessionKeeper, *outcomes: Exception | Callable[[], Awaitable]) -> None:
        self.outcomes, self.times = list(outcomes), []
        session.add_holding("absent", "item", self.release)

    async def release(self, caller: Caller, owner: str) -> None:
        self.times.append(asyncio.get_running_loop().time())
        if self.outcomes:
            outcome = self.outcomes.pop(0)
            if isinstance(outcome, Exception):
                raise outcome
            await outcome()


async def closed(live: Live, timeout: float, *outcomes) -> tuple[SessionKeeper, Releases, float]:
    """Close a new session, and return how long that has taken, too."""
    session = SessionKeeper(await live.nodes[1]._running(), live.nodes[1], timeout)
    await session.ready()
    releases, time = Releases(session, *outcomes), asyncio.get_running_loop().time
    began = time()
    await session.close()
    return session, releases, time() - began


@one_node
async def test_a_release_is_repeated_in_the_background_while_its_service_has_no_members(live: Live) -> None:
    """The session takes nothing new meanwhile, and stays at most for its timeout. A refusal is final."""
    await live.start()
    session, releases, seconds = await closed(live, 3, *[tools.Unanswered("")] * 2)
    assert (seconds < 0.1, session.ended) == (True, "")
    assert await raised_by(session.use("s", "other", None)) is vsync.Excluded
    assert (await guarded(session)).done()
    await asyncio.sleep(0.5)
    assert session.ended == "the session was closed"
    assert [round(each - releases.times[0], 2) for each in releases.times] == [0, RETRY_SECONDS, 2 * RETRY_SECONDS]
    session, releases, _ = await closed(live, 3, tools.EntryFailed(""))
    assert (session.ended, len(releases.times)) == ("the session was closed", 1)
    await session.close()
    session, _, seconds = await closed(live, 3, asyncio.Event().wait)
    await session.close()
    await asyncio.sleep(0.5)
    assert (round(seconds, 1), session.ended) == (keeping.keeper.CLOSE_SECONDS, "")
    await asyncio.sleep(0.6)
    assert session.ended


@one_node
async def test_a_release_waits_for_the_next_process_however_long_that_takes(live: Live) -> None:
    """Closing does not. It interrupts the blocks of the session at once."""
    (node,) = await live.start()
    session = SessionKeeper(await node._running(), node, 1)
    await session.ready()
    work, time = await guarded(session), asyncio.get_running_loop().time

    async def be_excluded() -> None:
        node._process.line.fail("excluded")
        await node._process.until(lambda: False)

    releases = Releases(session, be_excluded)
    async with node._starting:  # the next process has to wait
        node._process.line.fail("excluded")
        await asyncio.sleep(0.01)
        began = time()
        await session.close()
        await asyncio.sleep(0.01)
        assert (work.done(), time() - began < 0.1) == (True, True)
        await asyncio.sleep(3)
    await asyncio.sleep(0.5)
    assert (session.ended, len(releases.times)) == ("the session was closed", 2)


@one_node
async def test_a_session_that_ends_while_it_is_closing_releases_nothing_more(live: Live) -> None:
    await live.start()
    session, releases, _ = await closed(live, 3, *[tools.Unanswered("")] * 9)
    await session.close()
    session.end("the node is closed")
    await asyncio.sleep(0.01)
    assert (session._tasks._running, len(releases.times)) == (set(), 1)
    session, releases = SessionKeeper(session.process), []
    session.add_holding("s", "item", lambda caller, owner: asyncio.sleep(0, releases.append(owner)))
    with session.watching(lambda: releases.append("interrupted")):
        session.end("it is lost")
        await session.close()
        await asyncio.sleep(0.1)
    assert releases == ["interrupted"]


@cluster_test(1, worlds=("virtual", "virtual daemons"), seconds=20)
async def test_only_a_daemon_is_asked_to_time_a_frozen_holder(live: Live) -> None:
    """A process that fails while it joins has not frozen. The next one first waits for a stand-in to leave."""
    (node,) = await live.start()
    timeouts, relieved, join = [], [], keeping.keeper.join

    async def join_and_fail_once(process, call, *more):
        membership = await join(process, call, *more)
        timeouts.append(call.timeout)
        if len(timeouts) == 1:
            process.line.fail("excluded")
            await asyncio.sleep(0.1)
        return membership

    live.patch.setattr(keeping.keeper, "join", join_and_fail_once)
    live.patch.setattr(
        keeping.keeper, "relieve_stand_in", lambda process, group: asyncio.sleep(0, relieved.append(process))
    )
    session = SessionKeeper(await node._running(), node, 5, expire_if_frozen=True)
    assert await raised_by(session.ready()) is Caller
    assert (timeouts, relieved) == (([5, 5], [session.process]) if live.sockets else ([None, None], []))
    losses, left = [], session.process.memberships[PRESENCE + session.name].on_left
    session.on_loss = lambda: losses.append(session.ended)
    left(), left()
    assert losses == [renewal.FROZEN]


@one_node
async def test_a_session_is_lost_if_its_group_has_timed_out_while_it_joined(live: Live) -> None:
    """That is its own membership, or that of the stand-in for its last process."""
    (node,) = await live.start()
    join = keeping.keeper.join

    async def join_and_time_out(*arguments):
        (membership := await join(*arguments)).end("")
        return membership

    live.patch.setattr(keeping.keeper, "join", join_and_time_out)
    await raised_by((session := SessionKeeper(await node._running(), node, 5)).ready())
    assert session.ended == renewal.FROZEN

    class EndedGroup(Stream):
        name = "g"

    for view, marker, expected in ((None, (), False), (None, ("marker",), True), (View((1, 2), 0, 1), (), True)):
        (group := EndedGroup()).end()
        group.view = view
        process = SimpleNamespace(ask=lambda call, members=marker: asyncio.sleep(0, SimpleNamespace(members=members)))
        outcome = await raised_by(asyncio.wait_for(renewal.relieve_stand_in(process, group), 1))
        assert outcome is (renewal.Expired if expected else type(None))


@one_node
async def test_a_block_that_ends_late_asks_its_daemon_whether_its_session_has_timed_out(live: Live) -> None:
    """No other block does, since that takes a round trip."""
    (node,) = await live.start()
    process = await node._running()

    async def end_of_block(*, is_at_daemon: bool = True, seconds_max: float | None = 5, is_late: bool = True) -> None:
        session = SessionKeeper(process, node, 5)
        await session.ready()
        with live.patch.context() as patch:
            async with session.guard("work"):
                session.frozen_seconds_max, session._deadline = seconds_max, 0 if is_late else math.inf
                patch.setattr(type(process), "can_time_out", is_at_daemon)
                patch.setattr(type(process.line), "has_lease", lambda line: timed_out(session))

    async def timed_out(session: SessionKeeper) -> None:
        session.ended = renewal.FROZEN

    for options in ({"is_at_daemon": False}, {"seconds_max": None}, {"is_late": False}):
        assert await raised_by(end_of_block(**options)) is type(None)
    assert await raised_by(end_of_block()) is tools.LockLost
