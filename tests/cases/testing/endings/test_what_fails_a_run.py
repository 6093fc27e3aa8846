"""A simulation swallows no failure of the application, and invents none."""

import asyncio
import contextlib

import pytest

from vsync import Excluded, InputError, tools
from vsync.testing import COUNTER, History, SteppedCluster, Undecided, check_linearizable, replay, search, simulate
from vsync.testing.nodes_machine import NodesMachine


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


async def fail_soon(node, error: Exception) -> None:
    await asyncio.sleep(0.7 - asyncio.get_running_loop().time() if node.number == 1 else 100)
    raise error


async def in_a_group(node, error) -> None:
    async with node.join("g"):
        await fail_soon(node, error)


async def in_a_service(node, error) -> None:
    keys = tools.Map(service := tools.Service(node, "s"), "keys")
    async with service:
        await keys.put(str(node.number), 1, ephemeral=True)
        await fail_soon(node, error)


async def with_a_lock(node, error) -> None:
    client = tools.Service(node, "s") if node.number == 2 else tools.Client(node, "s", wait=True)
    locks = tools.Semaphores(client)
    if node.number == 2:
        await client.serve()
    async with tools.Session(node) as session, locks.hold(str(node.number), session=session):
        await fail_soon(node, error)


async def with_a_key(node, error) -> None:
    client = tools.Service(node, "s") if node.number == 2 else tools.Client(node, "s", wait=True)
    keys = tools.Map(client, "keys")
    if node.number == 2:
        await client.serve()
    await keys.put(str(node.number), 1, ephemeral=True)
    await fail_soon(node, error)


async def in_a_child_task(node, error) -> None:
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(in_a_group(node, error))


async def in_gather(node, error) -> None:
    await asyncio.gather(asyncio.sleep(100), in_a_group(node, error))


async def in_wait_for(node, error) -> None:
    await asyncio.wait_for(in_gather(node, error), 100)


async def in_wait(node, error) -> None:
    tasks = [asyncio.create_task(each) for each in (asyncio.sleep(100), in_a_group(node, error))]
    await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    tasks[1].result()


async def in_a_generator(node, error) -> None:
    async def values():
        yield await in_a_group(node, error)

    async with contextlib.asynccontextmanager(values)():
        pass


async def in_shield(node, error) -> None:
    await asyncio.shield(in_a_group(node, error))


async def in_as_completed(node, error) -> None:
    for each in asyncio.as_completed([asyncio.sleep(100), in_a_group(node, error)]):
        await each


async def as_a_cause(node, error) -> None:
    try:
        await in_a_group(node, ValueError())
    except ValueError as cause:
        raise error from cause


async def beside_a_member(node, error) -> None:
    async with asyncio.TaskGroup() as tasks, node.join("g"):
        tasks.create_task(fail_soon(node, error))
        await asyncio.Event().wait()


async def before_a_slow_cleanup(node, error) -> None:
    try:
        await fail_soon(node, error)
    finally:
        await asyncio.sleep(100)


def partition_and_kill(main, *, by_the_end: bool) -> None:
    """Node 1 is killed while it waits for the others, of whose loss it does not know yet."""

    async def faults(cluster) -> None:
        await asyncio.sleep(0.5)
        cluster.cut(1)
        if not by_the_end:
            await asyncio.sleep(0.4)
            cluster.crash(1)

    simulate(main, faults=faults, seconds=1, on_trace=len)


PLACES = [(each, KeyError) for each in (in_a_group, in_a_service, in_a_child_task, beside_a_member)]
PLACES += [(each, KeyError) for each in (in_gather, in_wait_for, in_wait, as_a_cause)]
PLACES += [(each, KeyError) for each in (in_a_generator, in_shield, in_as_completed)]
PLACES += [(with_a_lock, KeyError), (with_a_key, KeyError), (before_a_slow_cleanup, AssertionError)]


