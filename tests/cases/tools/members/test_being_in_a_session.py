"""One rule: a call is in a session if it is made in its block, in a block of ``use``, or names it."""

import asyncio
import contextlib
from random import Random

import pytest
from msgspec import Raw

import vsync
from support.effort import seeds
from support.node_clusters import Live, as_in_run, cluster_test
from support.services import logged_services, services
from vsync import tools
from vsync.node.values.bodies import encoded
from vsync.testing import simulate
from vsync.tools.members import results
from vsync.tools.members.space_alarm import Report, SpaceAlarm
from vsync.tools.rpc.refusal_codes import Code
from vsync.tools.rpc.replies import codes_of

one_node = cluster_test(1, worlds=("virtual",), seconds=60)
three_nodes = cluster_test(worlds=("virtual",), seconds=60)
NOT_HELD = "a session does not hold what a call in it has taken"


class Kit:
    def __init__(self, client: tools.Client) -> None:
        self.map, self.queue = tools.Map(client, "m"), tools.Queue(client, "q")
        self.counter, self.locks = tools.Counter(client, "c"), tools.Semaphores(client)
        self.board, self.sets = tools.Board(client, "b"), tools.Map(client, "sets", frozenset[int])


def exclude(node: vsync.Node) -> None:
    node._process.line.fail("excluded")


async def open_elsewhere(node: vsync.Node, **options) -> tuple[tools.Session, asyncio.Task]:
    """A session that a task of its own keeps open, as the lifespan of a web application does."""

    async def keep_open() -> None:
        with contextlib.suppress(tools.LockLost):
            async with session:
                is_open.set()
                await asyncio.Event().wait()

    session, is_open = tools.Session(node, **options), asyncio.Event()
    task = asyncio.create_task(keep_open())
    await is_open.wait()
    return session, task


async def enter(block) -> None:
    async with block:
        pass


@one_node
async def test_any_task_makes_its_calls_in_a_session_that_it_uses_or_names(live: Live) -> None:
    """Its other calls stay outside."""
    is_armed = []

    def build(service: tools.Service) -> Kit:
        service.filter(lambda request: exclude(live.nodes[1]) if is_armed and "update" in request.entry else None)
        return Kit(service)

    (a,), client = await services(live, build, 1)
    kit, (session, keeping) = Kit(client), await open_elsewhere(client.node)
    is_armed.append(True)
    with session.use():
        assert await kit.counter.add() == 1
    assert await kit.map.put("k", 1, ephemeral=session) == 1
    assert await kit.map.compare_and_set("k", 1, 2, ephemeral=session)
    assert await kit.map.transact({"k": 2}, {"k": 3}, ephemeral=session)
    assert (await a.tool.map.record("k"))[1:] == (3, 3)
    with pytest.raises(vsync.Excluded):
        await kit.counter.add()
    is_armed.clear()
    keeping.cancel()


@one_node
async def test_a_session_can_be_used_only_while_it_is_open(live: Live) -> None:
    """Otherwise the calls would silently lose its guarantees."""
    (node,) = await live.start()
    session = tools.Session(node)
    with pytest.raises(vsync.Refused, match="not open"), session.use():
        pass
    await enter(session)
    with pytest.raises(vsync.Excluded, match="closed") as raised, session.use():
        pass
    assert not isinstance(raised.value, tools.LockLost)
    with pytest.raises(vsync.Refused, match="True or False"):
        tools.Session(node, expire_if_frozen=5)


@one_node
async def test_asking_for_a_lost_session_refuses_plain_locks_only_in_that_block(live: Live) -> None:
    """The code around it has merely outlasted the session."""
    _, client = await services(live, Kit, 1)
    locks, (session, keeping) = Kit(client).locks, await open_elsewhere(client.node)
    with session.use():
        session._keeper.end("it is lost")
        await asyncio.gather(keeping, return_exceptions=True)
        with session.use(), pytest.raises(tools.LockLost):
            await locks.acquire("x")
        (outcome,) = await asyncio.gather(locks.acquire("x"), return_exceptions=True)
    assert isinstance(outcome, int)


def waits_in(session: tools.Session, kit: Kit) -> dict:
    """Calls that wait while another process has the lock x, and leads both elections."""
    on_locks, on_node = tools.Election(kit.locks, "e"), tools.Election(session.node, "plain")

    async def using(call):
        with session.use():
            return await call()

    async def observe() -> None:
        async for _ in on_locks.observe():
            pass

    named = {
        "take(session=)": enter(kit.queue.take(session=session)),
        "hold(session=)": enter(kit.locks.hold("x", session=session)),
        "lead(session=)": enter(on_locks.lead(session=session)),
    }
    unnamed = {
        "take": lambda: enter(kit.queue.take()),
        "hold": lambda: enter(kit.locks.hold("x")),
        "acquire": lambda: kit.locks.acquire("x", detached=True),
        "lead": lambda: enter(on_locks.lead()),
        "lead without a service": lambda: enter(on_node.lead()),
        "watch": lambda: anext(kit.map.watch(after=0)),
        "observe": observe,
        "wait_for": lambda: kit.board.wait_for("topic"),
    }
    calls = named | {name: using(call) for name, call in unnamed.items()}
    return {name: asyncio.create_task(call) for name, call in calls.items()}


