"""The end of a simulation or a replay ends every task, and blames no correct program for what that interrupts."""

import asyncio
import contextlib
import sys

import pytest

from support.effort import one_in
from vsync import Excluded, tools
from vsync.testing import replay, simulate


def simulate_and_replay(main, folder) -> None:
    simulate(main, nodes=1, seconds=1, journal=folder / "journal", on_trace=len)
    replay(main, folder / "journal")


async def stubborn(work) -> None:
    while True:
        try:
            await work()
        except BaseException:
            continue


async def waiting(group) -> None:
    await asyncio.sleep(0.3)


async def sending(group) -> None:
    await group.abcast("beat")  # at a dead node, this raises without waiting
    await asyncio.sleep(0.3)


async def nested(group) -> None:
    while True:
        with contextlib.suppress(BaseException):
            await sending(group)


@pytest.mark.parametrize("around", [lambda work: work, asyncio.gather])
@pytest.mark.parametrize("work", [waiting, sending, nested])
def test_a_loop_that_swallows_every_cancellation_ends(work, around, tmp_path) -> None:
    """The trace function of a debugger or a coverage tool stays as it is."""

    async def main(node) -> None:
        async with node.join("g") as group:
            await around(stubborn(lambda: work(group)))

    trace = sys.gettrace()
    simulate_and_replay(main, tmp_path)
    assert sys.gettrace() is trace


async def in_service(node, make, use) -> None:
    tool = make(service := tools.Service(node, "s"))
    async with service:
        await stubborn(lambda: paced(use(tool)))


async def paced(call) -> None:
    await call
    await asyncio.sleep(0.3)


async def enter(block) -> None:
    async with block:
        pass


async def in_group(node, use) -> None:
    async with node.join("g") as group:
        await stubborn(lambda: paced(use(group)))


CALLS = {
    "put": lambda node: in_service(node, lambda s: tools.Map(s, "m"), lambda m: m.put("k", 1)),
    "get": lambda node: in_service(node, lambda s: tools.Map(s, "m"), lambda m: m.get("k")),
    "add": lambda node: in_service(node, lambda s: tools.Counter(s, "c"), lambda c: c.add(1)),
    "take": lambda node: in_service(node, lambda s: tools.Queue(s, "q"), lambda q: enter(q.take())),
    "hold": lambda node: in_service(node, tools.Semaphores, lambda locks: enter(locks.hold("l"))),
    "set": lambda node: in_service(node, lambda s: tools.Configuration(s, "c", int, 0), lambda c: c.set(1)),
    "serve": lambda node: in_service(node, lambda s: s, lambda s: s.serve()),
    "enter": lambda node: stubborn(lambda: paced(enter(tools.Service(node, "s")))),
    "session": lambda node: stubborn(lambda: paced(enter(tools.Session(node)))),
    "join": lambda node: stubborn(lambda: paced(enter(node.join("g")))),
    "ready": lambda node: stubborn(lambda: paced(node.ready())),
    "read": lambda node: in_group(node, anext),
    "flush": lambda node: in_group(node, lambda group: group.flush()),
    "configure": lambda node: in_group(node, lambda group: group.configure("k", "v")),
}


@pytest.mark.parametrize("call", one_in(7, CALLS))
def test_a_loop_around_any_call_of_a_dead_node_ends(call: str, tmp_path) -> None:
    """The call fails at once, so the loop never waits again."""
    simulate_and_replay(CALLS[call], tmp_path)


def test_a_client_whose_cleanup_replaces_the_cancellation_ends(tmp_path) -> None:
    """It logs each error and goes on. Its outer ``finally`` block still runs."""
    ended = []

    async def main(node) -> None:
        async with node.join("g") as group:
            try:
                while True:
                    with contextlib.suppress(Exception):
                        await group.abcast("begun")
                        try:
                            await asyncio.sleep(0.3)
                        finally:
                            await group.abcast("done")
            finally:
                ended.append(node.number)

    simulate_and_replay(main, tmp_path)
    assert ended == [1, 1]