@pytest.mark.parametrize("by_the_end", [False, True])
@pytest.mark.parametrize(("work", "kind"), PLACES)
def test_a_kill_does_not_hide_an_exception_that_is_on_its_way_out(work, kind, by_the_end: bool) -> None:
    """Neither a crash does, nor the end of the run."""
    with pytest.raises((kind, ExceptionGroup), match="at node 1") as caught:
        partition_and_kill(lambda node: work(node, kind("planted")), by_the_end=by_the_end)
    assert "planted" in repr(caught.value)


@pytest.mark.parametrize(("work", "kind"), [*PLACES, (fail_soon, AssertionError)])
def test_an_exception_that_the_application_catches_is_no_failure_at_a_kill(work, kind) -> None:
    """Nor does the application survive the kill by catching it."""
    survivors = []

    async def main(node) -> None:
        try:
            await work(node, kind("expected"))
        except Exception:
            await asyncio.sleep(100 if work in (fail_soon, with_a_key) else 0.01)
            survivors.append(node.number)

    partition_and_kill(main, by_the_end=False)
    assert not survivors


def test_an_exception_that_gather_returns_is_no_failure_at_a_kill() -> None:
    """The program has asked for it as a result."""

    async def main(node) -> None:
        await asyncio.gather(asyncio.sleep(100), in_a_group(node, KeyError()), return_exceptions=True)

    partition_and_kill(main, by_the_end=False)


def test_a_stop_does_not_hide_an_exception_that_is_on_its_way_out() -> None:
    """An assertion fails the run. Another exception might have been caught by a manager, so the run is undecided."""

    async def faults(cluster) -> None:
        await asyncio.sleep(0.5)
        cluster.cut(1)
        await asyncio.sleep(0.4)
        cluster.crash(2, 3)
        await cluster.stop(1)

    with pytest.raises(AssertionError, match="planted"):
        simulate(lambda node: in_a_group(node, AssertionError("planted")), faults=faults, seconds=60)
    with pytest.raises(Undecided, match=r"stopping node 1 has interrupted KeyError\('planted'\)"):
        simulate(lambda node: in_a_group(node, KeyError("planted")), faults=faults, seconds=60)


async def catches_it(work) -> None:
    with contextlib.suppress(KeyError):
        await work


async def catches_its_group(work) -> None:
    with contextlib.suppress(ExceptionGroup):
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(work)


async def keeps_its_task_in_a_set(work) -> None:
    kept = {task := asyncio.create_task(work)}
    task.add_done_callback(kept.discard)
    await asyncio.sleep(3)


async def takes_it_as_a_value(work) -> None:
    await asyncio.gather(work, return_exceptions=True)


async def has_it_in_a_group(work) -> None:
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(work)


async def catches_it_from_its_group(work) -> None:
    try:
        await has_it_in_a_group(work)
    except* KeyError:
        pass


@pytest.mark.parametrize("run", [catches_it, catches_its_group, catches_it_from_its_group])
def test_a_stop_leaves_no_doubt_about_an_exception_that_would_have_been_caught(run) -> None:
    stop_while_it_raises(run)


@pytest.mark.parametrize("run", [has_it_in_a_group, asyncio.gather, keeps_its_task_in_a_set, takes_it_as_a_value])
def test_a_stop_does_not_hide_the_exception_of_another_task(run) -> None:
    """Without a handler, nothing shows that ``main`` would never have raised it."""
    with pytest.raises(Undecided, match=r"stopping node 1 has interrupted KeyError"):
        stop_while_it_raises(run)


def stop_while_it_raises(run) -> None:
    class Connection(contextlib.AbstractAsyncContextManager):
        async def __aexit__(self, *error) -> None:
            await asyncio.sleep(1)

    async def work() -> None:
        async with Connection():
            raise KeyError("expected")

    async def faults(cluster) -> None:
        await asyncio.sleep(0.5)
        await cluster.stop(1)

    simulate(lambda node: run(work()), nodes=1, faults=faults, seconds=60)


