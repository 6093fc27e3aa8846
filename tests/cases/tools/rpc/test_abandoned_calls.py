"""A call that is given up leaves nothing behind, at its caller or at the members.

The test knows no tool's records. It counts all tasks, all objects of the tools and of a node's processes, and all that
their collections contain. So a new kind of call needs only a line in ``Tools.calls``.
"""

import asyncio
import contextlib
import gc
import random
from collections import Counter, deque
from collections.abc import Mapping

import pytest
from sortedcontainers import SortedList

from support.node_clusters import Live, cluster_test
from support.services import logged_services, serving
from vsync import Node, tools
from vsync.testing import simulate
from vsync.tools.data.queue_outcomes import FREE_INTERRUPTIONS
from vsync.tools.rpc.backlog import ABANDONED_MAX

COUNTED = ("vsync.tools.", "vsync.node.client.", "vsync.node.host.waiters")
KEPT_SECONDS = 65
"""The longest that members keep anything for a caller: the 60 s of an entry, or two periods of a watch's backlog."""


async def enter(block) -> None:
    async with block:
        await asyncio.Event().wait()


async def cancel(*tasks: asyncio.Task) -> None:
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


def using(session: tools.Session | None):
    return session.use() if session else contextlib.nullcontext()


class Tools:
    """The handles of a member or a client."""

    def __init__(self, client: tools.Client) -> None:
        self.client, self.node = client, client.node
        self.map, self.counter = tools.Map(client, "map"), tools.Counter(client, "counter")
        self.empty, self.full = tools.Queue(client, "empty"), tools.Queue(client, "full")
        self.board, self.store = tools.Board(client, "board"), tools.Store(client, "store")
        self.locks = tools.Semaphores(client)
        if isinstance(client, tools.Service):
            client.entry(self.slow)
            client.entry(lambda request: request.defer(), name="deferred")
            tools.coordinated(client, name="action")(self.slow)

    async def slow(self, request: tools.Request) -> int:
        return await asyncio.sleep(1, 1)

    def calls(self, name: str, session: tools.Session | None) -> dict:
        """Nobody has used this ``name`` before, and another process has all that is named "held"."""
        node = self.node
        return {
            "ask": lambda: self.client.ask("slow"),
            "deferred": lambda: self.client.ask("deferred"),
            "action": lambda: self.client.call("action"),
            "list": lambda: tools.Destinations(node, ["s"]).ask("slow"),
            "missing service": lambda: tools.Client(node, name, wait=True).call("slow"),
            "update": self.counter.add,
            "read": self.counter.get,
            "ephemeral key": lambda: self.map.compare_and_set(name, 1, 2, ephemeral=session or not node._spawner),
            "watch": lambda: anext(self.map.watch(name)),
            "board": lambda: self.board.wait_for(name),
            "put": lambda: self.full.put("job", key="held", remember=0),
            "wait for a job": lambda: enter(self.empty.take(session=session)),
            "job": lambda: enter(self.full.take(session=session, backoff=0)),
            "subscribe": lambda: enter(tools.News(node, name).subscribe()),
            "post": lambda: tools.News(node, name).post(1),
            "lead": lambda: enter(tools.Election(node, name).lead()),
            "stand": lambda: enter(tools.Election(node, "held").lead()),
            "observe": lambda: self.observe(tools.Election(node, "held")),
            "lead by a lock": lambda: enter(tools.Election(self.locks, name).lead(session=session)),
            "observe a lock": lambda: self.observe(tools.Election(self.locks, name)),
            "lock": lambda: enter(self.locks.hold(name, session=session)),
            "wait for a lock": lambda: enter(self.locks.hold("held", session=session)),
            "transaction": lambda: self.transact(name, "held"),
            "first write": self.write_in_new_session,
        }

    async def observe(self, election: tools.Election) -> None:
        async for _ in election.observe():
            pass

    async def transact(self, *keys: str) -> None:
        async with self.store.transaction() as transaction:
            for key in keys:
                await transaction.put(key, 1)
            await asyncio.Event().wait()

    async def write_in_new_session(self) -> None:
        async with tools.Session(self.node):
            await self.counter.add()


def size_of(value: object) -> int:
    """The number of items in a collection, and in those that it contains."""
    if isinstance(value, Mapping):
        value = list(value.values())
    return len(value) + sum(map(size_of, value)) if isinstance(value, list | set | deque | SortedList) else 0


