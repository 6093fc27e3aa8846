"""In a test with async, each exception that nobody handles fails the run, and no other exception does."""

import asyncio
import concurrent.futures
import gc
import signal
import sys
import threading
from contextlib import asynccontextmanager, suppress
from types import SimpleNamespace

import pytest
from hypothesis.stateful import rule

from cases.tla.machines import failure_of, run_plainly, run_test_case
from vsync.errors import InputError
from vsync.tla import SpecificationMachine

pytestmark = pytest.mark.java


@pytest.fixture(scope="module")
def acting(keep):
    """Return a function that makes a machine whose only action awaits `body(machine)`."""
    lamp = keep("Lamp", "VARIABLE on\nInit == on = FALSE\nAct == on' = ~on\nNext == Act")

    def acting(body):
        class Acts(SpecificationMachine):
            specification = lamp

            def variables(self):
                return {}

            async def Act(self):
                await body(self)

        return Acts

    return acting


def act_once(machine):
    with machine() as state:
        state.take_step("Act")


async def fail():
    raise KeyError("lost")


def start_with_factory(coroutine):
    asyncio.get_running_loop().set_task_factory(lambda loop, each, **options: asyncio.Task(each, loop=loop, **options))
    return asyncio.create_task(coroutine)


def start_eagerly(coroutine):
    return asyncio.Task(coroutine, loop=asyncio.get_running_loop(), eager_start=True)


STARTS = [asyncio.create_task, asyncio.Task, asyncio.gather, asyncio.shield, start_with_factory]
if sys.version_info >= (3, 12):
    STARTS.append(start_eagerly)


@pytest.mark.parametrize("start", STARTS)
@pytest.mark.parametrize("is_kept", [True, False])
@pytest.mark.parametrize("collects", [True, False])
def test_an_error_fails_the_run_however_its_task_was_created(acting, start, is_kept, collects):
    async def body(machine):
        machine.work = start(fail())
        if not is_kept:
            del machine.work
        for _ in range(4):
            await asyncio.sleep(0)
            if collects:
                gc.collect(1)

    with pytest.raises(KeyError):
        act_once(acting(body))


@pytest.mark.parametrize("start", STARTS)
def test_an_error_that_the_code_handles_is_no_failure_however_its_task_was_created(acting, start):
    handled = []

    async def body(machine):
        try:
            await start(fail())
        except KeyError as error:
            handled.append(error)

    act_once(acting(body))
    assert len(handled) == 1


@asynccontextmanager
async def closing_with(wait):
    try:
        yield
    finally:
        await wait()


async def fail_in_gather(machine):
    machine.workers = asyncio.gather(fail())


async def report_to_the_loop(machine):
    asyncio.get_running_loop().call_exception_handler({"message": "a job has failed", "exception": KeyError("lost")})


async def cancel_a_plain_task_that_has_failed(machine):
    task = asyncio.Task(fail())
    await asyncio.sleep(0)
    task.cancel()


async def fail_before_a_sleep(machine):
    async with closing_with(lambda: asyncio.sleep(60)):
        await fail()


async def fail_before_awaiting_an_earlier_task(machine):
    task = asyncio.create_task(asyncio.sleep(60))
    async with closing_with(lambda: task):
        await fail()


async def fail_before_a_cleanup_that_handles_its_own_error(machine):
    async def retry():
        try:
            raise ConnectionError
        except ConnectionError:
            await asyncio.sleep(1)
        await asyncio.sleep(1)

    async with closing_with(retry):
        await fail()


async def fail_before_awaiting_a_plain_future(machine):
    def wait():
        future = asyncio.Future()
        asyncio.get_running_loop().call_later(1, future.set_result, None)
        return future

    async with closing_with(wait):
        await fail()


async def fail_before_a_sleep_in_the_background(machine):
    machine.task = asyncio.create_task(fail_before_a_sleep(machine))


@pytest.mark.parametrize(
    "body",
    [
        fail_in_gather,
        report_to_the_loop,
        cancel_a_plain_task_that_has_failed,
        fail_before_a_sleep,
        fail_before_awaiting_an_earlier_task,
        fail_before_a_cleanup_that_handles_its_own_error,
        fail_before_awaiting_a_plain_future,
        fail_before_a_sleep_in_the_background,
    ],
)
def test_an_error_that_nobody_handles_is_shrunk_and_printed(acting, body):
    _, calls = failure_of(acting(body), KeyError)
    assert calls == ["take_step('Act')"]


def test_an_error_is_not_lost_if_another_task_has_many_timers_while_the_cleanup_sleeps(acting):
    async def poll():
        while True:
            await asyncio.sleep(0.001)

    async def body(machine):
        machine.poller = asyncio.create_task(poll())
        await fail_before_a_sleep(machine)

    with pytest.raises(KeyError):
        act_once(acting(body))


