"""What becomes of an assertion that a tool catches, that is only a value, or that a context manager catches."""

import asyncio
import contextlib

import msgspec
import pytest

from vsync import Excluded, Refused, tools
from vsync.testing import SteppedCluster, replay, search, simulate


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


# -- In a tool ----------------------------------------------------------------------------------

checks = []


def check(*_) -> None:
    checks.append(True)
    raise AssertionError("overdrawn")


async def check_later(*_) -> None:
    check()


class Checked(msgspec.Struct):
    __post_init__ = check


def takes_checked(argument: Checked) -> None:
    pass


def serves_checked(request: tools.Request[Checked]) -> None:
    pass


def serving(declare, method="send"):
    async def main(node) -> None:
        declare(service := tools.Service(node, "s"))
        async with service:
            with contextlib.suppress(tools.EntryFailed):
                await getattr(service, method)("e", {})
            await asyncio.sleep(0.2)

    return main


def scheduling(action):
    async def main(node) -> None:
        service = tools.Service(node, "s")
        tools.Scheduler(tools.Clock(service), "audits", action)
        client = tools.Scheduler(tools.Clock(tools.Client(node, "s")), "audits")  # it does not check the argument
        async with service:
            await client.set("nightly", 0, {})
            await asyncio.sleep(0.2)

    return main


def launching(start=None):
    async def main(node) -> None:
        async with tools.Launcher(node, {"audit": check_later}, always=[] if start else ["audit"]):
            if start:
                await start(node, "audit")
            await asyncio.sleep(0.2)

    return main


FAILING = {
    "plain entry": serving(lambda service: service.entry(check, name="e")),
    "async entry": serving(lambda service: service.entry(check_later, name="e")),
    "plain action": scheduling(check),
    "async action": scheduling(check_later),
    "launch": launching(tools.launch),
}
PASSING = {
    "entry with a caller": serving(lambda service: service.entry(check, name="e"), "call"),
    "update": serving(lambda service: service.entry(check, name="e", requires="abcast", updates=True)),
    "filter": serving(lambda service: (service.entry(id, name="e"), service.filter(check))),
    "participants": serving(lambda service: tools.coordinated(service, name="e", participants=check)(id)),
    "decoder of an entry": serving(lambda service: service.entry(serves_checked, name="e")),
    "decoder of an action": scheduling(takes_checked),
    "always": launching(),
    "start_program": launching(tools.start_program),
}


@pytest.mark.parametrize("place", FAILING | PASSING)
def test_an_assertion_in_a_tool_fails_the_run_and_its_replay_unless_it_may_be_meant(place) -> None:
    """It is meant if it rejects a request, or ends a program whose end somebody hears of."""
    main = (FAILING | PASSING)[place]
    for run in (lambda: simulate(main, nodes=1, journal="journal"), lambda: replay(main, "journal")):
        checks.clear()
        with pytest.raises(AssertionError, match="overdrawn") if place in FAILING else contextlib.nullcontext():
            run()
        assert checks


def scheduling_at_the_end(action, end, seconds: float):
    """Node 1 schedules the action for `seconds` later, and calls `end` in its block. The others join after 3 s."""

    async def main(node) -> None:
        async def act(_) -> None:
            await asyncio.sleep(1)
            await action(node)

        scheduler = tools.Scheduler(clock := tools.Clock(service := tools.Service(node, "s")), "audits", act)
        await asyncio.sleep({1: 0, 2: 3, 3: 3.5}[node.number])
        with contextlib.suppress(tools.LockLost):
            async with service:
                if node.number == 1:
                    await scheduler.set("nightly", await clock.now() + seconds)
                    await end(service)
                await service.serve()

    return main


async def is_stopped(service) -> None:
    await asyncio.sleep(4.5)
    service.stop()


async def loses_a_lock(service) -> None:
    raise tools.LockLost("the lease is lost")


@pytest.mark.parametrize(("end", "seconds"), [(is_stopped, 4), (loses_a_lock, 0.5)])
@pytest.mark.parametrize("nodes", [1, 3])
def test_an_assertion_in_an_action_fails_the_run_even_after_the_end_of_the_block(end, seconds, nodes: int) -> None:
    """Whether or not there is a next member to run the action again."""

    async def action(node) -> None:
        assert node.number != 1, "overdrawn"

    main = scheduling_at_the_end(action, end, seconds)
    with pytest.raises(AssertionError, match="overdrawn"):
        simulate(main, nodes=nodes, seconds=7, journal="n.journal")


@pytest.mark.parametrize(("end", "seconds"), [(is_stopped, 4), (loses_a_lock, 0.5)])
def test_another_error_after_the_end_of_the_block_passes_and_the_next_member_runs_the_action(end, seconds) -> None:
    """The block may have closed what the action needs."""
    ran = []

    async def action(node) -> None:
        ran.append(node.number)
        if node.number == 1:
            raise OSError("the database is closed")

    main = scheduling_at_the_end(action, end, seconds)
    simulate(main, seconds=7, journal="n.journal")
    assert ran == [1, 2]
    replay(main, "n.journal")
    assert ran == [1, 2, 1]


def test_a_crash_does_not_excuse_an_assertion_that_is_leaving_an_action() -> None:
    """A crash ends the member's block too, but the assertion has failed before that."""

    async def close() -> None:
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(100)
        await asyncio.sleep(0.1)

    async def action(node) -> None:
        async with contextlib.AsyncExitStack() as cleanups:
            cleanups.push_async_callback(close)
            check()

    async def crash(cluster) -> None:
        await asyncio.sleep(2)
        cluster.crash(1)

    with pytest.raises(AssertionError, match="overdrawn"):
        simulate(scheduling_at_the_end(action, tools.Service.serve, 0), nodes=1, faults=crash, seconds=3)