def test_a_parked_task_does_no_further_work_and_lets_its_node_restart() -> None:
    """It is in the block of a service, whose log it never closes."""
    beats = []

    async def main(node) -> None:
        counter = tools.Counter(service := tools.Service(node, "s"), "starts")
        tools.Recovery(service)
        async with service:
            start = await counter.add(1)

            async def beat() -> None:
                await asyncio.sleep(0.3)
                beats.append(start)

            await stubborn(beat)

    async def faults(cluster) -> None:
        await asyncio.sleep(2)
        cluster.crash(1)
        beats.clear()
        cluster.start(1)

    simulate(main, nodes=1, faults=faults, directories=True, seconds=5)
    assert set(beats) == {2}


def test_a_cleanup_may_wait_in_a_loop_and_make_calls_that_fail() -> None:
    """So may the code after a handler that has caught the cancellation."""
    steps = []

    async def main(node) -> None:
        async with node.join("g") as group:
            with contextlib.suppress(asyncio.CancelledError):
                try:
                    await asyncio.sleep(100)
                finally:
                    for step in range(50):
                        with contextlib.suppress(Excluded):
                            await group.abcast("goodbye")
                        await asyncio.sleep(0.01)
                        steps.append(step)
            await asyncio.sleep(0.1)
            steps.append(50)

    async def faults(cluster) -> None:
        await asyncio.sleep(0.5)
        cluster.crash(1)
        await asyncio.sleep(1)

    simulate(main, nodes=1, faults=faults, seconds=60)
    assert steps == [*range(51)]


def test_a_task_that_is_started_again_and_again_ends(tmp_path) -> None:
    """A supervisor replaces each worker that ends."""

    async def main(node) -> None:
        def start(ended=None) -> None:
            asyncio.create_task(stubborn(lambda: waiting(None))).add_done_callback(start)

        start()
        await asyncio.sleep(100)

    simulate_and_replay(main, tmp_path)


def test_a_task_factory_is_that_of_one_process_whose_crash_ends_its_tasks() -> None:
    """The other nodes do not get it."""
    made, beats = [], []

    def factory(loop, work, **options):
        made.append(work.__name__)
        return asyncio.Task(work, loop=loop, **options)

    async def heartbeat(node) -> None:
        while True:
            beats.append(node.number)
            await asyncio.sleep(0.1)

    async def main(node) -> None:
        if node.number == 3:
            asyncio.get_running_loop().set_task_factory(factory)
        await asyncio.sleep(0.1)
        await asyncio.wait([asyncio.create_task(heartbeat(node))])

    async def faults(cluster) -> None:
        await asyncio.sleep(0.5)
        cluster.crash(3)
        beats.clear()

    simulate(main, faults=faults, seconds=1)
    assert (made.count("heartbeat"), set(beats)) == (1, {1, 2})


def test_a_loop_may_end_itself_when_it_is_cancelled(tmp_path) -> None:
    """The code after it still runs."""
    ended = []

    async def main(node) -> None:
        is_running = True
        while is_running:
            try:
                await asyncio.sleep(0.3)
            except asyncio.CancelledError:
                is_running = False
        ended.append(node.number)

    simulate_and_replay(main, tmp_path)
    assert ended == [1, 1]


class Transaction:
    async def __aenter__(self) -> None:
        pass

    async def __aexit__(self, kind, error, traceback) -> bool:
        await asyncio.sleep(5)
        return kind is KeyError


def test_an_exception_that_its_block_may_suppress_is_no_failure(tmp_path) -> None:
    """The run ends during the rollback."""

    async def main(node) -> None:
        async with Transaction():
            raise KeyError("roll back")

    simulate_and_replay(main, tmp_path)


