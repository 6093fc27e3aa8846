"""The work of the tools grows linearly. It is counted in the lines that they and the client execute."""

import asyncio
import collections
import contextlib
import functools
import itertools
import sys
from types import SimpleNamespace

import pytest

from support.effort import one_in
from vsync import tools
from vsync.node.client import outbox
from vsync.testing import simulate
from vsync.tools.locking import stores
from vsync.tools.locking.claims import Claim, SemaphoresMachine
from vsync.tools.locking.lock_table import Lock
from vsync.tools.locking.locks import LocksMachine
from vsync.types import Address

ME = Address.of_site(1).process(1)


@contextlib.contextmanager
def counting(costs: list[int], parts=("tools", "waiters", "client")):
    lines, previous = itertools.count(), sys.gettrace()

    def count_lines(frame, event, argument):
        next(lines)
        return count_lines

    @functools.cache
    def tracer_of(file: str):
        return count_lines if any(each in file for each in parts) else None

    sys.settrace(lambda frame, event, argument: tracer_of(frame.f_code.co_filename))
    try:
        yield
    finally:
        sys.settrace(previous)
    costs.append(next(lines))


def at_once(work, count: int) -> asyncio.Future:
    return asyncio.gather(*(work(f"{number}/") for number in range(count)))


async def waiters_for_a_key(kit, count: int) -> None:
    async def increment(own: int) -> None:
        async with kit.store.transaction() as transaction:
            await transaction.put(f"{own}", 0)
            await transaction.put("hot", (await transaction.get("hot", for_update=True) or 0) + 1)

    await asyncio.gather(*map(increment, range(count)))


async def keys_of_a_transaction(kit, count: int) -> None:
    async with kit.store.transaction() as transaction:
        for key in range(count):
            async with transaction.nested() as child:
                await child.put(f"{key}", 0)


async def waiters_for_a_semaphore(kit, count: int) -> None:
    async def enter() -> None:
        async with kit.doors.hold("door"):
            pass

    await asyncio.gather(*(enter() for _ in range(count)))


async def semaphores_that_are_held(kit, count: int) -> None:
    async with contextlib.AsyncExitStack() as held:
        for name in range(count):
            await held.enter_async_context(kit.doors.hold(f"{name}"))


async def upgrades_of_a_key(kit, count: int) -> None:
    async def increment(_) -> None:
        async with kit.store.transaction() as transaction:
            await transaction.put("hot", (await transaction.get("hot") or 0) + 1)

    async def with_one_retry(_) -> None:
        try:
            await increment(_)
        except tools.Deadlock:
            await increment(_)

    await at_once(with_one_retry, count)


async def concurrent_children(kit, count: int) -> None:
    async def put(key: str) -> None:
        async with transaction.nested() as child:
            await child.put(key, 0)

    async with kit.store.transaction() as transaction:
        await at_once(put, count)


async def children_on_one_key(kit, count: int) -> None:
    async def increment(parent, own: str) -> None:
        async with parent.nested() as child:
            await child.put("hot", (await child.get("hot", for_update=True) or 0) + 1)
            await child.put(own, 0)

    async with kit.store.transaction() as transaction:
        await at_once(functools.partial(increment, transaction), count)


async def children_that_abort(kit, count: int) -> None:
    async def give_up(parent, _) -> None:
        with contextlib.suppress(KeyError):
            async with parent.nested() as child:
                await child.put("hot", await child.get("hot", for_update=True) or 1)
                raise KeyError

    async with kit.store.transaction() as transaction:
        await at_once(functools.partial(give_up, transaction), count)


async def children_of_two_transactions_on_one_key(kit, count: int) -> None:
    await at_once(lambda _: children_on_one_key(kit, count), 2)


async def calls_of_the_node(kit, count: int) -> None:
    await at_once(kit.node.lookup, count)


async def watches(kit, count: int) -> None:
    revision = await kit.map.put("", 0)
    await at_once(lambda key: kit.map.put(key, 0), count)
    records = await at_once(lambda key: anext(kit.map.watch(key, after=revision)), count)
    assert [each.key for each in records] == [f"{number}/" for number in range(count)]


async def waiters_for_topics(kit, count: int) -> None:
    waiting = at_once(lambda key: kit.board.wait_for(f"{key}{count}"), count)
    await at_once(lambda key: kit.board.post(f"{key}{count}", 0), count)
    await waiting