def test_arguments_with_which_nothing_is_tested_are_refused() -> None:
    """The message says what to pass instead."""
    with pytest.raises(InputError, match="give faults= a number"):
        search(idle, faults=idle)
    with pytest.raises(InputError, match="makes no run"):
        search(idle, runs=0, at_end=id)
    with pytest.raises(InputError, match="no node 0"), OneNode() as state:
        state.call(0, idle)


class OneNode(NodesMachine):
    nodes = 1

    async def main(self, node) -> None:
        pass


def test_a_stray_cancellation_fails_the_run() -> None:
    """It would skip all later assertions of ``main``, of ``faults`` or of a call."""

    async def stray(*_) -> None:
        future = asyncio.get_running_loop().create_future()
        future.cancel()
        await future

    async def after_a_failed_child(node) -> None:
        with contextlib.suppress(ExceptionGroup):
            await in_a_child_task(node, KeyError())
        await stray()

    for main in (stray, after_a_failed_child):
        with pytest.raises(RuntimeError, match="main raised CancelledError"):
            simulate(main, nodes=1)
    with pytest.raises(RuntimeError, match="faults raised CancelledError"):
        simulate(lambda node: node.ready(), nodes=1, faults=stray, seconds=60)
    with pytest.raises(RuntimeError, match="function raised CancelledError"), OneNode() as state:
        state.call(1, stray)


def test_a_machine_may_check_its_history_before_a_call_has_returned() -> None:
    """An invariant does that."""
    history = History()
    with OneNode():
        operation = history.invoke(1, "add", 1)
        check_linearizable(history, COUNTER).require()
        operation.ok(1)
        check_linearizable(history, COUNTER).require()


def test_a_main_that_has_returned_is_not_restarted_for_its_lost_keys() -> None:
    """Under ``vsync.run``, the program would be over."""
    returned = []

    async def main(node) -> None:
        client = tools.Service(node, "s") if node.number == 1 else tools.Client(node, "s", wait=True)
        keys = tools.Map(client, "keys")
        if node.number == 1:
            await client.serve()
        await keys.put(str(node.number), 1, ephemeral=True)
        returned.append(node.number)

    async def faults(cluster) -> None:
        await asyncio.sleep(1)
        cluster.cut(2)
        await asyncio.sleep(15)
        cluster.heal()

    simulate(main, faults=faults, seconds=22)
    assert sorted(returned) == [2, 3]


def test_a_cleanup_that_waits_for_a_killed_task_does_not_fail_the_end_of_the_run() -> None:
    """A real process would not run it at all."""

    async def main(node) -> None:
        try:
            async with tools.Service(node, "s") as service:
                await service.serve()
        finally:
            await asyncio.Event().wait()

    simulate(main, seconds=1)


@pytest.mark.parametrize("is_overdue", [False, True])
@pytest.mark.parametrize("settings", [{}, {"record": "run"}])
def test_the_timers_of_an_application_die_with_it(is_overdue: bool, settings) -> None:
    """Even one that has become due during a pause does."""
    fired, queue = [], asyncio.Queue()
    late = queue.put(3)

    async def main(node) -> None:
        asyncio.get_running_loop().call_at(1, fired.append, node.number)
        if node.number == 3:
            asyncio.get_running_loop().call_at(1, asyncio.create_task, late)

    async def faults(cluster) -> None:
        await asyncio.sleep(0.5)
        cluster.pause(3)
        await asyncio.sleep(1 if is_overdue else 0)
        cluster.crash(3)
        await asyncio.sleep(1)

    simulate(main, faults=faults, **{"seconds": 60} | settings)
    late.close()
    assert sorted(fired) == [1, 2]
    assert queue.empty()