def test_closing_a_generator_is_no_failure(tmp_path) -> None:
    """The run ends while ``GeneratorExit`` is leaving a block."""

    async def rows():
        async with contextlib.AsyncExitStack() as stack:
            stack.push_async_callback(asyncio.sleep, 5)
            yield 1

    async def main(node) -> None:
        async with contextlib.aclosing(rows()) as each:
            await anext(each)

    simulate_and_replay(main, tmp_path)


def test_a_callback_that_fails_only_after_the_end_is_no_failure(tmp_path) -> None:
    """The recorded process has never run it."""

    def check(task) -> None:
        assert not task.cancelled()

    async def main(node) -> None:
        worker = asyncio.create_task(asyncio.sleep(100))
        worker.add_done_callback(check)
        await worker

    simulate_and_replay(main, tmp_path)


def test_the_exception_of_a_task_gets_no_attribute(tmp_path) -> None:
    """An application may send or store its fields."""

    async def fail() -> None:
        raise KeyError

    async def main(node) -> None:
        (error,) = await asyncio.gather(fail(), return_exceptions=True)
        assert not vars(error)

    simulate_and_replay(main, tmp_path)


def test_a_coverage_tool_sees_no_return_without_its_call(tmp_path) -> None:
    """It keeps a stack of files, and would count the rest of the test for another file."""
    depth = 0

    def trace(frame, event, argument):
        nonlocal depth
        depth += (event == "call") - (event == "return")
        frame.f_trace_lines = frame.f_code.co_filename == __file__  # for speed
        return trace

    earlier = sys.gettrace()
    sys.settrace(trace)
    try:
        simulate_and_replay(lambda node: stubborn(lambda: waiting(None)), tmp_path)
    finally:
        sys.settrace(earlier)
    assert depth == 0


class Invalid(AssertionError):
    pass


class Policy:
    retried = (KeyError, AssertionError)
    other = (KeyError,)


async def by_a_subclass() -> None:
    try:
        raise Invalid
    except Invalid:
        await asyncio.sleep(100)


async def by_an_argument(errors=Policy.retried) -> None:
    try:
        raise Invalid
    except errors:
        await asyncio.sleep(100)


async def by_an_attribute() -> None:
    try:
        raise Invalid
    except Policy.retried:
        await asyncio.sleep(100)


async def as_a_group() -> None:
    async def slow() -> None:
        try:
            await asyncio.sleep(100)
        finally:
            await asyncio.sleep(100)

    with contextlib.suppress(ExceptionGroup):
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(slow())
            tasks.create_task(by_an_argument(Policy.other))


async def by_another_class() -> None:
    with contextlib.suppress(Invalid, *Policy.other):
        try:
            raise AssertionError
        finally:
            await asyncio.sleep(100)


@pytest.mark.parametrize("work", [by_a_subclass, by_an_argument, by_an_attribute, as_a_group, by_another_class])
def test_a_handler_of_an_interrupted_assertion_counts_by_what_it_names(work, tmp_path) -> None:
    """It need not say ``AssertionError``."""
    with pytest.raises(AssertionError) if work is by_another_class else contextlib.nullcontext():
        simulate_and_replay(lambda node: asyncio.gather(work()), tmp_path)


@pytest.mark.parametrize("around", [lambda task: task, asyncio.shield])
@pytest.mark.parametrize("is_task", [True, False])
def test_a_loop_around_the_wait_for_a_cancelled_task_ends(around, is_task: bool, tmp_path) -> None:
    """That fails at once too, without any call of the node."""

    async def main(node) -> None:
        awaited = asyncio.create_task(asyncio.sleep(100)) if is_task else asyncio.get_running_loop().create_future()
        await stubborn(lambda: around(awaited))

    simulate_and_replay(main, tmp_path)