async def jobs_that_are_given_back(kit, count: int) -> None:
    async def fail(job: str) -> None:
        await kit.queue.put(job, attempts=1)
        with contextlib.suppress(KeyError):
            async with kit.queue.take():
                raise KeyError
        await asyncio.sleep(0)
        await kit.queue.counts()

    await at_once(fail, count)


def costs_of(work, counts=(15, 150), **named) -> list[int]:
    async def main(node) -> list[int]:
        service, costs = tools.Service(node, "s"), []
        kit = SimpleNamespace(node=node, store=tools.Store(service, "t", int), doors=tools.Semaphores(service))
        kit.map, kit.queue, kit.board = (tool(service, "x") for tool in (tools.Map, tools.Queue, tools.Board))
        async with service:
            for count in counts:
                with counting(costs, **named):
                    await work(kit, count)
                    await service.caught_up()
        return costs

    return simulate(main, nodes=1).results[1]


@pytest.mark.parametrize(
    "work",
    one_in(
        6,
        [
            waiters_for_a_key,
            keys_of_a_transaction,
            waiters_for_a_semaphore,
            semaphores_that_are_held,
            upgrades_of_a_key,
            concurrent_children,
            children_on_one_key,
            children_that_abort,
            children_of_two_transactions_on_one_key,
            calls_of_the_node,
            waiters_for_topics,
        ],
    ),
)
def test_ten_times_as_many_cost_at_most_twelve_times_as_much(work) -> None:
    """On one member."""
    few, many = costs_of(work)
    assert 5 * few < many <= 12 * few


@pytest.mark.long
def test_the_work_of_a_node_for_a_process_does_not_grow_with_the_other_processes() -> None:
    """Each is a client, and waits for the same lock. The lines of all layers count."""

    async def clients(kit, count: int) -> None:
        async def enter(_) -> None:
            async with kit.node.spawn() as process, tools.Semaphores(tools.Client(process, "s")).hold("door"):
                pass

        await at_once(enter, count)

    few, many = costs_of(clients, parts=("vsync",))
    assert 5 * few < many <= 11 * few


def test_a_watch_does_not_read_the_changes_of_other_keys() -> None:
    """Each of many has one change to find."""
    few, many = costs_of(watches, (20, 200), parts=("map_",))
    assert many <= 12 * few


def test_a_call_of_a_queue_waits_once_for_all_jobs_that_are_given_back() -> None:
    """It does not look at each."""
    few, many = costs_of(jobs_that_are_given_back, (8, 80), parts=("queues",))
    assert many <= 12 * few


def test_concurrent_puts_stay_batched_and_linear_under_backpressure(monkeypatch) -> None:
    """Virtual time stands still during an iteration, so here each one has taken too long from the start."""
    for name, value in (("YIELD_AFTER_SECONDS", 0), ("UNACKNOWLEDGED_BYTES_MAX", 1000), ("BATCH_BYTES_MAX", 2000)):
        monkeypatch.setattr(outbox, name, value)

    async def puts(kit, count: int) -> None:
        before = kit.node._process.outbox.batches
        await at_once(lambda key: kit.map.put(key, 0), count)
        assert kit.node._process.outbox.batches - before < count / 3

    few, many = costs_of(puts, (100, 1000))
    assert many <= 12 * few


def same_keys(keys):
    return [(family, key) for key in keys for family in (1, 2, 3, 4)]


def opposite_orders(keys):
    return [request for one, other in zip(keys, keys[::-1], strict=True) for request in ((1, one), (2, other))]


def many_holders(keys):
    return [*enumerate(keys, 1), *((len(keys) + 1, key) for key in keys)]


def scan_behind_writers(keys):
    return [*enumerate(keys, 1), (len(keys) + 1, "")]


@pytest.mark.parametrize("requests", [same_keys, opposite_orders, many_holders, scan_behind_writers])
def test_the_work_for_a_lock_does_not_grow_with_the_other_requests_of_its_transaction(requests) -> None:
    """Transactions ask for all their keys at once, and then end in turn. The empty key stands for a scan."""
    costs = []
    for count in (20, 200):
        machine, asked = LocksMachine(), requests([f"{key}" for key in range(count)])
        with counting(costs):
            for family, key in asked:
                machine.ask(Lock(ME, (family,), key, bool(key), is_prefix=not key))
            for family in dict(asked):
                machine.end(ME, (family,), commits=True)
    assert costs[1] <= 12 * costs[0]