@pytest.mark.parametrize("backs_off", [False, True])
def test_a_retry_loop_does_not_survive_a_kill(backs_off: bool) -> None:
    """Its cleanup calls the dead node, so that ``Excluded`` replaces the cancellation."""
    rounds = []

    async def main(node) -> None:
        keys = tools.Map(service := tools.Service(node, "s"), "keys")
        tools.Recovery(service)
        async with service:
            for _ in range(50):
                try:
                    try:
                        await asyncio.sleep(0.3)
                        rounds.append(asyncio.get_running_loop().time())
                    finally:
                        await keys.put("busy", False)
                except Excluded:
                    if backs_off:
                        await asyncio.sleep(1)

    with SteppedCluster(main, nodes=1, directories=True) as stepped:
        for _ in range(2):  # the second start needs the log that the first had open
            stepped.step(lambda cluster: cluster.start(1))
            stepped.wait(3)
            assert rounds
            rounds.clear()
            stepped.step(lambda cluster: cluster.crash(1))
            stepped.wait(3)
            assert not rounds


@pytest.mark.parametrize("seconds", [0, 0.1])
@pytest.mark.parametrize("around", [lambda work: work, asyncio.gather])
def test_a_slow_cleanup_does_not_lock_the_log_against_a_restart(seconds: float, around) -> None:
    """A real process would not run it at all."""

    async def serve(node) -> None:
        tools.Recovery(service := tools.Service(node, "s"))
        async with service:
            try:
                await asyncio.sleep(100)
            finally:
                await asyncio.sleep(10)

    async def main(node) -> None:
        await around(serve(node))

    async def faults(cluster) -> None:
        await asyncio.sleep(1)
        cluster.crash(1)
        if seconds:
            await asyncio.sleep(seconds)
        cluster.start(1)

    simulate(main, nodes=1, faults=faults, directories=True, seconds=4)


def test_an_exception_that_the_test_is_handling_is_no_failure_of_a_run() -> None:
    """Python makes it the context of each cancellation."""
    try:
        raise AssertionError("of an earlier run")
    except AssertionError:
        simulate(lambda node: asyncio.sleep(100), nodes=1, seconds=1)


def test_main_can_skip_its_test() -> None:
    """The test must not pass without its assertions."""

    async def main(node) -> None:
        pytest.skip("a library is missing")

    with pytest.raises(pytest.skip.Exception):
        simulate(main, nodes=1)


@pytest.mark.long
def test_slow_shutdowns_do_not_time_out_the_step_of_a_machine() -> None:
    """Each node has its 30 seconds, however many stop in one step."""

    class Draining(NodesMachine):
        nodes = 5

        async def main(self, node) -> None:
            try:
                await asyncio.Event().wait()
            finally:
                await asyncio.sleep(25)

    with Draining() as state:
        state.stop([1, 2, 3, 4, 5], then=0)


@pytest.mark.parametrize("fault", [lambda c: c.install_keys(9, keys=["a"]), lambda c: c.backup(9)])
def test_the_keys_and_files_of_an_unknown_node_are_refused(fault) -> None:
    """The test would pass without its fault."""
    with pytest.raises(InputError, match="no node 9"), SteppedCluster(idle, directories=True) as stepped:
        stepped.step(fault)


def test_an_unknown_direction_is_refused() -> None:
    """Its author wants a one-way partition, and would get none."""
    with pytest.raises(InputError, match="unknown direction"), SteppedCluster(idle) as stepped:
        stepped.step(lambda cluster: cluster.cut(1, direction="inbound"))


def test_search_takes_on_trace_as_simulate_does() -> None:
    """It gets the trace of each run."""
    traces = []
    search(idle, runs=2, faults=0, seconds=0, at_end=id, on_trace=traces.append)
    assert len(traces) == 2


def test_more_nodes_than_a_cluster_can_have_are_refused() -> None:
    """They would never be ready."""
    with pytest.raises(InputError, match="at most nodes=128"):
        simulate(idle, nodes=129)


async def overdraw() -> None:
    raise AssertionError("overdrawn")