@contextlib.asynccontextmanager
async def all_taken(member: tools.Service):
    locks = member.tool.locks
    async with locks.hold("x"), tools.Election(locks, "e").lead(), tools.Election(member.node, "plain").lead():
        yield


@three_nodes
async def test_every_wait_in_a_lost_session_raises_lock_lost_while_the_node_is_still_away(live: Live) -> None:
    """That goes for those that have begun before the partition, during it, and after the loss."""
    (a,), client = await services(live, Kit, 1)
    session, _ = await open_elsewhere(client.node, timeout=3)
    async with all_taken(a):
        rounds = [waits_in(session, kit := Kit(client))]
        await asyncio.sleep(0.5)
        live.cut(3)
        for _ in range(2):
            await asyncio.sleep(2)
            rounds.append(waits_in(session, kit))
        await asyncio.sleep(0.1)
    for waits in rounds:
        ends = {name: each.done() and type(each.exception()) for name, each in waits.items()}
        assert ends == dict.fromkeys(waits, tools.LockLost)


@one_node
async def test_every_wait_in_a_session_rides_out_an_exclusion(live: Live) -> None:
    """Also that for something which the session is not going to hold. Each such kind of call warns once."""
    (a,), client = await services(live, Kit, 1)
    kit, (session, keeping) = Kit(client), await open_elsewhere(client.node)
    async with all_taken(a):
        waits = waits_in(session, kit)
        await asyncio.sleep(0.5)
        exclude(client.node)
        await asyncio.sleep(1)
        assert not [name for name, each in waits.items() if each.done()]
    waits.pop("observe").cancel()
    await a.tool.board.post("topic", 1)
    as_in_run(client.node)
    with session.use():
        await asyncio.gather(kit.map.put("k", 1, ephemeral=True), kit.queue.put(1), kit.queue.put(2))
        assert await kit.locks.revoke("x", await waits["acquire"])
    await asyncio.gather(*waits.values())
    warned = [each.fields["call"] for each in live.caplog.records if each.event == NOT_HELD]
    assert sorted(warned) == ["acquire", "ephemeral=True", "hold", "lead", "take"]
    keeping.cancel()


@one_node
async def test_a_lock_that_does_not_name_the_session_ends_with_its_process(live: Live) -> None:
    _, client = await services(live, Kit, 1)
    async with tools.Session(client.node):
        with pytest.raises(tools.LockLost):  # noqa: PT012
            async with Kit(client).locks.hold("x"):
                exclude(client.node)
                await asyncio.sleep(1)
        assert await Kit(client).counter.add() == 1


@pytest.mark.guarantee("CallOrderInv")
@one_node
async def test_writes_that_take_long_to_prepare_are_not_overtaken(live: Live) -> None:
    """Each first call asks the members something before it writes, or writes twice. No second one does."""
    (a,), client = await services(live, Kit, 1)
    kit = Kit(client)
    async with tools.Session(client.node) as session:
        await kit.counter.add()
        await asyncio.gather(kit.map.put("k", 1, ephemeral=session), kit.map.delete("k"))
        await asyncio.gather(kit.map.delete_prefix("l"), kit.map.put("l", 1))
        assert await kit.map.scan() == {"l": 1}
        assert await asyncio.gather(kit.queue.put("first", key="k"), kit.queue.put("second")) == [1, 2]
    await tools.Map(client, "sets").put("k", [2, 1])  # another encoding than that of the set
    async with tools.Session(client.node):
        first = kit.sets.compare_and_set("k", frozenset({1, 2}), frozenset({3}))
        assert await asyncio.gather(first, kit.sets.delete("k")) == [True, True]
    assert await a.tool.sets.scan() == {}


@pytest.mark.guarantee("CallOrderInv")
@pytest.mark.parametrize("seed", seeds(1, 60))
def test_the_writes_of_a_tool_keep_their_order_through_any_faults(seed: int) -> None:
    """Puts with and without a key overlap, while the producer is partitioned, and one or all members restart."""
    chance, puts = Random(seed), []

    async def main(node: vsync.Node) -> list[int]:
        if node.number < 3:
            tools.Queue(service := tools.Service(node, "s"), "q")
            tools.Recovery(service, nodes=node.cluster[:2])
            await service.serve()
        queue = tools.Queue(tools.Client(node, "s", wait=True), "q")
        async with tools.Session(node, timeout=60):
            for number in range(120):
                puts.append(asyncio.create_task(queue.put(number, key=chance.choice([None, str(number)]))))
                await asyncio.sleep(chance.choice([0, 0.001, 0.15]))
            return await asyncio.gather(*puts)

    async def faults(cluster) -> None:
        for victims in chance.sample([(1,), (1, 2), ()], 3):
            await asyncio.sleep(chance.uniform(0.5, 1.5))
            cluster.crash(*victims) if victims else cluster.cut(3)
            await asyncio.sleep(0.3 if victims else 1.5)
            cluster.start(*victims) if victims else cluster.heal()
        while len(puts) < 120:
            await asyncio.sleep(0.5)
        await asyncio.wait(puts)
        cluster.crash(1, 2, 3)

    simulate(main, faults=faults, seconds=60, directories=True, seed=seed)
    assert [each.result() for each in puts] == list(range(1, 121))


