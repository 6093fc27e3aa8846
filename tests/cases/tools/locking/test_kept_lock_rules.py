"""The rules for a session's lock that is to stay taken, at one node. These short tests kill the mutants by rule."""

import asyncio
import contextlib

import pytest

from support.node_clusters import Live, cluster_test, until
from support.services import logged_services, of_last_release, services, serving
from vsync import tools
from vsync.tools.locking import fencing, grace_period
from vsync.tools.locking.kept_locks import KeptPermits
from vsync.tools.locking.session_permits import SessionPermits

one_node = cluster_test(1, worlds=("virtual",), seconds=30)
one_logged_node = cluster_test(1, worlds=("virtual",), remember=True, seconds=30)


@contextlib.asynccontextmanager
async def holding(client: tools.Client, *, free_on_failure: bool = False):
    """Hold the lock "x" in a new session, and yield its permit."""
    session = tools.Session(client.node, timeout=1)
    async with session, tools.Semaphores(client).hold("x", free_on_failure=free_on_failure, session=session):
        (permit,) = SessionPermits.of(session._keeper, "s").all
        yield permit


async def token_of_a_block(client: tools.Client, **options) -> int:
    async with holding(client, **options) as permit:
        return permit.claim.token


async def restart(member: tools.Service, build=tools.Semaphores) -> tools.Service:
    member.stop()
    await member.task
    successor = serving(member.node, lambda service: (tools.Recovery(service), build(service)))
    await until(lambda: successor.members)
    return successor


def calls_of(live: Live, method: str) -> list[tuple]:
    """Return a list that gets the arguments of each call of a method of ``KeptPermits``."""
    calls, original = [], getattr(KeptPermits, method)

    def recording(permits, *arguments, **named):
        calls.append(arguments)
        return original(permits, *arguments, **named)

    live.patch.setattr(KeptPermits, method, recording)
    return calls


def interrupt_first_wait(live: Live, meanwhile) -> list[bool]:
    """Let the first wait for the logs go unanswered after they have the grant. The list has an item from then on."""
    interrupted, until_logged = [], KeptPermits.until_logged

    async def unanswered(permits, attachment) -> None:
        live.patch.setattr(KeptPermits, "until_logged", until_logged)
        await until_logged(permits, attachment)
        await meanwhile()
        interrupted.append(True)
        raise tools.Unanswered("the members have failed")

    live.patch.setattr(KeptPermits, "until_logged", unanswered)
    return interrupted


@one_logged_node
async def test_a_kept_block_begins_only_when_the_logs_have_its_grant(live: Live) -> None:
    _, client = await logged_services(live, tools.Semaphores)
    is_logged = asyncio.Event()
    live.patch.setattr(KeptPermits, "until_logged", lambda permits, attachment: is_logged.wait())
    block = asyncio.create_task(token_of_a_block(client))
    await asyncio.sleep(0.5)
    assert not block.done()
    is_logged.set()
    assert await block


@one_logged_node
async def test_a_claim_waits_for_the_logs_neither_while_it_is_in_line_nor_when_it_is_repeated(live: Live) -> None:
    """A slow disk would otherwise keep a holder from extending its deadline."""
    (a,), client = await logged_services(live, tools.Semaphores)
    waits = calls_of(live, "until_logged")
    async with a.tool.hold("x"):
        waiter = asyncio.create_task(token_of_a_block(client))
        await asyncio.sleep(0.3)
        assert not waits
    await waiter
    async with holding(client) as permit:
        waits.clear()
        permit._is_stale.set()
        await asyncio.sleep(0.3)
        assert not waits


@one_logged_node
async def test_an_ordinary_lock_of_a_session_does_not_use_the_logs(live: Live) -> None:
    _, client = await logged_services(live, tools.Semaphores)
    waits, releases = calls_of(live, "until_logged"), calls_of(live, "give_back")
    await token_of_a_block(client, free_on_failure=True)
    assert not waits
    assert not releases


@one_node
async def test_a_kept_lock_in_memory_is_released_by_its_token_too(live: Live) -> None:
    _, client = await services(live, tools.Semaphores, 1)
    releases = calls_of(live, "give_back")
    token = await token_of_a_block(client)
    assert releases == [("x", token)]