# -- As a value ---------------------------------------------------------------------------------


async def asks_in_a_callback(node) -> None:
    asyncio.create_task(check_later()).add_done_callback(lambda task: task.exception())
    await asyncio.sleep(0.1)


async def cancels_and_gathers(node) -> None:
    task = asyncio.create_task(check_later())
    await asyncio.sleep(0.1)
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)


async def raises_the_value(node) -> None:
    (error,) = await asyncio.gather(check_later(), return_exceptions=True)
    with contextlib.suppress(AssertionError):
        raise error


async def asks_after_catching(node) -> None:
    with contextlib.suppress(AssertionError):
        await (task := asyncio.create_task(check_later()))
    assert task.exception()


async def asks_in_a_task_group(node) -> None:
    with contextlib.suppress(ExceptionGroup):
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(check_later()).add_done_callback(lambda task: task.exception())


RUNS = {
    "simulate": lambda main: simulate(main, nodes=2),
    "search": lambda main: search(main, runs=2, faults=0, seconds=0.2),
    "stepped": lambda main: step_through(main),
}


def step_through(main) -> None:
    with SteppedCluster(main, nodes=1) as stepped:
        stepped.wait(1)


@pytest.mark.parametrize("run", RUNS)
@pytest.mark.parametrize("main", [asks_in_a_callback, cancels_and_gathers])
def test_an_assertion_that_is_only_taken_as_a_value_fails_the_run(main, run: str) -> None:
    """The error says how to expect one."""
    with pytest.raises(AssertionError, match=r"(?s)overdrawn.*around an await of the task"):
        RUNS[run](main)


def test_the_error_says_that_raising_an_assertion_in_a_group_does_not_count() -> None:
    async def main(node) -> None:
        with contextlib.suppress(ExceptionGroup):
            raise ExceptionGroup("invalid orders", await asyncio.gather(check_later(), return_exceptions=True))

    with pytest.raises(AssertionError, match=r"(?s)overdrawn.*ExceptionGroup that you raise"):
        RUNS["simulate"](main)


@pytest.mark.parametrize("run", RUNS)
@pytest.mark.parametrize("main", [raises_the_value, asks_after_catching, asks_in_a_task_group])
def test_an_assertion_that_is_raised_again_and_caught_passes(main, run: str) -> None:
    checks.clear()
    RUNS[run](main)
    assert checks


# -- In a context manager, during a crash -------------------------------------------------------


@contextlib.contextmanager
def catching():
    with contextlib.suppress(AssertionError):
        yield


class Catching:
    def __enter__(self) -> None:
        pass

    def __exit__(self, kind, error, traceback) -> bool:
        return kind is AssertionError


@contextlib.contextmanager
def retrying():
    with contextlib.suppress(Excluded, Refused):
        yield


async def leaves_a_group(node) -> None:
    async with node.join("g"):
        await asyncio.sleep(0.7 - asyncio.get_running_loop().time())
        check()


async def calls_the_dead_node(node) -> None:
    try:
        await leaves_a_group(node)
    finally:
        await node.lookup("g")


async def sends_to_a_lost_group(node) -> None:
    async with node.join("h") as group:
        try:
            await leaves_a_group(node)
        finally:
            await group.abcast("over")


async def cleans_up_slowly(node) -> None:
    try:
        await leaves_a_group(node)
    finally:
        await asyncio.sleep(100)


async def in_main(node, work) -> None:
    await work()


async def in_a_task(node, work) -> None:
    await asyncio.wait([asyncio.create_task(work())])


async def in_an_entry(node, work) -> None:
    async with node.spawn() as other:
        (service := tools.Service(other, "s")).entry(lambda request: work(), name="e")
        async with service:
            await service.send("e")
            await asyncio.sleep(100)


async def crash_while_it_leaves(cluster) -> None:
    await asyncio.sleep(0.5)
    cluster.cut(1)
    await asyncio.sleep(0.4)
    cluster.crash(1)


@pytest.mark.parametrize("place", [in_main, in_a_task, in_an_entry])
@pytest.mark.parametrize(
    ("manager", "body", "seconds", "fails"),
    [
        (catching, leaves_a_group, 100, False),
        (catching, leaves_a_group, None, False),
        (Catching, leaves_a_group, 100, False),
        (retrying, leaves_a_group, 100, True),
        (retrying, calls_the_dead_node, 100, True),
        (retrying, sends_to_a_lost_group, 100, True),
        (retrying, cleans_up_slowly, 100, True),
    ],
)
def test_a_crash_excuses_an_assertion_only_if_a_manager_catches_it(manager, body, seconds, fails: bool, place) -> None:
    """It does not if the manager catches the error of a call that has replaced the assertion."""

    async def main(node) -> None:
        async def work() -> None:
            with manager():
                await body(node)
            if seconds:
                await asyncio.sleep(seconds)

        async with node.join("g") if node.number != 1 else contextlib.nullcontext():
            await (place(node, work) if node.number == 1 else asyncio.sleep(100))

    def simulated() -> None:
        simulate(main, faults=crash_while_it_leaves, seconds=1, journal="n.journal", on_trace=len)

    for run in (simulated, lambda: replay(main, "n.journal")):
        checks.clear()
        with pytest.raises(AssertionError, match="overdrawn") if fails else contextlib.nullcontext():
            run()
        assert checks