@pytest.mark.parametrize("is_cancelled", [True, False])
@pytest.mark.parametrize("around", [lambda task: task, asyncio.gather, lambda task: asyncio.wait([task])])
def test_an_assertion_counts_if_its_cleanup_waits_for_an_older_task(around, is_cancelled: bool) -> None:
    """The program's own cancellation does not hide it, and neither does the end of the run."""

    async def work() -> None:
        helper = asyncio.create_task(asyncio.sleep(100))
        try:
            raise AssertionError("overdrawn")
        finally:
            await around(helper)

    async def main(node) -> None:
        task = asyncio.create_task(work())
        await asyncio.sleep(0.1)
        if is_cancelled:
            task.cancel()
        await asyncio.sleep(0.1)

    with pytest.raises(AssertionError, match="overdrawn"):
        simulate(main, nodes=1, on_trace=len)


def test_a_parked_task_is_not_blamed_for_its_open_block(caplog, capsys) -> None:
    """The program has entered the block in the right task."""

    async def main(node) -> None:
        async with tools.Service(node, "s"):
            await stubborn(lambda: asyncio.sleep(0.3))

    simulate(main, nodes=1, seconds=1, on_trace=len)
    assert "has entered a block" not in caplog.text + capsys.readouterr().err


async def sleep_in_a_handler() -> None:
    try:
        raise ConnectionError
    except ConnectionError:
        await asyncio.sleep(9)


@pytest.mark.parametrize("cleanup", [asyncio.Future, sleep_in_a_handler])
def test_an_assertion_of_main_counts_whatever_its_cleanup_waits_for(cleanup, tmp_path) -> None:
    """The loop cannot see the assertion as these waits begin. One that fails only after the kill does not count."""

    async def fail(node) -> None:
        try:
            raise AssertionError("overdrawn")
        finally:
            await cleanup()

    async def fail_after_the_kill(node) -> None:
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(9)
        await fail(node)

    with pytest.raises(AssertionError, match="overdrawn"):
        simulate(fail, nodes=1, seconds=1, journal=tmp_path / "journal", on_trace=len)
    with pytest.raises(AssertionError, match="overdrawn"):
        replay(fail, tmp_path / "journal")
    simulate(fail_after_the_kill, nodes=1, seconds=1, on_trace=len)


def test_an_assertion_of_main_counts_although_the_end_of_the_run_cancels_its_cleanup_twice() -> None:
    async def clean_up() -> None:
        try:
            await sleep_in_a_handler()
        finally:
            await asyncio.sleep(9)

    async def main(node) -> None:
        try:
            raise AssertionError("overdrawn")
        finally:
            await clean_up()

    with pytest.raises(AssertionError, match="overdrawn"):
        simulate(main, nodes=1, seconds=1, on_trace=len)


def test_an_assertion_of_main_counts_although_its_task_group_has_cancelled_a_wait() -> None:
    async def fail() -> None:
        raise AssertionError("overdrawn")

    async def main(node) -> None:
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(fail())
                await asyncio.sleep(9)
        finally:
            await sleep_in_a_handler()

    with pytest.raises(ExceptionGroup):
        simulate(main, nodes=1, seconds=1, on_trace=len)


def test_an_assertion_of_a_cancelled_child_does_not_count_while_main_waits_for_another() -> None:
    async def check() -> None:
        try:
            await asyncio.sleep(50)
        except asyncio.CancelledError as error:
            raise AssertionError("not done") from error

    async def main(node) -> None:
        checking, sleeping = asyncio.create_task(check()), asyncio.create_task(asyncio.sleep(50))
        try:
            await asyncio.gather(checking, sleeping)
        finally:
            await sleeping

    async def faults(cluster) -> None:
        await asyncio.sleep(0.3)
        cluster.crash(1)
        await asyncio.sleep(1)

    simulate(main, nodes=1, faults=faults, seconds=60, on_trace=len)