async def wait_and_ignore() -> None:
    await asyncio.wait([asyncio.create_task(overdraw())], return_when=asyncio.FIRST_EXCEPTION)


async def give_up_on_a_shield() -> None:
    asyncio.shield(overdraw()).cancel()


async def cancel_when_done() -> None:
    task = asyncio.create_task(overdraw())
    await asyncio.sleep(0)
    task.cancel()


async def ask_in_a_callback() -> None:
    asyncio.create_task(overdraw()).add_done_callback(lambda task: task.exception())


async def gather_nested() -> None:
    await asyncio.gather(asyncio.gather(overdraw()), asyncio.shield(overdraw()), return_exceptions=True)


async def ask_for_the_result() -> None:
    (task,), _ = await asyncio.wait([asyncio.create_task(overdraw())])
    with contextlib.suppress(AssertionError):
        task.result()


@pytest.mark.parametrize("place", ["main", "faults"])
@pytest.mark.parametrize(
    ("work", "is_retrieved"),
    [(each, False) for each in (wait_and_ignore, give_up_on_a_shield, cancel_when_done, ask_in_a_callback)]
    + [(gather_nested, False), (ask_for_the_result, True)],
)
def test_only_the_program_can_retrieve_an_assertion(work, is_retrieved: bool, place: str) -> None:
    """It has to raise the error again. It does not count if somebody only looks at it."""
    main, faults = (lambda node: work(), None) if place == "main" else (idle, lambda cluster: work())
    with contextlib.nullcontext() if is_retrieved else pytest.raises(AssertionError, match="overdrawn"):
        simulate(main, nodes=1, faults=faults, seconds=60, on_trace=len)


def test_a_test_may_retrieve_the_error_of_its_own_task_after_a_crash() -> None:
    """The test is still alive."""

    async def faults(cluster) -> None:
        task = cluster.run_at(1, overdraw())
        await asyncio.sleep(0.1)
        cluster.crash(1)
        await asyncio.sleep(0.1)
        with pytest.raises(AssertionError, match="overdrawn"):
            await task

    simulate(idle, nodes=1, faults=faults, seconds=60)


def test_an_update_that_an_assertion_rejects_does_not_fail_the_run() -> None:
    """Not even if it wants no reply."""

    async def main(node) -> None:
        service = tools.Service(node, "bank")

        @service.entry(requires="abcast", updates=True)
        def withdraw(request) -> None:
            raise AssertionError("overdrawn")

        async with service:
            await service.send("withdraw")
            await asyncio.sleep(0.2)

    simulate(main, nodes=1)


async def idle(node) -> None:
    pass


@pytest.mark.parametrize("where", ["a task", "a timer", "a task whose error is caught"])
def test_a_failed_assertion_that_nobody_sees_fails_the_run_and_its_replay(where) -> None:
    def check() -> None:
        raise AssertionError("overdrawn")

    async def audit() -> None:
        check()

    async def main(node) -> None:
        work = asyncio.get_running_loop().call_later(0.1, check) if where == "a timer" else asyncio.create_task(audit())
        await asyncio.sleep(0.5)
        if "caught" in where:
            with contextlib.suppress(AssertionError):
                await work

    for run in (lambda: simulate(main, nodes=1, journal="journal"), lambda: replay(main, "journal")):
        with contextlib.nullcontext() if "caught" in where else pytest.raises(AssertionError, match="overdrawn"):
            run()


def test_an_assertion_in_a_future_that_nobody_awaits_fails_the_run_and_its_replay() -> None:
    """No task has ended with it."""

    async def main(node) -> None:
        asyncio.get_running_loop().create_future().set_exception(AssertionError("overdrawn"))
        await asyncio.sleep(0.1)

    for run in (lambda: simulate(main, nodes=1, journal="journal"), lambda: replay(main, "journal")):
        with pytest.raises(AssertionError, match="overdrawn"):
            run()