@pytest.mark.guarantee("CallOrderInv")
@one_node
async def test_members_turn_away_a_write_that_would_overtake_another(live: Live) -> None:
    (a,), client = await services(live, Kit, 1)

    async def is_served(number: int, floor: int) -> bool:
        write = session._keeper.name, number, floor, "update counter c", Raw(encoded((None, 1)))
        try:
            return bool(await client.ask(results.WRITE, write, by="abcast"))
        except tools.EntryFailed as error:
            (code,) = codes_of(error.replies).values()
        assert code in (Code.OUT_OF_ORDER, Code.RESULTS_UNCONFIRMED)
        return code is Code.RESULTS_UNCONFIRMED and await is_served(number, floor)

    async with tools.Session(client.node) as session:
        await Kit(client).counter.add()
        attempts = (3, 1), (2, 1), (3, 1), (6, 4), (6, 6), (7, 1)
        assert [await is_served(*each) for each in attempts] == [False, True, True, False, True, True]
    assert await a.tool.counter.get() == 5


@one_node
async def test_a_late_attempt_of_a_withdrawn_write_is_not_applied(live: Live) -> None:
    """Its holder has been told that it never will be."""
    (a,), client = await services(live, Kit, 1)
    async with tools.Session(client.node) as session:
        await Kit(client).counter.add()
        for entry in (results.NO_ENTRY, "update counter c"):
            write = results.Write(session._keeper.name, 2, 2, entry, Raw(encoded((None, 1))))
            with pytest.raises(tools.EntryFailed, match="the session has withdrawn this write"):
                await client.ask(results.WRITE, write, by="abcast")
    assert await a.tool.counter.get() == 1


@one_node
async def test_a_write_that_waits_for_its_turn_outlasts_the_block_or_gives_way(live: Live) -> None:
    """A cancelled one holds up no other."""
    (a,), client = await services(live, Kit, 1)
    map = Kit(client).map
    async with tools.Session(client.node):
        puts = [asyncio.create_task(map.put(str(number), number)) for number in range(200)]
        await asyncio.sleep(0)
        for each in (puts.pop(100), puts.pop(0)):
            each.cancel()
    assert await asyncio.gather(*puts) == list(range(1, 199))
    assert len(await a.tool.map.scan()) == 198


@cluster_test(worlds=("virtual",), remember=True, seconds=60)
async def test_no_space_stays_a_refusal_if_a_member_fails_before_it_answers(live: Live) -> None:
    """In a session, and outside of one."""
    members, client = await logged_services(live, Kit)
    kit, (session, keeping) = Kit(client), await open_elsewhere(client.node)
    with session.use():
        await kit.queue.put(1, key="k")
    for each in members:
        each._member.share(SpaceAlarm).deliver(members[0].me, Report("a", True))
    live.patch.setattr(members[1]._member.entries, "dispatch", lambda request: None)
    with session.use():
        writes = [asyncio.create_task(kit.queue.put(2, key="l"))]
    writes.append(asyncio.create_task(kit.counter.add()))
    await asyncio.sleep(0.5)
    assert not any(each.done() for each in writes)
    members[1].node.abort()
    assert [type(each) for each in await asyncio.gather(*writes, return_exceptions=True)] == [tools.NoSpace] * 2
    keeping.cancel()


@three_nodes
async def test_a_wait_that_is_never_repeated_also_ends_with_its_session(live: Live) -> None:
    """The node is still away, so only the loss of the session can end it."""

    def build(service: tools.Service) -> tools.Store:
        service.entry(lambda request: request.defer(), name="never")
        return tools.Store(service, "t")

    (a,), client = await services(live, build, 1)
    node, store = client.node, tools.Store(client, "t")
    session, _ = await open_elsewhere(node, timeout=3)

    async def read_news() -> None:
        async with tools.News(node, "n").subscribe() as postings:
            await anext(postings)

    async def write() -> None:
        async with store.transaction() as transaction:
            await transaction.put("k", 2)

    async with a.tool.transaction() as first, tools.Service(node, "own", rejoin=True) as own:
        await first.put("k", 1)
        calls = {
            "put": write(),
            "snapshot": store.snapshot(),
            "news": read_news(),
            "entry": client.call("never"),
            "destinations": tools.Destinations(node, ["s"]).call("never"),
            "no members": tools.Client(node, "absent", wait=True).call("any"),
            "until": own.until(lambda: False),
        }
        with session.use():
            waits = {name: asyncio.create_task(call) for name, call in calls.items()}
        await asyncio.sleep(0.5)
        live.cut(3)
        await asyncio.sleep(4)
        ends = {name: each.done() and type(each.exception()) for name, each in waits.items()}
        assert ends == dict.fromkeys(waits, tools.LockLost)