@one_logged_node
async def test_an_ordinary_lock_of_a_session_needs_no_log_at_a_node_with_a_disk(live: Live) -> None:
    (node,) = await live.start()
    member = serving(await node.spawn().__aenter__(), tools.Semaphores, in_memory=False)
    await until(lambda: member.members)
    outcomes = await asyncio.gather(
        token_of_a_block(tools.Client(node, "s"), free_on_failure=True),
        token_of_a_block(tools.Client(node, "s")),
        return_exceptions=True,
    )
    assert isinstance(outcomes[0], int)
    assert "add Recovery(service)" in str(outcomes[1])


@one_logged_node
async def test_a_kept_block_that_has_lost_its_lock_leaves_it_taken(live: Live) -> None:
    (a,), client = await logged_services(live, tools.Semaphores)

    async def miss_the_deadline() -> None:
        async with holding(client):
            live.patch.setattr(grace_period, "read_mark", lambda *_: asyncio.Event().wait())
            await asyncio.sleep(5)

    with pytest.raises(tools.LockLost):
        await miss_the_deadline()
    await asyncio.sleep(0.3)
    assert [each.is_abandoned for each in a.tool._replica.machine.holders("x")] == [True]


@one_logged_node
async def test_a_holder_does_not_release_its_kept_lock_when_it_reclaims_it(live: Live) -> None:
    (a,), client = await logged_services(live, tools.Semaphores)
    releases = calls_of(live, "give_back")
    async with holding(client):
        await restart(a)
        await asyncio.sleep(1.5)
        assert not releases


@one_logged_node
async def test_a_grant_that_a_restart_has_overtaken_is_released_before_the_next_claim(live: Live) -> None:
    """The block has not begun, so nothing needs repair. The release takes longer than the grace period."""
    (a,), client = await logged_services(live, tools.Semaphores)
    interrupted = interrupt_first_wait(live, lambda: restart(a))
    keep_giving_back = KeptPermits._keep_giving_back

    async def slowly(*arguments) -> None:
        await asyncio.sleep(2)
        await keep_giving_back(*arguments)

    live.patch.setattr(KeptPermits, "_keep_giving_back", slowly)
    (outcome,) = await asyncio.gather(token_of_a_block(client), return_exceptions=True)
    assert interrupted
    assert isinstance(outcome, int)


@one_logged_node
async def test_a_grant_is_kept_if_its_claim_is_repeated_to_the_same_group(live: Live) -> None:
    _, client = await logged_services(live, tools.Semaphores)
    interrupted = interrupt_first_wait(live, lambda: asyncio.sleep(0))
    releases = calls_of(live, "give_back")
    async with holding(client):
        assert interrupted
        assert not releases


@pytest.mark.parametrize("build", [tools.Semaphores, of_last_release(tools.Semaphores)], ids=["level 15", "level 14"])
@one_logged_node
async def test_a_kept_block_that_ends_while_the_service_is_down_releases_its_lock(live: Live, build) -> None:
    (a,), client = await logged_services(live, build)
    async with holding(client):
        a.stop()
        await a.task
    await restart(a, build)
    (outcome,) = await asyncio.gather(token_of_a_block(client), return_exceptions=True)
    assert isinstance(outcome, int)


@pytest.mark.parametrize("first_grant", ["is overtaken by a restart", "is of an earlier era"])
@one_logged_node
async def test_a_second_grant_whose_token_is_lost_is_released_too(live: Live, first_grant: str) -> None:
    """The token of the first grant does not name it."""
    members, client = await logged_services(live, tools.Semaphores)
    is_logged, lost = KeptPermits.is_logged, []

    async def lose_token(permits, attachment) -> None:
        live.patch.setattr(KeptPermits, "is_logged", is_logged)
        await permits.until_logged(attachment)
        lost.append(await restart(members[-1]))
        raise tools.Unanswered("the members have failed")

    async def end_first_grant() -> None:
        if first_grant == "is of an earlier era":
            live.patch.setattr(fencing, "era_of", lambda process: 1 << 29)
        else:
            members.append(await restart(members[-1]))
        live.patch.setattr(KeptPermits, "is_logged", lose_token)

    interrupt_first_wait(live, end_first_grant)
    (outcome,) = await asyncio.gather(token_of_a_block(client), return_exceptions=True)
    assert lost
    assert isinstance(outcome, int)