def ask(machine: SemaphoresMachine, name: str, task: int, permits: int = 1) -> tuple:
    """Return the arguments of its release."""
    machine.p(name, claim := Claim(ME, machine.tokens + 1, task, permits, True))
    return name, ME, claim.number


def cancelled_waits_behind_a_chain(machine, count: int) -> None:
    for task in range(count):
        ask(machine, f"{task}", task), ask(machine, f"{task - 1}", task)
    for request in [ask(machine, f"{count - 1}", count + task) for task in range(count)]:
        machine.v(*request)


def a_chain_that_grows_by_pairs(machine, count: int) -> None:
    for task in range(2 * count + 1):
        ask(machine, f"{task}", task)
    for task in range(1, 2 * count, 2):
        ask(machine, f"{task}", task + 1), ask(machine, f"{task - 1}", task)


def waits_for_holders_that_all_wait(machine, count: int) -> None:
    ask(machine, "door", -1)
    for task in range(count):
        ask(machine, "pool", task, count), ask(machine, "door", task)
    for task in range(count, 2 * count):
        ask(machine, f"{task}", task), ask(machine, f"{task}", -task), ask(machine, "pool", task, count)


def waits_of_a_task_with_many_locks(machine, count: int) -> None:
    ask(machine, "a", 1), ask(machine, "b", 2), ask(machine, "a", 2)
    for name in range(count):
        ask(machine, f"{name}", 3), machine.v(*ask(machine, "b", 3))


@pytest.mark.parametrize(
    "work",
    [
        cancelled_waits_behind_a_chain,
        a_chain_that_grows_by_pairs,
        waits_for_holders_that_all_wait,
        waits_of_a_task_with_many_locks,
    ],
)
def test_the_search_for_deadlocks_among_semaphores_is_linear(work) -> None:
    """None of these has a deadlock."""
    costs = []
    for count in (20, 200):
        with counting(costs):
            work(SemaphoresMachine(), count)
    assert costs[1] <= 12 * costs[0]


def test_first_locks_that_are_taken_at_once_wait_for_their_watermarks_together() -> None:
    """They all raise the same ones, which are not complete until the other node has them."""

    def cost_of(count: int) -> int:
        async def main(node) -> list[int]:
            async def enter(name: str) -> None:
                async with doors.hold(name, session=session):
                    pass

            doors, costs = tools.Semaphores(service := tools.Service(node, "s")), []
            if node.number == 2:
                async with service, tools.Session(node) as session:
                    with counting(costs, parts=("watermarks",)):
                        await at_once(enter, count)
            return costs

        return simulate(main, nodes=2).results[2][0]

    assert cost_of(50) <= 12 * cost_of(5)


async def small_scans(kit, count: int) -> None:
    async with kit.store.transaction() as transaction:
        await at_once(lambda key: transaction.put(key, 0), count)
        await at_once(transaction.scan, count)
    async with kit.store.transaction() as transaction:
        assert await at_once(transaction.scan, count) == [{f"{number}/": 0} for number in range(count)]


async def pages_of_a_scan(kit, count: int) -> None:
    async with kit.store.transaction() as transaction:
        await at_once(lambda key: transaction.put(key, 0), count)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(stores, "PAGE_BYTES", 1)
        assert len(await tools.Store(tools.Client(kit.node, "s"), "t", int).snapshot()) == count


async def topics_of_a_board(kit, count: int) -> None:
    await at_once(lambda topic: kit.board.add(topic, 0), count)
    await at_once(kit.board.postings, count)


async def reads_beside_postings(kit, count: int) -> None:
    await kit.board.post(f"topic {count}", 0)
    await at_once(lambda _: kit.board.add(f"topic {count}", 0), count)
    assert await at_once(lambda _: kit.board.read(f"topic {count}"), count) == [{f"topic {count}": 0}] * count


async def cancelled_requests(kit, count: int) -> None:
    async def give_up() -> None:
        async with kit.store.transaction() as transaction:
            waiting = at_once(transaction.get, count)
            await asyncio.sleep(0.01)
            waiting.cancel()
            await asyncio.gather(waiting, return_exceptions=True)
            await at_once(lambda key: transaction.get(f"other {key}"), count)

    async with kit.store.transaction() as holder:
        await at_once(lambda key: holder.put(key, 0), count)
        await asyncio.create_task(give_up())