def census() -> Counter:
    """Count tasks by their functions, objects by their classes, and items by the attributes that have them."""
    gc.collect()
    counts = Counter(f"task {task.get_coro().__qualname__}" for task in asyncio.all_tasks())
    for each in gc.get_objects():
        kind = type(each)
        # A request counts only in a collection, since the variable of a loop may still name the last one.
        if str(kind.__module__).startswith(COUNTED) and kind is not tools.Request:
            counts[kind.__name__] += 1 + size_of(each)
            for name in (*getattr(each, "__dict__", ()), *getattr(kind, "__slots__", ())):
                counts[f"{kind.__name__}.{name}"] += size_of(getattr(each, name, None))
    return +counts


async def give_up(call, chance: random.Random) -> None:
    """Cancel a call after a few steps of the event loop, in one of its round trips, or when it has long waited."""
    task = asyncio.create_task(call())
    await asyncio.sleep(chance.choice([0, chance.uniform(0, 0.01), chance.uniform(0, 0.05), 0.3]))
    for _ in range(chance.randrange(6)):
        await asyncio.sleep(0)
    task.cancel()
    with contextlib.suppress(asyncio.CancelledError, tools.Unanswered, tools.LockLost):
        await task


class Run:
    """Each node has a member. At the last, the member and a client make the calls, in sessions and outside."""

    def __init__(self, fault: str, rounds: list[range]) -> None:
        self.fault, self.rounds = fault, rounds
        self.nodes = 3 if fault == "too few logs" else 2
        self.counts: list[Counter] = []  # after each round
        self.serving: dict[Node, asyncio.Task] = {}
        self.background: list[asyncio.Task] = []
        self.users: list[tuple[Tools, tools.Session | None]] = []
        self.is_set_up, self.is_over = asyncio.Event(), asyncio.Event()

    async def main(self, node: Node) -> None:
        async with node.spawn() as process, node.spawn() as other:
            member = self.serve(process)
            if node.number == self.nodes:
                await self.set_up(member, *(Tools(tools.Client(each, "s", wait=True)) for each in (node, other)))
            await self.is_over.wait()
            await cancel(*self.background, *self.serving.values())

    def serve(self, process: Node) -> Tools:
        member = Tools(tools.Service(process, "s"))
        tools.Recovery(member.client)
        self.serving[process] = asyncio.create_task(member.client.serve())
        return member

    async def set_up(self, member: Tools, client: Tools, holder: Tools) -> None:
        """What the first call of a kind sets up for all later ones may stay, so this makes the first calls."""
        await holder.full.put("job", key="held", remember=0)
        holds = enter(holder.locks.hold("held")), holder.transact("held"), holder.calls("held", None)["lead"]()
        self.background += map(asyncio.create_task, holds)
        for user in (client, member) if self.fault == "none" else (client,):
            session = tools.Session(user.node)
            self.background.append(asyncio.create_task(enter(session)))
            self.users += (user, None), (user, session)
        await asyncio.sleep(1)
        for user, session in self.users:
            with using(session):
                first = [asyncio.wait_for(call(), 2) for call in user.calls("first", session).values()]
                await asyncio.gather(*first, return_exceptions=True)
            for _ in range(FREE_INTERRUPTIONS + 1):
                await asyncio.gather(asyncio.wait_for(enter(user.full.take(backoff=0)), 0.2), return_exceptions=True)
        self.is_set_up.set()

    async def drive(self, cluster) -> None:
        await self.is_set_up.wait()
        if self.fault == "partition":
            cluster.cut(self.nodes)
        elif self.fault != "none":
            await cancel(*list(self.serving.values())[0 if self.fault == "outage" else 1 :])
        for numbers in self.rounds:
            for number in numbers:
                await self.abandon_one_of_each_kind(number)
            for user, session in self.users if self.fault == "none" else ():
                with using(session):
                    await user.counter.add()  # the members keep a session's last results until its next write
            await asyncio.sleep(KEPT_SECONDS)
            self.counts.append(census())
        self.is_over.set()

    async def abandon_one_of_each_kind(self, number: int) -> None:
        user, session = self.users[number % len(self.users)]
        chance = random.Random(number)
        with using(session):
            await asyncio.gather(*(give_up(call, chance) for call in user.calls(f"name {number}", session).values()))