def test_an_assertion_that_the_kill_causes_does_not_count_in_the_line_of_the_kill() -> None:
    class Block:
        def __init__(self, seconds: float) -> None:
            self.seconds = seconds

        async def __aenter__(self) -> None:
            try:
                await asyncio.sleep(self.seconds)
            except asyncio.CancelledError as error:
                raise AssertionError("not ready") from error

        async def __aexit__(self, *error) -> None:
            await asyncio.sleep(90)

    async def main(node) -> None:
        async with Block(0), Block(9):
            pass

    simulate(main, nodes=1, seconds=1, on_trace=len)


def test_a_crash_frees_the_local_variables_of_its_tasks() -> None:
    """So a file that nobody closes gives up its lock, and an unfinished generator is closed, before a restart."""
    events = []

    async def numbers():
        events.append("opened")
        try:
            yield 1
        finally:
            events.append("closed")

    async def main(node) -> None:
        unfinished = numbers()
        await anext(unfinished)
        await asyncio.sleep(9)

    async def faults(cluster) -> None:
        await asyncio.sleep(0.3)
        cluster.crash(1)
        await asyncio.sleep(0.3)
        cluster.start(1)

    simulate(main, nodes=1, faults=faults, seconds=3, on_trace=len)
    assert events == ["opened", "closed"] * 2


def test_a_handler_excuses_no_assertion_that_it_raises_again_at_the_end_of_the_run() -> None:
    """The inner group still waits for a cleanup then. After a crash, the handler of ``main`` might have caught it."""

    async def fail() -> None:
        raise AssertionError("overdrawn")

    async def clean_up_slowly() -> None:
        try:
            await asyncio.sleep(9)
        finally:
            await asyncio.sleep(9)

    async def run_all(*functions) -> None:
        async with asyncio.TaskGroup() as group:
            for function in functions:
                group.create_task(function())

    async def work(raises_again: bool) -> None:
        try:
            await run_all(lambda: run_all(clean_up_slowly, fail))
        except Exception:
            if raises_again:
                raise

    async def in_background(node, raises_again: bool = False) -> None:
        tasks = {task := asyncio.create_task(work(raises_again))}
        task.add_done_callback(tasks.discard)
        with contextlib.suppress(Exception):
            await asyncio.sleep(9)

    async def catch_it_later(node) -> None:
        with contextlib.suppress(Exception):
            await asyncio.create_task(work(raises_again=True))

    async def crash(cluster) -> None:
        await asyncio.sleep(0.5)
        cluster.crash(1)
        await asyncio.sleep(20)

    simulate(catch_it_later, nodes=1, faults=crash, seconds=30, on_trace=len)
    simulate(in_background, nodes=1, seconds=1, on_trace=len)
    with pytest.raises(ExceptionGroup) as failure:
        simulate(lambda node: in_background(node, raises_again=True), nodes=1, seconds=1, on_trace=len)
    assert "overdrawn" in repr(failure.value)


def test_the_exception_handler_can_be_called_without_a_task(caplog) -> None:
    """In a callback, ``current_task`` gives None."""

    async def main(node) -> None:
        asyncio.get_running_loop().call_exception_handler({"message": "a remark", "task": None})

    simulate(main, nodes=1, on_trace=len)
    assert "a remark" in caplog.text


class Crew:
    """Its task group has a child that fails, and a body that swallows the group's cancellation."""

    async def named_by_the_block(self, node) -> None:
        async with asyncio.TaskGroup() as self.tasks:
            await self.work()

    async def made_before_the_block(self, node) -> None:
        self.tasks = asyncio.TaskGroup()
        async with self.tasks:
            await self.work()

    async def work(self) -> None:
        async def fail() -> None:
            raise AssertionError("overdrawn")

        self.tasks.create_task(fail())
        await stubborn(lambda: asyncio.sleep(9))


@pytest.mark.parametrize("main", ["named_by_the_block", "made_before_the_block"])
def test_no_handler_inside_a_task_group_forgives_its_child(main: str) -> None:
    """However the block names its group."""
    with pytest.raises(AssertionError, match="overdrawn"):
        simulate(getattr(Crew(), main), nodes=1, seconds=1, on_trace=len)