def test_the_error_of_a_child_fails_the_run_while_the_cleanup_of_its_sibling_sleeps(acting):
    async def sibling():
        async with closing_with(lambda: asyncio.sleep(1)):
            await asyncio.Event().wait()

    async def body(machine):
        async with closing_with(lambda: asyncio.sleep(1)), asyncio.TaskGroup() as group:
            group.create_task(sibling())
            group.create_task(fail())

    with pytest.raises(ExceptionGroup) as caught:
        act_once(acting(body))
    assert caught.group_contains(KeyError)


async def await_a_cancelled_future(machine):
    future = asyncio.get_running_loop().create_future()
    future.cancel()
    await future


async def await_a_cancelled_future_before_a_sleep(machine):
    async with closing_with(lambda: asyncio.sleep(1)):
        await await_a_cancelled_future(machine)


async def ask_a_cancelled_task_in_a_callback(machine):
    task = asyncio.create_task(asyncio.sleep(1))
    task.add_done_callback(lambda task: task.exception())
    task.cancel()


@pytest.mark.parametrize(
    "body", [await_a_cancelled_future, await_a_cancelled_future_before_a_sleep, ask_a_cancelled_task_in_a_callback]
)
def test_a_cancellation_that_nobody_has_asked_for_is_shrunk_and_printed(acting, body):
    told, calls = failure_of(acting(body))
    assert "although nobody has cancelled it" in told
    assert calls == ["take_step('Act')"]


def test_so_is_one_that_a_plain_rule_raises(acting):
    class Asks(acting(lambda machine: asyncio.sleep(0))):
        @rule()
        def ask(self):
            raise asyncio.CancelledError

    assert failure_of(Asks)[1] == ["ask()"]


async def be_cancelled(machine):
    asyncio.current_task().cancel()
    await asyncio.sleep(0)


async def only_set_it_on_a_future(machine):
    machine.future = asyncio.get_running_loop().create_future()
    task = asyncio.create_task(fail())
    task.add_done_callback(lambda task: machine.future.set_exception(task.exception()))


async def catch_it_after_the_sleep(machine):
    with suppress(KeyError):
        await fail_before_a_sleep(machine)
    machine.step("Unknown")
    await fail()


async def catch_it_in_another_task(machine):
    with suppress(KeyError):
        await asyncio.create_task(fail_before_a_sleep(machine))


async def retry_for_ever(machine):
    while True:
        try:
            await fail()
        except KeyError:
            await asyncio.sleep(1)


async def fail_when_cancelled(machine):
    async with closing_with(fail):
        await asyncio.Event().wait()


@pytest.mark.parametrize(
    "body",
    [
        be_cancelled,
        only_set_it_on_a_future,
        catch_it_after_the_sleep,
        catch_it_in_another_task,
        retry_for_ever,
        fail_when_cancelled,
    ],
)
def test_an_error_that_is_handled_or_comes_after_the_end_is_no_failure(acting, body):
    with acting(body)() as state:
        state.take_step("Act")
    assert state._example.steps == [("Act", ())]


def test_no_timer_fires_at_the_end_unless_a_task_handles_an_exception_of_the_run(acting):
    fired = []

    async def body(machine):
        await asyncio.sleep(1)
        fired.append(True)

    try:
        raise ValueError("the shrinker, too, makes its runs while it handles an exception")
    except ValueError:
        act_once(acting(body))
    assert not fired


def test_an_error_that_teardown_causes_in_a_waiting_method_says_so(acting):
    async def body(machine):
        machine.reply = asyncio.get_running_loop().create_future()
        await machine.reply

    class Closes(acting(body)):
        def teardown(self):
            self.reply.set_exception(ConnectionError())

    with pytest.raises(ConnectionError) as caught:
        act_once(Closes)
    assert "came from `teardown`" in caught.value.__notes__[0]


# -- Tasks that ignore their cancellation


@pytest.mark.parametrize("wait", ["for a new future", "for the same future", "for one iteration"])
def test_a_task_that_ignores_its_cancellation_never_runs_again_after_the_end(acting, wait, monkeypatch):
    monkeypatch.setattr("vsync.tla.loop.ITERATIONS_MAX", 100)
    caught = []

    async def body(machine):
        future = asyncio.get_running_loop().create_future()
        while GeneratorExit not in caught[-1:]:
            try:
                await (asyncio.sleep(0) if caught and wait == "for one iteration" else future)
            except BaseException as error:
                caught.append(type(error))
                if wait == "for a new future" and isinstance(error, asyncio.CancelledError):
                    future = asyncio.get_running_loop().create_future()

    act_once(acting(body))
    gc.collect()
    assert set(caught) == {asyncio.CancelledError}