@pytest.mark.parametrize(
    ("fault", "few", "many"),
    [
        ("partition", 8, 24),
        *(pytest.param(fault, 100, 1000, marks=pytest.mark.long) for fault in ("none", "outage", "partition")),
        *(pytest.param(fault, 8, 24, marks=pytest.mark.long) for fault in ("none", "outage", "too few logs")),
    ],
)
def test_as_much_is_kept_after_many_abandoned_calls_as_after_few(fault: str, few: int, many: int, monkeypatch) -> None:
    """The fault lasts throughout. If it stalls the requests, the few calls reach the bounds on those in flight."""
    if few < 100:
        monkeypatch.setattr("vsync.tools.rpc.backlog.ABANDONED_MAX", 1)
    run = Run(fault, [range(few), range(few, many)])
    gc.freeze()  # so the census skips what other tests have left
    try:
        simulate(run.main, nodes=run.nodes, faults=run.drive, directories=True, seconds=10_000)
    finally:
        gc.unfreeze()
    early, late = run.counts
    tasks = [name for name in early | late if name.startswith("task ")]
    for number, found in ((few, early), (many, late)):
        running = sum(found[name] for name in tasks)
        print(f"{fault}: {running} tasks and {found.total() - running} records after {number} calls of each kind")
    assert not {name: (early[name], late[name]) for name in early | late if early[name] != late[name]}


def test_calls_that_were_held_back_are_sent_in_order_when_the_stall_ends() -> None:
    """Those that were given up while they were held back never take effect."""

    async def main(node: Node) -> None:
        counter = tools.Counter(service := tools.Service(node, "s"), "counter")
        tools.Recovery(service)
        async with service:
            members[node.number] = service, counter
            await service.serve()
        await asyncio.sleep(10)
        await main(node)

    async def drive(cluster) -> None:
        await asyncio.sleep(3)
        for number in (2, 3):
            members[number][0].stop()
        service, counter = members[1]
        await service.until(lambda: len(service.members) == 1)
        for call in [counter.add, counter.get] * 2 * ABANDONED_MAX:
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(call(), 0.05)
        results.extend(await asyncio.gather(counter.add(), counter.add(), counter.get()))

    members, results = {}, []
    simulate(main, faults=drive, directories=True, seconds=18)
    assert results[:2] == [ABANDONED_MAX + 1, ABANDONED_MAX + 2]


@pytest.mark.parametrize("kind", ["watch", "read", "wait_for"])
@cluster_test(3, worlds=("virtual",), remember=True, seconds=100)
async def test_long_polls_are_held_back_only_if_their_answers_are_overdue(live: Live, kind: str) -> None:
    """Abandoned ones delay nobody at a healthy service. While it lacks logs, their answers do not pile up."""

    def build(client: tools.Client) -> tuple[tools.Map, tools.Board]:
        return tools.Map(client, "m"), tools.Board(client, "b")

    async def poll() -> None:
        for _ in range(2 * ABANDONED_MAX):
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(call(), 0.05)

    (survivor, *others), client = await logged_services(live, build)
    values, board = build(client)
    call = {"watch": values.watch().__anext__, "read": board.read, "wait_for": lambda: board.wait_for("t")}[kind]
    await poll()
    await asyncio.wait_for(board.read(), 0.5)
    for each in others:
        each.stop()
        await each.task
    for write in (board.post("t", 1), values.put("k", 1)):
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(write, 0.5)
    await poll()
    await asyncio.sleep(10)
    held = len(survivor._member.gate._held)
    await poll()
    assert len(survivor._member.gate._held) == held
    serving(others[0].node, lambda service: (tools.Recovery(service), build(service)))
    assert await call()


def test_no_call_to_an_entry_of_the_application_is_held_back() -> None:
    """That holds even if the entries are named like those of an item."""

    async def main(node: Node) -> str:
        service = tools.Service(node, "s")
        for name in ("read mail", "update mail"):
            service.entry(lambda request: request.body or request.defer(), name=name)
        async with service:
            for _ in range(ABANDONED_MAX):
                with pytest.raises(TimeoutError):
                    await asyncio.wait_for(service.call("read mail"), 0.05)
            return await service.call("read mail", "now")

    assert simulate(main, nodes=1, seconds=5).results == {1: "now"}


@cluster_test(3, worlds=("virtual",), remember=True, seconds=100)
async def test_calls_of_a_configuration_do_not_pile_up_while_logs_are_missing(live: Live) -> None:
    def build(client: tools.Client) -> tools.Configuration:
        return tools.Configuration(client, "mode", int, 0)

    (survivor, *others), client = await logged_services(live, build)
    for each in others:
        each.stop()
        await each.task
    mode, seen = build(client), []
    survivor.filter(lambda request: seen.append(request.entry))
    for call in [lambda: mode.set(1), mode.get] * (ABANDONED_MAX + 2):
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(call(), 0.1)
    assert Counter(seen) == {"set configuration mode": ABANDONED_MAX, "get configuration mode": ABANDONED_MAX}