async def children_of_a_holder(kit, count: int) -> None:
    async def enter(_) -> None:
        async with kit.doors.hold("door"):
            pass

    async with contextlib.AsyncExitStack() as held:
        for name in range(count):
            await held.enter_async_context(kit.doors.hold(f"{name}"))
        await kit.doors.acquire("door", detached=True)
        asyncio.get_running_loop().call_later(0.06, kit.doors.release, "door")
        await at_once(enter, count)


async def releases_beside_holders(kit, count: int) -> None:
    held, done = asyncio.Barrier(count + 1), asyncio.Event()

    async def keep(_) -> None:
        async with kit.doors.hold("door", permits=2 * count):
            await held.wait()
            await done.wait()

    keepers = at_once(keep, count)
    await held.wait()
    await at_once(lambda _: kit.doors.acquire("door", permits=2 * count, detached=True), count)
    for _ in range(count):
        kit.doors.release("door")
    done.set()
    await keepers


async def releases_for_tasks_that_have_ended(kit, count: int) -> None:
    async def keep(_) -> None:
        await kit.doors.acquire("door", permits=2 * count)
        await held.wait()
        await done.wait()
        kit.doors.release("door")

    held, done = asyncio.Barrier(count + 1), asyncio.Event()
    keepers = at_once(keep, count)
    await held.wait()
    await at_once(lambda _: kit.doors.acquire("door", permits=2 * count), count)
    for _ in range(count):
        kit.doors.release("door")
    done.set()
    await keepers


async def separate_deadlocks(kit, count: int) -> None:
    async def cross(first: str, second: str, delay: float) -> None:
        async with kit.doors.hold(first):
            await asyncio.sleep(delay)
            with pytest.raises(tools.Deadlock):
                await kit.doors.acquire(second)

    await at_once(lambda name: asyncio.gather(cross(name, f"{name}b", 0.01), cross(f"{name}b", name, 0.02)), count)


async def observers_of_elections(kit, count: int) -> None:
    observers = [tools.Election(kit.doors, f"{count} {number}").observe() for number in range(count)]
    await asyncio.gather(*map(anext, observers))
    waiting = asyncio.gather(*map(anext, observers))
    await asyncio.sleep(0.01)
    await at_once(lambda key: kit.doors.acquire(f"{key}{count}"), count)
    waiting.cancel()
    await asyncio.gather(waiting, return_exceptions=True)


async def sessions_of_a_process(kit, count: int) -> None:
    async with contextlib.AsyncExitStack() as sessions:
        for _ in range(count):
            await kit.map.put("k", 0, ephemeral=await sessions.enter_async_context(tools.Session(kit.node)))


async def clients_that_fail(kit, count: int) -> None:
    async with contextlib.AsyncExitStack() as processes:
        for name in range(count):
            client = tools.Client(await processes.enter_async_context(kit.node.spawn()), "s")
            await tools.Semaphores(client).acquire(f"{name}", free_on_failure=True)
    await asyncio.sleep(0.1)


async def processes_that_crash(kit, count: int) -> None:
    processes = [await kit.node.spawn().__aenter__() for _ in range(2 * count)]
    for name, process in enumerate(processes):
        await tools.Semaphores(tools.Client(process, "s")).acquire(f"{name}", free_on_failure=True)
    for process in processes:
        process.abort()
    await asyncio.sleep(0.1)


@pytest.mark.parametrize(
    "work",
    one_in(
        5,
        [
            small_scans,
            pages_of_a_scan,
            topics_of_a_board,
            reads_beside_postings,
            cancelled_requests,
            children_of_a_holder,
            releases_beside_holders,
            releases_for_tasks_that_have_ended,
            separate_deadlocks,
            observers_of_elections,
            sessions_of_a_process,
            clients_that_fail,
            processes_that_crash,
        ],
    ),
)
def test_no_function_does_quadratic_work(work) -> None:
    """In a sum over all functions, a small quadratic part would show only at sizes that take too long for a test."""
    few, many = costs = [collections.Counter(), collections.Counter()]
    parts = "vsync/tools", "node/server", "waiters", "state_transfer"

    async def counted(kit, count: int) -> None:
        lines = costs.pop(0)

        def count_line(frame, event, argument):
            lines[frame.f_code] += 1
            return count_line

        @functools.cache
        def tracer_of(file: str):
            return count_line if any(each in file for each in parts) else None

        sys.settrace(lambda frame, event, argument: tracer_of(frame.f_code.co_filename))
        await work(kit, count)

    costs_of(counted, (5, 20))
    assert many.total() > few.total()
    assert [code.co_qualname for code, lines in many.items() if lines > max(9 * few[code], 200)] == []