def test_a_task_may_await_any_number_of_cancelled_futures_if_it_waits_in_between(acting, monkeypatch):
    monkeypatch.setattr("vsync.tla.loop.FUTILE_AWAITS_MAX", 10)
    beats = []

    async def body(machine):
        while True:
            await asyncio.sleep(1)
            with suppress(asyncio.CancelledError):
                await await_a_cancelled_future(machine)
            beats.append(True)

    with acting(body)() as state:
        state.take_step("Act")
        state.advance_time(20)
    assert len(beats) == 20


# -- Code that cannot run on the test's loop


@pytest.fixture
def busy():
    """An event that keeps threads at work until the test has ended."""
    event = threading.Event()
    yield event
    event.set()


def test_waiting_for_a_thread_of_an_earlier_pool_is_refused_in_place_of_any_verdict(acting, busy):
    pool = concurrent.futures.ThreadPoolExecutor(1)
    pool.submit(busy.wait)

    class Differs(acting(lambda machine: asyncio.wrap_future(pool.submit(int)))):
        def variables(self):
            return {"on": False}

    with pytest.raises(InputError, match="has no threads"):
        run_test_case(Differs)
    pool.shutdown(wait=False)


def test_a_run_is_refused_if_it_ends_with_a_waiting_task_and_a_running_thread_of_its_own(acting, busy):
    async def body(machine):
        threading.Thread(target=busy.wait, name="reader").start()
        await asyncio.Event().wait()

    with pytest.raises(InputError, match=r"has no threads.*'reader'"):
        act_once(acting(body))


def test_a_thread_that_calls_the_loop_of_an_earlier_run_is_refused(acting):
    loops = []

    def wake():
        with suppress(InputError):
            loops[0].call_soon_threadsafe(int)

    async def body(machine):
        loops.append(asyncio.get_running_loop())
        if loops[0].is_closed():
            thread = threading.Thread(target=wake)
            thread.start()
            thread.join()

    with pytest.raises(InputError, match="has no threads"):
        run_test_case(acting(body))


def test_a_thread_that_is_older_than_the_run_or_that_teardown_stops_is_not_refused(acting, busy):
    older = threading.Thread(target=busy.wait)
    older.start()

    async def body(machine):
        machine.stopping = threading.Event()
        machine.thread = threading.Thread(target=machine.stopping.wait)
        machine.thread.start()
        await asyncio.Event().wait()

    class Stops(acting(body)):
        def teardown(self):
            self.stopping.set()
            self.thread.join()

    act_once(Stops)
    assert older.is_alive()


def test_a_thread_is_not_refused_if_no_task_waits(acting, busy):
    async def body(machine):
        machine.thread = threading.Thread(target=busy.wait)
        machine.thread.start()

    with acting(body)() as state:
        state.take_step("Act")
    assert state.thread.is_alive()


@pytest.fixture
def other_loop():
    loop = asyncio.new_event_loop()
    yield loop
    loop.close()


@pytest.mark.parametrize(
    "binding",
    [lambda loop: loop, lambda loop: loop.create_future(), lambda loop: loop.call_later(1, int)],
    ids=["loop", "future", "timer"],
)
def test_code_that_init_has_bound_to_another_loop_is_refused(acting, other_loop, binding):
    class Bound(acting(lambda machine: asyncio.sleep(0))):
        def __init__(self):
            super().__init__()
            self.nodes = {"a": SimpleNamespace(kept=[binding(other_loop)])}

        async def teardown(self):
            """The refusal must not give way to an error about this, although the run has no loop for it."""

    with pytest.raises(InputError, match="create the code in a method `Init`"):
        run_test_case(Bound)


def test_code_that_only_shares_an_object_with_another_loop_is_not_refused(acting, other_loop):
    options = {"hosts": ["a"]}
    other_loop.call_later(1, print, options)

    class Shares(acting(lambda machine: asyncio.sleep(0))):
        def __init__(self):
            super().__init__()
            self.options = options

    with Shares() as state:
        state.take_step("Act")
    assert state._example.steps == [("Act", ())]


def test_an_attribute_that_cannot_be_inspected_does_not_fail_the_test(acting):
    class Proxy:
        __slots__ = ("target",)

        def __getattr__(self, name):
            raise RuntimeError("there is no request")

    class HasProxy(acting(lambda machine: asyncio.sleep(0))):
        def __init__(self):
            super().__init__()
            self.request = Proxy()

    with HasProxy() as state:
        state.take_step("Act")
    assert state._example.steps == [("Act", ())]


# -- Ctrl-C


@pytest.mark.parametrize("run", [run_test_case, run_plainly])
def test_ctrl_c_ends_the_test_although_the_interrupt_is_swallowed(acting, run):
    machines = []

    async def body(machine):
        if not machines:
            with suppress(KeyboardInterrupt):  # as Python does in a callback of the garbage collector
                signal.raise_signal(signal.SIGINT)
        machines.append(machine)

    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            run(acting(body))
        assert signal.getsignal(signal.SIGINT) is signal.default_int_handler
    finally:
        signal.signal(signal.SIGINT, before)
    assert len(set(machines)) == 1
